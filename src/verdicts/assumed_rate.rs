//! Tells the user where a result depends on a rate of the virtual clock that the workload does not give.

use cachebench_model::plan::{Action, Plan};
use cachebench_model::recording::records::Repetition;
use cachebench_model::stats::format;
use cachebench_model::{Family, PolicyKind};
use cachebench_workload::has_times;

/// Few servers get more requests per second than this, whereas the rate that is assumed for a large cache can be far higher.
const SERVER_RATE: f64 = 200e3;

/// Returns a message for each way in which the assumed `rate`, in requests per second, has decided the result of `repetition`.
pub fn effects(plan: &Plan, repetition: &Repetition, rate: f64) -> Vec<String> {
    let phases = plan.phases.iter().zip(&repetition.phases);
    let untimed = phases.filter(|(phase, _)| !has_times(phase));
    let requests = untimed.map(|(phase, record)| {
        // Writes after a miss are among the operations, but take no virtual time.
        let count = phase.load().and_then(|load| load.until.count());
        record.operations.min(count.unwrap_or(u64::MAX))
    });
    let requests_s = requests.sum::<u64>() as f64 / rate;
    let Some(last) = repetition.samples.last() else {
        return Vec::new();
    };
    if plan.has_given_rate() || requests_s == 0.0 {
        return Vec::new();
    }
    let policy = plan.directive("maxmemory-policy").unwrap_or_default();
    let counts_uses = PolicyKind::of(policy).family == Family::Lfu && last.evicted_keys > 0;
    let decay = if decays(plan, requests_s) {
        Some("decayed")
    } else {
        decays(plan, requests_s * rate / SERVER_RATE).then_some("did not yet decay")
    };
    let effects = [
        plan.timed_goals()
            .iter()
            .any(|(phase, _)| {
                plan.phases
                    .get(*phase)
                    .is_some_and(|phase| !has_times(phase))
            })
            .then(|| "the time to a goal is measured".to_owned()),
        plan.asks_for_fates()
            .then(|| "the idle times of keys are measured".to_owned()),
        (last.expired_keys > 0).then(|| "keys expired".to_owned()),
        decay
            .filter(|_| counts_uses)
            .map(|decay| format!("the access counters of {policy} {decay}")),
    ];
    let tell = |effect| {
        format!(
            "the results depend on an assumed `nominal_rate` of {} requests per second, because {effect} in the virtual time that \
             the requests took. Write the rate of your application, as in `target: {{ embedded: {{ nominal_rate: 5k/s }} }}`",
            format::count(rate as u64)
        )
    };
    effects.into_iter().flatten().map(tell).collect()
}

/// Whether LFU counters decay because the requests take `requests_s` seconds. The virtual clock starts at a full minute.
fn decays(plan: &Plan, requests_s: f64) -> bool {
    let period = plan.directive("lfu-decay-time");
    let period_min: u64 = period.and_then(|text| text.parse().ok()).unwrap_or(1);
    let pauses = plan.phases.iter().map(|phase| match phase.action {
        Action::Pause(length) => length.as_secs_f64(),
        Action::Load(_) => 0.0,
    });
    let settles = plan.phases.len().saturating_sub(1) as f64;
    let waits_s = pauses.sum::<f64>() + plan.settle.as_secs_f64() * settles;
    let periods = |seconds: f64| (seconds as u64 / 60).checked_div(period_min);
    periods(waits_s + requests_s) > periods(waits_s)
}
