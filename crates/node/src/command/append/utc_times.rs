//! Rows that a release up to 0.4.0 has imported. It gave them the same ids, but stored their times in UTC, so a site
//! would refuse them now as other events.

use gundb_core::timestamp::Micros;
use gundb_core::{Json, Limits};

use crate::error::Result;
use crate::site::SiteReader;
use crate::store::New;

/// Gives each event the data that is stored under its id, if that differs only by having its times in UTC.
pub fn adopt_stored(site: &dyn SiteReader, events: &mut [New]) -> Result<()> {
    let ids: Vec<_> = events.iter().filter_map(|event| event.id).collect();
    let Some(first) = events.first().filter(|_| !ids.is_empty()) else { return Ok(()) };
    let stored = match site.stored_data(&first.stream, &ids) {
        // A role may append without the right to read.
        Err(error) if error.concerns_a_part() => return Ok(()),
        stored => stored?,
    };
    for event in events {
        if let Some(data) = event.id.and_then(|id| stored.get(&id)).filter(|data| is_in_utc(data, &event.data)) {
            event.data.clone_from(data);
        }
    }
    Ok(())
}

fn is_in_utc(stored: &str, new: &str) -> bool {
    let parsed = [stored, new].map(|text| Json::parse(text, Limits::default()));
    let [Ok(Json::Object(stored)), Ok(Json::Object(new))] = parsed else { return false };
    let is_same = |(name, new): &(String, Json)| match (stored.get(name), new) {
        (Some(Json::String(stored)), Json::String(new)) if stored != new => {
            new.parse::<Micros>().is_ok_and(|at| at.to_string() == *stored)
        }
        (stored, new) => stored == Some(new),
    };
    stored.entries().len() == new.entries().len() && new.entries().iter().all(is_same)
}
