//! This site's own database, as used by `gundb run` for the peers that it serves. `sql/610-peers.sql` documents the
//! functions.
//!
//! Invariants: these calls may share a connection with those of a session, and run in the order in which they are made.

use crate::fault::Fault;
use crate::postgres::fault::SERVER;
use crate::postgres::link::Caller;
use crate::postgres::url::Target;
use futures_util::TryStreamExt;
use std::pin::Pin;
use std::sync::Arc;
use tokio_postgres::error::SqlState;
use tokio_postgres::types::{FromSql, ToSql, Type};
use tokio_postgres::{Row, RowStream};

/// Key of the advisory lock that keeps other daemons away from the database: "gundb" in ASCII.
pub const LOCK: i64 = 0x0067_756e_6462;

/// A peer that the daemon serves.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ServedPeer {
    pub name: String,
    pub url: String,
    /// Patterns of the streams that are sent.
    pub push: Vec<String>,
    /// Patterns of the streams that are received.
    pub pull: Vec<String>,
    /// `own` or `any`.
    pub accept: String,
    /// Further options, as a JSON object.
    pub options: String,
}

/// Changes to a peer's status. Fields that are `None` keep their value.
#[derive(Debug, Clone, Default)]
pub struct PeerStatusUpdate {
    /// `connecting`, `connected` or `waiting`; or `refused`, which only says that the last error needs an operator.
    pub state: Option<&'static str>,
    /// Message of the last error. With `connecting`, the next session counts as connected only once a note says so.
    pub error: Option<String>,
    /// True if everything was sent and received.
    pub is_synced: bool,
    /// Bytes sent by courier since the last note.
    pub bytes_sent: u64,
    /// Bytes received by courier since the last note.
    pub bytes_received: u64,
    /// Time until the peer answered a hello.
    pub round_trip_ms: Option<f64>,
    /// The peer's last hello by courier.
    pub hello: Option<Vec<u8>>,
}

/// The database's part in a TLS handshake with a peer.
#[derive(Debug, Clone)]
pub struct Handshake {
    /// The first call to the peer.
    pub offer: Vec<u8>,
    /// This site's hello, to be sent inside TLS.
    pub hello: Vec<u8>,
    /// The public key for which [`Caller::sign`] signs.
    pub key: [u8; 32],
}

/// Result of importing a bundle.
#[derive(Debug, Clone, Default)]
pub struct Imported {
    /// Number of new events.
    pub new: u64,
    /// Number of events that were already known.
    pub known: u64,
    /// Number of events that wait for others.
    pub pending: u64,
    /// Number of rejected transactions.
    pub refused: u64,
    /// Reason for the first rejection.
    pub reason: Option<String>,
}

/// Work on a courier's parcels that needs the site's key.
#[derive(Debug, Clone, Copy)]
pub enum EnvelopeStep<'a> {
    /// Find out how parcels go to the peer.
    Address,
    /// Make the parcel for this message.
    Seal(&'a [u8]),
    /// Open this parcel from the peer.
    Open(&'a [u8]),
    /// Examine this parcel for the peer.
    Reopen(&'a [u8]),
}

/// Result of an [`EnvelopeStep`]. `sql/700-trust.sql` says what each one returns.
#[derive(Debug, Clone, Default)]
pub struct Enveloped {
    pub result: Option<Vec<u8>>,
    pub state: Option<String>,
    /// Reason why the step is refused.
    pub denial: Option<String>,
}

/// A stream of bundles. A large transaction takes many.
pub struct Exported {
    rows: Pin<Box<RowStream>>,
    target: Arc<Target>,
}

impl Exported {
    /// Returns the next bundle, if there is one.
    pub async fn next(&mut self) -> Result<Option<Vec<u8>>, Fault> {
        let row = self.rows.try_next().await.map_err(|error| Fault::of_session(error, &self.target))?;
        row.map(|row| value(&row, 0)).transpose()
    }
}

type Parameter<'a> = (&'a (dyn ToSql + Sync), Type);

impl Caller {
    async fn ask(&self, statement: &str, parameters: &[Parameter<'_>]) -> Result<Vec<Row>, Fault> {
        self.client.query_typed(statement, parameters).await.map_err(|error| Fault::of_session(error, &self.target))
    }

    async fn ask_one(&self, statement: &str, parameters: &[Parameter<'_>]) -> Result<Row, Fault> {
        self.ask(statement, parameters)
            .await?
            .into_iter()
            .next()
            .ok_or_else(|| invalid_response("the query returned no row".to_owned()))
    }

    /// Locks the database against other daemons for the lifetime of the connection. Returns whether the lock was free.
    pub async fn lock(&self) -> Result<bool, Fault> {
        value(&self.ask_one("SELECT pg_catalog.pg_try_advisory_lock($1)", &[(&LOCK, Type::INT8)]).await?, 0)
    }

    /// Returns the peers that the daemon has to serve now.
    pub async fn served_peers(&self) -> Result<Vec<ServedPeer>, Fault> {
        let rows =
            self.ask("SELECT name, url, push, pull, accept, options::text FROM gundb.served_peers()", &[]).await?;
        let peer = |row: &Row| {
            Ok(ServedPeer {
                name: value(row, 0)?,
                url: value(row, 1)?,
                push: value(row, 2)?,
                pull: value(row, 3)?,
                accept: value(row, 4)?,
                options: value(row, 5)?,
            })
        };
        rows.iter().map(peer).collect()
    }

    /// Returns this site's hello for a peer. The session that begins with the peer's answer acts on behalf of this
    /// site.
    pub async fn greet(&self, peer: &str) -> Result<Vec<u8>, Fault> {
        value(&self.ask_one("SELECT gundb.session_greet($1)", &[(&peer, Type::TEXT)]).await?, 0)
    }

    /// Like [`Caller::greet`], with this site's key. Returns None if the extension is too old for keys.
    pub async fn offer(&self, peer: &str) -> Result<Option<Vec<u8>>, Fault> {
        let row = if_defined(self.ask_one("SELECT gundb.session_offer($1)", &[(&peer, Type::TEXT)]).await)?;
        row.map(|row| value(&row, 0)).transpose()
    }

    /// Like [`Caller::offer`], with the start of a TLS handshake. Returns None if the extension is too old for TLS.
    pub async fn handshake(&self, peer: &str, client_hello: &[u8]) -> Result<Option<Handshake>, Fault> {
        let statement = "SELECT offer, hello, key FROM gundb.session_handshake($1, $2)";
        let row = self.ask_one(statement, &[(&peer, Type::TEXT), (&client_hello, Type::BYTEA)]).await;
        let Some(row) = if_defined(row)? else { return Ok(None) };
        let key = value::<&[u8]>(&row, 2)?.try_into().map_err(|_| invalid_response("invalid key".to_owned()))?;
        Ok(Some(Handshake { offer: value(&row, 0)?, hello: value(&row, 1)?, key }))
    }

    /// Returns this site's signature for the handshake that [`Caller::handshake`] has begun.
    pub async fn sign(&self, content: &[u8]) -> Result<Vec<u8>, Fault> {
        value(&self.ask_one("SELECT gundb.session_sign($1)", &[(&content, Type::BYTEA)]).await?, 0)
    }

    /// Begins the session with the peer's hello. Returns the session's secret if it has the encryption of 0.3.3.
    pub async fn accept(&self, hello: &[u8]) -> Result<Option<Vec<u8>>, Fault> {
        value(&self.ask_one("SELECT gundb.session_accept($1)", &[(&hello, Type::BYTEA)]).await?, 0)
    }

    /// Answers the hello of a site that has nothing but its key.
    pub async fn admit(&self, hello: &[u8]) -> Result<Option<Vec<u8>>, Fault> {
        value(&self.ask_one("SELECT gundb.session_admit($1)", &[(&hello, Type::BYTEA)]).await?, 0)
    }

    /// Calls one of the functions `gundb.courier_…` for parcels. Returns None if the extension is too old for keys.
    pub async fn envelope(&self, step: EnvelopeStep<'_>, peer: &str) -> Result<Option<Enveloped>, Fault> {
        let (call, bytes) = match step {
            EnvelopeStep::Address => ("courier_addressing($1) WHERE $2 IS NOT NULL", [].as_slice()),
            EnvelopeStep::Seal(message) => ("courier_seal($1, $2)", message),
            EnvelopeStep::Open(parcel) => ("courier_open($1, $2)", parcel),
            EnvelopeStep::Reopen(parcel) => ("courier_reopen($1, $2)", parcel),
        };
        let statement = format!("SELECT result, state, denial FROM gundb.{call}");
        let row = if_defined(self.ask_one(&statement, &[(&peer, Type::TEXT), (&bytes, Type::BYTEA)]).await)?;
        row.map(|row| Ok(Enveloped { result: value(&row, 0)?, state: value(&row, 1)?, denial: value(&row, 2)? }))
            .transpose()
    }

    /// Updates a peer's status.
    pub async fn note(&self, peer: &str, note: &PeerStatusUpdate) -> Result<(), Fault> {
        let bytes = [note.bytes_sent, note.bytes_received].map(|bytes| i64::try_from(bytes).unwrap_or(i64::MAX));
        let parameters: [Parameter; 8] = [
            (&peer, Type::TEXT),
            (&note.state, Type::TEXT),
            (&note.error, Type::TEXT),
            (&note.is_synced, Type::BOOL),
            (&bytes[0], Type::INT8),
            (&bytes[1], Type::INT8),
            (&note.round_trip_ms, Type::FLOAT8),
            (&note.hello, Type::BYTEA),
        ];
        self.ask("SELECT gundb.note_peer($1, $2, $3, $4, $5, $6, $7, $8)", &parameters).await.map(drop)
    }

    /// Returns the reason why this site lacks events of a peer that has no more to send. An extension before 0.5.0
    /// names only a gap, and only to a member of `pg_monitor`.
    pub async fn obstacle(&self, peer: &str) -> Result<Option<String>, Fault> {
        const GAP: &str = "SELECT max(concat_ws(' ', message, what_to_do)) FROM gundb.check_health('retention')
                            WHERE status = 'CRITICAL'";
        let row = match if_defined(self.ask_one("SELECT gundb.sync_obstacle($1)", &[(&peer, Type::TEXT)]).await)? {
            None => self.ask_one(GAP, &[]).await.ok(),
            row => row,
        };
        row.map_or(Ok(None), |row| value(&row, 0))
    }

    /// Returns the streams that no link takes, with the numbers of their unsent events. Fails before 0.6.0.
    pub async fn kept_here(&self) -> Result<Vec<(String, u64)>, Fault> {
        const KEPT: &str =
            "SELECT stream, events FROM gundb.unsent_events() WHERE stays_here AND events > 0 ORDER BY 1";
        let rows = self.ask(KEPT, &[]).await?;
        rows.iter().map(|row| Ok((value(row, 0)?, value::<i64>(row, 1)?.unsigned_abs()))).collect()
    }

    /// Returns the names of all known streams.
    pub async fn known_streams(&self) -> Result<Vec<String>, Fault> {
        let rows = self.ask("SELECT gundb.known_streams()", &[]).await?;
        rows.iter().map(|row| value(row, 0)).collect()
    }

    /// Returns the site's clock as text.
    pub async fn clock(&self) -> Result<String, Fault> {
        value(&self.ask_one("SELECT gundb.site_clock()::text", &[]).await?, 0)
    }

    /// Returns the next bundles for a peer that has sent `hello`, if anything. `since` is the clock that the peer will
    /// have once all bundles in flight have arrived. Read or drop the result before the next call.
    pub async fn export(
        &self,
        peer: &str,
        hello: Option<&[u8]>,
        since: &str,
        bundle_bytes: u64,
    ) -> Result<Exported, Fault> {
        let bundle_bytes = i64::try_from(bundle_bytes).unwrap_or(i64::MAX);
        let parameters: [Parameter; 4] =
            [(&peer, Type::TEXT), (&hello, Type::BYTEA), (&since, Type::TEXT), (&bundle_bytes, Type::INT8)];
        let statement = "SELECT gundb.courier_export($1, $2, $3::gundb.clock, $4)";
        let rows = self.client.query_typed_raw(statement, parameters).await;
        let rows = rows.map_err(|error| Fault::of_session(error, &self.target))?;
        Ok(Exported { rows: Box::pin(rows), target: Arc::clone(&self.target) })
    }

    /// Imports a bundle that a courier brought from a peer.
    pub async fn import(&self, peer: &str, bundle: &[u8]) -> Result<Imported, Fault> {
        let statement = "SELECT new, known, pending, refused, reason FROM gundb.courier_import($1, $2)";
        let row = self.ask_one(statement, &[(&peer, Type::TEXT), (&bundle, Type::BYTEA)]).await?;
        let count = |at| value::<i64>(&row, at).map(|count| count.max(0) as u64);
        Ok(Imported {
            new: count(0)?,
            known: count(1)?,
            pending: count(2)?,
            refused: count(3)?,
            reason: value(&row, 4)?,
        })
    }
}

/// Returns None in place of the error for a function that does not exist.
fn if_defined<T>(result: Result<T, Fault>) -> Result<Option<T>, Fault> {
    match result {
        Err(Fault::Peer { sqlstate, .. }) if sqlstate == SqlState::UNDEFINED_FUNCTION.code() => Ok(None),
        result => result.map(Some),
    }
}

fn value<'a, T: FromSql<'a>>(row: &'a Row, at: usize) -> Result<T, Fault> {
    row.try_get(at).map_err(|error| invalid_response(error.to_string()))
}

fn invalid_response(why: String) -> Fault {
    Fault::InvalidResponse { server: SERVER, why }
}
