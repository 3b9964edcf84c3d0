//! Reports of other sites (`gundb.report`), and the facts of this site's own.

use crate::catalog;
use crate::catalog::Feature;
use crate::catalog::query::Query;
use crate::error::{Result, internal};
use crate::pg::spi::{Mode, Row, arg};
use crate::state::unwritten::{self, REPORT_BYTES_MAX, REPORTS};
use gundb_core::SiteId;
use gundb_core::report::{CURRENT_MS, HeldReport, KEPT_MS, Link, Report, is_before};
use serde::de::DeserializeOwned;
use std::collections::BTreeSet;
use uuid::Uuid;

/// Longest time for which the reports of a site whose condition stays the same are kept only in shared memory.
const STORE_EVERY_MS: u64 = 3_600_000;

/// Returns the report of one site, or of all.
pub fn reports(site: Option<SiteId>) -> Result<Vec<HeldReport>> {
    let refreshed = |stored: HeldReport| {
        let Some(newer) = REPORTS.get((stored.site, stored.made_ms)) else { return stored };
        let (bytes, credentials) = newer.bytes[..newer.end].split_at(newer.report_end);
        HeldReport { bytes: bytes.to_vec(), credentials: credentials.to_vec(), made_ms: newer.made_ms, ..stored }
    };
    Ok(stored_reports(site)?.into_iter().map(refreshed).collect())
}

fn stored_reports(site: Option<SiteId>) -> Result<Vec<HeldReport>> {
    let statement = "SELECT site, report, credentials, (date_part('epoch', made) * 1000)::bigint, is_verified
                       FROM gundb.report WHERE site BETWEEN $1 AND $2";
    let (first, last) = site.map_or((Uuid::nil(), Uuid::max()), |site| (site.0, site.0));
    let of_row = |row: Row| {
        let (site, made_ms) = (row.site(1)?, row.int8(4)?.try_into().ok()?);
        Some(HeldReport { site, bytes: row.bytes(2)?, credentials: row.bytes(3)?, made_ms, is_verified: row.bool(5)? })
    };
    let args = [arg::uuid(first.as_bytes()), arg::uuid(last.as_bytes())];
    Query::owner(Mode::Read).as_of_now().unlogged().filter_map(statement, &args, of_row)
}

/// Keeps reports. Returns true if one of them tells of a change in its site's condition.
pub fn put_reports(reports: &[HeldReport]) -> Result<bool> {
    let condition =
        |held: &HeldReport| (Report::decode(&held.bytes).map(|report| report.condition()), held.is_verified);
    let mut has_changed = false;
    let mut to_store = Vec::new();
    for report in reports {
        let alike = stored_reports(Some(report.site))?.pop().filter(|stored| condition(stored) == condition(report));
        has_changed |= alike.is_none();
        if !alike.is_some_and(|stored| refresh(&stored, report)) {
            to_store.push(report);
        }
    }
    if !to_store.is_empty() {
        store_reports(&to_store)?;
    }
    Ok(has_changed)
}

/// Puts a report into shared memory, in the place of a stored one. Returns false if it must be stored instead.
fn refresh(stored: &HeldReport, HeldReport { bytes: report, credentials, made_ms, .. }: &HeldReport) -> bool {
    let end = report.len() + credentials.len();
    if end > REPORT_BYTES_MAX || made_ms.abs_diff(stored.made_ms) > STORE_EVERY_MS {
        return false;
    }
    let mut newer = unwritten::Report { made_ms: *made_ms, bytes: [0; _], report_end: report.len(), end };
    newer.bytes[..end].copy_from_slice(&[report.as_slice(), credentials].concat());
    REPORTS.put((stored.site, stored.made_ms), newer)
}

/// Stores reports, and removes those that are too old.
fn store_reports(reports: &[&HeldReport]) -> Result<()> {
    let statement = "INSERT INTO gundb.report VALUES ($1, $2, $3, to_timestamp($4 / 1000.0), $5)
                         ON CONFLICT (site) DO UPDATE SET report = $2, credentials = $3, made = excluded.made, is_verified = $5";
    for HeldReport { site, bytes, credentials, made_ms, is_verified } in reports {
        let (site, made) = (arg::site(*site), arg::int8(made_ms.cast_signed()));
        Query::owner(Mode::Write)
            .run(statement, &[site, arg::bytea(bytes), arg::bytea(credentials), made, arg::bool(*is_verified)])?;
    }
    let statement = "DELETE FROM gundb.report WHERE made < now() - $1 * interval '1 ms'";
    Query::owner(Mode::Write).run(statement, &[arg::int8(KEPT_MS.cast_signed())])
}

/// Tables that [`links`] reads without a function that gives up on a lock.
pub const LINK_TABLES: &[&str] = &["peer", "expected_contact"];

/// Returns the peers and the sites that are expected, without roles as which nobody has connected yet.
pub fn links() -> Result<Vec<Link>> {
    let age = |time: &str| format!("abs(date_part('epoch', clock_timestamp() - {time}) * 1000)::bigint");
    let [since, contact, known] = ["s.since", "s.last_contact", "coalesce(p.added, e.since)"].map(age);
    let (expected, is_gap, of_last_round) = match Feature::Contacts.is_installed() {
        true => (
            "gundb.expected_contact",
            "(s.site, s.last_error) IN (SELECT t.site, t.last_error FROM gundb.peer_states() t WHERE t.is_gap)",
            "(SELECT t.last_error FROM gundb.peer_states() t WHERE (t.name, t.role, t.state) = (s.peer, '', 'connected'))",
        ),
        // An extension before 0.4.0 has no intervals, and only the text of a refusal.
        false => (
            "(SELECT NULL::text AS name, NULL::interval AS within, NULL::timestamptz AS since WHERE false)",
            "s.last_error LIKE '%: a gap: %'",
            "NULL",
        ),
    };
    let last_error = "(SELECT t.last_error FROM gundb.peer_states() t WHERE (t.name, t.role) = (s.peer, ''))";
    let mut links: Vec<Link> = rows_as(&format!(
        "SELECT coalesce(s.peer, s.site::text, e.name, '') AS name, s.site, s.url IS NOT NULL AS is_dialled,
                coalesce(s.url ~ '^(file|exec):', false) AS is_courier, coalesce(s.url ~ '^file:', false) AS is_removable,
                coalesce(s.state, 'new') AS state, s.software, s.to_send, s.problem,
                -- A stick needs no daemon.
                coalesce(s.problem, CASE WHEN s.state = 'gone' AND s.url ~ '^file:' THEN {of_last_round}
                                         WHEN s.state = 'gone' AND s.url ~ '^grpc' THEN
                                              concat_ws('; ', {last_error}, 'no gundb run serves this peer')
                                         ELSE s.last_error END) AS error,
                (date_part('epoch', s.skew) * 1000)::bigint AS skew_ms,
                {since} AS since_ms, {contact} AS contact_ms, {known} AS known_ms,
                (s.last_contact > clock_timestamp() + {CURRENT_MS} * interval '1 ms') IS TRUE AS is_contact_ahead,
                (date_part('epoch', e.within) * 1000)::bigint AS expected_ms,
                greatest(date_part('epoch', s.oldest_to_send) * 1000, 0)::bigint AS oldest_to_send_ms,
                -- A session begins without an error, so this one has happened in it.
                CASE WHEN s.state = 'connected' AND ({is_gap}) IS NOT TRUE THEN s.last_error
                     WHEN s.state = 'gone' AND s.url !~ '^postgres' THEN {of_last_round} END AS refusal
           FROM gundb.peer_status s FULL JOIN {expected} e ON e.name = s.peer
           LEFT JOIN gundb.peer p ON p.name = s.peer AND s.url IS NOT NULL
          WHERE s.peer IS NOT NULL OR s.site IS NOT NULL OR e.name IS NOT NULL OR s.state = 'unknown'
          ORDER BY 1, 3"
    ))?;
    // While the states cannot be read, it is not known who has connected.
    if links.iter().any(|link| link.state == "unknown") {
        links.retain(|link| link.state != "new");
    }
    Link::share_contacts(&mut links);
    Ok(links)
}

fn rows_as<T: DeserializeOwned>(query: &str) -> Result<Vec<T>> {
    let statement = format!("SELECT coalesce(json_agg(r), '[]')::text FROM ({query}) r");
    let json = Query::owner(Mode::Read).as_of_now().value(&statement, &[], Row::text)?;
    serde_json::from_str(&json.unwrap_or_default()).map_err(|why| internal(format!("cannot make a report: {why}")))
}

/// Returns the sites that were last seen with a version before 0.6.0, in their sessions or else in their reports.
pub fn outdated_sites() -> Result<BTreeSet<SiteId>> {
    let mut software = catalog::peer_software()?;
    software.retain(|_, software| !software.is_empty());
    for held in if Feature::Reports.is_installed() { reports(None)? } else { Vec::new() } {
        // Either may be the staler one, and no site goes back to an earlier version.
        let reported = Report::decode(&held.bytes).map(|report| report.software);
        software.extend(
            reported
                .filter(|it| !software.contains_key(&held.site) || !is_before(it, [0, 6, 0]))
                .map(|it| (held.site, it)),
        );
    }
    software.retain(|_, software| is_before(software, [0, 6, 0]));
    Ok(software.into_keys().collect())
}
