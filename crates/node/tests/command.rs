//! Output and exit codes of the command line.

use crate::program;

use std::io::Write;
use std::path::Path;
use std::process::{Command, Output, Stdio};

use tempfile::tempdir;

struct Store<'a>(&'a Path);

impl Store<'_> {
    fn command(&self, arguments: &[&str]) -> Command {
        let mut command = Command::new(program::path());
        command.arg("--store").arg(self.0).args(arguments);
        command
    }

    fn run(&self, arguments: &[&str]) -> Output {
        self.command(arguments).output().unwrap()
    }

    /// Returns the output of a command that must succeed.
    fn says(&self, arguments: &[&str]) -> String {
        let output = self.run(arguments);
        assert!(output.status.success(), "{arguments:?}: {}", String::from_utf8_lossy(&output.stderr));
        String::from_utf8(output.stdout).unwrap()
    }

    /// Returns the exit code and the error output of a command.
    fn fails(&self, arguments: &[&str]) -> (i32, String) {
        let output = self.run(arguments);
        (output.status.code().unwrap(), String::from_utf8(output.stderr).unwrap())
    }

    fn given(&self, arguments: &[&str], input: &str) -> Output {
        let mut child = self.command(arguments);
        let mut child = child.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
        child.stdin.take().unwrap().write_all(input.as_bytes()).unwrap();
        child.wait_with_output().unwrap()
    }
}

#[test]
fn health_names_a_missing_daemon_a_paused_peer_and_events_that_a_view_lacks() {
    let directory = tempdir().unwrap();
    let boat = Store(directory.path());
    boat.says(&["init", "--name", "boat"]);
    let table = boat.says(&["health"]);
    let well = table.lines().filter(|line| line.contains(" OK ")).filter_map(|line| line.split(' ').next());
    let checks = [
        "worker",
        "clock",
        "disk",
        "peers",
        "skew",
        "pending",
        "copies",
        "clocks",
        "rebuild",
        "tables",
        "self_check",
        "forgotten",
        "history",
        "keys",
        "reports",
        "consumers",
        "retention",
        "transfers",
    ];
    assert_eq!(well.collect::<Vec<_>>(), checks, "{table}");
    boat.says(&["stream", "create", "moves"]);
    boat.says(&["view", "create", "stock", "moves", r#"{"on_hand": {"fold": "sum", "value": "qty"}}"#]);
    let printed = boat.says(&["append", "moves", "Received", "--key", "A", "--data", r#"{"qty": "many"}"#]);
    boat.says(&["peer", "add", "shore", "exec:true"]);
    boat.says(&["peer", "pause", "shore"]);
    assert_eq!(boat.fails(&["health"]), (1, "gundb: checks that need a look: worker, peers, pending\n".to_owned()));
    let table = String::from_utf8(boat.run(&["health"]).stdout).unwrap();
    assert!(table.contains("shore: paused.") && table.contains("gundb peer resume"), "{table}");
    assert!(boat.says(&["pending"]).ends_with("  boat\n"));
    boat.says(&["revert", "moves", printed.trim()]);
    assert_eq!(boat.says(&["--json", "pending"]), "");
}

#[test]
fn store_supports_init_append_views_bundles_and_compare() {
    let directory = tempdir().unwrap();
    let (a, b) = (directory.path().join("a"), directory.path().join("b"));
    let (a, b) = (Store(&a), Store(&b));
    a.says(&["init", "--name", "boat"]);
    b.says(&["init", "--name", "shore"]);
    a.says(&["stream", "create", "stock"]);
    a.says(&["event", "define", "stock", "Received", "--schema", r#"{"type": "object", "required": ["qty"]}"#]);
    let columns = r#"{"on_hand": {"fold": "sum", "value": {"Received": "qty", "Sold": "-qty"}}}"#;
    a.says(&["view", "create", "stock", "stock", columns]);
    a.says(&["append", "stock", "Received", "--key", "A-1", "--data", r#"{"qty": 3}"#]);
    let lines = "{\"type\": \"Sold\", \"key\": \"A-1\", \"data\": {\"qty\": 1}}\n\n{\"type\": \"Received\", \"key\": \"B\", \"data\": {\"qty\": 2.5}}\n";
    assert!(a.given(&["append", "stock", "--lines", "-"], lines).status.success());
    assert_eq!(
        a.says(&["--json", "view", "show", "stock"]),
        "{\"key\": \"A-1\", \"on_hand\": 2}\n{\"key\": \"B\", \"on_hand\": 2.5}\n"
    );
    assert_eq!(a.says(&["view", "show", "stock", "--key", "B"]), "key  on_hand\nB    2.5\n");
    let clock = a.says(&["clock"]);
    a.says(&["append", "stock", "Sold", "--key", "A-1", "--data", r#"{"qty": 2}"#]);
    assert_eq!(
        a.says(&["--json", "view", "at", "stock", "--clock", clock.trim(), "--key", "A-1"]),
        "{\"key\": \"A-1\", \"on_hand\": 2}\n"
    );
    assert_eq!(a.says(&["--json", "view", "history", "stock", "A-1"]).lines().count(), 3);
    a.says(&["view", "check", "stock"]);
    a.says(&["verify"]);
    // Carry the events in a directory.
    let bundles = directory.path().join("bundles");
    a.says(&["bundle", "export", bundles.to_str().unwrap()]);
    let files: Vec<_> = std::fs::read_dir(&bundles).unwrap().map(|file| file.unwrap().path()).collect();
    let file = files[0].to_str().unwrap();
    let nowhere = Store(Path::new("/nonexistent"));
    assert!(nowhere.says(&["--json", "bundle", "inspect", file]).contains("\"kind\":\"bundle\""));
    nowhere.says(&["bundle", "verify", file]);
    let (code, complaint) = a.fails(&["compare", b.0.to_str().unwrap()]);
    assert_eq!(code, 1, "{complaint}");
    b.says(&["bundle", "import", file]);
    assert_eq!(b.says(&["digest", "stock"]), a.says(&["digest", "stock"]));
    b.says(&["view", "create", "stock", "stock", columns]);
    assert_eq!(b.says(&["view", "digest", "stock"]), a.says(&["view", "digest", "stock"]));
    assert_eq!(b.says(&["read", "stock"]), a.says(&["read", "stock"]));
    assert_eq!(a.says(&["--json", "tail", "stock", "-n", "1"]).lines().count(), 1);
    assert_eq!(a.says(&["--json", "consume", "stock", "c", "--limit", "3"]).lines().count(), 3);
    assert_eq!(a.says(&["--json", "consume", "stock", "c"]).lines().count(), 1);
    let digest = a.says(&["digest"]);
    a.says(&["compact"]);
    assert_eq!(a.says(&["digest"]), digest);
    assert!(a.says(&["completions", "bash"]).contains("gundb"));
    a.says(&["manual", a.0.to_str().unwrap()]);
    let page = std::fs::read_to_string(a.0.join("gundb-peer-add.1")).unwrap();
    assert!(page.contains("gundb\\-peer\\-add"), "{page}");
    assert!(a.says(&["--json", "status"]).contains("\"events\":"));
}

#[test]
fn csv_becomes_events_by_a_mapping() {
    let directory = tempdir().unwrap();
    let store = Store(directory.path());
    store.says(&["init", "--name", "boat"]);
    store.says(&["stream", "create", "weather"]);
    let csv = "origin,hour,temp,gust,place\nEWR,1,39.02,,NA\nJFK,2,\"40\",12.5,\nLGA,3,NA,NA,hill\n";
    let mapping = "temp:number,gust:number,hour=hour:text,place:text";
    let append = ["append", "weather", "Read", "--csv", "-", "--columns", mapping, "--key-columns", "origin,hour"];
    let output = store.given(&append, csv);
    assert!(String::from_utf8_lossy(&output.stderr).contains("line 4: column \"temp\": invalid number \"NA\""));
    let output = store.given(&[append.as_slice(), &["--null", "NA"]].concat(), csv);
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let read = store.says(&["--json", "read", "weather"]);
    let data: Vec<_> = read
        .lines()
        .map(|line| {
            let event: serde_json::Value = serde_json::from_str(line).unwrap();
            (event["key"].as_str().unwrap().to_owned(), event["data"].to_string())
        })
        .collect();
    assert_eq!(data[0], ("EWR/1".to_owned(), r#"{"hour":"1","temp":39.02}"#.to_owned()));
    assert_eq!(data[1], ("JFK/2".to_owned(), r#"{"gust":12.5,"hour":"2","place":"","temp":40}"#.to_owned()));
    assert_eq!(data[2], ("LGA/3".to_owned(), r#"{"hour":"3","place":"hill"}"#.to_owned()));
    let output = store.given(&["append", "weather", "Read", "--csv", "-", "--columns", "temps:number"], csv);
    assert_eq!(output.status.code(), Some(4));
    assert!(String::from_utf8_lossy(&output.stderr).contains("Did you mean \"temp\"?"));
    let output = store.given(&["append", "weather", "Read", "--csv", "-", "--columns", "origin:number"], csv);
    assert!(String::from_utf8_lossy(&output.stderr).contains("line 2"));
}

#[test]
fn errors_have_a_code_and_a_hint() {
    let directory = tempdir().unwrap();
    let store = Store(directory.path());
    assert_eq!(store.fails(&["status"]).0, 3);
    store.says(&["init", "--name", "boat"]);
    store.says(&["stream", "create", "s"]);
    let id = "00000000-0000-0000-0000-000000000007";
    store.says(&["append", "s", "A", "--id", id]);
    let junk = directory.path().join("junk");
    std::fs::write(&junk, b"this is no bundle").unwrap();
    let junk = junk.to_str().unwrap();
    for (arguments, code, hint) in [
        (vec!["init", "--name", ""], 4, ""),
        (vec!["append", "t", "A"], 3, "gundb stream create"),
        (vec!["append", "s", "A", "--data", "{"], 4, "single quotes"),
        (vec!["append", "s", "A", "--id", id, "--data", "1"], 5, "with the same id"),
        (vec!["append", "s", "A", "--key", "k", "--expected-version", "9"], 5, "repeat the decision"),
        (vec!["view", "show", "none"], 3, "gundb view create"),
        (vec!["view", "create", "v", "s", "--reducer", "f"], 4, "PostgreSQL"),
        (vec!["bundle", "import", junk], 8, ""),
        (vec!["bundle", "verify", junk], 8, "sent again"),
        (vec!["nonsense"], 2, "Usage"),
    ] {
        let (found, complaint) = store.fails(&arguments);
        assert_eq!(found, code, "{arguments:?}: {complaint}");
        assert!(complaint.contains(hint), "{arguments:?}: {complaint}");
    }
    let output = store.run(&["--json", "append", "t", "A"]);
    let error: serde_json::Value = serde_json::from_slice(&output.stderr).unwrap();
    assert_eq!(error["code"], 3);
    // Whatever part of the file is damaged, the command ends with an error and not with a panic.
    let file = directory.path().join("gundb.redb");
    let bytes = std::fs::read(&file).unwrap();
    for at in [0, 100, bytes.len() / 2] {
        let mut damaged = bytes.clone();
        damaged[at..].iter_mut().take(600).for_each(|byte| *byte ^= 0x5a);
        std::fs::write(&file, &damaged).unwrap();
        let output = store.run(&["verify"]);
        assert!(output.status.code().is_some_and(|code| code != 101), "{}", String::from_utf8_lossy(&output.stderr));
    }
}

#[test]
fn init_once_more_with_another_name_renames_the_site() {
    let directory = tempdir().unwrap();
    let store = Store(directory.path());
    let json = |text: String| serde_json::from_str::<serde_json::Value>(&text).unwrap();
    let made = json(store.says(&["--json", "init", "--name", "boat"]));
    store.says(&["stream", "create", "s"]);
    store.says(&["append", "s", "A"]);
    let renamed = json(store.says(&["--json", "init", "--name", "barge"]));
    assert_eq!((&renamed["site"], renamed["name"].as_str()), (&made["site"], Some("barge")));
    let held = store.says(&["--json", "clock"]);
    store.says(&["init", "--name", "barge"]);
    assert_eq!(store.says(&["--json", "clock"]), held, "the same name again says nothing new");
    assert_eq!(json(store.says(&["--json", "status"]))["name"], "barge");
    assert_eq!(store.says(&["--json", "read", "s"]).lines().count(), 1);
    let copied = json(store.says(&["--json", "init", "--name", "copy", "--new-identity"]));
    assert_ne!(copied["site"], made["site"]);
}

#[test]
fn a_strict_view_refuses_the_batch_of_a_file_that_it_cannot_fold() {
    let directory = tempdir().unwrap();
    let store = Store(directory.path());
    store.says(&["init", "--name", "boat"]);
    store.says(&["stream", "create", "s"]);
    store.says(&["view", "create", "v", "s", r#"{"n": {"fold": "sum", "value": "n"}}"#, "--strict"]);
    assert!(store.says(&["--json", "view", "list"]).contains("\"strict\":true"));
    let csv = "k,n\na,1\na,2\na,none\n";
    let output = store.given(&["append", "s", "A", "--csv", "-", "--key-columns", "k", "--batch", "2"], csv);
    assert_eq!(output.status.code(), Some(4));
    let complaint = String::from_utf8(output.stderr).unwrap();
    assert!(complaint.contains("gundb: line 4: view \"v\" cannot fold the event"), "{complaint}");
    assert!(complaint.contains("hint: Correct the event, or create the view without --strict"), "{complaint}");
    assert_eq!(store.says(&["--json", "view", "show", "v"]), "{\"key\": \"a\", \"n\": 3}\n");
}

#[test]
fn error_names_the_number_of_the_bad_line() {
    let directory = tempdir().unwrap();
    let store = Store(directory.path());
    store.says(&["init", "--name", "boat"]);
    store.says(&["stream", "create", "s"]);
    store.says(&["event", "define", "s", "Counted", "--schema", r#"{"required": ["n"]}"#]);
    let lines = |bad: &str| {
        let line = |n: usize| if n == 617 { bad.to_owned() } else { format!("{{\"data\": {{\"n\": {n}}}}}\n") };
        (1..=1_000).map(line).collect::<String>()
    };
    // Text that jsonb cannot store, data that violates the schema, and an empty line before such data.
    for (bad, expected) in [
        ("{\"data\": {\"n\": \"\\u0000\"}}\n", "line 617: the data is not valid JSON for jsonb"),
        ("{\"data\": {\"m\": 1}}\n", "line 617: "),
        ("\n{\"data\": {\"m\": 1}}\n", "line 618: "),
    ] {
        let output = store.given(&["append", "s", "Counted", "--lines", "-"], &lines(bad));
        let complaint = String::from_utf8(output.stderr).unwrap();
        assert_eq!(output.status.code(), Some(4), "{complaint}");
        assert!(complaint.contains(&format!("gundb: {expected}")), "{complaint}");
    }
    assert_eq!(store.says(&["--json", "read", "s"]), "");
}

#[test]
fn json_lines_may_begin_with_a_byte_order_mark() {
    let directory = tempdir().unwrap();
    let store = Store(directory.path());
    store.says(&["init", "--name", "boat"]);
    store.says(&["stream", "create", "s"]);
    let output = store.given(&["append", "s", "--lines", "-"], "\u{feff}{\"type\": \"A\"}\n{\"type\": \"B\"}\n");
    assert!(output.status.success(), "{output:?}");
    assert_eq!(store.says(&["--json", "read", "s"]).lines().count(), 2);
}

/// Runs a command with a terminal for all its streams. Returns everything shown there.
fn at_a_terminal(store: &Store<'_>, arguments: &[&str]) -> String {
    let command = store.command(arguments);
    let words = std::iter::once(command.get_program()).chain(command.get_args());
    let quoted: Vec<_> = words.map(|word| format!("'{}'", word.to_str().unwrap())).collect();
    let output = Command::new("script").args(["-qec", &quoted.join(" "), "/dev/null"]).output().unwrap();
    assert!(output.status.success());
    String::from_utf8(output.stdout).unwrap()
}

#[test]
fn long_work_draws_a_bar_at_a_terminal_and_nowhere_else() {
    let directory = tempdir().unwrap();
    let store = Store(directory.path());
    store.says(&["init", "--name", "boat"]);
    store.says(&["stream", "create", "s"]);
    let rows = directory.path().join("rows.csv");
    let lines: String = (0..32_000).map(|n| format!("k{},{n}\n", n % 500)).collect();
    std::fs::write(&rows, format!("k,n\n{lines}")).unwrap();
    let rows = rows.to_str().unwrap();
    // Only the progress bar clears its line.
    let has_bar = |shown: &str| shown.contains("\x1b[2K");
    let append = ["append", "s", "A", "--csv", rows, "--key-columns", "k"];
    let shown = at_a_terminal(&store, &append);
    assert!(has_bar(&shown) && shown.contains("appending"), "{shown:?}");
    // The bar is gone before the result is printed.
    assert!(shown.trim_end().ends_with("32000 events appended, 0 already stored"), "{shown:?}");
    let sum = r#"{"n": {"fold": "sum", "value": "n"}, "top": {"fold": "max", "value": "n"}}"#;
    assert!(at_a_terminal(&store, &["view", "create", "v", "s", sum]).contains("building"));
    // There is no bar with `--json`, or if the output is not a terminal.
    let shown = at_a_terminal(&store, &["--json", "view", "rebuild", "v"]);
    assert!(!has_bar(&shown) && !shown.contains("building"), "{shown:?}");
    let output = store.run(&["view", "rebuild", "v"]);
    assert_eq!(String::from_utf8(output.stderr).unwrap(), "");
}

#[test]
fn a_tail_follows_what_another_process_appends() {
    let directory = tempdir().unwrap();
    let store = Store(directory.path());
    store.says(&["init", "--name", "boat"]);
    store.says(&["stream", "create", "s"]);
    store.says(&["append", "s", "Before"]);
    let edge = gundb_node::Edge::open(directory.path(), gundb_node::Options::default()).unwrap();
    let mut child = store.command(&["--json", "tail", "s", "-f", "-n", "1"]).stdout(Stdio::piped()).spawn().unwrap();
    let (told, lines) = std::sync::mpsc::channel();
    let output = child.stdout.take().unwrap();
    let reader = std::thread::spawn(move || {
        for line in std::io::BufRead::lines(std::io::BufReader::new(output)).map_while(Result::ok) {
            let event: serde_json::Value = serde_json::from_str(&line).unwrap();
            told.send(event["type"].as_str().unwrap().to_owned()).unwrap();
        }
    });
    let next = || lines.recv_timeout(std::time::Duration::from_secs(30)).unwrap();
    assert_eq!(next(), "Before");
    for kind in ["One", "Two"] {
        let event = gundb_node::New { stream: "s".into(), kind: kind.into(), data: "{}".into(), ..Default::default() };
        edge.append_one(event).unwrap();
        assert_eq!(next(), kind);
    }
    child.kill().unwrap();
    child.wait().unwrap();
    reader.join().unwrap();
    // A second writer gets an error.
    assert_eq!(store.fails(&["append", "s", "Three"]).0, 6);
}

#[test]
fn latest_reading_wins_and_keys_accept_postgresql_timestamps() {
    let directory = tempdir().unwrap();
    let store = Store(directory.path());
    store.says(&["init", "--name", "weather"]);
    store.says(&["stream", "create", "readings"]);
    let columns = r#"{"temp": {"fold": "lww", "value": "temp", "by": "at"}, "since": {"fold": "min", "value": "at", "type": "timestamptz"}}"#;
    store.says(&["view", "create", "hours", "readings", columns, "--key", "hour::timestamptz"]);
    let reading = |temp: &str, at: &str| {
        format!(
            "{{\"type\": \"Read\", \"data\": {{\"hour\": \"2027-01-09 08:00+00\", \"temp\": \"{temp}\", \"at\": \"{at}\"}}}}\n"
        )
    };
    let readings = reading("late", "2027-01-09T08:05:06.1234567Z") + &reading("early", "2027-01-09T10:05+0200");
    assert!(store.given(&["append", "readings", "--lines", "-"], &readings).status.success());
    let row = "{\"hour\": \"2027-01-09T08:00:00Z\", \"temp\": \"late\", \"since\": \"2027-01-09T08:05:00Z\"}\n";
    for key in ["2027-01-09 08:00:00+00", "2027-01-09 09:00:00+01"] {
        assert_eq!(store.says(&["--json", "view", "show", "hours", "--key", key]), row);
    }
}

#[test]
fn creating_a_view_warns_of_a_type_that_its_closed_stream_lacks() {
    let directory = tempdir().unwrap();
    let store = Store(directory.path());
    store.says(&["init", "--name", "till"]);
    store.says(&["stream", "create", "bills", "--closed"]);
    store.says(&["event", "define", "bills", "Paid"]);
    let created =
        store.run(&["view", "create", "sums", "bills", r#"{"eur": {"fold": "sum", "value": {"Payed": "eur"}}}"#]);
    assert_eq!(
        String::from_utf8_lossy(&created.stderr),
        "gundb: warning: event type \"Payed\" is not defined in the closed stream \"bills\"\nhint: Its types are: Paid.\n"
    );
}

/// Would take many minutes if the time grew with the square of the columns.
#[test]
fn csv_may_have_many_columns() {
    let directory = tempdir().unwrap();
    let store = Store(directory.path());
    store.says(&["init", "--name", "till"]);
    store.says(&["stream", "create", "counts"]);
    let names: Vec<String> = (0..50_000).map(|column| format!("c{column}")).collect();
    let file = format!("{}\n{}\n", names.join(","), vec!["1"; names.len()].join(","));
    let appended = store.given(&["append", "counts", "Counted", "--csv", "-"], &file);
    assert!(appended.status.success(), "{appended:?}");
    assert!(store.says(&["read", "counts"]).contains("\"c49999\": 1"));
}

#[test]
fn append_warns_when_a_view_was_not_updated() {
    let directory = tempdir().unwrap();
    let store = Store(directory.path());
    store.says(&["init", "--name", "weather"]);
    store.says(&["stream", "create", "readings"]);
    let seen = r#"{"at": {"fold": "max", "value": "at", "type": "timestamptz"}}"#;
    store.says(&["view", "create", "seen", "readings", seen]);
    let append =
        |at: &str| store.run(&["append", "readings", "Read", "--key", "k", "--data", &format!(r#"{{"at": "{at}"}}"#)]);
    let warned = |output: &Output| {
        assert!(output.status.success());
        String::from_utf8_lossy(&output.stderr).into_owned()
    };
    assert_eq!(warned(&append("2027-01-09T08:05:06Z")), "");
    assert_eq!(
        warned(&append("2027-01-09T08:05:06")),
        "gundb: warning: event stored, but view \"seen\" was not updated: column \"at\", path at: \"2027-01-09T08:05:06\" is not a time with its offset, \
         as in 2026-11-23T00:41:07Z: the offset is missing\n"
    );
    let again = store.run(&["view", "create", "again", "readings", seen]);
    assert!(warned(&again).starts_with("gundb: warning: view \"again\" lacks 1 event, "), "{again:?}");
}

#[test]
fn append_warns_of_a_name_that_nearly_matches_a_view() {
    let directory = tempdir().unwrap();
    let store = Store(directory.path());
    store.says(&["init", "--name", "till"]);
    store.says(&["stream", "create", "moves"]);
    store.says(&["view", "create", "stock", "moves", r#"{"n": {"fold": "sum", "value": {"Sold": "-qty"}}}"#]);
    let warned = |kind: &str, data: &str| {
        let output = store.run(&["append", "moves", kind, "--key", "k", "--data", data]);
        assert!(output.status.success());
        String::from_utf8_lossy(&output.stderr).into_owned()
    };
    assert_eq!(warned("Sold", r#"{"qty": 1}"#) + &warned("Counted", r#"{"qyt": 1}"#), "");
    assert!(warned("Slod", "{}").contains(r#"type "Sold", but an event has the type "Slod""#));
    assert!(warned("Sold", r#"{"qyt": 1}"#).contains(r#""qty", but an event of type "Sold" has "qyt""#));
    store.says(&["event", "define", "moves", "Hold"]);
    assert_eq!(warned("Hold", "{}"), "");
}

#[cfg(target_os = "linux")]
#[test]
fn a_run_outlasts_the_logout_that_empties_dev_shm() {
    use std::os::unix::fs::MetadataExt;
    let Ok(runtime) = tempfile::tempdir_in("/dev/shm") else {
        println!("skipped: there is no /dev/shm here");
        return;
    };
    let directory = tempdir().unwrap();
    let store = Store(directory.path());
    let lane = || {
        let output = store.command(&["append", "stock", "Sold"]).env("RUNTIME_DIRECTORY", runtime.path()).output();
        let dot = String::from_utf8(output.unwrap().stdout).unwrap();
        dot.rsplit_once('/').unwrap().0.to_owned()
    };
    store.says(&["init", "--name", "boat"]);
    store.says(&["stream", "create", "stock"]);
    let first = lane();
    // Remove the tokens as systemd-logind does, but only that of this store.
    let file = std::fs::metadata(directory.path().join("gundb.redb")).unwrap();
    let words = format!("/dev/shm/gundb-{}", file.uid());
    for word in std::fs::read_dir(words).into_iter().flatten().map(Result::unwrap) {
        if word.file_name().to_string_lossy().ends_with(&format!("-{}-{}", file.dev(), file.ino())) {
            std::fs::remove_file(word.path()).unwrap();
        }
    }
    assert_eq!(lane(), first);
}

#[cfg(target_os = "linux")]
#[test]
fn new_directory_entries_are_synced_to_disk() {
    let root = tempdir().unwrap();
    let root = root.path().canonicalize().unwrap();
    // Returns the trace of the directories that a command syncs.
    let synced = |arguments: &[&str]| {
        let mut traced = Command::new("strace");
        traced.args(["-f", "-y", "-e", "trace=fsync", &program::path(), "--store"]);
        let output = traced.arg(root.join("ships/boat")).args(arguments).output().ok()?;
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        Some(String::from_utf8(output.stderr).unwrap())
    };
    let contains = |traced: &str, directory: &str| {
        let directory = root.join(directory);
        let directory = directory.to_str().unwrap().trim_end_matches('/');
        // A call that another thread interrupts ends with "<unfinished ...>".
        assert!(traced.contains(&format!("<{directory}>")), "{directory} is not synced: {traced}");
    };
    let Some(init) = synced(&["init", "--name", "boat"]) else {
        println!("skipped: strace is not installed");
        return;
    };
    ["", "ships", "ships/boat"].iter().for_each(|directory| contains(&init, directory));
    contains(&synced(&["peer", "add", "shore", "grpc://localhost"]).unwrap(), "ships/boat");
    let bundles = root.join("outbox/monday");
    let export = synced(&["bundle", "export", bundles.to_str().unwrap()]).unwrap();
    ["", "outbox", "outbox/monday"].iter().for_each(|directory| contains(&export, directory));
}

#[test]
fn a_time_without_an_offset_is_local() {
    let directory = tempdir().unwrap();
    let store = Store(directory.path());
    store.says(&["init", "--name", "boat"]);
    store.says(&["stream", "create", "s"]);
    store.says(&["append", "s", "A"]);
    let now = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH).unwrap().as_micros() as i64;
    let events_at = |micros: i64, offset: &str| {
        let time = gundb_core::timestamp::Micros::new(micros).unwrap().to_string().replace('Z', offset);
        let held = store.command(&["clock", "--at", &time]).env("TZ", "HERE-5").output().unwrap();
        assert!(held.status.success(), "{}", String::from_utf8_lossy(&held.stderr));
        held.stdout != b"{}\n"
    };
    // With TZ=HERE-5, local time is five hours ahead of UTC.
    const HOUR: i64 = 3_600_000_000;
    assert!(events_at(now + 5 * HOUR + HOUR / 60, "") && !events_at(now + 4 * HOUR, ""));
    assert!(events_at(now + HOUR + HOUR / 60, "+01:00") && !events_at(now, "+01:00"));
}

#[test]
fn creating_a_bundle_directory_reports_its_disk() {
    let directory = tempdir().unwrap();
    let store = directory.path().join("store");
    let store = Store(&store);
    store.says(&["init", "--name", "boat"]);
    let bundles = directory.path().join("stick/bundles");
    let export = ["bundle", "export", bundles.to_str().unwrap()];
    let first = String::from_utf8(store.run(&export).stderr).unwrap();
    assert!(first.contains("stick/bundles on the system's disk"), "{first}");
    assert!(first.contains("USB stick"), "{first}");
    assert_eq!(String::from_utf8(store.run(&export).stderr).unwrap(), "");
    // A directory on another disk than the system's.
    if Path::new("/dev/shm").is_dir() {
        let in_memory = tempfile::tempdir_in("/dev/shm").unwrap();
        let bundles = in_memory.path().join("bundles");
        let output = store.run(&["bundle", "export", bundles.to_str().unwrap()]);
        assert!(String::from_utf8_lossy(&output.stderr).contains("on the disk mounted at /dev/shm"));
    }
}

#[test]
fn imported_times_keep_their_offset_and_the_ids_of_earlier_releases() {
    let directory = tempdir().unwrap();
    let till = Store(directory.path());
    till.says(&["init", "--name", "till"]);
    till.says(&["stream", "create", "sales"]);
    // The first row as 0.4.0 has stored it, by its content and by its receipt.
    for id in ["acd21516-6be7-50d0-969e-e14c9e7e0b45", "66088da0-6a77-5fbb-8c9d-c905cb28047e"] {
        till.says(&["append", "sales", "Sold", "--id", id, "--data", r#"{"at": "2027-06-01T01:30:00Z"}"#]);
    }
    let rows = "receipt,at\nr1,2027-05-31T20:30:00-05:00\nr2,2027-05-31 21:00-05\n";
    let import = |ids, rows| till.given(&["append", "sales", "Sold", "--csv", "-", "--columns", "at:time", ids], rows);
    for ids in ["--id-by-content", "--id-columns=receipt"] {
        assert_eq!(import(ids, rows).stdout, b"1 event appended, 1 already stored\n");
        assert_eq!(import(ids, rows).stdout, b"0 events appended, 2 already stored\n");
    }
    assert_eq!(till.says(&["read", "sales"]).matches("2027-05-31T21:00:00-05:00").count(), 2);
    assert_eq!(import("--id-columns=receipt", "receipt,at\nr1,2027-05-31T20:31:00-05:00\n").status.code(), Some(5));
}
