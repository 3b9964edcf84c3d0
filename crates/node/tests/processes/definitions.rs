//! Views that are defined from files, and at invited devices.

use super::http_client::Client;
use super::site::Site;
use super::trust::{enrol, listen};
use serde_json::{Value, json};
use tempfile::TempDir;

const COUNT: &str = "SELECT key, count(*) AS n FROM sales WHERE key <> 'é' GROUP BY key";
const OTHER: &str = "SELECT type, count(*) AS n FROM sales GROUP BY type";

#[test]
fn query_file_is_decoded_or_refused_with_the_cause() {
    let root = TempDir::new().unwrap();
    let site = Site::new(root.path(), "till", &["sales"]);
    let define = |file: &str| site.fails(&["view", "define", "sold", "--query-file", file]);
    let longest = format!("\u{feff}{COUNT}{}", " ".repeat(16_384 - COUNT.len()));
    let file = root.path().join("query.sql");
    for (bytes, expected, cause) in [
        (longest.clone().into_bytes(), 0, ""),
        (longest.encode_utf16().flat_map(u16::to_le_bytes).collect(), 0, ""),
        (format!("{longest}é").into_bytes(), 4, "longer than 16384 bytes"),
        (b"SELECT '\xe9'".to_vec(), 4, "not UTF-8"),
    ] {
        std::fs::write(&file, bytes).unwrap();
        let (code, error) = define(file.to_str().unwrap());
        assert!(code == expected && error.contains(cause), "{code} {error}");
    }
    assert!(define("/dev/zero").1.contains("longer than 16384 bytes"));
}

#[test]
fn invited_device_warns_of_definitions_that_its_hub_ignores() {
    const WARNING: &str = "site \"hub\" ignores this change of view \"sold\"";
    let root = TempDir::new().unwrap();
    let hub = Site::new(root.path(), "hub", &["sales"]);
    let quiet = (0, String::new());
    assert_eq!(hub.fails(&["view", "define", "sold", COUNT]), quiet);
    let (_hub, address) = listen(&hub);
    let till = enrol(&hub, root.path().join("till"), "till", &address);
    assert_eq!(till.fails(&["view", "define", "sold", COUNT]), quiet);
    assert_eq!(till.fails(&["view", "define", "mine", OTHER, "--local"]), quiet);
    assert!(till.fails(&["view", "define", "sold", OTHER, "--version", "2"]).1.contains(WARNING));

    let token = till.says(&["grant", "add", "app", "--application", "--define"]).trim().to_owned();
    let daemon = till.start_with(&["--http", "127.0.0.1:0"]);
    let app = Client { address: daemon.http.clone().unwrap(), token };
    for answer in [
        app.ok("PUT /v1/shared-views/sold/versions/2", json!({ "query": OTHER })),
        app.ok("DELETE /v1/shared-views/sold", Value::Null),
    ] {
        assert!(answer["warnings"][0].as_str().unwrap().contains(WARNING), "{answer}");
    }
    assert!(till.fails(&["view", "withdraw", "sold"]).1.contains(WARNING));

    let office = Site { directory: root.path().join("office") };
    office.says(&["join", hub.says(&["invite", "office", "--address", &address, "--accept", "any"]).trim()]);
    assert_eq!(office.fails(&["view", "define", "sold", OTHER, "--version", "3"]), quiet);
}
