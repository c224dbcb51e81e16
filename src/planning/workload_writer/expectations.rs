//! The prediction of a plan as `expect` lines: the hit ratio, the load of the database, and both for each key space.
//!
//! Loads are numbers of misses in the measured phase, because the small form runs faster than real time.

use super::timing::{self, Timing};
use super::{Prediction, Purpose, SALE, START, Space, Traffic};
use cachebench_formulas::Pattern;
use cachebench_model::stats::format;
use cachebench_support::yaml_text::Yaml;

/// The hit ratio of a scaled-down sale may be outside the predicted interval by this much, because it has few keys.
const SMALL_MARGIN: f64 = 0.01;
/// The same for a key space in any sale: the errors of single patterns partly cancel in their sum, which gives the interval.
const SPACE_MARGIN: f64 = 0.02;
/// Counts may differ from their mean by this number of standard deviations.
const DEVIATIONS: f64 = 3.0;
/// A key space with fewer reads in the measured phase gets no expectation.
const READS_MIN: f64 = 100.0;

/// Returns the items of `expect`; none for the traffic of today, for which nothing is predicted.
pub(super) fn of(
    traffic: &Traffic<'_>,
    purpose: Purpose<'_>,
    timing: Timing,
    spaces: &[Space<'_>],
) -> Option<Vec<Yaml>> {
    let (prediction, share, margin, widened) = match purpose {
        Purpose::Today => return None,
        Purpose::Sale(prediction) => (prediction, 1.0, 0.0, ""),
        Purpose::SmallSale(prediction, share) => (
            prediction,
            share,
            SMALL_MARGIN,
            ", widened for fewer keys and requests",
        ),
    };
    if !traffic.has_reads() {
        return Some(vec![format!("{SALE}.errors == 0").into()]);
    }
    let (hit_ratio, database) = (prediction.order.hit_ratio, prediction.order.database_per_s);
    let counted_s = timing.measured_s * share;
    let margin = margin + chance(traffic.requests_per_s() * counted_s, hit_ratio.value);
    let mut lines = vec![Yaml::comment(&format!(
        "The plan predicts {}. This is its 90% interval{widened}.",
        format::percent(hit_ratio.value)
    ))];
    lines.extend(between(
        SALE,
        hit_ratio.low - margin,
        hit_ratio.high + margin,
    ));
    lines.push(format!("{SALE}.errors == 0").into());
    let of_spaces = spaces
        .iter()
        .filter_map(|space| OfSpace::new(traffic, prediction, space, counted_s));
    let of_spaces: Vec<OfSpace<'_>> = of_spaces.collect();
    lines.push(Yaml::comment(&format!(
        "The plan predicts {} requests/s for the database, and at most {}. Converted to misses in this phase, with a margin \
         for random variation:",
        format::estimated_count(database.value),
        format::estimated_count(database.high),
    )));
    if prediction.patterns.iter().all(|one| one.reaches_database) {
        let misses = (1.0 - hit_ratio.low) * traffic.model.reads_per_s() * counted_s;
        let more = margin * traffic.requests_per_s() * counted_s + DEVIATIONS * misses.sqrt();
        lines.push(format!("{SALE}.misses <= {}", (misses + more).ceil()).into());
    } else {
        let reaching = of_spaces.iter().filter(|one| one.reaches_database);
        lines.extend(
            reaching.map(|one| format!("{SALE}.{}.misses <= {}", one.name, one.most.ceil()).into()),
        );
    }
    if spaces.len() > 1 {
        lines.extend(of_spaces.iter().flat_map(OfSpace::hit_ratio_lines));
    }
    lines.extend(
        start(traffic, prediction, timing.start_s, share)
            .into_iter()
            .flatten(),
    );
    if let Purpose::Sale(_) = purpose {
        lines.push(Yaml::comment(&format!(
            "Add your limit for the latency, as in: - {SALE}.latency.p99 < 2ms"
        )));
    }
    Some(lines)
}

/// How much more a `hit_ratio` scatters in so few `requests` than in a phase that has enough of them.
fn chance(requests: f64, hit_ratio: f64) -> f64 {
    let variance =
        hit_ratio * (1.0 - hit_ratio) * (1.0 / requests - 1.0 / timing::MEASURED_REQUESTS);
    DEVIATIONS * variance.max(0.0).sqrt()
}

/// The misses in the first `seconds` of a `share` of the sale.
fn start(
    traffic: &Traffic<'_>,
    prediction: Prediction<'_>,
    seconds: f64,
    share: f64,
) -> Option<[Yaml; 2]> {
    let (misses, hit_ratio) = (
        traffic.beginning?.misses(seconds) * share,
        prediction.order.hit_ratio,
    );
    let margin = (hit_ratio.value - hit_ratio.low + SPACE_MARGIN)
        * traffic.requests_per_s()
        * seconds
        * share;
    Some([
        Yaml::comment(&format!(
            "The plan predicts {} misses at the start.",
            format::count(misses as u64)
        )),
        format!(
            "{START}.misses <= {}",
            (misses + margin + DEVIATIONS * misses.sqrt()).ceil()
        )
        .into(),
    ])
}

fn between(subject: &str, low: f64, high: f64) -> [Yaml; 2] {
    let low = (low * 1000.0).floor().max(0.0) / 10.0;
    let high = (high * 1000.0).ceil().min(1000.0) / 10.0;
    [
        format!("{subject}.hit_ratio >= {low}%").into(),
        format!("{subject}.hit_ratio <= {high}%").into(),
    ]
}

/// The reads of a key space in the measured phase, and their predicted misses with an interval.
struct OfSpace<'a> {
    name: &'a str,
    reaches_database: bool,
    reads: f64,
    misses: f64,
    fewest: f64,
    most: f64,
}

impl<'a> OfSpace<'a> {
    fn hit_ratio_lines(&self) -> [Yaml; 3] {
        let hit_ratio = |misses: f64| (1.0 - misses / self.reads).max(0.0);
        let (name, predicted) = (self.name, format::percent(hit_ratio(self.misses)));
        let [low, high] = between(
            &format!("{SALE}.{name}"),
            hit_ratio(self.most),
            hit_ratio(self.fewest),
        );
        [
            Yaml::comment(&format!("The plan predicts {predicted} for {name}.")),
            low,
            high,
        ]
    }

    fn new(
        traffic: &Traffic<'_>,
        prediction: Prediction<'_>,
        space: &'a Space<'_>,
        counted_s: f64,
    ) -> Option<Self> {
        let pattern = space.pattern;
        let predicted = prediction
            .patterns
            .iter()
            .find(|one| one.pattern == pattern.name)?;
        // A pattern with several TTLs has a key space for each.
        let parts = traffic
            .model
            .patterns
            .iter()
            .filter(|one| one.name == pattern.name);
        let age_s = if parts.clone().count() > 1 {
            timing::eviction_age_s(traffic)
        } else {
            1.0
        };
        let weight = |part: &Pattern| part.misses_per_s(age_s).max(f64::MIN_POSITIVE);
        let part = weight(pattern) / parts.map(weight).sum::<f64>();
        let (reads, misses) = (
            pattern.reads_per_s() * counted_s,
            (predicted.sale.misses_per_s? - pattern.other_misses_per_s).max(0.0) * part * counted_s,
        );
        let all = prediction.order.hit_ratio;
        let [fewer, more] =
            [all.high, all.low].map(|end| (1.0 - end) / (1.0 - all.value).max(1e-9));
        let margin = SPACE_MARGIN * reads + DEVIATIONS * misses.sqrt();
        (reads >= READS_MIN && !pattern.is_preloaded).then(|| Self {
            name: &space.name,
            reaches_database: predicted.reaches_database,
            reads,
            misses,
            fewest: misses * fewer - margin,
            most: misses * more + margin,
        })
    }
}
