//! Dumps the schema of a database with pg_dump, and publishes it for new sites.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use crate::error::{Error, Kind, Result};
use crate::site::postgres::connection::{Connection, Value};

/// The text with which pg_dump begins the comment before each object.
const HEADING: &str = "\n--\n-- Name: ";
/// Kinds of objects that belong to one site, and for which pg_dump has no option.
const OF_SITE: [&str; 4] = ["SERVER", "FOREIGN DATA WRAPPER", "USER MAPPING", "EVENT TRIGGER"];
const OPTIONS: [&str; 10] = [
    "--schema-only",
    "--no-owner",
    "--no-tablespaces",
    "--no-publications",
    "--no-subscriptions",
    "--no-security-labels",
    "--no-password",
    "--encoding=UTF8",
    "--exclude-schema=gundb",
    "--exclude-schema=tracked",
];
/// The relations that a new site does not get from the dump, as patterns.
const LEFT_OUT: &str = "
    SELECT pg_catalog.format('%I.%I', n.nspname, c.relname)
      FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
     WHERE n.nspname NOT IN ('gundb', 'tracked') AND (c.relkind = 'f' OR c.oid IN (
               SELECT relid FROM gundb.stream_table UNION SELECT relation::oid FROM gundb.view_definitions()))";
const STEP: &str = "SELECT coalesce(pg_catalog.max(step), 0)::text FROM gundb.schema_status WHERE is_local";

/// Publishes the schema without the objects of some names. Returns false if the last dump is the same.
pub fn publish(connection: &Connection, url: &str, skip: &[String]) -> Result<bool> {
    loop {
        let step: String = connection.value(STEP, &[])?;
        let dump = dump(connection, url, skip)?;
        let values = [Value::Text(&dump), Value::Text(&step)];
        let is_new = connection.value("SELECT gundb.publish_schema($1, $2::int)::text", &values);
        if is_new.is_ok() || connection.value::<String>(STEP, &[])? == step {
            return is_new;
        }
    }
}

fn dump(connection: &Connection, url: &str, skip: &[String]) -> Result<String> {
    let major: u32 =
        connection.value("SELECT (pg_catalog.current_setting('server_version_num')::int / 10000)::text", &[])?;
    let mut command = Command::new(program(major));
    command.args(OPTIONS).arg(format!("--dbname={url}")).stdin(Stdio::null());
    for table in connection.rows(LEFT_OUT, &[])? {
        command.arg(format!("--exclude-table={}", table.text(0)?));
    }
    command.args(skip.iter().map(|name| format!("--exclude-table={name}")));
    command.args(skip.iter().filter(|name| !name.contains('.')).map(|name| format!("--exclude-schema={name}")));
    let failed = |why: &str| {
        Error::new(Kind::Invalid, format!("cannot dump the schema: {}", why.trim()))
            .hint(format!("This needs pg_dump {major} or later in PATH, and a role that may read all tables."))
    };
    let output = command.output().map_err(|why| failed(&format!("pg_dump: {why}")))?;
    if !output.status.success() {
        return Err(failed(&String::from_utf8_lossy(&output.stderr)));
    }
    Ok(for_other_sites(&String::from_utf8_lossy(&output.stdout), skip))
}

/// Prefers the pg_dump of the server's version, since a later one may write syntax that the other sites lack.
fn program(major: u32) -> PathBuf {
    let packaged = [format!("/usr/lib/postgresql/{major}/bin/pg_dump"), format!("/usr/pgsql-{major}/bin/pg_dump")];
    packaged.into_iter().find(|path| Path::new(path).exists()).unwrap_or_else(|| "pg_dump".to_owned()).into()
}

/// Removes the commands of psql, the objects of this site, and those with the names to skip.
fn for_other_sites(dump: &str, skip: &[String]) -> String {
    let dump = match dump.lines().take(20).find_map(|line| line.strip_prefix("\\restrict ")) {
        Some(key) => dump.replace(&format!("\\restrict {key}"), "").replace(&format!("\\unrestrict {key}"), ""),
        None => dump.to_owned(),
    };
    let is_left_out = |object: &str| {
        let (name, rest) = object.lines().next()?.split_once("; Type: ")?;
        let (kind, rest) = rest.split_once("; Schema: ")?;
        // A trigger's name follows that of its table, and a function's is followed by its arguments.
        let name = name.split('(').next()?.rsplit(' ').next()?;
        let qualified = format!("{}.{name}", rest.split(';').next()?);
        Some(OF_SITE.contains(&kind) || name == "pg_repack" || skip.iter().any(|it| it == name || *it == qualified))
    };
    Vec::from_iter(dump.split(HEADING).filter(|object| is_left_out(object) != Some(true))).join(HEADING)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dump_loses_commands_of_psql_passwords_and_skipped_objects() {
        let object = |name, kind, sql| format!("{HEADING}{name}; Type: {kind}; Schema: public; Owner: -\n--\n{sql}\n");
        let kept = object("f(text)", "FUNCTION", "SELECT '\n\\restrict other';");
        let mapping = object("USER MAPPING shop SERVER far", "USER MAPPING", "password");
        let skipped = object("g(integer, text)", "FUNCTION", "g");
        let dump = format!("\\restrict key{mapping}{skipped}{kept}\\unrestrict key");
        assert_eq!(for_other_sites(&dump, &["public.g".to_owned()]), kept);
    }
}
