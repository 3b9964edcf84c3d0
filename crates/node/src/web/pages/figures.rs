//! The figures at the top of the page Sites, with their plots.

use gundb_core::health::{Check, Finding, Status};
use maud::{Markup, html};

use crate::web::parts::Tone;
use crate::web::parts::plot::{Series, plot};
use crate::web::site_state::{OtherSite, State};
use crate::web::text::{age, ago, number};
use crate::web::viewer::Viewer;

/// The result of the self-check, as a tile shows it.
#[derive(Debug, PartialEq, Eq)]
pub struct Comparison {
    pub tone: Tone,
    pub result: &'static str,
    pub detail: String,
}

pub fn figures(viewer: &Viewer, sites: &[OtherSite]) -> Markup {
    let (figures, plots, is_old) = (viewer.summary.figures, &viewer.summary.plots, viewer.age.is_old());
    let span = match plots.span_ms {
        0..1_000 => "No history yet".to_owned(),
        3_500_000.. => "Last hour".to_owned(),
        span_ms => format!("Last {}", age(span_ms, 0)),
    };
    let tile = |title: &str, figure: Option<Markup>, series: &Series, full: u64| {
        html! {
            div.card {
                span { (title) }
                b { @match figure.filter(|_| !is_old) { Some(figure) => (figure), None => span.soft { "Unknown" } } }
                (plot(series, full, &format!("{title}, {span}")))
                small aria-hidden="true" { (span) }
            }
        }
    };
    let all = sites.len() as u64;
    let in_contact = figures.in_contact.map(|sites| html! { @if all == 0 { span.soft { "No peers" } } @else { (number(sites)) small { " of " (number(all)) } } });
    let is_partial =
        sites.iter().any(|site| site.peer.is_some() && site.state != State::Unused && site.unsent().is_none());
    let to_send = figures.to_send.map(|events| html! { @if is_partial { small { "at least " } } (number(events)) });
    let rate = plots.rate.map(|rate| html! { (number(rate)) });
    let rate = rate.or_else(|| figures.events.map(|_| html! { span.soft { "Measuring" } }));
    let overview = viewer.overview();
    let Comparison { tone, result, detail } =
        comparison(overview.check(Check::SelfCheck).filter(|_| !is_old), overview.now_ms);
    html! {
        div.figures {
            (tile("Sites in contact", in_contact, &plots.in_contact, all))
            (tile("Events to send", to_send, &plots.to_send, 0))
            (tile("New events a minute", rate, &plots.rates, 0))
            a.card href="/tables" {
                span { "Rows and their events" }
                @if matches!(tone, Tone::Neutral | Tone::Unknown) { b.soft { (result) } }
                @else { b class=(tone.class()) { i aria-hidden="true" { (tone.sign()) } (result) } }
                small { (detail) }
            }
        }
    }
}

/// Reads the check `self_check`. Its status is OK before the first walk too, so only its figures are evidence.
pub fn comparison(finding: Option<&Finding>, now_ms: u64) -> Comparison {
    let of = |tone, result, detail: &str| Comparison { tone, result, detail: detail.to_owned() };
    let Some(Finding { status, figures, evidence_ms, .. }) = finding else { return of(Tone::Unknown, "Unknown", "") };
    let counts = figures.get("walked").zip(figures.get("relations"));
    match (status, counts, evidence_ms.map(|at_ms| ago(now_ms, at_ms))) {
        (Status::Critical | Status::Warning, ..) => of(Tone::of(*status), "Different", "Some rows need mending"),
        (Status::Unknown, ..) => of(Tone::Unknown, "Unknown", "There is no recent comparison"),
        (_, None, _) => of(Tone::Unknown, "Unknown", "This version of the extension does not tell"),
        (_, Some((_, 0)), _) => of(Tone::Neutral, "No rows", "No views or tracked tables"),
        (_, _, None) => of(Tone::Neutral, "Not checked", "The first comparison is yet to come"),
        (_, Some((walked, all)), Some(when)) if walked == all => of(Tone::Ok, "Equal", &format!("Compared {when}")),
        (_, Some((walked, all)), Some(when)) => {
            of(Tone::Neutral, "Partly checked", &format!("{walked} of {all} tables and views were equal {when}"))
        }
    }
}

#[cfg(test)]
mod tests {
    use gundb_core::health::Tool;
    use gundb_core::self_check::{Checked, INTERVAL_MS, Record, finding};

    use super::*;

    #[test]
    fn rows_are_called_equal_only_after_a_walk_through_all() {
        const NOW: u64 = 1_800_000_000_000;
        let walk = |walked_ms, differing| Checked {
            record: Record { walked_ms, differing, ..Record::default() },
            ..Checked::default()
        };
        let shown = |all: &[Checked]| comparison(Some(&finding(all, NOW, INTERVAL_MS, Tool::Sql)), NOW);
        let (recent, never) = (walk(Some(NOW - 180_000), 0), walk(None, 0));
        let equal = Comparison { tone: Tone::Ok, result: "Equal", detail: "Compared 3 minutes ago".to_owned() };
        assert_eq!(shown(&[recent.clone(), recent.clone()]), equal);
        let others =
            [vec![], vec![never.clone()], vec![recent, never], vec![walk(Some(NOW), 1)], vec![walk(Some(1), 0)]];
        assert_eq!(
            others.map(|all| shown(&all).result),
            ["No rows", "Not checked", "Partly checked", "Different", "Unknown"]
        );
    }
}
