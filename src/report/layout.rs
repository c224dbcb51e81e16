//! Chooses what the page of a run shows first: the tiles and the plots that belong to its answer.

use super::document::{Block, Section, Tile};
use super::headline::subject::Subject;
use super::headline::{Headline, Series, labels_of};
use cachebench_model::plan::Side;
use cachebench_model::plan::metric::{AnyMetric, PhaseMeasure, RunMeasure};
use cachebench_model::recording::metric::Selector;
use cachebench_model::recording::records::Recording;
use cachebench_plot::cited::Cited;
use cachebench_plot::{self as plot, Plot};
use cachebench_verdicts::findings::topic::Topic;
use cachebench_verdicts::findings::{Conclusion, objectives};

/// The name of the plot with the metrics of the answer for every variant.
const SIDE_BY_SIDE: &str = "variants";

/// The name of the plot with these metrics over the numbers in `compare`. Only latency over throughput comes before it.
const CURVES: &str = "curves";

/// The name of the plot with the curve behind an answer about a moment. It comes first if the answer is of that topic.
const MOMENT: &str = "moment";

const BY_THROUGHPUT: &str = "latency_by_throughput";

const BY_SIZE: &str = "hit_ratio_by_size";

const TILES_MAX: usize = 4;
/// A taller plot would not end within the first 1,000 pixels of the page.
const HEIGHT_MAX: f64 = 520.0;

/// Draws all plots of a report.
pub(super) fn plots(recording: &Recording, headline: &Headline) -> Vec<Plot> {
    let metrics = metrics(recording, headline);
    let timed = headline.phases.first().filter(|phase| {
        headline.topic == Topic::Speed && recording.first_plan().search(phase).is_none()
    });
    let own = [
        (
            BY_THROUGHPUT,
            timed.and_then(|phase| plot::latency_by_throughput::draw(recording, phase)),
        ),
        (
            CURVES,
            plot::variant_curves::draw(recording, &metrics, &headline.chosen),
        ),
        (SIDE_BY_SIDE, plot::variant_bars::draw(recording, &metrics)),
    ];
    let own = own
        .into_iter()
        .filter_map(|(name, svg)| Some(Plot { name, svg: svg? }));
    let mut plots: Vec<Plot> = own.chain(plot::all(recording)).collect();
    let hits = metrics.iter().find(|metric| {
        matches!(
            metric.selector,
            Selector::Requests(_, PhaseMeasure::HitRatio)
        )
    });
    let by_size =
        hits.and_then(|hits| plot::hit_ratio_by_size::draw_of(recording, hits, &headline.chosen));
    if let Some((plot, svg)) = plots
        .iter_mut()
        .find(|one| one.name == BY_SIZE)
        .zip(by_size)
    {
        plot.svg = svg;
    }
    // A comparison of sizes or loads is about their totals, even if the hit ratio has a dip.
    let with_dips = headline.topic == Topic::HitRatio
        && !plots
            .iter()
            .any(|plot| [CURVES, BY_SIZE].contains(&plot.name));
    plots.extend(
        plot::moment::draw(recording, &metrics, with_dips).map(|svg| Plot { name: MOMENT, svg }),
    );
    plots
}

/// Whether the report of any recording can have a plot with this name.
pub(super) fn is_plot_name(name: &str) -> bool {
    plot::names()
        .chain([MOMENT, CURVES, BY_THROUGHPUT, SIDE_BY_SIDE])
        .any(|known| known == name)
}

/// Returns the metrics that the answer cites, each with its title.
fn metrics<'a>(recording: &'a Recording, headline: &Headline) -> Vec<Cited<'a>> {
    let plan = recording.first_plan();
    let chooses_size = headline
        .findings
        .iter()
        .any(|finding| matches!(finding.conclusion, Conclusion::SmallestSize { .. }));
    let cited = headline.series.iter().filter_map(|series| {
        let (metric, subject) = (series.metric?, Subject::of(plan, series.metric?)?);
        // An objective of only some variants is a goal for all of them if it chooses a size.
        let goal = objectives::all(plan).find_map(|(objective, own)| match objective.sides {
            _ if own != subject.selector
                || !chooses_size
                    && !recording
                        .experiment
                        .plans()
                        .all(|plan| plan.must_meet(objective)) =>
            {
                None
            }
            [_, Side::Number(limit)] | [Side::Number(limit), _] => Some(limit),
            _ => None,
        });
        Some(Cited {
            title: series.title.clone(),
            selector: subject.selector,
            phase: metric.phase(),
            goal,
            is_noise: subject.is_noise(&recording.variants),
        })
    });
    cited.collect()
}

/// Whether the usual first plot of the topic lacks the deciding metric, which the bars always have.
fn needs_bars(headline: &Headline) -> bool {
    let deciding = headline.series.first().and_then(|one| one.metric);
    deciding.is_some_and(|metric| match headline.topic {
        _ if plot::variant_bars::has_no_other_plot(metric.definition().topic) => true,
        Topic::Survival => !matches!(
            metric,
            AnyMetric::Run(RunMeasure::GroupSurvival(_) | RunMeasure::EvictionAge(_))
        ),
        Topic::HitRatio => !matches!(metric, AnyMetric::Phase(_, _, PhaseMeasure::HitRatio)),
        Topic::Application | Topic::Delivery | Topic::Memory | Topic::Balance => true,
        Topic::Nothing | Topic::Outage | Topic::Resize | Topic::Errors | Topic::Speed => false,
    })
}

/// Returns the names of the plots about a topic, the most telling first.
fn telling(topic: Topic) -> &'static [&'static str] {
    match topic {
        Topic::Survival => &[
            "survival_by_insertion",
            "survival_by_last_access",
            SIDE_BY_SIDE,
        ],
        Topic::HitRatio => &[BY_SIZE, SIDE_BY_SIDE, "cache_timeline", "timeline"],
        Topic::Outage => &[
            "clients",
            "application",
            "timeline",
            SIDE_BY_SIDE,
            "node_load",
        ],
        Topic::Resize => &[SIDE_BY_SIDE, "node_shares", "timeline"],
        Topic::Balance => &["node_shares", SIDE_BY_SIDE, "slot_heat"],
        Topic::Application => &["application", SIDE_BY_SIDE],
        Topic::Delivery => &["delivery_by_percentile", SIDE_BY_SIDE],
        Topic::Errors => &["errors", SIDE_BY_SIDE, "timeline"],
        Topic::Memory => &["memory", "resident_memory", SIDE_BY_SIDE],
        Topic::Speed | Topic::Nothing => &[
            "search",
            "knee",
            SIDE_BY_SIDE,
            "latency_by_percentile",
            "timeline",
        ],
    }
}

/// The plots of a page, by their weight.
pub(super) struct Plots {
    pub(super) deciding: Section,
    pub(super) supporting: Section,
    pub(super) others: Section,
}

impl Plots {
    pub(super) fn of(plots: &[Plot], headline: &Headline) -> Self {
        let bars = needs_bars(headline).then_some(SIDE_BY_SIDE);
        let moment = (!matches!(
            headline.topic,
            Topic::Survival | Topic::Speed | Topic::Outage
        ))
        .then_some(MOMENT);
        let is_stalled =
            crate::headline::has_stalls(&headline.findings) && headline.topic == Topic::Speed;
        let stalls: &[&str] = if is_stalled {
            &["search", "latency_over_time"]
        } else {
            &[]
        };
        let deciding = headline.series.first().and_then(|one| one.metric);
        let ages = matches!(deciding, Some(AnyMetric::Run(RunMeasure::EvictionAge(_))))
            .then_some("eviction_age");
        let names = [
            ages.as_slice(),
            moment.as_slice(),
            &[BY_THROUGHPUT, CURVES],
            bars.as_slice(),
            stalls,
            telling(headline.topic),
            &[MOMENT],
        ]
        .concat();
        let place = |plot: &Plot| names.iter().position(|name| *name == plot.name);
        let is_low = |height| f64::from(height) <= HEIGHT_MAX;
        let rank = |plot: &Plot| place(plot).filter(|_| plot.svg.height.is_none_or(is_low));
        let mut plots = plots.to_vec();
        // If no plot is low enough, the one that tells most still comes first.
        plots.sort_by_key(|plot| (rank(plot).is_none(), place(plot).unwrap_or(usize::MAX)));
        let open = plots
            .iter()
            .take(2)
            .filter(|plot| rank(plot).is_some())
            .count();
        let others = plots.split_off(open.max(1).min(plots.len()));
        let supporting = plots.split_off(plots.len().min(1));
        Self {
            deciding: Section::plots(&plots),
            supporting: Section::plots(&supporting),
            others: Section::new("More plots").with_plots(&others),
        }
    }
}

/// Shows the sizes that are needed, or the deciding figures, and what went wrong.
pub(super) fn tiles(recording: &Recording, headline: &Headline) -> Section {
    let labels = labels_of(recording);
    let is_compared = labels.len() > 1;
    let tile = |name: &str, value: &str, variant: usize| Tile {
        name: name.to_owned(),
        value: value.to_owned(),
        note: if is_compared && labels[variant] != value {
            labels[variant].clone()
        } else {
            String::new()
        },
        is_bad: false,
    };
    let of =
        |series: &Series, variant| Some(tile(&series.title, series.text_of(variant)?, variant));
    let (faults, results): (Vec<_>, Vec<_>) = headline
        .series
        .iter()
        .partition(|series| series.worst.is_some());
    let mut tiles: Vec<Tile> = headline
        .chosen
        .iter()
        .map(|(variant, size)| tile("size needed", size, *variant))
        .collect();
    if !is_compared {
        tiles.extend(results.iter().filter_map(|series| of(series, 0)));
    } else if let (Some(series), Some(finding), true) =
        (results.first(), headline.findings.first(), tiles.is_empty())
    {
        let mut values = finding.values.clone();
        // The first two and the last one show the range.
        if values.len() > 3 {
            values.drain(2..values.len() - 1);
        }
        tiles.extend(values.iter().filter_map(|value| of(series, value.variant)));
    }
    let faults = faults.iter().filter_map(|series| {
        Some(Tile {
            is_bad: true,
            ..of(series, series.worst?)?
        })
    });
    let faults: Vec<_> = faults.take(TILES_MAX - 1).collect();
    tiles.truncate(TILES_MAX - faults.len());
    tiles.extend(faults);
    Section::default().detail(Block::Tiles(tiles))
}
