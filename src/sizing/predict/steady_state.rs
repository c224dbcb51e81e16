//! Computes from the fitted model the curves of today's traffic, by `maxmemory` and policy.

use super::anchor::Anchor;
use super::forecast::{Forecast, Scenario};
use super::outlook::Observation;
use super::outlook::{Outlook, PolicyCurve};
use super::predictor::Predictor;
use crate::advice::{Advice, ServerKind};
use crate::answer::{Curve, CurvePoint};
use crate::chance::FIGURE_ERROR_MAX;
use crate::fit::fitted::FittedPattern;
use crate::fit::reading::FULL;
use cachebench_formulas::members::{Between, Members};
use cachebench_formulas::policy::Policy;

/// The factor by which the odds of a miss may be off in a rough estimate. On real servers, they were by 3 to 7.
const ROUGH_FACTOR: f64 = 5.0;
/// Ranges are factors of the odds of a hit, so they collapse below this hit ratio.
const THRASHING: f64 = 0.1;

impl Predictor {
    /// The memory that the keys of the wanted patterns have today.
    fn stored_bytes(&self, is_wanted: fn(&FittedPattern) -> bool) -> f64 {
        let wanted = self.fitted.patterns.iter().filter(|one| is_wanted(one));
        wanted.map(|one| one.keys_today * one.bytes_today).sum()
    }

    pub(super) fn as_recorded(&self) -> Forecast {
        self.forecast(&self.scenario_of_today(1.0 / self.fitted.today.busier))
    }

    pub(crate) fn find_anchor(&self) -> Option<Anchor> {
        let measured = 1.0
            - self.fitted.today.hit_ratio.filter(|_| {
                self.fitted.check.hit_ratio.is_some() && self.fitted.footprints.is_none()
            })?;
        let (bytes, forecast) = (self.fitted.check.memory_bytes?, self.as_recorded());
        let [misses, reads] = forecast.misses_and_reads();
        let found = Between::find(&forecast.memory, bytes);
        // A server that does not evict has all keys up to an age, even if a member of the fit needs more memory for them.
        let filled = forecast
            .ages
            .partition_point(|age| *age < self.fitted.age_s || self.fitted.reading.has_fixed_keys)
            .min(misses.len().checked_sub(1)?);
        let is_unfilled = self.fitted.reading.uses_sample && !self.fitted.reading.evicts;
        let [misses, reads] = [misses, reads].map(|rows| {
            Members::of(|member| {
                if is_unfilled && forecast.memory[filled][member] >= bytes {
                    rows[filled][member]
                } else {
                    found[member].value(|row| rows[row][member])
                }
            })
        });
        Some(Anchor {
            policy_effect: forecast.policy_effect(bytes),
            bytes,
            model: misses.over(&reads),
            measured,
            counted: measured * self.fitted.today.reads_per_s * self.fitted.today.seconds,
        })
    }

    /// Today's policy, and LRU and LFU among the keys that it may evict, or among all keys if it spares too many.
    pub fn usual_policies(&self) -> Vec<String> {
        let today = self.scenario(1.0).policy;
        // memcached has no other policy.
        if self.fitted.server_kind == ServerKind::Memcached {
            return vec![today.0];
        }
        today.with_rivals(self.lasting_share().is_some())
    }

    /// The share of the keys' memory that a volatile policy cannot evict, if it is enough to matter.
    fn lasting_share(&self) -> Option<f64> {
        let share = self.stored_bytes(|one| !one.has_ttl()) / self.stored_bytes(|_| true);
        let share = self
            .watched
            .as_ref()
            .map_or(share, |watched| watched.lasting.min(1.0));
        (share > FIGURE_ERROR_MAX).then_some(share)
    }

    /// Says why the sources cannot tell how other caches would do, if that is so.
    pub(crate) fn doubt(&self) -> Option<String> {
        let unshown = self.stored_bytes(|one| one.lacks_misses);
        let fills_limit = self
            .fitted
            .maxmemory_bytes
            .zip(self.fitted.check.memory_bytes)
            .is_some_and(|(limit, keys)| limit > 0 && keys > FULL[0] * limit as f64);
        let is_unexplained = self
            .fitted
            .today
            .misses_per_s()
            .is_some_and(|all| all > 0.0 && self.fitted.other_misses.median() > all / 2.0);
        let why = if self.thrashes() {
            "nearly all keys are evicted before they are read again, so nothing shows at which size they would hit".to_owned()
        } else if !self.fitted.reading.uses_sample
            && !self.fitted.is_described
            && self.watched.is_none()
        {
            match self.anchor.filter(|_| self.fitted.other_bytes.is_some()) {
                // The answer itself says what observes other sizes.
                _ if self.fitted.server_kind == ServerKind::Memcached && self.fitted.check.memory_bytes.is_some() => "only the log shows how the keys are used".to_owned(),
                Some(_) => "only the log shows how the keys are used. `cachebench capture --watch` follows them for longer".to_owned(),
                None => format!("only the log shows how the keys are used; {}", Advice::LogWithSample.text(self.fitted.server_kind)),
            }
        } else if fills_limit && !self.fitted.reading.evicts && is_unexplained {
            "the server seems to be full and to refuse writes, so its keys do not show what the application would store".to_owned()
        } else if !self.watched.as_ref().is_some_and(|watched| watched.evicts)
            && 2.0 * unshown > self.stored_bytes(|_| true)
        {
            "the log does not show what follows a miss. If the application does not store a missing key again, less memory or another \
             policy can be far worse".to_owned()
        } else {
            return None;
        };
        Some(format!("This is a rough estimate, because {why}."))
    }

    /// Whether the server evicts and hardly hits, as with a loop over more keys than it holds. A little more memory can then give any hit ratio.
    fn thrashes(&self) -> bool {
        self.turnover.is_some()
            && self.watched.is_none()
            && self
                .fitted
                .today
                .hit_ratio
                .is_some_and(|hits| hits < THRASHING)
    }

    /// The memory of the keys that the policy of a `forecast` cannot evict.
    fn kept_bytes(&self, forecast: &Forecast) -> f64 {
        match (
            forecast.scenario.policy.evicts_nothing(),
            self.fitted.check.memory_bytes,
        ) {
            // The keys without a TTL that today's server evicts would pile up.
            (false, _)
                if forecast.protected.contains(&true)
                    && self.turnover.is_some()
                    && self.fitted.policy.as_ref().is_some_and(Policy::evicts_all) =>
            {
                self.forecast(&Scenario {
                    is_today: false,
                    ..forecast.scenario.clone()
                })
                .protected_bytes
                    - self.fitted.unsampled_bytes
            }
            (false, _) => {
                let watched = self
                    .watched
                    .as_ref()
                    .filter(|_| forecast.scenario.policy.evicts_only_with_ttl());
                let at_end = watched
                    .zip(self.today_bytes())
                    .map_or(0.0, |(watched, today)| {
                        watched.lasting.min(1.0) * (today - self.fitted.unsampled_bytes)
                    });
                at_end.max(forecast.protected_bytes - self.fitted.unsampled_bytes)
            }
            (true, Some(today))
                if self.fitted.reading.uses_sample && !self.fitted.reading.evicts =>
            {
                today
            }
            (true, _) => forecast.least_bytes,
        }
    }

    /// Returns the memory of the masters without keys, the `maxmemory` that each byte of the keys takes, and the memory in use.
    pub(crate) fn memory_use(&self, limit: Option<u64>) -> (f64, f64, Option<f64>) {
        let of_node = self.fitted.other_bytes.unwrap_or_else(|| {
            self.fitted
                .server
                .without_keys_bytes(self.fitted.clients.unwrap_or(1))
        });
        let fixed = of_node as f64 * self.fitted.masters
            + self
                .watched
                .as_ref()
                .map_or(0.0, |watched| watched.own_bytes);
        let sampled = self.stored_bytes(|_| true);
        let stored = (sampled + self.fitted.unsampled_bytes) * self.watched_memory();
        // A server that evicts shows how much of its limit the keys really get, for example in a cluster with uneven nodes.
        let full = limit.filter(|_| self.turnover.is_some() && stored > 0.0);
        let per_key_byte = full.map_or(1.0, |limit| {
            ((limit as f64 - fixed) / stored).clamp(0.5, 2.0)
        });
        let used = (fixed + stored * per_key_byte)
            .round()
            .min(limit.unwrap_or(u64::MAX) as f64);
        (fixed, per_key_byte, (stored > 0.0).then_some(used))
    }

    /// `maxmemory` converts the memory of keys.
    fn observation(
        &self,
        policies: &[String],
        maxmemory: impl Fn(f64) -> f64,
    ) -> Option<Observation> {
        let (watched, today) = (self.watched.as_ref()?, self.today_bytes()?);
        let smallest = self.reference(&self.scenario(1.0).policy)?.smallest;
        let largest = today + (watched.reach - 1.0) * (today - self.fitted.unsampled_bytes);
        let unobserved = policies
            .iter()
            .filter(|name| !self.is_observed(&Policy((*name).clone())));
        Some(Observation::new(
            watched,
            maxmemory(smallest * today)..maxmemory(largest),
            unobserved.cloned().collect(),
        ))
    }

    /// `on_progress` gets the share of the `policies` that is done.
    pub fn outlook(&self, policies: &[String], on_progress: &dyn Fn(f64)) -> Outlook {
        let (doubt, watched) = (self.doubt(), self.watched.as_ref());
        let limit = self.fitted.maxmemory_bytes.filter(|bytes| *bytes > 0);
        let (fixed, per_key_byte, used_bytes) = self.memory_use(limit);
        let maxmemory = |bytes: f64| fixed + bytes * per_key_byte;
        let traffic = watched
            .filter(|_| !self.fitted.today.is_rate_given)
            .map_or(1.0, |_| self.observed_traffic());
        let has_new_ttls = self.has_new_ttls();
        let curve = |(done, policy): (usize, &String)| {
            on_progress(done as f64 / policies.len() as f64);
            let today = self.with_new_ttls(self.scenario_of_today(traffic));
            let scenario = today.with_policy(Policy(policy.clone()));
            let forecast = self.forecast(&scenario);
            let mut curve = self.curve(&forecast).shown();
            if doubt.is_some() {
                let is_measured =
                    !has_new_ttls && self.fitted.policy.as_ref() == Some(&scenario.policy);
                let anchor = self.anchor.filter(|_| is_measured);
                widen(&mut curve, anchor.map(|one| one.bytes), self.thrashes());
            }
            for point in &mut curve.points {
                point.memory_bytes = maxmemory(point.memory_bytes);
            }
            PolicyCurve {
                policy: policy.clone(),
                curve,
                least_bytes: maxmemory(self.kept_bytes(&forecast)).floor(),
            }
        };
        let reads = watched.map(|watched| watched.observed.lookups_per_s * watched.seconds);
        let mut watch = self.observation(policies, maxmemory);
        // A watch has observed only today's TTLs.
        watch.take_if(|_| has_new_ttls);
        let mut outlook = Outlook {
            policy: self.fitted.policy.clone().map(|policy| policy.0),
            maxmemory_bytes: limit,
            used_bytes,
            empty_bytes: fixed,
            hit_ratio: watched
                .map(|watched| 1.0 - watched.observed.miss_ratio)
                .or(self.fitted.today.hit_ratio),
            has_new_ttls,
            has_measured_traffic: self.is_as_measured(traffic),
            reads: reads
                .unwrap_or(self.fitted.today.reads_per_s * self.fitted.today.seconds)
                .round() as u64,
            masters: self.fitted.masters.round() as u64,
            curves: policies.iter().enumerate().map(curve).collect(),
            caveat: None,
            unranked: None,
            turnover: self.turnover,
            watch,
            unevictable_share: self.unevictable_share(policies),
            notes: self.notes.sources.clone(),
            has_model: true,
        };
        let contradiction = outlook
            .contradiction()
            .map(|what| format!("Do not rely on this prediction: {what}."));
        outlook.caveat = [contradiction, self.caveat(), doubt]
            .into_iter()
            .flatten()
            .reduce(|first, second| format!("{first} {second}"));
        outlook
    }

    fn has_new_ttls(&self) -> bool {
        let mut patterns = self.fitted.patterns.iter();
        patterns.any(|pattern| pattern.options.new_ttl_s.is_some())
    }

    /// Whether the prediction is for what the captured server had: today's `traffic`, its TTLs and its memory per key.
    fn is_as_measured(&self, traffic: f64) -> bool {
        let mut patterns = self.fitted.patterns.iter();
        !self.has_new_ttls()
            && traffic == self.observed_traffic()
            && patterns
                .all(|pattern| (pattern.shape.memory_bytes - pattern.bytes_today).abs() < 1.0)
    }

    /// The share of the memory without a TTL, if today's policy or one of `policies` cannot evict it.
    fn unevictable_share(&self, policies: &[String]) -> Option<f64> {
        let mut all = policies
            .iter()
            .map(|name| Policy(name.clone()))
            .chain(self.fitted.policy.clone());
        self.lasting_share()
            .filter(|_| all.any(|policy| policy.evicts_only_with_ttl()))
    }
}

/// Widens the ranges of a rough estimate, except near the memory with which its hit ratio was measured.
fn widen(curve: &mut Curve, measured_bytes: Option<f64>, is_open: bool) {
    let beyond = curve.points.last().map(|last| CurvePoint {
        memory_bytes: 2.0 * last.memory_bytes,
        ..*last
    });
    curve.points.extend(beyond);
    for point in &mut curve.points {
        let doublings = measured_bytes.map_or(1.0, |bytes| {
            (point.memory_bytes / bytes).log2().clamp(-1.0, 1.0)
        });
        let factor = ROUGH_FACTOR.powf(doublings.abs());
        let (misses, hits) = (1.0 - point.hit_ratio.value, &mut point.hit_ratio);
        // More memory than was measured is never worse, and less is never better.
        if measured_bytes.is_none() || doublings < 0.0 {
            hits.low = hits.low.min(hits.value / (hits.value + misses * factor));
        }
        if is_open && doublings > 0.01 {
            hits.high = 1.0;
        } else if doublings > 0.0 {
            hits.high = hits.high.max(1.0 - misses / (misses + hits.value * factor));
        }
    }
}
