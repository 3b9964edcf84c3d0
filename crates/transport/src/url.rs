//! A peer's URL, for every transport.
//!
//! | URL | transport |
//! |---|---|
//! | `postgres://user@host/database?…` | a session over SQL |
//! | `grpc://host:port?…`, `grpcs://host:port?…` | a session over gRPC; `grpcs` uses TLS |
//! | `file:///directory?…` | parcels in a directory |
//! | `exec:command` | parcels through a command, run by `/bin/sh` |
//!
//! Invariants: a URL with a secret is rejected, because logs and views show URLs, and no error repeats the secret.
//! Unknown words are errors and never ignored. Nothing is taken from the environment.

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};
use std::fmt;
use std::path::PathBuf;
use std::time::Duration;

/// Maximum bytes of a URL.
pub const URL_BYTES_MAX: usize = 4_096;
/// Default port of gRPC.
pub const GRPC_PORT: u16 = 4_862;
/// Default maximum bytes of a file that a courier writes.
pub const FILE_BYTES_MAX: u64 = 16 << 20;
/// Smallest allowed maximum of a file's bytes: a hello with a large clock must fit.
pub const FILE_BYTES_LEAST: u64 = 64 << 10;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
const SCHEMES: [&str; 6] = ["postgres", "postgresql", "grpc", "grpcs", "file", "exec"];
const GRPC_PARAMETERS: [&str; 7] =
    ["cleartext", "connect_timeout", "server_name", "sslcert", "sslkey", "sslrootcert", "tokenfile"];
const FILE_PARAMETERS: [&str; 1] = ["file_bytes"];
/// Parameters that would hold a secret.
const SECRETS: [&str; 3] = ["password", "sslpassword", "token"];

/// A parsed peer URL.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum PeerUrl {
    /// A session over SQL.
    #[cfg(feature = "postgres")]
    Postgres(Box<crate::postgres::Target>),
    /// A session over gRPC.
    Grpc(GrpcTarget),
    /// Parcels in a directory.
    File(FileTarget),
    /// Parcels through a command.
    Exec(ExecTarget),
}

/// A parsed `grpc:` or `grpcs:` URL.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct GrpcTarget {
    /// A name or an address, without brackets.
    pub host: String,
    pub port: u16,
    /// TLS settings of a `grpcs:` URL.
    pub tls: Option<GrpcTls>,
    /// File with the token that is sent to the peer.
    pub token_file: Option<PathBuf>,
    /// True if a token may be sent to another machine without TLS.
    pub cleartext: bool,
    /// True if this site logs in with its key, should it have neither token nor certificate. No URL sets it.
    pub by_key: bool,
    /// Time limit for establishing a session.
    pub connect_timeout: Duration,
}

/// TLS settings of a gRPC client.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct GrpcTls {
    /// PEM file with the trusted roots; `None` for those of the operating system.
    pub roots: Option<PathBuf>,
    /// Files of the client certificate and its key.
    pub certificate: Option<(PathBuf, PathBuf)>,
    /// Name expected in the peer's certificate, if it differs from the host.
    pub server_name: Option<String>,
}

/// A parsed `file:` URL.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FileTarget {
    /// Directory that both sites use.
    pub root: PathBuf,
    /// Maximum bytes of a file that is written.
    pub file_bytes: u64,
}

/// A parsed `exec:` URL.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ExecTarget {
    /// The command line, for `/bin/sh -c`.
    pub command: String,
}

/// Reasons why a text is not a peer's URL.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum UrlError {
    /// The text does not begin with a scheme and a colon.
    #[error("a peer's URL must begin with a scheme")]
    NoScheme,
    /// The scheme is unknown.
    #[error("a peer's URL cannot begin with \"{found}:\"")]
    Scheme {
        /// The scheme, cut to 20 characters.
        found: String,
    },
    /// The scheme's feature was not compiled in.
    #[error("this program was built without support for {scheme}: URLs")]
    NotBuiltIn {
        /// Scheme of the URL.
        scheme: &'static str,
    },
    /// Longer than [`URL_BYTES_MAX`].
    #[error("a peer's URL can have at most {URL_BYTES_MAX} bytes, including escapes")]
    TooLong,
    /// The URL contains a secret.
    #[error("a peer's URL cannot contain a password or a token, because logs and views show it")]
    Secret,
    /// The syntax is wrong.
    #[error("invalid URL: {why}")]
    Malformed {
        /// Description of the mistake.
        why: &'static str,
    },
    /// The scheme does not have this parameter.
    #[error("unknown parameter \"{name}\" of a {scheme}: URL")]
    UnknownParameter {
        scheme: &'static str,
        /// Name of the parameter, cut to 64 characters.
        name: String,
    },
    /// The parameter does not accept this value.
    #[error("invalid value for URL parameter {parameter}: \"{value}\"; expected {expected}")]
    Value {
        parameter: &'static str,
        value: String,
        /// Description of the accepted values.
        expected: &'static str,
    },
    /// The `postgres:` URL is invalid.
    #[cfg(feature = "postgres")]
    #[error(transparent)]
    Postgres(#[from] crate::postgres::UrlError),
}

impl UrlError {
    /// Returns advice on how to fix the error.
    pub fn hint(&self) -> Option<String> {
        match self {
            UrlError::Scheme { found } => Some(match gundb_core::similar(found, SCHEMES) {
                Some(similar) => format!("Did you mean \"{similar}:\"?"),
                None => format!("Supported schemes are {}.", SCHEMES.join(", ")),
            }),
            UrlError::NoScheme => Some(
                "Write for example postgres://user@host/database, grpcs://tokyo.example or file:///media/stick."
                    .to_owned(),
            ),
            UrlError::Secret => {
                Some("Put it into a file, and add passfile=FILE or tokenfile=FILE to the URL.".to_owned())
            }
            UrlError::UnknownParameter { scheme, name } => {
                let all: &[&str] = if *scheme == "file" { &FILE_PARAMETERS } else { &GRPC_PARAMETERS };
                Some(match gundb_core::similar(name, all.iter().copied()) {
                    Some(similar) => format!("Did you mean \"{similar}\"?"),
                    None => format!("Parameters are {}.", all.join(", ")),
                })
            }
            #[cfg(feature = "postgres")]
            UrlError::Postgres(error) => error.hint(),
            _ => None,
        }
    }
}

impl PeerUrl {
    pub fn parse(url: &str) -> Result<PeerUrl, UrlError> {
        if url.len() > URL_BYTES_MAX {
            return Err(UrlError::TooLong);
        }
        if url.chars().any(char::is_control) {
            return Err(UrlError::Malformed { why: "it contains control characters" });
        }
        let (scheme, rest) = url.split_once(':').ok_or(UrlError::NoScheme)?;
        match scheme {
            #[cfg(feature = "postgres")]
            "postgres" | "postgresql" => Ok(PeerUrl::Postgres(Box::new(crate::postgres::Target::parse(url)?))),
            #[cfg(not(feature = "postgres"))]
            "postgres" | "postgresql" => Err(UrlError::NotBuiltIn { scheme: "postgres" }),
            "grpc" => grpc(rest, false).map(PeerUrl::Grpc),
            "grpcs" => grpc(rest, true).map(PeerUrl::Grpc),
            "file" => file(rest).map(PeerUrl::File),
            "exec" => exec(rest).map(PeerUrl::Exec),
            found => Err(UrlError::Scheme { found: found.chars().take(20).collect() }),
        }
    }

    /// Returns whether the URL leads to a live session rather than to a courier.
    pub fn is_session(&self) -> bool {
        !matches!(self, PeerUrl::File(_) | PeerUrl::Exec(_))
    }
}

/// Returns a `postgres:` URL with this user; None for other URLs, and for one that has a user.
pub fn with_user(url: &str, user: &str) -> Option<String> {
    let (scheme, rest) = url.split_once("://").filter(|(scheme, _)| ["postgres", "postgresql"].contains(scheme))?;
    let has_user = rest.split(['/', '?']).next().is_some_and(|authority| authority.contains('@'));
    (!has_user).then(|| format!("{scheme}://{}@{rest}", escaped(user)))
}

/// Returns an address that replaces another, with the other's user if it needs one.
pub fn with_user_of(url: &str, other: Option<&str>) -> String {
    let user = other.and_then(|other| other.split_once("://")?.1.split(['/', '?']).next()?.split_once('@'));
    let user = user.map(|(user, _)| percent_decode_str(user).decode_utf8_lossy());
    user.and_then(|user| with_user(url, &user)).unwrap_or_else(|| url.to_owned())
}

/// Escapes a text for any part of a URL.
pub fn escaped(text: &str) -> String {
    const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.');
    utf8_percent_encode(text, ESCAPED).to_string()
}

fn grpc(rest: &str, is_tls: bool) -> Result<GrpcTarget, UrlError> {
    let rest = rest.strip_prefix("//").ok_or(UrlError::Malformed { why: "// must follow the scheme" })?;
    let (place, parameters) = rest.split_once('?').unwrap_or((rest, ""));
    let (authority, path) = place.split_once('/').unwrap_or((place, ""));
    if let Some((user, _)) = authority.rsplit_once('@') {
        return Err(match user.contains(':') {
            true => UrlError::Secret,
            false => UrlError::Malformed {
                why: "it cannot name a user, because the token or the certificate identifies this site",
            },
        });
    }
    if !path.is_empty() {
        return Err(UrlError::Malformed { why: "only parameters can follow the host and the port" });
    }
    let (host, port) = host_and_port(authority)?;
    let mut target = GrpcTarget {
        host,
        port,
        tls: is_tls.then(GrpcTls::default),
        token_file: None,
        cleartext: false,
        by_key: false,
        connect_timeout: CONNECT_TIMEOUT,
    };
    let (mut certificate, mut key) = (None, None);
    for (name, value) in pairs(parameters)? {
        let path = (!value.is_empty()).then(|| PathBuf::from(&value));
        match (name.as_str(), &mut target.tls) {
            ("tokenfile", _) => target.token_file = path,
            ("connect_timeout", _) => target.connect_timeout = seconds("connect_timeout", value)?,
            ("cleartext", _) => target.cleartext = yes("cleartext", value)?,
            ("sslrootcert", Some(tls)) if value == "system" => tls.roots = None,
            ("sslrootcert", Some(tls)) => tls.roots = path,
            ("server_name", Some(tls)) => tls.server_name = (!value.is_empty()).then_some(value),
            ("sslcert", Some(_)) => certificate = path,
            ("sslkey", Some(_)) => key = path,
            ("sslrootcert" | "server_name" | "sslcert" | "sslkey", None) => {
                return Err(UrlError::Malformed { why: "TLS parameters need grpcs:// instead of grpc://" });
            }
            _ => return Err(unknown("grpc", name)),
        }
    }
    match (certificate, key, &mut target.tls) {
        (Some(certificate), Some(key), Some(tls)) => tls.certificate = Some((certificate, key)),
        (None, None, _) => {}
        _ => return Err(UrlError::Malformed { why: "sslcert and sslkey must be given together" }),
    }
    // Escaping may lengthen a URL, and the printed form must be parseable again.
    if target.to_string().len() > URL_BYTES_MAX {
        return Err(UrlError::TooLong);
    }
    Ok(target)
}

fn file(rest: &str) -> Result<FileTarget, UrlError> {
    let malformed = UrlError::Malformed { why: "write file:///directory, with three slashes" };
    let rest = rest.strip_prefix("//").ok_or(malformed.clone())?;
    let (path, parameters) = rest.split_once('?').unwrap_or((rest, ""));
    if !path.starts_with('/') {
        return Err(malformed);
    }
    let mut target = FileTarget { root: PathBuf::from(decoded(path)?), file_bytes: FILE_BYTES_MAX };
    for (name, value) in pairs(parameters)? {
        match name.as_str() {
            "file_bytes" => target.file_bytes = bytes("file_bytes", value)?,
            _ => return Err(unknown("file", name)),
        }
    }
    Ok(target)
}

fn exec(rest: &str) -> Result<ExecTarget, UrlError> {
    let command = rest.trim().to_owned();
    match command.is_empty() {
        true => Err(UrlError::Malformed { why: "a command must follow exec:" }),
        false => Ok(ExecTarget { command }),
    }
}

/// Parses `name:port` or `[address]:port`.
pub fn host_and_port(authority: &str) -> Result<(String, u16), UrlError> {
    let malformed = |why| UrlError::Malformed { why };
    let (host, port) = match authority.strip_prefix('[') {
        Some(bracketed) => {
            let (host, port) =
                bracketed.split_once(']').ok_or(malformed("the closing bracket of an address is missing"))?;
            let port = match port.strip_prefix(':') {
                None if port.is_empty() => "",
                port => port.ok_or(malformed("only a colon and the port can follow an address in brackets"))?,
            };
            (host, port)
        }
        None => authority.split_once(':').unwrap_or((authority, "")),
    };
    let host = decoded(host)?;
    if host.is_empty() {
        return Err(malformed("the host is missing"));
    }
    let is_of_a_host = |c: char| c.is_ascii_alphanumeric() || matches!(c, '.' | '-' | '_' | ':');
    if !host.chars().all(is_of_a_host) {
        return Err(malformed("a host can only have letters, digits, dots and hyphens"));
    }
    let port = match port {
        "" => GRPC_PORT,
        port => port.parse().ok().filter(|port| *port != 0).ok_or(UrlError::Value {
            parameter: "port",
            value: shown_port(port),
            expected: "a number from 1 to 65535",
        })?,
    };
    Ok((host, port))
}

/// Returns a port as an error may repeat it. Other text may be the first half of a password with an unescaped slash.
pub(crate) fn shown_port(port: &str) -> String {
    if port.bytes().all(|byte| byte.is_ascii_digit()) { port.chars().take(20).collect() } else { "…".to_owned() }
}

fn pairs(parameters: &str) -> Result<Vec<(String, String)>, UrlError> {
    let given = parameters.split('&').filter(|parameter| !parameter.is_empty());
    let pairs = given.map(|parameter| {
        let (name, value) = parameter.split_once('=').unwrap_or((parameter, ""));
        let name = decoded(name)?;
        if SECRETS.contains(&name.to_ascii_lowercase().as_str()) {
            return Err(UrlError::Secret);
        }
        Ok((name, decoded(value)?))
    });
    pairs.collect()
}

fn decoded(text: &str) -> Result<String, UrlError> {
    let text = percent_decode_str(text).decode_utf8().map_err(|_| UrlError::Malformed { why: "it is not UTF-8" })?;
    if text.contains('\0') {
        return Err(UrlError::Malformed { why: "it contains a zero byte" });
    }
    Ok(text.into_owned())
}

fn unknown(scheme: &'static str, name: String) -> UrlError {
    UrlError::UnknownParameter { scheme, name: name.chars().take(64).collect() }
}

fn seconds(parameter: &'static str, value: String) -> Result<Duration, UrlError> {
    match value.parse::<u32>().ok().filter(|seconds| *seconds > 0) {
        Some(seconds) => Ok(Duration::from_secs(u64::from(seconds))),
        None => Err(UrlError::Value { parameter, value, expected: "a number of seconds" }),
    }
}

fn yes(parameter: &'static str, value: String) -> Result<bool, UrlError> {
    match value.as_str() {
        "yes" => Ok(true),
        "no" => Ok(false),
        _ => Err(UrlError::Value { parameter, value, expected: "yes or no" }),
    }
}

/// Parses a number of bytes, optionally in kB, MB or GB with factors of 1,024.
fn bytes(parameter: &'static str, value: String) -> Result<u64, UrlError> {
    let units = [("GB", 30), ("MB", 20), ("kB", 10), ("", 0)];
    let (digits, shift) =
        units.iter().find_map(|(unit, shift)| Some((value.strip_suffix(unit)?, *shift))).unwrap_or(("", 0));
    let found = digits.parse::<u64>().ok().and_then(|count| count.checked_mul(1 << shift));
    match found.filter(|found| *found >= FILE_BYTES_LEAST) {
        Some(found) => Ok(found),
        None => Err(UrlError::Value { parameter, value, expected: "at least 64kB, for example 700MB" }),
    }
}

/// Prints the URL without its parameters.
impl fmt::Display for GrpcTarget {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let scheme = if self.tls.is_some() { "grpcs" } else { "grpc" };
        if self.host.contains(':') {
            write!(f, "{scheme}://[{}]:{}", self.host, self.port)
        } else {
            write!(f, "{scheme}://{}:{}", self.host, self.port)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn grpc_target(url: &str) -> GrpcTarget {
        match PeerUrl::parse(url) {
            Ok(PeerUrl::Grpc(target)) => target,
            other => panic!("{url}: {other:?}"),
        }
    }

    #[test]
    fn grpc_url_gives_the_address_and_security_settings() {
        let target = grpc_target("grpc://tokyo.example");
        assert_eq!((target.host.as_str(), target.port, target.tls.as_ref()), ("tokyo.example", GRPC_PORT, None));
        let target = grpc_target("grpcs://[::1]:99/?sslcert=/c.pem&sslkey=/k%20y.pem&sslrootcert=/r.pem&tokenfile=/t");
        assert_eq!((target.host.as_str(), target.port), ("::1", 99));
        let tls = target.tls.clone().unwrap();
        assert_eq!(tls.certificate, Some(("/c.pem".into(), "/k y.pem".into())));
        assert_eq!((tls.roots, target.token_file.clone()), (Some("/r.pem".into()), Some("/t".into())));
        assert_eq!(target.to_string(), "grpcs://[::1]:99");
    }

    #[test]
    fn secret_in_a_url_is_rejected_and_not_echoed() {
        for url in [
            "grpcs://user:hunter2@host",
            "grpcs://host?token=hunter2",
            "grpcs://host?to%6ben=hunter2",
            "grpc://host/?Password=hunter2",
            "file:///media/stick?password=hunter2",
        ] {
            let error = PeerUrl::parse(url).unwrap_err();
            assert_eq!(error, UrlError::Secret, "{url}");
            assert!(!format!("{error} {:?}", error.hint()).contains("hunter2"));
        }
        assert!(!PeerUrl::parse("grpc://user:hunter2?x@host").unwrap_err().to_string().contains("hunter2"));
        #[cfg(feature = "postgres")]
        assert!(!PeerUrl::parse("postgres://u:hunter2@h/d").unwrap_err().to_string().contains("hunter2"));
    }

    #[test]
    fn directory_and_command_urls_are_taken_verbatim() {
        let Ok(PeerUrl::File(target)) = PeerUrl::parse("file:///media/a%20stick?file_bytes=700MB") else { panic!() };
        assert_eq!((target.root.to_str(), target.file_bytes), (Some("/media/a stick"), 700 << 20));
        let Ok(PeerUrl::Exec(target)) = PeerUrl::parse("exec: mail --to 'x@y' | tee 100% ") else { panic!() };
        assert_eq!(target.command, "mail --to 'x@y' | tee 100%");
    }

    #[test]
    fn invalid_url_is_an_error() {
        for url in [
            "",
            "tokyo",
            "http://tokyo",
            "grpc:tokyo",
            "grpc://",
            "grpc://a b",
            "grpc://h:0",
            "grpc://h/x",
            "grpc://h?sslcert=/c",
            "grpcs://h?sslcert=/c",
            "grpcs://h?sslmode=require",
            "grpc://u@h",
            "file:/x",
            "file://host/x",
            "file:///x?file_bytes=1",
            "exec:",
            "grpc://h\n",
            "grpc://h?cleartext=maybe",
        ] {
            assert!(PeerUrl::parse(url).is_err(), "{url}");
        }
        let hint = |url| PeerUrl::parse(url).unwrap_err().hint().unwrap_or_default();
        assert!(hint("grcp://h").contains("grpc"));
        assert!(hint("grpcs://h?tokenfle=/x").contains("tokenfile"));
    }
}
