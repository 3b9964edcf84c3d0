//! The requests for a retention, and for kept state.

use std::time::Duration;

use serde::{Deserialize, Serialize};

/// The retention that the owner wants for a stream.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct NewRetention {
    pub stream: String,
    /// Age from which on events are dropped. None keeps all.
    pub keep: Option<Duration>,
    /// Name of the keeper. Without one, all members must have acknowledged an event.
    pub kept_by: Option<String>,
    /// True if `kept_by` names a peer that is not configured yet. Otherwise it names a configured one, or a known site.
    pub keeper_is_peer: bool,
    /// True if the stream's views may show less than they do now.
    pub shrink_views: bool,
}

/// A change of a view's kept state.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum KeptChange {
    /// Lets the view keep what its events gave when they are dropped.
    Keep,
    /// Ends that, and deletes the kept state.
    Discard,
    /// Deletes what dropped events gave to the row of this key.
    DiscardRow(String),
    /// Ends a problem, by the word that the health check gives for it.
    Accept(String),
}
