//! `gundb revert`

use gundb_core::Dot;
use serde_json::json;
use uuid::Uuid;

use crate::command::Context;
use crate::error::Result;

#[derive(Debug, clap::Args)]
pub struct Revert {
    /// Stream of the events
    stream: String,
    /// Ids of the events, or what gundb append has printed; to undo a revert, the id of the revert
    #[arg(required = true, value_parser = parse_event)]
    ids: Vec<EventName>,
}

#[derive(Debug, Clone, Copy)]
enum EventName {
    Id(Uuid),
    Dot(Dot),
}

fn parse_event(text: &str) -> Result<EventName, &'static str> {
    let name = text.parse().map(EventName::Id).or_else(|_| text.parse().map(EventName::Dot));
    name.map_err(|_| "expected the id of an event; gundb --json read STREAM shows ids")
}

impl Revert {
    pub fn run(self, context: &mut Context) -> Result<()> {
        let site = context.site()?;
        let id = |name: &EventName| match name {
            EventName::Id(id) => Ok(*id),
            EventName::Dot(dot) => site.reader().id_of(dot),
        };
        let reverts = site.revert(&self.stream, &self.ids.iter().map(id).collect::<Result<Vec<_>>>()?)?;
        site.close()?;
        let row = |revert: &crate::site::Reverted| vec![json!(revert.id.to_string()), json!(revert.dot.to_string())];
        context.out.table(&["id", "dot"], &reverts.iter().map(row).collect::<Vec<_>>())
    }
}
