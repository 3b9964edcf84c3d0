//! The fixed list of what buttons can do, and who may press them.
//!
//! Invariant: a request names an action and its arguments, never a statement.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::Value;
use uuid::Uuid;

use crate::error::{Error, Kind, Result};
use crate::peers::config::ConsoleRights;
use crate::web::form::{address, fields};
use crate::web::section::Section;

/// Beginnings of the fields of [`Action::Forget`]. The rest of each is the name of a stream.
pub const IN_STREAM: &str = "stream:";
pub const KEEP: &str = "keep:";

/// A person's request. In an address, the field `do` has the variant's name.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "do", rename_all = "kebab-case")]
pub enum Action {
    /// Exchanges events with a peer at once.
    Try {
        peer: String,
    },
    Pause {
        peer: String,
    },
    Resume {
        peer: String,
    },
    /// Sets the seconds within which a sign of life is expected. Empty means the default.
    Expect {
        site: String,
        seconds: String,
    },
    /// Tries again what waits.
    Retry,
    /// Takes the transactions whose stamps are up to a day ahead.
    Accept,
    Declare {
        stream: String,
    },
    Revert {
        stream: String,
        id: Uuid,
    },
    /// Reverts all events that were committed together with one.
    RevertTransaction {
        stream: String,
        id: Uuid,
    },
    /// Reverts the revert of an event.
    BringBack {
        stream: String,
        id: Uuid,
    },
    /// Ends the conflict between two events, in favour of the first. An empty column stands for the whole row.
    Settle {
        table: String,
        key: String,
        column: String,
        chosen: Uuid,
        other: Uuid,
    },
    /// Accepts a row of a tracked table as it is.
    Close {
        table: String,
        key: String,
    },
    SelfCheck,
    /// Makes events of the differing rows of a tracked table.
    KeepRows {
        table: String,
    },
    /// Writes the rows of a view or a tracked table as their events give them.
    RewriteRows {
        table: String,
    },
    /// Makes a parked event due, or all of a consumer if the id is empty.
    Unpark {
        consumer: String,
        id: String,
    },
    Discard {
        consumer: String,
        id: Uuid,
    },
    Forget {
        key: String,
        /// The fields that begin with [`IN_STREAM`] and [`KEEP`].
        #[serde(flatten)]
        choices: BTreeMap<String, String>,
    },
    StopForgetting {
        id: Uuid,
    },
    ApproveForgetting {
        id: Uuid,
    },
    RestoreForgotten {
        id: Uuid,
    },
    /// Makes a code. Empty fields mean the defaults of `gundb invite`.
    Invite {
        name: String,
        address: String,
        push: String,
        pull: String,
        days: String,
        #[serde(default)]
        scopes: String,
        /// UUID of the device to revoke with it, if any.
        #[serde(default)]
        replaces: String,
    },
    /// Gives a site a scope, or withdraws it if `way` is `withdraw`.
    Scope {
        name: String,
        scope: String,
        way: String,
    },
    WithdrawCode {
        name: String,
    },
    Revoke {
        site: String,
    },
    /// Takes this site's revocation back.
    TakeBack {
        site: String,
    },
    Retire {
        site: String,
    },
}

impl Action {
    pub fn of(query: &str) -> Result<Action> {
        let fields = fields(query).map(|(name, value)| (name, Value::String(value))).collect();
        serde_json::from_value(Value::Object(fields))
            .map_err(|why| Error::new(Kind::Usage, format!("the address names no action: {why}")))
    }

    /// Returns the address of the page that shows the action's statement.
    pub fn address(&self) -> String {
        let value = serde_json::to_value(self).unwrap_or_default();
        let fields = value.as_object().into_iter().flatten();
        let fields = fields.map(|(name, value)| (name.as_str(), value.as_str().unwrap_or_default()));
        address("/action", &fields.collect::<Vec<_>>())
    }

    /// Returns the name without the arguments, for the log.
    pub fn name(&self) -> String {
        serde_json::to_value(self).unwrap_or_default()["do"].as_str().unwrap_or_default().to_owned()
    }

    /// Returns the text of its button.
    pub fn label(&self) -> &'static str {
        match self {
            Action::Try { .. } => "Try now",
            Action::Pause { .. } => "Pause",
            Action::Resume { .. } => "Resume",
            Action::Expect { .. } => "Set",
            Action::Retry => "Retry",
            Action::Accept => "Accept",
            Action::Declare { .. } => "Create stream",
            Action::Revert { .. } => "Revert",
            Action::RevertTransaction { .. } => "Revert this transaction",
            Action::BringBack { .. } => "Bring back",
            Action::Settle { .. } => "Settle",
            Action::Close { .. } => "Accept row",
            Action::SelfCheck => "Compare now",
            Action::KeepRows { .. } => "Mend: keep the rows",
            Action::RewriteRows { .. } => "Mend: take the events",
            Action::Unpark { id, .. } if id.is_empty() => "Retry all",
            Action::Unpark { .. } => "Retry",
            Action::Discard { .. } => "Discard",
            Action::Forget { .. } => "Forget",
            Action::StopForgetting { .. } => "Stop here",
            Action::ApproveForgetting { .. } => "Approve",
            Action::RestoreForgotten { .. } => "Restore",
            Action::Invite { replaces, .. } if !replaces.is_empty() => "Replace",
            Action::Invite { .. } => "Invite",
            Action::Scope { way, .. } if way == "withdraw" => "Withdraw",
            Action::Scope { .. } => "Change scopes",
            Action::WithdrawCode { .. } => "Withdraw",
            Action::Revoke { .. } => "Revoke",
            Action::TakeBack { .. } => "Take back",
            Action::Retire { .. } => "Retire",
        }
    }

    /// Returns true if it destroys something, or shuts somebody out.
    pub fn is_dangerous(&self) -> bool {
        use Action::{ApproveForgetting, Discard, Forget, Invite, Retire, Revoke, RewriteRows, WithdrawCode};
        match self {
            Invite { replaces, .. } => !replaces.is_empty(),
            RewriteRows { .. } | Discard { .. } | Forget { .. } | ApproveForgetting { .. } => true,
            WithdrawCode { .. } | Revoke { .. } | Retire { .. } => true,
            _ => false,
        }
    }

    /// Returns the least rights that allow it.
    pub fn rights(&self) -> ConsoleRights {
        use Action::{BringBack, Close, Retry, Revert, RevertTransaction, SelfCheck, Settle, Try, Unpark};
        match self {
            Try { .. } | Retry | Unpark { .. } | SelfCheck => ConsoleRights::Work,
            Revert { .. } | RevertTransaction { .. } | BringBack { .. } | Settle { .. } | Close { .. } => {
                ConsoleRights::Work
            }
            _ => ConsoleRights::Administer,
        }
    }

    /// Returns false if, at an edge node, it changes only files beside the store.
    pub fn writes_to_store(&self) -> bool {
        match self {
            Action::Try { .. } | Action::Pause { .. } | Action::Resume { .. } | Action::Expect { .. } => false,
            Action::Invite { replaces, .. } => !replaces.is_empty(),
            _ => true,
        }
    }

    pub fn section(&self) -> Section {
        use Action as A;
        match self {
            A::Try { .. } | A::Pause { .. } | A::Resume { .. } | A::Expect { .. } => Section::Sites,
            A::Retry | A::Accept | A::Declare { .. } => Section::Pending,
            A::Revert { .. } | A::BringBack { .. } => Section::Streams,
            A::Settle { .. } | A::Close { .. } | A::RevertTransaction { .. } => Section::Conflicts,
            A::SelfCheck | A::KeepRows { .. } | A::RewriteRows { .. } => Section::Tables,
            A::Unpark { .. } | A::Discard { .. } => Section::Consumers,
            A::Forget { .. } | A::StopForgetting { .. } => Section::Forgetting,
            A::ApproveForgetting { .. } | A::RestoreForgotten { .. } => Section::Forgetting,
            A::Invite { .. } | A::Scope { .. } | A::WithdrawCode { .. } => Section::Devices,
            A::Revoke { .. } | A::TakeBack { .. } | A::Retire { .. } => Section::Devices,
        }
    }

    /// Returns the address of the page that shows the result.
    pub fn page(&self) -> String {
        match self {
            Action::Expect { site, .. } => address("/site", &[("name", site)]),
            Action::Revert { stream, .. } | Action::BringBack { stream, .. } => {
                address("/events", &[("stream", stream)])
            }
            Action::Settle { table, key, .. } | Action::Close { table, key } => {
                address("/row", &[("table", table), ("key", key)])
            }
            Action::StopForgetting { id } | Action::ApproveForgetting { id } | Action::RestoreForgotten { id } => {
                format!("/order?id={id}")
            }
            _ => self.section().path().to_owned(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn action_survives_its_address() {
        let id = Uuid::from_u128(7);
        let (stream, choices) = ("a&do=revoke <b>\n".to_owned(), [(format!("{KEEP}a&b=c"), "qty".to_owned())].into());
        for action in [Action::Retry, Action::BringBack { stream, id }, Action::Forget { key: "7".to_owned(), choices }]
        {
            assert_eq!(Action::of(action.address().split_once('?').unwrap().1), Ok(action));
        }
        for wrong in ["", "do=drop", "do=revert&stream=s", "do=revert&stream=s&id=1"] {
            assert_eq!(Action::of(wrong).unwrap_err().kind, Kind::Usage, "{wrong}");
        }
    }
}
