//! `revoke_site`, and the events that a revocation does not name.

use crate::error::{Error, Result, state};
use crate::pg::call::ret;
use crate::pg::{boundary, datum};
use crate::replication::keyring::{self, decide};
use crate::sql_function;
use crate::state::transaction;
use gundb_trust::{revocation, revoked_events};
use pgrx::pg_sys;
use uuid::Uuid;

sql_function! {
    /// `revoke_site(name, undo)`
    fn gundb_revoke_site(call) {
        let name = call.required(call.text(0), "name")?;
        if call.required(call.bool(1), "undo")? {
            for other in decide(|keys| revocation::withdraw(keys, name))? {
                boundary::notice(format!("site \"{name}\" stays revoked by \"{other}\""))?;
            }
        } else if !decide(|keys| revocation::revoke(keys, name))? {
            boundary::notice(format!("site \"{name}\" is revoked already"))?;
        } else if let Some(warning) = keyring::read(|keys| gundb_trust::arrears::revocation_warning(keys, name))? {
            boundary::warning_with_hint(warning, "See gundb.import_bundle and gundb.restore_revoked.")?;
        }
        transaction::with(|t| t.peers_changed = true);
        Ok(call.void())
    }
}

sql_function! {
    /// `revoked_events(name)`
    fn gundb_revoked_events(call) {
        let (name, rows) = (call.required(call.text(0), "name")?, call.rows());
        keyring::read(|keys| {
            for revoked_events::RevokedEvent { event, is_reverted, .. } in revoked_events::list(keys, name)? {
                rows.push(&[
                    keys.log()?.table(event.dot.stream).map(|table| ret::text(&table.name)),
                    Some(ret::uuid(event.id.as_bytes())),
                    Some(ret::hlc(event.hlc)),
                    Some(ret::text(&event.kind)),
                    event.key.as_deref().map(ret::text),
                    Some(ret::jsonb(&event.data)?),
                    Some(ret::bool(is_reverted)),
                ]);
            }
            Ok(())
        })?;
        Ok(rows.done())
    }
}

sql_function! {
    /// `restore_revoked(name, before, ids)`
    fn gundb_restore_revoked(call) {
        let name = call.required(call.text(0), "name")?;
        let ms = |micros: i64| u64::try_from(micros.saturating_add(datum::MICROSECONDS_1970_TO_2000) / 1_000).unwrap_or(0);
        let before_ms = call.int8(1).map(ms);
        let ids = call.arg(2).map(uuids).transpose()?;
        Ok(ret::int8(decide(|keys| revoked_events::restore(keys, name, before_ms, ids.as_deref()))? as i64))
    }
}

fn uuids(array: pg_sys::Datum) -> Result<Vec<Uuid>> {
    // SAFETY: declared as uuid[].
    let ids = unsafe { datum::array_elements(array, pg_sys::UUIDOID) };
    // SAFETY: elements of that array.
    let ids = ids.into_iter().map(|id| id.map(|id| Uuid::from_bytes(unsafe { datum::uuid_bytes(id) })));
    Ok(ids
        .collect::<Option<_>>()
        .ok_or_else(|| Error::new(state::INVALID_PARAMETER, "the array must not contain NULL"))?)
}
