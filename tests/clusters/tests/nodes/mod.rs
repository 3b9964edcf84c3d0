//! Edge nodes in the test's own process, each with its daemon.

use gundb_clusters::Session;
use gundb_node::peers::application::Counter;
use gundb_node::peers::config::Config;
use gundb_node::peers::daemon::Daemon;
use gundb_node::{Edge, New, Options};
use gundb_replication::SharedStore;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

/// Time limit that even a slow machine meets.
pub const PATIENCE: Duration = Duration::from_secs(60);

pub struct Node {
    pub edge: Arc<Edge>,
    pub daemon: Daemon,
}

impl Node {
    fn start(directory: &Path, name: &str, configuration: &str) -> Node {
        let edge = Arc::new(Edge::create(&directory.join(name), name, Options::default()).expect("a store"));
        edge.create_stream("moves", false).expect("a stream");
        let mut daemon = Daemon::new(Arc::clone(&edge) as SharedStore, Edge::limits()).expect("a daemon");
        let configuration = format!("reconnect_max = 1\n{configuration}");
        daemon.apply(Config::parse(&configuration, Path::new("test")).expect("a configuration")).expect("peers");
        daemon.listen::<Counter>(None).expect("a listener");
        Node { edge, daemon }
    }

    pub fn append(&self, count: usize) {
        let event =
            |n| New { stream: "moves".into(), kind: "Moved".into(), data: format!("{{\"n\": {n}}}"), ..New::default() };
        self.edge.append((0..count).map(event).collect(), None).expect("an append");
    }

    pub fn digest(&self, stream: &str) -> String {
        self.edge.digest(Some(stream)).expect("a digest").iter().map(|byte| format!("{byte:02x}")).collect()
    }
}

/// Starts a node. Its daemon has its own runtime, which must be created outside of the test's runtime.
pub async fn start(directory: &Path, name: &'static str, configuration: String) -> Node {
    let directory = directory.to_owned();
    tokio::task::spawn_blocking(move || Node::start(&directory, name, &configuration)).await.expect("a node")
}

pub async fn stop<const N: usize>(nodes: [Node; N]) {
    tokio::task::spawn_blocking(move || nodes.into_iter().for_each(|node| node.daemon.stop())).await.expect("an end");
}

/// Waits until a PostgreSQL site and all nodes have the same events.
pub async fn until_same(session: &Session, nodes: &[&Node], when: &str) {
    let begun = Instant::now();
    let state = "SELECT gundb.site_clock(), gundb.digest('moves'), gundb.digest('gundb'), gundb.site_clock()";
    loop {
        // The site may have yet to create the stream's table, and more events may arrive at any time.
        if let Some([clock, theirs @ .., after]) =
            session.try_rows(state).await.unwrap_or_default().first().map(Vec::as_slice)
            && clock == after
        {
            let have_clock = || nodes.iter().all(|node| node.edge.clock().to_string() == *clock);
            let digests = || nodes.iter().map(|node| ["moves", "gundb"].map(|stream| node.digest(stream)));
            if let Some(digests) = have_clock().then(|| Vec::from_iter(digests())).filter(|_| have_clock()) {
                let theirs: Vec<String> = theirs.iter().map(|digest| digest.replace('-', "")).collect();
                return digests.iter().for_each(|digests| assert_eq!(digests[..], theirs, "{when}"));
            }
        }
        let states: Vec<_> = nodes.iter().map(|node| format!("{:?}", node.daemon.states().all())).collect();
        if begun.elapsed() >= PATIENCE {
            println!("{:?}", session.rows("SELECT * FROM gundb.peer_status").await);
            panic!("{when}: {states:#?}");
        }
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
}

pub fn free_port() -> u16 {
    std::net::TcpListener::bind("127.0.0.1:0").expect("a port").local_addr().expect("its number").port()
}

/// Creates a file with a token.
pub fn token(directory: &Path, name: &str) -> PathBuf {
    let token = directory.join(name.to_owned() + ".token");
    std::fs::write(&token, format!("the-token-of-the-{name}")).expect("a token");
    std::fs::set_permissions(&token, std::fs::Permissions::from_mode(0o600)).expect("its rights");
    token
}
