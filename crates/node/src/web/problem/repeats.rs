//! The problems of this site that other sites repeat in their reports.
//!
//! A report tells its problems only as text. So this is the one place that reads a message, in the form that
//! [`Alert`] gives it.

use std::collections::{BTreeMap, BTreeSet};

use gundb_core::health::Code;
use gundb_core::report::{Alert, SiteStatus};

use crate::web::overview::Overview;

/// The other sites that have a problem of this site too, by its code.
pub type Repeats = BTreeMap<Code, BTreeSet<String>>;

/// Returns what a site says of itself, without what this site's own checks tell. Adds the site to the `repeats`.
pub fn news(overview: &Overview, site: &SiteStatus, repeats: &mut Repeats) -> Option<String> {
    let mut text = site.problems.clone()?;
    if site.state == "here" {
        return Some(text);
    }
    let subjects = |code: Code| {
        let alike = overview.found().filter(move |(_, problem)| problem.code == code);
        Vec::from_iter(alike.filter_map(|(_, problem)| problem.subject.as_deref()))
    };
    for Alert { code, message, .. } in Alert::of(overview.checks.iter().cloned(), overview.now_ms) {
        let Some(code) =
            code.filter(|code| overview.found().any(|(_, one)| one.code == *code && !code.awaits_evidence()))
        else {
            continue;
        };
        let is_told = if code == Code::FollowerStuck {
            let own_codes = [Code::StepFailed, Code::SchemaDiffers, Code::StepWaiting];
            own_codes.into_iter().filter(|own| take_listed(&mut text, own.title(), &subjects(code))).count() > 0
        } else {
            take(&mut text, &message) || take_listed(&mut text, code.title(), &subjects(code))
        };
        if is_told {
            repeats.entry(code).or_default().insert(site.name.clone());
        }
    }
    Some(text.trim().to_owned()).filter(|text| needs_somebody(text))
}

/// Returns false if a text only says that evidence is yet to come. The site's status then has other causes.
fn needs_somebody(text: &str) -> bool {
    let awaits = |sentence: &str| Code::ALL.iter().any(|it| it.awaits_evidence() && sentence.starts_with(it.title()));
    !text.split_inclusive(". ").all(awaits)
}

/// Removes a sentence. Returns false if the text lacks it.
fn take(text: &mut String, sentence: &str) -> bool {
    let found = text.find(sentence);
    found.inspect(|at| *text = format!("{}{}", &text[..*at], text[at + sentence.len()..].trim_start())).is_some()
}

/// Removes the sentence `TITLE: a, b.`, if all that it lists is known.
fn take_listed(text: &mut String, title: &str, known: &[&str]) -> bool {
    let Some((_, rest)) = text.split_once(&format!("{title}: ")) else { return false };
    let listed = rest.split_once(". ").map_or(rest.trim_end().trim_end_matches('.'), |(listed, _)| listed);
    let sentence = format!("{title}: {listed}.");
    listed.split(", ").all(|subject| known.contains(&subject)) && take(text, &sentence)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lack_of_evidence_alone_is_no_problem() {
        let [pending, damaged] = [Code::SelfCheckPending, Code::EventsDamaged].map(Code::title);
        assert!(!needs_somebody("") && !needs_somebody(&format!("{pending}.")));
        assert!(needs_somebody(&format!("{pending}. {damaged}: sale.")));
    }
}
