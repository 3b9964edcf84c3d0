//! The things that a failover or a restore can make count twice.

use crate::catalog::query::Query;
use crate::catalog::{Feature, set_trust_note, trust_notes};
use crate::error::Result;
use crate::pg::spi::{Mode, Row, arg};
use gundb_core::definitions::SCHEMA_REPORTED;
use gundb_core::{Clock, Hlc, SiteId};

/// Start of the names of the notes about consumers whose work may have come back.
const RETURNED_WORK: &str = "returned work/";

/// Says what a failover that loses commits would do to this site. None if the server has no physical standby.
pub fn failover_risks(own: SiteId) -> Result<Option<Vec<String>>> {
    // Logical subscribers connect to a database, and programs that only copy the log replay nothing.
    let standby = "SELECT FROM pg_catalog.pg_stat_replication r JOIN pg_catalog.pg_stat_activity a USING (pid)
                    WHERE a.datid IS NULL AND r.replay_lsn IS NOT NULL";
    let risks = "
        SELECT 'numbers of a series can repeat' WHERE EXISTS (SELECT FROM pg_catalog.pg_trigger WHERE tgname = 'gundb_series')
         UNION ALL
        SELECT 'a step of the schema can be made twice'
         WHERE EXISTS (SELECT FROM gundb.definition WHERE type = $1 AND data->>'follows' = $2::text)
         UNION ALL
        SELECT 'the work of a consumer can count twice' WHERE EXISTS (SELECT FROM gundb.consumer_state)";
    let args = [arg::text(SCHEMA_REPORTED), arg::text(&own.0.to_string())];
    let query = Query::owner(Mode::Read).as_of_now();
    query.exists(standby, &[])?.then(|| query.rows(risks, &args, |row| row.text(1))).transpose()
}

/// A consumer that existed at some time.
pub struct EarlierConsumer {
    pub name: String,
    pub stream: Option<String>,
    pub position: Clock,
    /// True if it has moved after that time, or has parked events.
    pub may_have_worked: bool,
}

/// Returns the consumers that were created before a stamp.
pub fn consumers_before(stamp: Hlc) -> Result<Vec<EarlierConsumer>> {
    let statement = "SELECT name, stream, position,
                            coalesce(moved > at, false) OR name IN (SELECT consumer FROM gundb.consumer_parked)
                       FROM gundb.consumer_state, pg_catalog.to_timestamp($1 / 1000.0) at WHERE created < at + '1 ms'";
    let consumer = |row: Row| {
        Some(EarlierConsumer {
            name: row.text(1)?,
            stream: row.text(2),
            position: row.clock(3).ok()??,
            may_have_worked: row.bool(4)?,
        })
    };
    let args = [arg::int8(stamp.millis().cast_signed())];
    Query::owner(Mode::Read).as_of_now().rows(statement, &args, consumer)
}

/// Notes that events written from a stamp on have come back, which may be a consumer's work; or ends that.
pub fn set_returned_work(consumer: &str, since: Option<Hlc>) -> Result<()> {
    let note = since.map(|since| serde_json::json!([consumer, since.time_text()]).to_string());
    if Feature::Keys.is_installed() {
        set_trust_note(&format!("{RETURNED_WORK}{consumer}"), note.as_deref())
    } else {
        Ok(())
    }
}

/// Returns those consumers, each with that time.
pub fn returned_work() -> Result<Vec<(String, String)>> {
    let notes = if Feature::Keys.is_installed() { trust_notes(RETURNED_WORK)? } else { Vec::new() };
    Ok(notes.iter().filter_map(|note| serde_json::from_str(note).ok()).collect())
}
