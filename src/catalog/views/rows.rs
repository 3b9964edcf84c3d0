//! The tables of views: creating them, statements that read and write their rows, and checks of their structure.

use crate::catalog;
use crate::catalog::query::Query;
use crate::catalog::streams::ddl::{hand_over, quote_identifier, quote_literal};
use crate::catalog::table_label;
use crate::catalog::views::keys::{
    has_new_key, index_columns, key_as_text, key_constraint, key_index, key_statements, put_has_given_key, unnested,
};
use crate::error::{Result, internal};
use crate::pg::datum;
use crate::pg::guc::GucGuard;
use crate::pg::spi::{self, Mode, Row, arg};
use crate::state::drop_permission;
use gundb_core::DatumType;
use gundb_core::view::{ColumnType, View};
use pgrx::pg_sys::{self, Oid};

/// Returns the SQL type of a column.
pub(in crate::catalog) fn sql_type(column: &gundb_core::view::Column) -> String {
    use gundb_core::fold::Fold;
    match (column.column_type, column.fold) {
        (ColumnType::Crdt(kind), _) => format!("gundb.{}", quote_identifier(kind.name())),
        (ColumnType::Datum(datum_type), Fold::Mv | Fold::Set | Fold::RwSet) => format!("{}[]", datum_type.name()),
        (ColumnType::Datum(datum_type), _) => datum_type.name().to_owned(),
    }
}

/// Returns the name and SQL type of each column, those of the key first.
fn typed_columns(view: &View) -> impl Iterator<Item = (&str, String)> {
    let keys = view.key.0.iter().map(|part| (&*part.name, part.datum_type.name().to_owned()));
    keys.chain(view.columns.0.iter().map(|column| (&*column.name, sql_type(column))))
}

/// Creates a view's table, owned by the caller, with the trigger that rejects other writers.
pub fn create_view_table(view: &View, stream: &str, place: &catalog::QualifiedName) -> Result<Oid> {
    // SAFETY: reads the current user.
    let caller = unsafe { pg_sys::GetUserId() };
    let table = place.quoted();
    let types = std::collections::HashMap::<_, _>::from_iter(typed_columns(view));
    let columns = view.column_names().into_iter().map(|name| format!("{} {}", quote_identifier(name), types[name]));
    let columns = Vec::from_iter(columns.chain(key_constraint(&view.key))).join(", ");
    let statements = [
        format!("CREATE TABLE {table} ({columns}) WITH (fillfactor = 80)"),
        format!(
            "CREATE TRIGGER gundb_guard BEFORE INSERT OR UPDATE OR DELETE OR TRUNCATE ON {table}
                         FOR EACH STATEMENT EXECUTE FUNCTION gundb.guard_view()"
        ),
        format!("ALTER TABLE {table} ENABLE ALWAYS TRIGGER gundb_guard"),
        format!("COMMENT ON TABLE {table} IS {}", quote_literal(&format!("gundb view of stream \"{stream}\""))),
    ];
    Query::owner(Mode::Write).run_all_once(statements.into_iter().chain(key_statements(&view.key, &table)))?;
    hand_over(&table, caller)
}

/// Returns those of the columns that are NULL in every row.
pub fn null_columns<'a>(relation: Oid, names: &[&'a str]) -> Result<Vec<&'a str>> {
    if names.is_empty() {
        return Ok(Vec::new());
    }
    let label = table_label(relation)?;
    let has_value = |name: &&str| format!("EXISTS (SELECT FROM {label} WHERE {} IS NOT NULL)", quote_identifier(name));
    let statement = format!("SELECT {}", names.iter().map(has_value).collect::<Vec<_>>().join(", "));
    let flags = |row: Row| (1..=names.len()).map(|column| row.bool(column)).collect::<Option<Vec<_>>>();
    let has_values = Query::caller(Mode::Write).rows_once(&statement, flags)?.concat();
    Ok(names.iter().zip(has_values).filter(|(_, has_value)| !has_value).map(|(name, _)| *name).collect())
}

/// Returns true if a row of a view has NULL in a column.
pub fn has_null(relation: Oid, name: &str) -> Result<bool> {
    let statement = format!("SELECT FROM {} WHERE {} IS NULL LIMIT 1", table_label(relation)?, quote_identifier(name));
    Ok(!Query::table_owner(relation, Mode::Read).rows_once(&statement, |_| Some(()))?.is_empty())
}

/// Name of the trigger that maintains a stream's views. It exists only while there are views, and is identified by its
/// function.
const MAINTAIN: &str = "zz_gundb_views";

/// Creates or drops the trigger that maintains the views of a stream's table.
pub fn set_maintained(stream: Oid, maintained: bool) -> Result<()> {
    let label = table_label(stream)?;
    let statement = "SELECT pg_catalog.quote_ident(tgname) FROM pg_catalog.pg_trigger
                  WHERE tgrelid = $1 AND tgfoid = pg_catalog.to_regproc('gundb.maintain')";
    let found = Query::owner(Mode::Write).value(statement, &[arg::oid(stream)], Row::text)?;
    if found.is_some() == maintained {
        return Ok(());
    }
    if maintained {
        Query::owner(Mode::Write).run_once(&format!(
            "CREATE TRIGGER {MAINTAIN} AFTER INSERT ON {label}
                             FOR EACH STATEMENT EXECUTE FUNCTION gundb.maintain()"
        ))?;
        let always = format!("ALTER TABLE {label} ENABLE ALWAYS TRIGGER {MAINTAIN}");
        return Query::owner(Mode::Write).run_once(&always);
    }
    let trigger = found.unwrap_or_default();
    drop_permission::allowed(|| Query::owner(Mode::Write).run_once(&format!("DROP TRIGGER {trigger} ON {label}")))
}

/// Statements that write and read a view's rows. Arguments are text arrays, one for each column.
pub struct RowStatements {
    /// Returns a row for each row that was written as given.
    pub put_one: String,
    pub put: String,
    pub delete: String,
    /// Returns a row for each row that was not deleted; None if no trigger could prevent a deletion.
    pub kept: Option<String>,
    pub read: String,
    /// Reads the rows of some keys.
    pub pick: String,
    pub count: String,
}

/// Returns the statements for a view's rows.
pub fn row_statements(view: &View, relation: Oid) -> Result<RowStatements> {
    let label = table_label(relation)?;
    let all = Vec::from_iter(typed_columns(view).map(|(name, kind)| (quote_identifier(name), kind)));
    let (keys, values) = all.split_at(view.key.0.len());
    let join = |parts: Vec<String>, separator: &str| parts.join(separator);
    let casts = join(all.iter().enumerate().map(|(at, (_, kind))| format!("v{}::{kind}", at + 1)).collect(), ", ");
    let names = join(all.iter().map(|(name, _)| name.clone()).collect(), ", ");
    let key_names = index_columns(&view.key);
    // A row without values is updated as well, so that the result includes it.
    let set = if values.is_empty() { &keys[..1] } else { values };
    let set = join(set.iter().map(|(name, _)| format!("{name} = excluded.{name}")).collect(), ", ");
    let (same_key, of_one_key) = (has_new_key(&view.key, &label), put_has_given_key(&view.key));
    let values_one =
        join(all.iter().enumerate().map(|(at, (_, kind))| format!("${}::text::{kind}", at + 1)).collect(), ", ");
    let as_text = |(name, _): &(String, String)| format!("t.{name}::text");
    let texts = join(view.key.0.iter().map(key_as_text).chain(values.iter().map(as_text)).collect(), ", ");
    let put =
        |rows: &str| format!("INSERT INTO {label} ({names}) {rows} ON CONFLICT ({key_names}) DO UPDATE SET {set}");
    let (one, many) = (format!("VALUES ({values_one})"), format!("SELECT {casts} FROM {}", unnested(all.len())));
    let is_checked = has_row_triggers(relation)?;
    // A trigger may have changed the row, so the result is compared with the input by their text output.
    let checked = |rows: &str| {
        let same = all.iter().map(|(name, _)| format!("given.{name}::text IS NOT DISTINCT FROM put.{name}::text"));
        let same = join(same.collect(), " AND ");
        let put = put(&format!("SELECT {names} FROM given"));
        format!(
            "WITH given ({names}) AS ({rows}), put AS ({put} RETURNING {names})
             SELECT FROM given JOIN put ON {of_one_key} WHERE {same}"
        )
    };
    let put = |rows: &str| if is_checked { checked(rows) } else { put(rows) };
    Ok(RowStatements {
        put_one: put(&one),
        put: put(&many),
        kept: is_checked.then(|| format!("SELECT FROM {} JOIN ONLY {label} t ON {same_key}", unnested(keys.len()))),
        delete: format!("DELETE FROM ONLY {label} t USING {} WHERE {same_key}", unnested(keys.len())),
        pick: format!("SELECT {texts} FROM {} JOIN ONLY {label} t ON {same_key}", unnested(keys.len())),
        read: format!("SELECT {texts} FROM ONLY {label} t"),
        count: format!("SELECT pg_catalog.count(*) FROM ONLY {label}"),
    })
}

/// Returns whether a view's table has user triggers that can change a row before it is written.
pub(in crate::catalog) fn has_row_triggers(relation: Oid) -> Result<bool> {
    // Flags ROW and BEFORE of `pg_trigger.tgtype`.
    const BEFORE_ROW: i32 = 1 | 2;
    let statement = "SELECT EXISTS (SELECT FROM pg_catalog.pg_trigger
                                 WHERE tgrelid = $1 AND tgtype::integer & $2 = $2 AND NOT tgisinternal)";
    Query::caller(Mode::Read).as_of_now().is_true(statement, &[arg::oid(relation), arg::int4(BEFORE_ROW)])
}

/// Returns whether anything that users have added to a view's table can refuse a row: a constraint, an index, a
/// trigger, a rule, row security, a column with a default or of a domain type, or a publication that needs more of the
/// old row than the primary key.
pub fn can_refuse(view: &View, relation: Oid) -> Result<bool> {
    let ours = Vec::from_iter(view.column_names().into_iter().map(str::to_owned));
    let Some(index) = key_index(&view.key, relation)? else { return Ok(true) };
    let statement = "SELECT c.relhasrules OR c.relrowsecurity OR c.relispartition OR c.relreplident NOT IN ('d', 'f')
                     OR EXISTS (SELECT FROM pg_catalog.pg_publication_rel p
                                 WHERE p.prrelid = c.oid AND (p.prqual IS NOT NULL OR p.prattrs IS NOT NULL))
                     OR EXISTS (SELECT FROM pg_catalog.pg_trigger t
                                 WHERE t.tgrelid = c.oid AND t.tgfoid <> pg_catalog.to_regproc('gundb.guard_view'))
                     OR EXISTS (SELECT FROM pg_catalog.pg_index i WHERE i.indrelid = c.oid AND i.indexrelid <> $3)
                     OR c.relreplident = 'd' AND (SELECT NOT i.indisprimary FROM pg_catalog.pg_index i WHERE i.indexrelid = $3)
                     OR EXISTS (SELECT FROM pg_catalog.pg_constraint k
                                 WHERE k.conrelid = c.oid AND k.contype <> 'n' AND k.conindid <> $3)
                     OR EXISTS (SELECT FROM pg_catalog.pg_attribute a
                                 WHERE a.attrelid = c.oid AND a.attnum > 0 AND NOT a.attisdropped
                                   AND (a.attname <> ALL ($2) AND (a.atthasdef OR EXISTS (
                                            SELECT FROM pg_catalog.pg_type y WHERE y.oid = a.atttypid AND y.typtype = 'd'))
                                        OR a.attnotnull AND NOT EXISTS (
                                           SELECT FROM pg_catalog.pg_index i
                                            WHERE i.indrelid = c.oid AND i.indisprimary AND a.attnum = ANY (i.indkey))))
                   FROM pg_catalog.pg_class c WHERE c.oid = $1";
    Query::caller(Mode::Read)
        .as_of_now()
        .is_true(statement, &[arg::oid(relation), catalog::text_array_arg(Some(&ours)), arg::oid(index)])
}

/// Runs a statement of [`RowStatements`] with values by column. Returns the number of rows.
pub fn write_rows(statement: &str, columns: &[Vec<Option<String>>], mode: Mode) -> Result<usize> {
    let args = columns.iter().map(|column| texts_arg(column)).collect::<Vec<_>>();
    Query::caller(mode).count(statement, &args)
}

fn texts_arg(column: &[Option<String>]) -> spi::Arg {
    arg::of(pg_sys::TEXTARRAYOID, Some(datum::nullable_text_array(column)))
}

/// Returns the number of rows of a view, through the active snapshot.
pub fn count_rows(statement: &str) -> Result<i64> {
    Query::caller(Mode::Read).value(statement, &[], Row::int8)?.ok_or_else(|| internal("count gave nothing"))
}

/// Deletes all rows of a table.
pub fn delete_rows(relation: Oid) -> Result<()> {
    let label = table_label(relation)?;
    Query::caller(Mode::Write).run_once(&format!("DELETE FROM ONLY {label}"))
}

/// Makes PostgreSQL print values as gundb does, and can read them back.
fn plain_output() -> impl Sized {
    let dates = GucGuard::new(c"DateStyle", c"ISO");
    let intervals = GucGuard::new(c"IntervalStyle", c"postgres");
    // The last guard must drop first.
    (GucGuard::new(c"extra_float_digits", c"1"), intervals, dates)
}

/// Returns the rows of a view through the active snapshot, each value as text. `keys` selects some of them, by column.
pub fn read_rows(statement: &str, keys: &[Vec<Option<String>>], columns: usize) -> Result<Vec<Vec<Option<String>>>> {
    let _plain = plain_output();
    let args = || keys.iter().map(|key| texts_arg(key)).collect::<Vec<_>>();
    Query::caller(Mode::Read).rows(statement, args, |row| Some((1..=columns).map(|column| row.text(column)).collect()))
}

/// Runs the statement for one row, with its values. Returns the number of rows.
pub fn write_row(statement: &str, values: &[Option<String>]) -> Result<usize> {
    let args = values.iter().map(|value| arg::text_or_null(value.as_deref())).collect::<Vec<_>>();
    Query::caller(Mode::Write).count(statement, &args)
}

/// Returns the values of a row after a round trip through PostgreSQL's input and output functions.
pub fn as_printed(view: &View, values: &[Option<String>]) -> Result<Vec<Option<String>>> {
    let _plain = plain_output();
    let column = |(at, column)| format!("${}::text::{}::text", at + 1, sql_type(column));
    let columns = view.columns.0.iter().enumerate().map(column).collect::<Vec<_>>().join(", ");
    let args = || values.iter().map(|value| arg::text_or_null(value.as_deref())).collect::<Vec<_>>();
    let texts = |row: Row| Some((1..=values.len()).map(|column| row.text(column)).collect());
    Query::caller(Mode::Read)
        .first(&format!("SELECT {columns}"), args, texts)?
        .ok_or_else(|| internal("a SELECT gave no row"))
}

/// Parses a text as a PostgreSQL type under the session's settings, and returns the value as JSON.
pub fn read_as_json(type_name: &str, text: &str) -> Result<String> {
    let statement = format!("SELECT pg_catalog.to_jsonb($1::text::{type_name})::text");
    Query::caller(Mode::Read)
        .value(&statement, &[arg::text(text)], Row::text)?
        .ok_or_else(|| internal("a SELECT gave no row"))
}

/// Returns whether a view's table still has the columns and the key that maintenance requires.
pub fn fits_view(view: &View, relation: Oid) -> Result<bool> {
    if key_index(&view.key, relation)?.is_none() {
        return Ok(false);
    }
    let (names, types): (Vec<_>, Vec<_>) = typed_columns(view).map(|(name, kind)| (name.to_owned(), kind)).unzip();
    let statement = "SELECT NOT EXISTS (
                            SELECT FROM unnest($2, $3) AS expected (name, type)
                              LEFT JOIN pg_catalog.pg_attribute a
                                     ON a.attrelid = $1 AND a.attname = expected.name AND NOT a.attisdropped
                             WHERE a.attname IS NULL OR a.atttypid <> expected.type::pg_catalog.regtype OR a.atttypmod <> -1)";
    let args = [arg::oid(relation), catalog::text_array_arg(Some(&names)), catalog::text_array_arg(Some(&types))];
    Query::caller(Mode::Read).as_of_now().is_true(statement, &args)
}

/// Passes the rows of a view to `found` as texts, in the order of their keys. Only those are included that the caller
/// may read, through the active snapshot.
pub fn each_row_by_key(view: &View, relation: Oid, mut found: impl FnMut(&[Option<&str>])) -> Result<()> {
    let label = table_label(relation)?;
    let names = view.key.0.iter().map(|part| &part.name).chain(view.columns.0.iter().map(|column| &column.name));
    let texts = names.map(|name| format!("{}::pg_catalog.text", quote_identifier(name))).collect::<Vec<_>>();
    let order = view.key.0.iter().map(|part| match part.datum_type {
        DatumType::Text => format!("t.{} COLLATE \"C\"", quote_identifier(&part.name)),
        _ => format!("t.{}", quote_identifier(&part.name)),
    });
    let order = order.chain(["t.ctid".to_owned()]).collect::<Vec<_>>().join(", ");
    let _plain = plain_output();
    let statement = format!("SELECT {} FROM ONLY {label} t ORDER BY {order}", texts.join(", "));
    Query::caller(Mode::Read).each(&statement, |row| {
        // SAFETY: each column is text.
        let text = |column| row.datum(column).map(|datum| unsafe { datum::text_of(datum) });
        found(&(1..=texts.len()).map(text).collect::<Vec<_>>());
        Ok(())
    })
}
