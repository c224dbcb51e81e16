//! Collects the sentences and figures of an answer, and keeps it short.

use super::model::{Deciding, Headline, Rating, Series, Topic};
use super::ranking::{Entry, entries};
use super::run::Run;
use super::subject::Subject;
use cachebench_verdicts::findings::{Conclusion, Finding};

/// Details are added up to this number of sentences and characters, which is five lines of a terminal.
const SENTENCES_MAX: usize = 3;
const CHARACTERS_MAX: usize = 400;

const FIGURES_MAX: usize = 4;

#[derive(Debug, Default)]
pub(super) struct Draft {
    pub(super) topic: Topic,
    sentences: Vec<Sentence>,
    risk: Option<String>,
    pub(super) phases: Vec<String>,
    figures: Vec<Deciding>,
    pub(super) series: Vec<Series>,
    pub(super) goals: Vec<(cachebench_model::plan::metric::AnyMetric, f64)>,
    pub(super) chosen: Vec<(usize, String)>,
    /// What the sentences and the table rest on.
    findings: Vec<Finding>,
    /// The metrics of the findings that the next sentence puts into words.
    unworded: Vec<String>,
}

#[derive(Debug)]
struct Sentence {
    text: String,
    /// Whether the answer would mislead without it.
    is_needed: bool,
    metrics: Vec<String>,
}

impl Draft {
    fn sentence(&mut self, text: String, is_needed: bool) -> Sentence {
        Sentence {
            text,
            is_needed,
            metrics: std::mem::take(&mut self.unworded),
        }
    }

    pub(super) fn say(&mut self, text: impl Into<Option<String>>) {
        let sentence = text.into().map(|text| self.sentence(text, true));
        self.sentences.extend(sentence);
    }

    /// Puts a sentence before all others.
    pub(super) fn begin_with(&mut self, text: String) {
        let sentence = self.sentence(text, true);
        self.sentences.insert(0, sentence);
    }

    /// Adds a detail if there is room for it in the end.
    pub(super) fn add(&mut self, text: impl Into<Option<String>>) {
        let sentence = text.into().map(|text| self.sentence(text, false));
        self.sentences.extend(sentence);
    }

    /// The first risk gets a line of its own, unless it is all that there is to say.
    pub(super) fn warn(&mut self, text: String) {
        match self.risk {
            None if !self.is_empty() => self.risk = Some(text),
            _ => self.say(text),
        }
    }

    /// Removes the sentences that are only about `metric`, because another one tells it.
    pub(super) fn retract(&mut self, metric: &str) {
        self.sentences.retain(|one| one.metrics != [metric]);
    }

    pub(super) fn is_empty(&self) -> bool {
        self.sentences.is_empty()
    }

    pub(super) fn findings(&self) -> &[Finding] {
        &self.findings
    }

    /// The finding that answers the question.
    pub(super) fn deciding(&self) -> Option<&Finding> {
        self.findings
            .iter()
            .find(|one| one.conclusion != Conclusion::Measurement)
    }

    /// Adds a finding. What concludes more about a metric takes the place of its mere values.
    pub(super) fn find(&mut self, finding: Finding) {
        let says_less = |less: &Finding, more: &Finding| {
            less.metric == more.metric
                && (less.conclusion == more.conclusion
                    || less.conclusion == Conclusion::Measurement
                    || less.conclusion == Conclusion::Order
                        && more.conclusion != Conclusion::Measurement)
        };
        match self
            .findings
            .iter()
            .position(|known| says_less(known, &finding))
        {
            _ if self.findings.iter().any(|known| says_less(&finding, known)) => {}
            Some(place) => self.findings[place] = finding,
            None => self.findings.push(finding),
        }
    }

    /// Adds the `finding` about `subject` that the next sentence puts into words, and its values to the table.
    pub(super) fn rest_on(&mut self, run: &Run<'_>, subject: &Subject<'_>, finding: Finding) {
        self.about(subject.phase);
        self.cite(run, subject);
        self.unworded.push(finding.metric.clone());
        self.find(finding);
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
        self.cite_with_head(run, subject, subject.series());
    }

    fn cite_with_head(&mut self, run: &Run<'_>, subject: &Subject<'_>, head: Series) {
        let finding = Finding::measurement(run.recording, subject.selector);
        self.cite_as(head, &entries(run, &finding.values), |one| {
            subject.format(one.value)
        });
        if !finding.values.is_empty() {
            self.find(finding);
        }
    }

    /// Adds a figure to the table that no sentence cites.
    pub(super) fn add_extra(&mut self, run: &Run<'_>, subject: &Subject<'_>) {
        let head = Series {
            is_extra: true,
            ..subject.series()
        };
        self.cite_with_head(run, subject, head);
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

    pub(super) fn finish(mut self) -> Headline {
        let length = |text: &str| text.chars().count() + 1;
        let needed = self
            .sentences
            .iter()
            .filter(|one| one.is_needed)
            .map(|one| &one.text)
            .chain(&self.risk);
        let mut count = needed.clone().count();
        let mut characters: usize = needed.map(|text| length(text)).sum();
        self.sentences.retain(|one| {
            let fits = count < SENTENCES_MAX && characters + length(&one.text) <= CHARACTERS_MAX;
            if fits && !one.is_needed {
                count += 1;
                characters += length(&one.text);
            }
            one.is_needed || fits
        });
        self.findings
            .sort_by_key(|one| one.conclusion == Conclusion::Measurement);
        while self.figures.len() > FIGURES_MAX {
            let harmless = |one: &Deciding| one.rating != Rating::Bad;
            let last = self.figures.iter().rposition(harmless);
            let last = last.filter(|index| *index > 0);
            self.figures.remove(last.unwrap_or(self.figures.len() - 1));
        }
        Headline {
            sentences: self.sentences.into_iter().map(|one| one.text).collect(),
            risk: self.risk,
            findings: self.findings,
            topic: self.topic,
            goals: self.goals,
            chosen: self.chosen,
            phases: self.phases,
            figures: self.figures,
            series: self.series,
        }
    }
}
