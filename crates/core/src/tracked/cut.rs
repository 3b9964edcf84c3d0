//! Cuts of a table's history. One site writes each row as of an old moment as a *carried row*, which stands for the
//! row's earlier events. The cut is the definition that follows these rows.
//!
//! Invariant: under a cut, a row is a function of its carried row and of the events that the cut does not cover. So it
//! does not matter which of the covered events a site still holds.

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::{CARRIED, CARRIES, INSERTED};
use crate::definitions::DefinitionType;
use crate::fold::{Causality, EventPosition};
use crate::json::{Json, Limits, Object};
use crate::path::{Document, PathSegment};
use crate::{Clock, Dot, Event, Hlc, SiteId, StreamId, as_text};

/// Minimum of new events that a cut covers for each row that it carries. So cuts add at most a quarter to the events.
const EVENTS_PER_ROW: u64 = 4;

/// A cut, as the data of its definition has it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Cut {
    /// The id that its carried rows name.
    pub id: Uuid,
    /// The table's stream.
    #[serde(with = "as_text")]
    pub stream: StreamId,
    /// The site that wrote the carried rows.
    #[serde(with = "as_text")]
    pub site: SiteId,
    /// All covered events are older than this.
    #[serde(with = "as_text")]
    pub before: Hlc,
    /// The events for which the carried rows stand.
    #[serde(with = "as_text")]
    pub covered: Clock,
    /// The further events that its site held in the end, among them the carried rows. Empty until then.
    #[serde(with = "as_text")]
    pub further: Clock,
}

/// The meta of a carried row.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Carried {
    /// Id of its cut.
    pub cut: Uuid,
    /// Positions of the row's live inserts, in total order and without epochs. The row counts as an insert at the first
    /// of them, and whoever has seen any has seen the row.
    pub inserts: Vec<EventPosition>,
    /// Stamp of the last event for which it stands.
    pub last: Hlc,
    /// The key that the row had before.
    pub was: Option<String>,
}

impl Cut {
    /// Returns the key of the definitions of a stream's cuts.
    pub(crate) fn key(stream: StreamId) -> String {
        format!("{}{stream}", DefinitionType::HistoryCut.key_prefix())
    }

    /// Reads the result of [`Cut::text`].
    pub fn parse(text: &str) -> Option<Cut> {
        serde_json::from_str(text).ok()
    }

    /// Returns a cut that covers nothing, for a table that must leave this one and has no other.
    pub fn emptied(&self) -> Cut {
        Cut { id: Uuid::nil(), before: Hlc::MIN, covered: Clock::new(), further: Clock::new(), ..*self }
    }

    /// Returns the cut as JSON.
    pub fn text(&self) -> String {
        serde_json::to_string(self).unwrap_or_default()
    }

    /// Returns the value by which a later cut wins.
    pub fn rank(&self) -> (Hlc, Uuid) {
        (self.before, self.id)
    }

    /// Returns true if it pays to carry so many rows. A new closing site cuts in any case, since sites that join may no
    /// longer trust the former.
    pub fn is_worth(&self, rows: u64, present: Option<&Cut>) -> bool {
        let events = |cut: &Cut| cut.covered.iter().map(|last| last.seq).sum::<u64>();
        present.is_some_and(|cut| cut.site != self.site)
            || events(self) >= present.map_or(0, events) + rows * EVENTS_PER_ROW
    }

    /// Returns true if the carried rows stand for the event at this position.
    pub fn covers(&self, mark: &EventPosition) -> bool {
        self.covered.covers(&mark.dot(self.stream))
    }

    /// Returns true if the cut's site held an event when it finished the cut.
    pub fn knows(&self, dot: &Dot) -> bool {
        self.covered.covers(dot) || self.further.covers(dot)
    }

    /// Returns true if the author of an event lacked some of the covered events.
    pub fn was_incomplete_at(&self, mark: &EventPosition, causality: &impl Causality) -> bool {
        self.covered.iter().any(|Dot { site, lane, seq, .. }| {
            let head = EventPosition { hlc: Hlc::MIN, site, lane, seq, epoch: EventPosition::NO_EPOCH };
            !causality.happened_before(&head, mark)
        })
    }

    /// Returns true if a clock covers all events that the cut needs in order to count.
    pub fn is_within(&self, clock: &Clock) -> bool {
        self.covered <= *clock && self.further <= *clock
    }

    /// Returns true if the carried row at a position is one of this cut's. No other site can add one.
    pub fn owns(&self, carried: &Carried, mark: &EventPosition) -> bool {
        carried.cut == self.id && mark.site == self.site
    }

    /// Returns those of a key's events that count: its carried row as an insert, then the others in their order.
    pub fn counting(&self, events: Vec<Event>) -> Vec<Event> {
        let (carried, mut others): (Vec<_>, Vec<_>) = events.into_iter().partition(|event| event.kind == CARRIED);
        others.retain(|event| !self.covered.covers(&event.dot));
        let is_own =
            |event: &Event| event.dot.site == self.site && Carried::of(event).is_some_and(|it| it.cut == self.id);
        let insert = |event| Event { kind: INSERTED.to_owned(), meta: "{}".to_owned(), ..event };
        carried.into_iter().filter(is_own).map(insert).chain(others).collect()
    }
}

impl Carried {
    /// Reads the meta of an event of type [`CARRIED`]. None if the event was forgotten.
    pub fn read(meta: &dyn Document) -> Option<Carried> {
        let json = meta.at(&[PathSegment::Name(CARRIES.to_owned())])?;
        let Json::Object(object) = &*json else { return None };
        let text = |name| if let Json::String(text) = object.get(name)? { Some(text.as_str()) } else { None };
        let inserts = text("inserts")?.split(',').map(position).collect::<Option<Vec<_>>>()?;
        let (cut, last, was) = (text("cut")?.parse().ok()?, stamp(text("last")?)?, text("was").map(str::to_owned));
        inserts.is_sorted_by(|a, b| a < b).then_some(Carried { cut, inserts, last, was })
    }

    /// Reads an event, if it is a carried row.
    pub fn of(event: &Event) -> Option<Carried> {
        Carried::read(&(event.kind == CARRIED).then(|| Json::parse(&event.meta, Limits::default()))?.ok()?)
    }

    /// Returns the whole meta.
    pub fn to_json(&self) -> Json {
        let text = |at: &EventPosition| format!("{} {} {} {}", at.hlc.to_bits(), at.site, at.lane, at.seq);
        let inserts = Vec::from_iter(self.inserts.iter().map(text)).join(",");
        let members = [("cut", self.cut.to_string()), ("inserts", inserts), ("last", self.last.to_bits().to_string())];
        let members = members.into_iter().chain(self.was.clone().map(|key| ("was", key)));
        let inner = Object::of(members.map(|(name, text)| (name.to_owned(), Json::String(text))).collect());
        Json::Object(Object::of(vec![(CARRIES.to_owned(), Json::Object(inner))]))
    }

    /// For those who tell the rows of one key apart: turns a carried row into a copy of its row's insert, with the dot
    /// of that insert and the time of its own values. Returns other events as they are.
    pub fn as_insert(event: Event) -> Event {
        let found = Carried::of(&event).and_then(|it| Some((it.inserts.first()?.dot(event.dot.stream), it.last)));
        let Some((dot, hlc)) = found else { return event };
        Event { kind: INSERTED.to_owned(), dot, hlc, xact: hlc, epoch: 0, ..event }
    }
}

fn stamp(text: &str) -> Option<Hlc> {
    Hlc::from_bits(text.parse().ok()?)
}

fn position(text: &str) -> Option<EventPosition> {
    let [hlc, site, lane, seq] = Vec::from_iter(text.split(' ')).try_into().ok()?;
    let (site, lane) = (site.parse().ok()?, lane.parse().ok()?);
    let seq = seq.parse().ok().filter(|seq| (1..=crate::SEQ_MAX).contains(seq))?;
    Some(EventPosition { hlc: stamp(hlc)?, site, lane, seq, epoch: EventPosition::NO_EPOCH })
}
