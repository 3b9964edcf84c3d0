//! Comparison of what two sites hold, as of a moment that both have reached, without I/O.
//!
//! Invariants: only events that both sites say they hold are compared, so events in transit are no difference. The
//! other site is asked for digests, never for events. A lane's chain covers the whole lane up to an event, so equal
//! digests of the same dots mean equal histories. If digests differ, ever smaller clocks lead to the first dot that
//! differs, in `log₁₆(lanes) + log₁₆(events of a lane)` questions.
//!
//! To drive it: both sites make an [`Inventory`]. As long as [`Comparison::wanted`] returns clocks, both sites compute
//! the digest of each; pass these to [`Comparison::answered`]. Then call [`Comparison::report`].

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};
use uuid::Uuid;

use crate::clock::Clock;
use crate::digest::{RowsDigest, digest};
use crate::hole::{Hole, dropped_by};
use crate::id::{Dot, Seq, StreamId};

/// Number of parts into which a range that differs is split.
const PARTS: usize = 16;
/// Approximate maximum number of dots in one question.
const DOTS_MAX: usize = 100_000;
/// Approximate maximum number of clocks in one question.
const CLOCKS_MAX: usize = 10_000;

/// The digest of the chains at a clock's dots ([`digest`]); None if one of the dots is not held.
pub type HeldDigest = Option<[u8; 16]>;

/// A question to the other site.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Question {
    /// Asks for the site's inventory.
    Inventory,
    /// Asks for the site's digest at each of these clocks.
    Digests(Vec<Clock>),
    /// Asks the site to put the events that it holds on its disk.
    Flush,
}

/// The answer to a [`Question`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Answer {
    /// The site's inventory.
    Inventory(Inventory),
    /// One digest for each clock.
    Digests(Vec<HeldDigest>),
    /// The events that are in the site's streams and on its disk.
    Flushed(Clock),
}

/// The streams and views of a site that can be compared.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Inventory {
    /// Events that the site holds.
    pub clock: Clock,
    /// The site's streams, and whether it exchanges events of each with the other site, in either direction.
    pub streams: BTreeMap<String, bool>,
    /// The site's views over streams that it exchanges, by name.
    pub views: BTreeMap<String, ViewDefinition>,
    /// The events that `clock` covers although the site has dropped them. None if its release does not tell.
    pub holes: Option<Vec<Hole>>,
}

/// A view's definition, reduced to what is compared.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ViewDefinition {
    /// The stream that the view is made of.
    pub stream: String,
    /// Digest of the definition.
    pub digest: [u8; 16],
}

impl ViewDefinition {
    /// Returns the definition of a view, given everything that its rows depend on, as texts.
    pub fn of(stream: &str, words: &[Option<&str>]) -> ViewDefinition {
        let mut digest = RowsDigest::new();
        digest.add(&[Some(stream)]);
        digest.add(words);
        ViewDefinition { stream: stream.to_owned(), digest: digest.finish() }
    }
}

/// The number of digests is not the number of clocks that were asked for.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("expected {asked} digests, but received {found}")]
pub struct Unanswered {
    /// Number of clocks.
    pub asked: usize,
    /// Number of digests.
    pub found: usize,
}

/// A comparison of two sites.
#[derive(Debug)]
pub struct Comparison {
    mine: Inventory,
    theirs: Inventory,
    searches: BTreeMap<String, Search>,
    /// The streams that were asked about, each with its number of clocks.
    asked: Vec<(String, usize)>,
}

/// State of the comparison of one stream.
#[derive(Debug)]
struct Search {
    /// The clocks to ask for next: consecutive parts of the range that may differ. None if the search is over.
    parts: Option<Vec<Clock>>,
    /// Last seq up to which the lane is equal. Used when the parts are of one lane.
    same: Seq,
    /// Digests of the whole stream.
    digests: Option<(HeldDigest, HeldDigest)>,
    found: Found,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Found {
    /// There is no difference.
    Nothing,
    /// The first event that is a different one on the other site.
    Other(Dot),
    /// The first event that is missing here, though later ones of its lane are held.
    NotHere(Dot),
    /// The first event that is missing on the other site, though later ones of its lane are held.
    NotThere(Dot),
    /// There was a difference that can no longer be found: a stream was dropped meanwhile.
    Changed,
}

/// Result of a comparison.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Report {
    /// Streams, by name.
    pub streams: BTreeMap<String, StreamReport>,
    /// Views, by name.
    pub views: BTreeMap<String, ViewReport>,
}

/// Result for a stream or a view.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Agreement {
    /// Equal, as far as both sites have it.
    Equal,
    /// Different.
    Differs,
    /// One site has dropped events that the other holds.
    Dropped,
    /// The other site does not have it.
    OnlyHere,
    /// This site does not have it.
    OnlyThere,
    /// One of the sites does not exchange it with the other.
    NotExchanged,
}

impl Agreement {
    /// Returns the text for reports.
    pub fn name(self) -> &'static str {
        match self {
            Agreement::Equal => "equal",
            Agreement::Differs => "differs",
            Agreement::Dropped => "dropped",
            Agreement::OnlyHere => "only here",
            Agreement::OnlyThere => "only there",
            Agreement::NotExchanged => "not exchanged",
        }
    }
}

/// Result for a stream.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StreamReport {
    /// Result at the events that both sites hold.
    pub outcome: Agreement,
    /// The first dot, by site, lane and seq, that differs, or that one site lacks though it holds later ones of the
    /// lane.
    pub differs_at: Option<Dot>,
    /// Number of events that both sites hold.
    pub common: u64,
    /// Number of events that only one site says it holds: here, and there.
    pub beyond: (u64, u64),
    /// The first of these events: here, and there.
    pub first_beyond: (Option<Dot>, Option<Dot>),
    /// Digests at the events that both sites hold.
    pub digests: (HeldDigest, HeldDigest),
    /// Explanation, for people.
    pub detail: Option<&'static str>,
}

/// Result for a view's definition.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ViewReport {
    /// Result for the definitions; never [`Agreement::NotExchanged`].
    pub outcome: Agreement,
    /// Digests of the definitions.
    pub digests: (HeldDigest, HeldDigest),
    /// The streams that the views are made of.
    pub streams: (Option<String>, Option<String>),
}

impl Comparison {
    /// Begins to compare two inventories.
    pub fn new(mine: Inventory, theirs: Inventory) -> Comparison {
        let common = mine.clock.meet(&theirs.clock);
        let exchanged =
            |name: &&String| mine.streams.get(*name) == Some(&true) && theirs.streams.get(*name) == Some(&true);
        let mut dots = by_stream(&common);
        let searches = mine.streams.keys().filter(exchanged).map(|name| {
            let clock = dots.remove(&StreamId::of_name(name)).unwrap_or_default();
            (name.clone(), Search::of(clock))
        });
        let searches = searches.collect();
        Comparison { mine, theirs, searches, asked: Vec::new() }
    }

    /// Returns the clocks whose digests are needed next from both sites; None at the end.
    pub fn wanted(&mut self) -> Option<Vec<Clock>> {
        self.asked.clear();
        let (mut clocks, mut dots) = (Vec::new(), 0);
        for (name, search) in &self.searches {
            let Some(parts) = &search.parts else { continue };
            if dots >= DOTS_MAX || clocks.len() >= CLOCKS_MAX {
                break;
            }
            dots += parts.iter().map(Clock::len).sum::<usize>();
            clocks.extend(parts.iter().cloned());
            self.asked.push((name.clone(), parts.len()));
        }
        (!clocks.is_empty()).then_some(clocks)
    }

    /// Returns whether no more digests are needed.
    pub fn is_over(&self) -> bool {
        self.searches.values().all(|search| search.parts.is_none())
    }

    /// Takes the digests at the clocks that [`Comparison::wanted`] returned, in their order.
    pub fn answered(&mut self, mine: &[HeldDigest], theirs: &[HeldDigest]) -> Result<(), Unanswered> {
        let asked = self.asked.iter().map(|(_, clocks)| clocks).sum();
        for found in [mine.len(), theirs.len()] {
            if found != asked {
                return Err(Unanswered { asked, found });
            }
        }
        let (mut mine, mut theirs) = (mine.iter().copied(), theirs.iter().copied());
        for (name, clocks) in std::mem::take(&mut self.asked) {
            let pairs = mine.by_ref().take(clocks).zip(theirs.by_ref().take(clocks)).collect::<Vec<_>>();
            if let Some(search) = self.searches.get_mut(&name) {
                search.narrow(&pairs);
            }
        }
        Ok(())
    }

    /// Returns the result.
    pub fn report(&self) -> Report {
        let names = self.mine.streams.keys().chain(self.theirs.streams.keys()).collect::<BTreeSet<_>>();
        let mut beyond_here = by_stream(&self.mine.clock.difference(&self.theirs.clock));
        let mut beyond_there = by_stream(&self.theirs.clock.difference(&self.mine.clock));
        let mut common = by_stream(&self.mine.clock.meet(&self.theirs.clock));
        let streams = names.into_iter().map(|name| {
            let stream = StreamId::of_name(name);
            let here = beyond(&beyond_here.remove(&stream).unwrap_or_default(), &self.theirs.clock);
            let there = beyond(&beyond_there.remove(&stream).unwrap_or_default(), &self.mine.clock);
            let common = common.remove(&stream).unwrap_or_default();
            let report = self.stream(name, common.iter().map(|dot| dot.seq).sum(), here, there);
            (name.clone(), if self.searches.contains_key(name) { self.with_holes(report, &common) } else { report })
        });
        let streams = streams.collect();
        let names = self.mine.views.keys().chain(self.theirs.views.keys()).collect::<BTreeSet<_>>();
        let views = names.into_iter().filter_map(|name| Some((name.clone(), self.view(name)?)));
        Report { streams, views: views.collect() }
    }

    fn stream(&self, name: &str, common: u64, here: (u64, Option<Dot>), there: (u64, Option<Dot>)) -> StreamReport {
        let mut report = StreamReport {
            outcome: Agreement::Equal,
            differs_at: None,
            common,
            beyond: (here.0, there.0),
            first_beyond: (here.1, there.1),
            digests: (None, None),
            detail: None,
        };
        let Some(search) = self.searches.get(name) else {
            report.outcome = match (self.mine.streams.get(name), self.theirs.streams.get(name)) {
                (Some(_), None) => Agreement::OnlyHere,
                (None, _) => Agreement::OnlyThere,
                (Some(_), Some(_)) => Agreement::NotExchanged,
            };
            return report;
        };
        report.digests = search.digests.unwrap_or_default();
        (report.outcome, report.differs_at, report.detail) = match search.found {
            Found::Nothing => (Agreement::Equal, None, None),
            Found::Other(dot) => {
                (Agreement::Differs, Some(dot), Some("the sites hold different events at this place: a fork"))
            }
            Found::NotHere(dot) => (
                Agreement::Differs,
                Some(dot),
                Some(
                    "this site lacks the event, but holds later ones of its lane; unless retention has dropped it, check \
                     the site with SELECT * FROM gundb.verify();",
                ),
            ),
            Found::NotThere(dot) => (
                Agreement::Differs,
                Some(dot),
                Some(
                    "the peer lacks the event, but holds later ones of its lane; unless retention has dropped it, check \
                     the peer with SELECT * FROM gundb.verify();",
                ),
            ),
            Found::Changed => {
                (Agreement::Differs, None, Some("the stream changed during the comparison; compare again"))
            }
        };
        report
    }

    /// Corrects the report of a stream by the events that both clocks cover, and that a site has dropped.
    fn with_holes(&self, mut report: StreamReport, common: &Clock) -> StreamReport {
        let [here, there] = [&self.mine, &self.theirs].map(|site| site.holes.as_deref().unwrap_or_default());
        let by_either = dropped_by(here.iter().chain(there), common);
        let only_here = by_either - dropped_by(here, common);
        let only_there = by_either - dropped_by(there, common);
        report.common = report.common.saturating_sub(by_either);
        report.beyond = (report.beyond.0.saturating_add(only_here), report.beyond.1.saturating_add(only_there));
        let (outcome, detail) = match (only_here, only_there) {
            _ if report.outcome != Agreement::Equal => return report,
            (0, 0) if self.theirs.holes.is_some() => return report,
            (0, 0) => (Agreement::Equal, "the peer's version does not tell whether it has dropped events"),
            (0, _) => (Agreement::Dropped, "this site has dropped events that the peer holds"),
            (_, 0) => (Agreement::Dropped, "the peer has dropped events that this site holds"),
            _ => (Agreement::Dropped, "each site has dropped events that the other holds"),
        };
        StreamReport { outcome, detail: Some(detail), ..report }
    }

    fn view(&self, name: &str) -> Option<ViewReport> {
        let (mine, theirs) = (self.mine.views.get(name), self.theirs.views.get(name));
        let outcome = match (mine, theirs) {
            (Some(mine), Some(theirs)) if mine == theirs => Agreement::Equal,
            (Some(_), Some(_)) => Agreement::Differs,
            (Some(_), None) => Agreement::OnlyHere,
            (None, Some(_)) => Agreement::OnlyThere,
            (None, None) => return None,
        };
        let digest = |view: Option<&ViewDefinition>| view.map(|view| view.digest);
        let stream = |view: Option<&ViewDefinition>| view.map(|view| view.stream.clone());
        Some(ViewReport { outcome, digests: (digest(mine), digest(theirs)), streams: (stream(mine), stream(theirs)) })
    }
}

impl Search {
    fn of(clock: Clock) -> Search {
        let parts = (!clock.is_empty()).then(|| vec![clock]);
        // Without common events, both sites have the digest of nothing.
        let nothing = Some(digest(Vec::new()));
        let digests = parts.is_none().then_some((nothing, nothing));
        Search { parts, same: 0, digests, found: Found::Nothing }
    }

    /// Narrows the search, given the digests of its parts.
    fn narrow(&mut self, pairs: &[(HeldDigest, HeldDigest)]) {
        let parts = self.parts.take().unwrap_or_default();
        let is_first = self.digests.is_none();
        if is_first {
            self.digests = pairs.first().copied();
        }
        let Some(at) = pairs.iter().position(|(mine, theirs)| mine.is_none() || mine != theirs) else {
            if !is_first {
                self.found = Found::Changed;
            }
            return;
        };
        let dots = parts.get(at).into_iter().flat_map(Clock::iter).collect::<Vec<_>>();
        let [dot] = dots.as_slice() else {
            // The parts cover the whole range, so the first part that differs contains the first lane that does.
            let each = dots.len().div_ceil(PARTS).max(1);
            self.parts = Some(dots.chunks(each).map(|lanes| lanes.iter().copied().collect()).collect());
            return;
        };
        // Parts of one lane are prefixes of it, so the part before is equal.
        let before = at.checked_sub(1).and_then(|before| parts.get(before)?.iter().next());
        let before = before.filter(|before| (before.site, before.lane) == (dot.site, dot.lane));
        self.same = before.map_or(self.same, |before| before.seq);
        let left = dot.seq.saturating_sub(self.same);
        if left > 1 {
            let step = left.div_ceil(PARTS as u64);
            let seqs = (1..PARTS as u64).map(|part| self.same + part * step).filter(|seq| *seq < dot.seq);
            let seqs = seqs.chain([dot.seq]);
            self.parts = Some(seqs.map(|seq| [Dot { seq, ..*dot }].into_iter().collect()).collect());
            return;
        }
        self.found = match pairs.get(at) {
            Some((None, _)) => Found::NotHere(*dot),
            Some((_, None)) => Found::NotThere(*dot),
            _ => Found::Other(*dot),
        };
    }
}

/// Splits a clock by stream.
fn by_stream(clock: &Clock) -> BTreeMap<StreamId, Clock> {
    let mut streams: BTreeMap<StreamId, Clock> = BTreeMap::new();
    clock.iter().for_each(|dot| streams.entry(dot.stream).or_default().advance(&dot));
    streams
}

/// Returns the number of events that `more` covers in its lanes beyond `held`, and the first of them.
fn beyond(more: &Clock, held: &Clock) -> (u64, Option<Dot>) {
    let held = |dot: &Dot| held.get(dot.site, dot.stream, dot.lane);
    // The numbers come from a peer and may be anything.
    let events = more.iter().map(|dot| dot.seq.saturating_sub(held(&dot))).fold(0, u64::saturating_add);
    (events, more.iter().next().map(|dot| Dot { seq: held(&dot) + 1, ..dot }))
}

impl Report {
    /// Returns an array with one row for each stream and view, with the columns of `gundb.compare`.
    pub fn to_json(&self) -> Value {
        let digest = |digest: HeldDigest| digest.map(|digest| Uuid::from_bytes(digest).to_string());
        // Clamp to SQL's `bigint`.
        let count = |events: u64| events.min(i64::MAX.cast_unsigned());
        let dot = |dot: Option<Dot>| dot.map(|dot| dot.to_string());
        let streams = self.streams.iter().map(|(name, stream)| {
            json!({
                "kind": "stream", "name": name, "result": stream.outcome.name(),
                "differs_at": dot(stream.differs_at), "common": stream.common,
                "only_here": count(stream.beyond.0), "only_there": count(stream.beyond.1),
                "first_only_here": dot(stream.first_beyond.0), "first_only_there": dot(stream.first_beyond.1),
                "digest_here": digest(stream.digests.0), "digest_there": digest(stream.digests.1), "detail": stream.detail,
            })
        });
        let views = self.views.iter().map(|(name, view)| {
            let (here, there) = &view.streams;
            let stream = here.as_ref().or(there.as_ref());
            json!({
                "kind": "view", "name": name, "result": view.outcome.name(),
                "digest_here": digest(view.digests.0), "digest_there": digest(view.digests.1),
                "detail": stream.map(|stream| format!("of stream \"{stream}\"")),
            })
        });
        streams.chain(views).collect()
    }
}
