//! Views that keep what dropped events gave.
//!
//! Invariant: a row of such a view is the fold of its held events onto its [`KeptRow`]. A deletion moves events into
//! the kept rows in its own transaction, so it changes no row of the view.
//!
//! | file | contents |
//! |---|---|
//! | `entries` | the names under which a site stores kept state, and reading it |
//! | `action` | the owner's calls |
//! | `settle` | events that are about to be dropped, and reverts that come too late |
//! | `forgetting` | orders to forget |
//! | [`repeats`] | ids that come again after they were dropped, as the keeper finds them |
//! | `health` | warnings about all that kept state cannot follow |
//!
//! [`KeptRow`]: gundb_core::fold::KeptRow

mod action;
mod entries;
mod forgetting;
mod health;
pub mod repeats;
mod settle;

use std::collections::BTreeSet;

use gundb_core::Dot;
use gundb_core::health::Tool;
use gundb_core::upcast::{Upcast, ViewInput};
use gundb_core::view::View;

pub(crate) use action::resume;
pub use action::{Action, perform, reset};
pub use entries::{Entries, Kept, Page, states};
pub use forgetting::follow_orders;
pub use health::problems;
pub(crate) use settle::settle;

/// A view of this site.
#[derive(Debug, Clone)]
pub struct LocalView {
    /// The name by which users and the host know it.
    pub name: String,
    /// Name of its stream.
    pub stream: String,
    /// Its definition.
    pub view: View,
    /// The rules of its query, or its filter, as they are stored.
    pub rules: Option<String>,
    /// The input that it was built with, which has the id of its kept state.
    pub input: ViewInput,
}

impl LocalView {
    /// Returns the kept state, which the view must have.
    pub fn kept(&self) -> Result<Kept<'_>, KeptError> {
        Kept::of(&self.view, &self.input).ok_or_else(|| KeptError::NotKept(self.name.clone()))
    }

    /// Returns all that can change the effect of an event while the view is kept.
    fn basis(&self) -> Vec<String> {
        self.input.upcasts.iter().map(Upcast::data).chain(self.rules.clone()).collect()
    }
}

/// The held events that the rows of a view lack.
#[derive(Debug, Clone, Default)]
pub struct Unfolded {
    /// Events that the view cannot use.
    pub left_out: BTreeSet<Dot>,
    /// Events whose rows the view's table has refused.
    pub refused: BTreeSet<Dot>,
    /// Encoded keys whose update is deferred.
    pub deferred_keys: BTreeSet<Vec<u8>>,
}

/// Reason why kept state cannot be read or changed. A text is the name of the view, unless the message says otherwise.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[allow(missing_docs, reason = "the messages say it")]
pub enum KeptError {
    #[error("cannot keep view {0}, because {1}")]
    Unfit(String, &'static str),
    #[error("view {0} has no kept state")]
    NotKept(String),
    #[error("cannot drop or change view {0}, because it keeps what dropped events gave")]
    InUse(String),
    #[error("view {0} has no kept row with that key")]
    NoRow(String),
    #[error("the kept state of view {0} has no problem \"{1}\"")]
    NoProblem(String, String),
    #[error("cannot show the hidden rows of view {0}, because the order is in force")]
    InForce(String),
    #[error("kept view {0} has yet to take an old event, or an order to forget")]
    Behind(String),
    #[error("the kept state of a view is damaged: {0}")]
    Damaged(String),
}

impl KeptError {
    /// Returns the next step for a person.
    pub fn hint(&self, tool: Tool) -> String {
        match self {
            KeptError::Unfit(..) => "Define a view in SQL over a stream of events, and keep that.".to_owned(),
            KeptError::NotKept(view) => format!("To begin one: {}", tool.call("keep_view", "view keep", view)),
            KeptError::InUse(view) => format!(
                "Define another view beside it. Or copy its rows, and give the old figures up for good: {}",
                tool.call("discard_kept_state", "view discard-kept --all", view)
            ),
            KeptError::NoRow(_) => "A row has a kept part only once some of its events are dropped.".to_owned(),
            KeptError::NoProblem(..) => "The health check retention gives the call for each problem.".to_owned(),
            KeptError::InForce(_) => "If the order is wrong, stop it at this site first.".to_owned(),
            KeptError::Behind(_) => format!("If that lasts, see {}", tool.list("pending", "pending")),
            KeptError::Damaged(_) => "Restore a backup, or discard the kept state.".to_owned(),
        }
    }
}

fn damaged(why: impl ToString) -> KeptError {
    KeptError::Damaged(why.to_string())
}
