//! A file that keeps some of the disk from appends. Once appends have filled the rest, the store can still send its
//! events, hear that peers have them, and drop them.

use std::fs::{self, File};
use std::path::{Path, PathBuf};

use rustix::fs::{FallocateFlags, fallocate, statvfs};

use crate::durable::keep_owner;

const FILE_NAME: &str = "reserve";
/// Size of the file. On a very small disk it takes a quarter.
const BYTES: u64 = 2 << 20;
/// More than lazy commits write before they are synced.
const SHORT_BYTES: u64 = 64 << 20;

/// The reserve of a store. A failure to keep it stops nothing.
#[derive(Debug, Default)]
pub struct Reserve {
    /// None for a store in memory.
    directory: Option<PathBuf>,
    /// True if the file is known to have its size.
    is_whole: bool,
}

/// Returns the free bytes of a directory's disk, and the size of a reserve there.
fn measure(directory: &Path) -> Option<(u64, u64)> {
    let disk = statvfs(directory).ok()?;
    Some((disk.f_bavail.saturating_mul(disk.f_frsize), BYTES.min(disk.f_blocks.saturating_mul(disk.f_frsize) / 4)))
}

impl Reserve {
    pub fn of(directory: Option<PathBuf>) -> Reserve {
        Reserve { directory, is_whole: false }
    }

    /// Takes as much of the reserve as the disk has. Runs before a commit with appends.
    pub fn keep(&mut self) {
        let Some(directory) = self.directory.as_deref().filter(|_| !self.is_whole) else { return };
        let Some((free, wanted)) = measure(directory) else { return };
        let path = directory.join(FILE_NAME);
        let present = fs::metadata(&path).map_or(0, |file| file.len());
        let possible = wanted.min(present + free);
        if present < possible
            && let Ok(file) = File::options().create(true).write(true).truncate(false).open(&path)
        {
            keep_owner(directory, &file);
            // A file system without that call has no sparse files either, as a rule.
            if fallocate(&file, FallocateFlags::empty(), 0, possible) == Err(rustix::io::Errno::OPNOTSUPP) {
                let _ = file.set_len(possible);
            }
        }
        self.is_whole = fs::metadata(&path).is_ok_and(|file| file.len() >= wanted);
    }

    /// Returns true if lazy commits might not fit on the disk.
    pub fn is_disk_short(&self) -> bool {
        self.directory.as_deref().and_then(measure).is_some_and(|(free, _)| free < SHORT_BYTES)
    }

    /// Gives the reserve up if the disk is nearly full. Runs before any other commit.
    pub fn release_if_needed(&mut self) {
        let Some(directory) = self.directory.as_deref() else { return };
        if measure(directory).is_some_and(|(free, wanted)| free < wanted) {
            let _ = fs::remove_file(directory.join(FILE_NAME));
            self.is_whole = false;
        }
    }
}
