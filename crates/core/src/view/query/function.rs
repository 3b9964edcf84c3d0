//! Calls of functions. Those whose types or arguments need rules of their own are compiled here, the others by the
//! [library](super::library).

use std::cmp::Ordering;

use sqlparser::ast::{self, FunctionArg, FunctionArgExpr, FunctionArguments};
use sqlparser::tokenizer::Location;

use super::clauses::WINDOW_OVER_VIEW;
use super::compile::Compiler;
use super::expression::{Expression, Operator};
use super::infix::{arithmetic, at_path};
use super::numeric::DIGITS_MAX;
use super::operator::Unary;
use super::rules::is_utc;
use super::syntax::{Result, SEE_MANUAL, qualified_name, refuse};
use super::types::{Typed, comparable, unify};
use super::value::{Type, Value};
use super::{aggregation, library};
use crate::datum::excerpt;
use crate::suggest::similar;
use crate::timestamp::TimeUnit;

/// The functions that the library does not have.
const OWN: [&str; 11] = [
    "abs",
    "ceiling",
    "coalesce",
    "date",
    "greatest",
    "jsonb_extract_path",
    "jsonb_extract_path_text",
    "least",
    "mod",
    "nullif",
    "timezone",
];

/// The arguments of a call. The caller looks at FILTER.
pub(super) struct Arguments<'a> {
    /// None stands for `*`.
    pub values: Vec<Option<&'a ast::Expr>>,
    pub order: &'a [ast::OrderByExpr],
    pub is_distinct: bool,
}

impl Arguments<'_> {
    pub fn of(call: &ast::Function, at: Location) -> Result<Arguments<'_>> {
        let ast::Function {
            name: _,
            filter: _,
            uses_odbc_syntax,
            parameters,
            args,
            within_group,
            null_treatment,
            over,
        } = call;
        let unusual = || refuse(at, "a view cannot use this form of call", SEE_MANUAL);
        let FunctionArguments::List(ast::FunctionArgumentList { duplicate_treatment, args, clauses }) = args else {
            return unusual();
        };
        let has_clause = !within_group.is_empty() || null_treatment.is_some() || over.is_some();
        if *uses_odbc_syntax || *parameters != FunctionArguments::None || has_clause {
            return unusual();
        }
        let values = args.iter().map(|argument| match argument {
            FunctionArg::Unnamed(FunctionArgExpr::Expr(expr)) => Some(Some(expr)),
            FunctionArg::Unnamed(FunctionArgExpr::Wildcard) => Some(None),
            _ => None,
        });
        let is_distinct = *duplicate_treatment == Some(ast::DuplicateTreatment::Distinct);
        match (values.collect(), clauses.as_slice()) {
            (Some(values), []) => Ok(Arguments { values, order: &[], is_distinct }),
            (Some(values), [ast::FunctionArgumentClause::OrderBy(order)]) => {
                Ok(Arguments { values, order, is_distinct })
            }
            _ => unusual(),
        }
    }
}

pub(super) fn compile(compiler: Compiler<'_>, function: &ast::Function) -> Result<Typed> {
    let (name, at) = qualified_name(&function.name)?;
    let name = name.strip_prefix("pg_catalog.").unwrap_or(&name);
    if function.over.is_some() {
        let latest = "For the latest row of each key: SELECT DISTINCT ON (key) … ORDER BY key, hlc DESC. Otherwise: ";
        let hint = format!("{}{WINDOW_OVER_VIEW}", if name == "row_number" { latest } else { "" });
        return refuse(at, "a view cannot use window functions", hint);
    }
    if aggregation::NAMES.contains(&name) {
        return aggregation::compile(compiler, name, function, at);
    }
    if !library::names().chain(OWN).any(|known| known == name) {
        return refuse(at, format!("a view cannot use the function {}", excerpt(name)), instead_of(name));
    }
    let Arguments { values, order, is_distinct } = Arguments::of(function, at)?;
    let is_plain = order.is_empty() && !is_distinct && function.filter.is_none();
    let Some(values) = values.into_iter().collect::<Option<Vec<_>>>().filter(|_| is_plain) else {
        return refuse(at, "only aggregates take *, DISTINCT, ORDER BY and FILTER", "Remove it.");
    };
    let compiler = if name == "round" || OWN.contains(&name) { compiler } else { compiler.with_scale() };
    call(name, compiler.all(values)?, at)
}

fn instead_of(name: &str) -> String {
    let hint = match name {
        "now" | "current_date" | "current_timestamp" | "localtimestamp" | "clock_timestamp" => {
            "A row must be the same at every time. Group by day, and choose the days in an ordinary view: CREATE VIEW \
             report AS SELECT * FROM a WHERE day > current_date - 7."
        }
        "percentile_cont" | "percentile_disc" | "mode" | "median" | "percentile_agg" | "approx_percentile" => {
            "Define a view of the values, and leave the rest to an ordinary one: CREATE VIEW report AS SELECT \
             percentile_cont(0.5) WITHIN GROUP (ORDER BY value) FROM a."
        }
        "first" | "last" | "any_value" => {
            "Write gundb.first(value ORDER BY hlc), or gundb.last. You can also order by a time."
        }
        "time_bucket" => {
            "Write date_bin('15 minutes', time, '2000-01-03T00:00Z'), or date_trunc('month', time, 'UTC')."
        }
        "mean" | "rollup" => "Use avg, or keep sum and count, and combine the rows in an ordinary view.",
        "string_to_array" => "Take each field with split_part(text, ',', 1).",
        "age" => "Subtract the times.",
        "make_interval" => "Multiply: n * interval '1 minute'.",
        "to_date" | "to_number" => "Cast the text, or use make_date with substr.",
        "power" | "pow" => "Multiply, or use sqrt.",
        "regexp_replace" | "regexp_match" | "regexp_substr" => "Use split_part, replace, translate or substr.",
        "jsonb_array_elements"
        | "jsonb_array_elements_text"
        | "jsonb_each"
        | "jsonb_each_text"
        | "jsonb_object_keys" => "Call it in FROM, after the stream.",
        _ => match similar(name, library::names().chain(OWN).chain(aggregation::NAMES)) {
            Some(known) if name.len() > 4 => return format!("Did you mean {known}? {SEE_MANUAL}"),
            _ => SEE_MANUAL,
        },
    };
    hint.to_owned()
}

pub(super) fn call(name: &str, arguments: Vec<Typed>, at: Location) -> Result<Typed> {
    match (name, arguments.as_slice()) {
        ("coalesce", [_, ..]) => {
            let (operands, kind) = unify(arguments)?;
            Typed::call(Operator::Coalesce, operands, kind, at)
        }
        ("least" | "greatest", [_, ..]) => {
            let (operands, kind) = unify(comparable(arguments, true)?)?;
            let side = if name == "least" { Ordering::Less } else { Ordering::Greater };
            Typed::call(Operator::Extreme(side), operands, kind, at)
        }
        ("nullif", [first, _]) => {
            let own = first.kind;
            let (operands, common) = unify(arguments)?;
            // PostgreSQL compares integers of two sizes, and times of two types, without converting them.
            let kind = if (own, common) == (Type::Integer, Type::Bigint) { own } else { common };
            let result = Typed::call(Operator::NullIf, operands, kind, at)?;
            if matches!(own, Type::Date | Type::Timestamp) { result.cast(own) } else { Ok(result) }
        }
        ("abs", [number]) if number.kind.is_number() => number.clone().unary(Unary::Abs(number.kind), number.kind),
        ("abs", [other]) => other.mismatch("a number"),
        ("round", [number]) if number.kind == Type::Numeric => number.clone().unary(Unary::Round(0), Type::Numeric),
        (
            "round",
            [number, Typed { expression: Expression::Constant(Value::Integer(places)), kind: Type::Integer, .. }],
        ) if number.kind.is_exact_number() && places.unsigned_abs() <= u64::from(DIGITS_MAX) => {
            number.clone().cast(Type::Numeric)?.unary(Unary::Round(*places as i32), Type::Numeric)
        }
        // The seconds since 1970 need no zone.
        ("extract" | "date_part", [field, time @ Typed { kind: Type::Timestamptz, .. }])
            if field.literal().is_some_and(|field| field.eq_ignore_ascii_case("epoch")) =>
        {
            library::call(name, vec![field.clone(), Typed { kind: Type::Timestamp, ..time.clone() }], at)
        }
        ("mod", [_, _]) => arithmetic("%", arguments, at),
        ("ceiling", _) => library::call("ceil", arguments, at),
        ("date", [time]) => time.clone().cast(Type::Date),
        ("date_trunc", [unit, time, zone @ ..]) => match (unit.literal().and_then(library::time_unit), time.kind, zone)
        {
            (Some(unit), Type::Date, []) if unit >= TimeUnit::Day => {
                time.clone().unary(Unary::Truncate(unit), Type::LocalMidnight)
            }
            (Some(unit), Type::Timestamp, []) => time.clone().unary(Unary::Truncate(unit), time.kind),
            (Some(unit), Type::Timestamptz, [zone]) if zone.literal().is_some_and(is_utc) => {
                time.clone().unary(Unary::Truncate(unit), time.kind)
            }
            _ => library::call(name, arguments, at),
        },
        ("timezone", [zone, time]) => match (time.kind, zone.literal().is_some_and(is_utc)) {
            (Type::Timestamptz, true) => Ok(Typed { kind: Type::Timestamp, ..time.clone() }),
            (Type::Timestamp, true) => Ok(Typed { kind: Type::Timestamptz, ..time.clone() }),
            (kind, _) if kind.widens_to(Type::Timestamptz) => {
                library::call("_at_zone", vec![time.clone(), zone.clone()], at)
            }
            _ => time.mismatch("timestamptz"),
        },
        ("jsonb_extract_path" | "jsonb_extract_path_text", [document, steps @ ..]) => {
            at_path(document.clone(), steps.to_vec(), name.ends_with("text"))
        }
        ("lower" | "upper", [text]) if text.is_bytewise => text.clone().through(&format!("_ascii_{name}")),
        _ => {
            let prepared = arguments.into_iter().enumerate().map(|(place, argument)| match name {
                "concat" | "concat_ws" if argument.kind == Type::Boolean => Ok(argument),
                "concat" | "concat_ws" => argument.cast(Type::Text),
                "jsonb_build_object" if place % 2 == 0 => argument.json_name(),
                "jsonb_build_object" | "jsonb_build_array" | "to_jsonb" => argument.for_json(),
                _ => Ok(argument),
            });
            library::call(name, prepared.collect::<Result<_>>()?, at)
        }
    }
}
