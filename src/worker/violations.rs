//! Protocol violations of peers. A single one may be an accident; a peer that commits them in several sessions in a row
//! is paused.
//!
//! Must hold: a fork is not a violation. The sender may itself have received it, and events that do not depend on the
//! fork still flow.

use crate::catalog;
use crate::error::Result;
use crate::replication;
use crate::state::shared::DatabaseSlot;
use crate::worker::transaction::transaction;
use gundb_core::apply::Problem;
use gundb_transport::supervisor::VIOLATIONS_MAX;
use pgrx::pg_sys::Oid;
use uuid::Uuid;

/// Records violations of peers that connect to this site, and the errors that have ended their sessions. Their own
/// transactions cannot, because they are rolled back.
pub fn note(mine: &DatabaseSlot) -> Result<()> {
    for ((role, site, why), pid) in mine.take_failures().into_iter() {
        let site = Uuid::from_bytes(site).to_string();
        transaction(|| catalog::record_failure(&site, &catalog::role_name(role.into())?, pid, &why.text()))?;
    }
    for (role, site, why) in mine.take_violations().into_iter() {
        let (site, why) = (Uuid::from_bytes(site).to_string(), why.text());
        transaction(|| match Oid::from(role) {
            Oid::INVALID => note_served(&site, &why),
            role => catalog::record_violation(&site, &catalog::role_name(role)?, &why, VIOLATIONS_MAX as i32),
        })?;
    }
    Ok(())
}

/// Records a violation of a peer with which `gundb run` holds a session for this site.
fn note_served(site: &str, why: &str) -> Result<()> {
    let Some(peer) = catalog::served_peer_of(site)? else { return Ok(()) };
    catalog::record_violation(&peer, "", why, VIOLATIONS_MAX as i32)?;
    match catalog::take_pause_of(&peer)? {
        Some(reason) => replication::pause(&peer, &reason),
        None => Ok(()),
    }
}

/// Returns whether the peer should have refused the event itself.
pub fn is_one(problem: &Problem) -> bool {
    matches!(problem, Problem::Malformed(_))
}
