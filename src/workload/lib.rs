//! Reads a workload file and turns it into a [`Plan`].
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
mod give_way;
mod given;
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
mod replaced;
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
pub mod unused;
mod warnings;
mod yaml;
mod ycsb;

pub use ttl::{shortest as shortest_ttl, time_to_live};

pub use changes::{Changes, Edit, Origin, Setting};
pub use check::cluster_conflicts;
pub use csv_files::ReadFile;
pub use describe::{describe, known_length, outline};
pub use directives::TryDirective;
pub use eviction::directive;
pub use problem::{Problem, Problems, Source, Span};
pub use quantity::{bytes, capacity, duration, rate, share};
pub use resolved::Resolved;
pub use warnings::{default_sizes, warnings, warnings_without_server};
pub use warnings::{has_times, snapshots};

pub use directives::{NO_EVICTION, POLICIES, POLICY, full_policy};
pub use quantity::{count, factor, number};

use cachebench_model::limits;
use cachebench_model::plan;
use std::cell::RefCell;
use std::path::Path;

use cachebench_model::plan::compared::Dimension;
use cachebench_model::plan::{Plan, Target};
use compared::{Combination, Compared};
use context::Context;
use csv_files::CsvFiles;
use directives::DirectiveSupport;
use edits::Applied;
use from_yaml::{FromText, FromYaml};
use given::Given;
use loader::Loader;
use problem::ProblemList;
use quantity::Name;
use syntax::{Permission, Workload};
use yaml::{Content, Node};

/// Parses the text of a workload file. Error messages call the file `workload.yaml`.
///
/// # Errors
///
/// All problems of the workload, with their positions. No text causes a panic.
pub fn parse(text: &str) -> Result<Plan, Problems> {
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
pub fn load(file: &str, text: &str, changes: &Changes) -> Result<Plan, Problems> {
    let read = |name: &str| {
        Err(format!(
            "the file {name} cannot be read here; write its lines as a list instead"
        ))
    };
    load_with_files(file, text, changes, &read, &|_, _| Ok(()))
}

/// Parses a workload that can name other files, which the function `read` reads. `try_directive` asks the embedded
/// server whether it accepts a directive.
///
/// # Errors
///
/// All problems of the files and of the command line, with their positions.
pub fn load_with_files(
    file: &str,
    text: &str,
    changes: &Changes,
    read: &ReadFile<'_>,
    try_directive: &TryDirective<'_>,
) -> Result<Plan, Problems> {
    let support = |target: &_, directive: &_| try_directive(target, directive).map(|()| None);
    Ok(resolve(file, text, changes, read, &support)?.plan)
}

/// Like [`load_with_files`], but directives without effect on the embedded server get a warning where the results stay true.
pub fn resolve(
    file: &str,
    text: &str,
    changes: &Changes,
    read: &ReadFile<'_>,
    support: &DirectiveSupport<'_>,
) -> Result<Resolved, Problems> {
    let load_without = |text: &str, keys: &[Span]| {
        let mut loader = Loader::new(file, text);
        let resolved = loader.tree(file, text).and_then(|mut tree| {
            give_way::remove(&mut tree, keys);
            loader.resolve(file, tree, changes, read, support)
        });
        match resolved {
            Some(resolved) if loader.problems.count() == 0 => Ok(resolved),
            _ => Err(Problems::new(
                loader.sources,
                loader.problems.into_problems(),
            )),
        }
    };
    // The text decides, so that the files in `workloads/` count as examples too.
    if let Some(example) = examples::all().find(|example| example.text == text)
        && let Ok(mut tree) = yaml::read(text, 0)
    {
        Loader::new(file, text).apply(changes, &mut tree);
        return give_way::load(example, &tree, &load_without);
    }
    load_without(text, &[])
}

/// What is the same for the checks of all variants of a workload.
struct Setup<'a> {
    file: &'a str,
    changes: &'a Changes,
    clients: Option<u32>,
    permissions: Vec<Permission>,
    read: &'a ReadFile<'a>,
    try_directive: &'a DirectiveSupport<'a>,
    given: &'a [Given],
    compares_ttl: bool,
    needs_real_clock: bool,
}

impl Loader {
    fn resolve(
        &mut self,
        file: &str,
        mut tree: Node,
        changes: &Changes,
        read: &ReadFile<'_>,
        try_directive: &DirectiveSupport<'_>,
    ) -> Option<Resolved> {
        if tree.content == Content::Nothing {
            let message = "the file is empty; write at least `keys` and `phases`";
            self.problems.report(Span::default(), message);
            return None;
        }
        let edits = self.apply(changes, &mut tree);
        let edited = tree.clone();
        let compared = Compared::take(&mut tree, &self.problems);
        let (given, defaults) = self.sort_out(&edits, [&edited, &tree], &compared, changes);
        if changes.target.is_none() && !compared.has(Dimension::TARGET) && !changes.allow.is_empty()
        {
            let span = self.option("--allow".to_owned(), String::new());
            let message = "this option applies only to the server of --target; add --target redis://HOST:PORT, or write the \
                permission in the workload file, as in target: { endpoint: { url: redis://HOST:PORT, allow: [config] } }";
            self.problems.report(span, message);
        }
        let clients = edits
            .iter()
            .find(|one| one.edit.setting == Setting::Clients);
        let mut setup = Setup {
            file,
            changes,
            clients: clients.and_then(|one| one.edit.values.first()?.parse().ok()),
            permissions: self.permissions(&changes.allow),
            read,
            try_directive,
            given: match compared.has(Dimension::TARGET) {
                true => &[],
                false => &given,
            },
            compares_ttl: compared.has(Dimension::TTL),
            needs_real_clock: false,
        };
        let mut plans = self.plans(&compared, &tree, &setup)?;
        // With a virtual clock, a variant would have other threads and pauses than those with which it is compared.
        let clocks = || plans.iter().map(|plan| plan.target.has_virtual_clock());
        if self.problems.count() == 0 && clocks().min() != clocks().max() {
            setup.needs_real_clock = true;
            plans = self.plans(&compared, &tree, &setup)?;
        }
        if plans.iter().any(|plan| plan.application.is_some()) {
            compared.refuse_for_application(&self.problems);
        }
        let plan = compared.join(plans, &self.problems)?;
        Some(Resolved {
            plan,
            defaults,
            tree: edited,
            has_target_option: changes.target.is_some(),
        })
    }

    /// Warns of the options that no variant gets. Returns the values that the user has given, and the defaults that are in effect.
    /// In the second of the trees, `compare` has only labels.
    fn sort_out(
        &mut self,
        edits: &[Applied],
        [edited, tree]: [&Node; 2],
        compared: &Compared,
        changes: &Changes,
    ) -> (Vec<Given>, Vec<Setting>) {
        let edit_at = |span: Span| edits.iter().find(|one| one.span.source == span.source);
        let option_of = |name: &str| {
            let edit = &edit_at(paths::field(paths::field(edited, "compare")?, name)?.span)?.edit;
            (edit.setting != Setting::Path).then(|| edit.option.clone())
        };
        let mut given = Given::all_in(tree);
        let mut replaced = replaced::find(
            &given,
            (tree, compared),
            changes.target.is_some(),
            &option_of,
        );
        let is_used = |one: &&Applied| {
            let is_own = |span: Span| span.source == one.span.source;
            given.iter().any(|value| is_own(value.span))
                && !replaced.iter().any(|problem| is_own(problem.span))
        };
        let defaults = edits.iter().filter(|one| one.is_default()).filter(is_used);
        let defaults = defaults.map(|one| one.edit.setting).collect();
        let is_typed = |span: Span| !edit_at(span).is_some_and(Applied::is_default);
        replaced.retain(|problem| is_typed(problem.span));
        given.retain(|value| is_typed(value.span));
        self.warnings.extend(self.warnings_about(&replaced));
        (given, defaults)
    }

    /// The plans of all combinations of the compared settings, up to the first one with a problem.
    fn plans(&mut self, compared: &Compared, tree: &Node, setup: &Setup<'_>) -> Option<Vec<Plan>> {
        let mut plans = Vec::new();
        for index in 0..compared.count() {
            let (combination, sources) = (
                compared.combination(index, tree, &self.problems),
                self.sources.len(),
            );
            plans.push(self.check(combination, setup)?);
            if self.problems.count() > 0 {
                break;
            }
            self.sources.truncate(sources);
        }
        Some(plans)
    }

    fn check(
        &mut self,
        Combination { tree, target }: Combination,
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
            unused: ProblemList::default(),
            files: &files,
            document: start_of(&tree),
            name: name_of(file),
            folder: Path::new(file).parent().unwrap_or(Path::new("")).to_owned(),
            target,
            protocol: named.and_then(|(text, _)| target_url::named_protocol(&text)),
            permissions: setup.permissions.clone(),
            origin: changes.origin,
            is_simulated: changes.is_simulated,
            clients: setup.clients,
            given: setup.given,
            compares_ttl: setup.compares_ttl,
            needs_real_clock: setup.needs_real_clock,
            try_directive: setup.try_directive,
        };
        let mut plan = check::check(&workload, &context);
        plan.warnings
            .extend(self.warnings_about(&context.unused.into_problems()));
        self.sources.extend(files.into_sources());
        plan.warnings.extend_from_slice(&self.warnings);
        Some(plan)
    }

    /// One warning for each option with `unused` values.
    fn warnings_about(&self, unused: &[Problem]) -> Vec<String> {
        let warning = |one: &Problem| {
            Some(unused::warning(
                &self.sources.get(one.span.source)?.name,
                &one.message,
            ))
        };
        let mut all: Vec<String> = unused.iter().filter_map(warning).collect();
        all.dedup();
        all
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
