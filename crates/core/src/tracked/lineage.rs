//! Sites that share a table, and those that began it apart.
//!
//! Two sites that each begin to track a table may have different rows under one key. Their events must not mix until a
//! person has said whose rows stand.

use std::collections::BTreeMap;

use crate::id::SiteId;

/// A site's statement that it tracks a table.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Membership {
    /// The site that tracks the table.
    pub site: SiteId,
    /// The site that began it.
    pub origin: SiteId,
}

/// The origin of a table at each site.
#[derive(Debug, Clone, Default)]
pub struct Lineage {
    origins: BTreeMap<SiteId, SiteId>,
    /// Origins that have given way, each with the one that stands for it now.
    merged: BTreeMap<SiteId, SiteId>,
}

impl Lineage {
    /// Reads statements in total order. A site that names another origin than before takes all sites of its former
    /// origin along.
    pub fn of(memberships: impl IntoIterator<Item = Membership>) -> Lineage {
        let mut lineage = Lineage::default();
        for Membership { site, origin } in memberships {
            let origin = lineage.merged.get(&origin).copied().unwrap_or(origin);
            if let Some(former) = lineage.origins.insert(site, origin).filter(|former| *former != origin) {
                let all = lineage.origins.values_mut().chain(lineage.merged.values_mut());
                all.filter(|other| **other == former).for_each(|other| *other = origin);
                lineage.merged.insert(former, origin);
            }
        }
        lineage
    }

    /// Returns the site that began the table of a site; None if that site does not track it.
    pub fn origin_of(&self, site: &SiteId) -> Option<SiteId> {
        self.origins.get(site).copied()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use uuid::Uuid;

    fn origins(memberships: &[(u128, u128)]) -> Vec<u128> {
        let site = |number| SiteId(Uuid::from_u128(number));
        let lineage = Lineage::of(memberships.iter().map(|&(a, b)| Membership { site: site(a), origin: site(b) }));
        lineage.origins.values().map(|origin| origin.0.as_u128()).collect()
    }

    #[test]
    fn a_site_that_gives_way_takes_its_followers_along() {
        assert_eq!(origins(&[(1, 1), (2, 2), (3, 2)]), [1, 2, 2]);
        assert_eq!(origins(&[(1, 1), (2, 2), (3, 2), (2, 1), (3, 2), (4, 2)]), [1, 1, 1, 1]);
    }

    #[test]
    fn sites_that_give_way_to_each_other_end_with_one_origin() {
        assert_eq!(origins(&[(1, 1), (2, 2), (2, 1), (1, 2)]), [1, 1]);
    }
}
