//! The scopes that a site holds: their links, and their problems. Neither costs more for more tables.

use crate::catalog::{self, LinkFilters};
use crate::error::Result;
use crate::pg::call::ret;
use crate::pg::datum;
use crate::pg::scan::Visibility;
use crate::sql_function;
use crate::tracking::schema::drift::list;
use crate::tracking::scopes::streams::{hub_of, is_hub};
use crate::tracking::scopes::upstream::Upstream;
use crate::tracking::table::{self, Tracked};
use crate::view::build::clock_of;
use crate::view::online_build::with_stream;
use gundb_core::health::{Code, Problem};
use gundb_core::{Clock, quantity};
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

/// Returns the problems of the scopes of a table's group.
pub fn problems(tracked: &Tracked) -> Result<Vec<Problem>> {
    if is_hub(tracked)? {
        return Ok(Vec::new());
    }
    let upstream = Upstream::toward(hub_of(tracked)?)?;
    let (links, peer) = (&upstream.links, upstream.noun());
    let (mut found, mut stale) = (Vec::new(), Vec::new());
    for part in if links.is_empty() { Vec::new() } else { tracked.parts()? } {
        let name = part.stream_name();
        stale.extend((!links.iter().any(|link| link.brings(name))).then(|| name.to_owned()));
        if !links.iter().any(|link| link.sends(name)) {
            let count = upstream.count_unsent(part.stream_table()?, &held(&part)?)?;
            let message = format!("Scope {name} has {} that no {peer} takes.", quantity(count, "change"));
            let problem = Problem::warning(Code::ChangesUnsent, message).about(name).figure("changes", count);
            found.extend((count > 0).then(|| problem.advise("Let a peer take it again, or revert these changes.")));
        }
    }
    found.extend(stale.first().map(|first| {
        let message = format!("No {peer} sends {}, so those rows are not updated here.", list(&stale));
        let drop = format!("SELECT gundb.drop_stream({});", catalog::quote_literal(first));
        Problem::warning(Code::ScopeNotSent, message)
            .about_all(&stale)
            .command("Have that granted, or remove each by", drop)
    }));
    Ok(found)
}

/// Returns the problem of events in the own stream of a table with scopes. `held` is its clock.
pub fn bypass(label: &str, held: &Clock) -> Result<Option<Problem>> {
    let Some(head) = held.iter().next() else { return Ok(None) };
    let site = catalog::name_of_site(&head.site)?;
    let message = format!("Site {site} has written table {label} without its scopes. No table shows that.");
    let advice = "Update gundb there. A device must append to GROUP/VALUE, with keys TABLE/KEY.";
    Ok(Some(Problem::critical(Code::ScopesBypassed, message).advise(advice)))
}
