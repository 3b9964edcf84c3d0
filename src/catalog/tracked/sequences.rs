//! The sequences from which a tracked table takes integers. The statements run as the table's owner.

use crate::catalog::query::Query;
use crate::catalog::streams::ddl::quote_identifier;
use crate::catalog::{self, extension, table_label};
use crate::error::Result;
use crate::pg::sequence;
use crate::pg::spi::{self, Mode, Row, arg};
use gundb_core::tracked::key_blocks::{Block, STOPPED};
use gundb_core::tracked::numbering::{STEPS_MAX, Stride};
use pgrx::pg_sys::Oid;

/// A sequence, and a column that takes its values.
#[derive(Clone)]
pub struct Sequence {
    pub oid: Oid,
    /// Invalid for a sequence that no column uses.
    pub table: Oid,
    pub name: String,
    /// Qualified and quoted name.
    pub label: String,
    pub column: String,
    /// True if the sequence belongs to this column, and no other uses it.
    pub is_owned: bool,
    /// The table and the position of the column that it belongs to.
    pub owner: Option<(Oid, usize)>,
    /// True if an index finds the column's greatest value.
    pub is_indexed: bool,
    /// MINVALUE and MAXVALUE.
    pub bounds: Block,
    /// Greatest value that both the column's type and the sequence's can hold.
    pub type_max: i64,
    pub increment: i64,
    start: i64,
    cache: i64,
    /// This site's keys, if the caller has found that the sequence is interleaved.
    pub stride: Option<Stride>,
}

/// Returns the tracked tables that take values from a sequence.
pub fn tables_of_sequence(sequence: Oid) -> Result<Vec<Oid>> {
    let statement = "SELECT DISTINCT t.tgrelid FROM pg_trigger t, LATERAL gundb.table_sequences(t.tgrelid) s
                      WHERE t.tgfoid = $2 AND t.tgnargs > 0 AND t.tgparentid = 0 AND s.sequence = $1";
    let args = [arg::oid(sequence), arg::oid(extension()?.track_function)];
    Query::caller(Mode::Latest).rows(statement, &args, |row| row.oid(1))
}

/// Returns the sequences of a table.
pub fn sequences_of(table: Oid) -> Result<Vec<Sequence>> {
    let statement = "
        SELECT s.seqrelid, s.seqrelid::regclass::text, a.attname::text,
               (o.refobjid = a.attrelid AND o.refobjsubid = a.attnum) IS TRUE
                   AND (SELECT count(*) FILTER (WHERE d.classid = 'pg_attrdef'::regclass AND NOT (
                                   SELECT c.relispartition FROM pg_attrdef f JOIN pg_class c ON c.oid = f.adrelid
                                    WHERE f.oid = d.objid)) <= 1
                          FROM pg_depend d
                         WHERE d.refclassid = 'pg_class'::regclass AND d.refobjid = s.seqrelid),
               EXISTS (SELECT FROM pg_index i WHERE i.indrelid = a.attrelid AND i.indkey[0] = a.attnum),
               s.seqmin, s.seqmax, least(nullif(a.attlen, -1), y.typlen)::integer, s.seqincrement, o.refobjid, o.refobjsubid,
               s.seqstart, s.seqcache, (SELECT c.relname::text FROM pg_class c WHERE c.oid = s.seqrelid), $1
          FROM gundb.table_sequences($1) t
          JOIN pg_sequence s ON s.seqrelid = t.sequence JOIN pg_type y ON y.oid = s.seqtypid
          JOIN pg_attribute a ON a.attrelid = $1 AND a.attname = t.\"column\"
          LEFT JOIN pg_depend o ON o.classid = 'pg_class'::regclass AND o.objid = s.seqrelid AND o.refobjsubid > 0";
    Query::caller(Mode::Latest).rows(statement, &[arg::oid(table)], sequence_of)
}

fn sequence_of(row: Row) -> Option<Sequence> {
    Some(Sequence {
        oid: row.oid(1)?,
        table: row.oid(15).unwrap_or(Oid::INVALID),
        name: row.text(14)?,
        label: row.text(2)?,
        column: row.text(3).unwrap_or_default(),
        is_owned: row.bool(4)?,
        owner: row.oid(10).zip(row.int4(11).map(|number| number as usize - 1)),
        is_indexed: row.bool(5)?,
        bounds: Block { first: row.int8(6)?, last: row.int8(7)? },
        type_max: i64::MAX >> (64 - 8 * row.int4(8)?),
        increment: row.int8(9)?,
        start: row.int8(12)?,
        cache: row.int8(13)?,
        stride: None,
    })
}

/// A sequence of an application, with a numeric column that it feeds, if there is any.
pub struct SchemaSequence {
    pub sequence: Sequence,
    /// The tables to whose columns or defaults it belongs.
    pub users: Vec<Oid>,
    /// False if it descends or cycles.
    pub can_be_divided: bool,
}

/// Returns the sequences of a schema, other than those of extensions.
pub fn sequences_of_schema(schema: &str) -> Result<Vec<SchemaSequence>> {
    let statement = "
        WITH used AS MATERIALIZED (
            SELECT u.sequence, array_agg(a.attrelid::text) AS tables,
                   min(ARRAY[a.attrelid::int8, a.attnum]) FILTER (WHERE t.typcategory = 'N') AS fed
              FROM (SELECT d.objid, d.refobjid, d.refobjsubid FROM pg_depend d JOIN pg_sequence s ON s.seqrelid = d.objid
                     WHERE d.classid = 'pg_class'::regclass AND d.refclassid = d.classid AND d.refobjsubid > 0
                     UNION
                    SELECT d.refobjid, f.adrelid, f.adnum FROM pg_depend d JOIN pg_attrdef f ON f.oid = d.objid
                     WHERE d.classid = 'pg_attrdef'::regclass AND d.refclassid = 'pg_class'::regclass AND d.refobjsubid = 0
                   ) u (sequence, relation, attnum)
              JOIN pg_attribute a ON (a.attrelid, a.attnum) = (u.relation, u.attnum) JOIN pg_type t ON t.oid = a.atttypid
              JOIN pg_class c ON c.oid = u.relation AND NOT c.relispartition
             GROUP BY 1)
        SELECT c.oid, c.oid::regclass::text, a.attname::text, false, false, s.seqmin, s.seqmax,
               least(nullif(a.attlen, -1), y.typlen)::integer, s.seqincrement, NULL::oid, NULL::integer, s.seqstart,
               s.seqcache, c.relname::text, a.attrelid, u.tables, s.seqincrement > 0 AND NOT s.seqcycle
          FROM pg_sequence s JOIN pg_class c ON c.oid = s.seqrelid JOIN pg_namespace n ON n.oid = c.relnamespace
          JOIN pg_type y ON y.oid = s.seqtypid LEFT JOIN used u ON u.sequence = c.oid
          LEFT JOIN pg_attribute a ON a.attrelid = u.fed[1]::oid AND a.attnum = u.fed[2]::int2
         WHERE n.nspname = $1
           AND NOT EXISTS (SELECT FROM pg_depend d WHERE d.classid = c.tableoid AND d.objid = c.oid AND d.deptype = 'e')
         ORDER BY c.relname";
    Query::caller(Mode::Latest).rows(statement, &[arg::text(schema)], |row| {
        let users = row.text_array(16).unwrap_or_default().into_iter().filter_map(|oid| oid.parse::<u32>().ok());
        let (users, can_be_divided) = (users.map(Oid::from).collect(), row.bool(17)?);
        Some(SchemaSequence { sequence: sequence_of(row)?, users, can_be_divided })
    })
}

/// Creates a sequence whose type holds `type_max`, unless a relation has its name.
pub fn create_sequence(schema: &str, name: &str, type_max: i64, increment: i64) -> Result<()> {
    let kind = [(i16::MAX.into(), "smallint"), (i32::MAX.into(), "integer")].into_iter().find(|it| type_max <= it.0);
    let (label, kind) = (catalog::quote_table(schema, name)?, kind.map_or("bigint", |(_, kind)| kind));
    let statement = format!("CREATE SEQUENCE IF NOT EXISTS {label} AS {kind} INCREMENT {}", increment.max(1));
    Query::caller(Mode::Write).run_once(&statement)
}

/// Returns the greatest value that rows have in a column, within a block.
pub fn greatest_in(table: Oid, column: &str, Block { first, last }: Block) -> Result<Option<i64>> {
    let (column, table) = (quote_identifier(column), table_label(table)?);
    let statement = format!("SELECT max({column})::bigint FROM {table} WHERE {column} BETWEEN $1 AND $2");
    Ok(Query::caller(Mode::Latest)
        .filter_map(&statement, &[arg::int8(first), arg::int8(last)], |row| row.int8(1))?
        .pop())
}

/// Returns true if the integers at a position of a unique index count up without gaps, among all rows that agree in its
/// other columns. Fewer than three in a row may be chance, so they must begin at 0 or 1, and do not suffice alone.
pub fn runs_without_gaps(table: Oid, index: Oid, at: usize) -> Result<bool> {
    let query = "
        SELECT format('SELECT bool_and(last - first + 1 = n AND (n >= 3 OR first IN (0, 1))) AND max(n) >= 3
                         FROM (SELECT min(%1$s)::numeric, max(%1$s), count(DISTINCT %1$s) FROM %2$s
                                WHERE %1$s IS NOT NULL AND (%3$s) GROUP BY %4$s) s (first, last, n)',
                      pg_get_indexdef($1, $2::integer, false), i.indrelid::regclass,
                      coalesce(pg_get_expr(i.indpred, i.indrelid), 'true'),
                      (SELECT string_agg(pg_get_indexdef($1, k, false), ', ') FROM generate_series(1, i.indnkeyatts) k WHERE k <> $2))
          FROM pg_index i WHERE i.indexrelid = $1";
    let count = || {
        let statement =
            Query::caller(Mode::Latest).value(query, &[arg::oid(index), arg::int8(at as i64 + 1)], Row::text)?;
        statement.map_or(Ok(false), |statement| Query::caller(Mode::Latest).is_true(&statement, &[]))
    };
    spi::as_table_owner(table, || spi::without_forced_row_security(count))
}

impl Sequence {
    /// Returns the last value, or the first if none was taken.
    pub fn position(&self) -> Result<i64> {
        let statement = format!("SELECT last_value FROM {}", self.label);
        Ok(Query::caller(Mode::Latest).value(&statement, &[], Row::int8)?.unwrap_or(0))
    }

    /// Returns true if the next value is 1, and no row has a key that the sequence could give.
    pub fn is_unused(&self) -> Result<bool> {
        let all = Block { first: 1, last: self.type_max };
        Ok(self.position()? == 1 && self.is_behind(1, true)? && self.greatest_key(all)?.is_none())
    }

    /// Returns whether `nextval` would fail.
    pub fn is_used_up(&self) -> Result<bool> {
        Ok(self.position()? > self.bounds.last - self.increment)
    }

    /// Returns the bounds with which the sequence counts in a block.
    pub fn bounds_for(&self, block: Option<Block>) -> Block {
        let bounds = block.map(|block| Block { last: block.last.min(self.type_max), ..block });
        bounds.filter(|block| block.first < block.last).unwrap_or(STOPPED)
    }

    /// Returns whether a row has a key in a block that the sequence has yet to give.
    pub fn has_rows_ahead(&self, block: Block) -> Result<bool> {
        self.greatest_key(block)?.map_or(Ok(false), |key| self.is_behind(key, true))
    }

    fn is_behind(&self, key: i64, is_called: bool) -> Result<bool> {
        let statement = format!("SELECT FROM {} WHERE (last_value, is_called) < ($1, $2)", self.label);
        let args = [arg::int8(key), arg::bool(is_called)];
        Query::caller(Mode::Latest).exists(&statement, &args)
    }

    /// Makes the sequence count in a block, after the keys that rows have there. Without a block, `nextval` fails.
    pub fn confine(&self, block: Option<Block>) -> Result<()> {
        let bounds @ Block { first, last } = self.bounds_for(block);
        if bounds != self.bounds {
            // Programs that take several keys at once use those up to the value.
            let start = (first + self.increment - 1).min(last);
            let moves = !bounds.contains(self.position()?);
            self.alter(&format!(
                "MINVALUE {first} MAXVALUE {last} START {start} {}",
                if moves { "RESTART" } else { "" }
            ))?;
            if moves && bounds != STOPPED {
                self.pass_rows(bounds)?;
            }
        }
        if bounds == STOPPED { self.advance_to(0) } else { Ok(()) }
    }

    /// Lets the sequence count without bounds again, after all keys of the table.
    pub fn release(&self) -> Result<()> {
        let restart = if self.bounds == STOPPED { "RESTART" } else { "" };
        self.alter(&format!("NO MINVALUE NO MAXVALUE START 1 {restart}"))?;
        self.pass_rows(Block { first: 1, last: self.type_max })
    }

    /// Moves the sequence past the keys that rows have in a block.
    pub fn pass_rows(&self, block: Block) -> Result<()> {
        self.greatest_key(block)?.map_or(Ok(()), |key| self.advance_to(key))
    }

    pub fn greatest_key(&self, block: Block) -> Result<Option<i64>> {
        if self.table == Oid::INVALID { Ok(None) } else { greatest_in(self.table, &self.column, block) }
    }

    /// Returns true if the bounds are still those that were read.
    pub fn is_unchanged(&self) -> bool {
        sequence::bounds(self.oid) == Some((self.bounds.first, self.bounds.last))
    }

    /// Waits for all who have drawn from the sequence, and sets its increment.
    pub fn count_by(&mut self, increment: i64) -> Result<()> {
        self.increment = increment;
        self.alter(&format!("INCREMENT {increment}"))
    }

    /// Returns true if the sequence has the parameters of a stride.
    pub fn follows(&self, stride: Stride) -> bool {
        (self.bounds, self.increment, self.start, self.cache)
            == (Block { first: 1, last: stride.keys.last }, stride.keys.step(), stride.after(0), 1)
    }

    /// Makes the sequence give the keys of a stride, after those that rows have.
    pub fn interleave(&mut self, stride: Stride) -> Result<()> {
        let (is_new, last, step, start) =
            (!self.follows(stride), stride.keys.last, stride.keys.step(), stride.after(0));
        if is_new {
            (self.bounds, self.increment, self.start, self.cache) = (Block { first: 1, last }, step, start, 1);
            let restart = if self.bounds.contains(self.position()?) { "" } else { "RESTART" };
            self.alter(&format!("INCREMENT {step} MINVALUE 1 MAXVALUE {last} START {start} CACHE 1 {restart}"))?;
        }
        self.stride = Some(stride);
        self.realign()?;
        let mut passed = None;
        while (is_new || self.is_indexed)
            && let position = self.position()?
            && passed.replace(position).is_none_or(|before| position - before > step * 1_000)
        {
            self.pass_rows(Block { first: position, last: (position + step * STEPS_MAX).min(last) })?;
        }
        Ok(())
    }

    /// Gives an interleaved sequence its remainder back. Returns true if it had lost it.
    pub fn realign(&self) -> Result<bool> {
        let Some(stride) = self.stride else { return Ok(false) };
        let round_up = || {
            let position = self.position()?;
            let (key, is_called) = stride.setting_after(position);
            if stride.has(position) { Ok(()) } else { sequence::set(self.oid, key, is_called) }
        };
        Ok(!stride.has(self.position()?) && sequence::alone(self.oid, true, round_up)?)
    }

    /// Advances the sequence to `key`, never backwards.
    pub fn advance_to(&self, key: i64) -> Result<()> {
        self.advance(key, true)
    }

    /// Sets the sequence as `setval` does, unless it is further already.
    ///
    /// Another session could pass the key between a look and `setval`, and its keys would then be given again. So the
    /// sequence is set only while no other transaction uses it. Beside one, it is moved by drawing.
    pub fn advance(&self, key: i64, is_called: bool) -> Result<()> {
        /// Maximum values to draw. For more, the other transactions are waited for.
        const DRAWS_MAX: i64 = 1_000_000;
        let rounded = self.stride.map(|stride| stride.setting_after(key - i64::from(!is_called)));
        let (key, is_called) = rounded.unwrap_or((key, is_called));
        let is_behind = || self.is_behind(key, is_called);
        if !is_behind()? {
            return Ok(());
        }
        let set = || if is_behind()? { sequence::set(self.oid, key, is_called) } else { Ok(()) };
        // After this value, the next is one that may be given.
        let enough = if is_called { key } else { key.saturating_sub(self.increment) };
        let may_draw = self.increment > 0
            && enough <= self.bounds.last - self.increment
            && key.saturating_sub(self.position()?) / self.increment <= DRAWS_MAX;
        if !sequence::alone(self.oid, !may_draw, set)? && (is_called || self.position()? <= enough) {
            while sequence::draw(self.oid)? < enough {}
        }
        Ok(())
    }

    /// Takes the next value.
    pub fn next(&self) -> Result<i64> {
        sequence::draw(self.oid)
    }

    fn alter(&self, options: &str) -> Result<()> {
        Query::caller(Mode::Write).run_once(&format!("ALTER SEQUENCE {} {options}", self.label))
    }
}
