//! Turns a copy of a database into a site of its own.

use crate::catalog;
use crate::error::{Error, Result, state};
use crate::log::run;
use crate::pg::call::ret;
use crate::pg::spi::as_owner;
use crate::pg::yielding::again_after_deadlock;
use crate::pg::{advisory, boundary};
use crate::replication::keyring;
use crate::replication::{copy_detection, signatures};
use crate::sql_function;
use crate::state::change_log::{self, Change};
use crate::state::shared::Running;
use crate::state::transaction;
use gundb_core::SiteId;
use gundb_core::retention::Settings;
use gundb_replication::signatures::before_new_identity;
use gundb_trust::Keyring;
use gundb_trust::signatures::{has_secret, signing_key};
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
    advisory::lock_place()?;
    again_after_deadlock(catalog::lock_all_streams)?;
    let (_, before) = run::open()?;
    let site = run::random_site()?;
    leave_identity(SiteId(Uuid::from_bytes(site)), name, before.run)?;
    if catalog::Feature::Keys.is_installed() {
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
    copy_detection::take_over()?;
    catalog::delete_inbound_contacts()?;
    change_log::note(&[Change::EndOfRun])?;
    transaction::with(|t| t.ends_run = true);
    Ok(SiteId(Uuid::from_bytes(site)))
}

/// Names the new site, and signs the events of the old one, whose key this database is about to forget.
fn leave_identity(new: SiteId, name: &str, run: u64) -> Result<()> {
    // The name is an event of the old identity, since the new one does not append yet.
    if !catalog::Feature::Signatures.is_installed() {
        return catalog::name_site(&new, name);
    }
    let settings = keyring::read(|keys| Settings::read(keys.log()?))?;
    for stream in settings.closed_here() {
        let message = format!("the new site does not cut the history of \"{stream}\"");
        boundary::warning_with_hint(message, "If the old site is gone, call gundb.close_history again.")?;
    }
    for setting in settings.own().filter(|one| one.keep_ms.is_some()) {
        let message = format!("the new site has no retention of stream \"{}\"", setting.stream);
        boundary::warning_with_hint(message, "To go on dropping old events, call gundb.set_retention again.")?;
    }
    let has_key = keyring::read(has_secret)?;
    let has_written = keyring::read(|keys| Ok(keys.clock()?.iter().any(|head| head.lane.run().number() == run)))?;
    if has_key || has_written {
        catalog::name_site(&new, name)?;
    } else {
        // Nobody could sign that event.
        catalog::note_first_name(&new, name)?;
    }
    if has_written && !has_key {
        boundary::warning_with_hint(
            "this database has written events in the original's name, and cannot sign them",
            "Connect it to the original, and run gundb.take_back_events there with this site's new name.",
        )?;
    }
    let key = if has_key { keyring::decide(signing_key)? } else { None };
    signatures::write(keyring::read(|keys| before_new_identity(keys, key))?)
}
