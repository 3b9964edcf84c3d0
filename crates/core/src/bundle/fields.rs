//! Message fields as typed values.

use prost::bytes::Bytes;
use uuid::Uuid;

use crate::bundle::{WireError, WireLimits};
use crate::clock::{Clock, ClockDecodeError};
use crate::id::{Run, SiteId};

pub(super) fn bytes_of<const N: usize>(field: &'static str, bytes: &[u8]) -> Result<[u8; N], WireError> {
    bytes.try_into().map_err(|_| WireError::malformed(field, "has the wrong length"))
}

pub(super) fn site(field: &'static str, bytes: &[u8]) -> Result<SiteId, WireError> {
    Ok(SiteId(Uuid::from_bytes(bytes_of(field, bytes)?)))
}

pub(super) fn run(field: &'static str, number: u64) -> Result<Run, WireError> {
    Run::new(number).ok_or(WireError::malformed(field, "is not a valid run"))
}

/// Splits bytes into values of 16 bytes.
pub(super) fn sixteens<'a>(field: &'static str, bytes: &'a [u8]) -> Result<&'a [[u8; 16]], WireError> {
    match bytes.as_chunks() {
        (chunks, []) => Ok(chunks),
        _ => Err(WireError::malformed(field, "is not a multiple of 16 bytes long")),
    }
}

/// Checks a text for people.
pub(super) fn text(field: &'static str, text: String, limits: &WireLimits) -> Result<String, WireError> {
    let found = text.len() as u64;
    if found > limits.text_bytes_max {
        return Err(WireError::TooLarge { what: field, found, limit: limits.text_bytes_max });
    }
    if text.contains('\0') {
        return Err(WireError::malformed(field, "contains a NUL character"));
    }
    Ok(text)
}

/// Decodes the clocks of one message, which share a limit.
pub(super) struct Clocks {
    lanes_left: usize,
    origins_left: usize,
    limits: WireLimits,
}

impl Clocks {
    pub(super) fn new(limits: &WireLimits) -> Clocks {
        let count = |limit: u64| usize::try_from(limit).unwrap_or(usize::MAX);
        Clocks {
            lanes_left: count(limits.clock_entries_max),
            origins_left: count(limits.clock_origins_max),
            limits: *limits,
        }
    }

    pub(super) fn read(&mut self, field: &'static str, bytes: &[u8]) -> Result<Clock, WireError> {
        let clock =
            Clock::decode_counting(bytes, self.lanes_left, &mut self.origins_left).map_err(
                |problem| match problem {
                    ClockDecodeError::TooMany { .. } if self.origins_left == 0 => {
                        WireError::TooMany { what: "sites and streams in clocks", limit: self.limits.clock_origins_max }
                    }
                    ClockDecodeError::TooMany { .. } => {
                        WireError::TooMany { what: "entries of clocks", limit: self.limits.clock_entries_max }
                    }
                    problem => WireError::Clock { field, problem },
                },
            )?;
        self.lanes_left = self.lanes_left.saturating_sub(clock.len());
        Ok(clock)
    }
}

/// A column with an integer for each thing. An empty column stands for zeros.
pub(super) struct Column<'a, T> {
    entries: &'a [T],
}

impl<'a, T: Copy + Default> Column<'a, T> {
    pub(super) fn new(field: &'static str, entries: &'a [T], things: usize) -> Result<Column<'a, T>, WireError> {
        if entries.is_empty() || entries.len() == things {
            Ok(Column { entries })
        } else {
            Err(WireError::malformed(field, "has the wrong number of entries"))
        }
    }

    pub(super) fn get(&self, at: usize) -> T {
        self.entries.get(at).copied().unwrap_or_default()
    }
}

/// Consecutive texts, whose lengths are in another field.
pub(super) struct Texts<'a> {
    field: &'static str,
    rest: &'a str,
}

impl<'a> Texts<'a> {
    pub(super) fn new(field: &'static str, bytes: &'a Bytes) -> Result<Texts<'a>, WireError> {
        let rest = std::str::from_utf8(bytes).map_err(|_| WireError::malformed(field, "is not UTF-8"))?;
        // SQL texts cannot contain a NUL.
        if rest.contains('\0') {
            return Err(WireError::malformed(field, "contains a NUL character"));
        }
        Ok(Texts { field, rest })
    }

    pub(super) fn take(&mut self, bytes: u32) -> Result<&'a str, WireError> {
        let (text, rest) = usize::try_from(bytes)
            .ok()
            .and_then(|bytes| self.rest.split_at_checked(bytes))
            .ok_or(WireError::malformed(self.field, "is shorter than its lengths say"))?;
        self.rest = rest;
        Ok(text)
    }

    pub(super) fn end(&self) -> Result<(), WireError> {
        if self.rest.is_empty() {
            Ok(())
        } else {
            Err(WireError::malformed(self.field, "is longer than its lengths say"))
        }
    }
}
