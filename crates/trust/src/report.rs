//! Signatures of reports, which other sites pass on.

use gundb_core::SiteId;

use crate::credentials::{Purpose, sign_report};
use crate::{Key, OwnKeys};

/// Returns the credentials for an encoded report of this site.
pub fn sign(own: &OwnKeys, report: &[u8]) -> Vec<u8> {
    sign_report(own, blake3::hash(report).as_bytes())
}

/// Returns the key that has signed an encoded report of a site, and the earlier keys that vouch for it. Returns None if
/// the signature is not valid.
pub fn signers(site: SiteId, report: &[u8], credentials: &[u8]) -> Option<Vec<Key>> {
    let proof = Purpose::Report.verify(credentials, blake3::hash(report).as_bytes()).ok()?.proof(site).ok()??;
    Some([vec![proof.key], proof.predecessors].concat())
}
