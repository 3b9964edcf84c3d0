//! Data directories of new servers. Copying one is ten times faster than initdb, and copying its database [`DATABASE`]
//! ten times faster than CREATE EXTENSION.
//!
//! Invariant: no two servers of a process begin with the same system identifier, since gundb recognises copies by it.

use crate::postgres::{Postgres, as_server_user, run};
use std::fs::File;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::{env, fs};

/// A database with the extension and no site yet. It accepts no connections, so it has no worker.
pub const DATABASE: &str = "with_gundb";

/// Templates of each version. Further servers of a process run initdb.
const TEMPLATES_MAX: usize = 8;

/// Creates a data directory. `GUNDB_TEMPLATES` may name a directory of the servers' user, in which the processes of a
/// run share templates.
pub(crate) fn create_data_directory(postgres: &Postgres, data: &Path) {
    static SERVERS: AtomicUsize = AtomicUsize::new(0);
    let number = SERVERS.fetch_add(1, Ordering::Relaxed);
    let Some(templates) = env::var_os("GUNDB_TEMPLATES").map(PathBuf::from).filter(|_| number < TEMPLATES_MAX) else {
        return initialize(postgres, data);
    };
    let template = templates.join(format!("{}-{number}", postgres.version()));
    if !template.exists() {
        let lock = File::create(template.with_extension("lock")).expect("a lock file");
        lock.lock().expect("the lock of the template");
        if !template.exists() {
            let draft = template.with_extension(std::process::id().to_string());
            initialize(postgres, &draft);
            fs::rename(&draft, &template).expect("the template's name");
        }
    }
    run(as_server_user("cp").arg("-a").arg(&template).arg(data));
}

fn initialize(postgres: &Postgres, data: &Path) {
    let options = ["-U", "postgres", "-A", "trust", "-E", "UTF8", "--locale=C.UTF-8", "--no-sync"];
    run(postgres.program("initdb").arg("-D").arg(data).args(options));

    // Not in single-user mode, whose objects get the low oids that pg_dump takes for PostgreSQL's own.
    let pg_ctl = |arguments: &[&str]| run(postgres.program("pg_ctl").arg("-D").arg(data).args(arguments));
    let settings = format!("-F -h '' -p 5432 -k '{}' -c shared_preload_libraries=gundb", data.display());
    pg_ctl(&["start", "-l", "/dev/null", "-o", &settings]);
    let statements = [
        format!("CREATE DATABASE {DATABASE} STRATEGY file_copy"),
        format!("\\connect {DATABASE}"),
        "CREATE EXTENSION gundb".to_owned(),
        "\\connect postgres".to_owned(),
        format!("ALTER DATABASE {DATABASE} ALLOW_CONNECTIONS false"),
    ];
    let mut psql = postgres.program("psql");
    psql.args(["-X", "-v", "ON_ERROR_STOP=1", "-U", "postgres", "-d", "postgres", "-p", "5432", "-h"]).arg(data);
    let created = psql.args(statements.iter().flat_map(|statement| ["-c", statement])).output().expect("psql");
    pg_ctl(&["stop"]);
    assert!(created.status.success(), "{}", String::from_utf8_lossy(&created.stderr));
}
