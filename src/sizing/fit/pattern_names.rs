//! Patterns in sentences and in options.

use super::fitted::{Fitted, FittedPattern};
use cachebench_model::plan::covers;
use cachebench_model::stats::format;

/// Maximum number of patterns that a sentence names.
const NAMES_MAX: usize = 4;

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
    // After a space, a leading hyphen would begin another option.
    let mark = if name.starts_with('-') { '=' } else { ' ' };
    format!("{option}{mark}'{}{value}'", name.replace('\'', "?"))
}

/// Returns the options that give the `chosen` patterns their `value`, and leave the others as they are. An option also matches narrower
/// patterns, as `user:*` matches `user:*:cart`. The first match counts, so those are named first, with their own value.
pub(crate) fn options_for(
    patterns: &[FittedPattern],
    option: &str,
    chosen: impl Fn(&FittedPattern) -> bool,
    value: impl Fn(&FittedPattern) -> String,
) -> String {
    let is_matched = |pattern: &&FittedPattern| {
        let mut wider = patterns.iter().filter(|one| chosen(one));
        wider.any(|other| covers(&other.name, &pattern.name))
    };
    let mut named: Vec<&FittedPattern> = patterns.iter().filter(is_matched).collect();
    named.sort_by_key(|one| std::cmp::Reverse(one.name.len()));
    let mut options: Vec<String> = named
        .iter()
        .map(|one| with_pattern(option, one, &value(one)))
        .collect();
    options.dedup();
    options.join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn options_name_the_chosen_patterns_and_only_those_others_that_they_would_change() {
        let patterns = ["*", "cart:*", "user:*", "user:*:cart"].map(|name| FittedPattern {
            name: name.to_owned(),
            ..FittedPattern::default()
        });
        let options = |chosen: &str| {
            let value = |one: &FittedPattern| format!("={}", one.name == chosen);
            options_for(&patterns, "-g", |one| one.name == chosen, value)
        };
        assert_eq!(options("cart:*"), "-g 'cart:*=true'");
        assert_eq!(options("user:*"), "-g 'user:*:cart=false' -g 'user:*=true'");
        assert!(options("*").ends_with("-g 'user:*=false' -g '*=true'"));
    }
}
