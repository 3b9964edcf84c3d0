//! The application service of a daemon, used by a Rust client and by a generated Python client.

use super::site::{Daemon, Site, free_port, token, token_of};
use bytes::{Buf, BufMut};
use gundb_transport::grpc::wire::application_client::ApplicationClient;
use gundb_transport::grpc::wire::{
    self, AppendBatchRequest, AppendRequest, NewEvent, ReadRequest, StatusRequest, ViewAtRequest, ViewRequest,
    view_at_request::At,
};
use prost::Message;
use std::path::Path;
use std::process::Command;
use tempfile::TempDir;
use tonic::codec::{Codec, DecodeBuf, Decoder, EncodeBuf, Encoder};
use tonic::metadata::MetadataValue;
use tonic::service::interceptor::InterceptedService;
use tonic::transport::Channel;
use tonic::{Code, Request, Status};

type Client<F> = ApplicationClient<InterceptedService<Channel, F>>;

/// Starts a daemon with a view and two grants: `app` may append and read readings, and `reader` may only read them.
fn served(root: &Path) -> (Site, Daemon) {
    let site = Site::new(root, "shore", &["readings", "secrets"]);
    site.says(&["event", "define", "readings", "Measured", "--schema", r#"{"type": "object", "required": ["n"]}"#]);
    site.says(&["view", "create", "sums", "readings", r#"{"total": {"fold": "sum", "value": {"Measured": "n"}}}"#]);
    let grants = [("app", "\"readings\""), ("reader", "")].map(|(name, push)| {
        let path = token(root, name);
        format!(
            "[[grant]]\nname = \"{name}\"\ntoken_file = \"{}\"\npush = [{push}]\npull = [\"readings\"]\npeer = false\napplication = true\ndefine = {}\n",
            path.display(),
            name == "app"
        )
    });
    site.configure(&format!("[listen]\naddress = \"127.0.0.1:{}\"\n{}", free_port(), grants.concat()));
    let daemon = site.start();
    (site, daemon)
}

async fn client(port: u16, name: &str) -> Client<impl Fn(Request<()>) -> Result<Request<()>, Status> + use<>> {
    let channel = Channel::from_shared(format!("http://127.0.0.1:{port}")).unwrap();
    let token: MetadataValue<_> = format!("Bearer {}", token_of(name)).parse().unwrap();
    ApplicationClient::with_interceptor(channel.connect().await.unwrap(), move |mut request: Request<()>| {
        request.metadata_mut().insert("authorization", token.clone());
        Ok(request)
    })
}

fn event(n: i64) -> NewEvent {
    NewEvent { r#type: "Measured".into(), data: format!("{{\"n\": {n}}}"), key: Some("k".into()), ..Default::default() }
}

fn view_named(name: &str) -> ViewRequest {
    ViewRequest { view: name.into(), ..Default::default() }
}

#[tokio::test(flavor = "multi_thread")]
async fn application_appends_watches_and_reads_past_state() {
    let root = TempDir::new().unwrap();
    let (_site, daemon) = served(root.path());
    let mut app = client(daemon.port.unwrap(), "app").await;
    let mut watched =
        app.watch(ReadRequest { streams: vec!["readings".into()], ..Default::default() }).await.unwrap().into_inner();
    let append = |n| AppendRequest { stream: "readings".into(), event: Some(event(n)), depends_on: String::new() };
    let first = app.append(append(1)).await.unwrap().into_inner().appended.unwrap();
    assert!(first.seq == 1 && !first.duplicate && !first.id.is_empty());
    let page = watched.message().await.unwrap().unwrap();
    assert_eq!((page.events[0].data.as_str(), page.events[0].id.as_str()), ("{\"n\": 1}", first.id.as_str()));
    let after_first = page.clock;
    let batch = AppendBatchRequest {
        stream: "readings".into(),
        events: (2..=5).map(event).collect(),
        depends_on: after_first.clone(),
    };
    assert_eq!(app.append_batch(batch).await.unwrap().into_inner().appended.len(), 4);
    assert_eq!(watched.message().await.unwrap().unwrap().events.len(), 4);
    // The same id with the same content is a duplicate. With other content it is an error.
    let again = AppendRequest { event: Some(NewEvent { id: first.id.clone(), ..event(1) }), ..append(1) };
    assert!(app.append(again).await.unwrap().into_inner().appended.unwrap().duplicate);
    let other = AppendRequest { event: Some(NewEvent { id: first.id, ..event(9) }), ..append(1) };
    assert_eq!(app.append(other).await.unwrap_err().code(), Code::AlreadyExists);
    let outdated = AppendRequest { event: Some(NewEvent { expected_version: Some(1), ..event(1) }), ..append(1) };
    assert_eq!(app.append(outdated).await.unwrap_err().code(), Code::Aborted);
    let large = NewEvent { data: format!("{{\"n\": 1, \"x\": \"{}\"}}", "x".repeat(64 << 20)), ..event(1) };
    let large = app.append(AppendRequest { event: Some(large), ..append(1) }).await.unwrap_err();
    assert_eq!(large.code(), Code::ResourceExhausted, "{large}");
    let without = AppendRequest { event: Some(NewEvent { data: "{}".into(), ..event(1) }), ..append(1) };
    assert_eq!(app.append(without).await.unwrap_err().code(), Code::InvalidArgument);
    let nowhere = AppendRequest { stream: "secrets".into(), ..append(1) };
    assert_eq!(app.append(nowhere).await.unwrap_err().code(), Code::PermissionDenied);
    // Current and past rows.
    let view = view_named("sums");
    let rows = app.view(view.clone()).await.unwrap().into_inner().message().await.unwrap().unwrap().rows;
    assert_eq!(rows, ["{\"key\": \"k\", \"total\": 15}"]);
    let at = ViewAtRequest { view: Some(view), at: Some(At::Clock(after_first.clone())) };
    let rows = app.view_at(at).await.unwrap().into_inner().message().await.unwrap().unwrap().rows;
    assert_eq!(rows, ["{\"key\": \"k\", \"total\": 1}"]);
    // A clock that covers an event not held yet.
    let future = after_first.replace(": 1}", ": 99}");
    let at = ViewAtRequest { view: Some(view_named("sums")), at: Some(At::Clock(future.clone())) };
    let refused = app.view_at(at).await.unwrap().into_inner().message().await.unwrap_err();
    assert_eq!(refused.code(), Code::FailedPrecondition, "{refused}");
    let refused = app.append(AppendRequest { depends_on: future, ..append(1) }).await.unwrap_err();
    assert_eq!(refused.code(), Code::FailedPrecondition, "{refused}");
    // Reads continue from a clock, and exclude streams without permission.
    let request = ReadRequest { after: after_first, limit: 2, ..Default::default() };
    let page = app.read(request).await.unwrap().into_inner().message().await.unwrap().unwrap();
    assert_eq!(page.events.len(), 4, "a transaction is given whole");
    // The limit ends a page after a transaction, and the next page continues there.
    let mut after = String::new();
    for expected in [1, 4] {
        let mut pages = app.read(ReadRequest { after, limit: 1, ..Default::default() }).await.unwrap().into_inner();
        let page = pages.message().await.unwrap().unwrap();
        assert_eq!(page.events.len(), expected);
        assert_eq!(pages.message().await.unwrap(), None);
        after = page.clock;
    }
    let status = app.status(StatusRequest {}).await.unwrap().into_inner();
    assert_eq!((status.name.as_str(), status.streams.len()), ("shore", 1));
    let mut reader = client(daemon.port.unwrap(), "reader").await;
    assert_eq!(reader.append(append(1)).await.unwrap_err().code(), Code::PermissionDenied);
    let missing = ReadRequest { streams: vec!["nothing".into()], ..Default::default() };
    let status = reader.read(missing).await.unwrap().into_inner().message().await.unwrap_err();
    assert_eq!(status.code(), Code::NotFound);
    let forbidden = ReadRequest { streams: vec!["secrets".into()], ..Default::default() };
    let status = reader.read(forbidden).await.unwrap().into_inner().message().await.unwrap_err();
    assert_eq!(status.code(), Code::PermissionDenied);
    let mut nobody = client(daemon.port.unwrap(), "nobody").await;
    assert_eq!(nobody.status(StatusRequest {}).await.unwrap_err().code(), Code::Unauthenticated);
    daemon.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn application_hears_of_left_out_events_and_names_a_row_by_an_object() {
    let root = TempDir::new().unwrap();
    let (_site, daemon) = served(root.path());
    let mut app = client(daemon.port.unwrap(), "app").await;
    let append = |event| AppendRequest { stream: "readings".into(), event: Some(event), depends_on: String::new() };
    assert_eq!(app.append(append(event(1))).await.unwrap().into_inner().warnings, [""; 0]);
    let unreadable = NewEvent { data: r#"{"n": "4,50"}"#.into(), ..event(0) };
    let warnings = app.append(append(unreadable.clone())).await.unwrap().into_inner().warnings;
    assert!(matches!(warnings.as_slice(), [one] if one.contains("sums") && one.contains("4,50")), "{warnings:?}");
    let batch =
        AppendBatchRequest { stream: "readings".into(), events: vec![event(2), unreadable], ..Default::default() };
    assert_eq!(app.append_batch(batch).await.unwrap().into_inner().warnings.len(), 1);
    for key in [r#"{"key": "k"}"#, "k"] {
        let view = ViewRequest { key: key.into(), ..view_named("sums") };
        let rows = app.view(view).await.unwrap().into_inner().message().await.unwrap().unwrap().rows;
        assert_eq!(rows, [r#"{"key": "k", "total": 3}"#]);
    }
    let view = ViewRequest { key: r#"{"key": null}"#.into(), ..view_named("sums") };
    assert_eq!(app.view(view).await.unwrap().into_inner().message().await.unwrap_err().code(), Code::InvalidArgument);
    daemon.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn application_lists_views_reads_pages_and_watches_from_now() {
    let root = TempDir::new().unwrap();
    let (site, daemon) = served(root.path());
    site.append("readings", 5);
    let mut app = client(daemon.port.unwrap(), "app").await;
    assert_eq!(app.views(wire::ViewsRequest {}).await.unwrap().into_inner().views[0].columns, ["total"]);
    let mut request =
        ViewRequest { key_from: r#"{"key": "k1"}"#.into(), descending: true, limit: 2, ..view_named("sums") };
    for expected in [[4, 3], [2, 1]] {
        let page = app.view(request.clone()).await.unwrap().into_inner().message().await.unwrap().unwrap();
        assert_eq!(page.rows, expected.map(|n| format!(r#"{{"key": "k{n}", "total": {n}}}"#)));
        request.cursor = page.next;
    }
    assert_eq!(request.cursor, "");
    let mut pages = app.watch(ReadRequest { since: "now".into(), ..Default::default() }).await.unwrap().into_inner();
    app.append(AppendRequest { stream: "readings".into(), event: Some(event(9)), ..Default::default() }).await.unwrap();
    assert_eq!(pages.message().await.unwrap().unwrap().events, []);
    assert_eq!(pages.message().await.unwrap().unwrap().events[0].data, event(9).data);
}

#[tokio::test(flavor = "multi_thread")]
async fn application_defines_consumes_and_reverts() {
    let root = TempDir::new().unwrap();
    let (_site, daemon) = served(root.path());
    let mut app = client(daemon.port.unwrap(), "app").await;
    let (stream, consumer, view) = (|| "readings".to_owned(), || "c".to_owned(), || "by_n".to_owned());
    let declare = wire::CreateStreamRequest { stream: stream(), closed: false };
    assert!(!app.create_stream(declare.clone()).await.unwrap().into_inner().created);
    let mut reader = client(daemon.port.unwrap(), "reader").await;
    assert_eq!(reader.create_stream(declare).await.unwrap_err().code(), Code::PermissionDenied);
    let definition = r#"{"stream": "readings", "key": "@key, n::bigint", "columns": {"times": {"fold": "count"}}}"#;
    let create = wire::CreateViewRequest { view: view(), definition: definition.into() };
    assert!(app.create_view(create).await.unwrap().into_inner().created);

    let of_k = ViewRequest { key_prefix: r#"{"key": "k"}"#.into(), ..view_named("by_n") };
    let mut states = app.watch_view(of_k).await.unwrap().into_inner();
    let empty = wire::ViewResponse { rows: Vec::new(), complete: true, next: String::new() };
    assert_eq!(states.message().await.unwrap().unwrap(), empty);
    let append = AppendRequest { stream: stream(), event: Some(event(1)), depends_on: String::new() };
    let id = app.append(append).await.unwrap().into_inner().appended.unwrap().id;
    let state = states.message().await.unwrap().unwrap();
    assert!(state.complete && state.rows == [r#"{"key": "k", "n": 1, "times": 1}"#], "{state:?}");

    let consume = wire::ConsumeRequest { stream: stream(), consumer: consumer(), ..Default::default() };
    let page = app.consume(consume).await.unwrap().into_inner().message().await.unwrap().unwrap();
    assert_eq!(page.events[0].id, id);
    let advance = wire::AdvanceConsumerRequest { stream: stream(), consumer: consumer(), clock: page.clock };
    assert!(app.advance_consumer(advance).await.unwrap().into_inner().moved);
    app.revert(wire::RevertRequest { stream: stream(), ids: vec![id] }).await.unwrap();
    assert_eq!(states.message().await.unwrap().unwrap(), empty);
    assert_eq!(app.consumers(wire::ConsumersRequest {}).await.unwrap().into_inner().consumers[0].lag, 1);
    app.drop_consumer(wire::DropConsumerRequest { stream: stream(), consumer: consumer() }).await.unwrap();

    let kind = || "Measured".to_owned();
    let define = wire::DefineEventRequest { stream: stream(), r#type: kind(), schema: None };
    assert_eq!(app.define_event(define).await.unwrap().into_inner().version, 2);
    let row = ViewRequest { key: "k, 1".into(), ..view_named("by_n") };
    let changes = app.view_history(row).await.unwrap().into_inner().message().await.unwrap().unwrap().changes;
    assert_eq!(changes.iter().map(|change| change.row.is_some()).collect::<Vec<_>>(), [true, false]);
    assert_eq!(app.rebuild_view(wire::RebuildViewRequest { view: view() }).await.unwrap().into_inner().rows, 0);
    app.drop_view(wire::DropViewRequest { view: view() }).await.unwrap();
    assert_eq!(states.message().await.unwrap_err().code(), Code::NotFound);
    let definition = r#"{"query": "SELECT key, count(*) AS events FROM readings GROUP BY key"}"#;
    let shared = |version| wire::DefineViewRequest { view: view(), definition: definition.into(), version };
    assert!(app.define_view(shared(2)).await.unwrap().into_inner().created);
    assert!(!app.define_view(shared(1)).await.unwrap().into_inner().created);
    app.withdraw_view(wire::DropViewRequest { view: view() }).await.unwrap();
    assert_eq!(app.drop_view(wire::DropViewRequest { view: view() }).await.unwrap_err().code(), Code::NotFound);
    let mapping = r#"[{"rename": "n", "to": "m"}]"#.into();
    app.define_upcast(wire::DefineUpcastRequest { stream: stream(), r#type: kind(), version: 2, mapping })
        .await
        .unwrap();
    let history = wire::HistoryRequest { stream: stream(), key: "k".into(), message_bytes_max: 0 };
    let events = app.history(history).await.unwrap().into_inner().message().await.unwrap().unwrap().events;
    assert_eq!((events.len(), events[0].data.as_str()), (2, r#"{"m": 1}"#));
    daemon.stop();
}

#[test]
fn a_client_generated_for_python_appends_watches_and_reads_a_view() {
    let tools = Command::new("python3").args(["-c", "import grpc, grpc_tools, google.protobuf"]).output();
    if !tools.is_ok_and(|tools| tools.status.success()) {
        println!("skipped: Python has no grpcio and grpcio-tools here");
        return;
    }
    let root = TempDir::new().unwrap();
    let (_site, daemon) = served(root.path());
    let proto = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../proto");
    let made = Command::new("python3")
        .args(["-m", "grpc_tools.protoc", "-I"])
        .arg(&proto)
        .arg(format!("--python_out={}", root.path().display()))
        .arg(format!("--grpc_python_out={}", root.path().display()))
        .arg("application.proto")
        .output()
        .unwrap();
    assert!(made.status.success(), "{}", String::from_utf8_lossy(&made.stderr));
    let script = r#"
import sys
import grpc
import application_pb2 as pb
import application_pb2_grpc as stubs
port, token = sys.argv[1:]
channel = grpc.insecure_channel(f"127.0.0.1:{port}")
app = stubs.ApplicationStub(channel)
auth = [("authorization", "Bearer " + token)]
watch = app.Watch(pb.ReadRequest(streams=["readings"]), metadata=auth, timeout=20)
event = lambda n: pb.NewEvent(type="Measured", key="k", data='{"n": %d}' % n)
app.Append(pb.AppendRequest(stream="readings", event=event(1)), metadata=auth)
app.AppendBatch(pb.AppendBatchRequest(stream="readings", events=[event(2), event(3)]), metadata=auth)
seen = []
for page in watch:
    seen += [e.data for e in page.events]
    if len(seen) == 3:
        break
print(seen)
print([row for page in app.View(pb.ViewRequest(view="sums"), metadata=auth) for row in page.rows])
try:
    app.Status(pb.StatusRequest())
except grpc.RpcError as error:
    print(error.code().name)
"#;
    std::fs::write(root.path().join("client.py"), script).unwrap();
    let ran = Command::new("python3")
        .arg(root.path().join("client.py"))
        .args([daemon.port.unwrap().to_string(), token_of("app")])
        .output()
        .unwrap();
    assert!(ran.status.success(), "{}", String::from_utf8_lossy(&ran.stderr));
    let expected = "['{\"n\": 1}', '{\"n\": 2}', '{\"n\": 3}']\n['{\"key\": \"k\", \"total\": 6}']\nUNAUTHENTICATED\n";
    assert_eq!(String::from_utf8_lossy(&ran.stdout), expected);
    daemon.stop();
}

/// A codec that sends and receives arbitrary bytes.
#[derive(Default)]
struct Raw;

impl Codec for Raw {
    type Encode = Vec<u8>;
    type Decode = Vec<u8>;
    type Encoder = Raw;
    type Decoder = Raw;

    fn encoder(&mut self) -> Raw {
        Raw
    }

    fn decoder(&mut self) -> Raw {
        Raw
    }
}

impl Encoder for Raw {
    type Item = Vec<u8>;
    type Error = Status;

    fn encode(&mut self, item: Vec<u8>, buffer: &mut EncodeBuf<'_>) -> Result<(), Status> {
        buffer.put_slice(&item);
        Ok(())
    }
}

impl Decoder for Raw {
    type Item = Vec<u8>;
    type Error = Status;

    fn decode(&mut self, buffer: &mut DecodeBuf<'_>) -> Result<Option<Vec<u8>>, Status> {
        Ok(Some(buffer.copy_to_bytes(buffer.remaining()).to_vec()))
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn daemon_rejects_malformed_requests_and_keeps_running() {
    let seed = std::env::var("GUNDB_SEED").ok().and_then(|seed| seed.parse().ok());
    let clock = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH).unwrap().as_nanos() as u64;
    let mut state = seed.unwrap_or(clock) | 1;
    println!("GUNDB_SEED={state}");
    let mut below = |bound: usize| {
        state ^= state << 13;
        state ^= state >> 7;
        state ^= state << 17;
        (state % bound.max(1) as u64) as usize
    };
    let root = TempDir::new().unwrap();
    let (site, daemon) = served(root.path());
    let port = daemon.port.unwrap();
    let mut app = client(port, "app").await;
    let append = AppendRequest { stream: "readings".into(), event: Some(event(1)), depends_on: "{}".into() };
    let first = app.append(append.clone()).await.unwrap().into_inner().appended.unwrap();
    let clock = app.status(StatusRequest {}).await.unwrap().into_inner().clock;
    let identified = NewEvent { id: first.id, expected_version: Some(1), ..event(2) };
    let view = ViewRequest { view: "sums".into(), ..Default::default() };
    let at = ViewAtRequest { view: Some(view.clone()), at: Some(At::Clock(clock.clone())) };
    let whole = [
        ("Append", AppendRequest { event: Some(identified.clone()), ..append.clone() }.encode_to_vec()),
        (
            "AppendBatch",
            AppendBatchRequest { stream: "readings".into(), events: vec![identified], depends_on: clock.clone() }
                .encode_to_vec(),
        ),
        ("Read", ReadRequest { streams: vec!["readings".into()], after: clock, ..Default::default() }.encode_to_vec()),
        ("View", view.encode_to_vec()),
        ("ViewAt", at.encode_to_vec()),
        ("Status", Vec::new()),
    ];
    let channel = Channel::from_shared(format!("http://127.0.0.1:{port}")).unwrap().connect().await.unwrap();
    let mut grpc = tonic::client::Grpc::new(channel);
    let mut refused = 0;
    for turn in 0..600 {
        let (method, bytes) = &whole[turn % whole.len()];
        let mut bytes = bytes.clone();
        match below(4) {
            0 => bytes = (0..below(200)).map(|_| below(256) as u8).collect(),
            1 => bytes.truncate(below(bytes.len())),
            _ => {
                for _ in 0..=below(4) {
                    let at = below(bytes.len());
                    bytes.splice(at..(at + below(2)).min(bytes.len()), (0..below(3)).map(|n| [0xff, 0x80][n % 2]));
                }
            }
        }
        grpc.ready().await.unwrap();
        let mut request = Request::new(bytes.clone());
        request.metadata_mut().insert("authorization", format!("Bearer {}", token_of("app")).parse().unwrap());
        let path = format!("/gundb.v1.Application/{method}").parse().unwrap();
        let answered = match grpc.server_streaming(request, path, Raw).await {
            Ok(answer) => answer.into_inner().message().await.map(drop),
            Err(status) => Err(status),
        };
        if let Err(status) = answered {
            refused += 1;
            let says = [Code::Unknown, Code::Unavailable, Code::Cancelled, Code::DataLoss].contains(&status.code());
            assert!(!says && !status.message().is_empty(), "{method} {bytes:?}: {status}");
        }
    }
    assert!(refused > 100, "{refused}");
    // The daemon still answers.
    let fresh = NewEvent { key: None, ..event(3) };
    app.append(AppendRequest { event: Some(fresh), ..append }).await.unwrap();
    daemon.stop();
    assert!(site.says(&["verify"]).contains("no damage found"));
}

#[tokio::test]
async fn application_reads_only_what_is_left_of_forgotten_events() {
    let root = TempDir::new().unwrap();
    let (site, daemon) = served(root.path());
    drop(daemon);
    site.says(&["append", "readings", "Measured", "--key", "ann", "--data", r#"{"n": 1, "name": "Ann"}"#]);
    site.says(&["forget", "readings", "--key", "ann", "--keep", "n"]);
    let daemon = site.start();
    let mut app = client(daemon.port.unwrap(), "reader").await;
    let page = app.read(ReadRequest::default()).await.unwrap().into_inner().message().await.unwrap().unwrap();
    assert_eq!((page.events[0].data.as_str(), page.events[0].key.as_deref()), (r#"{"n": 1}"#, None));
}
