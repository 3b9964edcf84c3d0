//! The rows that break a declared rule and are accepted: those of its first check, while they go on breaking it.

/// The result of a rule's check.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Breaches {
    /// Number of rows.
    pub count: u64,
    /// A digest of each, which several may share; None if there are too many, or they were only counted.
    pub digests: Option<Vec<i64>>,
}

impl Breaches {
    /// Returns those of the `accepted` rows that are still among these. Without digests only the numbers can tell.
    pub fn still_accepted(&self, accepted: Option<&Breaches>) -> Breaches {
        let Some(accepted) = accepted else { return self.clone() };
        let (Some(present), Some(earlier)) = (&self.digests, &accepted.digests) else {
            return if self.count <= accepted.count { self.clone() } else { accepted.clone() };
        };
        let mut left = std::collections::BTreeMap::<i64, usize>::new();
        earlier.iter().for_each(|digest| *left.entry(*digest).or_default() += 1);
        let mut take =
            |digest: &i64| left.get_mut(digest).filter(|count| **count > 0).map(|count| *count -= 1).is_some();
        let digests = Vec::from_iter(present.iter().copied().filter(|digest| take(digest)));
        Breaches { count: digests.len() as u64, digests: Some(digests) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn rows(digests: &[i64]) -> Breaches {
        Breaches { count: digests.len() as u64, digests: Some(digests.to_vec()) }
    }

    #[test]
    fn a_mended_row_makes_no_room_for_a_new_one() {
        let accepted = rows(&[1, 2, 2]).still_accepted(None);
        assert_eq!(rows(&[2, 3, 2, 2]).still_accepted(Some(&accepted)), rows(&[2, 2]));
        assert_eq!(rows(&[1]).still_accepted(Some(&rows(&[]))), rows(&[]));
    }

    #[test]
    fn rows_that_were_only_counted_are_known_once_there_are_no_more() {
        let counted = Breaches { count: 2, digests: None };
        assert_eq!(rows(&[1, 2, 3]).still_accepted(Some(&counted)), counted);
        assert_eq!(rows(&[7]).still_accepted(Some(&counted)), rows(&[7]));
    }
}
