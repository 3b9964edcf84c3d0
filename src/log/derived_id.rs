//! Ids of events that follow from another event.

use crate::pg::call::ret;
use crate::sql_function;
use uuid::Uuid;

/// Namespace of derived ids: `uuid_v5(NAMESPACE_URL, 'gundb:derived')`. Part of the format: it never changes.
const NAMESPACE: Uuid = Uuid::from_u128(0x3843e57b_b60d_5163_b784_a8dfb2c0c0f9);

sql_function! {
    /// `derived_id(cause, name)`
    fn gundb_derived_id(call) {
        let (cause, name) = (call.required(call.uuid(0), "cause")?, call.required(call.bytes(1), "name")?);
        Ok(ret::uuid(Uuid::new_v5(&NAMESPACE, &[&cause, name].concat()).as_bytes()))
    }
}
