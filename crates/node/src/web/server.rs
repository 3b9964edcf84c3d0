//! Connections of the pages.
//!
//! Invariants: a slow or silent client holds one of a bounded number of connections, and only for a bounded time. An
//! idle server sets no timer.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use hyper::server::conn::http1;
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::service::TowerToHyperService;
use tokio::net::{TcpListener, TcpStream};
use tokio::runtime::Runtime;
use tokio::sync::Semaphore;

use crate::error::{Error, Kind, Result};
use crate::peers::config::ConsoleRights;
use crate::web::Settings;
use crate::web::guard::host_of;
use crate::web::login::{Logins, Person};
use crate::web::people::People;
use crate::web::reader::Readers;
use crate::web::routes::routes;
use crate::web::source::Source;

/// Maximum connections at the same time.
const CONNECTIONS_MAX: usize = 200;
/// Maximum time for the headers of a request, and between requests of a connection.
const HEADERS_WITHIN: Duration = Duration::from_secs(10);
/// Maximum life of a connection. Browsers open another one.
const CONNECTION_LASTS: Duration = Duration::from_secs(600);
/// Pause after the system refused a connection, for example for lack of file descriptors.
const REST: Duration = Duration::from_millis(100);
/// Time that readings get to finish.
const FAREWELL: Duration = Duration::from_secs(3);

/// State that all requests share.
pub struct App {
    /// Names by which browsers may reach the pages.
    pub hosts: Vec<String>,
    /// Name of the cookie. It contains the port, since browsers send cookies to all ports of a host.
    pub cookie: String,
    pub logins: Logins,
    /// Persons who may log in with a token. None if there are only links.
    pub people: Option<People>,
}

impl App {
    /// Returns the person of a session, if that person may still look.
    pub fn person(&self, secret: &str) -> Option<Person> {
        let person = self.logins.person(secret)?;
        match (&person.token, &self.people) {
            (Some(token), Some(people)) => people.person(token),
            (Some(_), None) => None,
            (None, _) => Some(person),
        }
    }
}

/// The running pages. They end when this is dropped.
pub struct Console {
    address: SocketAddr,
    app: Arc<App>,
    /// None only while it is dropped.
    network: Option<Runtime>,
}

impl Console {
    /// Starts to serve the pages.
    pub fn start(settings: &Settings, people: Option<People>) -> Result<Console> {
        let Settings { address, hosts } = settings;
        if !address.ip().is_loopback() {
            return Err(Error::new(Kind::Usage, format!("{address} can be reached from other machines, without TLS"))
                .hint(
                    "Listen at 127.0.0.1, and reach it by ssh -L 7480:localhost:7480 HOST, or through a proxy with TLS \
                     and --web-host NAME.",
                ));
        }
        let network = tokio::runtime::Builder::new_multi_thread()
            .worker_threads(1)
            .thread_name("gundb web")
            .on_thread_start(give_way)
            .enable_all()
            .build()?;
        let listener = network.block_on(TcpListener::bind(address)).map_err(|why| {
            Error::new(Kind::Storage, format!("cannot listen at {address}: {why}")).hint("Choose another port.")
        })?;
        let address = listener.local_addr()?;
        let own = ["localhost", "127.0.0.1", "::1"].into_iter().chain(hosts.iter().map(|host| host_of(host)));
        let hosts = own.map(str::to_owned).chain([address.ip().to_string()]).collect();
        let app =
            Arc::new(App { hosts, cookie: format!("gundb-{}", address.port()), logins: Logins::default(), people });
        network.spawn(serve(listener, routes(Arc::clone(&app))));
        Ok(Console { address, app, network: Some(network) })
    }

    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// Returns a URL that logs in once, with the rights of this source.
    pub fn link(&self, source: Source) -> Result<String> {
        let person = Person { name: None, token: None, rights: ConsoleRights::Administer, site: Readers::new(source) };
        let secret = self.app.logins.invite(person)?;
        Ok(format!("http://{}/login/{secret}", self.address))
    }
}

impl Drop for Console {
    fn drop(&mut self) {
        if let Some(network) = self.network.take() {
            network.shutdown_timeout(FAREWELL);
        }
    }
}

/// Lets appends and sessions have the processor before this thread. Elsewhere that would slow down the whole process.
fn give_way() {
    #[cfg(target_os = "linux")]
    let _ = rustix::process::setpriority_process(None, 10);
}

async fn serve(listener: TcpListener, routes: Router) {
    let connections = Arc::new(Semaphore::new(CONNECTIONS_MAX));
    while let Ok(permit) = Arc::clone(&connections).acquire_owned().await {
        match listener.accept().await {
            Ok((stream, _)) => {
                let routes = routes.clone();
                tokio::spawn(async move {
                    // Nobody is told of broken connections, which are common.
                    let _ = tokio::time::timeout(CONNECTION_LASTS, converse(stream, routes)).await;
                    drop(permit);
                });
            }
            Err(_) => tokio::time::sleep(REST).await,
        }
    }
}

async fn converse(stream: TcpStream, routes: Router) -> hyper::Result<()> {
    let mut protocol = http1::Builder::new();
    protocol.timer(TokioTimer::new()).header_read_timeout(HEADERS_WITHIN);
    protocol.serve_connection(TokioIo::new(stream), TowerToHyperService::new(routes)).await
}
