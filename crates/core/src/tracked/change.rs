//! An event of a tracked table's stream, read as a change of a row.
//!
//! Invariant: reading needs no schema and cannot fail, so every site reads an event alike, whoever wrote it.

use uuid::Uuid;

use super::cut::Carried;
use super::moves::Departure;
use super::row::number;
use super::{
    ACT, ADD, AUTHOR, CARRIED, CLASH, CLOSES, DELETED, DOUBT, Doubt, INSERTED, LATE, PAIRED, SEEN, STEP, UPDATED, WAS,
    YIELDED,
};
use crate::clock::Clock;
use crate::decimal::Decimal;
use crate::fold::{Causality, EventPosition, REVERTED};
use crate::hlc::Hlc;
use crate::id::SiteId;
use crate::json::{Json, Object};
use crate::path::{Document, PathSegment};

/// A change of a row.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Change {
    /// Id of the event.
    pub id: Uuid,
    /// Position of the event.
    pub mark: EventPosition,
    /// Effect on the row.
    pub action: Action,
    /// The clash that the event settles.
    pub clash: Option<Box<Clash>>,
    /// Set in a carried row. It counts only once [its cut](super::Cut::apply) has given it a place.
    pub carried: Option<Box<Carried>>,
    /// True if the event's meta has [`ACT`].
    pub is_marked: bool,
    /// The key that an inserted row had before.
    pub(super) was: Option<String>,
    /// True if the event closes the conflicts that its author had seen.
    pub(super) closes: bool,
    /// Set in a delete whose row goes on elsewhere.
    pub departure: Option<Departure>,
    /// True for the delete or insert of a move, if [its id leads to the other](super::other_half).
    pub is_paired: bool,
    /// The step of the schema that has made the change.
    pub step: Option<u32>,
    /// Set in the update by which a step asks a person to look at the row.
    pub doubt: Option<Doubt>,
    /// The site that wrote the event, or its original.
    pub(super) author: SiteId,
    /// Positions of later events with the same id.
    pub(super) others: Vec<EventPosition>,
    pub(super) delayed_since: Option<Hlc>,
    /// Events that the author had seen beyond its epoch.
    pub(super) seen: Option<Clock>,
}

/// Effect of an event on a row.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Action {
    /// Begins a life of the row, which lasts until a delete has seen it.
    Insert(Write),
    /// Changes the row, as long as an insert lives that it has seen.
    Update(Write),
    /// Ends the lives that it has seen.
    Delete,
    /// Replaces or undoes values of the write that [`Change::clash`] names.
    Yield(Write),
    /// Takes out the event from whose id its own is derived.
    Revert,
    /// Does nothing, for this reason.
    Invalid(&'static str),
}

/// The values that an event gives to columns.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Write {
    /// New values.
    pub values: Vec<(String, Json)>,
    /// Amounts to add.
    pub amounts: Vec<(String, Decimal)>,
}

/// Two rows that had one unique value.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Clash {
    /// Id of the write that gives way.
    pub of: Uuid,
    /// Columns in which that write is undone.
    pub undone: Vec<String>,
    /// Name of the constraint at the site that noticed.
    pub constraint: String,
    /// Key of the row that keeps the value.
    pub holder: String,
}

impl Change {
    /// Reads an event. `data` has the members of its data, or None if that is no object.
    pub fn read(
        id: Uuid,
        mark: EventPosition,
        kind: &str,
        data: Option<Vec<(String, Json)>>,
        meta: Option<&dyn Document>,
    ) -> Change {
        let member = |name: &str| meta?.at(&[PathSegment::Name(name.to_owned())]);
        let clash = member(CLASH).and_then(|json| Clash::read(&json)).map(Box::new);
        let write = |action: fn(Write) -> Action| Write::read(data).map_or_else(Action::Invalid, action);
        let carried = meta.filter(|_| kind == CARRIED).and_then(Carried::read).map(Box::new);
        let action = match kind {
            CARRIED if carried.is_some() => write(Action::Insert),
            INSERTED => write(Action::Insert),
            UPDATED => write(Action::Update),
            YIELDED if clash.is_some() => write(Action::Yield),
            DELETED => Action::Delete,
            REVERTED => Action::Revert,
            _ => Action::Invalid("its type is not Inserted, Updated or Deleted"),
        };
        let delayed_since = member(LATE).and_then(|json| text(&json)?.parse().ok());
        let seen = member(SEEN).and_then(|json| text(&json)?.parse().ok());
        let closes =
            member(CLOSES).is_some_and(|json| *json == Json::Bool(true)) && matches!(action, Action::Update(_));
        let was = match kind {
            INSERTED => member(WAS).and_then(|json| text(&json).map(str::to_owned)),
            _ => carried.as_ref().and_then(|carried| carried.was.clone()),
        };
        let is_marked = member(ACT).is_some_and(|json| *json == Json::Bool(true));
        let departure = meta.filter(|_| action == Action::Delete).and_then(Departure::read);
        let is_paired = meta.is_some() && [INSERTED, DELETED].contains(&kind) && member(PAIRED).is_some();
        let step = member(STEP).and_then(|json| json.to_string().parse().ok());
        let doubt = step.and_then(|_| Doubt::named(text(&*member(DOUBT)?)?));
        let (author, others) = (member(AUTHOR).and_then(|json| text(&json)?.parse().ok()).unwrap_or(mark.site), vec![]);
        Change {
            id,
            mark,
            action,
            clash,
            carried,
            is_marked,
            was,
            closes,
            departure,
            is_paired,
            step,
            doubt,
            author,
            others,
            delayed_since,
            seen,
        }
    }

    /// Returns the values of an insert or update.
    pub fn write(&self) -> Option<&Write> {
        match &self.action {
            Action::Insert(write) | Action::Update(write) => Some(write),
            _ => None,
        }
    }

    /// Returns true for an update that only says something in its meta.
    pub fn is_empty_update(&self) -> bool {
        matches!(&self.action, Action::Update(write) if *write == Write::default())
    }

    /// Returns true if the author's site held the other event.
    pub fn has_seen(&self, other: &Change, causality: &impl Causality) -> bool {
        std::iter::once(&other.mark).chain(&other.others).any(|mark| self.has_seen_at(mark, causality))
    }

    /// Returns true if the author's site held the event at this position.
    pub(super) fn has_seen_at(&self, mark: &EventPosition, causality: &impl Causality) -> bool {
        let mut heads = self.seen.iter().flat_map(Clock::iter);
        *mark < self.mark
            && (heads.any(|head| (head.site, head.lane) == (mark.site, mark.lane) && head.seq >= mark.seq)
                || causality.happened_before(mark, &self.mark))
    }

    /// Returns the stamp from which on the author's row lacked the events of other sites, if it was delayed.
    pub fn delayed_since(&self) -> Option<Hlc> {
        self.delayed_since
    }

    /// Returns true if the change closes the conflicts that its author had seen.
    pub fn closes(&self) -> bool {
        self.closes
    }

    /// Returns true if the change can only be in conflict with a concurrent one, and closes no conflict.
    pub fn is_plain(&self) -> bool {
        self.delayed_since.is_none()
            && self.clash.is_none()
            && self.action != Action::Revert
            && !self.closes
            && self.doubt.is_none()
    }

    /// Returns true if the author's row showed the other event too.
    pub(super) fn knew_of(&self, other: &Change, causality: &impl Causality) -> bool {
        let was_delayed = other.author != self.author && self.delayed_since.is_some_and(|hlc| other.mark.hlc >= hlc);
        !was_delayed && self.has_seen(other, causality)
    }
}

impl Action {
    /// Returns the type of events with this effect.
    pub fn kind(&self) -> Option<&'static str> {
        match self {
            Action::Insert(_) => Some(INSERTED),
            Action::Update(_) => Some(UPDATED),
            Action::Delete => Some(DELETED),
            Action::Yield(_) => Some(YIELDED),
            Action::Revert => Some(REVERTED),
            Action::Invalid(_) => None,
        }
    }
}

impl Write {
    fn read(data: Option<Vec<(String, Json)>>) -> Result<Write, &'static str> {
        const NO_NUMBERS: &str = "its member \"gundb.add\" is not an object of finite numbers";
        let mut values = data.ok_or("its data is not an object")?;
        let amounts = match values.iter().position(|(name, _)| name == ADD).map(|at| values.remove(at).1) {
            None => Vec::new(),
            Some(Json::Object(amounts)) => {
                let amounts = amounts.entries().iter().map(|(name, json)| Some((name.clone(), number(json)?)));
                amounts.collect::<Option<_>>().ok_or(NO_NUMBERS)?
            }
            Some(_) => return Err(NO_NUMBERS),
        };
        Ok(Write { values, amounts })
    }

    /// Returns the value that is written to a column.
    pub(super) fn value(&self, column: &str) -> Option<&Json> {
        self.values.iter().find(|(name, _)| name == column).map(|(_, value)| value)
    }

    /// Returns the columns that are set or added to.
    pub fn columns(&self) -> impl Iterator<Item = &str> {
        let added = self.amounts.iter().map(|(name, _)| name.as_str());
        self.values.iter().map(|(name, _)| name.as_str()).chain(added)
    }
}

impl Clash {
    /// Reads the member [`CLASH`] of an event's meta.
    pub fn read(json: &Json) -> Option<Clash> {
        let Json::Object(object) = json else { return None };
        let Json::Array(undone) = object.get("undone")? else { return None };
        Some(Clash {
            of: text(object.get("of")?)?.parse().ok()?,
            undone: undone.iter().map(|name| text(name).map(str::to_owned)).collect::<Option<_>>()?,
            constraint: text(object.get("constraint")?)?.to_owned(),
            holder: text(object.get("holder")?)?.to_owned(),
        })
    }

    /// Returns the member [`CLASH`] of an event's meta.
    pub fn to_json(&self) -> Json {
        let members = [
            ("of", Json::String(self.of.to_string())),
            ("undone", Json::Array(self.undone.iter().cloned().map(Json::String).collect())),
            ("constraint", Json::String(self.constraint.clone())),
            ("holder", Json::String(self.holder.clone())),
        ];
        Json::Object(Object::of(members.map(|(name, json)| (name.to_owned(), json)).into()))
    }
}

pub(super) fn text(json: &Json) -> Option<&str> {
    match json {
        Json::String(text) => Some(text),
        _ => None,
    }
}
