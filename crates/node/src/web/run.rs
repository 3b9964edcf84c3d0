//! Execution of a statement.
//!
//! Invariant: a database runs exactly the text that was shown. An edge store does what the command that was shown does.

use std::path::Path;
use std::time::{Duration, Instant};

use uuid::Uuid;

use crate::error::{Error, Kind, Result};
use crate::peers::invite::{expect, invite};
use crate::peers::{config, nudge, peer};
use crate::progress::Progress;
use crate::site::postgres::connection::{Connection, Limits};
use crate::site::{Ordered, Site, Task, Walked};
use crate::store::{Edge, Options};
use crate::web::source::Source;
use crate::web::statement::Statement;
use crate::web::text::count;
use gundb_site::scopes::Remark;

/// Time for which an action waits until the store is free.
const PATIENCE: Duration = Duration::from_secs(5);

/// Result of a statement.
#[derive(Debug, Default)]
pub struct StatementResult {
    /// Sentences for the person, such as warnings.
    pub notes: Vec<String>,
    /// The code of an invitation.
    pub code: Option<String>,
    /// The id of a new order to forget.
    pub order: Option<Uuid>,
}

pub fn run(statement: &Statement, source: &Source) -> Result<StatementResult> {
    use Statement::{Expect, Invite, Pause, Try};
    match source {
        Source::Database { url, role } => at_database(statement, &Connection::dial(url, role.as_deref())?),
        Source::Open { edge, directory, configuration } => at_edge(statement, edge, directory, configuration),
        Source::Store { directory, options } => {
            let needs_writer = !matches!(statement, Try(_) | Pause { .. } | Expect { .. } | Invite(_, None));
            let edge = open(directory, *options, needs_writer)?;
            let outcome = at_edge(statement, &edge, directory, &directory.join(config::FILE_NAME))?;
            edge.close().map(|()| outcome)
        }
    }
}

/// Opens a store. A command, another action, or a page that repairs the file may have it for a moment.
fn open(directory: &Path, options: Options, needs_writer: bool) -> Result<Edge> {
    let begun = Instant::now();
    loop {
        match Edge::open(directory, options) {
            Err(error) if error.kind == Kind::Busy && !needs_writer => return Edge::open_to_read(directory, options),
            Err(error) if error.kind == Kind::Busy && begun.elapsed() < PATIENCE => std::thread::sleep(PATIENCE / 500),
            opened => return opened,
        }
    }
}

/// Describes the number that a statement has returned.
fn counted(statement: &Statement, number: u64) -> Option<String> {
    Some(match statement {
        Statement::Retry | Statement::Accept => format!("{} applied.", count(number, "pending item")),
        Statement::SelfCheck => format!("Tables and views compared: {number}. The page Tables has the result."),
        Statement::Mend { .. } => format!("{} written.", count(number, "row")),
        Statement::Unpark { discard: false, .. } => format!("{} due now.", count(number, "event")),
        Statement::Restore(_) => format!("{} appended.", count(number, "event")),
        _ => return None,
    })
}

fn at_database(statement: &Statement, connection: &Connection) -> Result<StatementResult> {
    let reads_all = matches!(statement, Statement::SelfCheck | Statement::Mend { .. } | Statement::Forget { .. });
    let limit = if reads_all { "5min" } else { "30s" };
    connection.limits.set(Limits { is_read_only: false, statement_timeout: Some(limit), lock_timeout: Some("5s") });
    let value = connection.script(&statement.sql())?;
    let mut outcome = StatementResult { notes: connection.warnings(), ..StatementResult::default() };
    match (statement, value) {
        (Statement::Try(_), Some(synced)) if synced != "t" => {
            let error = Error::new(Kind::Differs, "not everything was exchanged");
            return Err(Error { hint: outcome.notes.pop(), ..error });
        }
        (Statement::Update { .. }, None) => {
            return Err(Error::new(Kind::Conflict, "the row has changed").hint("Nothing was written."));
        }
        (Statement::Invite(options, _), code) => {
            let prepared = options.address.as_deref().map(peer::prepare_here).transpose();
            outcome.notes.extend(prepared.err().map(|why| why.to_string()));
            outcome.code = code;
        }
        (Statement::Forget { .. }, Some(id)) => outcome.order = id.parse().ok(),
        (_, Some(number)) => outcome.notes.extend(number.parse().ok().and_then(|number| counted(statement, number))),
        _ => {}
    }
    Ok(outcome)
}

fn at_edge(statement: &Statement, edge: &Edge, directory: &Path, configuration: &Path) -> Result<StatementResult> {
    let (mut outcome, mut number) = (StatementResult::default(), None);
    match statement {
        Statement::Try(peer) => {
            nudge::leave(directory, configuration, peer)?;
            outcome.notes.push("The daemon tries it within two seconds.".to_owned());
        }
        Statement::Pause { peer, is_paused } => peer::pause(configuration, peer, *is_paused)?,
        Statement::Expect { site, within } => expect(directory, configuration, || edge.invitations(), site, *within)?,
        Statement::Retry | Statement::Accept => {
            number = Some(Task::RetryPending { accept: matches!(statement, Statement::Accept) }.run(edge)?);
        }
        Statement::Declare(stream) => drop(edge.create_stream(stream, false)?),
        Statement::Revert { stream, id } => drop(edge.revert(stream, &[*id])?),
        Statement::Append(new) => outcome.notes = edge.views_not_updated(&edge.append(vec![new.clone()], None)?)?,
        Statement::Update { .. } | Statement::Close { .. } | Statement::Unpark { .. } | Statement::RevertAll(_) => {
            return Err(Error::new(Kind::Invalid, "an edge node has no tracked tables, and parks no events"));
        }
        Statement::SelfCheck => number = Some(Task::SelfCheck.run::<Vec<Walked>>(edge)?.len() as u64),
        Statement::Mend { table, .. } => number = Some(Site::rebuild_view(edge, table, &Progress::default())?),
        Statement::Forget { key, streams, keep } => {
            let keep = keep.values().next().cloned().unwrap_or_default();
            let task = Task::Forget { stream: streams.concat(), key: Some(key.clone()), ids: Vec::new(), keep };
            let ordered: Ordered = task.run(edge)?;
            outcome.order = Some(ordered.id);
            outcome.notes = ordered.warnings;
        }
        Statement::Decide(id, decision) => edge.decide_forgetting(*id, *decision)?,
        Statement::Restore(id) => {
            let (count, warnings) = edge.restore_with_warnings(*id)?;
            (number, outcome.notes) = (Some(count), warnings);
        }
        Statement::Invite(options, replaced) => {
            outcome.code = Some(invite(edge, configuration, options)?);
            if let Some(site) = replaced {
                outcome.notes = Task::RevokeSite { name: site.clone(), undo: false }.run(edge)?;
            }
            let remarks = crate::peers::invite::remarks(edge, options)?.into_iter();
            outcome.notes.extend(remarks.map(|(Remark::Notice(text) | Remark::Warning(text, _))| text));
        }
        Statement::Revoke { site, undo } => {
            outcome.notes = Task::RevokeSite { name: site.clone(), undo: *undo }.run(edge)?
        }
        Statement::Scope { name, scope, withdraw } => {
            outcome.notes = crate::peers::scopes::grant(edge, configuration, name, scope, *withdraw)?;
        }
        Statement::Retire(site) => outcome.notes = Task::RetireSite { name: site.clone() }.run(edge)?,
    }
    outcome.notes.extend(number.and_then(|number| counted(statement, number)));
    Ok(outcome)
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc::{RecvTimeoutError, channel};

    use super::*;

    #[test]
    fn action_waits_for_another_writer() {
        let directory = tempfile::tempdir().unwrap();
        let other = Edge::create(directory.path(), "till", Options::default()).unwrap();
        let source = Source::Store { directory: directory.path().to_owned(), options: Options::default() };
        let (tell, told) = channel();
        std::thread::spawn(move || tell.send(run(&Statement::Declare("bills".to_owned()), &source).map(drop)));
        assert_eq!(told.recv_timeout(Duration::from_millis(200)), Err(RecvTimeoutError::Timeout));
        other.close().unwrap();
        assert_eq!(told.recv(), Ok(Ok(())));
        let edge = Edge::open(directory.path(), Options::default()).unwrap();
        assert!(edge.shown().definitions.streams.contains_key("bills"));
    }
}
