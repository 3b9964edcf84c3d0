//! Sessions and sticks between two sites, whose bundles the sender may alter.

use gundb_core::bundle::{SignedBundle, WireLimits, decode_signed_bundle, encode_bundle};
use gundb_core::sync::filter::Filter;
use gundb_core::sync::message::Accept;
use gundb_replication::{
    ClientSession, Export, LinkConfiguration, Next, Origin, Request, Response, ServerSession, SessionError, Store,
    import_bundle,
};

use super::Site;

/// Longest pause of a session that is waited for.
const PAUSE_MS_MAX: u64 = 1_000;

/// A way between two sites.
pub struct Link<'a> {
    /// The streams that it carries.
    pub streams: Filter,
    /// The authors whose events the answering end of a session accepts.
    pub accept: Accept,
    pub bundle_bytes: u64,
    /// Number of calls after which a session is cut.
    pub calls_max: u64,
    /// Is given each bundle before it leaves.
    pub alter: Box<dyn FnMut(&mut SignedBundle) + 'a>,
}

impl Default for Link<'_> {
    fn default() -> Self {
        Link {
            streams: Filter::all(),
            accept: Accept::Any,
            bundle_bytes: 1 << 20,
            calls_max: 10_000,
            alter: Box::new(|_| ()),
        }
    }
}

impl Link<'_> {
    /// Runs a session until it is idle or cut. An altered bundle may end it with an error.
    pub fn session(&mut self, here: &Site, there: &Site, mut now_ms: u64) -> Result<(), SessionError> {
        let (pull, bundle_bytes_max, limits) = (self.streams.clone(), self.bundle_bytes, WireLimits::default());
        let configuration = LinkConfiguration { pull, bundle_bytes_max, compression: 0, ..LinkConfiguration::all() };
        let mut client = ClientSession::new(&there.identity()?.name, configuration.clone(), limits);
        let mut server =
            ServerSession::new("peers", LinkConfiguration { accept: self.accept, ..configuration }, limits);
        client.connected();
        for _ in 0..self.calls_max {
            let there_ms = now_ms + there.ahead_ms;
            match client.next(here, now_ms)? {
                Next::Call(call, request) => {
                    let response = match request {
                        Request::Hello(hello) => Response::Hello(server.hello(there, &hello, there_ms)?),
                        Request::Push(bundle) => Response::Receipt(server.push(there, &self.pass(&bundle))?),
                        Request::Pull(receipt) => Response::Bundle(
                            server.pull(there, receipt.as_deref(), there_ms)?.map(|one| self.pass(&one)),
                        ),
                    };
                    client.answered(call, response, now_ms)?;
                }
                Next::Wait(Some(at_ms)) if at_ms < now_ms + PAUSE_MS_MAX => now_ms = at_ms,
                Next::Wait(_) => break,
                Next::Close(mismatch) => return Err(mismatch.into()),
            }
        }
        Ok(())
    }

    /// Carries the events that a site lacks. Returns the reasons of its refusals.
    pub fn stick(&mut self, from: &Site, to: &Site) -> Result<Vec<String>, SessionError> {
        let hello = LinkConfiguration::all().hello(to, 0)?;
        let export = Export::begin(from, self.streams.clone(), &hello.clock)?.answering(Some(&hello));
        let (mut export, mut refused) = (export.with_bytes_max(self.bundle_bytes), Vec::new());
        let origin = Origin { peer: from.identity()?.name, accept: Accept::Any };
        while let Some(mut bundle) = export.next(from)? {
            (self.alter)(&mut bundle);
            refused.extend(import_bundle(to, &origin, &encode_bundle(&bundle, 0), &WireLimits::default())?.refused);
        }
        Ok(refused)
    }

    fn pass(&mut self, bytes: &[u8]) -> Vec<u8> {
        let mut bundle = decode_signed_bundle(bytes, &WireLimits::default()).expect("a bundle of the engine");
        (self.alter)(&mut bundle);
        encode_bundle(&bundle, 0)
    }
}
