//! Compares the keys that a repetition wrote and misses in the end with the removals that the server counts.
//!
//! Every written key is present, or was removed by the run itself, evicted or expired. If more are missing, the counters are corrected
//! where the true figure is known, and otherwise the run warns.

use super::Run;
use super::own_count::{OwnRemovals, acknowledged_keys};
use super::repetition::RepetitionState;
use super::warnings::{OFF, about_keys};
use cachebench_model::recording::records::Repetition;
use cachebench_model::recording::warning::{Kind, Warning};
use cachebench_model::stats::format;
use cachebench_targets::Removals;

const AGAIN: &str = "The hit ratio and the survival are too low; run the workload again when nobody else changes the server";

/// What the server has counted during a repetition, beside what the repetition did itself.
#[derive(Debug, Clone, Copy, Default)]
struct Account {
    own: OwnRemovals,
    evicted: u64,
    expired: u64,
    /// Commands of other clients that delete keys.
    foreign_deletions: u64,
    /// What has happened to all keys at once.
    incident: Option<&'static str>,
}

impl Account {
    fn of(own: OwnRemovals, repetition: &Repetition, before: &Removals, now: &Removals) -> Self {
        // The samples go on counting after a restart, but they end before the lookup of the keys, which makes some expire.
        let last = repetition.samples.last();
        let (evicted, expired) = last.map_or((0, 0), |one| (one.evicted_keys, one.expired_keys));
        let deletions = now.deletions.saturating_sub(before.deletions);
        let incident = if now.has_restarted(before) {
            Some(Warning::RESTART)
        } else {
            (now.flushes > before.flushes)
                .then_some("another client flushed the server during the run")
        };
        Self {
            own,
            evicted: evicted.max(now.evicted.saturating_sub(before.evicted)),
            expired: expired.max(now.expired.saturating_sub(before.expired)),
            foreign_deletions: deletions.saturating_sub(own.deletions),
            incident,
        }
    }

    /// The most written keys that can be missing for a known reason.
    fn explained(&self) -> u64 {
        let expired = if self.own.may_expire { self.expired } else { 0 };
        (self.own.unnoticed).saturating_add(self.evicted.saturating_add(expired))
    }
}

/// The variant whose keys are reconciled.
#[derive(Debug, Clone, Copy)]
struct Subject<'a> {
    label: &'a str,
    is_external: bool,
    asks_for_survival: bool,
}

impl Run<'_> {
    /// Reads the counters of a server before the first phase. Those of the embedded server are cachebench's own, and need no check.
    pub(super) fn removals_before(&self, state: &mut RepetitionState) -> Option<Removals> {
        let is_other = self.plan.target.is_external() || self.plan.target.is_spawned();
        is_other.then(|| state.server.removals()).flatten()
    }

    /// Call this after the surviving keys were looked up. Keys that events have cost are a result, which the report tells.
    pub(super) fn reconcile(&mut self, state: &mut RepetitionState, before: Option<&Removals>) {
        let own = OwnRemovals::of(self.plan, &state.repetition, state.origin.elapsed());
        let (Some(own), Some(before), true) = (own, before, state.repetition.events.is_empty())
        else {
            return;
        };
        let Some((gone, now)) = self.missing_keys(state, own, before) else {
            return;
        };
        let account = Account::of(own, &state.repetition, before, &now);
        // Such keys were evicted or flushed: memcached counts every item that its crawler finds dead as expired.
        if before.keys <= 1 && !own.may_expire && own.unnoticed == 0 {
            (state.repetition.samples.iter_mut()).for_each(|one| one.expired_keys = 0);
        }
        let label = self.label(state.variant);
        let subject = Subject {
            label: &label,
            is_external: self.plan.target.is_external(),
            asks_for_survival: self.plan.asks_for_survival(),
        };
        self.warn(settle(&account, gone, &mut state.repetition, subject));
    }

    /// Returns the number of written keys that are gone, and the counters of the server after they were looked up. Without `survival`,
    /// they are looked up only if these counters give a reason to.
    fn missing_keys(
        &self,
        state: &mut RepetitionState,
        own: OwnRemovals,
        before: &Removals,
    ) -> Option<(u64, Removals)> {
        let now = state.server.removals()?;
        if let Some(survival) = &state.repetition.survival {
            return Some((survival.written.saturating_sub(survival.present), now));
        }
        let Some(phases) = self.generated_phases(state) else {
            return Some((0, now));
        };
        let written = acknowledged_keys(&state.repetition, phases.into_iter());
        let account = Account::of(own, &state.repetition, before, &now);
        // Keys that an earlier run has kept are written again, and do not add to the count.
        let others = if state.had_keys { 0 } else { before.keys };
        let is_short =
            now.keys.saturating_add(account.explained()) < others.saturating_add(written.len());
        if !is_short && account.foreign_deletions == 0 && account.incident.is_none() {
            return Some((0, now));
        }
        let gone = state.server.count_missing(&written, self.interrupt).ok()?;
        Some((gone, state.server.removals()?))
    }
}

/// If more written keys are `gone` than were deleted, evicted or expired, corrects `evicted_keys` in the INFO samples, or returns a warning.
fn settle(
    account: &Account,
    gone: u64,
    repetition: &mut Repetition,
    Subject {
        label,
        is_external,
        asks_for_survival,
    }: Subject<'_>,
) -> Option<Warning> {
    let doubt = |kind, text| about_keys(kind, label, Some(text));
    let unexplained = gone.saturating_sub(account.explained());
    let (count, all) = (format::count(unexplained), format::count(gone));
    if let Some(incident) = account.incident {
        let text = match unexplained {
            0 => format!(
                "{incident}, which may have cost hits and keys. Run the workload again when nobody else changes the server"
            ),
            _ => format!("{incident}, and {all} written keys are gone. {AGAIN}"),
        };
        let subject = incident.to_string();
        return doubt(Kind::Incident, text).map(|one| Warning { subject, ..one });
    }
    // Servers update some counters a little later than they remove the keys.
    if unexplained as f64 <= OFF * gone as f64 {
        return None;
    }
    if account.foreign_deletions > 0 {
        let text = format!(
            "other clients sent commands that delete keys, and {count} written keys are gone that were neither evicted nor expired. {AGAIN}"
        );
        return doubt(Kind::ForeignDeletions, text);
    }
    let mut phases = repetition.phases.iter();
    let is_undisturbed = phases.all(|phase| phase.errors.is_empty() && phase.reconnects == 0);
    let must_be_evictions = is_undisturbed && !account.own.may_expire;
    if must_be_evictions && account.evicted > 0 {
        repetition.samples.last_mut()?.evicted_keys = account.evicted + unexplained;
        let text = format!(
            "the server counts only {} evictions, but {all} written keys are gone, so the results count {} keys as evicted, \
             at the end of the run. If keys were written again after their eviction, there were more",
            format::count(account.evicted),
            format::count(account.evicted + unexplained)
        );
        return Some(
            Warning::new(Kind::UncountedEvictions, text)
                .at(label, None)
                .spoiling(&[]),
        );
    }
    if must_be_evictions && is_external {
        // Without samples, the results have no number of evicted keys instead of 0. They have no memory either, which is too high a
        // price unless the workload asks what became of its keys.
        let so = if asks_for_survival {
            repetition.samples.clear();
            "its memory and evictions are missing in the results"
        } else {
            "the 0 evictions in the results may be wrong"
        };
        return Some(Warning::remark(&format!(
            "{all} written keys are gone, but the server reports no evictions in INFO, so {so}. Look for them in the monitoring of the \
             service, unless another client has deleted the keys"
        )));
    }
    let text = format!(
        "the server's counts of evicted and expired keys are too low, or it has lost keys in another way: they do not explain {count} of \
         the {all} written keys that are gone. Look for a failover or an error in its log"
    );
    doubt(Kind::LostKeys, text)
}

#[cfg(test)]
mod tests {
    use super::*;
    use cachebench_model::recording::fixture;

    fn external(asks_for_survival: bool) -> Subject<'static> {
        Subject {
            label: "a",
            is_external: true,
            asks_for_survival,
        }
    }

    /// Returns the evicted keys in the results, and the warning.
    fn settled(account: Account, gone: u64) -> (Option<u64>, String) {
        let mut repetition = fixture::lru_flood()
            .variants
            .remove(0)
            .repetitions
            .remove(0);
        repetition
            .phases
            .iter_mut()
            .for_each(|phase| phase.errors.clear());
        repetition.samples.last_mut().unwrap().evicted_keys = account.evicted;
        let warning = settle(&account, gone, &mut repetition, external(true));
        let evicted = repetition.samples.last().map(|last| last.evicted_keys);
        (evicted, warning.map(|one| one.text).unwrap_or_default())
    }

    #[test]
    fn evictions_that_the_server_does_not_count_are_added_unless_keys_may_have_expired() {
        let mut account = Account {
            evicted: 1000,
            expired: 500,
            ..Account::default()
        };
        assert_eq!(settled(account, 1000), (Some(1000), String::new()));
        let (evicted, warning) = settled(account, 5000);
        assert_eq!(evicted, Some(5000));
        assert!(warning.contains("only 1,000 evictions"), "{warning}");

        account.own.may_expire = true;
        assert_eq!(settled(account, 1500), (Some(1000), String::new()));
        let (evicted, warning) = settled(account, 5000);
        assert_eq!(evicted, Some(1000));
        assert!(warning.contains("3,500 of the 5,000"), "{warning}");
    }

    #[test]
    fn a_lost_key_leaves_the_memory_of_a_run_without_survival() {
        let mut variant = fixture::lru_flood().variants.remove(0);
        let repetition = &mut variant.repetitions[0];
        (repetition.phases.iter_mut()).for_each(|phase| phase.errors.clear());
        let samples = repetition.samples.len();
        let warning = settle(&Account::default(), 1, repetition, external(false)).unwrap();
        assert_eq!(repetition.samples.len(), samples);
        assert!(warning.text.contains("0 evictions in the results may be"));
        assert_eq!(settled(Account::default(), 1).0, None);
    }
}
