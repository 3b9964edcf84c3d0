//! A site's own events that no peer has confirmed.

use std::collections::BTreeMap;

use gundb_core::stream_name::SYSTEM_STREAM;
use gundb_core::{Clock, Dot, Hlc, Seq, StreamId, quantity};

use super::Peers;

/// Streams that a message names.
const NAMED_MAX: usize = 5;

/// The unsent events of one stream.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Unsent {
    /// Name of the stream.
    pub stream: String,
    /// Number of this site's events that no peer has confirmed.
    pub events: u64,
    /// Stamp of the oldest of them.
    pub oldest: Hlc,
    /// True if the site has links, and none of them takes the stream.
    pub stays_here: bool,
}

/// Returns the streams with unsent events by name, without the system stream. Returns None if peers have confirmed
/// events before, but their clocks are lost. `first_from` returns the first stored event from a dot on.
pub fn unsent<E>(
    held: &Clock,
    peers: &Peers,
    name_of: impl Fn(StreamId) -> Option<String>,
    mut first_from: impl FnMut(&Dot) -> Result<Option<(Seq, Hlc)>, E>,
) -> Result<Option<Vec<Unsent>>, E> {
    if peers.links.iter().any(|link| link.site.is_some()) && peers.links.iter().all(|link| link.holds.is_none()) {
        return Ok(None);
    }
    let own = |clock: &Clock| peers.own.iter().fold(Clock::new(), |all, site| all.join(&clock.of_site(*site)));
    let confirmed = peers.links.iter().flat_map(|link| &link.holds).fold(Clock::new(), |all, it| all.join(&own(it)));
    let mut streams = BTreeMap::new();
    for head in own(held).difference(&confirmed).iter() {
        let Some(stream) = name_of(head.stream).filter(|name| name != SYSTEM_STREAM) else { continue };
        let next = Dot { seq: confirmed.get(head.site, head.stream, head.lane) + 1, ..head };
        let Some((first, oldest)) = first_from(&next)? else { continue };
        let stays_here = peers.is_sent_to_nobody(&stream);
        let entry = streams.entry(stream.clone()).or_insert(Unsent { stream, events: 0, oldest, stays_here });
        entry.events += (head.seq + 1).saturating_sub(first);
        entry.oldest = entry.oldest.min(oldest);
    }
    Ok(Some(streams.into_values().collect()))
}

/// Describes the events that stay at this site, given their streams and numbers. Returns None if there are none.
pub fn kept_here(streams: &[(String, u64)]) -> Option<String> {
    let describe = |(stream, events): &(String, u64)| format!("{} of stream \"{stream}\"", quantity(*events, "event"));
    let mut named = Vec::from_iter(streams.iter().take(NAMED_MAX).map(describe));
    let more = streams.len() - named.len();
    named.extend((more > 0).then(|| format!("those of {}", quantity(more as u64, "more stream"))));
    (!named.is_empty()).then(|| format!("no peer takes {}", named.join(", ")))
}
