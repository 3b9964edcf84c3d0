//! This database as the [`Keyring`] of `gundb-trust`, and the changes that it asks for.
//!
//! Must hold: whatever changes a secret or a note is decided under one lock, as of now, and is on disk before anybody
//! hears of it.

use crate::catalog;
use crate::error::{Error, Failure, Result, internal, state};
use crate::forget::log::DatabaseLog;
use crate::log::projections::{self, Reverted};
use crate::log::run;
use crate::pg::attempt::{LockTimeout, attempt};
use crate::pg::{boundary, random, spi};
use crate::replication::durability;
use crate::state::appending::appending;
use crate::state::replica_mode::in_replica_mode;
use crate::state::{stream, transaction};
use gundb_core::forget::{Progress, Record};
use gundb_core::log::{Log, NewEvent};
use gundb_core::retention::refuse_final;
use gundb_core::stream_name::system_stream;
use gundb_core::sync::filter::Filter;
use gundb_core::{Clock, Dot, Event, SiteId, StreamId};
use gundb_trust::rights::{Holder, Rights, RightsChange};
use gundb_trust::{Change, DEFINITIONS_KEY, Decided, Denial, DenialKind, Fingerprint, Invitation, Keyring, revocation};
use pgrx::pg_sys;
use std::cell::OnceCell;
use std::collections::BTreeSet;
use uuid::Uuid;

/// This database, through the active snapshot.
pub struct Keys {
    site: SiteId,
    log: OnceCell<DatabaseLog>,
}

impl From<Denial> for Error {
    fn from(denial: Denial) -> Error {
        let sqlstate = match denial.kind {
            DenialKind::Denied | DenialKind::OtherKey(..) => state::PRIVILEGE,
            DenialKind::Invalid => state::INVALID_PARAMETER,
            DenialKind::NotFound => state::UNDEFINED_OBJECT,
            DenialKind::Conflict => state::WRONG_STATE,
            DenialKind::Damaged => state::INVALID_BINARY,
        };
        denial.hint.into_iter().fold(Error::new(sqlstate, denial.message), Error::hint)
    }
}

impl From<Denial> for Failure {
    fn from(denial: Denial) -> Failure {
        Error::from(denial).into()
    }
}

impl Keys {
    /// Opens the database without drawing a site.
    pub fn open() -> Result<Keys> {
        Ok(Keys { site: catalog::site_if_any()?.unwrap_or(SiteId(Uuid::nil())), log: OnceCell::new() })
    }

    /// Like [`Keys::log`], with only the stream of definitions.
    pub fn definitions_log(&self) -> Result<DatabaseLog> {
        DatabaseLog::of_definitions()
    }

    pub fn log(&self) -> Result<&DatabaseLog> {
        match self.log.get() {
            Some(log) => Ok(log),
            None => DatabaseLog::for_reading().map(|log| self.log.get_or_init(|| log)),
        }
    }
}

#[deny(clippy::missing_trait_methods)]
impl Keyring for Keys {
    type Error = Failure;

    fn site(&self) -> SiteId {
        self.site
    }

    fn now_ms(&self) -> u64 {
        run::now_ms()
    }

    fn random(&self) -> Result<[u8; 32]> {
        random::bytes()
    }

    fn secrets(&self) -> Result<Option<String>> {
        catalog::site_secrets()
    }

    fn note(&self, name: &str) -> Result<Option<String>> {
        catalog::trust_note(name)
    }

    fn notes(&self, prefix: &str) -> Result<Vec<String>> {
        catalog::trust_notes(prefix)
    }

    fn invitation(&self, fingerprint: Fingerprint) -> Result<Option<Invitation>> {
        catalog::invitation(fingerprint)
    }

    fn invitation_for(&self, name: &str) -> Result<Option<Invitation>> {
        catalog::invitation_for(name)
    }

    fn name_of(&self, site: SiteId) -> Result<Option<String>> {
        catalog::site_name(&site)
    }

    fn sites_named(&self, name: &str) -> Result<Vec<SiteId>> {
        Ok(catalog::site_names(None)?.into_iter().filter(|named| named.name == name).map(|named| named.site).collect())
    }

    fn clock(&self) -> Result<Clock> {
        self.log()?.clock()
    }

    fn dropped_streams(&self) -> Result<BTreeSet<StreamId>> {
        Ok(catalog::left_streams()?.iter().map(|name| StreamId::of_name(name)).collect())
    }

    fn waiting_clock(&self) -> Result<Clock> {
        crate::apply::waiting_clock()
    }

    fn pull_of(&self, name: &str, is_peer: bool) -> Result<Option<Filter>> {
        let patterns = match is_peer {
            true => catalog::find_peer(name)?.map(|peer| peer.pull),
            false => catalog::grants()?.into_iter().find(|(role, _)| role == name).map(|(_, grant)| grant.push),
        };
        Ok(patterns.and_then(|patterns| Filter::parse(&patterns).ok()))
    }

    fn retired(&self) -> Result<BTreeSet<SiteId>> {
        gundb_core::members::retired(&self.definitions_log()?, catalog::is_definer)
    }

    fn is_updated(&self) -> Result<bool> {
        catalog::has_unsigned_runs()
    }

    fn gives_scopes(&self) -> Result<bool> {
        catalog::has_declared_scopes()
    }

    fn require_signatures(&self) -> Result<Option<bool>> {
        Ok(crate::settings::require_signatures())
    }

    fn definitions(&self) -> Result<Vec<Event>> {
        self.definitions_log()?.events_of_key(system_stream(), DEFINITIONS_KEY, usize::MAX)
    }

    fn event(&self, dot: &Dot) -> Result<Option<Event>> {
        self.log()?.event(dot)
    }

    fn events_of_id(&self, stream: StreamId, id: Uuid) -> Result<Vec<Event>> {
        self.log()?.events_of_ids(stream, &[id].into())
    }
}

/// Reads the keyring as of now.
pub fn read<T>(f: impl FnOnce(&Keys) -> Result<T>) -> Result<T> {
    spi::as_owner(|| spi::with_latest_snapshot(|| f(&Keys::open()?)))
}

/// Runs an operation, and makes its changes.
pub fn decide<T>(operation: impl Fn(&Keys) -> Decided<T, Keys>) -> Result<T> {
    spi::as_owner(|| spi::with_latest_snapshot(run::open))?;
    let mut decided = read(&operation)?;
    if decided.1.iter().any(|change| matches!(change, Change::Secrets(_) | Change::Note(..))) {
        catalog::lock_secrets()?;
        decided = read(&operation)?;
    }
    apply(decided.1).map(|()| decided.0)
}

pub fn apply(changes: Vec<Change>) -> Result<()> {
    if changes.iter().any(|change| !matches!(change, Change::Observation(..))) {
        durability::promise()?;
    }
    changes.into_iter().try_for_each(|change| match change {
        Change::Secrets(secrets) => catalog::set_site_secrets(&secrets),
        Change::Note(name, note) => catalog::set_trust_note(&name, note.as_deref()),
        // Two sessions with one site may write it at once, and neither must wait or fail for that.
        Change::Observation(name, note) => {
            attempt(LockTimeout::Short, || catalog::set_trust_note(&name, Some(&note))).map(drop)
        }
        Change::Invite(invitation) => catalog::put_invitation(&invitation),
        Change::Define(kind, data) => {
            let (kind, key) = (kind.to_owned(), Some(DEFINITIONS_KEY.to_owned()));
            catalog::append_definition(&NewEvent { id: Uuid::nil(), kind, key, data, meta: String::new() })
        }
        Change::Name(name) => catalog::name_site(&run::site()?, &name),
        Change::Password { role, verifier } => catalog::set_invited_password(&role, &verifier),
        Change::Login { role, is_allowed } => set_login(&role, is_allowed),
        Change::Rights(change) => restore_rights(change),
        Change::Revert(stream, reverts) => revert(stream, reverts),
        Change::ReviewSessions => {
            transaction::with(|t| t.peers_changed = true);
            Ok(())
        }
    })
}

/// Gives a grant or a peer the rights that it had before a restore.
fn restore_rights(RightsChange { of, rights }: RightsChange) -> Result<()> {
    match (of, rights) {
        (Holder::Role(role), Some(grant)) if catalog::find_role(&role)?.is_some() => catalog::set_grant(&role, &grant),
        (Holder::Role(role), _) => catalog::end_grant(&role).map(drop),
        (Holder::Peer(name), Some(Rights { push, pull, accepts_any })) => catalog::find_peer(&name)?
            .map_or(Ok(()), |peer| catalog::update_peer(&catalog::Peer { push, pull, accepts_any, ..peer })),
        _ => Ok(()),
    }
}

/// Does not wait for the role's row, which a thief can keep locked by changing the password.
fn set_login(role: &str, is_allowed: bool) -> Result<()> {
    if attempt(LockTimeout::Short, || catalog::set_login(role, is_allowed))?.is_ok() {
        return Ok(());
    }
    let (name, how) = (catalog::quote_identifier(role), if is_allowed { "LOGIN" } else { "NOLOGIN" });
    let hint = format!("End its sessions, and run ALTER ROLE {name} {how};");
    boundary::notice_with_hint(format!("could not change role \"{role}\""), &hint)
}

/// Returns the records of orders to forget, of which those that are revoked events are not trusted.
pub fn distrust(mut records: Vec<Record>) -> Result<Vec<Record>> {
    if records.iter().any(|record| record.progress != Progress::Destroyed) && catalog::Feature::Keys.is_installed() {
        read(|keys| revocation::distrust(keys, &mut records))?;
    }
    Ok(records)
}

/// Appends reverts the way events of other sites arrive: a row that its table refuses waits, and holds up nothing.
fn revert(stream: StreamId, reverts: Vec<NewEvent>) -> Result<()> {
    let streams = catalog::streams()?;
    let table = streams.iter().find(|table| table.stream == stream).ok_or_else(|| internal("a stream is gone"))?;
    read(|keys| {
        refuse_final(keys.log()?, &table.name, &gundb_trust::revoked_events::named_by_hand(&reverts), run::now_ms())
    })?;
    let label = stream::label(table.table)?;
    let insert = |spi: &spi::Spi| appending(table.table, || catalog::append_events(spi, &label, &reverts));
    projections::before_change()?;
    spi::as_table_owner(table.table, || in_replica_mode(pg_sys::Oid::INVALID, || spi::connect(insert)))?;
    let Some(first_id) = reverts.first().map(|revert| revert.id) else { return Ok(()) };
    let first = || Ok(read(|keys| keys.events_of_id(stream, first_id))?.pop());
    let keys = reverts.into_iter().filter_map(|revert| revert.key).collect();
    projections::reverted(&Reverted { stream: &table.name, keys, first: &first })
}

/// Draws the site's key with its first definition or peer.
pub fn before_commit() -> Result<()> {
    // A transaction that gives the site a new identity has drawn the key for that.
    if !transaction::with(|t| core::mem::take(&mut t.needs_key) && !t.ends_run) {
        return Ok(());
    }
    spi::with_latest_snapshot(|| {
        let is_due = catalog::find_extension()?.is_some()
            && catalog::Feature::Keys.is_installed()
            && catalog::site_secrets()?.is_none()
            && catalog::system_table()?.is_some()
            && catalog::site_if_any()?.is_some();
        if is_due { decide(gundb_trust::draw_key) } else { Ok(()) }
    })
}
