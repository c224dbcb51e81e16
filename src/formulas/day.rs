//! How the traffic rises and falls in the course of a day.

use std::f64::consts::TAU;

pub const DAY_S: f64 = 86_400.0;
pub const HOUR_S: f64 = DAY_S / 24.0;
/// The logarithm of the traffic is a sum of this number of waves: a cosine and a sine for each whole fraction of a day.
pub(super) const WAVES: usize = 10;

/// The traffic at each time of day, divided by that of the capture. The default is even traffic.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Day {
    /// The height of each wave, divided by what is usual for it.
    pub(super) waves: [f64; WAVES],
    /// For each full hour before the capture, the traffic and [`Self::worth_s`].
    hours: [(f64, f64); 25],
}

impl Default for Day {
    fn default() -> Self {
        Self::new([0.0; WAVES])
    }
}

impl Day {
    pub(super) fn new(waves: [f64; WAVES]) -> Self {
        Self::up_to(waves, f64::INFINITY)
    }

    /// Lets no hour be busier than those of the last `seconds`. Waves that follow a steep rise overshoot where no key shows them.
    pub fn shown_in(&self, seconds: f64) -> Self {
        Self::up_to(self.waves, self.busiest(seconds).1)
    }

    fn up_to(waves: [f64; WAVES], highest: f64) -> Self {
        let mut hours = [(1.0, 0.0); 25];
        for hour in 1..hours.len() {
            let levels = waves.chunks(2).zip(1..).map(|(pair, per_day)| {
                let per_day = f64::from(per_day);
                let (sin, cos) = (TAU * per_day * hour as f64 * HOUR_S / DAY_S).sin_cos();
                // The waves of any curve without jumps shrink at least this fast.
                (pair[0] * (cos - 1.0) + pair[1] * sin) / (per_day * per_day)
            });
            let (traffic, (later, worth_s)) =
                (levels.sum::<f64>().exp().min(highest), hours[hour - 1]);
            hours[hour] = (traffic, worth_s + HOUR_S * traffic.midpoint(later));
        }
        Self { waves, hours }
    }

    /// Whether keys that stay for `seconds` can show how the traffic changes from one hour to the next.
    pub fn shows_in(seconds: f64) -> bool {
        (seconds / HOUR_S).round() >= 1.0
    }

    pub fn is_even(&self) -> bool {
        self.waves == [0.0; WAVES]
    }

    /// Negative times are before the capture.
    pub fn at(&self, seconds_after_capture: f64) -> f64 {
        self.before(-seconds_after_capture).0
    }

    /// Returns how long the traffic of the last `seconds` would take at the rate of the capture.
    pub fn worth_s(&self, seconds: f64) -> f64 {
        match seconds.is_finite() {
            true => self.before(seconds).1,
            false => seconds,
        }
    }

    fn before(&self, seconds: f64) -> (f64, f64) {
        let days = (seconds / DAY_S).floor();
        let place = (seconds - days * DAY_S) / HOUR_S;
        let hour = (place as usize).min(23);
        let (part, (later, worth_s)) = (place - hour as f64, self.hours[hour]);
        let traffic = later + (self.hours[hour + 1].0 - later) * part;
        let within_s = part * HOUR_S * (traffic + later) / 2.0;
        (traffic, days * self.hours[24].1 + worth_s + within_s)
    }

    /// Returns how many hours ago the busiest of the last `seconds` were, and their traffic.
    pub fn busiest(&self, seconds: f64) -> (u32, f64) {
        let hours = (0..24).take_while(|hour| f64::from(*hour) * HOUR_S <= seconds);
        let hours = hours.map(|hour| (hour, self.at(-f64::from(hour) * HOUR_S)));
        hours.max_by(|a, b| a.1.total_cmp(&b.1)).unwrap_or((0, 1.0))
    }
}
