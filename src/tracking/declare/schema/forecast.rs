//! The warnings of a dry run: about what an application may rely on, from the catalog and from names alone; and about
//! the size of histories, from a sample of rows.

use crate::catalog::{self, SampledColumn, SchemaTable};
use crate::error::{Error, Result, state};
use crate::pg::boundary;
use crate::tracking::declare::options::declare;
use crate::tracking::declare::schema::request::Request;
use crate::tracking::declare::schema::rules::Rules;
use crate::tracking::keys::default_sequences::{self, Shared};
use crate::tracking::keys::ranges;
use crate::tracking::merge::unique_columns;
use crate::tracking::scopes::choice::Choice;
use crate::tracking::table::Tracked;
use crate::tracking::table::column::{Column, Form};
use gundb_core::phrases::{BLOCKS, GETS_NULL_IN, IN_A_CLASH, SKIP_IT};
use gundb_core::tracked::FirstStep;
use gundb_core::tracked::names::{
    is_named_like_number, is_named_like_reference, is_next_number, local_content, snake_case,
};
use gundb_core::tracked::options::{TableOptions, listed};
use gundb_core::tracked::size::FirstEvents;
use std::collections::BTreeSet;

/// Size of a table from which on that of its history is estimated, and size of a history from which on it is told.
const SAMPLED_BYTES: u64 = 128 << 10;
const TOLD_BYTES: u64 = 2_000_000;

/// The facts about the tables so far that are, or would be, shared.
#[derive(Default)]
pub struct Forecast<'a> {
    all: &'a [SchemaTable],
    shared: Shared,
    has_blocks: bool,
    has_references: bool,
    /// The histories of the large tables that would be begun.
    sizes: Vec<FirstEvents>,
    /// The number of scopes that these include.
    scopes: u64,
}

impl<'a> Forecast<'a> {
    pub fn new(all: &'a [SchemaTable]) -> Forecast<'a> {
        Forecast { all, ..Forecast::default() }
    }

    /// Returns the warnings of a table that gets these options.
    pub fn of_table(&mut self, table: &SchemaTable, tracked: &Tracked, wanted: &TableOptions) -> Result<Vec<String>> {
        let options = wanted.clone().or(&declare::present(tracked));
        let names = tracked.columns.iter().map(|column| column.name.clone());
        self.shared.insert(table.oid, names.filter(|name| !listed(&options.exclude).contains(name)).collect());
        self.has_blocks = self.has_blocks || !options.is_interleaved() && !catalog::sequences_of(table.oid)?.is_empty();
        self.has_references |= options.references.is_some();
        let mut found = Vec::new();
        // Rows to which others refer are data, whatever their table is called.
        if let Some(what) = local_content(&table.name)
            && catalog::foreign_keys_to(table.oid)?.is_empty()
        {
            found.push(format!("{SKIP_IT} if it holds {what}"));
        }
        for column in tracked.columns.iter().filter(|column| !listed(&options.exclude).contains(&column.name)) {
            let name = &column.name;
            if column.form == Form::Smallint && !options.is_interleaved() && self.may_hold_keys(tracked, column) {
                found.push(format!("if \"{name}\" holds keys, smallint is too small for the {BLOCKS} of other sites"));
            }
            if column.integer_max().is_some() && is_next_number(name) && !listed(&options.series).contains(name) {
                found.push(format!("if \"{name}\" numbers documents, numbers repeat unless it is a series"));
            }
        }
        for constraint in tracked.unique_constraints().filter(|_| options.clash != Some(FirstStep::Delete)) {
            let fate = fate_in_clash(&table.name, tracked, constraint, options.clash)?;
            found.extend(
                fate.map(|fate| {
                    format!("{IN_A_CLASH} in {}, the later row {fate}", tracked.constraints[constraint].name)
                }),
            );
        }
        Ok(found)
    }

    /// Returns the warning of a table whose history would be begun, if it is large.
    pub fn of_size(&mut self, tracked: &Tracked, request: &Request) -> Result<Option<String>> {
        if catalog::bytes_without_indexes(tracked.table)? < SAMPLED_BYTES {
            return Ok(None);
        }
        let excluded = listed(&request.options.exclude);
        let shared = tracked.columns.iter().enumerate().filter(|(_, column)| !excluded.contains(&column.name));
        let columns = Vec::from_iter(shared.map(|(at, column)| SampledColumn {
            name: &column.name,
            is_printed: matches!(column.form, Form::Json | Form::Printed),
            is_in_key: tracked.key.contains(&at),
        }));
        let mut sample = catalog::sample_sizes(tracked.table, &columns)?;
        let has_scopes = request.scopes.as_ref().is_some_and(|choice| !matches!(choice, Choice::Everywhere));
        if has_scopes {
            // In a scope, keys begin with the table's stream.
            sample.iter_mut().for_each(|row| row.key += tracked.stream.len() as u64 + 1);
        }
        let mut size = FirstEvents::estimate(&sample, has_scopes);
        if let Some(Choice::Column { name, .. }) = &request.scopes {
            // Tables share their scopes.
            let new = catalog::count_values(tracked.table, name)?.saturating_sub(self.scopes);
            self.scopes += new;
            size = (0..new).fold(size, |size, _| size.plus(FirstEvents::OF_SCOPE));
        }
        let is_child = matches!(request.scopes, Some(Choice::Child { .. }));
        if is_child {
            size = size.plus(FirstEvents::of_rewrite(catalog::bytes_of_rows(tracked.table)?, &sample));
        }
        if size.disk < TOLD_BYTES {
            return Ok(None);
        }
        self.sizes.push(size);
        let more = if has_scopes { ", and up to twice that WAL if checkpoints fall meanwhile" } else { "" };
        let column = if is_child { " and its column gundb_scope" } else { "" };
        Ok(Some(format!("its history{column} will take {size}{more}")))
    }

    fn may_hold_keys(&self, tracked: &Tracked, column: &Column) -> bool {
        let name = snake_case(&column.name);
        let names = |table: &SchemaTable| {
            let thing = snake_case(&table.name);
            name.ends_with(thing.strip_suffix('s').unwrap_or(&thing))
        };
        let is_key = matches!(tracked.key[..], [only] if tracked.columns[only].place == column.place);
        !is_key
            && (tracked.references().contains(&column.place)
                || is_named_like_reference(&column.name)
                || self.all.iter().any(names))
    }

    /// Returns the quoted names of the sequences that would give the same numbers at each site.
    fn undivided(&self, schema: &str, each: &TableOptions, rules: &Rules) -> Result<Vec<String>> {
        let own = ranges::undivided(schema, each, |name| rules.skips(name), |table| self.shared.contains_key(table))?;
        let (mut draws, named) = (default_sequences::without_blocks(&self.shared)?, ranges::all_named()?);
        draws.retain(|draw| !rules.skips(&draw.name()) && !ranges::would_name(each, draw));
        let all = own.into_iter().map(|one| (one.oid, one.label));
        let all = all.chain(draws.into_iter().map(|draw| (draw.sequence.oid, draw.sequence.label)));
        let labels = BTreeSet::from_iter(all.filter(|(oid, _)| !named.contains_key(oid)).map(|(_, label)| label));
        Ok(Vec::from_iter(labels))
    }

    /// Warns of what concerns the whole schema.
    pub fn warn(self, schema: &str, each: &TableOptions, rules: &Rules) -> Result<()> {
        let undivided = self.undivided(schema, each, rules)?;
        let total = self.sizes.iter().copied().fold(FirstEvents::default(), FirstEvents::plus);
        let warnings = [
            (
                self.sizes.len() > 1,
                format!("the histories of all large tables will take {total}"),
                "Make room for both, here and at each site that joins.",
            ),
            (
                !undivided.is_empty(),
                format!("these sequences will give the same numbers at each site: {}", undivided.join(", ")),
                "Name them in the option \"sequences\", or in skip.",
            ),
            (
                self.has_blocks,
                "keys will not rise with time, since each site has its own block".to_owned(),
                "If the application orders by key, give the option \"keys\": \"interleaved\" before a second site joins.",
            ),
            (
                self.shared.len() > 1 && !self.has_references && !catalog::has_foreign_keys_in(schema)?,
                "the schema has no foreign keys, so rows that lose their parent go unnoticed".to_owned(),
                "Declare references by the option \"references\".",
            ),
            (
                !self.shared.is_empty() && schema == "public" && each.history.is_none(),
                "each history has the name of its table, in schema tracked".to_owned(),
                "If the application looks for its tables in all schemas, give the option \"history\": \"%_events\".",
            ),
        ];
        let mut due = warnings.into_iter().filter(|(applies, ..)| *applies);
        due.try_for_each(|(_, message, hint)| boundary::warn_client(Error::new(state::WARNING, message).hint(hint)))
    }
}

/// Returns what becomes of a new row that has another's unique value; None if only rows with one key can clash.
fn fate_in_clash(
    table: &str,
    tracked: &Tracked,
    constraint: usize,
    first: Option<FirstStep>,
) -> Result<Option<String>> {
    let (columns, index) = (unique_columns(tracked, constraint, None)?, tracked.unique_index(constraint)?);
    if !index.is_exclusion && tracked.key.iter().all(|number| index.key.contains(&tracked.columns[*number].place)) {
        return Ok(None);
    }
    let name = |property: &String| tracked.column(property).map_or(property.clone(), |column| column.name.clone());
    let is_free = |column: &&Column| {
        index.integers.iter().any(|it| it.1 == column.place) && !tracked.references().contains(&column.place)
    };
    let numbers =
        || tracked.value_columns().filter(is_free).filter(|it| first.is_some() || !is_named_like_reference(&it.name));
    Ok(Some(if first.is_some() && numbers().next().is_some() {
        "gets another number".to_owned()
    } else if let Some(column) = columns.iter().find(|column| column.may_be_null) {
        format!("{GETS_NULL_IN} \"{}\"", name(&column.name))
    } else if let Some(column) = columns.iter().find(|column| column.marked_length_max.is_some()) {
        format!("gets a suffix in \"{}\"", name(&column.name))
    } else if numbers().any(|column| index.width == 1 || is_named_like_number(table, &column.name)) {
        "gets another number".to_owned()
    } else {
        if numbers().next().is_some() { "gets another number, or is deleted" } else { "is deleted" }.to_owned()
    }))
}
