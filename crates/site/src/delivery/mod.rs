//! The account of delivery: what is written at a site is known to be elsewhere, or somebody is told that it is not.
//!
//! The account compares the events that a site holds with the clocks and filters in its peers' last hellos. It needs
//! no list of causes. An own event is *unsent* until a peer has confirmed it. A change of a shared table is *stranded*
//! if no link toward the hub takes it.
//!
//! | file | contents |
//! |---|---|
//! | `link` | the links of a site, and those that lead toward a hub |
//! | `unsent` | the number and age of unsent events |
//! | `shared` | the streams that are shared tables or scopes, and their hubs |
//! | `changes` | counting the changes that are not reverted |
//! | `account` | stranded changes, and scopes that no peer sends |
//! | `notice` | the definition in which a relay tells other sites of them |
//! | `courier` | events that several syncs by courier have left unconfirmed |
//! | `returning` | the own events of a stream that was dropped, and is taken again |
//! | `health` | the problems, with their causes and remedies |

mod account;
mod changes;
pub mod courier;
mod health;
mod link;
mod notice;
mod returning;
mod shared;
mod unsent;

pub use account::Account;
pub use changes::{ChangeCounts, count_changes};
pub use link::{PeerLink, Peers, Upstream};
pub use notice::publish;
pub use returning::end_run_if_needed;
pub use unsent::{Unsent, kept_here, unsent};
