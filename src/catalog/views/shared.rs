//! Shared views: their definitions, and what this site has done about each.

use crate::catalog;
use crate::catalog::Feature;
use crate::catalog::query::Query;
use crate::catalog::streams::definitions::define;
use crate::error::Result;
use crate::pg::spi::{Mode, Row, arg};
use gundb_core::definitions::VIEW_DEFINED;
use gundb_core::view::shared::{SharedView, SharedViews};
use pgrx::pg_sys::{self, Oid};

/// A row of `gundb.view_share`.
#[derive(Default, Clone, PartialEq, Eq)]
pub struct Share {
    /// The view's table at this site.
    pub relation: Option<Oid>,
    /// Data of the last definition that this site has carried out.
    pub settled: Option<String>,
    /// Reason why the current definition could not be carried out.
    pub problem: Option<String>,
}

/// Returns the views that this site and trusted sites have shared, as of now. There are none before the update of the
/// extension to a version that has `gundb.view_share`.
pub fn shared_views() -> Result<SharedViews> {
    if !Feature::SharedViews.is_installed() {
        return Ok(SharedViews::default());
    }
    let events = catalog::trusted_definitions(None, &[VIEW_DEFINED])?;
    Ok(SharedViews::of(events.iter().map(|event| (event.key.as_str(), event.data.as_str()))))
}

/// Returns [`shared_views`], and the views that any site has shared, trusted or not. Both are of one moment.
pub fn trusted_and_all_views() -> Result<[SharedViews; 2]> {
    let events = catalog::stored_definitions(None, &[VIEW_DEFINED], Mode::Read)?;
    Ok([false, true].map(|of_anybody| {
        let events = events.iter().filter(|event| of_anybody || event.is_trusted);
        SharedViews::of(events.map(|event| (event.key.as_str(), event.data.as_str())))
    }))
}

/// Appends a version of a shared view, or its withdrawal.
pub fn define_view(view: &SharedView) -> Result<()> {
    define(VIEW_DEFINED, &view.stream, "$3::jsonb", &[arg::text(&view.data)])
}

/// Returns what this site has done about a shared view, as of now.
pub fn share(name: &str) -> Result<Share> {
    let statement = "SELECT relation::oid, settled, problem FROM gundb.view_share WHERE name = $1";
    let share = |row: Row| Some(Share { relation: row.oid(1), settled: row.text(2), problem: row.text(3) });
    Query::owner(Mode::Read).as_of_now().first(statement, &[arg::text(name)], share).map(Option::unwrap_or_default)
}

/// Records what this site has done about a shared view.
pub fn put_share(name: &str, share: &Share) -> Result<()> {
    let args = [
        arg::text(name),
        arg::of(pg_sys::OIDOID, share.relation.map(Into::into)),
        arg::text_or_null(share.settled.as_deref()),
        arg::text_or_null(share.problem.as_deref()),
    ];
    let statement = "INSERT INTO gundb.view_share (name, relation, settled, problem) VALUES ($1, $2, $3, $4)
                     ON CONFLICT (name) DO UPDATE
                        SET relation = excluded.relation, settled = excluded.settled, problem = excluded.problem";
    Query::owner(Mode::Write).run(statement, &args)
}

/// Records that a view's table is no longer that of a shared view.
pub(in crate::catalog) fn unshare(relation: Oid) -> Result<()> {
    let statement = "UPDATE gundb.view_share SET relation = NULL WHERE relation = $1";
    Query::owner(Mode::Latest).needs(Feature::SharedViews).run(statement, &[arg::oid(relation)])
}

/// Returns the name under which a view is shared, if it is.
pub fn shared_name(relation: Oid) -> Result<Option<String>> {
    let statement = "SELECT name FROM gundb.view_share WHERE relation = $1";
    Query::owner(Mode::Latest).value(statement, &[arg::oid(relation)], Row::text)
}

/// Returns whether a view's table has anything that would be lost with it: privileges, other than `columns` columns,
/// comments, options, statistics objects, or a place in a publication.
pub fn has_additions(relation: Oid, columns: usize) -> Result<bool> {
    let statement = "
        SELECT coalesce(c.relacl <> pg_catalog.acldefault('r', c.relowner), false)
            OR coalesce(NOT c.reloptions <@ '{fillfactor=80}', false)
            OR (SELECT pg_catalog.count(*) <> $2 OR pg_catalog.count(a.attacl) > 0 FROM pg_catalog.pg_attribute a
                 WHERE a.attrelid = c.oid AND a.attnum > 0 AND NOT a.attisdropped)
            OR EXISTS (SELECT FROM pg_catalog.pg_description d
                        WHERE (d.classoid, d.objoid) = (c.tableoid, c.oid)
                          AND (d.objsubid > 0 OR d.description NOT LIKE '%gundb%'))
            OR EXISTS (SELECT FROM pg_catalog.pg_statistic_ext s WHERE s.stxrelid = c.oid)
            OR EXISTS (SELECT FROM pg_catalog.pg_publication_rel p WHERE p.prrelid = c.oid)
          FROM pg_catalog.pg_class c WHERE c.oid = $1";
    let args = [arg::oid(relation), arg::int8(columns as i64)];
    Query::caller(Mode::Latest).is_true(statement, &args)
}

/// Revokes what default privileges have granted on a new table, and gives the table to an owner.
pub fn reserve_for(relation: Oid, owner: Oid) -> Result<()> {
    let statements = "
        SELECT pg_catalog.format('REVOKE ALL ON %s FROM %s', c.oid::regclass,
                                 CASE a.grantee WHEN 0 THEN 'PUBLIC' ELSE a.grantee::regrole::text END), 1
          FROM pg_catalog.pg_class c, pg_catalog.aclexplode(c.relacl) a WHERE c.oid = $1 AND a.grantee <> c.relowner
         UNION
        SELECT pg_catalog.format('ALTER TABLE %s OWNER TO %s', c.oid::regclass, $2::regrole), 2
          FROM pg_catalog.pg_class c WHERE c.oid = $1 AND c.relowner <> $2
         ORDER BY 2";
    let statements =
        Query::owner(Mode::Latest).rows(statements, &[arg::oid(relation), arg::oid(owner)], |row| row.text(1))?;
    Query::owner(Mode::Write).run_all_once(statements)
}

/// Returns whether a view follows a definition that another site has written.
pub fn is_defined_elsewhere(relation: Oid) -> Result<bool> {
    let statement = "
        SELECT FROM gundb.view_share s WHERE s.relation = $1
           AND NOT EXISTS (SELECT FROM gundb.definition d JOIN gundb.own_run r USING (site)
                            WHERE d.type = $2 AND d.data = s.settled::jsonb)";
    let args = [arg::oid(relation), arg::text(VIEW_DEFINED)];
    Query::owner(Mode::Read).exists(statement, &args)
}

/// Returns the relation that the parts of a name stand for in the caller's search path.
pub fn relation_named(parts: &[String]) -> Result<Option<Oid>> {
    let (schema, name) = match parts {
        [name] => (None, name),
        [schema, name] => (Some(schema.as_str()), name),
        _ => return Ok(None),
    };
    let statement = "
        SELECT c.oid FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid OPERATOR(pg_catalog.=) c.relnamespace
         WHERE c.relname OPERATOR(pg_catalog.=) $2
           AND coalesce(n.nspname OPERATOR(pg_catalog.=) $1, pg_catalog.pg_table_is_visible(c.oid))";
    let args = [arg::text_or_null(schema), arg::text(name)];
    Query::caller_with_own_path(Mode::Read).value(statement, &args, Row::oid)
}

/// Returns whether the database sorts texts, and whether it changes their case, otherwise than views do.
pub fn collation_differs() -> Result<[bool; 2]> {
    let differences = |row: Row| Some([row.bool(1)?, row.bool(2)?]);
    Ok(Query::caller(Mode::Read)
        .first("SELECT 'a'::text < 'B', upper('äßi') <> 'ÄßI'", &[], differences)?
        .unwrap_or_default())
}
