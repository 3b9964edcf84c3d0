//! Advice on the options of an application's tables, from their catalog and their newest events.
//!
//! Invariants: advice keeps the options that a table has, and quotes no value of a row. Each option has its evidence.
//!
//! | file | contents |
//! |---|---|
//! | `profile` | the file that advice makes and `gundb table share` takes |
//! | `schema`, `history` | the facts, from the catalog and from events |
//! | `numbers` | series and sums |
//! | `references` | references without foreign keys |
//! | `scopes` | a scope column |

mod history;
mod numbers;
mod profile;
mod references;
mod schema;
mod scopes;

use std::collections::BTreeSet;

use gundb_core::quantity;
use gundb_core::sync::filter::Filter;
use gundb_core::tracked::options::{EACH_TABLE, Home, Keys, Quiet, TableOptions, listed};
use gundb_core::tracked::schema::{is_skipped, local_content, tree_columns};
use gundb_core::tracked::{FirstStep, is_named_like_number};

use history::TIMES_MIN;
use numbers::{Numbers, Place, Verdict, has_word};
pub use profile::Profile;
use references::{is_person, is_reference, parent_of, table_of};
use schema::{Column, Table};
pub use schema::{Schema, table_names};

const HISTORY: &str = r#"*: an application that looks for its tables in all schemas needs {"history": "%_events"}."#;
const OUTSIDE: &str = "Files, search indexes, caches in memory and scheduled jobs lie outside the database, and do not \
                       travel. A history shows neither reads nor rules that only the code checks: declare those by \
                       \"unique\" and \"check\".";

/// Returns the profile that the facts suggest.
pub fn advise(schema: &Schema) -> Profile {
    let mut profile = Profile { skip: Some(schema.skip.clone()), ..Profile::default() };
    for_each_table(schema, &mut profile);
    let (numbers, mut numbered) = (Numbers::of(schema), BTreeSet::new());
    let mut all = Vec::new();
    for (at, table) in schema.tables.iter().enumerate() {
        if let Some(why) = why_local(table) {
            profile.skip.get_or_insert_default().push(table.name.clone());
            profile.evidence.push(format!("{}: skip, since {why}.", table.name));
            continue;
        }
        let options = table.options.clone().unwrap_or_default();
        let options = TableOptions {
            keys: options.keys.filter(|keys| *keys == Keys::Blocks),
            sites: None,
            sequences: None,
            ..options
        };
        let mut advice = Advice { schema, table, options, evidence: Vec::new(), notes: Vec::new() };
        advice.tree();
        advice.numbers(&numbers, &mut numbered);
        advice.references();
        advice.pairs();
        all.push((at, advice));
    }
    for (at, mut advice) in all {
        advice.running_numbers(|column| numbered.contains(&(at, column)));
        advice.clashes();
        advice.rest();
        let Advice { table: Table { name, history, .. }, options, evidence, notes, .. } = advice;
        profile.evidence.extend(evidence.iter().map(|text| format!("{name}: {text}.")));
        profile.notes.extend(notes.iter().map(|text| format!("{name}: {}.", text.trim_end_matches('.'))));
        profile.unknown.extend((history.events < TIMES_MIN).then(|| name.clone()));
        profile.options.extend((options != TableOptions::default()).then(|| (name.clone(), options)));
    }
    profile.notes.extend(scopes::note(schema));
    profile.notes.extend([HISTORY, OUTSIDE].map(str::to_owned));
    profile
}

fn for_each_table(schema: &Schema, profile: &mut Profile) {
    let sites = schema.tables.iter().find_map(|table| table.options.as_ref()?.sites);
    let mut each = TableOptions { keys: Some(Keys::Interleaved), sites, ..TableOptions::default() };
    each.sites = Some(each.site_count());
    profile.evidence.push("*: interleaved keys, since a history cannot show whether rows are ordered by key. Set \"sites\" to the most sites that there will ever be.".to_owned());
    let skipped = Filter::parse(&schema.skip).unwrap_or_default();
    let pattern = |name: &String| match name.trim_end_matches(|c: char| c.is_ascii_digit()) {
        stem if stem.ends_with('_') && stem != name => format!("{stem}*"),
        _ => name.clone(),
    };
    let patterns =
        BTreeSet::from_iter(schema.free_sequences.iter().filter(|it| !is_skipped(&skipped, it)).map(pattern));
    if !patterns.is_empty() {
        each.sequences = Some(Vec::from_iter(patterns));
        profile.evidence.push(
            "*: sequences, since no numeric column uses these. Their formats must have room for seven digits."
                .to_owned(),
        );
    }
    profile.options.insert(EACH_TABLE.to_owned(), each);
}

/// Returns the reason why each site should keep a table for itself.
fn why_local(table: &Table) -> Option<String> {
    let (short, all) = (table.history.short_lives, table.history.inserts);
    let is_named = table.name == "schema" || local_content(&table.name).is_some_and(|what| what.contains("version"));
    // A table of this name may as well list the versions of a product.
    let may_be_data = ["version", "schema"].contains(&table.name.as_str())
        && (table.history.rows.len() != 1 || table.columns.iter().any(|column| column.name == "name"));
    let is_version = is_named && !may_be_data && table.columns.len() <= 3;
    match () {
        () if table.is_parent => None,
        () if short >= TIMES_MIN && short * 5 >= all * 4 && !is_link(table) => {
            Some(format!("{short} of {all} new rows were soon deleted, as in a queue, a cache or a list of sessions"))
        }
        () => (is_version && table.history.events < TIMES_MIN)
            .then(|| "its name and shape are those of a schema's version. Copy it once to each new site".to_owned()),
    }
}

fn is_time(column: &Column) -> bool {
    column.kind.starts_with("timestamp")
        || column.is_exact && has_word(column, &["unix", "created", "updated", "modification", "creation"])
}

/// Returns true if a row only says that two things belong together.
fn is_link(table: &Table) -> bool {
    let content = Vec::from_iter(table.columns.iter().filter(|column| !column.has_sequence && !is_time(column)));
    content.len() > 1 && content.iter().all(|column| is_reference(column))
}

/// The advice on one table so far.
struct Advice<'a> {
    schema: &'a Schema,
    table: &'a Table,
    options: TableOptions,
    evidence: Vec<String>,
    notes: Vec<String>,
}

impl Advice<'_> {
    /// Returns true if an option says how a column merges.
    fn is_settled(&self, column: &Column) -> bool {
        let TableOptions { sum, series, exclude, home_columns, .. } = &self.options;
        [listed(sum), listed(series), listed(exclude), listed(home_columns), self.options.quiet_columns()]
            .iter()
            .any(|all| all.contains(&column.name))
    }

    /// Returns true if a foreign key or an option says what a column refers to.
    fn refers(&self, column: &Column) -> bool {
        column.parent.is_some() || self.options.references.iter().any(|all| all.contains_key(&column.name))
    }

    fn tree(&mut self) {
        let has = |name: &str| self.table.columns.iter().any(|column| column.name == name);
        let Some([one, other]) = tree_columns(has).filter(|_| !self.options.has_home()) else { return };
        let columns = [one, other, "parent_id", "parent", "depth", "level", "tree_id", "root_id"]
            .into_iter()
            .filter(|it| has(it));
        self.options.home = Some(Home::Site(self.schema.site.clone()));
        self.options.home_columns = Some(columns.map(str::to_owned).collect());
        self.evidence.push(format!("a home, since \"{one}\" and \"{other}\" keep a tree"));
        self.notes.push(format!("only {} can add, move and delete its rows", self.schema.site));
    }

    fn numbers(&mut self, numbers: &Numbers<'_>, numbered: &mut BTreeSet<Place>) {
        for (&number, steps) in &self.table.history.steps {
            let (column, times) = (&self.table.columns[number], quantity(steps.len() as u64, "time"));
            let name = &column.name;
            match numbers.judge(self.table, number, steps) {
                Some(Verdict::Series(taker)) if listed(&self.options.series).contains(name) => numbered.extend([taker]),
                _ if self.is_settled(column) => {}
                Some(Verdict::Series(taker)) => {
                    let (other, greatest) =
                        (&self.schema.tables[taker.0], steps.iter().map(|it| it.after as i64).max());
                    let target = format!("{}.{}", other.name, other.columns[taker.1].name);
                    self.evidence.push(format!(
                        "\"{name}\" is a series, since it rose {times}, and its values went into {target}"
                    ));
                    self.options.series.get_or_insert_default().push(name.clone());
                    let large = greatest.filter(|it| *it > self.options.range_size() / 4);
                    self.options.range = self.options.range.or(large.map(|it| 10_i64.pow(it.ilog10() + 2)));
                    numbered.insert(taker);
                }
                Some(Verdict::Sum) => {
                    self.evidence
                        .push(format!("\"{name}\" is a sum, since it changed {times} as a count or an amount does"));
                    self.options.sum.get_or_insert_default().push(name.clone());
                }
                Some(Verdict::Unclear) => {
                    self.notes
                        .push(format!("if \"{name}\" is added to, make it a sum, or one of two additions is lost"));
                }
                Some(Verdict::Computed) => {
                    self.notes.push(format!(
                        "\"{name}\" may be added to, but cannot be a sum, so one of two additions is lost"
                    ));
                }
                None => {}
            }
        }
    }

    fn references(&mut self) {
        let mut loose = Vec::new();
        for (number, column) in self.table.columns.iter().enumerate() {
            let name = &column.name;
            let named = |ending: &str| {
                table_of(self.schema, name.strip_suffix(ending)?).filter(|other| other.name != self.table.name)
            };
            let by_value = column.parent.as_ref().filter(|(_, by_value)| *by_value).map(|(parent, _)| parent);
            if let Some(parent) = by_value.or(named("_name").or(named("_code")).map(|other| &other.name)) {
                self.notes.push(format!(
                    "\"{name}\" refers to {parent} by name. No option follows a rename or a clash at another site"
                ));
            }
            if self.refers(column) || self.is_settled(column) {
                continue;
            }
            if let Some(parent) = parent_of(self.schema, self.table, number).filter(|it| why_local(it).is_none()) {
                self.options.references.get_or_insert_default().insert(name.clone(), parent.name.clone());
                self.evidence.push(format!("\"{name}\" refers to {}, by its name", parent.name));
            } else if self.table.key != [name.clone()]
                && (is_reference(column) || !column.has_sequence && has_word(column, &["id"]))
            {
                loose.push(name.as_str());
            }
        }
        if !loose.is_empty() {
            let remedy = "Without \"references\" or \"check\", nothing tells when another site has deleted those";
            self.notes.push(format!("{} may refer to other rows. {remedy}", loose.join(", ")));
        }
    }

    /// Advises to delete a row that loses a clash, if it means nothing without its references.
    fn clashes(&mut self) {
        let is_whole = |index: &Vec<String>| {
            self.table.columns.iter().filter(|it| is_reference(it)).all(|it| index.contains(&it.name))
        };
        if is_link(self.table)
            && !self.table.is_parent
            && !self.table.unique.is_empty()
            && self.table.unique.iter().all(is_whole)
        {
            self.options.clash.get_or_insert(FirstStep::Delete);
            self.evidence.push("a clash deletes, since a row only links others".to_owned());
        }
        let gets_null = |column: &&Column| {
            let fate = format!("gets NULL in \"{}\"", column.name);
            is_reference(column) && self.table.warnings.iter().any(|warning| warning.ends_with(&fate))
        };
        let is_detail = !self.table.is_parent && self.table.unique.iter().all(|index| index.len() > 1);
        if let Some(column) =
            self.table.columns.iter().find(gets_null).filter(|_| is_detail && self.options.clash.is_none())
        {
            self.options.clash = Some(FirstStep::Delete);
            self.evidence
                .push(format!("a clash deletes, since NULL in \"{}\" may mean all, as in a permission", column.name));
        }
    }

    fn pairs(&mut self) {
        for column in self.table.history.updates.keys().map(|number| &self.table.columns[*number]) {
            let is_of_writing = has_word(column, &["write", "updated", "modified", "changed"])
                && (column.kind == "timestamp" || is_person(column))
                || has_word(column, &["actor"]);
            if is_of_writing && !self.is_settled(column) && self.options.quiet != Some(Quiet::Table(true)) {
                let quiet = self.options.quiet_columns().iter().chain([&column.name]).cloned().collect();
                self.options.quiet = Some(Quiet::Columns(quiet));
                self.evidence.push(format!("\"{}\" is quiet, since it only says who wrote last, or when", column.name));
            }
        }
        for pair in self.table.history.pairs.iter().map(|(one, other)| [one, other].map(|at| &self.table.columns[*at]))
        {
            let names = Vec::from(pair.map(|column| column.name.clone()));
            let is_apart = |column: &&Column| {
                self.is_settled(column)
                    || is_person(column)
                    || has_word(column, &["updated", "modified", "modification", "write"])
            };
            let are_two_ends = pair[0].parent.is_some() && pair[0].parent == pair[1].parent;
            if !pair.iter().any(is_apart) && !are_two_ends && !listed(&self.options.tied).contains(&names) {
                self.evidence.push(format!(
                    "\"{}\" are tied, since only some pairs of their values occur",
                    names.join("\" and \"")
                ));
                self.options.tied.get_or_insert_default().push(names);
            }
        }
    }

    /// Returns the free sequence from which the application seems to take the table's keys.
    fn key_sequence(&self) -> Option<&String> {
        let is_it = |sequence: &&String| {
            let ending = sequence.trim_start_matches('_').strip_prefix(self.table.name.trim_start_matches('_'));
            ending.is_some_and(|ending| ["_ids", "_id_seq", "_seq"].contains(&ending))
        };
        self.schema.free_sequences.iter().find(is_it)
    }

    /// Advises on numbers that the application counts by itself. `is_numbered` holds of those that a series feeds.
    fn running_numbers(&mut self, is_numbered: impl Fn(usize) -> bool) {
        let table = self.table;
        for &at in table.history.counted.iter().filter(|at| !is_numbered(**at)) {
            let column = &table.columns[at];
            let name = &column.name;
            let is_key = table.key == [name.clone()] && column.parent.is_none() && column.is_exact;
            let is_number = is_named_like_number(&table.name, name) || column.is_exact && table.is_unique(name);
            if column.has_sequence
                || self.refers(column)
                || if is_key { self.key_sequence().is_some() } else { is_reference(column) }
            {
                continue;
            }
            let mut lists = [None].into_iter().chain((0..table.columns.len()).map(Some));
            if let Some(within) = lists.find(|within| !table.is_unique(name) && table.history.is_position(at, *within))
            {
                let names = Vec::from_iter(within.into_iter().chain([at]).map(|at| table.columns[at].name.clone()));
                if !listed(&self.options.unique).contains(&names) {
                    self.options.unique.get_or_insert_default().push(names);
                    self.evidence.push(format!("\"{name}\" is unique in its list, since it counts the rows"));
                }
            } else if !is_number {
                continue;
            }
            self.notes.push(format!(
                "if the application counts \"{name}\" by itself, two sites give the same number. No option mends that"
            ));
            if column.is_exact
                && table.unique.iter().flatten().any(|other| other == name)
                && self.options.clash.is_none()
            {
                self.options.clash = Some(FirstStep::Renumber);
                self.evidence.push(format!("a clash renumbers, since \"{name}\" is a running number"));
            }
        }
    }

    /// Adds the notes on what the options leave open.
    fn rest(&mut self) {
        let table = self.table;
        if let sums @ [_, ..] = listed(&self.options.sum) {
            self.notes.push(format!(
                "if {} count other rows, they drift when one site moves or recounts those while another adds some. \
                 A \"check\" can tell",
                sums.join(", ")
            ));
        }
        if let Some(sequence) = self.key_sequence() {
            self.notes.push(format!("keys from {sequence} do not rise with time, unless it is the key's default"));
        }
        let names_version =
            |value: &serde_json::Value| value.as_str().is_some_and(|it| it.to_lowercase().ends_with("version"));
        let mut keys = (0..table.columns.len()).filter(|at| table.is_unique(&table.columns[*at].name));
        if table.columns.len() <= 3 && keys.any(|at| table.history.values(at).any(names_version)) {
            self.notes
                .push("if a row holds the version of the schema, skip the table, or only one site migrates".to_owned());
        }
        let acted =
            table.history.updates.iter().filter(|(_, (_, marked))| *marked > 0).map(|(at, _)| &table.columns[*at]);
        let acted = Vec::from_iter(acted.filter(|it| !self.is_settled(it) && !is_time(it)).map(|it| it.name.as_str()));
        let home_by = |is_it: &dyn Fn(&Column) -> bool| {
            let by = table.columns.iter().find(|column| is_it(column)).map(|column| &column.name);
            by.map(|by| format!(". With {{\"home\": {{\"by\": \"{by}\"}}}}, only one site may change each row"))
                .unwrap_or_default()
        };
        if !acted.is_empty() && !self.options.has_home() {
            let (columns, remedy) = (acted.join(", "), home_by(&|column| column.has_sequence));
            self.notes.push(format!(
                "{columns} changed along with new rows. Health warns if two sites do that to one row{remedy}"
            ));
        }
        if table.history.replacements > 0 && !self.options.has_home() && self.options.clash != Some(FirstStep::Delete) {
            let leads_to_sequence = |column: &Column| {
                let is_parent = |other: &&Table| column.parent == Some((other.name.clone(), false));
                self.schema.tables.iter().filter(is_parent).any(|other| other.columns.iter().any(|it| it.has_sequence))
            };
            self.notes.push(format!(
                "rows are deleted and inserted anew. Those that another site adds meanwhile stay. If two sites replace \
                 the same rows, these double, and health warns{}",
                home_by(&leads_to_sequence)
            ));
        }
        let is_mended = |warning: &&String| {
            let names = |column: &Column| warning.contains(&format!("\"{}\"", column.name));
            table.columns.iter().any(|column| names(column) && self.is_settled(column))
                || warning.contains("blocks")
                || warning.starts_with("skip it") && !listed(&self.options.sum).is_empty()
                || warning.starts_with("no sequence feeds") && self.key_sequence().is_some()
                || warning.starts_with("in a clash") && self.options.clash.is_some()
        };
        self.notes.extend(Vec::from_iter(table.warnings.iter().filter(|warning| !is_mended(warning)).cloned()));
    }
}
