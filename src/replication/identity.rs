//! Turns a copy of a database into a site of its own.

use crate::catalog;
use crate::error::{Error, Result, state};
use crate::log::run;
use crate::pg::call::ret;
use crate::pg::spi::as_owner;
use crate::replication::copy_detection;
use crate::sql_function;
use crate::state::change_log::{self, Change};
use crate::state::shared::Running;
use crate::state::transaction;
use crate::trust::keyring;
use gundb_core::SiteId;
use uuid::Uuid;

sql_function! {
    /// `new_identity(name)`
    fn gundb_new_identity(call) {
        let name = call.required(call.text(0), "name")?;
        catalog::check_site_name(name)?;
        if transaction::with(|t| t.has_written()) {
            return Err(Error::new(state::WRONG_STATE, "cannot change the site's identity in a transaction that has \
                                                       appended events")
                .hint("Run gundb.new_identity() in a separate transaction.")
                .into());
        }
        let site = as_owner(|| become_another(name))?;
        Ok(ret::uuid(site.0.as_bytes()))
    }
}

/// Draws the identity of the next run. The current run ends at commit, while the locks taken here still block all
/// appenders. Until then, and after a rollback, nothing has changed.
fn become_another(name: &str) -> Result<SiteId> {
    catalog::lock_all_streams()?;
    let (_, before) = run::open()?;
    let site = run::random_site()?;
    // Recorded under the old identity, since the new one does not append yet.
    catalog::name_site(&SiteId(Uuid::from_bytes(site)), name)?;
    if catalog::keeps_keys()? {
        keyring::decide(|keys| gundb_trust::new_identity(keys, SiteId(Uuid::from_bytes(site))))?;
    }
    let mut record = Running::default();
    record.site = site;
    record.run = run::random_run()?;
    record.previous = before.run;
    record.started = run::next_stamp()?;
    catalog::record_run(&record, None)?;
    // Definitions made by this database under its old identity remain valid.
    catalog::add_definers(&[SiteId(Uuid::from_bytes(before.site))])?;
    copy_detection::settle(true)?;
    catalog::delete_inbound_contacts()?;
    change_log::note(&[Change::EndOfRun])?;
    transaction::with(|t| t.ends_run = true);
    Ok(SiteId(Uuid::from_bytes(site)))
}
