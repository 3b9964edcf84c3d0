//! The key exchange of releases 0.3.3 and 0.3.4, for peers that do not speak [TLS](crate::tls).
//!
//! Each hello has a fresh X25519 key, signed by the site's key; the answer also signs the offer. All later messages are
//! encrypted under the secret that these two share. So whoever replays a hello can neither read nor write, and a key
//! that is stolen later opens no recorded session. But a replayed hello counts as a sign of life, and an empty call or
//! answer is not authenticated.
//!
//! Invariant: the messages of a direction are opened in the order in which they were sealed, without a gap.

use std::fmt;

use gundb_core::bundle::{WireError, WireLimits, credentials_of, with_credentials};
use ring::aead::{Aad, LessSafeKey};

use crate::age::{aead_key, chunk_nonce};
use crate::credentials::{Purpose, sign_offer};
use crate::key::{agree, share_of};
use crate::{Denial, OwnKeys, Secret, Signer};

/// A hello that waits for its answer.
#[derive(Debug)]
pub struct Offer {
    ephemeral: Secret,
    hash: [u8; 32],
}

/// The keys of one session, at one end.
pub struct SecureChannel {
    secret: Secret,
    sending: (LessSafeKey, usize),
    receiving: (LessSafeKey, usize),
}

/// Signs the hello of the site that dials. A peer that speaks TLS answers `client_hello` instead, if there is one.
pub fn offer(own: &OwnKeys, hello: &[u8], client_hello: Vec<u8>) -> Result<(Vec<u8>, Offer), Denial> {
    let share = share_of(own.random.0);
    let signed = with_credentials(hello, |digest| sign_offer(own, digest, share, client_hello))?;
    let offer = Offer { ephemeral: own.random.clone(), hash: blake3::hash(&signed).into() };
    Ok((signed, offer))
}

/// Verifies the hello of a site that dials. Returns None if its release has no keys.
pub fn verify_offer(hello: &[u8], limits: &WireLimits) -> Result<Option<Signer>, Denial> {
    credentials_of(hello, limits)?.map(|(digest, bytes)| Purpose::Offer.verify(&bytes, &digest)).transpose()
}

/// Signs the hello that answers a verified offer.
pub fn answer(own: &OwnKeys, offer: &[u8], signer: &Signer, hello: &[u8]) -> Result<(Vec<u8>, SecureChannel), Denial> {
    let (hash, share) = (blake3::hash(offer).into(), Some(share_of(own.random.0)));
    let signed = with_credentials(hello, |digest| Purpose::Answer(hash).sign(own, digest, share, true))?;
    let line = SecureChannel::new(shared(&own.random, signer, &hash, &signed)?, false);
    Ok((signed, line))
}

impl Offer {
    /// Verifies the answer. Returns None if the peer's release has no keys.
    pub fn answered(self, answer: &[u8], limits: &WireLimits) -> Result<Option<(Signer, SecureChannel)>, Denial> {
        let Some((digest, bytes)) = credentials_of(answer, limits)? else { return Ok(None) };
        let signer = Purpose::Answer(self.hash).verify(&bytes, &digest)?;
        let line = SecureChannel::new(shared(&self.ephemeral, &signer, &self.hash, answer)?, true);
        Ok(Some((signer, line)))
    }
}

fn shared(ephemeral: &Secret, other: &Signer, offer: &[u8; 32], answer: &[u8]) -> Result<Secret, Denial> {
    let agreed = other.ephemeral.and_then(|share| agree(ephemeral.0, share));
    let agreed = agreed.ok_or_else(|| Denial::damaged("the hello has no usable key for the session"))?;
    Ok(Secret(blake3::derive_key("gundb line", [agreed, *offer, blake3::hash(answer).into()].as_flattened())))
}

impl SecureChannel {
    /// Returns an end of the session with this secret, before its first message.
    pub fn new(secret: Secret, dials: bool) -> SecureChannel {
        let (calls, answers) = (aead_key(&secret.0, &[], b"calls"), aead_key(&secret.0, &[], b"answers"));
        let (sending, receiving) = if dials { (calls, answers) } else { (answers, calls) };
        SecureChannel { secret, sending: (sending, 0), receiving: (receiving, 0) }
    }

    /// Hands the session over to the process that carries its messages.
    pub fn into_secret(self) -> Secret {
        self.secret
    }

    /// Encrypts the next message.
    pub fn seal(&mut self, mut message: Vec<u8>) -> Vec<u8> {
        let (key, number) = &mut self.sending;
        *number += 1;
        // It fails only for hundreds of gigabytes, and the receiver then refuses the empty message.
        let sealed = key.seal_in_place_append_tag(chunk_nonce(*number, false), Aad::empty(), &mut message);
        sealed.map(|()| message).unwrap_or_default()
    }

    /// Decrypts the next message.
    pub fn open(&mut self, mut message: Vec<u8>) -> Result<Vec<u8>, WireError> {
        let (key, number) = &mut self.receiving;
        *number += 1;
        let opened = key.open_in_place(chunk_nonce(*number, false), Aad::empty(), &mut message);
        let length = opened.map_err(|_| WireError::Checksum)?.len();
        message.truncate(length);
        Ok(message)
    }
}

impl fmt::Debug for SecureChannel {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("SecureChannel(…)")
    }
}

// Name up to version 0.3.4.
#[doc(hidden)]
pub use SecureChannel as Line;
