//! Typed events and rows: an enum describes a stream's events, and a struct a view's rows.
//!
//! The variants of the enum are the stream's event types, named as by serde. A variant's content is the event's data;
//! for a variant without content the data is empty. `schemars` derives the JSON Schemas, which are defined in the store
//! as by [`crate::Edge::define_event`].
//!
//! Invariants: this is only a layer over [`crate::Edge`] and uses its public functions; a subscriber sleeps until a
//! commit wakes it, and never polls.
//!
//! | file | contents |
//! |---|---|
//! | `schemas` | event types of an enum, with their schemas |
//! | `variant` | conversion between events and enum values |
//! | `stream` | a stream of typed events |
//! | `subscription` | events as they arrive |
//! | `signal` | wakes a waiting subscriber |
//! | `view` | a view's rows |

mod schemas;
mod signal;
mod stream;
mod subscription;
mod variant;
mod view;

use schemars::JsonSchema;
use serde::Serialize;
use serde::de::DeserializeOwned;

pub use stream::Stream;
/// Former name of [`EventStream`].
#[doc(hidden)]
pub use subscription::EventStream as Coming;
pub use subscription::{EventStream, Received, Subscription};
pub use variant::read;
pub use view::Rows;

/// An enum with a variant for each event type of a stream. It derives `serde::Serialize`, `serde::Deserialize` and
/// `schemars::JsonSchema`.
///
/// The enum must use serde's default tagging: `#[serde(tag)]` and `#[serde(untagged)]` on it are rejected. Its variants
/// may use any serde attribute.
pub trait Events: Serialize + DeserializeOwned + JsonSchema {}

impl<E: Serialize + DeserializeOwned + JsonSchema> Events for E {}
