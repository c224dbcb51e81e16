//! Words what clients noticed of events in a cluster: how long keys were not served, and what the cache held afterwards.

use super::model::Series;
use super::ranking::listing;
use super::run::{Entry, Run};
use super::subject::Subject;
use super::words::{capitalized, join, quoted};
use super::{risk, single, survival};
use cachebench_model::plan::metric::{AnyMetric, PhaseMeasure};
use cachebench_model::plan::{ClusterAction, ClusterNode};
use cachebench_model::recording::metric::{Scope, Selector};
use cachebench_model::recording::outages::{DueRequests, Symptom, Unobserved};
use cachebench_model::recording::records::{EventRecord, PhaseRecord, Repetition};
use cachebench_model::recording::recovery::Unexplained;
use cachebench_model::stats::format;
use cachebench_support::lists::distinct;
use cachebench_support::words::counted;
use cachebench_verdicts::findings::outage::{self, Cause, causes, eventful, events};
use cachebench_verdicts::findings::topic::Topic;
use cachebench_verdicts::findings::{Conclusion, Finding, Value, phases};

/// A smaller fall of the hit ratio is no effect of an event.
const FALL_MIN: f64 = 0.01;
/// A shorter time between a failover and the recovery is within the precision of both.
const LIBRARY_MIN_S: f64 = 0.5;

/// Of equally long ones, it returns the first.
fn longest_cause<'a>(causes: impl Iterator<Item = Cause<'a>>) -> Option<Cause<'a>> {
    causes.min_by(|a, b| b.longest_s().total_cmp(&a.longest_s()))
}

/// Explains the loss of keys in spite of replicas: a master that was restarted kept its slots.
fn empty_master(run: &Run<'_>) -> Option<String> {
    let (_, replicas) = run.plan.target.cluster_size()?;
    let repetition = run.variants.first()?.record.repetitions.first()?;
    let load = repetition.cluster.as_ref()?;
    if replicas == 0 || run.is_compared {
        return None;
    }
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
        let mut done = repetition.events.iter().filter(|done| done.failure.is_none());
        let restart = done.find(|done| done.what == event.deed.to_string())?;
        let index = load.nodes.iter().position(|node| *node == name)?;
        let own = load.owners.iter().find(|slots| slots.node == index)?;
        let mut owners = load.owners.iter().filter(|slots| (slots.first..=slots.last).contains(&own.first));
        let is_served = repetition.outages().list.iter().all(|outage| outage.has_ended || outage.end_s() < restart.at_s);
        (owners.all(|slots| slots.node == index) && is_served)
            .then(|| format!("{} restarted empty before a replica had taken over, so it {kept}, and its replicas copy the empty cache.", capitalized(&name)))
    })
}

/// Names the events, as in `“kill master 1”`.
fn named<'a>(events: impl Iterator<Item = &'a EventRecord>) -> Vec<String> {
    distinct(events.map(|event| quoted(&event.what)))
}

pub(super) fn tell(run: &Run<'_>, finding: &Finding) -> Vec<String> {
    let outage = interruption(run, &finding.values).unwrap_or_else(|| undisturbed(run, finding));
    let others = [
        tell_due_requests(run, finding),
        single::values(run, &losses(run)),
        empty_master(run),
        risk::tell_kept_writes(run),
    ];
    std::iter::once(outage)
        .chain(others.into_iter().flatten())
        .collect()
}

/// Adds the events to an answer with the metrics that the workload names.
pub(super) fn tell_beside(run: &Run<'_>) -> Option<String> {
    if run.plan.answer.is_empty() || run.topic == Topic::Outage || cause(run).is_some() {
        return None;
    }
    interruption(run, &outage::finding(run.recording).values)
}

/// What has caused the figures of an answer that is about something else than the outage.
pub(super) fn cause(run: &Run<'_>) -> Option<String> {
    if run.plan.answer.is_empty() || run.topic == Topic::Outage {
        return None;
    }
    empty_master(run)
}

/// Whether the sentence about the requests that were due during the outages has all failed requests of the run.
pub(super) fn has_told_failures(run: &Run<'_>) -> bool {
    let failed: u64 = run.variants[0]
        .record
        .phases()
        .map(PhaseRecord::failed)
        .sum();
    matches!(run.deciding().map(|finding| &finding.conclusion), Some(Conclusion::Outage { due: Some(due) }) if due.failed == failed)
}

/// Says what became of the requests that were due between the events and the recovery. Several variants have that with their events.
fn tell_due_requests(run: &Run<'_>, finding: &Finding) -> Option<String> {
    let Conclusion::Outage { due: Some(due) } = finding.conclusion else {
        return None;
    };
    let repetitions = &run.variants[0].record.repetitions;
    let after_events = |repetition: &Repetition| {
        repetition
            .outages()
            .episodes()
            .filter(|episode| episode.has_event())
            .count()
    };
    let outages: usize = repetitions.iter().map(after_events).sum();
    let when = match repetitions.len() {
        all if outages > all => format!("during the {outages} outages"),
        1 => "meanwhile".to_owned(),
        all => format!("meanwhile in all {all} repetitions"),
    };
    Some(format!("{}.", due.told(&when)))
}

pub(super) fn series(run: &Run<'_>, finding: &Finding, due: Option<DueRequests>) -> Vec<Series> {
    let head = match eventful(run.recording)[..] {
        [only] => run.subject(only, PhaseMeasure::Recovery).head(),
        _ => Series::named("recovery"),
    };
    let mut all = vec![head.with(
        &run.entries(&outage::largest(run.recording, PhaseMeasure::Recovery)),
        format::seconds,
    )];
    if let Some(due) = due {
        let mut counts = vec![
            ("requests due", due.all()),
            ("in time", due.in_time),
            ("late", due.late),
        ];
        counts.extend(
            (!has_told_failures(run) || due.failed == 0 || run.is_repeated())
                .then_some(("failed", due.failed)),
        );
        all.extend(counts.into_iter().map(|(name, count)| Series {
            values: vec![(0, format::count(count))],
            ..Series::named(name)
        }));
    } else if interruption(run, &finding.values).is_none() {
        all.push(Series::named("slowest request").with(&slowest(run), format::seconds));
    }
    all
}

/// The time that the cluster itself has needed, where a client library has needed clearly more.
pub(super) fn series_beside(run: &Run<'_>) -> Option<Series> {
    let entries = run.each_variant(|variant| {
        let outages = variant
            .record
            .repetitions
            .iter()
            .flat_map(causes)
            .flat_map(|cause| cause.outages);
        let later = outages.filter_map(|outage| {
            outage
                .new_master_s
                .filter(|named_s| outage.length_s - named_s > LIBRARY_MIN_S)
        });
        if run.experiment.plan(variant.index).client.is_plain() {
            return None;
        }
        later.reduce(f64::max)
    });
    (!entries.is_empty()).then(|| Series {
        note: Some("New master: the time until a replica took over, if the client library needed clearly longer."),
        ..Series::named("new master").with(&entries, format::seconds)
    })
}

/// The outages that no event explains, each with its variant. The longest comes first.
fn unexplained<'a>(run: &Run<'a>) -> Vec<(&'a str, Unexplained<'a>)> {
    let mut all = Vec::new();
    for variant in &run.variants {
        all.extend(
            run.recording
                .unexplained_outages(variant.record)
                .into_iter()
                .map(|found| (variant.label, found)),
        );
    }
    all.sort_by(|a, b| b.1.outage.length_s.total_cmp(&a.1.outage.length_s));
    all
}

/// The first screen of `bench` has the requests of a stall in a table instead.
fn due_in(run: &Run<'_>, found: &Unexplained<'_>) -> Option<DueRequests> {
    found.requests.filter(|due| {
        due.all() > 0
            && (!run.recording.is_plain_bench() || found.outage.symptom != Symptom::Silence)
    })
}

pub(super) fn unexplained_finding(run: &Run<'_>) -> Option<Finding> {
    let due = Some(due_in(run, &unexplained(run).first()?.1)?);
    Some(Finding::concluding(
        run.recording,
        Scope::ALL.metric(PhaseMeasure::Recovery),
        Conclusion::Outage { due },
    ))
}

/// Tells the longest outage that no event explains.
pub(super) fn tell_unexplained(run: &Run<'_>) -> Option<String> {
    let outages = unexplained(run);
    let (label, found) = outages.first()?;
    let place = if run.in_phase(&found.phase.name).is_empty() {
        "the load".to_owned()
    } else {
        format!("phase {}", quoted(&found.phase.name))
    };
    let mut told = format!(
        "The {} {place}{}",
        found.outage.told(found.phase.started_s),
        run.with(&[label])
    );
    if outages.len() > 1 {
        let all_s = outages.iter().map(|(_, found)| found.outage.length_s).sum();
        told += &format!(
            ", in the longest of {} outages that took {} together",
            outages.len(),
            format::seconds(all_s)
        );
    }
    told += ".";
    if found.ends_with_timeout {
        told += " That outage ended when `timeouts.request` made the clients reconnect, so a lower timeout may shorten it.";
    }
    told.extend(due_in(run, found).map(|due| format!(" {}.", due.told("meanwhile"))));
    Some(told)
}

/// Says what the only event has done to a metric, whose `values` are those before and after it.
pub(super) fn tell_change(run: &Run<'_>, subject: &Subject<'_>, values: [&[Value]; 2]) -> String {
    let (event, [old, new]) = (
        &run.plan.events[0].deed,
        values.map(|values| run.entries(values)),
    );
    let is_lower = |entry: &Entry<'_>| {
        old.iter().any(|old| {
            old.variant.index == entry.variant.index && entry.value < old.value - FALL_MIN
        })
    };
    let has_fallen = matches!(
        subject.selector,
        Selector::Requests(_, PhaseMeasure::HitRatio)
    ) && new.iter().all(is_lower);
    let [from, to] =
        [&old, &new].map(|entries| listing(run, entries, |value| subject.format(value)));
    let verb = if has_fallen { "fell" } else { "went" };
    let mut told = format!(
        "After {}, the {}{} {verb} from {from} to {to}.",
        quoted(&event.to_string()),
        subject.noun,
        subject.part_after("of")
    );
    let has_evicted = |entry: &Entry<'_>| entry.variant.evicted() > Some(0.0);
    if has_fallen && new.iter().all(has_evicted) && matches!(event, ClusterAction::Failover { .. })
    {
        told += " The cause is that new keys filled the cache, and the former replica did not know which keys to keep, because it had not seen its master's reads.";
    }
    told
}

/// Says for how long events interrupted the requests; `None` if they did not.
fn interruption(run: &Run<'_>, times: &[Value]) -> Option<String> {
    let repetitions = || run.recording.repetitions();
    let cause = longest_cause(repetitions().flat_map(causes))?;
    let entries = run.entries(times);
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
    let (served, down) = entries.split_at(entries.partition_point(|entry| entry.value.is_finite()));
    let never = format!(
        "the phase ended before all keys were served again{}",
        run.with_all(down)
    );
    let times = format!(
        "the time until all keys were served again was {}",
        listing(run, served, format::seconds)
    );
    match (served, down) {
        ([], _) => format!("After {after}, {never}."),
        (_, []) => format!("After {after}, {times}."),
        _ => format!(
            "After {after}, {times};{}, that had not happened when the test ended.",
            run.with_all(down)
        ),
    }
}

/// Describes events that interrupted no requests, as far as the run can know that.
fn undisturbed(run: &Run<'_>, finding: &Finding) -> String {
    let names = named(events(run.recording));
    let names = if names.len() > 2 {
        counted(names.len() as u64, "event")
    } else {
        join(&names)
    };
    if events(run.recording).all(|event| event.failure.is_some()) {
        return "No event succeeded, so the run shows no outage.".to_owned();
    }
    if finding.values.is_empty() {
        let has_skipped = |repetition: &Repetition| {
            repetition
                .outages()
                .unobserved
                .values()
                .any(|why| *why == Unobserved::SkippedEvent)
        };
        return if run.recording.repetitions().any(has_skipped) {
            format!("No outage followed {names}.")
        } else {
            format!(
                "The outage after {names} is unknown, because no request went to the affected keys."
            )
        };
    }
    let what = if run
        .affected(|variant| variant.total(PhaseMeasure::Errors))
        .is_empty()
    {
        "No request failed"
    } else {
        "Keys were served without an interruption"
    };
    let slowest = slowest(run);
    let Some(Entry { variant, value }) = slowest.iter().max_by(|a, b| a.value.total_cmp(&b.value))
    else {
        return format!("{what} during {names}.");
    };
    let is_starved = eventful(run.recording).iter().any(|phase| {
        run.recording
            .starved(variant.record, Some(&phase.name))
            .is_some()
    });
    let busy = if is_starved {
        ", on a busy machine"
    } else {
        ""
    };
    format!(
        "{what} during {names}; the slowest request took {}{}{busy}.",
        format::seconds(*value),
        run.with(&[variant.label])
    )
}

fn slowest<'a>(run: &Run<'a>) -> Vec<Entry<'a>> {
    run.entries(&outage::largest(run.recording, PhaseMeasure::LatencyMax))
}

/// The metrics that show what the cache has lost: the survival rates if one is below 100%, or else a hit ratio that has fallen.
pub(super) fn losses<'a>(run: &Run<'a>) -> Vec<Subject<'a>> {
    let lowest = |subject: &Subject<'_>| {
        run.variants
            .iter()
            .filter_map(|variant| variant.value(subject.selector))
            .fold(1.0, f64::min)
    };
    let groups = survival::groups(run);
    if let Some(group) = groups.iter().find(|group| lowest(group) < 1.0) {
        return if run.is_compared {
            vec![group.clone()]
        } else {
            groups
        };
    }
    let first = run.plan.events.iter().map(|event| event.phase).min();
    let hits = phases::metrics(run.recording, PhaseMeasure::HitRatio)
        .into_iter()
        .map(|metric| Subject::new(run.plan, metric));
    let (mut before, after): (Vec<_>, Vec<_>) =
        hits.partition(|subject| subject.metric.and_then(AnyMetric::phase) < first);
    let before = before.pop();
    let least = before.as_ref().map_or(1.0, lowest) - FALL_MIN;
    match after
        .into_iter()
        .rfind(|subject| first.is_some() && lowest(subject) < least)
    {
        Some(after) if run.is_compared => vec![after],
        Some(after) => before.into_iter().chain([after]).collect(),
        None => Vec::new(),
    }
}

#[cfg(test)]
mod tests {
    use cachebench_model::plan::{Action, LostReplies};
    use cachebench_model::recording::fixture;
    use cachebench_model::recording::outages::{DueRequests, ShardOutage, Symptom};
    use cachebench_model::recording::records::Recording;

    fn answer(client: &str, new_master_s: f64) -> String {
        crate::headline::of(&failover(client, new_master_s)).text()
    }

    fn failover(client: &str, new_master_s: f64) -> Recording {
        let mut recording = fixture::failover();
        recording.experiment = cachebench_workload::parse(&format!(
            "target: {{ embedded-cluster: {{ replicas: 1 }} }}\n{client}\nkeys: 10\nphases: [ save, mix: {{ operations: get, for: 30s }} ]\n\
             events: [ {{ phase: mix, at: 10s, kill: master 1 }} ]"
        ))
        .unwrap();
        let outage = &mut outages(&mut recording)[0];
        outage.new_master_s = Some(new_master_s);
        let requests = DueRequests {
            in_time: 600,
            late: 94,
            failed: 263,
            limit_s: 0.02,
            latest_s: 1.5,
        };
        outage.requests.insert("mix".to_owned(), requests);
        recording
    }

    fn outages(recording: &mut Recording) -> &mut Vec<ShardOutage> {
        let repetition = &mut recording.variants[0].repetitions[0];
        &mut repetition.outages.as_mut().unwrap().list
    }

    #[test]
    fn dropped_replies_are_named_beside_the_recovery() {
        let mut recording = failover("client: ioredis-6", 1.0);
        let Action::Load(load) = &mut recording.experiment.variants[0].plan.phases[1].action else {
            panic!("a pause");
        };
        load.lost_replies = LostReplies::First;
        let told = crate::headline::of(&recording).text();
        assert!(
            told.contains("cachebench itself dropped replies in “mix”"),
            "{told}"
        );
    }

    #[test]
    fn an_outage_in_another_phase_is_not_the_recovery_from_an_event() {
        let mut recording = failover("", 1.0);
        let silence = ShardOutage {
            symptom: Symptom::Silence,
            at_s: 0.1,
            length_s: 1.9,
            ..ShardOutage::default()
        };
        outages(&mut recording).insert(0, silence);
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
            let unreachable = ShardOutage {
                at_s: -29.0,
                length_s,
                has_ended: true,
                ..ShardOutage::default()
            };
            outages(&mut recording).insert(0, unreachable);
            let phases = &mut recording.variants[0].repetitions[0].phases;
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
            answer(client, named_s).contains("New master: the time until a replica took over")
        };
        assert!(has_both("client: ioredis-6", 1.0));
        assert!(!has_both("", 1.0));
        assert!(!answer("client: ioredis-6", 1.8).contains("New master"));
    }
}
