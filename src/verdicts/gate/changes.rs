//! The changes of a workload that a gate judges instead of refusing them: `ttl`, `values`, `capacity` and the traces that it replays.
//! A pull request makes them on purpose, and their effect on the cache is what the gate is asked about.

use super::comparable::{
    Aspect, Difference, difference, matching_variants, of_each_plan, of_plans,
};
use cachebench_model::plan::Experiment;
use cachebench_model::plan::{Action, Load, Operation, Plan, RecordedTrace, Ttl};
use cachebench_model::recording::records::Recording;
use cachebench_model::stats::format;
use cachebench_workload::describe;

/// The differences between two plans that remain when the judged changes are undone.
pub fn others(baseline: &Experiment, candidate: &Experiment) -> Vec<Difference> {
    of_each_plan(baseline, candidate, unjudged)
}

fn unjudged(baseline: &Plan, candidate: &Plan) -> Vec<Difference> {
    let [baseline, mut candidate] = [baseline, candidate].map(without_ttls);
    undo_capacity(&baseline, &mut candidate);
    candidate.values = baseline.values.clone();
    for (space, before) in candidate.keys.spaces.iter_mut().zip(&baseline.keys.spaces) {
        space.values = before.values.clone();
    }
    for (phase, before) in candidate.phases.iter_mut().zip(&baseline.phases) {
        if let (Action::Load(load), Some(before)) = (&mut phase.action, before.load())
            && let (Some(trace), Some(before)) = (&mut load.recorded, &before.recorded)
        {
            trace.files.clone_from(&before.files);
            trace.format.clone_from(&before.format);
            trace.content.clone_from(&before.content);
            trace.ttls.clone_from(&before.ttls);
        }
    }
    undo_ttls_of_spaces(&baseline, &mut candidate);
    of_plans(&baseline, &candidate)
}

/// Traces bring their own keys. The keys of a plan that only replays serve to calibrate its capacity, and their number follows from that.
fn undo_capacity(baseline: &Plan, candidate: &mut Plan) {
    if candidate.capacity != baseline.capacity
        && candidate.loads().all(|load| load.recorded.is_some())
    {
        candidate.keys.count = baseline.keys.count;
        for (phase, before) in candidate.phases.iter_mut().zip(&baseline.phases) {
            if let Some((load, before)) = phase.load_mut().zip(before.load()) {
                load.keys.clone_from(&before.keys);
            }
        }
    }
    candidate.capacity = baseline.capacity;
}

/// The commands of a `traffic` phase follow from the key spaces, and have their TTLs as arguments.
fn undo_ttls_of_spaces(baseline: &Plan, candidate: &mut Plan) {
    let (Some(before), Some(now)) = (&baseline.key_traffic, &mut candidate.key_traffic) else {
        return;
    };
    for (space, before) in now.spaces.iter_mut().zip(&before.spaces) {
        space.ttl = before.ttl;
    }
    if now.spaces != before.spaces {
        return;
    }
    for (index, (phase, old)) in candidate
        .phases
        .iter_mut()
        .zip(&baseline.phases)
        .enumerate()
    {
        if let (Some(load), Some(old), Some(_), Some(_)) = (
            phase.load_mut(),
            old.load(),
            before.requests_before(index),
            now.requests_before(index),
        ) {
            load.operations.clone_from(&old.operations);
            load.options.commands.clone_from(&old.options.commands);
        }
    }
}

pub(super) fn have_same_values([before, now]: [&Plan; 2]) -> bool {
    let mut spaces = before.keys.spaces.iter().zip(&now.keys.spaces);
    before.values == now.values && spaces.all(|(before, now)| before.values == now.values)
}

fn without_ttls(plan: &Plan) -> Plan {
    let mut plan = plan.clone();
    for phase in &mut plan.phases {
        if let Action::Load(load) = &mut phase.action {
            load.ttl = Ttl::None;
            load.options.space_ttls.clear();
            load.operations.iter_mut().for_each(Operation::persist);
        }
    }
    plan
}

/// The judged changes between two recordings, in the words of a workload.
pub(crate) fn described(baseline: &Recording, candidate: &Recording) -> Vec<Difference> {
    let retraced = phases_with_other_trace(baseline, candidate);
    of_each_plan(&baseline.experiment, &candidate.experiment, |a, b| {
        judged(a, b, &retraced)
    })
}

/// `retraced` has the phases that have replayed another trace.
fn judged(a: &Plan, b: &Plan, retraced: &[usize]) -> Vec<Difference> {
    let mut found = Vec::new();
    let mut note = |what: String, texts: [String; 2]| {
        found.push(difference(Aspect::Workload, &what, texts));
    };
    if a.capacity != b.capacity {
        let texts = [&a.capacity, &b.capacity].map(describe::capacity);
        note("capacity".to_owned(), texts);
    }
    if a.values != b.values {
        let texts = [&a.values, &b.values].map(describe::values);
        note("values".to_owned(), texts);
    }
    for (before, now) in a.keys.spaces.iter().zip(&b.keys.spaces) {
        let is_inherited = before.values == a.values && now.values == b.values;
        if before.values != now.values && !is_inherited {
            let texts = [&before.values, &now.values].map(describe::values);
            note(format!("values of {}", now.name), texts);
        }
    }
    let text = |ttl| describe::ttl_setting(ttl).unwrap_or_else(|| "none".to_owned());
    let [before, now] = [a, b].map(|plan| plan.key_traffic.iter().flat_map(|one| &one.spaces));
    for ((before, now), space) in before.zip(now).zip(&b.keys.spaces) {
        if before.ttl != now.ttl {
            note(
                format!("ttl of {}", space.name),
                [before.ttl, now.ttl].map(text),
            );
        }
    }
    for (index, (before, now)) in a.phases.iter().zip(&b.phases).enumerate() {
        let (name, Some(before), Some(now)) = (&now.name, before.load(), now.load()) else {
            continue;
        };
        let ttls = [before, now].map(|load| match load.options.space_ttls.as_slice() {
            [] => std::slice::from_ref(&load.ttl),
            own => own,
        });
        if ttls[0] != ttls[1] {
            note(
                format!("ttl of {name}"),
                ttls.map(|all| Vec::from_iter(all.iter().copied().map(text)).join(", ")),
            );
        }
        let replaced = [before, now].map(|load| {
            let all = load.recorded.iter().flat_map(|trace| &trace.ttls);
            let all = all.map(|new| format!("{}={}", new.pattern, text(new.ttl)));
            all.reduce(|first, next| format!("{first}, {next}"))
                .unwrap_or("as recorded".to_owned())
        });
        if replaced[0] != replaced[1] {
            note(format!("TTLs of the trace of {name}"), replaced);
        }
        if let (Some(before), Some(now)) = (&before.recorded, &now.recorded)
            && retraced.contains(&index)
        {
            note(format!("trace of {name}"), [trace(before), trace(now)]);
        }
    }
    found
}

fn trace(recorded: &RecordedTrace) -> String {
    let name = recorded.file_name().display();
    let Some(content) = &recorded.content else {
        return name.to_string();
    };
    let checksum = content.xxh128.get(..8).unwrap_or(&content.xxh128);
    format!(
        "{name}, {}, {checksum}",
        format::bytes(content.bytes as f64)
    )
}

/// The indices of the phases that have replayed other traffic than in the baseline.
pub fn phases_with_other_trace(baseline: &Recording, candidate: &Recording) -> Vec<usize> {
    let phases = 0..baseline.first_plan().phases.len();
    phases
        .filter(|phase| has_other_trace(baseline, candidate, *phase))
        .collect()
}

fn load(recording: &Recording, phase: usize) -> Option<&Load> {
    recording.first_plan().phases.get(phase)?.load()
}

/// Whether misses of `load` are followed by requests that are not in its trace.
pub(crate) fn fills_misses(load: &Load) -> bool {
    load.operations.iter().any(|one| one.follow.is_some())
}

fn has_other_trace(baseline: &Recording, candidate: &Recording, phase: usize) -> bool {
    let (Some(load), Some(other)) = (load(baseline, phase), load(candidate, phase)) else {
        return false;
    };
    let (Some(before), Some(now)) = (&load.recorded, &other.recorded) else {
        return false;
    };
    if before.content.is_some() && now.content.is_some() {
        return before.content != now.content
            || before.format.comparable() != now.format.comparable();
    }
    // A simulation has no checksum of its trace, so the number of requests has to tell.
    let requests = |recording: &Recording, variant: usize| {
        let repetition = recording.variants.get(variant)?.repetitions.first()?;
        let one = repetition.phases.get(phase)?;
        let all = (!fills_misses(load)).then_some(one.operations);
        Some((one.hits.saturating_add(one.misses), all))
    };
    let mut variants = matching_variants(baseline, candidate).into_iter();
    before.file_name() != now.file_name()
        || load.until.elapsed().is_none()
            && variants.any(|(a, b)| requests(baseline, a) != requests(candidate, b))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_replay_is_comparable_with_any_other_capacity() {
        let plan = |capacity: &str| {
            let yaml =
                format!("capacity: {capacity}\nphases: [ replay: {{ file: a.txt, format: ids }} ]");
            cachebench_workload::parse(&yaml).unwrap()
        };
        for capacity in ["{ keys: 50 }", "{ bytes: 1mb }", "as_configured"] {
            assert_eq!(others(&plan("{ keys: 200 }"), &plan(capacity)), []);
        }
    }
}
