//! Calls of applications within their limits, whichever protocol brings them.
//!
//! Invariants: the number of calls that run at the same time is limited across all callers of a listener. Results are
//! read page by page, the next page only after the caller has taken the previous one, and with the caller's present
//! grant. A stream that ends before its last page ends with an error, also if its caller has stopped reading.

use crate::grpc::application::{Application, EventPage, RowPage};
use crate::grpc::credentials::Credentials;
use crate::grpc::refusal::{Refusal, RefusalKind};
use crate::grpc::server::ServerSettings;
use crate::grpc::wire::{ConsumeRequest, ReadRequest, ViewRequest, view_at_request::At};
use futures_util::StreamExt;
use futures_util::stream::{self, BoxStream};
use std::future::ready;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::sync::{Semaphore, mpsc, watch};
use tokio::time::{sleep, timeout};
use tokio_stream::wrappers::ReceiverStream;

/// Maximum time that a consumer waits for events.
pub const WAIT_MAX: Duration = Duration::from_secs(60);
/// Pause between two readings of a watched view, as a multiple of the time of a reading. Appends get the rest.
const REST_FACTOR: u32 = 9;

/// Messages for a caller. An error is the last item.
pub type Messages<T> = BoxStream<'static, Result<T, Refusal>>;

/// The calls of one listener.
pub struct Calls<A> {
    application: Arc<A>,
    /// Permits of running calls.
    working: Arc<Semaphore>,
    /// Permits of open streams.
    streams: Arc<Semaphore>,
    stall: Duration,
    stop: watch::Receiver<bool>,
}

impl<A> Clone for Calls<A> {
    fn clone(&self) -> Calls<A> {
        Calls {
            application: Arc::clone(&self.application),
            working: Arc::clone(&self.working),
            streams: Arc::clone(&self.streams),
            stall: self.stall,
            stop: self.stop.clone(),
        }
    }
}

impl<A: Application> Calls<A> {
    /// Creates the calls of a listener. Those that wait end when `stop` becomes true.
    pub fn new(application: Arc<A>, settings: &ServerSettings, stop: watch::Receiver<bool>) -> Calls<A> {
        let [working, streams] = [settings.working_max, settings.streams_max].map(|max| Arc::new(Semaphore::new(max)));
        Calls { application, working, streams, stall: settings.stall, stop }
    }

    /// Runs a call on a thread that may block, once there is a permit.
    pub async fn run<T: Send + 'static>(
        &self,
        work: impl FnOnce(&A) -> Result<T, Refusal> + Send + 'static,
    ) -> Result<T, Refusal> {
        let place = Arc::clone(&self.working).acquire_owned().await.map_err(|_| shutting_down())?;
        let application = Arc::clone(&self.application);
        let worked = tokio::task::spawn_blocking(move || {
            let _place = place;
            work(&application)
        });
        worked.await.map_err(|_| panicked())?
    }

    /// Runs a call with the grant that these credentials have now.
    pub async fn run_as<T: Send + 'static>(
        &self,
        shown: &Credentials,
        work: impl FnOnce(&A, &A::Caller) -> Result<T, Refusal> + Send + 'static,
    ) -> Result<T, Refusal> {
        let shown = shown.clone();
        self.run(move |application| work(application, &application.admit(&shown)?)).await
    }

    /// Returns the name and the value of the header that marks the rows of a view as partial, if they are.
    pub async fn partial_header(
        &self,
        shown: &Credentials,
        request: &ViewRequest,
    ) -> Result<Option<(&'static str, String)>, Refusal> {
        let request = request.clone();
        let before =
            self.run_as(shown, move |application, caller| application.partial_before(caller, &request)).await?;
        Ok(before.map(|before| ("gundb-partial-before", before)))
    }

    /// Streams events. After the last one the stream ends, or waits for more if `watches` is set. `encode` turns each
    /// page into messages, and is told whether the page is the last.
    pub fn events<T: Send + 'static>(
        &self,
        shown: Credentials,
        mut request: ReadRequest,
        watches: bool,
        mut encode: impl FnMut(EventPage, bool) -> Vec<Result<T, Refusal>> + Send + 'static,
    ) -> Result<Messages<T>, Refusal> {
        let is_limited = request.limit > 0;
        self.stream(move |calls, outlet| async move {
            let mut news = calls.application.news();
            loop {
                news.mark_unchanged();
                let asked = request.clone();
                let page = calls.run_as(&shown, move |application, caller| application.read(caller, &asked)).await?;
                request.after.clone_from(&page.clock);
                request.limit = request.limit.saturating_sub(page.events.len() as u64);
                let has_more = page.more;
                let is_end = !has_more && !watches || is_limited && request.limit == 0;
                outlet.send(encode(page, is_end)).await?;
                if is_end {
                    return Ok(());
                }
                if !has_more {
                    outlet.while_open(calls.next_news(&mut news)).await?;
                }
            }
        })
    }

    /// Streams the rows of a view. `encode` turns each page into messages. Only the last page may have `next`.
    pub fn rows<T: Send + 'static>(
        &self,
        shown: Credentials,
        request: ViewRequest,
        at: Option<At>,
        mut encode: impl FnMut(RowPage) -> Vec<Result<T, Refusal>> + Send + 'static,
    ) -> Result<Messages<T>, Refusal> {
        self.stream(move |calls, outlet| async move {
            let (mut after, mut left) = (None::<String>, rows_max(&request));
            loop {
                let (asked, at) = (request.clone(), at.clone());
                let read = move |application: &A, caller: &A::Caller| {
                    application.view(caller, &asked, at.as_ref(), after.as_deref())
                };
                let mut page = calls.run_as(&shown, read).await?;
                page.truncate(left);
                left -= page.rows.len();
                after = page.next.take_if(|_| left > 0);
                outlet.send(encode(page)).await?;
                if after.is_none() {
                    return Ok(());
                }
            }
        })
    }

    /// Returns all rows of a view up to the request's limit.
    pub async fn all_rows(
        &self,
        shown: &Credentials,
        request: ViewRequest,
        at: Option<At>,
    ) -> Result<RowPage, Refusal> {
        let read = move |application: &A, caller: &A::Caller| {
            let mut all = RowPage::default();
            loop {
                let page = application.view(caller, &request, at.as_ref(), all.next.as_deref())?;
                all.rows.extend(page.rows);
                all.next = page.next;
                if all.next.is_none() || all.rows.len() >= rows_max(&request) {
                    all.truncate(rows_max(&request));
                    return Ok(all);
                }
            }
        };
        self.run_as(shown, read).await
    }

    /// Streams the result of [`Calls::all_rows`], now and whenever it has changed. A slow caller skips states.
    pub fn watch_rows<T: Send + 'static>(
        &self,
        shown: Credentials,
        request: ViewRequest,
        mut encode: impl FnMut(RowPage) -> Vec<Result<T, Refusal>> + Send + 'static,
    ) -> Result<Messages<T>, Refusal> {
        self.stream(move |calls, outlet| async move {
            let (mut news, mut sent) = (calls.application.news(), None);
            loop {
                news.mark_unchanged();
                let begun = Instant::now();
                let page = calls.all_rows(&shown, request.clone(), None).await?;
                let rest = begun.elapsed() * REST_FACTOR;
                let state = Some((digest(&page.rows), page.next.is_some()));
                if std::mem::replace(&mut sent, state) != state {
                    outlet.send(encode(page)).await?;
                }
                let changed = async {
                    sleep(rest).await;
                    calls.next_news(&mut news).await
                };
                outlet.while_open(changed).await?;
            }
        })
    }

    /// Returns a consumer's next events. If there are none, waits for them as long as the request allows.
    pub async fn consume(&self, shown: &Credentials, request: ConsumeRequest) -> Result<EventPage, Refusal> {
        let until = Instant::now() + Duration::from_millis(request.wait_ms).min(WAIT_MAX);
        let mut news = self.application.news();
        loop {
            news.mark_unchanged();
            let asked = request.clone();
            let page = self.run_as(shown, move |application, caller| application.consume(caller, &asked)).await?;
            let left = until.saturating_duration_since(Instant::now());
            if !page.events.is_empty() || page.more || left.is_zero() {
                return Ok(page);
            }
            match timeout(left, self.next_news(&mut news)).await {
                Ok(changed) => changed?,
                Err(_) => return Ok(page),
            }
        }
    }

    /// Waits until something was committed, or a grant has changed.
    async fn next_news(&self, news: &mut watch::Receiver<u64>) -> Result<(), Refusal> {
        let mut stop = self.stop.clone();
        tokio::select! {
            changed = news.changed() => changed.map_err(|_| shutting_down()),
            _ = stop.wait_for(|stops| *stops) => Err(shutting_down()),
        }
    }

    /// Starts a task that produces messages. Its error follows them, so it needs no room among them.
    fn stream<T: Send + 'static, F: Future<Output = Result<(), Refusal>> + Send + 'static>(
        &self,
        produce: impl FnOnce(Calls<A>, Outlet<T>) -> F,
    ) -> Result<Messages<T>, Refusal> {
        let place = Arc::clone(&self.streams).try_acquire_owned();
        let place = place.map_err(|_| Refusal::new(RefusalKind::TooMuch, "too many streams are open"))?;
        let (to, messages) = mpsc::channel(1);
        let producing = produce(self.clone(), Outlet { to, stall: self.stall });
        let task = tokio::spawn(async move {
            let _place = place;
            producing.await
        });
        let error = stream::once(task).filter_map(|ended| ready(ended.unwrap_or_else(|_| Err(panicked())).err()));
        Ok(ReceiverStream::new(messages).map(Ok).chain(error.map(Err)).boxed())
    }
}

/// The sending end of a stream.
struct Outlet<T> {
    to: mpsc::Sender<T>,
    stall: Duration,
}

impl<T> Outlet<T> {
    /// Sends messages up to the first error.
    async fn send(&self, messages: Vec<Result<T, Refusal>>) -> Result<(), Refusal> {
        let stalled = || Refusal::new(RefusalKind::NotReady, "the caller has not read its messages in time");
        for message in messages {
            let message = message?;
            timeout(self.stall, self.to.reserve()).await.map_err(|_| stalled())?.map_err(|_| gone())?.send(message);
        }
        Ok(())
    }

    /// Waits for something, unless the caller leaves first.
    async fn while_open(&self, awaited: impl Future<Output = Result<(), Refusal>>) -> Result<(), Refusal> {
        tokio::select! {
            done = awaited => done,
            () = self.to.closed() => Err(gone()),
        }
    }
}

fn rows_max(request: &ViewRequest) -> usize {
    usize::try_from(request.limit).ok().filter(|limit| *limit > 0).unwrap_or(usize::MAX)
}

fn digest(rows: &[String]) -> blake3::Hash {
    let mut hasher = blake3::Hasher::new();
    for row in rows {
        hasher.update(row.as_bytes());
    }
    hasher.finalize()
}

fn shutting_down() -> Refusal {
    Refusal::new(RefusalKind::NotReady, "this site is shutting down")
}

fn gone() -> Refusal {
    Refusal::new(RefusalKind::NotReady, "the caller has closed the stream")
}

fn panicked() -> Refusal {
    Refusal::new(RefusalKind::Failed, "internal error: the call panicked")
}
