//! Failures of the store's upkeep. No caller waits for that work, so they are logged, and kept until it succeeds.
//!
//! They are also in a file beside the store, for other processes and for the time when the store takes no writes. That
//! file is not synced, and is left out if it cannot be written.

use std::fs;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

use serde::{Deserialize, Serialize};

use crate::durable::keep_owner;
use crate::error::Error;

const FILE: &str = "failures.json";

/// Work that the store does by itself, and whose last attempt has failed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct UpkeepFailure {
    /// The work, in words that follow "cannot": `drop old events of stream "readings"`.
    pub task: String,
    /// Message of the error.
    pub error: String,
    /// The next step for the user.
    pub hint: Option<String>,
    /// Time of the first failure since the last success, in milliseconds since 1970.
    pub since_ms: u64,
    /// Time of the last attempt.
    pub last_ms: u64,
}

#[derive(Serialize, Deserialize)]
struct Entry {
    duty: String,
    failure: UpkeepFailure,
    /// False for a failure of an earlier process.
    #[serde(skip)]
    is_logged: bool,
}

/// At most one failure for each duty, the latest last.
#[derive(Default)]
pub struct Failures {
    file: Option<PathBuf>,
    entries: Mutex<Vec<Entry>>,
}

impl Failures {
    /// Reads the failures that another or an earlier process has left in a store's directory.
    pub fn read(directory: Option<&Path>) -> Failures {
        let file = directory.map(|directory| directory.join(FILE));
        let entries = file.as_ref().and_then(|file| serde_json::from_slice(&fs::read(file).ok()?).ok());
        Failures { file, entries: Mutex::new(entries.unwrap_or_default()) }
    }

    pub fn last(&self) -> Option<UpkeepFailure> {
        self.entries.lock().unwrap_or_else(PoisonError::into_inner).last().map(|entry| entry.failure.clone())
    }

    /// Notes the result of a duty: the task that has failed with its error, or None for success.
    pub fn note(&self, duty: &str, failed: Option<(String, Error)>, now_ms: u64) {
        let mut entries = self.entries.lock().unwrap_or_else(PoisonError::into_inner);
        let earlier = entries.extract_if(.., |entry| entry.duty == duty).next();
        if let Some((task, Error { message: error, hint, .. })) = failed {
            let is_repeated =
                |entry: &Entry| entry.is_logged && entry.failure.task == task && entry.failure.error == error;
            if !entries.iter().chain(&earlier).any(is_repeated) {
                // The writer thread must outlive a closed standard error.
                let _ = writeln!(std::io::stderr(), "gundb: cannot {task}: {error}");
            }
            let since_ms = earlier.map_or(now_ms, |entry| entry.failure.since_ms);
            let failure = UpkeepFailure { task, error, hint, since_ms, last_ms: now_ms };
            entries.push(Entry { duty: duty.to_owned(), failure, is_logged: true });
        } else if earlier.is_none() {
            return;
        }
        if let Some(file) = &self.file {
            let _ = save(file, &entries);
        }
    }
}

fn save(path: &Path, entries: &[Entry]) -> std::io::Result<()> {
    if entries.is_empty() {
        return fs::remove_file(path);
    }
    let unfinished = path.with_extension("json.unfinished");
    let mut file = fs::File::create(&unfinished)?;
    keep_owner(path.parent().unwrap_or(path), &file);
    file.write_all(&serde_json::to_vec(entries)?)?;
    fs::rename(&unfinished, path)
}
