//! Stream patterns: which streams a link carries.
//!
//! A pattern is a stream name in which `*` stands for any text, empty text too; one that begins with `!` excludes. The
//! last pattern that matches a name decides, and a name that none matches is not carried. The system stream is always
//! carried.

use std::cmp::Ordering;
use std::sync::Arc;

use crate::stream_name::SYSTEM_STREAM;

/// Maximum number of patterns in a filter.
pub const PATTERNS_MAX: usize = 1_000;

/// A list of patterns. Its text is shared, since few filters have many copies; comparing copies is common.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Filter {
    /// The patterns as they were written, one per line: no pattern has a control character.
    lines: Arc<str>,
    /// Number of patterns, kept because it is asked for often.
    len: usize,
}

/// A parsed pattern.
#[derive(PartialEq, Eq)]
struct Pattern<'a> {
    /// The pattern without a leading `!`.
    text: &'a str,
    excludes: bool,
}

/// Reason why a list of patterns is not a filter.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum FilterError {
    /// There are too many patterns.
    #[error("a list can have at most {} patterns, not {found}", PATTERNS_MAX)]
    TooMany {
        /// Number of patterns.
        found: usize,
    },
    /// A pattern is empty or cannot match any name.
    #[error("\"{pattern}\" is not a pattern of stream names: {why}")]
    Malformed {
        /// The pattern.
        pattern: String,
        /// Reason.
        why: &'static str,
    },
}

impl Filter {
    /// Returns the filter that matches all streams: `{*}`.
    pub fn all() -> Filter {
        Filter { lines: Arc::from("*"), len: 1 }
    }

    /// Returns whether this is [`Filter::all`].
    pub fn is_all(&self) -> bool {
        &*self.lines == "*"
    }

    /// Returns true if the other filter certainly matches every name that this one does.
    pub fn is_within(&self, other: &Filter) -> bool {
        let excludes = |pattern: &str| pattern.starts_with('!');
        let is_covered = |pattern: &str| match pattern.contains('*') {
            true => !other.patterns().any(excludes) && other.patterns().any(|theirs| [pattern, "*"].contains(&theirs)),
            false => other.matches(pattern),
        };
        let narrows =
            self.patterns().take(other.len).eq(other.patterns()) && self.patterns().skip(other.len).all(excludes);
        narrows || self.patterns().filter(|pattern| !excludes(pattern)).all(is_covered)
    }

    /// Returns true if the filter matches every scope of a group, also those that do not exist yet.
    pub fn matches_group(&self, group: &str) -> bool {
        // No name has an asterisk, so only a pattern's own asterisk matches one.
        let excluded = self.read().filter(|it| it.excludes).filter_map(|it| it.text.rsplit('/').next());
        excluded.chain(["*"]).all(|value| self.matches(&format!("{group}/{value}")))
    }

    /// Returns the filter without the own streams of tables whose scopes it does not all match, since such a stream
    /// may have rows of any scope. Each stream comes with its table's group.
    pub fn within_scopes(&self, tables: &[(String, String)]) -> Result<Filter, FilterError> {
        let wider = tables.iter().filter(|(stream, group)| self.matches(stream) && !self.matches_group(group));
        let patterns = self.patterns().map(str::to_owned).chain(wider.map(|(stream, _)| format!("!{stream}")));
        Filter::parse(&Vec::from_iter(patterns))
    }

    /// Parses patterns, in their order.
    pub fn parse<S: AsRef<str>>(patterns: &[S]) -> Result<Filter, FilterError> {
        if patterns.len() > PATTERNS_MAX {
            return Err(FilterError::TooMany { found: patterns.len() });
        }
        patterns.iter().try_for_each(|pattern| check(pattern.as_ref()))?;
        let lines = match patterns {
            [one] => Arc::from(one.as_ref()),
            _ => patterns.iter().map(AsRef::as_ref).collect::<Vec<_>>().join("\n").into(),
        };
        Ok(Filter { lines, len: patterns.len() })
    }

    /// Returns the number of patterns.
    pub fn len(&self) -> usize {
        self.len
    }

    /// Returns whether there are no patterns, so that only the system stream matches.
    pub fn is_empty(&self) -> bool {
        self.lines.is_empty()
    }

    /// Returns the patterns, as they were written.
    pub fn patterns(&self) -> impl DoubleEndedIterator<Item = &str> {
        self.lines.lines()
    }

    /// Returns whether a stream of this name matches.
    pub fn matches(&self, name: &str) -> bool {
        name == SYSTEM_STREAM
            || self.read().rev().find(|pattern| pattern.matches(name)).is_some_and(|last| !last.excludes)
    }

    fn read(&self) -> impl DoubleEndedIterator<Item = Pattern<'_>> {
        self.patterns().map(Pattern::read)
    }
}

impl PartialOrd for Filter {
    fn partial_cmp(&self, other: &Filter) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

/// Orders filters by the texts between asterisks.
impl Ord for Filter {
    fn cmp(&self, other: &Filter) -> Ordering {
        // Nearly always the filters are equal.
        if self == other { Ordering::Equal } else { self.read().cmp(other.read()) }
    }
}

/// Checks that a text is a pattern.
fn check(text: &str) -> Result<(), FilterError> {
    let malformed = |why| Err(FilterError::Malformed { pattern: text.to_owned(), why });
    let pattern = Pattern::read(text).text;
    if pattern.is_empty() {
        return malformed("it is empty");
    }
    if pattern.len() > 4 * crate::StreamName::BYTES_MAX {
        return malformed("it is longer than any name can be");
    }
    if pattern.chars().any(char::is_control) {
        return malformed("it contains control characters");
    }
    Ok(())
}

impl Pattern<'_> {
    fn read(text: &str) -> Pattern<'_> {
        let rest = text.strip_prefix('!');
        Pattern { text: rest.unwrap_or(text), excludes: rest.is_some() }
    }

    fn matches(&self, name: &str) -> bool {
        let Some((first, rest)) = self.text.split_once('*') else { return self.text == name };
        let (middle, last) = rest.rsplit_once('*').map_or((None, rest), |(middle, last)| (Some(middle), last));
        let Some(mut rest) = name.strip_prefix(first) else { return false };
        for piece in middle.into_iter().flat_map(|middle| middle.split('*')) {
            // The first match leaves the most text for the pieces that follow.
            let Some(at) = rest.find(piece) else { return false };
            rest = rest.get(at + piece.len()..).unwrap_or_default();
        }
        rest.ends_with(last)
    }
}

impl PartialOrd for Pattern<'_> {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Pattern<'_> {
    fn cmp(&self, other: &Self) -> Ordering {
        self.text.split('*').cmp(other.text.split('*')).then(self.excludes.cmp(&other.excludes))
    }
}

/// The filters of one direction: a stream is carried if both ends let it pass.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Flow {
    /// Streams that the sender sends.
    pub push: Filter,
    /// Streams that the receiver accepts.
    pub pull: Filter,
}

impl Flow {
    /// Returns whether both filters are [`Filter::all`].
    pub fn is_all(&self) -> bool {
        self.push.is_all() && self.pull.is_all()
    }

    /// Returns whether a stream of this name is carried.
    pub fn matches(&self, name: &str) -> bool {
        self.push.matches(name) && self.pull.matches(name)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn matches(patterns: &[&str], name: &str) -> bool {
        Filter::parse(patterns).unwrap().matches(name)
    }

    #[test]
    fn asterisk_is_the_only_wildcard() {
        assert!(matches(&["*"], "orders") && matches(&["orders"], "orders") && matches(&["o*s"], "orders"));
        assert!(matches(&["*de*"], "orders") && matches(&["orders*"], "orders") && matches(&["o*r*r*"], "orders"));
        assert!(!matches(&["order"], "orders") && !matches(&["*x*"], "orders") && !matches(&["o*o"], "o"));
        assert!(!matches(&["a*b*b"], "ab") && !matches(&["o.ders"], "orders"));
    }

    #[test]
    fn the_last_pattern_that_matches_decides() {
        assert!(!matches(&["*", "!audit*"], "audit_log") && matches(&["*", "!audit*", "audit_log"], "audit_log"));
        assert!(!matches(&["!audit", "x"], "orders") && !matches(&[], "orders"));
        let is_all = |patterns: &[&str]| Filter::parse(patterns).unwrap().is_all();
        assert!(
            Filter::all().is_all() && is_all(&["*"]) && !is_all(&["**"]) && !is_all(&["!*"]) && !is_all(&["*", "x"])
        );
    }

    #[test]
    fn filters_are_sorted_by_the_texts_between_asterisks() {
        let filters: &[&[&str]] =
            &[&[], &["*"], &["*", "!a"], &["*!"], &["a*"], &["!a*"], &["a", "b"], &["a!"], &["b"]];
        let filters = filters.iter().map(|patterns| Filter::parse(patterns).unwrap()).collect::<Vec<_>>();
        let pieces = |filter: &Filter| {
            let pieces = |text: &str| text.split('*').map(str::to_owned).collect::<Vec<_>>();
            filter.read().map(|pattern| (pieces(pattern.text), pattern.excludes)).collect::<Vec<_>>()
        };
        for (a, b) in filters.iter().flat_map(|a| filters.iter().map(move |b| (a, b))) {
            assert_eq!(a.cmp(b), pieces(a).cmp(&pieces(b)), "{a:?} {b:?}");
        }
    }

    #[test]
    fn the_system_stream_always_flows() {
        assert!(matches(&[], SYSTEM_STREAM) && matches(&["!*"], SYSTEM_STREAM));
    }

    #[test]
    fn filter_text_round_trips() {
        let patterns = ["*", "!audit*", "a**b"];
        assert_eq!(Filter::parse(&patterns).unwrap().patterns().collect::<Vec<_>>(), patterns);
        assert!(Filter::parse(&["!"]).is_err() && Filter::parse(&[""]).is_err() && Filter::parse(&["a\n"]).is_err());
    }

    #[test]
    fn own_stream_of_a_table_needs_all_of_its_scopes() {
        let tables = [("sale".to_owned(), "scope".to_owned())];
        let passes = |text: &str| {
            let filter = Filter::parse(&Vec::from_iter(text.split(' '))).unwrap();
            let narrowed = filter.within_scopes(&tables).unwrap();
            assert!(narrowed.is_within(&filter));
            narrowed.matches("sale")
        };
        for wide in ["*", "sale scope/*", "* !log !prices/*", "* !*/* scope/*"] {
            assert!(passes(wide), "{wide}");
        }
        for narrow in ["sale", "* !*/* */north", "* !*south", "* !scope/", "* !sc*h", "* !*/s*", "scope/*"] {
            assert!(!passes(narrow), "{narrow}");
        }
    }
}
