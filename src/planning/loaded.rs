//! Everything that is known of today's traffic, to which a model is fitted.

use super::files::Sampled;
use super::patterns::{Groups, PatternRules};
use super::{contents, described, figures, log, sizes};
use crate::workload_writer::{collections, names::words};
use cachebench_formulas::key_growth::KeyGrowth;
use cachebench_model::plan::Dimension;
use cachebench_model::plan::Experiment;
use cachebench_model::plan::modes::Mode;
use cachebench_model::plan::{Capacity, MEMORY_LIKE, Plan};
use cachebench_model::server_memory::ServerMemory;
use cachebench_model::stats::format::percent;
use cachebench_sizing::advice::ServerKind;
use cachebench_sizing::error::SizingError;
use cachebench_sizing::fit::described::Described;
use cachebench_sizing::fit::evidence::{Given, PatternOptions, Sources, server_kind};
use cachebench_sizing::fit::source_notes::Doubt;
use cachebench_sizing::log::Log;
use cachebench_sizing::log::growth;
use cachebench_sizing::predict::outlook::Outlook;
use cachebench_sizing::predict::predictor::Predictor;
use cachebench_sizing::predict::watch_alone;
use cachebench_sizing::sample::capture::Capture;
use cachebench_support::input::BadInput;
use cachebench_traces::reactions::SampledSizes;
use cachebench_traces::{Traces, key_pattern};
use cachebench_workload::{POLICY, eviction};

const UNKNOWN_SIZES: &str = "The workload reads collections that it never writes, so each counts as a single value. Add a `save` phase, or a \
                             sample of the real keys with `--sizes keys.json`.";
/// The note for a source without times.
const ASSUMED_RATE: &str = "The source does not say how many requests there are per second, so today's rate is assumed. The load, and the memory \
 of keys with a TTL, depend on it. Give the real rate, as in `--rate 35k/s`.";

const BESIDE_SAMPLE: &str = "The keys and the traffic are those of the workload. The sample gives only the sizes of keys, and today's limit, \
                             policy and hit ratio.";

const IDLE: &str = "no client has read from the server during the capture";
const IDLE_CAVEAT: &str = "The capture shows no reads, so any figure is a guess from the ages of its keys, and far off after a bulk load. \
    Capture again at a busy time.";

/// What the user says about the sources.
pub struct Stated {
    pub server: Option<ServerMemory>,
    /// A sample of which only the sizes of keys count.
    pub sizes: Option<Capture>,
    pub rules: PatternRules,
    pub given: Given,
}

/// The sources after they were read.
pub struct Loaded {
    log: Option<Log>,
    /// A workload without traces, which takes the place of the log.
    described: Option<Described>,
    /// What the sources leave open: sentences that come before the answer, and reasons why it is undecided.
    caveats: Vec<String>,
    doubts: Vec<Doubt>,
    /// A memory in the options that no server can have.
    impossible_bytes: Option<u64>,
    sampled: Sampled,
    sizes: Option<Capture>,
    pub given: Given,
    pub server: ServerMemory,
    rules: PatternRules,
    /// The requests of a workload or a trace.
    pub requests: Option<Experiment>,
    /// For the table by key pattern.
    pub sampled_sizes: Option<SampledSizes>,
}

impl Loaded {
    /// Reads the requests of a workload or a trace, and sorts all keys into patterns. Also returns warnings for the user.
    pub fn read(
        sampled: Sampled,
        traces: &Traces,
        requests: Option<Experiment>,
        stated: Stated,
    ) -> Result<(Self, Vec<String>), BadInput> {
        let sized = sampled.capture.as_ref().or(stated.sizes.as_ref());
        let of_workload = |name| common_directive(requests.as_ref()?, name);
        let server = stated
            .server
            .or(sized.and_then(Capture::server))
            .or(of_workload(MEMORY_LIKE).and_then(ServerMemory::named))
            .unwrap_or(ServerMemory::USUAL);
        let limits = requests
            .as_ref()
            .filter(|_| sampled.capture.is_none())
            .map(Limits::of)
            .unwrap_or_default();
        let mut loaded = Self {
            log: None,
            described: None,
            caveats: Vec::new(),
            doubts: Vec::new(),
            impossible_bytes: [stated.given.used_bytes, stated.given.maxmemory_bytes]
                .into_iter()
                .flatten()
                .find(|bytes| figures::is_impossible(*bytes, server)),
            sampled_sizes: sized.map(contents::sampled_sizes),
            sampled,
            sizes: stated.sizes,
            given: stated.given,
            server,
            rules: stated.rules,
            requests: requests.clone(),
        };
        // This comes first, because `describe` fills in the hit ratio of a sample.
        let hit_ratio_warning = loaded.hit_ratio_warning();
        let patterns = match requests {
            Some(experiment) if !experiment.first().has_trace() => {
                loaded.describe(experiment.first())?
            }
            _ => loaded.read_log(traces)?,
        };
        if let Some(experiment) = &loaded.requests
            && [Dimension::RATE, Dimension::VALUES, Dimension::TTL]
                .iter()
                .any(|name| experiment.varies(name))
        {
            let text = "In the workload, `compare` with `rate`, `values` or `ttl` counts only with its first variant; write today's \
                        values, and remove them from `compare`.";
            loaded.sampled.notes.push(text.to_owned());
        }
        let policy_warning = loaded.default_policy_warning(&limits);
        loaded.given = completed(loaded.given, &loaded.sampled, loaded.log.as_ref(), limits);
        let mut warnings = loaded.rules.check(&patterns)?;
        warnings.extend(hit_ratio_warning.into_iter().chain(policy_warning));
        Ok((loaded, warnings))
    }

    /// A server that cannot evict needs room for all keys, so the default policy can decide the size.
    fn default_policy_warning(&self, limits: &Limits) -> Option<String> {
        let is_stated = self.given.policy.is_some()
            || self.sampled.info.is_some()
            || common_directive(self.requests.as_ref()?, POLICY).is_some();
        if is_stated {
            return None;
        }
        Some(format!(
            "the workload names no `policy`, so today's server is assumed to have the default, `{}`. If it has another, add for \
             example `--maxmemory-policy allkeys-lru`",
            limits.policy.as_ref()?
        ))
    }

    /// Warns if `--hit-ratio` may have been meant as a goal. It describes today's cache.
    fn hit_ratio_warning(&self) -> Option<String> {
        let given = percent(self.given.hit_ratio?);
        let counted = self
            .sampled
            .capture
            .as_ref()
            .and_then(|capture| capture.sample.hit_ratio);
        let replaced = match counted.map(percent) {
            Some(counted) if counted != given => {
                format!(", and replaces the {counted} that the server has counted")
            }
            None if self.requests.is_some() && self.sampled.capture.is_none() => String::new(),
            // The other sources need the option, or agree with it.
            _ => return None,
        };
        Some(format!(
            "--hit-ratio means today's hit ratio{replaced}. For a goal, leave it out and give the most misses per second as \
             `plan --database-limit`, or use `simulate --objective \"hit_ratio >= {given}\"`"
        ))
    }

    /// Takes the classes from the workload, and returns the names of its patterns.
    fn describe(&mut self, plan: &Plan) -> Result<Vec<String>, BadInput> {
        let spaces = plan.keys.spaces.iter();
        let known: Vec<_> = spaces
            .map(|space| (space.name.clone(), space.spelt.pattern()))
            .collect();
        self.rules.resolve_names(&known);
        let converted = described::convert(plan, self.server, &self.rules, self.given.requests_per_s)
        .ok_or_else(|| BadInput("the workload has 0 reads and stores no keys; add a phase such as `read: { on_miss: set }`".to_owned()))?;
        if let Some(capture) = self.sampled.capture.take() {
            let sample = &capture.sample;
            let given = &mut self.given;
            given.hit_ratio = given.hit_ratio.or(sample.hit_ratio);
            given.maxmemory_bytes = given.maxmemory_bytes.or(sample.maxmemory_bytes);
            given.policy = given
                .policy
                .take()
                .or(Some(sample.maxmemory_policy.clone()).filter(|name| !name.is_empty()));
            self.sampled.notes.push(BESIDE_SAMPLE.to_owned());
            self.sizes.get_or_insert(capture);
        }
        let notes = &mut self.sampled.notes;
        notes.extend((!converted.has_rate).then(|| ASSUMED_RATE.to_owned()));
        let limits = self.requests.as_ref().map(Limits::of).unwrap_or_default();
        let replies = limits
            .maxmemory_bytes
            .and_then(|bytes| converted.buffered_replies(plan, bytes));
        self.caveats
            .extend(replies.map(|text| format!("For today's server, {text}.")));
        notes.extend(estimates(plan).into_iter().chain(converted.notes));
        self.caveats.extend(converted.caveats);
        self.doubts.extend(converted.doubts);
        if converted.has_unknown_sizes && self.sizes.is_none() {
            self.caveats.push(UNKNOWN_SIZES.to_owned());
            let why = "the sizes of the collections are unknown";
            self.doubts.push(Doubt::new(
                why,
                "add a `save` phase, or `--sizes keys.json`",
            ));
        }
        let patterns: Vec<_> = converted
            .workload
            .patterns
            .iter()
            .map(|pattern| pattern.name.clone())
            .collect();
        let groups = Groups::of_patterns(patterns.clone());
        self.sizes = self
            .sizes
            .take()
            .map(|sample| sizes::grouped(sample, &groups, &converted.names));
        self.described = Some(converted.workload);
        Ok(patterns)
    }

    /// Reads the requests, if there are any. Returns the names of the patterns of all sources.
    fn read_log(&mut self, traces: &Traces) -> Result<Vec<String>, BadInput> {
        let sampled = &mut self.sampled;

        let is_live = sampled.capture.is_some() && !sampled.is_dump;
        let plan = self.requests.as_ref().map(Experiment::first);
        let source = plan
            .map(|plan| log::Source::open(plan, traces, self.server, is_live))
            .transpose()?;
        let names = source
            .as_ref()
            .map_or(Vec::new(), |source| source.names.clone());
        // Other replays are simulated, which gives them their TTLs.
        if let Some((log, _)) = plan.and_then(log::commands) {
            self.rules.add_ttls_of(log);
        }
        if self.rules.has_names() {
            let shares = sampled.capture.iter().flat_map(Capture::shares);
            let patterns = shares
                .map(|(pattern, _)| pattern)
                .chain(key_pattern::patterns(&names));
            let known: Vec<_> = patterns.map(|pattern| (words(&pattern), pattern)).collect();
            self.rules.resolve_names(&known);
        }
        let groups = Groups::new(&self.rules, sampled.capture.as_mut(), &names);
        if let Some((plan, source)) = plan.zip(source) {
            let hit_ratio = hit_ratio(&self.given, sampled);
            let (read, notes) = log::read(
                source,
                &groups,
                sampled.capture.as_ref(),
                hit_ratio,
                self.given.is_for_sale,
            )?;
            sampled
                .notes
                .extend(notes.into_iter().chain(estimates(plan)));
            let has_rate =
                read.has_times || plan.has_given_rate() || self.given.requests_per_s.is_some();
            sampled
                .notes
                .extend((!has_rate).then(|| ASSUMED_RATE.to_owned()));

            self.given.unshown = sizes::unshown(plan);
            self.log = Some(read);
        }
        self.sizes = self
            .sizes
            .take()
            .map(|sample| sizes::grouped(sample, &groups, &names));
        let logged = self
            .log
            .iter()
            .flat_map(|log| &log.patterns)
            .map(|pattern| (pattern.name.clone(), 0.0));
        let mut patterns = sampled
            .capture
            .as_ref()
            .map(Capture::shares)
            .unwrap_or_default();
        patterns.extend(logged);
        Ok(patterns.into_keys().collect())
    }

    fn has_sample(&self) -> bool {
        self.sampled.capture.is_some()
    }

    fn is_idle(&self) -> bool {
        let capture = self.sampled.capture.as_ref();
        capture
            .is_some_and(|one| one.sample.reads_per_s.is_some() && one.sample.hit_ratio.is_none())
    }

    /// The memory of the keys, if the only source is a capture during which no client has read.
    pub fn idle_bytes(&self) -> Option<u64> {
        let capture = self.sampled.capture.as_ref()?;
        (self.is_idle() && self.log.is_none()).then_some(capture.sample.dataset_bytes)
    }

    /// Whether the options give some keys another TTL than today's.
    pub fn has_new_ttls(&self) -> bool {
        self.rules.has_ttls()
    }

    pub fn is_described(&self) -> bool {
        self.described.is_some()
    }

    pub fn server_kind(&self) -> ServerKind {
        server_kind(
            self.sampled.capture.as_ref().or(self.sizes.as_ref()),
            self.log.as_ref(),
        )
    }

    /// What the user says about a pattern, with the growth that the sources show if the user does not say it.
    fn options(&self, pattern: &str) -> PatternOptions {
        let mut options = self.rules.of(pattern);
        if options.growth == KeyGrowth::Unknown
            && let Some((growth, reason)) =
                growth::shown(pattern, self.log.as_ref(), self.sampled.capture.as_ref())
        {
            (options.growth, options.growth_reason) = (growth, Some(reason));
        }
        options
    }

    fn sources<'a>(&'a self, options: &'a dyn Fn(&str) -> PatternOptions) -> Sources<'a> {
        Sources {
            log: self.log.as_ref(),
            capture: self.sampled.capture.as_ref(),
            is_dump: self.sampled.is_dump,
            sizes: self.sizes.as_ref(),
            given: self.given.clone(),
            server: self.server,
            convert: collections::converted,
            options,
        }
    }

    /// What a watch says about today's traffic without a model, which is missing for this `reason`.
    pub fn watched_alone(&self, policies: &[String], reason: &str) -> Option<Outlook> {
        // A watch shows nothing about other TTLs.
        if self.rules.has_ttls() {
            return None;
        }
        let mut outlook = watch_alone::outlook(
            &self.sources(&|_| PatternOptions::default()),
            policies,
            reason,
        )?;
        outlook.notes.extend(self.sampled.notes.iter().cloned());
        Some(outlook)
    }

    /// Fits the model for a sale with `traffic_factor` times today's traffic, and gives it to `then` with its sources.
    ///
    /// # Errors
    ///
    /// When the sources lack something. If they contradict each other or the model, [`Predictor::disagreement`] says so.
    pub fn fit<T>(
        &self,
        traffic_factor: f64,
        then: impl FnOnce(&Sources<'_>, Predictor) -> T,
    ) -> Result<T, BadInput> {
        let options = |pattern: &str| self.options(pattern);
        let sources = self.sources(&options);
        let predictor = match &self.described {
            Some(workload) => Predictor::of_workload(&sources, workload, traffic_factor),
            None => Predictor::new(&sources, traffic_factor),
        };
        let mut predictor = predictor.map_err(|error| {
            let text = error.text(sources.server_kind());
            let names_idleness = matches!(error, SizingError::UnknownHitRatio)
                && sources.server_kind() == ServerKind::Redis;
            BadInput(if self.is_idle() && !names_idleness {
                format!("{IDLE}; capture it again under its usual traffic. As it is, {text}")
            } else {
                text
            })
        })?;
        if self.idle_bytes().is_some() {
            predictor.notes.admit_guess(IDLE_CAVEAT.to_owned(), IDLE);
        }
        // The screen has room for few notes, and how the sources were read matters most for a workload.
        let place = if self.has_sample() {
            predictor.notes.sources.len()
        } else {
            0
        };
        predictor
            .notes
            .sources
            .splice(place..place, self.sampled.notes.iter().cloned());
        predictor.notes.caveats.extend(self.caveats.iter().cloned());
        predictor.notes.doubts.extend(self.doubts.iter().cloned());
        if let Some(bytes) = self.impossible_bytes {
            predictor.notes.caveats.push(format!("Today's memory is given as {bytes} bytes, less than an empty server needs. Check the unit, as in `12gb`."));
            let doubt = Doubt::new("today's memory cannot be right", "correct its unit");
            predictor.notes.doubts.push(doubt);
        }
        Ok(then(&sources, predictor))
    }
}

fn estimates(plan: &Plan) -> Option<String> {
    let text = Mode::Plan.assumed_rate(plan, cachebench_simulator::closed_loop_rate(plan))?;
    Some(format!("In the workload, {text}."))
}

/// What a workload says of its server's memory.
#[derive(Default)]
struct Limits {
    maxmemory_bytes: Option<u64>,
    policy: Option<String>,
}

impl Limits {
    fn of(experiment: &Experiment) -> Self {
        let maxmemory_bytes =
            common(
                experiment
                    .plans()
                    .map(|plan| match eviction::total_limit(plan) {
                        Ok(Capacity::Bytes(bytes)) => Some(bytes),
                        _ => None,
                    }),
            );
        let policies = experiment.plans().map(|plan| {
            // A server with a limit has a policy, even if the workload names none.
            let has_default = maxmemory_bytes.is_some() && !plan.is_on_memcached();
            plan.directive(POLICY)
                .or(has_default.then(|| eviction::policy(plan)))
        });
        Self {
            maxmemory_bytes,
            policy: common(policies).map(str::to_owned),
        }
    }
}

/// The value of a directive that all variants of a workload have.
fn common_directive<'a>(experiment: &'a Experiment, name: &str) -> Option<&'a str> {
    common(experiment.plans().map(|plan| plan.directive(name)))
}

fn common<T: Copy + PartialEq>(mut values: impl Iterator<Item = Option<T>>) -> Option<T> {
    let first = values.next()??;
    values.all(|value| value == Some(first)).then_some(first)
}

fn hit_ratio(given: &Given, sampled: &Sampled) -> Option<f64> {
    let counted = sampled.info.as_ref().filter(|info| info.reads_per_s > 0.0);
    given
        .hit_ratio
        .or(counted.map(|info| 1.0 - info.misses_per_s / info.reads_per_s))
}

/// The options come before what a server has said, and that comes before the `limits` of a workload.
fn completed(given: Given, sampled: &Sampled, log: Option<&Log>, limits: Limits) -> Given {
    let info = sampled.info.as_ref();
    let coverage = log.map_or(1.0, |log| log.coverage);
    Given {
        commands_by_master: info
            .map(|info| info.commands_by_master.clone())
            .unwrap_or_default(),
        busiest: sampled.busiest.clone(),
        hit_ratio: hit_ratio(&given, sampled),
        network_bytes_per_read: info
            .and_then(|info| Some(info.network_bytes_per_s? / info.reads_per_s)),
        maxmemory_bytes: given
            .maxmemory_bytes
            .or(info.and_then(|info| Some((info.maxmemory_bytes? as f64 / coverage) as u64)))
            .or(limits.maxmemory_bytes),
        policy: given
            .policy
            .or(info.map(|info| info.policy.clone()))
            .or(limits.policy),
        ..given
    }
}
