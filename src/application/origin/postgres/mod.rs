//! PostgreSQL: a server that cachebench starts, or one that is already running.
//!
//! A pooler such as PgBouncer lends its sessions to the application too, so nothing may remain in one: settings last for
//! one transaction, and statements are kept only in a session that ends with the connection.

mod address;
mod advice;
mod environment;
mod login;
mod server;
mod shop_tables;
mod tls;
mod wire;

use std::io;
use std::sync::Arc;

use fallible_iterator::FallibleIterator as _;
use postgres_protocol::message::backend::DataRowBody;

use super::page::{Column, PAGE_BYTES_MAX, Page, PageWriter};
use super::{OriginError, Session, shop};
use address::Address;
use advice::{connection_error, statement_error};
use cachebench_model::plan::KeySpace;
use cachebench_traffic::KeyNames;
use environment::Environment;
pub use environment::use_environment;
pub(super) use server::Server;
use wire::{Statement, Wire};

/// How long a statement may take, in milliseconds. After that the server cancels it.
const STATEMENT_LIMIT_MS: u32 = 30_000;

/// A PostgreSQL database with the statements that read and change the row of a key.
#[derive(Debug)]
pub(super) struct Postgres {
    address: Address,
    query: String,
    /// The statement for updates, or an empty text. Without it, connections can only read.
    update: String,
    names: KeyNames,
}

/// A connection to PostgreSQL.
pub(super) struct PostgresSession {
    wire: Wire,
    database: Arc<Postgres>,
    /// Limits the time of one transaction, and forbids writes in it unless the workload has an `update`.
    limits: Statement,
    page: Prepared,
    update: Prepared,
}

/// A statement of the workload.
#[derive(Debug, Default)]
struct Prepared {
    /// The name of the setting in the workload, for messages.
    setting: &'static str,
    statement: Statement,
    parameter: Parameter,
}

/// What a statement gets for `$1`.
#[derive(Debug, Default, Clone, Copy)]
enum Parameter {
    /// The number of the key.
    #[default]
    Number,
    /// The name of the key.
    Name,
}

impl Postgres {
    /// A database that was already running, with the statements of the workload.
    pub(super) fn own(
        url: &str,
        password: &str,
        query: &str,
        update: &str,
        keys: &KeySpace,
    ) -> Result<Self, OriginError> {
        Ok(Self {
            address: Address::parse(url, password, Environment::of_process())
                .map_err(OriginError::Setup)?,
            query: query.to_owned(),
            update: update.to_owned(),
            names: KeyNames::new(keys),
        })
    }

    /// The shop on a server that cachebench has started.
    pub(super) fn shop(server: &Server, keys: &KeySpace) -> Self {
        Self {
            address: server.address().clone(),
            query: shop::PAGE.to_owned(),
            update: shop::UPDATE.to_owned(),
            names: KeyNames::new(keys),
        }
    }

    /// Opens a connection and prepares the statements.
    pub(super) fn open(self: &Arc<Self>) -> Result<PostgresSession, OriginError> {
        let mut session = self.connect()?;
        session.prepare()?;
        Ok(session)
    }

    /// Opens a connection to a database that may have no tables yet.
    pub(super) fn connect(self: &Arc<Self>) -> Result<PostgresSession, OriginError> {
        let fail = |failure| connection_error(&self.address, &failure);
        Ok(PostgresSession {
            wire: login::open(&self.address).map_err(fail)?,
            database: Arc::clone(self),
            limits: Statement::default(),
            page: Prepared::default(),
            update: Prepared::default(),
        })
    }
}

impl PostgresSession {
    /// The name and version of the database.
    pub(super) fn name(&mut self) -> Result<String, OriginError> {
        let version = self.wire.run("SHOW server_version");
        let version =
            version.map_err(|failure| statement_error("SHOW server_version", &failure))?;
        // Distributions append the version of their package.
        let version = version.unwrap_or_default();
        Ok(format!(
            "PostgreSQL {}",
            version.split(' ').next().unwrap_or_default()
        ))
    }

    fn prepare(&mut self) -> Result<(), OriginError> {
        let database = Arc::clone(&self.database);
        let is_own = self.wire.owns_session();
        let is_own = is_own.map_err(|failure| connection_error(&database.address, &failure))?;
        let name = |name| if is_own { name } else { "" };
        let mut limits = format!(
            "SELECT pg_catalog.set_config('statement_timeout', '{STATEMENT_LIMIT_MS}', true)"
        );
        if database.update.is_empty() {
            limits.push_str(", pg_catalog.set_config('transaction_read_only', 'on', true)");
        }
        let limits = self.wire.prepare(name("limits"), &limits);
        self.limits = limits.map_err(|failure| statement_error("set_config", &failure))?;
        self.page = self.prepare_one(name("query"), "query", &database.query)?;
        if !database.update.is_empty() {
            self.update = self.prepare_one(name("update"), "update", &database.update)?;
        }
        Ok(())
    }

    /// Prepares the statement in the setting `setting` of the workload.
    fn prepare_one(
        &mut self,
        name: &'static str,
        setting: &'static str,
        sql: &str,
    ) -> Result<Prepared, OriginError> {
        let statement = self.wire.prepare(name, sql);
        let statement = statement.map_err(|failure| statement_error(setting, &failure))?;
        let parameters = &statement.shape.parameters;
        let parameter = match *parameters.as_slice() {
            // The types smallint, integer and bigint.
            [21 | 23 | 20] => Parameter::Number,
            // The types text, character varying, character and name.
            [25 | 1043 | 1042 | 19] => Parameter::Name,
            [other] => {
                let name = self.wire.run(&format!("SELECT format_type({other}, NULL)"));
                let name = name.ok().flatten().unwrap_or_else(|| other.to_string());
                return Err(OriginError::Setup(format!(
                    "`$1` in `{setting}` has the type {name}, but the key is a text or a number; write $1::text::{name} or $1::bigint"
                )));
            }
            _ => {
                return Err(OriginError::Setup(format!(
                    "`{setting}` has {} parameters; write `$1` where the key belongs, and no other parameter",
                    parameters.len()
                )));
            }
        };
        Ok(Prepared {
            setting,
            statement,
            parameter,
        })
    }
}

impl Prepared {
    /// Runs the statement for `key`, and returns all rows of its result as a page.
    fn run(
        &self,
        wire: &mut Wire,
        limits: &Statement,
        names: &KeyNames,
        key: u64,
    ) -> Result<Page, OriginError> {
        let argument = match self.parameter {
            Parameter::Number => key.to_string(),
            Parameter::Name => {
                let mut name = Vec::new();
                names.append(key, &mut name);
                String::from_utf8_lossy(&name).into_owned()
            }
        };
        let mut page = PageWriter::default();
        let columns = &self.statement.shape.columns;
        let result = wire.execute(limits, &self.statement, &argument, |row| {
            append_row(row, columns, &mut page)
        });
        result.map_err(|failure| statement_error(self.setting, &failure))?;
        Ok(page.finish())
    }
}

impl Session for PostgresSession {
    fn page(&mut self, key: u64) -> Result<Page, OriginError> {
        self.page
            .run(&mut self.wire, &self.limits, &self.database.names, key)
    }

    fn update(&mut self, key: u64) -> Result<Option<u64>, OriginError> {
        if self.database.update.is_empty() {
            return Err(OriginError::Setup(
                "the workload changes pages, but its database has no `update`; add the statement that changes the row of a key"
                    .to_owned(),
            ));
        }
        let returned = self
            .update
            .run(&mut self.wire, &self.limits, &self.database.names, key)?;
        Ok(returned.version)
    }
}

fn append_row(
    row: &DataRowBody,
    columns: &[(String, u32)],
    page: &mut PageWriter,
) -> io::Result<()> {
    page.begin_row();
    let mut ranges = row.ranges();
    for (name, kind) in columns {
        match ranges
            .next()?
            .flatten()
            .and_then(|range| row.buffer().get(range))
        {
            None => page.column(name, Column::Null),
            Some(value) => page.column(name, column(*kind, &String::from_utf8_lossy(value))),
        }
    }
    match page.bytes() > PAGE_BYTES_MAX {
        true => Err(wire::too_large()),
        false => Ok(()),
    }
}

/// Converts the text of a value, whose type has the object id `kind`.
fn column(kind: u32, text: &str) -> Column<'_> {
    match kind {
        // The type boolean.
        16 => Column::Json(if text == "t" { "true" } else { "false" }),
        // Integers, floating-point numbers and numeric. NaN and Infinity are not valid in JSON.
        20 | 21 | 23 | 700 | 701 | 1700 if text.ends_with(|last: char| last.is_ascii_digit()) => {
            Column::Json(text)
        }
        // The types json and jsonb.
        114 | 3802 => Column::Json(text),
        _ => Column::Text(text),
    }
}

#[cfg(test)]
mod tests;
