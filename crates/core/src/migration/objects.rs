//! The objects of a schema as sites compare them: all that steps can carry.
//!
//! Invariant: texts that different major versions of PostgreSQL have printed are never compared.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

/// Stands between the name of an object and that of its part, such as an index or the privileges of a role.
pub const PART: char = '\t';

/// The properties of one object.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Fact {
    /// Words that all versions of PostgreSQL give alike.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub flags: String,
    /// The major version, a colon, and a digest of the definition. None if there is none, or if it was locked.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub text: Option<String>,
    /// The role that a privilege or a policy is for.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub role: Option<String>,
    /// True if no step has created the object, so that a follower may never have had it.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_optional: bool,
    /// True if the object belongs to a role that cannot make steps.
    #[serde(skip)]
    pub is_foreign: bool,
}

/// Facts by the names of their objects.
pub type Objects = BTreeMap<String, Fact>;

/// New facts by name. None stands for an object that is gone.
pub type ObjectChanges = BTreeMap<String, Option<Fact>>;

/// Returns false if two facts are known to differ.
pub fn agree(one: Option<&Fact>, other: Option<&Fact>) -> bool {
    let Some((one, other)) = one.zip(other) else { return one.is_none() && other.is_none() };
    let [text, other_text] = [one, other].map(|fact| fact.text.as_deref()?.split_once(':'));
    one.flags == other.flags && text.zip(other_text).is_none_or(|(one, other)| one.0 != other.0 || one.1 == other.1)
}

/// Returns the names of the objects that have come, gone or changed.
pub fn changed<'a>(before: &'a Objects, after: &'a Objects) -> impl Iterator<Item = &'a String> {
    let gone = before.keys().filter(|name| !after.contains_key(*name));
    after.iter().filter(|(name, fact)| !agree(before.get(*name), Some(fact))).map(|(name, _)| name).chain(gone)
}

/// Returns the name of the object of which another is a part, or else its own.
pub fn whole_of(name: &str) -> &str {
    name.split_once(PART).map_or(name, |(whole, _)| whole)
}

/// Returns the name of an object for people.
pub fn shown(name: &str) -> String {
    name.split_once(PART).map_or(name.to_owned(), |(whole, part)| format!("{part} of {whole}"))
}

/// Adds the changes of a step to those of the steps before it.
pub fn fold(expected: &mut ObjectChanges, changes: ObjectChanges) {
    for (name, mut fact) in changes {
        if let (Some(Some(earlier)), Some(fact)) = (expected.get(&name), &mut fact) {
            fact.is_optional &= earlier.is_optional;
        }
        expected.insert(name, fact);
    }
}

/// Describes how a follower's objects differ from what steps have left at the author. Further objects are no
/// difference. Neither are the privileges and policies of other roles than `roles`.
pub fn differences(expected: &ObjectChanges, actual: &Objects, roles: &BTreeSet<String>) -> Vec<String> {
    let describe = |(name, expected): (&String, &Option<Fact>)| {
        let is_moot = expected.as_ref().and_then(|fact| fact.role.as_ref()).is_some_and(|role| !roles.contains(role))
            || name.contains(PART) && !actual.contains_key(whole_of(name));
        let fault = match (expected, actual.get(name)) {
            (expected, actual) if is_moot || agree(expected.as_ref(), actual) => return None,
            (Some(expected), None) if expected.is_optional => return None,
            (Some(_), None) => "is missing or invalid".to_owned(),
            (Some(expected), Some(actual)) if expected.flags != actual.flags => {
                format!("is ({}) instead of ({})", actual.flags, expected.flags)
            }
            (Some(_), Some(_)) => "has another definition".to_owned(),
            (None, _) => "should not exist".to_owned(),
        };
        Some(format!("{} {fault}", shown(name)))
    };
    expected.iter().filter_map(describe).collect()
}

/// Names the objects that have changed since the author last accounted for them. A new or dropped object stands for its
/// parts, and new objects of other roles are their own business.
pub fn unrecorded(known: &Objects, actual: &Objects) -> Vec<String> {
    let counts = |name: &&String| match (known.contains_key(whole_of(name)), actual.get(whole_of(name))) {
        (true, Some(_)) => true,
        (_, whole) => !name.contains(PART) && whole.is_none_or(|whole| !whole.is_foreign),
    };
    changed(known, actual).filter(counts).map(|name| shown(name)).collect()
}

/// Returns true if an object's own name, without its schema or arguments, is a word of some statements.
pub fn is_named_in(object: &str, statements: &[String]) -> bool {
    let qualified = object.rsplit(PART).next().and_then(|own| own.split('(').next()).unwrap_or(object);
    let name = qualified.rsplit('.').next().unwrap_or(qualified).trim_matches('"').to_lowercase();
    let is_apart = |neighbour: Option<char>| neighbour.is_none_or(|one| !one.is_alphanumeric() && one != '_');
    statements.iter().map(|statement| statement.to_lowercase()).any(|text| {
        text.match_indices(&name).any(|(at, _)| {
            let (before, rest) = text.split_at(at);
            is_apart(before.chars().next_back()) && is_apart(rest.chars().nth(name.chars().count()))
        })
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn objects(all: &[(&str, &str, &str)]) -> Objects {
        let fact = |flags: &str, text: &str| Fact { flags: flags.into(), text: Some(text.into()), ..Fact::default() };
        all.iter().map(|(name, flags, text)| ((*name).to_owned(), fact(flags, text))).collect()
    }

    #[test]
    fn follower_differs_only_in_what_steps_have_left() {
        let author = objects(&[("t", "", ""), ("t\ti", "unique", "15:a"), ("f", "", "15:a"), ("u\ti", "", "")]);
        let mut expected = ObjectChanges::from_iter(author.into_iter().map(|(name, fact)| (name, Some(fact))));
        let fact =
            |role: Option<&str>, is_optional| Some(Fact { role: role.map(Into::into), is_optional, ..Fact::default() });
        let step =
            [("g", None), ("t\tgrant", fact(Some("clerk"), false)), ("old", fact(None, true)), ("t", fact(None, true))];
        fold(&mut expected, step.map(|(name, fact)| (name.to_owned(), fact)).into());
        let of = |actual: &[_], roles: &[&str]| {
            differences(&expected, &objects(actual), &roles.iter().map(|role| (*role).to_owned()).collect())
        };
        assert!(of(&[("t", "", ""), ("t\ti", "unique", "18:b"), ("f", "", "15:a"), ("own", "", "")], &[]).is_empty());
        assert_eq!(
            of(&[("t", "", ""), ("t\ti", "", "15:a"), ("f", "", "15:b"), ("g", "", "")], &["clerk"]),
            [
                "f has another definition",
                "g should not exist",
                "grant of t is missing or invalid",
                "i of t is () instead of (unique)"
            ]
        );
        assert_eq!(of(&[("f", "", "15:a")], &[]), ["t is missing or invalid"]);
    }

    #[test]
    fn script_names_an_object_by_a_whole_word() {
        let script =
            ["CREATE INDEX IF NOT EXISTS By_Phone ON patient (phone); DROP VIEW \"Old list\"; SELECT f()".to_owned()];
        for named in
            ["table public.patient\tindex public.by_phone", "view public.\"Old list\"", "function app.f(app.t)"]
        {
            assert!(is_named_in(named, &script), "{named}");
        }
        for other in ["table public.patient\tindex public.by", "table public.pat", "function public.g(public.phone)"] {
            assert!(!is_named_in(other, &script), "{other}");
        }
    }

    #[test]
    fn author_names_each_unrecorded_change_once() {
        let known = objects(&[("t", "", ""), ("gone", "", ""), ("gone\ti", "", "")]);
        let mut actual = objects(&[("t", "", ""), ("t\ti", "", ""), ("new", "", ""), ("new\ti", "", "")]);
        actual.insert("report".to_owned(), Fact { is_foreign: true, ..Fact::default() });
        assert_eq!(unrecorded(&known, &actual), ["new", "i of t", "gone"]);
    }
}
