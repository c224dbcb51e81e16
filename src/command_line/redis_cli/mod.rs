//! `cachebench redis-cli`: sends commands to a server or forms a cluster, with the basic options of redis-cli. The container image,
//! which has no other programs, needs it for health checks and for examples of others.

pub(super) mod form_cluster;
pub(super) mod reply;
pub(super) mod session;

use std::io::{self, BufRead as _, IsTerminal as _, Read as _};

use embedded_server::resp::parser;
use redis::Value;

use super::exit_code::Exit;
use super::{signals, terminal};
use cachebench_support::input::BadInput;
use session::{ServerArgs, Session, connect, host_and_port};

/// Maximum size of a value from stdin in bytes, which is also the limit of servers.
const INPUT_BYTES_MAX: u64 = 512 * 1024 * 1024;
/// Commands after whose reply the server keeps sending messages.
const STREAMS: [&[u8]; 4] = [b"monitor", b"subscribe", b"psubscribe", b"ssubscribe"];

#[derive(Debug, clap::Args)]
pub(super) struct Arguments {
    #[command(flatten)]
    server: ServerArgs,
    /// End with exit code 1 if the server replies with an error
    #[arg(short = 'e')]
    fails: bool,
    /// Read the last argument of the command from stdin
    #[arg(short = 'x')]
    reads_last: bool,
    /// Print replies without types and quotes, which is the default unless stdout is a terminal
    #[arg(long, overrides_with = "no_raw")]
    raw: bool,
    /// Print replies with types and quotes, which is the default if stdout is a terminal
    #[arg(long)]
    no_raw: bool,
    /// Ignored; accepted for compatibility with redis-cli
    #[arg(long)]
    no_auth_warning: bool,
    /// Form a cluster of new servers: --cluster create HOST:PORT... [--cluster-replicas N]
    #[arg(long)]
    cluster: bool,
    /// Print this help
    #[arg(long, action = clap::ArgAction::Help)]
    help: Option<bool>,
    /// The command and its arguments; without them, each line of stdin is a command
    #[arg(
        value_name = "WORD",
        trailing_var_arg = true,
        allow_hyphen_values = true
    )]
    words: Vec<String>,
}

pub(super) fn run(arguments: &Arguments) -> anyhow::Result<Exit> {
    let first = arguments.words.first();
    if let Some(option) = first.filter(|word| word.starts_with('-')) {
        anyhow::bail!(
            "this redis-cli has no option `{option}`; `redis-cli --help` lists those that it has"
        );
    }
    signals::end_on_signals()?;
    if arguments.cluster {
        let (servers, replicas) = servers_and_replicas(&arguments.words)?;
        form_cluster::create(servers, replicas, &|host, port| {
            connect(&arguments.server, host, port)
        })?;
        return Ok(Exit::Done);
    }
    let mut session = Session::open(&arguments.server)?;
    if arguments.words.is_empty() {
        return execute_lines(arguments, &mut session);
    }
    let words = arguments.words.iter().map(|word| word.clone().into_bytes());
    let mut words: Vec<Vec<u8>> = words.collect();
    if arguments.reads_last {
        let mut value = Vec::new();
        let mut input = io::stdin().lock().take(INPUT_BYTES_MAX + 1);
        input.read_to_end(&mut value)?;
        anyhow::ensure!(
            input.limit() > 0,
            "the value from stdin is larger than {INPUT_BYTES_MAX} bytes, the limit of servers; shorten it"
        );
        words.push(value);
    }
    execute(arguments, &mut session, &words)
}

/// Executes each line of stdin. At a terminal, a prompt asks for them.
fn execute_lines(arguments: &Arguments, session: &mut Session<'_>) -> anyhow::Result<Exit> {
    let is_interactive = io::stdin().is_terminal();
    let mut exit = Exit::Done;
    loop {
        if is_interactive {
            terminal::prompt("redis> ")?;
        }
        let mut line = Vec::new();
        let mut input = io::stdin().lock().take(INPUT_BYTES_MAX);
        if input.read_until(b'\n', &mut line)? == 0 {
            return Ok(exit);
        }
        match parser::words(line.trim_ascii()).as_deref() {
            None => terminal::warning(
                "a line was skipped, because a quote in it is not closed or it is longer than 64 KiB",
            ),
            Some([]) => {}
            Some([word]) if is_one_of(word, &[b"quit", b"exit"]) => return Ok(exit),
            Some(words) => {
                if execute(arguments, session, words)? != Exit::Done {
                    exit = Exit::CouldNot;
                }
            }
        }
    }
}

/// Executes a command and prints the reply. After commands such as MONITOR, prints messages until the connection ends.
fn execute(
    arguments: &Arguments,
    session: &mut Session<'_>,
    words: &[Vec<u8>],
) -> anyhow::Result<Exit> {
    let is_command = |names: &[&[u8]]| words.first().is_some_and(|name| is_one_of(name, names));
    let is_reply = || {
        words
            .get(1)
            .is_some_and(|word| is_one_of(word, &[b"reply"]))
    };
    if is_command(&[b"sync", b"psync"]) || is_command(&[b"client"]) && is_reply() {
        let message = "servers do not answer SYNC, PSYNC and CLIENT REPLY with one reply, for which this redis-cli waits; send them \
            with the redis-cli of Redis or Valkey";
        return Err(BadInput(message.to_owned()).into());
    }
    let is_raw =
        arguments.raw || reply::is_text(words) || !arguments.no_raw && !io::stdout().is_terminal();
    let text = |reply: &Value| match is_raw {
        true if !arguments.raw && io::stdout().is_terminal() => {
            let text = reply::raw(reply);
            cachebench_support::mask::for_terminal(&String::from_utf8_lossy(&text)).into_bytes()
        }
        true => reply::raw(reply),
        false => reply::formatted(reply).into_bytes(),
    };
    let reply = match session.execute(words) {
        // A server that shuts down closes the connection without a reply.
        Err(_) if is_command(&[b"shutdown"]) => return Ok(Exit::Done),
        reply => reply?,
    };
    if matches!(reply, Value::ServerError(_)) && arguments.fails {
        terminal::note(&String::from_utf8_lossy(&text(&reply)));
        return Ok(Exit::CouldNot);
    }
    terminal::bytes(&text(&reply))?;
    if is_command(&STREAMS) && !matches!(reply, Value::ServerError(_)) {
        if io::stdout().is_terminal() {
            terminal::note("Waiting for messages; press Ctrl-C to quit");
        }
        loop {
            terminal::bytes(&text(&session.next_message()?))?;
        }
    }
    Ok(Exit::Done)
}

fn is_one_of(word: &[u8], names: &[&[u8]]) -> bool {
    names.iter().any(|name| word.eq_ignore_ascii_case(name))
}

/// Parses `create HOST:PORT... [--cluster-replicas N] [--cluster-yes]`.
fn servers_and_replicas(words: &[String]) -> anyhow::Result<(Vec<(&str, u16)>, usize)> {
    let (mut servers, mut replicas) = (Vec::new(), 0);
    let mut words = words.iter().map(String::as_str);
    if words.next() != Some("create") {
        let message = "`--cluster` can only create clusters; write `--cluster create HOST:PORT... --cluster-replicas 1`";
        return Err(BadInput(message.to_owned()).into());
    }
    while let Some(word) = words.next() {
        match word {
            "--cluster-replicas" => {
                let count = words.next().and_then(|count| count.parse().ok());
                replicas = count.ok_or_else(|| {
                    BadInput(
                        "write the number of replicas per master after --cluster-replicas"
                            .to_owned(),
                    )
                })?;
            }
            // Nothing is asked, so there is nothing to confirm.
            "--cluster-yes" => {}
            address => servers.push(host_and_port(address)?),
        }
    }
    Ok((servers, replicas))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_options_of_create_may_stand_anywhere() {
        let parse = |line: &str| {
            let words: Vec<String> = line.split(' ').map(str::to_owned).collect();
            let parsed = servers_and_replicas(&words);
            parsed.map(|(servers, replicas)| (servers.len(), replicas))
        };
        assert_eq!(
            parse("create a:1 [::1]:2 --cluster-replicas 1 c:3 --cluster-yes").unwrap(),
            (3, 1)
        );
        for wrong in ["fix a:1", "create a", "create a:1 --cluster-replicas"] {
            assert!(parse(wrong).is_err(), "{wrong}");
        }
    }
}
