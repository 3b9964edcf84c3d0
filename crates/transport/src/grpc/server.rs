//! The gRPC server.

use crate::fault::{Fault, source_text};
use crate::grpc::application::Application;
use crate::grpc::application_service::ApplicationService;
use crate::grpc::connection_limits::{ConnectionInfo, accept_limited};
use crate::grpc::credentials::{BY_KEY, Credentials, names_of, token_of};
use crate::grpc::refusal::{Refusal, RefusalKind, SizeLimited};
use crate::grpc::session_service::{self, SessionService, SessionTimeouts};
use crate::grpc::wire::application_server::ApplicationServer;
use crate::grpc::wire::peer_server::{Peer, PeerServer};
use crate::grpc::wire::{SERVICES, SessionAnswer, SessionCall};
use crate::secret_file::read_private;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use tokio::net::TcpListener;
use tokio::sync::{Semaphore, mpsc, watch};
use tokio_stream::wrappers::ReceiverStream;
use tonic::transport::server::{Server, TlsConnectInfo};
use tonic::transport::{Certificate, Identity, ServerTlsConfig};
use tonic::{Request, Response, Status, Streaming};

/// Flow-control windows: bytes of a stream, and of a connection, that may have arrived without being read.
const STREAM_WINDOW: u32 = 2 << 20;
const CONNECTION_WINDOW: u32 = 4 << 20;
/// Maximum number of concurrent streams per connection.
const STREAMS_MAX: u32 = 64;
/// Maximum number of callers that log in by key and have not sent their hello. Further ones wait.
const UNPROVEN_MAX: usize = 8;
const HEADERS_BYTES_MAX: u32 = 16 << 10;
/// Time for connections to end when this site stops.
pub(crate) const FAREWELL: Duration = Duration::from_secs(2);

#[derive(Debug, Clone)]
pub struct ServerSettings {
    /// TLS settings; `None` for no TLS.
    pub tls: Option<ServerTls>,
    /// Maximum number of connections. Further ones are closed.
    pub connections_max: usize,
    /// Maximum number of sessions. Further ones are refused.
    pub sessions_max: usize,
    /// Maximum number of applications' streams. Further ones are refused.
    pub streams_max: usize,
    /// Maximum number of applications' calls that run at the same time. Further ones wait.
    pub working_max: usize,
    /// Maximum bytes of a message.
    pub message_bytes_max: usize,
    /// Silence after which a connection is pinged. It is closed after the same time without an answer.
    pub keep_alive: Duration,
    /// Time limit for authentication, and for the first hello.
    pub login: Duration,
    /// Maximum time that an answer may wait to be read.
    pub stall: Duration,
}

/// TLS settings of the server. All files are in PEM.
#[derive(Debug, Clone)]
pub struct ServerTls {
    /// The certificate chain.
    pub certificate: PathBuf,
    /// Private key of the certificate.
    pub key: PathBuf,
    /// Roots that sign callers' certificates. If `None`, callers are not asked for a certificate.
    pub client_roots: Option<PathBuf>,
    /// True if callers without a certificate are rejected, even if they have a token.
    pub client_certificate_required: bool,
}

impl Default for ServerSettings {
    fn default() -> ServerSettings {
        ServerSettings {
            tls: None,
            connections_max: 256,
            sessions_max: 64,
            streams_max: 256,
            working_max: 16,
            message_bytes_max: 80 << 20,
            keep_alive: Duration::from_secs(20),
            login: Duration::from_secs(10),
            stall: Duration::from_secs(60),
        }
    }
}

/// State that all services share.
#[derive(Clone)]
pub(super) struct ServerContext {
    pub(super) settings: Arc<ServerSettings>,
    pub(super) stop: watch::Receiver<bool>,
}

impl ServerContext {
    fn connection_info<T>(&self, request: &Request<T>) -> Option<ConnectionInfo> {
        let plain = || request.extensions().get::<ConnectionInfo>();
        let tls = request.extensions().get::<TlsConnectInfo<ConnectionInfo>>();
        tls.map(TlsConnectInfo::get_ref).or_else(plain).cloned()
    }

    /// Returns a caller's credentials.
    pub(super) fn shown<T>(&self, request: &Request<T>) -> Credentials {
        let certificates =
            request.extensions().get::<TlsConnectInfo<ConnectionInfo>>().and_then(TlsConnectInfo::peer_certs);
        Credentials {
            token: token_of(request.metadata()),
            by_key: request.metadata().contains_key(BY_KEY) && !request.metadata().contains_key("authorization"),
            names: certificates.and_then(|all| all.first().map(|own| names_of(own))).unwrap_or_default(),
            address: self.connection_info(request).and_then(|connection_info| connection_info.address),
            is_owner: false,
        }
    }

    /// Records that the caller was authenticated.
    pub(super) fn mark_authenticated<T>(&self, request: &Request<T>) {
        if let Some(connection_info) = self.connection_info(request) {
            connection_info.mark_authenticated();
        }
    }
}

/// The service for sessions.
struct Host<S> {
    sessions: Arc<S>,
    context: ServerContext,
    places: Arc<Semaphore>,
    unproven: Arc<Semaphore>,
}

#[tonic::async_trait]
impl<S: SessionService> Peer for Host<S> {
    type SessionStream = ReceiverStream<Result<SessionAnswer, Status>>;

    async fn session(&self, request: Request<Streaming<SessionCall>>) -> Result<Response<Self::SessionStream>, Status> {
        let shown = self.context.shown(&request);
        let settings = &self.context.settings;
        let full = || Refusal::new(RefusalKind::NotReady, "too many sessions are open");
        let mut unproven = None;
        if shown.by_key {
            let waited = tokio::time::timeout(settings.login, Arc::clone(&self.unproven).acquire_owned()).await;
            unproven = Some(waited.ok().and_then(Result::ok).ok_or_else(full)?);
        }
        let sessions = Arc::clone(&self.sessions);
        let admitted = tokio::task::spawn_blocking(move || sessions.admit(&shown)).await;
        let failed = |_| Refusal::new(RefusalKind::Failed, "internal error: the call panicked");
        let session = admitted.map_err(failed)??;
        // Acquired after authentication, so that unknown callers cannot use up the sessions.
        let (places, connection_info) = (Arc::clone(&self.places), self.context.connection_info(&request));
        let authenticated = move || {
            let place = Arc::clone(&places).try_acquire_owned().map_err(|_| full())?;
            connection_info.iter().for_each(ConnectionInfo::mark_authenticated);
            Ok::<_, Refusal>(place)
        };
        let mut place = if unproven.is_none() { Some(authenticated()?) } else { None };
        let greeted = move || {
            if unproven.take().is_some() {
                place.replace(authenticated()?);
            }
            Ok(())
        };
        let timeouts = SessionTimeouts { hello: settings.login, stall: settings.stall };
        let stop = self.context.stop.clone();
        let (answers, stream) = mpsc::channel(1);
        tokio::spawn(session_service::converse(session, request.into_inner(), answers, timeouts, stop, greeted));
        Ok(Response::new(ReceiverStream::new(stream)))
    }
}

/// Serves sessions, and applications if `application` is given, until `stop` becomes true.
pub async fn serve<S: SessionService, A: Application>(
    listener: TcpListener,
    settings: ServerSettings,
    sessions: Arc<S>,
    application: Option<Arc<A>>,
    stop: watch::Receiver<bool>,
) -> Result<(), Fault> {
    let settings = Arc::new(settings);
    let context = ServerContext { settings: Arc::clone(&settings), stop: stop.clone() };
    let broken = |why: String| Fault::Lost { why: format!("cannot listen: {why}") };
    let mut server = Server::builder()
        .http2_keepalive_interval(Some(settings.keep_alive))
        .http2_keepalive_timeout(Some(settings.keep_alive))
        .initial_stream_window_size(STREAM_WINDOW)
        .initial_connection_window_size(CONNECTION_WINDOW)
        .max_concurrent_streams(STREAMS_MAX)
        .http2_max_header_list_size(HEADERS_BYTES_MAX)
        .http2_max_pending_accept_reset_streams(Some(20));
    if let Some(tls) = &settings.tls {
        server = server.tls_config(tls_config(tls, settings.login)?).map_err(|error| Fault::File {
            what: "certificate",
            path: tls.certificate.display().to_string(),
            why: source_text(&error),
        })?;
    }
    let (health, healthy) = tonic_health::server::health_reporter();
    health.set_serving::<PeerServer<Host<S>>>().await;
    let reflection = tonic_reflection::server::Builder::configure()
        .register_encoded_file_descriptor_set(SERVICES)
        .register_encoded_file_descriptor_set(tonic_health::pb::FILE_DESCRIPTOR_SET)
        .build_v1()
        .map_err(|error| broken(error.to_string()))?;
    let [places, unproven] = [settings.sessions_max, UNPROVEN_MAX].map(|count| Arc::new(Semaphore::new(count)));
    let host = Host { sessions, context: context.clone(), places, unproven };
    let peers = PeerServer::new(host)
        .max_decoding_message_size(settings.message_bytes_max)
        .max_encoding_message_size(settings.message_bytes_max);
    let mut router = server.add_service(peers).add_service(healthy).add_service(reflection);
    if let Some(application) = application {
        health.set_serving::<ApplicationServer<ApplicationService<A>>>().await;
        let service = ApplicationServer::new(ApplicationService::new(application, context))
            .max_decoding_message_size(settings.message_bytes_max)
            .max_encoding_message_size(settings.message_bytes_max);
        router = router.add_service(SizeLimited(service));
    }
    let incoming = accept_limited(listener, settings.connections_max, settings.login);
    let mut stopped = stop.clone();
    let stops = async move {
        let _ = stopped.wait_for(|stops| *stops).await;
    };
    let mut stopped = stop;
    let limit = async move {
        let _ = stopped.wait_for(|stops| *stops).await;
        tokio::time::sleep(FAREWELL).await;
    };
    tokio::select! {
        served = router.serve_with_incoming_shutdown(incoming, stops) => {
            served.map_err(|error| broken(source_text(&error)))
        }
        () = limit => Ok(()),
    }
}

fn tls_config(tls: &ServerTls, handshake: Duration) -> Result<ServerTlsConfig, Fault> {
    let certificate = read_private("certificate", &tls.certificate, 0)?;
    let key = read_private("key", &tls.key, 0o077)?;
    let mut config = ServerTlsConfig::new().identity(Identity::from_pem(certificate, key)).timeout(handshake);
    if let Some(roots) = &tls.client_roots {
        let roots = read_private("client_roots", roots, 0)?;
        config =
            config.client_ca_root(Certificate::from_pem(roots)).client_auth_optional(!tls.client_certificate_required);
    }
    Ok(config)
}
