//! The servers of a run that compares targets.

use super::records::{Recording, Server};
use crate::plan::Dimension;
use cachebench_support::lists::distinct;

impl Recording {
    pub(super) fn change_servers(&mut self, change: impl Fn(&mut Server)) {
        (self.servers.iter_mut().flatten())
            .chain([&mut self.server])
            .for_each(change);
    }

    /// The servers that were measured, each with its label in `compare`. Empty if the run compares no targets.
    pub fn compared_servers(&self) -> Vec<(String, Server)> {
        let labels = self.experiment.dimension(Dimension::TARGET).labels;
        let servers = labels.into_iter().zip(self.servers.iter().cloned());
        servers
            .filter_map(|(label, server)| Some((label, server?)))
            .collect()
    }

    /// Lists what `text` says about each server, without repetitions.
    pub fn of_all_servers(&self, text: impl Fn(&Server) -> String) -> String {
        let compared = self.compared_servers();
        let others = compared.iter().map(|(_, server)| server);
        let texts = distinct([&self.server].into_iter().chain(others).map(text));
        let has_commas = texts.iter().any(|text| text.contains(", "));
        texts.join(if has_commas { "; " } else { ", " })
    }

    /// The server of the variant with this label.
    pub fn server_of(&self, label: &str) -> &Server {
        let own = || {
            let variant = self.experiment.index_of(label)?;
            let target = self.experiment.value(variant, Dimension::TARGET)?;
            self.servers.get(target)?.as_ref()
        };
        own().unwrap_or(&self.server)
    }

    /// A recording without results that has only the variant with this index, and its server.
    pub fn setup_of(&self, variant: usize) -> Self {
        let record = self.variants.get(variant);
        let planned = record.and_then(|record| self.experiment.index_of(&record.label));
        let experiment = self.experiment.only_variant(planned.unwrap_or(variant));
        Self {
            schema: self.schema.clone(),
            cachebench: self.cachebench.clone(),
            started_at: self.started_at.clone(),
            command: self.command.clone(),
            outcome: self.outcome.clone(),
            server: self.server_of(&experiment.variants[0].label).clone(),
            experiment,
            servers: Vec::new(),
            machine: self.machine.clone(),
            parts: self.parts.clone(),
            merged: self.merged.clone(),
            variants: Vec::new(),
            expectations: Vec::new(),
            warnings: Vec::new(),
            seed_variation: Vec::new(),
        }
    }
}
