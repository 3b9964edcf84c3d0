//! `gundb forget`, `gundb forgotten`, `gundb acknowledge` and `gundb retire`

use std::time::Duration;

use gundb_core::forget::{Decision, Target};
use gundb_core::milliseconds::DAY_MS;
use gundb_core::quantity;
use serde_json::{Value, json};
use uuid::Uuid;

use crate::command::Context;
use crate::error::Result;
use crate::site::forgetting::{Forgetting, ORDER_COLUMNS, RECEIPT_COLUMNS};
use crate::site::{Ordered, Task};
use crate::store::Edge;

/// Warning for a waiting time that may end before the next exchange.
const SHORT_WAIT: &str = "late changes may now be destroyed before they are sent; if one gives a forgotten row another \
                          parent, that row is lost without a warning";

#[derive(Debug, clap::Args)]
pub struct Forget {
    /// Stream of the events
    stream: String,
    /// Forget all events of this key, also those that other sites write before they hear of it
    #[arg(long, required_unless_present = "ids", conflicts_with = "ids")]
    key: Option<String>,
    /// Forget the events with these ids instead; the id of an earlier order stands for its events
    #[arg(long, value_delimiter = ',')]
    ids: Vec<Uuid>,
    /// Paths that stay, such as sku,qty
    #[arg(long, value_delimiter = ',', value_name = "PATHS")]
    keep: Vec<String>,
}

#[derive(Debug, clap::Args)]
pub struct Forgotten {
    #[command(subcommand)]
    action: Option<Action>,
}

#[derive(Debug, clap::Subcommand)]
enum Action {
    /// Keep this site from destroying the content of an order; it stays hidden
    Stop(Order),
    /// Let this site destroy the content of an order that is stopped
    Approve(Order),
    /// Append the content of an order anew, for all sites
    Restore(Order),
    /// Show for each site the number of events of an order, and when it destroyed their content
    Receipt(Order),
    /// Set the time between the arrival of an order and the destruction of the content
    After {
        /// A number with s, min, h or d; at first it is 7d
        #[arg(value_parser = parse_duration)]
        time: Duration,
    },
}

#[derive(Debug, clap::Args)]
struct Order {
    /// Id of the order
    id: Uuid,
}

#[derive(Debug, clap::Args)]
pub struct Acknowledge {}

#[derive(Debug, clap::Args)]
pub struct Retire {
    /// Name or UUID of the site
    site: String,
}

impl Forget {
    pub fn run(self, context: &mut Context) -> Result<()> {
        let target = Target::of(self.key.as_deref(), self.ids)?;
        let keep: Vec<String> = self.keep.iter().map(|path| path.trim().to_owned()).collect();
        let ordered: Ordered = context.run_task(Task::forget(self.stream, target, keep))?;
        ordered.warnings.iter().for_each(|warning| context.warn(warning));
        let line = format!("{} forgotten by order {}", quantity(ordered.events, "event"), ordered.id);
        context.out.tell(json!({ "id": ordered.id.to_string(), "events": ordered.events }), line)
    }
}

impl Forgotten {
    pub fn run(self, context: &mut Context) -> Result<()> {
        match self.action {
            Some(Action::Stop(Order { id })) => context.run_task(Task::Decide { id, decision: Decision::Stop }),
            Some(Action::Approve(Order { id })) => context.run_task(Task::Decide { id, decision: Decision::Approve }),
            Some(Action::After { time }) => {
                context.run_task::<()>(Task::SetForgetAfter { time })?;
                if time < Duration::from_millis(DAY_MS) {
                    context.warn(SHORT_WAIT);
                }
                Ok(())
            }
            Some(Action::Restore(Order { id })) => {
                let (events, warnings): (u64, Vec<String>) = context.run_task(Task::Restore { id })?;
                warnings.iter().for_each(|warning| context.warn(warning));
                context.out.tell(json!({ "events": events }), format!("{} appended anew", quantity(events, "event")))
            }
            Some(Action::Receipt(Order { id })) => list(context, &RECEIPT_COLUMNS, |site| site.receipt(id)),
            None => list(context, &ORDER_COLUMNS, |site| site.orders()),
        }
    }
}

/// Prints the rows that a site returns.
fn list(
    context: &mut Context,
    columns: &[&str],
    read: impl Fn(&dyn Forgetting) -> Result<Vec<Vec<Option<String>>>>,
) -> Result<()> {
    // Opening a store for writing destroys what is due. If a daemon has it, the daemon does.
    let rows = match context.site_unchecked() {
        Err(_) if context.url().is_none() => read(&Edge::open_to_read(&context.store, context.options)?)?,
        site => read(site?.reader().forgetting())?,
    };
    let rows = rows.into_iter().map(|row| row.into_iter().map(Value::from).collect());
    context.out.table(columns, &rows.collect::<Vec<_>>())
}

impl Acknowledge {
    pub fn run(self, context: &mut Context) -> Result<()> {
        context.run_task(Task::Acknowledge)
    }
}

impl Retire {
    pub fn run(self, context: &mut Context) -> Result<()> {
        let warnings: Vec<String> = context.run_task(Task::RetireSite { name: self.site })?;
        warnings.iter().for_each(|warning| context.warn(warning));
        Ok(())
    }
}

pub(super) fn parse_duration(text: &str) -> Result<Duration, &'static str> {
    let seconds = [("s", 1), ("min", 60), ("h", 3_600), ("d", 86_400)]
        .into_iter()
        .find_map(|(unit, seconds)| Some(u64::from(text.strip_suffix(unit)?.trim().parse::<u32>().ok()?) * seconds));
    seconds.map(Duration::from_secs).ok_or("expected a whole number with s, min, h or d, such as 7d")
}
