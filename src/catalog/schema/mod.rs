//! A schema that travels: its steps, and the objects and roles that they concern.
//!
//! | file | contents |
//! |---|---|
//! | `entries` | the events of the stream `gundb_schema`, and the reports of sites about them |
//! | `facts` | the application's objects, as the steps of a schema see them |
//! | `lists` | the tables in which frameworks list the migrations that have run |
//! | `notes` | the notes in `gundb.schema_note`: whom this site follows, and how far it has got |
//! | `objects` | the facts about all objects that steps can carry |
//! | `roles` | the roles that may make the steps of a schema, and run them |
//! | `step_rows` | the statements by which a follower fits the rows of its tables to a step |

pub(super) mod entries;
pub(super) mod facts;
pub(super) mod lists;
pub(super) mod notes;
pub(super) mod objects;
pub(super) mod roles;
pub(super) mod step_rows;

pub use entries::*;
pub use facts::*;
pub use lists::*;
pub use notes::*;
pub use objects::*;
pub use roles::*;
pub use step_rows::*;
