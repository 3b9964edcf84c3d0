//! The effect that an action would have now.
//!
//! Invariant: a plan runs only if it equals the one that its person has seen.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::time::Duration;

use gundb_core::fold::revert_id;
use uuid::Uuid;

use crate::error::{Error, Kind, Result};
use crate::peers::invite::InviteOptions;
use crate::site::ReadEvent;
use crate::site::inspect::{Inspect, VALUE_CHARS_MAX};
use crate::web::action::Action;
use crate::web::settle;
use crate::web::source::Source;
use crate::web::statement::Statement;
use crate::web::text::{moment, plain};

pub struct Plan {
    /// The action as an imperative.
    pub title: String,
    /// Sentences about what it does besides.
    pub notes: Vec<String>,
    pub statement: Statement,
    /// Ids of the events on which it relies.
    pub basis: Vec<Uuid>,
}

impl Plan {
    pub fn of(action: &Action, source: &Source, actor: &str) -> Result<Plan> {
        let plan = |title: String, note: &str, statement| Plan {
            title,
            notes: vec![note.to_owned()],
            statement,
            basis: Vec::new(),
        };
        Ok(match action.clone() {
            Action::Try { peer } => {
                plan(format!("Try {} now", plain(&peer)), "It is tried by itself too, but later.", Statement::Try(peer))
            }
            Action::Pause { peer } => {
                let note = "Nothing is exchanged with it until it is resumed. Both sites go on writing.";
                plan(format!("Pause {}", plain(&peer)), note, Statement::Pause { peer, is_paused: true })
            }
            Action::Resume { peer } => {
                let note = "Both sites get what the other has written meanwhile.";
                plan(format!("Resume {}", plain(&peer)), note, Statement::Pause { peer, is_paused: false })
            }
            Action::Retry => {
                plan("Retry pending events".to_owned(), "What fails again goes on waiting.", Statement::Retry)
            }
            Action::Accept => {
                let note =
                    "This takes those of all sites that are up to a day ahead. This site's stamps move past them.";
                plan("Take transactions from the future".to_owned(), note, Statement::Accept)
            }
            Action::Declare { stream } => {
                let note = "Its waiting events are then applied.";
                plan(format!("Declare the stream {}", plain(&stream)), note, Statement::Declare(stream))
            }
            Action::Revert { stream, id } => {
                let note = source.inspect(|site| described(site, &event(site, &stream, id, VALUE_CHARS_MAX)?))?;
                let note = format!("Views and tables at all sites will be as if this had not happened: {note}");
                plan("Revert an event".to_owned(), &note, Statement::Revert { stream, id })
            }
            Action::BringBack { stream, id } => {
                let note = source.inspect(|site| described(site, &event(site, &stream, id, VALUE_CHARS_MAX)?))?;
                let note = format!("This will count again at all sites: {note}");
                plan("Bring an event back".to_owned(), &note, Statement::Revert { stream, id: revert_id(&id) })
            }
            Action::Settle { table, key, column, chosen, other } => {
                let choice = settle::Choice { table, key, column, chosen, other };
                source.inspect(|site| settle::plan(site, &choice, actor))?
            }
            Action::Invite { name, address, push, pull, days } => {
                let note = "One device can join with the code, once. It replaces earlier codes for this name.";
                let (address, valid) = (given(&address), given(&days).as_deref().map(in_days).transpose()?);
                let title = format!("Invite {}", plain(&name));
                let wish = InviteOptions {
                    name,
                    address,
                    push: patterns(&push),
                    pull: patterns(&pull),
                    accepts_any: None,
                    valid,
                };
                plan(title, note, Statement::Invite(wish))
            }
            Action::Revoke { site } => {
                let note = "Every site that hears of it refuses the device. Its events that arrive later are reverted.";
                plan(format!("Revoke {}", name_of(source, &site)?), note, Statement::Revoke { site, undo: false })
            }
            Action::TakeBack { site } => {
                let note = "The device is let in again, and its reverted events come back.";
                plan(
                    format!("Take back the revocation of {}", name_of(source, &site)?),
                    note,
                    Statement::Revoke { site, undo: true },
                )
            }
        })
    }

    /// Returns a text that changes with anything that the plan says or relies on.
    pub fn fingerprint(&self) -> String {
        let mut hasher = DefaultHasher::new();
        (&self.notes, self.statement.sql(), &self.basis).hash(&mut hasher);
        format!("{:016x}", hasher.finish())
    }
}

/// Returns the name of a site that is given by its UUID, and any other text as it is.
fn name_of(source: &Source, site: &str) -> Result<String> {
    let name = site.parse().ok().map(|id| source.inspect(|site| site.site_name(id))).transpose()?;
    Ok(plain(name.as_deref().unwrap_or(site)))
}

fn given(field: &str) -> Option<String> {
    Some(field.trim().to_owned()).filter(|text| !text.is_empty())
}

fn patterns(field: &str) -> Option<Vec<String>> {
    given(field).map(|all| all.split(',').map(|pattern| pattern.trim().to_owned()).collect())
}

fn in_days(days: &str) -> Result<Duration> {
    let duration = days.parse::<u16>().ok().filter(|days| *days > 0).map(|days| u64::from(days) * 86_400);
    duration
        .map(Duration::from_secs)
        .ok_or_else(|| Error::new(Kind::Invalid, format!("\"{days}\" is no number of days")))
}

/// Returns an event, with at most this many characters of its data.
pub fn event(site: &dyn Inspect, stream: &str, id: Uuid, chars_max: usize) -> Result<ReadEvent> {
    let found = site.events(stream, &[id], chars_max)?.pop();
    found.ok_or_else(|| Error::new(Kind::NotFound, format!("stream \"{stream}\" has no event with id {id}")))
}

/// Describes an event in a line.
pub fn described(site: &dyn Inspect, event: &ReadEvent) -> Result<String> {
    let (kind, author, time) = (plain(&event.kind), plain(&site.site_name(event.dot.site)?), moment(event.hlc));
    let key = event.key.as_deref().map(|key| format!(" {}", plain(key))).unwrap_or_default();
    Ok(format!("{kind}{key} at {author}, {time}: {}", event.data))
}
