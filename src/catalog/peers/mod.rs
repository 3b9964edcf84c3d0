//! Peers: their configuration and status, and their events that are not stored yet.
//!
//! | file | contents |
//! |---|---|
//! | `clocks` | the clocks that peers hold, in `gundb.peer_state` |
//! | `comparisons` | results of comparisons with peers, which the worker stores for the session that asked |
//! | `configuration` | the peers that this site dials, grants for those that dial it, and excluded streams |
//! | `contacts` | the last signs of life of peers, and when the next are expected |
//! | `early` | transactions of other sites with stamps in the future |
//! | `failover` | the things that a failover or a restore can make count twice |
//! | `inbox` | the bundle buffer `gundb.inbox`: received bundles that cannot be applied yet |
//! | `place` | the place from which this database last exchanged events |
//! | `reports` | reports of other sites, and the facts of this site's own |
//! | `secrets` | passwords of peers and the site's secret key |
//! | `signs_of_life` | updates of a peer's status that say no more than that it lives |
//! | `staged` | waiting and refused transactions of other sites |
//! | `states` | status of peers, recorded by the worker and by sessions |
//! | `transfers` | the unfinished transfers with each peer, in `gundb.transfer` |
//! | `trust` | notes about the keys of sites, invitations, and the roles that invitations make |

pub(super) mod clocks;
pub(super) mod comparisons;
pub(super) mod configuration;
pub(super) mod contacts;
pub(super) mod early;
pub(super) mod failover;
pub(super) mod inbox;
pub(super) mod place;
pub(super) mod reports;
pub(super) mod secrets;
pub(super) mod signs_of_life;
pub(super) mod staged;
pub(super) mod states;
pub(super) mod transfers;
pub(super) mod trust;

pub use comparisons::*;
pub use configuration::*;
pub use contacts::*;
pub use early::*;
pub use failover::*;
pub use inbox::*;
pub use place::*;
pub use reports::*;
pub use secrets::{
    conceal_statement, delete_peer_secrets, encrypt_secrets, lock_secrets, peer_secret, set_peer_secret,
    set_site_secrets, site_secrets,
};
pub use signs_of_life::*;
pub use staged::*;
pub use states::*;
pub use transfers::*;
pub use trust::*;
