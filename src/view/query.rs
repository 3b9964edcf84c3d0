//! A query under this site's names, time zones and collation.

use crate::catalog;
use crate::error::{Error, Result, state};
use crate::pg::{boundary, time_zone};
use crate::view::table::{ViewTable, invalid_definition};
use gundb_core::view::{Definition, Settings, View, source_name};
use pgrx::pg_sys::Oid;

/// Returns the definition of a query, with the rules that the session gives it.
pub fn definition(text: &str, strict: bool) -> Result<Definition> {
    let (name, streams) = (source_name(text), catalog::streams()?);
    let relation = catalog::relation_named(&name)?;
    let tracked = catalog::tracked_tables()?.into_iter().find(|(table, _)| Some(*table) == relation);
    let by_name = |name: &str| streams.iter().find(|stream| stream.name == name);
    let by_table = || streams.iter().find(|stream| Some(stream.table) == relation);
    let stream = by_name(&name.join(".")).or_else(by_table).or_else(|| by_name(&tracked?.1));
    let definition = match stream {
        Some(stream) if Some(stream.table) != relation && catalog::upcasts(&stream.name)?.is_tracked() => {
            let history = catalog::table_label(stream.table)?;
            let (definition, warning) = Definition::over_table(text, strict, &history).map_err(invalid_definition)?;
            if definition.stream != stream.name {
                return Err(invalid_definition(warning).into());
            }
            boundary::warning_with_hint(warning.message, warning.hint).map(|()| definition)?
        }
        _ => Definition::of_query(text, strict).map_err(invalid_definition)?,
    };
    let stream = stream.map(|stream| stream.name.clone());
    let settings = Settings { stream, zone: &time_zone::of_session(), zone_file: &time_zone::file };
    Ok(definition.fixed(&settings).map_err(invalid_definition)?)
}

/// Raises an error if a view needs tables that the installed version of the extension lacks.
pub fn refuse_before_update(view: &View) -> Result<()> {
    if !(view.has_last_step() || view.shape().has_members()) || catalog::Feature::ViewNotes.is_installed() {
        return Ok(());
    }
    let error = Error::new(state::WRONG_STATE, "the view needs version 0.5.0 of the extension");
    Err(error.hint("Run ALTER EXTENSION gundb UPDATE;").into())
}

/// Tells the author of a query how its view differs from that query in this session.
pub fn tell_of(relation: Oid) -> Result<()> {
    let ViewTable { view: View { query: Some(query), .. }, record, .. } = ViewTable::of_table(relation)? else {
        return Ok(());
    };
    let rules = record.definition().rules().map_err(invalid_definition)?;
    let of_texts = [
        "the view sorts texts by their bytes, unlike this database",
        "the view changes the case of each letter as Unicode says, unlike this database",
    ];
    let differ = query.needs_collation().into_iter().zip(catalog::collation_differs()?);
    let of_texts = of_texts.into_iter().zip(differ).filter(|(_, both)| *both == (true, true));
    query
        .notices(&rules)
        .into_iter()
        .chain(of_texts.map(|(notice, _)| notice.to_owned()))
        .try_for_each(boundary::notice)
}

/// Returns the views that were defined here with other rules of a time zone than the server has now, with the zone.
pub fn outdated_zones() -> Result<Vec<(String, String)>> {
    let mut found = Vec::new();
    for record in catalog::views()? {
        for zone in record.definition().rules().map_err(invalid_definition)?.outdated_zones(&time_zone::file) {
            if !catalog::is_defined_elsewhere(record.relation)? {
                found.push((catalog::table_label(record.relation)?, zone.to_owned()));
            }
        }
    }
    Ok(found)
}
