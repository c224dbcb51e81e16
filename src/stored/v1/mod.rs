//! Turns `cachebench.recording/1` into version 2.
//!
//! The migration works on JSON and uses no type of the model, so a change of the model needs no change here. It leaves alone what it
//! does not know, and the reader then reports that.

mod compared;
mod early_releases;
mod endpoint;
mod expectations;
mod notes;
mod outages;
mod plan;
mod traces;
mod unknown;
mod warnings;

use serde::Deserialize;
use serde_json::{Map, Value, json};

use crate::json::{each, items, set, take};

pub(crate) const SCHEMA: &str = "cachebench.recording/1";

/// A recording of version 2, as JSON.
pub(crate) struct Migrated {
    /// The recording with empty lists of repetitions.
    pub(crate) head: Value,
    /// The repetitions of each variant.
    pub(crate) repetitions: Vec<Vec<String>>,
}

#[derive(Deserialize)]
struct File {
    cells: Vec<Cell>,
    #[serde(flatten)]
    others: Map<String, Value>,
}

#[derive(Deserialize)]
struct Cell {
    repetitions: Vec<MigratedRepetition>,
    #[serde(flatten)]
    others: Map<String, Value>,
}

/// A tree of JSON takes many times the memory of its text, so only one repetition is a tree at any time.
#[derive(Deserialize)]
#[serde(from = "Value")]
struct MigratedRepetition {
    json: String,
    has_resident_memory: bool,
}

impl From<Value> for MigratedRepetition {
    fn from(mut repetition: Value) -> Self {
        unknown::expose_in_repetition(&mut repetition);
        each(&mut repetition, "/phases").for_each(move_entries_to_fields);
        outages::migrate(&mut repetition);
        Self {
            json: repetition.to_string(),
            has_resident_memory: early_releases::has_resident_memory(&repetition),
        }
    }
}

impl MigratedRepetition {
    fn into_json(self, is_embedded: bool) -> serde_json::Result<String> {
        if is_embedded && self.has_resident_memory {
            return early_releases::with_shared_memory(&self.json);
        }
        Ok(self.json)
    }
}

/// Fails only if `text` is no JSON with variants and their repetitions. Other damage shows when the result is read.
pub(crate) fn migrate(text: &[u8]) -> serde_json::Result<Migrated> {
    let file: File = serde_json::from_slice(text)?;
    let mut cells = Vec::new();
    let mut repetitions_by_cell = Vec::new();
    for mut cell in file.cells {
        cell.others.insert("repetitions".to_owned(), json!([]));
        cells.push(Value::Object(cell.others));
        repetitions_by_cell.push(cell.repetitions);
    }
    let mut head = Value::Object(file.others);
    set(&mut head, "cells", cells);
    warnings::migrate(&mut head);
    if let Some(plan) = head.get_mut("plan") {
        let servers = notes::take_json(plan, "compare.server");
        compared::migrate(plan);
        set(&mut head, "servers", servers.unwrap_or_default());
    }
    early_releases::mark_elements(&mut head);
    let mut repetitions = Vec::new();
    for (cell, own) in items(&head["cells"]).iter().zip(repetitions_by_cell) {
        let is_embedded = early_releases::is_embedded(&head, &cell["label"]);
        let texts = own
            .into_iter()
            .map(|repetition| repetition.into_json(is_embedded));
        repetitions.push(texts.collect::<Result<_, _>>()?);
    }
    Ok(Migrated { head, repetitions })
}

/// Version 1 has four results of a phase as the hits and misses of key spaces with names that no key space can have.
fn move_entries_to_fields(phase: &mut Value) {
    if let Some((_, missing)) = take_entry(phase, "(fields)") {
        set(phase, "missing_fields", missing);
    }
    if let Some((replayed, left_out)) = take_entry(phase, "(log)") {
        let all = replayed.saturating_add(left_out);
        set(phase, "left_out", json!({ "some": left_out, "all": all }));
    }
    if let Some((moved, stayed)) = take_entry(phase, "(moved keys)") {
        let all = moved.saturating_add(stayed);
        set(phase, "moved_keys", json!({ "some": moved, "all": all }));
    }
    if let Some((mean_us, longest_us)) = take_entry(phase, "(replica lag in microseconds)") {
        let lag =
            json!({ "mean": duration(mean_us), "longest": duration(longest_us), "observers": 1 });
        set(phase, "replica_lag", lag);
    }
}

/// Returns the hits and the misses of the entry.
fn take_entry(phase: &mut Value, name: &str) -> Option<(u64, u64)> {
    let spaces = phase.get_mut("reads_by_space")?;
    let entry = spaces.get(name)?;
    let hits = entry["hits"].as_u64()?;
    let misses = entry["misses"].as_u64()?;
    take(spaces, name);
    Some((hits, misses))
}

fn duration(microseconds: u64) -> Value {
    json!({ "secs": microseconds / 1_000_000, "nanos": microseconds % 1_000_000 * 1000 })
}
