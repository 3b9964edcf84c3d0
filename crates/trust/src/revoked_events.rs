//! Revoked events: those of a revoked site that no revocation names. Sites that had not heard have taken them and built
//! on them, so they stay in the log, and each revoking site reverts them as they arrive.
//!
//! Invariants: a site takes back only its own automatic reverts, and never overrules a person. No event of another site
//! stays reverted because a revoked one has its id.

use std::collections::{BTreeMap, BTreeSet};

use gundb_core::fold::{REVERTED, revert_id};
use gundb_core::forget::{ids_of_copy, is_order};
use gundb_core::log::NewEvent;
use gundb_core::stream_name::system_stream;
use gundb_core::tracked::CARRIED;
use gundb_core::{Clock, Dot, Event, SiteId, StreamId, as_text};
use serde::{Deserialize, Serialize};
use serde_json::json;
use uuid::Uuid;

use crate::keyring::{json, read_note};
use crate::register::Register;
use crate::{Change, Decided, Denial, DenialKind, Keyring};

/// Maximum events of a stream that one review looks at.
const EVENTS_AT_ONCE: usize = 2_000;
/// Number of other sites' events that are worth a note. Fewer are looked at again by the next review.
const OTHERS_NOTED: usize = 32;

/// The meta of a revert.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Meta {
    reverts: Vec<String>,
    /// Set in reverts that a site has written because of a revocation.
    revoked_site: Option<String>,
}

/// This site's note about the events of a revoked site in one stream.
#[derive(Default, Serialize, Deserialize)]
struct Progress {
    /// The events that the revocations named during the review; None if the site was not revoked.
    named: Option<String>,
    #[serde(with = "as_text")]
    reviewed: Clock,
    /// The events of other sites that cannot have the id of a reverted one. None until a revoked event has come.
    #[serde(default, with = "as_text::optional", skip_serializing_if = "Option::is_none")]
    others: Option<Clock>,
}

/// A revoked event.
#[derive(Debug, Clone)]
pub struct RevokedEvent {
    /// The event.
    pub event: Event,
    /// True if it is reverted.
    pub is_reverted: bool,
    /// Id of its last revert, or its own.
    last: Uuid,
    /// The site and the time of each copy of that revert that a person has written.
    by_hand: Vec<(SiteId, u64)>,
}

fn meta(event: &Event) -> Meta {
    serde_json::from_str(&event.meta).unwrap_or_default()
}

fn is_automatic(revert: &Event) -> bool {
    revert.kind == REVERTED && meta(revert).revoked_site.is_some()
}

fn revert(event: &Event, last: Uuid, revoked: Option<SiteId>) -> NewEvent {
    let meta = match revoked {
        Some(site) => json!({ "reverts": [last.to_string()], "revoked_site": site.to_string() }),
        None => json!({ "reverts": [last.to_string()] }),
    };
    let (id, kind) = (revert_id(&last), REVERTED.to_owned());
    NewEvent { id, kind, key: event.key.clone(), data: "{}".to_owned(), meta: meta.to_string() }
}

/// Returns the ids that a person's reverts name. Unlike a revocation, a person cannot change closed history.
pub fn named_by_hand(reverts: &[NewEvent]) -> Vec<Uuid> {
    let metas = reverts.iter().filter_map(|revert| serde_json::from_str::<Meta>(&revert.meta).ok());
    metas.filter(|meta| meta.revoked_site.is_none()).filter_map(|meta| meta.reverts.first()?.parse().ok()).collect()
}

/// Returns the dots after `after` up to these heads.
fn between<'a>(after: &'a Clock, heads: &'a [Dot]) -> impl Iterator<Item = Dot> + 'a {
    heads
        .iter()
        .flat_map(|head| (after.get(head.site, head.stream, head.lane) + 1..=head.seq).map(|seq| Dot { seq, ..*head }))
}

/// Returns the heads of a site's lanes by stream, without definitions, which cannot be reverted.
fn heads(clock: &Clock, site: SiteId) -> BTreeMap<StreamId, Vec<Dot>> {
    let mut heads = BTreeMap::<StreamId, Vec<Dot>>::new();
    for head in clock.iter().filter(|head| head.site == site && head.stream != system_stream()) {
        heads.entry(head.stream).or_default().push(head);
    }
    heads
}

/// The events of one site after a clock.
struct Suspects<'a, K> {
    keyring: &'a K,
    site: SiteId,
    after: &'a Clock,
}

impl<K: Keyring> Suspects<'_, K> {
    /// Returns the event with an id, if only suspects have it.
    fn alone(&self, stream: StreamId, id: Uuid) -> Result<Option<Event>, K::Error> {
        let events = self.keyring.events_of_id(stream, id)?;
        let is_suspect = |event: &Event| event.dot.site == self.site && !self.after.covers(&event.dot);
        Ok(if events.iter().all(is_suspect) { events.into_iter().next() } else { None })
    }

    /// Returns the event whose revert undoes the one at a dot. For a revert of another suspect, that is the other one.
    fn root(&self, dot: &Dot) -> Result<Option<Event>, K::Error> {
        let Some(event) = self.keyring.event(dot)? else { return Ok(None) };
        let Some(mut root) = self.alone(dot.stream, event.id)? else { return Ok(None) };
        while root.kind == REVERTED
            && let Some(target) =
                meta(&root).reverts.iter().flat_map(|id| id.parse()).find(|id| revert_id(id) == root.id)
            && let Some(target) = self.alone(dot.stream, target)?
        {
            root = target;
        }
        Ok(Some(root))
    }

    /// Returns the copy by which another site has restored a forgotten event, or else the event.
    fn present(&self, mut event: Event) -> Result<Event, K::Error> {
        loop {
            let copies = ids_of_copy(&event.id).map(|id| self.keyring.events_of_id(event.dot.stream, id));
            let copies = copies.into_iter().collect::<Result<Vec<_>, _>>()?.concat();
            let Some(copy) = copies.into_iter().find(|copy| copy.dot.site != self.site) else { return Ok(event) };
            event = copy;
        }
    }

    /// Returns the state of an event, with the events that are its last revert.
    fn state(&self, event: Event) -> Result<(RevokedEvent, Vec<Event>), K::Error> {
        let mut revoked = RevokedEvent { last: event.id, is_reverted: false, event, by_hand: Vec::new() };
        let mut last = Vec::new();
        loop {
            let mut reverts = self.keyring.events_of_id(revoked.event.dot.stream, revert_id(&revoked.last))?;
            reverts.retain(|revert| revert.kind == REVERTED);
            if reverts.is_empty() {
                return Ok((revoked, last));
            }
            let by_hand = reverts.iter().filter(|revert| !is_automatic(revert));
            revoked.by_hand = by_hand.map(|revert| (revert.dot.site, revert.hlc.millis())).collect();
            (revoked.last, revoked.is_reverted, last) = (revert_id(&revoked.last), !revoked.is_reverted, reverts);
        }
    }

    /// Returns the revert that brings back the event at a dot, if this site has reverted its id as that of a suspect,
    /// and an event that stands has the same id.
    fn reclaim(&self, register: &Register, dot: &Dot) -> Result<Option<NewEvent>, K::Error> {
        let Some(event) = self.keyring.event(dot)?.filter(|event| !is_automatic(event)) else { return Ok(None) };
        let with_id = |id| self.keyring.events_of_id(dot.stream, id);
        let first = revert_id(&event.id);
        let id = event.id;
        let (revoked, last) = self.state(event)?;
        let is_due = revoked.is_reverted
            && last.iter().any(|revert| revert.dot.site == register.own && is_automatic(revert))
            && with_id(first)?.iter().chain(&last).all(|revert| revert.dot.site == self.site || is_automatic(revert))
            && with_id(id)?.iter().any(|copy| copy.dot.site == self.site)
            && with_id(id)?.iter().any(|copy| register.stands(&copy.dot))
            && with_id(revert_id(&revoked.last))?.is_empty();
        Ok(is_due.then(|| revert(&revoked.event, revoked.last, Some(self.site))))
    }
}

/// Returns true if this site has ever revoked another, so that new events may need a review.
pub fn needs_review<K: Keyring>(keyring: &K) -> Result<bool, K::Error> {
    let register = Register::read(keyring)?;
    Ok(register.revocations.iter().chain(&register.withdrawn).any(|revocation| revocation.dot.site == register.own))
}

/// Reverts revoked events that have arrived, and takes back reverts that are no longer due. Returns the changes in
/// groups, each of which may be a transaction of its own. Call it again until there are none.
pub fn review<K: Keyring>(keyring: &K) -> Result<Vec<Vec<Change>>, K::Error> {
    let (register, mut groups) = (Register::read(keyring)?, Vec::new());
    // For each site, the events that this one can never have reverted.
    let mut safe = BTreeMap::<SiteId, Clock>::new();
    for own in register.revocations.iter().chain(&register.withdrawn).filter(|one| one.dot.site == register.own) {
        let holds = &own.data.holds;
        safe.entry(own.data.site).and_modify(|safe| *safe = safe.meet(holds)).or_insert_with(|| holds.clone());
    }
    let clock = if safe.is_empty() { Clock::new() } else { keyring.clock()? };
    for (site, safe) in safe {
        let named = register.in_force(site).map(|one| one.data.holds.clone()).reduce(|a, b| a.join(&b));
        let suspects = Suspects { keyring, site, after: named.as_ref().unwrap_or(&safe) };
        let former = Suspects { after: &safe, ..suspects };
        for (stream, heads) in heads(&clock, site) {
            let (name, named) = (format!("review/{site}/{stream}"), named.as_ref().map(Clock::to_string));
            let progress = read_note::<_, Progress>(keyring, &name)?.filter(|progress| progress.named == named);
            let Progress { mut reviewed, mut others, .. } = progress.unwrap_or_default();
            let of_stream = clock.restrict_to_streams(|other| other == stream);
            let dots: Vec<Dot> = between(&reviewed.join(&safe), &heads).take(EVENTS_AT_ONCE).collect();
            let mut reverts = BTreeMap::new();
            for dot in &dots {
                reviewed.advance(dot);
                let is_revoked = !register.stands(dot);
                let root = if is_revoked { suspects.root(dot)? } else { former.root(dot)? };
                if is_revoked && others.is_none() {
                    others = Some(of_stream.clone());
                }
                if root.is_none() {
                    reverts.extend(suspects.reclaim(&register, dot)?.map(|revert| (revert.id, revert)));
                }
                // A carried row stands for the events of others.
                let Some(root) = root.filter(|root| !is_order(root) && root.kind != CARRIED) else { continue };
                let (revoked, last) = suspects.state(suspects.present(root)?)?;
                let is_due = match (is_revoked, revoked.is_reverted) {
                    (true, false) => last.iter().all(|revert| revert.dot.site == site || is_automatic(revert)),
                    (false, true) => last.iter().any(|revert| revert.dot.site == register.own && is_automatic(revert)),
                    _ => false,
                };
                // A thief may have given that id to another event. Then this one stays, and is listed.
                if is_due && keyring.events_of_id(stream, revert_id(&revoked.last))?.is_empty() {
                    reverts.insert(revert_id(&revoked.last), revert(&revoked.event, revoked.last, Some(site)));
                }
            }
            let of_others = Vec::from_iter(of_stream.iter().filter(|head| head.site != site));
            let later = Vec::from_iter(others.iter().flat_map(|seen| between(seen, &of_others)).take(EVENTS_AT_ONCE));
            for dot in &later {
                others.iter_mut().for_each(|seen| seen.advance(dot));
                reverts.extend(suspects.reclaim(&register, dot)?.map(|revert| (revert.id, revert)));
            }
            if !dots.is_empty() || !reverts.is_empty() || later.len() >= OTHERS_NOTED {
                let reverts = (!reverts.is_empty()).then(|| Change::Revert(stream, reverts.into_values().collect()));
                let note = Change::Note(name, Some(json(&Progress { named, reviewed, others })));
                groups.push(reverts.into_iter().chain([note]).collect());
            }
        }
    }
    Ok(groups)
}

/// Returns the revoked events, in total order.
pub fn list<K: Keyring>(keyring: &K, name: &str) -> Result<Vec<RevokedEvent>, K::Error> {
    let register = Register::read(keyring)?;
    let site = register.find_revoked(keyring, name)?;
    let named = register.in_force(site).map(|one| one.data.holds.clone()).reduce(|a, b| a.join(&b));
    let named = named.ok_or_else(|| Denial::conflict(format!("site \"{name}\" is not revoked")))?;
    let (suspects, mut found) = (Suspects { keyring, site, after: &named }, Vec::new());
    for heads in heads(&keyring.clock()?, site).values() {
        for dot in between(&named, heads) {
            if let Some(root) = suspects.root(&dot)?.filter(|root| root.dot == dot) {
                found.push(suspects.state(suspects.present(root)?)?.0);
            }
        }
    }
    found.sort_by(|a, b| Event::cmp_total(&a.event, &b.event));
    Ok(found)
}

/// Name of the note that has the events of a revoked site that were here when a person last judged them.
fn judged_note(site: SiteId) -> String {
    format!("judged/{site}")
}

/// Returns the number of a site's revoked events that have arrived since the last call of [`restore`].
pub(crate) fn unjudged<K: Keyring>(keyring: &K, register: &Register, site: SiteId) -> Result<u64, K::Error> {
    let judged = read_note::<_, Progress>(keyring, &judged_note(site))?.unwrap_or_default().reviewed;
    let known = register.in_force(site).fold(judged, |known, one| known.join(&one.data.holds));
    let heads = heads(&keyring.clock()?, site).into_values().flatten();
    Ok(heads.map(|head| head.seq.saturating_sub(known.get(site, head.stream, head.lane))).sum())
}

/// Brings revoked events back: all, those with a time before `before_ms`, or those with these ids. Returns their
/// number. The others count as judged too. A person's revert stays, unless the revoked site wrote it after that time.
pub fn restore<K: Keyring>(keyring: &K, name: &str, before_ms: Option<u64>, ids: Option<&[Uuid]>) -> Decided<u64, K> {
    let mut listed = list(keyring, name)?;
    if let Some(ids) = ids {
        let (wanted, known): (BTreeSet<_>, BTreeSet<_>) =
            (ids.iter().collect(), listed.iter().map(|one| one.event.id).collect());
        if let Some(id) = ids.iter().find(|id| !known.contains(id)) {
            let why = format!("the revocation of \"{name}\" does not concern an event with id {id}");
            return Err(Denial::new(DenialKind::NotFound, why).into());
        }
        listed.retain(|revoked| wanted.contains(&revoked.event.id));
    }
    let site = Register::read(keyring)?.find_revoked(keyring, name)?;
    let is_before = |ms: u64| before_ms.is_none_or(|before_ms| ms < before_ms);
    let is_cancelled = |one: &RevokedEvent| one.by_hand.iter().any(|(author, ms)| *author != site || is_before(*ms));
    listed.retain(|revoked| revoked.is_reverted && is_before(revoked.event.hlc.millis()));
    if let Some(RevokedEvent { event, last, .. }) = listed.iter().find(|one| ids.is_some() && is_cancelled(one)) {
        let denial = Denial::conflict(format!("event {} was reverted by hand, and not by the revocation", event.id));
        return Err(denial.hint(format!("Leave it out. To bring it back all the same, revert {last}.")).into());
    }
    listed.retain(|revoked| !is_cancelled(revoked));
    let mut reverts = BTreeMap::<StreamId, Vec<NewEvent>>::new();
    for revoked in &listed {
        reverts.entry(revoked.event.dot.stream).or_default().push(revert(&revoked.event, revoked.last, None));
    }
    let judged = Progress { reviewed: keyring.clock()?.of_site(site), ..Progress::default() };
    let reverts = reverts.into_iter().map(|(stream, reverts)| Change::Revert(stream, reverts));
    Ok((listed.len() as u64, reverts.chain([Change::Note(judged_note(site), Some(json(&judged)))]).collect()))
}
