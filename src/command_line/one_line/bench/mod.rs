//! `cachebench bench`: the options of redis-benchmark and valkey-benchmark.

mod output;
mod phases;
mod suite;

use std::ffi::OsString;
use std::net::IpAddr;
use std::time::Duration;

use clap::ArgAction;

use super::server::{PORT, Server, TlsArgs, is_target};
use super::unsupported::{Table, Unsupported};
use super::{OwnArgs, positive, totals};
use crate::command_line::exit_code::Exit;
use crate::command_line::options::objective_args::ObjectiveArgs;
use crate::command_line::options::option_values::{self, List};
use crate::command_line::{signals, terminal};
use cachebench_model::limits;
use cachebench_model::recording::records::Recording;
use cachebench_support::input::BadInput;
use cachebench_workload as workload;

const EXAMPLES: &str = "\
Examples:
  cachebench bench embedded                                     a test of a few seconds, on cachebench's own server
  cachebench bench redis://HOST --highest-rate \"p99 < 2ms\"      the highest rate within an objective
  cachebench bench redis://A redis://B                          compare two servers
  cachebench bench redis://HOST -c 1,10,100                     latency over throughput
  cachebench bench redis://HOST -c 1 --rps 100 -n 10M ping      watch a server for stalls until Ctrl-C; writes nothing
  cachebench bench -h HOST -c 50 -P 16 -t get,set               as redis-benchmark
  cachebench bench -h HOST -r 1000 lpush mylist __rand_int__    a command of your own

Keys get the prefix cachebench:bench: and are deleted at the end; see --keep-keys and --no-prefix.";

/// The options that are refused after a command. No option may be added, because lines that send it as an argument work.
const REFUSED_AFTER_COMMAND: &str = "--allow --highest-rate --keep-keys --metrics --name --no-prefix --out --output-format \
    --password-command --password-env --password-refresh --png --print-workload --show-names --target --verbose --versus";

#[derive(Debug, clap::Args)]
#[command(version, disable_help_flag = true, disable_version_flag = true, args_override_self = true, after_help = EXAMPLES)]
#[command(override_usage = "cachebench bench [TARGET [TARGET]] [OPTIONS] [COMMAND]...")]
pub(in crate::command_line) struct Arguments {
    /// A command to run instead of the built-in tests. It may contain __rand_int__, __rand_1st__ to __rand_9th__, __data__ and
    /// {tag}; ';' separates commands that are sent together. To choose the target, put a URL or `embedded` first. A target
    /// without -t or a command gets a short mix of reads and writes
    #[arg(trailing_var_arg = true)]
    command: Vec<OsString>,
    /// A second server to compare with, as in `bench URL_A URL_B`. Both get the same options, and the test three times in turns;
    /// a search for the highest rate runs once
    #[arg(long, value_name = "TARGET", conflicts_with_all = ["quiet", "csv"])]
    versus: Option<String>,
    /// Host of the server
    #[arg(short = 'h', default_value = "127.0.0.1")]
    host: String,
    /// Port of the server
    #[arg(short = 'p', default_value_t = PORT)]
    port: u16,
    /// Unix socket of the server, instead of host and port
    #[arg(short = 's')]
    socket: Option<String>,
    /// URL of the server, as in redis://user:password@host:port/0
    #[arg(short = 'u', value_name = "URL", conflicts_with = "target")]
    uri: Option<String>,
    /// Password. Other users of this machine can see it, so prefer --password-env
    #[arg(short = 'a', value_name = "PASSWORD", allow_hyphen_values = true)]
    auth: Option<String>,
    /// ACL user name
    #[arg(long)]
    user: Option<String>,
    /// Database number [default: 0]
    #[arg(long, value_name = "N")]
    dbnum: Option<u32>,
    /// Use the RESP3 protocol
    #[arg(short = '3')]
    resp3: bool,
    /// The server is a cluster: keys get hash tags, which spread them over its nodes
    #[arg(long)]
    cluster: bool,
    /// Whether to read from the replicas of a cluster
    #[arg(long, value_name = "MODE", value_parser = ["no", "yes", "all"], ignore_case = true)]
    rfr: Option<String>,
    /// Tests to run, such as get,set [default: those of redis-benchmark]
    #[arg(short = 't')]
    tests: Option<String>,
    /// Number of connections; several, as in 1,10,100, are compared
    #[arg(short = 'c', long, alias = "connections", value_name = "N,...", default_value = "50", value_parser = option_values::clients)]
    clients: List<u32>,
    /// Number of requests per test [default: 100000]
    #[arg(short = 'n', long, value_parser = positive, conflicts_with_all = ["duration", "highest_rate"])]
    requests: Option<u64>,
    /// Duration of each test, such as 30s, instead of -n; a number means seconds
    #[arg(long, value_name = "TIME", value_parser = option_values::positive_duration)]
    duration: Option<Duration>,
    /// Warm-up time before each test is measured
    #[arg(long, alias = "warm-up", value_name = "TIME", value_parser = option_values::duration)]
    warmup: Option<Duration>,
    /// Requests in flight on each connection; several are compared [default: 1; with --highest-rate, 16]
    #[arg(short = 'P', long, value_name = "N,...", value_parser = pipelines)]
    pipeline: Option<List<u64>>,
    /// Total requests per second over all connections, such as 10k/s; several are compared [default: as many as possible]
    #[arg(long = "rate", visible_alias = "rps", value_name = "RATE,...", value_parser = rates, conflicts_with = "highest_rate")]
    rps: Option<List<Option<f64>>>,
    /// Size of values, such as 512 or 2kb; several are compared [default: 3; in the short mix, 100]
    #[arg(short = 'd', long = "values", alias = "value-size", value_name = "SIZE,...", value_parser = sizes)]
    size: Option<List<u64>>,
    #[command(flatten)]
    goals: ObjectiveArgs,
    /// Replace __rand_int__ by a random number below this one [default: all requests use the same key]
    #[arg(short = 'r', long, value_parser = workload::count)]
    keys: Option<u64>,
    /// With -r, use sequential numbers instead of random ones
    #[arg(long, conflicts_with = "--zipf")]
    sequential: bool,
    /// Random seed
    #[arg(long, value_name = "N")]
    seed: Option<u64>,
    /// 0 opens a new connection for each request
    #[arg(short = 'k', value_name = "0|1", default_value_t = 1)]
    keep_alive: u8,
    /// Number of threads [default: 1; in a cluster and in the short mix, one for each core]
    #[arg(long, value_name = "N")]
    threads: Option<u64>,
    /// Read the last argument of the command from stdin
    #[arg(short = 'x', requires = "command")]
    last_from_stdin: bool,
    /// Repeat the tests until Ctrl-C
    #[arg(short = 'l')]
    repeats: bool,
    /// Number of functions in the library of the test function_load
    #[arg(long, value_name = "N", default_value_t = 10)]
    num_functions: u16,
    /// Number of keys in the test fcall
    #[arg(long, value_name = "N", default_value_t = 1)]
    num_keys_in_fcall: u16,
    /// Print only one line for each test
    #[arg(short = 'q', conflicts_with = "output_format")]
    quiet: bool,
    /// Print the results as CSV
    #[arg(long, conflicts_with = "output_format")]
    csv: bool,
    /// Ignored; accepted for compatibility with redis-benchmark
    #[arg(long, hide = true)]
    precision: Option<u8>,
    /// Ignored; accepted for compatibility with redis-benchmark
    #[arg(short = 'e', hide = true)]
    shows_errors: bool,
    /// Print help
    #[arg(long, action = ArgAction::HelpShort)]
    help: Option<bool>,
    /// Print the version
    #[arg(short = 'v', long, action = ArgAction::Version)]
    version: Option<bool>,
    #[command(flatten)]
    tls: TlsArgs,
    /// Accept any certificate
    #[arg(long)]
    insecure: bool,
    #[command(flatten)]
    own: OwnArgs,
    #[command(flatten)]
    _unsupported: Unsupported<Others>,
}

/// As in redis-benchmark, 0 means 1.
fn pipelines(text: &str) -> Result<List<u64>, String> {
    List::parse(text, |item| match workload::count(item)? {
        0 => Ok(1),
        _ => option_values::count_up_to(limits::PIPELINE, item).map(u64::from),
    })
}

fn rates(text: &str) -> Result<List<Option<f64>>, String> {
    List::parse(text, option_values::rate)
}

fn sizes(text: &str) -> Result<List<u64>, String> {
    List::parse(text, |item| Ok(option_values::bytes(item)?.max(1)))
}

#[derive(Debug)]
struct Others;

impl Table for Others {
    #[rustfmt::skip]
    const ROWS: &'static [(&'static str, &'static str)] = &[
        ("-I", "for connections that are nearly idle, write -t ping --rps 1 --duration SECONDS"),
        ("--enable-tracking", "remove it to measure without tracking; to measure caches in the clients, see `cachebench run shop.yaml`"),
        ("--cacertdir", "set the environment variable SSL_CERT_DIR to this folder, or write --cacert FILE"),
        ("--tls-ciphers --tls-ciphersuites", "restrict the ciphers on the server, with the directive of the same name"),
        ("--mptcp", "remove it to measure with TCP"),
        ("--fuzz --fuzz-mode --fuzz-loglevel", "cachebench sends only the commands that you name; use valkey-benchmark for random ones"),
        ("--dataset --maxdocs", "write values: { file: FILE } in the workload of --print-workload, and start it with `cachebench run`"),
    ];
}

impl Arguments {
    /// The index of the word in `args` that names a target, if the parser has taken it for the beginning of a command, and the option
    /// that it stands for.
    pub(in crate::command_line) fn target_in(
        &self,
        args: &[OsString],
    ) -> Option<(usize, &'static str)> {
        let option = match (self.own.target(), &self.versus) {
            (None, _) => "--target",
            (Some(_), None) => "--versus",
            (Some(_), Some(_)) => return None,
        };
        let at = args.len().checked_sub(self.command.len())?;
        (is_target(self.command.first()?.to_str()?) && args.get(at.checked_sub(1)?)? != "--")
            .then_some((at, option))
    }

    /// A message if the command in `args` has a word that was meant as a host or as an option, which would change the test unnoticed.
    pub(in crate::command_line) fn misplaced_in(&self, args: &[OsString]) -> Option<String> {
        if args.iter().rev().nth(self.command.len())? == "--" {
            return None;
        }
        let first = self.command.first()?.to_str()?;
        if is_target(first) {
            return Some("`bench` compares at most two servers; for more, add them to `compare` in the workload of --print-workload".to_owned());
        }
        let has_domain = first.matches('.').count() > 1;
        if first == "localhost" || has_domain || first.parse::<IpAddr>().is_ok() {
            return Some(format!(
                "`{first}` would be sent as a command; to name the server, write -h before it"
            ));
        }
        let option = self.command.iter().enumerate().find_map(|(at, word)| {
            let name = word.to_str()?.split('=').next()?;
            // In the place of the key, a short option more likely follows a host. Later ones are arguments, as in the other tools.
            let is_short =
                matches!(name.as_bytes(), [b'-', letter] if letter.is_ascii_alphabetic());
            let is_refused = REFUSED_AFTER_COMMAND
                .split(' ')
                .any(|option| option == name);
            (is_short && at == 1 || is_refused).then_some(name)
        })?;
        Some(format!(
            "{option} would be sent as an argument of the command `{first}`; write options before the command and a host as -h HOST, or \
             write -- before the command to send it as it is"
        ))
    }

    /// The first argument of the command that is also the name of an option.
    fn option_in_command(&self) -> Option<&str> {
        let bench = <Self as clap::Args>::augment_args(clap::Command::new("bench"));
        let is_option = |name: &str| {
            bench
                .get_arguments()
                .any(|arg| arg.get_long() == Some(name))
        };
        let words = self
            .command
            .iter()
            .filter_map(|word| word.to_str()?.split('=').next());
        words
            .skip(1)
            .find(|word| word.strip_prefix("--").is_some_and(is_option))
    }

    /// Refuses outputs that would leave out variants or objectives.
    fn check_lists(&self, has_lists: bool) -> Result<(), BadInput> {
        let has_objectives = !self.goals.objective.is_empty();
        let why = if (self.quiet || self.csv) && (has_lists || has_objectives) {
            "-q and --csv have no place for compared values or objectives; use --output-format json"
        } else if *self.own.print_workload && has_objectives {
            "--objective is no part of the printed workload; give it to `cachebench run`"
        } else if self.keep_alive == 0
            && self
                .pipeline
                .as_ref()
                .is_some_and(|list| list.only().is_none())
        {
            "-k 0 reconnects after each pipeline, so it needs a single value for -P"
        } else {
            return Ok(());
        };
        Err(BadInput(why.to_owned()))
    }

    #[cfg(test)]
    pub(in crate::command_line) fn resolved(&self) -> anyhow::Result<workload::Resolved> {
        self.own.resolve(&phases::translate(self)?.0, None)
    }

    fn server(&self) -> Server {
        Server {
            target: self.own.target().or(self.uri.clone()),
            host: self.host.clone(),
            port: self.port,
            socket: self.socket.clone(),
            user: self.user.clone(),
            password: self.auth.clone(),
            database: self.dbnum,
            is_resp3: self.resp3,
            memcached: None,
            is_cluster: self.cluster,
            tls: self.tls.clone(),
            accepts_any_certificate: self.insecure,
        }
    }
}

pub(in crate::command_line) fn run(arguments: &Arguments) -> anyhow::Result<Exit> {
    if arguments.tests.is_some() && !arguments.command.is_empty() {
        terminal::warning(
            "-t has no effect, because a command follows the options; remove one of them",
        );
    }
    if let Some(option) = arguments.option_in_command() {
        terminal::warning(&format!(
            "{option} is sent as an argument of the command; if you meant the option, write it before the command"
        ));
    }
    let is_quiet = arguments.quiet || arguments.csv;
    let (translation, titles) = phases::translate(arguments)?;
    arguments.check_lists(
        translation.compared.clone().if_any().is_some() || arguments.own.options.has_lists(),
    )?;
    let Some(mut experiment) = arguments.own.prepare(&translation, is_quiet)? else {
        return Ok(Exit::Done);
    };
    arguments.goals.add_to(&mut experiment)?;
    let is_as_original = arguments.own.output.is_text()
        && experiment.variants.len() == 1
        && experiment.first().expect.is_empty()
        && !arguments.is_mix()
        && !arguments.own.is_search();
    if is_as_original && !is_quiet && arguments.cluster {
        super::warn(
            "unlike in redis-benchmark, the summary does not list the nodes of the cluster",
        );
    }
    let interrupt = signals::on_signals();
    let mut is_first = true;
    loop {
        let table = |recording: &Recording| {
            Ok(match arguments.csv {
                true => Some(output::csv(recording, &titles, is_first)),
                false if is_quiet => Some(output::lines(recording, &titles)),
                false => is_as_original.then(|| output::summaries(recording, &titles, arguments)),
            })
        };
        let (exit, recording) = arguments
            .own
            .measure(&experiment, &interrupt, is_quiet, &table)?;
        // Scripts rely on the exit code with which the other tools end after an error.
        let failure = recording.as_ref().and_then(totals::first_failure);
        if let Some(failure) = failure.filter(|_| exit == Exit::Done) {
            anyhow::bail!(failure);
        }
        if exit != Exit::Done || !arguments.repeats {
            return Ok(exit);
        }
        is_first = false;
        for own in experiment.plans_mut() {
            own.seed = own.seed.wrapping_add(1);
        }
    }
}
