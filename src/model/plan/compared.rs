//! Variants that differ in their load or their target, and therefore have plans of their own.
//!
//! The plan of the workload is that of its first variant. Its notes have what the others change in it, and [`Plan::of_variant`]
//! puts their plans together. All these plans list all variants, so an index means the same in each.

use std::borrow::Cow;

use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::{Plan, Target};

/// The text between the parts of a variant's label, as in `masters 3 / allkeys-lru`.
pub(crate) const SEPARATOR: &str = " / ";

/// The beginning of the keys of all notes about the comparison as a whole.
const ALL: &str = "compare.";
const DIMENSION: &str = "compare.setting";
const POSITION: &str = "compare.variant";
const CHANGES: &str = "compare.changes";
/// A serialized plan has no password. [`Plan::masked`] removes these notes.
const PASSWORD: &str = "compare.password";

/// One entry of `compare`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct Dimension {
    /// Such as `clients` or `maxmemory-policy`.
    pub(crate) name: String,
    /// The part of a variant's label for each value, such as `clients 4`.
    pub(crate) labels: Vec<String>,
    /// The values in their base unit. Empty unless all are numbers of one unit.
    pub(crate) numbers: Vec<f64>,
}

impl Dimension {
    pub(crate) const CLIENTS: &'static str = "clients";
    pub(crate) const PIPELINE: &'static str = "pipeline";
    pub(crate) const RATE: &'static str = "rate";
    pub(crate) const VALUES: &'static str = "values";
    pub(crate) const TTL: &'static str = "ttl";
    pub(crate) const CAPACITY: &'static str = "capacity";
    pub(crate) const TARGET: &'static str = "target";

    /// The settings whose values need plans of their own.
    pub(crate) const OF_THE_PLAN: [&'static str; 7] = [
        Self::CLIENTS,
        Self::PIPELINE,
        Self::RATE,
        Self::VALUES,
        Self::TTL,
        Self::CAPACITY,
        Self::TARGET,
    ];

    /// Whether the values are different tasks for a cache, and not different ways to do one task. None of them is the best then.
    pub(crate) fn is_load(&self) -> bool {
        let name = self.name.as_str();
        name == "maxmemory" || name != Self::TARGET && Self::OF_THE_PLAN.contains(&name)
    }
}

/// The place of a variant in the comparison.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Position {
    /// The index of its value in each dimension.
    pub(crate) values: Vec<usize>,
    /// Its index in [`Plan::own_plans`]. Variants that differ only in directives share a plan.
    pub(crate) plan: usize,
}

/// What `compare` varies, if it has a setting of [`Dimension::OF_THE_PLAN`]. Otherwise both lists are empty.
#[derive(Debug, Clone, Default, PartialEq)]
pub(crate) struct Matrix {
    pub(crate) dimensions: Vec<Dimension>,
    /// One for each variant.
    pub(crate) positions: Vec<Position>,
}

impl Matrix {
    /// The index of the value that a variant has in the dimension called `name`.
    pub(crate) fn value(&self, variant: usize, name: &str) -> Option<usize> {
        let dimension = self.dimensions.iter().position(|one| one.name == name)?;
        self.positions.get(variant)?.values.get(dimension).copied()
    }

    /// The label of a variant with only the dimensions that `is_wanted`.
    pub(crate) fn label(&self, variant: usize, is_wanted: impl Fn(&Dimension) -> bool) -> String {
        let values = self.positions.get(variant).into_iter();
        let parts = (self.dimensions.iter())
            .zip(values.flat_map(|position| &position.values))
            .filter(|(dimension, _)| is_wanted(dimension))
            .filter_map(|(dimension, value)| dimension.labels.get(*value).cloned());
        parts.collect::<Vec<_>>().join(SEPARATOR)
    }

    /// Whether the dimension called `name` has several values.
    pub(crate) fn varies(&self, name: &str) -> bool {
        let mut dimensions = self.dimensions.iter();
        dimensions.any(|one| one.name == name && one.labels.len() > 1)
    }
}

impl Plan {
    /// Combines the `plans` to which the positions of `matrix` refer. `None` without a plan.
    pub(crate) fn of_matrix(matrix: &Matrix, plans: &[Self]) -> Option<Self> {
        let first = plans.first()?;
        let (mut whole, base) = (first.clone(), first.as_json());
        let variants = whole.variants.iter_mut().zip(&matrix.positions);
        for (index, (variant, position)) in variants.enumerate() {
            if let Some(own) = plans
                .get(position.plan)
                .and_then(|one| one.variants.get(index))
            {
                variant.clone_from(own);
            }
        }
        for dimension in &matrix.dimensions {
            whole.keep_json(DIMENSION, dimension);
        }
        for position in &matrix.positions {
            whole.keep_json(POSITION, position);
        }
        for plan in plans {
            whole.keep_json(CHANGES, &changes(&base, plan.as_json()));
            whole.keep(
                PASSWORD,
                plan.target.endpoint().map_or("", |one| &one.password),
            );
        }
        Some(whole)
    }

    /// Whether `compare` has a setting of the load or the target.
    pub(crate) fn has_own_plans(&self) -> bool {
        self.kept(CHANGES).next().is_some()
    }

    pub(crate) fn matrix(&self) -> Matrix {
        Matrix {
            dimensions: self.kept_json(DIMENSION).collect(),
            positions: self.kept_json(POSITION).collect(),
        }
    }

    /// The plan by which the variant with this index runs.
    pub(crate) fn of_variant(&self, variant: usize) -> Cow<'_, Self> {
        let position = self.kept(POSITION).nth(variant);
        let position = position.and_then(|text| serde_json::from_str::<Position>(text).ok());
        let own = position.and_then(|position| self.own_plan(position.plan));
        own.map_or(Cow::Borrowed(self), Cow::Owned)
    }

    /// Like [`Self::of_variant`], for the variant with this label.
    pub(crate) fn of_label(&self, label: &str) -> Cow<'_, Self> {
        let index = self.variants.iter().position(|one| one.label == label);
        index.map_or(Cow::Borrowed(self), |index| self.of_variant(index))
    }

    /// The different plans of all variants. There is at least one.
    pub(crate) fn own_plans(&self) -> Vec<Cow<'_, Self>> {
        let own = |index| self.own_plan(index).map_or(Cow::Borrowed(self), Cow::Owned);
        (0..self.kept(CHANGES).count().max(1)).map(own).collect()
    }

    /// Applies `change` to the plan of every variant.
    ///
    /// # Errors
    ///
    /// The first error of `change`.
    pub(crate) fn try_change_all<E>(
        &mut self,
        mut change: impl FnMut(&mut Self) -> Result<(), E>,
    ) -> Result<(), E> {
        if !self.has_own_plans() {
            return change(self);
        }
        let count = self.kept(CHANGES).count();
        let own = |index| {
            self.own_plan(index)
                .unwrap_or_else(|| self.without_matrix())
        };
        let mut plans: Vec<Self> = (0..count).map(own).collect();
        plans.iter_mut().try_for_each(change)?;
        if let Some(mut whole) = Self::of_matrix(&self.matrix(), &plans) {
            let is_written_again = |note: &&String| {
                let mut keys = [DIMENSION, POSITION, CHANGES, PASSWORD].into_iter();
                keys.any(|key| Self::is_note_about(note, key))
            };
            let of_all = self
                .notes
                .iter()
                .filter(|note| Self::is_note_about(note, ALL));
            whole
                .notes
                .extend(of_all.filter(|note| !is_written_again(note)).cloned());
            *self = whole;
        }
        Ok(())
    }

    /// Like [`Self::try_change_all`], for a change that cannot fail.
    pub(crate) fn change_all(&mut self, mut change: impl FnMut(&mut Self)) {
        let Ok(()) = self.try_change_all(|plan| {
            change(plan);
            Ok::<(), std::convert::Infallible>(())
        });
    }

    pub(super) fn forget_passwords_of_variants(&mut self) {
        self.forget(PASSWORD);
    }

    /// `None` if there is no such plan, or if its note is damaged.
    fn own_plan(&self, index: usize) -> Option<Self> {
        let changes = serde_json::from_str(self.kept(CHANGES).nth(index)?).ok()?;
        let base = self.without_matrix();
        let mut json = base.as_json();
        apply(&mut json, changes);
        let mut plan: Self = serde_json::from_value(json).ok()?;
        plan.variants = base.variants;
        // JSON has no passwords.
        if let (Some(own), Some(common)) = (&mut plan.application, base.application) {
            own.origin = common.origin;
        }
        if let Target::Endpoint(endpoint) = &mut plan.target {
            endpoint.password = self.kept(PASSWORD).nth(index).unwrap_or("").to_owned();
        }
        Some(plan)
    }

    fn without_matrix(&self) -> Self {
        let mut plan = self.clone();
        plan.forget(ALL);
        plan
    }

    /// The variants are left out, because the whole plan has them.
    fn as_json(&self) -> Value {
        let plan = Self {
            variants: Vec::new(),
            ..self.clone()
        };
        serde_json::to_value(plan).unwrap_or_default()
    }
}

/// What must change in `base` to give `other`, as a JSON Merge Patch (RFC 7386). Unlike there, a list that keeps its length is changed
/// like an object whose keys are the indices.
fn changes(base: &Value, other: Value) -> Value {
    match (base, other) {
        (Value::Object(base), Value::Object(other)) => {
            let removed = base.keys().filter(|key| !other.contains_key(*key));
            let mut all: serde_json::Map<_, _> =
                removed.map(|key| (key.clone(), Value::Null)).collect();
            for (key, value) in other {
                if base.get(&key) != Some(&value) {
                    let changed = changes(base.get(&key).unwrap_or(&Value::Null), value);
                    all.insert(key, changed);
                }
            }
            Value::Object(all)
        }
        (Value::Array(base), Value::Array(other)) if base.len() == other.len() => {
            let pairs = base.iter().zip(other).enumerate();
            let differing = pairs.filter(|(_, (before, now))| *before != now);
            let changed =
                differing.map(|(index, (before, now))| (index.to_string(), changes(before, now)));
            Value::Object(changed.collect())
        }
        (_, other) => other,
    }
}

fn apply(base: &mut Value, changes: Value) {
    match (base, changes) {
        (Value::Object(base), Value::Object(changes)) => {
            for (key, change) in changes {
                if change.is_null() {
                    base.remove(&key);
                } else {
                    apply(base.entry(key).or_insert(Value::Null), change);
                }
            }
        }
        (Value::Array(base), Value::Object(changes)) => {
            for (index, change) in changes {
                if let Some(item) = index.parse().ok().and_then(|at: usize| base.get_mut(at)) {
                    apply(item, change);
                }
            }
        }
        (base, other) => *base = other,
    }
}
