//! Event types and properties that a view passes over, and that nearly match a name in its definition; and
//! events that are meant for the view, and that lack its key or give it nothing.
//!
//! Invariant: this only gives warnings, and never changes a row. Names are compared strictly, since each false warning
//! is repeated by every program that appends: `Recieved` and `unit_price` are near `Received` and `unitPrice`, but
//! `Deactivated` and `line2` are not near `Activated` and `line1`.

use std::collections::{BTreeMap, BTreeSet};

use uuid::Uuid;

use super::ignored::{FURTHER_EVENTS, Ignored};
use super::type_schemas::TypeSchemas;
use super::undefined_types::OWN_PREFIX;
use crate::datum::Datum;
use crate::fold::{Effect, Operation};
use crate::path::{EventView, Path, PathSegment, Root};
use crate::tracked::CARRIED;
use crate::upcast::ViewInput;
use crate::view::{Column, Reading, RowEffect, Selector, Source, View};

/// Minimum letters of the longer name for a wrong letter to count as a slip.
const LETTERS_MIN: usize = 3;
/// Maximum misspellings that are reported for one view.
const REPORTED_MAX: usize = 100;
/// Maximum ids that are collected for one misspelling.
const IDS_MAX: usize = 100_000;

/// A probable mistake in events of one type, or in the view's definition.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Misspelling {
    kind: String,
    slip: Option<Slip>,
    skip: Option<Skip>,
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Slip {
    /// The type is near this one of the definition.
    Type(String),
    /// A property of the event is near one of the definition.
    Property { parent: Vec<PathSegment>, found: String, expected: String },
    /// The definition names the type, and the event has nothing at any path for it. This is the first.
    NoValue(String),
}

/// Reason to believe that an event without the view's key was meant for the view.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Skip {
    /// The view's query selects the event, or its definition names the type.
    Selected,
    /// The event has a value that a column reads.
    HasValue,
}

impl Misspelling {
    /// Returns the warning for a view with this quoted name. None if the schemas show that there is no mistake.
    fn warning(&self, view: &View, label: &str, schemas: &TypeSchemas) -> Option<String> {
        let kind = &self.kind;
        let slip = self.slip.as_ref().filter(|slip| match slip {
            Slip::Property { parent, found, expected } if schemas.defines(kind) => {
                let steps = |name: &String| [parent.clone(), vec![PathSegment::Name(name.clone())]].concat();
                schemas.confirms_slip(kind, &steps(expected), &steps(found))
            }
            _ => !schemas.defines(kind),
        });
        let never_has_key =
            || paths_of_key(view).any(|path| path.root == Root::Data && schemas.lacks(kind, &path.steps));
        Some(match slip {
            Some(Slip::Type(expected)) => {
                format!("view {label} reads events of type \"{expected}\", but an event has the type \"{kind}\"")
            }
            Some(Slip::Property { found, expected, .. }) => {
                format!(
                    "view {label} reads the property \"{expected}\", but an event of type \"{kind}\" has \"{found}\""
                )
            }
            Some(Slip::NoValue(path)) => {
                format!("view {label} reads {path}, but an event of type \"{kind}\" has nothing there")
            }
            None if self.skip? == Skip::HasValue && never_has_key() => return None,
            None => format!("view {label} skips an event of type \"{kind}\", since it lacks the view's key"),
        })
    }
}

/// The misspellings found in the events of one view.
#[derive(Debug, Default)]
pub struct Misspellings {
    /// The warning of each misspelling that was taken before, if it has one.
    known: BTreeMap<Misspelling, Option<String>>,
    found: Vec<(Misspelling, BTreeSet<Uuid>)>,
}

impl Misspellings {
    /// Checks an event that the view has read. An event that gives a value to every column costs nothing more.
    pub fn check(&mut self, view: &View, input: &ViewInput, event: &EventView<'_>, reading: &Reading) {
        // An upcast changes the names of properties.
        let slip = if input.upcasts.has_type(event.kind) { None } else { slip(view, event, reading) };
        let skip = skip(view, event, reading);
        if slip.is_none() && skip.is_none() {
            return;
        }
        // A forgotten event lacks its key and properties on purpose.
        if event.is_shortened() || event.kind == CARRIED || Some(event.hlc) < input.since {
            return;
        }
        let found = Misspelling { kind: event.kind.to_owned(), slip, skip };
        if let Some((_, ids)) = self.found.iter_mut().find(|(other, _)| *other == found) {
            ids.insert(if ids.len() < IDS_MAX { event.id } else { FURTHER_EVENTS });
        } else if self.found.len() < REPORTED_MAX && !matches!(self.known.get(&found), Some(None)) {
            self.found.push((found, BTreeSet::from([event.id])));
        }
    }

    /// Returns true if there is nothing to take.
    pub fn is_empty(&self) -> bool {
        self.found.is_empty()
    }

    /// Discards the events that were found and not taken.
    pub fn clear(&mut self) {
        self.found.clear();
    }

    /// Returns the events that were found since the last call, for a view with this quoted name. `schemas` is only
    /// called for a new kind of misspelling.
    pub fn take<E>(
        &mut self,
        view: &View,
        label: &str,
        schemas: impl FnOnce() -> Result<TypeSchemas, E>,
    ) -> Result<Vec<Ignored>, E> {
        let are_known = self.found.iter().all(|(found, _)| self.known.contains_key(found));
        let schemas = if are_known { TypeSchemas::default() } else { schemas()? };
        let mut all = Vec::new();
        for (found, ids) in std::mem::take(&mut self.found) {
            let known = self.known.get(&found).cloned();
            let is_new = known.is_none() && self.known.len() < REPORTED_MAX;
            let warning = known.unwrap_or_else(|| found.warning(view, label, &schemas));
            if is_new {
                self.known.insert(found, warning.clone());
            }
            all.extend(warning.map(|message| Ignored { message, ids, is_new }));
        }
        Ok(all)
    }
}

fn slip(view: &View, event: &EventView<'_>, reading: &Reading) -> Option<Slip> {
    match (reading, reading.rows().first()) {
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
            paths_of_key(view).find_map(|path| misspelt_property(view, event, path))
        }
        _ if view.query.is_some() && reading.rows().iter().any(has_null) => {
            paths_of_query(view).find_map(|path| misspelt_property(view, event, path))
        }
        _ => None,
    }
}

/// Returns true if a query gives NULL to a row's key, or to a column that takes it as a value.
fn has_null(row: &RowEffect) -> bool {
    let is_null = |operation: &Operation| matches!(operation, Operation::Write { value: None, .. });
    row.key.iter().any(|part| matches!(part, Datum::Null))
        || matches!(&row.effect, Effect::Fold(columns) if columns.iter().flatten().any(is_null))
}

fn skip(view: &View, event: &EventView<'_>, reading: &Reading) -> Option<Skip> {
    if !matches!(reading, Reading::NoKey | Reading::Event { skipped: 1.., .. }) || event.kind.starts_with(OWN_PREFIX) {
        return None;
    }
    if view.query.is_some() || view.event_types().any(|named| named == event.kind) {
        return Some(Skip::Selected);
    }
    let values = view.columns.0.iter().filter_map(|column| column.value.as_ref()?.of(event.kind));
    let mut properties = values.filter_map(|source| match source {
        Source::Path(path) if path.root == Root::Data && !path.steps.is_empty() => Some(path),
        _ => None,
    });
    properties.any(|path| path.find(event).is_some()).then_some(Skip::HasValue)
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
    let (parent, [PathSegment::Name(expected), ..]) = path.steps.split_at(missing) else { return None };
    let is_read = |name: &str| {
        let of_columns = view.columns.0.iter().flat_map(|column| paths_of(column, event.kind));
        let mut paths = of_columns.chain(paths_of_key(view));
        paths.any(
            |other| matches!(other.steps.strip_prefix(parent), Some([PathSegment::Name(read), ..]) if read == name),
        )
    };
    let found = document.find_name(parent, &|name| is_near(expected, name) && !is_read(name))?;
    Some(Slip::Property { parent: parent.to_vec(), found, expected: expected.clone() })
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
            found.check(&view, &ViewInput::default(), &event, &view.read(&event));
        }
        let found = found.take(&view, "v", || Ok::<_, ()>(TypeSchemas::default())).unwrap();
        found.into_iter().map(|found| found.message).collect()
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
