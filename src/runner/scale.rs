//! Scales a workload to the memory limit of an external server, for `capacity` with `scale: true`.

use cachebench_model::PolicyKind;
use cachebench_model::plan::Experiment;
use std::time::Duration;

use super::{Observer, RunError, free_memory, key_memory};
use cachebench_loadgen::StopFlag;
use cachebench_model::limits;
use cachebench_model::plan::{Directive, Operation, Plan, Scaling, Ttl};
use cachebench_model::stats::format;
use cachebench_targets::{self as targets, RunningTarget, TargetError};
use cachebench_traces::Traces;
use cachebench_traffic::phase::encode::Encoder;
use cachebench_traffic::{KeyNames, ValueGenerator};

/// The TTL of keys on a server that may evict only keys with one. It is longer than a run.
const TTL: Duration = Duration::from_secs(24 * 60 * 60);
/// A server that shows its limit gets at most so many times as much data. It may compress values, or keep some on a disk.
const LIMITS_WRITTEN: u64 = 2;

/// Returns `experiment` for the size of its servers, and remarks that say what was changed.
pub(super) fn to_server(
    mut experiment: Experiment,
    traces: &Traces,
    observer: &mut dyn Observer,
    interrupt: &StopFlag,
) -> Result<(Experiment, Vec<String>), RunError> {
    let mut remarks = Vec::new();
    if experiment.plans().all(|own| own.scaling.is_none()) {
        return Ok((experiment, remarks));
    }
    observer.on_step("writing keys until the server is full");
    let compared: Vec<Directive> = experiment.compared_directives().cloned().collect();
    let changed = experiment.change_loads(|own| {
        let remark = own
            .scaling
            .map(|scaling| scale(own, &compared, traces, scaling, interrupt));
        remarks.extend(remark.transpose()?);
        Ok::<(), TargetError>(())
    });
    changed.map_err(|error| RunError::unless_interrupted(error, interrupt))?;
    Ok((experiment, remarks))
}

fn scale(
    plan: &mut Plan,
    compared: &[Directive],
    traces: &Traces,
    scaling: Scaling,
    interrupt: &StopFlag,
) -> Result<String, TargetError> {
    targets::permit(plan)?;
    free_memory::check(plan, traces, interrupt)?;
    let _reservation = targets::reserve(&[&*plan], interrupt)?;
    // All variants get the size that the server has with the directives that they share.
    let mut shared = plan.directives.clone();
    shared.retain(|directive| !compared.contains(directive));
    let mut server = RunningTarget::launch(plan, &plan.target, &shared, plan.seed, interrupt)?;
    free_memory::guard(plan, traces, &mut server, 1, interrupt)?;
    server
        .check_same_policy()
        .inspect_err(|_| server.refuse())?;
    let ttls = match server.policy()? {
        Some(policy) if PolicyKind::of(&policy).evicts_only_with_ttl() => {
            format!("; its policy `{policy}` evicts only keys with a TTL")
        }
        Some(_) => String::new(),
        None => "; it may evict only keys with a TTL".to_owned(),
    };
    let ttls = if !ttls.is_empty() && plan.add_ttls(TTL) {
        format!("{ttls}, so `set` gives them one of 24 hours")
    } else {
        String::new()
    };
    let fitting = fitting_keys(plan, scaling, &mut server, interrupt)?;
    // With three digits, most runs on one server have the same workload, so that they can be compared.
    let factor = fitting as f64 / scaling.keys as f64;
    let factor = format!("{factor:.2e}").parse().unwrap_or(factor);
    plan.scale(factor);
    let remark = format!(
        "{} was full with {} keys, so the keys and requests of the workload were multiplied by {factor}{ttls}",
        plan.target.name(),
        format::count(fitting)
    );
    Ok(remark)
}

/// Returns the commands that write one key when the server is filled, and the share of the key's elements that they write.
fn filling_writes(plan: &Plan) -> (Vec<Operation>, f64) {
    let expires = plan.loads().any(|load| load.ttl != Ttl::None);
    match plan.typed_set() {
        Some((set, share)) if expires => (vec![set.clone(), Operation::pexpire()], share),
        Some((set, share)) => (vec![set.clone()], share),
        None => (vec![Operation::set(expires)], 1.0),
    }
}

fn fitting_keys(
    plan: &Plan,
    scaling: Scaling,
    server: &mut RunningTarget,
    interrupt: &StopFlag,
) -> Result<u64, TargetError> {
    let name = plan.target.name();
    let limit = server.total_maxmemory()?;
    if limit == Some(0) {
        return Err(TargetError::NotAllowed(format!(
            "{name} has no memory limit, so it would never evict a key; remove `scale` and add \
             --allow config, which limits an empty server until the run ends, or set its \
             `maxmemory`, which can evict any application's keys"
        )));
    }
    let (writes, share) = filling_writes(plan);
    let key_bytes =
        key_memory::data_bytes_per_key(plan).max(1) * u64::from(writes[0].values().max(1));
    let possible = (u128::from(limits::PROBED_KEYS) * u128::from(scaling.keys))
        / u128::from(plan.keys.count.max(scaling.keys));
    let possible = possible as u64;
    let too_many = || {
        TargetError::NotAllowed(format!(
            "{name} has room for so many keys that the workload would have more than {}; use larger values, as in --set \
             values.fixed=10kb",
            format::count(limits::PROBED_KEYS)
        ))
    };
    if limit.is_some_and(|bytes| bytes / (key_bytes + key_memory::OVERHEAD_BYTES) > possible) {
        return Err(too_many());
    }
    let bytes = limit.map_or(scaling.up_to_bytes, |bytes| {
        bytes.saturating_mul(LIMITS_WRITTEN)
    });
    let most = (bytes / key_bytes).clamp(1, possible.max(1));
    let mut encoders = Vec::new();
    for write in &writes {
        let values = ValueGenerator::of(&plan.keys, &plan.values, plan.seed);
        let encoder = Encoder::new(
            KeyNames::new(&plan.keys),
            values,
            Ttl::After(TTL),
            std::slice::from_ref(write),
        );
        encoders.push((write.command(), encoder));
    }
    let fitting = server.count_fitting_keys(&encoders, most, interrupt)?;
    match fitting.map(|keys| (keys as f64 * share) as u64) {
        Some(0) => Err(TargetError::NotAllowed(format!(
            "{name} kept no key of this workload; use smaller values, or an empty server"
        ))),
        Some(keys) => Ok(keys),
        None if most == possible => Err(too_many()),
        None => Err(TargetError::NotAllowed(format!(
            "{name} took {} without evicting or rejecting a key, and they were deleted again; {}",
            format::bytes(bytes as f64),
            match limit {
                Some(_) =>
                    "it does not keep to the limit in its INFO, so remove `capacity` and write the numbers of keys yourself",
                None =>
                    "if its limit is higher, allow more, as in --set capacity.up_to=10gb. A service that grows by itself needs a \
                         maximum size first",
            }
        ))),
    }
}
