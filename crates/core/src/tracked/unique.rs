//! The unique constraints that sites have declared, and whether a row's author was bound by one.
//!
//! Invariant: a site that has dropped a constraint never makes another site settle a clash of it. Its rows wait there.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::layout::Layouts;
use crate::id::SiteId;

/// A unique or exclusion constraint, described without any name that sites may choose differently.
#[derive(Serialize, Deserialize, Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct UniqueConstraint {
    /// Properties of the columns that it names, also in its predicate.
    pub columns: BTreeSet<String>,
    /// A digest of its kind, expressions and predicate; empty for a plain one. It may differ with the columns' types.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub form: String,
}

impl Layouts<'_> {
    /// Returns true if a site writes rows that need not keep a constraint of this site's: it has dropped that one,
    /// or has joined without it after another site did. Any other site that lacks the constraint is bound by it.
    pub fn is_free_of(&self, author: SiteId, constraint: &UniqueConstraint) -> bool {
        let has_columns = |all: &BTreeSet<UniqueConstraint>| all.iter().any(|one| one.columns == constraint.columns);
        let Some(now) = self.constraints_of(author).last().filter(|now| !now.contains(constraint)) else {
            return false;
        };
        if self.constraints_of(author).any(|before| before.contains(constraint)) {
            return true;
        }
        // True for each site that has added such a constraint last, false for each that has dropped it.
        let changes = self.current().into_keys().filter_map(|site| {
            let has = has_columns(self.constraints_of(site).last()?);
            self.constraints_of(site).any(|before| has_columns(before) != has).then_some(has)
        });
        !has_columns(now) && changes.min() == Some(false)
    }

    /// Returns the constraints in each layout of a site that has declared them.
    fn constraints_of(&self, site: SiteId) -> impl Iterator<Item = &BTreeSet<UniqueConstraint>> {
        self.0.iter().filter(move |(of, _)| *of == site).filter_map(|(_, layout)| layout.unique.as_ref())
    }
}
