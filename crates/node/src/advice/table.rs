//! The advice on one table: the rules that it gets, and the options that are proposed for it.

use std::collections::BTreeSet;

use gundb_core::quantity;
use gundb_core::tracked::FirstStep;
use gundb_core::tracked::names::{
    has_word, is_named_like_choice, is_named_like_number, snake_case, tree_columns, words,
};
use gundb_core::tracked::options::{Home, Keys, Quiet, TableOptions, listed};
use serde_json::Value;

use crate::advice::history::TIMES_MIN;
use crate::advice::numbers::{Numbers, Place, Verdict};
use crate::advice::questions::{self, Proposal, Topic};
use crate::advice::references::{References, is_link, is_person, is_reference, is_time};
use crate::advice::schema::{Column, Rule, Schema, Table};
use crate::advice::unique;
use crate::error::Result;

/// Maximum columns with content of a row that only says something about its references.
const DETAILS_MAX: usize = 2;
/// Last words in the names of tables whose rows are parts of a document.
const LINES: [&str; 8] = ["line", "lines", "item", "items", "tax", "taxes", "detail", "details"];

/// The advice on one table so far.
pub struct Advice<'a> {
    pub schema: &'a Schema,
    pub table: &'a Table,
    /// The options that the profile sets.
    pub options: TableOptions,
    /// The options if each answer were yes.
    pub assumed: TableOptions,
    pub proposals: Vec<Proposal>,
    pub evidence: Vec<String>,
    pub notes: Vec<String>,
}

impl<'a> Advice<'a> {
    pub fn of(schema: &'a Schema, table: &'a Table) -> Advice<'a> {
        let present = table.options.clone().unwrap_or_default();
        let keys = present.keys.filter(|keys| *keys == Keys::Blocks);
        let options = TableOptions { keys, sites: None, sequences: None, ..present };
        let (proposals, evidence, notes) = Default::default();
        Advice { schema, table, assumed: options.clone(), options, proposals, evidence, notes }
    }

    /// Sets an option that can neither alter nor hide a value.
    fn set(&mut self, options: &TableOptions, evidence: String) {
        questions::add(&mut self.options, options);
        questions::add(&mut self.assumed, options);
        self.evidence.push(evidence);
    }

    /// Proposes an option for the table, or for a `part` of it.
    fn propose(&mut self, topic: Topic, part: Option<&str>, options: TableOptions, since: &str, effect: String) {
        let name = &self.table.name;
        let subject = part.map_or_else(|| name.clone(), |part| format!("{name}.{part}"));
        questions::add(&mut self.assumed, &options);
        self.proposals.push(Proposal::new(topic, subject, since, effect).setting(name, options));
    }

    /// Returns true if an option says how a column merges, or would.
    pub fn is_settled(&self, column: &Column) -> bool {
        let TableOptions { sum, series, exclude, home_columns, .. } = &self.assumed;
        [listed(sum), listed(series), listed(exclude), listed(home_columns), self.assumed.quiet_columns()]
            .iter()
            .any(|all| all.contains(&column.name))
    }

    /// Returns true if a foreign key or an option says what a column refers to.
    pub fn refers(&self, column: &Column) -> bool {
        column.parent.is_some() || self.options.references.iter().any(|all| all.contains_key(&column.name))
    }

    pub fn tree(&mut self) {
        const PLACES: [&str; 6] = ["parent_id", "parent", "depth", "level", "tree_id", "root_id"];
        let Table { name, columns, history, .. } = self.table;
        let pair = tree_columns(columns.iter().map(|column| column.name.as_str()));
        let Some(pair @ [one, other]) = pair.filter(|_| !self.options.has_home()) else { return };
        let is_of_tree = |(at, column): &(usize, &Column)| {
            pair.contains(&column.name.as_str())
                || PLACES.contains(&snake_case(&column.name).as_str())
                || are_paths(history.values(*at).filter_map(Value::as_str).collect())
        };
        let kept = Vec::from_iter(columns.iter().enumerate().filter(is_of_tree).map(|(_, column)| column.name.clone()));
        let site = &self.schema.site;
        let effect = format!("only {site} could add rows to {name}, delete them, or change {}", kept.join(", "));
        let options =
            TableOptions { home: Some(Home::Site(site.clone())), home_columns: Some(kept), ..Default::default() };
        self.propose(Topic::Tree, None, options, &format!("{one} and {other} keep a tree"), effect);
    }

    /// Proposes series and sums. Adds the columns that series feed to `numbered`.
    pub fn numbers(&mut self, numbers: &Numbers<'_>, numbered: &mut BTreeSet<Place>) {
        let table = self.table;
        for (number, column) in table.columns.iter().enumerate() {
            let steps = table.history.steps.get(&number).map_or(&[][..], Vec::as_slice);
            let (name, times) = (&column.name, quantity(steps.len() as u64, "time"));
            let only = Some(vec![name.clone()]);
            match numbers.judge(table, number, steps) {
                Some(Verdict::Series(taker)) if listed(&self.options.series).contains(name) => numbered.extend([taker]),
                _ if self.is_settled(column) => {}
                Some(Verdict::Series(taker)) => {
                    let other = &self.schema.tables[taker.0];
                    let since = format!(
                        "it rose {times}, and its values went into {}.{}",
                        other.name, other.columns[taker.1].name
                    );
                    let greatest = steps.iter().map(|step| step.after as i64).max();
                    let large = greatest.filter(|it| *it > self.options.range_size() / 4);
                    let range = large.map(|it| 10_i64.saturating_pow(it.ilog10() + 2));
                    let first = range.unwrap_or(self.options.range_size()).saturating_add(1);
                    let effect = format!("at a second site, {name} would be {first} in {}", table.all_rows_text());
                    let options = TableOptions { series: only, range, ..Default::default() };
                    self.propose(Topic::Series, Some(name), options, &since, effect);
                    numbered.insert(taker);
                }
                Some(verdict @ (Verdict::Sum | Verdict::Unclear)) => {
                    let (before, after) = steps.last().map_or((2.0, 3.0), |step| (step.before, step.after));
                    let both = ((2.0 * after - before) * 1e6).round() / 1e6;
                    let effect = format!(
                        "if two sites each changed it from {before} to {after}, it would be {both}, also if both meant one act, as one person's vote"
                    );
                    let (topic, since) = match verdict {
                        Verdict::Sum if steps.is_empty() => {
                            (Topic::MaybeCounter, "it is named like a count".to_owned())
                        }
                        Verdict::Sum => (Topic::Counter, format!("it changed {times} as a count or an amount does")),
                        _ => (Topic::MaybeCounter, format!("it changed {times} by a little")),
                    };
                    self.propose(topic, Some(name), TableOptions { sum: only, ..Default::default() }, &since, effect);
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

    /// Declares the references and the unique values that the rows keep to.
    pub fn rules(&mut self, references: &References<'a>, holds: &dyn Fn(Rule<'_>) -> Result<bool>) -> Result<()> {
        let table = self.table;
        for (number, column) in table.columns.iter().enumerate() {
            let is_in_tree = listed(&self.assumed.home_columns).contains(&column.name);
            if !self.refers(column)
                && (is_in_tree || !self.is_settled(column))
                && let Some((parent, since)) = references.parent_of(table, number)
                && holds(Rule::Reference { table, column, parent })?
            {
                let references = Some([(column.name.clone(), parent.name.clone())].into());
                let evidence =
                    format!("\"{}\" refers to {}, since {since}, and no row is an exception", column.name, parent.name);
                self.set(&TableOptions { references, ..Default::default() }, evidence);
            }
        }
        for (group, since) in unique::groups(table, |column| self.refers(column) || is_reference(column)) {
            let columns = Vec::from_iter(group.iter().map(|at| table.columns[*at].name.clone()));
            if !self.is_declared_unique(&columns) && holds(Rule::Unique { table, columns: &columns })? {
                let evidence = format!("no two rows agree in \"{}\", since {since}", columns.join("\" and \""));
                self.set(&TableOptions { unique: Some(vec![columns]), ..Default::default() }, evidence);
            }
        }
        Ok(())
    }

    /// Declares that rows which refer to their own table form no circle of two or three. Each of two sites can give
    /// one half of it, as when they merge two tickets into each other.
    pub fn circles(&mut self, holds: &dyn Fn(Rule<'_>) -> Result<bool>) -> Result<()> {
        let table = self.table;
        let is_declared = |column: &Column| {
            self.options.references.as_ref().and_then(|all| all.get(&column.name)) == Some(&table.name)
        };
        let is_to_own_key =
            |column: &&Column| column.parent == Some((table.name.clone(), false)) || is_declared(column);
        for column in Vec::from_iter(table.columns.iter().filter(is_to_own_key)) {
            if !self.assumed.has_home()
                && let Some(query) = table.circles_query(column)
                && holds(Rule::NoRows(&query))?
            {
                for options in [&mut self.options, &mut self.assumed] {
                    options
                        .check
                        .get_or_insert_default()
                        .insert(format!("no circle by {}", column.name), query.clone());
                }
                self.evidence.push(format!("no rows refer to each other by \"{}\"", column.name));
            }
        }
        Ok(())
    }

    fn is_declared_unique(&self, columns: &[String]) -> bool {
        listed(&self.options.unique).iter().any(|group| group.iter().all(|name| columns.contains(name)))
    }

    /// Proposes to delete a row that loses a clash, if it means nothing without its references. `is_parent` is true if
    /// a declared rule refers to the table.
    pub fn clashes(&mut self, is_parent: bool) {
        let table = self.table;
        let is_whole =
            |index: &Vec<String>| table.columns.iter().filter(|it| is_reference(it)).all(|it| index.contains(&it.name));
        let is_of_references =
            |index: &Vec<String>| table.columns.iter().filter(|it| index.contains(&it.name)).all(is_reference);
        let gets_null = |column: &&Column| is_reference(column) && table.gets_null_in_clash(column);
        let content = table.columns.iter().filter(|it| !it.has_sequence && !is_reference(it) && !is_time(it));
        let mut content = Vec::from_iter(content.map(|it| it.name.as_str()));
        let is_detail = table.unique.iter().all(|index| index.len() > 1) && content.len() <= DETAILS_MAX;
        let since = match table.columns.iter().find(gets_null).filter(|_| is_detail) {
            _ if is_parent || table.is_parent || table.unique.is_empty() || self.assumed.clash.is_some() => return,
            _ if is_link(table) && table.unique.iter().all(is_whole) => "a row only links others".to_owned(),
            Some(column) => format!("it would get NULL in {}, which may mean all, as in a permission", column.name),
            None if is_detail && table.unique.iter().all(is_of_references) => {
                "a row stands for a pair of others".into()
            }
            None => return,
        };
        content.retain(|name| !table.unique[0].iter().any(|it| it == name));
        let effect = format!("of two rows that agree in {}, the later would be deleted", table.unique[0].join(", "));
        let effect = if content.is_empty() { effect } else { format!("{effect}, with its {}", content.join(", ")) };
        let options = TableOptions { clash: Some(FirstStep::Delete), ..Default::default() };
        self.propose(Topic::ClashDeletes, None, options, &since, effect);
    }

    /// Makes the columns quiet that only say who wrote last, or when. For a number, a person must confirm that.
    pub fn quiet(&mut self) {
        let table = self.table;
        let is_sum = |(at, _): &(&usize, _)| listed(&self.assumed.sum).contains(&table.columns[**at].name);
        let counting = BTreeSet::from_iter(
            table.history.steps.iter().filter(is_sum).flat_map(|(_, steps)| steps).map(|it| it.transaction),
        );
        for (number, (updates, _)) in &table.history.updates {
            let (column, name) = (&table.columns[*number], &table.columns[*number].name);
            let is_of_writing = has_word(name, &["write", "updated", "modified", "changed"])
                && (column.kind == "timestamp" || is_person(column))
                || has_word(name, &["actor"])
                || has_word(name, &["last"]) && is_reference(column);
            let steps = table.history.steps.get(number).map_or(&[][..], Vec::as_slice);
            // It changes only along with the counts of its table, as a percentage or a score does.
            let is_derived = steps.len() >= TIMES_MIN
                && !is_reference(column)
                && !is_time(column)
                && !has_word(name, &["status", "state", "stage"])
                && steps.iter().all(|step| counting.contains(&step.transaction));
            if !(is_of_writing || is_derived)
                || self.is_settled(column)
                || self.options.quiet == Some(Quiet::Table(true))
            {
                continue;
            }
            let options = TableOptions { quiet: Some(Quiet::Columns(vec![name.clone()])), ..Default::default() };
            if column.is_number {
                let why =
                    if is_of_writing { "its name suggests it" } else { "it may follow from the counts beside it" };
                let since = format!("{why}, and it changed {}", quantity(*updates as u64, "time"));
                let effect = "if two sites changed it in one row, one value would be lost without a warning".to_owned();
                self.propose(Topic::Quiet, Some(name), options, &since, effect);
            } else {
                self.set(&options, format!("\"{name}\" is quiet, since it only says who wrote last, or when"));
            }
        }
    }

    pub fn pairs(&mut self) {
        let table = self.table;
        for pair in table.history.pairs.iter().map(|(one, other)| [one, other].map(|at| &table.columns[*at])) {
            let names @ [one, other] = pair.map(|column| &column.name);
            let is_apart = |column: &&Column| {
                self.is_settled(column)
                    || is_person(column)
                    || has_word(&column.name, &["updated", "modified", "modification", "write"])
            };
            let are_two_ends = pair[0].parent.is_some() && pair[0].parent == pair[1].parent;
            let is_tied = |group: &Vec<String>| names.iter().all(|name| group.contains(name));
            if !pair.iter().any(is_apart) && !are_two_ends && !listed(&self.options.tied).iter().any(is_tied) {
                let options = TableOptions { tied: Some(vec![vec![one.clone(), other.clone()]]), ..Default::default() };
                let effect =
                    format!("if one site changed {one} and another {other}, only the later change would count");
                let since = "they change together, and only some pairs of their values occur";
                self.propose(Topic::Tied, Some(&format!("{one}+{other}")), options, since, effect);
            }
        }
    }

    /// Returns the free sequence from which the application seems to take the table's keys.
    pub fn key_sequence(&self) -> Option<&String> {
        let is_it = |sequence: &&String| {
            let name = snake_case(sequence);
            name.strip_prefix(&self.table.snake_name).is_some_and(|end| ["_ids", "_id_seq", "_seq"].contains(&end))
        };
        self.schema.free_sequences.iter().find(is_it)
    }

    /// Advises on numbers that the application counts by itself. `is_numbered` holds of those that a series feeds.
    pub fn running_numbers(&mut self, is_numbered: impl Fn(usize) -> bool) {
        let table = self.table;
        for &at in table.history.counted.iter().filter(|at| !is_numbered(**at)) {
            let column = &table.columns[at];
            let name = &column.name;
            let is_key = table.key == [name.clone()] && column.parent.is_none() && column.is_exact;
            let is_number = is_named_like_number(&table.name, name)
                || column.is_exact && table.is_unique(name) && !is_named_like_choice(name);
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
                if !self.is_declared_unique(&names) {
                    let evidence = format!("\"{name}\" is unique in its list, since it counts the rows");
                    self.set(&TableOptions { unique: Some(vec![names]), ..Default::default() }, evidence);
                }
            } else if !is_number {
                continue;
            }
            self.notes.push(format!(
                "if the application counts \"{name}\" by itself, two sites give the same number. No option mends that"
            ));
            if column.is_exact && table.unique.iter().flatten().any(|it| it == name) && self.assumed.clash.is_none() {
                let options = TableOptions { clash: Some(FirstStep::Renumber), ..Default::default() };
                let effect = "a row could get another number after it was printed or sent".to_owned();
                self.propose(Topic::ClashRenumbers, Some(name), options, "it is a running number", effect);
            }
        }
    }

    /// Proposes that rows have the home of their key, if the application acts on them or replaces them.
    pub fn own_rows(&mut self) {
        let Table { columns, history, .. } = self.table;
        let marked = history.updates.iter().filter(|(_, (_, marked))| *marked > 0).map(|(at, _)| &columns[*at]);
        let acted = Vec::from_iter(marked.filter(|it| !self.is_settled(it) && !is_time(it)).map(|it| it.name.as_str()));
        let leads_to_sequence = |column: &&Column| {
            let is_parent = |other: &&Table| column.parent == Some((other.name.clone(), false));
            self.schema.tables.iter().filter(is_parent).any(|other| other.columns.iter().any(|it| it.has_sequence))
        };
        let (since, by) = match () {
            () if self.assumed.has_home() => return,
            () if history.replacements > 0 && self.assumed.clash != Some(FirstStep::Delete) => {
                ("its rows are deleted and inserted anew".to_owned(), columns.iter().find(leads_to_sequence))
            }
            () if acted.is_empty() => return,
            () => {
                (format!("{} changed along with new rows", acted.join(", ")), columns.iter().find(|it| it.has_sequence))
            }
        };
        match by {
            Some(by) => self.propose_home(by, &since),
            None => self.notes.push(format!("{since}. Health warns if two sites do that to one row")),
        }
    }

    /// Returns true if each row has the home of its own key, or would.
    pub fn has_own_rows(&self) -> bool {
        let is_by = |key: &String| matches!(&self.assumed.home, Some(Home::Key { by }) if by == key);
        matches!(&self.table.key[..], [key] if is_by(key))
    }

    /// Proposes that the lines of a document have its home. A new line changes no row of the document, so nothing would
    /// warn if another site has closed that meanwhile.
    pub fn lines_of(&mut self, documents: &[&Table]) {
        let table = self.table;
        for document in documents {
            let ending = table.snake_name.strip_prefix(document.snake_name.trim_end_matches('s'));
            if !self.assumed.has_home()
                && ending.is_some_and(|ending| words(ending).last().is_some_and(|word| LINES.contains(&word.as_str())))
                && let Some(by) = table.columns.iter().find(|it| it.parent == Some((document.name.clone(), false)))
            {
                self.propose_home(
                    by,
                    &format!("its name suggests that its rows are parts of those of {}", document.name),
                );
            }
        }
    }

    fn propose_home(&mut self, Column { name: by, parent, .. }: &Column, since: &str) {
        let effect = match parent {
            Some((parent, _)) => format!(
                "at a second site, every action would fail that adds, changes or deletes one of its rows for a row of \
                 {parent} that exists now"
            ),
            None => format!("a second site could not change or delete the {} that exist now", self.table.rows_text()),
        };
        let options = TableOptions { home: Some(Home::Key { by: by.clone() }), ..Default::default() };
        self.propose(Topic::OwnRows, None, options, since, effect);
    }
}

/// Returns true if most texts go on from another of them, as the addresses in a tree do.
fn are_paths(texts: BTreeSet<&str>) -> bool {
    let has_parent = |text: &&&str| text.char_indices().skip(1).any(|(end, _)| texts.contains(&text[..end]));
    let children = texts.iter().filter(has_parent).count();
    children >= TIMES_MIN && children * 2 > texts.len()
}
