//! Specification of filters: which events must reach which nodes, and in which order. It follows from the filters of
//! all links, and no node knows it.
//!
//! A node gets the events that a site writes in a stream if a chain of links carries the stream from that site to the
//! node, and all links but the first accept anybody's events. A cause comes before its effect if every link that
//! carries the stream of the effect also carries that of the cause, whoever wrote it.

use std::collections::BTreeSet;

use gundb_core::stream_name::SYSTEM_STREAM;
use gundb_core::sync::message::Accept;
use gundb_core::{Dot, SiteId, StreamId};

use crate::network::Link;
use crate::node::Node;

/// One direction of a link.
struct Direction {
    from: usize,
    to: usize,
    /// True if the receiver accepts anybody's events.
    accepts_any: bool,
    /// True if the link still works at the end of the run.
    is_alive: bool,
    /// True if the sender has no other link, so that it got all events of others from the receiver.
    is_from_leaf: bool,
    /// Streams that the link carries in this direction.
    streams: BTreeSet<StreamId>,
}

/// Guarantees that follow from the filters of a network.
pub struct Spec {
    sites: Vec<SiteId>,
    directions: Vec<Direction>,
    /// Nodes, each with a site and a stream whose events must reach it.
    reached: BTreeSet<(usize, SiteId, StreamId)>,
}

impl Spec {
    /// Derives the guarantees from the links, for all streams that any node knows.
    pub fn new(nodes: &[Node], links: &[Link]) -> Spec {
        let known = nodes.iter().flat_map(|node| node.store.known.values());
        let names: BTreeSet<&str> = known.map(|name| &**name).chain([SYSTEM_STREAM]).collect();
        let mut directions = Vec::new();
        for (link, end) in links.iter().flat_map(|link| [(link, 0), (link, 1)]) {
            let (flow, from) = (link.flow(end), link.nodes[end]);
            directions.push(Direction {
                from,
                to: link.nodes[1 - end],
                accepts_any: link.ends[1 - end].accept == Accept::Any,
                is_alive: link.is_alive,
                is_from_leaf: links.iter().filter(|other| other.nodes.contains(&from)).count() == 1,
                streams: names.iter().filter(|name| flow.matches(name)).map(|name| StreamId::of_name(name)).collect(),
            });
        }
        let streams: BTreeSet<StreamId> = names.iter().map(|name| StreamId::of_name(name)).collect();
        let sites = nodes.iter().map(|node| node.store.site).collect();
        let mut spec = Spec { sites, directions, reached: BTreeSet::new() };
        for writer in spec.sites.iter().copied().collect::<BTreeSet<_>>() {
            for (node, streams) in spec.streams_by_node(writer, &streams).into_iter().enumerate() {
                spec.reached.extend(streams.into_iter().map(|stream| (node, writer, stream)));
            }
        }
        spec
    }

    /// Returns the streams in which each node gets the events of a site: a least fixed point.
    fn streams_by_node(&self, writer: SiteId, streams: &BTreeSet<StreamId>) -> Vec<BTreeSet<StreamId>> {
        let written = |site: &SiteId| if *site == writer { streams.clone() } else { BTreeSet::new() };
        let mut held: Vec<BTreeSet<StreamId>> = self.sites.iter().map(written).collect();
        loop {
            let before: usize = held.iter().map(BTreeSet::len).sum();
            for direction in self.directions.iter().filter(|direction| direction.is_alive) {
                if direction.accepts_any || self.sites[direction.from] == writer {
                    let sent: Vec<StreamId> = held[direction.from].intersection(&direction.streams).copied().collect();
                    held[direction.to].extend(sent);
                }
            }
            if held.iter().map(BTreeSet::len).sum::<usize>() == before {
                return held;
            }
        }
    }

    /// Returns true if an event must reach a node.
    pub fn reaches(&self, node: usize, dot: &Dot) -> bool {
        self.reached.contains(&(node, dot.site, dot.stream))
    }

    /// Returns true if a cause must come before its effect, at every node that gets both.
    pub fn keeps_order(&self, effect: &Dot, cause: &Dot) -> bool {
        self.directions.iter().filter(|direction| direction.streams.contains(&effect.stream)).all(|direction| {
            let is_accepted = direction.accepts_any || direction.is_from_leaf || effect.site == cause.site;
            is_accepted && direction.streams.contains(&cause.stream)
        })
    }

    /// Returns true if a transaction that wrote these events must come whole, at every node that gets any of them.
    pub fn keeps_whole(&self, dots: &[Dot]) -> bool {
        self.directions.iter().all(|direction| {
            let carried = dots.iter().filter(|dot| direction.streams.contains(&dot.stream)).count();
            carried == 0 || carried == dots.len()
        })
    }
}
