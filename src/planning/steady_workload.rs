//! Makes a workload long enough for a fit, if its classes cannot be read from it, as with commands of the user's own.
//!
//! A workload describes traffic that can go on for any time, but its phase usually ends after some seconds, in which many keys of its
//! catalogue are not requested. The hit ratios of large caches would then have to be estimated, although they can be computed.

use cachebench_model::plan::{Action, KeyChoice, Load, PhaseEnd, Plan, Rate};

/// The number of requests for each key of the workload. With fewer, the predicted hit ratios of large caches are too low: by 2 points
/// with 2 requests for each key of `black_friday.yaml`.
const REQUESTS_PER_KEY: u64 = 20;
/// The highest number of requests to which a phase is extended. They take some seconds.
const REQUESTS_MAX: u64 = 20_000_000;

/// Extends the only phase of `plan` until nearly all of its keys have been requested. Workloads with several phases or with traffic
/// that changes over time stay as they are; the result is then false.
pub(crate) fn extend(plan: &mut Plan) -> bool {
    let needed = (REQUESTS_PER_KEY * plan.keys.count).min(REQUESTS_MAX);
    // New keys would get the names of earlier ones.
    let has_births = plan
        .key_traffic
        .iter()
        .flat_map(|traffic| traffic.classes())
        .any(|class| class.births() > 0.0);
    if !has_births
        && let [phase] = plan.phases.as_mut_slice()
        && let Action::Load(load) = &mut phase.action
        && is_steady(load)
    {
        load.until = PhaseEnd::Count(load.until.count().unwrap_or(0).max(needed));
        return true;
    }
    false
}

fn is_steady(load: &Load) -> bool {
    let mut operations = load.operations.iter();
    load.recorded.is_none()
        && !matches!(load.pace, Rate::Profile(_))
        && operations.all(|operation| operation.key == KeyChoice::Drawn)
}

#[cfg(test)]
mod tests {
    use super::*;
    use cachebench_workload as workload;

    #[test]
    fn a_steady_workload_requests_its_whole_catalogue() {
        let requests = |phases: &str| {
            let yaml = format!("keys: {{ count: 1000 }}\nphases: [ {phases} ]");
            let mut plan = workload::parse(&yaml).unwrap();
            let is_extended = extend(&mut plan);
            let requests = plan.loads().next().unwrap().until.count();
            assert_eq!(is_extended, requests != Some(700));
            requests
        };
        assert_eq!(requests("read: { count: 700 }"), Some(20_000));
        assert_eq!(requests("read: { rate: 100/s, for: 3s }"), Some(20_000));
        assert_eq!(requests("read: { count: 50k }"), Some(50_000));
        assert_eq!(
            requests("read: { count: 700 }, read: { count: 1 }"),
            Some(700)
        );
        assert_eq!(
            requests("mix: { count: 700, operations: { set: { key: new } }, keys: 0..100 }"),
            Some(700)
        );
    }
}
