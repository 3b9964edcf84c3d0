//! Requests to the daemon of an edge store to try a peer at once: a file in the store, with one name a line.

use std::fs::{self, OpenOptions};
use std::io::Write;
use std::path::Path;

use crate::error::{Error, Kind, Result};
use crate::peers::config::Config;
use crate::peers::error::CommandError;
use crate::peers::report;

const FILE_NAME: &str = "try-now";

/// Leaves a request, which the daemon finds within two seconds.
pub fn leave(store: &Path, configuration: &Path, name: &str) -> Result<()> {
    let peers = Config::read(configuration).map_err(CommandError::from)?.peers;
    match peers.iter().find(|peer| peer.name == name) {
        None => Err(Error::new(Kind::NotFound, format!("peer \"{name}\" does not exist"))
            .hint("gundb peer list shows the peers.")),
        Some(peer) if peer.paused => {
            Err(Error::new(Kind::Conflict, format!("peer \"{name}\" is paused")).hint("Resume it first."))
        }
        Some(_) if report::read(&store.join(report::FILE_NAME)).is_none() => {
            Err(Error::new(Kind::Conflict, "no daemon is running").hint("Start gundb run, or use gundb sync --once."))
        }
        Some(_) => {
            let mut file = OpenOptions::new().create(true).append(true).open(store.join(FILE_NAME))?;
            Ok(file.write_all(format!("{name}\n").as_bytes())?)
        }
    }
}

/// Removes the requests, and returns their names. One that is lost only delays its peer until the next regular try.
pub(crate) fn take(store: &Path) -> Vec<String> {
    let path = store.join(FILE_NAME);
    let names = fs::read_to_string(&path).ok().filter(|_| fs::remove_file(&path).is_ok());
    names.unwrap_or_default().lines().map(str::to_owned).collect()
}
