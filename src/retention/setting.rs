//! `set_retention`, `approve_deletion`, `close_history`, `accept_gap` and `retire_site`.
//!
//! Must hold: a setting changes under the lock that dropping holds, so nothing is dropped by an earlier one afterwards.

use crate::error::{Error, Result, state};
use crate::forget::log::DatabaseLog;
use crate::forget::members;
use crate::log::{clock_at, run};
use crate::pg::call::ret;
use crate::pg::{advisory, boundary, spi};
use crate::replication::keyring;
use crate::site::Site;
use crate::tracking::table;
use crate::tracking::table::part;
use crate::view::declare::own_stream;
use crate::{catalog, sql_function};
use gundb_core::log::Log;
use gundb_core::milliseconds::{DAY_MS, duration_text};
use gundb_core::retention::{Closing, KEEP_MS, RetentionError, Settings, is_group, short_keep_warning};
use gundb_core::stream_name::SYSTEM_STREAM;
use gundb_core::{StreamId, StreamName};
use gundb_site::retention::{self, NewSetting};
use gundb_site::{Backend, dropping};
use pgrx::pg_sys;
use std::collections::BTreeSet;
use uuid::Uuid;

sql_function! {
    /// `set_retention(stream, keep, kept_by, shrink_views)`
    fn gundb_set_retention(call) {
        let name = call.required(call.text(0), "stream")?;
        let keep_ms = call.arg(1).map(catalog::keep_ms).transpose()?;
        let (kept_by, shrinks_views) = (call.text(2).filter(|_| keep_ms.is_some()), call.bool(3) == Some(true));
        let is_here = lock(name)?;
        let subject = retention::subject(&Site, name)?;
        let keeper = kept_by.map(|kept_by| retention::find_keeper(&Site, name, kept_by, false)).transpose()?;
        Site.in_snapshot(|| retention::set(&mut Site, NewSetting { stream: name, keep_ms, keeper, shrinks_views }))?;
        if let Some(warning) = keep_ms.and_then(|keep_ms| short_keep_warning(name, keep_ms)) {
            let hint = "An interval without a unit means seconds. If this is a slip, call gundb.set_retention again.";
            boundary::warning_with_hint(warning, hint)?;
        }
        if !is_here && keep_ms.is_some() {
            boundary::notice(format!("stream \"{name}\" does not exist here; the retention applies once it does"))?;
        }
        tell_of_group(&subject).map(|()| call.void())
    }
}

sql_function! {
    /// `approve_deletion(stream)`
    fn gundb_approve_deletion(call) {
        let name = call.required(call.text(0), "stream")?;
        lock(name)?;
        let Some(events) = Site.in_snapshot(|| dropping::approve(&mut Site, name))? else {
            let hint = "gundb.retention lists the streams that have one.";
            return Err(Error::new(state::WRONG_STATE, format!("stream \"{name}\" has no retention")).hint(hint).into());
        };
        Ok(ret::int8(events.cast_signed()))
    }
}

sql_function! {
    /// `close_history(table, after)`
    fn gundb_close_history(call) {
        let table = pg_sys::Oid::from(call.required(call.arg(0), "table")?.value() as u32);
        let after_ms = call.arg(1).map(catalog::keep_ms).transpose()?;
        let Some(tracked) = table::find(table)? else { return Err(table::not_tracked(table)?.into()) };
        lock(&tracked.stream)?;
        let subject = tracked.scoping().map_or_else(|| tracked.stream.clone(), |it| format!("{}/*", it.group));
        if after_ms.is_some_and(|ms| !KEEP_MS.contains(&ms)) {
            return Err(Error::new(state::INVALID_PARAMETER, "after must be between one second and a hundred years").into());
        }
        if let Some(after) = after_ms.filter(|ms| *ms < DAY_MS).map(duration_text) {
            let message = format!("changes of \"{subject}\" become final after only {after}");
            let hint = "An interval without a unit means seconds. After the commit, older changes cannot be reverted.";
            boundary::warning_with_hint(message, hint)?;
        }
        keyring::read(|keys| {
            let log = keys.log()?;
            if tracked.is_divided() && Settings::read(log)?.closing(&members::read(log)?, &tracked.stream).is_some() {
                // The table has got its scopes since.
                close(log, &tracked.stream, None)?;
            }
            close(log, &subject, after_ms)
        })?;
        tell_of_group(&subject).map(|()| call.void())
    }
}

sql_function! {
    /// `accept_gap(stream)`
    fn gundb_accept_gap(call) {
        let name = call.required(call.text(0), "stream")?;
        lock(name)?;
        let Some(before) = Site.in_snapshot(|| retention::accept_gap(&mut Site, name))? else {
            let message = format!("no peer has reported dropped events that stream \"{name}\" lacks");
            let hint = "The check retention of gundb.health names the streams that lack any.";
            return Err(Error::new(state::WRONG_STATE, message).hint(hint).into());
        };
        if Site.in_snapshot(|| keeps_closed_history(name))? {
            boundary::warning_with_hint(
                format!("this site keeps events of \"{name}\" from before the gap, which orders to forget may have missed"),
                "Repeat here the orders that were given meanwhile, or set a retention, which drops those events.",
            )?;
        }
        Ok(ret::int8(clock_at::time_of(before)))
    }
}

/// Returns true if this site will keep events of a table that come before a gap. An order from a site that has dropped
/// them names only their carried row, and may have lost its key.
fn keeps_closed_history(name: &str) -> Result<bool> {
    let log = DatabaseLog::for_reading()?;
    let settings = gundb_core::retention::Settings::read(&log)?;
    for stream in retention::with_scopes(&Site, name)? {
        let holes = catalog::holes(Some(gundb_core::StreamId::of_name(&stream)))?;
        let is_kept = holes.iter().any(|hole| hole.first > 1) && settings.of(&stream).keep_ms.is_none();
        if is_kept && gundb_core::retention::is_tracked(&log, &stream)? {
            return Ok(true);
        }
    }
    Ok(false)
}

sql_function! {
    /// `retire_site(name)`
    fn gundb_retire_site(call) {
        let name = call.required(call.text(0), "name")?;
        let found = members::read(&DatabaseLog::for_reading()?)?.retirement(name, &catalog::sites_named(name)?, Uuid::nil());
        let retirement = found.map_err(|why| Error::new(state::INVALID_PARAMETER, why))?;
        for warning in if catalog::Feature::Retention.is_installed() { retention::only_held_by(&Site, name)? } else { Vec::new() } {
            boundary::warning_with_hint(warning, "Keep its disk, or a backup of it.")?;
        }
        catalog::append_definition(&retirement).map(|()| call.void())
    }
}

/// Names the tables that a call has covered, if its subject is a group.
fn tell_of_group(subject: &str) -> Result<()> {
    let tables = if is_group(subject) { catalog::scoped_in(subject)? } else { Vec::new() };
    if tables.is_empty() {
        return Ok(());
    }
    boundary::notice(format!("this covers all scopes \"{subject}\", with the tables {}", tables.join(", ")))
}

/// Checks that the caller may decide about a stream or a group, and keeps dropping away from it. Returns false if it
/// has not arrived. Its table will then belong to the extension's owner.
fn lock(name: &str) -> Result<bool> {
    if name == SYSTEM_STREAM {
        return Err(RetentionError::Definitions.into());
    }
    if !is_group(name) {
        name.parse::<StreamName>().map_err(|why| Error::new(state::INVALID_PARAMETER, why.to_string()))?;
    }
    spi::as_owner(|| spi::with_latest_snapshot(run::open))?;
    let subject = retention::subject(&Site, name)?;
    let mut names = BTreeSet::from_iter(retention::with_scopes(&Site, name)?);
    // The owner of a group's tables decides also about the scopes that have not arrived.
    names.extend(part::all_in(name)?.first().map(|part| part.stream.clone()));
    let mut here = spi::with_latest_snapshot(catalog::streams)?;
    here.retain(|table| names.contains(&table.name));
    if here.is_empty() && !catalog::may_own(catalog::extension()?.event)? {
        own_stream(name)?;
    }
    for table in &here {
        advisory::lock_contents(own_stream(&table.name)?, pg_sys::ExclusiveLock)?;
    }
    names.insert(subject);
    names.iter().try_for_each(|name| Site.lock_settings(name))?;
    Ok(here.iter().any(|table| table.name == name || is_group(name)))
}

fn close(log: &DatabaseLog, stream: &str, after_ms: Option<u64>) -> Result<()> {
    let former = Settings::read(log)?.closing(&members::read(log)?, stream).map(|(_, stated)| stated.dot.site);
    if let Some(former) = former.filter(|former| *former != log.site()) {
        let message =
            format!("this replaces the closing of \"{stream}\" by site \"{}\"", catalog::name_of_site(&former)?);
        let hint = "Cuts stop unless this site's definitions count at all others. To go back, call it there again.";
        boundary::warning_with_hint(message, hint)?;
    }
    let has_events = log.clock()?.origins().any(|(_, id)| id == StreamId::of_name(stream));
    catalog::append_definition(&Closing { stream: stream.to_owned(), after_ms, has_events }.event(Uuid::nil()))
}

/// Fails if this site is the keeper of a stream for another.
pub fn refuse_if_relied_on(stream: &str) -> Result<()> {
    keyring::read(|keys| {
        let settings = Settings::read(keys.log()?)?;
        if settings.is_empty() {
            return Ok(());
        }
        let members = members::read(keys.log()?)?;
        let Some((site, _)) = settings.dependants(&members, stream).next() else { return Ok(()) };
        let message =
            format!("site \"{}\" relies on this site to keep stream \"{stream}\"", catalog::name_of_site(&site)?);
        Err(Error::new(state::WRONG_STATE, message)
            .detail("This site may have the only copy of its old events.")
            .hint("End the retention there, or retire that site.")
            .into())
    })
}
