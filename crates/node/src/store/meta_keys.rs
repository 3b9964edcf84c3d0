//! Keys of the table `meta`.

use data_encoding::{BASE64_NOPAD, HEXLOWER};
use gundb_core::{Dot, LaneKey, StreamId};
use uuid::Uuid;

use crate::store::tables::lane_bytes;

/// Version of the file format, one byte.
pub const FORMAT: &str = "format";
pub const SITE: &str = "site";
/// Exists if a release that signs its events has made the store.
pub const SIGNS: &str = "signs";
/// The last run.
pub const RUN: &str = "run";
/// The last epoch of that run.
pub const EPOCH: &str = "epoch";
/// Number of the last courier bundle written here.
pub const BUNDLE: &str = "bundle";
/// Greatest stamp of transactions that end in a stream not held here. Every stamp issued here is greater.
pub const STAMP: &str = "stamp";
/// Dismissed runs, each from a given stamp on.
pub const DISMISSED: &str = "dismissed";
/// The last group number assigned to a stream or a view.
pub const GROUP: &str = "group";
/// The peers and grants that were last used, and that the configuration file in the directory lacks.
pub const LINKS: &str = "links";

/// Key of the last hello from a peer that is reached by a command.
pub fn hello_key(peer: &str) -> String {
    format!("said by {peer}")
}

/// Key of the unfinished transfers with a peer.
pub fn transfers(peer: &str) -> String {
    format!("transfers with {peer}")
}

/// Key that exists if a stream contains reverts.
pub fn has_reverts(stream: StreamId) -> String {
    format!("reverting {stream}")
}

/// Time between the arrival of an order to forget and the destruction of the content, in milliseconds.
pub const FORGET_AFTER: &str = "forget after";
/// Time since which the store has carried out the orders that it holds.
pub const FORGETS_SINCE: &str = "forgets since";
/// Start of the keys of the orders' records.
pub const ORDERS: &str = "order ";
/// Start of the keys of events that came shortened without an order.
pub const UNEXPLAINED: &str = "unexplained ";

/// Start of the key of an order's record, which ends with its site.
pub fn order(stream: StreamId, id: &Uuid) -> String {
    format!("{ORDERS}{stream} {id}")
}

/// Key of the ids of the orders that name an id.
pub fn naming(stream: StreamId, id: &Uuid) -> String {
    format!("naming {stream} {id}")
}

/// Key of a forgotten event as it was.
pub fn original(dot: &Dot) -> String {
    format!("original {dot}")
}

/// Key of the dot of an event that came shortened without an order.
pub fn unexplained(stream: StreamId, id: &Uuid) -> String {
    format!("{UNEXPLAINED}{stream} {id}")
}

/// Key of the note of a view's contested key; without a key, the start of all of them.
pub fn contested(view: u32, key: &[u8]) -> String {
    let digits: String = key.iter().map(|byte| format!("{byte:02x}")).collect();
    format!("contested {view} {digits}")
}

/// Key of the time of the last review of a view's contested keys. It exists once all of them are noted.
pub fn reviewed(view: u32) -> String {
    format!("reviewed {view}")
}

/// Key of the notes of the events that a view ignores.
pub fn ignored(view: u32) -> String {
    format!("ignored {view}")
}

/// Key of the result of the last walk of the self-check through a view.
pub fn walked(view: u32) -> String {
    format!("walked {view}")
}

/// Key of the data of the last definition of a shared view that was carried out here.
pub fn settled(view: &str) -> String {
    format!("shared view {view}")
}

/// Key of the note that parcels were addressed to an invited peer.
pub fn invited(peer: &str) -> String {
    format!("invited {peer}")
}

/// Start of the keys of the consumers whose work may have come back.
pub const RETURNED_WORK: &str = "returned work ";

/// Key of a note about the keys of sites.
pub fn trust(name: &str) -> String {
    format!("trust {name}")
}

/// Key of the proofs of a block of a lane.
pub fn proofs(lane: &LaneKey, block: u64) -> String {
    format!("proofs {} {block:09x}", BASE64_NOPAD.encode(&lane_bytes(lane)))
}

/// Start of the keys of the holes of a stream, or of all holes.
pub fn holes(stream: Option<StreamId>) -> String {
    stream.map_or_else(|| "hole ".to_owned(), |stream| format!("hole {stream} "))
}

/// Start of the keys of the holes of a lane.
pub fn lane_holes(lane: &LaneKey) -> String {
    format!("{}{} {:016x} ", holes(Some(lane.stream)), lane.site, lane.lane.to_bits())
}

/// Key of the hole before an anchor.
pub fn hole(&Dot { site, stream, lane, seq }: &Dot) -> String {
    format!("{}{seq:016x}", lane_holes(&LaneKey { site, stream, lane }))
}

/// Key of the stamp from which views show the events of a stream.
pub fn since(stream: StreamId) -> String {
    format!("since {stream}")
}

/// Key of an [entry](gundb_site::versions) with a number of dropped events.
pub fn dropped(stream: StreamId, entry: i64) -> String {
    format!("dropped {}", BASE64_NOPAD.encode(&[stream.0.as_bytes().as_slice(), &entry.to_be_bytes()].concat()))
}

/// Start of the keys of the members of a view's key; without a key, of all the view's members.
pub fn members(view: u32, key: &[u8]) -> String {
    format!("member {view} {}", HEXLOWER.encode(key))
}

/// Key that exists if `count(DISTINCT)` has counted a value for a view's key.
pub fn member(view: u32, key: &[u8], member: &Uuid) -> String {
    format!("{} {}", members(view, key), BASE64_NOPAD.encode(member.as_bytes()))
}

/// Key of the note that a row cannot be computed; without a key, the start of all of them.
pub fn failure(view: u32, key: &[u8]) -> String {
    format!("failure {view} {}", HEXLOWER.encode(key))
}

/// Key of an [entry](gundb_site::kept) of kept state.
pub fn kept(name: &str) -> String {
    format!("kept {name}")
}
