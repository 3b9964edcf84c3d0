//! The columns that each site has declared for a table, and the first values that follow from these declarations.
//!
//! A column's first value is what a row shows while no event speaks of the column: what ADD COLUMN gave to the rows
//! that existed. Invariant: sites that hold the same declarations agree on it.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use uuid::Uuid;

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

/// The layouts of the sites that share a table, in total order.
#[derive(Debug, Clone, Default)]
pub struct Layouts<'a>(pub Vec<(SiteId, &'a Layout)>);

impl<'a> Layouts<'a> {
    /// Returns the last layout of each site.
    pub fn current(&self) -> BTreeMap<SiteId, &'a Layout> {
        self.0.iter().copied().collect()
    }

    /// Returns the first values that hold: for each property the earliest that was proposed.
    pub fn first_values(&self) -> FirstValues {
        let limits = Limits { bytes: usize::MAX, ..Limits::default() };
        let proposed = self.0.iter().rev().flat_map(|(_, layout)| &layout.first);
        proposed.filter_map(|(name, text)| Some((name.clone(), Json::parse(text.as_ref()?, limits).ok()?))).collect()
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
