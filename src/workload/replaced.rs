//! Finds the values of `--set` that no variant gets, because `compare` or another option replaces them.

use super::compared::{Combination, Compared};
use super::given::Given;
use super::overrides::Overrides;
use super::problem::{Problem, ProblemList};
use super::yaml::Node;

/// Returns each of the `given` values that is replaced in all variants of the workload `tree`.
pub(super) fn find(
    given: &[Given],
    (tree, compared): (&Node, &Compared),
    overrides: &Overrides,
) -> Vec<Problem> {
    let mut replaced: Vec<_> = given.iter().map(|one| (one, String::new())).collect();
    for index in 0..compared.count() {
        // The check of each combination reports its problems.
        let combination = compared.combination(index, tree, &ProblemList::default());
        let left = Given::all_in(&combination.tree);
        let variant = (combination, left);
        let still = replaced.into_iter().map(|(one, _)| one);
        let still =
            still.filter_map(|one| Some((one, replaced_by(one, &variant, compared, overrides)?)));
        replaced = still.collect();
    }
    let problem = |(one, why): (&Given, String)| {
        // One option can give a whole map, of which the other values count.
        let has_others = given
            .iter()
            .any(|other| other.span.source == one.span.source && other.path != one.path);
        match has_others {
            true => Problem::new(
                one.span,
                format!("for `{}` only, {why}", one.path.join(".")),
            ),
            false => Problem::new(one.span, why),
        }
    };
    replaced.into_iter().map(problem).collect()
}

/// Why the workload of `combination`, in whose tree the values `left` remain, does not get `value`.
fn replaced_by(
    value: &Given,
    (combination, left): &(Combination, Vec<Given>),
    compared: &Compared,
    overrides: &Overrides,
) -> Option<String> {
    let by_option = |name: &str| Some(format!("{name} replaces it; remove one of the two"));
    let by_compare = |name: &str| {
        Some(format!(
            "`compare` gives each variant its own `{name}`; remove that entry, as in --set compare.{name}=, or change its values"
        ))
    };
    let path: Vec<&str> = value.path.iter().map(String::as_str).collect();
    let is_address = matches!(path[..], ["target"] | ["target", .., "url" | "program"]);
    match path[..] {
        ["seed"] if overrides.seed.is_some() => by_option("--seed"),
        ["phases", .., "clients"] if overrides.clients.is_some() => by_option("--clients"),
        _ if is_address && overrides.target.is_some() => {
            by_option("the server on the command line")
        }
        _ if is_address && combination.target.is_some() => by_compare("target"),
        _ if left.iter().all(|one| one.span != value.span) => {
            // A compared target can bring its capacity.
            by_compare(
                path.iter()
                    .find(|key| compared.has(key))
                    .unwrap_or(&"target"),
            )
        }
        ["target", .., "servers"] => compared
            .has_in_variants("masters")
            .then(|| by_compare("masters"))?,
        ["target", .., name] | ["application", name] | [name @ ("client" | super::POLICY), ..]
            if compared.has_in_variants(name) =>
        {
            by_compare(name)
        }
        _ => None,
    }
}
