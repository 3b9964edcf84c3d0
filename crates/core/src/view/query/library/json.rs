//! Functions and operators of `jsonb`.

use std::borrow::Cow;
use std::cell::Cell;

use super::super::operator::member;
use super::super::value::Type::{Boolean, Integer, Jsonb, Text, Unknown};
use super::super::value::{Value, are_equal, parse_json};
use super::text::string;
use super::{Arguments, Function, Result, VARIADIC, count, text};
use crate::json::Json;

/// Maximum comparisons of `@>`, which for two arrays takes the product of their lengths.
const COMPARISONS_MAX: usize = 1_000_000;

pub(super) static FUNCTIONS: &[Function] = &[
    Function("?", &[Jsonb, Text], Boolean, |a| Ok(Value::Boolean(has(a.json(0), a.text(1))))),
    Function("?|", &[Jsonb, Jsonb], Boolean, |a| Ok(Value::Boolean(names(a).any(|name| has(a.json(0), name))))),
    Function("?&", &[Jsonb, Jsonb], Boolean, |a| Ok(Value::Boolean(names(a).all(|name| has(a.json(0), name))))),
    Function("@>", &[Jsonb, Jsonb], Boolean, |a| containment(a.json(0), a.json(1))),
    Function("<@", &[Jsonb, Jsonb], Boolean, |a| containment(a.json(1), a.json(0))),
    Function("jsonb_typeof", &[Jsonb], Text, |a| text(type_of(a.json(0)))),
    Function("jsonb_array_length", &[Jsonb], Integer, |a| match a.json(0) {
        Json::Array(items) => count(items.len()),
        other => Err(format!("expected an array, found {}", type_of(other))),
    }),
    Function("to_jsonb", &[Unknown], Jsonb, |a| built("", a.0.iter().map(json_text), "")),
    Function("jsonb_build_array", VARIADIC, Jsonb, |a| built("[", a.0.iter().map(json_text), "]")),
    Function("jsonb_build_object", VARIADIC, Jsonb, |a| match a.0.as_chunks() {
        (pairs, []) if pairs.iter().all(|[name, _]| *name != Value::Null) => {
            built("{", pairs.iter().map(|[name, value]| format!("{}:{}", json_text(name), json_text(value))), "}")
        }
        _ => Err("jsonb_build_object needs pairs of a name that is not NULL, and a value".to_owned()),
    }),
    Function("_object", &[Jsonb], Jsonb, object_of_ranked),
    Function("_entries", &[Jsonb], Jsonb, entries),
    Function("_step", &[Jsonb, Text], Jsonb, step),
];

fn owned(json: Json) -> Value<'static> {
    Value::Json(Cow::Owned(json))
}

fn type_of(json: &Json) -> &'static str {
    match json {
        Json::Null => "null",
        Json::Bool(_) => "boolean",
        Json::Number(_) => "number",
        Json::String(_) => "string",
        Json::Array(_) => "array",
        Json::Object(_) => "object",
    }
}

fn names(a: Arguments<'_>) -> impl Iterator<Item = &str> {
    a.items(1).iter().filter(|name| **name != Json::Null).map(string)
}

fn has(json: &Json, name: &str) -> bool {
    let is_name = |json: &Json| matches!(json, Json::String(text) if text == name);
    match json {
        Json::Object(object) => object.get(name).is_some(),
        Json::Array(items) => items.iter().any(is_name),
        scalar => is_name(scalar),
    }
}

fn containment(whole: &Json, part: &Json) -> Result {
    let spent = Cell::new(0);
    let is_contained = match (whole, part) {
        // Only at the top does an array contain a scalar.
        (Json::Array(items), Json::Null | Json::Bool(_) | Json::Number(_) | Json::String(_)) => {
            items.iter().any(|item| are_equal(item, part))
        }
        _ => contains(whole, part, &spent),
    };
    if spent.get() > COMPARISONS_MAX {
        Err("the operands of @> are too large".to_owned())
    } else {
        Ok(Value::Boolean(is_contained))
    }
}

fn contains(whole: &Json, part: &Json, spent: &Cell<usize>) -> bool {
    match (whole, part) {
        _ if spent.replace(spent.get() + 1) >= COMPARISONS_MAX => false,
        (Json::Object(whole), Json::Object(part)) => {
            part.entries().iter().all(|(name, part)| whole.get(name).is_some_and(|whole| contains(whole, part, spent)))
        }
        (Json::Array(whole), Json::Array(part)) => {
            part.iter().all(|part| whole.iter().any(|whole| contains(whole, part, spent)))
        }
        _ => are_equal(whole, part),
    }
}

fn json_text(value: &Value<'_>) -> String {
    value.borrowed().into_json_text()
}

/// Builds a value by way of its text, whose parser sorts the members and limits the depth.
fn built(open: &str, parts: impl Iterator<Item = String>, close: &str) -> Result {
    parse_json(&format!("{open}{}{close}", Vec::from_iter(parts).join(","))).map(owned)
}

/// Returns the result of `jsonb_object_agg`, whose fold lists names, and values after their ranks.
fn object_of_ranked(a: Arguments<'_>) -> Result {
    let member =
        |[name, ranked]: &[Json; 2]| format!("{name}:{}", string(ranked).split_once(' ').unwrap_or_default().1);
    built("{", a.items(0).as_chunks().0.iter().map(member), "}")
}

/// Returns the members of an object as pairs.
fn entries(a: Arguments<'_>) -> Result {
    let pair = |(name, value): &(String, Json)| Json::Array(vec![Json::String(name.clone()), value.clone()]);
    match a.json(0) {
        Json::Object(object) => Ok(owned(Json::Array(object.entries().iter().map(pair).collect()))),
        Json::Null => Ok(Value::Null),
        other => Err(format!("expected an object, found {}", type_of(other))),
    }
}

fn step(a: Arguments<'_>) -> Result {
    let step = match (a.json(0), a.text(1).trim_ascii_start().parse::<i32>()) {
        (Json::Array(_), Ok(index)) => Value::Integer(index.into()),
        _ => Value::Text(a.text(1).into()),
    };
    Ok(member(a.json(0), &step).cloned().map_or(Value::Null, owned))
}
