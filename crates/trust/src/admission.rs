//! The decision whether a peer is let in, and for which key its parcels are sealed.
//!
//! Invariants: a site's first key is pinned. It is replaced only by a key for which it vouches, by an admission, or by
//! the peer's configuration. Nothing is taken from a site that has a key here and does not prove it. Such a site is
//! sent events only if it has logged in as a role of its own: to answer at an address proves nothing. A site that has
//! proven its key by TLS has no session without TLS again.

use gundb_core::limits::is_name;
use gundb_core::{Clock, SiteId};

use crate::arrears::{self, Shown};
use crate::credentials::Request;
use crate::invitation::{enrol, withdrawn};
use crate::keyring::{json, peer_note};
use crate::lost::Lost;
use crate::register::{Known, Register, site_of_peer};
use crate::signatures::{Announcement, policy};
use crate::{Change, Decided, Denial, DenialKind, Expected, Key, Keyring, Proof, Recovery, Terms};

/// Start of the ways that are grants.
pub(crate) const GRANT: &str = "grant/";
const INVITE_AGAIN: &str = "If it was restored or replaced, invite it again.";

/// A site that has sent a message.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PeerIdentity {
    /// The site that the message names.
    pub site: SiteId,
    /// The name in the message if it is a hello; None if it is a bundle.
    pub name: Option<String>,
    /// The key that it has shown.
    pub claim: Claim,
    /// The way by which the message has come.
    pub way: AuthMethod,
    /// True if the message has come inside a TLS connection with the site.
    pub is_over_tls: bool,
    /// True if that way has accept = any.
    pub accepts_any: bool,
    /// The key that the peer's configuration demands.
    pub expected: Option<Expected>,
    /// The role as which it has logged in, if it has come by [`AuthMethod::Key`] to a database.
    pub role: Option<String>,
    /// The events of this site that its hello says it holds.
    pub holds: Clock,
    /// The part of them that it would send, with their signatures.
    pub offers: Clock,
    /// The events in its hello that this site lacks; None if the message has no clock.
    pub shown: Option<Shown>,
    /// The word of its hello about signatures.
    pub announcement: Option<Announcement>,
}

/// The key that a site has shown.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Claim {
    /// None, since its release has no keys.
    Absent,
    /// None, since it has lost its key.
    Lost,
    /// One that it has proven.
    Proven(Proof),
}

/// The way by which a message has come.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum AuthMethod {
    /// A session that the visitor has begun as this role, or by the token or certificate of this grant.
    Grant(String),
    /// A session that the visitor has begun with nothing but its key.
    Key,
    /// A session with the peer of this name.
    Dialled(String),
    /// A courier from the peer of this name.
    Courier(String),
    /// A sealed bundle that the site's owner imports.
    Import,
}

/// The rights of a visitor that is let in.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Admitted {
    /// True if it has lost its key: it may receive, and must not send.
    pub only_receives: bool,
    /// True if it has sent a bundle before its hello.
    pub is_unannounced: bool,
    /// The terms of its invitation, if it has come by its key.
    pub terms: Option<Terms>,
    /// Its treatment while this site lacks events of its own.
    pub recovery: Recovery,
    /// The events of other sites that it may bring, with [`Recovery::Collecting`].
    pub collected: Clock,
    /// A number that changes when a new hello is to ask it for missing signatures.
    pub signature_requests: u64,
}

/// The form of parcels for a peer.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Recipient {
    /// In clear, since it has shown no key.
    Unknown,
    /// Nothing but a hello, since only the fingerprint of its key is known.
    Awaited,
    /// Sealed for the one-time key of its code.
    Invited(Key),
    /// Sealed for its key.
    Known(Key),
}

impl AuthMethod {
    pub(crate) fn label(&self) -> String {
        match self {
            AuthMethod::Grant(name) => format!("{GRANT}{name}"),
            AuthMethod::Dialled(peer) | AuthMethod::Courier(peer) => peer_note(peer),
            AuthMethod::Key => "key".to_owned(),
            AuthMethod::Import => "import".to_owned(),
        }
    }

    pub(crate) fn is_session(&self) -> bool {
        matches!(self, AuthMethod::Grant(_) | AuthMethod::Key | AuthMethod::Dialled(_))
    }

    fn peer(&self) -> Option<&str> {
        match self {
            AuthMethod::Dialled(peer) | AuthMethod::Courier(peer) => Some(peer),
            _ => None,
        }
    }
}

impl Recipient {
    /// Returns the key for which parcels are sealed.
    pub fn key(&self) -> Option<Key> {
        match self {
            Recipient::Invited(key) | Recipient::Known(key) => Some(*key),
            Recipient::Unknown | Recipient::Awaited => None,
        }
    }
}

/// Decides whether a visitor is let in. Notes its key, and the lost events that it shows.
pub fn admit<K: Keyring>(keyring: &K, visitor: &PeerIdentity) -> Decided<Result<Admitted, Denial>, K> {
    let register = Register::read(keyring)?;
    let before = register.known.get(&visitor.site).cloned().unwrap_or_else(|| Known::new(visitor.site));
    let peer = visitor.way.peer();
    let mut case = Case {
        name: match visitor.name.as_ref().filter(|name| is_name(name)) {
            Some(name) if register.admitted().all(|admission| admission.data.site != visitor.site) => name.clone(),
            _ => register.name_of(keyring, visitor.site)?,
        },
        pinned: register.key_of(visitor.site),
        present: peer.map(|peer| site_of_peer(keyring, peer)).transpose()?.flatten(),
        way: visitor.way.label(),
        known: before.clone(),
        register: &register,
        visitor,
        changes: Vec::new(),
    };
    let mut admitted = match case.decide(keyring)? {
        Ok(admitted) => admitted,
        denied => return Ok((denied, Vec::new())),
    };
    if visitor.way.is_session() {
        if before.speaks_tls == Some(true) && !visitor.is_over_tls {
            return Ok((Err(Denial::needs_tls(&case.name)), Vec::new()));
        }
        if matches!(visitor.claim, Claim::Proven(_)) {
            case.known.speaks_tls = Some(visitor.is_over_tls);
        }
    }
    let accepts_any = admitted.terms.as_ref().map_or(visitor.accepts_any, |terms| terms.accepts_any);
    let lost = match admitted.only_receives {
        true => Lost::read(keyring)?,
        false => {
            // A peer with accept = any brings them as it brings all events.
            let offers = if accepts_any { Clock::new() } else { visitor.offers.clone() };
            Lost::with_hello(keyring, visitor.site, &visitor.holds, &offers)?
        }
    };
    if visitor.announcement.is_some() {
        admitted.signature_requests = policy::requests(keyring)?;
    }
    admitted.recovery =
        lost.recovery(&register, Some(visitor.site), visitor.accepts_any && visitor.way != AuthMethod::Key);
    if admitted.recovery == Recovery::None && !crate::rights::unapplied(keyring, &register)?.is_empty() {
        admitted.recovery = Recovery::Withholding;
    }
    if visitor.site == register.own || case.is_courier_bundle() {
        return Ok((Ok(admitted), Vec::new()));
    }
    let Case { mut known, mut changes, way, present, .. } = case;
    changes.extend(lost.changes());
    if visitor.way != AuthMethod::Import && !admitted.only_receives {
        let (collected, note) = arrears::with_hello(keyring, &register, visitor, accepts_any)?;
        changes.extend(note);
        if admitted.recovery == Recovery::None && !collected.is_empty() {
            admitted = Admitted { recovery: Recovery::Collecting, collected, ..admitted };
        }
    }
    known.name = visitor.name.clone().filter(|name| is_name(name)).or(known.name);
    known.signing.update(visitor, register.own);
    let was_keyless = before.key.is_none();
    known.ways.insert(way.clone());
    known.terms = admitted.terms.clone().or(known.terms);
    // Anybody can bring the first key of a site, so that key does not inherit its trust.
    known.trusted_by.retain(|other| *other != way && !(was_keyless && known.key.is_some()));
    known.trusted_by.extend(accepts_any.then_some(way));
    changes.extend((known != before).then(|| known.change()));
    if let Some(peer) = peer.filter(|_| present != Some(visitor.site)) {
        changes.push(Change::Note(peer_note(peer), Some(json(&visitor.site.to_string()))));
    }
    Ok((Ok(admitted), changes))
}

/// Notes for the health check that a key was refused with [`DenialKind::OtherKey`].
pub fn refused_key<K: Keyring>(keyring: &K, site: SiteId, key: Key) -> Decided<(), K> {
    let known = Known::read(keyring, site)?;
    let is_news = known.refused != Some(key) && known.key != Some(key);
    Ok(((), Vec::from_iter(is_news.then(|| Known { refused: Some(key), ..known }.change()))))
}

struct Case<'a> {
    register: &'a Register,
    visitor: &'a PeerIdentity,
    name: String,
    way: String,
    known: Known,
    /// The key that the visitor's site must have.
    pinned: Option<Key>,
    /// The site that has last answered as this peer.
    present: Option<SiteId>,
    changes: Vec<Change>,
}

impl Case<'_> {
    fn is_courier_bundle(&self) -> bool {
        self.visitor.name.is_none() && matches!(self.visitor.way, AuthMethod::Courier(_))
    }

    fn decide<K: Keyring>(&mut self, keyring: &K) -> Result<Result<Admitted, Denial>, K::Error> {
        if self.visitor.site != self.register.own && self.register.refuses(self.visitor.site) {
            return Ok(Err(Denial::denied(format!("site \"{}\" is revoked", self.name))));
        }
        let Claim::Proven(proof) = &self.visitor.claim else {
            let role = self.register.role_of(keyring, self.visitor.site)?;
            return Ok(self.without_key(role.is_some() && role == self.visitor.role));
        };
        if self.is_courier_bundle() {
            return Ok(self.bundle(proof.key));
        }
        for key in proof.predecessors.iter().chain([&proof.key]).map(Key::fingerprint) {
            if keyring.invitation(key)?.is_some() || self.register.admitted().any(|one| one.data.invitation == key) {
                return Ok(Err(Denial::denied("the one-time key of a code cannot be the key of a site")));
            }
        }
        let own = self.register.known.get(&self.register.own);
        let is_for_us = |request: &&Request| {
            own.is_some_and(|own| own.key.iter().chain(&own.former).any(|key| key.fingerprint() == request.inviter))
        };
        let is_known = self.pinned.is_some_and(|pinned| pinned == proof.key || proof.predecessors.contains(&pinned));
        let is_invited = self.register.terms_of(self.visitor.site).is_some();
        let mut invited = None;
        if let Some(request) = proof.requests.iter().find(is_for_us) {
            let has_always_signed = self.visitor.announcement.as_ref().is_some_and(|said| said.has_always_signed);
            match enrol(keyring, self.register, self.visitor.site, &proof.key, request, has_always_signed)? {
                Ok((terms, changes)) => {
                    self.known.former.extend(self.pinned.replace(proof.key).into_iter().chain([request.invitation]));
                    (invited, self.changes) = (Some(terms), changes);
                }
                // A site that is known by this key does not need the code.
                Err(_) if is_known && (self.visitor.way != AuthMethod::Key || is_invited) => {}
                Err(_) if self.known.former.contains(&proof.key) => return Ok(Err(self.replaced_key())),
                Err(denial) => return Ok(Err(denial)),
            }
        }
        Ok(self.with_key(proof, invited))
    }

    /// Returns the key of the site for which the peer stands, if that is not the visitor.
    fn other_occupant(&self) -> Option<Key> {
        let admitted = self.register.admitted_as(self.visitor.way.peer()?);
        let site = match self.visitor.way {
            AuthMethod::Courier(_) => admitted.or(self.present)?,
            _ => admitted.filter(|site| *site == self.visitor.site).or(self.present)?,
        };
        self.register.key_of(site).filter(|_| site != self.visitor.site)
    }

    /// `has_own_role` is true if the visitor has logged in as the role that its invitation has made.
    fn without_key(&mut self, has_own_role: bool) -> Result<Admitted, Denial> {
        let (visitor, name) = (self.visitor, &self.name);
        let unproven = || Denial::denied(format!("site \"{name}\" has not proven its key")).hint(INVITE_AGAIN);
        let has_key = self.pinned.is_some() || visitor.expected.is_some() || self.other_occupant().is_some();
        match visitor.way {
            AuthMethod::Courier(_) if has_key => {
                return Err(Denial::denied("the parcel is in clear and not signed, but the peer has a key"));
            }
            AuthMethod::Dialled(_) if has_key => return Err(unproven()),
            AuthMethod::Key if has_own_role && visitor.claim == Claim::Lost => {
                self.known.lacks_key = true;
                let terms = self.register.terms_of(visitor.site).cloned();
                return Ok(Admitted { only_receives: true, terms, ..Admitted::default() });
            }
            AuthMethod::Key | AuthMethod::Import => return Err(unproven()),
            _ => {}
        }
        let has_come = self.known.ways.contains(&self.way) || visitor.site == self.register.own;
        if self.pinned.is_none() {
            return if has_come { Ok(Admitted::default()) } else { self.newcomer().map(|()| Admitted::default()) };
        }
        // Whoever has a password for one site can read anyway, as a new site. A shared one says nothing about who asks.
        let others = self.register.known.values().filter(|other| other.site != visitor.site);
        let is_shared = { others }.any(|other| other.ways.contains(&self.way));
        if visitor.claim == Claim::Absent || !has_come || is_shared {
            return Err(unproven());
        }
        self.known.lacks_key = true;
        Ok(Admitted { only_receives: true, ..Admitted::default() })
    }

    fn bundle(&self, key: Key) -> Result<Admitted, Denial> {
        match self.pinned {
            Some(_) if self.known.former.contains(&key) => Err(self.replaced_key()),
            // Its hello says why, and may bring a voucher.
            Some(pinned) if pinned != key => Err(Denial { kind: DenialKind::Denied, ..self.other_key(pinned, key) }),
            Some(_) if self.known.ways.contains(&self.way) => Ok(Admitted::default()),
            _ => Ok(Admitted { is_unannounced: true, ..Admitted::default() }),
        }
    }

    fn with_key(&mut self, proof: &Proof, invited: Option<Terms>) -> Result<Admitted, Denial> {
        let (visitor, key) = (self.visitor, proof.key);
        let mut lineage = [&[key], proof.predecessors.as_slice()].concat();
        // Whoever has an old secret can let it vouch for any key of any site.
        let is_taken = |(site, other): (SiteId, Key)| {
            site != visitor.site
                && lineage.contains(&other)
                && (self.pinned != Some(key) || self.register.is_revoked(site))
        };
        if visitor.site != self.register.own && self.register.all_keys().any(is_taken) {
            return Err(Denial::denied(format!("site \"{}\" has the key of another site", self.name)));
        }
        let is_pinned = self.pinned.is_some_and(|pinned| lineage.contains(&pinned));
        if is_pinned {
            lineage.extend(self.known.former.iter().chain(&self.known.key));
        }
        let is_expected = visitor.expected.is_some_and(|expected| {
            lineage.iter().any(|key| expected.matches(key))
                || is_pinned && self.register.has_used(visitor.site, expected)
        });
        if let Some(expected) = visitor.expected.filter(|_| !is_expected) {
            let (found, expected) = (key.fingerprint(), expected.fingerprint());
            let why =
                format!("this is not the site that made the code or has the peer's key: {found} is not {expected}");
            let hint = "Check the peer's address. If the peer has a new key, join with a new code from there.";
            return Err(Denial::denied(why).hint(hint));
        }
        let is_invited_as_peer = invited.as_ref().is_some_and(|terms| Some(terms.name.as_str()) == visitor.way.peer());
        if let Some(other) = self.other_occupant().filter(|_| !is_expected && !is_invited_as_peer) {
            let (message, hint) = match visitor.way {
                AuthMethod::Courier(_) => ("parcel", INVITE_AGAIN),
                _ => ("answer", "If another site has rightly taken its place, drop the peer and add it again."),
            };
            let (other, key) = (other.fingerprint(), key.fingerprint());
            return Err(
                Denial::denied(format!("the peer has the key {other}, but the {message} is from {key}")).hint(hint)
            );
        }
        let is_configured =
            visitor.expected.is_some_and(|one| one.matches(&key)) && self.known.ways.contains(&self.way);
        match self.pinned {
            Some(pinned) if pinned == key => {}
            Some(_) if self.known.former.contains(&key) => return Err(self.replaced_key()),
            Some(pinned) if proof.predecessors.contains(&pinned) || is_configured => {}
            Some(pinned) if matches!(visitor.way, AuthMethod::Key | AuthMethod::Import) => {
                // Anybody can come this way, and must not raise an alarm about another site.
                return Err(Denial { kind: DenialKind::Denied, ..self.other_key(pinned, key) });
            }
            Some(pinned) => return Err(self.other_key(pinned, key)),
            None if is_expected || self.known.ways.contains(&self.way) => {}
            None => self.newcomer()?,
        }
        let terms = invited.or_else(|| self.register.terms_of(visitor.site).cloned());
        if visitor.way == AuthMethod::Key && terms.is_none() {
            return Err(self.uninvited());
        }
        self.known.former.extend(self.pinned.into_iter().chain(proof.predecessors.iter().copied()));
        self.known.pin(key);
        Ok(Admitted { terms: terms.filter(|_| visitor.way == AuthMethod::Key), ..Admitted::default() })
    }

    /// Decides about a site that has never come this way, and has no key here.
    fn newcomer(&self) -> Result<(), Denial> {
        match self.visitor.way {
            AuthMethod::Key => Err(self.uninvited()),
            AuthMethod::Import => Ok(()),
            _ if !self.register.is_closed(&self.way) => Ok(()),
            _ => Err(Denial::denied(format!(
                "site \"{}\" is not known here, and a revoked site has used the same role, token or address",
                self.name
            ))
            .hint("Invite the site, or give it a role or a token of its own.")),
        }
    }

    fn uninvited(&self) -> Denial {
        match &self.visitor.claim {
            Claim::Proven(proof) if !proof.requests.is_empty() => {
                Denial::denied("this is not the site that made the code").hint("Check the address.")
            }
            _ => Denial::denied(format!("site \"{}\" was not invited here", self.name)).hint("Invite it."),
        }
    }

    fn replaced_key(&self) -> Denial {
        Denial::denied(format!("site \"{}\" shows a key that it has replaced", self.name))
            .hint("Join there with its newest recovery code. Or change its key there, and invite it again.")
    }

    fn other_key(&self, pinned: Key, key: Key) -> Denial {
        let (name, found, pinned) = (&self.name, key.fingerprint(), pinned.fingerprint());
        let why = format!("site \"{name}\" shows the key {found}, but its key here is {pinned}");
        Denial::new(DenialKind::OtherKey(self.visitor.site, key), why).hint(INVITE_AGAIN)
    }
}

/// Returns the form of parcels for a peer.
pub fn recipient<K: Keyring>(
    keyring: &K,
    peer: &str,
    expected: Option<Expected>,
) -> Result<Result<Recipient, Denial>, K::Error> {
    let register = Register::read(keyring)?;
    let fits = |site: &SiteId| {
        expected.is_none_or(|expected| {
            register.has_used(*site, expected)
                || register.all_keys().any(|(owner, key)| owner == *site && expected.matches(&key))
        })
    };
    let site = register.admitted_as(peer).into_iter().chain(site_of_peer(keyring, peer)?).find(fits);
    if site.is_some_and(|site| register.refuses(site)) {
        return Ok(
            Err(Denial::denied(format!("site \"{peer}\" is revoked")).hint("Drop the peer, or invite another.")),
        );
    }
    Ok(Ok(match (site.and_then(|site| register.key_of(site)), expected) {
        (Some(key), _) => Recipient::Known(key),
        (None, Some(Expected::Key(key))) if register.withdrawn_codes.contains(&key.fingerprint()) => {
            return Ok(Err(withdrawn()));
        }
        (None, Some(Expected::Key(key))) => match keyring.invitation(key.fingerprint())? {
            Some(invitation) if invitation.expires_ms < keyring.now_ms() => return Ok(Err(invitation.expired())),
            Some(_) => Recipient::Invited(key),
            None => Recipient::Known(key),
        },
        (None, Some(Expected::Fingerprint(_))) => Recipient::Awaited,
        (None, None) => Recipient::Unknown,
    }))
}

/// Returns the key of the receiver that a person names: by its name, its UUID, or the key itself.
pub fn receiver<K: Keyring>(keyring: &K, name: &str) -> Result<Key, K::Error> {
    if let Ok(Expected::Key(key)) = name.parse() {
        return Ok(key);
    }
    let register = Register::read(keyring)?;
    let site = register.find(keyring, name)?;
    if register.is_revoked(site) {
        return Err(Denial::denied(format!("site \"{name}\" is revoked")).into());
    }
    let hint = "Give the key instead of the name. At that site, \"gundb key\" or SELECT gundb.site_key(); prints it.";
    Ok(register.key_of(site).ok_or_else(|| Denial::conflict(format!("site \"{name}\" has no key here")).hint(hint))?)
}
