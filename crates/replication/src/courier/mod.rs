//! Exchange by bundles that are carried, for example on a stick or by mail.
//!
//! | module | contents |
//! |---|---|
//! | [`bundles`] | the events that a carried bundle requires, and its parts |
//! | [`envelope`] | sealed and signed parcels for a peer |
//! | `export` | bundles out of a store |
//! | `import` | bundles into a store |
//! | [`peer_hello`] | the last hello of a peer |

pub mod bundles;
pub mod envelope;
pub(crate) mod export;
pub(crate) mod import;
pub mod peer_hello;
