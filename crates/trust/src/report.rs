//! Signatures of reports, which other sites pass on.

use crate::credentials::Purpose;
use crate::{Key, OwnKeys};

/// Returns the credentials for an encoded report of this site.
pub fn sign(own: &OwnKeys, report: &[u8]) -> Vec<u8> {
    Purpose::Report.sign(own, blake3::hash(report).as_bytes(), None, false)
}

/// Returns the key that has signed an encoded report; None if the signature is not valid.
pub fn signer(report: &[u8], credentials: &[u8]) -> Option<Key> {
    Purpose::Report.verify(credentials, blake3::hash(report).as_bytes()).ok()?.key
}
