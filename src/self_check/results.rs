//! The results of the last walks: which walks are due, the health check, and what this site's report says of them.

use crate::error::Result;
use crate::log::{restore, run};
use crate::monitoring::{ensure_readable, finding_row, may_quote};
use crate::view::batch::BETWEEN;
use crate::{catalog, settings, sql_function};
use gundb_core::health::{Finding, Tool};
use gundb_core::report::Check;
use gundb_core::self_check::{self, Checked, Record, in_rotation};
use pgrx::pg_sys::Oid;

/// Keys that health names for each relation.
const EXAMPLES: usize = 5;

/// A tracked table or a view with the result of its last walk.
pub struct Listed {
    pub relation: Oid,
    /// The number of a view's states; 0 for a tracked table.
    number: i32,
    pub record: Record,
}

/// Returns all tracked tables, scopes and views. A view that was rebuilt has had no walk yet.
pub fn all() -> Result<Vec<Listed>> {
    let mut records = catalog::walk_records()?;
    let tables = catalog::tracked_tables()?
        .into_iter()
        .map(|(table, _)| table)
        .chain(catalog::scope_tables()?)
        .map(|table| (table, 0));
    let mut all = Vec::from_iter(tables.chain(catalog::views()?.iter().map(|view| (view.relation, view.number))));
    all.sort_by_key(|(relation, _)| relation.to_u32());
    let listed = |(relation, number)| Listed {
        relation,
        number,
        record: records.remove(&(relation, number)).unwrap_or_default(),
    };
    Ok(all.into_iter().map(listed).collect())
}

/// Returns the relations whose walk is due, the most urgent last. Notes since when new ones are due, and drops the
/// results of those that are gone.
pub fn due() -> Result<Vec<Oid>> {
    if catalog::find_extension()?.is_none() || !catalog::Feature::SelfCheck.is_installed() || is_restoring()? {
        return Ok(Vec::new());
    }
    let (mut all, now_ms) = (all()?, run::now_ms());
    catalog::keep_walk_records(&all.iter().map(|one| one.relation).collect::<Vec<_>>())?;
    for Listed { relation, number, .. } in all.iter().filter(|one| one.record == Record::default()) {
        let comparisons = catalog::lock_walk_record(*relation)?.comparisons;
        let record = Record { due_since_ms: Some(now_ms), comparisons, ..Record::default() };
        catalog::put_walk_record(*relation, *number, &record)?;
    }
    all.retain(|one| one.record.is_due(now_ms, settings::self_check_interval_ms()));
    all.sort_by_key(|one| std::cmp::Reverse(one.record.walked_ms));
    Ok(all.iter().map(|one| one.relation).collect())
}

/// Returns true while rows and events may be loaded one without the other.
pub fn is_restoring() -> Result<bool> {
    Ok(restore::is_open() || catalog::is_being_restored()?)
}

/// Returns the digests for this site's report.
pub fn digests() -> Result<Vec<Check>> {
    if !catalog::Feature::SelfCheck.is_installed() {
        return Ok(Vec::new());
    }
    Ok(in_rotation(all()?.into_iter().filter_map(|one| one.record.check), run::now_ms()))
}

sql_function! {
    /// `judge_self_check()`
    fn gundb_judge_self_check(call) { finding_row(call, &check()?) }
}

/// Runs the health check `self_check`.
pub fn check() -> Result<Finding> {
    ensure_readable(&["walk", "differing_key", "view_definition", "view_begin", "view_upcast"])?;
    let checked = |Listed { relation, number, record }| {
        let is_shown = record.differing > 0 && may_quote(relation)?;
        let keys = if is_shown { catalog::differing_keys(relation)? } else { Vec::new() };
        let keys = keys.iter().take(EXAMPLES).map(|key| key.join(BETWEEN)).collect();
        Ok(Checked { name: catalog::quoted_table(relation)?, is_view: number != 0, record, keys })
    };
    let all = all()?.into_iter().map(checked).collect::<Result<Vec<_>>>()?;
    Ok(self_check::finding(&all, run::now_ms(), settings::self_check_interval_ms(), Tool::Sql))
}
