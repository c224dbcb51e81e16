//! The entries of `compare`, such as `clients: [1, 4]`.
//!
//! Each combination of their values is written into a copy of the YAML tree, which is then checked as a workload of its own. So every
//! rule for a setting also holds for its compared values.

mod entry;

use super::context::Variants;
use super::edits::places::{self, COMPARE};
use super::from_yaml::ProblemList;
use super::paths;
use super::yaml::{Content, Node};
use cachebench_model::limits;
use cachebench_model::plan::experiment::{ONLY, SEPARATOR};
use cachebench_model::plan::{Dimension, Experiment, Operation, Plan, Ttl, Variant};
use cachebench_support::lists::distinct;
pub(super) use entry::{Combination, name_of_entry};
use entry::{Entry, Item};

#[derive(Default)]
pub(super) struct Compared {
    entries: Vec<Entry>,
}

impl Compared {
    /// Takes the entries out of `tree`. A `compare` that is no map stays, and the check reports it.
    pub(super) fn take(tree: &mut Node, problems: &ProblemList) -> Self {
        let mut compared = Self::default();
        let spaces = places::spaces(tree);
        let Some(Node {
            span,
            content: Content::Map(written),
        }) = paths::child(tree, COMPARE)
        else {
            return compared;
        };
        for (key, values) in std::mem::take(written) {
            let text = super::directives::full_name(key.text().unwrap_or_default());
            let name = name_of_entry(text, &spaces).unwrap_or(text.to_ascii_lowercase());
            if compared.has(&name) {
                let message = format!("`compare` has `{name}` twice; remove one of the two");
                problems.report(key.span, message);
            } else {
                let key = Node::scalar(key.span, &name);
                compared.entries.extend(Entry::read(key, &values, problems));
            }
        }
        if compared.count() > limits::VARIANTS {
            let most = limits::VARIANTS;
            let message = format!(
                "the values in `compare` have more than {most} combinations; remove some of the values, or move them to another \
                workload file"
            );
            problems.report(*span, message);
        }
        compared
    }

    /// An application ignores the `pipeline` of a phase, so a ranking of its values would show only noise.
    pub(super) fn refuse_for_application(&self, problems: &ProblemList) {
        let mut entries = self.entries.iter();
        if let Some(entry) = entries.find(|entry| entry.name() == Dimension::PIPELINE) {
            problems.report(entry.items[0].node.span, "`pipeline` cannot be compared with an `application`, which ignores it; remove it from `compare`");
        }
    }

    /// The value of a variant in each entry. That of the last entry changes fastest.
    fn values_of(&self, mut variant: usize) -> Vec<(&Entry, &Item)> {
        let mut values = Vec::new();
        for entry in self.entries.iter().rev() {
            values.insert(0, (entry, &entry.items[variant % entry.items.len()]));
            variant /= entry.items.len();
        }
        values
    }

    fn label_of(&self, variant: usize) -> String {
        if self.entries.is_empty() {
            return ONLY.to_owned();
        }
        let values = self.values_of(variant).into_iter();
        let labels: Vec<&str> = values.map(|(_, item)| item.label.as_str()).collect();
        labels.join(SEPARATOR)
    }

    pub(super) fn combination(
        &self,
        variant: usize,
        tree: &Node,
        problems: &ProblemList,
    ) -> Combination {
        let mut combination = Combination::new(tree);
        let mut values = self.values_of(variant);
        // A target can bring a capacity, which a compared one replaces.
        values.sort_by_key(|(entry, _)| entry.name() != Dimension::TARGET);
        for (entry, item) in values {
            entry.write(item, &mut combination, problems);
        }
        combination
    }

    /// Gives the `plans` of all combinations their labels.
    pub(super) fn experiment(&self, plans: Vec<Plan>, problems: &ProblemList) -> Experiment {
        self.check_effects(&plans, problems);
        let variant = |(index, plan): (usize, Plan)| {
            let values = self.values_of(index).into_iter();
            let mut directives = plan.directives.clone();
            directives.retain(|directive| self.has(&directive.name));
            Variant {
                label: self.label_of(index),
                values: values.map(|(entry, item)| entry.value(item)).collect(),
                directives,
                plan,
            }
        };
        Experiment::new(plans.into_iter().enumerate().map(variant).collect())
    }

    /// Reports two values of an entry that give the same workload, such as `1k` and `1000`.
    fn check_effects(&self, plans: &[Plan], problems: &ProblemList) {
        let mut stride = plans.len();
        for entry in &self.entries {
            stride /= entry.items.len();
            let own = plans.iter().step_by(stride).take(entry.items.len());
            let own: Vec<Plan> = own.map(effective).collect();
            for (index, (item, plan)) in entry.items.iter().zip(&own).enumerate() {
                let mut earlier = entry.items.iter().zip(&own).take(index);
                // Equal targets with different labels show how much the results vary by chance.
                let is_meant = entry.name() == Dimension::TARGET && item.is_named;
                if let Some((same, _)) = earlier.find(|(_, other)| *other == plan && !is_meant) {
                    let message = format!(
                        "`{}` and `{}` give the same workload; remove one of the two (to run every variant twice, write repeat: 2)",
                        same.label, item.label
                    );
                    problems.report(item.node.span, message);
                }
            }
        }
    }
}

impl Variants for Compared {
    fn has(&self, name: &str) -> bool {
        self.entries.iter().any(|entry| entry.name() == name)
    }

    fn count(&self) -> usize {
        let lengths = self.entries.iter().map(|entry| entry.items.len());
        lengths.fold(1, usize::saturating_mul)
    }

    fn has_name(&self, variant: usize, name: &str) -> bool {
        let mut values = self.values_of(variant).into_iter();
        self.label_of(variant) == name || values.any(|(entry, item)| entry.is_called(item, name))
    }

    fn labels(&self) -> Vec<&str> {
        let items = self.entries.iter().flat_map(|entry| &entry.items);
        let mut labels = distinct(items.map(|item| item.label.as_str()));
        labels.sort_unstable();
        labels
    }
}

/// Whether later sources have fixed the setting `name` in all places of `tree` that the `values` of its entry would reach.
pub(super) fn is_overridden(name: &str, values: &Node, tree: &Node) -> bool {
    // The check of the workload reports the problems of the entry.
    let problems = ProblemList::default();
    let Some(entry) = Entry::read(Node::scalar(values.span, name), values, &problems) else {
        return false;
    };
    let mut combination = Combination::new(tree);
    entry.write(
        &entry.items[entry.items.len() - 1],
        &mut combination,
        &problems,
    );
    let own = values.value_spans();
    let is_written = combination
        .tree
        .value_spans()
        .iter()
        .any(|span| own.contains(span));
    combination.has_later_values && !is_written
}

/// The plan without its expectations, without the `values` of the workload if each key space has its own, and without the `ttl` of
/// phases that only read.
fn effective(plan: &Plan) -> Plan {
    let mut plan = plan.clone();
    plan.expect.clear();
    for load in plan.loads_mut() {
        if load.recorded.is_none() && !load.operations.iter().any(Operation::expires) {
            load.ttl = Ttl::None;
        }
    }
    if let Some(space) = plan.keys.spaces.first() {
        plan.values = space.values.clone();
    }
    plan
}

#[cfg(test)]
mod tests;
