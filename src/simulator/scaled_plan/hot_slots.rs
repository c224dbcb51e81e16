//! Spreads the requests for the hottest keys of a scaled-down plan over the hash slots of the real keys.
//!
//! A simulated key stands for many real ones, but has one slot. For the many cold keys this evens out. The hottest key can have most of
//! the requests, however, and chance would then decide whether all of them or none fail with a master.

use cachebench_model::plan::{Experiment, Plan};
use cachebench_traces::Traces;
use cachebench_traffic::slot::SLOTS;

use crate::plan_requests::PlanRequests;
use crate::topology;
use crate::value_sizes::ValueSizes;

/// So many requests tell a master's share to about a third of a point.
const DRAWN: usize = 1 << 16;
/// A slot with more than this share of the requests is hot. All others together change the share of a master by a point at most.
const HOT_SHARE: f64 = 1.0 / 2000.0;

/// The hot slots of one phase. By default there are none.
#[derive(Clone, Default)]
pub(crate) struct HotSlots {
    is_hot: Vec<bool>,
    /// The slots of some real requests for the hottest keys.
    real: Vec<u16>,
}

impl HotSlots {
    /// Returns those of each phase of `experiment`, if that is the `full` plan with fewer keys and has several masters.
    pub(crate) fn of_phases(full: &Plan, experiment: &Experiment, traces: &Traces) -> Vec<Self> {
        let scaled = experiment.first();
        if super::key_share(scaled) >= 1.0 || !experiment.plans().any(topology::is_needed) {
            return Vec::new();
        }
        let [mut real, mut simulated] = [full, scaled]
            .map(|plan| PlanRequests::new(plan, traces, ValueSizes::new(plan, None, false)));
        (0..full.phases.len())
            .map(|phase| {
                Self::new(
                    real.draw_slots(phase, DRAWN),
                    &simulated.draw_slots(phase, DRAWN),
                )
            })
            .collect()
    }

    /// The hot `simulated` slots stand for the busiest `real` ones that have the same share of the requests.
    fn new(mut real: Vec<u16>, simulated: &[u16]) -> Self {
        let counts = counts_by_slot(simulated);
        let is_hot: Vec<bool> = (counts.iter())
            .map(|count| *count as f64 > HOT_SHARE * simulated.len() as f64)
            .collect();
        let hot_requests = (simulated.iter())
            .filter(|slot| is_hot[usize::from(**slot)])
            .count();
        let wanted = hot_requests * real.len() / simulated.len().max(1);

        let counts = counts_by_slot(&real);
        let mut busiest: Vec<usize> = (0..counts.len()).collect();
        // Neighbouring slots have the same master, so their order must not decide among equal counts.
        busiest.sort_by_key(|slot| (std::cmp::Reverse(counts[*slot]), slot.reverse_bits()));
        let mut is_busy = vec![false; counts.len()];
        let mut taken = 0;
        for slot in busiest {
            is_busy[slot] = taken < wanted;
            taken += counts[slot];
        }
        real.retain(|slot| is_busy[usize::from(*slot)]);
        Self { is_hot, real }
    }

    /// Returns the slot of the real request that the simulated one with this `number` and `slot` stands for.
    #[inline]
    pub(crate) fn real_slot(&self, slot: u16, number: usize) -> u16 {
        if self.real.is_empty() || !self.is_hot[usize::from(slot)] {
            return slot;
        }
        self.real[number % self.real.len()]
    }
}

fn counts_by_slot(slots: &[u16]) -> Vec<usize> {
    let mut counts = vec![0; usize::from(SLOTS)];
    for slot in slots {
        counts[usize::from(*slot)] += 1;
    }
    counts
}
