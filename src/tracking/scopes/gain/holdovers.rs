//! Copies the *holdovers* of an old stream into scopes: those that the first rows do not stand for.
//!
//! Must hold: a copy has the id of its original, so it counts once, however many sites make it. Other sites copy what
//! they can, so that their own writes stay visible; the hub copies or lists everything.
//! [`gundb_core::tracked::holdover`] chooses the scope.
//!
//! Unsafe: memory contexts.

use crate::catalog::{self, RowEvent, Values};
use crate::error::{Failure, Result, internal, state};
use crate::pg::scan::{EventScan, Visibility};
use crate::tracking::capture::appender::Appender;
use crate::tracking::past::forget::key_of;
use crate::tracking::past::histories::with_histories;
use crate::tracking::scopes::children::Family;
use crate::tracking::scopes::gain::leftovers;
use crate::tracking::scopes::gain::placement::{self, has_scope, if_valid, is_held};
use crate::tracking::scopes::gain::search::{OpenOldStream, Search, content};
use crate::tracking::scopes::streams;
use crate::tracking::table::conversion::unless_refused;
use crate::tracking::table::declarations::own_sites;
use crate::tracking::table::event_text::text_for;
use crate::tracking::table::{Part, Tracked};
use crate::view::build::clock_of;
use crate::view::contexts;
use crate::view::online_build::with_stream;
use gundb_core::json::Object;
use gundb_core::tracked::holdover::{ChildFacts, Fate, Holdover, Reference, ScopedRows, child_fate};
use gundb_core::tracked::old_stream::{Parent, parent_of};
use gundb_core::tracked::{AUTHOR, Action, BECAME, Change, LATE, SEEN, WAS, Write};
use gundb_core::view_warnings::ignored::Ignored;
use gundb_core::{Clock, Dot, Json, StreamId};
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

/// Copies the holdovers that are new, as the table's owner. Those of a parent must be copied first.
pub fn copy(tracked: &Tracked) -> Result<Copied> {
    let (until, lanes) = (held(tracked)?, open_lanes(tracked)?);
    if tracked.declarations.gained().is_none() || lanes.is_empty() {
        return Ok(Copied::new());
    }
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
        let orders = catalog::order_records(None)?;
        family.iter().map(|it| &*it.parent).chain([tracked]).try_for_each(|one| search.add_orders(one, &orders))?;
        let old = OpenOldStream { histories: old, search: &search, orders: &orders };
        let copier = Copier { tracked, old, done: &done, family, is_hub };
        let mut copied = Copied::new();
        let (mut is_done, mut memory) = (true, PgMemoryContexts::new("gundb late events"));
        for key in keys {
            // SAFETY: nothing that is allocated for a key is used after it.
            unsafe {
                is_done &= memory.switch_to(|_| copier.copy_key(&key, &mut copied))?;
                memory.reset();
            }
        }
        if is_done {
            catalog::set_copied_events(&tracked.stream, &done.join(&until))?;
        }
        Ok(copied)
    })
}

struct Copier<'a> {
    tracked: &'a Tracked,
    old: OpenOldStream<'a>,
    done: &'a Clock,
    family: Option<Family<'a>>,
    is_hub: bool,
}

impl<'a> Copier<'a> {
    /// Returns false if the key must be tried again.
    fn copy_key(&self, key: &str, copied: &mut Copied) -> Result<bool> {
        let history = self.old.histories.of(key)?;
        for holdover in Holdover::all(&self.old, key, &history, self.done) {
            match holdover.fate(self)? {
                Fate::Copy(scope) => self.append(&self.tracked.with_part(scope), &holdover, copied)?,
                Fate::Ignored(what) => self.list(holdover.change, what)?,
                Fate::Wait => return Ok(!self.is_hub),
                Fate::Nothing => {}
            }
        }
        Ok(true)
    }

    fn list(&self, change: &Change, what: &str) -> Result<()> {
        let message =
            format!("table {} has gained scopes, and ignores {what}", catalog::quoted_table(self.tracked.table)?);
        let found = self.is_hub.then(|| Ignored { message, ids: [change.id].into(), is_new: true });
        catalog::note_ignored(self.tracked.table, found.as_slice(), |_| Ok(false))
    }

    fn append(&self, part: &Tracked, holdover: &Holdover<OpenOldStream<'a>>, copied: &mut Copied) -> Result<()> {
        let change = holdover.change;
        if !copied.contains_key(part.stream_name()) {
            let is_wanted = self.is_hub || is_held(part)? || own_sites()?.contains(&change.mark.site);
            if !is_wanted || !streams::may_write(part)? {
                return Ok(());
            }
            streams::before_write(part)?;
            self.old.search.add_scope(&part.part);
            copied.insert(part.stream_name().to_owned(), BTreeSet::new());
        }
        let deciding = || self.family.iter().flat_map(Family::referring).chain(part.scope_column());
        if holdover.is_move(self, &part.part, |name| deciding().any(|column| column.property == name))? {
            self.list(change, "a late change of a row's scope")?;
        }
        let key = part.with_prefix(holdover.key.to_owned());
        let id = self.old.search.original_id(change.id);
        with_histories(part, Visibility::Latest, |scope| {
            if scope.has_id(id)? {
                return Ok(());
            }
            let is_closed = scope.cut.as_ref().is_some_and(|cut| change.mark.hlc < cut.before);
            if is_closed && !catalog::holes(Some(scope.stream.id))?.is_empty() {
                return self.list(change, "a late event that the dropped history of its scope may have had");
            }
            let (data, mut meta) = content(self.old.histories, change.id)?;
            meta.retain(|(name, _)| ![SEEN, LATE, AUTHOR].contains(&name.as_str()));
            for (_, other) in meta.iter_mut().filter(|(name, _)| [WAS, BECAME].contains(&name.as_str())) {
                *other = Json::String(part.with_prefix(text_for(other).unwrap_or_default().into_owned()));
            }
            // An order takes the events whose authors had not seen it.
            let orders =
                self.old.orders.iter().filter(|it| it.dot.stream == scope.stream.id && it.key.as_ref() == Some(&key));
            let unseen = orders.map(|order| order.hlc).chain(holdover.first_unseen(|| scope.of(&key))?).min();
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
            copied.entry(part.stream_name().to_owned()).or_default().insert(key);
            appender.flush()
        })
    }
}

impl<'a> ScopedRows<OpenOldStream<'a>> for Copier<'a> {
    fn lacks_context_of(&self, change: &Change) -> Result<bool> {
        has_seen_more(change, self.tracked)
    }

    fn has_row(&self, key: &str) -> Result<bool> {
        let key = self.tracked.with_prefix(key.to_owned());
        self.tracked.parts()?.iter().try_fold(false, |has_row, part| {
            Ok(has_row || with_histories(part, Visibility::Latest, |scope| Ok(scope.of(&key)?.row().is_some()))?)
        })
    }

    fn with_changes<T>(&self, scope: &Part, key: &str, read: impl FnOnce(&[Change]) -> T) -> Result<T> {
        let part = self.tracked.with_part(scope.clone());
        let key = part.with_prefix(key.to_owned());
        with_histories(&part, Visibility::Latest, |scope| Ok(read(scope.of(&key)?.changes())))
    }

    fn fate_of_values(&self, key: &str, change: &Change, Write { values, .. }: &Write) -> Result<Option<Fate<Part>>> {
        let fate = || {
            if let Some(family) = &self.family
                && let Some(referring) = placement::texts_of(self.tracked, family.referring(), key, values)?
            {
                let child = Child { copier: self, family, key, change, values, referring };
                return child_fate(&child, change, self.is_hub);
            }
            Ok(Fate::Copy(placement::part_of(self.tracked, self.family.as_ref(), key, values)?.part))
        };
        Ok(unless_refused(|| if_valid(fate()))?.flatten())
    }
}

/// An event of a child's old stream whose values refer to a parent.
struct Child<'a> {
    copier: &'a Copier<'a>,
    family: &'a Family<'a>,
    key: &'a str,
    change: &'a Change,
    values: &'a [(String, Json)],
    /// Texts of the referring columns.
    referring: Vec<String>,
}

impl ChildFacts for Child<'_> {
    type Scope = Part;
    type Error = Failure;

    fn reference(&self) -> Result<Reference> {
        let parents = self.family.parent.with_part(Part::Own);
        if self.family.is_by_key() {
            let places = self.family.referred().map(|column| column.place);
            let key = Values::from_iter(places.zip(self.referring.iter().cloned()));
            return key_of(&parents, &key).map(Reference::Key);
        }
        let holder = self.family.key_of_parent(&self.referring)?;
        holder.map_or(Ok(Reference::Dangling), |holder| key_of(&parents, &holder).map(Reference::HeldBy))
    }

    fn may_mean(&self, key: &str) -> Result<bool> {
        leftovers::is_meant(self.change, self.family, &self.scope_by_table()?, key, &self.referring)
    }

    fn parent(&self, key: &str) -> Result<Parent<Part>> {
        with_histories(&self.family.parent.with_part(Part::Own), Visibility::Latest, |histories| {
            parent_of(&OpenOldStream { histories, ..self.copier.old }, self.change, key)
        })
    }

    fn has_copy(&self) -> Result<bool> {
        Ok(self.copier.old.search.part_with(self.copier.tracked, self.change.id)?.is_some())
    }

    fn scope_by_table(&self) -> Result<Part> {
        Ok(placement::part_of(self.copier.tracked, Some(self.family), self.key, self.values)?.part)
    }

    fn scope_of_orphans(&self) -> Result<Part> {
        Ok(placement::part_of_orphans(self.copier.tracked)?.part)
    }

    fn is_for_orphans(&self, scope: &Part) -> bool {
        !has_scope(&self.copier.tracked.with_part(scope.clone()))
    }

    fn are_parents_coming(&self) -> Result<bool> {
        Ok(!open_lanes(&self.family.parent)?.is_empty() || has_seen_more(self.change, &self.family.parent)?)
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
