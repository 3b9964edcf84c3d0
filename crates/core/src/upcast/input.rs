//! The input of a view: which events of its stream it reads, and in which form.
//!
//! Invariant: a view records its input as texts, and is rebuilt when they change. Those texts are a stored format.

use uuid::Uuid;

use super::{Upcast, Upcasts};
use crate::Hlc;
use crate::definitions::UPCAST_DEFINED;
use crate::fold::{Effect, EventPosition, FoldEvent, REVERTED};
use crate::path::EventView;
use crate::tracked::{CARRIED, Carried, Cut, INSERTED};
use crate::view::{Reading, View};

/// Start of the text by which a view records its window.
const SINCE: &str = "since ";
/// Start of the text by which a view records its kept state.
const KEPT: &str = "kept ";
/// Start of the text by which a view records its cut.
const CUT: &str = "cut ";

/// The events that a view reads, and their form.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct ViewInput {
    /// The upcasts of its stream.
    pub upcasts: Upcasts,
    /// The view reads no event before this stamp.
    pub since: Option<Hlc>,
    /// The cut at `since`, if the stream is a table's history.
    pub cut: Option<Cut>,
    /// Id of the [kept state](crate::kept_state::KeptState) that a view has in place of a window.
    pub kept: Option<Uuid>,
}

impl ViewInput {
    /// Returns the input of a view with or without kept state.
    pub fn for_view(self, kept: Option<Uuid>) -> ViewInput {
        ViewInput { since: self.since.filter(|_| kept.is_none()), kept, ..self }
    }

    /// Returns the form in which a view records the input that it was built with.
    pub fn texts(&self) -> Vec<String> {
        let cut = self.cut.as_ref().map(|cut| format!("{CUT}{}", cut.text()));
        self.upcasts
            .iter()
            .map(Upcast::data)
            .chain(cut)
            .chain(self.kept.map(|id| format!("{KEPT}{id}")))
            .chain(self.since.map(|since| format!("{SINCE}{}", since.to_bits())))
            .collect()
    }

    /// Reads the result of [`ViewInput::texts`].
    pub fn from_texts(texts: &[String]) -> ViewInput {
        let since = texts.last().and_then(|text| Hlc::from_bits(text.strip_prefix(SINCE)?.parse().ok()?));
        let cut = texts.iter().find_map(|text| Cut::parse(text.strip_prefix(CUT)?));
        let kept = texts.last().and_then(|text| text.strip_prefix(KEPT)?.parse().ok());
        ViewInput { since, cut, kept, upcasts: Upcasts::of(texts.iter().map(|data| (UPCAST_DEFINED, data.as_str()))) }
    }

    /// Reads an event for a view, in its new form.
    pub fn read(&self, view: &View, event: &EventView<'_>) -> Reading {
        let is_too_old = Some(event.hlc) < self.since && event.kind != REVERTED;
        if is_too_old { Reading::NotTaken } else { self.upcasts.read(view, event) }
    }

    /// Like [`ViewInput::read`], for an event that is stored. Under a cut, a carried row is read as the row's insert.
    pub fn read_at(&self, view: &View, event: &EventView<'_>, at: &EventPosition) -> Reading {
        let Some(cut) = &self.cut else { return self.read(view, event) };
        if event.kind != CARRIED {
            return if cut.covers(at) && event.kind != REVERTED { Reading::NotTaken } else { view.read(event) };
        }
        let carried = Carried::read(event.meta).filter(|carried| cut.owns(carried, at));
        let Some((&mark, others)) = carried.as_ref().and_then(|it| it.inserts.split_first()) else {
            return Reading::NotTaken;
        };
        let mut reading = view.read(&EventView { kind: INSERTED, site: mark.site, hlc: mark.hlc, ..*event });
        if let Reading::Event { rows, .. } = &mut reading {
            for row in rows {
                let effect = std::mem::replace(&mut row.effect, Effect::Delete);
                row.effect = Effect::Carried(Box::new(FoldEvent { mark, others: others.to_vec(), effect }));
            }
        }
        reading
    }
}
