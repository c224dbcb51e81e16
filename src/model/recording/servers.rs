//! The servers of a run that compares targets.

use std::borrow::Cow;

use super::records::{Recording, Server};
use crate::plan::compared::Dimension;
use cachebench_support::lists::distinct;

impl Recording {
    pub(super) fn change_servers(&mut self, change: impl Fn(&mut Server)) {
        (self.servers.iter_mut().flatten())
            .chain([&mut self.server])
            .for_each(change);
    }

    /// The servers that were measured, each with its label in `compare`. Empty if the run compares no targets.
    pub fn compared_servers(&self) -> Vec<(String, Server)> {
        let dimensions = self.plan.matrix().dimensions.iter();
        let labels = dimensions
            .filter(|one| one.name == Dimension::TARGET)
            .flat_map(|one| one.labels.iter().cloned());
        let servers = labels.zip(self.servers.iter().cloned());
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
            let variant = self
                .plan
                .variants
                .iter()
                .position(|one| one.label == label)?;
            let target = self.plan.matrix().value(variant, Dimension::TARGET)?;
            self.servers.get(target)?.as_ref()
        };
        own().unwrap_or(&self.server)
    }

    /// A recording without results whose plan and server are those of the variant with this index. If all variants have the same, it
    /// is this recording.
    pub fn setup_of(&self, variant: usize) -> Cow<'_, Self> {
        let Some(record) = self
            .variants
            .get(variant)
            .filter(|_| self.plan.has_own_plans())
        else {
            return Cow::Borrowed(self);
        };
        Cow::Owned(Self {
            schema: self.schema.clone(),
            cachebench: self.cachebench.clone(),
            started_at: self.started_at.clone(),
            command: self.command.clone(),
            outcome: self.outcome.clone(),
            plan: self.plan.of_label(&record.label).clone(),
            server: self.server_of(&record.label).clone(),
            servers: Vec::new(),
            machine: self.machine.clone(),
            parts: self.parts.clone(),
            merged: self.merged.clone(),
            variants: Vec::new(),
            expectations: Vec::new(),
            warnings: Vec::new(),
            seed_variation: Vec::new(),
        })
    }
}
