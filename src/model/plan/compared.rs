//! Variants that differ in their load or their target, and therefore have plans of their own.
//!
//! All these plans list all variants, so an index means the same in each.

use std::sync::Arc;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::Plan;

pub use super::labels::SEPARATOR;

/// One entry of `compare`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Dimension {
    /// Such as `clients` or `maxmemory-policy`.
    pub name: String,
    /// The part of a variant's label for each value, such as `clients 4`.
    pub labels: Vec<String>,
    /// The values in their base unit. Empty unless all are numbers of one unit.
    pub numbers: Vec<f64>,
}

impl Dimension {
    pub const CLIENTS: &'static str = "clients";
    pub const PIPELINE: &'static str = "pipeline";
    pub const RATE: &'static str = "rate";
    pub const VALUES: &'static str = "values";
    pub const TTL: &'static str = "ttl";
    pub const CAPACITY: &'static str = "capacity";
    pub const TARGET: &'static str = "target";

    /// The settings whose values need plans of their own.
    pub const OF_THE_PLAN: [&'static str; 7] = [
        Self::CLIENTS,
        Self::PIPELINE,
        Self::RATE,
        Self::VALUES,
        Self::TTL,
        Self::CAPACITY,
        Self::TARGET,
    ];

    /// How the name of a setting of one key space begins, as in `keys.pages.ttl`.
    pub const OF_KEYS: &'static str = "keys.";

    /// Whether the values of the entry `name` need plans of their own.
    pub fn needs_plans(name: &str) -> bool {
        Self::OF_THE_PLAN.contains(&name) || name.starts_with(Self::OF_KEYS)
    }

    /// The name of an entry without its key space.
    pub fn setting(name: &str) -> &str {
        let own = name
            .strip_prefix(Self::OF_KEYS)
            .and_then(|path| path.rsplit('.').next());
        own.unwrap_or(name)
    }

    /// Whether the values are different tasks for a cache, and not different ways to do one task. None of them is the best then.
    pub fn is_load(&self) -> bool {
        let name = self.name.as_str();
        name == "maxmemory" || name != Self::TARGET && Self::needs_plans(name)
    }
}

/// The place of a variant in the comparison.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Position {
    /// The index of its value in each dimension.
    pub values: Vec<usize>,
    /// Its index in [`Plan::own_plans`]. Variants that differ only in directives share a plan.
    pub plan: usize,
}

/// What `compare` varies, if it has a setting of [`Dimension::OF_THE_PLAN`]. Otherwise both lists are empty.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Matrix {
    /// The entries of `compare`.
    pub dimensions: Vec<Dimension>,
    /// One for each variant.
    pub positions: Vec<Position>,
}

impl Matrix {
    /// The index of the value that a variant has in the dimension called `name`.
    pub fn value(&self, variant: usize, name: &str) -> Option<usize> {
        let dimension = self.dimensions.iter().position(|one| one.name == name)?;
        self.positions.get(variant)?.values.get(dimension).copied()
    }

    /// The label of a variant with only the dimensions that `is_wanted`.
    pub fn label(&self, variant: usize, is_wanted: impl Fn(&Dimension) -> bool) -> String {
        let values = self.positions.get(variant).into_iter();
        let parts = (self.dimensions.iter())
            .zip(values.flat_map(|position| &position.values))
            .filter(|(dimension, _)| is_wanted(dimension))
            .filter_map(|(dimension, value)| dimension.labels.get(*value).cloned());
        parts.collect::<Vec<_>>().join(SEPARATOR)
    }

    /// Whether `compare` lists more than one value for the setting `name`.
    pub fn varies(&self, name: &str) -> bool {
        let mut dimensions = self.dimensions.iter();
        dimensions.any(|one| Dimension::setting(&one.name) == name && one.labels.len() > 1)
    }

    /// Whether `compare` lists targets.
    pub fn has_targets(&self) -> bool {
        let mut dimensions = self.dimensions.iter();
        dimensions.any(|one| one.name == Dimension::TARGET)
    }
}

/// The plans of a workload that compares loads or targets.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Compared {
    /// What is compared, and the place of each variant in it.
    pub matrix: Matrix,
    /// The plans to which the positions of the matrix refer. None of them compares anything itself.
    pub plans: Vec<Plan>,
}

/// Stores the field `compared` of a plan.
pub(super) mod shared {
    use serde::de::Error as _;
    use serde::{Deserializer, Serializer};

    use super::{Arc, Compared, Deserialize, Plan, Serialize};

    pub(in crate::plan) fn serialize<S: Serializer>(
        compared: &Option<Arc<Compared>>,
        serializer: S,
    ) -> Result<S::Ok, S::Error> {
        compared.as_deref().serialize(serializer)
    }

    pub(in crate::plan) fn deserialize<'de, D: Deserializer<'de>>(
        deserializer: D,
    ) -> Result<Option<Arc<Compared>>, D::Error> {
        let Some(compared) = Option::<Compared>::deserialize(deserializer)? else {
            return Ok(None);
        };
        if compared.plans.is_empty() || compared.plans.iter().any(Plan::has_own_plans) {
            return Err(D::Error::custom(
                "`compared` needs plans that compare nothing themselves",
            ));
        }
        Ok(Some(Arc::new(compared)))
    }
}

static NO_MATRIX: Matrix = Matrix {
    dimensions: Vec::new(),
    positions: Vec::new(),
};

impl Plan {
    /// Combines the `plans` to which the positions of `matrix` refer. `None` without a plan.
    pub fn of_matrix(matrix: Matrix, mut plans: Vec<Self>) -> Option<Self> {
        let mut whole = plans.first()?.clone();
        let variants = whole.variants.iter_mut().zip(&matrix.positions);
        for (index, (variant, position)) in variants.enumerate() {
            if let Some(own) = plans
                .get(position.plan)
                .and_then(|one| one.variants.get(index))
            {
                variant.clone_from(own);
            }
        }
        for own in &mut plans {
            own.variants.clone_from(&whole.variants);
        }
        whole.compared = Some(Arc::new(Compared { matrix, plans }));
        Some(whole)
    }

    /// Whether `compare` has a setting of the load or the target.
    pub fn has_own_plans(&self) -> bool {
        self.compared.is_some()
    }

    pub fn matrix(&self) -> &Matrix {
        self.compared.as_ref().map_or(&NO_MATRIX, |one| &one.matrix)
    }

    /// The plan by which the variant with this index runs.
    pub fn of_variant(&self, variant: usize) -> &Self {
        let position = self.matrix().positions.get(variant);
        position
            .and_then(|position| self.own_plans().get(position.plan))
            .unwrap_or(self)
    }

    /// The plan without the other variants and their expectations.
    pub fn only_variant(&self, variant: usize) -> Self {
        let mut plan = self.of_variant(variant).clone();
        plan.variants = plan.variants.get(variant).cloned().into_iter().collect();
        plan.expect.retain(|one| one.variants.contains(&variant));
        plan.expect
            .iter_mut()
            .for_each(|one| one.variants = vec![0]);
        plan
    }

    pub fn of_label(&self, label: &str) -> &Self {
        let index = self.variants.iter().position(|one| one.label == label);
        index.map_or(self, |index| self.of_variant(index))
    }

    /// One plan for each combination of compared loads and targets, or only this plan if it compares none.
    pub fn own_plans(&self) -> &[Self] {
        (self.compared.as_ref()).map_or(std::slice::from_ref(self), |one| &one.plans)
    }

    /// Applies `change` to the plan of every variant.
    ///
    /// # Errors
    ///
    /// The first error of `change`.
    pub fn try_change_all<E>(
        &mut self,
        mut change: impl FnMut(&mut Self) -> Result<(), E>,
    ) -> Result<(), E> {
        let Some(Compared { matrix, mut plans }) = self.compared.as_deref().cloned() else {
            return change(self);
        };
        plans.iter_mut().try_for_each(change)?;
        if let Some(whole) = Self::of_matrix(matrix, plans) {
            *self = whole;
        }
        Ok(())
    }

    /// Like [`Self::try_change_all`], for a change that cannot fail.
    pub fn change_all(&mut self, mut change: impl FnMut(&mut Self)) {
        let Ok(()) = self.try_change_all(|plan| {
            change(plan);
            Ok::<(), std::convert::Infallible>(())
        });
    }
}
