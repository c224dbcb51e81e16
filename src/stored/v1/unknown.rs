//! Finds the unknown fields that the reader would not see: those in parts that the migration replaces, and those in parts that serde
//! reads with `flatten`. Each becomes a field of its plan or its repetition, under a name such as `expect.left.colour`.

use serde_json::Value;

use crate::json::set;

/// The path of a part, in which `*` stands for each item or field, and the fields that such a part has in version 1.
type Part = (&'static str, &'static [&'static str]);

const SIDE: &[&str] = &["metric", "number"];
const METRIC: &[&str] = &["phase", "operation", "space", "group_survival"];
const NODE: &[&str] = &["master", "replica"];

#[rustfmt::skip]
const IN_PLAN: [Part; 13] = [
    ("expect.*.left", SIDE),
    ("expect.*.right", SIDE),
    ("expect.*.left.metric", METRIC),
    ("expect.*.right.metric", METRIC),
    ("handled_phases.*", &["phase", "commands", "checks"]),
    ("traces.*", &["phase", "files", "time", "format"]),
    ("target.endpoint.address", &["tcp", "unix"]),
    ("target.endpoint.address.tcp", &["host", "port"]),
    ("events.*.deed", &["kill", "restart", "failover", "pause", "partition", "migrate_slots"]),
    ("events.*.deed.migrate_slots", &["from", "to", "slots", "atomic"]),
    ("events.*.deed.migrate_slots.slots", &["start", "end"]),
    ("events.*.deed.migrate_slots.from", NODE),
    ("events.*.deed.migrate_slots.to", NODE),
];

/// The places in a plan that describe values.
const VALUES: [&str; 4] = [
    "values",
    "keys.spaces.*.values",
    "phase_values.*.own",
    "phases.*.action.load.fan_out.messages",
];

#[rustfmt::skip]
const IN_VALUES: [Part; 4] = [
    ("sized", &["fixed", "uniform", "lognormal", "histogram", "contents", "verify"]),
    ("sized.uniform", &["min", "max"]),
    ("sized.lognormal", &["median", "sigma", "max"]),
    ("sized.histogram.*", &["size", "weight"]),
];

#[rustfmt::skip]
const IN_REPETITION: [Part; 5] = [
    ("events.*.recoveries.*", &["node", "first_success_s", "old_rate_s"]),
    ("phases.*.outages.*", &["at_s", "length_s", "has_ended", "kind", "old_rate_s", "new_master_s", "requests"]),
    ("phases.*.outages.*.requests", &["in_time", "late", "failed", "limit_s", "latest_s"]),
    ("phases.*.reads_by_space.*", &["hits", "misses"]),
    ("phases.*.stalls.list.*", &[
        "at_s", "ended_s", "length_s", "longest_wait_s", "node", "is_separate",
        "cause", "detail", "sender", "client", "is_partial", "is_likely", "has_directive",
    ]),
];

pub(super) fn expose_in_plan(plan: &mut Value) {
    for (path, known) in IN_PLAN {
        expose(plan, path, known);
    }
    for place in VALUES {
        for (path, known) in IN_VALUES {
            expose(plan, &format!("{place}.{path}"), known);
        }
    }
}

pub(super) fn expose_in_repetition(repetition: &mut Value) {
    for (path, known) in IN_REPETITION {
        expose(repetition, path, known);
    }
}

/// Moves the fields that are not `known` from the parts at `path` to their `owner`.
pub(super) fn expose(owner: &mut Value, path: &str, known: &[&str]) {
    let mut unknown = Vec::new();
    for part in parts_at(owner, path) {
        if let Value::Object(fields) = part {
            fields.retain(|name, value| {
                let is_known = known.contains(&name.as_str());
                if !is_known {
                    unknown.push((name.clone(), value.take()));
                }
                is_known
            });
        }
    }
    let prefix = path.replace(".*", "");
    for (name, value) in unknown {
        set(owner, &format!("{prefix}.{name}"), value);
    }
}

fn parts_at<'a>(owner: &'a mut Value, path: &str) -> Vec<&'a mut Value> {
    let mut parts = vec![owner];
    for step in path.split('.') {
        let mut inner = Vec::new();
        for part in parts {
            match (step, part) {
                ("*", Value::Array(items)) => inner.extend(items),
                ("*", Value::Object(fields)) => inner.extend(fields.values_mut()),
                (name, part) => inner.extend(part.get_mut(name)),
            }
        }
        parts = inner;
    }
    parts
}
