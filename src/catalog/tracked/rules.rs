//! The declared rules of tracked tables with their results (`gundb.table_rule`), and the running of their queries.
//!
//! Unsafe: the state of the transaction.

use crate::catalog::argument::{clock_arg, texts};
use crate::catalog::query::Query;
use crate::catalog::{Feature, key_index_of, qualified_name, quote_identifier, quote_literal};
use crate::error::Result;
use crate::pg::guc::GucGuard;
use crate::pg::spi::{self, Arg, Mode, Row, arg};
use crate::pg::subtransaction::Subtransaction;
use gundb_core::Clock;
use gundb_core::tracked::Breaches;
use pgrx::pg_sys::{self, Oid};
use std::collections::BTreeMap;
use std::ffi::CString;

const RULES: Query = Query::owner(Mode::Latest).needs(Feature::TableOptions);

/// Maximum rows that break a rule and are told apart.
const DIGESTS_MAX: u64 = 100_000;

/// Queries by the names of their rules.
pub type Queries = BTreeMap<String, String>;

pub struct Rule {
    pub table: Oid,
    pub name: String,
    /// False if the query is made from other options.
    pub is_check: bool,
    pub query: String,
    /// Accepted rows and all rows that broke it at its last check.
    pub counts: Option<(i64, i64)>,
    pub checked_ms: Option<u64>,
    pub obstacle: Option<String>,
}

/// Returns the rules of all tracked tables.
pub fn table_rules() -> Result<Vec<Rule>> {
    let statement = "
        SELECT r.relation::oid, r.name, r.query, r.first_count, r.last_count, (extract(epoch FROM r.checked) * 1000)::int8, r.obstacle,
               r.is_check
          FROM gundb.table_rule r
         WHERE EXISTS (SELECT FROM pg_trigger t WHERE t.tgrelid = r.relation AND t.tgfoid = to_regproc('gundb.track'))
         ORDER BY 1, 2";
    RULES.rows(statement, &[], |row| {
        let (counts, checked_ms) = (row.int8(4).zip(row.int8(5)), row.int8(6).map(i64::unsigned_abs));
        Some(Rule {
            table: row.oid(1)?,
            name: row.text(2)?,
            is_check: row.bool(8)?,
            query: row.text(3)?,
            counts,
            checked_ms,
            obstacle: row.text(7),
        })
    })
}

/// Returns a table's option `check`, or else the queries that were made from its other options.
pub fn rule_queries(table: Oid, is_check: bool) -> Result<Queries> {
    let statement = "SELECT name, query FROM gundb.table_rule WHERE relation = $1::regclass AND is_check = $2";
    RULES.collect(statement, &[arg::oid(table), arg::bool(is_check)], |row| row.text(1).zip(row.text(2)))
}

/// Replaces those queries. A check keeps its results while its query stays, any other rule while its name does.
/// Returns true if anything has changed.
pub fn set_rule_queries(table: Oid, is_check: bool, queries: &Queries) -> Result<bool> {
    if rule_queries(table, is_check)? == *queries {
        return Ok(false);
    }
    let names = texts(queries.keys().map(|name| Some(name.as_str())));
    let args = [arg::oid(table), arg::bool(is_check), names, texts(queries.values().map(|query| Some(query.as_str())))];
    let delete = "DELETE FROM gundb.table_rule r
                   WHERE r.relation = $1::regclass AND r.is_check = $2
                     AND NOT EXISTS (SELECT FROM unnest($3, $4) q (name, query) WHERE q.name = r.name AND (q.query = r.query OR NOT $2))
                      OR NOT EXISTS (SELECT FROM pg_class c WHERE c.oid = r.relation)";
    let insert = "INSERT INTO gundb.table_rule SELECT $1, name, $2, query FROM unnest($3, $4) q (name, query)
                      ON CONFLICT (relation, name, is_check) DO UPDATE SET query = excluded.query";
    RULES.run(delete, &args)?;
    RULES.run(insert, &args).map(|()| true)
}

/// Records the rows that break a rule, or the reason why they are not known.
pub fn record_rule(rule: &Rule, outcome: core::result::Result<&Breaches, &str>) -> Result<()> {
    const THIS: &str = "(relation, name, is_check) = ($1::regclass, $2, $3)";
    let with = |more: Vec<Arg>| {
        Vec::from_iter([arg::oid(rule.table), arg::text(&rule.name), arg::bool(rule.is_check)].into_iter().chain(more))
    };
    let present = match outcome {
        Ok(present) => present,
        Err(why) => {
            let statement = format!(
                "UPDATE gundb.table_rule SET obstacle = $5 WHERE {THIS} AND query = $4 AND obstacle IS DISTINCT FROM $5"
            );
            return RULES.run(&statement, &with(vec![arg::text(&rule.query), arg::text(why)]));
        }
    };
    let keeps_digests = Feature::Losses.is_installed();
    let digests = if keeps_digests {
        format!("(SELECT digests::text[] FROM gundb.accepted_breach WHERE {THIS})")
    } else {
        "NULL".to_owned()
    };
    let statement = format!("SELECT first_count, {digests} FROM gundb.table_rule WHERE {THIS} AND query = $4");
    let earlier = |row: Row| Some(row.int8(1).map(|count| breaches(count, row.text_array(2))));
    // The rule may have been replaced meanwhile.
    let Some(earlier) = RULES.rows(&statement, &with(vec![arg::text(&rule.query)]), earlier)?.pop() else {
        return Ok(());
    };
    let accepted = present.still_accepted(earlier.as_ref());
    let statement = format!(
        "UPDATE gundb.table_rule SET (first_count, last_count, obstacle, checked) = ($4, $5, NULL, now()) WHERE {THIS}"
    );
    RULES.run(&statement, &with([accepted.count, present.count].map(|count| arg::int8(count.cast_signed())).into()))?;
    if !keeps_digests || earlier.as_ref() == Some(&accepted) {
        return Ok(());
    }
    let outdated = format!(
        "DELETE FROM gundb.accepted_breach WHERE {THIS}
             OR (relation, name, is_check) NOT IN (SELECT relation, name, is_check FROM gundb.table_rule)"
    );
    RULES.run(&outdated, &with(Vec::new()))?;
    let Some(digests) = accepted.digests else { return Ok(()) };
    let digests = arg::array(pg_sys::INT8OID, digests.into_iter().map(|digest| Some(digest.into())));
    RULES.run("INSERT INTO gundb.accepted_breach VALUES ($1, $2, $3, $4)", &with(vec![digests]))
}

/// Returns the events that the checks of a large table's rule have covered.
pub fn rule_position(rule: &Rule) -> Result<Option<Clock>> {
    let statement = "SELECT checked FROM gundb.rule_position WHERE relation = $1 AND name = $2";
    let args = [arg::oid(rule.table), arg::text(&rule.name)];
    if Feature::Losses.is_installed() {
        Ok(RULES.rows(statement, &args, |row| row.clock(1).ok()?)?.pop())
    } else {
        Ok(None)
    }
}

/// Records that, and deletes the positions of rules that are gone.
pub fn set_rule_position(rule: &Rule, checked: &Clock) -> Result<()> {
    let statement = "
        WITH gone AS (DELETE FROM gundb.rule_position
                       WHERE (relation, name) NOT IN (SELECT relation::oid, name FROM gundb.table_rule UNION SELECT $1, $2))
        INSERT INTO gundb.rule_position AS p VALUES ($1, $2, $3)
            ON CONFLICT (relation, name) DO UPDATE SET checked = $3 WHERE p.checked <> $3";
    RULES.run(statement, &[arg::oid(rule.table), arg::text(&rule.name), clock_arg(checked)?])
}

fn breaches(count: i64, digests: Option<Vec<String>>) -> Breaches {
    let digests = digests.or((count == 0).then(Vec::new)).filter(|all| all.len() as i64 == count);
    Breaches {
        count: count.unsigned_abs(),
        digests: digests.map(|all| all.iter().filter_map(|it| it.parse().ok()).collect()),
    }
}

/// Returns true if the active snapshot shows rows that lack some of their events.
pub fn has_delayed_rows() -> Result<bool> {
    let statement = "SELECT FROM gundb.table_late LIMIT 1";
    Query::owner(Mode::Read).exists(statement, &[])
}

/// Finds the rows of a query: read-only, as the owner of a table, with its schema as the search path. Unless it
/// `runs`, the query is only planned. A row is known by the table's key if it has that, and else by its first column.
pub fn find_breaches(table: Oid, query: &str, runs: bool) -> Result<Breaches> {
    let path =
        CString::new(format!("{}, pg_temp", quote_identifier(&qualified_name(table)?.schema))).unwrap_or_default();
    let query = query.trim_end().trim_end_matches(';');
    let key = format!(
        "SELECT a.attname::text FROM pg_index i JOIN pg_attribute a ON a.attrelid = $1 AND a.attnum = ANY (i.indkey[0:i.indnkeyatts - 1])
          WHERE i.indexrelid = {}",
        key_index_of("$1")
    );
    let key = Query::caller(Mode::Latest).rows(&key, &[arg::oid(table)], |row| Some(quote_literal(&row.text(1)?)))?;
    let statement = format!(
        "SELECT pg_catalog.count(*), pg_catalog.array_agg(pg_catalog.hashtextextended(coalesce(
                    (SELECT pg_catalog.string_agg(value::text, ',' ORDER BY key) FROM pg_catalog.json_each(b.row)
                      WHERE key = ANY (ARRAY[{}]::text[]) HAVING pg_catalog.count(*) = {}),
                    (SELECT value::text FROM pg_catalog.json_each(b.row) LIMIT 1), ''), 0)::text) FILTER (WHERE b.n <= {DIGESTS_MAX})
           FROM (SELECT pg_catalog.row_number() OVER () AS n, pg_catalog.to_json(breach.*) AS row FROM ({query}\n) AS breach) b LIMIT {}",
        key.join(", "),
        key.len(),
        u8::from(runs)
    );
    let trial = Subtransaction::begin()?;
    // SAFETY: a flag of this process, which the end of the subtransaction restores.
    unsafe { pg_sys::XactReadOnly = true };
    let outcome = spi::as_table_owner(table, || {
        let _path = GucGuard::new(c"search_path", &path);
        let of_row = |row: Row| Some(breaches(row.int8(1)?, row.text_array(2)));
        Query::caller_with_own_path(Mode::Read).rows_once(&statement, of_row)
    });
    // That also takes back whatever settings the query has changed.
    trial.undo().and(outcome).map(|mut found| found.pop().unwrap_or_default())
}
