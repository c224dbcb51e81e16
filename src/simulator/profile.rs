//! Finds the footprint, the popularity and the reuse distances of a trace in one pass.

use super::accesses::{for_each_chunk, read_all};
use super::by_key::ByKey;
use super::error::SimulateError;
use super::key_sampling::KeySampling;
use super::lru_curve::LruCurve;
use super::plan_requests::PlanRequests;
use super::reading::has_log;
use super::refills::Refills;
use super::request::Request;
use super::value_sizes::ValueSizes;
use super::variants::count_keys;
use cachebench_model::plan::Plan;
use cachebench_model::trace_profile::TraceProfile;
use cachebench_sizing::model::bisection::first_in;
use cachebench_traces::Traces;
use cachebench_traffic::belady::Use;
use cachebench_traffic::key_frequency::key_frequencies;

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
pub fn footprint(plan: &Plan, traces: &Traces, share: f64) -> Result<u64, SimulateError> {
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
    read_all(&mut requests, &mut |chunk| {
        keys += chunk
            .iter()
            .filter(|request| is_use(request) && !is_used.set(request.key, true))
            .count();
    })?;
    Ok((keys as f64 / share).round() as u64)
}

#[derive(Default)]
struct Counter {
    /// By the number of the key.
    requests: Vec<u64>,
    /// The reads of each key, of which only the first two matter.
    reads: ByKey<u8>,
    bytes: u64,
    largest_bytes: ByKey<u32>,
    keys: u64,
    read_keys: u64,
    keys_read_once: u64,
    used_once: Vec<(u64, f64)>,
}

impl Counter {
    /// A refill tells the size of a key too, so this sees the requests before they are joined.
    fn add_size(&mut self, request: &Request) {
        let largest = self.largest_bytes.get(request.key);
        if is_use(request) && request.bytes > largest {
            self.largest_bytes.set(request.key, request.bytes);
            self.bytes += u64::from(request.bytes - largest);
        }
    }

    fn add(&mut self, request: &Request) {
        if !is_use(request) {
            return;
        }
        let key = request.key as usize;
        if key >= self.requests.len() {
            self.requests.resize(key + 1, 0);
        }
        self.requests[key] += 1;
        self.keys += u64::from(self.requests[key] == 1);
        match self.reads.get(request.key) {
            0 if request.kind.is_read() => {
                let next = self
                    .used_once
                    .last()
                    .map_or(1, |(keys, _)| next_point(*keys));
                if self.read_keys == next {
                    self.used_once.push((next, self.used_once_share()));
                }
                self.reads.set(request.key, 1);
                self.read_keys += 1;
                self.keys_read_once += 1;
            }
            1 if request.kind.is_read() => {
                self.reads.set(request.key, 2);
                self.keys_read_once -= 1;
            }
            _ => {}
        }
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
    for_each_chunk(plan, traces, None, None, &mut |requests| {
        requests
            .iter()
            .for_each(|request| counter.add_size(request));
        let mut uses = requests.to_vec();
        refills.join(&mut uses);
        curve.run(&uses);
        uses.iter().for_each(|request| counter.add(request));
    })?;
    let census = key_frequencies(counter.requests.iter().copied()).ok_or_else(|| {
        SimulateError::Trace(
            "the trace neither reads nor writes a key; check that it is the right file".to_owned(),
        )
    })?;
    counter.requests.sort_unstable_by(|a, b| b.cmp(a));
    let keys = counter.keys;
    let reads = curve.misses(0);
    counter
        .used_once
        .push((counter.read_keys.max(1), counter.used_once_share()));
    Ok(TraceProfile {
        requests: census.requests,
        reads,
        keys,
        bytes: Some(counter.bytes).filter(|bytes| *bytes > 0),
        used_once_share: counter.used_once_share(),
        zipf_exponent: census.exponent,
        hottest_percent_share: census.hottest_percent_share,
        median_reuse_distance: median_distance(&curve, keys),
        popularity: points_up_to(keys)
            .map(|rank| (rank, counter.requests[rank as usize - 1] as f64))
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
            &cachebench_workload::parse(&text).unwrap(),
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
        assert_eq!(footprint(&plan, &Traces::default(), 1.0).unwrap(), 2);
        assert_eq!(of(&plan, &Traces::default()).unwrap().keys, 2);
    }
}
