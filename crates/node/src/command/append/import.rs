//! Appends the events of a file: one thread reads and checks them, another appends them in batches.
//!
//! Invariants: a batch is appended whole or not at all; at most three batches are in memory; a regular file is read to
//! its end before its first event is appended, so that a mistake in it leaves nothing behind.

use std::sync::mpsc::{Receiver, SyncSender, sync_channel};

use gundb_core::{Clock, Hlc, quantity};
use uuid::Uuid;

use crate::command::append::dry_run::DryRun;
use crate::command::append::{layout, utc_times};
use crate::command::{Context, warn, warn_if_ahead};
use crate::error::{Error, Kind, Reason, Result};
use crate::site::{NO_PEER_TAKES, Site};
use crate::store::{Appended, New};

/// Maximum bytes of a batch's documents. A single larger event makes a batch of its own.
const BATCH_BYTES_MAX: usize = 8 << 20;

/// Maximum warnings of the site that are printed, since the events of a file often have the same fault.
const WARNINGS_MAX: usize = 5;

/// Reads events with their line numbers.
pub trait Source {
    /// Returns the next event. An error names its line.
    fn next(&mut self) -> Result<Option<(u64, New)>>;
    /// Returns findings about the file that the user may not expect.
    fn notes(&mut self) -> Vec<String> {
        Vec::new()
    }
    /// Returns ids under which an earlier import may have stored the events of some lines.
    fn respelt_ids(&mut self) -> Vec<(u64, Uuid)> {
        Vec::new()
    }
    /// Returns warnings about the events read so far, each with a hint.
    fn warnings(&mut self) -> Vec<(String, String)> {
        Vec::new()
    }
}

/// Message of the reading thread.
enum Message {
    Note(String),
    Warning(String, String),
    Respelt(Vec<(u64, Uuid)>),
    Batch(Vec<(u64, New)>),
    End,
}

/// Options of an import.
#[derive(Debug, Clone)]
pub struct Import {
    pub stream: String,
    pub is_dry_run: bool,
    /// Maximum events of a batch.
    pub batch_events: usize,
    pub depends_on: Option<Clock>,
    /// Events on lines before this one are read but not appended.
    pub from_line: u64,
    /// True if the events come from a table with a column of the type time.
    pub has_times: bool,
    /// Advice on how to give the events ids, for hints.
    pub ids_by: &'static str,
}

impl Import {
    /// Appends the events of a source, which `open` opens. If `is_file` is true, the source can be opened again, and is
    /// checked to its end before anything is appended.
    pub fn run(
        self,
        context: &mut Context,
        site: &dyn Site,
        is_file: bool,
        open: impl Fn(bool) -> Result<Box<dyn Source>> + Send + 'static,
    ) -> Result<()> {
        // One batch is read while another is appended.
        let (sender, messages) = sync_channel(1);
        let import = self.clone();
        // Do not join the thread. If appending fails, it may still be waiting for standard input.
        std::thread::spawn(move || {
            let read = import.read(&sender, is_file, open);
            // Ignore errors: the receiver is gone if appending has failed.
            let _ = sender.send(read.map(|()| Message::End));
        });
        Appending::new(site, self).all(context, &messages)
    }

    fn read(
        &self,
        sender: &SyncSender<Result<Message>>,
        is_file: bool,
        open: impl Fn(bool) -> Result<Box<dyn Source>>,
    ) -> Result<()> {
        let say = |message| sender.send(Ok(message)).map_err(|_| Error::new(Kind::Storage, "appending has ended"));
        let tell = |source: &mut dyn Source| {
            source.notes().into_iter().try_for_each(|note| say(Message::Note(note)))?;
            say(Message::Respelt(source.respelt_ids()))?;
            source.warnings().into_iter().try_for_each(|(warning, hint)| say(Message::Warning(warning, hint)))
        };
        if is_file {
            let mut source = open(false)?;
            let checked = std::iter::from_fn(|| source.next().transpose()).try_for_each(|event| event.map(drop));
            tell(source.as_mut())?;
            checked?;
        }
        let mut source = open(true)?;
        let (mut batch, mut bytes) = (Vec::new(), 0);
        let read = loop {
            match source.next() {
                Ok(Some((line, _))) if line < self.from_line => {}
                Ok(Some((line, event))) => {
                    bytes += event.data.len() + event.meta.as_ref().map_or(0, String::len);
                    batch.push((line, event));
                    if batch.len() >= self.batch_events || bytes >= BATCH_BYTES_MAX {
                        bytes = 0;
                        say(Message::Batch(std::mem::take(&mut batch)))?;
                    }
                }
                Ok(None) => break Ok(()),
                Err(error) => break Err(error),
            }
        };
        if !is_file {
            tell(source.as_mut())?;
        }
        read?;
        if batch.is_empty() { Ok(()) } else { say(Message::Batch(batch)) }
    }
}

/// Batches that are being appended.
struct Appending<'a> {
    site: &'a dyn Site,
    import: Import,
    appended: u64,
    duplicates: u64,
    /// The duplicates whose events are reverted.
    reverted: u64,
    /// The last line whose event is in the site.
    last_line: u64,
    /// True if all events appended so far had ids.
    have_ids: bool,
    /// True if the last batch had only new events, so that the faster `insert` is tried for the next.
    are_new: bool,
    /// Greatest stamp of all events.
    last: Hlc,
    /// Stamp of the first event that this import appended.
    first: Option<Hlc>,
    /// Number of rows with the id of an earlier row of the file, and the line of the first.
    repeated: (u64, u64),
    /// Warnings that were printed.
    warnings: Vec<String>,
    has_more_warnings: bool,
}

impl<'a> Appending<'a> {
    fn new(site: &'a dyn Site, import: Import) -> Appending<'a> {
        Appending {
            site,
            import,
            appended: 0,
            duplicates: 0,
            reverted: 0,
            last_line: 0,
            have_ids: true,
            are_new: false,
            last: Hlc::MIN,
            first: None,
            repeated: (0, 0),
            warnings: Vec::new(),
            has_more_warnings: false,
        }
    }

    fn all(mut self, context: &mut Context, messages: &Receiver<Result<Message>>) -> Result<()> {
        let mut has_advised = false;
        let mut dry_run = self.import.is_dry_run.then(|| DryRun::new(self.site, &self.import.stream)).transpose()?;
        loop {
            let message =
                messages.recv().map_err(|_| Error::new(Kind::Storage, "the file could not be read to its end"))?;
            match message.map_err(|why| self.with_progress(why))? {
                Message::Note(note) => context.note(&note),
                Message::Warning(warning, hint) => {
                    has_advised = true;
                    warn(context, &warning, &hint);
                }
                Message::Respelt(ids) => self.warn_of_respelt(context, &ids)?,
                Message::Batch(batch) => match &mut dry_run {
                    Some(dry_run) => self.rehearse(dry_run, batch)?,
                    None => self.append(context, batch)?,
                },
                Message::End => break,
            }
        }
        if self.reverted > 0 {
            let (stream, events) = (&self.import.stream, quantity(self.reverted, "event"));
            let hint = format!(
                "To bring them back, revert their reverts: gundb read {stream} --type gundb.Reverted lists those, and gundb revert {stream} takes their ids."
            );
            warn(context, &format!("views leave out {events} of the file, already stored but reverted"), &hint);
        }
        if let Some(dry_run) = dry_run {
            dry_run.warnings()?.iter().for_each(|warning| context.warn(warning));
            let line =
                format!("{} would be appended, {} already stored", quantity(self.appended, "event"), self.duplicates);
            return context.out.tell(serde_json::json!({ "new": self.appended, "duplicate": self.duplicates }), line);
        }
        if has_advised && self.appended > 0 && !self.have_ids {
            let hint = format!(
                "Use the advice above for the next file. To make an import repeatable, give the events ids from the start: {}.",
                self.import.ids_by
            );
            warn(context, "all rows were appended; appending this file again would count them twice", &hint);
        }
        if self.has_more_warnings {
            let hint = "gundb health names the views that ignore events, and gundb pending the events that they cannot use. Next time, try a file with --dry-run first.";
            warn(context, "there are more like these", hint);
        }
        if let (rows @ 1.., line) = self.repeated {
            let message = format!(
                "{} skipped, because an earlier row of the file has the same id; the first is in line {line}",
                quantity(rows, "row")
            );
            let hint = format!("If they are different rows, give them different ids: {}.", self.import.ids_by);
            warn(context, &message, &hint);
        }
        warn_if_ahead(context, self.last);
        if context.out.is_json() {
            return Ok(());
        }
        context.out.line(format!("{} appended, {} already stored", quantity(self.appended, "event"), self.duplicates))
    }

    /// Warns if the site has rows of the file under the ids of another spelling.
    fn warn_of_respelt(&self, context: &Context, ids: &[(u64, Uuid)]) -> Result<()> {
        let wanted = Vec::from_iter(ids.iter().map(|(_, id)| *id));
        let stored = if ids.is_empty() {
            Default::default()
        } else {
            if_readable(self.site.reader().stored_data(&self.import.stream, &wanted))?
        };
        if let Some((line, _)) = ids.iter().find(|(_, id)| stored.contains_key(id)) {
            let message = format!(
                "rows count twice: line {line} is stored already, but under another id, since a number is written in another way, as 1 and 1.0"
            );
            warn(context, &message, "Save the file with the numbers as they were. Revert the events that count twice.");
        }
        Ok(())
    }

    fn count_reverted(&mut self, duplicates: &[Uuid]) -> Result<()> {
        let reader = self.site.reader();
        let stream = &self.import.stream;
        let mut ids = duplicates.to_vec();
        // A restore reverts a forgotten event, whose copy then counts in its place.
        while !ids.is_empty() {
            let reverted = if_readable(reader.reverted(stream, &ids))?;
            let copies = Vec::from_iter(reverted.iter().map(gundb_core::forget::restored_id));
            ids = if_readable(reader.stored_data(stream, &copies))?.into_keys().collect();
            self.reverted += (reverted.len() - ids.len()) as u64;
        }
        Ok(())
    }

    fn rehearse(&mut self, dry_run: &mut DryRun, batch: Vec<(u64, New)>) -> Result<()> {
        let (lines, mut events): (Vec<u64>, Vec<New>) = batch.into_iter().unzip();
        if self.import.has_times {
            utc_times::adopt_stored(self.site.reader(), &mut events)?;
        }
        let duplicates = dry_run.check(self.site.reader(), &events).map_err(|why| self.refused(why, &lines))?;
        self.duplicates += duplicates.len() as u64;
        self.appended += (events.len() - duplicates.len()) as u64;
        self.count_reverted(&duplicates)
    }

    fn append(&mut self, context: &mut Context, batch: Vec<(u64, New)>) -> Result<()> {
        let (lines, mut events): (Vec<u64>, Vec<New>) = batch.into_iter().unzip();
        let have_ids = self.have_ids && events.iter().all(|event| event.id.is_some());
        let count = events.len() as u64;
        if self.are_new && !context.out.is_json() && self.site.insert(&events)? {
            self.appended += count;
            self.warn(context, &[])?;
        } else {
            if self.import.has_times {
                utc_times::adopt_stored(self.site.reader(), &mut events)?;
            }
            let appended = self.site.append(events, self.import.depends_on.clone());
            let appended = appended.map_err(|why| self.refused(why, &lines))?;
            self.warn(context, &appended)?;
            let duplicates = appended.iter().filter(|one| one.duplicate).count() as u64;
            self.count_reverted(&Vec::from_iter(appended.iter().filter(|one| one.duplicate).map(|one| one.id)))?;
            self.duplicates += duplicates;
            self.appended += count - duplicates;
            self.are_new = duplicates == 0;
            let stamps = appended.iter().filter(|one| !one.duplicate).map(|one| one.hlc);
            self.first = self.first.or_else(|| stamps.min());
            let is_repeated = |one: &Appended| one.duplicate && self.first.is_some_and(|first| one.hlc >= first);
            for (_, line) in appended.iter().zip(&lines).filter(|(one, _)| is_repeated(one)) {
                self.repeated = (self.repeated.0 + 1, if self.repeated.0 == 0 { *line } else { self.repeated.1 });
            }
            self.last = appended.iter().map(|one| one.hlc).max().unwrap_or(Hlc::MIN).max(self.last);
            if context.out.is_json() {
                appended.iter().try_for_each(|one| context.out.line(layout(one)))?;
            }
        }
        (self.last_line, self.have_ids) = (lines.last().copied().unwrap_or_default(), have_ids);
        // Report each batch at once, since its events are now on disk.
        context.out.flush()
    }

    /// Prints the site's warnings about a batch, the same one only once.
    fn warn(&mut self, context: &Context, appended: &[Appended]) -> Result<()> {
        for warning in self.site.reader().warnings(appended)? {
            if self.warnings.len() == WARNINGS_MAX || self.warnings.contains(&warning) {
                self.has_more_warnings |= !warning.starts_with(NO_PEER_TAKES);
            } else {
                context.warn(&warning);
                self.warnings.push(warning);
            }
        }
        Ok(())
    }

    /// The error of a batch that the site refused.
    fn refused(&self, error: Error, lines: &[u64]) -> Error {
        let place = match (error.event.and_then(|at| lines.get(at)), lines) {
            (Some(line), _) | (None, [line]) => format!("line {line}: "),
            (None, [first, .., last]) => format!("lines {first} to {last}: "),
            (None, []) => String::new(),
        };
        let is_id_taken = error.reason == Some(Reason::IdTaken) || error.sqlstate.as_deref() == Some("GD006");
        let hint = match is_id_taken {
            true => Some(format!(
                "Events cannot be changed. If the row was corrected, restore it in the file, and append the correction as a new event. If it is another row, it needs another id: {}.",
                self.import.ids_by
            )),
            false => error.hint.clone(),
        };
        self.with_progress(Error { message: format!("{place}{}", error.message), hint, ..error })
    }

    /// Adds to an error which events were appended, and how to continue.
    fn with_progress(&self, error: Error) -> Error {
        let progress = match self.last_line {
            0 if !matches!(error.kind, Kind::Invalid | Kind::Conflict) => return error,
            0 => "Nothing was appended.".to_owned(),
            last if self.have_ids => format!(
                "The events up to line {last} were appended. Correct the file, and run the same command again: events \
                 that exist already are not appended twice."
            ),
            last => format!(
                "The events up to line {last} were appended. Correct the file, and continue with --from-line {}. Next time, give the events ids, and the whole file can be appended again: {}.",
                last + 1,
                self.import.ids_by
            ),
        };
        let hint = match &error.hint {
            None => progress,
            Some(hint) if hint.ends_with(['.', '?']) => format!("{hint} {progress}"),
            // The hint is a command.
            Some(hint) => format!("{progress} {hint}"),
        };
        error.hint(hint)
    }
}

/// Returns nothing in place of an error that only says that the role, which may append, may not read.
fn if_readable<T: Default>(read: Result<T>) -> Result<T> {
    read.or_else(|error| if error.concerns_a_part() { Ok(T::default()) } else { Err(error) })
}
