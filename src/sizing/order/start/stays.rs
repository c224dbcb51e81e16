//! The stored keys of one class, by the time at which their TTL began.

use std::collections::VecDeque;

use cachebench_formulas::effects::ramp;

/// The keys whose TTL began between two times. Towards the earlier one, they thin out at the rate `slope`.
#[derive(Debug, Clone, Copy)]
struct Cohort {
    from_s: f64,
    to_s: f64,
    keys: f64,
    slope: f64,
}

impl Cohort {
    /// Takes away the part before `at_s`, and returns it.
    fn split(&mut self, at_s: f64) -> Self {
        let all = *self;
        self.from_s = at_s;
        self.keys *= ramp(all.slope, all.to_s - at_s) / ramp(all.slope, all.to_s - all.from_s);
        Self {
            to_s: at_s,
            keys: all.keys - self.keys,
            ..all
        }
    }
}

/// Takes the next keys from before `at_s` out of `cohorts`.
fn take_before(cohorts: &mut VecDeque<Cohort>, at_s: f64) -> Option<Cohort> {
    let first = cohorts.front_mut().filter(|first| first.from_s < at_s)?;
    match first.to_s > at_s {
        true => Some(first.split(at_s)),
        false => cohorts.pop_front(),
    }
}

/// What an LRU cache does in one step of time.
#[derive(Debug, Clone, Copy)]
pub(super) struct Eviction {
    /// All keys that were last touched before this time are evicted.
    horizon_s: f64,
    moved_s: f64,
    /// The chance that a key was touched again when the horizon reaches its write.
    spared: f64,
    /// The rate at which such keys are evicted later, for each second by which the horizon moves.
    hazard: f64,
}

impl Eviction {
    /// `keeping` is the rate of the touches that do not restart the TTL, in the `age_s` seconds since the horizon.
    pub(super) fn new([before_s, horizon_s]: [f64; 2], age_s: f64, keeping: f64) -> Self {
        let touches = keeping * age_s;
        let spared = -(-touches).exp_m1();
        Self {
            horizon_s,
            moved_s: horizon_s - before_s,
            spared,
            hazard: keeping * spared / (touches.exp_m1() - touches).max(f64::EPSILON),
        }
    }
}

/// The cohorts from before the horizon, and the later ones, each in the order of time.
#[derive(Debug, Clone, Default)]
pub(super) struct Stays {
    old: VecDeque<Cohort>,
    young: VecDeque<Cohort>,
}

impl Stays {
    /// What is left at `to_s` of so many writes `per_s` since `from_s`, if their stays end at the rate `ending`.
    pub(super) fn written(per_s: f64, [from_s, to_s]: [f64; 2], ending: f64) -> Self {
        let keys = per_s * ramp(ending, to_s - from_s);
        Self {
            old: VecDeque::new(),
            young: [Cohort {
                from_s,
                to_s,
                keys,
                slope: ending,
            }]
            .into(),
        }
    }

    /// Leaves a `share` of the keys that are neither evicted nor from before `expired_s`, and returns their number.
    pub(super) fn thin(&mut self, share: f64, expired_s: f64, eviction: Eviction) -> f64 {
        let Eviction {
            horizon_s,
            moved_s,
            spared,
            hazard,
        } = eviction;
        while take_before(&mut self.old, expired_s).is_some() {}
        while take_before(&mut self.young, expired_s).is_some() {}
        let mut keys = scale(&mut self.old, share * (-hazard * moved_s).exp());
        while let Some(mut passed) = take_before(&mut self.young, horizon_s) {
            let length_s = passed.to_s - passed.from_s;
            let within = ramp(passed.slope + hazard, length_s) / ramp(passed.slope, length_s);
            passed.keys *= share * spared * within * (-hazard * (horizon_s - passed.to_s)).exp();
            passed.slope += hazard;
            keys += passed.keys;
            self.old.push_back(passed);
        }
        keys + scale(&mut self.young, share)
    }

    pub(super) fn scale(&mut self, factor: f64) {
        scale(&mut self.old, factor);
        scale(&mut self.young, factor);
    }

    pub(super) fn append(&mut self, later: Self) {
        self.old.extend(later.old);
        self.young.extend(later.young);
    }
}

/// Returns the keys that are left.
fn scale(cohorts: &mut VecDeque<Cohort>, factor: f64) -> f64 {
    while cohorts
        .front()
        .is_some_and(|first| first.keys * factor < f64::EPSILON)
    {
        cohorts.pop_front();
    }
    let mut keys = 0.0;
    for cohort in cohorts {
        cohort.keys *= factor;
        keys += cohort.keys;
    }
    keys
}
