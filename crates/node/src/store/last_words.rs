//! The filters and clocks that peers have last told, in a file beside the store. They feed the
//! [account of delivery](gundb_site::delivery), also of commands that run while no peer is connected.
//!
//! Invariant: the file never has more than a peer has confirmed. It may be a second behind, and a crash may lose it.
//! It is no part of the store, so that a confirmation costs no commit.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::Write;
use std::path::Path;

use gundb_core::sync::filter::Filter;
use gundb_core::{Clock, SiteId, as_text};
use gundb_replication::ConfiguredLink;
use gundb_site::delivery::{PeerLink, Peers};
use serde::{Deserialize, Serialize};

use crate::durable::keep_owner;
use crate::store::links;
use crate::store::reader::Reader;

const FILE_NAME: &str = "links.json";

/// The last word of each peer. A site that connects to this one is stored under `GRANT/SITE`.
pub type Heard = BTreeMap<String, LastWord>;

/// The last hello of a peer, and the events that it has confirmed since.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LastWord {
    pub peer: String,
    #[serde(with = "as_text")]
    pub site: SiteId,
    /// This site's push and pull, for a peer that connects to it. Those of other peers are in the configuration.
    pub granted: Option<[Vec<String>; 2]>,
    pub accepts_any: bool,
    pub their_push: Vec<String>,
    pub their_pull: Vec<String>,
    pub takes_only_own: bool,
    #[serde(with = "as_text")]
    pub holds: Clock,
    /// False if `holds` has the lanes of other sites only for streams that the peer does not take. Only a relay needs
    /// the rest, and only toward its hub.
    pub is_whole: bool,
}

pub fn filter(patterns: &[String]) -> Filter {
    Filter::parse(patterns).unwrap_or_default()
}

pub fn read(directory: Option<&Path>) -> Heard {
    let bytes = directory.and_then(|directory| fs::read(directory.join(FILE_NAME)).ok());
    bytes.and_then(|bytes| serde_json::from_slice(&bytes).ok()).unwrap_or_default()
}

pub fn write(directory: &Path, heard: &Heard) -> std::io::Result<()> {
    let (path, unfinished) = (directory.join(FILE_NAME), directory.join(FILE_NAME).with_extension("json.unfinished"));
    let mut file = File::create(&unfinished)?;
    keep_owner(directory, &file);
    file.write_all(&serde_json::to_vec(heard)?)?;
    fs::rename(&unfinished, path)
}

/// Returns the site's links, as far as the file knows them.
pub fn stored_peers(reader: &dyn Reader, own: SiteId, directory: Option<&Path>) -> Peers {
    peers(reader, own, directory, &read(directory))
}

/// Returns the configured links and those of sites that connect, each with its peer's last word.
pub fn peers(reader: &dyn Reader, own: SiteId, directory: Option<&Path>, heard: &Heard) -> Peers {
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
    let configured = links::all(reader, directory).unwrap_or_default().into_iter().filter(|link| link.is_peer);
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
