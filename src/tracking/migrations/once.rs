//! `once`: a migration's change of data, which must not run again where its effect has arrived.
//!
//! The mark that it has run is an event in the transaction of the change, so the two arrive together.

use crate::error::{Error, Result, state};
use crate::pg::call::ret;
use crate::pg::spi::{self, Mode};
use crate::pg::{advisory, boundary, guc};
use crate::state::transaction;
use crate::tracking::capture::home;
use crate::{catalog, sql_function};
use gundb_core::definitions::MIGRATION_RUN;
use gundb_core::health::{Code, Problem};
use std::collections::BTreeMap;

/// Part of the name of the mark that ends the warning of a repeated migration.
const CHECKED: &str = ": checked ";

sql_function! {
    /// `once(name, statement)`
    fn gundb_once(call) {
        let name = call.required(call.text(0), "name")?;
        if name.is_empty() {
            return Err(Error::new(state::INVALID_PARAMETER, "the name of a migration must not be empty").into());
        }
        advisory::lock_name("gundb migrations", name)?;
        // Otherwise the effect could arrive between the look and the statement.
        let mut tables = catalog::tracked_tables()?;
        tables.sort_by_key(|(table, _)| table.to_u32());
        tables.iter().try_for_each(|(table, _)| advisory::lock_rows(*table, pgrx::pg_sys::ShareLock))?;
        if let Some(run) = catalog::table_definitions(name, &[MIGRATION_RUN])?.first() {
            let site = catalog::name_of_site(&run.site)?;
            boundary::notice(format!("migration \"{name}\" has already run at {site}, skipping"))?;
            return Ok(ret::bool(false));
        }
        transaction::with(|t| t.step.iter_mut().for_each(|step| step.statement.has_called_once = true));
        if let Some(statement) = call.text(1) {
            let _away = home::away();
            spi::connect_as_caller(|spi| spi.run_once(statement, Mode::Write).map(drop))?;
        } else {
            guc::set_for_transaction(home::AWAY, c"on");
        }
        catalog::define_for_table(MIGRATION_RUN, name, &serde_json::json!({ "name": name }))?;
        Ok(ret::bool(true))
    }
}

/// Returns a problem for each migration that has changed data more than once, until it is marked as checked.
pub fn problems() -> Result<Vec<Problem>> {
    let mut changing = BTreeMap::<_, Vec<_>>::new();
    for run in catalog::repeated_runs(MIGRATION_RUN)? {
        if run.streams.iter().try_fold(false, |any, stream| Result::Ok(any || is_in_use(stream)?))? {
            changing.entry(run.name.clone()).or_default().push(run);
        }
    }
    let mut found = Vec::new();
    for (name, runs) in changing.into_iter().filter(|(_, runs)| runs.len() > 1) {
        // With the count in its name, a check does not cover a run that arrives later.
        let check = format!("{name}{CHECKED}{}", runs[0].count);
        if !catalog::table_definitions(&check, &[MIGRATION_RUN])?.is_empty() {
            continue;
        }
        let sites = runs.iter().map(|run| catalog::name_of_site(&run.site)).collect::<Result<Vec<_>>>()?;
        let message = format!(
            "Migration \"{name}\" has changed data at {}, so its additions and inserted rows count more than once.",
            sites.join(" and at ")
        );
        let dot = catalog::quote_literal(&runs[runs.len() - 1].dot);
        let problem = Problem::warning(Code::MigrationRunTwice, message)
            .command("To see the changes of the last run:", format!("SELECT * FROM gundb.transaction_of({dot});"))
            .command(
                "At one site, correct what counts twice. Then run",
                format!("SELECT gundb.once({});", catalog::quote_literal(&check)),
            );
        found.push(problem.about(name));
    }
    Ok(found)
}

/// Returns false for the history of a table that this site does not track.
fn is_in_use(stream: &str) -> Result<bool> {
    Ok(catalog::tracked_at(stream)?.is_none()
        || catalog::table_tracked_by(stream)?.is_some()
        || !catalog::scoped_in(stream)?.is_empty())
}
