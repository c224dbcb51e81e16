//! What a plan says about its requests beyond the fields of a [`Job`](super::Job), which programs build with struct literals.

use std::sync::Arc;

use super::error::LoadError;
use crate::model::plan::{Cycle, KeyTraffic, PhaseOptions, Plan, ValueFile};
use crate::requests::phase::own_data::OwnData;
use crate::requests::phase::value_file;
use crate::requests::traffic::Texts;

#[derive(Debug, Default)]
pub(crate) struct PlanDetails {
    /// The traffic of the key spaces, if the plan has `traffic` phases.
    pub(super) key_traffic: Option<KeyTraffic>,
    phases: Vec<PhaseOptions>,
    /// For each phase its cycle, if it has one.
    pub(super) cycles: Vec<Option<Cycle>>,
    /// Whether the keys were written by others, so that nothing is known about their values.
    pub(super) reads_existing_keys: bool,
    pub(super) data: Arc<OwnData>,
}

impl PlanDetails {
    /// # Errors
    ///
    /// When a file with values cannot be read.
    pub(crate) fn of(plan: &Plan) -> Result<Self, LoadError> {
        let values = plan.value_options();
        let read = |file: &ValueFile| Ok((file.keys.clone(), value_file::read(file)?));
        let files: Result<_, String> = values.files.iter().map(read).collect();
        Ok(Self {
            key_traffic: plan.key_traffic(),
            cycles: plan.cycles(),
            phases: plan.all_phase_options().collect(),
            reads_existing_keys: plan.reads_existing_keys(),
            data: Arc::new(OwnData {
                names: plan
                    .found_keys()
                    .map(|names| Texts::of(names.iter().map(Vec::as_slice))),
                new_each_write: values.new_each_write,
                files: files.map_err(LoadError::Trace)?,
            }),
        })
    }

    pub(super) fn phase(&self, phase: u64) -> PhaseOptions {
        self.phases.get(phase as usize).cloned().unwrap_or_default()
    }
}
