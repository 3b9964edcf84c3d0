//! Sessions inside TLS 1.3: the handshake, the hellos, and the framing of messages. TLS itself is behind [`Provider`].
//!
//! | call | carries | answer |
//! |---|---|---|
//! | first | the ClientHello | the server's flight |
//! | second | the client's flight, and its hello | the server's hello |
//!
//! Both hellos have credentials, which bring the vouchers for a key. They also let a database verify its peer when
//! `gundb run` holds the connection.
//!
//! Invariants: a hello counts only with the key that its sender has proven in the handshake. Each later call and each
//! answer is exactly one message. After an error, nothing more is read.

use std::fmt::{Debug, Display};
use std::sync::Arc;

use gundb_core::bundle::{WireError, WireLimits, credentials_of, with_credentials};

use crate::credentials::Purpose;
use crate::{Channel, Denial, Key, OwnKeys, Secret, Signer};

// Content types of records (RFC 8446, 5.1). No frame of gundb begins with one of these bytes.
const CHANGE_CIPHER_SPEC: u8 = 20;
const HANDSHAKE: u8 = 22;
const APPLICATION_DATA: u8 = 23;

/// Bytes of the length before each message.
const LENGTH_BYTES: usize = 4;
/// Bytes of the hash of a handshake: both cipher suites use SHA-256.
const TRANSCRIPT_HASH_BYTES: usize = 32;

/// Error of the implementation of TLS.
pub type TlsError = Box<dyn std::error::Error + Send + Sync>;

/// An implementation of TLS 1.3 in which both ends prove a raw public key. The crate `gundb-tls` has one.
pub trait Provider {
    /// Returns the end that dials.
    fn client(&self, key: Arc<dyn HandshakeKey>) -> Result<Box<dyn Connection>, TlsError>;
    /// Returns the end that answers.
    fn server(&self, key: Arc<dyn HandshakeKey>) -> Result<Box<dyn Connection>, TlsError>;
}

/// One end of a TLS connection, without I/O.
pub trait Connection: Debug + Send + Sync {
    /// Takes whole records from the peer, and returns their plaintext.
    fn read(&mut self, records: &[u8]) -> Result<Vec<u8>, TlsError>;
    /// Encrypts a header and the body that follows it.
    fn write(&mut self, header: &[u8], body: &[u8]) -> Result<(), TlsError>;
    /// Returns the records that wait to be sent.
    fn take_records(&mut self) -> Result<Vec<u8>, TlsError>;
    /// Returns the key that the peer has proven; None until the handshake has ended.
    fn peer_key(&self) -> Option<Key>;
}

/// The key that one end proves in a handshake. A client does not need it before the server has answered.
pub trait HandshakeKey: Debug + Send + Sync {
    /// Returns the public key, if it is at hand.
    fn public_key(&self) -> Option<Key>;
    /// Signs the content of a CertificateVerify message.
    fn sign(&self, content: &[u8]) -> Result<Vec<u8>, Denial>;
}

/// A secret key that signs the handshakes of one end, and nothing else.
#[derive(Debug)]
pub struct LocalKey {
    secret: Secret,
    /// The context string of that end (RFC 8446, 4.4.3).
    context: &'static [u8],
}

/// The end that dials, until the server's hello has arrived.
#[derive(Debug)]
pub struct Client(Stream);

/// The end that answers, until it has sent its hello.
#[derive(Debug)]
pub struct Server(Stream);

/// Messages over a connection, each after its length.
#[derive(Debug)]
pub struct Stream {
    connection: Box<dyn Connection>,
    is_broken: bool,
}

/// Returns true for the first call of a handshake, and for its answer.
pub fn begins_handshake(bytes: &[u8]) -> bool {
    bytes.first() == Some(&HANDSHAKE)
}

/// Returns true for the second call of a handshake.
pub fn ends_handshake(bytes: &[u8]) -> bool {
    matches!(bytes, [CHANGE_CIPHER_SPEC | APPLICATION_DATA, ..])
}

/// Signs the hello of the site that dials. A nonce in it makes the answer fit no other session.
pub fn sign_hello(own: &OwnKeys, hello: &[u8]) -> Result<Vec<u8>, Denial> {
    let nonce = blake3::derive_key("gundb hello nonce", &own.random.0);
    Ok(with_credentials(hello, |digest| Purpose::TlsHello.sign(own, digest, Some(nonce), true))?)
}

/// Verifies the answer to a hello from [`sign_hello`].
pub fn verify_answer(hello: &[u8], answer: &[u8], limits: &WireLimits) -> Result<Signer, Denial> {
    verify(Purpose::TlsAnswer(blake3::hash(hello).into()), answer, limits)
}

fn verify(purpose: Purpose, hello: &[u8], limits: &WireLimits) -> Result<Signer, Denial> {
    let (digest, bytes) = credentials_of(hello, limits)?.ok_or_else(|| Denial::denied("the hello has no signature"))?;
    purpose.verify(&bytes, &digest)
}

fn failed(why: impl Display) -> Denial {
    Denial::damaged(format!("the TLS handshake of the session failed: {why}"))
}

impl LocalKey {
    /// Returns the key of the site that dials.
    pub fn of_client(own: &OwnKeys) -> LocalKey {
        LocalKey::new(own, b"TLS 1.3, client CertificateVerify\0")
    }

    /// A site that has lost its key uses one for this session alone, and its hello shows none.
    fn new(own: &OwnKeys, context: &'static [u8]) -> LocalKey {
        let temporary = || Secret(blake3::derive_key("gundb temporary key", &own.random.0));
        LocalKey { secret: own.secret.clone().unwrap_or_else(temporary), context }
    }

    /// Returns the public key.
    pub fn key(&self) -> Key {
        self.secret.key()
    }
}

impl HandshakeKey for LocalKey {
    fn public_key(&self) -> Option<Key> {
        Some(self.key())
    }

    fn sign(&self, content: &[u8]) -> Result<Vec<u8>, Denial> {
        match content.strip_prefix(&[b' '; 64]).and_then(|rest| rest.strip_prefix(self.context)) {
            Some(hash) if hash.len() == TRANSCRIPT_HASH_BYTES => Ok(self.secret.sign(content)),
            _ => Err(Denial::invalid("the content to sign is not that of a TLS handshake")),
        }
    }
}

impl Client {
    /// Begins a handshake, and returns the ClientHello.
    pub fn start(provider: &dyn Provider, key: Arc<dyn HandshakeKey>) -> Result<(Vec<u8>, Client), Denial> {
        let mut connection = provider.client(key).map_err(failed)?;
        Ok((connection.take_records().map_err(failed)?, Client(Stream { connection, is_broken: false })))
    }

    /// Takes the server's flight. Returns the second call, which has this hello from [`sign_hello`].
    pub fn finish(&mut self, flight: &[u8], hello: &[u8]) -> Result<Vec<u8>, Denial> {
        let plaintext = self.0.connection.read(flight).map_err(failed)?;
        if self.0.connection.peer_key().is_none() || !plaintext.is_empty() {
            return Err(failed("the answer is not one whole flight"));
        }
        Ok(self.0.seal(hello))
    }

    /// Takes the answer to the call with that hello. Returns the server's hello, and its signer.
    pub fn answered(
        mut self,
        hello: &[u8],
        records: &[u8],
        limits: &WireLimits,
    ) -> Result<(Vec<u8>, Signer, Channel), Denial> {
        let answer = self.0.read(records).map_err(failed)?;
        let signer = self.0.proven(verify_answer(hello, &answer, limits)?)?;
        Ok((answer, signer, Channel::Tls(self.0)))
    }
}

impl Server {
    /// Takes a ClientHello, and returns the server's flight.
    pub fn start(provider: &dyn Provider, own: &OwnKeys, client_hello: &[u8]) -> Result<(Vec<u8>, Server), Denial> {
        let key = LocalKey::new(own, b"TLS 1.3, server CertificateVerify\0");
        let mut connection = provider.server(Arc::new(key)).map_err(failed)?;
        let flight = connection.read(client_hello).and_then(|_| connection.take_records()).map_err(failed)?;
        if !begins_handshake(&flight) {
            return Err(failed("the ClientHello is truncated"));
        }
        Ok((flight, Server(Stream { connection, is_broken: false })))
    }

    /// Takes the second call. Returns the client's hello, and its signer.
    pub fn finish(&mut self, records: &[u8], limits: &WireLimits) -> Result<(Vec<u8>, Signer), Denial> {
        let hello = self.0.read(records).map_err(failed)?;
        let signer = self.0.proven(verify(Purpose::TlsHello, &hello, limits)?)?;
        Ok((hello, signer))
    }

    /// Signs and encrypts the answer to the client's hello.
    pub fn answer(mut self, own: &OwnKeys, hello: &[u8], answer: &[u8]) -> Result<(Vec<u8>, Channel), Denial> {
        let purpose = Purpose::TlsAnswer(blake3::hash(hello).into());
        let signed = with_credentials(answer, |digest| purpose.sign(own, digest, None, true))?;
        Ok((self.0.seal(&signed), Channel::Tls(self.0)))
    }
}

impl Stream {
    /// Refuses a hello that another site has signed than the one at the other end.
    fn proven(&self, signer: Signer) -> Result<Signer, Denial> {
        match self.connection.peer_key() {
            Some(proven) if signer.key.is_none_or(|key| key == proven) => Ok(signer),
            _ => Err(Denial::denied("the hello has another key than the TLS handshake")),
        }
    }

    pub(crate) fn seal(&mut self, message: &[u8]) -> Vec<u8> {
        // It fails only for gigabytes, and the receiver then refuses the empty call.
        self.write(message).unwrap_or_default()
    }

    pub(crate) fn open(&mut self, records: &[u8]) -> Result<Vec<u8>, WireError> {
        self.read(records).map_err(|_| WireError::Checksum)
    }

    fn write(&mut self, message: &[u8]) -> Result<Vec<u8>, TlsError> {
        self.connection.write(&u32::try_from(message.len())?.to_be_bytes(), message)?;
        self.connection.take_records()
    }

    fn read(&mut self, records: &[u8]) -> Result<Vec<u8>, TlsError> {
        if std::mem::replace(&mut self.is_broken, true) {
            return Err("an earlier message was damaged".into());
        }
        let mut plaintext = self.connection.read(records)?;
        let (length, message) = plaintext.split_first_chunk::<LENGTH_BYTES>().ok_or("the message is missing")?;
        if u32::try_from(message.len()) != Ok(u32::from_be_bytes(*length)) {
            return Err("the message does not have its declared length".into());
        }
        self.is_broken = false;
        plaintext.drain(..LENGTH_BYTES);
        Ok(plaintext)
    }
}
