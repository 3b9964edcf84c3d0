//! The new form of single values. Views read few paths of many events, so only the members that a path depends on are
//! decoded and rewritten.

use std::borrow::Cow;

use super::rule::{Rule, take};
use crate::json::{Json, Object};
use crate::path::{Document, PathSegment};

/// Rules that share top-level members of the data. Different groups do not affect each other.
#[derive(Debug, Clone, Default)]
pub(super) struct RuleGroup {
    members: Vec<PathSegment>,
    pub rules: Vec<Rule>,
}

impl RuleGroup {
    /// Adds a rule after all others, and joins the groups that it connects.
    pub fn add(groups: &mut Vec<RuleGroup>, rule: &Rule) {
        let mut joined = RuleGroup { members: rule.members().cloned().collect(), rules: Vec::new() };
        for group in groups.extract_if(.., |group| rule.members().any(|member| group.members.contains(member))) {
            joined.members.extend(group.members);
            joined.rules.extend(group.rules);
        }
        joined.members.sort();
        joined.members.dedup();
        joined.rules.push(rule.clone());
        groups.push(joined);
    }

    pub fn apply(&self, mut data: Object) -> Object {
        for rule in &self.rules {
            rule.apply(&mut data);
        }
        data
    }
}

/// A stored object, seen through the rules of its event's type.
#[derive(Debug)]
pub(super) struct UpcastDocument<'a> {
    pub groups: &'a [RuleGroup],
    pub stored: &'a dyn Document,
}

impl Document for UpcastDocument<'_> {
    fn at(&self, steps: &[PathSegment]) -> Option<Cow<'_, Json>> {
        let Some(first) = steps.first() else { return super::whole(self.groups, self.stored).map(Cow::Owned) };
        let Some(group) = self.groups.iter().find(|group| group.members.contains(first)) else {
            return self.stored.at(steps);
        };
        let mut part = Object::default();
        for member in &group.members {
            if let (PathSegment::Name(name), Some(value)) = (member, self.stored.at(std::slice::from_ref(member))) {
                part.insert_missing(name, || value.into_owned());
            }
        }
        let mut part = group.apply(part);
        // Each site has its own views, so some still name the old path when an upcast arrives.
        let (mut path, mut rules) = (Cow::Borrowed(steps), group.rules.iter());
        loop {
            if let Some(value) = value_at(&mut part, &path) {
                return Some(Cow::Owned(value));
            }
            path = Cow::Owned(rules.find_map(|rule| rule.destination_of(&path))?);
        }
    }
}

/// Returns the value at a path, and avoids a copy by removing it where that is possible.
fn value_at(data: &mut Object, path: &[PathSegment]) -> Option<Json> {
    take(data, path).or_else(|| match path {
        [PathSegment::Name(name), rest @ ..] => data.get(name)?.at(rest).map(Cow::into_owned),
        _ => None,
    })
}
