//! The sequences that the option `sequences` names. Each counts in this site's range, by its MINVALUE and MAXVALUE.
//!
//! Must hold: they are changed and created with the rights of the tables' owner. A site creates another's sequence
//! once, so that it can be dropped. A sequence is named by one schema at most, since a site's number is one schema's.

use crate::catalog::{self, QualifiedName, SchemaSequence, Sequence, TableDefinition};
use crate::error::{Error, Result, state};
use crate::log::returned_work::lost_sequence;
use crate::log::run;
use crate::pg::spi;
use crate::tracking::declare::options::definitions;
use crate::tracking::keys::default_sequences::Draw;
use crate::tracking::keys::marks::Mark;
use crate::tracking::keys::own_keys;
use crate::tracking::table::declarations::own_sites;
use gundb_core::definitions::{SCHEMA_OPTIONS_SET, SEQUENCE_DECLARED};
use gundb_core::sync::filter::Filter;
use gundb_core::tracked::key_blocks::Block;
use gundb_core::tracked::numbering::Range;
use gundb_core::tracked::options::{TableOptions, listed};
use gundb_core::tracked::schema::is_skipped;
use pgrx::pg_sys::Oid;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet, HashMap};
use uuid::Uuid;

/// Name of the note with the site and the time of the last restore.
const RESTORED: &str = "ranges skipped";

/// The data of [`SEQUENCE_DECLARED`], by which a site says that it has a sequence.
#[derive(Serialize, Deserialize)]
pub struct Declared {
    pub name: String,
    /// The greatest value of its type.
    max: i64,
    increment: i64,
}

/// A schema with the option, at a site that has tracked tables there.
pub struct Ranged {
    pub schema: String,
    options: TableOptions,
    /// The table whose owner has the sequences.
    pub table: Oid,
    /// None while this site has no number.
    pub range: Option<Range>,
}

/// Returns true if the options name a sequence. A pattern with `*` leaves the keys of tables alone.
pub fn is_named(options: &TableOptions, one: &SchemaSequence) -> bool {
    let Sequence { name, table, .. } = &one.sequence;
    one.can_be_divided
        && (listed(&options.sequences).contains(name) || *table == Oid::INVALID && is_made_at_run_time(options, name))
}

/// Returns the sequences of a schema, and those of other schemas that the options name as `schema.name`. These have
/// that as their name. Those that get blocks of keys are left to them.
fn candidates(schema: &str, options: &TableOptions) -> Result<Vec<SchemaSequence>> {
    let (mut all, names) = (catalog::sequences_of_schema(schema)?, listed(&options.sequences));
    let others = BTreeSet::from_iter(names.iter().filter_map(|name| Some(name.split_once('.')?.0)));
    for other in others.into_iter().filter(|other| *other != schema) {
        for mut one in catalog::sequences_of_schema(other)? {
            one.sequence.name = format!("{other}.{}", one.sequence.name);
            let may_have_blocks = one.sequence.table != Oid::INVALID;
            if names.contains(&one.sequence.name)
                && (!may_have_blocks || catalog::tables_of_sequence(one.sequence.oid)?.is_empty())
            {
                all.push(one);
            }
        }
    }
    Ok(all)
}

/// Returns the sequences that count in a range, each with the schema whose options name it.
pub fn all_named() -> Result<HashMap<Oid, String>> {
    let mut all = HashMap::new();
    for ranged in Ranged::all()? {
        all.extend(ranged.sequences()?.iter().map(|one| (one.oid, ranged.schema.clone())));
    }
    Ok(all)
}

/// Returns true if options that do not hold yet would give a sequence a range.
pub fn would_name(options: &TableOptions, draw: &Draw) -> bool {
    let is_own = draw.sequence.schema == draw.schema;
    draw.sequence.can_be_divided
        && (listed(&options.sequences).contains(&draw.name()) || is_own && is_made_at_run_time(options, &draw.name()))
}

/// Returns true if a pattern names a sequence, so that the other sites create it by themselves.
pub fn travels(schema: &str, name: &str) -> Result<bool> {
    Ok(is_made_at_run_time(&definitions::for_each_table(schema)?, name))
}

fn is_made_at_run_time(options: &TableOptions, name: &str) -> bool {
    let patterns = Vec::from_iter(listed(&options.sequences).iter().filter(|pattern| pattern.contains('*')));
    Filter::parse(&patterns).is_ok_and(|patterns| is_skipped(&patterns, name))
}

/// Returns the sequences of a schema that give the same numbers at each site, other than those of local tables.
pub fn undivided(
    schema: &str,
    options: &TableOptions,
    is_skipped: impl Fn(&str) -> bool,
    is_shared: impl Fn(&Oid) -> bool,
) -> Result<Vec<Sequence>> {
    let mut all = catalog::sequences_of_schema(schema)?;
    all.retain(|one| !is_named(options, one) && !is_skipped(&one.sequence.name));
    all.retain(|one| one.users.is_empty() || one.users.iter().any(&is_shared));
    all.retain(|one| !one.can_be_divided || one.sequence.table == Oid::INVALID);
    Ok(all.into_iter().map(|one| one.sequence).collect())
}

/// Raises an error if a sequence that the options name anew cannot count in ranges.
pub fn refuse_unfit(schema: &str, before: &TableOptions, options: &TableOptions) -> Result<()> {
    if options.sequences == before.sequences {
        return Ok(());
    }
    let (all, named) = (candidates(schema, options)?, all_named()?);
    let is_new_name = |name: &&String| !name.contains('*') && !listed(&before.sequences).contains(name);
    for name in listed(&options.sequences).iter().filter(is_new_name) {
        if !all.iter().any(|one| one.can_be_divided && one.sequence.name == *name) {
            let message = format!("schema \"{schema}\" has no sequence \"{name}\" that ascends without a cycle");
            return Err(Error::new(state::UNDEFINED_TABLE, message).into());
        }
    }
    for SchemaSequence { sequence, .. } in all.iter().filter(|one| is_named(options, one) && !is_named(before, one)) {
        if let Some(other) = named.get(&sequence.oid).filter(|other| *other != schema) {
            let message = format!("sequence {} has its range from schema \"{other}\"", sequence.label);
            return Err(Error::new(state::DUPLICATE_OBJECT, message).hint("Leave it out here.").into());
        }
        if !catalog::may_own(sequence.oid)? {
            return Err(Error::new(state::PRIVILEGE, format!("must be owner of sequence {}", sequence.label)).into());
        }
        let used = sequence.greatest_key(Block { first: 1, last: i64::MAX })?.max(Some(sequence.position()?));
        refuse_size(&format!("sequence {}", sequence.label), used, sequence.type_max, options)?;
    }
    Ok(())
}

/// Raises an error if a number has passed half of the range, or if a type cannot hold the ranges of all sites.
pub fn refuse_size(subject: &str, used: Option<i64>, type_max: i64, options: &TableOptions) -> Result<()> {
    let (size, sites) = (options.range_size(), options.site_count());
    let (why, hint) = match used {
        Some(used) if used > size / 2 => {
            (format!("it has reached {used}"), "Give the option range, with twice that or more.")
        }
        _ if size.saturating_mul(sites.into()) > type_max => {
            (format!("its type is too small for {sites} sites"), "Widen the type, or give a smaller range.")
        }
        _ => return Ok(()),
    };
    Err(Error::new(state::OUT_OF_RANGE, format!("{subject} cannot count in ranges of {size}: {why}")).hint(hint).into())
}

impl Ranged {
    pub fn all() -> Result<Vec<Ranged>> {
        catalog::defined_keys(SCHEMA_OPTIONS_SET)?
            .into_iter()
            .filter_map(|schema| Ranged::of(schema).transpose())
            .collect()
    }

    fn of(schema: String) -> Result<Option<Ranged>> {
        let options = definitions::for_each_table(&schema)?;
        let table = options.sequences.as_ref().map(|_| catalog::first_tracked_in(&schema)).transpose()?.flatten();
        let Some(table) = table else { return Ok(None) };
        let range = definitions::own_number(&schema)?.map(|number| Range::of(number, options.range_size()));
        Ok(Some(Ranged { schema, options, table, range }))
    }

    pub fn sequences(&self) -> Result<Vec<Sequence>> {
        let all = candidates(&self.schema, &self.options)?.into_iter();
        Ok(all.filter(|one| is_named(&self.options, one)).map(|one| one.sequence).collect())
    }

    /// Returns the sequences that count in this site's range.
    pub fn confined(&self) -> Result<Vec<SchemaSequence>> {
        let mut all = if self.range.is_some() { candidates(&self.schema, &self.options)? } else { Vec::new() };
        all.retain(|one| is_named(&self.options, one) && self.confines(&one.sequence));
        Ok(all)
    }

    /// Returns true if a sequence gives no number of another site.
    pub fn confines(&self, sequence: &Sequence) -> bool {
        sequence.bounds == sequence.bounds_for(self.range.map(Range::block))
    }

    /// Returns the sequences that this site has had, and those that only sites with a number have had.
    pub fn declared(&self) -> Result<(BTreeSet<String>, Vec<Declared>)> {
        let (own, numbers) = (own_sites()?, definitions::numbers(&self.schema)?);
        let (mut had, mut of_others) = (BTreeSet::new(), BTreeMap::new());
        for definition in catalog::table_definitions(&self.schema, &[SEQUENCE_DECLARED])? {
            let Some(one) = definition.data::<Declared>() else { continue };
            if own.contains(&definition.site) && !is_lost(&definition)? {
                had.insert(one.name);
            } else if numbers.of(definition.site).is_some() && is_made_at_run_time(&self.options, &one.name) {
                of_others.entry(one.name.clone()).or_insert(one);
            }
        }
        of_others.retain(|name, _| !had.contains(name));
        Ok((had, of_others.into_values().collect()))
    }

    /// Returns true if a sequence had its range before the last restore, although the backup knew nothing of that.
    fn has_missed_skip(&self, name: &str) -> Result<bool> {
        let note = if catalog::Feature::Keys.is_installed() { catalog::trust_note(RESTORED)? } else { None };
        let Some((site, at_ms)) = note.and_then(|note| serde_json::from_str::<(Uuid, u64)>(&note).ok()) else {
            return Ok(false);
        };
        let names = |it: &TableDefinition| match it.kind.as_str() {
            SEQUENCE_DECLARED => it.data::<Declared>().is_some_and(|one| one.name == name),
            _ => it.data::<Value>().is_some_and(|data| data.to_string().contains(&Value::from(name).to_string())),
        };
        let definitions = catalog::table_definitions(&self.schema, &[SEQUENCE_DECLARED, SCHEMA_OPTIONS_SET])?;
        Ok(site == run::site()?.0 && definitions.iter().any(|it| it.hlc.millis() < at_ms && names(it)))
    }

    /// Returns the least amount by which a sequence skips after a restore.
    pub fn least_skip(&self) -> i64 {
        self.options.range_size() / 100
    }

    fn skip(&self, sequence: &Sequence) -> Result<()> {
        spi::as_table_owner(sequence.oid, || own_keys::skip(sequence, self.least_skip()))
    }

    fn maintain(&self) -> Result<()> {
        let ((had, mut missing), present) = (self.declared()?, catalog::sequences_of_schema(&self.schema)?);
        missing.retain(|one| present.iter().all(|other| other.sequence.name != one.name));
        for Declared { name, max, increment } in missing {
            // Health names a sequence that cannot be created.
            crate::pg::attempt::if_possible(|| catalog::create_sequence(&self.schema, &name, max, increment))?;
        }
        for sequence in self.sequences()? {
            if !catalog::may_own(sequence.oid)? {
                continue;
            }
            sequence.confine(self.range.map(Range::block))?;
            if self.range.is_some() && !self.confines(&sequence) && self.has_missed_skip(&sequence.name)? {
                for one in self.sequences()?.iter().filter(|one| one.oid == sequence.oid) {
                    self.skip(one)?;
                    Mark::own(self)?.iter().try_for_each(|mark| mark.pass(self, one))?;
                }
            }
            let is_own = || present.iter().any(|one| one.sequence.oid == sequence.oid);
            let is_foreign = listed(&self.options.sequences).contains(&sequence.name) && !is_own();
            if !is_foreign && is_made_at_run_time(&self.options, &sequence.name) && !had.contains(&sequence.name) {
                let declared = Declared { name: sequence.name, max: sequence.type_max, increment: sequence.increment };
                catalog::define_for_table(SEQUENCE_DECLARED, &self.schema, &declared)?;
            }
        }
        Ok(())
    }
}

/// Returns true if an own declaration has come back after a restore, without its sequence.
fn is_lost(definition: &TableDefinition) -> Result<bool> {
    Ok(catalog::Feature::Keys.is_installed() && catalog::trust_note(&lost_sequence(definition.hlc))?.is_some())
}

/// Creates the sequences that other sites have made, tells them of new ones, and puts all into this site's ranges.
pub fn maintain_all() -> Result<()> {
    spi::with_latest_snapshot(|| {
        let all = Ranged::all()?;
        // While the data of a dump is loaded, the definitions can be there before the site's identity is.
        if all.is_empty() || catalog::is_being_restored()? || catalog::site_if_any()?.is_none() {
            return Ok(());
        }
        all.iter().try_for_each(|ranged| spi::as_table_owner(ranged.table, || ranged.maintain()))
    })
}

/// Lifts the bounds of the sequences that the options of a schema name.
pub fn release(schema: &str) -> Result<()> {
    let Some(ranged) = Ranged::of(schema.to_owned())? else { return Ok(()) };
    spi::as_table_owner(ranged.table, || {
        ranged.sequences()?.iter().filter(|one| ranged.confines(one)).try_for_each(Sequence::release)
    })
}

/// Returns a sequence if it counts in a range.
pub fn find(sequence: Oid) -> Result<Option<Sequence>> {
    let QualifiedName { schema, table: name } = catalog::qualified_name(sequence)?;
    let qualified = format!("{schema}.{name}");
    for ranged in Ranged::all()? {
        if (ranged.schema == schema || listed(&ranged.options.sequences).contains(&qualified))
            && let Some(found) = ranged.sequences()?.into_iter().find(|one| one.oid == sequence && ranged.confines(one))
        {
            return Ok(Some(found));
        }
    }
    Ok(None)
}

/// Skips one to two hundredths of the range in each sequence that is not `done`, and adds it to those.
pub fn skip_ahead(done: &mut Vec<Oid>) -> Result<()> {
    if catalog::Feature::Keys.is_installed() && catalog::has_peered()? {
        catalog::set_trust_note(RESTORED, Some(&serde_json::json!([run::site()?.0, run::now_ms()]).to_string()))?;
    }
    for ranged in Ranged::all()? {
        // The numbers that a lone site gave out after its backup are gone with their rows.
        if !catalog::has_peered()? && definitions::numbers(&ranged.schema)?.unused() < 2 {
            continue;
        }
        for sequence in ranged.sequences()?.iter().filter(|one| ranged.confines(one)) {
            if !done.contains(&sequence.oid) {
                ranged.skip(sequence)?;
                done.push(sequence.oid);
            }
        }
    }
    Ok(())
}
