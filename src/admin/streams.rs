//! SQL functions that declare, drop and detach streams, define event types and name the site.
//!
//! The extension's owner creates a stream's table, since it inherits from the extension's own table, and then makes the
//! caller its owner. Declarations are events of the system stream, so they are replicated like any other.

use crate::catalog::{self, Definition, SchemaNote, SchemaProgress};
use crate::error::{Error, Result, state};
use crate::forget::members;
use crate::log::{heads, run, stamp};
use crate::pg::boundary;
use crate::pg::call::ret;
use crate::pg::scan::Visibility;
use crate::pg::spi::{self, as_owner, as_table_owner};
use crate::pg::yielding::again_after_deadlock;
use crate::site::Site;
use crate::state::deferred::DeferredWork;
use crate::state::{drop_permission, preload, shared, stream, transaction};
use crate::tracking::declare::refusal::refuse_stranger;
use crate::tracking::scopes;
use crate::tracking::table::part;
use crate::types::stream_name;
use crate::view::left_out::warn_of_unlisted;
use crate::view::table::ViewTable;
use crate::{monitoring, projection, settings, sql_function};
use gundb_core::limits::TYPE_BYTES_MAX;
use gundb_core::schema::Schema;
use gundb_core::stream_name::{SCHEMA_STREAM, SYSTEM_STREAM};
use pgrx::pg_sys::{self, Datum, Oid};

sql_function! {
    /// `create_stream(name, as_table, closed)`
    fn gundb_create_stream(call) {
        let name = stream_name(call.required(call.text(0), "name")?)?;
        let name = name.as_str();
        if name == SYSTEM_STREAM {
            return Err(Error::new(b"42939", "the stream name \"gundb\" is reserved")
                .detail("It is the stream of definitions.")
                .into());
        }
        let as_table = call.text(1);
        let closed = call.bool(2).unwrap_or(false);
        let place = catalog::qualified_name_of(as_table, name)?;
        let table = as_owner(|| {
            catalog::lock_streams()?;
            catalog::stream_table(name)
        })?;
        if let Some(table) = table {
            let (was_closed, _) = catalog::definitions(name)?;
            if was_closed != closed {
                let is = if was_closed { "closed" } else { "open" };
                return Err(Error::new(state::DUPLICATE_OBJECT, format!("stream \"{name}\" already exists and is {is}"))
                    .into());
            }
            if as_table.is_some() && catalog::find_table(&place)? != Some(table) {
                return Err(Error::new(
                    state::DUPLICATE_OBJECT,
                    format!("stream \"{name}\" already exists as table {}", catalog::table_label(table)?),
                )
                .into());
            }
            boundary::notice(format!("stream \"{name}\" already exists, skipping"))?;
            return Ok(Datum::from(table));
        }
        if let Some(&tracked) = part::tables_in(name)?.first().filter(|_| name.contains('/')) {
            refuse_stranger(tracked)?;
            if as_table.is_some() || closed {
                let message = format!("\"{name}\" is a scope, and takes neither as_table nor closed");
                return Err(Error::new(state::INVALID_PARAMETER, message).into());
            }
            let table = scopes::streams::create(name, tracked)?;
 return warn_of_own_events(name).map(|()| Datum::from(table));
        }
        if as_table.is_none() {
            refuse_table_name(name)?;
        }
        refuse_taken(name, &place)?;
        let table = catalog::create_stream_table(name, &place, catalog::StreamKind::Events)?;
        catalog::declare_stream(name, closed)?;
        if !closed && catalog::definitions(name)?.0 {
            boundary::notice(format!("stream \"{name}\" is closed, because an earlier declaration closed it"))?;
        }
        let comes_back = catalog::take_stream(name)?;
        transaction::with(|t| t.peers_changed |= comes_back);
        if comes_back && catalog::Feature::Keys.is_installed() {
            warn_of_own_events(name)?;
        }
        // Other sites may have shared views of the stream.
        transaction::defer_work(shared::database()?, DeferredWork::MissingTables);
        Ok(Datum::from(table))
    }
}

/// Warns if this site had written to a stream that it has dropped, and now takes again.
fn warn_of_own_events(name: &str) -> Result<()> {
    let given_up = crate::replication::keyring::read(gundb_trust::lost::given_up)?;
    if given_up.origins().all(|(_, stream)| stream != gundb_core::StreamId::of_name(name)) {
        return Ok(());
    }
    boundary::warning_with_hint(
        format!("this site lacks the events that it wrote to stream \"{name}\" before it dropped the stream"),
        "They come back by themselves from a peer with accept = any. Invited devices send only their own events: \
         import a bundle of one after the server's next start.",
    )
}

/// Raises an error if a new stream's name includes a schema of this database, because the caller probably means the
/// table.
fn refuse_table_name(name: &str) -> Result<()> {
    let Some((schema, table)) = name.split_once('.') else { return Ok(()) };
    if table.is_empty() || !catalog::has_schema(schema)? || catalog::is_declared(name)? {
        return Ok(());
    }
    let (stream, place) =
        (catalog::quote_literal(table), catalog::quote_literal(&catalog::quote_table(schema, table)?));
    Err(Error::new(state::INVALID_NAME, format!("stream name \"{name}\" includes schema \"{schema}\""))
        .detail("A stream has the same name at all sites, but each site chooses the schema of its table.")
        .hint(format!("Pass the table separately: SELECT gundb.create_stream({stream}, as_table => {place});"))
        .into())
}

/// Raises an error if another relation has the name of the stream's new table.
fn refuse_taken(name: &str, place: &catalog::QualifiedName) -> Result<()> {
    let Some(there) = spi::with_latest_snapshot(|| catalog::find_table(place))? else { return Ok(()) };
    let label = catalog::table_label(there)?;
    Err(Error::new(b"42P07", format!("relation {label} already exists and is not the table of stream \"{name}\""))
        .detail("A stream needs a table of its own.")
        .hint("Give it another name or schema: SELECT gundb.create_stream('name', as_table => 'schema.table');")
        .into())
}

sql_function! {
    /// `drop_stream(name)`
    fn gundb_drop_stream(call) {
        let name = call.required(call.text(0), "name")?;
        let table = own_table(name)?;
        catalog::refuse_if_viewed(name)?;
        let switched = scopes::gain::old_stream::before_drop(name)?;
        crate::retention::refuse_if_relied_on(name)?;
        leave_scope(name, table)?;
        as_table_owner(table, || {
            catalog::lock_table(table)?;
            // Prevents dots of the dropped stream from being issued again, if a stream of the same name is declared
            // later.
            shared::database()?.raise_lane_floor();
            note_removal(name)?;
            drop_permission::allowed(|| catalog::drop_table(table))
        })?;
        leave(name)?;
        switched.map(|(table, place)| scopes::gain::old_stream::replace(table, name, &place)).transpose()?;
        Ok(call.void())
    }
}

sql_function! {
    /// `detach_stream(name)`
    fn gundb_detach_stream(call) {
        let name = call.required(call.text(0), "name")?;
        let table = own_table(name)?;
        catalog::refuse_if_viewed(name)?;
        catalog::refuse_if_tracked(name)?;
        crate::retention::refuse_if_relied_on(name)?;
        leave_scope(name, table)?;
        as_table_owner(table, || {
            catalog::lock_table(table)?;
            shared::database()?.raise_lane_floor();
            note_removal(name)?;
            drop_permission::allowed(|| catalog::detach_table(table))
        })?;
        leave(name)?;
        Ok(Datum::from(table))
    }
}

/// Removes the rows of a scope whose stream is about to go, unless changes could be lost.
fn leave_scope(name: &str, table: Oid) -> Result<()> {
    let parts = scopes::leave::prepare(name, table, members::acknowledged_by)?;
    parts.map_or(Ok(()), |parts| projection::scope_leaving(name, &parts))
}

/// Notes that the events of a locked stream are about to be removed on purpose.
fn note_removal(name: &str) -> Result<()> {
    shared::database()?.note_removal();
    let streams = catalog::streams()?;
    let Some(stream) = streams.iter().find(|stream| stream.name == name) else { return Ok(()) };
    catalog::note_removal(&heads::clock(Some(stream), Visibility::Latest)?)
}

/// Excludes a stream that was dropped or detached, and makes sessions with peers begin again.
fn leave(name: &str) -> Result<()> {
    projection::stream_left(name)?;
    catalog::leave_stream(name)?;
    transaction::with(|t| t.peers_changed = true);
    Ok(())
}

/// Returns the table of a stream that the caller may drop or detach, which only its owner may.
fn own_table(name: &str) -> Result<Oid> {
    if name == SYSTEM_STREAM {
        return Err(Error::new(state::WRONG_OBJECT, "the stream of definitions cannot be dropped or detached")
            .hint("To remove gundb from this database: SELECT gundb.uninstall();")
            .into());
    }
    if name == SCHEMA_STREAM && SchemaProgress::read()?.is_some() {
        return Err(Error::new(state::WRONG_OBJECT, "the stream of schema steps cannot be dropped or detached here")
            .detail("This site has made or run steps, and knows its place among them by that stream.")
            .into());
    }
    let table = catalog::table_of(name)?;
    if !catalog::may_own(table)? {
        return Err(catalog::not_owner(&format!("the table of stream \"{name}\""), table)?);
    }
    Ok(table)
}

sql_function! {
    /// `define_event(stream, type, schema, version, upcast)`
    fn gundb_define_event(call) {
        let name = call.required(call.text(0), "stream")?;
        let kind = call.required(call.text(1), "type")?;
        if name == SYSTEM_STREAM {
            return Err(Error::new(b"42939", "cannot define event types in the stream of definitions").into());
        }
        if kind.is_empty() || kind.len() > TYPE_BYTES_MAX {
            return Err(Error::new(
                state::INVALID_PARAMETER,
                format!("an event's type must have 1 to {} bytes, not {}", TYPE_BYTES_MAX, kind.len()),
            )
            .into());
        }
        if call.arg(4).is_some() {
            return Err(Error::new(state::FEATURE_NOT_SUPPORTED, "an upcast cannot be a function")
                .detail("Functions are not replicated, so sites could read the same event differently.")
                .hint("Omit upcast, and pass a mapping to gundb.define_upcast().")
                .into());
        }
        let schema = match call.bytes(2) {
            None => None,
            Some(bytes) => {
                let text = stamp::canonical(bytes, settings::max_event_bytes())?;
                Schema::compile(&text).map_err(|why| {
                    Error::new(state::INVALID_PARAMETER, format!("invalid schema for event type \"{kind}\""))
                        .because(why)
                        .hint("It must be a JSON Schema, draft 2020-12, that refers to nothing outside itself.")
                })?;
                Some(text)
            }
        };
        let table = catalog::table_of(name)?;
        as_owner(catalog::lock_streams)?;
        let current = catalog::newest_definition(name, kind)?;
        let asked = call.int4(3);
        let next = match &current {
            Some(Definition { version, schema: known }) => {
                if *known == schema && asked.is_none_or(|asked| asked == *version) {
                    boundary::notice(format!("event type \"{kind}\" already has this definition as version {version}, \
                                              skipping"))?;
                    return Ok(Datum::from(*version));
                }
                version + 1
            }
            None => 1,
        };
        if let Some(asked) = asked.filter(|&asked| asked != next) {
            return Err(Error::new(
                state::INVALID_PARAMETER,
                format!("the next version of event type \"{kind}\" in stream \"{name}\" is {next}, not {asked}"),
            )
            .hint("Versions increase by one. Omit version to use the next one.")
            .into());
        }
        let before = catalog::type_schemas(name)?;
        catalog::define_event(name, kind, next, schema.as_deref())?;
        ViewTable::of_stream(name)?.iter().try_for_each(|view| warn_of_unlisted(view, &before))?;
        // Makes every backend reload the stream's definitions after this transaction commits.
        // SAFETY: the table exists; it was looked up in this transaction.
        unsafe { pg_sys::CacheInvalidateRelcacheByRelid(table) };
        Ok(Datum::from(next))
    }
}

sql_function! {
    /// `site_id()`
    fn gundb_site_id(_call) { Ok(ret::uuid(run::site()?.0.as_bytes())) }
}

sql_function! {
    /// `site_name()`
    fn gundb_site_name(_call) {
        monitoring::ensure_readable(catalog::SITE_NAME_TABLES)?;
        Ok(ret::text(&catalog::name_of_site(&run::site()?)?))
    }
}

sql_function! {
    /// `set_site_name(name)`
    fn gundb_set_site_name(call) {
        let name = call.required(call.text(0), "name")?;
        catalog::check_site_name(name)?;
        let site = run::site()?;
        if catalog::site_name(&site)?.as_deref() != Some(name) {
            catalog::name_site(&site, name)?;
        }
        Ok(call.void())
    }
}

sql_function! {
    /// `hlc_now()`
    fn gundb_hlc_now(_call) { Ok(ret::hlc(run::next_stamp()?)) }
}

sql_function! {
    /// `reset()`
    fn gundb_reset(call) {
        if catalog::has_peered()? {
            return Err(Error::new(state::WRONG_STATE, "cannot reset a site that has, or had, peers")
                .detail("Its events may exist at other sites, and would come back.")
                .hint("For tests, use a database without peers. CREATE DATABASE ... TEMPLATE creates a fresh one \
                       quickly.")
                .into());
        }
        as_owner(|| {
            again_after_deadlock(delete_events)?;
            catalog::tracked_tables()?.into_iter().try_for_each(|(table, _)| warn_of_rows(table))?;
            // All appenders are locked out, and later ones begin a new run, so no dot is issued twice.
            run::end()
        })?;
        Ok(call.void())
    }
}

/// Deletes the events of all streams but that of definitions, and all that was derived from them.
fn delete_events() -> Result<()> {
    catalog::lock_applied()?;
    let mut streams = catalog::lock_all_streams()?;
    streams.retain(|stream| stream.name != SYSTEM_STREAM);
    for stream in &streams {
        as_table_owner(stream.table, || drop_permission::allowed(|| catalog::truncate(stream.table)))?;
    }
    projection::reset(&mut Site, &streams)
}

/// Warns if a tracked table has rows, whose events are gone.
fn warn_of_rows(table: Oid) -> Result<()> {
    let label = catalog::table_label(table)?;
    if catalog::is_empty(table)? {
        return Ok(());
    }
    let message = format!("tracked table {label} keeps its rows, but has lost their events");
    boundary::warning_with_hint(message, "Delete the rows, and call gundb.reset() again.")
}

sql_function! {
    /// `uninstall(keep_tables)`
    fn gundb_uninstall(call) {
        let keep = call.required(call.bool(0), "keep_tables")?;
        catalog::delete_peer_secrets()?;
        as_owner(|| {
            let streams = again_after_deadlock(catalog::lock_all_streams)?;
            streams.iter().filter(|_| !keep).try_for_each(|stream| crate::retention::refuse_if_relied_on(&stream.name))?;
            for view in catalog::views()? {
                as_table_owner(view.relation, || {
                    drop_permission::allowed(|| {
                        if keep { catalog::detach_view(&view) } else { catalog::drop_table(view.relation) }
                    })
                })?;
                view.kept().map_or(Ok(()), |_| catalog::delete_kept(""))?;
                catalog::delete_view(&view)?;
            }
            for (table, stream) in catalog::tracked_tables()? {
                crate::tracking::table::find(table)?.map_or(Ok(()), |tracked| crate::tracking::keys::own_keys::release(&tracked))?;
                let stream_table = stream::table_by_name(&stream)?;
                as_table_owner(table, || {
                    drop_permission::allowed(|| catalog::drop_track_triggers(table, stream_table))
                })?;
            }
            for stream in streams {
                catalog::set_maintained(stream.table, false)?;
                shared::database()?.raise_lane_floor();
                as_table_owner(stream.table, || {
                    drop_permission::allowed(|| {
                        if keep && stream.name != SYSTEM_STREAM {
                            catalog::detach_table(stream.table)
                        } else {
                            catalog::drop_table(stream.table)
                        }
                    })
                })?;
            }
            Ok(())
        })?;
        boundary::notice("gundb is no longer in use in this database; to remove the extension, run DROP EXTENSION \
                          gundb;")?;
        Ok(call.void())
    }
}

sql_function! {
    /// `begin_restore()`
    fn gundb_begin_restore(call) {
        // SAFETY: reads the current user's rights.
        if !unsafe { pg_sys::superuser() } {
            return Err(Error::new(state::PRIVILEGE, "must be superuser to restore events").into());
        }
        as_owner(|| {
            // Another transaction may have opened a run without committing an append. Wait for it, and end the run.
            again_after_deadlock(catalog::lock_all_streams)
        })?;
        if catalog::last_run()?.is_some() || transaction::with(|t| t.xact.is_some()) {
            return Err(Error::new(state::WRONG_STATE, "cannot begin a restore after this site has appended events")
                .detail("Restored events keep their coordinates. After an append, the same coordinates could be used \
                         twice.")
                .hint("Restore into a new database: load a dump made with pg_dump --schema-only, then call \
                       gundb.begin_restore().")
                .into());
        }
        run::end()?;
        shared::database()?.set_restoring(true);
        Ok(call.void())
    }
}

sql_function! {
    /// `end_restore()`
    fn gundb_end_restore(call) {
        shared::database()?.set_restoring(false);
        // Events were loaded without being merged.
        catalog::clear_contested(None)?;
        // Sessions may have cached streams before their views were restored.
        for stream in catalog::streams()? {
            // SAFETY: the table exists: it was found in this transaction.
            unsafe { pg_sys::CacheInvalidateRelcacheByRelid(stream.table) };
        }
        Ok(call.void())
    }
}

sql_function! {
    /// `status()`, for gundb.health: state that exists only in shared memory.
    fn gundb_status(call) {
        let database = shared::database()?;
        let running = database.running();
        let run = gundb_core::Run::new(running.run).map(|run| ret::text(&run.to_string()));
        // The first append after a start goes on from the stored mark.
        let next = if running.run == 0 { catalog::stored_mark()?.max(database.hlc()) } else { database.hlc() };
        call.row(&[
            Some(ret::bool(database.worker_pid() != 0)),
            Some(ret::text(env!("CARGO_PKG_VERSION"))),
            run,
            Some(ret::hlc(database.hlc())),
            Some(ret::int8((next.millis() as i64) - run::now_ms() as i64)),
            Some(ret::int8(i64::from(database.lane_floor()))),
            Some(ret::bool(database.is_restoring())),
        ])
    }
}

sql_function! {
    /// `check_loading()`
    fn gundb_check_loading(call) {
        if !shared::is_available() {
            return Err(preload::not_preloaded().into());
        }
        // SAFETY: reads the database's encoding.
        if unsafe { pg_sys::GetDatabaseEncoding() } != pg_sys::pg_enc::PG_UTF8 as i32 {
            return Err(Error::new(state::FEATURE_NOT_SUPPORTED, "gundb requires a database with encoding UTF8")
                .detail("Event data is JSON, and its hash must be the same at every site.")
                .hint("CREATE DATABASE ... ENCODING 'UTF8' TEMPLATE template0;")
                .into());
        }
        // CREATE EXTENSION calls this first, and the launcher is notified when it commits.
        // SAFETY: set since the backend connected.
        let database = unsafe { pg_sys::MyDatabaseId };
        shared::database()?;
        transaction::with(|t| t.extension_changed = Some(database));
        Ok(call.void())
    }
}
