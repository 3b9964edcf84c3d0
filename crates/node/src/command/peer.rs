//! `gundb peer`

use std::time::Duration;

use gundb_transport::url::PeerUrl;
use gundb_trust::Expected;
use serde_json::json;

use crate::command::Context;
use crate::command::expect::{expect, parse_interval};
use crate::command::invite::listed_scopes;
use crate::command::peers::file;
use crate::error::{Error, Kind, Result};
use crate::peers::peer::{Existing, NewPeer};
use crate::peers::{nudge, peer, report};
use crate::site::postgres::Database;
use crate::site::{ListedPeer, Site, Task};
use crate::store::Edge;

#[derive(Debug, clap::Subcommand)]
pub enum Peer {
    /// Add a peer, and prepare its directory if it has one
    Add {
        /// Name of the peer; for file: and exec: URLs, the name of its site
        name: String,
        /// URL: postgres://user@host/database, grpcs://host, file:///directory or exec:command
        url: String,
        /// Streams to send to the peer: patterns such as '*,!audit*' [default: all]
        #[arg(long, value_delimiter = ',')]
        push: Vec<String>,
        /// Streams to accept from the peer [default: all]
        #[arg(long, value_delimiter = ',')]
        pull: Vec<String>,
        /// Accept events of any site from the peer, or only its own
        #[arg(long, value_parser = ["any", "own"])]
        accept: Option<String>,
        /// The key that the peer must have, as gundb key prints it there [default: the first that it shows]
        #[arg(long)]
        key: Option<Expected>,
    },
    /// Set the key that a peer must have, also in place of one that it has shown before
    Trust {
        /// Name of the peer
        name: String,
        /// The key, as gundb key prints it there, or its fingerprint
        key: Expected,
    },
    /// Give a peer another address; it must show the same key there
    Move {
        /// Name of the peer
        name: String,
        /// New URL; the user and the parameters of the present one stay, unless it has its own
        url: String,
    },
    /// List all peers, with their state if the daemon runs
    List,
    /// Make the daemon try a peer at once, instead of at its next regular try
    Try {
        /// Name of the peer
        name: String,
    },
    /// Set how long a site may be silent before gundb health warns
    Expect {
        /// Name of a peer, of a site that connects to this one, or of an invited one
        name: String,
        /// A number with s, min, h or d [default: 5min for a database that lacks events, 30d by courier, else 1d]
        #[arg(value_parser = parse_interval, value_name = "TIME")]
        within: Option<Duration>,
    },
    /// Give a site one more scope, or withdraw one; its other rights stay
    Scope {
        /// Name of an invited site, or of a peer
        name: String,
        /// A value of the scope column, or several with commas. Write \, for a comma in a value
        value: String,
        /// Take the scope away. The site keeps the rows that it has
        #[arg(long)]
        withdraw: bool,
    },
    /// Pause a peer
    Pause {
        /// Name of the peer
        name: String,
    },
    /// Resume a paused peer
    Resume {
        /// Name of the peer
        name: String,
    },
    /// Drop a peer, but keep the events that it sent
    Drop {
        /// Name of the peer
        name: String,
    },
}

impl Peer {
    pub fn run(self, context: &mut Context) -> Result<()> {
        if let Some(url) = context.url() {
            let database = Database::open(url)?;
            let done = self.at(context, &database);
            return Box::new(database).close().and(done);
        }
        let configuration = file(context, None);
        if !context.store.is_dir() {
            return Err(Error::new(Kind::NotFound, format!("store {} does not exist", context.store.display()))
                .hint("Create it with gundb init."));
        }
        let (name, done) = match self {
            Peer::List => {
                let peers = listed(context)?;
                return show(context, peers);
            }
            Peer::Add { name, url, push, pull, accept, key } => {
                let peer = NewPeer { name: &name, url: &url, push: &push, pull: &pull, accept: accept.as_deref(), key };
                let done = peer::put(&configuration, &peer, Existing::Refuse)?;
                note_if_in_clear(context, &peer);
                (name, done)
            }
            Peer::Trust { name, key } => {
                peer::set_key(&configuration, &name, key)?;
                (name, "has its key")
            }
            Peer::Move { name, url } => {
                peer::move_peer(&configuration, &name, &url)?;
                (name, "moved")
            }
            Peer::Try { name } => {
                nudge::leave(&context.store, &configuration, &name)?;
                (name, "is tried now")
            }
            Peer::Expect { name, within } => {
                expect(context, &name, within)?;
                (name, "has its interval")
            }
            Peer::Scope { name, value, withdraw } => {
                let scopes = listed_scopes(context, &value)?;
                let site = context.site()?;
                grant_scopes(context, site.as_ref(), &name, scopes, withdraw)?;
                site.close()?;
                (name, scope_done(withdraw))
            }
            Peer::Pause { name } => {
                peer::pause(&configuration, &name, true)?;
                (name, "paused")
            }
            Peer::Resume { name } => {
                peer::pause(&configuration, &name, false)?;
                (name, "resumed")
            }
            Peer::Drop { name } => {
                peer::drop_peer(&configuration, &name)?;
                if let Err(why) = context.reset_peer(&name) {
                    context.warn(&format!("the store still expects the old key of a peer named {name}: {why}"));
                }
                (name, "dropped")
            }
        };
        tell(context, &name, done)
    }

    /// Runs the command at a PostgreSQL site.
    fn at(self, context: &mut Context, database: &Database) -> Result<()> {
        let (name, done) = match self {
            Peer::List => return show(context, database.peers()?),
            Peer::Add { name, url, push, pull, accept, key } => {
                let peer = NewPeer { name: &name, url: &url, push: &push, pull: &pull, accept: accept.as_deref(), key };
                let done = peer::prepare_here(&url)?;
                database.add_peer_with_key(peer)?;
                note_if_in_clear(context, &peer);
                (name, done)
            }
            Peer::Trust { name, key } => {
                database.set_peer_key(&name, key)?;
                (name, "has its key")
            }
            Peer::Move { name, url } => {
                peer::prepare_here(&url)?;
                database.move_peer(&name, &url)?;
                (name, "moved")
            }
            Peer::Try { name } => {
                database.try_peer(&name)?.iter().for_each(|warning| context.warn(warning));
                (name, "was tried")
            }
            Peer::Expect { name, within } => {
                database.expect_contact(&name, within)?;
                (name, "has its interval")
            }
            Peer::Scope { name, value, withdraw } => {
                grant_scopes(context, database, &name, listed_scopes(context, &value)?, withdraw)?;
                (name, scope_done(withdraw))
            }
            Peer::Pause { name } => {
                database.pause_peer(&name, true)?;
                (name, "paused")
            }
            Peer::Resume { name } => {
                database.pause_peer(&name, false)?;
                (name, "resumed")
            }
            Peer::Drop { name } => {
                database.drop_peer(&name)?;
                (name, "dropped")
            }
        };
        tell(context, &name, done)
    }
}

/// Gives scopes to the site of this name, or withdraws them.
fn grant_scopes(context: &Context, site: &dyn Site, name: &str, scopes: Vec<String>, withdraw: bool) -> Result<()> {
    for scope in scopes {
        let warnings: Vec<String> = Task::GrantScope { name: name.to_owned(), scope, withdraw }.run(site)?;
        warnings.iter().for_each(|warning| context.warn(warning));
    }
    Ok(())
}

fn scope_done(withdraw: bool) -> &'static str {
    if withdraw { "no longer gets that scope" } else { "gets that scope" }
}

fn note_if_in_clear(context: &Context, peer: &NewPeer<'_>) {
    if peer.key.is_none() && PeerUrl::parse(peer.url).is_ok_and(|url| !url.is_session()) {
        context.note("until the peer's key has arrived, parcels go in clear; gundb invite, or --key, avoids that");
    }
}

fn tell(context: &mut Context, name: &str, done: &str) -> Result<()> {
    context.out.tell(json!({ "peer": name, "done": done }), format!("peer {name} {done}"))
}

/// Returns the peers with their status, as printed by `peer list --json`.
pub fn listed(context: &Context) -> Result<Vec<ListedPeer>> {
    let Some(url) = context.url() else {
        let mut peers = peer::list(&file(context, None), &context.store.join(report::FILE_NAME))?;
        // The list also serves a store that is missing or damaged.
        let _ = Edge::open_to_read(&context.store, context.options).and_then(|edge| edge.count_to_send(&mut peers));
        return Ok(peers);
    };
    let database = Database::open(url)?;
    let peers = database.peers();
    let with_number = |peer: ListedPeer| ListedPeer { to_send: peer.now.as_ref().and_then(|now| now.to_send), ..peer };
    Box::new(database).close().and(peers).map(|peers| peers.into_iter().map(with_number).collect())
}

fn show(context: &mut Context, peers: Vec<ListedPeer>) -> Result<()> {
    if context.out.is_json() {
        return peers.into_iter().try_for_each(|peer| context.out.line(json!(peer)));
    }
    let columns = ["name", "way", "push", "pull", "state", "synced", "to_send", "error"].map(str::to_owned);
    let rows: Vec<Vec<String>> = peers.iter().map(row).collect();
    context.out.aligned(&columns, &rows)
}

fn row(peer: &ListedPeer) -> Vec<String> {
    let now = peer.now.clone().unwrap_or_default();
    let (way, state) = match (&peer.url, now.state) {
        _ if peer.is_application() => ("application", String::new()),
        (url, _) if peer.paused => (url.as_deref().unwrap_or("dials in"), "paused".to_owned()),
        (url, state) => (url.as_deref().unwrap_or("dials in"), state.unwrap_or_else(|| "not running".to_owned())),
    };
    let [push, pull] = [&peer.push, &peer.pull].map(|patterns| patterns.as_deref().unwrap_or_default().join(" "));
    let synced = now.synced.map(|synced| synced.to_string()).unwrap_or_default();
    let error = now.error.or(now.waits).or_else(|| gundb_replication::left_streams::warning(&now.unsent_streams));
    let to_send = peer.to_send.map(|events| events.to_string()).unwrap_or_default();
    vec![
        peer.name.clone().unwrap_or_default(),
        way.to_owned(),
        push,
        pull,
        state,
        synced,
        to_send,
        error.unwrap_or_default(),
    ]
}
