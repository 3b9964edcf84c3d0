//! Columns of views' tables: changes, dependent objects, and statements that alter or write them.

use crate::catalog;
use crate::catalog::query::Query;
use crate::catalog::streams::ddl::quote_identifier;
use crate::catalog::table_label;
use crate::catalog::views::keys::{change_key, has_key, put_has_given_key, unnested};
use crate::catalog::views::rows::{has_row_triggers, sql_type};
use crate::error::{Error, Result, state};
use crate::pg::spi::{Mode, Row, arg};
use gundb_core::view::View;
use pgrx::pg_sys::Oid;

/// Changes to a view's columns: names of dropped ones, and indexes of the others among the new columns.
pub struct ColumnChanges {
    pub dropped: Vec<String>,
    added: Vec<usize>,
    /// Existing columns whose type changes.
    retyped: Vec<usize>,
    /// Columns whose values must be written, because they are new or have a new definition.
    pub written: Vec<usize>,
}

impl ColumnChanges {
    pub fn between(old: &View, new: &View) -> ColumnChanges {
        let mut changes =
            ColumnChanges { dropped: Vec::new(), added: Vec::new(), retyped: Vec::new(), written: Vec::new() };
        for column in &old.columns.0 {
            if !new.columns.0.iter().any(|other| other.name == column.name) {
                changes.dropped.push(column.name.clone());
            }
        }
        for (at, column) in new.columns.0.iter().enumerate() {
            let before = old.columns.0.iter().find(|other| other.name == column.name);
            match before {
                None => changes.added.push(at),
                Some(before) if sql_type(before) != sql_type(column) => changes.retyped.push(at),
                Some(_) => {}
            }
            if before != Some(column) {
                changes.written.push(at);
            }
        }
        changes
    }
}

/// Returns whether a table has a column.
pub fn has_column(relation: Oid, name: &str) -> Result<bool> {
    let statement = "SELECT FROM pg_catalog.pg_attribute
                          WHERE attrelid = $1 AND attname = $2::pg_catalog.name AND attnum > 0 AND NOT attisdropped";
    Query::caller(Mode::Read).exists(statement, &[arg::oid(relation), arg::text(name)])
}

/// Raises an error if other objects, including indexes, depend on columns to be dropped. PostgreSQL would drop some of
/// them silently.
pub fn refuse_depended(relation: Oid, columns: &[String]) -> Result<()> {
    let label = table_label(relation)?;
    let statement = "SELECT pg_catalog.string_agg(DISTINCT d.name || ' depends on column ' || d.attname, E'\\n')
                   FROM (SELECT a.attname,
                                pg_catalog.pg_describe_object(
                                    CASE WHEN r.oid IS NULL THEN d.classid ELSE 'pg_catalog.pg_class'::pg_catalog.regclass END,
                                    coalesce(r.ev_class, d.objid), d.objsubid) AS name
                           FROM pg_catalog.pg_depend d
                           JOIN pg_catalog.pg_attribute a ON a.attrelid = d.refobjid AND a.attnum = d.refobjsubid
                           LEFT JOIN pg_catalog.pg_rewrite r
                                  ON d.classid = 'pg_catalog.pg_rewrite'::pg_catalog.regclass AND r.oid = d.objid
                           LEFT JOIN pg_catalog.pg_attrdef own
                                  ON d.classid = 'pg_catalog.pg_attrdef'::pg_catalog.regclass AND own.oid = d.objid
                                 AND own.adnum = a.attnum
                          WHERE d.refclassid = 'pg_catalog.pg_class'::pg_catalog.regclass AND d.refobjid = $1
                            AND a.attname = ANY ($2) AND d.deptype IN ('n', 'a')
                            AND own.oid IS NULL) AS d";
    let found = Query::caller(Mode::Read).as_of_now().value(
        statement,
        &[arg::oid(relation), catalog::text_array_arg(Some(columns))],
        Row::text,
    )?;
    let Some(found) = found else { return Ok(()) };
    Err(Error::new(
        state::DEPENDENT_OBJECTS,
        format!("cannot drop columns of view {label} because other objects depend on them"),
    )
    .detail(found)
    .hint("Drop those first.")
    .into())
}

/// Alters a view's table to its new key and columns. Runs as the owner.
pub fn alter_view_table(old: &View, view: &View, relation: Oid, changes: &ColumnChanges) -> Result<()> {
    let column = |at: &usize| {
        let column = &view.columns.0[*at];
        (quote_identifier(&column.name), sql_type(column))
    };
    let dropped = changes.dropped.iter().map(|name| format!("DROP COLUMN {}", quote_identifier(name)));
    let retyped = changes.retyped.iter().map(column);
    let retyped = retyped.map(|(name, kind)| format!("ALTER COLUMN {name} TYPE {kind} USING NULL::{kind}"));
    let added = changes.added.iter().map(column).map(|(name, kind)| format!("ADD COLUMN {name} {kind}"));
    let actions = dropped
        .chain(retyped)
        .chain(added)
        .chain(change_key(&old.key, &view.key, relation)?)
        .collect::<Vec<_>>()
        .join(", ");
    if actions.is_empty() {
        return Ok(());
    }
    let label = table_label(relation)?;
    Query::caller(Mode::Write).run_once(&format!("ALTER TABLE {label} {actions}"))
}

/// Statement that updates some columns of existing rows.
pub struct SetStatement {
    pub text: String,
    /// True if the statement returns a row for each update that did not take effect.
    pub is_checked: bool,
}

/// Builds the statement that writes some columns. Its arguments are keys and values as text arrays, one for each
/// column.
pub fn set_statement(view: &View, relation: Oid, columns: &[usize]) -> Result<SetStatement> {
    let label = table_label(relation)?;
    let keys = view.key.0.iter().map(|part| (quote_identifier(&part.name), part.datum_type.name().to_owned()));
    let keys = keys.collect::<Vec<_>>();
    let values = columns.iter().map(|&at| &view.columns.0[at]);
    let values = values.map(|column| (quote_identifier(&column.name), sql_type(column))).collect::<Vec<_>>();
    let all = keys.iter().chain(&values).collect::<Vec<_>>();
    let join = |parts: Vec<String>, separator: &str| parts.join(separator);
    let casts = join(all.iter().enumerate().map(|(at, (_, kind))| format!("v{}::{kind}", at + 1)).collect(), ", ");
    let set = join(values.iter().map(|(name, _)| format!("{name} = given.{name}")).collect(), ", ");
    let names = join(all.iter().map(|(name, _)| name.clone()).collect(), ", ");
    let returned = join(all.iter().map(|(name, _)| format!("t.{name}")).collect(), ", ");
    let is_given = has_key(&view.key, &label, |_, part| format!("given.{}", quote_identifier(&part.name)));
    let given = format!("WITH given ({names}) AS (SELECT {casts} FROM {})", unnested(all.len()));
    let update = format!("UPDATE ONLY {label} t SET {set} FROM given WHERE {is_given}");
    if !has_row_triggers(relation)? {
        return Ok(SetStatement { text: format!("{given} {update}"), is_checked: false });
    }
    let differs = values.iter().map(|(name, _)| format!("put.{name}::text IS DISTINCT FROM given.{name}::text"));
    let differs = join(differs.collect(), " OR ");
    let text = format!(
        "{given}, put AS ({update} RETURNING t.ctid, {returned})
         SELECT FROM given JOIN ONLY {label} t ON {is_given} LEFT JOIN put ON {} WHERE put.ctid IS NULL OR {differs}",
        put_has_given_key(&view.key),
    );
    Ok(SetStatement { text, is_checked: true })
}
