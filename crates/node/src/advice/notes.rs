//! The notes on what neither options nor questions settle.

use gundb_core::phrases::{BLOCKS, IN_A_CLASH, NO_SEQUENCE, SKIP_IT};
use gundb_core::tracked::names::{has_word, snake_case};
use gundb_core::tracked::options::listed;

use crate::advice::history::TIMES_MIN;
use crate::advice::references::{is_reference, table_of};
use crate::advice::schema::{Column, Schema, Table};
use crate::advice::table::Advice;

/// Returns a note on the texts that every row has, and that a clash would take away.
pub fn of_nulls(schema: &Schema) -> Option<String> {
    let of_table = |table: &Table| {
        let is_filled = |at: usize| {
            table.history.values(at).count() >= TIMES_MIN
                && table.history.rows.iter().all(|row| !row[at].as_ref().is_some_and(|value| value.is_null()))
        };
        let columns = table.columns.iter().enumerate();
        let emptied = columns.filter(|(at, it)| !it.is_number && table.gets_null_in_clash(it) && is_filled(*at));
        Vec::from_iter(emptied.map(|(_, column)| format!("{}.{}", table.name, column.name)))
    };
    let columns = Vec::from_iter(schema.tables.iter().flat_map(of_table));
    (!columns.is_empty()).then(|| {
        format!(
            "If two sites enter the same value in {}, the later row gets NULL there, which no row has now. If the \
             application would fail on that, make the column NOT NULL: the value then gets a suffix instead.",
            columns.join(" or ")
        )
    })
}

pub fn of_table(advice: &Advice<'_>) -> Vec<String> {
    let (table, mut notes) = (advice.table, of_references(advice));
    if let sums @ [_, ..] = listed(&advice.assumed.sum) {
        notes.push(format!(
            "if {} count other rows, they drift when one site moves or recounts those while another adds some. \
             A \"check\" can tell",
            sums.join(", ")
        ));
    }
    if let Some(sequence) = advice.key_sequence() {
        notes.push(format!("keys from {sequence} do not rise with time, unless it is the key's default"));
    }
    let names_version =
        |value: &serde_json::Value| value.as_str().is_some_and(|it| it.to_lowercase().ends_with("version"));
    let mut keys = (0..table.columns.len()).filter(|at| table.is_unique(&table.columns[*at].name));
    if table.columns.len() <= 3 && keys.any(|at| table.history.values(at).any(names_version)) {
        notes.push("if a row holds the version of the schema, skip the table, or only one site migrates".to_owned());
    }
    let is_dealt_with = |warning: &&String| {
        let names = |column: &Column| warning.contains(&format!("\"{}\"", column.name));
        table.columns.iter().any(|column| names(column) && advice.is_settled(column))
            || warning.contains(BLOCKS)
            || warning.starts_with(SKIP_IT)
            || warning.starts_with(NO_SEQUENCE) && advice.key_sequence().is_some()
            || warning.starts_with(IN_A_CLASH) && advice.assumed.clash.is_some()
    };
    notes.extend(table.warnings.iter().filter(|warning| !is_dealt_with(warning)).cloned());
    notes
}

fn of_references(advice: &Advice<'_>) -> Vec<String> {
    let (table, mut notes, mut loose) = (advice.table, Vec::new(), Vec::new());
    for column in &table.columns {
        let name = &column.name;
        let named = |ending: &str| {
            table_of(advice.schema, snake_case(name).strip_suffix(ending)?).filter(|other| other.name != table.name)
        };
        let by_value = column.parent.as_ref().filter(|(_, by_value)| *by_value).map(|(parent, _)| parent);
        if let Some(parent) = by_value.or(named("_name").or(named("_code")).map(|other| &other.name)) {
            notes.push(format!(
                "\"{name}\" refers to {parent} by name. No option follows a rename or a clash at another site"
            ));
        }
        let may_refer = is_reference(column) || !column.has_sequence && has_word(name, &["id"]);
        if may_refer && !advice.refers(column) && !advice.is_settled(column) && table.key != [name.clone()] {
            loose.push(name.as_str());
        }
    }
    if !loose.is_empty() {
        let remedy = "Without \"references\" or \"check\", nothing tells when another site has deleted those";
        notes.push(format!("{} may refer to other rows. {remedy}", loose.join(", ")));
    }
    notes
}
