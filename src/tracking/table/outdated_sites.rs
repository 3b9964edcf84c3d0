//! The sites that are gone, and those that track tables and still run a version before 0.6.0.

use crate::catalog::{self, own_sites};
use crate::error::Result;
use crate::replication::keyring;
use gundb_core::SiteId;
use std::collections::BTreeSet;

/// Returns the sites that are retired or revoked.
pub fn gone_sites() -> Result<BTreeSet<SiteId>> {
    keyring::read(|keys| gundb_trust::revocation::gone(keys, gundb_trust::Keyring::retired(keys)?))
}

/// Returns the names of the outdated sites.
pub fn sites() -> Result<Vec<String>> {
    let outdated = catalog::outdated_sites()?;
    if outdated.is_empty() {
        return Ok(Vec::new());
    }
    let silent = &gone_sites()? | &own_sites()?;
    let sites = catalog::tracking_sites()?.into_iter().filter(|site| outdated.contains(site) && !silent.contains(site));
    sites.map(|site| catalog::name_of_site(&site)).collect()
}
