//! Statements that read and write single rows of a tracked table. They run as the caller.

use crate::catalog::query::Query;
use crate::catalog::streams::ddl::quote_identifier;
use crate::catalog::{key_index_of, rows_label, table_label};
use crate::error::{Error, Result, internal, state};
use crate::pg::boundary::try_pg;
use crate::pg::call::ret;
use crate::pg::spi::{Arg, Mode, Row, Spi, arg};
use pgrx::pg_sys::{self, Datum, Oid};
use std::collections::BTreeMap;

/// Access to the rows of a table by their key.
pub struct RowAccess {
    label: String,
    /// The table as FROM takes it.
    source: String,
    /// Columns by their positions, counted from 0.
    columns: BTreeMap<usize, Column>,
    /// Positions of the key's columns.
    key: Vec<usize>,
    /// Condition on the key, whose values are the first parameters.
    condition: String,
}

struct Column {
    name: String,
    kind: Oid,
    modifier: i32,
}

/// A value for a column: its position, and the text that its type reads.
pub struct Cell {
    pub place: usize,
    pub text: Option<String>,
}

/// Returns the access to a table's rows.
pub fn row_access(table: Oid) -> Result<RowAccess> {
    let label = table_label(table)?;
    let statement = "SELECT a.attnum::integer, a.attname::text, a.atttypid, a.atttypmod
               FROM pg_catalog.pg_attribute a WHERE a.attrelid = $1 AND a.attnum > 0 AND NOT a.attisdropped";
    let columns = Query::caller(Mode::Latest).collect(statement, &[arg::oid(table)], |row| {
        let column = Column { name: quote_identifier(&row.text(2)?), kind: row.oid(3)?, modifier: row.int4(4)? };
        Some((row.int4(1)? as usize - 1, column))
    })?;
    // The operators of the caller's search path may be others.
    let statement = format!(
        "SELECT p.indkey[k.i]::integer, pg_catalog.format('%I OPERATOR(%I.%s) $%s', a.attname, n.nspname, o.oprname, k.i + 1)
               FROM pg_catalog.pg_index p
              CROSS JOIN LATERAL pg_catalog.generate_series(0, p.indnkeyatts - 1) AS k (i)
               JOIN pg_catalog.pg_attribute a ON a.attrelid = p.indrelid AND a.attnum = p.indkey[k.i]
               JOIN pg_catalog.pg_opclass c ON c.oid = p.indclass[k.i]
               JOIN pg_catalog.pg_amop m ON m.amopfamily = c.opcfamily AND m.amoplefttype = c.opcintype
                                        AND m.amoprighttype = c.opcintype AND m.amopstrategy = 3
               JOIN pg_catalog.pg_operator o ON o.oid = m.amopopr
               JOIN pg_catalog.pg_namespace n ON n.oid = o.oprnamespace
              WHERE p.indexrelid = {} ORDER BY k.i",
        key_index_of("$1")
    );
    let part = |row: Row| Some((row.int4(1)? as usize - 1, row.text(2)?));
    let (key, conditions): (Vec<_>, Vec<_>) =
        Query::caller(Mode::Latest).collect(&statement, &[arg::oid(table)], part)?;
    Ok(RowAccess { label, source: rows_label(table)?, columns, key, condition: conditions.join(" AND ") })
}

impl RowAccess {
    /// Locks the row of a key, and passes its columns to `found`, by their positions. They are valid until SPI is
    /// finished.
    pub fn lock(&self, spi: &Spi, key: &[String]) -> Result<Option<BTreeMap<usize, Option<Datum>>>> {
        let names = self.columns.values().map(|column| column.name.as_str()).collect::<Vec<_>>().join(", ");
        let statement = format!("SELECT {names} FROM {} WHERE {} FOR UPDATE", self.source, self.condition);
        let rows = spi.run(&statement, &self.key_args(key)?, Mode::Write, 1)?;
        let columns = |row: Row| self.columns.keys().enumerate().map(move |(i, place)| (*place, row.datum(i + 1)));
        Ok(rows.first().map(|row| columns(row).collect()))
    }

    /// Returns the texts of a key if the types of its columns can read them.
    pub fn readable(&self, key: Vec<String>) -> Result<Vec<String>> {
        self.key_args(&key).map(|_| key)
    }

    /// Raises an error unless the type of the column at a position can read a text.
    pub fn read(&self, place: usize, text: &str) -> Result<()> {
        self.arg(place, Some(text)).map(drop)
    }

    pub fn delete(&self, spi: &Spi, key: &[String]) -> Result<()> {
        let statement = format!("DELETE FROM {} WHERE {}", self.source, self.condition);
        self.write(spi, &statement, &self.key_args(key)?)
    }

    /// Sets some columns to values, and those at other positions to their defaults.
    pub fn update(&self, spi: &Spi, key: &[String], cells: &[Cell], defaults: &[usize]) -> Result<()> {
        let mut args = self.key_args(key)?;
        let mut sets = Vec::with_capacity(cells.len());
        for cell in cells {
            args.push(self.arg(cell.place, cell.text.as_deref())?);
            sets.push(format!("{} = ${}", self.column(cell.place)?.name, args.len()));
        }
        for place in defaults {
            sets.push(format!("{} = DEFAULT", self.column(*place)?.name));
        }
        let statement = format!("UPDATE {} SET {} WHERE {}", self.source, sets.join(", "), self.condition);
        self.write(spi, &statement, &args)
    }

    pub fn insert(&self, spi: &Spi, cells: &[Cell]) -> Result<()> {
        let (mut args, mut names, mut values) = (Vec::new(), Vec::new(), Vec::new());
        for cell in cells {
            args.push(self.arg(cell.place, cell.text.as_deref())?);
            names.push(self.column(cell.place)?.name.as_str());
            values.push(format!("${}", args.len()));
        }
        let (names, values) = (names.join(", "), values.join(", "));
        let statement = format!("INSERT INTO {} ({names}) OVERRIDING SYSTEM VALUE VALUES ({values})", self.label);
        self.write(spi, &statement, &args)
    }

    fn write(&self, spi: &Spi, statement: &str, args: &[Arg]) -> Result<()> {
        if spi.run(statement, args, Mode::Write, 0)?.len() == 1 {
            return Ok(());
        }
        Err(Error::new(state::WRONG_STATE, format!("a trigger or policy of table {} prevented the change", self.label))
            .hint("Look at the table's triggers, rules and policies with \\d.")
            .into())
    }

    fn column(&self, place: usize) -> Result<&Column> {
        self.columns.get(&place).ok_or_else(|| internal("a column of a tracked table is gone"))
    }

    fn key_args(&self, key: &[String]) -> Result<Vec<Arg>> {
        self.key.iter().zip(key).map(|(place, text)| self.arg(*place, Some(text))).collect()
    }

    /// Returns a value of a column's type, read from its text.
    fn arg(&self, place: usize, text: Option<&str>) -> Result<Arg> {
        unsafe extern "C-unwind" {
            // Unguarded bindings, so that `try_pg` receives the complete error.
            fn OidInputFunctionCall(
                function: Oid,
                text: *mut core::ffi::c_char,
                parameter: Oid,
                modifier: i32,
            ) -> Datum;
        }
        let Column { kind, modifier, .. } = *self.column(place)?;
        let Some(text) = text else { return Ok(arg::of(kind, None)) };
        let text = ret::c_string(text)?.cast_mut_ptr();
        let (mut function, mut parameter) = (Oid::INVALID, Oid::INVALID);
        // SAFETY: the input function of the column's type.
        let value = unsafe {
            pg_sys::getTypeInputInfo(kind, &mut function, &mut parameter);
            try_pg(|| OidInputFunctionCall(function, text, parameter, modifier))?
        };
        Ok(arg::of(kind, Some(value)))
    }
}
