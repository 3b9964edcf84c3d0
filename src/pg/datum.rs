//! PostgreSQL's values as bytes: making them, and reading them.
//!
//! Unsafe: pointers in datums. The caller knows the type of each.

use core::ffi::c_char;
use gundb_core::{Hlc, Lane, Run};
use pgrx::pg_sys::{self, Datum, Oid};

/// Difference between the epochs of stamps (1970) and of PostgreSQL's timestamps (2000).
pub const MICROSECONDS_1970_TO_2000: i64 = 946_684_800_000_000;

/// Length of the long header of a varlena.
const HEADER_BYTES: usize = pg_sys::VARHDRSZ as usize;

/// Copies bytes into a fresh varlena.
pub fn varlena(bytes: &[u8]) -> Datum {
    // SAFETY: the allocation has room for the header and the bytes.
    unsafe { write_varlena(pg_sys::palloc(HEADER_BYTES + bytes.len()).cast(), bytes) }
}

/// # Safety
/// `pointer` is aligned for a header, and has room for it and the bytes.
unsafe fn write_varlena(pointer: *mut pg_sys::varlena, bytes: &[u8]) -> Datum {
    unsafe {
        pg_sys::SET_VARSIZE_4B!(pointer, (HEADER_BYTES + bytes.len()) as i32).get();
        core::ptr::copy_nonoverlapping(bytes.as_ptr(), pointer.cast::<u8>().add(HEADER_BYTES), bytes.len());
    }
    Datum::from(pointer)
}

/// Memory for one varlena after the other, which saves an allocation for each.
#[derive(Default)]
pub struct VarlenaBuffer(Vec<u32>);

impl VarlenaBuffer {
    /// Returns bytes as a varlena, which is valid until the next call.
    pub fn set(&mut self, bytes: &[u8]) -> Datum {
        self.0.resize((HEADER_BYTES + bytes.len()).div_ceil(size_of::<u32>()), 0);
        // SAFETY: the buffer is aligned for the header, and has room for it and the bytes.
        unsafe { write_varlena(self.0.as_mut_ptr().cast(), bytes) }
    }
}

/// Frees a value made by [`varlena`].
pub fn free(value: Datum) {
    // Unguarded binding: it is called once per event, and raises an error only for damaged memory.
    unsafe extern "C-unwind" {
        fn pfree(pointer: *mut core::ffi::c_void);
    }
    // SAFETY: the caller made it and is done with it.
    unsafe { pfree(value.cast_mut_ptr()) };
}

/// Copies bytes into a fresh by-reference value of fixed length.
pub fn fixed(bytes: &[u8]) -> Datum {
    // SAFETY: as above.
    unsafe {
        let pointer = pg_sys::palloc(bytes.len()).cast::<u8>();
        core::ptr::copy_nonoverlapping(bytes.as_ptr(), pointer, bytes.len());
        Datum::from(pointer)
    }
}

/// A fresh array of texts.
pub fn text_array(texts: &[String]) -> Datum {
    let mut elements = texts.iter().map(|text| varlena(text.as_bytes())).collect::<Vec<_>>();
    // SAFETY: as many elements as are counted, all of type text.
    unsafe {
        let array = pg_sys::construct_array(
            elements.as_mut_ptr(),
            elements.len() as i32,
            pg_sys::TEXTOID,
            -1,
            false,
            b'i' as c_char,
        );
        Datum::from(array)
    }
}

/// A fresh array of byte strings.
pub fn bytea_array(all: &[&[u8]]) -> Datum {
    let elements = all.iter().map(|bytes| Some(varlena(bytes))).collect::<Vec<_>>();
    array(&elements, pg_sys::BYTEAOID)
}

/// A fresh array of texts and NULLs.
pub fn nullable_text_array(texts: &[Option<String>]) -> Datum {
    let elements = texts.iter().map(|text| text.as_deref().map(|text| varlena(text.as_bytes()))).collect::<Vec<_>>();
    array(&elements, pg_sys::TEXTOID)
}

/// A fresh array of one dimension.
pub fn array(elements: &[Option<Datum>], element_type: Oid) -> Datum {
    let mut values = elements.iter().map(|element| element.unwrap_or(Datum::null())).collect::<Vec<_>>();
    let mut nulls = elements.iter().map(Option::is_none).collect::<Vec<_>>();
    let (mut dimensions, mut lower_bounds) = ([elements.len() as i32], [1]);
    let (mut length, mut by_value, mut align) = (0i16, false, 0);
    // SAFETY: as many values and NULLs as the one dimension says, all of the type.
    unsafe {
        pg_sys::get_typlenbyvalalign(element_type, &mut length, &mut by_value, &mut align);
        Datum::from(pg_sys::construct_md_array(
            values.as_mut_ptr(),
            nulls.as_mut_ptr(),
            1,
            dimensions.as_mut_ptr(),
            lower_bounds.as_mut_ptr(),
            element_type,
            length as i32,
            by_value,
            align,
        ))
    }
}

/// The bytes of a varlena datum, detoasted; valid as long as the current memory context.
///
/// # Safety
/// `datum` is a varlena.
pub unsafe fn bytes_of<'a>(datum: Datum) -> &'a [u8] {
    unsafe {
        let mut pointer = datum.cast_mut_ptr::<pg_sys::varlena>();
        // Values that are stored plainly, as almost all are, need no call.
        let plain =
            pg_sys::VARATT_IS_4B_U!(pointer) || pg_sys::VARATT_IS_1B!(pointer) && !pg_sys::VARATT_IS_1B_E!(pointer);
        if !plain {
            pointer = pg_sys::pg_detoast_datum_packed(pointer);
        }
        core::slice::from_raw_parts(
            pg_sys::VARDATA_ANY!(pointer).get().cast::<u8>(),
            pg_sys::VARSIZE_ANY_EXHDR!(pointer).get_usize(),
        )
    }
}

/// Copies a varlena into the memory context that was current before SPI was connected.
///
/// # Safety
/// `datum` is a varlena, and SPI is connected.
pub unsafe fn copy_out(datum: Datum) -> Datum {
    unsafe {
        let bytes = bytes_of(datum);
        write_varlena(pg_sys::SPI_palloc(HEADER_BYTES + bytes.len()).cast(), bytes)
    }
}

/// The text of a varlena datum.
///
/// # Safety
/// `datum` is a text of a database in UTF8 (others are refused at CREATE EXTENSION).
pub unsafe fn text_of<'a>(datum: Datum) -> &'a str {
    let bytes = unsafe { bytes_of(datum) };
    // A database with encoding UTF8 holds only valid text.
    core::str::from_utf8(bytes).unwrap_or("\u{fffd}")
}

/// The elements of a one-dimensional array.
///
/// # Safety
/// `datum` is an array of `element_type`.
pub unsafe fn array_elements(datum: Datum, element_type: Oid) -> Vec<Option<Datum>> {
    unsafe {
        let array = pg_sys::pg_detoast_datum(datum.cast_mut_ptr()).cast::<pg_sys::ArrayType>();
        let (mut length, mut by_value, mut align) = (0i16, false, 0);
        pg_sys::get_typlenbyvalalign(element_type, &mut length, &mut by_value, &mut align);
        let (mut elements, mut nulls, mut count) = (core::ptr::null_mut(), core::ptr::null_mut(), 0);
        pg_sys::deconstruct_array(
            array,
            element_type,
            length as i32,
            by_value,
            align,
            &mut elements,
            &mut nulls,
            &mut count,
        );
        (0..count as usize).map(|i| (!*nulls.add(i)).then(|| *elements.add(i))).collect()
    }
}

/// Lanes and stamps are stored as signed 64-bit numbers whose order is that of the unsigned ones.
pub fn to_stored(bits: u64) -> i64 {
    (bits ^ (1 << 63)) as i64
}

fn from_stored(stored: i64) -> u64 {
    stored as u64 ^ (1 << 63)
}

/// Converts a stored stamp. One that is out of range, which only a damaged page can hold, is read as the greatest.
pub fn stored_hlc(stored: i64) -> Hlc {
    Hlc::from_bits(from_stored(stored)).unwrap_or(Hlc::MAX)
}

/// Converts a stored lane. A damaged one is read as the greatest.
pub fn stored_lane(stored: i64) -> Lane {
    Lane::from_bits(from_stored(stored)).unwrap_or(Lane::new(Run::MAX, u16::MAX))
}

/// The 16 bytes behind a by-reference datum of a fixed-length type.
///
/// # Safety
/// `datum` points to at least 16 bytes.
pub unsafe fn uuid_bytes(datum: pg_sys::Datum) -> [u8; 16] {
    unsafe { *datum.cast_mut_ptr::<[u8; 16]>() }
}
