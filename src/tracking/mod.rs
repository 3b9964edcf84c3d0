//! Tracked tables: ordinary tables whose changes are events, and which show the events of all sites.
//!
//! Must hold: after each commit, a row of the table is what its events and the first values give, or it is listed as
//! late, or the column is stale. [`gundb_core::tracked`] says what events give.
//!
//! | file | contents |
//! |---|---|
//! | `table`, `column`, `key`, `constraints` | a tracked table as a backend knows it |
//! | `declarations` | statements of all sites about it |
//! | `capture`, `row_change` | the trigger, and the writing of events; the checks and the note for one changed row |
//! | `commit`, `commit_trigger` | the two moments before commit at which that happens |
//! | `unfinished` | tables that a running statement is still changing |
//! | `changes` | changed rows, turned into events |
//! | `versions`, `rows` | versions of rows; all rows of a table |
//! | `content`, `told`, `pinned` | the text of values and keys, from rows and events; the settings behind it |
//! | `conversion` | the text of an event, read by another type than printed it |
//! | `concerned` | the tables that new definitions concern |
//! | `events`, `histories`, `recent` | events on their way into the stream; events read by key; only the last ones |
//! | `merge` | events, written into the table |
//! | `declare`, `refusal` | SQL functions that start and stop tracking; what they refuse |
//! | `schema` | all tables of a schema, by one call |
//! | `begin`, `join` | events for the rows of the first site, and of later ones |
//! | `blank`, `stage` | tables that have yet to join; the properties of their columns |
//! | `first`, `defaults` | the values of columns that no event speaks of; those that PostgreSQL gives |
//! | `reach` | changes that no peer takes |
//! | `upkeep` | work that follows from the declarations of other sites |
//! | `sync` | differences between a table and its history |
//! | `options` | interleaved keys, ranges, homes and rules |
//! | `keys`, `ledger`, `used_keys` | this site's keys of sequences; their ledger; those given out after a backup |
//! | `key_guard`, `setval` | guards of the key, and of the blocks of sequences |
//! | `clashes`, `closed`, `sums` | open clashes; conflicts in closed history; sums under a CHECK |
//! | `ddl`, `statement`, `migration` | migrations of the schema: what they may do, and the values that they give |
//! | `part`, `scopes` | a table's rows in one stream; the streams of scopes, their rights, and children |
//! | `partitions` | partitions that come and go; hidden ranges |
//! | `once`, `later` | migrations of data; the rows that a follower's script leaves alone |
//! | `undo`, `forget` | reverts, applied to the table; orders to forget a row |
//! | `untracked` | tables that are no longer tracked, and may have forgotten rows |
//! | `past`, `inspect` | earlier states; checks |
//! | `conflicts`, `overlaps` | writes that lost; transactions that overlap |
//! | `conflict_health`, `health` | the health checks `conflicts` and `tables` |
//! | `losses`, `loss_problems` | the conflicts of which health warns; its words for them |
//! | `orphans` | rows whose parent is missing |
//! | `moves` | rows that change their key, scope or partition |
//! | `outdated` | sites that are gone, or run an earlier version |
//! | `followers` | warnings and advice where a schema travels |
//! | `check`, `mend`, `lookup` | steps of the self-check; ending its differences; rows by key and by block |

mod begin;
pub mod blank;
pub mod capture;
mod changes;
pub mod check;
mod clashes;
pub mod closed;
pub mod column;
pub mod commit;
mod commit_trigger;
pub mod concerned;
pub mod conflict_health;
pub mod conflicts;
mod constraints;
mod content;
mod conversion;
pub mod ddl;
pub mod declarations;
pub mod declare;
mod defaults;
pub mod events;
mod first;
mod followers;
pub mod forget;
pub mod health;
pub mod histories;
pub mod inspect;
mod join;
mod key;
pub mod key_guard;
pub mod keys;
pub mod later;
mod ledger;
pub mod links;
mod lookup;
mod loss_problems;
mod losses;
pub mod mend;
pub mod merge;
mod migration;
pub mod moves;
mod once;
pub mod options;
pub mod orphans;
pub mod outdated;
mod overlaps;
pub mod part;
pub mod partitions;
pub mod past;
pub mod pinned;
mod reach;
mod recent;
pub mod refusal;
mod row_change;
mod rows;
pub mod schema;
pub mod scopes;
mod setval;
mod stage;
mod statement;
mod sums;
mod sync;
pub mod table;
mod told;
pub mod undo;
pub mod unfinished;
pub mod untracked;
pub mod upkeep;
pub mod used_keys;
mod versions;
