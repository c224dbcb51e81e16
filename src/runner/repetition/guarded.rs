//! What a repetition does about the allowance of a server with keys of others.

use std::time::Duration;

use super::RepetitionState;
use crate::{Run, RunEnd, free_memory};
use cachebench_model::recording::records::FigureKind;
use cachebench_model::recording::warning::{Concern, Kind, Warning};
use cachebench_targets::{RunningTarget, TargetError};

/// Returns for how long requests have waited for the allowance so far.
pub(super) fn waited(server: &RunningTarget) -> Duration {
    server.watched().unwrap_or_default().waited
}

/// Returns `result`, or the real reason if the allowance has run out `place`, which stops a run as an interrupt does.
pub(super) fn unless_out_of_memory<T>(
    server: &mut RunningTarget,
    place: &str,
    result: Result<T, RunEnd>,
) -> Result<T, RunEnd> {
    free_memory::shortage(server, place).map_or(result, |error| Err(RunEnd::Failed(error)))
}

impl Run<'_> {
    pub(super) fn guard(&mut self, server: &mut RunningTarget) -> Result<(), TargetError> {
        free_memory::guard(
            self.plan,
            self.traces,
            server,
            self.sharers(),
            self.interrupt,
        )?;
        self.tell_guesses(server);
        Ok(())
    }

    /// Returns the number of processes that send the load.
    pub(crate) fn sharers(&self) -> u64 {
        self.parts.as_ref().map_or(1, |parts| parts.size()).into()
    }

    fn tell_guesses(&mut self, server: &RunningTarget) {
        self.warn(
            server
                .guard_warnings()
                .iter()
                .map(|text| Warning::remark(text)),
        );
    }

    /// Says what the allowance has done to the phases from `index` on, which have `ended`. Requests had waited for it for `before`.
    pub(super) fn look_at_allowance(
        &mut self,
        state: &mut RepetitionState,
        index: usize,
        before: Duration,
        ended: Result<(), RunEnd>,
    ) -> Result<(), RunEnd> {
        let Some(watched) = state.server.watched() else {
            return ended;
        };
        let label = self.label(state.variant);
        let waited_s = watched.waited.saturating_sub(before).as_secs_f64();
        for record in state.repetition.phases.iter().skip(index) {
            let (kind, told, figures) = match watched.shortage {
                None => (
                    Kind::HeldBack,
                    free_memory::slowed_down(waited_s, record.elapsed_s),
                    &[FigureKind::Speed][..],
                ),
                Some(_) => (
                    Kind::NeverSent,
                    Some(free_memory::NEVER_SENT.to_owned()),
                    &[FigureKind::Speed, FigureKind::Errors][..],
                ),
            };
            self.warn(told.filter(|_| !watched.is_untouched).map(|text| {
                Warning::new(kind, text)
                    .at(&label, Some(&record.name))
                    .spoiling(figures)
            }));
        }
        if watched.is_untouched && watched.shortage.is_some() {
            state.repetition.phases.clear();
            state.is_left_out = true;
        }
        let name = self.plan.phases.get(index).map_or("", |phase| &phase.name);
        let place = format!("in phase `{name}` of `{label}`");
        unless_out_of_memory(&mut state.server, &place, ended)
    }

    pub(super) fn look_at_evicted_others(&mut self, state: &RepetitionState) {
        self.tell_guesses(&state.server);
        // The other parts watch the same nodes.
        if self.is_first() {
            let told = free_memory::evictions(&state.server);
            let label = self.label(state.variant);
            // The sentence names the node, and stands before the answer.
            let concern = Concern {
                variant: Some(label),
                ..Concern::everywhere(&[FigureKind::Keys])
            };
            self.warn(told.into_iter().map(|text| Warning {
                concerns: vec![concern.clone()],
                ..Warning::new(Kind::EvictedOthers, text)
            }));
        }
    }
}
