//! The words on tracked tables that differ where a schema travels.

use crate::catalog::{Following, SchemaNote, SchemaProgress};
use crate::error::Result;
use crate::pg::boundary;
use crate::settings;
use crate::state::step;

/// Warns the author of a schema of a call that is not recorded, although followers may need it.
pub fn warn_of_local(effect: &str) -> Result<()> {
    let is_meant = step::running().is_some() || settings::share_ddl() == Some(false);
    if is_meant || SchemaProgress::read()?.is_none() || Following::read()?.is_some() {
        return Ok(());
    }
    let hint = "To reach the sites that follow this one, such a call must be part of a script for gundb.migrate().";
    boundary::warning_with_hint(format!("{effect} only at this site"), hint)
}

/// Returns the advice for a missing migration, which a follower must not run by hand.
pub fn advice_or(by_hand: &str) -> Result<&str> {
    let by_step = "A step must bring that; see the check migrations. If none is outstanding, make one at the author.";
    Ok(if Following::read()?.is_some() { by_step } else { by_hand })
}
