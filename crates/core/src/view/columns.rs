//! A view's columns, from JSON: `{"on_hand": {"fold": "sum", "value": {"Received": "qty", "Sold": "-qty"}}, …}`.
//!
//! Invariant: columns keep the order in which they were written. Duplicate, unknown and missing properties are refused,
//! with their position.

use std::str::FromStr;

use super::key::NAME_BYTES_MAX;
use crate::crdt::{Kind, UnknownKind};
use crate::datum::{DatumType, UnknownType, did_you_mean, excerpt};
use crate::fold::{Fold, UnknownFold};
use crate::json::{Json, JsonError, JsonProblem, Limits, Scanner, Token};
use crate::lexer::{LanguageError, LanguageProblem};
use crate::path::{Path, Root, WHOLE_DATA};
use crate::suggest::similar;

/// Maximum nesting: columns, their properties, and values by event type. One more level is allowed, so that the error
/// about it can say what was expected.
const DEPTH_MAX: usize = 4;
/// Maximum bytes of a view's columns as text.
const TEXT_BYTES_MAX: usize = 1 << 20;
/// Maximum number of columns; a PostgreSQL table has at most 1600.
const COLUMNS_MAX: usize = 1000;

/// Source of a value.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Source {
    /// A path into the event.
    Path(Path),
    /// A constant: a number, true, false or null.
    Constant(Json),
}

/// Source of a value, depending on the event's type.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Selector {
    /// The same source for every type.
    Any(Source),
    /// A source for each of these types; other types give no value.
    ByType(Vec<(String, Source)>),
}

/// Type of a column.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ColumnType {
    /// A value of this type; for `mv set rw_set`, an array of such values.
    Datum(DatumType),
    /// A CRDT value, for `merge`.
    Crdt(Kind),
}

/// A column of a view.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Column {
    /// Name of the column.
    pub name: String,
    /// Fold that combines the events.
    pub fold: Fold,
    /// Type of the column.
    pub column_type: ColumnType,
    /// Value that an event contributes; for `set rw_set`, the element that it adds. None for a `count` of all events.
    pub value: Option<Selector>,
    /// Value that `lww fww list` compare before the total order.
    pub by: Option<Selector>,
    /// Type that `by` is cast to; None: its value is compared as it comes.
    pub by_type: Option<DatumType>,
    /// Element or key that `set rw_set map` remove.
    pub remove: Option<Selector>,
    /// Key of the entry that a `map` writes.
    pub key: Option<Selector>,
}

/// The columns of a view, in order.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Columns(pub Vec<Column>);

/// Error in the text that defines columns.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{problem}, at byte {offset}")]
pub struct ColumnsError {
    /// Position in bytes, from 0.
    pub offset: usize,
    /// Problem at this position.
    pub problem: ColumnsProblem,
}

/// Problem in the text that defines columns.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ColumnsProblem {
    /// Not JSON.
    #[error(transparent)]
    Json(#[from] JsonProblem),
    /// JSON of another shape.
    #[error("expected {expected}")]
    Shape {
        /// Description of the expected JSON.
        expected: &'static str,
    },
    /// A name that occurs twice.
    #[error("duplicate name {name:?}")]
    Twice {
        /// The name.
        name: String,
    },
    /// A name that is empty, or so long that SQL would truncate it.
    #[error("a column's name must have 1 to 63 bytes")]
    NameLength,
    /// More columns than a view can have.
    #[error("more than {columns_max} columns")]
    TooMany {
        /// The limit.
        columns_max: usize,
    },
    /// No such fold.
    #[error(transparent)]
    Fold(#[from] UnknownFold),
    /// No such type.
    #[error(transparent)]
    Type(#[from] UnknownType),
    /// No such CRDT value.
    #[error(transparent)]
    Kind(#[from] UnknownKind),
    /// A property that the fold does not have.
    #[error("{fold} has no property {name:?}{}", did_you_mean(.suggestion))]
    UnknownProperty {
        /// The fold.
        fold: &'static str,
        /// The property.
        name: String,
        /// Similar property of the fold.
        suggestion: Option<&'static str>,
    },
    /// A property that the fold must have.
    #[error("{fold} needs the property {name:?}")]
    MissingProperty {
        /// The fold.
        fold: &'static str,
        /// The property.
        name: &'static str,
    },
    /// A type that the fold cannot have.
    #[error("{fold} cannot be of type {datum_type}")]
    TypeOfFold {
        /// The fold.
        fold: &'static str,
        /// The type.
        datum_type: &'static str,
    },
    /// A `-` before a path whose value is not a number.
    #[error("only numbers can be negated: leave out the '-'")]
    Negative,
    /// Not a path.
    #[error("invalid path {path:?}: {problem}, at byte {offset} of the path")]
    Path {
        /// The text.
        path: String,
        /// Position in the path, in bytes.
        offset: usize,
        /// Problem at this position.
        problem: LanguageProblem,
    },
}

/// A JSON value with its position in the text. Objects keep their order.
struct Node {
    offset: usize,
    value: NodeValue,
}

enum NodeValue {
    Object(Vec<Entry>),
    Array,
    Scalar(Json),
}

struct Entry {
    name: String,
    offset: usize,
    node: Node,
}

fn at(offset: usize, problem: impl Into<ColumnsProblem>) -> ColumnsError {
    ColumnsError { offset, problem: problem.into() }
}

impl From<JsonError> for ColumnsError {
    fn from(error: JsonError) -> ColumnsError {
        at(error.offset, error.problem)
    }
}

/// Reads the next value. Recurses as deep as the scanner allows, which is [`DEPTH_MAX`].
fn node(scanner: &mut Scanner<'_>) -> Result<Option<Node>, ColumnsError> {
    let token = scanner.next_token()?;
    let offset = scanner.token_offset();
    let scalar = |json| Some(NodeValue::Scalar(json));
    let value = match token {
        Some(Token::BeginObject) => Some(NodeValue::Object(entries(scanner)?)),
        Some(Token::BeginArray) => {
            while node(scanner)?.is_some() {}
            Some(NodeValue::Array)
        }
        Some(Token::Null) => scalar(Json::Null),
        Some(Token::Bool(value)) => scalar(Json::Bool(value)),
        Some(Token::String(text)) => scalar(Json::String(text.into_owned())),
        Some(Token::Number(number)) => scalar(Json::parse(number, Limits::default())?),
        Some(Token::EndArray | Token::EndObject | Token::Key(_)) | None => None,
    };
    Ok(value.map(|value| Node { offset, value }))
}

fn entries(scanner: &mut Scanner<'_>) -> Result<Vec<Entry>, ColumnsError> {
    let mut entries: Vec<Entry> = Vec::new();
    let mut names = std::collections::BTreeSet::new();
    while let Some(Token::Key(name)) = scanner.next_token()? {
        let offset = scanner.token_offset();
        let name = name.into_owned();
        if !names.insert(name.clone()) {
            return Err(at(offset, ColumnsProblem::Twice { name }));
        }
        if let Some(node) = node(scanner)? {
            entries.push(Entry { name, offset, node });
        }
    }
    Ok(entries)
}

impl Columns {
    /// The only column of a view with a reducer. It reads nothing from events.
    pub fn reduced() -> Columns {
        Columns(vec![Column::bare("state", Fold::Lww, ColumnType::Datum(DatumType::Jsonb))])
    }
}

impl Column {
    /// Returns a column without selectors, whose values come from a reducer or a query.
    pub(super) fn bare(name: &str, fold: Fold, column_type: ColumnType) -> Column {
        Column {
            name: name.to_owned(),
            fold,
            column_type,
            value: None,
            by: None,
            by_type: None,
            remove: None,
            key: None,
        }
    }
}

impl FromStr for Columns {
    type Err = ColumnsError;

    fn from_str(text: &str) -> Result<Columns, ColumnsError> {
        let shape = |offset| {
            at(
                offset,
                ColumnsProblem::Shape {
                    expected: "an object of columns, as in {\"on_hand\": {\"fold\": \"sum\", \"value\": \"qty\"}}",
                },
            )
        };
        if text.len() > TEXT_BYTES_MAX {
            let limit_bytes = TEXT_BYTES_MAX;
            return Err(at(0, JsonProblem::TooLarge(crate::json::TooLarge { limit_bytes })));
        }
        let mut scanner = Scanner::new(text, DEPTH_MAX);
        let whole = node(&mut scanner)?.ok_or(shape(0))?;
        scanner.next_token()?;
        let NodeValue::Object(entries) = whole.value else {
            return Err(shape(whole.offset));
        };
        if entries.len() > COLUMNS_MAX {
            let columns_max = COLUMNS_MAX;
            return Err(at(whole.offset, ColumnsProblem::TooMany { columns_max }));
        }
        entries.into_iter().map(column).collect::<Result<_, _>>().map(Columns)
    }
}

/// Returns the properties of a fold besides `fold`, each with true if it is required.
fn properties(fold: Fold) -> &'static [(&'static str, bool)] {
    match fold {
        Fold::Count => &[("value", false)],
        Fold::Sum | Fold::Avg | Fold::Min | Fold::Max | Fold::Mv => &[("value", true), ("type", false)],
        Fold::Lww | Fold::Fww => &[("value", true), ("type", false), ("by", false), ("by_type", false)],
        Fold::List => &[("value", true), ("by", false), ("by_type", false)],
        Fold::Set | Fold::RwSet => &[("add", true), ("remove", false), ("type", false)],
        Fold::Flag | Fold::DwFlag => &[("value", true)],
        Fold::Map => &[("key", true), ("value", true), ("remove", false)],
        Fold::Merge => &[("value", true), ("type", true)],
        Fold::Bag | Fold::Greatest | Fold::Distinct => &[],
    }
}

/// The type of a fold's column if the definition gives none.
fn default_type(fold: Fold) -> DatumType {
    match fold {
        Fold::Sum | Fold::Avg | Fold::Min | Fold::Max => DatumType::Numeric,
        Fold::Count | Fold::Distinct => DatumType::Bigint,
        Fold::Flag | Fold::DwFlag => DatumType::Boolean,
        Fold::Map | Fold::List | Fold::Bag | Fold::Greatest => DatumType::Jsonb,
        Fold::Lww | Fold::Fww | Fold::Mv | Fold::Set | Fold::RwSet | Fold::Merge => DatumType::Text,
    }
}

fn column(entry: Entry) -> Result<Column, ColumnsError> {
    let Entry { name, offset, node } = entry;
    if name.is_empty() || name.len() > NAME_BYTES_MAX {
        return Err(at(offset, ColumnsProblem::NameLength));
    }
    let NodeValue::Object(given) = node.value else {
        let expected = "an object with a fold, as in {\"fold\": \"sum\", \"value\": \"qty\"}";
        return Err(at(node.offset, ColumnsProblem::Shape { expected }));
    };
    let fold_entry = given.iter().find(|entry| entry.name == "fold");
    let fold_node = fold_entry.map(|entry| &entry.node).ok_or_else(|| {
        let expected = "a column with the property \"fold\"";
        at(node.offset, ColumnsProblem::Shape { expected })
    })?;
    let fold: Fold = string(fold_node)?.parse().map_err(|unknown: UnknownFold| at(fold_node.offset, unknown))?;
    let known = properties(fold);
    for entry in &given {
        if entry.name != "fold" && !known.iter().any(|(name, _)| *name == entry.name) {
            let names = known.iter().map(|(name, _)| *name).chain(["fold"]);
            let problem = ColumnsProblem::UnknownProperty {
                fold: fold.name(),
                name: excerpt(&entry.name),
                suggestion: similar(&entry.name, names),
            };
            return Err(at(entry.offset, problem));
        }
    }
    for (name, needed) in known {
        if *needed && !given.iter().any(|entry| entry.name == *name) {
            let fold = fold.name();
            return Err(at(node.offset, ColumnsProblem::MissingProperty { fold, name }));
        }
    }
    let property = |name: &str| given.iter().find(|entry| entry.name == name).map(|entry| &entry.node);
    let column_type = column_type(fold, property("type"))?;
    let numeric = matches!(column_type, ColumnType::Datum(DatumType::Numeric | DatumType::Bigint));
    let numeric = numeric && fold != Fold::Count;
    let by_type = property("by_type").map(by_type).transpose()?;
    if by_type.is_some() && property("by").is_none() {
        return Err(at(node.offset, ColumnsProblem::MissingProperty { fold: "by_type", name: "by" }));
    }
    let by_numbers = by_type.is_none_or(|datum_type| matches!(datum_type, DatumType::Numeric | DatumType::Bigint));
    let read = |name: &str, numeric: bool| property(name).map(|node| selector(node, numeric)).transpose();
    let value = if matches!(fold, Fold::Set | Fold::RwSet) { "add" } else { "value" };
    Ok(Column {
        fold,
        column_type,
        value: read(value, numeric)?,
        by: read("by", by_numbers)?,
        by_type,
        remove: read("remove", numeric)?,
        key: read("key", false)?,
        name,
    })
}

fn string(node: &Node) -> Result<&str, ColumnsError> {
    match &node.value {
        NodeValue::Scalar(Json::String(text)) => Ok(text),
        _ => Err(at(node.offset, ColumnsProblem::Shape { expected: "a string" })),
    }
}

fn datum_type(node: &Node) -> Result<DatumType, ColumnsError> {
    string(node)?.parse().map_err(|unknown: UnknownType| at(node.offset, unknown))
}

/// Reads the type of `by`. Texts need none, and JSON has no meaningful order.
fn by_type(node: &Node) -> Result<DatumType, ColumnsError> {
    match datum_type(node)? {
        found @ (DatumType::Text | DatumType::Jsonb) => {
            Err(at(node.offset, ColumnsProblem::TypeOfFold { fold: "by", datum_type: found.name() }))
        }
        datum_type => Ok(datum_type),
    }
}

fn column_type(fold: Fold, given: Option<&Node>) -> Result<ColumnType, ColumnsError> {
    let Some(node) = given else {
        return Ok(ColumnType::Datum(default_type(fold)));
    };
    if fold == Fold::Merge {
        let kind: Kind = string(node)?.parse().map_err(|unknown: UnknownKind| at(node.offset, unknown))?;
        return Ok(ColumnType::Crdt(kind));
    }
    let datum_type = datum_type(node)?;
    let fits = match fold {
        Fold::Sum => matches!(datum_type, DatumType::Numeric | DatumType::Bigint),
        Fold::Avg => datum_type == DatumType::Numeric,
        _ => true,
    };
    if fits {
        return Ok(ColumnType::Datum(datum_type));
    }
    let problem = ColumnsProblem::TypeOfFold { fold: fold.name(), datum_type: datum_type.name() };
    Err(at(node.offset, problem))
}

fn selector(node: &Node, numeric: bool) -> Result<Selector, ColumnsError> {
    match &node.value {
        NodeValue::Object(entries) => {
            let by_type = entries.iter().map(|entry| Ok((entry.name.clone(), source(&entry.node, numeric)?)));
            by_type.collect::<Result<_, _>>().map(Selector::ByType)
        }
        _ => source(node, numeric).map(Selector::Any),
    }
}

fn source(node: &Node, numeric: bool) -> Result<Source, ColumnsError> {
    match &node.value {
        // Other paths, such as those of upcasts, are read by sites that do not know `@data`.
        NodeValue::Scalar(Json::String(text)) if text.trim() == WHOLE_DATA => {
            Ok(Source::Path(Path { negated: false, root: Root::Data, steps: Vec::new() }))
        }
        NodeValue::Scalar(Json::String(text)) => {
            let path: Path = text.parse().map_err(|LanguageError { offset, problem }| {
                let path = excerpt(text);
                at(node.offset, ColumnsProblem::Path { path, offset, problem })
            })?;
            if path.negated && !numeric {
                return Err(at(node.offset, ColumnsProblem::Negative));
            }
            Ok(Source::Path(path))
        }
        NodeValue::Scalar(constant) => Ok(Source::Constant(constant.clone())),
        NodeValue::Object(_) | NodeValue::Array => {
            let expected = "a path, a number, true, false or null (or an object of them by event type)";
            Err(at(node.offset, ColumnsProblem::Shape { expected }))
        }
    }
}

impl Selector {
    /// The source for events of a type.
    pub fn of(&self, kind: &str) -> Option<&Source> {
        match self {
            Selector::Any(source) => Some(source),
            Selector::ByType(sources) => sources.iter().find(|(name, _)| name == kind).map(|(_, source)| source),
        }
    }
}
