//! Objectives from the command line, such as `p99 < 2ms`.

use cachebench_model::plan::metric::RunMeasure;
use std::time::Duration;

use super::check::{enable_read_back, needs_read_back, needs_survival};
use super::expression;
use super::from_yaml::FromText;
use super::problem::{Problems, TextProblem, in_option};
use super::quantity::PositiveDuration;
use cachebench_model::plan::metric::AnyMetric;
use cachebench_model::plan::search::Search;
use cachebench_model::plan::{Expectation, Phase, Plan};

/// Converts the objective in `text`, such as `p99 < 2ms`, to expectations. If the
/// objective names no phase, there is one expectation for each phase that has the metric. A warm-up counts only for failures, or if no other
/// phase has the metric. Error messages contain
/// `option`, the name of the command line option.
///
/// # Errors
///
/// The error marks the wrong part of `text` and says what is allowed there.
pub fn objective(option: &str, text: &str, plan: &Plan) -> Result<Vec<Expectation>, Problems> {
    let problem = match expression::parse(text, plan, None) {
        Ok(expression) => return Ok(vec![expression.into_expectation(text.to_owned())]),
        Err(problem) => problem,
    };
    let (mut found, mut furthest_problem) = (Vec::new(), None);
    let is_load = |(_, phase): &(usize, &Phase)| phase.load().is_some();
    for (index, phase) in plan.phases.iter().enumerate().filter(is_load) {
        match expression::parse(text, plan, Some(index)) {
            Ok(expression) => {
                let text = format!("{}: {text}", phase.name);
                found.push(expression.into_expectation(text));
            }
            // A phase that has the metric gets further in the text, and knows the real mistake.
            Err(problem)
                if furthest_problem
                    .as_ref()
                    .is_none_or(|known: &TextProblem| problem.start > known.start) =>
            {
                furthest_problem = Some(problem)
            }
            Err(_) => {}
        }
    }
    if found.is_empty() {
        return Err(in_option(option, text, furthest_problem.unwrap_or(problem)));
    }
    let counts = |metric: AnyMetric| {
        metric.is_failure()
            || metric
                .phase()
                .is_none_or(|index| !plan.phases[index].is_warm_up)
    };
    if found
        .iter()
        .any(|expectation| expectation.metrics().all(counts))
    {
        found.retain(|expectation| expectation.metrics().all(counts));
    }
    Ok(found)
}

/// Parses the metric in `text`, such as `mix.p99`. Error messages contain `option`, the name of the command line
/// option.
///
/// # Errors
///
/// The error marks the wrong part of `text` and says what is allowed there.
pub fn any_metric(option: &str, text: &str, plan: &Plan) -> Result<AnyMetric, Problems> {
    let groups = plan.survival.group_names();
    let mut of_gates = RunMeasure::with_groups(&groups).into_iter();
    if let Some(measure) = of_gates.find(|measure| measure.name(&groups) == text.trim()) {
        return Ok(AnyMetric::Run(measure));
    }
    let metric = expression::single_metric(text, plan);
    metric.map_err(|problem| in_option(option, text, problem))
}

/// Adds `objectives` to the expectations of `plan`. If an objective needs it, the run also checks which keys survived, or whether
/// acknowledged writes were lost or duplicated.
///
/// # Errors
///
/// The error is a message for the user. It says why the run cannot find lost writes, although an objective needs them.
pub fn add_objectives(plan: &mut Plan, objectives: &[Expectation]) -> Result<(), String> {
    plan.survival.probe |= objectives.iter().any(needs_survival);
    let mut metrics = objectives.iter().flat_map(Expectation::metrics);
    plan.following.wants_fates |= metrics
        .any(|metric| metric.definition().topic == cachebench_model::plan::metric::Topic::Fate);
    plan.imply_survival();
    let of_writes = objectives.iter().find(|one| needs_read_back(one));
    if let Some(objective) = of_writes.filter(|_| !plan.read_back) {
        enable_read_back(plan)
            .map_err(|why| format!("`{}` cannot be checked: {why}", objective.text))?;
    }
    plan.expect.extend_from_slice(objectives);
    Ok(())
}

/// Parses a time such as `5ms`, which must be above zero.
///
/// # Errors
///
/// The error is a message for the user.
pub fn length(text: &str) -> Result<Duration, String> {
    PositiveDuration::from_text(text).map(|PositiveDuration(time)| time)
}

/// The conditions of `search`, as expectations for its phase.
pub fn conditions_of(plan: &Plan, search: &Search) -> Vec<Expectation> {
    let phase = plan.phases.iter().position(|one| one.name == search.phase);
    let condition = |text: &String| {
        let expression = expression::parse(text, plan, phase).ok()?;
        Some(expression.into_expectation(format!("{}: {text}", search.phase)))
    };
    search.objective.iter().filter_map(condition).collect()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::tolerance::{self, Amount};
    use cachebench_model::plan::Unit;
    use cachebench_model::plan::metric::{Part, PhaseMeasure, RunMeasure};
    use cachebench_model::plan::{Comparison, Side};

    fn plan() -> Plan {
        crate::parse(
            "keys: { count: 100 }
phases:
  - save: {}
  - pause: 1s
  - read: { keys: 0..10 }
survival: { groups: { low: 0..10 } }
",
        )
        .unwrap()
        .first()
        .clone()
    }

    fn parsed(text: &str) -> Vec<(String, Side)> {
        let found = objective("--objective", text, &plan()).unwrap();
        found
            .into_iter()
            .map(|one| (one.text, one.sides[0]))
            .collect()
    }

    fn refused(text: &str) -> String {
        objective("--objective", text, &plan())
            .unwrap_err()
            .to_string()
    }

    #[test]
    fn a_measure_without_a_phase_is_of_every_phase_that_has_it() {
        let p99 = |phase| {
            Side::Metric(AnyMetric::Phase(
                phase,
                Part::Whole,
                PhaseMeasure::LatencyPercentile(99.0),
            ))
        };
        let expected = [
            ("save: p99 < 2ms".to_owned(), p99(0)),
            ("read: p99 < 2ms".to_owned(), p99(2)),
        ];
        assert_eq!(parsed("p99 < 2ms"), expected);
        assert_eq!(parsed("latency.p99 < 2ms").len(), 2);
        assert_eq!(parsed("p99.9 < 2ms").len(), 2);
        assert_eq!(parsed("hit_ratio >= 92%").len(), 1, "`save` reads nothing");
        assert_eq!(parsed("error_rate == 0").len(), 2);
    }

    #[test]
    fn a_measure_with_a_subject_is_of_that_alone() {
        assert_eq!(parsed("read.p99 < 2ms").len(), 1);
        assert_eq!(
            parsed("survival.low > 50%")[0].1,
            Side::Metric(AnyMetric::Run(RunMeasure::GroupSurvival(0)))
        );
        assert_eq!(parsed("server.evicted_keys == 0").len(), 1);
    }

    #[test]
    fn an_error_marks_the_wrong_part_and_suggests_a_name() {
        let error = refused("hitratio >= 92%");
        assert!(
            error.starts_with("--objective: unknown metric `hitratio`; known: ")
                && error.contains("did you mean `hit_ratio`?")
                && error.ends_with("1 | hitratio >= 92%\n  | ^^^^^^^^"),
            "{error}"
        );
        assert!(refused("raed.p99 < 2ms").contains("did you mean `read`?"));
        assert!(refused("p99 < 2").ends_with("1 | p99 < 2\n  |       ^"));
        assert!(refused("p99 = 2ms").contains("unknown comparison `=`"));
    }

    #[test]
    fn an_objective_for_lost_writes_lets_the_run_read_them_back() {
        let add = |objective_text: &str, plan: &mut Plan| {
            let objectives = objective("--objective", objective_text, plan).unwrap();
            add_objectives(plan, &objectives)
        };
        let counters = "keys: { count: 9 }\nphases: [ mix: { operations: incr, count: 9 } ]\n";
        for text in [
            "duplicates == 0",
            "mix.duplicates == 0",
            "read_back.lost == 0",
        ] {
            let mut plan = crate::parse(counters).unwrap().first().clone();
            assert!(!plan.read_back);
            add(text, &mut plan).unwrap();
            assert!(plan.read_back, "{text}");
        }
        let evicting = format!("{counters}capacity: {{ keys: 5 }}\n");
        let mut plan = crate::parse(&evicting).unwrap().first().clone();
        add("error_rate == 0", &mut plan).unwrap();
        let error = add("read_back.lost == 0", &mut plan).unwrap_err();
        assert!(error.contains("remove `capacity`"), "{error}");
    }

    #[test]
    fn tolerances() {
        let known = [
            ("hit_ratio", Unit::Share),
            ("survivors", Unit::Count),
            ("bytes_per_key", Unit::Bytes),
        ];
        let read =
            |text| tolerance::parse("--tolerance", text, &known).map_err(|error| error.to_string());
        let amount = |text| read(text).map(|allowance| allowance.amount);
        assert_eq!(amount("hit_ratio=0.5%"), Ok(Amount::Absolute(0.005)));
        assert_eq!(amount("survivors=10"), Ok(Amount::Absolute(10.0)));
        assert_eq!(amount("bytes_per_key=1.5"), Ok(Amount::Absolute(1.5)));
        assert!(
            read("survivor=1")
                .unwrap_err()
                .contains("did you mean `survivors`?")
        );
        assert!(
            read("survivors=lots")
                .unwrap_err()
                .ends_with("  |           ^^^^")
        );
    }

    #[test]
    fn a_warm_up_counts_only_for_failures_unless_it_is_named() {
        let mut plan = plan();
        plan.phases[0].is_warm_up = true;
        let counts = |text: &str| {
            let found = objective("--objective", text, &plan).unwrap();
            found
                .iter()
                .flat_map(Expectation::metrics)
                .any(|metric| metric.phase() == Some(0))
        };
        assert!(!counts("p99 < 2ms"));
        assert!(counts("errors == 0"));
        assert!(counts(&format!(
            "{}.latency.p99 < 2ms",
            plan.phases[0].name
        )));
    }

    #[test]
    fn the_comparison_is_kept() {
        let found = objective("--objective", "p99 <= 2ms", &plan()).unwrap();
        assert_eq!(found[0].comparison, Comparison::AtMost);
    }

    proptest! {
        #[test]
        fn nothing_panics(text in "(read|p99|hit_ratio|ü|1)?[.<>=! a-z0-9%/ü]{0,30}") {
            let _ = objective("--objective", &text, &plan());
            let _ = tolerance::parse("--tolerance", &text, &[("hit_ratio", Unit::Share)]);
        }
    }
}
