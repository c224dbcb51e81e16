//! Finds compared directives that have no effect, because another directive turns their feature off.

use std::collections::BTreeSet;

use super::directives::{NO_EVICTION, POLICY};
use cachebench_model::plan::{Experiment, Variant};
use cachebench_model::{Family, PolicyKind};

/// A directive without which others do nothing.
struct Prerequisite {
    /// The beginnings of the names of those others.
    dependents: &'static [&'static str],
    name: &'static str,
    /// The value on a server that cachebench starts.
    default: &'static str,
    is_met_by: fn(&str) -> bool,
    /// A value that meets it.
    example: &'static str,
}

const fn switch(name: &'static str, dependents: &'static [&'static str]) -> Prerequisite {
    Prerequisite {
        dependents,
        name,
        default: "no",
        is_met_by: |value| value != "no",
        example: "yes",
    }
}

const fn policy(
    dependents: &'static [&'static str],
    is_met_by: fn(&str) -> bool,
    example: &'static str,
) -> Prerequisite {
    Prerequisite {
        dependents,
        name: POLICY,
        default: NO_EVICTION,
        is_met_by,
        example,
    }
}

const ALL: [Prerequisite; 6] = [
    switch(
        "appendonly",
        &["appendfsync", "no-appendfsync-", "aof-", "auto-aof-"],
    ),
    switch("activedefrag", &["active-defrag-"]),
    policy(
        &["lfu-"],
        |policy| PolicyKind::of(policy).family == Family::Lfu,
        "allkeys-lfu",
    ),
    policy(
        &["maxmemory-samples"],
        |policy| {
            matches!(
                PolicyKind::of(policy).family,
                Family::Lru | Family::Lrm | Family::Lfu | Family::Ttl
            )
        },
        "allkeys-lru",
    ),
    policy(
        &["maxmemory-eviction-tenacity", "lazyfree-lazy-eviction"],
        |policy| !PolicyKind::of(policy).evicts_nothing(),
        "allkeys-lru",
    ),
    Prerequisite {
        dependents: &["io-threads-do-reads"],
        name: "io-threads",
        default: "1",
        is_met_by: |threads| threads != "1",
        example: "4",
    },
];

/// Says for each compared directive that works in no variant what it lacks. `reported` returns the
/// value of a directive on the server of a variant, if a run has shown it.
pub fn unmet(
    experiment: &Experiment,
    reported: &dyn Fn(&Variant, &str) -> Option<String>,
) -> Vec<String> {
    let directives = experiment.compared_directives();
    let differing = directives.clone().filter(|directive| {
        let mut others = directives.clone();
        others.any(|other| other.name == directive.name && other != *directive)
    });
    let compared: BTreeSet<&str> = differing.map(|directive| directive.name.as_str()).collect();
    let sentence = |name: &str| {
        let needed = ALL
            .iter()
            .find(|row| row.dependents.iter().any(|start| name.starts_with(start)))?;
        let mut values = BTreeSet::new();
        for variant in &experiment.variants {
            let own = &variant.plan;
            let written = |name: &str| own.directive(name);
            let has_defaults = !own.target.is_external() && written("include").is_none();
            let value = written(needed.name)
                .map(str::to_owned)
                .or_else(|| reported(variant, needed.name))
                .or_else(|| has_defaults.then(|| needed.default.to_owned()));
            values.insert(value.filter(|value| !(needed.is_met_by)(value))?);
        }
        let values = values.into_iter().collect::<Vec<_>>().join(" or ");
        Some(format!(
            "`{name}` has no effect with `{0} {values}`; to compare its values, add `{0}: [{1}]` to `compare`",
            needed.name, needed.example
        ))
    };
    compared.into_iter().filter_map(sentence).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn told(target: &str, compared: &str, reported: Option<&str>) -> Vec<String> {
        let yaml =
            format!("{{ target: {target}, keys: 9, phases: [save], compare: {{ {compared} }} }}");
        unmet(&crate::parse(&yaml).unwrap(), &|_, _| {
            reported.map(str::to_owned)
        })
    }

    #[test]
    fn a_directive_is_named_if_it_works_in_no_variant() {
        for (compared, count) in [
            ("appendfsync: [no, always]", 1),
            ("appendfsync: [always]", 0),
            ("appendfsync: [no, always], appendonly: [no, yes]", 0),
            ("lfu-log-factor: [1, 9], policy: [lru]", 1),
            ("lfu-log-factor: [1, 9], policy: [lru, lfu]", 0),
            ("maxmemory-samples: [1, 9], policy: [random]", 1),
        ] {
            assert_eq!(told("embedded", compared, None).len(), count, "{compared}");
        }
    }

    #[test]
    fn a_running_server_is_judged_by_what_it_reports() {
        let target = "{ endpoint: { url: redis://localhost, allow: [config] } }";
        let counts = [None, Some("yes"), Some("no")]
            .map(|reported| told(target, "appendfsync: [no, always]", reported).len());
        assert_eq!(counts, [0, 0, 1]);
    }
}
