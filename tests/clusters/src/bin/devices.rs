//! Many edge nodes in one process, for the benchmarks. `devices DIRECTORY URL COUNT` creates their stores and connects
//! them to a hub, from which they take only the stream `prices`. It prints `ready` when all are in sync.
//!
//! Each line `EVENTS PAUSE_MS` on standard input then makes every device append that many events to `sales`, with that
//! pause between them. It prints `written` when they have done so, and ends with its input.

use gundb_node::peers::config::Config;
use gundb_node::peers::daemon::Daemon;
use gundb_node::{Durability, Edge, New, Options};
use std::error::Error;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

type Result<T> = std::result::Result<T, Box<dyn Error>>;

/// Time in which a device must be in sync after it has connected.
const PATIENCE: Duration = Duration::from_secs(300);

fn main() -> Result<()> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let [directory, url, count] = arguments.as_slice() else { return Err("usage: devices DIRECTORY URL COUNT".into()) };
    let directory = Path::new(directory);
    // Each joins alone. Were all connected meanwhile, each would get the definitions of each new one in a delivery.
    let edges = (0..count.parse::<u32>()?).map(|number| join(directory, &format!("device-{number}"), url));
    let edges = edges.collect::<Result<Vec<_>>>()?;
    let connected = |edge: Arc<Edge>| connect(&edge, directory, url).map(|daemon| (edge, daemon));
    let devices = edges.into_iter().map(connected).collect::<Result<Vec<_>>>()?;
    devices.iter().try_for_each(|(_, daemon)| await_sync(daemon))?;
    println!("ready");
    for line in std::io::stdin().lines() {
        let line = line?;
        let (events, pause_ms) = line.split_once(' ').ok_or("expected EVENTS PAUSE_MS")?;
        write(&devices, events.parse()?, Duration::from_millis(pause_ms.parse()?))?;
        println!("written");
    }
    Ok(())
}

fn join(directory: &Path, name: &str, url: &str) -> Result<Arc<Edge>> {
    // All devices share one disk here, which is not what is measured.
    let options = Options { durability: Durability::Lazy, ..Options::default() };
    let edge = Arc::new(Edge::create(&directory.join(name), name, options)?);
    connect(&edge, directory, url)?.stop();
    Ok(edge)
}

fn connect(edge: &Arc<Edge>, directory: &Path, url: &str) -> Result<Daemon> {
    let mut daemon = Daemon::new(edge.clone(), Edge::limits())?;
    daemon.apply(Config::parse(&format!("[[peer]]\nname = 'hub'\nurl = '{url}'\npull = ['prices']"), directory)?)?;
    await_sync(&daemon)?;
    Ok(daemon)
}

fn await_sync(daemon: &Daemon) -> Result<()> {
    let until = Instant::now() + PATIENCE;
    loop {
        let hub = daemon.states().all().remove("hub").unwrap_or_default();
        if hub.synced {
            return Ok(());
        }
        if Instant::now() > until {
            return Err(format!("a device is not in sync: {:?}", hub.error.or(hub.waits)).into());
        }
        std::thread::sleep(Duration::from_millis(10));
    }
}

/// Lets each device append at its own random moment of each pause.
fn write(devices: &[(Arc<Edge>, Daemon)], events: u32, pause: Duration) -> Result<()> {
    let mut random = fastrand::Rng::with_seed(1);
    let mut moments: Vec<_> = devices.iter().map(|(edge, _)| (pause.mul_f64(random.f64()), edge)).collect();
    moments.sort_by_key(|(moment, _)| *moment);
    let start = Instant::now();
    for round in 0..events {
        for (moment, edge) in &moments {
            std::thread::sleep((start + pause * round + *moment).saturating_duration_since(Instant::now()));
            let (stream, kind, data) = ("sales".to_owned(), "Sold".to_owned(), r#"{"qty": 1}"#.to_owned());
            edge.append_one(New { stream, kind, data, ..New::default() })?;
        }
    }
    Ok(())
}
