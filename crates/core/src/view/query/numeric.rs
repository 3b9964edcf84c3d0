//! Numbers as PostgreSQL's `numeric` computes with them.
//!
//! Invariant: a number keeps its display scale (`1.50` has 2), since the digits of a quotient depend on it.

use std::fmt;

use crate::decimal::Decimal;
use crate::json::Number;

/// Maximum digits of a number, before and after the point together.
pub(super) const DIGITS_MAX: u32 = 1_000;

/// A number of at most [`DIGITS_MAX`] digits.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Numeric {
    pub value: Decimal,
    /// Digits shown after the point.
    pub scale: u32,
}

type Result<T> = std::result::Result<T, String>;

fn too_long() -> String {
    format!("a number has more than {DIGITS_MAX} digits")
}

impl Numeric {
    /// Returns a number of any length, such as a sum, with at least so many digits after the point.
    pub fn unlimited(value: Decimal, scale: u32) -> Numeric {
        Numeric { scale: scale.max(value.scale()), value }
    }

    pub fn new(value: Decimal, scale: u32) -> Result<Numeric> {
        let fits = DIGITS_MAX.checked_sub(scale).is_some_and(|digits| value.is_below_power_of_ten(digits));
        if fits { Ok(Numeric { value, scale }) } else { Err(too_long()) }
    }

    pub fn of(number: &Number) -> Result<Numeric> {
        let text = number.as_str();
        // A sign, a zero and the point are no digits. Reading a longer number would take long.
        if text.len() > DIGITS_MAX as usize + 3 {
            return Err(too_long());
        }
        Numeric::new(number.into(), text.split_once('.').map_or(0, |(_, fraction)| fraction.len() as u32))
    }

    pub fn plus(&self, other: &Numeric) -> Result<Numeric> {
        Numeric::new(self.value.plus(&other.value), self.scale.max(other.scale))
    }

    pub fn negated(&self) -> Numeric {
        Numeric { value: self.value.negated(), scale: self.scale }
    }

    pub fn times(&self, other: &Numeric) -> Result<Numeric> {
        Numeric::new(self.value.times(&other.value), self.scale + other.scale)
    }

    pub fn divided(&self, divisor: &Numeric) -> Result<Numeric> {
        let scale = self.value.quotient_scale(&divisor.value).max(self.scale).max(divisor.scale);
        Numeric::new(self.value.divided(&divisor.value, scale).ok_or("division by zero")?, scale)
    }

    pub fn remainder(&self, divisor: &Numeric) -> Result<Numeric> {
        let whole = self.value.truncated_quotient(&divisor.value, 0).ok_or("division by zero")?;
        Numeric::new(self.value.plus(&whole.times(&divisor.value).negated()), self.scale.max(divisor.scale))
    }

    /// Rounds half away from zero. Negative places round to tens, hundreds and so on.
    pub fn rounded(&self, places: i32) -> Result<Numeric> {
        Numeric::new(self.value.rounded(places), u32::try_from(places).unwrap_or(0))
    }
}

impl From<i64> for Numeric {
    fn from(value: i64) -> Numeric {
        Numeric { value: value.into(), scale: 0 }
    }
}

impl fmt::Display for Numeric {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let text = self.value.to_string();
        let shown = text.split_once('.').map_or(0, |(_, fraction)| fraction.len());
        let point = if shown == 0 && self.scale > 0 { "." } else { "" };
        write!(f, "{text}{point}{}", "0".repeat((self.scale as usize).saturating_sub(shown)))
    }
}
