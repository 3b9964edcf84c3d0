//! One reading of the site, which all pages show.

use std::collections::{BTreeMap, BTreeSet};

use gundb_core::health::{self, Check, Finding};
use gundb_core::report::{Report, SiteStatus, survey};
use gundb_core::{SiteId, StreamId};

use crate::error::{Error, Result};
use crate::site::admin::Admission;
use crate::site::inspect::Inspect;
use crate::site::{KnownSite, ListedPeer, PeerStatus, Pending};

/// State of a site at one moment.
#[derive(Debug, Default)]
pub struct Overview {
    /// Time of the reading by the site's own clock, in milliseconds since 1970. All ages are measured from it.
    pub now_ms: u64,
    /// Name of the site.
    pub name: String,
    pub access: Access,
    /// All known sites, including this one.
    pub known: Vec<KnownSite>,
    pub peers: Vec<PeerStatus>,
    /// State of all sites, including this one and its peers.
    pub states: Vec<SiteStatus>,
    /// The place of each peer in `states`.
    pub places: Vec<Option<usize>>,
    /// Results of all health checks.
    pub checks: Vec<Finding>,
    /// Number of all events, unless a lock hides it.
    pub events: Option<u64>,
    pub waiting: Vec<Waiting>,
    /// Parts that could not be read, with the reasons.
    pub unreadable: Vec<Unreadable>,
}

/// The way in which the console reaches the site, which limits what it can change.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Access {
    #[default]
    Full,
    /// A database that takes no changes.
    Standby,
    /// An edge store that another process writes to.
    BesideDaemon,
    /// An edge store whose peers nobody serves.
    WithoutDaemon,
}

/// Part of a site's state.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Part {
    Peers,
    Sites,
    Reports,
    Health,
    Pending,
}

#[derive(Debug)]
pub struct Unreadable {
    pub part: Part,
    pub error: Error,
}

/// Something that waits or was refused.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Waiting {
    pub pending: Pending,
    /// Name of the site that wrote the event.
    pub site: Option<String>,
    /// Name of the event's stream.
    pub stream: Option<String>,
    /// Name of the stream that it waits for, if any site has declared that.
    pub missing: Option<String>,
}

impl Overview {
    /// Reads a site. `peers` is the result of `gundb peer list`.
    pub fn read(site: &dyn Inspect, peers: Result<Vec<ListedPeer>>, access: Access) -> Result<Overview> {
        let mut unreadable = Vec::new();
        let now_ms = site.now_ms()?;
        let known = optional(Part::Sites, site.sites(), &mut unreadable)?;
        let peers = optional(Part::Peers, peers, &mut unreadable)?;
        let mut peers = PeerStatus::all(&peers);
        let checks = optional(Part::Health, site.health(&peers), &mut unreadable)?;
        let events = site.clock().ok().map(|clock| clock.iter().map(|dot| dot.seq).sum());
        let pending = optional(Part::Pending, site.pending(), &mut unreadable)?;
        let name = known.iter().find(|known| known.is_own).map(|known| known.name.clone()).unwrap_or_default();
        // Whatever hides the peers hides these too, and is said once.
        let mut states = match unreadable.iter().any(|one| one.part == Part::Peers) {
            true => Vec::new(),
            false => optional(Part::Reports, site.site_states(&peers), &mut unreadable)?,
        };
        if states.is_empty() && !peers.is_empty() {
            states = of_peers_alone(&name, &peers, now_ms);
        }
        let is_same = |peer: &PeerStatus, status: &SiteStatus| match peer.site {
            Some(site) => status.site == Some(site),
            None => status.name == peer.name && status.through.as_ref().is_none_or(|hub| *hub == name),
        };
        // Nobody waits for a site that is retired or revoked.
        peers
            .retain(|peer| peer.is_dialled || peer.site.is_none() || states.iter().any(|status| is_same(peer, status)));
        let places = peers.iter().map(|peer| states.iter().position(|status| is_same(peer, status))).collect();
        let names: BTreeMap<SiteId, &str> = known.iter().map(|known| (known.id, known.name.as_str())).collect();
        let streams: BTreeSet<StreamId> = pending.iter().filter_map(|one| one.dot).map(|dot| dot.stream).collect();
        let stream_name = |id| Ok((id, site.stream_name(id)?.unwrap_or_else(|| id.to_string())));
        let streams: BTreeMap<StreamId, String> = streams.into_iter().map(stream_name).collect::<Result<_>>()?;
        let site_name = |id: SiteId| names.get(&id).map_or_else(|| id.to_string(), |name| (*name).to_owned());
        let lacks_streams = pending.iter().any(|one| one.kind == "stream");
        let missing = if lacks_streams { site.missing_streams().unwrap_or_default() } else { Vec::new() };
        // A transaction that waits for another stream than that of its first event does not name it.
        let awaited = |pending: &Pending| {
            let first = pending.dot.filter(|_| pending.kind == "stream")?.stream;
            let named = missing.iter().find(|name| StreamId::of_name(name) == first);
            let is_declared = || site.stream_name(first).is_ok_and(|name| name.is_some());
            named.or_else(|| missing.first().filter(|_| missing.len() == 1 && is_declared())).cloned()
        };
        let with_names = |pending: Pending| Waiting {
            site: pending.dot.map(|dot| site_name(dot.site)),
            stream: pending.dot.and_then(|dot| streams.get(&dot.stream).cloned()),
            missing: awaited(&pending),
            pending,
        };
        let waiting = pending.into_iter().map(with_names).collect();
        Ok(Overview { now_ms, name, access, known, peers, states, places, checks, events, waiting, unreadable })
    }

    /// Returns the peers with the states of their sites.
    pub fn peers_with_states(&self) -> impl Iterator<Item = (&PeerStatus, Option<&SiteStatus>)> {
        self.peers.iter().zip(&self.places).map(|(peer, place)| (peer, place.and_then(|at| self.states.get(at))))
    }

    /// Returns the sites that are no peers.
    pub fn others(&self) -> impl Iterator<Item = &SiteStatus> {
        let peers: BTreeSet<usize> = self.places.iter().flatten().copied().collect();
        let states = self.states.iter().enumerate();
        states.filter(move |(at, status)| status.state != "here" && !peers.contains(at)).map(|(_, status)| status)
    }

    pub fn own_site(&self) -> Option<SiteId> {
        self.known.iter().find(|known| known.is_own).map(|known| known.id)
    }

    /// Returns true if this site is a device whose code does not let it send a stream.
    pub fn may_not_send(&self, admissions: &[Admission], stream: &str) -> bool {
        self.own_site().is_some_and(|own| Admission::forbids_sending(admissions, own, stream))
    }

    /// Returns the name of a site, or its UUID.
    pub fn site_name(&self, site: SiteId) -> String {
        self.known.iter().find(|known| known.id == site).map_or_else(|| site.to_string(), |known| known.name.clone())
    }

    /// Returns what waits or was refused, without the notes about locks that hide more.
    pub fn entries(&self) -> impl Iterator<Item = &Waiting> {
        self.waiting.iter().filter(|one| one.pending.kind != "unknown")
    }

    /// Returns the result of a health check.
    pub fn check(&self, check: Check) -> Option<&Finding> {
        self.checks.iter().find(|finding| finding.is(check))
    }

    /// Returns the problems that the health checks have found, each with its check.
    pub fn found(&self) -> impl Iterator<Item = (&Finding, &health::Problem)> {
        self.checks.iter().flat_map(|finding| finding.problems.iter().map(move |problem| (finding, problem)))
    }

    /// Returns true if this part could be read.
    pub fn has(&self, part: Part) -> bool {
        self.unreadable.iter().all(|unreadable| unreadable.part != part)
    }
}

/// Judges the peers of a database that has no `gundb.site_status`, or cannot show it now.
fn of_peers_alone(name: &str, peers: &[PeerStatus], now_ms: u64) -> Vec<SiteStatus> {
    let own = Report {
        site: SiteId(uuid::Uuid::nil()),
        name: name.to_owned(),
        software: String::new(),
        now_ms,
        disk: None,
        alerts: Vec::new(),
        peers: PeerStatus::links(peers, now_ms),
        checks: Vec::new(),
        announces: false,
    };
    survey(&own, &[], &BTreeMap::new(), &BTreeSet::new())
}

/// Returns a part of the state, or notes why it cannot be read.
fn optional<T: Default>(part: Part, read: Result<T>, unreadable: &mut Vec<Unreadable>) -> Result<T> {
    match read {
        Err(error) if error.concerns_a_part() => {
            unreadable.push(Unreadable { part, error });
            Ok(T::default())
        }
        read => read,
    }
}
