//! Dumps the schema of a database with pg_dump, and publishes it for new sites.

use std::collections::BTreeSet;
use std::path::Path;
use std::process::Command;

use gundb_transport::postgres::Target;
use gundb_transport::postgres::url::Root;

use crate::error::{Error, Kind, Result};
use crate::site::postgres::connection::{Connection, Value};
use crate::site::postgres::left_out::LeftOut;

/// Kinds of objects that belong to one site, and for which pg_dump has no option.
const OF_SITE: [&str; 5] = ["SERVER ", "FOREIGN DATA WRAPPER ", "USER MAPPING ", "EVENT TRIGGER ", "ACL gundb "];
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
const STEP: &str = "SELECT coalesce(pg_catalog.max(step), 0)::text FROM gundb.schema_status WHERE is_local";

/// Publishes the schema without the objects of some names. Returns false if the last dump is the same.
pub fn publish(connection: &Connection, skip: &[String], warn: impl Fn(&str)) -> Result<bool> {
    loop {
        let step: String = connection.value(STEP, &[])?;
        let left_out = LeftOut::resolve(connection, skip)?;
        for name in &left_out.unknown {
            warn(&format!("cannot skip {name}: no object has that name"));
        }
        let dump = dump(connection, &left_out)?;
        let values = [Value::Text(&dump), Value::Text(&step)];
        let is_new = connection.value("SELECT gundb.publish_schema($1, $2::int)::text", &values);
        if is_new.is_ok() || connection.value::<String>(STEP, &[])? == step {
            return is_new;
        }
    }
}

fn dump(connection: &Connection, left_out: &LeftOut) -> Result<String> {
    let major: u32 =
        connection.value("SELECT (pg_catalog.current_setting('server_version_num')::int / 10000)::text", &[])?;
    let trusted = connection.rows(TRUSTED, &[])?.iter().map(|row| row.parsed(0)).collect::<Result<Vec<String>>>()?;
    let directory = tempfile::tempdir()?;
    let [archive, list] = ["archive", "list"].map(|name| directory.path().join(name));
    let mut command = program("pg_dump", major);
    command.args(OPTIONS).args(&left_out.options).arg("--file").arg(&archive);
    output(command.arg(format!("--dbname={}", connection_string(connection.target()))), major)?;
    let contents = output(program("pg_restore", major).args(["--list", "--verbose"]).arg(&archive), major)?;
    std::fs::write(&list, travelling(&contents, left_out, &trusted)?)?;
    let options = ["--no-owner", "--no-tablespaces", "--file=-", "--use-list"];
    let dump = output(program("pg_restore", major).args(options).args([list, archive]), major)?;
    let dump = without_grantors(&dump);
    // These two lines are commands of psql.
    Ok(match dump.lines().take(10).find_map(|line| line.strip_prefix("\\restrict ")) {
        Some(key) => dump.replace(&format!("\\restrict {key}"), "").replace(&format!("\\unrestrict {key}"), ""),
        None => dump,
    })
}

/// Returns libpq's connection string for a target with one host.
fn connection_string(target: &Target) -> String {
    let text = |path: &Path| path.display().to_string();
    let host = target.hosts.first();
    let root = target.tls.root.as_ref().map(|root| match root {
        Root::System => "system".to_owned(),
        Root::File(path) => text(path),
    });
    let parameters = [
        ("host", host.map(|host| host.name.clone())),
        ("hostaddr", host.and_then(|host| host.address).map(|address| address.to_string())),
        ("port", host.map(|host| host.port.to_string())),
        ("user", Some(target.user.clone())),
        ("dbname", Some(target.database.clone())),
        ("sslmode", Some(target.tls.mode.name().to_owned())),
        ("sslrootcert", root),
        ("sslcert", target.tls.certificate.as_deref().map(text)),
        ("sslkey", target.tls.key.as_deref().map(text)),
        ("passfile", target.passfile.as_deref().map(text)),
        ("connect_timeout", Some(target.connect_timeout.as_secs().to_string())),
    ];
    let escaped = |value: String| value.replace('\\', "\\\\").replace('\'', "\\'");
    parameters.into_iter().filter_map(|(name, value)| Some(format!("{name}='{}' ", escaped(value?)))).collect()
}

/// Makes the owner give the privileges that a grantee has granted on, since a new site loads the dump as the owner.
fn without_grantors(dump: &str) -> String {
    let mut is_in_grants = false;
    let is_kept = |line: &&str| {
        if line.starts_with("-- Name: ") {
            is_in_grants = line.contains("; Type: ACL; ");
        }
        !(is_in_grants && line.strip_prefix("RE").unwrap_or(line).starts_with("SET SESSION AUTHORIZATION"))
    };
    dump.split_inclusive('\n').filter(is_kept).collect()
}

/// Prefers the program of the server's version, since a later one may write syntax that the other sites lack.
fn program(name: &str, major: u32) -> Command {
    let packaged = [format!("/usr/lib/postgresql/{major}/bin/{name}"), format!("/usr/pgsql-{major}/bin/{name}")];
    let mut command =
        Command::new(packaged.iter().map(String::as_str).find(|path| Path::new(path).exists()).unwrap_or(name));
    // This program ignores libpq's variables, so they could lead pg_dump to another server.
    for (variable, _) in std::env::vars_os().filter(|(variable, _)| variable.as_encoded_bytes().starts_with(b"PG")) {
        command.env_remove(variable);
    }
    command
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

/// Returns the lines of an archive's contents whose objects travel. Each has the entry's number, the object's catalog
/// and OID, and then the kind, the schema, the name and the owner, which may be empty. A comment may follow with the
/// numbers of the entries that it depends on.
fn travelling(contents: &str, left_out: &LeftOut, trusted: &[String]) -> Result<String> {
    let mut lines = String::new();
    let mut skipped = BTreeSet::new();
    let mut rest = contents.lines().peekable();
    while let Some(line) = rest.next() {
        let [number, catalog, oid, entry] = line.splitn(4, ' ').collect::<Vec<_>>()[..] else { continue };
        if line.starts_with(';') {
            continue;
        }
        let dependencies = rest.peek().and_then(|next| next.strip_prefix(";\tdepends on:")).unwrap_or_default();
        // Grants, comments and attachments have no catalog, and go with their object.
        let is_skipped = left_out.objects.contains(&(catalog.to_owned(), oid.to_owned()))
            || catalog == "0" && dependencies.split(' ').any(|number| skipped.contains(number))
            || left_out.grants.iter().map(String::as_str).chain(OF_SITE).any(|kind| entry.starts_with(kind));
        if is_skipped {
            skipped.insert(number.trim_end_matches(';'));
            continue;
        }
        let owned =
            trusted.iter().map(String::as_str).chain([""]).find_map(|role| entry.strip_suffix(role)?.strip_suffix(' '));
        let (object, owner) = owned.map(|object| (object, "")).or(entry.rsplit_once(' ')).unwrap_or_default();
        // These run nothing, and are passed over where their object is missing.
        let is_inert = ["ACL ", "DEFAULT ACL ", "COMMENT ", "SCHEMA "].iter().any(|kind| entry.starts_with(kind));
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
             5; 1255 3 FUNCTION public g(integer, text) guest\n6; 0 0 ACL public FUNCTION g(integer, text) guest\n;\tdepends on: 5\n"
        );
        let trusted = ["the shop".to_owned()];
        let function = LeftOut { objects: [("1255".to_owned(), "3".to_owned())].into(), ..LeftOut::default() };
        assert_eq!(travelling(&contents, &function, &trusted).unwrap(), kept);
        let refusal = travelling(&contents, &LeftOut::default(), &trusted).unwrap_err();
        assert!(refusal.to_string().contains("whose owner guest"));
    }
}
