//! A session between a site and its inviter, and what each end notes of the other.

use gundb_core::Clock;
use gundb_core::bundle::WireLimits;
use gundb_core::sync::filter::Filter;
use gundb_core::sync::message::{Accept, Hello};
use gundb_replication::{
    ClientSession, LinkConfiguration, Next, Request, Response, ServerSession, SessionError, StoreError,
};
use gundb_site::delivery::PeerLink;

use super::{Mutation, World};
use crate::Failure;
use crate::site::name_of;

/// Calls within which a session must be idle.
const CALLS_MAX: usize = 500;
/// Longest pause of a session that is waited for.
const PAUSE_MS_MAX: u64 = 1_000;
const RUNS: &str = "a session runs until it is idle";

impl World {
    /// Lets a site exchange all with its inviter. Then both review their accounts.
    pub(super) fn session(&mut self, at: usize) -> Result<(), Failure> {
        let node = &self.nodes[at];
        let (inviter, limits) = (node.inviter, WireLimits::default());
        let (peer, key) = node.site.peering.clone().and_then(|peering| peering.peer).expect("a peer");
        let link = LinkConfiguration { compression: 0, ..node.own_end.clone() };
        let mut client = ClientSession::new(&peer, link, limits).with_keys(Some(key));
        let mut server = ServerSession::for_invited(limits);
        self.counts.connections += 1;
        match self.converse(at, &mut client, &mut server) {
            Ok(true) => {}
            Ok(false) => return Err(Failure::new(RUNS, format!("site{at} is busy after {CALLS_MAX} calls"))),
            Err(error) => return Err(Failure::new(RUNS, format!("site{at}: {error}"))),
        }
        self.note(at, client.configuration(), client.peer(), client.peer_has());
        self.note(inviter, server.configuration(), server.peer(), server.peer_has());
        self.hit(at, "session", inviter);
        self.publish(at)?;
        self.publish(inviter)
    }

    /// Returns true if the session has become idle.
    fn converse(
        &mut self,
        at: usize,
        client: &mut ClientSession,
        server: &mut ServerSession,
    ) -> Result<bool, SessionError<StoreError>> {
        client.connected();
        for _ in 0..CALLS_MAX {
            let (here, there) = (&self.nodes[at].site, &self.nodes[self.nodes[at].inviter].site);
            let (call, request) = match client.next(here, self.now_ms)? {
                Next::Call(call, request) => (call, request),
                Next::Wait(Some(until_ms)) if client.peer().is_none() || until_ms <= self.now_ms + PAUSE_MS_MAX => {
                    self.pass(until_ms.saturating_sub(self.now_ms));
                    continue;
                }
                Next::Wait(_) => return Ok(true),
                Next::Close(mismatch) => return Err(mismatch.into()),
            };
            let response = match request {
                Request::Hello(hello) => server.hello(there, &hello, self.now_ms).map(Response::Hello),
                Request::Push(bundle) => server.push(there, &bundle).map(Response::Receipt),
                Request::Pull(receipt) => server.pull(there, receipt.as_deref(), self.now_ms).map(Response::Bundle),
            };
            match response {
                Err(SessionError::NoSession) => client.failed(self.now_ms),
                response => drop(client.receive(here, call, response?, self.now_ms)?),
            }
        }
        Ok(false)
    }

    /// Keeps a peer's last word, with the planted fault.
    fn note(&mut self, at: usize, own_end: &LinkConfiguration, hello: Option<&Hello>, holds: Option<Clock>) {
        let Some((hello, holds)) = hello.zip(holds) else { return };
        let has = |fault| self.mutation == Some(fault);
        let unless = |fault, filter: &Filter| if has(fault) { Filter::all() } else { filter.clone() };
        let link = PeerLink {
            peer: name_of(hello.site),
            site: Some(hello.site),
            role: None,
            is_partial: false,
            accepts_any: own_end.accept == Accept::Any,
            takes_only_own: hello.accept == Accept::Own && !has(Mutation::TrustIgnored),
            outward: vec![
                unless(Mutation::OwnFilterIgnored, &own_end.push),
                unless(Mutation::PeersFilterIgnored, &hello.pull),
            ],
            inward: vec![own_end.pull.clone(), unless(Mutation::SourceIgnored, &hello.push)],
            holds: Some(if has(Mutation::ConfirmationsIgnored) { Clock::new() } else { holds }),
        };
        let links = &mut self.nodes[at].site.links;
        links.retain(|other| other.site != link.site);
        links.push(link);
    }
}
