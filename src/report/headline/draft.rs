//! Collects the sentences and figures of an answer, and keeps it short.

use super::model::{Deciding, Headline, Rating, Series, Topic};
use super::ranking::{Entry, values};
use super::run::Run;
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
    pub(super) phases: Vec<String>,
    figures: Vec<Deciding>,
    pub(super) series: Vec<Series>,
    pub(super) goals: Vec<(cachebench_model::plan::metric::AnyMetric, f64)>,
    pub(super) chosen: Vec<(usize, String)>,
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
    pub(super) has_due_requests: bool,
    /// Whether the sentences already name the stalls of a search.
    pub(super) has_told_stalls: bool,
    pub(super) shows_stalls: bool,
    pub(super) tells_busy_machine: bool,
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

    /// Removes the sentence with this ending, whose figure another one tells.
    pub(super) fn forget_sentence_with(&mut self, ending: &str) {
        self.sentences
            .retain(|(sentence, _)| !sentence.ends_with(ending));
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

    pub(super) fn cite(&mut self, run: &Run<'_>, subject: &Subject<'_>) {
        self.cite_as(subject.series(), &values(run, subject), |one| {
            subject.format(one.value)
        });
    }

    /// Adds a figure to the table that no sentence cites.
    pub(super) fn add_extra(&mut self, run: &Run<'_>, subject: &Subject<'_>) {
        let head = Series {
            is_extra: true,
            ..subject.series()
        };
        self.cite_as(head, &values(run, subject), |entry| {
            subject.format(entry.value)
        });
    }

    /// Cites a figure of the whole run that is no metric.
    pub(super) fn cite_derived(
        &mut self,
        name: &str,
        entries: &[Entry<'_>],
        say: impl Fn(f64) -> String,
    ) {
        let head = Series {
            name: name.to_owned(),
            ..Series::default()
        };
        self.cite_as(head, entries, |one| say(one.value));
    }

    pub(super) fn cite_as(
        &mut self,
        head: Series,
        entries: &[Entry<'_>],
        say: impl Fn(&Entry<'_>) -> String,
    ) {
        let values = entries.iter().map(|one| (one.variant.index, say(one)));
        self.keep(Series {
            values: values.collect(),
            ..head
        });
    }

    fn keep(&mut self, new: Series) {
        let is_same =
            |one: &Series| (&one.name, &one.phase, &one.part) == (&new.name, &new.phase, &new.part);
        if !new.values.is_empty() && !self.series.iter().any(is_same) {
            self.series.push(new);
        }
    }

    pub(super) fn value(&mut self, run: &Run<'_>, subject: &Subject<'_>, value: f64) {
        self.cite(run, subject);
        self.about(subject.phase);
        let value = subject.format(value);
        self.figure(&subject.title(), value, None, Rating::Neutral);
    }

    pub(super) fn take_figures(&mut self, other: Self) {
        self.figures.extend(other.figures);
        other.series.into_iter().for_each(|one| self.keep(one));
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
            has_due_requests: self.has_due_requests,
            shows_stalls: self.shows_stalls,
            tells_busy_machine: self.tells_busy_machine,
            goals: self.goals,
            chosen: self.chosen,
            phases: self.phases,
            figures: self.figures,
            series: self.series,
        }
    }
}
