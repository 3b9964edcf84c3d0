//! Event types and properties that a view passes over, and that nearly match a name in its definition.
//!
//! Invariant: this only gives warnings, and never changes a row. Names are compared strictly, since each false warning
//! is repeated by every program that appends: `Recieved` and `unit_price` are near `Received` and `unitPrice`, but
//! `Deactivated` and `line2` are not near `Activated` and `line1`.

use std::collections::BTreeSet;

use super::columns::{Column, Source};
use super::definition::{Reading, View};
use super::path::{EventView, Path, Root, Step};
use crate::fold::Effect;

/// Minimum letters of the longer name for a wrong letter to count as a slip.
const LETTERS_MIN: usize = 3;
/// Maximum misspellings that are reported for one view.
const REPORTED_MAX: usize = 100;

/// A name in an event that is probably misspelt there, or in the view's definition.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Misspelling {
    /// Type of the event.
    pub kind: String,
    /// The event's property; None if its type is misspelt.
    pub property: Option<String>,
    /// The name in the view's definition.
    pub expected: String,
}

impl Misspelling {
    /// Returns the warning for a view with this quoted name.
    pub fn warning(&self, view: &str) -> String {
        let Misspelling { kind, property, expected } = self;
        match property {
            None => format!("view {view} reads events of type \"{expected}\", but an event has the type \"{kind}\""),
            Some(property) => {
                format!(
                    "view {view} reads the property \"{expected}\", but an event of type \"{kind}\" has \"{property}\""
                )
            }
        }
    }
}

/// The misspellings found in the events of one view. Each is reported once.
#[derive(Debug, Default)]
pub struct Misspellings {
    known: BTreeSet<Misspelling>,
    unreported: Vec<Misspelling>,
}

impl Misspellings {
    /// Checks an event that the view has read. An event that gives a value to every column costs nothing more.
    pub fn check(&mut self, view: &View, event: &EventView<'_>, reading: &Reading) {
        let found = match reading {
            Reading::Event { effect: Effect::Fold(columns), .. } if columns.iter().any(Vec::is_empty) => {
                let idle = view.columns.0.iter().zip(columns).filter(|(_, operations)| operations.is_empty());
                let mut paths = idle.flat_map(|(column, _)| paths_of(column, event.kind));
                misspelt_type(view, event).or_else(|| paths.find_map(|path| misspelt_property(view, event, path)))
            }
            Reading::NotTaken => misspelt_type(view, event),
            Reading::NoKey => view.key.0.iter().find_map(|part| misspelt_property(view, event, &part.path)),
            _ => None,
        };
        if let Some(found) = found.filter(|found| self.known.len() < REPORTED_MAX && !self.known.contains(found)) {
            self.known.insert(found.clone());
            self.unreported.push(found);
        }
    }

    /// Returns the misspellings that were found since the last call.
    pub fn take(&mut self) -> Vec<Misspelling> {
        std::mem::take(&mut self.unreported)
    }
}

fn misspelt_type(view: &View, event: &EventView<'_>) -> Option<Misspelling> {
    if view.event_types().any(|named| named == event.kind) {
        return None;
    }
    let expected = view.event_types().find(|named| is_near(named, event.kind))?;
    Some(Misspelling { kind: event.kind.to_owned(), property: None, expected: expected.to_owned() })
}

/// Looks for a property with a similar name beside the first step of a path that leads nowhere.
fn misspelt_property(view: &View, event: &EventView<'_>, path: &Path) -> Option<Misspelling> {
    let document = match path.root {
        Root::Data => event.data,
        Root::Meta => event.meta,
        _ => return None,
    };
    let missing = (0..path.steps.len()).find(|at| path.steps.get(..=*at).and_then(|to| document.at(to)).is_none())?;
    let (parent, [Step::Name(expected), ..]) = path.steps.split_at(missing) else { return None };
    let is_read = |name: &str| {
        let of_columns = view.columns.0.iter().flat_map(|column| paths_of(column, event.kind));
        let mut paths = of_columns.chain(view.key.0.iter().map(|part| &part.path));
        paths.any(|other| matches!(other.steps.strip_prefix(parent), Some([Step::Name(read), ..]) if read == name))
    };
    let property = document.find_name(parent, &|name| is_near(expected, name) && !is_read(name))?;
    Some(Misspelling { kind: event.kind.to_owned(), property: Some(property), expected: expected.clone() })
}

/// Returns the paths that a column follows in events of a type.
fn paths_of<'a>(column: &'a Column, kind: &'a str) -> impl Iterator<Item = &'a Path> {
    let selectors = [&column.value, &column.by, &column.remove, &column.key].into_iter().flatten();
    selectors.filter_map(|selector| match selector.of(kind)? {
        Source::Path(path) => Some(path),
        Source::Constant(_) => None,
    })
}

/// Returns whether two names differ only in case and separators, and in at most one letter that is missing, wrong or
/// swapped with the next.
fn is_near(a: &str, b: &str) -> bool {
    let letters = |name| str::chars(name).filter(|c| !matches!(c, '_' | '-' | ' ')).map(|c| c.to_ascii_lowercase());
    let common = letters(a).zip(letters(b)).take_while(|(a, b)| a == b).count();
    let rest = |name, skipped| letters(name).skip(common + skipped);
    let (first, second) = (rest(a, 0).next(), rest(b, 0).next());
    if first.is_none() && second.is_none() {
        return true;
    }
    if first.into_iter().chain(second).any(char::is_numeric) {
        return false;
    }
    let is_swapped = || first == rest(b, 1).next() && second == rest(a, 1).next() && rest(a, 2).eq(rest(b, 2));
    let is_slip = rest(a, 1).eq(rest(b, 1)) || rest(a, 1).eq(rest(b, 0)) || rest(a, 0).eq(rest(b, 1)) || is_swapped();
    is_slip && letters(a).count().max(letters(b).count()) >= LETTERS_MIN
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Hlc, Json, Limits, SiteId};
    use uuid::Uuid;

    fn warnings(key: &str, events: &[(&str, &str)]) -> Vec<String> {
        let columns = r#"{"on_hand": {"fold": "sum", "value": {"Received": "qty", "Sold": "-qty"}},
                          "price": {"fold": "lww", "value": "item.unitPrice"},
                          "lat": {"fold": "lww", "value": "lat"}, "alt": {"fold": "lww", "value": "alt"}}"#;
        let (key, columns) = (key.parse().unwrap(), columns.parse().unwrap());
        let view = View { key, filter: None, types: None, deletes: Vec::new(), begins: Vec::new(), columns };
        let mut found = Misspellings::default();
        for (kind, data) in events {
            let data = Json::parse(data, Limits::default()).unwrap();
            let (id, site, hlc) = (Uuid::nil(), SiteId(Uuid::nil()), Hlc::MIN);
            let event = EventView { key: Some("a"), kind, id, site, hlc, data: &data, meta: &Json::Null };
            found.check(&view, &event, &view.read(&event));
        }
        found.take().iter().map(|found| found.warning("v")).collect()
    }

    #[test]
    fn misspelt_types_and_properties_are_reported_once() {
        let events = [
            ("Recieved", r#"{"qty": 1}"#),
            ("Recieved", r#"{"qty": 2}"#),
            ("Sold", r#"{"qyt": 1}"#),
            ("Priced", r#"{"item": {"unit_price": 3}}"#),
        ];
        let expected = [
            r#"view v reads events of type "Received", but an event has the type "Recieved""#,
            r#"view v reads the property "qty", but an event of type "Sold" has "qyt""#,
            r#"view v reads the property "unitPrice", but an event of type "Priced" has "unit_price""#,
        ];
        assert_eq!(warnings("@key", &events), expected);
        assert_eq!(warnings("shop", &[("Sold", r#"{"Shop": 1}"#)]).len(), 1);
    }

    #[test]
    fn other_types_and_absent_properties_are_not_reported() {
        let events =
            [("Counted", r#"{"qyt": 1}"#), ("Sold", r#"{"note": 1}"#), ("Sold", "7"), ("Moved", r#"{"lat": 1}"#)];
        assert_eq!(warnings("@key", &events), [""; 0]);
    }

    #[test]
    fn names_are_near_if_one_slip_apart() {
        for (a, b) in [("Sold", "sold"), ("Sold", "Sol"), ("Sold", "Slod"), ("qty", "qtty"), ("größe", "grösse")] {
            assert_eq!((is_near(a, b), is_near(b, a)), (a != "größe", a != "größe"), "{a} {b}");
        }
        for (a, b) in [("Activated", "Deactivated"), ("line1", "line2"), ("line", "line2"), ("x", "y"), ("min", "max")]
        {
            assert!(!is_near(a, b) && !is_near(b, a), "{a} {b}");
        }
    }
}
