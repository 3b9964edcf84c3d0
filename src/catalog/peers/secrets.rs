//! Passwords of peers and the site's secret key, stored as options of one user mapping on a foreign server that belongs
//! to the extension.
//!
//! Publications and pg_dump do not include user mappings, but `pg_upgrade` copies them. The mapping is for PUBLIC, so
//! that REASSIGN OWNED and DROP OWNED do not remove it. `pg_read_all_data` can read the options, so they are encrypted
//! with the key in `gundb.storage_key`, which row security hides.
//!
//! Must hold: no secret is part of a statement's text or parameters, which event triggers, pg_stat_statements, pgaudit
//! and error contexts keep. So the mapping is changed through PostgreSQL's C functions instead of by SQL.
//!
//! Unsafe: those functions, and the text of the running statement.

use crate::catalog::Feature;
use crate::catalog::query::Query;
use crate::error::{Result, internal};
use crate::pg::boundary::try_pg;
use crate::pg::random;
use crate::pg::spi::{Mode, Row, arg, as_owner};
use core::ffi::{CStr, c_char, c_int};
use gundb_trust::stored;
use pgrx::pg_sys::{self, Oid};
use std::ffi::CString;

/// The foreign server whose user mapping holds the passwords.
const SERVER: &CStr = c"gundb_peers";

/// Name of the option with the site's keys. No peer has a name with a slash.
const SITE: &str = "site/keys";

/// Start of the names of options that are encrypted.
const ENCRYPTED: &str = "encrypted/";

// Unguarded bindings, so that `try_pg` receives the complete error.
unsafe extern "C-unwind" {
    fn CreateUserMapping(statement: *mut pg_sys::CreateUserMappingStmt) -> pg_sys::ObjectAddress;
    fn AlterUserMapping(statement: *mut pg_sys::AlterUserMappingStmt) -> pg_sys::ObjectAddress;
    fn RemoveUserMapping(statement: *mut pg_sys::DropUserMappingStmt) -> Oid;
    fn LockDatabaseObject(class: Oid, object: Oid, sub: u16, mode: pg_sys::LOCKMODE);
    fn CommandCounterIncrement();
    fn PreventCommandIfReadOnly(command: *const c_char);
    fn makeDefElemExtended(
        namespace: *mut c_char,
        name: *mut c_char,
        value: *mut pg_sys::Node,
        action: pg_sys::DefElemAction::Type,
        location: c_int,
    ) -> *mut pg_sys::DefElem;
    fn makeString(text: *mut c_char) -> *mut pg_sys::String;
    fn lappend(list: *mut pg_sys::List, element: *mut core::ffi::c_void) -> *mut pg_sys::List;
}

/// Returns the foreign server; None if the extension is older than 0.3.0 and keeps passwords in a table.
fn server() -> Option<Oid> {
    // SAFETY: a catalog lookup; with `missing_ok` a missing server raises no error.
    let server = unsafe { pg_sys::get_foreign_server_oid(SERVER.as_ptr(), true) };
    (server != Oid::INVALID).then_some(server)
}

/// Returns the name of the option that holds a peer's password. An option's name cannot contain "=".
fn option_of(peer: &str) -> String {
    peer.replace('%', "%25").replace('=', "%3D")
}

/// Returns the options of the mapping as PostgreSQL stores them, `name=value`; None if there is no mapping.
fn options(server: Oid) -> Result<Option<Vec<String>>> {
    let statement = "SELECT coalesce(umoptions, '{}') FROM pg_catalog.pg_user_mappings WHERE srvid = $1 AND umuser = 0";
    Query::owner(Mode::Read).as_of_now().value(statement, &[arg::oid(server)], Row::text_array)
}

fn find<'a>(options: &'a [String], name: &str) -> Option<&'a str> {
    options
        .iter()
        .filter_map(|option| option.split_once('='))
        .find_map(|(known, value)| (known == name).then_some(value))
}

/// Returns the password of a peer.
pub fn peer_secret(peer: &str) -> Result<Option<String>> {
    let Some(server) = server() else { return secret_in_table(peer) };
    let (name, options) = (option_of(peer), options(server)?.unwrap_or_default());
    match find(&options, &format!("{ENCRYPTED}{name}")) {
        Some(text) => Ok(storage_key()?.and_then(|key| stored::decrypt(&key, text))),
        None => Ok(find(&options, &name).map(str::to_owned)),
    }
}

/// Stores the password of a peer, or removes it.
pub fn set_peer_secret(peer: &str, secret: Option<&str>) -> Result<()> {
    let Some(server) = server() else { return set_secret_in_table(peer, secret) };
    // SAFETY: an error is caught.
    try_pg(|| unsafe { PreventCommandIfReadOnly(c"gundb.set_peer_secret()".as_ptr()) })?;
    // All passwords are in one row of the catalog, so concurrent changes by two sessions would fail.
    lock_secrets()?;
    store(server, &option_of(peer), secret)
}

/// Encrypts the secrets that a version before 0.4.0 has stored in clear.
pub fn encrypt_secrets() -> Result<()> {
    let Some(server) = server() else { return Ok(()) };
    lock_secrets()?;
    let options = options(server)?.unwrap_or_default();
    let mut clear =
        options.iter().filter(|option| !option.starts_with(ENCRYPTED)).filter_map(|one| one.split_once('='));
    clear.try_for_each(|(name, secret)| store(server, name, Some(secret)))
}

/// Stores a secret under the name of an option, or removes it. It is in clear until ALTER EXTENSION has made the table
/// for the key.
fn store(server: Oid, name: &str, secret: Option<&str>) -> Result<()> {
    if !Feature::StorageKey.is_installed() {
        return set_option(server, name, secret);
    }
    set_option(server, &format!("{ENCRYPTED}{name}"), secret.map(encrypt).transpose()?.as_deref())?;
    set_option(server, name, None)
}

fn encrypt(secret: &str) -> Result<String> {
    if storage_key()?.is_none() {
        // Three UUIDs have 366 bits from the server's source for keys.
        let statement = "INSERT INTO gundb.storage_key (key)
                         SELECT sha256(string_agg(uuid_send(gen_random_uuid()), '')) FROM generate_series(1, 3)";
        Query::owner(Mode::Write).run(statement, &[])?;
    }
    let salt = random::bytes()?;
    storage_key()?
        .and_then(|key| stored::encrypt(&key, salt, secret))
        .ok_or_else(|| internal("cannot encrypt a secret"))
}

fn storage_key() -> Result<Option<Vec<u8>>> {
    Query::owner(Mode::Read).as_of_now().value("SELECT key FROM gundb.storage_key", &[], Row::bytes)
}

fn set_option(server: Oid, name: &str, value: Option<&str>) -> Result<()> {
    let options = options(server)?;
    let before = options.as_deref().and_then(|options| find(options, name));
    let action = match (before, value) {
        _ if before == value => return Ok(()),
        (None, _) => pg_sys::DefElemAction::DEFELEM_ADD,
        (Some(_), Some(_)) => pg_sys::DefElemAction::DEFELEM_SET,
        (Some(_), None) => pg_sys::DefElemAction::DEFELEM_DROP,
    };
    as_owner(|| change_mapping(options.is_some(), name, value, action))
}

/// Waits for every other transaction that changes a secret, or a note about a key.
pub fn lock_secrets() -> Result<()> {
    let Some(server) = server() else { return Ok(()) };
    let mode = pg_sys::ShareUpdateExclusiveLock as pg_sys::LOCKMODE;
    // SAFETY: an error is caught.
    try_pg(|| unsafe { LockDatabaseObject(pg_sys::ForeignServerRelationId, server, 0, mode) })
}

pub fn site_secrets() -> Result<Option<String>> {
    peer_secret(SITE)
}

pub fn set_site_secrets(secrets: &str) -> Result<()> {
    set_peer_secret(SITE, Some(secrets))
}

/// Adds, sets or drops one option of the mapping, and creates the mapping if there is none.
fn change_mapping(exists: bool, name: &str, value: Option<&str>, action: pg_sys::DefElemAction::Type) -> Result<()> {
    let c_string = |text: &str| CString::new(text).map_err(|_| internal("a text with a NUL byte"));
    let (name, value) = (c_string(name)?, value.map(c_string).transpose()?);
    let (name, value) = (name.as_ptr().cast_mut(), value.as_ref().map(|value| value.as_ptr().cast_mut()));
    let server = SERVER.as_ptr().cast_mut();
    let mut user = pg_sys::RoleSpec {
        type_: pg_sys::NodeTag::T_RoleSpec,
        roletype: pg_sys::RoleSpecType::ROLESPEC_PUBLIC,
        ..Default::default()
    };
    let user = &raw mut user;
    // SAFETY: nodes like those from the parser; PostgreSQL copies what it keeps. The Rust values outlive the closure,
    // which does not modify them.
    try_pg(|| unsafe {
        let value = value.map_or(core::ptr::null_mut(), |value| makeString(value).cast());
        let element = makeDefElemExtended(core::ptr::null_mut(), name, value, action, -1);
        let options = lappend(core::ptr::null_mut(), element.cast());
        if exists {
            let type_ = pg_sys::NodeTag::T_AlterUserMappingStmt;
            AlterUserMapping(&mut pg_sys::AlterUserMappingStmt { type_, user, servername: server, options });
        } else {
            let type_ = pg_sys::NodeTag::T_CreateUserMappingStmt;
            let if_not_exists = false;
            CreateUserMapping(&mut pg_sys::CreateUserMappingStmt {
                type_,
                user,
                servername: server,
                if_not_exists,
                options,
            });
        }
        CommandCounterIncrement();
    })
}

/// Removes the passwords of all peers. Otherwise DROP EXTENSION would fail, because the user mapping depends on the
/// server.
pub fn delete_peer_secrets() -> Result<()> {
    let Some(server) = server() else { return Ok(()) };
    if options(server)?.is_none() {
        return Ok(());
    }
    let mut user = pg_sys::RoleSpec {
        type_: pg_sys::NodeTag::T_RoleSpec,
        roletype: pg_sys::RoleSpecType::ROLESPEC_PUBLIC,
        ..Default::default()
    };
    let user = &raw mut user;
    let (type_, servername) = (pg_sys::NodeTag::T_DropUserMappingStmt, SERVER.as_ptr().cast_mut());
    // SAFETY: as above.
    as_owner(|| {
        try_pg(|| unsafe {
            RemoveUserMapping(&mut pg_sys::DropUserMappingStmt { type_, user, servername, missing_ok: true });
            CommandCounterIncrement();
        })
    })
}

/// Replaces the text of the running statement, which contains a secret, wherever PostgreSQL would show or log it
/// later: in `pg_stat_activity`, which keeps the last statement of an idle session, in `current_query()`, and in the
/// STATEMENT line of an error.
pub fn conceal_statement(shown: &'static CStr) {
    // SAFETY: the text lives as long as the process. PostgreSQL resets both pointers for the next statement and frees
    // neither.
    unsafe {
        // ALTER EXTENSION UPDATE moves passwords without having any in its text.
        if pg_sys::creating_extension {
            return;
        }
        pg_sys::debug_query_string = shown.as_ptr();
        pg_sys::pgstat_report_activity(pg_sys::BackendState::STATE_RUNNING, shown.as_ptr());
    }
}

// --------------------------------------------------------------------------------------------------------------------
// The table of versions before 0.3.0, used until ALTER EXTENSION gundb UPDATE moves the passwords.
// --------------------------------------------------------------------------------------------------------------------

fn secret_in_table(peer: &str) -> Result<Option<String>> {
    let statement = "SELECT secret FROM gundb.peer_secret WHERE name = $1";
    Query::owner(Mode::Read).as_of_now().value(statement, &[arg::text(peer)], Row::text)
}

fn set_secret_in_table(peer: &str, secret: Option<&str>) -> Result<()> {
    Query::owner(Mode::Write).run("DELETE FROM gundb.peer_secret WHERE name = $1", &[arg::text(peer)])?;
    if secret.is_some() {
        let args = [arg::text(peer), arg::text_or_null(secret)];
        Query::owner(Mode::Write).run("INSERT INTO gundb.peer_secret (name, secret) VALUES ($1, $2)", &args)?;
    }
    Ok(())
}
