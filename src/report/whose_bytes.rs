//! Says whose bytes a result counts if they are not those of a real server, since the same keys need other amounts of memory there.

use super::document::{Block, Section, Tone, prose};
use super::headline::{Headline, Topic};
use cachebench_model::plan::Capacity;
use cachebench_model::plan::MEMORY_LIKE;
use cachebench_model::plan::metric::Topic as MetricTopic;
use cachebench_model::plan::metric::{AnyMetric, RunMeasure};
use cachebench_model::recording::records::{Recording, VariantRecord};
use cachebench_verdicts::findings::ranking::room;
use cachebench_verdicts::gate::exact::is_simulated;

const OF_THE_EMBEDDED_SERVER: &str = "Sizes in bytes are the embedded server's own, and the same keys need more or less memory in Redis \
    or Valkey. To count as a real server does, give it the directive `memory-like: redis-8.8` (or redis-7.0, redis-7.4, valkey-9.1).";

const OF_A_SIMULATION: &str = "Sizes in bytes are the embedded server's own, and the same keys need more or less memory in Redis or \
    Valkey. To count as a real server does, add `--memory-like redis-8.8` (or redis-7.0, redis-7.4, valkey-9.1).";

const OF_NAMES_AND_VALUES: &str = "Sizes in bytes count only names and values, and the same keys need more memory in Redis or Valkey. \
    To count as a real server does, add `--memory-like redis-8.8` (or redis-7.0, redis-7.4, valkey-9.1).";

/// Returns the note for a recording, or `None` if all its bytes are a real server's, or it has none.
pub fn note(recording: &Recording) -> Option<&'static str> {
    let configuration = &recording.server.configuration;
    if is_simulated(recording) {
        return match configuration.get("server").map(String::as_str) {
            Some(names) if names.contains("embedded") => Some(OF_A_SIMULATION),
            Some(_) => None,
            None => has_limit_in_bytes(recording).then_some(OF_NAMES_AND_VALUES),
        };
    }
    let is_own = |variant: &VariantRecord| {
        super::sampled_lru::directive(recording, variant, MEMORY_LIKE)
            .is_none_or(|like| like == "none")
    };
    let is_embedded =
        |variant: &&VariantRecord| recording.server_of(&variant.label).name == "cachebench";
    let mut embedded = recording.variants.iter().filter(is_embedded).peekable();
    (embedded.peek().is_some() && embedded.all(is_own)).then_some(OF_THE_EMBEDDED_SERVER)
}

/// Whether a cache had a size that was given in bytes, and not as a number of keys.
fn has_limit_in_bytes(recording: &Recording) -> bool {
    let mut repetitions = recording.variants.iter().flat_map(|one| &one.repetitions);
    // A run calibrates a `maxmemory` for a number of keys.
    let plan = &recording.plan;
    let is_in_keys = |variant| matches!(plan.of_variant(variant).capacity, Capacity::Keys(_));
    let is_calibrated = !is_simulated(recording) && (0..plan.variants.len()).all(is_in_keys);
    !is_calibrated && repetitions.any(|one| one.maxmemory_bytes > 0 && one.capacity_keys.is_none())
}

/// Returns a section with `note`, which is empty if there is none.
pub(super) fn section(note: Option<&str>) -> Section {
    let gist = note.map(|note| match note {
        OF_THE_EMBEDDED_SERVER => {
            "These sizes are the embedded server's, and Redis can need far more memory; `memory-like: redis-8.8` counts as Redis does."
        }
        OF_A_SIMULATION => {
            "These sizes are the embedded server's, and Redis can need far more memory; `--memory-like redis-8.8` counts as Redis does."
        }
        _ => "Redis needs more memory; to count like it, add `--memory-like redis-8.8`.",
    });
    Section::default()
        .gists(gist)
        .with_all(note.map(|note| Block::Sentence(Tone::Quiet, prose(note))))
}

/// Returns two sections for the report of a run, of which at most one has the note: the first if the answer depends on it, and
/// otherwise the second, which only pages show, since they plot the memory.
pub(super) fn sections(recording: &Recording, headline: &Headline) -> [Section; 2] {
    let section = section(note(recording));
    let peak = Some(AnyMetric::Run(RunMeasure::UsedMemory));
    let cites_memory = headline.series.iter().any(|series| series.metric == peak);
    let deciding = headline.series.first().and_then(|series| series.metric);
    let has_several_limits = recording
        .variants
        .windows(2)
        .any(|pair| room(&pair[0]) != room(&pair[1]));
    let counts_elements =
        deciding.is_some_and(|metric| metric.definition().topic == MetricTopic::Length);
    match headline.topic == Topic::Memory && !counts_elements
        || cites_memory
        || has_limit_in_bytes(recording) && (is_simulated(recording) || has_several_limits)
    {
        true => [section, Section::default()],
        false => [Section::default(), section.detail_if(true)],
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_calibrated_limit_is_no_size_in_bytes() {
        let mut recording = cachebench_model::recording::fixture::lru_flood();
        assert!(!has_limit_in_bytes(&recording));
        recording.plan.capacity = Capacity::Bytes(6 << 20);
        assert!(has_limit_in_bytes(&recording));
    }
}
