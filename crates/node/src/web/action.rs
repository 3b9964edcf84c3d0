//! The fixed list of what buttons can do, and who may press them.
//!
//! Invariant: a request names an action and its arguments, never a statement.

use serde::{Deserialize, Serialize};
use serde_json::Value;
use uuid::Uuid;

use crate::error::{Error, Kind, Result};
use crate::peers::config::ConsoleRights;
use crate::web::form::{address, fields};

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
    /// Makes a code. Empty fields mean the defaults of `gundb invite`.
    Invite {
        name: String,
        address: String,
        push: String,
        pull: String,
        days: String,
    },
    Revoke {
        site: String,
    },
    /// Takes this site's revocation back.
    TakeBack {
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
            Action::Retry => "Try again",
            Action::Accept => "Take them",
            Action::Declare { .. } => "Declare the stream",
            Action::Revert { .. } => "Revert",
            Action::BringBack { .. } => "Bring back",
            Action::Settle { .. } => "Settle",
            Action::Invite { .. } => "Invite",
            Action::Revoke { .. } => "Lost or stolen",
            Action::TakeBack { .. } => "Take back",
        }
    }

    /// Returns the least rights that allow it.
    pub fn rights(&self) -> ConsoleRights {
        use Action::{BringBack, Retry, Revert, Settle, Try};
        match self {
            Try { .. } | Retry | Revert { .. } | BringBack { .. } | Settle { .. } => ConsoleRights::Work,
            _ => ConsoleRights::Administer,
        }
    }

    /// Returns false if, at an edge node, it changes only files beside the store.
    pub fn writes_to_store(&self) -> bool {
        !matches!(self, Action::Try { .. } | Action::Pause { .. } | Action::Resume { .. } | Action::Invite { .. })
    }

    /// Returns the address of the page that shows the result.
    pub fn page(&self) -> String {
        match self {
            Action::Try { .. } | Action::Pause { .. } | Action::Resume { .. } => "/".to_owned(),
            Action::Retry | Action::Accept | Action::Declare { .. } => "/waiting".to_owned(),
            Action::Revert { stream, .. } | Action::BringBack { stream, .. } => {
                address("/events", &[("stream", stream)])
            }
            Action::Settle { table, key, .. } => address("/row", &[("table", table), ("key", key)]),
            Action::Invite { .. } | Action::Revoke { .. } | Action::TakeBack { .. } => "/devices".to_owned(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn action_survives_its_address() {
        let id = Uuid::from_u128(7);
        for action in [Action::Retry, Action::BringBack { stream: "a&do=revoke <b>\n".to_owned(), id }] {
            assert_eq!(Action::of(action.address().split_once('?').unwrap().1), Ok(action));
        }
        for wrong in ["", "do=drop", "do=revert&stream=s", "do=revert&stream=s&id=1"] {
            assert_eq!(Action::of(wrong).unwrap_err().kind, Kind::Usage, "{wrong}");
        }
    }
}
