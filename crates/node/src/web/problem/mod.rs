//! Problems that need a person: one for each cause, worst first.
//!
//! Invariants: every warning of a health check is a problem, or is said better by one. Whatever is not known is called
//! unknown. Advice is text to read; the console never runs it. Messages are only shown: codes, subjects and figures
//! decide on colours, counts, links and buttons.
//!
//! | file | contents |
//! |---|---|
//! | `checks` | problems that health checks have found |
//! | `hidden` | locks and missing rights, which hide parts of the site |
//! | `sites` | sites that are cut off, or have problems of their own |
//! | `repeats` | problems of this site that others report too |
//! | `pending` | events that wait or were refused |

mod checks;
mod hidden;
pub mod pending;
mod repeats;
mod sites;
#[cfg(test)]
mod tests;

use gundb_core::health::{self, Check, Code, Finding, Status};
use maud::Markup;

use crate::web::action::Action;
use crate::web::overview::{Overview, Part};
use crate::web::parts::Tone;
use crate::web::section::Section;
use crate::web::site_state::OtherSite;

/// Maximum sites in one state, or problems of one code, that each get a card of their own.
const SINGLE_MAX: usize = 3;
/// Maximum characters of a message on a card. The health checks of its site have all of it.
const MESSAGE_MAX: usize = 220;

/// Something that needs a person.
#[derive(Debug, Clone)]
pub struct Problem {
    pub tone: Tone,
    /// The code, if the problem is that of a health check.
    pub code: Option<Code>,
    /// The section whose page has the details.
    pub section: Section,
    pub title: Markup,
    /// Paragraphs with the cause and the next step.
    pub body: Markup,
    pub since_ms: Option<u64>,
    /// Names of the sites that it concerns.
    pub sites: Vec<String>,
    /// Label and address of the page with the details.
    pub link: Option<(String, String)>,
    pub remedy: Option<Action>,
}

impl Problem {
    fn new(tone: Tone, title: Markup, body: Markup) -> Problem {
        let (section, sites) = (Section::Sites, Vec::new());
        Problem { tone, code: None, section, title, body, since_ms: None, sites, link: None, remedy: None }
    }
}

/// Returns everything that needs a person, the worst and oldest first.
pub fn problems(overview: &Overview, sites: &[OtherSite]) -> Vec<Problem> {
    let mut repeats = repeats::Repeats::new();
    let (of_sites, of_pending) = (sites::problems(overview, sites, &mut repeats), pending::problems(overview));
    let has_site_card = |name: &String| of_sites.iter().any(|card| card.sites.contains(name));
    let is_said_better = |finding: &Finding, problem: &health::Problem| {
        let has_sites = problem.status == Status::Unknown || of_sites.iter().any(|one| one.tone <= Tone::Warning);
        match problem.code {
            Code::Locked => true,
            Code::SiteCritical if repeats.values().flatten().any(|site| Some(site) == problem.subject.as_ref()) => true,
            Code::RowSecurity | Code::EventsIgnored | Code::CheckFailed => false,
            // If the clocks of all peers differ alike, the card is about this site.
            Code::PeerClockSkewed => problem.subject.iter().chain([&overview.name]).any(has_site_card),
            _ if finding.is(Check::Peers) => overview.has(Part::Peers) && has_sites,
            _ if finding.is(Check::Reports) => overview.has(Part::Peers) && overview.has(Part::Reports) && has_sites,
            _ => finding.is(Check::Pending) && !of_pending.is_empty(),
        }
    };
    let found = overview.found().filter(|(finding, one)| !one.code.awaits_evidence() && !is_said_better(finding, one));
    let mut problems = checks::problems(found, &repeats);
    problems.extend(hidden::problems(overview, sites).into_iter().chain(of_sites).chain(of_pending));
    problems.sort_by_key(|problem| (problem.tone, problem.since_ms.unwrap_or(u64::MAX)));
    problems
}
