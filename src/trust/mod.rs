//! Keys, invitations and revocations. [`gundb_trust`] decides; this module has the SQL functions.
//!
//! | file | contents |
//! |---|---|
//! | `invitation` | `invite`, `join`, and this site's key |
//! | `revocation` | `revoke_site`, and the events of revoked sites |
//! | `scopes` | `grant_scope`, and the scopes that an invitation gives |
//! | `lost` | events and keys that a restore has lost |
//! | `parcels` | sealed bundles, and the parcels of `gundb run` |
//! | `status` | `gundb.site`, `gundb.revocation` and the health check |

mod invitation;
mod lost;
mod parcels;
mod revocation;
mod scopes;
pub mod status;
