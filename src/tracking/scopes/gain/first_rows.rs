//! The rows with which the scopes of a table begin. They are made of its events, which also have hidden rows, the
//! counters of other sites, and columns that the hub lacks.

use crate::catalog::RowEvent;
use crate::error::{Result, internal};
use crate::pg::scan::Visibility;
use crate::tracking::past::histories::with_histories;
use crate::tracking::scopes::appenders::Appenders;
use crate::tracking::scopes::children::Family;
use crate::tracking::scopes::gain::leftovers::Releases;
use crate::tracking::scopes::gain::placement::{has_scope, part_of, part_of_orphans};
use crate::tracking::scopes::gain::search::{SINCE, Search, first_id};
use crate::tracking::table::declarations::Gained;
use crate::tracking::table::{Part, Tracked};
use gundb_core::json::Object;
use gundb_core::tracked::{Carried, Carry, Cut, INSERTED, WAS};
use gundb_core::{Clock, Json, SiteId};
use uuid::Uuid;

/// Appends the rows that the covered events give. A restored hub names the scopes that it has got back, which have
/// their first rows already. Returns the keys of leftovers.
pub fn append(tracked: &Tracked, Gained { covered, at }: &Gained, returned: &[Part]) -> Result<Vec<String>> {
    let search = Search::among(returned.to_vec());
    let (family, mut appenders) = (Family::of(tracked)?, Appenders::new());
    let (releases, mut leftovers) = (family.as_ref().map(|it| Releases::of(tracked, it)).transpose()?, Vec::new());
    with_histories(&tracked.with_part(Part::Own), Visibility::Latest, |old| {
        let (id, site, further) = (Uuid::nil(), SiteId(Uuid::nil()), Clock::new());
        let cut = Cut { id, stream: old.stream.id, site, before: *at, covered: covered.clone(), further };
        old.each(None, |key, mut changes| {
            changes.retain(|change| cut.covers(&change.mark));
            let history = old.history(changes);
            let (data, carried) = match history.carry(&cut) {
                Carry::Nothing => return Ok(()),
                Carry::Row { data, meta, .. } => (data, Carried::read(&meta)),
                Carry::Straddled(_) => return Err(internal("the events of a row give no first row")),
            };
            let (part, id) = (part_of(tracked, family.as_ref(), key, data.entries())?, first_id(tracked, key));
            let is_leftover = match &releases {
                Some(releases) if has_scope(&part) => {
                    releases.leave_over(key, data.entries(), || history.standing())?
                }
                _ => false,
            };
            let part = if is_leftover { part_of_orphans(tracked)? } else { part };
            if returned.contains(&part.part) || search.part_with(tracked, id)?.is_some() {
                return Ok(());
            }
            leftovers.extend(is_leftover.then(|| key.to_owned()));
            let since = carried.as_ref().and_then(|it| it.inserts.first()).map(|first| first.hlc);
            let since = since.filter(|since| history.changes()[0].mark.hlc < *since).map(|since| since.to_string());
            let members = [(SINCE, since), (WAS, carried.and_then(|it| it.was).map(|key| part.with_prefix(key)))];
            let meta = members.into_iter().filter_map(|(name, text)| Some((name.to_owned(), Json::String(text?))));
            let [data, meta] = [data, Object::of(meta.collect())].map(|object| Json::Object(object).to_string());
            let key = part.with_prefix(key.to_owned());
            appenders.of(&part)?.push(RowEvent { kind: INSERTED, key, data, id: Some(id), meta: Some(meta) })
        })
    })?;
    appenders.flush().map(|()| leftovers)
}
