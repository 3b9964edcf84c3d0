//! Reverts: events that remove other events from all folds, here and at every site that they reach.

use gundb_core::StreamId;
use gundb_core::fold::{REVERTED, reverts_of};
use gundb_core::forget::is_order;
use gundb_core::retention::refuse_final;
use gundb_site::revert::{Refusal, Revert, Target, plan};
use serde_json::json;
use uuid::Uuid;

use crate::error::{Error, Kind, Result};
use crate::store::reader::Reader;
use crate::store::transaction::{StoreTransaction, now_ms};
use crate::store::{Appended, Edge, New, append};

impl Edge {
    /// Reverts the events with these ids, all or none. Reverts can be reverted too.
    pub fn revert(&self, stream: &str, ids: &[Uuid]) -> Result<Vec<Appended>> {
        let (stream, mut ids) = (stream.to_owned(), ids.to_vec());
        ids.sort_unstable();
        ids.dedup();
        self.writer.call(false, move |writing| {
            let id = writing.state.definitions.users_stream(&stream)?.id;
            let planned = plan(&stream, &ids, |event| find(writing, id, event), |why| refusal(&stream, why))?;
            refuse_final(writing, &stream, &ids, now_ms())?;
            let new = |Revert { id, reverts, key }| New {
                stream: stream.clone(),
                kind: REVERTED.to_owned(),
                key,
                data: "{}".to_owned(),
                meta: Some(json!({ "reverts": [reverts.to_string()] }).to_string()),
                id: Some(id),
                expected_version: None,
            };
            append::append_reverts(writing, planned.into_iter().map(new).collect())
        })
    }
}

fn find(writing: &StoreTransaction<'_, '_>, stream: StreamId, id: &Uuid) -> Result<Option<Target>> {
    let events = writing.tables.events_of_id(stream, id)?;
    let Some((_, first)) = events.first() else { return Ok(None) };
    let is_held = |revert: &Uuid| {
        writing.tables.events_of_id(stream, revert).map(|all| all.iter().any(|(_, event)| event.kind == REVERTED))
    };
    let is_order = events.iter().any(|(_, event)| is_order(event));
    Ok(Some(Target { key: first.key.clone(), is_order, reverts: reverts_of(id, is_held)? }))
}

fn refusal(stream: &str, why: Refusal) -> Error {
    let error = |kind| Error::new(kind, why.to_string());
    match &why {
        Refusal::NoEvent { .. } => error(Kind::NotFound),
        Refusal::Order => {
            error(Kind::Conflict).hint("Until the content is destroyed, gundb forgotten restore ID appends it anew.")
        }
        Refusal::Reverted { last, .. } => {
            error(Kind::Conflict).hint(format!("To bring it back, revert the revert: gundb revert {stream} {last}"))
        }
    }
}
