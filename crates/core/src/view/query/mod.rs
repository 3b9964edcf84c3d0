//! Views that a `SELECT` defines, in a subset of PostgreSQL's SQL.
//!
//! Invariants: the rows are those that PostgreSQL's query gives, and depend on no setting but those in the view's
//! [`Rules`]. A query that gundb 0.4 accepted has the same folds as there, so its stored states stay valid. Anything
//! outside the subset is refused, with its position and a remedy. The text is never run by PostgreSQL.
//! `docs/queries.md` describes the subset, and `tests/clusters/tests/queries` compares it with PostgreSQL.
//!
//! | file | contents |
//! |---|---|
//! | `syntax`, `clauses` | text to a syntax tree; names, positions and errors; the clauses that are refused |
//! | `from`, `scope` | `FROM`, `WITH` and `WHERE`; the columns that they offer |
//! | `select` | each form of `SELECT` as a key, aggregates and a last step |
//! | `aggregation`, `aggregate`, `order` | calls of aggregates as folds; what a row gives to a fold; `ORDER BY` |
//! | `compile`, `infix`, `function`, `literal` | syntax of expressions to typed expressions |
//! | `types` | types, and the conversions between them |
//! | `expression` | expressions, and their evaluation |
//! | `operator`, `library`, `pattern` | operators and functions on values |
//! | `value`, `numeric` | values; numbers with a display scale |
//! | `rules`, `nulls` | facts that are fixed with a definition: time zones, and the keys that can be NULL |
//! | `rows`, `last_step` | the rows of an event; the row of a key's aggregates |

mod aggregate;
mod aggregation;
mod clauses;
mod compile;
mod expression;
mod from;
mod function;
mod infix;
mod last_step;
mod library;
mod literal;
mod nulls;
mod numeric;
mod operator;
mod order;
mod pattern;
mod rows;
mod rules;
mod scope;
mod select;
mod syntax;
mod types;
mod value;

pub use from::source_name;
pub use rows::Query;
pub use rules::{Rules, Settings, ZoneFile};
pub(super) use select::compile;
pub use syntax::QueryError;
