//! The keys in the hellos of a session, and the guard that they leave for the rest of it.
//!
//! Invariants: a hello has no effect before its sender is let in. A site that has lost its key sends no events, and
//! none are taken from it. A site that is revoked during a session is refused at its next message. A session
//! begins anew when the peer's [`Recovery`] is no longer the one that this site's hello has announced.

use gundb_core::apply::Verdict;
use gundb_core::bundle::{Bundle, WireLimits, decode_hello};
use gundb_core::sync::message::{Accept, Hello};
use gundb_trust::{
    Admitted, AuthMethod, Channel, Claim, Denial, Expected, Key, PeerIdentity, Recovery, Secret, Signer, Terms,
};

use crate::session::negotiation::{Caller, Offer, Secured, Verified};
use crate::session::receiver::{Delivery, Stage};
use crate::{Origin, SessionError, Store, recovery};

/// The state that protects one session. The default lets everything through in clear.
#[derive(Debug, Default)]
pub struct Guard {
    /// The channel through which every message after the hellos goes.
    pub channel: Channel,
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
}

/// A hello of the site that dials, before its answer.
#[derive(Debug)]
pub struct Dialled {
    /// The keys with which the hello was sent; None if it was not signed.
    pub offer: Option<Offer>,
    announced: Recovery,
}

/// A hello of a site that has dialled this one and was let in, before its answer.
#[derive(Debug)]
pub struct Arrival {
    caller: Box<Caller>,
    guard: Guard,
}

/// Returns the claim of a message that names a site.
pub(crate) fn claim(signer: Option<&Signer>, site: gundb_core::SiteId) -> Result<Claim, Denial> {
    signer.map_or(Ok(Claim::Absent), |signer| Ok(signer.proof(site)?.map_or(Claim::Lost, Claim::Proven)))
}

impl Dialled {
    /// Returns this site's hello for a peer, and the state after it.
    pub fn greet<S: Store + ?Sized>(store: &S, peer: &str, mine: Hello) -> Result<(Hello, Dialled), S::Error> {
        let announced = store.recovery(peer, mine.accept)?;
        Ok((recovery::announce(mine, announced), Dialled { offer: None, announced }))
    }

    /// Verifies the answer of a peer, and lets the peer in.
    pub fn answered<S: Store + ?Sized>(
        self,
        store: &S,
        answer: &[u8],
        (peer, accept, expected): (&str, Accept, Option<Expected>),
        limits: &WireLimits,
    ) -> Result<(Hello, Guard), SessionError<S::Error>> {
        let (verified, secured) = match self.offer {
            Some(offer) => offer.answered(peer, answer, limits)?,
            None => (Verified { hello: decode_hello(answer, limits)?, signer: None, is_over_tls: false }, None),
        };
        let way = (AuthMethod::Dialled(peer.to_owned()), None);
        let guard = Guard::admit(store, &verified, way, accept, expected)?;
        Ok((verified.hello, Guard { announced: self.announced, ..guard }.secured(secured)))
    }
}

impl Arrival {
    /// Lets in a site that has dialled this one. `role` is the one as which it has logged in, at a database.
    pub fn new<S: Store + ?Sized>(
        store: &S,
        caller: Box<Caller>,
        (way, role): (AuthMethod, Option<&str>),
        accept: Accept,
    ) -> Result<Arrival, SessionError<S::Error>> {
        let guard = Guard::admit(store, &caller.verified, (way.clone(), role), accept, None)?;
        if way == AuthMethod::Key && guard.admitted.terms.is_none() {
            return Err(Denial::denied("this site has invited nobody").into());
        }
        let guard = Guard { announced: guard.admitted.recovery, ..guard };
        Ok(Arrival { caller, guard })
    }

    /// Returns the site's hello.
    pub fn hello(&self) -> &Hello {
        &self.caller.verified.hello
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
        let (answer, secured) = self.caller.answer(hello)?;
        Ok((answer, self.guard.secured(secured)))
    }
}

impl Guard {
    fn admit<S: Store + ?Sized>(
        store: &S,
        verified: &Verified,
        (way, role): (AuthMethod, Option<&str>),
        accept: Accept,
        expected: Option<Expected>,
    ) -> Result<Guard, SessionError<S::Error>> {
        let (hello, signer, is_over_tls) = (&verified.hello, verified.signer.as_ref(), verified.is_over_tls);
        let (site, name, accepts_any) = (hello.site, Some(hello.name.clone()), accept == Accept::Any);
        let (holds, offers, announcement) = recovery::own_events(store, hello).map_err(SessionError::Store)?;
        let (claim, role) = (claim(signer, site)?, role.map(str::to_owned));
        let visitor = PeerIdentity {
            site,
            name,
            claim,
            way,
            is_over_tls,
            accepts_any,
            expected,
            role,
            holds,
            offers,
            shown: recovery::shown(store, hello).map_err(SessionError::Store)?,
            announcement,
        };
        let generation = store.trust_generation().map_err(SessionError::Store)?;
        let admitted = store.admit(&visitor).map_err(SessionError::Store)??;
        let peer_withholds = recovery::announced(hello);
        Ok(Guard { visitor: Some((visitor, generation)), admitted, peer_withholds, ..Guard::default() })
    }

    fn secured(self, keys: Secured) -> Guard {
        let Some((own, channel)) = keys else { return self };
        Guard { channel, has_lost_key: own.key().is_none(), shown: Some(own.shown()), ..self }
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

    /// Returns the events to store, if this site's hello has asked for more.
    fn wanted<S: Store + ?Sized>(&self, store: &S) -> Result<Option<recovery::Wanted<'_>>, S::Error> {
        let site = match (self.announced, &self.visitor) {
            (Recovery::None | Recovery::Withholding, _) => return Ok(None),
            (Recovery::Collecting, Some((visitor, _))) => visitor.site,
            (Recovery::Collecting | Recovery::TakingBack, _) => store.identity()?.site,
        };
        Ok(Some(recovery::Wanted { site, collected: &self.admitted.collected }))
    }

    /// Applies a delivery of the peer.
    pub(crate) fn apply<S: Store + ?Sized>(
        &self,
        store: &S,
        origin: &Origin,
        delivery: Delivery,
    ) -> Result<Vec<Verdict>, S::Error> {
        match self.wanted(store)? {
            Some(wanted) => wanted.apply(store, origin, delivery),
            None => store.apply(origin, delivery),
        }
    }

    /// Stores a part of a transaction from the peer.
    pub(crate) fn stage<S: Store + ?Sized>(&self, store: &S, origin: &Origin, stage: Stage) -> Result<(), S::Error> {
        match self.wanted(store)? {
            Some(wanted) => wanted.stage(store, origin, stage),
            None => store.stage(origin, stage),
        }
    }

    /// Returns true if both sites have proven their keys, and events flow both ways.
    pub(crate) fn is_proven(&self) -> bool {
        self.shown.is_some() && self.obstacle().is_none()
    }

    /// Returns true if the peer is sent no events.
    pub(crate) fn is_mute(&self) -> bool {
        self.has_lost_key || self.admitted.recovery.withholds()
    }

    /// Returns the reason why events do not flow both ways, if they do not.
    pub(crate) fn obstacle(&self) -> Option<String> {
        if self.has_lost_key {
            Some(Denial::lost_key().told())
        } else if self.admitted.recovery.withholds() {
            Some(recovery::WITHHOLDING.to_owned())
        } else if self.admitted.only_receives {
            Some("the peer was restored without its key, so nothing is taken from it. Invite it again.".to_owned())
        } else {
            self.peer_withholds.clone()
        }
    }

    /// Leaves the encryption of 0.3.3 to the process that carries the messages. Returns its secret, if the session has
    /// that encryption.
    pub fn hand_over(&mut self) -> Option<Secret> {
        match std::mem::take(&mut self.channel) {
            Channel::Legacy(channel) => Some(channel.into_secret()),
            other => {
                self.channel = other;
                None
            }
        }
    }
}
