//! The lists of orders to forget, at either kind of site.

use gundb_core::forget::ForgetError;
use gundb_core::members::{ReceiptLine, restored_ms, state_and_reason};
use gundb_core::timestamp::Micros;
use uuid::Uuid;

use crate::error::{Error, Result};
use crate::site::postgres::connection::{Connection, Record, Value};
use crate::store::Edge;

/// Columns of [`Forgetting::orders`], as in `gundb.forgotten`.
pub const ORDER_COLUMNS: [&str; 7] = ["id", "stream", "key", "ordered_by", "site", "state", "reason"];

/// Columns of [`Forgetting::receipt`], as in `gundb.forget_receipt`.
pub const RECEIPT_COLUMNS: [&str; 7] = ["site", "state", "events", "destroyed", "reason", "restored", "site_id"];

/// Reads about orders to forget.
pub trait Forgetting {
    /// Returns a row for each order and site.
    fn orders(&self) -> Result<Vec<Vec<Option<String>>>>;
    /// Returns a row for each site about the orders of one call.
    fn receipt(&self, id: Uuid) -> Result<Vec<Vec<Option<String>>>>;
}

impl Forgetting for Edge {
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
}

impl Forgetting for Connection {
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
}

/// Returns the text of a time, given in milliseconds since 1970.
pub(crate) fn time(ms: u64) -> Option<String> {
    Micros::new(i64::try_from(ms).ok()?.checked_mul(1_000)?).map(|micros| micros.to_string())
}
