//! Statistics about a database, pending events and damage.

use std::collections::{BTreeMap, HashMap};

use gundb_core::health::{Finding, Status};
use gundb_core::report::SiteStatus;
use gundb_core::{Chain, Clock, Dot, Hlc, SiteId, StreamId};
use uuid::Uuid;

use crate::error::{Error, Kind, Result};
use crate::site::postgres::connection::{Connection, Limits, Record, Value, parsed};
use crate::site::{Figures, KnownSite, Pending};
use crate::store::{Dismissal, Restamped};

/// Returns the names of all known sites.
pub fn site_names(connection: &Connection) -> Result<HashMap<SiteId, String>> {
    let rows = connection.rows("SELECT s.site::text, s.name FROM gundb.site s", &[])?;
    rows.iter().map(|row| Ok((row.parsed(0)?, row.text(1)?.to_owned()))).collect()
}

pub fn sites(connection: &Connection) -> Result<Vec<KnownSite>> {
    let rows = connection.rows("SELECT s.site::text, s.name, s.own::text FROM gundb.site s", &[])?;
    let known = |row: &Record| Ok(KnownSite { id: row.parsed(0)?, name: row.text(1)?.to_owned(), is_own: row.is(2)? });
    rows.iter().map(known).collect()
}

pub fn id_of(connection: &Connection, dot: &Dot) -> Result<Uuid> {
    let rows = connection.rows(&format!("SELECT id::text FROM gundb.id_of('{dot}') id WHERE id IS NOT NULL"), &[])?;
    if let Some(row) = rows.first() {
        return row.parsed(0);
    }
    let site = site_names(connection)?.remove(&dot.site).unwrap_or_else(|| dot.site.to_string());
    Err(Error::new(Kind::NotFound, format!("event {} of site \"{site}\" does not exist at this site", dot.seq)))
}

pub fn now_ms(connection: &Connection) -> Result<u64> {
    connection.value(&format!("SELECT {}", millis("pg_catalog.clock_timestamp()")), &[])
}

/// Returns the SQL expression for a time in milliseconds since 1970, as text.
pub fn millis(time: &str) -> String {
    format!("pg_catalog.trunc(pg_catalog.date_part('epoch', {time}) * 1000)::bigint::text")
}

/// Returns the rows of `gundb.site_status`; none for an extension before 0.3.4.
pub fn site_states(connection: &Connection) -> Result<Vec<SiteStatus>> {
    if connection.value("SELECT (pg_catalog.to_regclass('gundb.site_status') IS NULL)::text", &[])? {
        return Ok(Vec::new());
    }
    let [since, contact, reported] = ["s.since", "s.last_contact", "s.reported"].map(millis);
    let statement = format!(
        "SELECT s.name, s.site::text, s.through, s.status, s.state, s.reason, s.problems, {since}, {contact}, {reported},
                s.lacks::text, s.software, s.disk_free::text
           FROM gundb.site_status s"
    );
    let status = |row: &Record| {
        let text = |at| Ok::<_, Error>(row.optional(at)?.map(str::to_owned));
        let number = |at| row.optional(at)?.map(parsed).transpose();
        Ok(SiteStatus {
            name: row.parsed(0)?,
            site: row.optional(1)?.map(parsed).transpose()?,
            through: text(2)?,
            status: Status::named(row.text(3)?),
            state: row.parsed(4)?,
            reason: text(5)?,
            problems: text(6)?,
            since_ms: number(7)?,
            contact_ms: number(8)?,
            reported_ms: number(9)?,
            lacks: number(10)?,
            software: text(11)?,
            disk_free: number(12)?,
        })
    };
    connection.rows(&statement, &[])?.iter().map(status).collect()
}

/// Runs the health checks. An extension before 0.5.0 has only their texts, and so has a role with only the view.
pub fn health(connection: &Connection) -> Result<Vec<Finding>> {
    // The view is named so that its privileges count for the function too.
    let has_problems = "SELECT coalesce(pg_catalog.has_function_privilege(
                                   pg_catalog.to_regprocedure('gundb.health_finding(text)'), 'EXECUTE'), false)::text
                         WHERE NOT EXISTS (SELECT FROM gundb.health WHERE false)";
    if connection.value(has_problems, &[])? {
        let rows = connection.rows("SELECT gundb.health_finding(c)::text FROM gundb.health_checks() c", &[])?;
        return rows.iter().map(|row| serde_json::from_str(row.text(0)?).map_err(super::connection::rubbish)).collect();
    }
    let statement = "SELECT h.\"check\", h.status, h.message, h.what_to_do FROM gundb.health h";
    let finding = |row: &Record| {
        Ok(Finding::unclassified(row.text(0)?, Status::named(row.text(1)?), row.text(2)?, row.optional(3)?))
    };
    connection.rows(statement, &[])?.iter().map(finding).collect()
}

/// Returns statistics about a database. Queries them in groups, so that a locked table hides only some of them.
pub fn figures(connection: &Connection) -> Result<Figures> {
    // Limits the wait for locks that gundb's own functions do not check beforehand.
    let before = connection.limits.replace(Limits { lock_timeout: Some("100ms"), ..connection.limits.get() });
    let figures = all_figures(connection);
    connection.limits.set(before);
    figures
}

fn all_figures(connection: &Connection) -> Result<Figures> {
    let mut figures = Figures::default();
    for group in [clock_figures, identity, storage, views, waiting, unsent] {
        match group(connection, &mut figures) {
            Err(error) if error.sqlstate.as_deref() == Some(LOCKED) => figures.problems.push(error.message),
            outcome => outcome?,
        }
    }
    figures.problems.dedup();
    Ok(figures)
}

/// SQLSTATE of a query that could not get a lock.
const LOCKED: &str = "55P03";

fn clock_figures(connection: &Connection, figures: &mut Figures) -> Result<()> {
    let clock = clock(connection)?;
    let (events, lanes, runs, sites) = Figures::of(&clock);
    (figures.events, figures.lanes, figures.runs, figures.sites) = (Some(events), Some(lanes), Some(runs), Some(sites));
    let heads: Vec<Dot> = clock.iter().collect();
    figures.last_hlc = places(connection, &heads)?.into_iter().flatten().map(|(hlc, _)| hlc).max();
    Ok(())
}

fn identity(connection: &Connection, figures: &mut Figures) -> Result<()> {
    figures.site = Some(connection.value("SELECT gundb.site_id()::text", &[])?);
    figures.name = Some(connection.value("SELECT gundb.site_name()", &[])?);
    Ok(())
}

fn storage(connection: &Connection, figures: &mut Figures) -> Result<()> {
    // Databases with an older version of the extension have no column "problem".
    let statement = "SELECT pg_catalog.count(*)::text, coalesce(pg_catalog.sum(s.bytes), 0)::text,
                            pg_catalog.min(pg_catalog.to_jsonb(s)->>'problem'),
                            CASE WHEN pg_catalog.to_regclass('gundb.hole') IS NOT NULL
                                  AND pg_catalog.every(s.rows IS NOT NULL) THEN pg_catalog.sum(s.rows)::text END
                       FROM gundb.stream s";
    let row = connection.row(statement, &[])?;
    // The clock also covers dropped events.
    figures.events = figures.events.min(row.number(3)?.or(figures.events));
    figures.streams = Some(row.parsed(0)?);
    match row.optional(2)? {
        Some(problem) => figures.problems.push(problem.to_owned()),
        None => figures.bytes = Some(row.parsed(1)?),
    }
    Ok(())
}

fn unsent(connection: &Connection, figures: &mut Figures) -> Result<()> {
    if connection.value("SELECT (pg_catalog.to_regproc('gundb.unsent_events') IS NULL)::text", &[])? {
        return Ok(());
    }
    // A stream without a row is locked, or it is not known what the peers have.
    let statement = "SELECT pg_catalog.sum(events)::text, pg_catalog.min(oldest)::text FROM gundb.unsent_events()
                     HAVING pg_catalog.count(*) = (SELECT pg_catalog.count(*) FROM gundb.stream_table)";
    if let Some(row) = connection.rows(statement, &[])?.first() {
        figures.unsent = row.number(0)?.or(Some(0));
        figures.oldest_unsent = row.optional(1)?.map(|_| row.parsed(1)).transpose()?;
    }
    Ok(())
}

fn views(connection: &Connection, figures: &mut Figures) -> Result<()> {
    figures.views = Some(connection.value("SELECT pg_catalog.count(*)::text FROM gundb.view", &[])?);
    Ok(())
}

fn waiting(connection: &Connection, figures: &mut Figures) -> Result<()> {
    let statement = "SELECT pg_catalog.count(*) FILTER (WHERE p.kind IN ('time', 'stream', 'behind'))::text,
        pg_catalog.count(*) FILTER (WHERE p.kind = 'bundle')::text,
        pg_catalog.count(*) FILTER (WHERE p.kind IN ('fork', 'malformed'))::text,
        pg_catalog.min(p.reason) FILTER (WHERE p.kind = 'unknown') FROM gundb.pending p";
    let row = connection.row(statement, &[])?;
    if let Some(problem) = row.optional(3)? {
        figures.problems.push(problem.to_owned());
        return Ok(());
    }
    figures.pending = Some(row.parsed(0)?);
    figures.early_bundles = Some(row.parsed(1)?);
    figures.refused = Some(row.parsed(2)?);
    Ok(())
}

pub fn clock(connection: &Connection) -> Result<Clock> {
    connection.value("SELECT gundb.site_clock()::text", &[])
}

pub fn clock_at(connection: &Connection, millis: u64) -> Result<Clock> {
    let statement = "SELECT gundb.clock_at(timestamptz 'epoch' + $1::bigint * interval '1 ms')::text";
    connection.value(statement, &[Value::Text(&millis.to_string())])
}

pub fn chains(connection: &Connection, dots: &[Dot]) -> Result<Vec<Option<Chain>>> {
    Ok(places(connection, dots)?.into_iter().map(|place| place.map(|(_, chain)| chain)).collect())
}

/// Returns the stamps and chains of events, as far as they are held and the role may read them.
fn places(connection: &Connection, dots: &[Dot]) -> Result<Vec<Option<(Hlc, Chain)>>> {
    let mut found = vec![None; dots.len()];
    let tables = "SELECT t.name, t.relid::regclass::text FROM gundb.stream_table t
                   WHERE pg_catalog.has_table_privilege(t.relid, 'SELECT')";
    let tables = connection.rows(tables, &[])?;
    let tables: BTreeMap<StreamId, &str> =
        tables.iter().map(|row| Ok((StreamId::of_name(row.text(0)?), row.text(1)?))).collect::<Result<_>>()?;
    for (stream, table) in tables {
        let of_stream: Vec<(usize, &Dot)> = dots.iter().enumerate().filter(|(_, dot)| dot.stream == stream).collect();
        let texts = |text: fn(&Dot) -> String| of_stream.iter().map(|(_, dot)| text(dot)).collect::<Vec<String>>();
        let (sites, lanes) = (texts(|dot| dot.site.to_string()), texts(|dot| dot.lane.to_string()));
        let seqs = texts(|dot| dot.seq.to_string());
        let statement = format!(
            "SELECT h.n::text, e.hlc::text, e.chain::text
               FROM ROWS FROM (pg_catalog.unnest($1::uuid[]), pg_catalog.unnest($2::gundb.lane[]), pg_catalog.unnest($3::bigint[]))
                    WITH ORDINALITY h (site, lane, seq, n)
               JOIN ONLY {table} e ON e.site = h.site AND e.lane = h.lane AND e.seq = h.seq"
        );
        let values = [Value::Texts(Some(&sites)), Value::Texts(Some(&lanes)), Value::Texts(Some(&seqs))];
        connection.each(&statement, &values, |row| {
            let at: usize = row.parsed(0)?;
            let place = at.checked_sub(1).and_then(|at| of_stream.get(at)).and_then(|(at, _)| found.get_mut(*at));
            if let Some(place) = place {
                *place = Some((row.parsed(1)?, row.parsed(2)?));
            }
            Ok(())
        })?;
    }
    Ok(found)
}

pub fn digest(connection: &Connection, stream: Option<&str>) -> Result<[u8; 16]> {
    let digest: Uuid = connection.value("SELECT gundb.digest($1)::text", &[Value::Maybe(stream)])?;
    Ok(*digest.as_bytes())
}

pub fn verify(connection: &Connection) -> Result<Vec<String>> {
    let statement = "SELECT v.seq::text, v.site::text, v.stream, v.lane::text, v.problem FROM gundb.verify() v";
    let problem = |row: &Record| {
        let (stream, problem) = (row.text(2)?, row.text(4)?);
        let dot =
            Dot { site: row.parsed(1)?, stream: StreamId::of_name(stream), lane: row.parsed(3)?, seq: row.parsed(0)? };
        // A missing event has no id.
        let event = id_of(connection, &dot).map_or_else(|_| dot.seq.to_string(), |id| id.to_string());
        let site = site_names(connection)?.remove(&dot.site).unwrap_or_else(|| dot.site.to_string());
        Ok(format!("event {event} of site \"{site}\" in stream \"{stream}\": {problem}"))
    };
    connection.rows(statement, &[])?.iter().map(problem).collect()
}

pub fn pending(connection: &Connection) -> Result<Vec<Pending>> {
    // By way of JSON, since earlier versions of the extension lack the column event_id.
    let statement = format!(
        "SELECT p.kind, p.view::text, p.key, p.dot::text, p.reason, {}, pg_catalog.to_jsonb(p)->>'event_id'
           FROM gundb.pending p ORDER BY p.since, p.kind, p.dot",
        millis("p.since")
    );
    let one = |row: &Record| {
        Ok(Pending {
            kind: row.text(0)?.to_owned(),
            view: row.optional(1)?.map(str::to_owned),
            key: row.optional(2)?.map(str::to_owned),
            dot: row.optional(3)?.map(super::connection::parsed).transpose()?,
            id: row.optional(6)?.map(super::connection::parsed).transpose()?,
            reason: row.text(4)?.to_owned(),
            since_ms: row.optional(5)?.map(super::connection::parsed).transpose()?,
        })
    };
    connection.rows(&statement, &[])?.iter().map(one).collect()
}

pub fn retry_pending(connection: &Connection, accept: bool) -> Result<u64> {
    let accepted: u64 = if accept { connection.value("SELECT gundb.accept_pending()::text", &[])? } else { 0 };
    let taken: u64 = connection.value("SELECT gundb.retry_pending()::text", &[])?;
    Ok(accepted + taken)
}

pub fn accept_pending_until(connection: &Connection, until: Hlc) -> Result<u64> {
    let statement = "SELECT gundb.accept_pending_until(timestamptz 'epoch' + $1::bigint * interval '1 ms')::text";
    connection.value(statement, &[Value::Text(&until.millis().to_string())])
}

pub fn dismiss_pending(connection: &Connection, force: bool) -> Result<Dismissal> {
    let statement = "SELECT d.dismissed::text, d.remaining::text FROM gundb.dismiss_pending(force => $1::boolean) d";
    let row = connection.row(statement, &[Value::Text(if force { "true" } else { "false" })])?;
    Ok(Dismissal { transactions: row.parsed(0)?, left: row.parsed(1)? })
}

pub fn restamp(connection: &Connection, force: bool) -> Result<Restamped> {
    let statement = "SELECT r.events::text, r.waiting::text FROM gundb.restamp($1::boolean) r";
    let row = connection.row(statement, &[Value::Text(if force { "true" } else { "false" })])?;
    Ok(Restamped { events: row.parsed(0)?, waiting: row.parsed(1)? })
}
