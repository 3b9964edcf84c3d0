//! A tracked table gains scopes while its sites go on writing. Its own stream is then its *old stream*.
//!
//! Must hold: the rows of a site follow either the old stream or the scopes, and change over in one transaction. Each
//! write in the old stream is part of a first row in a scope, or is copied there under its own id, or is listed.
//!
//! | file | contents |
//! |---|---|
//! | `switch` | the hub's declaration, and each site's change to the scopes |
//! | `first_rows`, `placement` | the rows with which the scopes begin; the scope for a row |
//! | `holdovers`, `search` | copies of the events that those rows lack; the scopes that have an event |
//! | `leftovers` | children of a former row, whose key a stranger has now |
//! | `old_stream` | `drop_stream` and `revert` for an old stream |
//! | `health` | sites, links and readers that still use the old stream |

mod first_rows;
pub mod health;
mod holdovers;
mod leftovers;
pub mod old_stream;
mod placement;
pub mod search;
pub mod switch;
