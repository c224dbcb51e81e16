//! Finds the values from the command line that no variant gets, because `compare` or another option replaces them.

use super::compared::{Combination, Compared};
use super::edits::places;
use super::given::Given;
use super::problem::{Problem, ProblemList};
use super::unused;
use super::yaml::Node;

/// Returns each of the `given` values that is replaced in all variants of the workload `tree`. `has_target` says whether the command line
/// names a server, and `option_of` which option has given an entry of `compare`.
pub(super) fn find(
    given: &[Given],
    (tree, compared): (&Node, &Compared),
    has_target: bool,
    option_of: &dyn Fn(&str) -> Option<String>,
) -> Vec<Problem> {
    let why = |rival| {
        match rival {
        Rival::Target => unused::replaced_by("the server on the command line"),
        Rival::Spaces => "each key space has its own `values`; name one, as in --set keys.NAME.values=2kb".to_owned(),
        Rival::Compared(name) => option_of(name).map_or_else(
            || format!("`compare` gives each variant its own `{name}`; remove that entry, as in --set compare.{name}=, or change its values"),
            |option| unused::replaced_by(&option),
        ),
    }
    };
    let mut replaced: Vec<_> = given.iter().map(|one| (one, String::new())).collect();
    for index in 0..compared.count() {
        // The check of each combination reports its problems.
        let combination = compared.combination(index, tree, &ProblemList::default());
        let left = Given::all_in(&combination.tree);
        let variant = (combination, left);
        let still = replaced.into_iter().map(|(one, _)| one);
        let still =
            still.filter_map(|one| Some((one, why(rival(one, &variant, compared, has_target)?))));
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

/// What takes the place of a value.
enum Rival<'a> {
    /// The server on the command line.
    Target,
    /// The same setting in each key space.
    Spaces,
    /// The entry of `compare` with this name.
    Compared(&'a str),
}

/// Why the workload of `combination`, in whose tree the values `left` remain, does not get `value`.
fn rival<'a>(
    value: &'a Given,
    (combination, left): &(Combination, Vec<Given>),
    compared: &'a Compared,
    has_target: bool,
) -> Option<Rival<'a>> {
    let path: Vec<&str> = value.path.iter().map(String::as_str).collect();
    let is_address = matches!(path[..], ["target"] | ["target", .., "url" | "program"]);
    let in_variants = |name| {
        compared
            .has_in_variants(name)
            .then_some(Rival::Compared(name))
    };
    match path[..] {
        _ if is_address && has_target => Some(Rival::Target),
        _ if is_address && combination.target.is_some() => Some(Rival::Compared("target")),
        // A compared target can bring its capacity.
        _ if left.iter().all(|one| one.span != value.span) => Some(Rival::Compared(
            compared.entry_for(&path).unwrap_or("target"),
        )),
        ["values", ..] if places::has_values_in_each_space(&combination.tree) => {
            Some(Rival::Spaces)
        }
        ["target", .., "servers"] => in_variants("masters"),
        ["target", .., name] | ["application", name] | [name @ ("client" | super::POLICY), ..] => {
            in_variants(name)
        }
        _ => None,
    }
}
