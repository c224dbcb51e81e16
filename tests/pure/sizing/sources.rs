//! Gives generated requests or a generated sample of keys to the planner.

use cachebench_formulas::key_growth::KeyGrowth;
use cachebench_model::key_use::{Action, KeyUse};
use cachebench_model::server_memory::ServerMemory;
use cachebench_sizing::answer::{Answer, Curve, Estimate};
use cachebench_sizing::error::SizingError;
use cachebench_sizing::fit::evidence::{Given, PatternOptions, Sources};
use cachebench_sizing::log::Log;
use cachebench_sizing::log::touches::TouchCollector;
use cachebench_sizing::order::plan::{PlanRequest, Wishes, plan_with};
use cachebench_sizing::predict::predictor::Predictor;
use cachebench_sizing::sample::capture::Capture;
use cachebench_sizing::sample::key_sample::KeySample;

/// What the planner is given.
pub(crate) struct Source {
    log: Option<Log>,
    capture: Option<Capture>,
    pub(crate) growth: KeyGrowth,
}

impl Source {
    pub(crate) fn of_sample(sample: &KeySample) -> Self {
        Self {
            log: None,
            capture: Some(Capture::from(sample.clone())),
            growth: KeyGrowth::Same,
        }
    }

    /// Calls `then` with the planner's form of this source.
    pub(crate) fn with<T>(
        &self,
        requests_per_s: Option<f64>,
        then: impl FnOnce(&Sources<'_>) -> T,
    ) -> T {
        then(&Sources {
            log: self.log.as_ref(),
            capture: self.capture.as_ref(),
            is_dump: false,
            sizes: None,
            given: Given {
                requests_per_s,
                ..Given::default()
            },
            server: ServerMemory::Redis88,
            convert: |_, _, _, _| None,
            options: &|_| PatternOptions {
                growth: self.growth,
                ..PatternOptions::default()
            },
        })
    }
}

/// The requests of a log whose keys all have one pattern. A size of 0 bytes is unknown.
#[derive(Clone, Default)]
pub(crate) struct Requests {
    pub(crate) touches: TouchCollector,
    /// Whether the same keys stay popular, as in a generated workload.
    pub(crate) is_steady: bool,
}

impl Requests {
    pub(crate) fn add(&mut self, at_ms: u64, action: Action, key: u32, bytes: u32) {
        self.touches.add(KeyUse {
            at_ms,
            key,
            pattern: 0,
            action,
            ttl_s: None,
            context: None,
            bytes,
        });
    }

    pub(crate) fn source(&self) -> Source {
        let mut log = self.touches.clone().finish(&["*".to_owned()]);
        log.is_steady = self.is_steady;
        Source {
            log: Some(log),
            capture: None,
            growth: KeyGrowth::Same,
        }
    }
}

/// Keys that are requested again soon count as requested by different visitors, because the generated traffic has no visitors.
pub(crate) fn plan(source: &Source, request: &PlanRequest) -> Result<Answer, SizingError> {
    let wishes = Wishes {
        visitors_repeat: Some(false),
        ..Wishes::default()
    };
    source.with(request.requests_per_s, |sources| {
        let predictor = Predictor::new(sources, request.traffic_factor)?;
        Ok(plan_with(sources, &predictor, request, &wishes)?.answer)
    })
}

/// The hit ratio of a cache with this number of keys.
pub(crate) fn with_keys(curve: &Curve, keys: f64) -> Estimate {
    let Some(next) = curve.points.iter().position(|point| point.keys >= keys) else {
        return curve.points.last().unwrap().hit_ratio;
    };
    let (from, to) = (curve.points[next - 1], curve.points[next]);
    let between = |a: f64, b: f64| a + (b - a) * (keys - from.keys) / (to.keys - from.keys);
    Estimate {
        value: between(from.hit_ratio.value, to.hit_ratio.value),
        low: between(from.hit_ratio.low, to.hit_ratio.low),
        high: between(from.hit_ratio.high, to.hit_ratio.high),
    }
}
