//! Dumps the schema of a database with pg_dump, and publishes it for new sites.

use std::path::Path;
use std::process::Command;

use crate::error::{Error, Kind, Result};
use crate::site::postgres::connection::{Connection, Value};

/// Kinds of objects that belong to one site, and for which pg_dump has no option.
const OF_SITE: [&str; 6] =
    ["SERVER ", "FOREIGN DATA WRAPPER ", "USER MAPPING ", "EVENT TRIGGER ", "EXTENSION - pg_repack ", "ACL gundb "];
const OPTIONS: [&str; 9] = [
    "--format=custom",
    "--schema-only",
    "--no-publications",
    "--no-subscriptions",
    "--no-security-labels",
    "--no-password",
    "--encoding=UTF8",
    "--exclude-schema=gundb",
    "--exclude-schema=tracked",
];
/// The roles whose objects travel. Those of any other would get the rights of the tables' owner at the new site.
const TRUSTED: &str = "
    SELECT r.rolname::text FROM pg_catalog.pg_roles r
     WHERE pg_catalog.pg_has_role(r.oid, 'pg_database_owner', 'USAGE') OR (
               SELECT pg_catalog.bool_and(pg_catalog.pg_has_role(r.oid, c.relowner, 'USAGE'))
                 FROM gundb.tracked_table t JOIN pg_catalog.pg_class c ON c.oid = t.\"table\"::oid WHERE t.begun_at IS NOT NULL)";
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
    let trusted = connection.rows(TRUSTED, &[])?.iter().map(|row| row.parsed(0)).collect::<Result<Vec<String>>>()?;
    let directory = tempfile::tempdir()?;
    let [archive, list] = ["archive", "list"].map(|name| directory.path().join(name));
    let mut command = program("pg_dump", major);
    command.args(OPTIONS).arg(format!("--dbname={url}")).arg("--file").arg(&archive);
    for table in connection.rows(LEFT_OUT, &[])? {
        command.arg(format!("--exclude-table={}", table.text(0)?));
    }
    command.args(skip.iter().map(|name| format!("--exclude-table={name}")));
    command.args(skip.iter().filter(|name| !name.contains('.')).map(|name| format!("--exclude-schema={name}")));
    output(&mut command, major)?;
    let contents = output(program("pg_restore", major).arg("--list").arg(&archive), major)?;
    std::fs::write(&list, travelling(&contents, skip, &trusted)?)?;
    let options = ["--no-owner", "--no-tablespaces", "--file=-", "--use-list"];
    let dump = output(program("pg_restore", major).args(options).args([list, archive]), major)?;
    // These two lines are commands of psql.
    Ok(match dump.lines().take(10).find_map(|line| line.strip_prefix("\\restrict ")) {
        Some(key) => dump.replace(&format!("\\restrict {key}"), "").replace(&format!("\\unrestrict {key}"), ""),
        None => dump,
    })
}

/// Prefers the program of the server's version, since a later one may write syntax that the other sites lack.
fn program(name: &str, major: u32) -> Command {
    let packaged = [format!("/usr/lib/postgresql/{major}/bin/{name}"), format!("/usr/pgsql-{major}/bin/{name}")];
    Command::new(packaged.iter().map(String::as_str).find(|path| Path::new(path).exists()).unwrap_or(name))
}

fn output(command: &mut Command, major: u32) -> Result<String> {
    let failed = |why: &str| {
        Error::new(Kind::Invalid, format!("cannot dump the schema: {}", why.trim())).hint(format!(
            "This needs pg_dump and pg_restore {major} or later in PATH, and a role that may read all tables."
        ))
    };
    match command.output().map_err(|why| failed(&why.to_string()))? {
        output if output.status.success() => Ok(String::from_utf8_lossy(&output.stdout).into_owned()),
        output => Err(failed(&String::from_utf8_lossy(&output.stderr))),
    }
}

/// Returns the lines of an archive's contents whose objects travel. Each has three numbers, and then the kind, the
/// schema, the name and the owner, which may be empty.
fn travelling(contents: &str, skip: &[String], trusted: &[String]) -> Result<String> {
    let mut lines = String::new();
    for line in contents.lines().filter(|line| !line.starts_with(';')) {
        let entry = line.splitn(4, ' ').last().unwrap_or_default();
        let owned =
            trusted.iter().map(String::as_str).chain([""]).find_map(|role| entry.strip_suffix(role)?.strip_suffix(' '));
        let (object, owner) = owned.map(|object| (object, "")).or(entry.rsplit_once(' ')).unwrap_or_default();
        // A function's name is followed by its arguments.
        let name = object.split('(').next().unwrap_or_default();
        let is_skipped = skip.iter().any(|skipped| name.ends_with(&format!(" {}", skipped.replace('.', " "))));
        // These run nothing, and are passed over where their object is missing.
        let is_inert = ["ACL ", "DEFAULT ACL ", "COMMENT ", "SCHEMA "].iter().any(|kind| entry.starts_with(kind));
        if is_skipped || OF_SITE.iter().any(|kind| entry.starts_with(kind)) {
            continue;
        }
        if owned.is_none() && !is_inert {
            let message = format!("cannot send {object}, whose owner {owner} does not own the tracked tables");
            let hint = "It would get that owner's rights. Give it to that role, or leave it or its schema out by --schema-skip or --skip.";
            return Err(Error::new(Kind::Invalid, message).hint(hint));
        }
        lines.extend([line, "\n"]);
    }
    Ok(lines)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn passwords_skipped_objects_and_those_of_other_roles_do_not_travel() {
        let kept = "2; 3079 1 EXTENSION - citext \n3; 1259 2 TABLE public product the shop\n";
        let contents = format!(
            "; a comment\n{kept}4; 0 0 USER MAPPING - USER MAPPING shop SERVER far the shop\n\
             5; 1255 3 FUNCTION public g(integer, text) guest\n"
        );
        let trusted = ["the shop".to_owned()];
        assert_eq!(travelling(&contents, &["public.g".to_owned()], &trusted).unwrap(), kept);
        assert!(travelling(&contents, &[], &trusted).unwrap_err().to_string().contains("whose owner guest"));
    }
}
