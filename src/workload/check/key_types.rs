//! The `type` of keys in `save`, `read`, `flood` and `mix`. There, `get` and `set` read and write a whole key of any type.

use std::collections::BTreeMap;
use std::ops::Range;

use super::keys::Keys;
use crate::command_template::{self, ANY_ELEMENT};
use crate::context::Context;
use crate::from_yaml::Spanned;
use crate::quantity::Count;
use crate::syntax::{self, Workload};
use crate::{commands, traffic_commands};
use cachebench_model::limits;
use cachebench_model::plan::elements::{FIELD, MEMBER};
use cachebench_model::plan::{
    Argument, ArgumentPart, CommandOptions, Effect, FollowUp, KeyChoice, KeyDistribution, KeyType,
    Load, Operation, Phase, Ttl, chain,
};

/// A larger collection is written with several commands, so that no command blocks the server for long.
const BATCH: u32 = limits::KEYS_PER_REQUEST as u32;

/// What each key of a key space contains.
#[derive(Clone, Copy, Default)]
pub(super) struct Shape {
    key_type: KeyType,
    elements: u32,
    /// Whether the workload gives `elements`, or writes the keys with `set`. If not, its templates fill the keys in their own way.
    is_sized: bool,
}

/// One shape for each key space, or one for all keys.
pub(super) fn of(workload: &Workload, cx: &Context<'_>) -> Vec<Shape> {
    let shape = |written: &Spanned<KeyType>, elements: &Spanned<Count>| {
        let key_type = written.value();
        let is_valid = written.get().is_some() || !written.is_written();
        if let Some(span) = elements
            .span()
            .filter(|_| is_valid && !key_type.is_collection())
        {
            let name = key_type.name();
            cx.report(span, format!("a {name} has no elements; remove `elements`, or write type: hash, list, set or zset"));
        }
        if let Some(span) = written
            .span()
            .filter(|_| key_type != KeyType::String && workload.has_application())
        {
            cx.report(
                span,
                "an `application` caches its pages as strings; remove `type`",
            );
            return Shape::default();
        }
        Shape {
            key_type,
            elements: elements.value().0 as u32,
            is_sized: elements.is_written(),
        }
    };
    match workload.keys.get() {
        None => Vec::new(),
        Some((syntax::Keys::One(keys), _)) => vec![shape(&keys.type_, &keys.elements)],
        Some((syntax::Keys::Spaces(entries), _)) => {
            let spaces = entries.0.iter().filter_map(|(_, space)| space.get());
            spaces
                .map(|(space, _)| shape(&space.type_, &space.elements))
                .collect()
        }
    }
}

/// Notes the collections that `phases` write with `set` or as the traffic of their key space. Returns whether that changes a shape.
pub(super) fn note_writes(shapes: &mut [Shape], phases: &[Phase], keys: &Keys) -> bool {
    let mut is_changed = false;
    for load in phases.iter().filter_map(Phase::load) {
        for operation in &load.operations {
            for (space, _) in reached_spaces(operation, load, keys) {
                if let Some(shape) = shapes.get_mut(space)
                    && shape.key_type.is_collection()
                    && !shape.is_sized
                    && operation.words == traffic_commands::written(shape.key_type, shape.elements)
                {
                    shape.is_sized = true;
                    is_changed = true;
                }
            }
        }
    }
    is_changed
}

impl Shape {
    /// The commands that `operation` stands for on such a key, in the order in which they are sent.
    fn commands(self, operation: &Operation, has_ttl: bool) -> Vec<Operation> {
        let Self {
            key_type,
            elements,
            is_sized,
        } = self;
        let (mut first, mut later) = (operation.clone(), Vec::new());
        if key_type == KeyType::String {
            return vec![first];
        }
        if operation.words == Operation::get().words {
            (first.words, first.effect) = traffic_commands::whole_read(key_type);
        } else if is_set(operation) {
            first.words = traffic_commands::written(key_type, elements.min(BATCH));
            if key_type == KeyType::List {
                later.push(Operation::new(
                    "ltrim",
                    traffic_commands::trim(elements),
                    Effect::Alter,
                ));
            }
            if has_ttl && operation.expires() {
                later.extend(commands::operation("pexpire", 1));
            }
        } else if is_sized && operation.names_its_keys()
            || commands::operation(operation.command(), 1)
                .is_some_and(|named| named.words == operation.words)
        {
            first
                .words
                .iter_mut()
                .for_each(|word| self.choose_stored_element(word));
        }
        [vec![first], later].concat()
    }

    /// Makes `{field}` and `{member}` choose among the fields or members that `set` writes.
    fn choose_stored_element(self, word: &mut Argument) {
        let Argument::One(parts) = word else {
            return;
        };
        let [ArgumentPart::Text(prefix), ArgumentPart::Number(range)] = parts.as_slice() else {
            return;
        };
        let number = ArgumentPart::Number(match *range == ANY_ELEMENT {
            true => 0..self.elements.into(),
            false => range.clone(),
        });
        *parts = match (self.key_type, prefix.as_str()) {
            (KeyType::Hash, FIELD) => vec![ArgumentPart::Text(FIELD.to_owned()), number],
            (KeyType::Set | KeyType::Zset, MEMBER) => vec![
                number,
                ArgumentPart::Text(":".to_owned()),
                ArgumentPart::Value,
            ],
            _ => return,
        };
    }
}

fn is_set(operation: &Operation) -> bool {
    operation.without_ttl().words == Operation::set(false).words
}

/// Gives `load` the commands for the types of its keys. An operation that reaches several key spaces gets a copy for each.
pub(super) fn apply(load: &mut Load, shapes: &[Shape], keys: &Keys) {
    let mut typed = Typed {
        load,
        shapes,
        keys,
        operations: Vec::new(),
        copies: BTreeMap::new(),
    };
    let (mut families, mut is_changed) = (Vec::new(), false);
    let drawn = load
        .operations
        .iter()
        .enumerate()
        .filter(|(_, operation)| operation.share > 0.0);
    for (index, operation) in drawn {
        let spaces = reached_spaces(operation, load, keys);
        if !spaces.iter().any(|(space, _)| typed.changes(index, *space)) {
            let copy = typed.copy(index, None, false);
            typed.operations[copy].0.share = operation.share;
            continue;
        }
        is_changed = true;
        let is_split = spaces.len() > 1;
        let total: f64 = spaces.iter().map(|(_, weight)| weight).sum();
        let mut family = Vec::new();
        for (space, weight) in spaces {
            let copy = typed.copy(index, Some(space), is_split);
            typed.operations[copy].0.share = operation.share * weight / total;
            family.push(copy);
        }
        families.extend(is_split.then_some(family));
    }
    if is_changed {
        let (operations, options): (_, Vec<_>) = typed.operations.into_iter().unzip();
        load.operations = operations;
        load.options.chosen_by_key = families;
        if options.iter().any(|one| *one != CommandOptions::default()) {
            load.options.commands = options;
        }
    }
    for operation in &mut load.operations {
        command_template::set_default_ranges(&mut operation.words);
    }
}

/// Reports a `set` that needs several round trips, but must be sent together with other commands.
pub(super) fn check_batches(load: &Load, span: crate::problem::Span, cx: &Context<'_>) {
    if load
        .options
        .commands
        .iter()
        .any(|one| one.handling.elements.is_some() && (one.joins_next || one.watches))
    {
        cx.report(span, format!("`set` writes more than {BATCH} elements with several commands, so it cannot be in a list or a transaction; send it on its own"));
    }
}

/// The key spaces whose keys `operation` can get, each with its weight.
fn reached_spaces(operation: &Operation, load: &Load, keys: &Keys) -> Vec<(usize, f64)> {
    if keys.spaces.is_empty() || operation.space.is_some() {
        return vec![(operation.space.unwrap_or(0), 1.0)];
    }
    let Range { start, end } = match operation.key {
        KeyChoice::Drawn => load.keys.clone(),
        // New keys are in the same key space as the last key of the phase.
        KeyChoice::New => load.keys.end.saturating_sub(1)..load.keys.end,
    };
    let is_weighted =
        load.order != KeyDistribution::Sequential && start == 0 && Some(end) == keys.count;
    let weights = keys.spaces.iter().map(|space| match is_weighted {
        true => space.weight,
        false => end
            .min(space.keys.end)
            .saturating_sub(start.max(space.keys.start)) as f64,
    });
    weights
        .enumerate()
        .filter(|(_, weight)| *weight > 0.0)
        .collect()
}

/// Collects the new operations of a phase.
struct Typed<'a> {
    load: &'a Load,
    shapes: &'a [Shape],
    keys: &'a Keys,
    operations: Vec<(Operation, CommandOptions)>,
    /// The results of [`Self::copy`] by its arguments.
    copies: BTreeMap<(usize, Option<usize>, bool), usize>,
}

impl Typed<'_> {
    fn commands(&self, index: usize, space: Option<usize>) -> Vec<Operation> {
        let shape = space.and_then(|space| self.shapes.get(space));
        let ttl = space.and_then(|space| self.load.options.space_ttls.get(space));
        shape
            .copied()
            .unwrap_or_default()
            .commands(&self.load.operations[index], ttl != Some(&Ttl::None))
    }

    /// Whether the operation at `first`, or one that follows it, needs other commands in this key space.
    fn changes(&self, first: usize, space: usize) -> bool {
        let all = &self.load.operations;
        chain(all, first, |_| true)
            .any(|index| self.commands(index, Some(space)).first() != all.get(index))
    }

    /// Adds the operation at `index` and its followers for a key space, unless they are there already. Returns the new index.
    fn copy(&mut self, index: usize, space: Option<usize>, is_split: bool) -> usize {
        let first = self.operations.len();
        let known = *self.copies.entry((index, space, is_split)).or_insert(first);
        if known != first {
            return known;
        }
        let mut options = self.load.options.command(index);
        let elements = space.and_then(|space| Some(self.shapes.get(space)?.elements));
        options.handling.elements =
            elements.filter(|count| *count > BATCH && is_set(&self.load.operations[index]));
        for mut command in self.commands(index, space) {
            if let Some(own) = space.filter(|_| is_split) {
                command.name = format!("{}-{}", self.keys.spaces[own].name, command.name);
                command.space = space;
            }
            let taken = self
                .operations
                .iter()
                .map(|(operation, _)| operation.name.clone());
            command.name = super::phases::unique(&command.name, &mut taken.collect());
            command.share = 0.0;
            command.follow = Some(traffic_commands::then(self.operations.len() + 1));
            self.operations.push((command, options));
            options.handling = Default::default();
        }
        let last = self.operations.len() - 1;
        let follow = self.load.operations[index].follow;
        self.operations[last].0.follow = follow.map(|follow| FollowUp {
            operation: self.copy(follow.operation, space, is_split),
            ..follow
        });
        first
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The range of the number in `{field}` after the phase `first`.
    fn fields(first: &str) -> ArgumentPart {
        let yaml = format!(
            "keys: {{ count: 9, type: hash }}\nphases: [ {first}, mix: {{ operations: 'HMGET {{key}} {{field}}', count: 9 }} ]"
        );
        let plan = crate::parse(&yaml).unwrap();
        let Argument::One(parts) = &plan.first().loads().last().unwrap().operations[0].words[2]
        else {
            panic!("a field is one argument");
        };
        parts[1].clone()
    }

    #[test]
    fn a_template_reads_the_fields_that_the_workload_has_written() {
        assert_eq!(fields("save"), ArgumentPart::Number(0..1));
        let own_writes = "mix: { name: fill, operations: 'HSET {key} {fields:10}', count: 9 }";
        assert_eq!(fields(own_writes), ArgumentPart::Number(0..10));
    }
}
