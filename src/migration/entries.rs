//! The entries of the stream `gundb_schema`.
//!
//! Must hold: nothing leaves this file that its site has not signed. Reverts and repeated ids are not looked at.

use crate::catalog::{self, STEP_MADE, STEP_REPLACED, SignedHead, to_json};
use crate::error::{Error, Result, state};
use crate::log::run;
use crate::replication::keyring;
use crate::state::step::{NamedRange, Part, Roles};
use gundb_core::SiteId;
use gundb_core::migration::lists::ListChange;
use gundb_core::migration::objects::ObjectChanges;
use gundb_core::migration::{Entry, Head, Kind, Position, TableChange, hash};
use gundb_trust::Key;
use gundb_trust::signatures::steps;
use serde::{Deserialize, Serialize};
use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use uuid::Uuid;

/// The SQL of an entry.
#[derive(Serialize, Deserialize, Default)]
pub struct Body {
    pub parts: Vec<Part>,
    /// All rows of the frameworks' lists of migrations as JSON, by table, if any has changed.
    pub lists: BTreeMap<String, String>,
    /// The changed rows of further such lists. Versions before 0.6.0 do not read them.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub list_changes: BTreeMap<String, ListChange>,
    /// The objects that a step has changed, or all of a dump. None before 0.6.0, like `roles`.
    #[serde(default)]
    pub objects: Option<ObjectChanges>,
    #[serde(default)]
    pub roles: Option<Roles>,
    /// Tables that the step alters while the author has stopped tracking them. A follower may have joined them again.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub untracked: Vec<String>,
    /// Statements of a dump that run once its tables have joined.
    #[serde(default)]
    pub afterwards: Vec<String>,
    /// Ranges whose partitions a step has removed without hiding them.
    #[serde(default)]
    pub emptied: Vec<NamedRange>,
    /// The tables of a dump that were partitions, each with the stream and the key of its former root.
    #[serde(default)]
    pub detached: BTreeMap<String, (String, Vec<String>)>,
}

impl Body {
    /// Returns None if no event has the body that was signed.
    pub fn find(entry: &Entry) -> Result<Option<Body>> {
        let text = catalog::bodies_of_entry(entry.id)?.into_iter().find(|text| hash(text) == entry.head.body);
        Ok(text.and_then(|text| serde_json::from_str(&text).ok()))
    }

    /// Returns a body with these statements and this site's roles.
    pub fn new(parts: Vec<Part>, objects: ObjectChanges) -> Result<Body> {
        let roles = Roles { owners: catalog::schema_owners()?, trusted: catalog::trusted_roles()? };
        Ok(Body { parts, objects: Some(objects), roles: Some(roles), ..Body::default() })
    }

    pub fn of(entry: &Entry) -> Result<Body> {
        let altered = || Error::new(state::CORRUPTED, "its script is not the one that its author has signed").into();
        Body::find(entry)?.ok_or_else(altered)
    }

    /// Returns the statements as one text for people.
    pub fn script(&self) -> String {
        let statements = self.parts.iter().flat_map(|part| &part.statements);
        let ends_in_comment = |text: &str| text.lines().last().is_some_and(|line| line.contains("--"));
        let statements = statements.map(|text| format!("{text}{};", if ends_in_comment(text) { "\n" } else { "" }));
        let lists = self.lists.keys().chain(self.list_changes.keys());
        Vec::from_iter(statements.chain(lists.map(|list| format!("-- the rows of {list}")))).join("\n")
    }
}

thread_local! {
    /// The signatures that this process has verified, each with its key, by site and entry.
    static SIGNERS: RefCell<BTreeMap<(SiteId, Uuid), (String, Key)>> = const { RefCell::new(BTreeMap::new()) };
}

#[derive(Default)]
pub struct Entries {
    pub all: Vec<Entry>,
    /// The sites in whose names the stream has other events than these.
    pub with_unsigned: BTreeSet<SiteId>,
}

impl Entries {
    pub fn read() -> Result<Entries> {
        let mut entries = Entries::default();
        let mut heads = catalog::signed_heads()?;
        heads.sort_by_key(|head| head.is_waiting);
        for site in BTreeSet::from_iter(heads.iter().map(|head| head.site)) {
            let keys = keyring::read(|keyring| steps::keys(keyring, site))?;
            for signed in heads.iter().filter(|head| head.site == site) {
                match verified(signed, &keys) {
                    // It must not overtake the events before its step.
                    Some(entry)
                        if signed.is_waiting && entries.all.iter().all(|it| it.position() != entry.position()) => {}
                    Some(entry) => entries.all.push(entry),
                    None => drop(entries.with_unsigned.insert(site)),
                }
            }
        }
        Ok(entries)
    }

    /// Signs and appends an entry. Returns the position after it.
    pub fn append(
        &self,
        kind: Kind,
        after: Position,
        tables: BTreeMap<String, TableChange>,
        body: &Body,
    ) -> Result<Position> {
        let event_type = match kind {
            Kind::Dump => "SchemaDumped",
            Kind::Step => STEP_MADE,
            Kind::Replacement { .. } => STEP_REPLACED,
        };
        let site = run::site()?;
        // The time puts it after the entries that a restore has lost.
        let serials = self.all.iter().filter(|entry| entry.site == site).map(|entry| entry.head.serial + 1);
        let body = to_json(body)?;
        let head = Head { kind, after, serial: serials.fold(run::now_ms(), u64::max), tables, body: hash(&body) };
        let text = to_json(&head)?;
        let signature = keyring::decide(|keyring| steps::sign(keyring, &text))?;
        let entry = Entry { site, id: hash(&text), head };
        catalog::append_entry(event_type, entry.id, &text, &signature, &body).map(|()| entry.position())
    }
}

fn verified(SignedHead { site, head, signature, .. }: &SignedHead, keys: &BTreeSet<Key>) -> Option<Entry> {
    let id = hash(head);
    let known = signer(*site, id).filter(|(known, key)| known == signature && keys.contains(key)).map(|(_, key)| key);
    let key = known.or_else(|| steps::signer(keys, *site, head, signature))?;
    SIGNERS.with_borrow_mut(|signers| signers.insert((*site, id), (signature.clone(), key)));
    Some(Entry { site: *site, id, head: serde_json::from_str(head).ok()? })
}

fn signer(site: SiteId, id: Uuid) -> Option<(String, Key)> {
    SIGNERS.with_borrow(|signers| signers.get(&(site, id)).cloned())
}

/// Returns true if this site has the secret key that has signed an entry, and so need not believe anybody.
pub fn has_own_signature(entry: &Entry) -> Result<bool> {
    let (own, _) = keyring::read(gundb_trust::own_keys)?;
    Ok(signer(entry.site, entry.id).is_some_and(|(_, key)| own.key() == Some(key)))
}
