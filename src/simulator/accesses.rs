//! The reads, writes and removals of keys in a plan, for computations that need no cache.

use std::cell::RefCell;

use super::driver::read_all;
use super::error::SimulateError;
use super::executor::{Executor, Unlimited};
use super::key_sampling::KeySampling;
use super::plan_requests::PlanRequests;
use super::plan_steps::PlanSteps;
use super::reading::{executes, has_log};
use super::request::Classify;
use super::request::{KEEP, Kind, Request};
use super::value_sizes::ValueSizes;
use cachebench_model::key_use::{Action, KeyUse};
use cachebench_model::plan::Plan;
use cachebench_model::server_memory::ServerMemory;
use cachebench_traces::Traces;
use cachebench_traffic::slot;

/// Calls `accept` for each request to a key of `plan`, in time order. A write has its TTL, and expirations are left out, so that the
/// caller can compute them for other traffic. Returns the hash slot of each key, by its number.
pub fn for_each_use(
    plan: &Plan,
    traces: &Traces,
    server: ServerMemory,
    patterns: Classify<'_>,
    accept: &mut dyn FnMut(KeyUse),
) -> Result<Vec<u16>, SimulateError> {
    // The names are shown in the order of the requests, but their keys get numbers only when a chunk is complete.
    let (named, mut slots) = (RefCell::new(Vec::new()), Vec::new());
    let classes = |name: &[u8]| {
        named.borrow_mut().push(slot::of_key(name));
        patterns(name)
    };
    for_each_chunk(plan, traces, Some(server), Some(&classes), &mut |chunk| {
        for (one, slot) in chunk.iter().filter_map(key_use).zip(named.take()) {
            slots.resize(slots.len().max(one.key as usize + 1), 0);
            slots[one.key as usize] = slot;
            accept(one);
        }
    })?;
    Ok(slots)
}

fn key_use(request: &Request) -> Option<KeyUse> {
    let action = match request.kind {
        Kind::Expire => return None,
        Kind::Write => Action::Write,
        Kind::Add => Action::Add,
        Kind::Delete => Action::Delete,
        Kind::SetTtl | Kind::Replace => Action::Expire,
        _ => Action::Read,
    };
    // Formats with a TTL in every line have 0 in the reads.
    let has_ttl = request.ttl_ms != KEEP && (request.ttl_ms > 0 || !request.kind.is_read());
    Some(KeyUse {
        at_ms: request.at_ms,
        key: request.key,
        pattern: request.class,
        action,
        ttl_s: has_ttl.then(|| KeyUse::ttl_s(u64::from(request.ttl_ms))),
        bytes: request.bytes,
        context: None,
    })
}

/// Without a `server`, only the names and values of keys count as their memory.
pub(crate) fn for_each_chunk(
    plan: &Plan,
    traces: &Traces,
    server: Option<ServerMemory>,
    classes: Option<Classify<'_>>,
    accept: &mut dyn FnMut(&[Request]),
) -> Result<(), SimulateError> {
    let mut sizes = ValueSizes::new(plan, server, true);
    sizes.keeps_unknown = true;
    if executes(plan, true) {
        return execute_all(plan, traces, sizes, classes, accept);
    }
    let mut requests = PlanRequests::new(plan, traces, sizes);
    requests.classify(classes);
    requests.refills = None;
    read_all(&mut requests, &mut Vec::new(), |chunk| accept(chunk))
}

/// Executes `plan` without a memory limit, and calls `accept` with chunks of what that does to whole keys.
fn execute_all(
    plan: &Plan,
    traces: &Traces,
    sizes: ValueSizes,
    classes: Option<Classify<'_>>,
    accept: &mut dyn FnMut(&[Request]),
) -> Result<(), SimulateError> {
    let mut executor = Executor::new(sizes.server, &plan.directives);
    let mut steps = PlanSteps::chunk(plan, traces, KeySampling::new(1.0))?;
    let (mut reader, mut cache) = (
        PlanSteps::new(plan, traces, sizes),
        Unlimited::new(!has_log(plan)),
    );
    // They are no traffic.
    reader.has_initial_keys = false;
    read_all(&mut reader, &mut steps, |steps| {
        executor.run(&mut cache, steps);
        if let Some(classes) = classes {
            for request in cache
                .requests
                .iter_mut()
                .filter(|one| one.kind != Kind::Expire)
            {
                request.class = classes(steps.keys.name(request.key));
            }
        }
        accept(&cache.requests);
        cache.requests.clear();
    })
}

/// Returns the number of different keys in the sample that `plan` requests. This reads its traces once. All keys that the plan can
/// generate count, even if they are not in the sample.
pub(super) fn count_sampled_keys(
    plan: &Plan,
    traces: &Traces,
    sampling: KeySampling,
) -> Result<u64, SimulateError> {
    let mut requests = PlanRequests::new(plan, traces, ValueSizes::new(plan, None, false));
    requests.sampling = sampling;
    requests.expiry = None;
    read_all(&mut requests, &mut Vec::new(), |_| ())?;
    Ok(requests.keys())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_do_not_tell_the_size_of_their_value() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("trace.monitor");
        let commands = [r#""SET" "a" "1234""#, r#""GET" "a""#, r#""GET" "b""#];
        let lines =
            commands.map(|command| format!("1700000000.000000 [0 127.0.0.1:1] {command}\n"));
        std::fs::write(&path, lines.concat()).unwrap();
        let replay = format!(
            "file: {}, format: monitor, on_miss: nothing",
            path.display()
        );
        let yaml =
            format!(r#"{{ values: {{ template: "{{i}}" }}, phases: [ replay: {{ {replay} }} ] }}"#);
        let plan = cachebench_workload::parse(&yaml).unwrap();
        let mut has_size = Vec::new();
        for_each_use(
            plan.first(),
            &Traces::default(),
            ServerMemory::Redis88,
            &|_| 0,
            &mut |used| {
                has_size.push(used.bytes > 0);
            },
        )
        .unwrap();
        assert_eq!(has_size, [true, false, false]);
    }

    #[test]
    fn each_key_of_a_trace_has_its_slot() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("trace.csv");
        let rows = "time,key,op,ttl\n0,foo,set,1\n5,bar,get,\n6,foo,get,\n7,{bar}:1,get,\n";
        std::fs::write(&path, rows).unwrap();
        let yaml = format!(
            "phases: [ replay: {{ file: {}, format: csv, columns: {{ time: time, key: key, operation: op, ttl: ttl }} }} ]",
            path.display()
        );
        let (plan, mut keys) = (cachebench_workload::parse(&yaml).unwrap(), Vec::new());
        let server = ServerMemory::Redis88;
        let mut accept = |used: KeyUse| keys.push(used.key as usize);
        let slots = for_each_use(
            plan.first(),
            &Traces::default(),
            server,
            &|_| 0,
            &mut accept,
        )
        .unwrap();
        // These are the replies of Redis to CLUSTER KEYSLOT.
        let expected = [12_182, 5061, 12_182, 5061];
        assert_eq!(
            keys.iter().map(|key| slots[*key]).collect::<Vec<_>>(),
            expected
        );
    }
}
