//! Finds the properties for the columns of a table that joins. [`gundb_core::tracked::Joiner`] decides.
//!
//! Unsafe: relation descriptors.

use crate::error::Result;
use crate::pg::relation::attribute;
use crate::tracking::capture::all_rows::with_relation;
use crate::tracking::table::declarations::Choices;
use crate::tracking::table::{self, Tracked};
use gundb_core::health::Remedy;
use gundb_core::tracked::{Joiner, Layouts, Stage};
use pgrx::pg_sys::Oid;

/// The trigger's arguments for a table that joins.
pub struct Arguments {
    pub values: Vec<String>,
    /// A sentence about a column that may or may not be one of the other sites'.
    pub doubt: Option<String>,
}

/// Returns the arguments under which a table's columns are those of the other sites. `blank` is the table itself, if it
/// has a trigger already.
pub fn arguments_among(table: Oid, stream: &str, layouts: &Layouts, blank: Option<&Tracked>) -> Result<Arguments> {
    if let Some(blank) = blank.filter(|blank| knows_its_columns(blank, layouts)) {
        return Ok(Arguments { values: blank.arguments.clone(), doubt: None });
    }
    let joiner = describe(table, stream)?;
    let Stage { mut properties, used, doubt } = joiner.stage(layouts);
    let columns = joiner.columns.into_values().map(|(name, _)| (name.clone(), properties.remove(&name)));
    let doubt = doubt.map(|(here, there)| match here == there {
        true => {
            format!("Column \"{here}\" seems to have been dropped and added again here, and not at the other sites.")
        }
        false => format!("Column \"{here}\" may be the one that other sites call \"{there}\"."),
    });
    Ok(Arguments { values: table::arguments_for(stream, columns.collect(), used), doubt })
}

/// Returns the ways out of a doubt about the columns of a table.
pub fn remedy(label: &str) -> Remedy {
    let text = "Run the same migrations here as at one of the other sites, or these at one of them. If the columns are \
                not the same, say so:";
    let command = format!("SELECT gundb.track_table_with({}, theirs => true);", crate::catalog::quote_literal(label));
    Remedy { text: text.to_owned(), command: Some(command) }
}

/// Returns the doubt that keeps a blank copy from joining, if there is one.
pub fn doubt_of(blank: &Tracked) -> Result<Option<String>> {
    let layouts = blank.declarations.layouts_of(blank.declarations.origins().next());
    Ok(arguments_among(blank.table, &blank.stream, &layouts, Some(blank))?.doubt)
}

/// Returns true if a blank copy has its arguments from a site that shares the table, or from one with the same
/// migrations. Then they say exactly which renames and drops it has behind it.
fn knows_its_columns(blank: &Tracked, layouts: &Layouts) -> bool {
    let own = blank.layout(gundb_core::SiteId(uuid::Uuid::nil()));
    let all = || layouts.0.iter().map(|(_, layout)| *layout);
    let is_known = |property: &String| all().any(|layout| layout.has(property));
    all().any(|layout| (&layout.columns, &layout.types) == (&own.columns, &own.types))
        || blank.arguments.len() > 1 && own.columns.values().all(is_known)
}

fn describe(table: Oid, stream: &str) -> Result<Joiner> {
    // SAFETY: the relation is open.
    with_relation(table, |relation| unsafe {
        let (plain, descriptor) =
            (table::describe(relation, vec![stream.to_owned()], Some(Choices::default()))?, (*relation).rd_att);
        Ok(Joiner {
            columns: plain.columns.iter().map(|it| (it.place, (it.name.clone(), it.type_name.clone()))).collect(),
            dropped: (0..(*descriptor).natts as usize)
                .filter(|at| (*attribute(descriptor, *at)).attisdropped)
                .collect(),
        })
    })
}
