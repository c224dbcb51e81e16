//! What the log of a warm server says about hit ratios, and whether it is long enough to decide.

use super::draft::Draft;
use super::model::{Rating, Topic};
use super::run::{Run, Variant};
use super::subject::Subject;
use super::{hit_ratio, objective, ranking, speed};
use cachebench_model::recording::metric::Scope;
use cachebench_model::recording::warm_start::{HitRange, HitRanges, WarmStart};
use cachebench_model::stats::format;
use cachebench_verdicts::gate::expectations::{open_range, verdict};

const CAPTURE_OPTIONS: &str = "--for 60s --with-log --out keys.json";

/// A measured phase that replays such a log.
struct WarmLog<'a> {
    subject: Subject<'a>,
    start: WarmStart,
}

/// Adds the recorded hit ratio to an answer about hit ratios, or replaces that answer if the log cannot support it. `has_goal` tells
/// whether it is about the smallest size for an objective. Returns whether it was replaced.
pub(super) fn tell(run: &Run<'_>, has_goal: bool, draft: &mut Draft) -> bool {
    let Some(log) = WarmLog::of(run).filter(|_| draft.topic == Topic::HitRatio) else {
        return false;
    };
    let open = log.undecided(run, has_goal);
    let wholes = open
        .iter()
        .filter_map(|variant| Some(log.ranges(*variant)?.whole));
    let Some(range) = wholes.reduce(HitRange::union) else {
        draft.say(format!("{}.", log.recorded()));
        let ranges = run
            .variants
            .iter()
            .filter_map(|variant| log.ranges(*variant));
        let assumed = ranges.filter(|ranges| ranges.whole.is_wide() && !ranges.deciding.is_wide());
        draft.say(assumed.map(|ranges| ranges.whole).reduce(HitRange::union).map(|range| {
            format!("The log does not show whether keys that are only read exist, so the hit ratio could be anywhere from {}.", range.text())
        }));
        return false;
    };
    *draft = Draft::default();
    draft.topic = Topic::HitRatio;
    let caches = match (open.len(), run.variants.len()) {
        _ if has_goal => "another cache".to_owned(),
        (_, 1) => "this cache".to_owned(),
        (some, all) if some < all => format!("{some} of the {all} compared caches"),
        _ => "the compared caches".to_owned(),
    };
    draft.say(format!(
        "{}, and {caches} could have any hit ratio from {}.",
        log.shortcoming(),
        range.text()
    ));
    draft.say(format!("{}.", log.recorded()));
    draft.say(log.advice());
    draft.about(log.subject.phase);
    draft.figure("possible hit ratio", range.text(), None, Rating::Neutral);
    draft.figure(
        "recorded hit ratio",
        log.recorded_percent(),
        None,
        Rating::Neutral,
    );
    draft.cite_as(
        log.subject.series(),
        &ranking::values(run, &log.subject),
        |entry| {
            let range = log
                .ranges(entry.variant)
                .map(|ranges| format!(" ({})", ranges.whole.text()));
            log.subject.format(entry.value) + &range.unwrap_or_default()
        },
    );
    if !run.is_compared {
        speed::add_to(run, log.subject.phase, draft);
    }
    true
}

impl<'a> WarmLog<'a> {
    fn of(run: &Run<'a>) -> Option<Self> {
        let repetitions = &run.variants.first()?.record.repetitions;
        hit_ratio::subjects(run).into_iter().find_map(|subject| {
            let start = Scope::phase(subject.phase?)
                .phases(repetitions)
                .find_map(|phase| phase.warm_start)?;
            Some(Self { subject, start })
        })
    }

    fn ranges(&self, variant: Variant<'_>) -> Option<HitRanges> {
        variant
            .record
            .hit_ranges(|name| Some(name) == self.subject.phase)
    }

    /// The variants about which the log says too little. A cache that is known to meet the goal makes larger ones irrelevant.
    fn undecided(&self, run: &Run<'a>, has_goal: bool) -> Vec<Variant<'a>> {
        let goals = || objective::all(run.plan).map(|(goal, _)| goal);
        let (open, decided): (Vec<Variant<'a>>, Vec<_>) =
            run.variants.iter().copied().partition(|variant| {
                self.ranges(*variant)
                    .is_some_and(|ranges| ranges.deciding.is_wide())
                    || goals().any(|goal| open_range(run.plan, goal, variant.record).is_some())
            });
        let meets = |variant: &Variant<'_>| {
            goals().all(|goal| verdict(run.plan, goal, variant.record).held)
        };
        match has_goal && decided.iter().any(meets) {
            true => Vec::new(),
            false => open,
        }
    }

    fn shortcoming(&self) -> &'static str {
        let [first, guessed] = [self.start.open.first, self.start.open.guessed]
            .map(|reads| reads.hits.saturating_add(reads.misses));
        match guessed > first {
            true => {
                "The log says too little to choose a size or a policy: it does not show which keys exist"
            }
            false => "The log is too short to choose a size or a policy: it began on a warm server",
        }
    }

    fn advice(&self) -> String {
        // A log with replies may be of memcached, whose capture would only give such a log again.
        if self.start.has_replies {
            format!(
                "To decide, record a longer log, with over 20 reads for each key that the cache holds. On Redis or Valkey, you can instead run \
                 `cachebench capture URL {CAPTURE_OPTIONS}` and simulate its files."
            )
        } else {
            format!(
                "To decide, run `cachebench capture redis://HOST {CAPTURE_OPTIONS}` and simulate its files."
            )
        }
    }

    fn recorded_percent(&self) -> String {
        let (hits, misses) = (
            self.start.recorded.hits as f64,
            self.start.recorded.misses as f64,
        );
        format::percent(hits / (hits + misses).max(1.0))
    }

    fn recorded(&self) -> String {
        let kind = if self.start.has_replies {
            "a"
        } else {
            "an estimated"
        };
        format!(
            "The recorded server had {kind} hit ratio of {}",
            self.recorded_percent()
        )
    }
}
