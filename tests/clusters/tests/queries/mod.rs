//! Views in SQL.

mod forms;
mod generator;
mod oracle;
mod sites;
mod templates;
mod travel;
