//! `cachebench simulate`: runs a trace or a workload in simulated caches of different sizes and policies, without a server.

mod application;
pub(super) mod capture;
mod goal;
pub(super) mod study;

use cachebench_model::plan::Experiment;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::process::Command;

use super::exit_code::{self, Exit};
use super::options::png_args::PngArgs;
use super::options::server_name::{refuse_memcached, server_named};
use super::options::shared::{Out, PrintWorkload};
use super::options::{self, Options, output_format::ScreenFormat};
use super::plan::sources::{self, SourceArgs, TodayArgs};
use super::publish::{Output, Written, publish};
use super::report::key_patterns::{self, NameArgs};
use super::run::{provenance, runs, steadiness, test_runs};
use super::source::trace_args::TraceArgs;
use super::source::{self, Source, file_kind::Input, outside_files};
use super::terminal;
use super::terminal::long_step::LongStep;
use cachebench_model::plan::Dimension;
use cachebench_model::plan::{Capacity, MEMORY_LIKE, Target, Ttl};
use cachebench_model::recording::records::Recording;
use cachebench_model::recording::warning::Warning;
use cachebench_model::server_memory::{ServerMemory, unmeasured};
use cachebench_model::{Family, PolicyKind};
use cachebench_planning::goal::{Sought, ttl_setting};
use cachebench_planning::size_search::{self, Findings, Method};
use cachebench_planning::steady::{auto_warm_up, computed};
use cachebench_planning::ttl_search;
use cachebench_planning::zipf_keys::Today;
use cachebench_report as report;
use cachebench_report::Figures;
use cachebench_report::metric_values::MetricsByVariant;
use cachebench_report::outlook::Prediction;
use cachebench_report::simulation::{SCHEMA, Simulation};
use cachebench_runner::long_work;
use cachebench_runner::memory_caps::{self, Work};
use cachebench_simulator::choices::{self, Size};
use cachebench_simulator::{
    self as simulate, CacheSetting, CacheSize, Policy, scaled_plan, variants,
};
use cachebench_support::input::BadInput;
use cachebench_support::words;
use cachebench_verdicts::verdict::Ending;
use cachebench_workload::printed::Logins;
use cachebench_workload::simulated_policy::name_on_servers;
use cachebench_workload::{self as workload, Changes, Edit, Resolved, Setting};

/// The options that choose the simulated caches instead of editing the workload.
const CACHES: [Setting; 2] = [Setting::Capacity, Setting::Policy];

/// The value of `--memory-like` for a cache without any overhead, as papers on eviction policies assume it.
const PAYLOAD: &str = "payload";

#[cfg(test)]
type Pass = (Experiment, Vec<CacheSetting>);

#[derive(Debug, clap::Args)]
pub(super) struct Arguments {
    /// A workload file (.yaml), the name of an example, a trace (which may be compressed), or a capture or any other source that
    /// `plan` accepts; `-` is stdin
    #[arg(value_name = "TRACE|WORKLOAD.yaml", required_unless_present = "--keys")]
    source: Option<PathBuf>,
    #[command(flatten)]
    options: Options,
    #[command(flatten)]
    print_workload: PrintWorkload,
    /// Compute the warm cache for the busiest measured phase of a workload, instead of running its phases. This takes about a second for
    /// any number of keys
    #[arg(long)]
    steady: bool,
    #[command(flatten)]
    trace: TraceArgs,
    #[command(flatten)]
    today: TodayArgs,
    #[command(flatten)]
    goal: goal::Goal,
    /// Share of the keys to simulate, such as 1%. Counts, rates and memory are scaled with them; 100% turns that off [default: all
    /// keys, unless generated traffic would take long]
    #[arg(long, value_name = "SHARE", value_parser = workload::share)]
    sample: Option<f64>,
    /// Tell for each key pattern of a trace why reads miss, and after which idle time keys are evicted
    #[arg(long)]
    fates: bool,
    #[command(flatten)]
    out: Out,
    #[command(flatten)]
    png: PngArgs,
    #[command(flatten)]
    format: ScreenFormat,
    #[command(flatten)]
    names: NameArgs,
    /// What the files are; none with `--keys` alone.
    #[arg(skip)]
    input: Option<Input>,
}

pub(super) fn run(mut arguments: Arguments) -> anyhow::Result<Exit> {
    arguments.goal.check()?;
    arguments.settle_options();
    let arguments = &arguments;
    match arguments.source.as_deref().zip(arguments.input) {
        None => of_keys(arguments),
        Some((source, Input::Capture)) => of_capture(arguments, source),
        // The file of --sizes is a capture too.
        Some((source, _)) if arguments.today.sizes.is_some() => of_capture(arguments, source),
        Some((source, Input::Traces)) => of_traces(arguments, source),
        Some((source, _)) => of_file(arguments, source),
    }
}

fn of_file(arguments: &Arguments, file: &Path) -> anyhow::Result<Exit> {
    sources::refuse_server(file)?;
    arguments.refuse_hit_ratio()?;
    let resolved = arguments.resolve(file, None)?;
    if resolved.experiment.first().application.is_some() {
        return application::simulate(arguments, file);
    }
    if *arguments.print_workload {
        return arguments.print(
            &resolved,
            &arguments.options.words(arguments.deferred()),
            &[],
        );
    }
    let recording = answer(arguments, &resolved.experiment, &|ttls| {
        arguments.resolve(file, Some(ttls))
    })?;
    publish_recording(&recording, arguments)
}

fn of_keys(arguments: &Arguments) -> anyhow::Result<Exit> {
    let source = Source::of_keys();
    let mut changes = arguments.changes_for_keys()?;
    let today = Today {
        has_other_policy: arguments.options.has(Setting::Policy),
        ..arguments.today.of_keys()
    };
    let (resolved, mut assumptions) = source.describe(&mut changes, today)?;
    assumptions.extend(arguments.remarks_on_keys(&resolved)?);
    if *arguments.print_workload {
        let in_command = write_caches(arguments, &source, &mut changes)?;
        return arguments.print(&source.resolve(&changes)?, &in_command, &assumptions);
    }
    if arguments.replaces_compared_sizes() {
        changes.compare_no(Dimension::CAPACITY);
    }
    let experiment = source.resolve(&changes)?.experiment;
    let with_ttls = |ttls| source.resolve(&changes.clone().replacing(Some(ttls)));
    let mut recording = answer(arguments, &experiment, &with_ttls)?;
    let phases = recording.repetitions_mut().flat_map(|one| &mut one.phases);
    if let Some(state) = phases.flat_map(|phase| &mut phase.steady_state).next() {
        state.assumptions = assumptions;
    }
    publish_recording(&recording, arguments)
}

/// Adds the policies and sizes that a workload file can express to `changes`. Returns the options that are needed for the others.
fn write_caches(
    arguments: &Arguments,
    source: &Source,
    changes: &mut Changes,
) -> Result<String, BadInput> {
    let on_servers = |policy: &Policy| name_on_servers(&policy.text()).to_owned();
    let policies = arguments.policies()?.iter().map(on_servers).collect();
    let options = arguments.options.with(Setting::Policy, policies);
    let mut in_command = vec![Setting::Policy, Setting::Capacity];
    in_command.retain(|setting| {
        let mut for_run = changes.clone();
        let values = options.values(*setting).to_vec();
        if values.is_empty() {
            return false;
        }
        for_run.edits.push(Edit::new("", *setting, values));
        for_run.is_simulated = false;
        // A search would replace the sizes of the file.
        let is_searched = *setting == Setting::Capacity && arguments.goal.finds_size();
        let is_kept = is_searched || source.resolve(&for_run).is_err();
        if !is_kept {
            changes.edits = for_run.edits;
        }
        is_kept
    });
    Ok(options.words(&in_command))
}

/// Simulates `plan`, or searches its TTL with the plans that `with_ttls` returns.
fn answer(
    arguments: &Arguments,
    experiment: &Experiment,
    with_ttls: &dyn Fn(Edit) -> anyhow::Result<Resolved>,
) -> anyhow::Result<Recording> {
    if arguments.is_steady() {
        arguments.warn_of_unsteady_options();
    }
    let Some(Sought::Ttl(space)) = &arguments.goal.find else {
        return of_experiment(arguments, experiment);
    };
    if space.is_none()
        && arguments
            .options
            .values(Setting::Ttl)
            .iter()
            .any(|ttl| ttl.contains('='))
    {
        let why = "`--find ttl` would replace the TTLs of --ttl; name the keys whose TTL is sought, as in `--find 'ttl:page:*'`";
        return Err(BadInput(why.to_owned()).into());
    }
    let (name, mut edit) = ttl_setting(experiment.first(), space.as_deref())?;
    let recording = ttl_search::search(&name, |ttls| {
        edit.values = ttls;
        let resolved = with_ttls(edit.clone())?;
        if resolved.overridden.contains(&edit.option) {
            let why = "--set gives the TTL that `--find ttl` is to search; remove one of the two";
            return Err(BadInput(why.to_owned()).into());
        }
        of_experiment(arguments, &resolved.experiment)
    })?;
    if recording
        .variants
        .iter()
        .all(simulate::smallest::has_refused_writes)
    {
        let why = "the cache refuses writes with any TTL; add `--policy allkeys-lru`, or a larger --capacity";
        return Err(BadInput(why.to_owned()).into());
    }
    Ok(recording)
}

fn of_experiment(arguments: &Arguments, experiment: &Experiment) -> anyhow::Result<Recording> {
    let has_one_load = !experiment.compares_loads() && !arguments.goal.finds_ttl();
    let is_as_written = variants::compares_without_sizes(experiment) && !arguments.chooses_caches();
    let has_redis = experiment.plans().any(|own| !own.is_on_memcached());
    let mut passes = Vec::new();
    let mut recording = simulate::loads::for_each(experiment, |mut experiment| {
        if arguments.goal.is_given() {
            arguments.goal.set(&mut experiment)?;
        }
        if arguments.fates {
            for plan in experiment.plans_mut() {
                plan.following.wants_fates = true;
                plan.imply_survival();
            }
        }
        // In a comparison of Redis and memcached, --memory-like is meant for Redis.
        let server = if has_redis && experiment.first().is_on_memcached() {
            None
        } else {
            arguments.counted_server(&mut experiment)?
        };
        let mut method = Method {
            share: arguments.sample,
            server,
            is_steady: arguments.is_steady(),
        };
        if method.is_steady {
            memory_caps::check_values(&experiment, Work::SteadyState).map_err(BadInput)?;
        }
        let (settings, findings) = if is_as_written {
            (
                variants::of_workload(&experiment, server).map_err(BadInput::from)?,
                None,
            )
        } else {
            arguments.caches(&mut experiment, method)?
        };
        // A TTL can be far longer than the phases, which would then show only a cold cache.
        method.is_steady |= arguments.goal.finds_ttl()
            && computed::tells_all(method.caches(&experiment, &settings));
        if has_one_load && !method.is_steady {
            arguments.warn_of_unused_server(&settings, findings.is_some());
        }
        let is_plain =
            !method.is_steady && findings.as_ref().is_none_or(|findings| !findings.is_steady);
        let mut recording = record(arguments, &mut experiment, &settings, method, findings)?;
        recording
            .warnings
            .extend(arguments.unmeasured_version(&experiment, &settings));
        passes.extend(is_plain.then_some((experiment, settings, server)));
        anyhow::Ok(recording)
    })?;
    steadiness::judge_simulation(&mut recording, &passes);
    Ok(recording)
}

fn record(
    arguments: &Arguments,
    experiment: &mut Experiment,
    settings: &[CacheSetting],
    method: Method,
    findings: Option<Findings>,
) -> Result<Recording, BadInput> {
    let step = LongStep::begin("simulating", false);
    let mut recording = if method.is_steady
        || findings.as_ref().is_some_and(|findings| findings.is_steady)
    {
        let caches = method.caches(experiment, settings);
        let recording = match arguments.goal.is_given() {
            true => computed::recording(caches)?,
            false => computed::recording_with_curves(caches)?,
        };
        Recording {
            command: runs::own_command(),
            ..recording
        }
    } else {
        if findings.is_none() {
            auto_warm_up::resolve(experiment, settings, method.server, false);
        }
        if let Some(chosen) = method.share {
            scaled_plan::check_share(experiment.first(), settings, chosen).map_err(BadInput)?;
        }
        let share = findings
            .as_ref()
            .map_or(method.share, |findings| findings.share);
        let share =
            share.unwrap_or_else(|| scaled_plan::usual_share(experiment.first(), settings, 1));
        long_work::of_simulation(
            experiment,
            scaled_plan::seconds(experiment.first(), settings),
            share,
        )
        .inspect(|warning| terminal::warning(warning));
        let key_bytes = Vec::from_iter(settings.iter().map(simulate::least_key_bytes));
        memory_caps::check_simulation(experiment.first(), &key_bytes, share).map_err(BadInput)?;
        simulate::with_progress(
            experiment,
            arguments.trace.traces(),
            settings,
            share,
            runs::own_command(),
            &|share| step.reached(share),
        )?
    };
    if let Some(findings) = findings {
        let is_steady = findings.is_steady;
        findings.add_to(&mut recording, experiment, settings)?;
        if is_steady {
            computed::leave_out_refusing(&mut recording)?;
        }
    }
    Ok(recording)
}

fn has_bytes(settings: &[CacheSetting]) -> bool {
    settings
        .iter()
        .any(|setting| matches!(setting.size, CacheSize::Bytes { .. }))
}

fn of_traces(arguments: &Arguments, first: &Path) -> anyhow::Result<Exit> {
    if arguments.steady || arguments.fates || *arguments.print_workload || arguments.goal.is_given()
    {
        let why = "--steady, --fates, --print-workload, --objective and --database-limit cannot be used with several traces; leave them out";
        return Err(BadInput(why.to_owned()).into());
    }
    arguments.refuse_hit_ratio()?;
    arguments.options.only(Setting::MemoryLike)?;
    let options = arguments.options.without(arguments.deferred());
    options.refuse_lists()?;
    let caches = study::Caches::new(arguments.policies()?, arguments.sizes()?, arguments.share())?;
    let mut files = test_runs::paths(first, arguments.trace.more());
    let mut seen = BTreeSet::new();
    files.retain(|file| seen.insert(file.clone()));
    let prepare = |reading: &TraceArgs, file: &Path| {
        let mut experiment = reading.resolve(file, &options, None)?.experiment;
        let server = arguments.counted_server(&mut experiment)?;
        Ok((experiment, server))
    };
    caches.study(&files, &arguments.trace, &prepare, &|study| {
        publish_study(arguments, study)
    })
}

fn publish_study(arguments: &Arguments, mut study: report::study::Study) -> anyhow::Result<Exit> {
    let plots = [study.plot()];
    let document = &study.describe(&plots);
    let folder = runs::folder(arguments.out.as_deref(), "study");
    let written = Written::at(&folder)
        .and(|| study.write_csv(&folder).map(|table| vec![table]))
        .and(|| report::key_patterns::write(document, &plots, &folder, arguments.png.wanted()));
    study.files = written.paths();
    let exit = if study.failed.is_empty() {
        Exit::Done
    } else {
        Exit::CouldNot
    };
    publish(
        arguments.format,
        Output {
            json: &study,
            document,
            written,
            exit,
        },
    )
}

fn of_capture(arguments: &Arguments, source: &Path) -> anyhow::Result<Exit> {
    arguments.goal.refuse_for_capture()?;
    if arguments.fates {
        let why = "--fates needs the requests of a trace or a workload; write one with `cachebench fit FILE`, and simulate that";
        return Err(BadInput(why.to_owned()).into());
    }
    let sources = arguments.sources(source)?;
    let (goals, sizes) = (
        capture::goals(&arguments.goal.objectives.objective)?,
        capture::capacities(&arguments.sizes()?)?,
    );
    let policies = capture::policy_names(&arguments.policies()?)?;
    let loaded = LongStep::run("reading the capture", false, || sources.read())?;
    let goal = goals.iter().copied().reduce(f64::max);
    let outlook = capture::outlook(&loaded, policies, &sizes, goal)?;
    // The report leaves them out, because a hit ratio that is inferred from the log would stand beside the measured one.
    let key_patterns = key_patterns::tables_of(
        loaded
            .requests
            .as_ref()
            .map(Experiment::first)
            .filter(|_| !arguments.format.is_text()),
        arguments.trace.traces(),
        loaded.sampled_sizes.as_ref(),
        arguments.names,
    );
    let prediction = Prediction::new(&outlook, sizes, goal);
    let plots = prediction.plots();
    let report = prediction.describe(&plots);
    let name = source.file_stem().unwrap_or_default();
    let folder = runs::folder(arguments.out.as_deref(), &name.to_string_lossy());
    let pngs = arguments.png.wanted();
    let files = report::plan::write_page(&report, &plots, &folder, report::PAGE_FILE, pngs);
    let written = Written::at(&folder).and(|| files);
    let output = Simulation {
        schema: SCHEMA,
        answer: prediction.answer(),
        findings: prediction.findings(),
        memory_note: None,
        watch: outlook.watch.clone(),
        steady_state: BTreeMap::new(),
        requests: outlook.reads,
        caches: prediction.results(),
        metrics: MetricsByVariant::new(),
        expectations: capture::verdicts(&prediction, &arguments.goal.objectives.objective, &goals),
        warnings: outlook.notes.clone(),
        files: written.paths(),
        key_patterns,
    };
    let is_met = output.expectations.iter().all(|verdict| verdict.held);
    let exit = exit_code::of_verdict(
        if is_met {
            Ending::Passed
        } else {
            Ending::Failed
        },
        true,
    );
    publish(
        arguments.format,
        Output {
            json: &output,
            document: &report,
            written,
            exit,
        },
    )
}

fn publish_recording(recording: &Recording, arguments: &Arguments) -> anyhow::Result<Exit> {
    let folder = runs::folder(arguments.out.as_deref(), &recording.first_plan().name);
    let pngs = arguments.png.wanted();
    let runs::SavedResults {
        tables,
        written,
        exit,
        ..
    } = runs::save_all(
        recording,
        &provenance::here(),
        &folder,
        arguments.trace.traces(),
        arguments.names,
        pngs,
        false,
    );
    let json = &Simulation::new(recording, &written.files, tables);
    let document = if arguments.is_workload() {
        report::describe(recording, &Figures::new(recording), None)
    } else {
        let mut document = json.describe(&recording.variants);
        document.sections.extend([
            report::fates::section(recording),
            report::fates::section_of_misses(recording),
            report::policy_names::section(recording),
            report::replayed_log::section(recording),
        ]);
        document
    };
    let document = &report::key_patterns::added_to(document, &json.key_patterns);
    publish(
        arguments.format,
        Output {
            json,
            document,
            written,
            exit,
        },
    )
}

impl Arguments {
    /// Finds out what the files are, and leaves in `options` the sizes, policies and memory model that count.
    fn settle_options(&mut self) {
        self.input = (self.source.as_deref()).map(|source| self.trace.input(source));
        let edits = self.options.edits();
        let is_set = |setting| workload::set_for(setting, &edits).is_some();
        for setting in [Setting::Capacity, Setting::Policy, Setting::MemoryLike] {
            if self.options.has(setting) && is_set(setting) {
                terminal::warning(&workload::overridden(options::name(setting)));
                self.options = self.options.without(&[setting]);
            }
        }
        // A capture has a model of today's cache. For other sources, today's limit and policy are the caches to show.
        if self.input == Some(Input::Capture) || self.today.sizes.is_some() {
            return;
        }
        if let Some(today) = self.today.maxmemory.filter(|bytes| *bytes > 0) {
            if !self.replaces_compared_sizes() && !is_set(Setting::Capacity) {
                let sizes = [today / 2, today, today.saturating_mul(2)].map(words::bytes);
                self.options = self.options.with(Setting::Capacity, sizes.into());
            } else if self.today.hit_ratio.is_none() {
                terminal::ignored(
                    "--maxmemory",
                    "other options choose the sizes; leave it out",
                );
            }
        }
        // For --keys, today's policy is a default of the workload.
        if let Some(todays) = self
            .today
            .maxmemory_policy
            .clone()
            .filter(|_| self.input.is_some())
        {
            if is_set(Setting::Policy) {
                terminal::warning(&workload::overridden("--maxmemory-policy"));
            } else {
                let policies = [&[todays], self.options.values(Setting::Policy)].concat();
                self.options = self.options.with(Setting::Policy, policies);
            }
        }
    }

    fn changes_for_keys(&self) -> Result<Changes, BadInput> {
        self.trace.refuse_for(Path::new("--keys"))?;
        if self.today.sizes.is_some() {
            let why = "--sizes takes a file with the sizes of the keys in a trace; with --keys, write --capacity or --values";
            return Err(BadInput(why.to_owned()));
        }
        // Its warnings and errors are those of a simulation.
        self.server()?;
        let mut changes = source::changes(&self.options.without(&CACHES), true);
        if self.goal.finds_ttl() && !self.options.has(Setting::Ttl) {
            // The answer must not name the default, which the search replaces.
            changes
                .edits
                .push(Edit::new("--find", Setting::Ttl, vec!["none".to_owned()]));
        }
        Ok(changes)
    }

    /// The workload, and the plan and the caches of each pass.
    #[cfg(test)]
    pub(super) fn resolved(mut self) -> anyhow::Result<(Resolved, Vec<Pass>)> {
        self.settle_options();
        let resolved = match &self.source {
            Some(file) => self.resolve(file, None)?,
            None => {
                Source::of_keys()
                    .describe(&mut self.changes_for_keys()?, self.today.of_keys())?
                    .0
            }
        };
        let mut passes = Vec::new();
        for mut experiment in resolved.experiment.by_load() {
            let server = self.counted_server(&mut experiment)?;
            let (caches, _) = self.caches(
                &mut experiment,
                Method {
                    share: None,
                    server,
                    is_steady: false,
                },
            )?;
            passes.push((experiment, caches));
        }
        Ok((resolved, passes))
    }

    fn refuse_hit_ratio(&self) -> Result<(), BadInput> {
        if self.today.hit_ratio.is_none() {
            return Ok(());
        }
        let why = "--hit-ratio is for --keys or a capture, but a trace or a workload gives its own; to fit a model to today's hit ratio, \
                   use `cachebench plan FILE --traffic 1x`";
        Err(BadInput(why.to_owned()))
    }

    /// The options that choose the caches once the plan is known, because a share or a search needs its requests.
    fn deferred(&self) -> &'static [Setting] {
        match self.options.values(Setting::MemoryLike) {
            [_, _, ..] => &CACHES,
            _ => &[Setting::Capacity, Setting::Policy, Setting::MemoryLike],
        }
    }

    fn replaces_compared_sizes(&self) -> bool {
        self.options.has(Setting::Capacity) || self.goal.finds_size()
    }

    fn chooses_caches(&self) -> bool {
        self.options.has(Setting::Policy)
            || self.replaces_compared_sizes()
            || self.today.maxmemory.is_some()
    }

    /// The server of `--memory-like`. Several are variants of the workload instead.
    fn server(&self) -> Result<Option<ServerMemory>, BadInput> {
        match self.options.values(Setting::MemoryLike) {
            [name] if name != PAYLOAD => server_named(name).map(Some),
            _ => Ok(None),
        }
    }

    /// Prints the workload after its command, which has these further `options`.
    fn print(
        &self,
        resolved: &Resolved,
        options: &str,
        comments: &[String],
    ) -> anyhow::Result<Exit> {
        let steady = if self.is_steady() { " --steady" } else { "" };
        let objectives = self.goal.words();
        let sample = self.sample.map(|share| share.to_string());
        let sample = options::words("--sample", sample.as_slice());
        let command = format!("cachebench simulate FILE{steady}{options}{objectives}{sample}");
        source::print(
            resolved,
            &[&[command], comments].concat(),
            Logins::default(),
        )
    }

    fn sizes(&self) -> Result<Vec<Size>, BadInput> {
        let words = self.options.values(Setting::Capacity);
        let sizes = choices::sizes(words)?;
        if (self.server()?.is_some() || self.is_workload())
            && sizes.iter().any(|size| matches!(size, Size::OfBytes(_)))
        {
            let why = "--capacity: a share of the bytes is for a trace without --memory-like; write a size such as 64mb, or a share of the keys";
            return Err(BadInput(why.to_owned()));
        }
        Ok(sizes)
    }

    fn policies(&self) -> Result<Vec<Policy>, BadInput> {
        let words = self.options.values(Setting::Policy);
        words
            .iter()
            .try_for_each(|word| refuse_memcached("--policy", word))?;
        choices::policies(words)
    }

    fn share(&self) -> f64 {
        self.sample.unwrap_or(1.0)
    }

    fn resolve(&self, file: &Path, ttls: Option<Edit>) -> anyhow::Result<Resolved> {
        let options = self.options.without(self.deferred());
        if !self.is_workload() {
            return self.trace.resolve(file, &options, ttls);
        }
        self.trace.refuse_for(file)?;
        let source = Source::file(file, false, None)?;
        let mut changes = source::changes(&options, true).replacing(ttls);
        if self.options.values(Setting::MemoryLike).len() == 1 {
            changes.compare_no(MEMORY_LIKE);
        }
        if self.replaces_compared_sizes() {
            changes.compare_no(Dimension::CAPACITY);
        }
        let resolved = source.resolve(&changes)?;
        outside_files::check_traces(&resolved.experiment, self.trace.traces())?;
        Ok(resolved)
    }

    /// Returns the caches to simulate, and makes them the variants of `plan`.
    fn caches(
        &self,
        experiment: &mut Experiment,
        method: Method,
    ) -> anyhow::Result<(Vec<CacheSetting>, Option<Findings>)> {
        let policies = self.policies()?;
        let traces = self.trace.traces();
        let mut sizes =
            choices::capacities(&self.sizes()?, experiment.first(), traces, self.share())?;
        let with = |experiment: &mut Experiment, sizes: &[Capacity]| {
            let sizes: Vec<_> = sizes
                .iter()
                .map(|size| variants::size(*size, method.server))
                .collect();
            Ok(variants::choose(
                experiment,
                traces,
                method.server,
                &policies,
                &sizes,
                self.share(),
            )?)
        };
        if self.goal.finds_size() {
            let begin = |title: &str| -> Box<dyn Fn(f64)> {
                let step = LongStep::begin(title, false);
                Box::new(move |share| step.reached(share))
            };
            let (settings, findings) =
                size_search::search(&begin, &sizes, experiment, traces, &with, method)?;
            return Ok((settings, Some(findings)));
        }
        if method.is_steady && sizes.is_empty() {
            sizes = self.steady_sizes(experiment, method)?;
        }
        Ok((with(experiment, &sizes)?, None))
    }

    /// The sizes for a steady state if the options give none. Empty if the workload decides.
    fn steady_sizes(
        &self,
        experiment: &Experiment,
        method: Method,
    ) -> Result<Vec<Capacity>, BadInput> {
        let written = variants::of_workload(experiment, method.server)?;
        let is_open = written
            .iter()
            .all(|setting| setting.size == CacheSize::Unlimited)
            && experiment.first().expect.is_empty()
            && !workload::eviction::asks_for_memory(experiment.first());
        Ok(if is_open {
            computed::usual_sizes(method.caches(experiment, &written))?
        } else {
            Vec::new()
        })
    }

    /// What the answer to --keys depends on, although no option says so.
    fn remarks_on_keys(&self, resolved: &Resolved) -> Result<Vec<String>, BadInput> {
        let plans = resolved.experiment.plans();
        let mut spaces = plans
            .flat_map(|own| &own.key_traffic)
            .flat_map(|traffic| &traffic.spaces);
        let expiry = spaces
            .any(|space| space.ttl != Ttl::None)
            .then_some("As in Redis, expired keys count until the server finds them.");
        let is_lfu = |policy: &Policy| PolicyKind::of(policy.name()).family == Family::Lfu;
        let decay = (resolved.has_default(Setting::Rate) && self.policies()?.iter().any(is_lfu))
            .then_some("Give your `--rate`: the counters of LFU decay with time, so the rate can change which policy wins.");
        Ok(expiry.into_iter().chain(decay).map(str::to_owned).collect())
    }

    fn is_steady(&self) -> bool {
        self.steady || self.source.is_none()
    }

    fn is_workload(&self) -> bool {
        self.input.is_none_or(|input| input == Input::Workload)
    }

    fn warn_of_unsteady_options(&self) {
        if self.options.has(Setting::Duration) {
            let why = "the steady state has no end; for a plot over time, write the workload with --print-workload, and simulate it without --steady";
            terminal::ignored("--duration", why);
        }
        if self.share() < 1.0 {
            let why = "the steady state comes from a miniature of the cache; leave it out";
            terminal::ignored("--sample", why);
        }
    }

    /// Returns the sources for a prediction from `source`, and warns of the options that only a replay would follow.
    fn sources(&self, source: &Path) -> Result<SourceArgs, BadInput> {
        if *self.print_workload {
            let why = "--print-workload: a capture or today's figures give no workload here; `cachebench fit` writes one";
            return Err(BadInput(why.to_owned()));
        }
        let seed = self.options.has(Setting::Seed).then_some("--seed");
        let sample = (self.share() < 1.0).then_some("--sample");
        for option in seed.into_iter().chain(sample) {
            let why = "the results for a capture are computed from a model; leave it out";
            terminal::ignored(option, why);
        }
        let options = self.options.without(&[Setting::Seed]).without(&CACHES);
        Ok(SourceArgs::of_simulation(
            source,
            &self.trace,
            &self.today,
            options,
        ))
    }

    fn warn_of_unused_server(&self, settings: &[CacheSetting], is_search: bool) {
        let is_unreachable = is_search
            && settings
                .iter()
                .all(|setting| setting.size == CacheSize::Unlimited);
        if self.options.has(Setting::MemoryLike) && !is_unreachable && !has_bytes(settings) {
            let why =
                "no cache has a size in bytes; leave it out, or add one, as in --capacity 64mb";
            terminal::ignored("--memory-like", why);
        }
    }

    /// Says so if the memory of the target's version has not been measured.
    fn unmeasured_version(
        &self,
        experiment: &Experiment,
        settings: &[CacheSetting],
    ) -> Option<Warning> {
        let is_of_target = !self.options.has(Setting::MemoryLike)
            && has_bytes(settings)
            && experiment.first().directive(MEMORY_LIKE).is_none();
        is_of_target.then(|| {
            server_of(&experiment.first().target)
                .1
                .as_deref()
                .map(Warning::remark)
        })?
    }

    /// The server whose memory per key counts.
    fn counted_server(&self, experiment: &mut Experiment) -> anyhow::Result<Option<ServerMemory>> {
        let named = self.server()?;
        // A share of the bytes is one of the names and values in the trace.
        let counts_payload = self.options.values(Setting::MemoryLike) == [PAYLOAD]
            || self
                .sizes()?
                .iter()
                .any(|size| matches!(size, Size::OfBytes(_)));
        if counts_payload || named.is_some() {
            for plan in experiment.plans_mut() {
                plan.directives
                    .retain(|directive| directive.name != MEMORY_LIKE);
            }
        }
        let plan = experiment.first();
        let is_modelled = !counts_payload && !plan.is_on_memcached();
        Ok(named.or_else(|| is_modelled.then(|| server_of(&plan.target).0)))
    }
}

/// Returns the server whose memory per key is most similar to that of a workload's target. A server program is started with
/// `--version` to find out its version. The text says if that version was not measured.
fn server_of(target: &Target) -> (ServerMemory, Option<String>) {
    match target {
        Target::Embedded { .. } | Target::EmbeddedCluster { .. } | Target::Endpoint(_) => {
            (ServerMemory::USUAL, None)
        }
        Target::Spawn { program } | Target::SpawnCluster { program, .. } => {
            let version = Command::new(program).arg("--version").output();
            let version = version.map_or(String::new(), |said| {
                String::from_utf8_lossy(&said.stdout).into_owned()
            });
            let number = version
                .split_whitespace()
                .find_map(|word| word.strip_prefix("v="));
            let name = if version.starts_with("Valkey") {
                "valkey"
            } else {
                "redis"
            };
            (
                ServerMemory::closest(name, number.unwrap_or_default()),
                number.and_then(|number| unmeasured(&format!("{name} {number}"))),
            )
        }
    }
}
