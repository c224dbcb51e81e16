//! The arguments that say what is known of today's traffic, and the reading of their files.

use anyhow::Context as _;
use cachebench_model::plan::Experiment;
use std::os::unix::fs::FileTypeExt as _;
use std::path::{Path, PathBuf};

use crate::command_line::options::{self, Options, option_values, server_name::server_named};
use crate::command_line::source::file_kind::{self, describes_server};
use crate::command_line::source::workload_source::is_server;
use crate::command_line::source::{self, Source, outside_files, trace_args::TraceArgs};
use crate::command_line::{exit_code::Exit, terminal};
use cachebench_model::plan::modes::Mode;
use cachebench_planning::files::{Files, Sampled};
use cachebench_planning::loaded::{Loaded, Stated};
use cachebench_planning::patterns::PatternRules;
use cachebench_planning::zipf_keys::Today;
use cachebench_sizing::fit::evidence::Given;
use cachebench_sizing::sample::capture::Capture;
use cachebench_support::input;
use cachebench_support::input::BadInput;
use cachebench_support::shell;
use cachebench_support::words;
use cachebench_traces::trace::decompressed;
use cachebench_workload as workload;
use cachebench_workload::printed::Logins;
use cachebench_workload::{POLICIES, Resolved, Setting};

#[derive(Debug, clap::Args)]
pub(crate) struct SourceArgs {
    /// Data on today's traffic, from all masters: any number of captures, MONITOR logs, `cachebench record` traces, RDB files and
    /// INFO outputs. Or a single trace, workload (.yaml) or example; `-` is stdin. `plan` also takes today's figures without a source
    #[arg(value_name = "SOURCE")]
    pub(crate) source: Option<PathBuf>,
    #[command(flatten)]
    pub(crate) today: TodayArgs,
    #[command(flatten)]
    pub(crate) options: Options,
    /// How keys whose names match a pattern grow with traffic: `same` (a catalogue), `per_visitor` (sessions, carts) or `flash`
    /// (offers that everybody requests), as in --growth 'session:*=per_visitor'; may be repeated [default: what the sources show]
    #[arg(long, value_name = "PATTERN=GROWTH")]
    growth: Vec<String>,
    /// Whether the key spaces of the written workloads are named after the patterns of the source, such as `session`. With
    /// --pattern-names=no they are keys1, keys2 and so on, and the files have no word of your keys
    #[arg(long, value_name = "yes|no", num_args = 0..=1, require_equals = true, default_value = "yes", default_missing_value = "yes",
        value_parser = clap::builder::BoolishValueParser::new(), hide_possible_values = true, action = clap::ArgAction::Set)]
    pub(crate) pattern_names: bool,
    #[command(flatten)]
    pub(crate) trace: TraceArgs,
    /// Whether they come from `simulate`, which predicts today's traffic instead of a peak.
    #[arg(skip)]
    is_of_simulation: bool,
}

#[derive(Debug, Clone, Default, PartialEq, clap::Args)]
pub(crate) struct TodayArgs {
    /// Today's hit ratio, such as 93%, if no source contains it
    #[arg(long, value_name = "SHARE", value_parser = workload::share)]
    pub(crate) hit_ratio: Option<f64>,
    /// Today's `maxmemory` of all masters together, such as 8gb, or 0 without a limit, if no source contains it
    #[arg(long, value_name = "SIZE", value_parser = maxmemory)]
    pub(crate) maxmemory: Option<u64>,
    /// Today's `maxmemory-policy`, if no source contains it
    #[arg(long, value_name = "POLICY", value_parser = policy)]
    pub(crate) maxmemory_policy: Option<String>,
    /// A capture or dump.rdb that supplies the key sizes for a trace. Unlike a SOURCE, it may be from another time or server
    #[arg(long, value_name = "FILE")]
    pub(crate) sizes: Option<PathBuf>,
}

impl TodayArgs {
    pub(crate) fn of_keys(&self) -> Today<'_> {
        Today {
            precedes_plan: false,
            has_other_policy: false,
            hit_ratio: self.hit_ratio,
            maxmemory: self.maxmemory,
            policy: self.maxmemory_policy.as_deref(),
        }
    }
}

/// What is known of today.
pub(crate) enum Known {
    Keys(Box<Loaded>),
    /// Only options and outputs of INFO.
    Figures(Box<(Given, Sampled)>),
}

impl SourceArgs {
    pub(crate) fn of_simulation(
        source: &Path,
        trace: &TraceArgs,
        today: &TodayArgs,
        options: Options,
    ) -> Self {
        Self {
            source: Some(source.to_owned()),
            today: today.clone(),
            options,
            growth: Vec::new(),
            pattern_names: true,
            trace: trace.with_more(trace.more()),
            is_of_simulation: true,
        }
    }

    /// Whether --keys stands in the place of a source.
    fn describes_keys(&self) -> bool {
        self.source.is_none() && self.options.has(Setting::Keys)
    }

    /// What the folder of the results is named after.
    pub(crate) fn name(&self) -> String {
        let unnamed = if self.describes_keys() {
            "keys"
        } else {
            "figures"
        };
        let stem = self.source.as_deref().and_then(Path::file_stem);
        stem.map_or(unnamed.to_owned(), |stem| stem.display().to_string())
    }

    pub(crate) fn print_workload(&self) -> anyhow::Result<Exit> {
        let why = "--print-workload needs a workload or --keys; `cachebench fit` writes a workload for other sources";
        let mut edits = self.edits();
        let (mut resolved, mut assumptions) = self
            .workload(&edits)?
            .ok_or_else(|| BadInput(why.to_owned()))?;
        let maxmemory = self
            .today
            .maxmemory
            .filter(|bytes| *bytes > 0)
            .map(|bytes| format!("{bytes}b"));
        let todays = [
            (Setting::Rate, self.options.only(Setting::Rate)?, "--rate"),
            (
                Setting::MemoryLike,
                self.options.only(Setting::MemoryLike)?,
                "--memory-like",
            ),
            (
                Setting::Policy,
                self.today.maxmemory_policy.as_deref(),
                "--maxmemory-policy",
            ),
            (Setting::Capacity, maxmemory.as_deref(), "--maxmemory"),
        ];
        let mut words = self.options.words(&[Setting::Policy]);
        for (setting, value, option) in todays {
            let Some(value) = value.map(str::to_owned) else {
                continue;
            };
            let with_value = edits.with(setting, vec![value.clone()]);
            // A replay has no rate, and a real server no `memory-like`. Such an option stays in the command.
            if let Ok(Some(workload)) = self.workload(&with_value) {
                (resolved, assumptions) = workload;
                edits = with_value;
            } else {
                words += &options::words(option, &[value]);
            }
        }
        let command = format!(
            "cachebench plan FILE{words}{}, with the same --traffic and other options for the plan",
            options::words("--ttl", &self.ttls().0)
        );
        source::print(
            &resolved,
            &[vec![command], assumptions].concat(),
            Logins::default(),
        )
    }

    fn workload_file(&self) -> Option<&PathBuf> {
        self.source
            .iter()
            .chain(self.trace.more())
            .find(|path| is_workload(path))
    }

    /// The values of --ttl that the plan shall try, and those that say what a workload has today.
    fn ttls(&self) -> (Vec<String>, Vec<String>) {
        let has_workload = self.describes_keys() || self.workload_file().is_some();
        let all = self.options.values(Setting::Ttl).iter().cloned();
        all.partition(|text| text.contains('=') || !has_workload)
    }

    /// The settings whose options say what is known of today, or what the plan shall try, instead of changing the workload.
    fn for_plan(&self) -> &'static [Setting] {
        if self.describes_keys() {
            &[Setting::Policy]
        } else {
            &[Setting::Policy, Setting::MemoryLike, Setting::Rate]
        }
    }

    /// The options that change the workload.
    fn edits(&self) -> Options {
        let edits = self.options.without(self.for_plan());
        edits.with(Setting::Ttl, self.ttls().1)
    }

    /// The workload among the sources, or that of --keys, with what it assumes.
    fn workload(&self, edits: &Options) -> anyhow::Result<Option<(Resolved, Vec<String>)>> {
        if !self.is_of_simulation {
            edits.refuse_lists()?;
        }
        if self.describes_keys() {
            let source = Source::of_keys();
            let mut changes = source::changes(edits, true);
            let today = Today {
                precedes_plan: true,
                ..self.today.of_keys()
            };
            return source.describe(&mut changes, today).map(Some);
        }
        let Some(file) = self.workload_file() else {
            return Ok(None);
        };
        let source = Source::file(file, false, None)?;
        let changes = source::changes(edits, true);
        Ok(Some((source.resolve(&changes)?, Vec::new())))
    }

    #[cfg(test)]
    pub(crate) fn resolved(&self) -> anyhow::Result<Resolved> {
        Ok(self.workload(&self.edits())?.context("no workload")?.0)
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.source.is_none()
            && self.today == TodayArgs::default()
            && !self.options.has(Setting::Rate)
            && !self.describes_keys()
    }

    /// Like [`Self::read_any`], for a command that needs keys.
    pub(crate) fn read(&self) -> anyhow::Result<Loaded> {
        let lack = match self.read_any(PatternRules::default(), Given::default())? {
            Known::Keys(loaded) => return Ok(*loaded),
            Known::Figures(_) if self.source.is_some() => "the output of INFO shows no keys; add",
            Known::Figures(_) => "there is no SOURCE; give",
        };
        Err(BadInput(format!("{lack} an RDB file or a log, or sample the server with `cachebench capture redis://HOST --out keys.json`")).into())
    }

    /// Reads all files. `rules` are the options with patterns apart from `--growth` and `--ttl`, and `given` has further figures.
    pub(crate) fn read_any(&self, mut rules: PatternRules, given: Given) -> anyhow::Result<Known> {
        let named = self
            .options
            .only(Setting::MemoryLike)?
            .map(server_named)
            .transpose()?;
        // The rate of --keys is that of their reads, which the workload has.
        let todays_rate = self
            .options
            .only(Setting::Rate)?
            .filter(|_| !self.describes_keys());
        let given = Given {
            requests_per_s: rate("--rate", todays_rate)?,
            hit_ratio: self.today.hit_ratio,
            maxmemory_bytes: self.today.maxmemory,
            policy: self.today.maxmemory_policy.clone(),
            is_for_sale: !self.is_of_simulation,
            ..given
        };
        rules.growth(&self.growth)?;
        rules.ttl(&self.ttls().0)?;
        if let Some(option) = self
            .edits()
            .names()
            .next()
            .filter(|_| !self.describes_keys() && self.workload_file().is_none())
        {
            return Err(BadInput(format!(
                "{option} changes a workload, but none is among the sources; leave it out"
            ))
            .into());
        }
        let mut files = Files::default();
        if let Some(source) = &self.source {
            add_all(&mut files, source, self.trace.more())?;
        } else if !self.describes_keys() {
            return Ok(Known::Figures(Box::new((given, Sampled::default()))));
        }
        let sizes = self.sizes(&files)?;
        let sampled = files.sampled()?;
        if files.logs.is_empty() && sampled.capture.is_none() && !self.describes_keys() {
            return Ok(Known::Figures(Box::new((given, sampled))));
        }
        let requests = self.requests(&files)?;
        let stated = Stated {
            server: named,
            sizes,
            rules,
            given,
        };
        let (loaded, warnings) = Loaded::read(sampled, self.trace.traces(), requests, stated)?;
        warnings
            .iter()
            .for_each(|warning| terminal::warning(warning));
        Ok(Known::Keys(Box::new(loaded)))
    }

    /// The given options that need a source of keys.
    pub(crate) fn options_for_keys(&self) -> impl Iterator<Item = &'static str> {
        let all = [
            (self.options.has(Setting::MemoryLike), "--memory-like"),
            (!self.growth.is_empty(), "--growth"),
            (self.today.sizes.is_some(), "--sizes"),
        ];
        all.into_iter()
            .filter_map(|(is_given, option)| is_given.then_some(option))
    }

    fn sizes(&self, files: &Files) -> anyhow::Result<Option<Capture>> {
        let Some(path) = &self.today.sizes else {
            return Ok(None);
        };
        if files.samples() > 0 {
            let why = "--sizes: the sample among the sources has the sizes already; remove one of the two";
            return Err(BadInput(why.to_owned()).into());
        }
        if !path.exists() && !input::is_stdin(path) {
            return Err(BadInput(format!("--sizes takes a file with the sizes of keys, but there is no file {}; for the sizes of the cache, use `simulate --capacity`", path.display())).into());
        }
        if !describes_server(path) {
            file_kind::check(path)?;
        }
        let mut own = Files::default();
        add(&mut own, path)?;
        own.join_texts()?;
        match own.into_sample().filter(|one| !one.sample.sampled.is_empty()) { None => Err(BadInput(format!(
                "--sizes {}: this is not a sample of keys; write one with `cachebench capture URL --out keys.json`",
                path.display()
            ))
            .into()),
            sample => Ok(sample),
        }
    }

    /// Returns the plan that replays the logs or is the workload.
    fn requests(&self, files: &Files) -> anyhow::Result<Option<Experiment>> {
        let logs = &files.logs;
        let trace = self.trace.with_more(logs.get(1..).unwrap_or_default());
        match logs.first() {
            // Options such as --on-miss were meant for the logs that are left out.
            None if !files.stale_logs.is_empty() => return Ok(None),
            Some(path) if !is_workload(path) => return Ok(Some(trace.plan(path)?)),
            first => trace.refuse_for(
                first
                    .or(self.source.as_ref())
                    .map_or(Path::new("--keys"), PathBuf::as_path),
            )?,
        }
        let Some((resolved, assumptions)) = self.workload(&self.edits())? else {
            return Ok(None);
        };
        assumptions.iter().for_each(|text| terminal::note(text));
        checked(resolved.experiment, &trace).map(Some)
    }
}

fn checked(experiment: Experiment, trace: &TraceArgs) -> anyhow::Result<Experiment> {
    experiment
        .plans()
        .try_for_each(|plan| Mode::Plan.check(plan))
        .map_err(BadInput)?;
    if let Some(policy) = experiment
        .plans()
        .filter_map(|plan| plan.directive(workload::POLICY))
        .find(|name| !POLICIES.contains(name) && cachebench_simulator::Policy::named(name).is_ok())
    {
        return Err(BadInput(format!("no server has the eviction policy `{policy}`; use `cachebench simulate`, or choose one such as allkeys-lru")).into());
    }
    outside_files::check_traces(&experiment, trace.traces())?;
    for warning in cachebench_workload::warnings_without_server(&experiment) {
        terminal::warning(&warning);
    }
    Ok(experiment)
}

pub(crate) fn policy(text: &str) -> Result<String, String> {
    if text == "lru" {
        return Err(workload::ABOUT_LRU.to_owned());
    }
    let name = POLICIES
        .into_iter()
        .find(|name| *name == text)
        .or_else(|| workload::full_policy(text));
    name.map(str::to_owned)
        .ok_or_else(|| words::unknown("policy", text, &POLICIES))
}

fn maxmemory(text: &str) -> Result<u64, String> {
    match text {
        "0" => Ok(0),
        size => workload::bytes(size),
    }
}

pub(crate) fn rate(option: &str, text: Option<&str>) -> Result<Option<f64>, BadInput> {
    let is_zero =
        |text: &str| text.starts_with('0') && !text.contains(|digit| ('1'..='9').contains(&digit));
    if let Some(text) = text.filter(|text| is_zero(text)) {
        return Err(BadInput(format!(
            "{option} {text}: write a number above 0, such as 3k/s, or leave the option out"
        )));
    }
    let parsed = text
        .map(|text| workload::rate(&option_values::with_unit(text, "/s")))
        .transpose();
    parsed.map_err(|error| BadInput(format!("{option}: {error}")))
}

pub(crate) fn add_all(files: &mut Files, first: &Path, more: &[PathBuf]) -> anyhow::Result<()> {
    add(files, first)?;
    for path in more {
        // A shell passes `keys*.monitor` on as it is if the capture could not write a log.
        match path.to_string_lossy().contains('*') && !path.exists() && files.samples() > 0 {
            true => terminal::warning(&format!(
                "there is no file {}, so only the other sources are used",
                path.display()
            )),
            false => add(files, path)?,
        }
    }
    files.join_texts()?;
    for warning in files.leave_out_stale_logs() {
        terminal::warning(&warning);
    }
    Ok(())
}

pub(crate) fn refuse_server(path: &Path) -> Result<(), BadInput> {
    if !is_server(&path.to_string_lossy()) {
        return Ok(());
    }
    Err(BadInput(format!(
        "{} is a server; sample it with `cachebench capture {} --out keys.json`, then use keys.json as the source",
        path.display(),
        shell::path(path)
    )))
}

fn is_workload(path: &Path) -> bool {
    file_kind::Input::recognize(path, &[], &Default::default()) == file_kind::Input::Workload
}

fn add(files: &mut Files, path: &Path) -> anyhow::Result<()> {
    let name = path.display();
    refuse_server(path)?;
    if is_workload(path) {
        files.logs.push(path.to_owned());
        return Ok(());
    }
    // A trace is opened again after this check of its first bytes, which is impossible with a pipe.
    if path.metadata().is_ok_and(|file| file.file_type().is_fifo()) {
        let message = format!(
            "{name} is a pipe; save its content to a file, or send it to stdin and give `-` as its path"
        );
        return Err(BadInput(message).into());
    }
    let file = input::open(path)
        .map_err(|error| BadInput(format!("cannot read {name}: {error}; check the path")))?;
    let (begin, file) = decompressed(file).with_context(|| {
        format!("cannot read {name}; give the path of a readable file, not of a folder")
    })?;
    Ok(files.add(path, &begin, file)?)
}
