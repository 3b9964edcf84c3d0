//! Parcels: hellos and bundles that others carry.
//!
//! A sealed parcel is a frame around an [`age`] file for the receiver and the sender. `age` says nothing about the
//! sender, so inside are the sender's signature and the receiver's key. A parcel for a site whose key is unknown is
//! only signed, in a field that earlier releases skip.
//!
//! Invariant: nothing inside a sealed parcel is decompressed or decoded before its signature has been verified.

use gundb_core::bundle::{Frame, Kind, WireLimits, credentials_of, frame_sealed, sealed_file, with_credentials};
use zeroize::Zeroizing;

use crate::credentials::Purpose;
use crate::{Denial, Key, OwnKeys, Secret, Signer, age};

/// A parcel whose signature, if it has one, was verified.
#[derive(Debug)]
pub struct Opened {
    /// The framed hello or bundle.
    pub message: Vec<u8>,
    /// The sender; None if its release has no keys.
    pub signer: Option<Signer>,
    /// The key that the sender has sealed it for; None if it is in clear.
    pub receiver: Option<Key>,
}

/// Seals a framed hello or bundle. Consumes the keys, whose randomness must not seal a second parcel.
pub fn seal(own: OwnKeys, receiver: &Key, message: &[u8]) -> Result<Vec<u8>, Denial> {
    let is_hello = Frame::read(message)?.kind == Kind::Hello;
    let credentials = Purpose::Sealed(*receiver).sign(&own, blake3::hash(message).as_bytes(), None, is_hello);
    let recipients = [receiver.recipient(), own.key().ok_or_else(Denial::lost_key)?.recipient()];
    let pieces = [&(credentials.len() as u16).to_be_bytes(), credentials.as_slice(), &receiver.0, message];
    let file = recipients.into_iter().collect::<Option<Vec<_>>>().and_then(|to| age::seal(&pieces, &to, &own.random.0));
    let file = file.ok_or_else(|| Denial::invalid("nothing can be sealed for the receiver's key"))?;
    Ok(frame_sealed(if is_hello { Kind::SealedHello } else { Kind::SealedBundle }, &file))
}

/// Signs a framed hello or bundle, and leaves it in clear.
pub fn sign(own: &OwnKeys, message: &[u8]) -> Result<Vec<u8>, Denial> {
    let is_hello = Frame::read(message)?.kind == Kind::Hello;
    Ok(with_credentials(message, |digest| Purpose::Clear.sign(own, digest, None, is_hello))?)
}

/// Opens a parcel that this site has sent or received, and verifies its signature.
pub fn open(own: &OwnKeys, parcel: &[u8], limits: &WireLimits) -> Result<Opened, Denial> {
    let Some(kind) = Frame::read(parcel)?.kind.sealed() else {
        let verify = |(digest, bytes): ([u8; 32], Vec<u8>)| Purpose::Clear.verify(&bytes, &digest);
        let signer = credentials_of(parcel, limits)?.map(verify).transpose()?.filter(|signer| signer.key.is_some());
        return Ok(Opened { message: parcel.to_vec(), signer, receiver: None });
    };
    let secrets = Zeroizing::new(Vec::from_iter(own.secrets().map(Secret::opener)));
    if secrets.is_empty() {
        return Err(Denial::lost_key());
    }
    let mut text = age::open(sealed_file(parcel, limits)?, &secrets)
        .map_err(|why| Denial::denied(format!("cannot open the parcel: {why}")))?;
    let (credentials, receiver, message) = split(&text).ok_or_else(|| Denial::denied("the parcel has no signature"))?;
    let signer = Purpose::Sealed(receiver).verify(credentials, blake3::hash(message).as_bytes())?;
    if signer.key.is_none() {
        return Err(Denial::denied("the parcel has no signature"));
    }
    if Frame::read(message).map(|frame| frame.kind) != Ok(kind) {
        return Err(Denial::denied(format!("the parcel does not contain a {kind}")));
    }
    text.drain(..text.len() - message.len());
    Ok(Opened { message: text, signer: Some(signer), receiver: Some(receiver) })
}

/// Like [`open`], and refuses a parcel that its sender has meant for another site.
pub fn receive(own: &OwnKeys, parcel: &[u8], limits: &WireLimits) -> Result<Opened, Denial> {
    let opened = open(own, parcel, limits)?;
    match opened.receiver {
        Some(receiver) if !own.has(&receiver) => {
            Err(Denial::denied(format!("its sender made the parcel for another site, {}", receiver.fingerprint())))
        }
        _ => Ok(opened),
    }
}

fn split(text: &[u8]) -> Option<(&[u8], Key, &[u8])> {
    let (length, rest) = text.split_first_chunk()?;
    let (credentials, rest) = rest.split_at_checked(u16::from_be_bytes(*length).into())?;
    let (receiver, message) = rest.split_first_chunk()?;
    Some((credentials, Key(*receiver), message))
}
