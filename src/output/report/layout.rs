//! Chooses what the page of a run shows first: the tiles and the plots that belong to its answer.

use super::document::{Block, Section, Tile};
use super::headline::{Headline, Rating, Topic, resize};
use crate::model::plan::metric::{PhaseMeasure, RunMeasure};
use crate::model::recording::metric::{Scope, Selector};
use crate::model::recording::records::Recording;
use crate::output::plot::{self, Plot, PlotError};

/// The name of the plot with the metrics of the answer for every variant.
const SIDE_BY_SIDE: &str = "variants";

/// The name of the plot with these metrics over the numbers in `compare`. If there is one, it comes first.
const CURVES: &str = "curves";

/// A taller plot would not end within the first 1,000 pixels of the page.
const HEIGHT_MAX: f64 = 520.0;

/// Draws all plots of a report.
pub(super) fn plots(recording: &Recording, headline: &Headline) -> Result<Vec<Plot>, PlotError> {
    let metrics = metrics(recording, headline);
    let own = [
        (CURVES, plot::variant_curves::draw(recording, &metrics)),
        (SIDE_BY_SIDE, plot::variant_bars::draw(recording, &metrics)),
    ];
    let own = own
        .into_iter()
        .filter_map(|(name, svg)| Some(Plot { name, svg: svg? }));
    Ok(own.chain(plot::all(recording)?).collect())
}

/// Returns the metrics that tell variants apart in the topic of the answer, each with its title.
fn metrics<'a>(recording: &Recording, headline: &'a Headline) -> Vec<(String, Selector<'a>)> {
    use PhaseMeasure::{DeliveryPercentile, Errors, LatencyPercentile};
    let groups = recording.plan.survival.group_names();
    let of_run = |measure: RunMeasure| (measure.title(&groups), Selector::Run(measure));
    let measures: &[PhaseMeasure] = match headline.topic {
        Topic::Nothing => &[],
        Topic::Survival => {
            return (0..groups.len())
                .map(RunMeasure::GroupSurvival)
                .map(of_run)
                .collect();
        }
        Topic::Memory => {
            return [RunMeasure::UsedMemory, RunMeasure::EvictedKeys]
                .map(of_run)
                .into();
        }
        Topic::Resize => return metrics_of_resize(headline),
        Topic::HitRatio => &[PhaseMeasure::HitRatio, Errors],
        Topic::Outage => &[PhaseMeasure::Recovery, Errors, PhaseMeasure::Duplicates],
        Topic::Balance => &[
            PhaseMeasure::BusiestNodeShare,
            PhaseMeasure::BusiestNodeRate,
        ],
        Topic::Application => &[
            LatencyPercentile(95.0),
            PhaseMeasure::Queries,
            PhaseMeasure::CacheMemory,
        ],
        Topic::Delivery => &[
            DeliveryPercentile(50.0),
            DeliveryPercentile(99.0),
            PhaseMeasure::Lost,
        ],
        Topic::Errors => &[Errors, PhaseMeasure::Corrupt],
        Topic::Speed => &[
            PhaseMeasure::Throughput,
            LatencyPercentile(50.0),
            LatencyPercentile(99.0),
        ],
    };
    let of_measure = |measure: &'a PhaseMeasure| {
        headline.phases.iter().map(move |phase| {
            let selector = Scope::phase(phase).metric(*measure);
            (
                format!("{phase}: {}", measure.title().replace('_', " ")),
                selector,
            )
        })
    };
    let searching = headline
        .phases
        .iter()
        .filter(|phase| recording.plan.search(phase).is_some());
    let highest = searching.map(|phase| {
        (
            format!("{phase}: highest rate"),
            Scope::phase(phase).metric(PhaseMeasure::HighestRate),
        )
    });
    // The throughput of a search only repeats its result.
    let has_search = highest.clone().next().is_some();
    let measures = measures
        .iter()
        .filter(|one| !has_search || **one != PhaseMeasure::Throughput);
    highest.chain(measures.flat_map(of_measure)).collect()
}

/// Returns the moved keys of the first phase of the answer, and the hit ratio and the balance of its last one.
fn metrics_of_resize(headline: &Headline) -> Vec<(String, Selector<'_>)> {
    let (first, last) = (headline.phases.first(), headline.phases.last());
    let measures = resize::MEASURES.into_iter().zip([first, last, last]);
    let titled = measures.filter_map(|(measure, phase)| {
        let title = format!("{}: {}", phase?, measure.title().replace('_', " "));
        Some((title, Scope::phase(phase?).metric(measure)))
    });
    titled.collect()
}

/// Returns the names of the plots about a topic, the most telling first.
fn telling(topic: Topic) -> &'static [&'static str] {
    match topic {
        Topic::Survival => &[
            "survival_by_insertion",
            "survival_by_last_access",
            SIDE_BY_SIDE,
        ],
        Topic::HitRatio => &["hit_ratio_by_size", SIDE_BY_SIDE, "timeline"],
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
    pub(super) fn of(plots: &[Plot], topic: Topic) -> Self {
        let names = [&[CURVES], telling(topic)].concat();
        let rank = |plot: &Plot| {
            let fits = plot
                .svg
                .height
                .is_none_or(|height| f64::from(height) <= HEIGHT_MAX);
            names
                .iter()
                .position(|name| *name == plot.name)
                .filter(|_| fits)
        };
        let mut plots = plots.to_vec();
        plots.sort_by_key(|plot| rank(plot).unwrap_or(usize::MAX));
        // If no plot is low enough, the one that tells most still comes first.
        if plots.first().and_then(rank).is_none() {
            plots.sort_by_key(|plot| {
                names
                    .iter()
                    .position(|name| *name == plot.name)
                    .unwrap_or(usize::MAX)
            });
        }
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

pub(super) fn tiles(headline: &Headline) -> Section {
    let tiles = headline.figures.iter().map(|figure| Tile {
        name: figure.label.clone(),
        value: figure.value.clone(),
        note: figure.variant.clone().unwrap_or_default(),
        is_bad: figure.rating == Rating::Bad,
    });
    Section::default().detail(Block::Tiles(tiles.collect()))
}
