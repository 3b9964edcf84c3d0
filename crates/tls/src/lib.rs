//! TLS 1.3 with raw public keys (RFC 7250), by rustls: the implementation of [`gundb_trust::tls::Provider`].
//!
//! rustls draws random numbers from the operating system, so it is kept out of the pure crates, and a store hands it to
//! the engine. Nothing here does I/O, reads the time, or decides whether a key is the right one.
//!
//! Invariant: each handshake is a full one, in which both ends prove an Ed25519 key. There is no resumption and no
//! early data.
#![forbid(unsafe_code)]
#![warn(missing_docs)]
#![deny(clippy::unwrap_used, clippy::expect_used, clippy::indexing_slicing)]

mod raw_keys;

use std::io::{BufRead, IoSlice, Write};
use std::sync::Arc;
use std::time::Duration;

use gundb_trust::Key;
use gundb_trust::tls::{Connection, HandshakeKey, Provider, TlsError};
use rustls::client::Resumption;
use rustls::crypto::{CryptoProvider, ring};
use rustls::pki_types::{ServerName, UnixTime};
use rustls::server::NoServerSessionStorage;
use rustls::time_provider::TimeProvider;
use rustls::version::TLS13;
use rustls::{ClientConfig, ClientConnection, ServerConfig, ServerConnection};

use crate::raw_keys::{AnyProvenKey, OwnKey};

/// Name of the application protocol (ALPN).
const PROTOCOL: &str = "gundb";
const RECORD_HEADER_BYTES: usize = 5;

/// The provider of TLS connections.
#[derive(Debug)]
pub struct Rustls;

#[derive(Debug)]
struct RustlsConnection(rustls::Connection);

/// A clock that stands still. Raw keys have no dates, and a device's clock may show any time.
#[derive(Debug)]
struct NoClock;

impl TimeProvider for NoClock {
    fn current_time(&self) -> Option<UnixTime> {
        Some(UnixTime::since_unix_epoch(Duration::ZERO))
    }
}

#[expect(deprecated, reason = "the other provider would bring a fork of OpenSSL into the server")]
fn algorithms() -> Arc<CryptoProvider> {
    use ring::cipher_suite::{TLS13_AES_128_GCM_SHA256, TLS13_CHACHA20_POLY1305_SHA256};
    Arc::new(CryptoProvider {
        cipher_suites: vec![TLS13_AES_128_GCM_SHA256, TLS13_CHACHA20_POLY1305_SHA256],
        kx_groups: vec![ring::kx_group::X25519],
        ..ring::default_provider()
    })
}

impl Provider for Rustls {
    fn client(&self, key: Arc<dyn HandshakeKey>) -> Result<Box<dyn Connection>, TlsError> {
        let mut config = ClientConfig::builder_with_details(algorithms(), Arc::new(NoClock))
            .with_protocol_versions(&[&TLS13])?
            .dangerous()
            .with_custom_certificate_verifier(Arc::new(AnyProvenKey))
            .with_client_cert_resolver(Arc::new(OwnKey(key)));
        config.alpn_protocols = vec![PROTOCOL.into()];
        config.resumption = Resumption::disabled();
        // rustls needs a name for the server, which is neither sent nor checked.
        config.enable_sni = false;
        Ok(boxed(ClientConnection::new(Arc::new(config), ServerName::try_from(PROTOCOL)?)?.into()))
    }

    fn server(&self, key: Arc<dyn HandshakeKey>) -> Result<Box<dyn Connection>, TlsError> {
        let mut config = ServerConfig::builder_with_details(algorithms(), Arc::new(NoClock))
            .with_protocol_versions(&[&TLS13])?
            .with_client_cert_verifier(Arc::new(AnyProvenKey))
            .with_cert_resolver(Arc::new(OwnKey(key)));
        config.alpn_protocols = vec![PROTOCOL.into()];
        config.session_storage = Arc::new(NoServerSessionStorage {});
        config.send_tls13_tickets = 0;
        Ok(boxed(ServerConnection::new(Arc::new(config))?.into()))
    }
}

fn boxed(mut connection: rustls::Connection) -> Box<dyn Connection> {
    // A message is written at once, and has limits of its own.
    connection.set_buffer_limit(None);
    Box::new(RustlsConnection(connection))
}

/// Returns the first record, and the bytes after it.
fn split_record(records: &[u8]) -> Option<(&[u8], &[u8])> {
    let [.., high, low] = *records.first_chunk::<RECORD_HEADER_BYTES>()?;
    records.split_at_checked(RECORD_HEADER_BYTES + usize::from(u16::from_be_bytes([high, low])))
}

impl Connection for RustlsConnection {
    fn read(&mut self, mut records: &[u8]) -> Result<Vec<u8>, TlsError> {
        let mut plaintext = Vec::with_capacity(records.len());
        while !records.is_empty() {
            let mut record;
            (record, records) = split_record(records).ok_or("a record is truncated")?;
            while !record.is_empty() {
                if self.0.read_tls(&mut record)? == 0 {
                    return Err("the peer has closed the connection".into());
                }
            }
            self.0.process_new_packets()?;
            let mut reader = self.0.reader();
            while let Ok(chunk @ [_, ..]) = reader.fill_buf() {
                let length = chunk.len();
                plaintext.extend_from_slice(chunk);
                reader.consume(length);
            }
        }
        Ok(plaintext)
    }

    fn write(&mut self, header: &[u8], body: &[u8]) -> Result<(), TlsError> {
        let written = self.0.writer().write_vectored(&[IoSlice::new(header), IoSlice::new(body)])?;
        if written == header.len() + body.len() { Ok(()) } else { Err("the connection takes no more data".into()) }
    }

    fn take_records(&mut self) -> Result<Vec<u8>, TlsError> {
        let mut records = Vec::new();
        while self.0.wants_write() {
            self.0.write_tls(&mut records)?;
        }
        Ok(records)
    }

    fn peer_key(&self) -> Option<Key> {
        let shown = self.0.peer_certificates().filter(|_| !self.0.is_handshaking())?;
        raw_keys::decode(shown.first()?).ok()
    }
}
