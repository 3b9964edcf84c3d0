//! Profiles: the arguments of `track_schema` for one application, with notes for people.

use std::collections::BTreeMap;
use std::fmt;

use gundb_core::tracked::options::{EACH_TABLE, Home, TableOptions};
use serde::{Deserialize, Serialize};

use crate::error::{Error, Kind, Result};

macro_rules! built_in {
    ($($name:literal),*) => { [$(($name, include_str!(concat!("../../../../profiles/", $name, ".json")))),*] };
}

const BUILT_IN: [(&str, &str); 5] = built_in!["gitea", "gnuhealth", "mediawiki", "oscar", "redmine"];

#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Profile {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub application: Option<String>,
    /// The versions that were tested.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub versions: Vec<String>,
    pub skip: Option<Vec<String>>,
    pub options: BTreeMap<String, TableOptions>,
    /// The reasons for advised options.
    pub evidence: Vec<String>,
    /// Things that no option mends, or that only a person can decide.
    pub notes: Vec<String>,
    /// Tables with too little history for advice.
    pub unknown: Vec<String>,
}

impl Profile {
    pub fn names() -> impl Iterator<Item = &'static str> {
        BUILT_IN.into_iter().map(|(name, _)| name)
    }

    /// Returns the text of a profile that comes with the program.
    pub fn built_in(name: &str) -> Option<&'static str> {
        BUILT_IN.into_iter().find_map(|(other, text)| (other == name).then_some(text))
    }

    /// Puts one site in the place of each home that is given by name.
    pub fn move_homes(&mut self, site: &str) {
        for options in self.options.values_mut() {
            if let Some(Home::Site(name)) = &mut options.home {
                site.clone_into(name);
            }
        }
    }

    /// Leaves out the tables that a schema lacks, and returns them. Fails if those are most of them.
    pub fn keep_to(&mut self, schema: &str, has: impl Fn(&str) -> bool) -> Result<Vec<String>> {
        let (present, lacking): (Vec<_>, Vec<_>) =
            self.options.keys().filter(|name| *name != EACH_TABLE).cloned().partition(|name| has(name));
        if lacking.len() > present.len() {
            let (count, all) = (lacking.len(), lacking.len() + present.len());
            let first = Vec::from_iter(lacking.into_iter().take(3)).join(", ");
            let message = format!(
                "the profile is for another schema: {schema} lacks {count} of its {all} tables, such as {first}"
            );
            return Err(Error::new(Kind::Invalid, message)
                .hint("Check the names of database, schema and profile. Nothing was changed."));
        }
        self.options.retain(|name, _| !lacking.contains(name));
        for references in self.options.values_mut().filter_map(|options| options.references.as_mut()) {
            references.retain(|_, parent| !lacking.contains(parent));
        }
        Ok(lacking)
    }
}

impl fmt::Display for Profile {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&serde_json::to_string_pretty(self).map_err(|_| fmt::Error)?)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn built_in_profiles_have_valid_options_versions_and_notes() {
        for (name, text) in BUILT_IN {
            let profile: Profile = serde_json::from_str(text).unwrap();
            assert_eq!(TableOptions::parse_all(&serde_json::json!(profile.options).to_string()), Ok(profile.options));
            assert!(!profile.versions.is_empty() && !profile.notes.is_empty(), "{name}");
        }
    }
}
