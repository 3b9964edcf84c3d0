//! `gundb event`

use std::path::PathBuf;

use serde_json::{Value, json};

use crate::command::Context;
use crate::command::text::{check_json, text_of};
use crate::error::{Error, Kind, Result};
use crate::site::{EventType, SiteReader};

#[derive(Debug, clap::Subcommand)]
pub enum Event {
    /// Define an event type, or a new version of it
    Define {
        /// Stream of the event type
        stream: String,
        /// Name of the event type
        #[arg(value_name = "TYPE")]
        kind: String,
        /// JSON Schema (draft 2020-12) of the data [default: any data]
        #[arg(long, conflicts_with = "schema_file")]
        schema: Option<String>,
        /// File with the schema; - is standard input
        #[arg(long, value_name = "FILE")]
        schema_file: Option<PathBuf>,
    },
    /// Make views, reads and consumers see old events of a type in a new form
    Upcast {
        /// Stream of the event type
        stream: String,
        /// Name of the event type
        #[arg(value_name = "TYPE")]
        kind: String,
        /// Version of the type that the upcast leads to
        #[arg(value_name = "VERSION")]
        to_version: i32,
        /// JSON array of rules, such as [{"rename": "qty", "to": "quantity"}]
        mapping: String,
    },
    /// Show the version and schema of an event type, or of all types of the stream
    Show {
        /// Stream of the event type
        stream: String,
        /// Name of the event type
        #[arg(value_name = "TYPE")]
        kind: Option<String>,
    },
}

fn warn_of_paths(context: &Context, site: &dyn SiteReader, stream: &str) {
    for (name, _) in site.views().unwrap_or_default().iter().filter(|(_, view)| view.stream == stream) {
        site.path_warnings(name).iter().for_each(|warning| context.warn(warning));
    }
}

impl Event {
    pub fn run(self, context: &mut Context) -> Result<()> {
        match self {
            Event::Define { stream, kind, schema, schema_file } => {
                schema.as_ref().map_or(Ok(()), |schema| check_json("--schema", schema, Some("--schema-file")))?;
                let schema =
                    schema.map_or_else(|| schema_file.map(|file| text_of(&file)).transpose(), |text| Ok(Some(text)))?;
                let site = context.site()?;
                let version = site.define_event(&stream, &kind, schema.as_deref())?;
                warn_of_paths(context, site.reader(), &stream);
                site.close()?;
                let line = format!("{kind}, version {version}");
                context.out.tell(json!({ "stream": stream, "type": kind, "version": version }), line)
            }
            Event::Upcast { stream, kind, to_version, mapping } => {
                let site = context.site()?;
                site.define_upcast(&stream, &kind, to_version, &mapping)?;
                warn_of_paths(context, site.reader(), &stream);
                if let Some(inviter) = site.reader().distrusting_inviter()? {
                    context.warn(&format!(
                        "site \"{inviter}\" ignores this upcast, because it has invited this device with accept = own; \
                         to give all sites the same rows, define it there too"
                    ));
                }
                site.close()?;
                let line = format!("{kind}, upcast to version {to_version}");
                context.out.tell(json!({ "stream": stream, "type": kind, "version": to_version }), line)
            }
            Event::Show { stream, kind } => {
                let types = context.read()?.event_types(&stream)?;
                if let Some(kind) = kind.as_ref().filter(|kind| types.iter().all(|known| known.name != **kind)) {
                    return Err(Error::new(
                        Kind::NotFound,
                        format!("stream \"{stream}\" has no event type \"{kind}\""),
                    ));
                }
                let shown_types = types.iter().filter(|known| kind.as_ref().is_none_or(|kind| *kind == known.name));
                let row = |known: &EventType| {
                    let schema = known.schema.as_deref().and_then(|schema| serde_json::from_str::<Value>(schema).ok());
                    vec![json!(known.name), json!(known.version), schema.unwrap_or(Value::Null)]
                };
                context.out.table(&["type", "version", "schema"], &shown_types.map(row).collect::<Vec<_>>())
            }
        }
    }
}
