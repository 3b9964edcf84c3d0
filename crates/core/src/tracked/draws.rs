//! The sequences from which a default draws numbers, as far as its text and the texts of its functions tell.
//!
//! PostgreSQL records no dependency for a name in a string or in the body of a function. So a sequence counts as drawn
//! from if a string names it, and the same default reaches a call of `nextval`.

use std::collections::{BTreeMap, BTreeSet};

/// A name with its schema, if that is given.
pub type Name = (Option<String>, String);

/// The parts of an expression, or of a function's body, that may lead to a sequence.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Mentions {
    /// Functions that it calls.
    pub calls: BTreeSet<Name>,
    /// Strings that are names.
    names: BTreeSet<Name>,
    /// Beginnings of names that are completed at run time, by `||` or `format`.
    prefixes: BTreeSet<Name>,
}

/// Objects by name and schema.
pub type ByName<T> = BTreeMap<String, Vec<(String, T)>>;

/// The functions that defaults call, and all sequences. `S` identifies a sequence.
pub struct Objects<S> {
    /// Bodies of the functions.
    pub functions: ByName<Mentions>,
    /// Sequences by their own names.
    pub sequences: ByName<S>,
    /// Sequences by the names of the tables that own them.
    pub owned: ByName<S>,
}

impl Mentions {
    /// Reads SQL or PL/pgSQL. Strings are read as SQL too, since they may be executed.
    pub fn of(source: &str) -> Mentions {
        let mut found = Mentions::default();
        found.read(source);
        found
    }

    fn read(&mut self, mut rest: &str) {
        while let Some(first) = rest.chars().next() {
            rest = if let Some(comment) = rest.strip_prefix("--") {
                comment.split_once('\n').map_or("", |(_, after)| after)
            } else if let Some(comment) = rest.strip_prefix("/*") {
                comment.split_once("*/").map_or("", |(_, after)| after)
            } else if let Some((string, after)) = quoted(rest, '\'') {
                self.read_string(&string, after);
                after
            } else if let Some((name, after)) = name(rest) {
                self.calls.extend(after.trim_start().starts_with('(').then_some(name));
                after
            } else {
                rest.strip_prefix(first).unwrap_or_default()
            };
        }
    }

    fn read_string(&mut self, string: &str, after: &str) {
        let after = after.trim_start_matches("::text").trim_start();
        match name(string) {
            Some((name, "")) if !after.starts_with("||") => self.names.extend([name]),
            Some((name, rest)) if rest.is_empty() || rest.starts_with('%') => self.prefixes.extend([name]),
            _ => self.read(string),
        }
    }
}

/// Splits off a text between two `quote`s, in which a doubled one stands for itself.
fn quoted(source: &str, quote: char) -> Option<(String, &str)> {
    let (mut text, mut rest) = (String::new(), source.strip_prefix(quote)?);
    loop {
        let (part, after) = rest.split_once(quote)?;
        text.push_str(part);
        let Some(more) = after.strip_prefix(quote) else { return Some((text, after)) };
        text.push(quote);
        rest = more;
    }
}

fn identifier(source: &str) -> Option<(String, &str)> {
    quoted(source, '"').or_else(|| {
        let (word, rest) =
            source.split_at(source.find(|c: char| !c.is_alphanumeric() && c != '_').unwrap_or(source.len()));
        (!word.is_empty()).then(|| (word.to_ascii_lowercase(), rest))
    })
}

fn name(source: &str) -> Option<(Name, &str)> {
    let (first, rest) = identifier(source)?;
    Some(match rest.strip_prefix('.').and_then(identifier) {
        Some((second, rest)) => ((Some(first), second), rest),
        None => ((None, first), rest),
    })
}

/// Returns the objects that a name may mean. The search path is unknown, so without a schema it means those in the
/// `near` schemas, or else all.
fn meant<'a, T>(all: Option<&'a Vec<(String, T)>>, schema: Option<&str>, near: [&str; 2]) -> Vec<&'a (String, T)> {
    let all = || all.into_iter().flatten();
    let found = Vec::from_iter(all().filter(|(its, _)| schema.map_or(near.contains(&its.as_str()), |one| one == its)));
    if found.is_empty() && schema.is_none() { all().collect() } else { found }
}

impl<S: Ord + Copy> Objects<S> {
    /// Returns the sequences from which a default of a table in `schema` draws.
    pub fn drawn_by(&self, default: &Mentions, schema: &str) -> BTreeSet<S> {
        let (mut open, mut reached, mut seen) = (vec![(schema, default)], Vec::new(), BTreeSet::new());
        while let Some((home, text)) = open.pop() {
            reached.push(([schema, home], text));
            for (given, name) in &text.calls {
                let called = meant(self.functions.get(name), given.as_deref(), [schema, home]).into_iter();
                let new = Vec::from_iter(called.filter(|(its, _)| !seen.contains(&(its, name))));
                seen.extend(new.iter().map(|(its, _)| (its, name)));
                open.extend(new.iter().map(|(its, body)| (its.as_str(), body)));
            }
        }
        let calls = |function| reached.iter().flat_map(|(_, text)| &text.calls).any(|(_, name)| name == function);
        let (draws, asks_for_owned, mut found) = (calls("nextval"), calls("pg_get_serial_sequence"), Vec::new());
        for (near, text) in reached.iter().filter(|_| draws) {
            for (given, name) in &text.names {
                found.extend(meant(self.sequences.get(name), given.as_deref(), *near));
                found.extend(meant(self.owned.get(name).filter(|_| asks_for_owned), given.as_deref(), *near));
            }
            for (given, prefix) in &text.prefixes {
                // Most such strings begin a number, as 'INV' does. Those that begin a name end in an underscore.
                let later = self.sequences.range(prefix.clone()..).take_while(|(name, _)| name.starts_with(prefix));
                let all = later
                    .filter(|_| prefix.ends_with('_'))
                    .flat_map(|(_, all)| meant(Some(all), given.as_deref(), *near));
                found.extend(all.filter(|(_, one)| self.owned.values().flatten().all(|(_, other)| other != one)));
            }
        }
        found.into_iter().map(|(_, sequence)| *sequence).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn drawn(default: &str, body: &str) -> Vec<u8> {
        let one = |name: &str, schema: &str, id| (name.to_owned(), vec![(schema.to_owned(), id)]);
        let both = ("no".to_owned(), vec![("app".to_owned(), 1), ("other".to_owned(), 2)]);
        let objects = Objects {
            functions: [("f".to_owned(), vec![("lib".to_owned(), Mentions::of(body))])].into(),
            sequences: [both, one("It's", "other", 3), one("year_2027", "other", 4), one("year_id_seq", "app", 5)]
                .into(),
            owned: [one("year", "app", 5)].into(),
        };
        Vec::from_iter(objects.drawn_by(&Mentions::of(default), "app"))
    }

    #[test]
    fn strings_name_sequences_if_nextval_is_reached() {
        assert_eq!(drawn("nextval(('NO'::text)::regclass)", ""), [1]);
        assert_eq!(drawn("nextval('other.\"It''s\"'::regclass)", ""), [3]);
        assert_eq!(drawn("f('other.no')", "SELECT f(), pg_catalog.nextval ($1)"), [2]);
        assert_eq!(drawn("f()", "EXECUTE 'SELECT nextval(''other.no'')'"), [2]);
        assert_eq!(drawn("f()", "nextval('year_' || y)"), [4]);
        assert_eq!(drawn("f()", "nextval(format('other.year_%s', y))"), [4]);
        assert_eq!(drawn("f()", "nextval(pg_get_serial_sequence('year', 'id'))"), [5]);
    }

    #[test]
    fn comments_and_other_strings_name_nothing() {
        assert!(drawn("'no'::text", "nextval('no')").is_empty());
        assert!(drawn("f()", "-- it's nextval('no')\n /* nextval('no') */ 'unclosed").is_empty());
        assert_eq!(drawn("'year' || nextval('other.no')", ""), [2]);
    }
}
