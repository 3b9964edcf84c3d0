//! The tests of the rules and formats. They are one program, so that they are compiled and linked once.

mod apply;
mod bundle;
mod bundle_hostile;
mod canonical_text;
mod causal_sort;
mod chain;
mod clock_laws;
mod compare;
mod crdt_laws;
mod decimals;
mod duties;
mod epochs;
mod folds;
mod golden;
mod identity;
mod page;
mod queries;
mod read_copies;
mod reductions;
mod schema;
mod strategies;
mod tracked;
mod view;
mod world;
