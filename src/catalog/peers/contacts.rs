//! Lasting records of peers: their last signs of life (`gundb.contact`), and the intervals within which the next ones
//! are expected (`gundb.expected_contact`).

use crate::catalog::query::Query;
use crate::catalog::{Feature, has_function};
use crate::error::Result;
use crate::pg::spi::{Mode, Row, arg};
use gundb_core::sync::message::Hello;

/// Returns false for an extension before 0.5.0, whose queries know only the table.
pub(in crate::catalog) fn reads_signs_of_life() -> bool {
    has_function(c"sign_of_life")
}

/// Returns the expression for the last contact of the peer in a row `s` of `gundb.peer_state`.
fn last_contact() -> &'static str {
    match reads_signs_of_life() {
        true => {
            "CASE WHEN s.last_contact IS NOT NULL THEN coalesce(gundb.sign_of_life(s.name, s.role, s.pid), s.last_contact) END"
        }
        false => "s.last_contact",
    }
}

/// Returns `gundb.peer_state` for a FROM clause, completed by what a crash or a restore has taken from it.
pub fn peer_records() -> Result<String> {
    let last_contact = last_contact();
    let completed = format!(
        "(SELECT name, role, coalesce(s.site, c.site) AS site, coalesce(s.site_name, c.site_name) AS site_name,
                             coalesce(s.software, c.software) AS software,
                             coalesce(s.state, CASE WHEN role <> '' THEN 'gone' END) AS state,
                             coalesce(s.since, CASE WHEN role <> '' THEN c.last_contact END) AS since,
                             coalesce({last_contact}, c.last_contact) AS last_contact,
                             s.lost, s.last_error, s.last_error_at, s.events_sent, s.bytes_sent, s.events_received,
                             s.bytes_received, s.round_trip_ms, s.skew_ms, s.pid, s.paused_since, s.paused_reason
                        FROM gundb.peer_state s FULL JOIN gundb.contact c USING (name, role))"
    );
    Ok(if Feature::Contacts.is_installed() { completed } else { "gundb.peer_state".to_owned() })
}

/// Copies a peer's last contact from `gundb.peer_state`, at most every ten minutes unless the peer has changed.
pub(in crate::catalog) fn keep_contact(name: &str, role: &str) -> Result<()> {
    let statement = "INSERT INTO gundb.contact (name, role, site, site_name, software, last_contact)
                     SELECT s.name, s.role, s.site, s.site_name, s.software, s.last_contact
                       FROM gundb.peer_state s LEFT JOIN gundb.contact c USING (name, role)
                      WHERE s.name = $1 AND s.role = $2 AND s.site IS NOT NULL
                        AND ((c.site, c.site_name, c.software) IS DISTINCT FROM (s.site, s.site_name, s.software)
                             OR c.last_contact NOT BETWEEN s.last_contact - interval '10 min' AND s.last_contact)
                         ON CONFLICT (name, role) DO UPDATE SET site = excluded.site, site_name = excluded.site_name,
                            software = excluded.software, last_contact = excluded.last_contact";
    let args = [arg::text(name), arg::text(role)];
    Query::owner(Mode::Latest).run(statement, &args)
}

/// Records the hello that a courier has brought. Returns the peer's last sign of life, in milliseconds since 1970: the
/// time at which it wrote its newest hello, or at which that first arrived if its clock is ahead.
pub fn note_carried_hello(peer: &str, hello: &Hello, now_ms: u64) -> Result<Option<u64>> {
    // A hello that this site has kept for itself has no time.
    let Some(written_ms) = Some(hello.now_ms.min(now_ms)).filter(|ms| *ms > 0) else { return Ok(None) };
    if !Feature::Contacts.is_installed() {
        return Ok(Some(written_ms));
    }
    let statement = "INSERT INTO gundb.contact AS c VALUES ($1, '', $2, $3, $4, to_timestamp($5 / 1000.0), $6)
                         ON CONFLICT (name, role) DO UPDATE SET site = $2, site_name = $3, software = $4, hello_ms = $6,
                            last_contact = greatest(least(c.last_contact, clock_timestamp()), excluded.last_contact)
                      WHERE c.hello_ms IS DISTINCT FROM $6";
    let [name, site_name, software] = [peer, &hello.name, &hello.software].map(arg::text);
    let [written, said] = [written_ms, hello.now_ms].map(|ms| arg::int8(ms.cast_signed()));
    Query::owner(Mode::Write).run(statement, &[name, arg::site(hello.site), site_name, software, written, said])?;
    let statement =
        "SELECT (date_part('epoch', last_contact) * 1000)::bigint FROM gundb.contact WHERE name = $1 AND role = ''";
    Query::owner(Mode::Read).as_of_now().value(statement, &[arg::text(peer)], millis)
}

/// Deletes the records of the sites that have connected to this one, since a copy of a site does not wait for them.
pub fn delete_inbound_contacts() -> Result<()> {
    Query::owner(Mode::Write).needs(Feature::Contacts).run("DELETE FROM gundb.contact WHERE role <> ''", &[])
}

/// Sets the interval within which a sign of life is expected of a site.
pub fn set_expected_contact(name: &str, within_ms: u64) -> Result<()> {
    let statement = "INSERT INTO gundb.expected_contact (name, within) VALUES ($1, justify_hours($2 * interval '1 ms'))
                         ON CONFLICT (name) DO UPDATE SET within = excluded.within";
    Query::owner(Mode::Write).run(statement, &[arg::text(name), arg::int8(within_ms.cast_signed())])
}

/// Restores the default interval of a site. Returns whether it had another.
pub fn delete_expected_contact(name: &str) -> Result<bool> {
    let statement = "DELETE FROM gundb.expected_contact WHERE name = $1";
    Ok(Query::owner(Mode::Write).needs(Feature::Contacts).count(statement, &[arg::text(name)])? > 0)
}

/// Returns whether a code was made for this name.
pub fn is_invited(name: &str) -> Result<bool> {
    let statement = "SELECT FROM gundb.invitation WHERE name = $1";
    Query::owner(Mode::Read).as_of_now().exists(statement, &[arg::text(name)])
}

/// An open session with a peer.
pub struct OpenSession {
    /// Name of the peer if this site dials it; None if the peer has connected.
    pub dialled: Option<String>,
    pub silence_ms: u64,
    pub expected_ms: Option<u64>,
}

/// Returns the open sessions, except those of `gundb run`, which asks for signs of life itself.
pub fn open_sessions() -> Result<Vec<OpenSession>> {
    let last_contact = last_contact();
    let statement = &format!(
        "SELECT p.name, abs(date_part('epoch', clock_timestamp() - {last_contact}) * 1000)::bigint,
                            (SELECT (date_part('epoch', min(e.within)) * 1000)::bigint FROM gundb.expected_contact e
                              WHERE e.name IN (s.name, s.site_name))
                       FROM gundb.peer_state s LEFT JOIN gundb.peer p ON p.name = s.name AND s.role = ''
                      WHERE s.state = 'connected' AND (s.role <> '' OR p.url LIKE 'postgres%')
                        AND s.pid IN (SELECT a.pid FROM pg_stat_get_activity(NULL) a)"
    );
    let session = |row: Row| {
        Some(OpenSession { dialled: row.text(1), silence_ms: millis(&row, 2)?, expected_ms: millis(&row, 3) })
    };
    Query::owner(Mode::Read).as_of_now().filter_map(statement, &[], session)
}

/// Ends the connections of peers and of `gundb run` once this database has no other client. They never leave by
/// themselves, so a smart shutdown would wait for ever. Until then they still get the applications' last events.
pub fn terminate_last_callers() -> Result<()> {
    let statement = "
        WITH client AS (
            SELECT a.pid, a.pid IN (SELECT s.pid FROM gundb.peer_state s WHERE s.pid IS NOT NULL
                                     UNION ALL
                                    SELECT l.pid FROM pg_locks l
                                     WHERE l.locktype = 'advisory' AND l.classid::bigint << 32 | l.objid::bigint = $1)
                          -- A process id may have been given out again.
                          AND (a.query = '' OR a.query ~ 'gundb[.]|pg_try_advisory_lock') AS is_caller
              FROM pg_stat_activity a WHERE a.datname = current_database() AND a.backend_type = 'client backend')
        SELECT pg_terminate_backend(pid) FROM client WHERE (SELECT bool_and(is_caller) FROM client)";
    Query::owner(Mode::Write).run(statement, &[arg::int8(gundb_transport::postgres::local_database::LOCK)])
}

/// Returns the shortest interval that was set for any site.
pub fn shortest_expected_ms() -> Result<Option<u64>> {
    let statement = "SELECT (date_part('epoch', min(within)) * 1000)::bigint FROM gundb.expected_contact";
    Query::owner(Mode::Read).as_of_now().value(statement, &[], millis)
}

fn millis(row: &Row, column: usize) -> Option<u64> {
    row.int8(column)?.try_into().ok()
}
