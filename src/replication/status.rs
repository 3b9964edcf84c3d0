//! Replication status: lag of peers, and functions that wait for events.

use crate::catalog::lock_wait::{Deadline, Parts, for_reading, stream_label};
use crate::catalog::{self, PeerFilters, PeerProgress, StreamTable};
use crate::error::{Error, Result, state};
use crate::log::consumer::interval_ms;
use crate::log::{heads, run};
use crate::pg::attempt::if_possible;
use crate::pg::call::ret;
use crate::pg::scan::{Scan, Visibility};
use crate::pg::{boundary, relation, spi, strong_locks};
use crate::replication::peer;
use crate::state::deferred::DeferredWork;
use crate::state::{shared, transaction};
use crate::{monitoring, sql_function};
use gundb_core::sync::filter::{Filter, Flow};
use gundb_core::{Clock, Dot, Hlc, SiteId, StreamId};
use pgrx::pg_sys;
use std::collections::BTreeMap;

/// Interval between checks while waiting, in milliseconds.
const LOOK_EVERY_MS: i64 = 50;

// ---------------------------------------------------------------------------------------------------------------
// Lag
// ---------------------------------------------------------------------------------------------------------------

/// Differences between a peer and this site in the events of one site.
#[derive(Default)]
struct Lag {
    missing: u64,
    oldest: Option<Hlc>,
    behind: u64,
}

/// Lag of one peer, by the site that wrote the events.
struct PeerLags {
    peer: PeerProgress,
    lags: BTreeMap<SiteId, Lag>,
    /// Reason why the lags are unknown, if they are.
    problem: Option<String>,
}

/// Tables in the schema `gundb` that lags are computed from.
const LAG_TABLES: [&str; 6] = ["peer", "peer_grant", "peer_state", "trust_note", "definition", "own_run"];

/// Returns the lags of all peers, without waiting long for a lock.
fn lags_of_peers() -> Result<Vec<PeerLags>> {
    let peers = catalog::held_by_peers()?;
    if peers.is_empty() {
        return Ok(Vec::new());
    }
    let ours = Held::read()?;
    let of_peer = |peer: PeerProgress| {
        let (lags, problem) = lags(&ours, &peer.holds, &ExchangedStreams::with(&peer)?)?;
        Ok(PeerLags { peer, lags, problem })
    };
    peers.into_iter().map(of_peer).collect()
}

sql_function! {
    /// `peer_lag()`
    fn gundb_peer_lag(call) {
        let rows = call.rows();
        monitoring::ensure_readable(&LAG_TABLES)?;
        for PeerLags { peer, lags, problem } in lags_of_peers()? {
            if let Some(problem) = problem {
                return Err(Error::new(state::LOCK_NOT_AVAILABLE, "cannot compute how far peers lag behind").detail(problem).into());
            }
            for (site, lag) in lags {
                rows.push(&[
                    Some(ret::text(&peer.name)),
                    Some(ret::text(&peer.role)),
                    Some(ret::uuid(site.0.as_bytes())),
                    Some(ret::int8(lag.missing as i64)),
                    lag.oldest.map(ret::hlc),
                    Some(ret::int8(lag.behind as i64)),
                ]);
            }
        }
        Ok(rows.done())
    }
}

sql_function! {
    /// `lag_figures()`: the rows of `peer_lag()`, with NULL for unknown lags and the reason.
    fn gundb_lag_figures(call) {
        let rows = call.rows();
        if let Some(problem) = monitoring::why_unreadable(&LAG_TABLES)? {
            rows.push(&[None, None, None, None, None, None, Some(ret::text(&problem))]);
            return Ok(rows.done());
        }
        for PeerLags { peer, lags, problem } in lags_of_peers()? {
            for (site, lag) in lags {
                let known = problem.is_none().then_some(lag);
                rows.push(&[
                    Some(ret::text(&peer.name)),
                    Some(ret::text(&peer.role)),
                    Some(ret::uuid(site.0.as_bytes())),
                    known.as_ref().map(|lag| ret::int8(lag.missing as i64)),
                    known.as_ref().and_then(|lag| lag.oldest).map(ret::hlc),
                    known.as_ref().map(|lag| ret::int8(lag.behind as i64)),
                    problem.as_deref().map(ret::text),
                ]);
            }
        }
        Ok(rows.done())
    }
}

/// Streams exchanged between this site and a peer, according to both sides' configuration as far as it is known.
struct ExchangedStreams {
    there: Flow,
    here: Flow,
    own: Option<SiteId>,
    /// Sites whose events alone are accepted there and here; None accepts those of any site.
    only_there: Option<SiteId>,
    only_here: Option<SiteId>,
}

impl ExchangedStreams {
    fn with(peer: &PeerProgress) -> Result<ExchangedStreams> {
        let filter = |patterns: &[String]| Filter::parse(patterns).unwrap_or_default();
        let theirs = |patterns: fn(&PeerFilters) -> &Vec<String>| {
            peer.theirs.as_ref().map_or_else(Filter::all, |filters| filter(patterns(filters)))
        };
        let takes_own = peer.theirs.as_ref().is_some_and(|filters| !filters.accepts_any);
        let own = shared::database()?.site();
        let (push, dialled) = (filter(&peer.mine.push), peer.role.is_empty().then_some(peer.name.as_str()));
        let scoped = if push.is_all() { Vec::new() } else { if_possible(|| catalog::scoped_tables(dialled))? };
        Ok(ExchangedStreams {
            own,
            there: Flow { push: push.within_scopes(&scoped).unwrap_or(push), pull: theirs(|filters| &filters.pull) },
            here: Flow { push: theirs(|filters| &filters.push), pull: filter(&peer.mine.pull) },
            only_there: own.filter(|_| takes_own),
            only_here: peer.site.filter(|_| !peer.mine.accepts_any),
        })
    }

    /// Returns whether the stream is exchanged in either direction.
    fn concern(&self, stream: &str) -> bool {
        self.there.matches(stream) || self.here.matches(stream)
    }

    fn is_sent(&self, stream: &str, site: SiteId) -> bool {
        self.there.matches(stream) && self.only_there.is_none_or(|only| only == site)
    }

    fn is_taken(&self, stream: &str, site: SiteId) -> bool {
        self.here.matches(stream) && self.only_here.is_none_or(|only| only == site)
    }
}

/// The events that this site holds, as far as its streams can be read now.
pub struct Held {
    pub clock: Clock,
    pub tables: BTreeMap<StreamId, StreamTable>,
    /// Names of the streams that are locked, each with the reason.
    pub locked: Vec<(String, String)>,
}

impl Held {
    pub fn read() -> Result<Held> {
        let mut held = Held { clock: Clock::new(), tables: BTreeMap::new(), locked: Vec::new() };
        let tables = heads::with_all(|streams| Ok(streams.to_vec()))?;
        if !strong_locks::may_exist()
            && let Some(clock) = heads::clock_now_of(&tables, Visibility::Snapshot)?
        {
            return Ok(Held { clock, tables: tables.into_iter().map(|table| (table.stream, table)).collect(), ..held });
        }
        for table in tables {
            match for_reading(table.table, Parts::Heads, Deadline::of_statement())? {
                Ok(_readable) => held.clock = held.clock.join(&heads::clock(Some(&table), Visibility::Snapshot)?),
                Err(blocked) => held.locked.push((table.name.clone(), blocked.told(&stream_label(&table))?)),
            }
            held.tables.insert(table.stream, table);
        }
        Ok(held)
    }
}

/// Returns the missing events at both ends by the site that wrote them, and an error if a stream in question is locked.
fn lags(ours: &Held, holds: &Clock, flows: &ExchangedStreams) -> Result<(BTreeMap<SiteId, Lag>, Option<String>)> {
    let mut lags: BTreeMap<SiteId, Lag> = ours.clock.origins().map(|(site, _)| (site, Lag::default())).collect();
    let mut problem = ours.locked.iter().find(|(name, _)| flows.concern(name)).map(|(_, why)| why.clone());
    let only = |clock: &Clock, flows_in: &dyn Fn(&str, SiteId) -> bool| {
        clock.restrict(|site, stream| ours.tables.get(&stream).is_some_and(|table| flows_in(&table.name, site)))
    };
    let missing = only(&ours.clock, &|name, site| flows.is_sent(name, site)).difference(holds);
    for (site, stream) in missing.origins() {
        let (Some(table), lag) = (ours.tables.get(&stream), lags.entry(site).or_default()) else { continue };
        let readable = for_reading(table.table, Parts::Heads, Deadline::of_statement())?;
        if let Err(blocked) = &readable {
            problem = problem.or(Some(blocked.told(&stream_label(table))?));
            continue;
        }
        for &(lane, seq) in missing.lanes(site, stream) {
            let theirs = holds.get(site, stream, lane);
            let first = first_stamp_from(table, &Dot { site, stream, lane, seq: theirs + 1 })?;
            lag.missing += seq - theirs;
            lag.oldest = lag.oldest.into_iter().chain(first.map(|(_, stamp)| stamp)).min();
        }
    }
    for dot in only(holds, &|name, site| flows.is_taken(name, site)).difference(&ours.clock).iter() {
        lags.entry(dot.site).or_default().behind += dot.seq - ours.clock.get(dot.site, dot.stream, dot.lane);
    }
    if problem.is_some() {
        // Report at least one row, or the error would be lost.
        let own = flows.own.map_or_else(catalog::site_if_any, |own| Ok(Some(own)))?;
        lags.extend(own.map(|own| (own, Lag::default())));
    }
    Ok((lags, problem))
}

/// Returns the seq and the timestamp of the first stored event from a dot on.
pub fn first_stamp_from(table: &StreamTable, &Dot { ref site, lane, seq, .. }: &Dot) -> Result<Option<(u64, Hlc)>> {
    // SAFETY: the relation is open for as long as the scan.
    unsafe {
        let relation = pg_sys::try_relation_open(table.table, pg_sys::AccessShareLock as i32);
        if relation.is_null() {
            return Ok(None);
        }
        let event =
            Scan::begin(relation, relation::primary_key(relation)?, Visibility::Snapshot)?.event_from(site, lane, seq);
        pg_sys::relation_close(relation, pg_sys::NoLock as i32);
        Ok(event.map(|event| (event.seq, event.hlc)))
    }
}

// ---------------------------------------------------------------------------------------------------------------
// Waiting
// ---------------------------------------------------------------------------------------------------------------

/// Refuses to wait after an append, since other sites see the appended events only after this transaction commits.
pub fn refuse_after_append(function: &str) -> Result<()> {
    if !transaction::with(|t| t.has_written()) {
        return Ok(());
    }
    Err(Error::new(
        state::WRONG_STATE,
        format!("gundb.{function}() cannot be called in a transaction that has appended events"),
    )
    .detail("Other sites cannot see the events before the transaction commits.")
    .hint("Run COMMIT first.")
    .into())
}

/// Repeats a check until it succeeds or the time is over. Returns its last result.
pub fn wait_until(timeout_ms: i64, mut is_so: impl FnMut() -> Result<bool>) -> Result<bool> {
    let waiters = shared::database()?.waiters();
    let until = (run::now_ms() as i64).saturating_add(timeout_ms);
    loop {
        boundary::check_interrupts()?;
        // Prepared before the check, so that a notification between the check and the sleep is not missed.
        // SAFETY: a condition variable in shared memory; cancelled below, or by abort.
        unsafe { pg_sys::ConditionVariablePrepareToSleep(waiters) };
        let is_so = is_so()?;
        let left = until - run::now_ms() as i64;
        if is_so || left <= 0 {
            // SAFETY: pairs with the preparation above.
            unsafe { pg_sys::ConditionVariableCancelSleep() };
            return Ok(is_so);
        }
        spi::sleep(waiters, left.min(LOOK_EVERY_MS))?;
        // SAFETY: pairs with the preparation above.
        unsafe { pg_sys::ConditionVariableCancelSleep() };
    }
}

sql_function! {
    /// `wait_for(clock, peer, timeout)`
    fn gundb_wait_for(call) {
        let clock = call.clock(0)?;
        let clock = call.required(clock, "clock")?;
        let timeout = call.required(call.arg(2), "timeout")?;
        let timeout_ms = interval_ms(Some(timeout), "timeout")?;
        refuse_after_append("wait_for")?;
        let is_so = match call.text(1) {
            Some(name) => {
                let place = match catalog::find_peer(name)? {
                    Some(peer) => {
                        if peer::Options::parse(&peer.options).is_ok_and(|options| options.gather_ms > 0) {
                            crate::state::shared::database()?.ask_sync();
                        }
                        (peer.name, String::new())
                    }
                    None => match catalog::inbound_peers(name)?.into_iter().next() {
                        Some(site) => (site.name, site.role),
                        None => (peer::named(name)?.name, String::new()),
                    },
                };
                wait_until(timeout_ms, || peer_holds(&place, &clock, None))?
            }
            None => wait_until(timeout_ms, || is_here(&clock))?,
        };
        Ok(ret::bool(is_so))
    }
}

/// Returns whether the peer has confirmed that it holds all events up to the clock that are sent to it. `place` is its
/// name and role. `answer` is what it has said to hold, if that counts in place of its receipts.
pub fn peer_holds(place: &(String, String), clock: &Clock, answer: Option<&Clock>) -> Result<bool> {
    let known = catalog::held_by_peers()?;
    let found = known.iter().find(|peer| (&peer.name, &peer.role) == (&place.0, &place.1));
    let Some(peer) = found else { return Ok(false) };
    let flows = ExchangedStreams::with(peer)?;
    let streams = spi::with_latest_snapshot(catalog::streams)?.into_iter();
    let names = streams.map(|stream| (stream.stream, stream.name)).collect::<BTreeMap<StreamId, String>>();
    // An unknown stream may well be sent, so it counts.
    let flows = |dot: &Dot| names.get(&dot.stream).is_none_or(|name| flows.is_sent(name, dot.site));
    Ok(clock.iter().filter(flows).all(|dot| answer.unwrap_or(&peer.holds).covers(&dot)))
}

/// Returns whether this site holds all events up to the clock and its views show them; false while a stream is locked.
pub fn is_here(clock: &Clock) -> Result<bool> {
    let held = spi::with_latest_snapshot(|| heads::clock_now(Visibility::Snapshot))?;
    if !held.is_some_and(|held| covers(&held, clock)) {
        return Ok(false);
    }
    let awaiting = spi::with_latest_snapshot(catalog::awaiting_cuts)?;
    if awaiting.iter().any(|(table, _)| clock.origins().any(|(_, stream)| stream == table.stream)) {
        return Ok(false);
    }
    if shared::database()?.deferred(DeferredWork::TableRows).may_exist() && catalog::rows_lack_any_of(clock)? {
        return Ok(false);
    }
    Ok(!shared::database()?.deferred(DeferredWork::ViewUpdates).may_exist() || !catalog::lacks_any_of(clock)?)
}

fn covers(held: &Clock, clock: &Clock) -> bool {
    clock.difference(held).is_empty()
}
