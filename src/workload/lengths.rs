//! Finds the keys whose lengths the metrics `peak_length` and `final_length` of a phase describe.

use std::ops::Range;

use cachebench_model::command_table::{Command, Flag, command_keys};
use cachebench_model::plan::{Argument, ArgumentPart, KeyChoice, Operation, Plan};

/// Each key costs the server up to 20 commands per second, which must stay a small part of a load.
const KEYS_MAX: u64 = 100;

/// An argument that names a key, and the numbers of the keys that it stands for.
pub type WatchedKeys = (Argument, Range<u64>);

/// The keys that the commands of a phase name. The error says what the phase needs for lengths.
pub fn watched_keys(plan: &Plan, phase: usize) -> Result<Vec<WatchedKeys>, &'static str> {
    let phase = plan
        .phases
        .get(phase)
        .filter(|phase| phase.search.is_none());
    let load = phase
        .and_then(|phase| phase.load())
        .filter(|load| load.recorded.is_none() && plan.existing_keys.is_none());
    let load =
        load.ok_or("lengths are not measured in a replay, in a search, or for `existing` keys")?;
    let mut all = Vec::new();
    for operation in &load.operations {
        let numbers = match operation
            .space
            .and_then(|space| plan.keys.spaces.get(space))
        {
            Some(space) => space.keys.clone(),
            None if operation.key == KeyChoice::New => 0..plan.keys.count,
            None => load.keys.clone(),
        };
        let arguments = command_keys::arguments(&operation.words);
        let places = operation.key_indices().unwrap_or_default().into_iter();
        for word in places.filter_map(|place| operation.words.get(arguments.get(place)?.0)) {
            let keys = keys_of(word, numbers.clone())?;
            if !all.contains(&keys) {
                all.push(keys);
            }
        }
    }
    if all.is_empty() || !plan.operations().any(may_add_elements) {
        return Err("give it a command for a collection, as in \"RPUSH {key} {value}\"");
    }
    let counts = all.iter().map(|(_, numbers)| numbers.end - numbers.start);
    if counts.fold(0, u64::saturating_add) > KEYS_MAX {
        return Err(
            "lengths are sampled for at most 100 keys, so give it fewer, as in keys: 0..100",
        );
    }
    Ok(all)
}

fn keys_of(word: &Argument, numbers: Range<u64>) -> Result<WatchedKeys, &'static str> {
    let Argument::One(parts) = word else {
        return Ok((Argument::One(vec![ArgumentPart::Key]), numbers));
    };
    let mut used = 0..1;
    for part in parts {
        match part {
            ArgumentPart::Text(_) => {}
            ArgumentPart::Key | ArgumentPart::KeyNumber(_) => used = numbers.clone(),
            _ => return Err("its keys have random names, so write {key} in their place"),
        }
    }
    Ok((word.clone(), used))
}

fn may_add_elements(operation: &Operation) -> bool {
    operation.writes_elements()
        || Command::named(operation.command()).is_some_and(|command| command.has(Flag::Scripting))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn counts(keys: u64, operations: &str) -> Result<Vec<u64>, &'static str> {
        let text =
            format!("keys: {keys}\nphases: [ mix: {{ count: 9, operations: {operations} }} ]");
        let all = watched_keys(crate::parse(&text).unwrap().first(), 0)?;
        Ok(all.iter().map(|(_, numbers)| numbers.end).collect())
    }

    #[test]
    fn each_named_key_is_watched_once() {
        let queue = "{ a: { share: 50%, send: 'RPUSH {key} x' }, b: { share: 50%, send: 'RPOPLPUSH {key} done' } }";
        assert_eq!(counts(99, queue), Ok(vec![99, 1]));
        assert!(
            counts(100, queue)
                .unwrap_err()
                .contains(&format!("at most {KEYS_MAX} keys"))
        );
        assert!(counts(1, "set").unwrap_err().contains("for a collection"));
    }
}
