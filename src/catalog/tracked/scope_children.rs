//! The children of tables with scopes: their column, their triggers and their parents.

use crate::catalog::query::Query;
use crate::catalog::{quote_identifier, rows_label, table_label};
use crate::error::Result;
use crate::pg::activity::is_own_transaction;
use crate::pg::spi::{self, Arg, Mode, Row, arg};
use pgrx::pg_sys::Oid;

/// The column in which a child has its parent's scope.
pub const SCOPE_COLUMN: &str = "gundb_scope";
/// The trigger that sets it. It fires after those of the application, which may change the parent.
pub const SCOPE_TRIGGER: &str = "zz_gundb_scope";
/// All triggers of a child. Each statement parses the condition of a deferred one, so inserts have a short one.
const TRIGGERS: [&str; 3] = [SCOPE_TRIGGER, "gundb_scope_inserted", "gundb_scope_updated"];

pub fn add_scope_column(child: Oid) -> Result<()> {
    let statement = "SELECT FROM pg_attribute WHERE attrelid = $1 AND attname = $2";
    if Query::caller(Mode::Latest).count(statement, &[arg::oid(child), arg::text(SCOPE_COLUMN)])? > 0 {
        return Ok(());
    }
    let statement = format!("ALTER TABLE {} ADD {SCOPE_COLUMN} text", table_label(child)?);
    Query::table_owner(child, Mode::Write).run_once(&statement)
}

pub fn create_scope_triggers(child: Oid) -> Result<()> {
    if has_scope_triggers(child)? {
        return Ok(());
    }
    let label = table_label(child)?;
    // A parent moves its children in a restricted operation, where no trigger can be deferred.
    let is_moved = "pg_trigger_depth() > 0 AND current_setting('session_replication_role') = 'replica'";
    let deferred = |name: &str, event: &str, and: &str| {
        format!(
            "CREATE CONSTRAINT TRIGGER {name} AFTER {event} ON {label} INITIALLY DEFERRED
                 FOR EACH ROW WHEN (NEW.{SCOPE_COLUMN} IS NULL {and}) EXECUTE FUNCTION gundb.track()"
        )
    };
    let [before, inserted, updated] = TRIGGERS;
    let statements = [
        format!(
            "CREATE TRIGGER {before} BEFORE INSERT OR UPDATE ON {label} FOR EACH ROW EXECUTE FUNCTION gundb.track()"
        ),
        deferred(inserted, "INSERT", ""),
        deferred(updated, "UPDATE", &format!("AND NOT ({is_moved})")),
        format!("ALTER TABLE {label} {}", TRIGGERS.map(|name| format!("ENABLE ALWAYS TRIGGER {name}")).join(", ")),
    ];
    Query::table_owner(child, Mode::Write).run_all_once(statements)
}

pub(in crate::catalog) fn drop_scope_triggers(table: Oid) -> Result<()> {
    let label = table_label(table)?;
    let drop = |name| format!("DROP TRIGGER {name} ON {label}");
    if has_scope_triggers(table)? { Query::caller(Mode::Write).run_all_once(TRIGGERS.map(drop)) } else { Ok(()) }
}

fn has_scope_triggers(table: Oid) -> Result<bool> {
    let statement = "SELECT FROM pg_trigger WHERE tgrelid = $1 AND tgname = $2";
    Ok(Query::caller(Mode::Latest).count(statement, &[arg::oid(table), arg::text(SCOPE_TRIGGER)])? > 0)
}

/// The columns by which a table refers to another.
#[derive(Clone, PartialEq, Eq)]
pub struct Reference {
    pub parent: Oid,
    pub by: Vec<String>,
    pub to: Vec<String>,
}

/// Returns the foreign keys of a table and of its partitions to other tables, each once.
pub fn references_of(table: Oid) -> Result<Vec<Reference>> {
    let statement = "
        SELECT DISTINCT k.confrelid, array_agg(c.attname::text ORDER BY u.place), array_agg(p.attname::text ORDER BY u.place)
          FROM pg_constraint k CROSS JOIN unnest(k.conkey, k.confkey) WITH ORDINALITY u (child, parent, place)
          JOIN pg_attribute c ON c.attrelid = k.conrelid AND c.attnum = u.child
          JOIN pg_attribute p ON p.attrelid = k.confrelid AND p.attnum = u.parent
         WHERE k.contype = 'f' AND k.conparentid = 0 AND k.confrelid <> $1
           AND k.conrelid IN (SELECT $1 UNION SELECT relid FROM pg_partition_tree($1))
         GROUP BY k.oid, k.confrelid ORDER BY 2";
    Query::caller(Mode::Latest).rows(statement, &[arg::oid(table)], |row| {
        Some(Reference { parent: row.oid(1)?, by: row.text_array(2)?, to: row.text_array(3)? })
    })
}

/// Returns the condition that the columns of two aliases are equal.
pub fn join_condition(child: (&str, &[String]), parent: (&str, &[String])) -> String {
    let [by, to] = [child, parent].map(|(alias, names)| {
        Vec::from_iter(names.iter().map(|name| format!("{alias}.{}", quote_identifier(name)))).join(", ")
    });
    format!("({by}) = ({to})")
}

/// Counts the rows `c` of a table that meet a condition with the rows `p` to which they refer.
pub fn count_references(table: Oid, Reference { parent, by, to }: &Reference, condition: &str) -> Result<u64> {
    let (child, parent, joined) = (rows_label(table)?, rows_label(*parent)?, join_condition(("c", by), ("p", to)));
    let statement = format!("SELECT count(*) FROM {child} c JOIN {parent} p ON {joined} WHERE {condition}");
    let count = Query::table_owner(table, Mode::Read).rows_once(&statement, |row| row.int8(1))?.pop();
    Ok(count.unwrap_or(0).unsigned_abs())
}

/// Counts the rows of a table by the value of an expression, in which the table has the alias `c`.
pub fn count_by_scope(table: Oid, expression: &str) -> Result<Vec<(Option<String>, u64)>> {
    let statement =
        format!("SELECT {expression} COLLATE \"C\", count(*) FROM {} c GROUP BY 1 ORDER BY 1", rows_label(table)?);
    let counted = |row: Row| Some((row.text(1), row.int8(2)?.unsigned_abs()));
    Query::table_owner(table, Mode::Read).rows_once(&statement, counted)
}

/// A child and its parent, with quoted names.
pub struct Kinship {
    pub child: Oid,
    pub parent: Oid,
    /// The parent's scope column.
    pub scope: String,
    /// Each referring column, with the one that it refers to, and their operator of equality.
    pub pairs: Vec<(String, String, String)>,
}

/// Returns the operator of equality of a type, which may lie outside the search path, as that of citext does.
pub fn equality_of(kind: Oid) -> Result<String> {
    let statement = "SELECT format('OPERATOR(%s.=)', oprnamespace::regnamespace) FROM pg_operator JOIN pg_type t ON t.oid = $1
                      WHERE (oprname, oprleft, oprright, oprnamespace, oprowner) = ('=', $1, $1, typnamespace, typowner)";
    let is_built_in = kind.to_u32() < pgrx::pg_sys::FirstNormalObjectId;
    let own = if is_built_in {
        None
    } else {
        Query::caller(Mode::Latest).rows(statement, &[arg::oid(kind)], |row| row.text(1))?.pop()
    };
    Ok(own.unwrap_or("=".to_owned()))
}

/// Values of a [`Kinship`]'s columns, each with the name of its type.
pub type Typed<'a> = Vec<(&'a str, Arg)>;

impl Kinship {
    /// Returns the scope of a parent, if that exists. With `locks`, it cannot move until the transaction ends.
    pub fn scope_of_parent(&self, values: Typed, locks: bool) -> Result<Option<Option<String>>> {
        let (query, args) = self.parent_query(&format!("{}::text", self.scope), values)?;
        let run =
            |query: &str| Query::table_owner(self.parent, Mode::Latest).first(query, &args, |row| Some(row.text(1)));
        // Such a lock is granted on a version that another transaction has replaced meanwhile.
        if locks && run(&format!("{query} FOR KEY SHARE"))?.is_none() { Ok(None) } else { run(&query) }
    }

    /// Returns the texts that a parent has in some columns without NULL, if it exists.
    pub fn texts_of_parent(&self, columns: &[String], values: Typed) -> Result<Option<Vec<String>>> {
        let (query, args) = self.parent_query(&format!("ARRAY[{}::text]", columns.join("::text, ")), values)?;
        Query::table_owner(self.parent, Mode::Latest).value(&query, &args, Row::text_array)
    }

    /// Waits for the transactions that are giving a parent children, and keeps further ones out.
    pub fn lock_parent(&self, values: Typed) -> Result<()> {
        let (query, args) = self.parent_query(&format!("{}::text", self.scope), values)?;
        Query::table_owner(self.parent, Mode::Latest).run(&format!("{query} FOR UPDATE"), &args)
    }

    /// Updates the children that a parent has in a scope, so that their trigger reads the parent again.
    pub fn touch_children(&self, values: Typed, scope: Option<&str>) -> Result<()> {
        let (condition, mut args) = condition(self.pairs.iter().map(|(by, _, equals)| (by, equals)), values);
        args.push(arg::text_or_null(scope));
        let statement = format!(
            "UPDATE {} SET {SCOPE_COLUMN} = {SCOPE_COLUMN} WHERE {condition} AND {SCOPE_COLUMN} IS NOT DISTINCT FROM ${}",
            rows_label(self.child)?,
            args.len()
        );
        Query::table_owner(self.child, Mode::Latest).run(&statement, &args)
    }

    /// Returns the scopes in which the active snapshot shows children of a parent. A child that this transaction has
    /// written before its parent does not count, since it gets its scope at the commit.
    pub fn scopes_of_children(&self, values: Typed) -> Result<Vec<Option<String>>> {
        let (condition, args) = condition(self.pairs.iter().map(|(by, _, equals)| (by, equals)), values);
        let query = format!(
            "SELECT DISTINCT {SCOPE_COLUMN}, CASE WHEN {SCOPE_COLUMN} IS NULL THEN xmin::text::bigint END
               FROM {} WHERE {condition}",
            rows_label(self.child)?
        );
        let is_placed = |row: &spi::Row| row.int8(2).is_none_or(|writer| !is_own_transaction(writer as u32));
        Query::table_owner(self.child, Mode::Read).filter_map(&query, &args, |row| is_placed(&row).then(|| row.text(1)))
    }

    /// Gives all children the scopes of their parents.
    pub fn fill(&self) -> Result<()> {
        let (child, parent) = (rows_label(self.child)?, rows_label(self.parent)?);
        let (scope, (is_parent, differs)) = (&self.scope, self.conditions());
        let statement = format!(
            "UPDATE {child} c SET {SCOPE_COLUMN} = p.{scope}::text FROM {parent} p WHERE {is_parent} AND {differs}"
        );
        Query::table_owner(self.child, Mode::Latest).run(&statement, &[])
    }

    /// Returns the query for the key and the parent's key of each child `c` that meets a condition, and whose parent is
    /// in another scope, or that has no scope since its parent is missing.
    pub fn stray_query(&self, key: &[String], condition: &str) -> Result<String> {
        let by = Vec::from_iter(self.pairs.iter().map(|(by, ..)| format!("c.{by}"))).join(", ");
        let (is_parent, differs) = self.conditions();
        Ok(format!(
            "SELECT {}(c.{})::text AS key, concat_ws(', ', {by}) FROM {} c LEFT JOIN {} p ON {is_parent}
              WHERE ROW({by}) IS NOT NULL AND ({condition})
                AND CASE WHEN p.tableoid IS NULL THEN c.{SCOPE_COLUMN} IS NULL ELSE {differs} END",
            if key.len() > 1 { "jsonb_build_array" } else { "" },
            key.join(", c."),
            rows_label(self.child)?,
            rows_label(self.parent)?
        ))
    }

    /// Returns all rows of [`Kinship::stray_query`].
    pub fn strays(&self, key: &[String]) -> Result<Vec<(String, String)>> {
        Query::caller(Mode::Latest).rows(&self.stray_query(key, "true")?, &[], |row| row.text(1).zip(row.text(2)))
    }

    /// Returns the conditions that `p` is the parent of `c`, and that their scopes differ.
    fn conditions(&self) -> (String, String) {
        let joined = Vec::from_iter(self.pairs.iter().map(|(by, to, equals)| format!("c.{by} {equals} p.{to}")));
        (joined.join(" AND "), format!("c.{SCOPE_COLUMN} IS DISTINCT FROM p.{}::text COLLATE \"C\"", self.scope))
    }

    fn parent_query(&self, selected: &str, values: Typed) -> Result<(String, Vec<Arg>)> {
        let (condition, args) = condition(self.pairs.iter().map(|(_, to, equals)| (to, equals)), values);
        Ok((format!("SELECT {selected} FROM {} WHERE {condition}", rows_label(self.parent)?), args))
    }
}

/// Sets the scope of one child to NULL. `key` has the quoted name and the operator of equality of each column.
pub fn clear_scope(child: Oid, key: &[(String, String)], values: Typed) -> Result<()> {
    let (condition, args) = condition(key.iter().map(|(column, equals)| (column, equals)), values);
    Query::table_owner(child, Mode::Latest)
        .run(&format!("UPDATE {} SET {SCOPE_COLUMN} = NULL WHERE {condition}", rows_label(child)?), &args)
}

/// Plans are kept by their text, so that has the types.
fn condition<'a>(columns: impl Iterator<Item = (&'a String, &'a String)>, values: Typed) -> (String, Vec<Arg>) {
    let tests = columns
        .zip(values)
        .zip(1..)
        .map(|(((column, equals), (kind, arg)), at)| (format!("{column} {equals} ${at}::{kind}"), arg));
    let (tests, args): (Vec<_>, _) = tests.unzip();
    (tests.join(" AND "), args)
}
