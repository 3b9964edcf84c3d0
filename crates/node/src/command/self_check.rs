//! `gundb self-check`

use serde_json::json;

use crate::command::Context;
use crate::command::progress::Counted;
use crate::error::{Error, Kind, Result};
use crate::site::{Task, Walked};

#[derive(Debug, clap::Args)]
pub struct SelfCheck {}

impl SelfCheck {
    pub fn run(self, context: &mut Context) -> Result<()> {
        let site = context.site()?;
        let all: Vec<Walked> =
            context.watched("checking", Counted::Unknown, |_, _| Task::SelfCheck.run(site.as_ref()))?;
        site.close()?;
        let row = |one: &Walked| {
            let [agrees_with, differs_from] = [&one.agrees_with, &one.differs_from].map(|names| json!(names));
            vec![json!(one.name), json!(one.keys), json!(one.differing), agrees_with, differs_from]
        };
        let columns = ["name", "keys", "differing", "agrees_with", "differs_from"];
        context.out.table(&columns, &all.iter().map(row).collect::<Vec<_>>())?;
        context.out.flush()?;
        let failed = all.iter().filter(|one| one.differing > 0 || !one.differs_from.is_empty());
        let failed: Vec<&str> = failed.map(|one| one.name.as_str()).collect();
        if failed.is_empty() {
            return Ok(());
        }
        Err(Error::new(Kind::Differs, format!("there are differences in {}", failed.join(", ")))
            .hint("gundb health says what to do."))
    }
}
