//! Changes of a site, each as SQL and as a command.
//!
//! Invariant: a database runs exactly the text that was shown, in which every name and value is quoted. An edge store
//! does what the command that was shown does.

use std::path::Path;

use gundb_core::quantity;
use uuid::Uuid;

use crate::error::{Error, Kind, Result};
use crate::peers::invite::{InviteOptions, invite};
use crate::peers::{nudge, peer};
use crate::site::Site;
use crate::site::postgres::connection::{Connection, quoted};
use crate::site::trust::Trust;
use crate::store::{Edge, New};
use crate::web::source::Source;
use crate::web::text::turns;

pub enum Statement {
    Try(String),
    Pause {
        peer: String,
        is_paused: bool,
    },
    Retry,
    Accept,
    Declare(String),
    Revert {
        stream: String,
        id: Uuid,
    },
    Append(New),
    /// Changes a column of a tracked table from the first value to the second.
    Update {
        table: String,
        key: Vec<(String, String)>,
        column: String,
        values: [Option<String>; 2],
        actor: String,
    },
    /// Accepts a row of a tracked table as it is.
    Close {
        table: String,
        key: String,
        actor: String,
    },
    Invite(InviteOptions),
    Revoke {
        site: String,
        undo: bool,
    },
}

/// Result of a statement.
#[derive(Debug, Default)]
pub struct Outcome {
    /// Sentences for the person, such as warnings.
    pub notes: Vec<String>,
    /// The code of an invitation.
    pub code: Option<String>,
}

/// Quotes a text for SQL, whatever `standard_conforming_strings` is. Invisible characters become escapes.
fn literal(text: &str) -> String {
    let escaped = text.chars().map(|c| match c {
        '\'' => "''".to_owned(),
        '\\' => "\\\\".to_owned(),
        c if c.is_control() || turns(c) => format!("\\u{:04x}", u32::from(c)),
        c => c.to_string(),
    });
    let escaped: String = escaped.collect();
    format!("{}'{escaped}'", if escaped.contains('\\') { "E" } else { "" })
}

/// Returns the value of `gundb.context` that names a person, as a literal.
fn context(actor: &str) -> String {
    literal(&serde_json::json!({ "actor": actor }).to_string())
}

/// Quotes a text for a shell, if necessary.
fn word(text: &str) -> String {
    let is_plain = !text.is_empty() && text.chars().all(|c| c.is_ascii_alphanumeric() || "-_./:".contains(c));
    if is_plain { text.to_owned() } else { format!("'{}'", text.replace('\'', "'\\''")) }
}

/// Returns the arguments that have values, each as `form` writes its name and value.
fn given<const N: usize>(all: [(&str, Option<String>); N], form: impl Fn(&str, String) -> String) -> String {
    all.into_iter().filter_map(|(name, value)| Some(form(name, value?))).collect()
}

impl Statement {
    /// Returns the text that people are shown.
    pub fn text(&self, source: &Source) -> String {
        if matches!(source, Source::Database { .. }) { self.sql() } else { self.command() }
    }

    pub fn sql(&self) -> String {
        let named = |name: &str, value| format!(", {name} => {value}");
        match self {
            Statement::Try(peer) => format!("SELECT gundb.sync_now({}, '4 s');", literal(peer)),
            Statement::Pause { peer, is_paused: true } => format!("SELECT gundb.pause_peer({});", literal(peer)),
            Statement::Pause { peer, is_paused: false } => format!("SELECT gundb.resume_peer({});", literal(peer)),
            Statement::Retry => "SELECT gundb.retry_pending();".to_owned(),
            Statement::Accept => "SELECT gundb.accept_pending();".to_owned(),
            Statement::Declare(stream) => format!("SELECT gundb.create_stream({});", literal(stream)),
            Statement::Revert { stream, id } => {
                format!("SELECT gundb.revert({}, '{{{id}}}'::uuid[]);", literal(stream))
            }
            Statement::Append(New { stream, kind, key, data, meta, expected_version, .. }) => {
                let [stream, kind, data] = [stream, kind, data].map(|text| literal(text));
                let [key, meta] = [key, meta].map(|text| text.as_deref().map(literal));
                let version = expected_version.map(|version| version.to_string());
                let rest = given([("key", key), ("meta", meta), ("expected_version", version)], named);
                format!("SELECT gundb.append({stream}, {kind}, {data}{rest});")
            }
            Statement::Update { table, key, column, values, actor } => {
                let context = context(actor);
                let [old, new] =
                    values.each_ref().map(|value| value.as_deref().map_or_else(|| "NULL".to_owned(), literal));
                let key = key.iter().map(|(column, value)| format!("{} = {}", quoted(column), literal(value)));
                let (column, key) = (quoted(column), key.collect::<Vec<_>>().join(" AND "));
                format!(
                    "BEGIN;\nSET LOCAL gundb.context = {context};\nUPDATE {table} SET {column} = {new}\n \
                     WHERE {key} AND {column} IS NOT DISTINCT FROM {old} RETURNING true;\nCOMMIT;"
                )
            }
            Statement::Close { table, key, actor } => {
                let [context, table, key] = [context(actor), literal(table), literal(key)];
                format!(
                    "BEGIN; SET LOCAL gundb.context = {context}; SELECT gundb.close_conflicts({table}, {key}); COMMIT;"
                )
            }
            Statement::Invite(InviteOptions { name, address, push, pull, valid, .. }) => {
                let array = |all: &Vec<String>| all.iter().map(|one| literal(one)).collect::<Vec<_>>().join(", ");
                let [push, pull] = [push, pull].map(|all| all.as_ref().map(|all| format!("ARRAY[{}]", array(all))));
                let valid = valid.map(|valid| format!("'{} days'", valid.as_secs() / 86_400));
                let address = address.as_deref().map(literal);
                let rest = given([("address", address), ("push", push), ("pull", pull), ("valid", valid)], named);
                format!("SELECT gundb.invite({}{rest});", literal(name))
            }
            Statement::Revoke { site, undo: false } => format!("SELECT gundb.revoke_site({});", literal(site)),
            Statement::Revoke { site, undo: true } => {
                format!("SELECT gundb.revoke_site({}, undo => true);", literal(site))
            }
        }
    }

    fn command(&self) -> String {
        let option = |name: &str, value: String| format!(" --{name} {}", word(&value));
        match self {
            Statement::Try(peer) => format!("gundb peer try {}", word(peer)),
            Statement::Pause { peer, is_paused: true } => format!("gundb peer pause {}", word(peer)),
            Statement::Pause { peer, is_paused: false } => format!("gundb peer resume {}", word(peer)),
            Statement::Retry => "gundb pending --retry".to_owned(),
            Statement::Accept => "gundb pending --accept".to_owned(),
            Statement::Declare(stream) => format!("gundb stream create {}", word(stream)),
            Statement::Revert { stream, id } => format!("gundb revert {} {id}", word(stream)),
            Statement::Append(New { stream, kind, key, data, meta, expected_version, .. }) => {
                let (data, version) = (Some(data.clone()), expected_version.map(|version| version.to_string()));
                let all = [("key", key.clone()), ("data", data), ("meta", meta.clone()), ("expected-version", version)];
                format!("gundb append {} {}{}", word(stream), word(kind), given(all, option))
            }
            // Only databases have tracked tables.
            Statement::Update { .. } | Statement::Close { .. } => self.sql(),
            Statement::Invite(InviteOptions { name, address, push, pull, valid, .. }) => {
                let [push, pull] = [push, pull].map(|all| all.as_ref().map(|all| all.join(",")));
                let valid = valid.map(|valid| format!("{}d", valid.as_secs() / 86_400));
                let all = [("address", address.clone()), ("push", push), ("pull", pull), ("valid", valid)];
                format!("gundb invite {}{}", word(name), given(all, option))
            }
            Statement::Revoke { site, undo } => {
                format!("gundb revoke {}{}", word(site), if *undo { " --undo" } else { "" })
            }
        }
    }

    pub fn run(&self, source: &Source) -> Result<Outcome> {
        match source {
            Source::Database { url, role } => self.at_database(&Connection::dial(url, role.as_deref())?),
            Source::Open { edge, directory, configuration } => self.at_edge(edge, directory, configuration),
            Source::Store { directory, options } => {
                let needs_writer = !matches!(self, Statement::Try(_) | Statement::Pause { .. } | Statement::Invite(_));
                let edge = match Edge::open(directory, *options) {
                    Err(error) if error.kind == Kind::Busy && !needs_writer => Edge::open_to_read(directory, *options)?,
                    opened => opened?,
                };
                let outcome = self.at_edge(&edge, directory, &directory.join(crate::peers::config::FILE_NAME))?;
                edge.close().map(|()| outcome)
            }
        }
    }

    fn at_database(&self, connection: &Connection) -> Result<Outcome> {
        connection.run("SET statement_timeout = '30s'; SET lock_timeout = '5s'")?;
        let value = connection.script(&self.sql())?;
        let mut outcome = Outcome { notes: connection.warnings(), code: None };
        match (self, value) {
            (Statement::Try(_), Some(synced)) if synced != "t" => {
                let error = Error::new(Kind::Differs, "not everything was exchanged");
                return Err(Error { hint: outcome.notes.pop(), ..error });
            }
            (Statement::Retry | Statement::Accept, Some(count)) => {
                outcome.notes.push(applied(count.parse().unwrap_or(0)))
            }
            (Statement::Update { .. }, None) => {
                return Err(Error::new(Kind::Conflict, "the row has changed").hint("Nothing was written."));
            }
            (Statement::Invite(wish), code) => {
                let prepared = wish.address.as_deref().map(peer::prepare_here).transpose();
                outcome.notes.extend(prepared.err().map(|why| why.to_string()));
                outcome.code = code;
            }
            _ => {}
        }
        Ok(outcome)
    }

    fn at_edge(&self, edge: &Edge, directory: &Path, configuration: &Path) -> Result<Outcome> {
        let mut outcome = Outcome::default();
        match self {
            Statement::Try(peer) => {
                nudge::leave(directory, configuration, peer)?;
                outcome.notes.push("The daemon tries it within two seconds.".to_owned());
            }
            Statement::Pause { peer, is_paused } => peer::pause(configuration, peer, *is_paused)?,
            Statement::Retry | Statement::Accept => {
                outcome.notes.push(applied(Site::retry_pending(edge, matches!(self, Statement::Accept))?));
            }
            Statement::Declare(stream) => drop(edge.create_stream(stream, false)?),
            Statement::Revert { stream, id } => drop(edge.revert(stream, &[*id])?),
            Statement::Append(new) => outcome.notes = edge.views_not_updated(&edge.append(vec![new.clone()], None)?)?,
            Statement::Update { .. } | Statement::Close { .. } => {
                return Err(Error::new(Kind::Invalid, "an edge node has no tracked tables"));
            }
            Statement::Invite(wish) => outcome.code = Some(invite(edge, configuration, wish)?),
            Statement::Revoke { site, undo } => edge.revoke_site(site, *undo)?,
        }
        Ok(outcome)
    }
}

fn applied(count: u64) -> String {
    format!("{} taken.", quantity(count, "waiting item"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_cannot_end_their_quotes() {
        let statement = Statement::Declare("a'); DROP TABLE t; --\\".to_owned());
        assert_eq!(statement.sql(), "SELECT gundb.create_stream(E'a''); DROP TABLE t; --\\\\');");
        assert_eq!(literal("a\tb\u{202e}"), "E'a\\u0009b\\u202e'");
        assert_eq!(statement.command(), "gundb stream create 'a'\\''); DROP TABLE t; --\\'");
    }
}
