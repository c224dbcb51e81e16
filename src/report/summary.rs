//! Puts the figures of a run together with its answer and its expectations, which are made from them.

use super::figures::{Figures, SCHEMA, variants_of};
use super::{expectations, headline};
use cachebench_model::recording::records::{Recording, Server};

impl Figures {
    /// Computes all numbers that a report about `recording` shows.
    pub fn new(recording: &Recording) -> Self {
        Self {
            schema: SCHEMA.to_owned(),
            workload: recording.first_plan().name.clone(),
            question: recording.first_plan().question.clone(),
            answer: headline::of(recording).text(),
            outcome: recording.outcome.clone(),
            target: recording.of_all_servers(|server| server.target.clone()),
            server: recording.of_all_servers(Server::product),
            seed: recording.first_plan().seed,
            variants: variants_of(recording),
            expectations: recording
                .expectations
                .iter()
                .map(|verdict| expectations::row(recording, verdict))
                .collect(),
            warnings: super::warnings::all(recording)
                .iter()
                .map(ToString::to_string)
                .collect(),
            files: Vec::new(),
        }
    }
}
