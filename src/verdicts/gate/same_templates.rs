//! Recognizes one command template in the different forms that two plans can have of it.

use std::collections::{BTreeMap, BTreeSet};

use cachebench_model::plan::outside_files::placeholder;
use cachebench_model::plan::{Load, Plan, chain, elements, hide_scripts, texts_mut};
use serde_json::json;

/// Hides the scripts in `plan` that either of the two plans hides.
pub(super) fn hide_as_in(plan: &mut Plan, beside: &Plan) {
    let mut others = beside.phases.clone();
    hide_scripts(&beside.outside_files, &mut others);
    hide_scripts(&plan.outside_files, &mut plan.phases);
    let known: BTreeSet<&String> = texts_mut(&mut others).map(|text| &*text).collect();
    for text in texts_mut(&mut plan.phases) {
        let hidden = placeholder(text);
        if known.contains(&hidden) {
            *text = hidden;
        }
    }
}

/// Makes a stored plan fit to be run again beside `current`, which has the text of hidden scripts.
pub fn renew(stored: &mut Plan, current: &Plan) {
    let mut phases = current.phases.clone();
    let texts: BTreeMap<_, _> = texts_mut(&mut phases)
        .map(|text| (placeholder(text), text))
        .collect();
    for text in texts_mut(&mut stored.phases) {
        if let Some(script) = texts.get(text) {
            text.clone_from(script);
        }
    }
    stored.outside_files.clone_from(&current.outside_files);
    renew_elements(stored, current);
    stored.has_early_elements &= current.has_early_elements;
}

/// Gives an early plan the operations of `later` where they differ only in the meaning of `{field}` and `{member}`.
pub(super) fn renew_elements(early: &mut Plan, later: &Plan) {
    if !early.has_early_elements || later.has_early_elements {
        return;
    }
    for (old, new) in early.loads_mut().zip(later.loads()) {
        if differ_only_in_elements(old, new) {
            old.operations.clone_from(&new.operations);
            old.options.commands.clone_from(&new.options.commands);
            old.options
                .chosen_by_key
                .clone_from(&new.options.chosen_by_key);
        }
    }
}

/// Whether the releases of the two plans have named other elements.
pub(super) fn have_other_elements(early: &Plan, later: &Plan) -> bool {
    let words = |plan: &Plan| -> Vec<_> {
        let all = plan.operations().flat_map(|operation| &operation.words);
        all.filter(|word| elements::named_by(word).is_some())
            .cloned()
            .collect()
    };
    words(early) != words(later)
}

fn differ_only_in_elements(old: &Load, new: &Load) -> bool {
    let [before, now] = [old, new].map(|load| -> BTreeSet<_> {
        let words = load
            .operations
            .iter()
            .flat_map(|operation| &operation.words);
        words
            .filter_map(|word| elements::named_by(word)?.1)
            .map(|range| (range.start, range.end))
            .collect()
    });
    // Each release keeps a range that the workload spells out.
    let keeps_ranges = before.is_subset(&now) || now.is_subset(&before);
    let [before, now] = [old, new].map(shares_of_requests);
    keeps_ranges
        && before.keys().eq(now.keys())
        && before
            .values()
            .zip(now.values())
            .all(|(old, new)| (old - new).abs() < 1e-9)
}

/// The share of each kind of request, whichever elements it names. The copies of an operation for several key spaces count as one.
fn shares_of_requests(load: &Load) -> BTreeMap<String, f64> {
    let command = |index: usize| {
        let operation = load.operations.get(index)?;
        let words: Vec<_> = operation
            .words
            .iter()
            .map(|word| {
                elements::named_by(word).map_or_else(|| json!(word), |(kind, _)| json!(kind))
            })
            .collect();
        let follows = operation.follow.map(|follow| follow.when);
        Some(json!([
            words,
            operation.effect,
            operation.key,
            follows,
            load.options.command(index)
        ]))
    };
    let mut shares = BTreeMap::new();
    for (index, operation) in load.operations.iter().enumerate() {
        if operation.share > 0.0 {
            let is_copy = load
                .options
                .chosen_by_key
                .iter()
                .any(|copies| copies.contains(&index));
            let space = if is_copy { None } else { operation.space };
            let commands: Vec<_> = chain(&load.operations, index, |_| true)
                .map(command)
                .collect();
            *shares
                .entry(json!([space, commands]).to_string())
                .or_default() += operation.share;
        }
    }
    shares
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::gate::comparable::of_plans;
    use cachebench_model::plan::outside_files::{OutsideFile, Role};

    fn plan(keys: &str, template: &str) -> Plan {
        let phases =
            format!("[mix: {{ count: 9, operations: {{ '{template}': 30%, del: 70% }} }}]");
        cachebench_workload::parse(&format!("keys: {keys}\nphases: {phases}"))
            .unwrap()
            .first()
            .clone()
    }

    fn are_comparable(first: &Plan, other: &Plan) -> bool {
        let is_same = of_plans(first, other).is_empty();
        assert_eq!(of_plans(other, first).is_empty(), is_same);
        is_same
    }

    #[test]
    fn only_the_new_meaning_of_elements_is_excused() {
        let spaces = "{ a: { count: 5, type: hash SIZE }, b: { count: 9, type: hash SIZE } }";
        let board = "{ count: 5, type: zset SIZE }";
        for (keys, before, now, is_same) in [
            (
                spaces,
                "HSTRLEN {key} {field}",
                "HSTRLEN {key} {field}",
                true,
            ),
            (
                board,
                "ZREVRANK {key} {member}",
                "ZREVRANK {key} {member}",
                true,
            ),
            (
                board,
                "ZREVRANK {key} {member:0..7}",
                "ZREVRANK {key} {member:0..7}",
                true,
            ),
            (
                board,
                "ZREVRANK {key} {member:0..7}",
                "ZREVRANK {key} {member}",
                false,
            ),
            (
                board,
                "ZREVRANK {key} {member}",
                "ZMSCORE {key} {member}",
                false,
            ),
        ] {
            // Without `elements`, a template still has its early meaning.
            let mut early = plan(&keys.replace("SIZE", ""), before);
            let later = plan(&keys.replace("SIZE", ", elements: 40"), now);
            assert!(!are_comparable(&early, &later), "{before}");
            early.has_early_elements = true;
            assert_eq!(are_comparable(&early, &later), is_same, "{before}, {now}");
        }
    }

    #[test]
    fn a_hidden_script_is_compared_by_its_hash() {
        let shown = plan("5", "EVAL return(1) 0");
        let mut hidden = shown.clone();
        hidden.outside_files.push(OutsideFile {
            path: "../a.lua".into(),
            role: Role::Script("return(1)".to_owned()),
        });
        let mut stored = hidden.clone();
        stored.mask();
        assert!(!format!("{stored:?}").contains("return"));
        assert!(are_comparable(&stored, &shown) && are_comparable(&stored, &hidden));
        assert!(!are_comparable(&stored, &plan("5", "EVAL return(2) 0")));
        renew(&mut stored, &hidden);
        assert_eq!(stored, hidden);
    }
}
