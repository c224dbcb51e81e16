//! Finds the `maxmemory` setting with which a given number of keys fits.

use super::distance::Distance;
use super::{Event, Run, RunEnd, repetition, warnings};
use cachebench_loadgen::Job;
use cachebench_loadgen::StopFlag;
use cachebench_model::plan::{Capacity, Load, Plan, Servers};
use cachebench_targets::TargetError;
use cachebench_targets::calibrate_maxmemory;
use cachebench_targets::calibrate_maxmemory::{Batching, Calibration, TraceKeys};
use cachebench_traces::Traces;
use cachebench_traces::stored_keys::stored_keys;

impl Run<'_> {
    /// Finds the limit of each variant, because policies and other directives change the memory that a key needs.
    pub(super) fn set_memory_limits(&mut self) -> Result<(), RunEnd> {
        // Variants share a limit where they can. In the order of their labels, that does not depend on their order in the workload.
        let mut order: Vec<_> = self.experiment.variants.iter().enumerate().collect();
        order.sort_by_key(|(_, variant)| &variant.label);
        let mut known: Vec<(_, &Plan, Option<u64>)> = Vec::new();
        for (index, variant) in order {
            let server = (variant.load_label(), variant.plan.cache_target());
            let mut alike = known.iter().filter(|(other, ..)| *other == server);
            let limit = match alike
                .clone()
                .find(|(_, other, _)| other.directives == variant.plan.directives)
            {
                Some((.., limit)) => *limit,
                None => self.memory_limit(index, alike.next().and_then(|(.., limit)| *limit))?,
            };
            known.push((server, &variant.plan, limit));
            self.maxmemory_bytes
                .extend(limit.map(|bytes| (index, bytes)));
        }
        Ok(())
    }

    /// Returns the `maxmemory` setting that gives a variant its capacity.
    pub(super) fn memory_limit(
        &mut self,
        variant: usize,
        shared: Option<u64>,
    ) -> Result<Option<u64>, RunEnd> {
        self.select(variant);
        // Sharded servers divide the capacity evenly.
        let is_sharded = matches!(self.plan.deployment().servers, Servers::Sharded(_));
        let one = is_sharded.then(|| self.plan.on_one_server(self.plan.single_target()));
        let plan = one.as_ref().unwrap_or(self.plan);
        let keys = match plan.capacity {
            Capacity::AsConfigured => return Ok(None),
            Capacity::Bytes(bytes) => return Ok(Some(bytes)),
            Capacity::Keys(keys) => keys,
        };
        let labels = self.experiment.labels();
        let label = (labels.len() > 1).then(|| labels[variant]);
        let labelled = |text: String| match label {
            Some(label) => format!("`{label}`: {text}"),
            None => text,
        };
        self.observer.on(Event::Calibrating { keys });
        self.measure_round_trip(None);
        let distance = self.distance();
        let found = calibrate(plan, self.traces, shared, keys, distance, self.interrupt).map_err(
            |error| match error {
                TargetError::Capacity(why) => self.stop(TargetError::Capacity(labelled(why))),
                other => self.stop(other),
            },
        )?;
        self.observer.on(Event::Calibrated {
            label,
            maxmemory_bytes: found.maxmemory_bytes,
            fitting_keys: found.fitting_keys,
        });
        self.warn(warnings::calibration(self.plan, keys, found).map(labelled));
        Ok(Some(found.maxmemory_bytes))
    }
}

/// Finds the `maxmemory` setting with which `wanted` keys fit. If the plan replays a trace that writes keys, the keys
/// of the trace are used.
///
/// # Errors
///
/// When a server cannot be started, or when the best limit differs from `wanted` by more than the plan allows.
fn calibrate(
    plan: &Plan,
    traces: &Traces,
    shared: Option<u64>,
    wanted: u64,
    distance: Option<Distance<'_>>,
    interrupt: &StopFlag,
) -> Result<Calibration, TargetError> {
    let open = |job: &Job<'_>| repetition::jobs::replaying(job, traces);
    let trace = plan.loads().find_map(|load| {
        let stored = stored_keys(load, traces, wanted)?;
        Some(TraceKeys {
            load,
            count: stored.keys,
            requests: (stored.requests_for_wanted, stored.requests),
            open: &open,
        })
    });
    let depth = |load: &Load, maxmemory_bytes| distance?.depth(load, maxmemory_bytes);
    let batching = distance.map(|distance| Batching {
        round_trip: distance.round_trip,
        depth: &depth,
    });
    let found = calibrate_maxmemory::calibrate(plan, shared, wanted, trace, batching, interrupt)?;
    allowed(wanted, found, plan.capacity_tolerance, explanation(plan))
}

/// Returns the function that explains why a server has no limit for exactly the wanted number of keys.
pub(super) fn explanation(plan: &Plan) -> fn(u64, Calibration) -> String {
    match plan.is_on_memcached() {
        true => warnings::missed_by_pages,
        false => warnings::missed_capacity,
    }
}

/// Returns an error if the number of keys that fit differs from the wanted one by more than `tolerance`.
fn allowed(
    wanted: u64,
    found: Calibration,
    tolerance: f64,
    explain: fn(u64, Calibration) -> String,
) -> Result<Calibration, TargetError> {
    if missed(wanted, found) > tolerance {
        let percent = (missed(wanted, found) * 100.0).ceil();
        // A tolerance of more than 100 % is not possible.
        let cure = if percent <= 100.0 {
            format!(
                ". To accept this difference, write `capacity: {{ keys: {wanted}, tolerance: {percent}% }}`"
            )
        } else {
            String::new()
        };
        return Err(TargetError::Capacity(explain(wanted, found) + &cure));
    }
    Ok(found)
}

/// Returns the relative difference between the wanted number of keys and the number that fits.
pub(super) fn missed(wanted: u64, found: Calibration) -> f64 {
    found.off(wanted) as f64 / wanted.max(1) as f64
}

#[cfg(test)]
mod tests {
    use super::*;
    use cachebench_targets::memory_overhead::MemoryOverhead;

    #[test]
    fn a_limit_with_too_many_keys_is_rejected_with_the_causes() {
        let found = Calibration {
            maxmemory_bytes: 18 << 20,
            fitting_keys: 9391,
            is_full: true,
            besides: MemoryOverhead {
                backlog: 10 << 20,
                slots: 0,
                clients: 20 << 10,
            },
        };
        let allowed =
            |wanted, found, tolerance| allowed(wanted, found, tolerance, warnings::missed_capacity);
        let refused = allowed(6000, found, 0.05).unwrap_err().to_string();
        let causes = "10 MiB for the replication backlog, 20 KiB for connection buffers";
        assert!(refused.contains(causes), "{refused}");
        assert!(refused.contains("9,391 keys") && refused.contains("tolerance"));
        assert!(allowed(6000, found, 0.6).is_ok());
        assert!(allowed(9000, found, 0.05).is_ok());
    }
}
