//! Peers: configuration of those that this site connects to, and grants for those that connect to it.

use crate::catalog;
use crate::catalog::argument::text_array_arg;
use crate::catalog::query::Query;

use crate::catalog::Feature;
use crate::catalog::peers::states;
use crate::catalog::streams::ddl::quote_identifier;
use crate::error::{Error, Result, internal, state};
use crate::pg::spi::{self, Mode, Row, arg};
use gundb_core::sync::filter::Filter;
use gundb_replication::ConfiguredLink;
use pgrx::pg_sys::{self, Oid};

const NOW: Query = Query::owner(Mode::Read).as_of_now();
const WRITE: Query = Query::owner(Mode::Write);

/// A peer that this site connects to.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Peer {
    pub name: String,
    pub url: String,
    pub push: Vec<String>,
    pub pull: Vec<String>,
    /// True if events of any site are accepted from it.
    pub accepts_any: bool,
    /// Options as canonical text.
    pub options: String,
    pub is_paused: bool,
}

/// The rights of a role. Push and pull are seen from the site that connects.
pub use gundb_trust::rights::Rights as Grant;

const PEER: &str =
    "SELECT name, url, push, pull, accept = 'any', options::text, paused_since IS NOT NULL FROM gundb.peer";

fn peer(row: Row) -> Option<Peer> {
    Some(Peer {
        name: row.text(1)?,
        url: row.text(2)?,
        push: row.text_array(3)?,
        pull: row.text_array(4)?,
        accepts_any: row.bool(5)?,
        options: row.text(6)?,
        is_paused: row.bool(7)?,
    })
}

fn grant(row: Row, first: usize) -> Option<Grant> {
    Some(Grant { push: row.text_array(first)?, pull: row.text_array(first + 1)?, accepts_any: row.bool(first + 2)? })
}

/// Returns the peers that this site connects to, by name, as of now.
pub fn peers() -> Result<Vec<Peer>> {
    NOW.rows(&format!("{PEER} ORDER BY name"), &[], peer)
}

/// Returns the peers with their filters.
pub fn configured_links() -> Result<Vec<ConfiguredLink>> {
    let filter = |patterns: &[String]| Filter::parse(patterns).unwrap_or_default();
    let link = |peer: Peer| ConfiguredLink {
        is_peer: true,
        push: filter(&peer.push),
        pull: filter(&peer.pull),
        name: peer.name,
    };
    Ok(peers()?.into_iter().map(link).collect())
}

/// Returns a peer that this site connects to.
pub fn find_peer(name: &str) -> Result<Option<Peer>> {
    NOW.first(&format!("{PEER} WHERE name = $1"), &[arg::text(name)], peer)
}

/// Stores a new peer. Returns false if one of this name exists.
pub fn insert_peer(peer: &Peer) -> Result<bool> {
    let inserted = WRITE.count(
        "INSERT INTO gundb.peer (name, url, push, pull, accept, options) VALUES ($1, $2, $3, $4, $5, $6::jsonb)
         ON CONFLICT DO NOTHING",
        &arguments(peer),
    )?;
    Ok(inserted > 0)
}

/// Updates the configuration of a peer.
pub fn update_peer(peer: &Peer) -> Result<()> {
    WRITE.run(
        "UPDATE gundb.peer SET url = $2, push = $3, pull = $4, accept = $5, options = $6::jsonb WHERE name = $1",
        &arguments(peer),
    )
}

fn arguments(peer: &Peer) -> [spi::Arg; 6] {
    [
        arg::text(&peer.name),
        arg::text(&peer.url),
        text_array_arg(Some(&peer.push)),
        text_array_arg(Some(&peer.pull)),
        arg::text(if peer.accepts_any { "any" } else { "own" }),
        arg::text(&peer.options),
    ]
}

/// Deletes a peer with its password, status and buffered bundles.
pub fn delete_peer(name: &str) -> Result<()> {
    catalog::set_peer_secret(name, None)?;
    WRITE.run("DELETE FROM gundb.peer WHERE name = $1", &[arg::text(name)])?;
    WRITE.run("DELETE FROM gundb.inbox WHERE peer = $1", &[arg::text(name)])?;
    if Feature::Transfers.is_installed() {
        WRITE.run("DELETE FROM gundb.transfer WHERE peer = $1", &[arg::text(name)])?;
    }
    states::delete_states("s.name = $1 AND s.role = ''", &[arg::text(name)]).map(drop)
}

/// Pauses a peer, or resumes it if there is no reason.
pub fn set_paused(name: &str, reason: Option<&str>) -> Result<()> {
    WRITE.run(
        "UPDATE gundb.peer SET paused_since = CASE WHEN $2 IS NULL THEN NULL ELSE coalesce(paused_since, pg_catalog.now()) END,
                               paused_reason = $2
          WHERE name = $1",
        &[arg::text(name), arg::text_or_null(reason)],
    )
}

/// Records that this site has had peers, so copies of its events may exist elsewhere.
pub fn begin_peering() -> Result<()> {
    WRITE.run("INSERT INTO gundb.peering SELECT WHERE NOT EXISTS (SELECT FROM gundb.peering)", &[])
}

/// Returns whether this site has ever had a peer.
pub fn has_peered() -> Result<bool> {
    NOW.needs(Feature::Peers).exists("SELECT FROM gundb.peering LIMIT 1", &[])
}

/// Returns the grant of a role; None if sites may not connect as this role.
pub fn grant_of(role: Oid) -> Result<Option<Grant>> {
    let statement =
        "SELECT push, pull, accept = 'any' FROM gundb.peer_grant WHERE role = pg_catalog.pg_get_userbyid($1)";
    NOW.first(statement, &[arg::oid(role)], |row| grant(row, 1))
}

/// Returns all grants, by role.
pub fn grants() -> Result<Vec<(String, Grant)>> {
    let statement = "SELECT role::text, push, pull, accept = 'any' FROM gundb.peer_grant ORDER BY role";
    NOW.rows(statement, &[], |row| row.text(1).zip(grant(row, 2)))
}

/// Allows sites to connect as a role, and resumes those that were paused.
pub fn set_grant(role: &str, grant: &Grant) -> Result<()> {
    WRITE.run(
        "INSERT INTO gundb.peer_grant AS g (role, push, pull, accept) VALUES ($1::name, $2, $3, $4)
         ON CONFLICT (role) DO UPDATE SET push = excluded.push, pull = excluded.pull, accept = excluded.accept",
        &[
            arg::text(role),
            text_array_arg(Some(&grant.push)),
            text_array_arg(Some(&grant.pull)),
            arg::text(if grant.accepts_any { "any" } else { "own" }),
        ],
    )?;
    WRITE.run(
        "UPDATE gundb.peer_state SET offences = 0, offended = false, paused_since = NULL, paused_reason = NULL WHERE role = $1",
        &[arg::text(role)],
    )?;
    // A privilege on the function makes PostgreSQL refuse to drop the role.
    WRITE.run_once(&format!("GRANT {SESSION} TO {}", quote_identifier(role)))
}

/// Privilege that marks a role as in use. Everybody may call the session functions, which check the grant themselves.
const SESSION: &str = "EXECUTE ON FUNCTION gundb.session_hello(bytea)";

/// Revokes a role's grant. Returns whether there was one. The role may have been dropped.
pub fn delete_grant(role: &str) -> Result<bool> {
    states::delete_states("s.role = $1", &[arg::text(role)])?;
    end_grant(role)
}

/// Like [`delete_grant`], but keeps the status of the sites that connect as the role.
pub fn end_grant(role: &str) -> Result<bool> {
    if find_role(role)?.is_some() {
        let statement = format!("REVOKE {SESSION} FROM {}", quote_identifier(role));
        WRITE.run_once(&statement)?;
    }
    Ok(WRITE.count("DELETE FROM gundb.peer_grant WHERE role = $1::name", &[arg::text(role)])? > 0)
}

/// Returns the role of this name, if it exists.
pub fn find_role(name: &str) -> Result<Option<Oid>> {
    Query::caller(Mode::Read).value(
        "SELECT oid FROM pg_catalog.pg_roles WHERE rolname = $1",
        &[arg::text(name)],
        Row::oid,
    )
}

/// Returns the role of this name, or an error with a hint.
pub fn role_of(name: &str) -> Result<Oid> {
    if let Some(role) = find_role(name)? {
        return Ok(role);
    }
    let names =
        Query::caller(Mode::Read)
            .rows("SELECT rolname::text FROM pg_catalog.pg_roles ORDER BY 1", &[], |row| row.text(1))?;
    let error = Error::new(state::UNDEFINED_OBJECT, format!("role \"{name}\" does not exist"));
    Err(match gundb_core::suggest::similar(name, names.iter().map(String::as_str)) {
        Some(similar) => error.hint(format!("Did you mean \"{similar}\"?")),
        None => error.hint("Create it with CREATE ROLE ... LOGIN;"),
    }
    .into())
}

/// Returns the name of a role.
pub fn role_name(role: Oid) -> Result<String> {
    // SAFETY: a palloc'ed copy, or null where the role has gone.
    unsafe {
        let name = pg_sys::GetUserNameFromId(role, true);
        if name.is_null() {
            return Err(internal(format!("role {} is gone", role.to_u32())));
        }
        Ok(std::ffi::CStr::from_ptr(name).to_string_lossy().into_owned())
    }
}

/// Returns the excluded streams: those dropped or detached here, and those declared only by untrusted sites. A
/// stream whose table has been restored is not among them, unless that is the empty one in the place of an old stream.
pub fn left_streams() -> Result<Vec<String>> {
    let old =
        if Feature::OldStreams.is_installed() { "OR l.name IN (SELECT stream FROM gundb.old_stream)" } else { "" };
    let statement = &format!(
        "SELECT l.name FROM gundb.left_stream l
          WHERE NOT EXISTS (SELECT FROM gundb.stream_table t WHERE t.name = l.name) {old} ORDER BY l.name"
    );
    NOW.rows(statement, &[], |row| row.text(1))
}

/// Excludes a stream that was dropped or detached here.
pub fn leave_stream(name: &str) -> Result<()> {
    if !Feature::Peers.is_installed() {
        return Ok(());
    }
    let statement = "INSERT INTO gundb.left_stream (name) VALUES ($1) ON CONFLICT DO NOTHING";
    WRITE.run(statement, &[arg::text(name)])
}

/// Maximum excluded streams of untrusted definers, since each adds a pattern to this site's hello.
const STRANGE_STREAMS_MAX: i64 = 100;

/// Excludes unknown streams that an untrusted site has declared. Otherwise all its later events would wait for them.
/// Returns whether any were added.
pub fn exclude_streams_declared_by(site: &gundb_core::SiteId, names: &[String]) -> Result<bool> {
    // The table of definitions exists only after the first definition.
    let is_declared = if catalog::system_table()?.is_some() {
        &format!(
            "({} OR EXISTS (SELECT FROM gundb.definition d WHERE d.type = 'StreamDeclared' AND d.key = s.name AND {}))",
            catalog::streams::scope_names::names_scope("s.name"),
            catalog::names_trusted("d.site")
        )
    } else {
        "false"
    };
    let statement = format!(
        "INSERT INTO gundb.left_stream (name, declared_by)
         SELECT DISTINCT s.name, $2
           FROM unnest($1) AS s (name)
          WHERE NOT EXISTS (SELECT FROM gundb.stream_table t WHERE t.name = s.name)
            AND NOT EXISTS (SELECT FROM gundb.left_stream l WHERE l.name = s.name)
            AND NOT {is_declared}
            AND $2 NOT IN (SELECT r.site FROM gundb.own_run r)
          LIMIT greatest($3 - (SELECT count(*) FROM gundb.left_stream l WHERE l.declared_by IS NOT NULL), 0)
         ON CONFLICT DO NOTHING"
    );
    let max = arg::int8(STRANGE_STREAMS_MAX);
    Ok(WRITE.count(&statement, &[catalog::argument::text_array_arg(Some(names)), arg::uuid(site.0.as_bytes()), max])?
        > 0)
}

/// Accepts excluded streams again that a trusted definer has declared since. Returns whether there were any.
pub fn take_declared_streams() -> Result<bool> {
    if catalog::system_table()?.is_none() {
        return Ok(false);
    }
    let is_scope = catalog::streams::scope_names::names_scope("l.name");
    let is_of_definer = catalog::names_definer("d.site");
    let statement = &format!(
        "DELETE FROM gundb.left_stream l
          WHERE l.declared_by IS NOT NULL
            AND ({is_scope} OR EXISTS (SELECT FROM gundb.definition d WHERE d.type = 'StreamDeclared' AND d.key = l.name
                           AND {is_of_definer}))"
    );
    Ok(WRITE.count(statement, &[])? > 0)
}

/// Accepts a stream again that has a table here now. Returns whether it was excluded.
pub fn take_stream(name: &str) -> Result<bool> {
    if !Feature::Peers.is_installed() {
        return Ok(false);
    }
    WRITE.run("DELETE FROM gundb.adoption WHERE name = $1", &[arg::text(name)])?;
    Ok(WRITE.count("DELETE FROM gundb.left_stream WHERE name = $1", &[arg::text(name)])? > 0)
}
