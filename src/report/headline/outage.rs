//! What clients noticed of events in a cluster: how long keys were not served, and what the cache held afterwards.

use super::draft::Draft;
use super::model::{Rating, Series};
use super::ranking::{self, Entry, labels, listing, values};
use super::run::{Run, Variant};
use super::subject::Subject;
use super::words::{counted, join, quoted};
use super::{faults, hit_ratio, phases, survival};
use cachebench_model::ClusterLoadExt as _;
use cachebench_model::plan::metric::{AnyMetric, Part, PhaseMeasure};
use cachebench_model::plan::{ClusterAction, ClusterNode, Phase};
use cachebench_model::recording::metric::Scope;
use cachebench_model::recording::outages::{
    DueRequests, ShardOutage, Symptom, Unobserved, longest_recovery_s,
};
use cachebench_model::recording::records::{EventRecord, Repetition};
use cachebench_model::stats::{Summary, format};
use cachebench_verdicts::findings::{Conclusion, Finding};

/// A smaller fall of the hit ratio is no effect of an event.
const FALL_MIN: f64 = 0.01;
/// A shorter time between a failover and the recovery is within the precision of both.
const LIBRARY_MIN_S: f64 = 0.5;

fn events<'a>(run: &Run<'a>) -> Vec<&'a EventRecord> {
    let repetitions = run.variants.iter().flat_map(|one| &one.record.repetitions);
    repetitions.flat_map(|one| &one.events).collect()
}

pub(super) fn has_happened(run: &Run<'_>) -> bool {
    !events(run).is_empty()
}

/// Returns the phases with events, and those that run in parallel with them.
fn eventful<'a>(run: &Run<'a>) -> Vec<&'a Phase> {
    let indices: Vec<usize> = (0..run.plan.phases.len()).collect();
    let steps =
        indices.chunk_by(|_, next| run.plan.phases.get(*next).is_some_and(|one| one.beside));
    // Sentinels and external clusters can fail over in a phase without planned events.
    let has_failed_over = |index: usize| {
        let mut repetitions = run
            .variants
            .iter()
            .flat_map(|variant| &variant.record.repetitions);
        repetitions.any(|repetition| {
            let phase = repetition.phases.get(index);
            phase.is_some_and(|phase| repetition.events_in(phase).next().is_some())
        })
    };
    let is_eventful =
        |index: &usize| phases::has_events(run.plan, *index) || has_failed_over(*index);
    let steps = steps.filter(|step| step.iter().any(is_eventful));
    steps
        .flatten()
        .filter_map(|index| run.plan.phases.get(*index))
        .collect()
}

/// Returns the largest value of `measure` in any phase with events, for each variant that has one, from low to high.
fn longest<'a>(run: &Run<'a>, measure: PhaseMeasure) -> Vec<Entry<'a>> {
    let phases = eventful(run);
    let entry = |variant: &Variant<'a>| {
        let times = phases
            .iter()
            .filter_map(|phase| variant.value(Scope::phase(&phase.name).metric(measure)));
        Some(Entry {
            variant: *variant,
            value: times.reduce(f64::max)?,
        })
    };
    let mut entries: Vec<Entry<'a>> = run.variants.iter().filter_map(entry).collect();
    entries.sort_by(|a, b| a.value.total_cmp(&b.value));
    entries
}

/// An event with the outages that it explains, of which there is at least one.
struct Cause<'a> {
    event: &'a EventRecord,
    outages: Vec<ShardOutage>,
}

impl Cause<'_> {
    fn longest_s(&self) -> f64 {
        longest_recovery_s(&self.outages).unwrap_or(0.0)
    }
}

fn causes(repetition: &Repetition) -> impl Iterator<Item = Cause<'_>> {
    let all = repetition.events.iter().map(|event| Cause {
        event,
        outages: repetition.outages_after(event),
    });
    all.filter(|cause| !cause.outages.is_empty())
}

/// Of equally long ones, it returns the first.
fn longest_cause<'a>(causes: impl Iterator<Item = Cause<'a>>) -> Option<Cause<'a>> {
    causes.min_by(|a, b| b.longest_s().total_cmp(&a.longest_s()))
}

/// Returns for each variant with a `recovery` the mean of its longest outages after events, from low to high.
fn after_events<'a>(run: &Run<'a>) -> Vec<Entry<'a>> {
    let mut entries = longest(run, PhaseMeasure::Recovery);
    for entry in &mut entries {
        let repetitions = entry.variant.record.repetitions.iter();
        let times_s: Vec<f64> = repetitions
            .map(|repetition| {
                causes(repetition)
                    .map(|cause| cause.longest_s())
                    .fold(0.0, f64::max)
            })
            .collect();
        let has_ended = times_s.iter().all(|time_s| time_s.is_finite());
        entry.value = if has_ended {
            Summary::of(&times_s).map_or(0.0, |summary| summary.mean)
        } else {
            f64::INFINITY
        };
    }
    entries.sort_by(|a, b| a.value.total_cmp(&b.value));
    entries
}

/// Explains the loss of keys in spite of replicas: a master that was restarted kept its slots.
pub(super) fn empty_master(run: &Run<'_>) -> Option<String> {
    let (_, replicas) = run.plan.target.cluster_size()?;
    let repetition = run.variants.first()?.record.repetitions.first()?;
    let load = repetition
        .cluster
        .as_ref()
        .filter(|_| replicas > 0 && !run.is_compared)?;
    let kept = if load.has_hash_slots() {
        "kept its slots"
    } else {
        "stayed the master"
    };
    run.plan.events.iter().find_map(|event| {
        let ClusterAction::Restart(node @ ClusterNode::Master(_)) = &event.deed else {
            return None;
        };
        let name = node.to_string();
        let mut done = repetition.events.iter().filter(|one| one.failure.is_none());
        let restart = done.find(|one| one.what == event.deed.to_string())?;
        let index = load.nodes.iter().position(|one| *one == name)?;
        let own = load.owners.iter().find(|slots| slots.node == index)?;
        let mut owners = load.owners.iter().filter(|slots| (slots.first..=slots.last).contains(&own.first));
        let is_served = repetition.outages().list.iter().all(|outage| outage.has_ended || outage.end_s() < restart.at_s);
        (owners.all(|slots| slots.node == index) && is_served)
            .then(|| format!("{} restarted empty before a replica had taken over, so it {kept}, and its replicas get the empty cache too.", super::capitalized(&name)))
    })
}

/// Names the events, as in `“kill master 1”`.
fn named<'a>(events: impl Iterator<Item = &'a EventRecord>) -> Vec<String> {
    let mut names: Vec<String> = Vec::new();
    for name in events.map(|event| quoted(&event.what)) {
        if !names.contains(&name) {
            names.push(name);
        }
    }
    names
}

pub(super) fn tell(run: &Run<'_>, draft: &mut Draft) {
    eventful(run)
        .iter()
        .for_each(|phase| draft.about(Some(&phase.name)));
    let recoveries = longest(run, PhaseMeasure::Recovery);
    let mut subject = Subject::of_phase(run.plan, "", PhaseMeasure::Recovery);
    subject.place.clear();
    cite_recovery(run, draft);
    ranking::show(run, &subject, &recoveries, false, draft);
    let due = due_requests(run, draft);
    let sentence = match (interruption(run), run.variants.as_slice()) {
        (Some(sentence), _) if due.is_some() => sentence,
        (Some(sentence), [only]) if !run.is_compared && only.total(PhaseMeasure::Errors) > 0.0 => {
            draft.find(faults::all_failures(run));
            let failed = counted(only.total(PhaseMeasure::Errors), "request");
            format!(
                "{}; {failed} failed{}.",
                sentence.trim_end_matches('.'),
                run.each()
            )
        }
        (Some(sentence), _) => sentence,
        (None, _) => undisturbed(run, &recoveries, draft),
    };
    draft.say(sentence);
    let replaced = new_master(run, draft);
    draft.say(replaced);
    draft.say(due);
    let losses = survival::losses(run, draft);
    let told = losses.or_else(|| hits_afterwards(run, draft));
    draft.say(told);
    draft.add(empty_master(run));
}

fn finding(run: &Run<'_>, due: DueRequests) -> Finding {
    Finding::concluding(
        run.recording,
        Scope::ALL.metric(PhaseMeasure::Recovery),
        Conclusion::Outage { due },
    )
}

/// Says what became of the requests that were due between the events and the recovery. Several variants have that with their events.
fn due_requests(run: &Run<'_>, draft: &mut Draft) -> Option<String> {
    let variant = run.variants.first().filter(|_| !run.is_compared)?;
    let due = variant.record.due_after_events()?;
    let repetitions = variant.record.repetitions.len();
    let failed = variant.total(PhaseMeasure::Errors) * repetitions as f64;
    draft.find(finding(run, due));
    if failed.round() as u64 == due.failed {
        draft.find(faults::all_failures(run));
    }
    let mut cite = |name, value, say: fn(f64) -> String| {
        let variant = *variant;
        draft.cite_derived(name, &[Entry { variant, value }], say);
    };
    let count = |value: f64| format::count(value as u64);
    cite("due", due.all() as f64, count);
    cite("in time", due.in_time as f64, count);
    cite("late", due.late as f64, count);
    if due.late > 0 {
        cite("latest", due.latest_s, format::seconds);
    }
    if failed.round() as u64 != due.failed || due.failed == 0 || repetitions > 1 {
        cite("failed", due.failed as f64, count);
    }
    let count_after_events = |repetition: &Repetition| {
        repetition
            .outages()
            .episodes()
            .filter(|episode| episode.has_event())
            .count()
    };
    let outages: usize = variant
        .record
        .repetitions
        .iter()
        .map(count_after_events)
        .sum();
    let when = match repetitions {
        _ if outages > repetitions => format!("during the {outages} outages"),
        1 => "meanwhile".to_owned(),
        all => format!("meanwhile in all {all} repetitions"),
    };
    Some(format!("{}.", due.told(&when)))
}

/// Gives the time that the cluster itself has needed, if a client library has needed clearly more.
pub(super) fn new_master(run: &Run<'_>, draft: &mut Draft) -> Option<String> {
    let entry = |variant: &Variant<'_>| {
        let planned = run.plan.variants.get(variant.index)?;
        (!run.plan.client_of(planned).is_plain()).then_some(())?;
        let outages = variant
            .record
            .repetitions
            .iter()
            .flat_map(causes)
            .flat_map(|cause| cause.outages);
        let replaced = outages.filter_map(|outage| Some((outage.new_master_s?, outage.length_s)));
        let later = replaced.filter(|(named_s, length_s)| length_s - named_s > LIBRARY_MIN_S);
        later.map(|(named_s, _)| named_s).reduce(f64::max)
    };
    let entries = run.variants.iter().filter_map(|variant| {
        Some(Entry {
            variant: *variant,
            value: entry(variant)?,
        })
    });
    let entries: Vec<Entry<'_>> = entries.collect();
    draft.cite_derived("new master", &entries, format::seconds);
    let times_s = || entries.iter().map(|entry| entry.value);
    let least = format::seconds(times_s().reduce(f64::min)?);
    let most = format::seconds(times_s().reduce(f64::max)?);
    let place = run.with(&labels(&entries));
    let time = format::range(&least, &most);
    Some(format!(
        "The cluster itself had a new master after {time}{place}; the rest of the time is the client library's."
    ))
}

/// Begins the answer with the longest outage that no event explains.
pub(super) fn tell_unexplained(run: &Run<'_>, draft: &mut Draft) {
    let outages = run.variants.iter().flat_map(|variant| {
        let own = run
            .recording
            .unexplained_outages(variant.record)
            .into_iter();
        own.map(move |found| (variant.label, found))
    });
    let outages: Vec<_> = outages.collect();
    let Some((label, found)) = outages
        .iter()
        .max_by(|a, b| a.1.outage.length_s.total_cmp(&b.1.outage.length_s))
    else {
        return;
    };
    let longest = &found.outage;
    let others = match outages.len() {
        1 => String::new(),
        count => {
            let all_s = outages.iter().map(|(_, found)| found.outage.length_s).sum();
            format!(
                ", in the longest of {count} outages that took {} together",
                format::seconds(all_s)
            )
        }
    };
    let is_bench = run.recording.is_plain_bench();
    let place = if is_bench || run.plan.loads().count() == 1 {
        "the load".to_owned()
    } else {
        format!("phase {}", quoted(&found.phase.name))
    };
    // The first screen of `bench` has the stall in a table instead.
    if let Some(due) = found.requests
        && due.all() > 0
        && (!is_bench || longest.symptom != Symptom::Silence)
    {
        draft.find(finding(run, due));
        draft.begin_with(format!("{}.", due.told("meanwhile")));
    }
    if found.ends_with_timeout {
        draft.begin_with("That outage ended when `timeouts.request` made the clients reconnect, so a lower timeout may shorten it.".to_owned());
    }
    draft.begin_with(format!(
        "The {} {place}{}{others}.",
        longest.told(found.phase.started_s),
        run.with(&[label])
    ));
    let variant = run.is_compared.then_some(*label);
    draft.figure(
        "longest outage",
        format::seconds(longest.length_s),
        variant,
        Rating::Bad,
    );
}

pub(super) fn cite_recovery(run: &Run<'_>, draft: &mut Draft) {
    let head = match eventful(run).as_slice() {
        [only] => run.subject(only, PhaseMeasure::Recovery).series(),
        _ => Series {
            name: "recovery".to_owned(),
            ..Series::default()
        },
    };
    draft.cite_as(head, &longest(run, PhaseMeasure::Recovery), |one| {
        format::seconds(one.value)
    });
}

/// Says what the events did to the first of the `wanted` metrics, if another one is the same measure before them. Returns the place
/// of that one.
pub(super) fn tell_change(
    run: &Run<'_>,
    wanted: &[Subject<'_>],
    draft: &mut Draft,
) -> Option<usize> {
    let after = wanted.first()?;
    let AnyMetric::Phase(phase, part, measure) = after.metric? else {
        return None;
    };
    let [event] = run.plan.events.as_slice() else {
        return None;
    };
    (event.phase <= phase
        && has_happened(run)
        && events(run).iter().all(|one| one.failure.is_none()))
    .then_some(())?;
    let (place, earlier) =
        wanted
            .iter()
            .enumerate()
            .find_map(|(place, one)| match one.metric? {
                AnyMetric::Phase(index, _, same) if same == measure && index < event.phase => {
                    Some((place, index))
                }
                _ => None,
            })?;
    // Operations are numbered within their phase.
    (!matches!(part, Part::Operation(_))).then_some(())?;
    let before = Subject::of(run.plan, AnyMetric::Phase(earlier, part, measure))?;
    let (old, new) = (
        ranking::contenders(run, &before),
        ranking::contenders(run, after),
    );
    old.first().and(new.first())?;
    ranking::note(run, after, draft);
    ranking::note(run, &before, draft);
    ranking::show(run, after, &new, false, draft);
    draft.cite(run, wanted.get(place)?);
    let has_fallen = measure == PhaseMeasure::HitRatio
        && new.iter().all(|one| {
            one.variant
                .value(before.selector)
                .is_some_and(|old| one.value < old - FALL_MIN)
        });
    let [from, to] = [&old, &new].map(|entries| listing(run, entries, |value| after.format(value)));
    let verb = if has_fallen { "fell" } else { "went" };
    draft.say(format!(
        "After {}, the {}{} {verb} from {} to {}.",
        quoted(&event.deed.to_string()),
        after.noun,
        after.part,
        from.trim_start_matches("from "),
        to.trim_start_matches("from ")
    ));
    let has_evicted = new.iter().all(|one| {
        one.variant
            .figures
            .evicted_keys
            .is_some_and(|keys| keys.min > 0.0)
    });
    if has_fallen && has_evicted && matches!(event.deed, ClusterAction::Failover { .. }) {
        draft.add("A replica does not see its master's reads, so after a failover it does not know which keys were popular on the master.".to_owned());
    }
    Some(place)
}

/// Says for how long events interrupted the requests; `None` if they did not.
pub(super) fn interruption(run: &Run<'_>) -> Option<String> {
    let repetitions = || {
        run.variants
            .iter()
            .flat_map(|variant| &variant.record.repetitions)
    };
    let cause = longest_cause(repetitions().flat_map(causes))?;
    let entries = after_events(run);
    if run.is_compared && !entries.is_empty() {
        let longest = repetitions().filter_map(|repetition| longest_cause(causes(repetition)));
        let names = named(longest.map(|cause| cause.event));
        let after = match names.as_slice() {
            [only] => only.as_str(),
            _ => "an event",
        };
        return Some(of_variants(run, &entries, after));
    }
    // While a cluster is down, the keys of the other masters are not served either.
    let first = cause.outages.first()?;
    let keys = match &first.shard {
        Some(shard)
            if cause
                .outages
                .iter()
                .all(|outage| outage.shard == first.shard) =>
        {
            format!("the keys of {shard}")
        }
        _ => "all keys".to_owned(),
    };
    let what = quoted(&cause.event.what);
    let longest = match named(repetitions().flat_map(causes).map(|cause| cause.event)).len() {
        1 => "",
        _ => ", the longest time after any event",
    };
    let time = entries
        .first()
        .map_or(cause.longest_s(), |entry| entry.value);
    let own = &run.variants.first()?.record.repetitions;
    let down = own
        .iter()
        .filter(|repetition| causes(repetition).any(|cause| cause.longest_s().is_infinite()))
        .count();
    let (mean, some) = match own.len() {
        1 => ("", String::new()),
        all => (" on average", format!(" in {down} of {all} repetitions")),
    };
    let delay_s = first.at_s - cause.event.at_s;
    Some(if time.is_infinite() {
        format!("After {what}, the phase ended before {keys} were served again{some}.")
    } else if delay_s > 0.0 {
        format!(
            "After {what}, {keys} were served for another {}, and then not for {}{mean}{longest}.",
            format::seconds(delay_s),
            format::seconds(time)
        )
    } else {
        format!(
            "After {what}, it took {}{mean} until {keys} were served again{longest}.",
            format::seconds(time)
        )
    })
}

fn of_variants(run: &Run<'_>, entries: &[Entry<'_>], after: &str) -> String {
    let (served, down) = entries.split_at(entries.partition_point(|one| one.value.is_finite()));
    let say = |time: f64| match time > 0.0 {
        true => format::seconds(time),
        false => "no interruption".to_owned(),
    };
    let never = format!("never before the phase ended{}", run.with(&labels(down)));
    let times = match (listing(run, served, say), down) {
        (_, _) if served.is_empty() => never,
        (times, []) => times,
        (times, _) => format!("{times}; {never}"),
    };
    format!("Time from {after} until all keys were served again: {times}.")
}

/// Describes events that interrupted no requests, as far as the run can know that.
fn undisturbed(run: &Run<'_>, recoveries: &[Entry<'_>], draft: &mut Draft) -> String {
    let events = events(run);
    let names = named(events.iter().copied());
    let names = if names.len() > 2 {
        counted(names.len() as f64, "event")
    } else {
        join(&names)
    };
    if events.iter().all(|event| event.failure.is_some()) {
        return "No event succeeded, so the run shows no outage.".to_owned();
    }
    if recoveries.is_empty() {
        let has_skipped = |repetition: &Repetition| {
            repetition
                .outages()
                .unobserved
                .values()
                .any(|why| *why == Unobserved::SkippedEvent)
        };
        return if run
            .variants
            .iter()
            .flat_map(|variant| &variant.record.repetitions)
            .any(has_skipped)
        {
            format!("No outage followed {names}.")
        } else {
            format!(
                "The outage after {names} is unknown, because no request went to the affected keys."
            )
        };
    }
    let mut slowest = longest(run, PhaseMeasure::LatencyMax);
    slowest.reverse();
    let failed = run
        .variants
        .iter()
        .any(|one| one.total(PhaseMeasure::Errors) > 0.0);
    let what = if failed {
        "Keys were served without an interruption"
    } else {
        "No request failed"
    };
    let Some(Entry { variant, value }) = slowest.first().copied() else {
        return format!("{what} during {names}.");
    };
    draft.cite_derived("slowest request", &slowest, format::seconds);
    let label = run.is_compared.then_some(variant.label);
    draft.figure(
        "slowest request",
        format::seconds(value),
        label,
        Rating::Neutral,
    );
    let is_starved = |phase: &&Phase| {
        run.recording
            .starved(variant.record, Some(&phase.name))
            .is_some()
    };
    let busy = if eventful(run).iter().any(is_starved) {
        ", on a busy machine"
    } else {
        ""
    };
    format!(
        "{what} during {names}; the slowest request took {}{}{busy}.",
        format::seconds(value),
        run.with(&[variant.label])
    )
}

/// Gives the hit ratio of the last phase with or after events, if it is lower than before them.
fn hits_afterwards(run: &Run<'_>, draft: &mut Draft) -> Option<String> {
    let first = run.plan.events.iter().map(|event| event.phase).min()?;
    let is_before = |subject: &Subject<'_>| {
        let mut before = run.plan.phases.iter().take(first);
        before.any(|phase| Some(phase.name.as_str()) == subject.phase)
    };
    let (before, after): (Vec<_>, Vec<_>) =
        hit_ratio::subjects(run).into_iter().partition(is_before);
    let lowest = |subject: &Subject<'_>| {
        values(run, subject)
            .iter()
            .map(|one| one.value)
            .fold(1.0, f64::min)
    };
    let after = after
        .iter()
        .rev()
        .find(|one| lowest(one) < before.last().map_or(1.0, lowest) - FALL_MIN)?;
    match before.last() {
        Some(before) if !run.is_compared => {
            ranking::side_by_side(run, &[before.clone(), after.clone()], draft)
        }
        _ => ranking::list(run, after, draft),
    }
}

#[cfg(test)]
mod tests {
    use cachebench_model::plan::{Action, LostReplies};
    use cachebench_model::recording::fixture;
    use cachebench_model::recording::outages::{DueRequests, Outage, OutageKind};
    use cachebench_model::recording::records::Recording;

    fn answer(client: &str, new_master_s: f64) -> String {
        crate::headline::of(&failover(client, new_master_s)).text()
    }

    fn failover(client: &str, new_master_s: f64) -> Recording {
        let mut recording = fixture::failover();
        recording.plan = cachebench_workload::parse(&format!(
            "target: {{ embedded-cluster: {{ replicas: 1 }} }}\n{client}\nkeys: 10\nphases: [ save, mix: {{ operations: get, for: 30s }} ]\n\
             events: [ {{ phase: mix, at: 10s, kill: master 1 }} ]"
        ))
        .unwrap();
        recording.variants[0].repetitions[0].phases[1].outages = Some(vec![Outage {
            at_s: 7.6,
            length_s: 1.9,
            has_ended: true,
            kind: OutageKind::Event,
            old_rate_s: None,
            new_master_s: Some(new_master_s),
            requests: Some(DueRequests {
                in_time: 600,
                late: 94,
                failed: 263,
                limit_s: 0.02,
                latest_s: 1.5,
            }),
        }]);
        recording
    }

    #[test]
    fn dropped_replies_are_named_before_the_recovery() {
        let mut recording = failover("client: ioredis-6", 1.0);
        let Action::Load(load) = &mut recording.plan.phases[1].action else {
            panic!("a pause");
        };
        load.lost_replies = LostReplies::First;
        let first = &crate::headline::of(&recording).sentences[0];
        assert!(
            first.starts_with("cachebench itself dropped replies in “mix”"),
            "{first}"
        );
    }

    #[test]
    fn an_outage_in_another_phase_is_not_the_recovery_from_an_event() {
        let mut recording = failover("", 1.0);
        let phases = &mut recording.variants[0].repetitions[0].phases;
        phases[0].outages = Some(vec![Outage {
            has_ended: false,
            kind: OutageKind::Silence,
            ..phases[1].outages.clone().unwrap().remove(0)
        }]);
        let told = crate::headline::of(&recording).text();
        assert!(
            told.contains("After “kill master 1”, it took 1.9 s until"),
            "{told}"
        );
    }

    #[test]
    fn an_outage_that_ends_with_the_request_timeout_says_so() {
        let names_timeout = |length_s| {
            let mut recording = failover("", 1.0);
            let phases = &mut recording.variants[0].repetitions[0].phases;
            phases[0].outages = Some(vec![Outage {
                at_s: 1.0,
                length_s,
                kind: OutageKind::Unreachable,
                ..phases[1].outages.clone().unwrap().remove(0)
            }]);
            phases[0].started_s = -30.0;
            phases[0].elapsed_s = 29.0;
            phases[0].errors.insert("timeout".to_owned(), 1);
            crate::headline::of(&recording)
                .text()
                .contains("ended when `timeouts.request` made")
        };
        assert_eq!([10.1, 4.0].map(names_timeout), [true, false]);
    }

    #[test]
    fn every_request_that_was_due_during_a_failover_is_accounted_for() {
        let told = answer("", 1.0);
        let expected = "Of the 957 requests that were due meanwhile, 600 succeeded in time (within 20 ms), 94 succeeded late (after up to \
                        1.5 s), and 263 failed.";
        assert!(told.contains(expected), "{told}");
    }

    #[test]
    fn the_time_of_the_cluster_is_given_only_if_a_library_has_needed_longer() {
        let has_both = |client, named_s| {
            answer(client, named_s).contains("The cluster itself had a new master after 1 s")
        };
        assert!(has_both("client: ioredis-6", 1.0));
        assert!(!has_both("", 1.0));
        assert!(!answer("client: ioredis-6", 1.8).contains("The cluster itself"));
    }
}
