//! A site's work on cuts, in the steps that PostgreSQL's worker takes (`src/retention/cutting.rs`).

use gundb_core::retention::{ClosedHistory, Cuts, Settings};
use gundb_core::tracked::{Action, CARRIED, Carry, Cut};
use gundb_core::{Hlc, Json};
use uuid::Uuid;

use super::events::Written;
use super::users::Draft;
use super::{AFTER_MS, CHANGES_NO_ROW, Mutation, Node, World};
use crate::Failure;
use crate::retention::{STREAM, ensure};
use crate::tables::schema::Key;

/// Chance of a crash after each carried row.
const CRASH_PERCENT: u64 = 10;

impl World {
    /// Acknowledges, follows the newest cut, and makes the next if this is the closing site.
    pub(super) fn work(&mut self, at: usize) -> Result<(), Failure> {
        let settings = self.nodes[at].site.settings();
        self.nodes[at].site.review_retention();
        self.follow(at)?;
        self.cut(at, &settings)?;
        self.check_rows(at)
    }

    pub(super) fn follow(&mut self, at: usize) -> Result<(), Failure> {
        let node = &mut self.nodes[at];
        let cuts = Cuts::read(&node.site, STREAM).expect("memory");
        let Some(cut) = cuts.next(node.cut(), &node.held(), &node.holes()) else { return Ok(()) };
        let what = if node.is_complete() { "cut followed" } else { "cut covers holes" };
        (node.site.retention.rows_cut, node.draft) = (Some(cut), None);
        self.hit(at, what);
        self.check_read_copy(at, Node::cut)
    }

    fn cut(&mut self, at: usize, settings: &Settings) -> Result<(), Failure> {
        let node = &self.nodes[at];
        if settings.closed_here().next().is_none() || !node.is_complete() {
            return Ok(());
        }
        let members = node.site.members();
        let Some(closed) = ClosedHistory::of(settings, &members, STREAM) else { return Ok(()) };
        let is_resumed = node.draft.is_some();
        let Some(draft) = self.nodes[at].draft.take().or_else(|| self.survey(at, &closed)) else { return Ok(()) };
        let (Ok(carried), before) = (self.carry(at, &draft), self.rows(at)) else {
            self.hit(at, "draft given up");
            return Ok(());
        };
        for (key, row) in carried {
            self.append(at, key, row, "carried row");
            if self.random.percent(CRASH_PERCENT) {
                self.nodes[at].draft = Some(draft);
                self.restart(at);
                self.hit(at, "crash within a cut");
                return Ok(());
            }
        }
        let node = &self.nodes[at];
        node.site.append_definition(Cuts::event(&draft, &node.held(), Uuid::nil()));
        if node.cut().is_some_and(|present| present.site != draft.site) {
            self.hit(at, "closing site changed");
        }
        self.hit(at, if is_resumed { "cut after a crash" } else { "cut" });
        self.follow(at)?;
        // Old writes may have arrived since the first rows were carried.
        let (after, is_excused) = (self.rows(at), is_resumed && self.is_troubled);
        ensure(before == after || is_excused, CHANGES_NO_ROW, &self.nodes[at].site, (&before, &after))
    }

    /// Returns the draft of a cut, if one is due, possible and worth its rows.
    fn survey(&mut self, at: usize, closed: &ClosedHistory<'_>) -> Option<Cut> {
        let node = &self.nodes[at];
        let mut before = match self.mutation {
            Some(Mutation::MembersNotAwaited) => Hlc::new(self.now_ms - AFTER_MS, 0),
            _ => closed.due(&node.site, node.cut().map_or(Hlc::MIN, |cut| cut.before)).expect("memory"),
        }?;
        loop {
            let draft = closed.draft(&node.site, node.cut(), before, self.random.uuid()).expect("memory")?;
            match self.carry(at, &draft) {
                Ok(rows) => return draft.is_worth(rows.len() as u64, node.cut()).then_some(draft),
                Err(earlier) => {
                    assert!(earlier < before, "the survey of a cut does not end");
                    before = earlier;
                }
            }
            self.counts.hit("cut lowered");
        }
    }

    /// Returns the carried rows that are not written yet, or the stamp before which the cut must end.
    fn carry(&self, at: usize, cut: &Cut) -> Result<Vec<(Key, Draft)>, Hlc> {
        let (node, mut rows, mut ends) = (&self.nodes[at], Vec::new(), Vec::new());
        for key in 0..self.keys {
            let mut events = self.events.stored(node, key);
            if events.iter().any(|one| one.change.carried.as_ref().is_some_and(|carried| carried.cut == cut.id)) {
                continue;
            }
            events.retain(|one| !self.is_hidden(one, cut));
            match self.events.history(events, node.cut()).carry(cut) {
                Carry::Nothing => {}
                Carry::Straddled(stamp) => ends.push(stamp),
                Carry::Row { id, data, meta } => {
                    rows.push((key, Draft { id, kind: CARRIED, data: Json::Object(data), meta }))
                }
            }
        }
        ends.into_iter().min().map_or(Ok(rows), Err)
    }

    /// Returns true if the planted fault hides an event from the making of a cut.
    fn is_hidden(&self, Written { change, .. }: &Written, cut: &Cut) -> bool {
        let fault = match change.action {
            Action::Revert | Action::Yield(_) => Mutation::LaterRevertsIgnored,
            _ => Mutation::CutNotLowered,
        };
        self.mutation == Some(fault) && change.carried.is_none() && !cut.covers(&change.mark)
    }

    pub(super) fn drop_old(&mut self, at: usize) -> Result<(), Failure> {
        let (was_complete, site) = (self.nodes[at].is_complete(), &mut self.nodes[at].site);
        let dropped = site.drop_old(*self.random.pick(&[2, 1_000, 1_000]));
        if dropped.is_empty() {
            return Ok(());
        }
        self.hit(at, "dropped");
        let node = &self.nodes[at];
        ensure(node.is_complete() == was_complete, "only covered events are dropped", &node.site, node.holes())?;
        if !self.is_troubled {
            self.check_read_copy(at, |node| node.site.retention.window_cut.as_ref())?;
        }
        self.check_rows(at)
    }
}
