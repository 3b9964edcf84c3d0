//! JSON as an indented tree whose larger parts are folded.
//!
//! The text may have been cut anywhere, so no JSON parser would take it. It is only split here, never interpreted.
//!
//! Invariant: the markup is bounded whatever the text, and says where it leaves something out.

use maud::{Markup, html};

use crate::web::parts::{PAIR_CHARS_MAX, pairs};
use crate::web::text::{count, cut, sentence};

/// Maximum levels of the tree. What lies deeper is shown as one text.
const DEPTH_MAX: usize = 12;
/// Maximum members that are shown of one object or array, and of the whole document.
const MEMBERS_MAX: usize = 100;
const NODES_MAX: usize = 1_000;
/// Maximum members of a nested object or array that is shown unfolded.
const UNFOLDED_MAX: usize = 8;
/// Maximum characters of a value that is shown unfolded, and of one that is folded.
const LINE_CHARS_MAX: usize = 160;
const VALUE_CHARS_MAX: usize = 2_000;

enum Node<'a> {
    Value(&'a str),
    /// An object or an array. The members of an array have empty names.
    Group {
        is_object: bool,
        members: Vec<(&'a str, Node<'a>)>,
        total: usize,
        is_whole: bool,
    },
}

struct Splitter<'a> {
    rest: &'a str,
    nodes_left: usize,
}

/// Shows a JSON text, or the beginning of one.
pub fn tree(text: &str) -> Markup {
    html! { div.json { (shown(&html! {}, &Splitter { rest: text, nodes_left: NODES_MAX }.node(0), true)) } }
}

/// Shows the first members of a JSON object on one line, with the sizes of nested ones.
pub fn line(text: &str) -> Markup {
    let short = |node: &Node| match node {
        Node::Value(text) => {
            cut(text.strip_prefix('"').map_or(*text, |text| text.strip_suffix('"').unwrap_or(text)), PAIR_CHARS_MAX)
        }
        Node::Group { is_object, total, is_whole, .. } => {
            html! {
                (if *is_object { "{" } else { "[" }) @if !is_whole { "at least " } (size(*is_object, *total)) (if *is_object { "}" } else { "]" })
            }
        }
    };
    match (Splitter { rest: text, nodes_left: NODES_MAX }).node(0) {
        Node::Group { is_object: true, members, total, is_whole } => {
            let all = members.iter().map(|(name, member)| (name.trim_matches('"'), short(member)));
            pairs(all, !is_whole || total > members.len())
        }
        other => short(&other),
    }
}

fn size(is_object: bool, total: usize) -> String {
    count(total as u64, if is_object { "field" } else { "item" })
}

impl<'a> Splitter<'a> {
    fn node(&mut self, depth: usize) -> Node<'a> {
        self.rest = self.rest.trim_start();
        let is_object = self.rest.starts_with('{');
        let Some(inner) = self.rest.strip_prefix(['{', '[']).filter(|_| depth < DEPTH_MAX) else {
            return Node::Value(self.token());
        };
        self.rest = inner;
        let (mut members, mut total) = (Vec::new(), 0);
        loop {
            self.rest = self.rest.trim_start_matches([' ', ',', ':']);
            if self.rest.is_empty() || self.rest.starts_with(['}', ']']) {
                let is_whole = !self.rest.is_empty();
                self.rest = self.rest.get(1..).unwrap_or_default();
                return Node::Group { is_object, members, total, is_whole };
            }
            let name = if is_object { self.token() } else { "" };
            self.rest = self.rest.trim_start_matches([' ', ':']);
            total += 1;
            if members.len() < MEMBERS_MAX && self.nodes_left > 0 {
                self.nodes_left -= 1;
                members.push((name, self.node(depth + 1)));
            } else {
                self.token();
            }
        }
    }

    /// Takes the text up to the next comma, colon or closing bracket that belongs to no string or inner group.
    fn token(&mut self) -> &'a str {
        let (mut depth, mut in_string, mut is_escaped) = (0_usize, false, false);
        let is_end = |c: char| {
            match c {
                _ if is_escaped => is_escaped = false,
                '\\' => is_escaped = in_string,
                '"' => in_string = !in_string,
                _ if in_string => {}
                '{' | '[' => depth += 1,
                ',' | ':' | '}' | ']' if depth == 0 => return true,
                '}' | ']' => depth -= 1,
                _ => {}
            }
            false
        };
        let (token, rest) = self.rest.split_at(self.rest.find(is_end).unwrap_or(self.rest.len()));
        self.rest = rest;
        token
    }
}

fn shown(label: &Markup, node: &Node, is_root: bool) -> Markup {
    match node {
        Node::Value(text) => value(label, text),
        Node::Group { is_object, members, total, is_whole } => {
            let [open, close] = if *is_object { ["{", "}"] } else { ["[", "]"] };
            let size = size(*is_object, *total);
            let body = html! {
                div.members {
                    @for (name, member) in members {
                        (shown(&html! { @if *is_object { b { (sentence(name)) } ": " } }, member, false))
                    }
                    @if *total > members.len() { div.soft { "… and " (count((total - members.len()) as u64, "other")) } }
                    @if !is_whole { div.soft { "…" } }
                }
                @if *is_whole { (close) }
            };
            html! {
                @if *total == 0 && *is_whole { div { (label) (open) (close) } }
                @else if is_root { (open) (body) }
                @else {
                    details open[*total <= UNFOLDED_MAX] {
                        summary { (label) (open) small { " " @if !is_whole { "at least " } (size) " " (close) } }
                        (body)
                    }
                }
            }
        }
    }
}

fn value(label: &Markup, text: &str) -> Markup {
    let (kind, length) = (if text.starts_with('"') { "string" } else { "scalar" }, text.chars().count());
    html! {
        @if length <= LINE_CHARS_MAX { div { (label) span class=(kind) { (cut(text, LINE_CHARS_MAX)) } } }
        @else {
            details {
                summary { (label) small { span class=(kind) { (cut(text, 40)) } " " (count(length as u64, "character")) } }
                div class={ "members " (kind) } { (cut(text, VALUE_CHARS_MAX)) }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn words(json: &str) -> String {
        let markup = tree(json).0;
        markup.split('<').filter_map(|part| Some(part.split_once('>')?.1)).collect::<String>().replace("&quot;", "'")
    }

    #[test]
    fn brackets_and_commas_in_strings_split_nothing() {
        assert_eq!(words(r#"{"a:,": "}\"[", "b": [1, {}]}"#), r"{'a:,': '}\'[''b': [ 2 items ]1{}]}");
        assert!(!tree(r#"{"<img>": "<img>"}"#).0.contains("<img"));
    }

    #[test]
    fn text_that_was_cut_anywhere_is_never_shown_as_whole() {
        let json = r#"{"lines": [{"sku": "té\\", "qty": 2}, null], "at": "10:30"}"#;
        for (end, _) in json.char_indices().skip(1) {
            assert!(words(&json[..end]).ends_with('…'), "{}", &json[..end]);
        }
    }

    #[test]
    fn a_line_counts_what_is_nested_and_says_where_it_ends_early() {
        let whole = line(r#"{"paid": "<b>", "lines": [1, 2]}"#).0;
        assert!(whole.contains("&lt;b&gt;") && whole.contains("2 items") && !whole.contains('…'), "{whole}");
        assert!(line(r#"{"paid": "ca"#).0.contains('…'));
    }

    #[test]
    fn markup_is_bounded() {
        let wide = format!("[{}]", vec![format!("[{}]", ["1"; 500].join(", ")); 500].join(", "));
        for json in [wide, "[".repeat(1_000_000), format!("\"{}\"", "x".repeat(1_000_000))] {
            assert!(tree(&json).0.len() < 100_000 && line(&json).0.len() < 1_000);
        }
    }
}
