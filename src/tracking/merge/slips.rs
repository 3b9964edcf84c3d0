//! Records events of devices that a tracked table ignores, so that `gundb.health` shows them.

use crate::catalog;
use crate::error::Result;
use crate::pg::scan::{EventScan, Stored};
use crate::tracking::declarations::own_sites;
use crate::tracking::histories::{Histories, change};
use gundb_core::forget::NO_SALT;
use gundb_core::tracked::{Action, ignored_part};
use gundb_core::view::ignored::Ignored;
use gundb_core::{Lane, SiteId};
use std::collections::{BTreeMap, BTreeSet};

/// Checks the events after these seqs, of the sites that do not track the table.
pub fn note(histories: &Histories, lanes: &[(SiteId, Lane, u64)]) -> Result<()> {
    let (tracked, mut found) = (histories.tracked, BTreeMap::<_, BTreeSet<_>>::new());
    for &(site, lane, after) in lanes {
        if tracked.declarations.lineage.origin_of(&site).is_some() || own_sites()?.contains(&site) {
            continue;
        }
        histories.walk(EventScan::Lane { index: histories.stream.primary_key, site, lane, after }, |event| {
            if let Some(part) = slip(histories, event)? {
                found.entry(part).or_default().insert(event.id);
            }
            Ok(())
        })?;
    }
    for (part, ids) in found {
        let message = format!("table {} ignores {part}", catalog::quoted_table(tracked.table)?);
        catalog::note_ignored(tracked.table, &[Ignored { message, ids, is_new: true }], |_| Ok(false))?;
    }
    Ok(())
}

fn slip(histories: &Histories, event: &Stored) -> Result<Option<String>> {
    // Forgotten events have lost their content, and gundb's own are no changes of rows.
    if event.salt == NO_SALT || event.kind.starts_with("gundb.") {
        return Ok(None);
    }
    let (tracked, change) = (histories.tracked, change(event));
    let key: Vec<_> = tracked.key.iter().map(|at| tracked.columns[*at].property.clone()).collect();
    let part = ignored_part(&change, event.key, &key, |name| tracked.declarations.knows(name));
    let Some(key) = event.key.filter(|_| part.is_none() && matches!(change.action, Action::Update(_) | Action::Delete))
    else {
        return Ok(part);
    };
    let is_first = histories.first_marks(key, 1)? == [event.mark];
    Ok((is_first && histories.changes(key)?.iter().all(|other| other.carried.is_none()))
        .then(|| "an event, since no row has its key".to_owned()))
}
