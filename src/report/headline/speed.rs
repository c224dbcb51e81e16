//! Throughput and latency, the delivery of messages, and memory.

use super::draft::Draft;
use super::model::Topic;
use super::ranking::{self, note, values};
use super::run::{Run, Variant};
use super::subject::{Subject, metric_of};
use super::words::{join, list};
use super::{balance, hit_ratio, objective, phases};
use cachebench_model::plan::compared::Dimension;
use cachebench_model::plan::metric::{Part, PhaseMeasure, RunMeasure};
use cachebench_model::plan::{FollowUpCondition, Load, Phase};
use cachebench_model::recording::stalls::SLOW_FACTOR;
use cachebench_model::stats::format;
use cachebench_verdicts::findings::ranking::is_varied_load;

/// The number of phases that a sentence lists.
pub(super) const PHASES_MAX: usize = 3;

/// A server that answers less than this share of the scheduled requests does not keep up with them.
const KEEPS_UP: f64 = 0.95;

const P50: PhaseMeasure = PhaseMeasure::LatencyPercentile(50.0);
const P99: PhaseMeasure = PhaseMeasure::LatencyPercentile(99.0);

/// What a table about speed always has.
const USUAL: [PhaseMeasure; 3] = [PhaseMeasure::Throughput, P50, P99];

/// Returns the last measured phases that have a value of `measure`.
fn last_phases<'a>(run: &Run<'a>, measure: PhaseMeasure) -> Vec<&'a Phase> {
    let mut phases = phases::measured(run.plan);
    phases.retain(|phase| run.has_measured(&run.subject(phase, measure)));
    phases.split_off(phases.len().saturating_sub(PHASES_MAX))
}

/// The metrics of speed in a phase, the deciding one first. In an open loop, the throughput is only what the workload asks for.
fn of_phase<'a>(run: &Run<'a>, phase: &'a Phase) -> [Subject<'a>; 2] {
    let mut measures = [PhaseMeasure::Throughput, P99];
    if phase.load().is_some_and(Load::is_open_loop) {
        measures.reverse();
    }
    measures.map(|measure| run.subject(phase, measure))
}

pub(super) fn tell(run: &Run<'_>, draft: &mut Draft) {
    let phases = last_phases(run, PhaseMeasure::Throughput);
    let Some((last, earlier)) = phases.split_last() else {
        return;
    };
    if run.is_compared {
        let [usual, other] = of_phase(run, last);
        let (deciding, other) = match objective::first(run, &[Topic::Speed]) {
            Some(wanted) if wanted.metric != usual.metric => (wanted, usual),
            _ => (usual, other),
        };
        let ranked = ranking::rank(run, &deciding, draft);
        let peak = if earlier.is_empty() {
            peak_of_loads(run, last, &deciding)
        } else {
            None
        };
        let is_complete = peak.is_some();
        draft.say(peak.or(ranked));
        draft.say(overloaded(run, last));
        for measure in USUAL {
            draft.cite(run, &run.subject(last, measure));
        }
        let before = earlier.last().map(|phase| of_phase(run, phase));
        let second = match before.filter(|[one, _]| one.metric != deciding.metric) {
            Some([deciding, _]) => ranking::rank(run, &deciding, draft),
            None => ranking::list(run, &other, draft),
        };
        if !is_complete {
            draft.add(second);
        }
        return;
    }
    cite_phases(run, draft);
    let told = phases
        .iter()
        .filter_map(|phase| of_single(run, phase, draft));
    let told: Vec<String> = told.collect();
    draft.say(format!("The server answered {}.", told.join("; ")));
    tell_slowest_of_sequence(run, last, draft);
    let is_told = |one: &Subject<'_>| {
        phases
            .iter()
            .flat_map(|phase| of_phase(run, phase))
            .any(|told| told.metric == one.metric)
    };
    let wanted = objective::first(run, &[Topic::Speed]).filter(|one| !is_told(one));
    let wanted = wanted.and_then(|one| ranking::list(run, &one, draft));
    draft.say(wanted);
    let hits = hit_ratio::subjects(run).pop();
    let hits = hits.filter(|one| values(run, one).iter().any(|entry| entry.value < 1.0));
    let hits = hits.and_then(|one| ranking::list(run, &one, draft));
    draft.add(hits);
    balance::add_imbalance(run, draft);
}

/// Names the variants in which the server answered too few of the scheduled requests of `phase`.
fn overloaded(run: &Run<'_>, phase: &Phase) -> Option<String> {
    let behind = |variant: &Variant<'_>| {
        let load = variant.phase(&phase.name)?;
        let (answered, offered) = (load.throughput?.mean, load.offered_rate?);
        let [short, of] = [answered, offered].map(format::short);
        (answered < KEEPS_UP * offered && !variant.has_only_paused(&phase.name))
            .then(|| format!("{short} of {of} with {}", variant.label))
    };
    let behind: Vec<String> = run.variants.iter().filter_map(behind).collect();
    let told = format::list(&behind, 3);
    (!behind.is_empty())
        .then(|| format!("Only some of the scheduled requests were answered, per second: {told}."))
}

/// The percentiles of a phase pool its commands. They hide one that is far slower than the rest of its request, as WAIT is after SET.
fn tell_slowest_of_sequence(run: &Run<'_>, phase: &Phase, draft: &mut Draft) -> Option<()> {
    let operations = &phase.load()?.operations;
    let median = |operation: usize| {
        let metric = metric_of(run.plan, &phase.name, Part::Operation(operation), P50)?;
        let subject = Subject::of(run.plan, metric)?;
        let median_s = run.variants.first()?.value(subject.selector)?;
        Some((median_s, subject, operation))
    };
    let hidden = operations
        .iter()
        .enumerate()
        .filter_map(|(first, operation)| {
            let follow_up = operation.follow?;
            let (first_s, ..) = median(first)?;
            let next = median(follow_up.operation)?;
            let is_always = follow_up.when == FollowUpCondition::Always;
            (is_always && next.0 > SLOW_FACTOR * first_s).then_some(next)
        });
    let (_, subject, operation) = hidden.max_by(|a, b| a.0.total_cmp(&b.0))?;
    draft.cite(run, &subject);
    draft.say(format!(
        "That is for single commands; a whole request mostly waits for `{}`.",
        operations.get(operation)?.name
    ));
    Some(())
}

/// If only closed loops on one server are compared, their highest throughput is the answer, and the table has the curve.
fn peak_of_loads(run: &Run<'_>, phase: &Phase, deciding: &Subject<'_>) -> Option<String> {
    let throughput = run.subject(phase, PhaseMeasure::Throughput);
    let is_concurrency = |dimension: &Dimension| {
        dimension.labels.len() == 1 || ["clients", "pipeline"].contains(&dimension.name.as_str())
    };
    if deciding.metric != throughput.metric
        || !run.matrix.dimensions.iter().any(is_varied_load)
        || !run.matrix.dimensions.iter().all(is_concurrency)
    {
        return None;
    }
    let entries = ranking::contenders(run, &throughput);
    let best = entries.first()?;
    let p99_s = best.variant.value(run.subject(phase, P99).selector)?;
    let rivals = match &ranking::leaders(run, &throughput, &entries)[1..] {
        [] => String::new(),
        close => format!(
            "; noise can explain its lead over {}",
            list(&ranking::labels(close))
        ),
    };
    Some(format!(
        "The highest throughput was {} with {}, at a p99 latency of {}{rivals}.",
        throughput.format(best.value),
        best.variant.label,
        format::seconds(p99_s)
    ))
}

/// A sentence has room for few phases, but the table of a single variant for all.
fn cite_phases(run: &Run<'_>, draft: &mut Draft) {
    for phase in phases::measured(run.plan) {
        for measure in USUAL {
            draft.cite(run, &run.subject(phase, measure));
        }
    }
}

/// Adds the speed of a phase to an answer about something else, unless the machine spoilt it.
pub(super) fn add_to(run: &Run<'_>, name: Option<&str>, draft: &mut Draft) {
    if run.recording.is_batched() {
        return;
    }
    cite_phases(run, draft);
    let mut phases = run.plan.phases.iter();
    let phase = phases.find(|phase| Some(phase.name.as_str()) == name);
    let told = phase.and_then(|phase| of_single(run, phase, draft));
    let told = told.filter(|_| super::busy_share(draft.findings()).is_none());
    draft.add(told.map(|told| format!("The server answered {told}.")));
}

/// Returns text such as `50k requests/s with a p99 latency of 47 µs in phase “mix”`.
fn of_single(run: &Run<'_>, phase: &Phase, draft: &mut Draft) -> Option<String> {
    let load = run.variants.first()?.phase(&phase.name)?;
    let rate = load.throughput?.mean;
    for measure in [PhaseMeasure::Throughput, P99] {
        let subject = Subject::of_phase(run.plan, &phase.name, measure);
        let entries = note(run, &subject, draft);
        entries
            .iter()
            .for_each(|one| draft.value(run, &subject, one.value));
    }
    let rate = match load.offered_rate {
        Some(offered)
            if rate < KEEPS_UP * offered && !run.variants.first()?.has_only_paused(&phase.name) =>
        {
            format!(
                "only {} of the scheduled {}",
                format::short(rate),
                format::short(offered)
            )
        }
        _ => format::short(rate),
    };
    let p99 = load
        .latency
        .map(|one| format!(" with a p99 latency of {}", format::seconds(one.p99_s)));
    Some(format!(
        "{rate} {}{}{}",
        run.plan.throughput_unit(std::slice::from_ref(phase)),
        p99.unwrap_or_default(),
        run.in_phase(&phase.name)
    ))
}

pub(super) fn tell_deliveries(run: &Run<'_>, draft: &mut Draft) {
    let p99 = PhaseMeasure::DeliveryPercentile(99.0);
    let phases = last_phases(run, PhaseMeasure::Delivered);
    if run.is_compared {
        let last = phases.last().map(|phase| run.subject(phase, p99));
        let ranked = last.and_then(|subject| ranking::rank(run, &subject, draft));
        return draft.say(ranked);
    }
    let mut told = Vec::new();
    for phase in phases {
        let mut times = Vec::new();
        for percentile in [50.0, 99.0] {
            let subject = run.subject(phase, PhaseMeasure::DeliveryPercentile(percentile));
            let entries = note(run, &subject, draft);
            for entry in entries {
                draft.value(run, &subject, entry.value);
                times.push(format!("{} (p{percentile})", subject.format(entry.value)));
            }
        }
        if !times.is_empty() {
            told.push(format!("{}{}", join(&times), run.in_phase(&phase.name)));
        }
    }
    draft.say((!told.is_empty()).then(|| {
        format!(
            "Time until a subscriber received a message: {}.",
            told.join("; ")
        )
    }));
}

pub(super) fn tell_memory(run: &Run<'_>, draft: &mut Draft) {
    let evicted = Subject::of_run(run.plan, RunMeasure::EvictedKeys);
    let is_full = ranking::contenders(run, &evicted)
        .iter()
        .any(|one| one.value > 0.0);
    if !is_full {
        let peak = Subject::of_run(run.plan, RunMeasure::UsedMemory);
        let ranked = ranking::rank(run, &peak, draft);
        draft.say(ranked);
    }
    let per_key = Subject::of_run(run.plan, RunMeasure::BytesPerKey);
    let entries = ranking::contenders(run, &per_key);
    draft.cite(run, &per_key);
    let sizes = ranking::listing(run, &entries, format::bytes);
    let per_key = (!entries.is_empty()).then(|| format!("Memory per key at the end: {sizes}."));
    if is_full {
        draft.say("Keys were evicted, so the peak memory only shows the limit.".to_owned());
        draft.say(per_key);
        hit_ratio::tell(run, draft);
    } else {
        draft.add(per_key);
    }
    if draft.is_empty() {
        draft.say("The server does not report its memory use.".to_owned());
    }
}

/// Ranks the speed of the last measured phase as a detail.
pub(super) fn add_ranking(run: &Run<'_>, draft: &mut Draft) {
    let Some(phase) = last_phases(run, PhaseMeasure::Throughput).pop() else {
        return;
    };
    let [deciding, _] = of_phase(run, phase);
    let ranked = ranking::rank(run, &deciding, draft);
    draft.add(ranked.filter(|_| super::busy_share(draft.findings()).is_none()));
}
