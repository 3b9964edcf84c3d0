//! `gundb invite`

use std::time::Duration;

use gundb_core::phrases::{ADMITTED_ALREADY, GETS_ALL_SCOPES};
use gundb_core::stream_name::SCHEMA_STREAM;
use qrcodegen::{QrCode, QrCodeEcc};
use serde_json::json;

use crate::command::expect::{expect, parse_interval};
use crate::command::forget::parse_duration;
use crate::command::peers::file;
use crate::command::{Context, schema, table, warn};
use crate::error::Result;
use crate::peers::invite::{InviteOptions, invite, remarks};
use crate::peers::peer;
use crate::peers::scopes;
use crate::site::Task;
use crate::site::postgres::connection::{Connection, Value};
use gundb_core::tracked::scope;
use gundb_site::scopes::Remark;
use gundb_transport::postgres::link::NOTICE;

/// Modules of white around a QR code, which readers need.
const QUIET_ZONE: i32 = 4;

#[derive(Debug, clap::Args)]
pub struct Invite {
    /// Name of the device
    name: String,
    /// Address of this site for the device: grpc://host:port, postgres://host/database, file:///directory or
    /// exec:command [default: none, for a site that is a peer already]
    #[arg(long, value_name = "URL")]
    address: Option<String>,
    /// Streams that the device may send: patterns such as '*,!audit*' [default: as before, or all]
    #[arg(long, value_delimiter = ',')]
    push: Option<Vec<String>>,
    /// Streams that the device may get [default: as before, or all]
    #[arg(long, value_delimiter = ',')]
    pull: Option<Vec<String>>,
    /// Scopes that the device may get and send, beside all streams without a scope. Write \, for a comma in a value
    #[arg(long, value_name = "VALUES", conflicts_with_all = ["push", "pull"])]
    scope: Vec<String>,
    /// Accept only the device's own events from it, or those of any site [default: as before, or own]
    #[arg(long, value_parser = ["any", "own"])]
    accept: Option<String>,
    /// Time for which the code is valid: a number with s, min, h or d [default: 1d, for a courier 90d]
    #[arg(long, value_parser = parse_duration, value_name = "TIME")]
    valid: Option<Duration>,
    /// Time for which the device may be silent before gundb health warns [default: as for gundb peer expect]
    #[arg(long, value_parser = parse_interval, value_name = "TIME")]
    expect: Option<Duration>,
    /// Revoke the device that has this name now
    #[arg(long)]
    replace: bool,
    /// Also send a dump of this database's schema, for gundb join --owner. Needs pg_dump
    #[arg(long)]
    schema: bool,
    /// Objects to leave out of that dump, by name
    #[arg(long, value_delimiter = ',', value_name = "NAMES", requires = "schema")]
    schema_skip: Vec<String>,
    /// Print a QR code too, although the output is not a terminal
    #[arg(long)]
    qr: bool,
}

impl Invite {
    pub fn run(mut self, context: &mut Context) -> Result<()> {
        if !self.scope.is_empty() {
            let values = self.scope.iter().map(|list| listed_scopes(context, list)).collect::<Result<Vec<_>>>()?;
            self.pull = Some(scope::patterns(values.iter().flatten().map(String::as_str)));
            self.push = self.pull.clone();
        }
        if self.schema {
            schema::offer(context, &table::connect(context)?, &self.schema_skip)?;
            self.pull.iter_mut().for_each(|patterns| patterns.push(SCHEMA_STREAM.to_owned()));
        }
        let (code, warnings) = match context.url() {
            Some(url) => self.at_database(url)?,
            None => self.at_edge(context)?,
        };
        self.expect.map(|within| expect(context, &self.name, Some(within))).transpose()?;
        for warning in warnings {
            match warning.strip_prefix(NOTICE) {
                Some(notice) => context.note(notice),
                None if warning.contains(ADMITTED_ALREADY) => {
                    warn(context, &warning, "If that device replaces it, run this command again with --replace.");
                }
                None if warning.contains(GETS_ALL_SCOPES) => {
                    warn(context, &warning, "To give it only its own, run this command again with --scope VALUE.");
                }
                None => context.warn(&warning),
            }
        }
        if !context.out.is_json() && (self.qr || context.out.is_terminal()) {
            picture(&code).iter().try_for_each(|line| context.out.line(line))?;
        }
        context.out.tell(json!({ "name": self.name, "code": code }), &code)
    }

    /// Returns the code, and its warnings and notices.
    fn at_database(&self, url: &str) -> Result<(String, Vec<String>)> {
        self.address.as_deref().map(peer::prepare_here).transpose()?;
        let valid = self.valid.map(|valid| format!("{} s", valid.as_secs()));
        let values = [
            Value::Text(&self.name),
            Value::Maybe(self.address.as_deref()),
            Value::Texts(self.push.as_deref()),
            Value::Texts(self.pull.as_deref()),
            Value::Maybe(self.accept.as_deref()),
            Value::Maybe(valid.as_deref()),
        ];
        let connection = Connection::dial(url, None)?;
        let code = connection.transaction(|| {
            if self.replace {
                connection.rows("SELECT FROM gundb.revoke_site($1, false)", &[Value::Text(&self.name)])?;
            }
            connection.run("SET LOCAL client_min_messages = notice")?;
            connection.value("SELECT gundb.invite($1, $2, $3, $4, $5, $6::interval)", &values)
        })?;
        Ok((code, connection.warnings()))
    }

    fn at_edge(&self, context: &Context) -> Result<(String, Vec<String>)> {
        if self.replace {
            let site = context.site()?;
            let warnings: Vec<String> = Task::RevokeSite { name: self.name.clone(), undo: false }.run(site.as_ref())?;
            warnings.iter().for_each(|warning| context.warn(warning));
            site.close()?;
        }
        let edge = context.open_beside_daemon()?;
        let wish = InviteOptions {
            name: self.name.clone(),
            address: self.address.clone(),
            push: self.push.clone(),
            pull: self.pull.clone(),
            accepts_any: self.accept.as_ref().map(|word| word == "any"),
            valid: self.valid,
        };
        let code = invite(&edge, &file(context, None), &wish)?;
        let namesakes = edge.read_keys(|keys| gundb_trust::namesakes(keys, &self.name))?;
        let said = remarks(&edge, &wish)?.into_iter().map(|remark| match remark {
            Remark::Notice(notice) => format!("{NOTICE}{notice}"),
            Remark::Warning(warning, _) => warning,
        });
        let warnings = namesakes.into_iter().map(|namesake| namesake.warning).chain(said).collect();
        edge.close().map(|()| (code, warnings))
    }
}

/// Draws a QR code in black on white, two rows in each line.
fn picture(text: &str) -> Vec<String> {
    // No code is too long for it.
    let Ok(code) = QrCode::encode_text(text, QrCodeEcc::Medium) else { return Vec::new() };
    let all = || -QUIET_ZONE..code.size() + QUIET_ZONE;
    let cell =
        |x, y| [[' ', '▄'], ['▀', '█']][usize::from(code.get_module(x, y))][usize::from(code.get_module(x, y + 1))];
    all().step_by(2).map(|y| format!("\x1b[30;107m{}\x1b[0m", all().map(|x| cell(x, y)).collect::<String>())).collect()
}

/// Returns the scopes that an argument names.
pub(super) fn listed_scopes(context: &Context, list: &str) -> Result<Vec<String>> {
    scopes::split(list, || Ok(context.read()?.streams()?.into_iter().map(|stream| stream.name).collect()))
}
