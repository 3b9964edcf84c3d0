//! Notices about event types that a view or consumer names, and that its closed stream does not accept.

use crate::catalog;
use crate::error::Result;
use crate::pg::boundary;
use gundb_core::view_warnings::undefined_types;

/// Tells the user of each named type that cannot be appended to a stream.
pub fn tell_undefined<'a>(stream: &str, named: impl IntoIterator<Item = &'a str>) -> Result<()> {
    let Some(defined) = catalog::types_if_closed(stream)? else { return Ok(()) };
    let notices = undefined_types(stream, named, &defined.iter().map(String::as_str).collect());
    notices.into_iter().try_for_each(|(message, hint)| boundary::notice_with_hint(message, hint))
}
