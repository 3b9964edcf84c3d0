//! Names of streams and sites, as users give and see them.

use crate::catalog;
use crate::error::{Error, Failure, Result, state};
use crate::state::stream;
use gundb_core::limits::is_name;
use pgrx::pg_sys::Oid;

/// Returns the table of a stream, or an error with a hint at the probable mistake.
pub fn table_of(name: &str) -> Result<Oid> {
    match stream::table_by_name(name)? {
        Some(table) => Ok(table),
        None => Err(undefined_stream(name)?),
    }
}

/// Returns the error for a missing stream, with a hint at the probable mistake.
pub fn undefined_stream(name: &str) -> Result<Failure> {
    if let Some(stream) = catalog::stream_of_view(name)? {
        return Ok(Error::new(state::UNDEFINED_STREAM, format!("\"{name}\" is a view, not a stream"))
            .detail(format!("Its rows come from the events of stream \"{stream}\"."))
            .hint(format!("Use the stream instead: {}.", catalog::quote_literal(&stream)))
            .into());
    }
    let known = catalog::streams()?;
    let shown: String = name.chars().take(100).collect();
    let error = Error::new(state::UNDEFINED_STREAM, format!("stream \"{shown}\" does not exist"));
    Ok(match gundb_core::suggest::similar(name, known.iter().map(|stream| stream.name.as_str())) {
        Some(similar) => error.hint(format!("Did you mean \"{similar}\"?")),
        None => error.hint("Create it with SELECT gundb.create_stream('name');"),
    }
    .into())
}

/// Returns a site's latest name, or the beginning of its id if it has none.
pub fn name_of_site(site: &gundb_core::SiteId) -> Result<String> {
    let given = catalog::site_name(site)?;
    Ok(given.unwrap_or_else(|| site.0.simple().to_string().chars().take(8).collect()))
}

/// Raises an error if the text cannot be a site's name.
pub fn check_site_name(name: &str) -> Result<()> {
    if !is_name(name) {
        return Err(Error::new(state::INVALID_NAME, format!("invalid site name \"{name}\""))
            .hint("A site's name has 1 to 63 bytes, contains no control characters and no /, and is not a uuid.")
            .into());
    }
    Ok(())
}
