//! `gundb stream retain`, `gundb stream retention` and `gundb stream accept-gap`

use std::time::Duration;

use gundb_core::StreamName;
use gundb_core::retention::{KEEP_MS, RetentionError};
use gundb_core::sync::filter::SYSTEM_STREAM;
use serde_json::json;

use crate::command::Context;
use crate::command::forget::parse_duration;
use crate::error::Result;
use crate::site::forgetting::time;
use crate::site::postgres::connection::Connection;
use crate::site::retention::{RetainedStream, Retention};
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
        if !open(context)?.set_retention(&new)? && keep.is_some() {
            context.note(&format!("stream \"{name}\" does not exist here; the retention applies once it does"));
        }
        let keep = keep.map(|keep| keep_text(keep.as_millis() as u64));
        let line = match (&keep, &new.kept_by) {
            (None, _) => format!("stream {name} drops no more events"),
            (Some(keep), Some(keeper)) => format!("stream {name} drops events after {keep}, once {keeper} has them"),
            (Some(keep), None) => format!("stream {name} drops events after {keep}; they may be gone for good"),
        };
        context.out.tell(json!({ "stream": name, "keep": keep, "kept_by": new.kept_by }), line)
    }
}

pub fn list(context: &mut Context) -> Result<()> {
    let streams = match context.url() {
        Some(url) => Connection::dial(url, None)?.retention()?,
        None => Edge::open_to_read(&context.store, context.options)?.retention()?,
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
    let before = time(open(context)?.accept_gap(name)?).unwrap_or_default();
    let line = format!("stream {name} does without the missing events from before {before}");
    context.out.tell(json!({ "stream": name, "before": before }), line)
}

fn open(context: &Context) -> Result<Box<dyn Retention>> {
    Ok(match context.url() {
        Some(url) => Box::new(Connection::dial(url, None)?),
        None => context.writable()?,
    })
}

/// Formats an age in its largest whole unit: `7d`.
fn keep_text(ms: u64) -> String {
    let units = [("d", 86_400_000), ("h", 3_600_000), ("min", 60_000), ("s", 1_000)];
    let (unit, length) = units.into_iter().find(|(_, length)| ms.is_multiple_of(*length)).unwrap_or(("ms", 1));
    format!("{}{unit}", ms / length)
}

fn parse_keep(text: &str) -> Result<Keep, String> {
    (text != "all").then(|| parse_duration(text)).transpose().map(Keep).map_err(|why| format!("{why}, or all"))
}

/// Parses an argument such as `readings=7d`.
pub(super) fn parse_stream_and_keep(text: &str) -> Result<(String, Duration), String> {
    let (stream, keep) = text.rsplit_once('=').ok_or("expected a stream and an age, such as readings=7d")?;
    let keep = parse_duration(keep)?;
    match stream.parse::<StreamName>() {
        _ if stream == SYSTEM_STREAM => Err(RetentionError::Definitions.to_string()),
        _ if !KEEP_MS.contains(&keep.as_secs().saturating_mul(1_000)) => Err(RetentionError::Keep.to_string()),
        name => name.map(|_| (stream.to_owned(), keep)).map_err(|why| why.to_string()),
    }
}
