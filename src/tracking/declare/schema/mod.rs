//! All tables of a schema, tracked by one call at each site.
//!
//! Must hold: only one site begins the tables of a schema, so a migration at sites that are cut off begins none apart.
//! [`gundb_core::tracked::schema`] decides.
//!
//! | file | contents |
//! |---|---|
//! | `call` | the SQL function |
//! | `arrival` | histories that the worker is about to store |
//! | `rules` | the site that begins tables, and the tables that stay local |
//! | `scope_plan`, `scope_forecast` | the scopes that a call gives, and the tables that it refuses for lack of them |
//! | `scope_census` | the numbers of scopes, of invalid ones, and of rows that no peer gets |
//! | `request` | the options for one table |
//! | `outcome` | the attempt to track one table, and its result |
//! | `parents` | the order of the attempts, by foreign keys |
//! | `lock_budget` | the number of tables that fit into a transaction |
//! | `waiting` | tables that the worker tracks later |
//! | `surprises` | warnings of columns that behave otherwise at several sites |
//! | `forecast` | the further warnings of a dry run |
//! | `drift` | checks of health that compare the tables and columns of sites |

mod arrival;
mod call;
pub mod drift;
mod forecast;
mod lock_budget;
mod outcome;
mod parents;
mod request;
pub mod rules;
mod scope_census;
mod scope_forecast;
mod scope_plan;
pub mod surprises;
pub mod waiting;
