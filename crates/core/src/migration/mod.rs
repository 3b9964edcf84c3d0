//! The steps of a schema that travels: which one a site runs next, and which shapes its tables must then have.
//!
//! Invariants: only an entry of the author is ever returned for running. A step's id is the hash of its head, which
//! names the step before it, so no other site can change the ancestors of a step.

pub mod duty;
pub mod lists;
mod moment;
pub mod objects;
mod returned;

pub use moment::Moment;
pub use returned::ReturnedWrites;

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::SiteId;

/// The digest of a table: a line for each column and each constraint. A table that does not exist has none.
pub type Shape = BTreeSet<String>;

/// Shapes by the qualified names of their tables.
pub type Shapes = BTreeMap<String, Shape>;

/// The effect of a step on one table.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TableChange {
    /// The shape before the step.
    pub before: Shape,
    /// The shape after it.
    pub after: Shape,
}

/// The last step that a site has done. The default is the position before the first.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Position {
    /// Number of the step.
    pub number: u32,
    /// Its id.
    pub id: Uuid,
}

/// The purpose of an entry.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Kind {
    /// The whole schema, for a database without tables.
    Dump,
    /// The SQL of one transaction.
    Step,
    /// SQL to run in place of a step.
    Replacement {
        /// Id of that step.
        of: Uuid,
        /// Ids of other steps of its number, which no longer count, together with all that follow them.
        supersedes: BTreeSet<Uuid>,
    },
}

/// The part of an entry that is signed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Head {
    /// The purpose.
    pub kind: Kind,
    /// The position before a step, or the position that a dump shows.
    pub after: Position,
    /// A number that rises with each entry of a site. Unlike an event's stamp, a repetition cannot change it.
    pub serial: u64,
    /// The tables that the entry changes.
    pub tables: BTreeMap<String, TableChange>,
    /// The [`hash`] of the text that has the SQL.
    pub body: Uuid,
}

/// A dump, a step or a replacement whose signature was verified.
#[derive(Debug, Clone)]
pub struct Entry {
    /// The site that has signed it.
    pub site: SiteId,
    /// The [`hash`] of the head's text.
    pub id: Uuid,
    /// The head.
    pub head: Head,
}

impl Entry {
    /// Returns the position of a site that has run this entry.
    pub fn position(&self) -> Position {
        let number = self.head.after.number.saturating_add(1);
        match self.head.kind {
            Kind::Dump => self.head.after,
            Kind::Step => Position { number, id: self.id },
            Kind::Replacement { of, .. } => Position { number, id: of },
        }
    }
}

/// Returns the hash by which entries refer to a text.
pub fn hash(text: &str) -> Uuid {
    Uuid::from_bytes(blake3::hash(text.as_bytes()).as_bytes().first_chunk().copied().unwrap_or_default())
}

/// Returns the steps that lead to a position, the first one first, also those of earlier authors. A replacement by
/// `author` stands in for a step that is not held.
pub fn ancestors(entries: &[Entry], author: SiteId, position: Position) -> Vec<&Entry> {
    let replacements =
        entries.iter().filter(|it| it.site == author && matches!(it.head.kind, Kind::Replacement { .. }));
    let steps = replacements.chain(entries.iter().filter(|entry| entry.head.kind == Kind::Step));
    let by_position = BTreeMap::from_iter(steps.map(|entry| ((entry.position().number, entry.position().id), entry)));
    let leading_to = |position: Position| by_position.get(&(position.number, position.id)).copied();
    let earlier =
        |entry: &&Entry| leading_to(entry.head.after).filter(|it| it.head.after.number < entry.head.after.number);
    let mut line = Vec::from_iter(std::iter::successors(leading_to(position), earlier));
    line.reverse();
    line
}

/// The next move of a site.
#[derive(Debug, Clone, Copy)]
pub enum Next<'a> {
    /// No later step is held.
    Nothing,
    /// This entry is to be run.
    Run(&'a Entry),
    /// Later steps are held, but not the one with this number.
    Missing(u32),
    /// Two different steps have this number.
    Fork(u32),
}

/// The entries that count for the followers of one author.
#[derive(Debug)]
pub struct Steps<'a> {
    /// The newest entry of the author for each number.
    by_number: BTreeMap<u32, &'a Entry>,
    /// The superseded steps, each with the last of its ancestors that counts.
    superseded: BTreeMap<Uuid, Position>,
    fork: Option<u32>,
    dumps: Vec<&'a Entry>,
}

impl<'a> Steps<'a> {
    /// Takes the entries of all sites, in any order.
    pub fn of(author: SiteId, entries: &'a [Entry]) -> Steps<'a> {
        let mut steps =
            Steps { by_number: BTreeMap::new(), superseded: BTreeMap::new(), fork: None, dumps: Vec::new() };
        let mut entries = Vec::from_iter(entries.iter().filter(|it| it.site == author || it.head.kind == Kind::Step));
        entries.sort_by_key(|entry| (entry.head.after.number, entry.head.serial, entry.id));
        for entry in &entries {
            match &entry.head.kind {
                Kind::Replacement { supersedes, .. } => {
                    steps.superseded.extend(supersedes.iter().map(|id| (*id, entry.head.after)));
                }
                Kind::Step => {
                    let ancestor = steps.superseded.get(&entry.head.after.id).copied();
                    steps.superseded.extend(ancestor.map(|ancestor| (entry.id, ancestor)));
                }
                Kind::Dump => {}
            }
        }
        entries.retain(|entry| entry.site == author && !steps.superseded.contains_key(&entry.position().id));
        for entry in entries {
            let position = entry.position();
            if entry.head.kind == Kind::Dump {
                steps.dumps.push(entry);
            } else if steps.by_number.insert(position.number, entry).is_some_and(|it| it.position() != position) {
                steps.fork.get_or_insert(position.number);
            }
        }
        steps
    }

    /// Returns the steps or their replacements, in order.
    pub fn iter(&self) -> impl DoubleEndedIterator<Item = &'a Entry> {
        self.by_number.values().copied()
    }

    /// Returns the newest dump that shows no later step than this one.
    pub fn dump(&self, until: u32) -> Option<&'a Entry> {
        self.dumps.iter().rfind(|dump| dump.head.after.number <= until).copied()
    }

    /// Returns a position without the steps that were superseded.
    pub fn counting(&self, position: Position) -> Position {
        self.superseded.get(&position.id).copied().unwrap_or(position)
    }

    /// Returns the position after the step with a number, if that is known.
    pub fn position(&self, number: u32) -> Option<Position> {
        let known = self.iter().flat_map(|entry| [entry.head.after, entry.position()]);
        known.chain([Position::default()]).find(|position| position.number == number)
    }

    /// Returns the next move of a site at a position.
    pub fn next(&self, position: Position) -> Next<'a> {
        let position = self.counting(position);
        let is_astray = self.position(position.number).is_some_and(|known| known != position);
        if let Some(number) = self.fork.or(is_astray.then_some(position.number)) {
            return Next::Fork(number);
        }
        match self.iter().find(|entry| entry.head.after.number >= position.number) {
            None => Next::Nothing,
            Some(entry) if entry.head.after == position => Next::Run(entry),
            Some(entry) if entry.head.after.number == position.number => Next::Fork(position.number),
            Some(_) => Next::Missing(position.number + 1),
        }
    }

    /// Describes how tables differ from what the steps after `start`, up to `end`, have left at the author.
    pub fn differences(&self, start: u32, end: u32, actual: &Shapes) -> Vec<String> {
        let done = self.iter().filter(|entry| (start..end).contains(&entry.head.after.number));
        compare(done.flat_map(|entry| &entry.head.tables).map(|(name, change)| (name, &change.after)).collect(), actual)
    }

    /// Returns the last position that a site's tables prove, or else their differences from the nearest. A step that
    /// changes no table proves nothing.
    pub fn fit(&self, actual: &Shapes) -> Result<Position, Vec<String>> {
        let changes = self.iter().rev().flat_map(|entry| &entry.head.tables);
        let mut expected = BTreeMap::from_iter(changes.map(|(name, change)| (name, &change.before)));
        let first = self.iter().next().map(|entry| entry.head.after).unwrap_or_default();
        let mut best = (first, compare(expected.clone(), actual));
        for entry in self.iter().filter(|entry| !entry.head.tables.is_empty()) {
            expected.extend(entry.head.tables.iter().map(|(name, change)| (name, &change.after)));
            let differences = compare(expected.clone(), actual);
            if differences.len() <= best.1.len() {
                best = (entry.position(), differences);
            }
        }
        if best.1.is_empty() { Ok(best.0) } else { Err(best.1) }
    }
}

fn compare(expected: BTreeMap<&String, &Shape>, actual: &Shapes) -> Vec<String> {
    let mut differences = Vec::new();
    for (name, expected) in expected {
        match (actual.get(name), expected.is_empty()) {
            (None, true) => {}
            (None, false) => differences.push(format!("table {name} is missing")),
            (Some(_), true) => differences.push(format!("table {name} should not exist")),
            (Some(actual), false) => {
                differences.extend(expected.difference(actual).map(|line| format!("table {name} lacks {line}")));
                differences.extend(actual.difference(expected).map(|line| format!("table {name} has {line}")));
            }
        }
    }
    differences
}

#[cfg(test)]
mod tests {
    use super::*;

    const HUB: SiteId = SiteId(Uuid::from_u128(1));
    const SHOP: SiteId = SiteId(Uuid::from_u128(2));

    fn entry(serial: u64, after: Option<&Entry>, kind: Kind) -> Entry {
        let after = after.map(Entry::position).unwrap_or_default();
        let head = Head { kind, after, serial, tables: BTreeMap::new(), body: Uuid::nil() };
        Entry { site: HUB, id: Uuid::from_u128(serial.into()), head }
    }

    fn next(entries: &[&Entry], done: Option<&Entry>) -> String {
        let entries = Vec::from_iter(entries.iter().copied().cloned());
        match Steps::of(HUB, &entries).next(done.map(Entry::position).unwrap_or_default()) {
            Next::Run(entry) => format!("Run({})", entry.head.serial),
            other => format!("{other:?}"),
        }
    }

    #[test]
    fn steps_run_once_and_in_order() {
        let one = entry(1, None, Kind::Step);
        let two = entry(2, Some(&one), Kind::Step);
        assert_eq!(next(&[&two, &one, &one], None), "Run(1)");
        assert_eq!(next(&[&two, &one, &one], Some(&one)), "Run(2)");
        assert_eq!(next(&[&two, &one, &two], Some(&two)), "Nothing");
        assert_eq!(next(&[&two, &Entry { site: SHOP, ..one }], None), "Missing(1)");
    }

    #[test]
    fn ancestors_include_the_steps_of_an_earlier_author_and_no_rivals() {
        let (one, rival) = (entry(1, None, Kind::Step), entry(2, None, Kind::Step));
        let two = Entry { site: SHOP, ..entry(3, Some(&one), Kind::Step) };
        let all = [two.clone(), rival, one];
        assert_eq!(Vec::from_iter(ancestors(&all, SHOP, two.position()).iter().map(|it| it.head.serial)), [1, 3]);
    }

    #[test]
    fn only_a_replacement_by_the_author_ends_a_fork() {
        let lost = entry(1, None, Kind::Step);
        let lost_too = entry(2, Some(&lost), Kind::Step);
        let new = entry(3, None, Kind::Step);
        let mend = entry(4, None, Kind::Replacement { of: new.id, supersedes: [lost.id].into() });
        let foreign = Entry { site: SHOP, ..mend.clone() };
        for done in [None, Some(&lost), Some(&lost_too)] {
            assert_eq!(next(&[&lost, &lost_too, &new, &foreign], done), "Fork(1)");
            assert_eq!(next(&[&lost, &lost_too, &mend, &new], done), "Run(4)");
        }
        assert_eq!(next(&[&lost, &lost_too, &new, &mend], Some(&new)), "Nothing");
    }

    #[test]
    fn site_with_tables_starts_after_the_last_step_that_they_prove() {
        let shape = |columns: &str| Shape::from_iter(columns.split(' ').map(str::to_owned));
        let mut entries = Vec::<Entry>::new();
        for (serial, change) in (1..).zip([Some(("a", "a b")), None, Some(("a b", "b")), None]) {
            let mut step = entry(serial, entries.last(), Kind::Step);
            let change = change.map(|(before, after)| TableChange { before: shape(before), after: shape(after) });
            step.head.tables.extend(change.map(|change| ("t".to_owned(), change)));
            entries.push(step);
        }
        let fit =
            |columns| Steps::of(HUB, &entries).fit(&[("t".to_owned(), shape(columns))].into()).map(|it| it.number);
        assert_eq!(["a", "a b", "b"].map(fit), [Ok(0), Ok(1), Ok(3)]);
        assert_eq!(fit("b c"), Err(vec!["table t has c".to_owned()]));
    }
}
