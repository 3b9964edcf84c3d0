//! Data beside the state of a view's key: the members that `count(DISTINCT)` has counted, and the reason why the row
//! cannot be computed.
//!
//! Must hold: both are read and written under the lock of the key's state, and as of now.

use crate::catalog::argument::uuids;
use crate::catalog::query::Query;
use crate::error::Result;
use crate::pg::spi::{Arg, Mode, arg};
use std::collections::BTreeSet;
use uuid::Uuid;

/// An encoded key of the view with a number.
#[derive(Clone, Copy)]
pub struct ViewKey<'a>(pub i32, pub &'a [u8]);

impl ViewKey<'_> {
    /// Returns the view and the key as arguments, followed by others.
    fn args(self, others: &[Arg]) -> Vec<Arg> {
        [&[arg::int4(self.0), arg::bytea(self.1)], others].concat()
    }

    /// Returns those of some members that the key has. Each is looked up by itself, whatever the statistics say.
    pub fn members_among(self, members: &BTreeSet<Uuid>) -> Result<BTreeSet<Uuid>> {
        let statement =
            "SELECT (SELECT m.member FROM gundb.view_member m WHERE (m.view, m.key, m.member) = ($1, $2, wanted))
                           FROM unnest($3) wanted";
        let args = || self.args(&[uuids(members.iter().map(Uuid::as_bytes))]);
        Ok(Query::owner(Mode::Latest).filter_map(statement, args, |row| row.id(1))?.into_iter().collect())
    }

    pub fn add_members(self, members: &BTreeSet<Uuid>) -> Result<()> {
        let statement = "INSERT INTO gundb.view_member SELECT $1, $2, unnest($3)";
        Query::owner(Mode::Latest).run(statement, || self.args(&[uuids(members.iter().map(Uuid::as_bytes))]))
    }

    pub fn clear_members(self) -> Result<()> {
        Query::owner(Mode::Latest).run("DELETE FROM gundb.view_member WHERE view = $1 AND key = $2", || self.args(&[]))
    }

    pub fn add_failure(self, shown: &str, reason: &str) -> Result<()> {
        let statement = "INSERT INTO gundb.view_failure VALUES ($1, $2, $3, $4, now())";
        Query::owner(Mode::Latest).run(statement, || self.args(&[arg::text(shown), arg::text(reason)]))
    }

    pub fn clear_failure(self) -> Result<()> {
        Query::owner(Mode::Latest).run("DELETE FROM gundb.view_failure WHERE view = $1 AND key = $2", || self.args(&[]))
    }
}
