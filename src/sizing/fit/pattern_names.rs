//! Patterns in sentences and in options.

use super::fitted::{Fitted, FittedPattern};
use cachebench_model::stats::format;

/// Maximum number of patterns that a sentence names.
pub(crate) const NAMES_MAX: usize = 4;

/// Names the patterns that are `chosen`, as in "`a:*` and `b:*`"; nothing if there are none.
pub(crate) fn names(
    fitted: &Fitted,
    chosen: impl Fn(usize, &FittedPattern) -> bool,
) -> Option<String> {
    let patterns = fitted
        .patterns
        .iter()
        .enumerate()
        .filter(|(place, one)| chosen(*place, one));
    let names: Vec<String> = patterns.map(|(_, one)| format!("`{}`", one.name)).collect();
    (!names.is_empty()).then(|| format::list(&names, NAMES_MAX))
}

/// Returns an option with a pattern as a shell needs it, as in `--ttl 'page:*=10m'`.
pub(crate) fn with_pattern(option: &str, pattern: &FittedPattern, value: &str) -> String {
    let name = pattern.name.trim_end_matches(super::evidence::WITHOUT_TTL);
    format!("{option} '{}{value}'", name.replace('\'', "?"))
}
