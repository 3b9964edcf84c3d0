//! The page Devices: invitations, the sites that are known here, and revocations.

use maud::{Markup, html};

use crate::error::Result;
use crate::site::inspect::{Inspect, OpenCode};
use crate::site::trust::Rows;
use crate::web::action::Action;
use crate::web::layout::{Viewer, error_text};
use crate::web::overview::concerns_a_part;
use crate::web::pages::table;
use crate::web::paging::Paging;
use crate::web::text::{age, name, sentence};

/// Maximum entries of each list on one page.
const ENTRIES_MAX: usize = 50;

pub fn page(viewer: &Viewer, site: &dyn Inspect, query: &str) -> Result<Markup> {
    let overview = &viewer.overview;
    let (known, revocations) = (texts::<3>(site.trust().sites()?), site.trust().revocations().map(texts::<6>));
    let is_own = |id: &str| overview.known.iter().any(|known| known.is_own && known.id.to_string() == id);
    let is_revoked =
        |id: &str| revocations.iter().flatten().any(|[.., counts, _, site]| site == id && counts == "true");
    let devices: Vec<_> = known.iter().filter(|[_, id, _]| !is_own(id)).collect();
    let codes = part(site.codes(), |codes| {
        let row = |code: &OpenCode| {
            let is_known = known.iter().any(|[name, ..]| *name == code.name);
            let state = if is_known { "a site of this name is known" } else { "not used yet" };
            vec![name(&code.name), html! { (age(code.expires_ms, overview.now_ms)) }, html! { (state) }]
        };
        list(query, &codes, "No code is open.", &["Device", "Valid for", "State"], row)
    })?;
    let device = |[device, id, fingerprint]: &&[String; 3]| {
        // A site chooses its own name, which may be that of another.
        let revoke = Action::Revoke { site: id.clone() };
        vec![
            name(device),
            html! { @if fingerprint.is_empty() { "unknown" } @else { code { (fingerprint) } } },
            if is_revoked(id) {
                html! { "revoked" }
            } else {
                viewer.button(&revoke)
            },
        ]
    };
    let devices = list(query, &devices, "No other site is known here.", &["Site", "Key", "Revoke"], device);
    let revocation = |[device, by, time, counts, not_heard, site]: &[String; 6]| {
        let site = site.clone();
        vec![
            name(device),
            html! { "at " (name(by)) ", " (time) @if counts != "true" { "; it does not count here" } },
            if not_heard.is_empty() {
                html! { "all have heard" }
            } else {
                sentence(not_heard)
            },
            html! { @if *by == overview.name { (viewer.button(&Action::TakeBack { site })) } },
        ]
    };
    let headings = ["Site", "Revoked", "Have not heard", "Undo"];
    let revoked = part(revocations.clone(), |all| list(query, &all, "No site is revoked.", &headings, revocation))?;
    Ok(html! {
        h1 { "Devices" }
        h2 { "Invite a device" } (invitation(viewer))
        h2 { "Codes" } (codes)
        h2 { "Sites" } (devices)
        h2 { "Revocations" } (revoked)
    })
}

/// Returns rows whose NULLs are empty.
fn texts<const N: usize>(rows: Rows) -> Vec<[String; N]> {
    rows.into_iter().map(|row| std::array::from_fn(|at| row.get(at).cloned().flatten().unwrap_or_default())).collect()
}

/// Shows a part of the page, or why this person cannot read it now.
fn part<T>(read: Result<T>, show: impl FnOnce(T) -> Markup) -> Result<Markup> {
    match read {
        Err(error) if concerns_a_part(&error) => Ok(html! { p { "These cannot be read." } (error_text(&error)) }),
        read => read.map(show),
    }
}

fn list<T>(query: &str, all: &[T], if_empty: &str, headings: &[&str], row: impl Fn(&T) -> Vec<Markup>) -> Markup {
    let paging = Paging::of(query, all.len(), ENTRIES_MAX);
    html! {
        @if all.is_empty() { p { (if_empty) } } @else { (table(headings, paging.entries(all).iter().map(row))) }
        (paging.links("/devices", ""))
    }
}

fn invitation(viewer: &Viewer) -> Markup {
    let [name, address, push, pull, days] = [const { String::new() }; 5];
    let is_off = viewer.hindrance(&Action::Invite { name, address, push, pull, days }).is_some();
    html! {
        form.fields action="/action" {
            input type="hidden" name="do" value="invite";
            label { "Name " input name="name" required; }
            label { "Address of this site, for the device " input name="address" placeholder="grpc://hub.example"; }
            label { "Streams that it may send " input name="push" placeholder="all"; }
            label { "Streams that it may get " input name="pull" placeholder="all"; }
            label { "Days for which the code is valid " input name="days" type="number" min="1" max="3650" placeholder="1, by stick 90"; }
            p { button disabled[is_off] { "Invite" } }
        }
    }
}
