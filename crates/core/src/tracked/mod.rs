//! Tracked tables: ordinary tables whose changes are events, and whose rows every site derives from these events.
//!
//! Invariant: a row is a function of the events with its key. Types, member names and ids never change, since sites
//! exchange them.
//!
//! | file | contents |
//! |---|---|
//! | `change` | an event, read as a change of a row |
//! | `history` | the changes of one key |
//! | `row` | the row that they give |
//! | `overwrite` | writes that replace a CRDT value |
//! | `conflict` | writes that lost |
//! | `overlap` | transactions that one server would have ordered |
//! | `loss` | conflicts of which a person must be told |
//! | `moves` | rows that change their key or scope |
//! | `breach` | rows that break a declared rule, and are accepted |
//! | `clash` | two rows with one unique value: which gives way, and how |
//! | `clash_round` | the clashes of a table, one after the other |
//! | `renumbering`, `twins` | the column that gets a new number in a clash; rows of which one can go without a loss |
//! | `cut` | cuts of the history, and the rows that they carry |
//! | `carry` | the carried row of a key; the changes that count under a cut |
//! | `slip` | slips in events that no table has written |
//! | `draws` | the sequences that a default reaches |
//! | `layout` | the columns of each site, and their first values |
//! | `unique` | the unique constraints of each site |
//! | `stage` | the columns of a table that joins |
//! | `lineage` | sites that share a table, and those that began it apart |
//! | `key_blocks` | the share of each site in the values of a sequence |
//! | `key_entries` | the entries that count in the ledger of those shares |
//! | `own_keys` | the keys that a site's sequence may give now |
//! | `numbering` | the number of each site, and the keys and ranges that follow from it |
//! | `old_stream`, `holdover` | a table gains scopes: the scope of a former row, and of an event that arrives later |
//! | `names` | guesses from the names of tables and columns |
//! | `size` | the disk and WAL that the first events of a table take |
//! | `options` | the options of a table |
//! | `schema` | the site that begins the tables of a schema, and the step for each table |

mod breach;
mod carry;
mod change;
mod clash;
pub mod clash_round;
mod conflict;
mod cut;
pub mod draws;
mod history;
pub mod holdover;
pub mod key_blocks;
pub mod key_entries;
mod layout;
mod lineage;
mod loss;
mod moves;
pub mod names;
pub mod numbering;
pub mod old_stream;
pub mod options;
mod overlap;
mod overwrite;
pub mod own_keys;
pub mod renumbering;
mod row;
pub mod schema;
pub mod scope;
pub mod size;
mod slip;
mod stage;
pub mod twins;
mod unique;

pub use breach::Breaches;
pub use carry::Carry;
pub use change::{Action, Change, Clash, Write};
pub use clash::{Claim, Concession, FirstStep, Settlement, UniqueColumn, tied_groups};
pub use conflict::{ConflictKind, RowConflict};
pub use cut::{Carried, Cut};
pub use history::{History, Patch, informed_patches, patches_of_insert};
pub use layout::{FirstValues, Layout, Layouts};
pub use lineage::{Lineage, Membership};
pub use loss::{Doubt, Loss, is_named_like_amount};
pub use moves::{Departure, other_half, paired_ids};
pub use overlap::{Weight, is_named_like_last_write, is_time_of_writing};
pub use overwrite::Overwrite;
pub use row::{Cell, Row, merge_crdts, number};
pub use slip::ignored_part;
pub use stage::{Joiner, Stage};
pub use unique::UniqueConstraint;

use uuid::Uuid;

use crate::definitions::DefinitionType;
use crate::id::StreamId;

/// Type of the event of a new row. Its data is the whole row.
pub const INSERTED: &str = "Inserted";
/// Type of the event of a changed row. Its data is the columns that changed, and those tied to them.
pub const UPDATED: &str = "Updated";
/// Type of the event of a deleted row. Its data is empty.
pub const DELETED: &str = "Deleted";
/// Type of the event by which a write gives up a unique value. It counts in the place of that write. Its data is the
/// replaced values; its meta has a [`CLASH`].
pub const YIELDED: &str = "gundb.Yielded";
/// Type of the event that stands for a row's events before a [`Cut`]. Its data is the row; its meta has [`CARRIES`].
pub const CARRIED: &str = "gundb.Carried";
/// Key of all those definitions, so that an index finds them.
pub const SCOPES_KEY: &str = DefinitionType::ScopesListed.key_prefix();

/// Member of an event's data: an object with the amounts that it adds to columns.
pub const ADD: &str = "gundb.add";
/// Member of the meta of an update or delete, its *mark*: its transaction has inserted rows or added to sums.
pub const ACT: &str = "gundb.act";
/// Member of the meta of a carried row: a [`Carried`].
pub const CARRIES: &str = "gundb.carries";
/// Member of the meta of an event that settles a [`Clash`].
pub const CLASH: &str = "gundb.clash";
/// Member of the meta of an update without values: its author accepts the conflicts of the row that it has seen.
pub const CLOSES: &str = "gundb.closes";
/// Member of an event's meta: the stamp from which on its author's row lacked events that the site held.
pub const LATE: &str = "gundb.late";
/// Member of an event's meta: the clock of events that arrived in its own transaction, which its epoch does not cover.
pub const SEEN: &str = "gundb.seen";
/// Member of the meta of an insert by which a row changes its key: the former key.
pub const WAS: &str = "gundb.was";
/// Member of the meta of a delete by which a row changes its key: the new key.
pub const BECAME: &str = "gundb.became";
/// Member of the meta of a delete by which a row moves to another scope.
pub const MOVED: &str = "gundb.moved";
/// Member of the meta of both events of a move: their ids [differ only in the last bit](other_half).
pub const PAIRED: &str = "gundb.paired";
/// Member of an event's meta: the number of the step of the schema in whose transaction it was written.
pub const STEP: &str = "gundb.step";
/// Member of the meta of an update without values: the [`Doubt`] that a step has about the row.
pub const DOUBT: &str = "gundb.doubt";
/// Member of the meta of an event that was copied into a scope: the site that wrote the original.
pub const AUTHOR: &str = "gundb.author";

/// Namespace of the ids of rows that a table had before it was tracked: `uuid_v5(NAMESPACE_URL, 'gundb:row')`. Part of
/// the format: it never changes.
pub const ROW_NAMESPACE: Uuid = Uuid::from_u128(0x07c2d7fc_2060_59d7_873c_968f38e26441);

/// Returns the id of the event of a row that a table had before it was tracked, from the event's data. Two sites that
/// had the same row give it the same event, so its sums count once.
pub fn row_id(stream: StreamId, data: &str) -> Uuid {
    Uuid::new_v5(&ROW_NAMESPACE, &[stream.0.as_bytes(), data.as_bytes()].concat())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_id_of_a_row_never_changes() {
        let id = row_id(StreamId(Uuid::from_u128(1)), "42");
        assert_eq!(id.to_string(), "6eabd1db-737a-5bfc-8a5e-da95cb7544e2");
    }
}
