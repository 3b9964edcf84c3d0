//! The keys in the hellos of a session, and the guard that they leave for the rest of it.
//!
//! Invariants: a hello has no effect before its sender is let in. Anybody can replay one, so it is no sign of
//! life before an encrypted message has followed it. A site that has lost its key sends no events, and
//! none are taken from it. A site that is revoked during a session is refused at its next message. A session
//! begins anew when the peer's [`Recovery`] is no longer the one that this site's hello has announced.

use gundb_core::Clock;
use gundb_core::apply::Verdict;
use gundb_core::bundle::{Bundle, WireError, WireLimits, decode_hello, encode_receipt};
use gundb_core::sync::message::{Accept, Hello, Outcome, Receipt};
use gundb_trust::line::{self, Offer, SecureChannel};
use gundb_trust::{
    Admitted, AuthMethod, Claim, Denial, Expected, Key, OwnKeys, PeerIdentity, Recovery, Secret, Signer, Terms,
};

use crate::session::receiver::{Delivery, Stage};
use crate::{Origin, SessionError, Store, recovery};

/// The state that protects one session. The default lets everything through in clear.
#[derive(Debug, Default)]
pub struct Guard {
    line: Option<SecureChannel>,
    /// The peer, and the store's generation when it was last let in.
    visitor: Option<(PeerIdentity, u64)>,
    admitted: Admitted,
    /// True if this site has lost its key, and the peer knows of keys.
    has_lost_key: bool,
    /// The keys that this site's hello has shown, if it was signed.
    shown: Option<Vec<Key>>,
    /// The treatment of the peer that this site's hello has announced.
    announced: Recovery,
    /// The reason in the peer's hello why it sends nothing.
    peer_withholds: Option<String>,
    /// True until the site that has dialled this one has sent an encrypted message, if it has promised one.
    is_unconfirmed: bool,
    /// True until this site has sent an encrypted message to the one that it has dialled.
    owes_confirmation: bool,
}

/// A hello of the site that dials, before its answer.
#[derive(Debug)]
pub struct Dialled {
    keys: Option<(Offer, OwnKeys)>,
    announced: Recovery,
}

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

/// Returns a receipt that says nothing. The first pull of an encrypted session has it, to confirm the hello.
pub fn confirmation() -> Vec<u8> {
    encode_receipt(&Receipt { number: 0, outcome: Outcome::Taken, refusals: Vec::new(), holds: Clock::new() })
}

impl Dialled {
    /// Returns this site's hello for a peer, and the state after it.
    pub fn greet<S: Store + ?Sized>(store: &S, peer: &str, mine: Hello) -> Result<(Hello, Dialled), S::Error> {
        let announced = store.recovery(peer, mine.accept)?;
        Ok((recovery::announce(mine, announced), Dialled { keys: None, announced }))
    }

    /// Signs that hello, if the store has keys.
    pub fn sign<S: Store + ?Sized>(&mut self, store: &S, hello: Vec<u8>) -> Result<Vec<u8>, SessionError<S::Error>> {
        let Some(own) = store.own_keys().map_err(SessionError::Store)? else { return Ok(hello) };
        let (signed, offer) = line::offer(&own, &hello)?;
        self.keys = Some((offer, own));
        Ok(signed)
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
        let (offer, own) = self.keys.unzip();
        let (signer, line) = offer.map(|offer| offer.answered(answer, limits)).transpose()?.flatten().unzip();
        let way = (AuthMethod::Dialled(peer.to_owned()), None);
        let guard = Guard::admit(store, &hello, signer.as_ref(), way, accept, expected)?;
        let guard = Guard { announced: self.announced, owes_confirmation: line.is_some(), ..guard };
        Ok((hello, guard.secured(own.zip(line))))
    }
}

impl<'a> Arrival<'a> {
    /// Verifies the hello of a site that has dialled this one, and lets that site in. `role` is the one as which it has
    /// logged in, at a database.
    pub fn new<S: Store + ?Sized>(
        store: &S,
        bytes: &'a [u8],
        (way, role): (AuthMethod, Option<&str>),
        accept: Accept,
        limits: &WireLimits,
    ) -> Result<Arrival<'a>, SessionError<S::Error>> {
        let (hello, signer) = (decode_hello(bytes, limits)?, line::verify_offer(bytes, limits)?);
        let own = if signer.is_some() { store.own_keys().map_err(SessionError::Store)? } else { None };
        let guard = Guard::admit(store, &hello, signer.as_ref(), (way.clone(), role), accept, None)?;
        if way == AuthMethod::Key && guard.admitted.terms.is_none() {
            return Err(Denial::denied("this site has invited nobody").into());
        }
        let guard = Guard { announced: guard.admitted.recovery, ..guard };
        Ok(Arrival { hello, bytes, keys: own.zip(signer), guard })
    }

    /// Returns the terms of the site's invitation, if it has come with nothing but its key.
    pub fn terms(&self) -> Option<&Terms> {
        self.guard.admitted.terms.as_ref()
    }

    /// Returns this site's hello for the site that has dialled.
    pub fn greet(&self, mine: Hello) -> Hello {
        recovery::announce(mine, self.guard.announced)
    }

    /// Signs this site's answer.
    pub fn answer(self, hello: Vec<u8>) -> Result<(Vec<u8>, Guard), Denial> {
        let Some((own, signer)) = self.keys else { return Ok((hello, self.guard)) };
        let (signed, line) = line::answer(&own, self.bytes, &signer, &hello)?;
        Ok((signed, Guard { is_unconfirmed: signer.confirms, ..self.guard }.secured(Some((own, line)))))
    }
}

impl Guard {
    fn admit<S: Store + ?Sized>(
        store: &S,
        hello: &Hello,
        signer: Option<&Signer>,
        (way, role): (AuthMethod, Option<&str>),
        accept: Accept,
        expected: Option<Expected>,
    ) -> Result<Guard, SessionError<S::Error>> {
        let (site, name, accepts_any) = (hello.site, Some(hello.name.clone()), accept == Accept::Any);
        let holds = recovery::own_events(store, hello).map_err(SessionError::Store)?;
        let (claim, role) = (claim(signer, site)?, role.map(str::to_owned));
        let visitor = PeerIdentity { site, name, claim, way, accepts_any, expected, role, holds };
        let generation = store.trust_generation().map_err(SessionError::Store)?;
        let admitted = store.admit(&visitor).map_err(SessionError::Store)??;
        let peer_withholds = recovery::announced(hello);
        Ok(Guard { visitor: Some((visitor, generation)), admitted, peer_withholds, ..Guard::default() })
    }

    fn secured(self, keys: Option<(OwnKeys, SecureChannel)>) -> Guard {
        let Some((own, line)) = keys else { return self };
        Guard { line: Some(line), has_lost_key: own.key().is_none(), shown: Some(own.shown()), ..self }
    }

    /// Returns an error if the peer is no longer let in, or if the session needs new hellos.
    pub fn check<S: Store + ?Sized>(&mut self, store: &S) -> Result<(), SessionError<S::Error>> {
        if self.announced != self.admitted.recovery {
            return Err(SessionError::NoSession);
        }
        let Some((visitor, known)) = &mut self.visitor else { return Ok(()) };
        let generation = store.trust_generation().map_err(SessionError::Store)?;
        // Lost events arrive without a new generation.
        if std::mem::replace(known, generation) == generation && self.announced == Recovery::None {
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

    /// Applies a delivery of the peer.
    pub(crate) fn apply<S: Store + ?Sized>(
        &self,
        store: &S,
        origin: &Origin,
        delivery: Delivery,
    ) -> Result<Vec<Verdict>, S::Error> {
        match self.announced {
            Recovery::TakingBack => recovery::apply(store, origin, delivery),
            Recovery::None | Recovery::Withholding => store.apply(origin, delivery),
        }
    }

    /// Stores a part of a transaction from the peer.
    pub(crate) fn stage<S: Store + ?Sized>(&self, store: &S, origin: &Origin, stage: Stage) -> Result<(), S::Error> {
        match self.announced {
            Recovery::TakingBack => recovery::stage(store, origin, stage),
            Recovery::None | Recovery::Withholding => store.stage(origin, stage),
        }
    }

    /// Returns true if both sites have proven their keys, and events flow both ways.
    pub(crate) fn is_proven(&self) -> bool {
        self.shown.is_some() && self.obstacle().is_none()
    }

    /// Returns true if the peer is sent no events.
    pub(crate) fn is_mute(&self) -> bool {
        self.has_lost_key || self.admitted.recovery != Recovery::None
    }

    /// Returns the reason why events do not flow both ways, if they do not.
    pub(crate) fn obstacle(&self) -> Option<String> {
        if self.has_lost_key {
            Some(Denial::lost_key().told())
        } else if self.admitted.recovery != Recovery::None {
            Some(recovery::WITHHOLDING.to_owned())
        } else if self.admitted.only_receives {
            Some("the peer was restored without its key, so nothing is taken from it. Invite it again.".to_owned())
        } else {
            self.peer_withholds.clone()
        }
    }

    /// Returns true while the peer's hello may be a replay. Nothing is to be recorded about the peer until then.
    pub fn is_unconfirmed(&self) -> bool {
        self.is_unconfirmed
    }

    /// Returns the message for a pull without a receipt.
    pub(crate) fn confirmation(&self) -> Option<Vec<u8>> {
        self.owes_confirmation.then(confirmation)
    }

    /// Leaves the encryption to the process that carries the messages. Returns the secret for [`SecureChannel::new`].
    pub fn hand_over(&mut self) -> Option<Secret> {
        self.line.take().map(SecureChannel::into_secret)
    }

    /// Encrypts the next message to the peer.
    pub fn seal(&mut self, message: Vec<u8>) -> Vec<u8> {
        self.owes_confirmation = false;
        match &mut self.line {
            Some(line) => line.seal(message),
            None => message,
        }
    }

    /// Decrypts the next message from the peer.
    pub fn open(&mut self, message: Vec<u8>) -> Result<Vec<u8>, WireError> {
        match &mut self.line {
            Some(line) => line.open(message).inspect(|_| self.is_unconfirmed = false),
            None => Ok(message),
        }
    }
}
