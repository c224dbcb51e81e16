//! Finds the footprint, the popularity and the reuse distances of a trace in one pass.

use super::accesses::for_each_chunk;
use super::by_key::ByKey;
use super::driver::read_all;
use super::error::SimulateError;
use super::key_sampling::KeySampling;
use super::lru_curve::LruCurve;
use super::plan_requests::PlanRequests;
use super::reading::has_log;
use super::refills::Refills;
use super::request::{AHEAD, Kind, Request};
use super::value_sizes::ValueSizes;
use super::variants::count_keys;
use cachebench_formulas::bisection::first_in;
use cachebench_model::plan::Plan;
use cachebench_model::trace_profile::TraceProfile;
use cachebench_traces::Traces;
use cachebench_traffic::belady::Use;
use cachebench_traffic::key_frequency::key_frequencies;
use eviction::prefetch::prefetch;

/// The next point of a curve on a logarithmic axis.
fn next_point(point: u64) -> u64 {
    point + (point / 5).max(1)
}

fn points_up_to(last: u64) -> impl Iterator<Item = u64> {
    let points = std::iter::successors(Some(1), |point| Some(next_point(*point)));
    points.take_while(move |point| *point < last).chain([last])
}

/// A key that is only deleted never takes room.
fn is_use(request: &Request) -> bool {
    matches!(request.kind.used(), Some(Use::Read | Use::Write))
}

/// The `keys` of the profile, estimated from a `share` of them. A workload's generated keys all count.
pub(crate) fn footprint(plan: &Plan, traces: &Traces, share: f64) -> Result<u64, SimulateError> {
    // The profile of a log would hold all keys in memory, which a sample is to avoid.
    if plan.loads().any(|load| load.recorded.is_none()) || has_log(plan) && share < 1.0 {
        return count_keys(plan, traces, share);
    }
    if has_log(plan) {
        return Ok(of(plan, traces)?.keys);
    }
    let mut requests = PlanRequests::new(plan, traces, ValueSizes::new(plan, None, false));
    requests.sampling = KeySampling::new(share);
    requests.expiry = None;
    let mut is_used = ByKey::default();
    let mut keys = 0;
    read_all(&mut requests, &mut Vec::new(), |chunk| {
        keys += chunk
            .iter()
            .filter(|request| is_use(request) && !is_used.set(request.key, true))
            .count();
    })?;
    Ok((keys as f64 / share).round() as u64)
}

#[derive(Debug, Default, Clone, Copy)]
struct KeyCounts {
    requests: u64,
    largest_bytes: u32,
    reads: u32,
}

#[derive(Default)]
struct Counter {
    /// By the number of the key.
    by_key: Vec<KeyCounts>,
    read_keys: u64,
    keys_read_once: u64,
    used_once: Vec<(u64, f64)>,
}

impl Counter {
    fn add_all(&mut self, requests: &[Request]) {
        for (place, request) in requests.iter().enumerate() {
            if let Some(later) = requests.get(place + 2 * AHEAD) {
                prefetch(self.by_key.as_ptr().wrapping_add(later.key as usize));
            }
            let key = request.key as usize;
            if key >= self.by_key.len() {
                self.by_key.resize(key + 1, KeyCounts::default());
            }
            let counts = &mut self.by_key[key];
            // A refill can have become a mere change of the size.
            if request.kind != Kind::SetTtl && request.kind != Kind::Delete {
                counts.largest_bytes = counts.largest_bytes.max(request.bytes);
            }
            counts.requests += u64::from(is_use(request));
            if request.kind.is_read() && counts.reads < 2 {
                counts.reads += 1;
                let is_first = counts.reads == 1;
                self.add_read(is_first);
            }
        }
    }

    /// Counts the first or the second read of a key.
    fn add_read(&mut self, is_first: bool) {
        if !is_first {
            self.keys_read_once -= 1;
            return;
        }
        if self.read_keys
            == self
                .used_once
                .last()
                .map_or(1, |(keys, _)| next_point(*keys))
        {
            self.used_once
                .push((self.read_keys, self.used_once_share()));
        }
        self.read_keys += 1;
        self.keys_read_once += 1;
    }

    fn used_once_share(&self) -> f64 {
        self.keys_read_once as f64 / self.read_keys.max(1) as f64
    }
}

/// The smallest distance within which half of the reuses lie.
fn median_distance(curve: &LruCurve, keys: u64) -> Option<u64> {
    let reads = curve.misses(0);
    let reuses = reads - curve.misses(u64::MAX);
    let has_half = |distance| 2 * (reads - curve.misses(distance + 1)) >= reuses;
    (reuses > 0).then(|| first_in(0..keys, has_half))
}

pub fn of(plan: &Plan, traces: &Traces) -> Result<TraceProfile, SimulateError> {
    let mut counter = Counter::default();
    let mut curve = LruCurve::default();
    let mut refills = Refills::default();
    let mut uses = Vec::new();
    let mut has_writes = false;
    for_each_chunk(plan, traces, None, None, &mut |requests| {
        let mut requests = requests;
        has_writes = has_writes || requests.iter().any(|request| !request.kind.is_read());
        if has_writes {
            requests.clone_into(&mut uses);
            refills.join(&mut uses);
            requests = &uses;
        }
        curve.run(requests);
        counter.add_all(requests);
    })?;
    let used = || counter.by_key.iter().filter(|counts| counts.requests > 0);
    let bytes: u64 = used().map(|counts| u64::from(counts.largest_bytes)).sum();
    let mut requests: Vec<u64> = used().map(|counts| counts.requests).collect();
    let census = key_frequencies(requests.iter().copied()).ok_or_else(|| {
        SimulateError::Trace(
            "the trace neither reads nor writes a key; check that it is the right file".to_owned(),
        )
    })?;
    requests.sort_unstable_by(|a, b| b.cmp(a));
    let keys = requests.len() as u64;
    let reads = curve.misses(0);
    counter
        .used_once
        .push((counter.read_keys.max(1), counter.used_once_share()));
    Ok(TraceProfile {
        requests: census.requests,
        reads,
        keys,
        bytes: Some(bytes).filter(|bytes| *bytes > 0),
        used_once_share: counter.used_once_share(),
        zipf_exponent: census.exponent,
        hottest_percent_share: census.hottest_percent_share,
        median_reuse_distance: median_distance(&curve, keys),
        popularity: points_up_to(keys)
            .map(|rank| (rank, requests[rank as usize - 1] as f64))
            .collect(),
        reuse: points_up_to(keys)
            .map(|room| {
                (
                    room,
                    (reads - curve.misses(room)) as f64 / reads.max(1) as f64,
                )
            })
            .collect(),
        used_once: counter.used_once,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_loop_is_reused_at_its_length() {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, "a\nb\nc\n".repeat(3) + "once\n").unwrap();
        let text = format!(
            "phases: [ replay: {{ file: {}, format: ids, on_miss: set }} ]",
            file.path().display()
        );
        let profile = of(
            cachebench_workload::parse(&text).unwrap().first(),
            &Traces::default(),
        )
        .unwrap();
        assert_eq!((profile.keys, profile.median_reuse_distance), (4, Some(2)));
        assert_eq!(profile.reuse, [(1, 0.0), (2, 0.0), (3, 0.6), (4, 0.6)]);
        assert_eq!(profile.popularity, [(1, 3.0), (2, 3.0), (3, 3.0), (4, 1.0)]);
        assert_eq!(profile.used_once, [(1, 1.0), (2, 1.0), (3, 0.0), (4, 0.25)]);
    }

    #[test]
    fn a_key_that_is_only_deleted_is_not_in_the_footprint() {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(
            &file,
            "0,a,1,9,1,get,0\n0,b,1,9,1,delete,0\n0,c,1,9,1,set,0\n0,a,1,9,1,get,0\n",
        )
        .unwrap();
        let text = format!(
            "phases: [ replay: {{ file: {}, format: twitter, on_miss: set }} ]",
            file.path().display()
        );
        let plan = cachebench_workload::parse(&text).unwrap();
        assert_eq!(footprint(plan.first(), &Traces::default(), 1.0).unwrap(), 2);
        assert_eq!(of(plan.first(), &Traces::default()).unwrap().keys, 2);
    }
}
