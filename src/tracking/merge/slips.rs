//! Records events of devices that a tracked table ignores, so that `gundb.health` shows them.
//!
//! An event can arrive before the row, column or table that its device had seen, as at a restored site. It then counts
//! as soon as that has come, so health judges each noted event again.

use crate::catalog;
use crate::error::Result;
use crate::pg::scan::{EventScan, Stored, Visibility};
use crate::state::stream::Stream;
use crate::tracking::past::histories::{Histories, change, with_histories};
use crate::tracking::table::declarations::own_sites;
use crate::tracking::table::{self, part};
use crate::view::{build, contexts};
use gundb_core::forget::NO_SALT;
use gundb_core::tracked::{Action, ignored_part};
use gundb_core::view_warnings::ignored::Ignored;
use gundb_core::{Epoch, Lane, SiteId};
use std::collections::{BTreeMap, BTreeSet};
use uuid::Uuid;

/// Checks the events after these seqs, of the sites that do not track the table.
pub fn note(histories: &Histories, lanes: &[(SiteId, Lane, u64)]) -> Result<()> {
    let (tracked, mut found) = (histories.tracked, BTreeMap::<_, BTreeSet<_>>::new());
    let mut epochs = BTreeMap::new();
    for &(site, lane, after) in lanes {
        if tracked.declarations.lineage.origin_of(&site).is_some() || own_sites()?.contains(&site) {
            continue;
        }
        histories.walk(EventScan::Lane { index: histories.stream.primary_key, site, lane, after }, |event| {
            if let Some(part) = slip(histories, event)? {
                found.entry(part).or_default().insert(event.id);
                epochs.insert(event.id, event.mark.epoch_id());
            }
            Ok(())
        })?;
    }
    for (part, ids) in found {
        let message = format!("table {} ignores {part}", catalog::quoted_table(tracked.table)?);
        let relation = if tracked.scoping().is_some() { histories.stream.table } else { tracked.table };
        // The note that stands for all further events cannot be judged again, so early events must not cause it.
        let is_early = |id: &Uuid| lacks_causes(histories.stream, &epochs[id]);
        catalog::note_ignored(relation, &[Ignored { message, ids, is_new: true }], is_early)?;
    }
    Ok(())
}

/// Returns true if the author of an epoch had events of a stream that this site lacks.
fn lacks_causes(stream: &Stream, epoch: &Epoch) -> Result<bool> {
    let Some(seen) = contexts::seen(epoch, stream.id)? else { return Ok(false) };
    Ok(!seen.difference(&build::clock_of(stream, Visibility::Latest)?).is_empty())
}

/// Returns true if a table takes all of a noted event of a stream by now.
pub fn is_taken(stream: &str, event: &Stored) -> Result<bool> {
    let Some(key) = event.key else { return Ok(false) };
    let Some(table) = table::of_stream(part::own_stream(stream, key)?)? else { return Ok(false) };
    let Some(tracked) = part::find(table, stream)? else { return Ok(false) };
    with_histories(&tracked, Visibility::Latest, |histories| Ok(slip(histories, event)?.is_none()))
}

/// Records events of a scope that are no table's.
pub fn note_strays(stream: &Stream, ids: BTreeSet<Uuid>) -> Result<()> {
    if ids.is_empty() {
        return Ok(());
    }
    let message = format!("{} ignores an event, since its key is not TABLE/KEY for a table of that group", stream.name);
    catalog::note_ignored(stream.table, &[Ignored { message, ids, is_new: true }], |_| Ok(false)).map(drop)
}

/// Forgotten events have lost their content, and gundb's own are no changes of rows.
pub fn is_of_row(event: &Stored) -> bool {
    event.salt != NO_SALT && !event.kind.starts_with("gundb.")
}

fn slip(histories: &Histories, event: &Stored) -> Result<Option<String>> {
    let tracked = histories.tracked;
    let own_key = event.key.and_then(|key| tracked.without_prefix(key));
    if !is_of_row(event) || own_key.is_none() && tracked.scoping().is_some() {
        return Ok(None);
    }
    let change = change(event);
    let key: Vec<_> = tracked.key.iter().map(|at| tracked.columns[*at].property.clone()).collect();
    let part = ignored_part(&change, own_key, &key, |name| tracked.declarations.knows(name));
    let Some(key) = event.key.filter(|_| part.is_none() && matches!(change.action, Action::Update(_) | Action::Delete))
    else {
        return Ok(part);
    };
    let is_first = histories.first_marks(key, 1)? == [event.mark];
    Ok((is_first && histories.changes(key)?.iter().all(|other| other.carried.is_none()))
        .then(|| "an event, since no row has its key".to_owned()))
}
