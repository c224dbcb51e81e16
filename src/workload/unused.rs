//! Warnings about values of `--set`, and settings of examples, that have no effect.
//! They are part of the plan, so the results keep them.

use cachebench_model::plan::Plan;

const OPTION: &str = "--set ";
const EXAMPLE: &str = "the example's ";
const NO_EFFECT: &str = " is ignored: ";

/// `option` is the name of the source of the value, such as `--set seed`.
pub fn warning(option: &str, why: &str) -> String {
    format!("{option}{NO_EFFECT}{why}")
}

/// Adds the warning that the value of `--set` for `path` has no effect.
pub fn add(plan: &mut Plan, path: &str, why: &str) {
    let text = warning(&format!("{OPTION}{path}"), why);
    plan.change_all(|own| own.warnings.push(text.clone()));
}

/// Adds the warning that the example's setting at `path` has given way to the user's options.
pub(super) fn add_for_example(plan: &mut Plan, path: &str) {
    let text = warning(
        &format!("{EXAMPLE}`{path}`"),
        "it does not fit your options",
    );
    plan.change_all(|own| own.warnings.push(text.clone()));
}

/// Adds the warning that `plan` is that of an example's earlier version.
pub fn add_for_earlier_example(plan: &mut Plan) {
    let text = format!(
        "{EXAMPLE}earlier version is used, because the current one does not fit your options"
    );
    plan.change_all(|own| own.warnings.push(text.clone()));
}

/// The warnings of `plan` about such values.
pub fn warnings(plan: &Plan) -> impl Iterator<Item = &str> {
    let all = plan.warnings.iter().map(String::as_str);
    all.filter(|text| text.starts_with(OPTION) || text.starts_with(EXAMPLE))
}

/// Why the value of `--set` for `path` has no effect, or `None` if it has one.
pub fn reason<'a>(plan: &'a Plan, path: &str) -> Option<&'a str> {
    warnings(plan).find_map(|text| reason_in(text, path))
}

/// Lets the warning about `path` say that its value came from `option`.
pub fn rename(plan: &mut Plan, path: &str, option: &str) {
    plan.change_all(|own| {
        for text in &mut own.warnings {
            if let Some(why) = reason_in(text, path) {
                *text = warning(option, why);
            }
        }
    });
}

fn reason_in<'a>(warning: &'a str, path: &str) -> Option<&'a str> {
    warning
        .strip_prefix(OPTION)?
        .strip_prefix(path)?
        .strip_prefix(NO_EFFECT)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Overrides, load};

    #[test]
    fn a_replaced_value_is_found_by_its_path_and_can_be_renamed() {
        let overrides = Overrides {
            seed: Some(8),
            set: vec!["seed=4".to_owned(), "keys=5".to_owned()],
            ..Overrides::default()
        };
        let mut plan = load("w.yaml", "keys: 9\nphases: [ save ]", &overrides).unwrap();
        let why = "--seed replaces it; remove one of the two";
        assert_eq!(plan.seed, 8);
        assert_eq!(
            ["seed", "see", "keys"].map(|path| reason(&plan, path)),
            [Some(why), None, None]
        );
        rename(&mut plan, "seed", "--other");
        assert_eq!(plan.warnings, [format!("--other is ignored: {why}")]);
    }
}
