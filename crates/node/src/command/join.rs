//! `gundb join`

use std::sync::Arc;
use std::time::Duration;

use gundb_core::sync::transfer;
use gundb_replication::Store;
use gundb_trust::{Code, Invite};
use serde_json::json;

use crate::command::progress::{progress_of_database, with_progress};
use crate::command::retention::{parse_stream_and_keep, warn_of_short_keep};
use crate::command::{Context, gateway, schema};
use crate::error::{Error, Kind, Result};
use crate::peers::error::CommandError;
use crate::peers::gateway::daemon::GatewayError;
use crate::peers::join::{JoinOptions, Request};
use crate::peers::peer;
use crate::peers::sync::Outcome;
use crate::site::postgres::connection::{Connection, Value};
use crate::site::{Task, postgres};
use crate::store::Edge;
use crate::store::transaction::now_ms;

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
    /// Take the tables and rows of the inviting site into this empty database. Its SQL runs as this role, which is
    /// created if it does not exist
    #[arg(long, value_name = "ROLE")]
    owner: Option<String>,
    /// Also run all later migrations of that site
    #[arg(long, requires = "owner")]
    follow: bool,
    /// Maximum seconds for the first exchange [default: 60, and between databases for as long as it makes progress]
    #[arg(long, value_name = "SECONDS")]
    timeout: Option<u64>,
}

impl Join {
    pub fn run(self, context: &mut Context) -> Result<()> {
        let text = if self.code == ["-"] { std::io::read_to_string(std::io::stdin())? } else { self.code.concat() };
        let (address, keep) = (self.address.clone(), self.keep.clone());
        let options = JoinOptions { address, keep, timeout: self.timeout(), store: context.options };
        let request = Request::new(&text, &options)?;
        if self.owner.is_some() && (context.url().is_none() || request.invite().is_none()) {
            return Err(Error::new(Kind::Usage, "--owner needs a database, and a code from gundb invite")
                .hint("Give the URL of the database with --store."));
        }
        let outcome = match context.url() {
            Some(url) => with_progress(
                context.out.is_json(),
                || request.invite().and_then(|invite| why_waiting(url, invite)).or_else(|| progress_of_database(url)),
                || self.at_database(context, url, &request),
            )?,
            None => at_edge(context, &request)?,
        };
        request.check(outcome.as_ref())?;
        self.keep.iter().for_each(|(stream, keep)| warn_of_short_keep(context, stream, *keep));
        let Some(Invite { name, inviter_name, .. }) = request.invite() else {
            let done = if matches!(request.code, Code::Recovery(..)) { "restored" } else { "changed" };
            return context.out.tell(json!({ "done": done }), format!("this site's key is {done}"));
        };
        let has_exchanged = outcome.is_some();
        let mut said =
            outcome.map_or_else(|| "its request goes with the next exchange".to_owned(), |outcome| outcome.said);
        if let Some(url) = context.url().filter(|_| self.owner.is_some() && has_exchanged) {
            said = self.take_schema(context, url, &request)?;
        }
        let document = json!({ "name": name, "peer": inviter_name, "done": said });
        context.out.tell(document, format!("{name} joins {inviter_name}: {said}"))
    }

    fn at_database(&self, context: &Context, url: &str, request: &Request<'_>) -> Result<Option<Outcome>> {
        let Request { code, retentions, .. } = request;
        let peer = request.invite().zip(request.address());
        let connection = Connection::dial(url, None)?;
        peer.map(|(_, address)| peer::prepare_here(address)).transpose()?;
        // The worker must not see the peer without the retentions.
        connection.begin()?;
        let is_role_new = self.owner.as_deref().map(|owner| schema::prepare(&connection, owner)).transpose()?;
        connection
            .row("SELECT gundb.join($1, $2)", &[Value::Text(&code.reveal()), Value::Maybe(self.address.as_deref())])?;
        for new in retentions {
            postgres::task::run(&connection, Task::SetRetention { new: new.clone() })?;
        }
        if let Some((owner, invite)) = self.owner.as_deref().zip(request.invite()) {
            let values =
                [Value::Text(&invite.inviter_name), Value::Text(owner), Value::Maybe((!self.follow).then_some("0"))];
            connection.row("SELECT gundb.follow_schema($1, $2, $3::int)", &values)?;
        }
        connection.commit()?;
        if let Some(owner) = self.owner.as_deref().filter(|_| is_role_new == Some(true)) {
            context.warn(&format!(
                "role {owner} is new, and has no password; set one for the application with \\password in psql"
            ));
        }
        if peer.is_none() {
            connection.warnings().iter().for_each(|warning| context.warn(warning));
        }
        self.exchange(&connection, url, request)
    }

    /// Waits for the tables, and asks for the keys of their sequences. Returns a line about them.
    fn take_schema(&self, context: &Context, url: &str, request: &Request<'_>) -> Result<String> {
        let connection = Connection::dial(url, None)?;
        let tables = schema::await_tables(context, &connection, self.timeout())?;
        let said =
            self.exchange(&connection, url, request)?.map_or(tables.clone(), |last| format!("{tables}; {}", last.said));
        let is_live = request.address().is_some_and(|address| address.starts_with("postgres"));
        schema::await_keys(context, &connection, if is_live { self.timeout() } else { Duration::ZERO }).map(|()| said)
    }

    fn exchange(&self, connection: &Connection, url: &str, request: &Request<'_>) -> Result<Option<Outcome>> {
        let Some((Invite { inviter_name: name, .. }, address)) = request.invite().zip(request.address()) else {
            return Ok(None);
        };
        if !address.starts_with("postgres") {
            let (mut outcome, names) = (None, [name.clone()]);
            match gateway::sync_once(url, Edge::limits(), &names, self.timeout(), |one| outcome = Some(one.clone())) {
                // The running daemon serves the peer.
                Err(CommandError::Gateway(GatewayError::Busy)) => {}
                Ok(()) | Err(CommandError::Unsynced { .. }) => return Ok(outcome),
                Err(error) => return Err(error.into()),
            }
        }
        let timeout = format!("{} s", self.timeout().as_secs());
        let values = [Value::Text(name), Value::Text(&timeout)];
        let mut progress = None;
        let is_done = loop {
            let is_done: bool = connection.value("SELECT gundb.sync_now($1, $2::interval)::text", &values)?;
            if is_done || self.timeout.is_some() {
                break is_done;
            }
            // The message of a stalled transfer changes with the time.
            let is_stalled =
                connection.value("SELECT (status <> 'OK')::text FROM gundb.check_health('transfers')", &[])?;
            let now = progress_of_database(url).filter(|now| *now != transfer::NO_TRANSFER);
            if is_stalled || std::mem::replace(&mut progress, now) == progress {
                break false;
            }
            connection.warnings();
        };
        let said = if is_done { "everything was exchanged".to_owned() } else { connection.warnings().join(" ") };
        Ok(Some(Outcome { peer: name.clone(), is_done, said, details: json!({}) }))
    }

    fn timeout(&self) -> Duration {
        Duration::from_secs(self.timeout.unwrap_or(60))
    }
}

/// Returns the reason why a database has no session with the inviting site.
fn why_waiting(url: &str, Invite { inviter_name, .. }: &Invite) -> Option<String> {
    let statement =
        "SELECT last_error FROM gundb.peer_status WHERE peer = $1 AND url IS NOT NULL AND state <> 'connected'";
    let error: String = Connection::dial(url, None).ok()?.value(statement, &[Value::Text(inviter_name)]).ok()?;
    Some(format!("Still trying to reach {inviter_name}: {error}"))
}

fn at_edge(context: &Context, request: &Request<'_>) -> Result<Option<Outcome>> {
    let edge = Arc::new(request.open(&context.store)?);
    let progress = || {
        let transfers = Store::transfers(&*edge, &request.invite()?.inviter_name).ok()?;
        Some(transfer::finding(transfers.as_slice(), now_ms()).message)
    };
    let outcome = with_progress(context.out.is_json(), progress, || request.join(&edge, &context.store));
    Arc::into_inner(edge).map_or(Ok(()), Edge::close)?;
    outcome
}
