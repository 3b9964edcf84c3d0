//! `gundb run`, `sync`

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use gundb_core::milliseconds::duration_text;
use gundb_replication::SharedStore;

use crate::command::progress::{progress_of_database, transfers_of_store, with_progress};
use crate::command::{Context, gateway, output::Output, run, warn, warn_if_ahead};
use crate::error::{Error, Kind, Result};
use crate::http;
use crate::peers::application::Counter;
use crate::peers::config::{self, Config};
use crate::peers::daemon::{Daemon, DaemonError};
use crate::peers::error::CommandError;
use crate::peers::{report, sync};
use crate::store::Edge;
use crate::web::{Console, People, Settings, Source};

/// Run the daemon, which exchanges events with peers
#[derive(Debug, clap::Args)]
pub struct Run {
    /// Configuration file [default: gundb.toml in the store]
    #[arg(long, value_name = "FILE", env = "GUNDB_CONFIG")]
    config: Option<PathBuf>,
    /// Serve pages for browsers at this address, such as 127.0.0.1:7480, to persons with a [[grant]] that has console
    #[arg(long, value_name = "ADDRESS")]
    web: Option<SocketAddr>,
    /// Another host name by which browsers reach the pages, for example through a proxy
    #[arg(long, value_name = "NAME", requires = "web")]
    web_host: Vec<String>,
    /// Serve applications by HTTP at this address, such as 127.0.0.1:4863 [default: the address of [http] in the file]
    #[arg(long, value_name = "ADDRESS")]
    http: Option<String>,
}

#[derive(Debug, clap::Args)]
pub struct Sync {
    /// Exchange everything once, then exit
    #[arg(long, required = true)]
    once: bool,
    /// Names of the peers [default: all that are not paused]
    peers: Vec<String>,
    /// Maximum seconds for each peer
    #[arg(long, default_value_t = 60, value_name = "SECONDS")]
    timeout: u64,
    /// Configuration file [default: gundb.toml in the store]
    #[arg(long, value_name = "FILE", env = "GUNDB_CONFIG")]
    config: Option<PathBuf>,
}

/// Returns the path of the configuration file: the given one, or the one in the store.
pub fn file(context: &Context, given: Option<PathBuf>) -> PathBuf {
    given.unwrap_or_else(|| context.store.join(config::FILE_NAME))
}

/// Returns the store's URL if it is a PostgreSQL site.
fn database(context: &Context) -> Option<String> {
    let store = context.store.to_string_lossy();
    store.contains("://").then(|| store.into_owned())
}

impl Run {
    pub fn run(self, context: &mut Context) -> Result<()> {
        if let Some(url) = database(context) {
            let ready = |address| match address {
                Some(address) => eprintln!("gundb: running, and listening at {address}"),
                None => eprintln!("gundb: running"),
            };
            let configuration = self.config.clone().unwrap_or_default();
            if self.http.is_some() || Config::read(&configuration).is_ok_and(|config| config.http.is_some()) {
                return Err(Error::new(Kind::Invalid, "a PostgreSQL site has no HTTP service")
                    .hint("Use a PostgreSQL driver, or PostgREST."));
            }
            let _console = self.console(context, &configuration, Source::Database { url: url.clone(), role: None })?;
            return Ok(gateway::run(&url, Edge::limits(), self.config.as_deref(), ready)?);
        }
        let edge = Arc::new(context.open_for_daemon()?);
        warn_if_ahead(context, edge.shown().hlc);
        let (configuration, report) = (file(context, self.config.clone()), context.store.join(report::FILE_NAME));
        let shown = Source::Open {
            edge: Arc::clone(&edge),
            directory: context.store.clone(),
            configuration: configuration.clone(),
        };
        let console = self.console(context, &configuration, shown)?;
        let served = Arc::clone(&edge);
        let serve = |daemon: &mut Daemon| {
            let counter = Counter::new(served, Arc::clone(daemon.server()), daemon.states().clone(), daemon.news());
            let counter = Arc::new(counter);
            self.serve_http(context, daemon, &counter, &configuration).map(|()| counter)
        };
        let ready = |daemon: &Daemon| match daemon.address() {
            Some(address) => eprintln!("gundb: running, and listening at {address}"),
            None => eprintln!("gundb: running"),
        };
        let store: SharedStore = edge.clone();
        let ran = run::run(store, Edge::limits(), &configuration, &report, serve, ready);
        // It holds the store.
        drop(console);
        ran?;
        Arc::into_inner(edge).map_or(Ok(()), Edge::close)
    }
}

impl Run {
    /// Serves applications by the socket in the store, and by HTTP if there is an address for it.
    fn serve_http(
        &self,
        context: &Context,
        daemon: &mut Daemon,
        counter: &Arc<Counter>,
        configuration: &Path,
    ) -> Result<(), DaemonError> {
        // Some file systems have no sockets. Peers and applications do not need this one.
        if let Err(error) = http::serve_socket(daemon, counter, configuration, &context.store) {
            warn(context, &error.to_string(), "Commands that write will fail while this daemon runs.");
        }
        let mut listen = daemon.config().http.clone();
        if let Some(address) = &self.http {
            listen.get_or_insert_default().address.clone_from(address);
        }
        let Some(listen) = listen else { return Ok(()) };
        let address = http::serve_tcp(daemon, counter, configuration, &listen)?;
        if listen.certificate.is_none() && !address.ip().is_loopback() {
            let message = format!("{address} can be reached from other machines, and tokens and events go in clear");
            warn(context, &message, "Add certificate and key to [http] in the configuration file.");
        }
        let scheme = if listen.certificate.is_some() { "https" } else { "http" };
        eprintln!("gundb: applications are served at {scheme}://{address}");
        Ok(())
    }

    /// Starts the console if there is an address for it.
    fn console(&self, context: &Context, configuration: &Path, source: Source) -> Result<Option<Console>> {
        let Some(address) = self.web else { return Ok(None) };
        let people = People::new(configuration.to_owned(), source)?;
        if people.is_empty() {
            let hint = "Add a [[grant]] with console = \"look\" and a token_file to the configuration file.";
            warn(context, "nobody can log in to the console yet", hint);
        }
        let console = Console::start(&Settings { address, hosts: self.web_host.clone() }, Some(people))?;
        eprintln!("gundb: the console is at http://{}", console.address());
        Ok(Some(console))
    }
}

impl Sync {
    pub fn run(self, context: &mut Context) -> Result<()> {
        let timeout = Duration::from_secs(self.timeout);
        let mut told = Ok(());
        let is_json = context.out.is_json();
        if let Some(url) = database(context) {
            let exchange = || {
                gateway::sync_once(&url, Edge::limits(), &self.peers, timeout, |outcome| {
                    tell(&mut context.out, &mut told, outcome);
                })
            };
            let synced = with_progress(is_json, || progress_of_database(&url), exchange);
            told?;
            return Ok(synced?);
        }
        let configuration = Config::read(&file(context, self.config)).map_err(CommandError::from)?;
        let edge = Arc::new(context.open()?);
        // A device without a daemon has no other occasion, and this round's report should have the result.
        if let Err(error) = edge.self_check_if_due() {
            warn(context, &format!("cannot compare the views with their events: {error}"), "Run gundb verify.");
        }
        let store: SharedStore = edge.clone();
        let mut ahead = None;
        let exchange = || {
            sync::sync_edge(&edge, &configuration, &self.peers, timeout, |outcome| {
                tell(&mut context.out, &mut told, outcome);
                let ahead_ms = outcome.details["clock_ahead_ms"].as_u64().unwrap_or(0);
                if u128::from(ahead_ms) > Edge::DRIFT_MAX.as_millis() {
                    ahead = Some((outcome.peer.clone(), ahead_ms));
                }
            })
        };
        let synced = with_progress(is_json, || transfers_of_store(&store, &configuration), exchange);
        drop(store);
        match ahead {
            Some((peer, ahead_ms)) => {
                let message = format!(
                    "the system clock is {} ahead of that of peer \"{peer}\", where new events wait that long",
                    duration_text(ahead_ms)
                );
                warn(context, &message, "If this site's clock is wrong, correct it, then run gundb restamp.");
            }
            None => warn_if_ahead(context, edge.shown().hlc),
        }
        Arc::into_inner(edge).map_or(Ok(()), Edge::close)?;
        told?;
        Ok(synced?)
    }
}

fn tell(out: &mut Output, told: &mut Result<()>, outcome: &sync::Outcome) {
    if told.is_ok() {
        *told = out.tell(outcome.details.clone(), format!("{}: {}", outcome.peer, outcome.said));
    }
}
