//! Tables, choices and rows that cannot be tracked, each with the reason and the way out.
//!
//! Unsafe: trigger data.

use crate::catalog::{self, AmbiguousColumn, Trackable};
use crate::error::{Error, Result, state};
use crate::pg::partition::{self, Partition};
use crate::settings;
use crate::tracking::table::Tracked;
use crate::tracking::table::column::Column;
use crate::tracking::table::constraints::{Constraint, Kind};
use crate::tracking::table::row_text::{Before, Content, Row, is_same};
use pgrx::pg_sys::{self, Oid};

const USE_STREAM: &str = "For a log that only grows, use a stream: SELECT gundb.create_stream('name').";

/// Raises an error if a table cannot be tracked.
pub fn refuse_unfit(table: Oid) -> Result<()> {
    let facts = catalog::trackable(table)?;
    let label = catalog::quoted_table(table)?;
    refuse_stranger(table)?;
    let Some((why, hint)) = objection(table, &facts, &label)? else { return Ok(()) };
    let error = Error::new(state::WRONG_OBJECT, format!("cannot track \"{}\": {why}", facts.name));
    Err(match hint {
        Some(hint) => error.hint(hint),
        None => error,
    }
    .into())
}

/// Returns the reason why a table cannot be tracked, and what to do about it.
pub fn objection(table: Oid, facts: &Trackable, label: &str) -> Result<Option<(String, Option<String>)>> {
    let because = |why: &str| Ok(Some((why.to_owned(), None)));
    let unless = |why: &str, hint: String| Ok(Some((why.to_owned(), Some(hint))));
    match facts.kind.as_str() {
        "r" => {}
        "p" if catalog::Feature::Partitions.is_installed() => {}
        "p" => return unless("it is partitioned", "ALTER EXTENSION gundb UPDATE;".to_owned()),
        "v" => return because("it is a view"),
        "m" => return because("it is a materialized view"),
        "f" => return because("it is a foreign table"),
        _ => return because("it is not a table"),
    }
    if facts.is_of_system {
        return because("it is a system table");
    }
    if catalog::is_stream_table(table)? {
        return because("it is the table of a stream, which is a history already");
    }
    if catalog::view_of_table(table)?.is_some() {
        return because("it is a view of gundb, which has a history already");
    }
    if facts.is_partition {
        let root = catalog::quoted_table(partition::root(table)?)?;
        return unless("it is a partition", format!("Track the whole table, {root}."));
    }
    let is_partitioned = facts.kind == "p";
    if is_partitioned && let Some(why) = objection_to_partitions(table)? {
        return unless(&why, "Change that, or detach the partition.".to_owned());
    }
    if facts.inherits && !is_partitioned {
        return unless("it is part of an inheritance tree", USE_STREAM.to_owned());
    }
    match facts.persistence.as_str() {
        "t" => return because("it is temporary"),
        "u" => {
            let why = "it is unlogged, so a crash would empty it here alone";
            return unless(why, format!("ALTER TABLE {label} SET LOGGED;"));
        }
        _ => {}
    }
    if facts.access_method != "heap" && !is_partitioned {
        let why = format!("it uses access method \"{}\"", facts.access_method);
        return unless(&why, format!("ALTER TABLE {label} SET ACCESS METHOD heap;"));
    }
    if facts.forces_row_security {
        let why = "row-level security applies to its owner, who must see every row";
        return unless(why, format!("ALTER TABLE {label} NO FORCE ROW LEVEL SECURITY;"));
    }
    Ok(objection_to_key(facts, label).map(|(why, hint)| (why, Some(hint))))
}

/// Returns the reason why a partition in a table's tree keeps the root from being tracked.
pub fn objection_to_partitions(table: Oid) -> Result<Option<String>> {
    Ok(catalog::unfit_partition(table)?.map(|(label, why)| format!("its partition {label} {why}")))
}

/// Returns the error for a statement after which a table could not be tracked.
pub fn made_unfit(table: Oid, why: &str) -> Result<Error> {
    let label = catalog::quoted_table(table)?;
    Ok(Error::new(state::IMMUTABLE, format!("the statement would make table {label} unfit for tracking: {why}"))
        .hint(format!("Stop tracking it first: SELECT gundb.untrack_table({});", catalog::quote_literal(&label))))
}

/// Raises an error for a write to a partition whose DETACH CONCURRENTLY has begun. Its rows no longer follow events.
pub fn refuse_detaching(table: Oid, partition: &Partition) -> Result<()> {
    // Statements from before the DETACH still use the partition.
    if !partition.is_detaching || partition::tree(partition.root)?.contains(&table) {
        return Ok(());
    }
    let label = catalog::quoted_table(table)?;
    Err(Error::new(state::WRONG_STATE, format!("cannot change partition {label} while it is being detached"))
        .hint("If DETACH was interrupted, complete it by ALTER TABLE ... DETACH PARTITION ... FINALIZE.")
        .into())
}

/// Returns the reason why a table has no key that events can name its rows by, and what to do about it.
fn objection_to_key(facts: &Trackable, label: &str) -> Option<(String, String)> {
    if !facts.has_key {
        let (why, change) = match (&facts.deferrable_key, &facts.possible_identity) {
            (Some((name, columns)), _) => (
                "its primary key is deferrable, so two rows can have one key for a while",
                format!("DROP CONSTRAINT {name}, ADD PRIMARY KEY ({columns})"),
            ),
            (None, Some(index)) => (
                "it has no primary key, and no index is its replica identity",
                format!("REPLICA IDENTITY USING INDEX {index}"),
            ),
            (None, None) => ("it has no primary key", format!("ADD PRIMARY KEY ({})", facts.possible_key)),
        };
        return Some((why.to_owned(), format!("ALTER TABLE {label} {change};")));
    }
    if let Some(name) = &facts.unvalidated_key {
        let why = "a column of its key is NOT NULL NOT VALID, so old rows may have no key";
        return Some((why.to_owned(), format!("ALTER TABLE {label} VALIDATE CONSTRAINT {name};")));
    }
    if facts.key_has_period {
        let hint = "Make that constraint UNIQUE, and add a primary key of text, integer or uuid.";
        return Some(("its primary key compares periods by WITHOUT OVERLAPS".to_owned(), hint.to_owned()));
    }
    if let Some(column) = &facts.generated_key {
        let why = format!("column \"{column}\" of its key is generated, and events have no generated columns");
        return Some((why, "Use the columns that it is computed from as the key.".to_owned()));
    }
    let AmbiguousColumn { name, type_name, loose_collation } = facts.ambiguous_key.as_ref()?;
    let (cause, hint) = match loose_collation {
        Some(collation) => (
            format!("has the nondeterministic collation \"{collation}\""),
            "Give the key a deterministic collation, and keep the other one for a unique index.",
        ),
        None if type_name == "numeric" => {
            ("is numeric without a scale".to_owned(), "Give it a scale, as in numeric(20,0), or make it bigint.")
        }
        None => (format!("is {type_name}"), "Use a key of text, integer, uuid or date."),
    };
    Some((format!("keys that are equal may be spelt differently (column \"{name}\" {cause})"), hint.to_owned()))
}

/// Raises an error unless the caller owns a table.
pub fn refuse_stranger(table: Oid) -> Result<()> {
    if catalog::may_own(table)? {
        return Ok(());
    }
    Err(catalog::not_owner(&format!("table {}", catalog::quoted_table(table)?), table)?)
}

/// Raises an error if a column cannot be summed.
pub fn refuse_sum(tracked: &Tracked, column: &Column) -> Result<()> {
    let (label, name) = (catalog::quoted_table(tracked.table)?, catalog::quote_identifier(&column.name));
    let binds = |one: &&Constraint| {
        one.places.contains(&column.place) && (one.places.len() > 1 || !matches!(one.kind, Kind::Check))
    };
    let (why, hint) = if tracked.value_columns().all(|other| other.place != column.place) {
        ("it is part of the key".to_owned(), "Leave the column out of sum.".to_owned())
    } else if column.is_series {
        ("it is a series".to_owned(), "Leave the column out of sum.".to_owned())
    } else if let Some(Constraint { name, kind, .. }) = tracked.constraints.iter().find(binds) {
        let why = match kind {
            Kind::Check => "ties it to other columns, which a total of several sites need not fit",
            Kind::ForeignKey => "makes it a reference to another row",
            Kind::Unique(_) => "compares it with other rows, from which a total of several sites need not differ",
        };
        let hint = "Drop the constraint, and check those who write here by a trigger; or leave the column out of sum.";
        (format!("constraint \"{name}\" {why}"), hint.to_owned())
    } else if column.scale.is_none() {
        let why = "it is neither an integer nor a numeric with a fixed scale".to_owned();
        (why, format!("ALTER TABLE {label} ALTER {name} TYPE numeric(12,3);"))
    } else {
        return Ok(());
    };
    Err(Error::new(state::WRONG_OBJECT, format!("cannot sum \"{}\": {why}", column.name)).hint(hint).into())
}

/// Raises an error if a column cannot stay each site's own.
pub fn refuse_exclusion(tracked: &Tracked, column: &Column) -> Result<()> {
    let (label, name) = (catalog::quoted_table(tracked.table)?, catalog::quote_identifier(&column.name));
    let binds = |one: &&Constraint| {
        one.places.contains(&column.place) && (one.places.len() > 1 || matches!(one.kind, Kind::Unique(_)))
    };
    let (why, hint) = if tracked.value_columns().all(|other| other.place != column.place) {
        ("it is part of the key".to_owned(), "Leave the column out of exclude.".to_owned())
    } else if column.is_series {
        ("it is a series".to_owned(), "Leave the column out of exclude.".to_owned())
    } else if let Some(constraint) = tracked.constraints.iter().find(binds) {
        let why = format!("constraint \"{}\" could refuse rows of other sites", constraint.name);
        (why, "Drop the constraint, or leave the column out of exclude.".to_owned())
    } else if column.is_not_null && !column.has_default {
        let why = "rows of other sites would have no value for it".to_owned();
        (why, format!("ALTER TABLE {label} ALTER {name} SET DEFAULT ...;"))
    } else {
        return Ok(());
    };
    Err(Error::new(state::WRONG_OBJECT, format!("cannot exclude \"{}\": {why}", column.name)).hint(hint).into())
}

/// Raises in a row's own statement the errors that its event would raise at commit: it is too large, or a sum is not a
/// number.
///
/// # Safety
/// The data of a row trigger of a tracked table.
pub unsafe fn refuse_unfit_row(
    tracked: &Tracked,
    partition: Option<&Partition>,
    trigger: &pg_sys::TriggerData,
    event: u32,
) -> Result<()> {
    unsafe extern "C-unwind" {
        fn toast_raw_datum_size(value: pg_sys::Datum) -> usize;
    }
    /// The text of a value is seldom longer than this many times its bytes.
    const GROWTH: usize = 8;
    let (old, new, tuple) = match event {
        pg_sys::TRIGGER_EVENT_INSERT => (None, trigger.tg_trigslot, trigger.tg_trigtuple),
        pg_sys::TRIGGER_EVENT_UPDATE => (Some(trigger.tg_trigslot), trigger.tg_newslot, trigger.tg_newtuple),
        _ => return Ok(()),
    };
    // SAFETY: the caller's promise.
    unsafe {
        let limit = settings::max_event_bytes();
        let may_be_nan = |column: &Column| column.is_sum && !column.by_value;
        // Compression saves at most 255 parts of 256.
        let may_be_large = u32::from((*(*tuple).t_data).t_infomask) & pg_sys::HEAP_HASEXTERNAL != 0
            || (*tuple).t_len as usize * 256 > limit;
        if !may_be_large && !tracked.columns.iter().any(may_be_nan) {
            return Ok(());
        }
        let row = |slot| Row::of_slot(slot).in_root(partition);
        let (old, new) = (old.map(row), row(new));
        let (before, mut content, mut bytes) =
            (old.as_ref().map_or(Before::Nothing, Before::Row), Content::of(tracked), 0);
        for (number, column) in tracked.columns.iter().enumerate().filter(|(_, column)| column.length == -1) {
            if old.as_ref().is_none_or(|old| !is_same(column, old, &new)) {
                content.amount(number, Before::Nothing, &new)?;
                bytes += new.value(column).map_or(0, |value| toast_raw_datum_size(value));
            }
        }
        if bytes * GROWTH > limit { content.data(before, &new).map(drop) } else { Ok(()) }
    }
}

/// Returns the error for a trigger that changes a tracked table because a row has arrived.
pub fn repeated_everywhere(changed: Oid, arriving: Oid) -> Result<Error> {
    let (changed, label) = (catalog::quoted_table(changed)?, catalog::quoted_table(arriving)?);
    let triggers = catalog::replica_triggers(arriving)?.join(", ENABLE TRIGGER ");
    let why = format!(
        "a trigger changes tracked table {changed} for rows that arrive, which every site would do again; run ALTER \
         TABLE {label} ENABLE TRIGGER {triggers};"
    );
    Ok(Error::new(state::REFUSED_ROW, why))
}
