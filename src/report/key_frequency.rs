//! How often each key was requested, and the optimal hit ratio for these requests.

use schemars::JsonSchema;
use serde::Serialize;

use super::cells::{count, mean, with_range};
use super::document::{Cell, Column, Section, TableOf};
use super::figures::{Estimate, VariantFigures, estimate};
use super::phase_rows;
use cachebench_model::plan::metric::PhaseMeasure;
use cachebench_model::recording::metric::Scope;
use cachebench_model::recording::records::{Drawn, VariantRecord};
use cachebench_model::stats::format;

/// The distribution of a phase's requests over keys.
#[derive(Debug, Clone, PartialEq, Serialize, JsonSchema)]
pub struct DrawnFigures {
    /// Number of different keys that were requested.
    pub distinct: Option<Estimate>,
    /// Share of the requests for the most requested key.
    pub hottest_share: Option<Estimate>,
    /// Share of the requests for the most requested 1% of the requested keys.
    pub hottest_percent_share: Option<Estimate>,
    /// Exponent of the closest Zipf distribution, if one fits.
    pub exponent: Option<Estimate>,
    /// The optimal hit ratio (Belady) for a cache with room for `ideal_room_keys` keys; absent if nothing was read.
    pub ideal_hit_ratio: Option<Estimate>,
    /// The size, in keys, of the cache for which the optimal hit ratio was computed.
    pub ideal_room_keys: Option<u64>,
    /// Why one of the other numbers is missing; absent if all could be computed.
    pub left_out: Option<String>,
}

impl DrawnFigures {
    /// Returns the results of the phase called `name`, or `None` if its requests were not analysed.
    pub(super) fn of(name: &str, variant: &VariantRecord) -> Option<Self> {
        let all = || {
            let phases = variant.repetitions.iter().flat_map(|one| &one.phases);
            phases
                .filter(|phase| phase.name == name)
                .filter_map(|phase| phase.drawn.as_ref())
        };
        let each = |figure: &dyn Fn(&Drawn) -> Option<f64>| {
            estimate(variant, |one| {
                let phase = one.phases.iter().find(|phase| phase.name == name)?;
                figure(phase.drawn.as_ref()?)
            })
        };
        let of = |measure| Estimate::of(Scope::phase(name).metric(measure), variant);
        let (distinct, left_out) = (
            of(PhaseMeasure::Distinct),
            all().find_map(|drawn| drawn.left_out.clone()),
        );
        (distinct.is_some() || left_out.is_some()).then(|| Self {
            distinct,
            hottest_share: of(PhaseMeasure::HottestShare),
            hottest_percent_share: each(&|drawn| Some(drawn.census?.hottest_percent_share)),
            exponent: of(PhaseMeasure::Exponent),
            ideal_hit_ratio: of(PhaseMeasure::IdealHitRatio),
            ideal_room_keys: all().filter_map(|drawn| Some(drawn.ideal?.room_keys)).max(),
            left_out,
        })
    }
}

const CAPTION: &str = "Hottest key: its share of the requests. Hottest 1%: the share of the requests for the most requested \
    1% of the keys. Zipf exponent: 0 if all keys are equally popular; the higher it is, the fewer keys get most of the \
    requests. Optimal hit ratio (Belady): the upper bound for all eviction policies, for a cache that holds the given \
    number of keys. It is not computed for phases in which keys expired.";

/// Only the reading phases of the first variant get a sentence, because all variants get the same requests.
pub(super) fn section(variants: &[VariantFigures]) -> Section {
    let rows = || phase_rows::rows(variants, |phase| phase.drawn.as_ref());
    let largest = |name: &str| {
        let same = rows().filter(|row| row.phase.name == name);
        same.map(|row| row.figures)
            .max_by_key(|drawn| drawn.ideal_room_keys)
    };
    let table = TableOf::new(rows())
        .by_variant(|row| &row.variant.label)
        .column(Column::words("phase"), |row| {
            Cell::from(&row.phase.name).remarks(&row.figures.left_out)
        })
        .column("distinct keys", |row| {
            with_range(row.figures.distinct, count)
        })
        .column("hottest key", |row| {
            with_range(row.figures.hottest_share, format::percent)
        })
        .column("hottest 1%", |row| {
            with_range(row.figures.hottest_percent_share, format::percent)
        })
        .column("Zipf exponent", |row| {
            with_range(row.figures.exponent, |value| format!("{value:.2}"))
        })
        .column("hit ratio", |row| {
            with_range(row.phase.hit_ratio, format::percent)
        })
        .column("optimal hit ratio", |row| {
            let room = row.figures.ideal_room_keys.map(format::count);
            mean(row.figures.ideal_hit_ratio, format::percent)
                .note(room.map(|room| format!("with a capacity of {room} keys")))
        })
        .sentences(|row| {
            let (name, is_first) = (
                &row.phase.name,
                std::ptr::eq(row.variant, variants.first()?),
            );
            (is_first && row.phase.hit_ratio.is_some())
                .then(|| sentence(name, row.figures, largest(name)))
        });
    Section::new("Distribution of requests over keys")
        .caption(CAPTION)
        .with(table)
}

/// If variants have caches of different sizes, the sentence also has the optimal hit ratio of the `largest` one.
fn sentence(name: &str, drawn: &DrawnFigures, largest: Option<&DrawnFigures>) -> String {
    let (Some(distinct), Some(key), Some(keys)) = (
        drawn.distinct,
        drawn.hottest_share,
        drawn.hottest_percent_share,
    ) else {
        let why = drawn.left_out.as_deref().unwrap_or_default();
        return format!("{name}: {why}");
    };
    let mut text = format!(
        "{name}: {} distinct keys; the hottest key got {} of the requests, the hottest 1% of these keys got {}",
        count(distinct.mean),
        format::percent(key.mean),
        format::percent(keys.mean),
    );
    if let Some(exponent) = drawn.exponent {
        text.push_str(&format!(", Zipf exponent {:.2}", exponent.mean));
    }
    match (
        drawn.ideal_hit_ratio,
        drawn.ideal_room_keys,
        &drawn.left_out,
    ) {
        (Some(ratio), Some(room), _) => {
            text.push_str(&format!(
                "; the optimal hit ratio (Belady) of a cache with a capacity of {} keys is {}",
                format::count(room),
                format::percent(ratio.mean)
            ));
            let ideal = |drawn: &DrawnFigures| drawn.ideal_room_keys.zip(drawn.ideal_hit_ratio);
            // With the same memory, the number of keys still depends slightly on the eviction policy.
            if let Some((larger, ratio)) = largest.and_then(ideal)
                && larger > room + room / 10
            {
                text.push_str(&format!(
                    ", and with a capacity of {} keys {}",
                    format::count(larger),
                    format::percent(ratio.mean)
                ));
            }
        }
        (None, _, Some(why)) => text.push_str(&format!("; {why}")),
        _ => {}
    }
    text
}
