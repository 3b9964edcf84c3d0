//! Requests over HTTP that must be refused, and callers that must not hold up others.

use super::http_client::{Client, Response, Till, each};
use serde_json::{Value, json};
use std::io::Write;

const APPEND: &str = "POST /v1/streams/stock/events";
const DENIED: &str = "403 PERMISSION_DENIED";

#[test]
fn every_route_but_the_description_needs_the_token_of_an_application() {
    let till = Till::start();
    let with_token = |token: &str| Client { address: till.app.address.clone(), token: token.to_owned() };
    let (nobody, peer) = (with_token(""), till.client("shore", &["--peer"]));
    // The configuration file has only the hash, which is no token.
    let configuration = std::fs::read_to_string(till.site.directory.join("gundb.toml")).unwrap();
    assert!(!configuration.contains(&till.app.token));
    let hash = configuration.split("token_hash = \"").nth(1).unwrap().split('"').next().unwrap();
    let openapi = nobody.get("/v1/openapi.json");
    for (path, item) in openapi["paths"].as_object().unwrap().iter().filter(|(path, _)| !path.contains("openapi")) {
        for method in item.as_object().unwrap().keys().filter(|key| *key != "parameters") {
            let request = format!("{} {}", method.to_uppercase(), path.replace(['{', '}'], ""));
            for (client, status) in [(&nobody, 401), (&with_token(hash), 401), (&peer, 403)] {
                assert_eq!(client.send(&request, "", "").status, status, "{request}");
            }
        }
    }
    till.app.fails("POST /v1/grants/reload", Value::Null, DENIED);
    till.app.fails("POST /v1/tasks", json!({"task": "acknowledge"}), DENIED);
}

#[test]
fn grant_limits_streams_and_definitions() {
    let till = Till::start();
    let view = json!({"stream": "secrets", "columns": {"n": {"fold": "count"}}});
    till.app.ok("PUT /v1/views/secrets", view.clone());
    let id = till.app.ok("POST /v1/streams/secrets/events", json!({"type": "Told", "key": "k"}))["id"].clone();
    let count = |stream: &str| json!({"query": format!("SELECT key, count(*) AS n FROM {stream} GROUP BY key")});
    assert_eq!(till.app.ok("PUT /v1/shared-views/told/versions/1", count("secrets"))["created"], true);
    let clerk = till.client("clerk", &["--application", "--push", "stock", "--pull", "stock", "--define"]);
    for (request, body) in [
        ("POST /v1/streams/secrets/events", json!({"type": "Told"})),
        ("POST /v1/streams/secrets/reverts", json!({"ids": [id]})),
        ("GET /v1/events?stream=secrets", Value::Null),
        ("GET /v1/streams/secrets/history?key=k", Value::Null),
        ("GET /v1/streams/secrets/consumers/c/events", Value::Null),
        ("POST /v1/streams/secrets/consumers/c/advance", json!({"clock": "{}"})),
        ("GET /v1/views/secrets", Value::Null),
        ("GET /v1/views/secrets/history?key=k", Value::Null),
        ("PUT /v1/views/other", view),
        ("POST /v1/views/secrets/rebuild", Value::Null),
        ("DELETE /v1/views/secrets", Value::Null),
        ("PUT /v1/views/other", count("secrets")),
        ("PUT /v1/shared-views/other/versions/1", count("secrets")),
        // It would replace the view of another stream.
        ("PUT /v1/shared-views/told/versions/2", count("stock")),
        ("DELETE /v1/shared-views/told", Value::Null),
        ("PUT /v1/streams/new", Value::Null),
        ("PUT /v1/streams/secrets/types/Told", Value::Null),
        ("PUT /v1/streams/secrets/types/Told/upcasts/2", json!({"mapping": []})),
    ] {
        clerk.fails(request, body, DENIED);
    }
    assert_eq!(clerk.get("/v1/events")["events"], json!([]));
    assert_eq!(clerk.ok("PUT /v1/streams/stock", json!({"closed": true}))["created"], true);
    let screen = till.client("screen", &["--application", "--push", "!*"]);
    screen.fails(APPEND, json!({"type": "Sold"}), DENIED);
    screen.fails("DELETE /v1/views/stock", Value::Null, DENIED);
    assert_eq!(each(&screen.get("/v1/events")["events"], "id"), json!([id]));
}

#[test]
fn dropped_grant_ends_its_open_watches() {
    let till = Till::start();
    let mut watches = ["GET /v1/events", "GET /v1/views/stock"].map(|request| till.app.watch(request, "", Value::Null));
    watches.iter_mut().for_each(|watch| drop(watch.message()));
    assert_eq!(till.site.fails(&["grant", "add", "till", "--application"]).0, 5);
    assert_eq!(till.site.says(&["grant", "drop", "till"]), "grant till dropped\n");
    till.app.fails("GET /v1/status", Value::Null, "401 UNAUTHENTICATED");
    for mut watch in watches {
        assert_eq!(watch.message()["code"], "UNAUTHENTICATED");
    }
    assert_eq!(till.site.says(&["--json", "grant", "list"]), "");
    assert_eq!(till.site.fails(&["grant", "drop", "till"]).0, 3);
    let other = till.root.path().join("other.toml");
    let (_, said) = till.site.fails(&["grant", "add", "till", "--application", "--config", other.to_str().unwrap()]);
    assert!(said.contains("another configuration file"), "{said}");
}

#[test]
fn page_needs_a_grant_that_names_its_origin() {
    let till = Till::start();
    let (own, allowed) = ("Origin: http://localhost:8000\r\n", "access-control-allow-origin: http://localhost:8000");
    let preflight = "OPTIONS /v1/streams/stock/events";
    assert_eq!(till.app.send(preflight, own, "").status, 403);
    let page = till.client("page", &["--application", "--origin", "http://localhost:8000"]);
    let response = page.send(preflight, own, "");
    assert!(response.status == 204 && response.headers.contains(allowed), "{}", response.headers);
    let event = r#"{"type": "Sold"}"#;
    for origin in ["http://localhost:8001", "https://localhost:8000", "http://localhost:8000.example", "null"] {
        let response = page.send(APPEND, &format!("Origin: {origin}\r\n"), event);
        assert!(response.status == 403 && !response.headers.contains("access-control"), "{}", response.headers);
    }
    assert_eq!(till.app.send(APPEND, own, event).status, 403);
    assert_eq!(page.get("/v1/events")["events"], json!([]));
    for (body, status) in [(event, 200), ("{}", 400)] {
        let response = page.send(APPEND, own, body);
        assert!(response.status == status && response.headers.contains(allowed), "{}", response.headers);
    }
    for wrong in ["*", "null", "http://localhost:8000/", "https://till.example:443"] {
        assert_eq!(till.site.fails(&["grant", "add", "other", "--application", "--origin", wrong]).0, 4);
    }
}

#[test]
fn mistakes_in_a_request_are_never_ignored() {
    let Till { app, .. } = &Till::start();
    for (request, body) in [
        (APPEND, r#"{"type": "Sold", "qty": 1}"#),
        (APPEND, r#"{"type": "Sold", "type": "Lost"}"#),
        (APPEND, r#"{"type": "Sold"} {"type": "Sold"}"#),
        (APPEND, r#"{"type": "Sold", "id": ""}"#),
        (APPEND, r#"{"type": "Sold", "meta": null}"#),
        (APPEND, r#"["Sold", null, {}, {}, null, null]"#),
        ("POST /v1/streams/stock/events?expected_version=3", r#"{"type": "Sold"}"#),
        ("POST /v1/streams/%ff/events", r#"{"type": "Sold"}"#),
        ("GET /v1/events?streams=stock", ""),
        ("GET /v1/events?key=%ff", ""),
        ("GET /v1/events?limit=0", ""),
        ("GET /v1/events?after=now", ""),
        ("GET /v1/events", r#"{"streams": ["stock"]}"#),
        ("PUT /v1/views/v", r#"{"stream": "stock", "columns": {"n": {"fold": "count"}}, "where": "qty > 0"}"#),
    ] {
        let response = app.send(request, "", body);
        assert_eq!((response.status, response.json()["code"].clone()), (400, json!("INVALID_ARGUMENT")), "{request}");
    }
    app.fails("GET /v2/events", Value::Null, "404 NOT_FOUND");
    app.fails("DELETE /v1/events", Value::Null, "405 INVALID_ARGUMENT");
    assert_eq!(app.get("/v1/events")["events"], json!([]));
}

#[test]
fn body_that_is_too_large_is_refused_with_or_without_its_length() {
    let Till { app, .. } = &Till::start();
    let announced = app.begin(APPEND, "1.1", "Content-Length: 100000000\r\n");
    assert_eq!(Response::read(APPEND, announced).json()["code"], "RESOURCE_EXHAUSTED");
    let mut endless = app.begin(APPEND, "1.1", "Transfer-Encoding: chunked\r\n");
    let megabyte = format!("100000\r\n{}\r\n", " ".repeat(1 << 20));
    assert!((0..200).any(|_| endless.write_all(megabyte.as_bytes()).is_err()), "the daemon has taken 200 MB");
    app.sell("A-1", json!({"qty": 1}));
}

#[test]
fn slow_callers_hold_up_nobody_and_lose_nothing() {
    let Till { app, .. } = &Till::start();
    // More than the calls that may run at the same time.
    let _senders: Vec<_> = (0..20).map(|_| app.begin(APPEND, "1.1", "Content-Length: 100\r\n")).collect();
    let mut watch = app.watch("GET /v1/events", "", Value::Null);
    // More than the buffers of the connection hold.
    let ids: Vec<Value> = (0..12).map(|_| app.sell("A-1", json!({"qty": 1, "note": "x".repeat(1 << 20)}))).collect();
    let mut seen = Vec::new();
    while seen.len() < ids.len() {
        seen.extend(watch.message()["events"].as_array().unwrap().iter().map(|event| event["id"].clone()));
    }
    assert_eq!(seen, ids);
}
