//! Sums up the warnings of a recording, so that each kind appears once with the variants, phases and repetitions that it concerns.

use std::collections::BTreeSet;

use super::records::{FigureKind, Recording};
use super::starved::Competitor;
use super::warning::{Concern, EVERYTHING, Kind, Place, Warning};
use cachebench_support::lists::distinct;

/// More names than these are counted instead.
const NAMES_MAX: usize = 5;

fn is_same_kind(one: &Warning, other: &Warning) -> bool {
    let is_told_apart = |one: &Warning| {
        !one.places.is_empty() && (one.kind != Kind::Other || !one.subject.is_empty())
    };
    is_told_apart(one)
        && is_told_apart(other)
        && (one.kind, &one.subject) == (other.kind, &other.subject)
}

impl Recording {
    /// Joins the warnings of each kind, and warns of a starved machine. A second call changes nothing.
    pub fn sum_up_warnings(&mut self) {
        let had_concerns = self.warnings.iter().any(|one| !one.concerns.is_empty());
        let mut sums: Vec<Warning> = self.starvation().into_iter().collect();
        if !self.has_warning(Kind::Outage) {
            self.warnings.extend(self.outage_warnings());
        }
        for warning in &self.warnings {
            match sums
                .iter_mut()
                .find(|sum| sum.has_sentence_of(warning) || is_same_kind(sum, warning))
            {
                Some(sum) => {
                    sum.is_example |= warning.is_example || sum.text != warning.text;
                    sum.places.extend_from_slice(&warning.places);
                    sum.add_concerns(warning);
                }
                None => {
                    let mut sum = Warning {
                        concerns: Vec::new(),
                        ..warning.clone()
                    };
                    sum.add_concerns(warning);
                    sums.push(sum);
                }
            }
        }
        for sum in &mut sums {
            if !had_concerns && sum.concerns == [Concern::everywhere(&EVERYTHING)] {
                sum.concerns.clear();
            }
            let has_repetitions = self.first_plan().repeat > 1
                && sum.places.iter().any(|one| !one.repetitions.is_empty());
            if sum.places.len() > 1 || has_repetitions {
                let example = if sum.is_example {
                    "; in the first case"
                } else {
                    ""
                };
                sum.lead = format!("{}{example}: ", self.places(&sum.places));
            }
        }
        self.warnings = sums;
    }

    fn starvation(&self) -> Option<Warning> {
        if self.has_warning(Kind::BusyMachine) {
            return None;
        }
        let (mut warning, mut most) = (Warning::new(Kind::BusyMachine, String::new()), 0.0_f64);
        let mut competitor = Competitor::OtherPrograms;
        for variant in &self.variants {
            let is_local = self.plan_of(&variant.label).target.is_local();
            let repetitions = variant.repetitions.iter().enumerate();
            let phases = repetitions
                .flat_map(|(number, one)| one.phases.iter().map(move |phase| (number, phase)));
            for (number, phase) in
                phases.filter(|(_, phase)| !self.first_plan().is_warm_up(&phase.name))
            {
                let Some(share) = self.starved_in(phase, is_local) else {
                    continue;
                };
                if share > most {
                    most = share;
                    competitor = Competitor::of(phase, self.machine.cores, is_local);
                }
                // A slow database fills the caches later, and leaves requests without an answer.
                let figures = if phase.application.is_some() {
                    &EVERYTHING[..]
                } else {
                    &[FigureKind::Speed]
                };
                let here = Warning::default()
                    .at(&variant.label, Some(&phase.name))
                    .spoiling(figures);
                warning.add_concerns(&here);
                warning
                    .places
                    .extend(here.places.into_iter().map(|place| Place {
                        repetitions: [number].into(),
                        ..place
                    }));
            }
        }
        warning.lead = format!("{}: ", self.places(&warning.places));
        let percent = 100.0 * most;
        warning.text = match competitor.told() {
            Some((cause, cure)) => format!(
                "the machine was too busy: {cause}, and waited for up to {percent:.0}% of the time. Latency and throughput are \
                 unreliable. {cure}"
            ),
            None => format!(
                "the machine was too busy: other programs used its CPU cores, and cachebench waited for one for up to {percent:.0}% of the \
                 time. Latency and throughput are unreliable. Stop the other programs, or use a machine with more cores"
            ),
        };
        (!warning.places.is_empty()).then_some(warning)
    }

    /// Returns text such as "phase `mix` of `a` and `b`, in repetitions 1 and 3".
    fn places(&self, cases: &[Place]) -> String {
        // Variants that have the same phases and repetitions are named together.
        let mut groups: Vec<(String, String, Vec<String>)> = Vec::new();
        let of_cases = self.variants.iter().map(|variant| {
            let own = cases.iter().filter(|case| case.variant == variant.label);
            (variant, own.collect::<Vec<_>>())
        });
        for (variant, own) in of_cases.filter(|(_, own)| !own.is_empty()) {
            let phases = own.iter().filter_map(|case| case.phase.as_ref());
            let phases = distinct(phases.map(|name| format!("`{name}`")));
            let phases = match phases.len() {
                0 => String::new(),
                1 => format!("phase {} of ", names(&phases)),
                _ => format!("phases {} of ", names(&phases)),
            };
            let when = repetitions(&own, variant.repetitions.len());
            let label = format!("`{}`", variant.label);
            match groups
                .iter_mut()
                .find(|one| one.0 == phases && one.1 == when)
            {
                Some((.., labels)) => labels.push(label),
                None => groups.push((phases, when, vec![label])),
            }
        }
        let told = groups
            .iter()
            .map(|(phases, when, labels)| match labels.len() {
                count if count > 2 && count == self.variants.len() => {
                    format!("{phases}all {count} variants{when}")
                }
                _ => format!("{phases}{}{when}", names(labels)),
            });
        let mut told: Vec<String> = told.collect();
        if told.len() > NAMES_MAX {
            let others: usize = groups.iter().skip(2).map(|(.., labels)| labels.len()).sum();
            told.splice(2.., [format!("{others} other variants")]);
        }
        let origins: BTreeSet<&str> = cases
            .iter()
            .map(|case| case.origin.as_str())
            .filter(|origin| !origin.is_empty())
            .collect();
        let origins: Vec<String> = origins.into_iter().map(str::to_owned).collect();
        match origins.as_slice() {
            [] => told.join("; "),
            _ => format!("{}: {}", names(&origins), told.join("; ")),
        }
    }
}

/// Returns text such as ` (repetitions 1 and 3)` for the warnings about one variant; nothing if it ran once.
fn repetitions(cases: &[&Place], all: usize) -> String {
    let known: BTreeSet<usize> = cases
        .iter()
        .flat_map(|case| &case.repetitions)
        .copied()
        .collect();
    let numbers: Vec<String> = known
        .iter()
        .map(|number| (number + 1).to_string())
        .collect();
    match numbers.len() {
        _ if all <= 1 => String::new(),
        0 if cases.len() > 1 => format!(" ({} times in {all} repetitions)", cases.len()),
        0 => String::new(),
        count if count == all => format!(" (all {all} repetitions)"),
        1 => format!(" (repetition {})", names(&numbers)),
        count if count > NAMES_MAX => format!(" ({count} of {all} repetitions)"),
        _ => format!(" (repetitions {})", names(&numbers)),
    }
}

fn names(items: &[String]) -> String {
    crate::stats::format::list(items, NAMES_MAX)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::recording::fixture;

    #[test]
    fn each_kind_appears_once_with_its_places() {
        let late = |variant: &str, phase: &str, time: &str, repetition: usize| {
            let warning = Warning::new(Kind::LateRequests, format!("{time} late"));
            let mut warning = warning
                .at(variant, Some(phase))
                .spoiling(&[FigureKind::Speed]);
            warning.places[0].repetitions.insert(repetition);
            warning
        };
        let event = |what: &str| Warning {
            subject: what.to_owned(),
            ..Warning::new(Kind::MissedEvent, format!("no {what}")).at("noeviction", None)
        };
        let mut recording = fixture::lru_flood();
        recording.warnings = vec![
            late("allkeys-lru", "read", "3 ms", 0),
            "a remark".to_owned().into(),
            late("allkeys-lfu", "read", "1.2 s", 0),
            late("allkeys-lru", "read", "80 µs", 2),
            late("allkeys-lfu", "read", "4 ms", 2),
            late("noeviction", "flood", "4 ms", 1),
            event("kill"),
            event("pause"),
        ];
        recording.sum_up_warnings();
        let first = "phase `read` of `allkeys-lru` and `allkeys-lfu` (repetitions 1 and 3); phase `flood` of `noeviction` (repetition 2); \
                     in the first case: 3 ms late";
        assert_eq!(
            recording.warning_sentences(),
            [
                first,
                "a remark",
                "`noeviction`: no kill",
                "`noeviction`: no pause"
            ]
        );
        let about = |variant, kind| recording.warnings_about(variant, Some("read"), kind);
        assert_eq!(about("allkeys-lfu", FigureKind::Speed), [0, 1, 2, 3]);
        assert_eq!(about("allkeys-lfu", FigureKind::Keys), [1, 2, 3]);
        let mut again = recording.clone();
        again.sum_up_warnings();
        assert_eq!(again.warnings, recording.warnings);
    }
}
