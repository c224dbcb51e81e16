//! All settings of a plan, and the code that must decide on each of them. That code names every field, so a new one does not compile
//! until it is decided here. Recordings store the plan as it is declared, so a new field needs `#[serde(default)]`.

use std::sync::Arc;
use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use serde_json::{Map, Value, json};

use super::clean_up::CleanUp;
use super::masked::{hide_scripts, mask_application, mask_directives, mask_target};
use super::metric::{AnyMetric, FigureKind};
use super::outside_files::OutsideFile;
use super::{
    Application, Capacity, Client, ClockKind, Directive, Event, ExistingKeys, Expectation,
    KeySpace, KeyTraffic, Phase, Scaling, Servers, SpawnCommand, Survival, SurvivalCsv, Target,
    Threads, Timeouts, ValueOptions, Values, is_default,
};

/// All settings of one variant of a workload.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Plan {
    /// The short name of the workload, which appears in file names and titles.
    pub name: String,
    /// The question that the workload answers, in one sentence, or an empty text.
    pub question: String,
    /// The words with which answers speak of phases, keys, variants and metrics.
    #[serde(default, skip_serializing_if = "is_default")]
    pub labels: super::Labels,
    /// The seed of all random choices in a run.
    pub seed: u64,
    /// The server that receives the load.
    pub target: Target,
    /// The number of requests after which the virtual clock advances by one second, if no rate and no trace give the
    /// times of the requests. It is absent if the clock is real. In recordings without it, the virtual clock stood
    /// still during a phase.
    #[serde(default, skip_serializing_if = "is_default")]
    pub nominal_rate: Option<f64>,
    /// Time limits for connecting, for a reply, and for a server that sends no replies at all.
    #[serde(default)]
    pub timeouts: Timeouts,
    /// The number of threads of the load generator.
    #[serde(default)]
    pub threads: Threads,
    /// The clients that send the requests.
    #[serde(default, skip_serializing_if = "Client::is_plain")]
    pub client: Client,
    /// The application servers that answer the requests of all phases. It is absent if the requests go to the cache
    /// itself.
    #[serde(default, skip_serializing_if = "is_default")]
    pub application: Option<Box<Application>>,
    /// The server directives.
    pub directives: Vec<Directive>,
    /// The memory limit of the server.
    pub capacity: Capacity,
    /// How much the number of keys that fit into the server may differ from the number in `capacity`, as a share of
    /// that number. A run with a larger difference is refused.
    #[serde(default)]
    pub capacity_tolerance: f64,
    /// The keys of the workload.
    pub keys: KeySpace,
    /// The values that are stored under the keys.
    pub values: Values,
    /// The pause between phases. It takes no real time on a virtual clock.
    pub settle: Duration,
    /// The phases in the order of the workload file.
    pub phases: Vec<Phase>,
    /// The actions on cluster nodes during the run, in order of phase and time.
    #[serde(default, skip_serializing_if = "is_default")]
    pub events: Vec<Event>,
    /// Whether all acknowledged writes are read again after the last phase, to find lost ones.
    #[serde(default)]
    pub read_back: bool,
    /// Whether the run checks which keys are still present after the last phase.
    pub survival: Survival,
    /// Who has decided on `survival`, and whether the fates of keys are wanted.
    #[serde(default, skip_serializing_if = "is_default")]
    pub following: super::following::Following,
    /// The number of repetitions of each variant. Repetitions of different variants alternate.
    pub repeat: u32,
    /// The conditions that the results must meet. All variants have all of them, so that they measure the same.
    pub expect: Vec<Expectation>,
    /// The conditions that end the run at once, as the workload has them.
    #[serde(default, skip_serializing_if = "is_default")]
    pub stop_if: Vec<String>,
    /// Where `nominal_rate` comes from.
    #[serde(default, skip_serializing_if = "is_default")]
    pub rate_source: RateSource,
    /// How the servers work together that cachebench starts. An [`Endpoint`](super::Endpoint) says that itself.
    #[serde(default, skip_serializing_if = "is_default")]
    pub servers: Servers,
    /// It is empty unless cachebench starts a program with arguments or an environment.
    #[serde(default, skip_serializing_if = "is_default")]
    pub spawn_command: SpawnCommand,
    /// The permission `evict` on a server that was already running.
    #[serde(default, skip_serializing_if = "is_default")]
    pub allows_evict: bool,
    /// The permission `overwrite` there.
    #[serde(default, skip_serializing_if = "is_default")]
    pub allows_overwrite: bool,
    /// The permission `scripts` there.
    #[serde(default, skip_serializing_if = "is_default")]
    pub allows_scripts: bool,
    /// The permission `modules` there.
    #[serde(default, skip_serializing_if = "is_default")]
    pub allows_modules: bool,
    /// Whether the target has turned out to be a replica, on which the run only reads.
    #[serde(default, skip_serializing_if = "is_default")]
    pub is_on_replica: bool,
    /// The setting `key_prefix`. [`Self::key_prefix`] is the whole prefix.
    #[serde(default, skip_serializing_if = "is_default")]
    pub chosen_prefix: String,
    /// When the keys of the workload are deleted from a server that was already running.
    #[serde(default, skip_serializing_if = "is_default")]
    pub clean_up: CleanUp,
    /// It is present if the workload is scaled to the memory limit of the server.
    #[serde(default, skip_serializing_if = "is_default")]
    pub scaling: Option<Scaling>,
    /// It is none unless the workload has a phase of the kind `traffic`.
    #[serde(default, skip_serializing_if = "is_default")]
    pub key_traffic: Option<KeyTraffic>,
    /// It is none if the keys belong to the run.
    #[serde(default, skip_serializing_if = "is_default")]
    pub existing_keys: Option<ExistingKeys>,
    /// The names that SCAN has found for existing keys. They may tell something about the users of the server, so no file gets them.
    #[serde(skip)]
    pub found_keys: Option<Arc<[Vec<u8>]>>,
    /// The files whose text is neither stored nor shown.
    #[serde(skip)]
    pub outside_files: Vec<OutsideFile>,
    /// Whether the plan has `{field}` or `{member}`, and is from a release in which they did not name the elements that `set` stores.
    #[serde(default, skip_serializing_if = "is_default")]
    pub has_early_elements: bool,
    /// Values that change with each write, and values from files.
    #[serde(default, skip_serializing_if = "is_default")]
    pub value_options: ValueOptions,
    /// Whether all traces have turned out to be from `cachebench record`, which have the sizes of all values.
    #[serde(default, skip_serializing_if = "is_default")]
    pub has_traces_with_replies: bool,
    /// Whether a single spawned server gets a password, so that each new connection sends AUTH.
    #[serde(default, skip_serializing_if = "is_default")]
    pub spawns_with_password: bool,
    /// Whether the run measures how its requests are distributed over the keys.
    pub key_statistics: bool,
    /// How the table with a row for each key is written.
    #[serde(default, skip_serializing_if = "is_default")]
    pub survival_csv: SurvivalCsv,
    /// The metrics that the workload names as its answer, each with its name as written. The first one decides.
    #[serde(default, skip_serializing_if = "is_default")]
    pub answer: Vec<(String, AnyMetric)>,
    /// Warnings about single settings that have no effect, one sentence each.
    #[serde(default, skip_serializing_if = "is_default")]
    pub ignored_settings: Vec<String>,
    /// Warnings about the workload as a whole, and about what the command line replaces in it.
    #[serde(default, skip_serializing_if = "is_default")]
    pub warnings: Vec<String>,
    /// The warning about events of the workload that its target cannot have.
    #[serde(default, skip_serializing_if = "is_default")]
    pub ignored_events: Option<String>,
    /// The warning about a workload with events whose writes cannot be read back.
    #[serde(default, skip_serializing_if = "is_default")]
    pub unchecked_writes: Option<String>,
    /// What a stored plan says about settings that this version cannot read.
    #[serde(default, skip_serializing_if = "is_default")]
    pub unknown_settings: Vec<String>,
}

/// What has set `nominal_rate`, the number of requests after which the virtual clock advances by one second.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum RateSource {
    /// cachebench has assumed it.
    #[default]
    Assumed,
    /// The setting `nominal_rate`.
    Workload,
    /// The rates of the key spaces.
    KeyTraffic,
}

impl Plan {
    /// Whether any objective depends on the speed of replies.
    pub fn expects_speed(&self) -> bool {
        let mut metrics = self.expect.iter().flat_map(|objective| objective.metrics());
        metrics.any(|metric| metric.definition().kind == FigureKind::Speed)
    }

    /// The first phase, if it only stores the keys for later ones.
    pub fn first_fill(&self) -> Option<&Phase> {
        let first = self.phases.first().filter(|_| self.loads().count() > 1)?;
        first.load()?.saves_each_key().then_some(first)
    }

    /// The settings that decide which requests are sent, by the names that a report gives them. Results can be compared and added
    /// only if these are equal.
    pub fn workload(&self) -> Map<String, Value> {
        #[rustfmt::skip]
        let Self {
            timeouts, threads, application, capacity, keys, values, settle, phases, events,
            key_traffic, existing_keys, value_options, unknown_settings,
            // Differences in these are of other kinds.
            seed: _, client: _, target: _, servers: _, is_on_replica: _, directives: _, nominal_rate: _, rate_source: _,
            spawn_command: _, spawns_with_password: _,
            // Their effect is in the keys and the phases.
            scaling: _, chosen_prefix: _, found_keys: _, has_traces_with_replies: _, outside_files: _, has_early_elements: _,
            // Only what the workload has written counts.
            survival: _, following: _,
            // These change no request of a phase.
            name: _, question: _, labels: _, answer: _, expect: _, stop_if: _, repeat: _, capacity_tolerance: _, allows_evict: _, allows_overwrite: _,
            allows_scripts: _, allows_modules: _,
            clean_up: _, key_statistics: _, survival_csv: _, ignored_settings: _, warnings: _, ignored_events: _, unchecked_writes: _, read_back: _,
        } = self;
        let mut value_options = value_options.clone();
        // The hash of a file stands for it, wherever it is.
        (value_options.files.iter_mut()).for_each(|file| file.path.clear());
        let has_own_data = value_options != ValueOptions::default() || existing_keys.is_some();
        // Types and TTLs are compared with the operations of the phases.
        let classes = key_traffic
            .as_ref()
            .map(|traffic| traffic.classes().collect::<Vec<_>>());
        let mut all = Map::new();
        let mut add = |name: String, value: Value| {
            if !value.is_null() {
                all.insert(name, value);
            }
        };
        for (name, value) in [
            ("timeouts", json!(timeouts)),
            ("threads", json!(threads)),
            ("application", json!(application)),
            ("capacity", json!(capacity)),
            ("keys", json!(keys)),
            ("values", json!(values)),
            ("settle", json!(settle)),
            ("phases", phases.iter().map(Phase::workload).collect()),
            ("events", json!((!events.is_empty()).then_some(events))),
            ("survival", json!(self.written_survival())),
            ("classes", json!(classes)),
            (
                "requests",
                json!(
                    has_own_data
                        .then(|| json!({ "values": value_options, "existing": existing_keys }))
                ),
            ),
            (
                "unknown settings",
                json!((!unknown_settings.is_empty()).then_some(unknown_settings)),
            ),
        ] {
            add(name.to_owned(), value);
        }
        for search in self.searches() {
            add(
                format!("objective of {}", search.phase),
                search.objective_text().into(),
            );
        }
        all
    }

    /// The plan without what may differ between the machines of a run in parts. A file counts by its content, or by its path if the
    /// plan does not have the content.
    pub fn on_any_machine(mut self) -> Self {
        #[rustfmt::skip]
        let Self {
            target, threads, phases, value_options,
            // Each machine may reach another server first, or find other keys.
            is_on_replica, found_keys, outside_files,
            name: _, question: _, labels: _, seed: _, nominal_rate: _, rate_source: _, timeouts: _, client: _, application: _, directives: _,
            capacity: _, capacity_tolerance: _, keys: _, values: _, settle: _, events: _, read_back: _, survival: _, following: _,
            repeat: _, expect: _, stop_if: _, servers: _, allows_evict: _, allows_overwrite: _, chosen_prefix: _, clean_up: _, scaling: _,
            allows_scripts: _, allows_modules: _, spawn_command: _, spawns_with_password: _,
            key_traffic: _, existing_keys: _, has_traces_with_replies: _, key_statistics: _, survival_csv: _, answer: _,
            ignored_settings: _, warnings: _, ignored_events: _, unchecked_writes: _, unknown_settings: _, has_early_elements: _,
        } = &mut self;
        *target = Target::Embedded {
            clock: ClockKind::Real,
        };
        *threads = Threads::Auto;
        *is_on_replica = false;
        *found_keys = None;
        outside_files.clear();
        phases.iter_mut().for_each(Phase::forget_machine);
        let hashed = value_options
            .files
            .iter_mut()
            .filter(|file| file.xxh128.is_some());
        hashed.for_each(|file| file.path.clear());
        self
    }

    /// Makes it the plan that is shown and stored, which can no longer be run.
    pub fn mask(&mut self) {
        #[rustfmt::skip]
        let Self {
            target, application, directives, phases, found_keys, outside_files, spawn_command,
            // These hold no password, and no name of a user's key.
            name: _, question: _, labels: _, seed: _, nominal_rate: _, rate_source: _, timeouts: _, threads: _, client: _, capacity: _,
            capacity_tolerance: _, keys: _, values: _, settle: _, events: _, read_back: _, survival: _, following: _, repeat: _, expect: _, stop_if: _,
            servers: _, allows_evict: _, allows_overwrite: _, is_on_replica: _, chosen_prefix: _, clean_up: _, scaling: _,
            allows_scripts: _, allows_modules: _, spawns_with_password: _,
            key_traffic: _, existing_keys: _, value_options: _, has_traces_with_replies: _, key_statistics: _, survival_csv: _,
            answer: _, ignored_settings: _, warnings: _, ignored_events: _, unchecked_writes: _, unknown_settings: _, has_early_elements: _,
        } = self;
        mask_target(target);
        spawn_command.mask();
        mask_directives(directives);
        mask_application(application);
        phases.iter_mut().for_each(Phase::mask);
        hide_scripts(&std::mem::take(outside_files), phases);
        *found_keys = None;
    }
}
