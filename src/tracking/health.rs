//! The health check `tables`: the problems of tracked tables.

use crate::error::Result;
use crate::monitoring::may_quote;
use crate::pg::call::ret;
use crate::pg::scan::Visibility;
use crate::pg::{partition, spi};
use crate::replication::delivery;
use crate::state::stream;
use crate::tracking::conflicts::{loss_problems, open_clashes, orphans};
use crate::tracking::declare::options::health::Findings;
use crate::tracking::declare::{blank_copies, joining_columns, refusal};
use crate::tracking::keys::own_keys;
use crate::tracking::migrations::{first_values, follower_hints, once};
use crate::tracking::partitions::hidden;
use crate::tracking::past::histories::{Histories, contested_parts, each_history, with_histories};
use crate::tracking::scopes;
use crate::tracking::table::declarations::own_sites;
use crate::tracking::table::{self, Part, Tracked};
use crate::view::build::clock_of;
use crate::{catalog, sql_function};
use gundb_core::SiteId;
use gundb_core::health::{Check, Code, Finding, Problem, Status};
use gundb_core::tracked::Loss;
use pgrx::pg_sys;
use std::collections::{BTreeMap, BTreeSet};

sql_function! {
    /// `table_problems()`
    fn gundb_table_problems(call) {
        let rows = call.rows();
        for problem in all_problems()? {
            rows.push(&[problem.status.name(), &problem.message, &problem.advice()].map(|text| Some(ret::text(text))));
        }
        Ok(rows.done())
    }
}

/// Runs the check.
pub fn check() -> Result<Finding> {
    let mut problems = all_problems()?;
    problems.sort_by(|a, b| a.message.cmp(&b.message));
    Ok(Finding::of(Check::Tables, problems, "No tracked table has a problem."))
}

fn all_problems() -> Result<Vec<Problem>> {
    let own = own_sites()?;
    let (mut all, mut of_options, mut groups) = (Vec::new(), Findings::default(), BTreeMap::<_, Vec<_>>::new());
    for (table, name) in catalog::tracked_tables()? {
        let mut found = Vec::new();
        if !partition::tree(table)?.into_iter().all(|one| partition::try_lock(one, pg_sys::AccessShareLock)) {
            let label = catalog::quoted_table(table)?;
            found.push(Problem::locked(format!("Table {label} is locked and cannot be checked now.")));
        } else if stream::table_by_name(&name)?.is_none() {
            found.push(missing_history(table, &name)?);
        } else if let Some(tracked) = table::find(table)? {
            found.extend(failure(table)?);
            spi::as_table_owner(table, || {
                with_histories(&tracked.with_part(Part::Own), Visibility::Snapshot, |histories| {
                    problems(&tracked, histories, &own, &mut of_options, &mut found)
                })
            })?;
            if let Some(scoping) = tracked.declarations.declared_scoping() {
                groups.entry(scoping.group.clone()).or_default().push(tracked);
            }
        }
        for problem in found {
            all.push(problem.about(catalog::quoted_table(table)?));
        }
    }
    for (group, mut tables) in groups {
        tables.sort_by(|a, b| a.stream.cmp(&b.stream));
        all.extend(scopes::gain::health::problems(&group, &tables)?);
        all.extend(tables.iter().find(|it| it.is_divided()).map_or(Ok(None), |it| scopes::health::problems(it))?);
    }
    all.extend(loss_problems::all(|loss| matches!(loss, Loss::ToDroppedColumn(_)))?);
    all.extend(delivery::problems()?);
    all.extend(once::problems()?);
    all.extend(of_options.finish()?);
    crate::tracking::declare::schema::drift::problems(&mut all)?;
    Ok(all)
}

fn missing_history(table: pg_sys::Oid, stream: &str) -> Result<Problem> {
    let label = catalog::quoted_table(table)?;
    let message = format!("Table {label} cannot be written, since this site lacks its stream {stream}.");
    Ok(Problem::critical(Code::TableFailing, message)
        .advise("If another site has the stream, let it pass the filters.")
        .command("To keep the table local, run", call("untrack_table", &label)))
}

/// Returns the problem of a table that the worker cannot maintain.
fn failure(table: pg_sys::Oid) -> Result<Option<Problem>> {
    let Some(error) = catalog::table_failure(table)? else { return Ok(None) };
    let error = if may_quote(table)? { &error } else { "the error may quote values, so it needs SELECT on the table" };
    let message = format!("The worker cannot maintain table {}: {error}.", catalog::quoted_table(table)?);
    let advice = "Remove the cause of that error. The worker tries again every second.";
    Ok(Some(Problem::critical(Code::TableFailing, message).advise(advice)))
}

/// Adds the other problems of a table, given its own stream.
fn problems(
    tracked: &Tracked,
    histories: &Histories,
    own: &BTreeSet<SiteId>,
    of_options: &mut Findings,
    found: &mut Vec<Problem>,
) -> Result<()> {
    let label = catalog::quoted_table(tracked.table)?;
    let clock = clock_of(histories.stream, Visibility::Snapshot)?;
    if let Some(site) = catalog::tracked_at(&tracked.stream)?.filter(|_| tracked.is_blank()) {
        found.push(blank_problem(tracked, &label, &catalog::name_of_site(&site)?)?);
        return Ok(());
    }
    first_value_problems(tracked, &label, found)?;
    if tracked.declarations.last_choices(tracked.declarations.origin, true) != tracked.declarations.choices() {
        let message = format!("A site whose definitions do not count here sums or excludes other columns of {label}.");
        let problem = Problem::warning(Code::TableChoicesDiffer, message);
        found.push(problem.advise("Call gundb.track_table_with() with the same choice at both sites."));
    }
    let mut apart = Vec::from_iter(clock.iter().filter(|head| histories.is_apart(&head.site)));
    if !apart.is_empty() && !tracked.is_blank() {
        let retired = crate::replication::keyring::read(gundb_trust::Keyring::retired)?;
        if let Some(head) = apart.extract_if(.., |head| retired.contains(&head.site)).last() {
            let other = catalog::name_of_site(&head.site)?;
            found.push(Problem::note(format!(
                "Table {label} lacks the rows of {other}, which began it separately and is retired."
            )));
        }
    }
    if let Some(head) = apart.first() {
        let (other, origin) = (catalog::name_of_site(&head.site)?, tracked.declarations.origin);
        let is_first = origin.is_some() && tracked.declarations.origins().next() == origin;
        let place = if is_first { format!("At {other}") } else { "Here".to_owned() };
        let message =
            format!("Table {label} was begun separately here and at {other}, so neither shows the other's rows.");
        let problem = Problem::critical(Code::TableBegunApart, message);
        found.push(problem.command(format!("{place}, and nowhere else, run"), call("track_table", &label)));
    }
    if let Some((why, remedy)) = refusal::objection(tracked.table, &catalog::trackable(tracked.table)?, &label)? {
        let problem =
            Problem::critical(Code::TableUnfit, format!("Table {label} is no longer fit to be tracked: {why}."));
        found.push(match remedy {
            Some(statement) if statement.ends_with(';') => problem.command("Run", statement),
            Some(advice) => problem.advise(advice),
            None => problem.command("Run", call("untrack_table", &label)),
        });
    }
    found.extend(hidden::note(tracked, &label)?);
    if tracked.is_divided() {
        found.extend(scopes::health::bypass(&label, &clock)?.filter(|_| tracked.declarations.gained().is_none()));
        each_history(&contested_parts(tracked)?, Visibility::Snapshot, |part| open_clashes::problems(part, found))?;
        found.dedup_by(|a, b| a.message == b.message);
    } else {
        open_clashes::problems(histories, found)?;
    }
    let writers = BTreeSet::from_iter(clock.iter().map(|head| Some(head.site).filter(|site| !own.contains(site))));
    of_options.of_table(tracked, &label, writers.len())?;
    column_problems(tracked, &label, found)?;
    sequence_problems(tracked, &label, found)?;
    let others = tracked.declarations.layouts(tracked.declarations.origin).map(|(site, _)| *site);
    if catalog::has_peered()? || others.chain(clock.iter().map(|head| head.site)).any(|site| !own.contains(&site)) {
        found.append(&mut orphans::health::problems(tracked, &label)?);
    }
    Ok(())
}

/// Returns the statement that calls a function of gundb for a table.
fn call(function: &str, label: &str) -> String {
    format!("SELECT gundb.{function}({});", catalog::quote_literal(label))
}

/// Returns the problem of a table that has not joined the table of another site.
fn blank_problem(tracked: &Tracked, label: &str, other: &str) -> Result<Problem> {
    let waits = format!("Table {label} cannot be written, since it has not joined the table of {other} yet.");
    Ok(if blank_copies::has_own_events(tracked)? {
        let message = format!(
            "Table {label} was written here without having joined the table of {other}. Its rows may have replaced rows \
             with the same keys at the other sites."
        );
        let take_theirs = format!("SELECT gundb.track_table_with({}, theirs => true);", catalog::quote_literal(label));
        Problem::critical(Code::TableWrittenUnjoined, message)
            .advise("Give new keys to the rows that you want to keep here.")
            .command("Then bring back the others' rows everywhere:", take_theirs)
    } else if let Some(doubt) = joining_columns::doubt_of(tracked)? {
        Problem {
            steps: vec![joining_columns::remedy(label)],
            ..Problem::critical(Code::TableJoinInDoubt, format!("{waits} {doubt}"))
        }
    } else {
        Problem::warning(Code::TableNotJoined, waits)
            .command("The worker joins an empty table. Else run", call("track_table", label))
    })
}

/// Adds the columns whose rows may differ between sites, although the sites have the same events.
fn first_value_problems(tracked: &Tracked, label: &str, found: &mut Vec<Problem>) -> Result<()> {
    let layouts = tracked.declarations.shared_layouts();
    for column in tracked.columns.iter().filter(|column| column.first.is_some()) {
        for site in layouts.disputants(&column.property, &tracked.declarations.definers) {
            let message = format!(
                "Column \"{}\" of {label} has another first value at {}, whose definitions do not count here.",
                column.name,
                catalog::name_of_site(&site)?
            );
            let remedy = "Add the column at a third site whose definitions both sites trust. Or set accept => 'any' at one \
                          of the two, so that it trusts the other's definitions.";
            found.push(Problem::warning(Code::FirstValueDisputed, message).advise(remedy));
        }
    }
    for column in first_values::stale(tracked) {
        let message =
            format!("Column \"{}\" of {label} is being written again, as the other sites have it.", column.name);
        let problem = Problem::warning(Code::ColumnRewriting, message);
        found.push(problem.command("Wait for the worker, or run", call("retry_pending", label)));
    }
    for (column, site) in first_values::undecided(tracked) {
        let message = format!(
            "Column \"{}\" of {label} has no agreed value for the rows that were written without it.",
            column.name
        );
        let lead = format!("At {}, run", catalog::name_of_site(&site)?);
        found.push(Problem::warning(Code::FirstValueUndecided, message).command(lead, call("track_table", label)));
    }
    Ok(())
}

/// Adds the names that stand for other columns at other sites.
fn column_problems(tracked: &Tracked, label: &str, found: &mut Vec<Problem>) -> Result<()> {
    let had = tracked.dropped_properties().chain(tracked.properties.values().map(|(_, property)| property));
    let (had, others) = (had.collect::<Vec<_>>(), tracked.declarations.layouts_of_others(tracked.declarations.origin)?);
    for (name, own) in tracked.properties.values() {
        let is_swapped = |other: &String| other != own && tracked.properties.values().any(|(_, here)| here == other);
        if let Some((site, _)) = others.iter().find(|(_, layout)| layout.columns.get(name).is_some_and(is_swapped)) {
            let message = format!(
                "Column \"{name}\" of {label} is another column than the one of that name at {}.",
                catalog::name_of_site(site)?
            );
            let remedy = "Run the migration that renames these columns where it is missing.";
            found.push(Problem::warning(Code::ColumnSwapped, message).advise(remedy));
        }
        let is_newer = |property: &String| !had.contains(&property);
        if let Some((site, _)) = others.iter().find(|(_, layout)| layout.columns.get(name).is_some_and(is_newer)) {
            let message = format!(
                "Column \"{name}\" of {label} was replaced at {}, so its values are not shared.",
                catalog::name_of_site(site)?
            );
            let remedy = "Run the missing migration here. If there is none, rename the column, add it again, and copy \
                          the values that you want to keep.";
            found.push(Problem::warning(Code::ColumnReplaced, message).advise(follower_hints::advice_or(remedy)?));
        }
    }
    Ok(())
}

fn sequence_problems(tracked: &Tracked, label: &str, found: &mut Vec<Problem>) -> Result<()> {
    let awaits_number = tracked.options().is_interleaved() && tracked.declarations.number.is_none();
    for sequence in catalog::sequences_of(tracked.table)? {
        if !catalog::may_own(sequence.oid)? {
            let message =
                format!("Sequence {} has another owner than {label}, so sites cannot divide its keys.", sequence.label);
            let is_shared = !tracked.declarations.layouts_of_others(tracked.declarations.origin)?.is_empty();
            let problem = Problem::new(Code::SequenceOwner, Status::Critical.when(is_shared), message);
            found.push(problem.advise(format!("ALTER SEQUENCE {} OWNER TO the owner of the table.", sequence.label)));
        } else if !awaits_number && !own_keys::has_range(tracked, &sequence) && sequence.is_used_up()? {
            let message = format!("Sequence {} has no keys, so inserts into {label} fail.", sequence.label);
            let problem = Problem::critical(Code::SequenceEmpty, message)
                .advise("Exchange events in both directions with a site that tracks the table; it gives keys by itself.")
                .advise("If no site has any (gundb.key_block), make column and sequence bigint at all sites.")
                .command(
                    "If the sequence is new, migrate the site that began the table; if that site is gone, run at one other",
                    call("track_table", label),
                );
            found.push(problem);
        }
    }
    Ok(())
}
