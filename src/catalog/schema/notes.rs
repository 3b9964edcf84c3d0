//! The notes in `gundb.schema_note`: whom this site follows, and how far it has got.

use crate::catalog::Feature;
use crate::catalog::query::Query;
use crate::error::{Result, internal};
use crate::pg::spi::{Mode, arg};
use gundb_core::migration::Position;
pub use gundb_core::migration::duty::SchemaStage;
use gundb_core::{Dot, as_text};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use uuid::Uuid;

/// A value of which a site has at most one. It is read and written as of now.
pub trait SchemaNote: Serialize + DeserializeOwned {
    const NAME: &str;

    fn read() -> Result<Option<Self>> {
        if !Feature::SchemaNotes.is_installed() {
            return Ok(None);
        }
        let text = run("SELECT value::text FROM gundb.schema_note WHERE name = $1", &[Self::NAME])?;
        text.as_deref().map(parse).transpose()
    }

    fn exists() -> Result<bool> {
        Ok(Feature::SchemaNotes.is_installed()
            && run("SELECT name FROM gundb.schema_note WHERE name = $1", &[Self::NAME])?.is_some())
    }

    fn write(&self) -> Result<()> {
        let statement = "INSERT INTO gundb.schema_note VALUES ($1, $2::jsonb)
                         ON CONFLICT (name) DO UPDATE SET value = excluded.value RETURNING name";
        run(statement, &[Self::NAME, &to_json(self)?]).map(drop)
    }

    fn delete() -> Result<()> {
        run("DELETE FROM gundb.schema_note WHERE name = $1 RETURNING name", &[Self::NAME]).map(drop)
    }
}

fn run(statement: &str, texts: &[&str]) -> Result<Option<String>> {
    let args = Vec::from_iter(texts.iter().map(|text| arg::text(text)));
    Ok(Query::owner(Mode::Latest).rows(statement, &args, |row| row.text(1))?.pop())
}

fn parse<T: SchemaNote>(text: &str) -> Result<T> {
    serde_json::from_str(text).map_err(|why| internal(format!("gundb.schema_note holds a damaged row: {why}")))
}

pub fn to_json(value: &impl Serialize) -> Result<String> {
    serde_json::to_string(value).map_err(|why| internal(why.to_string()))
}

/// The arguments of `follow_schema`.
#[derive(Serialize, Deserialize, Clone)]
pub struct Following {
    pub name: String,
    /// None until the peer of that name has answered.
    pub author: Option<Uuid>,
    pub owner: String,
    pub until: Option<u32>,
}

impl SchemaNote for Following {
    const NAME: &str = "following";
}

/// The mark that `follow_schema` was ever called for another site.
#[derive(Serialize, Deserialize)]
pub struct HasFollowed(pub bool);

impl SchemaNote for HasFollowed {
    const NAME: &str = "has followed";
}

/// The steps that this site has done. It is written in the transaction of each.
#[derive(Serialize, Deserialize, Clone, Default)]
pub struct SchemaProgress {
    pub position: Position,
    /// Number of the last step that the site had when it began to follow.
    pub start: u32,
    pub stage: SchemaStage,
    /// Statements of the dump that have yet to run.
    #[serde(default)]
    pub afterwards: Vec<String>,
    /// The last statements that were left out, each with the reason.
    pub skipped: Vec<String>,
}

impl SchemaNote for SchemaProgress {
    const NAME: &str = "progress";
}

/// The first own event of each lane that has come back, until the worker has compared them with the scripts.
#[derive(Serialize, Deserialize, Default)]
pub struct ReturnedLanes(BTreeMap<String, FirstReturned>);

#[derive(Serialize, Deserialize)]
struct FirstReturned(#[serde(with = "as_text")] Dot);

impl SchemaNote for ReturnedLanes {
    const NAME: &str = "returned lanes";
}

impl ReturnedLanes {
    /// Adds events, which are in the order of their lanes. Other transactions may add and take meanwhile.
    pub fn add(dots: impl Iterator<Item = Dot>) -> Result<()> {
        let mut firsts = BTreeMap::new();
        dots.for_each(|dot| _ = firsts.entry(format!("{} {}", dot.stream, dot.lane)).or_insert(FirstReturned(dot)));
        let statement = "INSERT INTO gundb.schema_note AS note VALUES ($1, $2::jsonb)
                         ON CONFLICT (name) DO UPDATE SET value = excluded.value || note.value RETURNING name";
        run(statement, &[Self::NAME, &to_json(&firsts)?]).map(drop)
    }

    /// Deletes the note, and returns its events.
    pub fn take() -> Result<Vec<Dot>> {
        let taken = run("DELETE FROM gundb.schema_note WHERE name = $1 RETURNING value::text", &[Self::NAME])?;
        let firsts = taken.as_deref().map(parse::<Self>).transpose()?.unwrap_or_default();
        Ok(firsts.0.into_values().map(|first| first.0).collect())
    }
}

/// The steps that have missed rows which this site may not write, each with their table and scope.
#[derive(Serialize, Deserialize, Default)]
pub struct UnmarkedRows(pub BTreeSet<(u32, String, String)>);

impl SchemaNote for UnmarkedRows {
    const NAME: &str = "unmarked rows";
}

/// The error of the last attempt to run an entry.
#[derive(Serialize, Deserialize)]
pub struct StepFailure {
    /// Id of the entry; nil for tracking tables.
    pub entry: Uuid,
    /// The reason, which quotes no row and no script.
    pub reason: String,
    /// The beginning of the statement.
    pub statement: Option<String>,
    /// True if the cause is a lock, or the end of the process.
    pub is_passing: bool,
}

impl SchemaNote for StepFailure {
    const NAME: &str = "failure";
}

/// The mark that a step is outstanding.
#[derive(Serialize, Deserialize, Clone, Copy, PartialEq, Eq)]
pub struct OutstandingStep {
    /// Time since which later events wait for the step; None if they do not.
    pub blocks_since_ms: Option<u64>,
}

impl OutstandingStep {
    const BLOCKS_MS: u64 = 600_000;

    pub fn blocks(self, now_ms: u64) -> bool {
        self.blocks_since_ms.is_some_and(|since_ms| since_ms.abs_diff(now_ms) < Self::BLOCKS_MS)
    }

    /// Changes the mark, unless a step has arrived since it was read.
    pub fn replace(old: Option<Self>, new: Option<Self>) -> Result<()> {
        let delete = "DELETE FROM gundb.schema_note WHERE name = $1 AND value = $2::jsonb RETURNING name";
        let insert = "INSERT INTO gundb.schema_note VALUES ($1, $2::jsonb) ON CONFLICT DO NOTHING RETURNING name";
        old.iter().try_for_each(|old| run(delete, &[Self::NAME, &to_json(old)?]).map(drop))?;
        new.iter().try_for_each(|new| run(insert, &[Self::NAME, &to_json(new)?]).map(drop))
    }
}

impl SchemaNote for OutstandingStep {
    const NAME: &str = "outstanding";
}

/// The hash of the frameworks' lists of migrations, as this site's steps have last sent them.
#[derive(Serialize, Deserialize, PartialEq)]
pub struct SentLists(pub Uuid);

impl SchemaNote for SentLists {
    const NAME: &str = "lists";
}
