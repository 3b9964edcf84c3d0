//! Finds out which of the other sites' columns a joining table has.
//!
//! Names do not tell: the table may be ahead of a rename, or behind a column that was dropped and added again. So it is
//! taken to be at the stage of its migrations whose layout is most like it.

use std::collections::{BTreeMap, BTreeSet};

use super::layout::{Layout, Layouts};

/// A table that is about to join.
#[derive(Debug, Clone, Default)]
pub struct Joiner {
    /// Name and type of each column, by position.
    pub columns: BTreeMap<usize, (String, String)>,
    /// Positions of dropped columns. A table that was created from a dump has none.
    pub dropped: BTreeSet<usize>,
}

/// The place of a table among the migrations that other sites have run.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Stage {
    /// Properties by name, of the columns that other sites know.
    pub properties: BTreeMap<String, String>,
    /// Properties that no new column of this table may get.
    pub used: BTreeSet<String>,
    /// Names of a column here and of one elsewhere, of which it is not known whether they are the same.
    pub doubt: Option<(String, String)>,
}

impl Joiner {
    /// Returns the table's stage among the layouts of other sites.
    pub fn stage(&self, layouts: &Layouts<'_>) -> Stage {
        let all = layouts.0.iter().map(|(_, layout)| *layout).collect::<Vec<_>>();
        let Some(stage) = all.iter().rev().min_by_key(|layout| self.distance(layout)) else { return Stage::default() };
        let earlier = all.iter().take_while(|layout| layout.columns != stage.columns);
        let earlier = earlier.flat_map(|layout| layout.columns.values()).filter(|property| !stage.has(property));
        let (mut properties, mut lacking) = (stage.columns.clone(), BTreeMap::new());
        lacking.extend(properties.extract_if(.., |name, _| self.place_of(name).is_none()));
        let mut used = earlier.chain(properties.values()).cloned().collect::<BTreeSet<_>>();
        let unknown = self.columns.values().map(|(name, _)| name).find(|name| !stage.columns.contains_key(*name));
        let mut elsewhere = layouts.current().into_values().flat_map(|layout| &layout.columns);
        let renamed = unknown.zip(elsewhere.find(|(_, property)| !used.contains(*property)).map(|(name, _)| name));
        let doubt = renamed.map(|(here, there)| (here.clone(), there.clone())).or_else(|| self.displaced(stage));
        used.extend(lacking.into_values().filter(|property| self.has_dropped(stage, property)));
        Stage { properties, used, doubt }
    }

    /// Returns the differences from a layout, the most telling first.
    fn distance(&self, layout: &Layout) -> (usize, usize, bool, bool) {
        let shared =
            || self.columns.iter().filter_map(|(at, (name, kind))| Some((at, kind, layout.columns.get(name)?)));
        let names = self.columns.len() + layout.columns.len() - 2 * shared().count();
        // A type that is not declared is a better match than another type, and a worse one than the same.
        let types =
            shared().map(|(_, kind, property)| layout.types.get(property).map_or(1, |it| 2 * usize::from(it != kind)));
        let places = shared().map(|(_, _, property)| layout.places.get(property)).collect::<Option<Vec<_>>>();
        let has_same_order = places.as_ref().is_some_and(|places| places.is_sorted());
        let has_same_gaps =
            !self.dropped.is_empty() && places.is_some_and(|it| it.into_iter().eq(shared().map(|it| it.0)));
        (names, types.sum(), !has_same_order, !has_same_gaps)
    }

    fn place_of(&self, name: &str) -> Option<usize> {
        self.columns.iter().find_map(|(place, (other, _))| (other == name).then_some(*place))
    }

    /// Returns true if the table has had a column that it lacks, and false if it has yet to add the column.
    fn has_dropped(&self, stage: &Layout, property: &str) -> bool {
        let Some(place) = stage.places.get(property) else { return true };
        self.dropped.contains(place) || self.later_places(stage, *place).next().is_some()
    }

    /// Returns this table's positions of the columns that a layout has after a position.
    fn later_places(&self, stage: &Layout, place: usize) -> impl Iterator<Item = usize> {
        let later = stage.columns.iter().filter(move |(_, property)| stage.places.get(*property) > Some(&place));
        later.filter_map(|(name, _)| self.place_of(name))
    }

    /// Looks for a name that has gone to a new column here, after a rename or a drop of the column that had it.
    fn displaced(&self, stage: &Layout) -> Option<(String, String)> {
        self.columns.iter().find_map(|(here, (name, kind))| {
            let property = stage.columns.get(name)?;
            let there = *stage.places.get(property).filter(|there| *there < here)?;
            if let Some((other, _)) = self.columns.get(&there) {
                return (!stage.columns.contains_key(other)).then(|| (other.clone(), name.clone()));
            }
            let has_moved = self.later_places(stage, there).any(|later| later < *here);
            let is_another = has_moved || stage.types.get(property) != Some(kind);
            (self.dropped.contains(&there) && is_another).then(|| (name.clone(), name.clone()))
        })
    }
}
