//! Events that go: orders to forget, retention and cuts.
//!
//! | file | contents |
//! |---|---|
//! | `cuts` | the cuts of tracked tables that this site follows |
//! | `forgotten` | the tables of orders to forget |
//! | `noted_references` | the values of forgotten rows that foreign keys refer to |
//! | `retention` | holes in lanes, the windows of views, and the deleting of old events |

pub(super) mod cuts;
pub(super) mod forgotten;
pub(super) mod noted_references;
pub(super) mod retention;

pub use cuts::*;
pub use forgotten::*;
pub use noted_references::*;
pub use retention::*;
