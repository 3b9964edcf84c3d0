//! The next duty of this site, as of now. Nothing is written here but the notes by which following begins.

use crate::catalog::{self, Following, SchemaNote, SchemaProgress, SchemaStage, StepFailure};
use crate::error::Result;
use crate::log::heads;
use crate::migration::entries::{Entries, has_own_signature};
use crate::migration::role::{self, Role};
use crate::pg::scan::Visibility;
use crate::pg::spi;
use crate::replication::keyring;
use crate::tracking::declare::schema::rules::Rules;
use crate::tracking::table::declarations::stream_for;
use gundb_core::migration::{Entry, Next, Position, Steps};
use gundb_core::sync::filter::{SCHEMA_STREAM, is_permanent};
use gundb_core::{Clock, SiteId, StreamId, quantity};
use pgrx::pg_sys::Oid;
use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use uuid::Uuid;

pub enum Duty {
    /// All steps that are held have run.
    Nothing,
    /// The next step is beyond `until`.
    Held,
    /// Something has yet to arrive.
    Wait(String),
    /// A person has to act.
    Stop(String),
    /// The site's tables are those of this position.
    Start(Position),
    Run(Job),
}

/// Work for a process that logs in as the owner.
pub struct Job {
    pub owner: Oid,
    /// None to track the tables that earlier entries have created.
    pub entry: Option<Entry>,
}

impl Job {
    pub fn id(&self) -> Uuid {
        self.entry.as_ref().map_or(Uuid::nil(), |entry| entry.id)
    }
}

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
        let Some(author) = self.role.followed() else {
            return Ok(Duty::Wait("its author has not answered yet".to_owned()));
        };
        if self.is_revoked(author)? {
            return Ok(Duty::Stop(
                "its author is revoked. Call gundb.follow_schema for another site, or for NULL".to_owned(),
            ));
        }
        let steps = self.steps(author);
        let (stage, start) = match (&self.progress, &self.role.following) {
            (None, Some(_)) => return self.first_duty(&steps),
            (progress, _) => progress.as_ref().map(|progress| (progress.stage, progress.start)).unwrap_or_default(),
        };
        let next = self.next_step(&steps)?;
        let tracks_first = match (stage, &next) {
            // A restored author must not begin a table anew whose history has yet to come back.
            _ if self.role.following.is_none() => {
                let has_run_own = stage == SchemaStage::Untracked && self.role.author() == Some(self.role.own);
                has_run_own && !unjoined_tables(&steps, start..self.position().number)?.is_empty()
            }
            (SchemaStage::Loaded, Duty::Run(job)) => self.has_failed(job),
            (SchemaStage::Loaded | SchemaStage::Untracked, _) => true,
            (SchemaStage::Tracked, Duty::Nothing | Duty::Held) => {
                self.role.shared_schemas()?.iter().any(|(_, is_tracked)| !is_tracked)
            }
            (SchemaStage::Tracked, _) => false,
        };
        if tracks_first { self.job(None) } else { Ok(next) }
    }

    fn next_step(&self, steps: &Steps) -> Result<Duty> {
        let is_held = self.until().is_some_and(|until| steps.counting(self.position()).number >= until);
        Ok(match steps.next(self.position()) {
            Next::Nothing => Duty::Nothing,
            Next::Fork(number) => Duty::Stop(format!(
                "there are two steps {number}, as after a restore of the author. There, give a script that suits the \
                 sites with either: SELECT gundb.migrate('SCRIPT', replaces => {number})"
            )),
            _ if is_held => Duty::Held,
            Next::Missing(number) => Duty::Stop(why_missing(number)),
            // It may have run the step before a restore, and must see what it has written since.
            Next::Run(_) if self.role.following.is_some() && lacks_own_rows(self.role.own)? => {
                Duty::Wait("it was restored, and a peer has changes of its own that it lacks".to_owned())
            }
            Next::Run(entry) => self.job(Some(entry))?,
        })
    }

    fn first_duty(&self, steps: &Steps) -> Result<Duty> {
        if !has_caught_up()? {
            return Ok(Duty::Wait("it has not caught up with its peers yet".to_owned()));
        }
        let shapes = catalog::shapes()?;
        // The dump may have committed since the plan was read, and its tables would seem to be the site's own.
        if SchemaProgress::read()?.is_some() {
            return Ok(Duty::Wait("it has just got its tables".to_owned()));
        }
        let is_among = |dump: &Entry| dump.head.tables.keys().any(|name| shapes.contains_key(name));
        let dump = steps.dump(self.until().filter(|until| *until > 0).unwrap_or(u32::MAX));
        Ok(match (shapes.keys().next(), dump) {
            (None, Some(dump)) => self.job(Some(dump))?,
            (None, None) => Duty::Wait("no dump has arrived. At the author, run gundb schema publish".to_owned()),
            (Some(table), _) if self.until() == Some(0) || dump.is_some_and(|dump| !is_among(dump)) => {
                Duty::Stop(format!("only a database without tables takes a dump, and this one has {table}"))
            }
            (Some(_), _) => match steps.fit(&shapes) {
                Ok(position) => start_unless_ambiguous(steps, position),
                Err(differences) => Duty::Stop(format!("its tables fit no step: {}", abridged(&differences))),
            },
        })
    }

    fn job(&self, entry: Option<&Entry>) -> Result<Duty> {
        let run = |owner| Duty::Run(Job { owner, entry: entry.cloned() });
        if let Some(following) = &self.role.following {
            return Ok(catalog::confined_role(&following.owner)?.map_or_else(Duty::Stop, run));
        }
        let owner = match catalog::schema_owners()?.as_slice() {
            _ if entry.map(has_own_signature).transpose()? == Some(false) => {
                Err("another key has signed it".to_owned())
            }
            [owner] => catalog::confined_role(owner)?,
            _ => Err("the tracked tables have several owners".to_owned()),
        };
        let number = self.position().number + 1;
        let stop = |why| {
            Duty::Stop(format!(
                "its own step {number} has come back after a restore, but {why}. Run the script in gundb.migration with \
                 gundb.share_ddl off, then SELECT gundb.follow_schema(NULL, options => '{{\"after\": {number}}}')"
            ))
        };
        let by_hand =
            |why| Duty::Stop(format!("it cannot track its new tables, because {why}. Run gundb.track_schema"));
        Ok(if entry.is_some() { owner.map_or_else(stop, run) } else { owner.map_or_else(by_hand, run) })
    }
}

/// Steps that add a column and drop it again leave no evidence, so the site may lack them and all between.
fn start_unless_ambiguous(steps: &Steps, position: Position) -> Duty {
    let mut earlier = steps.iter().map(|entry| entry.head.after.number).filter(|number| *number < position.number);
    earlier.find(|number| !changes_tables(steps, *number, position.number)).map_or(Duty::Start(position), |number| {
        Duty::Stop(format!("its tables fit both step {number} and step {}; give the option after", position.number))
    })
}

/// Returns true if the tables after step `end` differ from those after step `start`.
pub fn changes_tables(steps: &Steps, start: u32, end: u32) -> bool {
    let mut ends = BTreeMap::new();
    let between = steps.iter().filter(|entry| (start..end).contains(&entry.head.after.number));
    for (name, change) in between.flat_map(|entry| &entry.head.tables) {
        ends.entry(name).or_insert((&change.before, &change.after)).1 = &change.after;
    }
    ends.values().any(|(before, after)| before != after)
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

pub fn why_missing(number: u32) -> String {
    format!(
        "step {number} has not arrived whole and signed by its author. Send it again from there: \
         SELECT gundb.migrate('SCRIPT', replaces => {number})"
    )
}

/// Joins the first few differences, and counts the rest.
pub fn abridged(differences: &[String]) -> String {
    let (shown, rest) = differences.split_at(differences.len().min(5));
    let more = (!rest.is_empty()).then(|| format!("and {}", quantity(rest.len() as u64, "more difference")));
    Vec::from_iter(shown.iter().cloned().chain(more)).join("; ")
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

/// Returns true if a peer that may bring them holds events of this site in tracked tables, and this site does not.
fn lacks_own_rows(own: SiteId) -> Result<bool> {
    spi::as_owner(|| {
        let known = catalog::clocks_of_trusted_peers()?.iter().fold(Clock::new(), |all, clock| all.join(clock));
        let lacking = known.difference(&heads::clock(None, Visibility::Latest)?);
        let streams = catalog::current_streams()?;
        let tables = lacking.iter().filter(|dot| dot.site == own).filter_map(|dot| streams.by_id(dot.stream));
        Vec::from_iter(tables).into_iter().try_fold(false, |any, stream| Ok(any || catalog::is_history(stream.table)?))
    })
}
