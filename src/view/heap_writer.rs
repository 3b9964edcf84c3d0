//! Writes the rows of a view without plans, because every append waits for it. In a table as gundb made it, a statement
//! could do no more than find the row by its key, form it, and store it.
//!
//! Rows are read as of now rather than through the transaction's snapshot, like states: under the lock of the key's
//! state nobody else writes the row. A transaction at REPEATABLE READ or above that meets a row it cannot see fails as
//! it would with a statement.
//!
//! Must hold: the table has no index but its key, no trigger but the guard, no constraint, rule, default or row
//! security ([`ViewTable::can_refuse`](super::table::ViewTable::can_refuse)), so no code of a user runs and no
//! privileges matter. The command counter is incremented after writing.
//!
//! Unsafe: PostgreSQL's access methods.

use crate::error::{Error, Result, internal};
use crate::pg::boundary::try_pg;
use crate::pg::datum::varlena;
use crate::pg::scan::key as scan_key;
use crate::view::primary_key_table::PrimaryKeyTable;
use crate::view::table::ViewTable;
use crate::view::write::NewRow;
use gundb_core::Datum as Value;
use gundb_core::fold::FoldValue;
use pgrx::PgMemoryContexts;
use pgrx::pg_sys::{self, Datum, Oid};
use std::ffi::CString;

// Unguarded bindings, so that `try_pg` receives the complete error.
unsafe extern "C-unwind" {
    fn CommandCounterIncrement();
    fn GetHeapamTableAmRoutine() -> *const pg_sys::TableAmRoutine;
    fn OidInputFunctionCall(function: Oid, text: *mut core::ffi::c_char, parameter: Oid, modifier: i32) -> Datum;
    fn heap_form_tuple(descriptor: pg_sys::TupleDesc, values: *const Datum, nulls: *const bool) -> pg_sys::HeapTuple;
    fn heap_modify_tuple(
        tuple: pg_sys::HeapTuple,
        descriptor: pg_sys::TupleDesc,
        values: *const Datum,
        nulls: *const bool,
        replaces: *const bool,
    ) -> pg_sys::HeapTuple;
}

/// A column of a view's table: its position, its type, and how its values are read.
#[derive(Clone, Copy)]
struct Column {
    /// The position in the table, counted from 0.
    place: usize,
    kind: Oid,
    input: Oid,
    parameter: Oid,
}

/// Layout for writing the rows of one view: its columns in the view's order, those of the key first.
pub struct Layout {
    columns: Vec<Column>,
    keys: usize,
    index: Oid,
    /// The equality functions of the key's columns.
    equal: Vec<Oid>,
}

impl Layout {
    /// Reads the layout of a view's table. Returns None if its rows must be written by statements.
    pub fn of(view: &ViewTable) -> Result<Option<Layout>> {
        // SAFETY: the relation and its index are open while they are looked at.
        unsafe {
            let relation = pg_sys::table_open(view.relation, pg_sys::AccessShareLock as i32);
            let layout = Layout::read(view, relation);
            pg_sys::table_close(relation, pg_sys::NoLock as i32);
            layout
        }
    }

    unsafe fn read(view: &ViewTable, relation: pg_sys::Relation) -> Result<Option<Layout>> {
        unsafe {
            if (*relation).rd_tableam != GetHeapamTableAmRoutine() {
                return Ok(None);
            }
            let keys = view.view.key.0.iter().map(|part| part.name.as_str());
            let names = keys.chain(view.view.columns.0.iter().map(|column| column.name.as_str()));
            let mut columns = Vec::new();
            for name in names {
                let Some((place, kind)) = attribute(view.relation, name) else {
                    return Err(internal(format!("a view lacks its column {name:?}")));
                };
                let (mut input, mut parameter) = (Oid::INVALID, Oid::INVALID);
                pg_sys::getTypeInputInfo(kind, &mut input, &mut parameter);
                columns.push(Column { place, kind, input, parameter });
            }
            let keys = view.view.key.0.len();
            let Some(oid) = crate::catalog::key_index(&view.view.key, view.relation)? else { return Ok(None) };
            let index = pg_sys::index_open(oid, pg_sys::AccessShareLock as i32);
            let equal = (0..keys.max(1)).map(|at| {
                let (family, kind) = (*(*index).rd_opfamily.add(at), *(*index).rd_opcintype.add(at));
                let equal = pg_sys::BTEqualStrategyNumber as i16;
                pg_sys::get_opcode(pg_sys::get_opfamily_member(family, kind, kind, equal))
            });
            let equal = equal.collect::<Vec<_>>();
            pg_sys::index_close(index, pg_sys::NoLock as i32);
            if equal.contains(&Oid::INVALID) {
                return Ok(None);
            }
            Ok(Some(Layout { columns, keys, index: oid, equal }))
        }
    }
}

/// Returns the position of a column, counted from 0, and its type.
unsafe fn attribute(table: Oid, name: &str) -> Option<(usize, Oid)> {
    let name = CString::new(name).ok()?;
    // SAFETY: asks the cache; the name outlives the call.
    unsafe {
        let number = pg_sys::get_attnum(table, name.as_ptr());
        let place = usize::try_from(number).ok()?.checked_sub(1)?;
        Some((place, pg_sys::get_atttype(table, number)))
    }
}

/// Writes the rows that have values, and deletes those that have none. Returns false, having done nothing, if the table
/// has another index or a row trigger, which a direct write would bypass.
pub fn write(view: &ViewTable, layout: &Layout, rows: &[&NewRow]) -> Result<bool> {
    let mut table = Table { layout, table: PrimaryKeyTable::open(view.relation, Some(layout.index))? };
    if !table.table.is_plain {
        return Ok(false);
    }
    if let [row] = rows {
        // SAFETY: the table is open.
        unsafe { table.put(row, false)? };
    } else {
        let mut memory = PgMemoryContexts::new("gundb rows");
        for row in rows {
            // SAFETY: the table is open; nothing points to the allocations for a row once it is written.
            unsafe {
                memory.switch_to(|_| table.put(row, false))?;
                memory.reset();
            }
        }
    }
    // SAFETY: outside of any scan.
    try_pg(|| unsafe { CommandCounterIncrement() }).map(|()| true)
}

/// Waits until nobody else holds the rows of `keys`, without locking them. Call this before locking the keys' states:
/// otherwise a user who locks a row before appending would wait for the state, and its holder for the row.
pub fn await_free<'a>(view: &ViewTable, layout: &Layout, keys: impl Iterator<Item = &'a [Value]>) -> Result<()> {
    let mut table = Table { layout, table: PrimaryKeyTable::open(view.relation, Some(layout.index))? };
    let mut memory = PgMemoryContexts::new("gundb rows");
    // Events without a key have no row.
    for key in keys.filter(|key| key.len() == layout.keys) {
        // SAFETY: the table is open; nothing points to the allocations for a key once its row was checked.
        unsafe {
            memory.switch_to(|_| table.await_free(key))?;
            memory.reset();
        }
    }
    Ok(())
}

/// The row of one key, which is found once for both the wait and the write.
pub struct KeyRow<'a>(Table<'a>);

impl<'a> KeyRow<'a> {
    /// Like [`await_free`] for one key. Returns None if the row must be written by a statement.
    pub fn await_free(view: &ViewTable, layout: &'a Layout, key: &[Value]) -> Result<Option<KeyRow<'a>>> {
        let mut table = Table { layout, table: PrimaryKeyTable::open(view.relation, Some(layout.index))? };
        if !table.table.is_plain || key.len() != layout.keys {
            return Ok(None);
        }
        // SAFETY: the table is open.
        unsafe { table.await_free(key).map(|()| Some(KeyRow(table))) }
    }

    /// Returns true if the row was found, and nobody has changed it since.
    pub fn is_current(&self) -> Result<bool> {
        self.0.table.is_row_current()
    }

    /// Like [`write`] for the row of that key.
    pub fn write(mut self, row: &NewRow) -> Result<()> {
        let is_found = self.is_current()?;
        // SAFETY: the table is open, and no scan is.
        unsafe {
            self.0.put(row, is_found)?;
            try_pg(|| CommandCounterIncrement())
        }
    }
}

/// A view's table, open for writing.
struct Table<'a> {
    layout: &'a Layout,
    table: PrimaryKeyTable,
}

impl Table<'_> {
    /// Waits until nobody else holds the row of a key, if there is one.
    unsafe fn await_free(&mut self, key: &[Value]) -> Result<()> {
        unsafe { if self.find(&self.entry(key)?)? { self.table.await_free() } else { Ok(()) } }
    }

    /// Returns the values that the index has for a key.
    unsafe fn entry(&self, key: &[Value]) -> Result<Vec<Option<Datum>>> {
        if key.is_empty() {
            return Ok(vec![Some(true.into())]);
        }
        self.layout.columns.iter().zip(key).map(|(column, value)| unsafe { read_datum(column, Some(value)) }).collect()
    }

    /// Inserts, replaces or deletes the row of a key. `is_found`: the slot has its current row already.
    unsafe fn put(&mut self, row: &NewRow, is_found: bool) -> Result<()> {
        let Layout { columns, keys, .. } = self.layout;
        unsafe {
            let descriptor = (*self.table.relation).rd_att;
            let natts = (*descriptor).natts as usize;
            let (mut values, mut nulls) = (vec![Datum::null(); natts], vec![true; natts]);
            let mut replaces = vec![false; natts];
            let key = self.entry(&row.key)?;
            for (column, datum) in columns[..*keys].iter().zip(&key) {
                put_into(column, *datum, &mut values, &mut nulls, &mut replaces);
            }
            for (column, value) in columns[*keys..].iter().zip(row.values.iter().flatten()) {
                put_into(column, read(column, value)?, &mut values, &mut nulls, &mut replaces);
            }
            let found = is_found || self.find(&key)?;
            if found {
                self.refuse_unseen()?;
            }
            let place = (*self.table.slot).tts_tid;
            let (values, nulls) = (values.as_ptr(), nulls.as_ptr());
            match (found, row.values.is_some()) {
                (true, true) => {
                    let mut should_free = false;
                    let tuple = if replaces.iter().all(|replaced| *replaced) {
                        try_pg(|| heap_form_tuple(descriptor, values, nulls))?
                    } else {
                        let old = pg_sys::ExecFetchSlotHeapTuple(self.table.slot, false, &mut should_free);
                        let replaces = replaces.as_ptr();
                        try_pg(|| heap_modify_tuple(old, descriptor, values, nulls, replaces))?
                    };
                    match self.table.replace(place, tuple, &key)? {
                        true => Ok(()),
                        false => Err(internal("a view's row changed while its key was locked")),
                    }
                }
                (true, false) => self.table.delete(),
                (false, true) => {
                    let tuple = try_pg(|| heap_form_tuple(descriptor, values, nulls))?;
                    self.table.insert(tuple, &key)
                }
                (false, false) => Ok(()),
            }
        }
    }

    /// Loads the current row of a key into the slot. Returns whether there is one.
    unsafe fn find(&mut self, key: &[Option<Datum>]) -> Result<bool> {
        unsafe {
            let index = self.table.index;
            let equals = |(at, (value, function)): (usize, (&Option<Datum>, &Oid))| {
                let mut equals = scan_key(
                    at,
                    pg_sys::BTEqualStrategyNumber as u16,
                    function.to_u32(),
                    value.unwrap_or(Datum::null()),
                );
                if value.is_none() {
                    equals.sk_flags = (pg_sys::SK_ISNULL | pg_sys::SK_SEARCHNULL) as i32;
                }
                equals.sk_collation = *(*index).rd_indcollation.add(at);
                equals
            };
            let mut conditions = key.iter().zip(&self.layout.equal).enumerate().map(equals).collect::<Vec<_>>();
            self.table.find(&mut conditions)
        }
    }

    /// Raises an error if the row in the slot is newer than the snapshot of a transaction at REPEATABLE READ or above.
    unsafe fn refuse_unseen(&self) -> Result<()> {
        unsafe {
            if pg_sys::XactIsoLevel < pg_sys::XACT_REPEATABLE_READ as i32 {
                return Ok(());
            }
            let satisfies = (*(*self.table.relation).rd_tableam).tuple_satisfies_snapshot;
            let satisfies = satisfies.ok_or_else(|| internal("the table cannot tell what is visible"))?;
            let mut should_free = false;
            let tuple = pg_sys::ExecFetchSlotHeapTuple(self.table.slot, false, &mut should_free);
            // Rows that this transaction has written are newer than its snapshot too, but they are its own.
            let writer = (*(*tuple).t_data).t_choice.t_heap.t_xmin;
            if satisfies(self.table.relation, self.table.slot, pg_sys::GetActiveSnapshot())
                || pg_sys::TransactionIdIsCurrentTransactionId(writer)
            {
                return Ok(());
            }
            Err(Error::new(b"40001", "could not serialize access due to concurrent update")
                .hint("Run the transaction again.")
                .into())
        }
    }
}

fn put_into(column: &Column, value: Option<Datum>, values: &mut [Datum], nulls: &mut [bool], replaces: &mut [bool]) {
    replaces[column.place] = true;
    if let Some(value) = value {
        (values[column.place], nulls[column.place]) = (value, false);
    }
}

/// Converts a value to the column's type. Types with the same representation in memory need no text conversion.
unsafe fn read(column: &Column, value: &FoldValue) -> Result<Option<Datum>> {
    match value {
        FoldValue::Datum(datum) => unsafe { read_datum(column, datum.as_ref()) },
        other => other.sql_text().map(|text| unsafe { read_text(column, text) }).transpose(),
    }
}

unsafe fn read_datum(column: &Column, datum: Option<&Value>) -> Result<Option<Datum>> {
    let Some(datum) = datum else { return Ok(None) };
    /// PostgreSQL counts from the year 2000.
    const DAYS_BEFORE: i32 = 10_957;
    match (column.kind, datum) {
        (_, Value::Null) => Ok(None),
        (pg_sys::DATEOID, Value::Date(day)) => Ok(Some(Datum::from(day.get() - DAYS_BEFORE))),
        (pg_sys::TIMESTAMPTZOID, Value::Timestamptz(time)) | (pg_sys::TIMESTAMPOID, Value::Timestamp(time)) => {
            Ok(Some(Datum::from(time.get() - i64::from(DAYS_BEFORE) * 86_400_000_000)))
        }
        (pg_sys::TEXTOID, Value::Text(text)) => Ok(Some(varlena(text.as_bytes()))),
        (pg_sys::INT8OID, Value::Bigint(number)) => Ok(Some(Datum::from(*number))),
        (pg_sys::BOOLOID, Value::Boolean(is)) => Ok(Some(Datum::from(*is))),
        _ => unsafe { read_text(column, datum.to_string()) }.map(Some),
    }
}

unsafe fn read_text(column: &Column, text: String) -> Result<Datum> {
    let text = CString::new(text).map_err(|_| internal("a view's value has a zero byte"))?;
    let (input, parameter, text) = (column.input, column.parameter, text.as_ptr().cast_mut());
    // SAFETY: the input function of the column's type, given a text that lives as long as the call.
    try_pg(|| unsafe { OidInputFunctionCall(input, text, parameter, -1) })
}
