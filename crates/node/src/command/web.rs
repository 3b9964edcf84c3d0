//! `gundb web`

use std::net::{Ipv4Addr, SocketAddr};
use std::path::Path;

use serde_json::json;
use tokio::signal::unix::{SignalKind, signal};

use crate::command::Context;
use crate::error::{Kind, Result};
use crate::web::{Console, PORT, Settings, Source};

#[derive(Debug, clap::Args)]
pub struct Web {
    /// Address to listen at [default: 127.0.0.1:7480, or another port if that one is taken]
    #[arg(long, value_name = "ADDRESS")]
    listen: Option<SocketAddr>,
    /// Another host name by which browsers reach the pages, for example through a proxy
    #[arg(long, value_name = "NAME")]
    web_host: Vec<String>,
}

impl Web {
    pub fn run(self, context: &mut Context) -> Result<()> {
        // Report a wrong store here instead of in the browser.
        drop(context.read()?);
        let source = source(context.url(), &context.store, context);
        let at = |address| Console::start(&Settings { address, hosts: self.web_host.clone() }, None);
        let local = |port| SocketAddr::from((Ipv4Addr::LOCALHOST, port));
        let console = match self.listen {
            Some(address) => at(address)?,
            None => match at(local(PORT)) {
                Err(error) if error.kind == Kind::Storage => at(local(0))?,
                started => started?,
            },
        };
        let link = console.link(source)?;
        context.out.tell(json!({ "url": link }), &link)?;
        context.out.flush()?;
        context.note("open this link in a browser; it works once, within a day. Ctrl+C ends the pages");
        wait_for_end()
    }
}

fn source(url: Option<&str>, store: &Path, context: &Context) -> Source {
    match url {
        Some(url) => Source::Database { url: url.to_owned(), role: None },
        None => Source::Store { directory: store.to_owned(), options: context.options },
    }
}

/// Waits for SIGINT or SIGTERM.
fn wait_for_end() -> Result<()> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    runtime.block_on(async {
        let (mut interrupt, mut terminate) = (signal(SignalKind::interrupt())?, signal(SignalKind::terminate())?);
        tokio::select! {
            _ = interrupt.recv() => {}
            _ = terminate.recv() => {}
        }
        Ok(())
    })
}
