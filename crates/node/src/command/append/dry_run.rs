//! `gundb append --dry-run`: what the site would refuse of a file's events, and what its views would make of them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use gundb_core::path::EventView;
use gundb_core::view::Reading;
use gundb_core::view_warnings::{Misspellings, TypeSchemas, not_updated};
use gundb_core::{Hlc, Json, Limits, Schema, SiteId};
use uuid::Uuid;

use crate::error::{Error, Kind, Reason, Result};
use crate::site::{EventType, Site, SiteReader};
use crate::store::New;
use crate::store::transaction::now_ms;
use crate::view::View;

/// A view with the events that it would leave out or ignore.
struct Reader {
    view: Arc<View>,
    left_out: usize,
    first_reason: Option<String>,
    misspellings: Misspellings,
}

pub struct DryRun {
    stream: String,
    is_closed: bool,
    /// True if the stored ids could not be read.
    is_unreadable: bool,
    types: Vec<EventType>,
    schemas: BTreeMap<String, Schema>,
    readers: Vec<Reader>,
    /// The ids of earlier events of the file, each with a hash of its data.
    seen: BTreeMap<Uuid, Uuid>,
}

impl DryRun {
    pub fn new(site: &dyn Site, stream: &str) -> Result<DryRun> {
        let types = site.reader().event_types(stream)?;
        site.check_append(stream)?;
        let compiled = |kind: &EventType| Some((kind.name.clone(), Schema::compile(kind.schema.as_deref()?).ok()?));
        let mut readers = Vec::new();
        for (name, _) in site.reader().views()?.iter().filter(|(_, definition)| definition.stream == stream) {
            let (left_out, first_reason, misspellings) = Default::default();
            readers.push(Reader { view: site.reader().view(name)?, left_out, first_reason, misspellings });
        }
        Ok(DryRun {
            stream: stream.to_owned(),
            is_closed: site.reader().streams()?.iter().any(|row| row.name == stream && row.closed),
            schemas: types.iter().filter_map(compiled).collect(),
            types,
            readers,
            is_unreadable: false,
            seen: BTreeMap::new(),
        })
    }

    /// Returns the ids of the events that would be duplicates. An error has the position of its event.
    pub fn check(&mut self, site: &dyn SiteReader, events: &[New]) -> Result<Vec<Uuid>> {
        let ids = Vec::from_iter(BTreeSet::from_iter(events.iter().filter_map(|event| event.id)));
        let stored = match site.stored_data(&self.stream, &ids) {
            Err(error) if error.concerns_a_part() => {
                self.is_unreadable |= !ids.is_empty();
                BTreeMap::new()
            }
            stored => stored?,
        };
        let mut duplicates = Vec::new();
        for (at, event) in events.iter().enumerate() {
            let earlier = event.id.and_then(|id| stored.get(&id));
            let is_duplicate = self.check_one(event, earlier).map_err(|error| Error { event: Some(at), ..error })?;
            duplicates.extend(event.id.filter(|_| is_duplicate));
        }
        Ok(duplicates)
    }

    /// Returns true for a duplicate. `stored` is the data that the site has under the event's id.
    fn check_one(&mut self, event: &New, stored: Option<&String>) -> Result<bool> {
        let invalid = |why: String| Error::new(Kind::Invalid, why);
        let parse = |text: &str| Json::parse(text, Limits::default()).map_err(|why| invalid(why.to_string()));
        let (data, meta, kind) = (parse(&event.data)?, parse(event.meta.as_deref().unwrap_or("{}"))?, &event.kind);
        if let Some(id) = event.id {
            let hash = |data: &Json| Uuid::new_v5(&id, data.to_string().as_bytes());
            let earlier = stored.map(|text| parse(text)).transpose()?.as_ref().map(hash);
            match earlier.or(self.seen.insert(id, hash(&data))) {
                Some(earlier) if earlier == hash(&data) => return Ok(true),
                Some(_) => {
                    let error = Error::new(Kind::Conflict, format!("id {id} belongs to an event with other data"));
                    return Err(Error { reason: Some(Reason::IdTaken), ..error });
                }
                None => {}
            }
        }
        if self.is_closed && self.types.iter().all(|defined| defined.name != *kind) {
            return Err(invalid(format!("stream \"{}\" is closed, and has no type \"{kind}\"", self.stream)));
        }
        if let Some(schema) = self.schemas.get(kind) {
            let value = serde_json::from_str(&event.data).map_err(|why| invalid(why.to_string()))?;
            schema.validate(&value).map_err(|why| invalid(format!("the data does not fit type \"{kind}\": {why}")))?;
        }
        let (key, id, site) = (event.key.as_deref(), event.id.unwrap_or_default(), SiteId(Uuid::nil()));
        let seen =
            EventView { key, kind, id, site, hlc: Hlc::new(now_ms(), 0).unwrap_or(Hlc::MIN), data: &data, meta: &meta };
        for Reader { view, left_out, first_reason, misspellings } in &mut self.readers {
            let reading = view.input.read(&view.parsed, &seen);
            misspellings.check(&view.parsed, &view.input, &seen, &reading);
            if let Reading::LeftOut { error, .. } = reading {
                if view.definition.strict {
                    return Err(invalid(format!("strict view \"{}\" cannot use the event: {error}", view.name)));
                }
                *left_out += 1;
                first_reason.get_or_insert_with(|| error.to_string());
            }
        }
        Ok(false)
    }

    /// Returns the warnings that the views would give.
    pub fn warnings(self) -> Result<Vec<String>> {
        let types = || self.types.iter().map(|kind| (kind.name.as_str(), kind.schema.as_deref()));
        let unread = || format!("stream \"{}\" cannot be read, so its events count as new here", self.stream);
        let mut warnings = Vec::from_iter(self.is_unreadable.then(unread));
        for Reader { view, left_out, first_reason, mut misspellings } in self.readers {
            let label = format!("\"{}\"", view.name);
            warnings.extend(first_reason.map(|first| not_updated(&label, left_out, Some(&first))));
            let ignored = misspellings
                .take(&view.parsed, &label, || Ok::<_, Error>(TypeSchemas::new(self.is_closed, types())))?;
            warnings.extend(ignored.into_iter().map(|found| found.message));
        }
        Ok(warnings)
    }
}
