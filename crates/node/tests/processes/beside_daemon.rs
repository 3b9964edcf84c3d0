//! Commands that write while a daemon has the store.

use super::site::Site;
use std::fs;
use std::os::unix::fs::PermissionsExt;
use tempfile::TempDir;

const ID: &str = "1f0c8a52-7d1e-4c55-9d0b-6a1e194a3a27";

/// Runs a command. Returns its exit code and all output, without the words that differ between stores.
fn outcome(site: &Site, arguments: &[&str]) -> String {
    let output = site.run(arguments);
    let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    let words = text.split_whitespace().filter(|word| word.matches('-').count() < 2);
    format!("{:?} {}", output.status.code(), words.collect::<Vec<_>>().join(" "))
}

#[test]
fn commands_say_the_same_with_and_without_a_daemon() {
    let root = TempDir::new().unwrap();
    // The path of the second socket is too long for an address.
    let [alone, served] = ["a".to_owned(), "b".repeat(120)].map(|name| Site::new(&root.path().join(name), "van", &[]));
    let _daemon = served.start();
    let lines = root.path().join("lines");
    let line = |qty: &str| format!("{{\"type\": \"Sold\", \"key\": \"B\", \"data\": {{{qty}}}}}\n");
    fs::write(&lines, [r#""qty": 1"#, r#""qty": "x""#, r#""qty": 2"#, ""].map(line).concat()).unwrap();
    let (stream, columns) = ("stock/ä 1", r#"{"sold": {"fold": "sum", "value": {"Sold": "qty", "Sodl": "qty"}}}"#);
    let sale = ["append", stream, "Sold", "--key", "A", "--id", ID, "--data"];
    let query = r#"SELECT key, count(*) AS n FROM "stock/ä 1" GROUP BY key"#;
    let script: &[(i32, &[&str])] = &[
        (0, &["stream", "create", stream, "--closed"]),
        (0, &["stream", "create", stream]),
        (0, &["event", "define", stream, "Sold", "--schema", r#"{"required": ["qty"]}"#]),
        (0, &["view", "create", "sales", stream, columns]),
        (5, &["view", "create", "sales", stream, columns, "--strict"]),
        (0, &[&sale[..], &[r#"{"qty": 1.50}"#]].concat()),
        (5, &[&sale[..], &[r#"{"qty": 2}"#]].concat()),
        (5, &["append", stream, "Sold", "--key", "A", "--data", r#"{"qty": 1}"#, "--expected-version", "0"]),
        (3, &["append", "stok", "Sold"]),
        (4, &["append", stream, "--lines", lines.to_str().unwrap(), "--batch", "2"]),
        (0, &["consume", stream, "printer", "--limit", "1"]),
        (0, &["consume", stream, "printer", "--peek"]),
        (0, &["consume", stream, "printer"]),
        (0, &["consume", stream, "printer"]),
        (0, &["revert", stream, ID]),
        (5, &["revert", stream, ID]),
        (0, &["event", "define", stream, "Sold"]),
        (0, &["event", "upcast", stream, "Sold", "2", r#"[{"rename": "count", "to": "qty"}]"#]),
        (0, &["view", "rebuild", "sales"]),
        (0, &["view", "list"]),
        (0, &["view", "show", "sales"]),
        (0, &["view", "drop", "sales"]),
        (3, &["view", "drop", "sales"]),
        (0, &["view", "define", "sales", query, "--version", "2"]),
        (0, &["view", "define", "sales", &query.replace("count(*)", "max(type COLLATE \"C\")")]),
        (5, &["view", "define", "sales", &query.replace("AS n", "AS m"), "--version", "2"]),
        (0, &["view", "define", "mine", query, "--local"]),
        (0, &["view", "share", "mine", "--version", "3"]),
        (0, &["view", "withdraw", "sales"]),
        (3, &["view", "withdraw", "other"]),
        (0, &["view", "list"]),
        (0, &["self-check"]),
        (0, &["forgotten", "after", "0s"]),
        (0, &["forget", stream, "--key", "B"]),
        (3, &["forget", "stok", "--key", "B"]),
        (3, &["forgotten", "stop", ID]),
        (0, &["view", "show", "mine"]),
        (0, &["acknowledge"]),
        (4, &["retire", "nobody"]),
        (3, &["revoke", "nobody"]),
        (0, &["pending", "--retry"]),
        (0, &["pending", "--dismiss"]),
    ];
    for (code, arguments) in script {
        let expected = outcome(&alone, arguments);
        assert!(expected.starts_with(&format!("Some({code})")), "{arguments:?}: {expected}");
        assert_eq!(outcome(&served, arguments), expected, "{arguments:?}");
    }
    assert_eq!(served.fails(&["compact"]).0, 6);
}

#[test]
fn two_running_nodes_exchange_bundles_and_one_revokes_the_other() {
    let root = TempDir::new().unwrap();
    let [van, shop] = ["van", "shop"].map(|name| Site::new(root.path(), name, &["stock"]));
    let keys = [&van, &shop].map(|site| site.says(&["key"]).trim().to_owned());
    let _daemons = [van.start(), shop.start()];
    let carry = |stick: &str, export: &[&str], import: &[&str]| {
        let stick = root.path().join(stick);
        fs::create_dir(&stick).unwrap();
        van.append("stock", 3);
        van.says(&[&["bundle", "export", stick.to_str().unwrap()], export].concat());
        let file = fs::read_dir(stick).unwrap().next().unwrap().unwrap().path();
        shop.run(&[&["bundle", "import", file.to_str().unwrap()], import].concat()).status.code()
    };
    assert_eq!(carry("plain", &[], &[]), Some(0));
    assert_eq!(carry("sealed", &["--to", &keys[1]], &["--from", &keys[0]]), Some(0));
    assert_eq!(shop.says(&["read", "stock"]), van.says(&["read", "stock"]));
    assert!(shop.says(&["revoke", "van"]).contains("van"));
    assert_ne!(carry("late", &[], &[]), Some(0));
    assert_eq!(shop.says(&["read", "stock"]).lines().count(), 6);
}

#[test]
fn socket_is_private_and_one_left_by_a_crash_does_no_harm() {
    let root = TempDir::new().unwrap();
    let site = Site::new(root.path(), "van", &["stock"]);
    let (socket, append) = (site.directory.join("gundb.sock"), ["append", "stock", "Sold"]);
    fs::set_permissions(site.directory.join("gundb.redb"), fs::Permissions::from_mode(0o644)).unwrap();
    site.start().kill();
    assert_eq!(fs::metadata(&socket).unwrap().permissions().mode() & 0o777, 0o600);
    site.says(&append);
    site.says(&["grant", "add", "till", "--application"]);
    let daemon = site.start();
    site.says(&append);
    daemon.stop();
    assert!(!socket.exists());

    let daemon = site.start_with(&["--durability", "lazy"]);
    let (code, said) = site.fails(&append);
    assert!(code == 6 && said.contains("lazy"), "{said}");
    daemon.stop();
    assert_eq!(site.says(&["read", "stock"]).lines().count(), 2);
}

#[test]
fn query_that_reads_a_renamed_property_twice_gets_a_warning() {
    let root = TempDir::new().unwrap();
    let site = Site::new(root.path(), "van", &["stock"]);
    let query = "SELECT key, sum((data->>'count')::int + (data->>'qty')::int) AS sold FROM stock GROUP BY key";
    let warns = |arguments: &[&str]| outcome(&site, arguments).contains("which an upcast makes the same value");
    site.says(&["event", "define", "stock", "Sold"]);
    site.says(&["event", "define", "stock", "Sold", "--schema", r#"{"required": ["qty"]}"#]);
    assert!(!warns(&["view", "define", "before", query]));
    let _daemon = site.start();
    assert!(warns(&["event", "upcast", "stock", "Sold", "2", r#"[{"rename": "count", "to": "qty"}]"#]));
    assert!(warns(&["view", "define", "after", query]));
}
