//! Converts a plan to and from its [`frozen`] form, which files contain and programs know.

mod compared;
mod first_version;
pub mod frozen;
mod handled;
mod later;
pub mod notes;
pub(crate) mod parts;
mod patch;

use std::path::PathBuf;
use std::sync::Arc;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use cachebench_model::plan::clean_up::CleanUp;
use cachebench_model::plan::following::Following;
use cachebench_model::plan::{
    Action, ClusterPipeline, Deployment, Event, Labels, NumberedFormat, Phase, PhaseOptions,
    PhaseValues, Plan, Preparation, RateSource, Servers, SpawnCommand, SurvivalCsv, TraceColumns,
    TraceFormat, ValueOptions,
};
use notes::{json_note, note, word_note};

/// The settings that are newer than the frozen form. Each is absent while it has its default.
#[derive(Default, PartialEq, Serialize, Deserialize, JsonSchema)]
struct Later {
    /// The traces whose paths or columns the fields of their phases do not tell beyond doubt.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    traces: Vec<ExactTrace>,
    /// The indices of the phases that learn from their trace what follows a miss.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    learning_phases: Vec<usize>,
    /// The indices of the phases with `warm_up: auto`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    automatic_warm_ups: Vec<usize>,
    /// The `cluster_pipeline` of each phase, unless all have the default.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    cluster_pipelines: Vec<ClusterPipeline>,
    /// The phases with large collections, scripts from files, or replies that are counted by value.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    handled_phases: Vec<handled::HandledPhase>,
    /// What each phase must achieve for the later ones, unless none has to.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    preparations: Vec<Preparation>,
    /// What each phase adds to the values of the workload, unless none adds anything.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    phase_values: Vec<PhaseValues>,
    /// The conditions that end the run at once.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    stop_if: Vec<String>,
    /// Whether the run has the permission `scripts`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    allows_scripts: bool,
    /// Whether the run has the permission `modules`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    allows_modules: bool,
    /// The arguments and the environment of a spawned program.
    #[serde(default, skip_serializing_if = "SpawnCommand::is_empty")]
    spawn_command: SpawnCommand,
    /// Whether the check of survival was declined or left out, and whether an option asks for fates.
    #[serde(default, skip_serializing_if = "Following::is_default")]
    following: Following,
    /// The words with which answers speak of the parts of the workload.
    #[serde(default, skip_serializing_if = "Labels::is_empty")]
    labels: Labels,
}

impl Later {
    fn of(plan: &Plan) -> Self {
        let all = || plan.phases.iter().enumerate();
        Self {
            cluster_pipelines: of_each_phase(plan, |options| options.cluster_pipeline),
            preparations: of_each_phase(plan, |options| options.preparation),
            phase_values: of_each_phase(plan, |options| options.values.clone()),
            handled_phases: all().filter_map(handled::HandledPhase::if_needed).collect(),
            stop_if: plan.stop_if.clone(),
            labels: plan.labels.clone(),
            automatic_warm_ups: all()
                .filter_map(|(index, phase)| phase.lasts_until_steady.then_some(index))
                .collect(),
            allows_scripts: plan.allows_scripts,
            allows_modules: plan.allows_modules,
            spawn_command: plan.spawn_command.clone(),
            following: plan.written_following(),
            traces: all()
                .filter_map(|(index, phase)| ExactTrace::if_needed(index, phase))
                .collect(),
            learning_phases: all()
                .filter_map(|(index, phase)| {
                    phase.load()?.recorded.as_ref()?.learns.then_some(index)
                })
                .collect(),
        }
    }
}

/// One option of all phases; empty if all have its default.
fn of_each_phase<T: Default + PartialEq>(plan: &Plan, option: fn(&PhaseOptions) -> T) -> Vec<T> {
    let mut all: Vec<T> = plan
        .phases
        .iter()
        .map(|phase| option(phase.options()))
        .collect();
    if all.iter().all(|value| *value == T::default()) {
        all.clear();
    }
    all
}

/// The reverse of [`of_each_phase`].
fn give_each_phase<T>(plan: &mut Plan, values: Vec<T>, option: fn(&mut PhaseOptions) -> &mut T) {
    for (phase, value) in plan.phases.iter_mut().zip(values) {
        if let Some(load) = phase.load_mut() {
            *option(&mut load.options) = value;
        }
    }
}

/// The names in a trace's settings, as they are.
#[derive(PartialEq, Serialize, Deserialize, JsonSchema)]
struct ExactTrace {
    /// The index of the phase that replays the trace.
    phase: usize,
    /// The paths of its files.
    files: Vec<PathBuf>,
    /// The column with the times, if the phase has no `time_unit`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    time: Option<String>,
    /// How its list of keys is encoded, if that is no text with one key per line.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    format: Option<NumberedFormat>,
}

impl ExactTrace {
    fn if_needed(index: usize, phase: &Phase) -> Option<Self> {
        let trace = phase.load()?.recorded.as_deref()?;
        let has_and = |file: &PathBuf| file.to_string_lossy().contains(parts::AND);
        let is_misread = |columns: &TraceColumns| {
            TraceColumns::from(&frozen::TraceColumns::from(columns)) != *columns
        };
        let time = match &trace.format {
            TraceFormat::Csv(columns) if columns.time_unit.is_none() && is_misread(columns) => {
                columns.time.clone()
            }
            _ => None,
        };
        let format = match trace.format {
            TraceFormat::Numbered(format) => Some(format),
            _ => None,
        };
        (time.is_some()
            || format.is_some()
            || trace.files.len() > 1 && trace.files.iter().any(has_and))
        .then(|| Self {
            phase: index,
            files: trace.files.clone(),
            time,
            format,
        })
    }

    /// A name that a program has changed since stays as it is.
    fn restore(self, phases: &mut [Phase]) -> Option<()> {
        let trace = phases
            .get_mut(self.phase)?
            .load_mut()?
            .recorded
            .as_deref_mut()?;
        if parts::joined(&trace.files) == parts::joined(&self.files) {
            trace.files = self.files;
            if let (TraceFormat::Ids, Some(format)) = (&trace.format, self.format) {
                trace.format = TraceFormat::Numbered(format);
            }
        }
        if let TraceFormat::Csv(columns) = &mut trace.format
            && self.time.is_some()
            && let frozen::TraceColumns {
                time,
                time_unit: None,
                ..
            } = (&*columns).into()
            && time == self.time
        {
            (columns.time, columns.time_unit) = (time, None);
        }
        Some(())
    }
}

impl From<&Plan> for frozen::Plan {
    fn from(plan: &Plan) -> Self {
        let mut stored = stored_single(plan);
        stored.notes.extend(
            plan.compared
                .iter()
                .flat_map(|compared| compared::notes(plan, compared)),
        );
        stored
    }
}

impl From<&frozen::Plan> for Plan {
    fn from(stored: &frozen::Plan) -> Self {
        let mut stored = stored.clone();
        // The plan of a recording can be run again.
        notes::take(&mut stored.notes, super::recording::SERVER);
        let compared = compared::take_from(&mut stored).map(Arc::new);
        Self {
            compared,
            ..single(stored)
        }
    }
}

/// The stored form of a plan without its compared plans.
fn stored_single(plan: &Plan) -> frozen::Plan {
    #[rustfmt::skip]
    let Plan {
        name, question, seed, target, nominal_rate, timeouts, threads, client, application, directives, capacity, capacity_tolerance,
        keys, values, settle, phases, events, read_back, survival: _, variants, repeat, expect,
        rate_source, servers, allows_evict, allows_overwrite, is_on_replica, chosen_prefix, clean_up, scaling, key_traffic,
        existing_keys, value_options, has_traces_with_replies, key_statistics, survival_csv, answer, ignored_settings, warnings,
        unknown_settings, found_keys: _, compared: _, stop_if: _, allows_scripts: _, allows_modules: _,
        outside_files: _, has_early_elements: _, spawn_command: _, following: _, labels: _, spawns_with_password: _,
    } = plan.clone();
    let later = Later::of(plan);
    let survival = plan.written_survival();
    let of_phases = notes::OfPhases::of(&phases);
    let rate = |source| (rate_source == source).then(|| notes::NOMINAL_RATE.to_owned());
    let is_hashed = value_options.files.iter().any(|file| file.xxh128.is_some());
    let options = (value_options != ValueOptions::default())
        .then(|| json_note("values.options", &value_options));
    let deployment = Deployment {
        servers,
        ..Deployment::default()
    };
    let mut notes = ignored_settings;
    notes.extend(
        (deployment.servers != Servers::Plain).then(|| json_note("deployment", &deployment)),
    );
    notes.extend(rate(RateSource::Workload));
    notes.extend(key_traffic.map(|traffic| json_note("traffic", &traffic)));
    notes.extend(rate(RateSource::KeyTraffic));
    notes.extend(of_phases.commands);
    notes.extend((clean_up != CleanUp::Always).then(|| word_note("clean_up", clean_up)));
    notes.extend(options.clone().filter(|_| !is_hashed));
    notes.extend(existing_keys.map(|keys| json_note("keys.existing", &keys)));
    notes.extend(allows_evict.then(|| notes::EVICT.to_owned()));
    notes.extend(allows_overwrite.then(|| note("allow", "overwrite")));
    notes.extend(of_phases.searches);
    notes.extend((!chosen_prefix.is_empty()).then(|| note("key_prefix", &chosen_prefix)));
    notes.extend(scaling.map(|scaling| json_note("capacity.keys", &scaling.keys)));
    notes.extend(scaling.map(|scaling| json_note("capacity.up_to", &scaling.up_to_bytes)));
    notes.extend(of_phases.marks);
    notes.extend(answer.iter().map(|(text, _)| note("answer", text)));
    notes.extend((!key_statistics).then(|| note("key_statistics", "false")));
    notes.extend(
        (survival_csv != SurvivalCsv::Plain).then(|| word_note("survival.csv", survival_csv)),
    );
    notes.extend(warnings);
    notes.extend(is_on_replica.then(|| note("target", "a replica")));
    notes.extend(options.filter(|_| is_hashed));
    notes.extend(has_traces_with_replies.then(|| note("file", "traces with replies")));
    notes.extend(unknown_settings.into_iter().chain(later.note()));
    let events = events
        .into_iter()
        .map(|Event { phase, at, deed }| frozen::Event {
            phase,
            at,
            deed: (&deed).into(),
        });
    #[rustfmt::skip]
    let converted = frozen::Plan {
        name, question, seed, nominal_rate, timeouts, threads, client, application, directives, capacity, capacity_tolerance, keys,
        values, settle, read_back, survival, variants, repeat, notes,
        target: (&target).into(),
        phases: phases.iter().map(Into::into).collect(),
        events: events.collect(),
        expect: expect.iter().map(Into::into).collect(),
    };
    converted
}

/// The plan of a stored one without notes about compared plans.
fn single(stored: frozen::Plan) -> Plan {
    #[rustfmt::skip]
    let frozen::Plan {
        name, question, seed, target, nominal_rate, timeouts, threads, client, application, directives, capacity, capacity_tolerance,
        keys, values, settle, phases, events, read_back, survival, variants, repeat, expect, mut notes,
    } = stored;
    let Later {
        automatic_warm_ups,
        cluster_pipelines,
        preparations,
        phase_values,
        traces,
        learning_phases,
        stop_if,
        handled_phases,
        allows_scripts,
        allows_modules,
        spawn_command,
        following,
        labels,
    } = Later::take(&mut notes);
    let events = events
        .into_iter()
        .map(|frozen::Event { phase, at, deed }| Event {
            phase,
            at,
            deed: (&deed).into(),
        });
    #[rustfmt::skip]
    let mut plan = Plan {
        name, question, seed, nominal_rate, timeouts, threads, client, application, directives, capacity, capacity_tolerance, keys,
        values, settle, read_back, survival, variants, repeat, stop_if, allows_scripts, allows_modules, spawn_command, following,
        labels,
        target: (&target).into(),
        phases: phases.iter().map(Into::into).collect(),
        events: events.collect(),
        // The notes say where these differ.
        rate_source: RateSource::Assumed, servers: Servers::Plain, allows_evict: false, allows_overwrite: false, is_on_replica: false,
        chosen_prefix: String::new(), clean_up: CleanUp::Always, scaling: None, key_traffic: None, existing_keys: None,
        found_keys: None, value_options: ValueOptions::default(), has_traces_with_replies: false, key_statistics: true,
        spawns_with_password: false,
        survival_csv: SurvivalCsv::Plain, answer: Vec::new(), compared: None, ignored_settings: Vec::new(), warnings: Vec::new(),
        unknown_settings: Vec::new(), expect: Vec::new(), outside_files: Vec::new(), has_early_elements: false,
    };
    for trace in traces {
        trace.restore(&mut plan.phases);
    }
    for (index, phase) in plan.phases.iter_mut().enumerate() {
        phase.lasts_until_steady = automatic_warm_ups.contains(&index);
        if let Some(trace) = phase.load_mut().and_then(|load| load.recorded.as_mut()) {
            trace.learns = learning_phases.contains(&index);
        }
    }
    notes::read(&notes, &mut plan);
    handled::restore(handled_phases, &mut plan.phases);
    give_each_phase(&mut plan, cluster_pipelines, |options| {
        &mut options.cluster_pipeline
    });
    give_each_phase(&mut plan, preparations, |options| &mut options.preparation);
    give_each_phase(&mut plan, phase_values, |options| &mut options.values);
    plan.imply_groups();
    notes::read_answer(&notes, &mut plan);
    plan.expect = expect.iter().map(|one| one.in_plan(&plan)).collect();
    plan.imply_again();
    plan
}

/// The format as a file of an earlier release gives it, which cannot tell a column `time (in days)` from the column `time` in days.
pub fn as_stored(format: &TraceFormat) -> TraceFormat {
    (&frozen::TraceFormat::from(format)).into()
}

impl From<&Phase> for frozen::Phase {
    fn from(phase: &Phase) -> Self {
        let action = match &phase.action {
            Action::Load(load) => frozen::Action::Load(load.into()),
            Action::Pause(length) => frozen::Action::Pause(*length),
        };
        Self {
            name: phase.name.clone(),
            beside: phase.beside,
            action,
        }
    }
}

impl From<&frozen::Phase> for Phase {
    fn from(stored: &frozen::Phase) -> Self {
        let action = match &stored.action {
            frozen::Action::Load(load) => Action::Load(load.into()),
            frozen::Action::Pause(length) => Action::Pause(*length),
        };
        Self::new(stored.name.clone(), stored.beside, action)
    }
}
