//! The streams that this site's links carry, as far as it knows.

use crate::error::Result;
use crate::replication::keyring;
use crate::{catalog, monitoring};
use gundb_core::sync::filter::Filter;
use gundb_trust::{Keyring, Terms, revocation, rights};
use std::time::Duration;

/// Time after which a write looks at the peers' own filters again. They come with a hello, which tells no session.
pub const CHECK_EVERY: Duration = Duration::from_secs(10);

/// Returns true if this site has links, and one end of each is known to leave a stream out.
pub fn is_sent_to_nobody(stream: &str) -> Result<bool> {
    all().map(|links| !links.is_empty() && !links.iter().any(|link| link.sends(stream)))
}

/// Returns no links if they cannot be read now.
pub fn all() -> Result<Vec<catalog::LinkFilters>> {
    let is_readable = catalog::keeps_contacts()? && monitoring::why_unreadable(catalog::PEERS.tables)?.is_none();
    if is_readable { catalog::link_filters() } else { Ok(Vec::new()) }
}

/// Returns the links that will carry events from now on: without those of revoked sites, and with one for each code
/// that may still be used.
pub fn expected() -> Result<Vec<catalog::LinkFilters>> {
    let mut links = all()?;
    if !catalog::keeps_keys()? {
        return Ok(links);
    }
    let gone = keyring::read(|keys| revocation::gone(keys, keys.retired()?))?;
    links.retain(|link| link.site.is_none_or(|site| !gone.contains(&site)));
    for name in catalog::invited_by_line()? {
        let Some(Terms { name, push, pull, .. }) = keyring::read(|keys| rights::open_terms(keys, &name))? else {
            continue;
        };
        let [inward, outward] = [push, pull].map(|patterns| vec![Filter::parse(&patterns).unwrap_or_default()]);
        links.push(catalog::LinkFilters { peer: name, outward, inward, ..Default::default() });
    }
    Ok(links)
}
