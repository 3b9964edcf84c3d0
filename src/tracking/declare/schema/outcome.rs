//! The attempt to track one table of a schema, and its result.
//!
//! Must hold: a table that is refused leaves no trace, and stops no other.

use crate::catalog::{self, SchemaTable, Trackable};
use crate::error::{Error, ErrorClass, Failure, Result, sentence, state};
use crate::pg::subtransaction;
use crate::state::stream;
use crate::tracking::capture::all_rows::with_relation;
use crate::tracking::declare::options::declare as options;
use crate::tracking::declare::schema::request::{Request, chosen_columns};
use crate::tracking::declare::schema::rules::Rules;
use crate::tracking::declare::{refusal, track};
use crate::tracking::keys::own_keys;
use crate::tracking::table::declarations::{Declarations, own_sites, stream_for};
use crate::tracking::table::{self, Tracked};
use gundb_core::tracked::options::TableOptions;
use gundb_core::tracked::schema::{TableFacts, Tracking, TrackingAction};
use pgrx::pg_sys::Oid;
use std::rc::Rc;

/// The result for a table, with its reason.
pub enum TableResult {
    Tracked,
    Joined,
    Already,
    Local(String),
    Waits(String),
    /// The table waits only because it, or something that it needs, is locked.
    Locked(String),
    Refused(Refusal),
}

pub struct Refusal {
    pub sqlstate: [u8; 5],
    pub why: String,
    /// Statements that remove the reason.
    pub fix: Vec<String>,
}

impl Refusal {
    /// Returns the refusal of a table whose parent could not join.
    pub fn for_parent(parent: Oid) -> Result<Refusal> {
        let parent = catalog::quoted_table(parent)?;
        let why = format!("it refers to table {parent}, which was refused. Mend that, then call track_schema again.");
        Ok(Refusal { sqlstate: *state::BEGUN_APART, why, fix: Vec::new() })
    }
}

/// A table, with the step that is next for it.
pub struct Plan<'a> {
    table: &'a SchemaTable,
    request: &'a Request,
    rules: &'a Rules,
    pub stream: String,
    /// The table as it is tracked, if it has a part in a history.
    tracked: Option<Rc<Tracked>>,
    facts: TableFacts,
}

impl<'a> Plan<'a> {
    pub fn of(table: &'a SchemaTable, request: &'a Request, rules: &'a Rules) -> Result<Plan<'a>> {
        let tracked = table::find(table.oid)?;
        let stream = match (&tracked, &request.options.stream) {
            (Some(tracked), _) => tracked.stream.clone(),
            (None, Some(stream)) => stream.clone(),
            (None, None) => stream_for(catalog::stream_name_of_table(table.oid)?)?,
        };
        let tracked = tracked.filter(|tracked| tracked.declarations.origin.is_some());
        let tracking = tracking_of(tracked.as_deref(), &stream)?;
        let facts = TableFacts {
            tracking,
            is_skipped: !request.is_named && rules.skips(&table.name),
            is_local: !request.is_named && table.why_local.is_some(),
            // The declaration of another site may have arrived, and still wait for its stream's table.
            may_begin: tracking == Tracking::New && rules.may_begin() && catalog::tracked_at(&stream)?.is_none(),
        };
        Ok(Plan { table, request, rules, stream, tracked, facts })
    }

    /// Returns true if the step makes the first events of the table.
    pub fn begins(&self) -> bool {
        self.facts.step() == TrackingAction::Begin
    }

    /// Returns the outcome as far as it is known without reading rows.
    pub fn predict(&self) -> Result<TableResult> {
        let step = self.facts.step();
        if matches!(step, TrackingAction::Join | TrackingAction::Begin | TrackingAction::Wait)
            && let Some(refusal) = self.objections()?
        {
            return Ok(TableResult::Refused(refusal));
        }
        let changes_options = step != TrackingAction::StayLocal
            && self.request.options != TableOptions::default()
            && match subtransaction::attempt(|| self.changes_options())? {
                Ok(changes) => changes,
                // Its home may be a site of which this one has not heard yet.
                Err(failure)
                    if step == TrackingAction::Wait && failure.sqlstate().as_bytes() == state::INVALID_PARAMETER =>
                {
                    true
                }
                Err(failure) => return self.outcome_of(failure),
            };
        Ok(match step {
            TrackingAction::Keep if !self.changes_choices() && !changes_options => TableResult::Already,
            TrackingAction::StayLocal => {
                let why = self.table.why_local.clone().filter(|_| !self.facts.is_skipped);
                TableResult::Local(why.unwrap_or_else(|| "it is skipped".to_owned()))
            }
            TrackingAction::Wait => TableResult::Waits(self.rules.why_waiting()?),
            TrackingAction::Join if self.facts.tracking != Tracking::Lapsed => TableResult::Joined,
            TrackingAction::Keep | TrackingAction::Join | TrackingAction::Begin => TableResult::Tracked,
        })
    }

    /// Takes the step, for which [`Plan::predict`] has returned `predicted`.
    pub fn carry_out(&self, predicted: TableResult) -> Result<TableResult> {
        let tracks = matches!(predicted, TableResult::Tracked | TableResult::Joined);
        if matches!(predicted, TableResult::Local(_) | TableResult::Refused(_) | TableResult::Locked(_))
            || !tracks && self.request.options.sequence.is_none()
        {
            return Ok(predicted);
        }
        let attempt = subtransaction::attempt(|| {
            self.feed_key()?;
            if !tracks {
                return Ok(predicted);
            }
            let mut options = self.request.for_tracking(self.facts.step() != TrackingAction::Begin);
            // At the site that began first, `theirs` would give way to a site that is giving way itself.
            options.theirs &= self.facts.step() == TrackingAction::Join;
            let stays = self.facts.step() == TrackingAction::Keep && !self.changes_choices();
            if !stays && track::track(self.table.oid, &options)?.is_blank() {
                return Ok(TableResult::Waits(
                    "no other site has its columns yet; migrate one of them first".to_owned(),
                ));
            }
            if self.request.has_further_options() {
                options::set(self.table.oid, &self.table.schema, &self.request.options)?;
            }
            Ok(predicted)
        })?;
        attempt.or_else(|failure| self.outcome_of(failure))
    }

    /// Raises an error if the table cannot have the options of the request.
    fn changes_options(&self) -> Result<bool> {
        let (wanted, mut tracked) = (&self.request.options, self.described()?);
        let chooses = wanted.sum.is_some() || wanted.exclude.is_some();
        if chooses && (self.tracked.is_none() || self.changes_choices()) {
            tracked = Rc::new(track::foretell(&tracked, &self.request.for_tracking(false))?);
        }
        wanted.sequence.as_deref().map(catalog::resolve_relation).transpose()?;
        if !self.request.has_further_options() {
            return Ok(false);
        }
        if !catalog::Feature::TableOptions.is_installed() {
            let error = Error::new(state::WRONG_STATE, "these options need version 0.5.0 of the extension");
            return Err(error.hint("ALTER EXTENSION gundb UPDATE;").into());
        }
        match &self.tracked {
            Some(_) => options::changes(&tracked, wanted),
            // The key's new default may be what makes the options possible.
            None if wanted.sequence.is_some() => options::by_properties(&tracked, wanted).map(|_| true),
            None => options::foretell(&tracked, wanted).map(|_| true),
        }
    }

    /// Returns a table that is fit to be tracked as it is, or would be.
    pub fn described(&self) -> Result<Rc<Tracked>> {
        // SAFETY: the relation is open.
        let describe = |relation| unsafe { table::describe(relation, vec![self.stream.clone()], None) };
        self.tracked.clone().map_or_else(|| with_relation(self.table.oid, describe).map(Rc::new), Ok)
    }

    fn changes_choices(&self) -> bool {
        self.tracked.as_deref().is_some_and(|tracked| {
            self.request.choices(Some(tracked)) != chosen_columns(tracked)
                || self
                    .request
                    .options
                    .clash
                    .is_some_and(|clash| clash.stored() != tracked.declarations.choices().clash)
        })
    }

    /// Makes the sequence of the request the default of the table's key, unless something feeds that already.
    fn feed_key(&self) -> Result<()> {
        let Some(sequence) = &self.request.options.sequence else { return Ok(()) };
        let Some(key) = catalog::column_facts(self.table.oid)?.into_iter().find(|column| column.is_bare_key) else {
            return Ok(());
        };
        catalog::set_sequence_default(self.table.oid, &key.name, &catalog::resolve_relation(sequence)?)?;
        match table::find(self.table.oid)? {
            Some(tracked) => own_keys::maintain(&tracked, own_keys::Turn::Migration).map(drop),
            None => Ok(()),
        }
    }

    /// Returns all that makes the table unfit, and not only the first.
    fn objections(&self) -> Result<Option<Refusal>> {
        const MENDS: [fn(&mut Trackable); 4] = [
            |_| {},
            |facts| "p".clone_into(&mut facts.persistence),
            |facts| "heap".clone_into(&mut facts.access_method),
            |facts| facts.forces_row_security = false,
        ];
        let (table, label) = (self.table.oid, catalog::quoted_table(self.table.oid)?);
        if !catalog::may_own(table)? {
            let why = "it has another owner, who must track it".to_owned();
            return Ok(Some(Refusal { sqlstate: *state::PRIVILEGE, why, fix: Vec::new() }));
        }
        let (mut facts, mut objections) = (catalog::trackable(table)?, Vec::new());
        for mend in MENDS {
            mend(&mut facts);
            let Some(objection) = refusal::objection(table, &facts, &label)? else { break };
            objections.push(objection);
        }
        objections.dedup();
        let (mut reasons, mut fix) = (Vec::new(), Vec::new());
        for (why, hint) in objections {
            let (statement, advice) = hint.as_deref().map(split_hint).unwrap_or_default();
            reasons.push(with_advice(why, advice));
            fix.extend(statement.map(str::to_owned));
        }
        Ok((!reasons.is_empty()).then(|| Refusal { sqlstate: *state::WRONG_OBJECT, why: reasons.join("; "), fix }))
    }

    /// Returns the outcome for an error, unless it concerns the whole transaction.
    fn outcome_of(&self, failure: Failure) -> Result<TableResult> {
        let sqlstate = <[u8; 5]>::try_from(failure.sqlstate().as_bytes()).unwrap_or(*state::INTERNAL);
        let why = match (&failure, failure.class()) {
            (Failure::Postgres(_), ErrorClass::Fatal) => return Err(failure),
            (Failure::Postgres(_), _) => failure.message(),
            (Failure::Own(_), _) if [state::INTERNAL, state::SERIALIZATION].contains(&&sqlstate) => {
                return Err(failure);
            }
            (Failure::Own(Error { message, detail, hint, .. }), _) => {
                let more = detail.iter().chain(hint).map(|text| text.replace('\n', " ")).collect::<Vec<_>>().join(" ");
                with_advice(message.clone(), Some(more.as_str()).filter(|more| !more.is_empty()))
            }
        };
        failure.free();
        Ok(if [state::LOCK_NOT_AVAILABLE, state::DEADLOCK].contains(&&sqlstate) {
            TableResult::Locked(format!("it is locked ({why})"))
        } else if self.facts.tracking == Tracking::Shared && stream::table_by_name(&self.stream)?.is_none() {
            TableResult::Waits("another site tracks it, but no peer has sent its stream".to_owned())
        } else {
            TableResult::Refused(Refusal { sqlstate, why, fix: Vec::new() })
        })
    }
}

fn tracking_of(tracked: Option<&Tracked>, stream: &str) -> Result<Tracking> {
    if let Some(declarations) = tracked.map(|tracked| &tracked.declarations) {
        let is_apart = declarations.origins().next().is_some_and(|first| Some(first) != declarations.origin);
        return Ok(if is_apart { Tracking::Apart } else { Tracking::Member });
    }
    let (declarations, own) = (Declarations::read(stream)?, own_sites()?);
    let is_of_others = |origin| declarations.layouts(Some(origin)).any(|(site, _)| !own.contains(site));
    Ok(if declarations.origins().any(is_of_others) {
        Tracking::Shared
    } else if declarations.origin.is_some() && stream::table_by_name(stream)?.is_some() {
        Tracking::Lapsed
    } else {
        Tracking::New
    })
}

/// Returns a hint as a statement if it can run as it is, and else as advice.
fn split_hint(hint: &str) -> (Option<&str>, Option<&str>) {
    if hint.starts_with("ALTER ") && hint.ends_with(';') && !hint.contains("...") {
        (Some(hint), None)
    } else {
        (None, Some(hint))
    }
}

fn with_advice(why: String, advice: Option<&str>) -> String {
    match advice {
        Some(advice) => format!("{why}. {}", sentence(advice)),
        None => why,
    }
}
