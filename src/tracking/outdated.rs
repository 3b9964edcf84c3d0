//! The sites that track tables, and still run a version before 0.6.0.

use crate::catalog;
use crate::error::Result;
use crate::tracking::declarations::own_sites;
use crate::tracking::options::follow::gone_sites;
use gundb_core::report::{Report, is_before};

/// Returns their names. A site's version is known from its sessions with this one, and else from its report.
pub fn sites() -> Result<Vec<String>> {
    let mut software = catalog::peer_software()?;
    software.retain(|_, software| !software.is_empty());
    for held in if catalog::keeps_reports()? { catalog::reports(None)? } else { Vec::new() } {
        // Either may be the staler one, and no site goes back to an earlier version.
        let reported = Report::decode(&held.bytes).map(|report| report.software);
        software.extend(
            reported
                .filter(|it| !software.contains_key(&held.site) || !is_before(it, [0, 6, 0]))
                .map(|it| (held.site, it)),
        );
    }
    software.retain(|_, software| is_before(software, [0, 6, 0]));
    if software.is_empty() {
        return Ok(Vec::new());
    }
    let silent = &gone_sites()? | &own_sites()?;
    let sites =
        catalog::tracking_sites()?.into_iter().filter(|site| software.contains_key(site) && !silent.contains(site));
    sites.map(|site| catalog::name_of_site(&site)).collect()
}
