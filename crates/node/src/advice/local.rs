//! Tables that each site may keep for itself: queues, caches, sessions, and the version of the schema.
//!
//! Invariant: a table is proposed only together with all tables that refer to it, and with its short-lived parents.

use std::collections::BTreeSet;

use gundb_core::tracked::names::{local_content, snake_case};

use crate::advice::history::TIMES_MIN;
use crate::advice::questions::{Proposal, Topic};
use crate::advice::references::is_link;
use crate::advice::schema::{Schema, Table};

pub fn proposals(schema: &Schema) -> Vec<Proposal> {
    let refers = |child: &Table, parent: &Table| {
        let has_foreign_key = child.columns.iter().any(|it| it.parent.as_ref().is_some_and(|it| it.0 == parent.name));
        child.name != parent.name && (has_foreign_key || is_part(child, parent))
    };
    let candidates = Vec::from_iter(schema.tables.iter().filter_map(|table| Some((table, why(table)?))));
    let (mut proposals, mut done) = (Vec::new(), BTreeSet::new());
    for (first, since) in &candidates {
        if !done.insert(&first.name) {
            continue;
        }
        let mut group = vec![*first];
        while let Some((next, _)) = candidates.iter().find(|(other, _)| {
            let is_bound = |member: &&Table| refers(member, other) && is_short_lived(other) || refers(other, member);
            !done.contains(&other.name) && group.iter().any(is_bound)
        }) {
            done.insert(&next.name);
            group.push(next);
        }
        let names = Vec::from_iter(group.iter().map(|table| table.name.clone()));
        let is_outside = |other: &&Table| !names.contains(&other.name);
        if schema.tables.iter().filter(is_outside).any(|other| group.iter().any(|member| refers(other, member))) {
            continue;
        }
        let rows = Vec::from_iter(group.iter().map(|table| format!("{} of {}", table.rows_text(), table.name)));
        let effect = format!("{} would not travel, nor would later ones", rows.join(" and "));
        let mut proposal = Proposal::new(Topic::Skip, names.join(" with "), since, effect);
        proposal.choice.skip = names;
        proposals.push(proposal);
    }
    proposals
}

/// Returns true if a table goes on from another in name and key, as `session_attribute` does from `session`.
fn is_part(child: &Table, parent: &Table) -> bool {
    child.snake_name.starts_with(&format!("{}_", parent.snake_name))
        && (1..child.key.len()).contains(&parent.key.len())
        && child.key.starts_with(&parent.key)
}

fn is_short_lived(table: &Table) -> bool {
    let (short, all) = (table.history.short_lives, table.history.inserts);
    short >= TIMES_MIN && short * 5 >= all * 4 && !is_link(table)
}

/// Returns the evidence that a table belongs to one installation.
fn why(table: &Table) -> Option<String> {
    if let Some(why) = &table.refusal {
        return Some(format!("it cannot be shared as it is: {why}"));
    }
    if is_short_lived(table) {
        let (short, all) = (table.history.short_lives, table.history.inserts);
        return Some(format!("{short} of {all} new rows were soon deleted, as in a queue or a cache"));
    }
    let name = snake_case(&table.name);
    match if name == "schema" { "the version of the schema" } else { local_content(&name)? } {
        // A table such as `rule_queues` only says which rows belong together.
        _ if is_link(table) => None,
        content if !content.contains("version") => Some(format!("its name suggests {content}")),
        _ => {
            // A table of this name may as well list the versions of a product.
            let may_be_data = ["version", "schema"].contains(&name.as_str())
                && (table.rows != Some(1) || table.columns.iter().any(|column| snake_case(&column.name) == "name"));
            let is_version = !may_be_data && table.columns.len() <= 3 && table.history.events < TIMES_MIN;
            is_version.then(|| "it looks like the version of the schema. Copy it once to each new site".to_owned())
        }
    }
}
