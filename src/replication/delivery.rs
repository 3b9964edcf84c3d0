//! This database's part in the [account of delivery](gundb_site::delivery).
//!
//! Must hold: the peers' clocks are read before this site's events, or a peer would seem to have more than the site.

use crate::catalog::{self, LinkFilters};
use crate::error::Result;
use crate::log::run;
use crate::pg::attempt::if_possible;
use crate::pg::call::ret;
use crate::pg::{spi, wal};
use crate::replication::keyring;
use crate::replication::status::{Held, first_stamp_from};
use crate::{monitoring, sql_function};
use gundb_core::health::Problem;
use gundb_core::report::Link;
use gundb_core::{Clock, Dot};
use gundb_site::delivery::{self, Account, Peers, courier};

/// Returns the links with the clocks of their peers. Raises an error while one of their tables is locked.
pub fn peers() -> Result<Peers> {
    let own = catalog::own_sites()?;
    // A standby cannot read the state of peers.
    if !catalog::Feature::Contacts.is_installed() || wal::is_in_recovery() {
        return Ok(Peers { own, links: Vec::new(), is_database: true });
    }
    monitoring::ensure_readable(catalog::PEERS.tables)?;
    let (links, progress) = (catalog::link_filters()?, spi::as_owner(catalog::held_by_peers)?);
    let with_clock = |link: LinkFilters| {
        let clocks = progress.iter().filter(|peer| link.site.is_some() && peer.site == link.site);
        LinkFilters { holds: clocks.map(|peer| peer.holds.clone()).reduce(|a, b| Clock::join(&a, &b)), ..link }
    };
    Ok(Peers { own, links: links.into_iter().map(with_clock).collect(), is_database: true })
}

fn account() -> Result<Account> {
    let peers = peers()?;
    if peers.links.is_empty() || !catalog::Feature::Retention.is_installed() {
        return Ok(Account::default());
    }
    keyring::read(|keys| Account::read(keys.log()?, keys, peers))
}

/// Returns the problems for the health check `tables`.
pub fn problems() -> Result<Vec<Problem>> {
    let Some(account) = if_possible(|| account().map(Some))? else {
        return Ok(vec![Problem::locked("A lock hides whether all changes of tables reach the hub.")]);
    };
    let table_of = |stream: &str| catalog::table_tracked_by(stream).ok()?.map(catalog::quoted_table)?.ok();
    Ok(account.problems(
        |stream| table_of(stream).unwrap_or_else(|| stream.to_owned()),
        |site| catalog::name_of_site(&site).unwrap_or_else(|_| site.to_string()),
    ))
}

/// Returns the reason why no exchange is complete, if changes of this site are stranded.
pub fn obstacle() -> Result<Option<String>> {
    if_possible(|| Ok(account()?.obstacle()))
}

/// Counts a round of a courier that has worked.
pub fn count_courier_sync(peer: &str) -> Result<()> {
    if_possible(|| {
        let is_peer = |link: &LinkFilters| link.peer == peer && link.role.is_none();
        let Some(link) = peers()?.links.into_iter().find(is_peer) else { return Ok(()) };
        let note = keyring::read(|keys| courier::count_sync(keys.log()?, &link, run::now_ms()))?;
        note.map_or(Ok(()), |(name, note)| catalog::set_trust_note(&name, Some(&note)))
    })
}

/// Returns the problems of couriers for the health check `peers`.
pub fn courier_problems(reported: &[Link]) -> Result<Vec<Problem>> {
    if !reported.iter().any(|link| link.is_courier) {
        return Ok(Vec::new());
    }
    if_possible(|| {
        let peers = peers()?;
        keyring::read(|keys| courier::problems(keys.log()?, &peers, reported))
    })
}

sql_function! {
    /// `unsent_events()`
    fn gundb_unsent_events(call) {
        let rows = call.rows();
        let is_readable = !wal::is_in_recovery() && monitoring::why_unreadable(&["own_run"])?.is_none()
            && monitoring::why_unreadable(catalog::PEERS.tables)?.is_none();
        if !is_readable {
            return Ok(rows.done());
        }
        let peers = peers()?;
        let held = spi::as_owner(Held::read)?;
        let name_of = |stream| held.tables.get(&stream).map(|table| table.name.clone());
        let first_from = |dot: &Dot| held.tables.get(&dot.stream).map_or(Ok(None), |table| first_stamp_from(table, dot));
        let Some(unsent) = delivery::unsent(&held.clock, &peers, name_of, first_from)? else { return Ok(rows.done()) };
        for table in held.tables.values().filter(|table| held.locked.iter().all(|(name, _)| *name != table.name)) {
            let found = unsent.iter().find(|unsent| unsent.stream == table.name);
            rows.push(&[
                Some(ret::text(&table.name)),
                Some(ret::int8(found.map_or(0, |unsent| unsent.events.cast_signed()))),
                found.map(|unsent| ret::hlc(unsent.oldest)),
                Some(ret::bool(peers.is_sent_to_nobody(&table.name))),
            ]);
        }
        Ok(rows.done())
    }
}
