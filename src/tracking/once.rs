//! `once`: a migration's change of data, which must not run again where its effect has arrived.
//!
//! The mark that it has run is an event in the transaction of the change, so the two arrive together.

use crate::error::{Error, state};
use crate::pg::call::ret;
use crate::pg::spi::{self, Mode};
use crate::pg::{advisory, boundary, guc};
use crate::tracking::options::home;
use crate::{catalog, sql_function};

const MIGRATION_RUN: &str = "MigrationRun";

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
