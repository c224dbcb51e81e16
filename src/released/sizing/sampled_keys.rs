//! A sample of a server's keys as the only source of a plan.

use std::collections::BTreeMap;

use cachebench_sizing::error::SizingError;
use cachebench_sizing::fit::evidence::Given;
use cachebench_sizing::fit::sampled_keys::check_sample;
use cachebench_sizing::key_growth::KeyGrowth;
use cachebench_sizing::sample::capture::{Capture, largest};
use cachebench_sizing::sample::key_sample::KeySample;

pub use cachebench_sizing::fit::sampled_keys::KEYS_MIN;

/// A sample of keys with idle times.
#[derive(Debug, Clone)]
pub struct SampledKeys {
    pub(super) capture: Box<Capture>,
    pub(super) growth: BTreeMap<String, KeyGrowth>,
}

impl SampledKeys {
    /// Prepares a sample. `growth` says for a pattern of key names how the number of such keys grows with traffic.
    ///
    /// # Errors
    ///
    /// When the keys have no idle times, when there are too few keys, or when the sample does not say how many reads miss today.
    pub fn new(
        sample: &KeySample,
        growth: impl Fn(&str) -> KeyGrowth,
    ) -> Result<Self, SizingError> {
        let mut capture = Capture::from(sample.clone());
        check_sample(&capture, &Given::default())?;
        let shares = capture.shares();
        let large = largest(&shares);
        let name = |pattern: &str| match large.iter().any(|large| large == pattern) {
            true => pattern.to_owned(),
            false => format!("other keys {}", growth(pattern) as u8),
        };
        capture.rename(name);
        let growth = shares
            .keys()
            .map(|pattern| (name(pattern), growth(pattern)));
        Ok(Self {
            growth: growth.collect(),
            capture: Box::new(capture),
        })
    }
}
