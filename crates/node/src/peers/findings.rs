//! Critical problems, and findings of the [self-check](gundb_core::self_check), as news for a courier. Reports travel
//! in hellos, and an idle site writes none for other reasons.

use crate::peers::courier_store::CourierStore;
use gundb_core::SiteId;
use gundb_core::bundle::{WireLimits, encode_hello, reports_of};
use gundb_core::health::{Code, Status};
use gundb_core::milliseconds::DAY_MS;
use gundb_core::report::{Alert, Report};
use gundb_core::sync::message::Hello;
use gundb_replication::courier::envelope::Sent;
use std::collections::BTreeSet;

/// Time between two looks, each of which costs as much as a hello.
const LOOK_EVERY_MS: u64 = 60_000;

/// The part of the reports in a hello that is worth a parcel.
#[derive(PartialEq, Eq)]
struct Findings {
    /// The sites with their alarms, each by its check and status.
    alerts: BTreeSet<(SiteId, String, Status)>,
    /// The number of the day, if this site has digests.
    day: Option<u64>,
}

/// The time and the result of the last look.
#[derive(Default)]
pub(super) struct FindingsWatch(Option<(u64, Findings)>);

impl FindingsWatch {
    /// Returns true if this hello would carry other findings than at the last look. A report that cannot be made now is
    /// no news.
    pub(super) fn has_news(
        &mut self,
        store: &dyn CourierStore,
        mine: &Hello,
        limits: &WireLimits,
        now_ms: u64,
    ) -> bool {
        if self.0.as_ref().is_some_and(|(looked_ms, _)| now_ms.abs_diff(*looked_ms) < LOOK_EVERY_MS) {
            return false;
        }
        let Some(findings) = findings(store, mine, limits, now_ms) else { return false };
        let is_news = self.0.as_ref().is_some_and(|(_, earlier)| *earlier != findings);
        self.0 = Some((now_ms, findings));
        is_news
    }
}

fn findings(store: &dyn CourierStore, mine: &Hello, limits: &WireLimits, now_ms: u64) -> Option<Findings> {
    let Sent::Current(hello) = store.reopen(&store.seal(&encode_hello(mine)).ok()?).ok()? else { return None };
    let reports: Vec<_> =
        reports_of(&hello, limits).ok()?.0.iter().filter_map(|one| Report::decode(&one.bytes)).collect();
    let is_alarm = |alert: &&Alert| alert.status == Status::Critical || alert.code == Some(Code::SelfCheckOverdue);
    let alerts = reports.iter().flat_map(|report| {
        report.alerts.iter().filter(is_alarm).map(|alert| (report.site, alert.check.clone(), alert.status))
    });
    let has_digests = reports.iter().any(|report| report.site == mine.site && !report.checks.is_empty());
    Some(Findings { alerts: alerts.collect(), day: has_digests.then_some(now_ms / DAY_MS) })
}
