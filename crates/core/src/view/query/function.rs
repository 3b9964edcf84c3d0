//! The functions of expressions, and the syntax of calls.

use sqlparser::ast::{self, FunctionArg, FunctionArgExpr, FunctionArguments};
use sqlparser::tokenizer::Location;

use super::expression::{Expression, Operator};
use super::numeric::DIGITS_MAX;
use super::operator::Unary;
use super::syntax::{Result, SEE_MANUAL, refuse};
use super::types::{Typed, comparable, unify};
use super::value::{Type, Value};
use crate::datum::excerpt;
use crate::fold::Fold;
use crate::timestamp::TimeUnit;

/// Each function with its arguments.
const FUNCTIONS: [(&str, &str); 5] = [
    ("coalesce", "coalesce(value, …)"),
    ("nullif", "nullif(value, other)"),
    ("abs", "abs(number)"),
    ("round", "round(numeric) or round(numeric, 2)"),
    ("date_trunc", "date_trunc('month', day)::date or date_trunc('hour', time, 'UTC')"),
];

/// Each aggregate with its fold.
pub(super) const AGGREGATES: [(&str, Fold); 10] = [
    ("count", Fold::Count),
    ("sum", Fold::Sum),
    ("avg", Fold::Avg),
    ("min", Fold::Min),
    ("max", Fold::Max),
    ("bool_and", Fold::Min),
    ("bool_or", Fold::Max),
    ("gundb.first", Fold::Fww),
    ("gundb.last", Fold::Lww),
    ("jsonb_agg", Fold::List),
];

/// Returns the name and usage of a function.
pub(super) fn find(name: &str, at: Location) -> Result<(&'static str, &'static str)> {
    if let Some(found) = FUNCTIONS.into_iter().find(|(function, _)| *function == name) {
        return Ok(found);
    }
    if AGGREGATES.iter().any(|(aggregate, _)| *aggregate == name) {
        let hint = "Compute inside the aggregate, as in sum(a - b), or add a generated column to the view's table.";
        return refuse(at, format!("the aggregate {name} must be a whole column of the view"), hint);
    }
    let hint = match name {
        "now" | "current_date" | "current_timestamp" | "clock_timestamp" => {
            "A row must be the same at every site and time. The time of an event is hlc::timestamptz."
        }
        "first" | "last" => "Write gundb.first or gundb.last.",
        "array_agg" | "string_agg" | "json_agg" => "Use jsonb_agg(value ORDER BY hlc).",
        _ => {
            "The functions are coalesce, nullif, abs, round and date_trunc; the aggregates count, sum, avg, min, max, \
              bool_and, bool_or, gundb.first, gundb.last and jsonb_agg."
        }
    };
    refuse(at, format!("a view cannot use the function {}", excerpt(name)), hint)
}

/// Returns the arguments of a call, of which None is `*`, and its ORDER BY. The caller looks at FILTER.
pub(super) fn arguments(call: &ast::Function, at: Location) -> Result<(Vec<Option<&ast::Expr>>, &[ast::OrderByExpr])> {
    let ast::Function { name: _, filter: _, uses_odbc_syntax, parameters, args, within_group, null_treatment, over } =
        call;
    if over.is_some() {
        return refuse(at, "a view cannot use window functions", "Use them in an ordinary query on the view.");
    }
    let unusual = || refuse(at, "a view cannot use this form of call", SEE_MANUAL);
    let FunctionArguments::List(ast::FunctionArgumentList { duplicate_treatment, args, clauses }) = args else {
        return unusual();
    };
    if *duplicate_treatment == Some(ast::DuplicateTreatment::Distinct) {
        return refuse(at, "a view cannot use DISTINCT", "Add the value to GROUP BY, and count the view's rows.");
    }
    if *uses_odbc_syntax
        || *parameters != FunctionArguments::None
        || !within_group.is_empty()
        || null_treatment.is_some()
    {
        return unusual();
    }
    let mut found = Vec::new();
    for argument in args {
        found.push(match argument {
            FunctionArg::Unnamed(FunctionArgExpr::Expr(expr)) => Some(expr),
            FunctionArg::Unnamed(FunctionArgExpr::Wildcard) => None,
            _ => return unusual(),
        });
    }
    match clauses.as_slice() {
        [] => Ok((found, &[])),
        [ast::FunctionArgumentClause::OrderBy(order)] => Ok((found, order)),
        _ => unusual(),
    }
}

/// Returns the arguments of a function that is not an aggregate.
pub(super) fn plain_arguments(call: &ast::Function, at: Location) -> Result<Vec<&ast::Expr>> {
    let (arguments, order) = arguments(call, at)?;
    match arguments.into_iter().collect() {
        Some(arguments) if order.is_empty() && call.filter.is_none() => Ok(arguments),
        _ => refuse(at, "only aggregates take *, ORDER BY and FILTER", "Remove it."),
    }
}

pub(super) fn call((name, usage): (&str, &str), arguments: Vec<Typed>, at: Location) -> Result<Typed> {
    let misused = || refuse(at, format!("invalid arguments of {name}"), format!("Write {usage}."));
    match (name, arguments.as_slice()) {
        ("coalesce", [_, ..]) => {
            let (operands, kind) = unify(arguments)?;
            Typed::call(Operator::Coalesce, operands, kind, at)
        }
        ("nullif", [first, _]) => {
            let own = first.kind;
            let operands = comparable(arguments, false)?;
            let common = operands.first().map_or(own, |first| first.kind);
            // PostgreSQL compares an integer with a bigint without converting it.
            let kind = if (own, common) == (Type::Integer, Type::Bigint) { own } else { common };
            Typed::call(Operator::NullIf, operands, kind, at)
        }
        ("abs", [number]) if number.kind.is_number() => number.clone().unary(Unary::Abs(number.kind), number.kind),
        // PostgreSQL would round an integer as a float.
        ("round", [number]) if number.kind == Type::Numeric => number.clone().unary(Unary::Round(0), Type::Numeric),
        (
            "round",
            [number, Typed { expression: Expression::Constant(Value::Integer(places)), kind: Type::Integer, .. }],
        ) if number.kind.is_number() && places.unsigned_abs() <= u64::from(DIGITS_MAX) => {
            number.clone().cast(Type::Numeric)?.unary(Unary::Round(*places as i32), Type::Numeric)
        }
        ("date_trunc", [unit, time, zone @ ..]) => {
            let unit = time_unit(unit)?;
            let kind = match (time.kind, zone) {
                (Type::Date, []) if unit >= TimeUnit::Day => Type::LocalMidnight,
                (Type::Timestamp, []) => Type::Timestamp,
                (Type::Timestamptz, [zone]) => utc(zone).map(|()| Type::Timestamptz)?,
                (Type::Timestamptz, []) => {
                    return refuse(at, "date_trunc of a time depends on the time zone", format!("Write {usage}."));
                }
                _ => return misused(),
            };
            time.clone().unary(Unary::Truncate(unit), kind)
        }
        _ => misused(),
    }
}

fn time_unit(unit: &Typed) -> Result<TimeUnit> {
    Ok(match unit.literal().unwrap_or_default().to_ascii_lowercase().as_str() {
        "minute" => TimeUnit::Minute,
        "hour" => TimeUnit::Hour,
        "day" => TimeUnit::Day,
        "week" => TimeUnit::Week,
        "month" => TimeUnit::Month,
        "quarter" => TimeUnit::Quarter,
        "year" => TimeUnit::Year,
        _ => return refuse(unit.at, "invalid unit", "The units are minute, hour, day, week, month, quarter and year."),
    })
}

fn utc(zone: &Typed) -> Result<()> {
    if zone.literal().is_some_and(|zone| zone.eq_ignore_ascii_case("utc")) {
        return Ok(());
    }
    let hint = "Use 'UTC'. For the local day, cast the time that the event's author wrote: (data->>'at')::date.";
    refuse(zone.at, "the rules of time zones may differ between sites", hint)
}

/// Compiles `AT TIME ZONE`, which in UTC only changes the type.
pub(super) fn at_time_zone(time: Typed, zone: &Typed) -> Result<Typed> {
    utc(zone)?;
    match time.kind {
        Type::Timestamptz => Ok(Typed { kind: Type::Timestamp, ..time }),
        Type::Timestamp => Ok(Typed { kind: Type::Timestamptz, ..time }),
        _ => time.mismatch("timestamptz"),
    }
}
