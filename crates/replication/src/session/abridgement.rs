//! Hellos that leave out most of a large clock.
//!
//! The client sends a digest for each site in place of its clock. The server says for which sites it has the same
//! entries, and sends its other entries that the link may carry. The client's first receipt has those of its own on
//! which they do not agree.
//!
//! Invariants: an abridged clock covers less than its site holds, never more, so at worst an event is sent twice. Both
//! ends derive the same clock from each hello. A server that lacks events of its own learns that from a whole hello.

use std::collections::BTreeMap;

use gundb_core::bundle::WireLimits;
use gundb_core::sync::filter::Flow;
use gundb_core::sync::message::{Abridgement, Accept, Hello, SiteSummary};
use gundb_core::{Clock, SiteId, StreamId};

use crate::Store;

/// The entries of clocks that matter to a link: those of lanes that it may carry in either direction, and those of its
/// two sites, by which each notices a restore.
#[derive(Debug)]
pub(super) struct Relevance {
    sites: [SiteId; 2],
    /// The directions that carry events of other sites too.
    forwarding: Vec<Flow>,
}

impl Relevance {
    pub(super) fn of(a: &Hello, b: &Hello) -> Relevance {
        let directions = [(a, b), (b, a)].into_iter().filter(|(_, to)| to.accept == Accept::Any);
        let forwarding = directions.map(|(from, to)| Flow { push: from.push.clone(), pull: to.pull.clone() });
        Relevance { sites: [a.site, b.site], forwarding: forwarding.collect() }
    }

    /// Returns the entries that matter. Those of a stream without a known name may.
    pub(super) fn restrict(&self, clock: &Clock, name_of: impl Fn(StreamId) -> Option<String>) -> Clock {
        let is_forwarded = |name: String| self.forwarding.iter().any(|flow| flow.matches(&name));
        let mut forwarded = BTreeMap::new();
        clock.restrict(|site, stream| {
            self.sites.contains(&site)
                || *forwarded.entry(stream).or_insert_with(|| name_of(stream).is_none_or(is_forwarded))
        })
    }
}

/// Returns the client's hello with a summary in place of its clock.
pub(super) fn summarize(mine: &Hello) -> Hello {
    let origins: Vec<_> = mine.clock.origins().collect();
    let summary = |of_site: &[(SiteId, StreamId)]| {
        let (site, streams) = (of_site.first()?.0, of_site.iter().map(|(_, stream)| *stream).collect());
        Some(SiteSummary { site, streams, digest: mine.clock.of_site(site).tree_digest() })
    };
    let sites = origins.chunk_by(|a, b| a.0 == b.0).filter_map(summary).collect();
    Hello { clock: Clock::new(), abridgement: Abridgement::Summary(sites), ..mine.clone() }
}

/// Returns the client's hello `said` and its answer with the clocks that the session begins with. `holds` is the clock
/// that was summarized. None if the server needs the whole clock: it is of an earlier release, or has lost events.
pub(super) fn complete(said: &Hello, holds: &Clock, answer: Hello) -> Option<(Hello, Hello)> {
    let Abridgement::Summary(sites) = &said.abridgement else { return Some((said.clone(), answer)) };
    let Abridgement::Answer(flags) = &answer.abridgement else { return None };
    let agreed: Vec<SiteId> = sites.iter().zip(flags).filter(|(_, flag)| **flag).map(|(one, _)| one.site).collect();
    let agreed = holds.restrict(|site, _| agreed.binary_search(&site).is_ok());
    let theirs = Hello { clock: agreed.join(&answer.clock), ..answer };
    let has_lost_events = !holds.of_site(theirs.site).difference(&theirs.clock).is_empty();
    (!has_lost_events).then(|| (Hello { clock: agreed, ..said.clone() }, theirs))
}

/// The hellos of a session at its server end.
#[derive(Debug)]
pub struct Hellos {
    /// This site's hello, with the clock that the session begins with.
    pub mine: Hello,
    /// The client's hello, likewise.
    pub theirs: Hello,
    /// This site's hello as it is sent.
    pub answer: Hello,
}

impl Hellos {
    /// Abridges this site's hello if either clock is large, and if the client can read that.
    pub fn new<S: Store + ?Sized>(
        store: &S,
        mine: Hello,
        theirs: Hello,
        limits: &WireLimits,
    ) -> Result<Hellos, S::Error> {
        let sites = match &theirs.abridgement {
            Abridgement::Summary(sites) => sites.as_slice(),
            _ if theirs.knows_large_clocks() && mine.clock.len() as u64 > limits.whole_clock_max => &[],
            _ => return Ok(Hellos { answer: mine.clone(), mine, theirs }),
        };
        let (mut agreed, mut flags) = (Clock::new(), Vec::new());
        for SiteSummary { site, streams, digest } in sites {
            let held = mine.clock.of_site(*site).restrict_to_streams(|stream| streams.binary_search(&stream).is_ok());
            let is_same = held.tree_digest() == *digest;
            if is_same {
                agreed = agreed.join(&held);
            }
            flags.push(is_same);
        }
        let names = store.known_streams()?;
        let relevant = Relevance::of(&mine, &theirs).restrict(&mine.clock, |stream| names.get(&stream).cloned());
        let mine = Hello { clock: agreed.join(&relevant), abridgement: Abridgement::Answer(flags), ..mine };
        let answer = Hello { clock: relevant.difference(&agreed), ..mine.clone() };
        Ok(Hellos { theirs: Hello { clock: agreed.join(&theirs.clock), ..theirs }, mine, answer })
    }
}

/// Returns whether either hello of a session is abridged.
pub(super) fn is_abridged(mine: &Hello, theirs: &Hello) -> bool {
    mine.abridgement != Abridgement::None || theirs.abridgement != Abridgement::None
}
