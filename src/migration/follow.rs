//! `follow_schema`.

use crate::catalog::{self, Following, HasFollowed, SchemaNote, SchemaProgress, StepFailure};
use crate::error::{Error, Result, state};
use crate::migration::plan::{Duty, Plan, starting_at};
use crate::migration::role::{self, Role};
use crate::replication::keyring;
use crate::sql_function;
use crate::state::transaction;
use gundb_core::migration::duty::changes_tables;
use serde::Deserialize;

#[derive(Deserialize, Default)]
#[serde(deny_unknown_fields)]
struct Options {
    /// The last step that the site has, by the caller's word.
    after: Option<u32>,
}

sql_function! {
    /// `follow_schema(site, owner, until, options)`
    fn gundb_follow_schema(call) {
        if !catalog::current_role()?.is_superuser {
            return Err(Error::new(state::PRIVILEGE, "must be superuser to follow a schema").into());
        }
        let until = call.int4(2).map(u32::try_from).transpose();
        let until = until.map_err(|_| Error::new(state::INVALID_PARAMETER, "argument \"until\" must not be negative"))?;
        let options = call.arg(3).map(|options| parse(&catalog::jsonb_text(options)?)).transpose()?.unwrap_or_default();
        role::lock()?;
        let was_following = Following::read()?.is_some();
        match call.text(0) {
            Some(name) => following(name, call.required(call.text(1), "owner")?, until)?.write()?,
            None => Following::delete()?,
        }
        StepFailure::delete()?;
        match options.after {
            Some(number) => start_after(number)?,
            None if call.text(0).is_some() => start(was_following)?,
            None => {}
        }
        transaction::with(|t| t.peers_changed = true);
        Ok(call.void())
    }
}

fn parse(options: &str) -> Result<Options> {
    let invalid = |why| Error::new(state::INVALID_PARAMETER, "invalid options").because(why).into();
    serde_json::from_str(options).map_err(invalid)
}

fn following(name: &str, owner: &str, until: Option<u32>) -> Result<Following> {
    if let Err(why) = catalog::confined_role(owner)? {
        let hint = "The author can do all that this role may. Name an ordinary role that owns the tables.";
        return Err(Error::new(state::INVALID_PARAMETER, format!("cannot run steps, because {why}")).hint(hint).into());
    }
    if let Some(table) = catalog::tracked_table_not_of(owner)? {
        let hint = format!("Name its owner, or run ALTER TABLE {table} OWNER TO {};", catalog::quote_identifier(owner));
        let message = format!("role \"{owner}\" does not own tracked table {table}");
        return Err(Error::new(state::INVALID_PARAMETER, message).hint(hint).into());
    }
    let is_peer = catalog::find_peer(name)?.is_some();
    let author = keyring::read(|keys| gundb_trust::keeper(keys, name, is_peer))?.site;
    let role = Role::read()?;
    if author.is_some_and(|author| author == role.own || role.has_succeeded(author)) {
        return Err(Error::new(
            state::WRONG_STATE,
            format!("cannot follow \"{name}\" at the author of the schema, or at that site itself"),
        )
        .hint(
            "The author is the site that begins tables. gundb.track_schema(begins => true) at another site moves that.",
        )
        .into());
    }
    catalog::grant_admin(owner)?;
    HasFollowed(true).write()?;
    Ok(Following { name: name.to_owned(), author: author.map(|site| site.0), owner: owner.to_owned(), until })
}

fn start_after(number: u32) -> Result<()> {
    let plan = Plan::read()?;
    let position = plan.steps(plan.role.author().unwrap_or(plan.role.own)).position(number);
    let unknown = || Error::new(state::UNDEFINED_OBJECT, format!("step {number} has not arrived"));
    starting_at(position.ok_or_else(unknown)?).write()
}

/// Finds the first position if that is possible yet. The worker does it otherwise.
fn start(was_following: bool) -> Result<()> {
    let plan = Plan::begin()?;
    if plan.progress.is_none()
        && let Duty::Stop(why) = plan.duty()?
    {
        let hint = r#"Make the tables alike, or name the last step that they have: options => '{"after": 41}'."#;
        return Err(Error::new(state::WRONG_STATE, "this site cannot follow the schema")
            .because(why)
            .hint(hint)
            .into());
    }
    // A site that follows again may have run migrations by itself meanwhile.
    let Some((author, before)) = plan.role.followed().zip(plan.progress.clone()).filter(|_| !was_following) else {
        return Ok(());
    };
    let steps = plan.steps(author);
    let shapes = catalog::shapes()?;
    match steps.fit(&shapes) {
        Ok(position) if changes_tables(&steps, before.position.number, position.number) => {
            SchemaProgress { position, ..before }.write()
        }
        _ => Ok(()),
    }
}

/// Returns true if this site may have functions that another has made, by a dump or a step.
pub fn has_followed() -> Result<bool> {
    Ok(catalog::find_extension()?.is_some() && HasFollowed::read()?.is_some())
}
