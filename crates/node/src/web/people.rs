//! Persons who log in with a token: the grants with `console` in the configuration file of `gundb run`.
//!
//! Invariant: a person whose grant or token is gone sees nothing more, within seconds.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use gundb_transport::grpc::{Credentials, Token};

use crate::error::Result;
use crate::peers::config::Config;
use crate::peers::error::CommandError;
use crate::peers::grants::Grants;
use crate::web::login::Person;
use crate::web::reader::Readers;
use crate::web::source::Source;

/// Age at which the configuration is read again, if somebody looks.
const FRESH: Duration = Duration::from_secs(2);

pub struct People {
    configuration: PathBuf,
    source: Source,
    grants: Grants,
    state: Mutex<State>,
}

struct State {
    read_at: Instant,
    /// Readings by the role whose rights they have.
    readers: BTreeMap<Option<String>, Arc<Readers>>,
}

impl People {
    /// Reads the configuration file, and the token files that it names.
    pub fn new(configuration: PathBuf, source: Source) -> Result<People> {
        let config = Config::read(&configuration).map_err(CommandError::from)?;
        let grants = Grants::new(&config).map_err(CommandError::from)?;
        let state = Mutex::new(State { read_at: Instant::now(), readers: BTreeMap::new() });
        Ok(People { configuration, source, grants, state })
    }

    /// Returns true if no grant lets a person log in.
    pub fn is_empty(&self) -> bool {
        Config::read(&self.configuration).is_ok_and(|config| config.grants.iter().all(|grant| grant.console.is_none()))
    }

    /// Returns the person with this token.
    pub fn person(&self, token: &Token) -> Option<Person> {
        let mut state = self.state.lock().unwrap_or_else(PoisonError::into_inner);
        if state.read_at.elapsed() > FRESH {
            state.read_at = Instant::now();
            // The daemon reports an invalid configuration. The previous one stays in effect.
            let _ = Config::read(&self.configuration).and_then(|config| self.grants.renew(&config));
        }
        let shown = Credentials { token: Some(token.clone()), ..Credentials::default() };
        let grant = self.grants.authenticate(&shown).ok()?.grant;
        let (rights, role) = (grant.console?, grant.role);
        let site = state.readers.entry(role.clone()).or_insert_with(|| Readers::new(self.source.with_role(role)));
        Some(Person { name: Some(grant.name), token: Some(token.clone()), rights, site: Arc::clone(site) })
    }
}
