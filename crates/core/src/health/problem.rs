//! A problem that a check has found, and the steps that remedy it.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::Code;

/// Result of a check, the best first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(into = "&str", from = "String")]
pub enum Status {
    /// Nothing to do.
    Ok,
    /// The check could not be run completely.
    Unknown,
    /// Act soon.
    Warning,
    /// Act now.
    Critical,
}

impl Status {
    /// Returns the word that users see.
    pub fn name(self) -> &'static str {
        match self {
            Status::Ok => "OK",
            Status::Unknown => "UNKNOWN",
            Status::Warning => "WARNING",
            Status::Critical => "CRITICAL",
        }
    }

    /// Returns the status with this name. Words of later versions count as unknown.
    pub fn named(name: &str) -> Status {
        let known = [Status::Ok, Status::Warning, Status::Critical];
        known.into_iter().find(|status| status.name() == name).unwrap_or(Status::Unknown)
    }

    /// Returns this status if a condition applies, and otherwise OK.
    pub fn when(self, applies: bool) -> Status {
        if applies { self } else { Status::Ok }
    }
}

impl From<Status> for &str {
    fn from(status: Status) -> &'static str {
        status.name()
    }
}

impl From<String> for Status {
    fn from(name: String) -> Status {
        Status::named(&name)
    }
}

/// One thing that is wrong or unknown. With the status OK it is only a note for the message of its check.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Problem {
    /// The kind of problem.
    pub code: Code,
    /// Its urgency.
    pub status: Status,
    /// Name of the table, view, stream, site or consumer, or the id of the order. Never a key or a value.
    pub subject: Option<String>,
    /// The numbers behind the message, by names that end in their units.
    #[serde(default)]
    pub figures: BTreeMap<String, u64>,
    /// Time at which the facts were observed, in milliseconds since 1970. None if there is no evidence.
    pub evidence_ms: Option<u64>,
    /// The facts, in sentences.
    pub message: String,
    /// Advice for a person, in order.
    #[serde(default)]
    pub steps: Vec<Remedy>,
}

/// One piece of advice.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Remedy {
    /// Sentences, or the words that lead to the command.
    pub text: String,
    /// SQL that ends with a semicolon, or a command line.
    pub command: Option<String>,
}

impl Problem {
    /// Returns a problem without subject, figures and advice.
    pub fn new(code: Code, status: Status, message: impl Into<String>) -> Problem {
        let message = message.into();
        Problem { code, status, subject: None, figures: BTreeMap::new(), evidence_ms: None, message, steps: Vec::new() }
    }

    /// Returns a problem on which somebody must act now.
    pub fn critical(code: Code, message: impl Into<String>) -> Problem {
        Problem::new(code, Status::Critical, message)
    }

    /// Returns a problem on which somebody must act soon.
    pub fn warning(code: Code, message: impl Into<String>) -> Problem {
        Problem::new(code, Status::Warning, message)
    }

    /// Returns a problem that says what is not known.
    pub fn unknown(code: Code, message: impl Into<String>) -> Problem {
        Problem::new(code, Status::Unknown, message)
    }

    /// Returns a sentence that only informs.
    pub fn note(message: impl Into<String>) -> Problem {
        Problem::new(Code::Unclassified, Status::Ok, message)
    }

    /// Returns the problem of facts that a lock hides.
    pub fn locked(message: impl Into<String>) -> Problem {
        Problem::unknown(Code::Locked, message).advise("Wait until that transaction ends.")
    }

    /// Returns the problem of a check that has ended with an error.
    pub fn failed(error: &str, hint: Option<&str>) -> Problem {
        Problem::unknown(Code::CheckFailed, format!("Cannot be checked now: {}.", error.trim_end_matches('.')))
            .advise(hint.unwrap_or("Try again. If the error persists, correct its cause."))
    }

    /// Sets the subject.
    #[must_use]
    pub fn about(self, subject: impl Into<String>) -> Problem {
        Problem { subject: Some(subject.into()), ..self }
    }

    /// Sets the subject if there is only one, and the figure `count`.
    #[must_use]
    pub fn about_all(self, subjects: &[String]) -> Problem {
        let subject = subjects.first().filter(|_| subjects.len() == 1).cloned();
        Problem { subject, ..self }.figure("count", subjects.len() as u64)
    }

    /// Adds a figure.
    #[must_use]
    pub fn figure(mut self, name: &str, value: u64) -> Problem {
        self.figures.insert(name.to_owned(), value);
        self
    }

    /// Sets the time of evidence that is older than the check.
    #[must_use]
    pub fn observed(self, evidence_ms: Option<u64>) -> Problem {
        Problem { evidence_ms, ..self }
    }

    /// Adds a step without a command.
    #[must_use]
    pub fn advise(mut self, text: impl Into<String>) -> Problem {
        self.steps.push(Remedy { text: text.into(), command: None });
        self
    }

    /// Adds a step with a command.
    #[must_use]
    pub fn command(mut self, text: impl Into<String>, command: impl Into<String>) -> Problem {
        self.steps.push(Remedy { text: text.into(), command: Some(command.into()) });
        self
    }

    /// Returns all steps as one text.
    pub fn advice(&self) -> String {
        Vec::from_iter(self.steps.iter().map(Remedy::to_string)).join(" ")
    }
}

impl core::fmt::Display for Remedy {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        match &self.command {
            None => f.write_str(&self.text),
            Some(statement) if statement.ends_with(';') => write!(f, "{} {statement}", self.text),
            Some(command) => write!(f, "{} \"{command}\".", self.text),
        }
    }
}

/// The kind of commands that advice names.
#[derive(Debug, Clone, Copy)]
pub enum Tool {
    /// SQL, at a PostgreSQL site.
    Sql,
    /// The program `gundb`, at an edge node.
    Shell,
}

impl Tool {
    /// Returns the one of two texts that is for this tool.
    pub fn either<T>(self, sql: T, shell: T) -> T {
        match self {
            Tool::Sql => sql,
            Tool::Shell => shell,
        }
    }

    /// Returns a text as an argument of a function or a command.
    pub fn quote(self, argument: &str) -> String {
        let is_plain =
            !argument.is_empty() && argument.chars().all(|c| c.is_ascii_alphanumeric() || "-_./".contains(c));
        match self {
            Tool::Sql => format!("'{}'", argument.replace('\'', "''")),
            Tool::Shell if is_plain => argument.to_owned(),
            Tool::Shell => format!("'{}'", argument.replace('\'', "'\\''")),
        }
    }

    /// Returns the call of a function of gundb, or of a command, with one argument.
    pub fn call(self, function: &str, command: &str, argument: &str) -> String {
        let argument = self.quote(argument);
        self.either(format!("SELECT gundb.{function}({argument});"), format!("gundb {command} {argument}"))
    }

    /// Returns the query of one of gundb's views or functions, or a command without arguments.
    pub fn list(self, relation: &str, command: &str) -> String {
        self.either(format!("SELECT * FROM gundb.{relation};"), format!("gundb {command}"))
    }
}
