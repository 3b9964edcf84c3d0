//! The scopes that a call of `track_schema` gives to the tables of a schema.
//!
//! Must hold: in a schema with scopes, no table goes to all sites unless its options have said so.

use crate::catalog::{self, Reference, SchemaTable};
use crate::error::Result;
use crate::tracking::capture::all_rows::with_relation;
use crate::tracking::table::row_key::key_places;
use crate::tracking::table::{self, Tracked};
use gundb_core::tracked::options::{Columns, Scope, TableOptions};
use pgrx::pg_sys::Oid;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::collections::{BTreeMap, HashMap};

const GROUP: &str = "scope";

/// The source of a table's scopes, by the present names.
#[derive(Serialize, Deserialize, Clone, PartialEq, Eq)]
pub enum Choice {
    Everywhere,
    Column { name: String, group: String },
    Child { parent: String, by: Vec<String>, to: Vec<String> },
}

/// The reason why a table is refused, and options that would settle it.
#[derive(Clone)]
pub struct Doubt {
    pub why: String,
    pub fix: Option<String>,
}

pub type Verdict = core::result::Result<Choice, Doubt>;

/// The verdicts by the names of the tables.
#[derive(Default)]
pub struct Choices(pub HashMap<String, Verdict>);

impl Choice {
    /// Returns the choice that a table has.
    pub fn of(tracked: &Tracked) -> Result<Choice> {
        let Some(scoping) = tracked.declarations.declared_scoping() else { return Ok(Choice::Everywhere) };
        let name = |table: &Tracked, property: &String| table.column(property).map_or(property, |it| &it.name).clone();
        let Some(stream) = &scoping.parent else {
            return Ok(Choice::Column { name: name(tracked, &scoping.column), group: scoping.group.clone() });
        };
        let parent = table::of_stream(stream)?.map(table::find).transpose()?.flatten();
        let names =
            |(by, to): &(String, String)| (name(tracked, by), parent.as_ref().map_or(to.clone(), |it| name(it, to)));
        let (by, to) = scoping.by.iter().map(names).unzip();
        let place = parent.map(|parent| catalog::qualified_name(parent.table)).transpose()?;
        Ok(Choice::Child { parent: place.map_or(stream.clone(), |place| place.table), by, to })
    }

    pub fn options(self) -> TableOptions {
        let none = TableOptions::default();
        match self {
            Choice::Everywhere => none,
            Choice::Column { name, group } => {
                TableOptions { scope: Some(Scope::Column(name)), group: Some(group), ..none }
            }
            Choice::Child { parent, by, .. } => {
                TableOptions { parent: Some(parent), by: Some(Columns::Several(by)), ..none }
            }
        }
    }
}

impl Choices {
    /// Decides for the tables that are shared. Unless the call `is_first` with scopes, `each` skips the tracked ones.
    pub fn make(
        tables: &[&SchemaTable],
        options: &BTreeMap<String, TableOptions>,
        each: &TableOptions,
        is_first: bool,
    ) -> Result<Choices> {
        let (mut all, mut open, none) = (Choices::default(), Vec::new(), TableOptions::default());
        for &table in tables {
            let (own, tracked) = (options.get(&table.name).unwrap_or(&none), table::find(table.oid)?);
            let present = tracked.as_deref().map(Choice::of).transpose()?;
            let present = present.filter(|choice| !is_first || *choice != Choice::Everywhere);
            let columns = catalog::column_facts(table.oid)?;
            let has = |name: &String| columns.iter().any(|column| column.name == *name);
            let group = own.group.clone().or(each.group.clone()).unwrap_or(GROUP.to_owned());
            let leads = || leads(table, tables, own, each, tracked.as_deref());
            let verdict = match (&own.scope, &each.scope, present) {
                (Some(Scope::None(_)), ..) => Ok(Choice::Everywhere),
                (Some(Scope::Column(name)), ..) if !has(name) => doubt(format!("it has no column \"{name}\"")),
                (Some(Scope::Column(name)), ..) => Ok(Choice::Column { name: name.clone(), group }),
                _ if own.parent.is_some() || own.by.is_some() => named_parent(own, leads()?, tables)?,
                (_, _, Some(present)) if own.group.is_none() => Ok(present),
                (_, Some(Scope::Column(name)), _) if has(name) => Ok(Choice::Column { name: name.clone(), group }),
                _ if own.group.is_some() => doubt("only a table with a scope column chooses its group".to_owned()),
                _ => {
                    open.push((&table.name, leads()?));
                    continue;
                }
            };
            all.0.insert(table.name.clone(), verdict);
        }
        all.find_children(&open);
        for table in tables.iter().filter(|table| all.depth(&table.name).is_none()).collect::<Vec<_>>() {
            all.0.insert(table.name.clone(), doubt("its parents lead to no table with a scope column".to_owned()));
        }
        Ok(all)
    }

    /// A table counts as scoped as soon as it refers to one that is, so the result does not depend on their order.
    fn find_children(&mut self, open: &[(&String, Vec<Choice>)]) {
        let mut scoped = Vec::from_iter(
            self.0.iter().filter(|(_, it)| !matches!(it, Ok(Choice::Everywhere))).map(|(name, _)| name.clone()),
        );
        let is_among =
            |scoped: &[String], lead: &Choice| matches!(lead, Choice::Child { parent, .. } if scoped.contains(parent));
        while let Some((name, _)) =
            open.iter().find(|(name, leads)| !scoped.contains(name) && leads.iter().any(|lead| is_among(&scoped, lead)))
        {
            scoped.push((*name).clone());
        }
        for (name, leads) in open {
            let fix = |options| Some(json!({ name.as_str(): options }).to_string());
            let verdict = match Vec::from_iter(leads.iter().filter(|lead| is_among(&scoped, lead)))[..] {
                [only] => Ok(only.clone()),
                [] => Err(Doubt {
                    why: "it has neither a scope column nor a scoped parent. Name one, skip it, or let it go to all sites".into(),
                    fix: fix(json!({ "scope": false })),
                }),
                [first, ..] => Err(Doubt {
                    why: "it refers to scoped tables in several ways. Name its parent".into(),
                    fix: fix(json!(first.clone().options())),
                }),
            };
            self.0.insert((*name).clone(), verdict);
        }
    }

    /// Returns the number of a table's ancestors; None if the last of them has no scopes.
    pub fn depth<'a>(&'a self, mut name: &'a str) -> Option<usize> {
        for depth in 0..=self.0.len() {
            match self.0.get(name) {
                Some(Ok(Choice::Child { parent, .. })) => name = parent,
                Some(Ok(Choice::Everywhere)) | None if depth > 0 => return None,
                _ => return Some(depth),
            }
        }
        None
    }
}

fn doubt(why: String) -> Verdict {
    Err(Doubt { why, fix: None })
}

/// Returns each way in which a table refers to another of these, by a foreign key or by the option `references`.
fn leads(
    table: &SchemaTable,
    tables: &[&SchemaTable],
    own: &TableOptions,
    each: &TableOptions,
    tracked: Option<&Tracked>,
) -> Result<Vec<Choice>> {
    let (mut references, columns) = (catalog::references_of(table.oid)?, catalog::column_facts(table.oid)?);
    let present =
        tracked.map(|it| it.options().clone().with_columns(|property| Some(it.column(property)?.name.clone())));
    for (column, name) in [own, each].into_iter().chain(&present).flat_map(|it| it.references.iter().flatten()) {
        let parent = tables.iter().find(|other| other.name == *name && other.oid != table.oid);
        if let Some(parent) = parent.filter(|_| columns.iter().any(|other| other.name == *column)) {
            let declared = Reference { parent: parent.oid, by: vec![column.clone()], to: key_names(parent.oid)? };
            references.extend((!references.contains(&declared)).then_some(declared));
        }
    }
    let lead = |Reference { parent, by, to }| {
        Some(Choice::Child { parent: tables.iter().find(|other| other.oid == parent)?.name.clone(), by, to })
    };
    Ok(references.into_iter().filter_map(lead).collect())
}

fn named_parent(own: &TableOptions, mut leads: Vec<Choice>, tables: &[&SchemaTable]) -> Result<Verdict> {
    leads.retain(|lead| {
        matches!(lead, Choice::Child { parent, by, .. }
            if own.parent.as_ref().is_none_or(|it| it == parent) && own.by.as_ref().is_none_or(|it| it.names() == by))
    });
    let parent = tables.iter().find(|table| Some(&table.name) == own.parent.as_ref());
    Ok(match (&leads[..], parent, &own.by) {
        ([only], ..) => Ok(only.clone()),
        (_, Some(parent), Some(by)) => match key_names(parent.oid)? {
            to if to.len() == by.names().len() => {
                Ok(Choice::Child { parent: parent.name.clone(), by: by.names().to_vec(), to })
            }
            to => doubt(format!("by must have a column for each of ({})", to.join(", "))),
        },
        _ => doubt("parent must name a shared table of its schema, and by the columns that refer to it".to_owned()),
    })
}

fn key_names(table: Oid) -> Result<Vec<String>> {
    // SAFETY: the relation is open.
    with_relation(table, |relation| unsafe {
        let names = table::column_names(relation);
        Ok(key_places(relation).unwrap_or_default().iter().filter_map(|place| names.get(place).cloned()).collect())
    })
}
