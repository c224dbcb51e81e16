//! Warnings about options, and settings of examples, that have no effect.
//! They are part of the plan, so the results keep them.

use cachebench_model::plan::Plan;

const EXAMPLE: &str = "the example's ";
const NO_EFFECT: &str = " is ignored: ";

/// `option` is the name of the source of the value, such as `--set seed`.
pub fn warning(option: &str, why: &str) -> String {
    format!("{option}{NO_EFFECT}{why}")
}

/// Adds the warning that `option` has no effect.
pub fn add(plan: &mut Plan, option: &str, why: &str) {
    let text = warning(option, why);
    plan.change_all(|own| own.warnings.push(text.clone()));
}

/// The reason for a value that `option` replaces.
pub fn replaced_by(option: &str) -> String {
    format!("{option} replaces it; remove one of the two")
}

/// Adds the warning that the example's setting at `path` has given way to the user's options.
pub(super) fn add_for_example(plan: &mut Plan, path: &str) {
    add(
        plan,
        &format!("{EXAMPLE}`{path}`"),
        "it does not fit your options",
    );
}

/// The warnings of `plan` about such values.
pub fn warnings(plan: &Plan) -> impl Iterator<Item = &str> {
    let all = plan.warnings.iter().map(String::as_str);
    all.filter(|text| text.starts_with("--") || text.starts_with(EXAMPLE))
}

/// Why `option`, such as `--set seed`, has no effect, or `None` if it has one.
pub fn reason<'a>(plan: &'a Plan, option: &str) -> Option<&'a str> {
    warnings(plan).find_map(|text| text.strip_prefix(option)?.strip_prefix(NO_EFFECT))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Changes, load};
    use crate::{Edit, Setting};

    #[test]
    fn a_replaced_value_is_found_by_its_option() {
        let overrides = Changes {
            edits: vec![
                Edit::set("--set", Setting::Path, "seed=4"),
                Edit::set("--set", Setting::Path, "keys=5"),
                Edit::new("--seed", Setting::Seed, vec!["8".to_owned()]),
            ],
            ..Changes::default()
        };
        let plan = load("w.yaml", "keys: 9\nphases: [ save ]", &overrides).unwrap();
        let why = "--seed replaces it; remove one of the two";
        assert_eq!(plan.seed, 8);
        assert_eq!(
            ["--set seed", "--set see", "--set keys"].map(|option| reason(&plan, option)),
            [Some(why), None, None]
        );
    }
}
