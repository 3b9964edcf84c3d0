//! The interface of the service for applications. The node implements it, and gRPC and HTTP call it.

use crate::grpc::credentials::Credentials;
use crate::grpc::refusal::{Refusal, RefusalKind};
use crate::grpc::wire::{
    self, AppendBatchRequest, AppendBatchResponse, Event, ReadRequest, StatusResponse, ViewRequest, view_at_request::At,
};
use tokio::sync::watch;

/// The functions that a node offers to applications. All of them are called on threads that may block. Those
/// with a default refuse every call.
pub trait Application: Send + Sync + 'static {
    /// An authenticated caller and its privileges.
    type Caller: Send + Sync + 'static;

    /// Authenticates a caller.
    fn admit(&self, shown: &Credentials) -> Result<Self::Caller, Refusal>;

    /// Appends events in one transaction, which is durable on return.
    fn append(&self, caller: &Self::Caller, request: AppendBatchRequest) -> Result<AppendBatchResponse, Refusal>;

    /// Returns the next page of events after `request.after`: whole transactions in causal order.
    fn read(&self, caller: &Self::Caller, request: &ReadRequest) -> Result<EventPage, Refusal>;

    /// Returns the next page of a view's rows, after the position `after` or else the request's cursor. A page that
    /// exceeds the request's limit is cut, and then has no cursor.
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

    /// Returns the events of a key in total order.
    fn history(&self, _: &Self::Caller, _: wire::HistoryRequest) -> Result<Vec<Event>, Refusal> {
        unsupported()
    }

    /// Returns the views that the caller may read.
    fn views(&self, _: &Self::Caller, _: wire::ViewsRequest) -> Result<wire::ViewsResponse, Refusal> {
        unsupported()
    }

    /// Returns the time before which a view lacks events, in RFC 3339; None if it has all.
    fn partial_before(&self, _: &Self::Caller, _: &ViewRequest) -> Result<Option<String>, Refusal> {
        Ok(None)
    }

    /// Returns all changes of one row in total order.
    fn view_history(&self, _: &Self::Caller, _: ViewRequest) -> Result<Vec<wire::Change>, Refusal> {
        unsupported()
    }

    /// Returns the events after a consumer's position, without waiting.
    fn consume(&self, _: &Self::Caller, _: &wire::ConsumeRequest) -> Result<EventPage, Refusal> {
        unsupported()
    }

    /// Reverts events in one transaction.
    fn revert(&self, _: &Self::Caller, _: wire::RevertRequest) -> Result<wire::RevertResponse, Refusal> {
        unsupported()
    }

    /// Moves a consumer past the events that it has processed.
    fn advance_consumer(
        &self,
        _: &Self::Caller,
        _: wire::AdvanceConsumerRequest,
    ) -> Result<wire::AdvanceConsumerResponse, Refusal> {
        unsupported()
    }

    /// Returns the caller's consumers.
    fn consumers(&self, _: &Self::Caller, _: wire::ConsumersRequest) -> Result<wire::ConsumersResponse, Refusal> {
        unsupported()
    }

    /// Removes a consumer.
    fn drop_consumer(
        &self,
        _: &Self::Caller,
        _: wire::DropConsumerRequest,
    ) -> Result<wire::DropConsumerResponse, Refusal> {
        unsupported()
    }

    /// Declares a stream.
    fn create_stream(
        &self,
        _: &Self::Caller,
        _: wire::CreateStreamRequest,
    ) -> Result<wire::CreateStreamResponse, Refusal> {
        unsupported()
    }

    /// Defines an event type, or a new version of it.
    fn define_event(
        &self,
        _: &Self::Caller,
        _: wire::DefineEventRequest,
    ) -> Result<wire::DefineEventResponse, Refusal> {
        unsupported()
    }

    /// Defines the upcast to a version of an event type.
    fn define_upcast(
        &self,
        _: &Self::Caller,
        _: wire::DefineUpcastRequest,
    ) -> Result<wire::DefineUpcastResponse, Refusal> {
        unsupported()
    }

    /// Creates a view.
    fn create_view(&self, _: &Self::Caller, _: wire::CreateViewRequest) -> Result<wire::CreateViewResponse, Refusal> {
        unsupported()
    }

    /// Builds a view again from its events.
    fn rebuild_view(
        &self,
        _: &Self::Caller,
        _: wire::RebuildViewRequest,
    ) -> Result<wire::RebuildViewResponse, Refusal> {
        unsupported()
    }

    /// Defines a version of a view for all sites.
    fn define_view(&self, _: &Self::Caller, _: wire::DefineViewRequest) -> Result<wire::CreateViewResponse, Refusal> {
        unsupported()
    }

    /// Drops a shared view at all sites.
    fn withdraw_view(&self, _: &Self::Caller, _: wire::DropViewRequest) -> Result<wire::DropViewResponse, Refusal> {
        unsupported()
    }

    /// Drops a view.
    fn drop_view(&self, _: &Self::Caller, _: wire::DropViewRequest) -> Result<wire::DropViewResponse, Refusal> {
        unsupported()
    }
}

/// The type of an absent application.
impl Application for ! {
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

impl RowPage {
    /// Removes the rows beyond a limit, and with them the position after them.
    pub(super) fn truncate(&mut self, rows_max: usize) {
        if self.rows.len() > rows_max {
            self.rows.truncate(rows_max);
            self.next = None;
        }
    }
}

fn unsupported<T>() -> Result<T, Refusal> {
    Err(Refusal::new(RefusalKind::NotFound, "this site does not offer that call"))
}
