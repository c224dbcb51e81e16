//! The connection of `cachebench redis-cli`: login, choice of the database, and redirections between the nodes of a cluster.

use std::time::Duration;

use redis::io::tcp::{TcpSettings, socket2::TcpKeepalive};
use redis::{
    Client, Cmd, Connection, ConnectionLike as _, IntoConnectionInfo as _, RedisConnectionInfo,
    Value,
};

use crate::command_line::options::password::PasswordArgs;
use crate::command_line::terminal;
use cachebench_loadgen::cluster::{REDIRECTIONS_MAX, Redirection};

/// Time limit for connecting. It is short, because a node of a cluster may redirect to another one that has just failed.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);
/// Time limit for replies to commands that never block, such as AUTH.
const REPLY_TIMEOUT: Duration = Duration::from_secs(10);
/// How long the server may be silent before the operating system checks whether it can still be reached, as in redis-cli, and how
/// often it then checks. Without that, a command that blocks would wait for ever for a server whose machine has failed.
const KEEPALIVE: (Duration, Duration) = (Duration::from_secs(15), Duration::from_secs(5));

/// The options of redis-cli that say where and how to connect.
#[derive(Debug, clap::Args)]
pub(crate) struct ServerArgs {
    /// Host name or IP address of the server
    #[arg(short = 'h', value_name = "HOST", default_value = "127.0.0.1")]
    host: String,
    /// Port of the server
    #[arg(short = 'p', value_name = "PORT", default_value_t = 6379)]
    port: u16,
    /// Name of the user, if it is not `default`
    #[arg(long, value_name = "USER")]
    user: Option<String>,
    /// Password of the server [default: the environment variable VALKEYCLI_AUTH or REDISCLI_AUTH]
    #[arg(
        short = 'a',
        long = "pass",
        value_name = "PASSWORD",
        allow_hyphen_values = true
    )]
    password: Option<String>,
    #[command(flatten)]
    variable: PasswordArgs,
    /// Database number
    #[arg(short = 'n', value_name = "DATABASE", default_value_t = 0)]
    database: u32,
    /// Follow redirections to other nodes of a cluster
    #[arg(short = 'c')]
    follows: bool,
}

/// Connects to a server, logs in and selects the database.
pub(crate) fn connect(arguments: &ServerArgs, host: &str, port: u16) -> anyhow::Result<Connection> {
    let keepalive = TcpKeepalive::new().with_time(KEEPALIVE.0);
    let keepalive = keepalive.with_interval(KEEPALIVE.1);
    let server = (host, port)
        .into_connection_info()?
        .set_tcp_settings(TcpSettings::default().set_keepalive(keepalive))
        .set_redis_settings(RedisConnectionInfo::default().set_skip_set_lib_name());
    let opened =
        Client::open(server).and_then(|client| client.get_connection_with_timeout(CONNECT_TIMEOUT));
    let mut connection = opened.map_err(|error| {
        anyhow::anyhow!("cannot connect to {host}:{port}: {error}; check that a server runs there")
    })?;
    connection.set_read_timeout(Some(REPLY_TIMEOUT))?;
    let password = match (&arguments.password, arguments.variable.variable()) {
        (Some(password), None) => Some(password.clone()),
        _ => arguments.variable.read()?,
    };
    if let Some(password) = password {
        cachebench_support::mask::remember(&password);
        let mut login = redis::cmd("AUTH");
        login.arg(&arguments.user).arg(password);
        // As in redis-cli, the command is tried without a login, because the server may need none.
        if let Value::ServerError(error) = ask(&mut connection, &login)? {
            terminal::warning(&format!("AUTH failed: {}", error_text(&error)));
        }
    }
    if arguments.database != 0 {
        let select = redis::cmd("SELECT").arg(arguments.database).to_owned();
        if let Value::ServerError(error) = ask(&mut connection, &select)? {
            let (number, error) = (arguments.database, error_text(&error));
            anyhow::bail!("cannot select database {number}: {error}");
        }
    }
    Ok(connection)
}

/// Sends a command and returns the reply, which may be an error of the server.
fn ask(connection: &mut Connection, command: &Cmd) -> anyhow::Result<Value> {
    let reply = connection.req_packed_command(&command.get_packed_command());
    reply.map_err(|error| lost(&error))
}

fn lost(error: &redis::RedisError) -> anyhow::Error {
    anyhow::anyhow!("the connection to the server ended: {error}")
}

/// Returns the text of an error as the server has sent it.
pub(crate) fn error_text(error: &redis::ServerError) -> String {
    let text = format!("{} {}", error.code(), error.details().unwrap_or_default());
    text.trim_end().to_owned()
}

/// A connection that moves to another node when a command is redirected.
pub(crate) struct Session<'a> {
    arguments: &'a ServerArgs,
    host: String,
    connection: Connection,
}

impl<'a> Session<'a> {
    pub(crate) fn open(arguments: &'a ServerArgs) -> anyhow::Result<Self> {
        Ok(Self {
            arguments,
            host: arguments.host.clone(),
            connection: Self::connect(arguments, &arguments.host, arguments.port)?,
        })
    }

    /// Connects to a server whose replies may take any time, because the user's commands may block.
    fn connect(arguments: &ServerArgs, host: &str, port: u16) -> anyhow::Result<Connection> {
        let connection = connect(arguments, host, port)?;
        connection.set_read_timeout(None)?;
        Ok(connection)
    }

    /// Sends a command, follows redirections if the user wants that, and returns the reply.
    pub(crate) fn execute(&mut self, words: &[Vec<u8>]) -> anyhow::Result<Value> {
        let mut command = Cmd::new();
        for word in words {
            command.arg(word);
        }
        for _ in 0..REDIRECTIONS_MAX {
            let reply = ask(&mut self.connection, &command)?;
            let error = match &reply {
                Value::ServerError(error) if self.arguments.follows => error_text(error),
                _ => return Ok(reply),
            };
            match Redirection::of_error(&error) {
                Some(redirection) => self.follow(redirection)?,
                None => return Ok(reply),
            }
        }
        anyhow::bail!(
            "the nodes redirected the command {REDIRECTIONS_MAX} times; compare what they reply to `CLUSTER SLOTS`"
        )
    }

    /// Connects to the node that a redirection such as `MOVED 12182 172.38.0.13:6379` names.
    fn follow(&mut self, redirection: Redirection<'_>) -> anyhow::Result<()> {
        let Redirection { slot, port, .. } = redirection;
        if let Some(host) = redirection.host {
            host.clone_into(&mut self.host);
        }
        terminal::note(&format!(
            "-> Redirected to slot [{slot}] located at {}:{port}",
            self.host
        ));
        self.connection = Self::connect(self.arguments, &self.host, port)?;
        if !redirection.is_for_good {
            ask(&mut self.connection, &redis::cmd("ASKING"))?;
        }
        Ok(())
    }

    /// Waits for the next message, such as those after SUBSCRIBE.
    pub(crate) fn next_message(&mut self) -> anyhow::Result<Value> {
        self.connection
            .recv_response()
            .map_err(|error| lost(&error))
    }
}

/// Splits an address such as `172.38.0.11:6379` or `::1:6379`.
pub(crate) fn host_and_port(address: &str) -> anyhow::Result<(&str, u16)> {
    let parts = address.rsplit_once(':');
    let parts = parts.and_then(|(host, port)| Some((host, port.parse().ok()?)));
    parts.ok_or_else(|| {
        cachebench_support::input::BadInput(format!(
            "`{address}` is not the address of a server; write HOST:PORT"
        ))
        .into()
    })
}
