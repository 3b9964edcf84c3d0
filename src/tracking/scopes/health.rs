//! The scopes that a site holds: their links, and their problems. Neither costs more for more tables.

use crate::catalog::{self, LinkFilters};
use crate::error::Result;
use crate::pg::call::ret;
use crate::pg::datum;
use crate::pg::scan::Visibility;
use crate::tracking::scopes::streams::is_hub;
use crate::tracking::table::{self, Tracked};
use crate::view::build::clock_of;
use crate::view::online_build::with_stream;
use crate::{settings, sql_function};
use gundb_core::Clock;
use gundb_core::health::{Code, Problem};
use gundb_core::stream_name::group_of;
use std::collections::BTreeMap;
use std::rc::Rc;

sql_function! {
    /// `scope_states()`
    fn gundb_scope_states(call) {
        let (rows, links, mut groups) = (call.rows(), catalog::link_filters()?, BTreeMap::<_, Vec<Rc<Tracked>>>::new());
        for (table, _) in catalog::tracked_tables()? {
            let Some(tracked) = table::find(table)? else { continue };
            if let Some(scoping) = tracked.scoping() {
                groups.entry(scoping.group.clone()).or_default().push(Rc::clone(&tracked));
            }
        }
        for tables in groups.values() {
            let mut labels = tables.iter().map(|one| catalog::quoted_table(one.table)).collect::<Result<Vec<_>>>()?;
            labels.sort();
            for part in tables[0].parts()? {
                let name = part.stream_name();
                let peers = |test: fn(&LinkFilters, &str) -> bool| {
                    datum::text_array(&Vec::from_iter(links.iter().filter(|it| test(it, name)).map(|it| it.peer.clone())))
                };
                let events = ret::int8(held(&part)?.iter().map(|head| head.seq.cast_signed()).sum());
                let row = [ret::text(name), datum::text_array(&labels), events, peers(LinkFilters::sends), peers(LinkFilters::brings)];
                rows.push(&row.map(Some));
            }
        }
        Ok(rows.done())
    }
}

fn held(part: &Tracked) -> Result<Clock> {
    with_stream(part.stream_table()?, |_, stream| clock_of(stream, Visibility::Snapshot))
}

/// Returns the problem of a group with more scopes than are accepted, at its hub.
pub fn problems(tracked: &Tracked) -> Result<Option<Problem>> {
    let Some(group) = tracked.scoping().map(|scoping| &scoping.group) else { return Ok(None) };
    let (streams, accepted) = (catalog::current_streams()?, settings::scopes_max());
    let count = streams.iter().filter(|stream| group_of(&stream.name) == Some(group)).count() as u64;
    if count <= accepted || !is_hub(tracked)? {
        return Ok(None);
    }
    let message = format!(
        "Group {group} has {count} scopes, but gundb.scopes_max is {accepted}. Each takes tables, locks and lanes."
    );
    let more = (count * 5 / 4).next_multiple_of(100);
    let accept = format!("ALTER SYSTEM SET gundb.scopes_max = {more};");
    let problem = Problem::warning(Code::ScopesTooMany, message).about(group).figure("scopes", count);
    let problem = problem.advise("Check that the scope column names places, such as shops, and not persons.");
    Ok(Some(problem.command("To accept so many, run", accept).command("Then run", "SELECT pg_reload_conf();")))
}

/// Returns the problem of events in the own stream of a table with scopes. `held` is its clock.
pub fn bypass(label: &str, held: &Clock) -> Result<Option<Problem>> {
    let Some(head) = held.iter().next() else { return Ok(None) };
    let site = catalog::name_of_site(&head.site)?;
    let message = format!("Site {site} has written table {label} without its scopes. No table shows that.");
    let advice = "Update gundb there. A device must append to GROUP/VALUE, with keys TABLE/KEY.";
    Ok(Some(Problem::critical(Code::ScopesBypassed, message).advise(advice)))
}
