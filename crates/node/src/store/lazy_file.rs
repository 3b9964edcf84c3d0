//! A file that grows only as far as it is written.
//!
//! redb doubles its file when that is full. A file system without sparse files, such as FAT, then needs room for the
//! whole length, and fills it with zeros. So redb is shown a *logical* length, and the file follows its writes.
//!
//! The file stays short only if redb fills the new half from its beginning. It takes the smallest free block first, and
//! a length that is no power of two ends in small blocks. So the logical length begins as a power of two, and doubling
//! keeps it one. redb would cut it to any length once the upper half is free, so an [anchor](Anchor) stays there.
//!
//! Invariant: the file is valid for redb without this module. If redb allocates otherwise, it only gets longer.

use std::ops::Bound;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use redb::{BackendError, ReadableTable, StorageBackend, WriteTransaction};

use crate::error::Result;
use crate::store::tables::{ANCHOR, PROBE};

/// Step by which the file grows.
const STEP: u64 = 256 << 10;

// From redb's file format 3. The header has a page of its own, and is followed by regions of pages.
const PAGE: u64 = 4 << 10;
const REGION: u64 = 4 << 30;
const FLAGS_AT: usize = 9;
const FULL_REGIONS_AT: usize = 24;
const TRAILING_PAGES_AT: usize = 28;
const HEADER_BYTES: usize = 32;
/// Flag of a file that was not closed. redb takes the length of such a file as it finds it.
const RECOVERY_REQUIRED: u8 = 2;

#[derive(Debug, Clone, Copy)]
struct Lengths {
    logical: u64,
    physical: u64,
}

/// A backend of redb over another one, which it keeps short.
#[derive(Debug)]
pub struct LazyFile<B> {
    file: B,
    /// None until the first use, which comes after redb has locked the file.
    lengths: Arc<Mutex<Option<Lengths>>>,
}

impl<B: StorageBackend> LazyFile<B> {
    /// Wraps a file, and makes the anchor follow its length.
    pub fn new(file: B, anchor: &Anchor) -> LazyFile<B> {
        *lock(&anchor.lengths) = None;
        LazyFile { file, lengths: Arc::clone(&anchor.lengths) }
    }

    fn with_lengths<T>(&self, work: impl FnOnce(&mut Lengths) -> Result<T, BackendError>) -> Result<T, BackendError> {
        match &mut *lock(&self.lengths) {
            Some(lengths) => work(lengths),
            unknown => work(unknown.insert(self.measure()?)),
        }
    }

    fn measure(&self) -> Result<Lengths, BackendError> {
        let physical = self.file.len()?;
        // redb reports a file that is empty or truncated, if it sees the true length.
        if physical <= PAGE {
            return Ok(Lengths { logical: physical, physical });
        }
        let mut header = [0; HEADER_BYTES];
        self.file.read(0, &mut header)?;
        let is_truncated = length_if_closed(&header).is_some_and(|length| physical < length);
        Ok(Lengths { logical: if is_truncated { physical } else { aligned(physical) }, physical })
    }
}

/// Returns the least length of at least `length` whose pages are a power of two, or whole regions.
fn aligned(length: u64) -> u64 {
    let pages = length - PAGE;
    PAGE + if pages > REGION { pages.next_multiple_of(REGION) } else { pages.max(PAGE).next_power_of_two() }
}

/// Returns the length that a header demands of its file. That of a file that was not closed demands none.
fn length_if_closed(header: &[u8]) -> Option<u64> {
    let number = |at: usize| Some(u64::from(u32::from_le_bytes(*header.get(at..)?.first_chunk()?)));
    let length =
        number(FULL_REGIONS_AT)?.saturating_mul(REGION).saturating_add(PAGE + number(TRAILING_PAGES_AT)? * PAGE);
    (header[FLAGS_AT] & RECOVERY_REQUIRED == 0).then_some(length)
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[deny(clippy::missing_trait_methods)]
impl<B: StorageBackend> StorageBackend for LazyFile<B> {
    fn len(&self) -> Result<u64, BackendError> {
        self.with_lengths(|lengths| Ok(lengths.logical))
    }

    /// redb reads only what it has written, so a read beyond the end shows damage, and fails.
    fn read(&self, offset: u64, out: &mut [u8]) -> Result<(), BackendError> {
        self.file.read(offset, out)
    }

    fn set_len(&self, length: u64) -> Result<(), BackendError> {
        self.with_lengths(|lengths| {
            if length < lengths.physical {
                self.file.set_len(length)?;
                lengths.physical = length;
            }
            lengths.logical = length;
            Ok(())
        })
    }

    fn write(&self, offset: u64, data: &[u8]) -> Result<(), BackendError> {
        let physical = self.with_lengths(|lengths| {
            let end = offset + data.len() as u64;
            if end > lengths.physical {
                let longer = end.next_multiple_of(STEP).min(lengths.logical).max(end);
                self.file.set_len(longer)?;
                lengths.physical = longer;
            }
            Ok(lengths.physical)
        })?;
        // While it opens the file, redb notes the logical length before it marks the file as open.
        if offset == 0 && length_if_closed(data).is_some_and(|length| physical < length) {
            let mut header = data.to_vec();
            header[FLAGS_AT] |= RECOVERY_REQUIRED;
            return self.file.write(0, &header);
        }
        self.file.write(offset, data)
    }

    fn sync_data(&self) -> Result<(), BackendError> {
        self.file.sync_data()
    }

    fn close(&self) -> Result<(), BackendError> {
        self.file.close()
    }

    fn try_lock_range(&self, start: Bound<u64>, end: Bound<u64>) -> Result<bool, BackendError> {
        self.file.try_lock_range(start, end)
    }

    fn try_lock_shared_range(&self, start: Bound<u64>, end: Bound<u64>) -> Result<bool, BackendError> {
        self.file.try_lock_shared_range(start, end)
    }

    fn lock_range(&self, start: Bound<u64>, end: Bound<u64>) -> Result<(), BackendError> {
        self.file.lock_range(start, end)
    }

    fn lock_shared_range(&self, start: Bound<u64>, end: Bound<u64>) -> Result<(), BackendError> {
        self.file.lock_shared_range(start, end)
    }

    fn unlock_range(&self, start: Bound<u64>, end: Bound<u64>) -> Result<(), BackendError> {
        self.file.unlock_range(start, end)
    }

    fn query_lock_range(&self, start: Bound<u64>, end: Bound<u64>) -> Result<bool, BackendError> {
        self.file.query_lock_range(start, end)
    }
}

/// A value that keeps the upper half of the file in use. It is written anew after each doubling, when the lower half
/// has no room for it.
#[derive(Debug, Clone, Default)]
pub struct Anchor {
    lengths: Arc<Mutex<Option<Lengths>>>,
    /// Logical length at the last look.
    checked: u64,
}

impl Anchor {
    const BYTES: usize = 60_000;
    /// Bytes of new pages that may still be in redb's cache.
    const UNWRITTEN_MAX: u64 = 4 << 20;

    /// Moves the anchor if the logical length has changed. Runs before each commit.
    pub fn keep(&mut self, transaction: &WriteTransaction) -> Result<()> {
        let Some(Lengths { logical, physical }) = *lock(&self.lengths) else { return Ok(()) };
        // A commit that doubles the file for its own pages may cut it again at once. So a full file doubles here.
        if physical + Anchor::UNWRITTEN_MAX >= logical {
            let mut probe = transaction.open_table(PROBE)?;
            drop(probe.insert_reserve((), Anchor::BYTES)?);
            probe.remove(())?;
        }
        let logical = lock(&self.lengths).map_or(logical, |lengths| lengths.logical);
        if std::mem::replace(&mut self.checked, logical) == logical {
            return Ok(());
        }
        let mut table = transaction.open_table(ANCHOR)?;
        if table.get(logical)?.is_none() {
            table.retain(|_, _| false)?;
            table.insert_reserve(logical, Anchor::BYTES)?.as_mut().fill(0);
        }
        Ok(())
    }
}
