//! *Leftovers*: children of a former row, whose key or unique value a row of another scope has now. The table shows
//! that stranger as their parent, so only histories can tell. They become orphans, which no shop gets.

use crate::catalog;
use crate::error::Result;
use crate::pg::scan::Visibility;
use crate::tracking::past::histories::{Histories, History, with_histories};
use crate::tracking::scopes::children::Family;
use crate::tracking::scopes::gain::placement::{has_scope, if_valid, is_held, part_of, part_of_parent, texts_of};
use crate::tracking::scopes::gain::search::{Members, content, knows};
use crate::tracking::table::column::Column;
use crate::tracking::table::conversion::unless_refused;
use crate::tracking::table::{Part, Tracked};
use gundb_core::forget::restored_id;
use gundb_core::tracked::{Action, BECAME, Change};
use gundb_core::{Dot, Hlc, Json};
use std::collections::{BTreeMap, BTreeSet};
use uuid::Uuid;

/// The time during which a parent has had the values that children refer to.
struct Tenure {
    referred: Vec<String>,
    /// The [deciding] columns at the end of that time.
    values: Members,
    from: Change,
    until: Option<Change>,
}

/// Returns the columns of a parent by which children find it, and those that give it its scope.
fn deciding<'a>(family: &'a Family) -> impl Iterator<Item = &'a Column> {
    let parent = &*family.parent;
    let upward = parent.scoping().into_iter().flat_map(|it| &it.by).filter_map(|(by, _)| parent.column(by));
    family.referred().chain(parent.scope_column()).chain(upward)
}

fn tenures(family: &Family, key: &str, history: &History) -> Result<Vec<Tenure>> {
    let mut all = Vec::<Tenure>::new();
    history.each_state(|change, row| {
        let value = |it: &Column| Some((it.property.clone(), row?.cells.get(&*it.property)?.value().into_owned()));
        let values = Members::from_iter(deciding(family).filter_map(value));
        let referred = row.map_or(Ok(None), |_| texts_of(&family.parent, family.referred(), key, &values))?;
        if let Some(open) = all.last_mut().filter(|last| last.until.is_none()) {
            if Some(&open.referred) == referred.as_ref() {
                open.values = values;
                return Ok(());
            }
            open.until = Some(change.clone());
        }
        all.extend(referred.map(|referred| Tenure { referred, values, from: change.clone(), until: None }));
        Result::Ok(())
    })?;
    Ok(all)
}

/// Returns true if the author of a holdover child can have meant the row with this key, which has the referred values
/// now.
pub fn is_meant(child: &Change, family: &Family, scope: &Part, key: &str, referred: &[String]) -> Result<bool> {
    let is_meant_in = |all: &Histories, key_there: &str| {
        for Tenure { from, .. } in
            tenures(family, key, &all.of(key_there)?)?.iter().filter(|it| it.referred == referred)
        {
            if may_mean(child, all, from)? {
                return Ok(true);
            }
        }
        Ok(false)
    };
    let [old, scope] = [Part::Own, scope.clone()].map(|part| family.parent.with_part(part));
    let in_scope = |all: &Histories| is_meant_in(all, &scope.with_prefix(key.to_owned()));
    Ok(with_histories(&old, Visibility::Latest, |all| is_meant_in(all, key))?
        || is_held(&scope)? && with_histories(&scope, Visibility::Latest, in_scope)?)
}

/// Returns true if a child's author had the event that began a tenure, or wrote it later.
fn may_mean(child: &Change, parents: &Histories, from: &Change) -> Result<bool> {
    let is_given = from.mark.site == child.mark.site || from.carried.is_some() && from.mark.hlc < child.mark.hlc;
    Ok(is_given || follows(child, parents, Moment::of(from))?)
}

/// An event of a parent.
#[derive(Clone, Copy)]
struct Moment {
    id: Uuid,
    hlc: Hlc,
}

impl Moment {
    fn of(change: &Change) -> Moment {
        Moment { id: change.id, hlc: change.mark.hlc }
    }
}

/// Returns true if a child was written after an event. Stamps decide for a carried row, which has no context, and for a
/// device, which may never get the parents.
fn follows(child: &Change, parents: &Histories, Moment { id, hlc }: Moment) -> Result<bool> {
    match &child.carried {
        Some(carried) => Ok(hlc < carried.last),
        None if parents.tracked.declarations.lineage.origin_of(&child.mark.site).is_none() => Ok(hlc < child.mark.hlc),
        None => knows(child, parents, id),
    }
}

/// A former parent has given up its values.
struct Release {
    at: Moment,
    /// The event by which it got them, unless that is forgotten. Another site may have used them at the same time.
    since: Option<Change>,
}

/// The values that have passed from a parent to one of another scope.
pub struct Releases<'a> {
    child: &'a Tracked,
    family: &'a Family<'a>,
    by_values: BTreeMap<Vec<String>, Vec<Release>>,
}

impl<'a> Releases<'a> {
    /// Reads the old streams of a child's ancestors.
    pub fn of(child: &'a Tracked, family: &'a Family) -> Result<Releases<'a>> {
        let (mut releases, parent) = (Releases { child, family, by_values: BTreeMap::new() }, &*family.parent);
        let upper_family = Family::of(parent)?;
        let above = upper_family.as_ref().map(|family| Releases::of(parent, family)).transpose()?;
        let is_calm_above = above.as_ref().is_none_or(|above| above.by_values.is_empty());
        with_histories(&parent.with_part(Part::Own), Visibility::Latest, |old| {
            old.each(None, |key, mut changes| {
                changes.retain(|change| releases.is_covered(&change.mark.dot(old.stream.id)));
                if changes.len() < 2 {
                    return Ok(());
                }
                let history = old.history(changes);
                let has_no_heir = match history.row() {
                    Some(_) => is_calm_above && is_steady(family, &history),
                    None => family.is_by_key(),
                };
                if !has_no_heir {
                    unless_refused(|| releases.add_row(old, key, &history, above.as_ref()))?;
                }
                Ok(())
            })?;
            if family.is_by_key() { releases.add_forgotten(old) } else { Ok(()) }
        })?;
        Ok(releases)
    }

    fn is_covered(&self, dot: &Dot) -> bool {
        self.family.parent.declarations.gained().is_some_and(|gained| gained.covered.covers(dot))
    }

    fn add_row(&mut self, old: &Histories, key: &str, history: &History, above: Option<&Releases>) -> Result<()> {
        let (family, standing) = (self.family, BTreeSet::from_iter(history.standing().iter().map(|change| change.id)));
        for Tenure { referred, values, from, until } in tenures(family, key, history)? {
            let Some(until) = until.filter(|it| it.action == Action::Revert || standing.contains(&it.id)) else {
                continue;
            };
            let now = part_of_parent(self.child, family, &referred)?;
            // A row takes its other values along to a new key.
            if !has_scope(&now)
                || !family.is_by_key() && content(old, until.id)?.1.iter().any(|(name, _)| name == BECAME)
            {
                continue;
            }
            let former = if_valid(part_of(&family.parent, above.map(|above| above.family), key, &values))?;
            if former.is_none_or(|former| former.part != now.part)
                || above.map_or(Ok(false), |above| above.leave_over(key, &values, || vec![&from]))?
            {
                let since = Some(from);
                self.by_values.entry(referred).or_default().push(Release { at: Moment::of(&until), since });
            }
        }
        Ok(())
    }

    /// Adds the keys of forgotten rows, while their orders have them. The first order of a request counts.
    fn add_forgotten(&mut self, old: &Histories) -> Result<()> {
        let (mut orders, mut seen) = (catalog::order_records(None)?, BTreeSet::new());
        orders.retain(|order| self.is_covered(&order.dot));
        orders.sort_by_key(|order| order.hlc);
        for order in orders.iter().filter(|order| seen.insert((order.request, order.key.clone()))) {
            let Some(key) = order.key.as_ref().filter(|_| order.restored_ms.is_none()) else { continue };
            let named = catalog::ids_named_by(old.stream.id, &[order.id].into())?;
            let is_void =
                named.iter().try_fold(named.is_empty(), |is, id| Result::Ok(is || old.has_id(restored_id(id))?))?;
            let referred = unless_refused(|| texts_of(&self.family.parent, self.family.referred(), key, &[]))?;
            if let Some(referred) = referred.flatten().filter(|_| !is_void) {
                let at = Moment { id: order.id, hlc: order.hlc };
                self.by_values.entry(referred).or_default().push(Release { at, since: None });
            }
        }
        Ok(())
    }

    /// Returns true if the changes of a child gave it its reference while a former parent had those values.
    pub fn leave_over<'c>(
        &self,
        key: &str,
        values: &[(String, Json)],
        changes: impl FnOnce() -> Vec<&'c Change>,
    ) -> Result<bool> {
        let referring = texts_of(self.child, self.family.referring(), key, values)?;
        let Some(releases) = referring.and_then(|texts| self.by_values.get(&texts)) else { return Ok(false) };
        let refers = |change: &&Change| {
            matches!(change.action, Action::Insert(_))
                || self.family.referring().any(|by| written(change, by).is_some())
        };
        let Some(change) = changes().into_iter().rfind(refers) else { return Ok(false) };
        with_histories(&self.family.parent.with_part(Part::Own), Visibility::Latest, |old| {
            for Release { at, since } in releases {
                if !follows(change, old, *at)?
                    && since.as_ref().map_or(Ok(true), |since| may_mean(change, old, since))?
                {
                    return Ok(true);
                }
            }
            Ok(false)
        })
    }
}

/// Returns true if all rows under a key have had the same [deciding] values.
fn is_steady(family: &Family, history: &History) -> bool {
    let changes = history.changes();
    let keeps = |change, column| written(change, column).is_none_or(|it| Some(it) == written(&changes[0], column));
    changes.iter().all(|change| change.clash.is_none() && deciding(family).all(|column| keeps(change, column)))
}

fn written<'a>(change: &'a Change, column: &Column) -> Option<&'a Json> {
    change.write()?.values.iter().find(|(name, _)| *name == column.property).map(|(_, value)| value)
}
