//! The retention of each site. A site states its own in the system stream, so its keeper knows of it.
//!
//! Invariant: a keeper that relies on a keeper itself keeps longer. So sites cannot rely on each other in a circle.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::RetainedLog;
use super::group::{covers, group_of, group_of_table, is_group, lists_scope};
use crate::definitions::{DefinitionType, HISTORY_CLOSED, RETENTION_SET, TABLE_TRACKED};
use crate::log::{Log, NewEvent};
use crate::members::Members;
use crate::milliseconds::{DAY_MS, duration_text};
use crate::stream_name::{is_permanent, system_stream};
use crate::tracked::SCOPES_KEY;
use crate::{Event, Hlc, SiteId, StreamId, as_text};

/// Key of all these events, so that an index finds them.
const KEY: &str = DefinitionType::RetentionSet.key_prefix();
/// Time that an acknowledgement may take to arrive, and a site to act on it.
pub(super) const SLACK_MS: u64 = 5_000;
/// The periods that events can be kept for.
pub const KEEP_MS: std::ops::RangeInclusive<u64> = 1_000..=36_600 * DAY_MS;

/// One site's retention of one stream.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Setting {
    /// Name of the stream, or of a group of scopes.
    pub stream: String,
    /// Age from which on events are dropped; None if all are kept.
    pub keep_ms: Option<u64>,
    /// The site that must hold an event before it is dropped. Without one, all members must have had it.
    pub keeper: Option<Keeper>,
    /// The owner has given up the events before this stamp that peers have dropped.
    #[serde(with = "as_text::optional")]
    pub gaps_before: Option<Hlc>,
    /// The site has joined without the events before this stamp, so its views begin here.
    #[serde(with = "as_text::optional", skip_serializing_if = "Option::is_none")]
    pub joined_at: Option<Hlc>,
    /// True once the owner has agreed that views show only the events that the site keeps.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub shrinks_views: bool,
    /// True if the site had events of the stream when it stated the setting.
    pub has_events: bool,
}

/// A definition that closes the history of a table. The author of the last one makes the cuts.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Closing {
    /// Name of the table's stream, or of its group of scopes.
    pub stream: String,
    /// Age from which on events are final; None if no more become so.
    pub after_ms: Option<u64>,
    /// True if its author had events of the stream.
    pub has_events: bool,
}

impl Closing {
    /// Returns the definition.
    pub fn event(&self, id: Uuid) -> NewEvent {
        definition(id, HISTORY_CLOSED, self)
    }
}

pub(super) fn definition(id: Uuid, kind: &str, data: &impl Serialize) -> NewEvent {
    let data = serde_json::to_string(data).unwrap_or_default();
    NewEvent { id, kind: kind.to_owned(), key: Some(KEY.to_owned()), data, meta: "{}".to_owned() }
}

/// The site that holds the events which another drops.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Keeper {
    /// The name that the owner has given.
    pub name: String,
    /// None if that is the name of a peer which has not answered yet.
    #[serde(with = "as_text::optional", default)]
    pub site: Option<SiteId>,
}

/// The reason why a setting is refused, or has no effect.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[allow(missing_docs, reason = "the messages say it")]
pub enum RetentionError {
    #[error("the stream of definitions keeps all its events")]
    Definitions,
    #[error("no site closes the history of that table")]
    Tracked,
    #[error("that table has scopes, which were not known when this was set")]
    Scoped,
    #[error("keep must be between one second and a hundred years")]
    Keep,
    #[error("a site cannot be its own keeper")]
    Itself,
    #[error("keeper \"{0}\" is retired or revoked")]
    KeeperGone(String),
    #[error("keeper \"{0}\" does not exchange the stream with this site")]
    KeeperLacksStream(String),
    #[error("keeper \"{0}\" does not keep the stream long enough")]
    KeeperKeepsLess(String),
    #[error("this site and \"{0}\" cannot be each other's keeper")]
    EachOther(String),
    #[error("site \"{0}\" relies on this site to keep the stream longer")]
    ReliedOn(String),
    #[error("these views would show only the events that are kept: {}", .0.join(", "))]
    Views(Vec<String>),
    #[error("site \"{0}\" has shown events of the gap, and drops none")]
    Obtainable(String),
}

impl RetentionError {
    /// Returns the next step. The caller adds its own for [`RetentionError::Views`].
    pub fn hint(&self) -> Option<&'static str> {
        match self {
            Self::KeeperKeepsLess(_) | Self::ReliedOn(_) => Some(
                "A keeper must keep events at least as long as its sites do, and longer if it has a keeper itself.",
            ),
            Self::Obtainable(_) => Some(
                "It brings them in its first session after a day. Or import a bundle of that site. If they do not \
                 come, the gap can be accepted after three days.",
            ),
            Self::Tracked => Some("Call gundb.close_history at one site that tracks the table."),
            Self::Scoped => Some("Set the table's retention again. It then covers all tables of its group."),
            Self::KeeperLacksStream(_) => Some("Let the filters at both ends pass the stream, or name another keeper."),
            Self::KeeperGone(_) | Self::EachOther(_) | Self::Itself => Some("Name another keeper."),
            _ => None,
        }
    }
}

impl Setting {
    /// Returns the id of the stream.
    pub fn stream_id(&self) -> StreamId {
        StreamId::of_name(&self.stream)
    }

    /// Returns the event that states the setting.
    pub fn event(&self, id: Uuid) -> NewEvent {
        definition(id, RETENTION_SET, self)
    }

    /// Returns the setting to state anew: once its keeper has answered, or without one, once the stream has events.
    pub fn completed<E>(
        &self,
        members: &Members,
        site_of_peer: impl FnOnce(&str) -> Result<Option<SiteId>, E>,
    ) -> Result<Option<Setting>, E> {
        if self.keep_ms.is_some() && self.keeper.is_none() && !self.has_events {
            let id = self.stream_id();
            let has_events = members.clock().origins().any(|(_, stream)| stream == id);
            return Ok(has_events.then(|| Setting { has_events, ..self.clone() }));
        }
        let Some(Keeper { name, site: None }) = &self.keeper else { return Ok(None) };
        let found = |site| Setting { keeper: Some(Keeper { name: name.clone(), site: Some(site) }), ..self.clone() };
        Ok(site_of_peer(name)?.map(found))
    }

    /// Returns true if this only adds the keeper's site to another setting, so that it is no new choice of the owner.
    fn completes(&self, other: &Setting) -> bool {
        let keeper = self.keeper.clone().map(|keeper| Keeper { site: None, ..keeper });
        self != other && Setting { keeper, ..self.clone() } == *other
    }

    /// Returns the time between two acknowledgements of the sites on which the setting relies.
    pub fn pause_ms(&self) -> Option<u64> {
        self.keep_ms.map(pause_ms)
    }

    /// Returns true if views show less with this setting than with the other.
    pub fn keeps_less_than(&self, other: &Setting) -> bool {
        self.keep_ms.unwrap_or(u64::MAX) < other.keep_ms.unwrap_or(u64::MAX)
    }

    /// Returns the setting of a scope after one of its group. The gaps stay the scope's own.
    fn after(&self, group: &Setting) -> Setting {
        Setting {
            stream: self.stream.clone(),
            gaps_before: self.gaps_before,
            joined_at: self.joined_at,
            ..group.clone()
        }
    }

    pub(super) fn is_kept_by(&self, site: SiteId) -> bool {
        self.keeper.as_ref().is_some_and(|keeper| keeper.site == Some(site))
    }

    /// Returns true if a site with this setting can be the keeper of one with the other.
    fn outlasts(&self, other: &Setting) -> bool {
        self.keep_ms.is_none() || self.keep_ms > other.keep_ms || self.keep_ms == other.keep_ms && self.keeper.is_none()
    }
}

/// Returns the time between two acknowledgements for a period.
pub(super) fn pause_ms(period_ms: u64) -> u64 {
    step_ms(period_ms).max(period_ms.min(DAY_MS / 24)).min(DAY_MS)
}

/// Returns the step in which a window moves.
pub(super) fn step_ms(keep_ms: u64) -> u64 {
    (keep_ms / 8).max(1)
}

/// Returns the beginning of a window at a time. Sites that keep events equally long have the same steps.
pub(super) fn window_at(now_ms: u64, keep_ms: u64) -> Hlc {
    stamp(now_ms.saturating_sub(keep_ms) / step_ms(keep_ms) * step_ms(keep_ms))
}

/// Returns the stamp before which events should be gone at a time: after a step and two acknowledgements.
pub(super) fn overdue_before(now_ms: u64, keep_ms: u64) -> Hlc {
    stamp(now_ms.saturating_sub(keep_ms + step_ms(keep_ms) + 2 * pause_ms(keep_ms) + SLACK_MS))
}

/// Formats an age in its largest whole unit: `7d`.
pub fn keep_text(ms: u64) -> String {
    let units = [("d", 86_400_000), ("h", 3_600_000), ("min", 60_000), ("s", 1_000)];
    let (unit, length) = units.into_iter().find(|(_, length)| ms.is_multiple_of(*length)).unwrap_or(("ms", 1));
    format!("{}{unit}", ms / length)
}

/// Returns the warning for a `keep` that is probably a slip.
pub fn short_keep_warning(stream: &str, keep_ms: u64) -> Option<String> {
    (keep_ms < DAY_MS).then(|| format!("stream \"{stream}\" keeps its events for only {}", duration_text(keep_ms)))
}

pub(super) fn stamp(ms: u64) -> Hlc {
    Hlc::new(ms, 0).unwrap_or(Hlc::MIN)
}

/// Returns true if any site has made a stream the history of a table. Even a stranger's word counts, since a
/// history that is taken for a plain stream would lose events that no cut stands for.
pub fn is_tracked<L: Log>(log: &L, stream: &str) -> Result<bool, L::Error> {
    if log.events_of_key(system_stream(), stream, usize::MAX)?.iter().any(|event| event.kind == TABLE_TRACKED) {
        return Ok(true);
    }
    Ok(group_of(stream).is_some()
        && log.events_of_key(system_stream(), SCOPES_KEY, usize::MAX)?.iter().any(|event| lists_scope(event, stream)))
}

/// The last setting of each site for each stream.
#[derive(Debug, Clone)]
pub struct Settings {
    pub(super) own: SiteId,
    pub(super) all: BTreeMap<(SiteId, String), (Setting, Event)>,
    /// The stamps before which events were old by the settings that these have replaced.
    pub(super) formerly_old: BTreeMap<(SiteId, String), Hlc>,
    /// The closings that count, by stream and in total order.
    pub(super) closings: BTreeMap<String, Vec<(Closing, Event)>>,
    /// This site's settings for the scopes that it holds, as far as they follow from those of their groups.
    inherited: Vec<Setting>,
    /// The streams that have arrived, if any group is named.
    held: Vec<String>,
}

impl Settings {
    /// Reads the settings. Each counts for its author alone, so only closings need trust.
    pub fn read<L: RetainedLog>(log: &L) -> Result<Settings, L::Error> {
        let mut events = log.events_of_key(system_stream(), KEY, usize::MAX)?;
        events.sort_by(Event::cmp_total);
        let mut closings = BTreeMap::<_, Vec<_>>::new();
        for event in log.standing(events.extract_if(.., |event| event.kind == HISTORY_CLOSED).collect())? {
            if let Ok(closing) = serde_json::from_str::<Closing>(&event.data)
                && closing.after_ms.is_none_or(|ms| KEEP_MS.contains(&ms))
                && super::counts(log, &event)?
            {
                closings.entry(closing.stream.clone()).or_default().push((closing, event));
            }
        }
        let entry = |event: Event| {
            let setting: Setting = serde_json::from_str(&event.data).ok().filter(|_| event.kind == RETENTION_SET)?;
            let is_valid = !is_permanent(StreamId::of_name(&setting.stream))
                && setting.keep_ms.is_none_or(|ms| KEEP_MS.contains(&ms));
            is_valid.then(|| ((event.dot.site, setting.stream.clone()), (setting, event)))
        };
        let mut all = BTreeMap::<_, (Setting, Event)>::new();
        let mut formerly_old = BTreeMap::new();
        for ((site, name), (setting, event)) in events.into_iter().filter_map(entry) {
            let resets = is_group(&name) && all.get(&(site, name.clone())).is_none_or(|it| !setting.completes(&it.0));
            let of_site = all.range((site, String::new())..).take_while(|((of, _), _)| *of == site && resets);
            let scopes = of_site.filter(|((_, stream), _)| *stream != name && covers(&name, stream));
            let scopes = Vec::from_iter(scopes.map(|(_, (scope, _))| scope.after(&setting)));
            for new in scopes.into_iter().chain([setting]) {
                let key = (site, new.stream.clone());
                if let Some(keep_ms) = find(&all, site, &new.stream).and_then(|(former, _)| former.keep_ms) {
                    let before = stamp(event.hlc.millis().saturating_sub(keep_ms));
                    let before = find(&formerly_old, site, &new.stream).map_or(before, |it: &Hlc| before.max(*it));
                    formerly_old.insert(key.clone(), before);
                }
                // A repeated call needs no new acknowledgements, or a program that makes it at each start would never
                // drop.
                if all.get(&key).is_none_or(|(setting, _)| *setting != new) {
                    all.insert(key, (new, event.clone()));
                }
            }
        }
        let has_groups = closings.keys().chain(all.keys().map(|(_, name)| name)).any(|name| is_group(name));
        let held = if has_groups { log.held_streams()? } else { Vec::new() };
        let mut settings = Settings { own: log.site(), all, formerly_old, closings, inherited: Vec::new(), held };
        settings.inherited = settings.inherited_by(&settings.held);
        Ok(settings)
    }

    /// Returns this site's settings for those of these streams that have only their group's.
    pub(super) fn inherited_by(&self, streams: &[String]) -> Vec<Setting> {
        let inherit = |stream: &String| {
            let (group, _) = self.stated(self.own, stream).filter(|(setting, _)| setting.stream != *stream)?;
            Some(Setting { stream: stream.clone(), ..group.clone() })
        };
        streams.iter().filter_map(inherit).collect()
    }

    /// Returns a site's setting for a stream, or else for the stream's group, with its event.
    pub(super) fn stated(&self, site: SiteId, stream: &str) -> Option<&(Setting, Event)> {
        find(&self.all, site, stream)
    }

    /// Returns a name, and if it is a group's, the scopes that this site holds.
    pub(super) fn with_scopes<'a>(&'a self, name: &'a str) -> impl Iterator<Item = &'a str> {
        let held = if is_group(name) { self.held.as_slice() } else { &[] };
        [name].into_iter().chain(held.iter().map(String::as_str).filter(move |stream| covers(name, stream)))
    }

    /// Returns the closings of a stream's group, or else its own, in total order.
    pub(super) fn closings_of(&self, stream: &str) -> &[(Closing, Event)] {
        let of_group = group_of(stream).and_then(|group| self.closings.get(&group));
        of_group.or(self.closings.get(stream)).map_or(&[], Vec::as_slice)
    }

    /// Returns true for a scope of a group whose history is closed, or was.
    pub(super) fn is_scope(&self, stream: &str) -> bool {
        self.closings_of(stream).last().is_some_and(|(closing, _)| closing.stream != stream)
    }

    /// Returns true if no site has ever set anything.
    pub fn is_empty(&self) -> bool {
        self.all.is_empty() && self.closings.is_empty()
    }

    /// Returns the streams and groups whose history is closed, or was.
    pub fn closed_streams(&self) -> impl Iterator<Item = &str> {
        self.closings.keys().flat_map(|name| self.with_scopes(name))
    }

    /// Returns the streams and groups whose cuts this site makes.
    pub fn closed_here(&self) -> impl Iterator<Item = &str> {
        let last = self.closings.values().filter_map(|all| all.last());
        last.filter(|(one, stated)| one.after_ms.is_some() && stated.dot.site == self.own)
            .flat_map(|(one, _)| self.with_scopes(&one.stream))
    }

    /// Returns the last closing of a stream, with its event, unless it has ended or its author is gone.
    pub fn closing(&self, members: &Members, stream: &str) -> Option<&(Closing, Event)> {
        let last = self.closings_of(stream).last();
        last.filter(|(closing, stated)| closing.after_ms.is_some() && !members.is_gone(stated.dot.site))
    }

    /// Returns the settings of this site, also those that have ended a retention.
    pub fn own(&self) -> impl Iterator<Item = &Setting> {
        self.stated_here().chain(&self.inherited)
    }

    /// Like [`Settings::own`], without the scopes that have only the setting of their group.
    pub fn stated_here(&self) -> impl Iterator<Item = &Setting> {
        self.all.iter().filter(|((site, _), _)| *site == self.own).map(|(_, (setting, _))| setting)
    }

    /// Returns this site's setting for a stream.
    pub fn of(&self, stream: &str) -> Setting {
        let stated = self.stated(self.own, stream).map(|(setting, _)| setting.clone());
        Setting { stream: stream.to_owned(), ..stated.unwrap_or_default() }
    }

    /// Returns true if a site has never stated that it does without events of a stream.
    pub fn keeps_all(&self, site: SiteId, stream: &str) -> bool {
        self.stated(site, stream).is_none()
    }

    /// Returns the settings that name this site as their keeper, with their sites.
    pub fn kept_here(&self) -> impl Iterator<Item = (SiteId, &Setting)> {
        let all = self.all.iter().map(|((site, _), (setting, _))| (*site, setting));
        all.filter(|(_, setting)| setting.is_kept_by(self.own))
    }

    /// Returns the members whose keeper this site is for a stream, with their settings.
    pub fn dependants<'a>(
        &'a self,
        members: &'a Members,
        stream: &'a str,
    ) -> impl Iterator<Item = (SiteId, &'a Setting)> {
        let all = self.kept_here().filter(move |(_, one)| covers(&one.stream, stream) || covers(stream, &one.stream));
        all.filter(move |(site, _)| !members.is_gone(*site))
    }

    /// Checks a setting that this site is about to state.
    pub fn check<L: RetainedLog<Error: From<RetentionError>>>(
        &self,
        log: &L,
        members: &Members,
        new: &Setting,
        name_of: impl FnOnce(SiteId) -> Result<String, L::Error>,
    ) -> Result<(), L::Error> {
        if let Some(problem) = self.problem(log, members, new)? {
            return Err(problem.into());
        }
        match self.dependants(members, &new.stream).find(|(_, theirs)| !new.outlasts(theirs)) {
            Some((site, _)) => Err(RetentionError::ReliedOn(name_of(site)?).into()),
            None => Ok(()),
        }
    }

    /// Returns the reason why this site may drop nothing with a setting.
    pub(super) fn problem<L: RetainedLog>(
        &self,
        log: &L,
        members: &Members,
        setting: &Setting,
    ) -> Result<Option<RetentionError>, L::Error> {
        let needs_closing = || match group_of(&setting.stream) {
            Some(group) if group == setting.stream => Ok(log.held_streams()?.iter().any(|name| covers(&group, name))),
            Some(group) if self.of(&group).keep_ms.is_some() => Ok(true),
            _ => is_tracked(log, &setting.stream),
        };
        Ok(Some(match (setting.keep_ms, setting.keeper.clone()) {
            _ if is_permanent(StreamId::of_name(&setting.stream)) => RetentionError::Definitions,
            (None, None) => return Ok(None),
            (keep_ms, _) if !keep_ms.is_some_and(|ms| KEEP_MS.contains(&ms)) => RetentionError::Keep,
            _ if group_of_table(log, &setting.stream)?.is_some() => RetentionError::Scoped,
            _ if self.closing(members, &setting.stream).is_none() && needs_closing()? => RetentionError::Tracked,
            (_, Some(Keeper { name, site: Some(site) })) => match self.stated(site, &setting.stream) {
                _ if site == self.own => RetentionError::Itself,
                _ if members.is_gone(site) => RetentionError::KeeperGone(name),
                Some((theirs, _)) if theirs.is_kept_by(self.own) => RetentionError::EachOther(name),
                Some((theirs, _)) if !theirs.outlasts(setting) => RetentionError::KeeperKeepsLess(name),
                _ => return Ok(None),
            },
            _ => return Ok(None),
        }))
    }
}

/// Returns a site's entry for a stream, or else for the stream's group.
pub(super) fn find<'a, T>(all: &'a BTreeMap<(SiteId, String), T>, site: SiteId, stream: &str) -> Option<&'a T> {
    all.get(&(site, stream.to_owned())).or_else(|| all.get(&(site, group_of(stream)?)))
}
