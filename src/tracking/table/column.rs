//! A column of a tracked table, and what gundb must know of its type.
//!
//! Unsafe: catalog caches.

use crate::pg::relation::attribute;
use crate::tracking::table::text_settings;
use gundb_core::Json;
use pgrx::pg_sys::{self, Oid};
use std::ffi::CStr;

pub struct Column {
    /// Position in the table, counted from 0.
    pub place: usize,
    pub name: String,
    /// Name in events.
    pub property: String,
    /// Name in definitions. It differs from `property` only in a series, at a site other than the first.
    pub declared: String,
    /// True if each site has its own counter in it.
    pub is_series: bool,
    /// Position of the first column with which constraints tie this one, or its own.
    pub group: usize,
    /// True if events have the amounts that were added, not the values.
    pub is_sum: bool,
    pub is_not_null: bool,
    pub has_default: bool,
    /// The type and its modifier.
    pub kind: Oid,
    pub modifier: i32,
    pub by_value: bool,
    pub length: i16,
    pub form: Form,
    /// Output function of the type.
    pub output: Oid,
    /// Decimal places of an integer, or of a numeric that has a fixed number of them.
    pub scale: Option<usize>,
    /// Maximum characters of a text; None for other types.
    pub characters_max: Option<usize>,
    /// The type and its modifier, seen through domains.
    pub base: (Oid, i32),
    /// Name of `base`.
    pub type_name: String,
    /// Other types that sites have for the column at present.
    pub other_types: Vec<String>,
    /// The value of rows whose events do not speak of the column; None if no site has declared one.
    pub first: Option<Json>,
    /// True if the rows have yet to follow a new first value, or the end of an exclusion.
    pub is_stale: bool,
    /// True if each site would make up another value for a row whose events do not speak of the column.
    pub needs_event: bool,
    pub is_time: bool,
    pub is_crdt: bool,
    /// True if the type is `money`, or is made of it.
    pub has_money: bool,
}

impl Column {
    /// Describes a column by itself.
    pub fn of(attribute: &pg_sys::FormData_pg_attribute, name: String, property: String) -> Column {
        let (kind, place) = (attribute.atttypid, attribute.attnum as usize - 1);
        let (mut output, mut modifier, mut category) = (Oid::INVALID, attribute.atttypmod, 0);
        // Sites compare the names of types.
        let _pinned = text_settings::Settings::pin();
        // SAFETY: catalog cache lookups; the name is a NUL-terminated copy.
        let (base, type_name) = unsafe {
            pg_sys::getTypeOutputInfo(kind, &mut output, &mut false);
            pg_sys::get_type_category_preferred(kind, &mut category, &mut false);
            let base = pg_sys::getBaseTypeAndTypmod(kind, &mut modifier);
            let flags = (pg_sys::FORMAT_TYPE_TYPEMOD_GIVEN | pg_sys::FORMAT_TYPE_FORCE_QUALIFY) as u16;
            (base, CStr::from_ptr(pg_sys::format_type_extended(base, modifier, flags)).to_string_lossy().into_owned())
        };
        // Modifiers count four bytes of header. That of numeric has the scale in its low eleven bits, with a sign.
        let limit = usize::try_from(modifier - 4).ok();
        let scale = match base {
            pg_sys::INT2OID | pg_sys::INT4OID | pg_sys::INT8OID => Some(0),
            pg_sys::NUMERICOID => limit.map(|bits| if bits & 0x400 == 0 { bits & 0x3ff } else { 0 }),
            _ => None,
        };
        Column {
            place,
            name,
            declared: property.clone(),
            is_series: false,
            property,
            group: place,
            is_sum: false,
            is_not_null: attribute.attnotnull,
            has_default: attribute.atthasdef || attribute.attidentity != 0,
            kind,
            modifier: attribute.atttypmod,
            by_value: attribute.attbyval,
            length: attribute.attlen,
            form: Form::of(base),
            output,
            scale,
            characters_max: (category as u8 == pg_sys::TYPCATEGORY_STRING).then(|| limit.unwrap_or(usize::MAX)),
            base: (base, modifier),
            is_time: [pg_sys::TIMESTAMPOID, pg_sys::TIMESTAMPTZOID].contains(&base),
            has_money: has_money(base),
            is_crdt: is_crdt(&type_name),
            type_name,
            other_types: Vec::new(),
            first: None,
            is_stale: false,
            needs_event: false,
        }
    }

    /// Returns the greatest value of an integer type; None for other types.
    pub fn integer_max(&self) -> Option<i64> {
        matches!(self.form, Form::Smallint | Form::Integer | Form::Bigint).then(|| i64::MAX >> (64 - 8 * self.length))
    }

    /// Returns whether a value keeps its text when it is cast to the type of another column.
    pub fn prints_like(&self, other: &Column) -> bool {
        let is_text = |column: &Column| [pg_sys::TEXTOID, pg_sys::VARCHAROID].contains(&column.base.0);
        self.base == other.base
            || self.scale.is_some() && self.scale == other.scale
            || is_text(other) && (is_text(self) || self.scale.is_some() || self.base.0 == pg_sys::UUIDOID)
    }

    /// Returns whether every value stays what it is when it is cast to the type of another column.
    pub fn fits_into(&self, other: &Column) -> bool {
        let is_long_enough = |max: usize| max >= self.characters_max.unwrap_or(usize::MAX);
        // A negative scale rounds to tens or hundreds.
        let rounds = other.base != self.base && other.base.0 == pg_sys::NUMERICOID && (other.base.1 - 4) & 0x400 != 0;
        self.prints_like(other) && !rounds && other.characters_max.is_none_or(is_long_enough)
    }
}

fn has_money(kind: Oid) -> bool {
    // SAFETY: catalog cache lookups. No type contains itself, so the recursion ends.
    unsafe {
        let kind = pg_sys::getBaseType(kind);
        let parts = match pg_sys::get_typtype(kind) as u8 {
            pg_sys::TYPTYPE_COMPOSITE => {
                let row = pg_sys::lookup_rowtype_tupdesc_copy(kind, -1);
                (0..(*row).natts as usize).map(|place| (*attribute(row, place)).atttypid).collect()
            }
            pg_sys::TYPTYPE_RANGE => vec![pg_sys::get_range_subtype(kind)],
            pg_sys::TYPTYPE_MULTIRANGE => vec![pg_sys::get_multirange_range(kind)],
            _ => vec![pg_sys::get_element_type(kind)],
        };
        kind == pg_sys::MONEYOID || parts.into_iter().any(|part| part != Oid::INVALID && has_money(part))
    }
}

/// The way in which a type's values become text.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Form {
    Text,
    Boolean,
    Smallint,
    Integer,
    Bigint,
    /// A number that the output function prints.
    Number,
    Json,
    Jsonb,
    /// Any other type: the text that the output function prints.
    Printed,
}

impl Form {
    fn of(base: Oid) -> Form {
        match base {
            pg_sys::TEXTOID | pg_sys::VARCHAROID | pg_sys::BPCHAROID => Form::Text,
            pg_sys::BOOLOID => Form::Boolean,
            pg_sys::INT2OID => Form::Smallint,
            pg_sys::INT4OID => Form::Integer,
            pg_sys::INT8OID => Form::Bigint,
            pg_sys::NUMERICOID | pg_sys::FLOAT4OID | pg_sys::FLOAT8OID => Form::Number,
            pg_sys::JSONOID => Form::Json,
            pg_sys::JSONBOID => Form::Jsonb,
            _ => Form::Printed,
        }
    }
}

/// Returns true if the values of a type merge.
pub fn is_crdt(type_name: &str) -> bool {
    type_name
        .strip_prefix("gundb.")
        .is_some_and(|name| name.trim_matches('"').parse::<gundb_core::crdt::Kind>().is_ok())
}
