//! The rows that one key of a tracked table has had, one after another or at different sites.
//!
//! Must hold: without the events of one life, the other lives of the key are as they were.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};

use uuid::Uuid;

use super::content::{object, text};
use super::is_order;
use crate::fold::{REVERTED, is_reverted, revert_id};
use crate::log::Log;
use crate::tracked::{BECAME, Carried, DELETED, INSERTED, SEEN, WAS};
use crate::{Clock, Epoch, Event, StreamId, happened_before};

/// An insert, and the events whose authors had seen no later insert of its key.
#[derive(Debug)]
pub struct Life {
    /// The key.
    pub key: String,
    /// The events in total order, each with false if it is a revert or reverted.
    events: Vec<(Event, bool)>,
    /// Copies of the insert, which several sites may have written.
    inserts: Vec<Event>,
    /// False if the row was deleted, or its insert reverted.
    pub is_alive: bool,
    /// True if the row went on under another key.
    pub has_moved: bool,
}

impl Life {
    /// Returns the events in total order.
    pub fn events(&self) -> impl Iterator<Item = &Event> {
        self.events.iter().map(|(event, _)| event)
    }

    /// Returns the keys that sites have given the row instead of this one.
    pub fn later_keys(&self) -> impl Iterator<Item = String> {
        self.events.iter().filter(|(_, stands)| *stands).filter_map(|(event, _)| member(event, BECAME))
    }

    /// Returns true if the life has an event that is not reverted.
    pub fn stands(&self, id: &Uuid) -> bool {
        self.events.iter().any(|(event, stands)| *stands && event.id == *id)
    }

    /// Returns the inserts, and the other events that are not reverted.
    pub fn writes(&self) -> impl Iterator<Item = &Event> {
        self.events.iter().filter(|(event, stands)| *stands || event.kind == INSERTED).map(|(event, _)| event)
    }
}

/// Reads the lives of keys in one stream.
#[derive(Debug)]
pub struct Lives<'a, L> {
    log: &'a L,
    stream: StreamId,
    contexts: BTreeMap<Epoch, Clock>,
}

impl<'a, L: Log> Lives<'a, L> {
    /// Creates a reader, which keeps the epochs that it has read.
    pub fn new(log: &'a L, stream: StreamId) -> Self {
        Lives { log, stream, contexts: BTreeMap::new() }
    }

    /// Returns the lives of a key, in the order of their inserts.
    pub fn of_key(&mut self, key: &str) -> Result<Vec<Life>, L::Error> {
        let events = events_of_key(self.log, self.stream, key)?;
        let reverts: BTreeSet<_> = events.iter().filter(|event| event.kind == REVERTED).map(|event| event.id).collect();
        let (mut lives, mut life_of_id) = (Vec::<Life>::new(), BTreeMap::new());
        for event in events {
            let holds = |id: &_| Ok::<_, ()>(reverts.contains(id));
            let stands = event.kind != REVERTED && is_reverted(&event.id, holds) == Ok(false);
            let is_copy_in = |life: &Life| life.inserts.iter().any(|insert| insert.dot == event.dot);
            let carried_in = || lives.iter().position(|life| event.kind == INSERTED && is_copy_in(life));
            let index = match (life_of_id.get(&event.id).copied().or_else(carried_in), event.kind.as_str()) {
                (Some(index), _) => Some(index),
                (None, INSERTED) => {
                    let (key, events, inserts) = (key.to_owned(), Vec::new(), Vec::new());
                    lives.push(Life { key, events, inserts, is_alive: stands, has_moved: false });
                    Some(lives.len() - 1)
                }
                (None, DELETED) if stands => self.end(&mut lives, &event)?,
                (None, REVERTED) => None,
                (None, _) => self.last_seen(&lives, &event)?,
            };
            let Some((index, life)) = index.and_then(|index| Some((index, lives.get_mut(index)?))) else { continue };
            life_of_id.extend([(event.id, index), (revert_id(&event.id), index)]);
            life.inserts.extend((event.kind == INSERTED).then(|| event.clone()));
            life.events.push((event, stands));
        }
        Ok(lives)
    }

    /// Returns a life, and those that its row has had under former keys.
    pub fn with_former(&mut self, life: Life) -> Result<Vec<Life>, L::Error> {
        let mut lives = vec![life];
        while let Some(insert) = lives.last().and_then(|last| last.inserts.first())
            && let Some(key) = member(insert, WAS)
        {
            let is_other_end = |event: &Event| {
                (event.dot.site, event.xact) == (insert.dot.site, insert.xact) && member(event, BECAME) == insert.key
            };
            let is_earlier = |former: &Life| former.inserts.first().is_some_and(|first| first.hlc < insert.hlc);
            let former = self.of_key(&key)?.into_iter().find(|one| is_earlier(one) && one.events().any(is_other_end));
            let Some(former) = former else { break };
            lives.push(former);
        }
        Ok(lives)
    }

    /// Ends the lives that a delete has seen. Returns the one to which it belongs; None if several need it.
    fn end(&mut self, lives: &mut [Life], delete: &Event) -> Result<Option<usize>, L::Error> {
        let mut ended = Vec::new();
        for (index, life) in lives.iter_mut().enumerate().filter(|(_, life)| life.is_alive) {
            if self.has_seen(delete, life)? {
                (life.is_alive, life.has_moved) = (false, member(delete, BECAME).is_some());
                ended.push(index);
            }
        }
        match ended[..] {
            [] => self.last_seen(lives, delete),
            [only] => Ok(Some(only)),
            _ => Ok(None),
        }
    }

    fn last_seen(&mut self, lives: &[Life], event: &Event) -> Result<Option<usize>, L::Error> {
        for (index, life) in lives.iter().enumerate().rev() {
            if self.has_seen(event, life)? {
                return Ok(Some(index));
            }
        }
        Ok(None)
    }

    /// Returns true if the author of an event had seen the insert of a life.
    fn has_seen(&mut self, event: &Event, life: &Life) -> Result<bool, L::Error> {
        let is_known = |context: &Clock| {
            let (site, run) = (event.dot.site, event.dot.lane.run());
            life.inserts.iter().any(|insert| happened_before(&insert.dot, insert.hlc, site, run, event.hlc, context))
        };
        // Within one run the stamps decide, which saves reading the epoch.
        if is_known(&member(event, SEEN).and_then(|clock| clock.parse().ok()).unwrap_or_default()) {
            return Ok(true);
        }
        Ok(is_known(match self.contexts.entry(event.epoch_id()) {
            Entry::Occupied(entry) => entry.into_mut(),
            Entry::Vacant(entry) => entry.insert(self.log.epoch_clock(&event.epoch_id())?.unwrap_or_default()),
        }))
    }
}

/// Returns the events of a key in total order, with carried rows as copies of their inserts.
pub fn events_of_key<L: Log>(log: &L, stream: StreamId, key: &str) -> Result<Vec<Event>, L::Error> {
    let events = log.events_of_key(stream, key, usize::MAX)?.into_iter();
    let mut events = Vec::from_iter(events.filter(|event| !is_order(event)).map(Carried::as_insert));
    events.sort_by(Event::cmp_total);
    Ok(events)
}

/// Returns a member of an event's meta.
fn member(event: &Event, name: &str) -> Option<String> {
    text(object(&event.meta).get(name)).map(str::to_owned)
}
