//! An event as disks hold it, with its effects on the views.
//!
//! Invariant: a stored event never changes. Nodes that hold it share it, and the views' columns are read from it only
//! once.

use std::cell::OnceCell;
use std::ops::Deref;
use std::rc::Rc;

use gundb_core::fold::EventPosition;
use gundb_core::path::EventView;
use gundb_core::view::ReadEvent;
use gundb_core::{Event, Json, Limits};

use crate::definition::DEFINITIONS;

/// A stored event.
pub struct Stored {
    event: Event,
    read: OnceCell<[Rc<ReadEvent>; 2]>,
}

impl Stored {
    pub fn new(event: Event) -> Rc<Stored> {
        Rc::new(Stored { event, read: OnceCell::new() })
    }

    /// Returns the event as each view reads it.
    pub fn read(&self) -> &[Rc<ReadEvent>; 2] {
        self.read.get_or_init(|| read(self))
    }
}

impl Deref for Stored {
    type Target = Event;

    fn deref(&self) -> &Event {
        &self.event
    }
}

pub fn mark(event: &Event) -> EventPosition {
    EventPosition { hlc: event.hlc, site: event.dot.site, lane: event.dot.lane, seq: event.dot.seq, epoch: event.epoch }
}

fn read(event: &Event) -> [Rc<ReadEvent>; 2] {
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
    DEFINITIONS
        .each_ref()
        .map(|one| Rc::new(ReadEvent { id: event.id, mark: mark(event), reading: one.view.read(&seen) }))
}
