//! The actions of users, of owners, and of a thief with a stolen device.

use std::collections::BTreeSet;

use gundb_core::Event;
use gundb_core::fold::{REVERTED, revert_id};
use gundb_core::forget::{self, Content, Decision, Keep, LogMut, Order, Request, Target, is_order};
use gundb_core::log::NewEvent;
use uuid::Uuid;

use super::World;
use super::oracle::PARTS;
use super::site::STREAM;
use crate::Failure;
use crate::content::DELETED;
use crate::site::GONE;

/// Keys that owners forget.
const KEYS: [&str; 2] = ["#anna", "#ben"];
/// A key that only a thief orders away.
pub const BYSTANDER: &str = "#carl";

impl World {
    pub(super) fn act(&mut self, at: usize) -> Result<(), Failure> {
        let can_forget = !self.sites[at].forgetting.is_old;
        match self.random.below(100) {
            _ if self.sites[at].forgetting.open.is_some() && self.random.percent(60) => return self.commit(at),
            0..14 if can_forget => self.forget(at)?,
            14..20 if can_forget => self.reconsider(at)?,
            20..75 if self.stolen == Some(at) => self.forge(at)?,
            50..60 => {
                let revert = self.pick(at, |_| true).map(|Event { id, key, .. }| {
                    let (data, meta) = ("{}".to_owned(), format!(r#"{{"reverts": ["{id}"]}}"#));
                    NewEvent { id: revert_id(&id), kind: REVERTED.to_owned(), key, data, meta }
                });
                self.append(at, revert.into_iter().collect(), "revert")?;
            }
            60..72 => self.repeat(at)?,
            _ => {
                let events = (0..*self.random.pick(&[1, 1, 1, 2])).map(|_| self.draw()).collect();
                self.append(at, events, "append")?;
            }
        }
        self.observe(at)
    }

    fn draw(&mut self) -> NewEvent {
        let (random, address) = (&mut self.random, r##"{"city": "#city", "street": "#street"}"##);
        NewEvent {
            id: random.uuid(),
            kind: if random.percent(8) { DELETED } else { "Seen" }.to_owned(),
            key: Some(if random.percent(25) { BYSTANDER } else { *random.pick(&KEYS) }.to_owned()),
            data: format!(r##"{{"n": {}, "s": "#name", "address": {address}}}"##, random.below(9)),
            meta: r##"{"till": "#till"}"##.to_owned(),
        }
    }

    /// Returns one of the events that a site shows, except orders. `fits` is given the event as it was written.
    fn pick(&mut self, at: usize, fits: impl Fn(&Event) -> bool) -> Option<Event> {
        let events = self.sites[at].select(*STREAM, |event| !is_order(event) && fits(&self.oracle.events[&event.dot]));
        events.get(self.random.index(events.len())).cloned()
    }

    /// Appends an event again that some site has taken before, sometimes with other data.
    fn repeat(&mut self, at: usize) -> Result<(), Failure> {
        let other = self.random.index(self.sites.len());
        let Some(shown) = self.pick(other, |event| event.kind != REVERTED) else { return Ok(()) };
        let Event { id, kind, key, data, meta, .. } = self.oracle.events[&shown.dot].clone();
        let data = if self.random.percent(20) { self.draw().data } else { data };
        self.append(at, vec![NewEvent { id, kind, key, data, meta }], "repeated id")
    }

    /// Appends events unless their ids are held, and sometimes leaves the transaction open.
    fn append(&mut self, at: usize, events: Vec<NewEvent>, kind: &'static str) -> Result<(), Failure> {
        let site = &mut self.sites[at];
        let is_same = |held: &Event| events.iter().any(|new| new.id == held.id);
        if events.is_empty() || site.uncommitted().any(is_same) || !site.select(*STREAM, is_same).is_empty() {
            return Ok(());
        }
        // An order can be held without an event that it names.
        let named: BTreeSet<_> =
            events.iter().map(|new| new.id).filter(|id| site.forgetting.names.contains_key(id)).collect();
        if named.is_empty() && site.forgetting.open.is_none() && self.random.percent(15) {
            site.forgetting.open = Some((site.now_ms, site.stamp(*STREAM, 1, events)));
            self.hit(at, "open transaction");
        } else {
            site.append(*STREAM, events)?;
            site.hide(*STREAM, &named)?;
        }
        self.hit(at, kind);
        Ok(())
    }

    /// Commits the open transaction. Upkeep must hide its events if orders came meanwhile.
    pub(super) fn commit(&mut self, at: usize) -> Result<(), Failure> {
        let Some((_, events)) = self.sites[at].forgetting.open.take() else { return Ok(()) };
        self.sites[at].commit(events);
        self.upkeep(at)?;
        self.observe(at)
    }

    fn draw_keep(&mut self) -> Vec<String> {
        let percent = *self.random.pick(&[0, 40, 70]);
        PARTS.iter().filter(|_| self.random.percent(percent)).map(|(path, _)| (*path).to_owned()).collect()
    }

    fn forget(&mut self, at: usize) -> Result<(), Failure> {
        let picked = [(); 2].map(|()| self.pick(at, |event| KEYS.iter().any(|key| event.key.as_deref() == Some(key))));
        let (target, kind) = if picked[0].is_some() && self.random.percent(30) {
            (Target::Ids(picked.into_iter().flatten().map(|event| event.id).collect()), "order by ids")
        } else {
            (Target::Key((*self.random.pick(&KEYS)).to_owned()), "order by key")
        };
        self.hit(at, kind);
        let (keep, now_ms) = (Keep::parse(&self.draw_keep())?, self.sites[at].now_ms);
        forget::forget(&mut self.sites[at], *STREAM, &target, &keep, self.random.uuid(), now_ms).map(drop)
    }

    /// Stops or approves a request, or appends its content anew.
    fn reconsider(&mut self, at: usize) -> Result<(), Failure> {
        let requests = self.sites[at].requests();
        let Some(request) = requests.get(self.random.index(requests.len())) else { return Ok(()) };
        let done = match self.random.below(3) {
            0 => self.decide(at, request, Decision::Stop),
            1 if self.sites[at].forgetting.open.is_none() => forget::restore(&mut self.sites[at], request).map(|_| {
                self.sites[at].forgetting.history.has_approved = true;
                self.sites[at].wake();
                self.hit(at, "appended anew");
            }),
            _ => self.decide(at, request, Decision::Approve),
        };
        done.or_else(|failure| if failure.property == GONE { Ok(()) } else { Err(failure) })
    }

    pub(super) fn decide(&mut self, at: usize, request: &Request, decision: Decision) -> Result<(), Failure> {
        forget::decide(&mut self.sites[at], request, decision)?;
        self.sites[at].forgetting.history.has_approved |= decision == Decision::Approve;
        self.sites[at].wake();
        self.hit(at, if decision == Decision::Stop { "stopped" } else { "approved" });
        Ok(())
    }

    /// Appends an order that no owner gave, which may claim to follow from a real one.
    fn forge(&mut self, at: usize) -> Result<(), Failure> {
        let Some(victim) = self.pick(at, |_| true) else { return Ok(()) };
        let requests = self.sites[at].requests();
        let real = requests.get(self.random.index(2 * requests.len())).map(|request| &request.first);
        let keep = real.map_or_else(|| self.draw_keep(), |real| real.keep.clone());
        let key = victim.key.clone().filter(|_| self.random.percent(50));
        let (left, kind) = match self.random.below(3) {
            0 => (Content::default(), "forged: takes all"),
            1 => (Content::of(&self.oracle.events[&victim.dot]), "forged: takes nothing"),
            _ => (Content::of(&Event { data: r#"{"n": 500}"#.to_owned(), ..victim.clone() }), "forged: alters"),
        };
        let order = Order {
            of: real.map(|real| real.request),
            key,
            keep,
            events: [(victim.id, left)].into(),
            ..Order::default()
        };
        let mut event = order.event(self.random.uuid());
        if self.random.percent(25) {
            let (own, id, unknown) = (event.id, victim.id, Uuid::nil());
            let events = format!(r#"{{"x": 3, "{unknown}": {{}}, "{own}": {{}}, "{id}": 4}}"#);
            let entries = format!(r#"{{"of": 1, "keep": [2, "a[", "@id"], "events": {events}}}"#);
            event.data = (*self.random.pick(&["[]", r#"{"events": 7, "key": []}"#, &entries])).to_owned();
            self.hit(at, "forged: malformed");
        } else {
            self.hit(at, kind);
        }
        self.oracle.forged.insert(event.id);
        let site = &mut self.sites[at];
        let (events, now_ms) = (site.stamp(*STREAM, 0, vec![event]), site.now_ms);
        site.commit(events.clone());
        let ids = forget::learn(site, &events[0], true, now_ms)?;
        site.hide(*STREAM, &ids)
    }
}
