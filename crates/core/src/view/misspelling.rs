//! Event types and properties that a view passes over, and that nearly match a name in its definition; and
//! events of a type that it names, and that give it nothing.
//!
//! Invariant: this only gives warnings, and never changes a row. Names are compared strictly, since each false warning
//! is repeated by every program that appends: `Recieved` and `unit_price` are near `Received` and `unitPrice`, but
//! `Deactivated` and `line2` are not near `Activated` and `line1`.

use std::collections::BTreeSet;

use uuid::Uuid;

use super::columns::{Column, Selector, Source};
use super::definition::View;
use super::path::{EventView, Path, Root, Step};
use super::reading::{Reading, RowEffect};
use crate::fold::Effect;

/// Minimum letters of the longer name for a wrong letter to count as a slip.
const LETTERS_MIN: usize = 3;
/// Maximum misspellings that are reported for one view.
const REPORTED_MAX: usize = 100;

/// A probable mistake in events of one type, or in the view's definition.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Misspelling {
    /// Type of the events.
    pub kind: String,
    slip: Slip,
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Slip {
    /// The type is near this one of the definition.
    Type(String),
    /// A property of the event is near one of the definition.
    Property { found: String, expected: String },
    /// The definition names the type, and the event has nothing at any path for it. This is the first.
    NoValue(String),
    /// The definition names the type, and the event lacks the view's key.
    NoKey,
}

impl Misspelling {
    /// Returns the warning for a view with this quoted name.
    pub fn warning(&self, view: &str) -> String {
        let kind = &self.kind;
        match &self.slip {
            Slip::Type(expected) => {
                format!("view {view} reads events of type \"{expected}\", but an event has the type \"{kind}\"")
            }
            Slip::Property { found, expected } => {
                format!(
                    "view {view} reads the property \"{expected}\", but an event of type \"{kind}\" has \"{found}\""
                )
            }
            Slip::NoValue(path) => {
                format!("view {view} reads {path}, but an event of type \"{kind}\" has nothing there")
            }
            Slip::NoKey => format!("view {view} skips an event of type \"{kind}\", since it lacks the view's key"),
        }
    }
}

/// The misspellings found in the events of one view. Each is reported once.
#[derive(Debug, Default)]
pub struct Misspellings {
    known: BTreeSet<Misspelling>,
    unreported: Vec<(Misspelling, Uuid)>,
}

impl Misspellings {
    /// Checks an event that the view has read. An event that gives a value to every column costs nothing more.
    pub fn check(&mut self, view: &View, event: &EventView<'_>, reading: &Reading) {
        let slip = match (reading, reading.rows().first()) {
            (_, Some(RowEffect { effect: Effect::Fold(columns), .. })) if columns.iter().any(Vec::is_empty) => {
                let idle = view.columns.0.iter().zip(columns).filter(|(_, operations)| operations.is_empty());
                let mut paths = idle.flat_map(|(column, _)| paths_of(column, event.kind)).chain(paths_of_query(view));
                let misspelt =
                    misspelt_type(view, event).or_else(|| paths.find_map(|path| misspelt_property(view, event, path)));
                misspelt.or_else(|| missing_value(view, event))
            }
            (Reading::NotTaken, _) => misspelt_type(view, event).or_else(|| {
                // The property may be one of a condition, or the array.
                let is_named = view.event_types().any(|named| named == event.kind);
                paths_of_query(view).filter(|_| is_named).find_map(|path| misspelt_property(view, event, path))
            }),
            (Reading::NoKey | Reading::Event { .. }, None) => {
                let misspelt = paths_of_key(view).find_map(|path| misspelt_property(view, event, path));
                misspelt.or_else(|| view.event_types().any(|named| named == event.kind).then_some(Slip::NoKey))
            }
            _ => None,
        };
        // A forgotten event lacks its key and properties on purpose.
        let slip = slip.filter(|_| !event.is_shortened());
        let found = slip.map(|slip| Misspelling { kind: event.kind.to_owned(), slip });
        if let Some(found) = found.filter(|found| self.known.len() < REPORTED_MAX && !self.known.contains(found)) {
            self.known.insert(found.clone());
            self.unreported.push((found, event.id));
        }
    }

    /// Returns the misspellings that were found since the last call, each with the id of its first event.
    pub fn take(&mut self) -> Vec<(Misspelling, Uuid)> {
        std::mem::take(&mut self.unreported)
    }
}

fn misspelt_type(view: &View, event: &EventView<'_>) -> Option<Slip> {
    if view.event_types().any(|named| named == event.kind) {
        return None;
    }
    view.event_types().find(|named| is_near(named, event.kind)).map(|named| Slip::Type(named.to_owned()))
}

fn missing_value(view: &View, event: &EventView<'_>) -> Option<Slip> {
    let by_type = view.columns.0.iter().filter(|column| matches!(column.value, Some(Selector::ByType(_))));
    let first = by_type.flat_map(|column| paths_of(column, event.kind)).next()?;
    let mut paths = view.columns.0.iter().flat_map(|column| paths_of(column, event.kind));
    let is_empty = paths.all(|path| path.find(event).is_none());
    is_empty.then(|| Slip::NoValue(Path { negated: false, ..first.clone() }.to_string()))
}

/// Looks for a property with a similar name beside the first step of a path that leads nowhere.
fn misspelt_property(view: &View, event: &EventView<'_>, path: &Path) -> Option<Slip> {
    let document = match path.root {
        Root::Data => event.data,
        Root::Meta => event.meta,
        _ => return None,
    };
    let missing = (0..path.steps.len()).find(|at| path.steps.get(..=*at).and_then(|to| document.at(to)).is_none())?;
    let (parent, [Step::Name(expected), ..]) = path.steps.split_at(missing) else { return None };
    let is_read = |name: &str| {
        let of_columns = view.columns.0.iter().flat_map(|column| paths_of(column, event.kind));
        let mut paths = of_columns.chain(paths_of_key(view));
        paths.any(|other| matches!(other.steps.strip_prefix(parent), Some([Step::Name(read), ..]) if read == name))
    };
    let found = document.find_name(parent, &|name| is_near(expected, name) && !is_read(name))?;
    Some(Slip::Property { found, expected: expected.clone() })
}

fn paths_of_query(view: &View) -> impl Iterator<Item = &Path> {
    view.query.iter().flat_map(|query| query.paths())
}

/// Returns the paths that the key may depend on.
fn paths_of_key(view: &View) -> impl Iterator<Item = &Path> {
    view.key.0.iter().filter_map(|part| part.path.as_ref()).chain(paths_of_query(view))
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
    use crate::chain::HASH;
    use crate::{Hlc, Json, Limits, SiteId};

    fn warnings(key: &str, events: &[(&str, &str)]) -> Vec<String> {
        let columns = r#"{"on_hand": {"fold": "sum", "value": {"Received": "qty", "Sold": "-qty"}},
                          "price": {"fold": "lww", "value": "item.unitPrice"},
                          "lat": {"fold": "lww", "value": "lat"}, "alt": {"fold": "lww", "value": "alt"}}"#;
        let (key, columns) = (key.parse().unwrap(), columns.parse().unwrap());
        let view =
            View { query: None, key, filter: None, types: None, deletes: Vec::new(), begins: Vec::new(), columns };
        let mut found = Misspellings::default();
        for (kind, data) in events {
            let data = Json::parse(data, Limits::default()).unwrap();
            let (id, site, hlc) = (Uuid::nil(), SiteId(Uuid::nil()), Hlc::MIN);
            // Data that is null stands for an event that was forgotten.
            let meta = if data == Json::Null { format!(r#"{{"{HASH}": ""}}"#) } else { "{}".to_owned() };
            let meta = Json::parse(&meta, Limits::default()).unwrap();
            let event = EventView { key: Some("a"), kind, id, site, hlc, data: &data, meta: &meta };
            found.check(&view, &event, &view.read(&event));
        }
        found.take().iter().map(|(found, _)| found.warning("v")).collect()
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
    fn an_event_of_a_named_type_that_gives_nothing_is_reported() {
        let no_value = r#"view v reads qty, but an event of type "Sold" has nothing there"#;
        assert_eq!(warnings("@key", &[("Sold", r#"{"quantity": 1}"#), ("Sold", "7")]), [no_value]);
        let no_key = r#"view v skips an event of type "Sold", since it lacks the view's key"#;
        assert_eq!(warnings("shop", &[("Sold", r#"{"qty": 1}"#), ("Counted", "{}")]), [no_key]);
        assert_eq!(warnings("shop", &[("Sold", "null")]), [""; 0]);
    }

    #[test]
    fn other_types_and_absent_properties_are_not_reported() {
        let events = [
            ("Counted", r#"{"qyt": 1}"#),
            ("Sold", r#"{"qty": null}"#),
            ("Sold", r#"{"lat": 1}"#),
            ("Moved", r#"{"lat": 1}"#),
        ];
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
