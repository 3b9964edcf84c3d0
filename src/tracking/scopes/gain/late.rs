//! Copies the *late* events of an old stream into scopes: those that the first rows do not stand for.
//!
//! Must hold: a copy has the id of its original, so it counts once, however many sites make it. All sites choose the
//! same scope: that in which the row began, wherever it has moved since. Other sites copy what they can, so that their
//! own writes stay visible; the hub copies or lists everything.
//!
//! Unsafe: memory contexts.

use crate::catalog::{self, RowEvent, Values};
use crate::error::{Failure, Result, internal, state};
use crate::pg::scan::{EventScan, Visibility};
use crate::tracking::capture::appender::Appender;
use crate::tracking::past::forget::key_of;
use crate::tracking::past::histories::{Histories, History, with_histories};
use crate::tracking::scopes::children::Family;
use crate::tracking::scopes::gain::leftovers;
use crate::tracking::scopes::gain::placement::{self, has_scope, if_valid, is_held};
use crate::tracking::scopes::gain::search::{Parent, Search, content, first_id, inserts};
use crate::tracking::scopes::streams;
use crate::tracking::table::conversion::unless_refused;
use crate::tracking::table::declarations::own_sites;
use crate::tracking::table::event_text::text_for;
use crate::tracking::table::{Part, Tracked};
use crate::view::build::clock_of;
use crate::view::contexts;
use crate::view::online_build::with_stream;
use gundb_core::fold::revert_id;
use gundb_core::forget::Record;
use gundb_core::json::Object;
use gundb_core::tracked::{AUTHOR, Action, BECAME, Change, LATE, SEEN, WAS, Write};
use gundb_core::view::ignored::Ignored;
use gundb_core::{Clock, Dot, Hlc, Json, StreamId};
use pgrx::PgMemoryContexts;
use std::collections::{BTreeMap, BTreeSet};

/// Keys that have got copies, by the streams of their scopes.
pub type Copied = BTreeMap<String, BTreeSet<String>>;

/// Returns the clock of a table's own stream.
pub fn held(tracked: &Tracked) -> Result<Clock> {
    with_stream(tracked.stream_table()?, |_, stream| clock_of(stream, Visibility::Latest))
}

/// Returns the last event that is done, for each lane of the old stream that has later ones.
pub fn open_lanes(tracked: &Tracked) -> Result<Vec<Dot>> {
    let Some(copied) = catalog::copied_events(&tracked.stream)? else { return Ok(Vec::new()) };
    let last = |head: Dot| Dot { seq: copied.get(head.site, head.stream, head.lane), ..head };
    Ok(held(tracked)?.difference(&copied).iter().map(last).collect())
}

/// Copies the late events that are new, as the table's owner. Those of a parent must be copied first.
pub fn copy(tracked: &Tracked) -> Result<Copied> {
    let (until, lanes) = (held(tracked)?, open_lanes(tracked)?);
    let Some(gained) = tracked.declarations.gained().filter(|_| !lanes.is_empty()) else { return Ok(Copied::new()) };
    let done = catalog::copied_events(&tracked.stream)?.unwrap_or_default();
    with_histories(&tracked.with_part(Part::Own), Visibility::Latest, |old| {
        let mut keys = BTreeSet::new();
        for Dot { site, lane, seq: after, .. } in lanes {
            old.walk(EventScan::Lane { index: old.stream.primary_key, site, lane, after }, |event| {
                keys.extend(event.key.map(str::to_owned));
                Ok(())
            })?;
        }
        let (family, is_hub) = (Family::of(tracked)?, streams::is_hub(tracked)?);
        let mut search = Search::among(tracked.parts()?.into_iter().map(|part| part.part).collect());
        let (orders, covered, copied) = (catalog::order_records(None)?, &gained.covered, Copied::new());
        family.iter().map(|it| &*it.parent).chain([tracked]).try_for_each(|one| search.add_orders(one, &orders))?;
        let mut copier = Copier { tracked, old, covered, done: &done, family, is_hub, search, orders, copied };
        let (mut is_done, mut memory) = (true, PgMemoryContexts::new("gundb late events"));
        for key in keys {
            // SAFETY: nothing that is allocated for a key is used after it.
            unsafe {
                is_done &= memory.switch_to(|_| copier.copy_key(&key))?;
                memory.reset();
            }
        }
        if is_done {
            catalog::set_copied_events(&tracked.stream, &done.join(&until))?;
        }
        Ok(copier.copied)
    })
}

/// The fate of a late event.
enum Target {
    Part(Tracked),
    /// The event needs no copy, or is looked at again when its insert arrives.
    Nowhere,
    /// Its parent may still be on its way.
    Unknown,
    Ignored(&'static str),
}

struct Copier<'a> {
    tracked: &'a Tracked,
    old: &'a Histories<'a>,
    covered: &'a Clock,
    done: &'a Clock,
    family: Option<Family<'a>>,
    is_hub: bool,
    search: Search,
    orders: Vec<Record>,
    copied: Copied,
}

impl Copier<'_> {
    fn is_in(&self, clock: &Clock, change: &Change) -> bool {
        clock.covers(&change.mark.dot(self.old.stream.id))
    }

    /// Returns false if the key must be tried again.
    fn copy_key(&mut self, key: &str) -> Result<bool> {
        let history = self.old.of(key)?;
        // Clashes are settled anew, since their events name rows of any scope.
        for change in history.changes().iter().filter(|change| change.clash.is_none()) {
            let insert = inserts(&history).rfind(|insert| change.has_seen(insert, &self.old.contexts));
            if insert.into_iter().chain([change]).all(|one| self.is_in(self.done, one)) {
                continue;
            }
            match self.target(key, &history, change, insert)? {
                Target::Part(part) => self.append(&part, key, &history, change)?,
                Target::Ignored(what) => self.list(change, what)?,
                Target::Unknown => return Ok(!self.is_hub),
                Target::Nowhere => {}
            }
        }
        Ok(true)
    }

    fn target(&mut self, key: &str, history: &History, change: &Change, insert: Option<&Change>) -> Result<Target> {
        let tracked = self.tracked;
        let is_covered = |one| self.search.original(self.old, one).map(|original| original.is_covered);
        let needs_insert = !matches!(change.action, Action::Insert(_));
        if is_covered(change)? && insert.filter(|_| needs_insert).map_or(Ok(true), is_covered)? {
            return Ok(Target::Nowhere);
        }
        Ok(match (&change.action, insert) {
            (Action::Insert(write), _) => unless_refused(|| if_valid(self.target_of_values(key, change, write)))?
                .flatten()
                .unwrap_or(Target::Ignored("a late insert, since its key or scope is invalid")),
            (Action::Revert, _) => match history.changes().iter().find(|other| revert_id(&other.id) == change.id) {
                Some(of) if is_covered(of)? || self.search.original_id(of.id) != of.id => {
                    Target::Ignored("a late revert of an earlier event")
                }
                Some(of) => self.search.part_with(tracked, of.id)?.map_or(Target::Nowhere, Target::Part),
                None => Target::Nowhere,
            },
            (Action::Invalid(_) | Action::Yield(_), _) => Target::Ignored("a late event that is no change of a row"),
            (_, None) if has_seen_more(change, tracked)? => Target::Nowhere,
            (_, None) => Target::Ignored("a late event, since its row is forgotten or its author had none"),
            (action, Some(insert)) => match self.search.part_of_insert(self.old, key, insert)? {
                Some(part) if self.is_replaced(&part, key, history, change)? => {
                    Target::Ignored("a late change, since another row has its key now")
                }
                Some(part) => Target::Part(part),
                None if *action == Action::Delete && !self.is_alive(key)? => Target::Nowhere,
                None => Target::Ignored("a late change, since its row was deleted or its history is closed"),
            },
        })
    }

    /// Returns true if an event has no copy yet, and its key was deleted and inserted anew unknown to its author.
    fn is_replaced(&self, part: &Tracked, key: &str, old: &History, change: &Change) -> Result<bool> {
        with_histories(part, Visibility::Latest, |scope| {
            let history = scope.of(&part.with_prefix(key.to_owned()))?;
            let mut later = history.changes().iter().skip_while(|other| other.action != Action::Delete);
            Ok(!history.holds(&self.search.original_id(change.id))
                && later.any(|other| matches!(other.action, Action::Insert(_)) && !self.had_seen(old, change, other)))
        })
    }

    /// Returns true if the author of a late event had seen the original of an event in a scope.
    fn had_seen(&self, old: &History, change: &Change, copy: &Change) -> bool {
        let mut originals = old.changes().iter().filter(|other| self.search.original_id(other.id) == copy.id);
        originals.any(|original| change.has_seen(original, &self.old.contexts))
    }

    /// Returns true if a late update would move a row out of its part.
    fn is_move(&mut self, part: &Tracked, key: &str, change: &Change) -> Result<bool> {
        let Action::Update(write) = &change.action else { return Ok(false) };
        let mut deciding = self.family.iter().flat_map(Family::referring).chain(part.scope_column());
        if !deciding.any(|column| write.values.iter().any(|(name, _)| *name == column.property)) {
            return Ok(false);
        }
        drop(deciding);
        let target = unless_refused(|| if_valid(self.target_of_values(key, change, write)))?.flatten();
        Ok(!matches!(target, Some(Target::Part(other)) if other.part == part.part))
    }

    fn is_alive(&self, key: &str) -> Result<bool> {
        let key = self.tracked.with_prefix(key.to_owned());
        self.tracked.parts()?.iter().try_fold(false, |is_alive, part| {
            Ok(is_alive || with_histories(part, Visibility::Latest, |scope| Ok(scope.of(&key)?.row().is_some()))?)
        })
    }

    fn target_of_values(&mut self, key: &str, change: &Change, Write { values, .. }: &Write) -> Result<Target> {
        let tracked = self.tracked;
        let by_table = || placement::part_of(tracked, self.family.as_ref(), key, values);
        let Some(family @ Family { parent, .. }) = &self.family else { return by_table().map(Target::Part) };
        let Some(texts) = placement::texts_of(tracked, family.referring(), key, values)? else {
            return by_table().map(Target::Part);
        };
        let referred = Values::from_iter(family.referred().map(|to| to.place).zip(texts.iter().cloned()));
        let own = parent.with_part(Part::Own);
        let (mut meant, mut is_gone) = (None, false);
        if family.is_by_key() {
            meant = Some(key_of(&own, &referred)?);
        } else if let Some(holder) = family.key_of_parent(&texts)? {
            let key = key_of(&own, &holder)?;
            is_gone = !leftovers::is_meant(change, family, &by_table()?.part, &key, &texts)?;
            meant = (!is_gone).then_some(key);
        }
        if let Some(key) = meant {
            let find = |old: &Histories| self.search.parent_of(change, old, &key, &self.orders);
            match with_histories(&own, Visibility::Latest, find)? {
                Parent::In(part) => return Ok(Target::Part(tracked.with_part(part))),
                Parent::Gone => is_gone = true,
                // Only the hub is sure to hear of a delete.
                Parent::Elsewhere => is_gone = !self.is_hub,
                // The key may have got its first row in a scope, long after the child was written.
                Parent::Unknown => is_gone = !leftovers::is_meant(change, family, &by_table()?.part, &key, &texts)?,
            }
        }
        if matches!(change.action, Action::Insert(_)) && self.search.part_with(tracked, change.id)?.is_some() {
            return Ok(Target::Nowhere);
        }
        // The table may show another scope's row under the key of a parent that is gone.
        let part = if is_gone { placement::part_of_orphans(tracked)? } else { by_table()? };
        let waits =
            !has_scope(&part) && (!self.is_hub || !open_lanes(parent)?.is_empty() || has_seen_more(change, parent)?);
        Ok(if waits { Target::Unknown } else { Target::Part(part) })
    }

    fn list(&self, change: &Change, what: &str) -> Result<()> {
        let message =
            format!("table {} has gained scopes, and ignores {what}", catalog::quoted_table(self.tracked.table)?);
        let found = self.is_hub.then(|| Ignored { message, ids: [change.id].into(), is_new: true });
        catalog::note_ignored(self.tracked.table, found.as_slice(), |_| Ok(false))
    }

    fn append(&mut self, part: &Tracked, old_key: &str, history: &History, change: &Change) -> Result<()> {
        if !self.copied.contains_key(part.stream_name()) {
            let is_wanted = self.is_hub || is_held(part)? || own_sites()?.contains(&change.mark.site);
            if !is_wanted || !streams::may_write(part)? {
                return Ok(());
            }
            streams::before_write(part)?;
            self.search.add_scope(&part.part);
            self.copied.insert(part.stream_name().to_owned(), BTreeSet::new());
        }
        if self.is_move(part, old_key, change)? {
            self.list(change, "a late change of a row's scope")?;
        }
        let (key, id) = (part.with_prefix(old_key.to_owned()), self.search.original_id(change.id));
        with_histories(part, Visibility::Latest, |scope| {
            if scope.has_id(id)? {
                return Ok(());
            }
            let is_closed = scope.cut.as_ref().is_some_and(|cut| change.mark.hlc < cut.before);
            if is_closed && !catalog::holes(Some(scope.stream.id))?.is_empty() {
                return self.list(change, "a late event that the dropped history of its scope may have had");
            }
            let (data, mut meta) = content(self.old, change.id)?;
            meta.retain(|(name, _)| ![SEEN, LATE, AUTHOR].contains(&name.as_str()));
            for (_, other) in meta.iter_mut().filter(|(name, _)| [WAS, BECAME].contains(&name.as_str())) {
                *other = Json::String(part.with_prefix(text_for(other).unwrap_or_default().into_owned()));
            }
            // An order takes the events whose authors had not seen it.
            let orders =
                self.orders.iter().filter(|it| it.dot.stream == scope.stream.id && it.key.as_ref() == Some(&key));
            let unseen = orders.map(|order| order.hlc).chain(self.first_unseen(scope, old_key, history, change)?).min();
            meta.extend(unseen.map(|stamp| (LATE.to_owned(), Json::String(stamp.to_string()))));
            meta.push((AUTHOR.to_owned(), Json::String(change.mark.site.to_string())));
            if change.action == Action::Revert {
                catalog::note_reverts(part.stream_name())?;
            }
            let kind = change.action.kind().ok_or_else(|| internal("an invalid event is being copied"))?;
            let [data, meta] = [data, meta].map(|members| Json::Object(Object::of(members)).to_string());
            let mut appender = Appender::open(part)?;
            match appender.push(RowEvent { kind, key: key.clone(), data, id: Some(id), meta: Some(meta) }) {
                Err(failure) if is_too_large(&failure) => return self.list(change, "a late event that is too large"),
                pushed => pushed?,
            }
            self.copied.entry(part.stream_name().to_owned()).or_default().insert(key);
            appender.flush()
        })
    }

    /// Returns the stamp of a key's first event in a scope that the author of a late event did not know. The first row
    /// counts as known if the author had its values in all columns that the event overwrites.
    fn first_unseen(&self, scope: &Histories, key: &str, old: &History, change: &Change) -> Result<Option<Hlc>> {
        let seen = || old.changes().iter().filter(|other| change.has_seen(other, &self.old.contexts));
        let is_overwritten =
            |column: &str| change.write().is_none_or(|write| write.values.iter().any(|(name, _)| name == column));
        let values = |of: &Histories, changes| {
            let history = of.ordered(None, changes);
            let cells = history.row()?.cells.into_iter().filter(|(column, _)| is_overwritten(column));
            Some(Vec::from_iter(cells.map(|(column, cell)| (column.to_owned(), cell.value().into_owned()))))
        };
        let known = values(self.old, seen().filter(|other| self.is_in(self.covered, other)).cloned().collect());
        let is_known = |other: &&Change| match other.id == first_id(self.tracked, key) {
            true => values(scope, vec![(*other).clone()]) == known,
            false => self.had_seen(old, change, other),
        };
        let history = scope.of(&self.tracked.with_prefix(key.to_owned()))?;
        Ok(history.changes().iter().find(|other| !is_known(other)).map(|other| other.mark.hlc))
    }
}

fn is_too_large(failure: &Failure) -> bool {
    let states = [state::TOO_LARGE, state::EVENT_TOO_LARGE];
    matches!(failure, Failure::Own(_)) && states.iter().any(|one| failure.sqlstate().as_bytes() == *one)
}

/// Returns true if the author of an event had events of a table's old stream that this site lacks.
fn has_seen_more(change: &Change, of: &Tracked) -> Result<bool> {
    let seen = contexts::seen(&change.mark.epoch_id(), StreamId::of_name(&of.stream))?.unwrap_or_default();
    Ok(!seen.difference(&held(of)?).is_empty())
}
