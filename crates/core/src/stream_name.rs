//! The name of a stream: global, unqualified, part of every pattern and channel that mentions the stream.
//!
//! Invariant: a parsed name can be used in a NOTIFY channel (`gundb_<name>`) and in a list of patterns (`orders*`,
//! `!audit`) without being mistaken for something else. Apart from that it may be any UTF-8 text.

use std::fmt;
use std::str::FromStr;
use std::sync::LazyLock;

use crate::definitions::STREAM_DECLARED;
use crate::event::Event;
use crate::id::StreamId;

/// The system stream: the definitions of streams, types and sites.
pub const SYSTEM_STREAM: &str = "gundb";

/// The stream of a schema's dumps and steps. Unlike the system stream, filters can leave it out.
pub const SCHEMA_STREAM: &str = "gundb_schema";

/// A parsed stream name. Two names mean the same stream exactly if their bytes are equal.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct StreamName(Box<str>);

/// Rule that a name breaks.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum StreamNameError {
    /// The name is empty.
    #[error("a stream's name cannot be empty")]
    Empty,
    /// `gundb_<name>` must fit into a channel name, which has at most 63 bytes.
    #[error("a stream's name is at most {} bytes long, not {found}", StreamName::BYTES_MAX)]
    TooLong {
        /// The length found, in bytes.
        found: usize,
    },
    /// Control characters garble logs and terminals.
    #[error("a stream's name cannot contain control characters, such as {found:?}")]
    ControlCharacter {
        /// The first one found.
        found: char,
    },
    /// White space at either end is easily overlooked.
    #[error("a stream's name cannot begin or end with a space")]
    OuterSpace,
    /// A leading `!` excludes streams in a list of patterns.
    #[error("a stream's name cannot begin with !, which excludes streams in lists of patterns")]
    LeadingExclamationMark,
    /// `*` stands for any text in a pattern.
    #[error("a stream's name cannot contain *, which stands for any text in patterns")]
    Asterisk,
}

impl StreamName {
    /// Maximum bytes of a name.
    pub const BYTES_MAX: usize = 57;

    /// The name as it was given.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// Returns the name of the stream that an event declares. None if the event declares none, or if no stream can have
    /// the name.
    pub fn declared_by(event: &Event) -> Option<StreamName> {
        let declares = event.dot.stream == system_stream() && event.kind == STREAM_DECLARED;
        let name = event.key.as_ref().filter(|_| declares)?.parse::<StreamName>().ok()?;
        (name.as_str() != SYSTEM_STREAM).then_some(name)
    }

    /// The stream's id, which is the same at every site.
    pub fn id(&self) -> StreamId {
        StreamId::of_name(&self.0)
    }
}

impl FromStr for StreamName {
    type Err = StreamNameError;

    fn from_str(name: &str) -> Result<StreamName, StreamNameError> {
        let outer_space = |end: Option<char>| end.is_some_and(char::is_whitespace);
        if name.is_empty() {
            Err(StreamNameError::Empty)
        } else if name.len() > StreamName::BYTES_MAX {
            Err(StreamNameError::TooLong { found: name.len() })
        } else if let Some(found) = name.chars().find(|character| character.is_control()) {
            Err(StreamNameError::ControlCharacter { found })
        } else if outer_space(name.chars().next()) || outer_space(name.chars().next_back()) {
            Err(StreamNameError::OuterSpace)
        } else if name.starts_with('!') {
            Err(StreamNameError::LeadingExclamationMark)
        } else if name.contains('*') {
            Err(StreamNameError::Asterisk)
        } else {
            Ok(StreamName(name.into()))
        }
    }
}

impl fmt::Display for StreamName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

/// Returns the first half of a name that could be a scope's, such as `patient` of `patient/north`.
pub fn group_of(stream: &str) -> Option<&str> {
    stream.split_once('/').filter(|(_, value)| !value.contains('/')).map(|(group, _)| group)
}

/// Returns the id of the system stream.
pub fn system_stream() -> StreamId {
    static ID: LazyLock<StreamId> = LazyLock::new(|| StreamId::of_name(SYSTEM_STREAM));
    *ID
}

/// Returns true for the streams of definitions, whose events are never dropped or forgotten.
pub fn is_permanent(stream: StreamId) -> bool {
    stream == system_stream() || stream == StreamId::of_name(SCHEMA_STREAM)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_may_be_any_text_that_breaks_no_rule() {
        for name in ["orders", "Ünïcode \"quoted\" ' . / 名前", "a!b", "-", &"x".repeat(57), &"é".repeat(28)] {
            assert_eq!(name.parse::<StreamName>().map(|name| name.to_string()).as_deref(), Ok(name));
        }
    }

    #[test]
    fn an_error_says_which_rule_the_name_breaks() {
        use StreamNameError::*;
        for (name, error) in [
            ("", Empty),
            (&*"x".repeat(58), TooLong { found: 58 }),
            (&*"é".repeat(29), TooLong { found: 58 }),
            ("a\nb", ControlCharacter { found: '\n' }),
            ("a\u{85}b", ControlCharacter { found: '\u{85}' }),
            (" a", OuterSpace),
            ("a ", OuterSpace),
            ("a\u{a0}", OuterSpace),
            ("!a", LeadingExclamationMark),
            ("a*", Asterisk),
        ] {
            assert_eq!(name.parse::<StreamName>(), Err(error), "{name:?}");
        }
    }
}
