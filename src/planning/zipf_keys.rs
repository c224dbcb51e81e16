//! `--keys` without a file: the commonest workload. Reads follow Zipf's law, and a miss stores its key.

use crate::steady::{Caches, computed};
use crate::zipf_share;
use cachebench_model::limits;
use cachebench_model::plan::Experiment;
use cachebench_model::plan::{Capacity, KeyDistribution, MEMORY_LIKE, Members, Plan};
use cachebench_model::server_memory::ServerMemory;
use cachebench_model::stats::format;
use cachebench_simulator::miniature::{EXACT, ROUGH};
use cachebench_simulator::variants;
use cachebench_support::input::BadInput;
use cachebench_traffic::KeyNames;
use cachebench_workload::{Changes, Edit, Resolved, Setting};

/// The options give the key space its settings.
pub const WORKLOAD: &str = "name: zipf
question: How many reads does the warm cache serve?
target: embedded
keys: { item: { count: 1 } }
phases: [ traffic: { name: warm, warm_up: auto }, traffic: { name: day, count: 1M } ]
answer: day.hit_ratio";

const HIT_RATIO: &str = "--hit-ratio";
const TODAYS_POLICY: &str = "--maxmemory-policy";

/// What the user knows of today's cache.
#[derive(Clone, Copy)]
pub struct Today<'a> {
    pub hit_ratio: Option<f64>,
    pub maxmemory: Option<u64>,
    pub policy: Option<&'a str>,
    /// Whether the workload is the start of a plan, whose `--policy` is for the planned cache.
    pub precedes_plan: bool,
    /// Whether a simulation has `--policy`, which it applies after the workload is read.
    pub has_other_policy: bool,
}

/// Adds to `changes` the defaults of [`WORKLOAD`], and the exponent that gives today's hit ratio. Returns the result of `resolve` for them,
/// and sentences for the answer that say what it assumes.
pub fn describe<E: From<BadInput>>(
    changes: &mut Changes,
    today: Today<'_>,
    resolve: &dyn Fn(&Changes) -> Result<Resolved, E>,
) -> Result<(Resolved, Vec<String>), E> {
    let is_given = |setting| changes.edits.iter().any(|edit| edit.setting == setting);
    if today.hit_ratio.is_some() && is_given(Setting::Zipf) {
        return Err(BadInput(format!(
            "{HIT_RATIO} and --zipf both give the exponent; remove one of the two"
        ))
        .into());
    }
    let has_key_size = is_given(Setting::KeySize);
    // Beside today's hit ratio, --policy asks what another policy would give.
    let is_todays = today.precedes_plan || today.hit_ratio.is_some() || today.policy.is_some();
    let has_policy = today.policy.is_some() || !is_todays && today.has_other_policy;
    let defaults = defaults(
        if is_todays { TODAYS_POLICY } else { "--policy" },
        today.policy,
    );
    changes
        .edits
        .extend(defaults.map(|(option, setting, value)| Edit::default(option, setting, value)));
    let mut resolved = resolve(changes)?;
    let mut assumptions = Vec::new();
    match today.hit_ratio {
        Some(hit_ratio) if resolved.has_default(Setting::Zipf) => {
            let why = "--hit-ratio needs the memory that gives it today; add --maxmemory, as in --maxmemory 8gb";
            let bytes = today.maxmemory.ok_or_else(|| BadInput(why.to_owned()))?;
            let exponent = fit(&resolved.experiment, hit_ratio, bytes)?;
            changes.edits.push(Edit::new(
                HIT_RATIO,
                Setting::Zipf,
                vec![exponent.to_string()],
            ));
            resolved = resolve(changes)?;
            assumptions.push(fitted_to(&resolved.experiment, hit_ratio, bytes));
        }
        Some(_) => return Err(given_twice(HIT_RATIO, "the distribution").into()),
        None => {}
    }
    if today.policy.is_some() && !resolved.has_default(Setting::Policy) {
        return Err(given_twice(TODAYS_POLICY, "the policy").into());
    }
    assumptions.extend(popularity(&resolved.experiment));
    let is_used =
        |setting| resolved.has_default(setting) && !(setting == Setting::Policy && has_policy);
    let used = defaults.iter().filter(|(_, setting, _)| is_used(*setting));
    let mut used: Vec<String> = used
        .map(|(option, _, value)| format!("{option} {value}"))
        .collect();
    let plan = resolved.experiment.first();
    if plan.target.is_embedded() && plan.directive(MEMORY_LIKE).is_none() {
        used.push(format!("--memory-like {}", ServerMemory::USUAL.name()));
    }
    assumptions.extend((!used.is_empty()).then(|| format!("Defaults: `{}`.", used.join(" "))));
    if !has_key_size {
        assumptions.push(about_key_names(plan));
    }
    Ok((resolved, assumptions))
}

fn about_key_names(plan: &Plan) -> String {
    let bytes = KeyNames::new(&plan.keys).length(plan.keys.count - 1);
    format!("Key names have up to {bytes} bytes (`--key-size`).")
}

fn given_twice(option: &str, setting: &str) -> BadInput {
    BadInput(format!(
        "{option} and --set both give {setting}; remove one of the two"
    ))
}

/// Each default with its option.
fn defaults<'a>(
    policy_option: &'a str,
    policy: Option<&'a str>,
) -> [(&'a str, Setting, &'a str); 5] {
    [
        ("--zipf", Setting::Zipf, "0.9"),
        ("--values", Setting::Values, "1kb"),
        ("--rate", Setting::Rate, "10k/s"),
        ("--ttl", Setting::Ttl, "none"),
        (
            policy_option,
            Setting::Policy,
            policy.unwrap_or(cachebench_workload::USUAL_POLICY),
        ),
    ]
}

/// Finds by bisection the exponent with which the first variant gets `hit_ratio` in so many `bytes`.
fn fit(experiment: &Experiment, hit_ratio: f64, bytes: u64) -> Result<f64, BadInput> {
    let mut experiment = experiment.only_variant(0);
    let server = Some(ServerMemory::USUAL);
    let mut settings = variants::of_workload(&experiment, server)?;
    let capacity = if bytes > 0 {
        Capacity::Bytes(bytes)
    } else {
        Capacity::AsConfigured
    };
    settings[0].size = variants::size(capacity, variants::server_of(experiment.first(), server));
    let mut with = |exponent: f64, effort: f64| {
        let spaces = experiment.variants[0]
            .plan
            .key_traffic
            .iter_mut()
            .flat_map(|traffic| &mut traffic.spaces);
        for class in spaces.take(1).flat_map(|space| &mut space.classes) {
            if let Members::Lasting { order, .. } = &mut class.members {
                *order = if exponent > 0.0 {
                    KeyDistribution::Zipfian { exponent }
                } else {
                    KeyDistribution::Uniform
                };
            }
        }
        computed::hit_ratio(Caches::new(&experiment, &settings, server), effort)
    };
    let least = with(0.0, ROUGH)?;
    if least > hit_ratio + 0.005 || least > 0.9999 {
        return Err(BadInput(format!(
            "--hit-ratio tells no exponent, because even equally popular keys would get {} hits with this memory; check --keys, --values and --ttl, or give --zipf",
            format::percent(least)
        )));
    }
    let (mut low, mut high) = (0.0, limits::EXPONENT);
    while high - low > 0.002 {
        let middle = f64::midpoint(low, high);
        let effort = if high - low > 0.01 { ROUGH } else { EXACT };
        if with(middle, effort)? < hit_ratio {
            low = middle;
        } else {
            high = middle;
        }
    }
    if high == limits::EXPONENT {
        return Err(BadInput("--hit-ratio is higher than any exponent gives with this memory; check --maxmemory, --rate and --ttl".to_owned()));
    }
    Ok((1000.0 * f64::midpoint(low, high)).round() / 1000.0)
}

fn fitted_to(experiment: &Experiment, hit_ratio: f64, bytes: u64) -> String {
    let memory = if bytes > 0 {
        format::bytes(bytes as f64)
    } else {
        "no limit".to_owned()
    };
    let variant = match experiment.variants.as_slice() {
        [first, _, ..] => format!(
            " The first variant, `{}`, is taken for today's.",
            first.label
        ),
        _ => String::new(),
    };
    let hits = format::percent(hit_ratio);
    format!(
        "This assumes a Zipf distribution, with the exponent that gives today's {hits} hits with {memory}.{variant}"
    )
}

/// Explains the Zipf exponent of each variant in words; `None` if the keys have another distribution.
fn popularity(experiment: &Experiment) -> Option<String> {
    let (keys, mut exponents) = (experiment.first().keys.count, Vec::new());
    for own in experiment.plans() {
        let [class] = own.key_traffic.as_ref()?.classes().collect::<Vec<_>>()[..] else {
            return None;
        };
        let exponent = match &class.members {
            Members::Lasting {
                order: KeyDistribution::Zipfian { exponent },
                ..
            } => *exponent,
            Members::Lasting {
                order: KeyDistribution::Uniform,
                ..
            } => 0.0,
            _ => return None,
        };
        if !exponents.contains(&exponent) {
            exponents.push(exponent);
        }
    }
    let top = keys.div_ceil(100);
    let share = |exponent: &f64| {
        format::percent((100.0 * zipf_share(top, keys, *exponent)).round() / 100.0)
    };
    let lists: [Vec<String>; 2] = [
        exponents.iter().map(f64::to_string).collect(),
        exponents.iter().map(share).collect(),
    ];
    let [exponents, shares] = lists.map(|all| format::list(&all, usize::MAX));
    Some(format!(
        "With Zipf {exponents}, {} of the keys get {shares} of the reads.",
        format::percent(top as f64 / keys as f64)
    ))
}
