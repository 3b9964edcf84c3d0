//! The parts of forgotten events that stay, as paths of the view language: `qty`, `address.city`, `@key`, `@meta.till`.

use super::{Content, ForgetError};
use crate::Event;
use crate::json::{Json, Object};
use crate::path::{Path, PathSegment, Root};
use crate::tracked::ADD;
use crate::upcast::Upcasts;
use crate::view::{self, View};

/// Stands between a path and the only event type to which it applies.
const OF_TYPE: &str = " of ";

/// Paths to the parts that stay.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Keep {
    given: Vec<Path>,
    implied: Vec<Implied>,
}

/// Another place at which events have the value of a given path.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Implied {
    path: Path,
    /// Number of the given path; None for a path that was read from an order.
    given: Option<usize>,
    /// The only event type to which it applies.
    kind: Option<String>,
}

impl Keep {
    /// Parses paths that a person gave.
    pub fn parse(paths: &[String]) -> Result<Keep, ForgetError> {
        let parse = |text: &String| path(text).map_err(|why| ForgetError::Path { path: text.clone(), why });
        paths.iter().map(parse).collect::<Result<_, _>>().map(Keep::new)
    }

    /// Returns the paths to the values and amounts of a tracked table's columns, by their names in events.
    pub fn of_columns(names: &[String]) -> Result<Keep, ForgetError> {
        if names.iter().any(|name| name == "@key") {
            return Err(ForgetError::WholeRows);
        }
        let path = |steps| Path { negated: false, root: Root::Data, steps };
        let values = Keep::new(names.iter().map(|name| path(vec![PathSegment::Name(name.clone())])).collect());
        Ok(values
            .with(None, |value| vec![path([vec![PathSegment::Name(ADD.to_owned())], value.steps.clone()].concat())]))
    }

    /// Adds the places at which stored events have the values that readers see at the paths. Fails if more would stay
    /// than readers see there.
    pub fn with_old_forms(mut self, upcasts: &Upcasts) -> Result<Keep, ForgetError> {
        for kind in upcasts.kinds() {
            self = self.with(Some(kind), |path| upcasts.stored_paths(Some(kind), path));
            let stored = |given| upcasts.stored_paths(Some(kind), given).into_iter().map(move |path| (given, path));
            let stored = self.given.iter().filter(|path| path.root == Root::Data).flat_map(stored).collect::<Vec<_>>();
            let is_kept = |steps: &[PathSegment]| stored.iter().any(|(_, path)| steps.starts_with(&path.steps));
            for (from, _) in upcasts.removals(kind).filter(|(_, to)| !to.is_some_and(is_kept)) {
                let contains = |path: &Path| from.len() > path.steps.len() && from.starts_with(&path.steps);
                if let Some((given, _)) = stored.iter().find(|(_, path)| contains(path)) {
                    let part = Path { negated: false, root: Root::Data, steps: from.to_vec() }.to_string();
                    return Err(ForgetError::Upcast { path: given.to_string(), part });
                }
            }
        }
        Ok(self)
    }

    /// Adds every place to which upcasts move a part of the values at the paths, and the old forms of those places.
    pub(crate) fn with_moves(mut self, upcasts: &Upcasts) -> Keep {
        for kind in upcasts.kinds() {
            self = self.with(Some(kind), |path| {
                let mut places = upcasts.stored_paths(Some(kind), path);
                for (from, to) in upcasts.removals(kind).filter(|_| path.root == Root::Data) {
                    let is_part = |place: &Path| from.len() > place.steps.len() && from.starts_with(&place.steps);
                    if let Some(to) = to.filter(|_| places.iter().any(is_part)) {
                        places.extend(upcasts.stored_paths(Some(kind), &Path { steps: to.to_vec(), ..*path }));
                    }
                }
                places
            });
        }
        self
    }

    fn with(mut self, kind: Option<&str>, others: impl Fn(&Path) -> Vec<Path>) -> Keep {
        for (number, given) in self.given.iter().enumerate() {
            let implied = |path| Implied { path, given: Some(number), kind: kind.map(str::to_owned) };
            self.implied.extend(others(given).into_iter().filter(|other| other != given).map(implied));
        }
        self
    }

    fn new(given: Vec<Path>) -> Keep {
        Keep { given, implied: Vec::new() }
    }

    /// Reads the paths of an order; one that is invalid keeps nothing.
    pub fn read(paths: &[String]) -> Keep {
        let of_type = |text: &String| {
            text.match_indices(OF_TYPE).find_map(|(at, _)| {
                let (before, rest) = text.split_at(at);
                let kind = rest.strip_prefix(OF_TYPE).map(str::to_owned);
                Some(Implied { path: path(before).ok()?, given: None, kind })
            })
        };
        let given = paths.iter().filter_map(|text| path(text).ok()).collect();
        Keep { given, implied: paths.iter().filter_map(of_type).collect() }
    }

    /// Returns the paths as an order has them.
    pub fn texts(&self) -> Vec<String> {
        let implied = self.implied.iter().map(|Implied { path, kind, .. }| match kind {
            Some(kind) => format!("{path}{OF_TYPE}{kind}"),
            None => path.to_string(),
        });
        self.given.iter().map(Path::to_string).chain(implied).collect()
    }

    /// Returns true if all that a view reads stays, so that an order changes none of its rows.
    pub fn spares(&self, view: &View) -> bool {
        view::paths(view).iter().all(|(read, _)| {
            !matches!(read.root.field(), Root::Data | Root::Meta | Root::Key)
                || self.given.iter().any(|kept| kept.root == read.root.field() && read.steps.starts_with(&kept.steps))
        })
    }

    /// Returns true if something stays that a view reads.
    pub fn feeds(&self, view: &View) -> bool {
        let overlap =
            |a: &Path, b: &Path| a.root == b.root.field() && a.steps.iter().zip(&b.steps).all(|(a, b)| a == b);
        view::paths(view).iter().any(|(read, _)| self.given.iter().any(|kept| overlap(kept, read)))
    }

    /// Returns the parts of an event that stay.
    pub fn of_event(&self, event: &Event) -> Content {
        self.parts(&Content::of(event), |kind| kind == event.kind)
    }

    /// Returns the parts of a content that stay in an event of some type.
    pub fn of(&self, content: &Content) -> Content {
        self.parts(content, |_| true)
    }

    fn parts(&self, content: &Content, applies: impl Fn(&str) -> bool) -> Content {
        let implied = self.implied.iter().filter(|implied| implied.kind.as_deref().is_none_or(&applies));
        let paths = self.given.iter().chain(implied.map(|implied| &implied.path));
        let below = |root| paths.clone().filter(move |path| path.root == root).map(|path| path.steps.as_slice());
        Content {
            key: below(Root::Key).next().and_then(|_| content.key.clone()),
            data: kept(&content.data, &below(Root::Data).collect::<Vec<_>>()),
            meta: kept(&content.meta, &below(Root::Meta).collect::<Vec<_>>()),
        }
    }

    /// Returns the paths at which none of these contents has anything.
    pub(super) fn unused<'a>(&self, contents: impl Iterator<Item = &'a Content> + Clone) -> Vec<String> {
        let is_unused = |(number, path): &(usize, &Path)| {
            let implied = self.implied.iter().filter(|implied| implied.given == Some(*number)).cloned().collect();
            let keep = Keep { given: vec![(*path).clone()], implied };
            contents.clone().all(|content| keep.of(content) == Content::default())
        };
        self.given.iter().enumerate().filter(is_unused).map(|(_, path)| path.to_string()).collect()
    }
}

fn path(text: &str) -> Result<Path, String> {
    let path = text.parse::<Path>().map_err(|error| error.to_string())?;
    match path.root {
        _ if path.negated => Err("a value stays as it is, so the path cannot have a sign".to_owned()),
        _ if path.steps.iter().any(|step| matches!(step, PathSegment::Index(_))) => {
            Err("an array stays as a whole or not at all".to_owned())
        }
        Root::Data | Root::Meta | Root::Key => Ok(path),
        Root::Table | Root::Row => Err("a key stays as a whole, by @key, or not at all".to_owned()),
        Root::Type | Root::Id | Root::Site | Root::Hlc => Err("type, id, site and time always stay".to_owned()),
    }
}

fn kept(object: &Object, paths: &[&[PathSegment]]) -> Object {
    if paths.iter().any(|steps| steps.is_empty()) {
        return object.clone();
    }
    let member = |(name, value): &(String, Json)| {
        let steps = paths.iter().filter_map(|steps| steps.split_first());
        let here = steps.filter(|(first, _)| matches!(first, PathSegment::Name(first) if first == name));
        let below: Vec<&[PathSegment]> = here.map(|(_, rest)| rest).collect();
        let value = match value {
            _ if below.iter().any(|steps| steps.is_empty()) => value.clone(),
            Json::Object(inner) if !below.is_empty() => {
                Json::Object(Some(kept(inner, &below)).filter(|inner| !inner.entries().is_empty())?)
            }
            _ => return None,
        };
        Some((name.clone(), value))
    };
    Object::of(object.entries().iter().filter_map(member).collect())
}
