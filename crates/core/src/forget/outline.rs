//! The *outline* of an order or a revert: the part of its content that says which events it acts on.
//!
//! Invariant: no shortening changes an outline, in any release. So a signature can cover it for good.

use super::content::object;
use super::{Content, FORGOTTEN, Order, is_order};
use crate::Event;
use crate::fold::REVERTED;
use crate::json::Json;

/// Returns true if events of this type have an outline.
#[inline]
pub fn has_outline(kind: &str) -> bool {
    kind == FORGOTTEN || kind == REVERTED
}

/// Returns the outline of an event as JSON (`docs/format.md`).
pub fn outline(event: &Event) -> String {
    if event.kind == REVERTED {
        return object(&event.meta).get("reverts").unwrap_or(&Json::Null).to_string();
    }
    let Order { of, keep, events, .. } = Order::read(event);
    let lists = [Vec::from_iter(of.map(String::from)), keep, events.into_keys().map(String::from).collect()];
    Json::Array(lists.map(|list| Json::Array(list.into_iter().map(Json::String).collect())).into()).to_string()
}

/// Returns true if no key and no value is left in a shortened event, apart from its outline.
pub fn is_blank(event: &Event) -> bool {
    if !is_order(event) {
        return Content::default().in_place_of(event) == *event;
    }
    let order = Order::read(event);
    order.key.is_none() && order.keep.is_empty() && order.events.values().all(|left| *left == Content::default())
}
