//! Keys and revocations as people see them: `gundb.site`, `gundb.revocation` and the health check `keys`.

use crate::error::Result;
use crate::monitoring::{ensure_readable, finding_row};
use crate::pg::call::ret;
use crate::pg::datum;
use crate::replication::keyring::Keys;
use crate::replication::peer::Options;
use crate::{catalog, sql_function};
use gundb_core::SiteId;
use gundb_core::health::Finding;
use gundb_transport::url::PeerUrl;
use gundb_trust::Keyring;
use gundb_trust::{Tool, revocation};
use std::collections::{BTreeMap, BTreeSet};

/// Opens the keyring, or raises an error that says who locks it.
fn open() -> Result<Keys> {
    ensure_readable(catalog::SITE_NAME_TABLES)?;
    ensure_readable(&["trust_note", "storage_key"])?;
    Keys::open()
}

/// Returns the sites that are retired or revoked.
pub fn gone_sites() -> Result<BTreeSet<SiteId>> {
    let keys = open()?;
    revocation::gone(&keys, keys.retired()?)
}

sql_function! {
    /// `known_sites()`
    fn gundb_known_sites(call) {
        let (rows, keys) = (call.rows(), gundb_trust::known_keys(&open()?)?);
        let names: BTreeMap<_, _> = catalog::site_names(None)?.into_iter().map(|named| (named.site, named.name)).collect();
        for site in names.keys().chain(keys.keys()).collect::<BTreeSet<_>>() {
            let fingerprint = keys.get(site).map(|key| ret::text(&key.fingerprint().to_string()));
            rows.push(&[Some(ret::uuid(site.0.as_bytes())), names.get(site).map(|name| ret::text(name)), fingerprint]);
        }
        Ok(rows.done())
    }
}

sql_function! {
    /// `revocations()`
    fn gundb_revocations(call) {
        let (rows, keys) = (call.rows(), open()?);
        for listed in revocation::list(&keys, &keys.retired()?)? {
            let [name, revoked_by] = [&listed.name, &listed.revoked_by].map(|name| ret::text(name));
            let (site, not_heard) = (ret::uuid(listed.site.0.as_bytes()), datum::text_array(&listed.not_heard));
            rows.push(&[site, name, revoked_by, ret::hlc(listed.revoked), ret::bool(listed.counts), not_heard].map(Some));
        }
        Ok(rows.done())
    }
}

sql_function! {
    /// `judge_keys()`
    fn gundb_judge_keys(call) { finding_row(call, &check()?) }
}

/// Runs the health check `keys`.
pub fn check() -> Result<Finding> {
    ensure_readable(&["peer", "invitation", "left_stream"])?;
    let (keys, mut couriers) = (open()?, Vec::new());
    for peer in catalog::peers()? {
        if !peer.is_paused && PeerUrl::parse(&peer.url).is_ok_and(|url| !url.is_session()) {
            couriers.push((peer.name, Options::parse(&peer.options)?.key));
        }
    }
    gundb_trust::finding(&keys, &couriers, &keys.retired()?, Tool::Sql)
}
