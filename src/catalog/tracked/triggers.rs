//! Tracked tables: their triggers and streams, and the statements that append their events.

use crate::catalog::argument::{oids, texts};
use crate::catalog::query::Query;
use crate::catalog::{self, extension, quote_literal, table_label};
use crate::error::{Error, Result, internal, state};
use crate::pg::spi::{self, Mode, Row, arg};
use crate::pg::{datum, partition};
use gundb_core::{StreamId, StreamName};
use pgrx::pg_sys::{self, Oid};
use uuid::Uuid;

/// An event of a tracked table's row.
pub struct RowEvent {
    pub kind: &'static str,
    pub key: String,
    /// Canonical text.
    pub data: String,
    /// An id that the stream does not have yet.
    pub id: Option<Uuid>,
    /// Canonical text, if it differs from that of the events around it.
    pub meta: Option<String>,
}

impl RowEvent {
    pub fn new(kind: &'static str, key: String, data: String) -> RowEvent {
        RowEvent { kind, key, data, id: None, meta: None }
    }
}

/// Appends events of a tracked table's rows by a statement.
pub fn append_row_events(label: &str, events: &[RowEvent], meta: &str) -> Result<()> {
    let ids = events.iter().map(|event| event.id.map(|id| datum::fixed(id.as_bytes())));
    let args = [
        texts(events.iter().map(|event| Some(event.kind))),
        texts(events.iter().map(|event| Some(event.key.as_str()))),
        texts(events.iter().map(|event| Some(event.data.as_str()))),
        arg::array(pg_sys::UUIDOID, ids),
        texts(events.iter().map(|event| Some(event.meta.as_deref().unwrap_or(meta)))),
    ];
    let statement = format!(
        "INSERT INTO {label} (type, key, data, id, meta)
         SELECT e.type, e.key, e.data::pg_catalog.jsonb, e.id, e.meta::pg_catalog.jsonb
           FROM unnest($1, $2, $3, $4, $5) AS e (type, key, data, id, meta)"
    );
    Query::caller(Mode::Write).run(&statement, &args)
}

/// Returns the table that a stream has the events of, if there is one.
pub fn table_tracked_by(stream: &str) -> Result<Option<Oid>> {
    Ok(tracked_tables()?.into_iter().find_map(|(table, name)| (name == stream).then_some(table)))
}

/// Name of the schema with the streams of tracked tables. In the schema of the tables themselves, tools that compare
/// the database with an application's models would propose to drop them.
pub const SCHEMA: &str = "tracked";

/// Returns whether a stream's table is among the histories of tracked tables.
pub fn is_history(stream_table: Oid) -> Result<bool> {
    // SAFETY: catalog cache lookups.
    Ok(unsafe { pg_sys::get_rel_namespace(stream_table) == pg_sys::get_namespace_oid(c"tracked".as_ptr(), true) })
}

/// Creates the schema for the streams of tracked tables, if it does not exist.
pub fn ensure_tracked_schema() -> Result<()> {
    // SAFETY: a catalog cache lookup, which sees what the same statement has created.
    if unsafe { pg_sys::get_namespace_oid(c"tracked".as_ptr(), true) } != Oid::INVALID {
        return Ok(());
    }
    Query::owner(Mode::Write).run_once(&format!("CREATE SCHEMA {SCHEMA}"))?;
    catalog::revoke_all_on_schema(SCHEMA)?;
    Query::owner(Mode::Write).run_once(&format!("GRANT USAGE ON SCHEMA {SCHEMA} TO PUBLIC"))?;
    let comment = "COMMENT ON SCHEMA tracked IS 'Histories of tracked tables: a stream for each (gundb.track_table)'";
    Query::owner(Mode::Write).run_once(comment)
}

/// Creates the index by which the inserts, deletes and reverts of a key are found among its many updates.
pub fn index_history(stream_table: Oid) -> Result<()> {
    let statement = format!(
        "CREATE INDEX ON {} (key, hlc) WHERE key IS NOT NULL AND type <> 'Updated'",
        table_label(stream_table)?
    );
    Query::owner(Mode::Write).run_once(&statement)
}

/// Fills an index of a history from its table.
pub fn build_index_again(index: Oid) -> Result<()> {
    Query::owner(Mode::Write).run_once(&format!("REINDEX INDEX {}", table_label(index)?))
}

/// Gives a stream's table to the owner of a tracked table, and moves it among the histories.
pub fn adopt_history(stream_table: Oid, table: Oid) -> Result<()> {
    ensure_tracked_schema()?;
    if !is_history(stream_table)? {
        catalog::revoke_all(stream_table)?;
    }
    // SAFETY: reads the current user.
    let (label, owner) =
        (table_label(stream_table)?, spi::as_table_owner(table, || Ok(unsafe { pg_sys::GetUserId() }))?);
    catalog::streams::ddl::hand_over(&label, owner)?;
    Query::owner(Mode::Write).run_once(&format!("ALTER TABLE {label} SET SCHEMA {SCHEMA}"))
}

/// Returns the quoted names of the user's triggers that fire for rows of other sites.
pub fn replica_triggers(table: Oid) -> Result<Vec<String>> {
    let statement = "SELECT quote_ident(t.tgname) FROM pg_trigger t
                      WHERE t.tgrelid = $1 AND t.tgenabled IN ('A', 'R') AND t.tgfoid <> $2 ORDER BY 1";
    let args = [arg::oid(table), arg::oid(extension()?.track_function)];
    Query::caller(Mode::Read).rows(statement, &args, |row| row.text(1))
}

/// Keeps others than gundb from appending to a history.
pub fn guard_history(history: Oid) -> Result<()> {
    let label = table_label(history)?;
    let statements = [
        format!(
            "CREATE OR REPLACE TRIGGER gundb_guard_tracked BEFORE INSERT ON {label}
                     FOR EACH STATEMENT EXECUTE FUNCTION gundb.guard_tracked()"
        ),
        format!("ALTER TABLE {label} ENABLE ALWAYS TRIGGER gundb_guard_tracked"),
    ];
    Query::owner(Mode::Write).run_all_once(statements)
}

/// Creates the triggers that track a table, and the one that protects its stream. A blank copy has them already.
pub fn create_track_triggers(table: Oid, stream_table: Oid, arguments: &[String]) -> Result<()> {
    catalog::create_truncate_triggers(table)?;
    guard_history(stream_table)?;
    let table = table_label(table)?;
    let arguments = arguments.iter().map(|argument| quote_literal(argument)).collect::<Vec<_>>().join(", ");
    Query::caller(Mode::Write).run_all_once([
        format!(
            "CREATE OR REPLACE TRIGGER gundb_track AFTER INSERT OR UPDATE OR DELETE ON {table}
                     FOR EACH ROW EXECUTE FUNCTION gundb.track({arguments})"
        ),
        format!(
            "CREATE OR REPLACE TRIGGER gundb_track_truncate BEFORE TRUNCATE ON {table}
                     FOR EACH STATEMENT EXECUTE FUNCTION gundb.track()"
        ),
        format!("ALTER TABLE {table} ENABLE ALWAYS TRIGGER gundb_track, ENABLE ALWAYS TRIGGER gundb_track_truncate"),
    ])
}

/// Changes the arguments of the trigger that tracks a table.
pub fn replace_track_arguments(table: Oid, arguments: &[String]) -> Result<()> {
    let table = table_label(table)?;
    let arguments = arguments.iter().map(|argument| quote_literal(argument)).collect::<Vec<_>>().join(", ");
    let replace = format!(
        "CREATE OR REPLACE TRIGGER gundb_track AFTER INSERT OR UPDATE OR DELETE ON {table}
                 FOR EACH ROW EXECUTE FUNCTION gundb.track({arguments})"
    );
    Query::caller(Mode::Write).run_once(&replace)?;
    Query::caller(Mode::Write).run_once(&format!("ALTER TABLE {table} ENABLE ALWAYS TRIGGER gundb_track"))
}

/// Returns all tracked tables, each with the name of its stream.
pub fn tracked_tables() -> Result<Vec<(Oid, String)>> {
    let function = extension()?.track_function;
    if function == Oid::INVALID {
        return Ok(Vec::new());
    }
    let statement = "SELECT t.tgrelid, pg_catalog.convert_from(
                        pg_catalog.substr(t.tgargs, 1, position(pg_catalog.decode('00', 'hex') IN t.tgargs) - 1), 'UTF8')
               FROM pg_catalog.pg_trigger t WHERE t.tgfoid = $1 AND t.tgnargs > 0 AND t.tgparentid = 0";
    Query::caller(Mode::Latest).rows(statement, &[arg::oid(function)], |row| Some((row.oid(1)?, row.text(2)?)))
}

/// Returns whether a table is tracked. Takes no lock on it.
pub fn is_tracked(table: Oid) -> Result<bool> {
    is_any_tracked(&[table])
}

/// Returns whether any of these tables is tracked. Partitions only have copies of their root's trigger.
pub fn is_any_tracked(tables: &[Oid]) -> Result<bool> {
    let statement = "SELECT 1 FROM pg_catalog.pg_trigger t
                      WHERE t.tgrelid = ANY ($1) AND t.tgfoid = $2 AND t.tgnargs > 0 AND t.tgparentid = 0";
    let args = [oids(tables), arg::oid(extension()?.track_function)];
    Query::caller(Mode::Latest).exists(statement, &args)
}

/// Returns the tracked table that needs this trigger.
pub fn tracked_by(trigger: Oid) -> Result<Option<String>> {
    let statement = "SELECT t.tgrelid FROM pg_catalog.pg_trigger t
              WHERE t.oid = $1 AND t.tgfoid = pg_catalog.to_regproc('gundb.track')";
    Query::caller(Mode::Latest)
        .value(statement, &[arg::oid(trigger)], Row::oid)?
        .map(|table| quoted_table(partition::root(table)?))
        .transpose()
}

/// Raises an error if a trigger that tracks this table is disabled.
pub fn refuse_if_not_tracking(table: Oid) -> Result<()> {
    let statement = "SELECT 1 FROM pg_catalog.pg_trigger t
                          WHERE t.tgrelid = $1 AND t.tgfoid = pg_catalog.to_regproc('gundb.track') AND t.tgenabled = 'D'";
    let is_disabled = Query::caller(Mode::Latest).exists(statement, &[arg::oid(table)])?;
    if !is_disabled {
        return Ok(());
    }
    let label = quoted_table(partition::root(table)?)?;
    Err(Error::new(state::IMMUTABLE, format!("cannot disable the trigger that tracks table {label}"))
        .hint(format!("To stop tracking it: SELECT gundb.untrack_table({});", quote_literal(&label)))
        .into())
}

/// Raises an error if a stream has the events of a tracked table.
pub fn refuse_if_tracked(stream: &str) -> Result<()> {
    let Some(table) = table_tracked_by(stream)? else { return Ok(()) };
    let label = quoted_table(table)?;
    let error = Error::new(
        state::DEPENDENT_OBJECTS,
        format!("cannot drop stream \"{stream}\" because table {label} is tracked"),
    );
    Err(error.hint(format!("Stop tracking it first: SELECT gundb.untrack_table({});", quote_literal(&label))).into())
}

/// Drops the triggers that track a table, and the one that protects its stream.
pub fn drop_track_triggers(table: Oid, stream_table: Option<Oid>) -> Result<()> {
    catalog::tracked::scope_children::drop_scope_triggers(table)?;
    let (has_series, label) = (catalog::has_series_trigger(table)?, table_label(table)?);
    let stream = stream_table.map(table_label).transpose()?;
    let query = Query::caller(Mode::Write);
    for trigger in ["gundb_track", "gundb_track_truncate"] {
        query.run_once(&format!("DROP TRIGGER IF EXISTS {trigger} ON {label}"))?;
    }
    if has_series {
        query.run_once(&format!("DROP TRIGGER gundb_series ON {label}"))?;
    }
    if let Some(stream) = stream {
        query.run_once(&format!("DROP TRIGGER IF EXISTS gundb_guard_tracked ON {stream}"))?;
    }
    catalog::drop_truncate_triggers(table)
}

/// Returns a table's qualified name, quoted where necessary.
pub fn quoted_table(table: Oid) -> Result<String> {
    let name = |name: *mut core::ffi::c_char| {
        // SAFETY: a palloc'ed copy, or null if the table is gone.
        (!name.is_null()).then(|| unsafe { core::ffi::CStr::from_ptr(name) }.to_string_lossy().into_owned())
    };
    // SAFETY: catalog cache lookups.
    let (schema, table) =
        unsafe { (pg_sys::get_namespace_name(pg_sys::get_rel_namespace(table)), pg_sys::get_rel_name(table)) };
    catalog::quote_table(&name(schema).unwrap_or_default(), &name(table).unwrap_or_default())
}

/// Returns the name for the stream of a table: that of the table, after that of its schema if this is not `public`.
pub fn stream_name_of_table(table: Oid) -> Result<String> {
    let statement = "SELECT CASE n.nspname WHEN 'public' THEN c.relname ELSE n.nspname || '.' || c.relname END::text
                           FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
                          WHERE c.oid = $1";
    let name = Query::caller(Mode::Latest)
        .value(statement, &[arg::oid(table)], Row::text)?
        .ok_or_else(|| internal("a table is gone"))?;
    Ok(shortened(name))
}

/// Replaces the end of a name that is too long by a hash.
pub fn shortened(mut name: String) -> String {
    if name.len() > StreamName::BYTES_MAX {
        let hash = format!("_{:08x}", StreamId::of_name(&name).0.as_fields().0);
        while name.len() + hash.len() > StreamName::BYTES_MAX {
            name.pop();
        }
        name += &hash;
    }
    name
}

/// Makes `gundb.write_events` fire before commit, whatever SET CONSTRAINTS has said so far.
pub fn queue_commit_trigger() -> Result<()> {
    spi::as_owner_unrestricted(|| {
        spi::connect(|spi| {
            spi.run_once("SET CONSTRAINTS gundb.write_events DEFERRED", Mode::Write)?;
            spi.run("INSERT INTO gundb.commit_request DEFAULT VALUES", &[], Mode::Write, 0).map(drop)
        })
    })
}

/// Returns whether any of these tables has an enabled trigger that is not gundb's.
pub fn have_user_triggers(tables: impl Iterator<Item = Oid>) -> Result<bool> {
    let statement = "SELECT FROM pg_trigger t JOIN pg_proc p ON p.oid = t.tgfoid
                      WHERE t.tgrelid = ANY ($1) AND t.tgenabled <> 'D' AND p.pronamespace <> 'gundb'::regnamespace
                        -- The trigger of pg_repack only inserts into a table of its own.
                        AND (p.probin LIKE '%pg_repack' AND p.prosrc = 'repack_trigger') IS NOT TRUE";
    let args = [arg::array(pg_sys::OIDOID, tables.map(|table| Some(table.into())))];
    Query::caller(Mode::Latest).exists(statement, &args)
}

/// Returns whether other tables inherit from a table, or are its partitions. Takes no lock on it.
pub fn has_children(table: Oid) -> Result<bool> {
    let statement = "SELECT FROM pg_catalog.pg_inherits WHERE inhparent = $1";
    Query::caller(Mode::Latest).exists(statement, &[arg::oid(table)])
}

/// Returns whether a table has no rows by now.
pub fn is_empty(table: Oid) -> Result<bool> {
    let statement = format!("SELECT FROM {} LIMIT 1", catalog::rows_label(table)?);
    Ok(!Query::table_owner(table, Mode::Latest).exists(&statement, &[])?)
}
