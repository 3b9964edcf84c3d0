//! Orders that are meant for one scope alone, while their row lives on in another.

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::Record;
use crate::definitions::{DefinitionType, ORDER_LIMITED};
use crate::log::Log;
use crate::stream_name::system_stream;
use crate::{Event, as_text};

/// The data of the definition which says that the orders of a call are for their own scope only.
#[derive(Debug, Serialize, Deserialize)]
pub struct Limit {
    /// Id of the call's first order.
    #[serde(with = "as_text")]
    pub order: Uuid,
}

impl Limit {
    /// Key of all these definitions.
    pub const KEY: &str = DefinitionType::OrderLimited.key_prefix();
}

/// Returns true if the author of a request's first order has limited it to its scope.
pub fn is_limited<L: Log>(log: &L, first: &Record) -> Result<bool, L::Error> {
    let limits = |event: &Event| {
        let order = serde_json::from_str(&event.data).ok().map(|limit: Limit| limit.order);
        event.kind == ORDER_LIMITED && event.dot.site == first.dot.site && order == first.with.or(Some(first.request))
    };
    Ok(log.events_of_key(system_stream(), Limit::KEY, usize::MAX)?.iter().any(limits))
}
