//! The stored forms of warnings. Every recording has their sentences and their doubts, and programs know only these. Where the kinds
//! and places are missing, as in the files of earlier releases, they are read from the sentences.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use cachebench_model::plan::Plan;
use cachebench_model::recording::records::FigureKind;
use cachebench_model::recording::warning::{Concern, Kind, Place, Warning};

/// The metrics that a warning makes unreliable, for example the latencies of one phase.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Doubt {
    /// The index of the warning in the recording's list `warnings`, counted from 0.
    pub warning: usize,
    /// The label of the variant that the warning concerns; absent if it concerns all variants.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[serde(rename = "cell")]
    pub variant: Option<String>,
    /// The name of the phase that the warning concerns; absent if it concerns all phases, or metrics that belong to no
    /// phase.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub phase: Option<String>,
    /// The kinds of metrics that the warning makes unreliable.
    pub figures: Vec<FigureKind>,
}

/// The kinds that decide something, each with words that only its sentence has.
const KNOWN: [(Kind, &str); 3] = [
    (Kind::BusyMachine, "the machine was too busy"),
    (Kind::EvictedOthers, "keys of others may be lost"),
    (
        Kind::UnequalStarts,
        "the variants did not start with the same free memory",
    ),
];

/// Further kinds that void a run. Their first words still tell them apart.
const VOIDING: [(Kind, &str); 15] = [
    (Kind::MissedEvent, Plan::NO_EVENTS[0]),
    (Kind::MissedEvent, Plan::NO_EVENTS[1]),
    (Kind::MissedEvent, "did not happen, because it was due"),
    (Kind::WritesNotChecked, Plan::NO_READ_BACK),
    (Kind::CommandsLeftOut, "of the log was left out"),
    (Kind::CountersReset, "counters started again at 0"),
    (Kind::ForeignDeletions, "sent commands that delete keys"),
    (Kind::Incident, "restarted or replaced during the run"),
    (Kind::Incident, "another client flushed the server"),
    (Kind::KeyCount, "but `capacity` asks for"),
    (Kind::LateStart, "later in this part than agreed"),
    (Kind::LostKeys, "it has lost keys in another way"),
    (Kind::Outage, "so judge outages with an objective"),
    (Kind::UnreadKeys, "could not be looked up at the end"),
    (Kind::UnscaledTtls, "but keys expired in real time"),
];

/// The number of words that tell the kinds of warnings apart.
const KIND_WORDS: usize = 5;

/// Words that change with the figures of a warning.
const UNITS: [&str; 11] = [
    "", "%", "ns", "µs", "ms", "s", "min", "B", "KiB", "MiB", "GiB",
];

pub fn doubts(warnings: &[Warning]) -> Vec<Doubt> {
    let concerns = (0..).zip(warnings).flat_map(|(index, one)| {
        one.concerns
            .iter()
            .map(move |concern| (index, concern.clone()))
    });
    concerns
        .map(
            |(
                warning,
                Concern {
                    variant,
                    phase,
                    figures,
                },
            )| Doubt {
                warning,
                variant,
                phase,
                figures,
            },
        )
        .collect()
}

/// Puts the warnings together again. `labels` are those of the variants.
pub fn read(
    sentences: &[String],
    doubts: &[Doubt],
    details: Vec<Warning>,
    labels: &[&str],
) -> Vec<Warning> {
    let mut details = details.into_iter();
    let warning = |sentence: &String| {
        let detailed = details.next().filter(|one| one.to_string() == *sentence);
        detailed.unwrap_or_else(|| of_sentence(sentence, labels))
    };
    let mut warnings: Vec<Warning> = sentences.iter().map(warning).collect();
    for Doubt {
        warning,
        variant,
        phase,
        figures,
    } in doubts.iter().cloned()
    {
        if let Some(warning) = warnings.get_mut(warning) {
            warning.concerns.push(Concern {
                variant,
                phase,
                figures,
            });
        }
    }
    warnings
}

fn of_sentence(sentence: &str, labels: &[&str]) -> Warning {
    let known = KNOWN.iter().find(|(_, words)| sentence.contains(words));
    let voiding = VOIDING.iter().find(|(_, words)| sentence.contains(words));
    let mut warning = Warning::new(
        known.or(voiding).map_or(Kind::Other, |(kind, _)| *kind),
        sentence.to_owned(),
    );
    if let Some((place, text)) = labels.iter().find_map(|label| place_in(sentence, label)) {
        warning.lead = sentence[..sentence.len() - text.len()].to_owned();
        (warning.text, warning.places) = (text.to_owned(), vec![place]);
        if warning.kind == Kind::MissedEvent {
            warning.subject = text.split('`').nth(1).unwrap_or_default().to_owned();
        } else if known.is_none() {
            warning.subject = words_of(text).join(" ");
        }
    } else if let Some((lead, text)) = places_in(sentence, labels) {
        (warning.lead, warning.text) = (format!("{lead}: "), text.to_owned());
    }
    warning
}

/// Takes apart a sentence that begins with several places, as in "phase `mix` of all 3 variants: ".
fn places_in<'a>(sentence: &'a str, labels: &[&str]) -> Option<(&'a str, &'a str)> {
    let variants = labels
        .iter()
        .flat_map(|label| [" and `", ", `", " (", "; "].map(|next| format!("`{label}`{next}")));
    let mut starts = variants.chain([format!("all {} variants", labels.len())]);
    let (lead, text) = sentence.split_once(": ")?;
    let has_phases = ["phase `", "phases `"]
        .iter()
        .any(|start| lead.starts_with(start))
        && lead.contains("` of ");
    let is_whole = lead.matches('`').count().is_multiple_of(2);
    (is_whole && (has_phases || starts.any(|start| lead.starts_with(&start))))
        .then_some((lead, text))
}

/// Takes apart a sentence that begins with "`variant`: " or "phase `name` of `variant`: ".
fn place_in<'a>(sentence: &'a str, variant: &str) -> Option<(Place, &'a str)> {
    let (before, text) = sentence.split_once(&format!("`{variant}`: "))?;
    let of_phase = before
        .strip_suffix("` of ")
        .and_then(|rest| rest.rsplit_once("phase `"));
    let (origin, phase) = of_phase.map_or((before, None), |(origin, phase)| (origin, Some(phase)));
    let origin = if origin.is_empty() {
        origin
    } else {
        origin.strip_suffix(": ")?
    };
    let place = Place {
        origin: origin.to_owned(),
        variant: variant.to_owned(),
        phase: phase.map(str::to_owned),
        ..Place::default()
    };
    Some((place, text))
}

/// Returns the first words of a warning that do not change with its figures or with the eviction policy, and the first name in
/// backticks among them, such as that of an event.
fn words_of(body: &str) -> Vec<String> {
    let is_fixed = |word: &&str| {
        !UNITS.contains(word)
            && !word.contains(|letter: char| letter.is_ascii_digit())
            && !word.starts_with("allkeys-")
            && !word.starts_with("volatile-")
    };
    let (before, name) = match body.split_once('`') {
        Some((before, rest)) => (before, rest.split('`').next()),
        None => (body, None),
    };
    let words = before.split([' ', '(', ')', ',', '.']).filter(is_fixed);
    words
        .chain(name)
        .take(KIND_WORDS)
        .map(str::to_owned)
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use cachebench_model::recording::fixture;

    #[test]
    fn a_stored_sentence_is_told_with_its_places_last() {
        for places in [
            "`a`",
            "phase `mix` of all 2 variants",
            "`a` and `b` (repetition 2)",
        ] {
            let sentence = format!("{places}: it was late: 3 ms. Wait");
            let warning = of_sentence(&sentence, &["a", "b"]);
            assert_eq!(warning.to_string(), sentence);
            assert_eq!(
                warning.told_briefly(),
                format!("it was late: 3 ms. Seen in {places}.")
            );
        }
    }

    #[test]
    fn the_sentences_of_an_earlier_release_are_summed_up_by_their_first_words() {
        let late = |time| {
            format!(
                "phase `read` of `allkeys-lru`: cachebench sent 1 % of the requests {time} or more too late"
            )
        };
        let event = |what| format!("`noeviction`: the event `{what}` did not happen");
        let sentences = [
            late("3 ms"),
            event("kill master 1"),
            late("80 µs"),
            event("kill master 2"),
            "keys of others may be lost: a".to_owned(),
        ];
        let mut recording = fixture::lru_flood();
        recording.warnings = read(&sentences, &[], Vec::new(), &["allkeys-lru", "noeviction"]);
        assert_eq!(recording.warning_sentences(), sentences);
        recording.sum_up_warnings();
        let first = "phase `read` of `allkeys-lru` (2 times in 3 repetitions); in the first case: cachebench sent 1 % of the requests 3 ms \
                     or more too late";
        assert_eq!(
            recording.warning_sentences(),
            [first, &sentences[1], &sentences[3], &sentences[4]]
        );
        assert!(recording.has_warning(Kind::EvictedOthers));
    }
}
