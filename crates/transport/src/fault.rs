//! Reasons why there is no session with a peer, or no longer one. Each is a sentence for administrators.
//!
//! Invariants: no fault contains a password, a token or the content of a bundle, and text from the peer is cut to a
//! maximum length.

use std::time::Duration;

/// Maximum characters of a peer's message that are repeated.
pub(crate) const SAID_MAX: usize = 1_000;

/// SQLSTATE by which a peer asks for a new session.
pub(crate) const BEGIN_ANEW: &str = "55000";

/// Reasons why there is no session.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Fault {
    /// The host name cannot be resolved.
    #[error("cannot resolve host {host}: {why}")]
    Host {
        host: String,
        /// Message of the resolver.
        why: String,
    },
    #[error("connection to {place} refused")]
    Refused {
        /// Address or URL of the peer.
        place: String,
    },
    #[error("cannot connect to {place}: {why}")]
    Unreachable {
        place: String,
        /// Message of the operating system.
        why: String,
    },
    #[error("{place} did not answer within {} s", .waited.as_secs_f32())]
    Slow {
        place: String,
        /// The time limit.
        waited: Duration,
    },
    /// A local file cannot be used.
    #[error("cannot use {what} {path}: {why}")]
    File {
        /// URL parameter that names the file.
        what: &'static str,
        path: String,
        why: String,
    },
    /// The URL requires TLS, and the peer does not offer it.
    #[error("the peer does not offer TLS, but the URL has sslmode={mode}")]
    NoTls {
        /// The URL's `sslmode`.
        mode: &'static str,
    },
    /// The TLS handshake failed.
    #[error("TLS with {host} failed: {why}")]
    Tls {
        host: String,
        /// Message of the TLS library, or of the peer.
        why: String,
    },
    /// The peer asks for a password, and none is set.
    #[error("the peer requires a password for role {user}, but none is set")]
    PasswordMissing {
        /// Role in the peer's URL.
        user: String,
    },
    /// The password is wrong, or the role does not exist.
    #[error("the peer rejects the password of role {user}")]
    Password {
        /// Role in the peer's URL.
        user: String,
    },
    /// The role may not log in, or not from this address.
    #[error("the peer refuses the login of role {user}: {said}")]
    Denied {
        user: String,
        /// Message of the peer.
        said: String,
    },
    #[error("the peer's server has no database {database}")]
    NoDatabase {
        /// Database in the peer's URL.
        database: String,
    },
    #[error("the peer's database {database} does not have the extension gundb")]
    NoExtension {
        /// Database in the peer's URL.
        database: String,
    },
    /// The peer's version of gundb is too old for sessions.
    #[error("the peer has gundb {version}, which is too old to exchange events")]
    Older {
        /// Version of the peer's extension.
        version: String,
    },
    /// The role was not granted access as a peer.
    #[error("the peer does not accept role {user} as a peer: {said}")]
    NotGranted {
        user: String,
        /// Message of the peer.
        said: String,
    },
    /// The server is a standby.
    #[error("the peer's server is a standby, which accepts no writes")]
    ReadOnly,
    /// A pooler shares the server's connections among its clients.
    #[error("{place} is a connection pool in transaction mode, which cannot carry a session of gundb")]
    TransactionPool {
        /// Host and port.
        place: String,
    },
    /// The peer's server is starting, stopping or full.
    #[error("the peer's server is not ready: {said}")]
    NotReady {
        /// Message of the peer.
        said: String,
    },
    /// The peer reports an error in answer to a call.
    #[error("the peer reports an error: {said}")]
    Peer {
        sqlstate: String,
        /// Message of the peer.
        said: String,
    },
    #[error("the connection was lost: {why}")]
    Lost {
        /// Cause in words.
        why: String,
    },
    /// The peer's messages are not those of the expected kind of server.
    #[error("the peer does not respond like a {server}: {why}")]
    InvalidResponse {
        /// The expected kind of server.
        server: &'static str,
        why: String,
    },
    /// The peer requires a token or a certificate, and got none that it knows.
    #[error("the peer does not know this site: {said}")]
    Unknown {
        /// Message of the peer.
        said: String,
    },
    /// The peer knows this site, but has not granted it anything.
    #[error("the peer does not accept this site as a peer: {said}")]
    Unwelcome {
        /// Message of the peer.
        said: String,
    },
    /// The server offers no sessions.
    #[error("the server at {place} offers no gundb sessions: {said}")]
    NoSessions {
        place: String,
        /// Message of the server.
        said: String,
    },
    /// A connection without TLS ended before the first answer.
    #[error("{place} does not answer: {why}")]
    Unanswered {
        place: String,
        /// Cause given by the connection.
        why: String,
    },
    /// The token would be sent unencrypted.
    #[error("refused to send a token to {place} without TLS")]
    InTheClear {
        /// URL of the peer, without parameters.
        place: String,
    },
}

impl Fault {
    /// Returns whether the peer asks for a new session, which begins with a hello.
    pub fn begins_anew(&self) -> bool {
        matches!(self, Fault::Peer { sqlstate, .. } if sqlstate == BEGIN_ANEW)
    }

    /// Returns whether reconnecting is useless until somebody changes a password, a certificate, the URL or the peer's
    /// grants.
    pub fn needs_change(&self) -> bool {
        match self {
            Fault::File { .. }
            | Fault::NoTls { .. }
            | Fault::Tls { .. }
            | Fault::PasswordMissing { .. }
            | Fault::Password { .. }
            | Fault::Denied { .. }
            | Fault::NoDatabase { .. }
            | Fault::NoExtension { .. }
            | Fault::Older { .. }
            | Fault::TransactionPool { .. }
            | Fault::NotGranted { .. }
            | Fault::Unknown { .. }
            | Fault::Unwelcome { .. }
            | Fault::NoSessions { .. }
            | Fault::InTheClear { .. } => true,
            Fault::Host { .. }
            | Fault::Refused { .. }
            | Fault::Unreachable { .. }
            | Fault::Slow { .. }
            | Fault::ReadOnly
            | Fault::NotReady { .. }
            | Fault::Peer { .. }
            | Fault::Lost { .. }
            | Fault::InvalidResponse { .. }
            | Fault::Unanswered { .. } => false,
        }
    }

    /// Returns the fault with advice on how to fix it.
    pub fn told(&self) -> String {
        told(self.to_string(), self.hint())
    }

    /// Returns advice on how to fix the fault.
    pub fn hint(&self) -> Option<&'static str> {
        Some(match self {
            Fault::NoTls { .. } => "Enable ssl in the peer's server, or use another sslmode in the URL.",
            Fault::PasswordMissing { .. } => {
                "Add passfile=FILE to the URL, or at a PostgreSQL site run SELECT gundb.set_peer_secret('name', \
                 'password');"
            }
            Fault::Password { .. } => {
                "Correct it in the file that the URL's parameter passfile names, or at a PostgreSQL site with SELECT \
                 gundb.set_peer_secret('name', 'password');"
            }
            Fault::Denied { user, said } if user.starts_with("gundb_") && said.contains("not permitted to log in") => {
                "This site has probably been revoked there, or its code withdrawn. Ask the peer's administrator, who \
                 finds revoked sites in gundb.revocation."
            }
            Fault::TransactionPool { .. } => {
                "Connect to PostgreSQL directly, or give this role pool_mode = session in PgBouncer."
            }
            Fault::NoExtension { .. } => "Run CREATE EXTENSION gundb; in that database.",
            Fault::Older { .. } => "Install a newer release there, then run ALTER EXTENSION gundb UPDATE;",
            // The extension's own messages have a hint.
            Fault::NotGranted { said, .. } if said.starts_with("permission denied") => {
                "Run SELECT gundb.grant_peer('role'); there."
            }
            Fault::Unknown { .. } => "Add tokenfile=FILE, or sslcert=FILE and sslkey=FILE, to the URL.",
            Fault::Tls { why, .. } if why.contains("CaUsedAsEndEntity") => {
                "The server uses the certificate of a certificate authority, as openssl req -x509 makes it. Create one \
                 with -addext basicConstraints=critical,CA:FALSE."
            }
            // rustls reports these for a self-signed certificate, and for an authority with the same name as a trusted
            // one.
            Fault::Tls { why, .. }
                if why.contains("UnknownIssuer") || why.contains("UnsupportedSignatureAlgorithm") =>
            {
                "Add sslrootcert=FILE to the URL, with the certificate of the authority that signed the server's \
                 certificate, or with the server's certificate itself if it is self-signed."
            }
            Fault::Unanswered { .. } => "If the server uses TLS, write grpcs:// instead of grpc://.",
            Fault::InTheClear { .. } => {
                "Write grpcs:// instead of grpc://. In a private network you can add cleartext=yes to the URL."
            }
            _ => return None,
        })
    }
}

/// Joins a message and a hint into two sentences.
pub(crate) fn told(what: String, hint: Option<impl AsRef<str>>) -> String {
    let Some(hint) = hint else { return what };
    let end = if what.ends_with(['.', ';', '!', '?']) { "" } else { "." };
    format!("{what}{end} {}", hint.as_ref())
}

/// Returns a peer's message as one line of limited length.
#[cfg(any(feature = "postgres", feature = "grpc"))]
pub(crate) fn line(said: &str) -> String {
    said.chars().map(|c| if c.is_control() { ' ' } else { c }).take(SAID_MAX).collect()
}

/// Returns the message of the innermost cause, which is the most specific one.
#[cfg(any(feature = "postgres", feature = "grpc"))]
pub(crate) fn source_text(error: &dyn std::error::Error) -> String {
    let mut innermost = error;
    while let Some(source) = innermost.source() {
        innermost = source;
    }
    line(&innermost.to_string())
}
