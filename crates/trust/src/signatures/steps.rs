//! The signature within a dump or a step of a schema.
//!
//! An event's own signature would not do: a site signs whatever anybody has appended there, and others may take events
//! without one.

use std::collections::BTreeSet;

use data_encoding::BASE64;
use gundb_core::SiteId;

use super::{Author, policy};
use crate::register::Register;
use crate::{Decided, Denial, Key, Keyring, own_keys};

fn message(site: SiteId, head: &str) -> Vec<u8> {
    [b"gundb schema step\0", site.0.as_bytes().as_slice(), blake3::hash(head.as_bytes()).as_bytes()].concat()
}

/// Returns this site's signature of an entry's head.
pub fn sign<K: Keyring>(keyring: &K, head: &str) -> Decided<String, K> {
    let (keys, changes) = own_keys(keyring)?;
    let secret = keys.secret.as_ref().ok_or_else(Denial::lost_key)?;
    Ok((BASE64.encode(&secret.sign(&message(keyring.site(), head))), changes))
}

/// Returns the keys whose signatures count for a site.
pub fn keys<K: Keyring>(keyring: &K, site: SiteId) -> Result<BTreeSet<Key>, K::Error> {
    policy::vouched_keys(keyring, &Register::read(keyring)?, &Author::read(keyring, site)?)
}

/// Returns the one of these keys that has signed a head in a site's name.
pub fn signer(keys: &BTreeSet<Key>, site: SiteId, head: &str, signature: &str) -> Option<Key> {
    let signature = BASE64.decode(signature.as_bytes()).ok()?;
    let message = message(site, head);
    keys.iter().find(|key| key.verifies(&message, &signature)).copied()
}
