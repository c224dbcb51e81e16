//! The results of simulated caches as a table and as JSON.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use schemars::JsonSchema;
use serde::Serialize;

use super::document::{Document, Notice, Section, TableOf, detail, prose};
use super::figures::ExpectationFigures;
use super::metric_values::{self, MetricsByVariant};
use cachebench_model::recording::records::{Reads, Recording, VariantRecord};
use cachebench_model::recording::steady_state::SteadyState;
use cachebench_model::recording::warm_start::HitRange;
use cachebench_model::stats::format;
use cachebench_sizing::predict::outlook::Observation;
use cachebench_support::words;
use cachebench_traces::usage::table::KeyTable;
use cachebench_verdicts::findings::Finding;
use cachebench_verdicts::findings::phases::measured;

/// The version of the data model of the JSON output.
pub const SCHEMA: &str = "cachebench.simulation/1";

/// The misses of simulated caches.
#[derive(Debug, Serialize, JsonSchema)]
pub struct Simulation {
    /// `cachebench.simulation/1`.
    pub schema: &'static str,
    /// The result of the simulation in two or three sentences.
    pub answer: String,
    /// What the answer rests on. The first finding answers the question; empty for a capture.
    pub findings: Vec<Finding>,
    /// Whose bytes the sizes in bytes are, and how to get those of a real server; absent if they are a real server's.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub memory_note: Option<&'static str>,
    /// Number of reads that each cache received, without those of a warm-up.
    pub requests: u64,
    /// The results of the simulated caches, one for each size and policy.
    pub caches: Vec<CacheResult>,
    /// For the label of each variant, its metrics by their names in expectations, such as `day.peak_misses`; empty for a capture.
    pub metrics: MetricsByVariant,
    /// The results of the workload's expectations, one per expectation and variant.
    pub expectations: Vec<ExpectationFigures>,
    /// Sentences that say how the results may differ from those of a server.
    pub warnings: Vec<String>,
    /// The paths of the written files.
    pub files: Vec<String>,
    /// The table by key pattern of each trace or log of MONITOR that was simulated.
    pub key_patterns: Vec<KeyTable>,
    /// What `capture --watch` has observed; absent for other sources.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub watch: Option<Observation>,
    /// For the label of each variant, its warm cache; absent unless that was asked for, or a variant was not warm.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub steady_state: BTreeMap<String, SteadyState>,
}

/// The result of one simulated cache.
#[derive(Debug, Clone, PartialEq, Serialize, JsonSchema)]
pub struct CacheResult {
    /// The number of keys for which the cache had room; absent if its size is in bytes or unlimited.
    pub capacity_keys: Option<u64>,
    /// The size of the cache in bytes; absent if it is a number of keys or unlimited.
    pub capacity_bytes: Option<u64>,
    /// The eviction policy, such as `lru`.
    pub policy: String,
    /// Number of reads of keys that were not in the cache.
    pub misses: u64,
    /// `misses` divided by the number of reads, from 0 to 1. Without reads there is no ratio: it is null.
    #[schemars(with = "Option<f64>")]
    pub miss_ratio: f64,
    /// The lowest hit ratio that the input allows for this cache, from 0 to 1; null if no range is known.
    pub hit_ratio_low: Option<f64>,
    /// The highest hit ratio that the input allows for this cache, from 0 to 1; null if no range is known.
    pub hit_ratio_high: Option<f64>,
}

impl Simulation {
    /// Returns the results in `recording`, which was written to `files`.
    pub fn new(recording: &Recording, files: &[PathBuf], key_patterns: Vec<KeyTable>) -> Self {
        let headline = super::headline::of(recording);
        let reads = recording
            .variants
            .first()
            .map(|variant| variant.reads_in(counted(recording)));
        Self {
            schema: SCHEMA,
            answer: headline.text(),
            findings: headline.findings,
            memory_note: super::whose_bytes::note(recording),
            metrics: metric_values::by_variant(recording),
            key_patterns,
            watch: None,
            steady_state: recording
                .variants
                .iter()
                .filter_map(|variant| {
                    Some((variant.label.clone(), variant.steady_state()?.1.clone()))
                })
                .collect(),
            requests: reads.map_or(0, |reads| reads.hits + reads.misses),
            caches: recording
                .variants
                .iter()
                .map(|variant| CacheResult::of(recording, variant))
                .collect(),
            expectations: recording
                .expectations
                .iter()
                .map(|verdict| super::expectations::row(recording, verdict))
                .collect(),
            warnings: recording.warning_sentences(),
            files: files
                .iter()
                .map(|file| file.display().to_string())
                .collect(),
        }
    }

    /// Describes a table with a row for each cache. `variants` has their labels.
    pub fn describe(&self, variants: &[VariantRecord]) -> Document {
        let different = BTreeSet::from_iter(
            self.caches
                .iter()
                .map(|cache| (cache.size(), &cache.policy)),
        );
        let table = TableOf::new(Vec::from_iter(self.caches.iter().enumerate()))
            .column_if(different.len() < variants.len(), "variant", |(index, _)| {
                variants[*index].label.clone()
            })
            .column("capacity", |(_, cache)| cache.size())
            .column("policy", |(_, cache)| cache.policy.clone())
            .column("requests", |_| self.requests)
            .column("misses", |(_, cache)| cache.misses)
            .column_if(self.requests > 0, "hit ratio", |(_, cache)| {
                format::percent(1.0 - cache.miss_ratio)
            })
            .column_if(
                self.caches
                    .iter()
                    .filter_map(CacheResult::range)
                    .any(|range| range.low < range.high),
                "possible",
                |(_, cache)| cache.range().map(HitRange::text).unwrap_or_default(),
            )
            .column("miss ratio", |(_, cache)| match cache.miss_ratio.is_nan() {
                true => "no reads".to_owned(),
                false => format!("{:.2}%", 100.0 * cache.miss_ratio),
            });
        Document {
            title: detail("Simulated caches"),
            answer: prose(&self.answer),
            sections: vec![
                Section::notices(self.warnings.iter().map(Notice::warning)),
                Section::default().with(table),
                Section::default().noted(self.memory_note),
            ],
            ..Document::default()
        }
    }
}

/// Tells by its name whether a phase counts. A warm-up does not, as in the answer, unless no other phase reads.
fn counted(recording: &Recording) -> impl Fn(&str) -> bool {
    let phases = measured(recording.first_plan());
    let has_reads = phases
        .iter()
        .any(|phase| phase.load().is_some_and(|load| load.reads()));
    move |name: &str| !has_reads || phases.iter().any(|phase| phase.name == name)
}

impl CacheResult {
    fn range(&self) -> Option<HitRange> {
        Some(HitRange {
            low: self.hit_ratio_low?,
            high: self.hit_ratio_high?,
        })
    }

    fn of(recording: &Recording, variant: &VariantRecord) -> Self {
        let Reads { hits, misses } = variant.reads_in(counted(recording));
        let repetition = variant.repetitions.first();
        let policy = recording.directive(variant, "maxmemory-policy");
        let miss_ratio = misses as f64 / (hits + misses) as f64;
        let range = variant
            .hit_ranges(counted(recording))
            .map(|ranges| ranges.whole);
        // A log that begins on an empty server leaves nothing open.
        let is_log = recording.first_plan().loads().all(|load| load.reacts());
        let exact = Some(1.0 - miss_ratio).filter(|ratio| is_log && !ratio.is_nan());
        Self {
            capacity_keys: repetition.and_then(|one| one.capacity_keys),
            capacity_bytes: repetition
                .map(|one| one.maxmemory_bytes)
                .filter(|bytes| *bytes > 0),
            policy: policy.unwrap_or("noeviction").to_owned(),
            misses,
            miss_ratio,
            hit_ratio_low: range.map(|range| range.low).or(exact),
            hit_ratio_high: range.map(|range| range.high).or(exact),
        }
    }

    pub(super) fn size(&self) -> String {
        match (self.capacity_keys, self.capacity_bytes) {
            (Some(keys), _) => words::counted(keys, "key"),
            (None, Some(bytes)) => format::bytes(bytes as f64),
            (None, None) => "unlimited".to_owned(),
        }
    }
}
