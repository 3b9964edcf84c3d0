//! The account of the schema. The author knows what its steps and its local changes have left, and a follower what the
//! steps have left at the author. Each compares that with its catalog.
//!
//! Must hold: an object counts as accounted for only if a step, or a transaction that was meant to be local, has
//! changed it, or a person has accepted it.

use crate::catalog::{self, SchemaNote};
use crate::error::Result;
use crate::migration::entries::Body;
use crate::migration::plan::Plan;
use crate::migration::role;
use crate::pg::catalog_changes;
use crate::state::step::{Draft, Segment};
use crate::state::transaction;
use crate::tracking::table::text_settings::Settings;
use gundb_core::SiteId;
use gundb_core::migration::objects::{self, Fact, ObjectChanges, Objects, PART, agree, whole_of};
use gundb_core::migration::{Position, ancestors};
use serde::{Deserialize, Serialize};
use std::cell::RefCell;
use std::collections::BTreeSet;
use std::rc::Rc;

/// The author's objects as it has accounted for them. It exists once followers may rely on them.
#[derive(Serialize, Deserialize)]
struct Known(Objects);

impl SchemaNote for Known {
    const NAME: &str = "objects";
}

/// The tables, views, indexes and functions that the author has created with `gundb.share_ddl` off.
#[derive(Serialize, Deserialize, Default, Clone, PartialEq)]
struct Local(BTreeSet<String>);

impl SchemaNote for Local {
    const NAME: &str = "local objects";
}

/// The mark that a step of this site has carried the [`guards`].
#[derive(Serialize, Deserialize)]
struct HasSentGuards(bool);

impl SchemaNote for HasSentGuards {
    const NAME: &str = "has sent guards";
}

/// The objects that a follower has got from a dump, and the number of the step that the dump shows.
#[derive(Serialize, Deserialize)]
struct Dumped(u32, ObjectChanges);

impl SchemaNote for Dumped {
    const NAME: &str = "dumped objects";
}

/// The differences that a person has accepted at a follower.
#[derive(Serialize, Deserialize, Default)]
pub struct Accepted(pub BTreeSet<String>);

impl SchemaNote for Accepted {
    const NAME: &str = "accepted differences";
}

thread_local! {
    /// The objects, and the count of changes to the catalog at which they were read.
    static ACTUAL: RefCell<Option<(u64, Rc<Objects>)>> = const { RefCell::new(None) };
    /// The objects that steps have left, between two positions.
    static EXPECTED: RefCell<Option<(u32, Position, Rc<ObjectChanges>)>> = const { RefCell::new(None) };
}

fn actual() -> Result<Rc<Objects>> {
    let changes = catalog_changes::count()?;
    if let Some((_, objects)) = ACTUAL.with_borrow(Clone::clone).filter(|(at, _)| Some(*at) == changes) {
        return Ok(objects);
    }
    let _settings = Settings::pin();
    let objects = Rc::new(catalog::schema_objects()?);
    ACTUAL.set(changes.map(|at| (at, Rc::clone(&objects))));
    Ok(objects)
}

/// Returns true if the author keeps the account.
pub fn is_kept() -> Result<bool> {
    Known::exists()
}

/// Begins or ends the author's account, as this site is one with followers or no author.
pub fn keep_up(is_author: bool, has_followers: bool) -> Result<()> {
    match is_kept()? {
        false if is_author && has_followers => Known(Objects::clone(&*actual()?)).write(),
        true if !is_author => Known::delete().and_then(|()| Local::delete()),
        _ => Ok(()),
    }
}

/// Runs before a statement that belongs to a step, or that is meant for this site alone.
pub fn begin(is_local: bool) -> Result<()> {
    if transaction::with(|t| t.step.as_ref()?.segment.as_ref().map(|segment| segment.is_local)) != Some(is_local) {
        let now = actual()?;
        transaction::with(|t| {
            let draft = t.step.get_or_insert_default();
            end_segment(draft, &now);
            draft.segment = Some(Segment { is_local, before: now });
        });
    }
    Ok(())
}

fn end_segment(draft: &mut Draft, now: &Objects) {
    if let Some(Segment { is_local, before }) = draft.segment.take() {
        for name in objects::changed(&before, now) {
            let names = if is_local { &mut draft.local_objects } else { &mut draft.shared_objects };
            names.entry(name.clone()).or_insert(before.contains_key(name));
        }
    }
}

/// Accounts for the changes of a transaction at its commit. Returns those that its step carries.
pub fn commit(draft: &mut Draft) -> Result<ObjectChanges> {
    if draft.segment.is_none() {
        return Ok(ObjectChanges::new());
    }
    let now = actual()?;
    end_segment(draft, &now);
    draft.shared_objects.retain(|_, _| !draft.parts.is_empty());
    if draft.local_objects.is_empty()
        && draft.shared_objects.is_empty()
        && (draft.parts.is_empty() || HasSentGuards::exists()?)
    {
        return Ok(ObjectChanges::new());
    }
    role::lock()?;
    let known = Known::read()?;
    // Other sessions have accounted for what they have committed meanwhile.
    let is_new = |name: &String| known.as_ref().is_none_or(|known| !agree(known.0.get(name), now.get(name)));
    draft.local_objects.retain(|name, _| is_new(name));
    let old = Local::read()?.unwrap_or_default();
    draft.shared_objects.retain(|name, has_existed| is_new(name) || !*has_existed && old.0.contains(name));
    let mut local = old.clone();
    let may_be_local = |name: &str| match name.split_once(PART) {
        Some((_, part)) => part.starts_with("index "),
        None => ["table ", "view ", "function "].iter().any(|kind| name.starts_with(kind)),
    };
    let created = draft.local_objects.iter().filter(|(name, has_existed)| !**has_existed && may_be_local(name));
    local.0.extend(created.map(|(name, _)| name.clone()));
    local.0.retain(|name| now.contains_key(name) || name.contains(PART) && now.contains_key(whole_of(name)));
    local.0.retain(|name| draft.shared_objects.get(name) != Some(&false));
    if local != old {
        local.write()?;
    }
    if let Some(known) = known {
        absorb(known, draft.local_objects.keys().chain(draft.shared_objects.keys()), &now)?;
    }
    let change = |(name, has_existed): (&String, &bool)| {
        (name.clone(), now.get(name).map(|fact| Fact { is_optional: *has_existed, ..fact.clone() }))
    };
    // A dropped object stands for its parts.
    let counts = |(name, _): &(&String, &bool)| !name.contains(PART) || now.contains_key(whole_of(name));
    let mut changes =
        if draft.parts.is_empty() || HasSentGuards::exists()? { ObjectChanges::new() } else { guards(&now, &local)? };
    changes.extend(draft.shared_objects.iter().filter(counts).map(change));
    Ok(changes)
}

/// Returns what guards the rows of tracked tables. A follower that has brought its own tables may lack it.
fn guards(now: &Objects, local: &Local) -> Result<ObjectChanges> {
    let tracked = catalog::tracked_tables()?.into_iter().map(|(table, _)| catalog::relation_facts(table));
    let tracked =
        BTreeSet::from_iter(tracked.collect::<Result<Vec<_>>>()?.into_iter().flatten().map(|facts| facts.object));
    let is_guard = |(name, fact): &(&String, &Fact)| {
        let is_rule =
            |part: &str| part.starts_with("policy ") || part.starts_with("constraint ") || fact.flags == "UNIQUE";
        tracked.contains(whole_of(name))
            && !local.0.contains(*name)
            && name.split_once(PART).is_none_or(|(_, part)| is_rule(part))
    };
    let without_text = |(name, fact): (&String, &Fact)| (name.clone(), Some(Fact { text: None, ..fact.clone() }));
    HasSentGuards(true).write().map(|()| now.iter().filter(is_guard).map(without_text).collect())
}

fn absorb<'a>(mut known: Known, names: impl Iterator<Item = &'a String>, now: &Objects) -> Result<()> {
    for name in names {
        match now.get(name) {
            Some(fact) => known.0.insert(name.clone(), fact.clone()),
            None => known.0.remove(name),
        };
    }
    known.write()
}

/// Accounts for a step of its own that a restored author has run again.
pub fn absorb_step(changes: &ObjectChanges) -> Result<()> {
    let Some(mut known) = Known::read()? else { return Ok(()) };
    let now = actual()?;
    known.0.retain(|name, _| changes.get(whole_of(name)) != Some(&None));
    absorb(known, changes.keys(), &now)
}

/// Returns true if the author has created an object for itself alone.
pub fn is_local(name: &str) -> Result<bool> {
    let is_shared_now = transaction::with(|t| t.step.as_ref()?.shared_objects.get(name).copied()) == Some(false);
    Ok(!is_shared_now && Local::read()?.is_some_and(|local| local.0.contains(name)))
}

/// Runs after a recorded statement that began with a command. A local object that it has defined anew is shared from
/// now on. Returns one that it relies on, and that followers lack.
pub fn lacking_since(command: u32) -> Result<Option<String>> {
    let Some(Local(mut local)) = Local::read()? else { return Ok(None) };
    transaction::with(|t| {
        local.retain(|name| t.step.as_ref().is_none_or(|draft| draft.shared_objects.get(name) != Some(&false)));
    });
    let touched = if local.is_empty() { Vec::new() } else { catalog::touched_since(&local, command)? };
    let (replaced, needed) = touched.into_iter().partition::<Vec<_>, _>(|one| one.is_replaced);
    for one in replaced {
        transaction::with(|t| t.step.get_or_insert_default().shared_objects.insert(one.object, false));
    }
    Ok(needed.into_iter().next().map(|one| one.object))
}

/// Takes the objects that a script names for shared. It may have created them at followers, and changed nothing here.
pub fn share_named(statements: &[String]) -> Result<()> {
    let Some(Local(local)) = Local::read()? else { return Ok(()) };
    let rest = BTreeSet::from_iter(local.iter().filter(|name| !objects::is_named_in(name, statements)).cloned());
    if rest == local { Ok(()) } else { Local(rest).write() }
}

/// Returns the statements that remove the author's local indexes, views and functions from a site that has its dump.
pub fn local_drops() -> Result<Vec<String>> {
    let Local(local) = Local::read()?.unwrap_or_default();
    let named = |kind: &str| {
        let names = local.iter().filter_map(|name| name.rsplit(PART).next()?.strip_prefix(kind));
        Vec::from_iter(names.map(str::to_owned))
    };
    let materialized = catalog::materialized_views()?;
    let (stored, plain) = named("view ").into_iter().partition(|name| materialized.contains(name));
    let kinds =
        [("INDEX", named("index ")), ("MATERIALIZED VIEW", stored), ("VIEW", plain), ("ROUTINE", named("function "))];
    let drops = kinds.into_iter().filter(|(_, names)| !names.is_empty());
    Ok(drops.map(|(kind, names)| format!("DROP {kind} IF EXISTS {}", names.join(", "))).collect())
}

/// Returns true if followers have an object.
pub fn is_known(name: &str) -> Result<bool> {
    Ok(Known::read()?.is_some_and(|known| known.0.contains_key(name)))
}

/// Returns the objects for a dump. Without followers, nothing that came before it counts any more.
pub fn for_dump(has_followers: bool) -> Result<ObjectChanges> {
    let now = actual()?;
    if !has_followers || !is_kept()? {
        Known(Objects::clone(&now)).write().and_then(|()| Local::delete())?;
    }
    let local = Local::read()?.unwrap_or_default().0;
    let shared = now.iter().filter(|(name, _)| !local.contains(*name) && !local.contains(whole_of(name)));
    Ok(shared.map(|(name, fact)| (name.clone(), Some(fact.clone()))).collect())
}

/// Names what has changed at the author without a step.
pub fn unrecorded() -> Result<Vec<String>> {
    let look = || Known::read()?.map_or(Ok(Vec::new()), |known| Result::Ok(objects::unrecorded(&known.0, &*actual()?)));
    // A step may commit between the two reads.
    let first = look()?;
    let second = if first.is_empty() { Vec::new() } else { look()? };
    Ok(first.into_iter().filter(|name| second.contains(name)).collect())
}

/// Takes the author's objects as they are.
pub fn accept() -> Result<()> {
    if is_kept()? { Known(Objects::clone(&*actual()?)).write() } else { Ok(()) }
}

/// Notes the objects of a dump that it has created. It may have left some out, and prints others in its own way.
pub fn note_dump(step: u32, mut expected: ObjectChanges) -> Result<()> {
    let now = actual()?;
    expected.retain(|name, fact| {
        let (Some(fact), Some(own)) = (fact, now.get(name)) else { return false };
        fact.text.clone_from(&own.text);
        // The schema `public` is there before the dump, and may belong to another role.
        !name.starts_with("schema ") || fact.flags == own.flags
    });
    Dumped(step, expected).write()
}

/// Describes how a follower's objects differ from the author's.
pub fn differences(plan: &Plan, author: SiteId, start: u32) -> Result<Vec<String>> {
    let position = plan.steps(author).counting(plan.position());
    let line = ancestors(&plan.entries.all, author, position);
    let is_on_line = |at: &Position| *at == position || line.iter().any(|entry| entry.head.after == *at);
    let (from, mut expected) = match EXPECTED.take().filter(|(first, at, _)| *first == start && is_on_line(at)) {
        Some((_, at, expected)) => (at.number, expected),
        None => Dumped::read()?.map(|Dumped(step, objects)| (step, Rc::new(objects))).unwrap_or_default(),
    };
    for entry in line.iter().filter(|entry| entry.head.after.number >= from) {
        let expected = Rc::make_mut(&mut expected);
        match Body::find(entry)?.and_then(|body| body.objects) {
            Some(changes) => {
                expected.retain(|name, _| changes.get(whole_of(name)) != Some(&None));
                objects::fold(expected, changes);
            }
            // A step of a version before 0.6.0 may have changed anything.
            None => expected.clear(),
        }
    }
    EXPECTED.set(Some((start, position, Rc::clone(&expected))));
    if expected.is_empty() {
        return Ok(Vec::new());
    }
    Ok(objects::differences(&expected, &*actual()?, &catalog::lesser_roles()?))
}
