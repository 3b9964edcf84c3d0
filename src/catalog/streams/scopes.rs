//! Scopes: their declarations, and the tables of their streams.

use crate::catalog;
use crate::catalog::Feature;
use crate::catalog::streams::scope_names::scoped;
use crate::catalog::tracked::declarations::read;
use crate::error::{Error, Result, state};
use crate::pg::spi::{Arg, arg};
use gundb_core::StreamId;
use gundb_core::stream_name::group_of;
use pgrx::pg_sys::{self, Oid};
use std::collections::BTreeSet;

pub use gundb_core::tracked::SCOPES_KEY;

/// A tracked table, or only one of its scopes.
#[derive(Clone, Copy)]
pub struct PartId {
    pub table: Oid,
    pub scope: Option<StreamId>,
}

impl From<Oid> for PartId {
    fn from(table: Oid) -> PartId {
        PartId { table, scope: None }
    }
}

impl PartId {
    pub(in crate::catalog) fn scope_arg(self) -> Arg {
        self.scope.map_or(arg::of(pg_sys::UUIDOID, None), |scope| arg::uuid(scope.0.as_bytes()))
    }
}

/// Returns the own streams of the tables whose declarations have a member with this text.
pub fn scoped_with(member: &str, text: &str) -> Result<Vec<String>> {
    let statement = format!("SELECT DISTINCT key FROM ({}) s WHERE data->>$1 = $2 ORDER BY 1", scoped());
    read(&statement, &[member, text].map(arg::text), |row| row.text(1))
}

/// Returns true if this site, or a former identity of it, has given a table scopes.
pub fn has_declared_scopes() -> Result<bool> {
    let sites = read(&format!("SELECT DISTINCT site FROM ({}) s", scoped()), &[], |row| row.uuid(1))?;
    Ok(catalog::own_sites()?.iter().any(|own| sites.contains(own.0.as_bytes())))
}

/// Returns the own streams of the tables with scopes, each with its group. With a peer, those are left out whose scopes
/// that peer has declared.
pub fn scoped_tables(peer: Option<&str>) -> Result<Vec<(String, String)>> {
    let statement = format!("SELECT DISTINCT key, data->>'group', site FROM ({}) s ORDER BY 1, 2", scoped());
    let mut all = read(&statement, &[], |row| Some((row.text(1)?, row.text(2)?, row.uuid(3)?)))?;
    if let Some(peer) = peer.filter(|_| !all.is_empty())
        && Feature::Contacts.is_installed()
    {
        let statement = "SELECT site FROM gundb.contact WHERE name = $1 AND role = ''";
        let sites = read(statement, &[arg::text(peer)], |row| row.uuid(1))?;
        all.retain(|(.., hub)| !sites.contains(hub));
    }
    Ok(all.into_iter().map(|(stream, group, _)| (stream, group)).collect())
}

/// Returns the own streams of the tables that have parts in a stream; none if it is no scope.
pub fn scoped_in(stream: &str) -> Result<Vec<String>> {
    group_of(stream).map_or(Ok(Vec::new()), |group| scoped_with("group", group))
}

/// Returns true for a history with the name of a scope, unless a table is known to have it as its own stream.
pub fn looks_like_scope(name: &str) -> Result<bool> {
    let layouts = "SELECT FROM gundb.definition WHERE key = $1 AND type = 'TableTracked' AND NOT data ? 'scope'";
    Ok(group_of(name).is_some()
        && catalog::tracked_at(name)?.is_some()
        && read(layouts, &[arg::text(name)], |_| Some(()))?.is_empty())
}

/// Returns the tables of the scopes in whose groups this site tracks a table.
pub fn scope_tables() -> Result<Vec<Oid>> {
    let streams = catalog::current_streams()?;
    let mut groups = BTreeSet::from_iter(streams.iter().filter_map(|one| group_of(&one.name)));
    if !groups.is_empty() {
        let tracked = BTreeSet::from_iter(catalog::tracked_tables()?.into_iter().map(|(_, stream)| stream));
        let statement = format!("SELECT key, data->>'group' FROM ({}) s", scoped());
        let declared = read(&statement, &[], |row| tracked.get(&row.text(1)?).and(row.text(2)))?;
        groups.retain(|group| declared.iter().any(|other| other == group));
    }
    Ok(streams
        .iter()
        .filter(|one| group_of(&one.name).is_some_and(|it| groups.contains(it)))
        .map(|one| one.table)
        .collect())
}

/// Raises an error for the own stream of a table with scopes, whose readers would miss all changes.
pub fn refuse_if_divided(stream: &str) -> Result<()> {
    let statement = format!("SELECT data->>'group' FROM ({}) s WHERE key = $1", scoped());
    let Some(group) = read(&statement, &[arg::text(stream)], |row| row.text(1))?.pop() else { return Ok(()) };
    Err(Error::new(state::WRONG_OBJECT, format!("stream \"{stream}\" gets no events, since its table has scopes"))
        .hint(format!("Read a stream \"{group}/VALUE\", in which the table's keys begin with \"{stream}/\"."))
        .into())
}
