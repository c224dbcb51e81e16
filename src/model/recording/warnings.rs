//! Sums up the warnings of a recording, so that each kind appears once with the variants, phases and repetitions that it concerns.
//!
//! Warnings are stored as sentences, also in older recordings and in those of other parts of a run. So their kind is read from the
//! words that follow their place.

use std::collections::BTreeSet;

use super::records::{Doubt, FigureKind, Recording};

/// The number of words that tell the kinds of warnings apart.
const KIND_WORDS: usize = 5;

/// Words that change with the figures of a warning.
const UNITS: [&str; 11] = [
    "", "%", "ns", "µs", "ms", "s", "min", "B", "KiB", "MiB", "GiB",
];

/// More names than these are counted instead.
const NAMES_MAX: usize = 5;

/// The beginning of the warning that a server with keys of others has evicted some.
pub(crate) const EVICTED_OTHERS: &str = "keys of others may be lost";

const STARVED: &str = "the machine was too busy";

/// A warning about a variant or one of its phases, taken apart.
#[derive(Clone)]
struct Case {
    /// The part of the run or the merged recording that it comes from, followed by `: `; mostly empty.
    origin: String,
    variant: String,
    phase: Option<String>,
    /// Counted from 0; empty if unknown.
    repetitions: BTreeSet<usize>,
    body: String,
}

/// The warnings of one kind.
struct Kind {
    words: Option<Vec<String>>,
    first: String,
    cases: Vec<Case>,
    doubts: Vec<Doubt>,
}

impl Recording {
    /// Joins the warnings of each kind, and warns of a starved machine. `seen` has the index of a warning with each repetition in
    /// which it arose, as far as that is known. A second call changes nothing.
    pub(crate) fn sum_up_warnings(&mut self, seen: &[(usize, usize)]) {
        let mut kinds: Vec<Kind> = self.starvation().into_iter().collect();
        for (index, text) in self.warnings.iter().enumerate() {
            let repetitions = seen.iter().filter(|(warning, _)| *warning == index);
            let case = self.case(text, &repetitions.map(|(_, number)| *number).collect());
            let words = case.as_ref().map(|case| words_of(&case.body));
            let is_same =
                |kind: &Kind| kind.first == *text || words.is_some() && kind.words == words;
            let at = kinds.iter().position(is_same).unwrap_or(kinds.len());
            if at == kinds.len() {
                kinds.push(Kind {
                    words,
                    first: text.clone(),
                    cases: Vec::new(),
                    doubts: Vec::new(),
                });
            }
            kinds[at].cases.extend(case);
            kinds[at].doubts.extend(self.doubts_of(index));
        }
        let had_doubts = !self.doubts.is_empty();
        self.warnings = kinds.iter().map(|kind| self.sentence(kind)).collect();
        self.doubts.clear();
        for (warning, kind) in kinds.into_iter().enumerate() {
            let needed = kind
                .doubts
                .into_iter()
                .filter(|doubt| had_doubts || !concerns_all(doubt));
            for doubt in needed.map(|doubt| Doubt { warning, ..doubt }) {
                if !self.doubts.contains(&doubt) {
                    self.doubts.push(doubt);
                }
            }
        }
    }

    /// Whether a server with keys of others has evicted keys, although the run had no permission for that.
    pub(crate) fn has_evicted_others(&self) -> bool {
        self.warnings
            .iter()
            .any(|text| text.contains(EVICTED_OTHERS))
    }

    /// A warning without a doubt concerns everything, and must go on doing so beside others of its kind.
    fn doubts_of(&self, warning: usize) -> Vec<Doubt> {
        let own = self.doubts.iter().filter(|doubt| doubt.warning == warning);
        let mut own: Vec<Doubt> = own.cloned().collect();
        if own.is_empty() {
            own.push(Doubt {
                warning,
                variant: None,
                phase: None,
                figures: EVERYTHING.to_vec(),
            });
        }
        own
    }

    /// Takes apart a warning that begins with "`variant`: " or "phase `name` of `variant`: ".
    fn case(&self, text: &str, repetitions: &BTreeSet<usize>) -> Option<Case> {
        self.variants.iter().find_map(|variant| {
            let (before, body) = text.split_once(&format!("`{}`: ", variant.label))?;
            let of_phase = before
                .strip_suffix("` of ")
                .and_then(|rest| rest.rsplit_once("phase `"));
            let (origin, phase) =
                of_phase.map_or((before, None), |(origin, phase)| (origin, Some(phase)));
            (origin.is_empty() || origin.ends_with(": ")).then(|| Case {
                origin: origin.to_owned(),
                variant: variant.label.clone(),
                phase: phase.map(str::to_owned),
                repetitions: repetitions.clone(),
                body: body.to_owned(),
            })
        })
    }

    fn starvation(&self) -> Option<Kind> {
        if self.warnings.iter().any(|text| text.contains(STARVED)) {
            return None;
        }
        let (mut cases, mut doubts, mut most) = (Vec::new(), Vec::new(), 0.0_f64);
        for variant in &self.variants {
            let is_local = self.plan.of_label(&variant.label).target.is_local();
            let repetitions = variant.repetitions.iter().enumerate();
            let phases = repetitions
                .flat_map(|(number, one)| one.phases.iter().map(move |phase| (number, phase)));
            for (number, phase) in phases.filter(|(_, phase)| !self.plan.is_warm_up(&phase.name)) {
                let Some(share) = self.starved_in(phase, is_local) else {
                    continue;
                };
                most = most.max(share);
                let (variant, name) = (variant.label.clone(), Some(phase.name.clone()));
                // A slow database fills the caches later, and leaves requests without an answer.
                let figures = if phase.application.is_some() {
                    EVERYTHING.to_vec()
                } else {
                    vec![FigureKind::Speed]
                };
                doubts.push(Doubt {
                    warning: 0,
                    variant: Some(variant.clone()),
                    phase: name.clone(),
                    figures,
                });
                cases.push(Case {
                    origin: String::new(),
                    variant,
                    phase: name,
                    repetitions: [number].into(),
                    body: String::new(),
                });
            }
        }
        let body = format!(
            "{STARVED}: other programs used its CPU cores, and cachebench waited for one for up to {:.0} % of the time. Latency and \
             throughput are therefore inconclusive. Stop the other programs, or use a machine with more cores",
            100.0 * most
        );
        cases
            .iter_mut()
            .for_each(|case| case.body.clone_from(&body));
        let first = format!(
            "{}: {body}",
            self.places(cases.first().map(|_| &cases[..])?)
        );
        Some(Kind {
            words: None,
            first,
            cases: Vec::new(),
            doubts,
        })
    }

    fn sentence(&self, kind: &Kind) -> String {
        let [first, others @ ..] = kind.cases.as_slice() else {
            return kind.first.clone();
        };
        if others.is_empty() && (self.plan.repeat <= 1 || first.repetitions.is_empty()) {
            return kind.first.clone();
        }
        let example = match others.iter().all(|case| case.body == first.body) {
            true => "",
            false => "; in the first case",
        };
        format!("{}{example}: {}", self.places(&kind.cases), first.body)
    }

    /// Returns text such as "phase `mix` of `a` and `b`, in repetitions 1 and 3".
    fn places(&self, cases: &[Case]) -> String {
        // Variants that have the same phases and repetitions are named together.
        let mut groups: Vec<(String, String, Vec<String>)> = Vec::new();
        let of_cases = self.variants.iter().map(|variant| {
            let own = cases.iter().filter(|case| case.variant == variant.label);
            (variant, own.collect::<Vec<_>>())
        });
        for (variant, own) in of_cases.filter(|(_, own)| !own.is_empty()) {
            let mut phases: Vec<String> = Vec::new();
            for name in own
                .iter()
                .filter_map(|case| Some(format!("`{}`", case.phase.as_ref()?)))
            {
                if !phases.contains(&name) {
                    phases.push(name);
                }
            }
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
            .filter_map(|case| case.origin.strip_suffix(": "))
            .collect();
        let origins: Vec<String> = origins.into_iter().map(str::to_owned).collect();
        match origins.as_slice() {
            [] => told.join("; "),
            _ => format!("{}: {}", names(&origins), told.join("; ")),
        }
    }
}

const EVERYTHING: [FigureKind; 3] = [FigureKind::Speed, FigureKind::Keys, FigureKind::Errors];

fn concerns_all(doubt: &Doubt) -> bool {
    doubt.variant.is_none() && doubt.phase.is_none() && doubt.figures == EVERYTHING
}

/// Returns the first words of a warning that do not change with its figures or with the eviction policy, and the first name in
/// backticks among them, such as that of an event.
fn words_of(body: &str) -> Vec<String> {
    let is_fixed = |word: &&str| {
        !UNITS.contains(word)
            && !word.contains(|letter: char| letter.is_ascii_digit())
            && !word.starts_with("allkeys-")
            && !word.starts_with("volatile-")
    };
    let (before, name) = match body.split_once('`') {
        Some((before, rest)) => (before, rest.split('`').next()),
        None => (body, None),
    };
    let words = before.split([' ', '(', ')', ',', '.']).filter(is_fixed);
    words
        .chain(name)
        .take(KIND_WORDS)
        .map(str::to_owned)
        .collect()
}

/// Returns text such as ` (repetitions 1 and 3)` for the warnings about one variant; nothing if it ran once.
fn repetitions(cases: &[&Case], all: usize) -> String {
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
    crate::model::stats::format::list(items, NAMES_MAX)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::recording::fixture;

    fn late(variant: &str, phase: &str, time: &str) -> String {
        format!(
            "phase `{phase}` of `{variant}`: cachebench sent 1 % of the requests {time} or more after their scheduled time"
        )
    }

    #[test]
    fn each_kind_appears_once_with_its_places() {
        let mut recording = fixture::lru_flood();
        let event = |what| format!("`noeviction`: the event `{what}` did not happen");
        recording.warnings = vec![
            late("allkeys-lru", "read", "3 ms"),
            "a remark".to_owned(),
            late("allkeys-lfu", "read", "1.2 s"),
            late("allkeys-lru", "read", "80 µs"),
            late("allkeys-lfu", "read", "4 ms"),
            late("noeviction", "flood", "4 ms"),
            event("kill master 1"),
            event("kill master 2"),
        ];
        let doubt = |warning, variant: &str| Doubt {
            warning,
            variant: Some(variant.to_owned()),
            phase: Some("read".to_owned()),
            figures: vec![FigureKind::Speed],
        };
        recording.doubts = [0, 2, 3, 4, 5]
            .map(|index| {
                doubt(
                    index,
                    if index == 2 {
                        "allkeys-lfu"
                    } else {
                        "allkeys-lru"
                    },
                )
            })
            .into();
        let mut older = recording.clone();
        recording.sum_up_warnings(&[(0, 0), (2, 0), (3, 2), (4, 2), (5, 1)]);
        let body = "in the first case: cachebench sent 1 % of the requests 3 ms or more after their scheduled time";
        let first = format!(
            "phase `read` of `allkeys-lru` and `allkeys-lfu` (repetitions 1 and 3); phase `flood` of `noeviction` (repetition 2); {body}"
        );
        assert_eq!(
            recording.warnings,
            [
                first,
                "a remark".to_owned(),
                event("kill master 1"),
                event("kill master 2")
            ]
        );
        let about = |variant, kind| recording.warnings_about(variant, Some("read"), kind);
        assert_eq!(about("allkeys-lfu", FigureKind::Speed), [0, 1, 2, 3]);
        assert_eq!(about("allkeys-lfu", FigureKind::Keys), [1, 2, 3]);
        let mut again = recording.clone();
        again.sum_up_warnings(&[]);
        assert_eq!(
            (again.warnings, again.doubts),
            (recording.warnings, recording.doubts)
        );
        older.sum_up_warnings(&[]);
        assert!(
            older.warnings[0].contains("(2 times in 3 repetitions)"),
            "{:?}",
            older.warnings
        );
    }
}
