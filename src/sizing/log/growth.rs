//! Tells from a log or a sample whether visitors share the keys of a pattern, or have keys of their own.

use super::sampled_ttls::{Aged, SampledTtls};
use crate::chance::{ENOUGH, is_more};
use crate::log::{Log, Logged};
use crate::sample::capture::Capture;
use cachebench_formulas::key_growth::KeyGrowth;
use cachebench_formulas::members::median;

/// Visitors click at similar speeds. Keys that are still used after so many touches belong to a crowd if their pace is then so many
/// times that between the first two touches of a key.
const POPULAR: (usize, f64) = (8, 3.0);
/// Touches of a key within the first of these times belong to one request, and a visit ends after a pause of the second.
const REQUEST_S: f64 = 0.1;
const VISIT_S: f64 = 1800.0;

/// How a pattern grows, and what shows that.
pub type Shown = (KeyGrowth, &'static str);

/// The number and the time of each touch of one key.
type Touched = [(u32, f64)];

pub fn shown(pattern: &str, log: Option<&Log>, capture: Option<&Capture>) -> Option<Shown> {
    let logged =
        log.and_then(|log| Some((log, log.patterns.iter().find(|one| one.name == pattern)?)));
    let of_log =
        logged.and_then(|(log, logged)| of_cause(log, logged).or_else(|| of_log(log, logged)));
    of_log.or_else(|| of_sample(capture?, pattern))
}

fn of_cause(log: &Log, logged: &Logged) -> Option<Shown> {
    let habits = &logged.habits;
    let (place, _) = habits.causes.iter().max_by(|a, b| a.1.total_cmp(b.1))?;
    let cause = log.patterns.iter().find(|one| one.place == *place)?;
    let is_mostly = 2.0 * habits.causes.values().sum::<f64>() > habits.all.touches();
    // What is read to make a value has a popularity of its own.
    let is_written = habits.is_own_state();
    (is_mostly && is_written).then(|| {
        Some((
            of_log(log, cause)?.0,
            "they are written with the refills of such keys",
        ))
    })?
}

fn of_log(log: &Log, logged: &Logged) -> Option<Shown> {
    if log.is_steady || logged.keys == 0.0 {
        return Some((KeyGrowth::Same, "the source never adds one"));
    }
    if logged.habits.usage().first_stores == 0.0 {
        return Some((KeyGrowth::Same, "none stays in the cache"));
    }
    let mut touches = log.by_key(logged, 1.0);
    touches
        .dedup_by(|next, kept| log.is_of_server && next.0 == kept.0 && next.1 - kept.1 < REQUEST_S);
    let keys = Vec::from_iter(touches.chunk_by(|a, b| a.0 == b.0));
    let half_s = log.touches_s / 2.0;
    let count =
        |holds: &dyn Fn(&Touched) -> bool| keys.iter().filter(|key| holds(key)).count() as f64;
    let newcomers = count(&|key| key[0].1 > half_s);
    let is_small = logged.keys < ENOUGH;
    // The limits of API clients have very different paces too.
    if (is_small || !logged.habits.is_written_unmissed()) && has_favourites(&keys) {
        return Some((KeyGrowth::Same, "some are used far more often than others"));
    }
    // Sessions can outlast a log.
    if is_small || !logged.habits.is_own_state() {
        let is_closed = newcomers * ENOUGH < count(&|key| key[key.len() - 1].1 > half_s)
            && touches.len() as f64 > ENOUGH;
        return is_closed.then_some((KeyGrowth::Same, "hardly any new ones appear"));
    }
    // The chance that n touches at random times span more than half of the log is 1 - (n + 1) / 2^n.
    let by_chance: f64 = keys
        .iter()
        .map(|key| 1.0 - (key.len() + 1) as f64 / (key.len() as f64).exp2())
        .sum();
    let lasting = count(&|key| key[key.len() - 1].1 - key[0].1 > half_s);
    let is_written_once = logged.habits.all.reads() == 0.0 && touches.len() == keys.len();
    (is_written_once
        || 2.0 * lasting < by_chance && is_more(by_chance, lasting) && !has_favourites(&keys))
    .then_some((
        KeyGrowth::PerVisitor,
        "each is written or renewed for a while, and then left",
    ))
}

/// The touches by which a key is chosen do not count for its pace, because chance alone makes some keys look fast.
fn has_favourites(keys: &[&Touched]) -> bool {
    let (touches, faster) = POPULAR;
    let first_s = median(keys.iter().filter_map(|key| Some(key.get(1)?.1 - key[0].1)));
    let later = keys
        .iter()
        .filter(|key| key.len() > touches)
        .map(|key| key[touches - 1..].windows(2));
    let later_s = median(
        later
            .clone()
            .map(|gaps| median(gaps.map(|pair| pair[1].1 - pair[0].1))),
    );
    later.flatten().count() as f64 >= ENOUGH && first_s > faster * later_s
}

/// Asks whether keys are used again after their first visit. A daily curve changes the numbers of keys of each age, but not that.
fn of_sample(capture: &Capture, pattern: &str) -> Option<Shown> {
    let own = capture
        .sample
        .sampled
        .iter()
        .filter(|key| key.pattern == pattern);
    let ttls = SampledTtls::new(own.filter_map(Aged::of).collect(), &[]);
    let peak = ttls.only_peak()?;
    let ttl_s = ttls.longest_s;
    let count =
        |holds: &dyn Fn(&Aged) -> bool| ttls.keys.iter().filter(|key| holds(key)).count() as f64;
    // Keys to which nobody returns are spread evenly over the idle times.
    let [short, long] = [1.0, 5.0].map(|eighths| {
        count(&|key| (eighths..eighths + 2.0).contains(&(8.0 * key.idle_s / ttl_s)))
    });
    let is_even = is_more(short, 2.0 * short / 3.0) && !is_more(short, long);
    // A fixed TTL shows the age. If others return to a key, its last hit is mostly in the later half of its life.
    let is_old_hit = |key: &Aged| {
        key.at_touch_s < peak.from_s && key.at_touch_s - key.idle_s < ttl_s - VISIT_S * 2.0
    };
    let [late, early] = [true, false].map(|is_late| {
        count(&|key| is_old_hit(key) && (key.idle_s < ttl_s - key.at_touch_s) == is_late)
    });
    if is_even && ttls.is_sliding() || is_more(early, ENOUGH * late) && !is_more(short, long) {
        return Some((KeyGrowth::PerVisitor, "they stay unused until they expire"));
    }
    is_more(late, early).then_some((
        KeyGrowth::Same,
        "they are still hit long after a visit has ended",
    ))
}
