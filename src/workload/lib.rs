//! Reads a workload file and turns it into a [`Plan`].
//!
//! A file passes through three stages. [`yaml`] parses the text into a tree whose nodes know their positions; [`ycsb`]
//! does the same for YCSB's property files. [`syntax`] declares all settings, and [`from_yaml`] reads the tree into
//! these types. [`check`] applies the rules that concern several settings, and creates the plan. Later code uses only
//! the plan.
//!
//! Nothing in this module opens files or sockets, reads the environment, or asks for the time. Its callers pass
//! functions that read files.

mod check;
mod client_libraries;
mod command_template;
pub mod commands;
mod compared;
mod context;
mod csv_files;
pub mod describe;
mod directives;
pub mod eviction;
pub mod examples;
pub mod expression;
mod from_yaml;
mod give_way;
mod given;
mod guesses;
mod json_schema;
pub mod lengths;
mod manual;
pub mod nominal_rate;
pub mod objectives;
mod overrides;
pub mod permission;
pub mod prerequisites;
mod problem;
mod properties;
mod quantity;
mod rate;
pub mod redis_test;
mod replaced;
mod reply_check;
pub mod schema;
mod short_forms;
pub mod simulated_policy;
pub mod stop_if;
mod syntax;
pub mod target_url;
#[cfg(test)]
mod tests;
pub mod tolerance;
pub mod traffic_commands;
mod ttl;
mod type_conflicts;
pub mod unused;
mod warnings;
mod yaml;
mod ycsb;

pub use problem::ProblemsExt;
pub use tolerance::AmountExt;
pub use ttl::shortest as shortest_ttl;

pub use check::cluster_conflicts;
pub use csv_files::ReadFile;
pub use describe::{describe, known_length, outline};
pub use directives::TryDirective;
pub use eviction::directive;
pub use overrides::Overrides;
pub use overrides::{EVERY_PHASE, MEASURED_PHASES};
pub use problem::{Problem, Problems, Source, Span};
pub use quantity::{bytes, capacity, duration, rate, share};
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
use from_yaml::{FromText, FromYaml};
use given::Given;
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
    load("workload.yaml", text, &Overrides::default())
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
pub fn load(file: &str, text: &str, overrides: &Overrides) -> Result<Plan, Problems> {
    let read = |name: &str| {
        Err(format!(
            "the file {name} cannot be read here; write its lines as a list instead"
        ))
    };
    load_with_files(file, text, overrides, &read, &|_, _| Ok(()))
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
    overrides: &Overrides,
    read: &ReadFile<'_>,
    try_directive: &TryDirective<'_>,
) -> Result<Plan, Problems> {
    let support = |target: &_, directive: &_| try_directive(target, directive).map(|()| None);
    load_with_support(file, text, overrides, read, &support)
}

/// Like [`load_with_files`], but directives without effect on the embedded server get a warning where the results stay true.
pub fn load_with_support(
    file: &str,
    text: &str,
    overrides: &Overrides,
    read: &ReadFile<'_>,
    support: &DirectiveSupport<'_>,
) -> Result<Plan, Problems> {
    let load_without = |text: &str, keys: &[Span]| {
        let mut loader = Loader::new(file, text);
        let plan = loader.tree(file, text).and_then(|mut tree| {
            give_way::remove(&mut tree, keys);
            loader.plan(file, tree, overrides, read, support)
        });
        match plan {
            Some(plan) if loader.problems.count() == 0 => Ok(plan),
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
        Loader::new(file, text).apply(&overrides.set, &mut tree);
        return give_way::load(example, &tree, &load_without);
    }
    load_without(text, &[])
}

/// What is the same for the checks of all variants of a workload.
struct Setup<'a> {
    file: &'a str,
    overrides: &'a Overrides,
    permissions: Vec<Permission>,
    read: &'a ReadFile<'a>,
    try_directive: &'a DirectiveSupport<'a>,
    given: &'a [Given],
    compares_ttl: bool,
    needs_real_clock: bool,
}

/// The texts, problems and warnings that are collected while a workload is loaded.
struct Loader {
    /// The texts that can contain problems: the workload file and the options of the command line.
    sources: Vec<Source>,
    problems: ProblemList,
    /// Warnings about YCSB properties that are not supported, and about values in `compare` that the command line replaces.
    warnings: Vec<String>,
}

impl Loader {
    fn new(file: &str, text: &str) -> Self {
        let source = Source {
            name: file.to_owned(),
            text: text.to_owned(),
            is_file: true,
        };
        Self {
            sources: vec![source],
            problems: ProblemList::default(),
            warnings: Vec::new(),
        }
    }

    fn plan(
        &mut self,
        file: &str,
        mut tree: Node,
        overrides: &Overrides,
        read: &ReadFile<'_>,
        try_directive: &DirectiveSupport<'_>,
    ) -> Option<Plan> {
        if tree.content == Content::Nothing {
            let message = "the file is empty; write at least `keys` and `phases`";
            self.problems.report(Span::default(), message);
            return None;
        }
        self.apply(&overrides.set, &mut tree);
        let given = Given::all_in(&tree);
        if let Some(seed) = overrides.seed {
            self.set("--seed".to_owned(), "seed", &seed.to_string(), &mut tree);
        }
        let compared = Compared::take(&mut tree, overrides, &self.problems);
        let replaced = replaced::find(&given, (&tree, &compared), overrides);
        self.warnings.extend(self.warnings_about(&replaced));
        self.warnings.extend_from_slice(&compared.warnings);
        if overrides.target.is_none()
            && !compared.has(Dimension::TARGET)
            && !overrides.allow.is_empty()
        {
            let span = self.option("--allow".to_owned(), String::new());
            let message = "this option applies only to the server of --target; add --target redis://HOST:PORT, or write the \
                permission in the workload file, as in target: { endpoint: { url: redis://HOST:PORT, allow: [config] } }";
            self.problems.report(span, message);
        }
        let mut setup = Setup {
            file,
            overrides,
            permissions: self.permissions(&overrides.allow),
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
        compared.join(plans, &self.problems)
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
        let Setup {
            file, overrides, ..
        } = *setup;
        let option = overrides.target.clone();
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
            is_simulated: overrides.is_simulated,
            clients: overrides.clients,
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

    /// Applies the values of `--set`, each of which is `PATH=VALUE`.
    fn apply(&mut self, settings: &[String], tree: &mut Node) {
        for setting in settings {
            match overrides::split(setting) {
                Ok((path, value)) => match path.strip_prefix(MEASURED_PHASES) {
                    Some(key) => {
                        self.replace(overrides::option_of_measured(key), path, value, tree)
                    }
                    None => self.set(format!("--set {path}"), path, value, tree),
                },
                Err(message) => {
                    let span = self.option(format!("--set {setting}"), String::new());
                    self.problems.report(span, message);
                }
            }
        }
    }

    /// Like [`Self::set`], with a warning for each value of `--set` that is lost.
    fn replace(&mut self, option: String, path: &str, value: &str, tree: &mut Node) {
        let why = format!("{option} replaces it; remove one of the two");
        let before = Given::all_in(tree);
        self.set(option, path, value, tree);
        let left = Given::all_in(tree);
        let lost: Vec<_> = before
            .iter()
            .filter(|given| {
                left.iter()
                    .all(|kept| kept.span.source != given.span.source)
            })
            .map(|given| Problem::new(given.span, why.clone()))
            .collect();
        self.warnings.extend(self.warnings_about(&lost));
    }

    fn set(&mut self, option: String, path: &str, value: &str, tree: &mut Node) {
        let span = self.option(option, value.to_owned());
        let result = yaml::read(value, span.source).and_then(|node| {
            overrides::set(tree, path, node, span).map_err(|message| Problem::new(span, message))
        });
        if let Err(problem) = result {
            self.problems.add(problem);
        }
    }

    /// Stores the text of a command line option, so that problems can point to it. The result is the position of the
    /// whole text.
    fn option(&mut self, name: String, text: String) -> Span {
        let span = Span {
            source: self.sources.len(),
            start: 0,
            length: text.len(),
        };
        self.sources.push(Source {
            name,
            text,
            is_file: false,
        });
        span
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
    match &tree.content {
        Content::Map(entries) => entries.first().map_or(tree.span, |(key, _)| key.span),
        _ => tree.span,
    }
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
