//! `gundb consume`

use crate::command::{Context, read};
use crate::error::Result;

#[derive(Debug, clap::Args)]
pub struct Consume {
    /// Stream to read
    stream: String,
    /// Name of the consumer; a new one begins at the stream's first event
    consumer: String,
    /// Show only events of this type, and orders to forget; may be repeated. The consumer also passes the others
    #[arg(long = "type", value_name = "TYPE")]
    types: Vec<String>,
    /// Maximum number of events; a transaction is never split
    #[arg(long, default_value_t = 1_000, value_name = "N")]
    limit: usize,
    /// Show the events without moving the consumer
    #[arg(long)]
    peek: bool,
}

impl Consume {
    pub fn run(self, context: &mut Context) -> Result<()> {
        let site = context.site()?;
        let next = site.consume(&self.consumer, &self.stream, &self.types, self.limit, &mut |event| {
            read::tell(context, site.reader(), &event)
        })?;
        // Events count as processed only once they are written out.
        context.out.flush()?;
        if !self.peek {
            site.consumed(&self.consumer, &self.stream, &next)?;
        }
        site.close()
    }
}
