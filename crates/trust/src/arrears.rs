//! *Arrears*: events that a peer's hello has shown, that this site would take, and that have not arrived.
//!
//! The check `peers` warns if they do not shrink, whatever the cause. If their author is gone, or has not brought them
//! for a day, they are *collected*: a peer with accept = own may bring them in a session, with the author's signatures.
//!
//! Invariants: noted events stay noted until they are held or no longer shown, so new ones do not hide that old ones
//! are stuck. No event is collected that its author could not bring itself, or that a revocation excludes.

use std::collections::{BTreeMap, BTreeSet};

use gundb_core::milliseconds::DAY_MS;
use gundb_core::report::{Link, Unreceived};
use gundb_core::stream_name::system_stream;
use gundb_core::sync::filter::{Filter, Flow};
use gundb_core::{Clock, Dot, SiteId, StreamId, as_text};
use serde::{Deserialize, Serialize};

use crate::admission::GRANT;
use crate::keyring::{json, parse, peer_note, read_note};
use crate::register::{Register, site_of_peer};
use crate::signatures::{Author, are_required};
use crate::{AuthMethod, Change, Keyring, PeerIdentity};

/// Start of the names of the notes.
const ARREARS: &str = "arrears/";
/// Time for which shown events are not given up. Collecting begins after a day, and needs a session then.
const PATIENCE_MS: u64 = 3 * DAY_MS;

/// The events in a hello that this site lacks, and that the sender's filter lets out.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Shown {
    /// The events.
    #[serde(with = "as_text")]
    pub events: Clock,
    /// The names of their streams.
    pub streams: BTreeSet<String>,
    /// The streams of which the sender may lack old events, although its clock covers them.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub partial: BTreeSet<String>,
}

impl Shown {
    /// Returns the events of the streams that a filter lets in.
    fn within(&self, pull: Option<Filter>) -> Clock {
        let Some(flow) = pull.map(|pull| Flow { push: Filter::all(), pull }) else { return Clock::new() };
        let taken = self.streams.iter().filter(|name| flow.matches(name));
        let taken = BTreeSet::from_iter(taken.map(|name| StreamId::of_name(name)));
        self.events.restrict_to_streams(|stream| taken.contains(&stream))
    }
}

/// The note about one peer.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct Arrears {
    #[serde(with = "as_text")]
    site: SiteId,
    shown: Shown,
    /// The number of those events that were lacking at `since_ms`.
    count: u64,
    since_ms: u64,
    /// The way by which events are being collected.
    collected_by: Option<String>,
    /// The shown revoked events, which the peer may not bring.
    #[serde(default, with = "as_text", skip_serializing_if = "Clock::is_empty")]
    excluded: Clock,
}

impl Arrears {
    /// Counts the events again. Their time begins anew if some have arrived, or if the clock was set back.
    fn recounted(self, held: &Clock, now_ms: u64) -> Arrears {
        let lacking =
            self.shown.events.iter().map(|head| head.seq.saturating_sub(held.get(head.site, head.stream, head.lane)));
        let count = lacking.fold(0, u64::saturating_add);
        Arrears { count, since_ms: if count == self.count { self.since_ms.min(now_ms) } else { now_ms }, ..self }
    }

    fn change(&self) -> Change {
        Change::Observation(format!("{ARREARS}{}", self.site), json(self))
    }
}

fn read<K: Keyring>(keyring: &K, site: SiteId) -> Result<Option<Arrears>, K::Error> {
    read_note(keyring, &format!("{ARREARS}{site}"))
}

/// Returns each note of events that are still lacking, as it is stored and as it stands now.
fn all<K: Keyring>(keyring: &K) -> Result<Vec<(Arrears, Arrears)>, K::Error> {
    let stored = keyring.notes(ARREARS)?.iter().map(|note| parse(note)).collect::<Result<Vec<Arrears>, _>>()?;
    let held = if stored.is_empty() { Clock::new() } else { arrived(keyring)? };
    let both = stored.into_iter().map(|stored| (stored.clone(), stored.recounted(&held, keyring.now_ms())));
    Ok(both.filter(|(_, now)| now.count > 0).collect())
}

/// Returns the events that are held, and those that the check `pending` tells of.
fn arrived<K: Keyring>(keyring: &K) -> Result<Clock, K::Error> {
    Ok(keyring.clock()?.join(&keyring.waiting_clock()?))
}

/// Returns the streams that a site may send by a way.
fn pull_of<K: Keyring>(keyring: &K, register: &Register, site: SiteId, way: &str) -> Result<Option<Filter>, K::Error> {
    if let Some(peer) = way.strip_prefix(&peer_note("")) {
        return keyring.pull_of(peer, true);
    }
    if let Some(grant) = way.strip_prefix(GRANT) {
        return keyring.pull_of(grant, false);
    }
    // A grant to the role of an invitation takes the place of its terms.
    let granted = register.role_of(keyring, site)?.map(|role| keyring.pull_of(&role, false)).transpose()?.flatten();
    Ok(granted.or_else(|| Filter::parse(&register.terms_of(site)?.push).ok()))
}

/// Returns those shown events of another site than their holder that it could bring here itself.
fn of_third_site<K: Keyring>(
    keyring: &K,
    register: &Register,
    shown: &Shown,
    author: SiteId,
) -> Result<Clock, K::Error> {
    let mut ways = register.known.get(&author).map(|known| known.ways.clone()).unwrap_or_default();
    if ways.iter().any(|way| way.starts_with(GRANT)) {
        ways.remove(&AuthMethod::Key.label());
    } else if ways.is_empty() {
        ways.insert(AuthMethod::Key.label());
    }
    let mut events = Clock::new();
    for way in ways {
        events = events.join(&shown.within(pull_of(keyring, register, author, &way)?).of_site(author));
    }
    let in_force = register.in_force(author).map(|revocation| revocation.data.holds.clone()).reduce(|a, b| a.join(&b));
    Ok(in_force.map_or(events.clone(), |in_force| events.meet(&in_force)))
}

/// Returns true if no event of a site is taken without its signature, as far as these go.
fn needs_signatures<K: Keyring>(keyring: &K, site: SiteId, events: &Clock, held: &Clock) -> Result<bool, K::Error> {
    let mut author = Author::read(keyring, site)?;
    let signs = author.signs(keyring)? && are_required(keyring)?;
    let history = author.history(keyring)?;
    Ok(signs && history.clock.meet(events) <= *held && events.origins().all(|(_, id)| !history.dropped.contains(&id)))
}

/// Notes the arrears of a visitor that is let in. Returns the events to collect from it, and the change of the note.
pub(crate) fn with_hello<K: Keyring>(
    keyring: &K,
    register: &Register,
    visitor: &PeerIdentity,
    accepts_any: bool,
) -> Result<(Clock, Option<Change>), K::Error> {
    let stored = read(keyring, visitor.site)?;
    let noted = stored.as_ref().map(|stored| stored.shown.clone()).unwrap_or_default();
    let shown = visitor.shown.as_ref().unwrap_or(&noted);
    if shown.events.is_empty() && noted.events.is_empty() && stored.as_ref().is_none_or(|one| one.excluded.is_empty()) {
        return Ok((Clock::new(), None));
    }
    let way = visitor.way.label();
    let held = arrived(keyring)?;
    let dropped = keyring.dropped_streams()?;
    let carried = shown.within(pull_of(keyring, register, visitor.site, &way)?);
    let carried = carried.restrict(|site, stream| site != register.own && !dropped.contains(&stream));
    let mut due = if accepts_any { carried.clone() } else { carried.of_site(visitor.site) };
    let mut collected = Clock::new();
    let excluded = carried.difference(&due).difference(&held);
    let excluded = excluded.iter().filter(|head| head.stream != system_stream() && !register.stands(head));
    // A visitor that shows no clock says nothing new about them.
    let earlier_excluded = stored.as_ref().filter(|_| visitor.shown.is_none()).map(|one| one.excluded.clone());
    let excluded = earlier_excluded.unwrap_or_else(|| excluded.collect());
    // Their time begins anew with each bundle, which must not end the collecting.
    let is_overdue =
        stored.as_ref().is_some_and(|one| one.collected_by.is_some() || one.since_ms + DAY_MS <= keyring.now_ms());
    let overdue = if is_overdue { noted.events.difference(&held) } else { Clock::new() };
    for author in BTreeSet::from_iter(carried.difference(&due).origins().map(|(site, _)| site)) {
        let events = of_third_site(keyring, register, shown, author)?.meet(&carried);
        due = due.join(&events);
        if visitor.way.is_session()
            && !events.difference(&held).is_empty()
            && (!overdue.of_site(author).is_empty()
                || register.is_revoked(author)
                || keyring.retired()?.contains(&author))
            && needs_signatures(keyring, author, &events, &held)?
        {
            collected = collected.join(&events);
        }
    }
    let earlier = noted.events.meet(&due).difference(&held);
    let (count, since_ms) =
        stored.as_ref().filter(|_| !earlier.is_empty()).map_or((0, 0), |one| (one.count, one.since_ms));
    let events = if earlier.is_empty() { due.difference(&held) } else { earlier };
    let with_events = BTreeSet::from_iter(events.origins().map(|(_, stream)| stream));
    let streams = shown.streams.iter().filter(|name| with_events.contains(&StreamId::of_name(name))).cloned().collect();
    let collected_by = (!collected.is_empty()).then_some(way);
    let shown = Shown { events, streams, partial: shown.partial.clone() };
    let new = Arrears { site: visitor.site, shown, count, since_ms, collected_by, excluded };
    let new = new.recounted(&held, keyring.now_ms());
    // A note whose events have all arrived says nothing, so a site at rest need not write.
    let was_settled = noted.events <= held && stored.as_ref().is_none_or(|stored| stored.collected_by.is_none());
    let excludes_same = stored.as_ref().map_or(new.excluded.is_empty(), |stored| stored.excluded == new.excluded);
    let is_news = Some(&new) != stored.as_ref() && !(new.count == 0 && was_settled && excludes_same);
    Ok((collected, is_news.then(|| new.change())))
}

/// Returns true if the last hello of the dialled peer with this name has shown events to collect.
pub(crate) fn are_collected_from<K: Keyring>(keyring: &K, peer: &str) -> Result<bool, K::Error> {
    let Some(site) = site_of_peer(keyring, peer)? else { return Ok(false) };
    Ok(read(keyring, site)?.is_some_and(|arrears| arrears.collected_by == Some(peer_note(peer))))
}

/// Returns the changes that note which arrears have shrunk. Without them, only the next hello would.
pub fn review<K: Keyring>(keyring: &K) -> Result<Vec<Change>, K::Error> {
    Ok(all(keyring)?.into_iter().filter(|(stored, now)| stored != now).map(|(_, now)| now.change()).collect())
}

/// Returns the number of events that only this site has shown.
pub fn only_at<K: Keyring>(keyring: &K, site: SiteId) -> Result<u64, K::Error> {
    let (theirs, others): (Vec<_>, Vec<_>) =
        all(keyring)?.into_iter().map(|(_, now)| now).partition(|one| one.site == site);
    let elsewhere = others.iter().fold(arrived(keyring)?, |all, one| all.join(&one.shown.events));
    Ok(theirs.into_iter().map(|one| one.recounted(&elsewhere, 0).count).sum())
}

/// Returns the sites that have shown one of these events, and have not had the time to bring it yet.
pub fn about_to_bring<K: Keyring>(keyring: &K, events: &[Dot]) -> Result<Vec<SiteId>, K::Error> {
    let may_bring = |one: &Arrears| {
        let Shown { events: shown, partial, .. } = &one.shown;
        let is_held = |dot: &Dot| shown.covers(dot) && partial.iter().all(|name| StreamId::of_name(name) != dot.stream);
        keyring.now_ms() < one.since_ms + PATIENCE_MS && events.iter().any(is_held)
    };
    Ok(all(keyring)?.into_iter().map(|(_, now)| now).filter(may_bring).map(|one| one.site).collect())
}

/// Returns the peers that have shown revoked events which this site lacks, and so cannot revert.
pub(crate) fn holders_of_revoked_events<K: Keyring>(
    keyring: &K,
    register: &Register,
    revoked: SiteId,
) -> Result<Vec<SiteId>, K::Error> {
    let stored = keyring.notes(ARREARS)?.iter().map(|note| parse(note)).collect::<Result<Vec<Arrears>, _>>()?;
    let held = arrived(keyring)?;
    let is_revoked = |head: Dot| head.site == revoked && !held.covers(&head) && !register.stands(&head);
    Ok(stored.iter().filter(|one| one.excluded.iter().any(is_revoked)).map(|one| one.site).collect())
}

/// Returns the warning for revoking a site of which others have shown events that have not arrived.
pub fn revocation_warning<K: Keyring>(keyring: &K, name: &str) -> Result<Option<String>, K::Error> {
    let (register, held) = (Register::read(keyring)?, arrived(keyring)?);
    let authors = register.named(keyring, name)?;
    for (_, Arrears { site, shown, .. }) in all(keyring)? {
        if shown.events.difference(&held).origins().any(|(author, _)| author != site && authors.contains(&author)) {
            let holder = register.name_of(keyring, site)?;
            return Ok(Some(format!(
                "the revocation excludes events of \"{name}\" that \"{holder}\" holds and this site lacks; to get them, \
                 import a bundle of \"{holder}\", and restore the revoked events"
            )));
        }
    }
    Ok(None)
}

/// Adds their arrears to this site's links.
pub(crate) fn add_to<K: Keyring>(keyring: &K, links: &mut [Link]) -> Result<(), K::Error> {
    let intervals =
        BTreeMap::from_iter(links.iter().filter_map(|link| Some((SiteId(link.site?), link.round_trip_ms()))));
    for (_, Arrears { site, shown, count, since_ms, .. }) in if links.is_empty() { Vec::new() } else { all(keyring)? } {
        let authors = BTreeSet::from_iter(shown.events.origins().map(|(author, _)| author));
        // An author may bring its events itself, in its own time.
        let allowed_ms = authors.iter().chain([&site]).filter_map(|one| intervals.get(one)).max().copied();
        let stalled_ms = keyring.now_ms().saturating_sub(since_ms);
        if Some(stalled_ms) > allowed_ms {
            let third = authors.into_iter().find(|author| *author != site);
            let author = third.map(|author| keyring.name_of(author)).transpose()?.flatten();
            let unreceived = Unreceived { events: count, stalled_ms, author };
            links
                .iter_mut()
                .filter(|link| link.site == Some(site.0))
                .for_each(|link| link.unreceived = Some(unreceived.clone()));
        }
    }
    Ok(())
}
