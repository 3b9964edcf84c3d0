//! Views that a `SELECT` defines, in a subset of PostgreSQL's SQL.
//!
//! Invariants: the rows are those that PostgreSQL's query gives, and nothing depends on a setting. Anything outside the
//! subset is refused, with its position and a remedy. The text is never run by PostgreSQL. `docs/queries.md` describes
//! the subset, and `tests/clusters/tests/queries` compares it with PostgreSQL.
//!
//! | file | contents |
//! |---|---|
//! | `syntax` | text to a syntax tree; names, positions and errors |
//! | `scope` | `FROM`, and the columns that it offers |
//! | `select` | the other clauses |
//! | `aggregate` | aggregates as folds |
//! | `compile`, `function` | syntax of expressions to typed expressions |
//! | `types` | types, and the conversions between them |
//! | `expression` | expressions, and their evaluation |
//! | `operator` | operators on values that are not NULL |
//! | `value`, `numeric` | values; numbers with a display scale |
//! | `rows` | the rows of an event |

mod aggregate;
mod compile;
mod expression;
mod function;
mod numeric;
mod operator;
mod rows;
mod scope;
mod select;
mod syntax;
mod types;
mod value;

pub use rows::Query;
pub(super) use select::compile;
pub use syntax::QueryError;
