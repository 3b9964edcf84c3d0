//! Finite floats, as PostgreSQL's `double precision` reads and prints them.

use std::cmp::Ordering;
use std::fmt;

/// A float that is neither NaN nor infinite. Zero has no sign, so equal numbers have one text.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash)]
pub struct Float(u64);

impl Float {
    /// Returns None unless the number is finite.
    pub fn new(value: f64) -> Option<Float> {
        value.is_finite().then(|| Float((value + 0.0).to_bits()))
    }

    /// Returns the number.
    pub fn get(self) -> f64 {
        f64::from_bits(self.0)
    }

    /// Returns the float that is nearest to a decimal. None if it is too large, or too small to differ from zero.
    pub fn read(text: &str) -> Option<Float> {
        let value: f64 = text.trim_ascii().parse().ok()?;
        let mut digits = text.bytes().take_while(|byte| !byte.eq_ignore_ascii_case(&b'e'));
        Float::new(value).filter(|_| value != 0.0 || !digits.any(|digit| matches!(digit, b'1'..=b'9')))
    }
}

impl Ord for Float {
    fn cmp(&self, other: &Float) -> Ordering {
        self.get().total_cmp(&other.get())
    }
}

impl PartialOrd for Float {
    fn partial_cmp(&self, other: &Float) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl fmt::Display for Float {
    /// Prints the fewest digits that read back as the same number, with an exponent where PostgreSQL has one.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (value, text) = (self.get(), shortest(self.get()));
        let (mantissa, exponent) = text.split_once('e').unwrap_or_default();
        match exponent.parse::<i32>().unwrap_or(0) {
            exponent @ -4..15 => {
                let fraction = mantissa.split_once('.').map_or(0, |(_, fraction)| fraction.len() as i32);
                write!(f, "{value:.*}", (fraction - exponent).max(0) as usize)
            }
            exponent => write!(f, "{mantissa}e{exponent:+03}"),
        }
    }
}

/// Returns the shortest scientific notation. Unlike Rust, PostgreSQL rounds its last digit half to even, and takes no
/// decimal that lies exactly between two floats.
fn shortest(value: f64) -> String {
    let own = format!("{value:e}");
    let places = own.bytes().take_while(|byte| *byte != b'e').filter(u8::is_ascii_digit).count() - 1;
    let is_between = |text: &str| {
        let (mantissa, exponent) = text.split_once('e')?;
        let digits = mantissa.replace(['-', '.'], "");
        let power = 10_u128.checked_pow((exponent.parse::<u32>().ok()? + 1).checked_sub(digits.len() as u32)?)?;
        let whole = digits.parse::<u128>().ok()?.checked_mul(power)?;
        Some(whole.checked_shr(whole.trailing_zeros())?.ilog2() == f64::MANTISSA_DIGITS)
    };
    let mut texts = (places..17).map(|places| format!("{value:.places$e}"));
    texts.find(|text| text.parse() == Ok(value) && is_between(text) != Some(true)).unwrap_or(own)
}
