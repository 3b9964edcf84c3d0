//! Sequences that the defaults of shared tables draw from, and that get no blocks of keys.

use crate::catalog::{self, DrawnSequence};
use crate::error::Result;
use gundb_core::tracked::draws::{ByName, Mentions, Objects};
use pgrx::pg_sys::Oid;
use std::collections::{BTreeMap, BTreeSet, HashMap};

/// Shared tables, each with the names of its shared columns.
pub type Shared = HashMap<Oid, Vec<String>>;

/// A sequence, and a table that draws from it.
pub struct Draw {
    /// Schema and name of the table.
    pub schema: String,
    pub table: String,
    pub sequence: DrawnSequence,
}

impl Draw {
    /// Returns the sequence's name as `sequences` and `skip` of the table's schema take it.
    pub fn name(&self) -> String {
        let DrawnSequence { schema, name, .. } = &self.sequence;
        if *schema == self.schema { name.clone() } else { format!("{schema}.{name}") }
    }
}

/// Returns each sequence without blocks once. It takes two queries, and one for each level of functions.
pub fn without_blocks(shared: &Shared) -> Result<Vec<Draw>> {
    let tables = Vec::from_iter(shared.keys().copied());
    let mut defaults = catalog::column_defaults(&tables)?;
    defaults.retain(|one| shared.get(&one.table).is_some_and(|columns| columns.contains(&one.column)));
    let defaults = Vec::from_iter(defaults.iter().map(|one| (one.table, Mentions::of(&one.expression))));
    let functions = called_by(defaults.iter().map(|(_, default)| default))?;
    let mut objects = Objects { functions, sequences: ByName::new(), owned: ByName::new() };
    let sequences = catalog::all_sequences(&tables)?;
    for (index, one) in sequences.iter().enumerate() {
        objects.sequences.entry(one.name.clone()).or_default().push((one.schema.clone(), index));
        if let Some((schema, table)) = one.owner.clone() {
            objects.owned.entry(table).or_default().push((schema, index));
        }
    }
    let mut users = BTreeMap::<_, BTreeSet<_>>::new();
    for (table, default) in &defaults {
        let name = catalog::qualified_name(*table)?;
        for index in objects.drawn_by(default, &name.schema) {
            // A table of the sequence's own schema comes first.
            let is_foreign = sequences[index].schema != name.schema;
            users.entry(index).or_default().insert((is_foreign, name.schema.clone(), name.table.clone()));
        }
    }
    let draws = sequences.into_iter().enumerate().filter(|(_, one)| !one.has_blocks).filter_map(|(index, sequence)| {
        users.remove(&index)?.pop_first().map(|(_, schema, table)| Draw { schema, table, sequence })
    });
    Ok(draws.collect())
}

/// Returns the functions that these texts call, directly or through others.
fn called_by<'a>(texts: impl Iterator<Item = &'a Mentions>) -> Result<ByName<Mentions>> {
    let names = |text: &Mentions| Vec::from_iter(text.calls.iter().map(|(_, name)| name.clone()));
    let (mut functions, mut asked) = (ByName::new(), BTreeSet::new());
    let mut open = Vec::from_iter(texts.flat_map(names));
    loop {
        open.retain(|name| asked.insert(name.clone()));
        if open.is_empty() {
            return Ok(functions);
        }
        for (name, schema, body) in catalog::function_bodies(&core::mem::take(&mut open))? {
            let body = Mentions::of(&body);
            open.extend(names(&body));
            functions.entry(name).or_default().push((schema, body));
        }
    }
}
