//! Parts of messages by which the program recognises them. A warning reaches it as text, without a code.
//!
//! Invariant: the writer and the reader of a message both use its constant. The program also talks to earlier versions
//! of the extension, so a constant keeps its text.

/// In the warning that an invitation has the name of a known site.
pub const ADMITTED_ALREADY: &str = "is admitted already";
/// In the warning that a peer's filter has no limit on scopes.
pub const GETS_ALL_SCOPES: &str = "gets ALL scopes";
/// In the hints about a retention that would shrink a view.
pub const ADD_SHRINK_VIEWS: &str = "add shrink_views => true";
/// Beside [`ADD_SHRINK_VIEWS`].
pub const CALL_KEEP_VIEW: &str = "call gundb.keep_view";

/// Start of the forecast for a table whose name suggests that it is local.
pub const SKIP_IT: &str = "skip it";
/// Start of the forecast for an integer key without a default.
pub const NO_SEQUENCE: &str = "no sequence feeds";
/// Start of the forecast for a unique constraint.
pub const IN_A_CLASH: &str = "in a clash";
/// In that forecast, before the quoted name of a column.
pub const GETS_NULL_IN: &str = "gets NULL in";
/// In the forecasts about blocks of keys.
pub const BLOCKS: &str = "blocks";

/// In the warning that a view reads the old and the new path of a value.
pub const AN_UPCAST: &str = "an upcast";
/// In the warning that a view reads a path which its types lack.
pub const NO_SCHEMA: &str = "no schema";
/// In the warning that a view's query names a tracked table.
pub const TRACKED_TABLE: &str = "tracked table";
/// In the warning that a definition of an untrusted site is ignored.
pub const ACCEPT_OWN: &str = "accept = own";

/// Start of a process's text in `pg_stat_activity`, while that tells the progress of long work.
pub const IN_PROGRESS: &str = "gundb: in progress: ";
