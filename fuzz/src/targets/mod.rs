//! A target for every decoder and parser. Each panics if an input breaks a rule.

mod bundle;
mod channel;
mod clock;
mod code;
mod configuration;
mod courier;
mod crdt_bytes;
mod crdt_text;
mod damaged;
mod datum;
mod event;
mod grpc;
mod identity;
mod json;
mod parcel;
mod query;
mod request;
mod schema;
mod session;
mod signatures;
mod states;
mod url;
mod view;

/// A function that checks one input.
pub type Target = fn(&[u8]);

/// The targets, by the names of their files.
pub const TARGETS: &[(&str, Target)] = &[
    ("bundle", bundle::run),
    ("channel", channel::run),
    ("clock", clock::run),
    ("code", code::run),
    ("configuration", |bytes| configuration::run(text(bytes))),
    ("courier", courier::run),
    ("crdt_bytes", crdt_bytes::run),
    ("crdt_text", |bytes| crdt_text::run(text(bytes))),
    ("damaged", damaged::run),
    ("datum", |bytes| datum::run(text(bytes))),
    ("event", event::run),
    ("grpc", grpc::run),
    ("identity", identity::run),
    ("json", |bytes| json::run(text(bytes))),
    ("parcel", parcel::run),
    ("query", |bytes| query::run(text(bytes))),
    ("request", request::run),
    ("schema", |bytes| schema::run(text(bytes))),
    ("session", session::run),
    ("signatures", signatures::run),
    ("states", states::run),
    ("url", |bytes| url::run(text(bytes))),
    ("view", |bytes| view::run(text(bytes))),
];

/// Returns the longest prefix that is UTF-8.
fn text(bytes: &[u8]) -> &str {
    bytes.utf8_chunks().next().map_or("", |chunk| chunk.valid())
}
