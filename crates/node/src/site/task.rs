//! Writes that only the owner of a site makes. An edge store runs a task (`edge_task`), a command beside a daemon posts
//! it there (`served`), and a database turns it into SQL (`postgres::task`).
//!
//! Invariant: the JSON of a task and of its result stays as it is, since the daemons of released versions read it.

use std::time::Duration;

use gundb_core::forget::{Decision, Target};
use gundb_core::{Hlc, as_text};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::error::{Error, Kind, Result};
use crate::site::Site;
use crate::store::{KeptChange, NewRetention};

/// A write of the owner. Its result is `()` unless the variant says otherwise.
#[derive(Serialize, Deserialize)]
#[serde(tag = "task", rename_all = "snake_case", deny_unknown_fields)]
pub enum Task {
    /// Orders to forget a key, or the events with these ids. Returns [`Ordered`].
    Forget { stream: String, key: Option<String>, ids: Vec<Uuid>, keep: Vec<String> },
    /// Stops or approves an order to forget.
    Decide { id: Uuid, decision: Decision },
    /// Appends the content of an order anew. Returns a pair: the number of events, and the warnings.
    Restore { id: Uuid },
    /// Sets the time between the arrival of an order and the destruction of the content.
    SetForgetAfter { time: Duration },
    /// Tells the other sites what this one holds.
    Acknowledge,
    /// Sets a stream's retention. Returns false if the stream has not arrived yet.
    SetRetention { new: NewRetention },
    /// Lets a stream's old events go. Returns their number.
    ApproveDeletion { stream: String },
    /// Gives up missing events. Returns the time before which events may be missing, in milliseconds since 1970.
    AcceptGap { stream: String },
    /// Begins or changes the kept state of a view.
    ChangeKept { view: String, change: KeptChange },
    /// Stops waiting for a site. Returns the warnings.
    RetireSite { name: String },
    /// Gives a site a scope, or withdraws it. Returns the warnings.
    GrantScope { name: String, scope: String, withdraw: bool },
    /// Revokes a site, or undoes that. Returns the warnings.
    RevokeSite { name: String, undo: bool },
    /// Brings back events that a revocation has reverted. Returns their number.
    RestoreRevoked { name: String, before_ms: Option<u64>, ids: Option<Vec<Uuid>> },
    /// Lets a peer bring back the events that this site has lost. Returns their number.
    TakeBackEvents { name: String },
    /// Does without the events that this site has lost. Returns their number.
    GiveUpEvents,
    /// Lets a new key sign the events of a site.
    AcceptKey { name: String, key: String },
    /// Sets `require_signatures`. None is `auto`.
    RequireSignatures { setting: Option<bool> },
    /// Clears the state and the key of a peer of an edge node.
    ResetPeer { name: String },
    /// Compares all views, and at a PostgreSQL site all tracked tables, with their events and with other sites. Returns
    /// a [`Walked`](super::Walked) for each.
    SelfCheck,
    /// Returns the number for the next bundle of an edge store.
    NextBundleNumber,
    /// Imports a bundle with events of any site. If a sender is given, that site must have sealed it. Returns a tuple:
    /// the numbers of new, known and pending events, and the reasons for refusals.
    Import {
        sender: Option<String>,
        #[serde(rename = "base64", with = "as_base64")]
        bundle: Vec<u8>,
    },
    /// Tries waiting transactions again. With `accept`, also applies those that wait for their time if none is more
    /// than a day ahead. Returns the number applied.
    RetryPending { accept: bool },
    /// Applies transactions that wait for their time, with stamps up to this one. Returns the number applied.
    AcceptPendingUntil {
        #[serde(with = "as_text")]
        until: Hlc,
    },
    /// Dismisses the transactions that wait for their time and whose events have arrived again with new stamps. With
    /// `force`, dismisses all that wait for their time. Returns a pair: the numbers dismissed and left.
    DismissPending { force: bool },
}

/// An order to forget that was given.
#[derive(Serialize, Deserialize)]
pub struct Ordered {
    pub id: Uuid,
    /// Number of its events at this site.
    pub events: u64,
    pub warnings: Vec<String>,
}

impl Task {
    /// Returns the task that forgets a target, except for the paths in `keep`.
    pub fn forget(stream: String, target: Target, keep: Vec<String>) -> Task {
        match target {
            Target::Key(key) => Task::Forget { stream, key: Some(key), ids: Vec::new(), keep },
            Target::Ids(ids) => Task::Forget { stream, key: None, ids: Vec::from_iter(ids), keep },
        }
    }

    /// Carries out the task at a site. `T` must be the result that the variant describes.
    pub fn run<T: DeserializeOwned>(self, site: &dyn Site) -> Result<T> {
        serde_json::from_value(site.run_task(self)?).map_err(unreadable_answer)
    }
}

/// Returns the error for a result of another form than expected, as a daemon of another version may give.
pub(super) fn unreadable_answer(why: impl std::fmt::Display) -> Error {
    Error::new(Kind::Storage, format!("the daemon has done the work, but its answer cannot be read: {why}"))
        .hint("Restart gundb run, which may be of another version.")
}

/// Serde for bytes as a text in Base64.
mod as_base64 {
    use data_encoding::BASE64;
    use serde::{Deserialize, Deserializer, Serializer, de};

    pub fn serialize<S: Serializer>(bytes: &[u8], serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&BASE64.encode(bytes))
    }

    pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<u8>, D::Error> {
        BASE64.decode(String::deserialize(deserializer)?.as_bytes()).map_err(de::Error::custom)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn bundles_and_stamps_are_posted_as_released_daemons_read_them() {
        let until = Hlc::new(1_800_000_000_000, 7).unwrap();
        let import = Task::Import { sender: None, bundle: vec![1, 2, 3, 4] };
        for (task, posted) in [
            (import, json!({ "task": "import", "sender": null, "base64": "AQIDBA==" })),
            (Task::AcceptPendingUntil { until }, json!({ "task": "accept_pending_until", "until": until.to_string() })),
        ] {
            assert_eq!(json!(task), posted);
            assert_eq!(json!(serde_json::from_value::<Task>(posted.clone()).unwrap()), posted);
        }
    }
}
