//! `gundb table share` and `advise`

use std::collections::BTreeMap;

use gundb_core::quantity;
use gundb_core::sync::filter::Filter;
use gundb_core::tracked::options::Scope;
use gundb_core::tracked::schema::is_skipped;
use serde_json::json;

use crate::advice::{self, Profile};
use crate::command::close::Close;
use crate::command::progress::{progress_of_database, with_progress};
use crate::command::text::text_of;
use crate::command::{Context, warn};
use crate::error::{Error, Kind, Result};
use crate::site::postgres::connection::{Connection, Record, Value, rubbish};

#[derive(Debug, clap::Subcommand)]
pub enum Table {
    /// Track the tables of a schema; run it at each site, and after each migration
    Share(Share),
    /// Print a profile for a schema, with the questions that the newest events of its tables raise
    Advise {
        /// Name of the schema
        schema: String,
        /// Add the notes on single tables, which need no answer
        #[arg(long)]
        notes: bool,
    },
    /// Keep the disk flat: make the old changes of all tables of a schema final, and drop them at this site
    Close(Close),
}

#[derive(Debug, clap::Args)]
pub struct Share {
    /// Name of the schema
    schema: String,
    /// A JSON file with skip and options; or gitea, gnuhealth, mediawiki, oscar or redmine
    #[arg(long, value_name = "PROFILE")]
    profile: Option<String>,
    /// The site that takes the place of each home that the profile names
    #[arg(long, value_name = "SITE", requires = "profile")]
    home: Option<String>,
    /// Change nothing, and say what will not work
    #[arg(long)]
    dry_run: bool,
    /// Take the other sites' row where a key has another one here
    #[arg(long)]
    theirs: bool,
}

/// Connects to the store, which must be a database.
pub(super) fn connect(context: &Context) -> Result<Connection> {
    let Some(url) = context.url() else {
        let hint = "Give the URL of a PostgreSQL site with --store.";
        return Err(Error::new(Kind::Invalid, "an edge node has no tables").hint(hint));
    };
    let connection = Connection::dial(url, None)?;
    if connection.value("SELECT (pg_catalog.to_regproc('gundb.table_options') IS NULL)::text", &[])? {
        let message = format!("database {} lacks gundb 0.5.0 or later", connection.database());
        return Err(
            Error::new(Kind::NotFound, message).hint("Run CREATE EXTENSION gundb, or ALTER EXTENSION gundb UPDATE.")
        );
    }
    Ok(connection)
}

impl Table {
    pub fn run(self, context: &mut Context) -> Result<()> {
        let connection = connect(context)?;
        match self {
            Table::Share(share) => share.run(context, &connection),
            Table::Close(close) => close.run(context, &connection),
            Table::Advise { schema, notes } => {
                let schema = advice::Schema::read(&connection, &schema)?;
                let profile = advice::advise(&schema, &|rule| rule.holds(&connection), notes)?;
                if let [first, ..] = &profile.questions[..] {
                    let questions = quantity(profile.questions.len() as u64, "question");
                    context.note(&format!("the profile has {questions} for you. The gravest: {}", first.ask));
                }
                context.out.tell(json!(profile), profile)
            }
        }
    }
}

impl Share {
    fn run(self, context: &mut Context, connection: &Connection) -> Result<()> {
        let mut profile = self.profile.as_deref().map(read_profile).transpose()?.unwrap_or_default();
        self.home.iter().for_each(|site| profile.move_homes(site));
        let tables = advice::table_names(connection, &self.schema)?;
        let lacking = profile.keep_to(&self.schema, |name| tables.iter().any(|table| table.name == name))?;
        let patterns = profile.skip.as_deref().and_then(|skip| Filter::parse(skip).ok()).unwrap_or_default();
        let untracked = Vec::from_iter(tables.iter().filter(|it| it.is_tracked && is_skipped(&patterns, &it.name)));
        let remedy = "SELECT pg_catalog.format('SELECT gundb.drop_stream(%L);', stream) FROM gundb.tracked_table
                       WHERE \"table\" = $1::regclass";
        let remedies = untracked.iter().map(|table| connection.value(remedy, &[Value::Text(&table.label)]));
        let remedies = remedies.collect::<Result<Vec<String>>>()?;
        let statement = "SELECT \"table\"::text, result, why, fix
                           FROM gundb.track_schema($1, $2, $3::boolean, theirs => $4::boolean, options => $5::jsonb)";
        let [dry_run, theirs, options] =
            [json!(self.dry_run), json!(self.theirs), json!(profile.options)].map(|it| it.to_string());
        let [schema, dry_run, theirs, options] = [&self.schema, &dry_run, &theirs, &options].map(|it| Value::Text(it));
        let track = || {
            for table in untracked.iter().filter(|_| !self.dry_run) {
                connection.rows("SELECT gundb.untrack_table($1::regclass)::text", &[Value::Text(&table.label)])?;
            }
            connection.rows(statement, &[schema, Value::Texts(profile.skip.as_deref()), dry_run, theirs, options])
        };
        let url = context.url();
        let progress = || progress_of_database(url?);
        let rows = with_progress(context.out.is_json(), progress, || connection.transaction(track))?;
        let cells = |row: &Record| (0..4).map(|at| Ok(json!(row.optional(at)?))).collect();
        let rows = rows.iter().map(cells).collect::<Result<Vec<Vec<_>>>>()?;
        context.out.table(&["table", "result", "why", "fix"], &rows)?;
        context.out.flush()?;
        pass_warnings_on(context, connection);
        if !lacking.is_empty() {
            context.warn(&format!("the schema lacks these tables of the profile: {}", lacking.join(", ")));
        }
        let verb = if self.dry_run { "would be" } else { "is" };
        for (table, remedy) in untracked.iter().zip(remedies) {
            context.warn(&format!(
                "table {} {verb} no longer tracked, since the profile skips it; its history, with the rows so far, \
                 still goes to other sites until you run {remedy}",
                table.label
            ));
        }
        self.warn_of_answers(context, connection, &profile)?;
        if rows.iter().any(|row| row.get(1).is_some_and(|result| result == "tracked")) {
            warn_of_lasting(context, &profile);
        }
        profile.notes.iter().for_each(|note| context.note(note));
        match rows.iter().filter(|row| row.get(1).is_some_and(|result| result == "refused")).count() as u64 {
            0 => Ok(()),
            refused => Err(Error::new(Kind::Differs, format!("{} refused", quantity(refused, "table")))
                .hint("Remove the reasons in the column why, and run the command again.")),
        }
    }

    /// Warns of questions without an answer, and of options that an earlier yes has left behind.
    fn warn_of_answers(&self, context: &Context, connection: &Connection, profile: &Profile) -> Result<()> {
        if profile.questions.is_empty() {
            return Ok(());
        }
        let statement = "SELECT coalesce(jsonb_object_agg(c.relname, gundb.table_options(c.oid)), '{}')::text
                           FROM pg_class c WHERE c.relnamespace = quote_ident($1)::regnamespace AND c.relkind IN ('r', 'p')";
        let row = connection.row(statement, &[Value::Text(&self.schema)])?;
        let tables = serde_json::from_str(row.text(0)?).map_err(rubbish)?;
        for question in &profile.questions {
            match &question.still_in_force(&tables)[..] {
                [] if question.is_open() => {
                    context.warn(&format!("left off, since it has no answer: {}", question.ask))
                }
                [] => {}
                subjects => warn(
                    context,
                    &format!("the option for {} stays in force, although its answer is not yes", subjects.join(", ")),
                    r#"To end it, give it another value under "options", such as "sum": [], "home": false or "clash": "mildest"."#,
                ),
            }
        }
        Ok(())
    }
}

pub(super) fn pass_warnings_on(context: &Context, connection: &Connection) {
    for warning in connection.warnings_with_hints() {
        match &warning.hint {
            Some(hint) => warn(context, &warning.message, hint),
            None => context.warn(&warning.message),
        }
    }
}

/// Warns of each option that stays once another site has joined.
fn warn_of_lasting(context: &Context, profile: &Profile) {
    let mut tables = BTreeMap::<&str, Vec<&str>>::new();
    for (table, options) in &profile.options {
        options.lasting().into_iter().for_each(|option| tables.entry(option).or_default().push(table));
    }
    for (option, tables) in tables {
        context.warn(&format!(
            "option \"{option}\" of {} cannot be taken back once another site has joined",
            tables.join(", ")
        ));
    }
    if profile.options.values().any(|options| matches!(options.scope, Some(Scope::Column(_)))) {
        context.warn("option \"scope\" cannot be taken back");
    }
}

fn read_profile(name: &str) -> Result<Profile> {
    let hint = || format!("Give a file, or one of: {}.", Vec::from_iter(Profile::names()).join(", "));
    let text = match Profile::built_in(name) {
        Some(text) => text.to_owned(),
        None => text_of(name.as_ref()).map_err(|error| error.hint(hint()))?,
    };
    Profile::parse(&text).map_err(|why| Error::new(Kind::Invalid, format!("{name} is no profile: {why}")))
}
