//! One compared setting of the load or the target: its values, their labels, and the places in a workload at which they are written.

use crate::from_yaml::{FromText, ProblemList};
use crate::overrides::{self, child, put};
use crate::problem::Span;
use crate::quantity::{self, Title};
use crate::yaml::{Content, Node};
use cachebench_model::limits;
use cachebench_model::plan::compared::{Dimension, SEPARATOR};
use cachebench_model::plan::{Capacity, Target};
use cachebench_support::words;

/// One combination of the compared values.
pub(crate) struct Combination {
    /// The workload with these values.
    pub(crate) tree: Node,
    /// A target that is given by its name or URL. It has the effect of `--target`.
    pub(crate) target: Option<(String, Span)>,
}

pub(super) struct Entry {
    /// One of [`Dimension::OF_THE_PLAN`], or the path of a setting of one key space.
    pub(super) name: String,
    pub(super) items: Vec<Item>,
}

pub(super) struct Item {
    pub(super) node: Node,
    /// The part of a variant's label for this value.
    pub(super) label: String,
    /// Whether the user has chosen the label.
    pub(super) is_named: bool,
}

/// The setting that a key of `compare` stands for; `None` for a directive. `spaces` are the names of the key spaces.
pub(super) fn setting_named(key: &str, spaces: &[String]) -> Option<String> {
    if key.starts_with(Dimension::OF_KEYS) {
        return Some(key.to_owned());
    }
    if key
        .split_once('.')
        .is_some_and(|(first, _)| spaces.iter().any(|space| space == first))
    {
        return Some(format!("{}{key}", Dimension::OF_KEYS));
    }
    let name = match key.to_ascii_lowercase().as_str() {
        "value_size" | "value-size" => Dimension::VALUES,
        key => Dimension::OF_THE_PLAN
            .into_iter()
            .find(|name| *name == key)?,
    };
    Some(name.to_owned())
}

/// The names of the key spaces in a workload, or of its settings of `keys` if it has no spaces.
pub(super) fn spaces(tree: &Node) -> Vec<String> {
    let Some(Content::Map(entries)) = field(tree, "keys").map(|keys| &keys.content) else {
        return Vec::new();
    };
    entries
        .iter()
        .filter_map(|(name, _)| Some(name.text()?.to_owned()))
        .collect()
}

impl Entry {
    /// `None` if `values` has a problem, or no value at all, as after `--set compare.clients=`.
    pub(super) fn read(name: &str, values: &Node, problems: &ProblemList) -> Option<Self> {
        let unnamed = |node: Node| Item {
            label: label(name, &node),
            node,
            is_named: false,
        };
        let mut items: Vec<Item> = match &values.content {
            Content::Nothing => return None,
            Content::Scalar(_) => vec![unnamed(values.clone())],
            Content::List(nodes) => nodes.iter().cloned().map(unnamed).collect(),
            Content::Map(entries) => match entries.as_slice() {
                // `{ keys: [1k, 2k] }` is short for `[{ keys: 1k }, { keys: 2k }]`.
                [
                    (
                        key,
                        Node {
                            content: Content::List(nodes),
                            ..
                        },
                    ),
                ] => nodes
                    .iter()
                    .map(|node| unnamed(map_of(key.clone(), node.clone())))
                    .collect(),
                _ => entries
                    .iter()
                    .map(|entry| named(entry, problems))
                    .collect::<Option<_>>()?,
            },
        };
        if !(1..=limits::VARIANTS).contains(&items.len()) {
            let (count, most) = (
                words::counted(items.len() as u64, "value"),
                limits::VARIANTS,
            );
            problems.report(values.span, format!("`compare` lists {count} for `{name}`; write from 1 to {most} in brackets, as in clients: [1, 10]"));
            return None;
        }
        let labels: Vec<String> = items.iter().map(|item| item.label.clone()).collect();
        for (index, item) in items.iter_mut().enumerate() {
            if labels.iter().filter(|label| **label == item.label).count() > 1 {
                item.label = format!("{} #{}", item.label, index + 1);
            }
        }
        Some(Self {
            name: name.to_owned(),
            items,
        })
    }

    pub(super) fn dimension(&self) -> Dimension {
        let numbers = self.items.iter().map(|item| number(&self.name, &item.node));
        let numbers: Vec<(f64, &str)> = numbers.collect::<Option<_>>().unwrap_or_default();
        let has_one_unit = numbers.windows(2).all(|pair| pair[0].1 == pair[1].1);
        Dimension {
            name: self.name.clone(),
            labels: self.items.iter().map(|item| item.label.clone()).collect(),
            numbers: numbers
                .iter()
                .filter(|_| has_one_unit)
                .map(|(number, _)| *number)
                .collect(),
        }
    }

    /// Writes the value with the index `value` into the workload.
    pub(super) fn write(
        &self,
        value: usize,
        combination: &mut Combination,
        problems: &ProblemList,
    ) {
        let Some(Item { node, .. }) = self.items.get(value) else {
            return;
        };
        let tree = &mut combination.tree;
        let written = match self.name.as_str() {
            Dimension::TARGET => write_target(node, combination),
            Dimension::CAPACITY => write_capacity(node, tree),
            Dimension::VALUES => {
                write_values(node, tree);
                Ok(())
            }
            Dimension::RATE => write_rate(node, tree),
            Dimension::TTL => write_ttl(node, tree),
            path if path.starts_with(Dimension::OF_KEYS) => write_in_space(path, node, tree),
            name => overrides::set_in_every_phase(tree, name, node),
        };
        if let Err(message) = written {
            problems.report(node.span, message);
        }
    }
}

fn named((key, node): &(Node, Node), problems: &ProblemList) -> Option<Item> {
    let label = Title::from_text(key.text()?).and_then(|Title(label)| match label.contains(SEPARATOR) {
        true => Err(format!("a label cannot contain `{SEPARATOR}`, which stands between the labels of a variant; remove the spaces")),
        false => Ok(cachebench_support::mask::excerpt(&label)),
    });
    Some(Item {
        label: label
            .map_err(|message| problems.report(key.span, message))
            .ok()?,
        node: node.clone(),
        is_named: true,
    })
}

fn map_of(key: Node, value: Node) -> Node {
    Node {
        span: value.span,
        content: Content::Map(vec![(key, value)]),
    }
}

/// The value of the key `key` in a YAML map.
fn field<'a>(node: &'a Node, key: &str) -> Option<&'a Node> {
    let Content::Map(entries) = &node.content else {
        return None;
    };
    let entry = entries.iter().find(|(name, _)| name.text() == Some(key));
    entry.map(|(_, value)| value)
}

/// The text of a value, or of the first of its `keys` that it has, with that key.
fn text_in<'a>(node: &'a Node, keys: &[&'static str]) -> Option<(&'a str, &'static str)> {
    let own = node.text().map(|text| (text, ""));
    own.or_else(|| {
        keys.iter()
            .find_map(|key| Some((field(node, key)?.text()?, *key)))
    })
}

/// A value in its base unit, and a name for this unit if the setting has several.
fn number(name: &str, node: &Node) -> Option<(f64, &'static str)> {
    let (text, key) = text_in(node, &["poisson", "fixed", "keys", "bytes"])?;
    let number = match Dimension::setting(name) {
        Dimension::CLIENTS | Dimension::PIPELINE | "count" | "elements" => {
            quantity::count(text).ok()? as f64
        }
        Dimension::RATE => quantity::rate(text).ok()?,
        Dimension::VALUES => quantity::bytes(text).ok()? as f64,
        Dimension::TTL => quantity::duration(text).ok()?.as_secs_f64(),
        Dimension::CAPACITY => {
            return match quantity::capacity(text).ok()? {
                Capacity::Keys(keys) if key != "bytes" => Some((keys as f64, "keys")),
                _ => Some((quantity::bytes(text).ok()? as f64, "bytes")),
            };
        }
        _ => return None,
    };
    Some((number, ""))
}

fn label(name: &str, node: &Node) -> String {
    let name = name.trim_start_matches(Dimension::OF_KEYS);
    let label = match (name, text_in(node, &["fixed", "keys", "bytes"])) {
        (Dimension::TARGET, _) => label_of_target(node).unwrap_or_else(|| name.to_owned()),
        (_, Some((text, _))) if number(name, node).is_some_and(|(_, unit)| unit == "keys") => {
            format!("{name} {text} keys")
        }
        (_, Some((text, _))) => format!("{name} {text}"),
        (_, None) => format!("{name} {}", words_of(node)),
    };
    let label = cachebench_support::mask::one_line(&label).replace(SEPARATOR, "/");
    label.chars().take(limits::NAME_CHARACTERS).collect()
}

/// The keys and values of a node, as in `poisson 10k/s`.
fn words_of(node: &Node) -> String {
    let words: Vec<String> = match &node.content {
        Content::Nothing => Vec::new(),
        Content::Scalar(text) => vec![text.clone()],
        Content::List(items) => items.iter().map(words_of).collect(),
        Content::Map(entries) => entries
            .iter()
            .flat_map(|(key, value)| [key, value])
            .map(words_of)
            .collect(),
    };
    words.join(" ")
}

/// The name of a target without a password. A program loses its folder, and an address the usual scheme and database.
fn label_of_target(node: &Node) -> Option<String> {
    Some(match target_in(node)? {
        Target::Spawn { program } => {
            crate::check::masked_line(&program).or_else(|| unmasked_label(node))?
        }
        target => {
            let name = target.name();
            let address = name.strip_prefix("redis://").unwrap_or(&name);
            address.strip_suffix("/0").unwrap_or(address).to_owned()
        }
    })
}

/// The label of a spawned program with its secrets, by which expectations may name it too.
pub(super) fn unmasked_label(node: &Node) -> Option<String> {
    match target_in(node)? {
        Target::Spawn { program } => Some(program.file_name()?.to_string_lossy().into_owned()),
        _ => None,
    }
}

fn target_in(node: &Node) -> Option<Target> {
    if let Some(inner) = field(node, Dimension::TARGET) {
        return target_in(inner);
    }
    let text = match &node.content {
        Content::Map(entries) => {
            let (kind, settings) = entries.first()?;
            match (kind.text()?, text_in(settings, &["program", "url"])) {
                ("spawn", Some((program, _))) => format!("spawn:{program}"),
                ("endpoint", url) => url?.0.to_owned(),
                (kind, _) => kind.to_owned(),
            }
        }
        _ => node.text()?.to_owned(),
    };
    Target::from_text(&text).ok()
}

/// A name or a URL keeps the directives of the workload's `target`, and a map replaces it as a whole.
fn write_target(node: &Node, combination: &mut Combination) -> Result<(), String> {
    let target = field(node, Dimension::TARGET);
    if let (Some(_), Content::Map(entries)) = (target, &node.content) {
        for (key, value) in entries {
            match key.text().unwrap_or_default() {
                Dimension::TARGET => {}
                Dimension::CAPACITY => write_capacity(value, &mut combination.tree)?,
                other => {
                    return Err(words::unknown(
                        "setting of a compared target",
                        other,
                        &[Dimension::TARGET, Dimension::CAPACITY],
                    ));
                }
            }
        }
    }
    let target = target.unwrap_or(node);
    match target.text() {
        Some(text) => combination.target = Some((text.to_owned(), target.span)),
        None => put(&mut combination.tree, Dimension::TARGET, target.clone()),
    }
    Ok(())
}

fn write_in_space(path: &str, node: &Node, tree: &mut Node) -> Result<(), String> {
    let known = spaces(tree);
    match path.trim_start_matches(Dimension::OF_KEYS).split_once('.') {
        Some((space, _)) if !known.iter().any(|name| name == space) => {
            Err(words::unknown("key space", space, &known))
        }
        _ => overrides::set(tree, path, node.clone(), node.span),
    }
}

/// A number of keys keeps the `tolerance` of the workload.
fn write_capacity(node: &Node, tree: &mut Node) -> Result<(), String> {
    let with_unit = |unit| map_of(Node::scalar(node.span, unit), node.clone());
    let mut capacity = match node.text().filter(|text| *text != "as_configured") {
        Some(text) if matches!(quantity::capacity(text)?, Capacity::Keys(_)) => with_unit("keys"),
        Some(_) => with_unit("bytes"),
        None => node.clone(),
    };
    if field(&capacity, "keys").is_some() {
        inherit(
            &mut capacity,
            field(tree, Dimension::CAPACITY),
            &["tolerance"],
        );
    }
    put(tree, Dimension::CAPACITY, capacity);
    Ok(())
}

/// A size keeps what the workload says about the contents of its values.
fn write_values(node: &Node, tree: &mut Node) {
    let mut values = node.clone();
    if node.text().is_some() {
        values = map_of(Node::scalar(node.span, "fixed"), values);
        inherit(
            &mut values,
            field(tree, Dimension::VALUES),
            &["contents", "verify", "new_each_write"],
        );
    }
    put(tree, Dimension::VALUES, values);
}

/// Copies those of the `keys` from `written` that `node` lacks.
fn inherit(node: &mut Node, written: Option<&Node>, keys: &[&str]) {
    for key in keys {
        if let (None, Some(value)) = (field(node, key), written.and_then(|one| field(one, key))) {
            put(node, key, value.clone());
        }
    }
}

/// The rate is for the phases that have one. Without such phases, it is for all but those that prepare the cache.
fn write_rate(node: &Node, tree: &mut Node) -> Result<(), String> {
    let mut phases = overrides::phases_with(tree, Dimension::RATE);
    let rank = |(kind, settings): &(String, &mut Node)| match field(settings, Dimension::RATE) {
        _ if overrides::is_warm_up(settings) => 0,
        Some(_) => 3,
        None if kind == "save" => 1,
        None => 2,
    };
    let highest = phases.iter().map(rank).max();
    let highest = highest.ok_or(
        "no phase of the workload has a `rate`; to change the pace of a replay, use its `speed`",
    )?;
    phases.retain(|phase| rank(phase) == highest);
    for (_, settings) in phases {
        put(settings, Dimension::RATE, node.clone());
    }
    Ok(())
}

/// An application and the key spaces of `traffic` phases have their own `ttl`.
fn write_ttl(node: &Node, tree: &mut Node) -> Result<(), String> {
    if field(tree, "application").is_some() || field(tree, "origin").is_some() {
        return overrides::set(tree, "application.ttl", node.clone(), node.span);
    }
    let has_traffic = overrides::phases_with(tree, Dimension::RATE)
        .iter()
        .any(|(kind, _)| kind == "traffic");
    if let (true, Some(Content::Map(spaces))) = (
        has_traffic,
        child(tree, "keys").map(|keys| &mut keys.content),
    ) {
        for (_, space) in spaces {
            put(space, Dimension::TTL, node.clone());
        }
    }
    let in_phases = overrides::set_in_every_phase(tree, Dimension::TTL, node);
    if has_traffic { Ok(()) } else { in_phases }
}
