//! Acknowledgements, retired sites, and their effect as people see it: `gundb.forgotten` and two health checks.

use crate::admin::{name_of_site, settings};
use crate::error::{Error, Result, state};
use crate::forget::log::Database;
use crate::log::run;
use crate::monitoring::{ensure_readable, sees_all};
use crate::pg::call::ret;
use crate::pg::datum;
use crate::{catalog, sql_function};
use gundb_core::SiteId;
use gundb_core::forget::{DAY_MS, Log, Situation, requests};
use gundb_core::health::{Commands, Finding, Status};
use gundb_core::members::{self, Members, Roll, Stability, Statement};
use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use uuid::Uuid;

/// Returns the time, the settings and the oldest open transaction.
pub fn situation() -> Result<Situation> {
    let (now_ms, forget_after_ms) = (run::now_ms(), settings::forget_after_ms());
    let open_since_ms = catalog::oldest_writer()?.map(|(since_ms, _)| since_ms);
    Ok(Situation { now_ms, forget_after_ms, open_since_ms, ..Situation::default() })
}

pub fn read(log: &Database) -> Result<Members> {
    ensure_readable(&["definition", "definer", "epoch", "epoch_block"])?;
    let retired = members::retired(log, catalog::is_definer)?;
    Members::read(log, Roll { retired, peers: catalog::peer_software()? })
}

/// Appends an acknowledgement.
pub fn acknowledge(statement: &Statement) -> Result<()> {
    catalog::append_definition(&statement.event(run::site()?, Uuid::nil()))
}

sql_function! {
    /// `acknowledge()`
    fn gundb_acknowledge(call) {
        let (writer, log) = (catalog::oldest_writer()?, Database::for_reading()?);
        let members = read(&log)?;
        if let Some((_, pid)) = writer.filter(|(since_ms, _)| *since_ms <= members.acknowledged_ms()) {
            let message = format!("cannot acknowledge while the transaction of process {pid} is open");
            return Err(Error::new(state::WRONG_STATE, message).into());
        }
        acknowledge(&members.statement(&log.records()?)).map(|()| call.void())
    }
}

sql_function! {
    /// `retire_site(name)`
    fn gundb_retire_site(call) {
        let name = call.required(call.text(0), "name")?;
        let found = read(&Database::for_reading()?)?.retirement(name, &catalog::sites_named(name)?, Uuid::nil());
        catalog::append_definition(&found.map_err(|why| Error::new(state::INVALID_PARAMETER, why))?)?;
        Ok(call.void())
    }
}

sql_function! {
    /// `forgotten_rows()`
    fn gundb_forgotten_rows(call) {
        ensure_readable(&["forget_order", "own_run"])?;
        let (rows, log, sees_all) = (call.rows(), Database::for_reading()?, sees_all()?);
        let requests = requests(log.records()?);
        if requests.is_empty() {
            return Ok(rows.done());
        }
        let (members, mut names) = (read(&log)?, BTreeMap::new());
        let mut name = |site: SiteId| -> Result<_> {
            Ok(Some(*match names.entry(site) {
                Entry::Occupied(entry) => entry.into_mut(),
                Entry::Vacant(entry) => entry.insert(ret::text(&name_of_site(&site)?)),
            }))
        };
        for request in &requests {
            let (first, Some(table)) = (&request.first, log.table(request.first.dot.stream)) else { continue };
            let is_owner = catalog::may_own(table.table)?;
            for (site, standing, acknowledged) in members.standings(request).filter(|_| is_owner || sees_all) {
                rows.push(&[
                    Some(ret::uuid(first.request.as_bytes())),
                    Some(ret::text(&table.name)),
                    first.key.as_deref().filter(|_| is_owner).map(ret::text),
                    Some(datum::text_array(&first.keep)),
                    Some(ret::hlc(first.hlc)),
                    name(first.dot.site)?,
                    name(site)?,
                    Some(ret::text(standing.state())),
                    standing.reason().as_deref().map(ret::text),
                    acknowledged.map(ret::hlc),
                ]);
            }
        }
        Ok(rows.done())
    }
}

sql_function! {
    /// `judge_members(name)`
    fn gundb_judge_members(call) {
        ensure_readable(&["forget_order", "own_run"])?;
        let log = Database::for_reading()?;
        let finding = if call.text(0) == Some("history") { history(&log)? } else { forgotten(&log)? };
        let texts = [Some(finding.status.name()), Some(finding.message.as_str()), finding.what_to_do.as_deref()];
        call.row(&texts.map(|text| text.map(ret::text)))
    }
}

fn history(log: &Database) -> Result<Finding> {
    let stability = read(log)?.stability(log)?;
    let writer = catalog::oldest_writer()?.filter(|(since_ms, _)| since_ms + DAY_MS < run::now_ms());
    if let Some((_, pid)) = writer.filter(|_| stability.is_some()) {
        let message = format!("This site cannot acknowledge: process {pid} has had a transaction open for over a day.");
        let advice = format!("End the transaction, or run SELECT pg_terminate_backend({pid});");
        return Ok(Finding::new("history", Status::Warning, message, &advice));
    }
    let name = stability.and_then(|stability| stability.held_up_by).map(|site| name_of_site(&site)).transpose()?;
    Ok(Stability::finding(stability, |_| name.clone().unwrap_or_default()))
}

fn forgotten(log: &Database) -> Result<Finding> {
    let requests = requests(log.records()?);
    if requests.is_empty() {
        return Ok(Finding::new("forgotten", Status::Ok, "No order to forget is open.".to_owned(), ""));
    }
    let members = read(log)?;
    let names = members.sites().map(|site| Ok((site, name_of_site(&site)?))).collect::<Result<BTreeMap<_, _>>>()?;
    Ok(members.finding(&requests, run::now_ms(), &Commands::SQL, |site| names.get(&site).cloned().unwrap_or_default()))
}
