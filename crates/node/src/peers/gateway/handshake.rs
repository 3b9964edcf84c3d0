//! The start of a session between the database and a peer. This process holds the TLS connection.
//!
//! Invariants: the site's key stays in the database, which signs the handshake. The database verifies the peer's hello
//! itself, and decides whether the peer is let in.

use gundb_core::bundle::WireLimits;
use gundb_replication::session::bridge::End;
use gundb_tls::Rustls;
use gundb_transport::fault::Fault;
use gundb_transport::postgres::link;
use gundb_transport::session::{Caller, Function};
use gundb_trust::legacy::SecureChannel;
use gundb_trust::tls::{self, HandshakeKey};
use gundb_trust::{Channel, Denial, Key, Secret};
use std::fmt;
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};
use tokio::runtime::Handle;

/// The hellos of a session that the database has begun.
pub(super) struct Hellos {
    pub(super) mine: Vec<u8>,
    pub(super) theirs: Vec<u8>,
    /// The channel to the peer.
    pub(super) channel: Channel,
    /// Time that the peer took to answer the hello.
    pub(super) round_trip: Duration,
}

/// A fault, and the end at which it happened.
type Failure = (End, Fault);

/// The site's key, which signs by a call to the database.
struct DatabaseKey {
    database: Arc<link::Caller>,
    network: Handle,
    key: OnceLock<Key>,
}

/// Passes each end the other's hello.
pub(super) async fn exchange_hellos(
    peer: &str,
    database: &Arc<link::Caller>,
    there: &impl Caller,
    limits: &WireLimits,
) -> Result<Hellos, Failure> {
    let signer =
        Arc::new(DatabaseKey { database: Arc::clone(database), network: Handle::current(), key: OnceLock::new() });
    let (client_hello, mut client) = tls::Client::start(&Rustls, signer.clone()).map_err(invalid(End::Here))?;
    let Some(handshake) = database.handshake(peer, &client_hello).await.map_err(here)? else {
        return with_old_extension(peer, database, there).await;
    };
    signer.key.get_or_init(|| Key(handshake.key));
    let (answer, round_trip) = call(there, handshake.offer).await?;
    let mine = handshake.hello;
    if !tls::begins_handshake(&answer) {
        let channel = accept_without_tls(database, &answer).await?;
        return Ok(Hellos { mine, theirs: answer, channel, round_trip });
    }
    // rustls blocks while it waits for the signature.
    let finished = tokio::task::spawn_blocking(move || (client.finish(&answer, &mine), client, mine));
    let (second_call, client, mine) = finished.await.map_err(invalid(End::Here))?;
    let (answer, round_trip) = call(there, second_call.map_err(invalid(End::There))?).await?;
    let (theirs, _, channel) = client.answered(&mine, &answer, limits).map_err(invalid(End::There))?;
    database.accept(&theirs).await.map_err(here)?;
    Ok(Hellos { mine, theirs, channel, round_trip })
}

/// Exchanges the hellos for an extension before 0.4.0.
async fn with_old_extension(peer: &str, database: &link::Caller, there: &impl Caller) -> Result<Hellos, Failure> {
    let (mine, is_signed) = match database.offer(peer).await.map_err(here)? {
        Some(signed) => (signed, true),
        None => (database.greet(peer).await.map_err(here)?, false),
    };
    let (theirs, round_trip) = call(there, mine.clone()).await?;
    let channel = match is_signed {
        true => accept_without_tls(database, &theirs).await?,
        false => database.call(Function::Hello, Some(theirs.clone())).await.map(|_| Channel::Clear).map_err(here)?,
    };
    Ok(Hellos { mine, theirs, channel, round_trip })
}

async fn accept_without_tls(database: &link::Caller, hello: &[u8]) -> Result<Channel, Failure> {
    let Some(secret) = database.accept(hello).await.map_err(here)? else { return Ok(Channel::Clear) };
    let secret = secret.try_into().map_err(|_| invalid(End::Here)("a secret of another length"))?;
    Ok(SecureChannel::new(Secret::new(secret), true).into())
}

/// Calls `hello` at the peer. Returns the answer, and the time that it took.
async fn call(there: &impl Caller, argument: Vec<u8>) -> Result<(Vec<u8>, Duration), Failure> {
    let begun = Instant::now();
    let answer = there.call(Function::Hello, Some(argument)).await.map_err(|fault| (End::There, fault))?;
    Ok((answer.unwrap_or_default(), begun.elapsed()))
}

fn here(fault: Fault) -> Failure {
    (End::Here, fault)
}

fn invalid<E: ToString>(end: End) -> impl Fn(E) -> Failure {
    move |why| (end, Fault::InvalidResponse { server: "gundb peer", why: why.to_string() })
}

impl HandshakeKey for DatabaseKey {
    fn public_key(&self) -> Option<Key> {
        self.key.get().copied()
    }

    fn sign(&self, content: &[u8]) -> Result<Vec<u8>, Denial> {
        let signature = self.network.block_on(self.database.sign(content));
        signature.map_err(|fault| Denial::denied(format!("this site's own database did not sign: {fault}")))
    }
}

impl fmt::Debug for DatabaseKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("DatabaseKey").field(&self.key).finish()
    }
}
