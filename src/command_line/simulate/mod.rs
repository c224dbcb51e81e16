//! `cachebench simulate`: runs a trace or a workload in simulated caches of different sizes and policies, without a server.

pub(super) mod cache_options;
pub(super) mod capture;
pub(super) mod size_objective;
pub(super) mod study;

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::process::Command;

use super::options::output_format::ScreenFormat;
use super::options::png_args::PngArgs;
use super::options::server_name::{modelled, server_named};
use super::plan::sources;
use super::plan::sources::{SourceArgs, TodayArgs};
use super::report::key_patterns;
use super::report::key_patterns::NameArgs;
use super::report::output;
use super::run::provenance;
use super::run::test_runs;
use super::source::outside_files;
use super::source::trace_args::TraceArgs;
use super::source::workload_args::{SetArgs, read_plan, warn_of_replaced};
use super::source::workload_source::is_workload;
use super::source::zipf_line::ZipfArgs;
use super::terminal::long_step;
use super::terminal::long_step::LongStep;
use super::{Exit, run::runs, run::steadiness, terminal};
use cache_options::Size;
use cachebench_model::plan::{Capacity, Directive, MEMORY_LIKE, Plan, Target};
use cachebench_model::recording::records::Recording;
use cachebench_model::recording::steady_state::SteadyState;
use cachebench_model::recording::warning::Warning;
use cachebench_model::server_memory::ServerMemory;
use cachebench_model::server_memory::unmeasured;
use cachebench_planning::patterns::PatternRules;
use cachebench_planning::steady::{auto_warm_up, computed};
use cachebench_report as report;
use cachebench_report::Figures;
use cachebench_report::FiguresExt as _;
use cachebench_report::SimulationExt as _;
use cachebench_report::figures::ExpectationFigures;
use cachebench_report::metric_values::{self, MetricsByVariant};
use cachebench_report::outlook::Prediction;
use cachebench_report::simulation::{RangedCache, Simulation};
use cachebench_runner::needs;
use cachebench_simulator::{self as simulate, CacheSetting, CacheSize, Policy, variants};
use cachebench_sizing::predict::outlook::Observation;
use cachebench_support::input::BadInput;
use cachebench_traces::usage::table::KeyTable;
use cachebench_workload::{self as workload, Overrides};
use size_objective::{Findings, Method};

/// The version of the data model of the JSON output.
const SCHEMA: &str = "cachebench.simulation/1";

/// The misses of simulated caches.
// `Simulation` cannot get further fields, because programs build it with a struct literal.
#[derive(Debug, serde::Serialize, schemars::JsonSchema)]
#[schemars(rename = "Simulation")]
pub(super) struct SimulationOutput {
    /// `cachebench.simulation/1`.
    schema: &'static str,
    /// The result of the simulation in two or three sentences.
    answer: String,
    /// Whose bytes the sizes in bytes are, and how to get those of a real server; absent if they are a real server's.
    #[serde(skip_serializing_if = "Option::is_none")]
    memory_note: Option<&'static str>,
    /// Number of reads that each cache received, without those of a warm-up.
    requests: u64,
    /// The results of the simulated caches, one for each size and policy.
    caches: Vec<RangedCache>,
    /// For the label of each variant, its metrics by their names in expectations, such as `day.peak_misses`; empty for a capture.
    metrics: MetricsByVariant,
    /// The results of the workload's expectations, one per expectation and variant.
    expectations: Vec<ExpectationFigures>,
    /// Sentences that say how the results may differ from those of a server.
    warnings: Vec<String>,
    /// The paths of the written files.
    files: Vec<String>,
    /// The table by key pattern of each trace or log of MONITOR that was simulated.
    key_patterns: Vec<KeyTable>,
    /// What `capture --watch` has observed; absent for other sources.
    #[serde(skip_serializing_if = "Option::is_none")]
    watch: Option<Observation>,
    /// For the label of each variant, its warm cache; absent unless that was asked for, or a variant was not warm.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    steady_state: BTreeMap<String, SteadyState>,
}

#[derive(Debug, clap::Args)]
pub(super) struct Arguments {
    /// A workload file (.yaml), the name of an example, a trace (which may be compressed), or a capture or any other source that
    /// `plan` accepts; `-` is stdin
    #[arg(value_name = "TRACE|WORKLOAD.yaml", required_unless_present = "keys")]
    source: Option<PathBuf>,
    #[command(flatten)]
    line: ZipfArgs,
    /// Compute the warm cache for the busiest measured phase of a workload, instead of running its phases. This takes about a second for
    /// any number of keys
    #[arg(long)]
    steady: bool,
    #[command(flatten)]
    trace: TraceArgs,
    #[command(flatten)]
    today: TodayArgs,
    /// Eviction policies, separated by commas: server policies such as allkeys-lru, allkeys-lfu or allkeys-s3fifo, published ones
    /// such as clock or arc, or belady, the optimal choice. Parameters follow as in s3-fifo:small=20%, and ./mine.lua is
    /// a script [default: the policies of the workload, or allkeys-lru-exact; for a
    /// capture, today's policy, LRU and LFU]
    #[arg(
        long,
        alias = "policies",
        value_name = "POLICY,...",
        value_delimiter = ','
    )]
    policy: Vec<String>,
    /// Sizes of the caches, separated by commas: a number of keys such as 14000 or 10k, bytes such as 512mb, or a share of the
    /// footprint such as 10% (of the keys) or 10%bytes [default: the
    /// sizes in the workload, or 1% to 100% of the keys; unlimited if a workload has no size, but has expectations or compares a
    /// setting such as `ttl`; for a capture,
    /// 0.5, 1 and 2 times today's memory]
    #[arg(long, alias = "memory", value_name = "SIZE,...", value_delimiter = ',')]
    capacity: Vec<String>,
    /// For sizes in bytes, count memory per key as this server does: embedded, redis-7.0 (Debian's build), redis-7.4, redis-8.2,
    /// redis-8.8 or valkey-9.1 [default: `memory-like` of a workload, or the most similar one to its target; for a trace, only
    /// names and values count]
    #[arg(long = "memory-like", alias = "server", value_name = "SERVER")]
    server: Option<String>,
    /// Find the smallest cache that meets a condition, such as "hit_ratio >= 90%". With --capacity, only those sizes are tried.
    /// Replaces the workload's `expect`, and may be repeated
    #[arg(long, value_name = "CONDITION")]
    objective: Vec<String>,
    /// Share of the keys to simulate, such as 1%, for traces whose keys do not fit into memory
    #[arg(long, value_name = "SHARE", default_value = "100%", value_parser = workload::share)]
    sample: f64,
    /// Tell for each key pattern of a trace why reads miss, and after which idle time keys are evicted
    #[arg(long)]
    fates: bool,
    /// Random seed; overrides the workload's `seed`
    #[arg(long, value_name = "N", value_parser = workload::count)]
    seed: Option<u64>,
    #[command(flatten)]
    edits: SetArgs,
    /// Folder for the results [default: reports/NAME-TIME]
    #[arg(long, value_name = "DIR")]
    out: Option<PathBuf>,
    #[command(flatten)]
    png: PngArgs,
    #[command(flatten)]
    format: ScreenFormat,
    #[command(flatten)]
    names: NameArgs,
}

pub(super) fn run(arguments: &Arguments) -> anyhow::Result<Exit> {
    let (plan, assumptions) = match &arguments.source {
        None => {
            arguments.trace.refuse_for(Path::new("--keys"))?;
            let question = arguments.line.question(
                &arguments.today,
                arguments.server.as_deref(),
                arguments.policy.is_empty(),
            )?;
            if arguments.line.print_workload {
                terminal::result(&question.file(
                    &arguments.policies()?,
                    &arguments.capacity,
                    &arguments.objective,
                ))?;
                return Ok(Exit::Done);
            }
            let plan = question.plan(&arguments.overrides())?;
            (
                plan,
                [question.assumptions, arguments.remarks_on_keys()].concat(),
            )
        }
        Some(source) => match arguments.sources(source) {
            Some(sources) => return of_capture(arguments, source, &sources),
            None if is_workload(source) => (arguments.plan_of_workload(source)?, Vec::new()),
            None if arguments.trace.are_separate(source) => return of_traces(arguments, source),
            None => {
                sources::refuse_server(source)?;
                (arguments.plan_of_trace(source)?, Vec::new())
            }
        },
    };
    let is_whole_workload =
        arguments.is_workload() && !arguments.is_steady() && arguments.sample >= 1.0;
    let tip = match plan.is_on_memcached() {
        true => "For a faster estimate, try `--sample 1%`, or shorten the phases.",
        false => "For a faster estimate, try `--steady` or `--sample 1%`, or shorten the phases.",
    };
    let _working = is_whole_workload.then(|| long_step::tip_if_long(tip));
    of_plan(arguments, plan, assumptions)
}

/// `assumptions` are sentences for the answer about a steady state.
fn of_plan(arguments: &Arguments, plan: Plan, assumptions: Vec<String>) -> anyhow::Result<Exit> {
    if arguments.is_steady() && arguments.sample < 1.0 {
        terminal::ignored(
            "--sample",
            "the steady state comes from a miniature of the cache; leave it out",
        );
    }
    let has_one_load = !plan.has_own_plans();
    let is_as_written = variants::compares_without_sizes(&plan) && !arguments.chooses_caches();
    let has_redis = plan.own_plans().iter().any(|own| !own.is_on_memcached());
    let mut passes = Vec::new();
    let mut recording = simulate::own_plans::for_each(plan, |mut plan| {
        if !arguments.objective.is_empty() {
            plan.expect.clear();
        }
        plan.following.wants_fates |= arguments.fates;
        if arguments.fates {
            plan.imply_survival();
        }
        // In a comparison of Redis and memcached, --memory-like is meant for Redis.
        let server = if has_redis && plan.is_on_memcached() {
            None
        } else {
            arguments.counted_server(&mut plan)?
        };
        let method = Method {
            share: arguments.sample,
            server,
            is_steady: arguments.is_steady(),
            counts_living_keys: arguments.counts_living_keys(),
        };
        if !method.is_steady {
            needs::check_caps(&plan, 0).map_err(BadInput)?;
        }
        let (settings, findings) = if is_as_written {
            (
                variants::of_workload(&plan, server).map_err(BadInput::from)?,
                None,
            )
        } else {
            arguments.caches(&mut plan, method)?
        };
        if has_one_load && !method.is_steady {
            arguments.warn_of_unused_server(&settings, findings.is_some());
        }
        let is_plain =
            !method.is_steady && findings.as_ref().is_none_or(|findings| !findings.is_steady);
        let mut recording = record(arguments, &mut plan, &settings, method, findings)?;
        recording
            .warnings
            .extend(arguments.unmeasured_version(&plan, &settings));
        passes.extend(is_plain.then_some((plan, settings, server)));
        anyhow::Ok(recording)
    })?;
    steadiness::judge_simulation(&mut recording, &passes);
    let mut phases = recording
        .variants
        .iter_mut()
        .flat_map(|variant| &mut variant.repetitions)
        .flat_map(|repetition| &mut repetition.phases);
    if let Some(state) = phases.find_map(|phase| phase.steady_state.as_mut()) {
        state.assumptions = assumptions;
    }
    save_and_print(&recording, arguments)
}

fn record(
    arguments: &Arguments,
    plan: &mut Plan,
    settings: &[CacheSetting],
    method: Method,
    findings: Option<Findings>,
) -> Result<Recording, BadInput> {
    let step = LongStep::begin("simulating", false);
    let mut recording =
        if method.is_steady || findings.as_ref().is_some_and(|findings| findings.is_steady) {
            let caches = method.caches(plan, settings);
            let recording = match findings {
                Some(_) => computed::recording(caches)?,
                None => computed::recording_with_curves(caches)?,
            };
            Recording {
                command: runs::own_command(),
                ..recording
            }
        } else {
            if findings.is_none() {
                let warnings = auto_warm_up::resolve(plan, settings, method.server, false);
                plan.warnings.extend(warnings);
            }
            simulate::with_progress(
                plan,
                arguments.trace.traces(),
                settings,
                method.share,
                runs::own_command(),
                &|share| step.reached(share),
            )?
        };
    if let Some(findings) = findings {
        let is_steady = findings.is_steady;
        findings.add_to(&mut recording, plan, settings)?;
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
    if arguments.steady
        || arguments.fates
        || !arguments.objective.is_empty()
        || !arguments.edits.set.is_empty()
    {
        let why = "--steady, --fates, --objective and --set cannot be used with several traces; leave them out. A policy takes its parameters \
                   as in --policy allkeys-lru:maxmemory-samples=10";
        return Err(BadInput(why.to_owned()).into());
    }
    let caches = study::Caches::new(arguments.policies()?, arguments.sizes()?, arguments.sample)?;
    let mut files = test_runs::paths(first, arguments.trace.more());
    let mut seen = BTreeSet::new();
    files.retain(|file| seen.insert(file.clone()));
    let mut study = caches.study(&files, &arguments.trace, &|plan| {
        plan.seed = arguments.seed.unwrap_or(plan.seed);
        arguments.counted_server(plan)
    })?;
    let plots = [study.plot()];
    let report = study.describe(&plots);
    let folder = runs::folder(arguments.out.as_deref(), "study");
    let files = study.write_csv(&folder).and_then(|table| {
        Ok([
            vec![table],
            report::key_patterns::write(&report, &plots, &folder, arguments.png.wanted())?,
        ]
        .concat())
    });
    let files = files.map_err(|error| {
        arguments
            .format
            .print_unsaved(&study, &report, error.into())
    })?;
    study.files = files
        .iter()
        .map(|file| file.display().to_string())
        .collect();
    let written = output::describe_files(&folder, &files);
    arguments
        .format
        .print(&study, &report, written, &folder.join(report::PAGE_FILE))?;
    Ok(if study.failed.is_empty() {
        Exit::Done
    } else {
        Exit::CouldNot
    })
}

fn of_capture(arguments: &Arguments, source: &Path, sources: &SourceArgs) -> anyhow::Result<Exit> {
    arguments.warn_of_replay_options();
    if arguments.today.maxmemory.is_some() && sources.has_only_logs() {
        terminal::warning(
            "--maxmemory is the limit of the server on which the trace was recorded, so the answer is a prediction for that server. To \
             replay the trace in a cache of this size, write --capacity instead",
        );
    }
    let (goals, sizes) = (
        capture::goals(&arguments.objective)?,
        capture::capacities(&arguments.sizes()?)?,
    );
    let policies = capture::policy_names(&arguments.policies()?)?;
    let loaded = LongStep::run("reading the capture", false, || {
        sources.read(PatternRules::default())
    })?;
    let goal = goals.iter().copied().reduce(f64::max);
    let outlook = capture::outlook(&loaded, policies, &sizes, goal)?;
    // The report leaves them out, because a hit ratio that is inferred from the log would stand beside the measured one.
    let key_patterns = key_patterns::tables_of(
        loaded
            .requests
            .as_ref()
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
    let output = SimulationOutput {
        schema: SCHEMA,
        answer: prediction.answer(),
        memory_note: None,
        watch: outlook.watch.clone(),
        steady_state: BTreeMap::new(),
        requests: outlook.reads,
        caches: prediction.results(),
        metrics: MetricsByVariant::new(),
        expectations: capture::verdicts(&prediction, &arguments.objective, &goals),
        warnings: outlook.notes.clone(),
        files: files
            .iter()
            .flatten()
            .map(|file| file.display().to_string())
            .collect(),
        key_patterns,
    };
    let format = arguments.format;
    let files = files.map_err(|error| format.print_unsaved(&output, &report, error.into()))?;
    let written = output::describe_files(&folder, &files);
    format.print(&output, &report, written, &folder.join(report::PAGE_FILE))?;
    Ok(
        match output.expectations.iter().all(|verdict| verdict.held) {
            true => Exit::Done,
            false => Exit::ExpectationFailed,
        },
    )
}

fn save_and_print(recording: &Recording, arguments: &Arguments) -> anyhow::Result<Exit> {
    let folder = runs::folder(arguments.out.as_deref(), &recording.plan.name);
    let saved = runs::save(recording, &provenance::here(), &folder);
    let path = saved.as_ref().ok().map(|saved| saved.path.clone());
    let folder = path
        .as_deref()
        .and_then(|path| path.parent())
        .unwrap_or(&folder);
    let key_patterns =
        key_patterns::save(recording, arguments.trace.traces(), folder, arguments.names);
    let drawn = saved.map_err(anyhow::Error::from).and_then(|_| {
        Ok(output::write_report(
            recording,
            &key_patterns,
            folder,
            arguments.png.wanted(),
            false,
        )?)
    });
    let files: Vec<PathBuf> = path.iter().chain(drawn.iter().flatten()).cloned().collect();
    let simulation = Simulation::new(recording, &files);
    let caches = RangedCache::all(recording);
    let answer = report::headline::of(recording).text();
    let memory_note = report::whose_bytes::note(recording);
    let report = if arguments.is_workload() {
        report::describe(recording, &Figures::new(recording), None)
    } else {
        let mut report = simulation.describe(&answer, memory_note, &caches);
        (report.sections).push(report::fates::section(recording));
        (report.sections).push(report::fates::section_of_misses(recording));
        (report.sections).push(report::policy_names::section(recording));
        (report.sections).push(report::replayed_log::section(recording));
        report
    };
    let report = report::key_patterns::added_to(report, &key_patterns);
    let written = output::describe_files(folder, &files);
    let output = SimulationOutput {
        watch: None,
        steady_state: recording
            .variants
            .iter()
            .filter_map(|variant| Some((variant.label.clone(), variant.steady_state()?.1.clone())))
            .collect(),
        schema: SCHEMA,
        answer,
        memory_note,
        requests: simulation.requests,
        caches,
        metrics: metric_values::by_variant(recording),
        expectations: simulation.expectations,
        warnings: simulation.warnings,
        files: simulation.files,
        key_patterns,
    };
    drawn.map_err(|error| arguments.format.print_unsaved(&output, &report, error))?;
    arguments
        .format
        .print(&output, &report, written, &folder.join(report::PAGE_FILE))?;
    Ok(runs::exit_of(recording))
}

impl Arguments {
    fn sources(&self, source: &Path) -> Option<SourceArgs> {
        SourceArgs::of_server(source, &self.trace, &self.today, self.server.as_deref())
    }

    fn chooses_caches(&self) -> bool {
        !(self.policy.is_empty()
            && self.capacity.is_empty()
            && self.objective.is_empty()
            && self.today.maxmemory.is_none())
    }

    fn warn_of_replay_options(&self) {
        let options = [
            ("--sample", self.sample < 1.0),
            ("--seed", self.seed.is_some()),
            ("--set", !self.edits.set.is_empty()),
        ];
        for (option, _) in options.into_iter().filter(|(_, is_given)| *is_given) {
            terminal::ignored(
                option,
                "the results for a capture are computed from a model; leave it out",
            );
        }
    }

    fn sizes(&self) -> Result<Vec<Size>, BadInput> {
        let sizes = cache_options::sizes(&self.capacity)?;
        if (self.server.is_some() || self.is_workload())
            && sizes.iter().any(|size| matches!(size, Size::OfBytes(_)))
        {
            let why = "--capacity: a share of the bytes is for a trace without --memory-like; write a size such as 64mb, or a share of the keys";
            return Err(BadInput(why.to_owned()));
        }
        Ok(sizes)
    }

    fn policies(&self) -> Result<Vec<Policy>, BadInput> {
        cache_options::policies(&self.policy)
    }

    fn plan_of_trace(&self, source: &Path) -> anyhow::Result<Plan> {
        if !self.edits.set.is_empty() {
            let source = source.display();
            let why = format!(
                "it changes a workload, but {source} is a trace; leave it out, or write a workload with a `replay` phase. A policy takes \
                 its parameters as in --policy allkeys-lru:maxmemory-samples=10"
            );
            terminal::ignored("--set", &why);
        }
        let mut plan = self.trace.plan(source)?;
        plan.seed = self.seed.unwrap_or(plan.seed);
        Ok(plan)
    }

    fn plan_of_workload(&self, source: &Path) -> anyhow::Result<Plan> {
        self.trace.refuse_for(source)?;
        let mut plan = read_plan(source, &self.overrides())?;
        let (policy, capacity) = (!self.policy.is_empty(), !self.capacity.is_empty());
        warn_of_replaced(
            &mut plan,
            &self.edits.set,
            &[
                (policy, "--policy", workload::POLICY),
                (policy, "--policy", "policy"),
                (capacity, "--capacity", "capacity"),
                (capacity, "--capacity", "maxmemory"),
                (self.server.is_some(), "--memory-like", MEMORY_LIKE),
            ],
        );
        outside_files::check_traces(&plan, self.trace.traces())?;
        workload::unused::warnings(&plan).for_each(terminal::warning);
        Ok(plan)
    }

    fn overrides(&self) -> Overrides {
        let replaced = (!self.capacity.is_empty() || !self.objective.is_empty())
            .then(|| "compare.capacity=".to_owned());
        Overrides {
            seed: self.seed,
            set: self.edits.set.iter().cloned().chain(replaced).collect(),
            is_simulated: true,
            ..Overrides::default()
        }
    }

    /// Returns the caches to simulate, and makes them the variants of `plan`.
    fn caches(
        &self,
        plan: &mut Plan,
        method: Method,
    ) -> anyhow::Result<(Vec<CacheSetting>, Option<Findings>)> {
        let policies = self.policies()?;
        let traces = self.trace.traces();
        let mut sizes = cache_options::capacities(&self.sizes()?, plan, traces, method.share)?;
        let with = |plan: &mut Plan, sizes: &[Capacity]| {
            let sizes: Vec<_> = sizes
                .iter()
                .map(|size| variants::size(*size, method.server))
                .collect();
            Ok(
                variants::choose(plan, traces, method.server, &policies, &sizes, method.share)
                    .map_err(BadInput::from)?,
            )
        };
        if !self.objective.is_empty() {
            let (settings, findings) =
                size_objective::search(&self.objective, &sizes, plan, traces, &with, method)?;
            return Ok((settings, Some(findings)));
        }
        if method.is_steady && sizes.is_empty() {
            sizes = self.steady_sizes(plan, method)?;
        }
        Ok((with(plan, &sizes)?, None))
    }

    /// The sizes for a steady state if the options give none. Empty if the workload decides.
    fn steady_sizes(&self, plan: &Plan, method: Method) -> Result<Vec<Capacity>, BadInput> {
        if let Some(today @ 1..) = self.today.maxmemory {
            return Ok([today / 2, today, today.saturating_mul(2)]
                .map(Capacity::Bytes)
                .into());
        }
        let written = variants::of_workload(plan, method.server)?;
        let is_open = written
            .iter()
            .all(|setting| setting.size == CacheSize::Unlimited)
            && plan.expect.is_empty()
            && !variants::asks_for_memory(plan);
        Ok(if is_open {
            computed::usual_sizes(method.caches(plan, &written))?
        } else {
            Vec::new()
        })
    }

    /// The default server of `--keys` only says whose memory is counted.
    fn counts_living_keys(&self) -> bool {
        self.source.is_none() && self.server.is_none()
    }

    pub(super) fn with_guessed_capacity(mut self) -> Self {
        if self.capacity.is_empty()
            && let Some(sizes) = self.today.sizes_of_caches()
        {
            (self.capacity, self.today.sizes) = (sizes, None);
        }
        self
    }

    /// What the answer to --keys depends on, although no option says so.
    fn remarks_on_keys(&self) -> Vec<String> {
        let counts_keys = self
            .capacity
            .iter()
            .any(|size| matches!(workload::capacity(size), Ok(Capacity::Keys(_))));
        let expiry = self.line.has_ttl().then_some(if counts_keys && self.counts_living_keys() {
            "Expired keys do not count towards a size in keys; with `--memory-like`, they count until that server finds them."
        } else {
            "As in Redis, expired keys count until the server finds them."
        });
        let decay = (self.today.rate.is_none() && self.policy.iter().any(|name| name.contains("-lfu")))
            .then_some("Give your `--rate`: the counters of LFU decay with time, so the rate can change which policy wins.");
        expiry.into_iter().chain(decay).map(str::to_owned).collect()
    }

    fn is_steady(&self) -> bool {
        self.steady || self.source.is_none()
    }

    fn is_workload(&self) -> bool {
        self.source.as_deref().is_none_or(is_workload)
    }

    fn warn_of_unused_server(&self, settings: &[CacheSetting], is_search: bool) {
        let is_unreachable = is_search
            && settings
                .iter()
                .all(|setting| setting.size == CacheSize::Unlimited);
        if self.server.is_some() && !is_unreachable && !has_bytes(settings) {
            let why =
                "no cache has a size in bytes; leave it out, or add one, as in --capacity 64mb";
            terminal::ignored("--memory-like (or --server)", why);
        }
    }

    /// Says so if the memory of the target's version has not been measured.
    fn unmeasured_version(&self, plan: &Plan, settings: &[CacheSetting]) -> Option<Warning> {
        let mut directives = plan
            .variants
            .iter()
            .flat_map(|variant| &variant.directives)
            .chain(&plan.directives);
        let is_of_target = self.server.is_none()
            && has_bytes(settings)
            && !directives.any(|directive| directive.name == MEMORY_LIKE);
        is_of_target.then(|| server_of(&plan.target).1.as_deref().map(Warning::remark))?
    }

    /// The server whose memory per key counts.
    fn counted_server(&self, plan: &mut Plan) -> anyhow::Result<Option<ServerMemory>> {
        let server = self.server.as_deref().map(server_named).transpose()?;
        if let (Some(name), Some(server)) = (&self.server, server) {
            replace_memory_like(plan, modelled(name), server)?;
        }
        // A size in a workload is the `maxmemory` of its target, so the memory per key of the target's server counts.
        Ok(server.or_else(|| {
            (self.is_workload() && !plan.is_on_memcached()).then(|| server_of(&plan.target).0)
        }))
    }
}

/// Makes `--memory-like NAME` count in place of the directive `memory-like` of a workload.
fn replace_memory_like(plan: &mut Plan, name: &str, server: ServerMemory) -> Result<(), BadInput> {
    let mut compared = plan.variants.iter().flat_map(|variant| &variant.directives);
    if compared.any(|directive| directive.name == MEMORY_LIKE) {
        let text = "--memory-like: the workload compares servers with `memory-like`; leave --memory-like out";
        return Err(BadInput(text.to_owned()));
    }
    plan.directives.retain(|one| one.name != MEMORY_LIKE);
    // Only the directive tells Redis 8.2 from 8.8.
    if server == ServerMemory::Redis82 {
        plan.directives.push(Directive {
            name: MEMORY_LIKE.to_owned(),
            value: name.to_ascii_lowercase(),
        });
    }
    Ok(())
}

/// Returns the server whose memory per key is most similar to that of a workload's target. A server program is started with
/// `--version` to find out its version. The text says if that version was not measured.
fn server_of(target: &Target) -> (ServerMemory, Option<String>) {
    match target {
        Target::Embedded { .. } | Target::EmbeddedCluster { .. } => (ServerMemory::Embedded, None),
        Target::Endpoint(_) => (ServerMemory::Redis82, None),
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
