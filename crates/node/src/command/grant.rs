//! `gundb grant`

use std::path::{Path, PathBuf};

use axum::http::Method;
use gundb_transport::grpc::Token;
use serde::Deserialize;
use serde_json::json;
use toml_edit::{Array, Table, value};

use crate::command::peers::file;
use crate::command::{Context, warn};
use crate::error::{Error, Kind, Result};
use crate::http::client::Client;
use crate::peers::config::{self, Config};
use crate::peers::edit::Edit;
use crate::peers::error::CommandError;
use crate::store::Edge;
use crate::store::transaction::random;

#[derive(Debug, clap::Args)]
pub struct Grant {
    /// Configuration file [default: gundb.toml in the store]
    #[arg(long, global = true, value_name = "FILE", env = "GUNDB_CONFIG")]
    config: Option<PathBuf>,
    #[command(subcommand)]
    action: Action,
}

#[derive(Debug, clap::Subcommand)]
enum Action {
    /// Add a grant, and print its token, which is not stored
    Add(Add),
    /// List all grants
    List,
    /// Drop a grant, which ends its open calls
    Drop {
        /// Name of the grant
        name: String,
    },
}

#[derive(Debug, clap::Args)]
#[command(group = clap::ArgGroup::new("use").required(true).multiple(true))]
struct Add {
    /// Name of the grant
    name: String,
    /// Let a program append, read, revert and consume, by HTTP or gRPC
    #[arg(long, group = "use")]
    application: bool,
    /// Let a site connect, and exchange its own events
    #[arg(long, group = "use")]
    peer: bool,
    /// Let a person log in to the console with these rights
    #[arg(long, group = "use", value_parser = ["look", "work", "administer"], value_name = "RIGHTS")]
    console: Option<String>,
    /// Streams that it may append to or send: patterns such as '*,!audit*'; '!*' for none [default: all]
    #[arg(long, value_delimiter = ',')]
    push: Vec<String>,
    /// Streams that it may read [default: all]
    #[arg(long, value_delimiter = ',')]
    pull: Vec<String>,
    /// Let the program define those streams, their event types and their views
    #[arg(long, requires = "application")]
    define: bool,
    /// Origin of a web page that may use the token, such as http://localhost:8000 [default: none]
    #[arg(long, requires = "application", value_name = "ORIGIN")]
    origin: Vec<String>,
}

impl Grant {
    pub fn run(self, context: &mut Context) -> Result<()> {
        if context.url().is_some() {
            return Err(Error::new(Kind::Invalid, "gundb grant is for edge stores")
                .hint("At a PostgreSQL site, use roles, and gundb.grant_peer for peers."));
        }
        if !Edge::is_in(&context.store) {
            return Err(Error::new(Kind::NotFound, format!("there is no store in {}", context.store.display()))
                .hint("Create it with gundb init --store DIR --name NAME"));
        }
        let path = file(context, self.config);
        match self.action {
            Action::Add(grant) => grant.run(context, &path),
            Action::List => list(context, &path),
            Action::Drop { name } => {
                let mut edit = Edit::open(&path).map_err(CommandError::from)?;
                if !edit.drop_grant(&name).map_err(CommandError::from)? {
                    return Err(Error::new(Kind::NotFound, format!("grant \"{name}\" does not exist"))
                        .hint("gundb grant list shows the grants."));
                }
                edit.save().map_err(CommandError::from)?;
                put_into_force(context, &name, false)?;
                context.out.tell(json!({ "grant": name }), format!("grant {name} dropped"))
            }
        }
    }
}

impl Add {
    fn run(self, context: &mut Context, path: &Path) -> Result<()> {
        let name = &self.name;
        if Config::read(path).map_err(CommandError::from)?.grants.iter().any(|grant| grant.name == *name) {
            return Err(Error::new(Kind::Conflict, format!("grant \"{name}\" already exists"))
                .hint(format!("For a new token or other rights, first run gundb grant drop {name}")));
        }
        let token = uuid::Uuid::from_bytes(random()?).simple().to_string();
        let hash = Token::of_text(&token).map(|token| token.hash()).unwrap_or_default();
        let mut edit = Edit::open(path).map_err(CommandError::from)?;
        edit.add_grant(self.table(&hash)).and_then(|()| edit.save()).map_err(CommandError::from)?;
        // The grant exists now, so its token must be printed.
        if let Err(error) = put_into_force(context, name, true) {
            warn(context, &error.message, &error.hint.unwrap_or_default());
        }
        context.out.tell(json!({ "grant": name, "token": token }), &token)
    }

    fn table(&self, token_hash: &str) -> Table {
        let mut table = Table::new();
        table["name"] = value(&self.name);
        table["token_hash"] = value(token_hash);
        table["peer"] = value(self.peer);
        for (word, is_set) in [("application", self.application), ("define", self.define)] {
            if is_set {
                table[word] = value(true);
            }
        }
        for (word, list) in [("push", &self.push), ("pull", &self.pull), ("origins", &self.origin)] {
            if !list.is_empty() {
                table[word] = value(list.iter().collect::<Array>());
            }
        }
        if let Some(rights) = &self.console {
            table["console"] = value(rights);
        }
        table
    }
}

fn list(context: &mut Context, path: &Path) -> Result<()> {
    let row = |grant: &config::Grant| {
        let console = grant.console.map(|rights| format!("{rights:?}").to_lowercase());
        let uses = [json!(grant.name), json!(grant.application), json!(grant.is_peer()), json!(console)];
        [uses, [json!(grant.push), json!(grant.pull), json!(grant.define), json!(grant.origins)]].concat()
    };
    let rows: Vec<_> = Config::read(path).map_err(CommandError::from)?.grants.iter().map(row).collect();
    context.out.table(&["grant", "application", "peer", "console", "push", "pull", "define", "origins"], &rows)
}

/// Makes the store's daemon, if one runs, read its grants now. Fails unless it then has this grant, or lacks it.
fn put_into_force(context: &Context, name: &str, must_exist: bool) -> Result<()> {
    #[derive(Deserialize)]
    struct Reloaded {
        grants: Vec<String>,
    }
    let unchanged = |why: Error| {
        let hint = why.hint.unwrap_or_else(|| "Correct that. The daemon reads its file when it changes.".to_owned());
        Error::new(why.kind, format!("the file was changed, but the daemon's grants were not: {}", why.message))
            .hint(hint)
    };
    let Some(daemon) = Client::of(&context.store).map_err(unchanged)? else { return Ok(()) };
    let Reloaded { grants } = daemon.call(Method::POST, &["grants", "reload"], &json!({})).map_err(unchanged)?;
    if grants.iter().any(|grant| grant == name) != must_exist {
        let other = Error::new(Kind::Conflict, "it reads another configuration file");
        return Err(unchanged(other.hint("Repeat the command with the --config of gundb run.")));
    }
    Ok(())
}
