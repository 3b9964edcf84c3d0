//! Functions of numbers. Those of floats are the ones that IEEE 754 defines to the last bit, so all machines agree.

use super::super::numeric::{DIGITS_MAX, Numeric as Number};
use super::super::value::Type::{Bigint, Float, Integer, Jsonb, Numeric, Text};
use super::super::value::Value;
use super::{Arguments, Function, Result};
use crate::decimal::Decimal;

const BY_ZERO: &str = "division by zero";
const NEGATIVE_ROOT: &str = "cannot take the square root of a negative number";

pub(super) static FUNCTIONS: &[Function] = &[
    Function("+", &[Float, Float], Float, |a| Value::float(a.float(0) + a.float(1))),
    Function("-", &[Float, Float], Float, |a| Value::float(a.float(0) - a.float(1))),
    Function("*", &[Float, Float], Float, |a| Value::float(a.float(0) * a.float(1))),
    Function("/", &[Float, Float], Float, |a| {
        if a.float(1) == 0.0 { Err(BY_ZERO.into()) } else { Value::float(a.float(0) / a.float(1)) }
    }),
    Function("round", &[Float], Float, |a| Value::float(a.float(0).round_ties_even())),
    Function("round", &[Numeric, Integer], Numeric, |a| a.numeric(0).rounded(places(a)?).map(Value::Numeric)),
    Function("floor", &[Float], Float, |a| Value::float(a.float(0).floor())),
    Function("floor", &[Numeric], Numeric, |a| whole(floor(&a.numeric(0).value))),
    Function("ceil", &[Float], Float, |a| Value::float(a.float(0).ceil())),
    Function("ceil", &[Numeric], Numeric, |a| whole(floor(&a.numeric(0).value.negated()).negated())),
    Function("trunc", &[Float], Float, |a| Value::float(a.float(0).trunc())),
    Function("trunc", &[Numeric], Numeric, |a| quotient(&a.numeric(0), &1.into(), 0)),
    Function("trunc", &[Numeric, Integer], Numeric, |a| quotient(&a.numeric(0), &1.into(), places(a)?)),
    Function("div", &[Numeric, Numeric], Numeric, |a| quotient(&a.numeric(0), &a.numeric(1), 0)),
    Function("sign", &[Float], Float, |a| Value::float((a.float(0).total_cmp(&0.0) as i8).into())),
    Function("sign", &[Numeric], Numeric, |a| whole((a.numeric(0).value.cmp(&Decimal::zero()) as i64).into())),
    Function("sqrt", &[Float], Float, |a| Value::float(a.float(0).sqrt()).map_err(|_| NEGATIVE_ROOT.into())),
    Function("sqrt", &[Numeric], Numeric, root),
    Function("scale", &[Numeric], Integer, |a| Ok(Value::Integer(a.numeric(0).scale.into()))),
    Function("trim_scale", &[Numeric], Numeric, |a| whole(a.numeric(0).value)),
    Function("width_bucket", &[Numeric, Numeric, Numeric, Integer], Integer, width_bucket),
    Function("_exact", &[Float], Numeric, |a| whole(Decimal::of_float(a.float(0)))),
    Function("_square", &[Numeric], Numeric, |a| whole(a.numeric(0).value.times(&a.numeric(0).value))),
    Function("_with_scale", &[Numeric, Jsonb], Numeric, with_scale),
    Function("_variance", &[Text, Bigint, Numeric, Numeric], Numeric, variance),
    Function("_float_variance", &[Text, Bigint, Numeric, Numeric], Float, float_variance),
];

/// Returns a number with all of its digits, and no trailing zeros.
fn whole(value: Decimal) -> Result {
    Ok(Value::Numeric(Number::unlimited(value, 0)))
}

fn places(a: Arguments<'_>) -> Result<i32> {
    let places = Some(a.integer(1) as i32).filter(|places| places.unsigned_abs() <= DIGITS_MAX);
    places.ok_or_else(|| format!("cannot round to more than {DIGITS_MAX} places"))
}

fn floor(value: &Decimal) -> Decimal {
    let nearest = value.rounded(0);
    if nearest > *value { nearest.plus(&(-1_i64).into()) } else { nearest }
}

fn quotient(dividend: &Number, divisor: &Number, places: i32) -> Result {
    let quotient = dividend.value.truncated_quotient(&divisor.value, places).ok_or(BY_ZERO)?;
    Number::new(quotient, places.max(0).unsigned_abs()).map(Value::Numeric)
}

fn root(a: Arguments<'_>) -> Result {
    let Number { value, scale } = Some(a.numeric(0)).filter(|it| it.value >= Decimal::zero()).ok_or(NEGATIVE_ROOT)?;
    let scale = scale.max(value.root_scale());
    Number::new(value.root(scale), scale).map(Value::Numeric)
}

fn width_bucket(a: Arguments<'_>) -> Result {
    let [distance, width] = [0, 2].map(|at| a.numeric(at).value.plus(&a.numeric(1).value.negated()));
    let buckets = Some(a.integer(3)).filter(|count| *count > 0).ok_or("the number of buckets must be positive")?;
    let before = distance.times(&buckets.into()).truncated_quotient(&width, 0).ok_or("the bounds must differ")?;
    let is_below = distance.times(&width) < Decimal::zero();
    Ok(Value::Integer(if is_below { 0 } else { before.to_i64().unwrap_or(buckets).min(buckets) + 1 }))
}

/// Gives a sum the greatest scale of its terms, which is the last in a list.
fn with_scale(a: Arguments<'_>) -> Result {
    let scale = a.items(1).last().and_then(|scale| scale.to_string().parse().ok());
    Ok(Value::Numeric(Number::unlimited(a.numeric(0).value, scale.unwrap_or(0))))
}

/// Returns the variance as a fraction, from the aggregate's name, the count, the sum and the sum of squares. None for
/// a sample of one.
fn variance_fraction(a: Arguments<'_>) -> Option<(Decimal, Decimal)> {
    let (count, sum) = (i128::from(a.integer(1)), a.numeric(2).value);
    let numerator = a.numeric(3).value.times(&count.into()).plus(&sum.times(&sum).negated());
    let denominator = count * (count - i128::from(!a.text(0).ends_with("_pop")));
    (denominator > 0).then(|| (numerator, denominator.into()))
}

fn variance(a: Arguments<'_>) -> Result {
    let Some((numerator, denominator)) = variance_fraction(a) else { return Ok(Value::Null) };
    if numerator == Decimal::zero() {
        return whole(numerator);
    }
    let numerator = Number::unlimited(numerator, 2 * a.numeric(2).scale);
    let Number { value, scale } = numerator.divided(&Number::unlimited(denominator, 0))?;
    Number::new(if a.text(0).starts_with("stddev") { value.root(scale) } else { value }, scale).map(Value::Numeric)
}

fn float_variance(a: Arguments<'_>) -> Result {
    /// Digits that keep the quotient far more exact than a float, whatever the count.
    const GUARD_DIGITS: u32 = 80;
    let Some((numerator, denominator)) = variance_fraction(a) else { return Ok(Value::Null) };
    let exact = numerator.divided(&denominator, numerator.scale() + GUARD_DIGITS).ok_or(BY_ZERO)?;
    let variance = exact.to_string().parse().unwrap_or(f64::NAN);
    Value::float(if a.text(0).starts_with("stddev") { variance.sqrt() } else { variance })
}
