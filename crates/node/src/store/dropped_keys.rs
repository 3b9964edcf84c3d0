//! The [numbers of dropped events](gundb_site::versions), which are in the table `meta`.

use gundb_core::StreamId;
use gundb_site::versions::{self, Counts, UnknownVersion};

use crate::error::{Error, Result};
use crate::store::meta_keys;
use crate::store::reader::Reader;

pub fn dropped_counts(reader: &dyn Reader, stream: StreamId, entries: &[i64]) -> Result<Counts> {
    let mut counts = Counts::new();
    for &entry in entries {
        let stored = reader.meta(&meta_keys::dropped(stream, entry))?;
        let count = stored.map(|bytes| bytes.as_slice().try_into().map_err(Error::damaged)).transpose()?;
        counts.extend(count.map(|count| (entry, u64::from_be_bytes(count))));
    }
    Ok(counts)
}

/// Returns the number of a key's events that were dropped.
pub fn dropped_of_key(reader: &dyn Reader, stream: StreamId, key: &str) -> Result<Result<u64, UnknownVersion>> {
    versions::dropped(&reader.stream_holes(Some(stream))?, key, |entries| dropped_counts(reader, stream, entries))
}
