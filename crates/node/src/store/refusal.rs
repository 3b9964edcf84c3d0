//! Values of the table `refused`: the kind of a refusal, a line feed, and its reason.

use gundb_core::apply::Problem;

/// A stored refusal.
#[derive(Debug, PartialEq, Eq)]
pub struct Refusal {
    /// `fork` or `malformed`, as in `gundb pending`.
    pub kind: String,
    /// The reason, for people.
    pub reason: String,
}

impl Refusal {
    /// Returns the refusal of an event that is kept as evidence.
    pub fn of(problem: &Problem) -> Refusal {
        let kind = if matches!(problem, Problem::Malformed(_)) { "malformed" } else { "fork" };
        Refusal { kind: kind.to_owned(), reason: problem.to_string() }
    }

    pub fn encode(&self) -> String {
        format!("{}\n{}", self.kind, self.reason)
    }

    pub fn decode(value: &str) -> Refusal {
        let (kind, reason) = value.split_once('\n').unwrap_or_else(|| {
            // Fallback for stores before 0.4.0, which have only the reason, in the words of their release.
            (if value.starts_with("a fork") { "fork" } else { "malformed" }, value)
        });
        Refusal { kind: kind.to_owned(), reason: reason.to_owned() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn kind_does_not_depend_on_the_words_of_the_reason() {
        for (problem, kind) in
            [(Problem::Fork, "fork"), (Problem::OwnRun, "fork"), (Problem::Malformed(""), "malformed")]
        {
            for reason in ["two histories", "a fork\nor not"] {
                let stored = Refusal { reason: reason.to_owned(), ..Refusal::of(&problem) }.encode();
                assert_eq!(Refusal::decode(&stored), Refusal { kind: kind.to_owned(), reason: reason.to_owned() });
            }
        }
    }

    #[test]
    fn refusals_of_earlier_releases_keep_their_kinds() {
        let fork = "a fork: the event contradicts the history of its site that is stored here";
        for (reason, kind) in [(fork, "fork"), ("malformed: another event of its site has the same id", "malformed")] {
            assert_eq!(Refusal::decode(reason), Refusal { kind: kind.to_owned(), reason: reason.to_owned() });
        }
    }
}
