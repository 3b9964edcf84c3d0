//! The command that makes a read copy of a tracked table, as a hint for somebody who has looked for the table itself.

use gundb_core::definitions::TABLE_TRACKED;
use gundb_core::stream_name::SYSTEM_STREAM;
use gundb_core::tracked::{ADD, Layout};
use serde_json::{Map, Value, json};

use crate::error::Result;
use crate::site::{Page, SiteReader};

/// Maximum definitions of a table that are read.
const DEFINITIONS_MAX: usize = 10_000;

/// Returns None unless a stream is the history of a tracked table.
pub fn hint(site: &dyn SiteReader, stream: &str) -> Result<Option<String>> {
    let (mut layout, mut summed, mut group) = (None::<Layout>, Vec::new(), None);
    let page = Page { key: Some(stream.to_owned()), ..Page::default() };
    site.read(SYSTEM_STREAM, &page, DEFINITIONS_MAX, &mut |event| {
        let data: Value = serde_json::from_str(&event.data).unwrap_or_default();
        match event.kind.as_str() {
            TABLE_TRACKED => layout = serde_json::from_value(data).ok().or(layout.take()),
            "TableConfigured" => summed.extend(data["sum"].as_array().into_iter().flatten().cloned()),
            "TableScoped" => group = data["group"].as_str().map(str::to_owned),
            _ => {}
        }
        Ok(())
    })?;
    let Some(layout) = layout else { return Ok(None) };
    let mut columns = Map::new();
    let is_only_key = |property: &String| matches!(&layout.key[..], [only] if only == property) && group.is_none();
    for (name, property) in layout.columns.iter().filter(|(_, it)| layout.types.contains_key(*it) && !is_only_key(it)) {
        let is_word = property.chars().all(|c| c.is_ascii_lowercase() || c == '_');
        let path = if is_word { property.clone() } else { json!(property).to_string() };
        let column = match layout.types[property].split('(').next().unwrap_or_default() {
            _ if summed.contains(&json!(property)) => json!({ "fold": "sum", "value": format!("\"{ADD}\".{path}") }),
            "smallint" | "integer" | "bigint" | "numeric" => json!({ "fold": "lww", "value": path, "type": "numeric" }),
            _ => json!({ "fold": "lww", "value": path }),
        };
        columns.insert(name.clone(), column);
    }
    let word = |text: &str| format!("'{}'", text.replace('\'', "'\\''"));
    let key = if columns.contains_key("id") { "@key as row_key" } else { "@key as id" };
    let source = match group {
        Some(group) => {
            format!(
                "{} --filter {}",
                word(&format!("{group}/SCOPE")),
                word(&format!("@table = '{}'", stream.replace('\'', "''")))
            )
        }
        None => word(stream),
    };
    Ok(Some(format!(
        "\"{stream}\" is a shared table. To show its rows here, make a read copy: gundb view create {} {source} --key '{key}' \
         --begin Inserted --types Inserted,Updated --delete Deleted {}",
        word(&(stream.replace(|c: char| !c.is_ascii_alphanumeric(), "_").to_lowercase() + "_rows")),
        word(&Value::Object(columns).to_string())
    )))
}

/// Like [`hint`], for the name after the FROM of a query.
pub fn hint_for_query(site: &dyn SiteReader, query: &str) -> Result<Option<String>> {
    let name = query.split_whitespace().skip_while(|word| !word.eq_ignore_ascii_case("from")).nth(1);
    name.map_or(Ok(None), |name| hint(site, name.trim_end_matches(';').trim_matches('"')))
}
