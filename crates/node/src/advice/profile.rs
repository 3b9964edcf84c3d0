//! Profiles: the arguments of `track_schema` for one application, with notes for people.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use gundb_core::tracked::options::{EACH_TABLE, Home, TableOptions};
use serde::de::{self, MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize};

use crate::advice::questions::{self, Question};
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
    /// Further options, each of which counts once its answer is yes.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub questions: Vec<Question>,
    pub skip: Option<Vec<String>>,
    pub options: BTreeMap<String, TableOptions>,
    /// The reasons for advised options.
    pub evidence: Vec<String>,
    /// Things that no option mends.
    pub notes: Vec<String>,
    /// Tables with too little history for advice.
    pub unknown: Vec<String>,
}

impl Profile {
    pub fn names() -> impl Iterator<Item = &'static str> {
        BUILT_IN.into_iter().map(|(name, _)| name)
    }

    /// Reads a profile, and adds what its answers have chosen to its `skip` and `options`.
    pub fn parse(text: &str) -> std::result::Result<Profile, String> {
        serde_json::from_str::<NamesOnce>(text).map_err(|why| why.to_string())?;
        let mut profile: Profile = serde_json::from_str(text).map_err(|why| why.to_string())?;
        for (number, question) in (1..).zip(&profile.questions) {
            let unknown = |name| format!("the answer to question {number} names \"{name}\", which its if_yes lacks");
            for choice in question.chosen().map_err(unknown)? {
                for table in &choice.skip {
                    profile.skip.get_or_insert_default().push(table.clone());
                }
                for (table, more) in &choice.options {
                    questions::add(profile.options.entry(table.clone()).or_default(), more);
                }
            }
        }
        Ok(profile)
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

/// Any JSON in which no object has a name twice. Of two such members, a map would keep only the last.
struct NamesOnce;

impl<'de> Deserialize<'de> for NamesOnce {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> std::result::Result<NamesOnce, D::Error> {
        deserializer.deserialize_any(NamesOnce)
    }
}

macro_rules! accept {
    ($($method:ident($($kind:ty)?)),*) => {
        $(fn $method<E>(self $(, _: $kind)?) -> std::result::Result<NamesOnce, E> { Ok(self) })*
    };
}

impl<'de> Visitor<'de> for NamesOnce {
    type Value = NamesOnce;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("JSON")
    }

    accept!(visit_unit(), visit_bool(bool), visit_i64(i64), visit_u64(u64), visit_f64(f64), visit_str(&str));

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> std::result::Result<NamesOnce, A::Error> {
        while items.next_element::<NamesOnce>()?.is_some() {}
        Ok(self)
    }

    fn visit_map<A: MapAccess<'de>>(self, mut members: A) -> std::result::Result<NamesOnce, A::Error> {
        let mut names = BTreeSet::new();
        while let Some(name) = members.next_key::<String>()? {
            if !names.insert(name.clone()) {
                return Err(de::Error::custom(format!("\"{name}\" is given twice; merge the two entries")));
            }
            members.next_value::<NamesOnce>()?;
        }
        Ok(self)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_is_answered_with_yes_counts() {
        let answered = |answer: &str| {
            let choices = r#"{"a": {"options": {"t": {"sum": ["a"]}}}, "q": {"skip": ["q"]}}"#;
            let question = format!(r#"{{"ask": "?", "answer": {answer}, "if_yes": {choices}}}"#);
            let profile =
                Profile::parse(&format!(r#"{{"questions": [{question}], "options": {{"t": {{"sum": ["z"]}}}}}}"#))?;
            Ok::<_, String>((
                profile.options["t"].sum.clone().unwrap().concat(),
                profile.skip.unwrap_or_default().concat(),
            ))
        };
        for (answer, sum, skip) in
            [("null", "z", ""), ("false", "z", ""), ("true", "az", "q"), ("\"yes\"", "az", "q"), ("[\"q\"]", "z", "q")]
        {
            assert_eq!(answered(answer), Ok((sum.to_owned(), skip.to_owned())), "{answer}");
        }
        assert!(answered("[\"b\"]").unwrap_err().contains("names \"b\""));
        assert!(answered("\"maybe\"").unwrap_err().contains("answer must be true, false"));
    }

    #[test]
    fn name_that_is_given_twice_is_refused() {
        for text in
            [r#"{"options": {"t": {}, "u": {}, "t": {}}}"#, r#"{"options": {"u": {"check": {"t": "", "t": ""}}}}"#]
        {
            assert!(Profile::parse(text).unwrap_err().starts_with("\"t\" is given twice"), "{text}");
        }
    }

    #[test]
    fn built_in_profiles_have_valid_options_versions_and_notes() {
        for (name, text) in BUILT_IN {
            let profile: Profile = serde_json::from_str(text).unwrap();
            assert_eq!(TableOptions::parse_all(&serde_json::json!(profile.options).to_string()), Ok(profile.options));
            assert!(!profile.versions.is_empty() && !profile.notes.is_empty(), "{name}");
        }
    }
}
