//! Events that wait or were refused, by their causes.

use std::collections::{BTreeMap, BTreeSet};

use maud::html;

use crate::web::action::Action;
use crate::web::form::address;
use crate::web::overview::{Overview, Waiting};
use crate::web::parts::Tone;
use crate::web::problem::{MESSAGE_MAX, Problem};
use crate::web::section::Section;
use crate::web::text::{abridged, advice, count, message, short_name};

/// A kind of `gundb pending`, in words.
pub struct Kind {
    pub tone: Tone,
    /// The state in a list.
    pub word: &'static str,
    /// The thing that waits.
    noun: &'static str,
    /// The end of a sentence about one such thing, or about several, after "is" or "are".
    predicate: &'static str,
    what_to_do: &'static str,
}

impl Kind {
    pub fn of(kind: &str) -> Kind {
        let of = |tone, word, noun, predicate, what_to_do| Kind { tone, word, noun, predicate, what_to_do };
        let warning = |word, noun, predicate, what_to_do| of(Tone::Warning, word, noun, predicate, what_to_do);
        match kind {
            "key" => warning(
                "View is behind",
                "event",
                "not yet shown by",
                "gundb tries again every minute. If this stays, correct the constraint or trigger of the view's table.",
            ),
            "row" => warning(
                "Table is behind",
                "change",
                "not yet shown by",
                "gundb tries again every minute. If this stays, alter the table so that it takes the row.",
            ),
            "result" => {
                warning("Left out", "row", "left out of", "Correct the query, as with nullif around a divisor.")
            }
            "event" => warning("Left out", "event", "left out of", "Correct the view and retry, or revert the event."),
            "forget" => warning(
                "Not forgotten",
                "event",
                "not forgotten as ordered",
                "If a constraint of yours rejects what is left of the event, correct it. Otherwise the order has yet \
                 to arrive.",
            ),
            "table" => warning(
                "Rejected",
                "transaction",
                "rejected by a table",
                "Correct the constraint, index or trigger on the stream's table, then retry.",
            ),
            "stream" => warning(
                "No stream",
                "transaction",
                "waiting for a stream",
                "Create the stream, unless it is about to arrive.",
            ),
            "time" => warning(
                "From the future",
                "transaction",
                "dated in the future",
                "Correct the clock of that site, then run there: gundb restamp",
            ),
            "bundle" => warning(
                "Too early",
                "bundle",
                "waiting for earlier events",
                "Bring the earlier bundle, unless it is on its way.",
            ),
            "fork" => of(
                Tone::Critical,
                "Fork",
                "transaction",
                "refused: two histories have one name",
                "A copy of that site is in use. Make the copy a site of its own: gundb init --new-identity --name NAME",
            ),
            "malformed" => of(
                Tone::Critical,
                "Invalid",
                "transaction",
                "refused as invalid",
                "Find out which program wrote the events. Update gundb at the site that sent them.",
            ),
            "behind" => of(Tone::Neutral, "Queued", "transaction", "waiting for another one", ""),
            _ => of(Tone::Unknown, "Unknown", "item", "pending", ""),
        }
    }
}

/// Returns a problem for each kind and view, or for each kind and site. What only waits for these is not counted.
pub fn problems(overview: &Overview) -> Vec<Problem> {
    let mut groups: BTreeMap<_, Vec<&Waiting>> = BTreeMap::new();
    for one in overview.entries().filter(|one| one.pending.kind != "behind") {
        let view = one.pending.view.as_deref();
        let site = one.site.as_deref().filter(|_| view.is_none() && one.missing.is_none());
        groups.entry((one.pending.kind.as_str(), view, site, one.missing.as_deref())).or_default().push(one);
    }
    groups.into_values().filter_map(|all| Some(problem(all.first()?, &all))).collect()
}

fn problem(first: &Waiting, all: &[&Waiting]) -> Problem {
    let (pending, kind) = (&first.pending, Kind::of(&first.pending.kind));
    let sites: BTreeSet<&str> = all.iter().filter_map(|one| one.site.as_deref()).collect();
    let site = sites.first().copied().filter(|_| sites.len() == 1);
    let title = html! {
        (count(all.len() as u64, kind.noun))
        @if let Some(site) = site { " from " (short_name(site)) }
        @if all.len() == 1 { " is " } @else { " are " } (kind.predicate)
        @if matches!(pending.kind.as_str(), "key" | "row" | "event" | "result") { " " (short_name(pending.view.as_deref().unwrap_or("a view"))) }
    };
    let body = html! {
        p { (message(&abridged(&pending.reason), MESSAGE_MAX)) }
        p.remedy { (advice(kind.what_to_do)) }
    };
    let fields = [("kind", Some(pending.kind.as_str())), ("view", pending.view.as_deref()), ("site", site)];
    let fields: Vec<_> = fields.into_iter().filter_map(|(name, value)| Some((name, value?))).collect();
    Problem {
        section: Section::Pending,
        since_ms: all.iter().filter_map(|one| one.pending.since_ms).min(),
        sites: sites.iter().map(|site| (*site).to_owned()).collect(),
        link: Some(("Show events".to_owned(), address(Section::Pending.path(), &fields))),
        remedy: match pending.kind.as_str() {
            "key" | "row" | "event" | "table" => Some(Action::Retry),
            "time" => Some(Action::Accept),
            "stream" => first.missing.clone().map(|stream| Action::Declare { stream }),
            _ => None,
        },
        ..Problem::new(kind.tone, title, body)
    }
}
