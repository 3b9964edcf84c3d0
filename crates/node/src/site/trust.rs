//! Keys and revocations, at either kind of site.

use gundb_core::Hlc;
use gundb_core::timestamp::Micros;
use gundb_trust::{Denial, Key, revocation, revoked_events};

use crate::error::Result;
use crate::site::postgres::connection::{Connection, Record, Value};
use crate::store::Edge;

/// Columns of [`Trust::sites`], as in `gundb.site`.
pub const SITE_COLUMNS: [&str; 3] = ["name", "site", "fingerprint"];
/// Columns of [`Trust::revocations`], as in `gundb.revocation`.
pub const REVOCATION_COLUMNS: [&str; 6] = ["name", "revoked_by", "revoked", "counts", "not_heard", "site"];
/// Columns of [`Trust::revoked_events`], as in `gundb.revoked_events`.
pub const EVENT_COLUMNS: [&str; 7] = ["stream", "id", "time", "type", "key", "data", "reverted"];

/// Rows of texts.
pub type Rows = Vec<Vec<Option<String>>>;

/// The functions of the same names in SQL.
pub trait Trust {
    fn site_key(&self) -> Result<Key>;
    fn recovery_code(&self) -> Result<String>;
    fn sites(&self) -> Result<Rows>;
    fn revocations(&self) -> Result<Rows>;
    fn revoked_events(&self, name: &str) -> Result<Rows>;
}

/// Returns the text of a time, given in milliseconds since 1970. It is empty if the time is out of range.
pub(super) fn time(ms: u64) -> String {
    ms.cast_signed().checked_mul(1_000).and_then(Micros::new).map(|time| time.to_string()).unwrap_or_default()
}

impl Trust for Edge {
    fn site_key(&self) -> Result<Key> {
        Ok(self.decide(|keys| gundb_trust::own_keys(keys))?.key().ok_or_else(Denial::lost_key)?)
    }

    fn recovery_code(&self) -> Result<String> {
        Ok(self.decide(|keys| gundb_trust::recovery_code(keys))?.reveal())
    }

    fn sites(&self) -> Result<Rows> {
        let (keys, definitions) = (self.read_keys(|keys| gundb_trust::known_keys(keys))?, self.shown().definitions);
        let row = |site| {
            let fingerprint = keys.get(site).map(|key| key.fingerprint().to_string());
            vec![Some(definitions.site_name(*site)), Some(site.to_string()), fingerprint]
        };
        let mut rows: Rows = keys.keys().chain(definitions.sites.keys()).map(row).collect();
        rows.sort();
        rows.dedup();
        Ok(rows)
    }

    fn revocations(&self) -> Result<Rows> {
        let row = |one: revocation::Listed| {
            let row = [
                one.name,
                one.revoked_by,
                time(one.revoked.millis()),
                one.counts.to_string(),
                one.not_heard.join(", "),
                one.site.to_string(),
            ];
            row.map(Some).to_vec()
        };
        Ok(self.read_keys(|keys| revocation::list(keys, &keys.log.retired()?))?.into_iter().map(row).collect())
    }

    fn revoked_events(&self, name: &str) -> Result<Rows> {
        let definitions = self.shown().definitions;
        let row = |revoked_events::RevokedEvent { event, is_reverted, .. }| {
            let (stream, id) = (definitions.name(event.dot.stream).map(str::to_owned), event.id.to_string());
            let (time, is_reverted) = (time(event.hlc.millis()), is_reverted.to_string());
            vec![stream, Some(id), Some(time), Some(event.kind), event.key, Some(event.data), Some(is_reverted)]
        };
        Ok(self.read_keys(|keys| revoked_events::list(keys, name))?.into_iter().map(row).collect())
    }
}

/// Returns the rows of a query whose columns are texts. The one at `stamp`, if any, becomes a time.
fn texts(
    connection: &Connection,
    statement: &str,
    values: &[Value<'_>],
    columns: usize,
    stamp: Option<usize>,
) -> Result<Rows> {
    let cell = |row: &Record, at| match stamp == Some(at) {
        true => Ok(Some(time(row.parsed::<Hlc>(at)?.millis()))),
        false => Ok(row.optional(at)?.map(str::to_owned)),
    };
    connection.rows(statement, values)?.iter().map(|row| (0..columns).map(|at| cell(row, at)).collect()).collect()
}

impl Trust for Connection {
    fn site_key(&self) -> Result<Key> {
        self.value("SELECT gundb.site_key()", &[])
    }

    fn recovery_code(&self) -> Result<String> {
        self.value("SELECT gundb.recovery_code()", &[])
    }

    fn sites(&self) -> Result<Rows> {
        let statement = "SELECT name, site::text, fingerprint FROM gundb.site ORDER BY name COLLATE \"C\", site";
        texts(self, statement, &[], SITE_COLUMNS.len(), None)
    }

    fn revocations(&self) -> Result<Rows> {
        let statement =
            "SELECT name, revoked_by, revoked::text, counts::text, pg_catalog.array_to_string(not_heard, ', '), site::text
                           FROM gundb.revocations()";
        texts(self, statement, &[], REVOCATION_COLUMNS.len(), Some(2))
    }

    fn revoked_events(&self, name: &str) -> Result<Rows> {
        let statement =
            "SELECT stream, id::text, hlc::text, type, key, data::text, reverted::text FROM gundb.revoked_events($1)";
        texts(self, statement, &[Value::Text(name)], EVENT_COLUMNS.len(), Some(2))
    }
}
