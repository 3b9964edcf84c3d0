//! Status of peers, recorded by the worker and by sessions.

use crate::catalog::argument::{clock_arg, text_array_arg};
use crate::catalog::peers::clocks;
use crate::catalog::peers::contacts::{keep_contact, peer_records};
use crate::catalog::query::Query;
use crate::catalog::{Feature, extension};
use crate::error::{Result, internal};
use crate::pg::datum;
use crate::pg::spi::{self, Mode, Row, arg};
use gundb_core::sync::filter::Filter;
use gundb_core::sync::message::{Accept, Hello};
use gundb_core::{Clock, Run, SiteId};
use gundb_replication::row_security;
use pgrx::pg_sys::{self, Datum};

/// Sessions of invited sites that came without a grant, each with its terms, for a FROM clause.
macro_rules! invited_sessions {
    ($states:literal) => {
        concat!(
            $states,
            " s JOIN gundb.trust_note n ON n.name = 'site/' || s.name AND n.note->'terms' <> 'null' AND s.role <> ''
                 AND NOT EXISTS (SELECT FROM gundb.peer_grant g WHERE g.role::text = s.role),
               pg_catalog.jsonb_to_record(n.note->'terms') AS t (push text[], pull text[], accepts_any boolean)"
        )
    };
}
pub(in crate::catalog) use invited_sessions;

/// Changes to a peer's status. None leaves a value unchanged.
#[derive(Debug, Clone, Default)]
pub struct PeerStatusUpdate {
    /// The peer's name, or the site's uuid if the peer connects to this site.
    pub name: String,
    /// Role as which the peer connects; empty if this site connects to it.
    pub role: String,
    pub site: Option<SiteId>,
    pub run: Option<Run>,
    pub site_name: Option<String>,
    pub software: Option<String>,
    /// `connecting`, `connected` or `waiting`.
    pub state: Option<&'static str>,
    /// True if the peer has just responded.
    pub is_contact: bool,
    /// Last sign of life of a courier's peer, in milliseconds since 1970.
    pub carried_contact_ms: Option<u64>,
    /// Current error. The next update from a working session clears it.
    pub error: Option<String>,
    /// True if that error is a refusal for lack of an earlier event, which may still arrive.
    pub is_gap: bool,
    /// True if the error persists until somebody changes the configuration. Not stored; see
    /// [`crate::state::shared::DatabaseSlot::tell_refusal`].
    pub is_refused: bool,
    /// Events and bytes exchanged since the last update.
    pub events_sent: u64,
    pub bytes_sent: u64,
    pub events_received: u64,
    pub bytes_received: u64,
    pub round_trip_ms: Option<f64>,
    pub skew_ms: Option<i64>,
    /// Clock of all events that the peer is known to hold.
    pub holds: Option<Clock>,
    /// True if there is nothing left to exchange; `synced_at` is the time of that in microseconds since 2000, by
    /// default now.
    pub is_synced: bool,
    pub synced_at: Option<i64>,
    /// Streams that the peer sends and accepts, by its own configuration.
    pub filters: Option<PeerFilters>,
}

/// Streams that one side sends and accepts by its own configuration, and whether it accepts events of any site.
#[derive(Debug, Clone)]
pub struct PeerFilters {
    pub push: Vec<String>,
    pub pull: Vec<String>,
    pub accepts_any: bool,
}

impl PeerFilters {
    /// Reads the configuration from a peer's hello. Streams that only row security stops there count as exchanged, so
    /// their events count as missing.
    pub fn of(hello: &Hello) -> PeerFilters {
        let patterns = |filter: &Filter| row_security::configured(filter).map(str::to_owned).collect();
        let (push, pull) = (patterns(&hello.push), patterns(&hello.pull));
        PeerFilters { push, pull, accepts_any: hello.accept == Accept::Any }
    }
}

/// Writes the status of a peer.
pub(in crate::catalog) fn write_peer_status(note: &PeerStatusUpdate) -> Result<()> {
    let clock_type = extension()?.clock_type;
    let is_current = Feature::Contacts.is_installed();
    let large = note.holds.as_ref().filter(|holds| is_current && clocks::is_large(holds));
    let holds = note.holds.as_ref().filter(|_| large.is_none()).map(clock_arg).transpose()?;
    let args = [
        arg::text(&note.name),
        arg::text(&note.role),
        arg::of(pg_sys::UUIDOID, note.site.map(|site| datum::fixed(site.0.as_bytes()))),
        arg::of(pg_sys::INT8OID, note.run.map(|run| Datum::from(run.number() as i64))),
        arg::text_or_null(note.site_name.as_deref()),
        arg::text_or_null(note.software.as_deref()),
        arg::text_or_null(note.state),
        arg::bool(note.is_contact),
        arg::text_or_null(note.error.as_deref()),
        arg::int8(note.events_sent as i64),
        arg::int8(note.bytes_sent as i64),
        arg::int8(note.events_received as i64),
        arg::int8(note.bytes_received as i64),
        arg::of(pg_sys::FLOAT8OID, note.round_trip_ms.map(|ms| Datum::from(ms.to_bits() as i64))),
        arg::of(pg_sys::INT8OID, note.skew_ms.map(Datum::from)),
        holds.unwrap_or(arg::of(clock_type, None)),
        arg::bool(note.is_synced),
        arg::of(pg_sys::TIMESTAMPTZOID, note.synced_at.map(Datum::from)),
        text_array_arg(note.filters.as_ref().map(|filters| filters.push.as_slice())),
        text_array_arg(note.filters.as_ref().map(|filters| filters.pull.as_slice())),
        arg::text_or_null(note.filters.as_ref().map(|filters| if filters.accepts_any { "any" } else { "own" })),
        arg::of(pg_sys::INT8OID, note.carried_contact_ms.map(|ms| Datum::from(ms.cast_signed()))),
        arg::bool(note.is_gap),
    ];
    let (gap_column, gap_value, was_gap, set_others) = match is_current {
        true => (
            ", is_gap",
            ", $23",
            "s.is_gap",
            ", is_gap = CASE WHEN $9 IS NULL THEN s.is_gap ELSE $23 END,
               holds_digest = CASE WHEN excluded.holds IS NULL THEN s.holds_digest END,
               holds_more = CASE WHEN excluded.holds IS NULL THEN s.holds_more END",
        ),
        // An extension before 0.4.0 has only the text.
        false => ("", "", "s.last_error LIKE '%: a gap: %'", ""),
    };
    let statement = format!(
        "INSERT INTO gundb.peer_state AS s
                        (name, role, site, run, site_name, software, state, last_contact, last_error, last_error_at,
                         events_sent, bytes_sent, events_received, bytes_received, round_trip_ms, skew_ms, holds, synced, pid,
                         lost, their_push, their_pull, their_accept{gap_column})
                 SELECT $1, $2, $3, $4, $5, $6, coalesce($7, 'new'),
                        CASE WHEN $8 THEN pg_catalog.clock_timestamp() ELSE pg_catalog.to_timestamp($22 / 1000.0) END, $9,
                        CASE WHEN $9 IS NOT NULL THEN pg_catalog.clock_timestamp() END, $10, $11, $12, $13, $14, $15, $16,
                        CASE WHEN $17 THEN coalesce($18, pg_catalog.clock_timestamp()) END, pg_catalog.pg_backend_pid(),
                        CASE WHEN $7 <> 'connected' THEN pg_catalog.clock_timestamp() END, $19, $20, $21{gap_value}
                 ON CONFLICT (name, role) DO UPDATE SET
                        site = coalesce(excluded.site, s.site),
                        run = coalesce(excluded.run, s.run),
                        site_name = coalesce(excluded.site_name, s.site_name),
                        software = coalesce(excluded.software, s.software),
                        state = coalesce($7, s.state),
                        since = CASE WHEN $7 <> s.state THEN pg_catalog.clock_timestamp() ELSE s.since END,
                        last_contact = coalesce(excluded.last_contact, s.last_contact),
                        -- A session that stands is no error any more, nor is what was missing there once all was exchanged.
                        last_error = CASE WHEN excluded.last_error IS NOT NULL THEN excluded.last_error
                                          WHEN $7 = 'connected' OR $17 AND {was_gap} THEN NULL
                                          ELSE s.last_error END,
                        last_error_at = coalesce(excluded.last_error_at, s.last_error_at),
                        events_sent = s.events_sent + excluded.events_sent,
                        bytes_sent = s.bytes_sent + excluded.bytes_sent,
                        events_received = s.events_received + excluded.events_received,
                        bytes_received = s.bytes_received + excluded.bytes_received,
                        round_trip_ms = coalesce(excluded.round_trip_ms, s.round_trip_ms),
                        skew_ms = coalesce(excluded.skew_ms, s.skew_ms),
                        holds = coalesce(excluded.holds, s.holds),
                        synced = coalesce(excluded.synced, s.synced),
                        pid = excluded.pid,
                        lost = CASE WHEN $7 IS NULL THEN s.lost WHEN $7 <> 'connected' THEN coalesce(s.lost, excluded.lost) END,
                        their_push = coalesce(excluded.their_push, s.their_push),
                        their_pull = coalesce(excluded.their_pull, s.their_pull),
                        their_accept = coalesce(excluded.their_accept, s.their_accept){set_others}"
    );
    Query::owner(Mode::Latest).run(&statement, &args)?;
    if let Some(holds) = large {
        clocks::store_large(&note.name, &note.role, holds)?;
    }
    if note.is_contact && is_current { keep_contact(&note.name, &note.role) } else { Ok(()) }
}

/// Events that a peer is known to hold.
pub struct PeerProgress {
    pub name: String,
    pub role: String,
    pub holds: Clock,
    pub site: Option<SiteId>,
    /// Configuration of this site, and of the peer if it is known.
    pub mine: PeerFilters,
    pub theirs: Option<PeerFilters>,
}

impl PeerProgress {
    /// Returns true if this link is known to carry every event that another one does.
    fn carries_all_of(&self, other: &PeerProgress) -> bool {
        let covers = |wide: &[String], narrow: &[String]| wide == narrow || wide == ["*"];
        let includes = |wide: &PeerFilters, narrow: &PeerFilters| {
            covers(&wide.push, &narrow.push)
                && covers(&wide.pull, &narrow.pull)
                && wide.accepts_any >= narrow.accepts_any
        };
        includes(&self.mine, &other.mine)
            && self.theirs.as_ref().zip(other.theirs.as_ref()).is_none_or(|(wide, narrow)| includes(wide, narrow))
    }
}

fn filters(row: &Row, first: usize) -> Option<PeerFilters> {
    let accepts_any = row.bool(first + 2)?;
    Some(PeerFilters { push: row.text_array(first)?, pull: row.text_array(first + 1)?, accepts_any })
}

/// Returns the events that each peer is known to hold, as of now. For peers that connect to this site, `mine` is the
/// grant of their role.
pub fn held_by_peers() -> Result<Vec<PeerProgress>> {
    let damaged = || internal("gundb.peer_state holds a damaged row");
    let held = |row: Row| -> Result<PeerProgress> {
        Ok(PeerProgress {
            name: row.text(1).ok_or_else(damaged)?,
            role: row.text(2).ok_or_else(damaged)?,
            holds: row.clock(3)?.ok_or_else(damaged)?.join(&row.clock(11)?.unwrap_or_default()),
            site: row.site(4),
            mine: filters(&row, 5).ok_or_else(damaged)?,
            theirs: filters(&row, 8),
        })
    };
    let invited = concat!(
        "UNION ALL SELECT s.name, s.role, s.holds, s.site, t.pull, t.push, t.accepts_any,
                          s.their_push, s.their_pull, s.their_accept = 'any', s.more, s.recency FROM ",
        invited_sessions!("said")
    );
    let invited = if Feature::Keys.is_installed() { invited } else { "" };
    let more = if Feature::Contacts.is_installed() { "s.holds_more" } else { "NULL::gundb.clock" };
    let statement = format!(
        "WITH said AS (
                         SELECT s.name, s.role, s.site, s.their_push, s.their_pull, s.their_accept, s.holds,
                                {more} AS more, rank() OVER (ORDER BY s.last_contact DESC NULLS LAST) AS recency
                           FROM gundb.peer_state s WHERE s.holds IS NOT NULL)
                     SELECT s.name, s.role, s.holds, s.site, p.push, p.pull, p.accept = 'any',
                            s.their_push, s.their_pull, s.their_accept = 'any', s.more, s.recency
                       FROM said s JOIN gundb.peer p ON p.name = s.name AND s.role = ''
                      UNION ALL
                     SELECT s.name, s.role, s.holds, s.site, g.pull, g.push, g.accept = 'any',
                            s.their_push, s.their_pull, s.their_accept = 'any', s.more, s.recency
                       FROM said s JOIN gundb.peer_grant g ON g.role::text = s.role
                      {invited}
                      ORDER BY 1, 2"
    );
    let link = |row: Row| Ok((row.int8(12).ok_or_else(damaged)?, held(row)?));
    Query::owner(Mode::Read).as_of_now().unlogged().try_rows(&statement, &[], link).map(with_latest_clocks)
}

/// Gives each link the clock that its site has told last, by any link that carries as much. A large clock is told only
/// as far as the link carries it. The numbers rank the links by their last contact.
fn with_latest_clocks(links: Vec<(i64, PeerProgress)>) -> Vec<PeerProgress> {
    let latest = |link: &PeerProgress| {
        let tells = |(_, other): &&(i64, PeerProgress)| {
            let is_same_site = other.site == link.site && (link.site.is_some() || other.name == link.name);
            is_same_site && other.carries_all_of(link)
        };
        links.iter().filter(tells).min_by_key(|(recency, _)| *recency).map(|(_, other)| other.holds.clone())
    };
    let clocks: Vec<_> = links.iter().map(|(_, link)| latest(link)).collect();
    let with_clock = |((_, link), latest): ((i64, PeerProgress), Option<Clock>)| PeerProgress {
        holds: latest.unwrap_or(link.holds),
        ..link
    };
    links.into_iter().zip(clocks).map(with_clock).collect()
}

/// Returns the time at which everything was last exchanged with a peer, if that is after `moment`, in microseconds
/// since 2000.
pub fn synced_after(name: &str, moment: i64) -> Result<Option<String>> {
    let statement = "SELECT synced::text FROM gundb.peer_state WHERE name = $1 AND role = '' AND synced > $2";
    let args = [arg::text(name), arg::of(pg_sys::TIMESTAMPTZOID, Some(Datum::from(moment)))];
    Query::owner(Mode::Read).as_of_now().unlogged().value(statement, &args, Row::text)
}

/// Returns the last error of a peer, if it occurred after `moment`, in microseconds since 2000.
pub fn peer_error_after(name: &str, moment: i64) -> Result<Option<String>> {
    let statement = "SELECT last_error FROM gundb.peer_state
                      WHERE name = $1 AND role = '' AND last_error_at > $2 AND last_error_at <= pg_catalog.clock_timestamp()";
    let args = [arg::text(name), arg::of(pg_sys::TIMESTAMPTZOID, Some(Datum::from(moment)))];
    Query::owner(Mode::Read).as_of_now().value(statement, &args, Row::text)
}

/// A site that connects to this one.
pub struct InboundPeer {
    pub name: String,
    pub role: String,
}

/// Returns the connecting sites with this name or uuid, most recent contact first.
pub fn inbound_peers(name: &str) -> Result<Vec<InboundPeer>> {
    let statement = format!(
        "SELECT name, role FROM {} s WHERE role <> '' AND (site_name = $1 OR name = $1)
                          ORDER BY last_contact DESC NULLS LAST",
        peer_records()?
    );
    Query::owner(Mode::Read)
        .as_of_now()
        .unlogged()
        .rows(&statement, &[arg::text(name)], |row| Some(InboundPeer { name: row.text(1)?, role: row.text(2)? }))
}

/// Deletes the status of a connecting site that is disconnected now. Returns whether it did.
pub fn delete_state_if_disconnected(site: &InboundPeer) -> Result<bool> {
    delete_states(
        "s.name = $1 AND s.role = $2 AND NOT EXISTS (SELECT FROM pg_catalog.pg_stat_activity a WHERE a.pid = s.pid)",
        &[arg::text(&site.name), arg::text(&site.role)],
    )
}

/// Deletes the status of a disconnected site with the same name and role as the one that is connecting. The new site is
/// a copy with an identity of its own, or was set up again.
pub fn supersede(name: &str, role: &str, site_name: &str) -> Result<()> {
    delete_states(
        "s.role = $2 AND s.site_name = $3 AND s.name <> $1
            AND (s.pid = pg_catalog.pg_backend_pid()
                 OR NOT EXISTS (SELECT FROM pg_catalog.pg_stat_activity a WHERE a.pid = s.pid))",
        &[arg::text(name), arg::text(role), arg::text(site_name)],
    )?;
    // The same connection may have served this peer under another uuid.
    Query::owner(Mode::Latest).run(
        "UPDATE gundb.peer_state s SET state = 'gone', since = pg_catalog.clock_timestamp(), pid = NULL
          WHERE s.role = $2 AND s.name <> $1 AND s.pid = pg_catalog.pg_backend_pid()",
        &[arg::text(name), arg::text(role)],
    )
}

/// Records that the sessions of this backend have ended.
pub fn end_own_sessions() -> Result<()> {
    let statement = "UPDATE gundb.peer_state SET state = 'gone', since = pg_catalog.clock_timestamp(), pid = NULL
                      WHERE pid = pg_catalog.pg_backend_pid()";
    Query::owner(Mode::Latest).run(statement, &[])
}

/// Resumes a connecting site that was paused for protocol violations. Returns whether it was paused.
pub fn resume_inbound_peer(site: &InboundPeer) -> Result<bool> {
    Ok(Query::owner(Mode::Latest).count(
        "UPDATE gundb.peer_state SET offences = 0, offended = false, paused_since = NULL, paused_reason = NULL
          WHERE name = $1 AND role = $2 AND paused_since IS NOT NULL",
        &[arg::text(&site.name), arg::text(&site.role)],
    )? > 0)
}

/// Begins a session of a connecting site, which resets the count of violations if the previous session had none.
/// Returns the reason if the site is paused.
pub fn begin_session_of(name: &str, role: &str) -> Result<Option<String>> {
    let statement = "UPDATE gundb.peer_state
                    SET offences = CASE WHEN offended THEN offences ELSE 0 END, offended = false
                  WHERE name = $1 AND role = $2 AND (offended OR offences > 0 OR paused_since IS NOT NULL)
                 RETURNING CASE WHEN paused_since IS NOT NULL THEN paused_reason END";
    Ok(Query::owner(Mode::Latest).filter_map(statement, &[arg::text(name), arg::text(role)], |row| row.text(1))?.pop())
}

/// Records a protocol violation in a session, and pauses the peer after too many consecutive sessions with one.
pub fn record_violation(name: &str, role: &str, why: &str, sessions_max: i32) -> Result<()> {
    Query::owner(Mode::Latest).run(
        "UPDATE gundb.peer_state s
            SET offences = n.offences, offended = true, last_error = $3, last_error_at = pg_catalog.clock_timestamp(),
                paused_since = CASE WHEN n.offences >= $4 THEN pg_catalog.clock_timestamp() END,
                paused_reason = CASE WHEN n.offences >= $4 THEN
                    pg_catalog.format('%s sessions in a row violated the protocol; the last: %s', $4, $3) END
           FROM (SELECT o.offences + (NOT o.offended)::integer AS offences
                   FROM gundb.peer_state o WHERE o.name = $1 AND o.role = $2) n
          WHERE s.name = $1 AND s.role = $2 AND s.paused_since IS NULL",
        &[arg::text(name), arg::text(role), arg::text(why), arg::int4(sessions_max)],
    )
}

/// Records the error that has ended the session of a connecting site, unless it has begun another.
pub fn record_failure(name: &str, role: &str, pid: i32, why: &str) -> Result<()> {
    let statement = "UPDATE gundb.peer_state
                        SET last_error = 'cannot apply its events: ' || $4, last_error_at = pg_catalog.clock_timestamp()
                      WHERE name = $1 AND role = $2 AND coalesce(pid, $3) = $3";
    let pid = arg::int4(pid);
    Query::owner(Mode::Latest).run(statement, &[arg::text(name), arg::text(role), pid, arg::text(why)])
}

/// Returns the peer served by `gundb run` that last had this site uuid.
pub fn served_peer_of(site: &str) -> Result<Option<String>> {
    let statement = "SELECT s.name FROM gundb.peer_state s JOIN gundb.peer p USING (name)
                      WHERE s.role = '' AND s.site::text = $1 AND p.url NOT LIKE 'postgres%' ORDER BY s.last_contact DESC LIMIT 1";
    Query::owner(Mode::Read).as_of_now().value(statement, &[arg::text(site)], Row::text)
}

/// Returns the reason to pause a peer that `gundb run` serves, if there is one, and clears it.
pub fn take_pause_of(peer: &str) -> Result<Option<String>> {
    let statement =
        "SELECT paused_reason FROM gundb.peer_state WHERE name = $1 AND role = '' AND paused_since IS NOT NULL";
    let found = Query::owner(Mode::Read).as_of_now().value(statement, &[arg::text(peer)], Row::text)?;
    if found.is_some() {
        resume_inbound_peer(&InboundPeer { name: peer.to_owned(), role: String::new() })?;
    }
    Ok(found)
}

/// Deletes the statuses of connecting sites, with the partial transactions that they have sent. Returns whether there
/// was any.
pub fn delete_states(condition: &str, args: &[spi::Arg]) -> Result<bool> {
    let of_gone = "WHERE (name, role) IN (SELECT name, role FROM gone)";
    let contacts = if Feature::Contacts.is_installed() {
        format!("contacts AS (DELETE FROM gundb.contact {of_gone}),")
    } else {
        String::new()
    };
    let transfers = match Feature::Transfers.is_installed() {
        true => {
            "transfers AS (DELETE FROM gundb.transfer t USING gone g
                                WHERE t.peer = concat_ws('/', nullif(g.role, ''), g.name)),"
        }
        false => "",
    };
    let statement = format!(
        "WITH gone AS (SELECT s.name, s.role FROM {} s WHERE {condition}), {contacts} {transfers}
              states AS (DELETE FROM gundb.peer_state {of_gone}),
              parts AS (DELETE FROM gundb.inbox i USING gone g WHERE i.peer = g.role || '/' || g.name)
         SELECT FROM gone",
        peer_records()?
    );
    Ok(Query::owner(Mode::Latest).count(&statement, args)? > 0)
}
