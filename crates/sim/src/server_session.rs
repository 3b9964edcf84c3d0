//! The server end of a session: core's [`ServerSession`] over a node's disk.
//!
//! Invariant: a call is one commit or none. If it is rolled back, the session is dropped and the caller is told.

use gundb_core::bundle::{Bundle, From, WireLimits, decode_bundle, decode_hello, decode_receipt, encode_bundle};
use gundb_core::sync::message::Outcome;
use gundb_core::{Clock, Dot};
use gundb_replication::{ServerSession, SessionError};

use crate::check::Failure;
use crate::client_session::{dots, unread};
use crate::connection::Side;
use crate::disk::{Disk, Used};
use crate::mutation::Mutation;
use crate::network::{Bytes, Packet};
use crate::world::{Step, World};

impl World {
    /// The called end answers a call. If the call is rolled back, its session is dropped, and the caller is told.
    pub fn answer(&mut self, number: u64, packet: Packet) -> Result<(), Failure> {
        let Some(connection) = self.connections.get(&number).filter(|connection| connection.is_answered) else {
            return Ok(());
        };
        let at = self.links[connection.link].nodes[1];
        let limits = WireLimits::default();
        let reply = match packet {
            Packet::Hello(call, bytes) => {
                let theirs = decode_hello(&bytes, &limits).map_err(unread)?;
                self.tell(|world| format!("{} hears a hello of {}", world.nodes[at].name, theirs.name));
                if let Some(connection) = self.connections.get_mut(&number) {
                    connection.told[0] = theirs.clock;
                }
                let reply = self.server(number, |end, disk, wall_ms| end.hello(disk, &bytes, wall_ms))?;
                reply.map_or(Packet::Failed, |hello| Packet::HelloReply(call, hello.into()))
            }
            Packet::Push(call, bytes) => return self.pushed(number, call, bytes),
            Packet::Pull(call, receipt) => {
                if let Some(bytes) = &receipt {
                    let receipt = decode_receipt(bytes, &limits).map_err(unread)?;
                    let from =
                        self.connections.get(&number).map_or(0, |connection| self.links[connection.link].nodes[0]);
                    self.note(from, &receipt.outcome);
                }
                match self.server(number, |end, disk, wall_ms| end.pull(disk, receipt.as_deref(), wall_ms))? {
                    Some(bundle) => {
                        if let Some(bytes) = &bundle {
                            self.is_sent(number, 0, bytes)?;
                        }
                        let is_lost = bundle.is_some() && self.is_mangled();
                        if is_lost {
                            self.strike("session bundle lost", at);
                            // If no later bundle reveals the loss, only a new session can.
                            self.after(1_000_000, Step::Close { connection: number, at: Side::Server });
                        }
                        Packet::Bundle(call, bundle.filter(|_| !is_lost).map(Bytes::from))
                    }
                    None => Packet::Failed,
                }
            }
            _ => return Ok(()),
        };
        self.send(number, 1, reply);
        Ok(())
    }

    /// Lets the called end handle a call. Returns None if the call was rolled back, or there is no session.
    fn server<T>(
        &mut self,
        number: u64,
        call: impl FnOnce(&mut ServerSession, &Disk<'_>, u64) -> Result<T, SessionError>,
    ) -> Result<Option<T>, Failure> {
        let Some(connection) = self.connections.get_mut(&number) else { return Ok(None) };
        let (link, end) = (connection.link, connection.server.take());
        let mut end = end.unwrap_or_else(|| ServerSession::new("peer", self.configuration(link, 1), self.limits(link)));
        let wall_ms = self.wall_ms_at(link, 1);
        let Used { value, .. } = self.with_disk((link, 1), |disk| call(&mut end, disk, wall_ms))?;
        if let Some(connection) = self.connections.get_mut(&number) {
            connection.server = Some(end);
        }
        match value {
            Ok(value) => Ok(Some(value)),
            Err(error @ SessionError::Malformed(_)) => Err(unread(error)),
            Err(SessionError::Mismatch(mismatch)) => {
                self.refuse_session(number, &mismatch);
                Ok(None)
            }
            Err(SessionError::NoSession | SessionError::Denied(_) | SessionError::Store(_)) => Ok(None),
        }
    }

    fn is_mangled(&mut self) -> bool {
        !self.is_healed() && self.random.below(1_000) < self.mangled_per_mille
    }

    /// A push arrives. In a mangled run some arrive twice, or after the next one.
    fn pushed(&mut self, number: u64, call: u64, bytes: Bytes) -> Result<(), Failure> {
        let at = self.connections.get(&number).map_or(0, |connection| self.links[connection.link].nodes[1]);
        let swapped = self.connections.get_mut(&number).and_then(|connection| connection.swapped.take());
        if swapped.is_none() && self.is_mangled() {
            self.tell(|world| format!("the next push to {} comes twice or late", world.nodes[at].name));
            if self.random.percent(50) {
                self.strike("session bundle doubled", at);
                self.push(number, call, &bytes)?;
            } else if let Some(connection) = self.connections.get_mut(&number) {
                connection.swapped = Some((call, bytes));
                self.strike("session bundle late", at);
                // Without another push, a new session brings the bundle.
                self.after(300_000, Step::Close { connection: number, at: Side::Server });
                return Ok(());
            }
        }
        let reply = self.push(number, call, &bytes)?;
        self.send(number, 1, reply);
        if let Some((call, bytes)) = swapped {
            let reply = self.push(number, call, &bytes)?;
            self.send(number, 1, reply);
        }
        Ok(())
    }

    fn push(&mut self, number: u64, call: u64, bytes: &Bytes) -> Result<Packet, Failure> {
        let mut bundle = decode_bundle(bytes, &WireLimits::default()).map_err(unread)?;
        let brought: Vec<Dot> = dots(&bundle);
        let receipt = match (self.mutation, &mut bundle.from) {
            (Mutation::BesideUnchecked, From::Session { requires, .. }) => {
                *requires = Clock::new();
                self.push_bundle(number, &bundle)?
            }
            _ => self.server(number, |end, disk, _| end.push(disk, bytes))?,
        };
        let Some(mut receipt) = receipt else { return Ok(Packet::Failed) };
        let mut outcome = decode_receipt(&receipt, &WireLimits::default()).map_err(unread)?.outcome;
        if let (Mutation::FromUnchecked, Outcome::Again(received), From::Session { digest, .. }) =
            (self.mutation, &outcome, &mut bundle.from)
        {
            *digest = received.tree_digest();
            let Some(again) = self.push_bundle(number, &bundle)? else { return Ok(Packet::Failed) };
            outcome = decode_receipt(&again, &WireLimits::default()).map_err(unread)?.outcome;
            receipt = again;
        }
        let at = self.connections.get(&number).map_or(0, |connection| self.links[connection.link].nodes[1]);
        self.note(at, &outcome);
        if let Some(connection) = self.connections.get_mut(&number).filter(|_| outcome == Outcome::Taken) {
            connection.told[0].extend(brought);
        }
        Ok(Packet::Receipt(call, receipt.into()))
    }

    /// Pushes a bundle that a planted fault has changed.
    fn push_bundle(&mut self, number: u64, bundle: &Bundle) -> Result<Option<Vec<u8>>, Failure> {
        let bytes = encode_bundle(bundle, 0);
        self.server(number, |end, disk, _| end.push(disk, &bytes))
    }

    fn note(&mut self, node: usize, outcome: &Outcome) {
        match outcome {
            Outcome::Taken => {}
            Outcome::Again(_) => {
                self.counts.hit("answered Again");
                self.tell(|world| format!("{} asks to begin again", world.nodes[node].name));
            }
            Outcome::Early(missing) => {
                self.counts.hit("answered Early");
                self.tell(|world| {
                    let dots: Vec<String> = missing.iter().map(|dot| world.dot(&dot)).collect();
                    format!("{} lacks {} first", world.nodes[node].name, dots.join(" "))
                });
            }
        }
    }
}
