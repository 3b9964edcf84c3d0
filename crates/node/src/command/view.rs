//! `gundb view`

use std::path::PathBuf;
use std::sync::Arc;

use gundb_core::{Clock, quantity};
use serde_json::json;

use crate::command::kept::Kept;
use crate::command::progress::Counted;
use crate::command::read_copy;
use crate::command::rows::Rows;
use crate::command::text::{check_json, text_of, text_within};
use crate::command::time::parse_time;
use crate::command::{Context, output, parse_clock};
use crate::error::{Error, Kind, Result};
use crate::site::SiteReader;
use crate::site::inspect::{Conflict, Inspect};
use crate::site::postgres::Database;
use crate::store::Edge;
use crate::view::{Definition, Row, invalid};

/// Maximum bytes of a query.
const QUERY_BYTES_MAX: usize = 16 << 10;

#[derive(Debug, clap::Subcommand)]
pub enum View {
    /// Define a view by a SELECT, for all sites
    #[command(disable_version_flag = true)]
    Define {
        /// Name of the view
        name: String,
        /// Query, such as "SELECT key, count(*) AS events FROM stock GROUP BY key"
        #[arg(required_unless_present = "query_file")]
        query: Option<String>,
        /// File with the query; - is standard input
        #[arg(long, value_name = "FILE", conflicts_with = "query")]
        query_file: Option<PathBuf>,
        /// Version of the definition; a higher one replaces the view at all sites
        #[arg(long, default_value_t = 1)]
        version: i32,
        /// Refuse to append events that the view cannot use, instead of leaving them out
        #[arg(long)]
        strict: bool,
        /// Keep the view at this site
        #[arg(long, conflicts_with = "version")]
        local: bool,
    },
    /// Make all sites build a view of this site
    #[command(disable_version_flag = true)]
    Share {
        /// Name of the view
        name: String,
        /// Version of the definition; a higher one replaces the view at all sites
        #[arg(long, default_value_t = 1)]
        version: i32,
    },
    /// Drop a shared view at all sites
    Withdraw {
        /// Name of the view
        name: String,
    },
    /// Create a view of a stream from folds, at this site
    Create {
        /// Name of the view
        name: String,
        /// Stream of the events
        stream: String,
        /// Columns as JSON, such as '{"on_hand": {"fold": "sum", "value": "qty"}}'
        #[arg(required_unless_present_any = ["columns_file", "reducer"])]
        columns: Option<String>,
        /// File with the columns; - is standard input
        #[arg(long, value_name = "FILE", conflicts_with = "columns")]
        columns_file: Option<PathBuf>,
        /// Key that groups the events into rows, such as 'shop, sku'
        #[arg(long, default_value = "@key")]
        key: String,
        /// Event types to include, separated by commas [default: all]
        #[arg(long, value_delimiter = ',', value_name = "TYPES")]
        types: Option<Vec<String>>,
        /// Condition that events must meet, such as 'qty <> 0'
        #[arg(long)]
        filter: Option<String>,
        /// Event types that delete a row, separated by commas
        #[arg(long, value_delimiter = ',', value_name = "TYPES")]
        delete: Vec<String>,
        /// Event types that begin a row, separated by commas; deletes then win over other events
        #[arg(long, value_delimiter = ',', value_name = "TYPES")]
        begin: Vec<String>,
        /// Refuse to append events that the view cannot fold, instead of leaving them out
        #[arg(long)]
        strict: bool,
        /// SQL function that folds whole rows, such as 'f(jsonb, gundb.event)'; only at PostgreSQL sites
        #[arg(long, value_name = "FUNCTION", conflicts_with_all = ["columns", "columns_file", "types", "filter", "delete", "begin", "strict"])]
        reducer: Option<String>,
    },
    /// List all views
    List,
    /// Show the rows of a view
    Show {
        /// Name of the view
        name: String,
        #[command(flatten)]
        rows: Rows,
    },
    /// Show a view as it was at a time
    At {
        /// Name of the view
        name: String,
        /// Time, such as 2026-11-23T00:41:07+01:00, or 2026-11-23 00:41 in the local time zone
        #[arg(long, required_unless_present = "clock")]
        time: Option<String>,
        /// Clock of the events to include, instead of a time
        #[arg(long, value_parser = parse_clock, conflicts_with = "time")]
        clock: Option<Clock>,
        #[command(flatten)]
        rows: Rows,
    },
    /// Show all states of a row
    History {
        /// Name of the view
        name: String,
        /// Key of the row
        #[arg(allow_negative_numbers = true)]
        key: String,
    },
    /// List the writes that lost against one whose author had not seen them
    Conflicts {
        /// Name of the view, or of a tracked table
        name: String,
        /// Key of the row [default: all rows, which reads the whole stream]
        #[arg(allow_negative_numbers = true)]
        key: Option<String>,
    },
    /// Fold all events again, and compare the result with the view
    Check {
        /// Name of the view
        name: String,
    },
    /// Build a view again from its events
    Rebuild {
        /// Name of the view
        name: String,
    },
    #[command(flatten)]
    Kept(Kept),
    /// Drop a view, but not its stream
    Drop {
        /// Name of the view
        name: String,
    },
    /// Print a hash of a view's rows, which is equal at sites with the same definition and events
    Digest {
        /// Name of the view
        name: String,
    },
    /// List the events that a view cannot fold
    LeftOut {
        /// Name of the view
        name: String,
    },
}

/// Returns a view. If a stream has its name, the error says so.
fn find(site: &dyn SiteReader, name: &str) -> Result<Arc<crate::view::View>> {
    site.view(name).or_else(|error| match site.streams()?.iter().any(|stream| stream.name == name) {
        true => Err(Error::new(Kind::NotFound, format!("\"{name}\" is a stream, not a view")).hint(
            read_copy::hint(site, name)
                .ok()
                .flatten()
                .unwrap_or_else(|| format!("gundb read {name} shows its events, and gundb view list the views.")),
        )),
        false => Err(error),
    })
}

impl View {
    pub fn run(self, context: &mut Context) -> Result<()> {
        match self {
            View::Define { name, query, query_file, version, strict, local } => {
                let query =
                    query_file.map_or(Ok(query.unwrap_or_default()), |file| text_within(&file, QUERY_BYTES_MAX))?;
                let definition = Definition::of_query(&query, strict).map_err(|why| {
                    let hint = context.read().and_then(|site| read_copy::hint_for_query(site.as_ref(), &query));
                    hint.ok().flatten().into_iter().fold(invalid(why), Error::hint)
                })?;
                define(context, &name, (!local).then_some(version), |_| Ok(definition))
            }
            View::Share { name, version } => {
                define(context, &name, Some(version), |site| Ok(find(site, &name)?.definition.clone()))
            }
            View::Withdraw { name } => {
                let site = context.site()?;
                site.withdraw_view(&name)?;
                site.reader().unshared_warning(&name)?.iter().for_each(|warning| context.warn(warning));
                site.close()?;
                context.out.tell(json!({ "view": name }), format!("view {name} withdrawn"))
            }
            View::Create {
                name,
                stream,
                columns,
                columns_file,
                key,
                types,
                filter,
                delete,
                begin,
                strict,
                reducer,
            } => {
                columns
                    .as_ref()
                    .map_or(Ok(()), |text| check_json("the argument with the columns", text, Some("--columns-file")))?;
                let columns = columns
                    .map_or_else(|| columns_file.map(|file| text_of(&file)).transpose(), |text| Ok(Some(text)))?;
                // Ignore the line feed that editors add at the end of a file.
                let columns = columns.unwrap_or_default().trim().to_owned();
                let site = context.site()?;
                let is_new = context.watched("building", Counted::Steps, |_, progress| match reducer {
                    Some(reducer) => site.create_reducer_view(&name, &stream, &reducer, &key),
                    None => {
                        let definition = Definition { stream, key, columns, types, filter, delete, begin, strict };
                        site.create_view(&name, definition, progress)
                    }
                })?;
                if is_new {
                    warn_of_undefined_types(context, site.reader(), &name)?;
                    warn_of_left_out(context, site.reader(), &name)?;
                    site.reader().path_warnings(&name).iter().for_each(|warning| context.warn(warning));
                }
                site.close()?;
                let line = format!("view {name} {}", if is_new { "made" } else { "already exists" });
                context.out.tell(json!({ "view": name, "new": is_new }), line)
            }
            View::List => {
                let row = |(name, definition): (String, Definition)| {
                    let Definition { stream, key, columns, strict, .. } = definition;
                    vec![json!(name), json!(stream), json!(key), json!(columns), json!(strict)]
                };
                let site = context.read()?;
                let views = site.views()?;
                views.iter().try_for_each(|(name, _)| warn_if_partial(context, site.as_ref(), name))?;
                let rows: Vec<_> = views.into_iter().map(row).collect();
                context.out.table(&["view", "stream", "key", "columns", "strict"], &rows)
            }
            View::Show { name, rows } => {
                let site = context.read()?;
                let view = find(site.as_ref(), &name)?;
                warn_if_partial(context, site.as_ref(), &name)?;
                rows.show(context, site.as_ref(), &view, None)
            }
            View::At { name, time, clock, rows } => {
                let site = context.read()?;
                let view = find(site.as_ref(), &name)?;
                let clock = match (clock, time) {
                    (Some(clock), _) => clock,
                    (None, Some(time)) => {
                        site.clock_at(parse_time(&time).map_err(|why| Error::new(Kind::Invalid, why))?)?
                    }
                    (None, None) => site.clock()?,
                };
                warn_if_partial(context, site.as_ref(), &name)?;
                rows.show(context, site.as_ref(), &view, Some(&clock))
            }
            View::History { name, key } => {
                let site = context.read()?;
                let view = find(site.as_ref(), &name)?;
                let mut rows = Vec::new();
                for change in site.view_history(&name, &key)? {
                    let values = change.values.map(|values| Row { key: Vec::new(), values }.json_of_columns(&view));
                    let row = values.map(|text| serde_json::from_str(&text)).transpose().map_err(Error::damaged)?;
                    let coordinates =
                        [change.hlc.to_string(), change.kind, change.id.to_string(), change.dot.to_string()];
                    rows.push(
                        coordinates.into_iter().map(|text| json!(text)).chain([row.unwrap_or_default()]).collect(),
                    );
                }
                context.out.table(&["hlc", "type", "id", "dot", "row"], &rows)
            }
            View::Conflicts { name, key } => conflicts(context, &name, key.as_deref()),
            View::Check { name } => {
                let problems = context.read()?.check_view(&name)?;
                let rows: Vec<_> = problems.iter().map(|(key, problem)| vec![json!(key), json!(problem)]).collect();
                if rows.is_empty() {
                    return context
                        .out
                        .tell(json!({ "view": name, "problems": 0 }), format!("view {name} matches its events"));
                }
                context.out.table(&["key", "problem"], &rows)?;
                context.out.flush()?;
                Err(Error::new(
                    Kind::Differs,
                    format!("view \"{name}\" does not match its events at {}", quantity(rows.len() as u64, "key")),
                )
                .hint(format!("Run gundb view rebuild {name}, and check the disk.")))
            }
            View::Rebuild { name } => {
                let site = context.site()?;
                let rows =
                    context.watched("building", Counted::Steps, |_, progress| site.rebuild_view(&name, progress))?;
                warn_of_left_out(context, site.reader(), &name)?;
                site.close()?;
                context
                    .out
                    .tell(json!({ "view": name, "rows": rows }), format!("view {name} has {}", quantity(rows, "row")))
            }
            View::Kept(command) => command.run(context),
            View::Drop { name } => {
                let site = context.site()?;
                site.drop_view(&name)?;
                site.close()?;
                context.out.tell(json!({ "view": name }), format!("view {name} dropped"))
            }
            View::Digest { name } => {
                let digest = output::digest(context.read()?.view_digest(&name)?);
                context.out.tell(json!({ "view": name, "digest": digest }), &digest)
            }
            View::LeftOut { name } => {
                let left_out = context.read()?.view_left_out(&name)?;
                let rows: Vec<_> = left_out.iter().map(|(dot, why)| vec![json!(dot.to_string()), json!(why)]).collect();
                context.out.table(&["dot", "reason"], &rows)
            }
        }
    }
}

/// Defines a version of a shared view or, without a version, a view of this site.
fn define(
    context: &mut Context,
    name: &str,
    version: Option<i32>,
    definition: impl FnOnce(&dyn SiteReader) -> Result<Definition>,
) -> Result<()> {
    let site = context.site()?;
    let definition = definition(site.reader())?;
    let is_new = context.watched("building", Counted::Steps, |_, progress| match version {
        Some(version) => site.define_view(name, version, definition),
        None => site.create_view(name, definition, progress),
    })?;
    if is_new {
        find(site.reader(), name)?.remarks().iter().for_each(|remark| context.warn(remark));
        warn_of_undefined_types(context, site.reader(), name)?;
        warn_of_left_out(context, site.reader(), name)?;
        warn_of_window(context, site.reader(), name)?;
        site.reader().path_warnings(name).iter().for_each(|warning| context.warn(warning));
    }
    if version.is_some() {
        site.reader().unshared_warning(name)?.iter().for_each(|warning| context.warn(warning));
    }
    site.close()?;
    let outcome = match (is_new, version) {
        (true, _) => "defined",
        (false, Some(_)) => "unchanged: it has this version or a later one, or was withdrawn",
        (false, None) => "already exists",
    };
    context.out.tell(json!({ "view": name, "new": is_new }), format!("view {name} {outcome}"))
}

/// Warns if a view lacks the old events of its stream.
pub(super) fn warn_if_partial(context: &Context, site: &dyn SiteReader, name: &str) -> Result<()> {
    if let Some(before) = site.partial_before_ms(name)?.and_then(crate::site::forgetting::time) {
        context.warn(&format!("view \"{name}\" is partial: this site does not keep its events from before {before}"));
    }
    Ok(())
}

/// Warns if a view's stream has a retention.
fn warn_of_window(context: &Context, site: &dyn SiteReader, name: &str) -> Result<()> {
    let retained = site.retained_streams().unwrap_or_default();
    if !retained.is_empty() {
        let view = find(site, name)?;
        let stream = &view.definition.stream;
        if retained.iter().any(|one| one.stream == *stream) {
            context.warn(&format!("the view shows only the events of stream \"{stream}\" that this site keeps"));
        }
    }
    Ok(())
}

/// Warns if a view that was just built lacks events.
fn warn_of_left_out(context: &Context, site: &dyn SiteReader, name: &str) -> Result<()> {
    let left_out = site.view_left_out(name)?;
    if let Some((_, first)) = left_out.first() {
        let count = quantity(left_out.len() as u64, "event");
        context.warn(&format!("view \"{name}\" lacks {count}, listed by gundb view left-out; the first: {first}"));
    }
    Ok(())
}

/// Warns of event types that a view names, and that its closed stream does not accept.
fn warn_of_undefined_types(context: &Context, site: &dyn SiteReader, name: &str) -> Result<()> {
    let view = find(site, name)?;
    let stream = &view.definition.stream;
    if site.streams()?.iter().any(|row| row.name == *stream && row.closed) {
        let defined = site.event_types(stream)?;
        let defined = defined.iter().map(|kind| kind.name.as_str()).collect();
        for (message, hint) in gundb_core::view_warnings::undefined_types(stream, view.parsed.event_types(), &defined) {
            super::warn(context, &message, &hint);
        }
    }
    Ok(())
}

fn conflicts(context: &mut Context, name: &str, key: Option<&str>) -> Result<()> {
    let found = match context.url() {
        Some(url) => Database::open(url).and_then(|site| site.conflicts(&site.table(name)?, key))?,
        None => Edge::open_to_read(&context.store, context.options)?.view_conflicts(name, key, &|| Ok(()))?,
    };
    let row = |Conflict { kind, key, column, winner, other, .. }| {
        let sides = [winner, other].into_iter().flat_map(|side| [json!(side.value), json!(side.id)]);
        [json!(kind), json!(key), json!(column)].into_iter().chain(sides).collect()
    };
    let columns = ["kind", "key", "column", "winner_value", "winner_id", "other_value", "other_id"];
    context.out.table(&columns, &found.into_iter().map(row).collect::<Vec<_>>())
}
