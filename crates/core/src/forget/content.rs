//! The content of an event, and events of which only a part is left.
//!
//! Invariant: a shortened event has a salt of zeros, and the hash of its original content in its meta. So its chain can
//! be checked wherever the event is, with nothing beside it.

use crate::chain::{HASH, NO_SALT, stated_hash};
use crate::fold::REVERTED;
use crate::json::{Json, Limits, Object};
use crate::limits::KEY_BYTES_MAX;
use crate::{Event, content_hash};

/// Key, data and meta of an event, or a part of them.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[allow(missing_docs, reason = "each is the event's field of that name")]
pub struct Content {
    pub key: Option<String>,
    pub data: Object,
    pub meta: Object,
}

/// Returns true if only a part of an event's content is left.
pub fn is_shortened(event: &Event) -> bool {
    stated_hash(&event.salt, &event.meta).is_some()
}

impl Content {
    /// Returns the content of an event. Data that is no object has no parts that could stay.
    pub fn of(event: &Event) -> Content {
        Content { key: event.key.clone(), data: object(&event.data), meta: without(&object(&event.meta), HASH) }
    }

    /// Returns the parts that both have alike.
    pub fn meet(&self, other: &Content) -> Content {
        let key = self.key.clone().filter(|_| self.key == other.key);
        Content { key, data: meet(&self.data, &other.data), meta: meet(&self.meta, &other.meta) }
    }

    /// Returns this content with the parts of another that it lacks.
    pub(super) fn join(self, other: &Content) -> Content {
        let key = self.key.or_else(|| other.key.clone());
        Content { key, data: join(&self.data, &other.data), meta: join(&self.meta, &other.meta) }
    }

    /// Returns an event with this content in place of its own. A revert stays one.
    pub fn in_place_of(&self, event: &Event) -> Event {
        let mut meta = self.meta.entries().to_vec();
        if event.kind == REVERTED {
            meta.retain(|(name, _)| name != "reverts");
            meta.extend(object(&event.meta).get("reverts").map(|ids| ("reverts".to_owned(), ids.clone())));
        }
        let hash = content_hash(&event.salt, event.key.as_deref(), &event.data, &event.meta);
        meta.push((HASH.to_owned(), Json::String(blake3::Hash::from(hash).to_hex().to_string())));
        let (data, meta) = (Json::Object(self.data.clone()).to_string(), Json::Object(Object::of(meta)).to_string());
        Event { key: self.key.clone(), data, meta, salt: NO_SALT, kind: event.kind.clone(), ..*event }
    }

    /// Reads an entry of an order. Parts that no event could have count as missing.
    pub(super) fn read(json: &Json) -> Content {
        let Json::Object(entry) = json else { return Content::default() };
        let part = |name| match entry.get(name) {
            Some(Json::Object(part)) => part.clone(),
            _ => Object::default(),
        };
        Content { key: key_in(entry), data: part("data"), meta: without(&part("meta"), HASH) }
    }

    pub(super) fn to_json(&self) -> Json {
        let part = |part: &Object| (!part.entries().is_empty()).then(|| Json::Object(part.clone()));
        let key = self.key.clone().map(Json::String);
        Json::Object(members([("key", key), ("data", part(&self.data)), ("meta", part(&self.meta))]))
    }
}

fn meet(a: &Object, b: &Object) -> Object {
    let common = |(name, value): &(String, Json)| match (value, b.get(name)?) {
        (Json::Object(a), Json::Object(b)) => Some((name.clone(), Json::Object(meet(a, b)))),
        (a, b) => (a == b).then(|| (name.clone(), a.clone())),
    };
    Object::of(a.entries().iter().filter_map(common).collect())
}

fn join(a: &Object, b: &Object) -> Object {
    let own = a.entries().iter().map(|(name, value)| match (value, b.get(name)) {
        (Json::Object(a), Some(Json::Object(b))) => (name.clone(), Json::Object(join(a, b))),
        _ => (name.clone(), value.clone()),
    });
    Object::of(own.chain(b.entries().iter().filter(|(name, _)| a.get(name).is_none()).cloned()).collect())
}

/// Parses a stored document; anything but an object is an empty one.
pub(super) fn object(text: &str) -> Object {
    match Json::parse(text, Limits { depth: Limits::DEPTH_MAX, bytes: usize::MAX }) {
        Ok(Json::Object(object)) => object,
        _ => Object::default(),
    }
}

pub(super) fn members<const N: usize>(all: [(&str, Option<Json>); N]) -> Object {
    Object::of(all.into_iter().filter_map(|(name, json)| Some((name.to_owned(), json?))).collect())
}

pub(super) fn text(json: Option<&Json>) -> Option<&str> {
    match json? {
        Json::String(text) => Some(text),
        _ => None,
    }
}

pub(super) fn key_in(object: &Object) -> Option<String> {
    text(object.get("key")).filter(|key| key.len() <= KEY_BYTES_MAX).map(str::to_owned)
}

pub(super) fn without(object: &Object, name: &str) -> Object {
    Object::of(object.entries().iter().filter(|(other, _)| other != name).cloned().collect())
}
