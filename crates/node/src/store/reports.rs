//! [Reports](gundb_core::report) of other sites, as files beside the store, so that they wake nobody who waits for
//! commits.
//!
//! Each site has a file with the time of the report (8 bytes), whether it is verified (1), the length of its signature
//! (2), the signature and the report. It is not synced; one that cannot be written or read is left out.

use std::fs;
use std::path::Path;

use gundb_core::SiteId;
use gundb_core::report::{HeldReport, KEPT_MS};

use crate::durable::keep_owner;
use crate::store::transaction::now_ms;

const FOLDER: &str = "reports";

/// Returns the report of one site, or of all, from a store's directory.
pub fn read(directory: &Path, site: Option<SiteId>) -> Vec<HeldReport> {
    let folder = directory.join(FOLDER);
    match site {
        Some(site) => read_one(&folder.join(site.to_string())).into_iter().collect(),
        None => fs::read_dir(folder).into_iter().flatten().filter_map(|entry| read_one(&entry.ok()?.path())).collect(),
    }
}

/// Keeps reports in place of those of the same sites.
pub fn write(directory: &Path, reports: &[HeldReport]) {
    let folder = directory.join(FOLDER);
    if fs::create_dir(&folder).is_ok()
        && let Ok(made) = fs::File::open(&folder)
    {
        keep_owner(directory, &made);
    }
    reports.iter().for_each(|report| drop(write_one(&folder, report)));
}

fn write_one(
    folder: &Path,
    HeldReport { site, bytes, credentials, made_ms, is_verified }: &HeldReport,
) -> std::io::Result<()> {
    let length = u16::try_from(credentials.len()).map_err(std::io::Error::other)?.to_be_bytes();
    let content = [&made_ms.to_be_bytes()[..], &[u8::from(*is_verified)], &length, credentials, bytes].concat();
    // Several sessions may bring reports of one site at once.
    let unfinished = folder.join(format!("{site}.{:?}", std::thread::current().id()));
    let written = fs::write(&unfinished, content).and_then(|()| fs::rename(&unfinished, folder.join(site.to_string())));
    written.inspect_err(|_| drop(fs::remove_file(&unfinished)))
}

fn read_one(path: &Path) -> Option<HeldReport> {
    let (site, content) = (path.file_name()?.to_str()?.parse().ok()?, fs::read(path).ok()?);
    let (made_ms, rest) = content.split_first_chunk()?;
    let (&[is_verified, high, low], rest) = rest.split_first_chunk()?;
    let (credentials, bytes) = rest.split_at_checked(u16::from_be_bytes([high, low]).into())?;
    let (made_ms, is_verified) = (u64::from_be_bytes(*made_ms), is_verified == 1);
    let report = HeldReport { site, bytes: bytes.to_vec(), credentials: credentials.to_vec(), made_ms, is_verified };
    (now_ms().saturating_sub(made_ms) < KEPT_MS).then_some(report)
}
