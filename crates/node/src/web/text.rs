//! Names, times and numbers for people.
//!
//! Invariant: text that comes from a site is escaped, cut to a maximum length, isolated in its writing direction, and
//! has no control characters.

use gundb_core::Hlc;
use gundb_core::milliseconds::duration_text;
use gundb_core::timestamp::Micros;
use maud::{Markup, html};

/// Maximum characters of a name, and of one in a sentence.
const NAME_MAX: usize = 63;
const SHORT_NAME_MAX: usize = 28;
/// Characters from which a name may not fit into a table's cell, and of which its tooltip has at most.
const TOOLTIP_FROM: usize = 16;
const TOOLTIP_MAX: usize = 250;
/// Maximum characters of a longer text, such as an error.
const TEXT_MAX: usize = 400;
/// Maximum characters of advice, which may have several statements.
const ADVICE_MAX: usize = 1_500;
/// Maximum characters of a word that a summary keeps whole, such as a UUID, and bytes of such a list of names.
const WORD_MAX: usize = 40;
const LIST_MAX: usize = 60;

/// Shows a name of a site, stream, view or key.
pub fn name(name: &str) -> Markup {
    cut_name(name, NAME_MAX)
}

/// Shows a name that shares its line with others.
pub fn short_name(name: &str) -> Markup {
    cut_name(name, SHORT_NAME_MAX)
}

fn cut_name(name: &str, chars_max: usize) -> Markup {
    let tooltip = name.chars().nth(TOOLTIP_FROM).map(|_| visible(&name.replace(turns, ""), TOOLTIP_MAX));
    html! { bdi title=[tooltip] { (visible(name, chars_max)) } }
}

/// Shows the first names of a list, and counts the others.
pub fn list(names: &[&str], max: usize) -> Markup {
    let (shown, rest) = names.split_at(if names.len() > max + 1 { max } else { names.len() });
    html! {
        @for (at, one) in shown.iter().enumerate() { @if at > 0 { ", " } (short_name(one)) }
        @if !rest.is_empty() { " and " (number(rest.len() as u64)) " more" }
    }
}

/// Like [`list`], but counts the names after the first one if they would not fit on a line.
pub fn short_list(names: &[&str], max: usize) -> Markup {
    let bytes: usize = names.iter().take(max + 1).map(|name| name.len()).sum();
    list(names, if bytes > LIST_MAX { 1 } else { max })
}

/// Shortens the long names in a message. A message with a statement stays whole.
pub fn abridged(text: &str) -> String {
    if first_code(text).is_some() {
        return text.to_owned();
    }
    let word = |word: &str| {
        let name = word.trim_end_matches(['"', ',', '.', ':', ';']);
        // The end of a path or a URL matters most.
        let is_long = name.chars().count() > WORD_MAX && !name.contains('/');
        if is_long {
            visible(name, SHORT_NAME_MAX) + word[name.len()..].trim_start_matches('.')
        } else {
            word.to_owned()
        }
    };
    Vec::from_iter(text.split(' ').map(word)).join(" ")
}

/// Shows a sentence that may contain names, such as an error.
pub fn sentence(text: &str) -> Markup {
    cut(text, TEXT_MAX)
}

/// Shows a sentence in a table, on at most three lines. Its tooltip has the rest.
pub fn brief(text: &str) -> Markup {
    let text = with_plain_times(text);
    html! { bdi.brief title=(visible(&text.replace(turns, ""), ADVICE_MAX)) { (visible(&text, TEXT_MAX)) } }
}

/// Shows at most this many characters of a text.
pub fn cut(text: &str, chars_max: usize) -> Markup {
    html! { bdi { (visible(text, chars_max)) } }
}

/// Shows sentences, with the statements and commands in them as code.
pub fn advice(text: &str) -> Markup {
    let text = with_plain_times(&visible(text, ADVICE_MAX));
    let (mut rest, mut parts) = (text.as_str(), Vec::new());
    while let Some((before, code, after)) = first_code(rest) {
        parts.push((before, code));
        rest = after;
    }
    html! { bdi { @for (before, code) in parts { (before) code { (code) } } (rest) } }
}

/// Shows a message of the site as a sentence, of at most this many characters.
pub fn message(text: &str, chars_max: usize) -> Markup {
    let text = visible(capitalized(text).trim_end_matches('.'), chars_max);
    advice(&if text.ends_with([';', '…']) { text } else { text + "." })
}

/// Writes the times in a message as pages write them. Those in quotes are values, and stay.
fn with_plain_times(text: &str) -> String {
    let word = |word: &str| {
        let (time, rest) = word.split_at_checked("2026-12-12T14:03:07Z".len())?;
        Some(moment(parse_moment(time).filter(|_| time.ends_with('Z'))?) + rest)
    };
    text.split(' ').map(|one| word(one).unwrap_or_else(|| one.to_owned())).collect::<Vec<_>>().join(" ")
}

/// Splits a text at its first statement, its first command in quotes, or the command that ends it.
fn first_code(text: &str) -> Option<(&str, &str, &str)> {
    let statements = ["SELECT ", "ALTER ", "DELETE ", "CREATE "].into_iter().filter_map(|verb| {
        let start = text.find(verb)?;
        let end = start + text[start..].find(';')? + 1;
        (!text[start..end].contains(". ")).then(|| (&text[..start], &text[start..end], &text[end..]))
    });
    let quoted = text.find("\"gundb ").and_then(|quote| {
        let (command, after) = text[quote + 1..].split_once('"')?;
        Some((&text[..quote], command, after))
    });
    let last = text.rfind(": gundb ").map(|colon| text.split_at(colon + 2));
    let last = last.filter(|(_, command)| !command.contains(". ") && !command.ends_with('.'));
    let found = statements.chain(quoted).chain(last.map(|(before, command)| (before, command, "")));
    found.min_by_key(|(before, ..)| before.len())
}

/// Begins a message with a capital letter, unless it begins with a name.
pub fn capitalized(text: &str) -> String {
    let word = text.split(' ').next().unwrap_or_default().trim_end_matches('.');
    let is_name = word == "gundb" || word.contains(['.', '_', '"']);
    let mut letters = text.chars();
    match letters.next().filter(|_| !is_name) {
        Some(first) => first.to_uppercase().chain(letters).collect(),
        None => text.to_owned(),
    }
}

/// Shows the value of a column.
pub fn value(value: Option<&str>) -> Markup {
    value.map_or_else(|| html! { i.soft { "null" } }, sentence)
}

/// Shows a statement in full. Characters that would hide or turn a part of it are replaced.
pub fn statement(text: &str) -> Markup {
    html! { pre { (visible(&text.replace(turns, "\u{fffd}"), usize::MAX)) } }
}

/// Returns true for characters that change the direction of writing.
pub fn turns(c: char) -> bool {
    matches!(c, '\u{200e}' | '\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

/// Returns a name for places without markup, such as the title. Leaves out characters that change the direction.
pub fn plain(name: &str) -> String {
    visible(&name.replace(turns, ""), NAME_MAX)
}

fn visible(text: &str, max: usize) -> String {
    let mut shown: String =
        text.chars().take(max).map(|c| if c.is_control() && c != '\n' { '\u{fffd}' } else { c }).collect();
    if text.chars().nth(max).is_some() {
        shown.push('…');
    }
    shown
}

/// Returns a key by which `shop-2` comes before `shop-19`.
pub fn natural_order(name: &str) -> Vec<(usize, &[u8])> {
    let parts = name.as_bytes().chunk_by(|a, b| a.is_ascii_digit() == b.is_ascii_digit());
    parts.map(|part| (if part.iter().all(u8::is_ascii_digit) { part.len() } else { usize::MAX }, part)).collect()
}

/// Formats a number with separators: `12,431`.
pub fn number(number: u64) -> String {
    let digits = number.to_string();
    let mut text = String::new();
    for (at, digit) in digits.chars().enumerate() {
        if at > 0 && (digits.len() - at).is_multiple_of(3) {
            text.push(',');
        }
        text.push(digit);
    }
    text
}

/// Formats a count with its noun: `12,431 events`.
pub fn count(count: u64, noun: &str) -> String {
    format!("{} {noun}{}", number(count), if count == 1 { "" } else { "s" })
}

/// Formats the time since a moment, both in milliseconds since 1970: `3 minutes`.
pub fn age(now_ms: u64, then_ms: u64) -> String {
    duration_text(now_ms.saturating_sub(then_ms))
}

/// Formats a moment in the past: `3 minutes ago`.
pub fn ago(now_ms: u64, then_ms: u64) -> String {
    if now_ms.saturating_sub(then_ms) < 5_000 { "just now".to_owned() } else { format!("{} ago", age(now_ms, then_ms)) }
}

/// Formats a time that somebody has set, in its largest whole unit: `1 day`.
pub fn interval(ms: u64) -> String {
    let units = [("day", 86_400_000), ("hour", 3_600_000), ("minute", 60_000)];
    let (unit, length) = units.into_iter().find(|(_, length)| ms.is_multiple_of(*length)).unwrap_or(("second", 1_000));
    count(ms / length, unit)
}

/// Formats a size: `118.3 MB`.
pub fn bytes(bytes: u64) -> String {
    match [(1e9, "GB"), (1e6, "MB"), (1e3, "kB")].into_iter().find(|(unit, _)| bytes as f64 >= *unit) {
        Some((unit, name)) => format!("{:.1} {name}", bytes as f64 / unit),
        None => count(bytes, "byte"),
    }
}

/// Formats a moment, given in milliseconds since 1970: `2026-12-12 14:03:07 UTC`.
pub fn moment(ms: u64) -> String {
    let text = Hlc::new(ms, 0).unwrap_or(Hlc::MAX).time_text();
    format!("{} {}", text.split('T').next().unwrap_or_default(), time_of_day(ms))
}

/// Parses a time such as `2026-12-12T14:03:07Z` into milliseconds since 1970.
pub fn parse_moment(text: &str) -> Option<u64> {
    u64::try_from(text.parse::<Micros>().ok()?.get() / 1_000).ok()
}

/// Formats the time of day of a moment in UTC: `10:32:04 UTC`.
pub fn time_of_day(ms: u64) -> String {
    let seconds = ms / 1_000 % 86_400;
    format!("{:02}:{:02}:{:02} UTC", seconds / 3_600, seconds / 60 % 60, seconds % 60)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_stay_text() {
        assert_eq!(name("<img src=\"a\">").0, "<bdi>&lt;img src=&quot;a&quot;&gt;</bdi>");
        assert_eq!(name("a\u{0}\u{1b}b").0, "<bdi>a\u{fffd}\u{fffd}b</bdi>");
        let long = name(&"\"".repeat(10_000)).0;
        assert_eq!((long.matches("&quot;").count(), long.matches('"').count()), (NAME_MAX + TOOLTIP_MAX, 2));
        assert_eq!(plain("ab\u{202e}c"), "abc");
    }

    #[test]
    fn statements_in_advice_are_code() {
        let shown = advice("Run SELECT f('<a>'); or \"gundb sync\". ALTER nothing. Else; run: gundb run").0;
        let code = "Run <code>SELECT f('&lt;a&gt;');</code> or <code>gundb sync</code>.";
        assert_eq!(shown, format!("<bdi>{code} ALTER nothing. Else; run: <code>gundb run</code></bdi>"));
    }

    #[test]
    fn long_names_are_abridged_except_in_statements_and_paths() {
        let (long, short) = ("é".repeat(50), "é".repeat(SHORT_NAME_MAX));
        let text = format!("New: {long}, b, c and 53 more. Old: a, b.");
        assert_eq!(abridged(&text), format!("New: {short}…, b, c and 53 more. Old: a, b."));
        for whole in [format!("Run SELECT f('{long}');"), format!("Failed: /{long} is full, or gone.")] {
            assert_eq!(abridged(&whole), whole);
        }
    }

    #[test]
    fn messages_become_sentences() {
        let shown = message("silent since 2026-11-23T00:41:07Z, unlike \"2026-11-23T00:41:07Z\"", 100).0;
        assert_eq!(shown, "<bdi>Silent since 2026-11-23 00:41:07 UTC, unlike &quot;2026-11-23T00:41:07Z&quot;.</bdi>");
    }

    #[test]
    fn numbers_and_times_are_readable() {
        assert_eq!([0, 999, 1_000, 12_431_877].map(number), ["0", "999", "1,000", "12,431,877"]);
        assert_eq!([count(1, "event"), count(1_204, "event")], ["1 event", "1,204 events"]);
        assert_eq!(age(200_000, 20_000), "3 minutes");
        assert_eq!([86_400_000, 300_000, 90_000].map(interval), ["1 day", "5 minutes", "90 seconds"]);
        assert_eq!(parse_moment("2026-11-23T00:41:07Z").map(moment).unwrap(), "2026-11-23 00:41:07 UTC");
        assert!(["9", "shop-2", "shop-19", "shop-19b"].map(natural_order).is_sorted());
        assert_eq!(age(0, 20_000), "0 seconds");
        assert_eq!(time_of_day(1_000 * (86_400 * 3 + 37_924)), "10:32:04 UTC");
    }
}
