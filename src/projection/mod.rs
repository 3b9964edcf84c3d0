//! Projections: all that is derived from the events of a stream, and has to follow when those change.
//!
//! Must hold: whatever changes stored events calls the function for that change in `changes`, in the same transaction.
//! Lower folders do so through [`crate::log::projections`]. Only appending updates views and tables directly.
//!
//! | file | contents |
//! |---|---|
//! | `changes` | the kinds of projection, and for each change a function that says what each kind does |
//! | `tracked_rows`, `views`, `key_notes` | the longer steps of these kinds |
//! | `definitions` | caches of definitions |

// A kind that `Projection::ALL` lacks is never constructed.
#![deny(dead_code)]

mod changes;
mod definitions;
mod key_notes;
mod tracked_rows;
mod views;

pub use crate::forget::arrival::{come_again as came_again, note as note_orders};
pub use changes::{
    arrived, before_change, dropping, reset, restamped, reverted, scope_leaving, shorten, stream_left, taken_out,
};
