//! Settings that a plan keeps among its notes. [`Plan`] and its parts get no new fields, because programs that use this crate
//! build them with struct literals.
//!
//! Recordings contain the notes, so their texts must not change.

use serde::de::DeserializeOwned;
use serde::de::value::{Error, StrDeserializer};
use serde::{Deserialize as _, Serialize};

use super::{Plan, SurvivalCsv};

/// The beginning of a note with a setting, which its key follows.
const SETS: &str = "the workload sets `";
/// It stands between the key and the value.
const TO: &str = "` to ";

/// Something without a value that the user has written in the workload or on the command line.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Choice {
    /// The permission `evict` on a server that was already running.
    AllowEvict,
    /// The permission `overwrite` there.
    AllowOverwrite,
    /// The setting `nominal_rate`, which cachebench assumes otherwise.
    NominalRate,
    /// Only traces of `cachebench record`, which have the sizes of all values.
    TracesWithReplies,
    /// The address of a replica, on which the run only reads.
    OnReplica,
    /// The setting `key_statistics: false`.
    NoKeyStatistics,
}

impl Choice {
    fn note(self) -> &'static str {
        match self {
            Self::AllowEvict => "the run has the permission `evict`",
            Self::AllowOverwrite => "the workload sets `allow` to overwrite",
            Self::TracesWithReplies => "the workload sets `file` to traces with replies",
            Self::NoKeyStatistics => "the workload sets `key_statistics` to false",
            Self::OnReplica => "the workload sets `target` to a replica",
            Self::NominalRate => "the workload sets `nominal_rate`",
        }
    }
}

impl Plan {
    pub(crate) fn choose(&mut self, choice: Choice) {
        self.notes.push(choice.note().to_owned());
    }

    pub(crate) fn has(&self, choice: Choice) -> bool {
        self.notes.iter().any(|note| note == choice.note())
    }

    /// Keeps a value of the workload's key `key`. A key with a list has one call for each item.
    pub(crate) fn keep(&mut self, key: &str, value: &str) {
        self.notes.push(format!("{SETS}{key}{TO}{value}"));
    }

    /// The values of `key`, in the order in which they were kept.
    pub(crate) fn kept<'a>(&'a self, key: &'a str) -> impl Iterator<Item = &'a str> {
        let value =
            move |note: &'a String| note.strip_prefix(SETS)?.strip_prefix(key)?.strip_prefix(TO);
        self.notes.iter().filter_map(value)
    }

    pub(crate) fn keep_json(&mut self, key: &str, value: &impl Serialize) {
        self.keep(key, &serde_json::to_string(value).unwrap_or_default());
    }

    /// The values of [`Self::keep_json`], up to the first one that is damaged.
    pub(crate) fn kept_json<'a, T: DeserializeOwned>(
        &'a self,
        key: &'a str,
    ) -> impl Iterator<Item = T> {
        self.kept(key)
            .map_while(|text| serde_json::from_str(text).ok())
    }

    /// Removes the values of all keys that begin with `start`.
    pub(crate) fn forget(&mut self, start: &str) {
        self.notes.retain(|note| !Self::is_note_about(note, start));
    }

    /// Whether `note` has a value of a key that begins with `start`.
    pub(super) fn is_note_about(note: &str, start: &str) -> bool {
        note.strip_prefix(SETS)
            .is_some_and(|key| key.starts_with(start))
    }

    pub(crate) fn set_survival_csv(&mut self, form: SurvivalCsv) {
        self.keep("survival.csv", &format!("{form:?}").to_lowercase());
    }

    pub(crate) fn survival_csv(&self) -> SurvivalCsv {
        let form = |word| SurvivalCsv::deserialize(StrDeserializer::<Error>::new(word)).ok();
        self.kept("survival.csv")
            .find_map(form)
            .unwrap_or(SurvivalCsv::Plain)
    }

    /// The notes that warn about settings without effect.
    pub(crate) fn warning_notes(&self) -> impl Iterator<Item = &String> {
        let is_setting = |note: &str| note.starts_with(SETS) || note == Choice::AllowEvict.note();
        self.notes.iter().filter(move |note| !is_setting(note))
    }
}
