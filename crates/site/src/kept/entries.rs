//! The entries in which a site stores kept state.
//!
//! | name | value |
//! |---|---|
//! | `state ID` | a [`KeptState`] |
//! | `ID row HASH` | a [`KeptRow`] |
//! | `ID hidden HASH` | such a row, which an order to forget has set aside |
//! | `ID revert REVERT` | the id of the event that a revert came too late for, as text |
//! | `ID forgotten REQUEST` | the id of a request that keeps values of the rows that it has taken, as text |
//! | `ID mixed` | nothing; it exists once rows were computed under other upcasts or rules than the notes say |

use gundb_core::fold::KeptRow;
use gundb_core::kept_state::KeptState;
use gundb_core::upcast::ViewInput;
use gundb_core::view::{View, decode_key};
use uuid::Uuid;

use super::{KeptError, damaged};
use crate::Backend;

const STATES: &str = "state ";
/// Number of keys from which on a page is full.
const PAGE_KEYS: usize = 1_000;

/// A function that returns the values of the entries whose names begin with a text.
pub trait Entries<E>: Fn(&str) -> Result<Vec<Vec<u8>>, E> {}

impl<E, F: Fn(&str) -> Result<Vec<Vec<u8>>, E>> Entries<E> for F {}

pub(super) fn of_site<B: Backend>(site: &B) -> impl Entries<B::Error> {
    |prefix: &str| site.kept_entries(prefix)
}

/// Returns the notes of all kept states.
pub fn states<E: From<KeptError>>(entries: impl Entries<E>) -> Result<Vec<KeptState>, E> {
    entries(STATES)?.iter().map(|bytes| Ok(KeptState::decode(bytes).map_err(damaged)?)).collect()
}

pub(super) fn rows<E: From<KeptError>>(entries: impl Entries<E>, prefix: &str) -> Result<Vec<KeptRow>, E> {
    entries(prefix)?.iter().map(|bytes| Ok(KeptRow::decode(bytes).map_err(damaged)?)).collect()
}

/// A position among the kept rows of a view: the first byte of their hashes.
#[derive(Debug, Clone, Copy, Default)]
pub struct Page(u16);

impl Page {
    /// Returns true after the last page.
    pub fn is_end(self) -> bool {
        self.0 > 0xff
    }
}

/// The kept state of a view, for reading and storing its entries.
#[derive(Debug, Clone, Copy)]
pub struct Kept<'a> {
    pub(super) id: Uuid,
    pub(super) view: &'a View,
}

impl<'a> Kept<'a> {
    /// Returns None if the view, which was built with this input, is not kept.
    pub fn of(view: &'a View, input: &ViewInput) -> Option<Kept<'a>> {
        input.kept.map(|id| Kept { id, view })
    }

    /// Returns the notes.
    pub fn state<E: From<KeptError>>(self, entries: impl Entries<E>) -> Result<KeptState, E> {
        let bytes = entries(&self.state_name())?.pop().ok_or_else(|| damaged("it is missing"))?;
        Ok(KeptState::decode(&bytes).map_err(damaged)?)
    }

    /// Returns the row of an encoded key.
    pub fn row<E: From<KeptError>>(self, entries: impl Entries<E>, key: &[u8]) -> Result<Option<KeptRow>, E> {
        Ok(rows(entries, &self.row_name(&self.shown(), key))?.into_iter().find(|row| row.key == key))
    }

    /// Returns the encoded keys of the rows in a page, and turns the page.
    pub fn keys<E: From<KeptError>>(self, entries: impl Entries<E>, page: &mut Page) -> Result<Vec<Vec<u8>>, E> {
        let mut keys = Vec::new();
        while keys.len() < PAGE_KEYS && !page.is_end() {
            keys.extend(rows(&entries, &format!("{}{:02x}", self.shown(), page.0))?.into_iter().map(|row| row.key));
            page.0 += 1;
        }
        Ok(keys)
    }

    /// Returns the texts of the keys to which dropped events gave something, in order.
    pub fn key_texts<E: From<KeptError>>(self, entries: impl Entries<E>) -> Result<Vec<String>, E> {
        let mut texts = Vec::new();
        for byte in 0..=u8::MAX {
            for row in rows(&entries, &format!("{}{byte:02x}", self.shown()))?.iter().filter(|row| row.state.exists()) {
                texts.push(self.view.key.text(&decode_key(&row.key).map_err(damaged)?));
            }
        }
        texts.sort();
        Ok(texts)
    }

    pub(super) fn put_state<B: Backend>(self, site: &mut B, state: &KeptState) -> Result<(), B::Error> {
        site.put_kept(&self.state_name(), &state.encode())
    }

    /// Stores a row among the shown or the hidden ones.
    pub(super) fn put_row<B: Backend>(self, site: &mut B, prefix: &str, row: &KeptRow) -> Result<(), B::Error> {
        let name = self.row_name(prefix, &row.key);
        if row.is_empty() { site.delete_kept(&name) } else { site.put_kept(&name, &row.encode()) }
    }

    /// Returns true if shown or hidden rows have this key of events.
    pub fn has_event_key<E: From<KeptError>>(self, entries: impl Entries<E>, key: &str) -> Result<bool, E> {
        let hash = KeptState::name_of_event_key(key);
        Ok(!entries(&(self.shown() + &hash))?.is_empty() || !entries(&(self.hidden() + &hash))?.is_empty())
    }

    /// Moves the states with a key of events between the shown and the hidden rows. Settled events stay settled.
    /// Returns their encoded keys.
    pub(super) fn move_rows<B: Backend>(
        self,
        site: &mut B,
        key: &str,
        from: &str,
        to: &str,
    ) -> Result<Vec<Vec<u8>>, B::Error> {
        let mut all = rows(of_site(site), &format!("{from}{}", KeptState::name_of_event_key(key)))?;
        all.retain(|row| row.state.exists());
        for row in &mut all {
            let mut moved = KeptRow::empty(&self.view.shape(), &row.key);
            std::mem::swap(&mut moved.state, &mut row.state);
            let there = rows(of_site(site), &self.row_name(to, &row.key))?;
            there.into_iter().try_for_each(|other| moved.combine(other)).map_err(damaged)?;
            self.put_row(site, from, row)?;
            self.put_row(site, to, &moved)?;
        }
        Ok(all.into_iter().map(|row| row.key).collect())
    }

    /// Deletes all entries.
    pub(super) fn delete<B: Backend>(self, site: &mut B) -> Result<(), B::Error> {
        site.delete_kept(&self.id.to_string())?;
        site.delete_kept(&self.state_name())
    }

    pub(super) fn shown(self) -> String {
        format!("{} row ", self.id)
    }

    pub(super) fn hidden(self) -> String {
        format!("{} hidden ", self.id)
    }

    pub(super) fn reverts(self) -> String {
        format!("{} revert ", self.id)
    }

    pub(super) fn forgotten(self) -> String {
        format!("{} forgotten ", self.id)
    }

    pub(super) fn mixed(self) -> String {
        format!("{} mixed", self.id)
    }

    fn state_name(self) -> String {
        format!("{STATES}{}", self.id)
    }

    /// The full stop keeps a name from being the beginning of another.
    fn row_name(self, prefix: &str, key: &[u8]) -> String {
        format!("{prefix}{}.", KeptState::name_of_row(self.view, key))
    }
}
