//! The tables of streams: creating, truncating, dropping and detaching them.

use crate::catalog;
use crate::catalog::Feature;
use crate::catalog::query::Query;
use crate::error::{Error, Result, internal, state};
use crate::pg::spi::{Mode, Row, arg};
use gundb_core::stream_name::SYSTEM_STREAM;
use pgrx::pg_sys::{self, Oid};

/// Schema and name of a stream's table.
pub struct QualifiedName {
    pub schema: String,
    pub table: String,
}

impl QualifiedName {
    pub fn quoted(&self) -> String {
        format!("{}.{}", quote_identifier(&self.schema), quote_identifier(&self.table))
    }
}

/// Reads a name as PostgreSQL does: in lower case, unless it is quoted. The parts of a qualified name keep their dots.
pub fn identifier(text: &str) -> Result<String> {
    Query::caller(Mode::Read)
        .value("SELECT array_to_string(parse_ident($1), '.')", &[arg::text(text)], Row::text)?
        .ok_or_else(|| internal("parse_ident gave nothing"))
}

/// Parses `table` or `schema.table` as an identifier. The defaults are the given name and the caller's current schema.
/// The caller must be allowed to create tables there.
pub fn qualified_name_of(as_table: Option<&str>, otherwise: &str) -> Result<QualifiedName> {
    let current = Query::caller_with_own_path(Mode::Read).value(
        "SELECT pg_catalog.current_schema()::pg_catalog.text",
        &[],
        Row::text,
    )?;
    let statement = "SELECT part[1], part[2], pg_catalog.cardinality(part)
               FROM (SELECT CASE WHEN $1 IS NULL THEN '{}'::text[] ELSE pg_catalog.parse_ident($1) END AS part) AS p";
    let parts = |row: Row| Some((row.text(1), row.text(2), row.int4(3)));
    let (schema, table) = match Query::caller(Mode::Read).first(statement, &[arg::text_or_null(as_table)], parts)? {
        Some((_, _, Some(0))) => (current, Some(otherwise.to_owned())),
        Some((table, _, Some(1))) => (current, table),
        Some((schema, table, Some(2))) => (schema, table),
        _ => (None, None),
    };
    let table =
        table.ok_or_else(|| Error::new(state::INVALID_NAME, "invalid table name; expected table or schema.table"))?;
    let schema = schema.ok_or_else(|| {
        Error::new(b"3F000", "no schema has been selected to create the stream's table in")
            .hint("Set search_path, or name a schema: as_table => 'schema.table'.")
    })?;
    if schema == "gundb" || schema.starts_with("pg_") {
        return Err(Error::new(b"42939", format!("cannot create a table in schema \"{schema}\""))
            .hint("Use another schema: 'schema.table'.")
            .into());
    }
    let statement = "SELECT n.oid IS NOT NULL, pg_catalog.has_schema_privilege(n.oid, 'CREATE')
               FROM (SELECT $1 AS name) AS s LEFT JOIN pg_catalog.pg_namespace n ON n.nspname = s.name";
    let facts = |row: Row| Some((row.bool(1)?, row.bool(2) == Some(true)));
    let (exists, may_create) =
        Query::caller(Mode::Read).first(statement, &[arg::text(&schema)], facts)?.unwrap_or_default();
    if !exists {
        return Err(Error::new(b"3F000", format!("schema \"{schema}\" does not exist")).into());
    }
    if !may_create {
        return Err(catalog::denied_schema(&schema)?);
    }
    Ok(QualifiedName { schema, table })
}

/// Returns the table at a place, if there is one.
pub fn find_table(place: &QualifiedName) -> Result<Option<Oid>> {
    let statement = "SELECT c.oid FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
              WHERE n.nspname = $1 AND c.relname = $2";
    Query::caller(Mode::Read).value(statement, &[arg::text(&place.schema), arg::text(&place.table)], Row::oid)
}

/// Returns a table's qualified and quoted name. It is not cached, since schemas can be renamed.
pub fn table_label(table: Oid) -> Result<String> {
    qualified_name(table).map(|name| name.quoted())
}

/// Returns the schema and name of a table.
pub fn qualified_name(table: Oid) -> Result<QualifiedName> {
    // SAFETY: both names are palloc'ed copies or null.
    unsafe {
        let name = pg_sys::get_rel_name(table);
        let schema = pg_sys::get_namespace_name(pg_sys::get_rel_namespace(table));
        if name.is_null() || schema.is_null() {
            return Err(internal(format!("table {} is gone", table.to_u32())));
        }
        let text = |name: *mut core::ffi::c_char| std::ffi::CStr::from_ptr(name).to_string_lossy().into_owned();
        Ok(QualifiedName { schema: text(schema), table: text(name) })
    }
}

pub fn quote_identifier(name: &str) -> String {
    format!("\"{}\"", name.replace('"', "\"\""))
}

/// Returns a table's qualified name, quoted only where necessary.
pub fn quote_table(schema: &str, table: &str) -> Result<String> {
    let statement = "SELECT pg_catalog.format('%I.%I', $1, $2)";
    Query::caller(Mode::Read)
        .value(statement, &[arg::text(schema), arg::text(table)], Row::text)?
        .ok_or_else(|| internal("format gave nothing"))
}

/// Returns whether this database has a schema of this name.
pub fn has_schema(name: &str) -> Result<bool> {
    let statement = "SELECT FROM pg_catalog.pg_namespace WHERE nspname = $1";
    Query::caller(Mode::Read).exists(statement, &[arg::text(name)])
}

pub fn quote_literal(text: &str) -> String {
    let quoted = text.replace('\'', "''");
    // The result must not depend on standard_conforming_strings.
    if quoted.contains('\\') { format!("E'{}'", quoted.replace('\\', "\\\\")) } else { format!("'{quoted}'") }
}

/// Raises an error if PostgreSQL would truncate a table's name.
pub fn refuse_long_name(name: &str) -> Result<()> {
    const BYTES_MAX: usize = pg_sys::NAMEDATALEN as usize - 1;
    if name.len() <= BYTES_MAX {
        return Ok(());
    }
    Err(Error::new(state::NAME_TOO_LONG, format!("table name \"{name}\" is longer than {BYTES_MAX} bytes")).into())
}

/// The use of a stream.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum StreamKind {
    Events,
    /// The history of a tracked table. gundb reads it only by key and by lane, so it gets no index on hlc.
    History,
}

/// Creates a stream's table: a child of gundb.event with its keys and triggers, owned by the caller.
pub fn create_stream_table(name: &str, place: &QualifiedName, kind: StreamKind) -> Result<Oid> {
    // SAFETY: reads the current user.
    let caller = unsafe { pg_sys::GetUserId() };
    refuse_long_name(&place.table)?;
    let table = format!("{}.{}", quote_identifier(&place.schema), quote_identifier(&place.table));
    let (stream, on_hlc) = (quote_literal(name), format!("CREATE INDEX ON {table} (hlc)"));
    // Programs may name a stream's index in ON CONFLICT. Only gundb writes a history, so a hash can stand for the run.
    // The keys of one table in a scope have a prefix, which is a range only in the order of bytes.
    let class =
        if kind == StreamKind::History && place.table.contains('/') { "pg_catalog.text_pattern_ops" } else { "" };
    let run = match kind {
        StreamKind::Events => "site, ((lane::bigint) >> 16)",
        StreamKind::History => "pg_catalog.uuid_hash_extended(site, (lane::bigint) >> 16)",
    };
    let statements = [
        format!("CREATE TABLE {table} () INHERITS (gundb.event)"),
        format!("ALTER TABLE {table} ADD PRIMARY KEY (site, lane, seq)"),
        // An id is unique within a run. Other runs and sites may use the same id in another row.
        format!("CREATE UNIQUE INDEX ON {table} (id, {run})"),
        on_hlc.clone(),
        format!("CREATE INDEX ON {table} (key {class}, hlc) WHERE key IS NOT NULL"),
        format!(
            "CREATE TRIGGER zz_gundb_stamp BEFORE INSERT ON {table}
                         FOR EACH ROW EXECUTE FUNCTION gundb.stamp({stream})"
        ),
        format!(
            "CREATE TRIGGER gundb_guard BEFORE UPDATE OR DELETE ON {table}
                         FOR EACH ROW EXECUTE FUNCTION gundb.guard()"
        ),
        format!(
            "CREATE TRIGGER gundb_guard_truncate BEFORE TRUNCATE ON {table}
                         FOR EACH STATEMENT EXECUTE FUNCTION gundb.guard()"
        ),
        format!("ALTER TABLE {table} ENABLE ALWAYS TRIGGER zz_gundb_stamp"),
        format!("ALTER TABLE {table} ENABLE ALWAYS TRIGGER gundb_guard"),
        format!("ALTER TABLE {table} ENABLE ALWAYS TRIGGER gundb_guard_truncate"),
        format!("COMMENT ON TABLE {table} IS {}", quote_literal(&format!("gundb stream \"{name}\""))),
    ];
    let statements = statements.into_iter().filter(|statement| *statement != on_hlc || kind == StreamKind::Events);
    // pglz would take half of the time for a large row.
    let compression = (kind == StreamKind::History && has_lz4())
        .then(|| format!("ALTER TABLE {table} ALTER COLUMN data SET COMPRESSION lz4"));
    Query::owner(Mode::Write).run_all_once(statements.chain(compression))?;
    comment_columns(&table)?;
    let created = hand_over(&table, caller)?;
    // Default privileges are meant for the tables that people make.
    if kind == StreamKind::History || name == SYSTEM_STREAM {
        catalog::revoke_all(created)?;
    }
    Ok(created)
}

/// Returns whether the server was built with lz4.
pub(in crate::catalog) fn has_lz4() -> bool {
    let (name, value) = (c"default_toast_compression".as_ptr(), c"lz4".as_ptr());
    let (context, source) = (pg_sys::GucContext::PGC_USERSET, pg_sys::GucSource::PGC_S_TEST);
    let action = pg_sys::GucAction::GUC_ACTION_SET;
    // SAFETY: only checks the value, and reports an invalid one below the level of errors.
    unsafe { pg_sys::set_config_option(name, value, context, source, action, false, pg_sys::DEBUG5 as i32, false) != 0 }
}

/// Gives a stream's columns the comments of gundb.event, which a child table does not inherit.
fn comment_columns(table: &str) -> Result<()> {
    let query = "SELECT pg_catalog.format('COMMENT ON COLUMN %s.%I IS %L', $1, a.attname, d.description)
           FROM pg_catalog.pg_attribute a
           JOIN pg_catalog.pg_description d ON d.objoid = a.attrelid AND d.objsubid = a.attnum
          WHERE a.attrelid = 'gundb.event'::pg_catalog.regclass AND d.classoid = 'pg_catalog.pg_class'::pg_catalog.regclass
          ORDER BY a.attnum";
    let statements = Query::owner(Mode::Read).rows(query, &[arg::text(table)], |row| row.text(1))?;
    Query::owner(Mode::Write).run_all_once(statements)
}

/// Changes the owner of a table that gundb has created. Returns its oid.
pub(in crate::catalog) fn hand_over(table: &str, role: Oid) -> Result<Oid> {
    let statement = "SELECT pg_catalog.pg_get_userbyid($1)::text, $2::pg_catalog.regclass::oid";
    let found = Query::owner(Mode::Write)
        .first(statement, &[arg::oid(role), arg::text(table)], |row| row.text(1).zip(row.oid(2)))?;
    let (role, oid) = found.ok_or_else(|| internal("the new table is gone"))?;
    Query::owner(Mode::Write).run_once(&format!("ALTER TABLE {table} OWNER TO {}", quote_identifier(&role)))?;
    Ok(oid)
}

pub fn truncate(table: Oid) -> Result<()> {
    let label = table_label(table)?;
    Query::caller(Mode::Write).run_once(&format!("TRUNCATE {label}"))
}

/// Resets all consumers to the beginning, and deletes signatures and the records of multi-stream transactions.
pub fn reset_positions() -> Result<()> {
    Query::caller(Mode::Write).run_once("UPDATE gundb.consumer_state SET position = '{}'")?;
    if Feature::SkippedEvents.is_installed() {
        Query::caller(Mode::Write).run_once("TRUNCATE gundb.consumer_skipped")?;
    }
    if Feature::Parking.is_installed() {
        Query::caller(Mode::Write).run_once("TRUNCATE gundb.consumer_parked")?;
        Query::caller(Mode::Write).run_once("UPDATE gundb.consumer_watch SET examined = NULL")?;
    }
    if Feature::Signatures.is_installed() {
        Query::caller(Mode::Write).run_once("TRUNCATE gundb.signature")?;
    }
    Query::caller(Mode::Write).run_once(&format!("TRUNCATE {}", catalog::span_tables()?.join(", ")))
}

/// Drops a stream's table, unless something depends on it.
pub fn drop_table(table: Oid) -> Result<()> {
    let label = table_label(table)?;
    Query::caller(Mode::Write).run_once(&format!("DROP TABLE {label}"))
}

/// Turns a stream's table into a plain one, with plain column types and without triggers.
pub fn detach_table(table: Oid) -> Result<()> {
    let label = table_label(table)?;
    let query = Query::caller(Mode::Write);
    let on_lane = "SELECT i.indexrelid::pg_catalog.regclass::text FROM pg_catalog.pg_index i
              WHERE i.indrelid = $1 AND i.indexprs IS NOT NULL
                AND pg_catalog.pg_get_indexdef(i.indexrelid) ~ '[(].?lane.?[)]::bigint'";
    for index in query.rows(on_lane, &[arg::oid(table)], |row| row.text(1))? {
        query.run_once(&format!("DROP INDEX {index}"))?;
    }
    let of_scope = "SELECT FROM pg_catalog.pg_trigger WHERE tgrelid = $1 AND tgname = 'gundb_guard_tracked'";
    if query.exists(of_scope, &[arg::oid(table)])? {
        query.run_once(&format!("DROP TRIGGER gundb_guard_tracked ON {label}"))?;
    }
    query.run_all_once([
        format!("DROP TRIGGER IF EXISTS zz_gundb_stamp ON {label}"),
        format!("DROP TRIGGER IF EXISTS gundb_guard ON {label}"),
        format!("DROP TRIGGER IF EXISTS gundb_guard_truncate ON {label}"),
        format!("ALTER TABLE {label} NO INHERIT gundb.event"),
        format!(
            "ALTER TABLE {label} ALTER COLUMN lane TYPE text USING lane::text,
                                     ALTER COLUMN hlc TYPE text USING hlc::text,
                                     ALTER COLUMN xact TYPE text USING xact::text,
                                     ALTER COLUMN chain TYPE text USING chain::text"
        ),
    ])?;
    // The owner of a history may not create in its schema.
    Query::owner(Mode::Write).run_once(&format!("CREATE INDEX ON {label} (id)"))
}

/// Gives the table of a stream that has arrived to the role `gundb.stream_owner`, if that is set.
pub fn give_to_stream_owner(place: &QualifiedName) -> Result<()> {
    // ALTER DATABASE does not reach the running worker, so the value that it sets is read from the catalog.
    let statement = "SELECT nullif(coalesce(
        (SELECT o.option_value
           FROM pg_db_role_setting s JOIN pg_database d ON d.oid = s.setdatabase, pg_options_to_table(s.setconfig) o
          WHERE d.datname = current_database() AND s.setrole = 0 AND o.option_name = $1),
        (SELECT setting FROM pg_settings WHERE name = $1 AND source <> 'database')), '')";
    let role = Query::owner(Mode::Read).as_of_now().value(statement, &[arg::text("gundb.stream_owner")], Row::text)?;
    let Some(role) = role else { return Ok(()) };
    Query::owner(Mode::Write).as_of_now().run_once(&format!(
        "ALTER TABLE {} OWNER TO {}",
        place.quoted(),
        quote_identifier(&role)
    ))
}
