//! The problems that health reports for [losses](super::losses).
//!
//! Must hold: keys and values stand only in commands, and only for a caller who may read the table and its history.

use crate::catalog::{self, Losses, quote_identifier, quote_literal};
use crate::error::Result;
use crate::monitoring::may_quote;
use crate::pg::scan::Visibility;
use crate::pg::{partition, spi};
use crate::tracking::capture::moves::trail::{self, Place};
use crate::tracking::conflicts::list::each_loss;
use crate::tracking::past::histories::{Histories, with_histories};
use crate::tracking::table::column::Column;
use crate::tracking::table::event_text::{key_texts, text_for};
use crate::tracking::table::{self, Tracked};
use gundb_core::health::{Code, Problem};
use gundb_core::quantity;
use gundb_core::tracked::names::{is_counter, is_named_like_choice};
use gundb_core::tracked::{Action, Change, Doubt, Loss};
use pgrx::pg_sys::AccessShareLock;

/// Maximum rows of a problem for which it has commands.
const ROWS_MAX: i64 = 20;

/// Returns the problems of the wanted losses in all tables.
pub fn all(is_wanted: impl Fn(&Loss) -> bool) -> Result<Vec<Problem>> {
    let mut found = Vec::new();
    for losses in catalog::loss_counts()?.iter().filter(|losses| is_wanted(&losses.loss)) {
        if !partition::try_lock(losses.table, AccessShareLock) {
            found.push(Problem::locked(format!("Table {} is locked.", catalog::quoted_table(losses.table)?)));
        } else if let Some(tracked) = table::find(losses.table)? {
            found.extend(problem(&tracked, losses)?);
        }
    }
    Ok(found)
}

fn problem(tracked: &Tracked, Losses { loss, rows: count, .. }: &Losses) -> Result<Option<Problem>> {
    let label = catalog::quoted_table(tracked.table)?;
    let (literal, rows) = (quote_literal(&label), quantity(*count, "row"));
    let warning = |code, message: String, condition: &str| {
        let list = format!("SELECT * FROM gundb.table_conflicts({literal}) WHERE {condition};");
        Problem::warning(code, message).about(&label).figure("rows", *count).command("List them by", list)
    };
    let problem = match loss {
        Loss::OldNumber => {
            let note = format!("Writes of numbers were lost in {rows} of {label} before this site watched for that.");
            return Ok(Some(Problem::note(note)));
        }
        Loss::Number(property) => {
            let Some(column) = tracked.column(property) else { return Ok(None) };
            let name = &column.name;
            let message =
                format!("A write of \"{name}\" was lost in {rows} of {label}, and may have been an addition.");
            with_answers(
                warning(Code::NumberLost, message, &format!("\"column\" = {}", quote_literal(name))),
                tracked,
                column,
            )?
        }
        Loss::ToMove => {
            let message =
                format!("A change was lost in {rows} of {label}, since another site moved the row meanwhile.");
            let problem = warning(Code::WriteLostToMove, message, "kind = 'deleted'");
            match commands(tracked, loss, repetitions)? {
                all if all.is_empty() => problem.advise("Repeat the changes at one site that shows the rows now."),
                all => with_commands(problem, "Unless the row has a newer value, repeat it at one site:", all),
            }
        }
        Loss::DoubleMove => {
            let message = format!("Two sites have both moved {rows} of {label}, so each may be there twice.");
            let problem = warning(Code::Overlaps, message, "kind = 'overlap'");
            let problem =
                problem.advise("If a row has gone to two places, delete one of the two. It may be in gundb.pending.");
            with_commands(
                problem,
                "Both moves have brought these amounts. Unless somebody has corrected the sums, run this once, at one site:",
                commands(tracked, loss, corrections)?,
            )
        }
        Loss::HalfMove => {
            let reverts = spi::as_owner(|| of_rows(tracked, loss, reverts))?;
            if reverts.is_empty() {
                return Ok(None);
            }
            let message = format!("Table {label} has lost {rows} in a move: the event for the new scope is missing.");
            let problem = warning(Code::MoveIncomplete, message, "winner = other AND kind = 'deleted'");
            let lead = "Unless a site with the new scope still has it, bring the row back, parents first:";
            with_commands(problem, lead, reverts)
        }
        Loss::ToDroppedColumn(property) => {
            let message = format!(
                "Column \"{property}\" of {label} was dropped here, but another site has written it in {rows}."
            );
            warning(Code::DroppedColumnWritten, message, "kind = 'dropped'")
                .advise("Carry these values over if they matter, and drop the column at all sites.")
        }
        Loss::OfStep(step, doubt) => {
            let message = match doubt {
                Doubt::Concurrent => {
                    format!("Step {step} has changed {rows} of {label} that another site wrote meanwhile.")
                }
                Doubt::PassedOver => format!(
                    "Step {step} ran late at a follower, and left out {rows} of {label} that may need it, because of later writes, a restore, or scopes that it lacks."
                ),
                Doubt::Inserted => {
                    format!(
                        "Step {step} has inserted {rows} into {label} at a follower, perhaps twice, or for later writes, or for lack of scopes."
                    )
                }
                Doubt::Numbered => format!(
                    "Step {step} has added a serial column to {label}, and given {rows} of a follower numbers that others may have."
                ),
            };
            warning(Code::StepMissedWrite, message, "kind = 'overlap'")
                .advise("Compare them with the script in gundb.migration, and correct them at one site.")
        }
        Loss::AfterCut => {
            let message = format!(
                "A write has come for {rows} of {label} after its time was closed, so it may count twice, or have replaced a newer one."
            );
            warning(Code::WriteAfterCut, message, "winner = other").advise("Correct these rows at one site.")
        }
    };
    Ok(Some(problem.command("Then run", format!("SELECT gundb.close_conflicts({literal});"))))
}

/// Adds the two options that end the warnings of a number.
fn with_answers(problem: Problem, tracked: &Tracked, column: &Column) -> Result<Problem> {
    let name = catalog::qualified_name(tracked.table)?;
    let give = |option: &str, has_it: &dyn Fn(&Column) -> bool| {
        let columns = tracked.columns.iter().filter(|it| it.place == column.place || has_it(it));
        let options = serde_json::json!({ &name.table: { option: Vec::from_iter(columns.map(|it| &it.name)) } });
        let [schema, table, options] = [&name.schema, &name.table, &options.to_string()].map(|it| quote_literal(it));
        format!("SELECT * FROM gundb.track_schema({schema}, tables => ARRAY[{table}], options => {options});")
    };
    let problem = match column.scale {
        _ if is_named_like_choice(&column.name) && !is_counter(&column.name) => {
            problem.advise("Its name suggests a choice, not an amount. See that the value which won is the right one.")
        }
        Some(_) => problem.command(
            "If the application adds to it, correct the rows, and make it a sum:",
            give("sum", &|it| it.is_sum),
        ),
        None => problem
            .advise("If the application adds to it, correct the rows. As a numeric with a scale it can be a sum."),
    };
    Ok(problem.command(
        "If the later value is to win without a warning:",
        give("quiet", &|it| tracked.is_quiet(&it.declared)),
    ))
}

fn with_commands(problem: Problem, lead: &str, commands: Vec<String>) -> Problem {
    commands.into_iter().fold(problem, |problem, command| problem.command(lead, command))
}

/// Makes the commands for one key with a loss.
type Remedy = fn(&Histories, &str, &Loss) -> Result<Vec<String>>;

/// Like [`of_rows`], for commands that quote values.
fn commands(tracked: &Tracked, loss: &Loss, remedy: Remedy) -> Result<Vec<String>> {
    if may_quote(tracked.table)? && may_quote(tracked.stream_table()?)? {
        of_rows(tracked, loss, remedy)
    } else {
        Ok(Vec::new())
    }
}

fn of_rows(tracked: &Tracked, loss: &Loss, remedy: Remedy) -> Result<Vec<String>> {
    let mut all = Vec::new();
    for (stream, key) in catalog::keys_with_loss(tracked.table, loss, ROWS_MAX)? {
        for part in tracked.parts_among(|| Ok(Some(vec![stream])))? {
            all.append(&mut with_histories(&part, Visibility::Snapshot, |histories| remedy(histories, &key, loss))?);
        }
    }
    Ok(all)
}

/// Returns the statements that repeat the lost changes of a moved row, if this site shows it.
fn repetitions(histories: &Histories, key: &str, loss: &Loss) -> Result<Vec<String>> {
    let (tracked, mut lost) = (histories.tracked, Vec::<(Change, Change)>::new());
    each_loss(histories, key, loss, |one| lost.push((one.winner.clone(), one.other.clone())))?;
    let mut all = Vec::new();
    for (delete, change) in lost.into_iter().filter(|(_, change)| change.action != Action::Revert) {
        let Some(place) = trail::row_after(tracked, key, &delete)? else { continue };
        let Some(write) = change.write() else {
            all.push(format!("DELETE FROM {} WHERE {};", catalog::quoted_table(tracked.table)?, condition(&place)?));
            continue;
        };
        let set = write.values.iter().filter_map(|(property, value)| {
            // A tied scope column would move the row back.
            let scope = tracked.scope_column().map(|column| column.place);
            let column = tracked.value_columns().find(|it| it.property == *property && Some(it.place) != scope)?;
            let value = text_for(value).map_or("NULL".to_owned(), |text| quote_literal(&text));
            Some(format!("{} = {value}", quote_identifier(&column.name)))
        });
        let added = write.amounts.iter().filter_map(|(property, amount)| addition(tracked, property, amount));
        all.extend(update(&place, set.chain(added).collect())?);
    }
    Ok(all)
}

/// Returns the statements that take out of sums what two moves to one place have both brought.
fn corrections(histories: &Histories, key: &str, loss: &Loss) -> Result<Vec<String>> {
    let (tracked, mut moves) = (histories.tracked, Vec::new());
    each_loss(histories, key, loss, |one| moves.push([one.winner.clone(), one.other.clone()]))?;
    let mut all = Vec::new();
    for [one, other] in moves {
        let [first, second] = [&one, &other].map(|delete| trail::insert_of(tracked, key, delete));
        if first?.zip(second?).is_some_and(|((first, _), (second, _))| first == second)
            && let Some(place) = trail::row_after(tracked, key, &one)?
        {
            let amounts = histories.of(key)?.moved_twice(&one, &other);
            let added = amounts.iter().filter_map(|(property, amount)| addition(tracked, property, &amount.negated()));
            all.extend(update(&place, added.collect())?);
        }
    }
    Ok(all)
}

/// Returns the statements that revert the lone deletes of a key, if their inserts can no longer be on their way.
fn reverts(histories: &Histories, key: &str, loss: &Loss) -> Result<Vec<String>> {
    let mut deletes = Vec::new();
    each_loss(histories, key, loss, |one| deletes.push(one.winner.clone()))?;
    let (stream, mut all) = (quote_literal(&histories.stream.name), Vec::new());
    for delete in deletes {
        all.extend(trail::is_overdue(&delete)?.then(|| format!("SELECT gundb.revert({stream}, '{{{}}}');", delete.id)));
    }
    Ok(all)
}

fn addition(tracked: &Tracked, property: &str, amount: &gundb_core::Decimal) -> Option<String> {
    let name = quote_identifier(&tracked.column(property).filter(|column| column.is_sum)?.name);
    Some(format!("{name} = coalesce({name}, 0) + {amount}").replace("+ -", "- "))
}

fn update(place: &Place, assignments: Vec<String>) -> Result<Option<String>> {
    let (label, condition) = (catalog::quoted_table(place.part.table)?, condition(place)?);
    Ok((!assignments.is_empty()).then(|| format!("UPDATE {label} SET {} WHERE {condition};", assignments.join(", "))))
}

/// Returns the condition for a row. It names the scope, since the table may show another scope's row with the key.
fn condition(Place { part, key }: &Place) -> Result<String> {
    let texts = key_texts(part, key)?;
    let of_key = part.key.iter().zip(&texts).map(|(number, text)| (&part.columns[*number], Some(text.as_str())));
    let scope = part.scope().filter(|(scope, _)| part.key.iter().all(|at| part.columns[*at].place != scope.place));
    let tests = of_key.chain(scope).map(|(column, text)| {
        let test = text.map_or("IS NULL".to_owned(), |text| format!("= {}", quote_literal(text)));
        format!("{} {test}", quote_identifier(&column.name))
    });
    Ok(Vec::from_iter(tests).join(" AND "))
}
