//! `gundb bundle`

use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use gundb_core::bundle::{From, decode_bundle, inspect, sealed_file};
use gundb_core::{Clock, quantity};
use serde_json::json;

use crate::command::progress::Counted;
use crate::command::{Context, parse_clock, warn};
use crate::durable::{create_directories, sync_directory};
use crate::error::{Error, Kind, Result};
use crate::site::{Site, Task};
use crate::store::Edge;
use crate::store::transaction::now_ms;

#[derive(Debug, clap::Subcommand)]
pub enum Bundle {
    /// Export events as bundles, one file per bundle
    Export {
        /// Directory for the bundles
        directory: PathBuf,
        /// Streams to export: patterns, separated by commas [default: all]; definitions are always exported
        #[arg(long, value_delimiter = ',', value_name = "PATTERNS")]
        streams: Option<Vec<String>>,
        /// Clock of the events that the receiver already has
        #[arg(long, value_parser = parse_clock, value_name = "CLOCK")]
        since: Option<Clock>,
        /// Seal the bundles for this site: its name, or its key as gundb key prints it there
        #[arg(long, value_name = "SITE")]
        to: Option<String>,
    },
    /// Import bundles, with events of any site
    Import {
        /// Files with bundles
        #[arg(required = true)]
        files: Vec<PathBuf>,
        /// Take only bundles that this site has sealed: its name, or its key
        #[arg(long, value_name = "SITE")]
        from: Option<String>,
    },
    /// Print the file in a sealed bundle that the program age can open, without a store
    Unwrap {
        /// File with the sealed bundle
        file: PathBuf,
    },
    /// Show the content of bundles and other messages, without a store
    Inspect {
        /// Files with bundles
        #[arg(required = true)]
        files: Vec<PathBuf>,
    },
    /// Verify that bundles are complete and undamaged, without a store
    Verify {
        /// Files with bundles
        #[arg(required = true)]
        files: Vec<PathBuf>,
    },
}

impl Bundle {
    pub fn run(self, context: &mut Context) -> Result<()> {
        match self {
            Bundle::Export { directory, streams, since, to: Some(receiver) } => {
                export_sealed(context, &directory, &receiver, streams, &since.unwrap_or_default())
            }
            Bundle::Export { directory, streams, since, to: None } => {
                export(context, &directory, streams, &since.unwrap_or_default())
            }
            Bundle::Import { files, from: None } => {
                let site = context.site()?;
                import(context, site.as_ref(), &files, None).and(site.close())
            }
            Bundle::Import { files, from: Some(sender) } => {
                let site = context.site_unchecked()?;
                import(context, site.as_ref(), &files, Some(&sender))
            }
            Bundle::Unwrap { file } => {
                context.out.bytes(sealed_file(&bytes_of(&file)?, &Edge::limits()).map_err(|why| damaged(&file, &why))?)
            }
            Bundle::Inspect { files } => {
                for file in files {
                    let told = inspect(&bytes_of(&file)?, &Edge::limits()).map_err(|why| damaged(&file, &why))?;
                    let text = if context.out.is_json() { told.to_string() } else { format!("{told:#}") };
                    context.out.line(text)?;
                }
                Ok(())
            }
            Bundle::Verify { files } => files.iter().try_for_each(|file| verify(context, file)),
        }
    }
}

fn damaged(file: &Path, why: &impl std::fmt::Display) -> Error {
    Error::new(Kind::Damaged, format!("{}: {why}", file.display()))
        .hint("Ask for the bundle to be sent again: its sender still has the events.")
}

fn bytes_of(file: &Path) -> Result<Vec<u8>> {
    let at_file = |why: std::io::Error| Error { message: format!("{}: {why}", file.display()), ..why.into() };
    if file == Path::new("-") {
        let mut bytes = Vec::new();
        std::io::Read::read_to_end(&mut std::io::stdin(), &mut bytes)?;
        return Ok(bytes);
    }
    std::fs::read(file).map_err(at_file)
}

fn prepare(context: &Context, directory: &Path) -> Result<()> {
    if !directory.exists() {
        create_directories(directory)?;
        let message = format!("created the directory {} {}", directory.display(), disk_of(directory)?);
        warn(
            context,
            &message,
            "The bundles are written there. If they are meant for a USB stick, mount it, and export again to its directory.",
        );
    }
    Ok(())
}

fn export_sealed(
    context: &mut Context,
    directory: &Path,
    receiver: &str,
    streams: Option<Vec<String>>,
    since: &Clock,
) -> Result<()> {
    let site = context.site_unchecked()?;
    let mut rows = Vec::new();
    prepare(context, directory)?;
    let began = now_ms();
    site.export_sealed(receiver, streams.as_deref(), since, &mut |bytes| {
        let name = format!("sealed-{began}-{:06}.gundb", rows.len());
        rows.push(vec![json!(name), json!(bytes.len())]);
        write_whole(&directory.join(&name), &bytes)
    })?;
    sync_directory(directory)?;
    context.out.table(&["file", "bytes"], &rows)
}

fn export(context: &mut Context, directory: &Path, streams: Option<Vec<String>>, since: &Clock) -> Result<()> {
    let site = context.site()?;
    prepare(context, directory)?;
    let rows = context.watched("exporting", Counted::Steps, |_, progress| {
        let mut rows = Vec::new();
        site.export(streams.as_deref(), since, progress, &mut |(bundle, bytes)| {
            let part = bundle.part.map_or_else(String::new, |part| format!("-{}", part.index));
            let name = format!("{}-{:012}{part}.gundb", bundle.run, bundle.number);
            write_whole(&directory.join(&name), &bytes)?;
            let events: usize = bundle.transactions.iter().map(|transaction| transaction.events.len()).sum();
            progress.advance(events as u64);
            rows.push(vec![json!(name), json!(events), json!(bytes.len())]);
            Ok(())
        })?;
        sync_directory(directory)?;
        Ok::<_, Error>(rows)
    })?;
    site.close()?;
    context.out.table(&["file", "events", "bytes"], &rows)
}

/// Names the disk of a directory by its mount point.
fn disk_of(directory: &Path) -> Result<String> {
    let directory = directory.canonicalize()?;
    let device = directory.metadata()?.dev();
    let is_on_disk = |above: &&Path| above.metadata().is_ok_and(|above| above.dev() == device);
    let mounted = directory.ancestors().take_while(is_on_disk).last().unwrap_or(&directory);
    Ok(match mounted.parent() {
        None => "on the system's disk".to_owned(),
        Some(_) => format!("on the disk mounted at {}", mounted.display()),
    })
}

/// Writes a file atomically. It is durable once its directory is synced.
fn write_whole(file: &Path, bytes: &[u8]) -> Result<()> {
    let beginning = file.with_extension("partial");
    let mut partial = std::fs::File::create(&beginning)?;
    std::io::Write::write_all(&mut partial, bytes)?;
    partial.sync_all()?;
    std::fs::rename(&beginning, file)?;
    Ok(())
}

fn import(context: &mut Context, site: &dyn Site, files: &[PathBuf], sender: Option<&str>) -> Result<()> {
    let (rows, refused) = context.watched("importing", Counted::Bytes, |_, progress| {
        let sizes = files.iter().filter_map(|file| std::fs::metadata(file).ok());
        progress.expect(sizes.map(|file| file.len()).sum());
        let (mut rows, mut refused) = (Vec::new(), Vec::new());
        for file in files {
            let bundle = bytes_of(file)?;
            let bytes = bundle.len() as u64;
            let task = Task::Import { sender: sender.map(str::to_owned), bundle };
            let (new, known, pending, reasons): (u64, u64, u64, Vec<String>) = task
                .run(site)
                .map_err(|error| Error { message: format!("{}: {}", file.display(), error.message), ..error })?;
            progress.advance(bytes);
            rows.push(vec![
                json!(file.display().to_string()),
                json!(new),
                json!(known),
                json!(pending),
                json!(reasons.len()),
            ]);
            refused.extend(reasons);
        }
        Ok::<_, Error>((rows, refused))
    })?;
    context.out.table(&["file", "new", "known", "pending", "refused"], &rows)?;
    match refused.first() {
        None => Ok(()),
        Some(first) => {
            context.out.flush()?;
            Err(Error::new(
                Kind::Differs,
                format!("{} refused; the first: {first}", quantity(refused.len() as u64, "transaction")),
            )
            .hint("The other transactions were imported, except those that depend on refused ones."))
        }
    }
}

/// Checks that a bundle can be decoded, and that each event's chain follows from its predecessor in the lane.
fn verify(context: &mut Context, file: &Path) -> Result<()> {
    let bytes = bytes_of(file)?;
    if sealed_file(&bytes, &Edge::limits()).is_ok() {
        let document = json!({ "file": file.display().to_string(), "sealed": true });
        return context.out.tell(document, format!("{}: undamaged, and sealed", file.display()));
    }
    let bundle = decode_bundle(&bytes, &Edge::limits()).map_err(|why| damaged(file, &why))?;
    let mut lanes = std::collections::BTreeMap::new();
    let mut events = 0u64;
    let mut in_lanes: Vec<_> = bundle.transactions.iter().flat_map(|transaction| &transaction.events).collect();
    in_lanes.sort_by_key(|event| event.dot);
    for event in in_lanes {
        let dot = event.dot;
        let genesis = || gundb_core::Chain::genesis(dot.site, dot.stream, dot.lane);
        let before = lanes.insert((dot.site, dot.stream, dot.lane), (dot.seq, event.chain));
        let before = before.or_else(|| (dot.seq == 1).then(|| (0, genesis())));
        if let Some((seq, chain)) = before.filter(|(seq, _)| seq + 1 == dot.seq) {
            debug_assert!(seq < dot.seq);
            gundb_core::verify_chain(&chain, event).map_err(|why| damaged(file, &why))?;
        }
        events += 1;
    }
    let carried = matches!(bundle.from, From::Clock(_));
    let line = format!(
        "{}: undamaged, with {} in {}",
        file.display(),
        quantity(events, "event"),
        quantity(lanes.len() as u64, "lane")
    );
    context.out.tell(
        json!({ "file": file.display().to_string(), "events": events, "lanes": lanes.len(), "carried": carried }),
        line,
    )
}
