//! The streams that this site's links carry, as far as it knows.

use crate::error::Result;
use crate::{catalog, monitoring};
use gundb_core::stream_name::group_of;
use std::time::Duration;

/// Time after which a write looks at the peers' own filters again. They come with a hello, which tells no session.
pub const CHECK_EVERY: Duration = Duration::from_secs(10);

/// Returns true if this site has links, and one end of each is known to leave a stream out.
pub fn is_sent_to_nobody(stream: &str) -> Result<bool> {
    all().map(|links| !links.is_empty() && !links.iter().any(|link| link.sends(stream)))
}

/// Returns true if another site has a scope that no link of this site brings.
pub fn lacks_scopes() -> Result<bool> {
    let links = all()?;
    let mut scopes = catalog::known_streams()?.into_iter().filter(|name| group_of(name).is_some());
    Ok(scopes.any(|scope| !links.iter().any(|link| link.brings(&scope))))
}

/// Returns no links if they cannot be read now.
pub fn all() -> Result<Vec<catalog::LinkFilters>> {
    let is_readable =
        catalog::Feature::Contacts.is_installed() && monitoring::why_unreadable(catalog::PEERS.tables)?.is_none();
    if is_readable { catalog::link_filters() } else { Ok(Vec::new()) }
}
