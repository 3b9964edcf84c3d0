//! SQL statements, with parameters and results as text. So values are printed exactly as by PostgreSQL.

use std::fmt::Display;
use std::str::FromStr;
use std::sync::PoisonError;
use std::time::Duration;

use futures_util::StreamExt;
use gundb_transport::postgres::link::Connected;
use gundb_transport::postgres::{Target, UrlError};
use tokio::runtime::Runtime;
use tokio_postgres::SimpleQueryMessage;
use tokio_postgres::types::{ToSql, Type};

use crate::error::{Error, Kind, Result};
use crate::site::postgres::fault;

/// Maximum wait for a notification. Without the extension's worker there is none.
const LOOK_EVERY: Duration = Duration::from_secs(1);

pub struct Connection {
    target: Target,
    runtime: Runtime,
    connected: Connected,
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
        Ok(Connection { target, runtime, connected })
    }

    pub fn database(&self) -> &str {
        &self.target.database
    }

    /// Returns the version of the installed extension, or None if it is not installed.
    pub fn extension(&self) -> Result<Option<String>> {
        let found = self.rows("SELECT extversion FROM pg_catalog.pg_extension WHERE extname = 'gundb'", &[])?;
        found.first().map(|row| row.text(0).map(str::to_owned)).transpose()
    }

    /// Runs a statement without parameters or result.
    pub fn run(&self, statement: &str) -> Result<()> {
        let ran = self.runtime.block_on(self.connected.client.batch_execute(statement));
        ran.map_err(|error| fault::of_statement(error, &self.target))
    }

    /// Runs statements without parameters. Returns the first value that they select.
    pub fn script(&self, statements: &str) -> Result<Option<String>> {
        let ran = self.runtime.block_on(self.connected.client.simple_query(statements));
        let value = ran.map_err(|error| fault::of_statement(error, &self.target))?.into_iter().find_map(|message| {
            let SimpleQueryMessage::Row(row) = message else { return None };
            row.try_get(0).ok()?.map(str::to_owned)
        });
        Ok(value)
    }

    /// Runs statements in a transaction, which is rolled back if they fail.
    pub fn transaction<T>(&self, statements: impl FnOnce() -> Result<T>) -> Result<T> {
        self.run("BEGIN")?;
        match statements() {
            Ok(value) => self.run("COMMIT").map(|()| value),
            Err(error) => {
                // Return the original error, not one of the rollback.
                let _ = self.run("ROLLBACK");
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
        let failed = |error| fault::of_statement(error, &self.target);
        let values = values.iter().map(|value| (value.as_sql(), value.sql_type()));
        let begun = self.runtime.block_on(self.connected.client.query_typed_raw(statement, values));
        let mut rows = std::pin::pin!(begun.map_err(failed)?);
        // The callback may use the connection again, so call it outside the runtime.
        while let Some(row) = self.runtime.block_on(rows.next()) {
            found(Record(row.map_err(failed)?))?;
        }
        Ok(())
    }

    /// Runs a statement without result rows. Returns the number of rows that it wrote.
    pub fn affected(&self, statement: &str, values: &[Value<'_>]) -> Result<u64> {
        let failed = |error| fault::of_statement(error, &self.target);
        let values = values.iter().map(|value| (value.as_sql(), value.sql_type()));
        let ran = async {
            let mut rows = std::pin::pin!(self.connected.client.query_typed_raw(statement, values).await?);
            while rows.next().await.transpose()?.is_some() {}
            Ok(rows.rows_affected().unwrap_or_default())
        };
        self.runtime.block_on(ran).map_err(failed)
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
