//! Keys, invitations and revocations. [`gundb_trust`] decides; this module gives it the database.
//!
//! | file | contents |
//! |---|---|
//! | `keyring` | this database as the keyring, and the changes to it |
//! | `invitation` | `invite`, `join`, and this site's key |
//! | `revocation` | `revoke_site`, and the events of revoked sites |
//! | `lost` | events of this site that only others hold after a restore |
//! | `parcels` | sealed bundles, and the parcels of `gundb run` |
//! | `status` | `gundb.site`, `gundb.revocation` and the health check |

mod invitation;
pub mod keyring;
mod lost;
mod parcels;
mod revocation;
pub mod status;
