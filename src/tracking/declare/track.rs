//! `track_table`, `track_table_with` and `untrack_table`.

use crate::catalog::{self, QualifiedName, SCHEMA};
use crate::error::{Error, Result, internal, state};
use crate::log::run;
use crate::pg::call::Call;
use crate::pg::scan::Visibility;
use crate::pg::spi::{as_owner, as_table_owner};
use crate::pg::{boundary, partition};
use crate::replication::link_configuration;
use crate::site::tables::follow_cut;
use crate::sql_function;
use crate::state::appending::is_appending;
use crate::state::replica_mode::is_replicated_write;
use crate::state::step::{self, Runner};
use crate::state::{drop_permission, stream, transaction};
use crate::tracking::capture::all_rows::with_relation;
use crate::tracking::capture::running_statements::{are_written, refuse_unfinished};
use crate::tracking::capture::trigger;
use crate::tracking::conflicts::checked_sums;
use crate::tracking::declare::begin::Snapshot;
use crate::tracking::declare::joining_columns::{self, Arguments};
use crate::tracking::declare::options::follow;
use crate::tracking::declare::refusal::{refuse_exclusion, refuse_stranger, refuse_sum, refuse_unfit};
use crate::tracking::declare::{begin, blank_copies, differences, exclusions, join};
use crate::tracking::keys::{own_keys, series};
use crate::tracking::migrations::first_values::{self, Proposals};
use crate::tracking::migrations::{defaults, follower_hints};
use crate::tracking::partitions::reveal;
use crate::tracking::past::untracked_tables;
use crate::tracking::scopes::choice::Choice;
use crate::tracking::table::column::Column;
use crate::tracking::table::declarations::{
    Choices, Declarations, declare_choices, declare_name, has_come_back, own_sites, stream_for,
};
use crate::tracking::table::{Tracked, part};
use crate::tracking::{merge, scopes, table};
use crate::types::stream_name;
use crate::view::build::clock_of;
use crate::view::lock;
use crate::view::online_build::with_stream;
use gundb_core::definitions::TABLE_SCOPED;
use gundb_core::tracked::{FirstStep, Layouts};
use gundb_core::{SiteId, StreamId, quantity};
use pgrx::PgLogLevel;
use pgrx::pg_sys::{self, Datum, Oid};
use std::collections::BTreeSet;

/// The arguments of `track_table_with`.
#[derive(Default)]
pub struct Options<'a> {
    pub stream: Option<&'a str>,
    pub sum: Option<Vec<String>>,
    pub exclude: Option<Vec<String>>,
    pub clash: Option<FirstStep>,
    pub theirs: bool,
    /// True if the table may only join a history that exists.
    pub only_join: bool,
    /// The scopes of a table that is begun.
    pub scopes: Option<&'a Choice>,
}

sql_function! {
    /// `track_table(table, stream)`
    fn gundb_track_table(call) { call_track(call, &Options { stream: call.text(1), ..Options::default() }) }
}

sql_function! {
    /// `track_table_with(table, sum, exclude, theirs, stream)`
    fn gundb_track_table_with(call) {
        let (sum, exclude, theirs) = (call.text_array(1)?, call.text_array(2)?, call.required(call.bool(3), "theirs")?);
        call_track(call, &Options { sum, exclude, theirs, stream: call.text(4), ..Options::default() })
    }
}

fn call_track(call: Call, options: &Options) -> Result<Datum> {
    let table = Oid::from(call.required(call.arg(0), "table")?.value() as u32);
    let tracked = track(table, options)?;
    crate::tracking::declare::schema::surprises::warn(&tracked)?;
    tracked.stream_table().map(Datum::from)
}

/// Tracks a table, as its owner: begins its history, joins an existing one, or completes its own.
pub fn track(table: Oid, options: &Options) -> Result<Tracked> {
    refuse_unfit(table)?;
    refuse_unfinished(table)?;
    // Two sessions that track one table wait for each other, but those who write to it do not.
    as_table_owner(table, || catalog::lock(table, pg_sys::ShareUpdateExclusiveLock))?;
    // No partition comes or goes meanwhile.
    partition::lock_leaves(table, pg_sys::ShareUpdateExclusiveLock)?;
    trigger::write_all()?;
    if let Some(gaining) = table::find(table)?.filter(|it| it.declarations.gaining.is_some()) {
        scopes::gain::switch::catch_up_now(&gaining)?;
    }
    let before = table::find(table)?;
    let tracked = match before.clone() {
        Some(blank) if blank_copies::awaited_site(&blank)?.is_some() => {
            resume(table, &blank.stream, history_of_blank(&blank)?, options)?
        }
        Some(blank) if blank.is_blank() && options.only_join && !blank_copies::has_own_events(&blank)? => {
            return Err(not_arrived(&blank.stream).into());
        }
        Some(tracked) => again(table, tracked.stream_table()?, options)?,
        None => {
            let name = options
                .stream
                .map_or_else(|| stream_for(catalog::stream_name_of_table(table)?), |name| Ok(name.to_owned()))?;
            let name = stream_name(&name)?;
            as_owner(catalog::lock_streams)?;
            match history_of_table(table, name.as_str())? {
                None if options.only_join => return Err(not_arrived(name.as_str()).into()),
                None => begin(table, name.as_str(), options)?,
                Some(stream_table) => resume(table, name.as_str(), stream_table, options)?,
            }
        }
    };
    are_written()?;
    catalog::follow_row_security(tracked.stream_table()?, table)?;
    checked_sums::tell_of_checks(before.as_deref(), &tracked)?;
    if tracked.declarations.origin.is_some() {
        own_keys::maintain(&tracked, own_keys::Turn::Tracking)?;
        series::ensure_trigger(&tracked)?;
        if before.is_none_or(|before| before.is_blank()) {
            follow::confirm(&tracked)?;
        }
        for sequence in catalog::sequences_of(table)? {
            if as_table_owner(table, || sequence.is_used_up())? {
                boundary::notice_with_hint(
                    format!("sequence {} has no keys until another site has answered this one", sequence.label),
                    "Over a connection that takes a moment. SELECT * FROM gundb.key_block; shows the keys.",
                )?;
            }
        }
    }
    Ok(tracked)
}

fn not_arrived(stream: &str) -> Error {
    Error::new(state::WRONG_STATE, format!("stream \"{stream}\" has not arrived yet"))
        .hint("Try again in a moment. SELECT * FROM gundb.pending; lists events that wait, with the reason.")
}

/// Begins the history of a table.
fn begin(table: Oid, name: &str, options: &Options) -> Result<Tracked> {
    let stream_table = create_stream(table, name)?;
    if Declarations::read(name)?.scoping.is_some() {
        // Its rows are still in the scopes.
        return resume(table, name, stream_table, options);
    }
    catalog::clear_partitions(name)?;
    let origin = Declarations::read(name)?.origin.map_or_else(run::site, Ok)?;
    scopes::declare::begin(table, name, origin, options.scopes)?;
    let arguments = joining_columns::arguments_among(table, name, &Layouts::default(), None)?.values;
    // Sites that join by the table's name must not get the stream of a table that has had that name before.
    let usual = catalog::stream_name_of_table(table)?;
    if usual != name && catalog::table_tracked_by(&usual)?.is_some() {
        declare_name(name, &usual)?;
    }
    let tracked = declare(table, arguments, origin, Choices::default(), options)?;
    scopes::declare::prepare(&tracked)?;
    let mut snapshot = Snapshot::latest()?;
    // SAFETY: the relation is open, and locked against changes of its definition.
    with_relation(table, |relation| unsafe { begin::write_rows(relation, &tracked, &snapshot) })?;
    catalog::index_history(stream_table)?;
    let mut catch_up = || {
        let earlier = core::mem::replace(&mut snapshot, Snapshot::latest()?);
        // SAFETY: as above.
        with_relation(table, |relation| unsafe { begin::catch_up(relation, &tracked, &earlier, Some(&snapshot)) })
    };
    catch_up()?;
    lock::briefly(&lock::writers(table)?, catch_up)?;
    as_table_owner(table, || catalog::create_track_triggers(table, stream_table, &tracked.arguments))?;
    // SAFETY: as above.
    with_relation(table, |relation| unsafe { begin::catch_up(relation, &tracked, &snapshot, None) })?;
    catalog::skip_search(table)?;
    start_afresh(tracked)
}

/// Tracks a table whose history exists. If other sites share it or have brought it back, the table follows the history;
/// else the other way.
fn resume(table: Oid, name: &str, stream_table: Oid, options: &Options) -> Result<Tracked> {
    lock::briefly(&[lock::writers(table)?, vec![lock::readers(stream_table)]].concat(), || Ok(()))?;
    let is_back = has_come_back(name)?;
    scopes::gain::switch::before_join(name, is_back)?;
    let (declarations, own, blank) = (Declarations::read(name)?, own_sites()?, table::find(table)?);
    if blank.as_ref().is_some_and(|blank| !blank.is_blank()) {
        // Its first write has committed meanwhile.
        return again(table, stream_table, options);
    }
    let origin = declarations.origin.or(declarations.origins().next());
    // The transaction with the other site's layout may still wait for the tables of further streams.
    if origin.is_none() && (options.only_join || catalog::tracked_at(name)?.is_some()) {
        return Err(not_arrived(name).into());
    }
    scopes::declare::refuse_gain(table, declarations.declared_scoping(), options.scopes)?;
    follow_cut(stream_table)?;
    catalog::adopt_history(stream_table, table)?;
    index(stream_table)?;
    let origin = origin.map_or_else(run::site, Ok)?;
    let has_members = declarations.layouts(Some(origin)).any(|(site, _)| !own.contains(site));
    scopes::declare::add_column(table, declarations.scoping.as_ref())?;
    let Arguments { values: arguments, doubt } =
        joining_columns::arguments_among(table, name, &declarations.layouts_of(Some(origin)), blank.as_deref())?;
    if let Some(doubt) = doubt.filter(|_| has_members && !options.theirs) {
        return wait(table, name, stream_table, declarations.origin.is_none(), doubt);
    }
    let tracked = declare(table, arguments, origin, declarations.last_choices(Some(origin), true), options)?;
    scopes::declare::prepare(&tracked)?;
    scopes::declare::lock_scopes(&tracked)?;
    if declarations.origin.is_some() {
        untracked_tables::refuse_forgotten_rows(&tracked)?;
    }
    as_table_owner(table, || catalog::create_track_triggers(table, stream_table, &tracked.arguments))?;
    reveal::after_pause(&tracked)?;
    if has_members || is_back || has_events_of_others(&tracked, &own)? {
        let only_here = tracked.columns.iter().filter(|column| !declarations.knows(&column.declared));
        join::give_rows(&tracked, &first_values::properties(only_here), options.theirs)?;
        merge::rewrite_all(&tracked, None)?;
        // That has noted the contested keys.
        catalog::skip_search(table)?;
    } else {
        differences::write(&tracked, &[])?;
    }
    start_afresh(tracked)
}

/// Deals with a table whose columns cannot be matched with those of the other sites yet. An empty one that was never
/// tracked here becomes a blank copy, which the worker joins as soon as it can.
fn wait(table: Oid, name: &str, stream_table: Oid, is_new_here: bool, doubt: String) -> Result<Tracked> {
    let label = catalog::quoted_table(table)?;
    let error = |message| {
        Error::new(state::WRONG_STATE, message).detail(doubt).hint(joining_columns::remedy(&label).to_string())
    };
    if !is_new_here || !catalog::is_empty(table)? {
        return Err(error(format!("cannot match the columns of table {label} with those of the other sites")).into());
    }
    let arguments = table::find(table)?.map_or_else(|| vec![name.to_owned()], |blank| blank.arguments.clone());
    as_table_owner(table, || catalog::create_track_triggers(table, stream_table, &arguments))?;
    boundary::report(PgLogLevel::WARNING, error(format!("table {label} cannot be written until it has joined")))?;
    // SAFETY: the relation is open.
    with_relation(table, |relation| unsafe { table::describe(relation, arguments, None) })
}

/// Records that a table, all of whose rows were just compared with their events, follows the present definitions.
fn start_afresh(tracked: Tracked) -> Result<Tracked> {
    catalog::clear_column_bases(&tracked.stream)?;
    first_values::mark_fresh(&tracked, tracked.all_columns()).map(|()| tracked)
}

/// Makes events of whatever a tracked table has that its history lacks, and unites it with a table that another site
/// has begun apart.
fn again(table: Oid, stream_table: Oid, options: &Options) -> Result<Tracked> {
    let label = catalog::quoted_table(table)?;
    lock::briefly(&[lock::writers(table)?, vec![lock::appenders(stream_table)]].concat(), || Ok(()))?;
    index(stream_table)?;
    follow_cut(stream_table)?;
    let mut before = table::find(table)?.ok_or_else(|| internal("a tracked table is not tracked"))?;
    scopes::declare::lock_scopes(&before)?;
    if before.is_blank() && catalog::Feature::SharedTables.is_installed() && !blank_copies::has_own_events(&before)? {
        blank_copies::make_own(&before)?;
    } else if let Some(origin) = before.declarations.origin {
        first_values::publish(&before, origin, Proposals::new())?;
    }
    // Otherwise values that are about to give way would become events.
    reveal::after_restore(&*first_values::reread(&before)?)?;
    first_values::rewrite_stale(&*first_values::reread(&before)?)?;
    before = first_values::reread(&before)?;
    let (declarations, arguments) = (&before.declarations, before.arguments.clone());
    // Without `theirs` only the later beginning gives way, or two sites could each revert their own rows.
    let first = declarations.origins().find(|origin| !options.theirs || Some(*origin) != declarations.origin);
    let origin = first.or(declarations.origin).map_or_else(run::site, Ok)?;
    let is_new_origin = Some(origin) != declarations.origin && catalog::Feature::SharedTables.is_installed();
    if is_new_origin && (first.is_some() || has_events_of_others(&before, &own_sites()?)?) {
        if !catalog::table_definitions(&before.stream, &[TABLE_SCOPED])?.is_empty() {
            let hint = "Make a new site of this one, and copy its rows there.";
            let message = format!("table {label} was begun separately, and cannot be united with one that has scopes");
            return Err(Error::new(state::BEGUN_APART, message).hint(hint).into());
        }
        differences::write(&before, &[])?;
        join::give_way(&before, origin, options.theirs)?;
        let tracked = declare(table, arguments, origin, declarations.last_choices(Some(origin), true), options)?;
        merge::rewrite_all(&tracked, None)?;
        boundary::notice(format!("table {label} now shares the rows of the other sites"))?;
        return start_afresh(tracked);
    }
    let tracked = declare(table, arguments, origin, declarations.choices(), options)?;
    let written = differences::write(&tracked, &declarations.choices().exclude)?;
    first_values::mark_fresh(&tracked, first_values::stale(&tracked))?;
    boundary::notice(match written + first_values::decide(&tracked, origin)? {
        0 => format!("table {label} is tracked already, and its history is complete"),
        written => format!("table {label} is tracked already; {} added to its history", quantity(written, "event")),
    })?;
    Ok(tracked)
}

/// Tells other sites whatever is new about a table, and returns the table as it is tracked from now on.
fn declare(table: Oid, arguments: Vec<String>, origin: SiteId, choices: Choices, options: &Options) -> Result<Tracked> {
    // SAFETY: the relation is open.
    let describe =
        |choices| with_relation(table, |relation| unsafe { table::describe(relation, arguments.clone(), choices) });
    let plain = describe(Some(Choices::default()))?;
    if !catalog::Feature::SharedTables.is_installed() {
        return Ok(plain);
    }
    let excluded_before = choices.exclude.clone();
    let choices = chosen(&plain, choices, options)?;
    let (layout, own) = (plain.layout(origin), own_sites()?);
    let layouts = || plain.declarations.layouts(Some(origin));
    if let Some((site, other)) =
        layouts().rfind(|(site, _)| !own.contains(site)).filter(|(_, other)| other.key != layout.key)
    {
        let (label, site) = (catalog::quoted_table(table)?, catalog::name_of_site(site)?);
        return Err(Error::new(state::WRONG_OBJECT, format!("table {label} has another primary key than at {site}"))
            .hint(format!("Give it the primary key ({}).", other.key.join(", ")))
            .into());
    }
    // Rows that are inserted while a column is excluded need a first value when the exclusion ends.
    let mut proposals = Proposals::new();
    for column in &plain.columns {
        if choices.exclude.contains(&column.property) != excluded_before.contains(&column.property) {
            let null = || (!column.is_not_null).then(|| "null".to_owned());
            let value = defaults::default_value(table, column)?.or_else(null);
            proposals.extend(value.map(|value| (column.property.clone(), Some(value))));
        }
    }
    first_values::publish(&plain, origin, proposals)?;
    if choices != plain.declarations.last_choices(Some(origin), false) {
        declare_choices(&plain.stream, origin, choices.clone())?;
    }
    table::invalidate(table);
    let tracked = describe(None)?;
    scopes::declare::refuse_unfit(&tracked)?;
    if plain.declarations.origin == Some(origin) {
        let is_shared = layouts().any(|(site, _)| !own.contains(site));
        exclusions::warn(&plain, &excluded_before, &choices.exclude, is_shared)?;
    }
    Ok(tracked)
}

/// Returns a table as it would be tracked with the choices of a call. Raises an error if it cannot have them.
pub fn foretell(present: &Tracked, options: &Options) -> Result<Tracked> {
    let describe = |choices| {
        // SAFETY: the relation is open.
        with_relation(present.table, |relation| unsafe {
            table::describe(relation, present.arguments.clone(), Some(choices))
        })
    };
    describe(chosen(&describe(Choices::default())?, present.declarations.choices(), options)?)
}

/// Returns the choices that hold after a call. `plain` is the table without any.
fn chosen(plain: &Tracked, mut choices: Choices, options: &Options) -> Result<Choices> {
    choices.clash = options.clash.map_or(choices.clash, FirstStep::stored);
    choose(plain, &mut choices.sum, options.sum.as_deref(), refuse_sum)?;
    choose(plain, &mut choices.exclude, options.exclude.as_deref(), refuse_exclusion)?;
    match choices.sum.iter().find(|property| choices.exclude.contains(property)) {
        Some(both) => {
            Err(Error::new(state::INVALID_PARAMETER, format!("cannot both sum and exclude \"{both}\"")).into())
        }
        None => Ok(choices),
    }
}

/// Replaces chosen properties by those of the named columns, if any are named, and checks their columns.
fn choose(
    plain: &Tracked,
    chosen: &mut Vec<String>,
    names: Option<&[String]>,
    refuse: fn(&Tracked, &Column) -> Result<()>,
) -> Result<()> {
    if let Some(names) = names {
        if let Some(name) = names.iter().find(|name| plain.columns.iter().all(|column| column.name != **name)) {
            let label = catalog::quoted_table(plain.table)?;
            return Err(
                Error::new(b"42703", format!("table {label} has no column \"{name}\" that can be written")).into()
            );
        }
        // Columns that only other sites have yet keep their choice.
        chosen.retain(|property| plain.columns.iter().all(|column| column.property != *property));
        chosen
            .extend(plain.columns.iter().filter(|column| names.contains(&column.name)).map(|one| one.property.clone()));
        chosen.sort();
    }
    plain.columns.iter().filter(|column| chosen.contains(&column.property)).try_for_each(|column| refuse(plain, column))
}

fn has_events_of_others(tracked: &Tracked, own: &BTreeSet<SiteId>) -> Result<bool> {
    let clock = |part: &Tracked| with_stream(part.stream_table()?, |_, stream| clock_of(stream, Visibility::Latest));
    let clocks = tracked.parts()?.iter().map(clock).collect::<Result<Vec<_>>>()?;
    Ok(clocks.iter().flat_map(|clock| clock.iter()).any(|head| !own.contains(&head.site)))
}

/// Gives a history the index that finds the inserts and deletes of a key, unless it has it.
fn index(stream_table: Oid) -> Result<()> {
    let has_it = with_stream(stream_table, |_, stream| Ok(stream.by_key_but_updates.is_some()))?;
    if has_it { Ok(()) } else { catalog::index_history(stream_table) }
}

/// Returns the table of a stream that is the history of no table here: it came from other sites, or its table is no
/// longer tracked or no longer exists.
fn history_of_table(table: Oid, name: &str) -> Result<Option<Oid>> {
    let label = catalog::quote_literal(&catalog::quoted_table(table)?);
    let use_another = format!("a stream of another name: SELECT gundb.track_table({label}, stream => '...');");
    let own = own_sites()?;
    let tracked_at = catalog::tracked_at(name)?.filter(|site| !own.contains(site));
    let Some(stream_table) = stream::table_by_name(name)? else {
        let Some(site) = tracked_at.or(catalog::declared_elsewhere(name)?) else { return Ok(None) };
        if is_on_its_way(name)? {
            return create_stream(table, name).map(Some);
        }
        let site = catalog::name_of_site(&site)?;
        return Err(Error::new(state::DUPLICATE_OBJECT, format!("stream \"{name}\" was begun at {site}"))
            .hint(format!(
                "To share that table, get its stream first, by gundb.add_peer() and gundb.sync_now(). To keep this \
                 table apart, give it {use_another}"
            ))
            .into());
    };
    let taken = Error::new(state::DUPLICATE_OBJECT, format!("stream \"{name}\" already exists"))
        .hint(format!("Give the table's events {use_another}"));
    let has_come = tracked_at.is_some() && Declarations::read(name)?.origin.is_none() || has_come_back(name)?;
    let is_history = catalog::is_history(stream_table)?;
    if !is_history && !has_come || catalog::table_tracked_by(name)?.is_some() {
        return Err(taken.into());
    }
    if !(catalog::may_own(stream_table)? || is_history && has_come) {
        return Err(taken.detail("It is the history of an earlier table of another owner.").into());
    }
    Ok(Some(stream_table))
}

/// A dump that has travelled brings no histories, and that of an empty table has no event to bring it.
fn history_of_blank(blank: &Tracked) -> Result<Oid> {
    if let Some(history) = stream::table_by_name(&blank.stream)? {
        return Ok(history);
    }
    as_owner(catalog::lock_streams)?;
    if is_on_its_way(&blank.stream)? {
        return create_stream(blank.table, &blank.stream);
    }
    stream::table_by_name(&blank.stream)?.ok_or_else(|| not_arrived(&blank.stream).into())
}

/// Returns true if another site's table was declared here, and its stream has no table only because no event has come.
fn is_on_its_way(name: &str) -> Result<bool> {
    Ok(Declarations::read(name)?.origins().next().is_some()
        && catalog::declared_without_table()?.iter().any(|declared| declared.name == name)
        && !catalog::staged_streams(true)?.contains(&StreamId::of_name(name))
        && (!catalog::has_peered()? || link_configuration::is_taken(name)?))
}

/// Creates the stream for a table's events, which belongs to the table's owner.
fn create_stream(table: Oid, name: &str) -> Result<Oid> {
    let place = QualifiedName { schema: SCHEMA.to_owned(), table: name.to_owned() };
    catalog::ensure_tracked_schema()?;
    let stream_table =
        as_table_owner(table, || catalog::create_stream_table(name, &place, catalog::StreamKind::History))?;
    catalog::declare_stream(name, false)?;
    let comes_back = catalog::take_stream(name)?;
    transaction::with(|t| t.peers_changed |= comes_back);
    Ok(stream_table)
}

sql_function! {
    /// `untrack_table(table)`
    fn gundb_untrack_table(call) {
        let table = Oid::from(call.required(call.arg(0), "table")?.value() as u32);
        let Some(tracked) = table::find(table)? else {
            // A follower may have left the table out already.
            let is_follower = matches!(step::running(), Some(Runner::Follower));
            return if is_follower { Ok(call.void()) } else { Err(table::not_tracked(table)?.into()) };
        };
        refuse_stranger(table)?;
        refuse_unfinished(table)?;
        // What this transaction has changed still belongs to the history.
        trigger::write_all()?;
        own_keys::release(&tracked)?;
        let stream_table = stream::table_by_name(&tracked.stream)?;
        as_table_owner(table, || drop_permission::allowed(|| catalog::drop_track_triggers(table, stream_table)))?;
        catalog::delete_delayed_rows(Some(table))?;
        catalog::clear_contested(Some(table))?;
        untracked_tables::note(table, &tracked.stream)?;
        follower_hints::warn_of_local("the table is untracked")?;
        Ok(call.void())
    }
}

sql_function! {
    /// `gundb.guard_tracked()`: the trigger, BEFORE INSERT FOR EACH STATEMENT, of the stream of a tracked table.
    fn gundb_guard_tracked(call) {
        // SAFETY: `call` holds PostgreSQL's own fcinfo.
        unsafe {
            let context = (*call.fcinfo()).context;
            if context.is_null() || (*context).type_ != pg_sys::NodeTag::T_TriggerData {
                return Err(Error::new(state::WRONG_OBJECT, "this function can only be called as a trigger").into());
            }
            let relation = (*context.cast::<pg_sys::TriggerData>()).tg_relation;
            let stream_table = (*relation).rd_id;
            if is_appending(stream_table) || is_replicated_write(stream_table) || crate::log::restore::is_open() {
                return Ok(Datum::null());
            }
            let name = stream::name_of_table(stream_table)?.unwrap_or_default();
            let error = Error::new(state::VIEW_IS_DERIVED, format!("cannot append to stream \"{name}\": it is the history of a table"));
            Err(match part::tables_in(&name)?.pop() {
                Some(table) => error.hint(format!("Change the rows of {}.", catalog::quoted_table(table)?)),
                None => error.hint("The table no longer exists. SELECT gundb.drop_stream('name') drops its history."),
            }
            .into())
        }
    }
}
