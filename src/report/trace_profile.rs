//! Says which policy suits a trace, beside the properties of the trace that explain it.

use schemars::JsonSchema;
use serde::Serialize;

use crate::document::{Column, Document, Notice, Section, TableOf, detail, prose};
use crate::study::{StudyRow, leaders, miss_ratios};
use cachebench_model::stats::format;
use cachebench_model::trace_profile::TraceProfile;
use cachebench_plot::Plot;
use cachebench_support::words::counted;

/// The result of `cachebench report` for a trace that has keys, but no commands.
#[derive(Debug, Serialize, JsonSchema)]
pub struct TraceReport {
    /// `cachebench.trace-profile/1`.
    schema: &'static str,
    /// The result in words.
    answer: String,
    /// How the trace uses its keys.
    pub profile: TraceProfile,
    /// The misses of a few policies.
    results: Vec<StudyRow>,
    /// The warnings of their simulation.
    warnings: Vec<String>,
}

impl TraceReport {
    pub fn new(profile: TraceProfile, results: Vec<StudyRow>, warnings: Vec<String>) -> Self {
        let answer = match profile.median_reuse_distance {
            Some(_) => leaders(&results),
            None => "No read asks for a key that is still known, so no policy can have a hit."
                .to_owned(),
        };
        Self {
            schema: "cachebench.trace-profile/1",
            answer,
            profile,
            results,
            warnings,
        }
    }

    /// Each has a name, a value, and what it means for a policy.
    fn properties(&self) -> Vec<(&'static str, String, &'static str)> {
        let profile = &self.profile;
        let bytes = profile
            .bytes
            .map(|bytes| format!(", {}", format::bytes(bytes as f64)))
            .unwrap_or_default();
        let reused = profile.reuse.last().map_or(0.0, |(_, share)| *share);
        vec![
            (
                "reads and writes",
                format::count(profile.requests),
                "without refills after misses",
            ),
            ("footprint", counted(profile.keys, "key") + &bytes, ""),
            (
                "reads of known keys",
                format::percent(reused),
                "no policy has more hits",
            ),
            (
                "keys used once",
                format::percent(profile.used_once_share),
                "if high, SIEVE and S3-FIFO gain",
            ),
            (
                "Zipf exponent",
                profile
                    .zipf_exponent
                    .map_or("too few requests".to_owned(), |exponent| {
                        format!("{exponent:.2}")
                    }),
                "if high, LFU can gain",
            ),
            (
                "hottest 1% of keys",
                format!(
                    "{} of requests",
                    format::percent(profile.hottest_percent_share)
                ),
                "",
            ),
            (
                "median reuse distance",
                profile
                    .median_reuse_distance
                    .map_or("none".to_owned(), |keys| counted(keys, "key")),
                "a smaller LRU misses most reuses",
            ),
        ]
    }

    pub fn describe(&self, name: &str, plots: &[Plot]) -> Document {
        let properties = TableOf::new(self.properties())
            .column(Column::words("property"), |(name, ..)| (*name).to_owned())
            .column("value", |(_, value, _)| value.clone())
            .column(Column::words("meaning"), |(.., meaning)| {
                (*meaning).to_owned()
            });
        Document {
            name: format!("{name} – cachebench"),
            title: detail(format!("The keys of {name}")),
            answer: prose(&self.answer),
            sections: vec![
                Section::notices(self.warnings.iter().map(Notice::warning)),
                Section::new("Properties").with(properties),
                Section::new("Policies")
                    .with(miss_ratios(&self.results))
                    .on_screen(1),
                Section::plots(plots),
            ],
            ..Document::default()
        }
    }
}
