//! Explains errors of PostgreSQL, and what the user can do.

use std::io;

use super::address::Address;
use super::wire::Failure;
use crate::origin::OriginError;

/// Explains why a connection to `address` could not be opened.
pub(super) fn connection_error(address: &Address, failure: &Failure) -> OriginError {
    let name = address.name();
    OriginError::Connection(match failure {
        Failure::Lost(_) if failure.is_timeout() => format!(
            "the database at {name} does not answer within {:?}; check the address, or raise `connect_timeout` in it",
            address.connect_limit
        ),
        Failure::NoPassword(user) => format!("the database at {name} {}", needs_password(user)),
        Failure::Lost(error) => {
            let advice = match error.kind() {
                io::ErrorKind::Unsupported | io::ErrorKind::InvalidData => String::new(),
                _ => "; check that the server is running, and that it accepts connections at this address".to_owned(),
            };
            format!("cannot connect to the database at {name}: {error}{advice}")
        }
        Failure::Server { code, message, .. } => {
            let advice = match code.as_str() {
                "28P01" => "check the user and the password",
                "28000" => {
                    "check the user and `sslmode` in the address, and that pg_hba.conf lets this user log in from this machine"
                }
                "3D000" => "create the database, or correct its name in the address",
                "53300" => "lower `connections`, or raise max_connections on the server",
                "57P03" => "wait until the server is ready",
                _ => "look for an explanation in the log of the server",
            };
            format!("the database at {name} refuses the connection: {message}; {advice}")
        }
    })
}

fn needs_password(user: &str) -> String {
    format!(
        "asks for the password of the user `{user}`; put it into an environment variable and name that in `password_env`, or into \
         PGPASSWORD, or into ~/.pgpass with the mode 0600"
    )
}

/// Explains why the statement in the setting `setting` of the workload failed.
pub(super) fn statement_error(setting: &str, failure: &Failure) -> OriginError {
    match failure {
        Failure::NoPassword(user) => {
            OriginError::Connection(format!("the database {}", needs_password(user)))
        }
        Failure::Lost(error) if error.kind() == io::ErrorKind::FileTooLarge => {
            OriginError::Connection(format!("`{setting}` was cancelled: {error}"))
        }
        Failure::Lost(error) => OriginError::Connection(format!(
            "the connection to the database was lost during `{setting}`: {error}; check whether the server is still running"
        )),
        Failure::Server {
            message,
            is_fatal: true,
            ..
        } => OriginError::Connection(format!(
            "the database closed the connection during `{setting}`: {message}; check whether the server is still running"
        )),
        Failure::Server { code, message, .. } => {
            let advice = match code.as_str() {
                "42P01" | "42703" | "42883" | "3F000" => {
                    "correct the name, or create what is missing in the database"
                }
                "42601" => "correct the statement in the workload",
                "42501" => "grant this permission to the user of the address, or use another user",
                "25006" => {
                    "the workload may only read: a statement that changes rows belongs in `update`"
                }
                "57014" => "the statement took too long: create an index, or make it simpler",
                "22P02" | "22003" => {
                    "the keys of the workload do not fit the type of the column: change `keys` or cast `$1`"
                }
                _ => "look for an explanation in the documentation of PostgreSQL",
            };
            OriginError::Query(format!(
                "the database rejected `{setting}` with an error: {message} (SQLSTATE {code}); {advice}"
            ))
        }
    }
}
