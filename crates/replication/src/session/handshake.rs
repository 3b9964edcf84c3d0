//! The keys in the hellos of a session, and the guard that they leave for the rest of it.
//!
//! Invariants: a hello has no effect before its sender is let in. A site that has lost its key sends no events, and
//! none are taken from it. A site that is revoked during a session is refused at its next message.

use gundb_core::bundle::{Bundle, WireError, WireLimits, decode_hello};
use gundb_core::sync::message::{Accept, Hello};
use gundb_trust::line::{self, Line, Offer};
use gundb_trust::{Admitted, Claim, Denial, Expected, Key, OwnKeys, Secret, Signer, Terms, Visitor, Way};

use crate::{SessionError, Store};

/// The state that protects one session. The default lets everything through in clear.
#[derive(Debug, Default)]
pub struct Guard {
    line: Option<Line>,
    /// The peer, and the store's generation when it was last let in.
    visitor: Option<(Visitor, u64)>,
    admitted: Admitted,
    /// True if this site has lost its key, and the peer knows of keys.
    is_mute: bool,
    /// The keys that this site's hello has shown, if it was signed.
    shown: Option<Vec<Key>>,
}

/// A hello of the site that dials, before its answer.
#[derive(Debug)]
pub struct Dialled(Option<(Offer, OwnKeys)>);

/// A hello of a site that has dialled this one and was let in, before its answer.
#[derive(Debug)]
pub struct Arrival<'a> {
    /// The hello.
    pub hello: Hello,
    bytes: &'a [u8],
    keys: Option<(OwnKeys, Signer)>,
    guard: Guard,
}

/// Returns the claim of a message that names a site.
pub(crate) fn claim(signer: Option<&Signer>, site: gundb_core::SiteId) -> Result<Claim, Denial> {
    signer.map_or(Ok(Claim::Absent), |signer| Ok(signer.proof(site)?.map_or(Claim::Lost, Claim::Proven)))
}

impl Dialled {
    /// Signs this site's hello, if the store has keys.
    pub fn offer<S: Store + ?Sized>(store: &S, hello: Vec<u8>) -> Result<(Vec<u8>, Dialled), SessionError<S::Error>> {
        let Some(own) = store.own_keys().map_err(SessionError::Store)? else { return Ok((hello, Dialled(None))) };
        let (signed, offer) = line::offer(&own, &hello)?;
        Ok((signed, Dialled(Some((offer, own)))))
    }

    /// Returns the state after a hello that was not signed.
    pub fn unsigned() -> Dialled {
        Dialled(None)
    }

    /// Verifies the answer of a peer, and lets the peer in.
    pub fn answered<S: Store + ?Sized>(
        self,
        store: &S,
        answer: &[u8],
        (peer, accept, expected): (&str, Accept, Option<Expected>),
        limits: &WireLimits,
    ) -> Result<(Hello, Guard), SessionError<S::Error>> {
        let hello = decode_hello(answer, limits)?;
        let (offer, own) = self.0.unzip();
        let (signer, line) = offer.map(|offer| offer.answered(answer, limits)).transpose()?.flatten().unzip();
        let guard = Guard::admit(store, &hello, signer.as_ref(), Way::Dialled(peer.to_owned()), accept, expected)?;
        Ok((hello, guard.secured(own.zip(line))))
    }
}

impl<'a> Arrival<'a> {
    /// Verifies the hello of a site that has dialled this one, and lets that site in.
    pub fn new<S: Store + ?Sized>(
        store: &S,
        bytes: &'a [u8],
        way: Way,
        accept: Accept,
        limits: &WireLimits,
    ) -> Result<Arrival<'a>, SessionError<S::Error>> {
        let (hello, signer) = (decode_hello(bytes, limits)?, line::verify_offer(bytes, limits)?);
        let own = if signer.is_some() { store.own_keys().map_err(SessionError::Store)? } else { None };
        let guard = Guard::admit(store, &hello, signer.as_ref(), way.clone(), accept, None)?;
        if way == Way::Key && guard.admitted.terms.is_none() {
            return Err(Denial::denied("this site has invited nobody").into());
        }
        Ok(Arrival { hello, bytes, keys: own.zip(signer), guard })
    }

    /// Returns the terms of the site's invitation, if it has come with nothing but its key.
    pub fn terms(&self) -> Option<&Terms> {
        self.guard.admitted.terms.as_ref()
    }

    /// Signs this site's answer.
    pub fn answer(self, hello: Vec<u8>) -> Result<(Vec<u8>, Guard), Denial> {
        let Some((own, signer)) = self.keys else { return Ok((hello, self.guard)) };
        let (signed, line) = line::answer(&own, self.bytes, &signer, &hello)?;
        Ok((signed, self.guard.secured(Some((own, line)))))
    }
}

impl Guard {
    fn admit<S: Store + ?Sized>(
        store: &S,
        hello: &Hello,
        signer: Option<&Signer>,
        way: Way,
        accept: Accept,
        expected: Option<Expected>,
    ) -> Result<Guard, SessionError<S::Error>> {
        let (site, name, accepts_any) = (hello.site, Some(hello.name.clone()), accept == Accept::Any);
        let visitor = Visitor { site, name, claim: claim(signer, site)?, way, accepts_any, expected };
        let generation = store.trust_generation().map_err(SessionError::Store)?;
        let admitted = store.admit(&visitor).map_err(SessionError::Store)??;
        Ok(Guard { visitor: Some((visitor, generation)), admitted, ..Guard::default() })
    }

    fn secured(self, keys: Option<(OwnKeys, Line)>) -> Guard {
        let Some((own, line)) = keys else { return self };
        Guard { line: Some(line), is_mute: own.key().is_none(), shown: Some(own.shown()), ..self }
    }

    /// Returns an error if the peer is no longer let in, or if the session needs new hellos.
    pub fn check<S: Store + ?Sized>(&mut self, store: &S) -> Result<(), SessionError<S::Error>> {
        let Some((visitor, known)) = &mut self.visitor else { return Ok(()) };
        let generation = store.trust_generation().map_err(SessionError::Store)?;
        if std::mem::replace(known, generation) == generation {
            return Ok(());
        }
        let admitted = store.admit(visitor).map_err(SessionError::Store)??;
        let own = if self.shown.is_some() { store.own_keys().map_err(SessionError::Store)? } else { None };
        let has_more =
            own.zip(self.shown.as_ref()).is_some_and(|(own, shown)| own.shown().iter().any(|key| !shown.contains(key)));
        if has_more || admitted != self.admitted { Err(SessionError::NoSession) } else { Ok(()) }
    }

    /// Refuses the events of a peer that has lost its key.
    pub(crate) fn allow(&self, bundle: &Bundle) -> Result<(), Denial> {
        if self.admitted.only_receives && !(bundle.transactions.is_empty() && bundle.epochs.is_empty()) {
            return Err(Denial::denied("events are not taken from a site that has not proven its key"));
        }
        Ok(())
    }

    /// Returns true if both sites have proven their keys.
    pub(crate) fn is_proven(&self) -> bool {
        self.shown.is_some() && self.obstacle().is_none()
    }

    pub(crate) fn is_mute(&self) -> bool {
        self.is_mute
    }

    /// Returns the reason why events do not flow both ways, if they do not.
    pub(crate) fn obstacle(&self) -> Option<String> {
        let theirs =
            || "the peer was restored without its key, so nothing is taken from it. Invite it again.".to_owned();
        self.is_mute.then(|| Denial::lost_key().told()).or_else(|| self.admitted.only_receives.then(theirs))
    }

    /// Leaves the encryption to the process that carries the messages. Returns the secret for [`Line::new`].
    pub fn hand_over(&mut self) -> Option<Secret> {
        self.line.take().map(Line::into_secret)
    }

    /// Encrypts the next message to the peer.
    pub fn seal(&mut self, message: Vec<u8>) -> Vec<u8> {
        match &mut self.line {
            Some(line) => line.seal(message),
            None => message,
        }
    }

    /// Decrypts the next message from the peer.
    pub fn open(&mut self, message: Vec<u8>) -> Result<Vec<u8>, WireError> {
        match &mut self.line {
            Some(line) => line.open(message),
            None => Ok(message),
        }
    }
}
