//! The disk and the WAL that the first events of a table take at a PostgreSQL site.

use std::fmt;

/// Size of a value from which on PostgreSQL compresses it, and may move it out of its row.
pub const COMPRESSED_FROM: u64 = 1_880;

/// The bytes of a row's event that depend on the row.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct RowSize {
    /// Its data as jsonb, compressed if it is large.
    pub data: u64,
    /// Its key as text.
    pub key: u64,
    /// The number of rows for which it stands.
    pub weight: f64,
}

/// Bytes on the disk, and in the write-ahead log.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct FirstEvents {
    /// The history with its indexes.
    pub disk: u64,
    /// The log that writing them makes.
    pub wal: u64,
}

/// Bytes of a page that rows can use.
const PAGE: f64 = 8_168.0;
/// Header, pointer, fixed columns, type and meta of an event's row.
const FIXED: u64 = 154;
/// Entries of the indexes by position and by id, with their pointers.
const FIXED_ENTRIES: u64 = 44 + 36;
/// Entry of each of the two indexes by key, without the key.
const KEY_ENTRY: u64 = 24;
/// Share of their pages that indexes use if they are built at once.
const FILL_IF_BUILT: f64 = 0.9;
/// The same if they grow entry by entry.
const FILL_IF_GROWN: f64 = 0.68;
/// Header of the record that logs one entry of an index.
const ENTRY_RECORD: u64 = 50;

impl FirstEvents {
    /// The cost of a scope without its rows: a table with indexes, whose last pages are half empty.
    pub const OF_SCOPE: FirstEvents = FirstEvents { disk: 85_000, wal: 33_000 };

    /// Estimates the events of the rows for which a sample stands. The indexes of scopes grow entry by entry,
    /// and their WAL is without the pages that checkpoints make PostgreSQL log again.
    pub fn estimate(sample: &[RowSize], has_scopes: bool) -> FirstEvents {
        let (mut disk, mut wal) = (0.0, 0.0);
        for &RowSize { data, key, weight } in sample {
            let row = (FIXED + key + data) as f64;
            let entries = (FIXED_ENTRIES + 2 * (KEY_ENTRY + key)) as f64;
            // The end of a page is too small for another row. Parts of large values fill their pages.
            let in_pages = if data < COMPRESSED_FROM { PAGE / (PAGE / row).floor() } else { row * 1.1 };
            disk += weight * (in_pages + entries / if has_scopes { FILL_IF_GROWN } else { FILL_IF_BUILT });
            wal += weight * (row + entries + if has_scopes { 4.0 * ENTRY_RECORD as f64 } else { 0.0 });
        }
        FirstEvents { disk: disk as u64, wal: wal as u64 }
    }

    /// Estimates an UPDATE of all rows of a table, which has so many bytes with its indexes.
    pub fn of_rewrite(bytes: u64, sample: &[RowSize]) -> FirstEvents {
        let rows = sample.iter().map(|row| row.weight).sum::<f64>() as u64;
        // Each old page is logged whole, and each row has records for its two versions and for its key.
        FirstEvents { disk: bytes, wal: 2 * bytes + 3 * ENTRY_RECORD * rows }
    }

    /// Returns the sum of both.
    #[must_use]
    pub fn plus(self, other: FirstEvents) -> FirstEvents {
        FirstEvents { disk: self.disk + other.disk, wal: self.wal + other.wal }
    }
}

impl fmt::Display for FirstEvents {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let megabytes = |bytes: u64| format!("{:.*}", usize::from(bytes < 10_000_000), bytes as f64 / 1e6);
        write!(f, "about {} MB of disk and {} MB of WAL", megabytes(self.disk), megabytes(self.wal))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn estimate_grows_with_the_rows_and_not_with_the_sample() {
        let row = RowSize { data: 170, key: 6, weight: 1e6 };
        let million = FirstEvents::estimate(&[row], false);
        assert_eq!(million, FirstEvents::estimate(&[RowSize { weight: 5e5, ..row }; 2], false));
        assert_eq!(million.plus(million).to_string(), "about 992 MB of disk and 940 MB of WAL");
        assert!(FirstEvents::estimate(&[row], true).wal > million.wal);
        assert_eq!(FirstEvents::estimate(&[], false), FirstEvents::default());
    }
}
