//! The rules that the options `references` and `unique` declare, and their check by key in large tables.

use crate::catalog::{self, Rule, SMALL_PAGES_MAX, quote_identifier, quote_literal};
use crate::error::Result;
use crate::pg::spi;
use crate::tracking::conflicts::orphans::changed_keys::{Search, condition};
use crate::tracking::table::column::Column;
use crate::tracking::table::{self, Tracked};
use gundb_core::Clock;
use gundb_core::tracked::options::{TableOptions, listed};
use std::collections::BTreeSet;
use std::rc::Rc;

pub struct ColumnRule {
    pub name: String,
    /// The quoted name of the table.
    label: String,
    columns: Vec<String>,
    /// None for `unique`.
    reference: Option<Reference>,
}

struct Reference {
    /// None if it is missing, or not tracked.
    parent: Option<Rc<Tracked>>,
    parent_label: String,
    parent_key: String,
    is_number: bool,
    /// True if the parent may be in a scope that this site lacks, or in a hidden partition.
    may_be_elsewhere: bool,
}

/// Returns the rules whose columns the table has.
pub fn of(tracked: &Tracked, options: &TableOptions) -> Result<Vec<ColumnRule>> {
    let label = catalog::quoted_table(tracked.table)?;
    let mut rules = Vec::new();
    for (property, parent_name) in options.references.iter().flatten() {
        let Some(column) = tracked.column(property) else { continue };
        let found = catalog::keyed_neighbour(tracked.table, parent_name)?;
        let parent = found.as_ref().map(|(parent, _)| table::find(*parent)).transpose()?.flatten();
        let is_partial = parent.as_ref().is_some_and(|parent| parent.is_divided() || parent.is_partitioned);
        let reference = Reference {
            parent,
            parent_label: catalog::quote_table(&catalog::qualified_name(tracked.table)?.schema, parent_name)?,
            // Without the parent the query fails, which health tells.
            parent_key: found.map_or_else(|| "id".to_owned(), |(_, key)| key),
            is_number: column.scale.is_some(),
            may_be_elsewhere: is_partial && catalog::Feature::Losses.is_installed(),
        };
        let name = format!("{property} refers to {parent_name}");
        rules.push(ColumnRule {
            name,
            label: label.clone(),
            columns: vec![column.name.clone()],
            reference: Some(reference),
        });
    }
    for group in listed(&options.unique) {
        let columns = group.iter().map(|property| Some(tracked.column(property)?.name.clone()));
        let Some(columns) = columns.collect::<Option<Vec<_>>>().filter(|names| !names.is_empty()) else { continue };
        rules.push(ColumnRule {
            name: format!("unique {}", group.join(", ")),
            label: label.clone(),
            columns,
            reference: None,
        });
    }
    Ok(rules)
}

impl ColumnRule {
    /// Returns the query for the rows that break the rule: all, or those that meet a condition on the row `c`.
    pub fn query(&self, condition: Option<&str>) -> String {
        let label = &self.label;
        let list = |prefix: &str| {
            Vec::from_iter(self.columns.iter().map(|name| prefix.to_owned() + &quote_identifier(name))).join(", ")
        };
        let Some(Reference { parent_label, parent_key, is_number, may_be_elsewhere, .. }) = &self.reference else {
            let (plain, own, other) = (list(""), list("c."), list("o."));
            return match condition {
                None => format!(
                    "SELECT * FROM {label} WHERE ({plain}) IN (SELECT {plain} FROM {label} GROUP BY {plain} HAVING count(*) > 1)"
                ),
                Some(condition) => format!(
                    "SELECT * FROM {label} c WHERE {condition}
                        AND EXISTS (SELECT FROM {label} o WHERE ({other}) = ({own}) AND (o.tableoid, o.ctid) <> (c.tableoid, c.ctid))"
                ),
            };
        };
        let own = list("c.");
        let is_set = if *is_number { " > 0" } else { "::pg_catalog.text <> ''" };
        let condition = condition.map(|condition| format!(" AND {condition}")).unwrap_or_default();
        let query = format!(
            "SELECT * FROM {label} c WHERE {own}{is_set} AND NOT EXISTS (SELECT FROM {parent_label} p WHERE p.{} = {own}){condition}",
            quote_identifier(parent_key)
        );
        if !may_be_elsewhere {
            return query;
        }
        let [parent, key] = [parent_label, parent_key].map(|name| quote_literal(name));
        format!(
            "SELECT * FROM ({query} OFFSET 0) c WHERE gundb.is_orphan({parent}, ARRAY[{key}], ARRAY[{own}::pg_catalog.text], false, NULL, NULL)"
        )
    }
}

/// The result of a check by key.
pub struct KeyCheck {
    /// The events of the rule's tables.
    pub held: Clock,
    /// True if none of those that were unchecked has broken the rule. Otherwise only its whole query can tell.
    pub is_intact: bool,
}

/// Checks the rows of the events that are not `checked`. Returns None if the whole query must always run: for a
/// small table, for a `check`, and for a parent whose changes are no events.
pub fn check_by_key(rule: &Rule, checked: Option<&Clock>) -> Result<Option<KeyCheck>> {
    if rule.is_check
        || !catalog::Feature::Losses.is_installed()
        || catalog::pages_of(rule.table)?.total <= SMALL_PAGES_MAX / 2
    {
        return Ok(None);
    }
    let Some(tracked) = table::find(rule.table)? else { return Ok(None) };
    let Some(own) = of(&tracked, tracked.options())?.into_iter().find(|one| one.name == rule.name) else {
        return Ok(None);
    };
    let mut sides = vec![(&tracked, own.columns.clone(), true)];
    if let Some(Reference { parent, parent_key, .. }) = &own.reference {
        let Some(parent) = parent.as_ref().filter(|parent| parent.key.len() == 1) else { return Ok(None) };
        sides.push((parent, vec![parent_key.clone()], false));
    }
    let mut check = KeyCheck { held: Clock::new(), is_intact: checked.is_some() };
    for (table, columns, is_child) in sides {
        let search = Search { columns: &columns, is_child, skips_own: false };
        let mut keys = BTreeSet::new();
        for part in table.parts()? {
            let (held, has_all) = search.add_keys(&part, checked.filter(|_| check.is_intact), &mut keys)?;
            check.held = check.held.join(&held);
            check.is_intact &= has_all;
        }
        let column_of_child = |column: &Column| Some(if is_child { &column.name } else { &own.columns[0] }.clone());
        if check.is_intact
            && let Some(condition) = spi::as_table_owner(table.table, || condition(table, column_of_child, &keys))?
        {
            check.is_intact = catalog::find_breaches(rule.table, &own.query(Some(&condition)), true)?.count == 0;
        }
    }
    Ok(Some(check))
}
