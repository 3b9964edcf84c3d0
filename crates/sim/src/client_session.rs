//! The client end of a session: core's [`ClientSession`] over a node's disk.
//!
//! Invariant: a connection that has lost a message delivers no later one. Reading and applying take time, in which
//! other things happen.

use gundb_core::Dot;
use gundb_core::bundle::{Bundle, WireLimits, decode_bundle, decode_hello};
use gundb_core::sync::message::Mismatch;
use gundb_replication::{LinkConfiguration, Next, Request, Response, SessionError};

use crate::check::Failure;
use crate::connection::{InFlight, Side};
use crate::disk::Used;
use crate::network::{Bytes, Packet};
use crate::world::{Step, World};

/// Returns the dots of a bundle's events.
pub fn dots(bundle: &Bundle) -> Vec<Dot> {
    bundle.transactions.iter().flat_map(|transaction| &transaction.events).map(|event| event.dot).collect()
}

pub fn unread(error: impl std::fmt::Debug) -> Failure {
    Failure::new(UNREAD, format!("{error:?}"))
}

pub const UNREAD: &str = "what was encoded can be decoded";

impl World {
    /// Returns the configuration of a link at one end, as core takes it.
    pub fn configuration(&self, link: usize, end: usize) -> LinkConfiguration {
        let end = &self.links[link].ends[end];
        LinkConfiguration {
            push: end.push.clone(),
            pull: end.pull.clone(),
            accept: end.accept,
            bundle_bytes_max: self.bundle_bytes_max,
            compression: i32::from(self.compresses),
        }
    }

    /// Returns the limits of both ends of a link. Over every other link, all clocks count as large.
    pub fn limits(&self, link: usize) -> WireLimits {
        let usual = WireLimits::default();
        if link.is_multiple_of(2) { WireLimits { whole_clock_max: 0, ..usual } } else { usual }
    }

    /// Returns the wall clock of the node at an end of a link.
    pub fn wall_ms_at(&self, link: usize, end: usize) -> u64 {
        self.nodes[self.links[link].nodes[end]].wall_ms(self.now_ms())
    }

    /// Runs a calling end until it waits, for a reply, for news or for its disk.
    pub fn pump(&mut self, number: u64) -> Result<(), Failure> {
        loop {
            let Some(connection) = self.connections.get_mut(&number).filter(|one| !one.is_busy) else { return Ok(()) };
            let Some(mut end) = connection.client.take() else { return Ok(()) };
            let link = connection.link;
            let wall_ms = self.wall_ms_at(link, 0);
            let Used { value, brought } = self.with_disk((link, 0), |disk| end.step(disk, wall_ms))?;
            let Some(connection) = self.connections.get_mut(&number) else { return Ok(()) };
            connection.client = Some(end);
            connection.told[1].extend(brought);
            match value {
                // The session hears the result later, in `work`.
                Ok(None) => {
                    connection.is_busy = true;
                    self.after_random(2_000, Step::Do { connection: number });
                    return Ok(());
                }
                Ok(Some(Next::Wait(until_ms))) => {
                    if let Some(until_ms) = until_ms {
                        let pause_ms = until_ms.saturating_sub(wall_ms).clamp(1, 1_000);
                        self.wake(number, pause_ms * 1_000);
                    }
                    return Ok(());
                }
                Ok(Some(Next::Call(call, request))) => self.call(number, call, request)?,
                Ok(Some(Next::Close(mismatch))) => {
                    self.refuse_session(number, &mismatch);
                    return Ok(());
                }
                // The session restarts in a moment.
                Err(SessionError::Store(_)) => {}
                Err(error) => return Err(unread(error)),
            }
        }
    }

    pub fn refuse_session(&mut self, number: u64, mismatch: &Mismatch) {
        self.counts.hit("session refused: itself");
        self.tell(|_| format!("no session: {mismatch}"));
        let Some(connection) = self.connections.remove(&number) else { return };
        self.links[connection.link].is_alive = false;
        self.links[connection.link].connection = None;
    }

    /// Schedules the time at which a calling end wants to be woken.
    fn wake(&mut self, number: u64, pause_us: u64) {
        let at_us = self.now_us + pause_us;
        let is_due = self.wakes.get(&number).is_some_and(|due_us| (self.now_us + 1..=at_us).contains(due_us));
        if !is_due {
            self.wakes.insert(number, at_us);
            self.at(at_us, Step::Tick { connection: number });
        }
    }

    fn call(&mut self, number: u64, call: u64, request: Request) -> Result<(), Failure> {
        let (kind, packet) = match request {
            Request::Hello(bytes) => (InFlight::Hello, Packet::Hello(call, bytes.into())),
            Request::Push(bytes) => {
                self.is_sent(number, 1, &bytes)?;
                (InFlight::Push, Packet::Push(call, bytes.into()))
            }
            Request::Pull(receipt) => (InFlight::Pull, Packet::Pull(call, receipt.map(Bytes::from))),
        };
        if let Some(connection) = self.connections.get_mut(&number) {
            connection.in_flight.insert(call, kind);
        }
        self.send(number, 0, packet);
        Ok(())
    }

    /// Checks and counts a bundle that is sent to an end of a connection.
    pub fn is_sent(&mut self, number: u64, to: usize, bytes: &[u8]) -> Result<(), Failure> {
        let bundle = decode_bundle(bytes, &WireLimits::default()).map_err(unread)?;
        self.is_news(number, to, &bundle)?;
        let link = self.connections.get(&number).map(|connection| connection.link);
        self.sent(link.map(|link| self.links[link].nodes[to]), &bundle, bytes.len());
        Ok(())
    }

    /// Checks that no peer is sent events that it has said to hold, or has sent itself. Claims of a hostile peer do not
    /// count.
    fn is_news(&self, number: u64, to: usize, bundle: &Bundle) -> Result<(), Failure> {
        // Once the first part of a transaction was sent, the others follow.
        let is_begun = bundle.part.is_some_and(|part| part.index > 0);
        let Some(connection) = self.connections.get(&number).filter(|_| !is_begun) else { return Ok(()) };
        if self.was_hostile(connection.link, to) {
            return Ok(());
        }
        match dots(bundle).into_iter().find(|dot| connection.told[to].covers(dot)) {
            Some(dot) => {
                let receiver = &self.nodes[self.links[connection.link].nodes[to]].name;
                let detail = format!("{receiver} is sent {dot}, and has said that it holds it");
                Err(Failure::new("nothing comes back to who brought it", detail))
            }
            None => Ok(()),
        }
    }

    /// Counts a bundle that is on its way to a node.
    pub fn sent(&mut self, to: Option<usize>, bundle: &Bundle, bytes: usize) {
        self.counts.bundles += 1;
        self.counts.bundle_bytes += bytes as u64;
        if !bundle.transactions.is_empty() {
            self.last_bundle_us = self.now_us;
        }
        if bundle.part.is_some() {
            self.counts.hit("bundle of a part");
        }
        self.tell(|world| {
            let sender =
                world.nodes.iter().find(|node| node.store.site == bundle.site && node.memory.run == Some(bundle.run));
            let events = bundle.transactions.iter().flat_map(|transaction| &transaction.events);
            let dots: Vec<String> = events.map(|event| world.dot(&event.dot)).collect();
            let part = bundle.part.map(|part| format!(", part {}", part.index)).unwrap_or_default();
            let (sender, to) = (sender.map_or("?", |node| &node.name), to.map_or("?", |to| &world.nodes[to].name));
            format!("{sender} sends {to} bundle {}{part}: {}", bundle.number, dots.join(" "))
        });
    }

    /// A message arrives.
    pub fn arrive(&mut self, number: u64, at: Side, packet: Packet) -> Result<(), Failure> {
        let link = self.connections.get(&number).map(|connection| connection.link);
        let result = match at {
            Side::Server => self.answer(number, packet),
            Side::Client => self.replied(number, packet),
        };
        let from = if at == Side::Server { 0 } else { 1 };
        match result {
            // An unreadable message of a hostile peer ends the session.
            Err(failure) if failure.property == UNREAD && link.is_some_and(|link| self.was_hostile(link, from)) => {
                self.counts.hit("rubbish refused");
                self.close(number, at);
                Ok(())
            }
            result => result,
        }
    }

    fn replied(&mut self, number: u64, packet: Packet) -> Result<(), Failure> {
        let Some(link) = self.connections.get(&number).map(|connection| connection.link) else { return Ok(()) };
        let wall_ms = self.wall_ms_at(link, 0);
        let Some(connection) = self.connections.get_mut(&number) else { return Ok(()) };
        if let Packet::HelloReply(call, _) | Packet::Receipt(call, _) | Packet::Bundle(call, _) = &packet {
            connection.in_flight.remove(call);
        }
        if connection.is_busy {
            connection.arrived.push_back(packet);
            return Ok(());
        }
        let Some(end) = connection.client.as_mut() else { return Ok(()) };
        let (call, response) = match packet {
            Packet::HelloReply(call, bytes) => {
                if let Ok(theirs) = decode_hello(&bytes, &WireLimits::default()) {
                    connection.told[1] = theirs.clock;
                }
                (call, Response::Hello(bytes.to_vec()))
            }
            Packet::Receipt(call, bytes) => (call, Response::Receipt(bytes.to_vec())),
            Packet::Bundle(call, bytes) => (call, Response::Bundle(bytes.map(|bytes| bytes.to_vec()))),
            _ => {
                end.failed(wall_ms);
                return self.pump(number);
            }
        };
        end.answered(call, response, wall_ms).map_err(unread)?;
        self.pump(number)
    }

    /// A calling end hears what its disk has done, then the messages that have arrived meanwhile.
    pub fn work(&mut self, number: u64) -> Result<(), Failure> {
        let Some(connection) = self.connections.get_mut(&number) else { return Ok(()) };
        connection.is_busy = false;
        self.pump(number)?;
        let next =
            |world: &mut World| world.connections.get_mut(&number).filter(|one| !one.is_busy)?.arrived.pop_front();
        while let Some(packet) = next(self) {
            self.arrive(number, Side::Client, packet)?;
        }
        Ok(())
    }
}
