//! The partitions in which this transaction has noted rows. Notes name them by number.
//!
//! Must hold: a partition gets a new number when it is attached, so notes from before a DETACH never lead into it.

use crate::error::{Error, Result, state};
use pgrx::pg_sys::{CommandId, HeapTupleData, Oid};
use std::collections::{BTreeSet, HashMap};
use std::rc::Rc;

/// Position of a version of a row in its table.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Tid {
    /// Number of the partition within this transaction; 0 in a table without partitions.
    pub partition: u16,
    pub block: u32,
    pub offset: u16,
}

/// The copy of a noted version whose partition has left the table.
#[derive(Clone, Copy)]
pub struct Saved {
    /// The version with the root's columns, in the transaction's memory.
    pub tuple: HeapTupleData,
    /// The place in another partition to which its row has moved.
    pub moved_to: Option<Tid>,
}

pub type SavedVersions = Rc<HashMap<Tid, Saved>>;

#[derive(Default)]
pub struct Partitions {
    /// The partitions from number 1 on. Those that were attached have the first command after that.
    tables: Vec<(Oid, Option<CommandId>)>,
    saved: Vec<(u16, SavedVersions)>,
    /// Versions whose rows a command has moved out, while the trigger of their new partition has yet to fire.
    moving: Vec<(Oid, CommandId, Tid)>,
    /// The roots and the hashes of the keys whose deletes have become events.
    pub deleted: BTreeSet<(u32, u64)>,
}

/// The lengths of the lists at the start of a subtransaction.
pub struct Savepoint([usize; 3]);

impl Partitions {
    pub const NONE: Partitions =
        Partitions { tables: Vec::new(), saved: Vec::new(), moving: Vec::new(), deleted: BTreeSet::new() };

    /// Returns the number of a partition.
    pub fn number(&mut self, table: Oid) -> Result<u16> {
        match self.tables.iter().rposition(|(other, _)| *other == table) {
            Some(at) if self.saved(at as u16 + 1).is_none() => Ok(at as u16 + 1),
            _ => self.add(table),
        }
    }

    /// Gives a partition a new number.
    pub fn add(&mut self, table: Oid) -> Result<u16> {
        let message = || format!("a transaction can use at most {} partitions of tracked tables", u16::MAX);
        let number = u16::try_from(self.tables.len() + 1).map_err(|_| Error::new(state::TOO_LARGE, message()))?;
        self.tables.push((table, None));
        Ok(number)
    }

    pub fn table(&self, number: u16) -> Oid {
        self.tables[usize::from(number) - 1].0
    }

    /// Returns the command before which the rows of an attached partition are in events, or noted as attached.
    pub fn joined_before(&self, number: u16) -> Option<CommandId> {
        self.tables[usize::from(number) - 1].1
    }

    pub fn set_joined_before(&mut self, number: u16, command: CommandId) {
        self.tables[usize::from(number) - 1].1 = Some(command);
    }

    pub fn save(&mut self, number: u16, versions: SavedVersions) {
        self.saved.push((number, versions));
    }

    /// Returns the noted versions of a partition, if it has left.
    pub fn saved(&self, number: u16) -> Option<SavedVersions> {
        self.saved.iter().find(|(other, _)| *other == number).map(|(_, versions)| Rc::clone(versions))
    }

    pub fn begin_move(&mut self, root: Oid, command: CommandId, from: Tid) {
        // A BEFORE INSERT trigger may have dropped the command's previous row.
        self.end_move(root, command);
        self.moving.push((root, command, from));
    }

    /// Returns the version from which a row that a command has inserted comes, if the row has moved.
    pub fn end_move(&mut self, root: Oid, command: CommandId) -> Option<Tid> {
        let at = self.moving.iter().rposition(|(table, by, _)| (*table, *by) == (root, command))?;
        Some(self.moving.remove(at).2)
    }

    pub fn savepoint(&self) -> Savepoint {
        Savepoint([self.tables.len(), self.saved.len(), self.moving.len()])
    }

    pub fn roll_back_to(&mut self, Savepoint([tables, saved, moving]): Savepoint) {
        self.tables.truncate(tables);
        self.saved.truncate(saved);
        self.moving.truncate(moving);
    }
}
