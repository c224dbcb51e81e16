//! Changes between the plans of variants that differ in their load or their target.

use super::Run;
use cachebench_model::plan::Plan;
use cachebench_model::plan::compared::{Dimension, Matrix};
use cachebench_model::recording::records::Server;

/// The plans of all variants, and what a run has found out for each. The [`Run`] itself holds that for the current plan.
#[derive(Default)]
pub(super) struct OwnPlans<'a> {
    /// Empty if all variants have the same plan.
    plans: &'a [Plan],
    matrix: Matrix,
    /// A variant of the current plan.
    current: usize,
    /// By the index of the target.
    servers: Vec<Option<Server>>,
}

impl<'a> OwnPlans<'a> {
    pub(super) fn new(matrix: Matrix, plans: &'a [Plan]) -> Self {
        Self {
            plans,
            matrix,
            current: 0,
            servers: vec![None; plans.len()],
        }
    }

    /// The indices of the plan and of the target of a variant.
    fn indices(&self, variant: usize) -> Option<(usize, usize)> {
        let plan = self.matrix.positions.get(variant)?.plan;
        let target = self.matrix.value(variant, Dimension::TARGET).unwrap_or(0);
        (plan.max(target) < self.plans.len()).then_some((plan, target))
    }
}

impl<'a> Run<'a> {
    /// Makes the plan of `variant` the current one.
    pub(super) fn use_plan_of(&mut self, variant: usize) {
        let own = &mut self.own_plans;
        let (Some(before), Some((plan, target))) = (own.indices(own.current), own.indices(variant))
        else {
            return;
        };
        own.servers[before.1] = self.server.take();
        self.server = own.servers[target].clone();
        self.plan = &own.plans[plan];
        own.current = variant;
    }

    pub(super) fn all_plans(&self) -> Vec<&'a Plan> {
        match self.own_plans.plans {
            [] => vec![self.plan],
            plans => plans.iter().collect(),
        }
    }

    /// Calls `step` once with each plan as the current one. Afterwards, the first plan is the current one.
    pub(super) fn with_each_plan<E>(
        &mut self,
        mut step: impl FnMut(&mut Self) -> Result<(), E>,
    ) -> Result<(), E> {
        for plan in 0..self.all_plans().len() {
            let mut positions = self.own_plans.matrix.positions.iter();
            let variant = positions.position(|one| one.plan == plan);
            self.use_plan_of(variant.unwrap_or(0));
            step(self)?;
        }
        self.use_plan_of(0);
        Ok(())
    }

    /// Returns the server of each compared target that was reached. The first one becomes the server of the run.
    pub(super) fn take_servers(&mut self) -> Vec<Option<Server>> {
        self.use_plan_of(0);
        let dimensions = self.own_plans.matrix.dimensions.iter();
        let targets = dimensions.filter(|one| one.name == Dimension::TARGET);
        let count = targets.map(|one| one.labels.len()).sum();
        self.own_plans.servers.drain(..).take(count).collect()
    }
}
