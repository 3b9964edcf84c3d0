//! The actions of a stream's owner: to forget, and to stop or approve the destruction.

use std::collections::{BTreeMap, BTreeSet};

use uuid::Uuid;

use super::content::object;
use super::{
    Content, Decision, Keep, LogMut, Order, Progress, Record, Request, by_dot, former_keys, ids_of_copy, is_order,
    later_key, learn, originals_of, requests,
};
use crate::limits::KEY_BYTES_MAX;
use crate::log::Log;
use crate::stream_name::is_permanent;
use crate::tracked::Carried;
use crate::{Event, StreamId};

/// Maximum events of one request. They are held in memory.
pub const EVENTS_MAX: usize = 100_000;

/// The events to forget.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Target {
    /// All events of a key, also those that are yet to arrive.
    Key(String),
    /// Events by their ids. The id of a request stands for the events that it names.
    Ids(BTreeSet<Uuid>),
}

/// Result of [`forget`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Forgotten {
    /// Id of the request.
    pub id: Uuid,
    /// Number of ids that it names.
    pub events: u64,
    /// Paths to keep that lead nowhere in any of the events.
    pub unused: Vec<String>,
    /// Former keys of the row, under which it is forgotten too.
    former_keys: Vec<String>,
    /// Former keys whose events this site has dropped.
    dropped_keys: BTreeSet<String>,
    /// Earlier requests by key that this one makes stricter, each with true if stragglers may still come.
    narrowed: Vec<(Uuid, bool)>,
    /// An id of the key that an event of another key has too.
    shared_id: Option<Uuid>,
}

/// Reason why an owner's action is refused. Nothing was done.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[allow(missing_docs, reason = "the messages say it")]
pub enum ForgetError {
    #[error("cannot keep \"{path}\": {why}")]
    Path { path: String, why: String },
    #[error("cannot keep \"{path}\": none of the events has it")]
    Misspelt { path: String, similar: String },
    #[error("cannot keep \"{path}\" as a whole: old events have \"{part}\" in it, which an upcast takes out")]
    Upcast { path: String, part: String },
    #[error("cannot forget definitions")]
    Definitions,
    #[error("a row of a tracked table can only be forgotten as a whole, with its key")]
    WholeRows,
    #[error("the key of the row was changed to \"{0}\"")]
    KeyChanged(String),
    #[error("the key has rows in tracked tables that do not refer to each other: {}", .0.join(", "))]
    Ambiguous(Vec<String>),
    #[error("no stream has events with that key")]
    NoKey,
    #[error("either a key or ids must be given")]
    Target,
    #[error("a key can have at most {KEY_BYTES_MAX} bytes")]
    LongKey,
    #[error("cannot forget more than {EVENTS_MAX} events at once")]
    TooMany,
    #[error("the stream has no event with id {0}")]
    NoEvent(Uuid),
    #[error("there is no order to forget with id {0}")]
    NoRequest(Uuid),
    #[error("the content of order {0} is no longer at this site")]
    Gone(Uuid),
    #[error("cannot restore the events, because order {0} forgets them too")]
    InForce(Uuid),
}

impl Forgotten {
    /// Returns the messages that name the former keys.
    pub fn notices(&self) -> impl Iterator<Item = String> {
        self.former_keys.iter().map(|key| format!("the row is also forgotten under its former key \"{key}\""))
    }

    /// Returns the messages and hints for former keys that this site cannot forget.
    pub fn dropped_key_warnings(&self) -> impl Iterator<Item = (String, &'static str)> {
        self.dropped_keys.iter().map(|key| {
            let message = format!("this site no longer has the events of the row's former key \"{key}\"");
            (message, "A site that keeps them forgets them too. If it runs 0.4.0 or earlier, forget that key there.")
        })
    }

    /// Returns the messages and hints for a result that may surprise.
    pub fn warnings(&self) -> Vec<(String, &'static str)> {
        let unused = self.unused.iter().map(|path| {
            (format!("none of the events has \"{path}\""), "The path applies only to events that are yet to arrive.")
        });
        let narrowed = self.narrowed.iter().map(|(id, is_open)| match is_open {
            true => (
                format!("order {id} is still open, and its late events will keep all that it keeps"),
                "Repeat this call once all sites have destroyed the content of that order.",
            ),
            false => (
                format!("events of order {id} that never came to this site still have all that it keeps"),
                "If a link has accept = own or a filter, repeat this call at the sites behind it.",
            ),
        });
        let shared = self.shared_id.map(|id| {
            let message = format!("an event of another key has the id {id} too, and is forgotten with it");
            (message, "If that event is to stay, append its content again, with a new id.")
        });
        let hint = "Check the key. The order stands for events that other sites have written.";
        unused
            .chain(narrowed)
            .chain(shared)
            .chain(self.dropped_key_warnings())
            .chain((self.events == 0).then(|| ("this site has no events with that key".to_owned(), hint)))
            .collect()
    }
}

impl ForgetError {
    /// Returns the next step for a person.
    pub fn hint(&self) -> Option<String> {
        Some(match self {
            ForgetError::Path { .. } => "Write paths such as qty, address.city, @key or @meta.till.".to_owned(),
            ForgetError::Misspelt { similar, .. } => format!("Did you mean \"{similar}\"?"),
            ForgetError::Upcast { .. } => "Name each of its members that may stay.".to_owned(),
            ForgetError::KeyChanged(_) => "Forget that key. Its former keys are forgotten with it.".to_owned(),
            ForgetError::Ambiguous(_) => "Name the streams in which it is the person's key.".to_owned(),
            ForgetError::NoKey => {
                "Check its spelling. For events that are yet to arrive, name their streams.".to_owned()
            }
            ForgetError::InForce(_) => "If that order is wrong too, stop it first. Then restore both.".to_owned(),
            ForgetError::TooMany => "Forget them by their ids, in several transactions, and the key last.".to_owned(),
            ForgetError::Gone(_) => "A site that has not destroyed it yet may have it, or a backup.".to_owned(),
            _ => return None,
        })
    }
}

impl Target {
    /// Returns the target for arguments of which exactly one must be given.
    pub fn of(key: Option<&str>, ids: Vec<Uuid>) -> Result<Target, ForgetError> {
        match (key, ids.len()) {
            (Some(key), 0) if key.len() > KEY_BYTES_MAX => Err(ForgetError::LongKey),
            (Some(key), 0) => Ok(Target::Key(key.to_owned())),
            (None, 1..=EVENTS_MAX) => Ok(Target::Ids(ids.into_iter().collect())),
            (None, 1..) => Err(ForgetError::TooMany),
            _ => Err(ForgetError::Target),
        }
    }
}

/// Gives an order with a new id, and carries it out here.
pub fn forget<L: LogMut<Error: From<ForgetError>>>(
    log: &mut L,
    stream: StreamId,
    target: &Target,
    keep: &Keep,
    id: Uuid,
    now_ms: u64,
) -> Result<Forgotten, L::Error> {
    Orders::begin(log, stream, id, now_ms)?.give(log, target, keep, id)
}

/// The orders that one call gives in a stream.
pub struct Orders {
    stream: StreamId,
    /// The requests of the stream from before the call.
    earlier: Vec<Request>,
    /// Id of the call's first request.
    first: Uuid,
    now_ms: u64,
}

impl Orders {
    /// Prepares orders that belong to the request with the id `first`.
    pub fn begin<L: Log<Error: From<ForgetError>>>(
        log: &L,
        stream: StreamId,
        first: Uuid,
        now_ms: u64,
    ) -> Result<Orders, L::Error> {
        if is_permanent(stream) {
            return Err(ForgetError::Definitions.into());
        }
        let mut earlier = requests(log.records()?);
        earlier.retain(|request| request.first.dot.stream == stream);
        Ok(Orders { stream, earlier, first, now_ms })
    }

    /// Gives an order with a new id, and one for each former key of a row, and carries them out here.
    pub fn give<L: LogMut<Error: From<ForgetError>>>(
        &self,
        log: &mut L,
        target: &Target,
        keep: &Keep,
        id: Uuid,
    ) -> Result<Forgotten, L::Error> {
        let former = match target {
            Target::Key(key) => match later_key(log, self.stream, key)? {
                Some(later) => return Err(ForgetError::KeyChanged(later).into()),
                None => former_keys(log, self.stream, key)?,
            },
            Target::Ids(_) => Vec::new(),
        };
        let (order, events) = self.order(log, target, keep, id)?;
        let unused = if events.is_empty() { Vec::new() } else { keep.unused(order.events.values()) };
        refuse_misspelt(&unused, &order.keep, &events)?;
        let mut dropped_keys = BTreeSet::from_iter(events.iter().filter_map(|event| Carried::of(event)?.was));
        let shared_id = shared_id(log, self.stream, &order)?;
        let mut orders = vec![(id, order)];
        for (number, other) in former.iter().enumerate() {
            let id = Uuid::new_v5(&id, &(number as u64).to_be_bytes());
            let (order, events) = self.order(log, &other.target, keep, id)?;
            dropped_keys.extend(events.iter().filter_map(|event| Carried::of(event)?.was));
            orders.push((id, order));
        }
        dropped_keys.retain(|key| matches!(target, Target::Key(_)) && former.iter().all(|other| other.key != *key));
        let events = orders.iter().map(|(_, order)| order.events.len() as u64).sum();
        for (id, order) in orders {
            give(log, self.stream, order, id, self.now_ms)?;
        }
        Ok(Forgotten {
            id,
            events,
            unused,
            dropped_keys,
            former_keys: former.into_iter().map(|other| other.key).collect(),
            narrowed: self.narrowed(log, target)?,
            shared_id,
        })
    }

    /// Returns the earlier requests by key among some ids, if other sites may have further events for them.
    fn narrowed<L: Log>(&self, log: &L, target: &Target) -> Result<Vec<(Uuid, bool)>, L::Error> {
        let Target::Ids(ids) = target else { return Ok(Vec::new()) };
        let firsts = self.earlier.iter().map(|request| &request.first);
        let by_key = firsts.filter(|first| (first.is_by_key || first.key.is_some()) && ids.contains(&first.request));
        let has_others = log.clock()?.origins().any(|(site, _)| site != log.site());
        Ok(by_key.filter(|_| has_others).map(|first| (first.request, first.key.is_some())).collect())
    }

    /// Returns the order for a target, and the events that it names.
    fn order<L: Log<Error: From<ForgetError>>>(
        &self,
        log: &L,
        target: &Target,
        keep: &Keep,
        id: Uuid,
    ) -> Result<(Order, Vec<Event>), L::Error> {
        let (stream, earlier) = (self.stream, self.earlier.iter());
        // An order also has the kept values of events that this site does not hold.
        let mut left = BTreeMap::new();
        let (key, events) = match target {
            Target::Key(key) => {
                let (mut events, mut by_ids) = (events_about(log, stream, key, earlier.clone())?, Vec::new());
                for request in earlier {
                    let is_trusted = request.records.iter().all(|record| record.is_trusted);
                    if is_trusted { &mut by_ids } else { &mut events }.extend(hidden_with_key(log, request, key)?);
                }
                // A key with too many events is forgotten by ids first.
                if events.len() + by_ids.len() <= EVENTS_MAX {
                    events.append(&mut by_ids);
                }
                (Some(key.clone()), by_dot(events).into_values().collect())
            }
            Target::Ids(ids) => {
                let mut ids = ids.clone();
                for request in earlier {
                    if ids.remove(&request.first.request) {
                        ids.extend(named_by(log, &request.records)?.iter().map(|event| event.id));
                        let orders = log.events_of_ids(stream, &request.records.iter().map(|one| one.id).collect())?;
                        let named = orders.iter().filter(|one| is_order(one)).flat_map(|one| Order::read(one).events);
                        left.extend(named.map(|(id, content)| (id, keep.of(&content))));
                    }
                }
                let mut events = log.events_of_ids(stream, &ids)?;
                events.retain(|event| !is_order(event));
                if let Some(missing) = ids.difference(&events.iter().map(|event| event.id).collect()).next() {
                    return Err(ForgetError::NoEvent(*missing).into());
                }
                // An event that was forgotten and restored has its content in a copy.
                let mut copied = Vec::from_iter(events.iter().map(|event| event.id));
                while !copied.is_empty() {
                    let wanted = copied.iter().flat_map(ids_of_copy).filter(|id| ids.insert(*id)).collect();
                    let copies = log.events_of_ids(stream, &wanted)?.into_iter().filter(|event| !is_order(event));
                    let before = events.len();
                    events.extend(copies);
                    copied = events.iter().skip(before).map(|event| event.id).collect();
                }
                (None, events)
            }
        };
        if events.len() > EVENTS_MAX {
            return Err(ForgetError::TooMany.into());
        }
        let with = Some(self.first).filter(|first| *first != id);
        left.extend(left_of(&events, keep));
        Ok((Order { key, keep: keep.texts(), events: left, with, ..Order::default() }, events))
    }
}

/// Returns an id that an order by key names, and that an event of another key has too.
fn shared_id<L: Log>(log: &L, stream: StreamId, order: &Order) -> Result<Option<Uuid>, L::Error> {
    let named = if order.key.is_some() { log.events_of_ids(stream, &order.ids())? } else { Vec::new() };
    Ok(named.iter().find(|event| event.key.is_some() && event.key != order.key).map(|event| event.id))
}

/// Refuses a path that leads nowhere but resembles a property that would be lost.
fn refuse_misspelt(unused: &[String], kept: &[String], events: &[Event]) -> Result<(), ForgetError> {
    let mut names = BTreeSet::new();
    for event in events.iter().filter(|_| !unused.is_empty()) {
        names.extend(object(&event.data).entries().iter().map(|(name, _)| name.clone()));
    }
    for path in unused {
        let is_slip = |name: &&String| strsim::osa_distance(&name.to_lowercase(), &path.to_lowercase()) <= 1;
        if let Some(similar) = names.iter().filter(|name| name.len() > 2 && !kept.contains(name)).find(is_slip) {
            return Err(ForgetError::Misspelt { path: path.clone(), similar: similar.clone() });
        }
    }
    Ok(())
}

/// Returns the events that have a key, and those from which one of these requests has taken it.
pub(super) fn events_about<'a, L: Log>(
    log: &L,
    stream: StreamId,
    key: &str,
    requests: impl Iterator<Item = &'a Request>,
) -> Result<Vec<Event>, L::Error> {
    let mut events = log.events_of_key(stream, key, EVENTS_MAX + 1)?;
    events.retain(|event| !is_order(event));
    for request in requests.filter(|request| request.first.key.as_deref() == Some(key)) {
        for record in &request.records {
            let suspect = request.suspect(record);
            let named = named_by(log, std::slice::from_ref(record))?.into_iter();
            events.extend(named.filter(|event| suspect.is_none_or(|site| site == event.dot.site)));
        }
    }
    events.sort_by(Event::cmp_total);
    events.dedup_by_key(|event| event.dot);
    Ok(events)
}

/// Returns the events whose originals have a key, if the request is by ids or not trusted. Restoring it would bring
/// them back.
fn hidden_with_key<L: Log>(log: &L, request: &Request, key: &str) -> Result<Vec<Event>, L::Error> {
    let mut events = Vec::new();
    for record in &request.records {
        if !record.is_destroyed && (request.first.key.is_none() || !record.is_trusted) {
            let named = named_by(log, std::slice::from_ref(record))?;
            let originals = originals_of(log, &named)?;
            let had_key = |event: &Event| originals.get(&event.dot).and_then(|whole| whole.key.as_deref()) == Some(key);
            events.extend(named.into_iter().filter(had_key));
        }
    }
    Ok(events)
}

pub(super) fn named_by<L: Log>(log: &L, records: &[Record]) -> Result<Vec<Event>, L::Error> {
    let mut events = Vec::new();
    for record in records {
        events.extend(log.events_of_ids(record.dot.stream, &record.ids(log)?)?);
    }
    events.retain(|event| !is_order(event));
    Ok(events)
}

/// Returns the content that stays of each id: that of its first event, which is the one that views count.
pub(super) fn left_of(events: &[Event], keep: &Keep) -> BTreeMap<Uuid, Content> {
    let mut events: Vec<&Event> = events.iter().collect();
    events.sort_by(|a, b| Event::cmp_total(b, a));
    events.into_iter().map(|event| (event.id, keep.of_event(event))).collect()
}

/// Appends an order of a request, and carries it out.
pub(super) fn give<L: LogMut>(
    log: &mut L,
    stream: StreamId,
    order: Order,
    request: Uuid,
    now_ms: u64,
) -> Result<(), L::Error> {
    let parts = order.split(request, log.site(), now_ms);
    let (orders, mut ids) = (parts.iter().map(|part| part.id).collect(), BTreeSet::new());
    log.append(stream, parts)?;
    for event in log.events_of_ids(stream, &orders)? {
        ids.append(&mut learn(log, &event, true, now_ms)?);
    }
    log.hide(stream, &ids)
}

/// Returns the request with an id, and those that its call has caused.
pub fn requests_of<L: Log<Error: From<ForgetError>>>(log: &L, id: Uuid) -> Result<Vec<Request>, L::Error> {
    let mut found = requests(log.records()?);
    found.retain(|request| request.belongs_to(id));
    if found.is_empty() { Err(ForgetError::NoRequest(id).into()) } else { Ok(found) }
}

/// Stops or approves the destruction of a request's content at this site.
pub fn decide<L: LogMut<Error: From<ForgetError>>>(
    log: &mut L,
    request: &Request,
    decision: Decision,
) -> Result<(), L::Error> {
    if decision == Decision::Stop
        && request.records.iter().all(|record| record.is_destroyed)
        && log.kept_states()?.iter().all(|kept| kept.progress(request) == Progress::Destroyed)
    {
        return Err(ForgetError::Gone(request.first.request).into());
    }
    for record in &request.records {
        let mut record = Record { decision: Some(decision), reviewed_ms: None, ..record.clone() };
        record.keeps_declared = decision == Decision::Approve && request.is_in_force();
        record.unheard.retain(|_| decision != Decision::Approve);
        record.progress = record.hindrance().unwrap_or(Progress::Waiting);
        log.put_record(&record)?;
    }
    Ok(())
}
