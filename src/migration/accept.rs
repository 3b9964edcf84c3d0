//! `accept_schema`, and the worker's part in the accounts that it concerns.

use crate::catalog::{self, SchemaNote, UnmarkedRows};
use crate::error::{Error, Result, state};
use crate::migration::account::{self, Accepted};
use crate::migration::plan::{Plan, starting_at};
use crate::migration::{removal, role, status};
use crate::sql_function;
use crate::state::transaction;
use gundb_core::migration::Position;

sql_function! {
    /// `accept_schema()`
    fn gundb_accept_schema(call) {
        if !catalog::owns_schema()? {
            return Err(Error::new(state::PRIVILEGE, "must be owner of all tracked tables to accept the schema").into());
        }
        role::lock()?;
        account::accept().and_then(|()| removal::keep_up(true))?;
        UnmarkedRows::delete()?;
        Accepted(status::differences(&Plan::read()?)?.into_iter().collect()).write()?;
        transaction::with(|t| t.peers_changed = true);
        Ok(call.void())
    }
}

/// Returns true if this site has just become an author, by its first follower. The caller holds the lock on the steps.
pub fn keep_up(plan: &Plan) -> Result<bool> {
    let is_author = plan.role.author() == Some(plan.role.own);
    let has_followers = status::has_followers(plan.role.own)?;
    let has_begun = is_author && has_followers && plan.progress.is_none();
    if has_begun {
        starting_at(Position::default()).write()?;
    }
    account::keep_up(is_author, has_followers).and_then(|()| removal::keep_up(false)).map(|()| has_begun)
}
