//! Splits SQL into statements, and runs them with the caller's rights.

use crate::catalog;
use crate::error::{Error, Failure, Result, state};
use crate::pg::guc;
use crate::pg::parser::{self, Statement};
use crate::pg::spi::{self, Mode};
use crate::state::step::{Part, Runner, Running};
use crate::tracking::capture::home;
use core::ffi::CStr;
use std::ffi::CString;

/// Maximum bytes of a script or a dump. With its quoting, it then fits into an event of the default size.
const BYTES_MAX: usize = 16 << 20;

/// The settings on which the meaning of a statement depends.
const SETTINGS: [&CStr; 13] = [
    c"search_path",
    c"TimeZone",
    c"DateStyle",
    c"IntervalStyle",
    c"standard_conforming_strings",
    c"backslash_quote",
    c"array_nulls",
    c"transform_null_equals",
    c"check_function_bodies",
    c"default_text_search_config",
    c"extra_float_digits",
    c"bytea_output",
    c"xmloption",
];

/// Returns statements with the session's settings.
pub fn part(statements: Vec<String>) -> Result<Part> {
    // A follower's role may have another name.
    let user = catalog::quote_identifier(&catalog::current_role()?.name);
    let setting = |name: &CStr| (name.to_string_lossy().into_owned(), guc::get(name).replace("\"$user\"", &user));
    Ok(Part { settings: SETTINGS.map(setting).into(), statements, ..Part::default() })
}

/// Reads a script. It may have a byte order mark, and stand between BEGIN and COMMIT. Also returns the line in which
/// each statement begins.
pub fn parse(script: &str) -> Result<(Part, Vec<usize>)> {
    if script.len() > BYTES_MAX {
        let message = format!("the script has {} bytes, but at most {BYTES_MAX} are allowed", script.len());
        return Err(Error::new(state::TOO_LARGE, message).hint("Let rows travel as those of tracked tables.").into());
    }
    let script = script.trim_start_matches('\u{feff}');
    let all = parser::split(script).map_err(|mut failure| {
        let position = if let Failure::Postgres(error) = &mut failure { error.take_position() } else { None };
        let Some(position) = position else { return failure };
        at_line(failure, 1 + script.chars().take(position - 1).filter(|it| *it == '\n').count())
    })?;
    let is_begin = |statement: &Statement| matches!(statement.tag(), "BEGIN" | "START TRANSACTION");
    let inner = match all.as_slice() {
        [(_, first), inner @ .., (_, last)] if is_begin(first) && last.tag() == "COMMIT" => inner,
        all => all,
    };
    let (mut lines, mut line, mut counted) = (Vec::new(), 1, 0);
    for (text, parsed) in inner {
        let start = without_comments(text).as_ptr().addr() - script.as_ptr().addr();
        line += script[core::mem::replace(&mut counted, start)..start].matches('\n').count();
        lines.push(line);
        if parsed.controls_transaction() || parsed.needs_client() {
            let error =
                Error::new(state::FEATURE_NOT_SUPPORTED, format!("cannot use this {} in a script", parsed.tag()));
            return Err(at_line(error.detail("A script runs as one transaction, without a client.").into(), line));
        }
    }
    Ok((part(inner.iter().map(|(text, _)| (*text).to_owned()).collect())?, lines))
}

/// Returns a statement without the comments before it.
fn without_comments(statement: &str) -> &str {
    let mut rest = statement.trim_start();
    while let Some((_, after)) =
        [("--", "\n"), ("/*", "*/")].iter().find_map(|it| rest.strip_prefix(it.0)?.split_once(it.1))
    {
        rest = after.trim_start();
    }
    rest
}

/// Adds the line of a script to an error.
pub fn at_line(mut failure: Failure, line: usize) -> Failure {
    match &mut failure {
        Failure::Postgres(error) => error.add_context(&format!("line {line} of the script")),
        Failure::Own(error) => {
            let detail = error.detail.take().map(|detail| detail + " ").unwrap_or_default();
            error.detail = Some(format!("{detail}That is line {line} of the script."));
        }
    }
    failure
}

/// Calls `each` with the statements of a part, under its settings.
pub fn run(part: &Part, runner: Runner, mut each: impl FnMut(&str) -> Result<()>) -> Result<()> {
    let _running = Running::begin(runner);
    // Its end also takes back all that is set below, or by a statement.
    let _away = home::away();
    for name in SETTINGS {
        let value = part.settings.get(&*name.to_string_lossy()).and_then(|value| CString::new(value.as_str()).ok());
        value.iter().for_each(|value| guc::set_for_transaction(name, value));
    }
    part.statements.iter().try_for_each(|statement| each(statement))
}

pub fn execute(statement: &str) -> Result<()> {
    count_rows(statement).map(drop)
}

/// Runs a statement. Returns the number of rows that it has processed.
pub fn count_rows(statement: &str) -> Result<usize> {
    spi::connect_as_caller(|spi| spi.run_once(statement, Mode::Write).map(|rows| rows.len()))
}

fn words(statement: &str) -> Vec<String> {
    let words = without_comments(statement).split(|c: char| !c.is_alphanumeric() && c != '_');
    words.filter(|word| !word.is_empty()).map(str::to_lowercase).collect()
}

/// Returns true if an UPDATE sets a value by the time of its transaction, which is another one at each site.
pub fn sets_by_clock(statement: &str) -> bool {
    const CALLS: [&str; 5] = ["now(", "current_date", "current_timestamp", "localtimestamp", "transaction_timestamp("];
    let text = without_comments(statement).to_lowercase();
    let values = text.split_whitespace().take_while(|word| *word != "where").collect::<String>();
    text.starts_with("update") && CALLS.iter().any(|call| values.contains(call))
}

/// Returns true if an UPDATE takes only the rows in which the first column that it sets is NULL.
pub fn fills_nulls(statement: &str) -> bool {
    let words = words(statement);
    let column = words.iter().skip_while(|word| *word != "set").nth(1).filter(|_| words[0] == "update");
    column.is_some_and(|column| words.windows(3).any(|three| three == [column.as_str(), "is", "null"]))
}

/// Returns true if the bounds of a partition name the present time. A step can carry settings, but not a clock.
pub fn has_bounds_by_clock(statement: &str) -> bool {
    const WORDS: [&str; 6] = ["now", "today", "tomorrow", "yesterday", "current_date", "localtimestamp"];
    let words = words(statement);
    let rest = words.array_windows().skip_while(|pair| **pair != ["for", "values"]).map(|[_, word]| word.as_str());
    rest.take_while(|word| *word != "partition").any(|word| WORDS.contains(&word) || word.ends_with("_timestamp"))
}

/// Returns the beginning of a statement on one line, without the comments before it.
pub fn excerpt(statement: &str) -> String {
    const CHARACTERS_MAX: usize = 120;
    let words = statement.lines().filter(|line| !line.trim_start().starts_with("--")).flat_map(str::split_whitespace);
    let line = Vec::from_iter(words.take(CHARACTERS_MAX)).join(" ");
    line.char_indices().nth(CHARACTERS_MAX).map_or(line.clone(), |(end, _)| format!("{} ...", &line[..end]))
}
