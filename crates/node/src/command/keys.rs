//! `gundb key`, `gundb sites`, `gundb revoke`, `gundb revoked` and `gundb take-back`

use bech32::{Bech32, Hrp};
use gundb_core::quantity;
use gundb_trust::Code;
use serde_json::{Value, json};
use uuid::Uuid;

use crate::command::{Context, time};
use crate::error::{Error, Kind, Result};
use crate::site::Task;
use crate::site::postgres::connection::Connection;
use crate::site::trust::{EVENT_COLUMNS, REVOCATION_COLUMNS, Rows, SITE_COLUMNS, Trust};
use crate::store::Edge;

#[derive(Debug, clap::Args)]
pub struct Key {
    /// Print the secret key instead, as the code with which gundb join restores it; keep it in a safe
    #[arg(long)]
    recovery: bool,
    /// Print it as the program age reads it: the recipient, or with --recovery the identity
    #[arg(long)]
    age: bool,
    /// Let a new key of another site sign its events, here and at the sites that this one has invited
    #[arg(long, num_args = 2, action = clap::ArgAction::Set, value_names = ["SITE", "KEY"])]
    #[arg(conflicts_with_all = ["recovery", "age"])]
    accept: Vec<String>,
    /// Set whether the events of sites that sign count here only with their signatures
    #[arg(long, value_name = "WHEN", value_parser = ["on", "off", "auto"])]
    #[arg(conflicts_with_all = ["recovery", "age", "accept"])]
    require_signatures: Option<String>,
}

#[derive(Debug, clap::Args)]
pub struct Sites {
    /// Show the state of each site instead, also of those that are no peers
    #[arg(long)]
    status: bool,
}

#[derive(Debug, clap::Args)]
pub struct Revoke {
    /// Name or UUID of the site; a name also withdraws the code that is open for it
    site: String,
    /// Take this site's revocation back, with its reverts
    #[arg(long)]
    undo: bool,
}

#[derive(Debug, clap::Args)]
pub struct Revoked {
    /// List the events of this site that were reverted because of its revocation
    site: Option<String>,
    /// Bring these events back
    #[arg(long, requires = "site")]
    restore: bool,
    /// Only those with an earlier time, by that site's clock
    #[arg(long, requires = "restore", value_name = "TIME", value_parser = time::parse_time)]
    before: Option<u64>,
    /// Only those with these ids
    #[arg(long, requires = "restore", value_delimiter = ',')]
    ids: Option<Vec<Uuid>>,
}

#[derive(Debug, clap::Args)]
pub struct TakeBack {
    /// Name or UUID of the peer that is to bring the events, also unsigned ones; it must be in the right hands
    #[arg(required_unless_present = "give_up")]
    site: Option<String>,
    /// Do without the events instead, and send to devices again
    #[arg(long, conflicts_with = "site")]
    give_up: bool,
}

impl Key {
    pub fn run(self, context: &mut Context) -> Result<()> {
        if let [site, key] = self.accept.as_slice() {
            context.run_task::<()>(Task::AcceptKey { name: site.clone(), key: key.clone() })?;
            return context.out.tell(json!({ "site": site, "key": key }), format!("this key now signs for {site}"));
        }
        if let Some(setting) = self.require_signatures {
            let is_required = (setting != "auto").then_some(setting == "on");
            context.run_task::<()>(Task::RequireSignatures { setting: is_required })?;
            return context
                .out
                .tell(json!({ "require_signatures": setting }), format!("require signatures: {setting}"));
        }
        let site = open(context, Context::open_beside_daemon)?;
        let for_age = |prefix, bytes: [u8; 32]| {
            let text = bech32::encode::<Bech32>(Hrp::parse_unchecked(prefix), &bytes);
            text.map_err(|why| Error::new(Kind::Invalid, why.to_string()))
        };
        if self.recovery {
            let mut text = site.recovery_code()?;
            if self.age
                && let Code::Recovery(_, secret, _) = text.parse()?
            {
                text = for_age("age-secret-key-", secret.opener())?.to_uppercase();
            }
            return context.out.tell(json!({ "secret": text }), &text);
        }
        let key = site.site_key()?;
        let text = if self.age { for_age("age", key.recipient().unwrap_or_default())? } else { key.to_string() };
        context.out.tell(json!({ "key": text, "fingerprint": key.fingerprint().to_string() }), &text)
    }
}

impl Sites {
    pub fn run(self, context: &mut Context) -> Result<()> {
        if self.status {
            return super::health::site_states(context);
        }
        show(context, &SITE_COLUMNS, read(context)?.sites()?)
    }
}

impl Revoke {
    pub fn run(self, context: &mut Context) -> Result<()> {
        let site = context.site_unchecked()?;
        let warnings: Vec<String> = Task::RevokeSite { name: self.site, undo: self.undo }.run(site.as_ref())?;
        warnings.iter().for_each(|warning| context.warn(warning));
        show(context, &REVOCATION_COLUMNS, site.reader().trust().revocations()?)
    }
}

impl Revoked {
    pub fn run(self, context: &mut Context) -> Result<()> {
        match self.site {
            None => show(context, &REVOCATION_COLUMNS, read(context)?.revocations()?),
            Some(site) if !self.restore => show(context, &EVENT_COLUMNS, read(context)?.revoked_events(&site)?),
            Some(site) => {
                let task = Task::RestoreRevoked { name: site, before_ms: self.before, ids: self.ids };
                let events: u64 = context.run_task(task)?;
                context.out.tell(json!({ "events": events }), format!("{} brought back", quantity(events, "event")))
            }
        }
    }
}

impl TakeBack {
    pub fn run(self, context: &mut Context) -> Result<()> {
        let (outcome, task) = match self.site {
            Some(name) => (format!("will come back with the next exchange with {name}"), Task::TakeBackEvents { name }),
            None => ("given up".to_owned(), Task::GiveUpEvents),
        };
        let events: u64 = context.run_task(task)?;
        context.out.tell(json!({ "events": events }), format!("{} {outcome}", quantity(events, "event")))
    }
}

fn show(context: &mut Context, columns: &[&str], rows: Rows) -> Result<()> {
    let rows = rows.into_iter().map(|row| row.into_iter().map(Value::from).collect());
    context.out.table(columns, &rows.collect::<Vec<_>>())
}

/// Connects to a PostgreSQL site, or opens an edge store in the given way.
fn open(context: &Context, open_edge: fn(&Context) -> Result<Edge>) -> Result<Box<dyn Trust>> {
    Ok(match context.url() {
        Some(url) => Box::new(Connection::dial(url, None)?),
        None => Box::new(open_edge(context)?),
    })
}

fn read(context: &Context) -> Result<Box<dyn Trust>> {
    open(context, |context| Edge::open_to_read(&context.store, context.options))
}
