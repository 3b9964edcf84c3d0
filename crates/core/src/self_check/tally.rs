//! Digests of the rows that a stream's events give at a clock.
//!
//! A site publishes its digests with their clock. A site that holds those events folds at the same clock in its own
//! next walk, so neither site needs to be at rest or connected.
//!
//! Invariants: digests are compared only if they come from the same events, and only in columns that are defined
//! alike. Each value is hashed with the chains of its key's events, so a site without the stream cannot guess values.

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::chain::{Chain, domain, hash};
use crate::clock::Clock;
use crate::datum::Datum;
use crate::digest::RowsDigest;
use crate::fold::FoldValue;
use crate::id::StreamId;
use crate::milliseconds::DAY_MS;
use crate::report::{Check, REPEAT_MS, Report};

/// Maximum other sites in one walk, since each costs a fold of the keys that have changed since its clock.
const OTHERS_MAX: usize = 4;
/// Age at which a comparison is dropped, unless a later one has replaced it.
const COMPARISON_KEPT_MS: u64 = 30 * DAY_MS;
/// Maximum bytes of the checks in a report, and of a single check that is larger and so goes alone.
const CHECKS_BYTES_MAX: usize = 4 << 10;
const CHECK_BYTES_MAX: usize = 64 << 10;

/// A tracked table or a view, as far as its rows depend on more than events.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Subject {
    /// The stream with its events.
    pub stream: StreamId,
    /// The [`view_definition`] of a view; None for a tracked table.
    pub view: Option<u64>,
    columns: Vec<(String, u64)>,
}

impl Subject {
    /// Returns a subject without columns. As long as it has none, it is not compared between sites.
    pub fn new(stream: StreamId, view: Option<u64>) -> Subject {
        Subject { stream, view, columns: Vec::new() }
    }

    /// Returns the subject of a view, whose columns are those of its key and then the others.
    pub fn of_view(stream: StreamId, definition: u64, view: &crate::view::View) -> Subject {
        let names = view.key.0.iter().map(|part| &part.name).chain(view.columns.0.iter().map(|column| &column.name));
        names.fold(Subject::new(stream, Some(definition)), |subject, name| subject.with_column(name, &[]))
    }

    /// Adds a column, with the texts that must be equal at two sites for its values to be comparable.
    pub fn with_column(mut self, name: &str, definition: &[Option<&str>]) -> Subject {
        self.columns.push((name.to_owned(), hash_of_texts(&[definition])));
        self
    }
}

/// Returns a hash of a view's definition: of its columns, key and filter, and of its lists of types, deleting types,
/// beginning types and upcasts.
pub fn view_definition(texts: [Option<&str>; 3], lists: [Option<&[String]>; 4]) -> u64 {
    let lists = lists.map(|list| list.map_or(vec![None], |list| list.iter().map(|one| Some(one.as_str())).collect()));
    hash_of_texts(&Vec::from_iter([&texts[..]].into_iter().chain(lists.iter().map(Vec::as_slice))))
}

fn hash_of_texts(rows: &[&[Option<&str>]]) -> u64 {
    let mut digest = RowsDigest::new();
    rows.iter().for_each(|row| digest.add(row));
    number(&digest.finish())
}

fn number(hash: &[u8]) -> u64 {
    hash.first_chunk().map_or(0, |first| u64::from_be_bytes(*first))
}

impl Check {
    /// Returns true if no report has room for the check.
    pub(super) fn is_too_large(&self) -> bool {
        serde_json::to_vec(self).is_ok_and(|bytes| bytes.len() > CHECK_BYTES_MAX)
    }

    fn decoded_clock(&self) -> Option<Clock> {
        let byte = |digits: &[u8]| u8::from_str_radix(std::str::from_utf8(digits).ok()?, 16).ok();
        let bytes = self.clock.as_bytes().chunks(2).map(byte).collect::<Option<Vec<_>>>()?;
        Clock::decode_within(&bytes, CHECK_BYTES_MAX / 4).ok()
    }
}

/// Returns the checks for a report. If they do not all fit, the choice changes with time.
pub fn in_rotation(checks: impl IntoIterator<Item = Check>, now_ms: u64) -> Vec<Check> {
    let sized = checks.into_iter().filter_map(|check| Some((serde_json::to_vec(&check).ok()?.len(), check)));
    let mut sized: Vec<_> = sized.filter(|(bytes, _)| *bytes <= CHECK_BYTES_MAX).collect();
    if sized.iter().map(|(bytes, _)| bytes).sum::<usize>() > CHECKS_BYTES_MAX {
        // A plain round would show the same checks to a site that looks at the same time each day.
        let first = number(&hash(&[&(now_ms / REPEAT_MS).to_be_bytes()])) % sized.len() as u64;
        sized.rotate_left(first as usize);
    }
    let mut total = 0;
    let fits = |(bytes, _): &(usize, Check)| {
        total += bytes;
        total == *bytes || total <= CHECKS_BYTES_MAX
    };
    sized.into_iter().take_while(fits).map(|(_, check)| check).collect()
}

/// The result of folding the same events as another site.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Comparison {
    /// The other site.
    pub site: Uuid,
    /// Its name.
    pub name: String,
    /// Time of the comparison, in milliseconds since 1970.
    pub at_ms: u64,
    /// The columns that differ.
    pub differing: Vec<String>,
    /// The text of the clock, if any differ.
    pub clock: Option<String>,
}

/// An event as far as digests tell events apart.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct EventMark {
    /// Its chain.
    pub chain: Chain,
    /// True if an order to forget has shortened it here.
    pub is_shortened: bool,
}

/// The part of one key in the digests.
#[derive(Debug, Clone, Default)]
pub struct Contribution {
    events: u64,
    values: Vec<u64>,
}

impl Contribution {
    /// Hashes the events of a key that count, and the row that they give: a text for each column of the [`Subject`].
    pub fn of(mut events: Vec<EventMark>, row: Option<&[Option<String>]>) -> Contribution {
        if events.is_empty() {
            return Contribution::default();
        }
        events.sort_unstable();
        let bytes = events.iter().flat_map(|event| event.chain.0.into_iter().chain([u8::from(event.is_shortened)]));
        let secret = hash(&[&domain::CHECK, &bytes.collect::<Vec<_>>()]);
        let keyed = |tag: u8, text: &str| number(&hash(&[&domain::CHECK, &secret, &[tag], text.as_bytes()]));
        let value = |value: &Option<String>| value.as_deref().map_or_else(|| keyed(1, ""), |text| keyed(2, text));
        Contribution { events: keyed(0, ""), values: row.into_iter().flatten().map(value).collect() }
    }

    /// Like [`Contribution::of`], for [`Subject::of_view`].
    pub fn of_view_row(events: Vec<EventMark>, key: &[Datum], values: Option<&[FoldValue]>) -> Contribution {
        let key = key.iter().map(|datum| Some(datum.to_string()));
        let row = values.map(|values| key.chain(values.iter().map(FoldValue::sql_text)).collect::<Vec<_>>());
        Contribution::of(events, row.as_deref())
    }
}

/// The digests at one clock.
struct Sums {
    clock: Clock,
    sums: Contribution,
    /// The site whose clock it is, with its name and its digests; None for this site.
    other: Option<(Uuid, String, Check)>,
}

/// The digests of a walk, at this site's clock and at those of other sites.
pub struct Tally {
    /// The table or view.
    pub subject: Subject,
    /// Number of keys so far.
    pub keys: u64,
    sums: Vec<Sums>,
    earlier: Vec<Comparison>,
}

impl Tally {
    /// Begins the digests of the events that `clock` covers. Of the sites whose reports have a check that the clock
    /// covers, those are chosen that differed last time, then those that were compared longest ago.
    pub fn new(subject: Subject, clock: Clock, reports: &[Report], earlier: Vec<Comparison>) -> Tally {
        let zero = Contribution { events: 0, values: vec![0; subject.columns.len()] };
        let of_report = |report: &Report| {
            let is_same = |check: &&Check| (check.stream, check.view) == (subject.stream.0, subject.view);
            let check = report.checks.iter().find(is_same)?;
            let theirs = check.decoded_clock().filter(|theirs| *theirs <= clock)?;
            let last = earlier.iter().find(|one| one.site == report.site.0);
            let rank = last.map_or((true, 0), |last| (last.differing.is_empty(), last.at_ms));
            let other = Some((report.site.0, report.name.clone(), check.clone()));
            Some((rank, Sums { clock: theirs, sums: zero.clone(), other }))
        };
        let mut others: Vec<_> = reports.iter().filter_map(of_report).collect();
        others.sort_by_key(|(rank, _)| *rank);
        let mut sums = vec![Sums { clock, sums: zero, other: None }];
        sums.extend(others.into_iter().take(OTHERS_MAX).map(|(_, sums)| sums));
        sums.retain(|_| !subject.columns.is_empty());
        Tally { subject, keys: 0, sums, earlier }
    }

    /// Adds some keys. `at` returns their contributions at a clock.
    pub fn add<E, I>(&mut self, keys: usize, mut at: impl FnMut(&Clock) -> Result<I, E>) -> Result<(), E>
    where
        I: IntoIterator<Item = Contribution>,
    {
        self.keys += keys as u64;
        for Sums { clock, sums, .. } in &mut self.sums {
            for Contribution { events, values } in at(clock)? {
                sums.events = sums.events.wrapping_add(events);
                sums.values.iter_mut().zip(values).for_each(|(sum, value)| *sum = sum.wrapping_add(value));
            }
        }
        Ok(())
    }

    /// Returns this site's check, and the last comparison with each other site.
    pub fn finish(self, now_ms: u64) -> (Option<Check>, Vec<Comparison>) {
        let Tally { subject, sums, earlier: mut comparisons, .. } = self;
        comparisons.retain(|one| now_ms.abs_diff(one.at_ms) < COMPARISON_KEPT_MS);
        let mut own = None;
        for Sums { clock, sums: Contribution { events, values }, other } in sums {
            let columns = subject.columns.iter().zip(values).map(|((name, hash), sum)| (name.clone(), (*hash, sum)));
            let Some((site, name, theirs)) = other else {
                let clock = clock.encode().iter().map(|byte| format!("{byte:02x}")).collect();
                own = Some(Check {
                    stream: subject.stream.0,
                    view: subject.view,
                    clock,
                    events,
                    columns: columns.collect(),
                });
                continue;
            };
            if theirs.events == events {
                let differs = |(name, (hash, sum)): &(String, (u64, u64))| {
                    theirs.columns.get(name).is_some_and(|theirs| theirs.0 == *hash && theirs.1 != *sum)
                };
                let differing: Vec<_> = columns.filter(differs).map(|(name, _)| name).collect();
                let clock = (!differing.is_empty()).then(|| clock.to_string());
                comparisons.retain(|one| one.site != site);
                comparisons.push(Comparison { site, name, at_ms: now_ms, differing, clock });
            }
        }
        (own, comparisons)
    }
}
