//! The console as browsers use it: `gundb web` and `gundb run --web` as processes, and requests by HTTP.

use super::browser::{Browser, SORTED_VIEW, button};
use super::site::{Site, free_port, token, token_of, until};
use std::io::{BufRead, BufReader};
use std::process::{Child, Stdio};
use tempfile::TempDir;

/// Name that a page must show as text.
const MARKUP: &str = "<img src=x onerror=alert(1)>\"&";

/// `gundb web` over a new store. It is killed when it is dropped.
struct Console {
    _root: TempDir,
    site: Site,
    child: Child,
    browser: Browser,
    /// Path that logs in once.
    link: String,
}

impl Drop for Console {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

impl Console {
    /// Starts the console of a new store with this name.
    fn start(name: &str, prepare: impl FnOnce(&Site)) -> Console {
        let root = TempDir::new().unwrap();
        let site = Site { directory: root.path().join("store") };
        site.says(&["init", "--name", name]);
        prepare(&site);
        let mut web = site.command(&["web", "--listen", "127.0.0.1:0", "--web-host", "Console.example"]);
        let mut child = web.stdout(Stdio::piped()).stderr(Stdio::null()).spawn().unwrap();
        let mut link = String::new();
        BufReader::new(child.stdout.take().unwrap()).read_line(&mut link).unwrap();
        let (address, path) = link.trim().strip_prefix("http://").unwrap().split_once('/').unwrap();
        let (browser, link) = (Browser { address: address.to_owned() }, format!("/{path}"));
        Console { _root: root, site, child, browser, link }
    }

    fn log_in(&self) -> String {
        self.browser.cookie(&self.browser.send("GET", &self.link, &[], ""))
    }
}

#[test]
fn pages_show_peers_and_what_to_do() {
    let console = Console::start("boat", |site| {
        site.says(&["peer", "add", "shore", "grpc://127.0.0.1:9"]);
    });
    let cookie = console.log_in();
    let sites = console.browser.page("/", &cookie);
    for expected in ["boat", "No daemon is running", "gundb run", "shore", "Unknown"] {
        assert!(sites.contains(expected), "{expected} is missing: {sites}");
    }
    for path in ["/pending", "/waiting"] {
        assert!(console.browser.page(path, &cookie).contains("Nothing is pending"));
    }
    assert_eq!(console.browser.send("GET", "/nowhere", &[("Cookie", &cookie)], "").status, 404);
    // The store stays free for others to write.
    console.site.says(&["stream", "create", "moves"]);
}

#[test]
fn names_are_shown_as_text() {
    let console = Console::start(MARKUP, |site| {
        site.says(&["peer", "add", MARKUP, "grpc://127.0.0.1:9"]);
        site.says(&["peer", "add", "turned\u{202e}round", "grpc://127.0.0.1:9"]);
    });
    let cookie = console.log_in();
    for path in [
        "/",
        "/site",
        "/streams",
        "/tables",
        "/conflicts",
        "/consumers",
        "/forgetting",
        "/forget?key=%3Cimg%3E",
        "/devices",
        "/pending?kind=%3Cimg%3E&site=%ff&page=1000000000",
    ] {
        let page = console.browser.page(path, &cookie);
        assert!(!page.contains("<img") && page.contains("&lt;img src=x"), "{page}");
    }
    assert!(console.browser.page("/", &cookie).contains("<bdi>turned\u{202e}round</bdi>"));
}

#[test]
fn nobody_sees_the_site_without_a_login() {
    let console = Console::start("secret-site", |_| {});
    let refusals = [
        ("no login", console.browser.send("GET", "/", &[], ""), 303),
        ("the login page", console.browser.send("GET", "/login", &[], ""), 200),
        (
            "a wrong cookie",
            console.browser.send("GET", "/waiting", &[("Cookie", "gundb-1=0123456789abcdef0123")], ""),
            303,
        ),
        ("an unknown page", console.browser.send("GET", "/nowhere", &[], ""), 303),
        ("a wrong link", console.browser.send("GET", "/login/0123456789abcdef0123456789abcdef", &[], ""), 403),
        ("another host", console.browser.send("GET", "/login", &[("Host", "evil.example")], ""), 421),
        ("a change without a login", console.browser.send("POST", "/logout", &[], ""), 403),
        ("an unknown method", console.browser.send("PUT", "/login", &[], ""), 405),
    ];
    for (what, response, status) in refusals {
        assert_eq!(response.status, status, "{what}");
        assert!(!response.body.contains("secret-site"), "{what}: {}", response.body);
        for header in ["default-src 'none'", "cache-control: no-store", "x-content-type-options: nosniff"] {
            assert!(response.headers.contains(header), "{what}: {header} is missing in {}", response.headers);
        }
    }
}

#[test]
fn a_link_logs_in_once() {
    let console = Console::start("boat", |_| {});
    // A preview does not use it up.
    assert_eq!(console.browser.send("HEAD", &console.link, &[], "").status, 200);
    assert_eq!(console.browser.send("GET", &console.link, &[("Sec-Purpose", "prefetch")], "").status, 200);
    let cookie = console.log_in();
    let again = console.browser.send("GET", &console.link, &[], "");
    assert!(again.status == 403 && again.body.contains("gundb web"), "{}", again.body);
    assert_eq!(console.browser.send("GET", &console.link, &[("Cookie", &cookie)], "").status, 303);
    console.browser.page("/", &cookie);
}

#[test]
fn only_these_pages_can_send_forms() {
    let console = Console::start("boat", |_| {});
    let cookie = console.log_in();
    for foreign in [("Origin", "http://evil.example"), ("Sec-Fetch-Site", "cross-site"), ("Origin", "null")] {
        assert_eq!(
            console.browser.send("POST", "/logout", &[("Cookie", &cookie), foreign], "").status,
            403,
            "{foreign:?}"
        );
    }
    console.browser.page("/", &cookie);
    let own = format!("http://{}", console.browser.address);
    assert_eq!(console.browser.send("POST", "/logout", &[("Cookie", &cookie), ("Origin", &own)], "").status, 303);
    assert_eq!(console.browser.send("GET", "/", &[("Cookie", &cookie)], "").status, 303);
}

#[test]
fn configured_hosts_are_served() {
    let console = Console::start("boat", |_| {});
    let cookie = console.log_in();
    for host in ["console.example", "localhost:9000", "[::1]:7480"] {
        assert_eq!(console.browser.send("GET", "/", &[("Host", host), ("Cookie", &cookie)], "").status, 200, "{host}");
    }
    let refused = console.browser.send("GET", "/", &[("Host", "other.example"), ("Cookie", &cookie)], "");
    assert!(refused.status == 421 && refused.body.contains("--web-host"), "{}", refused.body);
}

#[test]
fn the_cookie_is_secure_behind_a_proxy_unless_that_has_no_tls() {
    let (proxied, scheme) = (("Host", "console.example"), |scheme| ("X-Forwarded-Proto", scheme));
    let cases: [(&[_], bool); 4] =
        [(&[], false), (&[proxied], true), (&[scheme("https")], true), (&[proxied, scheme("http")], false)];
    for (headers, is_secure) in cases {
        let console = Console::start("boat", |_| {});
        let response = console.browser.send("GET", &console.link, headers, "");
        assert_eq!(response.headers.contains("samesite=strict; secure"), is_secure, "{headers:?}");
    }
}

#[test]
fn pages_are_not_served_to_other_machines() {
    let root = TempDir::new().unwrap();
    let site = Site::new(root.path(), "boat", &[]);
    let (code, errors) = site.fails(&["web", "--listen", "0.0.0.0:0"]);
    assert!(code == 2 && errors.contains("ssh -L"), "{errors}");
}

#[test]
fn a_large_overview_fits_on_a_small_page() {
    let console = Console::start("hub", |site| {
        let peer =
            |at| format!("[[peer]]\nname = \"clinic-{at}\"\nurl = \"grpc://127.0.0.1:9\"\npaused = {}\n", at < 20);
        site.configure(&(0..300).map(peer).collect::<String>());
    });
    let cookie = console.log_in();
    let page = console.browser.page("/", &cookie);
    assert!(page.contains("1 to 25 of 300") && page.contains("20 sites are paused"), "{page}");
    let sent = ["/", "/style.css", "/live.js", "/icon.svg"].map(|path| console.browser.bytes_sent(path, &cookie));
    assert!(sent.iter().sum::<usize>() <= 20_000, "{sent:?}");
    let last = console.browser.page("/?page=12", &cookie);
    assert!(last.contains("276 to 300 of 300") && !last.contains(">Next<"), "{last}");
    let paused = console.browser.page("/?state=Paused&name=CLINIC-1", &cookie);
    assert_eq!(paused.matches("<tr>").count(), 1 + 11, "{paused}");
}

#[test]
fn daemon_serves_several_users_and_shows_the_lag() {
    let root = TempDir::new().unwrap();
    let (shore, boat) = (Site::new(root.path(), "shore", &["moves"]), Site::new(root.path(), "boat", &["moves"]));
    let (port, pages) = (free_port(), format!("127.0.0.1:{}", free_port()));
    let grant = |name: &str, rest: &str| {
        let path = token(root.path(), name);
        format!("[[grant]]\nname = \"{name}\"\ntoken_file = \"{}\"\n{rest}\n", path.display())
    };
    let listen = format!("[listen]\naddress = \"127.0.0.1:{port}\"\n");
    let peer = grant("boat", "accept = \"any\"");
    let ana = grant("ana", "console = \"look\"");
    shore.configure(&format!("{listen}{peer}{ana}"));
    let at_shore = shore.start_with(&["--web", &pages]);
    let browser = Browser { address: pages };
    assert!(browser.send("GET", "/login", &[], "").body.contains("password"));
    // A peer's token is not one of a person, and a person's is not one of a peer.
    for wrong in ["boat", "nobody"] {
        assert_eq!(browser.send("POST", "/login", &[], &format!("token={}", token_of(wrong))).status, 403, "{wrong}");
    }
    let stranger = [("Origin", "http://evil.example")];
    assert_eq!(browser.send("POST", "/login", &stranger, &format!("token={}", token_of("ana"))).status, 403);
    assert_eq!(browser.send("POST", "/login", &[], &"x".repeat(100_000)).status, 413);
    let cookie = browser.cookie(&browser.send("POST", "/login", &[], &format!("token={}", token_of("ana"))));
    let page = browser.page("/", &cookie);
    assert!(page.contains("ana") && page.contains("boat") && page.contains("Not connected yet"), "{page}");

    let url = |name: &str| format!("grpc://127.0.0.1:{port}?tokenfile={}", root.path().join(name).display());
    boat.says(&["peer", "add", "shore", &url("boat.token"), "--pull", "nothing"]);
    boat.append("moves", 30);
    boat.says(&["sync", "--once", "shore"]);
    assert!(!shore.says(&["peer", "list"]).contains("ana"));
    drop(at_shore);
    shore.append("moves", 1_234);
    let at_shore = shore.start_with(&["--web", &browser.address]);
    // The login does not survive the daemon.
    assert_eq!(browser.send("GET", "/", &[("Cookie", &cookie)], "").status, 303);
    let cookie = browser.cookie(&browser.send("POST", "/login", &[], &format!("token={}", token_of("ana"))));
    boat.says(&["sync", "--once", "shore"]);
    until("the lag is shown", || browser.page("/", &cookie).contains("up to 1,23"));

    // Who may only look has no buttons, and cannot make one up.
    assert!(browser.page("/", &cookie).contains("Some buttons are off"));
    for method in ["GET", "POST"] {
        assert_eq!(browser.send(method, "/action?do=revoke&site=boat", &[("Cookie", &cookie)], "").status, 403);
    }

    // Without the grant, the person is out.
    shore.configure(&format!("{listen}{peer}"));
    until("the person is out", || browser.send("GET", "/", &[("Cookie", &cookie)], "").status == 303);
    at_shore.stop();
}

fn write(site: &Site, data: &str) {
    site.says(&["append", "visits", "Seen", "--key", MARKUP, "--data", data]);
}

/// Starts the console of a store whose view has a conflict.
fn with_conflict() -> Console {
    Console::start("hub", |hub| {
        let root = TempDir::new().unwrap();
        let (clinic, bundles) = (Site::new(root.path(), "clinic", &["visits"]), root.path().join("bundles"));
        write(&clinic, r#"{"phone": "0170"}"#);
        clinic.says(&["bundle", "export", bundles.to_str().unwrap()]);
        hub.says(&["stream", "create", "visits"]);
        hub.says(&["view", "create", "patient", "visits", r#"{"phone": {"fold": "lww", "value": "phone"}}"#]);
        write(hub, r#"{"phone": "0151"}"#);
        let bundle = std::fs::read_dir(bundles).unwrap().next().unwrap().unwrap().path();
        hub.says(&["bundle", "import", bundle.to_str().unwrap()]);
    })
}

#[test]
fn a_conflict_is_settled_only_as_it_was_shown() {
    let console = with_conflict();
    let (browser, site, cookie) = (&console.browser, &console.site, console.log_in());
    assert!(site.says(&["view", "conflicts", "patient"]).contains("0170"));
    let take = button(&browser.page("/conflicts", &cookie), "Take this");
    let question = browser.page(&take, &cookie);
    assert!(question.contains("gundb append visits Seen") && !question.contains("<img"), "{question}");
    write(site, "{}");
    let again = browser.confirm(&take, &question, &cookie).body;
    assert!(again.contains("Nothing was written"), "{again}");
    assert!(browser.confirm(&take, &again, &cookie).body.contains("Done"));
    assert!(site.says(&["view", "show", "patient"]).contains("0170"));
    assert!(browser.page("/conflicts", &cookie).contains("No conflicts"));
    assert_eq!(browser.confirm(&take, &again, &cookie).status, 409);

    let events = browser.page("/events?stream=visits", &cookie);
    assert!(events.contains("4 events") && !events.contains("<img"), "{events}");
    assert!(browser.run(&button(&events, "Revert"), &cookie).body.contains("Done"));
    assert!(browser.page("/conflicts", &cookie).contains("1 conflict"));
}

#[test]
fn settling_tells_what_else_a_repeated_event_would_change() {
    let console = with_conflict();
    let (browser, site, cookie) = (&console.browser, &console.site, console.log_in());
    let take = button(&browser.page("/conflicts", &cookie), "Take this");
    for (columns, key, said) in [
        (r#"{"times": {"fold": "count"}}"#, "@key", "change times of other by 1"),
        (r#"{"seen": {"fold": "max", "value": "@hlc", "type": "text"}}"#, "@key", "change the view other"),
        (r#"{"phone": {"fold": "lww", "value": "phone"}}"#, "@meta.actor", "change the view other"),
        (r#"{"least": {"fold": "min", "value": "phone", "type": "text"}}"#, "@key", "gundb append"),
    ] {
        site.says(&["view", "create", "other", "visits", columns, "--key", key]);
        let question = browser.page(&take, &cookie);
        assert!(question.contains(said), "{columns}: {question}");
        site.says(&["view", "drop", "other"]);
    }
}

#[test]
fn older_pages_have_each_event_once() {
    let console = Console::start("hub", |hub| {
        hub.says(&["stream", "create", "moves"]);
        hub.append("moves", 65);
    });
    let cookie = console.log_in();
    let ids = console.browser.listed_events("stream=moves", &cookie);
    let read = console.site.says(&["--json", "read", "moves"]);
    let read = read.lines().rev().map(|line| serde_json::from_str::<serde_json::Value>(line).unwrap()["id"].clone());
    assert_eq!(ids.len(), 65);
    assert!(read.eq(ids));
    assert_eq!(console.browser.listed_events("stream=moves&key=k0&type=Measured", &cookie).len(), 10);
}

#[test]
fn bad_addresses_get_their_reasons() {
    let console = Console::start("hub", |hub| {
        hub.says(&["stream", "create", "visits"]);
        hub.says(&["view", "create", "seen", "visits", r#"{"times": {"fold": "count"}}"#, "--key", "n::bigint"]);
        hub.says(&["append", "visits", "Seen", "--data", r#"{"n": 1}"#]);
    });
    let cookie = console.log_in();
    for (path, status, said) in [
        ("/events", 400, "lacks the field"),
        ("/events?stream=gone", 404, "gone"),
        ("/events?stream=visits&site=paris", 400, "UUID"),
        ("/rows?table=%ff", 404, "no view"),
        ("/rows?table=seen&page=1000000000", 200, "key=1"),
        ("/row?table=seen&key=2", 404, "never had a row"),
        ("/row?table=seen&key=one", 400, "Invalid key"),
        ("/row?table=seen&key=1&at=yesterday", 200, "change 1 of 1"),
        ("/events?stream=visits&before=1", 400, "names no event"),
        ("/event?stream=visits&id=1", 400, "not a UUID"),
        ("/site?name=gone", 404, "not listed"),
        ("/order?id=00000000-0000-0000-0000-000000000007", 404, "no order"),
        ("/invite?replaces=gone", 404, "not admitted"),
        ("/forget?key=1&stream%3Agone=on", 404, "does not exist"),
        ("/action?do=forget&key=1", 400, "one stream at a time"),
        ("/action?do=expect&site=a&seconds=0", 400, "number of seconds"),
        ("/action?do=withdraw-code&name=a", 409, "code is open"),
        ("/action?do=rewrite-rows&table=seen", 409, "difference is known"),
        ("/action?do=drop", 400, "names no action"),
        ("/action?do=try&peer=shore", 409, "No daemon"),
        ("/action?do=invite&name=a&address=&push=&pull=&days=-1", 400, "number of days"),
    ] {
        let response = console.browser.send("GET", path, &[("Cookie", &cookie)], "");
        assert!(
            response.status == status && response.body.contains(said),
            "{path}: {} {}",
            response.status,
            response.body
        );
    }
    let dropped = console.browser.run("/action?do=pause&peer=gone", &cookie);
    assert!(dropped.status == 400 && dropped.body.contains("gone"), "{}", dropped.body);
}

#[test]
fn page_of_a_view_shows_its_definition_and_sorts_its_rows() {
    let console = Console::start("boat", |site| SORTED_VIEW.iter().for_each(|command| drop(site.says(command))));
    console.browser.check_sorted_view(&console.log_in());
}

#[test]
fn page_of_a_view_warns_of_ignored_events() {
    let console = Console::start("boat", |site| {
        site.says(&["stream", "create", "sales"]);
        site.says(&["view", "create", "sold", "sales", r#"{"n": {"fold": "sum", "value": {"Sold": "n"}}}"#]);
        site.says(&["append", "sales", "sold", "--key", "a", "--data", r#"{"n": 1}"#]);
    });
    let page = console.browser.page("/rows?table=sold", &console.log_in());
    assert!(page.contains("Events are ignored") && page.contains("at this site only"), "{page}");
}
