//! `gundb stream`

use serde_json::json;

use crate::command::{Context, retention};
use crate::error::Result;
use crate::site::StreamRow;

#[derive(Debug, clap::Subcommand)]
pub enum Stream {
    /// Declare a stream
    Create {
        /// Name of the stream
        name: String,
        /// Accept only event types that are defined
        #[arg(long)]
        closed: bool,
    },
    /// List all streams
    List,
    /// Drop a stream's old events at this site, once other sites have them
    Retain(retention::Retain),
    /// List the streams that drop old events, and what holds that up
    Retention,
    /// Let the old events go whose deletion gundb health announces, and confirm that the system clock is right
    ApproveDeletion {
        /// Name of the stream
        name: String,
    },
    /// Make the old changes of a tracked table final, so that sites can drop them (at a PostgreSQL site)
    CloseHistory(retention::CloseHistory),
    /// Give up the events that this site lacks and a peer has dropped, so that later ones can come
    AcceptGap {
        /// Name of the stream
        name: String,
    },
}

impl Stream {
    pub fn run(self, context: &mut Context) -> Result<()> {
        match self {
            Stream::Create { name, closed } => {
                let site = context.site()?;
                let is_new = site.create_stream(&name, closed)?;
                site.close()?;
                let line = format!("stream {name} {}", if is_new { "declared" } else { "already exists" });
                context.out.tell(json!({ "stream": name, "new": is_new }), line)
            }
            Stream::Retain(command) => command.run(context),
            Stream::Retention => retention::list(context),
            Stream::ApproveDeletion { name } => retention::approve_deletion(context, &name),
            Stream::CloseHistory(command) => command.run(context),
            Stream::AcceptGap { name } => retention::accept_gap(context, &name),
            Stream::List => {
                let row = |stream: StreamRow| {
                    let StreamRow { name, events, lanes, types, closed } = stream;
                    vec![json!(name), json!(events), json!(lanes), json!(types), json!(closed)]
                };
                let rows: Vec<_> = context.read()?.streams()?.into_iter().map(row).collect();
                context.out.table(&["stream", "events", "lanes", "types", "closed"], &rows)
            }
        }
    }
}
