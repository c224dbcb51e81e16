//! The highest rate within an objective: its interval, and what prevented a higher one.

use super::run::Run;
use super::words::capitalized;
use crate::bottleneck;
use cachebench_model::recording::bottleneck::Bottleneck;
use cachebench_model::recording::network::DISTANT_S;
use cachebench_model::recording::records::PhaseRecord;
use cachebench_model::recording::search::{Found, Limit};
use cachebench_model::stats::format::{seconds, short};
use cachebench_support::lists::distinct;
use cachebench_verdicts::findings::topic::{PHASES_MAX, Topic, searches};

/// Gives the results of the last searches of a workload that compares nothing, unless the answer is about something else.
pub(super) fn tell_single(run: &Run<'_>) -> Option<Vec<String>> {
    let found = searches(run.recording);
    let last = &found[found.len().saturating_sub(PHASES_MAX)..];
    (run.is_about(Topic::Speed) && !found.is_empty())
        .then(|| last.iter().map(|found| tell_search(run, found)).collect())
}

fn tell_search(run: &Run<'_>, found: &Found) -> String {
    let objective = format!("{}{}", found.objective, run.in_phase(&found.phase));
    let rate = short(found.highest_rate);
    let bottleneck = bottleneck_of(run, found);
    let result = match (found.high.map(short), found.repetitions) {
        _ if found.highest_rate == 0.0 && bottleneck == Bottleneck::RoundTrip => {
            let round_trip = seconds(
                records(run, found)
                    .first()
                    .map_or(0.0, |phase| phase.round_trip_s()),
            );
            return format!(
                "No rate can meet {objective}, because the idle round trip to the server is {round_trip}. Raise the limit, or run cachebench closer to the server."
            );
        }
        (Some(lowest), _) if found.highest_rate == 0.0 => {
            let cause = match found.limit {
                Limit::Server => String::new(),
                Limit::Machine => {
                    " The machine was too busy to tell whether the server can meet it.".to_owned()
                }
                other => format!(" The reason was {}, not the server.", other.name()),
            };
            return format!("No rate met {objective}, not even {lowest} requests/s.{cause}");
        }
        (None, _) => format!("at least {rate} requests/s"),
        (Some(high), 1) => format!("{rate} requests/s; {high}/s was too much"),
        (Some(high), count) => format!(
            "{rate} requests/s, between {} and {high} in {count} repetitions",
            short(found.low)
        ),
    };
    format!(
        "The highest rate with {objective} was {result}. {}",
        limit(found.limit, bottleneck, "")
    )
}

/// The phase of a search in each repetition.
fn records<'a>(run: &Run<'a>, found: &Found) -> Vec<&'a PhaseRecord> {
    let phases = run
        .recorded_as(&found.variant)
        .into_iter()
        .flat_map(|one| one.record.phases());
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
        Limit::Generator => format!("{} was the limit{with}, not the server.", limit.name()),
        other => format!(
            "{} was the limit{with}, not the server.",
            capitalized(other.name())
        ),
    }
}

/// Names the variants in which no rate met the objective, or in which the server was not the limit.
pub(super) fn tell_limits(run: &Run<'_>) -> Vec<String> {
    if !run.is_compared && run.is_about(Topic::Speed) {
        return Vec::new();
    }
    let found = searches(run.recording);
    let with = |is_wanted: &dyn Fn(&Found) -> bool| {
        let wanted = found.iter().filter(|found| is_wanted(found));
        let labels =
            distinct(wanted.filter_map(|found| Some(run.recorded_as(&found.variant)?.label)));
        (!labels.is_empty()).then(|| run.with(&labels))
    };
    let cause_of = |found: &Found| match (found.limit, bottleneck_of(run, found)) {
        (Limit::Server, bottleneck)
            if found.highest_rate == 0.0 && bottleneck != Bottleneck::RoundTrip =>
        {
            None
        }
        (Limit::Server, bottleneck) => Some((Limit::Server, bottleneck)),
        (other, _) => Some((other, Bottleneck::Unknown)),
    };
    let causes = distinct(found.iter().filter_map(cause_of)).into_iter();
    let limits = causes.filter_map(|cause| {
        Some(limit(
            cause.0,
            cause.1,
            &with(&|found| cause_of(found) == Some(cause))?,
        ))
    });
    let without_rate = with(&|found| found.highest_rate == 0.0)
        .map(|with| format!("No rate met the objective{with}."));
    without_rate.into_iter().chain(limits).collect()
}
