//! Problems that need a person: one for each cause, worst first.
//!
//! Invariants: every warning of a health check is a problem, or is said better by one. Whatever is not known is called
//! unknown. Advice is text to read; the console never runs it.
//!
//! | file | contents |
//! |---|---|
//! | `hidden` | locks and missing rights, which hide parts of the site |
//! | `sites` | sites that are cut off, or have problems of their own |
//! | `pending` | events that wait or were refused |

mod hidden;
pub mod pending;
mod sites;
#[cfg(test)]
mod tests;

use gundb_core::health::{Finding, Status};
use maud::{Markup, html};

use crate::web::action::Action;
use crate::web::overview::{Overview, Part};
use crate::web::parts::{Tone, instructions};
use crate::web::section::Section;
use crate::web::site_state::OtherSite;
use crate::web::text::{abridged, message, sentence};

/// Maximum characters of a sentence that serves as a title.
const TITLE_MAX: usize = 110;
/// Maximum characters of a message on a card. The health checks of its site have all of it.
const MESSAGE_MAX: usize = 220;

/// Something that needs a person.
#[derive(Debug, Clone)]
pub struct Problem {
    pub tone: Tone,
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
        Problem { tone, section, title, body, since_ms: None, sites, link: None, remedy: None }
    }

    /// Returns the problem that a health check has found. Its first sentence is the title.
    pub fn of_finding(finding: &Finding) -> Problem {
        let text = abridged(&reworded(&finding.message));
        let (first, rest) = text.split_once(". ").unwrap_or((text.trim_end_matches('.'), ""));
        let (title, rest) = match first.split_once(": ") {
            _ if first.chars().count() <= TITLE_MAX => (first.to_owned(), rest),
            Some((title, _)) if title.chars().count() <= TITLE_MAX => (title.to_owned(), &text[title.len() + 2..]),
            _ => (format!("The health check \"{}\" has found a problem", finding.check), text.as_str()),
        };
        let body = html! {
            @if !rest.is_empty() { p { (message(rest, MESSAGE_MAX)) } }
            @if let Some(what_to_do) = &finding.what_to_do { (instructions(what_to_do)) }
        };
        let problem = Problem::new(Tone::of(finding.status), sentence(&title), body);
        Problem { section: Section::of_check(&finding.check), ..problem }
    }

    /// Like [`Problem::of_finding`], but leads to the page that has the details, if there is one.
    fn of_check(finding: &Finding) -> Problem {
        let problem = Problem::of_finding(finding);
        let link = (format!("Open {}", problem.section.title()), problem.section.path().to_owned());
        let link = (problem.section != Section::Sites).then_some(link);
        let (title, has_buttons) = match finding.check.as_str() {
            _ if finding.status == Status::Unknown => return Problem { link, ..problem },
            "tables" => ("Shared tables need attention", true),
            "self_check" => ("The self-check has found a difference", true),
            "consumers" => ("A consumer needs attention", true),
            "forgotten" => ("An order to forget needs attention", false),
            "retention" if finding.status == Status::Critical => ("Events are missing that a peer has dropped", false),
            "disk" if finding.status == Status::Warning => ("The disk is filling up", false),
            "retention" if finding.message.contains("not complete here") => ("A table has not fully arrived", false),
            "retention" => ("Old events are not being dropped", false),
            "keys" => ("A key or a revocation needs attention", false),
            _ => return Problem { link, ..problem },
        };
        let body = html! {
            p { (message(&abridged(&reworded(&finding.message)), MESSAGE_MAX)) }
            @if let Some(what_to_do) = finding.what_to_do.as_ref().filter(|_| !has_buttons) { (instructions(what_to_do)) }
        };
        Problem { title: html! { (title) }, body, link, ..problem }
    }
}

/// Returns a message of a health check in the words of the pages.
pub fn reworded(message: &str) -> String {
    let message = message.replace(", but one is expected within ", "; the limit is ");
    message.replace("Neither tracked nor skipped: ", "New tables that are not shared: ")
}

/// Returns true for the finding about a table whose rows gave way in clashes. One card lists those of all tables.
pub fn is_about_clashes(finding: &Finding) -> bool {
    finding.message.starts_with("Clashes of")
}

/// Returns the number of warnings on the page Tables, where one health check can have several.
pub fn table_warnings(overview: &Overview) -> usize {
    let findings = overview.table_problems.iter().filter(|finding| finding.status != Status::Ok);
    let (clashes, others): (Vec<_>, Vec<_>) = findings.partition(|finding| is_about_clashes(finding));
    let warnings = |finding: &Finding| match finding.check.as_str() {
        _ if finding.status == Status::Ok || hidden::is_by_lock(finding) => 0,
        "tables" => (others.len() + clashes.len().min(1)).max(1),
        // Reading the differences would fold their rows again at each reading.
        "self_check" => finding.message.matches(" differed from its events in ").count().max(1),
        check => usize::from(Section::of_check(check) == Section::Tables),
    };
    overview.checks.iter().map(warnings).sum()
}

/// Returns everything that needs a person, the worst and oldest first.
pub fn problems(overview: &Overview, sites: &[OtherSite]) -> Vec<Problem> {
    let (of_sites, of_pending) = (sites::problems(overview, sites), pending::problems(overview));
    let has_wrong_clock = || {
        let peers = overview.peers_with_states().filter_map(|(_, status)| status);
        let near = peers.chain(overview.states.iter().filter(|status| status.state == "here"));
        near.flat_map(|status| &status.problems).any(|text| text.starts_with("Its system clock"))
    };
    let is_said_better = |finding: &Finding| {
        let has_sites = finding.status == Status::Unknown || of_sites.iter().any(|one| one.tone <= Tone::Warning);
        match finding.check.as_str() {
            _ if hidden::is_by_lock(finding) => true,
            "peers" => overview.has(Part::Peers) && has_sites,
            "reports" => overview.has(Part::Peers) && overview.has(Part::Reports) && has_sites,
            "pending" => !of_pending.is_empty(),
            "skew" => has_wrong_clock(),
            _ => false,
        }
    };
    let findings = overview.checks.iter().filter(|finding| finding.status != Status::Ok && !is_said_better(finding));
    let mut problems: Vec<Problem> = findings.map(Problem::of_check).collect();
    problems.extend(hidden::problems(overview, sites).into_iter().chain(of_sites).chain(of_pending));
    problems.sort_by_key(|problem| (problem.tone, problem.since_ms.unwrap_or(u64::MAX)));
    problems
}
