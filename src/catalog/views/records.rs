//! Definitions of views, and the objects that depend on them.

use crate::catalog::query::Query;
use crate::catalog::views::upcasts::set_view_upcasts;
use crate::catalog::{self, Feature, table_label};
use crate::error::{Error, Result, internal, state};
use crate::pg::spi::{self, Mode, Row, arg};
use gundb_core::upcast::ViewInput;
use gundb_core::view::Definition;
use pgrx::pg_sys::Oid;
use uuid::Uuid;

/// A row of `gundb.view_definition`.
#[derive(Clone)]
pub struct ViewRecord {
    pub relation: Oid,
    /// Number under which the view's states and pending events are stored.
    pub number: i32,
    pub stream: String,
    pub columns: String,
    pub key: String,
    pub types: Option<Vec<String>>,
    pub filter: Option<String>,
    pub deletes: Vec<String>,
    /// Event types that begin a row, from `gundb.view_begin`.
    pub begins: Vec<String>,
    /// Upcasts that the view was built with, from `gundb.view_upcast`.
    pub upcasts: Vec<String>,
    pub strict: bool,
    /// Reducer that produces the rows, instead of columns.
    pub reducer: Option<ReducerRecord>,
}

impl ViewRecord {
    /// Returns the record of a view that has no table and no number yet.
    pub fn of(definition: Definition) -> ViewRecord {
        let Definition { stream, key, columns, types, filter, delete: deletes, begin: begins, strict } = definition;
        let (relation, upcasts) = (Oid::INVALID, Vec::new());
        ViewRecord {
            relation,
            number: 0,
            stream,
            columns,
            key,
            types,
            filter,
            deletes,
            begins,
            upcasts,
            strict,
            reducer: None,
        }
    }

    /// Returns the id of the view's kept state, if it has one.
    pub fn kept(&self) -> Option<Uuid> {
        ViewInput::from_texts(&self.upcasts).kept
    }

    /// Returns the upcasts with which the view would be built now.
    pub fn current_upcasts(&self) -> Result<Vec<String>> {
        Ok(catalog::view_input(&self.stream)?.for_view(self.kept()).texts())
    }

    /// Returns the definition, without the reducer.
    pub fn definition(&self) -> Definition {
        let ViewRecord { stream, columns, key, types, filter, deletes: delete, begins: begin, strict, .. } =
            self.clone();
        Definition { stream, key, columns, types, filter, delete, begin, strict }
    }
}

/// The reducer of a view.
#[derive(Clone, PartialEq, Eq)]
pub struct ReducerRecord {
    /// The function; invalid if the view's table no longer refers to it.
    pub function: Oid,
    /// Initial state, as the text of a jsonb.
    pub initial: String,
}

const VIEW_COLUMNS: &str = "relation::oid, number, stream, columns::text, key, types, filter, deletes, strict,
                            CASE WHEN initial IS NOT NULL THEN gundb.view_reducer(relation)::oid END, initial::text";

/// Returns an expression for the types that begin the rows of view `d`, which is NULL if there are none.
pub(in crate::catalog) fn begins_expression() -> &'static str {
    if Feature::ViewBegins.is_installed() {
        "(SELECT b.types FROM gundb.view_begin b WHERE b.view = d.number)"
    } else {
        "NULL::text[]"
    }
}

/// Returns a query for the records of views, which ends with `clauses`.
fn select_records(clauses: &str) -> Result<String> {
    let upcasts = if Feature::ViewUpcasts.is_installed() {
        "(SELECT u.upcasts FROM gundb.view_upcast u WHERE u.view = d.number)"
    } else {
        "NULL::text[]"
    };
    Ok(format!("SELECT {VIEW_COLUMNS}, {}, {upcasts} FROM gundb.view_definition d {clauses}", begins_expression()))
}

fn record(row: Row) -> Option<ViewRecord> {
    Some(ViewRecord {
        relation: row.oid(1)?,
        number: row.int4(2)?,
        stream: row.text(3)?,
        columns: row.text(4)?,
        key: row.text(5)?,
        types: row.texts_without_nulls(6),
        filter: row.text(7),
        deletes: row.texts_without_nulls(8)?,
        begins: row.texts_without_nulls(12).unwrap_or_default(),
        upcasts: row.texts_without_nulls(13).unwrap_or_default(),
        strict: row.bool(9)?,
        reducer: row.text(11).map(|initial| ReducerRecord { function: row.oid(10).unwrap_or(Oid::INVALID), initial }),
    })
}

/// Returns the views of a stream, in the order in which they are maintained.
pub fn views_of(stream: &str) -> Result<Vec<ViewRecord>> {
    let statement = select_records("WHERE stream = $1 ORDER BY number")?;
    Query::owner(Mode::Read).as_of_now().rows(&statement, &[arg::text(stream)], record)
}

/// Returns the view with this table.
pub fn view_of_table(relation: Oid) -> Result<Option<ViewRecord>> {
    spi::with_latest_snapshot(|| view_in_snapshot(relation))
}

/// Returns the view with this table, as the active snapshot shows it.
pub fn view_in_snapshot(relation: Oid) -> Result<Option<ViewRecord>> {
    let statement = select_records("WHERE relation = $1")?;
    Query::owner(Mode::Read).first(&statement, &[arg::oid(relation)], record)
}

/// Returns the stream of the view whose table has this name, with or without a schema.
pub fn stream_of_view(name: &str) -> Result<Option<String>> {
    let statement = "SELECT d.stream FROM gundb.view_definition d
                   JOIN pg_catalog.pg_class c ON c.oid = d.relation
                   JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
                  WHERE $1 IN (c.relname, pg_catalog.format('%s.%s', n.nspname, c.relname)) ORDER BY d.number LIMIT 1";
    Query::owner(Mode::Read).needs(Feature::Views).value(statement, &[arg::text(name)], Row::text)
}

/// Returns all views, ordered by number.
pub fn views() -> Result<Vec<ViewRecord>> {
    if !Feature::Views.is_installed() {
        return Ok(Vec::new());
    }
    let statement = select_records("ORDER BY number")?;
    Query::owner(Mode::Read).as_of_now().rows(&statement, &[], record)
}

/// Turns a view's table into a plain one.
pub fn detach_view(record: &ViewRecord) -> Result<()> {
    let label = table_label(record.relation)?;
    if record.reducer.is_some() {
        Query::caller(Mode::Write).run_once(&format!("ALTER TABLE {label} ALTER COLUMN state DROP DEFAULT"))?;
    }
    Query::caller(Mode::Write).run_once(&format!("DROP TRIGGER gundb_guard ON {label}"))
}

/// Returns a number that no view has had.
pub fn new_view_number() -> Result<i32> {
    let statement = "SELECT pg_catalog.nextval('gundb.view_number')::integer";
    Query::owner(Mode::Write).value(statement, &[], Row::int4)?.ok_or_else(|| internal("a view was given no number"))
}

/// Stores the definition of a view.
pub fn insert_view(record: &ViewRecord) -> Result<()> {
    let statement = "INSERT INTO gundb.view_definition
                        (relation, number, stream, columns, key, types, filter, deletes, strict, initial)
                 VALUES ($1, $2, $3, $4::json, $5, $6, $7, $8, $9, $10::jsonb)";
    let args = [
        arg::oid(record.relation),
        arg::int4(record.number),
        arg::text(&record.stream),
        arg::text(&record.columns),
        arg::text(&record.key),
        catalog::text_array_arg(record.types.as_deref()),
        arg::text_or_null(record.filter.as_deref()),
        catalog::text_array_arg(Some(&record.deletes)),
        arg::bool(record.strict),
        arg::text_or_null(record.reducer.as_ref().map(|reducer| reducer.initial.as_str())),
    ];
    Query::owner(Mode::Write).run(statement, &args)?;
    set_view_upcasts(record.relation, &record.upcasts)
}

/// Gives a view a new number, under which its states are stored, and replaces its definition and upcasts.
pub fn replace_view(record: &ViewRecord) -> Result<()> {
    set_view_upcasts(record.relation, &[])?;
    let args = [
        arg::oid(record.relation),
        arg::int4(record.number),
        arg::text(&record.columns),
        arg::text(&record.key),
        catalog::text_array_arg(record.types.as_deref()),
        arg::text_or_null(record.filter.as_deref()),
        catalog::text_array_arg(Some(&record.deletes)),
        arg::bool(record.strict),
    ];
    if !record.begins.is_empty() {
        let number = arg::int4(record.number);
        let args = [number, catalog::text_array_arg(Some(&record.begins))];
        Query::owner(Mode::Write).run("INSERT INTO gundb.view_begin (view, types) VALUES ($1, $2)", &args)?;
    }
    let statement = "UPDATE gundb.view_definition
                                SET number = $2, columns = $3::json, key = $4, types = $5, filter = $6, deletes = $7, strict = $8
                              WHERE relation = $1";
    Query::owner(Mode::Latest).run(statement, &args)?;
    set_view_upcasts(record.relation, &record.upcasts)
}

/// Deletes the definition of a view and everything stored under its number.
pub fn delete_view(record: &ViewRecord) -> Result<()> {
    clear_view(record.number)?;
    set_view_upcasts(record.relation, &[])?;
    catalog::views::shared::unshare(record.relation)?;
    catalog::clear_contested(Some(record.relation))?;
    catalog::clear_ignored(record.relation)?;
    let args = [arg::oid(record.relation)];
    Query::owner(Mode::Latest).run("DELETE FROM gundb.view_definition WHERE relation = $1", &args)
}

/// Deletes everything that is stored under a view's number.
pub fn clear_view(number: i32) -> Result<()> {
    clear_view_states(number)?;
    if Feature::ViewBegins.is_installed() { delete_rows_of_view(number, &["view_begin"]) } else { Ok(()) }
}

/// Deletes what a view has made of events.
pub fn clear_view_states(number: i32) -> Result<()> {
    if Feature::ViewNotes.is_installed() {
        delete_rows_of_view(number, &["view_member", "view_failure"])?;
    }
    delete_rows_of_view(number, &["view_state", "view_pending", "view_late", "view_skipped"])
}

fn delete_rows_of_view(number: i32, tables: &[&str]) -> Result<()> {
    for table in tables {
        let args = [arg::int4(number)];
        Query::owner(Mode::Latest).run(&format!("DELETE FROM gundb.{table} WHERE view = $1"), &args)?;
    }
    Ok(())
}

/// Refuses to drop or detach a stream that has views.
pub fn refuse_if_viewed(stream: &str) -> Result<()> {
    if !Feature::Views.is_installed() {
        return Ok(());
    }
    let views = views_of(stream)?;
    let Some(first) = views.first() else { return Ok(()) };
    let label = table_label(first.relation)?;
    Err(Error::new(b"2BP01", format!("cannot drop stream \"{stream}\" because views depend on it"))
        .detail(format!("View {label} depends on stream \"{stream}\"."))
        .hint("Drop its views first, with SELECT gundb.drop_view('name').")
        .into())
}

/// Returns whether a table has the trigger that protects views.
pub fn is_guarded(relation: Oid) -> Result<bool> {
    let statement = "SELECT EXISTS (SELECT FROM pg_catalog.pg_trigger
                                         WHERE tgrelid = $1 AND tgfoid = pg_catalog.to_regproc('gundb.guard_view'))";
    Query::caller(Mode::Latest).is_true(statement, &[arg::oid(relation)])
}

/// Returns the table of the view that this trigger protects.
pub fn view_of_trigger(trigger: Oid) -> Result<Option<String>> {
    let statement = "SELECT d.relation::pg_catalog.text FROM pg_catalog.pg_trigger t
                   JOIN gundb.view_definition d ON d.relation::oid = t.tgrelid
                  WHERE t.oid = $1 AND t.tgfoid = pg_catalog.to_regproc('gundb.guard_view')";
    Query::owner(Mode::Read).as_of_now().needs(Feature::Views).value(statement, &[arg::oid(trigger)], Row::text)
}

/// Returns the table whose views a trigger maintains, with the stream's name while the stamp trigger exists. It does
/// not read gundb's own tables, which may be dropped already.
pub fn maintained_by(trigger: Oid) -> Result<Option<(String, Option<String>)>> {
    let statement = "SELECT t.tgrelid::pg_catalog.regclass::text,
                        pg_catalog.convert_from(
                            pg_catalog.substr(s.tgargs, 1, pg_catalog.octet_length(s.tgargs) - 1), 'UTF8')
                   FROM pg_catalog.pg_trigger t
                   LEFT JOIN pg_catalog.pg_trigger s
                          ON s.tgrelid = t.tgrelid AND s.tgnargs = 1 AND s.tgfoid = pg_catalog.to_regproc('gundb.stamp')
                  WHERE t.oid = $1 AND t.tgfoid = pg_catalog.to_regproc('gundb.maintain')";
    Query::caller(Mode::Read)
        .as_of_now()
        .first(statement, &[arg::oid(trigger)], |row| Some((row.text(1)?, row.text(2))))
}

/// Returns the error for an object that is not a view or does not exist.
pub fn no_view(relation: Oid) -> Result<crate::error::Failure> {
    const LIST: &str = "SELECT * FROM gundb.view lists the views.";
    let Ok(label) = table_label(relation) else {
        let missing = format!("relation with OID {} does not exist", relation.to_u32());
        return Ok(Error::new(state::UNDEFINED_TABLE, missing).hint(LIST).into());
    };
    Ok(Error::new(state::WRONG_OBJECT, format!("{label} is not a view of gundb")).hint(LIST).into())
}
