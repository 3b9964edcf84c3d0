//! A tracked table as a backend knows it, until the table changes.
//!
//! A table is tracked if it has a trigger that calls `gundb.track`. The trigger's first argument is the name of the
//! stream with the table's events. Further arguments come in pairs: a column, and the property that events have for it,
//! if that is not the column's name. The property of a dropped column has an empty name. So renames, dumps and restores
//! keep everything.
//!
//! Unsafe: relation and index descriptors.

use crate::catalog::{self, Basis, PartitionRange, Sequence};
use crate::error::{Error, Result, internal, state};
use crate::pg::condition::Condition;
use crate::pg::partition::{self, Partition};
use crate::pg::relation::{attribute, triggers, with_table};
use crate::state::stream;
use crate::tracking::table::column::Column;
use crate::tracking::table::constraints::{self, Constraint, Kind, UniqueIndex};
use crate::tracking::table::declarations::{Choices, Declarations, own_sites};
use crate::tracking::table::row_key::key_places;
use gundb_core::tracked::numbering::{Range, counter_property};
use gundb_core::tracked::options::{Quiet, TableOptions, listed};
use gundb_core::tracked::{ADD, Change, FirstValues, Layout, UniqueConstraint, tied_groups};
use gundb_core::{Clock, Json, Run, SiteId, StreamId};
use pgrx::pg_sys::{self, Oid};
use std::cell::{Cell, OnceCell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::ffi::CStr;
use std::rc::Rc;
use std::time::Instant;

/// A tracked table, or one [part](super::part) of it.
#[derive(Clone)]
pub struct Tracked {
    description: Rc<Description>,
    pub part: Part,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Part {
    Whole,
    /// The events in the table's own stream, also if it has scopes.
    Own,
    /// The rows of the scope with this stream.
    Scope(String),
}

impl core::ops::Deref for Tracked {
    type Target = Description;

    fn deref(&self) -> &Description {
        &self.description
    }
}

pub struct Description {
    pub table: Oid,
    pub is_partitioned: bool,
    /// Number of its positions, with those of generated and dropped columns.
    pub width: usize,
    /// Name of the table's own stream, which has its events unless it has scopes.
    pub stream: String,
    /// The columns that events have, in the order of jsonb's keys.
    pub columns: Vec<Column>,
    /// The columns that stay each site's own.
    pub excluded: Vec<Column>,
    /// Numbers of the primary key's columns in `columns`, in the key's order.
    pub key: Vec<usize>,
    /// The arguments of the trigger.
    pub arguments: Vec<String>,
    /// Name and property by position, also of excluded columns.
    pub properties: BTreeMap<usize, (String, String)>,
    pub constraints: Vec<Constraint>,
    pub declarations: Declarations,
    pub first_values: FirstValues,
    /// Properties of the columns whose values merge.
    pub crdts: Vec<String>,
    /// Properties to which events may add amounts.
    pub ever_summed: Vec<String>,
    /// The last time at which a write found nothing to [tell](crate::tracking::capture::unsent_changes), with
    /// the peers' generation.
    pub last_checked: Cell<Option<(Instant, u32)>>,
    /// True if a sum or an option needs a look at each changed row.
    pub is_watched: bool,
    /// The interleaved sequences with the numbers of their columns, read when first needed.
    pub interleaved: OnceCell<Vec<(usize, Sequence)>>,
    pub at_home: RefCell<AtHome>,
    /// The [hidden ranges](crate::tracking::partitions::hidden), read when first needed.
    pub hidden: OnceCell<Vec<HiddenRange>>,
    /// The scopes that writes have found open, each like `last_checked`.
    pub open_scopes: RefCell<BTreeMap<Part, (Instant, u32)>>,
    /// The own streams of the tables that have their scopes from this one, read when first needed.
    pub children: OnceCell<Vec<String>>,
    /// Read when first needed.
    dropped: OnceCell<Vec<DroppedColumn>>,
}

/// A column that this site has had.
pub struct DroppedColumn {
    pub property: String,
    /// The meaning is that of [`catalog::column_drops`].
    drops: Vec<(SiteId, Run, Clock)>,
}

impl DroppedColumn {
    /// Returns true if neither this site nor the first had an event of a stream when it dropped the column.
    pub fn has_missed(&self, stream: StreamId, change: &Change) -> bool {
        let dot = change.mark.dot(stream);
        // A derived id is that of a copy, such as a site makes of a forgotten row that it restores.
        let is_copy = change.id.get_version() == Some(uuid::Version::Sha1);
        let is_own = |site: &SiteId, run: &Run| *site == dot.site && (*run == dot.lane.run() || is_copy);
        self.drops.iter().all(|(site, run, seen)| !is_own(site, run) && !seen.covers(&dot))
    }
}

pub struct HiddenRange {
    pub range: PartitionRange,
    pub condition: Condition,
}

/// The rows of which earlier writes have found that their home is here.
pub enum AtHome {
    None,
    All,
    /// Rows with the keys that a sequence gives while it is unchanged, and with keys up to a floor.
    Keys(Box<Sequence>, Option<i64>),
}

impl Description {
    /// Returns the options that travel, by properties.
    pub fn options(&self) -> &TableOptions {
        &self.declarations.options
    }

    /// Returns true if the option `quiet` covers a property.
    pub fn is_quiet(&self, property: &str) -> bool {
        self.options().quiet == Some(Quiet::Table(true))
            || self.options().quiet_columns().iter().any(|it| it == property)
    }

    /// Returns the range of this site's counters; None while it has no number.
    pub fn range(&self) -> Option<Range> {
        self.declarations.number.map(|number| Range::of(number, self.options().range_size()))
    }

    /// Returns true if a site without the table, such as an edge node, has written the counter of site 0.
    pub fn is_counter_of_stranger(&self, change: &Change) -> bool {
        let (Some(series), Some(write)) = (&self.options().series, change.write()) else { return false };
        write.values.iter().any(|(property, _)| series.contains(property))
            && self.declarations.lineage.origin_of(&change.mark.site).is_none()
            && !self.declarations.confirmations.contains_key(&change.mark.site)
    }

    /// Returns the column that definitions have this property for.
    pub fn column(&self, property: &str) -> Option<&Column> {
        self.all_columns().find(|column| column.declared == property)
    }

    /// Returns the positions of the columns that refer to other rows, by a foreign key or by the option `references`.
    pub fn references(&self) -> constraints::Places {
        let declared = self.options().references.iter().flatten().filter_map(|(property, _)| self.column(property));
        declared.map(|column| column.place).chain(constraints::references(&self.constraints)).collect()
    }

    pub fn key_names(&self) -> Vec<String> {
        self.key.iter().map(|number| self.columns[*number].name.clone()).collect()
    }

    /// Returns the columns that events have, other than those of the key.
    pub fn value_columns(&self) -> impl Iterator<Item = &Column> {
        self.columns.iter().enumerate().filter(|(number, _)| !self.key.contains(number)).map(|(_, column)| column)
    }

    /// Returns the properties of the columns that are written together, group by group.
    pub fn groups(&self) -> impl Iterator<Item = Vec<String>> {
        let mut groups = BTreeMap::<usize, Vec<String>>::new();
        self.value_columns().for_each(|column| groups.entry(column.group).or_default().push(column.property.clone()));
        groups.into_values()
    }

    /// Returns the numbers of the unique and exclusion constraints.
    pub fn unique_constraints(&self) -> impl Iterator<Item = usize> {
        (0..self.constraints.len()).filter(|number| matches!(self.constraints[*number].kind, Kind::Unique(_)))
    }

    pub fn unique_index(&self, constraint: usize) -> Result<&UniqueIndex> {
        match &self.constraints[constraint].kind {
            Kind::Unique(index) => Ok(index),
            _ => Err(internal("a constraint has no index")),
        }
    }

    /// Returns the properties of the columns that were dropped.
    pub fn dropped_properties(&self) -> impl Iterator<Item = &String> {
        self.arguments[1..].as_chunks().0.iter().filter(|[column, _]| column.is_empty()).map(|[_, property]| property)
    }

    /// Returns the columns that this site has had, and has dropped.
    pub fn dropped_columns(&self) -> Result<&[DroppedColumn]> {
        if let Some(known) = self.dropped.get() {
            return Ok(known);
        }
        let mut all = Vec::new();
        for property in self.dropped_properties() {
            let (drops, own) = (catalog::column_drops(&self.stream, property)?, own_sites()?);
            if drops.iter().any(|(site, ..)| own.contains(site)) {
                all.push(DroppedColumn { property: property.clone(), drops });
            }
        }
        Ok(self.dropped.get_or_init(|| all))
    }

    /// Returns the table as other sites are told of it.
    pub fn layout(&self, origin: SiteId) -> Layout {
        let key = self.key.iter().map(|number| self.columns[*number].property.clone()).collect();
        Layout {
            origin: origin.0,
            key,
            columns: self.properties.values().cloned().collect(),
            types: self.all_columns().map(|column| (column.declared.clone(), column.type_name.clone())).collect(),
            places: self.all_columns().map(|column| (column.declared.clone(), column.place)).collect(),
            ..Layout::default()
        }
    }

    /// Returns a unique or exclusion constraint as other sites are told of it.
    pub fn declared_constraint(&self, constraint: usize) -> Result<UniqueConstraint> {
        let places = self.constraints[constraint].places.iter();
        let columns = places.filter_map(|place| Some(self.properties.get(place)?.1.clone())).collect();
        Ok(UniqueConstraint { columns, form: self.unique_index(constraint)?.form.clone() })
    }

    pub fn declared_constraints(&self) -> Result<BTreeSet<UniqueConstraint>> {
        self.unique_constraints().map(|constraint| self.declared_constraint(constraint)).collect()
    }

    /// Returns the columns that events have, and the excluded ones.
    pub fn all_columns(&self) -> impl Iterator<Item = &Column> {
        self.columns.iter().chain(&self.excluded)
    }

    /// Returns true if the table has its trigger, but this site has not said since whose beginning it tracks it.
    pub fn is_blank(&self) -> bool {
        self.declarations.origin.is_none()
    }

    /// Returns the definitions on which the values of a column depend now.
    pub fn basis(&self, column: &Column) -> Basis {
        let exclusions = self.declarations.exclusions(&column.property);
        Basis { first: column.first.as_ref().map(ToString::to_string), exclusions }
    }
}

impl Tracked {
    pub fn with_part(&self, part: Part) -> Tracked {
        Tracked { description: Rc::clone(&self.description), part }
    }

    /// Returns the name of a scope's stream, and otherwise that of the table's own.
    pub fn stream_name(&self) -> &str {
        if let Part::Scope(name) = &self.part { name } else { &self.stream }
    }

    /// Returns the table of that stream.
    pub fn stream_table(&self) -> Result<Oid> {
        let name = self.stream_name();
        if let Some(table) = stream::table_by_name(name)? {
            return Ok(table);
        }
        let label = catalog::quoted_table(self.table)?;
        Err(Error::new(state::UNDEFINED_STREAM, format!("stream \"{name}\" of tracked table {label} does not exist"))
            .detail("The table was perhaps restored without its stream, as by pg_dump -t.")
            .hint(format!(
                "Begin a new history: SELECT gundb.untrack_table({label}), gundb.track_table({label});",
                label = catalog::quote_literal(&label)
            ))
            .into())
    }
}

thread_local! {
    static KNOWN: RefCell<BTreeMap<u32, Rc<Tracked>>> = const { RefCell::new(BTreeMap::new()) };
    /// All tracked tables by their streams, with the value of `CHANGES` before they were read.
    static BY_STREAM: RefCell<Option<(u64, BTreeMap<String, Oid>)>> = const { RefCell::new(None) };
    /// Number of cache invalidations.
    static CHANGES: Cell<u64> = const { Cell::new(0) };
}

/// Registers the callback for changed tables.
pub fn register() {
    // SAFETY: called from _PG_init.
    unsafe { pg_sys::CacheRegisterRelcacheCallback(Some(relation_changed), pg_sys::Datum::null()) };
}

/// Invalidates the cache. PostgreSQL may call this at almost any time, so no borrow may be held across a call into it.
unsafe extern "C-unwind" fn relation_changed(_arg: pg_sys::Datum, relation: Oid) {
    CHANGES.set(CHANGES.get() + 1);
    partition::table_changed();
    KNOWN.with_borrow_mut(|known| {
        if relation == Oid::INVALID {
            known.clear();
        } else {
            known.remove(&relation.to_u32());
        }
    });
}

/// Makes this session read the declarations of these streams' tables again.
pub fn clear_cache(is_concerned: impl Fn(&str) -> bool) {
    KNOWN.with_borrow_mut(|known| known.retain(|_, tracked| !is_concerned(&tracked.stream)));
}

/// Returns whether a table has not changed since it was read.
pub fn is_current(tracked: &Rc<Tracked>) -> bool {
    KNOWN.with_borrow(|known| known.get(&tracked.table.to_u32()).is_some_and(|current| Rc::ptr_eq(current, tracked)))
}

/// Makes all sessions read a table's declarations again, this one at once.
pub fn invalidate(table: Oid) {
    crate::pg::relation::invalidate(table);
}

/// Returns the table that a stream has the events of, if there is one. Takes no lock on it.
pub fn of_stream(stream: &str) -> Result<Option<Oid>> {
    let changes = CHANGES.get();
    if BY_STREAM.with_borrow(|known| known.as_ref().is_none_or(|(before, _)| *before != changes)) {
        let tables = catalog::tracked_tables()?.into_iter().map(|(table, stream)| (stream, table));
        BY_STREAM.set(Some((changes, tables.collect())));
    }
    Ok(BY_STREAM.with_borrow(|known| known.as_ref()?.1.get(stream).copied()))
}

/// Returns a table if it is tracked.
pub fn find(table: Oid) -> Result<Option<Rc<Tracked>>> {
    // SAFETY: the relation is open while it is read.
    unsafe {
        let relation = pg_sys::try_relation_open(table, pg_sys::AccessShareLock as i32);
        if relation.is_null() {
            return Ok(None);
        }
        let is_tracked = arguments(relation)?.is_some();
        let tracked = if is_tracked { of_relation(relation).map(Some) } else { Ok(None) };
        pg_sys::relation_close(relation, pg_sys::AccessShareLock as i32);
        tracked
    }
}

/// Returns a tracked table.
///
/// # Safety
/// `relation` is open.
pub unsafe fn of_relation(relation: pg_sys::Relation) -> Result<Rc<Tracked>> {
    let table = unsafe { (*relation).rd_id };
    if let Some(known) = KNOWN.with_borrow(|known| known.get(&table.to_u32()).cloned()) {
        return Ok(known);
    }
    let changes = CHANGES.get();
    let tracked = Rc::new(unsafe { read(relation)? });
    // A change during the read may or may not be included, so the result is not cached.
    if CHANGES.get() == changes {
        KNOWN.with_borrow_mut(|known| known.insert(table.to_u32(), Rc::clone(&tracked)));
    }
    Ok(tracked)
}

/// Returns the tracked table of a row trigger, and the partition in which it has fired.
///
/// # Safety
/// The data of one of gundb's row triggers.
pub unsafe fn of_trigger(trigger: &pg_sys::TriggerData) -> Result<(Rc<Tracked>, Option<Rc<Partition>>)> {
    // SAFETY: the caller's promise.
    unsafe {
        if !(*trigger.tg_trigger).tgisclone {
            return Ok((of_relation(trigger.tg_relation)?, None));
        }
        let partition = Partition::of((*trigger.tg_relation).rd_id)?;
        let known = KNOWN.with_borrow(|known| known.get(&partition.root.to_u32()).cloned());
        Ok((known.map_or_else(|| with_table(partition.root, |root| of_relation(root)), Ok)?, Some(partition)))
    }
}

/// Returns the arguments of the trigger that tracks a table, or None if the table is not tracked.
///
/// # Safety
/// `relation` is open.
unsafe fn arguments(relation: pg_sys::Relation) -> Result<Option<Vec<String>>> {
    let function = catalog::extension()?.track_function;
    unsafe {
        let trigger = triggers(relation)
            .iter()
            .find(|trigger| trigger.tgfoid == function && trigger.tgnargs > 0 && !trigger.tgisclone);
        Ok(trigger.map(|trigger| {
            let argument = |i: i16| CStr::from_ptr(*trigger.tgargs.add(i as usize)).to_string_lossy().into_owned();
            (0..trigger.tgnargs).map(argument).collect()
        }))
    }
}

/// Returns the trigger's arguments for columns with these properties. A column without one gets one never `used`.
pub fn arguments_for(stream: &str, columns: Vec<(String, Option<String>)>, mut used: BTreeSet<String>) -> Vec<String> {
    let (mut arguments, mut dropped) = (vec![stream.to_owned()], used.clone());
    used.insert(ADD.to_owned());
    for (name, property) in columns {
        let mut names = core::iter::once(name.clone()).chain((2..).map(|number| format!("{name}~{number}")));
        let property = property.or_else(|| names.find(|name| used.insert(name.clone()))).unwrap_or_default();
        dropped.remove(&property);
        if property != name {
            arguments.extend([name, property]);
        }
    }
    arguments.extend(dropped.into_iter().flat_map(|property| [String::new(), property]));
    arguments
}

unsafe fn read(relation: pg_sys::Relation) -> Result<Tracked> {
    unsafe {
        match arguments(relation)? {
            Some(arguments) => describe(relation, arguments, None),
            None => Err(not_tracked((*relation).rd_id)?.into()),
        }
    }
}

/// Returns a table as it is tracked with these arguments of its trigger, and with these or the declared choices.
///
/// # Safety
/// `relation` is open.
pub unsafe fn describe(
    relation: pg_sys::Relation,
    arguments: Vec<String>,
    choices: Option<Choices>,
) -> Result<Tracked> {
    let stream = arguments[0].clone();
    let declarations = Declarations::read(&stream)?;
    let choices = choices.unwrap_or_else(|| declarations.choices());
    // SAFETY: the caller's promise.
    let (table, names, key, constraints) =
        unsafe { ((*relation).rd_id, column_names(relation), key_places(relation)?, constraints::of(relation)) };
    let renamed =
        arguments[1..].as_chunks().0.iter().map(|[column, property]| (column, property)).collect::<BTreeMap<_, _>>();
    let with_property =
        |name: String| (name.clone(), renamed.get(&name).map_or(name.clone(), |other| (*other).clone()));
    let properties = names.into_iter().map(|(place, name)| (place, with_property(name))).collect::<BTreeMap<_, _>>();
    // A key never changes, so it ties nothing.
    let named =
        |constraint: &Constraint| constraint.places.iter().copied().filter(|place| !key.contains(place)).collect();
    let options = &declarations.options;
    let chosen = |group: &Vec<String>| {
        let tied = properties.iter().filter(|(_, (_, it))| group.contains(it) && !choices.sum.contains(it));
        tied.map(|(place, _)| *place).filter(|place| !key.contains(place)).collect()
    };
    let groups = tied_groups(constraints.iter().map(named).chain(listed(&options.tied).iter().map(chosen)));
    let layouts = declarations.shared_layouts();
    let (mut first_values, current) = (layouts.first_values(&declarations.definers), layouts.current());
    let (mut columns, mut excluded) = (Vec::new(), Vec::new());
    for (place, (name, property)) in &properties {
        // SAFETY: a column of the open table.
        let mut column = Column::of(&unsafe { *attribute((*relation).rd_att, *place) }, name.clone(), property.clone());
        column.group = *groups.iter().find(|group| group.contains(place)).and_then(|all| all.first()).unwrap_or(place);
        column.is_sum = choices.sum.contains(property) && !key.contains(place);
        column.is_crdt &= declarations.origin.is_some();
        if listed(&options.series).contains(property) && !key.contains(place) {
            let number = declarations.number.unwrap_or(0);
            (column.is_series, column.is_sum, column.property) = (true, false, counter_property(property, number));
            let first =
                Range::of(number, options.range_size()).block().first.min(column.integer_max().unwrap_or(i64::MAX));
            let first = Json::parse(&first.to_string(), Default::default()).unwrap_or(Json::Null);
            first_values.entry(column.property.clone()).or_insert(first);
        }
        column.first = first_values.get(&column.property).cloned();
        // SAFETY: a column of the open table.
        let varies =
            || unsafe { pg_sys::contain_mutable_functions(pg_sys::build_column_default(relation, *place as i32 + 1)) };
        let has_always_had = || !layouts.0.is_empty() && layouts.0.iter().all(|(_, layout)| layout.has(property));
        column.needs_event = column.first.is_none()
            && !key.contains(place)
            && (layouts.is_decided(property) || column.has_default && has_always_had() && varies());
        let types = current.values().filter_map(|layout| layout.types.get(property)).collect::<BTreeSet<_>>();
        column.other_types = types.into_iter().filter(|other| **other != column.type_name).cloned().collect();
        let is_of_parent =
            declarations.scoping.as_ref().is_some_and(|it| it.parent.is_some() && it.column == *property);
        if key.contains(place) || !choices.exclude.contains(property) && !is_of_parent {
            columns.push(column);
        } else {
            excluded.push(column);
        }
    }
    columns.sort_by(|a, b| (a.property.len(), &a.property).cmp(&(b.property.len(), &b.property)));
    let key = key.iter().filter_map(|place| columns.iter().position(|column| column.place == *place)).collect();
    let crdts = columns.iter().filter(|column| column.is_crdt).map(|column| column.property.clone()).collect();
    let ever_summed = declarations.ever_summed();
    let is_watched = options.has_home()
        || declarations.scoping.is_some()
        || options.is_interleaved()
        || columns.iter().any(|column| column.is_sum || column.is_series);
    let mut tracked = Description {
        table,
        is_partitioned: partition::is_partitioned(table),
        // SAFETY: the table is open.
        width: unsafe { (*(*relation).rd_att).natts } as usize,
        stream,
        columns,
        excluded,
        key,
        arguments,
        properties,
        constraints,
        declarations,
        first_values,
        crdts,
        ever_summed,
        last_checked: Cell::new(None),
        is_watched,
        interleaved: OnceCell::new(),
        at_home: RefCell::new(AtHome::None),
        hidden: OnceCell::new(),
        open_scopes: RefCell::default(),
        children: OnceCell::new(),
        dropped: OnceCell::new(),
    };
    mark_stale(&mut tracked).map(|()| Tracked { description: Rc::new(tracked), part: Part::Whole })
}

/// Marks the columns whose rows were written under other definitions than hold now.
fn mark_stale(tracked: &mut Description) -> Result<()> {
    if !catalog::Feature::ColumnNotes.is_installed() {
        return Ok(());
    }
    let recorded = catalog::column_bases(&tracked.stream)?;
    for number in (0..tracked.columns.len()).filter(|number| !tracked.key.contains(number)) {
        let column = &tracked.columns[number];
        let now = (column.declared.clone(), tracked.basis(column));
        tracked.columns[number].is_stale = now.1 != Basis::default() && !recorded.contains(&now);
    }
    Ok(())
}

/// Returns the names of the columns that events have, by their positions. Generated columns follow from the others.
///
/// # Safety
/// `relation` is open.
pub unsafe fn column_names(relation: pg_sys::Relation) -> BTreeMap<usize, String> {
    // SAFETY: the caller's promise; names are NUL-terminated.
    unsafe {
        let descriptor = (*relation).rd_att;
        let columns = (0..(*descriptor).natts as usize).map(|place| (place, &*attribute(descriptor, place)));
        let columns = columns.filter(|(_, attribute)| !attribute.attisdropped && attribute.attgenerated == 0);
        let named = |(place, attribute): (usize, &pg_sys::FormData_pg_attribute)| {
            (place, CStr::from_ptr(attribute.attname.data.as_ptr()).to_string_lossy().into_owned())
        };
        columns.map(named).collect()
    }
}

/// The error for a table that is not tracked.
pub fn not_tracked(table: Oid) -> Result<Error> {
    let label = catalog::quoted_table(table)?;
    let root = partition::root(table)?;
    if root != table {
        let hint = format!("Name the whole table, {}.", catalog::quoted_table(root)?);
        return Ok(Error::new(state::WRONG_OBJECT, format!("table {label} is a partition")).hint(hint));
    }
    let track = format!("To track it: SELECT gundb.track_table({});", catalog::quote_literal(&label));
    Ok(Error::new(state::WRONG_OBJECT, format!("table {label} is not tracked")).hint(track))
}
