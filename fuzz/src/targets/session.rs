//! Both ends of a session between two edge nodes, with messages that are lost, damaged, answered wrongly, or late. Once
//! the faults end, both nodes hold the same events.
//!
//! An input is a series of actions and faults. The first byte of each selects it.

use crate::node::{edge, empty};
use gundb_node::{Edge, New};
use gundb_replication::{ClientSession, LinkConfiguration, Next, Request, Response, ServerSession};
use std::cell::RefCell;

/// Number of inputs that one pair of nodes handles before it is replaced.
const KEPT: u32 = 300;
/// Maximum calls after the last fault until both nodes hold the same events.
const CALLS_MAX: usize = 200;

struct Pair {
    boat: Edge,
    shore: Edge,
    inputs: u32,
    now_ms: u64,
}

impl Pair {
    fn new() -> Pair {
        Pair { boat: edge(), shore: empty(), inputs: 0, now_ms: 1_800_000_000_000 }
    }
}

thread_local! {
    static PAIR: RefCell<Option<Pair>> = const { RefCell::new(None) };
}

fn append(edge: &Edge, n: u8) {
    let event = New { stream: "s".into(), kind: "B".into(), data: format!("[{n}]"), ..New::default() };
    // The node may not know the stream yet.
    let _ = edge.append_one(event);
}

/// Returns the answer of the called end.
fn answer(called: &mut ServerSession, shore: &Edge, request: Request, now_ms: u64) -> Option<Response> {
    Some(match request {
        Request::Hello(hello) => Response::Hello(called.hello(shore, &hello, now_ms).ok()?),
        Request::Push(bundle) => Response::Receipt(called.push(shore, &bundle).ok()?),
        Request::Pull(receipt) => Response::Bundle(called.pull(shore, receipt.as_deref(), now_ms).ok()?),
    })
}

/// Changes a byte of a message.
fn spoil(bytes: &mut [u8], at: u8, by: u8) {
    if let Some(length) = bytes.len().checked_sub(1) {
        bytes[length * usize::from(at) / 255] ^= by;
    }
}

fn spoilt(response: Response, at: u8, by: u8) -> Response {
    let (Response::Hello(mut bytes) | Response::Receipt(mut bytes) | Response::Bundle(Some(mut bytes))) =
        response.clone()
    else {
        return response;
    };
    spoil(&mut bytes, at, by);
    match response {
        Response::Hello(_) => Response::Hello(bytes),
        Response::Receipt(_) => Response::Receipt(bytes),
        Response::Bundle(_) => Response::Bundle(Some(bytes)),
    }
}

fn happen(pair: &mut Pair, mut input: &[u8]) {
    let mut caller = ClientSession::new("shore", LinkConfiguration::all(), Edge::limits());
    let mut called = ServerSession::new("boat", LinkConfiguration::all(), Edge::limits());
    caller.connected();
    while let [what, at, by, rest @ ..] = input {
        input = rest;
        match what % 12 {
            0 => append(&pair.boat, *at),
            1 => append(&pair.shore, *at),
            2 => caller.news_here(),
            3 => caller.news_there(),
            4 => pair.now_ms += u64::from(*at) * 100,
            5 => {
                caller.closed();
                caller.connected();
                called = ServerSession::new("boat", LinkConfiguration::all(), Edge::limits());
            }
            what => {
                let Ok(Next::Call(call, mut request)) = caller.next(&pair.boat, pair.now_ms) else { continue };
                if what == 6
                    && let Request::Hello(bytes) | Request::Push(bytes) | Request::Pull(Some(bytes)) = &mut request
                {
                    spoil(bytes, *at, *by);
                }
                let answered = answer(&mut called, &pair.shore, request, pair.now_ms);
                let response = match what {
                    // The call was carried out, but its answer is lost.
                    7 => None,
                    8 => answered.map(|response| spoilt(response, *at, *by)),
                    // An answer of another kind than expected, with bytes of the input.
                    9 => {
                        let (bytes, rest) = input.split_at(usize::from(*at).min(input.len()));
                        input = rest;
                        Some(match by % 3 {
                            0 => Response::Hello(bytes.to_vec()),
                            1 => Response::Receipt(bytes.to_vec()),
                            _ => Response::Bundle(Some(bytes.to_vec()).filter(|bytes| !bytes.is_empty())),
                        })
                    }
                    _ => answered,
                };
                match response {
                    Some(response) => {
                        let _ = caller.answered(call, response, pair.now_ms);
                    }
                    None => caller.failed(pair.now_ms),
                }
            }
        }
    }
    settle(pair);
}

/// Runs a session without faults until both nodes hold the same events.
fn settle(pair: &mut Pair) {
    let mut caller = ClientSession::new("shore", LinkConfiguration::all(), Edge::limits());
    let mut called = ServerSession::new("boat", LinkConfiguration::all(), Edge::limits());
    caller.connected();
    let digests = |pair: &Pair| [&pair.boat, &pair.shore].map(|edge| edge.digest(None).unwrap());
    for _ in 0..CALLS_MAX {
        match caller.next(&pair.boat, pair.now_ms) {
            Ok(Next::Call(call, request)) => match answer(&mut called, &pair.shore, request, pair.now_ms) {
                Some(response) => caller.answered(call, response, pair.now_ms).unwrap(),
                None => caller.failed(pair.now_ms),
            },
            Ok(Next::Wait(until_ms)) => {
                let [boat, shore] = digests(pair);
                if boat == shore {
                    return;
                }
                pair.now_ms = until_ms.unwrap_or(pair.now_ms).max(pair.now_ms + 10);
                caller.news_there();
            }
            other => panic!("{other:?}"),
        }
    }
    panic!("they do not come to hold the same: {:?}, {:?}", pair.boat.clock(), pair.shore.clock());
}

pub fn run(input: &[u8]) {
    PAIR.with_borrow_mut(|pair| {
        let used = pair.get_or_insert_with(Pair::new);
        happen(used, input);
        used.inputs += 1;
        if used.inputs == KEPT {
            for edge in [&used.boat, &used.shore] {
                assert_eq!(edge.verify().unwrap(), Vec::<String>::new());
            }
            *pair = None;
        }
    });
}
