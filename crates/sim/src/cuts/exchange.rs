//! Pages between two sites. The engine reads and judges them; sessions and signatures are left out for speed.

use gundb_core::apply::Verdict;
use gundb_core::hole::Cause;
use gundb_core::retention::Window;
use gundb_core::sync::filter::Filter;
use gundb_core::sync::message::Accept;
use gundb_replication::replication_set::{Page, Query, ReplicationSet};
use gundb_replication::session::receiver::Delivery;
use gundb_replication::signatures::Writes;
use gundb_replication::{LinkConfiguration, Origin, Store, read};

use super::{HUB, World};
use crate::Failure;
use crate::retention::{ARRIVES, ensure};

impl World {
    /// Sends the events that a site lacks. The line breaks after so many.
    pub(super) fn send(&mut self, from: usize, to: usize, events_max: usize) -> Result<(), Failure> {
        let (sender, receiver) = (&self.nodes[from], &self.nodes[to]);
        if sender.site.holds() <= receiver.site.holds() {
            return Ok(());
        }
        let [mine, theirs] = [sender, receiver].map(|node| {
            let pull = if node.takes_table { Filter::all() } else { Filter::default() };
            LinkConfiguration { pull, ..LinkConfiguration::all() }.hello(&node.site, self.now_ms).expect("memory")
        });
        let scope = ReplicationSet::new(&mine, &theirs);
        let page = read(&sender.site, &Query::Next { after: receiver.site.holds(), scope, bytes_max: 1 << 24 });
        let Page::Transactions { mut transactions, epochs, mut holes, .. } = page.expect("memory") else {
            unreachable!("each transaction has one event")
        };
        transactions.truncate(events_max);
        holes.retain(|hole| !hole.is_taken() || transactions.iter().any(|one| one.events[0].dot == hole.anchor));
        for hole in holes.iter_mut().filter(|hole| hole.is_taken()) {
            let window = Window::of_hello(&theirs).pop();
            hole.cause = window.map_or(Cause::Missing, |window| window.cause(hole.hlc, self.now_ms));
            self.counts.hit("hole taken");
        }
        receiver.site.make(Writes { holes, ..Writes::default() });
        let origin = Origin { peer: String::new(), accept: Accept::Any };
        let delivery = Delivery { transactions, epochs, ..Delivery::default() };
        for verdict in receiver.site.store.apply(&origin, delivery).expect("memory") {
            ensure(matches!(verdict, Verdict::Take(_)), ARRIVES, &receiver.site, verdict)?;
        }
        self.nodes[to].has_caught_up |= self.nodes[HUB].site.holds() <= self.nodes[to].site.holds();
        self.counts.connections += 1;
        self.hit(to, "page");
        Ok(())
    }
}
