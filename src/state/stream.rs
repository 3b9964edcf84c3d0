//! Per-backend cache of a stream's table and definitions, invalidated when the table changes.

use crate::catalog::{self, StreamTable};
use crate::error::{Error, Result, state};
use crate::pg::relation::{attribute, lacks_index, primary_key, triggers};
use crate::pg::scan::column;
use crate::pg::{index, spi};
use crate::state::head_cache;
use crate::view::table::ViewTable;
use gundb_core::StreamId;
use gundb_core::schema::Schema;
use gundb_core::upcast::Upcasts;
use pgrx::pg_sys::{self, Oid};
use std::cell::{Cell, OnceCell, RefCell};
use std::collections::{BTreeMap, HashMap};
use std::ffi::CStr;
use std::rc::Rc;

pub struct Stream {
    pub name: String,
    /// Qualified and quoted name of the table.
    pub label: String,
    /// INSERT statements of `append`, without and with ON CONFLICT DO NOTHING.
    pub inserts: [String; 2],
    /// Error for appends, if they are impossible. Reads still work.
    pub append_problem: Option<Error>,
    pub id: StreamId,
    pub table: Oid,
    pub primary_key: Oid,
    /// Index on (id, site, run).
    pub by_id: Oid,
    /// Index on (key, hlc), if it exists; it covers all events, or all with a key.
    pub by_key: Option<Oid>,
    /// Index on the keys of all events but those of type `Updated`, if it exists.
    pub by_key_but_updates: Option<Oid>,
    /// Index on hlc, if it exists.
    pub by_hlc: Option<Oid>,
    /// The indexes above that are as gundb made them.
    pub own_indexes: Vec<Oid>,
    /// Views of the stream.
    pub views: Vec<ViewTable>,
    /// True if orders to forget name events of the stream.
    pub has_orders: bool,
    /// True if appended events may reach a view, or a trigger, constraint or index of a user's. Set on first use.
    pub has_user_code: OnceCell<bool>,
    /// True if only defined event types may be appended.
    pub closed: bool,
    /// Newest schema of each defined type; None accepts any data.
    pub types: HashMap<String, Option<Schema>>,
}

impl Stream {
    /// Returns the stream and its table as the catalog describes them.
    pub fn table(&self) -> StreamTable {
        StreamTable { name: self.name.clone(), stream: self.id, table: self.table }
    }
}

/// Tables by the stream name that they claim.
type Bearers = HashMap<String, Vec<Oid>>;

thread_local! {
    /// Cached streams by table. A BTreeMap is faster than hashing for a few entries.
    static KNOWN: RefCell<BTreeMap<u32, Rc<Stream>>> = const { RefCell::new(BTreeMap::new()) };
    /// Cached upcasts by table. They are apart from `KNOWN`, since readers need nothing else of a stream.
    static UPCASTS: RefCell<BTreeMap<u32, Rc<Upcasts>>> = const { RefCell::new(BTreeMap::new()) };
    /// Last known table of each name; valid only while the cached stream has that name.
    static NAMES: RefCell<HashMap<String, Oid>> = RefCell::new(HashMap::new());
    /// Tables of all streams, with the value of `CHANGES` before they were read.
    static BEARERS: RefCell<Option<(u64, Bearers)>> = const { RefCell::new(None) };
    /// The value of `CHANGES` at the last question that `BEARERS` could not answer.
    static ASKED_AT: Cell<Option<u64>> = const { Cell::new(None) };
    /// Number of cache invalidations.
    static CHANGES: Cell<u64> = const { Cell::new(0) };
}

/// Registers the callbacks for changed tables and schemas.
pub fn register() {
    // SAFETY: called from _PG_init.
    unsafe {
        pg_sys::CacheRegisterRelcacheCallback(Some(relation_changed), pg_sys::Datum::null());
        // Renaming a schema changes the qualified names of its tables.
        let schemas = pg_sys::SysCacheIdentifier::NAMESPACEOID as i32;
        pg_sys::CacheRegisterSyscacheCallback(schemas, Some(schema_changed), pg_sys::Datum::null());
    }
}

unsafe extern "C-unwind" fn schema_changed(_arg: pg_sys::Datum, _cache: i32, _hash: u32) {
    CHANGES.set(CHANGES.get() + 1);
    KNOWN.with_borrow_mut(BTreeMap::clear);
}

/// Invalidates cached state of a relation. It may run inside almost any call into PostgreSQL, so no borrow may be held
/// across one.
unsafe extern "C-unwind" fn relation_changed(_arg: pg_sys::Datum, relation: Oid) {
    CHANGES.set(CHANGES.get() + 1);
    KNOWN.with_borrow_mut(|known| {
        if relation == Oid::INVALID {
            known.clear();
        } else {
            known.remove(&relation.to_u32());
            known.retain(|_, stream| stream.views.iter().all(|view| view.relation != relation));
        }
    });
    UPCASTS.with_borrow_mut(
        |all| if relation == Oid::INVALID { all.clear() } else { drop(all.remove(&relation.to_u32())) },
    );
    head_cache::invalidate(relation);
    crate::pg::rewrite::table_changed();
    crate::view::table_changed(relation);
    catalog::clear_stream_cache();
    if catalog::depends_on(relation) {
        catalog::clear_extension_cache();
    }
}

/// Returns the cached stream of a table, if it is valid.
pub fn known(table: Oid) -> Option<Rc<Stream>> {
    KNOWN.with_borrow(|known| known.get(&table.to_u32()).cloned())
}

/// Returns the stream of an open table.
///
/// # Safety
/// `relation` is open.
pub unsafe fn of_relation(relation: pg_sys::Relation) -> Result<Rc<Stream>> {
    let table = unsafe { (*relation).rd_id };
    if let Some(known) = known(table) {
        return Ok(known);
    }
    let changes = CHANGES.get();
    let stream = Rc::new(unsafe { read(relation)? });
    // A change during the read may or may not be included, so the result is not cached.
    if CHANGES.get() == changes {
        KNOWN.with_borrow_mut(|known| known.insert(table.to_u32(), stream.clone()));
    }
    Ok(stream)
}

/// Returns the stream of a table; None if the table was dropped.
pub fn of_table(table: Oid) -> Result<Option<Rc<Stream>>> {
    if let Some(stream) = known(table) {
        return Ok(Some(stream));
    }
    // SAFETY: the relation is open while it is read.
    unsafe {
        let relation = pg_sys::try_relation_open(table, pg_sys::AccessShareLock as i32);
        if relation.is_null() {
            return Ok(None);
        }
        let stream = of_relation(relation);
        pg_sys::relation_close(relation, pg_sys::AccessShareLock as i32);
        stream.map(Some)
    }
}

/// Returns the upcasts of the stream with this table and name.
pub fn upcasts(table: Oid, name: &str) -> Result<Rc<Upcasts>> {
    if let Some(known) = UPCASTS.with_borrow(|all| all.get(&table.to_u32()).cloned()) {
        return Ok(known);
    }
    let changes = CHANGES.get();
    let upcasts = Rc::new(catalog::upcasts(name)?);
    if CHANGES.get() == changes {
        UPCASTS.with_borrow_mut(|all| all.insert(table.to_u32(), upcasts.clone()));
    }
    Ok(upcasts)
}

/// Returns the table of a stream by name, from the cache if possible.
pub fn table_by_name(name: &str) -> Result<Option<Oid>> {
    if let Some(table) = NAMES.with_borrow(|names| names.get(name).copied()) {
        let is_known = KNOWN.with_borrow(|known| known.get(&table.to_u32()).is_some_and(|stream| stream.name == name));
        if is_known || name_of_table(table)?.as_deref() == Some(name) {
            return Ok(Some(table));
        }
    }
    let found = catalog::stream_table(name)?;
    if let Some(table) = found {
        NAMES.with_borrow_mut(|names| names.insert(name.to_owned(), table));
    }
    Ok(found)
}

/// Returns whether a table is the only one of a stream: a child of gundb.event, and the only one with this stream's
/// name. All tables are read once, for the sake of sessions that use many streams.
fn is_one_table_of(name: &str, table: Oid) -> Result<bool> {
    let changes = CHANGES.get();
    let is_read = BEARERS.with_borrow(|bearers| bearers.as_ref().is_some_and(|(before, _)| *before == changes));
    if !is_read {
        // A session that changes one stream after another would read all for each.
        if ASKED_AT.replace(Some(changes)) != Some(changes) && catalog::tables_naming(name)? == [table] {
            return spi::with_latest_snapshot(|| catalog::is_stream_table(table));
        }
        let mut bearers = Bearers::new();
        for stream in spi::with_latest_snapshot(catalog::streams)? {
            bearers.entry(stream.name).or_default().push(stream.table);
        }
        BEARERS.set(Some((changes, bearers)));
    }
    let is_one = |(_, bearers): &(u64, Bearers)| bearers.get(name).is_some_and(|all| *all == [table]);
    Ok(BEARERS.with_borrow(|bearers| bearers.as_ref().is_some_and(is_one)))
}

/// Returns the qualified and quoted name of a stream's table.
pub fn label(table: Oid) -> Result<String> {
    match known(table) {
        Some(stream) => Ok(stream.label.clone()),
        None => catalog::table_label(table),
    }
}

/// Returns the name of the stream that a table belongs to; None if the table was dropped.
pub fn name_of_table(table: Oid) -> Result<Option<String>> {
    let function = catalog::extension()?.stamp_function;
    // SAFETY: the relation is open while it is read.
    unsafe {
        let relation = pg_sys::try_relation_open(table, pg_sys::AccessShareLock as i32);
        if relation.is_null() {
            return Ok(None);
        }
        let name = name_of(relation, function);
        pg_sys::relation_close(relation, pg_sys::AccessShareLock as i32);
        Ok(name)
    }
}

/// Returns the stream's name from the argument of its stamp trigger, or None if the table is no stream. The name is
/// stored in the trigger so that it survives renames, dumps and restores.
///
/// # Safety
/// `relation` is open; `function` is gundb.stamp.
pub unsafe fn name_of(relation: pg_sys::Relation, function: Oid) -> Option<String> {
    unsafe {
        let stamp = stamp_of(relation, function)?;
        Some(CStr::from_ptr(*stamp.tgargs).to_string_lossy().into_owned())
    }
}

/// Flags ROW, BEFORE and INSERT of `pg_trigger.tgtype`.
const BEFORE_INSERT_ROW: i16 = (1 << 0) | (1 << 1) | (1 << 2);

/// Returns the stamp trigger of a table, identified by its function because triggers can be renamed.
unsafe fn stamp_of<'a>(relation: pg_sys::Relation, function: Oid) -> Option<&'a pg_sys::Trigger> {
    unsafe {
        triggers(relation).iter().find(|t| t.tgfoid == function && t.tgnargs == 1 && t.tgtype == BEFORE_INSERT_ROW)
    }
}

/// Returns whether gundb's triggers see every change of a stream's table. Otherwise nothing may be cached of its rows.
///
/// # Safety
/// `relation` is open.
pub unsafe fn is_guarded(relation: pg_sys::Relation) -> Result<bool> {
    /// Values of `pg_trigger.tgtype`: BEFORE UPDATE OR DELETE for each row, and BEFORE TRUNCATE.
    const BEFORE_CHANGE_ROW: i16 = 27;
    const BEFORE_TRUNCATE: i16 = 34;
    let catalog::Extension { stamp_function, guard_function, .. } = catalog::extension()?;
    // SAFETY: the caller's promise.
    let all = unsafe { triggers(relation) };
    let fires = |function: Oid, kind: i16| {
        all.iter().any(|it| (it.tgfoid, it.tgtype, it.tgenabled as u8) == (function, kind, b'A') && it.tgqual.is_null())
    };
    Ok(fires(stamp_function, BEFORE_INSERT_ROW)
        && fires(guard_function, BEFORE_CHANGE_ROW)
        && fires(guard_function, BEFORE_TRUNCATE))
}

unsafe fn read(relation: pg_sys::Relation) -> Result<Stream> {
    unsafe {
        let table = (*relation).rd_id;
        let label = CStr::from_ptr((*(*relation).rd_rel).relname.data.as_ptr()).to_string_lossy().into_owned();
        let function = catalog::extension()?.stamp_function;
        let name = name_of(relation, function).ok_or_else(|| {
            Error::new(state::WRONG_OBJECT, format!("table \"{label}\" is not a stream of gundb"))
                .hint("Create a stream with SELECT gundb.create_stream('name');")
        })?;
        let mut append_problem = later_trigger(&label, triggers(relation), function);
        if !is_one_table_of(&name, table)? {
            append_problem = Some(
                Error::new(state::WRONG_STATE, format!("table \"{label}\" is not the table of stream \"{name}\""))
                    .detail("A stream has exactly one table, which is a child of gundb.event.")
                    .hint("SELECT * FROM gundb.stream_table shows the tables that gundb knows."),
            );
        }
        columns_in_order(relation, &label)?;
        let primary_key = primary_key(relation)?;
        let by_id = index::on_id(relation).ok_or_else(|| lacks_index(&label))?;
        let (by_key, by_hlc) = (index::on_key(relation), index::on_hlc(relation));
        let by_key_but_updates = index::on_key_but_updates(relation);
        let indexes = [Some(primary_key), Some(by_id), by_hlc, by_key, by_key_but_updates];
        let own_indexes = index::unaltered(relation, indexes.into_iter().flatten());
        let views = if is_maintained(relation, catalog::extension()?.maintain_function) {
            ViewTable::of_stream(&name)?
        } else {
            Vec::new()
        };
        let (closed, types) = catalog::definitions(&name)?;
        let label = catalog::table_label(table)?;
        let insert = format!("INSERT INTO {label} (type, key, data, meta, id) VALUES ($1, $2, $3, $4, $5)");
        let inserts = [insert.clone(), insert + " ON CONFLICT DO NOTHING"];
        let id = StreamId::of_name(&name);
        Ok(Stream {
            append_problem,
            id,
            name,
            label,
            inserts,
            table,
            primary_key,
            by_id,
            by_key,
            by_key_but_updates,
            own_indexes,
            by_hlc,
            views,
            has_orders: spi::with_latest_snapshot(|| catalog::has_orders(id))?,
            has_user_code: OnceCell::new(),
            closed,
            types,
        })
    }
}

/// Returns an error if a trigger runs after the stamp, because it could drop the row and leave a gap in the lane.
unsafe fn later_trigger(label: &str, triggers: &[pg_sys::Trigger], function: Oid) -> Option<Error> {
    let stamp = triggers.iter().find(|trigger| trigger.tgfoid == function)?;
    // SAFETY: triggers have names.
    let stamp = unsafe { CStr::from_ptr(stamp.tgname) };
    const INSTEAD: i16 = 1 << 6;
    for trigger in triggers {
        let name = unsafe { CStr::from_ptr(trigger.tgname) };
        if trigger.tgtype & (BEFORE_INSERT_ROW | INSTEAD) == BEFORE_INSERT_ROW && name > stamp {
            let name = name.to_string_lossy();
            return Some(
                Error::new(
                    state::WRONG_STATE,
                    format!("trigger \"{name}\" on stream table \"{label}\" would fire after the event is stamped"),
                )
                .detail("Such a BEFORE INSERT row trigger could drop an event that is already numbered.")
                .hint(format!(
                    "Give it a name that sorts before {stamp}: ALTER TRIGGER \"{name}\" ON \"{label}\" RENAME TO ...;",
                    stamp = stamp.to_string_lossy()
                )),
            );
        }
    }
    None
}

unsafe fn columns_in_order(relation: pg_sys::Relation, label: &str) -> Result<()> {
    unsafe {
        let descriptor = (*relation).rd_att;
        for (i, expected) in column::NAMES.iter().enumerate() {
            let fits = i < (*descriptor).natts as usize && {
                let attribute = attribute(descriptor, i);
                CStr::from_ptr((*attribute).attname.data.as_ptr()).to_bytes() == expected.as_bytes()
            };
            if !fits {
                return Err(Error::new(
                    state::WRONG_OBJECT,
                    format!("table \"{label}\" does not have the columns of a stream"),
                )
                .detail(format!("Column {} is not \"{expected}\".", i + 1))
                .hint("Create streams with SELECT gundb.create_stream('name');")
                .into());
            }
        }
    }
    Ok(())
}

/// Returns whether the table has the trigger that maintains views, identified by its function because triggers can be
/// renamed.
unsafe fn is_maintained(relation: pg_sys::Relation, function: Oid) -> bool {
    function != Oid::INVALID && unsafe { triggers(relation).iter().any(|trigger| trigger.tgfoid == function) }
}
