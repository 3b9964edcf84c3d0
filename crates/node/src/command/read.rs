//! `gundb read` and `gundb tail`

use std::collections::VecDeque;

use gundb_core::{Clock, Dot, Hlc, StreamId};
use serde_json::value::RawValue;
use serde_json::{Value, json};

use crate::command::time::parse_stamp;
use crate::command::{Context, parse_clock};
use crate::error::{Error, Result};
use crate::site::{Found, Page, ReadEvent, SiteReader};

/// Events per read.
pub(super) const PAGE_EVENTS: usize = 1_000;

#[derive(Debug, Default, clap::Args)]
pub struct Read {
    /// Stream to read
    stream: String,
    /// Show only events that this clock does not cover
    #[arg(long, value_parser = parse_clock, value_name = "CLOCK")]
    after: Option<Clock>,
    /// Skip the events that were appended before this time, such as "2026-11-23 00:41", or before now
    #[arg(long, value_parser = parse_since, value_name = "TIME", conflicts_with = "after")]
    since: Option<Hlc>,
    /// Show only events of this key
    #[arg(long)]
    key: Option<String>,
    /// Show only events of this type
    #[arg(long = "type", value_name = "TYPE")]
    kind: Option<String>,
    /// Maximum number of events
    #[arg(long, value_name = "N")]
    limit: Option<usize>,
    /// Wait for new events, also of other processes, and show them
    #[arg(short, long)]
    follow: bool,
}

#[derive(Debug, clap::Args)]
pub struct Tail {
    /// Stream to read
    stream: String,
    /// Number of past events to show
    #[arg(short = 'n', long, default_value_t = 10, value_name = "N")]
    lines: usize,
    /// Wait for new events, also of other processes, and show them
    #[arg(short, long)]
    follow: bool,
}

impl Read {
    pub fn run(self, context: &mut Context) -> Result<()> {
        let site = context.read()?;
        self.print(context, site.as_ref())
    }

    fn print(self, context: &mut Context, site: &dyn SiteReader) -> Result<()> {
        let mut left = self.limit.unwrap_or(usize::MAX);
        let after = match self.since {
            Some(stamp) => site.clock_before(&self.stream, stamp)?,
            None => self.after.unwrap_or_default(),
        };
        let mut page = Page { after, kind: self.kind, key: self.key };
        while left > 0 {
            let next = site.read(&self.stream, &page, PAGE_EVENTS, &mut |event| {
                if left == 0 {
                    return Ok(());
                }
                left -= 1;
                tell(context, site, &event)
            })?;
            page.after = next.after;
            if !next.more {
                if !self.follow || left == 0 {
                    break;
                }
                context.out.flush()?;
                site.await_news(&self.stream)?;
            }
        }
        Ok(())
    }
}

impl Tail {
    pub fn run(self, context: &mut Context) -> Result<()> {
        let site = context.read()?;
        let mut last = VecDeque::new();
        let mut page = Page { after: before_the_last(&site.clock()?, &self.stream, self.lines), ..Page::default() };
        read_all(site.as_ref(), &self.stream, &mut page, &mut |event| {
            last.push_back(event);
            if last.len() > self.lines {
                last.pop_front();
            }
            Ok(())
        })?;
        last.iter().try_for_each(|event| tell(context, site.as_ref(), event))?;
        if !self.follow {
            return Ok(());
        }
        let rest = Read { stream: self.stream, after: Some(page.after), follow: true, ..Read::default() };
        rest.print(context, site.as_ref())
    }
}

fn parse_since(text: &str) -> Result<Hlc, String> {
    if text == "now" { Ok(Hlc::MAX) } else { parse_stamp(text) }
}

/// Reads all events available now, and moves the page behind them.
fn read_all(site: &dyn SiteReader, stream: &str, page: &mut Page, found: Found<'_, ReadEvent>) -> Result<()> {
    loop {
        let next = site.read(stream, page, PAGE_EVENTS, found)?;
        page.after = next.after;
        if !next.more {
            return Ok(());
        }
    }
}

/// Returns a clock from which to read a stream's last events. Each of them is among the last `events` of its lane.
fn before_the_last(clock: &Clock, stream: &str, events: usize) -> Clock {
    let id = StreamId::of_name(stream);
    let before = clock.iter().filter(|dot| dot.stream == id);
    before.map(|dot| Dot { seq: dot.seq.saturating_sub(events as u64), ..dot }).collect()
}

/// Prints an event.
pub fn tell(context: &mut Context, site: &dyn SiteReader, event: &ReadEvent) -> Result<()> {
    if context.out.is_json() {
        return context.out.line(document(event)?);
    }
    let site = site.site_name(event.dot.site)?;
    let key = event.key.as_deref().unwrap_or("-");
    context.out.line(format!("{}  {site}  {}  {key}  {}", event.hlc.time_text(), event.kind, event.data))
}

/// Formats an event as JSON, with its documents unchanged to the byte.
pub fn document(event: &ReadEvent) -> Result<String> {
    #[derive(serde::Serialize)]
    struct Document<'a> {
        dot: String,
        id: String,
        hlc: String,
        #[serde(rename = "type")]
        kind: &'a str,
        key: Option<&'a str>,
        data: Box<RawValue>,
        meta: Box<RawValue>,
    }
    let raw = |text: &str| RawValue::from_string(text.to_owned()).map_err(Error::damaged);
    let document = Document {
        dot: event.dot.to_string(),
        id: event.id.to_string(),
        hlc: event.hlc.to_string(),
        kind: &event.kind,
        key: event.key.as_deref(),
        data: raw(&event.data)?,
        meta: raw(&event.meta)?,
    };
    serde_json::to_string(&document).map_err(Error::damaged)
}

/// Returns a clock as a JSON string.
pub fn clock_json(clock: &Clock) -> Value {
    json!(clock.to_string())
}
