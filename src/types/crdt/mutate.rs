//! Changes that this site makes to a CRDT value.
//!
//! Must hold: changes are counted for this database, which the system identifier, the timeline and the database's oid
//! distinguish from its copies and recovered backups as far as they can; for a value that was reissued here, they are
//! counted for the replica that was drawn for it.

use super::{misdeclared, stored, too_large, value};
use crate::error::{Error, Result, sentence, state};
use crate::log::place;
use crate::log::run;
use crate::pg::call::{Call, ret};
use crate::pg::jsonb::{self, JsonbError};
use crate::pg::random;
use crate::sql_function;
use gundb_core::crdt::{Crdt, Replica};
use gundb_core::{Json, Limits, Printer};
use pgrx::pg_sys::{self, Datum};
use std::cell::Cell;

/// Returns argument 0 with a change. (The delta that core returns has no use here.)
fn change(call: Call, change: impl FnOnce(&mut Crdt) -> Result<Crdt>) -> Result<Datum> {
    let mut value = value(call, 0)?;
    change(&mut value)?;
    stored(&value)
}

/// Returns argument 0 with a change that is counted for this replica.
fn act(call: Call, act: impl FnOnce(&mut Crdt, Replica) -> Result<Crdt>) -> Result<Datum> {
    change(call, |value| {
        let who = who(value)?;
        act(value, who)
    })
}

/// This database as a replica.
fn database() -> Result<Replica> {
    // SAFETY: reads a flag.
    if unsafe { pg_sys::RecoveryInProgress() } {
        // What a standby computes may be sent elsewhere, and its primary would give other changes the same numbers.
        return Err(Error::new(state::READ_ONLY, "cannot change a CRDT value during recovery")
            .hint("Change the value on the primary. On a standby, values can only be read and merged.")
            .into());
    }
    let site = run::site_of_writer()?;
    thread_local! {
        /// The system, timeline and database, which stay while the server is a primary.
        static PLACE: Cell<Option<(u64, u32, u32)>> = const { Cell::new(None) };
    }
    let read = || place::before_promotions().map(|place| (place.system, place.timeline, place.database));
    let (system, timeline, oid) = PLACE.get().map_or_else(read, Ok)?;
    PLACE.set(Some((system, timeline, oid)));
    Ok(Replica::of_database(site, system, timeline, oid))
}

/// The replica for which this database's changes to a value are counted.
fn who(value: &Crdt) -> Result<Replica> {
    Ok(value.acting(database()?))
}

sql_function! {
    /// `replica()`
    fn gundb_replica(_call) { Ok(ret::text(&database()?.to_string())) }
}
sql_function! {
    /// `reissue(value)`
    fn gundb_crdt_reissue(call) {
        let own = database()?.reissued(u64::from_be_bytes(random::bytes::<8>()?));
        stored(&value(call, 0)?.reissue(own)?)
    }
}

// Counters.

/// Returns an amount, which must not be negative. The hint says what to do with one that is.
fn amount(amount: i64, hint: &str) -> Result<u64> {
    u64::try_from(amount).map_err(|_| {
        Error::new(state::INVALID_PARAMETER, format!("the amount must not be negative, but is {amount}"))
            .hint(hint)
            .into()
    })
}

sql_function! {
    /// `add(counter, amount)`, `+`
    fn gundb_crdt_add(call) {
        let number = call.required(call.int8(1), "amount")?;
        act(call, |value, who| match value {
            Crdt::Gcounter(counter) => {
                Ok(counter.add(amount(number, "A gcounter can only grow. Use a pncounter to subtract.")?, who)?.into())
            }
            Crdt::Pncounter(counter) => Ok(counter.add(number, who)?.into()),
            Crdt::Bcounter(counter) => Ok(counter.add(amount(number, "Use - to subtract.")?, who)?.into()),
            other => Err(misdeclared(other)),
        })
    }
}
sql_function! {
    /// `subtract(counter, amount)`, `-`
    fn gundb_crdt_subtract(call) {
        let number = call.required(call.int8(1), "amount")?;
        act(call, |value, who| match value {
            Crdt::Pncounter(counter) => {
                let number = number.checked_neg();
                let number = number.ok_or_else(|| Error::new(state::OUT_OF_RANGE, "bigint out of range"))?;
                Ok(counter.add(number, who)?.into())
            }
            Crdt::Bcounter(counter) => Ok(counter.take(amount(number, "Use + to add.")?, who)?.into()),
            other => Err(misdeclared(other)),
        })
    }
}

/// Parses a replica, as `gundb.replica()` prints it.
fn replica_of(text: &str) -> Result<Replica> {
    text.parse().map_err(|why| {
        Error::new(state::INVALID_PARAMETER, "invalid replica")
            .because(why)
            .hint("SELECT gundb.replica() at the other site prints its replica.")
            .into()
    })
}

sql_function! {
    /// `transfer(counter, recipient, amount)`
    fn gundb_crdt_transfer(call) {
        let recipient = replica_of(call.required(call.text(1), "recipient")?)?;
        let amount = amount(call.required(call.int8(2), "amount")?, "To receive rights, run gundb.transfer() at the \
                                                                     site that has them.")?;
        act(call, |value, who| match value {
            Crdt::Bcounter(counter) => Ok(counter.transfer(amount, recipient, who)?.into()),
            other => Err(misdeclared(other)),
        })
    }
}
sql_function! {
    /// `available(counter, replica)`
    fn gundb_crdt_available(call) {
        if call.arg(0).is_none() {
            return Ok(call.null());
        }
        let value = value(call, 0)?;
        let replica = match call.text(1) {
            Some(text) => replica_of(text)?,
            None => who(&value)?,
        };
        match &value {
            Crdt::Bcounter(counter) => super::io::numeric(counter.rights(replica).max(0)),
            other => Err(misdeclared(other)),
        }
    }
}

// Sets, registers, flags and maps. Changes that only remove what is there are not counted, and need no site.

sql_function! {
    /// `add(set, element)` of a gset, which does not record who added an element.
    fn gundb_gset_add(call) {
        let element = call.required(call.text(1), "element")?;
        change(call, |value| match value {
            Crdt::Gset(set) => Ok(set.add(element)?.into()),
            other => Err(misdeclared(other)),
        })
    }
}
sql_function! {
    /// `add(set, element)`
    fn gundb_crdt_add_element(call) {
        let element = call.required(call.text(1), "element")?;
        act(call, |value, who| match value {
            Crdt::Set(set) => Ok(set.add(element, who)?.into()),
            Crdt::RwSet(set) => Ok(set.add(element, who)?.into()),
            other => Err(misdeclared(other)),
        })
    }
}
sql_function! {
    /// `remove(set, element)` of an rw_set, which records the removal.
    fn gundb_rw_set_remove(call) {
        let element = call.required(call.text(1), "element")?;
        act(call, |value, who| match value {
            Crdt::RwSet(set) => Ok(set.remove(element, who)?.into()),
            other => Err(misdeclared(other)),
        })
    }
}
sql_function! {
    /// `remove(set, element)`, `remove(map, key)`
    fn gundb_crdt_remove(call) {
        let key = call.required(call.text(1), "key")?;
        change(call, |value| match value {
            Crdt::Set(set) => Ok(set.remove(key).into()),
            Crdt::Map(map) => Ok(map.remove(key).into()),
            other => Err(misdeclared(other)),
        })
    }
}
sql_function! {
    /// `enable(flag)`
    fn gundb_crdt_enable(call) {
        act(call, |value, who| match value {
            Crdt::Flag(flag) => Ok(flag.enable(who)?.into()),
            Crdt::DwFlag(flag) => Ok(flag.enable(who)?.into()),
            other => Err(misdeclared(other)),
        })
    }
}
sql_function! {
    /// `disable(flag)` of a dw_flag, which records that it was disabled.
    fn gundb_dw_flag_disable(call) {
        act(call, |value, who| match value {
            Crdt::DwFlag(flag) => Ok(flag.disable(who)?.into()),
            other => Err(misdeclared(other)),
        })
    }
}
sql_function! {
    /// `disable(flag)`, `clear(register)`
    fn gundb_crdt_clear(call) {
        change(call, |value| match value {
            Crdt::Flag(flag) => Ok(flag.disable().into()),
            Crdt::Mv(register) => Ok(register.clear().into()),
            other => Err(misdeclared(other)),
        })
    }
}
sql_function! {
    /// `set(register, value text)`
    fn gundb_crdt_set_text(call) {
        let text = call.required(call.text(1), "value")?;
        set(call, Json::String(text.to_owned()))
    }
}
sql_function! {
    /// `set(register, value jsonb)`
    fn gundb_crdt_set_jsonb(call) { set(call, json(call, 1)?) }
}
sql_function! {
    /// `put(map, key, value)`
    fn gundb_crdt_put(call) {
        let (key, json) = (call.required(call.text(1), "key")?, json(call, 2)?);
        act(call, |value, who| match value {
            Crdt::Map(map) => Ok(map.put(key, &json, run::next_stamp()?, who)?.into()),
            other => Err(misdeclared(other)),
        })
    }
}

fn set(call: Call, json: Json) -> Result<Datum> {
    act(call, |value, who| match value {
        // A register may have another site's stamp, ahead of this site's clock. This write has seen it, so its own is
        // greater. The clock itself is not moved, or one forged value would push it to the end of time.
        Crdt::Lww(register) => {
            let at = register.next_stamp(run::next_stamp()?).ok_or_else(|| {
                Error::new(state::OUT_OF_RANGE, "the register's time has reached its maximum")
                    .hint("The register cannot be set again. Begin a new one with '{}'.")
            })?;
            Ok(register.set(&json, at, who).into())
        }
        Crdt::Mv(register) => Ok(register.set(&json, who)?.into()),
        other => Err(misdeclared(other)),
    })
}

/// Reads argument `i`, a jsonb.
fn json(call: Call, i: usize) -> Result<Json> {
    let mut printer = Printer::new(Crdt::BYTES_MAX);
    jsonb::print(call.required(call.bytes(i), "value")?, &mut printer).map_err(|why| match why {
        JsonbError::TooLarge => too_large(format!("The JSON text is longer than {} MB.", Crdt::BYTES_MAX >> 20)),
        JsonbError::TooDeep => too_large(format!("The JSON is nested deeper than {} levels.", jsonb::DEPTH_MAX)),
        JsonbError::Malformed => Error::new(state::CORRUPTED, "the jsonb value is damaged").into(),
    })?;
    Json::parse(&printer.finish(), Limits::default()).map_err(|why| too_large(sentence(why)))
}
