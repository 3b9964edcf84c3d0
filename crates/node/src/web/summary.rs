//! One reading of the site with what follows from it, worked out once for all viewers.

use std::sync::{Mutex, PoisonError};
use std::time::Instant;

use crate::web::overview::{Overview, Part};
use crate::web::problem::{Problem, problems};
use crate::web::site_state::{OtherSite, other_sites};
use crate::web::trend::{Figures, Plots, Trend};

pub struct Summary {
    pub overview: Overview,
    pub problems: Vec<Problem>,
    pub figures: Figures,
    pub plots: Plots,
}

/// The memory of earlier readings.
pub struct Summariser {
    begun: Instant,
    trend: Mutex<Trend>,
}

impl Summariser {
    pub fn new() -> Summariser {
        Summariser { begun: Instant::now(), trend: Mutex::default() }
    }

    pub fn summarise(&self, overview: Overview) -> Summary {
        let (sites, has_peers) = (other_sites(&overview, false), overview.has(Part::Peers));
        let lags: Vec<Option<u64>> = sites.iter().filter(|site| site.peer.is_some()).map(OtherSite::unsent).collect();
        let is_known = has_peers && (lags.is_empty() || lags.iter().any(Option::is_some));
        let figures = Figures {
            in_contact: has_peers.then(|| sites.iter().filter(|site| site.is_in_contact()).count() as u64),
            to_send: is_known.then(|| lags.iter().flatten().fold(0, |sum: u64, lag| sum.saturating_add(*lag))),
            events: overview.events,
        };
        let mut trend = self.trend.lock().unwrap_or_else(PoisonError::into_inner);
        let plots = trend.add(self.begun.elapsed().as_millis() as u64, figures);
        Summary { problems: problems(&overview, &sites), figures, plots, overview }
    }
}
