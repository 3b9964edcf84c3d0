//! Sessions that may be cut, and sticks that are read at any later time.

use gundb_core::Clock;
use gundb_core::bundle::{WireLimits, decode_hello, encode_bundle, encode_hello};
use gundb_core::forget::{Order, is_shortened};
use gundb_core::sync::filter::Filter;
use gundb_core::sync::message::Hello;
use gundb_replication::{
    ClientSession, Export, LinkConfiguration, Next, Origin, Request, Response, ServerSession, import_bundle,
};

use super::World;
use crate::Failure;
use crate::site::Site;

/// Sizes of bundles. With the least, orders and transactions of two events travel in parts.
const BUNDLE_BYTES: [u64; 3] = [400, 2_000, 1 << 20];
/// Longest pause of a session that is waited for.
const PAUSE_MS_MAX: u64 = 1_000;
/// Position of the version in a frame.
const VERSION_AT: usize = 4;

/// An export of all events of a site.
pub struct Stick {
    from: usize,
    bundles: Vec<Vec<u8>>,
}

impl World {
    /// Runs a session until it is idle, or cut after so many calls.
    pub(super) fn session(&mut self, dials: usize, answers: usize, calls_max: u64) -> Result<(), Failure> {
        self.counts.connections += 1;
        let (bundle_bytes_max, limits) = (*self.random.pick(&BUNDLE_BYTES), WireLimits::default());
        let link = |to, from| LinkConfiguration {
            accept: self.accept(to, from),
            pull: if self.narrowed == Some(to) { Filter::default() } else { Filter::all() },
            bundle_bytes_max,
            compression: 0,
            ..LinkConfiguration::all()
        };
        let mut client = ClientSession::new("server", link(dials, answers), limits);
        let mut server = ServerSession::new("client", link(answers, dials), limits);
        client.connected();
        for _ in 0..calls_max {
            let (here, there) = (&self.sites[dials], &self.sites[answers]);
            match client.next(here, here.now_ms).map_err(undelivered)? {
                Next::Call(call, request) => {
                    let response = match &request {
                        Request::Hello(hello) => server
                            .hello(there, &as_said_by(here, hello), there.now_ms)
                            .map(|hello| Response::Hello(as_said_by(there, &hello))),
                        Request::Push(bundle) => server.push(there, bundle).map(Response::Receipt),
                        Request::Pull(receipt) => {
                            server.pull(there, receipt.as_deref(), there.now_ms).map(Response::Bundle)
                        }
                    };
                    if let (Request::Push(bundle), _) | (_, Ok(Response::Bundle(Some(bundle)))) = (&request, &response)
                    {
                        self.counts.bundles += 1;
                        self.counts.bundle_bytes += bundle.len() as u64;
                    }
                    client.answered(call, response.map_err(undelivered)?, here.now_ms).map_err(undelivered)?;
                }
                Next::Wait(Some(at_ms)) if at_ms < here.now_ms + PAUSE_MS_MAX => self.pass(at_ms - here.now_ms),
                Next::Wait(_) => break,
                Next::Close(mismatch) => return Err(undelivered(mismatch)),
            }
            self.absorb(dials)?;
            self.absorb(answers)?;
        }
        if client.withheld().or(server.withheld()).is_some() {
            self.hit(dials, "withheld from protocol 1");
        }
        self.absorb(dials)?;
        self.observe(dials)?;
        self.observe(answers)
    }

    pub(super) fn write_stick(&mut self, from: usize) -> Result<(), Failure> {
        let export = Export::begin(&self.sites[from], Filter::all(), &Clock::new()).map_err(undelivered)?;
        let (mut export, mut bundles) = (export.with_bytes_max(*self.random.pick(&BUNDLE_BYTES)), Vec::new());
        while let Some(bundle) = export.next(&self.sites[from]).map_err(undelivered)? {
            bundles.push(encode_bundle(&bundle, 0));
        }
        self.sticks.push(Stick { from, bundles });
        Ok(())
    }

    pub(super) fn read_stick(&mut self, at: usize) -> Result<(), Failure> {
        let stick = self.sticks.get(self.random.index(self.sticks.len()));
        let Some(stick) = stick.filter(|stick| self.are_linked(at, stick.from) && self.narrowed != Some(at)) else {
            return Ok(());
        };
        let (site, origin) = (&self.sites[at], Origin { peer: String::new(), accept: self.accept(at, stick.from) });
        for bundle in stick.bundles.iter().filter(|bundle| !site.forgetting.is_old || bundle[VERSION_AT] == 1) {
            import_bundle(site, &origin, bundle, &WireLimits::default()).map_err(undelivered)?;
        }
        self.hit(at, "old stick");
        self.absorb(at)?;
        self.observe(at)
    }

    /// Notes in which form events have arrived at a site, and lets the site carry out the orders.
    pub(super) fn absorb(&mut self, at: usize) -> Result<(), Failure> {
        if self.sites[at].forgetting.is_old || self.sites[at].forgetting.arrivals.borrow().is_empty() {
            return Ok(());
        }
        let arrivals = self.sites[at].forgetting.arrivals.take();
        for arrival in arrivals.iter().filter(|arrival| arrival.is_new) {
            let event = &arrival.event;
            self.tell(at, format_args!("gets {} of {}, trusted: {}", event.id, event.dot.site, arrival.is_trusted));
            if is_shortened(event) {
                self.hit(at, "came shortened");
                let history = &mut self.sites[at].forgetting.history;
                history.came_shortened.insert(event.dot);
                if let Some(given) = self.oracle.orders.get(&event.dot) {
                    let entries = Order::read(event).events.into_iter();
                    history
                        .came_cut
                        .extend(entries.filter(|(id, left)| given.order.events[id] != *left).map(|(id, _)| id));
                }
            }
        }
        self.sites[at].forgetting.arrivals.replace(arrivals);
        for _ in 0..self.sites[at].absorb()? {
            self.hit(at, "filled in");
        }
        Ok(())
    }
}

fn as_said_by(site: &Site, hello: &[u8]) -> Vec<u8> {
    if !site.forgetting.is_old {
        return hello.to_vec();
    }
    encode_hello(&Hello { protocol: (1, 1), ..decode_hello(hello, &WireLimits::default()).expect("a hello") })
}

fn undelivered(reason: impl std::fmt::Display) -> Failure {
    Failure::new("nothing waits or is refused", reason.to_string())
}
