//! Joins the three lists in which version 1 has the warnings: their sentences, their `doubts` and their `warning_details`. Early releases
//! have no details, so the kinds and places are read from the sentences.

use serde_json::{Value, json};

use crate::json::{each, push, set, take, take_list};

/// The kinds that decide something, each with words that only its sentence has.
const KNOWN: [(&str, &str); 3] = [
    ("busy_machine", "the machine was too busy"),
    ("evicted_others", "keys of others may be lost"),
    (
        "unequal_starts",
        "the variants did not start with the same free memory",
    ),
];

/// Further kinds that void a run. Their first words still tell them apart.
const VOIDING: [(&str, &str); 15] = [
    ("missed_event", "the run ignores the `events`"),
    ("missed_event", "the run ignores the events"),
    ("missed_event", "did not happen, because it was due"),
    (
        "writes_not_checked",
        "the run does not look for lost writes",
    ),
    ("commands_left_out", "of the log was left out"),
    ("counters_reset", "counters started again at 0"),
    ("foreign_deletions", "sent commands that delete keys"),
    ("incident", "restarted or replaced during the run"),
    ("incident", "another client flushed the server"),
    ("key_count", "but `capacity` asks for"),
    ("late_start", "later in this part than agreed"),
    ("lost_keys", "it has lost keys in another way"),
    ("outage", "so judge outages with an objective"),
    ("unread_keys", "could not be looked up at the end"),
    ("unscaled_ttls", "but keys expired in real time"),
];

/// The number of words that tell the kinds of warnings apart.
const KIND_WORDS: usize = 5;

/// Words that change with the figures of a warning.
const UNITS: [&str; 11] = [
    "", "%", "ns", "µs", "ms", "s", "min", "B", "KiB", "MiB", "GiB",
];

pub(super) fn migrate(recording: &mut Value) {
    let mut details = take_list(recording, "warning_details").into_iter();
    let labels: Vec<Value> = each(recording, "/cells")
        .map(|cell| cell["label"].clone())
        .collect();
    let labels: Vec<&str> = labels.iter().filter_map(Value::as_str).collect();
    for warning in each(recording, "/warnings") {
        let detail = details.next().unwrap_or_default();
        let Some(sentence) = warning.as_str() else {
            continue;
        };
        let lead = detail["lead"].as_str().unwrap_or_default();
        let text = detail["text"].as_str();
        if text.is_some() && sentence.strip_prefix(lead) == text {
            *warning = detail;
        } else {
            *warning = of_sentence(sentence, &labels);
        }
    }
    for mut doubt in take_list(recording, "doubts") {
        let index = take(&mut doubt, "warning").unwrap_or_default();
        if let Some(warning) = recording.pointer_mut(&format!("/warnings/{index}")) {
            push(warning, "concerns", doubt);
        }
    }
}

/// `labels` are those of the variants.
fn of_sentence(sentence: &str, labels: &[&str]) -> Value {
    let known = KNOWN.iter().find(|(_, words)| sentence.contains(words));
    let voiding = VOIDING.iter().find(|(_, words)| sentence.contains(words));
    let kind = known.or(voiding).map_or("other", |(kind, _)| kind);
    let mut warning = json!({ "kind": kind, "text": sentence });
    if let Some((place, text)) = labels.iter().find_map(|label| place_in(sentence, label)) {
        set(
            &mut warning,
            "lead",
            &sentence[..sentence.len() - text.len()],
        );
        set(&mut warning, "text", text);
        push(&mut warning, "places", place);
        if kind == "missed_event" {
            set(
                &mut warning,
                "subject",
                text.split('`').nth(1).unwrap_or_default(),
            );
        } else if known.is_none() {
            set(&mut warning, "subject", words_of(text).join(" "));
        }
    } else if let Some((lead, text)) = places_in(sentence, labels) {
        set(&mut warning, "lead", format!("{lead}: "));
        set(&mut warning, "text", text);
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
fn place_in<'a>(sentence: &'a str, variant: &str) -> Option<(Value, &'a str)> {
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
    Some((
        json!({ "origin": origin, "cell": variant, "phase": phase }),
        text,
    ))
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
    use cachebench_model::recording::warning::{Kind, Warning};

    fn typed(sentence: &str, labels: &[&str]) -> Warning {
        serde_json::from_value(of_sentence(sentence, labels)).unwrap()
    }

    #[test]
    fn a_stored_sentence_is_told_with_its_places_last() {
        for places in [
            "`a`",
            "phase `mix` of all 2 variants",
            "`a` and `b` (repetition 2)",
        ] {
            let sentence = format!("{places}: it was late: 3 ms. Wait");
            let warning = typed(&sentence, &["a", "b"]);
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
        recording.warnings = sentences
            .iter()
            .map(|sentence| typed(sentence, &["allkeys-lru", "noeviction"]))
            .collect();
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
