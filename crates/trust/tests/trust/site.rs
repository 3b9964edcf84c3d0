//! A site in memory, whose events all lie in one lane for each stream.

use std::cell::Cell;
use std::collections::BTreeMap;

use gundb_core::bundle::{WireLimits, encode_hello};
use gundb_core::fold::{REVERTED, is_reverted};
use gundb_core::log::NewEvent;
use gundb_core::stream_name::system_stream;
use gundb_core::sync::filter::Filter;
use gundb_core::sync::message::{Accept, Hello};
use gundb_core::{Chain, Clock, Dot, Event, Hlc, Lane, Run, SiteId, StreamId};
use gundb_trust::{
    Admitted, AuthMethod, Change, Claim, Code, DEFINITIONS_KEY, Decided, Denial, DenialKind, Expected, Fingerprint,
    Invitation, Key, Keyring, PeerIdentity, Terms, Tool, legacy, revocation, revoked_events,
};
use uuid::Uuid;

#[derive(Clone)]
pub struct Site {
    pub id: SiteId,
    pub name: String,
    pub now_ms: u64,
    pub secrets: Option<String>,
    pub events: BTreeMap<Dot, Event>,
    notes: BTreeMap<String, String>,
    invitations: Vec<Invitation>,
    names: BTreeMap<SiteId, String>,
    draws: Cell<u64>,
}

pub fn stream() -> StreamId {
    StreamId::of_name("moves")
}

pub fn grant(role: &str) -> AuthMethod {
    AuthMethod::Grant(role.to_owned())
}

pub fn terms(name: &str) -> Terms {
    Terms { name: name.to_owned(), push: vec!["*".to_owned()], pull: vec!["*".to_owned()], accepts_any: false }
}

impl Site {
    pub fn new(name: &str) -> Site {
        Site::numbered(name, 0)
    }

    /// Returns one of several sites that have this name.
    pub fn numbered(name: &str, number: u64) -> Site {
        let id = SiteId(Uuid::new_v5(&Uuid::from_u128(number.into()), name.as_bytes()));
        Site {
            id,
            name: name.to_owned(),
            now_ms: 1_800_000_000_000,
            secrets: None,
            events: BTreeMap::new(),
            notes: BTreeMap::new(),
            invitations: Vec::new(),
            names: BTreeMap::from([(id, name.to_owned())]),
            draws: Cell::new(number << 32),
        }
    }

    pub fn decide<T>(&mut self, operation: impl FnOnce(&Site) -> Decided<T, Site>) -> Result<T, Denial> {
        let (value, changes) = operation(self)?;
        self.apply(changes);
        Ok(value)
    }

    fn apply(&mut self, changes: Vec<Change>) {
        for change in changes {
            match change {
                Change::Secrets(secrets) => self.secrets = Some(secrets),
                Change::Note(name, Some(note)) | Change::Observation(name, note) => drop(self.notes.insert(name, note)),
                Change::Note(name, None) => drop(self.notes.remove(&name)),
                Change::Invite(invitation) => {
                    self.invitations.retain(|other| other.terms.name != invitation.terms.name);
                    self.invitations.push(invitation);
                }
                Change::Define(kind, data) => {
                    let event =
                        NewEvent { kind: kind.into(), key: Some(DEFINITIONS_KEY.into()), data, ..self.new_event() };
                    self.append(system_stream(), event);
                }
                Change::Revert(stream, reverts) => reverts.into_iter().for_each(|revert| self.append(stream, revert)),
                Change::Name(name) => drop(self.names.insert(self.id, name)),
                Change::Password { .. } | Change::Login { .. } | Change::Rights(_) | Change::ReviewSessions => {}
            }
        }
    }

    pub fn new_event(&self) -> NewEvent {
        let id = Uuid::from_slice(&self.random().unwrap()[..16]).unwrap();
        NewEvent { id, kind: "Moved".into(), key: None, data: "{}".into(), meta: "{}".into() }
    }

    pub fn append(&mut self, stream: StreamId, NewEvent { id, kind, key, data, meta }: NewEvent) {
        let lane = Lane::new(Run::new(1).unwrap(), 0);
        let dot = Dot { site: self.id, stream, lane, seq: self.clock().unwrap().get(self.id, stream, lane) + 1 };
        let latest = self.events.values().map(|event| event.hlc).max().unwrap_or(Hlc::MIN);
        let (hlc, chain) = (Hlc::tick(latest, self.now_ms).unwrap(), Chain::genesis(self.id, stream, lane));
        self.events
            .insert(dot, Event { dot, hlc, epoch: 0, xact: hlc, id, kind, key, data, meta, salt: [1; 16], chain });
    }

    /// Appends an event, and returns its id.
    pub fn write(&mut self) -> Uuid {
        let event = self.new_event();
        let id = event.id;
        self.append(stream(), event);
        id
    }

    pub fn counts(&self, id: Uuid) -> bool {
        let holds =
            |id: &Uuid| Ok::<_, ()>(self.events.values().any(|event| event.id == *id && event.kind == REVERTED));
        self.events.values().any(|event| event.id == id) && !is_reverted(&id, holds).unwrap()
    }

    pub fn key(&mut self) -> Key {
        self.decide(gundb_trust::own_keys).unwrap().key().unwrap()
    }

    pub fn hello(&self) -> Vec<u8> {
        encode_hello(&Hello {
            protocol: (1, 2),
            software: "test".to_owned(),
            site: self.id,
            run: Run::new(1).unwrap(),
            name: self.name.clone(),
            push: Filter::all(),
            pull: Filter::all(),
            accept: Accept::Any,
            clock: Clock::new(),
            bundle_bytes_max: 1 << 20,
            now_ms: self.now_ms,
            abridgement: Default::default(),
            signing: Vec::new(),
            windows: Vec::new(),
            transfers: None,
        })
    }

    /// Returns this site as it arrives by a way with accept = own, through a signed hello.
    pub fn visitor(&mut self, way: AuthMethod) -> PeerIdentity {
        let (hello, _) =
            legacy::offer(&self.decide(gundb_trust::own_keys).unwrap(), &self.hello(), Vec::new()).unwrap();
        let signer = legacy::verify_offer(&hello, &WireLimits::default()).unwrap().unwrap();
        let claim = signer.proof(self.id).unwrap().map_or(Claim::Lost, Claim::Proven);
        let (site, name, holds) = (self.id, Some(self.name.clone()), Clock::new());
        PeerIdentity {
            shown: None,
            site,
            name,
            claim,
            way,
            is_over_tls: true,
            accepts_any: false,
            expected: None,
            role: None,
            holds,
            offers: Clock::new(),
            announcement: None,
        }
    }

    pub fn admit(&mut self, visitor: &PeerIdentity) -> Result<Admitted, Denial> {
        let admitted = self.decide(|site| gundb_trust::admit(site, visitor))?;
        if let Err(Denial { kind: DenialKind::OtherKey(other, key), .. }) = admitted {
            self.decide(|site| gundb_trust::refused_key(site, other, key))?;
        }
        admitted
    }

    /// Returns the reason why another site is refused; empty if it is let in.
    pub fn refusal(&mut self, other: &mut Site, way: AuthMethod) -> String {
        self.admit(&other.visitor(way)).err().map(|denial| denial.message).unwrap_or_default()
    }

    /// Lets another site in with accept = any, or own, and takes all its events. Returns false if it is refused.
    pub fn take(&mut self, other: &mut Site, accepts_any: bool) -> bool {
        let way = grant(&other.name);
        if self.admit(&PeerIdentity { accepts_any, ..other.visitor(way) }).is_err() {
            return false;
        }
        let events = other.events.iter().filter(|(dot, _)| accepts_any || dot.site == other.id);
        self.events.extend(events.map(|(dot, event)| (*dot, event.clone())));
        self.names.extend(other.names.clone());
        self.run_due();
        true
    }

    /// Does the work of the worker.
    pub fn run_due(&mut self) {
        self.decide(revocation::acknowledge).unwrap();
        while let changes @ [_, ..] = revoked_events::review(self).unwrap().concat().as_slice() {
            self.apply(changes.to_vec());
        }
    }

    pub fn invite(&mut self, terms: &Terms) -> Code {
        let name = self.name.clone();
        let invite = self.decide(|site| gundb_trust::invite(site, &name, terms, None, None, Invitation::VALID_MS));
        Code::Invite(invite.unwrap()).reveal().parse().unwrap()
    }

    pub fn join(&mut self, code: &Code) -> Result<(), Denial> {
        self.decide(|site| gundb_trust::join(site, code)).map(drop)
    }

    /// Returns a new device that this site has invited and admitted.
    pub fn enrol(&mut self, name: &str) -> Site {
        let mut device = Site::new(name);
        device.join(&self.invite(&terms(name))).unwrap();
        assert_eq!(self.refusal(&mut device, AuthMethod::Key), "");
        device
    }

    pub fn revoke(&mut self, name: &str) {
        self.decide(|site| revocation::revoke(site, name)).unwrap();
        self.run_due();
    }

    pub fn withdraw(&mut self, name: &str) {
        self.decide(|site| revocation::withdraw(site, name)).unwrap();
        self.run_due();
    }

    /// Returns the status, the message and the advice of the health check.
    pub fn health(&self, couriers: &[(String, Option<Expected>)]) -> String {
        let finding = gundb_trust::finding(self, couriers, &Default::default(), Tool::Sql).unwrap();
        format!("{} {} {}", finding.status.name(), finding.message, finding.what_to_do.unwrap_or_default())
    }
}

impl Keyring for Site {
    type Error = Denial;

    fn site(&self) -> SiteId {
        self.id
    }

    fn now_ms(&self) -> u64 {
        self.now_ms
    }

    fn random(&self) -> Result<[u8; 32], Denial> {
        let draw = self.draws.replace(self.draws.get() + 1);
        Ok(blake3::hash(format!("{} {draw}", self.name).as_bytes()).into())
    }

    fn secrets(&self) -> Result<Option<String>, Denial> {
        Ok(self.secrets.clone())
    }

    fn note(&self, name: &str) -> Result<Option<String>, Denial> {
        Ok(self.notes.get(name).cloned())
    }

    fn notes(&self, prefix: &str) -> Result<Vec<String>, Denial> {
        Ok(self.notes.iter().filter(|(name, _)| name.starts_with(prefix)).map(|(_, note)| note.clone()).collect())
    }

    fn invitation(&self, fingerprint: Fingerprint) -> Result<Option<Invitation>, Denial> {
        Ok(self.invitations.iter().find(|invitation| invitation.key.fingerprint() == fingerprint).cloned())
    }

    fn invitation_for(&self, name: &str) -> Result<Option<Invitation>, Denial> {
        Ok(self.invitations.iter().find(|invitation| invitation.terms.name == name).cloned())
    }

    fn name_of(&self, site: SiteId) -> Result<Option<String>, Denial> {
        Ok(self.names.get(&site).cloned())
    }

    fn sites_named(&self, name: &str) -> Result<Vec<SiteId>, Denial> {
        Ok(self.names.iter().filter(|(_, other)| *other == name).map(|(site, _)| *site).collect())
    }

    fn clock(&self) -> Result<Clock, Denial> {
        Ok(self.events.keys().copied().collect())
    }

    fn definitions(&self) -> Result<Vec<Event>, Denial> {
        Ok(self.events.values().filter(|event| event.dot.stream == system_stream()).cloned().collect())
    }

    fn event(&self, dot: &Dot) -> Result<Option<Event>, Denial> {
        Ok(self.events.get(dot).cloned())
    }

    fn events_of_id(&self, stream: StreamId, id: Uuid) -> Result<Vec<Event>, Denial> {
        Ok(self.events.values().filter(|event| (event.dot.stream, event.id) == (stream, id)).cloned().collect())
    }
}

/// Asserts that a text contains another.
#[track_caller]
pub fn says(text: impl AsRef<str>, part: &str) {
    assert!(text.as_ref().contains(part), "{:?} lacks {part:?}", text.as_ref());
}
