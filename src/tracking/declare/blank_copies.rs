//! Blank copies: tables that have the trigger, while this site has declared no layout for them. `pg_dump --schema-only`
//! makes such tables. They are no members of a shared table, and own no keys.
//!
//! Must hold: a site writes no event of a row without having declared an origin. Other sites would take it for the
//! event of an edge node, and let it replace their row of that key.

use crate::catalog;
use crate::error::{Error, Result, state};
use crate::log::run;
use crate::pg::scan::Visibility;
use crate::pg::spi;
use crate::state::stream;
use crate::tracking::migrations::first_values;
use crate::tracking::table::Tracked;
use crate::tracking::table::declarations::own_sites;
use crate::view::build::clock_of;
use crate::view::online_build::with_stream;
use gundb_core::SiteId;

/// Returns another site that tracks the table, if this site's table is blank and has yet to join it.
pub fn awaited_site(tracked: &Tracked) -> Result<Option<SiteId>> {
    if !tracked.is_blank() || !catalog::Feature::SharedTables.is_installed() {
        return Ok(None);
    }
    let site = catalog::tracked_at(&tracked.stream)?;
    Ok(if site.is_some() && !has_own_events(tracked)? { site } else { None })
}

/// Returns true if the table's history has events of this site.
pub fn has_own_events(tracked: &Tracked) -> Result<bool> {
    has_written(&tracked.stream)
}

pub fn has_written(stream: &str) -> Result<bool> {
    let Some(history) = stream::table_by_name(stream)? else { return Ok(false) };
    let clock = with_stream(history, |_, stream| clock_of(stream, Visibility::Latest))?;
    let own = own_sites()?;
    Ok(clock.iter().any(|head| own.contains(&head.site)))
}

/// Runs when a row is changed. Makes a blank copy a table of this site's own, unless it has to join another's.
pub fn before_write(tracked: &Tracked) -> Result<()> {
    if !tracked.is_blank() || !catalog::Feature::SharedTables.is_installed() {
        return Ok(());
    }
    if let Some(site) = awaited_site(tracked)? {
        let (label, site) = (catalog::quoted_table(tracked.table)?, catalog::name_of_site(&site)?);
        return Err(Error::new(state::SERIALIZATION, format!("table {label} has not joined the table of {site} yet"))
            .hint("Run the transaction again. If that keeps failing, gundb.health says why.")
            .into());
    }
    make_own(tracked)
}

/// Declares this site as the origin of a blank copy.
pub fn make_own(tracked: &Tracked) -> Result<()> {
    tracked.stream_table()?;
    if !has_own_events(tracked)? {
        release_dumped_bounds(tracked)?;
    }
    catalog::declare_stream(&tracked.stream, false)?;
    first_values::publish(tracked, run::site()?, first_values::Proposals::new())?;
    let tracked = first_values::reread(tracked)?;
    first_values::mark_fresh(&tracked, tracked.all_columns())
}

/// Lifts the bounds of the table's sequences, which are those of the dumped site's block of keys.
fn release_dumped_bounds(tracked: &Tracked) -> Result<()> {
    spi::as_table_owner(tracked.table, || {
        for sequence in catalog::sequences_of(tracked.table)? {
            let is_bounded = sequence.bounds.first != 1 || sequence.bounds.last < sequence.type_max;
            if is_bounded && catalog::may_own(sequence.oid)? {
                sequence.release()?;
            }
        }
        Ok(())
    })
}
