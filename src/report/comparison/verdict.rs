//! The verdict with which a comparison begins: whether each recording is better or worse than the first, and in what.

use std::collections::BTreeSet;

use super::letter;
use crate::difference::{doubt, omission};
use crate::headline::capitalized;
use crate::headline::subject::Subject;
use crate::load::BATCHED;
use cachebench_model::plan::metric::{PhaseMeasure, RunMeasure};
use cachebench_model::plan::{Load, Phase, Plan, Unit};
use cachebench_model::recording::metric::phase_names;
use cachebench_model::recording::records::{Outcome, Recording};
use cachebench_model::stats::format;
use cachebench_support::shell;
use cachebench_verdicts::difference::runs::{Measured, Metric, SPEED_DRIFT, Side};
use cachebench_verdicts::difference::{self, Doubt, Margin, Omission};
use cachebench_verdicts::findings::phases::measured;
use cachebench_verdicts::findings::select;
use cachebench_verdicts::gate::comparable::{Difference, matching_variants};
use cachebench_verdicts::gate::exact::repeat_exactly;
use cachebench_verdicts::gate::{figures, settings};

const NOT_INTERLEAVED: &str =
    "The runs were not interleaved, so a change of the machine can look the same.";

/// A metric of two matching variants.
struct Finding {
    /// Such as `hit ratio is 60% instead of 66%`.
    text: String,
    difference: difference::Difference,
    /// Whether `run` answers with this metric.
    is_answer: bool,
    is_speed: bool,
    /// Whether the reader should hear of the change, even if it has no verdict.
    is_notable: bool,
    is_exact: bool,
    is_repeated: bool,
    has_warning: bool,
}

impl Finding {
    fn doubt(&self) -> Option<Doubt> {
        match self.difference {
            difference::Difference::Unclear(doubt) if self.is_notable => Some(doubt),
            _ => None,
        }
    }
}

/// Names what was different in the run with this `index`, with the values that are short enough for a sentence.
fn what_differed(first: &Recording, other: &Recording, index: usize) -> Option<String> {
    const VALUE_MAX: usize = 40;
    const LISTED_MAX: usize = 3;
    let told = |difference: &Difference| {
        let Difference {
            what, first, other, ..
        } = difference;
        if [first, other]
            .iter()
            .all(|value| (1..=VALUE_MAX).contains(&value.len()))
        {
            format!("{what} (A: {first}; {}: {other})", letter(index))
        } else {
            what.clone()
        }
    };
    let all: Vec<String> = settings::differences(first, other)
        .iter()
        .map(told)
        .collect();
    (!all.is_empty()).then(|| {
        format!(
            "Run {} differs in {}.",
            letter(index),
            format::list(&all, LISTED_MAX)
        )
    })
}

/// Returns the verdicts on all recordings after the first.
pub(super) fn verdict(recordings: &[(String, Recording)]) -> String {
    let Some(((_, first), others)) = recordings.split_first() else {
        return String::new();
    };
    let most = if others.len() == 1 { 2 } else { 1 };
    let mut sentences = Vec::new();
    for (index, (_, other)) in (1..).zip(others) {
        let mut runs = [(0, first), (index, other)].into_iter();
        if let Some((at, _)) = runs.find(|(_, one)| one.outcome != Outcome::Complete) {
            sentences.push(format!(
                "No verdict on {}, because run {} ended early.",
                letter(index),
                letter(at)
            ));
            continue;
        }
        let found = findings(first, other);
        sentences.push(sentence(
            &side(recordings, index),
            &side(recordings, 0),
            &found,
            most,
        ));
        for caveat in reservations(&found, [&recordings[0], &recordings[index]]) {
            if !sentences.contains(&caveat) {
                sentences.push(caveat);
            }
        }
    }
    sentences.extend(
        (1..)
            .zip(others)
            .filter_map(|(index, (_, other))| what_differed(first, other, index)),
    );
    sentences.join(" ")
}

/// What the reader must know beside the verdict on two `runs`, which are given with their paths.
fn reservations(found: &[Finding], runs: [&(String, Recording); 2]) -> Vec<String> {
    let clear: Vec<&Finding> = found
        .iter()
        .filter(|one| one.difference.is_clear())
        .collect();
    let open = found.iter().find_map(|one| Some((one, one.doubt()?)));
    let mut sentences = Vec::new();
    if let Some((one, why)) =
        open.filter(|(one, _)| !clear.is_empty() && (one.is_answer || one.is_speed))
    {
        sentences.push(format!(
            "{}, but {}.",
            capitalized(&one.text),
            reason(one, why)
        ));
    }
    let is_about_speed = found.iter().any(|one| one.is_answer && one.is_speed);
    if is_about_speed
        && !clear.is_empty()
        && clear.iter().all(|one| one.is_speed)
        && open.is_none_or(|(one, _)| one.is_speed)
    {
        sentences.push("Apart from speed, they agree.".to_owned());
    }
    let is_busy =
        |one: &Finding| one.difference == difference::Difference::Unclear(Doubt::BusyMachine);
    if found.iter().any(is_busy) && !open.is_some_and(|(one, _)| is_busy(one)) {
        sentences.push("Speed is inconclusive, because the machine was too busy.".to_owned());
    }
    if clear.iter().any(|one| one.is_speed) {
        sentences.push(NOT_INTERLEAVED.to_owned());
    }
    if clear.iter().any(|one| one.has_warning) {
        sentences.push("See the warning about these figures.".to_owned());
    }
    let is_told = clear.is_empty()
        && open.is_none()
        && found
            .iter()
            .any(|one| one.is_answer && one.difference.omission().is_some());
    let untimed = |one: &Finding| match one.difference.omission()? {
        _ if is_told => None,
        Omission::Batched => Some(BATCHED.to_owned()),
        // Nobody expects a verdict on speed from such a workload, if it asks about something else.
        Omission::VirtualClock | Omission::ShortPhase if !one.is_answer => None,
        why => Some(format!("Speed was not compared: {}.", omission(why))),
    };
    sentences.extend(found.iter().find_map(untimed));
    let undecided = open.filter(|(one, why)| {
        matches!(why, Doubt::Chance | Doubt::Luck) && (clear.is_empty() || one.is_answer)
    });
    let single_speed = clear
        .iter()
        .copied()
        .find(|one| one.is_speed && !one.is_repeated);
    sentences.extend(
        undecided
            .map(|(one, _)| one)
            .or(single_speed)
            .map(|one| next_step(one, runs)),
    );
    sentences
}

fn reason(finding: &Finding, why: Doubt) -> String {
    match why {
        Doubt::Chance | Doubt::Luck if finding.is_exact => {
            "other seeds may vary as much".to_owned()
        }
        Doubt::Chance | Doubt::Luck if finding.is_speed && finding.is_repeated => format!(
            "runs that are not interleaved can differ by about {}, and by more if their repetitions vary",
            format::percent(SPEED_DRIFT)
        ),
        _ => doubt(why).to_owned(),
    }
}

/// Names what would decide about `finding`.
fn next_step(finding: &Finding, runs: [&(String, Recording); 2]) -> String {
    let [first, other] = runs.map(|(path, _)| shell::word(path));
    if finding.is_exact {
        return format!(
            "`cachebench gate {other} --baseline {first}` measures that, and gives the verdict."
        );
    }
    if finding.is_speed && finding.is_repeated {
        let line = if runs.iter().all(|(_, run)| run.is_bench()) {
            "bench TARGET_A TARGET_B"
        } else {
            "gate WORKLOAD --baseline TARGET_A --candidate TARGET_B"
        };
        return format!("To decide, measure both servers in turns: `cachebench {line}`.");
    }
    match runs.map(|(_, run)| repeated_line(run)) {
        [Some(first), Some(other)] if first == other => {
            format!("To decide, make both runs with `{first}`.")
        }
        [Some(first), Some(other)] => {
            format!("To decide, repeat both runs: `{first}` and `{other}`.")
        }
        _ => "To decide, raise `repeat` in the workload.".to_owned(),
    }
}

/// The command line of `run` with enough repetitions to tell a change from chance; `None` if its subcommand has no option for them.
pub fn repeated_line(run: &Recording) -> Option<String> {
    let [_, subcommand, rest @ ..] = run.command.as_slice() else {
        return None;
    };
    if !["run", "bench"].contains(&subcommand.as_str()) || !run.merged.is_empty() {
        return None;
    }
    let is_repeat = |index: usize| {
        rest[index].split('=').next() == Some("--repeat")
            || index > 0 && rest[index - 1] == "--repeat"
    };
    let others = (0..rest.len()).filter(|index| !is_repeat(*index));
    // The recording has no passwords, and a placeholder shows where they belong.
    let others: String = others
        .map(|index| {
            format!(
                " {}",
                shell::word(&rest[index].replace(cachebench_support::mask::MASK, "PASSWORD"))
            )
        })
        .collect();
    Some(format!(
        "cachebench {subcommand} --repeat {}{others}",
        if run.first_plan().repeat < 5 {
            5
        } else {
            2 * run.first_plan().repeat
        }
    ))
}

/// Names a recording by its letter, and by its server or else the part of its path that tells it from the others.
pub(super) fn side(recordings: &[(String, Recording)], index: usize) -> String {
    let servers = recordings
        .iter()
        .map(|(_, one)| one.of_all_servers(|server| server.product()));
    let depth = recordings
        .iter()
        .map(|(path, _)| path.split('/').count())
        .max()
        .unwrap_or(0);
    let parts = (0..depth).map(|up| {
        let part = |path: &str| {
            path.trim_end_matches('/')
                .rsplit('/')
                .nth(up)
                .unwrap_or(".")
                .to_owned()
        };
        recordings.iter().map(|(path, _)| part(path)).collect()
    });
    let mut names = std::iter::once(servers.collect::<Vec<String>>()).chain(parts);
    let names = names.find(|names| names.iter().collect::<BTreeSet<_>>().len() == names.len());
    let name = names.as_ref().and_then(|names| names.get(index));
    let name = name.or(recordings.get(index).map(|(path, _)| path));
    format!("{} ({})", letter(index), name.map_or("", String::as_str))
}

fn sentence(name: &str, first: &str, found: &[Finding], most: usize) -> String {
    use difference::Difference::{Better, Different, Within, Worse};
    let tell = |wanted, most: usize| {
        let texts = found.iter().filter(|one| one.difference == wanted);
        let mut texts: Vec<String> = texts.map(|one| one.text.clone()).collect();
        let more = texts.len().saturating_sub(most);
        texts.truncate(most);
        texts.extend((more > 0).then(|| format!("and {more} more")));
        (!texts.is_empty()).then(|| texts.join(", "))
    };
    let words = [(Worse, "worse"), (Better, "better")];
    let leading = found
        .iter()
        .find_map(|one| words.iter().position(|(of, _)| *of == one.difference));
    if let Some(leading) = leading {
        let ((main, main_word), (other, other_word)) = (words[leading], words[1 - leading]);
        let told = |most| tell(main, most).unwrap_or_default();
        // The speed of runs that were not interleaved is too uncertain to be the verdict on a workload that asks about something else.
        if found
            .iter()
            .all(|one| !one.difference.is_clear() || one.is_speed)
            && found.iter().all(|one| !(one.is_answer && one.is_speed))
        {
            let speed = if main == Worse { "slower" } else { "faster" };
            return format!(
                "{name} agrees with {first} apart from speed, and was {speed}: {}.",
                told(most)
            );
        }
        return match tell(other, 1) {
            None => format!("{name} is {main_word} than {first}: {}.", told(most)),
            Some(other) => format!(
                "{name} is {main_word} than {first} in one respect: {}. It is {other_word} in another: {other}.",
                told(1)
            ),
        };
    }
    if let Some(traded) = tell(Within(Margin::Trade), most) {
        format!("{name} keeps different keys than {first}: {traded}.")
    } else if let Some(different) = tell(Different, most) {
        format!("{name} differs from {first}: {different}.")
    } else if let Some((one, why)) = found.iter().find_map(|one| Some((one, one.doubt()?))) {
        format!(
            "It is unclear whether {name} differs from {first}: {}, but {}.",
            one.text,
            reason(one, why)
        )
    } else if let Some(why) = found
        .iter()
        .filter(|one| one.is_answer)
        .find_map(|one| one.difference.omission())
    {
        format!(
            "The speed of {name} cannot be compared with that of {first}: {}. In other respects, they agree.",
            omission(why)
        )
    } else if found.is_empty() {
        format!("{name} has no result in common with {first}.")
    } else if tell(Within(Margin::Tolerance), 1).is_some() {
        format!("{name} agrees with {first} within the tolerance of the calibrated capacity.")
    } else {
        format!("{name} agrees with {first}: no clear difference.")
    }
}

/// The most important first.
fn findings(first: &Recording, other: &Recording) -> Vec<Finding> {
    let pairs = matching_variants(first, other);
    let answers = answers(first);
    let is_exact = repeat_exactly(first, other);
    let mut found = Vec::new();
    for subject in subjects(first, &answers, is_exact) {
        let metric = Metric::of(first.first_plan(), subject.selector);
        let is_answer = answers.iter().any(|one| one.selector == subject.selector);
        for (a, b) in &pairs {
            let sides = [(first, a), (other, b)].map(|(run, index)| Side {
                run,
                variant: &run.variants[*index],
            });
            let Some(measured) = Measured::of(metric, sides) else {
                continue;
            };
            let compared = measured.compare(None);
            let [before, now] = compared.values;
            let variant = match pairs.len() {
                1 => String::new(),
                _ => format!(" with {}", sides[0].variant.label),
            };
            let kind = subject.selector.definition().kind;
            let is_large = before.max(now) > (1.0 + SPEED_DRIFT) * before.min(now);
            found.push(Finding {
                text: format!(
                    "{}{variant} is {}",
                    subject.title(),
                    instead(&subject, before, now)
                ),
                difference: compared.difference,
                is_answer,
                is_speed: metric.is_speed,
                is_notable: (is_answer || is_large)
                    && subject.format(before) != subject.format(now),
                is_exact: measured.is_exact(),
                is_repeated: sides.iter().all(|side| side.variant.repetitions.len() > 1),
                has_warning: sides.iter().any(|Side { run, variant }| {
                    !run.warnings_about(&variant.label, subject.phase, kind)
                        .is_empty()
                }),
            });
        }
    }
    found
}

fn instead(subject: &Subject<'_>, before: f64, now: f64) -> String {
    let points = match subject.selector.definition().unit {
        Unit::Share => format!(
            " ({})",
            format::change(now - before).replace('%', " points")
        ),
        _ if subject.format(before) == subject.format(now) && before > 0.0 => {
            format!(" ({:+.3}%)", 100.0 * (now / before - 1.0))
        }
        _ => String::new(),
    };
    format!(
        "{} instead of {}{points}",
        subject.format(now),
        subject.format(before)
    )
}

/// The measures by which the speed of a phase is compared. Those of two searches would come from different rates.
fn speeds(plan: &Plan, phase: &Phase) -> Vec<PhaseMeasure> {
    use PhaseMeasure as Of;
    if plan.search(&phase.name).is_some() {
        return vec![Of::HighestRate];
    }
    let is_closed = !phase.load().is_some_and(Load::is_open_loop);
    let others = [
        Of::DeliveryPercentile(99.0),
        Of::LatencyPercentile(50.0),
        Of::LatencyPercentile(99.0),
        Of::CpuPerRequest,
    ];
    is_closed
        .then_some(Of::Throughput)
        .into_iter()
        .chain(others)
        .collect()
}

/// The metrics with which `run` answers the workload of `recording`.
fn answers(recording: &Recording) -> Vec<Subject<'_>> {
    let plan = recording.first_plan();
    let findings = select::answer(recording).findings;
    let mut subjects: Vec<_> = findings
        .iter()
        .filter_map(|finding| Subject::of(plan, finding.about?))
        .collect();
    // The answer to a flood gives the survivors of all groups.
    if plan.answer.is_empty() && subjects.first().is_none_or(|first| first.kept().is_none()) {
        subjects.truncate(1);
    }
    subjects
}

/// Returns the metrics that decide, the most important first: the `answers`, failures, and then the results of the measured phases,
/// beginning with the last. Evictions and the memory of a key count only if the runs repeat exactly.
fn subjects<'a>(
    recording: &'a Recording,
    answers: &[Subject<'a>],
    is_exact: bool,
) -> Vec<Subject<'a>> {
    use PhaseMeasure as Of;
    let plan = recording.first_plan();
    // A trace that repeats its reads has a higher hit ratio, so its length comes first.
    let replays = plan
        .phases
        .iter()
        .filter(|phase| figures::has_fixed_requests(phase) && !phase.is_warm_up);
    let mut subjects: Vec<_> = replays
        .map(|phase| Subject::of_phase(plan, &phase.name, Of::Operations))
        .collect();
    subjects.extend_from_slice(answers);
    let of_run = |measure| Subject::of_run(plan, measure);
    subjects.push(of_run(RunMeasure::LostWrites));
    let all = phase_names(recording.repetitions());
    for measure in [
        Of::Corrupt,
        Of::Foreign,
        Of::Recovery,
        Of::Errors,
        Of::Lost,
        Of::Duplicates,
    ] {
        subjects.extend(
            all.iter()
                .rev()
                .map(|name| Subject::of_phase(plan, name, measure)),
        );
    }
    let phases = measured(plan).into_iter().rev();
    let (mut of_keys, mut of_speed) = (Vec::new(), Vec::new());
    for phase in phases {
        let of = |measure| Subject::of_phase(plan, &phase.name, measure);
        if plan.application.is_some() {
            of_keys.extend([Of::Queries, Of::StaleReads, Of::CacheMemory].map(of));
            of_speed.push(of(Of::LatencyPercentile(95.0)));
            continue;
        }
        of_keys.push(of(Of::HitRatio));
        let spaces = plan
            .keys
            .spaces
            .iter()
            .filter(|_| plan.keys.spaces.len() > 1);
        of_keys.extend(spaces.map(|space| Subject::of_space(plan, &phase.name, &space.name)));
        of_keys.push(of(Of::BusiestNodeShare));
        of_speed.extend(speeds(plan, phase).into_iter().map(of));
    }
    of_keys.extend(
        (0..plan.survival.groups.len()).map(|group| of_run(RunMeasure::GroupSurvival(group))),
    );
    // With a limit, the peak memory is that limit.
    let mut repetitions = recording.repetitions();
    if is_exact {
        of_keys.extend([RunMeasure::BytesPerKey, RunMeasure::EvictedKeys].map(of_run));
    } else if plan.application.is_none() && repetitions.all(|one| one.maxmemory_bytes == 0) {
        of_keys.push(of_run(RunMeasure::UsedMemory));
    }
    let mut titles = BTreeSet::new();
    subjects.extend(of_keys.into_iter().chain(of_speed));
    subjects.retain(|one| titles.insert(one.title()));
    subjects
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn runs_do_not_agree_if_the_median_has_risen_tenfold_beside_a_busy_one() {
        let run = |latency_ns: u64, delayed_s: f64| {
            let mut histogram = hdrhistogram::Histogram::<u64>::new(3).unwrap();
            histogram.record(latency_ns).unwrap();
            let mut recording = super::super::tests::timed_flood();
            for own in recording.experiment.plans_mut() {
                own.phases = cachebench_workload::parse("keys: 9\nphases: [save, read, flood]")
                    .unwrap()
                    .first()
                    .phases
                    .clone();
            }
            let repetitions = recording
                .variants
                .iter_mut()
                .flat_map(|variant| &mut variant.repetitions);
            for phase in repetitions.flat_map(|repetition| &mut repetition.phases) {
                phase.latency = cachebench_model::recording::records::Latency::of(&histogram);
                phase.client_delayed_s = delayed_s;
            }
            (latency_ns.to_string(), recording)
        };
        let said = verdict(&[run(3_000_000, 9.0), run(30_000_000, 0.0)]);
        assert!(
            said.contains("was slower") && said.contains("30 ms instead of 3 ms"),
            "{said}"
        );
        let said = verdict(&[run(3_000_000, 0.0), run(30_000_000, 9.0)]);
        assert!(
            said.starts_with("It is unclear whether B (30000000) differs")
                && said.contains("the machine was too busy"),
            "{said}"
        );
    }
}
