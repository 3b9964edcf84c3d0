//! Advice on the options of an application's tables, from their catalog and their newest events.
//!
//! Invariants: by itself, advice sets only what can neither alter nor hide a value. All else is a question. It keeps
//! the options that a table has, and quotes no text of a row.
//!
//! | file | contents |
//! |---|---|
//! | `profile` | the file that advice makes and `gundb table share` takes |
//! | `questions` | the options that a person must choose, and the answers |
//! | `schema`, `history` | the facts, from the catalog and from events |
//! | `table` | the options and questions of one table |
//! | `notes` | what these leave open |
//! | `local` | tables that each site may keep for itself |
//! | `numbers` | series and sums |
//! | `references`, `unique` | rules that no constraint declares |
//! | `scopes` | a scope column |

mod history;
mod local;
mod notes;
mod numbers;
mod profile;
mod questions;
mod references;
mod schema;
mod scopes;
mod table;
mod unique;

use std::collections::BTreeSet;

use gundb_core::quantity;
use gundb_core::sync::filter::Filter;
use gundb_core::tracked::options::{EACH_TABLE, Keys, TableOptions, listed};
use gundb_core::tracked::schema::is_skipped;

use crate::error::Result;
use history::TIMES_MIN;
use numbers::Numbers;
pub use profile::Profile;
use questions::{Proposal, Topic};
use references::References;
pub use schema::{Rule, Schema, table_names};
use table::Advice;

const HISTORY: &str = r#"*: an application that looks for its tables in all schemas needs {"history": "%_events"}."#;
const POLLING: &str = "A program that asks for the rows changed since a time, or above a key, misses those that \
                       arrive late from another site. Clients that sync so must fetch all anew after a cut.";
const TRANSACTIONS: &str = "gundb can only tell that two sites have done one thing twice if each action of the \
                            application is one transaction. Django, for example, needs ATOMIC_REQUESTS for that.";
const OUTSIDE: &str = "Files, search indexes, caches in memory and scheduled jobs lie outside the database, and do not \
                       travel. A history shows neither reads nor all rules that only the code checks: declare those \
                       by \"unique\" and \"check\".";

/// Returns the profile that the facts suggest. `holds` tries a rule against the rows of its table.
pub fn advise(schema: &Schema, holds: &dyn Fn(Rule<'_>) -> Result<bool>, has_all_notes: bool) -> Result<Profile> {
    let mut profile = Profile { skip: Some(schema.skip.clone()), ..Profile::default() };
    let mut proposals = for_each_table(schema, &mut profile);
    let local = local::proposals(schema);
    let may_be_local = BTreeSet::from_iter(local.iter().flat_map(|it| it.choice.skip.iter().cloned()));
    proposals.extend(local);
    let (numbers, references) = (Numbers::of(schema), References::of(schema, &may_be_local));
    let (mut all, mut numbered) = (Vec::new(), BTreeSet::new());
    for table in &schema.tables {
        let mut advice = Advice::of(schema, table);
        advice.tree();
        advice.numbers(&numbers, &mut numbered);
        if !may_be_local.contains(&table.name) {
            advice.rules(&references, holds)?;
            advice.circles(holds)?;
        }
        advice.quiet();
        all.push(advice);
    }
    let declared = all.iter().filter_map(|advice| advice.options.references.as_ref());
    let parents = BTreeSet::from_iter(declared.flat_map(|references| references.values().cloned()));
    for (at, advice) in all.iter_mut().enumerate() {
        advice.running_numbers(|column| numbered.contains(&(at, column)));
        let name = &advice.table.name;
        if !may_be_local.contains(name) {
            advice.pairs();
            advice.clashes(parents.contains(name));
            advice.own_rows();
        }
    }
    let with_own_rows = Vec::from_iter(all.iter().filter(|advice| advice.has_own_rows()).map(|advice| advice.table));
    let mut notes = Vec::new();
    for mut advice in all {
        let name = &advice.table.name;
        if !may_be_local.contains(name) {
            advice.lines_of(&with_own_rows);
        }
        let sentence = |text: &String| format!("{name}: {}.", text.trim_end_matches('.'));
        notes.extend(advice.notes.iter().chain(&notes::of_table(&advice)).map(sentence));
        profile.evidence.extend(advice.evidence.iter().map(sentence));
        profile.unknown.extend((advice.table.history.events < TIMES_MIN).then(|| name.clone()));
        profile.options.extend((advice.options != TableOptions::default()).then(|| (name.clone(), advice.options)));
        proposals.extend(advice.proposals);
    }
    profile.questions = questions::ask(proposals, &schema.site);
    profile.notes.extend(scopes::note(schema));
    profile.notes.extend(
        notes::of_nulls(schema).into_iter().chain([HISTORY, TRANSACTIONS, POLLING, OUTSIDE].map(str::to_owned)),
    );
    if has_all_notes {
        profile.notes.extend(notes);
    } else {
        profile.notes.push(format!("gundb table advise --notes has {}.", quantity(notes.len() as u64, "more note")));
    }
    Ok(profile)
}

/// Interleaves the keys of all tables, and returns the sequences that may need ranges.
fn for_each_table(schema: &Schema, profile: &mut Profile) -> Vec<Proposal> {
    let present = || schema.tables.iter().filter_map(|table| table.options.as_ref());
    let mut each = TableOptions { keys: Some(Keys::Interleaved), ..TableOptions::default() };
    each.sites = present().find_map(|options| options.sites).or(Some(each.site_count()));
    each.sequences = present().find_map(|options| options.sequences.clone());
    profile.evidence.push("*: interleaved keys, since a history cannot show whether rows are ordered by key. Set \"sites\" to the most sites that there will ever be.".to_owned());
    let [skipped, named] =
        [&schema.skip[..], listed(&each.sequences)].map(|all| Filter::parse(all).unwrap_or_default());
    let pattern = |name: &String| match name.trim_end_matches(|c: char| c.is_ascii_digit()) {
        stem if stem.ends_with('_') && stem != name => format!("{stem}*"),
        _ => name.clone(),
    };
    let open = schema.free_sequences.iter().filter(|it| !is_skipped(&skipped, it) && !is_skipped(&named, it));
    let first = present().find_map(|options| options.range).unwrap_or(each.range_size()) + 1;
    let propose = |pattern: String| {
        let effect = format!("at a second site, it would give {first} next, so forms need room for that");
        let options = TableOptions { sequences: Some(vec![pattern.clone()]), ..TableOptions::default() };
        Proposal::new(Topic::Series, format!("sequence {pattern}"), "it is no numeric column's default", effect)
            .setting(EACH_TABLE, options)
    };
    let proposals = BTreeSet::from_iter(open.map(pattern)).into_iter().map(propose).collect();
    profile.options.insert(EACH_TABLE.to_owned(), each);
    proposals
}
