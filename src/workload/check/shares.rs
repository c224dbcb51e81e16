//! Shares that make a whole, such as those of the operations of a phase.

use crate::context::Context;
use crate::problem::Span;
use crate::quantity::ShareOrWeight;

/// A sum that is this close to 1 differs only by the errors of floating-point numbers.
const EXACT: f64 = 1e-6;
/// How much two rounded shares can differ from 100% in total, as 66.6% and 33.3% do.
const ROUNDING_OF_TWO: f64 = 0.001;
/// How much more than two rounded shares can differ from 100% in total, as three times 33% does.
const ROUNDING: f64 = 0.01;

/// Whether the numbers are weights, as in `{ set: 1, get: 10 }`, because one of them cannot be a share beside others. A weight beside a
/// percentage is reported.
pub(super) fn are_weights(written: &[(&ShareOrWeight, Span)], cx: &Context<'_>) -> bool {
    let mut numbers = written.iter().filter(|(one, _)| !one.is_percentage);
    let Some((weight, span)) = numbers.find(|(one, _)| one.number >= 1.0) else {
        return false;
    };
    if written.iter().any(|(one, _)| one.is_percentage) {
        let weight = weight.number;
        let message = format!(
            "`{weight}` is a weight, but other operations have percentages; write {weight}%, or weights for all, as in {{ get: 10, set: 1 }}"
        );
        cx.report(*span, message);
    }
    true
}

/// The number by which `shares` are divided so that they add up to 1. A sum that rounding does not explain is reported.
pub(super) fn whole(
    shares: impl ExactSizeIterator<Item = f64>,
    of: &str,
    span: Span,
    cx: &Context<'_>,
) -> f64 {
    let rounding = match shares.len() {
        0..=2 => ROUNDING_OF_TWO,
        _ => ROUNDING,
    };
    // `sum` would give -0 for no shares.
    let sum = shares.fold(0.0, |sum, share| sum + share);
    match (sum - 1.0).abs() {
        off if off <= EXACT => 1.0,
        off if off <= rounding + EXACT => sum,
        _ => {
            let percent = (sum * 1e8).round() / 1e6;
            let message = format!(
                "the shares of {of} add up to {percent}%; change them so that the sum is 100%"
            );
            cx.report(span, message);
            1.0
        }
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn no_valid_share_adds_up_to_zero_without_a_sign() {
        let yaml = "keys: { item: { count: 10, rate: 5/s, operations: { get: 100% } } }\nphases: [ traffic: { for: 1s } ]";
        let problems = crate::parse(yaml).unwrap_err().to_string();
        assert!(problems.contains("add up to 0%"), "{problems}");
    }
}
