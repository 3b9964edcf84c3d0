//! `gundb restamp`

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use gundb_core::milliseconds::duration_text;
use gundb_core::quantity;
use gundb_replication::SharedStore;
use serde_json::json;

use crate::command::ask::{Answer, ask};
use crate::command::{Context, peers, warn};
use crate::error::{Error, Kind, Result};
use crate::peers::config::Config;
use crate::site::postgres::Database;
use crate::store::{Edge, Restamped};

#[derive(Debug, clap::Args)]
pub struct Restamp {
    /// Restamp even if a peer has received such events; it then has them under two identities, and counts them once
    #[arg(long)]
    force: bool,
    /// Maximum seconds to wait for the answers of peers
    #[arg(long, default_value_t = 10, value_name = "SECONDS")]
    timeout: u64,
    /// Configuration file [default: gundb.toml in the store]
    #[arg(long, value_name = "FILE", env = "GUNDB_CONFIG")]
    config: Option<PathBuf>,
}

impl Restamp {
    pub fn run(self, context: &mut Context) -> Result<()> {
        let restamped = match context.url() {
            Some(url) => Database::open(url)?.restamp(self.force)?,
            None => self.restamp(context)?,
        };
        let Restamped { events, waiting } = restamped;
        let mut line = match events {
            0 => "nothing to restamp: no event of this site is ahead of its clock".to_owned(),
            _ => format!(
                "{} appended again with correct times. Once they have arrived at the sites where the old ones wait, \
                 dismiss those there: gundb pending --dismiss, or SELECT * FROM gundb.dismiss_pending();",
                quantity(events, "event")
            ),
        };
        if waiting > 0 {
            line.push_str(&format!(
                "\nStill waiting for its time: {} of other sites. See gundb pending",
                quantity(waiting, "event")
            ));
        }
        context.out.tell(json!({ "events": events, "waiting": waiting }), line)
    }

    fn restamp(self, context: &Context) -> Result<Restamped> {
        let edge = Arc::new(context.open()?);
        let first = edge.to_restamp()?;
        let configuration = Config::read(&peers::file(context, self.config.clone()));
        let configuration = configuration.map_err(crate::peers::error::CommandError::from)?;
        if !first.is_empty() && !configuration.peers.is_empty() {
            let store: SharedStore = edge.clone();
            let answers = ask(&store, Edge::limits(), &configuration, Duration::from_secs(self.timeout))?;
            drop(store);
            let has_taken =
                |answer: &&Answer| answer.held.as_ref().is_ok_and(|held| first.iter().any(|dot| held.covers(dot)));
            if !self.force {
                answers.iter().try_for_each(check_clock)?;
                answers.iter().find(has_taken).map_or(Ok(()), |answer| Err(taken(&answer.peer)))?;
            }
            for Answer { peer, held, .. } in &answers {
                if let Err(why) = held {
                    let message = format!("cannot ask peer \"{peer}\" which events it has: {why}");
                    warn(
                        context,
                        &message,
                        "Events that it has already received will come back, wait here, and count once.",
                    );
                }
            }
        }
        let restamped = edge.restamp()?;
        Arc::into_inner(edge).map_or(Ok(()), Edge::close)?;
        Ok(restamped)
    }
}

/// Fails if the clocks of this site and a peer differ too much for a restamp.
fn check_clock(answer: &Answer) -> Result<()> {
    let ahead_ms = answer.ahead_ms.unsigned_abs();
    if u128::from(ahead_ms) <= Edge::DRIFT_MAX.as_millis() {
        return Ok(());
    }
    let direction = if answer.ahead_ms > 0 { "ahead of" } else { "behind" };
    let message =
        format!("the system clock is {} {direction} that of peer \"{}\"", duration_text(ahead_ms), answer.peer);
    Err(Error::new(Kind::Differs, message)
        .hint("Correct the wrong clock first. If it is the peer's, run gundb restamp --force."))
}

fn taken(peer: &str) -> Error {
    let message = format!("peer \"{peer}\" already has events of this site from the future");
    Error::new(Kind::Conflict, message).hint(
        "The peer's clock has moved past them. Restamp there first, with gundb restamp or SELECT gundb.restamp(); To \
         continue anyway: gundb restamp --force",
    )
}
