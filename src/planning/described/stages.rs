//! Divides a workload into stages, which are phases that run together, and chooses the one whose traffic a plan is for.

use cachebench_model::plan::{KeyDistribution, Load, Plan, Rate, RateStep};
use cachebench_simulator::closed_loop_rate;

/// A phase that sends requests for keys.
#[derive(Debug, Clone, Copy)]
pub(super) struct Sender<'a> {
    pub(super) phase: usize,
    pub(super) load: &'a Load,
    /// Its highest rate, and whether the workload or the user says it.
    pub(super) per_s: f64,
    pub(super) has_rate: bool,
    pub(super) seconds: f64,
    pub(super) requests: f64,
}

pub(super) type Stage<'a> = Vec<Sender<'a>>;

/// `given_per_s` is the rate of a closed loop.
pub(super) fn of(plan: &Plan, given_per_s: Option<f64>) -> Vec<Stage<'_>> {
    let indices = Vec::from_iter(0..plan.phases.len());
    let stages = indices.chunk_by(|_, next| plan.phases[*next].beside);
    let stages = stages.map(|phases| {
        phases
            .iter()
            .filter_map(|phase| Sender::new(plan, *phase, given_per_s))
            .collect::<Vec<_>>()
    });
    stages.filter(|stage| !stage.is_empty()).collect()
}

/// Returns the place of the measured stage with the highest rate. Loading is no traffic, and only reads can cost a database anything.
pub(super) fn busiest(plan: &Plan, stages: &[Stage<'_>]) -> Option<usize> {
    let rank = |place: &usize| {
        let stage = &stages[*place];
        let merits = [
            !stage.iter().all(Sender::loads),
            stage
                .iter()
                .any(|sender| !plan.phases[sender.phase].is_warm_up),
            stage.iter().any(|sender| sender.load.reads()),
            stage.iter().any(|sender| sender.has_rate),
        ];
        // The bits of positive numbers have their order.
        (
            merits,
            per_s(stage).to_bits(),
            stage.iter().map(|sender| sender.requests as u64).max(),
        )
    };
    (0..stages.len()).max_by_key(rank)
}

pub(super) fn per_s(stage: &Stage<'_>) -> f64 {
    stage.iter().map(|sender| sender.per_s).sum()
}

pub(super) fn seconds(stage: &Stage<'_>) -> f64 {
    stage
        .iter()
        .map(|sender| sender.seconds)
        .fold(0.0, f64::max)
}

impl<'a> Sender<'a> {
    fn new(plan: &'a Plan, phase: usize, given_per_s: Option<f64>) -> Option<Self> {
        let load = plan.phases[phase]
            .load()
            .filter(|load| load.fan_out.is_none() && plan.key_fill(phase).is_none())?;
        let stated_per_s = match (&load.pace, &plan.key_traffic) {
            (Rate::Constant(per_s) | Rate::Poisson(per_s), _) => Some(*per_s),
            (Rate::Profile(steps), _) => steps.last().map(|step| step.to),
            (Rate::Closed, Some(traffic)) if plan.is_traffic_phase(phase) => Some(traffic.rate()),
            (Rate::Closed, _) => given_per_s,
        };
        let has_rate = stated_per_s.is_some() || plan.has_given_rate();
        let mut sender = Self {
            phase,
            load,
            per_s: 0.0,
            has_rate,
            seconds: 0.0,
            requests: 0.0,
        };
        if let Rate::Profile(steps) = &load.pace {
            steps.iter().for_each(|step| sender.send(*step));
        }
        let last = stated_per_s.unwrap_or_else(|| closed_loop_rate(plan));
        if last > 0.0 {
            sender.send(RateStep {
                from: last,
                to: last,
                length: std::time::Duration::MAX,
            });
        }
        (sender.per_s > 0.0).then_some(sender)
    }

    /// Goes on through a `step`, or up to the end of the phase.
    fn send(&mut self, step: RateStep) {
        let until = self.load.until;
        let left = until.count().unwrap_or(u64::MAX) as f64 - self.requests;
        let left_s = until
            .elapsed()
            .map_or(f64::INFINITY, |time| time.as_secs_f64())
            - self.seconds;
        if left < 0.5 || left_s <= 0.0 || step.length.is_zero() {
            return;
        }
        let slope = (step.to - step.from) / step.length.as_secs_f64();
        // Solves left = from t + slope t² / 2.
        let counted_s =
            2.0 * left / (step.from + (step.from.powi(2) + 2.0 * slope * left).max(0.0).sqrt());
        let seconds = step.length.as_secs_f64().min(left_s).min(counted_s);
        let reached = step.from + slope * seconds;
        self.per_s = self.per_s.max(step.from).max(reached);
        self.seconds += seconds;
        self.requests += seconds * step.from.midpoint(reached);
    }

    /// Whether it writes each of its keys at most once, as `save` and `flood` do.
    pub(super) fn loads(&self) -> bool {
        let load = self.load;
        !load.reads()
            && load.order == KeyDistribution::Sequential
            && load
                .until
                .count()
                .is_some_and(|count| count <= load.keys.end - load.keys.start)
    }
}
