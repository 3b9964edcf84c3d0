//! `gundb peer expect`, and `--expect` of `gundb invite`

use std::time::Duration;

use gundb_core::report::EXPECTED_MS;

use crate::command::Context;
use crate::command::forget::parse_duration;
use crate::command::peers::file;
use crate::error::Result;
use crate::peers::invite;
use crate::site::Site;
use crate::site::postgres::Database;
use crate::store::Edge;

/// Parses the time within which a sign of life is expected.
pub(super) fn parse_interval(text: &str) -> std::result::Result<Duration, &'static str> {
    let is_valid = |within: &Duration| EXPECTED_MS.contains(&within.as_secs().saturating_mul(1_000));
    Some(parse_duration(text)?).filter(is_valid).ok_or("expected a time from 1 second to 100 years")
}

/// Sets the time within which a sign of life is expected of a site, or restores the default.
pub(super) fn expect(context: &Context, name: &str, within: Option<Duration>) -> Result<()> {
    if let Some(url) = context.url() {
        let database = Database::open(url)?;
        let done = database.expect_contact(name, within);
        return Box::new(database).close().and(done);
    }
    let invitations = || Edge::open_to_read(&context.store, context.options)?.invitations();
    invite::expect(&context.store, &file(context, None), invitations, name, within)
}
