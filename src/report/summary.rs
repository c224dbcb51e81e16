//! Puts the figures of a run together with its answer and its expectations, which are made from them.

use super::figures::{Figures, SCHEMA, variants_of};
use super::{expectations, headline};
use cachebench_model::recording::records::{Recording, Server};

impl Figures {
    /// Computes all numbers that a report about `recording` shows.
    pub fn new(recording: &Recording) -> Self {
        let variants = variants_of(recording);
        Self {
            schema: SCHEMA.to_owned(),
            workload: recording.first_plan().name.clone(),
            question: recording.first_plan().question.clone(),
            answer: headline::with_figures(recording, &variants).text(),
            outcome: recording.outcome.clone(),
            target: recording.of_all_servers(|server| server.target.clone()),
            server: recording.of_all_servers(Server::product),
            seed: recording.first_plan().seed,
            variants,
            expectations: expectations::rows(recording),
            warnings: recording.warning_sentences(),
            files: Vec::new(),
        }
    }
}
