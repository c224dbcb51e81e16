//! Collects the sentences and figures of an answer, and keeps it short.

use super::model::{Deciding, Headline, Rating, Topic};
use super::subject::Subject;

/// Details are added up to this number of sentences and characters, which is five lines of a terminal.
const SENTENCES_MAX: usize = 3;
const CHARACTERS_MAX: usize = 400;

const FIGURES_MAX: usize = 4;

#[derive(Debug, Default)]
pub(super) struct Draft {
    pub(super) topic: Topic,
    /// Each sentence, and whether the answer would mislead without it.
    sentences: Vec<(String, bool)>,
    phases: Vec<String>,
    figures: Vec<Deciding>,
    /// The labels of variants that a ranking has left out because of their errors.
    pub(super) unranked: Vec<String>,
    /// The largest share of a phase for which cachebench waited for a CPU, if the answer has a speed that suffered from it.
    pub(super) starved: Option<f64>,
    /// A variant that looks slower only because of a single pause, and the length of this pause in seconds.
    pub(super) pause: Option<(String, f64)>,
    /// Whether a warning concerns figures by which variants were compared.
    pub(super) is_doubted: bool,
    /// Whether the sentences already have the number of failed requests.
    pub(super) has_failures: bool,
}

impl Draft {
    pub(super) fn say(&mut self, sentence: impl Into<Option<String>>) {
        self.sentences
            .extend(sentence.into().map(|sentence| (sentence, true)));
    }

    /// Puts a sentence before all others.
    pub(super) fn begin_with(&mut self, sentence: String) {
        self.sentences.insert(0, (sentence, true));
    }

    /// Adds a detail if there is room for it in the end.
    pub(super) fn add(&mut self, sentence: impl Into<Option<String>>) {
        self.sentences
            .extend(sentence.into().map(|sentence| (sentence, false)));
    }

    pub(super) fn is_empty(&self) -> bool {
        self.sentences.is_empty()
    }

    pub(super) fn about(&mut self, phase: Option<&str>) {
        let is_new = |name: &&str| self.phases.iter().all(|known| known != name);
        let phase = phase.filter(is_new);
        self.phases.extend(phase.map(str::to_owned));
    }

    pub(super) fn figure(
        &mut self,
        label: &str,
        value: String,
        variant: Option<&str>,
        rating: Rating,
    ) {
        self.figures.push(Deciding {
            label: label.to_owned(),
            value,
            variant: variant.map(str::to_owned),
            rating,
        });
    }

    pub(super) fn value(&mut self, subject: &Subject<'_>, value: f64) {
        self.about(subject.phase);
        let value = subject.format(value);
        self.figure(&subject.title(), value, None, Rating::Neutral);
    }

    pub(super) fn take_figures(&mut self, other: Self) {
        self.figures.extend(other.figures);
    }

    pub(super) fn finish(mut self) -> Headline {
        let length = |sentence: &str| sentence.chars().count() + 1;
        let needed = self.sentences.iter().filter(|(_, is_needed)| *is_needed);
        let mut count = needed.clone().count();
        let mut characters: usize = needed.map(|(sentence, _)| length(sentence)).sum();
        self.sentences.retain(|(sentence, is_needed)| {
            let fits = count < SENTENCES_MAX && characters + length(sentence) <= CHARACTERS_MAX;
            if fits && !is_needed {
                count += 1;
                characters += length(sentence);
            }
            *is_needed || fits
        });
        while self.figures.len() > FIGURES_MAX {
            let harmless = |one: &Deciding| one.rating != Rating::Bad;
            let last = self.figures.iter().rposition(harmless);
            let last = last.filter(|index| *index > 0);
            self.figures.remove(last.unwrap_or(self.figures.len() - 1));
        }
        Headline {
            sentences: self.sentences.into_iter().map(|(text, _)| text).collect(),
            topic: self.topic,
            phases: self.phases,
            figures: self.figures,
        }
    }
}
