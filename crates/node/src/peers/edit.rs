//! Changes to the configuration file: its peers and grants. Everything else in the file stays as written.

use crate::durable::{keep_owner, sync_parent};
use crate::peers::config::{Config, ConfigError, text_of};
use gundb_trust::Expected;
use std::fs::{self, File};
use std::io::Write;
use std::path::{Path, PathBuf};
use std::time::Duration;
use toml_edit::{ArrayOfTables, DocumentMut, Item, Table, value};

/// A configuration file that is being changed.
pub struct Edit {
    path: PathBuf,
    document: DocumentMut,
}

impl Edit {
    /// Reads the file. A missing file counts as empty.
    pub fn open(path: &Path) -> Result<Edit, ConfigError> {
        Edit::of(&text_of(path)?.unwrap_or_default(), path)
    }

    /// Parses the text of the file at `path`.
    pub fn of(text: &str, path: &Path) -> Result<Edit, ConfigError> {
        Config::parse(text, path)?;
        let malformed =
            |error: toml_edit::TomlError| ConfigError::Malformed { path: path.to_owned(), why: error.to_string() };
        let document = text.parse().map_err(malformed)?;
        Ok(Edit { path: path.to_owned(), document })
    }

    /// Adds a peer. Omits empty lists.
    pub fn add(
        &mut self,
        name: &str,
        url: &str,
        push: &[String],
        pull: &[String],
        accept: Option<&str>,
    ) -> Result<(), ConfigError> {
        if self.peer(name).is_some() {
            return Err(ConfigError::Wrong { why: format!("peer \"{name}\" already exists") });
        }
        let mut table = Table::new();
        table["name"] = value(name);
        table["url"] = value(url);
        for (word, patterns) in [("push", push), ("pull", pull)] {
            if !patterns.is_empty() {
                table[word] = value(patterns.iter().collect::<toml_edit::Array>());
            }
        }
        if let Some(accept) = accept {
            table["accept"] = value(accept);
        }
        let peers = self.document.entry("peer").or_insert(Item::ArrayOfTables(ArrayOfTables::new()));
        let wrong = || ConfigError::Wrong { why: "the file's peers are not in [[peer]] tables".to_owned() };
        peers.as_array_of_tables_mut().ok_or_else(wrong)?.push(table);
        Ok(())
    }

    /// Sets the key that a peer must have.
    pub fn set_key(&mut self, name: &str, key: Expected) -> Result<(), ConfigError> {
        let unknown = self.unknown(name);
        self.peer(name).ok_or(unknown)?["key"] = value(key.to_string());
        Ok(())
    }

    /// Sets the streams that are exchanged with a peer.
    pub fn set_filters(&mut self, name: &str, push: &[String], pull: &[String]) -> Result<(), ConfigError> {
        let unknown = self.unknown(name);
        let peer = self.peer(name).ok_or(unknown)?;
        for (direction, patterns) in [("push", push), ("pull", pull)] {
            peer[direction] = value(toml_edit::Array::from_iter(patterns));
        }
        Ok(())
    }

    /// Returns the URL of a peer.
    pub fn url(&mut self, name: &str) -> Result<String, ConfigError> {
        let unknown = self.unknown(name);
        self.peer(name).and_then(|peer| peer.get("url")?.as_str()).map(str::to_owned).ok_or(unknown)
    }

    /// Changes the URL of a peer. Returns false if there is no such peer.
    pub fn set_url(&mut self, name: &str, url: &str) -> bool {
        self.peer(name).map(|peer| peer["url"] = value(url)).is_some()
    }

    /// Pauses or resumes a peer.
    pub fn pause(&mut self, name: &str, paused: bool) -> Result<(), ConfigError> {
        let unknown = self.unknown(name);
        let peer = self.peer(name).ok_or(unknown)?;
        if paused {
            peer["paused"] = value(true);
        } else {
            peer.remove("paused");
        }
        Ok(())
    }

    /// Sets the time within which a sign of life is expected of a site, or restores the default.
    pub fn expect(&mut self, name: &str, within: Option<Duration>) -> Result<(), ConfigError> {
        let wrong = || ConfigError::Wrong { why: "the file's expect is not a table".to_owned() };
        let all = self.document.entry("expect").or_insert(toml_edit::table()).as_table_like_mut().ok_or_else(wrong)?;
        match within {
            Some(within) => all.insert(name, value(within.as_secs().cast_signed())),
            None => all.remove(name),
        };
        if all.is_empty() {
            self.document.remove("expect");
        }
        Ok(())
    }

    pub fn drop_peer(&mut self, name: &str) -> Result<(), ConfigError> {
        let unknown = self.unknown(name);
        self.peer(name).ok_or(unknown)?;
        if let Some(peers) = self.document.get_mut("peer").and_then(Item::as_array_of_tables_mut) {
            peers.retain(|peer| peer.get("name").and_then(Item::as_str) != Some(name));
        }
        Ok(())
    }

    /// Adds a `[[grant]]`.
    pub fn add_grant(&mut self, grant: Table) -> Result<(), ConfigError> {
        let grants = self.document.entry("grant").or_insert(Item::ArrayOfTables(ArrayOfTables::new()));
        grants.as_array_of_tables_mut().ok_or_else(grants_are_inline)?.push(grant);
        Ok(())
    }

    /// Removes a grant. Returns false if there is no such grant.
    pub fn drop_grant(&mut self, name: &str) -> Result<bool, ConfigError> {
        let Some(grants) = self.document.get_mut("grant") else { return Ok(false) };
        let grants = grants.as_array_of_tables_mut().ok_or_else(grants_are_inline)?;
        let before = grants.len();
        grants.retain(|grant| grant.get("name").and_then(Item::as_str) != Some(name));
        Ok(grants.len() < before)
    }

    /// Returns the changed text.
    pub fn text(&self) -> String {
        self.document.to_string()
    }

    /// Writes the file atomically, after checking that the new text is valid.
    pub fn save(self) -> Result<Config, ConfigError> {
        let text = self.text();
        let config = Config::parse(&text, &self.path)?;
        let unfinished = self.path.with_extension("toml.unfinished");
        let written = (|| {
            let mut file = File::create(&unfinished)?;
            if let Ok(metadata) = fs::metadata(&self.path) {
                file.set_permissions(metadata.permissions())?;
            }
            keep_owner(&self.path, &file);
            file.write_all(text.as_bytes())?;
            file.sync_all()?;
            fs::rename(&unfinished, &self.path)?;
            sync_parent(&self.path)
        })();
        written.map_err(|error| ConfigError::File { path: self.path.clone(), why: error.to_string() })?;
        Ok(config)
    }

    fn peer(&mut self, name: &str) -> Option<&mut Table> {
        let peers = self.document.get_mut("peer").and_then(Item::as_array_of_tables_mut)?;
        peers.iter_mut().find(|peer| peer.get("name").and_then(Item::as_str) == Some(name))
    }

    fn unknown(&self, name: &str) -> ConfigError {
        let peers = self.document.get("peer").and_then(Item::as_array_of_tables);
        let names: Vec<&str> =
            peers.into_iter().flatten().filter_map(|peer| peer.get("name").and_then(Item::as_str)).collect();
        let meant = gundb_core::similar(name, names.iter().copied());
        let dials_in = || "; for a site that dials in, use gundb revoke or gundb grant drop".to_owned();
        let meant = meant.map_or_else(dials_in, |meant| format!(": did you mean \"{meant}\"?"));
        ConfigError::Wrong { why: format!("peer \"{name}\" does not exist{meant}") }
    }
}

fn grants_are_inline() -> ConfigError {
    ConfigError::Wrong { why: "the file's grants are not in [[grant]] tables".to_owned() }
}
