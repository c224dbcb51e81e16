//! `cachebench bench` and `cachebench memtier`: command lines of other tools, which are translated into a workload and run like any
//! other. This file has what both have in common.

pub(super) mod bench;
pub(super) mod memtier;
pub(super) mod server;
mod template;
mod totals;
mod unsupported;

use cachebench_model::plan::Experiment;
use std::time::SystemTime;

use server::Server;

use super::exit_code::{self, Exit};
use super::options::shared::{MetricsAddress, Out, PrintWorkload, TargetArgs};
use super::options::{Options, option_values, password};
use super::report::key_patterns::NameArgs;
use super::report::output::OutputArgs;
use super::run::runs::{self, Observers};
use super::run::{open_files_limit, provenance, resources, steadiness};
use super::{source, terminal};
use anstream::adapter::strip_str;
use cachebench_model::plan::Target;
use cachebench_model::recording::records::{Outcome, Recording};
use cachebench_report::text::wrap;
use cachebench_report::{headline, stalls_text};
use cachebench_runner::{RunError, StopFlag};
use cachebench_support::input::BadInput;
use cachebench_support::mask;
use cachebench_support::yaml_text::{Map, Yaml};
use cachebench_targets as targets;
use cachebench_traces::Traces;
use cachebench_workload as workload;
use cachebench_workload::permission::prefix_of;
use cachebench_workload::printed::{Logins, OtherPassword};
use cachebench_workload::{Edit, Resolved};

/// The pipeline of a search for the highest rate, if the user gives none. An open loop needs room for requests that are due together.
const SEARCH_PIPELINE: u64 = 16;

/// The repetitions of a comparison. With fewer, a difference could hardly be told from noise.
const COMPARISON_REPEAT: u64 = 3;

/// The options that the other tools do not have.
#[derive(Debug, clap::Args)]
#[command(next_help_heading = "Options of cachebench")]
struct OwnArgs {
    #[command(flatten)]
    servers: TargetArgs,
    /// Find the highest rate at which a condition such as "p99 < 2ms" holds; may be repeated
    #[arg(long, value_name = "CONDITION")]
    highest_rate: Vec<String>,
    #[command(flatten)]
    print_workload: PrintWorkload,
    #[command(flatten)]
    options: Options,
    /// Leave the written keys on the server. The next run finds them, and deletes them at its end unless it has this option too
    #[arg(long)]
    keep_keys: bool,
    /// Use the keys that the commands name, without cachebench's prefix, and delete none. Writing needs --allow overwrite,
    /// and replaces other applications' values under these names
    #[arg(long)]
    no_prefix: bool,
    /// The name of the workload, which is part of the prefix of its keys. Runs at the same time need different names
    #[arg(long, value_name = "NAME")]
    name: Option<String>,
    #[command(flatten)]
    out: Out,
    #[command(flatten)]
    output: OutputArgs,
    #[command(flatten)]
    names: NameArgs,
    #[command(flatten)]
    metrics: MetricsAddress,
}

/// A command line as the parts of a workload.
struct Translation {
    /// The name of the subcommand.
    name: &'static str,
    /// The keys of the workload with the options that they come from, for error messages.
    options: &'static [(&'static str, &'static str)],
    server: Server,
    /// The target of a second server, which has the other options of the first.
    versus: Option<String>,
    /// The loads to compare.
    compared: Map,
    seed: Option<u64>,
    keys: Map,
    /// Further settings of the workload, such as `values`.
    settings: Map,
    phases: Vec<Map>,
    /// Whether the only command is PING, so that nothing needs to be written to the server or deleted from it.
    only_pings: bool,
}

impl Translation {
    fn servers(&self) -> Vec<Server> {
        let second = self.versus.clone().map(|target| Server {
            target: Some(target),
            ..self.server.clone()
        });
        std::iter::once(self.server.clone()).chain(second).collect()
    }
}

/// Returns the table of another tool for a recording, or nothing if the result of cachebench shall be printed.
type Table<'a> = &'a dyn Fn(&Recording) -> anyhow::Result<Option<String>>;

/// The server that becomes the workload's `target`. Compared addresses get their TLS settings from it.
fn leading_server<'a>(servers: &'a [Server], first: &'a Server) -> Result<&'a Server, BadInput> {
    let encrypted = servers.iter().find(|server| server.is_encrypted());
    let server = encrypted
        .or_else(|| servers.iter().find(|server| server.url().is_some()))
        .unwrap_or(first);
    if let (None, Some(option)) = (encrypted, server.option_of_tls()) {
        let why = "it applies only to an encrypted connection; write the address with rediss://, or add --tls";
        if server.url().is_some() {
            return Err(BadInput(format!("{option}: {why}")));
        }
        terminal::ignored(option, why);
    }
    Ok(server)
}

impl OwnArgs {
    /// If --target is repeated, the last one counts, as with the options of redis-benchmark.
    fn target(&self) -> Option<String> {
        self.servers.target.last().cloned()
    }

    fn is_search(&self) -> bool {
        !self.highest_rate.is_empty()
    }

    /// The setting `rate` of a phase that searches the highest rate.
    fn search(&self) -> Option<Yaml> {
        let conditions = self.highest_rate.clone();
        self.is_search()
            .then(|| Map::of("highest", conditions).into())
    }

    fn pipeline(&self, given: Option<u64>) -> u64 {
        given.unwrap_or(if self.is_search() { SEARCH_PIPELINE } else { 1 })
    }

    /// The password that replaces those in the addresses.
    fn other_password(&self, server: &Server) -> OtherPassword {
        match (self.servers.password.replacement(), &server.password) {
            (OtherPassword::None, Some(typed)) => OtherPassword::Typed(typed.clone()),
            (replacement, _) => replacement,
        }
    }

    /// The text of the workload. With `logins`, it names the variables for its passwords.
    fn workload(
        &self,
        translation: &Translation,
        mut logins: Option<&mut Logins>,
    ) -> Result<String, BadInput> {
        let servers = translation.servers();
        let server = leading_server(&servers, &translation.server)?;
        let other = self.other_password(&translation.server);
        let is_external = server.url().is_some();
        let mut setting = |one: &Server| {
            one.setting(
                &self.servers.allow,
                &other,
                is_external,
                logins.as_deref_mut(),
            )
        };
        let targets = servers
            .iter()
            .map(&mut setting)
            .collect::<Result<Vec<_>, _>>()?;
        let is_comparison = targets.len() > 1;
        if self.keep_keys && !is_external {
            let message = "--keep-keys needs a server that keeps running; start one, for example with `cachebench serve`, and give its address";
            return Err(BadInput(message.to_owned()));
        }
        let is_existing = self.no_prefix && is_external;
        let clean_up = if self.keep_keys || translation.only_pings {
            "never"
        } else {
            "after"
        };
        let keys = translation.keys.clone();
        let workload = Map::of("name", self.name.as_deref().unwrap_or(translation.name))
            .with("target", setting(server)?)
            .maybe(
                "clean_up",
                (is_external && !is_existing).then_some(clean_up),
            )
            .maybe("seed", translation.seed)
            .with("key_statistics", "false")
            .with(
                "keys",
                keys.maybe("existing", is_existing.then_some("true")),
            )
            .and(translation.settings.clone())
            .with("phases", translation.phases.clone())
            .maybe(
                "compare",
                Map::default()
                    .maybe("target", is_comparison.then_some(targets))
                    .and(translation.compared.clone())
                    .if_any(),
            )
            .maybe(
                "repeat",
                (is_comparison && !self.is_search()).then_some(COMPARISON_REPEAT),
            );
        Ok(workload.text())
    }

    /// Returns the workload with the options of cachebench. It is for printing if there are `logins`, and otherwise has the
    /// addresses as the user has typed them.
    fn resolve(
        &self,
        translation: &Translation,
        logins: Option<&mut Logins>,
    ) -> anyhow::Result<Resolved> {
        let with_passwords = logins.is_none();
        let own = [
            ("target", "the server"),
            ("highest", "--highest-rate"),
            ("existing", "--no-prefix"),
            ("phases", "the test"),
            ("mix", "the test"),
        ];
        let source = source::Source::written(
            self.workload(translation, logins)?,
            [translation.options, &own].concat(),
        );
        let mut changes = source::changes(&self.options, false);
        changes.shares_tls = true;
        changes.allow.clone_from(&self.servers.allow);
        let urls: Vec<Option<String>> = translation.servers().iter().map(Server::url).collect();
        if let [only] = urls.as_slice() {
            changes.target.clone_from(only);
        } else if with_passwords {
            for (index, (name, url)) in ["the first server", "the second server"]
                .into_iter()
                .zip(urls)
                .enumerate()
            {
                let path = format!("compare.target.{index}");
                let edit = url.map(|url| Edit::at(name, &path, &option_values::quoted(&url)));
                // The user's `--set` comes later, and wins.
                changes.edits.splice(..0, edit);
            }
        }
        source.resolve(&changes)
    }

    fn print(&self, translation: &Translation) -> anyhow::Result<()> {
        let mut logins = Logins::default();
        if translation.servers().iter().filter_map(Server::url).count() > 1 {
            logins.expect_several_servers();
        }
        let resolved = self.resolve(translation, Some(&mut logins))?;
        source::print(&resolved, &[], logins).map(drop)
    }

    /// Returns the plan of `translation`, or prints its workload if the user has asked for that.
    fn prepare(
        &self,
        translation: &Translation,
        is_quiet: bool,
    ) -> anyhow::Result<Option<Experiment>> {
        if self.servers.target.len() > 1 {
            warn(
                "only the last --target counts; to compare two servers, write `cachebench bench A B`",
            );
        }
        if *self.print_workload {
            self.print(translation)?;
            return Ok(None);
        }
        let mut experiment = self.resolve(translation, None)?.experiment;
        if experiment.plans().all(|own| own.target.is_external()) {
            cachebench_support::system::decline_huge_pages();
        }
        experiment.change_loads(|own| {
            let Target::Endpoint(endpoint) = &mut own.target else {
                return anyhow::Ok(());
            };
            if translation.server.password.is_some() {
                endpoint.password_env.clear();
            }
            self.servers.password.apply(endpoint);
            if let Some(password) = &translation.server.password {
                mask::remember(password);
                match translation.server.user {
                    Some(_) => endpoint.password.clone_from(password),
                    None => targets::login::set_password(endpoint, password.clone(), &own.timeouts),
                }
            }
            Ok(())
        })?;
        password::fill(&mut experiment)?;
        open_files_limit::raise_open_files_limit(&experiment)?;
        if !is_quiet {
            option_values::note_shards(&experiment, "write `cachebench bench A B`");
            if self.output.is_verbose() {
                terminal::note(&wrap(
                    &workload::outline(&experiment),
                    "  ",
                    terminal::columns(),
                ));
            }
            resources::warn(&experiment, self.out.as_deref());
        }
        Ok(Some(experiment))
    }

    /// Runs `plan` and prints its result. The recording is none if the run was interrupted before its first phase.
    fn measure(
        &self,
        experiment: &Experiment,
        interrupt: &StopFlag,
        is_quiet: bool,
        table: Table<'_>,
    ) -> anyhow::Result<(Exit, Option<Recording>)> {
        let provenance = provenance::here();
        let mut observers = Observers::new(
            experiment,
            self.metrics.as_ref(),
            is_quiet,
            self.output.is_verbose(),
        )?;
        let traces = &Traces::default();
        let outcome = runs::drive(experiment, traces, &mut observers, interrupt);
        drop(observers);
        let mut recording = match outcome {
            Ok(recording) => recording,
            Err(RunError::NotAllowed(why)) => return Err(BadInput(why).into()),
            Err(RunError::Interrupted) => return Ok((Exit::Interrupted, None)),
            Err(error) => return Err(error.into()),
        };
        self.names.apply_to_clients(&mut recording);
        let has_report = !is_quiet || self.out.is_some();
        if has_report {
            steadiness::judge_run(&mut recording, experiment);
        }
        let print = |text: &str| {
            warn_about(&recording);
            anyhow::Ok(terminal::result(text)?)
        };
        // The measurement is saved even if the table cannot be written to its file.
        let (text, failure) = match table(&recording) {
            Ok(text) => (text, Ok(())),
            Err(error) => (None, Err(error)),
        };
        let exit = if !has_report {
            self.end_without_report(&recording, || print(&text.unwrap_or_default()))?
        } else {
            if !is_quiet {
                terminal::note("");
            }
            let folder = runs::folder(self.out.as_deref(), &experiment.first().name);
            let pngs = self.output.png.wanted();
            let saved = runs::save_all(
                &recording,
                &provenance,
                &folder,
                traces,
                self.names,
                pngs,
                is_quiet,
            );
            match &text {
                None => saved.publish(self.output.format)?,
                Some(text) => {
                    let printed = print(text);
                    if !is_quiet {
                        note_findings(&recording);
                        terminal::note(&format!("\n{}", saved.written.describe()));
                    }
                    saved.finish(printed)?
                }
            }
        };
        self.explain_keys(&recording, is_quiet);
        failure.map(|()| (exit, Some(recording)))
    }

    fn end_without_report(
        &self,
        recording: &Recording,
        print: impl FnOnce() -> anyhow::Result<()>,
    ) -> anyhow::Result<Exit> {
        self.output
            .png
            .ignore("a quiet run writes no files; add --out DIR");
        exit_code::unless_reader_left(print())?;
        if let Outcome::Failed(why) = &recording.outcome {
            anyhow::bail!("{why}");
        }
        Ok(runs::exit_of(recording))
    }

    /// Explains the key prefix and the cleanup, which redis-benchmark and memtier_benchmark do not have.
    fn explain_keys(&self, recording: &Recording, is_quiet: bool) {
        let plan = recording.first_plan();
        let prefix = prefix_of(plan);
        let counts = recording.variants.iter().map(|variant| variant.reads());
        let hits: u64 = counts.clone().map(|reads| reads.hits).sum();
        let misses: u64 = counts.map(|reads| reads.misses).sum();
        let (reads, writes) = (
            plan.loads().any(|one| one.reads()),
            plan.loads().any(|one| one.writes()),
        );
        let has_only_misses = reads && !writes && hits == 0;
        if misses > hits && !has_only_misses && !is_quiet {
            let mut samples = recording.repetitions().flat_map(|one| &one.samples);
            let mut cycles = plan.loads().filter_map(|load| load.cycle.as_ref());
            let advice = if samples.any(|sample| sample.evicted_keys > 0) {
                "The server was full and evicted keys; to measure hits, use fewer keys or smaller values"
            } else if writes && cycles.any(|cycle| cycle.has_same_keys) {
                "As in memtier_benchmark, all connections drew the same random keys. Add --distinct-client-seed, \
                 or write all keys first"
            } else {
                "To measure hits, use fewer keys, or write them all first"
            };
            let share =
                cachebench_model::stats::format::percent(misses as f64 / (hits + misses) as f64);
            terminal::note(&format!(
                "{share} of the reads missed and returned no value. {advice}."
            ));
        }
        let note = if !plan.target.is_external() {
            if has_only_misses {
                warn(
                    "every read missed, because the server starts empty; write the keys first, as in `bench -t set,get`",
                );
            }
            return;
        } else if self.no_prefix {
            return;
        } else if has_only_misses {
            return warn(&format!(
                "no read found its key, because cachebench uses only keys that begin with `{prefix}`, and deletes them after a run. To \
                 read what an earlier run has written, add --keep-keys to that run; to read keys of other programs, add --no-prefix"
            ));
        } else if self.keep_keys {
            format!(
                "The keys `{prefix}*` remain on the server until the end of a run without --keep-keys."
            )
        } else if writes && !reads {
            "The written keys were deleted; --keep-keys leaves them for the next run.".to_owned()
        } else {
            return;
        };
        if !is_quiet {
            terminal::note(&wrap(&note, "", terminal::columns()));
        }
    }
}

fn warn(text: &str) {
    let width = terminal::stderr_columns().saturating_sub("warning: ".len());
    terminal::warning(&wrap(text, "  ", width));
}

/// The summary of another tool has no place for an uneven cluster and for stalls, so they follow it on stderr.
fn note_findings(recording: &Recording) {
    if let Some(imbalance) = headline::imbalance(recording) {
        terminal::note(&format!("\n{imbalance}"));
    }
    if let Some(stalls) = stalls_text(recording, terminal::stderr_columns()) {
        terminal::note(&format!("\n{}", strip_str(&stalls)));
    }
}

/// Prints what the table of another tool cannot say about `recording`.
fn warn_about(recording: &Recording) {
    recording
        .warnings
        .iter()
        .for_each(|warning| warn(&warning.told()));
    for phase in recording.phases() {
        if let Some(objective) = totals::unmet_objective(phase) {
            warn(&format!(
                "no rate of `{}` meets {objective}, so its rate is given as 0; try a looser condition",
                phase.name
            ));
        }
    }
}

/// A seed that differs from run to run.
fn seed_of_time() -> u64 {
    let since = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH);
    since.map_or(0, |time| (time.as_micros() % 1_000_000_000) as u64)
}

/// Parses a number that is at least 1.
fn positive(text: &str) -> Result<u64, String> {
    match workload::count(text)? {
        0 => Err("write a number above 0".to_owned()),
        number => Ok(number),
    }
}

/// Refuses a number of connections or keys that is above the limit `most`.
fn at_most(number: u64, most: u64, what: &str, options: &str) -> Result<u64, BadInput> {
    match number <= most {
        true => Ok(number),
        false => Err(BadInput(format!(
            "{number} {what} are more than the maximum of {most}; lower {options}"
        ))),
    }
}

/// The setting of an operation that sends `templates` together.
fn send(mut templates: Vec<String>) -> Map {
    match templates.len() {
        1 => Map::of("send", templates.remove(0)),
        _ => Map::of("send", templates),
    }
}
