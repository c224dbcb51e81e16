//! Warns of a run or a simulation that takes many minutes or more memory than this machine has, and names a quicker way.

use super::needs::{Needs, USUAL_RATE};
use cachebench_model::limits::SURVIVAL_BYTES_PER_KEY;
use cachebench_model::plan::Experiment;
use cachebench_model::stats::format;
use cachebench_support::system::memory_limit;
use cachebench_workload::known_length;

/// From this many seconds on, people want to know in advance.
const LONG_S: f64 = 300.0;

/// Such as `takes about 20 min`, if work of this size is too long or too large for this machine.
fn excess(seconds: f64, memory_bytes: u64) -> Option<String> {
    match memory_limit() {
        Some(limit) if memory_bytes > limit => {
            Some("needs more memory than this machine has".to_owned())
        }
        _ => (seconds >= LONG_S).then(|| format!("takes about {}", format::long_seconds(seconds))),
    }
}

/// Points to `simulate`, unless the run has something that no simulation shows.
pub fn of_run(experiment: &Experiment, needs: &Needs) -> Option<String> {
    let plan = experiment.first();
    let closed = plan
        .loads()
        .filter(|load| !load.is_open_loop() && load.until.elapsed().is_none());
    // The count of a replay is only a limit, because the length of its trace is unknown here.
    let requests: f64 = closed
        .filter(|load| load.recorded.is_none())
        .filter_map(|load| Some(load.until.count()? as f64))
        .sum();
    let runs = experiment.runs() as f64;
    let excess = excess(
        known_length(experiment).as_secs_f64() + requests * runs / USUAL_RATE,
        needs.memory_bytes,
    )?;
    let is_only_cache = plan.application.is_none()
        && plan.events.is_empty()
        && plan.loads().all(|load| load.fan_out.is_none());
    is_only_cache.then(|| {
        format!(
            "this run {excess}; if you need only hit ratios, surviving keys and memory, `cachebench simulate` with the same workload \
             answers in seconds"
        )
    })
}

/// A simulation of all keys would take so many `seconds`, and this one has a `share` of them.
pub fn of_simulation(experiment: &Experiment, seconds: f64, share: f64) -> Option<String> {
    let plan = experiment.first();
    let followed = if plan.survival.probe {
        plan.keys.count as f64 * experiment.variants.len() as f64
    } else {
        0.0
    };
    let excess = excess(
        share * seconds,
        (share * followed) as u64 * SURVIVAL_BYTES_PER_KEY,
    )?;
    // A hundredth of a share is that share in percent.
    Some(format!(
        "this simulation {excess}; add `--sample {share}%` for an estimate from a hundredth of its keys"
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_long_work_gets_a_warning_with_the_quicker_way() {
        let plan = |keys| {
            cachebench_workload::parse(&format!(
                "keys: {keys}\nvalues: 1b\ncapacity: 9mb\nphases: [ save ]"
            ))
            .unwrap()
        };
        let [small, large] = ["1M", "240M"].map(|keys| of_run(&plan(keys), &Needs::of(&plan("1"))));
        assert_eq!(small, None);
        assert!(
            large
                .unwrap()
                .contains("takes about 20 min; if you need only")
        );
        let replay = "phases: [ replay: { file: t.csv, format: csv, columns: { key: key } } ]";
        let replay = cachebench_workload::parse(replay).unwrap();
        assert_eq!(of_run(&replay, &Needs::of(&plan("1"))), None);
        assert_eq!(of_simulation(&plan("1M"), 3600.0, 0.01), None);
        assert!(
            of_simulation(&plan("1M"), 3600.0, 1.0)
                .unwrap()
                .contains("`--sample 1%`")
        );
    }
}
