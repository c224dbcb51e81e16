//! What the log of a warm server says about hit ratios, and whether it is long enough to decide.

use super::model::Series;
use super::run::Run;
use super::subject::Subject;
use cachebench_model::recording::warm_start::{HitRange, WarmStart};
use cachebench_model::stats::format;
use cachebench_verdicts::findings::topic::Topic;
use cachebench_verdicts::findings::{sizes, warmth};

const CAPTURE_OPTIONS: &str = "--for 60s --with-log --out keys.json";

/// Adds the recorded hit ratio to an answer about hit ratios that the log supports.
pub(super) fn tell(run: &Run<'_>) -> Vec<String> {
    let (Topic::HitRatio, Some((metric, start))) = (run.topic, warmth::warm_log(run.recording))
    else {
        return Vec::new();
    };
    let ranges = run.variants.iter().filter_map(|variant| {
        variant
            .record
            .hit_ranges(|name| Some(name) == metric.phase())
    });
    let assumed = ranges.filter(|ranges| ranges.whole.is_wide() && !ranges.deciding.is_wide());
    let open = assumed.map(|ranges| ranges.whole).reduce(HitRange::union).map(|range| {
        format!("The log does not show whether keys that are only read exist, so the hit ratio could be anywhere from {}.", range.text())
    });
    std::iter::once(recorded(start)).chain(open).collect()
}

/// Says that so many `open` variants could have any hit ratio from `low` to `high`.
pub(super) fn tell_undecided(run: &Run<'_>, open: usize, [low, high]: [f64; 2]) -> Option<String> {
    let (_, start) = warmth::warm_log(run.recording)?;
    let caches = match run.variants.len() {
        _ if sizes::is_search(run.recording) => "another cache".to_owned(),
        1 => "this cache".to_owned(),
        all if open < all => format!("{open} of the {all} compared caches"),
        _ => "the compared caches".to_owned(),
    };
    let [first, guessed] =
        [start.open.first, start.open.guessed].map(|reads| reads.hits.saturating_add(reads.misses));
    let shortcoming = if guessed > first {
        "The log says too little to choose a size or a policy: it does not show which keys exist"
    } else {
        "The log is too short to choose a size or a policy: it began on a warm server"
    };
    // A log with replies may be of memcached, whose capture would only give such a log again.
    let advice = if start.has_replies {
        format!(
            "record a longer log, with over 20 reads for each key that the cache holds. On Redis or Valkey, you can instead run `cachebench capture URL {CAPTURE_OPTIONS}`"
        )
    } else {
        format!("run `cachebench capture redis://HOST {CAPTURE_OPTIONS}`")
    };
    Some(format!(
        "{shortcoming}, and {caches} could have any hit ratio from {}. {} To decide, {advice} and simulate its files.",
        HitRange { low, high }.text(),
        recorded(start)
    ))
}

/// The hit ratios with the ranges that the log allows.
pub(super) fn series(run: &Run<'_>, subject: &Subject<'_>) -> Series {
    let mut series = run.series(subject);
    for (index, text) in &mut series.values {
        let ranges = run.recording.variants[*index].hit_ranges(|name| Some(name) == subject.phase);
        text.extend(ranges.map(|ranges| format!(" ({})", ranges.whole.text())));
    }
    series
}

fn recorded(start: WarmStart) -> String {
    let (hits, misses) = (start.recorded.hits as f64, start.recorded.misses as f64);
    let kind = if start.has_replies {
        "a"
    } else {
        "an estimated"
    };
    format!(
        "The recorded server had {kind} hit ratio of {}.",
        format::percent(hits / (hits + misses).max(1.0))
    )
}
