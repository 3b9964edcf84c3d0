//! The peers and grants of the site, as far as the store can know them.
//!
//! The configuration file in the store's directory is read each time, so a peer counts from the moment it is added.
//! Any other configuration is noted in the store whenever it is used.

use std::path::Path;

use gundb_core::sync::filter::Filter;
use gundb_replication::ConfiguredLink;
use serde::{Deserialize, Serialize};

use crate::error::{Error, Kind, Result};
use crate::peers::config::{Config, FILE_NAME};
use crate::store::meta_keys;
use crate::store::reader::Reader;

#[derive(Serialize, Deserialize)]
struct NotedLink {
    name: String,
    is_peer: bool,
    push: Vec<String>,
    pull: Vec<String>,
}

/// Returns all links. Fails if the configuration file is invalid, since it may name a peer to wait for.
pub fn all(reader: &dyn Reader, directory: Option<&Path>) -> Result<Vec<ConfiguredLink>> {
    let mut links = of_file(directory)?;
    let noted = reader.meta(meta_keys::LINKS)?.map(|note| serde_json::from_slice::<Vec<NotedLink>>(&note));
    for NotedLink { name, is_peer, push, pull } in noted.transpose().map_err(Error::damaged)?.unwrap_or_default() {
        let filter = |patterns: Vec<String>| Filter::parse(&patterns).map_err(Error::damaged);
        links.push(ConfiguredLink { name, is_peer, push: filter(push)?, pull: filter(pull)? });
    }
    Ok(links)
}

/// Returns the note for those links that the configuration file lacks; None if it has all.
pub fn note(links: &[ConfiguredLink], directory: Option<&Path>) -> Result<Option<Vec<u8>>> {
    let in_file = of_file(directory).unwrap_or_default();
    let patterns = |filter: &Filter| filter.patterns().map(str::to_owned).collect();
    let noted = |ConfiguredLink { name, is_peer, push, pull }: &ConfiguredLink| NotedLink {
        name: name.clone(),
        is_peer: *is_peer,
        push: patterns(push),
        pull: patterns(pull),
    };
    let others = Vec::from_iter(links.iter().filter(|link| !in_file.contains(link)).map(noted));
    (!others.is_empty()).then(|| serde_json::to_vec(&others).map_err(Error::damaged)).transpose()
}

fn of_file(directory: Option<&Path>) -> Result<Vec<ConfiguredLink>> {
    let Some(directory) = directory else { return Ok(Vec::new()) };
    let links = Config::read(&directory.join(FILE_NAME)).and_then(|config| config.links());
    links.map_err(|why| Error { hint: why.hint(), ..Error::new(Kind::Invalid, why.to_string()) })
}
