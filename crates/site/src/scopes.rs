//! The groups of scopes that the definitions declare, and the scopes that a link's patterns give.

use std::collections::BTreeSet;

use gundb_core::definitions::{SCOPES_LISTED, TABLE_SCOPED, TABLE_TRACKED};
use gundb_core::phrases::GETS_ALL_SCOPES;
use gundb_core::retention::RetainedLog;
use gundb_core::sync::filter::Filter;
use gundb_core::tracked::scope::{self, ScopeType};
use gundb_core::tracked::{Layout, SCOPES_KEY};
use gundb_core::{SiteId, StreamId};
use gundb_trust::{Denial, Terms};
use serde::Deserialize;

use crate::definitions::{counts, read_all};

/// A table with scopes.
#[derive(Debug, Clone)]
pub struct ScopedTable {
    /// Its own stream.
    pub stream: String,
    /// The first half of its scopes' names.
    pub group: String,
    /// The site that has declared them.
    pub origin: SiteId,
    is_child: bool,
}

/// The tables with scopes.
#[derive(Debug, Clone, Default)]
pub struct Groups(Vec<ScopedTable>);

/// A sentence for whoever gives scopes to a site.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Remark {
    /// Says what the site gets.
    Notice(String),
    /// Says that this is probably not meant, with a hint.
    Warning(String, &'static str),
}

impl Groups {
    /// Reads the declarations. Those of other sites count only if no trusted site has made any. That is wider
    /// than the rule for tables, so that a site which only relays scopes knows what its invitations give.
    pub fn read<L: RetainedLog>(log: &L) -> Result<Groups, L::Error> {
        #[derive(Deserialize)]
        struct Listed {
            stream: String,
            group: String,
            parent: Option<String>,
        }
        let (mut trusted, mut others) = (Vec::new(), Vec::new());
        for (origin, Listed { stream, group, parent }) in read_all(log, SCOPES_KEY, SCOPES_LISTED)? {
            let tables = if counts(log, origin)? { &mut trusted } else { &mut others };
            tables.push(ScopedTable { stream, group, origin, is_child: parent.is_some() });
        }
        Ok(Groups(if trusted.is_empty() { others } else { trusted }))
    }

    /// Returns the names of the groups.
    pub fn names(&self) -> BTreeSet<&str> {
        self.0.iter().map(|table| table.group.as_str()).collect()
    }

    /// Returns the table whose own stream this is.
    pub fn table(&self, stream: &str) -> Option<&ScopedTable> {
        self.0.iter().find(|table| table.stream == stream)
    }

    /// Returns a table that has rows in a stream, if that is a scope.
    pub fn of_scope(&self, stream: &str) -> Option<&ScopedTable> {
        let group = gundb_core::stream_name::group_of(stream)?;
        self.0.iter().find(|table| table.group == group)
    }

    /// Returns the own streams of all tables that have rows in a stream, if that is a scope.
    pub fn streams_in(&self, stream: &str) -> impl Iterator<Item = &str> {
        let group = self.of_scope(stream).map(|table| &table.group);
        self.0.iter().filter(move |table| Some(&table.group) == group).map(|table| table.stream.as_str())
    }

    /// Returns a value as the scope columns print it, such as a UUID in lower case. It stays as it is if their types
    /// print it differently. Fails if none of them can have it.
    pub fn cast<L: RetainedLog>(&self, log: &L, value: &str) -> Result<Result<String, Denial>, L::Error> {
        #[derive(Deserialize)]
        struct Scoped {
            column: String,
        }
        let mut types = BTreeSet::new();
        for table in self.0.iter().filter(|table| !table.is_child) {
            let column = read_all::<_, Scoped>(log, &table.stream, TABLE_SCOPED)?.pop().map(|(_, it)| it.column);
            let layouts = read_all::<_, Layout>(log, &table.stream, TABLE_TRACKED)?;
            let name = column.and_then(|column| layouts.iter().rev().find_map(|(_, it)| it.types.get(&column)));
            types.insert(name.map_or(ScopeType::Text, |name| ScopeType::named(name)));
        }
        let texts = Vec::from_iter(BTreeSet::from_iter(types.iter().filter_map(|kind| kind.cast(value))));
        Ok(match (texts.as_slice(), types.first()) {
            (_, None) => Err(Denial::conflict("no table has scopes")
                .hint("Tables get scopes from the option scope of gundb.track_schema().")),
            _ if !scope::is_value(value) => Err(Denial::invalid(format!("invalid scope \"{value}\""))
                .hint("Give a value of the scope column. It cannot be empty, have / or *, or end in a space.")),
            ([], Some(kind)) => Err(Denial::invalid(format!("scope \"{value}\" is not {}", kind.noun()))
                .hint("Give a value of the scope column.")),
            ([text], _) => Ok(text.clone()),
            _ => Ok(value.to_owned()),
        })
    }

    /// Casts the values in the patterns `*/VALUE` of an invitation. Other patterns stay as they are.
    pub fn cast_terms<L: RetainedLog>(&self, log: &L, terms: &mut Terms) -> Result<(), L::Error> {
        for pattern in terms.push.iter_mut().chain(&mut terms.pull) {
            if let Some(value) = scope::value_of_pattern(pattern)
                && let Ok(value) = self.cast(log, value)?
            {
                *pattern = scope::pattern(&value);
            }
        }
        Ok(())
    }

    /// Says which scopes an invitation gives. `held` has the streams with events here, if they are known. `is_asked`
    /// is true if the caller has given the patterns.
    pub fn describe(&self, terms: &Terms, held: Option<&BTreeSet<StreamId>>, is_asked: bool) -> Vec<Remark> {
        let (name, groups) = (&terms.name, self.names());
        let (Ok(pull), false) = (Filter::parse(&terms.pull), groups.is_empty()) else { return Vec::new() };
        let whole = Vec::from_iter(groups.iter().filter(|group| pull.matches_group(group)).map(|it| format!("{it}/*")));
        if !whole.is_empty() && !is_asked {
            let hint = "To give it only its own, invite it again with --scope VALUE, or with the patterns \
                        {*, !*/*, */VALUE} for push and pull.";
            let message = format!("{name} {GETS_ALL_SCOPES} ({}), that is the rows of every site", whole.join(", "));
            return vec![Remark::Warning(message, hint)];
        }
        let gets = |value: &&str| groups.iter().any(|group| pull.matches(&format!("{group}/{value}")));
        let values = terms.pull.iter().filter(|it| !it.starts_with('!')).filter_map(|it| Some(it.split_once('/')?.1));
        let values = BTreeSet::from_iter(values.filter(|value| scope::is_value(value)).filter(gets));
        let given = match Vec::from_iter(values.iter().map(|value| format!("\"{value}\""))).as_slice() {
            _ if !whole.is_empty() => format!("all scopes ({})", whole.join(", ")),
            [] if terms.pull.is_empty() => return Vec::new(),
            [] if gets(&"*") => "all scopes that its patterns do not exclude".to_owned(),
            [] => "no scope".to_owned(),
            [one] => format!("the scope {one}"),
            several => format!("the scopes {}", several.join(", ")),
        };
        let empty = values.iter().filter_map(|value| self.warn_if_empty(value, held?));
        [Remark::Notice(format!("{name} gets {given}"))].into_iter().chain(empty).collect()
    }

    /// Warns if no stream of a scope has events here.
    pub fn warn_if_empty(&self, value: &str, held: &BTreeSet<StreamId>) -> Option<Remark> {
        let has_rows = self.names().iter().any(|group| held.contains(&StreamId::of_name(&format!("{group}/{value}"))));
        let hint = "If it is not new, check its spelling. Capitals and spaces count.";
        (!has_rows).then(|| Remark::Warning(format!("scope \"{value}\" has no rows at this site"), hint))
    }
}
