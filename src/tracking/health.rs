//! The problems of tracked tables that `gundb.health` shows.

use crate::error::Result;
use crate::pg::call::ret;
use crate::pg::scan::Visibility;
use crate::pg::spi;
use crate::tracking::declarations::own_sites;
use crate::tracking::histories::{Histories, with_histories};
use crate::tracking::table::{self, Tracked};
use crate::tracking::{blank, clashes, first, reach, refusal, stage};
use crate::view::build::clock_of;
use crate::{catalog, sql_function};
use gundb_core::SiteId;
use gundb_core::quantity;
use pgrx::pg_sys;
use std::collections::BTreeSet;

sql_function! {
    /// `table_problems()`
    fn gundb_table_problems(call) {
        let rows = call.rows();
        let mut report = |status: &str, message: String, remedy: String| {
            rows.push(&[Some(ret::text(status)), Some(ret::text(&message)), Some(ret::text(&remedy))]);
        };
        let own = own_sites()?;
        for (table, _) in catalog::tracked_tables()? {
            // SAFETY: conditional, so it never waits.
            if !unsafe { pg_sys::ConditionalLockRelationOid(table, pg_sys::AccessShareLock as i32) } {
                let message = format!("Table {} is locked and cannot be checked now.", catalog::quoted_table(table)?);
                report("UNKNOWN", message, "Try again.".to_owned());
            } else if let Some(tracked) = table::find(table)? {
                spi::as_table_owner(table, || {
                    with_histories(&tracked, Visibility::Snapshot, |histories| problems(histories, &own, &mut report))
                })?;
            }
        }
        crate::tracking::schema::drift::problems(&mut report)?;
        Ok(rows.done())
    }
}

/// Reports the status, message and remedy of each problem of a table.
fn problems(
    histories: &Histories,
    own: &BTreeSet<SiteId>,
    report: &mut impl FnMut(&str, String, String),
) -> Result<()> {
    let tracked = histories.tracked;
    let label = catalog::quoted_table(tracked.table)?;
    let literal = catalog::quote_literal(&label);
    let clock = clock_of(histories.stream, Visibility::Snapshot)?;
    if let Some(failure) = catalog::table_failure(tracked.table)? {
        let remedy = "Remove the cause of that error. The worker tries again every second.";
        report("CRITICAL", format!("The worker cannot maintain table {label}: {failure}."), remedy.to_owned());
    }
    if let Some(site) = catalog::tracked_at(&tracked.stream)?.filter(|_| tracked.is_blank()) {
        return blank_problem(tracked, &catalog::name_of_site(&site)?, report);
    }
    column_problems(tracked, report)?;
    if tracked.declarations.last_choices(tracked.declarations.origin, true) != tracked.declarations.choices() {
        let message = format!("A site whose definitions do not count here sums or excludes other columns of {label}.");
        report("WARNING", message, "Call gundb.track_table_with() with the same choice at both sites.".to_owned());
    }
    if let Some(head) = clock.iter().find(|head| histories.is_apart(&head.site)) {
        let (other, origin) = (catalog::name_of_site(&head.site)?, tracked.declarations.origin);
        let is_first = origin.is_some() && tracked.declarations.origins().next() == origin;
        let place = if is_first { format!("At {other}") } else { "Here".to_owned() };
        let message =
            format!("Table {label} was begun separately here and at {other}, so neither shows the other's rows.");
        report("CRITICAL", message, format!("{place}, and nowhere else, run SELECT gundb.track_table({literal});"));
    }
    if let Some((why, remedy)) = refusal::objection(tracked.table, &catalog::trackable(tracked.table)?, &label)? {
        let remedy = remedy.unwrap_or_else(|| format!("SELECT gundb.untrack_table({literal});"));
        report("CRITICAL", format!("Table {label} is no longer fit to be tracked: {why}."), remedy);
    }
    clashes::problems(histories, report)?;
    reach::problems(tracked, &clock, report)?;
    let had = tracked.dropped_properties().chain(tracked.properties.values().map(|(_, property)| property));
    let (had, others) = (had.collect::<Vec<_>>(), tracked.declarations.layouts_of_others(tracked.declarations.origin)?);
    for (name, own) in tracked.properties.values() {
        let is_swapped = |other: &String| other != own && tracked.properties.values().any(|(_, here)| here == other);
        if let Some((site, _)) = others.iter().find(|(_, layout)| layout.columns.get(name).is_some_and(is_swapped)) {
            let message = format!(
                "Column \"{name}\" of {label} is another column than the one of that name at {}.",
                catalog::name_of_site(site)?
            );
            report("WARNING", message, "Run the migration that renames these columns where it is missing.".to_owned());
        }
        let is_newer = |property: &String| !had.contains(&property);
        if let Some((site, _)) = others.iter().find(|(_, layout)| layout.columns.get(name).is_some_and(is_newer)) {
            let message = format!(
                "Column \"{name}\" of {label} was replaced at {}, so its values are not shared.",
                catalog::name_of_site(site)?
            );
            let remedy = "Run the missing migration here. If there is none, rename the column, add it again, and copy \
                          the values that you want to keep.";
            report("WARNING", message, remedy.to_owned());
        }
    }
    for sequence in catalog::sequences_of(tracked.table)? {
        if !catalog::may_own(sequence.oid)? {
            let message =
                format!("Sequence {} has another owner than {label}, so sites cannot divide its keys.", sequence.label);
            let status = if others.is_empty() { "OK" } else { "CRITICAL" };
            report(status, message, format!("ALTER SEQUENCE {} OWNER TO the owner of the table.", sequence.label));
        } else if sequence.is_used_up()? {
            let message = format!("Sequence {} has no keys, so inserts into {label} fail.", sequence.label);
            let remedy = format!(
                "Exchange events in both directions with a site that tracks the table; it gives keys by itself. If no \
                 site has any (gundb.key_block), make column and sequence bigint at all sites. If the sequence is new, \
                 migrate the site that began the table; if that site is gone, run SELECT gundb.track_table({literal}); \
                 at one other."
            );
            report("CRITICAL", message, remedy);
        }
    }
    let others = tracked.declarations.layouts(tracked.declarations.origin).map(|(site, _)| *site);
    if catalog::has_peered()? || others.chain(clock.iter().map(|head| head.site)).any(|site| !own.contains(&site)) {
        let list = format!("SELECT * FROM gundb.orphans({literal});");
        match catalog::count_orphans(tracked.table)? {
            Some(0) => {}
            Some(count) => report(
                "WARNING",
                format!(
                    "A foreign key of {label} is broken in {}, so a dump cannot restore it.",
                    quantity(count, "row")
                ),
                format!("Revert the delete of the parent, or change or forget the rows that this lists: {list}"),
            ),
            None => report("OK", format!("Table {label} is too large to look for orphans here."), list),
        }
    }
    Ok(())
}

/// Reports a table that has not joined the table of another site.
fn blank_problem(tracked: &Tracked, other: &str, report: &mut impl FnMut(&str, String, String)) -> Result<()> {
    let label = catalog::quoted_table(tracked.table)?;
    let literal = catalog::quote_literal(&label);
    let waits = format!("Table {label} cannot be written, since it has not joined the table of {other} yet.");
    if blank::has_own_events(tracked)? {
        let message = format!(
            "Table {label} was written here without having joined the table of {other}. Its rows may have replaced rows \
             with the same keys at the other sites."
        );
        let remedy = format!(
            "Give new keys to the rows that you want to keep here. Then bring back the others' rows everywhere: SELECT \
             gundb.track_table_with({literal}, theirs => true);"
        );
        report("CRITICAL", message, remedy);
    } else if let Some(doubt) = stage::doubt_of(tracked)? {
        report("CRITICAL", format!("{waits} {doubt}"), stage::remedy(&label));
    } else {
        report(
            "WARNING",
            waits,
            format!("The worker joins an empty table. Else run SELECT gundb.track_table({literal});"),
        );
    }
    Ok(())
}

/// Reports columns whose rows may differ between sites, although the sites have the same events.
fn column_problems(tracked: &Tracked, report: &mut impl FnMut(&str, String, String)) -> Result<()> {
    let label = catalog::quoted_table(tracked.table)?;
    let literal = catalog::quote_literal(&label);
    let layouts = tracked.declarations.shared_layouts();
    for column in tracked.columns.iter().filter(|column| column.first.is_some()) {
        for site in layouts.disputants(&column.property, &tracked.declarations.definers) {
            let message = format!(
                "Column \"{}\" of {label} has another first value at {}, whose definitions do not count here.",
                column.name,
                catalog::name_of_site(&site)?
            );
            let remedy = "Add the column at a site whose definitions count at both, or let one of the two take the other's \
                          by accept => 'any'.";
            report("WARNING", message, remedy.to_owned());
        }
    }
    for column in first::stale(tracked) {
        let message =
            format!("Column \"{}\" of {label} is being written again, as the other sites have it.", column.name);
        report("WARNING", message, format!("Wait for the worker, or run SELECT gundb.retry_pending({literal});"));
    }
    for (column, site) in first::undecided(tracked) {
        let message = format!(
            "Column \"{}\" of {label} has no agreed value for the rows that were written without it.",
            column.name
        );
        report(
            "WARNING",
            message,
            format!("At {}, run SELECT gundb.track_table({literal});", catalog::name_of_site(&site)?),
        );
    }
    Ok(())
}
