//! Receipts: the number of events of a request that each site had, and when it destroyed their content.

use std::collections::BTreeMap;

use super::acknowledgement::key_of;
use super::{ErasureState, Members, Statement};
use crate::definitions::ACKNOWLEDGED;
use crate::forget::{Progress, Request};
use crate::log::Log;
use crate::stream_name::system_stream;
use crate::{Event, SiteId};

/// One site's part of a receipt.
#[derive(Debug, Clone)]
pub struct ReceiptLine {
    /// The site.
    pub site: SiteId,
    /// State of the request that is furthest behind there.
    pub standing: ErasureState,
    /// Number of the events there. None until they are destroyed, or if the site's version does not tell.
    pub events: Option<u64>,
    /// Time of the destruction by the site's clock; that of its acknowledgement if its version does not tell.
    pub destroyed_ms: Option<u64>,
}

impl Members {
    /// Returns the receipt of the requests of one call: a line for each site. Reads all acknowledgements.
    pub fn receipt<L: Log>(&self, log: &L, requests: &[Request]) -> Result<Vec<ReceiptLine>, L::Error> {
        let mut standings = BTreeMap::<SiteId, Vec<(&Request, ErasureState)>>::new();
        for request in requests {
            self.standings(request)
                .for_each(|(site, standing, _)| standings.entry(site).or_default().push((request, standing)));
        }
        let mut lines = Vec::new();
        for (site, standings) in standings {
            let Some((_, standing)) = standings.iter().max_by_key(|(_, standing)| standing.backlog()) else { continue };
            let mut line = ReceiptLine { site, standing: standing.clone(), events: None, destroyed_ms: None };
            if standing.is_destroyed() {
                let statements = if site == self.own { Vec::new() } else { statements(log, site)? };
                line.events = Some(0);
                for (request, standing) in &standings {
                    let (events, at_ms) = match standing {
                        ErasureState::Absent | ErasureState::Unconcerned | ErasureState::Unmatched => (Some(0), None),
                        _ if site == self.own => request.first.receipt.map(|one| (one.events, one.at_ms)).unzip(),
                        _ => reported(&statements, request),
                    };
                    line.events = line.events.zip(events).map(|(sum, events)| sum.saturating_add(events));
                    line.destroyed_ms = line.destroyed_ms.max(at_ms);
                }
            }
            lines.push(line);
        }
        Ok(lines)
    }
}

/// Returns the acknowledgements of a site with their times, the last one first.
fn statements<L: Log>(log: &L, site: SiteId) -> Result<Vec<(Statement, u64)>, L::Error> {
    let mut events = log.events_of_key(system_stream(), &key_of(site), usize::MAX)?;
    events.retain(|event| event.dot.site == site && event.kind == ACKNOWLEDGED);
    events.sort_by(|a, b| Event::cmp_total(b, a));
    Ok(events.iter().map(|event| (serde_json::from_str(&event.data).unwrap_or_default(), event.hlc.millis())).collect())
}

/// Returns the number of events and the time that a site has last reported for a request.
fn reported(statements: &[(Statement, u64)], request: &Request) -> (Option<u64>, Option<u64>) {
    let (id, mut acknowledged_ms) = (request.first.request.to_string(), None);
    for (statement, at_ms) in statements {
        if let Some(receipt) = statement.receipts.get(&id) {
            return (Some(receipt.events), Some(receipt.at_ms));
        }
        match request.records.iter().filter_map(|record| statement.progress(record)).max() {
            Some(Progress::Destroyed) => acknowledged_ms = Some(*at_ms),
            Some(_) => break,
            None => {}
        }
    }
    (None, acknowledged_ms)
}
