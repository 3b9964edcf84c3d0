//! `gundb view keep`, `kept-keys`, `discard-kept` and `accept-kept`

use serde_json::json;

use crate::command::Context;
use crate::command::view::warn_if_partial;
use crate::error::Result;
use crate::site::Task;
use crate::site::postgres::connection::{Connection, Value};
use crate::store::{Edge, KeptChange};

#[derive(Debug, clap::Subcommand)]
pub enum Kept {
    /// Let a view of this site keep what its events gave when they are dropped
    Keep {
        /// Name of the view
        name: String,
    },
    /// List the keys of a kept view to which dropped events gave something
    #[command(name = "kept-keys")]
    Keys {
        /// Name of the view
        name: String,
    },
    /// Delete for good what dropped events gave to a kept view
    #[command(name = "discard-kept")]
    Discard {
        /// Name of the view
        name: String,
        /// Key of the only row to discard
        #[arg(long, required_unless_present = "all", allow_negative_numbers = true)]
        key: Option<String>,
        /// Discard all rows, and keep no more
        #[arg(long, conflicts_with = "key")]
        all: bool,
    },
    /// Go on with the rows of a kept view despite a problem that gundb health names
    #[command(name = "accept-kept")]
    Accept {
        /// Name of the view
        name: String,
        /// The word that health names, such as reverts or repeated, or the id of an order to forget
        problem: String,
    },
}

impl Kept {
    pub fn run(self, context: &mut Context) -> Result<()> {
        let (name, change, outcome) = match self {
            Kept::Keys { name } => return list(context, &name),
            Kept::Keep { name } => (name, KeptChange::Keep, "keeps what dropped events gave"),
            Kept::Discard { name, key: None, .. } => (name, KeptChange::Discard, "has no kept state any more"),
            Kept::Discard { name, key: Some(key), .. } => (name, KeptChange::DiscardRow(key), "has lost that kept row"),
            Kept::Accept { name, problem } => (name, KeptChange::Accept(problem), "goes on with its kept rows"),
        };
        context.run_task::<()>(Task::ChangeKept { view: name.clone(), change })?;
        let site = context.read()?;
        warn_if_partial(context, site.as_ref(), &name)?;
        context.out.tell(json!({ "view": name }), format!("view {name} {outcome}"))
    }
}

fn list(context: &mut Context, name: &str) -> Result<()> {
    let keys: Vec<String> = match context.url() {
        Some(url) => {
            let rows =
                Connection::dial(url, None)?.rows("SELECT gundb.kept_keys($1::regclass)", &[Value::Text(name)])?;
            rows.iter().map(|row| row.parsed(0)).collect::<Result<_>>()?
        }
        None => Edge::open_to_read(&context.store, context.options)?.kept_keys(name)?,
    };
    context.out.table(&["key"], &Vec::from_iter(keys.iter().map(|key| vec![json!(key)])))
}
