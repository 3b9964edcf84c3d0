//! Peers of a database, managed with `gundb.add_peer` and related functions.

use std::time::Duration;

use gundb_trust::Expected;

use crate::error::Result;
use crate::peers::peer::{NewPeer, moved_url};
use crate::site::postgres::Database;
use crate::site::postgres::connection::{Record, Value};
use crate::site::postgres::figures::millis;
use crate::site::{ExchangeState, ListedPeer};

impl Database {
    /// Adds a peer. Empty lists mean the defaults.
    pub fn add_peer(
        &self,
        name: &str,
        url: &str,
        push: &[String],
        pull: &[String],
        accept: Option<&str>,
    ) -> Result<()> {
        let statement = "SELECT gundb.add_peer($1, $2, push => coalesce($3, '{*}'), pull => coalesce($4, '{*}'),
                                               accept => coalesce($5, 'any'))";
        let some = |patterns| Value::Texts(Some(patterns).filter(|patterns: &&[String]| !patterns.is_empty()));
        let values = [Value::Text(name), Value::Text(url), some(push), some(pull), Value::Maybe(accept)];
        self.connection.row(statement, &values).map(|_| ())
    }

    /// Sets the key that a peer must have.
    pub fn set_peer_key(&self, name: &str, key: Expected) -> Result<()> {
        let statement = "SELECT gundb.alter_peer($1, options => (SELECT p.options FROM gundb.peer p WHERE p.name = $1)
                                                                 || pg_catalog.jsonb_build_object('key', $2))";
        self.connection.row(statement, &[Value::Text(name), Value::Text(&key.to_string())]).map(|_| ())
    }

    /// Like [`Database::add_peer`], with a key. No parcel goes before the key is set.
    pub fn add_peer_with_key(&self, NewPeer { name, url, push, pull, accept, key }: NewPeer<'_>) -> Result<()> {
        self.connection.transaction(|| {
            self.add_peer(name, url, push, pull, accept)?;
            key.map_or(Ok(()), |key| self.set_peer_key(name, key))
        })
    }

    /// Gives a peer another address.
    pub fn move_peer(&self, name: &str, url: &str) -> Result<()> {
        let statement = "SELECT coalesce((SELECT p.url FROM gundb.peer p WHERE p.name = $1), '')";
        let url = moved_url(&self.connection.value::<String>(statement, &[Value::Text(name)])?, url);
        self.connection
            .row("SELECT gundb.alter_peer($1, url => $2)", &[Value::Text(name), Value::Text(&url)])
            .map(|_| ())
    }

    /// Exchanges events with a peer at once. Returns the reasons if that has not finished within ten seconds.
    pub fn try_peer(&self, name: &str) -> Result<Vec<String>> {
        self.connection.row("SELECT gundb.sync_now($1)", &[Value::Text(name)]).map(|_| self.connection.warnings())
    }

    /// Pauses or resumes a peer.
    pub fn pause_peer(&self, name: &str, paused: bool) -> Result<()> {
        let function = if paused { "gundb.pause_peer" } else { "gundb.resume_peer" };
        self.connection.row(&format!("SELECT {function}($1)"), &[Value::Text(name)]).map(|_| ())
    }

    /// Sets the time within which a sign of life is expected of a site, or restores the default.
    pub fn expect_contact(&self, name: &str, within: Option<Duration>) -> Result<()> {
        let within = within.map(|within| format!("{} s", within.as_secs()));
        let values = [Value::Text(name), Value::Maybe(within.as_deref())];
        self.connection.row("SELECT gundb.expect_contact($1, $2::interval)", &values).map(|_| ())
    }

    /// Drops a peer. Its events remain.
    pub fn drop_peer(&self, name: &str) -> Result<()> {
        self.connection.row("SELECT gundb.drop_peer($1)", &[Value::Text(name)]).map(|_| ())
    }

    /// Returns all peers with their status, in the format of an edge node's list.
    pub fn peers(&self) -> Result<Vec<ListedPeer>> {
        // Databases with an older version of the extension have no column "problem".
        let [contact, since] = [millis("s.last_contact"), millis("s.since")];
        let oldest = "pg_catalog.trunc(pg_catalog.date_part('epoch', s.oldest_to_send) * 1000)::bigint::text";
        let statement = format!(
            "SELECT coalesce(s.peer, s.role::text), s.url, pg_catalog.to_jsonb(s.push)::text, pg_catalog.to_jsonb(s.pull)::text,
                                s.accept, (s.state = 'paused')::text, s.state,
                                (s.state = 'connected' AND s.to_send = 0 AND s.to_receive = 0)::text, s.last_error,
                                s.to_send::text, s.to_receive::text, pg_catalog.to_jsonb(s)->>'problem', s.site::text,
                                s.software, {contact}, {since}, {oldest},
                                -- Judged only for an extension before 0.3.4, which has no gundb.site_status.
                                CASE WHEN s.state = 'connected' AND s.last_error_at > s.since
                                      AND s.last_error LIKE 'refused there, %' AND s.last_error NOT LIKE '%: a gap: %'
                                     THEN s.last_error END
                           FROM gundb.peer_status s
                          ORDER BY s.url IS NULL, coalesce(s.peer, s.role::text) COLLATE \"C\""
        );
        self.connection.rows(&statement, &[])?.iter().map(peer).collect()
    }
}

fn peer(row: &Record) -> Result<ListedPeer> {
    let patterns = |at| row.optional(at)?.map(serde_json::from_str).transpose().map_err(super::connection::rubbish);
    // An age is negative under a clock that was set back.
    let number = |at| -> Result<Option<u64>> { Ok(row.optional(at)?.and_then(|text| text.parse().ok())) };
    let now = ExchangeState {
        state: row.owned(6)?,
        synced: Some(row.optional(7)? == Some("true")),
        error: row.owned(8)?,
        to_send: number(9)?,
        to_receive: number(10)?,
        problem: row.owned(11)?,
        site: row.optional(12)?.map(super::connection::parsed).transpose()?,
        software: row.owned(13)?,
        contact_ms: number(14)?,
        since_ms: number(15)?,
        oldest_to_send_ms: number(16)?,
        waits: row.owned(17)?,
        ..ExchangeState::default()
    };
    Ok(ListedPeer {
        name: row.owned(0)?,
        url: row.owned(1)?,
        push: patterns(2)?,
        pull: patterns(3)?,
        accept: row.owned(4)?,
        paused: row.is(5)?,
        now: Some(now),
        ..ListedPeer::default()
    })
}
