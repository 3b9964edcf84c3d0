//! Rows that only one site may change: the one that the table's option names, or the one that gave out a key.
//!
//! Must hold: only a write that may pass is judged from memory. Arriving events do not come here.
//!
//! Unsafe: values of rows.

use crate::catalog::{self, Sequence};
use crate::error::{Error, Result, state};
use crate::log::run;
use crate::pg::guc::GucGuard;
use crate::pg::spi;
use crate::settings;
use crate::tracking::declare::options::definitions;
use crate::tracking::declare::schema::rules::Rules;
use crate::tracking::keys::ledger::Keys;
use crate::tracking::keys::own_keys::has_range;
use crate::tracking::table::column::Column;
use crate::tracking::table::declarations::own_sites;
use crate::tracking::table::row_text::{Content, Row, is_same};
use crate::tracking::table::{self, AtHome, Tracked};
use gundb_core::SiteId;
use gundb_core::tracked::options::{Home, TableOptions, listed};
use std::ffi::CStr;

pub const AWAY: &CStr = c"gundb.away";
/// Maximum references between a column and its sequence.
const REFERENCES_MAX: usize = 8;

/// Lets rows be changed whatever their home, for as long as the returned value lives.
pub fn away() -> GucGuard {
    GucGuard::new(AWAY, c"on")
}

/// Raises an error if a table cannot have the home of these options.
pub fn refuse_unfit(tracked: &Tracked, options: &TableOptions) -> Result<()> {
    let (message, hint) = match &options.home {
        None if !listed(&options.home_columns).is_empty() => {
            ("option \"home_columns\" needs a home".to_owned(), "Give the option home too.")
        }
        Some(Home::Key { by }) if source(tracked, options, by)?.is_none() => (
            format!("\"{by}\" cannot tell a row's home, since its values are no integers from a sequence"),
            "If it refers to a table without a foreign key, give the option references too.",
        ),
        Some(Home::Site(name)) if options.home != tracked.options().home && catalog::sites_named(name)?.is_empty() => (
            format!("no site is named \"{name}\", so it cannot be a home"),
            "SELECT * FROM gundb.site; lists the sites.",
        ),
        _ => return Ok(()),
    };
    Err(Error::new(state::INVALID_PARAMETER, message).hint(hint).into())
}

/// Returns the sequence whose keys a column has or refers to.
pub fn source(tracked: &Tracked, options: &TableOptions, property: &str) -> Result<Option<Sequence>> {
    let column = tracked.column(property).filter(|column| column.integer_max().is_some());
    let mut next = column.map(|column| (tracked.table, column.name.clone()));
    let mut declared = options.references.as_ref().and_then(|all| all.get(property));
    for _ in 0..REFERENCES_MAX {
        let Some((table, name)) = next else { break };
        if let Some(sequence) = catalog::sequences_of(table)?.into_iter().find(|one| one.column == name) {
            return Ok(Some(sequence));
        }
        next = match declared.take() {
            Some(parent) => catalog::keyed_neighbour(table, parent)?,
            None => catalog::referred_column(table, &name)?,
        };
    }
    Ok(None)
}

/// Raises an error if a change is up to another site.
///
/// # Safety
/// The rows are the table's.
pub unsafe fn refuse_stranger(tracked: &Tracked, old: Option<&Row>, new: Option<&Row>) -> Result<()> {
    let options = tracked.options();
    if !options.has_home() || settings::is_away() || matches!(*tracked.at_home.borrow(), AtHome::All) {
        return Ok(());
    }
    let by = if let Some(Home::Key { by }) = &options.home { tracked.column(by) } else { None };
    let is_guarded = |(number, column): &(usize, &Column)| {
        listed(&options.home_columns).is_empty()
            || listed(&options.home_columns).contains(&column.declared)
            || tracked.key.contains(number)
            || by.is_some_and(|by| by.place == column.place)
    };
    let mut guarded = tracked.columns.iter().enumerate().filter(is_guarded);
    // SAFETY: the caller's promise.
    if old.zip(new).is_some_and(|(old, new)| guarded.all(|(_, column)| unsafe { is_same(column, old, new) })) {
        return Ok(());
    }
    for row in old.into_iter().chain(new) {
        let home = match (&options.home, by.and_then(|by| Some((by, row.integer(by)?)))) {
            (Some(Home::Site(name)), _) => of_table(tracked, name)?,
            (_, Some((by, key))) if !is_known_key(tracked, key) => of_key(tracked, by, key)?,
            _ => None,
        };
        if let Some(home) = home {
            // SAFETY: the caller's promise.
            let key = unsafe { Content::of(tracked).key(row)? };
            let may_quote =
                catalog::has_privilege(tracked.table, "SELECT")? && !catalog::has_row_security(tracked.table)?;
            let which = if may_quote { format!("row {key}") } else { "a row".to_owned() };
            let label = catalog::quoted_table(tracked.table)?;
            return Err(Error::new(
                state::PRIVILEGE,
                format!("cannot change {which} of {label} here: its home is {home}"),
            )
            .hint("Make the change there. A migration of data can SET gundb.away = on.")
            .into());
        }
    }
    Ok(())
}

fn is_known_key(tracked: &Tracked, key: i64) -> bool {
    let AtHome::Keys(sequence, floor) = &*tracked.at_home.borrow() else { return false };
    let is_drawn_here = || sequence.stride.map_or(sequence.bounds.contains(key), |stride| stride.has(key));
    key <= 0 || Some(key) <= *floor || is_drawn_here() && sequence.is_unchanged()
}

/// Returns the name of a table's home, unless it is this site.
fn of_table(tracked: &Tracked, name: &str) -> Result<Option<String>> {
    let home = as_owner(|| heir(tracked, name, None))?;
    if home.is_none() {
        tracked.at_home.replace(AtHome::All);
    }
    Ok(home)
}

/// Returns the name of a key's home, unless it is this site or there is none.
fn of_key(tracked: &Tracked, by: &Column, key: i64) -> Result<Option<String>> {
    as_owner(|| {
        let Some(sequence) = source(tracked, tracked.options(), &by.declared)?.filter(|_| key > 0) else {
            return Ok(None);
        };
        let parent = table::find(sequence.table)?.filter(|parent| has_range(parent, &sequence));
        let Keys { sequence, ledger, schema, .. } = Keys::of(sequence)?;
        let (schema, number) = match parent {
            Some(parent) => {
                (parent.declarations.schema.clone(), u32::try_from(key / parent.options().range_size()).ok())
            }
            None => (schema, ledger.interleaving().and_then(|keys| keys.number_of(key))),
        };
        let giver = match schema.zip(number) {
            Some((schema, number)) => definitions::numbers(&schema)?.holder(number),
            None => None,
        };
        let Some(giver) = giver.or(ledger.owner_of(key)) else { return Ok(None) };
        let site = run::site()?;
        if giver != site {
            return heir(tracked, &catalog::name_of_site(&giver)?, Some(giver));
        }
        if ledger.interleaving().is_none_or(|keys| sequence.stride.is_some() || sequence.bounds.first > keys.last) {
            let floor =
                ledger.interleaving().map(|keys| keys.floor).filter(|floor| ledger.owner_of(*floor) == Some(site));
            tracked.at_home.replace(AtHome::Keys(sequence.into(), floor));
        }
        Ok(None)
    })
}

/// Returns the name of the site that has the rows of a site, unless it is this one. A site inherits those of one with
/// its name. Those of a retired site go to the one that begins tables.
fn heir(tracked: &Tracked, name: &str, site: Option<SiteId>) -> Result<Option<String>> {
    let (own, mut named) = (run::site()?, catalog::sites_named(name)?);
    named.extend(site);
    // A copy with a new identity goes on as it is until it gets a peer.
    if named.contains(&own) || !catalog::has_peered()? && own_sites()?.iter().any(|former| named.contains(former)) {
        return Ok(None);
    }
    let retired = definitions::retired_sites()?;
    let is_gone = !named.is_empty() && named.iter().all(|site| retired.contains(site));
    let rules = tracked.declarations.schema.as_deref().filter(|_| is_gone).map(Rules::read).transpose()?;
    match rules.and_then(|rules| rules.beginner()) {
        Some(beginner) if beginner != own && retired.contains(&beginner) => {
            Ok(Some(format!("{name}, which is retired, until one site calls gundb.track_schema with begins => true")))
        }
        Some(beginner) => (beginner != own).then(|| catalog::name_of_site(&beginner)).transpose(),
        None => Ok(Some(name.to_owned())),
    }
}

fn as_owner<T>(f: impl FnOnce() -> Result<T>) -> Result<T> {
    spi::as_owner(|| spi::with_latest_snapshot(f))
}
