//! The definition in which a relay says what it cannot pass on. The hub and the sites behind the relay repeat it.
//!
//! Invariant: the definition has no numbers, so a relay writes it only when a stream's trouble begins or ends.

use std::collections::{BTreeMap, BTreeSet};

use gundb_core::SiteId;
use gundb_core::definitions::{DefinitionType, RELAY_BLOCKED};
use gundb_core::log::{Log, NewEvent};
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::Account;
use super::shared::Kind;
use crate::Backend;
use crate::definitions::read_all;

const KEY: &str = DefinitionType::RelayBlocked.key_prefix();
/// Time between two reviews at a relay, and while its notice stands.
const REVIEW_MS: u64 = 60_000;
const REVIEW_IN_TROUBLE_MS: u64 = 3_000;

/// The data of the definition. Without streams, it ends the site's earlier ones.
#[derive(Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
struct Blocked {
    streams: BTreeMap<String, Trouble>,
}

/// A relay's trouble with one stream.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Trouble {
    /// The sites whose changes are stranded at the relay.
    pub authors: BTreeSet<Uuid>,
    /// True if that is only because the next site takes nothing but the relay's own events.
    pub is_own_only: bool,
    /// True if the relay passes the scope on, but no longer gets it.
    pub is_stale: bool,
}

/// The last word of a relay on one stream.
#[derive(Debug, Clone)]
pub(super) struct Notice {
    pub relay: SiteId,
    pub stream: String,
    pub trouble: Trouble,
}

fn last_words<L: Log>(log: &L) -> Result<BTreeMap<SiteId, Blocked>, L::Error> {
    Ok(read_all(log, KEY, RELAY_BLOCKED)?.into_iter().collect())
}

/// Returns the notices of all relays. Any site may give one, since a hub that takes only a relay's own events does not
/// trust its definitions.
pub(super) fn read<L: Log>(log: &L) -> Result<Vec<Notice>, L::Error> {
    let notices = |(relay, blocked): (SiteId, Blocked)| {
        blocked.streams.into_iter().map(move |(stream, trouble)| Notice { relay, stream, trouble })
    };
    Ok(last_words(log)?.into_iter().flat_map(notices).collect())
}

/// Tells other sites what this one cannot pass on, if that has changed. Returns the time until the next review, since a
/// hello with other filters is no news. Returns None if the site is no relay.
pub fn publish<B: Backend>(site: &mut B) -> Result<Option<u64>, B::Error> {
    if site.is_unconfirmed_copy()? {
        return Ok(Some(REVIEW_MS));
    }
    let peers = site.peers()?;
    let (pause_ms, news) = site.in_snapshot(|| {
        let log = site.log()?;
        let may_relay = peers.links.len() > 1;
        // After a crash, the last word stands until the peers have said again what they take.
        if may_relay && peers.links.iter().all(|link| link.holds.is_none()) {
            return Ok((Some(REVIEW_MS), None));
        }
        let account = if may_relay { Account::read(&*log, &*site.keys()?, peers)? } else { Account::default() };
        let (present, last) = (blocked(&account), last_words(&*log)?.remove(&log.site()).unwrap_or_default());
        let pause_ms = if present.streams.is_empty() { REVIEW_MS } else { REVIEW_IN_TROUBLE_MS };
        Ok((may_relay.then_some(pause_ms), (present != last).then_some(present)))
    })?;
    if let Some(blocked) = news {
        // It fails only for maps with keys that are not texts.
        let data = serde_json::to_string(&blocked).unwrap_or_default();
        let (kind, key, meta) = (RELAY_BLOCKED.to_owned(), Some(KEY.to_owned()), "{}".to_owned());
        site.define(NewEvent { id: Uuid::nil(), kind, key, data, meta })?;
    }
    Ok(pause_ms)
}

fn blocked(account: &Account) -> Blocked {
    let troubles = account.entries.iter().filter(|entry| entry.kind != Kind::OldStream).map(|entry| {
        let trouble = Trouble {
            authors: entry.relayed.keys().map(|site| site.0).collect(),
            is_own_only: !entry.relayed.is_empty() && entry.link.as_ref().is_some_and(|link| link.sends(&entry.stream)),
            is_stale: entry.is_stale && entry.is_passed_on,
        };
        (entry.stream.clone(), trouble)
    });
    Blocked { streams: troubles.filter(|(_, trouble)| *trouble != Trouble::default()).collect() }
}
