//! The filters and clocks that peers have last told, in a file beside the store. They feed the
//! [account of delivery](gundb_site::delivery), also of commands that run while no peer is connected.
//!
//! Invariant: the file never has more than a peer has confirmed. It may be a second behind, and a crash may lose it.
//! It is no part of the store, so that a confirmation costs no commit.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::Write;
use std::path::Path;
use std::sync::{Arc, PoisonError};
use std::time::{Duration, Instant};

use gundb_core::sync::filter::Filter;
use gundb_core::sync::message::Accept;
use gundb_core::{Clock, SiteId, as_text};
use gundb_replication::{ConfiguredLink, LinkKind, LinkState, row_security};
use gundb_site::Backend;
use gundb_site::delivery::{PeerLink, Peers, courier};
use serde::{Deserialize, Serialize};

use crate::durable::keep_owner;
use crate::error::Result;
use crate::store::forget::Parts;
use crate::store::transaction::now_ms;
use crate::store::{Edge, links};

const FILE_NAME: &str = "links.json";
/// Time for which appends use the same links, unless a peer says something.
const RECENT: Duration = Duration::from_secs(1);

/// The last word of each peer. A site that connects to this one is stored under `GRANT/SITE`.
pub type Heard = BTreeMap<String, LastWord>;

/// The last hello of a peer, and the events that it has confirmed since.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LastWord {
    peer: String,
    #[serde(with = "as_text")]
    site: SiteId,
    /// This site's push and pull, for a peer that connects to it. Those of other peers are in the configuration.
    granted: Option<[Vec<String>; 2]>,
    accepts_any: bool,
    their_push: Vec<String>,
    their_pull: Vec<String>,
    takes_only_own: bool,
    #[serde(with = "as_text")]
    holds: Clock,
    /// False if `holds` has only this site's lanes. Only a relay needs the others, and only toward its hub.
    is_whole: bool,
}

fn filter(patterns: &[String]) -> Filter {
    Filter::parse(patterns).unwrap_or_default()
}

fn read(directory: Option<&Path>) -> Heard {
    let bytes = directory.and_then(|directory| fs::read(directory.join(FILE_NAME)).ok());
    bytes.and_then(|bytes| serde_json::from_slice(&bytes).ok()).unwrap_or_default()
}

fn write(directory: &Path, heard: &Heard) -> std::io::Result<()> {
    let (path, unfinished) = (directory.join(FILE_NAME), directory.join(FILE_NAME).with_extension("json.unfinished"));
    let mut file = File::create(&unfinished)?;
    keep_owner(directory, &file);
    file.write_all(&serde_json::to_vec(heard)?)?;
    fs::rename(&unfinished, path)
}

/// Returns the site's links, as far as the file knows them.
pub fn stored_peers(log: &impl Parts) -> Peers {
    peers(log, &read(log.directory()))
}

fn peers(log: &impl Parts, heard: &Heard) -> Peers {
    let (reader, own, _) = log.parts();
    let with_word = |link: PeerLink, word: &LastWord| PeerLink {
        site: Some(word.site),
        accepts_any: word.accepts_any,
        takes_only_own: word.takes_only_own,
        outward: [link.outward, vec![filter(&word.their_pull)]].concat(),
        inward: [link.inward, vec![filter(&word.their_push)]].concat(),
        holds: Some(word.holds.clone()),
        is_partial: !word.is_whole,
        ..link
    };
    let link = |peer, push, pull| PeerLink { peer, outward: vec![push], inward: vec![pull], ..PeerLink::default() };
    // The commands that use an invalid configuration say so.
    let configured = links::all(reader, log.directory()).unwrap_or_default().into_iter().filter(|link| link.is_peer);
    let dialled = configured.map(|ConfiguredLink { name, push, pull, .. }| {
        let word = heard.get(&name);
        word.into_iter().fold(PeerLink { accepts_any: true, ..link(name, push, pull) }, with_word)
    });
    let inbound = heard.values().filter_map(|word| {
        let [push, pull] = word.granted.as_ref()?;
        Some(with_word(link(word.peer.clone(), filter(push), filter(pull)), word))
    });
    Peers { own: [own].into(), links: dialled.chain(inbound).collect(), is_database: false }
}

impl Edge {
    /// Returns the site's links, with all that this process has heard.
    pub(crate) fn peers(&self) -> Result<Peers> {
        let heard = self.merged(read(self.directory()));
        Ok(peers(&self.log()?, &heard))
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
            if !word.is_whole {
                word.holds = word.holds.of_site(shown.site);
            }
            // A hello need not show the streams that its site no longer takes.
            if let Some(earlier) = stored.get(&key).filter(|earlier| earlier.site == word.site) {
                let pull = filter(&word.their_pull);
                let is_left_out = |stream| shown.definitions.name(stream).is_some_and(|name| !pull.matches(name));
                word.holds = word.holds.join(&earlier.holds.restrict_to_streams(is_left_out));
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
