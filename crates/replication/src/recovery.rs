//! Exchange with a device while this site lacks events of its own ([`gundb_trust::lost`]).
//!
//! The protocol has no message for it, so that devices of every release take part. To take its events back, the site
//! says in its hello that it accepts all streams of all sites, and leaves out whatever comes and is not its own. The
//! peer sends that again after the next hello, and from 0.4.0 on does not count it as received meanwhile.
//!
//! Invariant: while a site takes events back from a peer, it stores no event or epoch of another site from there.

use gundb_core::apply::Verdict;
use gundb_core::bundle::SignedBundle;
use gundb_core::sync::filter::{Filter, Flow};
use gundb_core::sync::message::{Accept, Hello};
use gundb_core::{Clock, SiteId};
use gundb_trust::Recovery;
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

/// Applies this site's transactions in a delivery. The others count as held, since a refusal would hold up the lost
/// events that depend on them.
pub(crate) fn apply<S: Store + ?Sized>(
    store: &S,
    origin: &Origin,
    mut delivery: Delivery,
) -> Result<Vec<Verdict>, S::Error> {
    let own = store.identity()?.site;
    let are_own: Vec<bool> = delivery.transactions.iter().map(|transaction| transaction.id.site == own).collect();
    delivery.transactions.retain(|transaction| transaction.id.site == own);
    delivery.epochs.retain(|record| record.epoch.site == own);
    delivery.completes.take_if(|whole| whole.site != own);
    let mut verdicts = store.apply(origin, delivery)?.into_iter();
    Ok(are_own.into_iter().map_while(|is_own| if is_own { verdicts.next() } else { Some(Verdict::Held) }).collect())
}

/// Stores a part if it is of a transaction of this site.
pub(crate) fn stage<S: Store + ?Sized>(store: &S, origin: &Origin, mut stage: Stage) -> Result<(), S::Error> {
    let own = store.identity()?.site;
    stage.epochs.retain(|record| record.epoch.site == own);
    if stage.transaction.site == own { store.stage(origin, stage) } else { Ok(()) }
}

/// Returns the events of the site `own` in a carried bundle, if it has any, as a bundle that this site has made. So an
/// import with accept = own takes them, and waits for no events of others.
pub(crate) fn own_bundle(mut bundle: SignedBundle, own: SiteId) -> Option<SignedBundle> {
    bundle.site = own;
    bundle.transactions.retain(|transaction| transaction.id.site == own);
    bundle.epochs.retain(|part| part.epoch.site == own);
    (!bundle.transactions.is_empty()).then_some(bundle)
}
