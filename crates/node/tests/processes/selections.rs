//! Ranges and pages of rows, and selections of events, over HTTP.

use super::http_client::{Till, each};
use serde_json::{Value, json};

#[test]
fn rows_are_read_by_range_in_either_order_page_by_page() {
    let Till { app, .. } = &Till::start();
    let query = "SELECT key, (data->>'line')::int AS line, count(*) AS n FROM stock GROUP BY 1, 2";
    app.ok("PUT /v1/views/lines", json!({ "query": query }));
    for (key, line) in [("é", 5), ("a, b", 10), ("b", 3), ("a, b", -1), ("Z", 7), ("a, b", 9), ("", 4)] {
        app.sell(key, json!({ "line": line }));
    }
    for (selection, mut expected) in [
        ("", vec![4, 7, -1, 9, 10, 3, 5]),
        ("_from.line=5&_before.line=10", vec![7, 9, 5]),
        ("_from.key=a&_before.key=z&_time=9000-01-01T00:00Z", vec![-1, 9, 10, 3]),
        ("key=a,+b&_from.line=0", vec![9, 10]),
    ] {
        for order in ["asc", "desc"] {
            let mut next = Some(String::new());
            for lines in expected.chunks(2) {
                let page =
                    app.get(&format!("/v1/views/lines?{selection}&_order={order}&_limit=2&_cursor={}", next.unwrap()));
                assert_eq!(each(&page["rows"], "line"), json!(lines), "{selection} {order}");
                next = page["next"].as_str().map(str::to_owned);
                assert_eq!(page["more"], next.is_some());
            }
            assert_eq!(next, None);
            expected.reverse();
        }
    }
    let mut last =
        app.watch("POST /v1/views/lines/query", "", json!({"before": {"line": 5}, "order": "desc", "limit": 1}));
    let first = last.message();
    app.sell("c", json!({"line": 0}));
    assert_eq!(each(&last.message()["rows"], "line"), json!([0]));
    let rest =
        app.ok("POST /v1/views/lines/query", json!({"from": {"line": 9}, "order": "desc", "cursor": first["next"]}));
    assert_eq!(each(&rest["rows"], "line"), json!([10, 9]));
    for wrong in ["_from.n=1", "_from.line=x", "_from=1", "_order=up", "_cursor=!", "_cursor=W10"] {
        app.fails(&format!("GET /v1/views/lines?{wrong}"), Value::Null, "400 INVALID_ARGUMENT");
    }
    for (wrong, hint) in [
        ("views/lines?limit=1", "write _limit"),
        ("views/lines?n=1", "define a view"),
        ("events?_limit=1", "only views"),
    ] {
        let problem = app.fails(&format!("GET /v1/{wrong}"), Value::Null, "400 INVALID_ARGUMENT");
        assert!(problem.to_string().contains(hint), "{problem}");
    }
}

#[test]
fn new_schema_warns_of_a_path_that_a_view_misspells() {
    let Till { app, .. } = &Till::start();
    app.ok("PUT /v1/views/hot", json!({ "query": "SELECT max(data->>'celcius') AS c FROM secrets" }));
    let defined = app.ok("PUT /v1/streams/secrets/types/Read", json!({"schema": {"properties": {"celsius": {}}}}));
    assert!(defined["warnings"].to_string().contains("reads celcius"), "{defined}");
}

#[test]
fn list_has_the_views_that_the_caller_may_read() {
    let till = Till::start();
    let query = "SELECT key, count(*) AS n FROM secrets GROUP BY key";
    till.app.ok("PUT /v1/shared-views/told/versions/3", json!({ "query": query }));
    let told = json!({
        "name": "told", "stream": "secrets", "key": ["key"], "columns": ["n"], "query": query, "version": 3,
        "partial_before": null,
    });
    assert_eq!(till.app.get("/v1/views")["views"][1], told);
    let page = till.client("page", &["--application", "--pull", "stock"]);
    assert_eq!(each(&page.get("/v1/views")["views"], "name"), json!(["stock"]));
}

#[test]
fn events_are_read_from_now_or_since_a_time() {
    let Till { app, site, .. } = &Till::start();
    site.append("secrets", 1);
    // One transaction, whose stamps may span several milliseconds.
    site.append("stock", 300);
    let mut watch = app.watch("GET /v1/events?stream=stock&since=now", "", Value::Null);
    let start = watch.message();
    assert_eq!(start["events"], json!([]));
    let id = app.sell("A", json!({}));
    let resumed =
        app.ok("POST /v1/events/query", json!({"streams": ["stock"], "since": "now", "after": start["clock"]}));
    for page in [watch.message(), resumed] {
        assert_eq!(each(&page["events"], "id"), json!([id]));
    }
    let stamps = |query: &str| -> Vec<String> {
        serde_json::from_value(each(&app.get(&format!("/v1/events?stream=stock{query}"))["events"], "hlc")).unwrap()
    };
    let all = stamps("");
    for at in [0, 299, 300] {
        let (time, _) = all[at].rsplit_once('-').unwrap();
        assert_eq!(stamps(&format!("&since={time}")), all[all.partition_point(|stamp| stamp.as_str() < time)..]);
    }
    app.fails("GET /v1/events?since=soon", Value::Null, "400 INVALID_ARGUMENT");
    let problem = app.fails("GET /v1/events?after=now", Value::Null, "400 INVALID_ARGUMENT");
    assert!(problem["hint"].as_str().unwrap().contains("since"));
}

#[test]
fn consumer_of_some_types_passes_the_others_and_gets_orders_to_forget() {
    let Till { app, site, .. } = &Till::start();
    for kind in ["Seen", "Seen", "Sold", "Seen", "Lost", "Seen"] {
        app.ok("POST /v1/streams/stock/events", json!({"type": kind, "key": "A"}));
    }
    let next = || {
        let page = app.get("/v1/streams/stock/consumers/c/events?type=Sold&type=Lost&limit=1");
        app.ok("POST /v1/streams/stock/consumers/c/advance", json!({"clock": page["clock"]}));
        each(&page["events"], "type")
    };
    assert_eq!([next(), next(), next()], [json!(["Sold"]), json!(["Lost"]), json!([])]);
    assert_eq!(each(&app.get("/v1/consumers")["consumers"], "lag"), json!([0]));
    site.says(&["forget", "stock", "--key", "A"]);
    assert_eq!(next(), json!(["gundb.Forgotten"]));
}
