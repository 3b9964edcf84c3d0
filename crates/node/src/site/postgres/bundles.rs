//! Export and import of bundles through a database.

use std::collections::BTreeMap;

use gundb_core::Clock;
use gundb_core::bundle::{Bundle, decode_bundle, sealed_file};
use gundb_core::sync::filter::Filter;
use gundb_replication::Counts;

use crate::error::{Error, Kind, Result};
use crate::site::Found;
use crate::site::postgres::connection::{Connection, Value, rubbish};
use crate::store::Edge;

pub fn export(
    connection: &Connection,
    streams: Option<&[String]>,
    since: &Clock,
    found: Found<'_, (Bundle, Vec<u8>)>,
) -> Result<()> {
    streams.map(Filter::parse).transpose().map_err(|why| Error::new(Kind::Usage, why.to_string()))?;
    let since = since.to_string();
    let values = [Value::Texts(streams), Value::Text(&since)];
    connection.each("SELECT gundb.export_bundle($1, $2::gundb.clock)", &values, |row| {
        let bytes = row.bytes(0)?.to_vec();
        let bundle = decode_bundle(&bytes, &Edge::limits()).map_err(rubbish)?;
        found((bundle, bytes))
    })
}

pub fn export_sealed(
    connection: &Connection,
    receiver: &str,
    streams: Option<&[String]>,
    since: &Clock,
    found: Found<'_, Vec<u8>>,
) -> Result<()> {
    let since = since.to_string();
    let values = [Value::Text(receiver), Value::Texts(streams), Value::Text(&since)];
    let statement = "SELECT gundb.export_sealed_bundle($1, $2, $3::gundb.clock)";
    connection.each(statement, &values, |row| found(row.bytes(0)?.to_vec()))
}

/// Imports a bundle, which must be sealed if its sender is given.
pub fn import(connection: &Connection, bundle: &[u8], sender: Option<&str>) -> Result<Counts> {
    // Report a malformed bundle as damaged, which the database's error would not.
    if sealed_file(bundle, &Edge::limits()).is_err() {
        decode_bundle(bundle, &Edge::limits())
            .map_err(|why| Error::new(Kind::Damaged, format!("invalid bundle: {why}")))?;
    }
    connection.transaction(|| {
        let before = refused(connection)?;
        let call = if sender.is_some() { "import_sealed_bundle($2, $1)" } else { "import_bundle($1)" };
        let values: Vec<Value> = [Value::Bytes(bundle)].into_iter().chain(sender.map(Value::Text)).collect();
        let row = connection
            .row(&format!("SELECT i.new::text, i.known::text, i.pending::text FROM gundb.{call} i"), &values)?;
        let after = refused(connection)?;
        let is_new = |(dot, (_, tries)): &(&String, &(String, i64))| {
            before.get(*dot).is_none_or(|(_, tries_before)| tries_before < tries)
        };
        Ok(Counts {
            new: row.parsed(0)?,
            known: row.parsed(1)?,
            pending: row.parsed(2)?,
            refused: after.iter().filter(is_new).map(|(_, (reason, _))| reason.clone()).collect(),
        })
    })
}

/// Returns the refused events by dot, with the reason and the number of attempts.
fn refused(connection: &Connection) -> Result<BTreeMap<String, (String, i64)>> {
    let statement = "SELECT p.dot::text, pg_catalog.min(p.reason), pg_catalog.sum(p.tries)::text
                       FROM gundb.pending p WHERE p.kind IN ('fork', 'malformed') GROUP BY p.dot";
    let rows = connection.rows(statement, &[])?;
    rows.iter().map(|row| Ok((row.text(0)?.to_owned(), (row.text(1)?.to_owned(), row.parsed(2)?)))).collect()
}
