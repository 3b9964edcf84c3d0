//! The page of one site: of another one with its link, or of this one with its health checks.

use gundb_core::SiteId;
use gundb_core::health::{Finding, Status};
use gundb_core::report::SiteStatus;
use maud::{Markup, html};

use crate::error::{Error, Kind, Result};
use crate::site::PeerStatus;
use crate::site::admin::Admission;
use crate::site::inspect::Inspect;
use crate::web::action::Action;
use crate::web::admit::replaceable;
use crate::web::form::filled;
use crate::web::overview::Part;
use crate::web::pages::devices::expected_ms;
use crate::web::pages::invite::any_invitation;
use crate::web::pages::{sites, texts};
use crate::web::paging::Paging;
use crate::web::parts::{
    EXCLAMATION, Tone, copyable, crumbs, empty, facts, faint, instructions, notice, pill, setting,
};
use crate::web::problem::Problem;
use crate::web::section::Section;
use crate::web::site_state::{OtherSite, State};
use crate::web::text::{
    abridged, advice, age, ago, brief, bytes, capitalized, count, interval, message, name, number, sentence, short_list,
};
use crate::web::viewer::Viewer;

/// The times within which a person can expect a site, in seconds.
const INTERVALS: [u64; 7] = [300, 3_600, 21_600, 86_400, 604_800, 2_592_000, 7_776_000];
/// Maximum sites behind it on one page.
const BEHIND_MAX: usize = 25;
/// Maximum cards of its problems, and bytes of a reason that such a card shows whole.
const PROBLEMS_MAX: usize = 4;
const REASON_MAX: usize = 400;

pub fn page(viewer: &Viewer, site: &dyn Inspect, query: &str) -> Result<Markup> {
    let (wanted, id) = (filled(query, "name"), filled(query, "id").and_then(|id| id.parse::<SiteId>().ok()));
    let keys = texts::<3>(site.trust().sites().unwrap_or_default());
    let key_of = |id: Option<SiteId>| {
        let id = id.map(|id| id.to_string());
        let found = keys.iter().find(|[_, of, key]| Some(of) == id.as_ref() && !key.is_empty());
        found.map(|[.., key]| copyable(key)).unwrap_or_default()
    };
    if wanted.is_none() && id.is_none() {
        let own = viewer.overview().known.iter().find(|known| known.is_own).map(|known| known.id);
        return Ok(this_site(viewer, own, key_of(own)));
    }
    let all = viewer.other_sites();
    let has_id = |other: &&OtherSite| id.is_none() || other.id() == id;
    let found = all.iter().filter(has_id).find(|other| Some(other.name) == wanted.as_deref());
    let Some(other) = found.or_else(|| all.iter().find(|other| id.is_some() && has_id(other))) else {
        let error = Error::new(Kind::NotFound, format!("site \"{}\" is not listed here", wanted.unwrap_or_default()));
        return Err(error.hint("Sites that are revoked or retired are on the page Devices."));
    };
    let expected_ms = other.peer.and_then(|peer| expected_ms(peer, site.expected_intervals().ok().as_ref()));
    let own_name = other.status.map_or(other.name, |status| &status.name);
    let behind: Vec<OtherSite> = all.iter().filter(|one| one.hub() == Some(own_name)).copied().collect();
    let paging = Paging::named("behind", query, behind.len(), BEHIND_MAX);
    let is_its = |sites: &[String]| sites.iter().any(|one| one == own_name || one == other.name);
    let problems = Vec::from_iter(viewer.summary.problems.iter().filter(|problem| is_its(&problem.sites)));
    let is_of_link = |problem: &Problem| problem.link.as_ref().is_some_and(|(_, address)| *address == other.address());
    // Its card says the same, unless that had to cut a long reason.
    let has_card = other.state == State::NoContact
        && problems.iter().any(|problem| is_of_link(problem))
        && other.reason().is_none_or(|reason| reason.len() < REASON_MAX);
    Ok(html! {
        (crumbs(&[("/", html! { "Sites" })]))
        h1 { (name(other.name)) " " (other.pill()) }
        @if !has_card { p.lead { (explanation(other)) } }
        div.stack {
            @for problem in problems.into_iter().take(PROBLEMS_MAX) {
                @if problem.section == Section::Pending { (viewer.problem(problem, None)) }
                @else if has_card { (notice(problem.tone, &problem.title, &problem.body, &html! {})) }
            }
        }
        (details(viewer, other, expected_ms.map(|(ms, _)| ms), key_of(other.id())))
        (settings(viewer, other, &site.admissions().unwrap_or_default(), expected_ms))
        @if !behind.is_empty() {
            h2 #behind { "Sites behind it" } (sites::rows(viewer, paging.entries(&behind))) (paging.links())
        }
    })
}

fn explanation(other: &OtherSite) -> Markup {
    let usual = match other.state {
        State::UpToDate => "It is in contact, and no event waits for it.",
        State::Exchanging => "It is in contact, and events are on their way.",
        State::Connected => "It is in contact. The number of events that it lacks is not known.",
        State::Away => "It is not connected now, but was heard of within the expected time.",
        State::Unused => "Nobody has connected with this grant yet.",
        State::Paused => "Nothing is exchanged with it until it is resumed.",
        State::Stuck => "Not everything is exchanged.",
        State::NoContact | State::Troubled | State::Unknown => "",
    };
    html! {
        (usual)
        @if let Some(reason) = other.reason() { " " (message(reason, usize::MAX)) }
        @if let Some(problems) = other.status.and_then(|status| status.problems.as_ref()) { " " (message(problems, usize::MAX)) }
    }
}

/// Returns the facts that a site reports about itself.
fn reported(status: Option<&SiteStatus>) -> [(&'static str, Markup); 2] {
    let software = status.and_then(|status| status.software.as_deref());
    let disk_free = status.and_then(|status| status.disk_free).map(bytes);
    [("Software", software.map(name).unwrap_or_default()), ("Free disk", html! { (disk_free.unwrap_or_default()) })]
}

/// Shows the streams that a filter lets through.
fn streams(patterns: &[String]) -> Markup {
    let scopes = Vec::from_iter(patterns.iter().filter_map(|pattern| pattern.strip_prefix("*/")));
    let exactly = html! { code { (sentence(&patterns.join(", "))) } };
    match patterns {
        [] => html! { "Nothing" },
        [all] if all == "*" => html! { "All streams" },
        _ if scopes.is_empty() => exactly,
        _ => html! { "Of the scopes, only " (short_list(&scopes, BEHIND_MAX)) br; small.soft { (exactly) } },
    }
}

fn details(viewer: &Viewer, other: &OtherSite, expected_ms: Option<u64>, key: Markup) -> Markup {
    let (now_ms, [to_send, to_receive]) = (viewer.overview().now_ms, other.lags());
    let of_peer = |show: &dyn Fn(&PeerStatus) -> Option<Markup>| other.peer.and_then(show).unwrap_or_default();
    let whose = |any| html! { @if any { "Yes" } @else { "No" } };
    let reported_ms = other.status.and_then(|status| status.reported_ms);
    let link = [
        ("Events to send", to_send),
        ("Oldest of them", of_peer(&|peer| Some(html! { (age(peer.oldest_to_send_ms?, 0)) }))),
        ("Events to receive", to_receive),
        ("Last contact", html! { span.late[other.state == State::NoContact] { (other.last_contact(now_ms)) } }),
        ("Expected within", html! { (expected_ms.map(interval).unwrap_or_default()) }),
        ("Last report", reported_ms.map_or_else(|| faint("none"), |at_ms| html! { (ago(now_ms, at_ms)) })),
        ("Link", other.route()),
        ("Gets", of_peer(&|peer| peer.gets.as_deref().map(streams))),
        ("May send", of_peer(&|peer| peer.may_send.as_deref().map(streams))),
        ("May pass on events", of_peer(&|peer| peer.accepts_any.map(whose))),
    ];
    let identity = [
        ("URL", of_peer(&|peer| Some(html! { code { (sentence(peer.url.as_deref()?)) } }))),
        ("UUID", other.id().map(|id| copyable(&id.to_string())).unwrap_or_default()),
        ("Fingerprint of its key", key),
    ];
    html! {
        (facts(link.into_iter().chain(reported(other.status))))
        @if identity.iter().any(|(_, value)| !value.0.is_empty()) { div.long { (facts(identity)) } }
    }
}

/// Shows what a person can change about a site. `expected` is its interval, and true if somebody has set that.
fn settings(viewer: &Viewer, other: &OtherSite, admissions: &[Admission], expected: Option<(u64, bool)>) -> Markup {
    let (peer, expected_ms) = (other.name.to_owned(), expected.and_then(|(ms, is_set)| is_set.then_some(ms)));
    let mut intervals = Vec::from_iter(INTERVALS.into_iter().chain(expected_ms.map(|ms| ms / 1_000)));
    intervals.sort_unstable();
    intervals.dedup();
    html! {
        @if other.peer.is_some() || other.id().is_some() {
            h2 { "Manage" }
            div.card.settings {
                @if let Some(remedy) = other.remedy() {
                    (setting("Exchange", "Both sites go on writing during a pause.", html! {
                        (viewer.button(&remedy))
                        @if other.state != State::Paused { (viewer.button(&Action::Pause { peer: peer.clone() })) }
                    }))
                }
                @if other.peer.is_some() {
                    (setting("Expected contact", "If it is silent for longer, that is a problem.", html! {
                        form.search action="/action" {
                            input type="hidden" name="site" value=(peer);
                            select name="seconds" aria-label="Expected within" {
                                option value="" { @if let Some((ms, false)) = expected { (interval(ms)) " (default)" } @else { "Default" } }
                                @for seconds in intervals {
                                    option value=(seconds) selected[expected_ms == Some(seconds * 1_000)] { (interval(seconds * 1_000)) }
                                }
                            }
                            (viewer.submit(&Action::Expect { site: peer.clone(), seconds: String::new() }))
                        }
                    }))
                }
                @if let Some(id) = other.id() {
                    (setting("Lost, stolen or gone", "Revoking shuts it out. Retiring ends all waiting for it.", html! {
                        (replace_button(viewer, admissions, id))
                        (viewer.button(&Action::Revoke { site: id.to_string() }))
                        (viewer.button(&Action::Retire { site: id.to_string() }))
                    }))
                }
            }
        }
    }
}

/// Shows the button that leads to the invitation of a device in place of this one, if that keeps its rights.
fn replace_button(viewer: &Viewer, admissions: &[Admission], id: SiteId) -> Markup {
    let invitation = any_invitation(&id.to_string());
    html! {
        @if replaceable(admissions, id).is_none() {}
        @else if viewer.hindrance(&invitation).is_some() { (viewer.button(&invitation)) }
        @else { a.button href={ "/invite?replaces=" (id) } { (invitation.label()) } }
    }
}

fn this_site(viewer: &Viewer, id: Option<SiteId>, key: Markup) -> Markup {
    let overview = viewer.overview();
    let tone = |finding: &Finding| match finding.status {
        Status::Ok if viewer.age.is_old() || !finding.has_passed() => Tone::Unknown,
        status => Tone::of(status),
    };
    let (passed, mut others): (Vec<&Finding>, Vec<_>) = overview.checks.iter().partition(|one| tone(one) == Tone::Ok);
    others.sort_by_key(|finding| tone(finding));
    let figures = [
        ("Kind", html! { @if viewer.is_at_database() { "PostgreSQL" } @else { "Edge node" } }),
        ("Events", overview.events.map_or_else(|| faint("unknown"), |events| html! { (number(events)) })),
    ];
    let identity =
        [("UUID", id.map(|id| copyable(&id.to_string())).unwrap_or_default()), ("Fingerprint of its key", key)];
    html! {
        (crumbs(&[("/", html! { "Sites" })]))
        h1 { (name(&overview.name)) " " span.pill.neutral { "This site" } }
        (facts(figures.into_iter().chain(reported(overview.states.iter().find(|status| status.state == "here")))))
        @if id.is_some() { div.long { (facts(identity)) } }
        h2 { "Health checks" }
        @if overview.has(Part::Health) {
            @if !others.is_empty() { div.card { @for finding in &others { (check(finding, tone(finding))) } } }
            @if !passed.is_empty() {
                details.card.folded {
                    summary { (pill(Tone::Ok, "OK")) " " (count(passed.len() as u64, "check")) " passed" }
                    @for finding in &passed { (check(finding, Tone::Ok)) }
                }
            }
        } @else {
            (empty(EXCLAMATION, "They cannot be read", html! { "The page " a href="/" { "Sites" } " says why." }))
        }
    }
}

/// Shows a health check as a line that unfolds to its whole message and its advice.
fn check(finding: &Finding, tone: Tone) -> Markup {
    let (text, section) = (&finding.message, Section::of_check(&finding.check));
    let summary = abridged(text);
    let mut remedies = Vec::from_iter(finding.problems.iter().map(|problem| &problem.steps));
    remedies.dedup();
    let is_cut = summary.contains('…');
    html! {
        details.check {
            summary { b { (name(&capitalized(&finding.check.replace('_', " ")))) } (pill(tone, tone.word())) (brief(&summary)) }
            div {
                @if is_cut { details.fix { summary { b { "Show all names" } } p.soft { (advice(text)) } } }
                @else { p.soft { (advice(text)) } }
                @for steps in remedies.iter().take(PROBLEMS_MAX) { (instructions(steps)) }
                p { a.button href=(section.path()) { "Open " (section.title()) } }
            }
        }
    }
}
