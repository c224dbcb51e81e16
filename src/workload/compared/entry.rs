//! One entry of `compare`: its values, their labels, and the places in a workload at which they are written.

use crate::directives::as_servers_read;
use crate::edits::places::{self, has_application, map_of, write_capacity};
use crate::edits::precedence::{latest_source, write_below};
use crate::from_yaml::{FromText, ProblemList};
use crate::paths::{self, field, put};
use crate::problem::Span;
use crate::quantity::{self, Title};
use crate::simulated_policy::is_script;
use crate::yaml::{Content, Node};
use cachebench_model::limits;
use cachebench_model::plan::experiment::{Dimension, SEPARATOR};
use cachebench_model::plan::{Capacity, ComparedValue, Target};
use cachebench_support::{mask, words};

const CLIENT: &str = "client";
/// The settings of an application that `compare` accepts.
const OF_APPLICATION: [&str; 6] = [
    "cache",
    "servers",
    "balance",
    "on_write",
    "protection",
    "single_flight",
];

/// One combination of the compared values.
pub(crate) struct Combination {
    /// The workload with these values.
    pub(crate) tree: Node,
    /// A target that is given by its name or URL. It has the effect of `--target`.
    pub(crate) target: Option<(String, Span)>,
    /// Whether the command line has fixed a part of what the compared values would change. No file can say that.
    pub(crate) has_later_values: bool,
}

impl Combination {
    pub(super) fn new(tree: &Node) -> Self {
        Self {
            tree: tree.clone(),
            target: None,
            has_later_values: false,
        }
    }
}

pub(super) struct Entry {
    /// The name in full and in lower case, at its position.
    key: Node,
    /// There is at least one.
    pub(super) items: Vec<Item>,
}

pub(super) struct Item {
    pub(super) node: Node,
    /// The part of a variant's label for this value.
    pub(super) label: String,
    /// Whether the user has chosen the label.
    pub(super) is_named: bool,
}

/// The setting of the load that a key of `compare` stands for; `None` for a directive. `spaces` are the names of the key spaces.
pub(crate) fn name_of_entry(key: &str, spaces: &[String]) -> Option<String> {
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
        key => Dimension::OF_THE_LOAD
            .into_iter()
            .find(|name| *name == key)?,
    };
    Some(name.to_owned())
}

impl Entry {
    /// `None` if `values` has a problem, or no value at all, as after `--set compare.clients=`.
    pub(super) fn read(key: Node, values: &Node, problems: &ProblemList) -> Option<Self> {
        let name = key.text()?;
        let is_of_the_load = Dimension::is_of_the_load(name);
        let unnamed = |node: Node| Item {
            label: if is_of_the_load {
                label(name, &node)
            } else {
                label_of_directive(name, &node)
            },
            node,
            is_named: false,
        };
        let mut items: Vec<Item> = match &values.content {
            Content::Nothing => return None,
            Content::List(nodes) => nodes.iter().cloned().map(unnamed).collect(),
            Content::Map(entries) if is_of_the_load => match entries.as_slice() {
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
            _ => vec![unnamed(values.clone())],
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
        Some(Self { key, items })
    }

    pub(super) fn name(&self) -> &str {
        self.key.text().unwrap_or_default()
    }

    pub(super) fn value(&self, item: &Item) -> ComparedValue {
        let number = |item: &Item| number(self.name(), &item.node);
        let has_one_unit = |(_, unit): &(f64, &str)| {
            let mut all = self.items.iter().map(number);
            all.all(|other| other.is_some_and(|(_, other)| other == *unit))
        };
        ComparedValue {
            name: self.name().to_owned(),
            label: item.label.clone(),
            number: number(item).filter(has_one_unit).map(|(number, _)| number),
        }
    }

    /// Whether an expectation means this value by `name`.
    pub(super) fn is_called(&self, item: &Item, name: &str) -> bool {
        let setting = self.name();
        // `--capacity` takes the place of a compared `maxmemory`.
        if item.label == name || item.label == name.replacen("maxmemory ", "capacity ", 1) {
            return true;
        }
        if Dimension::is_of_the_load(setting) {
            return item.label.contains(mask::MASK)
                && unmasked_label(&item.node).as_deref() == Some(name);
        }
        let value = name.strip_prefix(setting).unwrap_or(name).trim_start();
        let own = item.node.text().unwrap_or_default();
        as_servers_read(setting, own) == as_servers_read(setting, value)
    }

    /// Writes one of the values into the workload.
    pub(super) fn write(&self, item: &Item, combination: &mut Combination, problems: &ProblemList) {
        let node = &item.node;
        let written = match self.name() {
            Dimension::TARGET => write_target(node, combination),
            name if Dimension::is_of_the_load(name) => {
                write_below(latest_source(node), &mut combination.tree, |tree| {
                    places::write_compared(name, node, tree)
                })
            }
            name if OF_APPLICATION.contains(&name) && !has_application(&combination.tree) => {
                let message = format!(
                    "`compare` accepts `{name}` only with an application; write its settings, as in application: {{ servers: 3 }}"
                );
                return problems.report(self.key.span, message);
            }
            _ => self
                .write_setup(node, &mut combination.tree)
                .map(|()| false),
        };
        match written {
            Ok(has_later_values) => combination.has_later_values |= has_later_values,
            Err(message) => problems.report(node.span, message),
        }
    }

    /// A directive or a number of nodes stays in `compare` as its only value, because it also applies to the server of `--target`.
    fn write_setup(&self, node: &Node, tree: &mut Node) -> Result<(), String> {
        let name = self.name();
        if name == CLIENT {
            put(tree, CLIENT, node.clone());
        } else if OF_APPLICATION.contains(&name) {
            paths::set(
                tree,
                &format!("application.{name}"),
                node.clone(),
                node.span,
            )?;
        } else if let Some(Content::Map(entries)) =
            paths::child(tree, places::COMPARE).map(|compare| &mut compare.content)
        {
            entries.push((self.key.clone(), node.clone()));
        }
        Ok(())
    }
}

fn named((key, node): &(Node, Node), problems: &ProblemList) -> Option<Item> {
    let label = Title::from_text(key.text()?).and_then(|Title(label)| match label.contains(SEPARATOR) {
        true => Err(format!("a label cannot contain `{SEPARATOR}`, which stands between the labels of a variant; remove the spaces")),
        false => Ok(mask::excerpt(&label)),
    });
    Some(Item {
        label: label
            .map_err(|message| problems.report(key.span, message))
            .ok()?,
        node: node.clone(),
        is_named: true,
    })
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
        // A password can be a number.
        _ if Dimension::is_of_the_load(name) || mask::directive(name, text) != text => return None,
        _ => quantity::count(text)
            .or_else(|_| quantity::bytes(text))
            .ok()? as f64,
    };
    Some((number, ""))
}

/// A value such as `allkeys-lru` is its own label. A number or a short value is ambiguous alone, so the name stands before it, as in
/// `maxmemory-samples 10`. A password is left out.
fn label_of_directive(name: &str, node: &Node) -> String {
    let text = node.text().unwrap_or_default();
    let value = if is_script(text) {
        text.trim_start_matches("./").to_owned()
    } else {
        as_servers_read(name, text)
    };
    if mask::directive(name, &value) != value {
        return name.to_owned();
    }
    let is_word = value.starts_with(|letter: char| letter.is_ascii_alphabetic());
    if is_word && value.len() > 3 && !["true", "false"].contains(&value.as_str()) {
        value
    } else {
        format!("{name} {value}")
    }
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
    let label = mask::one_line(&label).replace(SEPARATOR, "/");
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
fn unmasked_label(node: &Node) -> Option<String> {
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

/// A name or a URL keeps the directives of the workload's `target`, and a map keeps only those from later sources. Returns whether
/// such a source has changed what `node` says.
fn write_target(node: &Node, combination: &mut Combination) -> Result<bool, String> {
    let source = latest_source(node);
    let mut has_later_values = false;
    let target = field(node, Dimension::TARGET);
    if let (Some(_), Content::Map(entries)) = (target, &node.content) {
        for (key, value) in entries {
            match key.text().unwrap_or_default() {
                Dimension::TARGET => {}
                Dimension::CAPACITY => {
                    has_later_values = write_below(source, &mut combination.tree, |tree| {
                        write_capacity(value, tree)
                    })?;
                }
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
    if let Some(text) = target.text() {
        combination.target = Some((text.to_owned(), target.span));
        return Ok(has_later_values);
    }
    let tree = &mut combination.tree;
    let written = places::target_settings(tree, node.span);
    let mut later = written.map_or(Vec::new(), |(_, settings)| settings.entries().to_vec());
    later.retain(|(_, value)| latest_source(value) > source);
    put(tree, Dimension::TARGET, target.clone());
    for (key, value) in &later {
        let name = key.text().unwrap_or_default();
        let (_, settings) = places::target_settings(tree, node.span).ok_or_else(|| {
            format!("this server is already running, so it cannot get the `{name}` of the command line; remove one of the two")
        })?;
        put(settings, name, value.clone());
    }
    Ok(has_later_values || !later.is_empty())
}
