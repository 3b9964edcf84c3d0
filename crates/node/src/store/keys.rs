//! The store as the [`Keyring`] of `gundb-trust`.
//!
//! Notes are in the table `meta`. The secret key is a file beside the store's, which only its owner can read.
//! Invitations are files too, so that a site can invite while its daemon runs.
//!
//! Invariants: one operation at a time makes changes. A secret is on disk before the note that goes with it.

use std::collections::BTreeSet;
use std::fs;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::sync::PoisonError;
use std::sync::atomic::Ordering;

use gundb_core::forget::Record;
use gundb_core::log::{Log, NewEvent};
use gundb_core::retention::refuse_final;
use gundb_core::stream_name::system_stream;
use gundb_core::sync::filter::Filter;
use gundb_core::{Clock, Dot, Event, SiteId, StreamId};
use gundb_trust::{
    Change, DEFINITIONS_KEY, Decided, Denial, DenialKind, Fingerprint, Invitation, Keyring, lost, revocation,
};
use uuid::Uuid;

use crate::durable::{create_directories, keep_owner, write_private};
use crate::error::{Error, Kind, Result};
use crate::store::forget::{Parts, ReadLog};
use crate::store::transaction::{StoreTransaction, now_ms, random, uuid_v7};
use crate::store::{Edge, New, append, declare, meta_keys};

/// Names within the store's directory.
const SECRET_FILE: &str = "secret.key";
const INVITATIONS: &str = "invitations";

/// A snapshot or a transaction of the store, with its directory if it has one.
pub struct Keys<'a, L = ReadLog> {
    pub log: &'a L,
    directory: Option<&'a Path>,
}

impl<'a, L> Keys<'a, L> {
    /// Returns the keyring without its secrets and invitations.
    pub(super) fn of(log: &'a L) -> Keys<'a, L> {
        Keys { log, directory: None }
    }
}

impl From<Denial> for Error {
    fn from(denial: Denial) -> Error {
        let kind = match denial.kind {
            DenialKind::Denied | DenialKind::OtherKey(..) => Kind::Differs,
            DenialKind::Invalid => Kind::Invalid,
            DenialKind::NotFound => Kind::NotFound,
            DenialKind::Conflict => Kind::Conflict,
            DenialKind::Damaged => Kind::Damaged,
        };
        Error { hint: denial.hint, ..Error::new(kind, denial.message) }
    }
}

fn at(path: &Path) -> impl Fn(std::io::Error) -> Error {
    move |why| Error { message: format!("{}: {why}", path.display()), ..why.into() }
}

fn read_if_any(path: Option<PathBuf>) -> Result<Option<String>> {
    let Some(path) = path else { return Ok(None) };
    match fs::read_to_string(&path) {
        Err(why) if why.kind() == ErrorKind::NotFound => Ok(None),
        read => read.map(Some).map_err(at(&path)),
    }
}

fn parse_invitation(text: &str) -> Result<Invitation> {
    serde_json::from_str(text).map_err(|why| Error::damaged(format!("an invitation: {why}")))
}

#[deny(clippy::missing_trait_methods)]
impl<L: Log<Error = Error> + Parts> Keyring for Keys<'_, L> {
    type Error = Error;

    fn site(&self) -> SiteId {
        self.log.site()
    }

    fn now_ms(&self) -> u64 {
        now_ms()
    }

    fn random(&self) -> Result<[u8; 32]> {
        random()
    }

    fn secrets(&self) -> Result<Option<String>> {
        read_if_any(self.directory.map(|directory| directory.join(SECRET_FILE)))
    }

    fn note(&self, name: &str) -> Result<Option<String>> {
        self.log.parts().0.meta(&meta_keys::trust(name))?.map(String::from_utf8).transpose().map_err(Error::damaged)
    }

    fn notes(&self, prefix: &str) -> Result<Vec<String>> {
        let notes = self.log.parts().0.metas(&meta_keys::trust(prefix))?;
        notes.into_iter().map(|note| String::from_utf8(note).map_err(Error::damaged)).collect()
    }

    fn invitation(&self, fingerprint: Fingerprint) -> Result<Option<Invitation>> {
        let path = self.directory.map(|directory| directory.join(INVITATIONS).join(format!("{fingerprint}.json")));
        read_if_any(path)?.as_deref().map(parse_invitation).transpose()
    }

    fn invitation_for(&self, name: &str) -> Result<Option<Invitation>> {
        Ok(invitations(self.directory)?.into_iter().find(|invitation| invitation.terms.name == name))
    }

    fn name_of(&self, site: SiteId) -> Result<Option<String>> {
        Ok(self.log.parts().2.sites.get(&site).cloned())
    }

    fn sites_named(&self, name: &str) -> Result<Vec<SiteId>> {
        Ok(self.log.parts().2.sites.iter().filter(|(_, other)| *other == name).map(|(site, _)| *site).collect())
    }

    fn clock(&self) -> Result<Clock> {
        self.log.clock()
    }

    fn waiting_clock(&self) -> Result<Clock> {
        super::apply::waiting_clock(self.log.parts().0)
    }

    /// An edge node cannot drop a stream.
    fn dropped_streams(&self) -> Result<BTreeSet<StreamId>> {
        Ok(BTreeSet::new())
    }

    /// A daemon goes on while its configuration file is invalid, and so must its sessions.
    fn pull_of(&self, name: &str, is_peer: bool) -> Result<Option<Filter>> {
        let links = super::links::all(self.log.parts().0, self.log.directory()).unwrap_or_default();
        Ok(links.into_iter().rfind(|link| link.name == name && link.is_peer == is_peer).map(|link| link.pull))
    }

    fn retired(&self) -> Result<BTreeSet<SiteId>> {
        gundb_core::members::retired(self.log, |site| self.log.parts().0.is_definer(&site.0))
    }

    fn require_signatures(&self) -> Result<Option<bool>> {
        gundb_trust::noted_requirement(self)
    }

    /// Only a database gives tables their scopes.
    fn gives_scopes(&self) -> Result<bool> {
        Ok(false)
    }

    fn is_updated(&self) -> Result<bool> {
        Ok(self.log.parts().0.meta(meta_keys::SIGNS)?.is_none())
    }

    fn definitions(&self) -> Result<Vec<Event>> {
        self.log.events_of_key(system_stream(), DEFINITIONS_KEY, usize::MAX)
    }

    fn event(&self, dot: &Dot) -> Result<Option<Event>> {
        self.log.event(dot)
    }

    fn events_of_id(&self, stream: StreamId, id: Uuid) -> Result<Vec<Event>> {
        self.log.events_of_ids(stream, &[id].into())
    }
}

impl Edge {
    /// Returns the store's directory. A store that has none has no key.
    pub(crate) fn directory(&self) -> Option<&Path> {
        self.file.as_deref()?.parent()
    }

    /// Reads the keyring.
    pub fn read_keys<T>(&self, read: impl FnOnce(&Keys<'_>) -> Result<T>) -> Result<T> {
        read(&Keys { log: &self.log()?, directory: self.directory() })
    }

    /// Runs an operation of `gundb-trust`, and makes its changes.
    pub fn decide<T>(&self, operation: impl for<'a> Fn(&Keys<'a>) -> Decided<T, Keys<'a>>) -> Result<T> {
        let _only_one = self.deciding.lock().unwrap_or_else(PoisonError::into_inner);
        let (value, mut changes) = self.read_keys(operation)?;
        let directory = || self.directory().ok_or_else(|| Error::new(Kind::Invalid, "a store in memory has no key"));
        for change in changes.extract_if(.., |change| matches!(change, Change::Secrets(_) | Change::Invite(_))) {
            match change {
                Change::Secrets(text) => write(&directory()?.join(SECRET_FILE), &text)?,
                Change::Invite(invitation) => put_invitation(&directory()?.join(INVITATIONS), &invitation)?,
                _ => {}
            }
        }
        let reviews = u64::from(changes.contains(&Change::ReviewSessions));
        let matters = changes.iter().any(|change| !matches!(change, Change::Observation(..)));
        if !changes.is_empty() {
            // A store whose disk is full must still send its events.
            let written = self.writer.call(matters, move |writing| apply(writing, changes.clone()));
            written.or_else(|error| if matters { Err(error) } else { Ok(()) })?;
        }
        self.session_reviews.fetch_add(reviews, Ordering::AcqRel);
        Ok(value)
    }

    /// Returns the last invitation for each name.
    pub fn invitations(&self) -> Result<Vec<Invitation>> {
        invitations(self.directory())
    }

    /// Makes the next hello of a peer that is added under this name its first, and ends its transfers.
    pub fn reset_peer(&self, name: &str) -> Result<()> {
        let peer = name.to_owned();
        self.writer.call(true, move |writing| {
            writing.change();
            writing.state.needs_upkeep = true;
            super::transfers::end(writing.tables, &peer)
        })?;
        self.decide(|_| Ok(((), vec![gundb_trust::reset_peer(name)])))
    }

    // Name up to version 0.3.4.
    #[doc(hidden)]
    pub fn forget_peer(&self, name: &str) -> Result<()> {
        self.reset_peer(name)
    }
}

fn write(path: &Path, text: &str) -> Result<()> {
    write_private(path, text.as_bytes()).map_err(at(path))
}

fn invitations(directory: Option<&Path>) -> Result<Vec<Invitation>> {
    let folder = directory.map(|directory| directory.join(INVITATIONS)).filter(|folder| folder.exists());
    let all = folder.as_deref().map(invitations_in).transpose()?;
    Ok(all.into_iter().flatten().map(|(_, invitation)| invitation).collect())
}

/// Returns the invitations that can be read, with their files.
fn invitations_in(folder: &Path) -> Result<Vec<(PathBuf, Invitation)>> {
    let mut all = Vec::new();
    for entry in fs::read_dir(folder).map_err(at(folder))? {
        let path = entry?.path();
        let invitation = fs::read_to_string(&path).ok().and_then(|text| parse_invitation(&text).ok());
        all.extend(invitation.map(|invitation| (path, invitation)));
    }
    Ok(all)
}

fn put_invitation(folder: &Path, invitation: &Invitation) -> Result<()> {
    if !folder.exists() {
        create_directories(folder).map_err(at(folder))?;
        keep_owner(&folder.with_file_name(SECRET_FILE), &fs::File::open(folder)?);
    }
    for (path, other) in invitations_in(folder)? {
        if other.terms.name == invitation.terms.name {
            fs::remove_file(&path).map_err(at(&path))?;
        }
    }
    let text = serde_json::to_string(invitation).map_err(Error::damaged)?;
    write(&folder.join(format!("{}.json", invitation.key.fingerprint())), &text)
}

pub(super) fn apply(writing: &mut StoreTransaction<'_, '_>, changes: Vec<Change>) -> Result<()> {
    changes.into_iter().try_for_each(|change| match change {
        Change::Note(name, Some(note)) | Change::Observation(name, note) => {
            writing.put_meta(&meta_keys::trust(&name), note.as_bytes())
        }
        Change::Note(name, None) => writing.remove_meta(&meta_keys::trust(&name)),
        Change::Define(kind, data) => {
            let (kind, key, meta) = (kind.to_owned(), Some(DEFINITIONS_KEY.to_owned()), "{}".to_owned());
            let event = NewEvent { id: uuid_v7(now_ms())?, kind, key, data, meta };
            append::append_own(writing, system_stream(), vec![event])
        }
        Change::Name(name) => declare::name_site(writing, &name),
        Change::Revert(stream, reverts) => {
            let stream = writing.state.definitions.name(stream).unwrap_or_default().to_owned();
            refuse_final(writing, &stream, &gundb_trust::revoked_events::named_by_hand(&reverts), now_ms())?;
            let new = |NewEvent { id, kind, key, data, meta }| New {
                stream: stream.clone(),
                kind,
                key,
                data,
                meta: Some(meta),
                id: Some(id),
                expected_version: None,
            };
            append::append_reverts(writing, reverts.into_iter().map(new).collect()).map(drop)
        }
        // Files are written before the transaction, and sessions are told after it.
        Change::Secrets(_) | Change::Invite(_) | Change::ReviewSessions => Ok(()),
        // An edge node has no roles.
        Change::Password { .. } | Change::Login { .. } | Change::Rights(_) => Ok(()),
    })
}

/// Returns true if the site has had a secret key, and its file is gone. A user who may not read that file can tell too.
pub(super) fn has_lost_key(writing: &StoreTransaction<'_, '_>) -> Result<bool> {
    let has_file = writing.directory.is_some_and(|directory| directory.join(SECRET_FILE).exists());
    Ok(!has_file && gundb_trust::signatures::has_lost_secret(&Keys::of(writing))?)
}

/// Notes that this site removes these events on purpose, so that its own among them never count as lost.
pub(super) fn note_removal(writing: &mut StoreTransaction<'_, '_>, events: &Clock) -> Result<()> {
    let note = lost::given_up_note(writing.state.site, events);
    apply(writing, Vec::from_iter(note.map(|(name, note)| Change::Note(name, Some(note)))))
}

/// Returns the records of orders to forget, of which those that are revoked events are not trusted.
pub(super) fn distrust<L: Log<Error = Error> + Parts>(log: &L, mut records: Vec<Record>) -> Result<Vec<Record>> {
    if log.parts().2.has_revocations {
        revocation::distrust(&Keys { log, directory: None }, &mut records)?;
    }
    Ok(records)
}
