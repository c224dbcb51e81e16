//! The settings that a stored plan has among its notes, as sentences such as "the workload sets `clean_up` to never". Their texts and
//! their order never change, and no further ones are added.

use serde::Serialize;
use serde::de::DeserializeOwned;
use serde::de::value::{Error, StrDeserializer};

use cachebench_model::plan::search::Search;
use cachebench_model::plan::{Deployment, Load, Phase, Plan, RateSource, Scaling};
use cachebench_support::json;
use cachebench_workload::expression;

const SETS: &str = "the workload sets `";
/// It stands between the key and the value.
const TO: &str = "` to ";

pub(super) const EVICT: &str = "the run has the permission `evict`";
pub(super) const NOMINAL_RATE: &str = "the workload sets `nominal_rate`";

pub(crate) fn note(key: &str, value: &str) -> String {
    format!("{SETS}{key}{TO}{value}")
}

pub(crate) fn json_note(key: &str, value: &impl Serialize) -> String {
    note(key, &serde_json::to_string(value).unwrap_or_default())
}

/// The key and the value of a note with a setting.
pub(crate) fn setting(note: &str) -> Option<(&str, &str)> {
    note.strip_prefix(SETS)?.split_once(TO)
}

/// Removes the notes about `key`, and returns their values.
pub(crate) fn take(notes: &mut Vec<String>, key: &str) -> Vec<String> {
    let taken = notes.extract_if(.., |note| setting(note).is_some_and(|(own, _)| own == key));
    taken
        .filter_map(|note| Some(setting(&note)?.1.to_owned()))
        .collect()
}

/// The note for a value of an enum without data.
pub(super) fn word_note(key: &str, value: impl std::fmt::Debug) -> String {
    note(key, &format!("{value:?}").to_lowercase())
}

/// The notes about single phases, in the three places that they have among the others.
pub(super) struct OfPhases {
    pub(super) commands: Vec<String>,
    pub(super) searches: Vec<String>,
    pub(super) marks: Vec<String>,
}

impl OfPhases {
    pub(super) fn of(phases: &[Phase]) -> Self {
        let (mut options, mut cycles, mut searches, mut floods, mut warm_ups) =
            <(Vec<_>, Vec<_>, Vec<_>, Vec<_>, Vec<_>)>::default();
        for phase in phases {
            let Phase {
                name,
                is_warm_up,

                // A stored phase has the length that it has got.
                lasts_until_steady: _,
                is_named_flood,
                search,
                beside: _,
                action: _,
            } = phase;
            if let Some(load) = phase.load() {
                options.extend(
                    (load.options != Default::default())
                        .then(|| json_note("phase", &(name, &load.options))),
                );
                cycles.extend(
                    load.cycle
                        .iter()
                        .map(|cycle| json_note("cycle", &(name, cycle))),
                );
            }
            searches.extend(
                search
                    .iter()
                    .map(|search| json_note("rate.highest", search)),
            );
            floods.extend(is_named_flood.then(|| note("flood", name)));
            warm_ups.extend(is_warm_up.then(|| note("warm_up", name)));
        }
        Self {
            commands: [options, cycles].concat(),
            searches,
            marks: [floods, warm_ups].concat(),
        }
    }
}

/// Gives `plan` what `notes` say.
pub(super) fn read(notes: &[String], plan: &mut Plan) {
    let mut follows_setting = false;
    for note in notes {
        if note == EVICT {
            plan.allows_evict = true;
        } else if note == NOMINAL_RATE {
            plan.rate_source = if plan.key_traffic.is_some() {
                RateSource::KeyTraffic
            } else {
                RateSource::Workload
            };
        } else if !note.starts_with(SETS) {
            let warnings = if follows_setting {
                &mut plan.warnings
            } else {
                &mut plan.ignored_settings
            };
            warnings.push(note.clone());
            continue;
        } else if setting(note)
            .and_then(|(key, value)| read_setting(key, value, plan))
            .is_none()
        {
            plan.unknown_settings.push(note.clone());
        }
        follows_setting = true;
    }
}

/// Must come last, because metrics depend on other settings. One whose phase a program has removed is dropped.
pub(super) fn read_answer(notes: &[String], plan: &mut Plan) {
    for (_, text) in notes
        .iter()
        .filter_map(|note| setting(note))
        .filter(|(key, _)| *key == "answer")
    {
        let metric = expression::metric_of(text, plan);
        plan.answer
            .extend(metric.map(|metric| (text.to_owned(), metric)));
    }
}

fn json<T: DeserializeOwned>(text: &str) -> Option<T> {
    json::from_str(text).ok()
}

fn word<T: DeserializeOwned>(text: &str) -> Option<T> {
    T::deserialize(StrDeserializer::<Error>::new(text)).ok()
}

/// A note about a phase that a program has removed has no effect.
fn change_phase(plan: &mut Plan, name: &str, change: impl FnOnce(&mut Phase)) {
    if let Some(phase) = plan.phases.iter_mut().find(|phase| phase.name == name) {
        change(phase);
    }
}

fn change_load(plan: &mut Plan, phase: &str, change: impl FnOnce(&mut Load)) {
    change_phase(plan, phase, |phase| {
        if let Some(load) = phase.load_mut() {
            change(load);
        }
    });
}

/// `None` if the key is unknown or the value damaged.
fn read_setting(key: &str, value: &str, plan: &mut Plan) -> Option<()> {
    match (key, value) {
        ("deployment", _) => plan.servers = json::<Deployment>(value)?.servers,
        ("traffic", _) => plan.key_traffic = Some(json(value)?),
        ("phase", _) => {
            let (name, options): (String, _) = json(value)?;
            change_load(plan, &name, |load| load.options = options);
        }
        ("cycle", _) => {
            let (name, cycle): (String, _) = json(value)?;
            change_load(plan, &name, |load| load.cycle = Some(cycle));
        }
        ("rate.highest", _) => {
            let search: Search = json(value)?;
            change_phase(plan, &search.phase.clone(), |phase| {
                phase.search = Some(search)
            });
        }
        ("flood", name) => change_phase(plan, name, |phase| phase.is_named_flood = true),
        ("warm_up", name) => change_phase(plan, name, |phase| phase.is_warm_up = true),
        ("clean_up", _) => plan.clean_up = word(value)?,
        ("values.options", _) => plan.value_options = json(value)?,
        ("keys.existing", _) => plan.existing_keys = Some(json(value)?),
        ("allow", "overwrite") => plan.allows_overwrite = true,
        ("key_prefix", _) => value.clone_into(&mut plan.chosen_prefix),
        ("capacity.keys", _) => {
            plan.scaling = Some(Scaling {
                keys: json(value)?,
                up_to_bytes: 0,
            })
        }
        ("capacity.up_to", _) => plan.scaling.as_mut()?.up_to_bytes = json(value)?,
        ("key_statistics", "false") => plan.key_statistics = false,
        ("survival.csv", _) => plan.survival_csv = word(value)?,
        ("target", "a replica") => plan.is_on_replica = true,
        ("file", "traces with replies") => plan.has_traces_with_replies = true,
        ("answer", _) => {}
        _ => return None,
    }
    Some(())
}
