//! The clocks that peers hold, in `gundb.peer_state`. A large one is written whole only now and then; in between, the
//! column `holds_more` has the entries beyond it.

use crate::catalog::clock_arg;
use crate::catalog::query::Query;
use crate::error::Result;
use crate::pg::spi::{Mode, arg};
use gundb_core::Clock;
use std::cell::RefCell;
use std::collections::BTreeMap;

/// Maximum entries of a clock that is always written whole.
const WHOLE_MAX: usize = 1_000;

thread_local! {
    /// The large clocks that this backend has last written whole, by the name and role of the peer. A row's digest says
    /// whether it still has that one.
    static WRITTEN: RefCell<BTreeMap<(String, String), Clock>> = const { RefCell::new(BTreeMap::new()) };
}

/// Returns whether a clock must be stored by [`store_large`].
pub(in crate::catalog) fn is_large(holds: &Clock) -> bool {
    holds.len() > WHOLE_MAX
}

/// Stores a large clock in the row of a peer.
pub(in crate::catalog) fn store_large(name: &str, role: &str, holds: &Clock) -> Result<()> {
    let peer = (name.to_owned(), role.to_owned());
    let update = |statement: &str, whole: &Clock, stored: &Clock| -> Result<bool> {
        let digest = whole.tree_digest();
        let args = [arg::text(name), arg::text(role), arg::uuid(&digest), clock_arg(stored)?];
        Ok(Query::owner(Mode::Latest).count(statement, &args)? > 0)
    };
    if let Some(whole) = WRITTEN.with_borrow(|written| written.get(&peer).cloned()).filter(|whole| whole <= holds) {
        let statement =
            "UPDATE gundb.peer_state SET holds_more = $4 WHERE name = $1 AND role = $2 AND holds_digest = $3";
        let more = holds.difference(&whole);
        if more.len() <= whole.len() / 8 && update(statement, &whole, &more)? {
            return Ok(());
        }
    }
    let statement =
        "UPDATE gundb.peer_state SET holds_digest = $3, holds = $4, holds_more = NULL WHERE name = $1 AND role = $2";
    update(statement, holds, holds)?;
    WRITTEN.with_borrow_mut(|written| written.insert(peer, holds.clone()));
    Ok(())
}
