//! The command line, with one file per subcommand. Only this module uses arguments, environment, terminal and exit
//! codes.

mod bug_report;
mod capture;
mod check;
mod cluster;
mod compare;
mod completions;
mod examples;
mod exit_code;
mod export;
mod fit;
mod gate;
mod health;
mod init;
mod memory_limit;
mod merge;
mod metrics;
mod one_line;
mod options;
mod plan;
mod program_name;
mod publish;
mod record;
mod redis_cli;
mod report;
mod run;
mod schema;
mod serve;
mod signals;
mod simulate;
mod source;
mod terminal;
mod trend;
mod tune;

use std::ffi::OsString;

use clap::{CommandFactory as _, Parser, Subcommand};

use cachebench_files::own_files;
use cachebench_simulator::watchdog;
use cachebench_support::input::BadInput;
use cachebench_support::system::{self, socket_guard};
pub use exit_code::Exit;
use options::{guessed_options, help, password, short_help, wrong_arguments};
use report::stale_files;

/// Benchmark Redis, Valkey and memcached: hit ratio, eviction, latency and memory
#[derive(Debug, Parser)]
#[command(name = "cachebench", version, arg_required_else_help = true, before_help = FIRST_STEPS, after_help = EXIT_CODES)]
#[command(help_template = help::template(), mut_subcommands(options::shared::describe))]
struct Arguments {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Run a workload, answer its question, and write a report
    Run(run::Arguments),
    /// Benchmark a server; takes a URL or redis-benchmark's options
    Bench(Box<one_line::bench::Arguments>),
    /// Benchmark a server with memtier_benchmark's options
    Memtier(Box<one_line::memtier::Arguments>),
    /// List the example workloads and the questions that they answer
    Examples(examples::Arguments),
    /// Copy an example into this folder to edit it; overwrites nothing
    Init(init::Arguments),
    /// Find errors in workloads, and print what a run would do
    Check(check::Arguments),
    /// Show what fills a cache, or rebuild the report of a run
    Report(report::Arguments),
    /// Compare the results of several runs in tables and plots
    Compare(compare::Arguments),
    /// Fail on a regression: check objectives, compare with a baseline, or A/B-test two servers
    Gate(Box<gate::Arguments>),
    /// Combine the results of load generators that ran at the same time
    Merge(merge::Arguments),
    /// Plot one metric over many runs and find significant changes
    Trend(trend::Arguments),
    /// Print the metrics of a run for Bencher or github-action-benchmark
    Export(export::Arguments),
    /// Predict hit ratios for different cache sizes and eviction policies from a workload, trace or capture, without a server
    Simulate(simulate::Arguments),
    /// Record the traffic of a test suite or an application as a trace, through a proxy
    Record(record::Arguments),
    /// Sample the keys of a running server, and optionally log its commands, to plan the size of a cache
    Capture(capture::Arguments),
    /// Recommend a cache size for more traffic, from a trace, a dump.rdb or a sample of a running server
    Plan(plan::Arguments),
    /// Show which keys a cache evicts too early, and recommend the settings, TTL or memory that mend it
    Tune(tune::Arguments),
    /// Turn a capture or trace into a workload with similar traffic and none of your data
    Fit(fit::Arguments),
    /// Run cachebench's own Redis-compatible server; takes redis-server's options
    #[command(disable_help_flag = true, alias = "redis-server")]
    Serve(serve::Arguments),
    /// Run a local cluster of embedded servers until Ctrl-C
    Cluster(cluster::Arguments),
    /// Send a command to a server, or form a cluster, with the basic options of redis-cli
    #[command(name = "redis-cli", disable_help_flag = true)]
    RedisCli(redis_cli::Arguments),
    /// Check whether the server in this container answers
    #[command(hide = true)]
    Health,
    /// Print the JSON Schema of a workload, a results file, or the JSON output of a subcommand
    Schema(schema::Arguments),
    /// Print the completion script for a shell
    Completions(completions::Completions),
    /// Print the manual page
    Man(completions::Man),
}

const FIRST_STEPS: &str = "\
Try, in any folder:
  cachebench bench embedded        how fast is a server? Also redis://HOST
  cachebench run lru_flood.yaml    which keys survive a flood of new keys?
  cachebench examples              list the other examples
  cachebench init                  write a workload to edit";

const EXIT_CODES: &str = "\
Exit codes:
  0    the command succeeded and all expectations were met
  1    the command failed, for example on a refused connection or a full disk
  2    the arguments or the workload are invalid, or memory does not suffice
  3    an `expect` line of the workload was not met, or a gate failed
  4    inconclusive: a check of `gate --strict`, or an `expect` line of `run`
       on a machine that was too busy
  130  interrupted; a run keeps its results so far, except after a second Ctrl-C";

/// Runs the command line `args` (program name first) and returns the exit code.
pub fn main(args: impl IntoIterator<Item = OsString>) -> Exit {
    let args: Vec<OsString> = args.into_iter().collect();
    if args
        .first()
        .is_some_and(|name| name == socket_guard::helper::NAME)
    {
        return socket_guard::helper::run().map_or(Exit::CouldNot, |()| Exit::Done);
    }
    // Another program that calls this function with arguments of its own would not pass on those of the helper.
    if std::env::args_os().eq(args.iter().cloned())
        && let Some(program) = system::own_program().or_else(|| std::env::current_exe().ok())
    {
        socket_guard::PROGRAM.get_or_init(|| program);
    }
    bug_report::ask_on_panic();
    signals::survive_file_size_limit();
    password::remember(&args);
    own_files::command::begin(terminal::warning);
    watchdog::ON_STUCK.get_or_init(|| |why| end_process(Err(BadInput(why).into())));
    match parse(program_name::with_subcommand(args.clone())) {
        Ok(arguments) => end(dispatch(arguments.command)),
        Err(mut usage) => {
            let line = program_name::with_subcommand(args.clone());
            guessed_options::advise(&mut usage, &line, Arguments::command);
            wrong_arguments::report(&usage, &args);
            if usage.use_stderr() {
                gate::after_wrong_usage(&args);
                Exit::BadInput
            } else {
                Exit::Done
            }
        }
    }
}

fn parse(mut args: Vec<OsString>) -> Result<Arguments, clap::Error> {
    let mut arguments = Arguments::try_parse_from(&args).map_err(|usage| {
        short_help::instead_of(&usage, &args, Arguments::command()).unwrap_or(usage)
    })?;
    // `bench` takes all words after the first free one for a command, but options can follow a target.
    while let Command::Bench(bench) = &arguments.command
        && let Some((at, option)) = bench.target_in(&args)
    {
        args.insert(at, option.into());
        arguments = Arguments::try_parse_from(&args)?;
    }
    if let Command::Bench(bench) = &arguments.command
        && let Some(message) = bench.misplaced_in(&args)
    {
        let kind = clap::error::ErrorKind::UnknownArgument;
        return Err(clap::Error::raw(kind, format!("{message}\n")));
    }
    Ok(arguments)
}

fn dispatch(command: Command) -> anyhow::Result<Exit> {
    // A server has `maxmemory`, and must not have other threads when it becomes a daemon.
    if !matches!(
        command,
        Command::Serve(_) | Command::Cluster(_) | Command::Record(_)
    ) {
        memory_limit::end_when_reached();
    }
    match command {
        Command::Run(arguments) => run::run(&arguments),
        Command::Bench(arguments) => one_line::bench::run(&arguments),
        Command::Memtier(arguments) => one_line::memtier::run(&arguments),
        Command::Examples(arguments) => examples::run(&arguments),
        Command::Init(arguments) => init::run(&arguments),
        Command::Check(arguments) => check::run(&arguments),
        Command::Report(arguments) => report::run(&arguments),
        Command::Compare(arguments) => compare::run(&arguments),
        Command::Gate(arguments) => gate::run(*arguments),
        Command::Merge(arguments) => merge::run(&arguments),
        Command::Trend(arguments) => trend::run(&arguments),
        Command::Export(arguments) => export::run(&arguments),
        Command::Simulate(arguments) => simulate::run(arguments),
        Command::Record(arguments) => record::run(&arguments),
        Command::Capture(arguments) => capture::run(&arguments),
        Command::Plan(arguments) => plan::run(&arguments),
        Command::Tune(arguments) => tune::run(&arguments),
        Command::Fit(arguments) => fit::run(&arguments),
        Command::Serve(arguments) => serve::run(&arguments),
        Command::Cluster(arguments) => cluster::run(&arguments),
        Command::RedisCli(arguments) => redis_cli::run(&arguments),
        Command::Health => health::run(),
        Command::Schema(arguments) => schema::run(&arguments),
        Command::Completions(arguments) => completions::completions(&arguments),
        Command::Man(arguments) => completions::man(&arguments),
    }
}

/// Ends a subcommand whose other threads cannot be stopped.
fn end_process(outcome: anyhow::Result<Exit>) -> ! {
    std::process::exit(end(outcome) as i32)
}

/// Prints what a subcommand has left behind and its error, if there is one, and returns the exit code.
fn end(outcome: anyhow::Result<Exit>) -> Exit {
    let changes = own_files::command::end();
    stale_files::tell(&changes);
    terminal::warnings(cachebench_targets::take_unrestored());
    terminal::warnings(cachebench_targets::take_unstopped());
    if socket_guard::has_closed_any() {
        terminal::warning(
            "when cachebench was suspended, it closed the connections on which a server kept sending, to protect that server's memory; \
             for complete results, run the command again",
        );
    }
    let exit = match outcome {
        Ok(exit) => exit,
        // A closed pipe, as with `| head`, is not an error.
        Err(error) if terminal::has_reader_left() && exit_code::is_broken_pipe(&error) => {
            Exit::Done
        }
        Err(error) => {
            terminal::error(&error);
            return exit_code::of(&error);
        }
    };
    // A script would go on with an older file of that name.
    match changes.unwritten.first() {
        Some(file) if exit != Exit::CouldNot => {
            terminal::error(&anyhow::anyhow!(
                "{} could not be written; check the free space and the permissions there, or choose another --out",
                file.display()
            ));
            Exit::CouldNot
        }
        _ => exit,
    }
}
