//! SQL statements, with parameters and results as text. So values are printed exactly as by PostgreSQL.
//!
//! Invariant: settings last for one transaction, since a pool may give the connection to an application afterwards.

use std::cell::Cell;
use std::fmt::Display;
use std::str::FromStr;
use std::sync::PoisonError;
use std::time::Duration;

use futures_util::future::join;
use futures_util::{FutureExt, StreamExt};
use gundb_transport::postgres::link::{Connected, SPELLING};
use gundb_transport::postgres::{Target, UrlError};
use tokio::runtime::Runtime;
use tokio_postgres::SimpleQueryMessage;
use tokio_postgres::error::DbError;
use tokio_postgres::types::{ToSql, Type};

use crate::error::{Error, Kind, Result};
use crate::site::postgres::fault;

/// Maximum wait for a notification. Without the extension's worker there is none.
const LOOK_EVERY: Duration = Duration::from_secs(1);

pub struct Connection {
    /// The URL, with only the host that has answered.
    target: Target,
    runtime: Runtime,
    connected: Connected,
    pub limits: Cell<Limits>,
    /// True if errors get the server's CONTEXT, which helps only with SQL that the user wrote.
    pub reports_context: Cell<bool>,
    /// True between [`Connection::begin`] and the end of that transaction.
    is_in_transaction: Cell<bool>,
}

/// Limits of the transactions that begin from now on. None keeps the role's setting.
#[derive(Debug, Clone, Copy, Default)]
pub struct Limits {
    pub is_read_only: bool,
    pub statement_timeout: Option<&'static str>,
    pub lock_timeout: Option<&'static str>,
}

#[derive(Debug, Clone, Copy)]
pub enum Value<'a> {
    Text(&'a str),
    /// A text, or NULL.
    Maybe(Option<&'a str>),
    /// An array of texts, or NULL.
    Texts(Option<&'a [String]>),
    /// An array of texts, some of them NULL.
    Column(&'a Vec<Option<&'a str>>),
    Bytes(&'a [u8]),
}

/// A row whose columns are text, NULL or bytes.
pub struct Record(tokio_postgres::Row);

impl Connection {
    /// Connects to a database, as the URL's role or as another one.
    pub fn dial(url: &str, role: Option<&str>) -> Result<Connection> {
        let invalid = |why: UrlError| {
            let hint = match why {
                UrlError::Password => {
                    "Write it into a password file in the format of PostgreSQL's .pgpass, and name the file: \
                     postgres://user@host/database?passfile=/home/user/.pgpass"
                }
                _ => "Expected postgres://user@host/database",
            };
            Error::new(Kind::Usage, format!("cannot use the store's URL: {why}")).hint(hint)
        };
        let mut target = Target::parse(url).map_err(invalid)?;
        if let Some(role) = role {
            role.clone_into(&mut target.user);
        }
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        let connected = runtime.block_on(Connected::dial(&target)).map_err(fault::of_dialling)?;
        Ok(Connection {
            target: target.with_host(&connected.host),
            runtime,
            connected,
            limits: Cell::default(),
            reports_context: Cell::new(false),
            is_in_transaction: Cell::new(false),
        })
    }

    pub fn target(&self) -> &Target {
        &self.target
    }

    pub fn database(&self) -> &str {
        &self.target.database
    }

    /// Returns the version of the installed extension, or None if it is not installed.
    pub fn extension(&self) -> Result<Option<String>> {
        let found = self.rows("SELECT extversion FROM pg_catalog.pg_extension WHERE extname = 'gundb'", &[])?;
        found.first().map(|row| row.text(0).map(str::to_owned)).transpose()
    }

    /// Returns the statements that give a transaction its settings.
    fn settings(&self) -> String {
        let Limits { is_read_only, statement_timeout, lock_timeout } = self.limits.get();
        let limits = [
            ("transaction_read_only", is_read_only.then_some("on")),
            ("statement_timeout", statement_timeout),
            ("lock_timeout", lock_timeout),
        ];
        let all = SPELLING.into_iter().chain(limits.into_iter().filter_map(|(name, value)| Some((name, value?))));
        all.map(|(name, value)| format!("SET LOCAL {name} = '{value}';")).collect()
    }

    pub fn begin(&self) -> Result<()> {
        self.is_in_transaction.set(true);
        self.run(&format!("BEGIN;{}", self.settings()))
    }

    pub fn commit(&self) -> Result<()> {
        self.is_in_transaction.set(false);
        self.run("COMMIT")
    }

    pub fn roll_back(&self) -> Result<()> {
        self.is_in_transaction.set(false);
        self.run("ROLLBACK")
    }

    /// Subscribes to a channel, given as a quoted name. Behind a pool, [`Connection::await_news`] only pauses.
    pub fn listen(&self, channel: &str) -> Result<()> {
        if self.connected.is_pooled { Ok(()) } else { self.run(&format!("LISTEN {channel}")) }
    }

    /// Runs a statement without parameters or result, and without settings of its own.
    pub fn run(&self, statement: &str) -> Result<()> {
        let ran = self.runtime.block_on(self.connected.client.batch_execute(statement));
        ran.map_err(|error| self.failure(error))
    }

    /// Runs statements without parameters. Returns the first value that they select.
    pub fn script(&self, statements: &str) -> Result<Option<String>> {
        let ran =
            self.runtime.block_on(self.connected.client.simple_query(&self.marked(&(self.settings() + statements))));
        let value = ran.map_err(|error| self.failure(error))?.into_iter().find_map(|message| {
            let SimpleQueryMessage::Row(row) = message else { return None };
            row.try_get(0).ok()?.map(str::to_owned)
        });
        Ok(value)
    }

    /// Runs statements in a transaction, which is rolled back if they fail.
    pub fn transaction<T>(&self, statements: impl FnOnce() -> Result<T>) -> Result<T> {
        self.begin()?;
        match statements() {
            Ok(value) => self.commit().map(|()| value),
            Err(error) => {
                // Return the original error, not one of the rollback.
                let _ = self.roll_back();
                Err(error)
            }
        }
    }

    /// Passes on the rows of a statement one by one.
    pub fn each(
        &self,
        statement: &str,
        values: &[Value<'_>],
        mut found: impl FnMut(Record) -> Result<()>,
    ) -> Result<()> {
        self.query(statement, values, &mut found).map(drop)
    }

    /// Runs a statement without result rows. Returns the number of rows that it wrote.
    pub fn affected(&self, statement: &str, values: &[Value<'_>]) -> Result<u64> {
        self.query(statement, values, &mut |_| Ok(()))
    }

    /// Runs a statement, in a transaction of its own unless one is open. Returns the number of its rows.
    fn query(&self, statement: &str, values: &[Value<'_>], found: &mut dyn FnMut(Record) -> Result<()>) -> Result<u64> {
        let failed = |error| self.failure(error);
        let client = &self.connected.client;
        let is_alone = !self.is_in_transaction.get();
        let if_alone = async |statements: &str| if is_alone { client.batch_execute(statements).await } else { Ok(()) };
        let begin = format!("BEGIN;{}", self.settings());
        let statement = self.marked(statement);
        let values = values.iter().map(|value| (value.as_sql(), value.sql_type()));
        // A request is sent when it is first polled. So all three take one round trip, and the server does not wait for
        // the callback with its locks held.
        let mut begun = std::pin::pin!(join(if_alone(&begin), client.query_typed_raw(&statement, values)));
        let mut committed = std::pin::pin!(if_alone("COMMIT"));
        let begun_at_once = begun.as_mut().now_or_never();
        let committed_at_once = committed.as_mut().now_or_never();
        let (begun, rows) = begun_at_once.unwrap_or_else(|| self.runtime.block_on(begun));
        let mut rows = std::pin::pin!(begun.and(rows).map_err(failed)?);
        // The callback may use the connection again, so call it outside the runtime.
        while let Some(row) = self.runtime.block_on(rows.next()) {
            found(Record(row.map_err(failed)?))?;
        }
        committed_at_once.unwrap_or_else(|| self.runtime.block_on(committed)).map_err(failed)?;
        Ok(rows.rows_affected().unwrap_or_default())
    }

    fn failure(&self, error: tokio_postgres::Error) -> Error {
        let context = error.as_db_error().and_then(DbError::where_).filter(|_| self.reports_context.get());
        Error { context: context.map(Box::from), ..fault::of_statement(error, &self.target) }
    }

    /// A follower guards a superuser's statements that it knows as the program's: by the session's name, or this mark.
    fn marked(&self, statement: &str) -> String {
        [if self.target.application_name == "gundb" { "" } else { "/* gundb */ " }, statement].concat()
    }

    /// Returns all rows of a statement. Only for small results.
    pub fn rows(&self, statement: &str, values: &[Value<'_>]) -> Result<Vec<Record>> {
        let mut rows = Vec::new();
        self.each(statement, values, |row| {
            rows.push(row);
            Ok(())
        })?;
        Ok(rows)
    }

    /// Returns the only row of a statement.
    pub fn row(&self, statement: &str, values: &[Value<'_>]) -> Result<Record> {
        let found = self.rows(statement, values)?.into_iter().next();
        found.ok_or_else(|| rubbish("a query returned no row"))
    }

    /// Returns the only value of a statement.
    pub fn value<T: FromStr<Err: Display>>(&self, statement: &str, values: &[Value<'_>]) -> Result<T> {
        self.row(statement, values)?.parsed(0)
    }

    /// Waits for a notification on the channels that are listened to, or for a short time.
    pub fn await_news(&self) -> Result<()> {
        let news = self.connected.news.notified();
        // Ignore a timeout: there may be news without a notification.
        let _ = self.runtime.block_on(async { tokio::time::timeout(LOOK_EVERY, news).await });
        Ok(())
    }

    /// Returns the warnings since the last call.
    pub fn warnings(&self) -> Vec<String> {
        self.warnings_with_hints().into_iter().map(|warning| warning.message).collect()
    }

    pub fn warnings_with_hints(&self) -> Vec<gundb_transport::postgres::link::Warning> {
        std::mem::take(&mut *self.connected.warnings.lock().unwrap_or_else(PoisonError::into_inner))
    }

    /// Closes the connection, without waiting long for the server.
    pub fn close(self) {
        let Connected { client, connection, .. } = self.connected;
        drop(client);
        let _ = self.runtime.block_on(async { tokio::time::timeout(Duration::from_millis(100), connection).await });
    }
}

impl Value<'_> {
    fn as_sql(&self) -> &(dyn ToSql + Sync) {
        match self {
            Value::Text(text) => text,
            Value::Maybe(text) => text,
            Value::Texts(texts) => texts,
            Value::Column(texts) => texts,
            Value::Bytes(bytes) => bytes,
        }
    }

    fn sql_type(&self) -> Type {
        match self {
            Value::Text(_) | Value::Maybe(_) => Type::TEXT,
            Value::Texts(_) | Value::Column(_) => Type::TEXT_ARRAY,
            Value::Bytes(_) => Type::BYTEA,
        }
    }
}

impl Record {
    pub fn optional(&self, at: usize) -> Result<Option<&str>> {
        self.0.try_get(at).map_err(rubbish)
    }

    pub fn text(&self, at: usize) -> Result<&str> {
        self.optional(at)?.ok_or_else(|| rubbish("a value is unexpectedly NULL"))
    }

    pub fn owned(&self, at: usize) -> Result<Option<String>> {
        Ok(self.optional(at)?.map(str::to_owned))
    }

    pub fn number(&self, at: usize) -> Result<Option<u64>> {
        self.optional(at)?.map(parsed).transpose()
    }

    pub fn bytes(&self, at: usize) -> Result<&[u8]> {
        self.0.try_get(at).map_err(rubbish)
    }

    /// Parses the text of a column.
    pub fn parsed<T: FromStr<Err: Display>>(&self, at: usize) -> Result<T> {
        parsed(self.text(at)?)
    }

    pub fn is(&self, at: usize) -> Result<bool> {
        Ok(self.text(at)? == "true")
    }
}

/// Parses a value from text.
pub fn parsed<T: FromStr<Err: Display>>(text: &str) -> Result<T> {
    text.parse().map_err(|why: T::Err| rubbish(format!("{text:?}: {why}")))
}

/// Returns an error for a response that the extension never gives.
pub fn rubbish(why: impl Display) -> Error {
    Error::new(Kind::Storage, format!("unexpected answer from the extension: {why}"))
        .hint("The extension may have another version: SELECT extversion FROM pg_extension WHERE extname = 'gundb';")
}

/// Quotes an SQL identifier.
pub fn quoted(name: &str) -> String {
    format!("\"{}\"", name.replace('"', "\"\""))
}
