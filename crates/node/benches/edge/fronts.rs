//! Compares an append over HTTP with one over gRPC: one client of a daemon on loopback, which keeps its connection.

use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use axum::body::{Body, to_bytes};
use gundb_transport::grpc::wire::application_client::ApplicationClient;
use gundb_transport::grpc::wire::{AppendRequest, NewEvent};
use hyper_util::rt::TokioIo;
use serde_json::{Value, json};
use tonic::transport::Channel;

use crate::{Results, STREAM, edge, number, reading, seconds};

const PROGRAM: &str = env!("CARGO_BIN_EXE_gundb");

/// Records the milliseconds of an append by each protocol. With `lazy` durability the disk hides nothing of them.
pub fn measure(directory: &Path, durability: &str, results: &mut Results) {
    edge(directory, durability).close().expect("a closed store");
    let store = directory.join(durability);
    let gundb = |arguments: &[&str]| {
        let mut command = Command::new(PROGRAM);
        command.arg("--store").arg(&store).args(["--durability", durability]).args(arguments);
        command
    };
    let port = std::net::TcpListener::bind("127.0.0.1:0").and_then(|free| free.local_addr()).expect("a port").port();
    std::fs::write(store.join("gundb.toml"), format!("[listen]\naddress = \"127.0.0.1:{port}\"\n")).expect("a file");
    let token = gundb(&["grant", "add", "bench", "--application"]).output().expect("a grant").stdout;
    let bearer = format!("Bearer {}", String::from_utf8_lossy(&token).trim());
    let mut daemon = gundb(&["run", "--http", "127.0.0.1:0"]).stderr(Stdio::piped()).spawn().expect("a daemon");
    let mut lines = BufReader::new(daemon.stderr.take().expect("its messages")).lines().map_while(Result::ok);
    let address = lines.find_map(|line| Some(line.split_once("http://")?.1.to_owned())).expect("an address");
    lines.find(|line| line.contains("running")).expect("a running daemon");
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime");
    for round in 1..=number("GUNDB_BENCH_ROUNDS", 3) {
        let times = runtime.block_on(in_turn(&address, port, &bearer));
        for (protocol, millis) in ["http", "grpc"].into_iter().zip(times) {
            results.record_in(&format!("edge-append-{protocol}-{durability}"), round, millis, " ms");
        }
    }
    daemon.kill().expect("a signal");
    daemon.wait().expect("the end of the daemon");
}

/// Appends by HTTP and by gRPC in turn, so that both meet the same store and disk. Returns their mean milliseconds.
async fn in_turn(address: &str, grpc_port: u16, bearer: &str) -> [f64; 2] {
    let stream = tokio::net::TcpStream::connect(address).await.expect("a connection");
    stream.set_nodelay(true).expect("a socket");
    let (mut http, connection) = hyper::client::conn::http1::handshake(TokioIo::new(stream)).await.expect("HTTP");
    tokio::spawn(connection);
    let channel = Channel::from_shared(format!("http://127.0.0.1:{grpc_port}")).expect("an address");
    let mut grpc = ApplicationClient::new(channel.connect().await.expect("gRPC"));
    let (mut times, mut count) = ([Duration::ZERO; 2], 0);
    while times[0] + times[1] < seconds() {
        let event = reading(count);
        let begun = Instant::now();
        let body = format!(r#"{{"type": {}, "key": {}, "data": {}}}"#, json!(event.kind), json!(event.key), event.data);
        let request = hyper::Request::post(format!("/v1/streams/{STREAM}/events")).header("host", address);
        let request = request.header("authorization", bearer).body(Body::from(body)).expect("a request");
        http.ready().await.expect("an open connection");
        let response = http.send_request(request).await.expect("a response");
        let answer = to_bytes(Body::new(response.into_body()), usize::MAX).await.expect("a body");
        assert_eq!(serde_json::from_slice::<Value>(&answer).expect("JSON")["duplicate"], false);
        times[0] += begun.elapsed();

        let begun = Instant::now();
        let event = Some(NewEvent { r#type: event.kind, key: event.key, data: event.data, ..NewEvent::default() });
        let mut request =
            tonic::Request::new(AppendRequest { stream: STREAM.into(), event, depends_on: String::new() });
        request.metadata_mut().insert("authorization", bearer.parse().expect("a header"));
        grpc.append(request).await.expect("an append");
        times[1] += begun.elapsed();
        count += 1;
    }
    times.map(|time| time.as_secs_f64() * 1_000.0 / count as f64)
}
