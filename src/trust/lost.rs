//! Repairs after a restore: `take_back_events`, `give_up_events` and `accept_key`.

use crate::pg::call::ret;
use crate::replication::keyring::decide;
use crate::sql_function;
use gundb_trust::{lost, signatures};

sql_function! {
    /// `take_back_events(name)`
    fn gundb_take_back_events(call) {
        let name = call.required(call.text(0), "name")?;
        Ok(ret::int8(decide(|keys| lost::take_back(keys, name))?.try_into().unwrap_or(i64::MAX)))
    }
}

sql_function! {
    /// `give_up_events()`
    fn gundb_give_up_events(_call) { Ok(ret::int8(decide(lost::give_up)?.try_into().unwrap_or(i64::MAX))) }
}

sql_function! {
    /// `accept_key(name, key)`
    fn gundb_accept_key(call) {
        let (name, key) = (call.required(call.text(0), "name")?, call.required(call.text(1), "key")?);
        decide(|keys| signatures::accept_key(keys, name, key)).map(|()| call.void())
    }
}
