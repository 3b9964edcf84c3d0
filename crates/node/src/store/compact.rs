//! Compaction: returns free space to the file system, and with it whatever is left of forgotten content.

use std::fs;
use std::path::Path;

use redb::{CompactionMode, Database, ReadableDatabase};

use crate::durable::sync_directory;
use crate::error::Result;
use crate::store::corruption::catch_corruption;
use crate::store::lazy_file::Anchor;
use crate::store::reader::{ReadSnapshot, Reader, WriteTables};
use crate::store::{Edge, Options, builder, epochs, existing, meta_keys, open_file};

impl Edge {
    /// Returns free space in the file to the file system. No process may have the store open. Returns the file's size
    /// before and after.
    pub fn compact(directory: &Path, options: Options) -> Result<(u64, u64)> {
        let file = fs::canonicalize(existing(directory)?)?;
        let before = fs::metadata(&file)?.len();
        // Opening upgrades the format, and destroys what is due.
        Edge::open(directory, options)?.close()?;
        catch_corruption(|| {
            let mut database = open_file(&file, options, &Anchor::default())?;
            epochs::pack_all(&database)?;
            if ReadSnapshot::open(&database.begin_read()?)?.metas(meta_keys::ORDERS)?.is_empty() {
                while database.compact(CompactionMode::Balanced)? {}
            } else {
                // Free pages, and the free parts of pages, keep their bytes.
                let new = file.with_extension("redb.new");
                copy(&database, &file, &new, options).inspect_err(|_| drop(fs::remove_file(&new)))?;
                fs::rename(&new, &file)?;
                sync_directory(file.parent().unwrap_or(directory))?;
            }
            Ok(database.close()?)
        })?;
        Ok((before, fs::metadata(&file)?.len()))
    }
}

/// Writes all entries into a new file with the same owner and permissions.
fn copy(database: &Database, file: &Path, new: &Path, options: Options) -> Result<()> {
    let (old, empty) = (fs::metadata(file)?, fs::File::create(new)?);
    empty.set_permissions(old.permissions())?;
    #[cfg(unix)]
    {
        use std::os::unix::fs::{MetadataExt, fchown};
        fchown(&empty, Some(old.uid()), Some(old.gid()))?;
    }
    drop(empty);
    builder(options).create(new)?.close()?;
    let mut copy = open_file(new, options, &Anchor::default())?;
    let mut transaction = copy.begin_write()?;
    transaction.set_two_phase_commit(true);
    ReadSnapshot::open(&database.begin_read()?)?.copy_to(&mut WriteTables::open(&transaction)?)?;
    transaction.commit()?;
    while copy.compact(CompactionMode::Balanced)? {}
    Ok(copy.close()?)
}
