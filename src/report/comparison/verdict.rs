//! The verdict with which a comparison begins: whether each recording is better or worse than the first, and in what.

use std::collections::BTreeSet;

use super::{calibration, letter};
use crate::headline::phases::measured;
use crate::headline::subject::Subject;
use crate::load::BATCHED;
use cachebench_model::plan::metric::{PhaseMeasure, RunMeasure};
use cachebench_model::plan::{Better, Load, Phase, Plan, Unit};
use cachebench_model::recording::metric::phase_names;
use cachebench_model::recording::records::{Outcome, Recording, VariantRecord};
use cachebench_model::recording::starved::suffers;
use cachebench_model::stats::format;
use cachebench_verdicts::gate::comparable::{
    Difference, differences, eviction_differences, matching_variants,
};

/// Equal servers that are measured one after the other differ by about 15% in speed, however often each run repeats.
pub(super) const SPEED_FACTOR: f64 = 1.3;
const OTHER_CORES: &str = "Speed is not comparable, because only some servers shared a core with the load generator, or used a Unix socket; `clock: real` prevents that.";

/// A metric that differs by more than chance between two variants.
struct Finding {
    /// Such as `hit ratio is 60% instead of 66%`.
    text: String,
    /// `None` if neither value is better.
    is_worse: Option<bool>,
    is_speed: bool,
}

#[derive(Default)]
struct Findings {
    /// The most important first.
    all: Vec<Finding>,
    is_starved: bool,
    /// Whether only one side had its server on the core of the load generator.
    has_other_cores: bool,
    is_batched: bool,
    /// Whether a speed differs, but the runs do not say enough about it.
    has_open_speed: bool,
    is_doubted: bool,
    /// Whether any metric was measured on both sides.
    has_compared: bool,
    /// Whether a difference was put down to the calibration.
    is_tolerated: bool,
    /// The largest change of a median latency by more than a factor of 2. Even if it may be noise, the runs do not agree.
    doubled: Option<Finding>,
    /// Whether a busy machine can explain that change, because the slower run had one.
    is_slower_run_starved: bool,
}

/// The address of a target does not show that it leads to several nodes, whose memory is added up.
fn topology(recording: &Recording) -> &'static str {
    let mut repetitions = recording
        .variants
        .iter()
        .flat_map(|variant| &variant.repetitions);
    match recording.plan.target.is_cluster()
        || repetitions.any(|repetition| repetition.cluster.is_some())
    {
        true => "cluster",
        false => "no cluster",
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
    let found = [
        eviction_differences(first, other),
        differences(first, other),
    ]
    .concat();
    let [before, after] = [first, other].map(topology);
    let shape =
        (before != after).then(|| format!("topology (A: {before}; {}: {after})", letter(index)));
    let all: Vec<String> = shape.into_iter().chain(found.iter().map(told)).collect();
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
    let found: Vec<Findings> = others
        .iter()
        .map(|(_, other)| findings(first, other))
        .collect();
    let most = if others.len() == 1 { 2 } else { 1 };
    let mut sentences = Vec::new();
    for (index, ((_, other), findings)) in (1..).zip(others.iter().zip(&found)) {
        let mut runs = [(0, first), (index, other)].into_iter();
        sentences.push(
            match runs.find(|(_, one)| one.outcome != Outcome::Complete) {
                Some((at, _)) => format!(
                    "No verdict on {}, because run {} ended early.",
                    letter(index),
                    letter(at)
                ),
                None => sentence(
                    &side(recordings, index),
                    &side(recordings, 0),
                    findings,
                    most,
                ),
            },
        );
    }
    let any = |is: fn(&Findings) -> bool| found.iter().any(is);
    let caveats = [
        (
            any(|one| !one.all.is_empty())
                && found
                    .iter()
                    .all(|one| one.has_compared && one.all.iter().all(|one| one.is_speed))
                && recordings
                    .iter()
                    .all(|(_, one)| one.outcome == Outcome::Complete)
                && first.plan.answer.is_empty(),
            "Apart from speed, they agree.",
        ),
        (
            any(|one| one.is_starved),
            "Speed is inconclusive, because the machine was too busy.",
        ),
        (any(|one| one.has_other_cores), OTHER_CORES),
        (any(|one| one.is_batched), BATCHED),
        (
            any(|one| one.has_open_speed) && !any(|one| one.is_starved),
            match any(|one| one.all.iter().any(|one| one.is_speed)) {
                true => "Further differences in speed are inconclusive.",
                false => {
                    "Speed is inconclusive: it differs, but the runs have too few repetitions or a warning."
                }
            },
        ),
        (
            any(|one| one.is_doubted),
            "See the warning about these figures.",
        ),
    ];
    let caveats = caveats.into_iter().filter(|(applies, _)| *applies);
    sentences.extend(caveats.map(|(_, text)| text.to_owned()));
    sentences.extend(
        (1..)
            .zip(others)
            .filter_map(|(index, (_, other))| what_differed(first, other, index)),
    );
    sentences.join(" ")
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

fn sentence(name: &str, first: &str, found: &Findings, most: usize) -> String {
    let tell = |is_worse, most: usize| {
        let texts = found.all.iter().filter(|one| one.is_worse == is_worse);
        let mut texts: Vec<String> = texts.map(|one| one.text.clone()).collect();
        let more = texts.len().saturating_sub(most);
        texts.truncate(most);
        texts.extend((more > 0).then(|| format!("and {more} more")));
        (!texts.is_empty()).then(|| texts.join(", "))
    };
    match (
        tell(Some(true), most),
        tell(Some(false), most),
        tell(None, most),
    ) {
        (Some(_), Some(_), _) => format!(
            "{name} is worse than {first} in one respect: {}. It is better in another: {}.",
            tell(Some(true), 1).unwrap_or_default(),
            tell(Some(false), 1).unwrap_or_default()
        ),
        (Some(worse), None, _) => format!("{name} is worse than {first}: {worse}."),
        (None, Some(better), _) => format!("{name} is better than {first}: {better}."),
        (None, None, Some(different)) => {
            format!("{name} keeps different keys than {first}: {different}.")
        }
        _ if !found.has_compared => format!("{name} has no result in common with {first}."),
        _ => match &found.doubled {
            Some(Finding { text, .. }) if found.is_slower_run_starved => {
                format!(
                    "The speed of {name} cannot be compared with that of {first}, although its {text}."
                )
            }
            Some(Finding { text, is_worse, .. }) => {
                let speed = if *is_worse == Some(true) {
                    "slower"
                } else {
                    "faster"
                };
                format!("{name} was {speed} than {first}: {text}.")
            }
            None if found.is_tolerated => format!(
                "{name} agrees with {first} within the tolerance of the calibrated capacity."
            ),
            None => format!("{name} agrees with {first}: no clear difference."),
        },
    }
}

fn findings(first: &Recording, other: &Recording) -> Findings {
    let pairs = matching_variants(first, other).into_iter();
    let pairs = pairs.filter_map(|(a, b)| Some((first.variants.get(a)?, other.variants.get(b)?)));
    let pairs: Vec<(&VariantRecord, &VariantRecord)> = pairs.collect();
    let mut found = Findings::default();
    let finding = |subject: &Subject<'_>, variant: &VariantRecord, before: f64, now: f64| {
        let variant = match pairs.len() {
            1 => String::new(),
            _ => format!(" with {}", variant.label),
        };
        Finding {
            text: format!(
                "{}{variant} is {}",
                subject.title(),
                instead(subject, before, now)
            ),
            is_speed: subject.is_speed(),
            is_worse: match subject.better() {
                Better::Neither => None,
                better => Some(better.worse_by(before, now) > 0.0),
            },
        }
    };
    for subject in subjects(first) {
        for (a, b) in &pairs {
            if let Some((before, now)) = found.change(&subject, [(first, *a), (other, *b)]) {
                found.all.push(finding(&subject, a, before, now));
            }
        }
    }
    if first.is_batched() || other.is_batched() {
        return found;
    }
    let phases = phase_names(
        first
            .variants
            .iter()
            .flat_map(|variant| &variant.repetitions),
    );
    let mut largest_factor = 2.0;
    for phase in phases.iter().filter(|name| !first.plan.is_warm_up(name)) {
        let median = Subject::of_phase(&first.plan, phase, PhaseMeasure::LatencyPercentile(50.0));
        for (a, b) in &pairs {
            if let (Some(before), Some(now)) = (median.selector.value(a), median.selector.value(b))
                && before.max(now) > largest_factor * before.min(now)
            {
                largest_factor = before.max(now) / before.min(now);
                let starved = if now > before {
                    other.starved(b, median.phase)
                } else {
                    first.starved(a, median.phase)
                };
                found.is_slower_run_starved = starved.is_some();
                found.doubled = Some(finding(&median, a, before, now));
            }
        }
    }
    found
}

impl Findings {
    /// Returns both values if they differ by more than chance, and notes why they cannot be trusted.
    fn change(
        &mut self,
        subject: &Subject<'_>,
        sides: [(&Recording, &VariantRecord); 2],
    ) -> Option<(f64, f64)> {
        let [(_, a), (_, b)] = sides;
        let (before, now) = (subject.selector.value(a)?, subject.selector.value(b)?);
        self.has_compared = true;
        let definition = subject.selector.definition();
        let either = |is: &dyn Fn(&Recording, &VariantRecord) -> bool| {
            sides.iter().any(|(run, variant)| is(run, variant))
        };
        if subject.is_speed() && either(&|run, _| run.is_batched()) {
            self.is_batched = true;
            return None;
        }
        if subject.is_speed() && !sides[0].0.has_path_like(sides[1].0) {
            self.has_other_cores = true;
            return None;
        }
        if suffers(definition)
            && either(&|run, variant| run.starved(variant, subject.phase).is_some())
        {
            self.is_starved = true;
            return None;
        }
        let is_doubted = either(&|run, variant| {
            !run.warnings_about(&variant.label, subject.phase, definition.kind)
                .is_empty()
        });
        let differs = subject.differs(a, b);
        if differs && calibration::explains(subject.selector, sides) {
            self.is_tolerated = true;
            return None;
        }
        if subject.is_speed() {
            let is_large = before.max(now) > SPEED_FACTOR * before.min(now);
            let is_sure = differs && !(is_doubted && suffers(definition));
            self.has_open_speed |= is_large && !is_sure;
            (is_large && is_sure).then_some(())?;
        }
        // The side whose requests fail has no advantage: errors are fast, and a cache that refuses writes keeps its keys.
        let is_better = subject.better().worse_by(before, now) == 0.0;
        let (winner, loser) = if is_better { (b, a) } else { (a, b) };
        let is_flattered = |variant| subject.is_flattered(variant);
        (differs && (!is_flattered(winner) || is_flattered(loser))).then_some(())?;
        self.is_doubted |= is_doubted && !subject.is_speed();
        Some((before, now))
    }
}

fn instead(subject: &Subject<'_>, before: f64, now: f64) -> String {
    let points = match subject.selector.definition().unit {
        Unit::Share => format!(
            " ({})",
            format::change(now - before).replace('%', " points")
        ),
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
        Of::LatencyPercentile(99.0),
        Of::CpuPerRequest,
    ];
    is_closed
        .then_some(Of::Throughput)
        .into_iter()
        .chain(others)
        .collect()
}

/// Returns the metrics that decide, the most important first: those that the workload names, failures, and then the results of the
/// measured phases, beginning with the last.
fn subjects(recording: &Recording) -> Vec<Subject<'_>> {
    use PhaseMeasure as Of;
    let plan = &recording.plan;
    let named = plan.answer_metrics();
    let mut subjects: Vec<Subject<'_>> = named.filter_map(|one| Subject::of(plan, one)).collect();
    let has_named = !subjects.is_empty();
    let of_run = |measure| Subject::of_run(plan, measure);
    subjects.push(of_run(RunMeasure::LostWrites));
    let all = phase_names(recording.variants.iter().flat_map(|one| &one.repetitions));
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
    let phases = measured(plan).into_iter().rev().filter(|_| !has_named);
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
    if !has_named {
        of_keys.extend(
            (0..plan.survival.groups.len()).map(|group| of_run(RunMeasure::GroupSurvival(group))),
        );
        // With a limit, the peak memory is that limit.
        let is_limited = recording
            .variants
            .iter()
            .flat_map(|one| &one.repetitions)
            .any(|one| one.maxmemory_bytes > 0);
        of_keys.extend(
            (plan.application.is_none() && !is_limited).then(|| of_run(RunMeasure::UsedMemory)),
        );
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
            let mut recording = cachebench_model::recording::fixture::lru_flood();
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
            said.contains("was slower than A") && said.contains("30 ms instead of 3 ms"),
            "{said}"
        );
        let said = verdict(&[run(3_000_000, 0.0), run(30_000_000, 9.0)]);
        assert!(
            said.starts_with("The speed of B (30000000) cannot be compared"),
            "{said}"
        );
    }
}
