//! The options of a command line as edits of a workload's tree. The edited tree is checked like a file, so a setting has the same meaning
//! and the same limits, whether it comes from the file, from `--set` or from an option of its own.
//!
//! [`stages`] says in which order the edits are applied, and [`places`] where each setting is written.

pub(super) mod places;
mod stages;
#[cfg(test)]
mod tests;

use crate::changes::{Changes, Edit};
use crate::compared::name_of_entry;
use crate::given::Given;
use crate::loader::Loader;
use crate::paths::{self, EVERY_PHASE, MEASURED_PHASES, child};
use crate::problem::{Problem, Span};
use crate::unused;
use crate::yaml::{self, Content, Node};
use cachebench_model::plan::compared::Dimension;
use places::COMPARE;
use stages::Stage;

/// An edit with the position of its values among the sources.
pub(crate) struct Applied {
    pub(crate) edit: Edit,
    pub(crate) span: Span,
    stage: Stage,
}

impl Applied {
    pub(crate) fn is_default(&self) -> bool {
        self.edit.is_default
    }

    /// Whether this is a `--set` for a setting that the `option` gives too.
    fn is_rival_of(&self, option: &Self) -> bool {
        let keys = stages::rival_keys(option.edit.setting);
        option.stage == Stage::AfterSet
            && self.edit.values.iter().any(|value| !value.is_empty())
            && self.edit.path.split('.').any(|step| keys.contains(&step))
    }
}

impl Loader {
    /// Returns the edits in the order of their settings.
    pub(crate) fn apply(&mut self, changes: &Changes, tree: &mut Node) -> Vec<Applied> {
        let mut edits = changes.edits.clone();
        edits.extend(stages::implied_policy(changes));
        edits.sort_by_key(|edit| (edit.setting, !edit.is_default));
        let register = |edit: Edit| Applied {
            span: self.option(edit.option.clone(), places::text(&edit.values)),
            stage: stages::stage(changes.origin, &edit),
            edit,
        };
        let all: Vec<Applied> = edits.into_iter().map(register).collect();
        let mut ordered: Vec<&Applied> = all.iter().collect();
        ordered.sort_by_key(|one| one.stage);
        // The entries of `compare` to which an option gives one value, each with that option.
        let mut fixed = Vec::new();
        if changes.target.is_some() {
            fixed.push((Dimension::TARGET.to_owned(), "--target"));
        }
        for one in ordered {
            if self.is_left_out(one, &all, tree, changes) {
                continue;
            }
            let before = Given::all_in(tree);
            match self.write(one, tree, changes) {
                Ok(name) => fixed.extend(name.map(|name| (name, one.edit.option.as_str()))),
                Err(problem) => self.problems.add(problem),
            }
            self.warn_of_lost(one, &all, [&before, &Given::all_in(tree)]);
        }
        self.tidy_compare(tree, &fixed);
        all
    }

    fn is_left_out(
        &mut self,
        one: &Applied,
        all: &[Applied],
        tree: &Node,
        changes: &Changes,
    ) -> bool {
        if let Some(option) = all.iter().find(|option| one.is_rival_of(option)) {
            self.warn_of_replaced(one, &option.edit.option);
            // An option without values replaces the setting in the plan.
            return !option.edit.values.is_empty();
        }
        if one.stage != Stage::IfAbsent {
            return one.edit.values.is_empty();
        }
        if let Some(present) = places::find(tree, one.edit.setting) {
            let option = self.sources[present.span.source].name.clone();
            self.warn_of_replaced(one, &option);
            return true;
        }
        one.edit.values.is_empty()
            || one.edit.is_default && !stages::takes_default(one.edit.setting, tree, changes)
    }

    /// Returns the entry of `compare` that the edit replaces, if it does so.
    fn write(
        &self,
        one: &Applied,
        tree: &mut Node,
        changes: &Changes,
    ) -> Result<Option<String>, Problem> {
        let Applied { edit, span, stage } = one;
        let problem = |message| Problem::new(*span, message);
        if edit.has_path() && edit.path.is_empty() {
            return Err(problem(
                "the path or the value is missing; write PATH=VALUE, as in --set keys.count=1M or --set phases.mix.rate=10k/s".to_owned(),
            ));
        }
        let node = yaml::read(&self.sources[span.source].text, span.source)?;
        if edit.has_path() && edit.values.len() > 1 {
            paths::set_compared(tree, &edit.path, node).map_err(problem)?;
            return Ok(None);
        } else if edit.has_path() {
            crate::ttl_patterns::set(tree, &edit.path, node, *span).map_err(problem)?;
            let of_phases = [EVERY_PHASE, MEASURED_PHASES]
                .into_iter()
                .find_map(|prefix| edit.path.strip_prefix(prefix));
            let of_keys = edit
                .path
                .starts_with(Dimension::OF_KEYS)
                .then_some(edit.path.as_str());
            return Ok(of_phases.or(of_keys).map(str::to_owned));
        }
        let name = places::write(edit, (node, *span), tree, changes).map_err(problem)?;
        Ok(name.filter(|_| *stage == Stage::AfterSet))
    }

    /// A `--set` may replace another one without a warning, as a later line of a configuration file does.
    fn warn_of_lost(&mut self, one: &Applied, all: &[Applied], [before, after]: [&[Given]; 2]) {
        for other in all
            .iter()
            .filter(|other| !(one.edit.has_path() && other.edit.has_path()))
        {
            let is_in = |values: &[Given]| {
                values
                    .iter()
                    .any(|value| value.span.source == other.span.source)
            };
            if is_in(before) && !is_in(after) {
                self.warn_of_replaced(other, &one.edit.option);
            }
        }
    }

    /// One option can have several edits, and is not ignored if one of them replaces another.
    fn warn_of_replaced(&mut self, lost: &Applied, option: &str) {
        if !lost.edit.is_default && lost.edit.option != option {
            self.warnings.push(unused::warning(
                &lost.edit.option,
                &unused::replaced_by(option),
            ));
        }
    }

    /// Removes the entries that are `fixed` or were set to nothing, and puts the new ones into the order of their options.
    fn tidy_compare(&mut self, tree: &mut Node, fixed: &[(String, &str)]) {
        let spaces = places::spaces(tree);
        let Some(Content::Map(entries)) = child(tree, COMPARE).map(|node| &mut node.content) else {
            return;
        };
        let count = entries.len();
        entries.retain(|(key, values)| {
            if values.content == Content::Nothing && values.span.source > 0 {
                return false;
            }
            let name = name_of_entry(key.text().unwrap_or_default(), &spaces);
            let Some((name, option)) = fixed.iter().find(|(fixed, _)| Some(fixed) == name.as_ref()) else {
                return true;
            };
            self.warnings.push(format!("{option} replaces the values of `{name}` in `compare`; to compare them, leave {option} out"));
            false
        });
        entries.sort_by_key(|(key, _)| key.span.source);
        if entries.is_empty() && count > 0 {
            paths::remove(tree, COMPARE);
        }
    }
}
