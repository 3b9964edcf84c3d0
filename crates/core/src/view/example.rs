//! Examples of view definitions for the hints of errors, shared by all kinds of sites.

/// Returns a hint with an example of a view's `key`, `filter` or `columns`.
pub fn example(what: &str) -> &'static str {
    match what {
        "key" => "For example 'shop, sku', or 'order.number::bigint as order_number'.",
        "filter" => "For example 'qty <> 0 and @meta.test is null'.",
        _ => {
            "For example '{\"on_hand\": {\"fold\": \"sum\", \"value\": \"qty\"}}'. Folds are sum, count, min, max, avg, \
             lww, fww, mv, set, rw_set, flag, dw_flag, map, merge and list."
        }
    }
}

#[cfg(test)]
mod tests {
    use super::example;
    use crate::dictionary::DICTIONARY;
    use crate::view::{Columns, Filter, Key};

    /// Returns the quoted texts of a hint.
    fn quoted(hint: &str) -> Vec<&str> {
        hint.split('\'').skip(1).step_by(2).collect()
    }

    #[test]
    fn examples_are_valid_and_name_all_folds() {
        assert!(quoted(example("key")).into_iter().all(|text| text.parse::<Key>().is_ok()));
        assert!(quoted(example("filter")).into_iter().all(|text| text.parse::<Filter>().is_ok()));
        assert!(quoted(example("columns")).into_iter().all(|text| text.parse::<Columns>().is_ok()));
        let words: Vec<&str> = example("columns").split([' ', ',', '.']).collect();
        assert!(DICTIONARY.iter().filter(|entry| entry.fold.is_some()).all(|entry| words.contains(&entry.name)));
    }
}
