//! The options that can alter or hide a value. Each is left off until a person has answered its question.

use std::collections::BTreeMap;

use gundb_core::tracked::options::{EACH_TABLE, TableOptions, listed};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

/// Maximum questions. There are no more topics than that, and the proposals of a topic can share a question.
const QUESTIONS_MAX: usize = 10;
/// Maximum subjects that the sentence of a question names.
const NAMED_MAX: usize = 3;

/// The matter of a question, the gravest first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Topic {
    Tree,
    Series,
    Skip,
    Counter,
    /// A number that is only named like a count, or moves as a choice from a short list does too.
    MaybeCounter,
    OwnRows,
    ClashDeletes,
    ClashRenumbers,
    Tied,
    Quiet,
}

/// An option that the facts suggest.
pub struct Proposal {
    topic: Topic,
    subject: String,
    pub choice: Choice,
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Question {
    pub ask: String,
    #[serde(default)]
    answer: Option<Answer>,
    #[serde(default)]
    if_no: String,
    /// The choices, by their subjects.
    if_yes: BTreeMap<String, Choice>,
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(
    untagged,
    expecting = "answer must be true, false, null, or a list of the names in if_yes for which it is true"
)]
enum Answer {
    All(bool),
    Word(Word),
    Some(Vec<String>),
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Word {
    #[serde(alias = "Yes", alias = "true")]
    Yes,
    #[serde(alias = "No", alias = "false")]
    No,
}

/// The consequence of a yes for one subject.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Choice {
    effect: String,
    /// The evidence.
    asked_since: String,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub skip: Vec<String>,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub options: BTreeMap<String, TableOptions>,
}

impl Proposal {
    pub fn new(topic: Topic, subject: String, since: &str, effect: String) -> Proposal {
        Proposal { topic, subject, choice: Choice { effect, asked_since: since.to_owned(), ..Choice::default() } }
    }

    pub fn setting(mut self, table: &str, options: TableOptions) -> Proposal {
        self.choice.options.insert(table.to_owned(), options);
        self
    }
}

impl Topic {
    /// Returns the question about some subjects, and what happens after a no.
    fn words(self, it: &str, site: &str) -> (String, &'static str) {
        const LOST: &str = "If two sites add to it while they are apart, one addition is lost, and health warns.";
        match self {
            Topic::Tree => (
                format!("Can you work if only {site} may add, move and delete the rows of {it}?"),
                "If two sites change one tree while they are apart, it breaks. Health warns once two sites have written the table, until you give it a rule \"check\" or make it \"quiet\".",
            ),
            Topic::Series => (
                format!("Does the application take the numbers of its documents from {it}?"),
                "Two sites give the same numbers. Health warns of a sequence until you add its name to \"skip\".",
            ),
            Topic::Skip => (
                format!("Should each site keep {it} to itself?"),
                "All sites get the rows. If they are jobs, every site runs them.",
            ),
            Topic::Counter => (format!("Does the application count in {it}, by adding and subtracting?"), LOST),
            Topic::MaybeCounter => {
                (format!("Does the application only add to {it}, so that nobody ever chooses a value?"), LOST)
            }
            Topic::OwnRows => (
                format!("In {it}, can you work if each row may be written at only one site?"),
                "If two sites act on one row while they are apart, both acts stand, such as two payments. Health warns.",
            ),
            Topic::ClashDeletes => (
                format!("If two sites make the same entry in {it}, may the later one go without a warning?"),
                "The later row is changed or deleted. Health warns until somebody has looked at it, unless the two were equal.",
            ),
            Topic::ClashRenumbers => (
                format!("If two sites give the same number in {it}, may the later row get the next free one?"),
                "The later row may lose its number, or be deleted. Health warns either way.",
            ),
            Topic::Tied => (
                format!("In {it}, does one column only make sense with the other?"),
                "A row can get one column from one site, and the other from another.",
            ),
            Topic::Quiet => (
                format!(
                    "Is it harmless to lose a write of {it}, as of something that is computed or only says who came last?"
                ),
                "Health warns whenever two sites have changed it while they were apart.",
            ),
        }
    }
}

/// Returns the questions, the gravest first. Each proposal has its own, as far as there is room.
pub fn ask(proposals: Vec<Proposal>, site: &str) -> Vec<Question> {
    let mut topics = BTreeMap::<Topic, BTreeMap<String, Choice>>::new();
    for Proposal { topic, subject, choice } in proposals {
        topics.entry(topic).or_default().insert(subject, choice);
    }
    let (mut room, mut questions) = (QUESTIONS_MAX - topics.len(), Vec::new());
    for (topic, choices) in topics {
        let question = |if_yes: BTreeMap<String, Choice>| {
            let (ask, if_no) = topic.words(&named(&Vec::from_iter(if_yes.keys().map(String::as_str))), site);
            Question { ask, answer: None, if_no: if_no.to_owned(), if_yes }
        };
        if let Some(left) = room.checked_sub(choices.len() - 1) {
            room = left;
            questions.extend(choices.into_iter().map(|choice| question([choice].into())));
        } else {
            questions.push(question(choices));
        }
    }
    questions
}

fn named(subjects: &[&str]) -> String {
    match subjects {
        [_, _, ..] if subjects.len() > NAMED_MAX => {
            format!("{} and {} more", subjects[..NAMED_MAX - 1].join(", "), subjects.len() - NAMED_MAX + 1)
        }
        [first @ .., last] if !first.is_empty() => format!("{} and {last}", first.join(", ")),
        _ => subjects.concat(),
    }
}

impl Question {
    pub fn is_open(&self) -> bool {
        self.answer.is_none()
    }

    /// Returns the subjects of the choices that the answer does not take, although a table has their options.
    pub fn still_in_force<'a>(&'a self, tables: &BTreeMap<String, Value>) -> Vec<&'a str> {
        let includes = |all: &Value, part: &Value| match (all, part) {
            (Value::Array(all), Value::Array(part)) => part.iter().all(|item| all.contains(item)),
            _ => all == part,
        };
        let is_in_force = |(name, options): (&String, &TableOptions)| {
            let Value::Object(options) = json!(options) else { return false };
            let mut meant = tables.iter().filter(|(table, _)| name == EACH_TABLE || *table == name);
            meant.any(|(_, present)| options.iter().all(|(option, value)| includes(&present[option], value)))
        };
        let chosen = self.chosen().unwrap_or_default();
        let declined = self.if_yes.iter().filter(|(_, choice)| !chosen.iter().any(|it| std::ptr::eq(*it, *choice)));
        declined.filter(|(_, choice)| choice.options.iter().any(is_in_force)).map(|(subject, _)| &**subject).collect()
    }

    /// Returns the choices that the answer takes. The error is a name in the answer that the question lacks.
    pub fn chosen(&self) -> Result<Vec<&Choice>, &str> {
        match &self.answer {
            Some(Answer::All(true) | Answer::Word(Word::Yes)) => Ok(self.if_yes.values().collect()),
            Some(Answer::Some(names)) => names.iter().map(|name| self.if_yes.get(name).ok_or(name.as_str())).collect(),
            _ => Ok(Vec::new()),
        }
    }
}

/// Adds further options to those of a table. Lists add up, and the larger range counts.
pub fn add(options: &mut TableOptions, more: &TableOptions) {
    let sequences = [listed(&options.sequences), listed(&more.sequences)].concat();
    let (range, home) = (options.range.max(more.range), more.home.clone().or(options.home.take()));
    let all = std::mem::take(options).with_each(more, &TableOptions::default());
    let sequences = if sequences.is_empty() { all.sequences.clone() } else { Some(sequences) };
    *options = TableOptions { sequences, range, home, ..all };
}

#[cfg(test)]
mod tests {
    use super::*;

    fn proposals(topic: Topic, count: usize) -> impl Iterator<Item = Proposal> {
        (0..count).map(move |number| Proposal::new(topic, format!("t{number}"), "", String::new()))
    }

    #[test]
    fn ten_questions_hold_all_proposals_and_the_gravest_comes_first() {
        let all = [(Topic::Quiet, 30), (Topic::Counter, 25), (Topic::Tied, 5), (Topic::Skip, 3), (Topic::Tree, 2)];
        let questions = ask(all.into_iter().flat_map(|(topic, count)| proposals(topic, count)).collect(), "hub");
        assert_eq!(Vec::from_iter(questions.iter().map(|it| it.if_yes.len())), [1, 1, 1, 1, 1, 25, 5, 30]);
        assert_eq!(questions[0].ask, "Can you work if only hub may add, move and delete the rows of t0?");
        assert!(questions[5].ask.contains("t0, t1 and 23 more"), "{}", questions[5].ask);
        assert!((Topic::Quiet as usize) < QUESTIONS_MAX);
    }
}
