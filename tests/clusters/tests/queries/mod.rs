//! Views in SQL.

mod generator;
mod oracle;
mod travel;
