//! Choices of the user that a plan keeps among its notes. [`Plan`] and [`Endpoint`](super::Endpoint) get no fields for them,
//! because programs that use this crate build both with struct literals.

use super::{Plan, SurvivalCsv};

/// Something that the user has written in the workload or on the command line.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Choice {
    /// The permission `evict` on a server that was already running.
    AllowEvict,
    /// The setting `nominal_rate`, which cachebench assumes otherwise.
    NominalRate,
    /// The setting `survival.csv`.
    SurvivalCsv(SurvivalCsv),
}

impl Choice {
    const ALL: [Self; 5] = [
        Self::AllowEvict,
        Self::NominalRate,
        Self::SurvivalCsv(SurvivalCsv::Gzip),
        Self::SurvivalCsv(SurvivalCsv::Zstd),
        Self::SurvivalCsv(SurvivalCsv::None),
    ];

    /// Recordings contain these texts, so they must not change.
    fn note(self) -> &'static str {
        match self {
            Self::AllowEvict => "the run has the permission `evict`",
            Self::NominalRate => "the workload sets `nominal_rate`",
            Self::SurvivalCsv(SurvivalCsv::Plain) => "the workload sets `survival.csv` to plain",
            Self::SurvivalCsv(SurvivalCsv::Gzip) => "the workload sets `survival.csv` to gzip",
            Self::SurvivalCsv(SurvivalCsv::Zstd) => "the workload sets `survival.csv` to zstd",
            Self::SurvivalCsv(SurvivalCsv::None) => "the workload sets `survival.csv` to none",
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

    pub(crate) fn survival_csv(&self) -> SurvivalCsv {
        let chosen = Choice::ALL.into_iter().find_map(|choice| match choice {
            Choice::SurvivalCsv(form) if self.has(choice) => Some(form),
            _ => None,
        });
        chosen.unwrap_or(SurvivalCsv::Plain)
    }

    /// The notes that warn about settings without effect.
    pub(crate) fn warning_notes(&self) -> impl Iterator<Item = &String> {
        let is_choice = |note: &String| Choice::ALL.iter().any(|choice| note == choice.note());
        self.notes.iter().filter(move |note| !is_choice(note))
    }
}
