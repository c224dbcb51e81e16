//! Simulates a workload whose variants differ in their load or their target. Each of their plans needs a pass of its own over the
//! requests, and the results are put together in one recording.

use std::collections::{BTreeMap, BTreeSet};

use cachebench_model::plan::compared::{Dimension, Matrix, Position, SEPARATOR};
use cachebench_model::plan::{Plan, Variant};
use cachebench_model::recording::records::Recording;

/// Returns the recording that `simulate` gives for `plan`, or one with the results for all plans of its variants. `simulate` may
/// replace the variants of its plan, as `--policy` does.
///
/// # Errors
///
/// The first error of `simulate`.
pub fn for_each<E>(
    plan: Plan,
    mut simulate: impl FnMut(Plan) -> Result<Recording, E>,
) -> Result<Recording, E> {
    let matrix = plan.matrix().clone();
    let mut parts = Vec::new();
    for (index, own) in plan
        .own_plans()
        .iter()
        .enumerate()
        .filter(|_| plan.has_own_plans())
    {
        let positions = matrix.positions.iter().enumerate();
        let variants = positions
            .filter(|(_, one)| one.plan == index)
            .map(|(variant, _)| variant);
        let variants: Vec<usize> = variants.collect();
        let recording = simulate(with_only(own.clone(), &variants))?;
        parts.push((variants.first().copied().unwrap_or(0), recording));
    }
    match join(&plan, matrix, parts) {
        Some(recording) => Ok(recording),
        None => simulate(plan),
    }
}

/// Removes all other variants from `plan`, and the expectations that apply only to them.
fn with_only(mut plan: Plan, variants: &[usize]) -> Plan {
    plan.variants = variants
        .iter()
        .filter_map(|index| plan.variants.get(*index).cloned())
        .collect();
    for expectation in &mut plan.expect {
        let own =
            (0..variants.len()).filter(|place| expectation.variants.contains(&variants[*place]));
        expectation.variants = own.collect();
    }
    plan.expect.retain(|one| !one.variants.is_empty());
    plan
}

/// `parts` has for each plan its first variant in `plan`, and its recording.
fn join(plan: &Plan, written: Matrix, mut parts: Vec<(usize, Recording)>) -> Option<Recording> {
    let find = |label: &str| plan.variants.iter().position(|one| one.label == label);
    let mut records = parts.iter().flat_map(|(_, part)| &part.variants);
    let matrix = match records.all(|one| find(&one.label).is_some()) {
        true => {
            let records = parts.iter().flat_map(|(_, part)| &part.variants);
            let positions =
                records.filter_map(|one| written.positions.get(find(&one.label)?).cloned());
            Matrix {
                positions: positions.collect(),
                ..written
            }
        }
        false => relabel(&written, &mut parts),
    };
    let mut parts = parts.into_iter().map(|(_, part)| part);
    let mut whole = parts.next()?;
    let mut plans = vec![whole.plan.clone()];
    for part in parts {
        let before = whole.variants.len();
        for mut expectation in part.plan.expect.clone() {
            expectation
                .variants
                .iter_mut()
                .for_each(|index| *index += before);
            match whole
                .plan
                .expect
                .iter_mut()
                .find(|one| one.text == expectation.text)
            {
                Some(known) => known.variants.extend(expectation.variants),
                None => whole.plan.expect.push(expectation),
            }
        }
        whole
            .plan
            .variants
            .extend(part.plan.variants.iter().cloned());
        whole.variants.extend(part.variants);
        whole.expectations.extend(part.expectations);
        join_configurations(&mut whole.server.configuration, &part.server.configuration);
        for warning in part.warnings {
            if !whole.warnings.contains(&warning) {
                whole.warnings.push(warning);
            }
        }
        plans.push(part.plan);
    }
    for own in &mut plans {
        own.variants.clone_from(&whole.plan.variants);
        own.expect.clone_from(&whole.plan.expect);
    }
    for name in [Dimension::CLIENTS, Dimension::PIPELINE]
        .into_iter()
        .filter(|name| matrix.varies(name))
    {
        whole.warnings.push(format!(
            "`{name}` has no effect on a simulation, which has no connections; to compare its values, use `cachebench run`"
        ).into());
    }
    whole.plan = Plan::of_matrix(matrix, plans)?.masked();
    Some(whole)
}

/// Keeps the entries that both have in common. `server` lists the memory models of both instead, because reports take its absence to
/// mean that only names and values were counted.
fn join_configurations(whole: &mut BTreeMap<String, String>, part: &BTreeMap<String, String>) {
    let lists = [&*whole, part]
        .into_iter()
        .filter_map(|one| one.get("server"));
    let servers: BTreeSet<&str> = lists.flat_map(|list| list.split(", ")).collect();
    let servers = Vec::from_iter(servers).join(", ");
    whole.retain(|name, value| part.get(name) == Some(value));
    if !servers.is_empty() {
        whole.insert("server".to_owned(), servers);
    }
}

/// Puts the label of its load before that of each variant that the simulation has chosen. Returns the matrix of these variants, in
/// which they take the place of the directives.
fn relabel(written: &Matrix, parts: &mut [(usize, Recording)]) -> Matrix {
    let is_kept = |one: &Dimension| Dimension::needs_plans(&one.name);
    let mut dimensions: Vec<Dimension> = written
        .dimensions
        .iter()
        .filter(|one| is_kept(one))
        .cloned()
        .collect();
    let (mut labels, mut positions, mut has_sizes) = (Vec::new(), Vec::new(), false);
    for (plan, (first, part)) in parts.iter_mut().enumerate() {
        let sizes = part
            .variants
            .iter()
            .filter_map(|one| one.repetitions.first());
        let sizes: Vec<_> = sizes
            .map(|one| (one.capacity_keys, one.maxmemory_bytes))
            .collect();
        has_sizes |= sizes.windows(2).any(|pair| pair[0] != pair[1]);
        for Variant { label, .. } in &part.plan.variants {
            let own = labels
                .iter()
                .position(|one| one == label)
                .unwrap_or_else(|| {
                    labels.push(label.clone());
                    labels.len() - 1
                });
            let values = dimensions
                .iter()
                .filter_map(|one| written.value(*first, &one.name));
            let values = values.chain([own]).collect();
            positions.push(Position { values, plan });
        }
        let of_plan = part.plan.variants.iter_mut().map(|one| &mut one.label);
        let of_records = part.variants.iter_mut().map(|one| &mut one.label);
        let of_verdicts = part.expectations.iter_mut().map(|one| &mut one.variant);
        for label in of_plan.chain(of_records).chain(of_verdicts) {
            *label = format!("{}{SEPARATOR}{label}", written.label(*first, is_kept));
        }
    }
    dimensions.push(Dimension {
        name: if has_sizes {
            "maxmemory"
        } else {
            cachebench_workload::POLICY
        }
        .to_owned(),
        labels,
        numbers: Vec::new(),
    });
    Matrix {
        dimensions,
        positions,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_part_without_a_memory_model_keeps_that_of_the_others() {
        let counted = BTreeMap::from([("server".to_owned(), "redis-8.8".to_owned())]);
        for (mut whole, part) in [
            (counted.clone(), BTreeMap::new()),
            (BTreeMap::new(), counted.clone()),
        ] {
            join_configurations(&mut whole, &part);
            assert_eq!(whole, counted);
        }
    }
}
