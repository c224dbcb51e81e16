//! Each compared load has requests of its own, and so needs a simulation of its own.

use std::collections::BTreeMap;

use cachebench_model::plan::{Dimension, Experiment};
use cachebench_model::recording::records::Recording;
use cachebench_support::lists::distinct;

/// Calls `simulate` with the variants of each load, and returns one recording with all results.
///
/// # Errors
///
/// The first error of `simulate`.
pub fn for_each<E>(
    experiment: &Experiment,
    mut simulate: impl FnMut(Experiment) -> Result<Recording, E>,
) -> Result<Recording, E> {
    let mut loads = experiment.by_load();
    let mut whole = simulate(loads.remove(0))?;
    for load in loads {
        let part = simulate(load)?;
        whole.experiment.variants.extend(part.experiment.variants);
        whole.variants.extend(part.variants);
        whole.expectations.extend(part.expectations);
        join_configurations(&mut whole.server.configuration, &part.server.configuration);
        whole.warnings = distinct([whole.warnings, part.warnings].concat());
    }
    for name in [Dimension::CLIENTS, Dimension::PIPELINE] {
        if experiment.varies(name) {
            whole.warn([format!(
                "`{name}` has no effect on a simulation, which has no connections; to compare its values, use `cachebench run`"
            )]);
        }
    }
    Ok(whole)
}

/// Keeps the entries that both have in common. `server` lists the memory models of both instead, because reports take its absence to
/// mean that only names and values were counted.
fn join_configurations(whole: &mut BTreeMap<String, String>, part: &BTreeMap<String, String>) {
    let lists = whole.get("server").into_iter().chain(part.get("server"));
    let mut servers = distinct(lists.flat_map(|list| list.split(", ")));
    servers.sort_unstable();
    let servers = servers.join(", ");
    whole.retain(|name, value| part.get(name) == Some(value));
    if !servers.is_empty() {
        whole.insert("server".to_owned(), servers);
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
