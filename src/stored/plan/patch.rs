//! The differences between two JSON documents, as a stored plan has them for each compared variant.

use serde_json::Value;

/// What must change in `base` to give `other`, as a JSON Merge Patch (RFC 7386). Unlike there, a list that keeps its length is changed
/// like an object whose keys are the indices.
pub(super) fn changes(base: &Value, other: Value) -> Value {
    match (base, other) {
        (Value::Object(base), Value::Object(other)) => {
            let removed = base.keys().filter(|key| !other.contains_key(*key));
            let mut all: serde_json::Map<_, _> =
                removed.map(|key| (key.clone(), Value::Null)).collect();
            for (key, value) in other {
                if base.get(&key) != Some(&value) {
                    let changed = changes(base.get(&key).unwrap_or(&Value::Null), value);
                    all.insert(key, changed);
                }
            }
            Value::Object(all)
        }
        (Value::Array(base), Value::Array(other)) if base.len() == other.len() => {
            let pairs = base.iter().zip(other).enumerate();
            let differing = pairs.filter(|(_, (before, now))| *before != now);
            let changed =
                differing.map(|(index, (before, now))| (index.to_string(), changes(before, now)));
            Value::Object(changed.collect())
        }
        (_, other) => other,
    }
}

pub(super) fn apply(base: &mut Value, changes: Value) {
    match (base, changes) {
        (Value::Object(base), Value::Object(changes)) => {
            for (key, change) in changes {
                if change.is_null() {
                    base.remove(&key);
                } else {
                    apply(base.entry(key).or_insert(Value::Null), change);
                }
            }
        }
        (Value::Array(base), Value::Object(changes)) => {
            for (index, change) in changes {
                if let Some(item) = index.parse().ok().and_then(|at: usize| base.get_mut(at)) {
                    apply(item, change);
                }
            }
        }
        (base, other) => *base = other,
    }
}
