//! The columns that each site has declared for a table, and the first values that follow from these declarations.
//!
//! A column's first value is what a row shows while no event speaks of the column: what ADD COLUMN gave to the rows
//! that existed.
//!
//! Invariant: sites that hold the same declarations agree on it, or know of a [dispute](Layouts::disputants).

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::unique::UniqueConstraint;
use crate::id::SiteId;
use crate::json::{Json, Limits};

/// First values by property.
pub type FirstValues = BTreeMap<String, Json>;

/// A site's table, declared when the site begins to track it and whenever its columns change.
#[derive(Serialize, Deserialize, Debug, Clone, Default, PartialEq, Eq)]
pub struct Layout {
    /// The site that began the table.
    pub origin: Uuid,
    /// Properties of the key.
    pub key: Vec<String>,
    /// Properties by the names of their columns.
    pub columns: BTreeMap<String, String>,
    /// Names of the types by property, seen through domains. Versions before 0.4.0 declare none.
    #[serde(default)]
    pub types: BTreeMap<String, String>,
    /// Positions in the table by property. Dropped columns leave gaps.
    #[serde(default)]
    pub places: BTreeMap<String, usize>,
    /// The first values that this declaration proposes, each as the text of its JSON. None says that the column has no
    /// first value, and that its rows got events instead.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub first: BTreeMap<String, Option<String>>,
    /// The sites that have proposed another first value, and whose definitions do not count at this one, by property.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub overrules: BTreeMap<String, BTreeSet<Uuid>>,
    /// The unique and exclusion constraints, other than the key. Versions before 0.5.0 declare none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unique: Option<BTreeSet<UniqueConstraint>>,
}

impl Layout {
    /// Returns true if a column has this property.
    pub fn has(&self, property: &str) -> bool {
        self.columns.values().any(|other| other == property)
    }

    /// Returns true if two layouts describe the same columns, whatever first values they propose.
    pub fn is_like(&self, other: &Layout) -> bool {
        (&self.key, &self.columns, &self.types, &self.places)
            == (&other.key, &other.columns, &other.types, &other.places)
    }
}

/// A first value that a site has proposed.
struct Proposal<'a> {
    /// Position of its layout in total order.
    at: usize,
    site: SiteId,
    property: &'a str,
    value: Json,
}

/// Returns the value that comes first for each property.
fn earliest<'a>(proposals: impl Iterator<Item = Proposal<'a>>) -> FirstValues {
    let mut values = FirstValues::new();
    for Proposal { property, value, .. } in proposals {
        values.entry(property.to_owned()).or_insert(value);
    }
    values
}

/// The layouts of the sites that share a table, in total order.
#[derive(Debug, Clone, Default)]
pub struct Layouts<'a>(pub Vec<(SiteId, &'a Layout)>);

impl<'a> Layouts<'a> {
    /// Returns the last layout of each site.
    pub fn current(&self) -> BTreeMap<SiteId, &'a Layout> {
        self.0.iter().copied().collect()
    }

    /// Returns the first values that hold at a site where the definitions of `definers` count.
    ///
    /// Those of [`Layouts::defined_values`] come first. Another site's proposal stands in for a column that it had
    /// before any of the definers, as long as these have said nothing: their tables have joined with that column.
    pub fn first_values(&self, definers: &BTreeSet<SiteId>) -> FirstValues {
        let of_definers = || self.0.iter().enumerate().filter(|(_, (site, _))| definers.contains(site));
        let stands_in = |one: &Proposal| {
            of_definers().all(|(at, (_, layout))| {
                !layout.first.contains_key(one.property) && (at > one.at || !layout.has(one.property))
            })
        };
        let mut values = earliest(self.proposals().filter(stands_in));
        values.extend(self.defined_values(definers));
        values
    }

    /// Returns for each property the earliest value that a definer has proposed; one that a definer has overruled only
    /// for lack of any other.
    pub fn defined_values(&self, definers: &BTreeSet<SiteId>) -> FirstValues {
        let of_definers = || self.proposals().filter(|one| definers.contains(&one.site));
        let stands = |one: &Proposal| !self.overrulers(one.property, one.site).any(|by| definers.contains(&by));
        earliest(of_definers().filter(stands).chain(of_definers()))
    }

    /// Returns the proposals that a definer has yet to overrule, so that their sites give way too.
    pub fn to_overrule(&self, definers: &BTreeSet<SiteId>) -> BTreeMap<String, BTreeSet<Uuid>> {
        let mut found = BTreeMap::<_, BTreeSet<_>>::new();
        for Proposal { property, site, .. } in self.contradictions(definers) {
            if !self.overrulers(property, site).any(|by| definers.contains(&by)) {
                found.entry(property.to_owned()).or_default().insert(site.0);
            }
        }
        found
    }

    /// Returns the sites that keep another first value for a property: no definer has overruled them without being
    /// overruled by them.
    pub fn disputants(&self, property: &str, definers: &BTreeSet<SiteId>) -> BTreeSet<SiteId> {
        let gives_way = |site: SiteId| {
            let is_obeyed = |by: SiteId| self.overrulers(property, by).all(|other| other != site);
            self.overrulers(property, site).any(|by| definers.contains(&by) && is_obeyed(by))
        };
        let sites = self.contradictions(definers).filter(|one| one.property == property).map(|one| one.site);
        sites.filter(|site| !gives_way(*site)).collect()
    }

    /// Returns the proposals of other sites that differ from the definers' values.
    fn contradictions(&self, definers: &BTreeSet<SiteId>) -> impl Iterator<Item = Proposal<'a>> {
        let defined = self.defined_values(definers);
        let differs = move |one: &Proposal| defined.get(one.property).is_some_and(|value| *value != one.value);
        self.proposals().filter(|one| !definers.contains(&one.site)).filter(differs)
    }

    fn overrulers(&self, property: &str, site: SiteId) -> impl Iterator<Item = SiteId> {
        let overrules = move |layout: &Layout| layout.overrules.get(property).is_some_and(|all| all.contains(&site.0));
        self.0.iter().filter(move |(_, layout)| overrules(layout)).map(|(by, _)| *by)
    }

    /// Returns the proposed values in total order.
    fn proposals(&self) -> impl Iterator<Item = Proposal<'a>> {
        let limits = Limits { bytes: usize::MAX, ..Limits::default() };
        self.0.iter().enumerate().flat_map(move |(at, &(site, layout))| {
            layout.first.iter().filter_map(move |(property, text)| {
                Some(Proposal { at, site, property, value: Json::parse(text.as_ref()?, limits).ok()? })
            })
        })
    }

    /// Returns true if a site has proposed a first value for a property, or has said that there is none.
    pub fn is_decided(&self, property: &str) -> bool {
        self.0.iter().any(|(_, layout)| layout.first.contains_key(property))
    }

    /// Returns the site that must decide a first value, if none is decided although rows may need one. That is the site
    /// that has added the column first, or else the one that has had it longest.
    pub fn who_decides(&self, property: &str, was_excluded: bool) -> Option<SiteId> {
        let (mut lacking, mut having) = (BTreeSet::new(), Vec::new());
        for (site, layout) in self.0.iter().filter(|_| !self.is_decided(property)) {
            match (layout.has(property), having.contains(site)) {
                (true, false) => having.push(*site),
                (false, false) => drop(lacking.insert(*site)),
                _ => {}
            }
        }
        let adder = having.iter().find(|site| lacking.contains(site));
        let may_differ = having.len() > 1 && (was_excluded || !lacking.is_empty());
        adder.or(having.first().filter(|_| may_differ)).copied()
    }
}
