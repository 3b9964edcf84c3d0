//! Warnings about all that kept state cannot follow. Each lasts until the owner accepts it, or discards the state.

use gundb_core::health::{Code, Problem, Tool};
use gundb_core::kept_state::{KeptContent, KeptState};
use gundb_core::members::restored_ms;
use gundb_core::retention::RetainedLog;
use gundb_core::{Clock, quantity};

use super::forgetting::requests_of;
use super::{Entries, KeptError, LocalView};

// The words by which the owner accepts problems. That of an order is its id.
pub(super) const REVERTS: &str = "reverts";
pub(super) const LEFT_OUT: &str = "left-out";
pub(super) const DEFINITION: &str = "definition";
pub(super) const MISSED_ORDERS: &str = "missed-orders";
pub(super) const RESTORED: &str = "restored";
pub(super) const RESTAMPED: &str = "restamped";
pub(super) const REPEATED: &str = "repeated";
pub(super) const FORGOTTEN: &str = "forgotten";

/// Returns the problems of a kept view, for the health check `retention`, given the orders that this site has missed.
pub fn problems<L: RetainedLog<Error: From<KeptError>>>(
    log: &L,
    entries: impl Entries<L::Error>,
    view: &LocalView,
    missed: &Clock,
    tool: Tool,
) -> Result<Vec<Problem>, L::Error> {
    let kept = view.kept()?;
    let state = kept.state(&entries)?;
    let mut problems = Vec::new();
    let name = &view.name;
    let warning = |message: String| Problem::warning(Code::KeptStateUnforgotten, message).about(name);
    let may_have = |what: &str, word: &str| {
        let name = tool.quote(name);
        let discard = tool.either(
            format!("SELECT gundb.discard_kept_row({name}, 'KEY');"),
            format!("gundb view discard-kept {name} --key KEY"),
        );
        warning(format!("The kept rows of view {} may have content of {what}.", view.name))
            .command(
                "The view may not show them all. List them by",
                tool.call("kept_keys", "view kept-keys", &view.name),
            )
            .command("Discard each row that tells of it by", discard)
            .command("Once none does, run", accept(&view.name, word, tool))
    };
    if state.lacks_any_of(missed) {
        problems.push(
            may_have("orders to forget that this site does not get", MISSED_ORDERS)
                .advise("The list of orders at the other sites has their keys."),
        );
    }
    for request in if state.requests.is_empty() { Vec::new() } else { requests_of(log, &view.stream)? } {
        let id = request.first.request.to_string();
        let hidden = request.first.key.as_ref().map(|key| kept.hidden() + &KeptState::name_of_event_key(key));
        let is_lost = || hidden.map_or(Ok(false), |hidden| entries(&hidden).map(|rows| rows.is_empty()));
        problems.push(match state.requests.get(&request.first.request) {
            Some(KeptContent::Unknown) if request.is_by_key() && request.first.key.is_none() => {
                may_have(&format!("order {id}, which stays open and has come without its key"), &id).advise(
                    "Compare the view with a site that keeps all events: those rows are missing there, or differ.",
                )
            }
            Some(KeptContent::Unknown) => may_have(&format!("order {id}, which stays open"), &id),
            Some(KeptContent::Hidden) if !request.is_in_force() && is_lost()? => {
                warning(format!("The rows of view {name} that order {id} has hidden are gone, as after a dump."))
                    .command("A base backup may have them. To do without them, run", accept(&view.name, &id, tool))
            }
            Some(KeptContent::Hidden) if restored_ms(log, [&request])?.is_some() => warning(format!(
                "Order {id} was restored with events that the hidden rows of view {name} may have too."
            ))
            .command("If all old events have come back, destroy those rows by", accept(&view.name, RESTORED, tool))
            .command("To show them, so that some events count twice, run", accept(&view.name, &id, tool)),
            Some(KeptContent::Hidden) if !request.is_in_force() => {
                warning(format!("Order {id} hides kept rows of view {name}, and is stopped or not trusted."))
                    .command("To show the rows again, run", accept(&view.name, &id, tool))
                    .command("To destroy them, run", tool.call("approve_forgetting", "forgotten approve", &id))
            }
            _ => continue,
        });
    }
    let (reverted, orders) = (entries(&kept.reverts())?, entries(&kept.forgotten())?);
    problems.extend(stale(view, &state, &reverted, &orders, &log.clock()?, tool));
    Ok(problems)
}

/// Returns the reasons why rows may differ from those of a site that dropped nothing.
fn stale(
    view: &LocalView,
    state: &KeptState,
    reverted: &[Vec<u8>],
    orders: &[Vec<u8>],
    held: &Clock,
    tool: Tool,
) -> Vec<Problem> {
    let reverts = reverted.first().map(|id| {
        let count = quantity(reverted.len() as u64, "revert");
        let id = String::from_utf8_lossy(id);
        (
            REVERTS,
            format!(
                "cannot follow {count} of dropped events, such as {id}. The view counts those events as it did before. \
                 An event that was forgotten and then restored counts twice"
            ),
        )
    });
    let forgotten = orders.first().map(|id| {
        let (count, id) = (quantity(orders.len() as u64, "order"), String::from_utf8_lossy(id));
        (
            FORGOTTEN,
            format!(
                "lack the values that stay after {count} to forget, such as {id}. An order removes a whole kept row"
            ),
        )
    });
    let left_out = (state.left_out > 0)
        .then(|| (LEFT_OUT, format!("lack {} that the view could not use", quantity(state.left_out, "dropped event"))));
    let definition = (!state.clock.is_empty() && state.basis != view.basis())
        .then(|| (DEFINITION, "were computed under earlier upcasts or time zones".to_owned()));
    let restamped = (!state.marked.difference(held).is_empty())
        .then(|| (RESTAMPED, "have ids that a restamp has appended again, and which now count once more".to_owned()));
    let problem = |(word, fault): (&str, String)| {
        Problem::warning(Code::KeptStateStale, format!("The kept rows of view {} {fault}.", view.name))
            .about(&view.name)
            .command("To go on with them as they are, run", accept(&view.name, word, tool))
    };
    [reverts, forgotten, left_out, definition, restamped].into_iter().flatten().map(problem).collect()
}

pub(super) fn accept(view: &str, word: &str, tool: Tool) -> String {
    let name = tool.quote(view);
    tool.either(
        format!("SELECT gundb.accept_kept_state({name}, '{word}');"),
        format!("gundb view accept-kept {name} {word}"),
    )
}
