//! The worker's steps of the cuts of tracked tables.
//!
//! Must hold: each table has its own transactions, and its failure stops nothing else.

use crate::catalog;
use crate::error::Result;
use crate::retention::cutting::Cutting;
use crate::site::table_of;
use crate::worker::chore::chore;
use gundb_core::StreamId;
use gundb_site::Timer;
use std::collections::BTreeMap;
use std::time::{Duration, Instant};

const AFTER_FAILED_STEP: Duration = Duration::from_secs(2);
/// Time after which no further step of a cut begins. The worker serves no peer meanwhile.
const CUT_AT_ONCE: Duration = Duration::from_millis(50);

/// The work on each table, by the name of its history.
#[derive(Default)]
pub struct Cuts(BTreeMap<String, Cutting>);

impl Cuts {
    /// Takes some steps for each of these histories. Returns the pause until the next; zero while a cut is under way.
    pub fn step(&mut self, histories: &[String]) -> Result<Duration> {
        self.0.retain(|name, _| histories.contains(name));
        histories.iter().try_fold(Timer::PAUSE_MAX, |pause, name| {
            Ok(pause.min(cut_some(name, self.0.entry(name.clone()).or_default())?))
        })
    }
}

fn cut_some(history: &str, cutting: &mut Cutting) -> Result<Duration> {
    let what = format!("cut the history of \"{history}\"");
    let stream = StreamId::of_name(history);
    let begun = Instant::now();
    while begun.elapsed() < CUT_AT_ONCE {
        // After a lock timeout, a long walk must not begin anew.
        let Some(next) = chore(&what, || cutting.clone().step(&table_of(stream)?))? else {
            return Ok(AFTER_FAILED_STEP);
        };
        if let (Cutting::Idle(_), Cutting::Idle(_)) = (core::mem::replace(cutting, next), &cutting) {
            // The last events that a cut needs may come without a definition.
            let is_waiting = chore(&what, || catalog::awaited_cut(stream))?.flatten().is_some();
            return Ok(if is_waiting { Timer::PAUSE_MIN } else { Timer::PAUSE_MAX });
        }
    }
    Ok(Duration::ZERO)
}
