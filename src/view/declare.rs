//! SQL functions that create, drop and check views, and retry events that they leave out.

use crate::catalog::{self, QualifiedName, ReducerRecord, ViewRecord};
use crate::error::{Error, Result, state};
use crate::log::closed;
use crate::pg::call::{Call, ret};
use crate::pg::spi::{self, as_table_owner};
use crate::pg::{advisory, boundary, datum, jsonb};
use crate::state::drop_permission;
use crate::view::applied::apply_deferred;
use crate::view::fold::Origin;
use crate::view::maintain::is_at_work;
use crate::view::online_build::{OnlineBuild, views_changed, with_current_upcasts, with_stream};
use crate::view::table::ViewTable;
use crate::view::{build, cost, left_out, lock, reducer};
use crate::{monitoring, sql_function};
use gundb_core::Printer;
use gundb_core::fold::REDUCED_BYTES_MAX;
use gundb_core::stream_name::SYSTEM_STREAM;
use gundb_core::view::{Definition, stored_query};
use pgrx::pg_sys::{self, Datum, Oid};
use std::collections::BTreeSet;

sql_function! {
    /// `create_view(name, stream, columns, key, types, filter, delete, strict)`
    fn gundb_create_view(call) {
        let name = call.required(call.text(0), "name")?;
        let stream_name = call.required(call.text(1), "stream")?;
        let record = ViewRecord::of(Definition {
            stream: stream_name.to_owned(),
            columns: call.required(call.text(2), "columns")?.to_owned(),
            key: call.required(call.text(3), "key")?.to_owned(),
            types: call.text_array(4)?,
            filter: call.text(5).map(str::to_owned),
            delete: call.text_array(6)?.unwrap_or_default(),
            begin: Vec::new(),
            strict: call.required(call.bool(7), "strict")?,
        });
        if stored_query(&record.columns).is_some() {
            let message = "invalid columns of the view: expected an object of columns";
            return Err(Error::new(state::INVALID_PARAMETER, message).hint("For a query, call gundb.define_view.").into());
        }
        create(name, ViewTable::read(record)?)
    }
}

sql_function! {
    /// `create_reducer_view(name, stream, reducer, initial, key)`
    fn gundb_create_reducer_view(call) {
        let name = call.required(call.text(0), "name")?;
        let function = Oid::from(call.required(call.arg(2), "reducer")?.value() as u32);
        let initial = call.required(call.bytes(3), "initial")?;
        let mut printer = Printer::new(REDUCED_BYTES_MAX);
        jsonb::print(initial, &mut printer)
            .map_err(|_| Error::new(state::TOO_LARGE, "argument \"initial\" is too large or too deep"))?;
        let definition = Definition {
            stream: call.required(call.text(1), "stream")?.to_owned(),
            columns: "{}".to_owned(),
            key: call.required(call.text(4), "key")?.to_owned(),
            ..Definition::default()
        };
        let reducer = Some(ReducerRecord { function, initial: printer.finish() });
        let record = ViewRecord { reducer, ..ViewRecord::of(definition) };
        create(name, ViewTable::read(record)?)
    }
}

/// Creates a view, unless it exists.
pub fn create(name: &str, wanted: ViewTable) -> Result<Datum> {
    own_stream(&wanted.record.stream)?;
    let place = catalog::qualified_name_of(Some(name), name)?;
    catalog::refuse_long_name(&place.table)?;
    // Another session may be creating the view; its result is visible after the wait.
    advisory::lock_name(&place.schema, &place.table)?;
    if let Some(relation) = spi::with_latest_snapshot(|| catalog::find_table(&place))? {
        return already_there(&wanted, relation);
    }
    build_new(&place, wanted).map(Datum::from)
}

/// Creates the table of a view at a free place, owned by the current user, and fills it.
pub fn build_new(place: &QualifiedName, wanted: ViewTable) -> Result<Oid> {
    let stream_name = &wanted.record.stream;
    let table = catalog::table_of(stream_name)?;
    let reducer = wanted.record.reducer.as_ref().map(|reducer| catalog::reducer_name(reducer.function)).transpose()?;
    // SAFETY: the relation is open.
    with_stream(table, |relation, stream| unsafe {
        if stream.views.is_empty() { lock::refuse_in_use(relation) } else { Ok(()) }
    })?;
    closed::tell_undefined(stream_name, wanted.view.event_types())?;
    tell_if_scanning(&wanted)?;
    let made = catalog::create_view_table(&wanted.view, stream_name, place)?;
    if let Some(reducer) = reducer {
        catalog::tie_reducer(made, &reducer)?;
    }
    let view = with_current_upcasts(wanted.record)?.with_table(made, catalog::new_view_number()?);
    warn_if_read_twice(&view)?;
    if view.input.since.is_some() || catalog::drops_events(&view.record.stream)? {
        let message =
            format!("the view shows only the events of stream \"{}\" that this site keeps", view.record.stream);
        boundary::warning_with_hint(
            message,
            "See gundb.retention. For totals that outlive their events, call gundb.keep_view.",
        )?;
    }
    let record = view.record.clone();
    let mut online = OnlineBuild::new(table, view, true, BTreeSet::new());
    online.fill()?;
    tell_if_empty(&online)?;
    online.lock_out(&[])?;
    left_out::report_ignored(&online.view, true)?;
    catalog::insert_view(&record)?;
    catalog::set_maintained(table, true)?;
    views_changed(table)?;
    Ok(made)
}

/// Warns if a query reads a value both where it was and where an upcast has moved it.
pub fn warn_if_read_twice(view: &ViewTable) -> Result<()> {
    if view.view.query.is_none() {
        return Ok(());
    }
    let warnings = catalog::upcasts(&view.record.stream)?.read_twice(&view.view, &catalog::table_label(view.relation)?);
    let hint = "If the query adds them up, define the view again with the new path alone.";
    warnings.into_iter().try_for_each(|warning| boundary::warning_with_hint(warning, hint))
}

/// Tells the author of a query if a revert or a repeated id will read the whole stream.
fn tell_if_scanning(view: &ViewTable) -> Result<()> {
    if view.view.query.is_none() || view.shape.is_additive() || view.view.key.event_key().is_some() {
        return Ok(());
    }
    boundary::notice_with_hint(
        format!("for this view, each revert or repeated id will read all of stream \"{}\"", view.record.stream),
        "A view avoids that if it groups by key among other columns, or has only sum, avg and count without DISTINCT.",
    )
}

/// Tells the user if the view, or a column of it, is empty although there are events: a path may be misspelt.
fn tell_if_empty(online: &OnlineBuild) -> Result<()> {
    let OnlineBuild { view, clock, rows, .. } = online;
    let events: u64 = clock.iter().map(|head| head.seq).sum();
    let lacks_some = left_out::warn_of_built(view, clock)?;
    if events == 0 {
        return Ok(());
    }
    if *rows == 0 {
        if lacks_some {
            return Ok(());
        }
        return boundary::notice_with_hint(
            format!("the view has no rows, although stream \"{}\" has events ({events})", view.record.stream),
            "If that is not intended, check the view's key, types and filter.",
        );
    }
    let names = view.view.columns.0.iter().map(|column| column.name.as_str()).collect::<Vec<_>>();
    let null = catalog::null_columns(view.relation, &names)?;
    if null.is_empty() {
        return Ok(());
    }
    let what = format!("columns that are NULL in every row: {}", null.join(", "));
    boundary::notice_with_hint(
        what,
        "If that is not intended, compare the paths of the columns with the data of the events.",
    )
}

/// Answers a request to create a view whose name is taken: a notice if it is the same view, else an error.
fn already_there(wanted: &ViewTable, relation: Oid) -> Result<Datum> {
    let label = catalog::table_label(relation)?;
    let Some(record) = catalog::view_of_table(relation)? else {
        if catalog::is_guarded(relation)? {
            return Err(Error::new(
                b"42P07",
                format!("table {label} belongs to a view whose definition does not exist here"),
            )
            .hint(format!("The schema was restored without its data. Run DROP TABLE {label}; then create the view."))
            .into());
        }
        return Err(Error::new(b"42P07", format!("relation {label} already exists and is not a view of gundb"))
            .hint("Use another name for the view, or another schema: 'schema.name'.")
            .into());
    };
    // A script that creates a view and then sets its begin must be able to run again.
    if !ViewTable::read(ViewRecord { begins: Vec::new(), ..record })?.is_same(wanted) {
        let hint = match wanted.view.query {
            Some(_) => "Drop it with SELECT gundb.drop_view('name'); then define it again.",
            None => {
                "To change columns: SELECT gundb.alter_view('name', add => ..., change => ..., drop => ...); To change \
                 anything else: SELECT gundb.drop_view('name'); then create the view again."
            }
        };
        let message = format!("view {label} already exists with a different definition");
        return Err(Error::new(state::DUPLICATE_OBJECT, message).hint(hint).into());
    }
    boundary::notice(format!("view {label} already exists, skipping"))?;
    Ok(Datum::from(relation))
}

sql_function! {
    /// `drop_view(view)`
    fn gundb_drop_view(call) {
        drop_view(&own_view_alone(call)?)?;
        Ok(call.void())
    }
}

sql_function! {
    /// `view_key_columns(view)`
    fn gundb_view_key_columns(call) {
        let relation = Oid::from(call.required(call.arg(0), "view")?.value() as u32);
        if monitoring::why_unreadable(&["view_definition", "view_begin", "view_upcast"])?.is_some() {
            return Ok(call.null());
        }
        let Some(Ok(view)) = catalog::view_of_table(relation)?.map(ViewTable::read) else { return Ok(call.null()) };
        Ok(datum::text_array(&Vec::from_iter(view.view.key.0.iter().map(|part| part.name.clone()))))
    }
}

/// Drops a view that is locked against changes.
pub fn drop_view(view: &ViewTable) -> Result<()> {
    view.refuse_kept()?;
    let table = catalog::table_of(&view.record.stream)?;
    lock::briefly(&[lock::appenders(table), lock::readers(view.relation)], || Ok(()))?;
    // Delete the definition first: an event trigger that fires for the dropped table may append to the stream.
    catalog::delete_view(&view.record)?;
    cost::release(view.relation);
    if catalog::views_of(&view.record.stream)?.is_empty() {
        catalog::set_maintained(table, false)?;
    }
    // SAFETY: the table exists; it was looked up in this transaction.
    unsafe { pg_sys::CacheInvalidateRelcacheByRelid(table) };
    as_table_owner(view.relation, || drop_permission::allowed(|| catalog::drop_table(view.relation)))
}

/// Returns the rows of `gundb.check_view` for the view that a call names.
pub fn check(call: Call) -> Result<Datum> {
    let view = own_view(call)?;
    reducer::refuse_uncallable(&view)?;
    let table = catalog::table_of(&view.record.stream)?;
    let rows = call.rows();
    let check = |view: &ViewTable| {
        let found = |key: &str, problem: &str| rows.push(&[Some(ret::text(key)), Some(ret::text(problem))]);
        // SAFETY: the relation is open.
        with_stream(table, |relation, stream| unsafe { build::check(relation, stream, view, found) })
    };
    if catalog::view_in_snapshot(view.relation)?.is_some_and(|seen| seen.number == view.number) {
        check(&view)?;
    } else {
        // The view was built after this statement's snapshot, which has none of its states.
        spi::with_latest_snapshot(|| match catalog::view_in_snapshot(view.relation)? {
            Some(record) => check(&ViewTable::read(record)?),
            None => Err(catalog::no_view(view.relation)?),
        })?;
    }
    Ok(rows.done())
}

/// Retries the events that are left out of the view that a call names, or of all views that the caller owns. Returns
/// the number of events that were folded.
pub fn retry(call: Call) -> Result<i64> {
    let views = match call.arg(0) {
        Some(_) => vec![own_view(call)?],
        None => {
            let mut owned = Vec::new();
            for record in catalog::views()? {
                if catalog::may_own(record.relation)? {
                    owned.push(ViewTable::read(record)?);
                }
            }
            owned
        }
    };
    let mut folded = 0;
    for view in views {
        refuse_at_work(&view)?;
        let table = catalog::table_of(&view.record.stream)?;
        // Exclude rebuilds, which have already found out which rows are right. Lock the stream as an append does,
        // so that whoever locks appenders out is alone with the view.
        catalog::lock(view.relation, pg_sys::ShareUpdateExclusiveLock)?;
        catalog::lock(table, pg_sys::RowExclusiveLock)?;
        let Some(record) = catalog::view_of_table(view.relation)? else { continue };
        let view = ViewTable::read(record)?;
        // SAFETY: the relation is open.
        folded += with_stream(table, |relation, stream| unsafe { build::retry(relation, stream, &view) })? as i64;
        folded += apply_deferred(&view, Origin::Retried)? as i64;
    }
    Ok(folded)
}

/// Raises an error if a table belongs to a view and no longer has the columns and key that maintenance needs.
pub fn refuse_unfit(table: Oid) -> Result<()> {
    if !catalog::Feature::Views.is_installed() {
        return Ok(());
    }
    let Some(record) = catalog::view_of_table(table)? else { return Ok(()) };
    let view = ViewTable::read(record)?;
    if catalog::fits_view(&view.view, table)? {
        return Ok(());
    }
    let label = catalog::table_label(table)?;
    Err(Error::new(state::IMMUTABLE, format!("cannot alter the columns or the key of view {label}"))
        .detail("They are defined by the view, and gundb writes to them.")
        .hint(
            "You can add columns of your own. To change the view: SELECT gundb.alter_view('name', ...); or drop it \
             with SELECT gundb.drop_view('name'); and create it again.",
        )
        .into())
}

/// Like [`own_view`], but also keeps others from rebuilding, altering or dropping the view until the end of the
/// transaction.
pub fn own_view_alone(call: Call) -> Result<ViewTable> {
    let view = own_view(call)?;
    refuse_at_work(&view)?;
    catalog::lock(view.relation, pg_sys::ShareUpdateExclusiveLock)?;
    // The view may have changed during the wait.
    own_view(call)
}

/// Raises an error if a trigger on a view's table wants to work on the views of a stream while events are being folded
/// into them: some of these views have the current events, others do not yet.
pub fn refuse_at_work(view: &ViewTable) -> Result<()> {
    if !is_at_work(catalog::table_of(&view.record.stream)?) {
        return Ok(());
    }
    Err(Error::new(
        state::OBJECT_IN_USE,
        format!("the views of stream \"{}\" are being updated", view.record.stream),
    )
    .hint("A trigger on a view's table cannot rebuild, alter, drop or retry the views of its stream. Do that after the \
           append.")
    .into())
}

/// The view that a call names, whose table the caller must own.
pub fn own_view(call: Call) -> Result<ViewTable> {
    let relation = call.required(call.arg(0), "view")?;
    let view = ViewTable::of_table(Oid::from(relation.value() as u32))?;
    refuse_unless_owner(view.relation).map(|()| view)
}

pub fn refuse_unless_owner(view: Oid) -> Result<()> {
    if catalog::may_own(view)? {
        return Ok(());
    }
    Err(catalog::not_owner(&format!("view {}", catalog::table_label(view)?), view)?)
}

/// Returns the table of a stream, which the caller must own: a view makes all appends to it slower.
pub fn own_stream(name: &str) -> Result<Oid> {
    if name == SYSTEM_STREAM {
        return Err(Error::new(state::WRONG_OBJECT, "cannot create a view of the stream of definitions").into());
    }
    let table = catalog::table_of(name)?;
    if !catalog::may_own(table)? {
        return Err(catalog::not_owner(&format!("the table of stream \"{name}\""), table)?);
    }
    Ok(table)
}
