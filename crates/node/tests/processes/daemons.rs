//! Daemons that connect by gRPC, and are stopped, killed, reconfigured, and started twice.

use super::site::{Site, free_port, token, until};
use tempfile::TempDir;

#[test]
fn two_nodes_converge_over_grpc() {
    let root = TempDir::new().unwrap();
    let path = token(root.path(), "boat");
    let (shore, boat) = (Site::new(root.path(), "shore", &["moves"]), Site::new(root.path(), "boat", &["moves"]));
    let port = free_port();
    shore.configure(&format!(
        "[listen]\naddress = \"127.0.0.1:{port}\"\n[[grant]]\nname = \"boat\"\ntoken_file = \"{}\"\naccept = \"any\"\n",
        path.display()
    ));
    boat.says(&["peer", "add", "shore", &format!("grpc://127.0.0.1:{port}?tokenfile={}", path.display())]);
    shore.append("moves", 500);
    boat.append("moves", 300);
    let (at_shore, at_boat) = (shore.start(), boat.start());
    until("all was exchanged", || boat.peer("shore")["now"]["synced"] == true);
    // Only one daemon can use a store.
    let (code, said) = shore.fails(&["run"]);
    assert!(code == 6 && said.contains("another process"), "{code} {said}");
    at_boat.stop();
    assert_eq!(boat.peer("shore")["now"], serde_json::Value::Null);
    at_shore.stop();
    assert_eq!(boat.digest(), shore.digest());
}

#[test]
fn killed_daemon_resumes_without_losing_events() {
    let root = TempDir::new().unwrap();
    let path = token(root.path(), "boat");
    let (shore, boat) = (Site::new(root.path(), "shore", &["moves"]), Site::new(root.path(), "boat", &["moves"]));
    let port = free_port();
    shore.configure(&format!(
        "[listen]\naddress = \"127.0.0.1:{port}\"\n[[grant]]\nname = \"boat\"\ntoken_file = \"{}\"\naccept = \"any\"\n",
        path.display()
    ));
    boat.says(&["peer", "add", "shore", &format!("grpc://127.0.0.1:{port}?tokenfile={}", path.display())]);
    let mut at_shore = shore.start();
    for turn in 0..3 {
        boat.append("moves", 2_000);
        let at_boat = boat.start();
        if turn == 1 {
            at_shore.kill();
            shore.append("moves", 100);
            at_shore = shore.start();
        }
        until("it is dialled", || boat.peer("shore")["now"]["state"] == "connected");
        if turn == 2 {
            until("all was exchanged", || boat.peer("shore")["now"]["synced"] == true);
        }
        at_boat.kill();
    }
    at_shore.stop();
    assert_eq!(boat.clock(), shore.clock());
    assert_eq!(boat.digest(), shore.digest());
    boat.says(&["verify"]);
}

#[test]
fn peer_status_of_a_killed_daemon_is_ignored() {
    let root = TempDir::new().unwrap();
    let path = token(root.path(), "boat");
    let (shore, boat) = (Site::new(root.path(), "shore", &["moves"]), Site::new(root.path(), "boat", &["moves"]));
    let port = free_port();
    shore.configure(&format!(
        "[listen]\naddress = \"127.0.0.1:{port}\"\n[[grant]]\nname = \"boat\"\ntoken_file = \"{}\"\naccept = \"any\"\n",
        path.display()
    ));
    boat.says(&["peer", "add", "shore", &format!("grpc://127.0.0.1:{port}?tokenfile={}", path.display())]);
    let (at_shore, at_boat) = (shore.start(), boat.start());
    until("all was exchanged", || boat.peer("shore")["now"]["synced"] == true);
    let figures = boat.says(&["status", "--prometheus"]);
    assert_eq!(figures.matches(",peer=\"shore\"} 1\n").count(), 2, "{figures}");
    at_boat.kill();
    assert!(boat.directory.join("peers.json").exists(), "it was left behind");
    assert_eq!(boat.peer("shore")["now"], serde_json::Value::Null);
    let figures = boat.says(&["status", "--prometheus"]);
    // It is neither connected nor synced, and has nothing to send.
    assert_eq!(figures.matches(",peer=\"shore\"} 0\n").count(), 3, "{figures}");
    at_shore.stop();
}

#[test]
fn only_the_dialling_side_reports_sync_completion() {
    let root = TempDir::new().unwrap();
    let path = token(root.path(), "boat");
    let (shore, boat) = (Site::new(root.path(), "shore", &["moves"]), Site::new(root.path(), "boat", &["moves"]));
    let port = free_port();
    shore.configure(&format!(
        "[listen]\naddress = \"127.0.0.1:{port}\"\n[[grant]]\nname = \"boat\"\ntoken_file = \"{}\"\naccept = \"any\"\n",
        path.display()
    ));
    boat.says(&["peer", "add", "shore", &format!("grpc://127.0.0.1:{port}?tokenfile={}", path.display())]);
    let (at_shore, at_boat) = (shore.start(), boat.start());
    until("all was exchanged", || boat.peer("shore")["now"]["synced"] == true);
    until("it is let in", || shore.peer("boat")["now"]["state"] == "connected");
    assert_eq!(shore.peer("boat")["now"]["synced"], serde_json::Value::Null);
    let figures = shore.says(&["status", "--prometheus"]);
    assert!(figures.contains(",peer=\"boat\"} 1\n") && !figures.contains("gundb_peer_synced"), "{figures}");
    at_boat.stop();
    at_shore.stop();
}

#[test]
fn one_shot_sync_exchanges_everything_and_reports_a_wrong_token() {
    let root = TempDir::new().unwrap();
    let (right, wrong) = (token(root.path(), "boat"), token(root.path(), "thief"));
    let (shore, boat) = (Site::new(root.path(), "shore", &["moves"]), Site::new(root.path(), "boat", &["moves"]));
    let port = free_port();
    shore.configure(&format!(
        "[listen]\naddress = \"127.0.0.1:{port}\"\n[[grant]]\nname = \"boat\"\ntoken_file = \"{}\"\naccept = \"any\"\n",
        right.display()
    ));
    shore.append("moves", 20);
    boat.append("moves", 10);
    let at_shore = shore.start();
    boat.says(&["peer", "add", "shore", &format!("grpc://127.0.0.1:{port}?tokenfile={}", wrong.display())]);
    let output = boat.run(&["sync", "--once"]);
    let said = String::from_utf8_lossy(&output.stdout);
    assert!(output.status.code() == Some(1) && said.contains("does not know this site"), "{output:?}");
    assert!(!String::from_utf8_lossy(&output.stderr).contains("does not know this site"), "said twice: {output:?}");
    boat.says(&["peer", "drop", "shore"]);
    boat.says(&["peer", "add", "shore", &format!("grpc://127.0.0.1:{port}?tokenfile={}", right.display())]);
    assert!(boat.says(&["sync", "--once", "shore"]).contains("everything was exchanged"));
    at_shore.stop();
    assert_eq!(boat.digest(), shore.digest());
    // Nobody listens any more.
    let output = boat.run(&["--json", "sync", "--once", "--timeout", "3"]);
    assert_eq!(output.status.code(), Some(1));
    assert!(String::from_utf8_lossy(&output.stdout).contains("refused"), "{output:?}");
}

#[test]
fn event_is_forwarded_even_if_the_link_excludes_its_cause() {
    let root = TempDir::new().unwrap();
    let (boat_token, buoy_token) = (token(root.path(), "boat"), token(root.path(), "buoy"));
    let [shore, boat, gull] = ["shore", "boat", "gull"].map(|name| Site::new(root.path(), name, &["moves"]));
    let port = free_port();
    let grant = |name: &str, token: &std::path::Path| {
        format!("[[grant]]\nname = \"{name}\"\ntoken_file = \"{}\"\naccept = \"own\"\n", token.display())
    };
    // The buoy's grant has never been used.
    let grants = grant("boat", &boat_token) + &grant("buoy", &buoy_token);
    shore.configure(&format!("[listen]\naddress = \"127.0.0.1:{port}\"\n{grants}"));
    let at_shore = shore.start();
    boat.says(&["peer", "add", "shore", &format!("grpc://127.0.0.1:{port}?tokenfile={}", boat_token.display())]);
    gull.append("moves", 1);
    let stick = root.path().join("stick");
    std::fs::create_dir(&stick).unwrap();
    gull.says(&["bundle", "export", stick.to_str().unwrap()]);
    for bundle in std::fs::read_dir(&stick).unwrap() {
        boat.says(&["bundle", "import", bundle.unwrap().path().to_str().unwrap()]);
    }
    boat.append("moves", 1);
    assert!(boat.says(&["sync", "--once", "--timeout", "30"]).contains("everything was exchanged"));
    at_shore.stop();
    assert_eq!(shore.says(&["--json", "read", "moves"]).lines().count(), 1, "the boat may bring only its own event");
}

#[test]
fn a_node_forwards_a_stream_to_a_site_from_which_it_takes_nothing() {
    let root = TempDir::new().unwrap();
    let path = token(root.path(), "boat");
    let [north, south, boat] = ["north", "south", "boat"].map(|name| Site::new(root.path(), name, &["moves"]));
    north.append("moves", 3);
    let mut daemons = Vec::new();
    for (name, site, pull) in [("north", &north, "*"), ("south", &south, "!*")] {
        let port = free_port();
        let grant = format!("[[grant]]\nname = \"boat\"\ntoken_file = \"{}\"\naccept = \"any\"\n", path.display());
        site.configure(&format!("[listen]\naddress = \"127.0.0.1:{port}\"\n{grant}"));
        daemons.push(site.start());
        let url = format!("grpc://127.0.0.1:{port}?tokenfile={}", path.display());
        boat.says(&["peer", "add", name, &url, "--push", "moves", "--pull", pull]);
    }
    for peer in ["north", "south"] {
        assert!(boat.says(&["sync", "--once", peer]).contains("everything was exchanged"));
    }
    daemons.into_iter().for_each(|daemon| daemon.stop());
    assert_eq!(south.says(&["--json", "read", "moves"]).lines().count(), 3);
}

#[test]
fn daemon_reloads_its_configuration_unless_it_is_invalid() {
    let root = TempDir::new().unwrap();
    let site = Site::new(root.path(), "boat", &["moves"]);
    site.configure("");
    let mut daemon = site.start();
    site.says(&["peer", "add", "shore", "grpc://127.0.0.1:9"]);
    daemon.until_says("refused");
    until("it is tried", || site.peer("shore")["now"]["error"].as_str().is_some_and(|error| error.contains("refused")));
    site.configure("[[peer]]\nname = \"shore\"\nurl = \"gopher://shore\"\n");
    daemon.hang_up();
    daemon.until_says("the previous configuration stays");
    site.configure("[[peer]]\nname = \"shore\"\nurl = \"grpc://127.0.0.1:9\"\npaused = true\n");
    daemon.hang_up();
    daemon.until_says("reloaded");
    until("it is left alone", || site.peer("shore")["now"]["state"] == "paused");
    daemon.stop();
}

#[test]
fn inbound_peer_shows_as_waiting_while_the_daemon_runs() {
    let root = TempDir::new().unwrap();
    let site = Site::new(root.path(), "shore", &[]);
    let token = token(root.path(), "boat");
    site.configure(&format!("[[grant]]\nname = \"boat\"\ntoken_file = \"{}\"\n", token.display()));
    assert!(site.says(&["peer", "list"]).contains("not running"));
    let daemon = site.start();
    until("the daemon tells how its peers are", || site.peer("boat")["now"]["state"] == "waiting");
    daemon.stop();
}

#[test]
fn peers_are_added_listed_paused_and_dropped_and_the_rest_of_the_file_stays() {
    let root = TempDir::new().unwrap();
    let site = Site::new(root.path(), "boat", &[]);
    site.configure("# a word of mine\n[listen] # and another\naddress = \"127.0.0.1:4862\"\n");
    site.says(&["peer", "add", "shore", "grpcs://shore.example", "--push", "moves,!audit*", "--accept", "own"]);
    site.says(&["peer", "pause", "shore"]);
    let text = std::fs::read_to_string(site.directory.join("gundb.toml")).unwrap();
    assert!(text.contains("# a word of mine") && text.contains("# and another"), "{text}");
    let peer = site.peer("shore");
    assert_eq!(peer["push"], serde_json::json!(["moves", "!audit*"]));
    assert_eq!((&peer["accept"], &peer["paused"]), (&"own".into(), &true.into()));
    site.says(&["peer", "resume", "shore"]);
    assert_eq!(site.peer("shore")["paused"], false);
    assert!(site.says(&["peer", "list"]).contains("grpcs://shore.example"));
    let figures = site.says(&["status", "--prometheus"]);
    assert!(figures.contains("# TYPE gundb_peer_synced gauge\ngundb_peer_synced{site="), "{figures}");
    assert!(figures.contains(",name=\"boat\",peer=\"shore\"} 0\n") && !figures.contains("peer_to_send"), "{figures}");
    for (arguments, expected) in [
        (vec!["peer", "add", "shore", "grpc://x"], "already"),
        (vec!["peer", "add", "b", "grpc://u:hunter2@x"], "cannot contain a password"),
        (vec!["peer", "add", "b", "htp://x"], "cannot begin with"),
        (vec!["peer", "add", "b/c", "grpc://x"], "invalid peer name"),
        (vec!["peer", "add", "b", "file:///no/such/directory/here"], "does not exist"),
        (vec!["peer", "drop", "shor"], "did you mean \"shore\""),
    ] {
        let (code, said) = site.fails(&arguments);
        assert!(code != 0 && said.contains(expected) && !said.contains("hunter2"), "{arguments:?}: {said}");
    }
    site.says(&["peer", "drop", "shore"]);
    assert_eq!(site.says(&["--json", "peer", "list"]), "");
}
