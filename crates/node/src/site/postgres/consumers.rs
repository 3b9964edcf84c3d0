//! Parked events of a database's consumers, and the numbers of events that wait for them.

use uuid::Uuid;

use crate::error::{Error, Kind, Result};
use crate::site::postgres::Database;
use crate::site::postgres::connection::{Record, Value, parsed};

/// A row of `gundb.parked`. Times are texts in UTC.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ParkedEvent {
    pub consumer: String,
    pub stream: String,
    pub id: Uuid,
    pub tries: u64,
    pub since: String,
    /// None if the event waits to be unparked, or behind another one.
    pub retry_at: Option<String>,
    /// The parked event that this one reverts.
    pub behind: Option<Uuid>,
    pub reason: Option<String>,
}

/// The numbers of events that wait for a consumer. Those that the site does not count are None.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Backlog {
    pub consumer: String,
    pub lag: Option<u64>,
    pub overdue: Option<u64>,
    pub parked: Option<u64>,
}

/// Returns the SQL expression for a time as a text such as 2026-11-23T00:41:07Z.
fn in_utc(time: &str) -> String {
    format!("pg_catalog.to_char({time} AT TIME ZONE 'UTC', 'YYYY-MM-DD\"T\"HH24:MI:SS\"Z\"')")
}

impl Database {
    /// Returns false for an extension before 0.4.0.
    fn parks(&self) -> Result<bool> {
        self.connection.value("SELECT (pg_catalog.to_regclass('gundb.parked') IS NOT NULL)::text", &[])
    }

    /// Returns the backlogs of all consumers, by name.
    pub fn backlogs(&self) -> Result<Vec<Backlog>> {
        let statement = match self.parks()? {
            true => "SELECT name, lag::text, overdue::text, parked::text FROM gundb.consumer_backlogs()",
            false => "SELECT name, lag::text, NULL::text, NULL::text FROM gundb.consumer ORDER BY name",
        };
        let backlog = |row: &Record| {
            let number = |at| row.optional(at)?.map(parsed).transpose();
            Ok(Backlog { consumer: row.parsed(0)?, lag: number(1)?, overdue: number(2)?, parked: number(3)? })
        };
        self.connection.rows(statement, &[])?.iter().map(backlog).collect()
    }

    /// Returns the parked events of one consumer, or of all that the role may see, oldest first.
    pub fn parked(&self, consumer: Option<&str>) -> Result<Vec<ParkedEvent>> {
        // An empty list would claim that nothing is parked.
        let is_shown = "SELECT name, (pg_catalog.pg_has_role('pg_monitor', 'USAGE') OR EXISTS (
                             SELECT FROM pg_catalog.pg_roles r
                              WHERE r.rolname = owner AND pg_catalog.pg_has_role(r.oid, 'USAGE')))::text
                        FROM gundb.consumer WHERE name = $1";
        if let Some(name) = consumer {
            let Some(row) = self.connection.rows(is_shown, &[Value::Text(name)])?.pop() else {
                return Err(Error::new(Kind::NotFound, format!("consumer \"{name}\" does not exist")));
            };
            if !row.is(1)? {
                return Err(Error::new(Kind::Storage, format!("permission denied for consumer \"{name}\""))
                    .hint("Connect as its owner, or as a member of pg_monitor."));
            }
        }
        let [since, retry_at] = ["p.since", "p.retry_at"].map(in_utc);
        let statement = format!(
            "SELECT p.consumer, p.stream, p.id::text, p.tries::text, {since}, {retry_at}, p.behind::text, p.reason
               FROM gundb.parked p WHERE $1::text IS NULL OR p.consumer = $1 ORDER BY p.consumer COLLATE \"C\", p.since"
        );
        let event = |row: &Record| {
            Ok(ParkedEvent {
                consumer: row.parsed(0)?,
                stream: row.parsed(1)?,
                id: row.parsed(2)?,
                tries: row.parsed(3)?,
                since: row.parsed(4)?,
                retry_at: row.optional(5)?.map(str::to_owned),
                behind: row.optional(6)?.map(parsed).transpose()?,
                reason: row.optional(7)?.map(str::to_owned),
            })
        };
        self.connection.rows(&statement, &[Value::Maybe(consumer)])?.iter().map(event).collect()
    }

    /// Makes all parked events of a consumer due, or one; or discards one. Returns their number.
    pub fn unpark(&self, consumer: &str, id: Option<Uuid>, discard: bool) -> Result<u64> {
        let (id, discard) = (id.map(|id| id.to_string()), discard.to_string());
        let values = [Value::Text(consumer), Value::Maybe(id.as_deref()), Value::Text(&discard)];
        self.connection.value("SELECT gundb.unpark($1, $2::uuid, $3::boolean)::text", &values)
    }
}
