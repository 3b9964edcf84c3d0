//! Connections over HTTP, with routes that have no store.

use super::sessions::Papers;
use super::site::Site;
use axum::Router;
use axum::body::Body;
use axum::extract::Extension;
use axum::http::HeaderMap;
use axum::routing::get;
use futures_util::StreamExt;
use gundb_transport::grpc::ServerSettings;
use gundb_transport::http::{Connection, Listener, serve};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{mpsc, watch};
use tokio::time::timeout;
use tokio_rustls::TlsConnector;

const PATIENCE: Duration = Duration::from_secs(20);

/// Starts a server, which ends when the second result is dropped.
async fn start(settings: &ServerSettings, routes: Router) -> (SocketAddr, watch::Sender<bool>) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let (address, stop) = (listener.local_addr().unwrap(), watch::Sender::new(false));
    tokio::spawn(serve(Listener::tcp(listener, settings).unwrap(), routes, stop.subscribe()));
    (address, stop)
}

#[tokio::test(flavor = "multi_thread")]
async fn caller_that_stops_reading_loses_its_connection() {
    let (bodies, mut begun) = mpsc::unbounded_channel();
    let endless = move |Extension(connection): Extension<Connection>| async move {
        connection.mark_authenticated();
        let (to, from) = mpsc::channel::<()>(1);
        bodies.send(to).unwrap();
        Body::from_stream(futures_util::stream::repeat(()).map(move |()| {
            let _ = &from;
            io::Result::Ok(vec![b'x'; 1 << 16])
        }))
    };
    let settings = ServerSettings { login: PATIENCE, ..Site::settings() };
    let (address, _stop) = start(&settings, Router::new().route("/", get(endless))).await;
    let mut stream = TcpStream::connect(address).await.unwrap();
    stream.write_all(b"GET / HTTP/1.1\r\nHost: localhost\r\n\r\n").await.unwrap();
    let body = timeout(PATIENCE, begun.recv()).await.unwrap().unwrap();
    timeout(PATIENCE, body.closed()).await.expect("the server still holds the response");
}

#[tokio::test(flavor = "multi_thread")]
async fn connection_without_a_login_is_closed() {
    let settings = ServerSettings { stall: PATIENCE * 2, ..Site::settings() };
    let (address, _stop) = start(&settings, Router::new()).await;
    let mut stream = TcpStream::connect(address).await.unwrap();
    stream.write_all(b"GET / HTTP/1.1\r\nHost: localhost\r\n\r\n").await.unwrap();
    let _ = timeout(PATIENCE, stream.read_to_end(&mut Vec::new())).await.expect("the connection is still open");
}

/// Returns the response to a caller that offers only HTTP/1.1, with or without a certificate.
async fn get_by_tls(papers: &Papers, address: SocketAddr, own: Option<&str>) -> io::Result<String> {
    let certificate = |name: &str| CertificateDer::from_pem_file(papers.path(&format!("{name}.pem"))).unwrap();
    let mut roots = rustls::RootCertStore::empty();
    roots.add(certificate("ours")).unwrap();
    #[expect(deprecated, reason = "the program has no other provider")]
    let provider = rustls::crypto::ring::default_provider().into();
    let config = rustls::ClientConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()
        .unwrap()
        .with_root_certificates(roots);
    let mut config = match own {
        None => config.with_no_client_auth(),
        Some(name) => {
            let key = PrivateKeyDer::from_pem_file(papers.path(&format!("{name}.key"))).unwrap();
            config.with_client_auth_cert(vec![certificate(name)], key).unwrap()
        }
    };
    config.alpn_protocols.push(b"http/1.1".to_vec());
    let stream = TcpStream::connect(address).await?;
    let mut stream = TlsConnector::from(Arc::new(config)).connect("localhost".try_into().unwrap(), stream).await?;
    stream.write_all(b"GET / HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n").await?;
    let mut response = String::new();
    stream.read_to_string(&mut response).await.map(|_| response)
}

#[tokio::test(flavor = "multi_thread")]
async fn only_a_trusted_certificate_names_its_caller() {
    let papers = Papers::new();
    let names = async |Extension(connection): Extension<Connection>| {
        let shown = connection.shown(&HeaderMap::new());
        format!("{:?} {}", shown.names.first(), shown.is_owner)
    };
    for is_required in [false, true] {
        let tls = papers.server("ours-localhost", Some("ours.pem"), is_required).tls;
        let settings = ServerSettings { tls, ..ServerSettings::default() };
        let (address, _stop) = start(&settings, Router::new().route("/", get(names))).await;
        let named = get_by_tls(&papers, address, Some("ours-tokyo")).await.unwrap();
        assert!(named.ends_with("Some(\"tokyo\") false"), "{named}");
        assert!(get_by_tls(&papers, address, Some("theirs-tokyo")).await.is_err());
        let unnamed = get_by_tls(&papers, address, None).await;
        assert_eq!(unnamed.ok().map(|response| response.ends_with("None false")), (!is_required).then_some(true));
    }
}
