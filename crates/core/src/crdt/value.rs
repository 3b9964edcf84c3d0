//! A CRDT value of any kind: its bytes, its text, and the operations that work on every kind.
//!
//! Invariant: bytes begin with a version and a kind, and a value that is read back prints and encodes as before.

use std::fmt;
use std::ops::RangeInclusive;
use std::str::FromStr;

use super::replica::Replica;
use super::text::{CrdtTextError, Node, TextProblem};
use super::{Bcounter, DwFlag, Flag, Gcounter, Gset, Lww, Map, MutationError, Mv, Pncounter, RwSet, Set};
use crate::bytes::{DecodeError, DecodeProblem, Reader, VALUE_BYTES_MAX};
use crate::datum::{did_you_mean, excerpt};
use crate::dictionary::{DICTIONARY, Kind};
use crate::json::{Json, Limits, Object, Printer, TooLarge};
use crate::suggest::similar;

const VERSION: u8 = 1;

/// Limits of JSON inside a value, the same as for an event's data.
pub(super) const VALUE_LIMITS: Limits = Limits { depth: TEXT_DEPTH_MAX, bytes: VALUE_BYTES_MAX };

/// A thousand levels inside a value, and the few around it.
pub(super) const TEXT_DEPTH_MAX: usize = 1010;

/// Limits of a value's text. It spells out every replica, so it can be many times longer than the bytes, up to
/// PostgreSQL's longest text. Missing spaces can at most double its length, so a short text of huge numbers is refused
/// early.
fn text_limits(text: &str) -> Limits {
    const TEXT_BYTES_MAX: usize = (1 << 30) - 2;
    let bytes = text.len().saturating_mul(2).clamp(VALUE_BYTES_MAX, TEXT_BYTES_MAX);
    Limits { depth: TEXT_DEPTH_MAX, bytes }
}

/// Operations that every kind of value has.
pub trait State: Clone + Eq + Default {
    /// Kind of the value.
    const KIND: Kind;
    /// True if the cost of a merge depends only on the other value, so that many small values can be merged into a
    /// large one.
    #[doc(hidden)]
    const IN_PLACE: bool = true;
    /// Merges another value; commutative, associative and idempotent.
    fn merge(&mut self, other: &Self);
    /// Copies the value with all operations attributed to this replica, which must never have acted before. The copy
    /// and the original can then diverge and be merged again.
    fn reissue(&self, replica: Replica) -> Result<Self, MutationError>;
    #[doc(hidden)]
    fn encode_body(&self, bytes: &mut Vec<u8>);
    #[doc(hidden)]
    fn decode_body(reader: &mut Reader<'_>) -> Result<Self, DecodeError>;
    /// Merges an encoded value, perhaps only in part if there is an error.
    #[doc(hidden)]
    fn merge_body(&mut self, reader: &mut Reader<'_>) -> Result<(), DecodeError> {
        self.merge(&Self::decode_body(reader)?);
        Ok(())
    }
    /// The first replica of a family that has acted on the value. None for kinds that do not count operations.
    #[doc(hidden)]
    fn first_of(&self, _: RangeInclusive<Replica>) -> Option<Replica> {
        None
    }
    #[doc(hidden)]
    fn print_body(&self, printer: &mut Printer) -> Result<(), TooLarge>;
    #[doc(hidden)]
    fn read_body(node: Node<'_>) -> Result<Self, TextProblem>;
    /// Numbers of replicas, of ranges of ticks, and of entries.
    #[doc(hidden)]
    fn counts(&self) -> (usize, usize, usize);
}

/// The readable value of a CRDT value of any kind.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum CrdtValue {
    /// Total of a counter.
    Integer(i128),
    /// State of a flag.
    Boolean(bool),
    /// Elements of a set, in byte order.
    Texts(Vec<String>),
    /// Value of an `lww` register as canonical JSON text; None before the first write.
    Json(Option<String>),
    /// Values of an `mv` register as canonical JSON texts, in byte order and without duplicates.
    Jsons(Vec<String>),
    /// Entries of a `map`, with keys in byte order and values as canonical JSON texts.
    Entries(Vec<(String, String)>),
}

impl CrdtValue {
    /// The canonical JSON text: a number, a boolean, an array or an object. For `lww`, the value written, or None
    /// before the first write.
    pub fn to_json(&self, limit_bytes: usize) -> Result<Option<String>, TooLarge> {
        let mut printer = Printer::new(limit_bytes);
        match self {
            CrdtValue::Integer(total) => printer.number(&total.to_string())?,
            CrdtValue::Boolean(on) => printer.bool(*on)?,
            CrdtValue::Texts(texts) => {
                printer.begin_array()?;
                texts.iter().try_for_each(|text| printer.string(text))?;
                printer.end_array()?;
            }
            CrdtValue::Json(None) => return Ok(None),
            // `number` prints its text verbatim, which is right for the canonical text of any JSON.
            CrdtValue::Json(Some(json)) => printer.number(json)?,
            CrdtValue::Jsons(jsons) => {
                printer.begin_array()?;
                jsons.iter().try_for_each(|json| printer.number(json))?;
                printer.end_array()?;
            }
            CrdtValue::Entries(entries) => {
                let mut as_jsonb: Vec<&(String, String)> = entries.iter().collect();
                as_jsonb.sort_by_key(|(key, _)| key.len());
                printer.begin_object()?;
                for (key, json) in as_jsonb {
                    printer.key(key)?;
                    printer.number(json)?;
                }
                printer.end_object()?;
            }
        }
        Ok(Some(printer.finish()))
    }
}

/// Size and composition of a value.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Inspection {
    /// Kind of the value.
    pub kind: Kind,
    /// Bytes of the encoding.
    pub bytes: usize,
    /// Replicas named in the value.
    pub replicas: usize,
    /// Ranges of ticks seen: one for each replica if nothing is missing.
    pub ranges: usize,
    /// Live entries.
    pub entries: usize,
}

/// Two values that cannot be merged.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("a {left} and a {right} cannot be merged")]
pub struct Mismatch {
    /// Kind of the first value.
    pub left: &'static str,
    /// Kind of the second value.
    pub right: &'static str,
}

/// Error for a name that no kind of value has.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("unknown kind of CRDT value {name:?}{}", did_you_mean(.suggestion))]
pub struct UnknownKind {
    /// The name.
    pub name: String,
    /// Similar name that exists.
    pub suggestion: Option<&'static str>,
}

macro_rules! kinds {
    ($($kind:ident),+) => {
        impl Kind {
            /// All kinds.
            pub const ALL: &'static [Kind] = &[$(Kind::$kind),+];
        }

        /// A CRDT value of any kind.
        #[derive(Debug, Clone, PartialEq, Eq)]
        #[allow(missing_docs, reason = "the dictionary says what each means")]
        pub enum Crdt {
            $($kind($kind)),+
        }

        $(impl From<$kind> for Crdt {
            fn from(value: $kind) -> Crdt {
                Crdt::$kind(value)
            }
        })+

        impl Crdt {
            /// Returns the empty value of a kind.
            pub fn empty(kind: Kind) -> Crdt {
                match kind {
                    $(Kind::$kind => Crdt::$kind($kind::default())),+
                }
            }

            /// Returns the kind.
            pub fn kind(&self) -> Kind {
                match self {
                    $(Crdt::$kind(_) => Kind::$kind),+
                }
            }

            /// Merges another value of the same kind. O(own + other).
            pub fn merge(&mut self, other: &Crdt) -> Result<(), Mismatch> {
                match (self, other) {
                    $((Crdt::$kind(own), Crdt::$kind(other)) => own.merge(other),)+
                    (own, other) => return Err(Mismatch { left: own.kind().name(), right: other.kind().name() }),
                }
                Ok(())
            }

            /// Merges an encoded value of the same kind, perhaps only in part if there is an error. O(other) if the
            /// kind merges in place.
            pub(super) fn merge_encoded(&mut self, bytes: &[u8]) -> Result<(), DecodeError> {
                let mut reader = Reader::new(bytes)?;
                reader.version(VERSION)?;
                match (self, reader.byte()?) {
                    $((Crdt::$kind(own), byte) if byte == Kind::$kind as u8 => own.merge_body(&mut reader)?,)+
                    // Another kind or an unknown one: decoding says which.
                    (own, _) => return Crdt::decode_as(bytes, own.kind()).map(drop),
                }
                reader.end()
            }

            /// True if the cost of a merge depends only on the other value.
            pub(super) fn merges_in_place(&self) -> bool {
                match self {
                    $(Crdt::$kind(_) => $kind::IN_PLACE),+
                }
            }

            /// The replica as which a database acts on this value: itself, or the replica drawn for this copy when the
            /// database reissued it.
            pub fn acting(&self, database: Replica) -> Replica {
                let named = match self {
                    $(Crdt::$kind(value) => value.first_of(database.family())),+
                };
                named.unwrap_or(database)
            }

            /// Copies the value with all operations attributed to this replica, which must never have acted before.
            pub fn reissue(&self, replica: Replica) -> Result<Crdt, MutationError> {
                Ok(match self {
                    $(Crdt::$kind(value) => Crdt::$kind(value.reissue(replica)?)),+
                })
            }

            /// The encoding: version, kind, body. Equal values have equal bytes.
            pub fn encode(&self) -> Vec<u8> {
                let mut bytes = vec![VERSION, self.kind() as u8];
                match self {
                    $(Crdt::$kind(value) => value.encode_body(&mut bytes)),+
                }
                bytes
            }

            /// Decodes the output of [`Crdt::encode`] and nothing else. Takes at most 64 MB; allocates in proportion to
            /// the bytes.
            pub fn decode(bytes: &[u8]) -> Result<Crdt, DecodeError> {
                let mut reader = Reader::new(bytes)?;
                reader.version(VERSION)?;
                let value = match reader.byte()? {
                    $(byte if byte == Kind::$kind as u8 => Crdt::$kind($kind::decode_body(&mut reader)?),)+
                    found => return Err(Reader::error_at(1, DecodeProblem::Kind { found })),
                };
                reader.end()?;
                Ok(value)
            }

            fn print(&self, printer: &mut Printer) -> Result<(), TooLarge> {
                match self {
                    $(Crdt::$kind(value) => value.print_body(printer)),+
                }
            }

            /// Reads a value from parsed JSON.
            pub fn from_json(json: &Json) -> Result<Crdt, CrdtTextError> {
                let (name, body) = match json {
                    Json::Object(object) => match object.entries() {
                        [(name, body)] => (name, Node(body)),
                        _ => return Err(CrdtTextError::NotAValue),
                    },
                    _ => return Err(CrdtTextError::NotAValue),
                };
                let kind: Kind = name.parse()?;
                let value = match kind {
                    $(Kind::$kind => $kind::read_body(body).map(Crdt::$kind)),+
                };
                value.map_err(|problem| CrdtTextError::Body { kind: kind.name(), problem })
            }

            fn counts(&self) -> (usize, usize, usize) {
                match self {
                    $(Crdt::$kind(value) => value.counts()),+
                }
            }
        }
    };
}

kinds!(Gcounter, Pncounter, Lww, Mv, Gset, Set, RwSet, Flag, DwFlag, Map, Bcounter);

impl Kind {
    /// The kind's name.
    pub fn name(self) -> &'static str {
        let entry = DICTIONARY.iter().find(|entry| entry.kind == Some(self));
        entry.map_or("", |entry| entry.name)
    }
}

impl FromStr for Kind {
    type Err = UnknownKind;

    fn from_str(name: &str) -> Result<Kind, UnknownKind> {
        let kinds = || DICTIONARY.iter().filter_map(|entry| Some((entry.name, entry.kind?)));
        let found = kinds().find(|(candidate, _)| *candidate == name);
        found.map(|(_, kind)| kind).ok_or_else(|| UnknownKind {
            name: excerpt(name),
            suggestion: similar(name, kinds().map(|(name, _)| name)),
        })
    }
}

impl Crdt {
    /// Maximum bytes of an encoding. A longer one cannot be decoded.
    pub const BYTES_MAX: usize = VALUE_BYTES_MAX;

    /// Decodes a value of the given kind.
    pub fn decode_as(bytes: &[u8], kind: Kind) -> Result<Crdt, DecodeError> {
        let value = Crdt::decode(bytes)?;
        if value.kind() == kind {
            return Ok(value);
        }
        let (expected, found) = (kind.name(), value.kind().name());
        Err(Reader::error_at(1, DecodeProblem::OtherKind { expected, found }))
    }

    /// Parses the text of a value of the given kind; `{}` is the empty value.
    pub fn parse_as(text: &str, kind: Kind) -> Result<Crdt, CrdtTextError> {
        let json = Json::parse(text, text_limits(text))?;
        if json == Json::Object(Object::default()) {
            return Ok(Crdt::empty(kind));
        }
        let value = Crdt::from_json(&json)?;
        if value.kind() == kind {
            return Ok(value);
        }
        let (expected, found) = (kind.name(), value.kind().name());
        Err(CrdtTextError::OtherKind { expected, found })
    }

    /// Prints the value as canonical JSON of at most `limit_bytes`.
    pub fn to_text(&self, limit_bytes: usize) -> Result<String, TooLarge> {
        let mut printer = Printer::new(limit_bytes);
        printer.begin_object()?;
        printer.key(self.kind().name())?;
        self.print(&mut printer)?;
        printer.end_object()?;
        Ok(printer.finish())
    }

    /// Returns the readable value.
    pub fn value(&self) -> CrdtValue {
        let owned = |texts: &mut dyn Iterator<Item = &str>| texts.map(str::to_owned).collect::<Vec<_>>();
        match self {
            Crdt::Gcounter(counter) => CrdtValue::Integer(counter.total()),
            Crdt::Pncounter(counter) => CrdtValue::Integer(counter.total()),
            Crdt::Bcounter(counter) => CrdtValue::Integer(counter.total()),
            Crdt::Flag(flag) => CrdtValue::Boolean(flag.is_on()),
            Crdt::DwFlag(flag) => CrdtValue::Boolean(flag.is_on()),
            Crdt::Gset(set) => CrdtValue::Texts(owned(&mut set.elements())),
            Crdt::Set(set) => CrdtValue::Texts(owned(&mut set.elements())),
            Crdt::RwSet(set) => CrdtValue::Texts(owned(&mut set.elements())),
            Crdt::Lww(register) => CrdtValue::Json(register.get().map(str::to_owned)),
            Crdt::Mv(register) => CrdtValue::Jsons(owned(&mut register.values().into_iter())),
            Crdt::Map(map) => {
                let entries = map.entries().map(|(key, value)| (key.to_owned(), value.to_owned()));
                CrdtValue::Entries(entries.collect())
            }
        }
    }

    /// Returns the value's size and composition.
    pub fn inspect(&self) -> Inspection {
        let (replicas, ranges, entries) = self.counts();
        Inspection { kind: self.kind(), bytes: self.encode().len(), replicas, ranges, entries }
    }
}

impl fmt::Display for Crdt {
    /// The text, without a limit.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.to_text(usize::MAX).map_err(|_| fmt::Error)?)
    }
}

impl FromStr for Crdt {
    type Err = CrdtTextError;

    /// Accepts the printed text with keys in any order and any white space.
    fn from_str(text: &str) -> Result<Crdt, CrdtTextError> {
        Crdt::from_json(&Json::parse(text, text_limits(text))?)
    }
}
