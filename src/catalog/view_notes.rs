//! Data beside the state of a view's key: the members that `count(DISTINCT)` has counted, and the reason why the row
//! cannot be computed.
//!
//! Must hold: both are read and written under the lock of the key's state, and as of now.

use crate::catalog::argument::uuids;
use crate::error::Result;
use crate::pg::datum::varlena;
use crate::pg::spi::{self, Arg, Mode, arg, as_owner};
use pgrx::pg_sys;
use std::collections::BTreeSet;
use uuid::Uuid;

/// An encoded key of the view with a number.
#[derive(Clone, Copy)]
pub struct ViewKey<'a>(pub i32, pub &'a [u8]);

impl ViewKey<'_> {
    /// Runs a statement whose first arguments are the view and the key. Returns the members that it selects.
    fn run<const N: usize>(self, statement: &str, others: impl FnOnce() -> [Arg; N]) -> Result<BTreeSet<Uuid>> {
        let run = |spi: &spi::Spi| {
            let own = [arg::of(pg_sys::INT4OID, Some(self.0.into())), arg::of(pg_sys::BYTEAOID, Some(varlena(self.1)))];
            let rows = spi.run(statement, &Vec::from_iter(own.into_iter().chain(others())), Mode::Latest, 0)?;
            let selected = statement.starts_with("SELECT").then(|| rows.iter().filter_map(|row| row.uuid(1)));
            Ok(selected.into_iter().flatten().map(Uuid::from_bytes).collect())
        };
        as_owner(|| spi::connect(run))
    }

    /// Returns those of some members that the key has. Each is looked up by itself, whatever the statistics say.
    pub fn members_among(self, members: &BTreeSet<Uuid>) -> Result<BTreeSet<Uuid>> {
        let statement =
            "SELECT (SELECT m.member FROM gundb.view_member m WHERE (m.view, m.key, m.member) = ($1, $2, wanted))
                           FROM unnest($3) wanted";
        self.run(statement, || [uuids(members.iter().map(Uuid::as_bytes))])
    }

    pub fn add_members(self, members: &BTreeSet<Uuid>) -> Result<()> {
        let statement = "INSERT INTO gundb.view_member SELECT $1, $2, unnest($3)";
        self.run(statement, || [uuids(members.iter().map(Uuid::as_bytes))]).map(drop)
    }

    pub fn clear_members(self) -> Result<()> {
        self.run("DELETE FROM gundb.view_member WHERE view = $1 AND key = $2", || []).map(drop)
    }

    pub fn add_failure(self, shown: &str, reason: &str) -> Result<()> {
        let statement = "INSERT INTO gundb.view_failure VALUES ($1, $2, $3, $4, now())";
        self.run(statement, || [arg::text(shown), arg::text(reason)]).map(drop)
    }

    pub fn clear_failure(self) -> Result<()> {
        self.run("DELETE FROM gundb.view_failure WHERE view = $1 AND key = $2", || []).map(drop)
    }
}
