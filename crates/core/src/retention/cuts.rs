//! The cuts of a table, and those that a site follows.
//!
//! Invariant: a site follows a cut only if it holds the carried rows, and the cut covers all of its holes.

use uuid::Uuid;

use super::RetainedLog;
use crate::definitions::HISTORY_CUT;
use crate::forget::{ForgetError, Request, requests, straggler_dots};
use crate::hole::Hole;
use crate::log::{Log, NewEvent};
use crate::stream_name::system_stream;
use crate::tracked::{CARRIED, Cut};
use crate::{Clock, Dot, StreamId};

/// Cuts of one table, the oldest first.
#[derive(Debug, Clone, Default)]
pub struct Cuts(pub Vec<Cut>);

impl Cuts {
    /// Returns the key of the definitions of a stream's cuts.
    pub fn key(stream: StreamId) -> String {
        Cut::key(stream)
    }

    /// Returns the definition of a cut whose rows are written. `held` are the events of its stream.
    pub fn event(draft: &Cut, held: &Clock, id: Uuid) -> NewEvent {
        let data = Cut { further: held.difference(&draft.covered), ..draft.clone() }.text();
        NewEvent { id, kind: HISTORY_CUT.to_owned(), key: Some(Cuts::key(draft.stream)), data, meta: "{}".to_owned() }
    }

    /// Reads the data of a stream's definitions that count.
    pub fn of(stream: StreamId, texts: impl IntoIterator<Item = String>) -> Cuts {
        let cuts = texts.into_iter().filter_map(|text| Cut::parse(&text));
        let mut cuts = Vec::from_iter(cuts.filter(|cut| cut.stream == stream));
        cuts.sort_by_key(Cut::rank);
        Cuts(cuts)
    }

    /// Reads the cuts of the sites whose definitions count.
    pub fn read<L: RetainedLog>(log: &L, stream: &str) -> Result<Cuts, L::Error> {
        let (id, mut cuts) = (StreamId::of_name(stream), Vec::new());
        for event in log.standing(log.events_of_key(system_stream(), &Cuts::key(id), usize::MAX)?)? {
            if event.kind == HISTORY_CUT && super::counts(log, &event)? {
                // A cut in the future would outrank all later ones.
                cuts.extend(Cut::parse(&event.data).filter(|cut| cut.stream == id && cut.before <= event.hlc));
            }
        }
        cuts.sort_by_key(Cut::rank);
        Ok(Cuts(cuts))
    }

    /// Returns the cuts that a site with these events and holes can follow.
    pub fn usable(self, held: &Clock, holes: &[Hole]) -> impl DoubleEndedIterator<Item = Cut> {
        self.0.into_iter().filter(|cut| cut.is_within(held) && uncovered(Some(cut), holes).is_none())
    }

    /// Returns the cut that a table is to follow in place of its present one, which may count no longer.
    pub fn next(mut self, present: Option<&Cut>, held: &Clock, holes: &[Hole]) -> Option<Cut> {
        self.0.splice(..0, present.map(Cut::emptied));
        self.usable(held, holes).next_back().filter(|best| Some(best) != present)
    }
}

/// Returns a hole for whose events no carried row of a cut stands. While there is one, the table's rows are not known.
pub fn uncovered<'a>(cut: Option<&Cut>, holes: &'a [Hole]) -> Option<&'a Hole> {
    holes.iter().find(|hole| hole.is_taken() && cut.is_none_or(|cut| !cut.covered.covers(&hole.last())))
}

/// Returns the events of a stream that orders to forget have yet to name. A row that is carried meanwhile would look as
/// if it were written after the order, and stay.
pub fn stragglers<L: Log>(log: &L, stream: StreamId) -> Result<Vec<Dot>, L::Error> {
    let mut requests = requests(log.records()?);
    requests.retain(|request| request.first.dot.stream == stream);
    Ok(straggler_dots(log, &requests)?.concat())
}

/// Returns the carried rows among the [`stragglers`]. A cut that knows one would bring a forgotten row back.
pub fn straggler_rows<L: Log>(log: &L, stream: StreamId) -> Result<Vec<Dot>, L::Error> {
    let events = stragglers(log, stream)?.iter().map(|dot| log.event(dot)).collect::<Result<Vec<_>, _>>()?;
    Ok(events.iter().flatten().filter(|event| event.kind == CARRIED).map(|event| event.dot).collect())
}

/// Returns the cut under which the events of a request gave their row. Later cuts do not carry that row.
pub fn cut_to_restore<L: RetainedLog<Error: From<ForgetError>>>(
    log: &L,
    stream: &str,
    request: &Request,
) -> Result<Option<Cut>, L::Error> {
    let cuts = Cuts::read(log, stream)?;
    if cuts.0.is_empty() {
        return Ok(None);
    }
    let (order, held) = (&request.first, log.clock()?);
    let (holes, stragglers) = (log.holes(Some(order.dot.stream))?, straggler_rows(log, order.dot.stream)?);
    match cuts.usable(&held, &holes).rfind(|cut| !stragglers.iter().chain([&order.dot]).any(|dot| cut.knows(dot))) {
        None if uncovered(None, &holes).is_some() => Err(ForgetError::Gone(order.request).into()),
        cut => Ok(cut),
    }
}
