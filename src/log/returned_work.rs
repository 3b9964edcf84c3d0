//! Names the consumers whose work may have come back without their position.
//!
//! A consumer's work and its position commit together. But a restore or a failover can lose both, and peers then return
//! only the events. Nothing says which consumer has caused an event, so each one is named that could have.

use crate::catalog::{self, EarlierConsumer, quote_literal};
use crate::error::Result;
use crate::log::heads;
use crate::pg::scan::Visibility;
use crate::pg::spi;
use gundb_core::Hlc;
use gundb_core::health::{Code, Problem};

/// Runs when own events have come back, of which the earliest has this stamp.
pub fn note(since: Hlc) -> Result<()> {
    let named = catalog::returned_work()?;
    for consumer in catalog::consumers_before(since)? {
        if named.iter().all(|(name, _)| *name != consumer.name) && (consumer.has_moved || has_unread(&consumer)?) {
            catalog::set_returned_work(&consumer.name, Some(since))?;
        }
    }
    Ok(())
}

fn has_unread(consumer: &EarlierConsumer) -> Result<bool> {
    let streams = catalog::current_streams()?;
    let table = consumer.stream.as_ref().and_then(|name| streams.iter().find(|table| table.name == *name));
    let held = spi::as_owner(|| heads::clock(table, Visibility::Latest))?;
    Ok(!held.difference(&consumer.position).is_empty())
}

/// Returns the problems of the check `consumers`.
pub fn problems() -> Result<Vec<Problem>> {
    let problem = |(name, since): (String, String)| {
        let message = format!(
            "Consumer \"{name}\" may do work twice: events that this site wrote from {since} on were lost and have come back, but its position has not."
        );
        let literal = quote_literal(&name);
        let seek =
            format!("SELECT gundb.seek_consumer(name, after => position) FROM gundb.consumer WHERE name = {literal};");
        Problem::warning(Code::ConsumerWorkReturned, message)
            .about(name)
            .advise("Stop it. Look for work since then that it has done twice, and revert one. Move it past the events whose work is back.")
            .command("Moving it ends this warning. If it can stay where it is, run", seek)
    };
    Ok(catalog::returned_work()?.into_iter().map(problem).collect())
}
