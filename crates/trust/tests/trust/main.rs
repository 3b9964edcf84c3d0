//! The formats and the rules of trust, on sites in memory. Cases are those of `docs/proof.md`.

mod admission;
mod formats;
mod lost;
mod revocation;
mod site;
