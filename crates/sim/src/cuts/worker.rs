//! A site's own work, by the procedures that ship. It may crash or pause between any two steps of a cut.

use std::time::Duration;

use gundb_core::Clock;
use gundb_site::cutting::{self, Cutting};
use gundb_site::retention;

use super::{CHANGES_NO_ROW, Mutation, Node, TABLE, World};
use crate::Failure;
use crate::retention::{STREAM, ensure};

/// Chance of a crash after each carried row.
const CRASH_PERCENT: u64 = 10;
/// Chance of a crash after any other step of a cut, and of a pause in which events can arrive.
const INTERRUPTION_PERCENT: u64 = 2;
const STEPS_MAX: usize = 1_000;

impl World {
    /// Acknowledges, follows the newest cut, and makes the next if this is the closing site.
    pub(super) fn work(&mut self, at: usize) -> Result<(), Failure> {
        let histories = retention::review(&mut self.nodes[at].site)?.unwrap_or_default().histories;
        let mut surveyed = None;
        for _ in 0..STEPS_MAX {
            let node = &self.nodes[at];
            let (was, cut, held) = (node.cutter.of(STREAM), node.cut().cloned(), node.held());
            let rows = matches!(was, Cutting::Following(_)).then(|| self.rows(at));
            let was_complete = node.is_complete();
            let pause = self.step_of_cut(at, &histories)?;
            let has_carried = self.note_carried(at, &held);
            match (was, self.nodes[at].cutter.of(STREAM)) {
                (Cutting::Surveying(old, _), Cutting::Surveying(new, _)) if old.cut != new.cut => {
                    assert!(new.cut.before < old.cut.before, "the survey of a cut does not end");
                    self.counts.hit("cut lowered");
                }
                (Cutting::Surveying(..), Cutting::Writing(walk)) => surveyed = Some(walk.cut.id),
                (Cutting::Idle { .. }, Cutting::Writing(walk)) => self.nodes[at].resumed = Some(walk.cut.id),
                _ => {}
            }
            let node = &self.nodes[at];
            if let Some(new) = node.cut().filter(|new| Some(*new) != cut.as_ref()).cloned() {
                if new.site == node.site.id {
                    // Old writes may have arrived since the first rows were carried.
                    let is_excused = self.is_troubled && surveyed != Some(new.id);
                    let after = Some(self.rows(at));
                    ensure(rows == after || is_excused, CHANGES_NO_ROW, &node.site, (&rows, &after))?;
                    self.hit(at, if node.resumed == Some(new.id) { "cut after a crash" } else { "cut" });
                    if cut.is_some_and(|present| present.site != new.site) {
                        self.hit(at, "closing site changed");
                    }
                }
                self.hit(at, if was_complete { "cut followed" } else { "cut covers holes" });
                self.check_read_copy(at, Node::cut)?;
            }
            if !pause.is_zero() || self.is_interrupted(at, has_carried) {
                return self.check_rows(at);
            }
        }
        ensure(false, "the work on cuts ends", &self.nodes[at].site, self.nodes[at].cutter.of(STREAM))
    }

    fn step_of_cut(&mut self, at: usize, histories: &[String]) -> Result<Duration, Failure> {
        let others = self.nodes.iter().map(|node| node.site.id).filter(|id| *id != self.nodes[at].site.id).collect();
        let Node { site, cutter, .. } = &mut self.nodes[at];
        let known = site.known.clone();
        if self.mutation == Some(Mutation::MembersNotAwaited) {
            site.known.retired = others;
        }
        let pause = site.cut(cutter, histories, 1);
        site.known = known;
        pause
    }

    /// Notes the carried rows that a site has written since it held these events. Returns false if there are none.
    fn note_carried(&mut self, at: usize, held: &Clock) -> bool {
        let written = self.nodes[at].site.select(*TABLE, |event| !held.covers(&event.dot));
        for event in &written {
            self.note(at, event.dot, "carried row");
        }
        !written.is_empty()
    }

    fn is_interrupted(&mut self, at: usize, has_carried: bool) -> bool {
        let crashes = self.random.percent(if has_carried { CRASH_PERCENT } else { INTERRUPTION_PERCENT });
        let pauses = self.random.percent(INTERRUPTION_PERCENT);
        if crashes {
            self.restart(at);
            self.hit(at, "crash within a cut");
        } else if pauses {
            self.hit(at, "pause within a cut");
        }
        crashes || pauses
    }

    pub(super) fn follow(&mut self, at: usize) -> Result<(), Failure> {
        cutting::follow_now(&mut self.nodes[at].site, STREAM)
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
