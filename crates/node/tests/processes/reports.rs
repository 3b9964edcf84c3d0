//! Reports that a hub passes on, here by directories.

use super::site::Site;
use serde_json::Value;
use std::fs;
use tempfile::TempDir;

/// Makes two sites peers, and lets them exchange. The first accepts this from the second.
fn connect(root: &TempDir, [(a, first), (b, second)]: [(&str, &Site); 2], accept: &str) {
    let url = format!("file://{}", root.path().display());
    first.says(&["peer", "add", b, &url, "--accept", accept]);
    second.says(&["peer", "add", a, &url]);
    for (site, peer) in [(first, b), (second, a)].repeat(2) {
        site.run(&["sync", "--once", peer]);
    }
}

fn has_report(site: &Site, of: &str) -> bool {
    let rows = site.says(&["--json", "sites", "--status"]);
    let mut rows = rows.lines().map(|row| serde_json::from_str::<Value>(row).unwrap());
    rows.any(|row| row["name"] == of && row["reported"].is_string())
}

#[test]
fn a_site_that_is_retired_or_revoked_is_no_longer_listed() {
    for command in ["retire", "revoke"] {
        let root = TempDir::new().unwrap();
        let [paris, clinic] = ["paris", "clinic"].map(|name| Site::new(root.path(), name, &[]));
        connect(&root, [("paris", &paris), ("clinic", &clinic)], "any");
        paris.says(&["peer", "drop", "clinic"]);
        assert!(has_report(&paris, "clinic"));
        paris.says(&[command, "clinic"]);
        assert!(!paris.says(&["sites", "--status"]).contains("clinic"), "after {command}");
    }
}

#[test]
fn a_hub_passes_on_only_what_was_signed_and_only_if_it_is_trusted() {
    let root = TempDir::new().unwrap();
    let [paris, guest, hub, clinic] = ["paris", "guest", "hub", "clinic"].map(|name| Site::new(root.path(), name, &[]));
    connect(&root, [("hub", &hub), ("clinic", &clinic)], "any");
    connect(&root, [("guest", &guest), ("hub", &hub)], "own");
    assert!(has_report(&guest, "hub") && !has_report(&guest, "clinic") && !has_report(&hub, "guest"));
    connect(&root, [("paris", &paris), ("hub", &hub)], "any");
    assert!(has_report(&paris, "clinic"));

    for entry in fs::read_dir(hub.directory.join("reports")).unwrap() {
        let (path, mut bytes) = entry.map(|entry| (entry.path(), fs::read(entry.path()).unwrap())).unwrap();
        let version = bytes.windows(6).position(|part| part == b"gundb ").unwrap();
        bytes[version] = b'G';
        fs::write(path, bytes).unwrap();
    }
    fs::remove_dir_all(paris.directory.join("reports")).unwrap();
    hub.says(&["stream", "create", "news"]);
    hub.says(&["sync", "--once", "paris"]);
    paris.says(&["sync", "--once", "hub"]);
    assert!(has_report(&paris, "hub") && !has_report(&paris, "clinic"));
}
