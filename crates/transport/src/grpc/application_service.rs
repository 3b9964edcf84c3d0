//! The service for applications over gRPC: authentication, and results cut into messages that clients accept.

use crate::grpc::application::{Application, EventPage, RowPage};
use crate::grpc::calls::{Calls, Messages};
use crate::grpc::credentials::Credentials;
use crate::grpc::refusal::{Refusal, RefusalKind};
use crate::grpc::server::ServerContext;
use crate::grpc::wire::application_server::Application as Service;
use crate::grpc::wire::{self, Change, Event, ReadRequest, ReadResponse, ViewRequest, ViewResponse};
use futures_util::stream::{self, BoxStream};
use futures_util::{StreamExt, TryStreamExt};
use prost::Message;
use std::sync::Arc;
use tonic::{Request, Response, Status};

/// Default size of a message. gRPC clients accept 4 MiB unless configured otherwise.
const MESSAGE_BYTES: u64 = 3 << 20;

/// The service for applications.
pub(super) struct ApplicationService<A> {
    calls: Calls<A>,
    context: ServerContext,
}

type Answer<T> = Result<Response<T>, Status>;
type Stream<T> = BoxStream<'static, Result<T, Status>>;

impl<A: Application> ApplicationService<A> {
    pub(super) fn new(application: Arc<A>, context: ServerContext) -> ApplicationService<A> {
        ApplicationService { calls: Calls::new(application, &context.settings, context.stop.clone()), context }
    }

    /// Authenticates a caller. Returns its credentials and its message.
    async fn admit<T>(&self, request: Request<T>) -> Result<(Credentials, T), Refusal> {
        let shown = self.context.shown(&request);
        self.calls.run_as(&shown, |_, _| Ok(())).await?;
        self.context.mark_authenticated(&request);
        Ok((shown, request.into_inner()))
    }

    /// Runs a call that has one result.
    async fn call<T: Send + 'static, R: Send + 'static>(
        &self,
        request: Request<T>,
        work: fn(&A, &A::Caller, T) -> Result<R, Refusal>,
    ) -> Answer<R> {
        let (shown, asked) = self.admit(request).await?;
        Ok(Response::new(self.calls.run_as(&shown, move |application, caller| work(application, caller, asked)).await?))
    }

    async fn events(&self, request: Request<ReadRequest>, watches: bool) -> Answer<Stream<ReadResponse>> {
        let (shown, request) = self.admit(request).await?;
        let bytes_max = request.message_bytes_max;
        let has_start = !request.since.is_empty();
        let mut owes_clock = has_start;
        let encode = move |page: EventPage, is_end: bool| {
            let is_sent = std::mem::take(&mut owes_clock) || is_end || !page.events.is_empty();
            if is_sent { event_messages(page, bytes_max) } else { Vec::new() }
        };
        let mut messages = self.calls.events(shown, request, watches, encode)?;
        // Fix the meaning of "now" before the call returns, or the caller could miss its own next event.
        let first = if has_start { messages.next().await } else { None };
        Ok(streamed(stream::iter(first).chain(messages).boxed()))
    }

    fn rows(
        &self,
        shown: Credentials,
        request: ViewRequest,
        at: Option<wire::view_at_request::At>,
    ) -> Result<Messages<ViewResponse>, Refusal> {
        let asked = request.clone();
        self.calls.rows(shown, request, at, move |page| row_messages(page, &asked))
    }
}

fn streamed<T: 'static>(messages: Messages<T>) -> Response<Stream<T>> {
    Response::new(messages.map_err(Status::from).boxed())
}

/// Cuts a page into at least one message. Only the last has the clock.
fn event_messages(page: EventPage, bytes_max: u64) -> Vec<Result<ReadResponse, Refusal>> {
    let mut messages = in_messages(page.events, bytes_max, Event::encoded_len);
    let last = ReadResponse { events: messages.pop().unwrap_or_default(), clock: page.clock };
    let before = messages.into_iter().map(|events| ReadResponse { events, clock: String::new() });
    let name = |response: &ReadResponse| {
        let largest = response.events.iter().max_by_key(|event| event.encoded_len());
        largest.map_or_else(String::new, |event| format!("event {} of stream \"{}\"", event.id, event.stream))
    };
    before.chain([last]).map(|response| within(bytes_max, response, name)).collect()
}

/// Cuts a page into messages. Only the last has the cursor.
fn row_messages(page: RowPage, request: &ViewRequest) -> Vec<Result<ViewResponse, Refusal>> {
    let mut messages = in_messages(page.rows, request.message_bytes_max, String::len);
    let last = messages.pop().map(|rows| ViewResponse { rows, complete: false, next: page.next.unwrap_or_default() });
    let messages = messages.into_iter().map(|rows| ViewResponse { rows, ..Default::default() }).chain(last);
    messages.map(|message| within(request.message_bytes_max, message, |_| row_of(&request.view))).collect()
}

fn with_header<T>(mut response: Response<T>, header: Option<(&'static str, String)>) -> Response<T> {
    if let Some((name, Ok(value))) = header.map(|(name, value)| (name, value.parse())) {
        response.metadata_mut().insert(name, value);
    }
    response
}

fn row_of(view: &str) -> String {
    format!("a row of view \"{view}\"")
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
fn within<T: Message>(message_bytes_max: u64, message: T, name: impl FnOnce(&T) -> String) -> Result<T, Refusal> {
    let bytes = message.encoded_len() as u64;
    if message_bytes_max == 0 || bytes <= message_bytes_max {
        return Ok(message);
    }
    Err(Refusal::new(
        RefusalKind::TooMuch,
        format!(
            "{} needs a message of {bytes} bytes, but message_bytes_max is {message_bytes_max}. Raise it, and the client's \
         own limit: grpc.max_receive_message_length in Python, C++, Ruby and Node.js, MaxCallRecvMsgSize in Go, \
         maxInboundMessageSize in Java",
            name(&message)
        ),
    ))
}

#[tonic::async_trait]
impl<A: Application> Service for ApplicationService<A> {
    type ReadStream = Stream<ReadResponse>;
    type WatchStream = Stream<ReadResponse>;
    type HistoryStream = Stream<ReadResponse>;
    type ConsumeStream = Stream<ReadResponse>;
    type ViewStream = Stream<ViewResponse>;
    type ViewAtStream = Stream<ViewResponse>;
    type WatchViewStream = Stream<ViewResponse>;
    type ViewHistoryStream = Stream<wire::ViewHistoryResponse>;

    async fn append(&self, request: Request<wire::AppendRequest>) -> Answer<wire::AppendResponse> {
        self.call(request, |application, caller, wire::AppendRequest { stream, event, depends_on }| {
            let event = event.ok_or_else(|| Refusal::new(RefusalKind::Invalid, "the request has no event"))?;
            let batch = wire::AppendBatchRequest { stream, events: vec![event], depends_on };
            let wire::AppendBatchResponse { appended, warnings } = application.append(caller, batch)?;
            Ok(wire::AppendResponse { appended: appended.into_iter().next(), warnings })
        })
        .await
    }

    async fn append_batch(&self, request: Request<wire::AppendBatchRequest>) -> Answer<wire::AppendBatchResponse> {
        self.call(request, A::append).await
    }

    async fn read(&self, request: Request<ReadRequest>) -> Answer<Self::ReadStream> {
        self.events(request, false).await
    }

    async fn watch(&self, request: Request<ReadRequest>) -> Answer<Self::WatchStream> {
        self.events(request, true).await
    }

    async fn history(&self, request: Request<wire::HistoryRequest>) -> Answer<Self::HistoryStream> {
        let bytes_max = request.get_ref().message_bytes_max;
        let page = EventPage { events: self.call(request, A::history).await?.into_inner(), ..EventPage::default() };
        Ok(streamed(stream::iter(event_messages(page, bytes_max)).boxed()))
    }

    async fn consume(&self, request: Request<wire::ConsumeRequest>) -> Answer<Self::ConsumeStream> {
        let (shown, request) = self.admit(request).await?;
        let bytes_max = request.message_bytes_max;
        let page = self.calls.consume(&shown, request).await?;
        Ok(streamed(stream::iter(event_messages(page, bytes_max)).boxed()))
    }

    async fn views(&self, request: Request<wire::ViewsRequest>) -> Answer<wire::ViewsResponse> {
        self.call(request, A::views).await
    }

    async fn view(&self, request: Request<ViewRequest>) -> Answer<Self::ViewStream> {
        let (shown, request) = self.admit(request).await?;
        let partial = self.calls.partial_header(&shown, &request).await?;
        Ok(with_header(streamed(self.rows(shown, request, None)?), partial))
    }

    async fn view_at(&self, request: Request<wire::ViewAtRequest>) -> Answer<Self::ViewAtStream> {
        if request.get_ref().at.is_none() {
            return Err(Status::invalid_argument("the request has neither a clock nor a time"));
        }
        let (shown, request) = self.admit(request).await?;
        let view = request.view.unwrap_or_default();
        let partial = self.calls.partial_header(&shown, &view).await?;
        Ok(with_header(streamed(self.rows(shown, view, request.at)?), partial))
    }

    async fn watch_view(&self, request: Request<ViewRequest>) -> Answer<Self::WatchViewStream> {
        let (shown, request) = self.admit(request).await?;
        let asked = request.clone();
        let encode = move |page: RowPage| {
            let mut messages = row_messages(page, &asked);
            match messages.last_mut() {
                Some(Ok(last)) => last.complete = true,
                _ => messages.push(Ok(ViewResponse { complete: true, ..Default::default() })),
            }
            messages
        };
        let partial = self.calls.partial_header(&shown, &request).await?;
        Ok(with_header(streamed(self.calls.watch_rows(shown, request, encode)?), partial))
    }

    async fn view_history(&self, request: Request<ViewRequest>) -> Answer<Self::ViewHistoryStream> {
        let (view, bytes_max) = (request.get_ref().view.clone(), request.get_ref().message_bytes_max);
        let changes = self.call(request, A::view_history).await?.into_inner();
        let message = move |changes| within(bytes_max, wire::ViewHistoryResponse { changes }, |_| row_of(&view));
        Ok(streamed(stream::iter(in_messages(changes, bytes_max, Change::encoded_len)).map(message).boxed()))
    }

    async fn status(&self, request: Request<wire::StatusRequest>) -> Answer<wire::StatusResponse> {
        self.call(request, |application, caller, _| application.status(caller)).await
    }

    async fn revert(&self, request: Request<wire::RevertRequest>) -> Answer<wire::RevertResponse> {
        self.call(request, A::revert).await
    }

    async fn advance_consumer(
        &self,
        request: Request<wire::AdvanceConsumerRequest>,
    ) -> Answer<wire::AdvanceConsumerResponse> {
        self.call(request, A::advance_consumer).await
    }

    async fn consumers(&self, request: Request<wire::ConsumersRequest>) -> Answer<wire::ConsumersResponse> {
        self.call(request, A::consumers).await
    }

    async fn drop_consumer(&self, request: Request<wire::DropConsumerRequest>) -> Answer<wire::DropConsumerResponse> {
        self.call(request, A::drop_consumer).await
    }

    async fn create_stream(&self, request: Request<wire::CreateStreamRequest>) -> Answer<wire::CreateStreamResponse> {
        self.call(request, A::create_stream).await
    }

    async fn define_event(&self, request: Request<wire::DefineEventRequest>) -> Answer<wire::DefineEventResponse> {
        self.call(request, A::define_event).await
    }

    async fn define_upcast(&self, request: Request<wire::DefineUpcastRequest>) -> Answer<wire::DefineUpcastResponse> {
        self.call(request, A::define_upcast).await
    }

    async fn create_view(&self, request: Request<wire::CreateViewRequest>) -> Answer<wire::CreateViewResponse> {
        self.call(request, A::create_view).await
    }

    async fn rebuild_view(&self, request: Request<wire::RebuildViewRequest>) -> Answer<wire::RebuildViewResponse> {
        self.call(request, A::rebuild_view).await
    }

    async fn drop_view(&self, request: Request<wire::DropViewRequest>) -> Answer<wire::DropViewResponse> {
        self.call(request, A::drop_view).await
    }

    async fn define_view(&self, request: Request<wire::DefineViewRequest>) -> Answer<wire::CreateViewResponse> {
        self.call(request, A::define_view).await
    }

    async fn withdraw_view(&self, request: Request<wire::DropViewRequest>) -> Answer<wire::DropViewResponse> {
        self.call(request, A::withdraw_view).await
    }
}
