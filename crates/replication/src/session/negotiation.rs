//! The choice of a session's channel: TLS, the exchange of 0.3.3 and 0.3.4, or none for a site without keys.
//!
//! A peer that is known to speak TLS is sent a ClientHello. Any other is sent the signed hello of 0.3.3, with the
//! ClientHello in its credentials. An old site skips the ClientHello, and a new one skips everything else. The
//! signature covers both, so nobody on the way can take the ClientHello out.
//!
//! Invariant: nothing here records anything about the peer, or depends on who the caller says it is.

use std::sync::Arc;

use gundb_core::bundle::{WireLimits, decode_hello};
use gundb_core::sync::message::Hello;
use gundb_trust::tls::{self, HandshakeKey, LocalKey};
use gundb_trust::{Channel, Denial, Key, OwnKeys, Signer, legacy};

use crate::{SessionError, Store};

/// The keys of the site that dials, until the peer's hello has arrived.
#[derive(Debug)]
pub struct Offer {
    own: OwnKeys,
    /// Set while the peer may answer without TLS.
    legacy: Option<legacy::Offer>,
    /// This site's hello as it goes inside TLS.
    hello: Vec<u8>,
    /// None if `gundb run` holds the connection, or TLS is not offered.
    client: Option<tls::Client>,
    tls: TlsState,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum TlsState {
    NotOffered,
    Offered,
    Chosen,
}

/// The messages and the key that `gundb run` needs to hold a TLS connection for a database.
#[derive(Debug)]
pub struct Delegation {
    /// The first call.
    pub offer: Vec<u8>,
    /// The hello for the second call.
    pub hello: Vec<u8>,
    /// The key for which [`Offer::sign_handshake`] signs.
    pub key: Key,
}

/// A peer's hello, with its verified credentials.
#[derive(Debug)]
pub(super) struct Verified {
    pub hello: Hello,
    /// None if the peer's release has no keys.
    pub signer: Option<Signer>,
    pub is_over_tls: bool,
}

/// This site's keys, and the channel that they have secured. None if one of the sites has no keys.
pub(super) type Secured = Option<(OwnKeys, Channel)>;

/// The first call to a peer, and the offer that waits for its answer.
pub type Opening = (Vec<u8>, Option<Offer>);

/// The state of the site that answers, between the two calls of a handshake.
#[derive(Debug, Default)]
pub struct Acceptor(Option<(OwnKeys, tls::Server)>);

/// The result of a call of `hello`.
#[derive(Debug)]
pub enum Accepted {
    /// The answer to a ClientHello. The caller is still unknown.
    Flight(Vec<u8>),
    /// The caller's hello.
    Hello(Box<Caller>),
}

/// A site whose hello has arrived, and that is not let in yet.
#[derive(Debug)]
pub struct Caller {
    pub(super) verified: Verified,
    /// The hello as the caller has signed it.
    signed: Vec<u8>,
    own: Option<OwnKeys>,
    server: Option<tls::Server>,
}

impl Offer {
    /// Returns the first call to a peer. Without keys in the store that is the hello as it is, and there is no offer.
    pub fn start<S: Store + ?Sized>(store: &S, peer: &str, hello: Vec<u8>) -> Result<Opening, SessionError<S::Error>> {
        let Some(provider) = store.tls() else { return Offer::without_tls(store, peer, hello) };
        let Some(own) = store.own_keys().map_err(SessionError::Store)? else { return Ok((hello, None)) };
        let (client_hello, client) = tls::Client::start(provider, Arc::new(LocalKey::of_client(&own)))?;
        let (call, offer) = Offer::with_tls(store, peer, own, &hello, client_hello)?;
        Ok((call, Some(Offer { client: Some(client), ..offer })))
    }

    /// Like [`Offer::start`], for a `gundb run` that has made this ClientHello.
    pub fn delegate<S: Store + ?Sized>(
        store: &S,
        peer: &str,
        hello: &[u8],
        client_hello: &[u8],
    ) -> Result<(Delegation, Offer), SessionError<S::Error>> {
        if !tls::begins_handshake(client_hello) {
            return Err(Denial::invalid("invalid ClientHello").into());
        }
        let own = store.own_keys().map_err(SessionError::Store)?.ok_or_else(Denial::lost_key)?;
        let key = LocalKey::of_client(&own).key();
        let (call, offer) = Offer::with_tls(store, peer, own, hello, client_hello.to_vec())?;
        Ok((Delegation { offer: call, hello: offer.hello.clone(), key }, offer))
    }

    /// Like [`Offer::start`], for a `gundb run` of 0.3.3 or 0.3.4.
    pub fn without_tls<S: Store + ?Sized>(
        store: &S,
        peer: &str,
        hello: Vec<u8>,
    ) -> Result<Opening, SessionError<S::Error>> {
        let Some(own) = store.own_keys().map_err(SessionError::Store)? else { return Ok((hello, None)) };
        if store.speaks_tls(peer).map_err(SessionError::Store)? {
            return Err(Denial::needs_tls(peer).into());
        }
        let (call, legacy) = legacy::offer(&own, &hello, Vec::new())?;
        Ok((
            call,
            Some(Offer { own, legacy: Some(legacy), hello: Vec::new(), client: None, tls: TlsState::NotOffered }),
        ))
    }

    fn with_tls<S: Store + ?Sized>(
        store: &S,
        peer: &str,
        own: OwnKeys,
        hello: &[u8],
        client_hello: Vec<u8>,
    ) -> Result<(Vec<u8>, Offer), SessionError<S::Error>> {
        let (call, legacy) = match store.speaks_tls(peer).map_err(SessionError::Store)? {
            true => (client_hello, None),
            false => legacy::offer(&own, hello, client_hello).map(|(call, legacy)| (call, Some(legacy)))?,
        };
        Ok((call, Offer { hello: tls::sign_hello(&own, hello)?, own, legacy, client: None, tls: TlsState::Offered }))
    }

    /// Returns the second call if this answer is the peer's part of a TLS handshake; otherwise the answer is a hello.
    pub(super) fn proceed(&mut self, answer: &[u8]) -> Result<Option<Vec<u8>>, Denial> {
        match &mut self.client {
            Some(client) if self.tls == TlsState::Offered && tls::begins_handshake(answer) => {
                (self.tls, self.legacy) = (TlsState::Chosen, None);
                client.finish(answer, &self.hello).map(Some)
            }
            _ => Ok(None),
        }
    }

    /// Signs the one handshake of a [`Delegation`]. Returns None if none is under way.
    pub fn sign_handshake(&mut self, content: &[u8]) -> Result<Option<Vec<u8>>, Denial> {
        if self.tls != TlsState::Offered {
            return Ok(None);
        }
        (self.tls, self.legacy) = (TlsState::Chosen, None);
        LocalKey::of_client(&self.own).sign(content).map(Some)
    }

    /// Verifies the peer's hello.
    pub(super) fn answered<E>(
        self,
        peer: &str,
        answer: &[u8],
        limits: &WireLimits,
    ) -> Result<(Verified, Secured), SessionError<E>> {
        if self.tls != TlsState::Chosen {
            let hello = decode_hello(answer, limits)?;
            let offer = self.legacy.ok_or_else(|| Denial::needs_tls(peer))?;
            let (signer, channel) = offer.answered(answer, limits)?.unzip();
            let secured = channel.map(|channel| (self.own, channel.into()));
            return Ok((Verified { hello, signer, is_over_tls: false }, secured));
        }
        let (answer, signer, channel) = match self.client {
            Some(client) => client.answered(&self.hello, answer, limits)?,
            None => (answer.to_vec(), tls::verify_answer(&self.hello, answer, limits)?, Channel::Clear),
        };
        let verified = Verified { hello: decode_hello(&answer, limits)?, signer: Some(signer), is_over_tls: true };
        Ok((verified, Some((self.own, channel))))
    }
}

impl Acceptor {
    /// Takes a call of `hello`. A first call ends any handshake that is under way.
    pub fn accept<S: Store + ?Sized>(
        &mut self,
        store: &S,
        call: &[u8],
        limits: &WireLimits,
    ) -> Result<Accepted, SessionError<S::Error>> {
        if let Some((own, mut server)) = self.0.take().filter(|_| tls::ends_handshake(call)) {
            let (signed, signer) = server.finish(call, limits)?;
            let verified = Verified { hello: decode_hello(&signed, limits)?, signer: Some(signer), is_over_tls: true };
            return Ok(Accepted::Hello(Box::new(Caller { verified, signed, own: Some(own), server: Some(server) })));
        }
        if let Some(flight) = self.start(store, call)? {
            return Ok(Accepted::Flight(flight));
        }
        let (hello, signer) = (decode_hello(call, limits)?, legacy::verify_offer(call, limits)?);
        if let Some(signer) = &signer
            && let Some(flight) = self.start(store, &signer.client_hello)?
        {
            return Ok(Accepted::Flight(flight));
        }
        let own = if signer.is_some() { store.own_keys().map_err(SessionError::Store)? } else { None };
        let verified = Verified { hello, signer, is_over_tls: false };
        Ok(Accepted::Hello(Box::new(Caller { verified, signed: call.to_vec(), own, server: None })))
    }

    /// Returns true between the two calls of a handshake.
    pub fn is_handshaking(&self) -> bool {
        self.0.is_some()
    }

    /// Returns this site's flight if these bytes are a ClientHello, and the store has keys.
    fn start<S: Store + ?Sized>(&mut self, store: &S, bytes: &[u8]) -> Result<Option<Vec<u8>>, SessionError<S::Error>> {
        let Some(provider) = store.tls().filter(|_| tls::begins_handshake(bytes)) else { return Ok(None) };
        let Some(own) = store.own_keys().map_err(SessionError::Store)? else { return Ok(None) };
        let (flight, server) = tls::Server::start(provider, &own, bytes)?;
        self.0 = Some((own, server));
        Ok(Some(flight))
    }
}

impl Caller {
    /// Returns the answer that has this site's hello.
    pub(super) fn answer(self, hello: Vec<u8>) -> Result<(Vec<u8>, Secured), Denial> {
        let Some((own, signer)) = self.own.zip(self.verified.signer) else { return Ok((hello, None)) };
        let (answer, channel) = match self.server {
            Some(server) => server.answer(&own, &self.signed, &hello)?,
            None => legacy::answer(&own, &self.signed, &signer, &hello).map(|(answer, end)| (answer, end.into()))?,
        };
        Ok((answer, Some((own, channel))))
    }
}
