//! The entries of `compare` that change the load or the target, such as `clients: [1, 4]`.
//!
//! For each combination of their values, they are written into a copy of the YAML tree, which is then checked as a workload of its
//! own. So every rule for a setting also holds for its compared values. The check sees only the labels of these entries.

mod entry;

use super::check::label_of_directive;
use super::edits::places::{self, COMPARE};
use super::from_yaml::ProblemList;
use super::paths;
use super::quantity;
use super::yaml::{Content, Node};
use cachebench_model::limits;
use cachebench_model::plan::compared::{Dimension, Matrix, Position};
use cachebench_model::plan::{Directive, Operation, Plan, Ttl};
use entry::Entry;
pub(super) use entry::{Combination, name_of_entry};

/// The entries of `compare` that need plans of their own.
#[derive(Default)]
pub(super) struct Compared {
    entries: Vec<Entry>,
    /// All entries of `compare`, including directives.
    dimensions: Vec<Dimension>,
}

impl Compared {
    /// Takes the entries out of `tree`, and leaves their labels there.
    pub(super) fn take(tree: &mut Node, problems: &ProblemList) -> Self {
        let mut compared = Self::default();
        let spaces = places::spaces(tree);
        let Some(Content::Map(written)) = paths::child(tree, COMPARE).map(|node| &mut node.content)
        else {
            return compared;
        };
        written.retain_mut(|(key, values)| {
            *key = Node::scalar(
                key.span,
                super::directives::full_name(key.text().unwrap_or_default()),
            );
            let text = key.text().unwrap_or_default();
            let Some(name) = name_of_entry(text, &spaces) else {
                if compared.has_in_variants(text) {
                    problems.report(
                        key.span,
                        format!("`compare` has `{text}` twice; remove one of the two"),
                    );
                    return false;
                }
                compared.dimensions.push(of_directive(text, values));
                return true;
            };
            let name = name.as_str();
            if compared.entries.iter().any(|one| one.name == name) {
                problems.report(
                    key.span,
                    format!("`compare` has `{name}` twice; remove one of the two"),
                );
                return false;
            }
            let Some(entry) = Entry::read(name, values, problems) else {
                return false;
            };
            *key = Node::scalar(key.span, name);
            let labels = entry
                .items
                .iter()
                .map(|one| Node::scalar(one.node.span, &one.label));
            values.content = Content::List(labels.collect());
            compared.dimensions.push(entry.dimension());
            compared.entries.push(entry);
            true
        });
        if let Some(expectations) = paths::child(tree, "expect") {
            compared.mask_labels(expectations);
        }
        compared
    }

    /// Replaces the commands by which `expectations` name variants with the labels of those.
    fn mask_labels(&self, expectations: &mut Node) {
        match &mut expectations.content {
            Content::List(nodes) => nodes.iter_mut().for_each(|node| self.mask_labels(node)),
            Content::Map(entries) => {
                let targets = self
                    .entries
                    .iter()
                    .filter(|entry| entry.name == Dimension::TARGET);
                let items = targets
                    .flat_map(|entry| &entry.items)
                    .filter(|item| item.label.contains(cachebench_support::mask::MASK));
                for item in items {
                    let command = entry::unmasked_label(&item.node);
                    for (name, _) in entries
                        .iter_mut()
                        .filter(|(name, _)| name.text() == command.as_deref())
                    {
                        *name = Node::scalar(name.span, &item.label);
                    }
                }
            }
            Content::Nothing | Content::Scalar(_) => {}
        }
    }

    pub(super) fn has(&self, name: &str) -> bool {
        self.entries.iter().any(|one| one.name == name)
    }

    /// An application ignores the `pipeline` of a phase, so a ranking of its values would show only noise.
    pub(super) fn refuse_for_application(&self, problems: &ProblemList) {
        let pipelines = self
            .entries
            .iter()
            .find(|entry| entry.name == Dimension::PIPELINE);
        if let Some(first) = pipelines.and_then(|entry| entry.items.first()) {
            problems.report(first.node.span, "`pipeline` cannot be compared with an `application`, which ignores it; remove it from `compare`");
        }
    }

    /// Whether `name` is one of the other entries, such as a directive, whose values the check gives to the variants.
    fn has_in_variants(&self, name: &str) -> bool {
        !self.has(name) && self.dimensions.iter().any(|one| one.name == name)
    }

    /// The number of combinations, which is 1 without entries. The check refuses a workload with too many.
    pub(super) fn count(&self) -> usize {
        let lengths = self.entries.iter().map(|one| one.items.len());
        lengths.fold(1, usize::saturating_mul).min(limits::VARIANTS)
    }

    pub(super) fn combination(
        &self,
        index: usize,
        tree: &Node,
        problems: &ProblemList,
    ) -> Combination {
        let mut combination = Combination {
            tree: tree.clone(),
            target: None,
            has_later_values: false,
        };
        let mut chosen: Vec<_> = self.entries.iter().zip(self.values_of(index)).collect();
        // A target can bring a capacity, which a compared one replaces.
        chosen.sort_by_key(|(entry, _)| entry.name != Dimension::TARGET);
        for (entry, value) in chosen {
            entry.write(value, &mut combination, problems);
        }
        combination
    }

    fn values_of(&self, combination: usize) -> Vec<usize> {
        digits(combination, self.entries.iter().map(|one| one.items.len()))
    }

    /// Returns the plan of the whole workload, given those of all combinations.
    pub(super) fn join(&self, mut plans: Vec<Plan>, problems: &ProblemList) -> Option<Plan> {
        if self.entries.is_empty() || plans.len() < self.count() {
            return plans.drain(..).next();
        }
        self.check_effects(&plans, problems);
        let position = |variant| {
            let values = digits(variant, self.dimensions.iter().map(|one| one.labels.len()));
            let own = self.dimensions.iter().zip(&values);
            let own =
                own.filter(|(one, _)| self.entries.iter().any(|entry| entry.name == one.name));
            let plan = own.fold(0, |plan, (one, value)| plan * one.labels.len() + value);
            Position { values, plan }
        };
        let matrix = Matrix {
            dimensions: self.dimensions.clone(),
            positions: (0..plans.first()?.variants.len()).map(position).collect(),
        };
        Plan::of_matrix(matrix, plans)
    }

    /// Reports two values of an entry that give the same workload, such as `1k` and `1000`.
    fn check_effects(&self, plans: &[Plan], problems: &ProblemList) {
        let mut stride = plans.len();
        for entry in &self.entries {
            stride /= entry.items.len().max(1);
            let own: Vec<Plan> = plans
                .iter()
                .step_by(stride.max(1))
                .take(entry.items.len())
                .map(effective)
                .collect();
            for (index, (item, plan)) in entry.items.iter().zip(&own).enumerate() {
                let mut earlier = entry.items.iter().zip(&own).take(index);
                // Equal targets with different labels show how much the results vary by chance.
                let is_meant = entry.name == Dimension::TARGET && item.is_named;
                if let Some((same, _)) = earlier.find(|(_, one)| *one == plan && !is_meant) {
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

/// Whether later sources have fixed the setting `name` in all places of `tree` that the `values` of its entry would reach.
pub(super) fn is_overridden(name: &str, values: &Node, tree: &Node) -> bool {
    // The check of the workload reports the problems of the entry.
    let problems = ProblemList::default();
    let Some(entry) = Entry::read(name, values, &problems) else {
        return false;
    };
    let mut combination = Combination {
        tree: tree.clone(),
        target: None,
        has_later_values: false,
    };
    entry.write(entry.items.len() - 1, &mut combination, &problems);
    let own = values.value_spans();
    let is_written = combination
        .tree
        .value_spans()
        .iter()
        .any(|span| own.contains(span));
    combination.has_later_values && !is_written
}

/// The plan without the `values` of the workload if each key space has its own, and without the `ttl` of phases that only read.
fn effective(plan: &Plan) -> Plan {
    let mut plan = plan.clone();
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

/// Splits `number` into one index for each of the `lengths`. The last one changes fastest.
fn digits(mut number: usize, lengths: impl DoubleEndedIterator<Item = usize>) -> Vec<usize> {
    let mut digits: Vec<usize> = Vec::new();
    for length in lengths.rev() {
        digits.insert(0, number % length.max(1));
        number /= length.max(1);
    }
    digits
}

fn of_directive(name: &str, values: &Node) -> Dimension {
    let name = name.to_ascii_lowercase();
    let texts: Vec<&str> = match &values.content {
        Content::List(items) => items
            .iter()
            .map(|item| item.text().unwrap_or_default())
            .collect(),
        _ => vec![values.text().unwrap_or_default()],
    };
    let label = |(index, text): (usize, &&str)| {
        let value = super::directives::as_servers_read(&name, text);
        label_of_directive(&Directive::new(&name, value), index)
    };
    let number = |text: &&str| {
        let number = quantity::count(text).or_else(|_| quantity::bytes(text));
        // A password can be a number.
        let is_public = cachebench_support::mask::directive(&name, text) == **text;
        number
            .ok()
            .filter(|_| is_public)
            .map(|number| number as f64)
    };
    Dimension {
        labels: texts.iter().enumerate().map(label).collect(),
        numbers: texts
            .iter()
            .map(number)
            .collect::<Option<_>>()
            .unwrap_or_default(),
        name,
    }
}

#[cfg(test)]
mod tests;
