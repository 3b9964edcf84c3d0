//! The error type: a reason for people, with the next step.

use gundb_core::SiteId;
use gundb_core::bundle::WireError;

use crate::Key;

/// Reason why a peer, a parcel, a code or a command is refused. It never contains a secret.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
pub struct Denial {
    /// Kind of the reason.
    pub kind: DenialKind,
    /// One sentence without a full stop.
    pub message: String,
    /// The next step for a person.
    pub hint: Option<String>,
}

/// Kinds of denials.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DenialKind {
    /// The sender is not allowed to do this.
    Denied,
    /// A known site has shown this key, which nobody has admitted.
    OtherKey(SiteId, Key),
    /// An argument is invalid.
    Invalid,
    /// The named thing does not exist.
    NotFound,
    /// The site's state does not allow it.
    Conflict,
    /// A message is damaged, or was altered.
    Damaged,
}

impl Denial {
    pub(crate) fn new(kind: DenialKind, message: impl Into<String>) -> Denial {
        Denial { kind, message: message.into(), hint: None }
    }

    /// Returns a denial of something that the sender may not do.
    pub fn denied(message: impl Into<String>) -> Denial {
        Denial::new(DenialKind::Denied, message)
    }

    /// Returns a denial of an invalid argument.
    pub fn invalid(message: impl Into<String>) -> Denial {
        Denial::new(DenialKind::Invalid, message)
    }

    /// Returns the denial of a call that does not fit the site's state.
    pub fn conflict(message: impl Into<String>) -> Denial {
        Denial::new(DenialKind::Conflict, message)
    }

    pub(crate) fn damaged(message: impl Into<String>) -> Denial {
        Denial::new(DenialKind::Damaged, message)
    }

    /// Returns the denial of whatever needs the key that this site has lost.
    pub fn lost_key() -> Denial {
        Denial::conflict("this site was restored without its key, so it sends nothing")
            .hint("Join with the site's recovery code, or with a new code from a peer.")
    }

    /// Returns the denial of a session without TLS with a site that has spoken TLS before.
    pub fn needs_tls(name: &str) -> Denial {
        Denial::denied(format!("site \"{name}\" has used TLS before, so a session without TLS is refused"))
            .hint("Update gundb to 0.4.0 or later at both sites, including \"gundb run\".")
    }

    /// Adds a hint.
    pub fn hint(self, hint: impl Into<String>) -> Denial {
        Denial { hint: Some(hint.into()), ..self }
    }

    /// Returns the message with the hint.
    pub fn told(&self) -> String {
        self.hint.as_ref().map_or_else(|| self.message.clone(), |hint| format!("{}. {hint}", self.message))
    }
}

impl From<WireError> for Denial {
    fn from(error: WireError) -> Denial {
        Denial::damaged(error.to_string())
    }
}
