//! An edge node's part in the [account of delivery](gundb_site::delivery).

use std::collections::BTreeSet;

use gundb_core::health::Problem;
use gundb_core::retention::RetainedLog;
use gundb_core::{Dot, StreamId};
use gundb_site::delivery::{self, Account, Unsent};
use gundb_trust::Inviters;

use crate::error::Result;
use crate::site::ListedPeer;
use crate::store::{Appended, Edge};

/// Start of the warning that an append's events stay at this site.
pub const NO_PEER_TAKES: &str = "no peer takes stream";

impl Edge {
    /// Returns the streams in which this site has events that no peer has confirmed, by name.
    pub fn unsent(&self) -> Result<Vec<Unsent>> {
        let (peers, log, shown) = (self.peers()?, self.log()?, self.shown());
        let name_of = |stream| shown.definitions.name(stream).map(str::to_owned);
        let first_from = |dot: &Dot| log.event_from(dot).map(|event| event.map(|event| (event.dot.seq, event.hlc)));
        Ok(delivery::unsent(&shown.clock, &peers, name_of, first_from)?.unwrap_or_default())
    }

    /// Returns the changes of shared tables that cannot reach their hub.
    pub(crate) fn account(&self) -> Result<Account> {
        let peers = self.peers()?;
        self.read_keys(|keys| Account::read(&self.log()?, keys, peers))
    }

    /// Returns the problems for the health check `tables`.
    pub(super) fn delivery_problems(&self) -> Result<Vec<Problem>> {
        let definitions = self.shown().definitions;
        Ok(self.account()?.problems(str::to_owned, |site| definitions.site_name(site)))
    }

    /// Returns a warning for each stream of these events that no link takes.
    pub(crate) fn stranding_warnings(&self, appended: &[Appended]) -> Result<Vec<String>> {
        let peers = self.recent_peers()?;
        if peers.links.is_empty() {
            return Ok(Vec::new());
        }
        let definitions = self.shown().definitions;
        let streams = BTreeSet::from_iter(appended.iter().filter_map(|one| definitions.name(one.dot.stream)));
        let is_scope = |stream: &str| {
            stream
                .split_once('/')
                .is_some_and(|(group, _)| definitions.scoped_tables.iter().any(|it| it.group == group))
        };
        // The devices behind a gateway take a scope, but bring it no nearer to the hub.
        let upstream = peers.toward(None, &Inviters::default()).links;
        let is_dead_end = |stream: &str| is_scope(stream) && !upstream.iter().any(|link| link.sends(stream));
        let stranded = streams.into_iter().filter(|stream| peers.is_sent_to_nobody(stream) || is_dead_end(stream));
        Ok(stranded.map(|stream| format!("{NO_PEER_TAKES} \"{stream}\", so its events stay at this site")).collect())
    }

    /// Gives each listed peer the number of events that it has not confirmed.
    pub(crate) fn count_to_send(&self, listed: &mut [ListedPeer]) -> Result<()> {
        let (links, shown) = (self.peers()?.links, self.shown());
        let name_of = |stream: StreamId| shown.definitions.name(stream);
        for peer in listed {
            let of_peer = links.iter().filter(|link| Some(&link.peer) == peer.name.as_ref());
            peer.to_send = of_peer.filter_map(|link| link.to_send(&shown.clock, shown.site, name_of)).max();
            peer.now.iter_mut().for_each(|now| now.to_send = peer.to_send);
        }
        Ok(())
    }
}
