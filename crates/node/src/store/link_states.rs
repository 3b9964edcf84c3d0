//! Notes what peers say while this process exchanges events, and saves it among their [last words](super::last_words).

use std::sync::{Arc, PoisonError};
use std::time::{Duration, Instant};

use gundb_core::Clock;
use gundb_core::sync::filter::Filter;
use gundb_core::sync::message::Accept;
use gundb_replication::{LinkKind, LinkState, row_security};
use gundb_site::Backend;
use gundb_site::delivery::{Peers, courier};

use crate::error::Result;
use crate::store::Edge;
use crate::store::last_words::{Heard, LastWord, filter, peers, read, write};
use crate::store::transaction::now_ms;

/// Time for which appends use the same links, unless a peer says something.
const RECENT: Duration = Duration::from_secs(1);

impl Edge {
    /// Returns the site's links, with all that this process has heard.
    pub(crate) fn peers(&self) -> Result<Peers> {
        let heard = self.merged(read(self.directory()));
        Ok(peers(&self.snapshot()?, self.site(), self.directory(), &heard))
    }

    /// Like [`Edge::peers`], but reads no file if it has just done so.
    pub(crate) fn recent_peers(&self) -> Result<Arc<Peers>> {
        let recent = || self.recent_peers.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some((_, peers)) = recent().as_ref().filter(|(read, _)| read.elapsed() < RECENT) {
            return Ok(Arc::clone(peers));
        }
        let peers = Arc::new(self.peers()?);
        *recent() = Some((Instant::now(), Arc::clone(&peers)));
        Ok(peers)
    }

    /// Notes a peer's word in memory.
    pub(super) fn hear(&self, state: LinkState<'_>) {
        let LinkState { peer, kind, configuration, hello, holds } = state;
        if let Some((hello, holds)) = hello.zip(holds) {
            let patterns = |filter: &Filter| row_security::configured(filter).map(str::to_owned).collect();
            let is_inbound = kind == LinkKind::Inbound;
            let word = LastWord {
                peer: peer.to_owned(),
                site: hello.site,
                granted: is_inbound.then(|| [patterns(&configuration.push), patterns(&configuration.pull)]),
                accepts_any: configuration.accept == Accept::Any,
                their_push: patterns(&hello.push),
                their_pull: patterns(&hello.pull),
                takes_only_own: hello.accept == Accept::Own,
                holds,
                is_whole: true,
            };
            let key = if is_inbound { format!("{peer}/{}", hello.site) } else { peer.to_owned() };
            self.heard.lock().unwrap_or_else(PoisonError::into_inner).insert(key, word);
            let is_outdated = |(_, peers): &mut (Instant, Arc<Peers>)| {
                !peers.links.iter().any(|link| link.peer == peer && link.outward.last() == Some(&hello.pull))
            };
            self.recent_peers.lock().unwrap_or_else(PoisonError::into_inner).take_if(is_outdated);
        }
        if kind == LinkKind::Courier {
            // A store that cannot be written must still send its events.
            let _ = self.count_courier_sync(peer);
        }
    }

    fn count_courier_sync(&self, peer: &str) -> Result<()> {
        let Some(link) = self.peers()?.links.into_iter().find(|link| link.peer == peer) else { return Ok(()) };
        let Some((name, note)) = courier::count_sync(&self.log()?, &link, now_ms())? else { return Ok(()) };
        self.writer.call(false, move |writing| writing.set_gate_note(&name, &note))
    }

    /// Adds what this process has heard to the stored words.
    fn merged(&self, mut stored: Heard) -> Heard {
        let (news, shown) = (self.heard.lock().unwrap_or_else(PoisonError::into_inner).clone(), self.shown());
        let is_relay = stored.keys().chain(news.keys()).min() != stored.keys().chain(news.keys()).max();
        for (key, mut word) in news {
            word.is_whole = is_relay && (word.accepts_any || word.granted.is_none());
            let pull = filter(&word.their_pull);
            let is_left_out = |stream| shown.definitions.name(stream).is_some_and(|name| !pull.matches(name));
            if !word.is_whole {
                word.holds = word.holds.restrict(|site, stream| site == shown.site || is_left_out(stream));
            }
            // A hello need not show the streams that its site no longer takes.
            if let Some(earlier) = stored.get(&key).filter(|earlier| earlier.site == word.site) {
                let is_kept = |site, stream| (word.is_whole || site == shown.site) && is_left_out(stream);
                word.holds = word.holds.join(&earlier.holds.restrict(is_kept));
            }
            stored.insert(key, word);
        }
        stored
    }

    /// Writes the file if there is news. A failure only leaves events counted as unsent.
    pub(super) fn save_heard(&self) {
        let news = self.heard.lock().unwrap_or_else(PoisonError::into_inner).clone();
        let Some(directory) = self.directory().filter(|_| !news.is_empty()) else { return };
        let stored = read(Some(directory));
        let merged = self.merged(stored.clone());
        if merged != stored && write(directory, &merged).is_err() {
            return;
        }
        self.heard.lock().unwrap_or_else(PoisonError::into_inner).retain(|key, word| news.get(key) != Some(word));
        let terms = |word: &LastWord| LastWord { holds: Clock::new(), ..word.clone() };
        if merged.len() > 1 && !merged.values().map(terms).eq(stored.values().map(terms)) {
            // A relay may have to tell other sites.
            let _ = self.writer.call(false, |writing| {
                writing.state.needs_upkeep = true;
                Ok(())
            });
        }
    }
}
