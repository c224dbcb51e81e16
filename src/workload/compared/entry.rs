//! One compared setting of the load or the target: its values, their labels, and the places in a workload at which they are written.

use crate::edits::places::{self, map_of, write_capacity};
use crate::edits::precedence::{latest_source, write_below};
use crate::from_yaml::{FromText, ProblemList};
use crate::paths::{field, put};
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
    /// Whether the command line has fixed a part of what the compared values would change. No file can say that.
    pub(crate) has_later_values: bool,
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
        key => Dimension::OF_THE_PLAN
            .into_iter()
            .find(|name| *name == key)?,
    };
    Some(name.to_owned())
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
        let written = match self.name.as_str() {
            Dimension::TARGET => write_target(node, combination),
            name => write_below(latest_source(node), &mut combination.tree, |tree| {
                places::write_compared(name, node, tree)
            }),
        };
        match written {
            Ok(has_later_values) => combination.has_later_values |= has_later_values,
            Err(message) => problems.report(node.span, message),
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
