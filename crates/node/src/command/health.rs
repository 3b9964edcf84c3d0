//! `gundb health`, `sites --status`

use gundb_core::health::{Finding, Status};
use gundb_core::report::SiteStatus;
use gundb_core::timestamp::Micros;
use serde_json::json;

use crate::command::{Context, peer};
use crate::error::{Error, Kind, Result};
use crate::site::{PeerStatus, health_row};

#[derive(Debug, clap::Args)]
pub struct Health {}

impl Health {
    pub fn run(self, context: &mut Context) -> Result<()> {
        let site = context.read()?;
        let findings = site.health(&edge_peers(context)?)?;
        if context.out.is_json() {
            findings.iter().try_for_each(|finding| context.out.line(health_row(finding)))?;
        } else {
            let row =
                |one: &Finding| vec![json!(one.check), json!(one.status), json!(one.message), json!(one.what_to_do)];
            context
                .out
                .table(&["check", "status", "message", "what_to_do"], &Vec::from_iter(findings.iter().map(row)))?;
        }
        context.out.flush()?;
        let failed = findings.iter().filter(|finding| finding.status != Status::Ok);
        let failed: Vec<&str> = failed.map(|finding| finding.check.as_str()).collect();
        if failed.is_empty() {
            return Ok(());
        }
        Err(Error::new(Kind::Differs, format!("checks that need a look: {}", failed.join(", "))))
    }
}

/// Prints the rows of `gundb.site_status`.
pub fn site_states(context: &mut Context) -> Result<()> {
    let time = |ms: Option<u64>| {
        Micros::new(i64::try_from(ms? / 1_000).ok()?.checked_mul(1_000_000)?).map(|time| time.to_string())
    };
    let row = |site: SiteStatus| {
        [
            ("name", json!(site.name)),
            ("status", json!(site.status.name())),
            ("state", json!(site.state)),
            ("through", json!(site.through)),
            ("since", json!(time(site.since_ms))),
            ("last_contact", json!(time(site.contact_ms))),
            ("reported", json!(time(site.reported_ms))),
            ("lacks", json!(site.lacks)),
            ("software", json!(site.software)),
            ("disk_free", json!(site.disk_free)),
            ("reason", json!(site.reason)),
            ("problems", json!(site.problems)),
        ]
    };
    let sites = context.read()?.site_states(&edge_peers(context)?)?;
    let (columns, rows): (Vec<Vec<_>>, Vec<Vec<_>>) =
        sites.into_iter().map(|site| row(site).into_iter().unzip()).unzip();
    context.out.table(columns.first().map_or(&[], Vec::as_slice), &rows)
}

/// Returns the peers of an edge store. A database knows its own.
fn edge_peers(context: &mut Context) -> Result<Vec<PeerStatus>> {
    Ok(if context.url().is_some() { Vec::new() } else { PeerStatus::all(&peer::listed(context)?) })
}
