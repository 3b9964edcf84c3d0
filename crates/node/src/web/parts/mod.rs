//! The parts of which pages are made. They know nothing of the site or the viewer.

pub mod json;
pub mod map;
pub mod plot;
pub mod table;

use gundb_core::health::{Remedy, Status};
use maud::{Markup, html};

use crate::error::{Error, Result};
use crate::web::text::{advice, message, short_name, statement, turns};

/// Maximum pairs of name and value on one line, and characters of such a value.
const PAIRS_MAX: usize = 6;
pub const PAIR_CHARS_MAX: usize = 40;

/// Outlines of icons, as SVG paths in a square of 16.
pub const MAGNIFIER: &str = "M7 2a5 5 0 1 0 0 10A5 5 0 0 0 7 2zM11 11l3 3";
pub const EXCLAMATION: &str = "M8 2a6 6 0 1 0 0 12A6 6 0 0 0 8 2zM8 5v3.5M8 11v.01";

/// Urgency of a state, worst first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Tone {
    Critical,
    Warning,
    Unknown,
    /// Neither a problem nor good news.
    Neutral,
    Ok,
}

impl Tone {
    pub fn of(status: Status) -> Tone {
        match status {
            Status::Critical => Tone::Critical,
            Status::Warning => Tone::Warning,
            Status::Unknown => Tone::Unknown,
            Status::Ok => Tone::Ok,
        }
    }

    /// Returns the name of the style.
    pub fn class(self) -> &'static str {
        ["critical", "warning", "unknown", "neutral", "ok"][self as usize]
    }

    /// Returns the sign, so that states never differ by colour alone.
    pub fn sign(self) -> &'static str {
        ["✕", "▲", "?", "•", "✓"][self as usize]
    }

    pub fn word(self) -> &'static str {
        ["Critical", "Warning", "Unknown", "Note", "OK"][self as usize]
    }
}

/// Shows a state as word, sign and colour.
pub fn pill(tone: Tone, word: &str) -> Markup {
    html! { span class={ "pill " (tone.class()) } { i aria-hidden="true" { (tone.sign()) } (word) } }
}

/// Shows a state that is under way or in force, which is neither a problem nor good news.
pub fn accent_pill(sign: &str, word: &str) -> Markup {
    html! { span.pill.accent { i aria-hidden="true" { (sign) } (word) } }
}

/// Shows a card about one thing that needs a person.
pub fn notice(tone: Tone, title: &Markup, body: &Markup, buttons: &Markup) -> Markup {
    html! {
        section class={ "card notice " (tone.class()) } {
            div { h2 { (pill(tone, tone.word())) " " (title) } (body) }
            @if !buttons.0.is_empty() { p.buttons { (buttons) } }
        }
    }
}

/// Shows a line of a card of settings: a title, a sentence, and controls.
pub fn setting(title: &str, text: &str, controls: Markup) -> Markup {
    html! { section { div { h3 { (title) } p { (text) } } div.buttons { (controls) } } }
}

/// Shows a link that looks like a button.
pub fn link_button(label: &str, address: &str) -> Markup {
    html! { a.button href=(address) { (label) } }
}

pub fn icon(outline: &str) -> Markup {
    html! { svg viewBox="0 0 16 16" aria-hidden="true" { path d=(outline) {} } }
}

/// Shows under an icon that a list has no entries, and how it gets some.
pub fn empty(outline: &str, title: &str, text: Markup) -> Markup {
    html! { div.card.empty { (icon(outline)) b { (title) } @if !text.0.is_empty() { p { (text) } } } }
}

/// Shows a statement as a block. It has a button to copy it, unless some of its characters cannot be shown.
pub fn snippet(text: &str) -> Markup {
    let is_exact = !text.contains(|c: char| turns(c) || c == '\u{fffd}' || (c.is_control() && c != '\n'));
    html! { div.snippet { (statement(text)) @if is_exact { (copy_button(text)) } } }
}

/// Shows advice, with each command below the words that lead to it.
pub fn instructions(steps: &[Remedy]) -> Markup {
    html! {
        @for Remedy { text, command } in steps {
            p.remedy { (advice(text)) }
            @if let Some(command) = command { (snippet(command)) }
        }
    }
}

/// Shows names with their values, except those whose value is empty.
pub fn facts<'a>(all: impl IntoIterator<Item = (&'a str, Markup)>) -> Markup {
    html! {
        dl.card.facts {
            @for (name, value) in all { @if !value.0.is_empty() { div { dt { (name) } dd { (value) } } } }
        }
    }
}

/// Shows the first names with their values on one line. `has_more` says that some are left out already.
pub fn pairs<'a>(all: impl IntoIterator<Item = (&'a str, Markup)>, has_more: bool) -> Markup {
    let mut all = all.into_iter();
    html! {
        span.pairs {
            @for (name, value) in all.by_ref().take(PAIRS_MAX) { span { span.soft { (short_name(name)) } " " (value) } " " }
            @if has_more || all.next().is_some() { small.soft { "more…" } }
        }
    }
}

/// Shows the fields of a form that most people leave empty.
pub fn optional(title: &str, fields: Markup) -> Markup {
    html! { details.more { summary { (title) } div.fields { (fields) } } }
}

/// Shows the links to the pages above this one.
pub fn crumbs(all: &[(&str, Markup)]) -> Markup {
    html! { p.crumbs { @for (address, title) in all { a href=(address) { (title) } } } }
}

/// Shows a text that one click selects, with a button that the script makes copy it.
pub fn copyable(text: &str) -> Markup {
    html! { code.whole { (text) } (copy_button(text)) }
}

pub fn copy_button(text: &str) -> Markup {
    html! { button.copy type="button" data-copy=(text) { "Copy" } }
}

/// Shows a form with one field that narrows a list down.
pub fn search(field: &str, label: &str, value: &str) -> Markup {
    html! {
        form.search {
            input type="search" name=(field) value=(value) aria-label=(label) placeholder=(label);
            button { "Search" }
        }
    }
}

/// Shows a part of a whole as a bar, and a larger part more lightly. It repeats figures, so screen readers skip it.
pub fn bar(tone: Tone, [part, larger]: [u64; 2], whole: u64) -> Markup {
    let percent = |part: u64| {
        (u128::from(part) * 100).checked_div(u128::from(whole)).map_or(0, |share| share.clamp((part > 0).into(), 100))
    };
    html! {
        svg class={ "bar " (tone.class()) } aria-hidden="true" {
            rect width={ (percent(larger)) "%" } height="100%" opacity=".45" {}
            rect width={ (percent(part)) "%" } height="100%" {}
        }
    }
}

/// Shows a word in place of a missing value.
pub fn faint(word: &str) -> Markup {
    html! { span.soft { (word) } }
}

/// Shows an error with its hint.
pub fn error_text(error: &Error) -> Markup {
    html! {
        // A lock timeout of PostgreSQL names no holder, and has no hint.
        @if error.sqlstate.as_deref() == Some("55P03") && error.hint.is_none() {
            p { "Another transaction has locked a table, perhaps for a migration. Try again when it has ended." }
        } @else {
            p { (message(&error.message, 400)) }
        }
        @if let Some(hint) = &error.hint { p { (advice(hint)) } }
    }
}

/// Shows a part of a page, or why this person cannot read it now.
pub fn readable<T>(read: Result<T>, show: impl FnOnce(T) -> Markup) -> Result<Markup> {
    match read {
        Err(error) if error.concerns_a_part() => {
            Ok(notice(Tone::Unknown, &html! { "This cannot be read" }, &error_text(&error), &html! {}))
        }
        read => read.map(show),
    }
}
