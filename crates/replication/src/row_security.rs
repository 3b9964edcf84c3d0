//! Streams that a link would carry, but that row-level security on the peer's role stops.
//!
//! A hello excludes such streams like any others, so peers of every release leave them out. These exclusions come last
//! and follow a marker, by which a peer tells them from streams that are left out on purpose.

use gundb_core::StreamName;
use gundb_core::sync::filter::{Filter, FilterError};
use gundb_core::sync::message::Hello;

/// A pattern that changes nothing, since no stream has such a long name.
pub(crate) const MARKER: &str = "!(row-level security on the role of the peer stops the following streams)";
const _: () = assert!(MARKER.len() > StreamName::BYTES_MAX + 1);

/// Returns a filter without the streams to which row security applies.
pub fn restrict(filter: Filter, bound: &[String]) -> Result<Filter, FilterError> {
    let stopped: Vec<String> =
        bound.iter().filter(|name| filter.matches(name)).map(|name| format!("!{name}")).collect();
    if stopped.is_empty() {
        return Ok(filter);
    }
    Filter::parse(&filter.patterns().chain([MARKER]).chain(stopped.iter().map(String::as_str)).collect::<Vec<_>>())
}

/// Returns the patterns of a filter as they were before [`restrict`].
pub fn configured(filter: &Filter) -> impl Iterator<Item = &str> {
    filter.patterns().take_while(|pattern| *pattern != MARKER)
}

/// Returns the reason why the sites with these hellos cannot exchange everything, if row security stops a stream.
pub fn obstacle(mine: &Hello, theirs: &Hello) -> Option<String> {
    [(mine, theirs), (theirs, mine)].into_iter().find_map(|(site, other)| {
        let sent = stopped(&site.push).find(|stream| other.pull.matches(stream));
        let stream = sent.or_else(|| stopped(&site.pull).find(|stream| other.push.matches(stream)))?;
        Some(format!(
            "row-level security at site \"{}\" stops the exchange of stream \"{stream}\": give the connecting role \
             BYPASSRLS there, or leave the stream out of push and pull",
            site.name
        ))
    })
}

/// Returns the streams that [`restrict`] has taken out of a filter.
fn stopped(filter: &Filter) -> impl Iterator<Item = &str> {
    filter.patterns().skip_while(|pattern| *pattern != MARKER).skip(1).filter_map(|pattern| pattern.strip_prefix('!'))
}
