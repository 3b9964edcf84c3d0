//! The kinds of folds.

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
