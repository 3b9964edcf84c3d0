//! Slips in events that a device or a person has appended to a table's history, for warnings.

use super::change::{Action, Change};
use crate::json::Json;

/// Returns what a table ignores of an event, and why: `an event, since it has no key`. `key_properties` are those of
/// the table's key, and `is_column` says whether any site has declared a property.
pub fn ignored_part(
    change: &Change,
    key: Option<&str>,
    key_properties: &[String],
    is_column: impl Fn(&str) -> bool,
) -> Option<String> {
    let key = match (&change.action, key) {
        (Action::Revert, _) => return None,
        (Action::Invalid(reason), _) => return Some(format!("an event, since {reason}")),
        (_, None) => return Some("an event, since it has no key".to_owned()),
        (_, Some(key)) => key,
    };
    let write = change.write()?;
    if let Some(name) = write.columns().find(|name| !is_column(name)) {
        return Some(format!("the property \"{name}\" of an event, since no site has such a column"));
    }
    // Other types have several texts for one value.
    let [property] = key_properties else { return None };
    let Json::Number(number) = write.value(property)? else { return None };
    let differs = number.to_string().parse::<i64>().ok()? != key.parse::<i64>().ok()?;
    differs.then(|| format!("the property \"{property}\" of an event, since it differs from the event's key"))
}
