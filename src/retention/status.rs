//! `gundb.retention`, and the health check of that name.

use crate::error::Result;
use crate::forget::log::Database;
use crate::forget::members;
use crate::log::run;
use crate::monitoring::{ensure_readable, sees_all};
use crate::pg::attempt::short_lock_timeout;
use crate::pg::call::ret;
use crate::{catalog, sql_function};
use gundb_core::health::Commands;
use gundb_core::retention::{self, Blocker, Plan, Settings};
use gundb_core::{SiteId, StreamId};
use std::collections::BTreeMap;

sql_function! {
    /// `retention_rows()`
    fn gundb_retention_rows(call) {
        let ((log, settings), rows, sees_all) = (open()?, call.rows(), sees_all()?);
        let ended = catalog::streams_with_window()?.into_iter().map(|name| (name, None));
        for (name, blocker) in BTreeMap::from_iter(ended.chain(blockers(&log, &settings)?)) {
            let (table, setting) = (log.table(StreamId::of_name(&name)), settings.of(&name));
            if sees_all || table.map_or(Ok(false), |table| catalog::has_privilege(table.table, "SELECT"))? {
                let member = member_name(blocker.as_ref())?.map(|(_, name)| name).unwrap_or_default();
                rows.push(&[
                    Some(ret::text(&name)),
                    setting.keep_ms.map(|keep_ms| ret::int8(keep_ms as i64)),
                    setting.keeper.map(|keeper| ret::text(&keeper.name)),
                    catalog::window(&name)?.map(ret::hlc),
                    blocker.map(|blocker| ret::text(&blocker.text(|_| member))),
                ]);
            }
        }
        Ok(rows.done())
    }
}

sql_function! {
    /// `judge_retention()`
    fn gundb_judge_retention(call) {
        let (log, settings) = open()?;
        let named = |(id, before)| (log.table(id).map_or_else(|| id.0.to_string(), |table| table.name.clone()), before);
        let gaps = Vec::from_iter(retention::gaps(&log, &settings)?.into_iter().map(named));
        let blockers = blockers(&log, &settings)?;
        let names = blockers.iter().filter_map(|(_, blocker)| member_name(blocker.as_ref()).transpose());
        let names = names.collect::<Result<BTreeMap<_, _>>>()?;
        let name_of = |site| names.get(&site).cloned().unwrap_or_default();
        let finding = retention::finding(&gaps, &blockers, name_of, &Commands::SQL);
        let texts = [Some(finding.status.name()), Some(finding.message.as_str()), finding.what_to_do.as_deref()];
        call.row(&texts.map(|text| text.map(ret::text)))
    }
}

fn open() -> Result<(Database, Settings)> {
    ensure_readable(&["definition", "own_run", "hole", "stream_window"])?;
    let log = Database::for_reading()?;
    Settings::read(&log).map(|settings| (log, settings))
}

/// Returns the streams with a retention, each with the reason why old events stay.
fn blockers(log: &Database, settings: &Settings) -> Result<Vec<(String, Option<Blocker>)>> {
    let retained = || settings.own().filter(|setting| setting.keep_ms.is_some()).map(|setting| &setting.stream);
    if retained().next().is_none() {
        return Ok(Vec::new());
    }
    let (_limited, members, now_ms) = (short_lock_timeout(), members::read(log)?, run::now_ms());
    let blocker =
        |name: &String| Ok((name.clone(), Plan::of(log, &members, settings, name, now_ms)?.blocker(log, now_ms)?));
    retained().map(blocker).collect()
}

fn member_name(blocker: Option<&Blocker>) -> Result<Option<(SiteId, String)>> {
    let Some(Blocker::Member(site)) = blocker else { return Ok(None) };
    Ok(Some((*site, catalog::name_of_site(site)?)))
}
