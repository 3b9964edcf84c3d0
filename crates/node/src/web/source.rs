//! The site that the pages show: an edge store or a database.

use std::path::PathBuf;
use std::sync::Arc;

use crate::error::Result;
use crate::peers::{config, peer, report};
use crate::site::Site;
use crate::site::inspect::Inspect;
use crate::site::postgres::Database;
use crate::store::{Edge, Options};
use crate::web::overview::{Access, Overview};

#[derive(Clone)]
pub enum Source {
    /// An edge store that is opened for each reading, so that it can be written, replaced and compacted in between.
    Store { directory: PathBuf, options: Options },
    /// The edge store of this process.
    Open { edge: Arc<Edge>, directory: PathBuf, configuration: PathBuf },
    /// A database, read with the rights of the URL's role or of another one.
    Database { url: String, role: Option<String> },
}

impl Source {
    /// Returns the same site, read with the rights of another role if it is a database.
    pub fn with_role(&self, role: Option<String>) -> Source {
        match self {
            Source::Database { url, .. } => Source::Database { url: url.clone(), role },
            store => store.clone(),
        }
    }

    pub fn is_database(&self) -> bool {
        matches!(self, Source::Database { .. })
    }

    /// Opens the site for reading.
    pub fn inspect<T>(&self, read: impl FnOnce(&dyn Inspect) -> Result<T>) -> Result<T> {
        match self {
            Source::Store { directory, options } => read(&Edge::open_to_read(directory, *options)?),
            Source::Open { edge, .. } => read(&**edge),
            Source::Database { url, role } => with_database(url, role.as_deref(), |database| read(database)),
        }
    }

    /// Reads the overview.
    pub fn read(&self) -> Result<Overview> {
        let (directory, configuration) = match self {
            Source::Store { directory, .. } => (directory, directory.join(config::FILE_NAME)),
            Source::Open { directory, configuration, .. } => (directory, configuration.clone()),
            Source::Database { url, role } => {
                return with_database(url, role.as_deref(), |database| {
                    let access = if database.is_standby()? { Access::Standby } else { Access::Full };
                    Overview::read(database, database.peers(), access)
                });
            }
        };
        let report = directory.join(report::FILE_NAME);
        let access = match self {
            Source::Open { .. } => Access::Full,
            _ if report::read(&report).is_some() => Access::BesideDaemon,
            _ => Access::WithoutDaemon,
        };
        self.inspect(|site| Overview::read(site, peer::list(&configuration, &report).map_err(Into::into), access))
    }
}

fn with_database<T>(url: &str, role: Option<&str>, read: impl FnOnce(&Database) -> Result<T>) -> Result<T> {
    let database = Database::open_to_read(url, role)?;
    let value = read(&database);
    Box::new(database).close().and(value)
}
