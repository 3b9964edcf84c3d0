//! The facts from which [`gundb_core::migration::duty`] chooses the next duty of this site, as of now. Nothing is
//! written here but the notes by which following begins.

use crate::catalog::{self, Following, SchemaNote, SchemaProgress, StepFailure};
use crate::error::{Failure, Result};
use crate::log::heads;
use crate::migration::entries::{Entries, has_own_signature};
use crate::migration::role::{self, Role};
use crate::pg::scan::Visibility;
use crate::pg::spi;
use crate::replication::keyring;
use crate::tracking::declare::schema::rules::Rules;
use crate::tracking::table::declarations::stream_for;
use gundb_core::migration::duty::{self, DutyFacts, Progress, Standing, Terms};
use gundb_core::migration::{Entry, Next, Position, Shapes, Steps};
use gundb_core::stream_name::{SCHEMA_STREAM, is_permanent};
use gundb_core::{Clock, SiteId, StreamId};
use pgrx::pg_sys::Oid;
use std::cell::RefCell;
use std::collections::BTreeSet;
use std::ops::Range;

pub type Duty = duty::Duty<Oid>;
pub type Job = duty::Job<Oid>;

pub struct Plan {
    pub role: Role,
    pub entries: Entries,
    pub progress: Option<SchemaProgress>,
    pub failure: Option<StepFailure>,
}

impl Plan {
    /// Returns false for a site that has nothing to do with steps.
    pub fn is_needed() -> Result<bool> {
        Ok(catalog::Feature::SchemaNotes.is_installed()
            && (catalog::schema_stream()?.is_some() || Following::read()?.is_some() || catalog::has_schema_reports()?))
    }

    pub fn read() -> Result<Plan> {
        // In the other order, a step that this site makes meanwhile would seem not to have run.
        let entries = Entries::read()?;
        Ok(Plan { role: Role::read()?, entries, progress: SchemaProgress::read()?, failure: StepFailure::read()? })
    }

    /// Like [`Plan::read`], under the lock. Stores the author and the first position as soon as they are known.
    pub fn begin() -> Result<Plan> {
        role::lock()?;
        let mut plan = Plan::read()?;
        match (Following::read()?, &plan.role.following) {
            (Some(stored), Some(known)) if stored.author != known.author => known.write()?,
            (Some(_), None) => Following::delete()?,
            _ => {}
        }
        if plan.progress.is_none()
            && let Duty::Start(position) = plan.duty()?
        {
            plan.progress.insert(starting_at(position)).write()?;
        }
        Ok(plan)
    }

    pub fn position(&self) -> Position {
        self.progress.as_ref().map(|progress| progress.position).unwrap_or_default()
    }

    pub fn steps(&self, author: SiteId) -> Steps<'_> {
        Steps::of(author, &self.entries.all)
    }

    pub fn until(&self) -> Option<u32> {
        self.role.following.as_ref()?.until
    }

    pub fn failure_of(&self, job: &Job) -> Option<&StepFailure> {
        self.failure.as_ref().filter(|failure| failure.entry == job.id())
    }

    pub fn has_failed(&self, job: &Job) -> bool {
        self.failure_of(job).is_some_and(|failure| !failure.is_passing)
    }

    pub fn is_revoked(&self, site: SiteId) -> Result<bool> {
        let revoked = || keyring::read(|keys| gundb_trust::revocation::gone(keys, BTreeSet::new()));
        Ok(site != self.role.own && revoked()?.contains(&site))
    }

    /// Returns true if the site holds a step that it has not run.
    pub fn is_behind(&self) -> bool {
        self.role.followed().is_some_and(|author| !matches!(self.steps(author).next(self.position()), Next::Nothing))
    }

    pub fn duty(&self) -> Result<Duty> {
        let standing = Standing {
            entries: &self.entries.all,
            followed: self.role.followed(),
            terms: self.role.following.as_ref().map(|it| Terms { owner: &it.owner, until: it.until }),
            is_author: self.role.author() == Some(self.role.own),
            progress: self.progress.as_ref().map(|it| Progress {
                position: it.position,
                start: it.start,
                stage: it.stage,
            }),
            failed_job: self.failure.as_ref().filter(|failure| !failure.is_passing).map(|failure| failure.entry),
        };
        standing.duty(self)
    }
}

impl DutyFacts for Plan {
    type Role = Oid;
    type Error = Failure;

    fn is_revoked(&self, site: SiteId) -> Result<bool> {
        Plan::is_revoked(self, site)
    }

    fn has_caught_up(&self) -> Result<bool> {
        has_caught_up()
    }

    fn shapes(&self) -> Result<Shapes> {
        catalog::shapes()
    }

    fn has_progress(&self) -> Result<bool> {
        Ok(SchemaProgress::read()?.is_some())
    }

    fn lacks_own_rows(&self) -> Result<bool> {
        lacks_own_rows(self.role.own)
    }

    fn has_unjoined_tables(&self, steps: &Steps, after: Range<u32>) -> Result<bool> {
        Ok(!unjoined_tables(steps, after)?.is_empty())
    }

    fn has_untracked_schema(&self) -> Result<bool> {
        Ok(self.role.shared_schemas()?.iter().any(|(_, is_tracked)| !is_tracked))
    }

    fn table_owners(&self) -> Result<Vec<String>> {
        catalog::schema_owners()
    }

    fn confined_role(&self, name: &str) -> Result<core::result::Result<Oid, String>> {
        catalog::confined_role(name)
    }

    fn has_own_signature(&self, entry: &Entry) -> Result<bool> {
        has_own_signature(entry)
    }
}

/// Names the tables that the steps after these have created, and that other sites share without this one.
pub fn unjoined_tables(steps: &Steps, after: Range<u32>) -> Result<Vec<String>> {
    let changes =
        steps.iter().filter(|entry| after.contains(&entry.head.after.number)).flat_map(|entry| &entry.head.tables);
    let created = BTreeSet::from_iter(changes.filter(|(_, change)| change.before.is_empty()).map(|(name, _)| name));
    let mut settled = Vec::from_iter(catalog::tracked_tables()?.into_iter().map(|(table, _)| table));
    settled.extend(catalog::waiting_tables()?.iter().filter(|table| !table.is_refused).map(|table| table.table));
    let mut unjoined = Vec::new();
    for table in catalog::shaped_tables()?.iter().filter(|it| created.contains(&it.name) && !settled.contains(&it.oid))
    {
        let place = catalog::qualified_name(table.oid)?;
        let rules = Rules::read(&place.schema)?;
        let stream = stream_for(table.stream.clone())?;
        if catalog::tracked_at(&stream)?.is_some() && !rules.is_dropped(&stream) && !rules.skips(&place.table) {
            unjoined.push(format!("table {} has not joined, and gundb.track_schema there says why", table.name));
        }
    }
    Ok(unjoined)
}

pub fn starting_at(position: Position) -> SchemaProgress {
    SchemaProgress { position, start: position.number, ..SchemaProgress::default() }
}

/// Returns true if this site has all definitions and entries that one of its peers is known to hold.
fn has_caught_up() -> Result<bool> {
    spi::as_owner(|| {
        let held = heads::clock(None, Visibility::Latest)?;
        let clocks = catalog::clocks_of_peers()?;
        let mut clocks =
            clocks.iter().map(|clock| clock.restrict_to_streams(is_permanent)).filter(|it| !it.is_empty()).peekable();
        Ok(if clocks.peek().is_some() { clocks.any(|clock| clock <= held) } else { catalog::peers()?.is_empty() })
    })
}

/// Returns true if a peer is known to hold entries that have not arrived. One may replace the next step.
pub fn are_entries_coming() -> Result<bool> {
    thread_local! {
        /// The entries that had arrived at the last look. That spares reading all that waits before each step.
        static ARRIVED: RefCell<Clock> = RefCell::default();
    }
    let of_schema = |clock: &Clock| clock.restrict_to_streams(|stream| stream == StreamId::of_name(SCHEMA_STREAM));
    spi::as_owner(|| {
        let known = catalog::clocks_of_peers()?.iter().fold(Clock::new(), |all, clock| all.join(&of_schema(clock)));
        let has_all = || ARRIVED.with_borrow(|arrived| known <= *arrived);
        if !has_all() {
            ARRIVED.set(of_schema(&heads::clock(None, Visibility::Latest)?.join(&crate::apply::waiting_clock()?)));
        }
        Ok(!has_all())
    })
}

/// Returns true if this site lacks events of its own in tracked tables, and expects a peer to bring them.
pub fn lacks_own_rows(own: SiteId) -> Result<bool> {
    spi::as_owner(|| {
        let known = catalog::clocks_of_trusted_peers()?.iter().fold(Clock::new(), |all, clock| all.join(clock));
        let lacking = known.of_site(own).difference(&heads::clock(None, Visibility::Latest)?);
        if lacking.is_empty() {
            return Ok(false);
        }
        let lacking = lacking.difference(&keyring::read(gundb_trust::lost::given_up)?);
        let (streams, links) = (catalog::current_streams()?, catalog::link_filters()?);
        let tables = lacking.iter().filter_map(|dot| streams.by_id(dot.stream));
        let mut expected = tables.filter(|stream| links.iter().any(|link| link.brings(&stream.name)));
        expected.try_fold(false, |any, stream| Ok(any || catalog::is_history(stream.table)?))
    })
}
