//! Statements over a blocking connection to a PostgreSQL server. The crate `postgres-protocol` encodes the messages.

use std::io::{self, Read, Write};

use bytes::BytesMut;
use fallible_iterator::FallibleIterator as _;
use postgres_protocol::IsNull;
use postgres_protocol::message::backend::{DataRowBody, ErrorResponseBody, Header, Message};
use postgres_protocol::message::frontend;

use crate::origin::page::PAGE_BYTES_MAX;
use cachebench_support::mask;

/// The maximum length of the output buffer while rows are copied, in bytes.
const COPY_BYTES: usize = 64 << 10;
/// The maximum number of bytes that are read at once.
const READ_BYTES: usize = 16 << 10;

/// An error of the server or of the connection to it.
#[derive(Debug)]
pub(super) enum Failure {
    /// The connection cannot be used any more.
    Lost(io::Error),
    /// The server asks for the password of this user, and there is none.
    NoPassword(String),
    /// The server has sent an error.
    Server {
        /// The five characters that identify the error (SQLSTATE).
        code: String,
        /// The message in the language of the server.
        message: String,
        /// Whether the server closes the connection.
        is_fatal: bool,
    },
}

impl From<io::Error> for Failure {
    fn from(error: io::Error) -> Self {
        Self::Lost(error)
    }
}

impl Failure {
    pub(super) fn code(&self) -> Option<&str> {
        match self {
            Self::Server { code, .. } => Some(code),
            Self::Lost(_) | Self::NoPassword(_) => None,
        }
    }

    /// Whether a server that is ready has not accepted the login.
    pub(super) fn is_refusal(&self) -> bool {
        !matches!(self, Self::Lost(_)) && self.code() != Some("57P03")
    }

    pub(super) fn is_timeout(&self) -> bool {
        let kinds = [io::ErrorKind::WouldBlock, io::ErrorKind::TimedOut];
        matches!(self, Self::Lost(error) if kinds.contains(&error.kind()))
    }
}

/// A connection to a server.
pub(super) struct Wire {
    stream: Box<dyn Stream>,
    output: BytesMut,
    input: BytesMut,
    /// The process id that the server has announced. It is none before the login has succeeded.
    process: Option<i32>,
}

/// A connection of any kind.
pub(super) trait Stream: Read + Write + Send {}

impl<T: Read + Write + Send> Stream for T {}

/// The parameters and columns of a statement.
#[derive(Debug, Default)]
pub(super) struct Shape {
    /// The object ids of the types of the parameters.
    pub(super) parameters: Vec<u32>,
    /// The names and the object ids of the types of the columns.
    pub(super) columns: Vec<(String, u32)>,
}

/// A statement with at most one parameter.
#[derive(Debug, Default)]
pub(super) struct Statement {
    /// The name under which it is prepared. Without one, its text is sent every time, and the server keeps nothing.
    pub(super) name: &'static str,
    pub(super) sql: String,
    pub(super) shape: Shape,
}

impl Wire {
    pub(super) fn new(stream: Box<dyn Stream>) -> Self {
        Self {
            stream,
            output: BytesMut::new(),
            input: BytesMut::new(),
            process: None,
        }
    }

    /// The messages that are sent next.
    pub(super) fn output(&mut self) -> &mut BytesMut {
        &mut self.output
    }

    /// Sends the output and returns the next reply.
    pub(super) fn exchange(&mut self) -> Result<Message, Failure> {
        self.flush()?;
        self.receive()
    }

    /// Waits after a login until the server is ready for statements.
    pub(super) fn await_start(&mut self) -> Result<(), Failure> {
        let mut process = 0;
        loop {
            match self.receive()? {
                Message::BackendKeyData(key) => process = key.process_id(),
                Message::ReadyForQuery(_) => break,
                _ => {}
            }
        }
        self.process = Some(process);
        Ok(())
    }

    /// Whether the session on the server belongs to this connection alone. A pooler such as PgBouncer announces a process
    /// id of its own making, because the server's process changes.
    pub(super) fn owns_session(&mut self) -> Result<bool, Failure> {
        let process = self.run("SELECT pg_catalog.pg_backend_pid()")?;
        Ok(process.is_some_and(|process| process.parse().ok() == self.process))
    }

    /// Has the server check and describe `sql`, and keep it if `name` is not empty.
    pub(super) fn prepare(&mut self, name: &'static str, sql: &str) -> Result<Statement, Failure> {
        frontend::parse(name, sql, [], &mut self.output)?;
        frontend::describe(b'S', name, &mut self.output)?;
        frontend::sync(&mut self.output);
        let mut shape = Shape::default();
        self.replies(|message| {
            match message {
                Message::ParameterDescription(body) => {
                    shape.parameters = body.parameters().collect()?
                }
                Message::RowDescription(body) => {
                    let columns = body
                        .fields()
                        .map(|field| Ok((field.name().to_owned(), field.type_oid())));
                    shape.columns = columns.collect()?;
                }
                _ => {}
            }
            Ok(())
        })?;
        let sql = sql.to_owned();
        Ok(Statement { name, sql, shape })
    }

    /// Runs `setup` and then `statement` in one transaction and one round trip. Calls `row` for each row of `statement`.
    pub(super) fn execute(
        &mut self,
        setup: &Statement,
        statement: &Statement,
        parameter: &str,
        mut row: impl FnMut(&DataRowBody) -> io::Result<()>,
    ) -> Result<(), Failure> {
        self.append(setup, None)?;
        self.append(statement, Some(parameter))?;
        // Everything before this message is one transaction, which it commits, or rolls back after an error.
        frontend::sync(&mut self.output);
        let mut is_set_up = false;
        self.replies(|message| {
            match message {
                Message::CommandComplete(_) => is_set_up = true,
                Message::DataRow(body) if is_set_up => row(&body)?,
                _ => {}
            }
            Ok(())
        })
    }

    fn append(&mut self, statement: &Statement, parameter: Option<&str>) -> Result<(), Failure> {
        let Statement { name, sql, shape } = statement;
        if name.is_empty() {
            frontend::parse(
                name,
                sql,
                shape.parameters.iter().copied(),
                &mut self.output,
            )?;
        }
        let as_text = |text: &str, output: &mut BytesMut| {
            output.extend_from_slice(text.as_bytes());
            Ok(IsNull::No)
        };
        // Without lists of formats, parameters and results are text.
        frontend::bind("", name, [], parameter, as_text, [], &mut self.output)
            .map_err(|_| invalid())?;
        Ok(frontend::execute("", 0, &mut self.output)?)
    }

    /// Runs statements without parameters, and returns the first column of the last row.
    pub(super) fn run(&mut self, sql: &str) -> Result<Option<String>, Failure> {
        frontend::query(sql, &mut self.output)?;
        let mut value = None;
        self.replies(|message| {
            if let Message::DataRow(row) = message {
                let first = row.ranges().next()?.flatten();
                let first = first.and_then(|range| row.buffer().get(range));
                value = first.map(|text| String::from_utf8_lossy(text).into_owned());
            }
            Ok(())
        })?;
        Ok(value)
    }

    /// Runs a COPY statement. `rows` appends lines of text to the buffer, and returns false after the last one.
    pub(super) fn copy(
        &mut self,
        sql: &str,
        mut rows: impl FnMut(&mut Vec<u8>) -> bool,
    ) -> Result<(), Failure> {
        frontend::query(sql, &mut self.output)?;
        while !matches!(self.exchange()?, Message::CopyInResponse(_)) {}
        let (mut lines, mut has_more) = (Vec::new(), true);
        while has_more {
            lines.clear();
            while has_more && lines.len() < COPY_BYTES {
                has_more = rows(&mut lines);
            }
            frontend::CopyData::new(lines.as_slice())?.write(&mut self.output);
            self.flush()?;
        }
        frontend::copy_done(&mut self.output);
        self.replies(|_| Ok(()))
    }

    /// Sends the output and passes all replies to `reply`, until the server is ready for the next statement.
    fn replies(&mut self, mut reply: impl FnMut(Message) -> io::Result<()>) -> Result<(), Failure> {
        self.flush()?;
        let mut result = Ok(());
        loop {
            match self.receive() {
                Ok(Message::ReadyForQuery(_)) => return result,
                Ok(message) => reply(message)?,
                // After this error the server still reports that it is ready.
                Err(
                    error @ Failure::Server {
                        is_fatal: false, ..
                    },
                ) => result = Err(error),
                Err(error) => return Err(error),
            }
        }
    }

    fn receive(&mut self) -> Result<Message, Failure> {
        loop {
            // The parser would reserve memory for any length.
            let header = Header::parse(&self.input).map_err(|_| invalid())?;
            if header.is_some_and(|header| header.len() as usize > PAGE_BYTES_MAX) {
                return Err(match self.process {
                    Some(_) => too_large().into(),
                    None => invalid(),
                });
            }
            match Message::parse(&mut self.input).map_err(|_| invalid())? {
                Some(Message::ErrorResponse(body)) => return Err(server_error(&body)),
                Some(Message::NoticeResponse(_)) => {}
                Some(message) => return Ok(message),
                None => self.read()?,
            }
        }
    }

    fn read(&mut self) -> io::Result<()> {
        let mut bytes = [0; READ_BYTES];
        match self.stream.read(&mut bytes) {
            Ok(0) => {
                return Err(io::Error::new(
                    io::ErrorKind::UnexpectedEof,
                    "the server closed the connection",
                ));
            }
            Ok(count) => self.input.extend_from_slice(&bytes[..count]),
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            Err(error) => return Err(error),
        }
        Ok(())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.stream.write_all(&self.output)?;
        self.output.clear();
        self.stream.flush()
    }
}

impl Drop for Wire {
    /// Says goodbye, so that the server or the pooler logs no error.
    fn drop(&mut self) {
        if self.process.is_some() && self.output.is_empty() {
            frontend::terminate(&mut self.output);
            let _ = self.flush();
        }
    }
}

fn server_error(body: &ErrorResponseBody) -> Failure {
    let field = |name: u8| {
        let found = body.fields().find(|field| Ok(field.type_() == name));
        let text = found
            .ok()
            .flatten()
            .map(|field| String::from_utf8_lossy(field.value_bytes()).into_owned());
        mask::one_line(&text.unwrap_or_default())
    };
    // Field V is the severity in English. PgBouncer sends only field S, which a server translates.
    let is_fatal = |name| ["FATAL", "PANIC"].contains(&field(name).as_str());
    let is_fatal = is_fatal(b'V') || is_fatal(b'S');
    let code = field(b'C');
    let mut message = field(b'M');
    if !is_fatal {
        message = without_row_data(&code, &message);
    }
    Failure::Server {
        code,
        message,
        is_fatal,
    }
}

/// The classes of SQLSTATE whose messages name only users, settings, the statement and the objects of the database.
const CLASSES_WITHOUT_DATA: [&str; 17] = [
    "08", "0A", "21", "23", "25", "26", "28", "34", "3D", "3F", "40", "42", "53", "54", "55", "57",
    "58",
];

/// A failed conversion quotes the value of a row after its own words, and a function can raise any text.
fn without_row_data(code: &str, message: &str) -> String {
    let class = code.get(..2).unwrap_or_default();
    if CLASSES_WITHOUT_DATA.contains(&class) {
        return message.to_owned();
    }
    if class != "22" {
        return "its text is only in the log of the server, because it can quote a row".to_owned();
    }
    match message.find(|letter: char| !letter.is_alphabetic() && letter != ' ') {
        Some(end) => format!("{} …", message[..end].trim_end()),
        None => message.to_owned(),
    }
}

pub(super) fn too_large() -> io::Error {
    io::Error::new(
        io::ErrorKind::FileTooLarge,
        format!(
            "the result has more than the {PAGE_BYTES_MAX} bytes that a page may have; select fewer rows or columns"
        ),
    )
}

pub(super) fn invalid() -> Failure {
    Failure::Lost(io::Error::new(
        io::ErrorKind::InvalidData,
        "the reply is not valid in the protocol of PostgreSQL; check the address",
    ))
}

/// The server and the address do not fit together. `why` contains the advice.
pub(super) fn unsupported(why: impl Into<String>) -> Failure {
    Failure::Lost(io::Error::new(io::ErrorKind::Unsupported, why.into()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_error_quotes_no_row() {
        let cast = "invalid input syntax for type integer: \"ann@example.com\"";
        assert_eq!(
            without_row_data("22P02", cast),
            "invalid input syntax for type integer …"
        );
        assert!(!without_row_data("P0001", "ann is overdrawn").contains("ann"));
        let missing = "relation \"shop\" does not exist";
        assert_eq!(without_row_data("42P01", missing), missing);
    }
}
