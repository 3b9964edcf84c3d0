//! The SQL function `track_schema`.

use crate::catalog::{self, SchemaTable, WaitingTable};
use crate::error::{Error, Result, sentence, state};
use crate::pg::call::{Call, ret};
use crate::pg::guc::GucGuard;
use crate::pg::{boundary, spi};
use crate::sql_function;
use crate::state::transaction;
use crate::tracking::declare::options::declare;
use crate::tracking::declare::schema::arrival::await_histories;
use crate::tracking::declare::schema::forecast::Forecast;
use crate::tracking::declare::schema::lock_budget::LockBudget;
use crate::tracking::declare::schema::outcome::{Plan, Refusal, TableResult};
use crate::tracking::declare::schema::parents::Parents;
use crate::tracking::declare::schema::request::{Request, parse_options};
use crate::tracking::declare::schema::rules::{self, Rules};
use crate::tracking::declare::schema::scope_plan::ScopePlan;
use crate::tracking::declare::schema::{surprises, waiting};
use crate::tracking::keys::ledger::Keys;
use crate::tracking::keys::ranges;
use crate::tracking::table;
use gundb_core::phrases::BLOCKS;
use gundb_core::quantity;
use gundb_core::sync::filter::Filter;
use gundb_core::tracked::options::{EACH_TABLE, TableOptions};
use pgrx::pg_sys::Oid;
use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

const BETWEEN_NOTICES: Duration = Duration::from_secs(15);

struct Arguments<'a> {
    schema: &'a str,
    skip: Option<Vec<String>>,
    dry_run: bool,
    strict: bool,
    begins: Option<bool>,
    theirs: bool,
    tables: Option<Vec<String>>,
    options: BTreeMap<String, TableOptions>,
    /// The member `*` of the options.
    each: TableOptions,
}

/// A table, with what was asked for it and what came of that.
struct Attempt {
    table: Oid,
    request: Request,
    outcome: TableResult,
    /// The warnings that only a dry run gives.
    forecast: Vec<String>,
}

sql_function! {
    /// `track_schema(schema, skip, dry_run, strict, begins, theirs, tables, options)`
    fn gundb_track_schema(call) {
        let arguments = Arguments::of(call)?;
        let attempts = track_schema(&arguments)?;
        if arguments.strict {
            refuse_all(&attempts)?;
        }
        let rows = call.rows();
        for attempt in &attempts {
            let (result, why, fix) = attempt.describe(arguments.dry_run)?;
            let text = |parts: Vec<String>, between| (!parts.is_empty()).then(|| ret::text(&parts.join(between)));
            rows.push(&[Some(attempt.table.into()), Some(ret::text(result)), text(why, "; "), text(fix, " ")]);
        }
        Ok(rows.done())
    }
}

fn track_schema(arguments: &Arguments) -> Result<Vec<Attempt>> {
    let Arguments { schema, mut dry_run, .. } = *arguments;
    let mut tables = catalog::tables_of_schema(schema)?;
    transaction::with(|t| {
        t.step.iter().for_each(|step| tables.retain(|table| !step.left_untracked.contains(&table.oid)))
    });
    arguments.refuse_unknown_tables(&tables)?;
    await_histories(tables.iter().filter(|table| arguments.concerns(table)))?;
    if !dry_run {
        rules::lock(schema)?;
    }
    let mut rules = Rules::read(schema)?;
    rules.choose(arguments.skip.clone(), arguments.tables.is_none(), arguments.begins, &tables)?;
    let is_named = |table: &SchemaTable| arguments.tables.is_some() && arguments.concerns(table);
    let mut scopes = ScopePlan::make(schema, &tables, is_named, &rules, &arguments.options, &arguments.each)?;
    scopes.count(&tables, arguments.dry_run)?;
    let is_held_up = scopes.is_held_up();
    dry_run |= is_held_up;
    scopes.warn(&tables, arguments.dry_run)?;
    if !dry_run {
        scopes.lock()?;
        rules.declare()?;
    }
    let each = declare::for_each_table(schema, &scopes.each, dry_run)?;
    let mut forecast = Forecast::new(&tables);
    let (mut budget, parents) = (LockBudget::beside(scopes.locks), Parents::read(schema)?);
    let (mut attempts, mut differing) = (BTreeMap::new(), Vec::new());
    let mut last_notice = Instant::now();
    let mut order = parents.order(&tables);
    order.sort_by_key(|at| scopes.depth(&tables[*at]));
    for (done, at) in order.into_iter().enumerate() {
        if last_notice.elapsed() >= BETWEEN_NOTICES {
            boundary::notice(format!("schema {schema}: {done} of {} tables done", tables.len()))?;
            last_notice = Instant::now();
        }
        // The result says what the notices of each table would.
        let _quiet = GucGuard::new(c"client_min_messages", c"warning");
        let table = &tables[at];
        let request = arguments.request_for(table, &each, &rules)?;
        let refusal = scopes.refusal(table);
        let Some(request) = request.or((is_held_up && refusal.is_some()).then(Request::default)) else { continue };
        let request = Request { scopes: scopes.choice(table), ..request };
        let plan = Plan::of(table, &request, &rules)?;
        let differing_parent = parents.of(table.oid).iter().find(|parent| differing.contains(*parent));
        let predicted = match refusal.map_or_else(|| plan.predict(), |it| Ok(TableResult::Refused(it)))? {
            TableResult::Already if scopes.gains(table) => TableResult::Tracked,
            TableResult::Joined => match waiting::foreign_parent_to_join(table, &parents)? {
                Some(parent) => TableResult::Waits(format!(
                    "it refers to table {}, which has rows and has not joined; track that table, or skip it",
                    catalog::quoted_table(parent)?
                )),
                None => TableResult::Joined,
            },
            predicted => predicted,
        };
        let mut outcome = match (predicted, differing_parent) {
            (TableResult::Tracked | TableResult::Joined, _) if is_held_up && !arguments.dry_run => TableResult::Waits(
                "nothing changes until the scopes of all tables are settled; then call again".to_owned(),
            ),
            (predicted, _) if dry_run => predicted,
            (predicted, _) if scopes.gains(table) => {
                plan.carry_out(predicted).and_then(|it| scopes.gain(table).map(|()| it))?
            }
            (TableResult::Joined, Some(&parent)) => TableResult::Refused(Refusal::for_parent(parent)?),
            (TableResult::Tracked | TableResult::Joined, _) if !budget.take()? => TableResult::Waits(
                "this transaction has no room for more locks; the worker tracks it after the commit".to_owned(),
            ),
            (predicted, _) => plan.carry_out(predicted)?,
        };
        if let TableResult::Refused(refusal) = &mut outcome
            && refusal.sqlstate == *state::BEGUN_APART
        {
            differing.push(table.oid);
            refusal.why.push_str(&of_joined_children(table.oid, &parents)?);
        }
        let forecast = match outcome {
            TableResult::Tracked | TableResult::Joined | TableResult::Already | TableResult::Waits(_)
                if arguments.dry_run =>
            {
                let described = plan.described()?;
                let size = if plan.begins() { forecast.of_size(&described, &request)? } else { None };
                Vec::from_iter(forecast.of_table(table, &described, &request.options)?.into_iter().chain(size))
            }
            _ => Vec::new(),
        };
        attempts.insert(at, Attempt { table: table.oid, request, outcome, forecast });
    }
    let attempts: Vec<Attempt> = attempts.into_values().collect();
    if !dry_run {
        hand_to_worker(&attempts)?;
        ranges::maintain_all()?;
    } else if arguments.dry_run && arguments.tables.is_none() {
        forecast.warn(schema, &each, &rules)?;
    }
    Ok(attempts)
}

/// Returns sentences on the tables that refer to a refused one and have joined before it, as in a circle.
fn of_joined_children(parent: Oid, parents: &Parents) -> Result<String> {
    let mut labels = BTreeSet::new();
    for child in parents.children_of(parent) {
        if table::find(child)?.is_some_and(|tracked| !tracked.is_blank()) {
            labels.insert(catalog::quoted_table(child)?);
        }
    }
    let harm = "has joined already, so its rows of other sites may refer to this site's rows with the same keys";
    Ok(labels.iter().flat_map(|label| [" Table ", label, " ", harm, "."]).collect())
}

/// Records the tables that wait, in place of what earlier calls have recorded of them.
fn hand_to_worker(attempts: &[Attempt]) -> Result<()> {
    let waiting = attempts.iter().filter(|one| matches!(one.outcome, TableResult::Waits(_) | TableResult::Locked(_)));
    let waiting =
        waiting.map(|one| Ok(WaitingTable { table: one.table, request: one.request.to_json()?, is_refused: false }));
    let waiting = waiting.collect::<Result<Vec<_>>>()?;
    // This wakes the worker, which could not see these rows if a stream has come during this transaction.
    transaction::with(|t| t.peers_changed |= !waiting.is_empty());
    catalog::replace_waiting_tables(&attempts.iter().map(|one| one.table).collect::<Vec<_>>(), &waiting)
}

/// Raises one error for all refusals, with the SQLSTATE of the first.
fn refuse_all(attempts: &[Attempt]) -> Result<()> {
    let (mut sqlstate, mut reasons, mut fixes) = (None, Vec::new(), Vec::new());
    for attempt in attempts {
        if let TableResult::Refused(refusal) = &attempt.outcome {
            sqlstate.get_or_insert(refusal.sqlstate);
            reasons.push(sentence(format!("table {}: {}", catalog::quoted_table(attempt.table)?, refusal.why)));
            fixes.extend(refusal.fix.iter().cloned());
        }
    }
    let Some(sqlstate) = sqlstate else { return Ok(()) };
    let message = format!("cannot track {}", quantity(reasons.len() as u64, "table"));
    let error = Error::new(&sqlstate, message).detail(reasons.join("\n"));
    Err(if fixes.is_empty() { error } else { error.hint(fixes.join("\n")) }.into())
}

impl<'a> Arguments<'a> {
    fn of(call: Call) -> Result<Arguments<'a>> {
        let (schema, skip) = (call.required(call.text(0), "schema")?, call.text_array(1)?);
        refuse_schema(schema)?;
        if let Some(Err(why)) = skip.as_deref().map(Filter::parse) {
            return Err(Error::new(state::INVALID_PARAMETER, "invalid pattern in argument \"skip\"")
                .because(why)
                .into());
        }
        let options = call.arg(7).map(|options| parse_options(&catalog::jsonb_text(options)?)).transpose()?;
        let mut options = options.unwrap_or_default();
        Ok(Arguments {
            schema,
            skip,
            dry_run: call.required(call.bool(2), "dry_run")?,
            strict: call.required(call.bool(3), "strict")?,
            begins: call.bool(4),
            theirs: call.required(call.bool(5), "theirs")?,
            tables: call.text_array(6)?,
            each: options.remove(EACH_TABLE).unwrap_or_default(),
            options,
        })
    }

    fn refuse_unknown_tables(&self, tables: &[SchemaTable]) -> Result<()> {
        let mut named = self.tables.iter().flatten().chain(self.options.keys());
        let Some(name) = named.find(|name| tables.iter().all(|table| table.name != **name)) else { return Ok(()) };
        let message = format!("schema \"{}\" has no table \"{name}\" that could be tracked", self.schema);
        Err(Error::new(state::UNDEFINED_TABLE, message).into())
    }

    fn concerns(&self, table: &SchemaTable) -> bool {
        self.tables.as_ref().is_none_or(|names| names.contains(&table.name))
    }

    /// Returns None for a table that the call does not concern. A table that this site begins gets all options that
    /// are `held` for each table; others have got them already.
    fn request_for(&self, table: &SchemaTable, held: &TableOptions, rules: &Rules) -> Result<Option<Request>> {
        if !self.concerns(table) {
            return Ok(None);
        }
        let mut options = self.options.get(&table.name).cloned().unwrap_or_default();
        if *held != TableOptions::default() || self.each != TableOptions::default() {
            let (tracked, columns) = (table::find(table.oid)?, catalog::column_facts(table.oid)?);
            let present = tracked.as_deref().map(declare::present).unwrap_or_default();
            let inherited = match tracked {
                None if rules.may_begin() => held.clone(),
                _ => TableOptions {
                    history: held.history.clone().filter(|_| tracked.is_none()),
                    sites: held.sites.filter(|_| present.sites.is_none() && options.keys.or(self.each.keys).is_some()),
                    range: held.range.filter(|_| present.range.is_none() && options.series.is_some()),
                    ..TableOptions::default()
                },
            };
            let own = |name: &str| columns.iter().any(|column| column.name == name).then(|| name.to_owned());
            options = options.with_each(&self.each.clone().or(&inherited).with_columns(own), &present);
        }
        Ok(Some(Request { options, theirs: self.theirs, is_named: self.tables.is_some(), scopes: None }))
    }
}

fn refuse_schema(schema: &str) -> Result<()> {
    if ["gundb", "information_schema"].contains(&schema) || schema.starts_with("pg_") {
        return Err(Error::new(state::WRONG_OBJECT, format!("cannot track system schema \"{schema}\"")).into());
    }
    match catalog::may_manage_schema(schema)? {
        Some(true) => Ok(()),
        Some(false) => Err(catalog::denied_schema(schema)?),
        None => Err(Error::new(b"3F000", format!("schema \"{schema}\" does not exist")).into()),
    }
}

impl Attempt {
    /// Returns the columns `result`, `why` and `fix`.
    fn describe(&self, is_dry_run: bool) -> Result<(&'static str, Vec<String>, Vec<String>)> {
        let (result, mut why, mut fix) = match &self.outcome {
            TableResult::Local(why) => return Ok(("local", vec![why.clone()], Vec::new())),
            TableResult::Refused(Refusal { why, fix, .. }) => return Ok(("refused", vec![why.clone()], fix.clone())),
            TableResult::Waits(why) | TableResult::Locked(why) => ("waits", vec![why.clone()], Vec::new()),
            TableResult::Tracked => ("tracked", Vec::new(), Vec::new()),
            TableResult::Joined => ("joined", Vec::new(), Vec::new()),
            TableResult::Already => ("already", Vec::new(), Vec::new()),
        };
        if matches!(self.outcome, TableResult::Joined) && !is_dry_run && self.lacks_keys()? {
            why.push("its sequence gives no new keys until another site has answered".to_owned());
        }
        let tracked = table::find(self.table)?;
        let [sum, exclude] = self.request.choices(tracked.as_deref());
        let options = self.request.options.clone().or(&tracked.as_deref().map(declare::present).unwrap_or_default());
        if self.request.options.is_interleaved() {
            why.extend(self.keeping_blocks()?);
        }
        for surprise in surprises::all(self.table, tracked.is_some(), &sum, &exclude, &options)? {
            why.push(surprise.warning);
            fix.extend(surprise.fix);
        }
        why.extend(self.forecast.iter().cloned());
        Ok((result, why, fix))
    }

    /// Returns a warning for each sequence that cannot be interleaved.
    fn keeping_blocks(&self) -> Result<Vec<String>> {
        let mut warnings = Vec::new();
        for sequence in catalog::sequences_of(self.table)? {
            let Keys { sequence, ledger, .. } = Keys::of(sequence)?;
            let why = match ledger.owner_of(0) {
                _ if ledger.interleaving().is_some()
                    || !matches!(self.outcome, TableResult::Tracked | TableResult::Already) =>
                {
                    continue;
                }
                Some(claimant) if !ledger.may_interleave(claimant) => "another site has got one",
                _ if sequence.increment != 1 => "its increment is not 1",
                _ if spi::as_table_owner(sequence.oid, || sequence.position())? > sequence.type_max / 2 => {
                    "half of its type is used"
                }
                _ => continue,
            };
            warnings.push(format!(
                "sequence {} keeps {BLOCKS}, whose keys do not rise with time, since {why}",
                sequence.label
            ));
        }
        Ok(warnings)
    }

    fn lacks_keys(&self) -> Result<bool> {
        spi::as_table_owner(self.table, || {
            catalog::sequences_of(self.table)?.iter().try_fold(false, |lacks, one| Ok(lacks || one.is_used_up()?))
        })
    }
}
