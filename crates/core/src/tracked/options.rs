//! The options of a tracked table, as `track_schema` takes them and as they travel.
//!
//! A call names columns by their names, a definition by their properties.
//!
//! Invariant: whatever divides numbers among sites stays once another site has joined, since sites that are cut off
//! rely on it.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::FirstStep;
use crate::sync::filter::Filter;

/// The name that stands for each table to which an option can apply.
pub const EACH_TABLE: &str = "*";

/// The way in which sites divide the keys of a sequence.
#[derive(Serialize, Deserialize, Debug, Clone, Copy, PartialEq, Eq)]
#[serde(rename_all = "lowercase")]
pub enum Keys {
    /// Each has blocks.
    Blocks,
    /// Each has a remainder.
    Interleaved,
}

/// The part of a table that has no overlaps.
#[derive(Serialize, Deserialize, Debug, Clone, PartialEq, Eq)]
#[serde(untagged, expecting = "quiet must be true, false or a list of columns")]
pub enum Quiet {
    /// All of it, or nothing.
    Table(bool),
    /// These columns.
    Columns(Vec<String>),
}

/// The only site that may change a row.
#[derive(Serialize, Deserialize, Debug, Clone, PartialEq, Eq)]
#[serde(untagged, deny_unknown_fields, expecting = "home must be a site's name, {\"by\": column} or false")]
pub enum Home {
    /// Always false: any site may.
    Nowhere(bool),
    /// The site with this name.
    Site(String),
    /// The site that has given out a key.
    Key {
        /// The column with that key.
        by: String,
    },
}

/// The column whose text is a row's scope.
#[derive(Serialize, Deserialize, Debug, Clone, PartialEq, Eq)]
#[serde(untagged, expecting = "scope must be a column's name or false")]
pub enum Scope {
    /// Always false: the table goes to all sites.
    None(bool),
    /// The column's name.
    Column(String),
}

/// One column, or several.
#[derive(Serialize, Deserialize, Debug, Clone, PartialEq, Eq)]
#[serde(untagged, expecting = "by must be a column's name or a list of them")]
#[allow(missing_docs, reason = "the names say it")]
pub enum Columns {
    One(String),
    Several(Vec<String>),
}

impl Columns {
    /// Returns the names in their order.
    pub fn names(&self) -> &[String] {
        match self {
            Columns::One(name) => std::slice::from_ref(name),
            Columns::Several(names) => names,
        }
    }
}

macro_rules! options {
    ($($(#[$doc:meta])* $name:ident: $kind:ty,)*) => {
        /// The options of one table, or of [each](EACH_TABLE). None leaves an option as it is.
        #[derive(Serialize, Deserialize, Debug, Clone, Default, PartialEq, Eq)]
        #[serde(deny_unknown_fields, expecting = "an object with options")]
        pub struct TableOptions {
            $($(#[$doc])* #[serde(skip_serializing_if = "Option::is_none")] pub $name: Option<$kind>,)*
        }

        impl TableOptions {
            /// Takes the options that are not set from others.
            #[must_use]
            pub fn or(self, others: &TableOptions) -> TableOptions {
                TableOptions { $($name: self.$name.or_else(|| others.$name.clone()),)* }
            }
        }
    };
}

options! {
    /// Columns in which the amounts of all sites count.
    sum: Vec<String>,
    /// Columns that stay each site's own.
    exclude: Vec<String>,
    /// The first step in a clash.
    clash: FirstStep,
    /// Name of the stream.
    stream: String,
    /// The sequence from which the application takes the table's keys.
    sequence: String,
    /// The way in which sites divide keys.
    keys: Keys,
    /// The number of sites that can have interleaved keys.
    sites: u32,
    /// Patterns of the schema's sequences that count in ranges.
    sequences: Vec<String>,
    /// Columns in which each site has its own counter.
    series: Vec<String>,
    /// The size of each site's range.
    range: i64,
    /// The part that has no overlaps.
    quiet: Quiet,
    /// Groups of columns that merge as a unit.
    tied: Vec<Vec<String>>,
    /// The only site that may change a row.
    home: Home,
    /// The columns that only the home may update, if not all.
    home_columns: Vec<String>,
    /// Tables to whose keys columns refer.
    references: BTreeMap<String, String>,
    /// Groups of columns in which no two rows should agree.
    unique: Vec<Vec<String>>,
    /// Queries that should return no rows, by name.
    check: BTreeMap<String, String>,
    /// Name of the history's table, with `%` for that of the stream.
    history: String,
    /// The column that divides the table's history into scopes.
    scope: Scope,
    /// The first half of the names of those scopes' streams.
    group: String,
    /// The table from whose rows this one's have their scopes.
    parent: String,
    /// The columns that refer to that table.
    by: Columns,
}

impl TableOptions {
    /// Parses the argument `options` of `track_schema`. The error names the table.
    pub fn parse_all(json: &str) -> Result<BTreeMap<String, TableOptions>, String> {
        let all: BTreeMap<String, Value> = serde_json::from_str(json).map_err(|why| why.to_string())?;
        let parse = |(table, json): (String, Value)| {
            let options = TableOptions::deserialize(json).map_err(|why| format!("in \"{table}\": {why}"))?;
            match options.objection(table == EACH_TABLE) {
                Some(why) => Err(format!("in \"{table}\": {why}")),
                None => Ok((table, options)),
            }
        };
        all.into_iter().map(parse).collect()
    }

    fn objection(&self, is_for_each: bool) -> Option<&'static str> {
        let has_own = self.stream.is_some() || self.check.is_some();
        let is_child = self.parent.is_some() || self.by.is_some();
        let is_no_group = |group: &String| group.contains('/') || group.parse::<crate::StreamName>().is_err();
        let lacks_name = |history: &String| history.is_empty() || is_for_each && !history.contains('%');
        let faults = [
            (self.sites.is_some_and(|sites| !(2..=1_000).contains(&sites)), "sites must be between 2 and 1000"),
            (!(100..=10_i64.pow(15)).contains(&self.range_size()), "range must be between 100 and 10^15"),
            (self.sequences.is_some() && !is_for_each, "sequences belong to no table, so give them under \"*\""),
            (Filter::parse(listed(&self.sequences)).is_err(), "sequences has an invalid pattern"),
            (is_for_each && has_own, "stream and check are options of single tables"),
            (self.history.as_ref().is_some_and(lacks_name), "history must have % for the table's name"),
            (self.home == Some(Home::Nowhere(true)), "home must be a site's name, {\"by\": column} or false"),
            (listed(&self.tied).iter().any(|group| group.len() < 2), "each group of tied needs two columns"),
            (listed(&self.unique).iter().any(Vec::is_empty), "each group of unique needs a column"),
            (self.scope == Some(Scope::None(true)), "scope must be a column's name or false"),
            (self.group.as_ref().is_some_and(is_no_group), "group must be a valid name of a stream, without /"),
            (is_for_each && is_child, "parent and by are options of single tables"),
            (is_child && (self.scope.is_some() || self.group.is_some()), "a child has its parent's scope and group"),
        ];
        faults.into_iter().find_map(|(applies, why)| applies.then_some(why))
    }

    /// Returns true if sites draw keys in turns.
    pub fn is_interleaved(&self) -> bool {
        self.keys == Some(Keys::Interleaved)
    }

    /// Returns true if sites count in ranges.
    pub fn has_ranges(&self) -> bool {
        !listed(&self.series).is_empty() || !listed(&self.sequences).is_empty()
    }

    /// Returns true if each site needs a number.
    pub fn needs_numbers(&self) -> bool {
        self.is_interleaved() || self.has_ranges()
    }

    /// Returns `sites`, or its default.
    pub fn site_count(&self) -> u32 {
        self.sites.unwrap_or(8)
    }

    /// Returns `range`, or its default.
    pub fn range_size(&self) -> i64 {
        self.range.unwrap_or(1_000_000)
    }

    /// Returns true if rows have a home.
    pub fn has_home(&self) -> bool {
        matches!(self.home, Some(Home::Site(_) | Home::Key { .. }))
    }

    /// Returns the columns that `quiet` lists.
    pub fn quiet_columns(&self) -> &[String] {
        if let Some(Quiet::Columns(columns)) = &self.quiet { columns } else { &[] }
    }

    /// Returns the options that travel in a definition of their own.
    #[must_use]
    pub fn travelling(self) -> TableOptions {
        let (sum, exclude, clash, stream, sequence, check, history, scope, group, parent, by) = Default::default();
        TableOptions { sum, exclude, clash, stream, sequence, check, history, scope, group, parent, by, ..self }
    }

    /// Returns the options that hold when these follow earlier ones.
    #[must_use]
    pub fn after(self, earlier: &TableOptions) -> TableOptions {
        let fixed = TableOptions {
            keys: earlier.keys.filter(|_| earlier.is_interleaved()),
            sites: earlier.is_interleaved().then(|| earlier.site_count()),
            range: earlier.has_ranges().then(|| earlier.range_size()),
            series: united(&earlier.series, &self.series),
            sequences: united(&earlier.sequences, &self.sequences),
            ..TableOptions::default()
        };
        let all = fixed.or(&self).or(earlier);
        let sites = all.is_interleaved().then(|| all.site_count()).or(all.sites);
        TableOptions { sites, range: all.has_ranges().then(|| all.range_size()).or(all.range), ..all }
    }

    /// Like [`TableOptions::after`], where the earlier options fix nothing. Only an empty list ends `sequences`.
    #[must_use]
    pub fn instead_of(self, earlier: &TableOptions) -> TableOptions {
        let ends_sequences = self.sequences.as_ref().is_some_and(Vec::is_empty);
        let sequences = united(&earlier.sequences, &self.sequences).filter(|_| !ends_sequences);
        let all = self.or(earlier);
        TableOptions { series: united(&all.series, &None), sequences, ..all }.after(&TableOptions::default())
    }

    /// Returns the names of the options that are set, and stay once another site has joined.
    pub fn lasting(&self) -> Vec<&'static str> {
        let all = [
            (self.is_interleaved(), "keys"),
            (self.sites.is_some(), "sites"),
            (!listed(&self.sequences).is_empty(), "sequences"),
            (!listed(&self.series).is_empty(), "series"),
            (self.range.is_some(), "range"),
        ];
        all.into_iter().filter_map(|(is_set, name)| is_set.then_some(name)).collect()
    }

    /// Returns the name of an option that these would change, although earlier ones have fixed it.
    pub fn contradiction(&self, earlier: &TableOptions) -> Option<&'static str> {
        let held = self.clone().after(earlier);
        let wanted = self.clone().or(&held);
        let drops_series = listed(&held.series).iter().any(|column| !listed(&wanted.series).contains(column));
        let faults = [
            (wanted.keys != held.keys, "keys"),
            (wanted.sites != held.sites, "sites"),
            (wanted.range != held.range, "range"),
            (drops_series, "series"),
            (self.sequences.as_ref().is_some_and(Vec::is_empty) && !listed(&held.sequences).is_empty(), "sequences"),
        ];
        faults.into_iter().find_map(|(applies, name)| applies.then_some(name))
    }

    /// Adds the options for each table. Their columns come on top of the table's own, or else of its `present` ones.
    #[must_use]
    pub fn with_each(mut self, each: &TableOptions, present: &TableOptions) -> TableOptions {
        fn add<T: Clone + Ord>(own: &mut Option<Vec<T>>, present: &Option<Vec<T>>, each: &mut Option<Vec<T>>) {
            if let more @ Some(_) = each.take().filter(|more| !more.is_empty()) {
                *own = united(if own.is_some() { own } else { present }, &more);
            }
        }
        let mut each = each.clone();
        add(&mut self.sum, &present.sum, &mut each.sum);
        add(&mut self.exclude, &present.exclude, &mut each.exclude);
        add(&mut self.series, &present.series, &mut each.series);
        add(&mut self.tied, &present.tied, &mut each.tied);
        add(&mut self.unique, &present.unique, &mut each.unique);
        add(&mut self.home_columns, &present.home_columns, &mut each.home_columns);
        let own = self.clone().or(present);
        if let Some(more) = each.references.take().filter(|more| !more.is_empty()) {
            self.references = Some(more.into_iter().chain(own.references.clone().unwrap_or_default()).collect());
        }
        if let Some(Quiet::Columns(more)) = each.quiet.take_if(|quiet| matches!(quiet, Quiet::Columns(_)))
            && !more.is_empty()
            && own.quiet != Some(Quiet::Table(true))
        {
            self.quiet = united(&Some(own.quiet_columns().to_vec()), &Some(more)).map(Quiet::Columns);
        }
        self.or(&each)
    }

    /// Replaces each column by the result of `new`. One without a result is left out, with whatever needs it.
    #[must_use]
    pub fn with_columns(mut self, mut new: impl FnMut(&str) -> Option<String>) -> TableOptions {
        let quiet = if let Some(Quiet::Columns(columns)) = &mut self.quiet { Some(columns) } else { None };
        let lists = [&mut self.sum, &mut self.exclude, &mut self.series, &mut self.home_columns];
        for columns in lists.into_iter().flatten().chain(quiet) {
            *columns = columns.iter().filter_map(|column| new(column)).collect();
            columns.sort();
            columns.dedup();
        }
        for groups in [&mut self.tied, &mut self.unique].into_iter().flatten() {
            *groups = groups.iter().filter_map(|group| group.iter().map(|column| new(column)).collect()).collect();
            groups.sort();
        }
        if let Some(all) = &mut self.references {
            *all = all.iter().filter_map(|(column, table)| Some((new(column)?, table.clone()))).collect();
        }
        if let Some(Home::Key { by }) = &self.home {
            self.home = new(by).map(|by| Home::Key { by });
        }
        self
    }

    /// Returns the text by which sites confirm these options.
    pub fn digest(&self) -> String {
        blake3::hash(&serde_json::to_vec(self).unwrap_or_default()).to_hex().chars().take(16).collect()
    }
}

/// Returns the entries of an option that is a list.
pub fn listed<T>(option: &Option<Vec<T>>) -> &[T] {
    option.as_deref().unwrap_or_default()
}

fn united<T: Clone + Ord>(one: &Option<Vec<T>>, other: &Option<Vec<T>>) -> Option<Vec<T>> {
    let mut all = [listed(one), listed(other)].concat();
    all.sort();
    all.dedup();
    (!all.is_empty()).then_some(all)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn options(json: &str) -> TableOptions {
        serde_json::from_str(json).unwrap()
    }

    #[test]
    fn division_of_numbers_outlasts_later_options() {
        let first = options(r#"{"keys": "interleaved", "series": ["a"], "home": "hub"}"#).after(&options("{}"));
        let later = options(r#"{"keys": "blocks", "sites": 3, "range": 500, "series": ["b"], "home": false}"#);
        let held = r#"{"keys": "interleaved", "sites": 8, "range": 1000000, "series": ["a", "b"], "home": false}"#;
        assert_eq!(later.contradiction(&first), Some("keys"));
        assert_eq!(later.after(&first), options(held));
        assert_eq!(options("{}").after(&first), first);
    }

    #[test]
    fn taking_one_option_back_keeps_the_others() {
        let first = options(r#"{"keys": "interleaved", "series": ["a"], "sequences": ["x"], "home": "hub"}"#);
        let held = r#"{"keys": "interleaved", "sites": 3, "range": 1000000, "sequences": ["x", "y"], "home": "hub"}"#;
        assert_eq!(options(r#"{"sites": 3, "series": [], "sequences": ["y"]}"#).instead_of(&first), options(held));
        let none = options(r#"{"sequences": []}"#);
        assert_eq!((none.contradiction(&first), none.clone().instead_of(&first).sequences), (Some("sequences"), None));
    }

    #[test]
    fn columns_for_each_table_are_added_where_they_exist() {
        let each = options(r#"{"quiet": ["by", "x"], "sum": ["x"], "tied": [["by", "x"]], "home": {"by": "x"}}"#)
            .with_columns(|column| (column != "x").then(|| column.to_owned()));
        let present = options(r#"{"quiet": ["seen"], "sum": ["n"]}"#);
        assert_eq!(options("{}").with_each(&each, &present), options(r#"{"quiet": ["by", "seen"]}"#));
        assert_eq!(options(r#"{"quiet": []}"#).with_each(&each, &present), options(r#"{"quiet": ["by"]}"#));
    }

    #[test]
    fn digest_never_changes() {
        let json = r#"{"keys":"interleaved","sites":4,"series":["n"],"range":100,"quiet":true,"home":{"by":"id"}}"#;
        assert_eq!(options(json).digest(), blake3::hash(json.as_bytes()).to_hex()[..16]);
    }
}
