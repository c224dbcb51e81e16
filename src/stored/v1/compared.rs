//! Gives each compared load or target its whole plan. Version 1 has the plan of the first variant, and notes with what each plan changes
//! in it.

use serde_json::{Value, json};

use super::{notes, plan};
use crate::json::{set, take};

/// No release has run more variants. Each plan is a copy of the first, so a small file could otherwise take all memory.
const PLANS_MAX: usize = 256;

/// Migrates `whole` and the plans that it compares.
pub(super) fn migrate(whole: &mut Value) {
    notes::remove(whole, "compare.password");
    let compared = take_compared(whole);
    plan::migrate(whole);
    if let Some(compared) = compared {
        set(whole, "compared", compared);
    }
}

/// If one of the notes is damaged, all stay and so become unknown settings.
fn take_compared(whole: &mut Value) -> Option<Value> {
    let mut base = whole.clone();
    let dimensions = notes::take_json(&mut base, "compare.setting")?;
    let positions = notes::take_json(&mut base, "compare.variant")?;
    let patches = notes::take_json(&mut base, "compare.changes")?;
    if !(1..=PLANS_MAX).contains(&patches.len()) {
        return None;
    }
    let mut plans = Vec::new();
    for patch in patches {
        let mut own = base.clone();
        apply(&mut own, patch);
        set(&mut own, "cells", base["cells"].clone());
        plan::migrate(&mut own);
        plans.push(own);
    }
    *whole = base;
    Some(json!({ "matrix": { "dimensions": dimensions, "positions": positions }, "plans": plans }))
}

/// Applies a JSON Merge Patch (RFC 7386). Unlike there, an object whose keys are indices changes single items of a list.
fn apply(base: &mut Value, patch: Value) {
    match patch {
        Value::Object(changes) if base.is_object() => {
            for (name, change) in changes {
                let mut field = take(base, &name).unwrap_or_default();
                if !change.is_null() {
                    apply(&mut field, change);
                    set(base, &name, field);
                }
            }
        }
        Value::Object(changes) if base.is_array() => {
            for (index, change) in changes {
                if let Ok(index) = index.parse::<usize>()
                    && let Some(item) = base.get_mut(index)
                {
                    apply(item, change);
                }
            }
        }
        other => *base = other,
    }
}
