//! The settings on which the text of a value depends, fixed while gundb prints or reads it.
//!
//! Unsafe: variables behind settings.

use crate::pg::guc::GucGuard;
use pgrx::pg_sys;

unsafe extern "C-unwind" {
    static mut bytea_output: core::ffi::c_int;
    static mut xmloption: core::ffi::c_int;
}

/// Settings on which the text of values depends, set as pg_dump sets them while the value lives.
pub struct Settings {
    date_style: core::ffi::c_int,
    interval_style: core::ffi::c_int,
    float_digits: core::ffi::c_int,
    bytea: core::ffi::c_int,
    timezone: *mut pg_sys::pg_tz,
    array_nulls: bool,
    quotes_all: bool,
    xml: core::ffi::c_int,
}

thread_local! {
    // SAFETY: PostgreSQL keeps a time zone for the life of the backend.
    static UTC: *mut pg_sys::pg_tz = unsafe { pg_sys::pg_tzset(c"UTC".as_ptr()) };
}

impl Settings {
    pub fn pin() -> Settings {
        // SAFETY: variables of this backend. To change the settings themselves would take longer than to print a row.
        unsafe {
            let pinned = Settings {
                date_style: pg_sys::DateStyle,
                interval_style: pg_sys::IntervalStyle,
                float_digits: pg_sys::extra_float_digits,
                bytea: bytea_output,
                timezone: pg_sys::session_timezone,
                array_nulls: pg_sys::Array_nulls,
                quotes_all: pg_sys::quote_all_identifiers,
                xml: xmloption,
            };
            pg_sys::DateStyle = pg_sys::USE_ISO_DATES as i32;
            pg_sys::IntervalStyle = pg_sys::INTSTYLE_POSTGRES as i32;
            pg_sys::extra_float_digits = 1;
            // BYTEA_OUTPUT_HEX
            bytea_output = 1;
            pg_sys::session_timezone = UTC.with(|zone| *zone);
            pg_sys::Array_nulls = true;
            pg_sys::quote_all_identifiers = false;
            xmloption = pg_sys::XmlOptionType::XMLOPTION_CONTENT as _;
            pinned
        }
    }
}

impl Drop for Settings {
    fn drop(&mut self) {
        // SAFETY: gives back what was saved.
        unsafe {
            pg_sys::DateStyle = self.date_style;
            pg_sys::IntervalStyle = self.interval_style;
            pg_sys::extra_float_digits = self.float_digits;
            bytea_output = self.bytea;
            pg_sys::session_timezone = self.timezone;
            pg_sys::Array_nulls = self.array_nulls;
            pg_sys::quote_all_identifiers = self.quotes_all;
            xmloption = self.xml;
        }
    }
}

/// Fixes the form of `money` as `$1,234.50` while the value lives. That is slow, so it is no part of [`Settings`].
pub fn money() -> GucGuard {
    GucGuard::new(c"lc_monetary", c"C")
}

/// Like [`money`], for reading a text. Events before 0.4.0 may have another form, for which the session's setting is
/// the best guess.
pub fn money_for(text: &str) -> Option<GucGuard> {
    let is_fixed_form = |amount: &str| {
        let fraction = amount.trim_start_matches(|it: char| it.is_ascii_digit() || it == ',').strip_prefix('.');
        fraction.is_some_and(|fraction| fraction.bytes().take_while(u8::is_ascii_digit).count() == 2)
    };
    text.split('$').skip(1).any(is_fixed_form).then(money)
}
