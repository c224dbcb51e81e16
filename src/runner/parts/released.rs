//! Released methods and types that only outside programs use. Rust requires them in the crate of
//! their type; all other released items are in `src/released/`.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::{Meeting, PartsError, Place};
use cachebench_loadgen::{KeyHistory, StopFlag};
use cachebench_stored::plan::frozen::{Endpoint, Plan};
use cachebench_stored::records::Repetition;
use cachebench_stored::warnings::{self, Doubt};

impl Meeting {
    pub fn hand_in(&mut self, contribution: &Contribution) -> Result<(), PartsError> {
        self.submit(&contribution.into())
    }

    pub fn collect(
        &mut self,
        rank: u32,
        number: u64,
        history: &mut KeyHistory,
        count: u64,
    ) -> Result<Option<Contribution>, PartsError> {
        Ok(self
            .results_of(rank, number, history, count)?
            .as_ref()
            .map(Into::into))
    }

    pub fn join(
        plan: &Plan,
        invitation: &Invitation<'_>,
        interrupt: &StopFlag,
    ) -> Result<Self, PartsError> {
        let own = crate::parts::Invitation {
            server: &invitation.server.into(),
            place: invitation.place,
            patience: invitation.patience,
            workers: invitation.workers,
        };
        super::join(&plan.into(), &own, interrupt)
    }
}

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Contribution {
    pub number: u64,
    pub repetition: Repetition,
    pub taken: Vec<Vec<u64>>,
    pub warnings: Vec<String>,
    pub doubts: Vec<Doubt>,
}

impl From<&Contribution> for crate::parts::Contribution {
    fn from(old: &Contribution) -> Self {
        let warnings = warnings::read(&old.warnings, &old.doubts, Vec::new(), &[]);
        Self {
            number: old.number,
            repetition: (&old.repetition).into(),
            taken: old.taken.clone(),
            warnings,
        }
    }
}

impl From<&crate::parts::Contribution> for Contribution {
    fn from(own: &crate::parts::Contribution) -> Self {
        Self {
            number: own.number,
            repetition: (&own.repetition).into(),
            taken: own.taken.clone(),
            warnings: own.warnings.iter().map(ToString::to_string).collect(),
            doubts: warnings::doubts(&own.warnings),
        }
    }
}

#[derive(Debug)]
pub struct Invitation<'a> {
    pub server: &'a Endpoint,
    pub place: &'a Place,
    pub patience: Duration,
    pub workers: u64,
}
