//! Measures during a phase what only several servers have: moved keys and the lag of replicas.

use cachebench_loadgen::moved_keys::Placement;
use cachebench_model::plan::{KeySpace, Phase, Plan};
use cachebench_model::recording::counts::{Lag, Portion};
use cachebench_model::recording::records::Repetition;
use cachebench_targets::{ReplicaLag, RunningTarget};

pub(super) struct NodeFigures {
    /// The index of the first of the phases that run together.
    first: usize,
    placement: Option<Placement>,
    lag: Option<ReplicaLag>,
}

impl NodeFigures {
    /// Begins to measure the `phases` from the index `first` on. Of a run in parts, only the first part measures.
    pub(super) fn begin(
        plan: &Plan,
        first: usize,
        phases: &[Phase],
        server: &RunningTarget,
        is_first_part: bool,
    ) -> Self {
        let placement = || Placement::before(plan, first..first + phases.len(), server.access());
        let has_lag = is_first_part && plan.reads_from_replicas();
        Self {
            first,
            placement: is_first_part.then(placement).flatten(),
            lag: has_lag.then(|| server.measure_lag()).flatten(),
        }
    }

    /// Adds the figures to the records of the phases.
    pub(super) fn end(self, keys: &KeySpace, repetition: &mut Repetition) {
        let lag = self.lag.and_then(ReplicaLag::end);
        let moved = self.placement.map(|before| before.moved_since(keys));
        for record in repetition.phases.iter_mut().skip(self.first) {
            if let Some(moved) = moved {
                record.moved_keys = Some(Portion::of(moved));
            }
            if let Some(lag) = lag {
                record.replica_lag = Some(Lag::new(lag.0, lag.1));
            }
        }
    }
}
