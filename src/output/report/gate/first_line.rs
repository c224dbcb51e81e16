//! The first line of a verdict, which names the worst change.

use super::{Check, Context, GateFigures, Passage};

/// What users notice, such as hits, weighs this much more than its causes and its price, which move with it and further.
const NOTICED: f64 = 4.0;

/// The two figures behind a check.
#[derive(Debug, Clone)]
pub(super) struct Change {
    /// The name of the check.
    name: String,
    sentence: String,
    weight: f64,
}

impl Change {
    pub(super) fn of(
        name: String,
        values: [f64; 2],
        [before, now]: [String; 2],
        is_noticed: bool,
    ) -> Self {
        let verb = if values[1] < values[0] {
            "fell"
        } else {
            "rose"
        };
        Self {
            sentence: format!("{name} {verb} from {before} to {now}"),
            name,
            weight: apart(values) * if is_noticed { NOTICED } else { 1.0 },
        }
    }

    pub(super) fn in_doubt(mut self) -> Self {
        self.sentence += ", and the noise can hide a regression";
        self
    }

    pub(super) fn of_check(check: &Check, sides: [f64; 2]) -> Self {
        Self {
            name: check.name.clone(),
            sentence: found(check),
            weight: NOTICED * apart(sides),
        }
    }
}

/// From 0 for equal values to 1, so that half is as far away as twice as much.
fn apart([one, other]: [f64; 2]) -> f64 {
    (one - other).abs() / one.abs().max(other.abs()).max(f64::MIN_POSITIVE)
}

/// The detail of a check without its advice.
fn observed(check: &Check) -> &str {
    let sentence = check.detail.split(". ").next().unwrap_or_default();
    sentence
        .split("; ")
        .next()
        .unwrap_or_default()
        .trim_end_matches('.')
}

fn found(check: &Check) -> String {
    format!("{}: {}", check.name, observed(check))
}

/// Says why the gate did not pass. A check without a change counts failures or voids the run, which is worse than any change.
pub(super) fn reason(figures: &GateFigures, context: &Context) -> Option<String> {
    let deciding = figures
        .checks
        .iter()
        .filter(|one| one.outcome == figures.verdict && one.outcome != Passage::Passed);
    let weighed =
        deciding.map(
            |check| match context.changes.iter().find(|one| one.name == check.name) {
                Some(change) => (change.weight, change.sentence.clone()),
                // The checks of two traces are whole sentences, with the worst one first.
                None if context.traces.is_some() => (0.0, observed(check).to_owned()),
                None => (f64::INFINITY, found(check)),
            },
        );
    let (_, sentence) = weighed.reduce(|worst, one| if one.0 > worst.0 { one } else { worst })?;
    Some(sentence + ".")
}
