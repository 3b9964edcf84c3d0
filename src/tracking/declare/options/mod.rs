//! The options by which an application keeps at several sites what one server gives for free.
//! [`gundb_core::tracked::options`] says which hold.
//!
//! | file | contents |
//! |---|---|
//! | `definitions` | options, confirmations and numbers of sites, in the system stream |
//! | `declare` | the options of a call: what is refused, and what is declared |
//! | `follow` | the work that follows from options at each site; giving out numbers |
//! | `health` | problems with options |

pub mod declare;
pub mod definitions;
pub mod follow;
pub mod health;
