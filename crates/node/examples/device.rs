//! A device that joins a site, reports a reading, and checks its health.
//!
//!     cargo run -p gundb-node --no-default-features --example device -- DIRECTORY [CODE]

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use gundb_node::{Edge, Finding, JoinOptions, New, Options, Result, Status};

/// Returns the checks that need a look. The code is needed only until the device has joined.
pub fn run(directory: &Path, code: Option<&str>) -> Result<Vec<Finding>> {
    let edge = match code {
        Some(code) => Edge::join(directory, code, &JoinOptions::default())?,
        None => Arc::new(Edge::open(directory, Options::default())?),
    };
    edge.create_stream("readings", false)?;
    let data = r#"{"celsius": 4.5}"#.into();
    edge.append_one(New { stream: "readings".into(), kind: "Measured".into(), data, ..New::default() })?;
    // Without a line, the reading stays in the store, and goes with a later exchange.
    if let Err(error) = edge.sync_once(Duration::from_secs(30)) {
        eprintln!("{error}");
    }
    let mut findings = edge.check_health()?;
    findings.retain(|finding| finding.status != Status::Ok);
    Ok(findings)
}

#[allow(dead_code, reason = "a test calls run")]
fn main() -> Result<()> {
    let mut arguments = std::env::args().skip(1);
    let directory = arguments.next().unwrap_or_else(|| "device".into());
    for finding in run(directory.as_ref(), arguments.next().as_deref())? {
        println!("{}: {}", finding.check, finding.message);
    }
    Ok(())
}
