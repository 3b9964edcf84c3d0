//! A client of the service for applications over HTTP. It checks every answer against the OpenAPI file.

use super::site::{Daemon, Site};
use gundb_core::schema::Schema;
use serde_json::{Value, json};
use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::sync::LazyLock;
use std::time::Duration;
use tempfile::TempDir;

static OPENAPI: LazyLock<Value> = LazyLock::new(|| serde_json::from_str(include_str!("../../openapi.json")).unwrap());

/// A daemon with the stream `stock`, its view `stock`, the stream `secrets`, and a client that may do everything.
pub struct Till {
    pub daemon: Daemon,
    pub site: Site,
    pub app: Client,
    pub root: TempDir,
}

impl Till {
    pub fn start() -> Till {
        let root = TempDir::new().unwrap();
        let site = Site::new(root.path(), "van", &["stock", "secrets"]);
        site.says(&["view", "create", "stock", "stock", r#"{"sold": {"fold": "sum", "value": {"Sold": "qty"}}}"#]);
        let token = site.says(&["grant", "add", "till", "--application", "--define"]).trim().to_owned();
        let daemon = site.start_with(&["--http", "127.0.0.1:0"]);
        Till { app: Client { address: daemon.http.clone().unwrap(), token }, daemon, site, root }
    }

    /// Stops the daemon, changes the store, and starts the daemon again.
    pub fn restart(self, change: impl FnOnce(&Site)) -> Till {
        self.daemon.stop();
        change(&self.site);
        let daemon = self.site.start_with(&["--http", "127.0.0.1:0"]);
        Till { app: Client { address: daemon.http.clone().unwrap(), token: self.app.token }, daemon, ..self }
    }

    /// Adds a grant with these options.
    pub fn client(&self, name: &str, options: &[&str]) -> Client {
        let token = self.site.says(&[&["grant", "add", name], options].concat()).trim().to_owned();
        Client { address: self.app.address.clone(), token }
    }
}

pub struct Client {
    pub address: String,
    pub token: String,
}

/// A response whose body is still to be read. Its headers are in lower case.
pub struct Response {
    pub status: u16,
    pub headers: String,
    body: BufReader<TcpStream>,
    /// The schema that the OpenAPI file has for the body.
    schema: Value,
}

impl Client {
    /// Connects, and writes the head of a request, such as `GET /v1/status`. Each of the headers ends with CRLF.
    pub fn begin(&self, request: &str, version: &str, headers: &str) -> TcpStream {
        let mut stream = TcpStream::connect(&self.address).unwrap();
        stream.set_read_timeout(Some(Duration::from_secs(30))).unwrap();
        let head = format!("{request} HTTP/{version}\r\nAuthorization: Bearer {}\r\n{headers}\r\n", self.token);
        stream.write_all(head.as_bytes()).unwrap();
        stream
    }

    /// Sends a request by HTTP/1.0, whose responses have no chunks.
    pub fn send(&self, request: &str, headers: &str, body: &str) -> Response {
        let mut stream = self.begin(request, "1.0", &format!("{headers}Content-Length: {}\r\n", body.len()));
        // The server may refuse a request without reading its body.
        let _ = stream.write_all(body.as_bytes());
        Response::read(request, stream)
    }

    /// Returns the answer to a request that must succeed.
    pub fn ok(&self, request: &str, body: Value) -> Value {
        let response = self.send(request, "", &text(&body));
        let (status, answer) = (response.status, response.json());
        assert_eq!(status, 200, "{request}: {answer}");
        answer
    }

    pub fn get(&self, path: &str) -> Value {
        self.ok(&format!("GET {path}"), Value::Null)
    }

    /// Checks that a request fails with a status and a code, such as `404 NOT_FOUND`. Returns the problem.
    pub fn fails(&self, request: &str, body: Value, expected: &str) -> Value {
        let response = self.send(request, "", &text(&body));
        let (status, problem) = (response.status, response.json());
        assert_eq!(format!("{status} {}", problem["code"].as_str().unwrap_or("")), expected, "{request}: {problem}");
        problem
    }

    pub fn watch(&self, request: &str, headers: &str, body: Value) -> Response {
        let response = self.send(request, &format!("Accept: text/event-stream\r\n{headers}"), &text(&body));
        assert!(response.status == 200 && response.headers.contains("text/event-stream"), "{}", response.headers);
        assert!(response.headers.contains("x-accel-buffering: no"), "nginx would hold the messages back");
        response
    }

    /// Appends an event to `stock`. Returns its id.
    pub fn sell(&self, key: &str, data: Value) -> Value {
        self.ok("POST /v1/streams/stock/events", json!({"type": "Sold", "key": key, "data": data}))["id"].clone()
    }
}

impl Response {
    pub fn read(request: &str, stream: TcpStream) -> Response {
        let (mut body, mut headers) = (BufReader::new(stream), String::new());
        while !headers.ends_with("\r\n\r\n") {
            assert!(body.read_line(&mut headers).unwrap() > 0, "{request}: {headers}");
        }
        let status = headers.split(' ').nth(1).unwrap().parse().unwrap();
        let schema = if status == 200 { schema_of(request) } else { problem() };
        Response { status, headers: headers.to_lowercase(), body, schema }
    }

    pub fn text(&mut self) -> String {
        let length = self.headers.lines().find_map(|line| line.strip_prefix("content-length: ")).unwrap();
        let mut text = String::new();
        self.body.by_ref().take(length.parse().unwrap()).read_to_string(&mut text).unwrap();
        text
    }

    pub fn json(mut self) -> Value {
        assert!(self.headers.contains("content-type: application/json"), "{}", self.headers);
        let text = self.text();
        checked(&self.schema, &text)
    }

    /// Returns the data of the next server-sent event, which is a problem if the event is named `error`.
    pub fn message(&mut self) -> Value {
        let (mut schema, mut id) = (self.schema.clone(), None);
        for line in self.body.by_ref().lines() {
            match line.unwrap().split_once(": ") {
                Some(("event", "error")) => schema = problem(),
                Some(("id", clock)) => id = Some(clock.to_owned()),
                Some(("data", data)) => {
                    let data = checked(&schema, data);
                    assert_eq!(id.as_deref(), data["clock"].as_str());
                    return data;
                }
                _ => {}
            }
        }
        panic!("the stream has ended without an error")
    }
}

/// Returns one property of each element of an array.
pub fn each(array: &Value, property: &str) -> Value {
    array.as_array().unwrap().iter().map(|element| element[property].clone()).collect()
}

fn text(body: &Value) -> String {
    if body.is_null() { String::new() } else { body.to_string() }
}

fn problem() -> Value {
    json!({"$ref": "#/components/schemas/Problem"})
}

fn schema_of(request: &str) -> Value {
    let (method, target) = request.split_once(' ').unwrap();
    let segments: Vec<&str> = target.split('?').next().unwrap().split('/').collect();
    let fits = |path: &str| {
        path.split('/').count() == segments.len()
            && path.split('/').zip(&segments).all(|(described, used)| described == *used || described.starts_with('{'))
    };
    let (_, item) = OPENAPI["paths"].as_object().unwrap().iter().find(|(path, _)| fits(path)).unwrap();
    item[method.to_lowercase()]["responses"]["200"]["content"]["application/json"]["schema"].clone()
}

fn checked(schema: &Value, text: &str) -> Value {
    let whole = json!({"allOf": [schema], "$defs": OPENAPI["components"]["schemas"]}).to_string();
    let schema = Schema::compile(&whole.replace("#/components/schemas/", "#/$defs/")).unwrap();
    let answer = serde_json::from_str(text).unwrap();
    schema.validate(&answer).unwrap_or_else(|why| panic!("the OpenAPI file does not allow {answer}: {why}"));
    answer
}
