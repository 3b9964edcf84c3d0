//! The core of gundb, independent of any database: identities, clocks, contexts, chains, the total order, and their
//! encodings.
//!
//! Nothing here reads, writes, waits, asks the time or draws a random number; the same input gives the same output at
//! every site. `docs/format.md` describes every byte that is stored or sent.
//!
//! A module imports only those before it in this table, which `tests/lint/module-circles.py` reads.
//!
//! | module | contents |
//! |---|---|
//! | [`mod@quantity`] | numbers with their nouns, for messages |
//! | [`suggest`] | "Did you mean …?" |
//! | [`as_text`] | serde for values that have a text form |
//! | [`limits`] | limits and name rules that every site applies |
//! | [`retry`] | delays before something is tried again |
//! | [`definitions`] | the types of the system stream, and whose word counts for each |
//! | [`phrases`] | parts of messages by which the program recognises them |
//! | [`id`] | site, stream, run, lane, seq, dot |
//! | [`hlc`] | hybrid logical clock |
//! | `bytes` | encoding and decoding of numbers and texts |
//! | [`json`] | canonical text, as `jsonb` prints it |
//! | [`schema`] | JSON Schema of an event's data |
//! | [`decimal`] | exact decimals that can be added |
//! | [`float`] | PostgreSQL's `double precision` |
//! | [`interval`] | PostgreSQL's `interval` |
//! | [`timestamp`] | times and days, read as PostgreSQL reads them |
//! | [`milliseconds`] | times and durations in milliseconds, and their texts |
//! | [`datum`] | a value of a view's column, and the casts to it |
//! | [`chain`] | the hash of a lane up to an event |
//! | [`mod@digest`] | one hash of what a site holds, or of a view's rows |
//! | [`clock`] | vector clock |
//! | [`context`] | the events that an author had seen; epochs |
//! | [`epochs`] | storage of a site's epochs |
//! | [`event`] | event, transaction, total order |
//! | [`record`] | an event as the value of a key-value store |
//! | [`order`] | sorting events by their contexts |
//! | [`page`] | pages of whole transactions, merged from lanes |
//! | [`stream_name`] | the name of a stream; gundb's own streams |
//! | [`hole`] | events that a lane lacks because they were dropped |
//! | [`apply`] | decisions about transactions from other sites: accept, hold back or refuse |
//! | [`restamp`] | recovery from a wrong wall clock |
//! | [`copy_detection`] | whether a restored copy may exchange events beside its original |
//! | [`compare`] | comparison of what two sites hold |
//! | [`health`] | checks, their findings, and the codes of problems |
//! | [`sync`] | stream filters, hellos and receipts |
//! | [`report`] | what a site says about itself and its peers |
//! | [`health_facts`] | the rules of the checks that belong to no other module |
//! | `lexer` | lexer of paths, keys and filters |
//! | [`path`] | paths to values in events |
//! | [`dictionary`] | the folds and the kinds of CRDT values, with their names |
//! | [`crdt`] | delta-state CRDT values |
//! | [`fold`] | the row that the events of a key add up to |
//! | [`tracked`] | the events of tracked tables |
//! | [`migration`] | the steps of a schema that travels |
//! | [`view`] | the definition of a view, and the effect of an event on it |
//! | [`upcast`] | old events in a new form |
//! | [`view_warnings`] | warnings about events that a view passes over, and about misspelt names |
//! | [`self_check`] | results of comparing rows with their events, and with other sites |
//! | `forget_record` | a site's notes about orders to forget |
//! | [`kept_state`] | what dropped events gave to a view |
//! | [`log`] | the trait by which rules read a site's events |
//! | [`forget`] | orders that remove the content of events |
//! | [`bundle`] | the unit of transfer between sites |
//! | [`members`] | acknowledgements, and stable history |
//! | [`retention`] | dropping of old events |
//!
//! `docs/api-core.md` explains the API with examples.
#![forbid(unsafe_code)]
#![warn(missing_docs)]
#![cfg_attr(not(test), deny(clippy::unwrap_used, clippy::expect_used, clippy::indexing_slicing))]

pub mod apply;
pub mod as_text;
pub mod bundle;
mod bytes;
pub mod chain;
pub mod clock;
pub mod compare;
pub mod context;
pub mod copy_detection;
pub mod crdt;
pub mod datum;
pub mod decimal;
pub mod definitions;
pub mod dictionary;
pub mod digest;
pub mod epochs;
pub mod event;
pub mod float;
pub mod fold;
pub mod forget;
mod forget_record;
pub mod health;
pub mod health_facts;
pub mod hlc;
pub mod hole;
pub mod id;
pub mod interval;
pub mod json;
pub mod kept_state;
mod lexer;
pub mod limits;
pub mod log;
pub mod members;
pub mod migration;
pub mod milliseconds;
pub mod order;
pub mod page;
pub mod path;
pub mod phrases;
pub mod quantity;
pub mod record;
pub mod report;
pub mod restamp;
pub mod retention;
pub mod retry;
pub mod schema;
pub mod self_check;
pub mod stream_name;
pub mod suggest;
pub mod sync;
pub mod timestamp;
pub mod tracked;
pub mod upcast;
pub mod view;
pub mod view_warnings;

pub use bytes::{DecodeError, DecodeProblem};
pub use chain::{Chain, ChainTextError, Header, content_hash};
pub use clock::{Clock, ClockDecodeError, ClockProblem, ClockTextError, EncodedClock};
pub use context::{Epoch, EpochRecord, Seen, concurrent, happened_before};
pub use datum::{CastError, Datum, DatumType};
pub use decimal::{Decimal, DecimalOverflow};
pub use digest::{RowsDigest, digest};
pub use event::{ChainMismatch, Event, Transaction, TransactionId, verify_chain};
pub use hlc::{Hlc, HlcTextError};
pub use id::{
    Dot, DotDecodeError, DotTextError, Lane, LaneTextError, Run, RunTextError, SEQ_MAX, STREAM_NAMESPACE, Seq, SiteId,
    StreamId, UuidTextError,
};
pub use json::{Json, JsonError, JsonProblem, Limits, Printer, TooLarge, canonical_text};
pub use order::{Cycle, causal_sort};
pub use page::{LaneIndex, LaneKey, Merge, Placed, Row, Segment, Step, SupplyError};
pub use quantity::quantity;
pub use schema::{CheckError, Schema, SchemaError};
pub use stream_name::{StreamName, StreamNameError};
pub use suggest::similar;

// Name up to version 0.3.4.
#[doc(hidden)]
pub use copy_detection as former_self;
