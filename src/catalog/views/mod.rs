//! Views: their definitions, tables and states.
//!
//! | file | contents |
//! |---|---|
//! | `columns` | columns of views' tables |
//! | `deferred_updates` | deferred view updates |
//! | `ignored` | `gundb.ignored_event`: the notes of events that a view or a tracked table ignores |
//! | `kept` | the entries of kept state |
//! | `keys` | the key of a view's table: its index, and the parts of statements that find rows by it |
//! | `notes` | data beside the state of a view's key |
//! | `records` | definitions of views, and the objects that depend on them |
//! | `reducers` | reducers: checks of their functions, and the dependency of a view on its reducer |
//! | `rows` | the tables of views |
//! | `shared` | shared views: their definitions, and what this site has done about each |
//! | `states` | data stored under a view's number |
//! | `upcasts` | upcasts: their definitions, and the record of those that each view was built with |

pub(super) mod columns;
pub(super) mod deferred_updates;
pub(super) mod ignored;
pub(super) mod kept;
pub(super) mod keys;
pub(super) mod notes;
pub(super) mod records;
pub(super) mod reducers;
pub(super) mod rows;
pub(super) mod shared;
pub(super) mod states;
pub(super) mod upcasts;

pub use columns::*;
pub use deferred_updates::*;
pub use ignored::*;
pub use kept::*;
pub use keys::*;
pub use notes::*;
pub use records::*;
pub use reducers::*;
pub use rows::*;
pub use shared::*;
pub use states::*;
pub use upcasts::*;
