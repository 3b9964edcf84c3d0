//! One statement of a step or a dump, as it fits a follower.
//!
//! Must hold: a statement that would have narrowed somebody's rights has that effect, or fails.

use crate::catalog;
use crate::error::{Error, Failure, Result, state};
use crate::migration::role::Role;
use crate::migration::script::{excerpt, execute};
use crate::pg::parser::{Statement, Target};
use crate::pg::subtransaction;
use crate::state::step::{self, Part};
use crate::tracking::capture::trigger;
use crate::tracking::merge;
use crate::tracking::migrations::later_rows;
use crate::tracking::table::text_settings::Settings;

/// The statements of one entry.
#[derive(Default)]
pub struct Statements {
    pub is_dump: bool,
    /// The message of an error, if it is better than PostgreSQL's.
    pub message: Option<String>,
    pub skipped: Vec<String>,
    /// True after a statement that may write.
    pub has_written: bool,
    /// True if the step has created a table that lacks the rows of the author.
    has_new_table: bool,
    /// True unless DDL has run since the last statement that may write.
    is_ready_to_write: bool,
}

impl Statements {
    pub fn begin_part(&mut self) {
        self.is_ready_to_write = false;
    }

    pub fn run(&mut self, text: &str, statement: Statement, part: &Part) -> Result<()> {
        let (tag, is_dump) = (statement.tag(), self.is_dump);
        if !is_dump && tag != "SET" {
            self.prepare(statement, part)?;
        }
        if let Some(owner) = statement.new_owner_of_code()?.filter(|owner| step::is_trusted(owner) == Some(false)) {
            let remedy =
                format!("give the owner of the tables the role \"{owner}\", and that role CREATE on the schema");
            return self.run_or_advise(text, &remedy);
        }
        step::fit_roles(statement);
        for role in statement.remove_missing_grantees() {
            self.skip(text, &format!("role \"{role}\" does not exist"));
        }
        let is_missing = |sqlstate: &str| ["42704", "42P01", "42883", "42703", "3F000"].contains(&sqlstate);
        match tag {
            _ if statement.only_changes_owner() => {
                self.skip(text, "all objects have one owner here");
                Ok(())
            }
            "CREATE EXTENSION" | "DROP EXTENSION" => self.change_extension(text, statement, tag),
            // A setting of a later version.
            "SET" => attempt(text, |sqlstate| sqlstate.as_bytes() == state::UNDEFINED_OBJECT).map(drop),
            "CREATE SCHEMA" if is_dump => attempt(text, |sqlstate| sqlstate == "42P06").map(drop),
            "COMMENT" => attempt(text, |sqlstate| sqlstate.starts_with("42") || is_missing(sqlstate)).map(drop),
            "CREATE POLICY" if statement.is_policy_of_missing_roles() => self.run_or_skip(text, is_missing),
            "ALTER POLICY" => match statement.altered_policy()? {
                Some((table, name)) if statement.is_policy_of_missing_roles() => execute(&format!(
                    "DROP POLICY {} ON {}",
                    catalog::quote_identifier(&name),
                    catalog::table_label(table)?
                )),
                Some(_) => execute(text),
                // It may be a policy that was skipped.
                None => self.run_or_skip(text, |sqlstate| sqlstate == "42704"),
            },
            "REVOKE" => self.revoke(text, statement, |sqlstate| sqlstate == "42501" || is_dump && is_missing(sqlstate)),
            "ALTER DEFAULT PRIVILEGES" if statement.revokes() => self.run_or_skip(text, is_missing),
            "ALTER DEFAULT PRIVILEGES" => self.run_or_skip(text, |it| it.starts_with("42") || is_missing(it)),
            "GRANT" if is_dump => self.run_or_skip(text, |sqlstate| sqlstate.starts_with("42") || is_missing(sqlstate)),
            "ALTER TABLE" | "CREATE TABLE" | "CREATE INDEX" | "ALTER DOMAIN" if !is_dump => check_rows(text, statement),
            _ => execute(text),
        }
    }

    /// Before a statement that may write, gives the tables the rows that the author's had, and shields later ones.
    fn prepare(&mut self, statement: Statement, part: &Part) -> Result<()> {
        self.has_new_table |= statement.tag() == "CREATE TABLE";
        if statement.is_ddl() {
            self.is_ready_to_write = false;
            return later_rows::lower();
        }
        if core::mem::replace(&mut self.is_ready_to_write, true) {
            return Ok(());
        }
        if core::mem::take(&mut self.has_new_table) {
            track_schemas()?;
        }
        self.has_written = true;
        retry_delayed_rows()?;
        later_rows::raise(part)
    }

    /// PostgreSQL at most warns of a REVOKE on an object of another role, so its result is checked.
    fn revoke(&mut self, text: &str, statement: Statement, is_harmless: impl Fn(&str) -> bool) -> Result<()> {
        self.run_or_skip(text, is_harmless)?;
        let revocation = subtransaction::attempt(|| statement.revocation())?.map_err(Failure::free).ok().flatten();
        if revocation.map_or(Ok(true), |revocation| catalog::is_revoked(&revocation))? {
            return Ok(());
        }
        let advice = as_superuser(text);
        Err(Error::new(state::PRIVILEGE, format!("the object belongs to another role. {advice}")).into())
    }

    /// Creates or drops an extension, unless a superuser has done so.
    fn change_extension(&mut self, text: &str, statement: Statement, tag: &str) -> Result<()> {
        let [Target::Extension(name)] = &statement.targets()?[..] else { return execute(text) };
        if catalog::has_extension(name)? == tag.starts_with("CREATE") {
            return Ok(());
        }
        execute(text).inspect_err(|failure| {
            self.message = quotable(failure).map(|message| format!("{message}. {}", as_superuser(text)));
        })
    }

    fn run_or_advise(&mut self, text: &str, remedy: &str) -> Result<()> {
        execute(text).inspect_err(|failure| {
            self.message =
                quotable(failure).map(|message| format!("{message}. A superuser of that site must {remedy}"));
        })
    }

    pub fn run_or_skip(&mut self, text: &str, is_harmless: impl Fn(&str) -> bool) -> Result<()> {
        attempt(text, is_harmless).map(|why| why.iter().for_each(|why| self.skip(text, why)))
    }

    /// Lists the first statement for each reason. A missing role would otherwise fill the list.
    fn skip(&mut self, text: &str, why: &str) {
        let why = format!("({why})");
        if !self.skipped.iter().any(|line| line.ends_with(&why)) {
            self.skipped.push(format!("{} {why}", excerpt(text)));
        }
    }
}

fn as_superuser(text: &str) -> String {
    format!("A superuser of that site must run: SET gundb.share_ddl = off; {}", excerpt(text))
}

/// Runs DDL that checks rows. The author may have changed those since its last statement, and the changes have waited.
fn check_rows(text: &str, statement: Statement) -> Result<()> {
    if attempt(text, |sqlstate| sqlstate.starts_with("22") || sqlstate.starts_with("23"))?.is_none() {
        return Ok(());
    }
    // The rows that a foreign key needs may be those of a table that this step has created.
    track_schemas().and_then(|()| retry_delayed_rows())?;
    if let Some(table) = statement.partitioned_table()? {
        let aside = with_pinned_settings(|| catalog::take_default_rows(table))?;
        return execute(text)
            .and_then(|()| with_pinned_settings(|| aside.map_or(Ok(()), catalog::DefaultRows::put_back)));
    }
    // Later rows get their values of a new column only once it is there.
    let columns = statement.take_not_null();
    let ([Target::Relation(Some(table))], false) = (&statement.targets()?[..], columns.is_empty()) else {
        return execute(text);
    };
    step::without_not_null(|| execute(text))?;
    let label = catalog::table_label(*table)?;
    let set = |column: &String| {
        execute(&format!("ALTER TABLE {label} ALTER {} SET NOT NULL", catalog::quote_identifier(column)))
    };
    columns.iter().try_for_each(set)
}

fn with_pinned_settings<T>(f: impl FnOnce() -> T) -> T {
    let _settings = Settings::pin();
    f()
}

fn retry_delayed_rows() -> Result<()> {
    catalog::delayed_row_tables()?
        .into_iter()
        .try_for_each(|table| trigger::write_all().and_then(|()| merge::retry(table).map(drop)))
}

/// The report of this site names the tables that are refused.
pub fn track_schemas() -> Result<()> {
    Role::read()?
        .shared_schemas()?
        .into_iter()
        .try_for_each(|(schema, _)| catalog::track_whole_schema(schema).map(drop))
}

/// Runs a statement. Returns the reason if it has failed with one of the expected errors.
fn attempt(text: &str, is_expected: impl Fn(&str) -> bool) -> Result<Option<String>> {
    match subtransaction::attempt(|| execute(text))? {
        Ok(()) => Ok(None),
        Err(failure) if is_expected(&failure.sqlstate()) => {
            let why = quotable(&failure).unwrap_or_else(|| format!("error {}", failure.sqlstate()));
            failure.free();
            Ok(Some(why))
        }
        Err(failure) => Err(failure),
    }
}

/// Returns the message of an error, if it names only objects. A value in a report could not be forgotten.
pub fn quotable(failure: &Failure) -> Option<String> {
    const CLASSES: [&str; 14] =
        ["0A", "23", "25", "2B", "2D", "3F", "40", "42", "53", "55", "57", "58", "GD001", "XX001"];
    let is_raised = matches!(failure, Failure::Postgres(error) if error.is_of_language());
    (!is_raised && CLASSES.iter().any(|class| failure.sqlstate().starts_with(class))).then(|| failure.message())
}
