//! Streams that a link would carry, but that the receiver has no table for: it has dropped them, or only a site that
//! it does not trust with definitions has declared them.
//!
//! A hello excludes such streams like any others. These exclusions follow a marker, by which a peer tells them from
//! streams that the link was configured to leave out.

use gundb_core::sync::filter::{Filter, FilterError};
use gundb_core::sync::message::Hello;
use gundb_core::{Clock, StreamId, StreamName};

use crate::row_security;

/// A pattern that changes nothing, since no stream has such a long name.
pub(crate) const MARKER: &str = "!(this site has not created the following streams, or has dropped them)";
const _: () = assert!(MARKER.len() > StreamName::BYTES_MAX + 1);

/// Returns a filter without the streams that this site has left.
pub fn restrict(filter: Filter, left: &[String]) -> Result<Filter, FilterError> {
    let excluded: Vec<String> =
        left.iter().filter(|name| filter.matches(name)).map(|name| format!("!{name}")).collect();
    if excluded.is_empty() {
        return Ok(filter);
    }
    Filter::parse(&filter.patterns().chain([MARKER]).chain(excluded.iter().map(String::as_str)).collect::<Vec<_>>())
}

/// Returns true if a peer is configured to take a stream, given the filter in its hello.
pub fn would_take(pull: &Filter, stream: &str) -> bool {
    let configured = row_security::configured(pull).take_while(|pattern| *pattern != MARKER);
    Filter::parse(&Vec::from_iter(configured)).ok().is_none_or(|filter| filter.matches(stream))
}

/// Returns the streams that this site would push, and that the peer has left. `holds` is called only if there are any;
/// streams of which it has nothing that the peer lacks are omitted.
pub fn unsent<E>(push: &Filter, theirs: &Hello, holds: impl FnOnce() -> Result<Clock, E>) -> Result<Vec<String>, E> {
    let patterns = theirs.pull.patterns().take_while(|pattern| *pattern != row_security::MARKER);
    let left =
        patterns.skip_while(|pattern| *pattern != MARKER).skip(1).filter_map(|pattern| pattern.strip_prefix('!'));
    let mut left: Vec<&str> = left.filter(|name| push.matches(name)).collect();
    if !left.is_empty() {
        let lacking = holds()?.difference(&theirs.clock);
        left.retain(|name| {
            let stream = StreamId::of_name(name);
            lacking.iter().any(|head| head.stream == stream)
        });
    }
    Ok(left.into_iter().map(str::to_owned).collect())
}

/// Returns the warning that the events of these streams stay here, if there are any.
pub fn warning(streams: &[String]) -> Option<String> {
    let first = streams.first()?;
    let names = streams.iter().map(|name| format!("\"{name}\"")).collect::<Vec<_>>().join(", ");
    let (noun, each) = if streams.len() == 1 { ("stream", "") } else { ("streams", ", and so on") };
    Some(format!(
        "the peer has no {noun} {names}, whose events stay here. To send them, run there: SELECT gundb.create_stream('{}'){each}",
        first.replace('\'', "''")
    ))
}
