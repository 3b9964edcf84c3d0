//! The next duty of a site whose schema travels: to run an entry, to track its new tables, to wait or to stop.
//!
//! Invariant: nothing is run for an author that is unknown or revoked, nor by a role that is not confined. A fact of
//! [`DutyFacts`] costs a query, and is asked for only where the answer depends on it.

use std::collections::BTreeMap;
use std::ops::Range;

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::{Entry, Next, Position, Shapes, Steps};
use crate::{SiteId, quantity};

/// The next act of a site. `Role` is the host's name for a role of the database.
#[derive(Debug)]
pub enum Duty<Role> {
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
    /// This job is due.
    Run(Job<Role>),
}

/// Work for a process that logs in as the owner.
#[derive(Debug)]
pub struct Job<Role> {
    /// The role as which the process logs in.
    pub owner: Role,
    /// None to track the tables that earlier entries have created.
    pub entry: Option<Entry>,
}

impl<Role> Job<Role> {
    /// Returns the id of the entry; nil for tracking tables.
    pub fn id(&self) -> Uuid {
        self.entry.as_ref().map_or(Uuid::nil(), |entry| entry.id)
    }
}

/// The state of a site's tables after the last entry that it has run.
#[derive(Serialize, Deserialize, Debug, Clone, Copy, Default, PartialEq, Eq)]
#[serde(rename_all = "snake_case")]
pub enum SchemaStage {
    /// The tables are those of a dump, and get their rows after the steps that are held.
    Loaded,
    /// A step may have created tables.
    Untracked,
    /// All tables that entries have created are tracked.
    #[default]
    Tracked,
}

/// The steps that a site has done.
#[derive(Debug, Clone, Copy, Default)]
pub struct Progress {
    /// The last of them.
    pub position: Position,
    /// Number of the last step that the site had when it began to follow.
    pub start: u32,
    /// The state of its tables.
    pub stage: SchemaStage,
}

/// The terms on which a site follows another.
#[derive(Debug, Clone, Copy)]
pub struct Terms<'a> {
    /// Name of the role that runs the steps.
    pub owner: &'a str,
    /// Number of the last step to run. With 0 the site takes a dump, and no step.
    pub until: Option<u32>,
}

/// The facts about a site that are read in any case.
#[derive(Debug, Clone, Copy)]
pub struct Standing<'a> {
    /// The entries of all sites that are held.
    pub entries: &'a [Entry],
    /// The site whose steps run here, once it is known. Without following, that is the site itself.
    pub followed: Option<SiteId>,
    /// None for a site that follows no other.
    pub terms: Option<Terms<'a>>,
    /// True if the site is the author of the schema.
    pub is_author: bool,
    /// None until the site has a schema.
    pub progress: Option<Progress>,
    /// [Id](Job::id) of the job that has failed last, unless the cause passes.
    pub failed_job: Option<Uuid>,
}

/// The facts about a site that are read on demand.
pub trait DutyFacts {
    /// A role of the database.
    type Role;
    /// A failure to read.
    type Error;

    /// Returns true if another site's key is revoked.
    fn is_revoked(&self, site: SiteId) -> Result<bool, Self::Error>;
    /// Returns true if the site has all definitions and entries that one of its peers is known to hold.
    fn has_caught_up(&self) -> Result<bool, Self::Error>;
    /// Returns the shapes of the site's tables.
    fn shapes(&self) -> Result<Shapes, Self::Error>;
    /// Returns true if the site has a [`Progress`] by now.
    fn has_progress(&self) -> Result<bool, Self::Error>;
    /// Returns true if a peer holds changes that this site has made and lacks.
    fn lacks_own_rows(&self) -> Result<bool, Self::Error>;
    /// Returns true if the steps after these have created a table that other sites share without this one.
    fn has_unjoined_tables(&self, steps: &Steps, after: Range<u32>) -> Result<bool, Self::Error>;
    /// Returns true if the author shares a schema whole, and this site does not.
    fn has_untracked_schema(&self) -> Result<bool, Self::Error>;
    /// Returns the names of the owners of the tracked tables.
    fn table_owners(&self) -> Result<Vec<String>, Self::Error>;
    /// Returns the role with a name, or the reason why it may not run steps.
    fn confined_role(&self, name: &str) -> Result<Result<Self::Role, String>, Self::Error>;
    /// Returns true if the site's present key has signed an entry.
    fn has_own_signature(&self, entry: &Entry) -> Result<bool, Self::Error>;
}

type Decision<F> = Result<Duty<<F as DutyFacts>::Role>, <F as DutyFacts>::Error>;

impl Standing<'_> {
    /// Returns the site's next duty.
    pub fn duty<F: DutyFacts>(&self, facts: &F) -> Decision<F> {
        let Some(author) = self.followed else {
            return Ok(Duty::Wait("its author has not answered yet".to_owned()));
        };
        if facts.is_revoked(author)? {
            return Ok(Duty::Stop(
                "its author is revoked. Call gundb.follow_schema for another site, or for NULL".to_owned(),
            ));
        }
        let steps = Steps::of(author, self.entries);
        if self.progress.is_none() && self.terms.is_some() {
            return self.first_duty(facts, &steps);
        }
        let Progress { position, start, stage } = self.progress.unwrap_or_default();
        let next = self.next_step(facts, &steps, position)?;
        let tracks_first = match (stage, &next) {
            // A restored author must not begin a table anew whose history has yet to come back.
            _ if self.terms.is_none() => {
                let has_run_own = stage == SchemaStage::Untracked && self.is_author;
                has_run_own && facts.has_unjoined_tables(&steps, start..position.number)?
            }
            (SchemaStage::Loaded, Duty::Run(job)) => self.failed_job == Some(job.id()),
            (SchemaStage::Loaded | SchemaStage::Untracked, _) => true,
            (SchemaStage::Tracked, Duty::Nothing | Duty::Held) => facts.has_untracked_schema()?,
            (SchemaStage::Tracked, _) => false,
        };
        if tracks_first { self.job(facts, None) } else { Ok(next) }
    }

    fn until(&self) -> Option<u32> {
        self.terms?.until
    }

    fn next_step<F: DutyFacts>(&self, facts: &F, steps: &Steps, position: Position) -> Decision<F> {
        let is_held = self.until().is_some_and(|until| steps.counting(position).number >= until);
        Ok(match steps.next(position) {
            Next::Nothing => Duty::Nothing,
            Next::Fork(number) => Duty::Stop(format!(
                "there are two steps {number}, as after a restore of the author. There, give a script that suits the \
                 sites with either: SELECT gundb.migrate('SCRIPT', replaces => {number})"
            )),
            _ if is_held => Duty::Held,
            Next::Missing(number) => Duty::Stop(why_missing(number)),
            // It may have run the step before a restore, and must see what it has written since.
            Next::Run(_) if self.terms.is_some() && facts.lacks_own_rows()? => {
                Duty::Wait("it was restored, and a peer has changes of its own that it lacks".to_owned())
            }
            Next::Run(entry) => self.job(facts, Some(entry))?,
        })
    }

    fn first_duty<F: DutyFacts>(&self, facts: &F, steps: &Steps) -> Decision<F> {
        if !facts.has_caught_up()? {
            return Ok(Duty::Wait("it has not caught up with its peers yet".to_owned()));
        }
        let shapes = facts.shapes()?;
        // The dump may have committed since the standing was read, and its tables would seem to be the site's own.
        if facts.has_progress()? {
            return Ok(Duty::Wait("it has just got its tables".to_owned()));
        }
        let is_among = |dump: &Entry| dump.head.tables.keys().any(|name| shapes.contains_key(name));
        let dump = steps.dump(self.until().filter(|until| *until > 0).unwrap_or(u32::MAX));
        Ok(match (shapes.keys().next(), dump) {
            (None, Some(dump)) => self.job(facts, Some(dump))?,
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

    fn job<F: DutyFacts>(&self, facts: &F, entry: Option<&Entry>) -> Decision<F> {
        let run = |owner| Duty::Run(Job { owner, entry: entry.cloned() });
        if let Some(terms) = self.terms {
            return Ok(facts.confined_role(terms.owner)?.map_or_else(Duty::Stop, run));
        }
        let owner = match facts.table_owners()?.as_slice() {
            _ if entry.map(|entry| facts.has_own_signature(entry)).transpose()? == Some(false) => {
                Err("another key has signed it".to_owned())
            }
            [owner] => facts.confined_role(owner)?,
            _ => Err("the tracked tables have several owners".to_owned()),
        };
        let number = self.progress.unwrap_or_default().position.number + 1;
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
fn start_unless_ambiguous<Role>(steps: &Steps, position: Position) -> Duty<Role> {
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

/// Returns the problem of a site that lacks a step.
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
