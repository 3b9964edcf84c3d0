//! Ids that come again after a site with a kept view may have dropped them. That site counts them twice and cannot know
//! it, so its keeper looks for them.

use std::collections::{BTreeMap, BTreeSet};

use gundb_core::health::{Code, Problem, Tool};
use gundb_core::log::Log;
use gundb_core::members::Members;
use gundb_core::milliseconds::DAY_MS;
use gundb_core::retention::{RetainedLog, Settings};
use gundb_core::{Clock, Dot, Event, SiteId, StreamId, as_text};
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::action::{DISCARDED, KEPT, calls};
use super::health::{REPEATED, accept};
use crate::Backend;

/// Events that one step looks at.
const EVENTS_AT_ONCE: usize = 2_000;

/// The keeper's note about one stream.
#[derive(Default, Serialize, Deserialize)]
struct Note {
    #[serde(with = "as_text")]
    reviewed: Clock,
    /// The same at the end of the last review that has left no event.
    #[serde(default, with = "as_text")]
    known: Clock,
    /// For each site, the time and the id of the last event that came again after that site's retention.
    last: BTreeMap<Uuid, (u64, Uuid)>,
    #[serde(default)]
    races: Vec<Race>,
}

/// Further copies of ids, which a site must get before it drops the first ones.
#[derive(Serialize, Deserialize)]
struct Race {
    site: Uuid,
    /// One of the ids.
    id: Uuid,
    /// Time from which the site may drop a first copy.
    due_ms: u64,
    #[serde(with = "as_text")]
    copies: Clock,
}

impl Note {
    fn name<L: Log>(log: &L, stream: &str) -> String {
        format!("repeats/{}/{stream}", log.site())
    }

    fn read<L: RetainedLog>(log: &L, stream: &str) -> Result<Note, L::Error> {
        let note = log.gate_note(&Note::name(log, stream))?;
        Ok(note.and_then(|note| serde_json::from_str(&note).ok()).unwrap_or_default())
    }

    fn tell(&mut self, site: Uuid, found: (u64, Uuid)) {
        self.last.entry(site).and_modify(|last| *last = found.max(*last)).or_insert(found);
    }

    /// Takes note of all events with one id.
    fn add(&mut self, watched: &Watched, copies: &[Event]) {
        let (Some(first), Some(last)) = (copies.first(), copies.last()) else { return };
        let site = watched.site.0;
        let due_ms = first.hlc.millis().saturating_add(watched.keep_ms);
        if last.hlc.millis() > due_ms {
            return self.tell(site, (last.hlc.millis(), last.id));
        }
        // The site drops only what its keeper has, so copies that came here together reach it in time.
        let (known, new): (Vec<_>, Vec<_>) = copies.iter().partition(|copy| self.known.covers(&copy.dot));
        if known.is_empty() || new.is_empty() {
            return;
        }
        let needed = Clock::from_iter(copies.iter().map(|copy| copy.dot).filter(|dot| dot.site != watched.site));
        match self.races.iter_mut().find(|race| (race.site, race.due_ms / DAY_MS) == (site, due_ms / DAY_MS)) {
            Some(race) => (race.due_ms, race.copies) = (race.due_ms.min(due_ms), race.copies.join(&needed)),
            None => self.races.push(Race { site, id: first.id, due_ms, copies: needed }),
        }
    }

    /// Ends the races that a site has won by its acknowledgement, and those whose time is over.
    fn decide(&mut self, members: &Members, now_ms: u64) {
        for race in std::mem::take(&mut self.races) {
            let site = SiteId(race.site);
            let is_in_time = members.acknowledgement_ms(site).is_some_and(|at_ms| at_ms <= race.due_ms);
            if is_in_time && race.copies <= members.acknowledged_by(site) {
                continue;
            }
            if now_ms > race.due_ms { self.tell(race.site, (now_ms, race.id)) } else { self.races.push(race) }
        }
    }
}

/// A kept view of a site whose keeper this one is.
struct Watched {
    stream: String,
    site: SiteId,
    keep_ms: u64,
    view: String,
    /// The time at which its owner began to keep it, or last accepted repeated ids.
    since_ms: u64,
}

fn watched<L: Log>(log: &L, settings: &Settings) -> Result<Vec<Watched>, L::Error> {
    let mut all = Vec::new();
    for (site, setting) in settings.kept_here() {
        let Some(keep_ms) = setting.keep_ms else { continue };
        let mut views = BTreeMap::new();
        for call in calls(log, &setting.stream, site)? {
            if call.action == DISCARDED {
                views.retain(|_, (state, _)| *state != call.state);
            } else if call.action == KEPT || call.action.strip_prefix("accepted ") == Some(REPEATED) {
                views.insert(call.view, (call.state, call.at_ms));
            }
        }
        let one = |(view, (_, since_ms))| Watched { stream: setting.stream.clone(), site, keep_ms, view, since_ms };
        all.extend(views.into_iter().map(one));
    }
    Ok(all)
}

/// Returns the streams of such views in which [`review`] has something to look at.
pub(crate) fn unreviewed<L: RetainedLog>(log: &L, settings: &Settings) -> Result<Vec<String>, L::Error> {
    let mut found = Vec::new();
    for stream in BTreeSet::from_iter(watched(log, settings)?.into_iter().map(|one| one.stream)) {
        let id = StreamId::of_name(&stream);
        let note = Note::read(log, &stream)?;
        let is_new = |head: Dot| head.stream == id && !note.reviewed.covers(&head);
        found.extend((!note.races.is_empty() || log.clock()?.iter().any(is_new)).then_some(stream));
    }
    Ok(found)
}

/// Looks for repeated ids among the next events of a stream. Returns 0 if events are left, as a pause.
pub fn review<B: Backend>(site: &mut B, stream: &str) -> Result<Option<u64>, B::Error> {
    let (name, note, is_full, is_news) = site.in_snapshot(|| {
        let (log, id) = (&*site.log()?, StreamId::of_name(stream));
        let (mut note, mut ids) = (Note::read(log, stream)?, BTreeSet::new());
        let mut left = EVENTS_AT_ONCE;
        let races = note.races.len();
        for head in log.clock()?.restrict_to_streams(|other| other == id).iter() {
            while left > 0 && !note.reviewed.covers(&head) {
                let next = log.event_from(&Dot { seq: note.reviewed.get(head.site, id, head.lane) + 1, ..head })?;
                note.reviewed.advance(next.as_ref().map_or(&head, |event| &event.dot));
                ids.extend(next.filter(|event| !event.kind.starts_with("gundb.")).map(|event| event.id));
                left -= 1;
            }
        }
        let mut events = log.events_of_ids(id, &ids)?;
        events.sort_by_key(|event| (event.id, event.hlc));
        for one in watched(log, &Settings::read(log)?)?.iter().filter(|one| one.stream == stream) {
            events.chunk_by(|a, b| a.id == b.id).for_each(|copies| note.add(one, copies));
        }
        if left > 0 {
            note.known = note.reviewed.clone();
        }
        if !note.races.is_empty() {
            note.decide(&B::members(log)?, site.now_ms());
        }
        let is_news = left < EVENTS_AT_ONCE || note.races.len() != races;
        Ok((Note::name(log, stream), note, left == 0, is_news))
    })?;
    if is_news {
        site.set_gate_note(&name, &serde_json::to_string(&note).unwrap_or_default())?;
    }
    Ok(is_full.then_some(0))
}

/// Returns a problem for each kept view of another site that may count an id twice, for the health check `retention`.
/// `name_of` returns None for a site that is gone.
pub fn problems<L: RetainedLog>(
    log: &L,
    settings: &Settings,
    name_of: impl Fn(SiteId) -> Result<Option<String>, L::Error>,
) -> Result<Vec<Problem>, L::Error> {
    let mut problems = Vec::new();
    for Watched { stream, site, view, since_ms, .. } in watched(log, settings)? {
        let last = Note::read(log, &stream)?.last.remove(&site.0);
        let Some((_, id)) = last.filter(|(at_ms, _)| *at_ms > since_ms) else { continue };
        let Some(name) = name_of(site)? else { continue };
        let message = format!(
            "The kept view {view} at {name} may count events twice, such as {id}. They were appended again, and \
             {name} may have dropped the first ones before it got the second."
        );
        let problem = Problem::warning(Code::KeptStateStale, message)
            .about(&view)
            .advise("Compare the view there with the same view here.")
            .command(format!("To go on with its rows, run at {name}"), accept(&view, REPEATED, Tool::Sql))
            .command("If that is an edge node, run there", accept(&view, REPEATED, Tool::Shell));
        problems.push(problem);
    }
    Ok(problems)
}
