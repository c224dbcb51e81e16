//! Everything that is known of today's traffic, to which a model is fitted.

use super::files::Sampled;
use super::patterns::{Groups, PatternRules};
use super::{contents, log, sizes};
use crate::workload_writer::collections;
use cachebench_model::plan::modes::Mode;
use cachebench_model::plan::{Operation, Plan};
use cachebench_model::server_memory::ServerVersion;
use cachebench_sizing::SizingErrorExt as _;
use cachebench_sizing::advice::ServerKind;
use cachebench_sizing::fit::evidence::{Given, PatternOptions, Sources, server_kind};
use cachebench_sizing::key_growth::KeyGrowth;
use cachebench_sizing::log::Log;
use cachebench_sizing::log::growth;
use cachebench_sizing::predict::outlook::Outlook;
use cachebench_sizing::predict::predictor::Predictor;
use cachebench_sizing::predict::watch_alone;
use cachebench_sizing::sample::capture::Capture;
use cachebench_support::input::BadInput;
use cachebench_traces::Traces;
use cachebench_traces::reactions::SampledSizes;
use cachebench_workload::{POLICY, directive};

/// The note that hashes, lists and other collections can need more memory than the plan assumes.
const COLLECTIONS: &str = "The workload writes to hashes, lists or other collections. Each counted as a single value, but it can need ten \
                           times as much memory. Run the workload on a real server, sample its keys with `cachebench capture \
                           redis://HOST --out keys.json`, and add `--sizes keys.json`.";
/// The note for a source without times.
const ASSUMED_RATE: &str = "The source does not say how many requests there are per second, so today's rate is assumed. The load on the nodes \
 and the database depends on it. Give the real rate, as in `--rate 35k/s`.";

/// What the user says about the sources.
pub struct Stated {
    pub server: Option<ServerVersion>,
    /// A sample of which only the sizes of keys count.
    pub sizes: Option<Capture>,
    pub rules: PatternRules,
    pub given: Given,
}

/// The sources after they were read.
pub struct Loaded {
    log: Option<Log>,
    sampled: Sampled,
    sizes: Option<Capture>,
    pub given: Given,
    pub server: ServerVersion,
    rules: PatternRules,
    /// The requests of a workload or a trace.
    pub requests: Option<Plan>,
    /// For the table by key pattern.
    pub sampled_sizes: Option<SampledSizes>,
}

impl Loaded {
    /// Reads the `requests`, with whether they are steady, and sorts all keys into patterns. Also returns warnings for the user.
    pub fn read(
        mut sampled: Sampled,
        traces: &Traces,
        requests: Option<(Plan, bool)>,
        stated: Stated,
    ) -> Result<(Self, Vec<String>), BadInput> {
        let Stated {
            server: named,
            sizes,
            rules,
            mut given,
        } = stated;
        let sized = sampled.capture.as_ref().or(sizes.as_ref());
        let (has_sample, sampled_sizes) = (sized.is_some(), sized.map(contents::sampled_sizes));
        let server = named
            .or(sized.and_then(Capture::server))
            .unwrap_or(ServerVersion::USUAL);
        let is_live = sampled.capture.is_some() && !sampled.is_dump;
        let source = requests
            .as_ref()
            .map(|(plan, _)| log::Source::open(plan, traces, server, is_live))
            .transpose()?;
        let names = source.as_ref().map_or(Vec::new(), |one| one.names.clone());
        let groups = Groups::new(&rules, sampled.capture.as_mut(), &names);
        let mut log = None;
        if let Some(((plan, is_steady), source)) = requests.as_ref().zip(source) {
            let hit_ratio = hit_ratio(&given, &sampled);
            let (read, notes) = log::read(source, &groups, sampled.capture.as_ref(), hit_ratio)?;
            sampled
                .notes
                .extend(notes.into_iter().chain(estimates(plan)));
            let has_rate =
                read.has_times || plan.has_given_rate() || given.requests_per_s.is_some();
            sampled
                .notes
                .extend((!has_rate).then(|| ASSUMED_RATE.to_owned()));
            let has_collections = !has_sample && plan.operations().any(Operation::writes_elements);
            sampled
                .notes
                .extend(has_collections.then(|| COLLECTIONS.to_owned()));
            given.unshown = sizes::unshown(plan);
            log.insert(read).is_steady = *is_steady;
        }
        let logged = log
            .iter()
            .flat_map(|log| &log.patterns)
            .map(|one| one.name.clone());
        let mut patterns = sampled
            .capture
            .as_ref()
            .map(Capture::shares)
            .unwrap_or_default();
        patterns.extend(logged.map(|name| (name, 0.0)));
        let warnings = rules.check(&patterns.into_keys().collect::<Vec<_>>())?;
        let policy = requests.as_ref().and_then(|(plan, _)| policy_of(plan));
        let loaded = Self {
            given: completed(given, &sampled, log.as_ref(), policy),
            log,
            sampled,
            sizes: sizes.map(|sample| sizes::grouped(sample, &groups, &names)),
            server,
            rules,
            sampled_sizes,
            requests: requests.map(|(plan, _)| plan),
        };
        Ok((loaded, warnings))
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
            replay: cachebench_simulator::scaled_model::misses,
            options,
        }
    }

    /// What a watch says about today's traffic without a model, which is missing for this `reason`.
    pub fn watched_alone(&self, policies: &[String], reason: &str) -> Option<Outlook> {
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
        let mut predictor =
            Predictor::new(&sources, traffic_factor).map_err(|error| {
            let is_idle = sources.capture.is_some_and(|capture| capture.sample.reads_per_s.is_some() && capture.sample.hit_ratio.is_none());
            let cause = if is_idle { "no client has read from the server during the capture; capture it again under its usual traffic. As it is, " } else { "" };
            BadInput(format!("{cause}{}", error.text(sources.server_kind())))
        })?;
        predictor
            .notes
            .sources
            .extend(self.sampled.notes.iter().cloned());
        Ok(then(&sources, predictor))
    }
}

fn estimates(plan: &Plan) -> impl Iterator<Item = String> {
    let warnings = Mode::Plan.warnings(plan).into_iter();
    warnings.map(|text| format!("In the workload, {text}."))
}

/// The `maxmemory-policy` that all variants of a workload have.
fn policy_of(plan: &Plan) -> Option<String> {
    let mut all = plan.variants.iter().map(|one| directive(plan, one, POLICY));
    let first = all.next()??;
    all.all(|one| one == Some(first)).then(|| first.to_owned())
}

fn hit_ratio(given: &Given, sampled: &Sampled) -> Option<f64> {
    let counted = sampled.info.as_ref().filter(|info| info.reads_per_s > 0.0);
    given
        .hit_ratio
        .or(counted.map(|info| 1.0 - info.misses_per_s / info.reads_per_s))
}

/// The options come before what a server has said, and that comes before the `policy` of a workload.
fn completed(given: Given, sampled: &Sampled, log: Option<&Log>, policy: Option<String>) -> Given {
    let info = sampled.info.as_ref();
    let coverage = log.map_or(1.0, |log| log.coverage);
    Given {
        requests_per_s: given.requests_per_s,
        hit_ratio: hit_ratio(&given, sampled),
        network_bytes_per_read: info
            .and_then(|info| Some(info.network_bytes_per_s? / info.reads_per_s)),
        unshown: given.unshown,
        maxmemory_bytes: given
            .maxmemory_bytes
            .or(info.and_then(|info| Some((info.maxmemory_bytes? as f64 / coverage) as u64))),
        policy: given
            .policy
            .or(info.map(|info| info.policy.clone()))
            .or(policy.filter(|_| sampled.capture.is_none())),
    }
}
