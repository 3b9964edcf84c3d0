//! The service for applications: streaming, limits and authentication. The node implements the calls themselves.
//!
//! Invariants: results are read page by page, the next page only after the caller has taken the previous one, and a
//! caller that stops reading is disconnected after a while. The number of calls that run at the same time is limited
//! across all callers.

use crate::grpc::credentials::Credentials;
use crate::grpc::refusal::{Refusal, RefusalKind};
use crate::grpc::server::ServerContext;
use crate::grpc::wire::application_server::Application as Service;
use crate::grpc::wire::{
    AppendBatchRequest, AppendBatchResponse, AppendRequest, AppendResponse, Event, ReadRequest, ReadResponse,
    StatusRequest, StatusResponse, ViewAtRequest, ViewRequest, ViewResponse, view_at_request::At,
};
use prost::Message;
use std::sync::Arc;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc, watch};
use tokio::time::timeout;
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Request, Response, Status};

/// Default size of a message. gRPC clients accept 4 MiB unless configured otherwise.
const MESSAGE_BYTES: u64 = 3 << 20;

/// The functions that a node offers to applications. All of them are called on threads that may block.
pub trait Application: Send + Sync + 'static {
    /// An authenticated caller and its privileges.
    type Caller: Send + Sync + 'static;

    /// Authenticates a caller.
    fn admit(&self, shown: &Credentials) -> Result<Self::Caller, Refusal>;

    /// Appends events in one transaction, which is durable on return.
    fn append(&self, caller: &Self::Caller, request: AppendBatchRequest) -> Result<AppendBatchResponse, Refusal>;

    /// Returns the next page of events after `request.after`: whole transactions in causal order.
    fn read(&self, caller: &Self::Caller, request: &ReadRequest) -> Result<EventPage, Refusal>;

    /// Returns the next page of a view's rows, after the position `after`.
    fn view(
        &self,
        caller: &Self::Caller,
        request: &ViewRequest,
        at: Option<&At>,
        after: Option<&str>,
    ) -> Result<RowPage, Refusal>;

    /// Returns the state of the node.
    fn status(&self, caller: &Self::Caller) -> Result<StatusResponse, Refusal>;

    /// Returns a counter that changes when something was committed or received.
    fn news(&self) -> watch::Receiver<u64>;
}

/// The type of an absent application.
impl Application for std::convert::Infallible {
    type Caller = ();

    fn admit(&self, _: &Credentials) -> Result<(), Refusal> {
        match *self {}
    }

    fn append(&self, (): &(), _: AppendBatchRequest) -> Result<AppendBatchResponse, Refusal> {
        match *self {}
    }

    fn read(&self, (): &(), _: &ReadRequest) -> Result<EventPage, Refusal> {
        match *self {}
    }

    fn view(&self, (): &(), _: &ViewRequest, _: Option<&At>, _: Option<&str>) -> Result<RowPage, Refusal> {
        match *self {}
    }

    fn status(&self, (): &()) -> Result<StatusResponse, Refusal> {
        match *self {}
    }

    fn news(&self) -> watch::Receiver<u64> {
        match *self {}
    }
}

/// A page of events.
#[derive(Debug, Default)]
pub struct EventPage {
    pub events: Vec<Event>,
    /// Value of `after` in the request for the next page.
    pub clock: String,
    /// True if more events exist already.
    pub more: bool,
}

/// A page of a view's rows.
#[derive(Debug, Default)]
pub struct RowPage {
    /// Rows as JSON objects.
    pub rows: Vec<String>,
    /// Position after which the next page begins, if there is one.
    pub next: Option<String>,
}

/// The service for applications.
pub(super) struct ApplicationService<A> {
    application: Arc<A>,
    context: ServerContext,
    /// Permits of running calls.
    working: Arc<Semaphore>,
    /// Permits of open streams.
    streams: Arc<Semaphore>,
}

type Stream<T> = ReceiverStream<Result<T, Status>>;

impl<A: Application> ApplicationService<A> {
    pub(super) fn new(application: Arc<A>, context: ServerContext) -> ApplicationService<A> {
        let (working, streams) = (context.settings.working_max, context.settings.streams_max);
        ApplicationService {
            application,
            context,
            working: Arc::new(Semaphore::new(working)),
            streams: Arc::new(Semaphore::new(streams)),
        }
    }

    async fn admit<T>(&self, request: &Request<T>) -> Result<Arc<A::Caller>, Status> {
        let shown = self.context.shown(request);
        let caller = self.work(move |application| application.admit(&shown)).await?;
        self.context.mark_authenticated(request);
        Ok(Arc::new(caller))
    }

    fn work<T: Send + 'static>(
        &self,
        work: impl FnOnce(&A) -> Result<T, Refusal> + Send + 'static,
    ) -> impl Future<Output = Result<T, Status>> + Send + 'static {
        on_thread(Arc::clone(&self.application), Arc::clone(&self.working), work)
    }

    fn place(&self) -> Result<OwnedSemaphorePermit, Status> {
        let place = Arc::clone(&self.streams).try_acquire_owned();
        place.map_err(|_| Status::resource_exhausted("too many streams are open"))
    }

    /// Streams events. After the last one the stream ends, or waits for more if `watches` is set.
    async fn events(
        &self,
        request: Request<ReadRequest>,
        watches: bool,
    ) -> Result<Response<Stream<ReadResponse>>, Status> {
        let caller = self.admit(&request).await?;
        let place = self.place()?;
        let (application, working) = (Arc::clone(&self.application), Arc::clone(&self.working));
        let (stall, mut stop) = (self.context.settings.stall, self.context.stop.clone());
        let mut request = request.into_inner();
        let is_limited = request.limit > 0;
        let message_bytes_max = request.message_bytes_max;
        let (to, stream) = mpsc::channel(1);
        tokio::spawn(async move {
            let _place = place;
            let mut news = application.news();
            loop {
                news.mark_unchanged();
                let (asked, who) = (request.clone(), Arc::clone(&caller));
                let read = move |application: &A| application.read(&who, &asked);
                let page = match on_thread(Arc::clone(&application), Arc::clone(&working), read).await {
                    Ok(page) => page,
                    Err(status) => {
                        let _ = timeout(stall, to.send(Err(status))).await;
                        return;
                    }
                };
                let count = page.events.len() as u64;
                request.after.clone_from(&page.clock);
                request.limit = request.limit.saturating_sub(count);
                let is_end = !page.more && !watches || is_limited && request.limit == 0;
                if count > 0 || is_end {
                    let mut messages = in_messages(page.events, message_bytes_max, Event::encoded_len);
                    let last = messages.pop().unwrap_or_default();
                    let before = messages.into_iter().map(|events| ReadResponse { events, clock: String::new() });
                    for response in before.chain([ReadResponse { events: last, clock: page.clock }]) {
                        let response = within(message_bytes_max, response, |response| {
                            let largest = response.events.iter().max_by_key(|event| event.encoded_len());
                            largest.map_or_else(String::new, |event| {
                                format!("event {} of stream \"{}\"", event.id, event.stream)
                            })
                        });
                        let is_refused = response.is_err();
                        if !matches!(timeout(stall, to.send(response)).await, Ok(Ok(()))) || is_refused {
                            return;
                        }
                    }
                }
                if is_end {
                    return;
                }
                if page.more {
                    continue;
                }
                tokio::select! {
                    changed = news.changed() => if changed.is_err() { return },
                    () = to.closed() => return,
                    _ = stop.wait_for(|stops| *stops) => {
                        let _ = to.try_send(Err(Status::unavailable("this site is shutting down")));
                        return;
                    }
                }
            }
        });
        Ok(Response::new(ReceiverStream::new(stream)))
    }

    async fn rows<T>(
        &self,
        request: Request<T>,
        what: impl FnOnce(T) -> (ViewRequest, Option<At>),
    ) -> Result<Response<Stream<ViewResponse>>, Status> {
        let caller = self.admit(&request).await?;
        let place = self.place()?;
        let (application, working) = (Arc::clone(&self.application), Arc::clone(&self.working));
        let stall = self.context.settings.stall;
        let (asked, at) = what(request.into_inner());
        let (view, message_bytes_max) = (asked.view.clone(), asked.message_bytes_max);
        let asked = Arc::new((asked, at));
        let mut left = Some(asked.0.limit).filter(|limit| *limit > 0);
        let (to, stream) = mpsc::channel(1);
        tokio::spawn(async move {
            let _place = place;
            let mut after: Option<String> = None;
            loop {
                let (asked, who, place) = (Arc::clone(&asked), Arc::clone(&caller), after.take());
                let read = move |application: &A| application.view(&who, &asked.0, asked.1.as_ref(), place.as_deref());
                let page = on_thread(Arc::clone(&application), Arc::clone(&working), read).await;
                let page = page.map(|mut page| {
                    if let Some(left) = &mut left {
                        page.rows.truncate(usize::try_from(*left).unwrap_or(usize::MAX));
                        *left -= page.rows.len() as u64;
                    }
                    page
                });
                let is_end = page.as_ref().map_or(true, |page| page.next.is_none()) || left == Some(0);
                after = page.as_ref().ok().and_then(|page| page.next.clone());
                let messages = match page {
                    Ok(page) => in_messages(page.rows, message_bytes_max, String::len)
                        .into_iter()
                        .map(|rows| {
                            within(message_bytes_max, ViewResponse { rows }, |_| format!("a row of view \"{view}\""))
                        })
                        .collect(),
                    Err(status) => vec![Err(status)],
                };
                for message in messages {
                    let is_refused = message.is_err();
                    if !matches!(timeout(stall, to.send(message)).await, Ok(Ok(()))) || is_refused {
                        return;
                    }
                }
                if is_end {
                    return;
                }
            }
        });
        Ok(Response::new(ReceiverStream::new(stream)))
    }
}

/// Distributes items over messages that the client accepts: by its own limit, or by gRPC's default if that is 0.
fn in_messages<T>(things: Vec<T>, message_bytes_max: u64, length: impl Fn(&T) -> usize) -> Vec<Vec<T>> {
    let room = match message_bytes_max {
        0 => MESSAGE_BYTES,
        // Leave a quarter for the clock.
        max => MESSAGE_BYTES.min(max / 4 * 3),
    };
    let mut messages = vec![Vec::new()];
    let mut bytes = 0;
    for thing in things {
        // Each item also has a tag and a length.
        bytes += length(&thing) as u64 + 8;
        if bytes > room {
            messages.push(Vec::new());
            bytes = length(&thing) as u64 + 8;
        }
        if let Some(last) = messages.last_mut() {
            last.push(thing);
        }
    }
    messages.retain(|message| !message.is_empty());
    messages
}

/// Refuses a message above the client's limit, if the client has stated one. `name` describes the largest item in the
/// message.
fn within<T: Message>(message_bytes_max: u64, message: T, name: impl FnOnce(&T) -> String) -> Result<T, Status> {
    let bytes = message.encoded_len() as u64;
    if message_bytes_max == 0 || bytes <= message_bytes_max {
        return Ok(message);
    }
    Err(Status::resource_exhausted(format!(
        "{} needs a message of {bytes} bytes, but message_bytes_max is {message_bytes_max}. Raise it, and the client's \
         own limit: grpc.max_receive_message_length in Python, C++, Ruby and Node.js, MaxCallRecvMsgSize in Go, \
         maxInboundMessageSize in Java",
        name(&message)
    )))
}

/// Runs a call on a thread that may block, once there is a permit.
async fn on_thread<A: Application, T: Send + 'static>(
    application: Arc<A>,
    working: Arc<Semaphore>,
    work: impl FnOnce(&A) -> Result<T, Refusal> + Send + 'static,
) -> Result<T, Status> {
    let closed = |_| Status::unavailable("this site is shutting down");
    let place = working.acquire_owned().await.map_err(closed)?;
    let worked = tokio::task::spawn_blocking(move || {
        let _place = place;
        work(&application)
    });
    let failed = |_| Refusal::new(RefusalKind::Failed, "internal error: the call panicked");
    Ok(worked.await.map_err(failed)??)
}

#[tonic::async_trait]
impl<A: Application> Service for ApplicationService<A> {
    type ReadStream = Stream<ReadResponse>;
    type WatchStream = Stream<ReadResponse>;
    type ViewStream = Stream<ViewResponse>;
    type ViewAtStream = Stream<ViewResponse>;

    async fn append(&self, request: Request<AppendRequest>) -> Result<Response<AppendResponse>, Status> {
        let caller = self.admit(&request).await?;
        let AppendRequest { stream, event, depends_on } = request.into_inner();
        let event = event.ok_or_else(|| Status::invalid_argument("the request has no event"))?;
        let request = AppendBatchRequest { stream, events: vec![event], depends_on };
        let AppendBatchResponse { appended, warnings } =
            self.work(move |application| application.append(&caller, request)).await?;
        Ok(Response::new(AppendResponse { appended: appended.into_iter().next(), warnings }))
    }

    async fn append_batch(
        &self,
        request: Request<AppendBatchRequest>,
    ) -> Result<Response<AppendBatchResponse>, Status> {
        let caller = self.admit(&request).await?;
        let request = request.into_inner();
        self.work(move |application| application.append(&caller, request)).await.map(Response::new)
    }

    async fn read(&self, request: Request<ReadRequest>) -> Result<Response<Self::ReadStream>, Status> {
        self.events(request, false).await
    }

    async fn watch(&self, request: Request<ReadRequest>) -> Result<Response<Self::WatchStream>, Status> {
        self.events(request, true).await
    }

    async fn view(&self, request: Request<ViewRequest>) -> Result<Response<Self::ViewStream>, Status> {
        self.rows(request, |request| (request, None)).await
    }

    async fn view_at(&self, request: Request<ViewAtRequest>) -> Result<Response<Self::ViewAtStream>, Status> {
        if request.get_ref().at.is_none() {
            return Err(Status::invalid_argument("the request has neither a clock nor a time"));
        }
        self.rows(request, |request| (request.view.unwrap_or_default(), request.at)).await
    }

    async fn status(&self, request: Request<StatusRequest>) -> Result<Response<StatusResponse>, Status> {
        let caller = self.admit(&request).await?;
        let status = self.work(move |application| application.status(&caller)).await?;
        Ok(Response::new(status))
    }
}
