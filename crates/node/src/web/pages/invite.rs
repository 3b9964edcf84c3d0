//! The form that invites a device, or replaces one.

use maud::{Markup, html};

use crate::error::{Error, Kind, Result};
use crate::site::inspect::Inspect;
use crate::web::action::Action;
use crate::web::admit::replaceable;
use crate::web::form::filled;
use crate::web::parts::{crumbs, optional};
use crate::web::text::name;
use crate::web::viewer::Viewer;

/// Returns an invitation without details, which stands for all that replace this site, or none if that is empty.
pub fn any_invitation(replaces: &str) -> Action {
    let [name, address, push, pull, days, scopes] = [const { String::new() }; 6];
    Action::Invite { name, address, push, pull, days, scopes, replaces: replaces.to_owned() }
}

pub fn page(viewer: &Viewer, site: &dyn Inspect, query: &str) -> Result<Markup> {
    let replaces = filled(query, "replaces").unwrap_or_default();
    let admissions = if replaces.is_empty() { Vec::new() } else { site.admissions()? };
    let replaced = replaces.parse().ok().and_then(|id| replaceable(&admissions, id));
    if replaced.is_none() && !replaces.is_empty() {
        return Err(Error::new(Kind::NotFound, "the device to replace was not admitted here"));
    }
    let usual = if replaced.is_some() { "The same as before" } else { "All streams" };
    let example = if viewer.is_at_database() { "postgres://hub.example/shop" } else { "grpc://hub.example:4862" };
    Ok(html! {
        (crumbs(&[("/devices", html! { "Devices" })]))
        @if let Some(replaced) = &replaced {
            h1 { "Replace " (name(replaced)) }
            p.lead { "This revokes the present device, and makes a code for its successor." }
        } @else {
            h1 { "Invite a device" }
            p.lead { "You get a secret code, with which one device can join this site. It may then send and get all streams." }
        }
        form.card.sheet.fields action="/action" {
            @if let Some(replaced) = &replaced {
                input type="hidden" name="name" value=(replaced);
                input type="hidden" name="replaces" value=(replaces);
            } @else {
                label { "Name" input name="name" required autocomplete="off" placeholder="tablet-3"; }
            }
            label {
                "Address of this site"
                input name="address";
                small { "How the device reaches it, such as " code { (example) } " or " code { "file:///media/stick" } }
            }
            label {
                "Scopes"
                input name="scopes" placeholder=(if replaced.is_some() { "The same as before" } else { "All" });
                small { "If tables have scopes, those whose rows it gets, such as " code { "north, south" } }
            }
            (optional("Limit its streams, or change how long the code is valid", html! {
                label {
                    "Streams that it may send"
                    input name="push" placeholder=(usual);
                    small { "Names or patterns, such as " code { "sales, stock*" } }
                }
                label { "Streams that it may get" input name="pull" placeholder=(usual); }
                label {
                    "Days for which the code is valid"
                    input name="days" type="number" min="1" max="3650";
                    small { "By default 1 day, or 90 for a stick" }
                }
            }))
            p.buttons { (viewer.submit(&any_invitation(&replaces))) a href="/devices" { "Cancel" } }
        }
    })
}
