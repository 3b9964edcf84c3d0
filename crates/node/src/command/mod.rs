//! The command line, with one file per command or family of commands.
//!
//! Invariants: with `--json`, each result is a JSON document on one line of standard output. Errors go to standard
//! error with a hint, and the exit code is that of their kind ([`crate::error::KINDS`]).

mod append;
pub mod ask;
mod bundle;
mod close;
mod compact;
mod compare;
mod completions;
mod consume;
mod context;
mod event;
mod expect;
mod forget;
pub mod gateway;
mod grant;
mod health;
mod help;
mod init;
mod invite;
mod join;
mod kept;
mod keys;
mod manual;
mod metrics;
mod output;
mod parked;
mod peer;
mod peers;
mod pending;
mod progress;
mod read;
mod read_copy;
mod restamp;
mod retention;
mod revert;
mod rows;
pub mod run;
mod schema;
mod self_check;
mod status;
mod stream;
mod table;
mod text;
mod time;
mod view;
mod web;
mod words;

use std::ffi::OsString;
use std::io::Write;
use std::path::PathBuf;
use std::process::ExitCode;

use clap::{CommandFactory, Parser, Subcommand, ValueEnum};

pub use crate::command::context::Context;
use crate::command::context::{parse_clock, warn, warn_if_ahead};
use crate::command::output::Output;
use crate::error::{Error, Kind, Result};
use crate::store::corruption::catch_corruption;
use crate::store::{Durability, Options};

/// Always locally writable event sourcing, in one file or in a PostgreSQL database.
#[derive(Debug, Parser)]
#[command(name = "gundb", version, about, propagate_version = true)]
struct Arguments {
    /// Store to use: a directory, or a PostgreSQL site such as postgres://user@host/database
    #[arg(long, global = true, env = "GUNDB_STORE", default_value = "gundb", value_name = "STORE")]
    store: PathBuf,
    /// Print JSON, one document per line
    #[arg(long, global = true)]
    json: bool,
    /// Acknowledge appends once they are on disk (full) or at once (lazy); after lazy appends, a power cut may lose the
    /// last half second
    #[arg(long, global = true, value_enum, default_value_t = DurabilityArgument::Full, env = "GUNDB_DURABILITY")]
    durability: DurabilityArgument,
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Clone, Copy, ValueEnum)]
enum DurabilityArgument {
    Full,
    Lazy,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Create a store
    Init(init::Init),
    /// Declare and list streams, and set how long they keep events
    #[command(subcommand)]
    Stream(stream::Stream),
    /// Define and show event types
    #[command(subcommand)]
    Event(event::Event),
    /// Append one event, or many from JSON lines or CSV
    Append(Box<append::Append>),
    /// Read a stream's events
    Read(read::Read),
    /// Show a stream's last events, and follow new ones
    Tail(read::Tail),
    /// Read a stream as a named consumer that remembers its position
    Consume(consume::Consume),
    /// Revert events, so that views no longer count them
    Revert(revert::Revert),
    /// Remove the content of a key's events, at all sites
    Forget(forget::Forget),
    /// Show which sites have destroyed forgotten content; stop, approve or undo that
    Forgotten(forget::Forgotten),
    /// Tell other sites now what this one holds and has destroyed
    Acknowledge(forget::Acknowledge),
    /// Tell all sites to wait no longer for a site that is gone
    Retire(forget::Retire),
    /// Create, show, check and drop views, also as they were in the past
    #[command(subcommand)]
    View(view::View),
    /// Share the tables of an application by a profile, or get advice on their options
    #[command(subcommand)]
    Table(table::Table),
    /// Send the schema of a database, and its migrations, to other sites
    #[command(subcommand)]
    Schema(schema::Schema),
    /// Export, import, inspect and verify bundles
    #[command(subcommand)]
    Bundle(bundle::Bundle),
    /// Show how much the store holds
    Status(status::Status),
    /// Check what is wrong, and say what to do about it
    Health(health::Health),
    /// Print the vector clock of the events that the store holds
    Clock(status::Clock),
    /// Print a hash of the events, which is equal at sites with the same events
    Digest(status::Digest),
    /// Compare two stores, or a store with a clock
    Compare(compare::Compare),
    /// Verify the hashes of all events, to find damage
    Verify(status::Verify),
    /// Compare the rows of all views with their events, and with other sites
    SelfCheck(self_check::SelfCheck),
    /// Shrink the store's file
    Compact(compact::Compact),
    /// List what has arrived but waits, and retry, accept or dismiss it
    Pending(pending::Pending),
    /// List the events that consumers have put off, and retry or discard them
    Parked(parked::Parked),
    /// Append this site's events from the future again, after its clock was corrected
    Restamp(restamp::Restamp),
    /// Run the daemon, which exchanges events with peers
    Run(peers::Run),
    /// Exchange events with peers once
    Sync(peers::Sync),
    /// Add, list, move, pause, resume and drop peers
    #[command(subcommand)]
    Peer(peer::Peer),
    /// Let a program, a peer or a person in by a token; list and drop such grants
    Grant(grant::Grant),
    /// Print the code with which one device joins this site
    Invite(invite::Invite),
    /// Join the site that made a code: create the store, add the peer, exchange events
    Join(join::Join),
    /// Shut a lost or stolen site out, at all sites
    Revoke(keys::Revoke),
    /// List revoked sites and who has not heard; list or bring back their reverted events
    Revoked(keys::Revoked),
    /// After a restore, take this site's lost events back from a peer, or give them up
    TakeBack(keys::TakeBack),
    /// Print this site's public key, or its recovery code
    Key(keys::Key),
    /// List the known sites with the fingerprints of their keys, or with their states
    Sites(keys::Sites),
    /// Show in a browser which site is stuck, and why
    Web(web::Web),
    /// Print completions for a shell
    Completions(completions::Completions),
    /// Write manual pages, one per command, into a directory
    Manual(manual::Manual),
}

/// Runs the command line of this process.
pub fn main() -> ExitCode {
    // Silence the panic message, because the store turns panics into errors that are reported. The daemon keeps it for
    // its other threads.
    if !std::env::args_os().any(|word| word == "run") {
        std::panic::set_hook(Box::new(|_| {}));
    }
    ExitCode::from(run_line(std::env::args_os()))
}

/// Runs a command line, which begins with the program's name. Returns its exit code.
pub fn run_line(line: impl IntoIterator<Item = impl Into<OsString> + Clone>) -> u8 {
    let line = words::join(line.into_iter().map(Into::into).collect(), &Arguments::command());
    let arguments = match Arguments::try_parse_from(&line).map_err(|error| help::with_groups(error, &line)) {
        Ok(arguments) => arguments,
        Err(told) => {
            const NO_NUMBER: &str = "invalid digit found in string";
            let text = told.to_string();
            // Help and version requests also arrive as errors.
            let _ = match text.contains(NO_NUMBER) {
                true => write!(std::io::stderr(), "{}", text.replace(NO_NUMBER, "expected a whole number")),
                false => told.print(),
            };
            return if told.use_stderr() { Kind::Usage as u8 } else { 0 };
        }
    };
    let durability = match arguments.durability {
        DurabilityArgument::Full => Durability::Full,
        DurabilityArgument::Lazy => Durability::Lazy,
    };
    let options = Options { durability, ..Options::default() };
    let mut context = Context { store: arguments.store, options, out: Output::new(arguments.json) };
    let outcome = catch_corruption(|| run(&mut context, arguments.command).and_then(|()| context.out.flush()));
    match outcome {
        Ok(()) => 0,
        // The reader of a pipe has closed it.
        Err(error) if output::is_closed(&error) => 0,
        Err(error) => {
            complain(&error, arguments.json);
            error.kind as u8
        }
    }
}

fn run(context: &mut Context, command: Command) -> Result<()> {
    match command {
        Command::Init(command) => command.run(context),
        Command::Stream(command) => command.run(context),
        Command::Event(command) => command.run(context),
        Command::Append(command) => command.run(context),
        Command::Read(command) => command.run(context),
        Command::Tail(command) => command.run(context),
        Command::Consume(command) => command.run(context),
        Command::Revert(command) => command.run(context),
        Command::Forget(command) => command.run(context),
        Command::Forgotten(command) => command.run(context),
        Command::Acknowledge(command) => command.run(context),
        Command::Retire(command) => command.run(context),
        Command::View(command) => command.run(context),
        Command::Table(command) => command.run(context),
        Command::Bundle(command) => command.run(context),
        Command::Status(command) => command.run(context),
        Command::Health(command) => command.run(context),
        Command::Clock(command) => command.run(context),
        Command::Digest(command) => command.run(context),
        Command::Compare(command) => command.run(context),
        Command::Verify(command) => command.run(context),
        Command::Schema(command) => command.run(context),
        Command::SelfCheck(command) => command.run(context),
        Command::Compact(command) => command.run(context),
        Command::Pending(command) => command.run(context),
        Command::Parked(command) => command.run(context),
        Command::Restamp(command) => command.run(context),
        Command::Run(command) => command.run(context),
        Command::Sync(command) => command.run(context),
        Command::Peer(command) => command.run(context),
        Command::Grant(command) => command.run(context),
        Command::Invite(command) => command.run(context),
        Command::Join(command) => command.run(context),
        Command::Revoke(command) => command.run(context),
        Command::Revoked(command) => command.run(context),
        Command::TakeBack(command) => command.run(context),
        Command::Key(command) => command.run(context),
        Command::Sites(command) => command.run(context),
        Command::Web(command) => command.run(context),
        Command::Completions(command) => command.run(context),
        Command::Manual(command) => command.run(context),
    }
}

fn complain(error: &Error, json: bool) {
    let text = if json {
        let mut document = serde_json::json!({
            "error": error.message, "hint": error.hint, "kind": format!("{:?}", error.kind).to_lowercase(), "code": error.kind as u8,
            "sqlstate": error.sqlstate,
        });
        if let Some(context) = error.context.as_deref() {
            document["context"] = context.into();
        }
        document.to_string()
    } else {
        let state = error.sqlstate.as_ref().map(|state| format!(" (SQLSTATE {state})")).unwrap_or_default();
        let hint = error.hint.as_ref().map(|hint| format!("\nhint: {hint}")).unwrap_or_default();
        let context = error.context.as_ref().map(|context| format!("\ncontext: {context}")).unwrap_or_default();
        format!("gundb: {}{state}{context}{hint}", error.message)
    };
    // Ignore errors: there is no other place to report them.
    let _ = writeln!(std::io::stderr(), "{text}");
}
