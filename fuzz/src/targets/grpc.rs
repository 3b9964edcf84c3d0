//! gRPC messages: each stays the same when it is encoded and decoded again, and the session service and the application
//! service answer whatever they receive.
//!
//! The first byte selects the type of the message.

use crate::node::{KEPT, edge};
use gundb_node::Edge;
use gundb_node::peers::application::Counter;
use gundb_node::peers::config::Config;
use gundb_node::peers::daemon::Daemon;
use gundb_replication::SharedStore;
use gundb_transport::grpc::wire::{
    AppendBatchRequest, AppendBatchResponse, AppendRequest, AppendResponse, ReadRequest, ReadResponse, SessionAnswer,
    SessionCall, StatusRequest, StatusResponse, ViewAtRequest, ViewRequest, ViewResponse, session_call::Call,
};
use gundb_transport::grpc::{Application, Credentials, SessionHandler, SessionService};
use gundb_transport::session::Function;
use prost::Message;
use std::cell::RefCell;
use std::path::Path;
use std::sync::Arc;

/// A node that allows the caller `fuzz` everything, with the number of messages handled.
struct Node {
    edge: Arc<Edge>,
    daemon: Daemon,
    counter: Counter,
    messages: u32,
}

impl Node {
    fn new() -> Node {
        let edge = Arc::new(edge());
        let store: SharedStore = edge.clone();
        let mut daemon = Daemon::new(store, Edge::limits()).unwrap();
        let text = "[[grant]]\nname = \"fuzz\"\ncertificate = \"fuzz\"\naccept = \"any\"\napplication = true\n";
        daemon.apply(Config::parse(text, Path::new("gundb.toml")).unwrap()).unwrap();
        let counter =
            Counter::new(Arc::clone(&edge), Arc::clone(daemon.server()), daemon.states().clone(), daemon.news());
        Node { edge, daemon, counter, messages: 0 }
    }
}

thread_local! {
    static NODE: RefCell<Option<Node>> = const { RefCell::new(None) };
}

/// Decodes a message, and checks that it stays the same when it is encoded and decoded again.
fn read<M: Message + Default + PartialEq + std::fmt::Debug>(bytes: &[u8]) -> Option<M> {
    let message = M::decode(bytes).ok()?;
    assert_eq!(M::decode(message.encode_to_vec().as_slice()).as_ref(), Ok(&message));
    Some(message)
}

fn answers(node: &Node, which: u8, bytes: &[u8]) {
    let shown = Credentials { names: vec!["fuzz".to_owned()], ..Credentials::default() };
    let guest = node.counter.admit(&shown).unwrap();
    match which % 8 {
        0 => {
            // Calls, each preceded by its length.
            let mut visit = node.daemon.server().admit(&shown).unwrap();
            let mut rest = bytes;
            while let Ok(call) = SessionCall::decode_length_delimited(&mut rest) {
                let (function, argument) = match call.call {
                    Some(Call::Hello(bytes)) => (Function::Hello, Some(bytes)),
                    Some(Call::Push(bytes)) => (Function::Push, Some(bytes)),
                    Some(Call::Pull(pull)) => (Function::Pull, pull.receipt),
                    Some(Call::Compare(bytes)) => (Function::Compare, Some(bytes)),
                    None => break,
                };
                if visit.answer(function, argument.as_deref()).is_err() || rest.is_empty() {
                    break;
                }
            }
        }
        1 => {
            let _ = read::<SessionCall>(bytes);
            let _ = read::<SessionAnswer>(bytes);
        }
        2 => {
            if let Some(request) = read::<AppendRequest>(bytes) {
                let events = request.event.into_iter().collect();
                let batch = AppendBatchRequest { stream: request.stream, events, depends_on: request.depends_on };
                let _ = node.counter.append(&guest, batch);
            }
        }
        3 => {
            if let Some(request) = read::<AppendBatchRequest>(bytes) {
                let count = request.events.len();
                if let Ok(appended) = node.counter.append(&guest, request) {
                    assert_eq!(appended.appended.len(), count);
                }
            }
        }
        4 => {
            if let Some(request) = read::<ReadRequest>(bytes)
                && let Ok(page) = node.counter.read(&guest, &request)
            {
                page.clock.parse::<gundb_core::Clock>().unwrap();
            }
        }
        5 => {
            if let Some(request) = read::<ViewRequest>(bytes) {
                let _ = node.counter.view(&guest, &request, None, None);
            }
        }
        6 => {
            if let Some(request) = read::<ViewAtRequest>(bytes) {
                let view = request.view.unwrap_or_default();
                let _ = node.counter.view(&guest, &view, request.at.as_ref(), None);
            }
        }
        _ => {
            if read::<StatusRequest>(bytes).is_some() {
                node.counter.status(&guest).unwrap();
            }
            let _ = read::<StatusResponse>(bytes);
            let _ = read::<AppendResponse>(bytes);
            let _ = read::<AppendBatchResponse>(bytes);
            let _ = read::<ReadResponse>(bytes);
            let _ = read::<ViewResponse>(bytes);
        }
    }
}

pub fn run(bytes: &[u8]) {
    let Some((which, bytes)) = bytes.split_first() else { return };
    NODE.with_borrow_mut(|node| {
        let used = node.get_or_insert_with(Node::new);
        answers(used, *which, bytes);
        used.messages += 1;
        // The node stays for a while, so that messages meet the effects of earlier ones.
        if used.messages == KEPT {
            assert_eq!(used.edge.verify().unwrap(), Vec::<String>::new());
            if let Some(node) = node.take() {
                node.daemon.stop();
            }
        }
    });
}
