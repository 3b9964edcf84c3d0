//! The foreign keys among the tables of a schema.
//!
//! Must hold: a call joins no table after it has found that a parent's rows differ from those of the other sites. The
//! arriving rows would refer to this site's rows of the same keys, and keep these from getting new keys.

use crate::catalog::{self, SchemaTable};
use crate::error::Result;
use pgrx::pg_sys::Oid;
use std::collections::HashMap;

/// The tables to which each table refers.
pub struct Parents(HashMap<Oid, Vec<Oid>>);

impl Parents {
    pub fn read(schema: &str) -> Result<Parents> {
        let mut parents: HashMap<Oid, Vec<Oid>> = HashMap::new();
        for (child, parent) in catalog::references_in_schema(schema)? {
            parents.entry(child).or_default().push(parent);
        }
        Ok(Parents(parents))
    }

    pub fn of(&self, table: Oid) -> &[Oid] {
        self.0.get(&table).map_or(&[], Vec::as_slice)
    }

    /// Returns the indexes of the tables, each after those of its parents, except in circles.
    pub fn order(&self, tables: &[SchemaTable]) -> Vec<usize> {
        let mut unvisited: HashMap<Oid, usize> = tables.iter().enumerate().map(|(at, one)| (one.oid, at)).collect();
        let (mut order, mut path) = (Vec::new(), Vec::new());
        for table in tables {
            path.extend(unvisited.remove(&table.oid));
            while let Some(&at) = path.last() {
                match self.of(tables[at].oid).iter().find_map(|parent| unvisited.remove(parent)) {
                    Some(parent) => path.push(parent),
                    None => order.extend(path.pop()),
                }
            }
        }
        order
    }
}
