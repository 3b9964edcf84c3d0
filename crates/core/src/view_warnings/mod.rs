//! Warnings about events that a view passes over, and about definitions that are probably misspelt.
//!
//! Invariant: nothing here changes a row.
//!
//! | file | contents |
//! |---|---|
//! | `left_out` | the warning about events that are missing from a view |
//! | `misspelling` | events that lack the key, or whose types and properties nearly match the definition |
//! | `ignored` | notes of such events, for health |
//! | `type_schemas` | warnings about paths that no schema lists |
//! | `undefined_types` | notices about types that a closed stream does not accept |

pub mod ignored;
mod left_out;
mod misspelling;
mod type_schemas;
mod undefined_types;

pub use left_out::not_updated;
pub use misspelling::Misspellings;
pub use type_schemas::TypeSchemas;
pub use undefined_types::undefined_types;
