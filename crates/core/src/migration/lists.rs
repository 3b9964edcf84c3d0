//! The changes of a framework's list of migrations. A list is the text of a JSON array of rows.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use serde_json::Value;

/// The rows in which a list differs from the one that was sent before it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListChange {
    /// Rows that are gone, each as JSON.
    pub removed: BTreeSet<String>,
    /// New rows.
    pub added: BTreeSet<String>,
    /// Number of all rows afterwards.
    pub count: usize,
}

impl ListChange {
    /// Returns None if no row has stayed, as when the list has got a column.
    pub fn between(old: &str, new: &str) -> Option<ListChange> {
        let (old, new) = (rows(old), rows(new));
        (!old.is_disjoint(&new)).then(|| ListChange { removed: &old - &new, added: &new - &old, count: new.len() })
    }

    /// Returns a list after this change.
    pub fn applied_to(&self, list: &str) -> String {
        as_list(&(&(&rows(list) - &self.removed) | &self.added))
    }
}

/// Returns the list that has these rows.
pub fn as_list(rows: &BTreeSet<String>) -> String {
    format!("[{}]", Vec::from_iter(rows.iter().map(String::as_str)).join(","))
}

fn rows(list: &str) -> BTreeSet<String> {
    serde_json::from_str::<Vec<Value>>(list).unwrap_or_default().iter().map(Value::to_string).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn change_has_only_the_rows_that_differ_and_may_be_repeated() {
        let (old, new) = (r#"[{"n": 1}, {"n": 2}]"#, r#"[{"n":1},{"n":3}]"#);
        let change = ListChange::between(old, new).unwrap();
        assert_eq!([&change.removed, &change.added].map(as_list), [r#"[{"n":2}]"#, r#"[{"n":3}]"#]);
        assert_eq!([old, new].map(|list| change.applied_to(list)), [new, new]);
        assert_eq!(ListChange::between(old, r#"[{"n": 1, "by": null}]"#), None);
    }
}
