//! Maps that can be written as the value of their main setting alone, as in `values: 2kb`.

use serde_json::{Value, json};

use super::json_schema::Definitions;
use super::quantity::{self, Count, Number, Size};
use super::yaml::{Content, Node};
use cachebench_model::plan::Capacity;

struct ShortForm {
    /// The name of the map's type in the schema.
    definition: &'static str,
    /// The end of the paths at which the map stands. Without a dot before it, the whole path.
    path: &'static str,
    /// The setting that a text stands for.
    key: fn(&str) -> &'static str,
    forms: fn(&mut Definitions) -> Vec<Value>,
    about: &'static str,
}

#[rustfmt::skip]
const ALL: [ShortForm; 5] = [
    ShortForm { definition: "one_kind", path: "keys", key: |_| "count", forms: |all| vec![all.of::<Count>()],
        about: "The number of keys: `50000` is short for `{ count: 50000 }`." },
    ShortForm { definition: "values", path: ".values", key: |_| "fixed", forms: |all| vec![all.of::<Size>()],
        about: "The size of every value: `2kb` is short for `{ fixed: 2kb }`." },
    ShortForm { definition: "memory_limit", path: "capacity", key: unit_of_capacity, forms: |all| vec![all.of::<Size>(), all.of::<Count>()],
        about: "A size or a number of keys: `20mb` is short for `{ bytes: 20mb }`, and `6000` for `{ keys: 6000 }`." },
    ShortForm { definition: "zipfian", path: ".zipfian", key: |_| "exponent", forms: |all| vec![all.of::<Number>()],
        about: "The exponent: `{ zipfian: 0.8 }` is short for `{ zipfian: { exponent: 0.8 } }`." },
    ShortForm { definition: "latest", path: ".latest", key: |_| "exponent", forms: |all| vec![all.of::<Number>()],
        about: "The exponent: `{ latest: 0.8 }` is short for `{ latest: { exponent: 0.8 } }`." },
];

fn unit_of_capacity(text: &str) -> &'static str {
    match quantity::capacity(text) {
        Ok(Capacity::Keys(_)) => "keys",
        _ => "bytes",
    }
}

impl ShortForm {
    fn in_full(&self, node: &Node) -> Option<Node> {
        let is_number = |text: &&str| !text.starts_with(char::is_alphabetic);
        let text = node.text().map(str::trim).filter(is_number)?;
        let key = Node::scalar(node.span, (self.key)(text));
        Some(Node::new(
            node.span,
            Content::Map(vec![(key, node.clone())]),
        ))
    }
}

/// The map that `node` stands for, if it is a short form of the type `definition`.
pub(super) fn of_type(definition: &str, node: &Node) -> Option<Node> {
    ALL.iter()
        .find(|one| one.definition == definition)?
        .in_full(node)
}

/// Like [`of_type`], for the node at a path of `--set`, where types are not known yet.
pub(super) fn at_path(path: &str, node: &Node) -> Option<Node> {
    let is_here = |one: &&ShortForm| {
        one.path == path || one.path.starts_with('.') && format!(".{path}").ends_with(one.path)
    };
    ALL.iter().find(is_here)?.in_full(node)
}

/// The schema `full` of the type `definition`, with its short form if it has one.
pub(super) fn schema(definition: &str, full: Value, definitions: &mut Definitions) -> Value {
    match ALL.iter().find(|one| one.definition == definition) {
        Some(one) => {
            json!({ "anyOf": [{ "description": one.about, "anyOf": (one.forms)(definitions) }, full] })
        }
        None => full,
    }
}
