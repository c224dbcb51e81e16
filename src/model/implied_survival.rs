//! Decides whether survival is checked although a workload does not ask for it.

use crate::limits;
use crate::plan::following::SurvivalSource;
use crate::plan::{Phase, Plan};
use crate::stats::format;

impl Plan {
    /// Turns the check of survival on if a flood or a metric of fates calls for it, and it is possible.
    pub fn imply_survival(&mut self) {
        let has_flood = self.phases.iter().any(Phase::is_flood);
        let is_called_for = has_flood && self.following.source != SurvivalSource::Declined
            || self.asks_for_fates() && !self.has_trace();
        if is_called_for && !self.survival.probe {
            self.following.source = SurvivalSource::Implied;
            self.survival.probe = self.obstacle_to_survival().is_none();
        }
    }

    /// Like [`Self::imply_survival`], for a plan that was stored with its [`Self::written_survival`] and [`Self::written_following`].
    pub fn imply_again(&mut self) {
        if self.following.source != SurvivalSource::Implied {
            self.imply_survival();
        }
    }

    /// Why survival cannot be checked without being asked for, as the end of a sentence.
    fn obstacle_to_survival(&self) -> Option<String> {
        let most = if self.asks_for_fates() {
            limits::PROBED_KEYS
        } else {
            limits::KEYS_PROBED_UNASKED
        };
        if self.application.is_some() {
            Some("an `application` stores keys of its own".to_owned())
        } else if self.existing_keys.is_some() {
            Some("nobody knows when `existing` keys were written".to_owned())
        } else if self.keys.count > most {
            Some(format!(
                "the workload has more than {} keys; `survival: true` checks up to {}",
                format::count(most),
                format::count(limits::PROBED_KEYS)
            ))
        } else {
            None
        }
    }

    /// Says so if survival is called for, but not checked.
    pub fn unchecked_survival(&self) -> Option<String> {
        if self.survival.probe || self.following.source != SurvivalSource::Implied {
            return None;
        }
        let reason = self.obstacle_to_survival();
        let reason = reason
            .as_deref()
            .unwrap_or("this process may not use enough memory to follow them");
        Some(format!(
            "which keys survive and what became of them is not measured, because {reason}"
        ))
    }
}
