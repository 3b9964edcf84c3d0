//! Constraints that PostgreSQL checks with internal triggers: foreign keys, and deferrable unique and exclusion
//! constraints. Those triggers do not fire for replicated rows, so this module calls their functions.
//!
//! Must hold: rows are checked after the whole delivery is stored, since one may refer to another. No check is deferred
//! to the end of the transaction: events never change, so a violation now is final.
//!
//! Unsafe: PostgreSQL's trigger functions.

use crate::apply::local_state::{LocalState, OpenStream};
use crate::apply::store::StoredLanes;
use crate::error::{Result, internal};
use crate::pg::boundary::try_pg;
use crate::pg::scan::{Scan, Visibility};
use crate::pg::{relation, spi};
use gundb_core::{Lane, SiteId};
use pgrx::PgMemoryContexts;
use pgrx::pg_sys::{self, Datum, Trigger};

// Unguarded bindings, so that `try_pg` receives the complete error.
unsafe extern "C-unwind" {
    fn RI_FKey_check_ins(call: pg_sys::FunctionCallInfo) -> Datum;
    fn unique_key_recheck(call: pg_sys::FunctionCallInfo) -> Datum;
}

type TriggerFunction = unsafe extern "C-unwind" fn(pg_sys::FunctionCallInfo) -> Datum;

/// Checks the stored rows. Fails like an INSERT that violates a constraint.
pub fn check(local: &LocalState, stored: &StoredLanes) -> Result<()> {
    for ((stream, site, lane), (first, last)) in stored.lanes() {
        if let Some(open) = local.stream(stream) {
            check_lane(&open, &site, lane, first..=last)?;
        }
    }
    Ok(())
}

fn check_lane(open: &OpenStream, site: &SiteId, lane: Lane, seqs: core::ops::RangeInclusive<u64>) -> Result<()> {
    let relation = open.relation();
    // SAFETY: the table is open. The triggers are copied, since a check may rebuild the relcache entry.
    let triggers = unsafe {
        if !relation::triggers(relation).iter().any(|trigger| function_of(trigger).is_some()) {
            return Ok(());
        }
        let triggers = &*pg_sys::CopyTriggerDesc((*relation).trigdesc);
        core::slice::from_raw_parts_mut(triggers.triggers, triggers.numtriggers as usize)
    };
    let mut memory = PgMemoryContexts::new("gundb constraints");
    // An index may call functions of the table's owner.
    spi::as_table_owner(open.stream.table, || {
        // SAFETY: the table is open, and the slot holds one of its rows; no pointers into the check's memory are kept.
        unsafe {
            let mut scan = Scan::begin(relation, open.stream.primary_key, Visibility::Latest)?;
            for seq in seqs {
                let row = scan.find(site, lane, seq).ok_or_else(|| internal("a stored event is missing"))?;
                for trigger in triggers.iter_mut() {
                    if let Some(function) = function_of(trigger) {
                        memory.switch_to(|_| call(function, relation, trigger, row))?;
                    }
                }
                memory.reset();
            }
        }
        Ok(())
    })
}

/// Returns the trigger's function if it checks a constraint after an INSERT and does not fire for replicated rows. A
/// disabled trigger checks nothing, and one that is enabled as ALWAYS has fired already.
fn function_of(trigger: &Trigger) -> Option<TriggerFunction> {
    match trigger.tgfoid.to_u32() {
        _ if !trigger.tgisinternal || trigger.tgenabled as u8 != b'O' => None,
        pg_sys::F_RI_FKEY_CHECK_INS => Some(RI_FKey_check_ins),
        pg_sys::F_UNIQUE_KEY_RECHECK => Some(unique_key_recheck),
        _ => None,
    }
}

/// Calls a trigger function as PostgreSQL does after the INSERT of a row.
unsafe fn call(
    function: TriggerFunction,
    relation: pg_sys::Relation,
    trigger: *mut Trigger,
    row: *mut pg_sys::TupleTableSlot,
) -> Result<()> {
    let mut data = pg_sys::TriggerData {
        type_: pg_sys::NodeTag::T_TriggerData,
        tg_event: pg_sys::TRIGGER_EVENT_INSERT | pg_sys::TRIGGER_EVENT_ROW | pg_sys::TRIGGER_EVENT_AFTER,
        tg_relation: relation,
        tg_trigger: trigger,
        tg_trigslot: row,
        ..Default::default()
    };
    let context = (&raw mut data).cast();
    let mut call = pg_sys::FunctionCallInfoBaseData { context, ..Default::default() };
    let call = &raw mut call;
    // SAFETY: called as PostgreSQL does; all pointers outlive the call.
    try_pg(|| unsafe { function(call) }).map(drop)
}
