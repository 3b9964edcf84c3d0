//! Changes of a site, each as SQL and as a command.
//!
//! Invariant: every name and value in a text is quoted.

use std::collections::BTreeMap;
use std::time::Duration;

use gundb_core::forget::Decision;
use uuid::Uuid;

use crate::peers::invite::InviteOptions;
use crate::site::postgres::connection::quoted;
use crate::store::New;
use crate::web::source::Source;
use crate::web::text::turns;

pub enum Statement {
    Try(String),
    Pause {
        peer: String,
        is_paused: bool,
    },
    Expect {
        site: String,
        within: Option<Duration>,
    },
    Retry,
    Accept,
    Declare(String),
    Revert {
        stream: String,
        id: Uuid,
    },
    /// Reverts events of several streams in one transaction, in this order.
    RevertAll(Vec<(String, Vec<Uuid>)>),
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
    SelfCheck,
    Mend {
        table: String,
        by_events: bool,
    },
    Unpark {
        consumer: String,
        id: Option<Uuid>,
        discard: bool,
    },
    /// Forgets a key: at a database all that it reaches from these streams or from all, at an edge node in one stream.
    Forget {
        key: String,
        streams: Vec<String>,
        /// Paths that stay, by stream.
        keep: BTreeMap<String, Vec<String>>,
    },
    Decide(Uuid, Decision),
    Restore(Uuid),
    /// Makes a code, and revokes the site with this UUID.
    Invite(InviteOptions, Option<String>),
    Revoke {
        site: String,
        undo: bool,
    },
    Scope {
        name: String,
        scope: String,
        withdraw: bool,
    },
    Retire(String),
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

fn array(texts: &[String]) -> String {
    format!("ARRAY[{}]", texts.iter().map(|text| literal(text)).collect::<Vec<_>>().join(", "))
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
        if source.is_database() { self.sql() } else { self.command() }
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
            Statement::RevertAll(parts) => {
                let call = |(stream, ids): &(String, Vec<Uuid>)| {
                    let ids = Vec::from_iter(ids.iter().map(Uuid::to_string)).join(",");
                    format!("SELECT gundb.revert({}, '{{{ids}}}'::uuid[]);\n", literal(stream))
                };
                format!("BEGIN;\n{}COMMIT;", parts.iter().map(call).collect::<String>())
            }
            Statement::Append(New { stream, kind, key, data, meta, expected_version, .. }) => {
                let [stream, kind, data] = [stream, kind, data].map(|text| literal(text));
                let [key, meta] = [key, meta].map(|text| text.as_deref().map(literal));
                let version = expected_version.map(|version| version.to_string());
                let rest = given([("key", key), ("meta", meta), ("expected_version", version)], named);
                format!("SELECT gundb.append({stream}, {kind}, {data}{rest});")
            }
            Statement::Update { table, key, column, values, actor } => {
                // Settling is allowed away from a row's home. Releases before 0.5.0 lack the setting.
                const AWAY: &str = "DO $$ BEGIN PERFORM set_config(name, 'on', true) FROM pg_settings WHERE name = 'gundb.away'; END $$;";
                let context = context(actor);
                let [old, new] =
                    values.each_ref().map(|value| value.as_deref().map_or_else(|| "NULL".to_owned(), literal));
                let key = key.iter().map(|(column, value)| format!("{} = {}", quoted(column), literal(value)));
                let (column, key) = (quoted(column), key.collect::<Vec<_>>().join(" AND "));
                format!(
                    "BEGIN;\nSET LOCAL gundb.context = {context};\n{AWAY}\nUPDATE {table} SET {column} = {new}\n \
                     WHERE {key} AND {column} IS NOT DISTINCT FROM {old} RETURNING true;\nCOMMIT;"
                )
            }
            Statement::Close { table, key, actor } => {
                let [context, table, key] = [context(actor), literal(table), literal(key)];
                format!(
                    "BEGIN; SET LOCAL gundb.context = {context}; SELECT gundb.close_conflicts({table}, {key}); COMMIT;"
                )
            }
            Statement::Expect { site, within } => {
                let within = within.map_or_else(|| "NULL".to_owned(), |within| format!("'{} s'", within.as_secs()));
                format!("SELECT gundb.expect_contact({}, {within});", literal(site))
            }
            Statement::SelfCheck => "SELECT count(*) FROM gundb.self_check();".to_owned(),
            Statement::Mend { table, by_events } => {
                format!("SELECT gundb.mend({}{});", literal(table), if *by_events { ", theirs => true" } else { "" })
            }
            Statement::Unpark { consumer, id, discard } => {
                let all = [("id", id.map(|id| format!("'{id}'"))), ("discard", discard.then(|| "true".to_owned()))];
                format!("SELECT gundb.unpark({}{});", literal(consumer), given(all, named))
            }
            Statement::Forget { key, streams, keep } => {
                let streams = (!streams.is_empty()).then(|| array(streams));
                let keep = (!keep.is_empty()).then(|| literal(&serde_json::json!(keep).to_string()));
                let rest = given([("streams", streams), ("keep", keep)], named);
                format!("SELECT id FROM gundb.forget_all({}{rest});", literal(key))
            }
            Statement::Decide(id, Decision::Stop) => format!("SELECT gundb.stop_forgetting('{id}');"),
            Statement::Decide(id, Decision::Approve) => format!("SELECT gundb.approve_forgetting('{id}');"),
            Statement::Restore(id) => format!("SELECT gundb.restore_forgotten('{id}');"),
            Statement::Invite(InviteOptions { name, address, push, pull, valid, .. }, replaced) => {
                let [push, pull] = [push, pull].map(|all| all.as_deref().map(array));
                let valid = valid.map(|valid| format!("'{} days'", valid.as_secs() / 86_400));
                let address = address.as_deref().map(literal);
                let rest = given([("address", address), ("push", push), ("pull", pull), ("valid", valid)], named);
                let invite = format!("SELECT gundb.invite({}{rest});", literal(name));
                match replaced {
                    Some(site) => {
                        format!("BEGIN;\nSELECT FROM gundb.revoke_site({});\n{invite}\nCOMMIT;", literal(site))
                    }
                    None => invite,
                }
            }
            Statement::Scope { name, scope, withdraw } => {
                let way = if *withdraw { ", withdraw => true" } else { "" };
                format!("SELECT gundb.grant_scope({}, {}{way});", literal(name), literal(scope))
            }
            Statement::Retire(site) => format!("SELECT gundb.retire_site({});", literal(site)),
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
            // Only databases have tracked tables and parked events.
            Statement::Update { .. } | Statement::Close { .. } | Statement::Unpark { .. } | Statement::RevertAll(_) => {
                self.sql()
            }
            Statement::Expect { site, within } => {
                let within = within.map(|within| format!(" {}s", within.as_secs()));
                format!("gundb peer expect {}{}", word(site), within.unwrap_or_default())
            }
            Statement::SelfCheck => "gundb self-check".to_owned(),
            Statement::Mend { table, .. } => format!("gundb view rebuild {}", word(table)),
            Statement::Forget { key, streams, keep } => {
                let all = [("key", Some(key.clone())), ("keep", keep.values().next().map(|paths| paths.join(",")))];
                format!("gundb forget {}{}", word(&streams.concat()), given(all, option))
            }
            Statement::Decide(id, Decision::Stop) => format!("gundb forgotten stop {id}"),
            Statement::Decide(id, Decision::Approve) => format!("gundb forgotten approve {id}"),
            Statement::Restore(id) => format!("gundb forgotten restore {id}"),
            Statement::Invite(InviteOptions { name, address, push, pull, valid, .. }, replaced) => {
                let [push, pull] = [push, pull].map(|all| all.as_ref().map(|all| all.join(",")));
                let valid = valid.map(|valid| format!("{}d", valid.as_secs() / 86_400));
                let all = [("address", address.clone()), ("push", push), ("pull", pull), ("valid", valid)];
                let revoke = replaced.as_deref().map(|site| format!(" &&\ngundb revoke {}", word(site)));
                format!("gundb invite {}{}{}", word(name), given(all, option), revoke.unwrap_or_default())
            }
            Statement::Scope { name, scope, withdraw } => {
                format!("gundb peer scope {} {}{}", word(name), word(scope), if *withdraw { " --withdraw" } else { "" })
            }
            Statement::Retire(site) => format!("gundb retire {}", word(site)),
            Statement::Revoke { site, undo } => {
                format!("gundb revoke {}{}", word(site), if *undo { " --undo" } else { "" })
            }
        }
    }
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
