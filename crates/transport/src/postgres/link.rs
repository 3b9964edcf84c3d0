//! One connection to a peer: dialling, settings and calls.
//!
//! Invariants: calls are sent in the order in which their futures are first polled, and answered in that order, so
//! several may be in flight. Each call is a transaction of its own. Settings of the role or the database on the server
//! do not affect a session. Nothing is set on a connection that may be shared: sessions refuse a transaction pool
//! first, and other connections, such as those of the command line, set nothing here.

use crate::fault::Fault;
use crate::postgres::bounded::{Bounded, BoundedTls};
use crate::postgres::fault::SERVER;
use crate::postgres::keepalive::Probing;
use crate::postgres::passfile;
use crate::postgres::tls;
use crate::postgres::url::{Host, SslMode, Target, WantedServer};
use crate::postgres::watchdog::{self, Watchdog};
use crate::session::{self, Function};
use std::io;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpStream, UnixStream};
use tokio::sync::Notify;
use tokio::task::{AbortHandle, JoinHandle};
use tokio_postgres::error::SqlState;
use tokio_postgres::tls::{MakeTlsConnect, NoTls, TlsConnect, TlsStream};
use tokio_postgres::types::Type;
use tokio_postgres::{AsyncMessage, Client, Config, Connection, SimpleQueryMessage, Statement};
use tokio_postgres_rustls::MakeRustlsConnect;

/// Notification channel on which a peer announces new events.
pub const CHANNEL: &str = "gundb";

/// Returns the payload that announces events which were all pushed to one backend. Its client need not pull them.
pub fn pushed_by(pid: i32) -> String {
    format!("pushed {pid}")
}

/// Start of the entries among a connection's warnings that are only notices.
pub const NOTICE: &str = "NOTICE: ";

/// A warning of the server.
#[derive(Debug)]
pub struct Warning {
    /// Its primary message.
    pub message: String,
    /// Its advice.
    pub hint: Option<String>,
}

/// Settings for the format of values, and for notices.
pub const SPELLING: [(&str, &str); 9] = [
    ("standard_conforming_strings", "on"),
    ("array_nulls", "on"),
    ("quote_all_identifiers", "off"),
    ("client_min_messages", "warning"),
    ("bytea_output", "hex"),
    ("DateStyle", "ISO, YMD"),
    ("IntervalStyle", "postgres"),
    ("TimeZone", "UTC"),
    ("extra_float_digits", "1"),
];

/// Further settings that could disturb a session. Those that the server does not know are skipped.
const PINNED: [(&str, &str); 9] = [
    ("search_path", "pg_catalog, pg_temp"),
    ("statement_timeout", "0"),
    ("lock_timeout", "0"),
    ("transaction_timeout", "0"),
    ("idle_in_transaction_session_timeout", "0"),
    ("idle_session_timeout", "0"),
    ("default_transaction_read_only", "off"),
    ("default_transaction_isolation", "read committed"),
    ("default_transaction_deferrable", "off"),
];

/// Functions whose statements are prepared for each session. Others are parsed at each call.
const PREPARED: [Function; 3] = [Function::Hello, Function::Push, Function::Pull];

/// Returns the statement that calls a function.
fn statement(function: Function) -> &'static str {
    match function {
        Function::Hello => "SELECT gundb.session_hello($1)",
        Function::Push => "SELECT gundb.session_push($1)",
        Function::Pull => "SELECT gundb.session_pull($1)",
        Function::Compare => "SELECT gundb.session_compare($1)",
        Function::OtherRun => "SELECT gundb.session_other_run($1)",
    }
}

/// An established connection.
pub struct Connected {
    /// Runs statements. Dropping it ends the connection.
    pub client: Client,
    /// Notified when the peer has new events, or on any other channel that the client listens on.
    pub news: Arc<Notify>,
    peers: Arc<Notify>,
    sync_now: Arc<Notify>,
    /// Warnings that were not read yet, at most [`WARNINGS_MAX`].
    pub warnings: Arc<Mutex<Vec<Warning>>>,
    /// Task that reads and writes the connection. Returns the reason for the connection's end.
    pub connection: JoinHandle<Result<(), tokio_postgres::Error>>,
    /// True if a pooler stands before the server. It announces a process id of its own making.
    pub is_pooled: bool,
    /// Prepared statements of a session; empty for other connections.
    statements: Vec<Statement>,
    probing: Option<Probing>,
    /// The host that has answered.
    pub host: Host,
    pub(super) backend_pid: Option<i32>,
    /// Number of received bytes.
    pub(super) received: Arc<AtomicU64>,
}

/// Purpose of a connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Purpose {
    /// Statements of the caller.
    Statements(WantedServer),
    /// A session.
    Session,
}

/// A session that is ready for calls.
pub struct Session {
    /// Calls the peer. Dropping it ends the session.
    pub caller: Arc<Caller>,
    /// Notified when the peer has new events.
    pub news: Arc<Notify>,
    /// Notified when the peers that the database's daemon serves may have changed.
    pub peers: Arc<Notify>,
    /// Notified when the daemon should synchronize with all peers now.
    pub sync_now: Arc<Notify>,
    /// Task that reads and writes the connection. Returns the reason for the connection's end.
    pub connection: JoinHandle<Result<(), tokio_postgres::Error>>,
}

/// The calling side of a session.
pub struct Caller {
    pub(super) client: Client,
    statements: [Statement; 3],
    probing: Option<Probing>,
    watchdog: Watchdog,
    pub(super) target: Arc<Target>,
}

impl session::Caller for Caller {
    async fn call(&self, function: Function, argument: Option<Vec<u8>>) -> Result<Option<Vec<u8>>, Fault> {
        let _awaited = self.probing.as_ref().map(Probing::await_answer);
        self.watchdog.guard(self.answer(function, argument)).await
    }

    /// Sends an empty query, which costs least.
    async fn ping(&self) -> Result<(), Fault> {
        let ping = async {
            self.client.simple_query("").await.map(drop).map_err(|error| Fault::of_session(error, &self.target))
        };
        self.watchdog.guard(ping).await
    }
}

impl Caller {
    async fn answer(&self, function: Function, argument: Option<Vec<u8>>) -> Result<Option<Vec<u8>>, Fault> {
        let answered = match self.statements.get(function as usize) {
            Some(statement) => self.client.query_one(statement, &[&argument]).await,
            // Parsed and run in one request: later calls would overtake one that waits for its statement.
            None => match self.client.query_typed_one(statement(function), &[(&argument, Type::BYTEA)]).await {
                // gundb 0.2 does not have this function.
                Err(error) if function == Function::OtherRun && error.code() == Some(&SqlState::UNDEFINED_FUNCTION) => {
                    return Ok(None);
                }
                answered => answered,
            },
        };
        answered
            .and_then(|row| row.try_get::<_, Option<&[u8]>>(0).map(|bytes| bytes.map(<[u8]>::to_vec)))
            .map_err(|error| Fault::of_session(error, &self.target))
    }
}

impl Connected {
    /// Connects to the first of the target's hosts that answers, and is the server that the URL wants. Works with any
    /// database, with or without gundb.
    pub async fn dial(target: &Target) -> Result<Connected, Fault> {
        let wanted =
            target.wanted.unwrap_or(if target.hosts.len() > 1 { WantedServer::Primary } else { WantedServer::Any });
        match first(target, None, Purpose::Statements(wanted)).await {
            Err(fault) if target.wanted.is_none() && wanted != WantedServer::Any => {
                Connected::dial_as(target, None).await.map_err(|_| fault)
            }
            dialled => dialled,
        }
    }

    /// Connects to the first host that answers, primary or not.
    pub(super) async fn dial_as(target: &Target, secret: Option<&str>) -> Result<Connected, Fault> {
        first(target, secret, Purpose::Statements(WantedServer::Any)).await
    }
}

impl Session {
    /// Connects to the first of the target's hosts that answers and accepts writes.
    pub async fn dial(target: &Arc<Target>, secret: Option<&str>) -> Result<Session, Fault> {
        let connected = first(target, secret, Purpose::Session).await?;
        let watchdog = Watchdog::new(target.with_host(&connected.host), secret, &connected);
        let Connected { client, news, peers, sync_now, connection, statements, probing, .. } = connected;
        let statements = statements
            .try_into()
            .map_err(|_| Fault::InvalidResponse { server: SERVER, why: "a statement is missing".to_owned() })?;
        let caller = Arc::new(Caller { client, statements, probing, watchdog, target: Arc::clone(target) });
        Ok(Session { caller, news, peers, sync_now, connection })
    }
}

/// Returns the first connection that succeeds.
async fn first(target: &Target, secret: Option<&str>, purpose: Purpose) -> Result<Connected, Fault> {
    let mut fault = None;
    let mut hosts = Vec::from_iter(&target.hosts);
    hosts.sort_by_cached_key(|host| watchdog::has_hung(host));
    for host in hosts {
        let waited = target.connect_timeout;
        let dialled = tokio::time::timeout(waited, dial_host(target, host, secret, purpose)).await;
        match dialled.unwrap_or_else(|_| Err(Fault::Slow { place: place(host), waited })) {
            Ok(connected) => return Ok(connected),
            // Report the fault of the first host, which is the preferred one.
            Err(found) => fault = fault.or(Some(found)),
        }
    }
    Err(fault.unwrap_or(Fault::Host { host: String::new(), why: "the URL has no host".to_owned() }))
}

impl session::Session for Session {
    type Caller = Caller;

    fn caller(&self) -> &Arc<Caller> {
        &self.caller
    }

    fn news(&self) -> &Arc<Notify> {
        &self.news
    }

    async fn end(&mut self) -> Fault {
        match (&mut self.connection).await {
            Ok(Err(error)) => Fault::of_session(error, &self.caller.target),
            Ok(Ok(())) => Fault::Lost { why: "the peer closed it".to_owned() },
            Err(error) => Fault::Lost { why: error.to_string() },
        }
    }

    async fn close(self) {
        drop(self.caller);
        let _ = tokio::time::timeout(Duration::from_millis(100), self.connection).await;
    }
}

/// Arguments of one attempt to connect.
struct Dial<'a> {
    target: &'a Target,
    host: &'a Host,
    password: Option<&'a str>,
}

async fn dial_host(target: &Target, host: &Host, secret: Option<&str>, purpose: Purpose) -> Result<Connected, Fault> {
    let (password, unusable) = match (secret, &target.passfile) {
        (Some(secret), _) => (Some(secret.to_owned()), None),
        (None, Some(path)) => {
            passfile::look_up(path, target, host).map_or_else(|fault| (None, Some(fault)), |password| (password, None))
        }
        (None, None) => (None, None),
    };
    // As in libpq, an unusable password file matters only if the server asks for a password.
    let missed = |fault| if matches!(fault, Fault::PasswordMissing { .. }) { unusable.unwrap_or(fault) } else { fault };
    let dial = Dial { target, host, password: password.as_deref() };
    let mut connected = dial_with(&dial).await.map_err(missed)?;
    match purpose {
        Purpose::Session if connected.is_pooled && shares_backends(&connected.client, &dial).await? => {
            return Err(Fault::TransactionPool { place: place(host) });
        }
        Purpose::Session => connected.statements = prepare_session(&connected.client, target).await?,
        Purpose::Statements(wanted) => refuse_unwanted(&connected.client, &dial, wanted).await?,
    }
    Ok(connected)
}

async fn refuse_unwanted(client: &Client, dial: &Dial<'_>, wanted: WantedServer) -> Result<(), Fault> {
    let (query, why) = match wanted {
        WantedServer::Any => return Ok(()),
        WantedServer::Primary => ("SELECT pg_catalog.pg_is_in_recovery()", "it is a standby"),
        WantedServer::ReadWrite => {
            ("SELECT pg_catalog.current_setting('transaction_read_only')::bool", "it is read-only")
        }
    };
    match first_value(client, query, dial.target).await?.as_deref() {
        Some("t") => Err(Fault::Unreachable {
            place: place(dial.host),
            why: format!("{why}, and target_session_attrs wants a primary"),
        }),
        _ => Ok(()),
    }
}

/// Returns true if a pool gives a client's backend to others between transactions. Then either a second client gets
/// that backend, or the first gets another one.
async fn shares_backends(client: &Client, dial: &Dial<'_>) -> Result<bool, Fault> {
    const ROUNDS: usize = 3;
    let target = dial.target;
    let pid = backend_pid(client, target).await?;
    // A full pool in session mode refuses the second client, or makes it wait.
    let second = tokio::time::timeout(target.connect_timeout / 3, dial_with(dial)).await.ok().and_then(Result::ok);
    for _ in 0..ROUNDS {
        if let Some(second) = &second
            && backend_pid(&second.client, target).await? == pid
        {
            return Ok(true);
        }
        if backend_pid(client, target).await? != pid {
            return Ok(true);
        }
    }
    Ok(false)
}

async fn backend_pid(client: &Client, target: &Target) -> Result<Option<i32>, Fault> {
    Ok(first_value(client, "SELECT pg_catalog.pg_backend_pid()", target).await?.and_then(|pid| pid.parse().ok()))
}

async fn first_value(client: &Client, query: &str, target: &Target) -> Result<Option<String>, Fault> {
    let answers = client.simple_query(query).await;
    Ok(answers.map_err(|error| Fault::of_session(error, target))?.iter().find_map(|answer| match answer {
        SimpleQueryMessage::Row(row) => Some(row.try_get(0).ok()??.to_owned()),
        _ => None,
    }))
}

async fn dial_with(dial: &Dial<'_>) -> Result<Connected, Fault> {
    let Dial { target, host, .. } = *dial;
    if host.is_socket() {
        let path = format!("{}/.s.PGSQL.{}", host.name, host.port);
        let stream = UnixStream::connect(path).await.map_err(|error| unconnected(host, &error))?;
        return log_in(Bounded::new(stream, false), NoTls, SslMode::Disable, dial).await;
    }
    match target.tls.mode {
        SslMode::Disable => protected(dial, SslMode::Disable).await,
        SslMode::Allow => match protected(dial, SslMode::Disable).await {
            Err(Fault::Denied { .. }) => protected(dial, SslMode::Require).await,
            other => other,
        },
        SslMode::Prefer => match protected(dial, SslMode::Prefer).await {
            Err(fault @ (Fault::Denied { .. } | Fault::Tls { .. })) => {
                protected(dial, SslMode::Disable).await.map_err(|_| fault)
            }
            other => other,
        },
        SslMode::Require | SslMode::VerifyCa | SslMode::VerifyFull => protected(dial, SslMode::Require).await,
    }
}

/// Connects by TCP, with TLS unless `mode` is `Disable`.
async fn protected(dial: &Dial<'_>, mode: SslMode) -> Result<Connected, Fault> {
    let Dial { target, host, .. } = *dial;
    if mode == SslMode::Disable {
        let (stream, probing) = connected(target, host).await?;
        return Ok(Connected { probing, ..log_in(Bounded::new(stream, false), NoTls, mode, dial).await? });
    }
    let mut connector = tls::connector(&target.tls)?;
    let Ok(tls) =
        <MakeRustlsConnect as MakeTlsConnect<Bounded<TcpStream>>>::make_tls_connect(&mut connector, &host.name);
    let (stream, probing) = connected(target, host).await?;
    Ok(Connected { probing, ..log_in(Bounded::new(stream, true), BoundedTls(tls), mode, dial).await? })
}

/// Opens a TCP connection to the first address that accepts one.
async fn connected(target: &Target, host: &Host) -> Result<(TcpStream, Option<Probing>), Fault> {
    let unknown = |why: String| Fault::Host { host: host.name.clone(), why };
    let addresses: Vec<_> = match host.address {
        Some(address) => vec![(address, host.port).into()],
        None => {
            let found = tokio::net::lookup_host((host.name.as_str(), host.port)).await;
            found.map_err(|error| unknown(error.to_string()))?.collect()
        }
    };
    let stream = connect_to_any(&addresses, target.connect_timeout).await;
    let stream =
        stream.ok_or_else(|| unknown("it has no address".to_owned()))?.map_err(|error| unconnected(host, &error))?;
    let probing = Probing::begin(&stream, &target.keepalive).map_err(|error| unconnected(host, &error))?;
    Ok((stream, probing))
}

/// Tries the addresses in their order. Those before the last share half of the time, so that a name whose IPv6 is
/// broken is still reached by IPv4.
async fn connect_to_any(addresses: &[std::net::SocketAddr], patience: Duration) -> Option<io::Result<TcpStream>> {
    let (last, others) = addresses.split_last()?;
    for address in others {
        let share = patience / 2 / u32::try_from(others.len()).unwrap_or(u32::MAX);
        if let Ok(Ok(stream)) = tokio::time::timeout(share, TcpStream::connect(address)).await {
            return Some(Ok(stream));
        }
    }
    Some(TcpStream::connect(last).await)
}

pub(super) fn place(host: &Host) -> String {
    match host.address {
        _ if host.is_socket() => format!("{}/.s.PGSQL.{}", host.name, host.port),
        Some(address) if address.to_string() != host.name => format!("{}:{} ({address})", host.name, host.port),
        _ => format!("{}:{}", host.name, host.port),
    }
}

fn unconnected(host: &Host, error: &io::Error) -> Fault {
    let place = place(host);
    match error.kind() {
        io::ErrorKind::ConnectionRefused => Fault::Refused { place },
        _ => Fault::Unreachable { place, why: error.to_string() },
    }
}

/// Logs in, and finds out which backend answers.
async fn log_in<S, T>(stream: Bounded<S>, tls: T, mode: SslMode, dial: &Dial<'_>) -> Result<Connected, Fault>
where
    S: AsyncRead + AsyncWrite + Unpin + Send + 'static,
    T: TlsConnect<Bounded<S>>,
    T::Stream: TlsStream + Unpin + Send + 'static,
{
    let Dial { target, host, password } = *dial;
    let announced_pid = stream.announced_pid();
    let received = stream.received();
    let mut config = Config::new();
    config.user(&target.user).dbname(&target.database).application_name(&target.application_name);
    config.ssl_mode(match mode {
        SslMode::Disable => tokio_postgres::config::SslMode::Disable,
        SslMode::Prefer => tokio_postgres::config::SslMode::Prefer,
        _ => tokio_postgres::config::SslMode::Require,
    });
    if let Some(password) = password {
        config.password(password);
    }
    let dialled = config.connect_raw(stream, tls).await;
    let (client, connection) = dialled.map_err(|error| Fault::of_dialling(error, target, host))?;
    let [news, peers, sync_now] = [(); 3].map(|()| Arc::new(Notify::new()));
    let echo = Arc::new(OnceLock::new());
    let notifiers = Notifiers {
        news: Arc::clone(&news),
        peers: Arc::clone(&peers),
        sync_now: Arc::clone(&sync_now),
        echo: Arc::clone(&echo),
    };
    let warnings = Arc::default();
    let connection = tokio::spawn(drive(connection, notifiers, Arc::clone(&warnings)));
    // If the attempt is given up, the connection must not stay in a pool's queue.
    let mut unfinished = AbortOnDrop(Some(connection.abort_handle()));
    let pid = backend_pid(&client, target).await?;
    unfinished.0 = None;
    echo.get_or_init(|| pid.map(pushed_by));
    let is_pooled = pid.is_some_and(|pid| pid != announced_pid.load(Relaxed));
    Ok(Connected {
        client,
        news,
        peers,
        sync_now,
        warnings,
        connection,
        is_pooled,
        statements: Vec::new(),
        probing: None,
        host: host.clone(),
        backend_pid: pid,
        received,
    })
}

struct AbortOnDrop(Option<AbortHandle>);

impl Drop for AbortOnDrop {
    fn drop(&mut self) {
        self.0.iter().for_each(AbortHandle::abort);
    }
}

/// Fixes a session's settings, and prepares its statements.
async fn prepare_session(client: &Client, target: &Target) -> Result<Vec<Statement>, Fault> {
    client.batch_execute(&settings()).await.map_err(|error| Fault::of_session(error, target))?;
    let mut statements = Vec::with_capacity(PREPARED.len());
    for function in PREPARED {
        match client.prepare_typed(statement(function), &[Type::BYTEA]).await {
            Ok(statement) => statements.push(statement),
            Err(error) if error.code() == Some(&SqlState::UNDEFINED_FUNCTION) => {
                return Err(without_sessions(client, target).await);
            }
            Err(error) => return Err(Fault::of_session(error, target)),
        }
    }
    Ok(statements)
}

/// Returns SQL that fixes the settings known to the server. It also contains LISTEN, which fails on a standby.
fn settings() -> String {
    let values = SPELLING.iter().chain(&PINNED).map(|(name, value)| format!("('{name}', '{value}')"));
    format!(
        "SELECT pg_catalog.set_config(s.name, s.value, false) FROM (VALUES {}) AS s (name, value)
          WHERE pg_catalog.current_setting(s.name, true) IS NOT NULL;
         LISTEN {CHANNEL}",
        values.collect::<Vec<_>>().join(", ")
    )
}

/// Finds out why the session's functions are missing.
async fn without_sessions(client: &Client, target: &Target) -> Fault {
    let query = "SELECT extversion FROM pg_catalog.pg_extension WHERE extname = 'gundb'";
    match client.query_opt(query, &[]).await {
        Ok(Some(row)) => Fault::Older { version: row.try_get(0).unwrap_or_else(|_| "unknown".to_owned()) },
        Ok(None) => Fault::NoExtension { database: target.database.clone() },
        Err(error) => Fault::of_session(error, target),
    }
}

/// Handles that are notified by messages on the channel.
struct Notifiers {
    news: Arc<Notify>,
    peers: Arc<Notify>,
    sync_now: Arc<Notify>,
    /// The payload that announces what this connection has pushed itself.
    echo: Arc<OnceLock<Option<String>>>,
}

/// Maximum number of unread warnings. Further ones are dropped.
const WARNINGS_MAX: usize = 100;

/// Drives a connection until it ends. Keeps the peer's warnings. Notices come only to a statement that asks.
async fn drive<S, T>(
    mut connection: Connection<S, T>,
    notifiers: Notifiers,
    warnings: Arc<Mutex<Vec<Warning>>>,
) -> Result<(), tokio_postgres::Error>
where
    S: AsyncRead + AsyncWrite + Unpin,
    T: AsyncRead + AsyncWrite + Unpin,
{
    while let Some(message) = std::future::poll_fn(|context| connection.poll_message(context)).await {
        let message = message?;
        if let AsyncMessage::Notice(notice) = &message
            && ["WARNING", "NOTICE"].contains(&notice.severity())
        {
            let mut warnings = warnings.lock().unwrap_or_else(PoisonError::into_inner);
            if warnings.len() < WARNINGS_MAX {
                let prefix = if notice.severity() == "NOTICE" { NOTICE } else { "" };
                let (message, hint) = (format!("{prefix}{}", notice.message()), notice.hint().map(str::to_owned));
                warnings.push(Warning { message, hint });
            }
        }
        if let AsyncMessage::Notification(notification) = message {
            // Notifications may coalesce: one that nobody has read yet stands for the later ones too.
            match (notification.channel(), notification.payload()) {
                // The peer's streams may have changed, so the session must begin again, which it learns when it asks
                // for news.
                (CHANNEL, "peers") => {
                    notifiers.peers.notify_one();
                    notifiers.news.notify_one();
                }
                (CHANNEL, "sync") => notifiers.sync_now.notify_one(),
                (CHANNEL, payload) if notifiers.echo.get().and_then(Option::as_deref) == Some(payload) => {}
                _ => notifiers.news.notify_one(),
            }
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn address_that_never_answers_leaves_time_for_the_next() {
        // A listener whose queue is full drops further attempts, as a broken route does.
        let socket = tokio::net::TcpSocket::new_v4().unwrap();
        socket.bind(([127, 0, 0, 1], 0).into()).unwrap();
        let mute = socket.listen(0).unwrap();
        let _queued = TcpStream::connect(mute.local_addr().unwrap()).await.unwrap();
        let live = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let addresses = [&mute, &live].map(|listener| listener.local_addr().unwrap());
        let connecting = connect_to_any(&addresses, Duration::from_millis(400));
        let stream = tokio::time::timeout(Duration::from_secs(20), connecting).await.unwrap().unwrap().unwrap();
        assert_eq!(stream.peer_addr().unwrap(), addresses[1]);
    }
}
