//! The checks of a new event that need no store. They borrow, since every append makes them.

use std::fmt;

use gundb_core::fold::REVERTED;
use gundb_core::limits::{KEY_BYTES_MAX, TYPE_BYTES_MAX};
use gundb_core::tracked::CARRIED;

/// The reason why an event is refused. Each has the bytes that were given.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Invalid {
    /// The type is empty or too long.
    Type(usize),
    /// The key is too long.
    Key(usize),
}

impl Invalid {
    /// Returns the next step for the user.
    pub fn hint(self) -> &'static str {
        match self {
            Invalid::Type(_) => {
                "The type is a short name for what happened, such as Shipped. Put everything else into data."
            }
            Invalid::Key(_) => {
                "The key identifies an entity. Use a name, a number or a hash, and put the rest into data."
            }
        }
    }
}

impl fmt::Display for Invalid {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Invalid::Type(bytes) => write!(f, "an event's type must have 1 to {TYPE_BYTES_MAX} bytes, not {bytes}"),
            Invalid::Key(bytes) => write!(f, "an event's key can have at most {KEY_BYTES_MAX} bytes, not {bytes}"),
        }
    }
}

/// Checks the length of an event's type.
#[inline]
pub fn check_type(kind: &str) -> Result<(), Invalid> {
    if kind.is_empty() || kind.len() > TYPE_BYTES_MAX { Err(Invalid::Type(kind.len())) } else { Ok(()) }
}

/// Checks the length of an event's key.
#[inline]
pub fn check_key(key: Option<&str>) -> Result<(), Invalid> {
    key.filter(|key| key.len() > KEY_BYTES_MAX).map_or(Ok(()), |key| Err(Invalid::Key(key.len())))
}

/// Returns true if a stream accepts a type that is not defined. Reverts and carried rows are allowed wherever events
/// are.
#[inline]
pub fn accepts_undefined(is_closed: bool, kind: &str) -> bool {
    !is_closed || [REVERTED, CARRIED].contains(&kind)
}
