//! The effect of one rule on data and on paths.
//!
//! Invariant: a rule never fails. If it cannot be applied, the data stays as it is.

use crate::datum::DatumType;
use crate::json::{Json, Limits, Object};
use crate::path::PathSegment;

/// A rule. Its paths consist of names only; a rename is a move within one object.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Rule {
    pub path: Vec<PathSegment>,
    pub action: Action,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Action {
    Move(Vec<PathSegment>),
    Default(Json),
    Drop,
    Convert(DatumType),
}

impl Rule {
    /// Applies the rule. Returns None if it has no effect.
    pub fn apply(&self, data: &mut Object) -> Option<()> {
        let (object, name) = parent(data, &self.path)?;
        match &self.action {
            Action::Drop => drop(object.remove(name)?),
            Action::Default(value) => object.insert_missing(name, || value.clone()),
            Action::Convert(to) => {
                let value = object.get_mut(name)?;
                *value = converted(value, *to)?;
            }
            Action::Move(to) => {
                let value = object.get(name)?;
                if to.len() > self.path.len() && to.len() + depth(value) > Limits::default().depth {
                    return None;
                }
                create_parent(data, to)?;
                let value = take(data, &self.path)?;
                let (object, name) = parent(data, to)?;
                object.insert_missing(name, || value);
            }
        }
        Some(())
    }

    fn destination(&self) -> Option<&[PathSegment]> {
        if let Action::Move(to) = &self.action { Some(to) } else { None }
    }

    /// Returns the path and the destination, if the rule moves or drops a value.
    pub fn removal(&self) -> Option<(&[PathSegment], Option<&[PathSegment]>)> {
        matches!(self.action, Action::Move(_) | Action::Drop).then(|| (self.path.as_slice(), self.destination()))
    }

    /// Returns the top-level members that the rule reads or writes.
    pub fn members(&self) -> impl Iterator<Item = &PathSegment> {
        self.path.first().into_iter().chain(self.destination().and_then(<[PathSegment]>::first))
    }

    /// Returns the path to which the rule moves the value at a path.
    pub fn destination_of(&self, path: &[PathSegment]) -> Option<Vec<PathSegment>> {
        Some([self.destination()?, path.strip_prefix(self.path.as_slice())?].concat())
    }

    /// Returns the path from which the rule takes the value at a path, or a part of that value.
    pub fn source_of(&self, path: &[PathSegment]) -> Option<Vec<PathSegment>> {
        let to = self.destination().filter(|to| overlap(to, path))?;
        Some([self.path.as_slice(), path.strip_prefix(to).unwrap_or_default()].concat())
    }

    /// Returns this rule's path if a later rule gives it a new meaning. This rule would then damage new events.
    pub fn conflict_with(&self, later: &Rule) -> Option<&[PathSegment]> {
        let conflicts = match (&self.action, &later.action) {
            (Action::Move(_) | Action::Drop, Action::Move(to)) => overlap(&self.path, to),
            (Action::Move(_) | Action::Drop, Action::Default(_)) => later.path.starts_with(&self.path),
            (Action::Convert(first), Action::Convert(second)) => first != second && self.path == later.path,
            _ => false,
        };
        conflicts.then_some(&self.path)
    }
}

/// Returns whether one path is the other, or lies within it.
pub(super) fn overlap(a: &[PathSegment], b: &[PathSegment]) -> bool {
    a.starts_with(b) || b.starts_with(a)
}

/// Removes and returns the value at a path of names.
pub(super) fn take(data: &mut Object, path: &[PathSegment]) -> Option<Json> {
    let (object, name) = parent(data, path)?;
    object.remove(name)
}

/// Returns the object in which a path ends, and the path's last name.
fn parent<'d, 'p>(data: &'d mut Object, path: &'p [PathSegment]) -> Option<(&'d mut Object, &'p str)> {
    match path {
        [PathSegment::Name(name)] => Some((data, name)),
        [PathSegment::Name(name), rest @ ..] => match data.get_mut(name)? {
            Json::Object(inner) => parent(inner, rest),
            _ => None,
        },
        _ => None,
    }
}

/// Creates the object in which a path ends. Returns None if another value is in the way.
fn create_parent(data: &mut Object, path: &[PathSegment]) -> Option<()> {
    match path {
        [PathSegment::Name(name), rest @ ..] if !rest.is_empty() => {
            data.insert_missing(name, || Json::Object(Object::default()));
            match data.get_mut(name)? {
                Json::Object(inner) => create_parent(inner, rest),
                _ => None,
            }
        }
        _ => Some(()),
    }
}

/// Casts a scalar as a view's column does. Returns None if it has the type already, or cannot be cast.
fn converted(value: &Json, to: DatumType) -> Option<Json> {
    match (value, to) {
        (Json::Array(_) | Json::Object(_), _)
        | (Json::Number(_), DatumType::Numeric)
        | (Json::String(_), DatumType::Text) => None,
        _ => Json::parse(&to.cast(value).ok()??.json_text(), Limits::default()).ok(),
    }
}

fn depth(value: &Json) -> usize {
    let (mut deepest, mut open) = (0, vec![(value, 1)]);
    while let Some((value, level)) = open.pop() {
        match value {
            Json::Array(items) => open.extend(items.iter().map(|item| (item, level + 1))),
            Json::Object(object) => open.extend(object.entries().iter().map(|(_, item)| (item, level + 1))),
            _ => continue,
        }
        deepest = deepest.max(level);
    }
    deepest
}
