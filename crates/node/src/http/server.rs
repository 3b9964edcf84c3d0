//! Starts the service in a daemon. Each listener has limits of its own, so applications cannot lock out the command
//! line.

use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;

use gundb_transport::grpc::ServerSettings;
use gundb_transport::grpc::calls::Calls;
use gundb_transport::http::{Listener, serve};
use tokio::net::TcpListener;

use crate::http::call::Service;
use crate::http::routes::router;
use crate::http::socket;
use crate::peers::application::Counter;
use crate::peers::config::Listen;
use crate::peers::daemon::{Daemon, DaemonError, server_settings};
use crate::store::Edge;

/// Serves applications by TCP until the daemon stops. Returns the address.
pub fn serve_tcp(
    daemon: &mut Daemon,
    counter: &Arc<Counter>,
    configuration: &Path,
    listen: &Listen,
) -> Result<SocketAddr, DaemonError> {
    let system = |error| DaemonError::System { what: format!("cannot listen for HTTP at {}", listen.address), error };
    let listener = std::net::TcpListener::bind(&listen.address).map_err(system)?;
    let address = listener.set_nonblocking(true).and_then(|()| listener.local_addr()).map_err(system)?;
    start(daemon, counter, configuration, listen, |settings| {
        let listener = TcpListener::from_std(listener).map_err(system)?;
        Ok((Listener::tcp(listener, settings).map_err(DaemonError::Listen)?, None))
    })?;
    Ok(address)
}

/// Serves the owner of the store by the socket in its directory, until the daemon stops.
pub fn serve_socket(
    daemon: &mut Daemon,
    counter: &Arc<Counter>,
    configuration: &Path,
    store: &Path,
) -> Result<(), DaemonError> {
    let system = |error| DaemonError::System { what: format!("cannot create a socket in {}", store.display()), error };
    start(daemon, counter, configuration, &Listen::default(), |settings| {
        let (listener, file) = socket::bind(store).map_err(system)?;
        Ok((Listener::unix(listener, settings), Some(file)))
    })
}

fn start(
    daemon: &mut Daemon,
    counter: &Arc<Counter>,
    configuration: &Path,
    listen: &Listen,
    open: impl FnOnce(&ServerSettings) -> Result<(Listener, Option<socket::SocketFile>), DaemonError>,
) -> Result<(), DaemonError> {
    let (settings, server) = (server_settings(listen, daemon.config(), &Edge::limits()), Arc::clone(daemon.server()));
    daemon.spawn(|stop| {
        let (listener, file) = open(&settings)?;
        let calls = Calls::new(Arc::clone(counter), &settings, stop.clone());
        let routes = router(Arc::new(Service { calls, settings, server, configuration: configuration.to_owned() }));
        Ok(async move {
            serve(listener, routes, stop).await;
            drop(file);
        })
    })
}
