//! Whether acknowledged writes were lost. The answer denies it only for the writes that the run has checked.

use super::draft::Draft;
use super::run::Run;
use super::words::{capitalized, count, counted, join, list};
use crate::clients::loses_replies;
use cachebench_model::plan::metric::PhaseMeasure;
use cachebench_model::plan::{Operation, Phase, Plan, Ttl};
use cachebench_model::recording::metric::Scope;
use cachebench_model::recording::records::Repetition;
use cachebench_verdicts::findings::topic::Topic;

pub(super) fn tell(run: &Run<'_>, draft: &mut Draft) {
    let mut told: Vec<String> = lost(run, draft).into_iter().collect();
    let unread =
        run.affected(|variant| variant.read_back().map_or(0.0, |found| found.unread as f64));
    draft.cite_fault(run, "unread keys", &unread, count);
    told.extend(unread.first().map(|most| {
        format!(
            "{} with acknowledged writes could not be read at the end{}",
            counted(most.value, "key"),
            run.with_worst(&unread)
        )
    }));
    let duplicates = run.affected(|variant| variant.sum(PhaseMeasure::Duplicates));
    draft.cite_fault(run, "duplicates", &duplicates, count);
    let together = if run.each().is_empty() {
        ""
    } else {
        "in all repetitions together, "
    };
    if !told.is_empty() {
        draft.warn(capitalized(&format!("{together}{}.", told.join("; "))));
    } else if duplicates.is_empty() {
        tell_absence(run, draft);
    }
    if let Some(most) = duplicates.first() {
        let is_provoked = |phase: &Phase| {
            let own = Scope::phase(&phase.name).metric(PhaseMeasure::Duplicates);
            loses_replies(phase)
                || run
                    .variants
                    .iter()
                    .all(|variant| variant.value(own) <= Some(0.0))
        };
        let cause = if run.plan.phases.iter().all(is_provoked) {
            "in a separate test with replies that were dropped on purpose, "
        } else {
            ""
        };
        draft.say(capitalized(&format!(
            "{together}{cause}the server applied {} without an acknowledgement{}.",
            counted(most.value, "increment"),
            run.with_worst(&duplicates)
        )));
        if run.plan.phases.iter().any(loses_replies) {
            draft.note("Duplicates and failures include those after dropped replies.");
        }
    }
}

/// Says which writes were kept, for a run that has found no loss.
fn tell_absence(run: &Run<'_>, draft: &mut Draft) {
    let all = run
        .variants
        .iter()
        .map(|variant| variant.read_back().filter(|found| found.has_checked()));
    let Some(checked) = all.collect::<Option<Vec<_>>>() else {
        let is_expected =
            run.topic == Topic::Outage && run.plan.operations().any(Operation::may_change_data);
        return draft.add(is_expected.then(|| "The run did not check for lost writes.".to_owned()));
    };
    let unchecked = run.recording.commands_not_read_back();
    let of_counters = checked
        .iter()
        .flat_map(|found| &found.applied)
        .map(|applied| applied.record.undetermined as f64);
    let open: f64 = checked
        .iter()
        .map(|found| found.undetermined as f64)
        .chain(of_counters)
        .sum();
    let left_out: f64 = checked.iter().map(|found| found.left_out as f64).sum();
    let mut gaps = Vec::new();
    if !unchecked.is_empty() {
        gaps.push(format!("writes with {} were not checked", list(&unchecked)));
    } else if left_out > 0.0 {
        gaps.push(format!("{} could not be checked", counted(left_out, "key")));
    }
    let mut repetitions = run.variants.iter().flat_map(|one| &one.record.repetitions);
    if repetitions.any(|one| one.journal.as_ref().is_some_and(|one| one.is_partial)) {
        gaps.push("only some of the keys were checked".to_owned());
    }
    if open > 0.0 {
        gaps.push(format!(
            "{} may have been evicted, overwritten or lost",
            counted(open, "write")
        ));
    }
    let is_exact = checked.iter().all(|found| found.is_exact());
    let sentence = match (gaps.is_empty(), is_exact) {
        (false, _) => format!(
            "It is unknown whether writes were lost: {}. The others were kept.",
            join(&gaps)
        ),
        (true, true) => "No acknowledged write was lost.".to_owned(),
        (true, false) => "No key lost its last acknowledged write.".to_owned(),
    };
    match run.topic {
        Topic::Outage => draft.say(sentence),
        _ => draft.add(sentence),
    }
}

fn lost(run: &Run<'_>, draft: &mut Draft) -> Option<String> {
    let entries = run.affected(|variant| {
        let each = variant.record.repetitions.iter().map(|repetition| {
            let counted = repetition
                .phases
                .iter()
                .filter_map(|phase| Some(phase.applied?.lost));
            let read_back = repetition.read_back.as_ref().map_or(0, |found| found.lost);
            counted
                .fold(read_back, u64::saturating_add)
                .max(vanished(run.plan, repetition))
        });
        each.fold(0, u64::saturating_add) as f64
    });
    let most = entries.first()?;
    let mut found = entries.iter().map(|entry| entry.variant.read_back());
    let is_exact = run.recording.commands_not_read_back().is_empty()
        && found
            .all(|found| found.is_some_and(|found| found.is_exact() && found.undetermined == 0));
    let least = if is_exact { "" } else { "at least " };
    draft.cite_fault(run, "lost writes", &entries, |lost| {
        format!("{}{}", if lost > 0.0 { least } else { "" }, count(lost))
    });
    let verb = if most.value == 1.0 { "was" } else { "were" };
    Some(format!(
        "{least}{} {verb} lost{}",
        counted(most.value, "acknowledged write"),
        run.with_worst(&entries)
    ))
}

/// Returns the number of written keys that were missing at the end, if nothing but an event can have removed them. This finds
/// lost keys in runs that did not read them back.
fn vanished(plan: &Plan, repetition: &Repetition) -> u64 {
    let can_stay = plan.operations().all(Operation::only_adds)
        && plan
            .loads()
            .all(|load| load.ttl == Ttl::None && load.recorded.is_none())
        && repetition.maxmemory_bytes == 0
        && repetition
            .samples
            .iter()
            .all(|one| one.evicted_keys == 0 && one.expired_keys == 0);
    let survival = repetition
        .survival
        .as_ref()
        .filter(|_| can_stay && !repetition.events.is_empty());
    survival.map_or(0, |keys| keys.written.saturating_sub(keys.present))
}
