//! `gundb stream retain`, `retention`, `approve-deletion`, `close-history` and `accept-gap`

use std::time::Duration;

use gundb_core::retention::{KEEP_MS, RetentionError, is_group, keep_text, short_keep_warning};
use gundb_core::stream_name::SYSTEM_STREAM;
use gundb_core::{StreamName, quantity};
use serde_json::json;

use crate::command::Context;
use crate::command::forget::parse_duration;
use crate::error::{Error, Kind, Result};
use crate::site::Task;
use crate::site::forgetting::time;
use crate::site::postgres::connection::{Connection, Value};
use crate::site::retention::{self, RetainedStream};
use crate::store::{Edge, NewRetention};

#[derive(Debug, clap::Args)]
pub struct Retain {
    /// Name of the stream, which need not have arrived yet
    name: String,
    /// Age from which on events are dropped: a number with s, min, h or d; or all, to drop no more
    #[arg(value_parser = parse_keep)]
    keep: Keep,
    /// Peer that must hold an event before it is dropped [default: all sites that hold the stream]
    #[arg(long, value_name = "PEER")]
    kept_by: Option<String>,
    /// Agree that the stream's views show only the events that are kept
    #[arg(long)]
    shrink_views: bool,
}

/// An age, or None for all events.
#[derive(Debug, Clone, Copy)]
struct Keep(Option<Duration>);

impl Retain {
    pub fn run(self, context: &mut Context) -> Result<()> {
        let Retain { name, keep: Keep(keep), kept_by, shrink_views } = self;
        let kept_by = keep.and(kept_by);
        let new = NewRetention { stream: name.clone(), keep, kept_by, keeper_is_peer: false, shrink_views };
        let has_stream: bool = context.run_task(Task::SetRetention { new: new.clone() })?;
        if !has_stream && keep.is_some() && !is_group(&name) {
            context.note(&format!("stream \"{name}\" does not exist here; the retention applies once it does"));
        }
        keep.into_iter().for_each(|keep| warn_of_short_keep(context, &name, keep));
        let keep = keep.map(|keep| keep_text(keep.as_millis() as u64));
        let line = match (&keep, &new.kept_by) {
            (None, _) => format!("stream {name} drops no more events"),
            (Some(keep), Some(keeper)) => format!("stream {name} drops events after {keep}, once {keeper} has them"),
            (Some(keep), None) => format!("stream {name} drops events after {keep}; they may be gone for good"),
        };
        context.out.tell(json!({ "stream": name, "keep": keep, "kept_by": new.kept_by }), line)
    }
}

#[derive(Debug, clap::Args)]
pub struct CloseHistory {
    /// Name of the table
    table: String,
    /// Age from which on changes are final: a number with s, min, h or d; or never, to close no more
    #[arg(value_parser = parse_after)]
    after: Keep,
}

impl CloseHistory {
    pub fn run(self, context: &mut Context) -> Result<()> {
        let CloseHistory { table, after: Keep(after) } = self;
        let Some(url) = context.url() else {
            let hint = "Give the URL of a PostgreSQL site that tracks the table with --store.";
            return Err(Error::new(Kind::Invalid, "an edge node cannot close the history of a table").hint(hint));
        };
        let after = after.map(|after| keep_text(after.as_millis() as u64));
        let statement = "SELECT gundb.close_history($1::regclass, $2::interval)::text";
        Connection::dial(url, None)?.rows(statement, &[Value::Text(&table), Value::Maybe(after.as_deref())])?;
        let line = match &after {
            Some(after) => format!("changes of table {table} are final after {after}"),
            None => format!("no more changes of table {table} become final"),
        };
        context.out.tell(json!({ "table": table, "after": after }), line)
    }
}

pub(super) fn warn_of_short_keep(context: &Context, stream: &str, keep: Duration) {
    short_keep_warning(stream, keep.as_millis() as u64).iter().for_each(|warning| context.warn(warning));
}

pub fn approve_deletion(context: &mut Context, name: &str) -> Result<()> {
    let events: u64 = context.run_task(Task::ApproveDeletion { stream: name.to_owned() })?;
    let line = format!("{} of stream {name} may go now", quantity(events, "old event"));
    context.out.tell(json!({ "stream": name, "events": events }), line)
}

pub fn list(context: &mut Context) -> Result<()> {
    let streams = match context.url() {
        Some(url) => retention::at_database(&Connection::dial(url, None)?)?,
        None => retention::at_edge(&Edge::open_to_read(&context.store, context.options)?)?,
    };
    let row = |RetainedStream { stream, keep_ms, kept_by, since_ms, held_up_by }| {
        [Some(stream), keep_ms.map(keep_text), kept_by, since_ms.and_then(time), held_up_by]
            .map(|text| json!(text))
            .to_vec()
    };
    let rows = Vec::from_iter(streams.into_iter().map(row));
    context.out.table(&["stream", "keep", "kept_by", "since", "held_up_by"], &rows)
}

pub fn accept_gap(context: &mut Context, name: &str) -> Result<()> {
    let before_ms: u64 = context.run_task(Task::AcceptGap { stream: name.to_owned() })?;
    let before = time(before_ms).unwrap_or_default();
    let line = format!("stream {name} does without the missing events from before {before}");
    context.out.tell(json!({ "stream": name, "before": before }), line)
}

fn parse_keep(text: &str) -> Result<Keep, String> {
    (text != "all").then(|| parse_duration(text)).transpose().map(Keep).map_err(|why| format!("{why}, or all"))
}

fn parse_after(text: &str) -> Result<Keep, String> {
    (text != "never").then(|| parse_duration(text)).transpose().map(Keep).map_err(|why| format!("{why}, or never"))
}

/// Parses an argument such as `readings=7d`.
pub(super) fn parse_stream_and_keep(text: &str) -> Result<(String, Duration), String> {
    let (stream, keep) = text.rsplit_once('=').ok_or("expected a stream and an age, such as readings=7d")?;
    let keep = parse_duration(keep)?;
    match stream.parse::<StreamName>() {
        _ if stream == SYSTEM_STREAM => Err(RetentionError::Definitions.to_string()),
        _ if !KEEP_MS.contains(&keep.as_secs().saturating_mul(1_000)) => Err(RetentionError::Keep.to_string()),
        _ if is_group(stream) => Ok((stream.to_owned(), keep)),
        name => name.map(|_| (stream.to_owned(), keep)).map_err(|why| why.to_string()),
    }
}
