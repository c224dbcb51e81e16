//! Runs searches against models of servers, and judges made-up trials.

use std::time::Duration;

use hdrhistogram::Histogram;

use super::*;
use cachebench_model::limits;
use cachebench_model::recording::fixture::served;
use cachebench_model::recording::records::{Latency, PhaseRecord};

fn settings() -> Search {
    Search {
        phase: "mix".to_owned(),
        objective: vec!["p99 < 2ms".to_owned()],
        from: 1000.0,
        to: limits::RATE,
        trial: Duration::from_secs(1),
        precision: 0.02,
    }
}

/// A trial on a server that answers up to `capacity` requests per second.
fn limited((purpose, rate): (Purpose, f64), capacity: f64) -> Trial {
    Trial {
        purpose,
        rate,
        answered_rate: rate.min(capacity),
        latency_s: None,
        kept_up: rate <= capacity,
        queued: false,
        missed: (rate > capacity).then_some(Limit::Server),
        length_s: if purpose == Purpose::Search { 1.0 } else { 5.0 },
        stalls: 0,
    }
}

/// `server` gets the number of a trial, its purpose and its rate.
fn search(
    search: &Search,
    server: impl Fn(usize, (Purpose, f64)) -> Trial,
) -> (Conclusion, Vec<Trial>) {
    let mut trials = Vec::new();
    while let Some(step) = (History {
        search,
        trials: &trials,
    })
    .next()
    {
        trials.push(server(trials.len(), step));
    }
    (
        History {
            search,
            trials: &trials,
        }
        .conclusion(),
        trials,
    )
}

#[track_caller]
fn must_enclose(conclusion: Conclusion, limit: f64) {
    let (low, high) = (conclusion.highest_rate, conclusion.missed_rate.unwrap());
    assert!(
        low <= limit && limit < high && high <= 1.021 * low,
        "{limit}: {conclusion:?}"
    );
}

#[test]
fn the_interval_encloses_every_limit_after_few_trials() {
    for step in 0..300 {
        let limit = 11.0 * 1.045_f64.powi(step);
        let (conclusion, trials) = search(&settings(), |_, step| limited(step, limit));
        must_enclose(conclusion, limit);
        assert_eq!(conclusion.limit, Limit::Server);
        assert!(trials.len() <= 30, "{limit}: {trials:?}");
        assert!(
            trials.iter().all(|one| one.rate <= 2.02 * limit.max(500.0)),
            "{limit}: {trials:?}"
        );
    }
}

#[test]
fn a_pause_of_the_machine_over_any_one_or_two_trials_changes_nothing() {
    for limit in [300.0, 3000.0, 4100.0, 77_777.0] {
        for (first, count) in (0..30).flat_map(|first| [(first, 1), (first, 2)]) {
            let paused = first..first + count;
            let server = |number, step: (Purpose, f64)| {
                if !paused.contains(&number) {
                    return limited(step, limit);
                }
                Trial {
                    missed: Some(Limit::Machine),
                    ..limited(step, step.1 / 3.0)
                }
            };
            must_enclose(search(&settings(), server).0, limit);
        }
    }
}

/// Searches on a server that stalls at these times of its load, which makes a trial of less than `harmless_s` miss the objective.
fn with_stalls(times_s: &[f64], harmless_s: f64) -> (Conclusion, Vec<Trial>) {
    let settings = Search {
        to: 16_000.0,
        ..settings()
    };
    let mut trials = Vec::new();
    let mut now_s = 0.0;
    while let Some(step) = History::new(&settings, &trials).next() {
        let mut trial = limited(step, 1e6);
        if step.0 != Purpose::Search {
            trial.length_s = History::new(&settings, &trials)
                .length_for_stalls_s()
                .max(2.0);
        }
        let during_s = now_s..now_s + trial.length_s;
        let stalls = times_s
            .iter()
            .filter(|at_s| during_s.contains(at_s))
            .count();
        if trial.length_s < harmless_s * stalls as f64 {
            trial.stalls = stalls as u64;
            trial.missed = Some(Limit::Server);
        }
        now_s = during_s.end;
        trials.push(trial);
    }
    (History::new(&settings, &trials).conclusion(), trials)
}

#[test]
fn no_trial_is_repeated_until_it_falls_between_two_stalls() {
    for first_s in [0.5, 1.5, 2.5, 3.5, 4.5] {
        let times_s: Vec<f64> = (0..100)
            .map(|number| first_s + 5.0 * f64::from(number))
            .collect();
        let (conclusion, trials) = with_stalls(&times_s, 30.0);
        assert_eq!(
            (conclusion.highest_rate, conclusion.limit),
            (0.0, Limit::Server),
            "{trials:?}"
        );
        let length_s: f64 = trials.iter().map(|trial| trial.length_s).sum();
        assert!(length_s < 50.0, "{trials:?}");
    }
}

#[test]
fn a_busy_machine_at_high_rates_does_not_excuse_the_stalls_at_low_ones() {
    let times_s: Vec<f64> = (0..100)
        .map(|number| 5.0 * f64::from(number) + 2.5)
        .collect();
    let (_, mut trials) = with_stalls(&times_s, 30.0);
    let spoilt = Trial {
        missed: Some(Limit::Machine),
        ..limited((Purpose::Search, 32_000.0), 1e6)
    };
    trials.insert(0, spoilt);
    let conclusion = History::new(&settings(), &trials).conclusion();
    assert_eq!(conclusion.limit, Limit::Server);
}

#[test]
fn a_single_stall_only_lengthens_the_final_trial() {
    let (conclusion, trials) = with_stalls(&[5.5], 10.0);
    assert_eq!(conclusion.highest_rate, 16_000.0);
    assert_eq!(trials.last().unwrap().length_s, 14.0);
}

#[test]
fn a_long_trial_that_the_server_has_missed_is_not_repeated() {
    let (_, trials) = search(&settings(), |_, step| {
        limited(
            step,
            if step.0 == Purpose::Confirm {
                3000.0
            } else {
                5000.0
            },
        )
    });
    let long = trials
        .iter()
        .filter(|trial| trial.purpose == Purpose::Confirm);
    let rates: Vec<f64> = long.map(|trial| trial.rate).collect();
    assert!(rates.windows(2).all(|pair| pair[0] != pair[1]), "{rates:?}");
}

#[test]
fn a_search_on_a_machine_that_is_too_busy_ends_early() {
    let (conclusion, trials) = search(&settings(), |number, step| Trial {
        missed: (number % 3 != 0).then_some(Limit::Machine),
        ..limited(step, 1e6)
    });
    assert_eq!(conclusion.limit, Limit::Machine);
    assert!(trials.len() <= 12, "{trials:?}");
}

#[test]
fn a_rate_that_lasts_only_for_a_short_trial_is_not_the_result() {
    let with_burst = |_, step: (Purpose, f64)| {
        limited(
            step,
            if step.0 == Purpose::Confirm {
                3000.0
            } else {
                5000.0
            },
        )
    };
    must_enclose(search(&settings(), with_burst).0, 3000.0);
}

#[test]
fn an_objective_out_of_reach_gives_0() {
    let (conclusion, trials) = search(&settings(), |_, step| Trial {
        missed: Some(Limit::Server),
        ..limited(step, 1e4)
    });
    assert_eq!(
        (conclusion.highest_rate, conclusion.missed_rate),
        (0.0, Some(10.0))
    );
    assert_eq!(
        trials.last().unwrap().rate,
        16_000.0,
        "the first rate that overloads the server ends the search"
    );
}

#[test]
fn an_objective_that_only_a_busy_server_meets_is_found() {
    let server = |_, step: (Purpose, f64)| {
        let trial = limited(step, 50_000.0);
        let missed = trial
            .missed
            .or((step.1 < 10_000.0).then_some(Limit::Server));
        Trial { missed, ..trial }
    };
    must_enclose(search(&settings(), server).0, 50_000.0);
}

#[test]
fn no_trial_is_above_the_maximum() {
    let bounded = Search {
        to: 5555.0,
        ..settings()
    };
    let (conclusion, trials) = search(&bounded, |_, step| limited(step, 1e6));
    assert_eq!(
        (
            conclusion.highest_rate,
            conclusion.missed_rate,
            conclusion.limit
        ),
        (5555.0, None, Limit::Maximum)
    );
    assert!(trials.iter().all(|one| one.rate <= 5555.0));
}

#[test]
fn connections_are_the_limit_only_if_more_of_them_help() {
    for (with_more, limit) in [(3000.0, Limit::Server), (9000.0, Limit::Connections)] {
        let server = |_, step: (Purpose, f64)| {
            let trial = limited(
                step,
                if step.0 == Purpose::MoreInFlight {
                    with_more
                } else {
                    3000.0
                },
            );
            Trial {
                queued: !trial.kept_up,
                ..trial
            }
        };
        let (conclusion, _) = search(&settings(), server);
        must_enclose(conclusion, 3000.0);
        assert_eq!(conclusion.limit, limit);
    }
}

#[test]
fn on_a_busy_machine_the_server_is_the_limit_only_if_it_cannot_answer_more() {
    for (capacity, limit) in [(3000.0, Limit::Server), (9000.0, Limit::Machine)] {
        let server = |_, step: (Purpose, f64)| {
            let cause = if step.1 > 1.1 * capacity {
                Limit::Server
            } else {
                Limit::Machine
            };
            Trial {
                missed: (step.1 > 3000.0).then_some(cause),
                ..limited(step, capacity)
            }
        };
        assert_eq!(search(&settings(), server).0.limit, limit);
    }
}

#[test]
fn a_result_of_0_is_not_blamed_on_the_server_if_the_machine_has_spoilt_trials() {
    for cause in [Limit::Server, Limit::Machine] {
        let (conclusion, _) = search(&settings(), |_, step| Trial {
            missed: Some(if step.1 < 200.0 { Limit::Server } else { cause }),
            ..limited(step, 1e4)
        });
        assert_eq!((conclusion.highest_rate, conclusion.limit), (0.0, cause));
    }
}

#[test]
fn a_search_ends_also_if_the_server_answers_at_random() {
    for seed in 0..200_u64 {
        let is_lucky = |number: usize| {
            cachebench_traffic::rng::derive(seed, &[number as u64]).is_multiple_of(2)
        };
        let (conclusion, trials) = search(&settings(), |number, step| {
            limited(step, if is_lucky(number) { 1e5 } else { 1.0 })
        });
        let mut confirmed = trials
            .iter()
            .filter(|one| one.purpose == Purpose::Confirm && one.missed.is_none());
        assert!(trials.len() <= TRIALS_MAX);
        assert!(
            conclusion.highest_rate == 0.0
                || confirmed.any(|one| one.rate == conclusion.highest_rate)
        );
    }
}

fn all_of(microseconds: u64) -> Latency {
    let mut histogram = Histogram::new(3).unwrap();
    histogram.record_n(microseconds * 1000, 5000).unwrap();
    Latency::of(&histogram)
}

#[test]
fn a_busy_machine_is_blamed_only_for_what_its_delays_explain() {
    let yaml =
        "keys: { count: 9 }\nphases: [ mix: { operations: get, rate: { highest: p99 < 500ms } } ]";
    let plan = cachebench_workload::parse(yaml).unwrap();
    let search = plan.first().search("mix").unwrap();
    for (service_us, limit) in [(499_000, Limit::Machine), (2_000_000, Limit::Server)] {
        let record = PhaseRecord {
            name: "mix".to_owned(),
            elapsed_s: 1.0,
            due: 5000,
            operations: 5000,
            latency: all_of(service_us + 4000),
            service_time: Some(Latency {
                min_s: 1e-4,
                ..all_of(service_us)
            }),
            lateness: Some(all_of(4000)),
            client_delayed_s: 0.7,
            ..PhaseRecord::default()
        };
        let timeline = served(1.0, |_| 5000.0, |_| 5000.0).timeline;
        let trial = Judge::new(plan.first(), search).trial(
            (Purpose::Search, 5000.0),
            search.trial,
            record,
            &timeline,
        );
        assert_eq!(trial.missed, Some(limit));
    }
}

#[test]
fn a_miss_is_blamed_on_its_cause() {
    let plan = cachebench_workload::parse(
        "keys: { count: 9 }\nphases: [ mix: { operations: get, rate: { highest: p99 < 2ms } } ]",
    )
    .unwrap();
    let fine = PhaseRecord {
        name: "mix".to_owned(),
        elapsed_s: 1.0,
        due: 5000,
        operations: 5000,
        latency: all_of(500),
        service_time: Some(all_of(400)),
        client_cpu_s: 0.1,
        ..PhaseRecord::default()
    };
    let late = PhaseRecord {
        latency: all_of(3000),
        ..fine.clone()
    };
    let cases = [
        (fine.clone(), 5000.0, None),
        (fine.clone(), 4800.0, Some(Limit::Server)),
        (
            PhaseRecord {
                errors: [("OOM".to_owned(), 100)].into(),
                ..fine.clone()
            },
            5000.0,
            Some(Limit::Server),
        ),
        (
            PhaseRecord {
                client_cpu_s: 0.95,
                ..fine
            },
            4800.0,
            Some(Limit::Generator),
        ),
        (
            PhaseRecord {
                service_time: Some(all_of(2900)),
                ..late.clone()
            },
            5000.0,
            Some(Limit::Server),
        ),
        (late.clone(), 5000.0, Some(Limit::Generator)),
        (
            PhaseRecord {
                client_delayed_s: 0.1,
                ..late
            },
            5000.0,
            Some(Limit::Machine),
        ),
    ];
    let search = plan.first().search("mix").unwrap();
    for (index, (record, capacity, missed)) in cases.into_iter().enumerate() {
        let timeline = served(1.0, |_| 5000.0, |_| capacity).timeline;
        let trial = Judge::new(plan.first(), search).trial(
            (Purpose::Search, 5000.0),
            search.trial,
            record,
            &timeline,
        );
        assert_eq!(trial.missed, missed, "case {index}");
    }
}
