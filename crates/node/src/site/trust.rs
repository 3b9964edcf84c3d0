//! Keys, revocations and sealed bundles, at either kind of site.

use gundb_core::timestamp::Micros;
use gundb_core::{Clock, Hlc};
use gundb_replication::Counts;
use gundb_replication::courier::envelope::open_imported;
use gundb_trust::{Denial, Expected, Key, arrears, late, lost, parcel, revocation, signatures};
use uuid::Uuid;

use crate::error::{Error, Kind, Result};
use crate::progress::Progress;
use crate::site::postgres::bundles;
use crate::site::postgres::connection::{Connection, Record, Value};
use crate::site::{Found, Site};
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
    /// Returns the warnings.
    fn revoke_site(&self, name: &str, undo: bool) -> Result<Vec<String>>;
    /// Gives a site a scope, or withdraws it. Returns the warnings.
    fn grant_scope(&self, name: &str, scope: &str, withdraw: bool) -> Result<Vec<String>>;
    fn revocations(&self) -> Result<Rows>;
    fn revoked_events(&self, name: &str) -> Result<Rows>;
    fn restore_revoked(&self, name: &str, before_ms: Option<u64>, ids: Option<&[Uuid]>) -> Result<u64>;
    fn take_back_events(&self, name: &str) -> Result<u64>;
    fn give_up_events(&self) -> Result<u64>;
    fn accept_key(&self, name: &str, key: &str) -> Result<()>;
    /// Sets `require_signatures`. None is `auto`.
    fn require_signatures(&self, setting: Option<bool>) -> Result<()>;
    fn export_sealed(
        &self,
        receiver: &str,
        streams: Option<&[String]>,
        since: &Clock,
        found: Found<'_, Vec<u8>>,
    ) -> Result<()>;
    fn import_sealed(&self, sender: &str, bundle: &[u8]) -> Result<Counts>;
}

fn time(ms: u64) -> String {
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

    fn grant_scope(&self, name: &str, scope: &str, withdraw: bool) -> Result<Vec<String>> {
        let configuration = self.directory().map(|directory| directory.join(crate::peers::config::FILE_NAME));
        crate::peers::scopes::grant(self, &configuration.unwrap_or_default(), name, scope, withdraw)
    }

    fn revoke_site(&self, name: &str, undo: bool) -> Result<Vec<String>> {
        match undo {
            true => self.decide(|keys| revocation::withdraw(keys, name)).map(|_| Vec::new()),
            false => self.decide(|keys| {
                let (_, changes) = revocation::revoke(keys, name)?;
                Ok((Vec::from_iter(arrears::revocation_warning(keys, name)?), changes))
            }),
        }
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
        let row = |late::Late { event, is_reverted, .. }| {
            let (stream, id) = (definitions.name(event.dot.stream).map(str::to_owned), event.id.to_string());
            let (time, is_reverted) = (time(event.hlc.millis()), is_reverted.to_string());
            vec![stream, Some(id), Some(time), Some(event.kind), event.key, Some(event.data), Some(is_reverted)]
        };
        Ok(self.read_keys(|keys| late::list(keys, name))?.into_iter().map(row).collect())
    }

    fn restore_revoked(&self, name: &str, before_ms: Option<u64>, ids: Option<&[Uuid]>) -> Result<u64> {
        self.decide(|keys| late::restore(keys, name, before_ms, ids))
    }

    fn take_back_events(&self, name: &str) -> Result<u64> {
        self.decide(|keys| lost::take_back(keys, name))
    }

    fn give_up_events(&self) -> Result<u64> {
        self.decide(|keys| lost::give_up(keys))
    }

    fn accept_key(&self, name: &str, key: &str) -> Result<()> {
        self.decide(|keys| signatures::accept_key(keys, name, key))
    }

    fn require_signatures(&self, setting: Option<bool>) -> Result<()> {
        self.decide(|_| Ok(((), vec![signatures::set_required(setting)])))
    }

    fn export_sealed(
        &self,
        receiver: &str,
        streams: Option<&[String]>,
        since: &Clock,
        found: Found<'_, Vec<u8>>,
    ) -> Result<()> {
        export_sealed(self, self, receiver, streams, since, found)
    }

    fn import_sealed(&self, sender: &str, bundle: &[u8]) -> Result<Counts> {
        let sender = Expected::Key(self.read_keys(|keys| gundb_trust::receiver(keys, sender))?);
        self.import(&open_imported(self, bundle, Some(sender), &Edge::limits())?)
    }
}

/// Seals the bundles that a site exports with the keys of its edge store.
pub(super) fn export_sealed(
    site: &dyn Site,
    edge: &Edge,
    receiver: &str,
    streams: Option<&[String]>,
    since: &Clock,
    found: Found<'_, Vec<u8>>,
) -> Result<()> {
    let receiver = edge.read_keys(|keys| gundb_trust::receiver(keys, receiver))?;
    site.export(streams, since, &Progress::default(), &mut |(_, bytes)| {
        found(parcel::seal(edge.decide(|keys| gundb_trust::own_keys(keys))?, &receiver, &bytes)?)
    })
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

    fn grant_scope(&self, name: &str, scope: &str, withdraw: bool) -> Result<Vec<String>> {
        let statement = format!("SELECT FROM gundb.grant_scope($1, $2, {withdraw})");
        self.rows(&statement, &[Value::Text(name), Value::Text(scope)]).map(|_| self.warnings())
    }

    fn revoke_site(&self, name: &str, undo: bool) -> Result<Vec<String>> {
        self.rows(&format!("SELECT FROM gundb.revoke_site($1, {undo})"), &[Value::Text(name)]).map(|_| self.warnings())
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

    fn restore_revoked(&self, name: &str, before_ms: Option<u64>, ids: Option<&[Uuid]>) -> Result<u64> {
        let (before, ids) = (before_ms.map(time), ids.map(|ids| ids.iter().map(Uuid::to_string).collect::<Vec<_>>()));
        let values = [Value::Text(name), Value::Maybe(before.as_deref()), Value::Texts(ids.as_deref())];
        self.value("SELECT gundb.restore_revoked($1, $2::timestamptz, $3::uuid[])::text", &values)
    }

    fn take_back_events(&self, name: &str) -> Result<u64> {
        self.value("SELECT gundb.take_back_events($1)::text", &[Value::Text(name)])
    }

    fn give_up_events(&self) -> Result<u64> {
        self.value("SELECT gundb.give_up_events()::text", &[])
    }

    fn accept_key(&self, name: &str, key: &str) -> Result<()> {
        self.rows("SELECT FROM gundb.accept_key($1, $2)", &[Value::Text(name), Value::Text(key)]).map(drop)
    }

    fn require_signatures(&self, _: Option<bool>) -> Result<()> {
        Err(Error::new(Kind::Usage, "at a PostgreSQL site this is a setting of the server")
            .hint("Set gundb.require_signatures by ALTER SYSTEM, and run SELECT pg_reload_conf();"))
    }

    fn export_sealed(
        &self,
        receiver: &str,
        streams: Option<&[String]>,
        since: &Clock,
        found: Found<'_, Vec<u8>>,
    ) -> Result<()> {
        let since = since.to_string();
        let values = [Value::Text(receiver), Value::Texts(streams), Value::Text(&since)];
        self.each("SELECT gundb.export_sealed_bundle($1, $2, $3::gundb.clock)", &values, |row| {
            found(row.bytes(0)?.to_vec())
        })
    }

    fn import_sealed(&self, sender: &str, bundle: &[u8]) -> Result<Counts> {
        bundles::import(self, bundle, Some(sender))
    }
}
