//! Events as they arrive: whole transactions in causal order, each event once.
//!
//! Invariants: the subscription listens for commits before it reads the file, so it misses nothing; a position covers
//! only whole transactions that were delivered.

use std::collections::VecDeque;
use std::marker::PhantomData;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::{Duration, Instant};

use gundb_core::{Clock, Dot, Event};
use gundb_replication::Listener;

use crate::error::Result;
use crate::store::Edge;
use crate::typed::signal::Signal;
use crate::typed::{Events, variant};

/// Events per read.
const PAGE_EVENTS: usize = 256;

/// An event as a value, together with its stored form.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Received<S> {
    pub event: S,
    /// Stored event with its key, dot and author.
    pub stored: Event,
}

/// An endless iterator that waits for the next event. An event that does not fit its variant is returned as an error,
/// and iteration continues after it.
pub struct Subscription<'e, S> {
    edge: &'e Edge,
    stream: String,
    /// Position of the next read.
    after: Clock,
    /// Events that were read but not yet delivered.
    coming: VecDeque<Event>,
    /// Delivered events of the current transaction.
    given: Vec<Dot>,
    position: Clock,
    signal: Arc<Signal>,
    /// Keeps the listener alive, since the store has only a weak reference.
    _listener: Arc<Listener>,
    says: PhantomData<fn() -> S>,
}

impl<'e, S: Events> Subscription<'e, S> {
    pub(super) fn begin(edge: &'e Edge, stream: &str, clock: Clock) -> Result<Self> {
        edge.shown().definitions.users_stream(stream)?;
        let signal = Arc::new(Signal::default());
        let gives = Arc::clone(&signal);
        let listener: Arc<Listener> = Arc::new(move || gives.give());
        edge.shared.listen(Arc::downgrade(&listener));
        Ok(Subscription {
            edge,
            stream: stream.to_owned(),
            after: clock.clone(),
            coming: VecDeque::new(),
            given: Vec::new(),
            position: clock,
            signal,
            _listener: listener,
            says: PhantomData,
        })
    }

    /// Returns the clock for [`super::Stream::subscribe_after`] after a restart. It covers the transactions that were
    /// delivered whole. Save it once they have been processed.
    pub fn position(&self) -> &Clock {
        &self.position
    }

    /// Returns the next event, or None if there is none within the given time.
    pub fn next_within(&mut self, patience: Duration) -> Option<Result<Received<S>>> {
        self.next_until(Instant::now().checked_add(patience))
    }

    /// Returns an async stream of the events. Polling it reads the file, a page at a time and mostly from the cache.
    pub fn into_stream(self) -> EventStream<'e, S> {
        EventStream(self)
    }

    /// Former name of [`Subscription::into_stream`].
    #[doc(hidden)]
    pub fn coming(self) -> EventStream<'e, S> {
        self.into_stream()
    }

    fn next_until(&mut self, until: Option<Instant>) -> Option<Result<Received<S>>> {
        loop {
            match self.ready() {
                Ok(None) => {}
                Ok(Some(received)) => return Some(Ok(received)),
                Err(why) => return Some(Err(why)),
            }
            if !self.signal.wait(until) {
                return None;
            }
        }
    }

    /// Returns the next stored event. After None, waiting for the signal misses nothing.
    fn ready(&mut self) -> Result<Option<Received<S>>> {
        loop {
            while let Some(event) = self.coming.pop_front() {
                let read = variant::read(&event);
                self.give(&event);
                if let Some(said) = read? {
                    return Ok(Some(Received { event: said, stored: event }));
                }
            }
            let page = self.edge.read_stream(&self.stream, &self.after, PAGE_EVENTS)?;
            if page.events.is_empty() {
                return Ok(None);
            }
            (self.after, self.coming) = (page.after, page.events.into());
        }
    }

    /// Marks an event as delivered. The position moves at the end of its transaction.
    fn give(&mut self, event: &Event) {
        self.given.push(event.dot);
        if self.coming.front().is_none_or(|next| next.transaction() != event.transaction()) {
            self.given.drain(..).for_each(|dot| self.position.advance(&dot));
        }
    }
}

impl<S: Events> Iterator for Subscription<'_, S> {
    type Item = Result<Received<S>>;

    fn next(&mut self) -> Option<Self::Item> {
        self.next_until(None)
    }
}

/// An endless async stream of events.
pub struct EventStream<'e, S>(Subscription<'e, S>);

impl<S: Events> EventStream<'_, S> {
    /// Returns [`Subscription::position`].
    pub fn position(&self) -> &Clock {
        self.0.position()
    }
}

impl<S: Events> futures_core::Stream for EventStream<'_, S> {
    type Item = Result<Received<S>>;

    fn poll_next(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        let subscription = &mut self.get_mut().0;
        loop {
            if let Some(next) = subscription.ready().transpose() {
                return Poll::Ready(Some(next));
            }
            if subscription.signal.poll(context).is_pending() {
                return Poll::Pending;
            }
        }
    }
}
