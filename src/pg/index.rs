//! The indexes of a stream's table by which [`crate::pg::scan`] finds events.
//!
//! Must hold: an index returned here finds every event that a search asks for, in order. A user's index on the same
//! columns is not used if its collation, operator class, direction or predicate differs.
//!
//! Unsafe: PostgreSQL's relation cache.

use crate::pg::relation;
use crate::pg::scan::column;
use pgrx::pg_sys::{self, Oid};

/// An index of the table, open while it is examined.
struct Index<'a> {
    relation: pg_sys::Relation,
    form: &'a pg_sys::FormData_pg_index,
    /// The numbers of its key columns; 0 stands for an expression.
    columns: &'a [i16],
}

const BUT_UPDATES: &str = "(key IS NOT NULL), (type <> 'Updated'::text)";

/// The operator family of `text_pattern_ops`.
const BYTEWISE: Oid = Oid::from_u32(2095);

const SITE: i16 = column::SITE as i16 + 1;
const LANE: i16 = column::LANE as i16 + 1;
const SEQ: i16 = column::SEQ as i16 + 1;
const ID: i16 = column::ID as i16 + 1;
const KEY: i16 = column::KEY as i16 + 1;
const HLC: i16 = column::HLC as i16 + 1;

/// The index that begins with id.
///
/// # Safety
/// `relation` is the open table of a stream.
pub unsafe fn on_id(relation: pg_sys::Relation) -> Option<Oid> {
    let ours = |index: &Index| {
        index.form.indisunique && matches!(index.columns, [ID, _, 0] | [ID, 0]) && unsafe { predicate(index).is_null() }
    };
    unsafe { find(relation, ours) }
}

/// The index on (key, hlc), if the user has not dropped it.
///
/// # Safety
/// As for [`on_id`].
pub unsafe fn on_key(relation: pg_sys::Relation) -> Option<Oid> {
    unsafe { find(relation, |index| index.columns == [KEY, HLC] && has_all_keys(index)) }
}

/// The index on key `WHERE type <> 'Updated'`, which the history of a tracked table has. From 0.5.0 on it has hlc too.
///
/// # Safety
/// As for [`on_id`].
pub unsafe fn on_key_but_updates(relation: pg_sys::Relation) -> Option<Oid> {
    let fits = |index: &Index| {
        matches!(index.columns, [KEY] | [KEY, HLC]) && unsafe { text(relation, predicate(index)) } == BUT_UPDATES
    };
    unsafe { find(relation, fits) }
}

/// Returns the number of an index's key columns.
pub fn width(index: Oid) -> usize {
    // SAFETY: the index is open while it is read.
    unsafe {
        let index = pg_sys::index_open(index, pg_sys::AccessShareLock as i32);
        let width = (*(*index).rd_index).indnkeyatts as usize;
        pg_sys::index_close(index, pg_sys::AccessShareLock as i32);
        width
    }
}

/// Returns true if an index has its first column in the order of bytes.
pub fn is_bytewise(index: Oid) -> bool {
    // SAFETY: the index is open while it is read.
    unsafe {
        let index = pg_sys::index_open(index, pg_sys::AccessShareLock as i32);
        let family = *(*index).rd_opfamily;
        pg_sys::index_close(index, pg_sys::AccessShareLock as i32);
        family == BYTEWISE
    }
}

/// Returns those of these indexes that have exactly the columns, expression and predicate that gundb gives them.
///
/// # Safety
/// As for [`on_id`].
pub unsafe fn unaltered(relation: pg_sys::Relation, indexes: impl Iterator<Item = Oid>) -> Vec<Oid> {
    // SAFETY: the index is open while it is read.
    let is_unaltered = |oid: &Oid| unsafe {
        let index = pg_sys::index_open(*oid, pg_sys::AccessShareLock as i32);
        let form = &*(*index).rd_index;
        let expressions = text(relation, trees(index)[0]);
        let predicate = text(relation, trees(index)[1]);
        let is_known = matches!(
            (form.indkey.values.as_slice(form.indnatts as usize), expressions.as_str(), predicate.as_str()),
            ([SITE, LANE, SEQ] | [HLC], "", "")
                | ([ID, SITE, 0], "((lane)::bigint >> 16)", "")
                | ([ID, 0], "uuid_hash_extended(site, ((lane)::bigint >> 16))", "")
                | ([KEY, HLC], "", "(key IS NOT NULL)")
                | ([KEY] | [KEY, HLC], "", BUT_UPDATES)
        ) && form.indimmediate;
        pg_sys::index_close(index, pg_sys::AccessShareLock as i32);
        is_known
    };
    indexes.filter(is_unaltered).collect()
}

/// Returns the expressions and the predicate of an index. PostgreSQL evaluates their constant parts, so that happens as
/// its owner.
///
/// # Safety
/// The index is open.
pub unsafe fn trees(index: pg_sys::Relation) -> [*mut pg_sys::List; 2] {
    // SAFETY: the caller's promise.
    unsafe {
        let read = || [pg_sys::RelationGetIndexExpressions(index), pg_sys::RelationGetIndexPredicate(index)];
        super::spi::as_role_unpinned((*(*index).rd_rel).relowner, read)
    }
}

/// Returns expressions over a table as SQL, separated by commas.
unsafe fn text(relation: pg_sys::Relation, expressions: *mut pg_sys::List) -> String {
    // SAFETY: the relation is open; the text is NUL-terminated.
    unsafe {
        let context = pg_sys::deparse_context_for(c"e".as_ptr(), (*relation).rd_id);
        let text = pg_sys::deparse_expression(expressions.cast(), context, false, false);
        core::ffi::CStr::from_ptr(text).to_string_lossy().into_owned()
    }
}

/// The index on hlc, if the user has not dropped it.
///
/// # Safety
/// As for [`on_id`].
pub unsafe fn on_hlc(relation: pg_sys::Relation) -> Option<Oid> {
    unsafe { find(relation, |index| index.columns == [HLC] && predicate(index).is_null()) }
}

/// The predicate of a partial index: a list of conditions, or null.
unsafe fn predicate(index: &Index) -> *mut pg_sys::List {
    unsafe { trees(index.relation)[1] }
}

/// Returns whether an index has an entry for each event with a key: it has no predicate, or `key IS NOT NULL`.
unsafe fn has_all_keys(index: &Index) -> bool {
    unsafe {
        let conditions = predicate(index);
        if conditions.is_null() {
            return true;
        }
        let test = (*(*conditions).elements).ptr_value.cast::<pg_sys::NullTest>();
        if (*conditions).length != 1
            || (*test).xpr.type_ != pg_sys::NodeTag::T_NullTest
            || (*test).nulltesttype != pg_sys::NullTestType::IS_NOT_NULL
        {
            return false;
        }
        let column = (*test).arg.cast::<pg_sys::Var>();
        (*column).xpr.type_ == pg_sys::NodeTag::T_Var && (*column).varattno == KEY
    }
}

/// Returns whether an index sorts its columns in ascending order, by the collation and default operator class of the
/// table's columns. The keys of a scope may also be in the order of their bytes.
unsafe fn ascends(relation: pg_sys::Relation, index: &Index) -> bool {
    let ascends = |(at, number): (usize, &i16)| unsafe {
        let Some(column) = usize::try_from(*number).ok().and_then(|number| number.checked_sub(1)) else { return true };
        let column = &*relation::attribute((*relation).rd_att, column);
        let types = pg_sys::lookup_type_cache(column.atttypid, pg_sys::TYPECACHE_BTREE_OPFAMILY as i32);
        let (family, name) = (*(*index.relation).rd_opfamily.add(at), &(*(*relation).rd_rel).relname.data);
        (family == (*types).btree_opf || family == BYTEWISE && name.contains(&(b'/' as std::ffi::c_char)))
            && *(*index.relation).rd_indcollation.add(at) == column.attcollation
            && *(*index.relation).rd_indoption.add(at) & pg_sys::INDOPTION_DESC as i16 == 0
    };
    index.columns.iter().enumerate().all(ascends)
}

/// Returns the last valid B-tree index of a table that `fits`.
unsafe fn find(relation: pg_sys::Relation, fits: impl Fn(&Index) -> bool) -> Option<Oid> {
    let mut found = None;
    unsafe {
        let list = pg_sys::RelationGetIndexList(relation);
        let count = if list.is_null() { 0 } else { (*list).length };
        for i in 0..count {
            let oid = (*(*list).elements.add(i as usize)).oid_value;
            let opened = pg_sys::index_open(oid, pg_sys::AccessShareLock as i32);
            let form = &*(*opened).rd_index;
            let index =
                Index { relation: opened, form, columns: form.indkey.values.as_slice(form.indnkeyatts as usize) };
            let is_tree = (*(*opened).rd_rel).relam == pg_sys::BTREE_AM_OID;
            if form.indisvalid && is_tree && fits(&index) && ascends(relation, &index) {
                found = Some(oid);
            }
            pg_sys::index_close(opened, pg_sys::AccessShareLock as i32);
        }
        pg_sys::list_free(list);
    }
    found
}
