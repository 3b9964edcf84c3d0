//! Writes that only the owner of a store makes, in a form that the command line can send to the daemon.
//!
//! Invariant: a task calls what the command calls without a daemon. Its form may change with each release.

use std::time::Duration;

use data_encoding::BASE64;
use gundb_core::Hlc;
use gundb_core::forget::{Decision, Target};
use gundb_replication::{Counts, Store};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use uuid::Uuid;

use crate::error::{Error, Kind, Result};
use crate::site::Site;
use crate::site::forgetting::Forgetting;
use crate::site::retention::Retention;
use crate::site::trust::Trust;
use crate::store::{Dismissal, Edge, KeptChange, NewRetention};

/// A call of the method of the same name.
#[derive(Serialize, Deserialize)]
#[serde(tag = "task", rename_all = "snake_case", deny_unknown_fields)]
pub enum Task {
    Forget { stream: String, key: Option<String>, ids: Vec<Uuid>, keep: Vec<String> },
    Decide { id: Uuid, decision: Decision },
    Restore { id: Uuid },
    SetForgetAfter { time: Duration },
    Acknowledge,
    SetRetention { new: NewRetention },
    ApproveDeletion { stream: String },
    AcceptGap { stream: String },
    ChangeKept { view: String, change: KeptChange },
    RetireSite { name: String },
    GrantScope { name: String, scope: String, withdraw: bool },
    RevokeSite { name: String, undo: bool },
    RestoreRevoked { name: String, before_ms: Option<u64>, ids: Option<Vec<Uuid>> },
    TakeBackEvents { name: String },
    GiveUpEvents,
    AcceptKey { name: String, key: String },
    RequireSignatures { setting: Option<bool> },
    ResetPeer { name: String },
    SelfCheck,
    NextBundleNumber,
    Import { sender: Option<String>, base64: String },
    RetryPending { accept: bool },
    AcceptPendingUntil { until: String },
    DismissPending { force: bool },
}

impl Task {
    /// Returns the method's result as JSON.
    pub fn run(self, edge: &Edge) -> Result<Value> {
        Ok(match self {
            Task::Forget { stream, key, ids, keep } => {
                json!(Forgetting::forget(edge, &stream, &Target::of(key.as_deref(), ids)?, &keep)?)
            }
            Task::Decide { id, decision } => json!(Forgetting::decide(edge, id, decision)?),
            Task::Restore { id } => json!(edge.restore(id)?),
            Task::SetForgetAfter { time } => json!(edge.set_forget_after(time)?),
            Task::Acknowledge => json!(edge.acknowledge()?),
            Task::SetRetention { new } => json!(Retention::set_retention(edge, &new)?),
            Task::ApproveDeletion { stream } => json!(edge.approve_deletion(&stream)?),
            Task::AcceptGap { stream } => json!(Retention::accept_gap(edge, &stream)?),
            Task::ChangeKept { view, change } => json!(edge.change_kept(&view, &change)?),
            Task::RetireSite { name } => json!(Forgetting::retire_site(edge, &name)?),
            Task::GrantScope { name, scope, withdraw } => json!(edge.grant_scope(&name, &scope, withdraw)?),
            Task::RevokeSite { name, undo } => json!(edge.revoke_site(&name, undo)?),
            Task::RestoreRevoked { name, before_ms, ids } => {
                json!(edge.restore_revoked(&name, before_ms, ids.as_deref())?)
            }
            Task::TakeBackEvents { name } => json!(edge.take_back_events(&name)?),
            Task::GiveUpEvents => json!(edge.give_up_events()?),
            Task::AcceptKey { name, key } => json!(edge.accept_key(&name, &key)?),
            Task::RequireSignatures { setting } => json!(edge.require_signatures(setting)?),
            Task::ResetPeer { name } => json!(edge.reset_peer(&name)?),
            Task::SelfCheck => json!(Site::self_check(edge)?),
            Task::NextBundleNumber => json!(edge.next_bundle_number()?),
            Task::Import { sender, base64 } => {
                let bundle = BASE64.decode(base64.as_bytes()).map_err(invalid)?;
                let Counts { new, known, pending, refused } = match sender {
                    Some(sender) => edge.import_sealed(&sender, &bundle)?,
                    None => edge.import(&bundle)?,
                };
                json!((new, known, pending, refused))
            }
            Task::RetryPending { accept } => json!(Site::retry_pending(edge, accept)?),
            Task::AcceptPendingUntil { until } => {
                json!(edge.accept_pending_until(until.parse::<Hlc>().map_err(invalid)?)?)
            }
            Task::DismissPending { force } => {
                let Dismissal { transactions, left } = edge.dismiss_pending(force)?;
                json!((transactions, left))
            }
        })
    }
}

fn invalid(why: impl std::fmt::Display) -> Error {
    Error::new(Kind::Invalid, format!("invalid task: {why}"))
}
