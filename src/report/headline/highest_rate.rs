//! The highest rate within an objective: its interval, and what prevented a higher one.

use super::draft::Draft;
use super::model::Rating;
use super::run::Run;
use super::subject::Subject;
use super::words::capitalized;
use super::{ranking, speed, stalls};
use crate::bottleneck;
use cachebench_model::plan::metric::PhaseMeasure;
use cachebench_model::recording::bottleneck::Bottleneck;
use cachebench_model::recording::metric::Scope;
use cachebench_model::recording::network::DISTANT_S;
use cachebench_model::recording::records::PhaseRecord;
use cachebench_model::recording::search::{Found, Limit};
use cachebench_model::stats::format::{seconds, short};

/// The results of all searches that are no warm-up.
pub(super) fn found(run: &Run<'_>) -> Vec<Found> {
    let all = run.variants.iter().flat_map(|one| Found::all(one.record));
    all.filter(|one| !run.plan.is_warm_up(&one.phase)).collect()
}

/// Gives the results of the last searches. Returns false if there are none.
pub(super) fn tell(run: &Run<'_>, draft: &mut Draft) -> bool {
    let found = found(run);
    if !run.is_compared {
        for one in found.iter().rev().take(speed::PHASES_MAX).rev() {
            tell_single(run, one, draft);
        }
        tell_stall(run, draft);
        return !found.is_empty();
    }
    let mut phases = run.plan.phases.iter();
    let Some(phase) = phases.rfind(|phase| found.iter().any(|one| one.phase == phase.name)) else {
        return false;
    };
    let mut subject = run.subject(phase, PhaseMeasure::HighestRate);
    let of_phase: Vec<&Found> = found.iter().filter(|one| one.phase == phase.name).collect();
    if let Some(first) = of_phase
        .first()
        .filter(|first| of_phase.iter().all(|one| one.objective == first.objective))
    {
        subject.noun = format!("rate within {}", first.objective);
    }
    let ranked = ranking::rank(run, &subject, draft);
    draft.say(ranked);
    for percentile in [50.0, 99.0] {
        draft.cite(
            run,
            &run.subject(phase, PhaseMeasure::LatencyPercentile(percentile)),
        );
    }
    tell_limits(run, draft);
    true
}

fn tell_single(run: &Run<'_>, found: &Found, draft: &mut Draft) {
    let Found {
        objective, phase, ..
    } = found;
    let (place, rate) = (run.in_phase(phase), short(found.highest_rate));
    let label = format!("highest rate with {objective}{place}");
    draft.about(Some(phase));
    draft.cite(
        run,
        &Subject::of_phase(run.plan, phase, PhaseMeasure::HighestRate),
    );
    if found.highest_rate == 0.0 {
        let lowest = short(found.high.unwrap_or_default());
        draft.figure(&label, "none".to_owned(), None, Rating::Bad);
        if bottleneck_of(run, found) == Bottleneck::RoundTrip {
            let round_trip = cite_round_trip(run, found, draft);
            return draft.say(format!(
                "No rate can meet {objective}{place}, because the idle round trip to the server is {round_trip}. Raise the limit, or \
                 run cachebench closer to the server."
            ));
        }
        let cause = match found.limit {
            Limit::Server => String::new(),
            Limit::Machine => {
                " The machine was too busy to tell whether the server can meet it.".to_owned()
            }
            other => format!(" The reason was {}, not the server.", other.name()),
        };
        return draft.say(format!(
            "No rate met {objective}{place}, not even {lowest} requests/s.{cause}"
        ));
    }
    draft.figure(&label, format!("{rate}/s"), None, Rating::Neutral);
    let interval = match (found.high, found.repetitions) {
        (None, _) => String::new(),
        (Some(high), 1) => format!("; {}/s was too much", short(high)),
        (Some(high), count) => format!(
            ", between {} and {} in {count} repetitions",
            short(found.low),
            short(high)
        ),
    };
    let least = if found.high.is_none() {
        "at least "
    } else {
        ""
    };
    draft.say(format!(
        "The highest rate with {objective}{place} was {least}{rate} requests/s{interval}. {}",
        limit(found.limit, bottleneck_of(run, found), "")
    ));
    let mut phases = run.plan.phases.iter();
    if let Some(phase) = phases.find(|one| one.name == *phase) {
        for percentile in [50.0, 99.0] {
            let subject = run.subject(phase, PhaseMeasure::LatencyPercentile(percentile));
            for entry in ranking::values(run, &subject) {
                draft.value(run, &subject, entry.value);
            }
        }
    }
}

/// Names the longest stall that has made a trial miss its objective. The trial that stands for the phase may have had none.
fn tell_stall(run: &Run<'_>, draft: &mut Draft) {
    let searches = run.variants.iter().flat_map(|variant| {
        let phases = Scope::ALL.phases(&variant.record.repetitions);
        phases
            .filter_map(move |phase| Some((variant, phase, phase.search.as_ref()?.stall.as_ref()?)))
    });
    let Some((variant, phase, stall)) =
        searches.max_by(|a, b| a.2.length_s.total_cmp(&b.2.length_s))
    else {
        return;
    };
    let length = stalls::cite(
        draft,
        *variant,
        [&phase.name, "", "longest stall"],
        seconds(stall.length_s),
    );
    let node = stall
        .node
        .as_ref()
        .map(|node| format!(" on {node}"))
        .unwrap_or_default();
    draft.say(format!(
        "Trials missed the objective{} because of stalls of up to {length}{node} ({}).",
        run.with(&[variant.label]),
        stall.blame.told()
    ));
    draft.find(stalls::finding(run, *variant, &phase.name));
}

/// The phase of a search in each repetition.
fn records<'a>(run: &Run<'a>, found: &Found) -> Vec<&'a PhaseRecord> {
    let own = run
        .variants
        .iter()
        .filter(|variant| variant.record.label == found.variant);
    let phases = own.flat_map(|variant| Scope::ALL.phases(&variant.record.repetitions));
    phases.filter(|phase| phase.name == found.phase).collect()
}

/// What all repetitions of a search have shown, if the server or the network has limited it.
fn bottleneck_of(run: &Run<'_>, found: &Found) -> Bottleneck {
    let mut shown = records(run, found).into_iter().filter_map(|phase| {
        let search = phase.search.as_ref()?;
        Some(match search.bottleneck {
            // Without a network, only the server is left. Its stalls have a sentence of their own.
            None | Some(Bottleneck::Unknown)
                if phase.round_trip_s() < DISTANT_S || search.stall.is_some() =>
            {
                Bottleneck::Server
            }
            shown => shown.unwrap_or(Bottleneck::Unknown),
        })
    });
    let first = shown.next().unwrap_or(Bottleneck::Unknown);
    if shown.all(|other| other == first) {
        first
    } else {
        Bottleneck::Unknown
    }
}

fn cite_round_trip(run: &Run<'_>, found: &Found, draft: &mut Draft) -> String {
    let text = seconds(
        records(run, found)
            .first()
            .map_or(0.0, |phase| phase.round_trip_s()),
    );
    match run
        .variants
        .iter()
        .find(|variant| variant.record.label == found.variant)
    {
        Some(variant) => stalls::cite(draft, *variant, [&found.phase, "", "idle round trip"], text),
        None => text,
    }
}

/// `with` names the variants to which the sentence applies.
fn limit(limit: Limit, bottleneck: Bottleneck, with: &str) -> String {
    match limit {
        Limit::Server => match bottleneck {
            Bottleneck::Unknown => {
                format!(
                    "The signs do not show whether the server or the network was the limit{with}."
                )
            }
            Bottleneck::RoundTrip => format!("The objective is below the idle round trip{with}."),
            other => format!("{}{with}.", bottleneck::named(other)),
        },
        Limit::Maximum => format!("The search ended at its maximum rate{with}."),
        Limit::Connections => {
            format!("Too few clients or too small a pipeline were the limit{with}, not the server.")
        }
        other => format!(
            "{} was the limit{with}, not the server.",
            match other {
                Limit::Generator => other.name().to_owned(),
                _ => capitalized(other.name()),
            }
        ),
    }
}

/// Names the variants in which no rate met the objective, or in which the server was not the limit.
pub(super) fn tell_limits(run: &Run<'_>, draft: &mut Draft) {
    let found = found(run);
    tell_stall(run, draft);
    let with = |is_wanted: &dyn Fn(&Found) -> bool| {
        let mut labels: Vec<&str> = found
            .iter()
            .filter(|one| is_wanted(one))
            .map(|one| one.variant.as_str())
            .collect();
        labels.dedup();
        (!labels.is_empty()).then(|| run.with(&labels))
    };
    draft.say(
        with(&|one| one.highest_rate == 0.0)
            .map(|with| format!("No rate met the objective{with}.")),
    );
    for cause in [
        Limit::Connections,
        Limit::Generator,
        Limit::Machine,
        Limit::Maximum,
    ] {
        draft.say(
            with(&|one| one.limit == cause).map(|with| limit(cause, Bottleneck::Unknown, &with)),
        );
    }
    let of_server = |found: &Found| {
        let bottleneck = bottleneck_of(run, found);
        let has_result = found.highest_rate > 0.0 || bottleneck == Bottleneck::RoundTrip;
        (found.limit == Limit::Server && has_result).then_some(bottleneck)
    };
    let mut told = Vec::new();
    for bottleneck in found.iter().filter_map(of_server) {
        if !told.contains(&bottleneck) {
            told.push(bottleneck);
            let with = with(&|found| of_server(found) == Some(bottleneck));
            draft.add(with.map(|with| limit(Limit::Server, bottleneck, &with)));
        }
    }
}
