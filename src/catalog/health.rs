//! The queries behind the health checks. They run as the caller, who needs `pg_monitor`.

use crate::catalog::has_function;
use crate::catalog::query::Query;
use crate::error::{Result, internal};
use crate::pg::sequence;
use crate::pg::spi::{Mode, Row, arg};
use crate::settings;
use gundb_core::SiteId;
use gundb_core::health::{Check, Finding, Problem, Status};
use gundb_core::health_facts::Facts;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use std::collections::BTreeSet;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};

/// Returns the facts of a check that edge nodes have too. The clocks of the sites that are `gone` do not count.
pub fn health_facts(check: Check, gone: &BTreeSet<SiteId>) -> Result<Facts> {
    let gone = Vec::from_iter(gone.iter().map(|site| site.0.to_string())).join(",");
    let ahead_max_ms = settings::max_time_drift_ms();
    let query = match check {
        Check::Clock => &format!(
            "SELECT json_build_object('ahead_ms', greatest(s.drift_ms, 0), 'ahead_max_ms', {ahead_max_ms})
               FROM gundb.status() s"
        ),
        Check::Disk => {
            "SELECT json_build_object('bytes', coalesce(sum(s.bytes), 0)::bigint, 'problem', min(s.problem),
                                      'bytes_a_day', coalesce(sum(least(s.bytes_a_day, s.bytes)), 0)::bigint,
                                      'free', gundb.disk_free(),
                                      'histories', coalesce(json_agg(json_build_array(s.name, s.bytes_a_day)) FILTER (
                                          WHERE s.bytes_a_day BETWEEN 1 AND s.bytes - 1 AND s.name <> 'gundb_schema'
                                            AND c.relnamespace = to_regnamespace('tracked')), '[]'))
               FROM gundb.stream s LEFT JOIN pg_class c ON c.oid = s.\"table\""
        }
        Check::Skew => &format!(
            "SELECT json_build_object('skew_ms', max(abs(p.skew_ms)), 'ahead_max_ms', {ahead_max_ms},
                                      'peer', (array_agg(coalesce(p.site_name, p.name)
                                                         ORDER BY abs(p.skew_ms) DESC NULLS LAST))[1])
               FROM gundb.peer_states() p WHERE (p.site = ANY ('{{{gone}}}')) IS NOT TRUE"
        ),
        Check::Pending => {
            "SELECT json_build_object('entries', count(*) FILTER (WHERE n.kind <> 'unknown'),
                                      'forks', count(*) FILTER (WHERE n.kind = 'fork'),
                                      'malformed', count(*) FILTER (WHERE n.kind = 'malformed'),
                                      'problem', min(n.reason) FILTER (WHERE n.kind = 'unknown'))
               FROM gundb.pending_rows() n"
        }
        Check::Copies | Check::Clocks => "SELECT to_json(f) FROM gundb.clock_figures() f",
        Check::Rebuild => {
            "SELECT json_build_object(
                        'suspect', ARRAY(SELECT d.relation::text FROM gundb.suspect_views() s
                                           JOIN gundb.view_definitions() d ON d.number = s.view ORDER BY 1),
                        'outdated', ARRAY(SELECT v::text FROM gundb.outdated_views() v ORDER BY 1),
                        'shared', ARRAY(SELECT json_build_array(s.name, s.problem) FROM gundb.shared_views() s
                                         WHERE s.problem IS NOT NULL ORDER BY s.name))"
        }
        Check::Consumers => "SELECT coalesce(json_agg(b ORDER BY b.name), '[]') FROM gundb.consumer_backlogs() b",
        _ => return Err(internal(format!("the check {} has no facts", check.name()))),
    };
    json_of(Query::caller(Mode::Read), &format!("SELECT json_build_object($1, ({query}))::text"), check)
}

/// Runs a check of PostgreSQL itself.
pub fn server_problems(check: Check) -> Result<Vec<Problem>> {
    #[derive(Deserialize)]
    struct Found {
        #[serde(flatten)]
        problem: Problem,
        subjects: Option<Vec<String>>,
    }
    let statement = "SELECT json_agg(p)::text FROM gundb.server_problems($1) p";
    let found: Vec<Found> = json_of(Query::caller(Mode::Read), statement, check)?;
    let with_subject = |Found { problem, subjects }| subjects.as_deref().into_iter().fold(problem, Problem::about_all);
    Ok(found.into_iter().map(with_subject).collect())
}

/// Runs a check as the extension's owner. Returns None if the installed version lacks it.
pub fn finding_for_report(check: Check) -> Result<Option<Finding>> {
    if has_function(c"health_finding") {
        return json_of(Query::owner(Mode::Read).as_of_now(), "SELECT gundb.health_finding($1)::text", check);
    }
    let statement = "SELECT h.status FROM gundb.health_checks() c, gundb.check_health(c) h WHERE c = $1";
    let status = Query::owner(Mode::Read).as_of_now().value(statement, &[arg::text(check.name())], Row::text)?;
    Ok(status.map(|status| Finding::unclassified(check.name(), Status::named(&status), "", None)))
}

/// Returns a hash of what checks read and no write of this database announces: roles, which all databases share, and
/// sequences, from which most keys are drawn without a transaction id.
pub fn unannounced_state() -> Result<u64> {
    let query = || Query::owner(Mode::Read).as_of_now();
    let of_server = "SELECT sum(hashtext(r)) FROM (SELECT r::text FROM pg_roles r
                      UNION ALL SELECT m::text FROM pg_auth_members m
                      UNION ALL SELECT s::text FROM pg_db_role_setting s
                      UNION ALL SELECT (datdba, datacl)::text FROM pg_database WHERE datname = current_database()) s (r)";
    let sequences = "SELECT seqrelid FROM pg_sequence JOIN pg_class c ON c.oid = seqrelid
                      WHERE relpersistence <> 't' ORDER BY 1";
    let positions = Vec::from_iter(query().rows(sequences, &[], |row| row.oid(1))?.into_iter().map(sequence::position));
    Ok(BuildHasherDefault::<DefaultHasher>::new().hash_one((query().value(of_server, &[], Row::int8)?, positions)))
}

/// Runs a statement that takes the name of a check, and returns one JSON text.
fn json_of<T: DeserializeOwned>(query: Query, statement: &str, check: Check) -> Result<T> {
    let json = query.value(statement, &[arg::text(check.name())], Row::text)?;
    serde_json::from_str(&json.unwrap_or_default())
        .map_err(|why| internal(format!("invalid result of the check {}: {why}", check.name())))
}
