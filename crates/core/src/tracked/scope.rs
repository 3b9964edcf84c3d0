//! The values that name scopes, and the patterns that give a scope to a link or withdraw it.

use std::collections::BTreeSet;

use uuid::Uuid;

use crate::sync::filter::Filter;

/// Number of scopes above which gundb warns. Each has a table at each site that holds it, and lanes in all clocks.
pub const SCOPES_PLANNED_MAX: u64 = 300;

/// The pattern that excludes all scopes.
const NO_SCOPE: &str = "!*/*";

/// The type of a scope column, as far as it decides how a value is printed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum ScopeType {
    /// `text` or `varchar`.
    Text,
    /// An integer of any size.
    Integer,
    /// `uuid`.
    Uuid,
}

impl ScopeType {
    /// Returns the type with this name in a layout.
    pub fn named(name: &str) -> ScopeType {
        match name.strip_prefix("pg_catalog.").unwrap_or(name) {
            "smallint" | "integer" | "bigint" | "int2" | "int4" | "int8" => ScopeType::Integer,
            "uuid" => ScopeType::Uuid,
            _ => ScopeType::Text,
        }
    }

    /// Returns a value as PostgreSQL prints it; None if the type cannot have it.
    pub fn cast(self, value: &str) -> Option<String> {
        match self {
            ScopeType::Text => Some(value.to_owned()),
            ScopeType::Integer => value.trim().parse::<i64>().ok().map(|number| number.to_string()),
            ScopeType::Uuid => {
                let digits = value.trim().trim_start_matches('{').trim_end_matches('}').replace('-', "");
                Uuid::try_parse(&digits).ok().map(|uuid| uuid.to_string())
            }
        }
    }

    /// Returns the type's name for a message.
    pub fn noun(self) -> &'static str {
        match self {
            ScopeType::Text => "a text",
            ScopeType::Integer => "an integer",
            ScopeType::Uuid => "a UUID",
        }
    }
}

/// Returns true if a text can be the second half of a scope's name.
pub fn is_value(text: &str) -> bool {
    !text.is_empty() && !text.contains(['/', '*']) && !text.ends_with(' ') && !text.contains(char::is_control)
}

/// Returns the pattern of a scope in all groups.
pub fn pattern(value: &str) -> String {
    format!("*/{value}")
}

/// Returns the value in such a pattern.
pub fn value_of_pattern(pattern: &str) -> Option<&str> {
    pattern.strip_prefix("*/").filter(|value| is_value(value))
}

/// Returns the patterns of these scopes, and of all streams that are no scopes.
pub fn patterns<'a>(values: impl IntoIterator<Item = &'a str>) -> Vec<String> {
    ["*", NO_SCOPE].map(str::to_owned).into_iter().chain(values.into_iter().map(pattern)).collect()
}

/// A scope that a link gains or loses.
#[derive(Debug, Clone, Copy)]
pub struct ScopeChange<'a> {
    /// The value of the scope column.
    pub value: &'a str,
    /// The names of all groups.
    pub groups: &'a BTreeSet<&'a str>,
    /// False to withdraw the scope.
    pub is_granted: bool,
}

impl ScopeChange<'_> {
    /// Changes the patterns of both directions. A link that carries scopes in only one direction stays so.
    pub fn apply(&self, one_way: &mut Vec<String>, other_way: &mut Vec<String>) {
        let has_scopes = |patterns: &[String]| {
            patterns.iter().any(|it| it == NO_SCOPE || it.contains('/') && !it.starts_with('!'))
                || self.is_carried(patterns, "*")
        };
        let is_two_way = has_scopes(one_way) == has_scopes(other_way);
        for patterns in [one_way, other_way] {
            match self.is_granted {
                true if is_two_way || has_scopes(patterns) => self.grant(patterns),
                true => {}
                false => self.withdraw(patterns),
            }
        }
    }

    /// Returns true if the patterns carry a scope in any group.
    fn is_carried(&self, patterns: &[String], value: &str) -> bool {
        let carries = |filter: Filter| self.groups.iter().any(|group| filter.matches(&format!("{group}/{value}")));
        Filter::parse(patterns).is_ok_and(carries)
    }

    /// Returns true for a pattern that names this scope, in all groups or in one.
    fn is_named_by(&self, pattern: &str) -> bool {
        let halves = pattern.strip_prefix('!').unwrap_or(pattern).split_once('/');
        halves.is_some_and(|(group, value)| value == self.value && (group == "*" || self.groups.contains(group)))
    }

    fn grant(&self, patterns: &mut Vec<String>) {
        patterns.retain(|other| !(other.starts_with('!') && self.is_named_by(other)));
        // Later patterns may keep a group from the link.
        let after_others = patterns.iter().rposition(|it| it == NO_SCOPE || value_of_pattern(it).is_some());
        for at in after_others.map(|at| at + 1).into_iter().chain([patterns.len()]) {
            if !self.is_carried(patterns, self.value) {
                patterns.retain(|other| *other != pattern(self.value));
                patterns.insert(at.min(patterns.len()), pattern(self.value));
            }
        }
    }

    fn withdraw(&self, patterns: &mut Vec<String>) {
        let had_any = !patterns.is_empty();
        patterns.retain(|other| other.starts_with('!') || !self.is_named_by(other));
        // A code without any pattern only gives a key.
        patterns.extend((had_any && patterns.is_empty()).then(|| NO_SCOPE.to_owned()));
        if self.is_carried(patterns, self.value) {
            patterns.push(format!("!{}", pattern(self.value)));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn changed(before: [&str; 2], is_granted: bool) -> [String; 2] {
        let [mut push, mut pull] = before.map(|text| Vec::from_iter(text.split_whitespace().map(str::to_owned)));
        ScopeChange { value: "south", groups: &["scope", "prices"].into(), is_granted }.apply(&mut push, &mut pull);
        [push.join(" "), pull.join(" ")]
    }

    #[test]
    fn granted_scope_leaves_all_other_rights_as_they_are() {
        for (before, after) in [
            ("* !*/* */north", "* !*/* */north */south"),
            ("* !*/* */north !prices/* !audit", "* !*/* */north */south !prices/* !audit"),
            ("* !*/* */south", "* !*/* */south"),
            ("* !*/south", "*"),
            ("* !*/* !s*", "* !*/* */south !s*"),
            ("* !scope/* !prices/*", "* !scope/* !prices/* */south"),
            ("*", "*"),
            ("sales", "sales */south"),
        ] {
            assert_eq!(changed([before; 2], true), [after; 2], "{before}");
        }
        assert_eq!(changed(["", "* !*/* */north"], true), ["", "* !*/* */north */south"]);
        assert_eq!(changed(["sales", "*"], true), ["sales", "*"]);
    }

    #[test]
    fn withdrawn_scope_is_carried_in_no_group() {
        for (before, after) in [
            ("* !*/* */north */south", "* !*/* */north"),
            ("* !*/* scope/south prices/s*", "* !*/* prices/s* !*/south"),
            ("*", "* !*/south"),
            ("*/south", "!*/*"),
            ("* !*/south", "* !*/south"),
            ("", ""),
        ] {
            assert_eq!(changed([before; 2], false), [after; 2], "{before}");
        }
    }

    #[test]
    fn value_is_printed_as_its_column_prints_it() {
        let uuid = "a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11";
        for text in ["A0EEBC99-9C0B-4EF8-BB6D-6BB9BD380A11", "{a0eebc99-9c0b4ef8-bb6d6bb9-bd380a11}"] {
            assert_eq!(ScopeType::named("uuid").cast(text).as_deref(), Some(uuid));
        }
        assert_eq!(ScopeType::named("bigint").cast(" +007").as_deref(), Some("7"));
        assert_eq!(ScopeType::named("text").cast("007").as_deref(), Some("007"));
        assert_eq!([ScopeType::Integer.cast("north"), ScopeType::Uuid.cast("7")], [None, None]);
    }
}
