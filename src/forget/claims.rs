//! The values that a foreign key refers to, and the rows that have had them over time.
//!
//! A unique value, or a key, may pass from one row to another. A row that was deleted has referred to the parent that
//! had the value when the reference was written.
//!
//! Must hold: a row that exists and refers to an existing row is the child of that row, and of no other.

use crate::catalog::{self, ForeignKey, Values};
use crate::error::Result;
use crate::forget::log::DatabaseLog;
use crate::forget::moved;
use crate::tracking::partitions::placement;
use crate::tracking::past::forget::{are_readable, first_text, property_at, texts_of, values_of_key};
use crate::tracking::table::Tracked;
use gundb_core::fold::REVERTED;
use gundb_core::forget::later_key;
use gundb_core::forget::lives::{Life, Lives, events_of_key};
use gundb_core::tracked::{DELETED, INSERTED};
use gundb_core::{Event, Hlc, StreamId};
use std::collections::{BTreeMap, BTreeSet};
use uuid::Uuid;

/// A row that others may refer to.
#[derive(Default)]
pub struct Parent {
    /// The values that it has in its table, or only those of its key.
    pub values: Values,
    /// True if its table has it.
    pub is_present: bool,
    /// Its key in a history, if all rows with that key are meant.
    pub key: Option<String>,
    /// Key and id of each of its events.
    pub events: Vec<(String, Uuid)>,
}

/// A time in which a row had some values.
struct Claim {
    from: Hlc,
    until: Hlc,
    /// Index of the row among the parents; None for any other row.
    parent: Option<usize>,
}

/// The claims to the values that some parents have had in the columns of a foreign key.
pub struct Claims<'a> {
    log: &'a DatabaseLog,
    foreign_key: &'a ForeignKey,
    /// Claims by values, the earliest first.
    claims: BTreeMap<Vec<String>, Vec<Claim>>,
    /// The values by which existing rows refer to the parents, each with the parent's index.
    present: BTreeMap<Vec<String>, usize>,
}

/// Rows in a history that last referred to the parents, and have had one key.
pub struct FormerChild {
    pub part: Tracked,
    /// The rows, each with the index of its parent.
    pub lives: Vec<(Life, usize)>,
    /// True if one of them is the key's last row, and no other row has the key now.
    pub owns_key: bool,
    /// True if a row of another parent, or of none, has had the key too.
    pub has_others: bool,
}

/// The name of a stream, and a key in it.
pub type Place = (String, String);

impl FormerChild {
    pub fn place(&self) -> Option<Place> {
        self.lives.first().map(|(life, _)| (self.part.stream_name().to_owned(), life.key.clone()))
    }
}

/// Returns the places of the children whose keys can be forgotten whole. `referring` has the places of all children.
pub fn owned_places(
    log: &DatabaseLog,
    table: &Tracked,
    children: &[FormerChild],
    referring: &BTreeSet<Place>,
) -> Result<BTreeSet<Place>> {
    let mut owned = BTreeSet::new();
    for former in children.iter().filter(|former| former.owns_key) {
        let Some((stream, key)) = former.place() else { continue };
        // The row may have gone to another scope with another parent.
        let moves = BTreeSet::from_iter(former.lives.iter().flat_map(|(life, _)| moved::departures(life)));
        let arrivals = if moves.is_empty() { Vec::new() } else { moved::arrivals(log, table, &moves)? };
        // One site may have deleted the row while another has changed its key.
        if arrivals.iter().all(|place| referring.contains(place))
            && later_key(log, StreamId::of_name(&stream), &key)?.is_none()
        {
            owned.insert((stream, key));
        }
    }
    Ok(owned)
}

/// The rows in a history that have referred to the parents.
#[derive(Default)]
pub struct Referrers {
    /// The rows that did so last, key by key.
    pub children: Vec<FormerChild>,
    /// The keys of those that have got another parent since. No order forgets what they said before.
    pub reparented: BTreeSet<String>,
}

impl<'a> Claims<'a> {
    /// Reads the claims. `table` describes the table of the parents, if it has a history.
    pub fn read(
        log: &'a DatabaseLog,
        foreign_key: &'a ForeignKey,
        table: Option<&Tracked>,
        parents: &[Parent],
    ) -> Result<Claims<'a>> {
        let mut claims = Claims { log, foreign_key, claims: BTreeMap::new(), present: BTreeMap::new() };
        for part in table.map(Tracked::parts).transpose()?.unwrap_or_default() {
            claims.read_history(&part, parents)?;
        }
        for (index, parent) in parents.iter().enumerate() {
            let Some(texts) = claims.texts(&parent.values) else { continue };
            claims.present.extend(parent.is_present.then(|| (texts.clone(), index)));
            let of_texts = claims.claims.entry(texts).or_default();
            if of_texts.iter().all(|claim| claim.parent != Some(index)) {
                of_texts.push(Claim { from: Hlc::MIN, until: Hlc::MAX, parent: Some(index) });
            }
        }
        claims.claims.retain(|_, all| all.iter().any(|claim| claim.parent.is_some()));
        claims.claims.values_mut().for_each(|all| all.sort_by_key(|claim| claim.from));
        if let Some(table) = table {
            claims.add_vacant(table)?;
        }
        Ok(claims)
    }

    /// Returns the values by which existing rows refer to the parents, and the index of the parent of each.
    pub fn present(&self) -> (Vec<Values>, Vec<usize>) {
        self.present.iter().map(|(texts, parent)| (self.values(texts), *parent)).unzip()
    }

    /// Searches the history of the referring table. It takes one query, and a lookup in the index for each key that has
    /// ever referred to the parents.
    pub fn referrers(&self, child: &Tracked) -> Result<Referrers> {
        let mut found = Referrers::default();
        child.all_parts()?.iter().try_for_each(|part| self.add_referrers(part, &mut found))?;
        Ok(found)
    }

    fn add_referrers(&self, child: &Tracked, found: &mut Referrers) -> Result<()> {
        let properties = self.foreign_key.pairs.iter().map(|pair| property_at(child, pair.child_place));
        let Some(properties) = properties.collect::<Option<Vec<_>>>() else { return Ok(()) };
        let mut reader = Lives::new(self.log, StreamId::of_name(child.stream_name()));
        let mut spellings = Vec::new();
        for (number, (pair, property)) in self.foreign_key.pairs.iter().zip(&properties).enumerate() {
            spellings.push(self.foreign_key.spellings(
                pair,
                (child.stream_table()?, property),
                &self.own_texts(number),
            )?);
        }
        // The keys that have ever referred to a parent, and those to which such rows have gone.
        let mut referring = BTreeSet::new();
        let mut later_keys = BTreeSet::new();
        for key in self.keys_with(child, properties.iter().copied().enumerate(), &spellings)? {
            if let Some(partition) = self.foreign_key.partition
                && !placement::is_within(child, &key, partition)?
            {
                continue;
            }
            let (mut lives, mut is_last, mut is_taken) = (Vec::new(), false, false);
            let mut has_others = false;
            for life in reader.of_key(&key)? {
                let mut values = values_in(&life, child, &properties);
                for (text, others) in
                    values.iter_mut().flatten().flat_map(|(texts, _)| texts.iter_mut().zip(&spellings))
                {
                    others.get(text).into_iter().for_each(|usual| text.clone_from(usual));
                }
                let has_referred = |values: &[Option<(Vec<String>, Hlc)>]| {
                    values.iter().flatten().any(|(texts, at)| self.holder(texts, *at).is_some())
                };
                if life.has_moved {
                    if has_referred(&values) {
                        referring.insert(key.clone());
                        later_keys.extend(life.later_keys());
                    }
                    is_last = false;
                    continue;
                }
                let parent = values.pop().flatten().and_then(|(texts, written)| {
                    if life.is_alive { self.present.get(&texts).copied() } else { self.holder(&texts, written) }
                });
                let is_reparented = parent.is_none() && has_referred(&values);
                found.reparented.extend(is_reparented.then(|| key.clone()));
                referring.extend((is_reparented || parent.is_some()).then(|| key.clone()));
                is_last = parent.is_some();
                is_taken |= parent.is_none() && life.is_alive;
                has_others |= parent.is_none();
                lives.extend(parent.map(|parent| (life, parent)));
            }
            found.children.extend((!lives.is_empty()).then(|| FormerChild {
                part: child.clone(),
                lives,
                owns_key: is_last && !is_taken,
                has_others,
            }));
        }
        // A row has lost its parent with its key, or another site has given it the parent under its former key.
        found.reparented.extend(later_keys.into_iter().filter(|key| !referring.contains(key)));
        Ok(())
    }

    /// Adds the claims of the parents' events, and those of other rows to the same values.
    fn read_history(&mut self, table: &Tracked, parents: &[Parent]) -> Result<()> {
        let stream = StreamId::of_name(table.stream_name());
        let is_key = |place| table.key.iter().any(|number| table.columns[*number].place == place);
        let places = self.foreign_key.pairs.iter().map(|pair| pair.parent_place).enumerate();
        let others = places.filter(|(_, place)| !is_key(*place));
        let others: Vec<_> = others.filter_map(|(number, place)| Some((number, property_at(table, place)?))).collect();
        let (mut keys, mut of_id, mut of_key) = (BTreeSet::new(), BTreeMap::new(), BTreeMap::new());
        for (index, parent) in parents.iter().enumerate() {
            keys.extend(parent.events.iter().map(|(key, _)| key.clone()));
            of_id.extend(parent.events.iter().map(|(_, id)| (*id, index)));
            of_key.extend(parent.key.as_deref().map(|key| (key, index)));
        }
        for key in &keys {
            self.add(table, &events_of_key(self.log, stream, key)?, &others, |event| of_id.get(&event.id).copied());
        }
        for event in if others.is_empty() { Vec::new() } else { catalog::noted_references(stream)? } {
            let parent = event.key.as_deref().and_then(|key| of_key.get(key)).copied();
            // A forgotten row has no values any more, so its claims count only where no other row has had them.
            let end = Event { kind: DELETED.to_owned(), ..event.clone() };
            self.add(table, &[event, end], &others, |_| parent);
        }
        if self.foreign_key.pairs.len() - others.len() < table.key.len() {
            let all = self.foreign_key.pairs.iter().map(|pair| property_at(table, pair.parent_place)).enumerate();
            let all = all.filter_map(|(number, property)| Some((number, property?)));
            for key in self.keys_with(table, all, &[])?.iter().filter(|key| !keys.contains(*key)) {
                self.add(table, &events_of_key(self.log, stream, key)?, &others, |_| None);
            }
        }
        Ok(())
    }

    /// Adds the claims that the events of one key make. `others` has the number in the foreign key, and the property,
    /// of each column that is not part of the key.
    fn add(
        &mut self,
        table: &Tracked,
        events: &[Event],
        others: &[(usize, &str)],
        parent_of: impl Fn(&Event) -> Option<usize>,
    ) {
        let Some(mut values) = events.first().and_then(|first| values_of_key(table, first.key.as_ref()?).ok()) else {
            return;
        };
        let mut claims = Vec::<(Vec<String>, Claim)>::new();
        for event in events {
            let (mut data, mut begins) = (texts_of(&event.data), event.kind == INSERTED);
            for (number, property) in others {
                let (place, Some(text)) = (self.foreign_key.pairs[*number].parent_place, data.remove(*property)) else {
                    continue;
                };
                values.remove(&place);
                values.extend(text.map(|text| (place, text)));
                begins = true;
            }
            let ends = [DELETED, REVERTED].contains(&event.kind.as_str());
            if let Some((_, last)) = claims.last_mut().filter(|_| begins || ends) {
                last.until = last.until.min(event.xact);
            }
            let claim = Claim { from: event.xact, until: Hlc::MAX, parent: parent_of(event) };
            claims.extend(self.texts(&values).filter(|_| begins && !ends).map(|texts| (texts, claim)));
        }
        for (texts, claim) in claims {
            self.claims.entry(texts).or_default().push(claim);
        }
    }

    /// Adds the values that a parent was the last to have, and that no row has now. Only orphans refer to them.
    fn add_vacant(&mut self, table: &Tracked) -> Result<()> {
        let (mut values, mut last) = (Vec::new(), Vec::new());
        for texts in self.claims.keys().filter(|texts| !self.present.contains_key(*texts)) {
            if let Some(parent) = self.holder(texts, Hlc::MAX)
                && are_readable(table, &self.values(texts))?
            {
                values.push(self.values(texts));
                last.push((texts.clone(), parent));
            }
        }
        if !values.is_empty() {
            self.present.extend(self.foreign_key.vacant(&values)?.into_iter().map(|index| last[index].clone()));
        }
        Ok(())
    }

    /// Returns the parent that had some values at a time. While no row had them, they belong to the last one that did:
    /// another site may not have heard of their end.
    fn holder(&self, texts: &[String], at: Hlc) -> Option<usize> {
        let claims = self.claims.get(texts)?;
        let lasting = claims.iter().filter(|claim| (claim.from..claim.until).contains(&at));
        let last = || claims.iter().rfind(|claim| claim.from <= at).or(claims.first());
        lasting.max_by_key(|claim| claim.parent.is_some()).or_else(last)?.parent
    }

    /// Returns keys of a history, among them all that have had values of the parents. `properties` come with their
    /// numbers in the foreign key. The one with the most values is searched, since it probably selects best.
    /// `spellings` has the other spellings of the values, by those numbers.
    fn keys_with<'p>(
        &self,
        table: &Tracked,
        properties: impl Iterator<Item = (usize, &'p str)>,
        spellings: &[BTreeMap<String, String>],
    ) -> Result<Vec<String>> {
        let others = |number: usize| spellings.get(number).into_iter().flat_map(BTreeMap::keys).map(String::as_str);
        let texts = |number: usize| BTreeSet::from_iter(self.own_texts(number).into_iter().chain(others(number)));
        match properties.map(|(number, property)| (property, texts(number))).max_by_key(|(_, texts)| texts.len()) {
            Some((property, texts)) if !texts.is_empty() => {
                let is_first = first_text(table, property).is_some_and(|first| texts.contains(first.as_str()));
                let keys = catalog::keys_with(table.stream_table()?, property, &texts, is_first)?;
                Ok(keys.into_iter().filter(|key| table.without_prefix(key).is_some()).collect())
            }
            _ => Ok(Vec::new()),
        }
    }

    /// Returns the values that the parents have had in the column with this number in the foreign key.
    fn own_texts(&self, number: usize) -> BTreeSet<&str> {
        let own = self.claims.iter().filter(|(_, claims)| claims.iter().any(|claim| claim.parent.is_some()));
        own.map(|(texts, _)| texts[number].as_str()).collect()
    }

    /// Returns a row's values in the order of the foreign key, if it has all of them.
    fn texts(&self, values: &Values) -> Option<Vec<String>> {
        self.foreign_key.pairs.iter().map(|pair| values.get(&pair.parent_place).cloned()).collect()
    }

    fn values(&self, texts: &[String]) -> Values {
        self.foreign_key.pairs.iter().map(|pair| pair.parent_place).zip(texts.iter().cloned()).collect()
    }
}

/// Returns the values that these properties have had in a life, in order, each with the stamp of their write. None
/// stands for values of which one is NULL.
fn values_in(life: &Life, table: &Tracked, properties: &[&str]) -> Vec<Option<(Vec<String>, Hlc)>> {
    let first = properties.iter().map(|property| ((*property).to_owned(), first_text(table, property)));
    let (mut values, mut all) = (first.collect::<BTreeMap<_, _>>(), Vec::new());
    for event in life.writes() {
        let mut texts = texts_of(&event.data);
        texts.retain(|property, _| properties.contains(&property.as_str()));
        let written = if texts.is_empty() { Hlc::MIN } else { event.hlc };
        if all.is_empty() || !texts.is_empty() {
            values.append(&mut texts);
            let texts = properties.iter().map(|property| values.get(*property)?.clone());
            all.push(texts.collect::<Option<_>>().map(|texts| (texts, written)));
        }
    }
    all
}
