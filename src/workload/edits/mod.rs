//! The options of a command line as edits of a workload's tree. The edited tree is checked like a file, so a setting has the same meaning
//! and the same limits, whether it comes from the file, from `--set` or from an option of its own.
//!
//! [`places`] says where each setting is written, and [`precedence`] which of two values counts.

pub(super) mod places;
pub(super) mod precedence;
#[cfg(test)]
mod tests;

use crate::changes::{Changes, Edit, Setting};
use crate::compared::{self, name_of_entry};
use crate::loader::Loader;
use crate::paths::{self, child, field};
use crate::problem::Span;
use crate::yaml::{self, Content, Node};
use cachebench_model::plan::Dimension;
use places::COMPARE;
use precedence::{latest_source, set_for, write_below};

/// An option or a `--set`, with its value parsed as YAML.
struct Parsed<'a> {
    edit: &'a Edit,
    /// The position of its whole text.
    span: Span,
    node: Node,
}

/// The warning for an `option` whose setting a `--set` gives too.
pub fn overridden(option: &str) -> String {
    format!("{option} and --set give the same setting, and --set wins; remove one of the two")
}

impl Loader {
    /// Writes the options and each `--set` into the workload `tree`. Returns the settings that have got a default, such as those of
    /// `--keys`, because the user has given no value.
    pub(crate) fn apply(&mut self, changes: &Changes, tree: &mut Node) -> Vec<Setting> {
        let written = tree.clone();
        let edits = self.parse_edits(&changes.edits);
        let (options, sets) =
            edits.split_at(edits.partition_point(|parsed| parsed.edit.setting != Setting::Path));
        // A path of --set leads through the tree that the options have made. Only a path to the embedded server needs it unchanged.
        let names_embedded = |set: &Parsed| set.edit.path.starts_with("target.embedded.");
        for option in options {
            let waits = option.edit.setting == Setting::Masters && sets.iter().any(names_embedded);
            if !sets.is_empty() && !waits {
                // The second pass reports the problems that the sets do not solve.
                let _ = write_below(usize::MAX, tree, |tree| option.write(tree, changes));
            }
        }
        for set in sets {
            if let Err(message) = set.write(tree, changes) {
                self.problems.report(set.span, message);
            }
        }
        // A set can replace a whole map, as `keys=1M` does, without giving the settings that options have written into it.
        let defaults = self.write_options(options, tree, changes);
        for set in sets.iter().filter(|set| set.edit.is_removal()) {
            // It finds nothing to remove unless an option has written the setting again.
            let _ = write_below(set.span.source, tree, |tree| set.write(tree, changes));
        }
        precedence::remove_earlier_places(tree);
        self.refuse_unused(sets, tree, changes);
        self.tidy_compare(tree, changes);
        self.note_replaced_entries(&written, tree);
        defaults
    }

    /// Numbers the `edits` in the order of their precedence, without those that another one replaces as a whole.
    fn parse_edits<'a>(&mut self, edits: &'a [Edit]) -> Vec<Parsed<'a>> {
        let mut ordered: Vec<&Edit> = edits.iter().collect();
        ordered.sort_by_key(|edit| edit.setting);
        let mut parsed = Vec::new();
        for edit in ordered {
            let is_typed = |other: &Edit| other.setting == edit.setting && !other.is_default;
            if edit.is_default && edits.iter().any(is_typed) {
                continue;
            }
            if set_for(edit.setting, edits).is_some() {
                self.warn_of_overridden(edit);
                continue;
            }
            let text = places::text(&edit.values);
            let span = self.option(edit.option.clone(), text.clone());
            match yaml::read(&text, span.source) {
                Ok(node) => parsed.push(Parsed { edit, span, node }),
                Err(problem) => self.problems.add(problem),
            }
        }
        parsed
    }

    /// Writes the `options` wherever no `--set` has given a value, and returns the settings whose defaults are in effect.
    fn write_options(
        &mut self,
        options: &[Parsed],
        tree: &mut Node,
        changes: &Changes,
    ) -> Vec<Setting> {
        let last_option = options.last().map_or(0, |option| option.span.source);
        let mut defaults = Vec::new();
        for option in options {
            let Parsed { edit, span, .. } = option;
            let result = write_below(last_option, tree, |tree| option.write(tree, changes));
            match result {
                Ok(true) => self.warn_of_overridden(edit),
                Err(message) if !option.is_in(tree) && !edit.is_default => {
                    self.problems.report(*span, message);
                }
                _ if edit.is_default && option.is_in(tree) => defaults.push(edit.setting),
                _ => {}
            }
        }
        defaults
    }

    fn warn_of_overridden(&mut self, edit: &Edit) {
        if !edit.is_default {
            self.warnings.push(overridden(&edit.option));
            self.overridden.push(edit.option.clone());
        }
    }

    /// Reports the `sets` whose values no variant would get.
    fn refuse_unused(&self, sets: &[Parsed], tree: &Node, changes: &Changes) {
        let address = precedence::address_span(tree);
        let values = field(tree, Dimension::VALUES).map(latest_source);
        for Parsed { span, .. } in sets {
            if changes.target.is_some() && address.is_some_and(|at| at.source == span.source) {
                let message = "the command line names another server; remove one of the two";
                self.problems.report(*span, message);
            }
            if values == Some(span.source) && places::has_values_in_each_space(tree) {
                let message = "each key space has its own `values`; name one, as in --set keys.NAME.values=2kb, or write --values";
                self.problems.report(*span, message);
            }
        }
    }

    /// Removes the entries whose setting a later source has fixed, and puts the new ones into the order of their options.
    fn tidy_compare(&mut self, tree: &mut Node, changes: &Changes) {
        let address = precedence::address_span(tree).map_or(0, |span| span.source);
        let mut rest = tree.clone();
        paths::remove(&mut rest, COMPARE);
        let spaces = places::spaces(tree);
        let Some(Content::Map(entries)) = child(tree, COMPARE).map(|node| &mut node.content) else {
            return;
        };
        entries.retain(|(key, values)| {
            let Some(name) = name_of_entry(key.text().unwrap_or_default(), &spaces) else {
                return true;
            };
            let is_fixed = if name == Dimension::TARGET {
                changes.target.is_some() || address > latest_source(values)
            } else {
                compared::is_overridden(&name, values, &rest)
            };
            if is_fixed {
                self.warnings.push(format!(
                    "`{name}` is not compared, because the command line gives it one value"
                ));
            }
            !is_fixed
        });
        entries.sort_by_key(|(key, _)| key.span.source);
        if entries.is_empty() && !changes.edits.is_empty() {
            paths::remove(tree, COMPARE);
        }
    }

    fn note_replaced_entries(&mut self, written: &Node, edited: &Node) {
        let kept = field(edited, COMPARE).map_or(&[][..], Node::entries);
        for entry in field(written, COMPARE).map_or(&[][..], Node::entries) {
            if !kept.contains(entry) {
                let name = crate::directives::full_name(entry.0.text().unwrap_or_default());
                self.replaced_entries.push(name.to_owned());
            }
        }
    }
}

impl Parsed<'_> {
    fn write(&self, tree: &mut Node, changes: &Changes) -> Result<(), String> {
        let Self { edit, span, node } = self;
        match edit.setting {
            Setting::Path if edit.path.is_empty() => Err(
                "the path or the value is missing; write PATH=VALUE, as in --set keys.count=1M or --set phases.mix.rate=10k/s".to_owned(),
            ),
            Setting::Path if edit.is_removal() => remove(tree, &edit.path, *span),
            Setting::Path if edit.values.len() > 1 => paths::set_compared(tree, &edit.path, node.clone()),
            Setting::Path => crate::ttl_patterns::set(tree, &edit.path, node.clone(), *span),
            _ => places::write(edit, node, tree, changes.is_simulated),
        }
    }

    fn is_in(&self, tree: &Node) -> bool {
        let spans = tree.value_spans();
        spans.iter().any(|span| span.source == self.span.source)
    }
}

/// Removes the setting at `path`. An entry of `compare` need not exist, so that one command line suits a folder of workloads.
fn remove(tree: &mut Node, path: &str, span: Span) -> Result<(), String> {
    let Some(name) = path.strip_prefix("compare.") else {
        return paths::remove_at(tree, path, span);
    };
    let spaces = places::spaces(tree);
    let full_name = |key: &str| {
        name_of_entry(key, &spaces).unwrap_or_else(|| crate::directives::full_name(key).to_owned())
    };
    if let Some(Content::Map(entries)) = child(tree, COMPARE).map(|node| &mut node.content) {
        entries.retain(|(key, _)| key.text().map(full_name) != Some(full_name(name)));
    }
    Ok(())
}
