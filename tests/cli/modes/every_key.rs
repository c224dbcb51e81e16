//! Draws workloads in which each key is present or absent. What `check` accepts makes no subcommand panic, print NaN or break its schema.

use std::collections::BTreeSet;
use std::fs;
use std::ops::Range;

use rand::rngs::Xoshiro256PlusPlus as Random;
use rand::{RngExt as _, SeedableRng as _};
use serde_json::Value;

use crate::common::{Kind, Server};
use crate::tool::{Ending, Place};

fn draw(template: &Value, random: &mut Random) -> Value {
    let list = |name: &str| template.get(name).and_then(Value::as_array);
    if let Some(choices) = list("one_of") {
        return draw(&choices[random.random_range(0..choices.len())], random);
    }
    if let Some(parts) = list("all_of") {
        return parts
            .iter()
            .flat_map(|part| draw(part, random).as_object().unwrap().clone())
            .collect();
    }
    match template {
        Value::Array(items) => items.iter().map(|item| draw(item, random)).collect(),
        Value::Object(map) => {
            let present = map.iter().filter_map(|(key, value)| {
                let name = key.trim_end_matches('?');
                random
                    .random_bool([1.0, 0.5, 0.1][key.len() - name.len()])
                    .then(|| (name, draw(value, random)))
            });
            present.collect()
        }
        other => other.clone(),
    }
}

/// Writes a workload for each seed, and returns the names of the files that `check` accepts.
fn accepted(place: &Place, server: &Server, seeds: Range<u64>) -> Vec<String> {
    let write = |name: &str, text: &str| fs::write(place.folder().join(name), text).unwrap();
    let rows =
        (0..40).map(|row| format!("k{},{row},50,{},9,1\n", row % 7, ["get", "set"][row % 2]));
    write(
        "trace.csv",
        &format!("key,time,size,op,ttl,count\n{}", rows.collect::<String>()),
    );
    write("sizes.csv", "100,7\n900,3\n");
    let text = include_str!("every_key.yaml")
        .replace("SERVER", server.url().trim_start_matches("redis://"));
    let template: Value = serde_saphyr::from_str(&text).unwrap();
    let mut files: Vec<_> = seeds
        .map(|seed| {
            let name = format!("{seed}.yaml");
            write(
                &name,
                &draw(&template["workload"], &mut Random::seed_from_u64(seed)).to_string(),
            );
            name
        })
        .collect();
    let checked = Ending::of(place.command("check --output-format json").args(&files));
    let checked: Value = serde_json::from_str(&checked.stdout).expect(&checked.stderr);
    let mut results = checked["files"].as_array().unwrap().iter();
    files.retain(|_| results.next().unwrap()["plan"].is_object());
    files
}

/// Adds the keys of the maps that `select` finds at any depth.
fn add_keys(value: &Value, select: fn(&Value) -> &Value, keys: &mut BTreeSet<String>) {
    keys.extend(
        select(value)
            .as_object()
            .into_iter()
            .flat_map(|map| map.keys().cloned()),
    );
    let inner = value.as_object().into_iter().flat_map(|map| map.values());
    inner
        .chain(value.as_array().into_iter().flatten())
        .for_each(|inner| add_keys(inner, select, keys));
}

#[test]
fn every_workload_key_is_drawn_in_a_valid_workload() {
    let place = Place::with("");
    let server = Server::start(Kind::Cachebench, &[]).unwrap();
    let mut known = BTreeSet::new();
    let mut drawn = BTreeSet::new();
    add_keys(
        &cachebench_workload::schema::workload(),
        |schema| &schema["properties"],
        &mut known,
    );
    for file in accepted(&place, &server, 0..2000) {
        add_keys(&place.json(&file), |value| value, &mut drawn);
    }
    assert_eq!(
        &known - &drawn,
        BTreeSet::new(),
        "add these keys to every_key.yaml"
    );
}

fn use_in_each_subcommand(seeds: Range<u64>) {
    let place = Place::with("");
    let server = Server::start(Kind::Cachebench, &[]).unwrap();
    let lines = [
        ("summary", "run FILE --out FILE-run"),
        ("summary", "report FILE-run --out FILE-report"),
        ("gate", "gate FILE --baseline FILE-run --out FILE-gate"),
        ("simulation", "simulate FILE --out FILE-simulation"),
        (
            "plan",
            "plan FILE --traffic 2x --database-limit 500/s --out FILE-plan",
        ),
        ("fit", "fit FILE --out fitted-FILE"),
    ];
    let files = accepted(&place, &server, seeds);
    let mut faults = Vec::new();
    for (schema, line) in lines {
        let schema =
            serde_json::from_str(&place.must_end(0, &format!("schema {schema}")).stdout).unwrap();
        let validator = jsonschema::validator_for(&schema).unwrap();
        let mut answers = 0;
        for file in &files {
            let ending = Ending::of(
                place
                    .command(&line.replace("FILE", file))
                    .args(["--output-format", "json"]),
            );
            let mut found = Vec::new();
            if !matches!(ending.code, Some(0..=4)) || ending.stderr.contains("bug in cachebench") {
                found.push(ending.stderr.clone());
            }
            found.extend(
                ending
                    .stdout
                    .lines()
                    .chain(ending.stderr.lines())
                    .filter(|line| line.contains("NaN"))
                    .map(str::to_owned),
            );
            if matches!(ending.code, Some(0 | 3)) {
                answers += 1;
                let answer = serde_json::from_str(&ending.stdout).expect(&ending.stderr);
                found.extend(
                    validator
                        .iter_errors(&answer)
                        .take(1)
                        .map(|error| format!("{}: {error:.200}", error.instance_path())),
                );
            }
            faults.extend(
                found
                    .first()
                    .map(|fault| format!("{line} with {}: {fault}", place.text(file))),
            );
        }
        assert!(answers > 0, "`{line}` has answered for no workload");
    }
    assert!(faults.is_empty(), "{}", faults.join("\n\n"));
}

#[test]
fn a_few_workloads_break_no_subcommand() {
    use_in_each_subcommand(0..6);
}

#[test]
fn many_workloads_break_no_subcommand() {
    use_in_each_subcommand(6..60);
}
