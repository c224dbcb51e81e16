//! Whether acknowledged writes were lost. The answer denies it only for the writes that the run has checked.

use super::draft::Draft;
use super::model::{Rating, Topic};
use super::ranking::{Entry, counts};
use super::run::{Run, Variant};
use super::words::{capitalized, counted, join, list};
use crate::lost_writes::ReadBackFigures;
use cachebench_model::OperationExt as _;
use cachebench_model::plan::metric::PhaseMeasure;
use cachebench_model::plan::{Operation, Plan, Ttl};
use cachebench_model::recording::records::Repetition;
use cachebench_model::stats::format;

fn sum(run: &Run<'_>, count: fn(&ReadBackFigures) -> u64) -> f64 {
    let checked = run
        .variants
        .iter()
        .filter_map(|one| one.figures.read_back.as_ref());
    checked.map(|one| count(one) as f64).sum()
}

pub(super) fn tell(run: &Run<'_>, draft: &mut Draft) {
    let unread = sum(run, |one| one.unread);
    let mut told: Vec<String> = lost(run, draft).into_iter().collect();
    if unread > 0.0 {
        let unread = by_variant(run, |one| {
            one.figures.read_back.as_ref().map_or(0, |one| one.unread)
        });
        draft.cite_derived("unread keys", &unread, |count| format::count(count as u64));
        told.push(format!(
            "keys with acknowledged writes that could not be read at the end: {}",
            counts(run, &unread)
        ));
    }
    told.extend(duplicates(run, draft));
    if !told.is_empty() {
        let is_repeated = !run.each().is_empty();
        let all = if is_repeated {
            "in all repetitions together, "
        } else {
            ""
        };
        return draft.say(capitalized(&format!("{all}{}.", told.join("; "))));
    }
    tell_absence(run, draft);
}

/// Says which writes were kept, for a run that has found no loss.
fn tell_absence(run: &Run<'_>, draft: &mut Draft) {
    let sum = |count: fn(&ReadBackFigures) -> u64| sum(run, count);
    let has_checked = |one: &Variant<'_>| {
        one.figures
            .read_back
            .as_ref()
            .is_some_and(ReadBackFigures::has_checked)
    };
    if !run.variants.iter().all(has_checked) {
        let is_expected =
            draft.topic == Topic::Outage && run.plan.operations().any(Operation::may_change_data);
        return draft.add(is_expected.then(|| "The run did not check for lost writes.".to_owned()));
    }
    let unchecked = run.recording.commands_not_read_back();
    let open = sum(|one| one.undetermined)
        + sum(|one| {
            one.applied
                .iter()
                .fold(0, |sum, one| one.record.undetermined.saturating_add(sum))
        });
    let mut gaps = Vec::new();
    if !unchecked.is_empty() {
        gaps.push(format!("writes with {} were not checked", list(&unchecked)));
    } else if sum(|one| one.left_out) > 0.0 {
        gaps.push(format!(
            "{} could not be checked",
            counted(sum(|one| one.left_out), "key")
        ));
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
    let is_exact = run.variants.iter().all(|one| {
        one.figures
            .read_back
            .as_ref()
            .is_some_and(ReadBackFigures::is_exact)
    });
    let sentence = match (gaps.is_empty(), is_exact) {
        (false, _) => format!(
            "It is unknown whether writes were lost: {}. The others were kept.",
            join(&gaps)
        ),
        (true, true) => "No acknowledged write was lost.".to_owned(),
        (true, false) => "No key lost its last acknowledged write.".to_owned(),
    };
    match draft.topic {
        Topic::Outage => draft.say(sentence),
        _ => draft.add(sentence),
    }
}

/// Returns the variants with a count above 0, from high to low.
fn by_variant<'a>(run: &Run<'a>, count: impl Fn(Variant<'a>) -> u64) -> Vec<Entry<'a>> {
    let entries = run.variants.iter().map(|variant| Entry {
        variant: *variant,
        value: count(*variant) as f64,
    });
    let mut entries: Vec<Entry<'a>> = entries.filter(|one| one.value > 0.0).collect();
    entries.sort_by(|a, b| b.value.total_cmp(&a.value));
    entries
}

fn lost(run: &Run<'_>, draft: &mut Draft) -> Option<String> {
    let entries = by_variant(run, |variant| {
        let each = variant.record.repetitions.iter().map(|one| {
            let (found, counted) = (
                one.read_back.as_ref(),
                one.phases.iter().filter_map(|phase| phase.applied),
            );
            let read_back = counted.fold(found.map_or(0, |found| found.lost), |sum, one| {
                sum.saturating_add(one.lost)
            });
            read_back.max(vanished(run.plan, one))
        });
        each.fold(0, u64::saturating_add)
    });
    let most = entries.first()?;
    let is_exact = run.recording.commands_not_read_back().is_empty()
        && entries.iter().all(|one| {
            one.variant
                .figures
                .read_back
                .as_ref()
                .is_some_and(|found| found.is_exact() && found.undetermined == 0)
        });
    let least = if is_exact { "" } else { "at least " };
    draft.cite_derived("lost writes", &entries, |count| {
        format!("{least}{}", format::count(count as u64))
    });
    let variant = run.is_compared.then_some(most.variant.label);
    draft.figure(
        "lost writes",
        format!("{least}{}", format::count(most.value as u64)),
        variant,
        Rating::Bad,
    );
    Some(match entries.as_slice() {
        [only] => {
            let verb = if only.value == 1.0 { "was" } else { "were" };
            let lost = counted(only.value, "acknowledged write");
            format!(
                "{least}{lost} {verb} lost{}",
                run.with(&[only.variant.label])
            )
        }
        _ => format!(
            "acknowledged writes were lost: {least}{}",
            counts(run, &entries)
        ),
    })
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

fn duplicates(run: &Run<'_>, draft: &mut Draft) -> Option<String> {
    let entries = by_variant(run, |one| {
        (one.total(PhaseMeasure::Duplicates) * one.record.repetitions.len() as f64).round() as u64
    });
    draft.cite_derived("duplicates", &entries, |count| format::count(count as u64));
    (!entries.is_empty()).then(|| {
        format!(
            "increments applied without an acknowledgement: {}",
            counts(run, &entries)
        )
    })
}
