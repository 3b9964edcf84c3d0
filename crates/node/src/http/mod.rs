//! The service for applications over HTTP, with JSON and server-sent events. `openapi.json` describes it.
//!
//! Invariants: a route only translates; grants, limits and errors are those of gRPC. A property or parameter that a
//! route does not know is an error. Documents of events pass as text, so no number loses a digit.
//!
//! | file | contents |
//! |---|---|
//! | `server` | starts the service, by TCP or by the socket |
//! | `socket` | the socket in the store's directory |
//! | `client` | the command line's end of that socket |
//! | `routes` | the method and path of each handler |
//! | `origins` | pages of other origins |
//! | `call` | an authenticated request with its parameters and body |
//! | `events`, `rows`, `consumers`, `definitions`, `site` | the handlers |
//! | `documents` | events as JSON |
//! | `response` | JSON, server-sent events and errors |

mod call;
pub(crate) mod client;
mod consumers;
mod definitions;
pub(crate) mod documents;
mod events;
mod origins;
mod response;
mod routes;
mod rows;
mod server;
mod site;
mod socket;

pub use server::{serve_socket, serve_tcp};
