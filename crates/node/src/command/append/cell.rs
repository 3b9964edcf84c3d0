//! Tells numbers, true and false from texts.
//!
//! Invariant: a text is a number only if it cannot be anything else. Codes like `007`, `12E5` and `6e10032` stay texts.
//! `1,234`, which is one number in Europe and another in America, is an error unless `--decimal` was given.

use std::borrow::Cow;

/// Decimal sign of a file's numbers.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub enum Decimal {
    /// 1,234.50
    Point,
    /// 1.234,50
    Comma,
}

/// Number format of a file, as far as it is known.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Numbers {
    /// Value of `--decimal`.
    pub decimal: Option<Decimal>,
    /// True if commas separate the cells, so that `1.234` can only have a decimal point.
    pub is_comma_separated: bool,
}

/// Type of a cell by its look.
#[derive(Debug, PartialEq, Eq)]
pub enum Seen<'a> {
    /// A number in JSON's notation.
    Number(Cow<'a, str>),
    Boolean(bool),
    Text,
}

/// Reasons why a cell has no certain value.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Doubt {
    /// Decimal comma or thousands separator.
    Decimal,
    /// Shortened by a spreadsheet, as 4.00638E+12.
    LostDigits,
    /// An error that a spreadsheet shows instead of a value.
    Error,
}

/// TRUE and FALSE as Excel writes them in German, French, Spanish, Italian, Portuguese and Dutch.
pub const EXCEL_TRUE: [&str; 6] = ["WAHR", "VRAI", "VERDADERO", "VERO", "VERDADEIRO", "WAAR"];
pub const EXCEL_FALSE: [&str; 4] = ["FALSCH", "FAUX", "FALSO", "ONWAAR"];

impl Numbers {
    /// Returns the type and value of a cell whose column has no declared type.
    pub fn see<'a>(&self, text: &'a str) -> Result<Seen<'a>, Doubt> {
        // Most cells are texts whose first character rules out a number.
        let first = text.chars().next().unwrap_or_default();
        if !(first.is_ascii_digit() || matches!(first, '-' | '\u{2212}' | '#')) {
            return Ok(match text {
                _ if text.eq_ignore_ascii_case("true") || EXCEL_TRUE.contains(&text) => Seen::Boolean(true),
                _ if text.eq_ignore_ascii_case("false") || EXCEL_FALSE.contains(&text) => Seen::Boolean(false),
                _ => Seen::Text,
            });
        }
        if is_sheet_error(text) {
            return Err(Doubt::Error);
        }
        if has_lost_digits(text) {
            return Err(Doubt::LostDigits);
        }
        let has_leading_zero = |number: &str| {
            let digits = number.trim_start_matches('-').as_bytes();
            digits.first() == Some(&b'0') && digits.get(1).is_some_and(u8::is_ascii_digit)
        };
        Ok(match self.number(text)? {
            Some(number) if !has_leading_zero(&number) && !is_spaced(text) => Seen::Number(number),
            _ => Seen::Text,
        })
    }

    /// Returns a text's number in JSON's notation, except for leading zeros. None if it is not a number.
    fn number<'a>(&self, text: &'a str) -> Result<Option<Cow<'a, str>>, Doubt> {
        // U+2212, a typographic minus sign.
        if let Some(digits) = text.strip_prefix('\u{2212}') {
            let number = self.number(&format!("-{digits}"))?.map(Cow::into_owned);
            return Ok(number.map(Cow::Owned));
        }
        let point = || localized(text, Decimal::Point);
        let comma = || localized(text, Decimal::Comma);
        match self.decimal {
            Some(decimal) => {
                // The mantissa of a number in scientific notation has no thousands separators.
                let exponent = || scientific(text, Decimal::Point).or_else(|| scientific(text, decimal));
                Ok(localized(text, decimal).or_else(exponent))
            }
            None if is_plain(text) => match text.contains('.') && !self.is_comma_separated && comma().is_some() {
                true => Err(Doubt::Decimal),
                false => Ok(Some(Cow::Borrowed(text))),
            },
            None => match scientific(text, Decimal::Point) {
                Some(number) => Ok(Some(number)),
                None if is_spaced(text) => Ok(None),
                None if point().or_else(comma).or_else(|| scientific(text, Decimal::Comma)).is_some() => {
                    Err(Doubt::Decimal)
                }
                None => Ok(None),
            },
        }
    }

    /// Returns the number of a cell in a column declared as `number`. Accepts leading zeros, a plus, any exponent, and
    /// the accountants' `(5)` and `5-` too.
    pub fn declared<'a>(&self, text: &'a str) -> Result<Option<Cow<'a, str>>, Doubt> {
        if is_sheet_error(text) {
            return Err(Doubt::Error);
        }
        let in_brackets = text.strip_circumfix('(', ')');
        let negative = in_brackets.or_else(|| text.strip_suffix('-')).map(str::trim);
        if let Some(negative) = negative.filter(|rest| rest.starts_with(|first: char| first.is_ascii_digit())) {
            let number = self.number(negative)?;
            return Ok(number.map(|number| Cow::Owned(format!("-{}", without_zeros(number)))));
        }
        let unsigned = text.strip_prefix('+').filter(|rest| rest.starts_with(|first: char| first.is_ascii_digit()));
        let text = unsigned.unwrap_or(text);
        if let Some(number) = self.number(text)? {
            return Ok(Some(without_zeros(number)));
        }
        let is_json = text.contains(['e', 'E']) && serde_json::from_str::<serde_json::Number>(text).is_ok();
        Ok(is_json.then_some(Cow::Borrowed(text)))
    }
}

/// Returns true if a spreadsheet has shortened a long number, such as an EAN, to six digits.
pub fn has_lost_digits(text: &str) -> bool {
    let Some((mantissa, exponent)) = text.split_once("E+") else { return false };
    let digits = mantissa.trim_start_matches('-').split_once(['.', ',']).map_or("", |(_, digits)| digits);
    digits.len() == 5 && exponent.parse::<u32>().is_ok_and(|exponent| exponent > 10)
}

/// Returns true if a cell shows an error: `#N/A`, `#DIV/0!`, `#WERT!`, `#NAME?`, or `####` if the column was too
/// narrow.
pub fn is_sheet_error(text: &str) -> bool {
    let Some(rest) = text.strip_prefix('#') else { return false };
    let is_upper = |text: &str| {
        !text.is_empty() && text.chars().all(|character| character.is_uppercase() || matches!(character, '/' | '0'))
    };
    matches!(rest, "N/A" | "N/D" | "N/V" | "NV")
        || rest.strip_suffix(['!', '?']).is_some_and(is_upper)
        || (rest.len() > 1 && rest.bytes().all(|byte| byte == b'#'))
}

/// Returns true if a text is a number with a currency or percent sign, or with the other decimal sign: $1.50, 12 %,
/// 3,50.
pub fn is_amount(text: &str) -> bool {
    let is_unit = |character: char| matches!(character, '$' | '€' | '£' | '¥' | '%' | '₹' | ' ' | '\u{a0}');
    let number = text.trim_matches(is_unit);
    let is_number = |decimal| localized(number, decimal).is_some();
    (number.len() < text.len() || number.contains(['.', ',']))
        && (is_number(Decimal::Point) || is_number(Decimal::Comma))
}

fn is_digits(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit())
}

/// Returns true if a text is an optional minus, digits, and an optional fraction after a point.
fn is_plain(text: &str) -> bool {
    let digits = text.strip_prefix('-').unwrap_or(text);
    digits
        .split_once('.')
        .map_or_else(|| is_digits(digits), |(whole, fraction)| is_digits(whole) && is_digits(fraction))
}

/// Returns the JSON of a number in scientific notation with a fraction, such as 1.5e-7 or 2.50E+00.
fn scientific(text: &str, decimal: Decimal) -> Option<Cow<'_, str>> {
    let text = match decimal {
        Decimal::Point => Cow::Borrowed(text),
        Decimal::Comma if text.contains(',') => Cow::Owned(text.replacen(',', ".", 1)),
        Decimal::Comma => return None,
    };
    let (mantissa, exponent) = text.split_once(['e', 'E'])?;
    let (whole, _) = mantissa.strip_prefix('-').unwrap_or(mantissa).split_once('.')?;
    let digits = exponent.strip_prefix(['+', '-']).unwrap_or(exponent);
    let is_number = whole.len() == 1 && is_plain(mantissa) && is_digits(digits) && digits.len() <= 3;
    is_number.then_some(text)
}

/// Returns true if a text has spaces but no decimal sign, like a telephone number.
fn is_spaced(text: &str) -> bool {
    text.contains(' ') && !text.contains([',', '.'])
}

/// Returns the character that separates a number's thousands, unless it is a comma or a point.
fn grouped_by(text: &str) -> Option<char> {
    text.chars().find(|character| matches!(character, ' ' | '\u{a0}' | '\u{202f}' | '\'' | '’'))
}

/// Returns the JSON of a number with the given decimal sign and optional thousands separators.
fn localized(text: &str, decimal: Decimal) -> Option<Cow<'_, str>> {
    let (point, group) = match decimal {
        Decimal::Point => ('.', ','),
        Decimal::Comma => (',', '.'),
    };
    let unsigned = text.strip_prefix('-');
    let number = unsigned.unwrap_or(text);
    let (whole, fraction) = number.split_once(point).map_or((number, None), |(whole, rest)| (whole, Some(rest)));
    if !fraction.is_none_or(is_digits) {
        return None;
    }
    let group = whole.chars().find(|character| *character == group).or_else(|| grouped_by(whole));
    let digits = match group {
        None => is_digits(whole).then(|| whole.to_owned())?,
        Some(group) => {
            let mut groups = whole.split(group);
            let is_first = |first: &&str| is_digits(first) && first.len() <= 3 && !first.starts_with('0');
            let first = groups.next().filter(is_first);
            let rest = groups.map(|group| (is_digits(group) && group.len() == 3).then_some(group));
            [first].into_iter().chain(rest).collect::<Option<String>>()?
        }
    };
    let sign = if unsigned.is_some() { "-" } else { "" };
    Some(Cow::Owned(
        fraction.map_or_else(|| format!("{sign}{digits}"), |fraction| format!("{sign}{digits}.{fraction}")),
    ))
}

/// Removes leading zeros, which JSON does not allow.
fn without_zeros(number: Cow<'_, str>) -> Cow<'_, str> {
    let (sign, digits) = number.strip_prefix('-').map_or(("", number.as_ref()), |digits| ("-", digits));
    let significant = digits.trim_start_matches('0');
    if significant.len() == digits.len() {
        return number;
    }
    let zero = if significant.starts_with(|first: char| first.is_ascii_digit()) { "" } else { "0" };
    Cow::Owned(format!("{sign}{zero}{significant}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    const UNSAID: Numbers = Numbers { decimal: None, is_comma_separated: true };
    const SEMICOLONS: Numbers = Numbers { decimal: None, is_comma_separated: false };
    const POINT: Numbers = Numbers { decimal: Some(Decimal::Point), is_comma_separated: false };
    const COMMA: Numbers = Numbers { decimal: Some(Decimal::Comma), is_comma_separated: false };

    #[test]
    fn only_unambiguous_numbers_are_inferred() {
        for text in ["5", "-1.50", "0", "0.25", "12345678901234567890.25", "1.5e-7", "2.50E+00", "1.234"] {
            assert_eq!(UNSAID.see(text), Ok(Seen::Number(text.into())), "{text}");
        }
        for text in [
            "007",
            "12E5",
            "6e10032",
            "4f8a2c1",
            "1e5",
            "+49 170 1234567",
            "+5",
            "1.2.3",
            "2026-01-05",
            "05.01.2026",
            "01/02/2024",
            "12:30",
            "1 234",
            ".5",
            "5.",
            "-",
            "--5",
            "12 345 678",
            "0x1F",
            "3\"",
            "(2)",
            "2-",
            "5 %",
            "NaN",
            "shelf",
            "#3",
            "#1A",
            "½",
        ] {
            assert_eq!(UNSAID.see(text), Ok(Seen::Text), "{text}");
        }
        assert_eq!(UNSAID.see("\u{2212}2"), Ok(Seen::Number("-2".into())));
        assert_eq!(UNSAID.see("\u{2212}1.50"), Ok(Seen::Number("-1.50".into())));
        for (text, value) in [("TRUE", true), ("False", false), ("true", true), ("WAHR", true), ("FAUX", false)] {
            assert_eq!(UNSAID.see(text), Ok(Seen::Boolean(value)));
        }
    }

    #[test]
    fn localised_numbers_need_a_declared_decimal_separator() {
        for (text, point, comma) in [
            ("3,50", None, Some("3.50")),
            ("1,234", Some("1234"), Some("1.234")),
            ("1.234,50", None, Some("1234.50")),
            ("1,234.50", Some("1234.50"), None),
            ("-1.234.567", None, Some("-1234567")),
            ("1'234.50", Some("1234.50"), None),
            ("1\u{a0}234,5", None, Some("1234.5")),
        ] {
            let seen =
                |number: Option<&'static str>| Ok(number.map_or(Seen::Text, |number| Seen::Number(number.into())));
            assert_eq!(UNSAID.see(text), Err(Doubt::Decimal), "{text}");
            assert_eq!(POINT.see(text), seen(point), "{text}");
            assert_eq!(COMMA.see(text), seen(comma), "{text}");
        }
        // A point may separate thousands only if the cells are not separated by commas.
        assert_eq!(SEMICOLONS.see("1.234"), Err(Doubt::Decimal));
        assert_eq!(COMMA.see("1.001E+03"), Ok(Seen::Number("1.001E+03".into())));
        assert_eq!(COMMA.see("1,5E-07"), Ok(Seen::Number("1.5E-07".into())));
        assert_eq!(POINT.see("1.234"), Ok(Seen::Number("1.234".into())));
        assert_eq!(COMMA.see("1.234"), Ok(Seen::Number("1234".into())));
        for text in ["3.5", "0.125", "1234.567"] {
            assert_eq!(SEMICOLONS.see(text), Ok(Seen::Number(text.into())), "{text}");
        }
    }

    #[test]
    fn declared_number_column_accepts_more_formats() {
        for (text, number) in [
            ("007", Some("7")),
            ("+5", Some("5")),
            ("000", Some("0")),
            ("-00.5", Some("-0.5")),
            ("12E5", Some("12E5")),
            ("1 234", Some("1234")),
            ("(2)", Some("-2")),
            ("1,234.50-", Some("-1234.50")),
            ("(n/a)", None),
            ("-", None),
            ("n/a", None),
            ("5 kg", None),
            ("", None),
            ("1.5.2", None),
        ] {
            assert_eq!(POINT.declared(text), Ok(number.map(Cow::from)), "{text}");
        }
        assert_eq!(UNSAID.declared("3,50"), Err(Doubt::Decimal));
    }

    #[test]
    fn a_number_with_its_unit_is_an_amount() {
        assert!(["$1.50", "3,50 €", "12 %", "-5%", "3,50"].into_iter().all(is_amount));
        assert!(!["007", "about 1.50", "%", "A$", "31.12.2026"].into_iter().any(is_amount));
    }

    #[test]
    fn values_mangled_by_a_spreadsheet_are_rejected() {
        for text in ["4.00638E+12", "4,00638E+12"] {
            assert_eq!(SEMICOLONS.see(text), Err(Doubt::LostDigits), "{text}");
        }
        for text in ["#N/A", "#DIV/0!", "#REF!", "#NAME?", "#WERT!", "#########"] {
            assert_eq!(UNSAID.see(text), Err(Doubt::Error), "{text}");
        }
    }
}
