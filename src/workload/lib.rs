//! Reads a workload file and turns it into an [`Experiment`], which has a [`Plan`] for each variant.
//!
//! A file passes through four stages. [`yaml`] parses the text into a tree whose nodes know their positions; [`ycsb`]
//! does the same for YCSB's property files. [`edits`] writes the options of the command line into it. [`syntax`] declares all settings, and [`from_yaml`] reads the tree into
//! these types. [`check`] applies the rules that concern several settings, and creates the plan. Later code uses only
//! the plan.
//!
//! Nothing in this module opens files or sockets, reads the environment, or asks for the time. Its callers pass
//! functions that read files.

mod changes;
mod check;
mod client_libraries;
mod command_template;
pub mod commands;
mod compared;
mod context;
mod csv_files;
pub mod describe;
mod directives;
mod edits;
pub mod eviction;
pub mod examples;
pub mod expression;
mod from_yaml;
mod guesses;
mod json_schema;
pub mod lengths;
mod loader;
mod manual;
pub mod nominal_rate;
pub mod objectives;
mod paths;
pub mod permission;
pub mod prerequisites;
pub mod printed;
mod problem;
mod properties;
mod quantity;
mod rate;
pub mod redis_test;
mod reply_check;
mod resolved;
pub mod schema;
mod short_forms;
pub mod simulated_policy;
pub mod stop_if;
mod syntax;
pub mod target_url;
#[cfg(test)]
mod tests;
pub mod tolerance;
pub mod trace_workload;
pub mod traffic_commands;
mod ttl;
pub mod ttl_patterns;
mod type_conflicts;
mod warnings;
mod yaml;
mod ycsb;

pub use ttl::{shortest as shortest_ttl, time_to_live};

pub use changes::{Changes, Edit, Setting};
pub use check::cluster_conflicts;
pub use csv_files::ReadFile;
pub use describe::{describe, known_length, outline};
pub use edits::{overridden, precedence::set_for};
pub use problem::{Problem, Problems, Source, Span};
pub use quantity::{bytes, capacity, duration, rate, share};
pub use resolved::Resolved;
pub use warnings::{default_sizes, omissions, warnings, warnings_without_server};
pub use warnings::{has_times, snapshot};

pub use directives::{ABOUT_LRU, NO_EVICTION, POLICIES, POLICY, USUAL_POLICY, full_policy};
pub use quantity::{count, factor, number};

use cachebench_model::limits;
use cachebench_model::plan;
use std::cell::RefCell;
use std::path::Path;

use cachebench_model::plan::Dimension;
use cachebench_model::plan::{Experiment, Plan, Target};
use compared::{Combination, Compared};
use context::{Context, Variants};
use csv_files::CsvFiles;
use directives::DirectiveSupport;
use from_yaml::{FromText, FromYaml};
use loader::Loader;
use quantity::Name;
use syntax::{Permission, Workload};
use yaml::{Content, Node};

/// Parses the text of a workload file. Error messages call the file `workload.yaml`.
///
/// # Errors
///
/// All problems of the workload, with their positions. No text causes a panic.
pub fn parse(text: &str) -> Result<Experiment, Problems> {
    load("workload.yaml", text, &Changes::default())
}

/// Parses the URL of a running server, such as `redis://localhost:6379`.
///
/// # Errors
///
/// A message for the user when the URL is invalid.
pub fn endpoint(url: &str) -> Result<plan::Endpoint, String> {
    plan::Endpoint::from_text(url)
}

/// Parses the workload in `file`, whose content is `text`, with the changes from the command line. The workload cannot
/// name other files.
///
/// # Errors
///
/// All problems of the workload and of the command line, with their positions. No text causes a panic.
pub fn load(file: &str, text: &str, changes: &Changes) -> Result<Experiment, Problems> {
    let read = |name: &str| {
        Err(format!(
            "the file {name} cannot be read here; write its lines as a list instead"
        ))
    };
    Ok(resolve(file, text, changes, &read, &|_, _| Ok(None))?.experiment)
}

/// Parses a workload that can name other files, which the function `read` reads. `support` asks the embedded server whether it accepts a
/// directive.
///
/// # Errors
///
/// All problems of the files and of the command line, with their positions.
pub fn resolve(
    file: &str,
    text: &str,
    changes: &Changes,
    read: &ReadFile<'_>,
    support: &DirectiveSupport<'_>,
) -> Result<Resolved, Problems> {
    let attempt = |changes: &Changes| {
        let mut loader = Loader::new(file, text);
        let mut tree = loader.tree(file, text);
        let resolved =
            (tree.as_mut()).and_then(|tree| loader.resolve(file, tree, changes, read, support));
        (loader, tree, resolved)
    };
    let (loader, tree, resolved) = attempt(changes);
    if let Some(resolved) = resolved
        && loader.problems.count() == 0
    {
        return Ok(resolved);
    }
    let mut problems = loader.problems.into_problems();
    if let Some(tree) = tree {
        offer_removals(&mut problems, &tree, changes, &|changes| {
            attempt(changes).0.problems.into_problems()
        });
    }
    Err(Problems::new(loader.sources, problems))
}

/// An option can conflict with a setting of a file that the user does not want to edit, such as an example. If fewer problems are left
/// without that setting, and no new ones, the message says how to remove it.
fn offer_removals(
    problems: &mut [Problem],
    tree: &Node,
    changes: &Changes,
    problems_with: &dyn Fn(&Changes) -> Vec<Problem>,
) {
    let file_alone = Changes {
        edits: Vec::new(),
        target: None,
        ..changes.clone()
    };
    let has_options = !changes.edits.is_empty() || changes.target.is_some();
    if !has_options || !problems_with(&file_alone).is_empty() {
        return;
    }
    let before = problems.to_vec();
    for problem in problems
        .iter_mut()
        .filter(|problem| problem.span.source == 0)
    {
        let Some(path) = paths::path_to(tree, problem.span) else {
            continue;
        };
        let mut without = changes.clone();
        without.edits.push(Edit::at("--set", &path, ""));
        let left = problems_with(&without);
        if left.len() < before.len() && left.iter().all(|problem| before.contains(problem)) {
            problem.message +=
                &format!(". To remove this setting for one command, add --set {path}=");
        }
    }
}

/// What is the same for the checks of all variants of a workload.
struct Setup<'a> {
    file: &'a str,
    changes: &'a Changes,
    permissions: Vec<Permission>,
    read: &'a ReadFile<'a>,
    try_directive: &'a DirectiveSupport<'a>,
    given: &'a [(String, Span)],
    compared: &'a Compared,
    needs_real_clock: bool,
}

impl Loader {
    fn resolve(
        &mut self,
        file: &str,
        edited: &mut Node,
        changes: &Changes,
        read: &ReadFile<'_>,
        try_directive: &DirectiveSupport<'_>,
    ) -> Option<Resolved> {
        if edited.content == Content::Nothing {
            let message = "the file is empty; write at least `keys` and `phases`";
            self.problems.report(Span::default(), message);
            return None;
        }
        let defaults = self.apply(changes, edited);
        let mut tree = edited.clone();
        let compared = Compared::take(&mut tree, &self.problems);
        let mut given = Vec::new();
        if !compared.has(Dimension::TARGET) {
            given = edits::precedence::given_for_target(&mut tree);
        }
        if changes.target.is_none() && !compared.has(Dimension::TARGET) && !changes.allow.is_empty()
        {
            let span = self.option("--allow".to_owned(), String::new());
            let message = "this option applies only to the server of --target; add --target redis://HOST:PORT, or write the \
                permission in the workload file, as in target: { endpoint: { url: redis://HOST:PORT, allow: [config] } }";
            self.problems.report(span, message);
        }
        let mut setup = Setup {
            file,
            changes,
            permissions: self.permissions(&changes.allow),
            read,
            try_directive,
            given: &given,
            compared: &compared,
            needs_real_clock: false,
        };
        let (mut plans, is_printable) = self.plans(&tree, &setup)?;
        // With a virtual clock, a variant would have other threads and pauses than those with which it is compared. A
        // simulation has neither.
        let clocks = || plans.iter().map(|plan| plan.target.has_virtual_clock());
        if !changes.is_simulated && clocks().min() != clocks().max() {
            setup.needs_real_clock = true;
            (plans, _) = self.plans(&tree, &setup)?;
        }
        if plans.iter().any(|plan| plan.application.is_some()) {
            compared.refuse_for_application(&self.problems);
        }
        Some(Resolved {
            experiment: compared.experiment(plans, &self.problems),
            defaults,
            tree: edited.clone(),
            is_printable,
            warnings: self.warnings.clone(),
            overridden: self.overridden.clone(),
            has_target_option: changes.target.is_some(),
        })
    }

    /// The plans of all variants, unless one has a problem. Also returns [`Resolved::is_printable`].
    fn plans(&mut self, tree: &Node, setup: &Setup<'_>) -> Option<(Vec<Plan>, bool)> {
        let mut plans = Vec::new();
        let mut is_printable = true;
        let count = setup.compared.count();
        for variant in 0..count {
            let combination = setup.compared.combination(variant, tree, &self.problems);
            let sources = self.sources.len();
            is_printable &= !combination.has_later_values;
            plans.extend(self.check(combination, variant, setup));
            // Each check adds the files that it reads, and a problem in one of them needs its text.
            if count > limits::VARIANTS || self.problems.has_any_from(sources) {
                return None;
            }
            self.sources.truncate(sources);
        }
        (self.problems.count() == 0).then_some((plans, is_printable))
    }

    fn check(
        &mut self,
        Combination { tree, target, .. }: Combination,
        variant: usize,
        setup: &Setup<'_>,
    ) -> Option<Plan> {
        let Setup { file, changes, .. } = *setup;
        let option = changes.target.clone();
        let named =
            target.or_else(|| Some((option?, self.option("--target".to_owned(), String::new()))));
        let target = named
            .as_ref()
            .and_then(|(text, span)| self.target(text, *span, &setup.permissions));
        let files = CsvFiles::new(setup.read, self.sources.len());
        let workload = Workload::from_yaml(&tree, &self.problems)?;
        let context = Context {
            problems: &self.problems,
            warnings: RefCell::default(),
            ignored_events: RefCell::default(),
            files: &files,
            document: start_of(&tree),
            name: name_of(file),
            folder: Path::new(file).parent().unwrap_or(Path::new("")).to_owned(),
            target,
            protocol: named.and_then(|(text, _)| target_url::named_protocol(&text)),
            permissions: setup.permissions.clone(),
            shares_tls: changes.shares_tls,
            is_simulated: changes.is_simulated,
            given: setup.given,
            compared: setup.compared,
            variant,
            replaced_entries: &self.replaced_entries,
            needs_real_clock: setup.needs_real_clock,
            try_directive: setup.try_directive,
        };
        let mut plan = check::check(&workload, &context);
        self.sources.extend(files.into_sources());
        plan.warnings.extend_from_slice(&self.warnings);
        Some(plan)
    }

    /// Parses the workload file, which contains YAML or YCSB properties, into a YAML tree.
    fn tree(&mut self, file: &str, text: &str) -> Option<Node> {
        if properties::is_one(text) {
            let workload = ycsb::read(file, text, &self.problems);
            self.warnings = workload.warnings;
            return Some(workload.tree);
        }
        let tree = yaml::read(text, 0).map(without_extensions);
        tree.map_err(|problem| self.problems.add(problem)).ok()
    }

    /// The target from the command line or from `compare`, with the permissions from the command line. Error messages do not print
    /// the text of the option, which can contain a password.
    fn target(&self, text: &str, span: Span, permissions: &[Permission]) -> Option<(Target, Span)> {
        match Target::from_text(text) {
            Ok(mut target) => {
                if let Target::Endpoint(endpoint) = &mut target {
                    permissions
                        .iter()
                        .for_each(|permission| permission.grant(endpoint));
                }
                Some((target, span))
            }
            Err(message) => {
                self.problems.report(span, message);
                None
            }
        }
    }

    fn permissions(&mut self, allow: &[String]) -> Vec<Permission> {
        let mut permissions = Vec::new();
        for name in allow {
            let span = self.option("--allow".to_owned(), name.clone());
            permissions.extend(Permission::from_yaml(
                &Node::scalar(span, name),
                &self.problems,
            ));
        }
        permissions
    }
}

/// Removes the keys that are not for cachebench: `$schema` of JSON editors, and those that begin with `x-`, which hold anchors, as in
/// the files of Docker Compose.
fn without_extensions(mut tree: Node) -> Node {
    if let Content::Map(entries) = &mut tree.content {
        let is_extension = |key: &str| key.starts_with("x-") || key == "$schema";
        entries.retain(|(key, _)| !key.text().is_some_and(is_extension));
    }
    tree
}

/// The position of the first key in a workload file. Missing settings are reported there.
fn start_of(tree: &Node) -> Span {
    let first = tree.entries().first();
    first.map_or(tree.span, |(key, _)| key.span)
}

/// The default name of a workload: its file name without the extension.
fn name_of(file: &str) -> String {
    let stem = file.rsplit(['/', '\\']).next().unwrap_or(file);
    let stem = stem.split_once('.').map_or(stem, |(stem, _)| stem);
    let name: String = stem
        .chars()
        .map(|letter| {
            if letter.is_ascii_alphanumeric() || letter == '-' {
                letter
            } else {
                '_'
            }
        })
        .take(limits::NAME_CHARACTERS)
        .collect();
    Name::from_text(&name).map_or_else(|_| "workload".to_owned(), |name| name.0)
}
