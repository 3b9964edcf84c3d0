//! Views that queries define, and views that travel between sites.
//!
//! Invariants: each shared definition is carried out once, in the transaction that stores it, so a view that was
//! dropped here stays away until its next version. A local view with another definition is never replaced.

use gundb_core::definitions::VIEW_DEFINED;
use gundb_core::view::DefinitionError;
use gundb_core::view::shared::{Content, SharedView, SharedViews, Verdict};

use crate::error::{Error, Kind, Result};
use crate::progress::Progress;
use crate::store::reader::Reader;
use crate::store::transaction::StoreTransaction;
use crate::store::writer_state::Views;
use crate::store::{Edge, append, meta_keys};
use crate::view::build::{add, remove};
use crate::view::{Definition, invalid, rebuild_onto};

impl Edge {
    /// Defines a version of a shared view, and builds it. Returns false if it has this version or a later one.
    pub fn define_view(&self, name: &str, version: i32, definition: Definition) -> Result<bool> {
        let new = SharedView::new(name, version, self.fixed(definition)?).map_err(invalid)?;
        self.writer.call(false, move |writing| {
            let (name, definitions) = (&new.name, writing.state.definitions.clone());
            definitions.users_stream(&new.stream)?;
            let local = writing.state.views.0.get(name).map(|view| view.definition.clone());
            let is_it = |local: &Definition| matches!(&new.content, Content::Defined(new) if new.is_same(local));
            match definitions.views.judge(&new) {
                Verdict::Conflict(DefinitionError { message, hint }) => {
                    Err(Error::new(Kind::Conflict, message).hint(hint))
                }
                Verdict::Outdated(_) => Ok(false),
                _ if local
                    .as_ref()
                    .is_some_and(|local| !is_it(local) && !definitions.views.has_definition(name, local)) =>
                {
                    Err(Error::new(
                        Kind::Conflict,
                        format!("view \"{name}\" already exists with a different definition"),
                    )
                    .hint(format!("Drop it with gundb view drop {name}, or choose another name.")))
                }
                Verdict::Current if local.is_some() => Ok(false),
                Verdict::Current => {
                    writing.change();
                    writing.remove_meta(&meta_keys::settled(name))?;
                    follow_shared(writing).map(|()| true)
                }
                Verdict::New => append_definition(writing, &new).map(|()| true),
            }
        })
    }

    /// Drops a shared view at all sites.
    pub fn withdraw_view(&self, name: &str) -> Result<()> {
        let name = name.to_owned();
        self.writer.call(false, move |writing| {
            let definitions = writing.state.definitions.clone();
            let current = definitions.views.current(&name).ok_or_else(|| {
                Error::new(Kind::NotFound, format!("shared view \"{name}\" does not exist"))
                    .hint(format!("To drop a view at this site: gundb view drop {name}"))
            })?;
            if current.content == Content::Withdrawn {
                Ok(())
            } else {
                append_definition(writing, &current.withdrawal())
            }
        })
    }

    /// Returns the shared views that this store does not have in their current version, each with the reason.
    pub(crate) fn shared_view_problems(&self) -> Result<Vec<(String, String)>> {
        let (shown, snapshot, mut problems) = (self.shown(), self.snapshot()?, Vec::new());
        problems.clone_from(&shown.definitions.ignored_views);
        let all = &shown.definitions.views;
        let is_kept = |name: &String| shown.views.0.get(name).is_some_and(|view| view.kept().is_some());
        for shared in all.iter().filter(|shared| shared.content != Content::Withdrawn || is_kept(&shared.name)) {
            let is_needed =
                shown.definitions.streams.contains_key(&shared.stream) || shown.views.0.contains_key(&shared.name);
            if is_needed && !is_settled(&snapshot, shared)? {
                let why = obstacle(all, &shown.views, shared).unwrap_or_else(|| "it is not built yet".to_owned());
                problems.push((shared.name.clone(), why));
            }
        }
        Ok(problems)
    }
}

fn append_definition(writing: &mut StoreTransaction<'_, '_>, view: &SharedView) -> Result<()> {
    writing.state.views.0.get(&view.name).map_or(Ok(()), |local| local.refuse_kept(definition_of(view)))?;
    append::define(writing, VIEW_DEFINED, &view.stream, &serde_json::from_str(&view.data).map_err(Error::damaged)?)
}

fn definition_of(shared: &SharedView) -> Option<&Definition> {
    if let Content::Defined(definition) = &shared.content { Some(definition) } else { None }
}

fn is_settled(reader: &impl Reader, shared: &SharedView) -> Result<bool> {
    Ok(reader.meta(&meta_keys::settled(&shared.name))?.as_deref() == Some(shared.data.as_bytes()))
}

/// Returns the reason why a definition cannot be carried out.
fn obstacle(all: &SharedViews, views: &Views, shared: &SharedView) -> Option<String> {
    if let Content::Unreadable(why) = &shared.content {
        return Some(format!("cannot read version {}: {why}", shared.version));
    }
    let local = views.0.get(&shared.name)?;
    if !all.has_definition(&shared.name, &local.definition) {
        return Some("another view of this store has its name".to_owned());
    }
    local
        .refuse_kept(definition_of(shared))
        .err()
        .map(|error| format!("{}; gundb view discard-kept ends that", error.message))
}

/// Builds, replaces and drops views as the shared definitions say.
pub fn follow_shared(writing: &mut StoreTransaction<'_, '_>) -> Result<()> {
    let definitions = writing.state.definitions.clone();
    for shared in definitions.views.iter() {
        let wanted = match &shared.content {
            Content::Defined(_) if !definitions.streams.contains_key(&shared.stream) => continue,
            Content::Defined(definition) => Some(definition),
            _ => None,
        };
        if is_settled(&*writing.tables, shared)? || obstacle(&definitions.views, &writing.state.views, shared).is_some()
        {
            continue;
        }
        writing.change();
        let local = writing.state.views.0.get(&shared.name).cloned();
        if local.as_ref().map(|view| &view.definition) != wanted {
            let kept = local.as_ref().and_then(|view| view.input.kept);
            local.map_or(Ok(()), |view| remove(writing, &view))?;
            wanted.map_or(Ok(()), |definition| add(writing, &shared.name, definition, &Progress::default()))?;
            kept.map_or(Ok(()), |_| rebuild_onto(writing, &shared.name, kept))?;
        }
        writing.put_meta(&meta_keys::settled(&shared.name), shared.data.as_bytes())?;
    }
    Ok(())
}
