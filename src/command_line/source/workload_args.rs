//! The arguments that override parts of a workload, shared by the subcommands that read one.

use std::cell::RefCell;
use std::path::{Path, PathBuf};

use anyhow::Context as _;

use super::outside_files::{self, OutsideFiles};
use super::trace_workload::ReplayArgs;
use super::workload_source::WorkloadSource;
use crate::command_line::one_line::memtier::redis_test;
use crate::command_line::options::option_values::{self, List};
use crate::command_line::options::password::PasswordArgs;
use crate::command_line::terminal;
use cachebench_model::limits;
use cachebench_model::plan::compared::Dimension;
use cachebench_model::plan::{Plan, Target};
use cachebench_planning::steady::auto_warm_up;
use cachebench_support::input::BadInput;
use cachebench_support::input::read_text;
use cachebench_targets as targets;
use cachebench_traces::Traces;
use cachebench_workload as workload;
use cachebench_workload::ProblemsExt as _;
use cachebench_workload::examples::BuiltIn;
use cachebench_workload::redis_test::RedisTest;
use cachebench_workload::{Overrides, load_with_support, unused};

/// The workload overrides on the command line.
#[derive(Debug, clap::Args)]
pub(crate) struct WorkloadArgs {
    /// Server to use instead of the workload's `target`: embedded (cachebench's own server), embedded-cluster,
    /// spawn:PROGRAM (starts a program such as redis-server), "spawn:PROGRAM --port {port}", redis://[user:password@]host[:port][/database],
    /// rediss://…[?ca=FILE] (TLS), unix:///path, host:port, redis://A,B,C (sharded by the client),
    /// redis+sentinel://A,B/NAME or memcached://host:port. Repeat the option to compare servers
    #[arg(long, value_name = "TARGET")]
    target: Vec<String>,
    #[command(flatten)]
    password: PasswordArgs,
    /// What cachebench may do with the external server given as --target, as in --allow
    /// config,scripts: `scripts` allows scripts and functions, `modules` commands that cachebench
    /// does not know, `config` CONFIG SET, and `cluster` failovers and moving hash slots. Three
    /// permissions cost other applications' data: `evict` allows writes that could evict their
    /// keys, `overwrite` allows changing `existing` keys, and `flush` empties the database before
    /// and after the run. With any target, `files` lets the results quote files that the workload
    /// names outside its folder and the working directory
    #[arg(long, value_name = "PERMISSION", value_delimiter = ',')]
    allow: Vec<String>,
    /// Prefix for all keys on an external server, such as team: for a user whose ACL allows only ~team:*
    #[arg(long, value_name = "TEXT")]
    key_prefix: Option<String>,
    /// Number of clients in every phase that sends requests, at most 10000; several, as in 1,10,100, are compared
    #[arg(long, value_name = "N,...", value_parser = option_values::clients)]
    clients: Option<List<u32>>,
    /// Requests in flight per connection in every phase that sends requests, at most 10000; several are compared
    #[arg(long, value_name = "N,...", value_parser = pipeline)]
    pipeline: Option<List<u32>>,
    /// Length of each measured phase, such as 30s, instead of its `for` and `count`. Warm-ups, and a `save` beside other phases, stay
    /// as they are
    #[arg(long, value_name = "TIME")]
    duration: Option<String>,
    /// Requests per second in each measured phase, over all clients: 10k/s, closed (as many as possible), or any other `rate` of a
    /// workload, such as "{ poisson: 10k/s }"; several plain rates are compared
    #[arg(long, alias = "rps", value_name = "RATE,...")]
    rate: Option<String>,
    /// Number of times that each variant runs; overrides the workload's `repeat`
    #[arg(long, value_name = "N", value_parser = option_values::repeat)]
    repeat: Option<u32>,
    /// Random seed; overrides the workload's `seed`
    #[arg(long, value_name = "N", value_parser = workload::count)]
    seed: Option<u64>,
    #[command(flatten)]
    edits: SetArgs,
    /// For tests of Redis's benchmark suite, the topology to run, such as oss-cluster-3-primaries; tests without it are skipped
    /// [default: oss-standalone, or else the first that cachebench can start]
    #[arg(long, value_name = "NAME")]
    topology: Option<String>,
    #[command(flatten)]
    replay: ReplayArgs,
}

#[derive(Debug, Default, clap::Args)]
pub(crate) struct SetArgs {
    /// Change a setting of the workload file, for example keys.count=1M or phases.mix.rate=10k/s; may be repeated
    #[arg(long, value_name = "PATH=VALUE")]
    pub(crate) set: Vec<String>,
}

fn pipeline(text: &str) -> Result<List<u32>, String> {
    List::parse(text, |item| {
        option_values::count_up_to(limits::PIPELINE, item)
    })
}

impl WorkloadArgs {
    pub(crate) fn traces(&self) -> &Traces {
        &self.replay.reading.traces
    }

    /// Reads the workload in `file`, or makes one if `file` is a trace, applies the overrides and validates it.
    ///
    /// # Errors
    ///
    /// [`BadInput`] when the file cannot be read, and [`Problems`](cachebench_workload::Problems) when the workload is
    /// invalid.
    pub(crate) fn load(&self, file: &Path) -> anyhow::Result<Plan> {
        Ok(self.load_any(file)?.0)
    }

    /// Like [`Self::load`]. The result also says whether `file` is a trace.
    pub(crate) fn load_any(&self, file: &Path) -> anyhow::Result<(Plan, bool)> {
        let (plan, is_trace) = self.read(file, &self.overrides())?;
        self.clients
            .iter()
            .for_each(|list| list.warn_if_ambiguous("--clients"));
        self.pipeline
            .iter()
            .for_each(|list| list.warn_if_ambiguous("--pipeline"));
        self.rates()
            .iter()
            .for_each(|list| list.warn_if_ambiguous("--rate"));
        if !plan.own_plans().iter().any(|own| own.target.is_external()) {
            let why = "applies only to a server that is already running; add --target redis://HOST:PORT, or remove it";
            // A password shows that the user means to measure another server than this one.
            if self.password.variable().is_some() {
                return Err(BadInput(format!("--password-env {why}")).into());
            }
            if self.key_prefix.is_some() {
                terminal::ignored("--key-prefix", &format!("it {why}"));
            }
        }
        Ok((plan, is_trace))
    }

    pub(crate) fn has_one_target(&self) -> bool {
        self.target.len() == 1
    }

    /// `None` also for a rate with a shape, which is left to the reader of workloads.
    fn rates(&self) -> Option<List<Option<f64>>> {
        List::parse(self.rate.as_deref()?, option_values::rate).ok()
    }

    /// The options with several values, each with the key of `compare` that it stands for.
    fn compared(&self) -> Vec<(&'static str, Vec<String>)> {
        let counts = |list: &Option<List<u32>>| list.as_ref()?.compared(u32::to_string);
        // A string of JSON is one of YAML too.
        let targets = self
            .target
            .iter()
            .map(|target| serde_json::Value::from(target.as_str()).to_string());
        let all = [
            ("target", (self.target.len() > 1).then(|| targets.collect())),
            ("clients", counts(&self.clients)),
            ("pipeline", counts(&self.pipeline)),
            (
                "rate",
                self.rates()
                    .and_then(|rates| rates.compared(|rate| option_values::rate_setting(*rate))),
            ),
        ];
        all.into_iter()
            .filter_map(|(key, values)| Some((key, values?)))
            .collect()
    }

    fn read(&self, file: &Path, overrides: &Overrides) -> anyhow::Result<(Plan, bool)> {
        super::trace_workload::warn_of_millions(&self.replay.capacity);
        let options = [
            (self.pipeline.is_some(), "--pipeline", "pipeline"),
            (self.repeat.is_some(), "--repeat", "repeat"),
            (self.key_prefix.is_some(), "--key-prefix", "key_prefix"),
        ];
        let (mut plan, is_trace) = match self.read_plan(file, overrides) {
            Ok(plan) => {
                self.replay.refuse_for(file)?;
                (self.with_warm_ups(plan, file, overrides)?, false)
            }
            Err(_) if self.replay.reading.is_trace(file) => (
                self.replay.plan(file, overrides, self.target.len() > 1)?,
                true,
            ),
            Err(mut error) => {
                if let Some(problems) = error.downcast_mut::<workload::Problems>() {
                    for (key, _) in self.compared() {
                        problems.rename_setting(&format!("compare.{key}"), &format!("--{key}"));
                    }
                }
                return Err(error);
            }
        };
        warn_of_replaced(&mut plan, &self.edits.set, &options);
        Ok((self.with_password(plan, overrides)?, is_trace))
    }

    fn read_plan(&self, file: &Path, overrides: &Overrides) -> anyhow::Result<Plan> {
        let is_permitted = self
            .allow
            .iter()
            .any(|name| name == outside_files::PERMISSION);
        read_guarded(file, overrides, is_permitted, self.topology.as_deref())
    }

    /// Like [`Self::with_cache`], and gives automatic warm-ups their length.
    fn with_warm_ups(
        &self,
        plan: Plan,
        file: &Path,
        overrides: &Overrides,
    ) -> anyhow::Result<Plan> {
        let plan = auto_warm_up::for_run(self.with_cache(plan, file, overrides)?);
        if plan.key_traffic.is_none() || !plan.phases.iter().any(|phase| phase.lasts_until_steady) {
            return Ok(plan);
        }
        // The number of `new` keys follows from the lengths of the phases, and a run keeps a count for each key.
        let mut overrides = overrides.clone();
        for (index, phase) in plan
            .phases
            .iter()
            .enumerate()
            .filter(|(_, phase)| phase.lasts_until_steady)
        {
            let longest = plan
                .own_plans()
                .iter()
                .filter_map(|own| own.phases.get(index)?.load()?.until.count())
                .max();
            overrides
                .set
                .extend(longest.map(|count| format!("phases.{}.count={count}", phase.name)));
        }
        let shorter = self.with_cache(self.read_plan(file, &overrides)?, file, &overrides)?;
        Ok(auto_warm_up::for_run(shorter))
    }

    /// Reads the workload of `plan` again if options such as --policy change it.
    fn with_cache(&self, plan: Plan, file: &Path, overrides: &Overrides) -> anyhow::Result<Plan> {
        let (given, options) = (&overrides.set, self.replay.of_cache());
        if options.iter().all(|(is_given, ..)| !is_given) {
            return Ok(plan);
        }
        let mut overrides = overrides.clone();
        overrides
            .set
            .retain(|setting| replacement(setting, &options).is_none());
        let changes = match overrides.set == *given {
            true => self.replay.changes(&plan),
            false => self.replay.changes(&self.read_plan(file, &overrides)?),
        };
        overrides.set.splice(
            ..0,
            changes
                .iter()
                .map(|(_, path, value)| format!("{path}={value}")),
        );
        let mut plan = self.read_plan(file, &overrides).map_err(|mut error| {
            if let Some(problems) = error.downcast_mut::<workload::Problems>() {
                for (option, path, _) in &changes {
                    problems.rename_setting(path, option);
                }
            }
            error
        })?;
        for (option, path, _) in &changes {
            unused::rename(&mut plan, path, option);
        }
        warn_of_replaced(&mut plan, given, &options);
        Ok(plan)
    }

    fn with_password(&self, mut plan: Plan, overrides: &Overrides) -> Result<Plan, BadInput> {
        // The file could send the password to a server of its author.
        let is_compared =
            (plan.matrix().dimensions.iter()).any(|one| one.name == Dimension::TARGET);
        if self.password.command().is_some() && (overrides.target.is_none() || is_compared) {
            let message = "--password-command applies only to a server that the command line names; add --target \
                rediss://USER@HOST:PORT, and compare no targets";
            return Err(BadInput(message.to_owned()));
        }
        plan.change_all(|own| {
            if let Target::Endpoint(endpoint) = &mut own.target {
                self.password.apply(endpoint);
            }
        });
        Ok(plan)
    }

    /// Reads the workload for one target of an A/B test. `set` holds the values of `option`, which are for that target only.
    ///
    /// # Errors
    ///
    /// As [`WorkloadArgs::load`].
    pub(crate) fn load_side(
        &self,
        file: &Path,
        target: &str,
        (option, set): (&str, &[String]),
    ) -> anyhow::Result<Plan> {
        let mut overrides = self.overrides();
        overrides.target = Some(target.to_owned());
        overrides.set.extend_from_slice(set);
        let mut read = self.read(file, &overrides);
        if let Err(error) = &mut read
            && let Some(problems) = error.downcast_mut::<workload::Problems>()
        {
            problems.rename_last_settings(set.len(), option);
        }
        let plan = read?.0;
        for (path, _) in set.iter().filter_map(|setting| setting.split_once('=')) {
            // The test would pass a change that it has not measured.
            if let Some(why) = unused::reason(&plan, path.trim()) {
                return Err(
                    BadInput(format!("{option} {path} would have no effect: {why}")).into(),
                );
            }
        }
        Ok(plan)
    }

    /// Whether the user has given any override on the command line.
    pub(crate) fn is_any(&self) -> bool {
        !self.target.is_empty()
            || self.password.variable().is_some()
            || self.password.command().is_some()
            || self.key_prefix.is_some()
            || self.clients.is_some()
            || self.pipeline.is_some()
            || self.duration.is_some()
            || self.rate.is_some()
            || self.repeat.is_some()
            || self.seed.is_some()
            || self.topology.is_some()
            || !self.edits.set.is_empty()
            || !self.allow.is_empty()
            || self.replay.is_any()
    }

    fn overrides(&self) -> Overrides {
        let pipeline = self
            .pipeline
            .as_ref()
            .and_then(List::only)
            .map(|count| format!("{}pipeline={count}", workload::EVERY_PHASE));
        // A string of JSON is one of YAML too.
        let prefix = self.key_prefix.as_deref().map(serde_json::Value::from);
        let prefix = prefix.map(|text| format!("key_prefix={text}"));
        let compared = self
            .compared()
            .into_iter()
            .map(|(key, values)| format!("compare.{key}=[{}]", values.join(", ")));
        let duration = self
            .duration
            .as_deref()
            .map(|text| match workload::duration(text) {
                Ok(_) => text.to_owned(),
                Err(_) => option_values::with_unit(text, "s"),
            });
        let rate = match self.rates() {
            Some(rates) if rates.only().is_none() => None,
            _ => self
                .rate
                .as_deref()
                .map(|text| option_values::with_unit(text, "/s")),
        };
        let measured = [("for", &duration), ("rate", &rate)]
            .into_iter()
            .filter_map(|(key, value)| {
                Some(format!(
                    "{}{key}={}",
                    workload::MEASURED_PHASES,
                    value.as_ref()?
                ))
            });
        Overrides {
            target: self.has_one_target().then(|| self.target[0].clone()),
            allow: self
                .allow
                .iter()
                .filter(|name| *name != outside_files::PERMISSION)
                .cloned()
                .collect(),
            clients: self.clients.as_ref().and_then(List::only),
            seed: self.seed,
            set: self
                .edits
                .set
                .iter()
                .cloned()
                .chain(pipeline)
                .chain(prefix)
                .chain(measured)
                .chain(compared)
                .chain(self.repeat.map(|count| format!("repeat={count}")))
                .collect(),
            ..Overrides::default()
        }
    }
}

/// Gives `plan` a warning for each value in `set` that an option replaces, of which the reader of workloads knows nothing. `options` has
/// for each whether it is given, its name, and the key that it replaces.
pub(crate) fn warn_of_replaced(plan: &mut Plan, set: &[String], options: &[(bool, &str, &str)]) {
    for (path, option) in set
        .iter()
        .filter_map(|setting| replacement(setting, options))
    {
        unused::add(
            plan,
            path,
            &format!("{option} replaces it; remove one of the two"),
        );
    }
}

/// The path of `setting` and the option that replaces its value, if one does.
fn replacement<'a>(
    setting: &'a str,
    options: &[(bool, &'a str, &str)],
) -> Option<(&'a str, &'a str)> {
    let (path, _) = setting
        .split_once('=')
        .filter(|(_, value)| !value.is_empty())?;
    let has = |key: &str| path.trim().split('.').any(|step| step == key);
    let (_, option, _) = options
        .iter()
        .find(|(is_given, _, key)| *is_given && has(key))?;
    Some((path.trim(), option))
}

/// Reads and validates the workload in `file`, or the example with this name, including the files that it refers to.
///
/// # Errors
///
/// As [`WorkloadArgs::load`].
pub(crate) fn read_plan(file: &Path, overrides: &Overrides) -> anyhow::Result<Plan> {
    read_guarded(file, overrides, false, None)
}

fn read_guarded(
    file: &Path,
    overrides: &Overrides,
    shows_outside_files: bool,
    topology: Option<&str>,
) -> anyhow::Result<Plan> {
    let file = &match WorkloadSource::find(file)? {
        WorkloadSource::File(file) => file,
        WorkloadSource::Example(example) => return Ok(read_example(example, overrides)?.0),
    };
    let text = read(file)?;
    let outside = OutsideFiles::new(file, shows_outside_files);
    let beside = |name: &str| {
        let path = relative_to_workload(file, name);
        let text = read(&path).map_err(|error| error.to_string())?;
        outside.note(name, &path, &text);
        Ok(text)
    };
    let name = file.display().to_string();
    // The workload itself can be a link to any file.
    if !file.starts_with("/dev") {
        outside.note(&name, file, &text);
    }
    let load = |name: &str, text: &str| {
        outside.hide_in(load_with_support(
            name,
            text,
            overrides,
            &beside,
            &targets::directive_support,
        ))
    };
    let Some(test) = RedisTest::read(&text) else {
        let plan = load(&name, &text)?;
        if topology.is_some() {
            terminal::ignored(
                "--topology",
                "it applies only to tests of Redis's benchmark suite",
            );
        }
        return Ok(plan);
    };
    let stem = file.file_stem().unwrap_or_default().to_string_lossy();
    let test = test.map_err(|why| BadInput(format!("{name}: {why}")))?;
    let translated = redis_test::translate(&stem, &test, topology).context(name.clone())?;
    let mut plan = load(&format!("{name} (as a workload)"), &translated.text)?;
    translated.complete(&mut plan).context(name)?;
    Ok(plan)
}

/// Returns the plan of an example, and the built-in files that it refers to. Other paths, as `--set` gives them, start at the
/// current folder.
///
/// # Errors
///
/// As [`WorkloadArgs::load`].
pub(crate) fn read_example(
    example: &BuiltIn,
    overrides: &Overrides,
) -> anyhow::Result<(Plan, Vec<&'static BuiltIn>)> {
    let used = RefCell::new(Vec::new());
    let built_in = |name: &Path| {
        let file = example.beside(name)?;
        if !used.borrow().contains(&file) {
            used.borrow_mut().push(file);
        }
        Some(file)
    };
    let beside = |name: &str| match built_in(Path::new(name)) {
        Some(file) => Ok(file.text.to_owned()),
        None => read(Path::new(name)).map_err(|error| error.to_string()),
    };
    let name = example.path.rsplit('/').next().unwrap_or_default();
    let mut plan = load_with_support(
        name,
        example.text,
        overrides,
        &beside,
        &targets::directive_support,
    )?;
    plan.change_all(|own| {
        for path in own.traces_mut().flat_map(|trace| &mut trace.files) {
            if let Some(file) = built_in(path) {
                *path = file.location();
            }
        }
    });
    Ok((plan, used.take()))
}

/// Resolves a path written in a workload: a relative path starts at the workload's folder.
fn relative_to_workload(file: &Path, name: &str) -> PathBuf {
    file.parent()
        .map_or(name.into(), |folder| folder.join(name))
}

/// Reads a workload file, up to the size limit for workloads.
fn read(file: &Path) -> Result<String, BadInput> {
    let kind = "a workload, or a CSV file that it names";
    read_text(file, limits::FILE_BYTES, kind).map_err(|error| BadInput(error.to_string()))
}
