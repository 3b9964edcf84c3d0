//! Conversion of PostgreSQL errors to [`crate::error`]. SQLSTATE and HINT are kept.

use gundb_transport::fault::Fault;
use gundb_transport::postgres::Target;

use crate::error::{Error, Kind};
use crate::site::postgres::rights;

/// Converts an error of a connection attempt.
pub fn of_dialling(fault: Fault) -> Error {
    let (kind, message, hint) = match &fault {
        Fault::NoDatabase { database } => (
            Kind::NotFound,
            format!("database \"{database}\" does not exist"),
            Some("Create it with CREATE DATABASE, then run gundb init --store URL --name NAME."),
        ),
        Fault::PasswordMissing { .. } => (Kind::Storage, fault.to_string(), Some("Add passfile=FILE to the URL.")),
        Fault::File { .. } => (Kind::NotFound, fault.to_string(), fault.hint()),
        Fault::Host { .. } | Fault::Refused { .. } | Fault::Unreachable { .. } | Fault::Slow { .. } => {
            (Kind::Storage, fault.to_string(), Some("Check that the server is running, and that the URL is correct."))
        }
        _ => (Kind::Storage, fault.to_string(), fault.hint()),
    };
    let error = Error::new(kind, message);
    hint.map_or_else(|| error.clone(), |hint| error.clone().hint(hint))
}

/// Converts an error of a statement.
pub fn of_statement(error: tokio_postgres::Error, target: &Target) -> Error {
    let Some(said) = error.as_db_error() else {
        return Error::new(Kind::Storage, Fault::of_session(error, target).to_string())
            .hint("Check that the server is running. Acknowledged appends are not lost.");
    };
    let code = said.code().code();
    let mut message = said.message().to_owned();
    if let Some(detail) = said.detail() {
        message = format!("{message}: {}", detail.trim_end_matches('.'));
    }
    let error = Error { sqlstate: Some(code.to_owned()), ..Error::new(kind_of(code), message) };
    match (said.hint(), code) {
        (Some(hint), _) => error.hint(hint),
        (None, "42501") if !said.message().ends_with(" is revoked") => {
            error.hint(rights::hint(said.message(), &target.user))
        }
        (None, "42883") => error.hint("The extension may be older than this program: ALTER EXTENSION gundb UPDATE;"),
        (None, _) => error,
    }
}

/// Returns the kind for a SQLSTATE.
fn kind_of(sqlstate: &str) -> Kind {
    match sqlstate {
        // The stream, consumer, table, object or schema does not exist.
        "GD008" | "GD009" | "42P01" | "42704" | "3F000" => Kind::NotFound,
        // Conflict with an existing version, id or definition, or with a dependent object, or already in the requested
        // state.
        "GD005" | "GD006" | "GD007" | "23505" | "42710" | "42P07" | "2BP01" | "55000" => Kind::Conflict,
        // Locked or changed by another transaction: a retry may succeed.
        "40001" | "40P01" | "55P03" | "55006" => Kind::Busy,
        "XX001" | "XX002" => Kind::Damaged,
        // Missing privilege, or a read-only server.
        "42501" | "25006" => Kind::Storage,
        _ => match sqlstate.get(..2) {
            Some("GD" | "0A" | "21" | "22" | "23" | "42" | "54") => Kind::Invalid,
            _ => Kind::Storage,
        },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_sqlstate_maps_to_one_error_kind() {
        for (sqlstate, kind) in [
            ("GD008", Kind::NotFound),
            ("GD005", Kind::Conflict),
            ("GD003", Kind::Invalid),
            ("22P02", Kind::Invalid),
            ("42501", Kind::Storage),
            ("40001", Kind::Busy),
            ("57P01", Kind::Storage),
            ("XX001", Kind::Damaged),
            ("", Kind::Storage),
        ] {
            assert_eq!(kind_of(sqlstate), kind, "{sqlstate}");
        }
    }
}
