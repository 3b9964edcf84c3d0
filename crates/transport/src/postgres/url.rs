//! A peer's URL with libpq's parameters: `postgres://user@host:port/database?parameter=value`.
//!
//! Invariants: nothing is taken from the environment or a home directory, so a URL means the same whoever runs the
//! server. A URL that contains a password is rejected, and no error repeats the password. Unknown parameters are errors
//! and never ignored.

use percent_encoding::{AsciiSet, CONTROLS, percent_decode_str, utf8_percent_encode};
use std::fmt;
use std::net::Ipv6Addr;
use std::path::PathBuf;
use std::time::Duration;

/// Maximum bytes of a URL.
pub const URL_BYTES_MAX: usize = 4_096;
/// Maximum number of hosts in a URL.
pub const HOSTS_MAX: usize = 16;

const PORT: u16 = 5_432;
/// Default time limit for connecting to one host.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);

/// A parsed URL.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Target {
    /// Hosts in the order in which they are tried.
    pub hosts: Vec<Host>,
    /// Role to log in as.
    pub user: String,
    pub database: String,
    pub tls: Tls,
    /// Password file in libpq's format.
    pub passfile: Option<PathBuf>,
    /// Time limit for connecting to one host, login included.
    pub connect_timeout: Duration,
    /// Detection of vanished peers.
    pub keepalive: Keepalive,
    /// Name in the peer's `pg_stat_activity`.
    pub application_name: String,
    /// None if the URL does not say. A session always needs the primary.
    pub wanted: Option<WantedServer>,
}

/// libpq's `target_session_attrs`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum WantedServer {
    /// The first that answers.
    Any,
    /// No standby.
    Primary,
    /// A primary whose transactions are not read-only by default.
    ReadWrite,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Host {
    /// Name, address, or the directory of a Unix socket, which begins with a slash.
    pub name: String,
    /// Address to connect to instead of resolving the name.
    pub address: Option<std::net::IpAddr>,
    pub port: u16,
}

/// TLS settings.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Tls {
    pub mode: SslMode,
    /// Trusted roots.
    pub root: Option<Root>,
    /// File of the client certificate.
    pub certificate: Option<PathBuf>,
    /// File of the client certificate's key.
    pub key: Option<PathBuf>,
}

/// libpq's `sslmode`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum SslMode {
    /// No TLS.
    Disable,
    /// TLS if the server requires it.
    Allow,
    /// TLS if the server supports it.
    Prefer,
    /// TLS with any server; as `VerifyCa` if there are roots.
    Require,
    /// TLS with a server whose certificate is signed by one of the roots.
    VerifyCa,
    /// The same, if the certificate also matches the host's name.
    VerifyFull,
}

/// Trusted roots.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Root {
    /// The roots that the operating system trusts.
    System,
    /// The certificates in this PEM file.
    File(PathBuf),
}

/// Detection of vanished peers by TCP: after `idle + interval × count`, 25 s by default.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Keepalive {
    /// True if keepalive probes are sent.
    pub on: bool,
    /// Silence before the first probe.
    pub idle: Duration,
    /// Interval between probes.
    pub interval: Duration,
    /// Number of unanswered probes after which the connection fails.
    pub count: u32,
    /// Maximum time that sent data may stay unacknowledged.
    pub user_timeout: Duration,
}

impl Default for Keepalive {
    fn default() -> Keepalive {
        Keepalive {
            on: true,
            idle: Duration::from_secs(10),
            interval: Duration::from_secs(5),
            count: 3,
            user_timeout: Duration::from_secs(25),
        }
    }
}

/// Reasons why a text is not a URL of a PostgreSQL peer.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum UrlError {
    /// The scheme is missing or another one.
    #[error("a peer's URL must begin with postgres:// or postgresql://")]
    Scheme,
    /// Longer than [`URL_BYTES_MAX`].
    #[error("a peer's URL can have at most {URL_BYTES_MAX} bytes, including escapes")]
    TooLong,
    /// The URL contains a password, or the passphrase of a key.
    #[error("a peer's URL cannot contain a password")]
    Password,
    /// A required part is missing.
    #[error("the URL has no {what}")]
    Missing {
        /// Name of the part.
        what: &'static str,
    },
    /// More than [`HOSTS_MAX`].
    #[error("the URL has more than {HOSTS_MAX} hosts")]
    TooManyHosts,
    /// The number of ports or addresses differs from the number of hosts.
    #[error("the URL has {found} values of {parameter} for {hosts} hosts")]
    Uneven {
        parameter: &'static str,
        found: usize,
        /// Number of hosts.
        hosts: usize,
    },
    /// A parameter has no value, a percent sign lacks its digits, or there is a zero byte.
    #[error("invalid URL: {why}")]
    Malformed {
        /// Description of the mistake.
        why: &'static str,
    },
    /// Neither libpq nor gundb has this parameter.
    #[error("unknown URL parameter \"{name}\"")]
    UnknownParameter {
        name: String,
        /// A parameter with a similar name.
        similar: Option<&'static str>,
    },
    /// libpq has this parameter, but a peer's URL does not accept it.
    #[error("a peer's URL does not support libpq's parameter {name}")]
    NotTaken {
        /// Name of the parameter.
        name: &'static str,
    },
    /// The parameter does not accept this value.
    #[error("invalid value for URL parameter {parameter}: \"{value}\"; {expected}")]
    Value {
        parameter: &'static str,
        value: String,
        /// Description of the accepted values.
        expected: &'static str,
    },
    /// Two parameters contradict each other.
    #[error("{why}")]
    Contradiction {
        /// Description of the contradiction.
        why: &'static str,
    },
}

impl UrlError {
    /// Returns the error with advice on how to fix it.
    pub fn told(&self) -> String {
        crate::fault::told(self.to_string(), self.hint())
    }

    /// Returns advice on how to fix the error.
    pub fn hint(&self) -> Option<String> {
        match self {
            UrlError::Password => Some(
                "Add the peer without it, then run SELECT gundb.set_peer_secret('name', 'password'); or add passfile=FILE to the URL.".to_owned(),
            ),
            UrlError::UnknownParameter { similar: Some(similar), .. } => Some(format!("Did you mean \"{similar}\"?")),
            UrlError::UnknownParameter { similar: None, .. } => {
                Some(format!("Parameters are {}.", PARAMETERS.join(", ")))
            }
            UrlError::Missing { .. } | UrlError::Scheme => {
                Some("Write postgres://user@host:port/database?parameter=value.".to_owned())
            }
            _ => None,
        }
    }
}

/// Parameters that a URL may have.
const PARAMETERS: [&str; 22] = [
    "host",
    "hostaddr",
    "port",
    "dbname",
    "user",
    "sslmode",
    "sslrootcert",
    "sslcert",
    "sslkey",
    "passfile",
    "connect_timeout",
    "keepalives",
    "keepalives_idle",
    "keepalives_interval",
    "keepalives_count",
    "tcp_user_timeout",
    "application_name",
    "target_session_attrs",
    "channel_binding",
    "gssencmode",
    "client_encoding",
    "sslcompression",
];

/// Parameters of libpq that a peer's URL does not accept, because they would change a session's settings or need
/// features that are not compiled in.
const NOT_TAKEN: [&str; 21] = [
    "options",
    "service",
    "servicefile",
    "replication",
    "fallback_application_name",
    "requirepeer",
    "require_auth",
    "krbsrvname",
    "gsslib",
    "gssdelegation",
    "sslcrl",
    "sslcrldir",
    "sslsni",
    "sslcertmode",
    "sslnegotiation",
    "ssl_min_protocol_version",
    "ssl_max_protocol_version",
    "load_balance_hosts",
    "min_protocol_version",
    "max_protocol_version",
    "tty",
];

/// Values of a URL before validation.
#[derive(Default)]
struct Words {
    hosts: Vec<String>,
    addresses: Vec<String>,
    ports: Vec<String>,
    user: Option<String>,
    database: Option<String>,
    mode: Option<SslMode>,
    root: Option<Root>,
    certificate: Option<PathBuf>,
    key: Option<PathBuf>,
    passfile: Option<PathBuf>,
    connect_timeout: Option<Duration>,
    keepalive: Keepalive,
    /// True if tcp_user_timeout was given. Otherwise it follows from the other keepalive settings.
    user_timeout_given: bool,
    application_name: Option<String>,
    wanted: Option<WantedServer>,
}

impl Target {
    /// Returns the same with only one host.
    pub fn with_host(&self, host: &Host) -> Target {
        Target { hosts: vec![host.clone()], ..self.clone() }
    }

    pub fn parse(url: &str) -> Result<Target, UrlError> {
        if url.len() > URL_BYTES_MAX {
            return Err(UrlError::TooLong);
        }
        let rest = ["postgres://", "postgresql://"].iter().find_map(|scheme| url.strip_prefix(scheme));
        let rest = rest.ok_or(UrlError::Scheme)?;
        let (place, parameters) = rest.split_once('?').unwrap_or((rest, ""));
        let (authority, database) = place.split_once('/').unwrap_or((place, ""));
        let mut words = Words::default();
        // The user ends at the last @, because an unescaped password could contain one.
        let (user, hosts) = authority.rsplit_once('@').unwrap_or(("", authority));
        if user.contains(':') {
            return Err(UrlError::Password);
        }
        if !user.is_empty() {
            words.user = Some(decoded(user)?);
        }
        if !database.is_empty() {
            words.database = Some(decoded(database)?);
        }
        if !hosts.is_empty() {
            for host in hosts.split(',') {
                let (name, port) = split_host(host)?;
                words.hosts.push(decoded(name)?);
                words.ports.push(port.to_owned());
            }
        }
        for parameter in parameters.split('&').filter(|parameter| !parameter.is_empty()) {
            let (name, value) =
                parameter.split_once('=').ok_or(UrlError::Malformed { why: "a parameter has no value" })?;
            words.take(&decoded(name)?, decoded(value)?)?;
        }
        let target = words.target()?;
        // Escaping may lengthen a URL, and the printed form must be parseable again.
        if target.to_string().len() > URL_BYTES_MAX {
            return Err(UrlError::TooLong);
        }
        Ok(target)
    }
}

/// Splits `name:port` or `[address]:port`.
fn split_host(host: &str) -> Result<(&str, &str), UrlError> {
    let Some(bracketed) = host.strip_prefix('[') else {
        return Ok(host.split_once(':').unwrap_or((host, "")));
    };
    let malformed = UrlError::Malformed { why: "an address in brackets is incomplete" };
    let (name, port) = bracketed.split_once(']').ok_or(malformed.clone())?;
    match port.strip_prefix(':') {
        Some(port) => Ok((name, port)),
        None if port.is_empty() => Ok((name, "")),
        None => Err(malformed),
    }
}

fn decoded(text: &str) -> Result<String, UrlError> {
    let digits =
        |at: usize| text.as_bytes().get(at + 1..at + 3).is_some_and(|two| two.iter().all(u8::is_ascii_hexdigit));
    if text.match_indices('%').any(|(at, _)| !digits(at)) {
        return Err(UrlError::Malformed { why: "a percent sign is not followed by two hexadecimal digits" });
    }
    let text = percent_decode_str(text).decode_utf8().map_err(|_| UrlError::Malformed { why: "it is not UTF-8" })?;
    if text.contains('\0') {
        return Err(UrlError::Malformed { why: "it contains a zero byte" });
    }
    Ok(text.into_owned())
}

fn list(text: &str) -> Vec<String> {
    text.split(',').map(str::to_owned).collect()
}

impl Words {
    fn take(&mut self, name: &str, value: String) -> Result<(), UrlError> {
        let path = |value: String| (!value.is_empty()).then(|| PathBuf::from(value));
        match name {
            "password" | "sslpassword" => return Err(UrlError::Password),
            "host" => self.hosts = list(&value),
            "hostaddr" => self.addresses = list(&value),
            "port" => self.ports = list(&value),
            "dbname" => self.database = Some(value),
            "user" => self.user = Some(value),
            "sslmode" => self.mode = Some(SslMode::parse(value)?),
            "sslrootcert" if value == "system" => self.root = Some(Root::System),
            "sslrootcert" => self.root = path(value).map(Root::File),
            "sslcert" => self.certificate = path(value),
            "sslkey" => self.key = path(value),
            "passfile" => self.passfile = path(value),
            // In libpq, 0 and negative values mean no limit. Here they mean the default, so that every wait ends.
            "connect_timeout" => {
                self.connect_timeout = seconds("connect_timeout", value)?.filter(|timeout| !timeout.is_zero());
            }
            "keepalives" => self.keepalive.on = number("keepalives", value)? != 0,
            "keepalives_idle" => set(&mut self.keepalive.idle, seconds("keepalives_idle", value)?),
            "keepalives_interval" => set(&mut self.keepalive.interval, seconds("keepalives_interval", value)?),
            "keepalives_count" => match number("keepalives_count", value)? {
                0 => {}
                count => self.keepalive.count = count.min(127),
            },
            "tcp_user_timeout" => match number("tcp_user_timeout", value)? {
                0 => {}
                millis => {
                    self.keepalive.user_timeout = Duration::from_millis(u64::from(millis));
                    self.user_timeout_given = true;
                }
            },
            "application_name" => self.application_name = Some(value),
            // The following parameters accept only values that agree with how a session works. It writes at both ends,
            // for example, so it cannot want a standby.
            "target_session_attrs" => {
                self.wanted = Some(match value.as_str() {
                    "any" => WantedServer::Any,
                    "primary" => WantedServer::Primary,
                    _ => WantedServer::ReadWrite,
                });
                only(&["any", "read-write", "primary"], "target_session_attrs", value)?;
            }
            "channel_binding" => only(&["prefer"], "channel_binding", value)?,
            "gssencmode" => only(&["disable", "prefer"], "gssencmode", value)?,
            "client_encoding" => only(&["UTF8", "utf8", "auto"], "client_encoding", value)?,
            "sslcompression" => only(&["0"], "sslcompression", value)?,
            _ => return Err(unknown(name)),
        }
        Ok(())
    }

    fn target(self) -> Result<Target, UrlError> {
        let missing = |what| UrlError::Missing { what };
        // hostaddr alone is enough.
        let names = if self.hosts.is_empty() { self.addresses.clone() } else { self.hosts };
        if names.iter().any(String::is_empty) || names.is_empty() {
            return Err(missing("host"));
        }
        if names.len() > HOSTS_MAX {
            return Err(UrlError::TooManyHosts);
        }
        let uneven = |parameter, found| Err(UrlError::Uneven { parameter, found, hosts: names.len() });
        // A single port applies to all hosts.
        if self.ports.len() > 1 && self.ports.len() != names.len() {
            return uneven("port", self.ports.len());
        }
        if !self.addresses.is_empty() && self.addresses.len() != names.len() {
            return uneven("hostaddr", self.addresses.len());
        }
        let mut hosts = Vec::with_capacity(names.len());
        for (at, name) in names.into_iter().enumerate() {
            let port = self.ports.get(at).or(self.ports.first()).map_or("", String::as_str);
            let address = self.addresses.get(at).map_or("", String::as_str);
            hosts.push(Host {
                name,
                address: if address.is_empty() { None } else { Some(parse_address(address)?) },
                port: if port.is_empty() { PORT } else { parse_port(port)? },
            });
        }
        let tls = tls(self.mode, self.root, self.certificate, self.key)?;
        let mut keepalive = self.keepalive;
        if !self.user_timeout_given {
            keepalive.user_timeout = keepalive.idle + keepalive.interval * keepalive.count;
        }
        Ok(Target {
            hosts,
            user: self.user.filter(|user| !user.is_empty()).ok_or(missing("user"))?,
            database: self.database.filter(|database| !database.is_empty()).ok_or(missing("database"))?,
            tls,
            passfile: self.passfile,
            connect_timeout: self.connect_timeout.unwrap_or(CONNECT_TIMEOUT),
            keepalive,
            wanted: self.wanted,
            application_name: self.application_name.unwrap_or_else(|| "gundb".to_owned()),
        })
    }
}

fn tls(
    mode: Option<SslMode>,
    root: Option<Root>,
    certificate: Option<PathBuf>,
    key: Option<PathBuf>,
) -> Result<Tls, UrlError> {
    let contradiction = |why| Err(UrlError::Contradiction { why });
    // As in libpq: if all public authorities are trusted, the host's name must be verified.
    let mode = match (mode, &root) {
        (None, Some(Root::System)) => SslMode::VerifyFull,
        (Some(mode), Some(Root::System)) if mode != SslMode::VerifyFull => {
            return contradiction("sslrootcert=system requires sslmode=verify-full");
        }
        (mode, _) => mode.unwrap_or(SslMode::Prefer),
    };
    if mode >= SslMode::VerifyCa && root.is_none() {
        return contradiction("sslmode=verify-ca and verify-full require sslrootcert=FILE or sslrootcert=system");
    }
    if certificate.is_some() != key.is_some() {
        return contradiction("sslcert and sslkey must be given together");
    }
    Ok(Tls { mode, root, certificate, key })
}

fn unknown(name: &str) -> UrlError {
    if let Some(name) = NOT_TAKEN.iter().find(|taken| **taken == name) {
        return UrlError::NotTaken { name };
    }
    let similar = gundb_core::similar(name, PARAMETERS).and_then(|similar| PARAMETERS.iter().find(|p| **p == similar));
    UrlError::UnknownParameter { name: name.chars().take(64).collect(), similar: similar.copied() }
}

fn set(to: &mut Duration, given: Option<Duration>) {
    if let Some(given) = given.filter(|given| !given.is_zero()) {
        *to = given;
    }
}

fn number(parameter: &'static str, value: String) -> Result<u32, UrlError> {
    value.parse().map_err(|_| UrlError::Value { parameter, value, expected: "expected a number" })
}

/// Parses a number of seconds; `None` if it is negative.
fn seconds(parameter: &'static str, value: String) -> Result<Option<Duration>, UrlError> {
    let seconds: i32 =
        value.parse().map_err(|_| UrlError::Value { parameter, value, expected: "expected a number of seconds" })?;
    Ok(u64::try_from(seconds).ok().map(Duration::from_secs))
}

fn only(values: &[&str], parameter: &'static str, value: String) -> Result<(), UrlError> {
    if values.contains(&value.as_str()) {
        return Ok(());
    }
    Err(UrlError::Value { parameter, value, expected: "only the default behaviour is supported" })
}

fn parse_port(port: &str) -> Result<u16, UrlError> {
    port.parse().ok().filter(|port| *port != 0).ok_or_else(|| UrlError::Value {
        parameter: "port",
        value: crate::url::shown_port(port),
        expected: "expected a number from 1 to 65535",
    })
}

fn parse_address(address: &str) -> Result<std::net::IpAddr, UrlError> {
    address.parse().map_err(|_| UrlError::Value {
        parameter: "hostaddr",
        value: address.to_owned(),
        expected: "expected an IP address",
    })
}

impl SslMode {
    const ALL: [(SslMode, &'static str); 6] = [
        (SslMode::Disable, "disable"),
        (SslMode::Allow, "allow"),
        (SslMode::Prefer, "prefer"),
        (SslMode::Require, "require"),
        (SslMode::VerifyCa, "verify-ca"),
        (SslMode::VerifyFull, "verify-full"),
    ];

    fn parse(value: String) -> Result<SslMode, UrlError> {
        SslMode::ALL.iter().find(|(_, name)| *name == value).map(|(mode, _)| *mode).ok_or(UrlError::Value {
            parameter: "sslmode",
            value,
            expected: "expected disable, allow, prefer, require, verify-ca or verify-full",
        })
    }

    /// Returns libpq's name of the mode.
    pub fn name(self) -> &'static str {
        SslMode::ALL.iter().find(|(mode, _)| *mode == self).map_or("", |(_, name)| name)
    }
}

impl Host {
    /// Returns whether the host is the directory of a Unix socket.
    pub fn is_socket(&self) -> bool {
        self.name.starts_with('/')
    }
}

/// Characters that are escaped in a URL.
const RESERVED: &AsciiSet = &CONTROLS
    .add(b' ')
    .add(b'"')
    .add(b'#')
    .add(b'%')
    .add(b'&')
    .add(b'+')
    .add(b',')
    .add(b'/')
    .add(b':')
    .add(b'=')
    .add(b'?')
    .add(b'@')
    .add(b'[')
    .add(b']');

/// Prints the URL without its parameters. It contains no secret.
impl fmt::Display for Target {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "postgres://{}@", utf8_percent_encode(&self.user, RESERVED))?;
        for (at, host) in self.hosts.iter().enumerate() {
            let comma = if at == 0 { "" } else { "," };
            let port = if host.port == PORT { String::new() } else { format!(":{}", host.port) };
            // A socket's directory may contain colons too, but is not an address.
            if host.name.parse::<Ipv6Addr>().is_ok() {
                write!(f, "{comma}[{}]{port}", host.name)?;
            } else {
                write!(f, "{comma}{}{port}", utf8_percent_encode(&host.name, RESERVED))?;
            }
        }
        write!(f, "/{}", utf8_percent_encode(&self.database, RESERVED))
    }
}
