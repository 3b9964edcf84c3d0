//! Streams: their tables, definitions and events, and the consumers that read them.
//!
//! | file | contents |
//! |---|---|
//! | `applied` | the statement that stores events of other sites, a whole delivery at a time |
//! | `consumers` | consumers: durable positions, each moved in the transaction of its caller |
//! | `ddl` | the tables of streams: creating, truncating, dropping and detaching them |
//! | `definers` | definers: the other sites whose definitions count here |
//! | `definitions` | definitions: events of the system stream |
//! | `names` | names of streams and sites, as users give and see them |
//! | `parked` | events that consumers have parked, and the facts by which consumers are judged overdue |
//! | `restamp` | statements that remove events with stamps in the future, and set the site's clock back |
//! | `runs` | runs of this site, the stored clock mark, and multi-stream transactions |
//! | `scope_names` | tells the names of scopes from those of other streams |
//! | `scopes` | scopes: their declarations, and the tables of their streams |
//! | `signatures` | the proofs of other sites' events, in `gundb.signature` |
//! | `spans` | transactions over several streams |
//! | `tables` | streams: their tables, locks, privileges and triggers |

pub(super) mod applied;
pub(super) mod consumers;
pub(super) mod ddl;
pub(super) mod definers;
pub(super) mod definitions;
pub(super) mod names;
pub(super) mod parked;
pub(super) mod restamp;
pub(super) mod runs;
pub(super) mod scope_names;
pub(super) mod scopes;
pub(super) mod signatures;
pub(super) mod spans;
pub(super) mod tables;

pub use applied::*;
pub use consumers::*;
pub use ddl::*;
pub use definers::*;
pub use definitions::*;
pub use names::*;
pub use parked::*;
pub use restamp::*;
pub use runs::*;
pub use scopes::*;
pub use signatures::*;
pub use spans::*;
pub use tables::*;
