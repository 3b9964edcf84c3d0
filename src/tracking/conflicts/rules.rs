//! Rules that only an application knows, as queries that should return no rows. gundb enforces none of them.
//!
//! Must hold: no text of another site becomes SQL. `references` and `unique` travel as names, which are quoted.

use crate::catalog::{self, Queries, Rule, quote_identifier};
use crate::error::{Error, Result, state};
use crate::log::run;
use crate::pg::subtransaction;
use crate::tracking::conflicts::column_rules;
use crate::tracking::table::Tracked;
use gundb_core::health::{Code, Problem};
use gundb_core::milliseconds::DAY_MS;
use gundb_core::tracked::options::TableOptions;
use gundb_core::{Hlc, quantity};
use pgrx::pg_sys::Oid;

/// The obstacle of a rule whose tables may show only a part of some transaction.
pub const PENDING: &str = "rows are pending, or tables are locked or wait to join";

/// Raises an error if `references` or `unique` gives no query.
pub fn refuse_unfit(tracked: &Tracked, options: &TableOptions) -> Result<()> {
    for parent in options.references.iter().flat_map(|all| all.values()) {
        if catalog::keyed_neighbour(tracked.table, parent)?.is_none() {
            let message =
                format!("option \"references\" names \"{parent}\", which is no table with a key of one column");
            return Err(Error::new(state::UNDEFINED_TABLE, message).into());
        }
    }
    queries(tracked, options)?.iter().try_for_each(|(name, query)| refuse_query(tracked.table, name, query))
}

/// Raises an error unless the text of a rule is a query that the table's owner can plan.
pub fn refuse_query(table: Oid, name: &str, query: &str) -> Result<()> {
    crate::tracking::declare::refusal::refuse_stranger(table)?;
    match subtransaction::attempt(|| catalog::find_breaches(table, query, false))? {
        Err(failure) if ["42", "0A", "22", "25"].iter().any(|class| failure.sqlstate().starts_with(class)) => {
            let message = format!("rule \"{name}\" must be one SELECT that only reads: {}", failure.message());
            failure.free();
            Err(Error::new(state::INVALID_PARAMETER, message).into())
        }
        outcome => outcome.map(drop),
    }
}

/// Stores the queries that follow from a table's `references` and `unique`.
pub fn derive(tracked: &Tracked) -> Result<()> {
    let options = tracked.options();
    if options.references.is_none() && options.unique.is_none() {
        return Ok(());
    }
    catalog::set_rule_queries(tracked.table, false, &queries(tracked, options)?).map(drop)
}

fn queries(tracked: &Tracked, options: &TableOptions) -> Result<Queries> {
    Ok(column_rules::of(tracked, options)?.into_iter().map(|rule| (rule.name.clone(), rule.query(None))).collect())
}

/// Returns the problems of all rules.
pub fn problems() -> Result<Vec<Problem>> {
    let (mut found, mut waiting) = (Vec::new(), Vec::new());
    for Rule { table, name, is_check, query, counts, checked_ms, obstacle } in catalog::table_rules()? {
        let label = catalog::quoted_table(table)?;
        let query = format!("{};", query.trim_end().trim_end_matches(';'));
        let query = match catalog::qualified_name(table)?.schema {
            schema if is_check && schema != "public" => {
                format!("BEGIN; SET LOCAL search_path = {}; {query} COMMIT;", quote_identifier(&schema))
            }
            _ => query,
        };
        if let Some((first, last)) = counts.filter(|(first, last)| last > first) {
            let time = Hlc::new(checked_ms.unwrap_or(0), 0).unwrap_or(Hlc::MIN).time_text();
            let before = if first > 0 { format!(", {first} of them since its first check") } else { String::new() };
            let rows = quantity(last.unsigned_abs(), "row");
            let message = format!("Rule \"{name}\" of {label} was broken in {rows} at {time}{before}.");
            let problem = Problem::warning(Code::RuleBroken, message).about(&label).figure("rows", last.unsigned_abs());
            let problem =
                problem.observed(checked_ms).command("At one site, correct the rows that this lists:", &query);
            found.push(problem.advise(
                "Advice guesses rules from rows. If the application does not keep this one, give the table's option \
                 without it, by gundb.track_schema.",
            ));
        }
        match obstacle {
            Some(why) if why != PENDING => {
                let message = format!("Rule \"{name}\" of {label} cannot be checked: {why}.");
                let problem = Problem::warning(Code::RuleUnchecked, message).about(label);
                found.push(problem.command("Correct the rule by gundb.track_schema. Its query is", query));
            }
            None if checked_ms.is_some_and(|at_ms| run::now_ms() < at_ms + 2 * DAY_MS) => {}
            obstacle => waiting.push(obstacle),
        }
    }
    if let Some(obstacle) = waiting.iter().max() {
        let (rules, why) = (quantity(waiting.len() as u64, "rule"), obstacle.as_deref().unwrap_or("the check is due"));
        let advice =
            "If that lasts, see the checks pending and tables. Rules need a free slot of max_worker_processes.";
        found.push(
            Problem::unknown(Code::RuleUnchecked, format!("There is no result for {rules}: {why}.")).advise(advice),
        );
    }
    Ok(found)
}
