//! A warning about a run: what kind it is, where it arose, and which metrics it makes unreliable.

use std::collections::BTreeSet;
use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::records::{FigureKind, Recording};
use cachebench_support::words::first_sentence;

/// A longer list of places would bury a short warning.
const BRIEF_LEAD_MAX: usize = 70;

pub const EVERYTHING: [FigureKind; 3] = [FigureKind::Speed, FigureKind::Keys, FigureKind::Errors];

/// A warning with its kind and its places. Its sentence is `lead` followed by `text`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Warning {
    /// What the warning is about. Later versions add kinds.
    #[schemars(with = "String")]
    pub kind: Kind,
    /// What sets it apart from other warnings of its kind, such as the name of an event; mostly empty.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub subject: String,
    /// Where it arose; empty for the run as a whole.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub places: Vec<Place>,
    /// The places in words.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub lead: String,
    /// What has happened, and what the user can do about it.
    pub text: String,
    /// Whether `text` has the figures of the first place, and other places had other ones.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_example: bool,
    /// The metrics that it makes unreliable; empty for all.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub concerns: Vec<Concern>,
}

/// Warnings of one kind are told together. Files contain these names.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Kind {
    BusyGenerator,
    BusyMachine,
    BusySubscribers,
    CoarseLruClock,
    CommandsLeftOut,
    CountersReset,
    EmptyDatabase,
    EvictedByReads,
    EvictedOthers,
    FlushAllowed,
    ForeignDeletions,
    FullResyncs,
    HeldBack,
    IdlePages,
    Incident,
    KeyCount,
    LateRequests,
    LateStart,
    LazyEviction,
    LeftBehind,
    LfuDecay,
    LimitCrossed,
    LittleMemoryForKeys,
    LostDeliveries,
    LostKeys,
    MissedEvent,
    NeverSent,
    NoRoomForKeys,
    Outage,
    Queued,
    Reconnected,
    RepetitionLeftOut,
    SavedMeanwhile,
    SearchLimited,
    TraceGaps,
    Unanswered,
    UnchosenPolicy,
    UnclearReads,
    UncountedEvictions,
    UnequalStarts,
    UnreadKeys,
    UnscaledTtls,
    WritesNotChecked,
    WrongValues,
    /// Advice that voids no run, or a kind of another version.
    #[default]
    #[serde(other)]
    Other,
}

impl Kind {
    pub fn of(self, text: Option<String>) -> Option<Warning> {
        Some(Warning::new(self, text?))
    }
}

/// Where a warning arose.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Place {
    /// The part of the run or the merged recording; mostly empty.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub origin: String,
    /// The label of the variant.
    #[serde(rename = "cell")]
    pub variant: String,
    /// The name of the phase; absent for the variant as a whole.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub phase: Option<String>,
    /// The repetitions, counted from 0; empty if unknown.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub repetitions: BTreeSet<usize>,
}

/// Metrics that a warning makes unreliable. Without a variant or a phase, those of all.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Concern {
    /// The label of the variant.
    #[serde(rename = "cell", default, skip_serializing_if = "Option::is_none")]
    pub variant: Option<String>,
    /// The name of the phase.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub phase: Option<String>,
    /// The kinds of metrics.
    pub figures: Vec<FigureKind>,
}

impl Concern {
    pub fn everywhere(figures: &[FigureKind]) -> Self {
        Self {
            variant: None,
            phase: None,
            figures: figures.to_vec(),
        }
    }
}

/// A warning about the whole run, which concerns all metrics.
impl From<String> for Warning {
    fn from(text: String) -> Self {
        Self::new(Kind::Other, text)
    }
}

impl Warning {
    pub fn new(kind: Kind, text: String) -> Self {
        Self {
            kind,
            text,
            ..Self::default()
        }
    }

    /// A note for the user that makes no metric unreliable.
    pub fn remark(text: &str) -> Self {
        Self::from(text.to_owned()).spoiling(&[])
    }

    pub fn at(mut self, variant: &str, phase: Option<&str>) -> Self {
        self.lead = match phase {
            Some(phase) => format!("phase `{phase}` of `{variant}`: "),
            None => format!("`{variant}`: "),
        };
        self.places = vec![Place {
            variant: variant.to_owned(),
            phase: phase.map(str::to_owned),
            ..Place::default()
        }];
        self
    }

    /// Lets the warning concern only these metrics, and only at its place.
    pub fn spoiling(mut self, figures: &[FigureKind]) -> Self {
        let place = self.places.first();
        self.concerns = vec![Concern {
            variant: place.map(|place| place.variant.clone()),
            phase: place.and_then(|place| place.phase.clone()),
            figures: figures.to_vec(),
        }];
        self
    }

    /// Adds the name of the part or the recording that the warning comes from.
    pub fn coming_from(mut self, origin: &str) -> Self {
        self.lead.insert_str(0, &format!("{origin}: "));
        for place in &mut self.places {
            place.origin = match place.origin.as_str() {
                "" => origin.to_owned(),
                inner => format!("{origin}: {inner}"),
            };
        }
        self
    }

    /// The warning for people: what is wrong, and then where. Files have the places first, and older versions look for them there.
    pub fn told(&self) -> String {
        self.with_places(&self.text)
    }

    /// Like [`Self::told`], without the advice.
    pub fn told_briefly(&self) -> String {
        let wrong = first_sentence(&self.text);
        match self.lead.len() > BRIEF_LEAD_MAX {
            true => wrong.to_owned(),
            false => self.with_places(wrong),
        }
    }

    fn with_places(&self, text: &str) -> String {
        // `run` is the only variant of a workload that compares nothing.
        let places = self.lead.trim_end_matches(": ").replace(" of `run`", "");
        match places
            .replace(
                "; in the first case",
                "; the figures are those of the first case",
            )
            .as_str()
        {
            "" | "`run`" => text.to_owned(),
            places => format!("{}. Seen in {places}.", text.trim_end_matches('.')),
        }
    }

    pub fn has_sentence_of(&self, other: &Self) -> bool {
        (&self.lead, &self.text) == (&other.lead, &other.text)
    }

    /// Takes in the concerns of `other`. If it concerns everything, so does this warning from now on.
    pub fn add_concerns(&mut self, other: &Self) {
        let all = other
            .concerns
            .is_empty()
            .then(|| Concern::everywhere(&EVERYTHING));
        for concern in other.concerns.iter().cloned().chain(all) {
            if !self.concerns.contains(&concern) {
                self.concerns.push(concern);
            }
        }
    }

    /// The texts that can quote a server.
    pub(super) fn texts(&mut self) -> [&mut String; 3] {
        [&mut self.lead, &mut self.text, &mut self.subject]
    }

    /// Whether the warning concerns this kind of metric in a variant and, if given, in a phase.
    pub fn is_about(&self, variant: &str, phase: Option<&str>, kind: FigureKind) -> bool {
        self.concerns.is_empty()
            || self.concerns.iter().any(|one| {
                one.variant.as_deref().is_none_or(|one| one == variant)
                    && (one.phase.is_none() || phase.is_none() || one.phase.as_deref() == phase)
                    && one.figures.contains(&kind)
            })
    }
}

impl fmt::Display for Warning {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}", self.lead, self.text)
    }
}

impl Warning {
    /// The subject of the [`Kind::Incident`] that an outage brings with it.
    pub const RESTART: &str = "the server was restarted or replaced during the run";
}

impl Recording {
    pub fn warn(&mut self, texts: impl IntoIterator<Item = String>) {
        self.warnings.extend(texts.into_iter().map(Warning::from));
    }

    pub fn has_warning(&self, kind: Kind) -> bool {
        self.warnings.iter().any(|warning| warning.kind == kind)
    }

    pub fn warning_sentences(&self) -> Vec<String> {
        self.warnings.iter().map(Warning::to_string).collect()
    }

    pub fn told_warnings(&self) -> Vec<String> {
        self.warnings.iter().map(Warning::told).collect()
    }

    /// The indices of the warnings that concern this kind of metric in a variant and, if given, in a phase.
    pub fn warnings_about(
        &self,
        variant: &str,
        phase: Option<&str>,
        kind: FigureKind,
    ) -> Vec<usize> {
        let warnings = self.warnings.iter().enumerate();
        warnings
            .filter(|(_, one)| one.is_about(variant, phase, kind))
            .map(|(index, _)| index)
            .collect()
    }
}
