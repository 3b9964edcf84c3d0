//! The foreign keys of the tables of a schema, and of the schemas that they lead to.
//!
//! Must hold: no table joins while a parent's rows differ from those of the other sites, unless the two are in a
//! circle. The arriving rows would refer to this site's rows of the same keys, and keep these from getting new keys.

use crate::catalog::{self, SchemaTable};
use crate::error::Result;
use pgrx::pg_sys::Oid;
use std::collections::{HashMap, HashSet};

/// The tables to which each table refers.
pub struct Parents(HashMap<Oid, Vec<Oid>>);

impl Parents {
    pub fn read(schema: &str) -> Result<Parents> {
        let mut parents: HashMap<Oid, Vec<Oid>> = HashMap::new();
        let (mut seen, mut open) = (HashSet::from([schema.to_owned()]), vec![schema.to_owned()]);
        while let Some(schema) = open.pop() {
            for (child, parent, its_schema) in catalog::references_in_schema(&schema)? {
                parents.entry(child).or_default().push(parent);
                open.extend(seen.insert(its_schema.clone()).then_some(its_schema));
            }
        }
        Ok(Parents(parents))
    }

    pub fn of(&self, table: Oid) -> &[Oid] {
        self.0.get(&table).map_or(&[], Vec::as_slice)
    }

    pub fn children_of(&self, table: Oid) -> impl Iterator<Item = Oid> {
        self.0.iter().filter(move |(_, parents)| parents.contains(&table)).map(|(child, _)| *child)
    }

    /// Returns the parents of a table that do not refer back to it, directly or through other tables.
    pub fn outside_circles(&self, table: Oid) -> impl Iterator<Item = Oid> {
        self.of(table).iter().copied().filter(move |parent| !self.leads(*parent, table))
    }

    fn leads(&self, from: Oid, to: Oid) -> bool {
        let (mut seen, mut open) = (HashSet::new(), vec![from]);
        while let Some(table) = open.pop() {
            open.extend(self.of(table).iter().filter(|parent| seen.insert(**parent)));
        }
        seen.contains(&to)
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
