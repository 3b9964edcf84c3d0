//! Rows that refer to others by foreign keys. Values are passed as the texts that their types print and read.

use crate::catalog::argument::texts;
use crate::catalog::query::{Query, required};
use crate::catalog::{key_index_of, quote_identifier, quote_literal, rows_label, table_label};
use crate::error::{Result, internal};
use crate::pg::spi::{self, Arg, Mode, Row, arg};
use pgrx::pg_sys::Oid;
use std::collections::{BTreeMap, BTreeSet};

/// Values of some columns of a row, by their positions, counted from 0. NULL is left out.
pub type Values = BTreeMap<usize, String>;

/// A foreign key.
#[derive(Clone)]
pub struct ForeignKey {
    pub name: String,
    /// The table that refers.
    pub child: Oid,
    /// The partition of that tracked table which has the foreign key, if the whole table lacks it.
    pub partition: Option<Oid>,
    pub pairs: Vec<ColumnPair>,
    /// Both tables, as FROM takes them.
    child_label: String,
    parent_label: String,
    /// The assignments of ON DELETE SET NULL or SET DEFAULT, by which a row outlives its parent.
    assignments: Option<String>,
}

/// A column that refers, and the parent's column that it refers to.
#[derive(Clone)]
pub struct ColumnPair {
    pub child_place: usize,
    pub parent_place: usize,
    child_name: String,
    parent_name: String,
    parent_type: String,
    /// The operator, with the parent's value on its left.
    equals: String,
    /// The operator for two values of the parent.
    parent_equals: String,
}

/// A column of the key of a table, or one that a foreign key refers to.
pub struct NamingColumn {
    pub place: usize,
    pub is_key: bool,
    pub name: String,
    kind: String,
}

/// Returns the foreign keys that refer to a table.
pub fn foreign_keys_to(parent: Oid) -> Result<Vec<ForeignKey>> {
    let statement = "
        SELECT k.oid, k.conname::text, c.attrelid, concat(CASE WHEN t.relkind <> 'p' THEN 'ONLY ' END, k.conrelid::regclass),
               $2,
               (SELECT string_agg(quote_ident(a.attname) || CASE k.confdeltype WHEN 'n' THEN ' = NULL' WHEN 'd' THEN ' = DEFAULT' END, ', ')
                  FROM pg_attribute a WHERE a.attrelid = k.conrelid AND a.attnum = ANY (coalesce(k.confdelsetcols, k.conkey))),
               c.attnum::integer, u.parent::integer, quote_ident(c.attname), quote_ident(p.attname), format_type(p.atttypid, -1),
               format('OPERATOR(%s.%s)', o.oprnamespace::regnamespace, o.oprname), format('OPERATOR(%s.%s)', q.oprnamespace::regnamespace, q.oprname),
               nullif(k.conrelid, c.attrelid)
          FROM pg_constraint k JOIN pg_class t ON t.oid = k.conrelid
         CROSS JOIN unnest(k.conkey, k.confkey, k.conpfeqop, k.conppeqop) AS u (child, parent, equals, parent_equals)
          JOIN pg_attribute own ON own.attrelid = k.conrelid AND own.attnum = u.child
          JOIN pg_attribute c ON c.attname = own.attname AND c.attrelid = coalesce(
                   (SELECT min(g.tgrelid) FROM pg_trigger g
                     WHERE g.tgrelid = pg_partition_root(k.conrelid) AND g.tgfoid = to_regproc('gundb.track')), k.conrelid)
          JOIN pg_attribute p ON p.attrelid = k.confrelid AND p.attnum = u.parent
          JOIN pg_operator o ON o.oid = u.equals JOIN pg_operator q ON q.oid = u.parent_equals
         WHERE k.contype = 'f' AND k.conparentid = 0 AND k.confrelid = $1 ORDER BY 4, 2, 7";
    foreign_keys(statement, parent)
}

/// Returns the tables to which a table or its partitions refer by foreign keys.
pub fn referred_tables(child: Oid) -> Result<Vec<Oid>> {
    let statement = "SELECT DISTINCT confrelid FROM pg_constraint
                      WHERE contype = 'f' AND conparentid = 0 AND $1 IN (conrelid, pg_partition_root(conrelid))";
    Query::caller(Mode::Read).rows(statement, &[arg::oid(child)], |row| row.oid(1))
}

/// Returns a reference without a constraint as a foreign key. Each pair has the positions of the child's and the
/// parent's column, and their operator of equality.
pub fn as_foreign_key(child: Oid, parent: Oid, pairs: &[(usize, usize, String)]) -> Result<ForeignKey> {
    let values = pairs.iter().map(|(by, to, equals)| format!("({}, {}, {})", by + 1, to + 1, quote_literal(equals)));
    let statement = format!(
        "SELECT c.attrelid, 'parent', c.attrelid, {}, $2, NULL::text, u.child, u.parent, quote_ident(c.attname),
                quote_ident(p.attname), format_type(p.atttypid, -1), u.equals, u.equals, NULL::oid
           FROM (VALUES {}) u (child, parent, equals)
           JOIN pg_attribute c ON c.attrelid = {}::oid AND c.attnum = u.child
           JOIN pg_attribute p ON p.attrelid = $1 AND p.attnum = u.parent ORDER BY 7",
        quote_literal(&rows_label(child)?),
        Vec::from_iter(values).join(", "),
        child.to_u32()
    );
    foreign_keys(&statement, parent)?.pop().ok_or_else(|| internal("a child has no column for its parent"))
}

/// Returns the key of a table as a foreign key, by which each row refers to itself.
pub fn key_as_foreign_key(table: Oid) -> Result<ForeignKey> {
    let statement = format!(
        "SELECT i.indexrelid, '', i.indrelid, $2, $2, NULL::text,
                a.attnum::integer, a.attnum::integer, quote_ident(a.attname), quote_ident(a.attname), format_type(a.atttypid, -1),
                format('OPERATOR(%s.%s)', o.oprnamespace::regnamespace, o.oprname), format('OPERATOR(%s.%s)', o.oprnamespace::regnamespace, o.oprname),
                NULL::oid
           FROM pg_index i CROSS JOIN unnest(i.indkey::smallint[], i.indclass::oid[]) AS u (attnum, class)
           JOIN pg_attribute a ON a.attrelid = i.indrelid AND a.attnum = u.attnum
           JOIN pg_opclass c ON c.oid = u.class
           JOIN pg_amop m ON m.amopfamily = c.opcfamily AND m.amopstrategy = 3
                         AND m.amoplefttype = c.opcintype AND m.amoprighttype = c.opcintype
           JOIN pg_operator o ON o.oid = m.amopopr
          WHERE i.indexrelid = {} ORDER BY 7",
        key_index_of("$1")
    );
    foreign_keys(&statement, table)?.pop().ok_or_else(|| internal("a table has no key"))
}

/// Runs a statement that returns a row for each column of each foreign key.
fn foreign_keys(statement: &str, parent: Oid) -> Result<Vec<ForeignKey>> {
    let of_row = |row: Row| {
        let pair = ColumnPair {
            child_place: row.int4(7)? as usize - 1,
            parent_place: row.int4(8)? as usize - 1,
            child_name: row.text(9)?,
            parent_name: row.text(10)?,
            parent_type: row.text(11)?,
            equals: row.text(12)?,
            parent_equals: row.text(13)?,
        };
        let (name, child, child_label, parent_label) = (row.text(2)?, row.oid(3)?, row.text(4)?, row.text(5)?);
        let key = ForeignKey {
            name,
            child,
            partition: row.oid(14),
            pairs: vec![pair],
            child_label,
            parent_label,
            assignments: row.text(6),
        };
        Some((row.oid(1)?, key))
    };
    let args = [arg::oid(parent), arg::text(&rows_label(parent)?)];
    let mut found = Query::caller(Mode::Read).rows(statement, &args, of_row)?;
    found.dedup_by(|(oid, key), (same, first)| {
        if oid == same {
            first.pairs.append(&mut key.pairs);
        }
        oid == same
    });
    Ok(found.into_iter().map(|(_, key)| key).collect())
}

/// Returns the columns by which the rows of a table are named.
pub fn naming_columns(table: Oid) -> Result<Vec<NamingColumn>> {
    let statement = format!(
        "SELECT a.attnum::integer, k.is_key, a.attname::text, format_type(a.atttypid, -1)
           FROM pg_attribute a,
                LATERAL (SELECT EXISTS (SELECT FROM pg_index i WHERE i.indexrelid = {}
                                           AND a.attnum = ANY ((i.indkey::smallint[])[0:i.indnkeyatts - 1]))) k (is_key)
          WHERE a.attrelid = $1
            AND (k.is_key OR EXISTS (SELECT FROM pg_constraint f WHERE f.confrelid = $1 AND a.attnum = ANY (f.confkey)))
          ORDER BY 1",
        key_index_of("$1")
    );
    let of_row = |row: Row| {
        Some(NamingColumn {
            place: row.int4(1)? as usize - 1,
            is_key: row.bool(2)?,
            name: row.text(3)?,
            kind: row.text(4)?,
        })
    };
    Query::caller(Mode::Read).rows(&statement, &[arg::oid(table)], of_row)
}

/// Returns the values of the row with a key, if it exists. `label` is its table as FROM takes it.
pub fn values_of_row(label: &str, columns: &[NamingColumn], key: &Values) -> Result<Option<Values>> {
    let (mut conditions, mut args) = (Vec::new(), Vec::new());
    for (column, text) in columns.iter().filter_map(|column| Some((column, key.get(&column.place)?))) {
        args.push(arg::text(text));
        conditions.push(format!("c.{} = ${}::{}", quote_identifier(&column.name), args.len(), column.kind));
    }
    let statement = format!("SELECT {} FROM {label} c WHERE {}", select_list(columns), conditions.join(" AND "));
    Query::caller_with_own_path(Mode::Read).first(&statement, &args, |row| Some(values(row, columns)))
}

/// Returns the keys of the events in a history that have one of these texts as a property. The property is part of the
/// statement, so that an index on it can be used. With `or_without`, events that lack the property count too.
pub fn keys_with(history: Oid, property: &str, values: &BTreeSet<&str>, or_without: bool) -> Result<Vec<String>> {
    let (label, property) = (table_label(history)?, quote_literal(property));
    let without = if or_without { format!(" OR NOT data ? {property}") } else { String::new() };
    let statement =
        format!("SELECT DISTINCT key FROM ONLY {label} WHERE data->>{property} = ANY ($1){without} ORDER BY 1");
    let args = [texts(values.iter().copied().map(Some))];
    Query::caller(Mode::Read).filter_map(&statement, &args, |row| row.text(1))
}

/// Returns the properties that have a value in some event of a history.
pub fn properties_with(history: Oid, value: &str) -> Result<Vec<String>> {
    let statement = format!(
        "SELECT DISTINCT m.key FROM ONLY {} e, jsonb_each_text(e.data) m
          WHERE e.key IS NOT NULL AND jsonb_typeof(e.data) = 'object' AND m.value = $1",
        table_label(history)?
    );
    let args = [arg::text(value)];
    Query::caller(Mode::Read).rows(&statement, &args, |row| row.text(1))
}

/// Returns the columns that were added to a stream's table and may hold content: no times, flags or counted numbers.
pub fn added_columns(stream_table: Oid) -> Result<Vec<String>> {
    let statement = "
        SELECT quote_ident(a.attname) FROM pg_attribute a JOIN pg_type t ON t.oid = a.atttypid
         WHERE a.attrelid = $1 AND a.attnum > 0 AND a.attgenerated = '' AND t.typcategory NOT IN ('B', 'D')
           AND a.attname NOT IN (SELECT attname FROM pg_attribute WHERE attrelid = 'gundb.definition'::regclass)
           AND pg_get_serial_sequence(a.attrelid::regclass::text, a.attname) IS NULL
         ORDER BY a.attnum";
    let args = [arg::oid(stream_table)];
    Query::caller(Mode::Read).rows(statement, &args, |row| row.text(1))
}

impl ForeignKey {
    /// Returns the other spellings that a history has for values of the parent's column, each with its value. Only
    /// texts of a type such as citext, or with a nondeterministic collation, have any.
    pub fn spellings(
        &self,
        pair: &ColumnPair,
        (history, property): (Oid, &str),
        values: &BTreeSet<&str>,
    ) -> Result<BTreeMap<String, String>> {
        let cast = "
            SELECT format('::%s%s', b.oid::regtype, ' COLLATE ' || l.oid::regcollation)
              FROM pg_attribute a JOIN pg_type t ON t.oid = a.atttypid
              JOIN pg_type b ON b.oid = coalesce(nullif(t.typbasetype, 0), t.oid) AND b.typcategory = 'S'
              LEFT JOIN pg_collation l ON l.oid = a.attcollation
             WHERE a.attrelid = $1::regclass AND a.attnum = $2
               AND (b.typnamespace <> 'pg_catalog'::regnamespace OR NOT l.collisdeterministic)";
        let column =
            [arg::text(self.parent_label.trim_start_matches("ONLY ")), arg::int8(pair.parent_place as i64 + 1)];
        let Some(cast) = Query::caller(Mode::Read).value(cast, &column, Row::text)? else {
            return Ok(BTreeMap::new());
        };
        let statement = format!(
            "SELECT s, v FROM (SELECT DISTINCT data->>$2 FROM ONLY {}) e (s), unnest($1) v
                  WHERE s <> ALL ($1) AND v{cast} {} s{cast}",
            table_label(history)?,
            pair.parent_equals
        );
        let args = [texts(values.iter().copied().map(Some)), arg::text(property)];
        Query::caller(Mode::Read).collect(&statement, &args, |row| row.text(1).zip(row.text(2)))
    }

    /// Returns true if rows that refer outlive their parent.
    pub fn unlinks(&self) -> bool {
        self.assignments.is_some()
    }

    /// Returns the rows that refer to any of these, each with a text that tells it from the other rows of its table.
    pub fn rows(&self, parents: &[Values], columns: &[NamingColumn], rows_max: usize) -> Result<Vec<(String, Values)>> {
        let (source, condition, args) = matching(&self.pairs, parents);
        let statement = format!(
            "SELECT {} FROM {} c WHERE EXISTS (SELECT FROM {source} WHERE {condition})",
            select_list(columns),
            self.child_label
        );
        let of_row = |row: Row| required(row.text(1), &statement).map(|identity| (identity, values(row, columns)));
        Query::caller(Mode::Read)
            .with_rows(&statement, &args, rows_max as i64, |rows| rows.iter().map(of_row).collect())
    }

    /// Returns the indexes of those missing parents to which rows refer. Of the parents only some values are known. If
    /// the foreign key needs others too, any row without a parent that agrees in the known ones counts. Call it
    /// as the owner of the referring table.
    pub fn referred(&self, parents: &[Values]) -> Result<Vec<usize>> {
        let is_known = |pair: &&ColumnPair| parents.iter().all(|values| values.contains_key(&pair.parent_place));
        let known: Vec<ColumnPair> = self.pairs.iter().filter(is_known).cloned().collect();
        let (source, mut condition, args) = matching(&known, parents);
        if known.len() < self.pairs.len() {
            let present = self.pairs.iter().map(|pair| format!(" AND c.{} IS NOT NULL", pair.child_name));
            let equal =
                self.pairs.iter().map(|pair| format!("p.{} {} c.{}", pair.parent_name, pair.equals, pair.child_name));
            condition.extend(present);
            let equal = equal.collect::<Vec<_>>().join(" AND ");
            condition += &format!(" AND NOT EXISTS (SELECT FROM {} p WHERE {equal})", self.parent_label);
        }
        let statement =
            format!("SELECT v.n FROM {source} WHERE EXISTS (SELECT FROM {} c WHERE {condition})", self.child_label);
        spi::without_forced_row_security(|| indexes(&statement, &args))
    }

    /// Returns the indexes of those values that no row of the parent table has.
    pub fn vacant(&self, values: &[Values]) -> Result<Vec<usize>> {
        let own = |pair: &ColumnPair| ColumnPair {
            child_name: pair.parent_name.clone(),
            equals: pair.parent_equals.clone(),
            ..pair.clone()
        };
        let (source, condition, args) = matching(&self.pairs.iter().map(own).collect::<Vec<_>>(), values);
        let parent = &self.parent_label;
        indexes(&format!("SELECT v.n FROM {source} WHERE NOT EXISTS (SELECT FROM {parent} c WHERE {condition})"), &args)
    }

    /// Deletes the rows that refer to any of these, or unlinks them if the foreign key says so.
    pub fn clear(&self, parents: &[Values]) -> Result<()> {
        let ((source, condition, args), child) = (matching(&self.pairs, parents), &self.child_label);
        let change = match &self.assignments {
            Some(assignments) => format!("UPDATE {child} c SET {assignments}"),
            None => format!("DELETE FROM {child} c"),
        };
        let statement = format!("{change} WHERE EXISTS (SELECT FROM {source} WHERE {condition})");
        Query::caller_with_own_path(Mode::Write).run(&statement, &args)
    }
}

/// Returns the parents as a relation `v`, the condition under which a row `c` refers to one, and the parameters.
fn matching(pairs: &[ColumnPair], parents: &[Values]) -> (String, String, Vec<Arg>) {
    let (mut source, mut names) = ("pg_catalog.generate_series(1, $1)".to_owned(), "n".to_owned());
    let (mut condition, mut args) = ("true".to_owned(), vec![arg::int8(parents.len() as i64)]);
    for (number, pair) in pairs.iter().enumerate() {
        args.push(texts(parents.iter().map(|values| values.get(&pair.parent_place).map(String::as_str))));
        source += &format!(", pg_catalog.unnest(${})", args.len());
        names += &format!(", v{number}");
        condition += &format!(" AND v.v{number}::{} {} c.{}", pair.parent_type, pair.equals, pair.child_name);
    }
    (format!("ROWS FROM ({source}) AS v ({names})"), condition, args)
}

/// Runs a statement that returns numbers of parents.
fn indexes(statement: &str, args: &[Arg]) -> Result<Vec<usize>> {
    let index = |row: Row| Some(row.int8(1)? as usize - 1);
    Query::caller(Mode::Read).rows(statement, args, index)
}

/// Returns the identity of a row `c`, and these columns.
fn select_list(columns: &[NamingColumn]) -> String {
    let columns = columns.iter().map(|column| format!(", c.{}::pg_catalog.text", quote_identifier(&column.name)));
    columns.fold("pg_catalog.concat(c.tableoid, c.ctid)".to_owned(), |list, column| list + &column)
}

fn values(row: Row, columns: &[NamingColumn]) -> Values {
    columns.iter().enumerate().filter_map(|(i, column)| Some((column.place, row.text(i + 2)?))).collect()
}
