//! One dictionary for the folds of views and the CRDT values of SQL: a name means the same in both.
//!
//! Invariant: names and encoded numbers never change once released; each name occurs once.

/// Way in which a column combines events. The number is part of the encoded state.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[repr(u8)]
#[allow(missing_docs, reason = "the dictionary says what each means")]
pub enum Fold {
    Sum = 1,
    Count = 2,
    Min = 3,
    Max = 4,
    Avg = 5,
    Lww = 6,
    Fww = 7,
    Mv = 8,
    Set = 9,
    RwSet = 10,
    Flag = 11,
    DwFlag = 12,
    Map = 13,
    Merge = 14,
    List = 15,
    /// The distinct values. Only queries have this fold and the next ones.
    Bag = 16,
    /// The greatest value of each name.
    Greatest = 17,
    /// The number of distinct values.
    Distinct = 18,
}

/// A kind of CRDT value; its number is the second byte of the encoding.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[repr(u8)]
#[allow(missing_docs, reason = "the dictionary says what each means")]
pub enum Kind {
    Gcounter = 1,
    Pncounter = 2,
    Lww = 3,
    Mv = 4,
    Gset = 5,
    Set = 6,
    RwSet = 7,
    Flag = 8,
    DwFlag = 9,
    Map = 10,
    Bcounter = 11,
}

/// A name, the fold and the kind of CRDT value that it stands for, and their meaning.
#[derive(Debug, Clone, Copy)]
pub struct Entry {
    /// The name, as written in view definitions, SQL and texts.
    pub name: &'static str,
    /// The fold of a view's column, if there is one.
    pub fold: Option<Fold>,
    /// The kind of CRDT value, if there is one.
    pub kind: Option<Kind>,
    /// The meaning in one line.
    pub meaning: &'static str,
}

const fn entry(name: &'static str, fold: Option<Fold>, kind: Option<Kind>, meaning: &'static str) -> Entry {
    Entry { name, fold, kind, meaning }
}

/// All names.
pub const DICTIONARY: [Entry; 20] = [
    entry("sum", Some(Fold::Sum), None, "the exact sum"),
    entry("count", Some(Fold::Count), None, "how many events"),
    entry("min", Some(Fold::Min), None, "the least value"),
    entry("max", Some(Fold::Max), None, "the greatest value"),
    entry("avg", Some(Fold::Avg), None, "the exact sum, divided"),
    entry("lww", Some(Fold::Lww), Some(Kind::Lww), "the last write wins"),
    entry("fww", Some(Fold::Fww), None, "the first write wins"),
    entry("mv", Some(Fold::Mv), Some(Kind::Mv), "every write that no other has seen"),
    entry("set", Some(Fold::Set), Some(Kind::Set), "a set: what no remove has seen is in"),
    entry("rw_set", Some(Fold::RwSet), Some(Kind::RwSet), "a set: an add must have seen every remove"),
    entry("flag", Some(Fold::Flag), Some(Kind::Flag), "on where an enable is in no disable's context"),
    entry("dw_flag", Some(Fold::DwFlag), Some(Kind::DwFlag), "on where an enable has seen every disable"),
    entry("map", Some(Fold::Map), Some(Kind::Map), "entries: the last of the writes that none has seen"),
    entry("merge", Some(Fold::Merge), None, "CRDT values, merged"),
    entry("list", Some(Fold::List), None, "all values, in order"),
    entry("gcounter", None, Some(Kind::Gcounter), "a counter that grows"),
    entry("pncounter", None, Some(Kind::Pncounter), "a counter that grows and shrinks"),
    entry("gset", None, Some(Kind::Gset), "a set that grows"),
    entry("bcounter", None, Some(Kind::Bcounter), "a counter never below zero, by escrow"),
    entry("delete", None, None, "the row goes, but for what the delete had not seen"),
];

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeSet;

    #[test]
    fn dictionary_stores_each_name_once_and_resolves_it() {
        let names: BTreeSet<&str> = DICTIONARY.iter().map(|entry| entry.name).collect();
        assert_eq!(names.len(), DICTIONARY.len());
        for entry in DICTIONARY {
            assert!(entry.fold.is_none_or(|fold| fold.name() == entry.name && entry.name.parse() == Ok(fold)));
            assert!(entry.kind.is_none_or(|kind| kind.name() == entry.name && entry.name.parse() == Ok(kind)));
        }
    }
}
