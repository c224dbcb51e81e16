//! Compares the places where an application can cache its pages.

use std::time::Duration;

use schemars::JsonSchema;
use serde::Serialize;

use super::cells::mean;
use super::document::{Cell, Column, Section, TableOf, brief, either};
use super::figures::{Estimate, LoadFigures, VariantFigures, estimate};
use cachebench_model::plan::metric::PhaseMeasure;
use cachebench_model::recording::application::{ApplicationRecord, ApplicationServer};
use cachebench_model::recording::metric::Scope;
use cachebench_model::recording::records::{PhaseRecord, Recording, VariantRecord};
use cachebench_model::stats::{format, percentile_s, pool};
use cachebench_verdicts::findings::application::{FAILED_MAX, holds};

/// The results of an application in one phase. Numbers are means per repetition.
#[derive(Debug, Clone, PartialEq, Serialize, JsonSchema)]
pub struct ApplicationFigures {
    /// 95th percentile of the response times over all repetitions, in seconds.
    pub response_p95_s: f64,
    /// Share of the requests that failed or were not answered.
    pub failed_share: f64,
    /// The response time in seconds that the 95th percentile should not exceed.
    pub objective_s: f64,
    /// Share of the page views that needed the database.
    pub miss_ratio: Option<Estimate>,
    /// Page queries to the database per second.
    pub queries_per_s: Option<Estimate>,
    /// Page queries per second that the application asked for, including those that the database never answered.
    pub asked_per_s: Option<Estimate>,
    /// Share of the answered queries whose answer was already known.
    pub duplicate_share: Option<Estimate>,
    /// Median time that the database took for a page query, in seconds. Busy processors make it longer than planned.
    pub query_time_s: Option<f64>,
    /// 95th percentile of the time that queries waited for a connection to the database, in seconds.
    pub connection_wait_p95_s: Option<f64>,
    /// Share of the page views that returned an old page; absent if the rows have no versions.
    pub stale_share: Option<Estimate>,
    /// The longest time in seconds for which an old page was returned after its row had changed; absent without old pages.
    pub stale_age_max_s: Option<f64>,
    /// Memory of all caches in bytes.
    pub memory_bytes: Option<Estimate>,
    /// The part of this memory in the application servers, in bytes.
    pub local_bytes: Option<Estimate>,
    /// Share of the memory of all caches for pages that another cache holds too.
    pub repeated_share: Option<Estimate>,
    /// Largest share of the cached pages that is lost if one server stops; absent without cached pages.
    pub largest_loss: Option<Estimate>,
    /// The results of each application server, summed over all repetitions.
    pub servers: Vec<ApplicationServer>,
}

impl ApplicationFigures {
    /// Returns the results of the phase called `name`, or `None` if its requests did not go to an application.
    pub(super) fn of(recording: &Recording, name: &str, variant: &VariantRecord) -> Option<Self> {
        let phases = || Scope::phase(name).phases(&variant.repetitions);
        let records = || phases().filter_map(|phase| phase.application.as_ref());
        records().next()?;
        let each = |figure: &dyn Fn(&PhaseRecord, &ApplicationRecord) -> Option<f64>| {
            estimate(variant, |one| {
                let phase = one.phases.iter().find(|phase| phase.name == name)?;
                figure(phase, phase.application.as_ref()?)
            })
        };
        let metric = |measure| Scope::phase(name).metric(measure);
        let value = |measure| metric(measure).value(variant);
        let queries = pool(records().filter_map(|one| one.query_time.histogram().ok()));
        let waits = pool(records().filter_map(|one| one.connection_wait.histogram().ok()));
        let p95_s = |histogram: hdrhistogram::Histogram<u64>| percentile_s(&histogram, 95.0);
        let memory = |one: &ApplicationRecord| one.memory.local_bytes + one.memory.shared_bytes;
        Some(Self {
            response_p95_s: value(PhaseMeasure::LatencyPercentile(95.0)).unwrap_or(0.0),
            failed_share: value(PhaseMeasure::ErrorRate).unwrap_or(0.0),
            objective_s: objective(recording).as_secs_f64(),
            miss_ratio: each(&|phase, _| share(phase.misses, phase.hits + phase.misses)),
            queries_per_s: each(&|phase, one| {
                (phase.elapsed_s > 0.0).then(|| one.queries as f64 / phase.elapsed_s)
            }),
            asked_per_s: each(&|phase, one| {
                let asked = one.asked_queries?;
                (phase.elapsed_s > 0.0).then(|| asked as f64 / phase.elapsed_s)
            }),
            duplicate_share: each(&|_, one| share(one.duplicate_queries, one.queries)),
            query_time_s: queries
                .filter(|times| !times.is_empty())
                .map(|times| percentile_s(&times, 50.0)),
            connection_wait_p95_s: waits.filter(|waits| !waits.is_empty()).map(p95_s),
            stale_share: each(&|_, one| share(one.stale_reads?, views(one))),
            stale_age_max_s: value(PhaseMeasure::StaleAgeMax).filter(|age_s| *age_s > 0.0),
            memory_bytes: Estimate::of(metric(PhaseMeasure::CacheMemory), variant),
            local_bytes: each(&|_, one| Some(one.memory.local_bytes as f64)),
            repeated_share: each(&|_, one| share(one.memory.repeated_bytes, memory(one))),
            largest_loss: each(&|_, one| {
                (one.memory.distinct_pages > 0).then_some(one.memory.largest_loss)
            }),
            servers: servers(records()),
        })
    }

    /// Such as `default objective of 200 ms`.
    pub(super) fn objective_text(&self) -> String {
        let is_default = self.objective_s == DEFAULT_OBJECTIVE.as_secs_f64();
        let default = if is_default { "default " } else { "" };
        format!(
            "{default}objective of {}",
            format::seconds(self.objective_s)
        )
    }

    /// Whether so many requests failed that no time answers 95% of them.
    pub(super) fn has_failed(&self) -> bool {
        self.failed_share > FAILED_MAX
    }

    /// Describes the response times: their 95th percentile, or the share of the requests that got no answer.
    pub(super) fn response(&self) -> String {
        match self.has_failed() {
            true => format!("{} failed", format::percent(self.failed_share)),
            false => format::seconds(self.response_p95_s),
        }
    }
}

/// The default of `application.objective`. Stored results keep only the value, and not whether the workload set it.
const DEFAULT_OBJECTIVE: Duration = Duration::from_millis(200);

fn objective(recording: &Recording) -> Duration {
    let application = recording.first_plan().application.as_ref();
    application.map_or(Duration::ZERO, |application| application.objective)
}

fn share(part: u64, whole: u64) -> Option<f64> {
    (whole > 0).then(|| part as f64 / whole as f64)
}

fn views(record: &ApplicationRecord) -> u64 {
    record.servers.iter().map(|server| server.views).sum()
}

/// Adds up the results of each application server.
fn servers<'a>(records: impl Iterator<Item = &'a ApplicationRecord>) -> Vec<ApplicationServer> {
    let mut sums: Vec<ApplicationServer> = Vec::new();
    for record in records {
        sums.resize(
            sums.len().max(record.servers.len()),
            ApplicationServer::default(),
        );
        for (sum, server) in sums.iter_mut().zip(&record.servers) {
            sum.views += server.views;
            sum.local_hits += server.local_hits;
            sum.shared_hits += server.shared_hits;
            sum.misses += server.misses;
            sum.cached_pages += server.cached_pages;
            sum.cached_bytes += server.cached_bytes;
        }
    }
    sums
}

/// Returns the last phase whose requests went to the application. Earlier phases often only fill the caches.
fn main_phase(variant: &VariantFigures) -> Option<(&LoadFigures, &ApplicationFigures)> {
    let mut phases = variant.phases.iter().rev();
    phases.find_map(|phase| Some((phase, phase.application.as_ref()?)))
}

/// A row of the comparison: its name, what it means, and its value for a variant.
struct Row {
    name: &'static str,
    /// A shorter name for the table in the terminal; empty if the value is missing there.
    short: &'static str,
    meaning: &'static str,
    value: fn(&ApplicationFigures) -> Cell,
}

const ROWS: [Row; 12] = [
    Row {
        name: "response time",
        short: "p95",
        meaning: "95% of the requests were answered within this time, or the share that was not answered",
        value: |one| {
            let mark = if holds(one.response_p95_s, one.failed_share, one.objective_s) {
                "✓"
            } else {
                "✗"
            };
            format!("{mark} {}", one.response()).into()
        },
    },
    Row {
        name: "cache misses",
        short: "misses",
        meaning: "share of the page views that needed the database",
        value: |one| mean(one.miss_ratio, format::percent),
    },
    Row {
        name: "database queries",
        short: "queries",
        meaning: "page queries per second",
        value: |one| mean(one.queries_per_s, |rate| format::short(rate) + "/s"),
    },
    Row {
        name: "duplicate queries",
        short: "duplicates",
        meaning: "share of the queries whose answer was already known",
        value: |one| mean(one.duplicate_share, format::percent),
    },
    Row {
        name: "time of a query",
        short: "",
        meaning: "median; longer than planned if processors were busy, also with other programs",
        value: |one| Cell::or_missing(one.query_time_s.map(format::seconds)),
    },
    Row {
        name: "wait for a connection",
        short: "",
        meaning: "95% of the queries got a database connection within this time",
        value: |one| Cell::or_missing(one.connection_wait_p95_s.map(format::seconds)),
    },
    Row {
        name: "stale data",
        short: "stale",
        meaning: "share of the page views that returned an old page",
        value: |one| mean(one.stale_share, format::percent),
    },
    Row {
        name: "oldest stale data",
        short: "",
        meaning: "longest time for which an old page was returned after its row had changed",
        value: |one| Cell::or_missing(one.stale_age_max_s.map(format::seconds)),
    },
    Row {
        name: "memory consumption",
        short: "memory",
        meaning: "all caches together",
        value: |one| mean(one.memory_bytes, format::bytes),
    },
    Row {
        name: "in the application servers",
        short: "",
        meaning: "the part of this memory that the application servers need",
        value: |one| mean(one.local_bytes, format::bytes),
    },
    Row {
        name: "single point of failure",
        short: "largest loss",
        meaning: "largest share of the cached pages that is missing when one server stops; in a cluster only until its replica takes over",
        value: |one| mean(one.largest_loss, format::percent),
    },
    Row {
        name: "scaling out",
        short: "",
        meaning: "share of the memory for pages that another cache holds too: it adds no capacity, and grows with every server",
        value: |one| mean(one.repeated_share, format::percent),
    },
];

/// Returns the name of the main phase, the label and the results of each variant.
fn results(variants: &[VariantFigures]) -> Vec<(&str, &str, &ApplicationFigures)> {
    let results = variants.iter().filter_map(|variant| {
        let (phase, one) = main_phase(variant)?;
        Some((phase.name.as_str(), variant.label.as_str(), one))
    });
    results.collect()
}

pub(super) fn section(variants: &[VariantFigures]) -> Section {
    let results = results(variants);
    let Some((phase, _, first)) = results.first() else {
        return Section::default();
    };
    let names =
        TableOf::new(&results).column(brief(format!("phase {phase}")), |(_, label, _)| *label);
    let comparison = ROWS.iter().fold(names, |table, row| {
        let column = Column::figures(either(row.name, row.short)).meaning(row.meaning);
        let column = match row.short {
            "" => column.detail(),
            _ => column,
        };
        table.column(column, |(.., one)| (row.value)(one))
    });
    let servers = results.iter().flat_map(|(_, label, one)| {
        let numbered = (1..).zip(&one.servers);
        numbered.map(|(number, server)| (*label, number, server))
    });
    let servers = TableOf::new(servers)
        .by_variant(|(label, ..)| label)
        .column("server", |(_, number, _)| format::count(*number))
        .column("page views", |(.., one)| one.views)
        .column("from its own cache", |(.., one)| one.local_hits)
        .column("from the shared cache", |(.., one)| one.shared_hits)
        .column("from the database", |(.., one)| one.misses)
        .column("pages in its own cache", |(.., one)| one.cached_pages)
        .column("size", |(.., one)| format::bytes(one.cached_bytes as f64));
    Section::new("Where the pages were cached")
        .caption(format!(
            "Phase {phase}. 95% of the requests must be answered within the {}.",
            first.objective_text()
        ))
        .with(comparison.turned())
        .folded("Page views by application server", servers)
}
