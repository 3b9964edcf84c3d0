//! Scans of a stream's table, as of now: the head of a lane, all heads, one event, the events of a lane or a key.
//!
//! A head must be what is committed *now* plus what this transaction did, whatever its snapshot: under REPEATABLE
//! READ the snapshot is older than the lane's lock, and a head read through it would be issued twice. So these
//! scans use `SnapshotSelf`, which also takes no predicate locks: SERIALIZABLE pays nothing for them.
//!
//! Unsafe: PostgreSQL's access methods. Must hold: whoever opens a scan closes it; an error in between is cleaned up
//! by transaction abort, as everywhere in PostgreSQL.

use crate::error::{Result, internal};
use crate::pg::boundary::try_pg;
use crate::pg::datum::{bytes_of, fixed, free, stored_hlc, stored_lane, text_of, to_stored, uuid_bytes, varlena};
use crate::pg::{head_hints, rewrite};
use gundb_core::fold::EventPosition;
use gundb_core::{Chain, Hlc, Lane, Run, SiteId, page};
use pgrx::itemptr::item_pointer_get_both;
use pgrx::{PgMemoryContexts, pg_sys};
use std::collections::BTreeSet;
use std::ops::{ControlFlow, RangeInclusive};
use uuid::Uuid;

/// Coordinates of an event, for example of the last one of a lane.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Head {
    pub seq: u64,
    pub hlc: Hlc,
    pub xact: Hlc,
    pub epoch: u64,
    pub chain: Chain,
}

/// Columns of `gundb.event`, in order. Stream tables made by create_stream or a dump have them first, in this order.
pub mod column {
    pub const SITE: usize = 0;
    pub const LANE: usize = 1;
    pub const SEQ: usize = 2;
    pub const HLC: usize = 3;
    pub const XACT: usize = 4;
    pub const EPOCH: usize = 5;
    pub const ID: usize = 6;
    pub const CHAIN: usize = 7;
    pub const SALT: usize = 8;
    pub const TYPE: usize = 9;
    pub const KEY: usize = 10;
    pub const DATA: usize = 11;
    pub const META: usize = 12;
    pub const COUNT: usize = 13;
    pub const NAMES: [&str; COUNT] =
        ["site", "lane", "seq", "hlc", "xact", "epoch", "id", "chain", "salt", "type", "key", "data", "meta"];
}

/// Visibility of rows to a scan.
#[derive(Clone, Copy)]
pub enum Visibility {
    /// Everything committed by now, and this transaction's own work.
    Latest,
    /// Everything that the active snapshot shows.
    Snapshot,
}

/// An event as it is stored. Lives until the next one is read.
pub struct Stored<'a> {
    pub mark: EventPosition,
    pub xact: Hlc,
    pub chain: Chain,
    pub salt: [u8; 16],
    pub id: Uuid,
    pub kind: &'a str,
    pub key: Option<&'a str>,
    /// The contents of a jsonb.
    pub data: &'a [u8],
    pub meta: &'a [u8],
}

/// The events of a stream to scan.
pub enum EventScan<'a> {
    /// All events, in physical order.
    All,
    /// Events of a lane with a seq greater than `after`, in order.
    Lane { index: pg_sys::Oid, site: SiteId, lane: Lane, after: u64 },
    /// Events of a key, by the index over (key, hlc).
    Key { index: pg_sys::Oid, key: &'a str },
    /// Events with a stamp of at least `from` of the keys after this one, or of all, by the same index, key by key.
    KeysAfter { index: pg_sys::Oid, key: Option<&'a str>, from: Hlc },
    /// Events of a key with a stamp of at least `from`, by the same index, in order of stamps.
    KeyFrom { index: pg_sys::Oid, key: &'a str, from: Hlc },
    /// Events of a key with a stamp less than `before`, by the same index, the latest first.
    KeyBefore { index: pg_sys::Oid, key: &'a str, before: Hlc },
    /// Events with a stamp of at least `from`, by the index over hlc, in order of stamps.
    From { index: pg_sys::Oid, from: Hlc },
    /// Events with an id, by the index that begins with it.
    Id { index: pg_sys::Oid, id: Uuid },
    /// Events with any of these ids, by the same index, id by id.
    Ids { index: pg_sys::Oid, ids: &'a BTreeSet<Uuid> },
}

/// Calls `found` for events of a stream, without checking privileges, until it breaks off. What `found` allocates
/// through PostgreSQL is freed after each event.
///
/// # Safety
/// `relation` is a stream table, open throughout; an index in `which` is of the kind described there.
pub unsafe fn walk(
    relation: pg_sys::Relation,
    which: EventScan,
    at: Visibility,
    mut found: impl FnMut(&Stored) -> Result<ControlFlow<()>>,
) -> Result<()> {
    unsafe { walk_dyn(relation, which, at, Hlc::MIN, &mut found) }
}

/// Like [`walk`] over an index, but an event before `data_from` comes with empty data if that would have to be fetched
/// or decompressed. Events whose proofs depend on their data always have it.
///
/// # Safety
/// As for [`walk`].
pub unsafe fn skim(
    relation: pg_sys::Relation,
    which: EventScan,
    at: Visibility,
    data_from: Hlc,
    mut found: impl FnMut(&Stored) -> Result<ControlFlow<()>>,
) -> Result<()> {
    unsafe { walk_dyn(relation, which, at, data_from, &mut found) }
}

type Found<'a> = &'a mut dyn FnMut(&Stored) -> Result<ControlFlow<()>>;

unsafe fn walk_dyn(
    relation: pg_sys::Relation,
    which: EventScan,
    at: Visibility,
    data_from: Hlc,
    found: Found,
) -> Result<()> {
    unsafe {
        let (index, mut keys, made) = match which {
            EventScan::All => return walk_table(relation, at, found),
            EventScan::Lane { index, site, lane, after } => {
                let site = fixed(site.0.as_bytes());
                let lane = compares(column::LANE, Strategy::Equal, to_stored(lane.to_bits()));
                let after = compares(column::SEQ, Strategy::Greater, after as i64);
                (index, vec![key(0, Strategy::Equal.number(), pg_sys::F_UUID_EQ, site), lane, after], None)
            }
            EventScan::Key { index, key: text } => {
                let text = varlena(text.as_bytes());
                (index, vec![equals_text(text)], Some(text))
            }
            EventScan::KeysAfter { index, key: text, from } => {
                let text = text.map(|text| varlena(text.as_bytes()));
                let greater =
                    if super::index::is_bytewise(index) { pg_sys::F_TEXT_PATTERN_GT } else { pg_sys::F_TEXT_GT };
                let after = text.map(|text| key(0, Strategy::Greater.number(), greater, text));
                let after =
                    after.map(|after| pg_sys::ScanKeyData { sk_collation: pg_sys::DEFAULT_COLLATION_OID, ..after });
                let from = (from > Hlc::MIN).then(|| compares(1, Strategy::AtLeast, to_stored(from.to_bits())));
                (index, after.into_iter().chain(from).collect(), text)
            }
            EventScan::KeyFrom { index, key: text, from } => {
                let text = varlena(text.as_bytes());
                let from = compares(1, Strategy::AtLeast, to_stored(from.to_bits()));
                (index, vec![equals_text(text), from], Some(text))
            }
            EventScan::KeyBefore { index, key: text, before } => {
                let text = varlena(text.as_bytes());
                let before = compares(1, Strategy::Less, to_stored(before.to_bits()));
                (index, vec![equals_text(text), before], Some(text))
            }
            EventScan::From { index, from } => {
                (index, vec![compares(0, Strategy::AtLeast, to_stored(from.to_bits()))], None)
            }
            EventScan::Id { index, ref id } => (index, vec![equals_id(id)], None),
            EventScan::Ids { index, ids } => {
                let mut scan = IndexWalk::begin(relation, index, at, 1)?;
                for id in ids {
                    if scan.walk(&mut [equals_id(id)], found)?.is_break() {
                        break;
                    }
                }
                scan.end();
                return Ok(());
            }
        };
        let mut scan = IndexWalk::begin(relation, index, at, keys.len())?;
        scan.rows.data_from = data_from;
        if matches!(which, EventScan::KeyBefore { .. }) {
            scan.direction = pg_sys::ScanDirection::BackwardScanDirection;
        }
        scan.walk(&mut keys, found).map(drop)?;
        scan.end();
        if let Some(made) = made {
            free(made);
        }
        Ok(())
    }
}

unsafe fn walk_table(relation: pg_sys::Relation, at: Visibility, found: Found) -> Result<()> {
    let options = pg_sys::ScanOptions::SO_TYPE_SEQSCAN
        | pg_sys::ScanOptions::SO_ALLOW_STRAT
        | pg_sys::ScanOptions::SO_ALLOW_SYNC
        | pg_sys::ScanOptions::SO_ALLOW_PAGEMODE;
    unsafe {
        let methods = &*(*relation).rd_tableam;
        let (Some(begin), Some(next), Some(end)) = (methods.scan_begin, methods.scan_getnextslot, methods.scan_end)
        else {
            return Err(internal("the table's access method cannot scan"));
        };
        let mut rows = RowReader::new(relation, at)?;
        let scan = begin(relation, rows.snapshot, 0, core::ptr::null_mut(), core::ptr::null_mut(), options);
        while next(scan, pg_sys::ScanDirection::ForwardScanDirection, rows.slot) && rows.pass(found)?.is_continue() {}
        end(scan);
        pg_sys::ExecDropSingleTupleTableSlot(rows.slot);
    }
    Ok(())
}

/// The snapshot, slot and memory with which a walk reads rows.
struct RowReader {
    snapshot: pg_sys::Snapshot,
    // For [`Visibility::Latest`], `snapshot` points here.
    _own: Box<pg_sys::SnapshotData>,
    slot: *mut pg_sys::TupleTableSlot,
    memory: PgMemoryContexts,
    /// See [`skim`].
    data_from: Hlc,
}

impl RowReader {
    unsafe fn new(relation: pg_sys::Relation, at: Visibility) -> Result<RowReader> {
        unsafe {
            let (snapshot, _own) = open(relation, at)?;
            let slot = pg_sys::table_slot_create(relation, core::ptr::null_mut());
            Ok(RowReader { snapshot, _own, slot, memory: PgMemoryContexts::new("gundb events"), data_from: Hlc::MIN })
        }
    }

    /// Passes the event in the slot to `found`.
    unsafe fn pass(&mut self, found: Found) -> Result<ControlFlow<()>> {
        let slot = self.slot;
        unsafe {
            let outcome = self.memory.switch_to(|_| found(&stored(slot, self.data_from)));
            if !(*self.memory.value()).isReset {
                self.memory.reset();
            }
            pgrx::check_for_interrupts();
            outcome
        }
    }
}

/// Opens a stream for reading: every scan begins here. Returns the snapshot for a visibility, and a value that must
/// live as long as the snapshot is used. Fails if the snapshot is [too old](rewrite) for the table.
unsafe fn open(relation: pg_sys::Relation, at: Visibility) -> Result<(pg_sys::Snapshot, Box<pg_sys::SnapshotData>)> {
    let mut own =
        Box::new(pg_sys::SnapshotData { snapshot_type: pg_sys::SnapshotType::SNAPSHOT_SELF, ..Default::default() });
    match at {
        Visibility::Latest => Ok((&raw mut *own, own)),
        Visibility::Snapshot => unsafe {
            let active = pg_sys::GetActiveSnapshot();
            rewrite::check((*relation).rd_id, active).map(|()| (active, own))
        },
    }
}

/// An index scan that serves one lookup after the other, since starting a scan costs about as much as a lookup.
pub struct IndexWalk {
    direction: pg_sys::ScanDirection::Type,
    scan: pg_sys::IndexScanDesc,
    rows: RowReader,
    /// Memory in which the scan began. The scan allocates more while it runs.
    memory: pg_sys::MemoryContext,
}

impl IndexWalk {
    /// Starts a scan whose lookups have this many conditions.
    ///
    /// # Safety
    /// `relation` is a stream table, and `index` one of its indexes. The table, the current memory context, the active
    /// snapshot and the subtransaction last until [`IndexWalk::end`] or an error.
    pub unsafe fn begin(
        relation: pg_sys::Relation,
        index: pg_sys::Oid,
        at: Visibility,
        keys: usize,
    ) -> Result<IndexWalk> {
        unsafe {
            let rows = RowReader::new(relation, at)?;
            let index = pg_sys::index_open(index, pg_sys::AccessShareLock as i32);
            #[cfg(not(feature = "pg18"))]
            let scan = pg_sys::index_beginscan(relation, index, rows.snapshot, keys as i32, 0);
            #[cfg(feature = "pg18")]
            let scan = pg_sys::index_beginscan(relation, index, rows.snapshot, core::ptr::null_mut(), keys as i32, 0);
            Ok(IndexWalk {
                scan,
                rows,
                memory: pg_sys::CurrentMemoryContext,
                direction: pg_sys::ScanDirection::ForwardScanDirection,
            })
        }
    }

    /// Like [`skim`] with [`EventScan::Key`].
    ///
    /// # Safety
    /// The scan has one condition, and its index begins with the key.
    pub unsafe fn walk_key(&mut self, key: &str, data_from: Hlc, found: Found) -> Result<()> {
        self.rows.data_from = data_from;
        let text = varlena(key.as_bytes());
        unsafe {
            PgMemoryContexts::For(self.memory).switch_to(|_| self.walk(&mut [equals_text(text)], found)).map(drop)?
        };
        free(text);
        Ok(())
    }

    unsafe fn walk(&mut self, keys: &mut [pg_sys::ScanKeyData], found: Found) -> Result<ControlFlow<()>> {
        unsafe {
            pg_sys::index_rescan(self.scan, keys.as_mut_ptr(), keys.len() as i32, core::ptr::null_mut(), 0);
            while pg_sys::index_getnext_slot(self.scan, self.direction, self.rows.slot) {
                if self.rows.pass(found)?.is_break() {
                    return Ok(ControlFlow::Break(()));
                }
            }
        }
        Ok(ControlFlow::Continue(()))
    }

    /// Closes the scan. After an error, the rollback does that.
    pub fn end(self) {
        // SAFETY: each was opened in `begin`, and is closed once.
        unsafe {
            let index = (*self.scan).indexRelation;
            pg_sys::index_endscan(self.scan);
            pg_sys::index_close(index, pg_sys::AccessShareLock as i32);
            pg_sys::ExecDropSingleTupleTableSlot(self.rows.slot);
        }
    }
}

unsafe fn stored<'a>(slot: *mut pg_sys::TupleTableSlot, data_from: Hlc) -> Stored<'a> {
    unsafe {
        pg_sys::slot_getsomeattrs(slot, column::COUNT as i32);
        let values = core::slice::from_raw_parts((*slot).tts_values, column::COUNT);
        let nulls = core::slice::from_raw_parts((*slot).tts_isnull, column::COUNT);
        let hlc = stored_hlc(values[column::HLC].value() as i64);
        let kind = text_of(values[column::TYPE]);
        let data = values[column::DATA].cast_mut_ptr::<pg_sys::varlena>();
        let is_toasted = || pg_sys::VARATT_IS_1B_E!(data) || pg_sys::VARATT_IS_4B_C!(data);
        let is_skipped = hlc < data_from && is_toasted() && !gundb_core::forget::has_outline(kind);
        Stored {
            mark: EventPosition {
                hlc,
                site: SiteId(Uuid::from_bytes(uuid_bytes(values[column::SITE]))),
                lane: stored_lane(values[column::LANE].value() as i64),
                seq: values[column::SEQ].value() as u64,
                epoch: values[column::EPOCH].value() as u64,
            },
            xact: stored_hlc(values[column::XACT].value() as i64),
            chain: Chain(uuid_bytes(values[column::CHAIN])),
            salt: uuid_bytes(values[column::SALT]),
            id: Uuid::from_bytes(uuid_bytes(values[column::ID])),
            kind,
            key: (!nulls[column::KEY]).then(|| text_of(values[column::KEY])),
            data: if is_skipped { &[] } else { bytes_of(values[column::DATA]) },
            meta: bytes_of(values[column::META]),
        }
    }
}

/// Loads the first visible row that meets the conditions into the slot. Returns whether there is one.
///
/// An order to forget updates rows. If it commits during a scan as of now, the scan may see neither version. So a scan
/// that has passed over a row is repeated until two agree.
///
/// # Safety
/// The scan is open, and the conditions and the slot fit it.
pub unsafe fn first_row(
    scan: pg_sys::IndexScanDesc,
    keys: &mut [pg_sys::ScanKeyData],
    direction: pg_sys::ScanDirection::Type,
    slot: *mut pg_sys::TupleTableSlot,
) -> bool {
    let mut before = None;
    // SAFETY: the caller's promise.
    unsafe {
        loop {
            pg_sys::index_rescan(scan, keys.as_mut_ptr(), keys.len() as i32, core::ptr::null_mut(), 0);
            let (mut found, mut has_passed) = (None, false);
            while found.is_none() && !pg_sys::index_getnext_tid(scan, direction).is_null() {
                found = pg_sys::index_fetch_heap(scan, slot).then(|| item_pointer_get_both((*slot).tts_tid));
                has_passed |= found.is_none();
            }
            if !has_passed || !is_of_now((*scan).xs_snapshot) || before.replace(found) == Some(found) {
                return found.is_some();
            }
        }
    }
}

unsafe fn is_of_now(snapshot: pg_sys::Snapshot) -> bool {
    unsafe { (*snapshot).snapshot_type == pg_sys::SnapshotType::SNAPSHOT_SELF }
}

/// Lookups by a stream's index over (site, lane, seq).
pub struct Scan {
    relation: pg_sys::Relation,
    index: pg_sys::Relation,
    slot: *mut pg_sys::TupleTableSlot,
    snapshot: pg_sys::Snapshot,
    // For [`Visibility::Latest`], `snapshot` points here.
    _own: Box<pg_sys::SnapshotData>,
}

impl Scan {
    /// # Safety
    /// `relation` is a stream table, open for as long as the value lives, and `index` its primary key.
    pub unsafe fn begin(relation: pg_sys::Relation, index: pg_sys::Oid, at: Visibility) -> Result<Scan> {
        unsafe {
            let (snapshot, own) = open(relation, at)?;
            let index = pg_sys::index_open(index, pg_sys::AccessShareLock as i32);
            let slot = pg_sys::table_slot_create(relation, core::ptr::null_mut());
            Ok(Scan { relation, index, slot, snapshot, _own: own })
        }
    }

    /// Loads the first row that meets the conditions, in the given direction, into the slot. Returns whether there is
    /// one.
    unsafe fn first(&mut self, keys: &mut [pg_sys::ScanKeyData], forward: bool) -> bool {
        let direction = if forward {
            pg_sys::ScanDirection::ForwardScanDirection
        } else {
            pg_sys::ScanDirection::BackwardScanDirection
        };
        unsafe {
            let count = keys.len() as i32;
            let scan = self.scan(count);
            let found = first_row(scan, keys, direction, self.slot);
            pg_sys::index_endscan(scan);
            found
        }
    }

    /// Starts an index scan, whose conditions are set later.
    unsafe fn scan(&self, keys: i32) -> pg_sys::IndexScanDesc {
        #[cfg(not(feature = "pg18"))]
        unsafe {
            pg_sys::index_beginscan(self.relation, self.index, self.snapshot, keys, 0)
        }
        #[cfg(feature = "pg18")]
        unsafe {
            pg_sys::index_beginscan(self.relation, self.index, self.snapshot, core::ptr::null_mut(), keys, 0)
        }
    }

    /// The last event of a lane.
    ///
    /// # Safety
    /// The relation given to `begin` is still open.
    pub unsafe fn head(&mut self, site: &SiteId, lane: Lane) -> Option<Head> {
        // A scan tests all entries of a page that meet its conditions, so it first leaves out those below the hint.
        let (site, table) = (*site.0.as_bytes(), unsafe { (*self.relation).rd_id });
        let head = head_hints::get(table, lane).into_iter().chain([0]).find_map(|least| unsafe {
            let lane = compares(column::LANE, Strategy::Equal, to_stored(lane.to_bits()));
            let mut keys = [equals_site(&site), lane, compares(column::SEQ, Strategy::AtLeast, least as i64)];
            self.first(&mut keys[..if least > 0 { 3 } else { 2 }], false).then(|| self.row())
        });
        head.inspect(|head| head_hints::put(table, lane, head.seq))
    }

    /// Returns the lanes of a run with these numbers, each with the seq of its last event.
    ///
    /// # Safety
    /// The table is open, as for `head`.
    pub unsafe fn heads_of_run(&mut self, site: &SiteId, run: Run, numbers: RangeInclusive<u16>) -> Vec<(Lane, u64)> {
        let (site, mut heads) = (*site.0.as_bytes(), Vec::new());
        let stored = |number| to_stored(Lane::new(run, number).to_bits());
        let mut greatest = Some(*numbers.end());
        while let Some(number) = greatest.filter(|number| numbers.contains(number)) {
            unsafe {
                let from = compares(column::LANE, Strategy::AtLeast, stored(*numbers.start()));
                if !self.first(
                    &mut [equals_site(&site), from, compares(column::LANE, Strategy::AtMost, stored(number))],
                    false,
                ) {
                    break;
                }
                let seq = self.row().seq;
                let lane = stored_lane((*(*self.slot).tts_values.add(column::LANE)).value() as i64);
                heads.push((lane, seq));
                greatest = lane.number().checked_sub(1);
            }
        }
        heads
    }

    /// Every lane with its head, in order of (site, lane).
    ///
    /// # Safety
    /// The table is open, as for `head`.
    pub unsafe fn heads(&mut self) -> Vec<(SiteId, Lane, Head)> {
        /// Maximum events of a lane to step over. To skip more, the index is descended again.
        const WALKED: u64 = 100;
        let mut heads: Vec<(SiteId, Lane, Head)> = Vec::new();
        let mut empty = None;
        unsafe {
            // Scan backwards, because a lane's head is its last event. A lane has no gaps, so the head tells how many
            // events precede it.
            let (mut last, mut members) = ([0xff; 16], [pg_sys::ScanKeyData::default(); 2]);
            let mut all = precedes(pg_sys::BTLessEqualStrategyNumber, &last, i64::MAX, &mut members);
            let scan = self.scan(1);
            (*scan).xs_want_itup = true;
            pg_sys::index_rescan(scan, &mut all, 1, core::ptr::null_mut(), 0);
            while !pg_sys::index_getnext_tid(scan, pg_sys::ScanDirection::BackwardScanDirection).is_null() {
                let (site, lane) = place((*scan).xs_itup, (*scan).xs_itupdesc);
                let is_walked_over = heads.last().is_some_and(|last| (last.0, last.1) == (site, lane));
                if is_walked_over || empty == Some((site, lane)) {
                    continue;
                }
                let head = match pg_sys::index_fetch_heap(scan, self.slot) {
                    true => Some(self.row()),
                    false if is_of_now(self.snapshot) => self.head(&site, lane),
                    false => continue,
                };
                let Some(head) = head else {
                    empty = Some((site, lane));
                    continue;
                };
                heads.push((site, lane, head));
                if head.seq > WALKED {
                    last = *site.0.as_bytes();
                    let lane = to_stored(lane.to_bits());
                    let mut rest = precedes(pg_sys::BTLessStrategyNumber, &last, lane, &mut members);
                    pg_sys::index_rescan(scan, &mut rest, 1, core::ptr::null_mut(), 0);
                }
            }
            pg_sys::index_endscan(scan);
            pg_sys::ExecClearTuple(self.slot);
        }
        heads.reverse();
        heads
    }

    /// Returns the last event of a lane with a stamp smaller than `before`, found by halving: stamps grow along a lane.
    ///
    /// # Safety
    /// The table is open, as for `head`.
    pub unsafe fn last_before(&mut self, site: &SiteId, lane: Lane, before: Hlc) -> Option<Head> {
        unsafe {
            let head = self.head(site, lane)?;
            if head.hlc < before {
                return Some(head);
            }
            // Invariant: the event at `low` (if not 0) is before; the one at `high` is not.
            let (mut low, mut high, mut found) = (0, head.seq, None);
            while high - low > 1 {
                let middle = low + (high - low) / 2;
                match self.event_from(site, lane, middle) {
                    Some(row) if row.hlc < before => (low, found) = (row.seq, Some(row)),
                    _ => high = middle,
                }
            }
            found
        }
    }

    /// Returns the last event in a lane of the transaction that wrote the event at `seq`.
    ///
    /// # Safety
    /// The table is open, as for `head`.
    pub unsafe fn transaction_end(&mut self, site: &SiteId, lane: Lane, seq: u64) -> Option<Head> {
        let mut last = unsafe { self.event(site, lane, seq)? };
        let Ok(_) = page::transaction_end::<!>(seq, |seq| {
            let event = unsafe { self.event(site, lane, seq) }.filter(|event| event.xact == last.xact);
            last = event.unwrap_or(last);
            Ok(event.is_some())
        });
        Some(last)
    }

    /// Adds to `used` the epochs in a range that events of a lane refer to, found by halving: epochs grow along a lane.
    ///
    /// # Safety
    /// The table is open, as for `head`.
    pub unsafe fn used_epochs(
        &mut self,
        site: &SiteId,
        lane: Lane,
        between: RangeInclusive<u64>,
        used: &mut BTreeSet<u64>,
    ) {
        let Some(head) = (unsafe { self.head(site, lane) }) else { return };
        let (mut after, mut next) = (0, *between.start());
        while next <= head.epoch && next <= *between.end() {
            // Invariant: the event at `low` (if not 0) refers to an epoch before `next`; the one at `high` does not.
            let (mut low, mut high) = (after, head);
            while high.seq - low > 1 {
                let middle = low + (high.seq - low) / 2;
                match unsafe { self.event_from(site, lane, middle) } {
                    Some(row) if row.epoch < next => low = middle,
                    Some(row) => high = Head { seq: middle, ..row },
                    // The index is damaged. Keep all epochs, since a lost event may have referred to any of them.
                    None => return used.extend(between),
                }
            }
            if high.epoch <= *between.end() {
                used.insert(high.epoch);
            }
            (after, next) = (high.seq, high.epoch + 1);
        }
    }

    /// One event of a lane.
    ///
    /// # Safety
    /// The table is open, as for `head`.
    pub unsafe fn event(&mut self, site: &SiteId, lane: Lane, seq: u64) -> Option<Head> {
        unsafe { self.find(site, lane, seq).map(|_| self.row()) }
    }

    /// Like [`Scan::event`], but returns the anchor for a seq in a hole.
    ///
    /// # Safety
    /// The table is open, as for `head`.
    pub unsafe fn event_from(&mut self, site: &SiteId, lane: Lane, seq: u64) -> Option<Head> {
        let site = *site.0.as_bytes();
        unsafe {
            let mut keys = [
                equals_site(&site),
                compares(column::LANE, Strategy::Equal, to_stored(lane.to_bits())),
                compares(column::SEQ, Strategy::Equal, seq as i64),
            ];
            // A range costs more, since a B-tree tests all entries of a page.
            if !self.first(&mut keys, true) {
                keys[2] = compares(column::SEQ, Strategy::Greater, seq as i64);
                self.first(&mut keys, true).then_some(())?;
            }
            Some(self.row())
        }
    }

    /// Returns the id of one event of a lane.
    ///
    /// # Safety
    /// The table is open, as for `head`.
    pub unsafe fn id(&mut self, site: &SiteId, lane: Lane, seq: u64) -> Option<[u8; 16]> {
        unsafe {
            let slot = self.find(site, lane, seq)?;
            pg_sys::slot_getsomeattrs_int(slot, column::ID as i32 + 1);
            Some(uuid_bytes(*(*slot).tts_values.add(column::ID)))
        }
    }

    /// Returns the slot with the row of one event of a lane. It is valid until the next lookup.
    ///
    /// # Safety
    /// The table is open, as for `head`.
    pub unsafe fn find(&mut self, site: &SiteId, lane: Lane, seq: u64) -> Option<*mut pg_sys::TupleTableSlot> {
        let site = *site.0.as_bytes();
        unsafe {
            let mut keys = [
                equals_site(&site),
                compares(column::LANE, Strategy::Equal, to_stored(lane.to_bits())),
                compares(column::SEQ, Strategy::Equal, seq as i64),
            ];
            self.first(&mut keys, true).then_some(self.slot)
        }
    }

    /// Passes copies of a lane's rows to `found`, in order. They are in the current memory context.
    ///
    /// # Safety
    /// The table is open, as for `head`.
    pub unsafe fn copy_rows(
        &mut self,
        site: &SiteId,
        lane: Lane,
        seqs: RangeInclusive<u64>,
        mut found: impl FnMut(pg_sys::HeapTuple),
    ) -> Result<()> {
        // Unguarded binding, so that one `try_pg` serves both calls.
        unsafe extern "C-unwind" {
            fn index_getnext_slot(
                scan: pg_sys::IndexScanDesc,
                direction: i32,
                slot: *mut pg_sys::TupleTableSlot,
            ) -> bool;
        }
        unsafe {
            let mut keys = [
                equals_site(site.0.as_bytes()),
                compares(column::LANE, Strategy::Equal, to_stored(lane.to_bits())),
                compares(column::SEQ, Strategy::AtLeast, *seqs.start() as i64),
                compares(column::SEQ, Strategy::Less, (*seqs.end() as i64).saturating_add(1)),
            ];
            let (scan, slot) = (self.scan(keys.len() as i32), self.slot);
            let copy = (*(*slot).tts_ops).copy_heap_tuple.ok_or_else(|| internal("the table cannot copy rows"))?;
            pg_sys::index_rescan(scan, keys.as_mut_ptr(), keys.len() as i32, core::ptr::null_mut(), 0);
            let next =
                || index_getnext_slot(scan, pg_sys::ScanDirection::ForwardScanDirection, slot).then(|| copy(slot));
            while let Some(tuple) = try_pg(next)? {
                found(tuple);
            }
            pg_sys::index_endscan(scan);
        }
        Ok(())
    }

    /// Returns the event at a mark as a value of a row type that begins with the columns of `gundb.event`.
    ///
    /// # Safety
    /// As for `head`; `descriptor` is that of the row type.
    pub unsafe fn composite(&mut self, mark: &EventPosition, descriptor: pg_sys::TupleDesc) -> Result<pg_sys::Datum> {
        unsafe {
            let slot = self.find(&mark.site, mark.lane, mark.seq);
            let slot = &mut *slot.ok_or_else(|| internal("an event is not where it was"))?;
            pg_sys::slot_getsomeattrs(slot, column::COUNT as i32);
            let tuple = pg_sys::heap_form_tuple(descriptor, slot.tts_values, slot.tts_isnull);
            let event = pg_sys::HeapTupleHeaderGetDatum((*tuple).t_data);
            // Release the page at once: a subtransaction may end before the next lookup.
            pg_sys::ExecClearTuple(slot);
            Ok(event)
        }
    }

    unsafe fn row(&self) -> Head {
        unsafe {
            pg_sys::slot_getsomeattrs(self.slot, (column::CHAIN + 1) as i32);
            let values = core::slice::from_raw_parts((*self.slot).tts_values, column::CHAIN + 1);
            Head {
                seq: values[column::SEQ].value() as u64,
                hlc: stored_hlc(values[column::HLC].value() as i64),
                xact: stored_hlc(values[column::XACT].value() as i64),
                epoch: values[column::EPOCH].value() as u64,
                chain: Chain(uuid_bytes(values[column::CHAIN])),
            }
        }
    }
}

impl Drop for Scan {
    fn drop(&mut self) {
        // While a panic unwinds, the transaction's abort frees what the scan holds; touching it here could raise
        // another error.
        if std::thread::panicking() {
            return;
        }
        // SAFETY: each was opened in `begin` and is closed once.
        unsafe {
            pg_sys::ExecDropSingleTupleTableSlot(self.slot);
            pg_sys::index_close(self.index, pg_sys::AccessShareLock as i32);
        }
    }
}

/// Returns the lane of an entry of the index over (site, lane, seq).
unsafe fn place(entry: pg_sys::IndexTuple, descriptor: pg_sys::TupleDesc) -> (SiteId, Lane) {
    let (mut values, mut nulls) = ([pg_sys::Datum::null(); 3], [false; 3]);
    unsafe {
        pg_sys::index_deform_tuple(entry, descriptor, values.as_mut_ptr(), nulls.as_mut_ptr());
        let site = SiteId(Uuid::from_bytes(uuid_bytes(values[column::SITE])));
        (site, stored_lane(values[column::LANE].value() as i64))
    }
}

/// Returns the condition `(site, lane) < …`, or `<=`, for a scan of the index over them. It points to `site` and
/// `members`, which must stay where they are until the scan ends or gets another condition.
unsafe fn precedes(
    strategy: u32,
    site: &[u8; 16],
    lane: i64,
    members: &mut [pg_sys::ScanKeyData; 2],
) -> pg_sys::ScanKeyData {
    let strategy = strategy as u16;
    unsafe {
        *members = [
            key(column::SITE, strategy, pg_sys::F_UUID_CMP, site.as_ptr().into()),
            key(column::LANE, strategy, pg_sys::F_BTINT8CMP, pg_sys::Datum::from(lane)),
        ];
    }
    members[0].sk_flags = pg_sys::SK_ROW_MEMBER as i32;
    members[1].sk_flags = (pg_sys::SK_ROW_MEMBER | pg_sys::SK_ROW_END) as i32;
    pg_sys::ScanKeyData {
        sk_flags: pg_sys::SK_ROW_HEADER as i32,
        sk_attno: members[0].sk_attno,
        sk_strategy: strategy,
        sk_argument: members.as_mut_ptr().into(),
        ..Default::default()
    }
}

enum Strategy {
    Less,
    AtMost,
    Equal,
    AtLeast,
    Greater,
}

impl Strategy {
    fn number(&self) -> u16 {
        match self {
            Strategy::Less => pg_sys::BTLessStrategyNumber as u16,
            Strategy::AtMost => pg_sys::BTLessEqualStrategyNumber as u16,
            Strategy::Equal => pg_sys::BTEqualStrategyNumber as u16,
            Strategy::AtLeast => pg_sys::BTGreaterEqualStrategyNumber as u16,
            Strategy::Greater => pg_sys::BTGreaterStrategyNumber as u16,
        }
    }
}

/// A condition of an index scan on the index's column `attribute`, counted from 0.
///
/// # Safety
/// `function` compares values of the column's type, and `value` is one.
pub unsafe fn key(attribute: usize, strategy: u16, function: u32, value: pg_sys::Datum) -> pg_sys::ScanKeyData {
    let mut key = pg_sys::ScanKeyData::default();
    unsafe { pg_sys::ScanKeyInit(&mut key, (attribute + 1) as i16, strategy, pg_sys::Oid::from(function), value) };
    key
}

unsafe fn equals_site(site: &[u8; 16]) -> pg_sys::ScanKeyData {
    unsafe { key(0, Strategy::Equal.number(), pg_sys::F_UUID_EQ, site.as_ptr().into()) }
}

unsafe fn equals_id(id: &Uuid) -> pg_sys::ScanKeyData {
    unsafe { key(0, Strategy::Equal.number(), pg_sys::F_UUID_EQ, id.as_bytes().as_ptr().into()) }
}

/// Returns the condition that the first column, a text with the default collation, has a value.
///
/// # Safety
/// `text` is a text that outlives the scan.
pub unsafe fn equals_text(text: pg_sys::Datum) -> pg_sys::ScanKeyData {
    let mut equals = unsafe { key(0, Strategy::Equal.number(), pg_sys::F_TEXTEQ, text) };
    equals.sk_collation = pg_sys::Oid::from(pg_sys::DEFAULT_COLLATION_OID.to_u32());
    equals
}

/// Returns a condition on a column of the index, in which (site, lane, seq) have the same positions as in the table.
unsafe fn compares(column: usize, strategy: Strategy, value: i64) -> pg_sys::ScanKeyData {
    let function = match strategy {
        Strategy::Less => pg_sys::F_INT8LT,
        Strategy::AtMost => pg_sys::F_INT8LE,
        Strategy::Equal => pg_sys::F_INT8EQ,
        Strategy::AtLeast => pg_sys::F_INT8GE,
        Strategy::Greater => pg_sys::F_INT8GT,
    };
    unsafe { key(column, strategy.number(), function, pg_sys::Datum::from(value)) }
}
