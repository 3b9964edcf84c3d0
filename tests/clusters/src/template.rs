//! Data directories of new servers. Copying one is ten times faster than initdb.
//!
//! Invariant: no two servers of a process begin with the same system identifier, since gundb recognises copies by it.

use crate::postgres::{Postgres, as_server_user, run};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::{env, fs, process};

/// Templates of each version. Further servers of a process run initdb.
const TEMPLATES_MAX: usize = 8;

/// Creates a data directory. `GUNDB_TEMPLATES` may name a directory of the servers' user, in which the processes of a
/// run share templates.
pub(crate) fn create_data_directory(postgres: &Postgres, data: &Path) {
    static SERVERS: AtomicUsize = AtomicUsize::new(0);
    let number = SERVERS.fetch_add(1, Ordering::Relaxed);
    let Some(templates) = env::var_os("GUNDB_TEMPLATES").map(PathBuf::from).filter(|_| number < TEMPLATES_MAX) else {
        return initdb(postgres, data);
    };
    let template = templates.join(format!("{}-{number}", postgres.version()));
    if !template.exists() {
        let draft = template.with_extension(process::id().to_string());
        initdb(postgres, &draft);
        // This fails if another process was faster.
        let _ = fs::rename(&draft, &template);
    }
    run(as_server_user("cp").arg("-a").arg(&template).arg(data));
}

fn initdb(postgres: &Postgres, data: &Path) {
    let options = ["-U", "postgres", "-A", "trust", "-E", "UTF8", "--locale=C.UTF-8", "--no-sync"];
    run(postgres.program("initdb").arg("-D").arg(data).args(options));
}
