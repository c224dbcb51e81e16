//! The first line of a verdict, which names the worst change.

use super::{Check, GateFigures, Passage};

/// The two figures behind a check.
#[derive(Debug, Clone)]
pub(super) struct Change {
    /// The name of the check.
    name: String,
    sentence: String,
    /// What users notice comes before its causes and its price, and then the larger change.
    weight: (bool, f64),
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
            weight: (is_noticed, apart(values)),
        }
    }

    pub(super) fn in_doubt(mut self) -> Self {
        self.sentence += ", and the noise can hide a regression";
        self
    }

    pub(super) fn of_objective(check: &Check, sides: [f64; 2]) -> Self {
        Self {
            name: check.name.clone(),
            sentence: found(check),
            weight: (true, apart(sides)),
        }
    }
}

/// From 0 for equal values to 1, so that half is as far away as twice as much.
fn apart([one, other]: [f64; 2]) -> f64 {
    (one - other).abs() / one.abs().max(other.abs()).max(f64::MIN_POSITIVE)
}

/// The check without its advice.
fn found(check: &Check) -> String {
    let detail = check.detail.split("; ").next().unwrap_or_default();
    format!("{}: {}", check.name, detail.trim_end_matches('.'))
}

/// Says why the gate did not pass. A check without a change counts failures or voids the run, which is worse than any change.
pub(super) fn reason(figures: &GateFigures, changes: &[Change]) -> Option<String> {
    let deciding = figures
        .checks
        .iter()
        .filter(|one| one.outcome == figures.verdict && one.outcome != Passage::Passed);
    let weighed = deciding.map(
        |check| match changes.iter().find(|one| one.name == check.name) {
            Some(change) => (change.weight, change.sentence.clone()),
            None => ((true, f64::INFINITY), found(check)),
        },
    );
    let (_, sentence) = weighed.reduce(|worst, one| if one.0 > worst.0 { one } else { worst })?;
    Some(sentence + ".")
}
