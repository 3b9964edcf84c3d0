//! Exact decimals, as PostgreSQL's `numeric` reads and prints them.
//!
//! Invariant: no number passes through a float, the scale is kept (`1.50` stays `1.50`), and nothing is allocated until
//! the printed length is known to fit.

use std::fmt;

/// Maximum digits before the point: 32,768 groups of four.
const INTEGER_DIGITS_MAX: i64 = 131_072;
/// Maximum digits after the point.
const SCALE_MAX: i64 = 16_383;
/// PostgreSQL refuses exponents from `INT_MAX / 2`, even of zero.
const EXPONENT_LIMIT: i64 = (i32::MAX / 2) as i64;

/// A decimal as the only text that `numeric` prints for it: no exponent, no superfluous leading zeros, no sign of zero.
///
/// Numbers that differ only in scale (`1.5`, `1.50`) are not equal, since their texts are not.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct Number(Box<str>);

/// Error for a number that `numeric` cannot hold.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("the number overflows numeric (131072 digits before the point, 16383 after it)")]
pub struct NumberError;

/// Reason why a number was not read.
pub(super) enum ParseNumberError {
    Overflow(NumberError),
    TooLarge,
}

impl Number {
    /// The canonical text.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// Reads a number token, whose grammar the scanner has checked. Its canonical text must not exceed the limit.
    pub(super) fn from_token(token: &str, limit_bytes: usize) -> Result<Number, ParseNumberError> {
        if is_canonical_token(token) && token.len() <= limit_bytes {
            return Ok(Number(token.into()));
        }
        let decimal = Decimal::of_token(token).map_err(ParseNumberError::Overflow)?;
        if decimal.text_length() > limit_bytes {
            return Err(ParseNumberError::TooLarge);
        }
        Ok(Number(decimal.to_text().into()))
    }
}

impl fmt::Display for Number {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl fmt::Debug for Number {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Number({self})")
    }
}

/// Returns true for tokens that print as they were written, as most do: short, without an exponent, and no minus zero.
pub(super) fn is_canonical_token(token: &str) -> bool {
    let is_minus_zero =
        token.strip_prefix('-').is_some_and(|rest| rest.bytes().all(|byte| matches!(byte, b'0' | b'.')));
    token.len() < 1000 && !is_minus_zero && !token.bytes().any(|byte| matches!(byte, b'e' | b'E'))
}

/// A parsed number: the digits before and after the point as written, and the position of the point after the exponent
/// is applied.
struct Decimal<'a> {
    negative: bool,
    integer: &'a [u8],
    fraction: &'a [u8],
    /// Number of written digits before the point; negative or greater than their count if the exponent moves it beyond
    /// them.
    point: i64,
    /// Digits printed after the point.
    scale: i64,
    /// Zeros before the first other digit.
    leading_zeros: i64,
}

impl<'a> Decimal<'a> {
    fn of_token(token: &'a str) -> Result<Decimal<'a>, NumberError> {
        let (sign, unsigned) = match token.strip_prefix('-') {
            Some(unsigned) => (true, unsigned),
            None => (false, token),
        };
        let (mantissa, exponent) = unsigned.split_once(['e', 'E']).unwrap_or((unsigned, "0"));
        let (integer, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));
        let exponent = read_exponent(exponent)?;
        let (integer, fraction) = (integer.as_bytes(), fraction.as_bytes());
        let written = integer.len() + fraction.len();
        let leading_zeros = integer.iter().chain(fraction).take_while(|digit| **digit == b'0').count();
        let decimal = Decimal {
            negative: sign && leading_zeros < written,
            integer,
            fraction,
            point: integer.len() as i64 + exponent,
            scale: (fraction.len() as i64 - exponent).max(0),
            leading_zeros: leading_zeros as i64,
        };
        let fits = decimal.scale <= SCALE_MAX && decimal.integer_digits() <= INTEGER_DIGITS_MAX;
        if fits { Ok(decimal) } else { Err(NumberError) }
    }

    /// Digits before the point that are not leading zeros.
    fn integer_digits(&self) -> i64 {
        let is_zero = self.leading_zeros == (self.integer.len() + self.fraction.len()) as i64;
        if is_zero { 0 } else { (self.point - self.leading_zeros).max(0) }
    }

    fn text_length(&self) -> usize {
        let point = i64::from(self.scale > 0);
        (i64::from(self.negative) + self.integer_digits().max(1) + point + self.scale) as usize
    }

    fn to_text(&self) -> String {
        let mut text = String::with_capacity(self.text_length());
        if self.negative {
            text.push('-');
        }
        match self.integer_digits() {
            0 => text.push('0'),
            digits => self.push_digits(&mut text, self.point - digits, digits),
        }
        if self.scale > 0 {
            text.push('.');
            self.push_digits(&mut text, self.point, self.scale);
        }
        text
    }

    fn push_digits(&self, text: &mut String, from: i64, count: i64) {
        let digit_at = |at: i64| {
            let at = usize::try_from(at).ok()?;
            self.integer.get(at).or_else(|| self.fraction.get(at - self.integer.len()))
        };
        text.extend((from..from + count).map(|at| char::from(*digit_at(at).unwrap_or(&b'0'))));
    }
}

fn read_exponent(text: &str) -> Result<i64, NumberError> {
    // An exponent that does not fit 64 bits is out of range in either direction.
    let exponent: i64 = text.parse().map_err(|_| NumberError)?;
    if exponent.abs() >= EXPONENT_LIMIT { Err(NumberError) } else { Ok(exponent) }
}
