//! The effect that an action would have now.
//!
//! Invariant: a plan runs only if it equals the one that its person has seen.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::time::Duration;

use gundb_core::forget::Decision;
use gundb_core::report::EXPECTED_MS;
use uuid::Uuid;

use crate::error::{Error, Kind, Result};
use crate::peers::invite::InviteOptions;
use crate::site::ReadEvent;
use crate::site::admin::{Preview, Reached};
use crate::site::inspect::{Inspect, VALUE_CHARS_MAX};
use crate::web::action::{Action, IN_STREAM, KEEP};
use crate::web::overview::Overview;
use crate::web::source::Source;
use crate::web::statement::Statement;
use crate::web::text::{count, interval, moment, plain};
use crate::web::{admit, revert, settle};

pub struct Plan {
    /// The action as an imperative.
    pub title: String,
    /// Sentences about what it does besides.
    pub notes: Vec<String>,
    /// The data of the event that the notes describe.
    pub data: Option<String>,
    pub statement: Statement,
    /// Facts on which it relies, such as the ids of events.
    pub basis: Vec<String>,
}

impl Plan {
    pub fn of(action: &Action, source: &Source, overview: &Overview, actor: &str) -> Result<Plan> {
        let plan = |title: String, note: &str, statement| Plan {
            title,
            notes: vec![note.to_owned()],
            data: None,
            statement,
            basis: Vec::new(),
        };
        Ok(match action.clone() {
            Action::Try { peer } => plan(
                format!("Try {} now", plain(&peer)),
                "gundb retries by itself too, after a pause.",
                Statement::Try(peer),
            ),
            Action::Pause { peer } => {
                let note = "Nothing is exchanged with it until it is resumed. Both sites go on writing.";
                plan(format!("Pause {}", plain(&peer)), note, Statement::Pause { peer, is_paused: true })
            }
            Action::Resume { peer } => {
                let note = "Both sites get what the other has written meanwhile.";
                plan(format!("Resume {}", plain(&peer)), note, Statement::Pause { peer, is_paused: false })
            }
            Action::Expect { site, seconds } => {
                let within = given(&seconds).as_deref().map(in_seconds).transpose()?;
                let time =
                    within.map_or_else(|| "the default time".to_owned(), |time| interval(time.as_millis() as u64));
                let note = "If it is silent for longer, the health check warns.";
                plan(format!("Expect {} within {time}", plain(&site)), note, Statement::Expect { site, within })
            }
            Action::Retry => {
                plan("Retry pending events".to_owned(), "Events that fail again stay pending.", Statement::Retry)
            }
            Action::Accept => {
                let note =
                    "This accepts those of all sites that are up to a day ahead. This site's stamps move past them.";
                plan("Accept transactions from the future".to_owned(), note, Statement::Accept)
            }
            Action::Declare { stream } => {
                let note = "Its waiting events are then applied.";
                plan(format!("Create the stream {}", plain(&stream)), note, Statement::Declare(stream))
            }
            Action::Revert { stream, id } => source.inspect(|site| revert::one(site, stream, id))?,
            Action::RevertTransaction { stream, id } => {
                source.inspect(|site| revert::transaction(site, &stream, id))?
            }
            Action::BringBack { stream, id } => source.inspect(|site| revert::bring_back(site, stream, id))?,
            Action::Settle { table, key, column, chosen, other } => {
                let choice = settle::Choice { table, key, column, chosen, other };
                source.inspect(|site| settle::plan(site, &choice, actor))?
            }
            Action::Close { table, key } => source.inspect(|site| settle::close(site, &table, &key, actor))?,
            Action::SelfCheck => {
                let note = "This reads all rows and events, which can take minutes. Nobody has to wait for it.";
                plan("Compare all rows with their events".to_owned(), note, Statement::SelfCheck)
            }
            Action::KeepRows { table } => {
                let note = "The table is compared again. All rows that differ now become events, which reach all sites \
                            and can be reverted.";
                let statement = Statement::Mend { table: table.clone(), by_events: false };
                Plan {
                    basis: differences(source, &table)?,
                    ..plan(format!("Keep the rows of {}", plain(&table)), note, statement)
                }
            }
            Action::RewriteRows { table } => {
                let note = "The table is compared again. All rows that differ now are overwritten, also those that the \
                            last comparison has not listed. Their present values are in no event, so they are lost.";
                let title = format!("Write the rows of {} from their events", plain(&table));
                let statement = Statement::Mend { table: table.clone(), by_events: true };
                Plan { basis: differences(source, &table)?, ..plan(title, note, statement) }
            }
            Action::Unpark { consumer, id } => {
                let id = given(&id).map(|id| id.parse::<Uuid>()).transpose();
                let id = id.map_err(|_| Error::new(Kind::Usage, "the field \"id\" is not a UUID"))?;
                let what = if id.is_some() { "a parked event" } else { "all parked events" };
                let title = format!("Retry {what} of {}", plain(&consumer));
                let note = "The consumer gets this when its program next asks for events.";
                plan(title, note, Statement::Unpark { consumer, id, discard: false })
            }
            Action::Discard { consumer, id } => {
                let title = format!("Discard a parked event of {}", plain(&consumer));
                let note = "The consumer never gets this event. It stays in its stream.";
                plan(title, note, Statement::Unpark { consumer, id: Some(id), discard: true })
            }
            Action::Forget { key, choices } => forget(source, overview, key, &choices)?,
            Action::StopForgetting { id } => {
                let note = "This site keeps the content hidden until you approve or restore it. Other sites go on.";
                plan("Stop destroying the content here".to_owned(), note, Statement::Decide(id, Decision::Stop))
            }
            Action::ApproveForgetting { id } => {
                let note = "This site destroys the content once the waiting time is over. That cannot be undone.";
                plan("Approve the order".to_owned(), note, Statement::Decide(id, Decision::Approve))
            }
            Action::RestoreForgotten { id } => {
                let note = "The content is appended again for all sites, as new events with the present time. They win \
                            over what was written since.";
                plan("Restore the forgotten content".to_owned(), note, Statement::Restore(id))
            }
            Action::Invite { name, address, push, pull, days, scopes, replaces } => {
                let (address, valid) = (given(&address), given(&days).as_deref().map(in_days).transpose()?);
                let streams =
                    || source.inspect(|site| Ok(site.stream_sizes()?.into_iter().map(|it| it.name).collect()));
                let scopes = given(&scopes).map(|list| crate::peers::scopes::split(&list, streams)).transpose()?;
                let of_scopes =
                    scopes.map(|values| gundb_core::tracked::scope::patterns(values.iter().map(|it| it.trim_start())));
                if of_scopes.is_some() && patterns(&push).or(patterns(&pull)).is_some() {
                    return Err(Error::new(
                        Kind::Invalid,
                        "give either scopes or streams, since scopes set the streams",
                    ));
                }
                let (push, pull) = (patterns(&push).or(of_scopes.clone()), patterns(&pull).or(of_scopes));
                let options = InviteOptions { name, address, push, pull, accepts_any: None, valid };
                source.inspect(|site| admit::invite(site, overview, options, given(&replaces)))?
            }
            Action::Scope { name, scope, way } => {
                let withdraw = way == "withdraw";
                let (title, note) = match withdraw {
                    false => (
                        format!("Give {} the scope {}", plain(&name), plain(&scope)),
                        "It gets the rows of that scope, and may write them. Its other rights stay.",
                    ),
                    true => (
                        format!("Withdraw the scope {} from {}", plain(&scope), plain(&name)),
                        "It keeps the rows that it has, but gets no more. Changes that it has not sent yet stay there.",
                    ),
                };
                plan(title, note, Statement::Scope { name, scope, withdraw })
            }
            Action::WithdrawCode { name } => source.inspect(|site| admit::withdraw_code(site, overview, name))?,
            Action::Retire { site } => {
                let note = "No site waits for it any more, and orders to forget end without it. Whatever it holds is \
                            then beyond your reach. That cannot be undone.";
                plan(format!("Retire {}", name_of(source, &site)?), note, Statement::Retire(site))
            }
            Action::Revoke { site } => {
                let note = "Every site that hears of it refuses the device. Its events that arrive later are reverted.";
                plan(format!("Revoke {}", name_of(source, &site)?), note, Statement::Revoke { site, undo: false })
            }
            Action::TakeBack { site } => {
                let name = name_of(source, &site)?;
                source.inspect(|inspected| admit::take_back(inspected, overview, site, &name))?
            }
        })
    }

    /// Returns a text that changes with anything that the plan says or relies on.
    pub fn fingerprint(&self) -> String {
        let mut hasher = DefaultHasher::new();
        (&self.notes, &self.data, self.statement.sql(), &self.basis).hash(&mut hasher);
        format!("{:016x}", hasher.finish())
    }
}

/// Returns the differences of a table, of which there must be some.
fn differences(source: &Source, table: &str) -> Result<Vec<String>> {
    let all = source.inspect(|site| site.differences())?;
    let found: Vec<String> = all.iter().filter(|one| one.table == table).map(|one| format!("{one:?}")).collect();
    if found.is_empty() {
        let error = Error::new(Kind::Conflict, format!("no difference is known in {}", plain(table)));
        return Err(error.hint("Nothing was written."));
    }
    Ok(found)
}

/// Returns the streams that the fields of a form have chosen.
pub fn chosen_streams<'a>(fields: impl IntoIterator<Item = &'a String>) -> Vec<String> {
    fields.into_iter().filter_map(|name| name.strip_prefix(IN_STREAM)).map(str::to_owned).collect()
}

fn forget(source: &Source, overview: &Overview, key: String, choices: &BTreeMap<String, String>) -> Result<Plan> {
    let streams = chosen_streams(choices.keys());
    let paths = |(name, paths): (&String, &String)| Some((name.strip_prefix(KEEP)?.to_owned(), patterns(paths)?));
    let keep: BTreeMap<String, Vec<String>> = choices.iter().filter_map(paths).collect();
    if !source.is_database() && (streams.len() != 1 || keep.keys().any(|stream| !streams.contains(stream))) {
        return Err(Error::new(Kind::Usage, "an edge node forgets a key in one stream at a time"));
    }
    let Preview { lines: reached, warnings } = source.inspect(|site| site.forget_preview(&key, &streams))?;
    let lines = |action: &str| reached.iter().filter(|line| line.action == action).count() as u64;
    let events = count(reached.iter().filter_map(|line| line.events).sum(), "event");
    let names = BTreeSet::from_iter(reached.iter().filter_map(|line| line.stream.as_deref().map(plain)));
    let admissions = source.inspect(|site| site.admissions()).unwrap_or_default();
    let unsent = names.iter().find(|stream| overview.may_not_send(&admissions, stream)).cloned();
    let names = Vec::from_iter(names).join(", ");
    let mut notes = vec![
        match &unsent {
            Some(stream) => {
                format!("The order stays at this device, which may not send {stream}. Give it at the hub too.")
            }
            None => "The content will be destroyed at all sites.".to_owned(),
        },
        format!(
            "This site has {events} of the key, in {names}. The order also covers those that other sites write before it reaches them."
        ),
        "Readers lose the content at once. You can restore it during a site's waiting time, by default 7 days."
            .to_owned(),
    ];
    let [deleted, unlinked] =
        ["delete", "unlink"].map(|action| Some(lines(action)).filter(|rows| *rows > 0).map(|rows| count(rows, "row")));
    notes
        .extend(deleted.map(|rows| format!("It also deletes {rows} of untracked tables here. That cannot be undone.")));
    notes.extend(unlinked.map(|rows| format!("It also removes the reference from {rows}. That cannot be undone.")));
    if !source.is_database() && unsent.is_none() {
        let note = "The order is an event of this stream. If this device may only read the stream, no other site hears \
                    of it. Then give the order at the hub.";
        notes.push(note.to_owned());
    }
    notes.extend(warnings);
    let basis =
        reached.iter().map(|Reached { stream, table, key, .. }| format!("{:?}", (stream, table, key))).collect();
    Ok(Plan {
        title: format!("Forget {}", plain(&key)),
        notes,
        data: None,
        statement: Statement::Forget { key, streams, keep },
        basis,
    })
}

/// Returns the name of a site that is given by its UUID, and any other text as it is.
fn name_of(source: &Source, site: &str) -> Result<String> {
    let name = site.parse().ok().map(|id| source.inspect(|site| site.site_name(id))).transpose()?;
    Ok(plain(name.as_deref().unwrap_or(site)))
}

fn given(field: &str) -> Option<String> {
    Some(field.trim().to_owned()).filter(|text| !text.is_empty())
}

/// Splits a field at the commas that are not in double quotes.
fn patterns(field: &str) -> Option<Vec<String>> {
    let mut is_quoted = false;
    let is_separator = |c: char| {
        is_quoted ^= c == '"';
        c == ',' && !is_quoted
    };
    given(field).map(|all| all.split(is_separator).map(|pattern| pattern.trim().to_owned()).collect())
}

fn in_seconds(text: &str) -> Result<Duration> {
    let seconds = text.parse::<u32>().ok().map(u64::from).filter(|seconds| EXPECTED_MS.contains(&(seconds * 1_000)));
    let invalid = || Error::new(Kind::Invalid, format!("invalid number of seconds \"{}\"", plain(text)));
    seconds.map(Duration::from_secs).ok_or_else(invalid)
}

fn in_days(days: &str) -> Result<Duration> {
    let duration = days.parse::<u16>().ok().filter(|days| *days > 0).map(|days| u64::from(days) * 86_400);
    duration
        .map(Duration::from_secs)
        .ok_or_else(|| Error::new(Kind::Invalid, format!("invalid number of days \"{}\"", plain(days))))
}

/// Returns an event, with at most this many characters of its data.
pub fn event(site: &dyn Inspect, stream: &str, id: Uuid, chars_max: usize) -> Result<ReadEvent> {
    let found = site.events(stream, &[id], chars_max)?.pop();
    found.ok_or_else(|| Error::new(Kind::NotFound, format!("stream \"{stream}\" has no event with id {id}")))
}

/// An event in words.
pub struct Described {
    /// Its type and key.
    pub name: String,
    /// Its site and time.
    pub origin: String,
    /// The beginning of its data, if it has any.
    pub data: Option<String>,
}

pub fn described(site: &dyn Inspect, stream: &str, id: Uuid) -> Result<Described> {
    let event = event(site, stream, id, VALUE_CHARS_MAX)?;
    let key = event.key.as_deref().map(|key| format!(" {}", plain(key))).unwrap_or_default();
    Ok(Described {
        name: plain(&event.kind) + &key,
        origin: format!("at {}, {}", plain(&site.site_name(event.dot.site)?), moment(event.hlc.millis())),
        data: Some(event.data).filter(|data| data != "{}"),
    })
}
