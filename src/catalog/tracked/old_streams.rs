//! The own streams of tables that have gained scopes.

use crate::catalog::argument::clock_arg;
use crate::catalog::streams::scope_names::scoped;
use crate::catalog::tracked::declarations::read;
use crate::catalog::{Feature, table_label, views_of};
use crate::error::Result;
use crate::pg::spi::arg;
use gundb_core::Clock;

/// Returns the events that need no copy; None until this site has switched the stream's table.
pub fn copied_events(stream: &str) -> Result<Option<Clock>> {
    if !Feature::OldStreams.is_installed() {
        return Ok(None);
    }
    let statement = "SELECT copied FROM gundb.old_stream WHERE stream = $1";
    read(statement, &[arg::text(stream)], |row| row.clock(1).transpose())?.pop().transpose()
}

pub fn set_copied_events(stream: &str, copied: &Clock) -> Result<()> {
    let statement =
        "INSERT INTO gundb.old_stream VALUES ($1, $2) ON CONFLICT (stream) DO UPDATE SET copied = $2 RETURNING 1";
    read(statement, &[arg::text(stream), clock_arg(copied)?], |_| Some(())).map(drop)
}

/// Returns the groups in which this site has given tables scopes after the backup from which it was restored.
pub fn groups_after_backup() -> Result<Vec<String>> {
    let statement = format!(
        "SELECT DISTINCT data->>'group' FROM ({}) s
          WHERE data->'gained' = 'true' AND site IN (SELECT site FROM gundb.own_run)
            AND key NOT IN (SELECT stream FROM gundb.old_stream) ORDER BY 1",
        scoped()
    );
    if Feature::OldStreams.is_installed() { read(&statement, &[], |row| row.text(1)) } else { Ok(Vec::new()) }
}

/// Names the views and consumers of a stream.
pub fn readers_of(stream: &str) -> Result<Vec<String>> {
    let statement = "SELECT 'consumer ' || name FROM gundb.consumer_state WHERE stream = $1 ORDER BY 1";
    let views = views_of(stream)?.into_iter().map(|view| Ok(format!("view {}", table_label(view.relation)?)));
    views.chain(read(statement, &[arg::text(stream)], |row| row.text(1))?.into_iter().map(Ok)).collect()
}
