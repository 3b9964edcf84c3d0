//! Peers behind PgBouncer.

use super::{PATIENCE, SELL, comes_to, site, sync};
use gundb_clusters::proxy::until;
use gundb_clusters::sites::url;
use gundb_clusters::{Cluster, Postgres, Session, daemon};
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};

struct Pool {
    process: Child,
    directory: PathBuf,
}

impl Pool {
    async fn start(server: &Cluster, mode: &str, size: u32) -> Pool {
        let directory = server.home().join(mode);
        gundb_clusters::postgres::run(gundb_clusters::postgres::as_server_user("mkdir").arg(&directory));
        let text = format!(
            "[databases]\nhub = host={} user=postgres\n[pgbouncer]\nunix_socket_dir = {}\nlisten_port = 5432\n\
             auth_type = any\npool_mode = {mode}\ndefault_pool_size = {size}\n",
            server.home().display(),
            directory.display()
        );
        std::fs::write(directory.join("ini"), text).unwrap();
        let user = rustix::process::geteuid().is_root().then_some("--user=postgres");
        let mut command = Command::new("/usr/sbin/pgbouncer");
        let process = command.args(user).arg(directory.join("ini")).stderr(Stdio::null()).spawn().unwrap();
        let pool = Pool { process, directory };
        until(PATIENCE, async || Session::connect(&pool.directory, 5432, "hub").await.is_ok(), || "PgBouncer").await;
        pool
    }

    fn url(&self) -> String {
        url(&self.directory, "postgres", "hub")
    }
}

impl Drop for Pool {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

#[tokio::test]
async fn transaction_pool_is_refused_for_a_peer_and_keeps_its_settings() {
    let server = Cluster::start(&Postgres::fifteen(), &[]);
    site(&server, "hub").await;
    let branch = site(&server, "branch").await;
    let pool = Pool::start(&server, "transaction", 1).await;
    let application = Session::connect(&pool.directory, 5432, "hub").await.unwrap();
    let state = "SELECT name || '=' || setting FROM pg_settings WHERE name <> 'application_name'
                  UNION ALL SELECT pg_listening_channels() UNION ALL SELECT name FROM pg_prepared_statements";
    let before = application.rows(state).await;
    branch.run(&format!("SELECT gundb.add_peer('hub', '{}')", pool.url())).await;
    comes_to(&branch, "SELECT count(*) FROM gundb.peer_status WHERE last_error ~ 'pool in transaction mode'", "1")
        .await;
    for command in [&["append", "sales", "Sold"][..], &["status"], &["read", "sales"]] {
        assert!(daemon::output(&pool.url(), command).status.success(), "{command:?}");
    }
    assert_eq!(application.rows(state).await, before);
    assert_eq!(application.number("SELECT count(*) FROM sales").await, 1);
}

#[tokio::test]
async fn session_pool_carries_a_peer_and_tells_when_it_has_left() {
    let server = Cluster::start(&Postgres::fifteen(), &[]);
    let hub = site(&server, "hub").await;
    let branch = site(&server, "branch").await;
    let pool = Pool::start(&server, "session", 1).await;
    branch.run(&format!("SELECT gundb.add_peer('hub', '{}')", pool.url())).await;
    sync(&branch).await;
    hub.run(SELL).await;
    comes_to(&branch, "SELECT count(*) FROM sales", "1").await;
    branch.run("SELECT gundb.pause_peer('hub')").await;
    comes_to(&hub, "SELECT state FROM gundb.peer_status", "gone").await;
}
