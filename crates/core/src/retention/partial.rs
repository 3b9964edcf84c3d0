//! *Partial* views: those that lack old events of their stream, since this site does not keep them or never got them.

use super::{RetainedLog, Settings};
use crate::health::{Code, Problem, Tool};
use crate::hole::Hole;
use crate::{Dot, Hlc, StreamId};

/// Returns the stamp before which the views of a stream may lack events, given its window and its holes.
pub fn partial_before(since: Option<Hlc>, holes: &[Hole]) -> Option<Hlc> {
    since.max(holes.iter().map(|hole| hole.hlc).max())
}

/// Returns a problem for each stream whose window hides events from its views, unless the owner has agreed to that.
pub fn unagreed_views<L: RetainedLog>(
    log: &L,
    settings: &Settings,
    views_of: impl Fn(&str) -> Result<Vec<String>, L::Error>,
    tool: Tool,
) -> Result<Vec<Problem>, L::Error> {
    let mut problems = Vec::new();
    for setting in settings.own().filter(|setting| !setting.shrinks_views) {
        let stream = &setting.stream;
        let Some(since) = log.since(stream)? else { continue };
        let views = views_of(stream)?;
        // The views of a table begin with its carried rows.
        if views.is_empty() || log.cut(stream)?.is_some() || !has_event_before(log, setting.stream_id(), since)? {
            continue;
        }
        let message = format!(
            "These views show only the events of stream {stream} since {}, so their totals are partial: {}.",
            crate::milliseconds::time_text(since.millis()),
            views.join(", ")
        );
        let name = tool.quote(stream);
        let keep = setting.keep_ms.map(super::keep_text);
        let keeper = setting.keeper.as_ref().map(|keeper| tool.quote(&keeper.name));
        let agree = match tool {
            Tool::Sql => {
                let keep = keep.map_or_else(|| "NULL".to_owned(), |keep| tool.quote(&keep));
                let keeper = keeper.map(|keeper| format!(", kept_by => {keeper}")).unwrap_or_default();
                format!("SELECT gundb.set_retention({name}, {keep}{keeper}, shrink_views => true);")
            }
            Tool::Shell => {
                let keeper = keeper.map(|keeper| format!(" --kept-by {keeper}")).unwrap_or_default();
                format!("gundb stream retain {name} {}{keeper} --shrink-views", keep.as_deref().unwrap_or("all"))
            }
        };
        let problem = Problem::warning(Code::ViewPartial, message).about(stream);
        problems.push(
            problem
                .advise("Read totals at a site that has all events.")
                .command("To agree to partial views here, run", agree),
        );
    }
    Ok(problems)
}

/// The anchor of a hole is such an event.
fn has_event_before<L: RetainedLog>(log: &L, stream: StreamId, before: Hlc) -> Result<bool, L::Error> {
    for head in log.clock()?.restrict_to_streams(|other| other == stream).iter() {
        if log.event_from(&Dot { seq: 1, ..head })?.is_some_and(|first| first.hlc < before) {
            return Ok(true);
        }
    }
    Ok(false)
}
