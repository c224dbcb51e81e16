//! Finds the labels that later releases give the variants of an early recording, so that it stays a baseline for them.

use std::collections::BTreeMap;

use cachebench_model::plan::experiment::{Dimension, SEPARATOR};
use cachebench_model::plan::{Experiment, Target, Variant};
use cachebench_model::stats::format;
use cachebench_support::mask::MASK;

/// No later behaviour has any of these labels.
const LAST_BEHAVIOUR: u32 = 8;

pub(crate) fn later_labels(experiment: &Experiment, behaviour: u32) -> BTreeMap<String, String> {
    let mut later = BTreeMap::new();
    if behaviour > LAST_BEHAVIOUR {
        return later;
    }
    let labels = experiment.labels();
    for variant in &experiment.variants {
        let label = &variant.label;
        let renamed = with_unit(label)
            .or_else(|| without_default_size(label, &labels))
            .or_else(|| masked(variant));
        later.extend(renamed.map(|renamed| (label.clone(), renamed)));
    }
    later
}

/// Simulations wrote `1048576 bytes` at the end of a label, where it now has `1 MiB`.
fn with_unit(label: &str) -> Option<String> {
    let size = label.rsplit(SEPARATOR).next()?;
    let bytes = size.strip_suffix(" bytes")?.parse().ok()?;
    Some(label.replace(size, &format::bytes(bytes)))
}

/// Simulations gave each compared load sizes from 1% to 100% of its keys, where it now has no limit.
fn without_default_size(label: &str, all: &[&str]) -> Option<String> {
    let (load, _) = label.rsplit_once(SEPARATOR)?;
    let sizes: Vec<u64> = all
        .iter()
        .filter_map(|other| keys_in(other, load))
        .collect();
    let largest = *sizes.last()?;
    let mut defaults = [100, 50, 20, 10, 5, 2, 1]
        .map(|divisor| (largest / divisor).max(1))
        .to_vec();
    defaults.dedup();
    (sizes == defaults).then(|| load.to_owned())
}

fn keys_in(label: &str, load: &str) -> Option<u64> {
    let size = label.strip_prefix(load)?.strip_prefix(SEPARATOR)?;
    size.strip_suffix(" keys")?.replace(',', "").parse().ok()
}

/// The label of a spawned program had the secrets of its command line.
fn masked(variant: &Variant) -> Option<String> {
    let Variant {
        label, plan: own, ..
    } = variant;
    let (Target::Spawn { program } | Target::SpawnCluster { program, .. }) = &own.target else {
        return None;
    };
    let line = own
        .spawn_command
        .line(&program.file_name()?.to_string_lossy());
    let target = variant.label_with(|name| name == Dimension::TARGET);
    if target.is_empty() || label.contains(MASK) || !line.contains(MASK) {
        return None;
    }
    Some(label.replacen(&target, &line, 1))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_size_in_bytes_gets_a_unit() {
        assert_eq!(with_unit("lru / 1048576 bytes").unwrap(), "lru / 1 MiB");
        assert_eq!(with_unit("lru / 2048 bytes").unwrap(), "lru / 2 KiB");
        assert_eq!(with_unit("lru / 2 KiB"), None);
    }

    #[test]
    fn only_the_default_sizes_of_a_simulation_stand_for_no_limit() {
        let labels = [2, 5, 12, 25, 50, 125, 250].map(|keys| format!("ttl 1m / {keys} keys"));
        let labels = labels.each_ref().map(String::as_str);
        assert_eq!(without_default_size(labels[6], &labels).unwrap(), "ttl 1m");
        assert_eq!(without_default_size(labels[6], &labels[1..]), None);
    }

    #[test]
    fn the_label_of_a_program_loses_its_secrets() {
        let yaml = "keys: 9\nphases: [ save ]\ncompare: { target: ['spawn:./proxy --password hunter2 -p {port}', embedded] }";
        let plan = cachebench_workload::parse(yaml).unwrap();
        let today = plan.variants[0].label.clone();
        let mut early = plan;
        let unmasked = "proxy --password hunter2 -p {port}";
        early.variants[0].values[0].label = unmasked.to_owned();
        early.variants[0].label = unmasked.to_owned();
        assert_eq!(
            later_labels(&early, 7),
            [(unmasked.to_owned(), today)].into()
        );
    }
}
