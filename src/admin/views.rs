//! SQL functions that define views by queries, and that share, withdraw and list views.

use crate::catalog::{self, Share, ViewRecord};
use crate::error::{Error, Result, state};
use crate::pg::boundary;
use crate::pg::call::ret;
use crate::pg::spi::{self, as_owner};
use crate::replication::keyring;
use crate::view::declare::{self, own_stream, own_view_alone};
use crate::view::table::{ViewTable, invalid_definition};
use crate::view::{query, shared};
use crate::{monitoring, sql_function};
use gundb_core::view::shared::{Content, SharedView, Verdict};
use pgrx::pg_sys::{Datum, Oid};

sql_function! {
    /// `define_view(name, query, version, strict, shared)`
    fn gundb_define_view(call) {
        let name = call.required(call.text(0), "name")?;
        let version = call.required(call.int4(2), "version")?;
        let strict = call.required(call.bool(3), "strict")?;
        let text = call.required(call.text(1), "query")?;
        // The statement's snapshot lacks a stream or view that the statement itself has created.
        let definition = spi::with_latest_snapshot(|| query::definition(text, strict))?;
        let relation = if call.required(call.bool(4), "shared")? {
            spi::with_latest_snapshot(|| {
                let new = SharedView::new(&catalog::identifier(name)?, version, definition).map_err(invalid_definition)?;
                let place = shared::place_of(&new, own_stream(&new.stream)?)?;
                // The caller must be allowed to create tables there.
                catalog::qualified_name_of(Some(&place.quoted()), name)?;
                define(&new, None)
            })?
        } else {
            refuse_without("gundb.create_view(text, text, json, text, text[], text, text[], boolean)")?;
            Some(Oid::from(declare::create(name, ViewTable::read(ViewRecord::of(definition))?)?.value() as u32))
        };
        relation.map_or(Ok(()), query::tell_of)?;
        Ok(relation.map_or_else(|| call.null(), Datum::from))
    }
}

sql_function! {
    /// `share_view(view, version)`
    fn gundb_share_view(call) {
        let version = call.required(call.int4(1), "version")?;
        spi::with_latest_snapshot(|| {
            let view = own_view_alone(call)?;
            if view.record.reducer.is_some() {
                let message = "cannot share a view with a reducer, because other sites cannot run its function";
                return Err(Error::new(state::WRONG_OBJECT, message).hint("Create the view at each site.").into());
            }
            let name = match catalog::shared_name(view.relation)? {
                Some(name) => name,
                None => catalog::qualified_name(view.relation)?.table,
            };
            let new = SharedView::new(&name, version, view.record.definition()).map_err(invalid_definition)?;
            define(&new, Some(view.relation))
        })?;
        Ok(call.void())
    }
}

sql_function! {
    /// `withdraw_view(name)`
    fn gundb_withdraw_view(call) {
        let given = call.required(call.text(0), "name")?;
        spi::with_latest_snapshot(|| {
            let name = catalog::identifier(given)?;
            let Some(current) = begin_change(&name)? else {
                return Err(Error::new(state::UNDEFINED_TABLE, format!("shared view \"{name}\" does not exist"))
                    .hint("SELECT * FROM gundb.shared_views() lists them. gundb.drop_view drops a view at this site.")
                    .into());
            };
            if current.content == Content::Withdrawn {
                return boundary::notice(format!("view \"{name}\" is already withdrawn, skipping"));
            }
            append(&current.withdrawal())?;
            shared::follow(&catalog::shared_views()?, &name).map(drop)
        })?;
        Ok(call.void())
    }
}

/// Appends a version of a shared view, and warns if the site that has invited this one will ignore it.
fn append(view: &SharedView) -> Result<()> {
    catalog::define_view(view)?;
    let Some(inviter) = keyring::read(gundb_trust::distrusting_inviter)? else { return Ok(()) };
    let message = format!(
        "site \"{}\" ignores this change of view \"{}\", because it has invited this site with accept = own",
        catalog::name_of_site(&inviter)?,
        view.name
    );
    boundary::warning_with_hint(message, "To give all sites the same rows, define a higher version there.")
}

fn refuse_without(function: &str) -> Result<()> {
    if catalog::may_call(function)? {
        return Ok(());
    }
    Err(Error::new(state::PRIVILEGE, "permission denied to define views")
        .hint("Get the right with SELECT gundb.grant_admin('role');")
        .into())
}

/// Locks the name of a shared view, and checks that the caller may change it. Returns its current version.
fn begin_change(name: &str) -> Result<Option<SharedView>> {
    refuse_without(catalog::DEFINE_EVENT)?;
    as_owner(catalog::lock_streams)?;
    shared::lock(name)?;
    let current = catalog::shared_views()?.current(name).cloned();
    if let Some(current) = current.as_ref().filter(|current| current.content != Content::Withdrawn)
        && shared::stream_table(&current.stream)?.is_some()
    {
        own_stream(&current.stream)?;
    }
    catalog::share(name)?.relation.map_or(Ok(()), declare::refuse_unless_owner)?;
    Ok(current)
}

/// Appends a version of a shared view if it is new, and carries it out here. `local` is a view that has it already.
/// Returns the view's table.
fn define(new: &SharedView, local: Option<Oid>) -> Result<Option<Oid>> {
    let name = &new.name;
    own_stream(&new.stream)?;
    begin_change(name)?;
    let share = catalog::share(name)?;
    match catalog::shared_views()?.judge(new) {
        Verdict::Conflict(why) => return Err(Error::new(state::DUPLICATE_OBJECT, why.message).hint(why.hint).into()),
        Verdict::Outdated(notice) => return boundary::notice(notice).map(|()| share.relation),
        Verdict::Current if share.relation.is_none() => {}
        Verdict::Current => boundary::notice(format!("view \"{name}\" already has this definition, skipping"))?,
        Verdict::New => append(new)?,
    }
    if local.is_some() && share.relation.is_some_and(|made| Some(made) != local) {
        let message = format!("another view is shared under the name \"{name}\"");
        return Err(Error::new(state::DUPLICATE_OBJECT, message).hint("Rename this one, or drop the other.").into());
    }
    catalog::put_share(name, &Share { relation: local.or(share.relation), ..share })?;
    shared::follow(&catalog::shared_views()?, name)
}

sql_function! {
    /// `shared_views()`
    fn gundb_shared_views(call) {
        monitoring::ensure_readable(&["definition", "definer", "view_share", "view_definition", "view_begin", "view_upcast"])?;
        let rows = call.rows();
        let push = |view: &SharedView, relation: Option<Oid>, (state, problem): (&str, Option<String>)| {
            rows.push(&[
                Some(ret::text(&view.name)),
                Some(Datum::from(view.version)),
                Some(ret::text(&view.stream)),
                relation.map(Datum::from),
                Some(ret::text(state)),
                problem.as_deref().map(ret::text),
            ]);
        };
        let [trusted, all] = catalog::trusted_and_all_views()?;
        for view in trusted.iter() {
            let share = catalog::share(&view.name)?;
            push(view, share.relation, state_of(view, &share)?);
        }
        for (view, problem) in trusted.ignored(&all) {
            push(&view, None, ("ignored", Some(problem)));
        }
        Ok(rows.done())
    }
}

/// Returns the state of a shared view at this site, and its problem.
fn state_of(view: &SharedView, share: &Share) -> Result<(&'static str, Option<String>)> {
    let local = share.relation.map(catalog::view_of_table).transpose()?.flatten();
    Ok(match (&view.content, local) {
        (Content::Withdrawn, None) => ("withdrawn", None),
        (Content::Unreadable(why), _) if shared::is_open(view, share)? => {
            ("behind", Some(shared::unreadable(view, why).message))
        }
        _ if shared::is_open(view, share)? => {
            ("behind", Some(share.problem.clone().unwrap_or_else(|| "the worker has not built it yet".to_owned())))
        }
        (Content::Defined(definition), Some(local)) if local.definition() == *definition => ("current", None),
        (_, Some(_)) => ("altered", Some("it was altered at this site, and not shared again".to_owned())),
        _ if shared::stream_table(&view.stream)?.is_none() => ("no stream", None),
        _ => ("declined", None),
    })
}
