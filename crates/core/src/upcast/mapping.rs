//! The JSON of a mapping: an array of rules, such as `{"rename": "qty", "to": "quantity"}`.
//!
//! The limits are part of the format, since all sites must agree on which definitions are valid.

use super::rule::{Action, Rule, overlap};
use crate::datum::{DatumType, excerpt};
use crate::json::{Json, JsonError, Limits};
use crate::limits::TYPE_BYTES_MAX;
use crate::path::{Path, PathSegment, Root};

/// Maximum bytes of a mapping.
const MAPPING_BYTES_MAX: usize = 64 << 10;
const RULES_MAX: usize = 100;
/// Maximum nesting of a mapping, and maximum names in a path.
const DEPTH_MAX: usize = 32;

/// The property that names each kind of rule, and the property with its argument.
const RULES: [(&str, Option<&str>); 5] =
    [("rename", Some("to")), ("move", Some("to")), ("default", Some("value")), ("drop", None), ("convert", Some("to"))];
const TYPES: [DatumType; 4] = [DatumType::Numeric, DatumType::Bigint, DatumType::Text, DatumType::Boolean];

/// An upcast that cannot be defined.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[allow(missing_docs, reason = "the messages describe the variants")]
pub enum UpcastError {
    #[error("an event's type must have 1 to {TYPE_BYTES_MAX} bytes")]
    TypeLength,
    #[error("event type {0:?} belongs to gundb")]
    OwnType(String),
    #[error("the stream belongs to a tracked table")]
    Tracked,
    #[error("version must be at least 1, not {0}")]
    Version(i32),
    #[error("cannot parse the mapping: {0}")]
    Json(#[from] JsonError),
    #[error("the mapping must be an array of at most {RULES_MAX} rules")]
    NotRules,
    #[error("rule {number}: {problem}")]
    Rule { number: usize, problem: String },
    #[error("path {path} cannot get a new meaning, because a rule of version {version} also changes it in new events")]
    Conflict { path: String, version: i32 },
}

impl UpcastError {
    /// Returns the next step for the user.
    pub fn hint(&self) -> &'static str {
        match self {
            UpcastError::TypeLength | UpcastError::OwnType(_) => "Name one of your own event types.",
            UpcastError::Tracked => "Change the table with ALTER TABLE instead.",
            UpcastError::Version(_) => "Use 2 for the first change of an event type, 3 for the next one.",
            UpcastError::Conflict { .. } => "Use another name, or define that version again without the rule.",
            UpcastError::Json(_) | UpcastError::NotRules | UpcastError::Rule { .. } => concat!(
                r#"For example: [{"rename": "qty", "to": "quantity"}, {"move": "city", "to": "address.city"}, "#,
                r#"{"default": "unit", "value": "kg"}, {"drop": "note"}, {"convert": "price", "to": "numeric"}]"#
            ),
        }
    }
}

pub(super) fn parse(text: &str) -> Result<(Json, Vec<Rule>), UpcastError> {
    let mapping = Json::parse(text, Limits { depth: DEPTH_MAX, bytes: MAPPING_BYTES_MAX })?;
    let numbered = |(json, number)| rule(json).map_err(|problem| UpcastError::Rule { number, problem });
    let rules = match &mapping {
        Json::Array(rules) if rules.len() <= RULES_MAX => rules.iter().zip(1..).map(numbered).collect(),
        _ => Err(UpcastError::NotRules),
    }?;
    Ok((mapping, rules))
}

fn rule(json: &Json) -> Result<Rule, String> {
    const EXPECTED: &str = "expected an object with one of rename, move, default, drop and convert";
    let Json::Object(object) = json else { return Err(EXPECTED.to_owned()) };
    let found = RULES.into_iter().find_map(|(name, argument)| Some((name, argument, object.get(name)?)));
    let (name, argument, subject) = found.ok_or(EXPECTED)?;
    if let Some((other, _)) = object.entries().iter().find(|(key, _)| key != name && Some(key.as_str()) != argument) {
        return Err(format!("{name} has no property {:?}", excerpt(other)));
    }
    let path = steps(subject)?;
    let Some(argument) = argument else { return Ok(Rule { path, action: Action::Drop }) };
    let argument = object.get(argument).ok_or_else(|| format!("{name} needs the property {argument:?}"))?;
    let action = match name {
        "default" => Action::Default(argument.clone()),
        "convert" => {
            let to = TYPES.into_iter().find(|to| matches!(argument, Json::String(name) if name == to.name()));
            Action::Convert(to.ok_or("a value can be converted to numeric, bigint, text or boolean")?)
        }
        "rename" => match (path.split_last(), steps(argument)?.as_slice()) {
            (Some((_, parent)), name @ [_]) => Action::Move([parent, name].concat()),
            _ => return Err("rename takes a single name in \"to\"; use move for a path".to_owned()),
        },
        _ => Action::Move(steps(argument)?),
    };
    match &action {
        Action::Move(to) if overlap(&path, to) => {
            Err(format!("cannot {name} {} to {}, because the paths overlap", text(&path), text(to)))
        }
        _ => Ok(Rule { path, action }),
    }
}

fn steps(json: &Json) -> Result<Vec<PathSegment>, String> {
    let invalid = |why: &str| format!("invalid path {}: {why}", excerpt(&json.to_string()));
    let Json::String(text) = json else { return Err(invalid("expected a string")) };
    let path = text.parse::<Path>().map_err(|why| invalid(&why.to_string()))?;
    if path.root != Root::Data || path.negated {
        Err(invalid("expected a path in the event's data, without @ or a sign"))
    } else if path.steps.iter().any(|step| matches!(step, PathSegment::Index(_))) {
        Err(invalid("elements of arrays cannot be changed"))
    } else if path.steps.len() > DEPTH_MAX {
        Err(invalid(&format!("it has more than {DEPTH_MAX} names")))
    } else {
        Ok(path.steps)
    }
}

/// Returns a path for a message.
pub(super) fn text(steps: &[PathSegment]) -> String {
    excerpt(&Path { negated: false, root: Root::Data, steps: steps.to_vec() }.to_string())
}
