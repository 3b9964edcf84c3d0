//! The formats and the rules of trust, on sites in memory.

mod admission;
mod formats;
mod lost;
mod revocation;
mod site;
