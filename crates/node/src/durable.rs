//! Directory entries that survive a power cut: a file or a directory is durable only once its parent directory is
//! synced too (fsync(2)).

use std::fs;
use std::io::{ErrorKind, Result, Write};
use std::os::unix::fs::{MetadataExt, OpenOptionsExt, fchown};
use std::path::Path;

/// Creates a directory and its missing parents, and syncs them all to disk.
pub fn create_directories(directory: &Path) -> Result<()> {
    let missing =
        directory.ancestors().take_while(|directory| !directory.as_os_str().is_empty() && !directory.exists());
    let missing: Vec<&Path> = missing.collect();
    fs::create_dir_all(directory)?;
    for made in missing.into_iter().rev() {
        match sync_parent(made) {
            // A directory with write but no read permission cannot be opened.
            Err(error) if error.kind() == ErrorKind::PermissionDenied => {}
            synced => synced?,
        }
    }
    Ok(())
}

/// Syncs the directory entry of a file or directory to disk.
pub fn sync_parent(path: &Path) -> Result<()> {
    match path.parent() {
        Some(parent) if parent.as_os_str().is_empty() => sync_directory(Path::new(".")),
        Some(parent) => sync_directory(parent),
        None => Ok(()),
    }
}

/// Syncs a directory to disk.
pub fn sync_directory(directory: &Path) -> Result<()> {
    #[cfg(unix)]
    fs::File::open(directory)?.sync_all()?;
    Ok(())
}

/// Replaces a file atomically by one that only its owner can read.
pub fn write_private(path: &Path, bytes: &[u8]) -> Result<()> {
    let unfinished = path.with_added_extension(format!("{}.unfinished", std::process::id()));
    let _ = fs::remove_file(&unfinished);
    let written = (|| {
        let mut file = fs::OpenOptions::new().write(true).create_new(true).mode(0o600).open(&unfinished)?;
        keep_owner(path, &file);
        file.write_all(bytes)?;
        file.sync_all()?;
        fs::rename(&unfinished, path)
    })();
    written.inspect_err(|_| drop(fs::remove_file(&unfinished)))?;
    sync_parent(path)
}

/// Gives a new file the owner of the file that it replaces, or else of the directory. So root can change the files of a
/// service.
pub fn keep_owner(path: &Path, file: &fs::File) {
    if let Ok(owner) = fs::metadata(path).or_else(|_| fs::metadata(path.parent().unwrap_or(path))) {
        // Ignore errors: only root can change the owner, and only root needs to.
        let _ = fchown(file, Some(owner.uid()), Some(owner.gid()));
    }
}
