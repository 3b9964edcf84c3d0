//! Signed events: their proofs, and the keys that count for their authors. `gundb_replication::signatures` applies both
//! to bundles.
//!
//! | module | contents |
//! |---|---|
//! | `proof` | the second hash along a lane, and its signature |
//! | `declaration` | a site's statement of its keys and of its unsigned history |
//! | `author` | this site's note about the signatures of one site |
//! | `policy` | the keys that count, and whether signatures are required |
//! | `announcement` | the part of a hello that concerns signatures |
//! | [`steps`] | the signature that lets SQL of a site run at its followers |
//! | `health` | findings for the health check `keys` |

mod announcement;
mod author;
mod declaration;
pub(crate) mod health;
pub(crate) mod policy;
mod proof;
pub mod steps;

pub use announcement::Announcement;
pub use author::{Author, Gap};
pub use declaration::{
    History, SigningKey, declaration_id, has_lost_secret, has_secret, signing_key, stored_signing_key,
};
pub use health::peer_name;
pub use policy::{accept_key, are_required, first_inviter, new_hellos, set_required};
pub use proof::{BLOCK, Hash, LaneProof, Leaf, START, block_of, context, lane_of, outline_hash};
