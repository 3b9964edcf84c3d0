//! The problems that health checks have found, by their codes and subjects.

use std::collections::BTreeMap;

use gundb_core::health::{self, Code, Finding};
use maud::html;

use crate::web::action::Action;
use crate::web::form::address;
use crate::web::parts::{Tone, instructions};
use crate::web::problem::repeats::Repeats;
use crate::web::problem::{MESSAGE_MAX, Problem, SINGLE_MAX};
use crate::web::section::Section;
use crate::web::text::{abridged, message, name, number, short_list};

/// Returns a card for each problem, or one for all of a code if they are many or have one remedy.
pub fn problems<'a>(
    found: impl Iterator<Item = (&'a Finding, &'a health::Problem)>,
    repeats: &Repeats,
) -> Vec<Problem> {
    let mut groups: BTreeMap<_, Vec<&health::Problem>> = BTreeMap::new();
    for (finding, problem) in found {
        groups.entry((finding.check.as_str(), problem.code)).or_default().push(problem);
    }
    let mut cards = Vec::new();
    for ((check, code), all) in groups {
        let has_one_cause = matches!(code, Code::ClashChangedRows | Code::FollowerStuck);
        let on_one_card = if all.len() > SINGLE_MAX || has_one_cause { all.len() } else { 1 };
        let others = Vec::from_iter(repeats.get(&code).into_iter().flatten().map(String::as_str));
        cards.extend(all.chunks(on_one_card).filter_map(|alike| Some(card(check, alike.first()?, alike, &others))));
    }
    cards
}

/// `others` are the sites that report the same.
fn card(check: &str, first: &health::Problem, all: &[&health::Problem], others: &[&str]) -> Problem {
    let title = match first.code {
        Code::Unclassified | Code::CheckFailed => html! { (first.code.title()) ": " (name(check)) },
        code => html! { (code.title()) },
    };
    // The page Consumers has buttons for these.
    let has_buttons = matches!(first.code, Code::ConsumerOverdue | Code::EventsParked);
    let body = html! {
        @for one in all.iter().take(SINGLE_MAX) {
            // Only the whole message of an older server says what is wrong.
            @if one.code == Code::Unclassified { p { (message(&one.message, usize::MAX)) } }
            @else { p { (message(&abridged(&one.message), 2 * MESSAGE_MAX)) } }
        }
        @if all.len() > SINGLE_MAX { p { "And " (number((all.len() - SINGLE_MAX) as u64)) " more like these." } }
        @if !others.is_empty() && first.code != Code::FollowerStuck { p { "Also reported by " (short_list(others, SINGLE_MAX + 1)) "." } }
        @if !has_buttons && !is_mended_on_tables(first.code) { (instructions(&first.steps)) }
    };
    let section = Section::of_check(check);
    let link = match (first.code, &first.subject) {
        (Code::OrderStuck | Code::OrderIncomplete | Code::OrderOverdue | Code::OrderDropsValues, Some(id)) => {
            Some(("Show order".to_owned(), address("/order", &[("id", id)])))
        }
        (Code::Overlaps | Code::KeyGivenTwice, _) => Some(("Show overlaps".to_owned(), "/tables#overlaps".to_owned())),
        (Code::FollowerStuck | Code::StepFailed, _) => Some(("Show steps".to_owned(), "/tables#steps".to_owned())),
        // The page Streams knows nothing of these. The card has the steps.
        (Code::RetentionGap | Code::ViewPartial | Code::KeptStateStale | Code::KeptStateUnforgotten, _) => None,
        _ if section == Section::Sites => None,
        _ => Some((format!("Open {}", section.title()), section.path().to_owned())),
    };
    let tone = all.iter().map(|one| Tone::of(one.status)).min().unwrap_or(Tone::Unknown);
    Problem {
        section,
        link,
        code: Some(first.code),
        remedy: (first.code == Code::SelfCheckOverdue).then_some(Action::SelfCheck),
        ..Problem::new(tone, title, body)
    }
}

/// Returns true if the page Tables lists the rows behind such a problem, with buttons that mend them.
fn is_mended_on_tables(code: Code) -> bool {
    matches!(code, Code::RowsDiffer | Code::ClashChangedRows)
}
