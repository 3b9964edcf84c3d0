//! Bundles transported by other means. They may be lost, duplicated or delayed, and any site may import them.
//!
//! [`gundb_replication::courier::bundles`] decides what a bundle depends on and when it may be imported.

use crate::catalog;
use crate::error::{Error, Result, state};
use crate::pg::call::{Call, RowSet, ret};
use crate::pg::{advisory, boundary, datum, rewrite};
use crate::replication::session::{failure, malformed};
use crate::replication::store::{DatabaseStore, is_read_only, repeat_first_name};
use crate::replication::{buffer, incoming, keyring, peer};
use crate::sql_function;
use crate::state::transaction;
use crate::tracking::table;
use gundb_core::bundle::{Frame, From, WireError, decode_bundle, encode_bundle};
use gundb_core::stream_name::SYSTEM_STREAM;
use gundb_core::sync::filter::Filter;
use gundb_core::sync::message::Accept;
use gundb_core::{Dot, StreamId};
use gundb_replication::courier::envelope::open_imported;
use gundb_replication::{Counts, Export, Origin, SessionError, import_bundle, open_buffered};
use gundb_trust::{Expected, revocation};
use pgrx::pg_sys::Datum;
use std::collections::{BTreeMap, BTreeSet};

/// Compression level; high, because transport may be expensive.
const LEVEL: i32 = 6;

// ---------------------------------------------------------------------------------------------------------------
// Export
// ---------------------------------------------------------------------------------------------------------------

sql_function! {
    /// `export_bundle(streams, since)`
    fn gundb_export_bundle(call) {
        let rows = call.values();
        let tables = catalog::streams()?.into_iter().map(|stream| stream.table);
        rewrite::after_rewrites(tables, || put(&mut export(call, 0)?, &rows, u64::MAX, Ok))?;
        Ok(rows.done())
    }
}

/// Begins the export for the arguments `streams` and `since`, of which the first is at this place.
pub fn export(call: Call, first: usize) -> Result<Export> {
    let filter = call.text_array(first)?.map_or_else(|| Ok(Filter::all()), |patterns| exported(&patterns))?;
    repeat_first_name()?;
    if is_lone_copy()? {
        leave_original()?;
    }
    Export::begin(&DatabaseStore::default(), filter, &call.clock(first + 1)?.unwrap_or_default())
}

/// Returns a filter for the streams in these patterns. A plain name must be that of an existing stream.
fn exported(patterns: &[String]) -> Result<Filter> {
    let known = catalog::streams()?;
    for name in patterns.iter().filter(|pattern| !pattern.contains('*') && !pattern.starts_with('!')) {
        if !known.iter().any(|stream| stream.name == *name) {
            return Err(catalog::undefined_stream(name)?);
        }
    }
    Filter::parse(patterns).map_err(|why| {
        Error::new(state::INVALID_PARAMETER, "invalid stream patterns in \"streams\"").because(why).into()
    })
}

/// Bytes returned per call by exports that the caller continues until it has everything.
pub const BATCH_BYTES: u64 = 16 << 20;

/// Adds the next bundles of an export as rows, until they have `enough` bytes and no transaction is incomplete.
pub fn put(export: &mut Export, rows: &RowSet, enough: u64, seal: impl Fn(Vec<u8>) -> Result<Vec<u8>>) -> Result<()> {
    let (database, mut bytes) = (DatabaseStore::default(), 0);
    while let Some(bundle) = export.next(&database)? {
        let encoded = seal(encode_bundle(&bundle, LEVEL))?;
        let datum = datum::varlena(&encoded);
        rows.push(&[Some(datum)]);
        datum::free(datum);
        bytes += encoded.len() as u64;
        if bytes >= enough && !export.is_within_transaction() {
            break;
        }
    }
    Ok(())
}

// ---------------------------------------------------------------------------------------------------------------
// Import
// ---------------------------------------------------------------------------------------------------------------

sql_function! {
    /// `import_bundle(bundle)`
    fn gundb_import_bundle(call) { import_by_hand(call, call.required(call.bytes(0), "bundle")?, None) }
}

/// Imports a bundle for the site's owner, and returns the counts. It must be sealed if `sender` is given.
pub fn import_by_hand(call: Call, bytes: &[u8], sender: Option<Expected>) -> Result<Datum> {
    let (limits, is_sealed) = (incoming::limits(), Frame::read(bytes).is_ok_and(|frame| frame.kind.sealed().is_some()));
    let counts = if is_sealed || sender.is_some() {
        let opened = open_imported(&DatabaseStore::default(), bytes, sender, &limits);
        import(&opened.map_err(|why| failure("bundle", why))?, &by_hand())?
    } else {
        if catalog::Feature::Keys.is_installed() {
            keyring::read(|keys| revocation::check_bundle(keys, bytes, &limits))?;
        }
        import(bytes, &by_hand())?
    };
    transaction::with(|t| t.confirms_held = true);
    if is_lone_copy()? {
        peer::begin_peering()?;
    }
    if let Some(reason) = counts.refused.first() {
        let count = counts.refused.len();
        boundary::notice(format!(
            "some transactions of the bundle were refused ({count}, see gundb.pending); the first: {reason}"
        ))?;
    }
    call.row(&[counts.new, counts.known, counts.pending].map(|count| Some(ret::int8(count as i64))))
}

/// Returns true for a copy with a new identity that still draws its original's keys. A bundle is its first peer.
fn is_lone_copy() -> Result<bool> {
    let site = catalog::site_if_any()?;
    let is_copy = catalog::own_runs()?.iter().any(|(other, _)| Some(*other) != site);
    Ok(is_copy && !catalog::tracked_tables()?.is_empty() && !catalog::has_peered()?)
}

/// Lets a lone copy that exports ask for a number, since its original may have nothing to send before it has heard of
/// the copy. Without numbers that would stop its inserts until the answer, so it only warns then.
fn leave_original() -> Result<()> {
    let mut needs_number = false;
    let mut has_sequence = false;
    for (oid, _) in catalog::tracked_tables()? {
        needs_number |= table::find(oid)?.is_some_and(|tracked| tracked.options().needs_numbers());
        has_sequence = has_sequence || !catalog::sequences_of(oid)?.is_empty();
    }
    if needs_number && !is_read_only() {
        return peer::begin_peering();
    }
    if !needs_number && !has_sequence {
        return Ok(());
    }
    boundary::warning_with_hint(
        "this copy still draws the same keys and numbers as its original",
        "Import a bundle of the original here, or add it as a peer, before both insert into tracked tables.",
    )
}

/// Imports a bundle and all buffered ones that this makes possible. A bundle that arrives too early is buffered.
pub fn import(bytes: &[u8], origin: &Origin) -> Result<Counts> {
    catalog::ensure_system_table()?;
    // The worker may be trying buffered bundles.
    advisory::lock_imported()?;
    import_bundle(&DatabaseStore::default(), origin, bytes, &incoming::limits()).map_err(|why| match why {
        SessionError::Malformed(WireError::Malformed { field: "from", .. }) => {
            Error::new(state::INVALID_BINARY, "cannot import a bundle of a session")
                .detail("Such a bundle can only be read in the session between two sites for which it was made.")
                .hint("Use a bundle from gundb.export_bundle().")
                .into()
        }
        other => failure("bundle", other),
    })
}

fn by_hand() -> Origin {
    Origin { peer: String::new(), accept: Accept::Any }
}

/// Applies imported bundles that came too early and whose requirements are met by now.
pub fn open_kept() -> Result<()> {
    if !catalog::Feature::Peers.is_installed() || !buffer::has_buffered()? {
        return Ok(());
    }
    advisory::lock_imported()?;
    open_buffered(&DatabaseStore::default(), &incoming::limits(), &mut Counts::default()).map(drop)
}

// ---------------------------------------------------------------------------------------------------------------
// Inspection
// ---------------------------------------------------------------------------------------------------------------

sql_function! {
    /// `inspect_bundle(bundle)`
    fn gundb_inspect_bundle(call) {
        let bytes = call.required(call.bytes(0), "bundle")?;
        let bundle = decode_bundle(bytes, &incoming::limits()).map_err(|why| malformed("bundle", &why))?;
        let mut streams: BTreeMap<StreamId, (u64, BTreeMap<String, u64>)> = BTreeMap::new();
        for event in bundle.transactions.iter().flat_map(|transaction| &transaction.events) {
            let (events, types) = streams.entry(event.dot.stream).or_default();
            *events += 1;
            *types.entry(event.kind.clone()).or_default() += 1;
        }
        let streams = streams.into_iter().map(|(stream, (events, types))| {
            serde_json::json!({ "stream": stream.0.to_string(), "events": events, "types": types })
        });
        let content = bundle.transactions.iter().flat_map(|transaction| &transaction.events);
        let content = content.map(|event| event.dot).collect::<Vec<Dot>>();
        let sites = content.iter().map(|dot| dot.site.0.to_string()).collect::<BTreeSet<_>>();
        let from = match &bundle.from {
            From::Clock(clock) => serde_json::json!({ "clock": clock.to_string() }),
            From::Session { requires, .. } => serde_json::json!({ "session": true, "beside": requires.to_string() }),
        };
        let document = serde_json::json!({
            "site": bundle.site.0.to_string(),
            "run": bundle.run.to_string(),
            "number": bundle.number.to_string(),
            "bytes": bytes.len(),
            "from": from,
            "part": bundle.part.map(|part| serde_json::json!({ "index": part.index, "is_last": part.is_last })),
            "transactions": bundle.transactions.len(),
            "events": content.len(),
            "epochs": bundle.epochs.len(),
            "sites": sites,
            "streams": streams.collect::<Vec<_>>(),
            "system": bundle.transactions.iter().flat_map(|transaction| &transaction.events)
                .filter(|event| event.dot.stream == StreamId::of_name(SYSTEM_STREAM)).count(),
        });
        ret::jsonb(&document.to_string())
    }
}
