//! Columns whose values never repeat, although no index sees to that.
//!
//! Invariant: a few rows are no evidence. Columns count only if chance would have repeated their values several times.

use std::collections::HashMap;

use gundb_core::tracked::names::{is_named_like_number, snake_case, words};
use serde_json::Value;

use crate::advice::history::TIMES_MIN;
use crate::advice::references::{is_link, is_time};
use crate::advice::schema::{Column, Table};

/// Repeats that chance must have given: in a table that only links others, and in any other.
const LINK_REPEATS_MIN: f64 = 3.0;
const REPEATS_MIN: f64 = 10.0;
/// Names of the columns by which applications look a row up, and last words of those by which they do so in a list.
const HANDLES: [&str; 7] = ["login", "username", "user_name", "slug", "sku", "barcode", "isbn"];
const LABELS: [&str; 5] = ["name", "title", "code", "key", "slug"];

/// Returns groups of columns, each with its evidence. `refers` holds of the columns that refer to other rows.
pub fn groups(table: &Table, refers: impl Fn(&Column) -> bool) -> Vec<(Vec<usize>, &'static str)> {
    let free = Vec::from_iter((0..table.columns.len()).filter(|at| {
        let column = &table.columns[*at];
        !column.has_sequence && !is_time(column) && !table.is_unique(&column.name)
    }));
    let is_handle = |at: &usize| {
        HANDLES.contains(&snake_case(&table.columns[*at].name).as_str())
            && table.history.values(*at).count() >= TIMES_MIN
            && share_of_equal_pairs(&known(table, &[*at])) == 0.0
    };
    let handles = free.iter().copied().filter(is_handle);
    let mut found = Vec::from_iter(handles.map(|at| (vec![at], "it names a row, and never repeats")));
    let links = Vec::from_iter(free.iter().copied().filter(|at| refers(&table.columns[*at])));
    let is_label = |column: &Column| {
        words(&column.name).last().is_some_and(|word| LABELS.contains(&word.as_str()))
            || is_named_like_number(&table.name, &column.name)
    };
    let least = if is_link(table) { LINK_REPEATS_MIN } else { REPEATS_MIN };
    for &link in &links {
        let is_partner = |at: &usize| if links.contains(at) { *at > link } else { is_label(&table.columns[*at]) };
        for other in free.iter().copied().filter(is_partner) {
            let pair = vec![link.min(other), link.max(other)];
            if repeats_by_chance(table, &pair) >= least && share_of_equal_pairs(&known(table, &pair)) == 0.0 {
                found.push((pair, "each repeats, but never both together"));
            }
        }
    }
    found
}

/// Returns the values of some columns, in the rows that have them all.
fn known<'a>(table: &'a Table, columns: &[usize]) -> Vec<Vec<&'a Value>> {
    let rows = table.history.rows.iter();
    rows.filter_map(|row| columns.iter().map(|at| row[*at].as_ref().filter(|it| !it.is_null())).collect()).collect()
}

/// Returns the pairs of rows that would agree in all these columns, if the columns had nothing to do with each other.
fn repeats_by_chance(table: &Table, columns: &[usize]) -> f64 {
    let rows = known(table, columns);
    let share = |side: usize| share_of_equal_pairs(&Vec::from_iter(rows.iter().map(|row| row[side])));
    pairs_among(rows.len()) * (0..columns.len()).map(share).product::<f64>()
}

fn share_of_equal_pairs<T: Eq + std::hash::Hash>(values: &[T]) -> f64 {
    let mut counts = HashMap::<&T, usize>::new();
    values.iter().for_each(|value| *counts.entry(value).or_default() += 1);
    counts.into_values().map(pairs_among).sum::<f64>() / pairs_among(values.len()).max(1.0)
}

fn pairs_among(count: usize) -> f64 {
    (count * count.saturating_sub(1) / 2) as f64
}
