//! The order of rows in an aggregate, or for `DISTINCT ON`. Ties go by the total order of events, then by the place in
//! the array.

use std::fmt::Write;

use sqlparser::ast::{OrderByExpr, OrderBySort};

use super::expression::{Expression, Input};
use super::syntax::{Result, refuse};
use super::types::Typed;
use super::value::Type;
use crate::datum::Datum;
use crate::decimal::Decimal;

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Order {
    /// Only the order that breaks ties.
    Total,
    /// One number, date or time, ascending. An event for which it is NULL is left out, as in gundb 0.4.
    By(Expression),
    Terms(Vec<Term>),
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Term {
    /// None for `hlc`.
    value: Option<Expression>,
    is_descending: bool,
    has_nulls_first: bool,
}

impl Term {
    pub const STAMP: Term = Term { value: None, is_descending: false, has_nulls_first: false };

    pub fn new(value: Expression, is_descending: bool) -> Term {
        Term { value: Some(value), is_descending, has_nulls_first: false }
    }

    pub fn reversed(self) -> Term {
        Term { is_descending: !self.is_descending, ..self }
    }

    pub fn of(value: Typed, OrderByExpr { expr: _, options, with_fill }: &OrderByExpr) -> Result<Term> {
        if matches!(options.sort, Some(OrderBySort::Using(_))) || with_fill.is_some() {
            return refuse(value.at, "cannot read this ORDER BY", "Use ASC or DESC.");
        }
        let is_descending = options.sort == Some(OrderBySort::Desc);
        let value = if value.kind == Type::Stamp { None } else { Some(value.ordered()?.expression) };
        Ok(Term { value, is_descending, has_nulls_first: options.nulls_first.unwrap_or(is_descending) })
    }
}

impl Order {
    /// Returns the cheapest order for these terms. `may_leave_out` allows [`Order::By`].
    pub fn of(terms: Vec<Term>, may_leave_out: bool) -> Order {
        let place = Term::new(Expression::Ordinality, false);
        let are_ties = |ties: &[Term]| {
            ties.first() != Some(&place) && ties.iter().all(|term| *term == Term::STAMP || *term == place)
        };
        match terms.split_first() {
            _ if are_ties(&terms) => Order::Total,
            Some((Term { value: Some(value), is_descending: false, .. }, ties)) if may_leave_out && are_ties(ties) => {
                Order::By(value.clone())
            }
            _ => Order::Terms(terms),
        }
    }

    pub fn expressions(&self) -> impl Iterator<Item = &Expression> {
        let (one, terms) = match self {
            Order::Total => (None, &[][..]),
            Order::By(value) => (Some(value), &[][..]),
            Order::Terms(terms) => (None, &terms[..]),
        };
        one.into_iter().chain(terms.iter().flat_map(|term| &term.value))
    }

    /// Returns the value by which a fold sorts a row. The outer None stands for a forgotten event that has lost it:
    /// nobody can correct that event, and the other columns may need what is left of it.
    pub fn rank(&self, input: Input<'_>) -> std::result::Result<Option<Option<Datum>>, String> {
        let is_shortened = || input.event.is_some_and(|event| event.is_shortened());
        let terms = match self {
            Order::Total => return Ok(Some(None)),
            Order::By(value) => {
                return match value.evaluate(input)?.into_datum() {
                    None if is_shortened() => Ok(None),
                    None => Err("ORDER BY is NULL".to_owned()),
                    rank => Ok(Some(rank)),
                };
            }
            Order::Terms(terms) => terms,
        };
        // Texts sort by their bytes. This one begins with a letter, so no fold takes it for a time.
        let mut rank = String::new();
        for Term { value, is_descending, has_nulls_first } in terms {
            let bytes = match value {
                Some(value) => value.evaluate(input)?.into_datum().map(sortable),
                None => input.event.map(|event| event.hlc.to_bits().to_be_bytes().to_vec()),
            };
            rank.push(match bytes {
                None if is_shortened() => return Ok(None),
                None if *has_nulls_first => 'a',
                Some(_) => 'm',
                None => 'z',
            });
            bytes
                .into_iter()
                .flatten()
                .for_each(|byte| _ = write!(rank, "{:02x}", if *is_descending { !byte } else { byte }));
        }
        input.spend(rank.len()).map(|()| Some(Some(Datum::Text(rank))))
    }
}

/// Returns bytes that sort as the values of one type do. None of them begin with those of another value.
fn sortable(datum: Datum) -> Vec<u8> {
    let of_integer = |value: i64| (value ^ i64::MIN).to_be_bytes().to_vec();
    match datum {
        Datum::Bigint(value) => of_integer(value),
        Datum::Timestamptz(time) => of_integer(time.get()),
        Datum::Numeric(number) => sortable_decimal(&number),
        Datum::Float(float) => sortable_decimal(&Decimal::of_float(float.get())),
        Datum::Interval(interval) => sortable_decimal(&interval.length().into()),
        other => other.to_string().bytes().chain([0]).collect(),
    }
}

fn sortable_decimal(number: &Decimal) -> Vec<u8> {
    let text = number.to_string();
    let digits = text.trim_start_matches('-');
    let whole = digits.find('.').unwrap_or(digits.len()) as u16;
    let bytes = (whole | 1 << 15).to_be_bytes().into_iter().chain(digits.bytes()).chain([0]);
    bytes.map(|byte| if text.starts_with('-') { !byte } else { byte }).collect()
}
