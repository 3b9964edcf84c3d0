//! The problems with options, for the health check `tables`. One cause is told once, for all tables that it concerns.

use crate::catalog::{self, quote_literal};
use crate::error::Result;
use crate::log::run;
use crate::pg::spi;
use crate::tracking::capture::home;
use crate::tracking::declare::options::definitions::{self, Confirmation};
use crate::tracking::declare::options::follow::members;
use crate::tracking::declare::schema::drift::list;
use crate::tracking::declare::schema::rules::Rules;
use crate::tracking::keys::default_sequences::{self, Draw, Shared};
use crate::tracking::keys::interleaved;
use crate::tracking::keys::ranges::{self, Ranged};
use crate::tracking::table::Tracked;
use crate::tracking::table::declarations::own_sites;
use crate::tracking::table::outdated_sites::gone_sites;
use gundb_core::SiteId;
use gundb_core::health::{Code, Problem, Status};
use gundb_core::milliseconds::DAY_MS;
use gundb_core::tracked::key_blocks::Block;
use gundb_core::tracked::names::tree_columns;
use gundb_core::tracked::numbering::{Range, STEPS_MAX};
use gundb_core::tracked::options::{Home, TableOptions};
use std::collections::{BTreeMap, BTreeSet};

/// Time for which a number that two sites had is told of, after each has its own.
const DOUBLED_MS: u64 = 7 * DAY_MS;

/// The problems so far.
#[derive(Default)]
pub struct Findings {
    /// The subjects of each cause, by its code, status, opening words and advice.
    causes: BTreeMap<(Code, Status, String, &'static str), Vec<String>>,
    /// The tables for which a site has confirmed other options, by whether their ranges differ.
    unconfirmed: BTreeMap<(SiteId, bool), Vec<String>>,
    /// Schemas in which sites have numbers.
    numbered: BTreeSet<String>,
    shared: Shared,
}

impl Findings {
    fn add(&mut self, code: Code, status: Status, opening: impl Into<String>, advice: &'static str, subject: &str) {
        self.causes.entry((code, status, opening.into(), advice)).or_default().push(subject.to_owned());
    }

    /// Adds those of a table that so many sites have written. The caller is its owner.
    pub fn of_table(&mut self, tracked: &Tracked, label: &str, writers: usize) -> Result<()> {
        let (declarations, options) = (&tracked.declarations, tracked.options());
        if members(tracked).len() > 1 {
            self.shared.insert(tracked.table, tracked.columns.iter().map(|column| column.name.clone()).collect());
        }
        if writers > 1 && is_unguarded_tree(tracked)? {
            let advice =
                "Check the tree, and rebuild it at one site. Then give its table the option home, check or quiet.";
            self.add(
                Code::TreeUnguarded,
                Status::Warning,
                "Several sites have written a tree, which may be broken",
                advice,
                label,
            );
        }
        if declarations.schema.is_none() && declarations.confirmations.is_empty() {
            return Ok(());
        }
        let (wanted, none) = (Confirmation::of(options), Confirmation::of(&TableOptions::default()));
        for site in members(tracked) {
            let confirmed = declarations.confirmations.get(&site).unwrap_or(&none);
            if *confirmed != wanted {
                self.unconfirmed.entry((site, confirmed.ranges != wanted.ranges)).or_default().push(label.to_owned());
            }
        }
        self.numbered.extend(declarations.schema.clone().filter(|_| options.needs_numbers()));
        for (column, range) in
            tracked.columns.iter().filter(|it| it.is_series).filter_map(|it| Some((it, tracked.range()?)))
        {
            let (subject, last) =
                (format!("{label}.{}", column.name), range.block().last.min(column.integer_max().unwrap_or(0)));
            let used = catalog::greatest_in(tracked.table, &column.name, range.block())?.unwrap_or(range.block().first);
            self.of_range(range, used, used >= last, &subject);
        }
        self.of_keys(tracked)?;
        let is_known = match &options.home {
            Some(Home::Site(name)) => !spi::as_owner(|| catalog::sites_named(name))?.is_empty(),
            Some(Home::Key { by }) => {
                home::source(tracked, options, by)?.map_or(Ok(false), |sequence| catalog::is_tracked(sequence.table))?
            }
            _ => true,
        };
        if !is_known {
            let opening = "The option home names no site, or no column with the keys of a tracked table";
            self.add(Code::HomeUnknown, Status::Warning, opening, "Give another home by gundb.track_schema.", label);
        }
        Ok(())
    }

    fn of_range(&mut self, range: Range, used: i64, is_used_up: bool, subject: &str) {
        let advice = "A range cannot grow. Let the application begin a new counter, as for a new year.";
        if is_used_up {
            self.add(Code::RangeFilling, Status::Critical, "This site's range is used up", advice, subject);
        } else if range.percent(used) >= 80 {
            self.add(Code::RangeFilling, Status::Warning, "Over 80 % of this site's range is used", advice, subject);
        }
    }

    fn of_keys(&mut self, tracked: &Tracked) -> Result<()> {
        let Some(number) = tracked.declarations.number.filter(|_| tracked.options().is_interleaved()) else {
            return Ok(());
        };
        let sites = tracked.options().site_count();
        for sequence in catalog::sequences_of(tracked.table)? {
            let (opening, advice) = if interleaved::sequences(tracked)?.iter().any(|(_, one)| one.oid == sequence.oid) {
                let far = Block { first: sequence.position()? + sequence.increment * STEPS_MAX, ..sequence.bounds };
                if !sequence.is_indexed || sequence.greatest_key(far)?.is_none() {
                    continue;
                }
                (
                    "Rows have keys over a million steps ahead of their sequence".to_owned(),
                    "Give them other keys, or move it by setval.",
                )
            } else if number >= sites {
                let opening = format!(
                    "This site has number {number}, but the option sites is {sites}, so its keys are out of order"
                );
                (opening, "Where the order of keys matters, write at the other sites.")
            } else if sequence.bounds.first > sequence.type_max / 2 {
                (
                    "The interleaved keys are used up, so keys are out of order".to_owned(),
                    "Order the rows by a time instead.",
                )
            } else {
                continue;
            };
            self.add(Code::KeysOutOfOrder, Status::Warning, opening, advice, &sequence.label);
        }
        Ok(())
    }

    fn of_sites(&mut self) -> Result<()> {
        let silent = if self.unconfirmed.is_empty() { BTreeSet::new() } else { &gone_sites()? | &own_sites()? };
        for ((site, are_ranges), labels) in core::mem::take(&mut self.unconfirmed) {
            let (status, harm) =
                if are_ranges { (Status::Critical, ", so numbers may repeat") } else { (Status::Warning, "") };
            let opening =
                format!("Site {} has not confirmed the options that hold here{harm}", catalog::name_of_site(&site)?);
            let advice = "Update gundb there, and exchange events with it. If one site does not trust the other's \
                          definitions, give the same options at both. If that site is gone, retire it.";
            for label in labels.iter().filter(|_| !silent.contains(&site)) {
                self.add(Code::OptionsUnconfirmed, status, &opening, advice, label);
            }
        }
        for schema in core::mem::take(&mut self.numbered) {
            if definitions::own_number(&schema)?.is_none() {
                let advice = "Exchange events in both directions with the site that begins tables, whose definitions must \
                              count here. If it is gone, call gundb.track_schema with begins => true at one site.";
                let opening = "This site has no number yet, so it draws no keys or numbers in schema";
                self.add(Code::SiteUnnumbered, Status::Critical, opening, advice, &schema);
            }
            for (site, number) in definitions::numbers(&schema)?.doubled_since(run::now_ms().saturating_sub(DOUBLED_MS))
            {
                let opening = format!(
                    "Site {} was given number {number}, which another site has, in schema",
                    catalog::name_of_site(&site)?
                );
                let advice = "It gets a new number. Look for document numbers, such as those of invoices, that both sites \
                              have used. This alarm ends after a week.";
                self.add(Code::NumberGivenTwice, Status::Critical, opening, advice, &schema);
            }
        }
        Ok(())
    }

    fn of_ranged(&mut self, ranged: &Ranged) -> Result<()> {
        let advice =
            "The worker mends that, if the tables' owner owns the sequence, and may create sequences in the schema.";
        for missing in ranged.declared()?.1 {
            self.add(
                Code::SequenceUndivided,
                Status::Warning,
                "Sequences of other sites are missing here",
                advice,
                &missing.name,
            );
        }
        for sequence in ranged.sequences()? {
            if !ranged.confines(&sequence) {
                self.add(
                    Code::SequenceUndivided,
                    Status::Critical,
                    "Not in this site's range",
                    advice,
                    &sequence.label,
                );
            } else if let Some(range) = ranged.range {
                let (used, is_used_up) =
                    spi::as_table_owner(sequence.oid, || Ok((sequence.position()?, sequence.is_used_up()?)))?;
                self.of_range(range, used, is_used_up, &sequence.label);
            }
        }
        Ok(())
    }

    /// Adds the problems of sites and sequences, and returns all.
    pub fn finish(mut self) -> Result<Vec<Problem>> {
        if !self.numbered.is_empty() {
            Ranged::all()?.iter().try_for_each(|ranged| self.of_ranged(ranged))?;
        }
        spi::as_owner(|| self.of_sites())?;
        let mut found = Vec::from_iter(self.causes.into_iter().map(|((code, status, opening, advice), subjects)| {
            Problem::new(code, status, format!("{opening}: {}.", list(&subjects))).about_all(&subjects).advise(advice)
        }));
        if !self.shared.is_empty() {
            found.extend(undivided(&self.shared)?);
        }
        Ok(found)
    }
}

fn is_unguarded_tree(tracked: &Tracked) -> Result<bool> {
    let watched = tracked.columns.iter().filter(|it| !tracked.is_quiet(&it.declared));
    Ok(tree_columns(watched.map(|it| it.name.as_str())).is_some()
        && !tracked.options().has_home()
        && catalog::rule_queries(tracked.table, true)?.is_empty())
}

/// Returns a problem for each schema that has, or draws from, sequences with the same numbers at each site.
fn undivided(shared: &Shared) -> Result<Vec<Problem>> {
    let (named, tracked) = (ranges::all_named()?, catalog::tracked_tables()?);
    let is_tracked = |table: &_| tracked.iter().any(|(other, _)| other == table);
    let mut by_schema = BTreeMap::from_iter(catalog::tracked_schemas()?.into_iter().map(|schema| (schema, Vec::new())));
    for draw in
        default_sequences::without_blocks(shared)?.into_iter().filter(|draw| !named.contains_key(&draw.sequence.oid))
    {
        by_schema.entry(draw.schema.clone()).or_default().push(draw);
    }
    let mut found = Vec::new();
    for (schema, mut draws) in by_schema {
        let rules = Rules::read(&schema)?;
        draws.retain(|draw| !rules.skips(&draw.name()));
        let mut labels = BTreeSet::from_iter(draws.iter().map(|draw| draw.sequence.label.clone()));
        if rules.is_whole() {
            let options = definitions::for_each_table(&schema)?;
            let own = ranges::undivided(&schema, &options, |name| rules.skips(name), is_tracked)?;
            labels.extend(own.into_iter().filter(|one| !named.contains_key(&one.oid)).map(|one| one.label));
        }
        if !labels.is_empty() {
            found.push(undivided_problem(&schema, rules.is_whole(), &Vec::from_iter(labels), &draws));
        }
    }
    Ok(found)
}

fn undivided_problem(schema: &str, is_whole: bool, labels: &[String], draws: &[Draw]) -> Problem {
    let message = format!("These sequences give the same numbers at each site that has them: {}.", list(labels));
    let mut names = Vec::from_iter(draws.iter().filter(|draw| draw.sequence.can_be_divided).map(Draw::name));
    names.extend(names.is_empty().then(|| "NAME".to_owned()));
    let options = quote_literal(&serde_json::json!({ "*": { "sequences": names } }).to_string());
    // Without the argument `tables`, the call would track the whole schema.
    let tables =
        draws.first().filter(|_| !is_whole).map(|draw| format!("tables => ARRAY[{}], ", quote_literal(&draw.table)));
    let call = format!(
        "SELECT gundb.track_schema({}, {}options => {options});",
        quote_literal(schema),
        tables.unwrap_or_default()
    );
    let lead = if is_whole {
        "To give each site a range, run"
    } else {
        "At the site that began the table, give each site a range:"
    };
    Problem::warning(Code::SequenceUndivided, message)
        .about_all(labels)
        .command(lead, call)
        .advise("Its argument skip leaves a sequence as it is.")
}
