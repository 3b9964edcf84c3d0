//! The number of each site in a schema, and what follows from it: interleaved keys, and ranges of numbers.
//!
//! Invariant: no number goes to a second site, since one that is retired may still write.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::key_blocks::Block;
use crate::id::SiteId;

/// Maximum steps that a sequence takes to pass another site's key.
pub const STEPS_MAX: i64 = 1_000_000;

/// The numbers that were given out in a schema.
#[derive(Debug, Clone, Default)]
pub struct SiteNumbers {
    /// The first site that got each number.
    holders: BTreeMap<u32, SiteId>,
    /// The first number that each site got for itself alone, with the time.
    numbers: BTreeMap<SiteId, (u32, u64)>,
    /// Sites that got another site's number while they had none.
    doubled: BTreeMap<SiteId, u32>,
}

impl SiteNumbers {
    /// Adds the next gift of a number in total order.
    pub fn record(&mut self, site: SiteId, number: u32, at_ms: u64) {
        if *self.holders.entry(number).or_insert(site) == site {
            self.numbers.entry(site).or_insert((number, at_ms));
        } else if self.of(site).is_none() {
            self.doubled.insert(site, number);
        }
    }

    /// Returns the number of a site.
    pub fn of(&self, site: SiteId) -> Option<u32> {
        self.numbers.get(&site).map(|(number, _)| *number)
    }

    /// Returns the site with a number.
    pub fn holder(&self, number: u32) -> Option<SiteId> {
        self.holders.get(&number).copied()
    }

    /// Returns the number for a further site.
    pub fn unused(&self) -> u32 {
        self.holders.last_key_value().map_or(0, |(last, _)| last.saturating_add(1))
    }

    /// Returns the sites that have had another site's number, unless they got their own before a time.
    pub fn doubled_since(&self, since_ms: u64) -> impl Iterator<Item = (SiteId, u32)> {
        let is_recent = move |site| self.numbers.get(site).is_none_or(|(_, at_ms)| *at_ms >= since_ms);
        self.doubled.iter().filter(move |(site, _)| is_recent(*site)).map(|(site, number)| (*site, *number))
    }
}

/// The keys of a sequence that sites draw in turns.
#[derive(Serialize, Deserialize, Debug, Clone, Copy, PartialEq, Eq)]
pub struct Interleaving {
    /// The sequence's position when it was interleaved.
    pub floor: i64,
    /// The last of these keys. Blocks lie above it.
    pub last: i64,
    /// The number of remainders.
    pub sites: u32,
    /// True if site 0 draws the key 1, site 1 the key 2, and so on. Otherwise a site's number is its remainder. A
    /// definition says that by the name of its member.
    #[serde(skip)]
    pub is_from_one: bool,
}

impl Interleaving {
    /// Returns true if there is room for a few keys of each site.
    pub fn is_valid(self) -> bool {
        self.sites > 1
            && (0..=i64::MAX / 2).contains(&self.last)
            && (0..self.last - 4 * self.step()).contains(&self.floor)
    }

    /// Returns the sequence's increment.
    pub fn step(self) -> i64 {
        self.sites.into()
    }

    /// Returns the number of the site that draws a key; None for one that is not interleaved.
    pub fn number_of(self, key: i64) -> Option<u32> {
        (self.floor < key && key <= self.last).then(|| ((key - i64::from(self.is_from_one)) % self.step()) as u32)
    }

    /// Returns true if sites should go on in blocks from this key on.
    pub fn is_ending(self, key: i64) -> bool {
        key >= self.last - (self.last - self.floor) / 10
    }

    /// Returns the keys of the site with a number, if it has any.
    pub fn stride(self, number: u32) -> Option<Stride> {
        (number < self.sites).then_some(Stride { keys: self, number })
    }
}

/// The interleaved keys of one site.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Stride {
    /// The keys of all sites.
    pub keys: Interleaving,
    number: u32,
}

impl Stride {
    /// Returns true if the site draws this key.
    pub fn has(self, key: i64) -> bool {
        self.keys.number_of(key) == Some(self.number)
    }

    /// Returns the site's first key after this one. It may lie beyond the last.
    pub fn after(self, key: i64) -> i64 {
        let from = key.clamp(self.keys.floor, self.keys.last) + 1;
        let remainder = i64::from(self.number) + i64::from(self.keys.is_from_one);
        from + (remainder - from).rem_euclid(self.keys.step())
    }

    /// Returns the arguments of a `setval` after which the site's next key is the first after this one.
    pub fn setting_after(self, key: i64) -> (i64, bool) {
        let next = self.after(key);
        if self.has(next - self.keys.step()) { (next - self.keys.step(), true) } else { (next, false) }
    }

    /// Returns the keys that a restored site skips at least, given those that it would skip in a block.
    pub fn skip(self, position: i64, in_block: i64) -> i64 {
        ((position - self.keys.floor) / 10).min(in_block).max(100 * self.keys.step())
    }
}

/// The numbers that one site gives to documents.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Range {
    start: i64,
    size: i64,
}

impl Range {
    /// Returns the range of the site with a number.
    pub fn of(number: u32, size: i64) -> Range {
        let size = size.max(1);
        Range { start: size.saturating_mul(number.into()).min(i64::MAX - size), size }
    }

    /// Returns the numbers that can be drawn: those below 99 % of the range.
    pub fn block(self) -> Block {
        Block { first: self.start + 1, last: self.start + (self.size - self.size / 100 - 1) }
    }

    /// Returns true if a counter of the site can have this value.
    pub fn contains(self, value: i64) -> bool {
        (self.start..self.start + self.size).contains(&value)
    }

    /// Returns the percentage of the range that lies below a value.
    pub fn percent(self, value: i64) -> u64 {
        ((i128::from(value) - i128::from(self.start)) * 100 / i128::from(self.size)).clamp(0, 100) as u64
    }

    /// Returns the value that a counter gets when one is written. That of another site's range never lowers it.
    pub fn counter(self, written: i64, before: Option<i64>) -> i64 {
        let own = self.start + written % self.size;
        match before.filter(|before| self.contains(*before)) {
            _ if written < 0 => written,
            Some(before) if written >= self.size && !self.contains(written) => own.max(before),
            _ => own,
        }
    }
}

/// Returns the property that events have for a site's counter in a series.
pub fn counter_property(property: &str, number: u32) -> String {
    if number == 0 { property.to_owned() } else { format!("{property}@{number}") }
}

/// Returns true if a property is that of some site's counter in a series.
pub fn is_counter_of(series: &str, property: &str) -> bool {
    let is_number = |rest: &str| rest.strip_prefix('@').is_some_and(|number| number.parse::<u32>().is_ok());
    property.strip_prefix(series).is_some_and(|rest| rest.is_empty() || is_number(rest))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn later_site_with_a_number_gets_another() {
        let [a, b, c] = [1, 2, 3].map(|site| SiteId(uuid::Uuid::from_u128(site)));
        let mut numbers = SiteNumbers::default();
        [(a, 0), (b, 1), (c, 1), (b, 2)].into_iter().for_each(|(site, number)| numbers.record(site, number, 10));
        assert_eq!(([a, b, c].map(|site| numbers.of(site)), numbers.unused()), ([Some(0), Some(1), None], 3));
        assert_eq!(Vec::from_iter(numbers.doubled_since(99)), [(c, 1)]);
        numbers.record(c, 3, 20);
        assert_eq!([20, 21].map(|since_ms| numbers.doubled_since(since_ms).count()), [1, 0]);
    }

    #[test]
    fn sequence_is_set_to_give_the_next_own_key() {
        let used = Interleaving { floor: 5, last: 40, sites: 4, is_from_one: false };
        let unused = Interleaving { floor: 0, is_from_one: true, ..used };
        assert_eq!([0, 1, 2, 3].map(|number| unused.stride(number).unwrap().after(0)), [1, 2, 3, 4]);
        let strides = [used, unused].into_iter().flat_map(|keys| (0..4).filter_map(move |number| keys.stride(number)));
        for (stride, key) in strides.flat_map(|stride| (-2..45).map(move |key| (stride, key))) {
            let (value, is_called) = stride.setting_after(key);
            let next = Some(if is_called { value + 4 } else { value }).filter(|next| *next <= 40);
            assert!(stride.has(value));
            assert_eq!(next, (key + 1..=40).find(|key| stride.has(*key)), "{stride:?} after {key}");
        }
    }

    #[test]
    fn only_own_and_small_values_lower_a_counter() {
        let written = [2_008, 1, 2_003, 4_008, 1_003, -1].map(|value| Range::of(2, 1_000).counter(value, Some(2_007)));
        assert_eq!(written, [2_008, 2_001, 2_003, 2_008, 2_007, -1]);
        assert_eq!(Range::of(2, 1_000).block(), Block { first: 2_001, last: 2_989 });
    }
}
