//! A client of the console, by HTTP.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::time::Duration;

const SOLD: &str = "SELECT key, type, sum((data->>'n')::int) AS n FROM sales GROUP BY 1, 2";
/// Commands that make a view with two key columns, a NULL, and an event that is left out.
pub const SORTED_VIEW: [&[&str]; 6] = [
    &["stream", "create", "sales"],
    &["view", "define", "sold", SOLD, "--version", "2"],
    &["append", "sales", "Sold", "--key", "a"],
    &["append", "sales", "Sold", "--key", "B", "--data", r#"{"n": 10}"#],
    &["append", "sales", "Sold", "--key", "c", "--data", r#"{"n": 9}"#],
    &["append", "sales", "Sold", "--key", "c", "--data", r#"{"n": "many"}"#],
];

/// A client of the pages at this host and port.
pub struct Browser {
    pub address: String,
}

/// A response, with its headers in lower case.
pub struct Response {
    pub status: u16,
    pub headers: String,
    pub body: String,
}

impl Browser {
    fn exchange(&self, method: &str, path: &str, headers: &[(&str, &str)], form: &str) -> Vec<u8> {
        let host = headers.iter().find(|(name, _)| *name == "Host").map_or(self.address.as_str(), |(_, host)| host);
        let others = headers.iter().filter(|(name, _)| *name != "Host");
        let others: String = others.map(|(name, value)| format!("{name}: {value}\r\n")).collect();
        let length = form.len();
        let mut stream = TcpStream::connect(&self.address).unwrap();
        stream.set_read_timeout(Some(Duration::from_secs(20))).unwrap();
        let head = format!("{method} {path} HTTP/1.1\r\nHost: {host}\r\n{others}Content-Length: {length}\r\n");
        write!(stream, "{head}Connection: close\r\n\r\n{form}").unwrap();
        let mut response = Vec::new();
        stream.read_to_end(&mut response).unwrap();
        response
    }

    /// Returns the size of a response to a browser that can decompress it.
    #[allow(dead_code, reason = "two test programs share this file")]
    pub fn bytes_sent(&self, path: &str, cookie: &str) -> usize {
        self.exchange("GET", path, &[("Cookie", cookie), ("Accept-Encoding", "gzip")], "").len()
    }

    /// Returns the ids of the events on a page of events and on all older ones.
    pub fn listed_events(&self, query: &str, cookie: &str) -> Vec<String> {
        let page = self.page(&format!("/events?{query}"), cookie);
        let mut ids: Vec<String> =
            page.split("<th scope").skip(1).map(|row| row.split_once("id=").unwrap().1[..36].to_owned()).collect();
        if page.contains(">Older<") {
            ids.extend(self.listed_events(&button(&page, "Older")[1..], cookie));
        }
        ids
    }

    /// Checks the page of the view `sold` at a site that has run [`SORTED_VIEW`].
    pub fn check_sorted_view(&self, cookie: &str) {
        let mut page = self.page("/rows?table=sold", cookie);
        for expected in ["GROUP BY 1, 2</pre>", "Version 2, shared", "leaves out 1 event", "<bdi>type</bdi></a>"] {
            assert!(page.contains(expected), "{expected} is missing: {page}");
        }
        assert!(self.page(&button(&page, "See why"), cookie).contains("many"));
        for (column, expected) in [("key", "caB"), ("n", "cBa"), ("n", "aBc"), ("key", "Bac")] {
            page = self.page(&button(&page, &format!("<bdi>{column}</bdi>")), cookie);
            assert_eq!(page.split("&amp;key=").skip(1).map(|rest| &rest[..1]).collect::<String>(), expected);
        }
        self.page(&button(&page, "<bdi>B</bdi>"), cookie);
        assert_eq!(self.send("GET", "/rows?table=sold&sort=none", &[("Cookie", cookie)], "").status, 400);
    }

    pub fn send(&self, method: &str, path: &str, headers: &[(&str, &str)], form: &str) -> Response {
        let response = String::from_utf8(self.exchange(method, path, headers, form)).unwrap();
        let (headers, body) = response.split_once("\r\n\r\n").unwrap();
        let status = headers.split(' ').nth(1).unwrap().parse().unwrap();
        Response { status, headers: headers.to_lowercase(), body: body.to_owned() }
    }

    /// Returns the cookie of a successful login.
    pub fn cookie(&self, response: &Response) -> String {
        assert_eq!(response.status, 200, "{}", response.body);
        let cookie = response.headers.lines().find_map(|line| line.strip_prefix("set-cookie: ")).unwrap();
        assert!(cookie.contains("httponly") && cookie.contains("samesite=strict"), "{cookie}");
        let port = self.address.rsplit(':').next().unwrap();
        assert!(cookie.starts_with(&format!("gundb-{port}=")), "{cookie}");
        cookie.split(';').next().unwrap().to_owned()
    }

    pub fn page(&self, path: &str, cookie: &str) -> String {
        let response = self.send("GET", path, &[("Cookie", cookie)], "");
        assert_eq!(response.status, 200, "{path}: {}", response.body);
        response.body
    }

    /// Sends the form of the page that has shown an action's statement.
    pub fn confirm(&self, action: &str, page: &str, cookie: &str) -> Response {
        let seen = page.split("name=\"seen\" value=\"").nth(1).and_then(|rest| rest.split('"').next());
        self.send("POST", action, &[("Cookie", cookie)], &format!("seen={}", seen.unwrap_or_else(|| panic!("{page}"))))
    }

    /// Opens an action, and confirms it.
    pub fn run(&self, action: &str, cookie: &str) -> Response {
        self.confirm(action, &self.page(action, cookie), cookie)
    }
}

/// Returns the address of the first button with a label.
pub fn button(page: &str, label: &str) -> String {
    let (before, _) = page.split_once(&format!("\">{label}</a>")).unwrap_or_else(|| panic!("no {label} in {page}"));
    before.rsplit('"').next().unwrap().replace("&amp;", "&")
}
