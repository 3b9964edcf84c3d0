//! `take_back_events` and `give_up_events`.

use crate::pg::call::ret;
use crate::sql_function;
use crate::trust::keyring::decide;
use gundb_trust::lost;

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
