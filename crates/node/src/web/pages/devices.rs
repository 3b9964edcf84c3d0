//! The page Devices: the sites that are known here, codes, and revocations.

use std::collections::{BTreeMap, BTreeSet};

use gundb_core::SiteId;
use maud::{Markup, html};

use crate::error::Result;
use crate::site::PeerStatus;
use crate::site::admin::{Code, CodeState};
use crate::site::inspect::Inspect;
use crate::web::action::Action;
use crate::web::form::filled;
use crate::web::overview::Part;
use crate::web::pages::invite::any_invitation;
use crate::web::pages::texts;
use crate::web::paging::Paging;
use crate::web::parts::table::{Column, Row, table};
use crate::web::parts::{MAGNIFIER, Tone, accent_pill, empty, link_button, pill, readable, search, setting};
use crate::web::section::Section;
use crate::web::site_state::OtherSite;
use crate::web::text::{age, ago, interval, name, natural_order, parse_moment, short_list};
use crate::web::viewer::Viewer;

/// Maximum entries of each list on one page.
const ENTRIES_MAX: usize = 10;

/// A row of `gundb.revocation`: name, revoked by, time, counts, not heard, UUID.
type Revocation = [String; 6];

/// A site that is known here.
struct Device<'a> {
    name: &'a str,
    id: &'a str,
    /// None if it is gone, or if its state is not known.
    listed: Option<&'a OtherSite<'a>>,
    /// The words for a site that is revoked or retired.
    end: Option<&'static str>,
    is_revoked: bool,
}

pub fn page(viewer: &Viewer, site: &dyn Inspect, query: &str) -> Result<Markup> {
    let (overview, sites) = (viewer.overview(), viewer.other_sites());
    let part = filled(query, "name").unwrap_or_default();
    let is_chosen = |name: &str| name.to_lowercase().contains(&part.to_lowercase());
    let (known, revocations) = (texts::<3>(site.trust().sites()?), site.trust().revocations().map(texts::<6>));
    // The worst state of each site counts.
    let listed: BTreeMap<String, &OtherSite> =
        sites.iter().rev().filter_map(|site| Some((site.id()?.to_string(), site))).collect();
    let read: BTreeMap<String, bool> =
        overview.known.iter().map(|known| (known.id.to_string(), known.is_own)).collect();
    let has_states = overview.has(Part::Peers) && overview.has(Part::Reports) && revocations.is_ok();
    let retired: BTreeSet<String> = site.retired().unwrap_or_default().iter().map(SiteId::to_string).collect();
    let mut devices = Vec::new();
    for [name, id, _] in known.iter().filter(|[_, id, _]| read.get(id) != Some(&true)) {
        let is_revoked = revocations.iter().flatten().any(|[.., counts, _, of]| of == id && counts == "true");
        let listed = listed.get(id).copied();
        // The list of states has all sites that are neither revoked nor retired.
        let is_retired = has_states && listed.is_none() && read.contains_key(id) && !overview.states.is_empty();
        let end = match (is_revoked, retired.contains(id)) {
            (true, true) => Some("Revoked and retired"),
            (true, false) => Some("Revoked"),
            (false, is_known) => (is_known || is_retired).then_some("Retired"),
        };
        devices.push(Device { name, id, listed, end, is_revoked });
    }
    let total = devices.len();
    devices.retain(|device| is_chosen(device.name));
    devices.sort_by_cached_key(|one| {
        (one.end.is_some(), one.listed.map_or(Tone::Unknown, |site| site.tone), natural_order(one.name))
    });
    let codes = readable(site.codes(), |mut all| {
        all.retain(|code| is_chosen(&code.name));
        codes(viewer, all, site.now_ms().unwrap_or(overview.now_ms), query)
    })?;
    Ok(html! {
        h1 { "Devices" }
        p.lead { "The sites and devices that are known here. Open one to revoke, retire or replace it." }
        (viewer.problems_of(Section::Devices))
        div.card.settings {
            (setting("Add a device", "It joins with a secret code, once.", html! {
                span.main-action { (viewer.button_to(&any_invitation(""), "Invite a device", "/invite")) }
            }))
            (setting("Scopes", "Give a site the rows of one more shop or clinic, or withdraw them.", html! {
                form.search action="/action" {
                    input name="name" required autocomplete="off" placeholder="Site" aria-label="Site" size="10";
                    input name="scope" required autocomplete="off" placeholder="Scope" aria-label="Scope" size="10";
                    select name="way" aria-label="Change" { option value="give" { "Give" } option value="withdraw" { "Withdraw" } }
                    (viewer.submit(&Action::Scope { name: String::new(), scope: String::new(), way: String::new() }))
                }
            }))
        }
        @if total > 0 { h2 { "Known devices" } }
        @if total > ENTRIES_MAX || !part.is_empty() { div.tools { (search("name", "Name", &part)) } }
        @if total == 0 && !sites.is_empty() {
            (empty(Section::Devices.icon(), "No peer has identified itself yet", html! {
                "A peer appears here once its events have arrived. Until then, it is on the page " a href="/" { "Sites" } "."
            }))
        } @else if total == 0 { (empty(Section::Devices.icon(), "No other site is known here", html! { "A device appears here once it has joined." })) }
        @else if devices.is_empty() { (empty(MAGNIFIER, "No device matches", html! {})) }
        @else { (self::devices(viewer, site, &devices, query)) }
        (codes)
        (readable(revocations.clone(), |mut all| {
            all.retain(|[name, ..]| is_chosen(name));
            self::revocations(viewer, &all, &retired, query)
        })?)
    })
}

/// Returns the time within which a peer is expected, and true if somebody has set it. `set` has those of a database, or
/// is None if they cannot be read.
pub fn expected_ms(peer: &PeerStatus, set: Option<&BTreeMap<String, u64>>) -> Option<(u64, bool)> {
    let expected_ms = peer.expected_ms.or(set?.get(&peer.name).copied());
    let link = PeerStatus::links(&[PeerStatus { expected_ms, ..peer.clone() }], 0).pop()?;
    Some((link.interval_ms(), expected_ms.is_some()))
}

fn devices(viewer: &Viewer, site: &dyn Inspect, all: &[Device], query: &str) -> Markup {
    let intervals = site.expected_intervals().ok();
    let paging = Paging::of(query, all.len(), ENTRIES_MAX);
    let columns = [
        Column::Text("Device"),
        Column::State("State"),
        Column::MinorText("Link"),
        Column::Text("Last contact"),
        Column::Text("Expected within"),
        Column::Buttons,
    ];
    let row = |device: &Device| {
        let listed = device.listed.filter(|_| device.end.is_none());
        let expected = listed.and_then(|site| expected_ms(site.peer?, intervals.as_ref()));
        let cells = vec![
            listed.map_or_else(|| name(device.name), OtherSite::link),
            match (device.end, listed) {
                (Some(end), _) => pill(Tone::Neutral, end),
                (None, listed) => listed.map_or_else(|| pill(Tone::Unknown, "Unknown"), OtherSite::pill),
            },
            listed.map(OtherSite::route).unwrap_or_default(),
            listed.map(|site| site.last_contact(viewer.overview().now_ms)).unwrap_or_default(),
            html! { (expected.map(|(ms, _)| interval(ms)).unwrap_or_default()) },
            html! {
                @if let Some(site) = listed { (link_button("Manage", &site.address())) }
                // A site chooses its own name, which may be that of another.
                @else if !device.is_revoked { (viewer.button(&Action::Revoke { site: device.id.to_owned() })) }
            },
        ];
        Row { cells, is_past: device.end.is_some() }
    };
    html! { (table(&columns, paging.entries(all).iter().map(row))) (paging.links()) }
}

fn codes(viewer: &Viewer, mut all: Vec<Code>, now_ms: u64, query: &str) -> Markup {
    all.sort_by_key(|code| code.state(now_ms));
    let paging = Paging::named("codes", query, all.len(), ENTRIES_MAX);
    let row = |code: &Code| {
        let state = code.state(now_ms);
        let (pill, text) = match state {
            CodeState::Open => (accent_pill("○", "Open"), format!("Valid for {}.", age(code.expires_ms, now_ms))),
            CodeState::Used => (pill(Tone::Neutral, "Used"), "A device has joined with it.".to_owned()),
            CodeState::Expired => {
                (pill(Tone::Neutral, "Expired"), format!("It ended {}.", ago(now_ms, code.expires_ms)))
            }
            CodeState::Withdrawn => (pill(Tone::Neutral, "Withdrawn"), "Nobody can join with it.".to_owned()),
        };
        let withdraw = html! { @if state == CodeState::Open { (viewer.button(&Action::WithdrawCode { name: code.name.clone() })) } };
        Row { cells: vec![name(&code.name), pill, html! { (text) }, withdraw], is_past: state != CodeState::Open }
    };
    let columns = [Column::Text("For"), Column::State("State"), Column::Prose("Details"), Column::Buttons];
    html! { @if !all.is_empty() { h2 #codes { "Codes" } (table(&columns, paging.entries(&all).iter().map(row))) (paging.links()) } }
}

fn revocations(viewer: &Viewer, all: &[Revocation], retired: &BTreeSet<String>, query: &str) -> Markup {
    let (paging, overview) = (Paging::named("revocations", query, all.len(), ENTRIES_MAX), viewer.overview());
    let columns = [
        Column::Text("Device"),
        Column::Text("Revoked"),
        Column::MinorText("At site"),
        Column::Prose("Details"),
        Column::Buttons,
    ];
    let row = |[device, by, time, counts, not_heard, site]: &Revocation| {
        vec![
            name(device),
            html! { (parse_moment(time).map(|at_ms| ago(overview.now_ms, at_ms)).unwrap_or_default()) },
            name(by),
            html! {
                @if counts != "true" { (pill(Tone::Warning, "Does not count here")) " " }
                @if not_heard.is_empty() { "Known to all sites." }
                @else { "Not yet known to " (short_list(&Vec::from_iter(not_heard.split(", ")), 3)) "." }
            },
            html! {
                @if *by == overview.name { (viewer.button(&Action::TakeBack { site: site.clone() })) }
                @if !retired.contains(site) { (viewer.button(&Action::Retire { site: site.clone() })) }
            },
        ]
    };
    html! {
        @if !all.is_empty() {
            h2 #revocations { "Revocations " small { "Forgetting waits for a device until you retire it" } }
            (table(&columns, paging.entries(all).iter().map(row)))
            (paging.links())
        }
    }
}
