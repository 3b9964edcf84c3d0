//! Setting a retention, accepting a gap, and acknowledging for the retention of other sites.
//!
//! Invariant: the host changes a setting under the lock that [dropping](crate::dropping) takes, so nothing is dropped
//! by an earlier setting afterwards.

use std::collections::BTreeSet;

use gundb_core::forget::UpkeepInput;
use gundb_core::hole::Hole;
use gundb_core::log::{Log, NewEvent};
use gundb_core::members::{Members, Statement};
use gundb_core::retention::{self, ClosedHistory, Keeper, RetainedLog, RetentionError, Setting, Settings};
use gundb_core::sync::filter::Filter;
use gundb_core::{Dot, Hlc, SiteId, StreamId, quantity};
use gundb_replication::{ConfiguredLink, left_streams};
use gundb_trust::signatures::new_hellos;
use gundb_trust::{Keyring, arrears, site_of_peer};
use uuid::Uuid;

use crate::{Backend, dropping};

/// Pause before another try at an acknowledgement that could not become durable.
const NOT_DURABLE_MS: u64 = 2_000;

/// The retention that the owner wants for a stream.
#[derive(Debug, Clone)]
pub struct NewSetting<'a> {
    /// Name of the stream, the table or the group, which need not have arrived yet.
    pub stream: &'a str,
    /// Age from which on events are dropped. None keeps all.
    pub keep_ms: Option<u64>,
    /// The result of [`find_keeper`]. Without one, all members must have acknowledged an event.
    pub keeper: Option<Keeper>,
    /// True if the stream's views may show less than they do now.
    pub shrinks_views: bool,
}

/// Returns the name under which the retention of a stream is stated: for a table with scopes, that of its group.
pub fn subject<B: Backend>(site: &B, stream: &str) -> Result<String, B::Error> {
    Ok(site.in_snapshot(|| retention::group_of_table(&*site.log()?, stream))?.unwrap_or_else(|| stream.to_owned()))
}

/// Returns a name, and the scopes at this site for which it stands.
pub fn with_scopes<B: Backend>(site: &B, name: &str) -> Result<Vec<String>, B::Error> {
    let subject = subject(site, name)?;
    let held = site.in_snapshot(|| site.log()?.held_streams())?;
    let scopes = held.into_iter().filter(|stream| stream != name && retention::covers(&subject, stream));
    Ok([name.to_owned()].into_iter().chain(scopes).collect())
}

/// Finds the keeper of a stream among the peers and the known sites, and checks the filters of the links to it as far
/// as they are known. With `is_new_peer`, the name is that of a peer which is about to be configured.
pub fn find_keeper<B: Backend>(site: &B, stream: &str, name: &str, is_new_peer: bool) -> Result<Keeper, B::Error> {
    let lacks_stream = || Err(RetentionError::KeeperLacksStream(name.to_owned()).into());
    let mut streams = with_scopes(site, stream)?;
    if retention::is_group(&subject(site, stream)?) {
        streams.retain(|scope| scope != stream);
    }
    let passes = |filter: &Filter| streams.is_empty() || streams.iter().any(|stream| filter.matches(stream));
    site.in_snapshot(|| {
        let link = site.links()?.into_iter().find(|link| link.name == name);
        if link.as_ref().is_some_and(|link| !passes(&link.push) && !passes(&link.pull)) {
            return lacks_stream();
        }
        let keeper = gundb_trust::keeper(&*site.keys()?, name, is_new_peer || link.is_some_and(|link| link.is_peer))?;
        let theirs = keeper.site.map(|keeper| site.filters_of(keeper)).transpose()?.unwrap_or_default();
        if theirs.is_empty() || theirs.iter().any(passes) { Ok(keeper) } else { lacks_stream() }
    })
}

/// Fails if [`set`] would. Returns the present setting, and the one to state.
pub fn check<B: Backend>(site: &B, wanted: NewSetting<'_>) -> Result<(Setting, Setting), B::Error> {
    let NewSetting { stream, keep_ms, keeper, shrinks_views } = wanted;
    let subject = subject(site, stream)?;
    let streams = with_scopes(site, &subject)?;
    site.in_snapshot(|| {
        let log = &*site.log()?;
        let settings = Settings::read(log)?;
        let old = settings.of(&subject);
        let new = Setting { keep_ms, keeper, shrinks_views: shrinks_views || old.shrinks_views, ..old.clone() };
        let name_of = |other: SiteId| Ok(site.keys()?.name_of(other)?.unwrap_or_else(|| other.to_string()));
        settings.check(log, &B::members(log)?, &new, name_of)?;
        let mut views = Vec::new();
        for stream in streams.iter().filter(|stream| new.keeps_less_than(&settings.of(stream)) && !shrinks_views) {
            views.extend(site.view_names(stream)?);
        }
        if views.is_empty() { Ok((old, new)) } else { Err(RetentionError::Views(views).into()) }
    })
}

/// Sets or ends the retention of a stream. A call that changes nothing is recorded too: after a restore, peers may
/// still bring an older setting.
pub fn set<B: Backend>(site: &mut B, wanted: NewSetting<'_>) -> Result<(), B::Error> {
    let before = site.in_snapshot(|| Settings::read(&*site.log()?))?;
    let named = before.of(wanted.stream);
    let (_, new) = check(site, wanted)?;
    if named.stream != new.stream && named.keep_ms.is_some() {
        // The table has got its scopes since.
        state(site, &Setting { keep_ms: None, keeper: None, ..named })?;
    }
    let mut changed = Vec::from_iter(with_scopes(site, &new.stream)?.iter().map(|stream| before.of(stream)));
    changed
        .retain(|old| (old.keep_ms, &old.keeper, old.shrinks_views) != (new.keep_ms, &new.keeper, new.shrinks_views));
    if changed.is_empty() {
        return site.define(new.event(Uuid::nil()));
    }
    state(site, &new)?;
    dropping::follow_settings(site, &changed)
}

/// Gives up the events of a stream that this site lacks and a peer has dropped. Returns the stamp before which events
/// may be missing; None if no peer has reported any. Fails while another site is about to bring them.
pub fn accept_gap<B: Backend>(site: &mut B, stream: &str) -> Result<Option<Hlc>, B::Error> {
    let subject = subject(site, stream)?;
    // A scope may lack even its first event.
    let (mut streams, holes) = site.in_snapshot(|| Ok((site.log()?.declared_streams()?, site.log()?.holes(None)?)))?;
    let with_holes = BTreeSet::from_iter(holes.iter().map(|hole| hole.anchor.stream));
    streams.retain(|it| it != stream && retention::covers(&subject, it) && with_holes.contains(&StreamId::of_name(it)));
    streams.push(stream.to_owned());
    for stream in &streams {
        if let Some(holder) = about_to_fill_gap(site, stream)? {
            return Err(RetentionError::Obtainable(holder).into());
        }
    }
    streams.iter().try_fold(None, |latest: Option<Hlc>, stream| Ok(latest.max(give_up_gap(site, stream, false)?)))
}

/// Returns the name of a site that holds events of a stream's gap, and may still bring them.
pub fn about_to_fill_gap<B: Backend>(site: &B, stream: &str) -> Result<Option<String>, B::Error> {
    site.in_snapshot(|| {
        let (log, keys) = (&*site.log()?, &*site.keys()?);
        let (held, holes) = (log.clock()?, log.holes(Some(StreamId::of_name(stream)))?);
        let missing = holes.iter().filter(|hole| !hole.is_taken()).map(Hole::last).filter(|last| !held.covers(last));
        let (holders, settings) = (arrears::about_to_bring(keys, &Vec::from_iter(missing))?, Settings::read(log)?);
        let members = B::members(log)?;
        let holder = holders.into_iter().find(|one| settings.keeps_all(*one, stream) && !members.is_gone(*one));
        holder.map(|holder| Ok(keys.name_of(holder)?.unwrap_or_else(|| holder.to_string()))).transpose()
    })
}

/// Like [`accept_gap`], for a site that has just joined. Its views then begin at that stamp.
pub fn start_after_gap<B: Backend>(site: &mut B, stream: &str) -> Result<Option<Hlc>, B::Error> {
    give_up_gap(site, stream, true)
}

fn give_up_gap<B: Backend>(site: &mut B, stream: &str, has_joined: bool) -> Result<Option<Hlc>, B::Error> {
    let (old, gap) = site.in_snapshot(|| {
        let log = &*site.log()?;
        let settings = Settings::read(log)?;
        Ok((settings.of(stream), retention::gaps(log, &settings, site.now_ms())?.remove(&StreamId::of_name(stream))))
    })?;
    let Some(before) = gap else { return Ok(None) };
    let gaps_before = Some(before.min(Hlc::new(site.now_ms(), 0).unwrap_or(before)));
    let joined_at = if has_joined { gaps_before } else { old.joined_at };
    state(site, &Setting { gaps_before, joined_at, ..old }).map(|()| gaps_before)
}

/// Returns a warning for each kind of events that only the site with this name or UUID holds, before it is retired.
pub fn only_held_by<B: Backend>(site: &B, name: &str) -> Result<Vec<String>, B::Error> {
    site.in_snapshot(|| {
        let log = &*site.log()?;
        let keys = &*site.keys()?;
        let Some(other) = name.parse().ok().or(keys.sites_named(name)?.pop()) else { return Ok(Vec::new()) };
        let streams = Settings::read(log)?.held_only_by(log, &B::members(log)?, other, site.now_ms())?.join(", ");
        let old = (!streams.is_empty()).then(|| format!("the old events of: {streams}"));
        let unsent = Some(arrears::only_at(keys, other)?).filter(|events| *events > 0);
        let unsent = unsent.map(|events| format!("{} that it has shown and not sent", quantity(events, "event")));
        Ok(old
            .into_iter()
            .chain(unsent)
            .map(|what| format!("site \"{name}\" is the only known holder of {what}"))
            .collect())
    })
}

/// Appends a setting, and lets sessions begin anew with it.
fn state<B: Backend>(site: &mut B, setting: &Setting) -> Result<(), B::Error> {
    site.define(setting.event(Uuid::nil()))?;
    site.change_keys(new_hellos(site.now_ms()))
}

/// Returns the names of the peers that are to get a stream, and have never answered.
pub fn unanswered_peers<K: Keyring>(
    keys: &K,
    links: Vec<ConfiguredLink>,
    stream: &str,
) -> Result<Vec<String>, K::Error> {
    let mut names = Vec::new();
    for link in links.into_iter().filter(|link| link.is_peer && link.push.matches(stream)) {
        if site_of_peer(keys, &link.name)?.is_none() {
            names.push(link.name);
        }
    }
    Ok(names)
}

/// Returns the sites of the peers that are to get a stream. `pulls_of` returns the filters by which a site has last
/// said what it takes. One that has said nothing may take all.
pub fn receivers<K: Keyring>(
    keys: &K,
    links: Vec<ConfiguredLink>,
    stream: &str,
    pulls_of: impl Fn(SiteId) -> Result<Vec<Filter>, K::Error>,
) -> Result<BTreeSet<SiteId>, K::Error> {
    let mut sites = BTreeSet::new();
    for link in links.into_iter().filter(|link| link.is_peer && link.push.matches(stream)) {
        let Some(site) = site_of_peer(keys, &link.name)? else { continue };
        let pulls = pulls_of(site)?;
        if pulls.is_empty() || pulls.iter().any(|pull| left_streams::would_take(pull, stream)) {
            sites.insert(site);
        }
    }
    Ok(sites)
}

/// The work that a [`review`] has found.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Review {
    /// The streams that have a setting, except the scopes that need no work.
    pub retained: Vec<String>,
    /// The scopes among these whose windows stay as they are.
    pub unmoved: BTreeSet<String>,
    /// The histories of tables that are closed, or were.
    pub histories: Vec<String>,
    /// The streams whose new events may repeat ids that a site with a kept view has dropped.
    pub unreviewed: Vec<String>,
    /// Time until the next review is due.
    pub pause_ms: Option<u64>,
}

/// The changes that a review makes.
#[derive(Default)]
struct Due {
    obsolete: Vec<Dot>,
    /// Completed settings, each with its stream.
    definitions: Vec<(String, NewEvent)>,
    acknowledgement: Option<Statement>,
}

/// Deletes obsolete notes, completes settings, and acknowledges if another site waits for that. Returns None while the
/// site may neither speak nor drop.
pub fn review<B: Backend>(site: &mut B) -> Result<Option<Review>, B::Error> {
    let input = site.upkeep_input()?;
    let mut due = Due::default();
    let review = site.in_snapshot(|| find_work(site, &input, &mut due))?;
    site.delete_missing(&due.obsolete)?;
    complete(site, &input, due.definitions)?;
    due.acknowledgement.iter().try_for_each(|statement| site.acknowledge(statement))?;
    Ok(review)
}

/// Appends completed settings. Each replaces the one that it was made from, so the owner must not have changed that.
fn complete<B: Backend>(site: &mut B, input: &UpkeepInput, found: Vec<(String, NewEvent)>) -> Result<(), B::Error> {
    if found.is_empty() {
        return Ok(());
    }
    found.iter().try_for_each(|(stream, _)| site.lock_settings(stream))?;
    let mut now = Due::default();
    site.in_snapshot(|| find_work(site, input, &mut now))?;
    // Open sessions go on, so that a completed setting does not interrupt the first exchange.
    found.into_iter().filter(|one| now.definitions.contains(one)).try_for_each(|(_, event)| site.define(event))
}

/// Returns false for a copy or a restored dump. It must not speak for the site, and may have been made to look at old
/// events.
pub(crate) fn may_drop<B: Backend>(site: &B) -> Result<bool, B::Error> {
    Ok(!site.is_unconfirmed_copy()? && !site.has_lost_key()?)
}

fn find_work<B: Backend>(site: &B, input: &UpkeepInput, due: &mut Due) -> Result<Option<Review>, B::Error> {
    let log = &*site.log()?;
    let holes = log.holes(None)?;
    if holes.iter().any(|hole| !hole.is_taken()) {
        due.obsolete = gundb_core::hole::obsolete(&holes, &log.clock()?);
    }
    let settings = Settings::read(log)?;
    // A table must also leave the cut of a closing that has stopped counting.
    let mut closed = site.streams_with_cuts()?;
    closed.extend(settings.closed_streams().map(StreamId::of_name));
    if settings.is_empty() && closed.is_empty() {
        return Ok(Some(Review::default()));
    }
    if !may_drop(site)? {
        return Ok(None);
    }
    let members = B::members(log)?;
    for setting in settings.stated_here() {
        let completed = setting.completed(&members, |peer| site_of_peer(&*site.keys()?, peer))?;
        due.definitions.extend(completed.map(|setting| (setting.stream.clone(), setting.event(Uuid::nil()))));
    }
    let closings = settings.closed_here().filter_map(|name| ClosedHistory::of(&settings, &members, name)?.completed());
    due.definitions.extend(closings.map(|closing| (closing.stream.clone(), closing.event(Uuid::nil()))));
    let due_ms = retention::acknowledgement_due(log, &members, &settings, input)?;
    let mut due_in_ms = due_ms.map(|due_ms| due_ms.saturating_sub(input.now_ms));
    if due_in_ms == Some(0) {
        if site.can_acknowledge()? {
            due.acknowledgement = Some(statement::<B>(log, &members, &settings, input.now_ms)?);
        } else {
            due_in_ms = Some(NOT_DURABLE_MS);
        }
    }
    let mut retained = Vec::new();
    let mut unmoved = BTreeSet::new();
    for stream in stored(site, settings.own().map(Setting::stream_id).collect())? {
        // Each step reads all members again, which is too slow for hundreds of scopes.
        let is_scope = settings.closing(&members, &stream).is_some_and(|(closing, _)| closing.stream != stream);
        let (moves, deletes) =
            if is_scope { dropping::has_work(site, log, &members, &settings, &stream)? } else { (true, true) };
        unmoved.extend((!moves && deletes).then(|| stream.clone()));
        retained.extend((moves || deletes).then_some(stream));
    }
    Ok(Some(Review {
        retained,
        unmoved,
        histories: stored(site, closed)?,
        unreviewed: crate::kept::repeats::unreviewed(log, &settings)?,
        pause_ms: settings.own().filter_map(Setting::pause_ms).chain(due_in_ms).min(),
    }))
}

fn statement<B: Backend>(
    log: &B::Log,
    members: &Members,
    settings: &Settings,
    now_ms: u64,
) -> Result<Statement, B::Error> {
    let promises = retention::promises(log, members, settings, now_ms)?;
    Ok(members.statement(&B::requests(log, members)?).with_promises(promises))
}

/// Returns the names of those of these streams that have arrived.
fn stored<B: Backend>(site: &B, streams: BTreeSet<StreamId>) -> Result<Vec<String>, B::Error> {
    streams.into_iter().filter_map(|stream| site.stored_stream(stream).transpose()).collect()
}
