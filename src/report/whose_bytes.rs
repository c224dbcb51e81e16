//! Says whose bytes and whose speed a result has if they are not those of a real server, where the same keys need other amounts of memory.

use super::document::Section;
use super::headline::Headline;
use cachebench_model::plan::metric::{AnyMetric, FigureKind, RunMeasure, Topic as MetricTopic};
use cachebench_model::plan::{Capacity, MEMORY_LIKE};
use cachebench_model::recording::records::{Recording, VariantRecord};
use cachebench_verdicts::findings::sizes::has_sizes;
use cachebench_verdicts::findings::topic::Topic;
use cachebench_verdicts::gate::exact::is_simulated;
use cachebench_workload::eviction::default_server;

const OF_THE_EMBEDDED_SERVER: &str = "These sizes are the embedded server's own, and Redis can need far more memory; \
    `--memory-like redis-8.8` counts as Redis does.";
const OF_ITS_SPEED: &str =
    "That is the speed of cachebench's embedded server; `--target redis://HOST` measures yours.";
const OF_NAMES_AND_VALUES: &str = "These sizes count only names and values, and Redis needs more memory; \
    `--memory-like redis-8.8` counts as Redis does.";

/// Returns the note for a recording, or `None` if all its bytes are a real server's, or it has none.
pub(crate) fn note(recording: &Recording) -> Option<&'static str> {
    let configuration = &recording.server.configuration;
    if is_simulated(recording) {
        return match configuration.get("server").map(String::as_str) {
            Some(names) if names.contains("embedded") => Some(OF_THE_EMBEDDED_SERVER),
            Some(_) => None,
            None => has_limit_in_bytes(recording).then_some(OF_NAMES_AND_VALUES),
        };
    }
    let is_own = |variant: &VariantRecord| {
        match super::sampled_lru::directive(recording, variant, MEMORY_LIKE) {
            Some(like) => like == "none",
            // The configuration in a recording is that of the first variant.
            None => {
                default_server(recording.plan_of(&variant.label))
                    == default_server(recording.first_plan())
            }
        }
    };
    let is_embedded =
        |variant: &&VariantRecord| recording.server_of(&variant.label).name == "cachebench";
    let mut embedded = recording.variants.iter().filter(is_embedded).peekable();
    (embedded.peek().is_some() && embedded.all(is_own)).then_some(OF_THE_EMBEDDED_SERVER)
}

/// Whether a cache had a size that was given in bytes, and not as a number of keys.
fn has_limit_in_bytes(recording: &Recording) -> bool {
    let mut repetitions = recording.repetitions();
    // A run calibrates a `maxmemory` for a number of keys.
    let mut plans = recording.experiment.plans();
    let is_calibrated =
        !is_simulated(recording) && plans.all(|plan| matches!(plan.capacity, Capacity::Keys(_)));
    !is_calibrated && repetitions.any(|one| one.maxmemory_bytes > 0 && one.capacity_keys.is_none())
}

/// Returns two sections for the report of a run, of which at most one has the note: the first if the answer depends on it, and
/// otherwise the second, which only pages show, since they plot the memory.
pub(super) fn sections(recording: &Recording, headline: &Headline) -> [Section; 2] {
    let section = Section::default().noted(note(recording));
    let mut cited = headline.series.iter().filter_map(|series| series.metric);
    let cites_memory = cited
        .clone()
        .any(|metric| metric == AnyMetric::Run(RunMeasure::UsedMemory));
    let deciding = headline.series.first().and_then(|series| series.metric);
    let counts_elements =
        deciding.is_some_and(|metric| metric.definition().topic == MetricTopic::Length);
    // Nobody uses the embedded server in production, so its speed says little unless something is compared on it.
    let is_about_speed = cited.any(|metric| metric.definition().kind == FigureKind::Speed);
    let is_alone = recording.variants.len() == 1
        && !recording.is_plain_bench()
        && recording.first_plan().events.is_empty();
    let speed = (is_about_speed && is_alone && recording.server.name == "cachebench")
        .then_some(OF_ITS_SPEED);
    if headline.topic == Topic::Memory && !counts_elements
        || cites_memory
        || has_limit_in_bytes(recording) && (is_simulated(recording) || has_sizes(recording))
    {
        [section.noted(speed), Section::default()]
    } else {
        [Section::default().noted(speed), section.detail_if(true)]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_size_in_bytes_beside_one_in_keys_is_that_of_a_real_server() {
        let mut recording = cachebench_model::recording::fixture::lru_flood();
        assert_eq!(note(&recording), Some(OF_THE_EMBEDDED_SERVER));
        recording.experiment.variants[1].plan.capacity = Capacity::Bytes(6 << 20);
        assert_eq!(note(&recording), None);
    }

    #[test]
    fn a_calibrated_limit_is_no_size_in_bytes() {
        let mut recording = cachebench_model::recording::fixture::lru_flood();
        assert!(!has_limit_in_bytes(&recording));
        for own in recording.experiment.plans_mut() {
            own.capacity = Capacity::Bytes(6 << 20);
        }
        assert!(has_limit_in_bytes(&recording));
    }
}
