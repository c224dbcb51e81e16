//! The notes of an A/B test: what the servers got, what could not be compared, and how noisy the machine was.

use crate::document::as_code;
use cachebench_model::stats::{Summary, format};
use cachebench_support::lists::distinct;
use cachebench_support::words::counted;
use cachebench_verdicts::difference::Difference;
use cachebench_verdicts::gate::ab::suite::{AbSuite, Untimed};
use cachebench_verdicts::gate::ab::{Finding, Fitness, Judgement, PAIRS_A_LAUNCH};
use cachebench_verdicts::gate::{AbResult, CacheFigures, Replayed};

pub(super) fn notes(suite: &AbSuite) -> Vec<String> {
    let mut notes: Vec<String> = suite
        .tests
        .iter()
        .flat_map(|test| &test.result.evictions)
        .cloned()
        .collect();
    let untimed: Vec<&Untimed> = suite
        .untimed
        .iter()
        .filter(|untimed| !untimed.is_missing)
        .collect();
    for same in untimed.chunk_by(|a, b| a.reason == b.reason) {
        let names = as_code(same.iter().map(|untimed| &untimed.name));
        let reason = same.first().map_or("", |untimed| &untimed.reason);
        notes.push(format!("Not timed: {} ({reason}).", names.join(", ")));
    }
    notes.extend(
        super::ab_summary::worst(suite)
            .into_iter()
            .flat_map(|test| of_test(&test.result)),
    );
    notes.extend(suite.tests.iter().flat_map(|test| test.notes.clone()));
    let mut commands = suite
        .tests
        .iter()
        .flat_map(|test| &test.result.judgement.commands);
    if commands.any(|command| command.server_time.is_some()) {
        notes.push("In the row of a command, CPU is its time in the server's `INFO commandstats`, without the work for the network.".to_owned());
    }
    distinct(notes)
}

fn of_test(result: &AbResult) -> Vec<String> {
    let mut notes = replays(result);
    let clocks = (&result.baseline.clock, &result.candidate.clock);
    if clocks.0 != clocks.1 {
        notes.push(format!(
            "The servers use different clocks (baseline: {}, candidate: {}), so keys age and expire differently. To compare hit \
             ratios, compare `embedded` only with `embedded`.",
            clocks.0, clocks.1
        ));
    }
    if result.is_one_server {
        notes.push(
            "Baseline and candidate are the same server process, so memory and CPU time were not compared. To compare \
             them, start a second server."
                .to_owned(),
        );
    }
    if result.is_out_of_time {
        let pairs = counted(result.judgement.pairs as u64, "pair");
        notes.push(format!(
            "The time limit ended the A/B test after {pairs} of measurements."
        ));
    }
    notes.extend(fitness(&result.judgement));
    notes.extend(advice(&result.judgement));
    notes.extend(requests(result));
    notes
}

/// The memory is that after this many requests, which may be fewer than the phase has.
fn requests(result: &AbResult) -> Option<String> {
    let launches = result.samples.chunks(PAIRS_A_LAUNCH);
    let requests =
        launches.map(|pairs| pairs.iter().map(|one| one.baseline.figures.requests).sum());
    let most: u64 = requests.max().filter(|_| result.replays.is_empty())?;
    Some(format!(
        "After each start, up to {} requests per server were measured. If the cache needs more to fill, fill it in a phase before \
         the measured one.",
        format::count(most)
    ))
}

/// Describes the replays of a trace in an A/B test.
fn replays(result: &AbResult) -> Vec<String> {
    let whole: Vec<&Replayed> = result.replays.iter().filter(|one| one.is_whole).collect();
    let cut_short = result.replays.first().filter(|_| whole.is_empty());
    let replays: Vec<&Replayed> = whole.into_iter().chain(cut_short).collect();
    let Some(first) = replays.first() else {
        return Vec::new();
    };
    let caches = |of: fn(&Replayed) -> &CacheFigures| -> Vec<&CacheFigures> {
        replays.iter().map(|one| of(one)).collect()
    };
    vec![
        format!(
            "Both servers got the same {} requests of the trace{}, {}. Each replay started with an empty cache. These figures \
             include the warm-up; the speed measurements do not.",
            format::count(first.requests),
            if first.is_whole {
                ""
            } else {
                " (the A/B test ended before the end of the trace)"
            },
            match replays.len() {
                1 => "once".to_owned(),
                times => format!("{times} times"),
            }
        ),
        format!("Baseline: {}", cache(&caches(|one| &one.baseline))),
        format!("Candidate: {}", cache(&caches(|one| &one.candidate))),
    ]
}

/// Describes the cache of a server after replays, with text such as `hit ratio 92.41%; 5,120 keys left, 3,201 evicted,
/// 6.2 MiB used.`
fn cache(replays: &[&CacheFigures]) -> String {
    let ratios: Vec<f64> = replays.iter().filter_map(|one| one.hit_ratio()).collect();
    let percent = |ratio: f64| format!("{:.2}%", 100.0 * ratio);
    let mut text = match Summary::of(&ratios) {
        None => "no reads".to_owned(),
        Some(all) => format!("hit ratio {}", percent(all.mean)),
    };
    if let Some(all) = Summary::of(&ratios).filter(|all| percent(all.min) != percent(all.max)) {
        text.push_str(&format!(" ({} to {})", percent(all.min), percent(all.max)));
    }
    let last = replays.last();
    let count = |keys: Option<u64>, what: &str| Some(format!("{} {what}", format::count(keys?)));
    let memory = last
        .and_then(|one| one.used_memory_bytes)
        .filter(|bytes| *bytes > 0);
    let left = [
        count(last.and_then(|one| one.keys), "keys left"),
        count(last.and_then(|one| one.evicted_keys), "evicted"),
        memory.map(|bytes| format!("{} used", format::bytes(bytes as f64))),
    ];
    let left: Vec<String> = left.into_iter().flatten().collect();
    let mark = if left.is_empty() { "" } else { "; " };
    format!("{text}{mark}{}.", left.join(", "))
}

/// Describes the noise of the machine, if two instances of the baseline have measured it.
fn fitness(judgement: &Judgement) -> Option<String> {
    let listed =
        |findings: &mut dyn Iterator<Item = String>| findings.collect::<Vec<_>>().join(", ");
    let again = || judgement.again.iter();
    let smallest = |one: &Finding| {
        format!(
            "{} in {}",
            format::percent(one.smallest_shown),
            one.metric.title()
        )
    };
    let smallest = format!(
        "The smallest differences between two instances of the baseline that {} pairs can detect: {}.",
        judgement.pairs,
        listed(&mut again().map(smallest))
    );
    let differing = again().filter(|one| judgement.unfit.contains(&one.metric));
    let mut differing =
        differing.map(|one| format!("{} ({})", one.metric.title(), format::change(one.change)));
    Some(match judgement.fitness {
        Fitness::Fit => format!(
            "The machine is quiet enough: two instances of the baseline, measured at the same time, show no difference. {smallest}"
        ),
        Fitness::Noisy => {
            format!("The machine is too noisy to detect small changes in every metric. {smallest}")
        }
        Fitness::Unfit => format!(
            "The machine is too noisy for a verdict: two instances of the baseline differ in {}.",
            listed(&mut differing)
        ),
        Fitness::Unknown => return None,
    })
}

/// What the user can do about an inconclusive test.
fn advice(judgement: &Judgement) -> Option<String> {
    let is_open = |finding: &&Finding| {
        judgement.of(finding) == Difference::INCONCLUSIVE
            && !judgement.not_judged.contains(&finding.metric)
    };
    let first = judgement
        .candidate
        .iter()
        .find(is_open)
        .filter(|_| judgement.wants_more())?;
    Some(format!(
        "For a verdict, stop other programs, measure longer (--pair 1s), or accept more (--tolerance {}=20%).",
        first.metric.short_name()
    ))
}
