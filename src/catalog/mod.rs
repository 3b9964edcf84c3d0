//! Access to gundb's own tables. SQL on them is written only in this module.
//!
//! Names are always qualified, so the search path has no effect. Statements that depend on the user's privileges run as
//! the user. Those that gundb needs whoever appends run inside [`crate::pg::spi::as_owner`].

mod applied;
mod argument;
mod comparisons;
mod consumers;
mod contacts;
mod contested;
mod deferred_updates;
mod definitions;
mod documents;
mod early;
mod epochs;
mod extension;
mod forgotten;
mod history_access;
mod inbox;
mod monitored;
mod peer_states;
mod peers;
mod place;
mod reducers;
mod referring_rows;
mod reports;
mod restamp;
mod runs;
mod secrets;
mod self_check;
mod staged;
mod streams;
mod tables;
mod trackable;
mod tracked;
mod tracked_definitions;
mod tracked_drift;
mod tracked_late;
mod tracked_references;
mod tracked_rows;
mod tracked_schemas;
mod tracked_sequences;
mod tracked_upkeep;
mod trust;
mod upcasts;
mod view_columns;
mod view_rows;
mod view_states;
mod views;

pub use applied::*;
pub use argument::*;
pub use comparisons::*;
pub use consumers::*;
pub use contacts::*;
pub use contested::*;
pub use deferred_updates::*;
pub use definitions::*;
pub use documents::*;
pub use early::*;
pub use epochs::*;
pub use extension::*;
pub use forgotten::*;
pub use history_access::*;
pub use inbox::*;
pub use monitored::*;
pub use peer_states::*;
pub use peers::*;
pub use place::*;
pub use reducers::*;
pub use referring_rows::*;
pub use reports::*;
pub use restamp::*;
pub use runs::*;
pub use secrets::{
    conceal_statement, encrypt_secrets, forget_peer_secrets, lock_secrets, peer_secret, set_peer_secret,
    set_site_secrets, site_secrets,
};
pub use self_check::*;
pub use staged::*;
pub use streams::*;
pub use tables::*;
pub use trackable::*;
pub use tracked::*;
pub use tracked_definitions::*;
pub use tracked_drift::*;
pub use tracked_late::*;
pub use tracked_references::*;
pub use tracked_rows::*;
pub use tracked_schemas::*;
pub use tracked_sequences::*;
pub use tracked_upkeep::*;
pub use trust::*;
pub use upcasts::*;
pub use view_columns::*;
pub use view_rows::*;
pub use view_states::*;
pub use views::*;
