//! Appends of this site's events: checked first, then written as one transaction, all or none.
//!
//! Invariant: everything that can be rejected is rejected before the first write. The exception is an event that a
//! strict view cannot fold: it rolls back what was written.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use gundb_core::definitions::STREAM_DECLARED;
use gundb_core::forget::{FORGOTTEN, is_shortened};
use gundb_core::log::NewEvent;
use gundb_core::sync::filter::Filter;
use gundb_core::tracked::CARRIED;
use gundb_core::{Clock, Dot, Event, Hlc, Json, JsonProblem, Limits, StreamId, TooLarge};
use gundb_site::append::{Invalid, check_key, check_type};
use serde_json::Value;
use uuid::Uuid;

use crate::error::{Error, Kind, Reason, Result};
use crate::store::Edge;
use crate::store::definitions::Stream;
use crate::store::dropped_keys::dropped_of_key;
use crate::store::frames::DATA_BYTES_MAX;
use crate::store::last_words::stored_peers;
use crate::store::reader::Reader;
use crate::store::routing::{Change, Router};
use crate::store::tables;
use crate::store::transaction::{EventSource, StoreTransaction, now_ms, random, uuid_v7};

const DEPTH_MAX: usize = 1_000;

#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct New {
    /// Name of the stream.
    pub stream: String,
    /// Event type.
    pub kind: String,
    /// The entity that the event is about.
    pub key: Option<String>,
    /// JSON document.
    pub data: String,
    /// JSON object with metadata. None means an empty one.
    pub meta: Option<String>,
    /// Idempotency key. None means a random one.
    pub id: Option<Uuid>,
    /// Number of events that the key must have before this one.
    pub expected_version: Option<u64>,
}

impl New {
    /// Sets the entity that the event is about.
    pub fn key(self, key: impl Into<String>) -> New {
        New { key: Some(key.into()), ..self }
    }

    /// Sets the idempotency key.
    pub fn id(self, id: Uuid) -> New {
        New { id: Some(id), ..self }
    }

    /// Sets the number of events that the key must have before this one.
    pub fn expected_version(self, version: u64) -> New {
        New { expected_version: Some(version), ..self }
    }

    /// Sets the metadata, which must serialize to a JSON object.
    pub fn meta(self, meta: &impl serde::Serialize) -> Result<New> {
        let meta = serde_json::to_string(meta);
        let meta = meta.map_err(|why| Error::new(Kind::Invalid, format!("cannot write the meta as JSON: {why}")))?;
        Ok(New { meta: Some(meta), ..self })
    }
}

/// Result of an append.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Appended {
    /// Identity of the event. For a duplicate it is that of the first event with the id.
    pub dot: Dot,
    pub id: Uuid,
    pub hlc: Hlc,
    /// The key's new version, if one was expected.
    pub version: Option<u64>,
    /// True if an event with this id was there already.
    pub duplicate: bool,
}

/// Limits on the depth and size of an event's documents.
pub fn json_limits() -> Limits {
    Limits { depth: DEPTH_MAX, bytes: DATA_BYTES_MAX }
}

impl New {
    /// Validates the event. Returns its data and meta as printed by jsonb.
    pub fn documents(&self) -> Result<(String, String)> {
        let Ready { data, meta, .. } = Ready::of(self.clone())?;
        Ok((data, meta))
    }
}

/// A validated event with its documents as printed by jsonb.
#[derive(Clone)]
struct Ready {
    new: New,
    data: String,
    meta: String,
    value: Value,
}

impl Edge {
    /// Appends events as one transaction, all or none. Every event covered by `depends_on` must be held here.
    pub fn append(&self, events: Vec<New>, depends_on: Option<Clock>) -> Result<Vec<Appended>> {
        self.append_within(None, events, depends_on)
    }

    /// Like [`Edge::append`], for a caller whose events of tables may go only to the scopes that a filter matches.
    pub(crate) fn append_within(
        &self,
        allowed: Option<Filter>,
        events: Vec<New>,
        depends_on: Option<Clock>,
    ) -> Result<Vec<Appended>> {
        // Validate before calling the writer thread, to keep its work short.
        let ready = events.into_iter().enumerate();
        let ready = ready.map(|(at, new)| Ready::of(new).map_err(|why| why.of_event(at)));
        let ready = ready.collect::<Result<Vec<_>>>()?;
        self.writer.call(false, move |writing| {
            writing.has_appended = true;
            let routed = routed(writing, allowed.as_ref(), &ready)?;
            append(writing, routed.as_deref().unwrap_or(&ready), depends_on.as_ref())
        })
    }

    pub fn append_one(&self, event: New) -> Result<Appended> {
        let appended = self.append(vec![event], None)?;
        appended.into_iter().next().ok_or_else(|| Error::new(Kind::Storage, "an appended event is missing"))
    }
}

impl Ready {
    fn of(new: New) -> Result<Ready> {
        let invalid = |message: String| Err(Error::new(Kind::Invalid, message));
        let refusal = |why: Invalid| Error::new(Kind::Invalid, why.to_string()).hint(why.hint());
        check_type(&new.kind).map_err(refusal)?;
        if new.kind == FORGOTTEN {
            let message = format!("cannot append an event of type \"{FORGOTTEN}\"");
            return Err(Error::new(Kind::Invalid, message).hint("Use gundb forget."));
        }
        if new.kind == CARRIED {
            return invalid(format!("cannot append an event of type \"{CARRIED}\""));
        }
        check_key(new.key.as_deref()).map_err(refusal)?;
        if [Some(&new.kind), new.key.as_ref()].into_iter().flatten().any(|text| text.contains('\0')) {
            return invalid("an event's type and key cannot contain a zero byte".to_owned());
        }
        if new.expected_version.is_some() && new.key.is_none() {
            return Err(Error::new(Kind::Invalid, "an expected version requires a key")
                .hint("The version is the number of events of a key. Pass the key, or omit the version."));
        }
        let (data, json) = canonical("data", &new.data)?;
        let (meta, _) = canonical("meta", new.meta.as_deref().unwrap_or("{}"))?;
        if !meta.starts_with('{') {
            return invalid("an event's meta must be a JSON object".to_owned());
        }
        Ok(Ready { value: Value::from(&json), data, meta, new })
    }
}

/// Returns the document as printed by jsonb.
fn canonical(what: &str, text: &str) -> Result<(String, Json)> {
    let too_large = |why: TooLarge| {
        Error::new(Kind::Invalid, format!("the {what} is too large: {why}"))
            .hint("Store large content elsewhere, and append a reference to it.")
            .reason(Reason::TooLarge)
    };
    let json = Json::parse(text, json_limits()).map_err(|why| match why.problem {
        JsonProblem::TooLarge(why) => too_large(why),
        _ => Error::new(Kind::Invalid, format!("the {what} is not valid JSON for jsonb: {why}"))
            .hint("PostgreSQL's jsonb allows no \\u0000, no unpaired surrogates, and no numbers out of range."),
    })?;
    let text = json.to_text(DATA_BYTES_MAX).map_err(too_large)?;
    Ok((text, json))
}

/// Sends the events of tables with scopes to those scopes, and declares the new ones. Returns None if there are none.
fn routed(
    writing: &mut StoreTransaction<'_, '_>,
    allowed: Option<&Filter>,
    ready: &[Ready],
) -> Result<Option<Vec<Ready>>> {
    let tables = &writing.state.definitions.scoped_tables;
    if !tables.iter().any(|table| ready.iter().any(|one| one.new.stream == table.stream)) {
        return Ok(None);
    }
    let (mut all, mut scopes) = (Vec::<Ready>::new(), BTreeSet::new());
    let allowed = allowed.cloned().unwrap_or_else(Filter::all);
    let peers = || stored_peers(&*writing.tables, writing.state.site, writing.directory);
    let mut router = Router::new(&*writing, &writing.state.definitions, &writing.state.clock, &allowed, &peers);
    for (at, one) in ready.iter().enumerate() {
        let New { stream, kind, key, id, expected_version, .. } = &one.new;
        let (key, expects_version) = (key.as_deref(), expected_version.is_some());
        let change = Change { stream, kind, key, id: *id, data: &one.value, expects_version };
        all.push(match router.route(&change).map_err(|why| why.of_event(at))? {
            None => one.clone(),
            Some((stream, key)) => {
                scopes.insert(stream.clone());
                Ready::of(New { stream, key: Some(key), ..one.new.clone() }).map_err(|why| why.of_event(at))?
            }
        });
    }
    for name in scopes {
        if !writing.state.definitions.streams.contains_key(&name) {
            define(writing, STREAM_DECLARED, &name, &serde_json::json!({ "name": name, "closed": false }))?;
        }
    }
    Ok(Some(all))
}

/// Outcome planned for an event.
enum Planned {
    Store {
        stream: StreamId,
        version: Option<u64>,
        id: Uuid,
    },
    /// A duplicate of an event in the store, which is the first with this id.
    There(Box<Appended>),
    /// A duplicate of the event at this index in the same call.
    Again(usize),
}

fn append(
    writing: &mut StoreTransaction<'_, '_>,
    ready: &[Ready],
    depends_on: Option<&Clock>,
) -> Result<Vec<Appended>> {
    if let Some(missing) = depends_on.map(|clock| clock.difference(&writing.state.clock))
        && let Some(dot) = missing.iter().next()
    {
        let origin = writing.state.definitions.origin(dot.site, dot.stream);
        return Err(Error::new(
            Kind::Conflict,
            format!("the event depends on events of {origin} that have not arrived at this site"),
        )
        .hint("Wait until it has arrived. gundb clock shows which events this site has.")
        .reason(Reason::NotHeld));
    }
    let planned = plan(writing, ready)?;
    let fresh = ready.iter().all(|ready| ready.new.id.is_none());
    let events = events(writing, ready, &planned)?;
    writing.store_events(&events, EventSource::Own { fresh })?;
    let mut stored = events.iter();
    let mut appended: Vec<Appended> = Vec::with_capacity(ready.len());
    for planned in planned {
        appended.push(match planned {
            Planned::There(there) => *there,
            Planned::Again(at) => Appended { version: None, duplicate: true, ..first(&appended, at)?.clone() },
            Planned::Store { version, .. } => {
                let event = stored.next().ok_or_else(|| Error::damaged("a stored event is missing"))?;
                Appended { dot: event.dot, id: event.id, hlc: event.hlc, version, duplicate: false }
            }
        });
    }
    Ok(appended)
}

fn first(appended: &[Appended], at: usize) -> Result<&Appended> {
    appended.get(at).ok_or_else(|| Error::damaged("an event repeats one that is missing"))
}

/// Plans the outcome of each event. Writes nothing.
fn plan(writing: &StoreTransaction<'_, '_>, ready: &[Ready]) -> Result<Vec<Planned>> {
    let mut plan = Plan::default();
    for (at, one) in ready.iter().enumerate() {
        let stream = writing.state.definitions.users_stream(&one.new.stream)?;
        let planned = plan.next(writing, stream, ready, at, one).map_err(|why| why.of_event(at))?;
        plan.planned.push(planned);
    }
    Ok(plan.planned)
}

/// Outcomes planned so far.
#[derive(Default)]
struct Plan<'a> {
    planned: Vec<Planned>,
    by_id: HashMap<(StreamId, Uuid), usize>,
    versions: BTreeMap<(StreamId, &'a str), u64>,
}

impl<'a> Plan<'a> {
    fn next(
        &mut self,
        writing: &StoreTransaction<'_, '_>,
        stream: &Stream,
        ready: &[Ready],
        at: usize,
        one: &'a Ready,
    ) -> Result<Planned> {
        let Plan { planned, by_id, versions } = self;
        let new = &one.new;
        let id = match new.id {
            Some(id) => {
                if let Some(first) = by_id.insert((stream.id, id), at) {
                    by_id.insert((stream.id, id), first);
                    let same = ready.get(first).is_some_and(|first| first.says_the_same(one));
                    return if same { Ok(Planned::Again(first)) } else { Err(id_conflict(&new.stream, &id)) };
                }
                if let Some(there) = there(writing, stream.id, one, &id)? {
                    return Ok(Planned::There(Box::new(there)));
                }
                id
            }
            None => uuid_v7(now_ms())?,
        };
        stream.check(&new.stream, &new.kind, &one.value)?;
        let mut version = None;
        if let Some(key) = &new.key {
            if let Some(expected) = new.expected_version {
                let actual = match versions.get(&(stream.id, key.as_str())) {
                    Some(version) => *version,
                    None => count(writing, stream.group, stream.id, key, planned, ready)?,
                };
                if actual != expected {
                    return Err(Error::new(
                        Kind::Conflict,
                        format!("key \"{key}\" of stream \"{}\" has version {actual}, not {expected}", new.stream),
                    )
                    .hint("Read the key's events again, repeat the decision, and append with the new version.")
                    .reason(Reason::VersionChanged));
                }
                versions.insert((stream.id, key.as_str()), actual);
                version = Some(actual + 1);
            }
            if let Some(version) = versions.get_mut(&(stream.id, key.as_str())) {
                *version += 1;
            }
        }
        Ok(Planned::Store { stream: stream.id, version, id })
    }
}

/// Returns the event that already has this id. Fails if its content differs.
fn there(writing: &StoreTransaction<'_, '_>, stream: StreamId, new: &Ready, id: &Uuid) -> Result<Option<Appended>> {
    let Some((_, event)) = writing.tables.events_of_id(stream, id)?.into_iter().next() else { return Ok(None) };
    let same = event.kind == new.new.kind
        && event.key == new.new.key
        && event.data == new.data
        && without_actor(&event.meta) == without_actor(&new.meta);
    if !same && !is_shortened(&event) {
        return Err(id_conflict(&new.new.stream, id));
    }
    Ok(Some(Appended { dot: event.dot, id: *id, hlc: event.hlc, version: None, duplicate: true }))
}

/// Removes the `actor`, which PostgreSQL adds to the metadata and the author did not write.
fn without_actor(meta: &str) -> Option<Value> {
    let mut value = serde_json::from_str::<Value>(meta).ok()?;
    if let Some(object) = value.as_object_mut() {
        object.remove("actor");
    }
    Some(value)
}

fn id_conflict(stream: &str, id: &Uuid) -> Error {
    Error::new(Kind::Conflict, format!("stream \"{stream}\" already has a different event with id {id}"))
        .hint("An event that is appended again with the same id must have the same type, key, data and meta.")
        .reason(Reason::IdTaken)
}

/// Counts the events of a key, each id once, including those planned earlier in the same call. Fails if the stream
/// has holes.
fn count(
    writing: &StoreTransaction<'_, '_>,
    group: u32,
    stream: StreamId,
    key: &str,
    planned: &[Planned],
    ready: &[Ready],
) -> Result<u64> {
    let definitions = &writing.state.definitions;
    let dropped = if definitions.has_retention { dropped_of_key(writing.tables, stream, key)? } else { Ok(0) };
    let dropped = dropped.map_err(|why| {
        let name = definitions.name(stream).unwrap_or_default();
        Error::new(Kind::Conflict, format!("cannot check the expected version in stream \"{name}\": {why}"))
            .hint("Append at a site that keeps all events, or omit the version.")
    })?;
    let mut ids = std::collections::HashSet::new();
    let mut places = Vec::new();
    writing.tables.each_keyed(group, Some(tables::hash(key.as_bytes())), &mut |_, place| {
        places.push(place);
        Ok(true)
    })?;
    for place in places {
        let event = writing.tables.event(place)?.ok_or_else(|| Error::damaged("a key refers to a missing event"))?;
        if event.key.as_deref() == Some(key) {
            ids.insert(event.id);
        }
    }
    let before = planned.iter().zip(ready).filter(|(planned, ready)| {
        matches!(planned, Planned::Store { stream: of, .. } if *of == stream) && ready.new.key.as_deref() == Some(key)
    });
    Ok(dropped + ids.len() as u64 + before.count() as u64)
}

/// Builds the events with their dots, stamps, epochs and chains.
fn events(writing: &mut StoreTransaction<'_, '_>, ready: &[Ready], planned: &[Planned]) -> Result<Vec<Event>> {
    let mut heads = BTreeMap::new();
    let mut events = Vec::with_capacity(ready.len());
    let mut xact = None;
    for (ready, planned) in ready.iter().zip(planned) {
        let Planned::Store { stream, id, .. } = planned else { continue };
        let lane = writing.own_lane(*stream)?;
        let head = *heads.entry(lane).or_insert_with(|| writing.head(&lane));
        let hlc = writing.stamp()?;
        let dot = Dot::new(lane.site, lane.stream, lane.lane, head.seq + 1);
        let mut event = Event {
            dot: dot.ok_or_else(|| Error::new(Kind::Storage, "the lane is full"))?,
            hlc,
            xact: *xact.get_or_insert(hlc),
            epoch: writing.state.epoch,
            id: *id,
            kind: ready.new.kind.clone(),
            key: ready.new.key.clone(),
            data: ready.data.clone(),
            meta: ready.meta.clone(),
            salt: random()?,
            chain: head.chain,
        };
        event.chain = event.chain_after(&head.chain);
        heads.insert(lane, gundb_core::apply::LaneHead { seq: event.dot.seq, hlc, chain: event.chain });
        events.push(event);
    }
    writing.state.is_epoch_used |= !events.is_empty();
    record_span(writing, &events)?;
    Ok(events)
}

/// Records the greatest stamp of a transaction that spans several streams.
fn record_span(writing: &mut StoreTransaction<'_, '_>, events: &[Event]) -> Result<()> {
    let (Some(first), Some(last)) = (events.first(), events.last()) else { return Ok(()) };
    if events.iter().any(|event| event.dot.stream != first.dot.stream) {
        writing.change();
        let id = first.transaction();
        writing.tables.span.insert(&tables::transaction_bytes(&id), last.hlc.to_bits())?;
    }
    Ok(())
}

impl Ready {
    fn says_the_same(&self, other: &Ready) -> bool {
        (&self.new.kind, &self.new.key, &self.data, &self.meta)
            == (&other.new.kind, &other.new.key, &other.data, &other.meta)
    }
}

/// Appends a definition to the system stream within a transaction.
pub fn define(writing: &mut StoreTransaction<'_, '_>, kind: &str, key: &str, data: &Value) -> Result<()> {
    debug_assert!(
        gundb_core::definitions::is_listed(kind, key),
        "gundb_core::definitions lacks {kind} with the key {key}"
    );
    let (kind, key, data, meta) = (kind.to_owned(), Some(key.to_owned()), data.to_string(), "{}".to_owned());
    let event = NewEvent { id: uuid_v7(now_ms())?, kind, key, data, meta };
    append_own(writing, gundb_core::stream_name::system_stream(), vec![event])
}

/// Appends events that gundb itself has made, with ids that are new here, within a transaction.
pub fn append_own(writing: &mut StoreTransaction<'_, '_>, stream: StreamId, new: Vec<NewEvent>) -> Result<()> {
    let (mut ready, mut planned) = (Vec::new(), Vec::new());
    for NewEvent { id, kind, key, data, meta } in new {
        let (data, meta) = (canonical("data", &data)?.0, canonical("meta", &meta)?.0);
        ready.push(Ready { new: New { kind, key, ..New::default() }, data, meta, value: Value::Null });
        planned.push(Planned::Store { stream, version: None, id });
    }
    let events = events(writing, &ready, &planned)?;
    writing.store_events(&events, EventSource::Own { fresh: true }).map(drop)
}

/// Appends events that revert others within a transaction. Each has an id, the event that it reverts, and its key.
pub fn append_reverts(writing: &mut StoreTransaction<'_, '_>, reverts: Vec<New>) -> Result<Vec<Appended>> {
    let ready = reverts.into_iter().map(Ready::of).collect::<Result<Vec<_>>>()?;
    append(writing, &ready, None)
}
