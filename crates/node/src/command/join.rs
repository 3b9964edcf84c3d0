//! `gundb join`
//!
//! Invariant: whatever goes wrong, the same command can be run again, or one with another code.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use gundb_replication::SharedStore;
use gundb_transport::url::{PeerUrl, escaped};
use gundb_trust::{Code, Expected, Invite, Joining};
use serde_json::json;

use crate::command::peers::file;
use crate::command::progress::{transfers_of_database, transfers_of_store, with_transfers};
use crate::command::retention::parse_stream_and_keep;
use crate::command::{Context, gateway};
use crate::durable::write_private;
use crate::error::{Error, Kind, Result};
use crate::peers::config::{Config, ConfigError};
use crate::peers::error::CommandError;
use crate::peers::gateway::daemon::GatewayError;
use crate::peers::peer::{self, Existing, NewPeer};
use crate::peers::sync;
use crate::peers::sync::Outcome;
use crate::site::postgres::connection::{Connection, Value};
use crate::site::retention::Retention;
use crate::store::{Edge, NewRetention};

#[derive(Debug, clap::Args)]
pub struct Join {
    /// The code from gundb invite, or this site's recovery code; - reads it from standard input
    #[arg(required = true)]
    code: Vec<String>,
    /// Address of the site that made the code, such as file:///media/stick [default: as the code says]
    #[arg(long, value_name = "URL")]
    address: Option<String>,
    /// Keep only the recent events of a stream, such as readings=7d; the inviting site keeps the rest. Can be repeated
    #[arg(long, value_name = "STREAM=AGE", value_parser = parse_stream_and_keep)]
    keep: Vec<(String, Duration)>,
    /// Maximum seconds for the first exchange
    #[arg(long, default_value_t = 60, value_name = "SECONDS")]
    timeout: u64,
}

impl Join {
    pub fn run(self, context: &mut Context) -> Result<()> {
        let text = if self.code == ["-"] { std::io::read_to_string(std::io::stdin())? } else { self.code.concat() };
        let code: Code = text.parse()?;
        let invite = match &code {
            Code::Invite(invite) if invite.name != invite.inviter_name => Some(invite),
            _ => None,
        };
        let address = invite.and_then(|invite| self.address.as_deref().or(invite.address.as_deref()));
        if let Some((invite, address)) = invite.zip(address) {
            let invalid = |error| ConfigError::Url { name: invite.inviter_name.clone(), error };
            PeerUrl::parse(address).map_err(|error| CommandError::from(invalid(error)))?;
        }
        let retentions = self.retentions(invite)?;
        let outcome = match context.url() {
            Some(url) => {
                let join = || self.at_database(url, &code, invite.zip(address), &retentions);
                with_transfers(context.out.is_json(), || transfers_of_database(url), join)?
            }
            None => self.at_edge(context, &code, invite, address, &retentions)?,
        };
        let Some(Invite { name, inviter_name, has_password, .. }) = invite else {
            let done = if matches!(code, Code::Recovery(..)) { "restored" } else { "changed" };
            return context.out.tell(json!({ "done": done }), format!("this site's key is {done}"));
        };
        let said = match outcome {
            Some(Outcome { is_done: false, said, .. }) => {
                let mut hint = "Nothing is lost. When the cause is removed, run the same command again.".to_owned();
                if *has_password && said.contains("password") {
                    hint = "The password in a code ends with its first use, and with its date. Ask for a new code."
                        .to_owned();
                }
                return Err(Error::new(Kind::Differs, format!("cannot join {inviter_name}: {said}")).hint(hint));
            }
            Some(Outcome { said, .. }) => said,
            None => "its request goes with the next exchange".to_owned(),
        };
        let document = json!({ "name": name, "peer": inviter_name, "done": said });
        context.out.tell(document, format!("{name} joins {inviter_name}: {said}"))
    }

    /// Returns the retentions that `--keep` asks for.
    fn retentions(&self, invite: Option<&Invite>) -> Result<Vec<NewRetention>> {
        let mut all: Vec<NewRetention> = Vec::new();
        for (stream, keep) in self.keep.iter().cloned() {
            let Some(invite) = invite else {
                return Err(Error::new(Kind::Usage, "--keep requires the invitation of another site")
                    .hint("Omit it, and use gundb stream retain."));
            };
            if all.iter().any(|other| other.stream == stream) {
                return Err(Error::new(Kind::Usage, format!("--keep names stream \"{stream}\" twice")));
            }
            let kept_by = Some(invite.inviter_name.clone());
            all.push(NewRetention { stream, keep: Some(keep), kept_by, keeper_is_peer: true, shrink_views: false });
        }
        Ok(all)
    }

    fn at_database(
        &self,
        url: &str,
        code: &Code,
        peer: Option<(&Invite, &str)>,
        retentions: &[NewRetention],
    ) -> Result<Option<Outcome>> {
        let connection = Connection::dial(url, None)?;
        peer.map(|(_, address)| peer::prepare_here(address)).transpose()?;
        // The worker must not see the peer without the retentions.
        connection.begin()?;
        connection
            .row("SELECT gundb.join($1, $2)", &[Value::Text(&code.reveal()), Value::Maybe(self.address.as_deref())])?;
        retentions.iter().try_for_each(|new| connection.set_retention(new).map(drop))?;
        connection.commit()?;
        let Some((Invite { inviter_name: name, .. }, address)) = peer else { return Ok(None) };
        if !address.starts_with("postgres") {
            let (mut outcome, names) = (None, [name.clone()]);
            match gateway::sync_once(url, Edge::limits(), &names, self.timeout(), |one| outcome = Some(one.clone())) {
                // The running daemon serves the peer.
                Err(CommandError::Gateway(GatewayError::Busy)) => {}
                Ok(()) | Err(CommandError::Unsynced { .. }) => return Ok(outcome),
                Err(error) => return Err(error.into()),
            }
        }
        let timeout = format!("{} s", self.timeout);
        let values = [Value::Text(name), Value::Text(&timeout)];
        let is_done = connection.value("SELECT gundb.sync_now($1, $2::interval)::text", &values)?;
        let said = if is_done { "everything was exchanged".to_owned() } else { connection.warnings().join(" ") };
        Ok(Some(Outcome { peer: name.clone(), is_done, said, details: json!({}) }))
    }

    fn at_edge(
        &self,
        context: &Context,
        code: &Code,
        invite: Option<&Invite>,
        address: Option<&str>,
        retentions: &[NewRetention],
    ) -> Result<Option<Outcome>> {
        let edge = match (invite.filter(|_| !Edge::is_in(&context.store)), address) {
            (Some(invite), Some(_)) => Edge::create(&context.store, &invite.name, context.options)?,
            (Some(invite), None) => {
                let hint = format!("Say how {} is reached, as in --address file:///media/stick", invite.inviter_name);
                return Err(Error::new(Kind::Usage, "the code has no address").hint(hint));
            }
            (None, _) => context.open()?,
        };
        // The code may replace a peer that has the keeper's name.
        retentions.iter().try_for_each(|new| edge.check_retention(&NewRetention { kept_by: None, ..new.clone() }))?;
        let joining = edge.decide(|keys| gundb_trust::join(keys, code))?;
        retentions.iter().try_for_each(|new| edge.set_retention(new))?;
        let edge = Arc::new(edge);
        let outcome = match joining {
            Some(joining) => self.exchange(context, &(edge.clone() as SharedStore), &joining, address),
            None => Ok(None),
        };
        Arc::into_inner(edge).map_or(Ok(()), Edge::close)?;
        outcome
    }

    /// Makes the inviting site a peer, and exchanges events with it if it is one that this site reaches.
    fn exchange(
        &self,
        context: &Context,
        store: &SharedStore,
        Joining { invite, secret, obsolete_peers }: &Joining,
        address: Option<&str>,
    ) -> Result<Option<Outcome>> {
        let (configuration, name) = (file(context, None), &invite.inviter_name);
        for peer in Config::read(&configuration).map_err(CommandError::from)?.peers {
            if obsolete_peers.contains(&peer.name) {
                peer::drop_peer(&configuration, &peer.name)?;
            }
        }
        let mut login = None;
        if let Some(address) = address {
            if invite.has_password && address.starts_with("postgres") {
                login = Some(Login::new(&context.store, name, address)?);
            }
            let url = login.as_ref().map_or(address, |login| &login.url);
            let key = Some(Expected::Fingerprint(invite.inviter));
            peer::put(
                &configuration,
                &NewPeer { name, url, push: &[], pull: &[], accept: None, key },
                Existing::Redirect,
            )?;
        }
        let config = Config::read(&configuration).map_err(CommandError::from)?;
        if config.peers.iter().all(|peer| peer.name != *name) {
            return Ok(None);
        }
        // The admission replaces the code's password, and its answer may be lost: now, or in an earlier attempt.
        let passwords = [invite.password(), invite.own_password(secret)];
        login.iter().try_for_each(|login| login.choose(&passwords[0], &passwords[1]))?;
        let mut outcome = None;
        let exchange = || {
            sync::sync_once(store, Edge::limits(), &config, std::slice::from_ref(name), self.timeout(), |one| {
                outcome = Some(one.clone());
            })
        };
        let synced = with_transfers(context.out.is_json(), || transfers_of_store(store, &config), exchange);
        let is_done = outcome.as_ref().is_some_and(|outcome| outcome.is_done);
        login.iter().try_for_each(|login| {
            if is_done { login.set(&passwords[1]) } else { login.choose(&passwords[1], &passwords[0]) }
        })?;
        match synced {
            Ok(()) | Err(CommandError::Unsynced { .. }) => Ok(outcome),
            Err(error) => Err(error.into()),
        }
    }

    fn timeout(&self) -> Duration {
        Duration::from_secs(self.timeout)
    }
}

/// The password file for the role that an invitation has made.
struct Login {
    /// The peer's URL, which names the file.
    url: String,
    file: std::path::PathBuf,
}

impl Login {
    fn new(store: &Path, peer: &str, address: &str) -> Result<Login> {
        let file = store.canonicalize()?.join(format!("{peer}.pgpass"));
        let path = file.to_string_lossy().split('/').map(escaped).collect::<Vec<_>>().join("/");
        Ok(Login { url: format!("{address}{}passfile={path}", if address.contains('?') { '&' } else { '?' }), file })
    }

    fn set(&self, password: &str) -> Result<()> {
        Ok(write_private(&self.file, format!("*:*:*:*:{password}\n").as_bytes())?)
    }

    /// Stores the first password if the server takes it, else the second.
    fn choose(&self, first: &str, second: &str) -> Result<()> {
        self.set(first)?;
        Connection::dial(&self.url, None).map(Connection::close).or_else(|_| self.set(second))
    }
}
