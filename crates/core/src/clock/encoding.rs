//! A clock as bytes, version 1: grouped by site, stream and run, with integers in LEB128 (`docs/format.md`).
//!
//! Invariants: a clock has exactly one encoding, and any other is refused. No length is trusted before the bytes that
//! it promises are there.

use uuid::Uuid;

use super::{Clock, trie};
use crate::bytes::{VarintError, canonical_varint, put_varint};
use crate::id::{Lane, Run, SEQ_MAX, SiteId, StreamId};

const VERSION: u8 = 1;

/// Minimum bytes of a lane, a run, a stream and a site, each with its mandatory contents.
const LANE_BYTES_MIN: usize = 1 + 1;
const RUN_BYTES_MIN: usize = 6 + 1 + LANE_BYTES_MIN;
const STREAM_BYTES_MIN: usize = 16 + 1 + RUN_BYTES_MIN;
const SITE_BYTES_MIN: usize = 16 + 1 + STREAM_BYTES_MIN;

/// Reason why bytes are not a clock.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum ClockDecodeError {
    /// The version is not one that this code reads.
    #[error("the clock has version {found}, but only version 1 is supported")]
    Version {
        /// The version found.
        found: u8,
    },
    /// The bytes end before what they promise.
    #[error("the clock is truncated at byte {offset}")]
    Truncated {
        /// Byte offset of the missing field.
        offset: usize,
    },
    /// Bytes follow the last entry.
    #[error("there are unexpected bytes after the clock, from byte {offset}")]
    Trailing {
        /// Byte offset of the end of the clock.
        offset: usize,
    },
    /// The sites, streams or runs are not in strictly ascending order.
    #[error("the clock's entries are not in ascending order, at byte {offset}")]
    Order {
        /// Byte offset of the offending entry.
        offset: usize,
    },
    /// An integer is padded or out of range, or a count, a seq or a run is zero.
    #[error("the clock has an invalid integer at byte {offset}")]
    Integer {
        /// Byte offset of the integer.
        offset: usize,
    },
    /// There are more lanes than the caller accepts.
    #[error("the clock has more than {lanes_max} lanes")]
    TooMany {
        /// Maximum number of lanes.
        lanes_max: usize,
    },
}

impl Clock {
    /// Encodes the clock. Equal clocks have equal bytes.
    pub fn encode(&self) -> Vec<u8> {
        self.encode_noting(|_| {})
    }

    /// Encodes the clock, and passes the offset of each lane's seq to `note`, in the order of the lanes.
    pub(super) fn encode_noting(&self, mut note: impl FnMut(usize)) -> Vec<u8> {
        let lanes: Vec<Entry> = self.iter().map(|dot| ((dot.site, dot.stream, dot.lane), dot.seq)).collect();
        let mut bytes = vec![VERSION];
        put_groups(
            &mut bytes,
            &lanes,
            |((site, _, _), _)| *site,
            |bytes, site, lanes| {
                bytes.extend_from_slice(site.0.as_bytes());
                put_groups(
                    bytes,
                    lanes,
                    |((_, stream, _), _)| *stream,
                    |bytes, stream, lanes| {
                        bytes.extend_from_slice(stream.0.as_bytes());
                        let put = |bytes: &mut Vec<u8>, run, lanes: &[Entry]| put_run(bytes, run, lanes, &mut note);
                        put_groups(bytes, lanes, |((_, _, lane), _)| lane.run(), put);
                    },
                );
            },
        );
        bytes
    }

    /// Decodes a clock from [`Clock::encode`], and refuses any other bytes. Linear; allocates in proportion to the
    /// bytes.
    pub fn decode(bytes: &[u8]) -> Result<Clock, ClockDecodeError> {
        Clock::decode_within(bytes, usize::MAX)
    }

    /// Decodes a clock of at most `lanes_max` lanes: a lane takes two bytes here, and up to 350 in memory.
    pub fn decode_within(bytes: &[u8], lanes_max: usize) -> Result<Clock, ClockDecodeError> {
        Clock::decode_counting(bytes, lanes_max, &mut { usize::MAX })
    }

    /// Like [`Clock::decode_within`], and subtracts the clock's [origins](Clock::origins) from a second limit.
    pub(crate) fn decode_counting(
        bytes: &[u8],
        lanes_max: usize,
        origins_left: &mut usize,
    ) -> Result<Clock, ClockDecodeError> {
        let mut reader = Reader { bytes, offset: 0 };
        let [version] = reader.array()?;
        if version != VERSION {
            return Err(ClockDecodeError::Version { found: version });
        }
        let (mut leaves, mut left) = (Vec::new(), lanes_max);
        let mut sites = Ascending::default();
        for _ in 0..reader.count_at_least(0, SITE_BYTES_MIN)? {
            let site = SiteId(reader.uuid(&mut sites)?);
            let mut streams = Ascending::default();
            for _ in 0..reader.count_at_least(1, STREAM_BYTES_MIN)? {
                let stream = StreamId(reader.uuid(&mut streams)?);
                *origins_left = origins_left.checked_sub(1).ok_or(ClockDecodeError::TooMany { lanes_max })?;
                let (mut runs, mut lanes) = (Ascending::default(), Vec::new());
                for _ in 0..reader.count_at_least(1, RUN_BYTES_MIN)? {
                    let run = reader.run(&mut runs)?;
                    if !reader.lanes_of_run(run, left - lanes.len(), |lane, seq| lanes.push((lane, seq)))? {
                        return Err(ClockDecodeError::TooMany { lanes_max });
                    }
                }
                left -= lanes.len();
                lanes.shrink_to_fit();
                leaves.push(((site, stream), lanes));
            }
        }
        if reader.offset < bytes.len() {
            return Err(ClockDecodeError::Trailing { offset: reader.offset });
        }
        Ok(Clock { root: trie::build(&mut leaves) })
    }
}

type Entry = (super::LaneId, u64);

/// Writes the number of groups among the entries, and each group.
fn put_groups<K: PartialEq>(
    bytes: &mut Vec<u8>,
    lanes: &[Entry],
    key: impl Fn(&Entry) -> K,
    mut put_group: impl FnMut(&mut Vec<u8>, K, &[Entry]),
) {
    let groups = || lanes.chunk_by(|a, b| key(a) == key(b));
    put_varint(bytes, groups().count() as u64);
    for group in groups() {
        if let Some(first) = group.first() {
            put_group(bytes, key(first), group);
        }
    }
}

fn put_run(bytes: &mut Vec<u8>, run: Run, lanes: &[Entry], note: &mut impl FnMut(usize)) {
    let [_, _, run @ ..] = run.number().to_be_bytes();
    bytes.extend_from_slice(&run);
    put_varint(bytes, lanes.len() as u64);
    let mut lowest = 0;
    for ((_, _, lane), seq) in lanes {
        put_varint(bytes, u64::from(lane.number()) - lowest);
        note(bytes.len());
        put_varint(bytes, *seq);
        lowest = u64::from(lane.number()) + 1;
    }
}

/// The last element of a sequence that must be strictly ascending.
struct Ascending<T>(Option<T>);

impl<T> Default for Ascending<T> {
    fn default() -> Ascending<T> {
        Ascending(None)
    }
}

impl<T: PartialOrd + Copy> Ascending<T> {
    fn take(&mut self, next: T, offset: usize) -> Result<T, ClockDecodeError> {
        let ascends = self.0.is_none_or(|last| last < next);
        self.0 = Some(next);
        if ascends { Ok(next) } else { Err(ClockDecodeError::Order { offset }) }
    }
}

struct Reader<'a> {
    bytes: &'a [u8],
    offset: usize,
}

impl Reader<'_> {
    fn array<const N: usize>(&mut self) -> Result<[u8; N], ClockDecodeError> {
        let rest = self.bytes.get(self.offset..).unwrap_or_default();
        let array = rest.first_chunk().ok_or(ClockDecodeError::Truncated { offset: self.offset })?;
        self.offset += N;
        Ok(*array)
    }

    fn uuid(&mut self, order: &mut Ascending<Uuid>) -> Result<Uuid, ClockDecodeError> {
        let offset = self.offset;
        order.take(Uuid::from_bytes(self.array()?), offset)
    }

    fn run(&mut self, order: &mut Ascending<Run>) -> Result<Run, ClockDecodeError> {
        let offset = self.offset;
        let number = self.array::<6>()?.iter().fold(0, |number, byte| number << 8 | u64::from(*byte));
        order.take(Run::new(number).ok_or(ClockDecodeError::Integer { offset })?, offset)
    }

    /// Decodes the lanes of a run. Returns false if there are more than `lanes_max`.
    fn lanes_of_run(
        &mut self,
        run: Run,
        lanes_max: usize,
        mut put: impl FnMut(Lane, u64),
    ) -> Result<bool, ClockDecodeError> {
        let mut lowest = 0;
        let lanes = self.count_at_least(1, LANE_BYTES_MIN)?;
        if lanes > lanes_max as u64 {
            return Ok(false);
        }
        for _ in 0..lanes {
            let offset = self.offset;
            // The number is encoded as the distance from the lowest one that keeps the order, so lanes always ascend.
            let number = self.varint()?.checked_add(lowest).and_then(|number| u16::try_from(number).ok());
            let number = number.ok_or(ClockDecodeError::Integer { offset })?;
            let offset = self.offset;
            match self.varint()? {
                seq @ 1..=SEQ_MAX => put(Lane::new(run, number), seq),
                _ => return Err(ClockDecodeError::Integer { offset }),
            }
            lowest = u64::from(number) + 1;
        }
        Ok(true)
    }

    /// Decodes a number of entries: at least `count_min`, and no more than the remaining bytes can hold.
    fn count_at_least(&mut self, count_min: u64, entry_bytes_min: usize) -> Result<u64, ClockDecodeError> {
        let offset = self.offset;
        let count = self.varint()?;
        let possible = self.bytes.len().saturating_sub(self.offset) / entry_bytes_min;
        if count < count_min {
            Err(ClockDecodeError::Integer { offset })
        } else if count > possible as u64 {
            Err(ClockDecodeError::Truncated { offset: self.bytes.len() })
        } else {
            Ok(count)
        }
    }

    /// Decodes a LEB128 integer of at most 64 bits. Padded integers are refused.
    fn varint(&mut self) -> Result<u64, ClockDecodeError> {
        match canonical_varint(self.bytes.get(self.offset..).unwrap_or_default()) {
            Ok((value, length)) => {
                self.offset += length;
                Ok(value)
            }
            Err(VarintError::Truncated) => Err(ClockDecodeError::Truncated { offset: self.bytes.len() }),
            Err(VarintError::Malformed) => Err(ClockDecodeError::Integer { offset: self.offset }),
        }
    }
}
