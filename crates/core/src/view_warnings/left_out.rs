//! The warning about stored events that are missing from a view, shared by all kinds of sites.

/// Returns the warning that `view` was not updated with `count` events that were just stored. `first` is the reason for
/// the first of them, if it may be disclosed.
pub fn not_updated(view: &str, count: usize, first: Option<&str>) -> String {
    let (stored, with, first_of) = match count {
        1 => ("event stored".to_owned(), "", ": "),
        _ => (format!("{count} events stored"), " with them", "; the first: "),
    };
    let first = first.map(|first| format!("{first_of}{first}")).unwrap_or_default();
    format!("{stored}, but view {view} was not updated{with}{first}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_warning_counts_events_and_names_the_first_cause() {
        let why = Some("path qty: \"many\" is not a number");
        for (count, first, said) in [
            (1, why, "event stored, but view \"stock\" was not updated: path qty: \"many\" is not a number"),
            (1, None, "event stored, but view \"stock\" was not updated"),
            (
                2,
                why,
                "2 events stored, but view \"stock\" was not updated with them; the first: path qty: \"many\" is not a number",
            ),
            (2, None, "2 events stored, but view \"stock\" was not updated with them"),
        ] {
            assert_eq!(not_updated("\"stock\"", count, first), said);
        }
    }
}
