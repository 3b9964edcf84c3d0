//! Comparison of this site's contents with those of a peer: the answering side, and the SQL function that asks.
//!
//! [`gundb_core::compare`] decides on the questions and interprets the answers. A backend opens no connection of its
//! own. It asks the worker, which questions the peer within its session and stores the result in `gundb.comparison`.
//!
//! Must hold: a peer learns only the names of streams that it does not exchange with this site. All sites know those
//! anyway.
//!
//! Unsafe: relations, each closed before a function returns.

use crate::catalog::{self, StreamTable};
use crate::error::{Error, Result, internal, state};
use crate::log::consumer::interval_ms;
use crate::log::heads;
use crate::pg::scan::{Scan, Visibility};
use crate::pg::{random, relation, spi};
use crate::replication::{durability, peer, status, url};
use crate::settings;
use crate::sql_function;
use crate::state::shared;
use gundb_core::compare::{Answer, HeldDigest, Inventory, Question, ViewDefinition};
use gundb_core::{Chain, Clock, Dot, StreamId};
use gundb_replication::LinkConfiguration;
use pgrx::pg_sys;
use std::collections::BTreeMap;

/// Columns of `gundb.compare`, which are also the names in a report.
const COLUMNS: [&str; 12] = [
    "kind",
    "name",
    "result",
    "differs_at",
    "common",
    "only_here",
    "only_there",
    "first_only_here",
    "first_only_there",
    "digest_here",
    "digest_there",
    "detail",
];

/// Returns whether this site's configuration exchanges the stream in either direction.
fn is_exchanged(configuration: &LinkConfiguration, name: &str) -> bool {
    configuration.push.matches(name) || configuration.pull.matches(name)
}

/// Returns an inventory of this site for a peer with this link configuration.
pub fn inventory(configuration: &LinkConfiguration) -> Result<Inventory> {
    spi::as_owner(|| {
        let streams = catalog::streams()?.into_iter().map(|stream| stream.name);
        let streams =
            streams.map(|name| (name.clone(), is_exchanged(configuration, &name))).collect::<BTreeMap<_, _>>();
        let mut views = BTreeMap::new();
        if catalog::Feature::Views.is_installed() {
            for view in catalog::view_words()? {
                if streams.get(&view.stream) == Some(&true) {
                    let words = view.words.iter().map(Option::as_deref).collect::<Vec<_>>();
                    views.insert(view.name, ViewDefinition::of(&view.stream, &words));
                }
            }
        }
        let mut holes = Vec::new();
        for (name, _) in streams.iter().filter(|(_, is_exchanged)| **is_exchanged) {
            holes.extend(catalog::holes(Some(StreamId::of_name(name)))?);
        }
        Ok(Inventory { clock: heads::clock_from_indexes()?, streams, views, holes: Some(holes) })
    })
}

/// Returns this site's digests at these clocks.
pub fn digests(configuration: &LinkConfiguration, clocks: &[Clock]) -> Result<Vec<HeldDigest>> {
    spi::as_owner(|| {
        let streams = catalog::streams()?.into_iter().filter(|stream| is_exchanged(configuration, &stream.name));
        let streams = streams.map(|stream| (stream.stream, stream)).collect::<BTreeMap<_, _>>();
        clocks.iter().map(|clock| digest(&streams, clock)).collect()
    })
}

fn digest(streams: &BTreeMap<StreamId, StreamTable>, clock: &Clock) -> Result<HeldDigest> {
    let mut dots: BTreeMap<StreamId, Vec<Dot>> = BTreeMap::new();
    clock.iter().for_each(|dot| dots.entry(dot.stream).or_default().push(dot));
    let mut heads = Vec::with_capacity(clock.len());
    for (stream, dots) in dots {
        let Some(table) = streams.get(&stream) else { return Ok(None) };
        let Some(chains) = chains(table, &dots)? else { return Ok(None) };
        heads.extend(chains);
    }
    Ok(Some(gundb_core::digest(heads)))
}

/// Returns the chains at these positions of a stream, or None if one of them is missing.
fn chains(table: &StreamTable, dots: &[Dot]) -> Result<Option<Vec<(Dot, Chain)>>> {
    const LOCK: pg_sys::LOCKMODE = pg_sys::AccessShareLock as pg_sys::LOCKMODE;
    // SAFETY: the relation is open for as long as the scan.
    unsafe {
        let relation = pg_sys::try_relation_open(table.table, LOCK);
        if relation.is_null() {
            return Ok(None);
        }
        let mut scan = Scan::begin(relation, relation::primary_key(relation)?, Visibility::Snapshot)?;
        let chain = |dot: &Dot| Some((*dot, scan.event(&dot.site, dot.lane, dot.seq)?.chain));
        let chains = dots.iter().map(chain).collect();
        drop(scan);
        pg_sys::relation_close(relation, LOCK);
        Ok(chains)
    }
}

/// Answers a peer's question.
pub fn answer(configuration: &LinkConfiguration, question: &Question) -> Result<Answer> {
    Ok(match question {
        Question::Inventory => Answer::Inventory(inventory(configuration)?),
        Question::Digests(clocks) => Answer::Digests(digests(configuration, clocks)?),
        Question::Flush => {
            Answer::Flushed(durability::durable_part(spi::as_owner(|| heads::clock(None, Visibility::Snapshot))?)?)
        }
    })
}

sql_function! {
    /// `compare(peer, timeout)`
    fn gundb_compare(call) {
        let peer = peer::named(call.required(call.text(0), "peer")?)?;
        let timeout = call.required(call.arg(1), "timeout")?;
        let timeout_ms = interval_ms(Some(timeout), "timeout")?;
        check_dialled(&peer)?;
        let database = shared::database()?;
        let token = u64::from_be_bytes(random::bytes()?) as i64;
        database.ask_comparison(token, &peer.name);
        let mut found = None;
        status::wait_until(timeout_ms, || {
            found = catalog::comparison(token)?;
            Ok(found.is_some())
        })?;
        let unanswered = |what: String| Error::new(state::NO_CONNECTION, what);
        let report = match found {
            Some(Ok(report)) => report,
            Some(Err(problem)) => {
                return Err(unanswered(format!("cannot compare with peer \"{}\": {problem}", peer.name))
                    .hint("SELECT * FROM gundb.peer_status; shows the state of each peer.")
                    .into());
            }
            None => {
                return Err(unanswered(format!("peer \"{}\" did not answer within {timeout_ms} ms", peer.name))
                    .hint("Check the peer with SELECT * FROM gundb.peer_status; or increase the timeout: timeout => '1 \
                           min'.")
                    .into());
            }
        };
        let mut rows = call.rows().of_texts(COLUMNS.into_iter())?;
        let report: serde_json::Value =
            serde_json::from_str(&report).map_err(|why| internal(format!("a stored comparison is damaged: {why}")))?;
        for row in report.as_array().into_iter().flatten() {
            let texts = COLUMNS.map(|name| match row.get(name) {
                None | Some(serde_json::Value::Null) => None,
                Some(serde_json::Value::String(text)) => Some(text.clone()),
                Some(other) => Some(other.to_string()),
            });
            rows.push(&texts)?;
        }
        Ok(crate::pg::call::NULL)
    }
}

/// Raises an error if the worker has no session with the peer that could answer.
pub fn check_dialled(peer: &catalog::Peer) -> Result<()> {
    let name = &peer.name;
    // SAFETY: reads a flag.
    if unsafe { pg_sys::RecoveryInProgress() } {
        return Err(Error::new(state::READ_ONLY, "cannot ask a peer during recovery")
            .hint("Run it on the primary.")
            .into());
    }
    if peer.is_paused {
        return Err(peer::is_paused(name).into());
    }
    if !url::is_dialled(&peer.url) {
        return Err(Error::new(state::WRONG_STATE, format!("the server does not connect to peer \"{name}\" itself"))
            .hint("Comparing is only possible with peers that have a postgres:// URL. gundb run serves the others.")
            .into());
    }
    if !settings::dials_peers() {
        return Err(Error::new(state::WRONG_STATE, "cannot reach peers because gundb.dial_peers is off")
            .hint("ALTER SYSTEM SET gundb.dial_peers = on; SELECT pg_reload_conf();")
            .into());
    }
    if shared::database()?.worker_pid() == 0 {
        return Err(Error::new(state::WRONG_STATE, "the gundb worker is not running")
            .hint("Look for \"gundb\" in the server's log, and run SELECT * FROM gundb.health;")
            .into());
    }
    Ok(())
}
