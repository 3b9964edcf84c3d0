//! The core of gundb, independent of any database: identities, clocks, contexts, chains, the total order, and their
//! encodings.
//!
//! Nothing here reads, writes, waits, asks the time or draws a random number; the same input gives the same output at
//! every site. `docs/format.md` describes every byte that is stored or sent.
//!
//! | module | contents |
//! |---|---|
//! | [`apply`] | decisions about transactions from other sites: accept, hold back or refuse |
//! | [`id`] | site, stream, run, lane, seq, dot |
//! | [`hlc`] | hybrid logical clock |
//! | [`chain`] | the hash of a lane up to an event |
//! | [`clock`] | vector clock |
//! | [`context`] | the events that an author had seen; epochs |
//! | [`event`] | event, transaction, total order |
//! | [`bundle`] | the unit of transfer between sites |
//! | [`sync`] | stream filters, hellos and receipts |
//! | [`compare`] | comparison of what two sites hold |
//! | [`copy_detection`] | whether a restored copy may exchange events beside its original |
//! | [`forget`] | orders that remove the content of events |
//! | [`members`] | acknowledgements, and stable history |
//! | [`migration`] | the steps of a schema that travels |
//! | [`health`] | health checks that all kinds of sites share |
//! | [`self_check`] | results of comparing rows with their events, and with other sites |
//! | [`limits`] | limits and name rules that every site applies |
//! | [`order`] | sorting events by their contexts |
//! | [`page`] | pages of whole transactions, merged from lanes |
//! | [`mod@quantity`] | numbers with their nouns, for messages |
//! | [`retention`] | dropping of old events |
//! | [`restamp`] | recovery from a wrong wall clock |
//! | [`retry`] | delays before something is tried again |
//! | [`record`] | an event as the value of a key-value store |
//! | [`stream_name`] | the name of a stream |
//! | [`suggest`] | "Did you mean …?" |
//! | [`mod@digest`] | one hash of what a site holds, or of a view's rows |
//! | [`json`] | canonical text, as `jsonb` prints it |
//! | [`schema`] | JSON Schema of an event's data |
//! | [`upcast`] | old events in a new form |
//! | [`decimal`] | exact decimals that can be added |
//! | [`float`], [`interval`] | PostgreSQL's `double precision` and `interval` |
//! | [`datum`] | a value of a view's column, and the casts to it |
//! | [`tracked`] | the events of tracked tables |
//! | [`timestamp`] | times and days, read as PostgreSQL reads them |
//! | [`crdt`] | delta-state CRDT values |
//! | [`fold`] | the row that the events of a key add up to |
//! | [`view`] | the definition of a view, and the effect of an event on it |
//! | [`as_text`] | serde for values that have a text form |
//! | [`dictionary`] | the names of folds and CRDT values, in one table |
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
pub mod health;
pub mod hlc;
pub mod id;
pub mod interval;
pub mod json;
pub mod limits;
pub mod members;
pub mod migration;
pub mod order;
pub mod page;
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
pub use stream_name::{STREAM_DECLARED, StreamName, StreamNameError};
pub use suggest::similar;

// Name up to version 0.3.4.
#[doc(hidden)]
pub use copy_detection as former_self;
