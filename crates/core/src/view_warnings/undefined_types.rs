//! Event types that a view or consumer names, and that a closed stream does not accept. They are probably misspelt.

use std::collections::BTreeSet;

use crate::suggest::similar;

/// Prefix of the types of gundb's own events, which every stream accepts.
pub(super) const OWN_PREFIX: &str = "gundb.";

/// Maximum types that a hint lists.
const LISTED_MAX: usize = 10;

/// Returns a message and a hint for each of the named types that a closed stream does not define.
pub fn undefined_types<'a>(
    stream: &str,
    named: impl IntoIterator<Item = &'a str>,
    defined: &BTreeSet<&str>,
) -> Vec<(String, String)> {
    let is_undefined = |kind: &&str| !defined.contains(kind) && !kind.starts_with(OWN_PREFIX);
    let notice = |kind: &str| {
        let hint = match similar(kind, defined.iter().copied()) {
            Some(name) => format!("Did you mean \"{name}\"?"),
            None if (1..=LISTED_MAX).contains(&defined.len()) => {
                format!("Its types are: {}.", Vec::from_iter(defined.iter().copied()).join(", "))
            }
            None => "No such event can be appended until the type is defined.".to_owned(),
        };
        (format!("event type \"{kind}\" is not defined in the closed stream \"{stream}\""), hint)
    };
    named.into_iter().filter(is_undefined).collect::<BTreeSet<_>>().into_iter().map(notice).collect()
}
