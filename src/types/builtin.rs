//! PostgreSQL's own functions for bigint and uuid under names of this library, for hlc, lane and chain.
//!
//! `LANGUAGE internal` would need no code. But PostgreSQL finds such an alias by comparing its name with those of all
//! built-in functions, whenever a statement starts. For a short query that takes longer than the query.

use pgrx::pg_sys::{Datum, FunctionCallInfo, Pg_finfo_record};

/// Exports each function with the prefix `gundb_`. There is no guard, since none of them raises an error.
macro_rules! export {
    ($($name:ident)*) => {$(
        const _: () = {
            unsafe extern "C-unwind" {
                fn $name(fcinfo: FunctionCallInfo) -> Datum;
            }
            #[unsafe(export_name = concat!("gundb_", stringify!($name)))]
            unsafe extern "C-unwind" fn forward(fcinfo: FunctionCallInfo) -> Datum {
                // SAFETY: the SQL declaration has types that are stored like those of the built-in function.
                unsafe { $name(fcinfo) }
            }
            #[unsafe(export_name = concat!("pg_finfo_gundb_", stringify!($name)))]
            extern "C" fn version() -> &'static Pg_finfo_record {
                &Pg_finfo_record { api_version: 1 }
            }
        };
    )*};
}

export!(int8eq int8ne int8lt int8le int8gt int8ge btint8cmp btint8sortsupport hashint8 int8smaller int8larger);
export!(uuid_eq uuid_ne uuid_lt uuid_le uuid_gt uuid_ge uuid_cmp uuid_hash);
