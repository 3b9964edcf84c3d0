//! Data of events in its new form, for readers.

use crate::error::Result;
use crate::pg::call::ret;
use crate::pg::jsonb::Binary;
use crate::pg::{datum, jsonb_builder};
use gundb_core::upcast::Upcasts;
use pgrx::PgMemoryContexts;
use pgrx::pg_sys::Datum;

/// Returns an event's data in its new form, as one allocation, or None if no upcast applies.
///
/// # Safety
/// `kind` is a text and `data` a jsonb.
pub unsafe fn new_form(upcasts: &Upcasts, kind: Datum, data: Datum) -> Result<Option<Datum>> {
    if upcasts.is_empty() {
        return Ok(None);
    }
    // Frees detoasted values and the parser's memory at once, since a page may have any number of events.
    let mut memory = PgMemoryContexts::new("gundb upcast");
    // SAFETY: the caller's promise; the result is in Rust's memory.
    let bytes = unsafe {
        memory.switch_to(|_| -> Result<Option<Vec<u8>>> {
            let kind = datum::text_of(kind);
            let new = upcasts.has_type(kind).then(|| upcasts.apply(kind, &Binary(datum::bytes_of(data))));
            let Some(text) = new.flatten().map(|new| new.to_string()) else { return Ok(None) };
            let mut bytes = Vec::new();
            if jsonb_builder::build(&text, &mut bytes).is_none() {
                bytes = datum::bytes_of(ret::jsonb(&text)?).to_vec();
            }
            Ok(Some(bytes))
        })?
    };
    Ok(bytes.map(|bytes| datum::varlena(&bytes)))
}
