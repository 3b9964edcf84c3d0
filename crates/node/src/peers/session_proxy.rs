//! Inbound gRPC sessions that are forwarded to a PostgreSQL site. Each has its own connection there, as the role of its
//! grant. That of an invited site has the daemon's role, and the database lets it in by its key alone.
//!
//! Invariant: this module only authenticates the peer. PostgreSQL decides by the role's grants what is exchanged.

use crate::peers::config::{Config, ConfigError};
use crate::peers::grants::Grants;
use gundb_transport::fault::Fault;
use gundb_transport::grpc::{Credentials, Refusal, RefusalKind, SessionHandler, SessionService};
use gundb_transport::postgres::Target;
use gundb_transport::postgres::link::{self, Session};
use gundb_transport::session::{Caller, Function};
use gundb_trust::tls;
use std::sync::Arc;
use tokio::runtime::Handle;
use tokio::sync::watch;

/// Forwards sessions to a database.
pub struct SessionProxy {
    target: Target,
    grants: Grants,
    network: Handle,
}

/// A forwarded session.
pub struct ProxiedSession {
    session: Session,
    by_key: bool,
    is_handshaking: bool,
    network: Handle,
    news: watch::Receiver<u64>,
    forwarding: tokio::task::JoinHandle<()>,
}

impl SessionProxy {
    /// Creates a proxy to this database for the grants of a configuration.
    pub fn new(target: Target, config: &Config, network: Handle) -> Result<SessionProxy, ConfigError> {
        Ok(SessionProxy { target, grants: Grants::new(config)?, network })
    }

    /// Applies a new configuration to future sessions.
    pub fn renew(&self, config: &Config) -> Result<(), ConfigError> {
        self.grants.renew(config).map(drop)
    }
}

impl SessionService for SessionProxy {
    type Session = ProxiedSession;

    fn admit(&self, shown: &Credentials) -> Result<ProxiedSession, Refusal> {
        let role = if shown.by_key { None } else { self.grants.authenticate(shown)?.grant.role };
        let user = role.unwrap_or_else(|| self.target.user.clone());
        let target = Arc::new(Target { user, ..self.target.clone() });
        let session = self.network.block_on(link::Session::dial(&target, None)).map_err(|fault| refusal(&fault))?;
        let (tell, news) = watch::channel(0);
        let heard = Arc::clone(&session.news);
        let forwarding = self.network.spawn(async move {
            loop {
                heard.notified().await;
                tell.send_modify(|count| *count += 1);
            }
        });
        Ok(ProxiedSession {
            session,
            by_key: shown.by_key,
            is_handshaking: false,
            network: self.network.clone(),
            news,
            forwarding,
        })
    }
}

impl SessionHandler for ProxiedSession {
    fn answer(&mut self, function: Function, argument: Option<&[u8]>) -> Result<Option<Vec<u8>>, Refusal> {
        let caller = &self.session.caller;
        let answered = match function {
            Function::Hello if self.by_key => self.network.block_on(caller.admit(argument.unwrap_or_default())),
            _ => self.network.block_on(caller.call(function, argument.map(<[u8]>::to_vec))),
        };
        self.is_handshaking =
            function == Function::Hello && matches!(&answered, Ok(Some(bytes)) if tls::begins_handshake(bytes));
        answered.map_err(|fault| refusal(&fault))
    }

    fn is_handshaking(&self) -> bool {
        self.is_handshaking
    }

    fn news(&self) -> watch::Receiver<u64> {
        self.news.clone()
    }
}

impl Drop for ProxiedSession {
    fn drop(&mut self) {
        self.forwarding.abort();
    }
}

fn refusal(fault: &Fault) -> Refusal {
    let kind = match fault {
        Fault::NotGranted { said, .. } => return Refusal::new(RefusalKind::Denied, said),
        Fault::Denied { .. } => RefusalKind::Denied,
        // PostgreSQL reports a missing hello with class 55, and a malformed message with class 22.
        Fault::Peer { sqlstate, .. } if sqlstate.starts_with("55") => RefusalKind::NotYet,
        Fault::Peer { sqlstate, .. } if sqlstate.starts_with("22") => RefusalKind::Invalid,
        Fault::Peer { .. } => RefusalKind::Failed,
        _ => RefusalKind::NotReady,
    };
    // The caller says itself that the error is the peer's.
    Refusal::new(kind, if let Fault::Peer { said, .. } = fault { said.clone() } else { fault.to_string() })
}
