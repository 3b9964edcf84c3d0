//! The service for applications over HTTP, also where it meets other features.

use super::http_client::{Response, Till, each};
use super::site::Site;
use serde_json::{Value, json};
use std::fs;

const ID: &str = "1f0c8a52-7d1e-4c55-9d0b-6a1e194a3a27";
const APPEND: &str = "POST /v1/streams/stock/events";
const CONSUME: &str = "/v1/streams/stock/consumers/printer/events";
const ADVANCE: &str = "POST /v1/streams/stock/consumers/printer/advance";

#[test]
fn retry_counts_once_and_repeats_its_warning() {
    let Till { app, .. } = &Till::start();
    let event = json!({"type": "Sold", "key": "A-1", "data": {"qty": "4,5"}, "id": ID, "expected_version": 0});
    let (first, again) = (app.ok(APPEND, event.clone()), app.ok(APPEND, event));
    assert_eq!((&first["duplicate"], &first["version"], &again["duplicate"]), (&json!(false), &json!(1), &json!(true)));
    assert!(first["warnings"][0].as_str().unwrap().contains("4,5"), "{first}");
    assert_eq!((&again["dot"], &again["warnings"]), (&first["dot"], &first["warnings"]));
    app.fails(APPEND, json!({"type": "Sold", "id": ID}), "409 ALREADY_EXISTS");
    app.fails(APPEND, json!({"type": "Sold", "key": "A-1", "expected_version": 0}), "409 ABORTED");
    app.fails("POST /v1/streams/stok/events", json!({"type": "Sold"}), "404 NOT_FOUND");

    let transaction = "POST /v1/streams/stock/transactions";
    for wrong in [json!({"type": ""}), json!({"typ": "Sold"})] {
        let problem = app.fails(transaction, json!({"events": [{"type": "Sold"}, wrong]}), "400 INVALID_ARGUMENT");
        assert_eq!(problem["event"], 1);
    }
    let future = app.get("/v1/events")["clock"].as_str().unwrap().replace(": 1}", ": 9}");
    app.fails(transaction, json!({"events": [{"type": "Sold"}], "depends_on": future}), "409 FAILED_PRECONDITION");
    assert_eq!(each(&app.get("/v1/status")["streams"], "events"), json!([1]));
    assert_eq!(app.get("/v1/status")["unsent"], 1);
}

#[test]
fn documents_keep_their_digits_and_null() {
    let Till { app, .. } = &Till::start();
    let exact = r#"{"n": 12345678901234567890.10, "o": {"$serde_json::private::Number": "1"}}"#;
    let body = format!(r#"{{"events": [{{"type": "A", "data": {exact}}}, {{"type": "B", "data": null}}]}}"#);
    assert_eq!(app.send("POST /v1/streams/secrets/transactions", "", &body).status, 200);
    let page = app.send("GET /v1/events", "", "").text();
    assert!(page.contains(exact) && page.contains(r#""data":null"#), "{page}");
}

#[test]
fn reader_and_watcher_continue_from_a_clock() {
    let till = Till::start();
    let app = &till.app;
    let mut watch = app.watch("GET /v1/events?stream=stock", "", Value::Null);
    let empty = watch.message();
    assert_eq!(empty["events"], json!([]));
    let first = app.sell("A 1", json!({"qty": 1}));
    let page = watch.message();
    assert_eq!(each(&page["events"], "id"), json!([first]));
    let second = app.sell("B-7", json!({"qty": 2}));
    assert_eq!(each(&watch.message()["events"], "id"), json!([second]));

    let limited = app.get("/v1/events?stream=stock&limit=1");
    assert_eq!((each(&limited["events"], "id"), &limited["more"]), (json!([first]), &json!(true)));
    assert_eq!(each(&app.get("/v1/events?key=A+1&type=Sold&type=Lost")["events"], "id"), json!([first]));
    let after = json!({"streams": ["stock"], "after": page["clock"]});
    let resumed = format!("Last-Event-ID: {}\r\n", page["clock"].as_str().unwrap());
    for rest in [
        app.ok("POST /v1/events/query", after.clone()),
        app.watch("POST /v1/events/query", "", after).message(),
        // A client that reconnects repeats its first request, whose clock is older than that of the header.
        app.watch("POST /v1/events/query", &resumed, json!({"streams": ["stock"], "after": empty["clock"]})).message(),
        app.watch("GET /v1/events?stream=stock", &resumed, Value::Null).message(),
    ] {
        assert_eq!(each(&rest["events"], "id"), json!([second]));
    }
    assert_eq!(app.send("GET /v1/events?stream=stok", "Accept: text/event-stream\r\n", "").status, 404);
    till.daemon.stop();
    assert_eq!(watch.message()["code"], "UNAVAILABLE");
}

#[test]
fn rows_are_selected_by_the_first_parts_of_their_key() {
    let Till { app, .. } = &Till::start();
    let columns = json!({"qty": {"fold": "sum", "value": "qty"}});
    let definition = json!({"stream": "stock", "key": "@key as ticket, line::bigint", "columns": columns});
    assert_eq!(app.ok("PUT /v1/views/lines", definition.clone())["created"], true);
    assert_eq!(app.ok("PUT /v1/views/lines", definition)["created"], false);
    app.fails("PUT /v1/views/lines", json!({"stream": "stock", "columns": columns}), "409 ABORTED");
    app.sell("t1", json!({"line": 10, "qty": 1}));
    let clock = app.get("/v1/status")["clock"].clone();
    for (ticket, line) in [("t1", 9), ("t10", 1), ("t0", 2), ("t2", 3)] {
        app.sell(ticket, json!({"line": line, "qty": 1}));
    }
    let lines = |query: &str| each(&app.get(&format!("/v1/views/lines{query}"))["rows"], "line");
    assert_eq!(lines(""), json!([2, 9, 10, 1, 3]));
    assert_eq!(lines("?ticket=t1"), json!([9, 10]));
    assert_eq!(lines("?line=10&ticket=t1"), json!([10]));
    assert_eq!(lines("?ticket=t"), json!([]));
    assert_eq!(lines("?ticket=t1&_time=2020-01-01T00:00:00Z"), json!([]));
    let past = app.ok("POST /v1/views/lines/query", json!({"key": {"ticket": "t1"}, "clock": clock}));
    assert_eq!(past, json!({"rows": [{"ticket": "t1", "line": 10, "qty": 1}], "more": false}));
    assert_eq!(
        [1, 2].map(|n| app.get(&format!("/v1/views/lines?ticket=t1&_limit={n}"))["more"] == true),
        [true, false]
    );
    for wrong in ["?line=1", "?tiket=t1", "?ticket=t1&line=x", "?ticket=t1&ticket=t2", "?limit=1", "/history?ticket=t1"]
    {
        app.fails(&format!("GET /v1/views/lines{wrong}"), Value::Null, "400 INVALID_ARGUMENT");
    }
    assert_eq!(app.ok("POST /v1/views/lines/rebuild", Value::Null)["rows"], 5);
}

#[test]
fn watched_view_follows_reverts_and_ends_when_it_is_dropped() {
    let Till { app, .. } = &Till::start();
    let mut watch = app.watch("GET /v1/views/stock?key=A-1", "", Value::Null);
    let mut sold = || each(&watch.message()["rows"], "sold");
    assert_eq!(sold(), json!([]));
    app.sell("B-7", json!({"qty": 5}));
    let ids = json!({"ids": [app.sell("A-1", json!({"qty": 2}))]});
    assert_eq!(sold(), json!([2]));
    let reverts = app.ok("POST /v1/streams/stock/reverts", ids.clone());
    assert_eq!(sold(), json!([]));
    app.fails("POST /v1/streams/stock/reverts", ids, "409 ABORTED");
    app.ok("POST /v1/streams/stock/reverts", json!({"ids": each(&reverts["reverts"], "id")}));
    assert_eq!(sold(), json!([2]));
    let row = json!({"key": "A-1", "sold": 2});
    assert_eq!(each(&app.get("/v1/views/stock/history?key=A-1")["changes"], "row"), json!([row, null, row]));
    let version = &app.get("/v1/streams/stock/history?key=A-1")["version"];
    assert_eq!(app.ok(APPEND, json!({"type": "Counted", "key": "A-1", "expected_version": version}))["version"], 4);
    app.ok("DELETE /v1/views/stock", Value::Null);
    assert_eq!(watch.message()["code"], "NOT_FOUND");
}

#[test]
fn consumer_gets_events_until_it_advances_and_never_moves_back() {
    let till = Till::start();
    let app = &till.app;
    let request = format!("GET {CONSUME}?wait_ms=60000");
    let waiting = app.begin(&request, "1.0", "");
    let ids = [app.sell("A-1", json!({"qty": 1}))];
    let first = Response::read(&request, waiting).json();
    assert_eq!(each(&first["events"], "id"), json!(ids));
    app.sell("A-1", json!({"qty": 2}));
    assert_eq!(app.get(&format!("{CONSUME}?limit=1"))["events"], first["events"]);
    assert_eq!(app.ok(ADVANCE, json!({"clock": first["clock"]}))["moved"], true);
    assert_eq!(each(&app.get("/v1/consumers")["consumers"], "lag"), json!([1]));
    let second = app.get(CONSUME);
    assert_eq!(app.ok(ADVANCE, json!({"clock": second["clock"]}))["moved"], true);
    assert_eq!(app.ok(ADVANCE, json!({"clock": first["clock"]}))["moved"], false);
    assert_eq!(app.get(&format!("{CONSUME}?wait_ms=1"))["events"], json!([]));
    app.fails(ADVANCE, json!({"clock": app.get("/v1/status")["clock"]}), "400 INVALID_ARGUMENT");
    app.fails("GET /v1/streams/secrets/consumers/printer/events", Value::Null, "409 ABORTED");

    // Another grant has its own consumers, and the store's owner has all.
    let other = till.client("other", &["--application"]);
    assert_eq!(other.get(CONSUME)["events"].as_array().unwrap().len(), 2);
    assert_eq!(other.get("/v1/consumers")["consumers"], json!([]));
    other.fails("DELETE /v1/streams/stock/consumers/printer", Value::Null, "404 NOT_FOUND");
    assert_eq!(till.site.says(&["consume", "stock", "till/printer"]), "");
    app.ok("DELETE /v1/streams/stock/consumers/printer", Value::Null);
    assert_eq!(app.get(CONSUME)["events"].as_array().unwrap().len(), 2);
}

/// Returns the data of the events of `stock`, after checking that all ways to read them agree.
fn data_of_all_readers(till: &Till, key: &str) -> Value {
    let data = |page: Value| each(&page["events"], "data");
    let read = data(till.app.get("/v1/events?stream=stock"));
    assert_eq!(data(till.app.watch("GET /v1/events?stream=stock", "", Value::Null).message()), read);
    assert_eq!(data(till.app.get(CONSUME)), read);
    assert_eq!(data(till.app.get(&format!("/v1/streams/stock/history?key={key}"))), read);
    read
}

#[test]
fn all_readers_get_upcast_events_and_each_id_once() {
    let till = Till::start();
    till.app.ok(APPEND, json!({"type": "Sold", "key": "A-1", "data": {"count": 3}, "id": ID}));
    let shop = Site::new(till.root.path(), "shop", &["stock"]);
    shop.says(&["append", "stock", "Sold", "--key", "A-1", "--data", r#"{"count": 3}"#, "--id", ID]);
    let bundles = till.root.path().join("bundles");
    shop.says(&["bundle", "export", bundles.to_str().unwrap()]);
    let bundle = fs::read_dir(bundles).unwrap().next().unwrap().unwrap().path();
    let till = till.restart(|site| drop(site.says(&["bundle", "import", bundle.to_str().unwrap()])));
    assert_eq!(each(&till.app.get("/v1/status")["streams"], "events"), json!([2]));
    for (version, property) in [(1, "count"), (2, "qty")] {
        let defined = till.app.ok("PUT /v1/streams/stock/types/Sold", json!({"schema": {"required": [property]}}));
        assert_eq!(defined["version"], version);
    }
    till.app.ok("PUT /v1/streams/stock/types/Sold/upcasts/2", json!({"mapping": [{"rename": "count", "to": "qty"}]}));
    assert_eq!(data_of_all_readers(&till, "A-1"), json!([{"qty": 3}]));
    assert_eq!(till.app.get("/v1/views/stock")["rows"], json!([{"key": "A-1", "sold": 3}]));
}

#[test]
fn no_route_shows_forgotten_content_and_a_retry_does_not_bring_it_back() {
    let till = Till::start();
    let event = json!({"type": "Sold", "key": "ann", "data": {"qty": 1, "name": "Marker"}, "id": ID});
    till.app.ok(APPEND, event.clone());
    till.app.ok(ADVANCE, json!({"clock": till.app.get(CONSUME)["clock"]}));
    let till = till.restart(|site| drop(site.says(&["forget", "stock", "--key", "ann", "--keep", "qty"])));
    assert_eq!(till.app.ok(APPEND, event)["duplicate"], true);
    for path in [
        "/v1/events",
        "/v1/streams/stock/history?key=ann",
        "/v1/streams/stock/consumers/new/events",
        "/v1/views/stock/history?key=ann",
    ] {
        assert!(!till.app.get(path).to_string().contains("Marker"), "{path}");
    }
    assert_eq!(till.app.get("/v1/views/stock")["rows"], json!([]));
    assert_eq!(each(&till.app.get(CONSUME)["events"], "type"), json!(["gundb.Forgotten"]));
}

#[test]
fn clock_from_before_a_restore_hides_no_new_event() {
    let till = Till::start();
    let backup = till.root.path().join("backup");
    let till = till.restart(|site| assert!(fs::copy(site.directory.join("gundb.redb"), &backup).is_ok()));
    till.app.sell("lost", json!({"qty": 1}));
    let clock = till.app.get(CONSUME)["clock"].clone();
    let till = till.restart(|site| assert!(fs::copy(&backup, site.directory.join("gundb.redb")).is_ok()));
    till.app.sell("new", json!({"qty": 2}));
    till.app.fails(ADVANCE, json!({"clock": clock}), "409 FAILED_PRECONDITION");
    assert_eq!(each(&till.app.ok("POST /v1/events/query", json!({"after": clock}))["events"], "key"), json!(["new"]));
    assert_eq!(data_of_all_readers(&till, "new"), json!([{"qty": 2}]));
}
