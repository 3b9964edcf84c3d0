//! Sessions with keys between a site and its inviter, and sticks, on which a relay may lie.

use gundb_core::bundle::WireLimits;
use gundb_replication::{ClientSession, LinkConfiguration, Next, Request, Response, ServerSession, SessionError};

use super::{Fleet, MOMENT};
use crate::Failure;
use crate::signatures::{Attack, Link};

/// Sizes of bundles. With the least, a transaction of four events travels in parts.
const BUNDLE_BYTES: [u64; 4] = [600, 3_000, 1 << 20, 1 << 20];
/// Calls within which a session on a sound line must be idle.
const CALLS_MAX: u64 = 2_000;
const RUNS: &str = "a session runs until it is idle";

/// The end of a session.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum End {
    /// All was exchanged that the sites send each other.
    Idle,
    /// A site sends nothing until it has its lost events back.
    Withheld,
    Broken,
    Denied(String),
}

impl Fleet {
    /// Lets a site exchange all with its inviter. Returns false if one of them refuses the other.
    pub fn sync(&mut self, at: usize) -> Result<bool, Failure> {
        match self.session(at, CALLS_MAX)? {
            End::Broken => Err(Failure::new(RUNS, format!("site{at} is busy after {CALLS_MAX} calls"))),
            end => Ok(!matches!(end, End::Denied(_))),
        }
    }

    /// Runs a session whose line breaks after so many calls.
    pub(super) fn session(&mut self, at: usize, calls_max: u64) -> Result<End, Failure> {
        let inviter = self.nodes[at].inviter.expect("the hub dials nobody");
        let is_shut_out = self.is_shut_out(at, inviter);
        self.counts.connections += 1;
        let end = match self.converse(at, inviter, calls_max)? {
            Ok(end) => end,
            Err(SessionError::Denied(denial)) => End::Denied(denial.message),
            Err(error) => return Err(Failure::new(RUNS, format!("site{at}: {error}"))),
        };
        self.tell(at, format_args!("session with site{inviter}: {end:?}"));
        self.note_written(inviter);
        self.observe(at)?;
        self.observe(inviter)?;
        self.check_session(at, inviter, is_shut_out, &end).map(|()| end)
    }

    fn converse(&mut self, at: usize, inviter: usize, calls_max: u64) -> Result<Result<End, SessionError>, Failure> {
        let (peer, key) = self.nodes[at].site.peering.clone().and_then(|peering| peering.peer).expect("a peer");
        let bundle_bytes_max = *self.random.pick(&BUNDLE_BYTES);
        let link = LinkConfiguration { bundle_bytes_max, compression: 0, ..LinkConfiguration::all() };
        let mut client = ClientSession::new(&peer, link, WireLimits::default()).with_keys(Some(key));
        let mut server = ServerSession::for_invited(WireLimits::default());
        let mut has_reported = false;
        [at, inviter].into_iter().for_each(|end| self.nodes[end].site.state.get_mut().reported = None);
        client.connected();
        for _ in 0..calls_max {
            let wait_ms = match self.call(at, inviter, &mut client, &mut server) {
                Ok(wait_ms) => wait_ms,
                Err(SessionError::NoSession) => {
                    client.failed(self.nodes[at].site.now_ms);
                    Some(0)
                }
                Err(error) => return Ok(Err(error)),
            };
            self.nodes[at].site.absorb()?;
            self.nodes[inviter].site.absorb()?;
            match wait_ms {
                Some(wait_ms) => self.pass(wait_ms),
                // The session's next beat would do this.
                None if !std::mem::replace(&mut has_reported, true) => client.report_now(),
                None if client.withheld().is_some() => return Ok(Ok(End::Withheld)),
                None => return Ok(Ok(End::Idle)),
            }
        }
        Ok(Ok(End::Broken))
    }

    /// Makes the client's next call. Returns the time until the one after it; None if the session is idle.
    fn call(
        &mut self,
        at: usize,
        inviter: usize,
        client: &mut ClientSession,
        server: &mut ServerSession,
    ) -> Result<Option<u64>, SessionError> {
        let (here, there) = (&self.nodes[at].site, &self.nodes[inviter].site);
        let (call, request) = match client.next(here, here.now_ms)? {
            Next::Call(call, request) => (call, request),
            Next::Wait(until_ms) => {
                let wait_ms = until_ms.map(|until_ms| until_ms.saturating_sub(here.now_ms));
                return Ok(wait_ms.filter(|wait_ms| client.peer().is_none() || *wait_ms <= MOMENT.as_millis() as u64));
            }
            Next::Close(mismatch) => return Err(mismatch.into()),
        };
        let response = match request {
            Request::Hello(hello) => Response::Hello(server.hello(there, &hello, there.now_ms)?),
            Request::Push(bundle) => Response::Receipt(server.push(there, &bundle)?),
            Request::Pull(receipt) => Response::Bundle(server.pull(there, receipt.as_deref(), there.now_ms)?),
        };
        client.receive(here, call, response, here.now_ms).map(|_| Some(0))
    }

    /// Brings a site the events of its inviter, or the inviter those of a trusted site, once they have met.
    pub(super) fn carry_stick(&mut self, at: usize, may_lie: bool) -> Result<(), Failure> {
        let (node, lie) = (&self.nodes[at], *self.random.pick(&Attack::ALL));
        let inviter = node.inviter.expect("the hub dials nobody");
        let (from, to) = if node.is_trusted && self.random.percent(50) { (at, inviter) } else { (inviter, at) };
        let (relay, receiver) = (&self.nodes[from].site, &self.nodes[to].site);
        // The first key of a site is believed.
        let knows_authors = relay.holds().origins().all(|(author, _)| !receiver.holds().of_site(author).is_empty());
        let roll = receiver.roll()?;
        if !roll.met.contains(&relay.id) || roll.revoked.contains(&relay.id) {
            return Ok(());
        }
        let (lies, mut has_lied) = (may_lie && knows_authors && self.random.percent(70), false);
        let alter = Box::new(|bundle: &mut _| has_lied |= lies && lie.0.strike(relay, bundle).is_some());
        let carried = Link { alter, bundle_bytes: *self.random.pick(&BUNDLE_BYTES[1..]), ..Link::default() }
            .stick(relay, receiver);
        carried.map_err(|error| Failure::new("a stick is read", format!("site{to}: {error}")))?;
        self.nodes[to].site.absorb()?;
        self.ledger.lied_to.extend(has_lied.then_some(to));
        self.hit(to, if has_lied { "stick with a lie" } else { "stick" });
        self.observe(to)
    }
}
