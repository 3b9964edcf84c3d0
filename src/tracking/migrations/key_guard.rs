//! Guards that keep a tracked table's key as it is.
//!
//! A table may lack its key while a dump is restored by several jobs, which create triggers and indexes in any order.
//! Statements on such a table are not guarded, since one of them brings the key.
//!
//! Unsafe: parse nodes, relation descriptors.

use crate::catalog;
use crate::error::{Error, Result, state};
use crate::pg::executor::elements;
use crate::pg::parser;
use crate::pg::relation::{find_key, find_primary_key};
use crate::tracking::table::declarations::own_sites;
use crate::tracking::table::{self, Tracked};
use pgrx::pg_sys::{self, Oid};
use std::rc::Rc;

/// Returns a table if it is tracked, and has the key of its events.
pub fn find_with_key(table: Oid) -> Result<Option<Rc<Tracked>>> {
    let Some(index) = key_index(table) else { return Ok(None) };
    match table::find(table)? {
        Some(tracked) if index.is_primary || other_declared_key(&tracked)?.is_none() => Ok(Some(tracked)),
        _ => Ok(None),
    }
}

/// Returns a tracked table that lacks the key of its events. The extension need not exist.
pub fn first_without_key(track_function: Oid) -> Result<Option<Oid>> {
    for (table, has_key) in catalog::tracked_with_doubtful_key(track_function)? {
        if !has_key || find_with_key(table)?.is_none() {
            return Ok(Some(table));
        }
    }
    Ok(None)
}

/// Returns the properties of the key that this site has declared for a table, if the table has another one.
fn other_declared_key(tracked: &Tracked) -> Result<Option<&[String]>> {
    let (own, mut layouts) = (own_sites()?, tracked.declarations.layouts(tracked.declarations.origin));
    let declared = layouts.rfind(|(site, _)| own.contains(site)).map(|(_, layout)| layout.key.as_slice());
    let present = || tracked.key.iter().map(|number| &tracked.columns[*number].property);
    Ok(declared.filter(|declared| !present().eq(*declared)))
}

/// Raises an error if a statement is a DROP INDEX of a tracked table's key. It cannot be checked afterwards, since
/// CONCURRENTLY commits by itself.
///
/// # Safety
/// `node` is a node of the parser's making.
pub unsafe fn refuse_drop(node: *const pg_sys::Node) -> Result<()> {
    // SAFETY: the node is read as what its tag says; the objects of DROP INDEX are lists of names.
    unsafe {
        let statement = node.cast::<pg_sys::DropStmt>();
        if (*node).type_ != pg_sys::NodeTag::T_DropStmt || (*statement).removeType != pg_sys::ObjectType::OBJECT_INDEX {
            return Ok(());
        }
        for name in elements((*statement).objects) {
            let Some(index) = parser::relation(pg_sys::makeRangeVarFromNameList(name.cast::<pg_sys::List>()))? else {
                continue;
            };
            let table = pg_sys::IndexGetRelation(index, true);
            if pg_sys::get_index_isreplident(index)
                && key_index(table).is_some_and(|key| key.oid == index)
                && catalog::is_tracked(table)?
            {
                let (name, label) = (catalog::quoted_table(index)?, catalog::quoted_table(table)?);
                let message = format!("cannot drop index {name} because it is the key of tracked table {label}");
                return Err(Error::new(state::IMMUTABLE, message)
                    .detail("The key says which events belong to a row.")
                    .hint(format!(
                        "Create another unique index on the same columns first, and run ALTER TABLE {label} REPLICA \
                         IDENTITY USING INDEX for it."
                    ))
                    .into());
            }
        }
    }
    Ok(())
}

struct KeyIndex {
    oid: Oid,
    is_primary: bool,
}

fn key_index(table: Oid) -> Option<KeyIndex> {
    // SAFETY: the relation is open while it is read.
    unsafe {
        let relation = pg_sys::try_relation_open(table, pg_sys::AccessShareLock as i32);
        if relation.is_null() {
            return None;
        }
        let index = find_key(relation).map(|oid| KeyIndex { oid, is_primary: find_primary_key(relation).is_some() });
        pg_sys::relation_close(relation, pg_sys::AccessShareLock as i32);
        index
    }
}
