//! Tells sessions and other sites of revocations, and finds the revoked events of the sites that this one has revoked.
//!
//! Invariant: sessions learn of a revocation even while the site cannot append.

use gundb_trust::{Change, Keyring, revocation, revoked_events, rights};

use crate::Backend;

/// The revocations as a site has last read them.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Revocations {
    /// Number of admissions, revocations and answers to them.
    pub definitions: usize,
    /// True if this site has revoked another, so that new events need a [`review`].
    pub has_revoked: bool,
    /// True if something must wait until the site can append.
    pub is_unfinished: bool,
}

/// Reads the revocations, and tells other sites which of them count here. Restores changes of rights that
/// have come back. `known` is the last number of definitions.
pub fn read<B: Backend>(site: &mut B, known: usize) -> Result<Revocations, B::Error> {
    let definitions = site.in_snapshot(|| site.keys()?.definitions())?;
    if definitions.len() != known {
        site.review_sessions()?;
    }
    let found = Revocations { definitions: definitions.len(), ..Revocations::default() };
    if !definitions.iter().any(|event| revocation::is_revocation(event) || rights::is_change(event)) {
        return Ok(found);
    }
    if site.is_unconfirmed_copy()? {
        return Ok(Revocations { is_unfinished: true, ..found });
    }
    let (has_revoked, changes) = site.in_snapshot(|| {
        let keys = &*site.keys()?;
        Ok((revoked_events::needs_review(keys)?, [revocation::acknowledge(keys)?.1, rights::restore(keys)?.1].concat()))
    })?;
    site.change_keys(changes).map(|()| Revocations { has_revoked, ..found })
}

/// Returns the reverts that are due, in groups that each need a transaction. More may follow once they are made.
pub fn review<B: Backend>(site: &B) -> Result<Vec<Vec<Change>>, B::Error> {
    site.in_snapshot(|| revoked_events::review(&*site.keys()?))
}
