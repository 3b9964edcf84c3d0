//! Events that this site has written and lost, as by a restore, and that other sites still hold.
//!
//! They may be revocations and orders to forget. So a site that knows of any sends nothing to *devices*: peers with
//! accept = own, and the sites that it has invited. Other peers are served as usual, or restored sites could wait for
//! each other.
//!
//! Invariants: a hello that shows such events is noted until they are held or given up, whatever becomes of its sender.
//! A peer with accept = own brings them with this site's signatures. Without, it brings them only after a person has
//! named it, and only until those that it had shown by then have arrived.

use data_encoding::HEXLOWER;
use gundb_core::definitions::RIGHTS_CHANGED;
use gundb_core::{Clock, SiteId, as_text};
use serde::{Deserialize, Serialize};

use crate::keyring::{json, parse, read_note};
use crate::register::{Register, site_of_peer};
use crate::rights::unapplied;
use crate::signatures::Author;
use crate::{Change, Decided, Denial, Keyring, arrears};
use gundb_core::stream_name::system_stream;

/// Start of the names of the notes with events that this site does without.
const GIVEN_UP: &str = "given-up/";

/// The treatment of a peer, given the events that this site has lost.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Recovery {
    /// Events are exchanged as usual.
    #[default]
    None,
    /// The peer is sent nothing.
    Withholding,
    /// The peer is sent nothing, and brings this site's events in place of its own.
    TakingBack,
    /// Events are exchanged as usual, and the peer also brings [those that their authors do not bring](crate::arrears).
    Collecting,
}

impl Recovery {
    /// Returns true if the peer is sent nothing.
    pub fn withholds(self) -> bool {
        matches!(self, Recovery::Withholding | Recovery::TakingBack)
    }
}

#[derive(Deserialize)]
struct GivenUp(#[serde(with = "as_text")] Clock);

/// A site that has shown lost events.
#[derive(Debug, Serialize, Deserialize)]
struct Holder {
    #[serde(with = "as_text")]
    site: SiteId,
    #[serde(with = "as_text")]
    holds: Clock,
    /// Events that a person wants back from it.
    #[serde(with = "as_text")]
    wanted: Clock,
    /// Events that it would bring with their signatures, by its last hello.
    #[serde(with = "as_text", default)]
    offers: Clock,
}

/// The lost events as of now.
pub(crate) struct Lost {
    own: SiteId,
    /// The holders of events that are still lost.
    holders: Vec<Holder>,
    /// Events that are not lost: held, or given up.
    settled: Clock,
    /// True if `holders` differs from the stored note.
    is_changed: bool,
    /// True if the lost events may withdraw scopes from any peer.
    may_withdraw: bool,
}

impl Lost {
    pub fn read<K: Keyring>(keyring: &K) -> Result<Lost, K::Error> {
        Lost::with_hello(keyring, keyring.site(), &Clock::new(), &Clock::new())
    }

    /// Like [`Lost::read`], after a hello in which a site says that it holds these events of this one.
    pub fn with_hello<K: Keyring>(keyring: &K, site: SiteId, holds: &Clock, offers: &Clock) -> Result<Lost, K::Error> {
        let own = keyring.site();
        let mut holders: Vec<Holder> = read_note(keyring, &note_name(own))?.unwrap_or_default();
        if holders.is_empty() && holds.is_empty() {
            return Ok(Lost { own, holders, settled: Clock::new(), is_changed: false, may_withdraw: false });
        }
        let settled = keyring.clock()?.join(&given_up(keyring)?);
        let dropped = keyring.dropped_streams()?;
        let lost = |holds: &Clock| holds.difference(&settled).restrict_to_streams(|stream| !dropped.contains(&stream));
        let (shown, before) = (lost(holds), holders.len());
        holders.retain(|holder| !lost(&holder.holds).is_empty());
        let mut is_changed = holders.len() != before;
        match holders.iter_mut().find(|holder| holder.site == site) {
            Some(holder) => {
                is_changed |= !shown.difference(&holder.holds).is_empty();
                holder.holds = lost(&holder.holds).join(&shown);
                holder.wanted = lost(&holder.wanted);
                if !holds.is_empty() && lost(&holder.offers) != lost(offers) {
                    (holder.offers, is_changed) = (lost(offers), true);
                }
            }
            None if shown.is_empty() => {}
            None => {
                holders.push(Holder { site, holds: shown, wanted: Clock::new(), offers: lost(offers) });
                is_changed = true;
            }
        }
        let has_definitions = |holder: &Holder| lost(&holder.holds).origins().any(|(_, it)| it == system_stream());
        let may_withdraw = holders.iter().any(has_definitions) && keyring.gives_scopes()?;
        Ok(Lost { own, holders, settled, is_changed, may_withdraw })
    }

    /// Returns the treatment of a peer. `site` is None for one that has never answered.
    pub fn recovery(&self, register: &Register, site: Option<SiteId>, accepts_any: bool) -> Recovery {
        let is_invited = || site.and_then(|site| register.terms_of(site)).is_some_and(|terms| terms.has_way());
        if self.sources().any(|source| Some(source) == site) {
            Recovery::TakingBack
        } else if !self.holders.is_empty() && (!accepts_any || self.may_withdraw || is_invited()) {
            Recovery::Withholding
        } else {
            Recovery::None
        }
    }

    /// Returns the sites that hold lost events, each with their number.
    pub fn holders(&self) -> impl Iterator<Item = (SiteId, u64)> {
        self.holders.iter().map(|holder| (holder.site, self.count(&holder.holds)))
    }

    /// Returns the sites from which events are being taken back. A named one excludes all others.
    pub fn sources(&self) -> impl Iterator<Item = SiteId> {
        let is_named = !self.wanted().is_empty();
        let brings = move |holder: &&Holder| self.count(if is_named { &holder.wanted } else { &holder.offers }) > 0;
        self.holders.iter().filter(brings).map(|holder| holder.site)
    }

    fn wanted(&self) -> Clock {
        Clock::from_iter(self.holders.iter().flat_map(|holder| holder.wanted.iter())).difference(&self.settled)
    }

    /// Returns the number of lost events.
    pub fn total(&self) -> u64 {
        self.count(&self.all())
    }

    fn all(&self) -> Clock {
        self.holders.iter().flat_map(|holder| holder.holds.iter()).collect()
    }

    fn count(&self, clock: &Clock) -> u64 {
        let lost =
            clock.iter().map(|head| head.seq.saturating_sub(self.settled.get(head.site, head.stream, head.lane)));
        lost.fold(0, u64::saturating_add)
    }

    /// Returns the changes that store the note, if it has changed.
    pub fn changes(&self) -> Vec<Change> {
        let note = || [Change::Note(note_name(self.own), Some(json(&self.holders))), Change::ReviewSessions];
        self.is_changed.then(note).into_iter().flatten().collect()
    }
}

/// The name has the site, since a copy with a new identity has lost nothing.
fn note_name(own: SiteId) -> String {
    format!("lost/{own}")
}

/// Returns the treatment of the peer with this name, before its hello.
pub fn recovery<K: Keyring>(keyring: &K, peer: &str, accepts_any: bool) -> Result<Recovery, K::Error> {
    let lost = Lost::read(keyring)?;
    let has_rights = keyring.definitions()?.iter().any(|event| event.kind == RIGHTS_CHANGED);
    let awaits_rights = has_rights && !unapplied(keyring, &Register::read(keyring)?)?.is_empty();
    let recovery = recovery_of_events(keyring, &lost, peer, accepts_any)?;
    Ok(if awaits_rights && !recovery.withholds() { Recovery::Withholding } else { recovery })
}

fn recovery_of_events<K: Keyring>(
    keyring: &K,
    lost: &Lost,
    peer: &str,
    accepts_any: bool,
) -> Result<Recovery, K::Error> {
    if lost.holders.is_empty() {
        let collects = !accepts_any && arrears::are_collected_from(keyring, peer)?;
        return Ok(if collects { Recovery::Collecting } else { Recovery::None });
    }
    let register = Register::read(keyring)?;
    let site = site_of_peer(keyring, peer)?.or_else(|| register.admitted_as(peer));
    let has_open_code = site.is_none() && keyring.invitation_for(peer)?.is_some();
    Ok(lost.recovery(&register, site, accepts_any && !has_open_code))
}

/// Returns the lost events that a person has asked for, which need no signatures.
pub fn wanted<K: Keyring>(keyring: &K) -> Result<Clock, K::Error> {
    Ok(Lost::read(keyring)?.wanted())
}

/// Lets a site bring the lost events that it has shown, also without signatures. Returns their number.
pub fn take_back<K: Keyring>(keyring: &K, name: &str) -> Decided<u64, K> {
    let (register, mut lost) = (Register::read(keyring)?, Lost::read(keyring)?);
    let site = register.find(keyring, name)?;
    if register.is_revoked(site) {
        return Err(Denial::denied(format!("site \"{name}\" is revoked")).hint("Name another site.").into());
    }
    let Some(holder) = lost.holders.iter_mut().find(|holder| holder.site == site) else {
        let why = format!("site \"{name}\" has shown no events that this site has lost");
        let hint = "Let it connect, or bring its stick. The health check \"keys\" names the sites that have any.";
        return Err(Denial::conflict(why).hint(hint).into());
    };
    holder.wanted = holder.holds.clone();
    let wanted = holder.wanted.clone();
    lost.is_changed = true;
    Ok((lost.count(&wanted), [lost.changes(), Author::read(keyring, lost.own)?.reconsider()].concat()))
}

/// Does without the lost events that other sites have shown so far. Returns their number.
pub fn give_up<K: Keyring>(keyring: &K) -> Decided<u64, K> {
    let lost = Lost::read(keyring)?;
    let note = given_up_note(lost.own, &lost.all()).map(|(name, note)| Change::Note(name, Some(note)));
    let refusal = Author::read(keyring, lost.own)?.reconsider();
    Ok((lost.total(), note.into_iter().chain(refusal).chain([Change::ReviewSessions]).collect()))
}

/// Returns the events of its own that this site has removed on purpose, or does without.
pub fn given_up<K: Keyring>(keyring: &K) -> Result<Clock, K::Error> {
    keyring.notes(GIVEN_UP)?.iter().try_fold(Clock::new(), |all, note| Ok(all.join(&parse::<GivenUp>(note)?.0)))
}

/// Returns the name and the text of the note by which the events of the site `own` in a clock never count as lost; None
/// if there are none. A site also stores one when it removes events on purpose. That needs no lock.
pub fn given_up_note(own: SiteId, events: &Clock) -> Option<(String, String)> {
    let events: Clock = events.iter().filter(|head| head.site == own).collect();
    (!events.is_empty())
        .then(|| (format!("{GIVEN_UP}{}", HEXLOWER.encode(&events.digest())), json(&events.to_string())))
}
