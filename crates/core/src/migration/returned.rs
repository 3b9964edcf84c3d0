//! Writes that come back to a restored follower after it has run a script.
//!
//! A follower fetches its lost events before it runs a step. But it knows only of those that its peers have told of,
//! and it must not wait for a line. So any peer or stick may later bring a write that no script has seen.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};

use super::Moment;
use crate::fold::EventPosition;
use crate::tracked::{Action, Change};
use crate::{Clock, Dot, Epoch, Hlc, StreamId, happened_before};

/// The events of one stream that have come back to the site that wrote them.
#[derive(Debug)]
pub struct ReturnedWrites {
    stream: StreamId,
    events: Vec<Returned>,
    contexts: BTreeMap<Epoch, Clock>,
}

#[derive(Debug)]
struct Returned {
    /// None if the event writes no values.
    key: Option<String>,
    mark: EventPosition,
    step: Option<u32>,
}

impl ReturnedWrites {
    /// Creates the set for a stream, without events.
    pub fn new(stream: StreamId) -> ReturnedWrites {
        ReturnedWrites { stream, events: Vec::new(), contexts: BTreeMap::new() }
    }

    /// Adds the next event of a lane. `context` reads the clock of its epoch.
    pub fn add<E>(
        &mut self,
        key: &str,
        change: &Change,
        context: impl Fn(&Epoch) -> Result<Clock, E>,
    ) -> Result<(), E> {
        let Change { mark, step, .. } = *change;
        if let Entry::Vacant(entry) = self.contexts.entry(mark.epoch_id()) {
            entry.insert(context(&mark.epoch_id())?);
        }
        let writes = matches!(change.action, Action::Insert(_) | Action::Update(_)) && !change.is_empty_update();
        self.events.push(Returned { key: (writes && change.carried.is_none()).then(|| key.to_owned()), mark, step });
        Ok(())
    }

    /// Returns the writes that a script has seen neither at its author nor here, by their keys. `reports` are the
    /// events by which the runs of this site have first reported the step.
    pub fn missed_by(&self, moment: &Moment, reports: &[(Dot, Hlc)]) -> BTreeMap<&str, BTreeSet<EventPosition>> {
        // Stamps cannot tell, since the site has two pasts.
        let follows_script = |event: &&Returned| {
            event.step >= Some(moment.step) || reports.iter().any(|(dot, hlc)| self.has_seen(event, dot, *hlc))
        };
        let (later, earlier): (Vec<_>, Vec<_>) = self.events.iter().partition(follows_script);
        // The site may have run the script before the restore too. Only a later event shows that the results are back.
        let last_of_lanes = BTreeMap::from_iter(later.into_iter().map(|event| (event.mark.lane, event)));
        let mut missed = BTreeMap::<_, BTreeSet<_>>::new();
        for Returned { key, mark, .. } in earlier {
            if let Some(key) = key
                && !moment.has_seen_at(mark, self.stream)
                && !last_of_lanes.values().any(|last| self.has_seen(last, &mark.dot(self.stream), mark.hlc))
            {
                missed.entry(key.as_str()).or_default().insert(*mark);
            }
        }
        missed
    }

    fn has_seen(&self, Returned { mark, .. }: &Returned, dot: &Dot, hlc: Hlc) -> bool {
        let has_seen = |context| happened_before(dot, hlc, mark.site, mark.lane.run(), mark.hlc, context);
        self.contexts.get(&mark.epoch_id()).is_some_and(has_seen)
    }
}
