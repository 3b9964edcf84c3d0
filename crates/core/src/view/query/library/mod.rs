//! Functions and operators as tables: name, parameters, result and code.
//!
//! A name that begins with `_` is for the compiler alone. Of the entries that fit a call, the one with most exact types
//! is taken, and of those the first; so the types that PostgreSQL prefers come first. A last parameter of type
//! [`Type::Zone`] may be left out, and is then the session's zone. [`Type::Unknown`] takes a value of any type.

mod format;
mod json;
mod number;
mod text;
mod time;

use jiff::tz::TimeZone;
use sqlparser::tokenizer::Location;

use super::expression::{Expression, Operator};
use super::numeric::Numeric;
use super::syntax::{self, SEE_MANUAL, refuse};
use super::types::Typed;
use super::value::{Type, Value};
use crate::datum::Micros;
use crate::interval::Interval;
use crate::json::Json;

pub(super) use time::unit as time_unit;

/// The error is the reason for leaving out an event.
type Result<T = Value<'static>> = std::result::Result<T, String>;

/// The parameters of a function that takes any number of values, including NULL.
const VARIADIC: &[Type] = &[];

/// Name, parameters, result, and code.
#[derive(Debug)]
pub(super) struct Function(&'static str, &'static [Type], Type, fn(Arguments<'_>) -> Result);

impl PartialEq for Function {
    fn eq(&self, other: &Function) -> bool {
        std::ptr::eq(self, other)
    }
}

impl Eq for Function {}

impl Function {
    /// Returns true if the result is NULL whenever an argument is.
    pub fn is_strict(&self) -> bool {
        self.1 != VARIADIC
    }

    /// Returns true if the result can be NULL although no argument is.
    pub fn may_give_null(&self) -> bool {
        self.0 == "_step"
    }

    pub fn changes_case(&self) -> bool {
        matches!(self.0, "lower" | "upper" | "initcap")
    }

    pub fn apply(&self, arguments: &[Value<'_>]) -> Result {
        let has_null = arguments.iter().any(|argument| matches!(argument, Value::Null));
        if has_null && self.is_strict() { Ok(Value::Null) } else { self.3(Arguments(arguments)) }
    }

    /// Returns the number of arguments that need a conversion; None if the function cannot take them.
    fn distance(&self, arguments: &[Typed]) -> Option<usize> {
        let fits = |(argument, parameter): (&Typed, &Type)| match parameter {
            Type::Unknown | Type::Zone => true,
            Type::Keyword => argument.literal().is_some(),
            _ => argument.kind.widens_to(*parameter),
        };
        let has_all = self.1 == VARIADIC || matches!(self.1.get(arguments.len()..), Some([] | [Type::Zone]));
        let pairs = || arguments.iter().zip(self.1);
        (has_all && pairs().all(fits)).then(|| pairs().filter(|(argument, kind)| argument.kind != **kind).count())
    }

    fn usage(&self) -> String {
        usage(self.0, self.1.iter().copied().filter(|kind| *kind != Type::Zone))
    }
}

fn usage(name: &str, kinds: impl Iterator<Item = Type>) -> String {
    match Vec::from_iter(kinds.map(Type::name)).as_slice() {
        [left, right] if !name.contains(char::is_alphabetic) => format!("{left} {name} {right}"),
        kinds => format!("{name}({})", kinds.join(", ")),
    }
}

fn all() -> impl Iterator<Item = &'static Function> {
    [number::FUNCTIONS, text::FUNCTIONS, json::FUNCTIONS, time::FUNCTIONS, format::FUNCTIONS].into_iter().flatten()
}

/// Returns the names that a query can call.
pub(super) fn names() -> impl Iterator<Item = &'static str> {
    all().map(|function| function.0).filter(|name| name.starts_with(char::is_alphabetic))
}

/// Compiles a call.
pub(super) fn call(name: &str, arguments: Vec<Typed>, at: Location) -> syntax::Result<Typed> {
    let named = || all().filter(|function| function.0 == name);
    let fitting = named().filter_map(|function| Some((function.distance(&arguments)?, function)));
    let Some((_, function)) = fitting.min_by_key(|(distance, _)| *distance) else {
        let forms = Vec::from_iter(named().map(Function::usage)).join(", ");
        let hint = if forms.is_empty() { SEE_MANUAL.to_owned() } else { format!("Add casts for one of: {forms}.") };
        return refuse(at, format!("a view cannot use {}", usage(name, arguments.iter().map(|one| one.kind))), hint);
    };
    let Function(_, parameters, result, code) = function;
    if parameters.contains(&Type::Keyword) {
        // A trial with the defaults of all other arguments finds a wrong unit or format now.
        let keyword = |one: &Typed| Value::Text(one.literal().unwrap_or_default().to_owned().into());
        let trial = code(Arguments(&Vec::from_iter(arguments.iter().map(keyword))));
        trial.or_else(|hint| refuse(at, format!("invalid unit or format of {name}"), hint))?;
    }
    let operands = arguments.into_iter().enumerate().map(|(place, argument)| match parameters.get(place) {
        None | Some(Type::Unknown | Type::Keyword) => Ok(argument),
        Some(Type::Zone) => argument.zone(),
        Some(kind) => argument.coerce(*kind),
    });
    let mut operands = operands.collect::<syntax::Result<Vec<_>>>()?;
    if operands.len() < parameters.len() {
        operands.push(Typed::new(Expression::Zone(String::new()), Type::Zone, at));
    }
    Typed::call(Operator::Function(function), operands, *result, at)
}

/// The values of a call. The compiler has checked their types; one that is missing reads as its type's default.
#[derive(Clone, Copy)]
struct Arguments<'a>(&'a [Value<'a>]);

impl<'a> Arguments<'a> {
    fn text(self, at: usize) -> &'a str {
        if let Some(Value::Text(text)) = self.0.get(at) { text } else { "" }
    }

    fn integer(self, at: usize) -> i64 {
        if let Some(Value::Integer(value)) = self.0.get(at) { *value } else { 0 }
    }

    fn numeric(self, at: usize) -> Numeric {
        if let Some(Value::Numeric(number)) = self.0.get(at) { number.clone() } else { 0.into() }
    }

    fn float(self, at: usize) -> f64 {
        if let Some(Value::Float(value)) = self.0.get(at) { value.get() } else { 0.0 }
    }

    /// Returns a time, or the beginning of a date.
    fn time(self, at: usize) -> Micros {
        match self.0.get(at) {
            Some(Value::Time(time)) => *time,
            Some(Value::Date(day)) => day.midnight(),
            _ => Micros::default(),
        }
    }

    fn interval(self, at: usize) -> Interval {
        if let Some(Value::Interval(interval)) = self.0.get(at) { *interval } else { Interval::default() }
    }

    fn json(self, at: usize) -> &'a Json {
        if let Some(Value::Json(json)) = self.0.get(at) { json } else { &Json::Null }
    }

    /// Returns the elements of a JSON array.
    fn items(self, at: usize) -> &'a [Json] {
        if let Json::Array(items) = self.json(at) { items } else { &[] }
    }

    /// Returns the last argument, or UTC, in which local times are held.
    fn zone(self) -> &'a TimeZone {
        static UTC: TimeZone = TimeZone::UTC;
        if let Some(Value::Zone(zone)) = self.0.last() { zone } else { &UTC }
    }
}

fn text(text: impl Into<String>) -> Result {
    Ok(Value::Text(text.into().into()))
}

fn count(count: usize) -> Result {
    Ok(Value::Integer(count as i64))
}
