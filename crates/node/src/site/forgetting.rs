//! Orders to forget and acknowledgements, at either kind of site.

use std::time::Duration;

use gundb_core::forget::{Decision, ForgetError, Target};
use gundb_core::members::{ReceiptLine, restored_ms, state_and_reason};
use gundb_core::timestamp::Micros;
use uuid::Uuid;

use crate::error::{Error, Kind, Result};
use crate::site::admin::{Admin, Admission};
use crate::site::postgres::connection::{Connection, Record, Value};
use crate::store::Edge;

/// Columns of [`Forgetting::orders`], as in `gundb.forgotten`.
pub const ORDER_COLUMNS: [&str; 7] = ["id", "stream", "key", "ordered_by", "site", "state", "reason"];

/// Columns of [`Forgetting::receipt`], as in `gundb.forget_receipt`.
pub const RECEIPT_COLUMNS: [&str; 7] = ["site", "state", "events", "destroyed", "reason", "restored", "site_id"];

/// An order that was given.
#[derive(serde::Serialize, serde::Deserialize)]
pub struct Ordered {
    pub id: Uuid,
    /// Number of its events at this site.
    pub events: u64,
    pub warnings: Vec<String>,
}

/// The functions of the same names in SQL.
pub trait Forgetting {
    fn forget(&self, stream: &str, target: &Target, keep: &[String]) -> Result<Ordered>;
    fn decide(&self, id: Uuid, decision: Decision) -> Result<()>;
    fn restore(&self, id: Uuid) -> Result<u64>;
    /// Returns a row for each order and site.
    fn orders(&self) -> Result<Vec<Vec<Option<String>>>>;
    /// Returns a row for each site about the orders of one call.
    fn receipt(&self, id: Uuid) -> Result<Vec<Vec<Option<String>>>>;
    fn set_forget_after(&self, time: Duration) -> Result<()>;
    fn acknowledge(&self) -> Result<()>;
    /// Returns the warnings.
    fn retire_site(&self, name: &str) -> Result<Vec<String>>;
}

impl Forgetting for Edge {
    fn forget(&self, stream: &str, target: &Target, keep: &[String]) -> Result<Ordered> {
        let stays = Admission::forbids_sending(&self.admissions()?, self.site(), stream).then(|| {
            format!("the order stays at this device, which may not send stream \"{stream}\"; give it at the hub too")
        });
        let forgotten = Edge::forget(self, stream, target, keep)?;
        let warnings = forgotten
            .warnings()
            .into_iter()
            .map(|(message, _)| message)
            .chain(forgotten.notices())
            .chain(stays)
            .collect();
        Ok(Ordered { id: forgotten.id, events: forgotten.events, warnings })
    }

    fn decide(&self, id: Uuid, decision: Decision) -> Result<()> {
        self.decide_forgetting(id, decision)
    }

    fn restore(&self, id: Uuid) -> Result<u64> {
        self.restore_forgotten(id)
    }

    fn orders(&self) -> Result<Vec<Vec<Option<String>>>> {
        let (log, definitions, mut rows) = (self.log()?, self.shown().definitions, Vec::new());
        let members = log.members()?;
        for request in log.requests(&members)? {
            let (first, from) = (&request.first, rows.len());
            let is_restored = restored_ms(&log, [&request])?.is_some();
            rows.extend(members.standings(&request).map(|(site, standing, _)| {
                let (state, reason) = state_and_reason(&standing, is_restored);
                vec![
                    Some(first.request.to_string()),
                    definitions.name(first.dot.stream).map(str::to_owned),
                    first.key.clone(),
                    Some(definitions.site_name(first.dot.site)),
                    Some(definitions.site_name(site)),
                    Some(state.to_owned()),
                    reason,
                ]
            }));
            rows[from..].sort();
        }
        Ok(rows)
    }

    fn receipt(&self, id: Uuid) -> Result<Vec<Vec<Option<String>>>> {
        let (log, definitions) = (self.log()?, self.shown().definitions);
        let members = log.members()?;
        let requests: Vec<_> = log.requests(&members)?.into_iter().filter(|request| request.belongs_to(id)).collect();
        if requests.is_empty() {
            return Err(ForgetError::NoRequest(id).into());
        }
        let restored_ms = restored_ms(&log, &requests)?;
        let row = |ReceiptLine { site, standing, events, destroyed_ms }| {
            let (state, reason) = state_and_reason(&standing, restored_ms.is_some());
            vec![
                Some(definitions.site_name(site)),
                Some(state.to_owned()),
                events.map(|events| events.to_string()),
                destroyed_ms.filter(|_| restored_ms.is_none()).and_then(time),
                reason,
                restored_ms.and_then(time),
                Some(site.to_string()),
            ]
        };
        let mut rows: Vec<_> = members.receipt(&log, &requests)?.into_iter().map(row).collect();
        rows.sort();
        Ok(rows)
    }

    fn set_forget_after(&self, time: Duration) -> Result<()> {
        Edge::set_forget_after(self, time)
    }

    fn acknowledge(&self) -> Result<()> {
        Edge::acknowledge(self)
    }

    fn retire_site(&self, name: &str) -> Result<Vec<String>> {
        let warnings = self.only_held_by(name)?;
        Edge::retire_site(self, name).map(|()| warnings)
    }
}

impl Forgetting for Connection {
    fn forget(&self, stream: &str, target: &Target, keep: &[String]) -> Result<Ordered> {
        let (key, ids) = match target {
            Target::Key(key) => (Some(key.as_str()), Vec::new()),
            Target::Ids(ids) => (None, ids.iter().map(Uuid::to_string).collect()),
        };
        let values = [Value::Text(stream), Value::Maybe(key), Value::Texts(Some(keep)), Value::Texts(Some(&ids))];
        let row = self.row("SELECT id::text, events::text FROM gundb.forget($1, $2, $3, $4::uuid[])", &values)?;
        Ok(Ordered { id: row.parsed(0)?, events: row.parsed(1)?, warnings: self.warnings() })
    }

    fn decide(&self, id: Uuid, decision: Decision) -> Result<()> {
        let statement = match decision {
            Decision::Stop => "SELECT FROM gundb.stop_forgetting($1::uuid)",
            Decision::Approve => "SELECT FROM gundb.approve_forgetting($1::uuid)",
        };
        self.rows(statement, &[Value::Text(&id.to_string())]).map(drop)
    }

    fn restore(&self, id: Uuid) -> Result<u64> {
        self.value("SELECT gundb.restore_forgotten($1::uuid)::text", &[Value::Text(&id.to_string())])
    }

    fn orders(&self) -> Result<Vec<Vec<Option<String>>>> {
        let columns = ORDER_COLUMNS.map(|column| format!("{column}::text")).join(", ");
        let statement = format!("SELECT {columns} FROM gundb.forgotten ORDER BY ordered, id, site COLLATE \"C\"");
        let row = |row: &Record| (0..ORDER_COLUMNS.len()).map(|at| Ok(row.optional(at)?.map(str::to_owned))).collect();
        self.rows(&statement, &[])?.iter().map(row).collect()
    }

    fn receipt(&self, id: Uuid) -> Result<Vec<Vec<Option<String>>>> {
        let statement =
            "SELECT site, state, events::text, (pg_catalog.date_part('epoch', destroyed) * 1000)::bigint::text, reason,
                    (pg_catalog.date_part('epoch', restored) * 1000)::bigint::text, site_id::text
               FROM gundb.forget_receipt($1::uuid) ORDER BY site COLLATE \"C\", site_id";
        let row = |row: &Record| {
            let text = |at| Ok::<_, Error>(row.optional(at)?.map(str::to_owned));
            let moment = |at| Ok::<_, Error>(row.optional(at)?.and_then(|ms| time(ms.parse().ok()?)));
            Ok(vec![text(0)?, text(1)?, text(2)?, moment(3)?, text(4)?, moment(5)?, text(6)?])
        };
        self.rows(statement, &[Value::Text(&id.to_string())])?.iter().map(row).collect()
    }

    fn set_forget_after(&self, time: Duration) -> Result<()> {
        Err(Error::new(Kind::Usage, "at a PostgreSQL site the waiting time is a setting of the server")
            .hint(format!("ALTER SYSTEM SET gundb.forget_after = '{}s'; SELECT pg_reload_conf();", time.as_secs())))
    }

    fn acknowledge(&self) -> Result<()> {
        self.run("SELECT gundb.acknowledge()")
    }

    fn retire_site(&self, name: &str) -> Result<Vec<String>> {
        self.rows("SELECT FROM gundb.retire_site($1)", &[Value::Text(name)]).map(|_| self.warnings())
    }
}

/// Returns the text of a time, given in milliseconds since 1970.
pub(crate) fn time(ms: u64) -> Option<String> {
    Micros::new(i64::try_from(ms).ok()?.checked_mul(1_000)?).map(|micros| micros.to_string())
}
