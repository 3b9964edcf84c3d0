//! The properties of sites at rest. They are judged by where the events are, and by the rights that were given.

use gundb_core::health::{Code, Problem};
use gundb_core::sync::filter::Filter;
use gundb_core::{Dot, StreamId};
use gundb_site::Backend;
use gundb_site::delivery::Account;

use super::{HUB, SCOPES, World};
use crate::Failure;
use crate::site::name_of;

/// The property that no change is lost in silence.
pub const STRANDED_IS_TOLD: &str = "a change reaches the hub, or a site on its way warns";
/// The property that no scope is out of date in silence.
pub const STALE_IS_TOLD: &str = "a site gets the news of a scope that it has, or warns";
/// The property that each warning is true.
pub const NO_FALSE_ALARM: &str = "no site warns where all arrives";

impl World {
    /// Returns a site and those between it and the hub.
    fn way(&self, from: usize) -> impl Iterator<Item = usize> {
        std::iter::successors(Some(from), |at| Some(self.nodes[*at].inviter)).take_while(|at| *at != HUB)
    }

    fn holds(&self, at: usize, dot: &Dot) -> bool {
        self.nodes[at].site.holds().covers(dot)
    }

    /// Returns true if each link from the hub to a site brings a stream.
    fn is_brought(&self, to: usize, stream: &str) -> bool {
        self.way(to).all(|at| Filter::parse(&self.nodes[at].rights.pull).is_ok_and(|pull| pull.matches(stream)))
    }

    fn problems(&self) -> Result<Vec<Vec<Problem>>, Failure> {
        let account = |site| Account::read(site, site, Backend::peers(site)?);
        self.nodes.iter().map(|node| Ok(account(&node.site)?.problems(str::to_owned, name_of))).collect()
    }

    pub(super) fn check(&mut self) -> Result<(), Failure> {
        let problems = self.problems()?;
        let warns = |at: usize, code: Code, stream: &str| {
            problems[at].iter().any(|problem| problem.code == code && problem.message.contains(stream))
        };
        let stranded = Vec::from_iter(self.changes.iter().filter(|(_, _, dot)| !self.holds(HUB, dot)).copied());
        for (author, stream, dot) in &stranded {
            if !self.way(*author).any(|at| warns(at, Code::ChangesUnsent, stream)) {
                return Err(Failure::new(STRANDED_IS_TOLD, format!("site{author} wrote {dot} in {stream}")));
            }
        }
        for (at, stream) in (1..self.nodes.len()).flat_map(|at| SCOPES.map(|scope| (at, scope))) {
            let of_hub = || self.changes.iter().filter(|(author, of, _)| *author == HUB && *of == stream);
            let is_stale =
                of_hub().any(|(.., dot)| self.holds(at, dot)) && of_hub().any(|(.., dot)| !self.holds(at, dot));
            if is_stale && !warns(at, Code::ScopeNotSent, stream) && !warns(at, Code::RelayBlocked, stream) {
                return Err(Failure::new(STALE_IS_TOLD, format!("site{at} lacks news of {stream}")));
            }
        }
        for (at, problem) in problems.iter().enumerate().flat_map(|(at, all)| all.iter().map(move |one| (at, one))) {
            let names = |stream: &&str| problem.message.contains(stream);
            let is_stranded_at = |at| stranded.iter().any(|(_, stream, dot)| names(stream) && self.holds(at, dot));
            let is_stale_at = |at: usize| {
                let has = |scope| self.nodes[at].site.holds().origins().any(|(_, id)| id == StreamId::of_name(scope));
                SCOPES.into_iter().filter(names).any(|scope| has(scope) && !self.is_brought(at, scope))
            };
            let mut relays =
                (1..self.nodes.len()).filter(|relay| problem.message.starts_with(&format!("Site site{relay} ")));
            let (is_true, kind) = match problem.code {
                Code::ChangesUnsent => (is_stranded_at(at), "warning of stranded changes"),
                Code::ScopeNotSent => (is_stale_at(at), "warning of a stale scope"),
                Code::RelayBlocked => (
                    relays.any(|relay| is_stranded_at(relay) || is_stale_at(relay)),
                    if at == HUB { "notice at the hub" } else { "notice behind a relay" },
                ),
                _ => (false, "other warning"),
            };
            if !is_true {
                return Err(Failure::new(NO_FALSE_ALARM, format!("site{at}: {}", problem.message)));
            }
            self.hit(at, kind, &problem.message);
        }
        if problems.iter().all(Vec::is_empty) {
            self.hit(HUB, "rest without a warning", ());
        }
        Ok(())
    }

    /// Checks the sites after all have got all rights.
    pub(super) fn check_cured(&self) -> Result<(), Failure> {
        if let Some((author, stream, _)) = self.changes.iter().find(|(.., dot)| !self.holds(HUB, dot)) {
            return Err(Failure::new("with all rights, all arrives", format!("a change of site{author} in {stream}")));
        }
        match self.problems()?.iter().enumerate().find_map(|(at, all)| Some((at, all.first()?))) {
            Some((at, problem)) => Err(Failure::new(NO_FALSE_ALARM, format!("site{at}: {}", problem.message))),
            None => Ok(()),
        }
    }
}
