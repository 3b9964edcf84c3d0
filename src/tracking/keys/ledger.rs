//! The ledger of a sequence's keys, as definitions in the system stream.

use crate::catalog::{self, Sequence, TableDefinition};
use crate::error::{Failure, Result};
use crate::log::run;
use crate::pg::spi;
use crate::tracking::declare::options::definitions;
use crate::tracking::table;
use gundb_core::SiteId;
use gundb_core::definitions::{KEYS_CLAIMED, KEYS_GIVEN, KEYS_INTERLEAVED, KEYS_REQUESTED, KEYS_SPENT};
use gundb_core::tracked::key_blocks::{Block, Entry, Ledger};
use gundb_core::tracked::key_entries::{StoredEntry, ledger_of_entries};
use gundb_core::tracked::numbering::{Interleaving, Stride};
use gundb_core::tracked::own_keys::{SequenceState, SharedSequence, own_stride};
use serde::{Deserialize, Serialize};
use uuid::Uuid;

/// The data of an entry.
#[derive(Serialize, Deserialize)]
struct Data {
    /// Origin of the table; tables that were begun apart have separate ledgers.
    origin: Option<Uuid>,
    #[serde(skip_serializing_if = "Option::is_none")]
    to: Option<Uuid>,
    /// In a request, the last block that the site has.
    #[serde(skip_serializing_if = "Option::is_none")]
    keys: Option<(i64, i64)>,
}

/// The data of [`KEYS_INTERLEAVED`].
#[derive(Serialize, Deserialize)]
struct Interleaved {
    origin: Option<Uuid>,
    /// The schema whose numbers are the remainders.
    schema: String,
    #[serde(flatten)]
    keys: Turns,
}

/// The keys of an interleaving. A site before 0.6.0 reads only the first form. Beside the second it asks for a block.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Turns {
    Keys(Interleaving),
    KeysFromOne(Interleaving),
}

/// A sequence with its ledger.
pub struct Keys {
    pub sequence: Sequence,
    /// Key of the ledger's definitions.
    pub name: String,
    origin: Option<Uuid>,
    pub ledger: Ledger,
    /// The schema of an interleaving whose site may define here, and this site's number in it.
    pub schema: Option<String>,
    pub number: Option<u32>,
}

/// Returns name and origin of a sequence's ledger. It is named after the column that has the sequence to itself,
/// which outlasts renames, or else after the sequence. A ledger stays in use when other users come or go.
pub fn ledger_of(sequence: &Sequence) -> Result<(String, Option<Uuid>)> {
    if let Some((table, place)) = sequence.owner
        && let Some(owner) = table::find(table)?
        && let (Some(origin), Some((_, property))) = (owner.declarations.origin, owner.properties.get(&place))
    {
        let (name, origin) = (format!("{}/{property}", owner.stream), Some(origin.0));
        if read(&name, origin)?.claimed() > 0 || sequence.is_owned && read(&sequence.label, None)?.claimed() == 0 {
            return Ok((name, origin));
        }
    }
    let of_sequence = (sequence.label.clone(), None);
    if read(&sequence.label, None)?.claimed() > 0 {
        return Ok(of_sequence);
    }
    Ok(ledgers_of_users(sequence)?.into_iter().min().unwrap_or(of_sequence))
}

/// Returns the ledgers that the columns which use a sequence have already, as after OWNED BY NONE.
fn ledgers_of_users(sequence: &Sequence) -> Result<Vec<(String, Option<Uuid>)>> {
    let mut ledgers = Vec::new();
    for table in catalog::tables_of_sequence(sequence.oid)? {
        let Some(user) = table::find(table)? else { continue };
        for used in catalog::sequences_of(table)?.iter().filter(|used| used.oid == sequence.oid) {
            let Some(column) = user.columns.iter().find(|column| column.name == used.column) else { continue };
            let (name, origin) =
                (format!("{}/{}", user.stream, column.property), user.declarations.origin.map(|it| it.0));
            if read(&name, origin)?.claimed() > 0 {
                ledgers.push((name, origin));
            }
        }
    }
    Ok(ledgers)
}

fn read(name: &str, origin: Option<Uuid>) -> Result<Ledger> {
    read_with_schema(name, origin).map(|(ledger, _)| ledger)
}

fn read_with_schema(name: &str, origin: Option<Uuid>) -> Result<(Ledger, Option<String>)> {
    let entry = |definition: TableDefinition| {
        let data = definition.data::<Data>().filter(|data| data.origin == origin)?;
        let block = data.keys.map(|(first, last)| Block { first, last });
        let entry = match definition.kind.as_str() {
            KEYS_CLAIMED => Entry::Claim(block?),
            KEYS_REQUESTED => Entry::Request,
            KEYS_GIVEN => Entry::Gift(SiteId(data.to?), block?),
            _ => Entry::Spent(block?),
        };
        let TableDefinition { site, hlc, is_trusted, .. } = definition;
        Some(StoredEntry { site, at_ms: hlc.millis(), entry, is_trusted, had_no_keys: block.is_none() })
    };
    let mut all =
        definitions::standing(name, &[KEYS_CLAIMED, KEYS_REQUESTED, KEYS_GIVEN, KEYS_SPENT, KEYS_INTERLEAVED])?;
    let interleavings = Vec::from_iter(all.extract_if(.., |one| one.kind == KEYS_INTERLEAVED));
    let mut ledger = ledger_of_entries(all.into_iter().filter_map(entry).collect(), origin.map(SiteId));
    for definition in interleavings {
        let Some(data) = definition.data::<Interleaved>().filter(|data| data.origin == origin) else { continue };
        ledger.interleave(
            definition.site,
            match data.keys {
                Turns::Keys(keys) => keys,
                Turns::KeysFromOne(keys) => Interleaving { is_from_one: true, ..keys },
            },
        );
        if ledger.interleaving().is_some() {
            return Ok((ledger, definition.is_by_trusted_site()?.then_some(data.schema)));
        }
    }
    Ok((ledger, None))
}

impl Keys {
    pub fn of(sequence: Sequence) -> Result<Keys> {
        let (name, origin) = ledger_of(&sequence)?;
        Keys::read(sequence, name, origin)
    }

    /// Reads the ledger that [`ledger_of`] has named.
    pub fn read(sequence: Sequence, name: String, origin: Option<Uuid>) -> Result<Keys> {
        let (ledger, schema) = read_with_schema(&name, origin)?;
        let number = schema.as_deref().map(definitions::own_number).transpose()?.flatten();
        let mut keys = Keys { sequence, name, origin, ledger, schema, number };
        keys.sequence.stride = own_stride(&keys.ledger, number).filter(|stride| keys.sequence.follows(*stride));
        Ok(keys)
    }

    /// Ends the interleaving of a site that is alone. The sequence goes on after its last key.
    pub fn end_interleaving(&mut self) -> Result<()> {
        if self.ledger.interleaving().is_none() {
            return Ok(());
        }
        definitions::take_back(&self.name, &[KEYS_SPENT, KEYS_INTERLEAVED])?;
        self.sequence.stride = None;
        self.sequence.count_by(1)?;
        self.sequence.release()
    }
}

impl SharedSequence for Keys {
    type Error = Failure;

    fn ledger(&self) -> &Ledger {
        &self.ledger
    }

    fn state(&self) -> SequenceState {
        let Sequence { bounds, type_max, increment, is_indexed, stride, .. } = self.sequence;
        let has_schema = self.schema.is_some();
        SequenceState { bounds, type_max, increment, is_indexed, stride, has_schema, number: self.number }
    }

    fn now_ms(&self) -> u64 {
        run::now_ms()
    }

    fn position(&self) -> Result<i64> {
        self.sequence.position()
    }

    fn has_rows_in(&self, block: Block) -> Result<bool> {
        Ok(self.sequence.greatest_key(block)?.is_some())
    }

    fn has_rows_ahead(&self, block: Block) -> Result<bool> {
        self.sequence.has_rows_ahead(block)
    }

    fn may_begin_at_one(&self) -> Result<bool> {
        Ok(self.sequence.is_unused()? && spi::as_owner(catalog::outdated_sites)?.is_empty())
    }

    fn is_unchanged(&self) -> bool {
        self.sequence.is_unchanged()
    }

    fn is_confined_to(&self, block: Option<Block>) -> bool {
        self.sequence.bounds_for(block) == self.sequence.bounds
    }

    fn append(&mut self, site: SiteId, entry: Entry) -> Result<()> {
        let (kind, to, block) = match entry {
            Entry::Claim(block) => (KEYS_CLAIMED, None, Some(block)),
            Entry::Request => (KEYS_REQUESTED, None, self.ledger.blocks(site).last().copied()),
            Entry::Gift(to, block) => (KEYS_GIVEN, Some(to.0), Some(block)),
            Entry::Spent(block) => (KEYS_SPENT, None, Some(block)),
        };
        self.ledger.record(site, run::now_ms(), entry);
        let keys = block.map(|block| (block.first, block.last));
        catalog::define_for_table(kind, &self.name, &Data { origin: self.origin, to, keys })
    }

    fn append_interleaving(&mut self, site: SiteId, keys: Interleaving, schema: &str) -> Result<()> {
        self.ledger.interleave(site, keys);
        self.number = definitions::own_number(schema)?;
        self.schema = Some(schema.to_owned());
        let keys = if keys.is_from_one { Turns::KeysFromOne(keys) } else { Turns::Keys(keys) };
        let data = Interleaved { origin: self.origin, schema: schema.to_owned(), keys };
        catalog::define_for_table(KEYS_INTERLEAVED, &self.name, &data)
    }

    fn hold(&mut self) -> Result<()> {
        self.sequence.count_by(1)
    }

    fn follow(&mut self, stride: Option<Stride>) -> Result<()> {
        let sequence = &mut self.sequence;
        let before = sequence.stride.take();
        match stride {
            Some(stride) => sequence.interleave(stride)?,
            None if sequence.increment != 1 => sequence.count_by(1)?,
            None => {}
        }
        if sequence.stride != before {
            let users =
                if sequence.is_owned { vec![sequence.table] } else { catalog::tables_of_sequence(sequence.oid)? };
            users.into_iter().for_each(table::invalidate);
        }
        Ok(())
    }

    fn confine(&mut self, block: Option<Block>) -> Result<()> {
        self.sequence.confine(block)
    }

    fn pass_rows(&mut self, block: Block) -> Result<()> {
        self.sequence.pass_rows(block)
    }
}
