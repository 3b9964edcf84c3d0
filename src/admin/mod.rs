//! Administration: streams, and hooks for PostgreSQL statements that affect gundb.
//!
//! | file | contents |
//! |---|---|
//! | `streams` | declaring, dropping and detaching streams; event types; the site's name |
//! | `views` | defining, sharing and withdrawing views |
//! | `restamp` | recovery from a wrong clock |
//! | `object_access` | refuses statements that would drop streams as a side effect |
//! | `process_utility` | refuses or follows up other statements that affect gundb |

pub mod object_access;
pub mod process_utility;
mod restamp;
mod streams;
mod views;
