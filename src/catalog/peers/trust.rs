//! Notes about the keys of sites, invitations, and the roles that invitations make.
//!
//! Unsafe: a lookup without a statement, since each delivery reads a note.

use crate::catalog::query::Query;
use crate::catalog::{self, Feature, has_peered, lookup, quote_identifier, quote_literal, site_if_any, text_array_arg};
use crate::error::{Result, internal};
use crate::pg::spi::{self, Mode, Row, arg};
use crate::pg::{datum, jsonb, scan};
use gundb_core::Clock;
use gundb_core::json::Printer;
use gundb_trust::{Fingerprint, Invitation, Terms, lost};
use pgrx::pg_sys::{self, Datum};

pub fn trust_note(name: &str) -> Result<Option<String>> {
    let mut printer = None;
    // SAFETY: the columns of the table and its index.
    spi::with_latest_snapshot(|| unsafe {
        let is_named = vec![scan::equals_text(datum::varlena(name.as_bytes()))];
        lookup::each(("trust_note", "trust_note_pkey"), is_named, |[_, note]| {
            let note = note.map(|note| Datum::from(pg_sys::pg_detoast_datum(note.cast_mut_ptr())));
            let bytes = note.map_or(&[][..], |note| datum::bytes_of(note));
            let printer = printer.insert(Printer::reusing(String::with_capacity(bytes.len()), usize::MAX));
            jsonb::print(bytes, printer).map_err(|_| internal("gundb.trust_note holds a damaged row"))
        })
    })?;
    Ok(printer.map(Printer::finish))
}

pub fn trust_notes(prefix: &str) -> Result<Vec<String>> {
    let statement = "SELECT note::text FROM gundb.trust_note WHERE pg_catalog.starts_with(name, $1)";
    Query::owner(Mode::Read).as_of_now().rows(statement, &[arg::text(prefix)], |row| row.text(1))
}

/// Stores a note, or removes it.
pub fn set_trust_note(name: &str, note: Option<&str>) -> Result<()> {
    let upsert =
        "INSERT INTO gundb.trust_note VALUES ($1, $2::jsonb) ON CONFLICT (name) DO UPDATE SET note = excluded.note";
    match note {
        Some(note) => Query::owner(Mode::Write).run(upsert, &[arg::text(name), arg::text(note)]),
        None => Query::owner(Mode::Write).run("DELETE FROM gundb.trust_note WHERE name = $1", &[arg::text(name)]),
    }
}

/// Notes that this site removes these events on purpose, so that its own among them never count as lost.
pub fn note_removal(events: &Clock) -> Result<()> {
    if !Feature::Keys.is_installed() || !has_peered()? {
        return Ok(());
    }
    let note = site_if_any()?.and_then(|own| lost::given_up_note(own, events));
    note.map_or(Ok(()), |(name, note)| set_trust_note(&name, Some(&note)))
}

pub fn invitation(fingerprint: Fingerprint) -> Result<Option<Invitation>> {
    find_invitation("fingerprint", &fingerprint.to_string())
}

pub fn invitation_for(name: &str) -> Result<Option<Invitation>> {
    find_invitation("name", name)
}

/// Returns the names of the valid codes for a line. That of a courier has a peer.
pub fn invited_by_line() -> Result<Vec<String>> {
    let statement = "SELECT name FROM gundb.invitation i WHERE expires > pg_catalog.now()
                        AND NOT EXISTS (SELECT FROM gundb.peer p WHERE p.name = i.name) ORDER BY 1";
    Query::owner(Mode::Read).as_of_now().rows(statement, &[], |row| row.text(1))
}

fn find_invitation(column: &str, value: &str) -> Result<Option<Invitation>> {
    let statement = &format!(
        "SELECT key, name, push, pull, accept = 'any', (pg_catalog.date_part('epoch', expires) * 1000)::bigint,
                            role::text
                       FROM gundb.invitation WHERE {column} = $1"
    );
    let of_row = |row: Row| {
        let (push, pull) = (row.text_array(3)?, row.text_array(4)?);
        let terms = Terms { name: row.text(2)?, push, pull, accepts_any: row.bool(5)? };
        let expires_ms = u64::try_from(row.int8(6)?).unwrap_or(0);
        Some(Invitation { key: row.text(1)?.parse().ok()?, terms, expires_ms, role: row.text(7) })
    };
    Query::owner(Mode::Read).as_of_now().first(statement, &[arg::text(value)], of_row)
}

/// Stores an invitation in place of an earlier one for its name.
pub fn put_invitation(Invitation { key, terms, expires_ms, role }: &Invitation) -> Result<()> {
    Query::owner(Mode::Write).run("DELETE FROM gundb.invitation WHERE name = $1", &[arg::text(&terms.name)])?;
    let arguments = [
        arg::text(&terms.name),
        arg::text(&key.to_string()),
        arg::text(&key.fingerprint().to_string()),
        text_array_arg(Some(&terms.push)),
        text_array_arg(Some(&terms.pull)),
        arg::text(if terms.accepts_any { "any" } else { "own" }),
        arg::int8(i64::try_from(*expires_ms).unwrap_or(i64::MAX)),
        arg::text_or_null(role.as_deref()),
    ];
    let statement = "INSERT INTO gundb.invitation
                     VALUES ($1, $2, $3, $4, $5, $6, pg_catalog.to_timestamp($7 / 1000.0), $8::name)";
    Query::owner(Mode::Write).run(statement, &arguments)
}

/// Returns true if this site has ever invited another, so that a site without a grant may be let in by its key.
pub fn has_invited() -> Result<bool> {
    let statement = "SELECT FROM gundb.invitation
                      UNION ALL SELECT FROM gundb.trust_note WHERE note->'terms' <> 'null' LIMIT 1";
    Ok(Feature::Keys.is_installed() && Query::owner(Mode::Read).as_of_now().exists(statement, &[])?)
}

/// Creates the role for an invitation, as the caller, or renews the one that an earlier invitation has made. Returns
/// false if a role of this name exists for another purpose.
pub fn create_invited_role(role: &str, verifier: &str, device: &str) -> Result<bool> {
    let purpose = "Made by gundb.invite for database ' || pg_catalog.current_database() || '";
    let statement = format!(
        "SELECT '{purpose}', (SELECT coalesce(pg_catalog.shobj_description(oid, 'pg_authid'), '') FROM pg_catalog.pg_roles
                               WHERE rolname = $1),
                (SELECT pg_catalog.to_json(expires) #>> '{{}}' FROM gundb.invitation WHERE name = $2)"
    );
    let texts = |row: Row| Some([1, 2, 3].map(|column| row.text(column)));
    let found = Query::owner(Mode::Read).as_of_now().first(&statement, &[arg::text(role), arg::text(device)], texts)?;
    let [purpose, present, expires] = found.unwrap_or_default();
    if present.is_some() && present != purpose {
        return Ok(false);
    }
    let (verb, role) = (if present.is_some() { "ALTER" } else { "CREATE" }, quote_identifier(role));
    let [verifier, purpose, expires] =
        [Some(verifier), purpose.as_deref(), expires.as_deref()].map(Option::unwrap_or_default).map(quote_literal);
    Query::caller(Mode::Write).run_all_once([
        format!("{verb} ROLE {role} LOGIN PASSWORD {verifier} VALID UNTIL {expires}"),
        format!("COMMENT ON ROLE {role} IS {purpose}"),
    ])?;
    Ok(true)
}

/// Gives the role of an invited device its own password, for an unlimited time.
pub fn set_invited_password(role: &str, verifier: &str) -> Result<()> {
    alter_role(role, &format!("PASSWORD {} VALID UNTIL 'infinity'", quote_literal(verifier)))
}

pub fn set_login(role: &str, is_allowed: bool) -> Result<()> {
    alter_role(role, if is_allowed { "LOGIN" } else { "NOLOGIN" })
}

fn alter_role(role: &str, how: &str) -> Result<()> {
    if catalog::find_role(role)?.is_none() {
        return Ok(());
    }
    let statement = format!("ALTER ROLE {} {how}", quote_identifier(role));
    Query::owner(Mode::Write).run_once(&statement)
}

/// Returns the name of this database if no line of pg_hba.conf seems to let a role in from other machines.
pub fn missing_hba_line(role: &str) -> Result<Option<String>> {
    let statement = "SELECT pg_catalog.current_database()::text WHERE NOT EXISTS (
        SELECT FROM pg_catalog.pg_hba_file_rules h
         WHERE h.type LIKE 'host%' AND h.auth_method <> 'reject' AND h.address NOT IN ('127.0.0.1', '::1', 'localhost')
           AND h.database && ARRAY['all', pg_catalog.current_database()::text]
           AND EXISTS (SELECT FROM pg_catalog.unnest(h.user_name) u WHERE u IN ('all', $1) OR u ~ '^[+/]'))";
    Ok(Query::owner(Mode::Read).as_of_now().rows(statement, &[arg::text(role)], |row| row.text(1))?.pop())
}

/// Returns true if the caller may serve peers, as `gundb.grant_daemon` allows.
pub fn may_serve_peers() -> Result<bool> {
    let statement = "SELECT pg_catalog.has_function_privilege('gundb.session_greet(text)', 'EXECUTE')";
    Query::caller(Mode::Read).is_true(statement, &[])
}
