//! `publish_schema`: the dump from which a site without tables starts.

use crate::catalog::{self, SchemaNote, quote_literal};
use crate::error::{Error, Result, state};
use crate::migration::author::{lock_as_author, require_all_steps};
use crate::migration::entries::Body;
use crate::migration::plan::starting_at;
use crate::migration::role::Role;
use crate::migration::{account, lists, script, status};
use crate::pg::boundary;
use crate::pg::call::ret;
use crate::sql_function;
use crate::tracking::declare::options::declare::for_each_table;
use gundb_core::migration::{Kind, TableChange, hash};
use gundb_core::tracked::options::TableOptions;
use serde_json::json;
use std::collections::BTreeMap;

sql_function! {
    /// `publish_schema(dump, step)`
    fn gundb_publish_schema(call) {
        let plan = lock_as_author("publish a dump")?;
        require_all_steps(&plan)?;
        if u32::try_from(call.required(call.int4(1), "step")?) != Ok(plan.position().number) {
            return Err(Error::new(state::SERIALIZATION, "a step was made since the dump began").hint("Dump again.").into());
        }
        let parts = vec![script::parse(call.required(call.text(0), "dump")?)?.0];
        let lists = catalog::migration_lists()?;
        let objects = account::for_dump(status::has_followers(plan.role.own)?)?;
        let afterwards = [local_options(&plan.role)?, account::local_drops()?].concat();
        let body = Body { lists, afterwards, detached: detached_tables()?, ..Body::new(parts, objects)? };
        warn_of_local_rows()?;
        warn_of_hidden_ranges()?;
        let new = (plan.position(), hash(&catalog::to_json(&body)?));
        if plan.steps(plan.role.own).dump(u32::MAX).is_some_and(|last| (last.position(), last.head.body) == new) {
            return Ok(ret::bool(false));
        }
        let tables = catalog::shapes()?.into_keys().map(|name| (name, TableChange::default())).collect();
        starting_at(plan.entries.append(Kind::Dump, plan.position(), tables, &body)?).write()?;
        lists::start_anew().map(|()| ret::bool(true))
    }
}

fn detached_tables() -> Result<BTreeMap<String, (String, Vec<String>)>> {
    let (tables, mut all) = (catalog::shaped_tables()?, BTreeMap::new());
    for (_, stream) in catalog::tracked_tables()? {
        for detached in catalog::detached_tables(Some(&stream))? {
            let table = tables.iter().find(|table| table.oid == detached.table);
            all.extend(table.map(|table| (table.name.clone(), (stream.clone(), detached.key))));
        }
    }
    Ok(all)
}

/// Names the tables with rows that a new site does not get, except the sessions and queues of frameworks.
fn warn_of_local_rows() -> Result<()> {
    let mut names = Vec::new();
    for table in catalog::shaped_tables()? {
        let is_local = !catalog::is_tracked(table.oid)?
            && catalog::schema_table(table.oid)?.is_some_and(|it| it.why_local.is_none());
        if is_local && catalog::may_own(table.oid)? && !catalog::is_empty(table.oid)? {
            names.push(table.name);
        }
    }
    let message =
        format!("these tables are not tracked, so a new site gets them without their rows: {}", names.join(", "));
    if names.is_empty() {
        Ok(())
    } else {
        boundary::warning_with_hint(message, "Track those that the application needs.")
    }
}

/// A hidden range is a condition in SQL that gundb evaluates itself, so no site takes one from another.
fn warn_of_hidden_ranges() -> Result<()> {
    for (table, stream) in catalog::tracked_tables()? {
        if !catalog::hidden_ranges(&stream)?.is_empty() {
            let label = catalog::table_label(table)?;
            boundary::warning_with_hint(
                format!(
                    "the rows that table {label} hides here will be pending at a new site, or in its default partition"
                ),
                "To hide them there too, create their partition and drop it again, with gundb.share_ddl off.",
            )?;
        }
    }
    Ok(())
}

/// Returns the calls that give a site the options `history` and `check`, which no definition carries.
fn local_options(role: &Role) -> Result<Vec<String>> {
    let call = |schema: &str, options: serde_json::Value, more: &str| {
        let [schema, options] = [schema, &options.to_string()].map(quote_literal);
        format!("SELECT FROM gundb.track_schema({schema}, begins => false, {more}options => {options})")
    };
    let mut calls = Vec::new();
    for (schema, _) in role.shared_schemas()? {
        let history = for_each_table(schema, &TableOptions::default(), true)?.history;
        calls.extend(history.map(|history| call(schema, json!({ "*": { "history": history } }), "")));
    }
    for (table, _) in catalog::tracked_tables()? {
        let checks = catalog::rule_queries(table, true)?;
        if !checks.is_empty() {
            let place = catalog::qualified_name(table)?;
            let only = format!("strict => true, tables => ARRAY[{}], ", quote_literal(&place.table));
            calls.push(call(&place.schema, json!({ place.table: { "check": checks } }), &only));
        }
    }
    Ok(calls)
}
