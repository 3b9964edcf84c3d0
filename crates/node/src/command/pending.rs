//! `gundb pending`

use gundb_core::{Hlc, quantity};
use serde_json::json;

use crate::command::time::parse_stamp;
use crate::command::{Context, warn};
use crate::error::Result;
use crate::site::Task;

#[derive(Debug, clap::Args)]
pub struct Pending {
    /// Retry everything that waits
    #[arg(long)]
    retry: bool,
    /// Accept events that wait for their time and are at most a day ahead; this site's clock moves past them
    #[arg(long)]
    accept: bool,
    /// Accept events up to this time, however far ahead it is, such as 2030-05-01T00:00:00.000Z
    #[arg(long, value_parser = parse_stamp, value_name = "STAMP", requires = "accept")]
    until: Option<Hlc>,
    /// Dismiss events that wait for their time and have arrived again, after gundb restamp at their site
    #[arg(long, conflicts_with_all = ["accept", "retry"])]
    dismiss: bool,
    /// Dismiss also events that have not arrived again, and may exist nowhere else
    #[arg(long, requires = "dismiss")]
    force: bool,
}

impl Pending {
    pub fn run(self, context: &mut Context) -> Result<()> {
        if self.dismiss {
            let site = context.site()?;
            let (transactions, left): (u64, u64) = Task::DismissPending { force: self.force }.run(site.as_ref())?;
            site.close()?;
            if left > 0 {
                let message =
                    format!("some transactions still wait ({left}), because their restamped events have not arrived");
                let hint = "Run gundb restamp at their site, exchange events, and repeat this. Events that a retention \
                            has dropped there do not come again, and may exist only here. To dismiss the \
                            transactions for good: gundb pending --dismiss --force";
                warn(context, &message, hint);
            }
            let document = json!({ "dismissed": transactions, "left": left });
            return context.out.tell(document, format!("{} dismissed", quantity(transactions, "transaction")));
        }
        if self.retry || self.accept {
            let site = context.site()?;
            let task = match self.until {
                Some(until) => Task::AcceptPendingUntil { until },
                None => Task::RetryPending { accept: self.accept },
            };
            let taken: u64 = task.run(site.as_ref())?;
            site.close()?;
            return context.out.tell(json!({ "taken": taken }), format!("{} applied", quantity(taken, "transaction")));
        }
        let site = context.read()?;
        let row = |crate::site::Pending { kind, view, key, dot, id, reason, .. }| {
            // A locked table of names must not hide what is pending.
            let author = dot.and_then(|dot| site.site_name(dot.site).ok());
            let dot = dot.map(|dot| dot.to_string());
            vec![json!(kind), json!(view), json!(key), json!(dot), json!(reason), json!(id), json!(author)]
        };
        let rows: Vec<_> = site.pending()?.into_iter().map(row).collect();
        context.out.table(&["kind", "view", "key", "dot", "reason", "id", "site"], &rows)
    }
}
