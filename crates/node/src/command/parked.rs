//! `gundb parked`

use gundb_core::quantity;
use serde_json::json;
use uuid::Uuid;

use crate::command::Context;
use crate::error::{Error, Kind, Result};
use crate::site::Site;
use crate::site::postgres::Database;
use crate::site::postgres::consumers::ParkedEvent;

#[derive(Debug, clap::Args)]
pub struct Parked {
    /// Consumer whose events to list [default: all that the role may see]
    consumer: Option<String>,
    /// Make the consumer's parked events due now, or only the one with this id
    #[arg(long, value_name = "ID", num_args = 0..=1, requires = "consumer")]
    retry: Option<Option<Uuid>>,
    /// Give up the event with this id, so that the consumer never gets it
    #[arg(long, value_name = "ID", requires = "consumer", conflicts_with = "retry")]
    discard: Option<Uuid>,
}

impl Parked {
    pub fn run(self, context: &mut Context) -> Result<()> {
        let Some(url) = context.url() else {
            return Err(Error::new(Kind::Usage, "consumers of an edge node cannot park events")
                .hint("Name a PostgreSQL site: gundb --store postgres://user@host/database parked"));
        };
        let database = Box::new(Database::open(url)?);
        if let Some((consumer, id)) = self.consumer.as_deref().zip(self.retry.or(self.discard.map(Some))) {
            let events = database.unpark(consumer, id, self.discard.is_some())?;
            database.close()?;
            let done = if self.discard.is_some() { "discarded" } else { "unparked" };
            return context.out.tell(json!({ done: events }), format!("{} {done}", quantity(events, "event")));
        }
        let row = |ParkedEvent { consumer, stream, id, tries, since, retry_at, behind, reason }| {
            let (id, behind) = (json!(id.to_string()), json!(behind.map(|id| id.to_string())));
            vec![json!(consumer), json!(stream), id, json!(tries), json!(since), json!(retry_at), behind, json!(reason)]
        };
        let rows: Vec<_> = database.parked(self.consumer.as_deref())?.into_iter().map(row).collect();
        context.out.table(&["consumer", "stream", "id", "tries", "since", "retry_at", "behind", "reason"], &rows)
    }
}
