//! An event as disks hold it, with its effect on a view of every fold.
//!
//! Invariant: a stored event never changes. Nodes that hold it share it, and the view's columns are read from it only
//! once.

use std::cell::OnceCell;
use std::ops::Deref;
use std::rc::Rc;
use std::sync::LazyLock;

use gundb_core::fold::{EventPosition, Shape};
use gundb_core::view::{EventView, ReadEvent, View};
use gundb_core::{Event, Json, Limits};

use crate::content::DELETED;

/// Definition of each stream's view: a column of every fold.
pub static VIEW: LazyLock<View> = LazyLock::new(|| {
    View {
    key: "@key".parse().expect("a key"),
    filter: None,
    types: None,
    deletes: vec![DELETED.to_owned()],
    begins: Vec::new(),
    query: None,
    columns: r#"{
        "total": {"fold": "sum", "value": "n"}, "events": {"fold": "count"}, "average": {"fold": "avg", "value": "n"},
        "least": {"fold": "min", "value": "n"}, "greatest": {"fold": "max", "value": "n"},
        "last": {"fold": "lww", "value": "s"}, "first": {"fold": "fww", "value": "s"}, "all": {"fold": "mv", "value": "s"},
        "of_greatest": {"fold": "lww", "value": "s", "by": "n"}, "of_least": {"fold": "fww", "value": "s", "by": "n"},
        "in": {"fold": "set", "add": "add", "remove": "remove"}, "rarely_in": {"fold": "rw_set", "add": "add", "remove": "remove"},
        "on": {"fold": "flag", "value": "on"}, "rarely_on": {"fold": "dw_flag", "value": "on"},
        "entries": {"fold": "map", "key": "put", "value": "s", "remove": "drop"},
        "ticks": {"fold": "merge", "value": "ticks", "type": "gcounter"}, "elements": {"fold": "merge", "value": "elements", "type": "set"},
        "register": {"fold": "merge", "value": "register", "type": "lww"}
    }"#
    .parse()
    .expect("columns"),
}
});

/// Structure of the view's rows.
pub static SHAPE: LazyLock<Shape> = LazyLock::new(|| VIEW.shape());

/// A stored event.
pub struct Stored {
    event: Event,
    read: OnceCell<Rc<ReadEvent>>,
}

impl Stored {
    pub fn new(event: Event) -> Rc<Stored> {
        Rc::new(Stored { event, read: OnceCell::new() })
    }

    /// Returns the event as its view reads it.
    pub fn read(&self) -> &Rc<ReadEvent> {
        self.read.get_or_init(|| Rc::new(read(self)))
    }
}

impl Deref for Stored {
    type Target = Event;

    fn deref(&self) -> &Event {
        &self.event
    }
}

fn mark(event: &Event) -> EventPosition {
    EventPosition { hlc: event.hlc, site: event.dot.site, lane: event.dot.lane, seq: event.dot.seq, epoch: event.epoch }
}

fn read(event: &Event) -> ReadEvent {
    let json = |text: &str| Json::parse(text, Limits { depth: 100, bytes: 1 << 20 }).unwrap_or(Json::Null);
    let seen = EventView {
        key: event.key.as_deref(),
        kind: &event.kind,
        id: event.id,
        site: event.dot.site,
        hlc: event.hlc,
        data: &json(&event.data),
        meta: &json(&event.meta),
    };
    ReadEvent { id: event.id, mark: mark(event), reading: VIEW.read(&seen) }
}
