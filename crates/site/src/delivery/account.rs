//! Finds the changes that no link toward the hub takes, and the scopes that no such link brings.
//!
//! Invariant: the hub has no entry, and neither has a site without links.

use std::collections::{BTreeMap, BTreeSet};

use gundb_core::members::acknowledged_by;
use gundb_core::milliseconds::DAY_MS;
use gundb_core::retention::RetainedLog;
use gundb_core::{Clock, Dot, SiteId, StreamId};
use gundb_trust::{Inviters, Keyring, revocation};

use super::link::events_beyond;
use super::notice::{self, Notice};
use super::shared::{Kind, Shared, SharedStreams};
use super::{PeerLink, Peers, Upstream, count_changes};

/// Age from which a relay answers for any site's changes, although that site may have another way to the hub.
const OTHER_WAY_MS: u64 = 7 * DAY_MS;

/// All that keeps the changes of shared tables from their hubs, as far as one site knows.
#[derive(Debug, Default)]
pub struct Account {
    pub(super) peers: Peers,
    pub(super) entries: Vec<Entry>,
    /// The notices of relays that concern this site.
    pub(super) notices: Vec<Notice>,
}

/// The trouble of one stream at this site.
#[derive(Debug)]
pub(super) struct Entry {
    pub stream: String,
    pub kind: Kind,
    /// True if the site has links that do not lead toward the hub.
    pub is_relay: bool,
    /// The site's own changes that are stranded.
    pub own: u64,
    /// The stranded changes that it holds for other sites, by their authors.
    pub relayed: BTreeMap<SiteId, u64>,
    /// The first link toward the hub; None if all links lead to sites behind this one.
    pub link: Option<PeerLink>,
    /// True for a scope that no link toward the hub brings.
    pub is_stale: bool,
    /// True if another link sends the stream on.
    pub is_passed_on: bool,
    /// Own events that the site has dropped or lost, and that no link brings back.
    pub missing: u64,
}

impl Account {
    /// Reads the account. It costs little while all links carry all streams and authors.
    pub fn read<L, K>(log: &L, keys: &K, mut peers: Peers) -> Result<Account, L::Error>
    where
        L: RetainedLog,
        K: Keyring<Error = L::Error>,
    {
        let notices = notice::read(log)?;
        let is_open = |link: &PeerLink, name: &str| {
            link.brings(name) && link.sends(name) && (link.accepts_any && !link.takes_only_own)
        };
        let mut streams = log.held_streams()?;
        streams.retain(|name| !peers.links.iter().all(|link| is_open(link, name)));
        if streams.is_empty() && notices.is_empty() {
            return Ok(Account::default());
        }
        let own = peers.own.clone();
        let mut shared = SharedStreams::read(log, &own)?;
        let mut found = Vec::new();
        for name in streams {
            let counts = |it: &Shared| {
                // A database copies its holdovers into scopes, and has a check for that.
                it.hub.is_none_or(|hub| !own.contains(&hub)) && !(it.kind == Kind::OldStream && peers.is_database)
            };
            found.extend(shared.find(&name)?.filter(counts).map(|it| (name, it)));
        }
        if found.is_empty() && notices.is_empty() {
            return Ok(Account::default());
        }
        let gone = revocation::gone(keys, keys.retired()?)?;
        peers.links.retain(|link| link.site.is_none_or(|site| !gone.contains(&site)));
        let site = Site {
            log,
            peers: &peers,
            gone: &gone,
            inviters: Inviters::read(keys)?,
            held: log.clock()?,
            now_ms: keys.now_ms(),
        };
        let mut account = Account::default();
        for (name, shared) in found {
            account.entries.extend(site.entry(name, shared)?);
        }
        for notice in notices.into_iter().filter(|it| !own.contains(&it.relay) && !gone.contains(&it.relay)) {
            if shared.find(&notice.stream)?.is_some_and(|shared| site.is_concerned(&notice, shared)) {
                account.notices.push(notice);
            }
        }
        Ok(Account { peers, ..account })
    }

    /// Returns the streams with stranded changes of this site, each with their number.
    pub fn stranded(&self) -> Vec<(String, u64)> {
        self.entries.iter().filter(|entry| entry.own > 0).map(|entry| (entry.stream.clone(), entry.own)).collect()
    }
}

/// The facts that all streams of a site share.
struct Site<'a, L> {
    log: &'a L,
    peers: &'a Peers,
    inviters: Inviters,
    /// The sites that are revoked or retired.
    gone: &'a BTreeSet<SiteId>,
    held: Clock,
    now_ms: u64,
}

impl<L: RetainedLog> Site<'_, L> {
    fn upstream(&self, shared: Shared) -> Upstream<'_> {
        match shared.hub {
            Some(hub) => {
                let Upstream { links, others } = self.peers.toward(shared.hub, &self.inviters);
                let is_behind = |link: &&PeerLink| link.site.is_some_and(|it| self.peers.is_behind(it, &self.inviters));
                let has_hub = !self.gone.contains(&hub) && self.peers.inviter(&self.inviters).is_some();
                match has_hub && links.iter().all(|link| is_behind(link) && link.site != shared.hub) {
                    true => Upstream { links: Vec::new(), others: [links, others].concat() },
                    false => Upstream { links, others },
                }
            }
            None => self.peers.toward_any(shared.origin, &self.inviters),
        }
    }

    fn entry(&self, stream: String, shared: Shared) -> Result<Option<Entry>, L::Error> {
        let (upstream, id) = (self.upstream(shared), StreamId::of_name(&stream));
        if self.peers.links.is_empty() {
            return Ok(None);
        }
        let any = |test: fn(&PeerLink, &str) -> bool| upstream.links.iter().any(|link| test(link, &stream));
        let (is_sent, is_brought, is_relay) =
            (any(PeerLink::sends), any(PeerLink::brings), !upstream.others.is_empty());
        let is_blocked = is_relay && !any(PeerLink::relays);
        let is_unsent_scope = shared.kind == Kind::Scope && !is_sent;
        let is_withdrawn = is_unsent_scope && !is_brought;
        let comes_back = upstream.links.iter().any(|link| link.accepts_any && link.brings(&stream));
        if is_sent && comes_back && !is_blocked {
            return Ok(None);
        }
        let hub = shared.hub.unwrap_or(shared.origin);
        let is_own = |site: &SiteId| self.peers.own.contains(site);
        let held = self.held.restrict_to_streams(|other| other == id);
        let confirmed = upstream.confirmed();
        let missing = confirmed.restrict(|site, other| other == id && is_own(&site) && is_brought && !comes_back);
        // A large clock leaves out the streams that its link no longer carries.
        let needs_hub = (!is_sent || is_blocked) && !held.difference(&confirmed).is_empty() && !is_own(&hub);
        let safe = if needs_hub { confirmed.join(&acknowledged_by(self.log, hub)?) } else { confirmed.clone() };
        let count = |lanes: &Clock| count_changes(self.log, lanes, &safe).map(|counts| counts.in_force);
        // After a crash, a database knows neither the clocks nor the filters of its peers.
        let is_known = upstream.links.iter().all(|link| link.holds.is_some() || link.site.is_none());
        let own = if is_sent || !is_known { 0 } else { count(&held.restrict(|site, _| is_own(&site)))? };
        let others = BTreeSet::from_iter(held.origins().map(|(site, _)| site).filter(|site| !is_own(site)));
        let mut relayed = BTreeMap::new();
        let knows_others = is_known && upstream.links.iter().all(|link| link.knows_others(&stream));
        // A site that is gone will not send its changes again, should the hub have lost them.
        let is_left_here = |author: &SiteId| !is_sent && self.gone.contains(author);
        let is_stuck = |author: &SiteId| is_blocked || is_withdrawn || is_left_here(author);
        for &author in others.iter().filter(|author| is_stuck(author) && knows_others && **author != hub) {
            let lanes = held.of_site(author);
            // After a restore elsewhere, this site may have the only copy. A large clock tells only of what may come.
            let is_told = comes_back || confirmed.origins().any(|origin| origin == (author, id));
            let has_no_way = is_unsent_scope || is_left_here(&author);
            if has_no_way && (is_relay || is_told) || self.answers_for(author, &lanes, &safe)? {
                relayed.extend(Some((author, count(&lanes)?)).filter(|(_, changes)| *changes > 0));
            }
        }
        let entry = Entry {
            kind: shared.kind,
            is_relay,
            own,
            relayed,
            link: upstream.links.first().copied().cloned(),
            // A site may have the right to write a scope without the right to read it.
            is_stale: shared.kind == Kind::Scope && !is_brought && !(is_sent && others.is_empty()),
            is_passed_on: upstream.others.iter().any(|link| link.site.is_some() && link.sends(&stream)),
            missing: events_beyond(&missing, &held),
            stream,
        };
        let has_trouble = entry.own > 0 || !entry.relayed.is_empty() || entry.is_stale || entry.missing > 0;
        Ok(has_trouble.then_some(entry))
    }

    /// Returns true if an author's events seem to have no other way to the hub. In a mesh they usually have one.
    fn answers_for(&self, author: SiteId, lanes: &Clock, safe: &Clock) -> Result<bool, L::Error> {
        let is_invited = self.inviters.above(author).next().is_some();
        if self.peers.is_behind(author, &self.inviters) || !is_invited && safe.of_site(author).is_empty() {
            return Ok(true);
        }
        for head in lanes.difference(safe).iter() {
            let next = Dot { seq: safe.get(head.site, head.stream, head.lane) + 1, ..head };
            if self.log.event_from(&next)?.is_some_and(|event| event.hlc.millis() + OTHER_WAY_MS < self.now_ms) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Returns true at the hub, and at a site whose only way to the hub for that stream leads through the relay.
    fn is_concerned(&self, notice: &Notice, shared: Shared) -> bool {
        if self.peers.own.contains(&shared.hub.unwrap_or(shared.origin)) {
            return true;
        }
        let leads_through =
            |site: SiteId| site == notice.relay || self.inviters.above(site).any(|inviter| inviter == notice.relay);
        let upstream = self.upstream(shared);
        let carries = |link: &&&PeerLink| link.sends(&notice.stream) || link.brings(&notice.stream);
        let mut ways = upstream.links.iter().filter(carries).peekable();
        ways.peek().is_some() && ways.all(|link| link.site.is_some_and(leads_through))
    }
}
