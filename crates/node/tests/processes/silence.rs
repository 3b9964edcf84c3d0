//! An edge node as a hub of devices that fall silent.

use super::site::{Site, free_port, until};
use tempfile::TempDir;

/// Returns the row of the check `peers`.
fn peers(site: &Site) -> String {
    let health = String::from_utf8(site.run(&["health"]).stdout).unwrap();
    health.lines().find(|line| line.starts_with("peers")).unwrap().to_owned()
}

#[test]
fn a_silent_device_is_a_warning_also_after_a_restart_until_it_is_revoked() {
    let (root, port) = (TempDir::new().unwrap(), free_port());
    let (hub, tablet) = (Site::new(root.path(), "hub", &[]), Site { directory: root.path().join("tablet") });
    hub.configure(&format!("[listen]\naddress = \"127.0.0.1:{port}\"\n"));
    assert!(hub.fails(&["peer", "expect", "tablet", "1h"]).1.contains("does not exist"));
    let code = hub.says(&["invite", "tablet", "--address", &format!("grpc://127.0.0.1:{port}"), "--expect", "1d"]);
    let daemon = hub.start();
    tablet.says(&["join", code.trim()]);
    daemon.stop();
    hub.says(&["peer", "expect", "tablet"]);
    assert!(peers(&hub).contains("UNKNOWN"), "{}", peers(&hub));

    let daemon = hub.start();
    until("the device is remembered", || peers(&hub).contains(" OK ") && peers(&hub).contains("1 peer"));
    hub.says(&["peer", "expect", "tablet", "1s"]);
    until("the device is overdue", || peers(&hub).contains("tablet: no sign of life since"));
    assert!(hub.says(&["sites", "--status"]).contains("WARNING"));
    daemon.stop();

    hub.says(&["revoke", "tablet"]);
    let daemon = hub.start();
    until("nobody waits for it", || peers(&hub).contains("There are no peers."));
    daemon.stop();
}
