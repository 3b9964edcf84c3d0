//! A query under this store's names and this machine's time zone database. Its session's zone is UTC.

use std::path::Path;

use gundb_core::definitions::VIEW_DEFINED;
use gundb_core::view::{DefinitionError, Settings};

use crate::error::Result;
use crate::store::Edge;
use crate::view::{Definition, View, invalid};

/// The schemas in which a PostgreSQL site has the tables of streams, and the histories of tables, by default.
const STREAMS: &str = "public.";
const HISTORIES: &str = "tracked.";

fn zone_file(name: &str) -> Option<Vec<u8>> {
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"/_+-".contains(&byte);
    let is_name = name.starts_with(char::is_alphabetic) && name.bytes().all(is_plain);
    let directory = std::env::var_os("TZDIR").unwrap_or_else(|| "/usr/share/zoneinfo".into());
    is_name.then(|| std::fs::read(Path::new(&directory).join(name)).ok())?
}

/// Returns the warning about a query that names a tracked table instead of its history, or refuses the query.
fn over_table(definition: &Definition) -> Result<Option<DefinitionError>> {
    let Some(text) = definition.query().filter(|text| !source_of(text).starts_with(HISTORIES)) else { return Ok(None) };
    let history = format!("{HISTORIES}{}", definition.stream);
    Ok(Some(Definition::over_table(&text, definition.strict, &history).map_err(invalid)?.1))
}

fn source_of(query: &str) -> String {
    gundb_core::view::source_name(query).join(".")
}

impl Edge {
    /// Gives a new query its rules, and checks the definition.
    pub(crate) fn fixed(&self, definition: Definition) -> Result<Definition> {
        let (streams, name) = (&self.shown().definitions.streams, definition.stream.as_str());
        let names = ["", STREAMS, HISTORIES].into_iter().filter_map(|schema| name.strip_prefix(schema));
        let stream = names.map(str::to_owned).find(|name| streams.contains_key(name));
        let definition = definition.fixed(&Settings { stream, zone: "UTC", zone_file: &zone_file }).map_err(invalid)?;
        if streams.get(&definition.stream).is_some_and(|stream| stream.input.upcasts.is_tracked()) {
            over_table(&definition)?;
        }
        definition.parse().map(|_| definition).map_err(invalid)
    }

    /// Returns the views that were defined here with other rules of a time zone than the machine has now, with the
    /// zone.
    pub(crate) fn outdated_zones(&self) -> Result<Vec<(String, String)>> {
        let (shown, mut found) = (self.shown(), Vec::new());
        for view in shown.views.0.values() {
            for zone in view.definition.rules().map_err(invalid)?.outdated_zones(&zone_file) {
                let data = shown.definitions.views.current(&view.name).map(|shared| &shared.data);
                let definitions = self.history(gundb_core::stream_name::SYSTEM_STREAM, &view.definition.stream)?;
                let own = definitions.iter().rfind(|event| event.kind == VIEW_DEFINED && Some(&event.data) == data);
                let is_of_here = own.is_none_or(|event| event.dot.site == shown.site);
                found.extend(is_of_here.then(|| (view.name.clone(), zone.to_owned())));
            }
        }
        Ok(found)
    }
}

impl View {
    /// Returns what the author of a query should know of its view.
    pub(crate) fn remarks(&self) -> Vec<String> {
        let (Some(query), Ok(rules)) = (&self.parsed.query, self.definition.rules()) else { return Vec::new() };
        let warning = if self.input.upcasts.is_tracked() { over_table(&self.definition).ok().flatten() } else { None };
        query.notices(&rules).into_iter().chain(warning.map(|it| format!("{}. {}", it.message, it.hint))).collect()
    }
}
