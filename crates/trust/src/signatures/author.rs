//! This site's note about the signatures of one site, which may be this one.
//!
//! Invariants: keys are only added, so a replaced key stays good for what it has signed. Once the site has declared,
//! each of its events that is held or waits here has a stored proof, or is in its history, or in a gap.

use std::collections::BTreeSet;

use data_encoding::BASE64;
use gundb_core::definitions::SITE_ADMITTED;
use gundb_core::{Clock, Dot, Seq, SiteId, as_text};
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::declaration::{Declaration, History, declaration_id};
use super::{lane_of, policy};
use crate::keyring::{json, parse, read_note};
use crate::register::{Admission, Known, Register, of_type};
use crate::{Change, Key, Keyring};

const AUTHOR: &str = "author/";
const DECLARATIONS: &str = "declarations/";
/// Start of the names of the notes with the time at which sessions began anew to ask for a site's signatures.
pub(super) const ASKED: &str = "asked/";
/// Start of the names of the notes with the time of the refusal about which a person has last decided.
const DECIDED: &str = "decided/";
/// Maximum number of declarations of a site that are kept, and that are read from one bundle.
const DECLARATIONS_MAX: usize = 16;
/// Number of a site's keys beyond which a declaration adds only its own.
const KEYS_MAX: usize = 2_048;
/// Time after which sessions begin anew to ask again for missing signatures.
const ASK_AGAIN_MS: u64 = 3_600_000;

/// Consecutive events of a lane, some of which are here without a signature.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Gap {
    /// The first event.
    #[serde(with = "as_text")]
    pub first: Dot,
    /// The seq of the last event.
    pub last: Seq,
}

/// An event that was refused because it had no signature that counts.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Unproven {
    #[serde(with = "as_text")]
    pub dot: Dot,
    pub peer: String,
    pub at_ms: u64,
}

/// The note.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Author {
    site: Uuid,
    /// The keys whose signatures count.
    pub keys: BTreeSet<Key>,
    /// The ids of the site's declarations. These have a note of their own, since they may be large.
    pub declaration_ids: Vec<u64>,
    pub(super) has_history: bool,
    pub(super) inviter: Option<Uuid>,
    /// The key of the last declaration that did not count, and the time of its arrival.
    pub(super) offered: Option<(Key, u64)>,
    /// An event that is held here, and differs from the history that the site has declared.
    pub(super) differing: Option<String>,
    unproven: Option<Unproven>,
    /// The last peer whose unsigned events of the site were taken; empty for an import.
    pub(super) unsigned_from: Option<String>,
    /// At most one in each lane, ascending.
    gaps: Vec<Gap>,
    #[serde(skip)]
    history: Option<History>,
    /// All declarations, if any are new.
    #[serde(skip)]
    declarations: Option<Vec<Vec<u8>>>,
    #[serde(skip)]
    is_changed: bool,
}

impl Author {
    /// Reads the note about a site.
    pub fn read<K: Keyring>(keyring: &K, site: SiteId) -> Result<Author, K::Error> {
        Ok(Author { site: site.0, ..read_note(keyring, &format!("{AUTHOR}{site}"))?.unwrap_or_default() })
    }

    pub(super) fn all<K: Keyring>(keyring: &K) -> Result<Vec<Author>, K::Error> {
        Ok(keyring.notes(AUTHOR)?.iter().map(|note| parse(note)).collect::<Result<_, _>>()?)
    }

    /// Returns the changes that put a key which this site has drawn into its dumps.
    pub(crate) fn drawn<K: Keyring>(keyring: &K, site: SiteId, key: Key) -> Result<Vec<Change>, K::Error> {
        let mut author = Author::read(keyring, site)?;
        author.is_changed = author.keys.insert(key);
        Ok(author.into_changes())
    }

    pub(super) fn site(&self) -> SiteId {
        SiteId(self.site)
    }

    /// Returns true if a declaration of the site counts here.
    pub fn has_declared(&self) -> bool {
        !self.declaration_ids.is_empty()
    }

    /// Returns true if the site is known to sign all events beyond its [history](Author::history).
    pub fn signs<K: Keyring>(&self, keyring: &K) -> Result<bool, K::Error> {
        Ok(self.has_declared()
            || match self.site() == keyring.site() {
                true => !self.keys.is_empty() && !keyring.is_updated()?,
                false => {
                    Known::read(keyring, self.site())?.signing.has_always_signed
                        || self.was_admitted_signing(keyring)?
                }
            })
    }

    fn was_admitted_signing<K: Keyring>(&self, keyring: &K) -> Result<bool, K::Error> {
        let admissions = of_type::<Admission>(&keyring.definitions()?, SITE_ADMITTED);
        let mut own = admissions.iter().filter(|one| one.dot.site == keyring.site());
        Ok(own.any(|one| one.data.site == self.site() && one.data.has_always_signed))
    }

    /// Returns the site's declarations.
    pub fn declarations<K: Keyring>(&self, keyring: &K) -> Result<Vec<Vec<u8>>, K::Error> {
        if let Some(declarations) = &self.declarations {
            return Ok(declarations.clone());
        }
        let texts: Vec<String> = read_note(keyring, &format!("{DECLARATIONS}{}", self.site))?.unwrap_or_default();
        Ok(texts.iter().filter_map(|text| BASE64.decode(text.as_bytes()).ok()).collect())
    }

    /// Returns the events that the site wrote before it signed.
    pub fn history<K: Keyring>(&mut self, keyring: &K) -> Result<&History, K::Error> {
        if self.history.is_none() && self.has_history {
            let all = self.declarations(keyring)?;
            let all = all.iter().filter_map(|bytes| Declaration::read(self.site(), bytes));
            self.history = Some(all.map(|declaration| declaration.history).fold(History::default(), History::join));
        }
        Ok(self.history.get_or_insert_default())
    }

    /// Takes those of these declarations that are of the site, and whose keys count.
    pub fn learn<K: Keyring>(&mut self, keyring: &K, declarations: &[impl AsRef<[u8]>]) -> Result<(), K::Error> {
        let own = declarations.iter().map(AsRef::as_ref).filter(|bytes| bytes.starts_with(self.site.as_bytes()));
        let new = own.filter(|bytes| !self.declaration_ids.contains(&declaration_id(bytes))).take(DECLARATIONS_MAX);
        let mut new: Vec<_> = new.filter_map(|bytes| Some((bytes, Declaration::read(self.site(), bytes)?))).collect();
        if new.is_empty() {
            return Ok(());
        }
        let (register, had_declared) = (Register::read(keyring)?, self.has_declared());
        let mut vouched = policy::vouched_keys(keyring, &register, self)?;
        if vouched.is_empty() && self.site() != keyring.site() {
            vouched.extend(new.iter().map(|(_, declaration)| declaration.key));
        }
        let counts = |one: &Declaration, vouched: &BTreeSet<Key>| {
            one.predecessors.iter().chain([&one.key]).any(|key| vouched.contains(key))
        };
        while let Some(at) = new.iter().position(|(_, declaration)| counts(declaration, &vouched)) {
            let (bytes, declaration) = new.remove(at);
            self.take(keyring, bytes, declaration)?;
            vouched.extend(policy::vouched_keys(keyring, &register, self)?);
        }
        let offered = new.last().map(|(_, declaration)| (declaration.key, keyring.now_ms()));
        self.offered = offered.or(self.offered).filter(|(key, _)| !self.keys.contains(key));
        self.is_changed = true;
        if !had_declared && self.has_declared() && self.site() != keyring.site() {
            // A release without signatures has noted no gaps for the events that it left waiting.
            if keyring.is_updated()? {
                self.add_gaps_up_to(&keyring.waiting_clock()?);
            }
            self.lacks_all_proofs(keyring)?;
        }
        self.trim_gaps(keyring)
    }

    fn take<K: Keyring>(&mut self, keyring: &K, bytes: &[u8], declaration: Declaration) -> Result<(), K::Error> {
        let mut all = self.declarations(keyring)?;
        all.retain(|other| other != bytes);
        all.push(bytes.to_vec());
        if all.len() > DECLARATIONS_MAX {
            // The first one stays, for sites that know only the first key.
            all.remove(1);
        }
        self.declaration_ids = all.iter().map(|bytes| declaration_id(bytes)).collect();
        (self.declarations, self.history) = (Some(all), None);
        let room = KEYS_MAX.saturating_sub(self.keys.len());
        self.keys.extend(declaration.other_keys.into_iter().take(room).chain([declaration.key]));
        self.has_history |= !declaration.history.dropped.is_empty();
        self.inviter = self.inviter.or(declaration.inviter.map(|inviter| inviter.0));
        for (dot, chain) in &declaration.history.heads {
            self.has_history = true;
            if keyring.event(dot)?.is_some_and(|held| held.chain != *chain) {
                self.differing = Some(dot.to_string());
            }
        }
        Ok(())
    }

    /// Notes that no event of the site that is held has a stored proof.
    pub fn lacks_all_proofs<K: Keyring>(&mut self, keyring: &K) -> Result<(), K::Error> {
        self.add_gaps_up_to(&keyring.clock()?);
        self.trim_gaps(keyring)
    }

    fn add_gaps_up_to(&mut self, clock: &Clock) {
        for head in clock.of_site(self.site()).iter() {
            self.add_gap(Gap { first: Dot { seq: 1, ..head }, last: head.seq });
        }
    }

    fn trim_gaps<K: Keyring>(&mut self, keyring: &K) -> Result<(), K::Error> {
        let History { clock, dropped, .. } = self.history(keyring)?.clone();
        self.gaps.retain(|gap| !dropped.contains(&gap.first.stream));
        for head in clock.iter() {
            self.close_gap(Gap { first: Dot { seq: 1, ..head }, last: head.seq });
        }
        Ok(())
    }

    /// Notes that a peer has brought events without signatures, which were taken or wait.
    pub fn took_unsigned(&mut self, peer: &str, events: Gap, are_waiting: bool) {
        if self.unsigned_from.is_none() || self.has_declared() {
            (self.unsigned_from, self.is_changed) = (Some(peer.to_owned()), true);
        }
        // Events that are in their streams are found when the site declares.
        if self.has_declared() || are_waiting {
            self.add_gap(events);
        }
    }

    /// Notes that an event was refused because it had no signature that counts.
    pub fn refused_unsigned(&mut self, peer: &str, dot: Dot, at_ms: u64) {
        (self.unproven, self.is_changed) = (Some(Unproven { dot, peer: peer.to_owned(), at_ms }), true);
    }

    fn add_gap(&mut self, new: Gap) {
        self.is_changed = true;
        let at = self.gaps.partition_point(|gap| lane_of(&gap.first) < lane_of(&new.first));
        match self.gaps.get_mut(at).filter(|gap| lane_of(&gap.first) == lane_of(&new.first)) {
            Some(gap) => *gap = Gap { first: gap.first.min(new.first), last: gap.last.max(new.last) },
            None => self.gaps.insert(at, new),
        }
    }

    /// Returns true if a gap begins within these events.
    pub fn wants(&self, events: Gap) -> bool {
        self.gaps.iter().any(|gap| events.has(&gap.first))
    }

    /// Notes that these events need no further proof.
    pub fn close_gap(&mut self, proven: Gap) {
        for gap in self.gaps.iter_mut().filter(|gap| proven.has(&gap.first)) {
            (gap.first.seq, self.is_changed) = (proven.last + 1, true);
        }
        self.gaps.retain(|gap| gap.first.seq <= gap.last);
    }

    /// Returns the events of a site that has declared whose signatures are missing here.
    pub fn gaps<K: Keyring>(&self, keyring: &K) -> Result<Vec<Gap>, K::Error> {
        let held = if self.has_declared() && !self.gaps.is_empty() { keyring.clock()? } else { Clock::new() };
        let within = |&Gap { first, last }: &Gap| {
            held.covers(&first).then(|| Gap { first, last: last.min(held.get(first.site, first.stream, first.lane)) })
        };
        Ok(self.gaps.iter().filter_map(within).collect())
    }

    /// Returns the changes that make sessions begin anew, if it is time that hellos ask for missing signatures.
    pub fn ask_for_gaps<K: Keyring>(&self, keyring: &K) -> Result<Vec<Change>, K::Error> {
        if self.gaps(keyring)?.is_empty() {
            return Ok(Vec::new());
        }
        let (name, now_ms) = (format!("{ASKED}{}", self.site), keyring.now_ms());
        let is_due = read_note(keyring, &name)?.is_none_or(|at_ms: u64| at_ms.abs_diff(now_ms) >= ASK_AGAIN_MS);
        Ok(if is_due { self.ask(now_ms) } else { Vec::new() })
    }

    fn ask(&self, now_ms: u64) -> Vec<Change> {
        vec![Change::Note(format!("{ASKED}{}", self.site), Some(json(&now_ms))), Change::ReviewSessions]
    }

    /// Returns the changes that end a refusal about which a person has decided. Sessions begin anew, so that the events
    /// come again. This note is left alone, since only whoever applies the site's events may change it.
    pub(crate) fn reconsider(&self) -> Vec<Change> {
        let Some(Unproven { at_ms, .. }) = self.unproven else { return Vec::new() };
        let mut changes = self.ask(at_ms.saturating_add(1));
        changes.push(Change::Note(format!("{DECIDED}{}", self.site), Some(json(&at_ms))));
        changes
    }

    /// Returns the last refusal, unless a person has decided about it.
    pub(super) fn open_refusal<K: Keyring>(&self, keyring: &K) -> Result<Option<&Unproven>, K::Error> {
        let Some(unproven) = &self.unproven else { return Ok(None) };
        Ok((read_note(keyring, &format!("{DECIDED}{}", self.site))? != Some(unproven.at_ms)).then_some(unproven))
    }

    /// Returns that refusal, unless its event has arrived since.
    pub(crate) fn refused_event<K: Keyring>(&self, keyring: &K) -> Result<Option<&Unproven>, K::Error> {
        match self.open_refusal(keyring)? {
            Some(unproven) if !keyring.clock()?.covers(&unproven.dot) => Ok(Some(unproven)),
            _ => Ok(None),
        }
    }

    /// Returns the changes that store the note.
    pub fn into_changes(self) -> Vec<Change> {
        let note = self.is_changed.then(|| Change::Note(format!("{AUTHOR}{}", self.site), Some(json(&self))));
        let texts = self.declarations.map(|all| Vec::from_iter(all.iter().map(|bytes| BASE64.encode(bytes))));
        let declarations = texts.map(|texts| Change::Note(format!("{DECLARATIONS}{}", self.site), Some(json(&texts))));
        note.into_iter().chain(declarations).collect()
    }
}

impl Gap {
    /// Returns true if an event is among these.
    pub fn has(&self, dot: &Dot) -> bool {
        lane_of(dot) == lane_of(&self.first) && (self.first.seq..=self.last).contains(&dot.seq)
    }
}
