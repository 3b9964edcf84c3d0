//! Exchange with a device while this site lacks events of its own ([`gundb_trust::lost`]).
//!
//! The protocol has no message for it, so that devices of every release take part. To take its events back, the site
//! says in its hello that it accepts all streams of all sites, and leaves out whatever comes and is not its own. The
//! peer sends that again after the next hello, and from 0.4.0 on does not count it as received meanwhile.
//! It [collects](gundb_trust::arrears) the events of a third site in the same way, beside the peer's own.
//!
//! Invariant: while a site takes events back from a peer, it stores no event or epoch of another site from there.

use std::collections::BTreeSet;

use gundb_core::apply::{Verdict, firsts};
use gundb_core::bundle::SignedBundle;
use gundb_core::forget::{is_blank, is_shortened};
use gundb_core::hole::chain_before;
use gundb_core::retention::{Window, covers};
use gundb_core::sync::filter::{Filter, Flow};
use gundb_core::sync::message::{Abridgement, Accept, Hello};
use gundb_core::{Clock, Dot, Event, SiteId};
use gundb_trust::Recovery;
use gundb_trust::arrears::Shown;
use gundb_trust::signatures::Announcement;

use crate::session::receiver::{Delivery, Stage};
use crate::{Origin, Store};

/// Reason why a peer is sent nothing.
pub const WITHHOLDING: &str =
    "this site has lost events of its own, so it sends nothing to devices: see the health check \"keys\"";

/// Follows the software in a hello, which peers of every release show to people.
const NOTICE: &str = " (has lost events, and sends none)";
/// Follows [`NOTICE`] while the site takes its events back from the peer.
const TAKING_BACK: &str = " (stores only its own events)";

/// Returns this site's hello for a peer that is treated in this way.
pub fn announce(mine: Hello, recovery: Recovery) -> Hello {
    let software = format!("{}{NOTICE}", mine.software);
    match recovery {
        Recovery::None => mine,
        Recovery::Collecting => Hello { accept: Accept::Any, ..mine },
        Recovery::Withholding => Hello { software, ..mine },
        Recovery::TakingBack => {
            Hello { software: software + TAKING_BACK, pull: Filter::all(), accept: Accept::Any, ..mine }
        }
    }
}

/// Returns the reason why the site with this hello sends nothing, if it has announced that.
pub fn announced(theirs: &Hello) -> Option<String> {
    let reason = "the peer has lost events of its own, as by a restore, and sends nothing until it has them back";
    theirs.software.contains(NOTICE).then(|| reason.to_owned())
}

/// Returns whether the site with this hello answers events of other sites as taken without storing them.
pub(crate) fn is_taking_back(theirs: &Hello) -> bool {
    theirs.software.contains(TAKING_BACK)
}

/// Returns the events of this site that the site with this hello holds, those of them that it would send with their
/// signatures, and its announcement.
pub(crate) fn own_events<S: Store + ?Sized>(
    store: &S,
    theirs: &Hello,
) -> Result<(Clock, Clock, Option<Announcement>), S::Error> {
    let (own, announcement) = (store.identity()?.site, Announcement::decode(&theirs.signing));
    let (holds, mut offers) = (theirs.clock.of_site(own), Clock::new());
    if let Some(Announcement { gaps, .. }) = &announcement
        && theirs.site != own
        && gaps.iter().all(|gap| gap.first.site != own)
        && !holds.difference(&store.clock()?).is_empty()
        // A store that announces nothing verifies nothing.
        && store.announcement()?.is_some()
    {
        let names = store.known_streams()?;
        let flow = Flow { push: theirs.push.clone(), pull: Filter::all() };
        offers = holds.restrict_to_streams(|stream| names.get(&stream).is_none_or(|name| flow.matches(name)));
    }
    Ok((holds, offers, announcement))
}

/// Returns the events in a hello that this site lacks; None if the hello has only a summary of its clock.
pub(crate) fn shown<S: Store + ?Sized>(store: &S, theirs: &Hello) -> Result<Option<Shown>, S::Error> {
    if matches!(theirs.abridgement, Abridgement::Summary(_)) {
        return Ok(None);
    }
    let lacking = theirs.clock.difference(&store.clock()?);
    let mut names = if lacking.is_empty() { Default::default() } else { store.known_streams()? };
    let flow = Flow { push: theirs.push.clone(), pull: Filter::all() };
    let streams = BTreeSet::from_iter(lacking.origins().map(|(_, stream)| stream));
    names.retain(|stream, name| streams.contains(stream) && flow.matches(name));
    let events = lacking.restrict_to_streams(|stream| names.contains_key(&stream));
    let streams = BTreeSet::from_iter(names.into_values());
    let windows = Window::of_hello(theirs);
    let has_window = |name: &&String| windows.iter().any(|Window(setting)| covers(&setting.stream, name));
    Ok(Some(Shown { events, partial: streams.iter().filter(has_window).cloned().collect(), streams }))
}

/// The events that are stored from a peer which was told to send those of all sites.
pub(crate) struct Wanted<'a> {
    /// The site of which all are stored.
    pub site: SiteId,
    /// The events of other sites that are stored.
    pub collected: &'a Clock,
}

impl Wanted<'_> {
    fn has_any_of(&self, site: SiteId) -> bool {
        site == self.site || !self.collected.of_site(site).is_empty()
    }

    fn has_all(&self, site: SiteId, events: &[Event]) -> bool {
        // No signature covers the values that are left of a forgotten event.
        let is_collected =
            |event: &Event| self.collected.covers(&event.dot) && (!is_shortened(event) || is_blank(event));
        site == self.site || self.has_any_of(site) && events.iter().all(is_collected)
    }

    /// Applies the wanted transactions of a delivery. Those of other sites count as held even if they are not stored,
    /// since a refusal would hold up the events that depend on them.
    pub fn apply<S: Store + ?Sized>(
        &self,
        store: &S,
        origin: &Origin,
        delivery: Delivery,
    ) -> Result<Vec<Verdict>, S::Error> {
        let has_both =
            [true, false].map(|own| delivery.transactions.iter().any(|one| (one.id.site == self.site) == own));
        let spare = (!self.collected.is_empty() && has_both == [true, true]).then(|| delivery.clone());
        let verdicts = self.apply_once(store, origin, delivery)?;
        // A collected transaction that is refused takes those with it that depend on it.
        match spare.filter(|_| verdicts.iter().any(|verdict| matches!(verdict, Verdict::Refuse(_)))) {
            Some(spare) => Wanted { site: self.site, collected: &Clock::new() }.apply_once(store, origin, spare),
            None => Ok(verdicts),
        }
    }

    fn apply_once<S: Store + ?Sized>(
        &self,
        store: &S,
        origin: &Origin,
        mut delivery: Delivery,
    ) -> Result<Vec<Verdict>, S::Error> {
        // What follows a collected transaction that is left out cannot be verified, and would pass for a forgery.
        let mut held = if self.collected.is_empty() { Clock::new() } else { store.clock()? };
        let mut all = Vec::new();
        delivery.transactions.retain(|one| {
            let follows = |dot: &Dot| {
                let last = held.get(dot.site, dot.stream, dot.lane);
                dot.seq <= last + 1 || chain_before(&delivery.signatures.holes, last, dot).is_some()
            };
            let is_wanted = self.has_all(one.id.site, &one.events)
                && (one.id.site == self.site
                    || delivery.completes.is_some()
                    || firsts(&one.events).iter().all(follows));
            held.extend(one.events.iter().filter(|_| is_wanted).map(|event| event.dot));
            all.push((one.id.site, is_wanted));
            delivery.left_out.extend((!is_wanted && !held.of_site(one.id.site).is_empty()).then(|| one.clone()));
            is_wanted
        });
        delivery.completes.take_if(|whole| delivery.transactions.iter().all(|one| one.id != *whole));
        delivery.epochs.retain(|record| self.has_any_of(record.epoch.site));
        let mut verdicts = store.apply(origin, delivery)?.into_iter();
        let verdict = |(site, is_wanted)| match if is_wanted { verdicts.next()? } else { Verdict::Held } {
            Verdict::Refuse(_) if site != self.site => Some(Verdict::Held),
            verdict => Some(verdict),
        };
        Ok(all.into_iter().map_while(verdict).collect())
    }

    /// Stores a part of a transaction if it is wanted.
    pub fn stage<S: Store + ?Sized>(&self, store: &S, origin: &Origin, mut stage: Stage) -> Result<(), S::Error> {
        stage.epochs.retain(|record| self.has_any_of(record.epoch.site));
        if self.has_all(stage.transaction.site, &stage.events) { store.stage(origin, stage) } else { Ok(()) }
    }
}

/// Returns the events of the site `own` in a carried bundle, if it has any, as a bundle that this site has made. So an
/// import with accept = own takes them, and waits for no events of others.
pub(crate) fn own_bundle(mut bundle: SignedBundle, own: SiteId) -> Option<SignedBundle> {
    bundle.site = own;
    bundle.transactions.retain(|transaction| transaction.id.site == own);
    bundle.epochs.retain(|part| part.epoch.site == own);
    (!bundle.transactions.is_empty()).then_some(bundle)
}
