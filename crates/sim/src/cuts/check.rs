//! The properties of cuts.

use gundb_core::tracked::Cut;

use super::{HUB, Node, World};
use crate::Failure;
use crate::retention::{ARRIVES, ensure};
use crate::tables::schema::{self, Table};

pub const FOLD_OF_ALL: &str = "without trouble, a row is the fold of all its events";
pub const CHANGES_NO_ROW: &str = "a cut changes no row";

impl World {
    pub(super) fn rows(&self, at: usize) -> Table {
        (0..self.keys).filter_map(|key| Some((key, self.events.row(&self.nodes[at], key)?))).collect()
    }

    pub(super) fn check_rows(&mut self, at: usize) -> Result<(), Failure> {
        let node = &self.nodes[at];
        let Some(cut) = node.cut().filter(|_| node.is_complete()) else { return Ok(()) };
        let (rows, held) = (self.rows(at), node.held());
        if let Some(other) = self.shown.insert((held.digest(), cut.id), rows.clone()) {
            self.counts.hit("compared with equal events");
            return ensure(rows == other, "equal events and cuts give equal rows", &node.site, (&rows, &other));
        }
        for key in (0..self.keys).filter(|_| !self.is_troubled) {
            let all = self.events.of(key).iter().filter(|one| held.covers(&one.event.dot));
            let fold = self.events.history(all, None).row().map(schema::values);
            ensure(rows.get(&key) == fold.as_ref(), FOLD_OF_ALL, &node.site, (key, rows.get(&key), &fold))?;
            self.counts.hit("compared with all events");
        }
        Ok(())
    }

    /// Compares a site's table with a read copy that begins at a cut.
    pub(super) fn check_read_copy(&mut self, at: usize, cut_of: fn(&Node) -> Option<&Cut>) -> Result<(), Failure> {
        let (node, cut) = (&self.nodes[at], cut_of(&self.nodes[at]));
        for key in (0..self.keys).filter(|_| node.is_complete()) {
            // The table counts the late copy of a closed id. A view ignores it while the site holds an earlier copy.
            if self.is_troubled && cut.is_some_and(|cut| self.events.repeats_closed_id(node, key, cut)) {
                self.counts.hit("read copy not compared: closed id repeated");
                continue;
            }
            self.counts.hit("read copy compared");
            let (row, copy) = (self.events.row(node, key), self.events.copied_row(self.events.stored(node, key), cut));
            ensure(row == copy, "a read copy equals the table", &node.site, (key, &row, &copy))?;
        }
        Ok(())
    }

    /// Checks a site that has met all others.
    pub(super) fn check_at_rest(&mut self, at: usize) -> Result<(), Failure> {
        let (node, hub) = (&self.nodes[at], &self.nodes[HUB]);
        ensure(node.site.holds() == hub.site.holds(), ARRIVES, &node.site, node.holes())?;
        let (is_settled, what) = match node.cut() {
            _ if !node.is_complete() => (false, "ends pending"),
            cut if hub.is_complete() && cut != hub.cut() => (false, "ends with another cut than the hub"),
            Some(_) => (true, "ends complete"),
            None => (true, "ends without a cut"),
        };
        // Of two cuts that were made apart, each may cover old writes that the other lacks.
        ensure(
            is_settled || self.is_troubled && self.may_fork,
            "all sites follow one cut in the end",
            &node.site,
            what,
        )?;
        self.hit(at, what);
        self.check_rows(at)?;
        self.check_read_copy(at, Node::cut)
    }
}
