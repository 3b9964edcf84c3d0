//! Recorded messages of released versions (tests/releases/record.sh): this version answers their requests and accepts
//! their answers.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{SystemTime, UNIX_EPOCH};

use gundb_node::{Edge, New, Options};
use gundb_replication::{ClientSession, LinkConfiguration, Next, Request, Response, ServerSession};
use redb4::{StorageBackend, backends::InMemoryBackend};
use tempfile::tempdir;

/// A call of a recorded session and its answer, as encoded messages. A pull may have neither.
struct Call {
    kind: String,
    request: Option<Vec<u8>>,
    answer: Option<Vec<u8>>,
}

/// A session in which a site gave all its events to an empty one. Its bundles are valid only for a receiver in that
/// state.
struct Session {
    /// True if the site with the events dialled the other one.
    is_pushed: bool,
    now_ms: u64,
    /// Digest of the transferred stream.
    digest: String,
    calls: Vec<Call>,
}

/// A store in memory without any events, not even one with its name.
#[derive(Debug, Clone)]
struct Memory(Arc<InMemoryBackend>);

impl StorageBackend for Memory {
    fn len(&self) -> io::Result<u64> {
        self.0.len()
    }

    fn read(&self, offset: u64, out: &mut [u8]) -> io::Result<()> {
        self.0.read(offset, out)
    }

    fn set_len(&self, length: u64) -> io::Result<()> {
        self.0.set_len(length)
    }

    fn sync_data(&self) -> io::Result<()> {
        self.0.sync_data()
    }

    fn write(&self, offset: u64, data: &[u8]) -> io::Result<()> {
        self.0.write(offset, data)
    }
}

fn empty() -> Edge {
    Edge::on(Memory(Arc::new(InMemoryBackend::new())), Options::default()).expect("an empty store")
}

fn hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}

fn word(bytes: Option<&[u8]>) -> String {
    bytes.map_or_else(|| "-".to_owned(), hex)
}

fn bytes(word: &str) -> Option<Vec<u8>> {
    let digits = word.as_bytes().chunks(2).map(|pair| std::str::from_utf8(pair).expect("hexadecimal digits"));
    (word != "-").then(|| digits.map(|pair| u8::from_str_radix(pair, 16).expect("a byte")).collect())
}

fn digest(store: &Edge) -> String {
    store.digest(Some("moves")).map_or_else(|_| "none".to_owned(), |digest| hex(&digest))
}

fn configuration() -> LinkConfiguration {
    // Small enough for several bundles, and for a transaction that does not fit into one.
    LinkConfiguration { bundle_bytes_max: 2_000, ..LinkConfiguration::all() }
}

fn releases() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/releases")
}

/// Returns the recorded sessions of all releases in which the site with the events dialled (`is_pushed`), or was
/// dialled.
fn recorded(is_pushed: bool) -> Vec<(PathBuf, Session)> {
    let releases = fs::read_dir(releases()).expect("the releases").map(|entry| entry.expect("an entry").path());
    let files = releases.map(|release| release.join("sessions")).filter(|file| file.exists());
    let sessions = files.flat_map(|file| {
        let text = fs::read_to_string(&file).expect("sessions");
        text.split("\n\n").map(|session| (file.clone(), parse(session))).collect::<Vec<_>>()
    });
    let found: Vec<_> = sessions.filter(|(_, session)| session.is_pushed == is_pushed).collect();
    assert!(!found.is_empty(), "nothing was recorded");
    found
}

fn parse(text: &str) -> Session {
    let mut lines = text.lines().map(|line| line.split(' ').collect::<Vec<_>>());
    let first = lines.next().expect("a first line");
    let call = |words: Vec<&str>| Call { kind: words[0].into(), request: bytes(words[1]), answer: bytes(words[2]) };
    Session {
        is_pushed: first[0] == "pushed",
        now_ms: first[1].parse().expect("a time"),
        digest: first[2].into(),
        calls: lines.map(call).collect(),
    }
}

#[test]
fn released_client_connects_and_sends_all_its_events() {
    for (file, session) in recorded(true) {
        let shore = empty();
        let mut called = ServerSession::new("boat", configuration(), Edge::limits());
        for call in &session.calls {
            let request = call.request.as_deref();
            match call.kind.as_str() {
                "hello" => drop(called.hello(&shore, request.expect("a hello"), session.now_ms).expect("an answer")),
                "push" => drop(called.push(&shore, request.expect("a bundle")).expect("a receipt")),
                _ => drop(called.pull(&shore, request, session.now_ms).expect("a bundle, or nothing")),
            }
        }
        assert_eq!(digest(&shore), session.digest, "{}", file.display());
    }
}

#[test]
fn released_server_responds_and_sends_all_its_events() {
    for (file, session) in recorded(false) {
        let boat = empty();
        let mut caller = ClientSession::new("shore", configuration(), Edge::limits());
        caller.connected();
        let mut answers = session.calls.iter();
        let mut now_ms = session.now_ms;
        while digest(&boat) != session.digest {
            match caller.next(&boat, now_ms).expect("a next step") {
                Next::Call(id, request) => {
                    let kind = match request {
                        Request::Hello(_) => "hello",
                        Request::Push(_) => "push",
                        Request::Pull(_) => "pull",
                    };
                    let call = answers.find(|call| call.kind == kind);
                    let answer =
                        call.unwrap_or_else(|| panic!("{}: no answer to a {kind}", file.display())).answer.clone();
                    let response = match request {
                        Request::Hello(_) => Response::Hello(answer.expect("a hello")),
                        Request::Push(_) => Response::Receipt(answer.expect("a receipt")),
                        Request::Pull(_) => Response::Bundle(answer),
                    };
                    caller.answered(id, response, now_ms).expect("an answer that is understood");
                }
                Next::Wait(until) => {
                    now_ms = until.unwrap_or(now_ms).max(now_ms + 10);
                    caller.news_there();
                }
                Next::Close(mismatch) => panic!("{}: {mismatch}", file.display()),
            }
        }
    }
}

/// Records the sessions of this version, for tests/releases/record.sh.
#[test]
#[ignore = "records a release"]
fn record_sessions() {
    let home = tempdir().expect("a directory");
    let full = Edge::create(&home.path().join("full"), "full", Options::default()).expect("a store");
    full.create_stream("moves", false).expect("a stream");
    let event = |n: usize| New {
        stream: "moves".into(),
        kind: "Moved".into(),
        key: Some(format!("k{}", n % 5)),
        data: format!(r#"{{"n": {n}, "text": "{}"}}"#, "é ".repeat(n % 30)),
        ..New::default()
    };
    for n in 0..20 {
        full.append_one(event(n)).expect("an append");
    }
    full.append((0..50).map(event).collect(), None).expect("a larger transaction");
    let sessions = [true, false].map(|is_pushed| {
        let other = empty();
        let (boat, shore) = if is_pushed { (&full, &other) } else { (&other, &full) };
        format!("{} {}", if is_pushed { "pushed" } else { "pulled" }, record(boat, shore))
    });
    let file = releases().join(env!("CARGO_PKG_VERSION")).join("sessions");
    fs::write(&file, sessions.join("\n\n")).expect("a file");
}

/// Records a session between two stores until both hold the same events: the time, the digest, and one line per call.
fn record(boat: &Edge, shore: &Edge) -> String {
    let mut caller = ClientSession::new("shore", configuration(), Edge::limits());
    let mut called = ServerSession::new("boat", configuration(), Edge::limits());
    caller.connected();
    let mut now_ms = SystemTime::now().duration_since(UNIX_EPOCH).expect("a time after 1970").as_millis() as u64;
    let (begun, mut lines) = (now_ms, String::new());
    while digest(boat) != digest(shore) {
        match caller.next(boat, now_ms).expect("a next step") {
            Next::Call(id, request) => {
                let (kind, asked, response) = match request {
                    Request::Hello(hello) => {
                        let answer = called.hello(shore, &hello, now_ms).expect("a hello");
                        ("hello", Some(hello), Response::Hello(answer))
                    }
                    Request::Push(bundle) => {
                        let receipt = called.push(shore, &bundle).expect("a receipt");
                        ("push", Some(bundle), Response::Receipt(receipt))
                    }
                    Request::Pull(receipt) => {
                        let bundle = called.pull(shore, receipt.as_deref(), now_ms).expect("a bundle, or nothing");
                        ("pull", receipt, Response::Bundle(bundle))
                    }
                };
                let answered = match &response {
                    Response::Hello(bytes) | Response::Receipt(bytes) => Some(bytes.as_slice()),
                    Response::Bundle(bundle) => bundle.as_deref(),
                };
                lines += &format!("\n{kind} {} {}", word(asked.as_deref()), word(answered));
                caller.answered(id, response, now_ms).expect("an answer that is understood");
            }
            Next::Wait(until) => {
                now_ms = until.unwrap_or(now_ms).max(now_ms + 10);
                caller.news_there();
            }
            Next::Close(mismatch) => panic!("{mismatch}"),
        }
    }
    format!("{begun} {}{lines}", digest(boat))
}
