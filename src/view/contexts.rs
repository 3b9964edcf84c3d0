//! Causal contexts, i.e. what authors had seen: the clocks of epochs, looked up when a fold needs one.

use crate::catalog;
use crate::error::{Failure, Result};
use crate::pg::spi;
use crate::state::epoch_cache;
use gundb_core::fold::LazyContexts;
use gundb_core::{Clock, Epoch, StreamId};

/// The contexts of a stream's events.
pub type Contexts = LazyContexts<Failure, Box<dyn Fn(&Epoch) -> Result<Option<Clock>>>>;

pub fn contexts(stream: StreamId) -> Contexts {
    LazyContexts::new(stream, Box::new(move |epoch| seen(epoch, stream)))
}

/// Returns the events of a stream that an epoch covers.
pub fn seen(epoch: &Epoch, stream: StreamId) -> Result<Option<Clock>> {
    let read = || {
        let clock = spi::with_latest_snapshot(|| catalog::epoch_clock(&epoch.site, epoch.run, epoch.number))?;
        Ok::<_, Failure>(clock.map(|clock| clock.restrict_to_streams(|of| of == stream)))
    };
    if let Some(cached) = epoch_cache::get(epoch, stream) {
        debug_assert!(read()?.is_none_or(|stored| stored == cached), "stale clock of an epoch");
        return Ok(Some(cached));
    }
    Ok(read()?.inspect(|clock| epoch_cache::put(epoch, stream, clock.clone())))
}
