//! Secret keys, public keys and fingerprints.
//!
//! A site has one Ed25519 key. Its X25519 key, which opens parcels, is the same scalar on the equivalent curve, as with
//! the SSH keys that `age` accepts. So 32 bytes are all that anybody needs to know of a site.
//!
//! Invariant: a secret key is printed only by [`Secret::reveal`].

use std::fmt;
use std::str::FromStr;

use curve25519_dalek::{MontgomeryPoint, edwards::CompressedEdwardsY};
use data_encoding::{HEXLOWER, HEXLOWER_PERMISSIVE};
use ed25519_dalek::{Signature, Signer, SigningKey, Verifier, VerifyingKey};
use serde::{Deserialize, Serialize};
use zeroize::{Zeroize, Zeroizing};

use crate::Denial;

pub(crate) const SIGNATURE_BYTES: usize = 64;

/// A secret key. Its memory is wiped when it is dropped.
#[derive(Clone, PartialEq, Eq)]
pub struct Secret(pub(crate) [u8; 32]);

/// A public key. As text it has 64 hexadecimal digits.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(into = "String", try_from = "String")]
pub struct Key(pub [u8; 32]);

/// The hash of a public key. As text it has 32 hexadecimal digits.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(into = "String", try_from = "String")]
pub struct Fingerprint(pub [u8; 16]);

/// The key that a peer must have.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(try_from = "String")]
pub enum Expected {
    /// The key itself, for which parcels can be sealed at once.
    Key(Key),
    /// Its fingerprint.
    Fingerprint(Fingerprint),
}

impl Secret {
    /// Returns the key for 32 random bytes.
    pub fn new(random: [u8; 32]) -> Secret {
        Secret(random)
    }

    /// Returns the secret bytes.
    pub fn reveal(&self) -> [u8; 32] {
        self.0
    }

    /// Returns the public key.
    pub fn key(&self) -> Key {
        Key(self.pair().verifying_key().to_bytes())
    }

    /// Returns the secret X25519 key.
    pub fn opener(&self) -> [u8; 32] {
        let hash = ring::digest::digest(&ring::digest::SHA512, &self.0);
        hash.as_ref().first_chunk().copied().unwrap_or_default()
    }

    pub(crate) fn sign(&self, message: &[u8]) -> Vec<u8> {
        self.pair().sign(message).to_bytes().to_vec()
    }

    pub(crate) fn pair(&self) -> SigningKey {
        SigningKey::from_bytes(&self.0)
    }
}

impl Drop for Secret {
    fn drop(&mut self) {
        self.0.zeroize();
    }
}

impl Key {
    /// Returns the fingerprint.
    pub fn fingerprint(&self) -> Fingerprint {
        Fingerprint(blake3::derive_key("gundb fingerprint", &self.0).first_chunk().copied().unwrap_or_default())
    }

    /// Returns the public X25519 key; None if these bytes are not a usable key.
    pub fn recipient(&self) -> Option<[u8; 32]> {
        let point = CompressedEdwardsY(self.0).decompress().filter(|point| !point.is_small_order())?;
        Some(point.to_montgomery().to_bytes())
    }

    pub(crate) fn verifies(&self, message: &[u8], signature: &[u8]) -> bool {
        let key = VerifyingKey::from_bytes(&self.0).ok().filter(|key| !key.is_weak());
        key.zip(Signature::from_slice(signature).ok())
            .is_some_and(|(key, signature)| key.verify(message, &signature).is_ok())
    }
}

impl Expected {
    /// Returns true if this is the key.
    pub fn matches(&self, key: &Key) -> bool {
        self.fingerprint() == key.fingerprint()
    }

    /// Returns the fingerprint.
    pub fn fingerprint(&self) -> Fingerprint {
        match self {
            Expected::Key(key) => key.fingerprint(),
            Expected::Fingerprint(fingerprint) => *fingerprint,
        }
    }
}

/// Returns the public X25519 key of a secret one.
pub(crate) fn share_of(secret: [u8; 32]) -> [u8; 32] {
    MontgomeryPoint::mul_base_clamped(secret).to_bytes()
}

/// Returns the secret that two X25519 keys share; None if the public one has a low order, so that anybody knows it.
pub(crate) fn agree(secret: [u8; 32], share: [u8; 32]) -> Option<[u8; 32]> {
    Some(MontgomeryPoint(share).mul_clamped(secret).to_bytes()).filter(|shared| *shared != [0; 32])
}

pub(crate) fn hex<const N: usize>(text: &str) -> Option<[u8; N]> {
    Zeroizing::new(HEXLOWER_PERMISSIVE.decode(text.trim().as_bytes()).ok()?).as_slice().try_into().ok()
}

fn invalid_key() -> Denial {
    Denial::invalid("invalid key: expected a key of 64 hexadecimal digits, or a fingerprint of 32")
        .hint("At the other site, \"gundb key\" or SELECT gundb.site_key(); prints it.")
}

impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Secret(…)")
    }
}

impl fmt::Display for Key {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&HEXLOWER.encode(&self.0))
    }
}

impl fmt::Display for Fingerprint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&HEXLOWER.encode(&self.0))
    }
}

impl fmt::Display for Expected {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Expected::Key(key) => key.fmt(f),
            Expected::Fingerprint(fingerprint) => fingerprint.fmt(f),
        }
    }
}

impl FromStr for Key {
    type Err = Denial;

    fn from_str(text: &str) -> Result<Key, Denial> {
        hex(text).map(Key).ok_or_else(invalid_key)
    }
}

impl FromStr for Fingerprint {
    type Err = Denial;

    fn from_str(text: &str) -> Result<Fingerprint, Denial> {
        hex(text).map(Fingerprint).ok_or_else(invalid_key)
    }
}

impl FromStr for Expected {
    type Err = Denial;

    fn from_str(text: &str) -> Result<Expected, Denial> {
        match text.parse::<Key>() {
            Ok(key) if key.recipient().is_none() => Err(Denial::invalid("invalid key: it is mistyped")),
            Ok(key) => Ok(Expected::Key(key)),
            Err(_) => text.parse().map(Expected::Fingerprint),
        }
    }
}

macro_rules! as_string {
    ($($name:ty),*) => {$(
        impl From<$name> for String {
            fn from(value: $name) -> String {
                value.to_string()
            }
        }

        impl TryFrom<String> for $name {
            type Error = Denial;

            fn try_from(text: String) -> Result<$name, Denial> {
                text.parse()
            }
        }
    )*};
}

as_string!(Key, Fingerprint, Expected);
