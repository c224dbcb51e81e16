//! Says what the names of simulated policies mean on a server, where `lru` stands for another one.

use super::document::{Block, Section, Tone, prose};
use cachebench_model::recording::records::Recording;
use cachebench_verdicts::gate::exact::is_simulated;

const MEANINGS: [(&str, &str); 3] = [
    (
        "lru",
        "Exact LRU was simulated (`allkeys-lru-exact`), not Redis's sampled `allkeys-lru`.",
    ),
    ("s3-fifo", "`s3-fifo` is `allkeys-s3fifo`."),
    ("sieve", "`sieve` is `allkeys-sieve`."),
];

pub fn section(recording: &Recording) -> Section {
    // A simulation of memcached has that server's segmented LRU.
    if recording
        .server
        .configuration
        .get("server")
        .is_some_and(|name| name == "memcached")
    {
        return Section::default();
    }
    let is_used = |name: &str| {
        let mut directives = recording.experiment.compared_directives();
        is_simulated(recording)
            && directives.any(|one| one.name == "maxmemory-policy" && one.value == name)
    };
    let used = MEANINGS.iter().filter(|(name, _)| is_used(name));
    let text = Vec::from_iter(used.map(|(_, meaning)| *meaning)).join(" ");
    Section::default()
        .gists(is_used(MEANINGS[0].0).then_some(MEANINGS[0].1))
        .with_all((!text.is_empty()).then(|| Block::Sentence(Tone::Quiet, prose(&text))))
}
