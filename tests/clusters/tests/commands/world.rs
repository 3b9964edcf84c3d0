//! A hub and its devices, with faked clocks and backups.

use super::Store;
use crate::retention::{SETTINGS, site};
use crate::scripted::until;
use gundb_clusters::machine::Machine;
use gundb_clusters::sites::url;
use gundb_clusters::{Cluster, Postgres, Session, Stop};
use std::sync::Arc;
use std::time::{Duration, Instant};
use tempfile::TempDir;

pub const SELL: &str = "INSERT INTO sales (type) SELECT 'Sold' FROM generate_series(1, 10)";

pub struct World {
    pub machine: Arc<Machine>,
    /// Its timers do not skip, or each wait of a command would take that much longer.
    pub devices: Machine,
    pub server: Cluster,
    pub hub: Session,
    directory: TempDir,
    hours: i64,
}

impl World {
    pub async fn new() -> World {
        let machine = Arc::new(Machine::new());
        let server = Cluster::on(machine.clone(), &Postgres::fifteen(), &SETTINGS);
        let hub = site(&server, "hub").await;
        hub.run("SELECT gundb.create_stream('sales'), gundb.create_stream('prices')").await;
        World {
            machine,
            devices: Machine::new(),
            server,
            hub,
            directory: TempDir::new().expect("a directory"),
            hours: 0,
        }
    }

    /// Returns a device that has joined with a role of its own.
    pub async fn enrol(&self, name: &str) -> String {
        let address = url(self.server.home(), "nobody", "hub").replace("nobody@", "");
        self.device(name, &["join", &self.hub.value(&format!("SELECT gundb.invite('{name}', '{address}')")).await]);
        name.to_owned()
    }

    /// Runs a command at a device, or at the database with this URL, and returns all that it prints.
    pub fn device(&self, name: &str, arguments: &[&str]) -> String {
        let is_database = name.starts_with("postgres");
        let at = if is_database { name.to_owned() } else { self.path(name) };
        let store = Store { at };
        let output = store.command(arguments).envs(self.devices.environment()).output().expect("it runs");
        String::from_utf8([output.stdout, output.stderr].concat()).expect("text")
    }

    pub fn path(&self, device: &str) -> String {
        self.directory.path().join(device).display().to_string()
    }

    pub fn sync(&self, name: &str) -> String {
        self.device(name, &["sync", "--once"])
    }

    /// Exports all events of a device. Returns the path of the bundle.
    pub fn export(&self, device: &str) -> String {
        let directory = self.path(&format!("{device}-bundles"));
        self.device(device, &["bundle", "export", &directory]);
        let bundle = std::fs::read_dir(directory).expect("a directory").flatten().next().expect("a bundle");
        bundle.path().display().to_string()
    }

    /// Repeats a command at a device until it prints this.
    pub async fn until_says(&self, name: &str, arguments: &[&str], part: &str) {
        let until = Instant::now() + Duration::from_secs(60);
        let mut said = self.device(name, arguments);
        while Instant::now() < until && !said.contains(part) {
            tokio::time::sleep(Duration::from_millis(100)).await;
            said = self.device(name, arguments);
        }
        has(said, part);
    }

    /// Returns the URL of an empty stick.
    pub fn stick(&self) -> String {
        let stick = self.directory.path().join("stick");
        std::fs::create_dir(&stick).expect("a directory");
        format!("file://{}", stick.display())
    }

    /// Runs a statement in a database, and returns its warnings.
    pub fn warnings(&self, database: &str, statement: &str) -> String {
        let output = self.server.client("psql").args(["-X", "-d", database, "-c", statement]).output().expect("psql");
        assert!(output.status.success(), "{output:?}");
        String::from_utf8(output.stderr).expect("text")
    }

    pub async fn pass(&mut self, days: i64) {
        self.pass_hours(days * 24).await;
    }

    pub async fn pass_hours(&mut self, hours: i64) {
        self.hours += hours;
        self.machine.set_clock(self.hours * 3_600);
        self.devices.set_clock(self.hours * 3_600);
        self.machine.skip_to(self.hours * 3_600);
        self.hub.run("SELECT pg_reload_conf()").await;
    }

    pub async fn back_up(&mut self) -> Cluster {
        self.server.stop(Stop::Fast);
        let backup = self.server.copy_stopped();
        self.server.launch();
        self.hub = self.server.connect("hub").await;
        backup
    }

    pub async fn put_back(&mut self, backup: Cluster) {
        self.server.stop(Stop::Fast);
        self.server.put_back(backup);
        self.server.launch();
        self.hub = self.server.connect("hub").await;
    }

    pub async fn restore(&mut self, backup: Cluster) {
        self.put_back(backup).await;
        until(&self.hub, "SELECT status = 'OK' FROM gundb.check_health('standing')").await;
    }

    pub async fn problem(&self, code: &str) -> String {
        let query = format!(
            "SELECT concat(string_agg(message, ' ') FILTER (WHERE code = '{code}'), chr(9), string_agg(message, ' '))
               FROM gundb.problem"
        );
        let both: String = self.hub.value(&query).await;
        let (found, all) = both.split_once('\t').unwrap();
        // A test that fails shows its output.
        println!("all problems of the hub: {all}");
        found.to_owned()
    }
}

#[track_caller]
pub fn has(text: String, part: &str) {
    assert!(text.contains(part), "{text:?} lacks {part:?}");
}
