//! The thread that runs all connections, beside the main thread of a database server's process.
//!
//! Invariants:
//! - The thread runs with all signals blocked, since a SIGURG delivered to it would lose a latch's wake-up, and never
//!   calls PostgreSQL. Names are resolved in threads that it starts, which inherit its signal mask.
//! - The main thread never blocks. It sends orders through bounded channels, and receives events from another one,
//!   announced by a file descriptor that becomes readable.
//! - A link's events arrive in the order in which they happened. `Closed` is the last one and comes once. After the
//!   main thread has closed a link, none of its events arrives.
//! - A network failure, or a panic in a link's task, closes only that link.
//!
//! Unsafe code: the signal mask of a thread, and creating an eventfd.

use crate::fault::Fault;
use crate::postgres::link::Session;
use crate::postgres::url::Target;
use crate::session::{Call, Function, PeerMessage, Session as _, converse};
use futures_util::FutureExt;
use std::collections::HashMap;
use std::fs::File;
use std::io::{self, Read, Write};
use std::os::fd::{AsFd, BorrowedFd, FromRawFd, OwnedFd};
use std::sync::Arc;
use std::thread::JoinHandle;
use std::time::{Duration, Instant};
use tokio::sync::{mpsc, oneshot};
use tokio::task::JoinSet;

/// Maximum number of calls to one peer that wait to be sent. The sync protocol's own window is smaller.
const CALLS_MAX: usize = 64;
/// Maximum number of links that wait to be dialled, and of events that wait to be taken.
const ORDERS_MAX: usize = 1_024;
const EVENTS_MAX: usize = 1_024;
/// Time for links to close when the network stops, and for the thread to end after that.
const FAREWELL: Duration = Duration::from_millis(200);
const END: Duration = Duration::from_millis(700);

/// Identifier of one connection attempt and its connection. Never reused, so late events of an earlier connection
/// cannot be mistaken for the next one's.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct Link(u64);

/// Events of the links.
#[derive(Debug, PartialEq, Eq)]
pub enum Event {
    /// The link is ready for calls.
    Connected(Link),
    /// The answer to the oldest unanswered call.
    Reply {
        link: Link,
        /// Function that was called.
        function: Function,
        /// The answer; `None` for NULL.
        bytes: Option<Vec<u8>>,
        /// Time between call and answer.
        took: Duration,
    },
    /// The peer has new events. One notification may stand for several.
    News(Link),
    /// The link ended, or could not be established.
    Closed(Link, Fault),
}

impl Event {
    /// Returns the link that the event belongs to.
    pub fn link(&self) -> Link {
        match self {
            Event::Connected(link) | Event::News(link) | Event::Closed(link, _) | Event::Reply { link, .. } => *link,
        }
    }
}

/// Reasons why an order is refused.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum Refusal {
    /// Too many orders are waiting.
    #[error("too many calls are queued")]
    Full,
    /// The link does not exist. An event has reported its end.
    #[error("the connection does not exist")]
    Gone,
}

/// The main thread's handle of the network thread.
pub struct Network {
    orders: Option<mpsc::Sender<Order>>,
    events: mpsc::Receiver<Event>,
    wake: Arc<File>,
    links: HashMap<Link, End>,
    last: u64,
    thread: Option<JoinHandle<()>>,
}

/// The main thread's handle of a link.
struct End {
    calls: mpsc::Sender<Call>,
    /// Dropping it closes the link, even while it is being dialled.
    _open: oneshot::Sender<()>,
}

struct Order {
    link: Link,
    target: Arc<Target>,
    secret: Option<String>,
    keep_alive: Option<Duration>,
    calls: mpsc::Receiver<Call>,
    closed: oneshot::Receiver<()>,
}

/// The channel that links send their events to.
#[derive(Clone)]
struct EventSender {
    events: mpsc::Sender<Event>,
    wake: Arc<File>,
}

impl EventSender {
    async fn put(&self, event: Event) {
        // Fails only if the receiver is gone.
        let _ = self.events.send(event).await;
        ring(&self.wake);
    }
}

/// Makes the descriptor readable. Writing fails only if the counter is full, and then it is readable already.
fn ring(wake: &File) {
    let mut wake = wake;
    let _ = wake.write(&1u64.to_ne_bytes());
}

impl Network {
    pub fn start() -> io::Result<Network> {
        let wake = Arc::new(eventfd()?);
        let (orders, ordered) = mpsc::channel(ORDERS_MAX);
        let (told, events) = mpsc::channel(EVENTS_MAX);
        let sender = EventSender { events: told, wake: Arc::clone(&wake) };
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_io()
            .enable_time()
            .max_blocking_threads(4)
            .thread_keep_alive(Duration::from_millis(100))
            .build()?;
        let thread = without_signals(|| {
            std::thread::Builder::new().name("gundb network".to_owned()).spawn(move || {
                // Wake the main thread however this one ends.
                let _rings = RingsAtEnd(Arc::clone(&sender.wake));
                runtime.block_on(serve_all(ordered, sender));
                // Do not wait for names that are still being resolved.
                runtime.shutdown_background();
            })
        })??;
        Ok(Network { orders: Some(orders), events, wake, links: HashMap::new(), last: 0, thread: Some(thread) })
    }

    /// Returns a descriptor that becomes readable when there are events, or the thread has ended.
    pub fn descriptor(&self) -> BorrowedFd<'_> {
        self.wake.as_fd()
    }

    /// Returns whether the thread is running. Without it all links are gone, and no events arrive.
    pub fn is_alive(&self) -> bool {
        self.thread.as_ref().is_some_and(|thread| !thread.is_finished())
    }

    /// Connects to a peer. If the connection is silent for `keep_alive`, the peer is pinged.
    pub fn connect(
        &mut self,
        target: Arc<Target>,
        secret: Option<String>,
        keep_alive: Option<Duration>,
    ) -> Result<Link, Refusal> {
        self.last += 1;
        let link = Link(self.last);
        let (calls, called) = mpsc::channel(CALLS_MAX);
        let (open, closed) = oneshot::channel();
        let order = Order { link, target, secret, keep_alive, calls: called, closed };
        let orders = self.orders.as_ref().ok_or(Refusal::Gone)?;
        orders.try_send(order).map_err(|error| match error {
            mpsc::error::TrySendError::Full(_) => Refusal::Full,
            mpsc::error::TrySendError::Closed(_) => Refusal::Gone,
        })?;
        self.links.insert(link, End { calls, _open: open });
        Ok(link)
    }

    /// Calls a function of a peer. If the link has just ended, this succeeds and the pending `Closed` event says why it
    /// ended.
    pub fn call(&mut self, link: Link, function: Function, argument: Option<Vec<u8>>) -> Result<(), Refusal> {
        let end = self.links.get(&link).ok_or(Refusal::Gone)?;
        match end.calls.try_send(Call { function, argument }) {
            Ok(()) | Err(mpsc::error::TrySendError::Closed(_)) => Ok(()),
            Err(mpsc::error::TrySendError::Full(_)) => Err(Refusal::Full),
        }
    }

    /// Closes a link. None of its events arrives after that.
    pub fn close(&mut self, link: Link) {
        self.links.remove(&link);
    }

    /// Closes all other links.
    pub fn keep_only(&mut self, kept: &[Link]) {
        self.links.retain(|link, _| kept.contains(link));
    }

    /// Returns the next event, if there is one. After `None` the descriptor is no longer readable.
    pub fn take_event(&mut self) -> Option<Event> {
        loop {
            let event = match self.events.try_recv() {
                Ok(event) => event,
                Err(_) => {
                    // An event may have arrived before the descriptor was reset, so look again. If there is one, there
                    // may be more.
                    let mut wake = &*self.wake;
                    let _ = wake.read(&mut [0; 8]);
                    let event = self.events.try_recv().ok()?;
                    ring(&self.wake);
                    event
                }
            };
            // Skip all events of a link that the main thread has closed.
            let counts = match &event {
                Event::Closed(link, _) => self.links.remove(link).is_some(),
                event => self.links.contains_key(&event.link()),
            };
            if counts {
                return Some(event);
            }
        }
    }
}

impl Drop for Network {
    fn drop(&mut self) {
        self.links.clear();
        self.orders = None;
        // Let tasks that wait to send an event continue.
        self.events.close();
        let until = Instant::now() + FAREWELL + END;
        if let Some(thread) = self.thread.take() {
            while !thread.is_finished() && Instant::now() < until {
                std::thread::sleep(Duration::from_millis(1));
            }
            // Otherwise it ends with the process.
            if thread.is_finished() {
                let _ = thread.join();
            }
        }
    }
}

struct RingsAtEnd(Arc<File>);

impl Drop for RingsAtEnd {
    fn drop(&mut self) {
        ring(&self.0);
    }
}

/// Starts a task for each order until the main thread drops the channel.
async fn serve_all(mut orders: mpsc::Receiver<Order>, sender: EventSender) {
    let mut links = JoinSet::new();
    loop {
        tokio::select! {
            order = orders.recv() => match order {
                Some(order) => drop(links.spawn(serve_safely(order, sender.clone()))),
                None => break,
            },
            Some(_) = links.join_next() => {}
        }
    }
    let _ = tokio::time::timeout(FAREWELL, async { while links.join_next().await.is_some() {} }).await;
}

/// Serves one link, and reports a panic as the end of the link.
async fn serve_safely(order: Order, sender: EventSender) {
    let link = order.link;
    let served = std::panic::AssertUnwindSafe(serve(order, &sender)).catch_unwind().await;
    let fault = match served {
        Ok(Ok(())) => return,
        Ok(Err(fault)) => fault,
        Err(_) => Fault::Lost { why: "internal error: the thread panicked".to_owned() },
    };
    sender.put(Event::Closed(link, fault)).await;
}

/// Serves one link from dialling to its end. Returns `Ok` if the main thread closed it.
async fn serve(order: Order, sender: &EventSender) -> Result<(), Fault> {
    let Order { link, target, secret, keep_alive, mut calls, closed } = order;
    let mut session = tokio::select! {
        dialled = Session::dial(&target, secret.as_deref()) => dialled?,
        _ = closed => return Ok(()),
    };
    sender.put(Event::Connected(link)).await;
    let tell = |told| {
        sender.put(match told {
            PeerMessage::Reply { function, bytes, took } => Event::Reply { link, function, bytes, took },
            PeerMessage::News => Event::News(link),
        })
    };
    converse(&mut session, &mut calls, keep_alive, tell).await?;
    session.close().await;
    Ok(())
}

/// Creates a non-blocking eventfd that is closed on exec.
fn eventfd() -> io::Result<File> {
    // SAFETY: the system call has no preconditions, and nothing else owns the descriptor that it returns.
    unsafe {
        let descriptor = libc::eventfd(0, libc::EFD_NONBLOCK | libc::EFD_CLOEXEC);
        if descriptor < 0 { Err(io::Error::last_os_error()) } else { Ok(OwnedFd::from_raw_fd(descriptor).into()) }
    }
}

/// Runs `f` with all signals blocked. Threads that it starts inherit the mask.
fn without_signals<T>(f: impl FnOnce() -> T) -> io::Result<T> {
    // SAFETY: both sets are written before they are read. The mask is restored afterwards.
    unsafe {
        let mut all = std::mem::MaybeUninit::<libc::sigset_t>::uninit();
        let mut before = std::mem::MaybeUninit::<libc::sigset_t>::uninit();
        libc::sigfillset(all.as_mut_ptr());
        match libc::pthread_sigmask(libc::SIG_SETMASK, all.as_ptr(), before.as_mut_ptr()) {
            0 => {}
            error => return Err(io::Error::from_raw_os_error(error)),
        }
        let value = f();
        libc::pthread_sigmask(libc::SIG_SETMASK, before.as_ptr(), std::ptr::null_mut());
        Ok(value)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Otherwise the reported error would be a failed call rather than its cause, and a session that only has to begin
    /// again would look broken.
    #[test]
    fn late_call_reports_why_the_link_closed() {
        let mut network = Network::start().expect("a thread");
        // No server listens on a port that was just released.
        let port =
            std::net::TcpListener::bind("127.0.0.1:0").expect("a port").local_addr().expect("its address").port();
        let target = Target::parse(&format!("postgres://peer@127.0.0.1:{port}/shop?sslmode=disable")).expect("a URL");
        let link = network.connect(Arc::new(target), None, None).expect("an order");
        while !network.links[&link].calls.is_closed() {
            std::thread::yield_now();
        }
        assert_eq!(network.call(link, Function::Hello, None), Ok(()));
        let ended = std::iter::repeat_with(|| network.take_event()).flatten().next();
        assert!(matches!(ended, Some(Event::Closed(_, Fault::Refused { .. }))), "{ended:?}");
        assert_eq!(network.call(link, Function::Hello, None), Err(Refusal::Gone));
    }
}
