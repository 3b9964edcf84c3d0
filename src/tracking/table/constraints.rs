//! The constraints of a table other than its key, and the columns that each of them names.
//!
//! Unsafe: the relation cache, expression trees.

use crate::pg::index::trees;
use crate::pg::relation::{attribute, cells, find_key};
use pgrx::pg_sys::{self, Oid};
use std::collections::BTreeSet;
use std::ffi::CStr;
use uuid::Uuid;

/// Positions of columns in a table, counted from 0.
pub type Places = BTreeSet<usize>;

pub struct Constraint {
    pub name: String,
    pub kind: Kind,
    /// The columns that it names. A generated column comes with those that it is computed from.
    pub places: Places,
}

pub enum Kind {
    Check,
    ForeignKey,
    Unique(UniqueIndex),
}

/// The index of a unique or exclusion constraint, or a unique index by itself.
pub struct UniqueIndex {
    pub oid: Oid,
    /// The columns of its key, without those that only its predicate names.
    pub key: Places,
    /// The integer columns by whose values it is ordered: their positions in the index, and in the table.
    pub integers: Vec<(usize, usize)>,
    pub is_exclusion: bool,
    pub nulls_clash: bool,
    /// Number of the columns and expressions in its key.
    pub width: usize,
    /// [`gundb_core::tracked::UniqueConstraint::form`].
    pub form: String,
}

/// Returns the constraints of a table.
///
/// # Safety
/// `relation` is open.
pub unsafe fn of(relation: pg_sys::Relation) -> Vec<Constraint> {
    // SAFETY: the caller's promise. Lists of the cache are copied before a lookup can invalidate them.
    unsafe {
        let text = |name: *const core::ffi::c_char| CStr::from_ptr(name).to_string_lossy().into_owned();
        let mut found = Vec::new();
        for at in 0..(*(*relation).rd_att).constr.as_ref().map_or(0, |all| usize::from(all.num_check)) {
            let check = *(*(*(*relation).rd_att).constr).check.add(at);
            #[cfg(feature = "pg18")]
            if !check.ccenforced {
                continue;
            }
            let (name, expression) = (text(check.ccname), pg_sys::stringToNode(check.ccbin));
            found.push(Constraint { name, kind: Kind::Check, places: named_by(relation, expression.cast()) });
        }
        let keys = cells(pg_sys::RelationGetFKeyList(relation)).iter();
        for key in keys.map(|cell| *cell.ptr_value.cast::<pg_sys::ForeignKeyCacheInfo>()).collect::<Vec<_>>() {
            let places = with_sources(relation, &key.conkey[..key.nkeys as usize]);
            found.push(Constraint {
                name: text(pg_sys::get_constraint_name(key.conoid)),
                kind: Kind::ForeignKey,
                places,
            });
        }
        let table_key = find_key(relation);
        for oid in cells(pg_sys::RelationGetIndexList(relation)).iter().map(|cell| cell.oid_value) {
            let index = pg_sys::index_open(oid, pg_sys::AccessShareLock as i32);
            let form = &*(*index).rd_index;
            if (form.indisunique || form.indisexclusion) && Some(oid) != table_key && form.indisvalid {
                let mut key = with_sources(relation, form.indkey.values.as_slice(form.indnkeyatts as usize));
                let [expressions, predicate] = trees(index);
                key.append(&mut named_by(relation, expressions.cast()));
                let places = &key | &named_by(relation, predicate.cast());
                let (is_exclusion, nulls_clash) = (form.indisexclusion, form.indnullsnotdistinct);
                let kind = Kind::Unique(UniqueIndex {
                    oid,
                    key,
                    integers: integers(index),
                    is_exclusion,
                    nulls_clash,
                    width: form.indnkeyatts as usize,
                    form: digest_of_form(index),
                });
                found.push(Constraint { name: text((*(*index).rd_rel).relname.data.as_ptr()), kind, places });
            }
            pg_sys::index_close(index, pg_sys::AccessShareLock as i32);
        }
        found
    }
}

/// Returns the columns that refer to other rows by a foreign key.
pub fn references(constraints: &[Constraint]) -> Places {
    let keys = constraints.iter().filter(|constraint| matches!(constraint.kind, Kind::ForeignKey));
    keys.flat_map(|key| key.places.iter().copied()).collect()
}

/// Returns [`UniqueIndex::form`]. Of expressions it takes what renames, restores and PostgreSQL's versions leave alone:
/// built-in functions and operators, tests, and constants.
unsafe fn digest_of_form(index: pg_sys::Relation) -> String {
    let is_lasting = |field: &&str| match field.split_once(' ') {
        Some(("funcid" | "opno", oid)) => oid.parse().is_ok_and(|oid: u32| oid < pg_sys::FirstGenbkiObjectId),
        Some(("boolop" | "nulltesttype" | "booltesttype" | "constvalue", _)) => true,
        _ => false,
    };
    // SAFETY: an open index; the texts are NUL-terminated.
    let (form, trees) = unsafe {
        let trees = trees(index);
        (&*(*index).rd_index, trees.map(|tree| CStr::from_ptr(pg_sys::nodeToString(tree.cast())).to_string_lossy()))
    };
    let kinds = [form.indisexclusion.then_some("exclusion"), form.indnullsnotdistinct.then_some("nulls")];
    let fields = trees.iter().flat_map(|tree| tree.split([':', '}'])).map(str::trim).filter(is_lasting);
    let text: String = kinds.into_iter().flatten().chain(fields).collect();
    if text.is_empty() { text } else { format!("{:08x}", Uuid::new_v5(&Uuid::nil(), text.as_bytes()).as_fields().0) }
}

/// Returns [`UniqueIndex::integers`].
unsafe fn integers(index: pg_sys::Relation) -> Vec<(usize, usize)> {
    // SAFETY: an open index, which has an operator family for each column of its key.
    unsafe {
        let form = &*(*index).rd_index;
        let is_integer = |at: usize| form.indisunique && *(*index).rd_opfamily.add(at) == pg_sys::INTEGER_BTREE_FAM_OID;
        let numbers = form.indkey.values.as_slice(form.indnkeyatts as usize).iter().enumerate();
        let plain = numbers.filter(|(at, number)| **number > 0 && is_integer(*at));
        plain.map(|(at, number)| (at, *number as usize - 1)).collect()
    }
}

/// Returns the columns that an expression names; all, if it names the whole row.
unsafe fn named_by(relation: pg_sys::Relation, expression: *mut pg_sys::Node) -> Places {
    // SAFETY: an expression over the open table alone.
    unsafe {
        let mut numbers = core::ptr::null_mut();
        pg_sys::pull_varattnos(expression, 1, &mut numbers);
        let has = |number: i16| {
            pg_sys::bms_is_member(i32::from(number) - pg_sys::FirstLowInvalidHeapAttributeNumber, numbers)
        };
        let named = (1..=(*(*relation).rd_att).natts as i16).filter(|number| has(*number) || has(0));
        with_sources(relation, &named.collect::<Vec<_>>())
    }
}

/// Returns the positions of columns, and of those that they are generated from.
unsafe fn with_sources(relation: pg_sys::Relation, numbers: &[i16]) -> Places {
    let mut places = Places::new();
    for &number in numbers.iter().filter(|number| **number > 0) {
        places.insert(number as usize - 1);
        // SAFETY: a column of the open table. No column is generated from a generated one, so the recursion ends.
        unsafe {
            if (*attribute((*relation).rd_att, number as usize - 1)).attgenerated != 0 {
                places.append(&mut named_by(relation, pg_sys::build_column_default(relation, number.into())));
            }
        }
    }
    places
}
