//! Paths to values in events: `['-'] [@field .] segment ('.' segment | '[' n ']')*`.
//!
//! Invariant: a path leads to one value or to none. Arrays are not unwrapped, and there are no wildcards.

use std::borrow::Cow;
use std::fmt;
use std::str::FromStr;

use uuid::Uuid;

use crate::hlc::Hlc;
use crate::id::SiteId;
use crate::json::Json;
use crate::lexer::{Cursor, LanguageError, LanguageProblem};
use crate::suggest::similar;

/// A JSON document that paths lead into. It is either parsed, or in a store's own form, of which only the requested
/// parts are read.
pub trait Document: fmt::Debug {
    /// Returns the value at the end of these steps, or None if they lead nowhere.
    fn at(&self, steps: &[PathSegment]) -> Option<Cow<'_, Json>>;

    /// Returns the first wanted name among the properties of the object at the end of these steps.
    fn find_name(&self, steps: &[PathSegment], is_wanted: &dyn Fn(&str) -> bool) -> Option<String> {
        let Json::Object(object) = &*self.at(steps)? else { return None };
        object.entries().iter().map(|(name, _)| name).find(|name| is_wanted(name)).cloned()
    }

    /// Returns whether the whole document is an object.
    fn is_object(&self) -> bool {
        matches!(self.at(&[]).as_deref(), Some(Json::Object(_)))
    }
}

impl Document for Json {
    fn at(&self, steps: &[PathSegment]) -> Option<Cow<'_, Json>> {
        let mut place = self;
        for step in steps {
            place = match (step, place) {
                (PathSegment::Name(name), Json::Object(object)) => object.get(name)?,
                (PathSegment::Index(index), Json::Array(items)) => items.get(usize::try_from(*index).ok()?)?,
                _ => return None,
            };
        }
        Some(Cow::Borrowed(place))
    }
}

/// An event as views see it.
#[derive(Debug, Clone, Copy)]
pub struct EventView<'a> {
    /// Entity that the event is about.
    pub key: Option<&'a str>,
    /// Type of the event.
    pub kind: &'a str,
    /// Id of the event.
    pub id: Uuid,
    /// Site that wrote the event.
    pub site: SiteId,
    /// Stamp of the event.
    pub hlc: Hlc,
    /// Data of the event.
    pub data: &'a dyn Document,
    /// Metadata of the event.
    pub meta: &'a dyn Document,
}

impl EventView<'_> {
    /// Returns true if the event was forgotten, so that only a part of it is left.
    pub(crate) fn is_shortened(&self) -> bool {
        self.meta.at(&[PathSegment::Name(crate::chain::HASH.to_owned())]).is_some()
    }
}

/// Start of a path.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[allow(missing_docs, reason = "each is the event's field of that name")]
pub enum Root {
    Data,
    Meta,
    Key,
    Type,
    Id,
    Site,
    Hlc,
    /// The key up to its first slash. In a scope, that names a table.
    Table,
    /// The key after its first slash.
    Row,
}

impl Root {
    /// Returns the field of an event that has the value.
    pub fn field(self) -> Root {
        if matches!(self, Root::Table | Root::Row) { Root::Key } else { self }
    }
}

/// Event fields that are named with `@`.
const FIELDS: [(Root, &str); 8] = [
    (Root::Key, "key"),
    (Root::Type, "type"),
    (Root::Id, "id"),
    (Root::Site, "site"),
    (Root::Hlc, "hlc"),
    (Root::Meta, "meta"),
    (Root::Table, "table"),
    (Root::Row, "row"),
];

/// The value of a column that stands for all of an event's data.
pub(crate) const WHOLE_DATA: &str = "@data";

/// One step of a path.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum PathSegment {
    /// A property of an object.
    Name(String),
    /// An element of an array, counted from 0.
    Index(u32),
}

/// A path to a value in an event.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Path {
    /// True if the number at the end of the path is negated.
    pub negated: bool,
    /// Start of the path.
    pub root: Root,
    /// Steps from there.
    pub steps: Vec<PathSegment>,
}

impl Path {
    /// Returns the value at the end of the path, without negation, or None if the path leads nowhere.
    pub fn find<'a>(&self, event: &EventView<'a>) -> Option<Cow<'a, Json>> {
        let text = |text: &str| Some(Cow::Owned(Json::String(text.to_owned())));
        match self.root {
            Root::Data => event.data.at(&self.steps),
            Root::Meta => event.meta.at(&self.steps),
            Root::Key => text(event.key?),
            Root::Table => text(event.key?.split_once('/')?.0),
            Root::Row => text(event.key?.split_once('/')?.1),
            Root::Type => text(event.kind),
            Root::Id => text(&event.id.to_string()),
            Root::Site => text(&event.site.to_string()),
            Root::Hlc => text(&event.hlc.to_string()),
        }
    }

    /// Default name of a column that reads this path.
    pub(crate) fn default_name(&self) -> Option<&str> {
        match self.steps.last() {
            Some(PathSegment::Name(name)) => Some(name),
            Some(PathSegment::Index(_)) => None,
            None => FIELDS.into_iter().find_map(|(root, name)| (root == self.root).then_some(name)),
        }
    }

    pub(crate) fn read(cursor: &mut Cursor<'_>) -> Result<Path, LanguageError> {
        cursor.skip_spaces();
        let negated = cursor.take("-");
        let at = cursor.offset();
        let (root, mut needs_name) = if cursor.take("@") {
            let name = cursor.bare().unwrap_or_default();
            let field = FIELDS.into_iter().find(|(_, field)| *field == name);
            let (root, field) = field.ok_or_else(|| LanguageError {
                offset: at,
                problem: LanguageProblem::UnknownField {
                    name: crate::datum::excerpt(name),
                    suggestion: similar(name, FIELDS.map(|(_, field)| field)),
                },
            })?;
            if root != Root::Meta && cursor.rest().starts_with(['.', '[']) {
                return Err(cursor.error(LanguageProblem::NoParts { field }));
            }
            (root, cursor.take("."))
        } else {
            (Root::Data, true)
        };
        if root == Root::Data && ["$.", "$["].iter().any(|start| cursor.rest().starts_with(start)) {
            return Err(cursor.error(LanguageProblem::JsonPath));
        }
        let mut steps = Vec::new();
        loop {
            if needs_name {
                steps.push(PathSegment::Name(cursor.name("a path, as in place or order.lines[0].sku")?));
            }
            needs_name = cursor.take(".");
            if !needs_name {
                if steps.is_empty() || !cursor.take("[") {
                    break;
                }
                let not_an_index = cursor.error(LanguageProblem::Index);
                let digits = cursor.number_text();
                let plain = !digits.is_empty() && digits.bytes().all(|byte| byte.is_ascii_digit());
                let index = plain.then(|| digits.parse().ok()).flatten().filter(|index| *index <= i32::MAX as u32);
                steps.push(PathSegment::Index(index.ok_or(not_an_index)?));
                if !cursor.take("]") {
                    return Err(cursor.expected("']'"));
                }
            }
        }
        Ok(Path { negated, root, steps })
    }
}

impl FromStr for Path {
    type Err = LanguageError;

    fn from_str(text: &str) -> Result<Path, LanguageError> {
        let mut cursor = Cursor::new(text)?;
        let path = Path::read(&mut cursor)?;
        cursor.end("'.', '[' or the end of the path")?;
        Ok(path)
    }
}

impl fmt::Display for Path {
    /// Prints one canonical spelling, in which names are quoted only if necessary.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(if self.negated { "-" } else { "" })?;
        let field = FIELDS.into_iter().find(|(root, _)| *root == self.root);
        if let Some((_, field)) = field {
            write!(f, "@{field}")?;
        } else if self.steps.is_empty() {
            f.write_str(WHOLE_DATA)?;
        }
        for (at, step) in self.steps.iter().enumerate() {
            match step {
                PathSegment::Index(index) => write!(f, "[{index}]")?,
                PathSegment::Name(name) => {
                    f.write_str(if at > 0 || field.is_some() { "." } else { "" })?;
                    let bare = name != "$" && Cursor::new(name).is_ok_and(|mut cursor| cursor.bare() == Some(name));
                    match bare {
                        true => f.write_str(name)?,
                        false => write!(f, "{}", Json::String(name.clone()))?,
                    }
                }
            }
        }
        Ok(())
    }
}
